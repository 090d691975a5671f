// What a broker may send to a client: the bytes arrive in pieces as the first ones say, while requests are under way. Whatever
// comes, each request ends once and the connection closes.
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "engine/client/ask.h"
#include "engine/io/fiber.h"
#include "proto/gen/all.h"
#include "proto/gen/keys.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { PENDING = 16, ASKS = 3 };

// An io whose socket receives the input, piece by piece, and takes whatever is sent.
static struct {
    struct io io;
    struct io_op *ops[PENDING];
    int32_t results[PENDING];
    uint32_t n;
    const uint8_t *data;
    size_t left, piece;
    uint64_t now;
    bool shut;
} world;

static void finish(struct io_op *op, int32_t res)
{
    SL_ASSERT(world.n < PENDING);
    world.ops[world.n] = op;
    world.results[world.n++] = res;
}

static void on_connect(struct io *io, struct io_op *op, const char *host, uint16_t port)
{
    finish(op, 1);
}

static void on_recv(struct io *io, struct io_op *op, io_sock s, void *buf, uint32_t len, bool all)
{
    size_t n = SL_MIN(SL_MIN(world.left, world.piece), (size_t)len);
    if (n)
        memcpy(buf, world.data, n);
    world.data += n;
    world.left -= n;
    finish(op, world.shut ? 0 : (int32_t)n); // 0: the end
}

static void on_send(struct io *io, struct io_op *op, io_sock s, const struct iovec *iov, uint32_t n,
                    uint32_t fl)
{
    size_t bytes = 0;
    for (uint32_t i = 0; i < n; i++)
        bytes += iov[i].iov_len;
    finish(op, world.shut ? -EPIPE : (int32_t)bytes);
}

static void on_shutdown(struct io *io, io_sock s)
{
    world.shut = true;
}

static void on_close(struct io *io, struct io_op *op, io_sock s)
{
    finish(op, 0);
}

static void on_cancel(struct io *io, struct io_op *op) {}

static uint64_t on_now(struct io *io)
{
    return world.now += 1000;
}

static int64_t on_wall(struct io *io)
{
    return 1769860800000;
}

static int on_poll(struct io *io, uint64_t wait)
{
    uint32_t n = world.n;
    struct io_op *ops[PENDING];
    int32_t results[PENDING];
    memcpy(ops, world.ops, sizeof(ops));
    memcpy(results, world.results, sizeof(results));
    world.n = 0;
    for (uint32_t i = 0; i < n; i++)
        ops[i]->done(ops[i], results[i]);
    return (int)n;
}

static void on_doorbell(struct io *from, struct io *to) {}

static const struct io_vtable TABLE = {.name = "fuzz",
                                       .connect = on_connect,
                                       .recv = on_recv,
                                       .send = on_send,
                                       .shutdown = on_shutdown,
                                       .close_sock = on_close,
                                       .cancel = on_cancel,
                                       .now_ns = on_now,
                                       .cpu_ns = on_now,
                                       .wall_ms = on_wall,
                                       .poll = on_poll,
                                       .doorbell = on_doorbell};

static uint32_t ended;

static void done(struct ask *a)
{
    ended++;
}

static void run(void *arg)
{
    struct link l;
    struct ask asks[ASKS];
    struct kp_api_versions_response versions;
    struct kp_metadata_response metadata;
    struct kp_fetch_response fetch;
    struct kp_api_versions_request q0;
    struct kp_metadata_request q1;
    struct kp_fetch_request q2;
    kp_api_versions_request_init(&q0);
    kp_metadata_request_init(&q1);
    kp_fetch_request_init(&q2);
    asks[0] = (struct ask){.done = done, .resp = &versions, .api = KEY_API_VERSIONS, .version = 4};
    asks[1] = (struct ask){.done = done, .resp = &metadata, .api = KEY_METADATA, .version = 12};
    asks[2] = (struct ask){.done = done, .resp = &fetch, .api = KEY_FETCH, .version = 12};
    link_open(&l, reactor_current(), "fuzz", "127.0.0.1", 9092);
    ask_send(&l, &asks[0], &q0);
    ask_send(&l, &asks[1], &q1);
    ask_send(&l, &asks[2], &q2);
    while (!l.broken) // the end of the input breaks it
        fiber_yield();
    link_end(&l);
    SL_ASSERT(ended == ASKS);
    for (uint32_t i = 0; i < ASKS; i++)
        ask_free(&asks[i]);
    *(bool *)arg = true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct reactor_group *group;
    static struct io *io = &world.io;
    bool over = false;
    if (!size)
        return 0;
    world.io.vt = &TABLE;
    if (!group)
        group = reactor_group_create(1, &io, 4, NULL);
    SL_ASSERT(group && world.n == 0);
    world.data = data + 1;
    world.left = size - 1;
    world.piece = 1 + data[0] * 4u;
    world.shut = false;
    ended = 0;
    SL_ASSERT(fiber_spawn(reactor_group_get(group, 0), run, &over, 0));
    reactor_run_until(reactor_group_get(group, 0), &over);
    return 0;
}
