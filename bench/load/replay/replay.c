#include "bench/load/replay/replay.h"

#include <errno.h>
#include <math.h>
#include <string.h>

#include "bench/load/existing.h"
#include "bench/load/recording/show.h"
#include "engine/base/must.h"

// The generator's limits. The last two bound its memory: it keeps state for each partition of each producer, and of each consumer.
enum {
    PRODUCERS_MAX = 10000,
    MEMBERS_MAX = 10000,
    SCALE_MAX = 1000,
    SLOTS_MAX = 1000000,
    MEMBER_SLOTS_MAX = 20000000
};
enum { DURATION_S = 300, DEFAULT_MESSAGE_MAX = 1048588 };

// ---- what is played -------------------------------------------------------------------------------------------------
// Draws the share of the recorded partitions. Returns each recorded topic's place among those that keep one, or UINT32_MAX.
static uint32_t *draw_partitions(struct replay *r, const struct plan *plan)
{
    const struct recording *file = r->file;
    uint32_t *topic_places = must_array(&r->arena, file->topics_n, sizeof(*topic_places)), left = 0;
    struct sl_rand rand;
    sl_rand_seed(&rand, (uint64_t)plan->seed);
    memset(topic_places, 0xff, file->topics_n * sizeof(*topic_places));
    for (uint32_t i = 0; i < file->partitions_n; i++)
        left += !file->partitions[i].skipped;
    uint32_t wanted = (uint32_t)fmax(round(left * plan->share), 1);
    r->places = must_array(&r->arena, file->partitions_n, sizeof(*r->places));
    r->topics = must_array(&r->arena, file->topics_n, sizeof(*r->topics));
    for (uint32_t i = 0; i < file->partitions_n; i++) {
        uint32_t topic = file->partitions[i].topic;
        r->places[i] = UINT32_MAX;
        if (file->partitions[i].skipped || !sl_rand_chance(&rand, wanted - r->partitions_n, left--))
            continue;
        r->places[i] = r->partitions_n++;
        if (topic_places[topic] == UINT32_MAX)
            topic_places[topic] = r->topics_n++;
        r->topics[topic_places[topic]].recorded = &file->topics[topic];
        r->topics[topic_places[topic]].partitions++;
    }
    return topic_places;
}

static uint32_t allowed_flags(uint32_t flags, const struct plan *plan)
{
    if (plan->requests == PLAN_REQUESTS_SINGLE)
        flags |= RECORDING_SINGLE;
    return plan->idempotence && flags & RECORDING_HAS_ID ? flags : flags & RECORDING_SINGLE;
}

// Sums the topics' bytes, finds the longest transaction, and gives each stream that is played its slot.
static void read_events(struct replay *r, const struct plan *plan, const uint32_t *topic_places)
{
    const struct recording *file = r->file;
    struct recording_cursor *cursor = must_have(malloc(sizeof(*cursor)));
    uint64_t *begun = must_calloc(file->producers_n, sizeof(*begun)); // 1 + when its open transaction began
    uint64_t *bytes = must_calloc(file->partitions_n, sizeof(*bytes));
    struct recording_event e;
    r->producers = must_array(&r->arena, file->producers_n, sizeof(*r->producers));
    r->slots = must_array(&r->arena, file->streams_n, sizeof(*r->slots));
    memset(r->slots, 0xff, file->streams_n * sizeof(*r->slots));
    recording_seek(cursor, file, 0);
    while (recording_next(cursor, &e) == 1) {
        const struct recording_stream *s = &file->streams[e.stream];
        if (e.kind != RECORDING_BATCH) {
            r->longest_txn_us =
                SL_MAX(r->longest_txn_us, begun[s->producer] ? e.time_us + 1 - begun[s->producer] : 0);
            begun[s->producer] = 0;
            continue;
        }
        if (r->places[s->partition] == UINT32_MAX)
            continue;
        struct replay_topic *t = &r->topics[topic_places[file->partitions[s->partition].topic]];
        bool transactional = allowed_flags(file->producers[s->producer], plan) & RECORDING_TRANSACTIONAL;
        t->has_transactions |= transactional;
        t->has_others |= !transactional;
        t->bytes += e.bytes;
        bytes[s->partition] += e.bytes;
        r->partition_bytes = SL_MAX(r->partition_bytes, bytes[s->partition]);
        t->largest = SL_MAX(t->largest, e.bytes);
        if (!begun[s->producer])
            begun[s->producer] = e.time_us + 1;
        if (r->slots[e.stream] == UINT32_MAX)
            r->slots[e.stream] = r->producers[s->producer].places_n++;
    }
    free(begun);
    free(bytes);
    free(cursor);
}

static int place_producers(struct replay *r, const struct plan *plan, char *err, size_t cap)
{
    const struct recording *file = r->file;
    uint64_t slots = 0;
    r->played = must_array(&r->arena, PRODUCERS_MAX, sizeof(*r->played));
    for (uint32_t i = 0; i < file->producers_n; i++) {
        struct replay_producer *p = &r->producers[i];
        p->flags = allowed_flags(file->producers[i], plan);
        p->first = r->producers_n;
        p->width = !p->places_n                            ? 0
                   : file->producers[i] & RECORDING_HAS_ID ? 1
                                                           : (uint32_t)plan->anonymous_producers;
        p->places = must_array(&r->arena, p->places_n, sizeof(*p->places));
        slots += (uint64_t)p->width * p->places_n;
        if (r->producers_n + p->width > PRODUCERS_MAX || slots > SLOTS_MAX)
            return sl_fail(
                err, cap, -E2BIG,
                "the generator runs at most %d producers, with %d partitions in all: lower share or "
                "anonymous.producers",
                PRODUCERS_MAX, SLOTS_MAX);
        while (r->producers_n < p->first + p->width)
            r->played[r->producers_n++] = i;
    }
    r->slots_n = (uint32_t)slots;
    for (uint32_t i = 0; i < file->streams_n; i++)
        if (r->slots[i] != UINT32_MAX)
            r->producers[file->streams[i].producer].places[r->slots[i]] =
                r->places[file->streams[i].partition];
    return r->producers_n ? 0
                          : sl_fail(err, cap, -ENODATA, "the recording has no batches%s",
                                    plan->share < 1 ? " in this share of its partitions" : "");
}

// A group keeps as large a share of its members as of its partitions.
static void place_group(struct replay *r, const struct plan *plan, const struct recording_group *recorded,
                        const uint32_t *topic_places)
{
    struct recording_group g = *recorded;
    double partitions = 0, played = 0;
    g.topics = must_array(&r->arena, recorded->topics_n, sizeof(*g.topics));
    g.topics_n = 0;
    for (uint32_t i = 0; i < recorded->topics_n; i++) {
        uint32_t place = topic_places[recorded->topics[i]];
        partitions += r->file->topics[recorded->topics[i]].partitions;
        if (place == UINT32_MAX)
            continue;
        played += r->topics[place].partitions;
        g.topics[g.topics_n++] = place;
    }
    if (!g.topics_n)
        return;
    g.members = (uint32_t)ceil(g.members * played / partitions);
    if (plan_given(plan, "group.protocol"))
        g.kip848 = plan->group_protocol == PLAN_CONSUMER;
    if (plan_given(plan, "commit.ms") || !g.commit_ms)
        g.commit_ms = (uint32_t)plan->commit_ms;
    r->members_n += g.members;
    r->groups[r->groups_n++] = g;
}

static int place_groups(struct replay *r, const struct plan *plan, const uint32_t *topic_places, char *err,
                        size_t cap)
{
    bool none = plan_given(plan, "consumers");
    if (none && plan->consumers)
        return sl_fail(err, cap, -EINVAL, "a replay has the recorded groups, or with consumers=0 none");
    r->groups = must_array(&r->arena, r->file->groups_n, sizeof(*r->groups));
    for (uint32_t i = 0; i < r->file->groups_n && !none; i++)
        place_group(r, plan, &r->file->groups[i], topic_places);
    if (r->members_n > MEMBERS_MAX || (uint64_t)r->members_n * r->partitions_n > MEMBER_SLOTS_MAX)
        return sl_fail(
            err, cap, -E2BIG,
            "%u consumers on %u partitions are too many for the generator: lower share, or set consumers=0",
            r->members_n, r->partitions_n);
    return 0;
}

struct replay *replay_new(const struct recording *file, const struct plan *plan, char *err, size_t cap)
{
    struct replay *r = must_calloc(1, sizeof(*r));
    r->file = file;
    r->brokers = RECORDING_REPLICAS_MAX;
    arena_init(&r->arena, 0);
    const uint32_t *topic_places = draw_partitions(r, plan);
    read_events(r, plan, topic_places);
    int rc = place_producers(r, plan, err, cap);
    if (!rc)
        rc = place_groups(r, plan, topic_places, err, cap);
    if (!rc && plan->scale > replay_scale_max(r))
        rc = sl_fail(
            err, cap, -E2BIG,
            "scale=%g: with this recording's producers the generator runs up to %g; speed has no such limit",
            plan->scale, replay_scale_max(r));
    if (!rc)
        return r;
    replay_free(r);
    return NULL;
}

void replay_free(struct replay *r)
{
    if (!r)
        return;
    classes_free(r->classes);
    arena_free(&r->arena);
    free(r);
}

void replay_compress(struct replay *r, const struct plan *plan)
{
    r->classes = classes_make(r->file, r->places, CLASSES_MEMORY, (uint64_t)plan->seed);
}

// ---- a run ----------------------------------------------------------------------------------------------------------
static double pass_seconds(const struct replay *r, const struct plan *plan)
{
    return r->file->length_ms / 1e3 / plan->speed;
}

void replay_default_times(const struct replay *r, struct plan *plan)
{
    plan_default(plan, "warmup.s", "10"); // groups need seconds to form
    if (!plan_given(plan, "duration.s"))
        plan->duration_s = ceil(DURATION_S / pass_seconds(r, plan)) * pass_seconds(r, plan);
}

void replay_size_plan(const struct replay *r, struct plan *plan, uint32_t run)
{
    char group[256], err[64];
    snprintf(group, sizeof(group), "%s-run%u", plan->topic, run);
    SL_ASSERT(plan_set(plan, "group", r->groups_n ? group : "", err, sizeof(err)) == 0);
    plan->topics = r->topics_n;
    plan->producers = (int64_t)ceil(plan->scale) * r->producers_n;
    plan->consumers = r->members_n;
}

double replay_scale_max(const struct replay *r)
{
    uint32_t copies = SL_MIN(PRODUCERS_MAX / r->producers_n, SLOTS_MAX / r->slots_n);
    return SL_MIN(copies, (uint32_t)SCALE_MAX);
}

const struct replay_producer *replay_producer_of(const struct replay *r, uint32_t index)
{
    return &r->producers[r->played[index % r->producers_n]];
}

void replay_transactional_id(const struct plan *plan, uint32_t index, char out[REPLAY_ID_MAX])
{
    snprintf(out, REPLAY_ID_MAX, "%s-txn%u", plan->topic, index);
}

uint32_t replay_replicas(const struct replay *r, const struct plan *plan, uint32_t topic)
{
    return plan_given(plan, "replication") ? (uint32_t)plan->replication
                                           : SL_MIN(r->topics[topic].recorded->replicas, r->brokers);
}

void replay_topic_config(const struct replay *r, const struct plan *plan, uint32_t topic, bool caching,
                         struct sbuf *out)
{
    const struct recording_topic *t = r->topics[topic].recorded;
    uint64_t message_max =
        3 * (uint64_t)r->topics[topic].largest; // a body that is compressed in passing can be larger
    struct sbuf own;
    sbuf_init(&own);
    if (t->min_isr)
        sbuf_printf(&own, ",min.insync.replicas=%u", SL_MIN(t->min_isr, replay_replicas(r, plan, topic)));
    if (t->policy & RECORDING_COMPACT)
        sbuf_puts(&own, ",cleanup.policy=compact");
    if (t->compression)
        sbuf_printf(&own, ",compression.type=%s", recording_compression_name(t));
    if (t->write_caching && caching)
        sbuf_puts(&own, ",write.caching=true");
    if (t->flush_messages)
        sbuf_printf(&own, ",flush.messages=%llu", (unsigned long long)t->flush_messages - 1);
    if (t->flush_ms)
        sbuf_printf(&own, ",flush.ms=%llu", (unsigned long long)t->flush_ms - 1);
    if (message_max > DEFAULT_MESSAGE_MAX)
        sbuf_printf(&own, ",max.message.bytes=%llu", (unsigned long long)message_max);
    existing_merge(sbuf_cstr(&own) + (own.len > 0), plan->topic_config, out);
    sbuf_free(&own);
}

double replay_bytes(const struct replay *r, const struct plan *plan, double seconds)
{
    double pass = 0;
    for (uint32_t i = 0; i < r->topics_n; i++)
        pass += (double)r->topics[i].bytes * replay_replicas(r, plan, i);
    return pass * plan->scale * seconds / pass_seconds(r, plan);
}

double replay_partition_bytes(const struct replay *r, const struct plan *plan, double seconds)
{
    return (double)r->partition_bytes * plan->scale * seconds / pass_seconds(r, plan);
}

// ---- for the report -------------------------------------------------------------------------------------------------
const char *replay_unit(const struct replay *r, const struct plan *plan)
{
    bool whole =
        r->partitions_n == r->file->partitions_n && plan->speed == 1 && !recording_is_incomplete(r->file);
    return !whole ? "the replayed traffic" : r->file->past ? "the recorded traffic" : "today's traffic";
}

static void assumptions(const struct replay *r, const struct plan *plan, struct sbuf *out)
{
    bool anonymous = false;
    for (uint32_t i = 0; i < r->file->producers_n; i++)
        anonymous |= r->producers[i].width && !(r->file->producers[i] & RECORDING_HAS_ID);
    sbuf_printf(out, "Assumed, because a log does not show it: acks=%s", plan_acks_text(plan));
    if (anonymous)
        sbuf_printf(out, ", anonymous.producers=%lld for each topic", (long long)plan->anonymous_producers);
    if (r->groups_n)
        sbuf_printf(out, ", fetch.min.bytes=%lld, fetch.wait.ms=%lld, read_uncommitted",
                    (long long)plan->fetch_min, (long long)plan->fetch_wait_ms);
    sbuf_puts(out, ", no consumers outside of groups.\n");
    sbuf_puts(out, "Latency does not include linger. Real clients make larger batches when a broker is slow; "
                   "a replay does not.\n");
}

void replay_notes(const struct replay *r, const struct plan *plan, struct sbuf *out)
{
    uint32_t lowered = 0;
    for (uint32_t i = 0; i < r->topics_n; i++)
        lowered = SL_MAX(lowered, replay_replicas(r, plan, i) < r->topics[i].recorded->replicas
                                      ? r->topics[i].recorded->replicas
                                      : 0);
    assumptions(r, plan, out);
    if (r->partitions_n < r->file->partitions_n)
        sbuf_printf(out, "The replay has %u of the source's %u partitions.\n", r->partitions_n,
                    r->file->partitions_n);
    if (lowered && !plan_given(plan, "replication"))
        sbuf_printf(out,
                    "Warning: the source has up to %u replicas, and the replay only %u, as many as the "
                    "smallest cluster has brokers.\n",
                    lowered, r->brokers);
    if (plan->duration_s < pass_seconds(r, plan) * 0.999)
        sbuf_printf(
            out, "Warning: duration.s=%g plays only a part of the recording's %g s, and may miss its peak.\n",
            plan->duration_s, pass_seconds(r, plan));
    show_warnings(r->file, out);
}
