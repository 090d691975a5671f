// One walk over the fields both writes and reads them, so the two cannot disagree. After a wrong field every number reads as its
// lowest value, and every list as empty.
#include "bench/load/recording/description.h"

#include <string.h>

#include "engine/base/must.h"
#include "engine/base/varint.h"
#include "engine/batch/batch.h"

struct walk {
    struct sbuf *out; // NULL: it reads
    const uint8_t *at, *end;
    struct arena *arena;
    const char *wrong;
};

static void wide(struct walk *w, const char *name, uint64_t *value, uint64_t min, uint64_t max)
{
    if (w->out) {
        uint8_t bytes[SL_VARINT64_MAX];
        SL_ASSERT(*value >= min && *value <= max);
        SL_ASSERT(sbuf_append(w->out, bytes, (size_t)sl_uvarint64_put(bytes, *value)) == 0);
    } else if (w->wrong || sl_uvarint64_get(&w->at, w->end, value) || *value < min || *value > max) {
        w->wrong = w->wrong ? w->wrong : name;
        *value = min;
    }
}

static void number(struct walk *w, const char *name, uint32_t *value, uint32_t min, uint32_t max)
{
    uint64_t v = *value;
    wide(w, name, &v, min, max);
    *value = (uint32_t)v;
}

// A place in a list of `n`.
static void place(struct walk *w, const char *name, uint32_t *value, uint32_t n)
{
    if (!n && !w->wrong)
        w->wrong = name;
    number(w, name, value, 0, n - 1);
}

// Walks a count, and returns the array. Each element takes a byte or more, so a short block cannot ask for much memory.
static void *list(struct walk *w, const char *name, void *array, size_t size, uint32_t *n, uint32_t max)
{
    number(w, name, n, 0, w->out ? max : (uint32_t)SL_MIN((size_t)max, (size_t)(w->end - w->at)));
    return w->out ? array : must_array(w->arena, *n, size);
}

static void text(struct walk *w, const char *name, const char **value)
{
    uint32_t n = w->out ? (uint32_t)strlen(*value) : 0;
    number(w, name, &n, 0, RECORDING_NAME_MAX);
    if (w->out) {
        SL_ASSERT(sbuf_append(w->out, *value, n) == 0);
        return;
    }
    if (n > (size_t)(w->end - w->at)) {
        w->wrong = name;
        n = 0;
    }
    *value = must_have(arena_strndup(w->arena, (const char *)w->at, n));
    w->at += n;
}

static void walk_topic(struct walk *w, struct recording_topic *t)
{
    text(w, "a topic's name", &t->name);
    number(w, "a topic's partitions", &t->partitions, 1, RECORDING_PARTITIONS_MAX);
    number(w, "a topic's replicas", &t->replicas, 1, RECORDING_REPLICAS_MAX);
    number(w, "min.insync.replicas", &t->min_isr, 0, RECORDING_REPLICAS_MAX);
    number(w, "cleanup.policy", &t->policy, 0, RECORDING_DELETE | RECORDING_COMPACT);
    number(w, "compression.type", &t->compression, 0, BATCH_CODEC_COUNT);
    number(w, "a size of keys", &t->key_bytes, 0, RECORDING_BATCH_MAX);
    number(w, "a size of values", &t->value_bytes, 0, RECORDING_BATCH_MAX);
    number(w, "a number of headers", &t->headers, 0, RECORDING_HEADERS_MAX);
    number(w, "a size of headers", &t->header_bytes, 0, RECORDING_BATCH_MAX);
    number(w, "a compression ratio", &t->ratio, 0, RECORDING_RATIO_MAX);
    number(w, "a share of repeated keys", &t->repeats, 0, 1000);
}

static void walk_topics(struct walk *w, struct recording *r)
{
    r->topics =
        list(w, "the number of topics", r->topics, sizeof(*r->topics), &r->topics_n, RECORDING_TOPICS_MAX);
    for (uint32_t i = 0; i < r->topics_n; i++)
        walk_topic(w, &r->topics[i]);
    r->partitions = list(w, "the number of partitions", r->partitions, sizeof(*r->partitions),
                         &r->partitions_n, RECORDING_PARTITIONS_MAX);
    uint32_t total = 0;
    for (uint32_t i = 0; i < r->topics_n; i++) {
        r->topics[i].first_partition = total;
        total += r->topics[i].partitions;
        for (uint32_t k = r->topics[i].first_partition; k < SL_MIN(total, r->partitions_n); k++)
            r->partitions[k].topic = i;
    }
    if (!w->wrong && (!total || total != r->partitions_n))
        w->wrong = "the number of partitions";
    for (uint32_t i = 0; i < r->partitions_n; i++) {
        place(w, "a partition's leader", &r->partitions[i].broker, r->brokers);
        number(w, "a partition's flags", &r->partitions[i].skipped, 0, 1);
    }
}

static void walk_producers(struct walk *w, struct recording *r)
{
    r->producers = list(w, "the number of producers", r->producers, sizeof(*r->producers), &r->producers_n,
                        RECORDING_IDS_MAX + RECORDING_TOPICS_MAX);
    for (uint32_t i = 0; i < r->producers_n; i++)
        number(w, "a producer's flags", &r->producers[i], 0, 2 * RECORDING_SINGLE - 1);
    r->streams = list(w, "the number of producers' partitions", r->streams, sizeof(*r->streams),
                      &r->streams_n, RECORDING_STREAMS_MAX);
    for (uint32_t i = 0; i < r->streams_n; i++) {
        place(w, "a producer's number", &r->streams[i].producer, r->producers_n);
        place(w, "a producer's partition", &r->streams[i].partition, r->partitions_n);
    }
}

static void walk_group(struct walk *w, struct recording_group *g, uint32_t topics)
{
    text(w, "a group's name", &g->name);
    number(w, "a group's members", &g->members, 1, RECORDING_MEMBERS_MAX);
    number(w, "a group's protocol", &g->kip848, 0, 1);
    number(w, "a group's commit interval", &g->commit_ms, 0, RECORDING_LENGTH_MAX);
    g->topics = list(w, "a group's topics", g->topics, sizeof(*g->topics), &g->topics_n, topics);
    for (uint32_t i = 0; i < g->topics_n; i++)
        number(w, "a group's topic", &g->topics[i], i ? g->topics[i - 1] + 1 : 0, topics - 1);
}

static void walk_sync_settings(struct walk *w, struct recording_topic *t)
{
    number(w, "write.caching", &t->write_caching, 0, 1);
    wide(w, "flush.messages", &t->flush_messages, 0, INT64_MAX);
    wide(w, "flush.ms", &t->flush_ms, 0, INT64_MAX);
}

static void walk_all(struct walk *w, struct recording *r)
{
    wide(w, "the cluster", &r->cluster, 0, UINT64_MAX);
    wide(w, "the start", &r->start_ms, 0, UINT64_C(1) << 47);
    number(w, "the length", &r->length_ms, 1, RECORDING_LENGTH_MAX);
    wide(w, "the number of batches", &r->events, 0, RECORDING_EVENTS_MAX);
    wide(w, "the number of offsets", &r->offsets, 0, UINT64_MAX);
    wide(w, "the number of missed offsets", &r->missed, 0, r->offsets);
    wide(w, "the number of batches without a time", &r->retimed, 0, r->events);
    wide(w, "the number of batches without a producer", &r->folded, 0, r->events);
    number(w, "the number of brokers", &r->brokers, 1, RECORDING_BROKERS_MAX);
    number(w, "the mode", &r->past, 0, 1);
    number(w, "the number of trimmed partitions", &r->trimmed, 0, RECORDING_PARTITIONS_MAX);
    number(w, "the flag for unseen groups", &r->groups_unseen, 0, 1);
    walk_topics(w, r);
    walk_producers(w, r);
    r->groups =
        list(w, "the number of groups", r->groups, sizeof(*r->groups), &r->groups_n, RECORDING_GROUPS_MAX);
    for (uint32_t i = 0; i < r->groups_n; i++)
        walk_group(w, &r->groups[i], r->topics_n);
    if (!w->out && w->at == w->end) // version 1
        return;
    for (uint32_t i = 0; i < r->topics_n; i++)
        walk_sync_settings(w, &r->topics[i]);
}

void description_write(const struct recording *r, struct sbuf *out)
{
    struct recording copy = *r; // the walk stores each value again
    struct walk w = {.out = out};
    walk_all(&w, &copy);
    SL_ASSERT(!w.wrong);
}

const char *description_read(struct recording *r, const uint8_t *p, size_t n)
{
    struct walk w = {.at = p, .end = p + n, .arena = &r->arena};
    walk_all(&w, r);
    return w.wrong ? w.wrong : w.at != w.end ? "the description's length" : NULL;
}
