#include "engine/client/writer.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/kerr.h"
#include "engine/base/time_units.h"
#include "engine/io/reactor.h"
#include "proto/gen/add_partitions_to_txn_request.h"
#include "proto/gen/add_partitions_to_txn_response.h"
#include "proto/gen/end_txn_request.h"
#include "proto/gen/end_txn_response.h"
#include "proto/gen/init_producer_id_request.h"
#include "proto/gen/init_producer_id_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/produce_request.h"
#include "proto/gen/produce_response.h"

enum { BATCH_BYTES = 512 << 10, WAITING_BYTES = 8 << 20 };
// A Kafka broker fetches its first producer ids from the controller when it is asked for one. It takes records without a controller too.
// The limit is a time, since Sluice without a controller takes 5 s to refuse.
enum { PRODUCER_ID_WAIT_MS = 1500 };

struct writer_part {
    struct batch_builder b;
    int32_t sequence;
    int16_t error; // of the last try
    bool sent;
    bool added; // to the open transaction
};

int32_t writer_partition(const uint8_t *key, size_t len, int32_t n)
{
    const uint32_t m = 0x5bd1e995;
    uint32_t h = 0x9747b28c ^ (uint32_t)len;
    size_t at = 0;
    for (; len - at >= 4; at += 4) {
        uint32_t k = le32_load(key + at) * m;
        h = (h * m) ^ ((k ^ (k >> 24)) * m);
    }
    if (len - at >= 3)
        h ^= (uint32_t)key[at + 2] << 16;
    if (len - at >= 2)
        h ^= (uint32_t)key[at + 1] << 8;
    if (len - at >= 1)
        h = (h ^ key[at]) * m;
    h = (h ^ (h >> 13)) * m;
    return (int32_t)((h ^ (h >> 15)) & INT32_MAX) % n;
}

// ---- beginning --------------------------------------------------------------------------------------------------------
static int init_producer(struct writer *w)
{
    struct kp_init_producer_id_request q;
    struct kp_init_producer_id_response r;
    struct arena a;
    w->producer_id = BATCH_NO_PRODUCER_ID;
    w->epoch = BATCH_NO_PRODUCER_EPOCH;
    if (w->acks != -1)
        return 0;
    kp_init_producer_id_request_init(&q);
    q.transactional_id = KP_STR_NULL;
    arena_init(&a, 0);
    uint64_t deadline = io_now_ns(reactor_io(reactor_current())) + PRODUCER_ID_WAIT_MS * MS;
    uint32_t tries = 0;
    int rc;
    do {
        rc = client_ask(w->client, (struct client_to){0}, KEY_INIT_PRODUCER_ID, &q, &r, &a);
    } while (!rc && r.error_code == KERR_COORDINATOR_LOAD_IN_PROGRESS &&
             client_pause(w->client, tries++, deadline));
    arena_free(&a);
    if (rc == -EPROTONOSUPPORT)
        return 0;
    if (!rc && !r.error_code) { // refused: without idempotence, as Java's clients cannot
        w->producer_id = r.producer_id;
        w->epoch = r.producer_epoch;
    }
    return rc;
}

int writer_open(struct writer *w, struct client *c, const char *topic, unsigned codec, int16_t acks)
{
    uint64_t deadline = client_deadline(c);
    *w = (struct writer){.client = c, .topic = topic, .codec = codec, .acks = acks, .last_offset = -1};
    for (uint32_t tries = 0;; tries++) {
        int rc = client_learn_topics(c, &topic, 1);
        const struct client_topic *t = rc ? NULL : client_topic(c, topic);
        if (rc)
            return rc;
        if (t && !t->error && t->parts_n) {
            w->parts_n = t->parts_n;
            break;
        }
        int16_t error = t ? t->error : KERR_UNKNOWN_TOPIC_OR_PARTITION;
        if (error == KERR_UNKNOWN_TOPIC_OR_PARTITION || !kerr_retriable(error) ||
            !client_pause(c, tries, deadline))
            return client_fail(c, error == KERR_UNKNOWN_TOPIC_OR_PARTITION ? -ENOENT : -EIO, "topic %s: %s",
                               topic, kerr_name(error));
    }
    w->parts = calloc((size_t)w->parts_n, sizeof(*w->parts));
    SL_ASSERT(w->parts);
    return init_producer(w);
}

void writer_close(struct writer *w)
{
    for (int32_t i = 0; w->parts && i < w->parts_n; i++)
        batch_builder_destroy(&w->parts[i].b);
    free(w->parts);
    compress_ctx_destroy(&w->pack);
    w->parts = NULL;
}

// ---- transactions -----------------------------------------------------------------------------------------------------
// In the versions before KIP-890, which every broker takes. A step is one request, and returns Kafka's error or -errno.
static int ask_coordinator(struct writer *w, int16_t api, int16_t below, const void *q, void *r,
                           struct arena *a)
{
    struct client_to to = {.route = CLIENT_TXN, .key = w->transactional_id, .below = below};
    return client_ask(w->client, to, api, q, r, a);
}

static int init_transactions(struct writer *w, struct arena *a)
{
    struct kp_init_producer_id_request q;
    struct kp_init_producer_id_response r;
    kp_init_producer_id_request_init(&q);
    q.transactional_id = kp_str_of(w->transactional_id);
    q.transaction_timeout_ms = 60000;
    int rc = ask_coordinator(w, KEY_INIT_PRODUCER_ID, 0, &q, &r, a);
    if (rc)
        return rc;
    w->producer_id = r.producer_id;
    w->epoch = r.producer_epoch;
    return r.error_code;
}

static int add_partitions(struct writer *w, struct arena *a)
{
    struct kp_add_partitions_to_txn_request_add_partitions_to_txn_topic t = {
        .name = kp_str_of(w->topic), .partitions = arena_array(a, (size_t)w->parts_n, sizeof(int32_t))};
    struct kp_add_partitions_to_txn_request q = {.v3_and_below_transactional_id =
                                                     kp_str_of(w->transactional_id),
                                                 .v3_and_below_producer_id = w->producer_id,
                                                 .v3_and_below_producer_epoch = w->epoch,
                                                 .v3_and_below_topics = &t,
                                                 .v3_and_below_topics_n = 1};
    struct kp_add_partitions_to_txn_response r;
    for (int32_t i = 0; i < w->parts_n; i++)
        if (w->parts[i].b.count && !w->parts[i].added)
            t.partitions[t.partitions_n++] = i;
    if (!t.partitions_n)
        return 0;
    int rc = ask_coordinator(w, KEY_ADD_PARTITIONS_TO_TXN, 4, &q, &r, a);
    for (int32_t i = 0; !rc && i < r.results_by_topic_v3_and_below_n; i++)
        for (int32_t k = 0; !rc && k < r.results_by_topic_v3_and_below[i].results_by_partition_n; k++)
            rc = r.results_by_topic_v3_and_below[i].results_by_partition[k].partition_error_code;
    for (int32_t i = 0; !rc && i < t.partitions_n; i++)
        w->parts[t.partitions[i]].added = true;
    return rc;
}

static int end_transaction(struct writer *w, struct arena *a)
{
    struct kp_end_txn_request q = {.transactional_id = kp_str_of(w->transactional_id),
                                   .producer_id = w->producer_id,
                                   .producer_epoch = w->epoch,
                                   .committed = true};
    struct kp_end_txn_response r;
    int rc = ask_coordinator(w, KEY_END_TXN, 5, &q, &r, a);
    return rc ? rc : r.error_code;
}

static int in_transaction(struct writer *w, int (*step)(struct writer *w, struct arena *a))
{
    uint64_t deadline = client_deadline(w->client);
    for (uint32_t tries = 0;; tries++) {
        struct arena a;
        arena_init(&a, 0);
        int rc = step(w, &a);
        arena_free(&a);
        if (rc <= 0)
            return rc;
        int16_t error = (int16_t)rc;
        if ((error != KERR_CONCURRENT_TRANSACTIONS && !kerr_retriable(error)) ||
            !client_pause(w->client, tries, deadline))
            return client_fail(w->client, -EPROTO, "transactional id %s: %s: %s", w->transactional_id,
                               kerr_name(error), kerr_text(error));
    }
}

int writer_init_transactions(struct writer *w, const char *id)
{
    w->transactional_id = id;
    return in_transaction(w, init_transactions);
}

int writer_commit(struct writer *w)
{
    bool open = false;
    int rc = writer_flush(w);
    for (int32_t i = 0; i < w->parts_n; i++) {
        open |= w->parts[i].added;
        w->parts[i].added = false;
    }
    return rc || !open ? rc : in_transaction(w, end_transaction);
}

// ---- sending ----------------------------------------------------------------------------------------------------------
static int finish(struct writer *w, struct writer_part *p, struct kp_records *out)
{
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    const uint8_t *bytes;
    size_t n;
    o.codec = (uint8_t)w->codec;
    o.producer_id = w->producer_id;
    o.producer_epoch = w->epoch;
    o.transactional = w->transactional_id != NULL;
    o.base_sequence = w->producer_id < 0 ? BATCH_NO_SEQUENCE : p->sequence;
    int rc = batch_builder_finish(&p->b, &o, &w->pack, &bytes, &n);
    *out = (struct kp_records){.p = bytes, .n = (int32_t)n};
    return rc;
}

// Whether only the broker's own message says what is wrong.
static bool has_reason(int16_t error)
{
    return error == KERR_POLICY_VIOLATION || error == KERR_INVALID_RECORD || error == KERR_INVALID_TIMESTAMP;
}

// One request to one leader with what waits for it. Sets each partition's error, and *lost if the leader is to be looked up again.
static int send_to(struct writer *w, int32_t leader, const int32_t *leaders, bool *lost)
{
    struct kp_produce_request_topic_produce_data t = {.name = kp_str_of(w->topic)};
    struct kp_produce_request q = {.transactional_id = kp_str_of(w->transactional_id),
                                   .acks = w->acks,
                                   .timeout_ms = 30000,
                                   .topic_data = &t,
                                   .topic_data_n = 1};
    struct kp_produce_response r;
    struct arena a;
    int rc = 0;
    arena_init(&a, 0);
    t.partition_data = arena_array(&a, (size_t)w->parts_n, sizeof(*t.partition_data));
    for (int32_t i = 0; i < w->parts_n && !rc; i++) {
        if (!w->parts[i].b.count || leaders[i] != leader)
            continue;
        struct kp_produce_request_partition_produce_data *d = &t.partition_data[t.partition_data_n++];
        d->index = i;
        rc = finish(w, &w->parts[i], &d->records);
        w->parts[i].sent = true;
        w->parts[i].error = KERR_REQUEST_TIMED_OUT; // unless the answer names it
    }
    struct client_to to = {.route = CLIENT_LEADER,
                           .node = leader,
                           .below = w->transactional_id ? 12 : 13,
                           .once = w->producer_id < 0};
    rc = rc ? rc : client_ask(w->client, to, KEY_PRODUCE, &q, &r, &a);
    for (int32_t i = 0; !rc && r.responses_n == 1 && i < r.responses[0].partition_responses_n; i++) {
        const struct kp_produce_response_partition_produce_response *p =
            &r.responses[0].partition_responses[i];
        if (p->index >= 0 && p->index < w->parts_n)
            w->parts[p->index].error = p->error_code == KERR_DUPLICATE_SEQUENCE_NUMBER ? 0 : p->error_code;
        if (!p->error_code) {
            w->last_partition = p->index;
            w->last_offset = p->base_offset;
        } else if (has_reason(p->error_code)) {
            struct kp_str why =
                p->error_message.n > 0 ? p->error_message : kp_str_of(kerr_text(p->error_code));
            (void)snprintf(w->reason, sizeof(w->reason), "%.*s", why.n, why.p);
        }
    }
    arena_free(&a);
    *lost |= rc == -EAGAIN;
    return rc == -EAGAIN ? 0 : rc;
}

static void acknowledged(struct writer *w, struct writer_part *p)
{
    w->records += (uint64_t)p->b.count;
    p->sequence = batch_sequence_add(p->sequence, p->b.count);
    batch_builder_reset(&p->b);
    p->sent = false;
}

static int send_all(struct writer *w);

// Whether an error may be due to one record of a batch, so that the others can be sent without it.
static bool is_of_a_record(const struct writer *w, int16_t error)
{
    return error == KERR_MESSAGE_TOO_LARGE || error == KERR_RECORD_LIST_TOO_LARGE ||
           (w->rejected && error == KERR_INVALID_RECORD);
}

static int reject(struct writer *w, struct writer_part *p)
{
    int rc =
        p->error == KERR_INVALID_RECORD
            ? client_fail(w->client, -EPROTO,
                          "topic %s rejects a record as invalid; a compacted topic needs a key", w->topic)
            : client_fail(w->client, -EMSGSIZE,
                          "a record of %zu bytes is too large for topic %s: raise its max.message.bytes",
                          batch_builder_size(&p->b) - BATCH_HEADER_SIZE, w->topic);
    if (!w->rejected)
        return rc;
    w->rejected(client_error(w->client));
    batch_builder_reset(&p->b);
    p->sent = false;
    return 0;
}

// A batch that the topic does not take: its first half, then the rest. One record alone is too large.
static int halve(struct writer *w, int32_t partition)
{
    struct writer_part *p = &w->parts[partition];
    struct batch_builder whole = p->b;
    int32_t n = whole.count, done = 0;
    int rc = 0;
    if (n == 1)
        return reject(w, p);
    p->b = (struct batch_builder){0};
    p->sent = false;
    struct record_iter it;
    struct record r;
    record_iter_init(&it, whole.buf + BATCH_HEADER_SIZE, whole.len - BATCH_HEADER_SIZE, n);
    while (!rc && record_iter_next(&it, &r) == 1) {
        struct record_header *h = calloc((size_t)r.header_count + 1, sizeof(*h));
        const uint8_t *at = r.headers;
        size_t k = 0;
        SL_ASSERT(h);
        while (record_header_next(&r, &at, &h[k]))
            k++;
        rc = batch_builder_append(&p->b, whole.base_timestamp + r.timestamp_delta, r.key, r.value, h, k);
        free(h);
        if (!rc && (++done == n / 2 || done == n))
            rc = send_all(w);
    }
    batch_builder_destroy(&whole);
    return rc;
}

// Sends everything once, and again what has moved. 0: all of it is acknowledged.
static int send_all(struct writer *w)
{
    uint64_t deadline = client_deadline(w->client);
    int32_t *leaders = calloc((size_t)w->parts_n, sizeof(*leaders));
    bool learn = false;
    int rc = 0;
    SL_ASSERT(leaders);
    for (uint32_t tries = 0;; tries++) {
        bool left = false, lost = false;
        if (learn)
            rc = client_learn_topics(w->client, &w->topic, 1);
        const struct client_topic *t = client_topic(w->client, w->topic);
        for (int32_t i = 0; i < w->parts_n; i++)
            leaders[i] = t && i < t->parts_n ? t->leaders[i] : -1;
        for (int32_t i = 0; i < w->parts_n; i++)
            w->parts[i].sent = false;
        for (int32_t i = 0; i < w->parts_n && !rc; i++)
            if (w->parts[i].b.count && leaders[i] >= 0 && !w->parts[i].sent)
                rc = send_to(w, leaders[i], leaders, &lost);
        for (int32_t i = 0; i < w->parts_n && !rc; i++)
            if (w->parts[i].b.count && w->parts[i].sent && !w->parts[i].error)
                acknowledged(w, &w->parts[i]);
        for (int32_t i = 0; i < w->parts_n && !rc; i++) {
            struct writer_part *p = &w->parts[i];
            if (p->b.count && p->sent && is_of_a_record(w, p->error))
                rc = halve(w, i);
            else if (p->b.count && p->sent && !kerr_retriable(p->error))
                rc = client_fail(w->client, -EPROTO, "%s-%d: %s: %s", w->topic, i, kerr_name(p->error),
                                 has_reason(p->error) ? w->reason : kerr_text(p->error));
            left |= p->b.count > 0;
        }
        if (rc || !left)
            break;
        learn = true;
        if (!client_pause(w->client, tries, deadline)) {
            rc = lost ? -ETIMEDOUT
                      : client_fail(w->client, -ETIMEDOUT,
                                    "topic %s: not everything was acknowledged in time", w->topic);
            break;
        }
    }
    free(leaders);
    return rc;
}

int writer_flush(struct writer *w)
{
    int rc = w->waiting && w->transactional_id ? in_transaction(w, add_partitions) : 0;
    rc = !rc && w->waiting ? send_all(w) : rc;
    w->waiting = 0;
    w->sticky = (w->sticky + 1) % SL_MAX(w->parts_n, 1);
    return rc;
}

int writer_refresh(struct writer *w)
{
    int rc = writer_flush(w);
    rc = rc ? rc : client_learn_topics(w->client, &w->topic, 1);
    const struct client_topic *t = rc ? NULL : client_topic(w->client, w->topic);
    if (!t || t->parts_n <= w->parts_n)
        return rc;
    w->parts = realloc(w->parts, (size_t)t->parts_n * sizeof(*w->parts));
    SL_ASSERT(w->parts);
    for (; w->parts_n < t->parts_n; w->parts_n++)
        w->parts[w->parts_n] = (struct writer_part){0};
    return 0;
}

int writer_add(struct writer *w, int32_t partition, int64_t timestamp, struct record_bytes key,
               struct record_bytes value, const struct record_header *headers, size_t headers_n)
{
    if (partition >= w->parts_n)
        return client_fail(w->client, -ENOENT, "topic %s has no partition %d, only %d", w->topic, partition,
                           w->parts_n);
    if (partition < 0)
        partition = key.len >= 0 ? writer_partition(key.p, (size_t)key.len, w->parts_n) : w->sticky;
    struct writer_part *p = &w->parts[partition];
    size_t before = p->b.count ? batch_builder_size(&p->b) : 0;
    size_t more = (size_t)SL_MAX(key.len, 0) + (size_t)SL_MAX(value.len, 0);
    int rc = 0;
    if (before && before + more > BATCH_BYTES) {
        rc = writer_flush(w);
        before = 0;
    }
    rc = rc ? rc : batch_builder_append(&p->b, timestamp, key, value, headers, headers_n);
    if (rc)
        return rc == -EFBIG || rc == -ENOMEM
                   ? client_fail(w->client, rc, "a record of %zu bytes is too large", more)
                   : rc;
    w->waiting += batch_builder_size(&p->b) - before;
    return w->waiting > WAITING_BYTES ? writer_flush(w) : 0;
}
