// Files of a stopped standalone broker are overwritten in part, or removed; see dir_mistakes.h.
#include "tests/sim/dir_mistakes_private.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/must.h"
#include "engine/batch/batch.h"
#include "tests/sim/alarms.h"

enum {
    REMOVED = 1 << 0,
    OVERWRITTEN = 1 << 1,
    // Without a checksum, only damage that breaks the format can be detected. It goes to the first bytes.
    UNCHECKED = 1 << 2,
    VITAL = 1 << 3,
    RECORDS = 1 << 4,
    IDLE = 1 << 5,      // damage to a write that was in flight looks like a torn write
    COMPLETE = 1 << 6,  // it can be rebuilt only from a log that has all its batches
    UNTIERED = 1 << 7,  // tier/mistakes.c has its own
    METADATA = 1 << 8,  // only in the metadata log's directory
    WHOLE_DIR = 1 << 9, // the directory that the file is in
    SUMMED = 1 << 10,   // another file has its checksums, unless a crash or a full disk came between the two
    TAIL = 1 << 11,     // truncated or zeroed, in place of most removals
    ANYHOW = REMOVED | OVERWRITTEN,
};

static const struct kind {
    const char *ending;
    uint32_t flags;
} KINDS[] = {
    // The first three in the order of enum habit.
    {"/partition.metadata", ANYHOW | UNCHECKED | VITAL},
    {".log", ANYHOW | TAIL | METADATA | VITAL},
    {"/current", REMOVED | WHOLE_DIR | VITAL},
    {".index", ANYHOW},
    {".timeindex", REMOVED},
    {".txnindex", ANYHOW | SUMMED | UNTIERED},
    {"/sluice.aborted", ANYHOW},
    {"/sluice.aborted.copy", ANYHOW},
    {".snapshot", ANYHOW | COMPLETE | UNTIERED},
    {"/leader-epoch-checkpoint", ANYHOW | UNCHECKED | UNTIERED},
    {"-offset-checkpoint", ANYHOW | UNCHECKED | UNTIERED},
    {"/.kafka_cleanshutdown", ANYHOW | UNCHECKED},
    {".lock", REMOVED},
    {"/ballast", REMOVED},
    {"/sluice.generation", ANYHOW},
    {"/sluice.sizes", ANYHOW},
    {"/sluice.clock", ANYHOW},
    {"/meta.properties", ANYHOW | UNCHECKED | VITAL},
    {"/quorum-state", ANYHOW | UNCHECKED | VITAL},
    {"/current", ANYHOW | VITAL},
    {".checkpoint", ANYHOW | VITAL},
    {".checkpoint", ANYHOW | TAIL | METADATA | VITAL},
    {"/quorum-state", REMOVED | WHOLE_DIR | METADATA | VITAL},
    {".journal", OVERWRITTEN | IDLE | VITAL},
    {".log", OVERWRITTEN | RECORDS | UNTIERED},
};

struct choice {
    struct run *r;
    const struct kind *kind;
    uint32_t seen;
    char path[MISTAKE_PATH], previous[MISTAKE_PATH];
};

static bool ends_with(const char *path, const char *ending)
{
    size_t n = strlen(path), k = strlen(ending);
    return n >= k && !strcmp(path + n - k, ending);
}

static void consider(struct choice *c, const char *path)
{
    if (!run_below(c->r, ++c->seen))
        snprintf(c->path, sizeof(c->path), "%s", path);
}

// Records are damaged in a closed segment of the story's topics: the one before another that has records.
static void see_segment(struct choice *c, const char *path, uint64_t size)
{
    size_t dir = (size_t)(strrchr(path, '/') - path);
    if (!size || strncmp(strchr(path + 1, '/'), "/t", 2) != 0)
        return;
    if (!strncmp(c->previous, path, dir + 1))
        consider(c, c->previous);
    snprintf(c->previous, sizeof(c->previous), "%s", path);
}

static void see_file(void *arg, const char *path, uint64_t size)
{
    struct choice *c = arg;
    if (!ends_with(path, c->kind->ending) ||
        (c->kind->flags & METADATA && !strstr(path, "/__cluster_metadata")))
        return;
    if (c->kind->flags & RECORDS)
        see_segment(c, path, size);
    else
        consider(c, path);
}

static bool applies(const struct dir_mistakes *m, const char *dir, uint32_t flags)
{
    const struct run *r = m->r;
    // A start without space for that file warns that it would not miss the journal.
    bool flagged = disk_has(m, dir, "sluice.journal.active") || !disk_has(m, dir, "sluice.journal.d") ||
                   !(r->k.faults || r->k.tight_disk);
    return !(flags & UNTIERED && r->tiered) && !(flags & COMPLETE && (r->k.keyed || r->txns)) &&
           !(flags & IDLE && !m->was_idle) && !(flags & VITAL && !flagged) &&
           !(flags & SUMMED && (r->k.faults || r->k.tight_disk)) &&
           !(flags & (RECORDS | SUMMED) && !disk_has(m, dir, ".kafka_cleanshutdown"));
}

// Some position whose bytes are not all zero, since journals and active segments are mostly that; -1: there is none.
static int64_t choose_position(struct run *r, const char *path, uint32_t flags)
{
    uint8_t bytes[BATCH_HEADER_SIZE];
    int64_t size = sim_disk_size(r->host, path);
    if (size < DAMAGE_BYTES || flags & UNCHECKED)
        return size < DAMAGE_BYTES ? -1 : 0;
    if (flags & RECORDS) {
        if (sim_disk_read(r->host, path, 0, bytes, sizeof(bytes)) != sizeof(bytes) ||
            batch_size(bytes) < BATCH_RECORDS + DAMAGE_BYTES)
            return -1;
        return BATCH_RECORDS + run_below(r, batch_size(bytes) - BATCH_RECORDS - DAMAGE_BYTES + 1);
    }
    for (int64_t within = size - DAMAGE_BYTES + 1; within; within /= 2) {
        uint64_t at = run_below(r, (uint32_t)within), value = 0;
        if (sim_disk_read(r->host, path, at, &value, sizeof(value)) == sizeof(value) && value)
            return (int64_t)at;
    }
    return -1;
}

static bool overwrite(struct dir_mistakes *m, const char *path, uint32_t flags)
{
    struct run *r = m->r;
    struct damage *d = &m->damage;
    int64_t at = choose_position(r, path, flags);
    if (at < 0 || sim_disk_read(r->host, path, (uint64_t)at, d->sound, DAMAGE_BYTES) != DAMAGE_BYTES)
        return false;
    d->position = (uint64_t)at;
    d->file = sim_disk_id(r->host, path);
    sl_rand_bytes(r->rng, d->wrong, DAMAGE_BYTES);
    run_say(r, "  %s is damaged at %" PRId64, path, at);
    return !sim_disk_poke(r->host, path, d->position, d->wrong, DAMAGE_BYTES);
}

void dir_damage_tail(struct sim_host *host, const char *path, uint64_t position, bool zeroed,
                     const char *saved)
{
    uint64_t size = zeroed ? (uint64_t)sim_disk_size(host, path) : position;
    uint8_t *bytes = must_calloc(1, size + 1);
    (void)sim_disk_read(host, path, 0, bytes, position);
    SL_ASSERT(!sim_disk_rename(host, path, saved) && !sim_disk_create(host, path));
    SL_ASSERT(!size || !sim_disk_poke(host, path, 0, bytes, size));
    free(bytes);
}

static void take_away(struct dir_mistakes *m, const char *path, uint32_t flags)
{
    int64_t at = flags & TAIL && run_chance(m->r, 2, 3) ? choose_position(m->r, path, flags) : -1;
    if (at < 0) {
        disk_remove(m, path, m->damage.removed_to);
        return;
    }
    snprintf(m->damage.removed_to, MISTAKE_PATH, "/removed.%u", m->removals++);
    run_say(m->r, "  %s loses its tail at %" PRId64, path, at);
    dir_damage_tail(m->r->host, path, (uint64_t)at, run_chance(m->r, 1, 2), m->damage.removed_to);
}

void damage_do(struct dir_mistakes *m, const char *dir)
{
    struct run *r = m->r;
    struct damage *d = &m->damage;
    struct choice c = {.r = r};
    for (uint32_t tries = 0; tries < 2 * SL_ARRAY_LEN(KINDS) && !c.seen; tries++) {
        c = (struct choice){.r = r, .kind = &KINDS[run_below(r, SL_ARRAY_LEN(KINDS))]};
        if (m->habit >= HABIT_IDENTITIES && m->habit < HABIT_NONE && run_chance(r, 2, 3))
            c.kind = &KINDS[m->habit - HABIT_IDENTITIES];
        if (applies(m, dir, c.kind->flags) && (!m->was_idle || c.kind->flags & IDLE))
            sim_disk_walk(r->host, dir, see_file, &c);
    }
    if (!c.seen)
        return;
    uint32_t flags = c.kind->flags;
    if (flags & WHOLE_DIR)
        *strrchr(c.path, '/') = 0;
    *d = (struct damage){
        .vital = flags & VITAL, .in_records = flags & RECORDS, .in_metadata = flags & METADATA};
    if (flags & REMOVED && (!(flags & OVERWRITTEN) || run_chance(r, 1, 2)))
        take_away(m, c.path, flags);
    else if (!overwrite(m, c.path, flags))
        return;
    d->disk = sim_disk_id(r->host, dir);
    snprintf(d->name, sizeof(d->name), "%s", c.path + strlen(dir));
    r->sum->damages++;
    alarms_allow(r->host, c.path, ALARM_ANY);
}

// A move or a compaction may have taken the damage to another file. A valid batch can have the same bytes, because
// payloads imitate segments.
static void mend_records(void *arg, const char *path, uint64_t size)
{
    struct dir_mistakes *m = arg;
    if (!strstr(path, ".log"))
        return;
    uint8_t *bytes = must_calloc(1, size + 1);
    int64_t n = sim_disk_read(m->r->host, path, 0, bytes, size);
    const uint8_t *from = bytes, *end = bytes + SL_MAX(n, INT64_C(0));
    while (end - from >= BATCH_HEADER_SIZE && batch_size(from) >= BATCH_HEADER_SIZE &&
           batch_size(from) <= end - from && batch_crc_ok(from))
        from += batch_size(from);
    const uint8_t *at = memmem(from, (size_t)(end - from), m->damage.wrong, DAMAGE_BYTES);
    if (at)
        SL_ASSERT(!sim_disk_poke(m->r->host, path, (uint64_t)(at - bytes), m->damage.sound, DAMAGE_BYTES));
    free(bytes);
}

void damage_undo(struct dir_mistakes *m, bool accepted)
{
    struct sim_host *host = m->r->host;
    struct damage *d = &m->damage;
    char path[2 * MISTAKE_PATH];
    uint8_t now[DAMAGE_BYTES];
    snprintf(path, sizeof(path), "%s%s", disk_path(m, d->disk), d->name);
    run_say(m->r, "  %s is restored, if that is needed", path);
    bool is_wanted = d->in_metadata
                         ? !accepted
                         : sim_disk_size(host, path) < 0 && !(accepted && strstr(path, "/sluice.journal.d"));
    if (d->in_records)
        sim_disk_walk(host, "/", mend_records, m);
    else if (d->removed_to[0] && d->vital && is_wanted)
        (void)sim_disk_rename(host, d->removed_to, path);
    else if (!d->removed_to[0] && d->vital && sim_disk_id(host, path) == d->file &&
             sim_disk_read(host, path, d->position, now, sizeof(now)) == sizeof(now) &&
             !memcmp(now, d->wrong, sizeof(now)))
        SL_ASSERT(!sim_disk_poke(host, path, d->position, d->sound, sizeof(now)));
    *d = (struct damage){0};
}
