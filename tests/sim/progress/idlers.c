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
