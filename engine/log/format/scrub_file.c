// Encodes and decodes sluice.scrub, in which each shard saves how far its scrubber (the background check of segment files) has come.
// scrub_file.h has the layout. After a restart with the same shards, each resumes from its own slot. Otherwise the partitions are divided
// differently, and all shards resume from the slot that is furthest behind. If a needed slot is missing or corrupt, there is no position to
// resume from.
#include "engine/log/format/scrub_file.h"

#include "engine/base/bytes.h"
#include "engine/base/crc32c.h"

#include <string.h>

enum { VERSION = 2, AT_VERSION = 4, AT_TOPIC = 8, AT_FIELDS = 24, FIELDS = 14, END = AT_FIELDS + 8 * FIELDS };
enum { FIRST_FIELD = offsetof(struct scrub_mark, partition) };
SL_STATIC_ASSERT(sizeof(struct scrub_mark) == FIRST_FIELD + sizeof(int64_t[FIELDS]), "all fields are stored");

int scrub_order(const struct sl_uuid *a, int64_t a_partition, const struct sl_uuid *b, int64_t b_partition)
{
    int order = memcmp(a->b, b->b, sizeof(a->b));
    return order ? order : (a_partition > b_partition) - (a_partition < b_partition);
}

void scrub_file_encode(const struct scrub_mark *m, uint8_t slot[SCRUB_SLOT])
{
    uint64_t fields[FIELDS];
    memcpy(fields, (const uint8_t *)m + FIRST_FIELD, sizeof(fields));
    memset(slot, 0, SCRUB_SLOT);
    be32_store(slot + AT_VERSION, VERSION);
    memcpy(slot + AT_TOPIC, m->topic_id.b, sizeof(m->topic_id.b));
    for (size_t i = 0; i < FIELDS; i++)
        be64_store(slot + AT_FIELDS + 8 * i, fields[i]);
    be32_store(slot, crc32c(0, slot + AT_VERSION, END - AT_VERSION));
}

// Decodes slot `number` of the `n` bytes at `p`. Returns false if it is missing, corrupt, of another version, or out of range.
static bool decode(const uint8_t *p, size_t n, size_t number, uint32_t version, struct scrub_mark *m)
{
    uint64_t fields[FIELDS];
    if (number >= n / SCRUB_SLOT)
        return false;
    const uint8_t *slot = p + number * SCRUB_SLOT;
    if (be32_load(slot) != crc32c(0, slot + AT_VERSION, END - AT_VERSION) ||
        be32_load(slot + AT_VERSION) != version)
        return false;
    memcpy(m->topic_id.b, slot + AT_TOPIC, sizeof(m->topic_id.b));
    for (size_t i = 0; i < FIELDS; i++)
        fields[i] = be64_load(slot + AT_FIELDS + 8 * i);
    memcpy((uint8_t *)m + FIRST_FIELD, fields, sizeof(fields));
    return m->shards > 0 && m->covered_ms >= 0 && m->covered_ms <= m->began_ms && m->at.pos >= 0 &&
           m->at.index[0].matched <= INT32_MAX && m->at.index[1].matched <= INT32_MAX;
}

// Whether the pass in `a` has not come as far as the pass in `b`.
static bool is_behind(const struct scrub_mark *a, const struct scrub_mark *b)
{
    return !a->complete &&
           (b->complete || scrub_order(&a->topic_id, a->partition, &b->topic_id, b->partition) < 0);
}

bool scrub_file_resume(const uint8_t *p, size_t n, uint32_t shard, uint32_t shards, struct scrub_mark *out)
{
    uint32_t version = decode(p, n, 0, 1, out) ? 1 : VERSION;
    if (!decode(p, n, 0, version, out))
        return false;
    const int64_t had = out->shards;
    if (had == shards && version == VERSION)
        return decode(p, n, shard, version, out) && out->shards == had;
    for (int64_t i = 1; i < had; i++) {
        struct scrub_mark other;
        if (!decode(p, n, (size_t)i, version, &other) || other.shards != had)
            return false;
        out->began_ms = other.began_ms = SL_MIN(out->began_ms, other.began_ms);
        out->covered_ms = other.covered_ms = SL_MIN(out->covered_ms, other.covered_ms);
        if (is_behind(&other, out))
            *out = other;
    }
    out->shards = shards;
    return true;
}
