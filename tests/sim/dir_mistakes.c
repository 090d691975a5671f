// The disks that are mounted, and procedures that are done by hand; see dir_mistakes.h.
//
// A stand-in is the empty directory that the broker finds where a disk was not mounted. It may get partitions, so it stays among the
// disks, at another path. A disk that was left out comes back stale: with whatever was there when it left.
#include "tests/sim/dir_mistakes_private.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/must.h"
#include "engine/meta/meta.h"
#include "engine/meta/node/doubt_file.h"
#include "tests/sim/alarms.h"

enum { METADATA_SLOT = RUN_DIRS }; // the mount point of a metadata.log.dir that is not in log.dirs

struct dir_mistakes *dir_mistakes_create(struct run *r)
{
    if (!r->several || r->without & WITHOUT_MISTAKES || !(r->with & WITHOUT_MISTAKES || r->seed / 3 % 3 == 1))
        return NULL;
    struct dir_mistakes *m = must_calloc(1, sizeof(*m));
    m->r = r;
    m->habit = SL_MIN(r->seed % HABITS, (uint64_t)HABIT_NONE);
    SL_ASSERT(!sim_disk_create(r->host, DIR_UNOPENABLE));
    sim_disk_settle(r->host);
    return m;
}

// ---- disks ------------------------------------------------------------------------------------------------------------------
static const char *slot_path(uint32_t slot)
{
    return slot == METADATA_SLOT ? "/meta" : run_dirs[slot];
}

static uint32_t metadata_slot(const struct run *r)
{
    return r->meta_apart ? METADATA_SLOT : 0;
}

static int64_t disk_at(const struct dir_mistakes *m, uint32_t slot)
{
    return sim_disk_id(m->r->host, slot_path(slot));
}

static uint32_t slot_of(const struct dir_mistakes *m, int64_t disk)
{
    uint32_t slot = 0;
    while (slot < METADATA_SLOT && disk_at(m, slot) != disk)
        slot++;
    return slot;
}

const char *disk_path(const struct dir_mistakes *m, int64_t disk)
{
    return slot_path(slot_of(m, disk));
}

bool disk_has(const struct dir_mistakes *m, const char *dir, const char *name)
{
    char path[2 * MISTAKE_PATH];
    snprintf(path, sizeof(path), "%s/%s", dir, name);
    return sim_disk_size(m->r->host, path) >= 0;
}

void disk_remove(struct dir_mistakes *m, const char *path, char to[MISTAKE_PATH])
{
    snprintf(to, MISTAKE_PATH, "/removed.%u", m->removals++);
    run_say(m->r, "  %s is removed", path);
    SL_ASSERT(!sim_disk_rename(m->r->host, path, to));
}

// The operator works on sound disks with free space, when the last write of a killed broker has landed.
static void begin_work(struct run *r)
{
    while (sim_disk_busy(r->host) && sim_step(r->w))
        ;
    sim_disk_set_capacity(r->host, 0);
    for (uint32_t i = 0; i <= RUN_DIRS; i++)
        if (r->drives[i])
            sim_disk_break_drive(r->host, r->drives[i], false);
}

static void swap_mounts(struct run *r, uint32_t a, uint32_t b)
{
    uint32_t drive = r->drives[a];
    if (a == b)
        return;
    run_say(r, "  the disks of %s and %s are swapped", slot_path(a), slot_path(b));
    SL_ASSERT(!sim_disk_rename(r->host, slot_path(a), "/swapped") &&
              !sim_disk_rename(r->host, slot_path(b), slot_path(a)) &&
              !sim_disk_rename(r->host, "/swapped", slot_path(b)));
    r->drives[a] = r->drives[b];
    r->drives[b] = drive;
}

static void mount_all(struct dir_mistakes *m)
{
    swap_mounts(m->r, slot_of(m, m->metadata_disk), metadata_slot(m->r));
    m->r->unlisted = 0;
    m->r->unopenable = false;
}

// Without metadata.log.dir the broker looks in the first directory that is listed.
static bool has_wrong_metadata_disk(const struct dir_mistakes *m)
{
    const struct run *r = m->r;
    return slot_of(m, m->metadata_disk) !=
           (r->meta_apart ? METADATA_SLOT : (uint32_t)__builtin_ctz(~r->unlisted));
}

// ---- partitions on the disks --------------------------------------------------------------------------------------------------
struct pick {
    struct run *r;
    uint32_t seen;
    char name[MISTAKE_PATH];
};

static void see_partition(void *arg, const char *path, uint64_t size)
{
    struct pick *p = arg;
    const char *name = strchr(path + 1, '/') + 1, *end = strrchr(path, '/');
    if (size && !strcmp(end, "/partition.metadata") && isdigit((unsigned char)end[-1]) &&
        strncmp(name, META_TOPIC_NAME, strlen(META_TOPIC_NAME)) != 0 && !run_below(p->r, ++p->seen))
        snprintf(p->name, sizeof(p->name), "%.*s", (int)(end - name), name);
}

static bool pick_partition(struct run *r, uint32_t slot, struct pick *p)
{
    *p = (struct pick){.r = r};
    sim_disk_walk(r->host, run_dirs[slot], see_partition, p);
    return p->seen;
}

static uint32_t slots_with(const struct dir_mistakes *m, const char *name)
{
    uint32_t slots = 0;
    for (uint32_t i = 0; i <= METADATA_SLOT; i++)
        slots |= (uint32_t)disk_has(m, slot_path(i), name) << i;
    return slots;
}

// ---- the wrong disks ----------------------------------------------------------------------------------------------------------
// Without its metadata and without any partition the broker is a new one, and nothing can tell it otherwise.
static bool can_be_noticed(const struct dir_mistakes *m)
{
    struct run *r = m->r;
    struct pick p;
    bool any = !has_wrong_metadata_disk(m);
    for (uint32_t i = 0; i < r->dirs && !any; i++)
        any = !(r->unlisted >> i & 1) && pick_partition(r, i, &p);
    // Nor can it tell a log that was moved after a crash, to a disk that it has never seen, from one that was removed.
    bool hidden = m->moved[0] && m->moved_unclean && r->unlisted >> slot_of(m, m->moved_to) & 1;
    return any && !hidden && r->unlisted != (1u << r->dirs) - 1;
}

static uint32_t any_slot(struct run *r)
{
    if (run_chance(r, 1, 8))
        return metadata_slot(r);
    return r->meta_apart ? run_below(r, r->dirs) : 1 + run_below(r, r->dirs - 1);
}

static void mount_wrongly(struct dir_mistakes *m)
{
    struct run *r = m->r;
    uint32_t twin = m->habit == HABIT_MOVES ? run_chance(r, 3, 4) : run_below(r, 2);
    twin ^= m->twins[twin] == m->metadata_disk;
    bool hides_twin = m->twins[0] && run_chance(r, 3, 4);
    if (hides_twin)
        r->unlisted = 1u << slot_of(m, m->twins[twin]);
    for (bool more = !hides_twin; more || run_chance(r, 1, 4); more = false) {
        uint32_t slot = any_slot(r), what = run_below(r, 4);
        if (what == 0) {
            swap_mounts(r, slot, any_slot(r));
        } else if (what == 1 && r->dirs < RUN_DIRS) {
            r->drives[r->dirs] = sim_disk_mount(r->host, run_dirs[r->dirs]);
            swap_mounts(r, slot, r->dirs);
            r->unlisted |= 1u << r->dirs++;
        } else if (slot != METADATA_SLOT) {
            r->unlisted |= 1u << slot;
            r->unopenable |= !(r->with & WITHOUT_SHORTAGES) && run_chance(r, 1, 3);
        }
    }
    if (!can_be_noticed(m))
        mount_all(m);
    alarms_allow(r->host, ALARM_WHOLE_DISK, r->unlisted ? ALARM_MISSING : 0);
    r->sum->wrong_mounts += r->unlisted || has_wrong_metadata_disk(m);
    run_say(r, "  log.dirs lacks %#x%s", r->unlisted,
            r->unopenable ? ", and has a path that cannot be opened" : "");
}

// ---- moving a partition by hand -----------------------------------------------------------------------------------------------
static void move_partition(struct run *r, const char *name, const char *from, const char *to)
{
    char old_path[2 * MISTAKE_PATH], new_path[2 * MISTAKE_PATH];
    snprintf(old_path, sizeof(old_path), "%s/%s", from, name);
    snprintf(new_path, sizeof(new_path), "%s/%s", to, name);
    run_say(r, "  %s is moved to %s by hand", old_path, to);
    SL_ASSERT(!sim_disk_rename(r->host, old_path, new_path));
}

struct copying {
    struct run *r;
    const char *to;
    bool interrupted;
    bool skips_segments; // but has their indexes
};

static bool is_indexed_segment(struct run *r, const char *path)
{
    char index[2 * MISTAKE_PATH];
    const char *end = strrchr(path, '.');
    if (!end || strcmp(end, ".log") != 0)
        return false;
    snprintf(index, sizeof(index), "%.*s.index", (int)(end - path), path);
    return sim_disk_size(r->host, index) >= 0;
}

static void copy_file(void *arg, const char *path, uint64_t size)
{
    const struct copying *c = arg;
    char copy[2 * MISTAKE_PATH];
    if (c->interrupted && (strstr(path, "/partition.metadata") || run_chance(c->r, 1, 4)))
        return;
    if (c->skips_segments && is_indexed_segment(c->r, path) && run_chance(c->r, 1, 2))
        return;
    uint8_t *bytes = must_calloc(1, size + 1);
    int64_t n = sim_disk_read(c->r->host, path, 0, bytes, size);
    snprintf(copy, sizeof(copy), "%s%s", c->to, strchr(path + 1, '/'));
    SL_ASSERT(!sim_disk_create(c->r->host, copy));
    if (n > 0)
        SL_ASSERT(!sim_disk_poke(c->r->host, copy, 0, bytes, (size_t)n));
    free(bytes);
}

// Between two disks a move is a copy and a removal. It ends during the first or before the second.
static void copy_partition(struct dir_mistakes *m, const char *name, const char *from, const char *to)
{
    char path[2 * MISTAKE_PATH];
    struct copying c = {.r = m->r, .to = to, .interrupted = run_chance(m->r, 1, 4)};
    c.skips_segments = !c.interrupted && run_chance(m->r, 1, 3);
    snprintf(path, sizeof(path), "%s/%s", to, name);
    SL_ASSERT(!sim_disk_mkdir(m->r->host, path));
    snprintf(path, sizeof(path), "%s/%s", from, name);
    run_say(m->r, "  %s is copied to %s%s", path, to, c.interrupted || c.skips_segments ? " in part" : "");
    sim_disk_walk(m->r->host, path, copy_file, &c);
    m->copied = true;
    if (c.interrupted)
        snprintf(m->unnamed_copy, sizeof(m->unnamed_copy), "%s", name);
}

struct segment_search {
    struct run *r;
    bool found;
};

// After a crash a segment may have space that was allocated and never written, so its size proves nothing.
static void find_written_segment(void *arg, const char *path, uint64_t size)
{
    struct segment_search *s = arg;
    uint8_t *bytes = must_calloc(1, size + 1);
    int64_t n = strstr(path, ".log") ? sim_disk_read(s->r->host, path, 0, bytes, size) : 0;
    for (int64_t i = 0; i < n; i++)
        s->found |= bytes[i] != 0;
    free(bytes);
}

static bool has_empty_segments(struct run *r, const char *dir, const char *name)
{
    char path[2 * MISTAKE_PATH];
    struct segment_search s = {.r = r};
    snprintf(path, sizeof(path), "%s/%s", dir, name);
    sim_disk_walk(r->host, path, find_written_segment, &s);
    return !s.found;
}

static bool were_stopped_together(struct run *r, const char *a, const char *b)
{
    char path[MISTAKE_PATH], texts[2][64] = {""};
    for (int i = 0; i < 2; i++) {
        snprintf(path, sizeof(path), "%s/.kafka_cleanshutdown", i ? a : b);
        (void)sim_disk_read(r->host, path, 0, texts[i], sizeof(texts[i]) - 1);
    }
    return texts[0][0] && !strcmp(texts[0], texts[1]);
}

static bool move_by_hand(struct dir_mistakes *m, bool after_crash)
{
    struct run *r = m->r;
    struct pick p;
    uint32_t slot = run_below(r, r->dirs), target = (slot + 1 + run_below(r, r->dirs - 1)) % r->dirs;
    const char *from = run_dirs[slot], *to = run_dirs[target];
    bool clean = were_stopped_together(r, from, to);
    if (!pick_partition(r, slot, &p) || slots_with(m, p.name) != 1u << slot ||
        !disk_has(m, to, "meta.properties") ||
        !(clean || (after_crash && disk_has(m, from, "sluice.journal.d/current"))))
        return false;
    r->sum->moves_by_hand++;
    alarms_allow(r->host, p.name, ALARM_MISSING);
    m->twins[0] = disk_at(m, slot);
    m->twins[1] = disk_at(m, target);
    if (clean && m->habit != HABIT_MOVES && (m->habit == HABIT_COPIES || run_chance(r, 1, 2))) {
        copy_partition(m, p.name, from, to);
        return true;
    }
    m->copied |= has_empty_segments(r, from, p.name); // a run that misses an empty log creates another one
    move_partition(r, p.name, from, to);
    snprintf(m->moved, sizeof(m->moved), "%s", p.name);
    m->moved_from = disk_at(m, slot);
    m->moved_to = disk_at(m, target);
    m->moved_unclean = !clean;
    m->may_wait |= !clean || r->tiered; // tier/mistakes.c spoils the epochs that identify a moved copy
    return true;
}

// As `sluice log give-up --all`, but all disks are there.
static void give_up_partitions(struct dir_mistakes *m)
{
    static const char TEXT[] = "1\ngive-up * * 0\n";
    char path[MISTAKE_PATH];
    snprintf(path, sizeof(path), "%s/" DOUBT_FILE_NAME, disk_path(m, m->metadata_disk));
    run_say(m->r, "  all partitions that wait are given up");
    if (sim_disk_size(m->r->host, path) >= 0)
        disk_remove(m, path, (char[MISTAKE_PATH]){0});
    SL_ASSERT(!sim_disk_create(m->r->host, path) && !sim_disk_poke(m->r->host, path, 0, TEXT, strlen(TEXT)));
}

// ---- what the story calls -------------------------------------------------------------------------------------------------------
static void make_mistakes(struct dir_mistakes *m)
{
    struct run *r = m->r;
    bool erred = m->damage.disk || m->moved[0], after_crash = run_chance(r, 1, 4);
    bool moves = m->habit <= HABIT_MOVES || run_chance(r, m->habit == HABIT_NONE ? 4 : 1, 6);
    for (uint32_t tries = m->was_idle || !moves ? 0 : 4; tries && !erred; tries--)
        erred = move_by_hand(m, after_crash);
    if (!erred && (m->was_idle || run_chance(r, 2, 3)))
        damage_do(m, slot_path(m->habit == HABIT_METADATA || run_chance(r, 1, 3) ? metadata_slot(r)
                                                                                 : run_below(r, r->dirs)));
    if (run_chance(r, m->twins[0] ? 5 : 3, 6))
        mount_wrongly(m);
}

void dir_mistakes_before_start(struct dir_mistakes *m)
{
    if (!m || !m->has_served)
        return;
    struct run *r = m->r;
    bool must_undo = m->damage.disk && (m->damage_accepted || (r->calm && !m->damage.vital));
    if (!r->calm && !must_undo && !m->was_idle && !has_wrong_metadata_disk(m) && run_chance(r, 1, 6))
        return;
    begin_work(r);
    if (must_undo)
        damage_undo(m, m->damage_accepted);
    m->damage_accepted = false;
    mount_all(m);
    if (!r->calm)
        make_mistakes(m);
    else if (m->may_wait || run_chance(r, 1, 4))
        give_up_partitions(m);
    m->was_idle = false;
    sim_disk_settle(r->host);
}

bool dir_mistakes_try_all_disks(struct dir_mistakes *m)
{
    if (!m || !m->may_wait)
        return false;
    begin_work(m->r);
    mount_all(m);
    sim_disk_settle(m->r->host);
    return true;
}

static bool is_online(const struct dir_mistakes *m, const struct meta_image *img, int64_t disk)
{
    for (uint32_t i = 0; i < img->dirs_n; i++)
        if (img->dirs[i].online && sim_disk_id(m->r->host, img->dirs[i].path) == disk)
            return true;
    return false;
}

void dir_mistakes_served(struct dir_mistakes *m, struct blife *l)
{
    if (!m)
        return;
    const struct meta_image *img = meta_image_get(broker_metadata_reactor(l->b));
    if (!m->has_served)
        m->metadata_disk = disk_at(m, metadata_slot(m->r));
    m->has_served = true;
    if (has_wrong_metadata_disk(m))
        run_fail(m->r, "the broker serves without the disk of its metadata log");
    m->damage_accepted = m->damage.disk && is_online(m, img, m->damage.disk);
    if (m->twins[0] && is_online(m, img, m->twins[0]) && is_online(m, img, m->twins[1]))
        m->twins[0] = 0;
    if (m->moved[0] && is_online(m, img, m->moved_from) && is_online(m, img, m->moved_to))
        m->moved[0] = 0;
}

// The path that follows these words of the text.
static bool path_after(const char *text, const char *words, char out[MISTAKE_PATH])
{
    const char *at = strstr(text, words);
    if (at)
        snprintf(out, MISTAKE_PATH, "%.*s", (int)strcspn(at + strlen(words), " :,;"), at + strlen(words));
    return at;
}

static bool delete_second_copy(struct dir_mistakes *m, const char *text)
{
    char one[MISTAKE_PATH], other[MISTAKE_PATH], kept[MISTAKE_PATH] = "", path[2 * MISTAKE_PATH];
    if (!m->copied || !path_after(text, " lies in both ", one) || !path_after(text, " and ", other))
        return false;
    (void)path_after(text, "last served the one in ", kept);
    snprintf(path, sizeof(path), "%s/%.*s", strcmp(kept, one) ? one : other, (int)strcspn(text, " "), text);
    disk_remove(m, path, kept);
    if (!strcmp(strrchr(path, '/') + 1, m->moved))
        m->moved[0] = 0;
    return true;
}

// Such a copy outlives its topic. If the name is used again, the broker cannot tell it from a log that has lost the file.
static bool delete_unnamed_copy(struct dir_mistakes *m, const char *text)
{
    char words[2 * MISTAKE_PATH], path[2 * MISTAKE_PATH];
    snprintf(words, sizeof(words), "/%s/partition.metadata is missing", m->unnamed_copy);
    const char *at = strstr(text, words);
    if (!at || (m->damage.disk && m->damage.vital))
        return false;
    snprintf(path, sizeof(path), "%.*s/%s", (int)(at - text), text, m->unnamed_copy);
    disk_remove(m, path, (char[MISTAKE_PATH]){0});
    m->unnamed_copy[0] = 0;
    return true;
}

static bool move_back(struct dir_mistakes *m, const char *text)
{
    char to[MISTAKE_PATH];
    if (!m->moved[0] || !m->moved_unclean || !strstr(text, "move it back") ||
        !path_after(text, "journal of ", to))
        return false;
    move_partition(m->r, m->moved, disk_path(m, m->moved_to), to);
    m->moved[0] = 0;
    return true;
}

bool dir_mistakes_refused(struct dir_mistakes *m, int rc, const char *text)
{
    if (!m || !(rc == -EUCLEAN || rc == -EINVAL || rc == -ENOTEMPTY || rc == -EBADMSG || rc == -ESTALE ||
                rc == -EPROTONOSUPPORT || rc == -ENOTDIR || rc == -ENOENT))
        return false;
    struct run *r = m->r;
    if (m->has_served && has_wrong_metadata_disk(m))
        return true;
    if (rc == -ENOTDIR && r->unopenable) // all other disks have failed
        return true;
    begin_work(r);
    if (!delete_second_copy(m, text) && !delete_unnamed_copy(m, text) && !move_back(m, text)) {
        if (!m->damage.disk || !m->damage.vital)
            run_fail(r, "the start is refused without a cause: %d %s", rc, text);
        if (r->calm || run_chance(r, 1, 2)) // else a service manager starts it again
            damage_undo(m, false);
    }
    sim_disk_settle(r->host);
    r->sum->refused++;
    return true;
}

bool dir_mistakes_pending(const struct dir_mistakes *m)
{
    return m && (m->r->unlisted || m->damage.disk || m->moved[0] || m->may_wait);
}

enum run_ending dir_mistakes_ending(struct dir_mistakes *m)
{
    if (!m || m->habit == HABIT_JOURNAL || run_chance(m->r, 1, 2))
        return ENDING_ANY;
    const struct run *r = m->r;
    bool can_idle = !r->txns && !r->tiered && !r->k.keyed && !(r->without & WITHOUT_KILLS);
    return can_idle && m->habit == HABIT_NONE && run_chance(m->r, 1, 3) ? ENDING_IDLE_KILL : ENDING_CLEAN;
}

// A directory that has failed or was left out has the writes that were in flight then.
void dir_mistakes_idled(struct dir_mistakes *m, struct blife *l)
{
    const struct meta_image *img = meta_image_get(broker_metadata_reactor(l->b));
    m->was_idle = !blife_error(l, NULL);
    for (uint32_t i = 0; i < m->r->dirs && m->was_idle; i++)
        m->was_idle = is_online(m, img, disk_at(m, i));
}
