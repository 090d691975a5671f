// The clients of a crowd that pause, are slow or vanish. They use bare sockets, because a link always reads. See crowd.h.
#include "tests/sim/progress/client.h"

#include <string.h>

#include "engine/base/bytes.h"
#include "engine/batch/record.h"
#include "proto/gen/list_offsets_request.h"
#include "proto/gen/list_offsets_response.h"

enum { RESPONSE_HEADER_BYTES = 5, SLOW_PIECES = 16, LIST_OFFSETS_VERSION = 7 };

// ---- sockets ----------------------------------------------------------------------------------------------------------------
// After a failure, further transfers do nothing.
struct connection {
    struct crowd_client *client;
    struct io *io;
    struct io_op op;
    struct fiber_wait pending;
    io_sock sock;
    int32_t result;
    bool failed;
};

static void on_done(struct io_op *op, int32_t result)
{
    struct connection *s = SL_CONTAINER_OF(op, struct connection, op);
    s->result = result;
    fiber_wait_done(&s->pending);
}

static struct io_op *begin(struct connection *s)
{
    s->op = (struct io_op){.done = on_done};
    fiber_wait_add(&s->pending, 1);
    return &s->op;
}

static void connect_to(struct connection *s, struct crowd_client *c, int32_t node)
{
    *s = (struct connection){.client = c, .io = reactor_io(c->crowd->reactor)};
    io_connect(s->io, begin(s), crowd_host(c, node), c->crowd->target.port);
    fiber_wait(&s->pending);
    s->sock = s->result;
    s->failed = s->sock < 0;
}

static void reset(struct connection *s)
{
    if (s->sock < 0)
        return;
    io_abort(s->io, s->sock);
    io_close_sock(s->io, begin(s), s->sock);
    fiber_wait(&s->pending);
}

enum direction { SEND, RECEIVE };

static void transfer(struct connection *s, enum direction direction, void *bytes, size_t n)
{
    for (size_t at = 0; at < n && !s->failed; at += (size_t)s->result) {
        struct iovec rest = {(uint8_t *)bytes + at, n - at};
        if (direction == SEND)
            io_send(s->io, begin(s), s->sock, &rest, 1, 0);
        else
            io_recv(s->io, begin(s), s->sock, rest.iov_base, (uint32_t)rest.iov_len);
        fiber_wait(&s->pending);
        s->failed = s->result <= 0;
    }
}

// Pauses for `pause_ms` in the middle of the request.
static void send_request(struct connection *s, int16_t api, int16_t version, const void *request,
                         uint32_t pause_ms)
{
    struct link header = {.client_id = s->client->name};
    struct link_call call;
    struct link_request frame = {0};
    link_encode(&header, &call, &frame, api, version, request);
    uint32_t first = pause_ms ? call.bytes / 2 : 0;
    transfer(s, SEND, frame.buf, first);
    if (pause_ms)
        fiber_sleep(pause_ms * MS);
    transfer(s, SEND, frame.buf + first, call.bytes - first);
    link_request_free(&frame);
}

// Pauses for `pause_ms` before each piece. False if the connection has ended.
static bool receive_response(struct connection *s, int16_t api, int16_t version, void *response,
                             uint32_t pause_ms)
{
    struct crowd_client *c = s->client;
    uint8_t length[4] = {0};
    transfer(s, RECEIVE, length, sizeof(length));
    if (s->failed)
        return false;
    uint32_t n = be32_load(length), piece = pause_ms ? SL_MAX(n / SLOW_PIECES, 512U) : n;
    uint8_t *bytes = crowd_alloc(c, n);
    for (uint32_t at = 0; at < n && !s->failed; at += piece) {
        if (pause_ms)
            fiber_sleep(pause_ms * MS);
        transfer(s, RECEIVE, bytes + at, SL_MIN(piece, n - at));
    }
    n -= RESPONSE_HEADER_BYTES;
    if (!s->failed && kp_message_find(KP_KIND_RESPONSE, api)
                              ->decode(response, bytes + RESPONSE_HEADER_BYTES, n, version, &c->arena) != n)
        run_fail(c->crowd->r, "%s gets a malformed response: api=%s", c->name, kp_api_find(api)->name);
    return !s->failed;
}

// ---- consumers --------------------------------------------------------------------------------------------------------------
static const char *any_topic(struct crowd_client *c)
{
    const struct meta_image *img = c->crowd->target.image(c->crowd->target.arg);
    const char *name =
        img && img->topics_n ? img->topics[sl_rand_below(&c->crowd->rng, img->topics_n)]->name : "";
    return memcpy(crowd_alloc(c, strlen(name) + 1), name, strlen(name) + 1);
}

static void find_log_starts(struct connection *s, int64_t *offsets, uint32_t partitions)
{
    struct kp_list_offsets_request_list_offsets_partition *parts =
        crowd_alloc(s->client, partitions * sizeof(*parts));
    struct kp_list_offsets_request_list_offsets_topic topic = {
        .name = kp_str_of(s->client->is.topic), .partitions = parts, .partitions_n = (int32_t)partitions};
    struct kp_list_offsets_request request = {.replica_id = -1, .topics = &topic, .topics_n = 1};
    struct kp_list_offsets_response response;
    for (int32_t i = 0; i < topic.partitions_n; i++)
        parts[i] = (struct kp_list_offsets_request_list_offsets_partition){
            .partition_index = i, .current_leader_epoch = -1, .timestamp = -2};
    send_request(s, KEY_LIST_OFFSETS, LIST_OFFSETS_VERSION, &request, 0);
    if (!receive_response(s, KEY_LIST_OFFSETS, LIST_OFFSETS_VERSION, &response, 0))
        return;
    for (int32_t i = 0; i < response.topics->partitions_n; i++)
        offsets[response.topics->partitions[i].partition_index] = response.topics->partitions[i].offset;
}

static void fetch(struct crowd_client *c, int32_t node, uint32_t partitions, bool from_log_start)
{
    struct connection s;
    struct kp_fetch_request request;
    struct kp_fetch_response response;
    int64_t *offsets = crowd_alloc(c, partitions * sizeof(*offsets));
    bool slow = c->is.role == &crowd_slow_consumer;
    for (uint32_t i = 0; i < partitions; i++)
        offsets[i] = c->is.offset;
    connect_to(&s, c, node);
    if (from_log_start)
        find_log_starts(&s, offsets, partitions);
    s.failed |= !crowd_make_fetch(c, node, offsets, partitions, &request);
    send_request(&s, KEY_FETCH, CROWD_FETCH_VERSION, &request, 0);
    fiber_sleep(c->is.pause_ms * MS);
    if (c->is.role != &crowd_vanishing_consumer &&
        receive_response(&s, KEY_FETCH, CROWD_FETCH_VERSION, &response, slow ? c->is.pause_ms : 0))
        for (int32_t t = 0; t < response.responses_n; t++)
            for (int32_t i = 0; i < response.responses[t].partitions_n; i++) {
                const struct kp_fetch_response_partition_data *data = &response.responses[t].partitions[i];
                (void)crowd_check_records(c, data, offsets[data->partition_index]);
            }
    reset(&s);
}

static void consumer_round(struct crowd_client *c)
{
    const char *given = c->is.topic;
    c->is.topic = given ? given : any_topic(c);
    const struct meta_topic *t = crowd_topic(c);
    int32_t node = t && t->partitions_n ? t->partitions[(c->index + c->round) % t->partitions_n].leader : -1;
    if (node > 0)
        fetch(c, node, t->partitions_n, !given);
    c->is.topic = given;
    fiber_sleep(sl_rand_below(&c->crowd->rng, 500 * MS));
}

const struct crowd_role crowd_paused_consumer = {"paused-consumer", consumer_round, true};
const struct crowd_role crowd_slow_consumer = {"slow-consumer", consumer_round, true};
const struct crowd_role crowd_vanishing_consumer = {"vanishing-consumer", consumer_round, true};

// ---- a consumer of all that a node has ----------------------------------------------------------------------------------------
enum { WIDE_PARTITIONS = 40, WIDE_FETCHES = 60, WIDE_ERRORS = 12, BY_ID_VERSION = 16, ANY_REPLICA = -2 };

struct wide_reader {
    struct connection connection;
    struct kp_fetch_request request;
    int16_t version;
    uint32_t n;
    struct wide_partition {
        struct kp_str topic;
        struct sl_uuid id;
        int32_t index;
        int64_t offset, next, in_session; // `next` follows the records of the last response
        int16_t error;
        int64_t high_watermark;
    } at[WIDE_PARTITIONS];
};

static uint32_t draw(struct crowd_client *c, uint32_t below)
{
    return (uint32_t)sl_rand_below(&c->crowd->rng, below);
}

// Returns the node whose partitions it has listed, or 0.
static int32_t wide_choose(struct crowd_client *c, struct wide_reader *x)
{
    const struct meta_image *img = c->crowd->target.image(c->crowd->target.arg);
    const struct meta_topic *t = img && img->topics_n ? img->topics[draw(c, img->topics_n)] : NULL;
    int32_t node = t && t->partitions_n ? t->partitions[draw(c, t->partitions_n)].leader : 0;
    for (uint32_t k = 0; node > 0 && k < img->topics_n; k++) {
        t = img->topics[k];
        struct kp_str name = kp_str_of(arena_strndup(&c->arena, t->name, strlen(t->name)));
        for (uint32_t i = 0; i < SL_MIN(t->partitions_n, 8U) && x->n < WIDE_PARTITIONS; i++)
            if (t->partitions[i].leader == node || meta_role_of(&t->partitions[i], node) == META_FOLLOWER)
                x->at[x->n++] = (struct wide_partition){.topic = name, .id = t->id, .index = (int32_t)i};
    }
    return x->n ? node : 0;
}

static void wide_seek_to_end(struct wide_reader *x, struct wide_partition *at)
{
    struct kp_list_offsets_request_list_offsets_partition part = {
        .partition_index = at->index, .current_leader_epoch = -1, .timestamp = -1};
    struct kp_list_offsets_request_list_offsets_topic topic = {
        .name = at->topic, .partitions = &part, .partitions_n = 1};
    struct kp_list_offsets_request request = {.replica_id = ANY_REPLICA, .topics = &topic, .topics_n = 1};
    struct kp_list_offsets_response response;
    send_request(&x->connection, KEY_LIST_OFFSETS, LIST_OFFSETS_VERSION, &request, 0);
    if (receive_response(&x->connection, KEY_LIST_OFFSETS, LIST_OFFSETS_VERSION, &response, 0))
        at->offset = SL_MAX(response.topics->partitions->offset, (int64_t)0);
}

static void wide_take(struct wide_reader *x, const struct kp_fetch_response_fetchable_topic_response *t,
                      const struct kp_fetch_response_partition_data *data)
{
    struct wide_partition *at = x->at;
    while (
        at->index != data->partition_index ||
        !(x->version == BY_ID_VERSION ? sl_uuid_eq(&at->id, &t->topic_id) : kp_str_eq(at->topic, t->topic))) {
        at++;
        SL_ASSERT(at < x->at + x->n);
    }
    x->connection.client->is.topic = at->topic.p; // for a message
    at->next = crowd_check_records(x->connection.client, data, at->offset);
    at->error = data->error_code;
    at->high_watermark = data->high_watermark;
}

// False: the connection or the session has ended.
static bool wide_fetch(struct wide_reader *x, int32_t wait_ms)
{
    struct kp_fetch_request_fetch_topic topics[WIDE_PARTITIONS];
    struct kp_fetch_request_fetch_partition parts[WIDE_PARTITIONS], *p = parts;
    struct kp_fetch_request request = x->request;
    struct kp_fetch_response response;
    request.max_wait_ms = wait_ms;
    request.topics = topics;
    request.topics_n = 0;
    for (struct wide_partition *at = x->at; at < x->at + x->n; at++) {
        at->next = at->offset;
        if (request.session_epoch > 0 && at->in_session == at->offset)
            continue;
        if (!request.topics_n || !kp_str_eq(topics[request.topics_n - 1].topic, at->topic))
            topics[request.topics_n++] = (struct kp_fetch_request_fetch_topic){
                .topic = at->topic, .topic_id = at->id, .partitions = p};
        topics[request.topics_n - 1].partitions_n++;
        kp_fetch_request_fetch_partition_init(p);
        p->partition = at->index;
        p->fetch_offset = at->in_session = at->offset;
        p++->partition_max_bytes = 1 << 17;
    }
    send_request(&x->connection, KEY_FETCH, x->version, &request, 0);
    if (!receive_response(&x->connection, KEY_FETCH, x->version, &response, 0) || response.error_code)
        return false;
    x->request.session_id = response.session_id;
    x->request.session_epoch += response.session_id != 0;
    for (int32_t t = 0; t < response.responses_n; t++)
        for (int32_t i = 0; i < response.responses[t].partitions_n; i++)
            wide_take(x, &response.responses[t], &response.responses[t].partitions[i]);
    return true;
}

// Damage, and a remote store that has to be read again, are not signalled: an idle partition shows them at the next full pass.
static bool may_show_late(const struct crowd_client *c, int16_t error)
{
    return error == KERR_KAFKA_STORAGE_ERROR || (error && c->crowd->r->tiered);
}

// Fetches between two fetches of a new connection, which are not tracked. Returns a bit for each partition without news on which
// those two agree with each other, and not with this one.
static uint64_t wide_compare(struct wide_reader *x, int32_t node)
{
    struct wide_reader before = *x;
    uint64_t stale = 0;
    before.request.session_id = 0;
    before.request.session_epoch = -1;
    before.request.max_bytes = 1;
    connect_to(&before.connection, x->connection.client, node);
    struct wide_reader after = before;
    bool complete = wide_fetch(&before, 0) && wide_fetch(x, 0) && wide_fetch(&after, 0);
    reset(&after.connection);
    for (uint32_t i = 0; complete && i < x->n; i++)
        if (!x->at[i].error && x->at[i].offset >= x->at[i].high_watermark &&
            before.at[i].high_watermark == after.at[i].high_watermark && // -1 with an error
            before.at[i].high_watermark != x->at[i].high_watermark &&
            !may_show_late(x->connection.client, before.at[i].error))
            stale |= UINT64_C(1) << i;
    return stale;
}

// A partition may change and change back during one comparison, and some changes are signalled only after a write.
static void wide_check(struct wide_reader *x, int32_t node)
{
    struct crowd_client *c = x->connection.client;
    uint64_t stale = UINT64_MAX;
    for (int i = 0; i < 4 && (stale &= wide_compare(x, node)); i++)
        fiber_sleep(100 * MS);
    if (!stale)
        return;
    const struct wide_partition *at = &x->at[__builtin_ctzll(stale)];
    run_fail(c->crowd->r, "%s gets a stale response: node=%d partition=%s-%d offset=%lld", c->name, node,
             at->topic.p, at->index, (long long)at->offset);
}

static void wide_round(struct crowd_client *c)
{
    struct wide_reader *x = crowd_alloc(c, sizeof(*x));
    int32_t node;
    do
        fiber_sleep((1 + draw(c, 100)) * MS);
    while (!(node = wide_choose(c, x)) && !c->crowd->dismissed);
    if (!node)
        return;
    kp_fetch_request_init(&x->request);
    x->version = draw(c, 2) ? BY_ID_VERSION : CROWD_FETCH_VERSION;
    x->request.session_epoch = -(int32_t)draw(c, 2);
    x->request.isolation_level = (int8_t)draw(c, 2);
    x->request.min_bytes = draw(c, 4) ? 1 : 5000;
    connect_to(&x->connection, c, node);
    for (uint32_t i = 0, errors = 0; i < WIDE_FETCHES && errors < WIDE_ERRORS && !c->crowd->dismissed; i++) {
        bool error = false;
        if (!wide_fetch(x, i < 5 ? 0 : (int32_t)draw(c, 400))) // tracking starts after a few
            break;
        for (struct wide_partition *at = x->at; at < x->at + x->n; at++) {
            at->offset = i ? at->next : SL_MAX(at->high_watermark, (int64_t)0);
            if (at->error == KERR_OFFSET_OUT_OF_RANGE)
                wide_seek_to_end(x, at);
            else if (!draw(c, 20 * x->n))
                at->offset = draw(c, (uint32_t)SL_MIN(at->offset, (int64_t)INT32_MAX) + 1);
            error |= at->error != 0;
        }
        errors = error ? errors + 1 : 0;
        if (i >= 5 && (error || draw(c, 2)))
            fiber_sleep(draw(c, 5 * i) * MS);
        if (i >= 5 && !draw(c, 6))
            wide_check(x, node);
    }
    reset(&x->connection);
}

const struct crowd_role crowd_wide_consumer = {"wide-consumer", wide_round, true};

// ---- producers --------------------------------------------------------------------------------------------------------------
static void producer_round(struct crowd_client *c)
{
    struct connection s;
    struct kp_produce_request request;
    connect_to(&s, c, crowd_make_produce(c, &BATCH_OPTIONS_DEFAULT, &request));
    for (uint32_t i = 0; i < c->is.in_flight; i++)
        send_request(&s, KEY_PRODUCE, CROWD_PRODUCE_VERSION, &request,
                     c->is.role == &crowd_paused_producer ? c->is.pause_ms : 0);
    fiber_sleep(c->is.pause_ms * MS);
    reset(&s);
}

const struct crowd_role crowd_paused_producer = {"paused-producer", producer_round, true};
const struct crowd_role crowd_vanishing_producer = {"vanishing-producer", producer_round, true};
