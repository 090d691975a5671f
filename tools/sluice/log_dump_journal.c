/* Journals, cache rings, shards' checkpoints and producer snapshots, printed. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/batch/batch.h"
#include "engine/log/journal/cache_ring_format.h"
#include "engine/log/journal/checkpoint.h"
#include "engine/log/journal/producer_file.h"
#include "engine/log/format/epoch.h"
#include "engine/log/journal/journal.h"
#include "tools/sluice/log_command.h"

static void print_life(const struct sl_uuid *life)
{
    for (size_t i = 0; i < sizeof(life->b); i++)
        printf("%02x", life->b[i]);
}

static int print_entry(void *arg, const struct jgroup *g, const struct jentry *e, const uint8_t *payload)
{
    static const char *const names[] = {"?",         "batch", "prefix", "fence",
                                        "confirmed", "epoch", "cut",    "watermark"};
    const struct log_dump_options *o = arg;
    char id[SL_UUID_TEXT_LEN + 1];
    (void)g;
    sl_uuid_to_text(&e->topic_id, id);
    printf("  %s %s-%d incarnation %u", e->type < SL_ARRAY_LEN(names) ? names[e->type] : "?", id,
           e->partition, e->incarnation);
    if (e->type == JE_FENCE)
        printf(" floor %" PRId64 " end %" PRId64 " new incarnation %u", e->base_offset, e->last_offset,
               e->incarnation);
    else if (e->type == JE_CUT)
        printf(" start %" PRId64 " end %" PRId64, e->base_offset, e->last_offset);
    else if (e->type == JE_WATERMARK)
        printf(" %" PRId64, e->last_offset);
    else
        printf(" segment %" PRId64 " position %u bytes %u offsets %" PRId64 "..%" PRId64
               " leader epoch %d %s",
               e->segment_base, e->position, e->bytes, e->base_offset, e->last_offset, e->leader_epoch,
               e->flags & JE_INLINE ? "inline" : "direct");
    if (e->reset)
        printf(" reset %u", e->reset);
    if (e->type == JE_BATCH && e->producer_id >= 0)
        printf(" producer %" PRId64 " epoch %d sequence %d", e->producer_id, e->producer_epoch,
               e->base_sequence);
    putchar('\n');
    if (o->records && payload && e->type == JE_BATCH && (e->flags & JE_INLINE))
        (void)log_dump_batch(payload, e->bytes, o); /* its CRC was checked before it came here */
    return 0;
}

/* A recycled file goes on with groups of an older generation: they are not part of what this one says. Behind a group that is
 * damaged come others that are not: who gives a journal up wants to know what was in them. */
int log_dump_journal(const struct logfile *f, const struct log_dump_options *o)
{
    uint64_t generation = 0;
    int failed = 0;
    for (size_t at = 0; at + JOURNAL_HEADER <= f->len;) {
        struct jgroup g;
        int rc = jgroup_decode(&g, f->data + at, f->len - at, NULL, at);
        if (rc || (generation && g.generation != generation)) {
            printf("# position %zu: %s\n", at,
                   rc ? "no group: the end of this file's chain" : "groups of an older use");
            return failed;
        }
        generation = g.generation;
        printf("group %" PRIu64 " position %" PRIu64 " length %u entries %u shard %u generation %" PRIu64
               " durable through %" PRIu64 "%s life ",
               g.sequence, g.position, g.length, g.count, g.shard, g.generation, g.durable_through,
               g.flags & JGROUP_CLOSING ? " closing" : "");
        print_life(&g.life);
        putchar('\n');
        if (jgroup_walk(&g, f->data + at, print_entry, (void *)o)) {
            printf("# the group at position %zu does not verify\n", at);
            failed = -EBADMSG;
        }
        at += g.length;
    }
    return failed;
}

/* A ring does not hold the run id, without which records could pass for its entries. */
static int find_life(const char *ring, struct sl_uuid *life)
{
    char path[SL_PATH_BYTES];
    struct logfile f;
    struct ckpt_head h;
    const char *number = strrchr(ring, '-');
    if (!number)
        return -ENOKEY;
    snprintf(path, sizeof(path), "%.*s.checkpoint", (int)(number - ring), ring);
    int rc = logfile_open(&f, path);
    rc = rc ? rc : ckpt_walk(f.data, f.len, &h, NULL, NULL);
    logfile_close(&f);
    if (!rc)
        *life = h.life;
    return rc ? -ENOKEY : 0;
}

/* In the order of the file, which is written in laps: most entries are in the segments too, and some were truncated since. */
int log_dump_ring(const struct logfile *f, const struct log_dump_options *o)
{
    struct sl_uuid life;
    int rc = find_life(f->path, &life);
    for (size_t at = 0; !rc && at < f->len;) {
        char id[SL_UUID_TEXT_LEN + 1];
        struct ring_entry e;
        uint64_t size = ring_entry_decode(&e, &life, f->data + at, f->len - at);
        if (!size || size > f->len - at) {
            at += RING_ALIGN;
            continue;
        }
        sl_uuid_to_text(&e.topic_id, id);
        printf("at %zu batch %s-%d incarnation %u segment %" PRId64
               " position %u bytes %u base offset %" PRId64 " previous end %" PRId64
               " head %u generation %u resets %u\n",
               at, id, e.partition, e.incarnation, e.segment_base, e.position, e.bytes,
               batch_base_offset(e.batch), e.previous_end, e.head_bytes, e.generation, e.resets);
        if (o->records)
            (void)log_dump_batch(e.batch, e.bytes, o);
        at += size;
    }
    return rc;
}

static int print_log(void *arg, const struct ckpt_head *h, const struct ckpt_log *l)
{
    char id[SL_UUID_TEXT_LEN + 1];
    (void)arg;
    sl_uuid_to_text(&l->topic_id, id);
    printf("log %s-%d incarnation %u log start %" PRId64 " end %" PRId64 " segment %" PRId64
           " position %u leader epoch %d index entries %u, %u\n",
           id, l->partition, l->incarnation, l->log_start, l->end_offset, l->segment_base, l->end_position,
           l->leader_epoch, l->index_entries, l->timeindex_entries);
    if (h->producer_file)
        printf("  %u producers in the first %u blocks of producer file %u\n", le32_load(l->producers),
               h->producer_blocks, h->producer_file);
    else if (l->producers)
        log_print_producers(l->producers, l->producers_len);
    for (uint32_t at = 0; at + EPOCH_PAIR_SIZE <= l->epochs_len; at += EPOCH_PAIR_SIZE)
        printf("  epoch %d from offset %" PRId64 "\n", (int32_t)be32_load(l->epochs + at),
               (int64_t)be64_load(l->epochs + at + 4));
    return 0;
}

int log_dump_shard_checkpoint(const struct logfile *f)
{
    struct ckpt_head h;
    int rc = ckpt_walk(f->data, f->len, &h, print_log, NULL);
    if (rc)
        return rc;
    printf("shard %u, %u logs, journal needed from generation %" PRIu64 ", life ", h.shard, h.logs,
           h.first_generation);
    print_life(&h.life);
    putchar('\n');
    return 0;
}

static void print_producer(const uint8_t *p)
{
    printf("  producer %" PRId64 " epoch %d last sequence %d last offset %" PRId64
           " delta %d timestamp %" PRId64 " coordinator epoch %d open transaction from %" PRId64 "\n",
           (int64_t)be64_load(p), (int16_t)be16_load(p + 8), (int32_t)be32_load(p + 10),
           (int64_t)be64_load(p + 14), (int32_t)be32_load(p + 22), (int64_t)be64_load(p + 26),
           (int32_t)be32_load(p + 34), (int64_t)be64_load(p + 38));
}

void log_print_producers(const uint8_t *p, size_t n)
{
    enum { ENTRY = PRODUCER_SNAPSHOT_ENTRY_SIZE };
    for (size_t at = PRODUCER_SNAPSHOT_HEADER; at + ENTRY <= n; at += ENTRY)
        print_producer(p + at);
}

static void print_change(void *arg, const struct store_log_id *log, uint32_t index, const uint8_t *entry)
{
    char id[SL_UUID_TEXT_LEN + 1];
    (void)arg;
    sl_uuid_to_text(&log->topic_id, id);
    printf("  log %s-%d index %u", id, log->partition, index);
    print_producer(entry);
}

int log_dump_producer_file(const struct logfile *f)
{
    int failed = 0;
    for (size_t i = 0; i < f->len / IO_BLOCK; i++) {
        printf("block %zu\n", i);
        if (producer_block_walk(f->data + i * IO_BLOCK, print_change, NULL)) {
            printf("# it does not verify, which matters only if the checkpoint counts it\n");
            failed = -EBADMSG;
        }
    }
    return failed;
}
