// A shard's checkpoint image: built, verified and walked. Pure; the layout is in checkpoint.h.
#include "engine/log/journal/checkpoint.h"

#include <errno.h>

#include "engine/base/bytes.h"
#include "engine/base/crc32c.h"

#define CKPT_MAGIC 0x5043454349554c53ull // "SLUICECP", little-endian

enum {
    CKPT_VERSION = 3,
    CKPT_VERSION_CLUSTERED = 4,
    CKPT_VERSION_OLD_CLUSTERED = 2,
    CKPT_HAS_PRODUCER_FILE = 1,
    H_MAGIC = 0,
    H_VERSION = 8,
    H_FLAGS = 10,
    H_CRC = 12,
    H_LIFE = 16,
    H_SHARD = 32,
    H_LOGS = 36,
    H_GENERATION = 40,
    H_PRODUCER_FILE = 48,
    H_PRODUCER_BLOCKS = 52,
    CKPT_HEADER = 56,
};
enum {
    L_TOPIC = 0,
    L_PARTITION = 16,
    L_INCARNATION = 20,
    L_LOG_START = 24,
    L_SEGMENT = 32,
    L_END_POSITION = 40,
    L_LEADER_EPOCH = 44,
    L_END_OFFSET = 48,
    L_MAX_TIMESTAMP = 56,
    L_MAX_TIMESTAMP_OFFSET = 64,
    L_INDEX = 72,
    L_TIMEINDEX = 76,
    L_PRODUCERS_LEN = 80,
    L_EPOCHS_LEN = 84,
    CKPT_LOG = 88,
    CKPT_EPOCH = 12,
    CKPT_WATERMARK = 8,
};
enum { S_FIRST_DIRTY = 0, S_END = 8, S_BYTES = 16, S_GROWTH = 24, CKPT_SUMMARY = 28 };
SL_STATIC_ASSERT(H_PRODUCER_BLOCKS + 4 == CKPT_HEADER && L_EPOCHS_LEN + 4 == CKPT_LOG,
                 "the parts have no holes");

int ckpt_begin(struct sbuf *out, const struct sl_uuid *life, uint32_t shard, uint64_t first_generation)
{
    SL_ASSERT(out->len == 0);
    uint8_t h[CKPT_HEADER] = {0};
    le64_store(h + H_MAGIC, CKPT_MAGIC);
    le16_store(h + H_VERSION, CKPT_VERSION);
    memcpy(h + H_LIFE, life->b, 16);
    le32_store(h + H_SHARD, shard);
    le64_store(h + H_GENERATION, first_generation);
    return sbuf_append(out, h, sizeof(h));
}

void ckpt_set_clustered(struct sbuf *out)
{
    SL_ASSERT(out->len == CKPT_HEADER);
    le16_store(out->data + H_VERSION, CKPT_VERSION_CLUSTERED);
}

static uint16_t version_of(const void *image)
{
    return le16_load((const uint8_t *)image + H_VERSION);
}

static bool is_clustered(uint16_t version)
{
    return version == CKPT_VERSION_CLUSTERED || version == CKPT_VERSION_OLD_CLUSTERED;
}

static int summary_encode(struct sbuf *out, const struct log_summary *s)
{
    uint8_t b[CKPT_SUMMARY];
    le64_store(b + S_FIRST_DIRTY, (uint64_t)s->first_dirty);
    le64_store(b + S_END, (uint64_t)s->end);
    le64_store(b + S_BYTES, (uint64_t)s->bytes);
    le32_store(b + S_GROWTH, (uint32_t)s->growth);
    return sbuf_append(out, b, sizeof(b));
}

static struct log_summary summary_decode(const uint8_t *p)
{
    return (struct log_summary){.first_dirty = (int64_t)le64_load(p + S_FIRST_DIRTY),
                                .end = (int64_t)le64_load(p + S_END),
                                .bytes = (int64_t)le64_load(p + S_BYTES),
                                .growth = (int32_t)le32_load(p + S_GROWTH)};
}

static int log_encode(struct sbuf *out, const struct ckpt_log *l, bool clustered)
{
    SL_ASSERT(l->epochs_len % CKPT_EPOCH == 0);
    uint8_t b[CKPT_LOG];
    memcpy(b + L_TOPIC, l->topic_id.b, 16);
    le32_store(b + L_PARTITION, (uint32_t)l->partition);
    le32_store(b + L_INCARNATION, l->incarnation);
    le64_store(b + L_LOG_START, (uint64_t)l->log_start);
    le64_store(b + L_SEGMENT, (uint64_t)l->segment_base);
    le32_store(b + L_END_POSITION, l->end_position);
    le32_store(b + L_LEADER_EPOCH, (uint32_t)l->leader_epoch);
    le64_store(b + L_END_OFFSET, (uint64_t)l->end_offset);
    le64_store(b + L_MAX_TIMESTAMP, (uint64_t)l->max_timestamp);
    le64_store(b + L_MAX_TIMESTAMP_OFFSET, (uint64_t)l->max_timestamp_offset);
    le32_store(b + L_INDEX, l->index_entries);
    le32_store(b + L_TIMEINDEX, l->timeindex_entries);
    le32_store(b + L_PRODUCERS_LEN, l->producers_len);
    le32_store(b + L_EPOCHS_LEN, l->epochs_len);
    int rc = sbuf_reserve(out, (size_t)CKPT_LOG + l->producers_len + l->epochs_len);
    if (rc)
        return rc;
    rc = sbuf_append(out, b, sizeof(b));
    if (!rc && l->producers_len)
        rc = sbuf_append(out, l->producers, l->producers_len);
    if (!rc && l->epochs_len)
        rc = sbuf_append(out, l->epochs, l->epochs_len);
    le64_store(b, (uint64_t)l->high_watermark);
    if (!rc && clustered)
        rc = sbuf_append(out, b, CKPT_WATERMARK);
    return rc ? rc : summary_encode(out, &l->summary);
}

int ckpt_part_encode(struct sbuf *out, const struct ckpt_log *l)
{
    return log_encode(out, l, true);
}

int ckpt_add(struct sbuf *out, const struct ckpt_log *l)
{
    SL_ASSERT(out->len >= CKPT_HEADER || out->failed);
    int rc = out->failed ? -ENOMEM : log_encode(out, l, is_clustered(version_of(out->data)));
    if (!rc)
        le32_store(out->data + H_LOGS, le32_load(out->data + H_LOGS) + 1);
    return rc;
}

void ckpt_set_producer_file(struct sbuf *out, uint32_t number, uint32_t blocks)
{
    SL_ASSERT(out->len >= CKPT_HEADER && number);
    le16_store(out->data + H_FLAGS, CKPT_HAS_PRODUCER_FILE);
    le32_store(out->data + H_PRODUCER_FILE, number);
    le32_store(out->data + H_PRODUCER_BLOCKS, blocks);
}

int ckpt_finish(struct sbuf *out)
{
    if (out->failed)
        return -ENOMEM;
    SL_ASSERT(out->len >= CKPT_HEADER);
    le32_store(out->data + H_CRC, crc32c(0, out->data + H_LIFE, out->len - H_LIFE));
    return 0;
}

int ckpt_rebrand(uint8_t *p, size_t n, const struct sl_uuid *life, uint32_t shard, uint64_t first_generation)
{
    struct ckpt_head head;
    int rc = ckpt_walk(p, n, &head, NULL, NULL);
    if (rc)
        return rc;
    memcpy(p + H_LIFE, life->b, 16);
    le32_store(p + H_SHARD, shard);
    le64_store(p + H_GENERATION, first_generation);
    le32_store(p + H_CRC, crc32c(0, p + H_LIFE, n - H_LIFE));
    return 0;
}

// Decodes the log's part at p, of which n bytes are left. Returns its length, or 0 when it does not fit.
static size_t log_decode(struct ckpt_log *l, const uint8_t *p, size_t n, uint16_t version)
{
    bool clustered = is_clustered(version);
    size_t summary = version >= CKPT_VERSION ? CKPT_SUMMARY : 0;
    if (n < CKPT_LOG)
        return 0;
    memcpy(l->topic_id.b, p + L_TOPIC, 16);
    l->partition = (int32_t)le32_load(p + L_PARTITION);
    l->incarnation = le32_load(p + L_INCARNATION);
    l->log_start = (int64_t)le64_load(p + L_LOG_START);
    l->segment_base = (int64_t)le64_load(p + L_SEGMENT);
    l->end_position = le32_load(p + L_END_POSITION);
    l->leader_epoch = (int32_t)le32_load(p + L_LEADER_EPOCH);
    l->end_offset = (int64_t)le64_load(p + L_END_OFFSET);
    l->max_timestamp = (int64_t)le64_load(p + L_MAX_TIMESTAMP);
    l->max_timestamp_offset = (int64_t)le64_load(p + L_MAX_TIMESTAMP_OFFSET);
    l->index_entries = le32_load(p + L_INDEX);
    l->timeindex_entries = le32_load(p + L_TIMEINDEX);
    l->producers_len = le32_load(p + L_PRODUCERS_LEN);
    l->epochs_len = le32_load(p + L_EPOCHS_LEN);
    uint64_t more = (uint64_t)l->producers_len + l->epochs_len + (clustered ? CKPT_WATERMARK : 0);
    if (more + summary > n - CKPT_LOG || l->epochs_len % CKPT_EPOCH != 0)
        return 0;
    l->producers = l->producers_len ? p + CKPT_LOG : NULL;
    l->epochs = l->epochs_len ? p + CKPT_LOG + l->producers_len : NULL;
    l->high_watermark = clustered ? (int64_t)le64_load(p + CKPT_LOG + more - CKPT_WATERMARK) : l->end_offset;
    l->summary = summary ? summary_decode(p + CKPT_LOG + more) : (struct log_summary){0};
    return CKPT_LOG + (size_t)more + summary;
}

int ckpt_part_decode(struct ckpt_log *l, const uint8_t *p, size_t n)
{
    bool fits = log_decode(l, p, n, CKPT_VERSION_CLUSTERED) == n ||
                log_decode(l, p, n, CKPT_VERSION_OLD_CLUSTERED) == n;
    return n && fits ? 0 : -EBADMSG;
}

static int head_decode(struct ckpt_head *head, const uint8_t *p, size_t n)
{
    if (n < CKPT_HEADER || le64_load(p + H_MAGIC) != CKPT_MAGIC || !version_of(p) ||
        version_of(p) > CKPT_VERSION_CLUSTERED)
        return -EBADMSG;
    if (crc32c(0, p + H_LIFE, n - H_LIFE) != le32_load(p + H_CRC))
        return -EBADMSG;
    memcpy(head->life.b, p + H_LIFE, 16);
    head->shard = le32_load(p + H_SHARD);
    head->logs = le32_load(p + H_LOGS);
    head->first_generation = le64_load(p + H_GENERATION);
    head->producer_file = le32_load(p + H_PRODUCER_FILE);
    head->producer_blocks = le32_load(p + H_PRODUCER_BLOCKS);
    if (le16_load(p + H_FLAGS) != (head->producer_file ? CKPT_HAS_PRODUCER_FILE : 0))
        return -EBADMSG;
    return head->logs <= (n - CKPT_HEADER) / CKPT_LOG ? 0 : -EBADMSG;
}

int ckpt_walk(const uint8_t *p, size_t n, struct ckpt_head *head, ckpt_fn fn, void *arg)
{
    int rc = head_decode(head, p, n);
    size_t at = CKPT_HEADER;
    for (uint32_t i = 0; rc == 0 && i < head->logs; i++) {
        struct ckpt_log l;
        size_t len = log_decode(&l, p + at, n - at, version_of(p));
        if (len == 0 || (head->producer_file && l.producers_len != sizeof(uint32_t)))
            return -EBADMSG;
        at += len;
        rc = fn ? fn(arg, head, &l) : 0;
    }
    if (rc)
        return rc;
    return at == n ? 0 : -EBADMSG;
}
