// Log directories: where new partitions go, what a start finds elsewhere than the metadata says, and directories that go
// offline while the broker runs.
//
// Upstream's rules. A new partition goes to the uncordoned directory that holds the fewest. A partition is where its log lies:
// what the metadata says is put right. One that lies nowhere is made anew only where the metadata names a directory that is here,
// or none (UNASSIGNED; MIGRATING while no directory is missing); else its directory is offline or was taken away, and the
// partition stays without a leader until that comes back.
#include "engine/meta/meta_private.h"

#include "engine/base/canary.h"
#include "engine/meta/future_dirs.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

void dirs_init(struct meta *m)
{
    if (m->id.dirs_n)
        return;
    m->id.dirs_n = 1;
    m->id.dirs[0] = (struct meta_dir){
        .path = store_dir(m->store), .id = m->id.directory_id, .data = true, .online = true};
}

// ---- the directories ----------------------------------------------------------------------------------------
bool dirs_usable(const struct meta *m, uint32_t i)
{
    return m->id.dirs[i].data && m->id.dirs[i].online;
}

uint32_t dirs_usable_count(const struct meta *m)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < m->id.dirs_n; i++)
        n += dirs_usable(m, i);
    return n;
}

static int first_usable(const struct meta *m)
{
    for (uint32_t i = 0; i < m->id.dirs_n; i++)
        if (dirs_usable(m, i))
            return (int)i;
    return -1;
}

uint32_t dirs_missing(const struct meta *m)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < m->id.dirs_n; i++)
        n += m->id.dirs[i].data && !m->id.dirs[i].online;
    return n;
}

// Java's Uuid.compareTo: two signed numbers.
static int java_cmp(const void *a, const void *b)
{
    const struct sl_uuid *x = a, *y = b;
    for (size_t at = 0; at < 16; at += 8) {
        int64_t p = (int64_t)be64_load(x->b + at), q = (int64_t)be64_load(y->b + at);
        if (p != q)
            return p < q ? -1 : 1;
    }
    return 0;
}

uint32_t dirs_online(const struct meta *m, struct sl_uuid *out)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < m->id.dirs_n; i++)
        if (dirs_usable(m, i))
            out[n++] = m->id.dirs[i].id;
    qsort(out, n, sizeof(*out), java_cmp);
    return n;
}

void dirs_tell(struct meta *m)
{
    if (reactor_metrics(m->r))
        metric_set(reactor_metrics(m->r), METRIC_OFFLINE_DIRS, dirs_missing(m));
}

int dirs_check_version(const struct meta *m, char *err, size_t cap)
{
    uint32_t n = dirs_usable_count(m) + dirs_missing(m);
    if (n < 2 || version_partition(m) >= 1)
        return 0;
    return sl_fail(err, cap, -EINVAL,
                   "log.dirs: %u directories need metadata.version %d (3.7-IV2) or later; finalized is %d", n,
                   MV_DIRECTORIES, state_feature(m, "metadata.version"));
}

bool meta_names_dir(const struct meta_partition *p)
{
    return !dir_is(&p->directory, DIR_UNASSIGNED) && !dir_is(&p->directory, DIR_MIGRATING);
}

int dirs_of(const struct meta *m, const struct meta_partition *p)
{
    int first = first_usable(m);
    if (version_partition(m) < 1 || dir_is(&p->directory, DIR_UNASSIGNED))
        return first;
    if (dir_is(&p->directory, DIR_MIGRATING))
        return dirs_missing(m) ? -1 : first;
    for (uint32_t i = 0; i < m->id.dirs_n; i++)
        if (dirs_usable(m, i) && sl_uuid_eq(&m->id.dirs[i].id, &p->directory))
            return (int)i;
    return SL_CANARY(DIR_MADE_ANEW) ? first : -1;
}

// ---- placing new partitions ---------------------------------------------------------------------------------
void dirs_count(const struct meta *m, struct placing *pl)
{
    memset(pl, 0, sizeof(*pl));
    if (dirs_usable_count(m) < 2)
        return;
    for (uint32_t i = 0; i < m->sorted_n; i++)
        for (uint32_t k = 0; k < m->sorted[i]->partitions_n; k++) {
            const struct meta_partition *p = &m->sorted[i]->partitions[k];
            int dir = meta_names_dir(p) ? dirs_of(m, p) : -1;
            if (dir >= 0)
                pl->counts[dir]++;
        }
}

static bool takes_partitions(const struct meta *m, uint32_t i)
{
    return dirs_usable(m, i) &&
           !cfg_dir_cordoned(m->settings ? m->settings->config : m->cfg, m->id.dirs[i].path);
}

bool dirs_all_cordoned(const struct meta *m)
{
    for (uint32_t i = 0; i < m->id.dirs_n; i++)
        if (takes_partitions(m, i))
            return false;
    return dirs_usable_count(m) > 0;
}

// A partition that was assigned to this broker needs a place even if every directory is cordoned.
int dirs_choose(const struct meta *m, struct placing *pl)
{
    int best = -1;
    bool any = dirs_all_cordoned(m);
    for (uint32_t i = 0; i < m->id.dirs_n; i++)
        if ((any ? dirs_usable(m, i) : takes_partitions(m, i)) &&
            (best < 0 || pl->counts[i] < pl->counts[best]))
            best = (int)i;
    if (best >= 0)
        pl->counts[best]++;
    return best;
}

int dirs_place(struct meta *m, struct placing *pl, struct kp_str topic, int32_t partition)
{
    int dir = future_dirs_take(m, topic, partition);
    if (dir < 0 || !dirs_usable(m, (uint32_t)dir) ||
        !(takes_partitions(m, (uint32_t)dir) || dirs_all_cordoned(m)))
        return dirs_choose(m, pl);
    pl->counts[dir]++;
    return dir;
}

struct sl_uuid dirs_default(const struct meta *m)
{
    return dirs_usable_count(m) == 1 ? m->id.dirs[first_usable(m)].id : sl_uuid_make(0, DIR_UNASSIGNED);
}

// ---- a start ------------------------------------------------------------------------------------------------
void meta_found(struct meta *m, const struct meta_topic *t, int32_t partition, uint32_t dir)
{
    m->backend->found(m, t, partition, dir);
}

void meta_dir_given_up(struct meta *m, uint32_t dir)
{
    m->id.dirs[dir].online = false;
}

// ---- going offline ------------------------------------------------------------------------------------------
void meta_dir_failed(struct meta *m, struct reactor *r, uint32_t dir)
{
    reactor_send(r, m->controller, META_DIR_OFFLINE)->u[0] = dir;
}

void dirs_on_msg(struct meta_agent *a, const struct spsc_msg *msg)
{
    struct meta *m = a->m;
    SL_ASSERT(a->r == m->r && msg->u[0] < m->id.dirs_n);
    m->backend->dir_offline(m, (uint32_t)msg->u[0]);
    meta_work(m);
}
