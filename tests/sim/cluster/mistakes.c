// An operator who starts nodes with the wrong disks, or removes files of a node that is down; see cluster.h.
//
// A stand-in is the empty directory that a node finds where a disk was not mounted. It stays among the node's disks, so it can come back
// stale just as the disk that it replaced. No choice of disks may lose a record: at worst a partition waits until all are mounted again.
//
// Removing a journal or a log does destroy records. So it happens only while another node that could be elected has them.
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/alarms.h"

#include <errno.h>
#include <stdio.h>

#define UNMOUNTABLE "/proc/sys/kernel/random/boot_id" // any file that is not a directory

const char *const disks_paths[CLUSTER_DIRS] = {"/data", "/data2", "/spare", "/stand-in1", "/stand-in2"};

uint32_t machine_dirs(const struct machine *m)
{
    return 1u | 1u << m->second_drive | ((1u << m->stand_ins) - 1) << CLUSTER_DRIVES;
}

void mistakes_configure(const struct machine *m, struct config *cfg)
{
    char list[128] = "";
    int n = 0;
    for (uint32_t i = 0; i < CLUSTER_DIRS; i++)
        if ((machine_dirs(m) & ~m->unmounted) >> i & 1)
            n += snprintf(list + n, sizeof(list) - (size_t)n, "%s%s", n ? "," : "", disks_paths[i]);
    machine_set(cfg, "log.dirs", "%s%s", list, m->unmountable ? "," UNMOUNTABLE : "");
}

bool mistakes_pending(const struct machine *m)
{
    return m->unmounted || m->unmountable;
}

// ---- the wrong disks --------------------------------------------------------------------------------------------------------
static void mount_wrongly(struct cluster *c, struct machine *m)
{
    struct run *r = c->r;
    uint32_t movable = machine_dirs(m) & (m->metadata_drive ? ~0u : ~1u);
    m->unmounted = movable & run_below(r, 1u << CLUSTER_DIRS);
    if (!m->unmounted)
        m->unmounted = movable & (0u - movable);
    if (m->stand_ins < CLUSTER_DIRS - CLUSTER_DRIVES && run_chance(r, 1, 2))
        m->stand_ins++;
    if (m->unmounted == machine_dirs(m))
        m->unmounted &= m->unmounted - 1;
    m->unmountable = run_chance(r, 1, 4);
    c->disks_failed = true;
    r->sum->wrong_mounts++;
    alarms_allow(m->host, ALARM_WHOLE_DISK, ALARM_MISSING);
    run_say(r, "node %d lacks directories %#x of %#x%s", m->id, m->unmounted, machine_dirs(m),
            m->unmountable ? ", and cannot open one" : "");
}

// ---- removed files ----------------------------------------------------------------------------------------------------------
static bool has_other_copy(const struct cluster *c, const struct meta_image *img,
                           const struct meta_partition *p, int32_t node)
{
    for (uint32_t i = 0; i < p->replicas_n; i++) {
        int32_t id = p->replicas[i];
        const struct meta_broker *b = meta_find_broker(img, id);
        bool electable = meta_ids_have(p->isr, p->isr_n, id) || meta_ids_have(p->elr, p->elr_n, id);
        if (id != node && electable && !mistakes_pending(&c->nodes[id - 1]) && b &&
            meta_dir_online(b, &p->directories[i]) && c->nodes[id - 1].admitted)
            return true;
    }
    return false;
}

static bool is_redundant(struct cluster *c, const struct machine *m)
{
    const struct meta_image *img = cluster_image(c);
    if (!img || img->offset < c->metadata_offset)
        return false;
    for (uint32_t t = 0; t < img->topics_n; t++)
        for (uint32_t i = 0; i < img->topics[t]->partitions_n; i++) {
            const struct meta_partition *p = &img->topics[t]->partitions[i];
            if (meta_role_of(p, m->id) != META_ABSENT && !has_other_copy(c, img, p, m->id))
                return false;
        }
    return true;
}

static void remove_files(struct cluster *c, struct machine *m)
{
    const char *dir = disks_paths[run_chance(c->r, 1, 2) ? m->second_drive : 0];
    const struct history *h = &c->parts[run_below(c->r, SL_ARRAY_LEN(c->parts))];
    char path[64];
    snprintf(path, sizeof(path), "%s/sluice.journal.active", dir);
    bool crashed = sim_disk_size(m->host, path) >= 0;
    if (crashed && run_chance(c->r, 2, 3))
        snprintf(path, sizeof(path), "%s/sluice.journal.d", dir);
    else
        snprintf(path, sizeof(path), "%s/%s-%d", dir, h->topic, h->partition);
    if (sim_disk_rename(m->host, path, "/removed"))
        return;
    sim_disk_settle(m->host);
    run_say(c->r, "node %d loses %s", m->id, path);
    c->robbed = m;
    cluster_each_node(other, c)
    {
        c->two_disks |= other != m && mistakes_pending(other);
    }
    snprintf(c->removed, sizeof(c->removed), "%s", path);
    c->disks_failed = c->elects_unclean = true;
    c->r->sum->removals++;
    alarms_allow(m->host, path, ALARM_ANY); // without its journal a log has holes
}

// Beside a stale copy on another disk, a removed log looks like one that was moved by hand after a crash.
bool mistakes_put_back(struct cluster *c, struct machine *m, const char *text)
{
    if (m != c->robbed || !strstr(text, "move it back") || !strstr(text, strrchr(c->removed, '/') + 1) ||
        sim_disk_size(m->host, c->removed) != -ENOENT || sim_disk_rename(m->host, "/removed", c->removed))
        return false;
    sim_disk_settle(m->host);
    return true;
}

static void write_give_up(struct cluster *c, struct machine *m)
{
    const char *path = m->metadata_drive ? DISKS_METADATA_PATH "/sluice.doubt" : "/data/sluice.doubt";
    char text[80];
    int64_t size = sim_disk_size(m->host, path);
    int n = snprintf(text, sizeof(text), "%sgive-up * %s\n", size < 0 ? "1\n" : "", m->gives_up);
    run_say(c->r, "node %d gives up %s", m->id, m->gives_up);
    SL_ASSERT(size >= 0 || !sim_disk_create(m->host, path));
    SL_ASSERT(!sim_disk_poke(m->host, path, (uint64_t)SL_MAX(size, 0), text, (size_t)n));
    m->gives_up[0] = 0;
}

void mistakes_before_start(struct cluster *c, struct machine *m)
{
    if (m->gives_up[0])
        write_give_up(c, m);
    if (!c->erring || c->standalone) {
        m->unmounted = c->errs ? 0 : m->unmounted;
        m->unmountable &= !c->errs;
        return;
    }
    uint32_t what = run_below(c->r, 8);
    if (what < 3 && !c->robbed) {
        mount_wrongly(c, m);
    } else if (what < 6 || c->robbed) {
        m->unmounted = 0;
        m->unmountable = false;
    }
    if (what >= 4 && what < 6 && !c->robbed && !m->ails && !sim_disk_busy(m->host) && is_redundant(c, m))
        remove_files(c, m);
}
