#include "engine/client/reader.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/time_units.h"
#include "engine/client/parts.h"
#include "engine/base/kerr.h"
#include "engine/batch/compress.h"
#include "proto/gen/fetch_request.h"
#include "proto/gen/fetch_response.h"
#include "proto/gen/keys.h"

enum { WAIT_MS = 500, FETCH_BYTES = 16 << 20, PART_BYTES = 1 << 20, PLAIN_MAX = 1 << 30, STEP = 1 << 16 };
#define RECHECK_NS SECOND

typedef struct kp_fetch_response_partition_data answer;

// The partitions that one broker leads.
struct lane {
    struct reader *r;
    int32_t node;
    bool served; // it has had a response before this one
    struct decompress_ctx unpack;
    uint8_t *plain; // a batch's records, unpacked
    size_t plain_cap;
};

static bool is_over(const struct reader_part *p)
{
    return p->at >= p->until;
}

// ---- batches --------------------------------------------------------------------------------------------------------
// The records of a batch: from `*p` on, `*n` bytes, valid until the next call. 0 or -errno.
static int unpack(struct lane *l, const uint8_t *batch, const struct batch_info *b, const uint8_t **p,
                  size_t *n)
{
    struct decompressor d;
    unsigned codec = batch_attr_codec(b->attributes);
    ssize_t got = 0;
    *p = batch + BATCH_RECORDS;
    *n = b->size - BATCH_HEADER_SIZE;
    if (codec == BATCH_CODEC_NONE)
        return 0;
    int rc = decompressor_init(&d, &l->unpack, codec, *p, *n, l->r->plain_max ? l->r->plain_max : PLAIN_MAX);
    if (rc)
        return rc;
    *n = 0;
    do {
        if (l->plain_cap - *n < STEP) {
            l->plain_cap = l->plain_cap * 2 + STEP;
            l->plain = realloc(l->plain, l->plain_cap);
            SL_ASSERT(l->plain);
        }
        got = decompressor_next(&d, l->plain + *n, l->plain_cap - *n);
        *n += got > 0 ? (size_t)got : 0;
    } while (got > 0);
    decompressor_destroy(&d);
    *p = l->plain;
    return got < 0 ? (int)got : 0;
}

static int take_records(struct lane *l, struct reader_part *p, const uint8_t *batch,
                        const struct batch_info *b, bool aborted)
{
    struct reader *r = l->r;
    struct reader_record out = {.part = p,
                                .appended = b->attributes & BATCH_ATTR_LOG_APPEND_TIME,
                                .transactional = batch_info_is_transactional(b),
                                .aborted = aborted,
                                .codec = batch_attr_codec(b->attributes)};
    struct record_iter it;
    const uint8_t *plain;
    size_t n;
    int rc = unpack(l, batch, b, &plain, &n);
    if (rc)
        return rc;
    record_iter_init(&it, plain, n, b->record_count);
    while (!r->stop && (rc = record_iter_next(&it, &out.r)) == 1) {
        out.offset = b->base_offset + out.r.offset_delta;
        out.timestamp = b->attributes & BATCH_ATTR_LOG_APPEND_TIME
                            ? b->max_timestamp
                            : b->base_timestamp + out.r.timestamp_delta;
        if (out.offset < p->at || out.offset >= p->until)
            continue;
        if (!r->take(r->arg, &out))
            r->stop = true;
        p->at = out.offset + 1;
    }
    return rc < 0 ? rc : 0;
}

// Whether a batch belongs to an aborted transaction. The list is in the order of offsets; what a marker ended is struck out.
static bool is_aborted(answer *a, const struct batch_info *b)
{
    for (int32_t i = 0; i < a->aborted_transactions_n; i++) {
        struct kp_fetch_response_aborted_transaction *t = &a->aborted_transactions[i];
        if (t->producer_id != b->producer_id || t->first_offset > b->base_offset)
            continue;
        if (batch_info_is_control(b))
            t->producer_id = -1;
        return true;
    }
    return false;
}

// No CRC covers a base offset, and one that damage has raised looks like a gap. But the batches from byte `at` up to the next gap then
// overlap their successor, or end beyond the log. Where the response ends too early to show that, only its first batch is believed.
static bool is_gap_plausible(const answer *a, int32_t at, int64_t base_offset)
{
    struct batch_info b;
    int64_t end = base_offset;
    for (int32_t i = at; !batch_parse(a->records.p + i, (size_t)(a->records.n - i), &b);
         i += (int32_t)b.size) {
        if (b.base_offset != end)
            return b.base_offset > end && b.base_offset < a->high_watermark;
        end = batch_info_last_offset(&b) + 1;
    }
    return !at && end <= a->high_watermark;
}

static int take_batches(struct lane *l, struct reader_part *p, answer *a)
{
    struct reader *r = l->r;
    int64_t end = 0; // of the previous batch
    r->fetched += (uint64_t)SL_MAX(a->records.n, 0);
    for (int32_t at = 0; at < a->records.n && !r->stop && !is_over(p);) {
        struct batch_info b;
        const uint8_t *batch = a->records.p + at;
        int rc = batch_parse(batch, (size_t)(a->records.n - at), &b);
        if (rc == -EAGAIN)
            break; // the answer's end cuts it
        if (rc)
            return client_fail(r->client, -EBADMSG,
                               "%s-%d: offset %lld is not in the record format that this program reads (v2)",
                               p->topic, p->partition, (long long)p->at);
        if (!batch_crc_ok(batch))
            return client_fail(
                r->client, -EBADMSG,
                "%s-%d: the batch at offset %lld is corrupt (wrong CRC); the next begins at offset %lld",
                p->topic, p->partition, (long long)b.base_offset, (long long)batch_info_last_offset(&b) + 1);
        bool doubtful = r->checks_offsets && b.base_offset > p->at && !is_gap_plausible(a, at, b.base_offset);
        if (doubtful && at)
            break; // the next response begins with it
        if (doubtful || (r->checks_offsets && b.base_offset < end))
            return client_fail(r->client, -EAGAIN,
                               "%s-%d: the base offset of the batch after offset %lld contradicts the rest "
                               "of the log, which seems damaged",
                               p->topic, p->partition, (long long)p->at - 1);
        end = batch_info_last_offset(&b) + 1;
        bool aborted = r->committed && batch_info_is_transactional(&b) && is_aborted(a, &b);
        bool wanted = !r->take_batch || r->take_batch(r->arg, p, batch, &b);
        if (wanted && (!aborted || r->takes_aborted) && !batch_info_is_control(&b))
            rc = take_records(l, p, batch, &b, aborted);
        if (rc == -EFBIG)
            return client_fail(
                r->client, rc, "%s-%d: the batch at offset %lld decompresses to more than %u MiB", p->topic,
                p->partition, (long long)b.base_offset, (r->plain_max ? r->plain_max : PLAIN_MAX) >> 20);
        if (rc)
            return client_fail(r->client, rc, "%s-%d: the batch at offset %lld cannot be read", p->topic,
                               p->partition, (long long)b.base_offset);
        if (!r->stop)
            p->at = SL_MAX(p->at, batch_info_last_offset(&b) + 1);
        at += (int32_t)b.size;
    }
    return 0;
}

// ---- one leader -------------------------------------------------------------------------------------------------------
// Answers come in the order of the parts: each is near the one before.
static struct reader_part *find(struct reader *r, struct kp_str topic, int32_t partition)
{
    for (uint32_t i = 0; i < r->parts_n; i++) {
        struct reader_part *p = &r->parts[(r->found + i) % r->parts_n];
        if (p->partition == partition && kp_str_eq(kp_str_of(p->topic), topic)) {
            r->found = (uint32_t)(p - r->parts);
            return p;
        }
    }
    return NULL;
}

static int partition_failed(struct reader *r, const char *topic, int32_t partition, int16_t error)
{
    return client_fail(r->client, error == KERR_UNKNOWN_TOPIC_OR_PARTITION ? -ENOENT : -EPROTO,
                       "%s-%d: %s: %s", topic, partition, kerr_name(error), kerr_text(error));
}

// Finds the offsets for `where`; a time after the last record gives the end.
static int look_up(struct reader *r, struct client_part *p, uint32_t n, int64_t where)
{
    if (n && where == READER_NO_RESET)
        return client_fail(r->client, -ERANGE, "%s-%d has no valid offset, and auto.offset.reset is none",
                           p->topic, p->partition);
    for (uint32_t i = 0; i < n; i++)
        p[i].time = where;
    int rc = client_list_offsets(r->client, p, n, r->committed);
    for (uint32_t i = 0; i < n && !rc; i++) {
        if (p[i].error)
            rc = partition_failed(r, p[i].topic, p[i].partition, p[i].error);
        else if (p[i].offset < 0 && where >= 0)
            rc = look_up(r, &p[i], 1, CLIENT_LATEST);
    }
    return rc;
}

int reader_place(struct reader *r, int64_t where)
{
    struct client_part *p = calloc(r->parts_n + 1, sizeof(*p));
    uint32_t n = 0;
    SL_ASSERT(p);
    for (uint32_t i = 0; i < r->parts_n; i++)
        if (r->parts[i].at < 0)
            p[n++] = (struct client_part){.topic = r->parts[i].topic, .partition = r->parts[i].partition};
    int rc = look_up(r, p, n, where);
    for (uint32_t i = 0, k = 0; i < r->parts_n && !rc; i++)
        if (r->parts[i].at < 0)
            r->parts[i].at = p[k++].offset;
    free(p);
    return rc;
}

// The offset is not there any more, or not yet.
static int out_of_range(struct reader *r, struct reader_part *p)
{
    struct client_part to = {.topic = p->topic, .partition = p->partition};
    int rc = look_up(r, &to, 1, r->reset ? r->reset : CLIENT_EARLIEST);
    if (!rc && !r->reset && p->at >= to.offset) {
        rc = look_up(r, &to, 1, CLIENT_LATEST);
        to.offset = SL_MIN(to.offset, p->at);
    }
    if (!rc && r->deleted && to.offset > p->at)
        r->deleted(r->deleted_arg, p, SL_MIN(to.offset, p->until));
    if (!rc)
        p->at = to.offset;
    return rc;
}

// The leaders are looked up again. Rounds that fail at once count against the deadline; client_error has the reason.
static void end_round(struct lane *l)
{
    l->r->moved = true;
    l->r->failing |= !l->served;
}

static void retry_partition(struct lane *l, const struct reader_part *p, int16_t error)
{
    client_fail(l->r->client, -EAGAIN, "%s-%d: broker %d cannot serve offset %lld: %s%s", p->topic,
                p->partition, l->node, (long long)p->at, kerr_name(error),
                error == KERR_KAFKA_STORAGE_ERROR ? " (its log names the corrupt offsets or the failed disk)"
                                                  : "");
    end_round(l);
}

static int take_answer(struct lane *l, struct kp_fetch_response *m)
{
    struct reader *r = l->r;
    for (int32_t t = 0; t < m->responses_n; t++) {
        for (int32_t i = 0; i < m->responses[t].partitions_n && !r->stop; i++) {
            answer *a = &m->responses[t].partitions[i];
            struct reader_part *p = find(r, m->responses[t].topic, a->partition_index);
            int rc = 0;
            if (!p)
                continue;
            if (a->error_code == KERR_OFFSET_OUT_OF_RANGE)
                rc = out_of_range(r, p);
            else if (a->error_code == KERR_CORRUPT_MESSAGE)
                rc = client_fail(
                    r->client, -EBADMSG,
                    "%s-%d: the batch at offset %lld is corrupt; the broker's log names the damaged offsets",
                    p->topic, p->partition, (long long)p->at);
            else if (a->error_code && a->error_code != KERR_UNKNOWN_TOPIC_OR_PARTITION &&
                     kerr_retriable(a->error_code))
                retry_partition(l, p, a->error_code);
            else if (a->error_code)
                rc = partition_failed(r, p->topic, p->partition, a->error_code);
            else
                rc = take_batches(l, p, a);
            if (rc)
                return rc;
        }
    }
    if (r->pause)
        r->pause(r->arg);
    return 0;
}

// What is left to read at a leader, as a request. Its number of partitions.
static int32_t ask_for(struct lane *l, struct kp_fetch_request *q, struct arena *a)
{
    struct reader *r = l->r;
    int32_t n = 0;
    kp_fetch_request_init(q);
    q->max_wait_ms = WAIT_MS;
    q->min_bytes = 1;
    q->max_bytes = r->fetch_bytes ? r->fetch_bytes : FETCH_BYTES;
    q->isolation_level = r->committed;
    q->topics = arena_zalloc(a, (r->parts_n + 1) * sizeof(*q->topics));
    struct kp_fetch_request_fetch_partition *parts = arena_array(a, r->parts_n + 1, sizeof(*parts));
    SL_ASSERT(q->topics && parts);
    for (uint32_t i = 0; i < r->parts_n; i++) {
        const struct reader_part *p = &r->parts[i];
        if (p->leader != l->node || is_over(p))
            continue;
        if (!q->topics_n || !kp_str_eq(q->topics[q->topics_n - 1].topic, kp_str_of(p->topic))) {
            q->topics[q->topics_n].topic = kp_str_of(p->topic);
            q->topics[q->topics_n++].partitions = &parts[n];
        }
        q->topics[q->topics_n - 1].partitions_n++;
        kp_fetch_request_fetch_partition_init(&parts[n]);
        parts[n].partition = p->partition;
        parts[n].fetch_offset = p->at;
        parts[n++].partition_max_bytes = r->part_bytes ? r->part_bytes : PART_BYTES;
    }
    return n;
}

static bool is_recheck_due(const struct reader *r)
{
    return reactor_now(reactor_current()) >= r->recheck_at;
}

static void lane_fiber(void *arg)
{
    struct lane *l = arg;
    struct reader *r = l->r;
    struct arena a;
    arena_init(&a, 0);
    for (; !r->stop && !r->moved && !r->rc && !is_recheck_due(r); l->served = true) {
        struct kp_fetch_request q;
        struct kp_fetch_response m;
        struct client_to to = {.route = CLIENT_LEADER, .node = l->node, .below = 13}; // topics by name
        arena_reset(&a);
        if (!ask_for(l, &q, &a))
            break;
        int rc = client_ask(r->client, to, KEY_FETCH, &q, &m, &a);
        if (rc == -EAGAIN) {
            end_round(l);
            break;
        }
        rc = rc ? rc : take_answer(l, &m);
        if (rc && !r->rc)
            r->rc = rc;
    }
    arena_free(&a);
    decompress_ctx_destroy(&l->unpack);
    free(l->plain);
    free(l);
    fiber_wait_done(&r->running);
}

// ---- all of them --------------------------------------------------------------------------------------------------------
// Learns who leads. Partitions without a leader wait for another round.
static int find_leaders(struct reader *r, bool *missing)
{
    const char **names = calloc(r->parts_n + 1, sizeof(*names));
    uint32_t n = 0;
    SL_ASSERT(names);
    for (uint32_t i = 0; i < r->parts_n; i++)
        if (!n || strcmp(names[n - 1], r->parts[i].topic) != 0)
            names[n++] = r->parts[i].topic;
    int rc = client_learn_topics(r->client, names, n);
    free(names);
    *missing = false;
    for (uint32_t i = 0; i < r->parts_n && !rc; i++) {
        struct reader_part *p = &r->parts[i];
        const struct client_topic *t = client_topic(r->client, p->topic);
        int16_t error = t ? t->error : KERR_UNKNOWN_TOPIC_OR_PARTITION;
        if (error == KERR_UNKNOWN_TOPIC_OR_PARTITION || (!error && p->partition >= t->parts_n))
            return client_fail(r->client, -ENOENT, "%s-%d does not exist any more", p->topic, p->partition);
        if (error && !kerr_retriable(error))
            return client_fail(r->client, -EPROTO, "%s: %s: %s", p->topic, kerr_name(error),
                               kerr_text(error));
        p->leader = error ? -1 : t->leaders[p->partition];
        *missing |= p->leader < 0 && !is_over(p);
    }
    return rc;
}

static void spawn_lanes(struct reader *r)
{
    for (uint32_t i = 0; i < r->parts_n; i++) {
        bool first = r->parts[i].leader >= 0;
        for (uint32_t k = 0; k < i && first; k++)
            first = r->parts[k].leader != r->parts[i].leader;
        if (!first)
            continue;
        struct lane *l = malloc(sizeof(*l));
        SL_ASSERT(l);
        *l = (struct lane){.r = r, .node = r->parts[i].leader};
        fiber_wait_add(&r->running, 1);
        SL_ASSERT(fiber_spawn(reactor_current(), lane_fiber, l, 256 << 10));
    }
}

static bool all_over(const struct reader *r)
{
    for (uint32_t i = 0; i < r->parts_n; i++)
        if (!is_over(&r->parts[i]))
            return false;
    return true;
}

int reader_run(struct reader *r)
{
    uint64_t deadline = client_deadline(r->client);
    r->rc = 0;
    for (uint32_t tries = 0; !r->stop && !r->rc && !all_over(r); tries++) {
        bool missing;
        r->moved = r->failing = false;
        r->rc = find_leaders(r, &missing);
        if (r->rc)
            break;
        r->recheck_at = missing ? reactor_now(reactor_current()) + RECHECK_NS : UINT64_MAX;
        spawn_lanes(r);
        fiber_wait(&r->running);
        // A partition may be without a leader for as long as there are others to read.
        bool blocked = r->failing || (missing && !is_recheck_due(r));
        if (!blocked)
            deadline = client_deadline(r->client);
        if ((r->moved || blocked) && !r->rc && !r->stop && !client_pause(r->client, tries, deadline))
            r->rc = r->failing ? -ETIMEDOUT : client_fail(r->client, -ETIMEDOUT, "a partition has no leader");
    }
    return r->rc;
}
