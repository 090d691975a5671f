// Writes and reads a shard's producer file, to which each checkpoint appends the producer entries that have changed (S16). producer_file.h
// has the layout.
//
//   1. producer_file_begin switches to a new file if the present one has grown to three times the state.
//   2. producer_file_add encodes changed entries into a queue of chunks in memory, and producer_file_write appends the full chunks.
//   3. producer_file_sync writes the rest, syncs, and puts the file's number and length into the checkpoint.
//   4. Once that checkpoint is durable, producer_file_commit removes the file that was replaced.
//
// A chunk leaves the queue only when it is written, so after an error such as a full disk the next checkpoint writes it. At startup, a
// block that is missing, corrupt or from another file gives -EBADMSG, and the start fails.
#include "engine/log/journal/producer_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/canary.h"
#include "engine/base/crc32c.h"
#include "engine/base/path_sizes.h"
#include "engine/base/point.h"
#include "engine/log/journal/store_private.h"

// Positions and sizes in bytes: of a block's header, of a section's header, and of a row, which is an index and a producer entry.
enum { AT_SHARD = 4, AT_LIFE = 8, AT_FILE = 24, AT_BLOCK = 28, HEADER = 32 };
enum { AT_PARTITION = 16, AT_COUNT = 20, SECTION = 22 };
enum { AT_ENTRY = 4, ROW = AT_ENTRY + PRODUCER_SNAPSHOT_ENTRY_SIZE };
enum {
    CHUNK_BLOCKS = 64,
    CHUNK_BYTES = CHUNK_BLOCKS * IO_BLOCK,
    OUTDATED_FACTOR = 3, // a file is replaced when it is so many times as large as a new one
};

// The blocks of one write.
struct chunk {
    struct list_node node;
    uint8_t *data;   // CHUNK_BYTES, aligned for O_DIRECT
    uint32_t blocks; // blocks that have been begun
    uint32_t used;   // bytes used in the last block
};

struct producer_file {
    struct store *store;
    struct ckpt_head head;   // run, shard and number of the file, and how many of its blocks are written
    int64_t synced_blocks;   // blocks that are durable; -1: not even the file's name is
    uint32_t oldest;         // the number of the oldest file that a checkpoint on disk may name
    struct list_node queue;  // chunks that are not written yet, the oldest first
    struct fiber_mutex lock; // one writer at a time
};

void producer_file_path(const char *dir, const struct ckpt_head *head, char *out, size_t cap)
{
    const uint8_t *id = head->life.b;
    int n = snprintf(out, cap, "%s/%02x%02x%02x%02x-s%u.%u.producers", dir, id[0], id[1], id[2], id[3],
                     head->shard, head->producer_file);
    SL_ASSERT(n > 0 && (size_t)n < cap);
}

static void header_encode(uint8_t *block, const struct ckpt_head *head, uint32_t number)
{
    le32_store(block + AT_SHARD, head->shard);
    memcpy(block + AT_LIFE, head->life.b, sizeof(head->life.b));
    le32_store(block + AT_FILE, head->producer_file);
    le32_store(block + AT_BLOCK, number);
}

static uint32_t block_crc(const uint8_t *block)
{
    return crc32c(0, block + AT_SHARD, IO_BLOCK - AT_SHARD);
}

// ---- the queue --------------------------------------------------------------------------------------------------------------------
static void chunk_free(struct chunk *c)
{
    list_remove(&c->node);
    free(c->data);
    free(c);
}

static void queue_clear(struct producer_file *f)
{
    list_foreach_safe(n, &f->queue)
    {
        chunk_free(list_entry(n, struct chunk, node));
    }
}

static uint8_t *chunk_end(const struct chunk *c)
{
    return c->data + (size_t)(c->blocks - 1) * IO_BLOCK + c->used;
}

static struct chunk *chunk_add(struct producer_file *f)
{
    struct chunk *c = calloc(1, sizeof(*c));
    uint8_t *data = c ? aligned_alloc(IO_BLOCK, CHUNK_BYTES) : NULL;
    if (!data) {
        free(c);
        return NULL;
    }
    c->data = data;
    list_push_back(&f->queue, &c->node);
    return c;
}

// Returns the last chunk, with room in its last block for a section of one entry. Returns NULL without memory.
static struct chunk *queue_room(struct producer_file *f)
{
    struct chunk *c = list_empty(&f->queue) ? NULL : list_entry(f->queue.prev, struct chunk, node);
    if (c && c->used + SECTION + ROW <= IO_BLOCK)
        return c;
    if (!c || c->blocks == CHUNK_BLOCKS)
        c = chunk_add(f);
    if (!c)
        return NULL;
    memset(c->data + (size_t)c->blocks++ * IO_BLOCK, 0, IO_BLOCK);
    c->used = HEADER;
    return c;
}

// Identifies the present file to a producer state, which tracks the entries that the file has. A new file has none, so it gets them all.
static struct producer_copy copy_of(const struct producer_file *f)
{
    return (struct producer_copy){f, f->head.producer_file};
}

uint32_t producer_file_lacks(const struct producer_file *f, const struct producer_state *state)
{
    return producer_state_unsaved(state, copy_of(f));
}

int producer_file_add(struct producer_file *f, const struct store_log_id *log, struct producer_state *state,
                      uint32_t from, uint32_t to)
{
    if (producer_state_track(state, copy_of(f)))
        return -ENOMEM;
    to = SL_MIN(to, state->count);
    for (uint32_t i = producer_state_next_unsaved(state, from, to); i < to;) {
        struct chunk *c = queue_room(f);
        if (!c)
            return -ENOMEM;
        uint8_t *section = chunk_end(c);
        uint16_t count = 0;
        for (c->used += SECTION; i < to && c->used + ROW <= IO_BLOCK; c->used += ROW, count++) {
            le32_store(chunk_end(c), i);
            producer_state_save(state, i, chunk_end(c) + AT_ENTRY);
            i = producer_state_next_unsaved(state, i + 1, to);
        }
        memcpy(section, log->topic_id.b, sizeof(log->topic_id.b));
        le32_store(section + AT_PARTITION, (uint32_t)log->partition);
        le16_store(section + AT_COUNT, count);
    }
    return 0;
}

// ---- writing ----------------------------------------------------------------------------------------------------------------------
struct producer_file *producer_file_create(struct store *store, uint32_t shard)
{
    struct producer_file *f = malloc(sizeof(*f));
    if (!f)
        return NULL;
    *f = (struct producer_file){.store = store,
                                .head = {.life = store->life, .shard = shard, .producer_file = 1},
                                .synced_blocks = -1,
                                .oldest = 1};
    list_init(&f->queue);
    fiber_mutex_init(&f->lock);
    return f;
}

void producer_file_destroy(struct producer_file *f)
{
    if (f)
        queue_clear(f);
    free(f);
}

// Completes the chunk's block headers and appends it to the file. Only on success is the chunk freed.
static int write_chunk(struct producer_file *f, io_file h, struct chunk *c)
{
    uint64_t at = (uint64_t)f->head.producer_blocks * IO_BLOCK;
    size_t bytes = (size_t)c->blocks * IO_BLOCK;
    for (uint32_t i = 0; i < c->blocks; i++) {
        uint8_t *block = c->data + (size_t)i * IO_BLOCK;
        header_encode(block, &f->head, f->head.producer_blocks + i);
        le32_store(block, block_crc(block));
    }
    int rc = fio_fallocate(h, at, bytes);
    if (!rc)
        rc = fio_write(h, c->data, bytes, at, 0);
    if (rc)
        return rc;
    f->head.producer_blocks += c->blocks;
    chunk_free(c);
    return 0;
}

static bool has_full_chunk(const struct producer_file *f)
{
    return f->queue.next != f->queue.prev;
}

// With `all`, writes the whole queue and syncs. Otherwise the last chunk stays, because other fibers still add to it.
static int write_queue(struct producer_file *f, bool all)
{
    char path[SL_PATH_BYTES];
    producer_file_path(f->store->journal_dir, &f->head, path, sizeof(path));
    io_file h = fio_open(path, IO_RDWR | IO_DIRECT | (f->head.producer_blocks ? 0 : IO_CREATE), 0600);
    if (h < 0)
        return h;
    int rc = 0;
    while (!rc && (all ? !list_empty(&f->queue) : has_full_chunk(f)))
        rc = write_chunk(f, h, list_entry(list_first(&f->queue), struct chunk, node));
    if (!rc && all && !SL_CANARY(PRODUCERS_NOT_SYNCED))
        rc = fio_fsync(h, false);
    int closed = fio_close(h);
    return rc ? rc : closed;
}

int producer_file_write(struct producer_file *f)
{
    if (!has_full_chunk(f))
        return 0;
    fiber_lock(&f->lock);
    int rc = has_full_chunk(f) ? write_queue(f, false) : 0;
    fiber_unlock(&f->lock);
    return rc;
}

int producer_file_begin(struct producer_file *f, uint32_t logs, uint64_t entries)
{
    uint64_t needed = (entries * ROW + SL_MIN(entries, (uint64_t)logs) * SECTION) / IO_BLOCK + 1;
    if (f->head.producer_blocks >= OUTDATED_FACTOR * needed && f->oldest == f->head.producer_file) {
        queue_clear(f);
        f->head.producer_file++;
        f->head.producer_blocks = 0;
        f->synced_blocks = -1;
        if (SL_CANARY(PRODUCERS_REMOVED_EARLY))
            (void)producer_file_commit(f);
        SL_POINT("producer-file-replacing");
    }
    // Write what an earlier attempt has left before more is added, or the queue would grow with each attempt on a full disk.
    return producer_file_write(f);
}

int producer_file_sync(struct producer_file *f, struct sbuf *image)
{
    SL_ASSERT(!f->lock.held);
    bool synced = list_empty(&f->queue) && f->synced_blocks == f->head.producer_blocks;
    int rc = synced ? 0 : write_queue(f, true);
    if (!rc && f->synced_blocks < 0)
        rc = fio_sync_dir(f->store->journal_dir);
    if (rc)
        return rc;
    f->synced_blocks = f->head.producer_blocks;
    ckpt_set_producer_file(image, f->head.producer_file, f->head.producer_blocks);
    return 0;
}

// The removal is not synced. If a power failure brings the file back, the next start removes it with the other files of this run.
int producer_file_commit(struct producer_file *f)
{
    char path[SL_PATH_BYTES];
    struct ckpt_head previous = f->head;
    if (f->oldest == f->head.producer_file)
        return 0;
    previous.producer_file = f->oldest;
    producer_file_path(f->store->journal_dir, &previous, path, sizeof(path));
    int rc = fio_unlink(path, false);
    if (rc && rc != -ENOENT)
        return rc;
    f->oldest = f->head.producer_file;
    return 0;
}

// ---- reading ----------------------------------------------------------------------------------------------------------------------
int producer_block_walk(const uint8_t *block, producer_entry_fn fn, void *arg)
{
    if (le32_load(block) != block_crc(block))
        return -EBADMSG;
    for (uint32_t at = HEADER; at + SECTION <= IO_BLOCK;) {
        struct store_log_id log = {.partition = (int32_t)le32_load(block + at + AT_PARTITION)};
        uint32_t count = le16_load(block + at + AT_COUNT);
        if (!count)
            break;
        memcpy(log.topic_id.b, block + at, sizeof(log.topic_id.b));
        at += SECTION;
        if (count > (IO_BLOCK - at) / ROW)
            return -EBADMSG;
        for (; count; count--, at += ROW)
            fn(arg, &log, le32_load(block + at), block + at + AT_ENTRY);
    }
    return 0;
}

// Reads the blocks that the checkpoint counts, a chunk at a time. Each must name the expected run, shard, file and block number.
static int read_blocks(io_file h, uint8_t *buf, const struct ckpt_head *head, producer_entry_fn fn, void *arg)
{
    for (uint32_t i = 0; i < head->producer_blocks; i++) {
        const uint8_t *block = buf + (size_t)(i % CHUNK_BLOCKS) * IO_BLOCK;
        uint8_t header[HEADER];
        if (block == buf) {
            size_t bytes = (size_t)SL_MIN(head->producer_blocks - i, (uint32_t)CHUNK_BLOCKS) * IO_BLOCK;
            int got = fio_read(h, buf, bytes, (uint64_t)i * IO_BLOCK);
            if (got != (int)bytes)
                return got < 0 ? got : -EBADMSG;
        }
        header_encode(header, head, i);
        if (memcmp(header + AT_SHARD, block + AT_SHARD, HEADER - AT_SHARD) != 0 ||
            producer_block_walk(block, fn, arg))
            return -EBADMSG;
    }
    return 0;
}

int producer_file_read(const char *path, const struct ckpt_head *head, producer_entry_fn fn, void *arg)
{
    io_file h = fio_open(path, IO_RDONLY | IO_DIRECT, 0);
    if (h < 0)
        return h;
    uint8_t *buf = aligned_alloc(IO_BLOCK, CHUNK_BYTES);
    int rc = buf ? read_blocks(h, buf, head, fn, arg) : -ENOMEM;
    free(buf);
    (void)fio_close(h);
    return rc;
}
