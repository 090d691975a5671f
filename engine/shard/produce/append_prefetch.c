// Prefetches into the CPU's cache what the appends of a Produce request will touch, so that their cache misses overlap. It is called
// before each partition's append, and changes no state. It prefetches the logs of 16 partitions at a time, and the request's next
// entries if another thread has written them.
#include "engine/shard/shard_private.h"

#include "engine/base/prefetch.h"
#include "engine/log/prefetch.h"

// With more logs at once, their data would leave the first-level cache before it is used.
enum { LOGS_AT_ONCE = 16 };

static void prefetch_logs(struct shard *s, const struct shard_append_part *parts, uint32_t n)
{
    struct log_prefetch logs[LOGS_AT_ONCE];
    uint32_t found = 0;
    for (const struct shard_append_part *ap = parts; ap < parts + n; ap++) {
        const struct part *p = shard_find(s, &ap->topic_id, ap->partition);
        if (!p || ap->bytes < BATCH_HEADER_SIZE)
            continue;
        prefetch_range(p, sizeof(*p));
        logs[found++] = (struct log_prefetch){p->log, batch_producer_id(ap->records), (uint32_t)ap->bytes};
    }
    log_prefetch(logs, found);
}

// Another thread has written the request, so each line of it is a cache miss here. While entry `i` is appended, this prefetches the
// records of the next entry, and the entry after that.
static void prefetch_behind(const struct shard_append *a, uint32_t i)
{
    const struct shard_append_part *next = &a->parts[i + 1];
    if (i + 2 < a->n)
        for (size_t at = 0; at < sizeof(*next); at += PREFETCH_LINE)
            __builtin_prefetch((const uint8_t *)(next + 1) + at, 1);
    if (next->bytes > 0)
        prefetch_range(next->records, (size_t)SL_MIN(next->bytes, (int32_t)LOG_PREFETCH_BYTES));
}

void append_prefetch(struct shard *s, const struct shard_append *a, uint32_t i)
{
    if (i % LOGS_AT_ONCE == 0)
        prefetch_logs(s, &a->parts[i], SL_MIN(a->n - i, (uint32_t)LOGS_AT_ONCE));
    if (i + 1 < a->n && a->from.reactor != reactor_id(s->r))
        prefetch_behind(a, i);
}
