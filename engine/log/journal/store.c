// A log directory: locked, classified, its identity, and what the last life's journals say. See store.h.
#include "engine/log/journal/store_private.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/path_sizes.h"
#include "engine/log/format/textfiles.h"

#define JAVA_LOCK  ".lock"
#define META_FILE  "meta.properties"
#define CLEAN_FILE ".kafka_cleanshutdown"

SL_STATIC_ASSERT(SL_LOG_DIR_MAX + sizeof("/" JOURNAL_DIR) <= sizeof((struct journal_config){0}.dir),
                 "the journal of the longest log directory has a path");

void store_path(const struct store *s, const char *name, char *out)
{
    int n = snprintf(out, SL_PATH_BYTES, "%s/%s", s->dir, name);
    SL_ASSERT(n > 0 && n < SL_PATH_BYTES);
}

void store_journal_path(const struct store *s, const char *name, char *out)
{
    int n = snprintf(out, SL_PATH_BYTES, "%s/%s", s->journal_dir, name);
    SL_ASSERT(n > 0 && n < SL_PATH_BYTES);
}

// ---- classification -------------------------------------------------------------------------------------------------
struct listing {
    bool meta, clean, journal, journal_flag;
    char foreign[64]; // a name that an empty directory does not have
};

static int on_dirent(void *arg, const struct io_dirent *e)
{
    struct listing *l = arg;
    if (strcmp(e->name, JAVA_LOCK) == 0 || strcmp(e->name, OWN_LOCK) == 0 ||
        strcmp(e->name, "lost+found") == 0)
        return 0;
    if (strcmp(e->name, META_FILE) == 0) {
        l->meta = true;
        return 0;
    }
    // What a crash while formatting leaves.
    if (strcmp(e->name, META_FILE ".tmp") == 0)
        return 0;
    // A shell's wildcard leaves it, when an operator empties the directory.
    if (strcmp(e->name, CLEAN_FILE) == 0) {
        l->clean = true;
        return 0;
    }
    l->journal |= e->is_dir && strcmp(e->name, JOURNAL_DIR) == 0;
    l->journal_flag |= strcmp(e->name, JOURNAL_FLAG) == 0;
    snprintf(l->foreign, sizeof(l->foreign), "%.63s", e->name);
    return 0;
}

#define IDENTITY_REMEDY                                                                                      \
    "put that file back, or write it as \"A damaged meta.properties\" in docs/RECOVERY.md says"

static int read_identity(struct store *s, char *err, size_t cap)
{
    char path[SL_PATH_BYTES];
    uint8_t *text;
    size_t n;
    struct meta_properties m;
    store_path(s, META_FILE, path);
    int rc = fio_read_file(path, 64 * 1024, &text, &n);
    if (rc)
        return sl_fail(err, cap, rc, "cannot read %s: %s", path, strerror(-rc));
    rc = meta_properties_parse((const char *)text, n, &m);
    free(text);
    if (rc == -EPROTONOSUPPORT && n)
        return sl_fail(
            err, cap, rc,
            "%s is not of version 1, KRaft: a directory that Kafka left in ZooKeeper mode is taken "
            "over with `sluice import-zookeeper --zookeeper HOST:PORT %s`",
            path, s->dir);
    if (rc)
        return sl_fail(err, cap, rc, "%s is malformed: " IDENTITY_REMEDY, path);
    s->has_identity = true;
    s->tiered = m.tiered;
    s->identity.node_id = m.node_id;
    snprintf(s->identity.cluster_id, sizeof(s->identity.cluster_id), "%s", m.cluster_id);
    if (m.has_directory_id)
        s->identity.directory_id = m.directory_id;
    return 0;
}

static int classify(struct store *s, char *err, size_t cap)
{
    struct listing l = {0};
    int rc = fio_listdir(s->dir, on_dirent, &l);
    if (rc)
        return sl_fail(err, cap, rc, "cannot list %s: %s", s->dir, strerror(-rc));
    if (!l.meta && !l.foreign[0]) {
        s->kind = STORE_EMPTY;
        // Beside a new meta.properties, whoever writes that, it would claim that the broker still has its records.
        rc = l.clean ? store_remove_file(s, CLEAN_FILE, &l.clean) : 0;
        return rc ? sl_fail(err, cap, rc, "cannot remove %s/" CLEAN_FILE ": %s", s->dir, strerror(-rc)) : 0;
    }
    if (!l.meta)
        return sl_fail(err, cap, -ENOTEMPTY,
                       "%s is not empty (%s is there), but has no " META_FILE
                       ": it is not a log directory. If it is one, " IDENTITY_REMEDY,
                       s->dir, l.foreign);
    s->has_clean_file = l.clean;
    s->has_journal_dir = l.journal;
    s->has_journal_flag = l.journal_flag;
    rc = read_identity(s, err, cap);
    if (rc == 0 && l.journal)
        rc = store_read_current(s, err, cap);
    if (rc)
        return rc;
    if (l.clean && s->has_life)
        return sl_fail(err, cap, -EUCLEAN,
                       "%s holds both " CLEAN_FILE
                       " and journals in force (%s): another broker may have written "
                       "since the journals were; remove the one that is out of date",
                       s->dir, s->journal_dir);
    s->kind = s->has_life ? STORE_OURS : l.clean ? STORE_CLEAN : STORE_UPSTREAM;
    return 0;
}

// ---- opening --------------------------------------------------------------------------------------------------------
// The directory's own name is synced even if it was there: a predecessor may have made it, and died before its sync.
static int make_dir(struct store *s, char *err, size_t cap)
{
    struct io_stat st;
    int rc = fio_stat(s->dir, &st);
    if (rc == 0 && !st.is_dir)
        rc = -ENOTDIR;
    if (rc == -ENOENT)
        rc = fio_mkdir(s->dir, 0700);
    if (rc == 0) {
        rc = fio_sync_parent(s->dir);
        rc = rc == -EACCES ? 0 : rc; // a parent that we may not open is not one that we make directories in
    }
    return rc ? sl_fail(err, cap, rc, "log directory %s: %s", s->dir, strerror(-rc)) : 0;
}

static int take_lock(struct store *s, const char *name, bool java, uint32_t wait_ms, int *lock, char *err,
                     size_t cap)
{
    char path[SL_PATH_BYTES];
    store_path(s, name, path);
    int id = io_lock_file(reactor_io(s->r), path, java, wait_ms);
    if (id == -EAGAIN)
        return sl_fail(err, cap, id, "%s is locked: another broker uses this directory", path);
    if (id < 0)
        return sl_fail(err, cap, id, "cannot lock %s: %s", path, strerror(-id));
    *lock = id;
    return 0;
}

// Nothing is read before both are held: writes of a killed predecessor may still land until its lock is gone (S1).
static int take_locks(struct store *s, uint32_t wait_ms, char *err, size_t cap)
{
    int rc = take_lock(s, JAVA_LOCK, true, wait_ms, &s->java_lock, err, cap);
    if (rc == 0)
        rc = take_lock(s, OWN_LOCK, false, wait_ms, &s->flock, err, cap);
    if (rc || SL_CANARY(LOCK_NOT_REGISTERED))
        return rc;
    rc = io_lock_register(reactor_io(s->r), s->flock);
    return rc ? sl_fail(err, cap, rc, "cannot register the lock of %s: %s", s->dir, strerror(-rc)) : 0;
}

// The smallest direct write above 4 KiB that the file accepts; 0: none does.
static uint32_t find_sector_bytes(io_file f)
{
    enum { SECTOR_MAX = 64 << 10 };
    uint8_t *sector = aligned_alloc(SECTOR_MAX, SECTOR_MAX);
    uint32_t n = 2 * IO_BLOCK;
    if (!sector)
        return 0;
    memset(sector, 0, SECTOR_MAX);
    while (n <= SECTOR_MAX && fio_write(f, sector, n, 0, 0))
        n *= 2;
    free(sector);
    return n <= SECTOR_MAX ? n : 0;
}

// Whether blocks of 4 KiB can be allocated and written there: not on a drive whose own are larger. An empty directory stays empty if
// they cannot.
static int probe(const struct store *s, char *err, size_t cap)
{
    char path[SL_PATH_BYTES];
    uint8_t *block = aligned_alloc(IO_BLOCK, IO_BLOCK);
    if (!block)
        return sl_fail(err, cap, -ENOMEM, "out of memory");
    memset(block, 0, IO_BLOCK);
    store_path(s, META_FILE ".tmp", path);
    io_file f = fio_open(path, IO_RDWR | IO_CREATE | IO_TRUNC | IO_DIRECT, 0600);
    int rc = f < 0 ? f : fio_fallocate(f, 0, IO_BLOCK);
    if (!rc)
        rc = fio_write(f, block, IO_BLOCK, 0, IO_WRITE_DSYNC);
    uint32_t sector = rc == -EINVAL && f >= 0 ? find_sector_bytes(f) : 0;
    if (f >= 0)
        (void)fio_close(f);
    (void)fio_unlink(path, false);
    free(block);
    if (sector)
        return sl_fail(
            err, cap, rc,
            "%s cannot hold a log directory: writing a block of 4 KiB: its device has sectors of %u KiB. "
            "Use one with a logical sector size of at most 4 KiB",
            s->dir, sector >> 10);
    return rc ? sl_fail(err, cap, rc, "%s cannot hold a log directory: writing a block of 4 KiB: %s", s->dir,
                        strerror(-rc))
              : 0;
}

struct store *store_open(struct reactor *r, const char *dir, uint32_t wait_ms, char *err, size_t cap, int *rc)
{
    struct store *s = NULL;
    size_t n = strlen(dir);
    if (n == 0 || n > SL_LOG_DIR_MAX) {
        *rc = sl_fail(err, cap, -EINVAL, "log directory: a path of 1 to %d bytes is needed%s%.60s%s",
                      SL_LOG_DIR_MAX, n ? "; use a shorter symbolic link to " : "", dir, n ? "..." : "");
        return NULL;
    }
    s = calloc(1, sizeof(*s));
    if (s) {
        s->r = r;
        s->memory = store_memory_divide(0);
        s->java_lock = s->flock = -1;
        s->dir = strdup(dir);
        s->journal_dir = malloc(n + sizeof("/" JOURNAL_DIR));
    }
    if (!s || !s->dir || !s->journal_dir) {
        *rc = sl_fail(err, cap, -ENOMEM, "out of memory");
        goto err;
    }
    sprintf(s->journal_dir, "%s/" JOURNAL_DIR, dir);
    reserve_init(&s->ballast_file, RESERVE_OF_RUN, s->journal_dir, BALLAST_FILE);
    *rc = make_dir(s, err, cap);
    if (*rc == 0)
        *rc = take_locks(s, wait_ms, err, cap);
    if (*rc == 0)
        *rc = classify(s, err, cap);
    if (*rc == 0 && s->kind == STORE_EMPTY)
        *rc = probe(s, err, cap);
    if (*rc)
        goto err;
    return s;
err:
    store_close(s);
    return NULL;
}

void store_close(struct store *s)
{
    if (!s)
        return;
    replay_destroy(s->replay);
    if (s->flock >= 0)
        io_lock_unregister(reactor_io(s->r), s->flock);
    if (s->flock >= 0)
        io_unlock(reactor_io(s->r), s->flock);
    if (s->java_lock >= 0)
        io_unlock(reactor_io(s->r), s->java_lock);
    free(s->dir);
    free(s->journal_dir);
    free(s);
}

enum store_kind store_kind(const struct store *s)
{
    return s->kind;
}

void store_fail(struct store *s, int err)
{
    int none = 0;
    SL_ASSERT(err < 0);
    atomic_compare_exchange_strong(&s->failed, &none, err);
}

int store_failed(const struct store *s)
{
    return atomic_load_explicit(&s->failed, memory_order_relaxed);
}

const char *store_dir(const struct store *s)
{
    return s->dir;
}

int store_lock(const struct store *s)
{
    return s->flock;
}

// ---- identity -------------------------------------------------------------------------------------------------------
bool store_get_identity(const struct store *s, struct store_identity *out)
{
    if (s->has_identity)
        *out = s->identity;
    return s->has_identity;
}

static int write_properties(const struct store *s, const struct store_identity *id, bool tiered)
{
    char path[SL_PATH_BYTES];
    struct sbuf text;
    struct meta_properties m = {
        .node_id = id->node_id, .has_directory_id = true, .directory_id = id->directory_id, .tiered = tiered};
    _Static_assert(sizeof(m.cluster_id) == sizeof(id->cluster_id), "copied whole");
    memcpy(m.cluster_id, id->cluster_id, sizeof(m.cluster_id));
    sbuf_init(&text);
    store_path(s, META_FILE, path);
    int rc = meta_properties_print(&text, &m);
    if (rc == 0)
        rc = fio_write_file(path, text.data, text.len);
    sbuf_free(&text);
    return rc;
}

int store_write_identity(struct store *s, const struct store_identity *id)
{
    int rc = write_properties(s, id, s->tiered);
    if (rc == 0) {
        s->identity = *id;
        s->has_identity = true;
    }
    return rc;
}

bool store_is_tiered(const struct store *s)
{
    return s->tiered;
}

int store_mark_tiered(struct store *s)
{
    int rc = 0;
    while (!s->tiered && !rc) {
        if (atomic_exchange(&s->marking, true)) { // on another thread, which cannot signal this fiber
            fiber_sleep(UINT64_C(1000) * 1000);
            continue;
        }
        if (!s->tiered && !(rc = write_properties(s, &s->identity, true)))
            s->tiered = true;
        s->marking = false;
    }
    return rc;
}

int store_remove_file(struct store *s, const char *name, bool *present)
{
    char path[SL_PATH_BYTES];
    if (!*present)
        return 0;
    store_path(s, name, path);
    int rc = fio_unlink(path, false);
    if (rc == 0 || rc == -ENOENT)
        rc = fio_sync_dir(s->dir);
    *present = rc != 0;
    return rc;
}

int store_mark_dirty(struct store *s)
{
    int rc = store_free_space(s);
    if (rc || !s->has_clean_file)
        return rc;
    // A flag beside the clean file is stale: a release that does not know it has stopped cleanly.
    rc = store_remove_file(s, JOURNAL_FLAG, &s->has_journal_flag);
    return rc ? rc : store_remove_file(s, CLEAN_FILE, &s->has_clean_file);
}

// ---- the last life --------------------------------------------------------------------------------------------------
bool store_lost_journal(const struct store *s)
{
    return s->kind == STORE_UPSTREAM && s->has_journal_flag;
}

void store_take_unreadable(struct store *s)
{
    s->takes_unreadable = true;
}

bool store_takes_unreadable(const struct store *s)
{
    return s->takes_unreadable || SL_CANARY(UNREADABLE_IS_TORN);
}

static uint64_t within(uint64_t v, uint64_t least, uint64_t most)
{
    return SL_MIN(SL_MAX(v, least), most);
}

// Half for entries, a quarter for writing, an eighth each for reading and for partial blocks.
struct store_memory store_memory_divide(uint64_t bytes)
{
    const uint64_t mib = 1 << 20, block = IO_BLOCK, all = bytes ? bytes : UINT64_MAX;
    struct store_memory m = {.entries = bytes / 2,
                             .readers = (uint32_t)within(all / (64 * mib), 1, 8),
                             .workers = (uint32_t)within(all / (2 * mib), 4, 16),
                             .spare = all / 8};
    m.read = within(SL_ALIGN_DOWN(all / 16 / m.readers, block), block, 4 * mib);
    m.read = UINT64_C(1) << (63 - __builtin_clzll(m.read));
    m.write = (uint32_t)within(SL_ALIGN_DOWN(all / 4 / m.workers, block), 2 * block, mib);
    return m;
}

void store_limit_memory(struct store *s, uint64_t bytes, const struct sl_uuid *first)
{
    s->memory = store_memory_divide(bytes);
    if (first)
        s->first = *first;
}

struct store_memory *store_memory(struct store *s)
{
    return &s->memory;
}

uint64_t store_memory_peak(const struct store *s)
{
    return s->replay ? replay_peak(s->replay) : 0;
}

static struct replay_source source_of(struct store *s)
{
    return (struct replay_source){
        s->journal_dir, &s->life, s->shards, store_takes_unreadable(s), &s->memory, s->first_generations};
}

int store_stream(struct store *s, store_feed_fn feed, char *err, size_t cap)
{
    const struct replay_source from = source_of(s);
    return s->replay ? replay_stream(s->replay, &from, feed, err, cap) : 0;
}

int store_read_cached(struct store *s, const struct jentry *e, uint8_t **batch)
{
    const struct replay_source from = source_of(s);
    return s->replay ? replay_ring_batch(s->replay, &from, e, batch) : -ENOENT;
}

int store_read_journals(struct store *s, char *err, size_t cap)
{
    SL_ASSERT(!s->replay);
    if (s->kind != STORE_OURS)
        return 0;
    s->replay = replay_create(s->memory.entries, &s->first);
    if (!s->replay)
        return sl_fail(err, cap, -ENOMEM, "out of memory");
    const struct replay_source from = source_of(s);
    int rc = replay_read_life(s->replay, &from, err, cap);
    if (rc) {
        replay_destroy(s->replay);
        s->replay = NULL;
    }
    return rc;
}

struct store_log *store_find_log(struct store *s, const struct sl_uuid *topic_id, int32_t partition)
{
    return s->replay ? replay_find(s->replay, topic_id, partition) : NULL;
}

struct store_log *store_log_at(struct store *s, uint32_t i)
{
    return s->replay ? replay_log_at(s->replay, i) : NULL;
}

uint32_t store_logs_unused(const struct store *s, store_log_fn each, void *arg)
{
    return s->replay ? replay_logs_unused(s->replay, each, arg) : 0;
}
