// Divides a fetch's max_bytes among the shards that have to read from disk for it.
//
// A shard's share of recent records is generous, since an excess is dropped at no cost. That would not do for the disk. So the
// shards first report which partitions need it, and the limit is then handed out in the order of the request, as Kafka spends it.
// A partition is assumed to use all of its own limit. What remains after the reads goes to the shards that have had no turn.
#include "net/fetch/fetch.h"

_Static_assert(REACTOR_MAX <= 64, "a set of shards is 64 bits");

static struct shard_fetch *fetch_of(const struct fetch_state *st, uint32_t shard)
{
    return &st->keep->shards[shard].f;
}

// `spent`: the bytes of shards that have had their turn.
static uint64_t grant(struct fetch_state *st, uint32_t spent)
{
    uint32_t granted[REACTOR_MAX] = {0}, left = st->max_bytes - SL_MIN(spent, st->max_bytes);
    uint64_t shards = 0, first_shard = 0;
    bool first = true; // KIP-74: the first partition with records gets a batch of any size
    for (uint32_t i = 0; i < st->parts_n && (left || first); i++) {
        const struct fetch_part *p = &st->parts[i];
        if (p->error || (!p->in->bytes && !p->in->on_disk))
            continue;
        const struct shard_fetch *f = fetch_of(st, p->shard);
        uint32_t max = (uint32_t)SL_MAX(p->in->max_bytes, 0), most = SL_MAX(f->disk_bytes, max);
        if (p->in->bytes) {
            left -= f->pass == SHARD_READ_DISK ? 0 : SL_MIN(left, p->in->bytes);
        } else if (!spent ||
                   left >= SL_MIN(max, st->max_bytes / 2)) { // less is not worth a further wait for the disk
            uint32_t bytes = SL_MIN(SL_MIN(max, left), most - SL_MIN(most, granted[p->shard]));
            granted[p->shard] += bytes;
            left -= bytes;
            shards |= UINT64_C(1) << p->shard;
            first_shard = first ? shards : first_shard;
        }
        first = false;
    }
    for (uint64_t rest = shards; rest; rest &= rest - 1) {
        uint32_t shard = (uint32_t)__builtin_ctzll(rest);
        struct shard_fetch *f = fetch_of(st, shard);
        f->pass = SHARD_READ_DISK;
        f->disk_bytes = granted[shard];
        f->disk_min_one = first_shard >> shard & 1;
    }
    return shards;
}

// The fetch pins nothing on any shard, so one of them may wait for memory now.
static uint64_t retry_skipped(struct fetch_state *st)
{
    const struct fetch_part *skipped = NULL;
    for (uint32_t i = 0; i < st->parts_n; i++) {
        const struct fetch_part *p = &st->parts[i];
        if (!p->error && shard_fetch_urgent(p->in))
            return 0;
        if (!p->error && !skipped && p->in->skipped)
            skipped = p;
    }
    if (!skipped)
        return 0;
    struct shard_fetch *f = fetch_of(st, skipped->shard);
    f->pass = SHARD_READ_SKIPPED;
    f->disk_bytes = st->max_bytes;
    f->disk_min_one = true;
    return UINT64_C(1) << skipped->shard;
}

uint64_t fetch_divide(struct fetch_state *st)
{
    uint32_t spent = 0;
    bool on_disk = false, has_read = false;
    for (uint32_t i = 0; i < st->groups_n; i++) {
        const struct shard_fetch *f = &st->groups[i].kept->f;
        if (f->pass == SHARD_READ_SKIPPED)
            return 0;
        on_disk |= f->pass == SHARD_READ_MEMORY && f->disk_bytes;
        has_read |= f->pass == SHARD_READ_DISK;
        spent += f->pass == SHARD_READ_DISK ? f->total : 0;
    }
    uint64_t shards = on_disk ? grant(st, spent) : 0;
    return shards || st->total || !has_read ? shards : retry_skipped(st);
}
