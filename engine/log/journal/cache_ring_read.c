// Reads a shard's cache ring at startup after a crash. The ring's files have copies of write.caching batches (cache_ring_format.h), and
// replay_ring.c decides which of them to replay. All functions run in a fiber; cache_ring_read.h has their contract.
//
//   1. ring_reader_list finds the files of the crashed run by their names.
//   2. ring_reader_scan tries to decode an entry at every multiple of 8 bytes, and reports those that verify.
//   3. ring_reader_sync makes the entries that are needed durable. It syncs each file, compares the needed blocks in the page cache with
//      the disk (by O_DIRECT), rewrites those that differ, and then syncs again.
//
// A read that fails with EIO is repeated block by block. A block that stays unreadable while the disk otherwise works is a *hole*: it reads
// as zeros, and entries that touch it are skipped. If the disk cannot be read at all, or on any other error, the call fails.
#include "engine/log/journal/cache_ring_read.h"

#include "engine/base/canary.h"
#include "engine/base/file_names.h"
#include "engine/base/point.h"
#include "engine/base/sort.h"
#include "engine/base/vec.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void set_path(struct ring_reader *rd, uint64_t number)
{
    ring_file_path(rd->dir, rd->life, rd->shard, number, rd->path, sizeof(rd->path));
}

// Collects the number of a file if its name is exactly that of a ring file of this run and shard.
static int on_dirent(void *arg, const struct io_dirent *e)
{
    struct ring_reader *rd = arg;
    const char *last = strrchr(e->name, '-');
    if (e->is_dir || !last || last[1] != 'r')
        return 0;
    uint64_t number = strtoull(last + 2, NULL, 10);
    set_path(rd, number);
    if (strcmp(strrchr(rd->path, '/') + 1, e->name) != 0)
        return 0;
    if (!VEC_ROOM(rd->numbers, rd->numbers_n, rd->numbers_cap))
        return -ENOMEM;
    rd->numbers[rd->numbers_n++] = number;
    return 0;
}

int ring_reader_list(struct ring_reader *rd)
{
    int rc = fio_listdir(rd->dir, on_dirent, rd);
    (void)snprintf(rd->path, sizeof(rd->path), "%s", rd->dir);
    sl_sort(rd->numbers, rd->numbers_n, sizeof(*rd->numbers), sl_compare_i64);
    return rc;
}

static void close_file(struct ring_reader *rd)
{
    if (rd->is_open)
        (void)fio_close(rd->handle);
    rd->is_open = false;
}

static int open_file(struct ring_reader *rd, uint64_t number)
{
    if (rd->is_open && rd->number == number)
        return 0;
    close_file(rd);
    set_path(rd, number);
    rd->number = number;
    rd->handle = fio_open(rd->path, IO_RDONLY, 0);
    rd->is_open = rd->handle >= 0;
    return SL_MIN(rd->handle, 0);
}

// Makes rd->buf at least `n` bytes long. Its content is lost if it grows.
static int reserve(struct ring_reader *rd, size_t n)
{
    if (n <= rd->buf_cap)
        return 0;
    free(rd->buf);
    rd->buf = malloc(n);
    rd->buf_cap = rd->buf ? n : 0;
    return rd->buf ? 0 : -ENOMEM;
}

// Tests whether the disk works at all, by reading the journal's file `current` with O_DIRECT. This start has read that file before.
static int check_disk(const struct ring_reader *rd)
{
    char path[SL_PATH_BYTES];
    (void)snprintf(path, sizeof(path), "%s/" JOURNAL_CURRENT_FILE, rd->dir);
    io_file f = fio_open(path, IO_RDONLY | IO_DIRECT, 0);
    if (f < 0)
        return f;
    uint8_t *block = aligned_alloc(IO_BLOCK, IO_BLOCK);
    int rc = block ? fio_read_once(f, block, IO_BLOCK, 0) : -ENOMEM;
    free(block);
    (void)fio_close(f);
    return SL_MIN(rc, 0);
}

// Reads a range block by block, after fio_read has failed on the whole of it in spite of its retries. Records the holes.
static int read_singly(struct ring_reader *rd, uint64_t at, size_t n)
{
    for (size_t i = 0, k = 0; i < n; i += k) {
        k = SL_MIN(n - i, (size_t)(IO_BLOCK - (at + i) % IO_BLOCK));
        int rc = fio_read_once(rd->handle, rd->buf + i, k, at + i);
        if (rc == -EIO && !SL_CANARY(RING_UNREADABLE_SKIPPED)) {
            rc = check_disk(rd);
            if (rc)
                return rc;
            rc = fio_read_once(rd->handle, rd->buf + i, k, at + i); // the disk may have just returned
        }
        if (rc < 0 && rc != -EIO)
            return rc;
        size_t got = (size_t)SL_MAX(rc, 0);
        memset(rd->buf + i + got, 0, k - got);
        if (rc >= 0)
            continue;
        if (!VEC_ROOM(rd->holes, rd->holes_n, rd->holes_cap))
            return -ENOMEM;
        rd->holes[rd->holes_n++] = (at + i) / IO_BLOCK;
        rd->unreadable++;
    }
    return 0;
}

// Fills rd->buf with the bytes [at, at + n) of the open file. Holes and bytes beyond the file's end become zeros.
static int load(struct ring_reader *rd, uint64_t at, size_t n)
{
    rd->holes_n = 0;
    int rc = reserve(rd, n);
    rc = rc ? rc : fio_read(rd->handle, rd->buf, n, at);
    if (rc < 0)
        return rc == -EIO ? read_singly(rd, at, n) : rc;
    memset(rd->buf + rc, 0, n - (size_t)rc);
    return 0;
}

// Whether the entry at `at` overlaps a hole. It can verify all the same if its own bytes there are zeros, as a batch's last byte often is.
static bool touches_hole(const struct ring_reader *rd, uint64_t at, uint64_t size)
{
    uint32_t i = SL_LOWER_BOUND(uint32_t, k, rd->holes_n, rd->holes[k] < at / IO_BLOCK);
    return i < rd->holes_n && rd->holes[i] <= (at + size - 1) / IO_BLOCK;
}

// The scan reads whole blocks, as ring_reader_sync does, so that both find the same blocks unreadable.
static int scan_file(struct ring_reader *rd, uint64_t len, size_t window, ring_entry_fn fn, void *arg)
{
    uint64_t from = 0, to = 0; // the range of the file that rd->buf holds
    int rc = reserve(rd, RING_ENTRY_HEADER);
    for (uint64_t at = 0; at < len && !rc;) {
        struct ring_entry e;
        uint64_t size = ring_entry_decode(&e, rd->life, rd->buf + (at - from), to - at);
        if (size && size <= to - at) {
            rc = touches_hole(rd, at, size) ? 0 : fn(arg, &e, (uint32_t)at);
            at += size;
        } else if (size && size <= len - at) {
            from = SL_ALIGN_DOWN(at, (uint64_t)IO_BLOCK);
            to = SL_MIN(SL_ALIGN_UP(SL_MAX(at + size, from + window), (uint64_t)IO_BLOCK), len);
            rc = load(rd, from, to - from);
        } else if (at < to) {
            at += RING_ALIGN;
        } else {
            break;
        }
    }
    return rc;
}

int ring_reader_scan(struct ring_reader *rd, size_t window, ring_entry_fn fn, void *arg)
{
    int rc = 0;
    for (uint32_t i = 0; i < rd->numbers_n && !rc; i++) {
        struct io_stat st;
        rc = open_file(rd, rd->numbers[i]);
        rc = rc ? rc : fio_stat(rd->path, &st);
        if (!rc) // no ring is larger than INT32_MAX bytes
            rc = scan_file(rd, SL_ALIGN_DOWN(SL_MIN(st.size, (uint64_t)INT32_MAX), (uint64_t)RING_ALIGN),
                           window, fn, arg);
    }
    return rc;
}

int ring_reader_get(struct ring_reader *rd, uint64_t number, uint32_t at, uint32_t size, struct ring_entry *e)
{
    int rc = open_file(rd, number);
    rc = rc ? rc : load(rd, at, size);
    if (rc)
        return rc;
    return ring_entry_decode(e, rd->life, rd->buf, size) == size ? 0 : -EIO;
}

int ring_reader_need(struct ring_reader *rd, uint32_t at, uint32_t size)
{
    struct ring_range blocks = {rd->number, SL_ALIGN_DOWN(at, (uint32_t)IO_BLOCK),
                                SL_ALIGN_UP(at + size, (uint32_t)IO_BLOCK)};
    struct ring_range *last = rd->needed_n ? &rd->needed[rd->needed_n - 1] : NULL;
    if (last && last->number == blocks.number && last->to >= blocks.from)
        last->to = blocks.to;
    else if (VEC_ROOM(rd->needed, rd->needed_n, rd->needed_cap))
        rd->needed[rd->needed_n++] = blocks;
    else
        return -ENOMEM;
    return 0;
}

// One file that is being compared with the disk.
struct comparison {
    io_file cached, direct; // the file, opened without and with O_DIRECT
    uint8_t *disk;          // buffer for what the disk has
    size_t window;          // bytes that are compared at a time; whole blocks
};

// Compares the `n` bytes in rd->buf, which the page cache has from `at` on, with the disk, and writes the blocks that differ again. A block
// that the disk cannot read counts as different.
static int rewrite_differences(struct ring_reader *rd, const struct comparison *c, uint64_t at, size_t n)
{
    int whole = fio_read(c->direct, c->disk, SL_ALIGN_UP(n, (size_t)IO_BLOCK), at);
    int rc = whole == -EIO ? 0 : SL_MIN(whole, 0);
    for (size_t i = 0; i < n && !rc; i += IO_BLOCK) {
        size_t k = SL_MIN(n - i, (size_t)IO_BLOCK);
        int got = whole < 0 ? fio_read_once(c->direct, c->disk + i, IO_BLOCK, at + i) : whole - (int)i;
        if (got >= (int)k && !memcmp(rd->buf + i, c->disk + i, k) && !SL_CANARY(RING_ALL_REWRITTEN))
            continue;
        rc = fio_write(c->cached, rd->buf + i, k, at + i, 0);
        rd->rewritten++;
        SL_POINT("ring-block-rewritten");
    }
    return rc;
}

static int compare_range(struct ring_reader *rd, const struct comparison *c, const struct ring_range *range)
{
    int rc = 0;
    for (uint64_t at = range->from; at < range->to && !rc; at += c->window) {
        int got = fio_read(c->cached, rd->buf, SL_MIN(range->to - at, (uint64_t)c->window), at);
        rc = got > 0 ? rewrite_differences(rd, c, at, (size_t)got) : got;
    }
    return rc;
}

// The first sync may report a failed write-back of the last run, so its EIO is no failure. The second sync decides (S8). It is left out if
// the first succeeded and no block was rewritten.
static int sync_file(struct ring_reader *rd, struct comparison *c)
{
    int old = fio_fsync(c->cached, false);
    int rc = old == -EIO ? 0 : old;
    uint32_t before = rd->rewritten;
    for (uint32_t i = 0; i < rd->needed_n && !rc && !SL_CANARY(RING_SYNC_BELIEVED); i++)
        if (rd->needed[i].number == rd->number)
            rc = compare_range(rd, c, &rd->needed[i]);
    return !rc && (old || rd->rewritten > before) ? fio_fsync(c->cached, false) : rc;
}

int ring_reader_sync(struct ring_reader *rd, size_t window)
{
    struct comparison c = {.window = SL_ALIGN_UP(window / 2 + 1, (size_t)IO_BLOCK)};
    c.disk = aligned_alloc(IO_BLOCK, c.window);
    int rc = c.disk ? reserve(rd, c.window) : -ENOMEM;
    close_file(rd);
    for (uint32_t i = 0; i < rd->numbers_n && !rc; i++) {
        rd->number = rd->numbers[i];
        set_path(rd, rd->number);
        c.cached = fio_open(rd->path, IO_RDWR, 0);
        c.direct = c.cached < 0 ? c.cached : fio_open(rd->path, IO_RDONLY | IO_DIRECT, 0);
        rc = c.direct < 0 ? c.direct : sync_file(rd, &c);
        if (c.direct >= 0)
            (void)fio_close(c.direct);
        if (c.cached >= 0)
            (void)fio_close(c.cached);
    }
    free(c.disk);
    return rc ? rc : fio_sync_dir(rd->dir);
}

void ring_reader_close(struct ring_reader *rd)
{
    close_file(rd);
    free(rd->numbers);
    free(rd->needed);
    free(rd->holes);
    free(rd->buf);
}
