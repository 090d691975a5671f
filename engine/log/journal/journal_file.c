// The journal's files: made, placed into, rotated and recycled.
//
// Each file keeps a reserve at its end that batches may not use, so that fences and confirmations, which a
// checkpoint may wait for, find room while every other file waits to be checkpointed.
//
// A synced write to blocks that are only allocated also commits the file system's journal, which about triples the time of a small
// group. So files are filled with zeros before their first use. But appends never wait for that, and a saturated disk gets none.
// Files that were added meanwhile are used last, and left when the load has fallen.
#include "engine/log/journal/journal_private.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/path_sizes.h"
#include "engine/base/point.h"
#include "engine/io/space.h"
#include "engine/log/journal/journal_left.h"

enum {
    ZERO_PIECE =
        256 * 1024, // zeros written at once: small, so that a running journal's groups are not held up
    RESERVE_MIN = 2 * JOURNAL_BLOCK,
    RESERVE_MAX = 1024 * 1024,
    ERASE_LEAST = 1024 * 1024, // bytes that are erased even if appends wait for the file
    RETRY_MS = 100,
    ADDED_MAX = 4,   // an added file is at most so many times as large as the others
    FILES_AHEAD = 2, // free files to have while more may be added
    ADD_RETRY_MS = 10000,
    ALLOW_MORE = RESERVE_MAX + 64 * 1024, // beside a payload: the reserve, headers, a prefix
};

void journal_file_path(const struct journal_config *cfg, uint32_t n, char *out, size_t cap)
{
    const uint8_t *l = cfg->life.b;
    int len = snprintf(out, cap, "%s/%02x%02x%02x%02x-s%u-f%u.journal", cfg->dir, l[0], l[1], l[2], l[3],
                       cfg->shard, n);
    SL_ASSERT(len > 0 && (size_t)len < cap);
}

static void *zeros_new(void)
{
    void *zeros = aligned_alloc(JOURNAL_BLOCK, ZERO_PIECE);
    return zeros ? memset(zeros, 0, ZERO_PIECE) : NULL;
}

// Allocation first: a full disk says so here, not half-way, and the blocks lie together.
static int zero_fill(io_file f, uint64_t bytes)
{
    void *zeros = zeros_new();
    int rc = zeros ? fio_fallocate(f, 0, bytes) : -ENOMEM;
    for (uint64_t at = 0; rc == 0 && at < bytes; at += ZERO_PIECE)
        rc = fio_write(f, zeros, (size_t)SL_MIN(bytes - at, (uint64_t)ZERO_PIECE), at, 0);
    free(zeros);
    return rc ? rc : fio_fsync(f, false);
}

io_file journal_file_open(const char *path)
{
    return fio_open(path, IO_RDWR | IO_DIRECT | IO_COMMITS, 0);
}

int journal_file_create(const char *path, uint64_t bytes)
{
    SL_ASSERT(bytes > 0 && bytes % JOURNAL_BLOCK == 0);
    io_file f = fio_open(path, IO_RDWR | IO_CREATE | IO_TRUNC | IO_DIRECT, 0600);
    if (f < 0)
        return f;
    int rc = zero_fill(f, bytes);
    int rc2 = fio_close(f);
    rc = rc ? rc : rc2;
    if (rc)
        (void)fio_unlink(path, false);
    return rc;
}

// ---- the ring ------------------------------------------------------------------------------------------------------
uint64_t jfile_reserve(const struct jfile *f)
{
    uint64_t r = SL_ALIGN_DOWN(f->bytes / 16, (uint64_t)JOURNAL_BLOCK);
    return SL_MIN(SL_MAX(r, (uint64_t)RESERVE_MIN), (uint64_t)RESERVE_MAX);
}

bool jfile_fits(const struct jfile *f, uint64_t position, uint64_t len, uint64_t reserve)
{
    return position + group_padded(len) + reserve <= f->bytes;
}

static bool is_filled(const struct jfile *f)
{
    return f->written + 2 * jfile_reserve(f) >= f->bytes;
}

struct jfile *jfile_find_free(struct journal *j, uint64_t len, bool reserve)
{
    struct jfile *unfilled = NULL;
    list_foreach(n, &j->free_files)
    {
        struct jfile *f = list_entry(n, struct jfile, node);
        if (!jfile_fits(f, 0, len, reserve ? jfile_reserve(f) : 0))
            continue;
        if (is_filled(f))
            return f;
        unfilled = unfilled ? unfilled : f;
    }
    return unfilled;
}

bool journal_is_short(const struct journal *j)
{
    return j->no_file || (list_empty(&j->free_files) && !j->filling);
}

uint64_t journal_bytes_left(const struct journal *j)
{
    const struct jgrp *g = j->open;
    if (!journal_is_short(j))
        return UINT64_MAX;
    uint64_t taken = j->cursor + g->len + g->held + j->booked + jfile_reserve(j->cur);
    return g->file && taken < j->cur->bytes ? j->cur->bytes - taken : 0;
}

uint64_t journal_files_bytes(const struct journal *j)
{
    uint64_t bytes = 0;
    for (const struct jfile *f = j->files; f < j->files + j->files_n; f++)
        bytes += SL_MAX(f->bytes, j->cfg.file_bytes);
    return bytes;
}

uint64_t journal_capacity(const struct journal *j)
{
    uint64_t bytes = journal_files_bytes(j),
             more = (uint64_t)(j->files_most - j->files_n) * ADDED_MAX * j->cfg.file_bytes;
    return reactor_now(j->r) < j->add_at ? bytes : SL_MAX(bytes, SL_MIN(bytes + more, j->cfg.bytes_most));
}

void journal_want(struct journal *j, uint64_t bytes)
{
    bool more = bytes > j->wanted && bytes > j->cfg.files * j->cfg.file_bytes;
    j->wanted = bytes;
    if (more)
        journal_prepare(j);
}

void jfile_rotate(struct journal *j, struct jfile *next, uint64_t sequence)
{
    struct jfile *cur = j->cur;
    SL_ASSERT(next->state == JF_FREE && cur->state == JF_USED);
    list_remove(&next->node);
    jfile_forget_use(next);
    next->state = JF_USED;
    next->full_told = false;
    cur->written = SL_MAX(cur->written, j->cursor);
    cur->end = j->cursor;
    j->no_file = false;
    if (j->cursor == 0) {
        // Nothing was placed there: it goes back unused, and its generation with it.
        next->generation = cur->generation;
        cur->state = JF_FREE;
        list_push_back(&j->free_files, &cur->node);
    } else {
        next->generation = cur->generation + 1;
        cur->last_sequence = sequence - 1;
        j->stats.rotations++;
    }
    j->cur = next;
    j->cursor = 0;
    j->first_sequence = sequence;
    ready_push(j->r, &j->notify); // the full one may be durable already
    journal_prepare(j);
}

static bool group_place(struct journal *j, struct jgrp *g, bool may_rotate)
{
    if (!jfile_fits(j->cur, j->cursor, g->len, 0)) {
        struct jfile *next = may_rotate ? jfile_find_free(j, g->len, false) : NULL;
        if (!next)
            return false;
        jfile_rotate(j, next, g->sequence);
    }
    g->file = j->cur;
    g->position = j->cursor;
    return true;
}

bool journal_place(struct journal *j)
{
    list_foreach(n, &j->pending)
    {
        struct jgrp *g = list_entry(n, struct jgrp, node);
        if (g->file)
            continue;
        if (!group_place(j, g, true))
            return false;
        j->cursor += group_padded(g->len);
    }
    struct jgrp *g = j->open;
    // An empty group takes what is there, but is no reason to rotate. While open its length may still change,
    // so the cursor stays at its start.
    if (!g->file)
        (void)group_place(j, g, g->count > 0);
    return true;
}

static void give_free(struct journal *j, struct jfile *f)
{
    f->state = JF_FREE;
    list_push_back(&j->free_files, &f->node);
    j->no_file = false; // until journal_room has looked again
}

static bool zeros_wanted(const struct journal *j)
{
    if (j->closing || j->failed)
        return false;
    if (SL_CANARY(PREPARE_STARVED))
        return true;
    bool needed = j->no_file || (list_empty(&j->free_files) &&
                                 j->cursor + SL_MIN(j->cfg.file_bytes, j->cur->bytes) / 3 > j->cur->bytes);
    const struct disk *d = j->sched->disk;
    bool saturated = policy_is_too_busy_for_zeros(d->mean_ns, disk_round_trip(d)) &&
                     disk_has_commits(d, reactor_now(j->r));
    return !needed && !saturated;
}

bool jfile_worth_leaving(struct journal *j, uint64_t len)
{
    if (j->cursor < j->cur->written || is_filled(j->cur) || !zeros_wanted(j))
        return false;
    const struct jfile *next = jfile_find_free(j, len, true);
    return next && is_filled(next);
}

void jfile_prepare_again(struct journal *j, struct jfile *f)
{
    list_remove(&f->node);
    f->state = JF_GROW;
    journal_prepare(j);
}

static void file_free(struct journal *j, struct jfile *f)
{
    bool to_fill = !is_filled(f) && !list_empty(&j->free_files) && zeros_wanted(j);
    if (f->bytes >= j->cfg.file_bytes && !to_fill && !jfile_erase_is_due(j, f))
        give_free(j, f);
    else
        jfile_prepare_again(j, f);
}

void journal_grow_one(struct journal *j)
{
    list_foreach(n, &j->free_files)
    {
        struct jfile *f = list_entry(n, struct jfile, node);
        if (f->bytes < j->cfg.file_bytes) {
            list_remove(n);
            file_free(j, f);
            return;
        }
    }
}

// One free file grows at once; the others take appends meanwhile, and grow when they are recycled.
void journal_allow(struct journal *j, uint32_t bytes)
{
    uint64_t want = SL_ALIGN_UP((uint64_t)bytes + ALLOW_MORE, (uint64_t)JOURNAL_BLOCK);
    SL_ASSERT(bytes <= journal_most_bytes());
    if (want <= j->cfg.file_bytes || bytes <= journal_max_bytes(&j->cfg))
        return;
    j->cfg.file_bytes = want;
    journal_grow_one(j);
}

void journal_recycle(struct journal *j, uint64_t generation)
{
    for (uint32_t i = 0; i < j->files_n && !j->failed; i++) {
        struct jfile *f = &j->files[i];
        if (f->state != JF_USED || f == j->cur || f->generation > generation)
            continue;
        SL_ASSERT(f->last_sequence <= j->durable);
        file_free(j, f);
    }
    if (!j->failed)
        journal_room_maybe(j);
}

uint64_t journal_oldest_generation(const struct journal *j)
{
    uint64_t oldest = j->cur->generation;
    for (uint32_t i = 0; i < j->files_n; i++)
        if (j->files[i].state == JF_USED)
            oldest = SL_MIN(oldest, j->files[i].generation);
    return oldest;
}

// Of a full one.
static const struct jfile *file_of(const struct journal *j, uint64_t generation)
{
    const struct jfile *f = j->files;
    while (f < j->files + j->files_n && (f->state != JF_USED || f->generation != generation))
        f++;
    SL_ASSERT(f < j->files + j->files_n && f->full_told);
    return f;
}

uint64_t journal_generation_through(const struct journal *j, uint64_t sequence)
{
    uint64_t newest = 0;
    for (const struct jfile *f = j->files; f < j->files + j->files_n; f++)
        if (f->state == JF_USED && f->full_told && f->last_sequence <= sequence)
            newest = SL_MAX(newest, f->generation);
    return newest;
}

uint64_t journal_used_bytes(const struct journal *j)
{
    uint64_t bytes = 0, full = journal_generation_through(j, UINT64_MAX);
    for (uint64_t generation = journal_oldest_generation(j); generation <= full; generation++)
        bytes += file_of(j, generation)->bytes;
    return bytes;
}

uint64_t journal_generation_freeing(const struct journal *j, uint64_t bytes)
{
    uint64_t generation = journal_oldest_generation(j), full = journal_generation_through(j, UINT64_MAX);
    for (uint64_t freed = 0; generation <= full; generation++)
        if ((freed += file_of(j, generation)->bytes) >= bytes)
            break;
    return generation;
}

uint64_t journal_last_sequence(const struct journal *j, uint64_t generation)
{
    return file_of(j, generation)->last_sequence;
}

// ---- the background fiber ------------------------------------------------------------------------------------------
// While there is a free file, zeros only have to stay ahead of the commits, and go in step with them.
static void zeros_pause(struct journal *j)
{
    enum { PAUSE_MAX_MS = 25 };
    uint64_t until = j->stats.bytes + ZERO_PIECE / 3 * 2;
    for (int ms = 0; ms < PAUSE_MAX_MS && j->stats.bytes < until && zeros_wanted(j); ms++) {
        if (list_empty(&j->free_files) || !disk_has_commits(j->sched->disk, reactor_now(j->r)))
            return;
        fiber_sleep(1000ull * 1000);
    }
}

// Makes it `bytes` long, durably, with as many zeros as there is time for.
static int file_extend(struct journal *j, struct jfile *f, io_file h, uint64_t bytes)
{
    void *zeros = zeros_new();
    uint64_t at = f->written;
    int rc = !zeros ? -ENOMEM : bytes > f->bytes ? fio_fallocate(h, f->bytes, bytes - f->bytes) : 0;
    j->filling = rc == 0;
    while (rc == 0 && at < bytes && zeros_wanted(j)) {
        size_t n = (size_t)SL_MIN(bytes - at, (uint64_t)ZERO_PIECE);
        struct io_transfer t = iosched_wait(j->sched, IO_PREPARATION, n);
        rc = fio_write(h, zeros, n, at, 0);
        iosched_end(j->sched, &t);
        at += n;
        if (at < bytes)
            zeros_pause(j);
    }
    free(zeros);
    if (rc == 0)
        rc = fio_fsync(h, false);
    if (rc == 0)
        f->written = at;
    return rc;
}

// From the end of its stale part downwards, so that what is left is the stale part. It needs no space, unless the disk copies on write.
static int file_erase(struct journal *j, struct jfile *f)
{
    void *zeros = zeros_new();
    uint64_t at = f->stale_end;
    int rc = zeros ? 0 : -ENOMEM;
    j->filling = true;
    while (!rc && at > f->end && !j->failed && (zeros_wanted(j) || f->stale_end - at < ERASE_LEAST)) {
        size_t n = (size_t)SL_MIN(at - f->end, (uint64_t)ZERO_PIECE);
        struct io_transfer t = (zeros_wanted(j) ? iosched_wait : iosched_begin)(j->sched, IO_PREPARATION, n);
        at -= n;
        SL_POINT("journal-erasing");
        rc = fio_write(f->f, zeros, n, at, 0);
        iosched_end(j->sched, &t);
    }
    free(zeros);
    rc = rc ? rc : fio_fsync(f->f, false);
    if (!rc)
        f->stale_end = at;
    return rc;
}

// Under another name until its zeros are synced: a start would wait for each block that a power cut left unreadable.
static int file_make(struct journal *j, struct jfile *f, uint64_t bytes)
{
    char path[SL_PATH_BYTES], unfinished[SL_PATH_BYTES + sizeof(".new")];
    journal_file_path(&j->cfg, f->n, path, sizeof(path));
    snprintf(unfinished, sizeof(unfinished), "%s.new", path);
    io_file h = fio_open(unfinished, IO_RDWR | IO_CREATE | IO_TRUNC | IO_DIRECT, 0600);
    if (h < 0)
        return h;
    f->written = 0;
    int rc = file_extend(j, f, h, bytes), closed = fio_close(h);
    rc = rc ? rc : closed;
    rc = rc ? rc : fio_rename(unfinished, path);
    if (rc) {
        (void)fio_unlink(unfinished, false);
        return rc;
    }
    // The name must be durable before a group in the file may count.
    rc = fio_sync_dir(j->cfg.dir);
    h = rc ? rc : journal_file_open(path);
    if (h >= 0)
        f->f = h;
    return SL_MIN(h, 0);
}

// Each file begins each of its logs with a prefix, so many logs get larger files.
static uint64_t added_bytes(const struct journal *j)
{
    uint64_t file = j->cfg.file_bytes;
    return file * SL_MAX(SL_MIN(SL_MIN(j->wanted / 8 / file, (uint64_t)ADDED_MAX), UINT32_MAX / file), 1u);
}

// A file beyond the configured number only saves work, so it takes none of the volume's last tenth.
static bool may_add(struct journal *j)
{
    uint32_t ahead = 0;
    uint64_t total, usable, bytes = journal_files_bytes(j);
    if (j->files_n == j->files_most || bytes >= j->wanted || bytes + added_bytes(j) > j->cfg.bytes_most ||
        reactor_now(j->r) < j->add_at)
        return false;
    for (uint32_t i = 0; i < j->files_n; i++)
        ahead += j->files[i].state != JF_USED;
    if (ahead >= FILES_AHEAD)
        return false;
    if (io_space(j->cfg.dir, &total, &usable) || usable >= total / 10 + added_bytes(j))
        return true;
    j->add_at = reactor_now(j->r) + ADD_RETRY_MS * 1000000ull;
    return false;
}

static struct jfile *next_to_prepare(struct journal *j)
{
    if (j->shrinking)
        return NULL;
    for (uint32_t i = 0; i < j->files_n; i++)
        if (j->files[i].state == JF_MISSING || j->files[i].state == JF_GROW)
            return &j->files[i];
    return may_add(j) ? &j->files[j->files_n++] : NULL;
}

static int prepare_one(struct journal *j, struct jfile *f)
{
    uint64_t bytes = SL_MAX(f->bytes, j->cfg.file_bytes); // more may be allowed meanwhile
    if (!f->bytes && f->n >= j->cfg.files)
        bytes = added_bytes(j);
    int rc = jfile_erase_is_due(j, f) ? file_erase(j, f) : 0;
    if (!rc)
        rc = f->state == JF_MISSING ? file_make(j, f, bytes) : file_extend(j, f, f->f, bytes);
    if (rc)
        return rc;
    reactor_count(j->r, METRIC_JOURNAL_FILE_BYTES, bytes - f->bytes);
    f->bytes = bytes;
    return 0;
}

// There is no space for larger files: those that were to grow take appends as they are.
static void give_up_growing(struct journal *j)
{
    bool any = false;
    for (uint32_t i = 0; i < j->files_n; i++)
        if (j->files[i].state == JF_GROW) {
            give_free(j, &j->files[i]);
            any = true;
        }
    if (any)
        journal_room_maybe(j);
}

// After a while one of them is to grow again.
static void grow_later(struct journal *j)
{
    give_up_growing(j);
    fiber_sleep(RETRY_MS * 1000000ull);
    journal_grow_one(j);
}

static void prepare_fiber(void *arg)
{
    struct journal *j = arg;
    struct jfile *f;
    while (!j->closing && !j->failed && (f = next_to_prepare(j))) {
        int rc = prepare_one(j, f);
        j->filling = false;
        if (rc && !io_is_shortage(rc)) {
            journal_fail(j, rc); // a broken disk, or an io that is shut down
        } else if (rc && f->state == JF_MISSING && f->n >= j->cfg.files) {
            j->files_n--;
            j->add_at = reactor_now(j->r) + ADD_RETRY_MS * 1000000ull;
        } else if (rc) {
            // No space, no descriptors: the journal goes on with the files it has, and this is tried again.
            SL_LOG_EVERY(10000, SL_ERROR, "journal", "cannot prepare a file dir=%s file=%u error=%s",
                         j->cfg.dir, f->n, strerror(-rc));
            grow_later(j);
        } else if (f->bytes < j->cfg.file_bytes) {
            f->state = JF_GROW;
        } else {
            give_free(j, f);
            journal_room_maybe(j);
        }
    }
    j->preparing = false;
    fiber_cond_broadcast(&j->changed);
}

// Replay needs nothing of a free file, since the next group may overwrite it. The last one is for the logs' last blocks (S5).
void journal_remove_free_files(struct journal *j)
{
    char path[SL_PATH_BYTES];
    SL_ASSERT(j->ending);
    j->shrinking = true;
    FIBER_AWAIT(&j->changed, UINT64_MAX, !j->preparing);
    give_up_growing(j);
    while (!j->failed && j->free_files.next != j->free_files.prev) {
        struct jfile *f = list_entry(j->free_files.prev, struct jfile, node);
        io_file file = f->f;
        list_remove(&f->node);
        f->state = JF_REMOVED;
        f->f = -1;
        journal_file_path(&j->cfg, f->n, path, sizeof(path));
        // XFS frees the blocks of an unlinked file only later, and ext4 those of any file only with its next commit.
        int rc = fio_ftruncate(file, 0);
        rc = rc ? rc : fio_fsync(file, false);
        (void)fio_close(file);
        rc = rc ? rc : fio_unlink(path, false);
        if (rc == -EIO)
            journal_fail(j, rc);
    }
}

void journal_prepare(struct journal *j)
{
    if (j->preparing || j->closing || j->failed || !next_to_prepare(j))
        return;
    j->preparing = fiber_spawn(j->r, prepare_fiber, j, 0) != NULL;
    if (!j->preparing)
        SL_LOG_EVERY(10000, SL_ERROR, "journal", "no memory for a fiber dir=%s", j->cfg.dir);
}
