// A large response takes memory only when its caller agrees, and gives it back. Ordinary ones keep their buffer.
#include "script.h"

#include "engine/base/time_units.h"
#include "engine/client/link_large.h"
#include "proto/gen/keys.h"

enum { ORDINARY = 1 << 20, LARGE = 3 << 20, SEEDS = 5 };

// The script's own responses are too small, so this one is sent beside it.
static struct {
    uint8_t bytes[4 + LARGE];
    uint32_t size; // without the length
    struct iovec left;
    struct io_op op;
    struct script_conn *conn;
} response;

static struct {
    struct link link;
    struct link_large_call call;
    struct link_request request;
    uint32_t announcements;
    int result; // 1: under way
} caller;

static void send_rest(struct io_op *op, int32_t res)
{
    if (res < 0 || (size_t)res == response.left.iov_len)
        return;
    response.left =
        (struct iovec){(uint8_t *)response.left.iov_base + res, response.left.iov_len - (size_t)res};
    *op = (struct io_op){.done = send_rest};
    io_send(response.conn->s->sio, op, response.conn->sock, &response.left, 1, 0);
}

static int respond(struct script *s, struct script_call *c)
{
    (void)c;
    be32_store(response.bytes, response.size);
    be32_store(response.bytes + 4, (uint32_t)caller.call.call.correlation);
    response.conn = list_entry(list_first(&s->conns), struct script_conn, node);
    response.left = (struct iovec){response.bytes, 4 + response.size};
    send_rest(&response.op, 0);
    return SCRIPT_SILENCE;
}

static void on_done(struct link_call *c, int rc, const uint8_t *body, uint32_t n)
{
    (void)c;
    caller.result = rc;
    if (rc)
        return;
    assert_int_equal(n, response.size - 4);
    assert_int_equal(memcmp(body, response.bytes + 8, n), 0);
    link_hold(&caller.link);
}

static void on_announce(struct link_large_call *c)
{
    assert_int_equal(c->announced, response.size);
    caller.announcements++;
}

static void let_it_arrive(void)
{
    fiber_sleep(60 * SECOND);
}

static void ask(uint32_t size)
{
    const struct kp_api_versions_request request = {0};
    response.size = size;
    caller.result = 1;
    caller.announcements = 0;
    caller.call = (struct link_large_call){.done = on_done, .announce = on_announce, .ordinary = ORDINARY};
    link_encode(&caller.link, &caller.call.call, &caller.request, KEY_API_VERSIONS, 0, &request);
    link_send_large(&caller.link, &caller.call);
    let_it_arrive();
}

static void ask_ordinary(void)
{
    ask(ORDINARY);
    assert_int_equal(caller.result, 0);
    assert_int_equal(caller.announcements, 0);
    link_resume(&caller.link);
    assert_int_equal(caller.link.in_cap, 4 + ORDINARY);
}

static void ask_large(void)
{
    ask(LARGE);
    assert_int_equal(caller.result, 1);
    assert_int_equal(caller.announcements, 1);
    assert_true(caller.link.in_cap <= 4 + ORDINARY);
}

static int converse(struct script *s)
{
    struct link *l = &caller.link;
    link_open(l, reactor_group_get(s->cg, 0), "test", "127.0.0.1", SCRIPT_PORT);
    ask_ordinary();

    ask_large();
    link_resume(l);
    assert_int_equal(l->in_cap, 4 + LARGE);
    let_it_arrive();
    assert_int_equal(caller.result, 0);
    assert_int_equal(caller.announcements, 1);
    link_resume_and_free(l);
    assert_true(l->in_cap < ORDINARY);
    ask_ordinary();

    ask_large();
    link_close(l);
    assert_int_equal(caller.result, -ECANCELED);
    link_resume(l);
    link_end(l);
    link_request_free(&caller.request);
    return 0;
}

static void test_large_responses(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof(response.bytes); i++)
        response.bytes[i] = (uint8_t)(i % 251);
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct script s;
        script_init(&s, seed);
        s.fn = respond;
        assert_int_equal(script_run(&s, converse, 1000), 0);
        script_free(&s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_large_responses)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
