// This file copies the records for `sluice mirror fetch-late` and `failback`, from one cluster (the origin) to the other (the
// destination). It uses Produce, which any Kafka cluster takes, also beside other producers. Progress is saved in the state topic as
// *spans*, which map ranges of the origin's offsets to the destination's. A round handles one batch for each of up to 32 partitions:
// 1. Read committed records, and leave out those that came from the destination or that transfer_keys.c rejects.
// 2. Save each batch's span as *pending*, with the producer id and sequence that the batch will have.
// 3. Produce the batches, with acks=all.
// 4. Save the spans as confirmed, with the offsets that the batches got.
//
// A batch of several records that is refused as too large is built again at half the size. After any other failure the span stays
// pending. The next attempt or command looks for its batch in the destination's log. If the batch is not there, it may still be under
// way, so it is sent again under the same id and sequence, by which the broker drops a duplicate. If another command saves spans at the
// same time, this one fails with -ESTALE.
#include <inttypes.h>

#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "tools/mirror/transfer_private.h"
#include "proto/gen/init_producer_id_request.h"
#include "proto/gen/init_producer_id_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/produce_request.h"
#include "proto/gen/produce_response.h"

enum { ROUND_PARTITIONS = 32, BATCH_BYTES = 900 << 10, PRODUCE_BY_NAME_BELOW = 13, TIMEOUT_MS = 15000 };

// The next batch of a partition.
struct outgoing {
    struct pair *pair;
    struct batch_builder builder;
    size_t bytes_max;  // size limit before compression; the first record may exceed it
    uint8_t codec;     // that of the origin's batches, which the topic's consumers can read
    bool altered;      // records were left out, or the batch consists of tombstones
    size_t tombstones; // if not 0, the batch deletes this many keys from the end of `doomed`
    bool sent;
    int16_t error; // Kafka's error; REQUEST_TIMED_OUT until a usable response arrives
    struct kp_str message;
    int64_t stored_at; // the base offset at the destination
};

struct round {
    struct transfer *x;
    enum mirror_direction direction;
    struct arena arena;
    struct compress_ctx pack;
    struct outgoing batches[ROUND_PARTITIONS];
    struct reader_part ranges[ROUND_PARTITIONS]; // the origin's offsets, for the batch with the same index
    uint32_t n;
    struct record_header *headers; // a buffer for one record's headers
    size_t headers_cap;
    int rc; // the error, if any, of building the batches
};

static void round_add(struct round *r, struct pair *p, int64_t from, int64_t until, size_t bytes_max)
{
    r->ranges[r->n] =
        (struct reader_part){.topic = p->topic, .partition = p->index, .at = from, .until = until};
    r->batches[r->n++] =
        (struct outgoing){.pair = p, .bytes_max = bytes_max, .error = KERR_REQUEST_TIMED_OUT};
}

static void round_free(struct round *r)
{
    for (uint32_t i = 0; i < r->n; i++)
        batch_builder_destroy(&r->batches[i].builder);
    compress_ctx_destroy(&r->pack);
    arena_free(&r->arena);
    free(r->headers);
}

// Saves each partition's last span, and deletes the record after it. That covers all changes since the last save: a span was added,
// changed, dropped, or merged into the previous one.
static int save(struct round *r)
{
    struct state_changes changes = {.arena = &r->arena};
    struct session *s = &r->x->s;
    for (uint32_t i = 0; i < r->n; i++) {
        const struct pair *p = r->batches[i].pair;
        const struct mirror_spans *spans = &p->spans[r->direction];
        for (uint32_t k = spans->n ? spans->n - 1 : 0; k <= spans->n; k++)
            mirror_state_set(&s->state, &changes,
                             mirror_span_key(&r->arena, &p->id, p->index, r->direction, k),
                             k < spans->n ? mirror_span_write(&r->arena, &spans->v[k]) : NULL);
    }
    int rc = mirror_state_write_guarded(&s->state, &changes, &r->x->guard);
    if (rc == -ESTALE)
        return MIRROR_FAIL(
            s, rc,
            "another fetch-late or failback of mirror %s is running: repeat this command when it has ended",
            s->cfg.name);
    return mirror_of_target(s, rc);
}

// ---- reading ---------------------------------------------------------------------------------------------------------
static bool note_codec(void *arg, const struct reader_part *range, const uint8_t *batch,
                       const struct batch_info *b)
{
    struct round *r = arg;
    if (batch_attr_codec(b->attributes))
        r->batches[range - r->ranges].codec = (uint8_t)batch_attr_codec(b->attributes);
    return true;
}

static bool take_record(void *arg, const struct reader_record *record)
{
    struct round *r = arg;
    ptrdiff_t i = record->part - r->ranges;
    struct outgoing *o = &r->batches[i];
    struct record_header header;
    size_t n = 0;
    if (mirror_spans_skip(&o->pair->spans[mirror_opposite(r->direction)], record->offset) > record->offset)
        return true; // the record came from the destination
    int admitted = mirror_keys_admit(r->x, o->pair, record);
    if (admitted <= 0) {
        o->altered = true;
        r->rc = admitted ? admitted : r->rc;
        return !r->rc;
    }
    if (o->builder.count && batch_builder_size(&o->builder) + record->r.size > o->bytes_max) {
        r->ranges[i].until = record->offset;
        return true;
    }
    for (const uint8_t *at = record->r.headers; record_header_next(&record->r, &at, &header);) {
        MUST_ROOM(r->headers, n, r->headers_cap);
        r->headers[n++] = header;
    }
    if (batch_builder_append(&o->builder, record->timestamp, record->r.key, record->r.value, r->headers, n))
        r->rc =
            MIRROR_FAIL(&r->x->s, -EFBIG, "the record at offset %" PRId64 " of partition %s-%d is too large",
                        record->offset, o->pair->topic, o->pair->index);
    return !r->rc;
}

// Fills the batches, and ends each range where its batch is full. Returns -ERANGE if the origin has deleted records meanwhile.
static int collect(struct round *r)
{
    struct reader reader = {.client = mirror_origin(r->x, r->direction),
                            .parts = r->ranges,
                            .parts_n = r->n,
                            .committed = true,
                            .reset = READER_NO_RESET,
                            .checks_offsets = true,
                            .take = take_record,
                            .take_batch = note_codec,
                            .arg = r};
    int rc = mirror_of_origin(r->x, r->direction, reader_run(&reader));
    return rc ? rc : r->rc;
}

// ---- writing ---------------------------------------------------------------------------------------------------------
// Encodes a batch with the producer id and sequence of its pending span.
static struct kp_records seal(struct round *r, struct outgoing *o)
{
    const struct mirror_span *span = mirror_spans_pending(&o->pair->spans[r->direction]);
    struct batch_options options = BATCH_OPTIONS_DEFAULT;
    const uint8_t *bytes;
    size_t n;
    options.codec = o->codec;
    options.producer_id = span->producer;
    options.producer_epoch = span->epoch;
    options.base_sequence = span->sequence;
    if (batch_builder_finish(&o->builder, &options, &r->pack, &bytes, &n)) {
        options.codec = BATCH_CODEC_NONE;
        int rc = batch_builder_finish(&o->builder, &options, &r->pack, &bytes, &n);
        SL_ASSERT(!rc); // only compression can fail
    }
    return (struct kp_records){.p = bytes, .n = (int32_t)n};
}

static void take_response(struct round *r, struct kp_str topic,
                          const struct kp_produce_response_partition_produce_response *p)
{
    for (struct outgoing *o = r->batches; o < r->batches + r->n; o++) {
        if (o->pair->index != p->index || !kp_str_eq(topic, kp_str_of(o->pair->topic)))
            continue;
        // If the response does not give the batch's offset, as for a duplicate, the span stays pending, and the batch is looked for in
        // the log.
        if (p->error_code ? p->error_code != KERR_DUPLICATE_SEQUENCE_NUMBER : p->base_offset >= 0)
            o->error = p->error_code;
        o->message = p->error_message;
        o->stored_at = p->base_offset;
    }
}

static int produce_at(struct round *r, int32_t leader)
{
    enum mirror_direction to = mirror_opposite(r->direction);
    struct kp_produce_request_partition_produce_data *part = must_array(&r->arena, r->n, sizeof(*part));
    struct kp_produce_request req = {.transactional_id = KP_STR_NULL,
                                     .acks = -1,
                                     .timeout_ms = TIMEOUT_MS,
                                     .topic_data = must_array(&r->arena, r->n, sizeof(*req.topic_data))};
    struct kp_produce_response resp;
    const char *topic = NULL;
    for (struct outgoing *o = r->batches; o < r->batches + r->n; o++) {
        if (!o->builder.count || o->pair->log[to].leader != leader)
            continue;
        if (o->pair->topic != topic)
            req.topic_data[req.topic_data_n++] = (struct kp_produce_request_topic_produce_data){
                .name = kp_str_of(o->pair->topic), .partition_data = part};
        topic = o->pair->topic;
        req.topic_data[req.topic_data_n - 1].partition_data_n++;
        *part++ = (struct kp_produce_request_partition_produce_data){.index = o->pair->index,
                                                                     .records = seal(r, o)};
        o->sent = true;
    }
    struct client_to route = {.route = CLIENT_LEADER, .node = leader, .below = PRODUCE_BY_NAME_BELOW};
    int rc = client_ask(mirror_origin(r->x, to), route, KEY_PRODUCE, &req, &resp, &r->arena);
    for (int32_t t = 0; !rc && t < resp.responses_n; t++)
        for (int32_t i = 0; i < resp.responses[t].partition_responses_n; i++)
            take_response(r, resp.responses[t].name, &resp.responses[t].partition_responses[i]);
    return mirror_of_origin(r->x, to, rc);
}

static int produce(struct round *r)
{
    int rc = 0;
    for (struct outgoing *o = r->batches; o < r->batches + r->n && !rc; o++)
        if (o->builder.count && !o->sent)
            rc = produce_at(r, o->pair->log[mirror_opposite(r->direction)].leader);
    return rc;
}

static void confirm(struct round *r, struct pair *p, int64_t at, int64_t count)
{
    mirror_spans_confirm(&p->spans[r->direction], at, count);
    p->copied->records += r->direction == r->x->direction ? count : 0;
    r->x->advanced = true;
}

static bool is_too_large(int16_t error)
{
    return error == KERR_MESSAGE_TOO_LARGE || error == KERR_RECORD_LIST_TOO_LARGE;
}

// Whether the error is about the producer's state, so that a new producer id cures it.
static bool is_of_producer(int16_t error)
{
    return error == KERR_UNKNOWN_PRODUCER_ID || error == KERR_OUT_OF_ORDER_SEQUENCE_NUMBER;
}

static int refused(struct round *r, const struct outgoing *o)
{
    enum mirror_direction to = mirror_opposite(r->direction);
    struct kp_str message = is_too_large(o->error)
                                ? KP_STR_LIT("raise its max.message.bytes, and repeat this command")
                                : o->message;
    int rc = mirror_refused(mirror_origin(r->x, to), "writing to topic", o->pair->topic, o->error, message);
    return mirror_of_origin(r->x, to, is_of_producer(o->error) ? -EAGAIN : rc);
}

// ---- after an interruption -------------------------------------------------------------------------------------------
struct search {
    struct reader reader;
    const struct mirror_span *span;
    struct batch_info found; // the batch's header; `size` 0: not found yet
};

// Recognizes the pending batch by its producer and sequence. Compaction keeps those, and the batch's range of offsets.
static bool match_batch(void *arg, const struct reader_part *range, const uint8_t *batch,
                        const struct batch_info *b)
{
    struct search *s = arg;
    if (b->producer_id == s->span->producer && b->producer_epoch == s->span->epoch &&
        b->base_sequence == s->span->sequence) {
        s->found = *b;
        s->reader.stop = true;
    }
    return false;
}

// Confirms the pending span if the destination has its batch.
static int search_pending(struct round *r, struct pair *p)
{
    enum mirror_direction to = mirror_opposite(r->direction);
    struct search s = {.span = mirror_spans_pending(&p->spans[r->direction])};
    struct reader_part range = {
        .topic = p->topic, .partition = p->index, .at = s.span->at, .until = p->log[to].end};
    s.reader = (struct reader){.client = mirror_origin(r->x, to),
                               .parts = &range,
                               .parts_n = 1,
                               .checks_offsets = true,
                               .take_batch = match_batch,
                               .arg = &s};
    int rc = mirror_of_origin(r->x, to, reader_run(&s.reader));
    if (!rc && s.found.size)
        confirm(r, p, s.found.base_offset, (int64_t)s.found.last_offset_delta + 1);
    return rc;
}

// Builds the pending span's batch again, and sends it. The span is dropped if its records are gone, or if the error shows that the
// destination would refuse the first request too.
static int resend_pending(struct round *r, struct pair *p)
{
    const struct outgoing *o = r->batches;
    struct mirror_span *span = &p->spans[r->direction].v[p->spans[r->direction].n - 1];
    int rc = r->ranges->at < p->log[r->direction].start ? 0 : collect(r);
    if (!rc)
        rc = produce(r);
    if (rc)
        return rc;
    // If the batch now has other records than the first time, the leader does not see a duplicate, although it may have the first batch
    // above its high watermark. So one more attempt looks for that batch before the span is dropped.
    if (o->builder.count != span->count && (!o->builder.count || is_of_producer(o->error)) &&
        !r->x->doubted) {
        r->x->doubted = true;
        return MIRROR_FAIL(&r->x->s, -EAGAIN,
                           "partition %s-%d may still get a batch of an interrupted command", p->topic,
                           p->index);
    }
    span->altered |= o->altered;
    if (!o->builder.count || is_too_large(o->error) || is_of_producer(o->error))
        p->spans[r->direction].n--;
    else if (o->error)
        return refused(r, o);
    else
        confirm(r, p, o->stored_at, o->builder.count);
    return 0;
}

// Runs `step` on a partition's pending span, and saves the result if the span was confirmed or dropped.
static int settle(struct transfer *x, struct pair *p, enum mirror_direction d,
                  int (*step)(struct round *, struct pair *))
{
    const struct mirror_span *span = mirror_spans_pending(&p->spans[d]);
    struct round r = {.x = x, .direction = d};
    arena_init(&r.arena, 0);
    round_add(&r, p, span->from, span->until, SIZE_MAX);
    int rc = step(&r, p);
    if (!rc && !mirror_spans_pending(&p->spans[d]))
        rc = save(&r);
    round_free(&r);
    return rc;
}

int mirror_transfer_search(struct transfer *x, struct pair *p, enum mirror_direction d)
{
    return settle(x, p, d, search_pending);
}

int mirror_transfer_resend(struct transfer *x, struct pair *p, enum mirror_direction d)
{
    return settle(x, p, d, resend_pending);
}

// ---- rounds ----------------------------------------------------------------------------------------------------------
static int init_producer(struct transfer *x, struct kp_init_producer_id_response *out)
{
    enum mirror_direction to = mirror_opposite(x->direction);
    struct kp_init_producer_id_request req;
    kp_init_producer_id_request_init(&req);
    req.transactional_id = KP_STR_NULL;
    int rc =
        client_ask(mirror_origin(x, to), (struct client_to){0}, KEY_INIT_PRODUCER_ID, &req, out, &x->arena);
    if (!rc && out->error_code)
        rc = mirror_refused(mirror_origin(x, to), "starting", "an idempotent producer", out->error_code,
                            KP_STR_NULL);
    return mirror_of_origin(x, to, rc);
}

// Adds a batch of tombstones for the partition's `doomed` keys. They go before the records, because only offsets that are still to be
// copied show a later attempt that the origin has removed tombstones.
static void add_tombstones(struct round *r, struct pair *p)
{
    int64_t from = mirror_spans_position(&p->spans[r->direction]), now = reactor_wall_ms(r->x->s.r);
    struct outgoing *o = &r->batches[r->n];
    round_add(r, p, from, from, p->batch_bytes ? p->batch_bytes : BATCH_BYTES);
    o->altered = true;
    while (o->tombstones < p->doomed_n) {
        struct record_bytes key = p->doomed[p->doomed_n - 1 - o->tombstones];
        if (o->tombstones && batch_builder_size(&o->builder) + (size_t)key.len > o->bytes_max)
            break;
        int rc = batch_builder_append(&o->builder, now, key, RECORD_NULL, NULL, 0);
        SL_ASSERT(!rc); // the key has been in a batch
        o->tombstones++;
    }
}

// Adds the partition's next range of offsets to the round, if there is one. Offsets that the origin has deleted get a round of their own,
// without records, so that a batch can always be read again from its span's beginning.
static void add_next(struct round *r, struct pair *p)
{
    enum mirror_direction d = r->direction;
    int64_t from = mirror_spans_position(&p->spans[d]), start = p->log[d].start;
    int64_t lost = mirror_spans_skip(&p->spans[mirror_opposite(d)], from);
    if (lost < start)
        mirror_transfer_warn(r->x,
                             "the %s has deleted offsets %" PRId64 " to %" PRId64
                             " of partition %s-%d, so their records are not copied",
                             mirror_origin_name(d), lost, start - 1, p->topic, p->index);
    if (from < start)
        round_add(r, p, start, start, 0);
    else if (from < p->log[d].stable)
        round_add(r, p, from, p->log[d].stable, p->batch_bytes ? p->batch_bytes : BATCH_BYTES);
}

// Step 2. A range without records needs no batch, so its span is confirmed at once.
static int announce(struct round *r, const struct kp_init_producer_id_response *producer)
{
    for (uint32_t i = 0; i < r->n; i++) {
        struct pair *p = r->batches[i].pair;
        struct mirror_spans *spans = &p->spans[r->direction];
        struct mirror_span span = {
            .from = mirror_spans_position(spans),
            .until = r->ranges[i].until,
            .at = SL_MAX(mirror_spans_end(spans), p->log[mirror_opposite(r->direction)].end),
            .count = r->batches[i].builder.count,
            .altered = r->batches[i].altered,
            .pending = true,
            .producer = producer->producer_id,
            .epoch = producer->producer_epoch,
            .sequence = p->sequence};
        mirror_spans_add(spans, span, &r->x->arena);
        if (!span.count)
            confirm(r, p, 0, 0);
    }
    return save(r);
}

// Step 4. It also checks whether the copied records have replaced values that the destination's producers have just written.
static int conclude(struct round *r)
{
    const struct outgoing *failed = NULL;
    for (const struct outgoing *o = r->batches; o < r->batches + r->n; o++) {
        struct pair *p = o->pair;
        if (!o->builder.count)
            continue;
        if (!o->error) {
            confirm(r, p, o->stored_at, o->builder.count);
            p->sequence = batch_sequence_add(p->sequence, o->builder.count);
            p->doomed_n -= o->tombstones;
        } else if (is_too_large(o->error) && o->builder.count > 1) {
            p->spans[r->direction].n--;
            p->batch_bytes = (uint32_t)(batch_builder_size(&o->builder) / 2);
        } else {
            failed = o;
        }
    }
    int rc = save(r);
    for (uint32_t i = 0; i < r->n && !rc; i++)
        rc = mirror_keys_watch(r->x, r->batches[i].pair, false);
    return rc || !failed ? rc : refused(r, failed);
}

static int copy_round(struct round *r, struct kp_init_producer_id_response *producer)
{
    int rc = producer->producer_id < 0 ? init_producer(r->x, producer) : 0;
    // The check of the keys may be old by a partition's first batch, so the destination is read up to its end. After that, each batch's
    // offset shows where the log ends.
    for (uint32_t i = 0; i < r->n && !rc; i++)
        if (!r->batches[i].pair->sequence)
            rc = mirror_keys_watch(r->x, r->batches[i].pair, true);
    if (!rc)
        rc = collect(r);
    if (!rc)
        rc = announce(r, producer);
    if (!rc)
        rc = produce(r);
    return rc ? rc : conclude(r);
}

int mirror_transfer_records(struct transfer *x)
{
    struct kp_init_producer_id_response producer = {.producer_id = -1};
    for (;;) {
        struct round r = {.x = x, .direction = x->direction};
        for (uint32_t i = 0; i < x->pairs_n && r.n < ROUND_PARTITIONS; i++) {
            if (x->pairs[i].doomed_n)
                add_tombstones(&r, &x->pairs[i]);
            else
                add_next(&r, &x->pairs[i]);
        }
        if (!r.n)
            return 0;
        arena_init(&r.arena, 0);
        int rc = copy_round(&r, &producer);
        round_free(&r);
        if (rc)
            return rc;
    }
}
