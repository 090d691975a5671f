// One TLS connection over a played socket: whatever the pieces are in which bytes arrive and leave, both sides read what the other
// one wrote, and a send is done when all of it has left.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine/config/config.h"
#include "engine/base/err.h"
#include "engine/base/rand.h"
#include "net/tls/tls_private.h"
#include "net/wire.h"
#include "tests/unit/auth/made_keys.h"
#include "tests/unit/base/sample.h"

#include <errno.h>
#include <openssl/ssl.h>
#include <semaphore.h>

enum { STREAM = 600000, PIECES = 40 };

// ---- a socket whose peer is OpenSSL's own client ---------------------------------------------------------------------------
struct play {
    struct io io;
    struct wire w;
    struct sl_rand r;
    SSL *client;
    struct io_op *op; // the send under way
    struct iovec iov;
    struct io_op asked;
    int32_t result;
    bool done, shut;
    uint32_t idle;
};

static void on_send(struct io *io, struct io_op *op, io_sock s, const struct iovec *iov, uint32_t n,
                    uint32_t fl)
{
    struct play *p = SL_CONTAINER_OF(io, struct play, io);
    assert_null(p->op);
    assert_int_equal(n, 1);
    p->op = op;
    p->iov = *iov;
}

static void on_shutdown(struct io *io, io_sock s)
{
    SL_CONTAINER_OF(io, struct play, io)->shut = true;
}

static uint64_t clock_ns;
static sem_t bell, go_on;

static uint64_t on_now(struct io *io)
{
    return clock_ns;
}

static void on_doorbell(struct io *from, struct io *to)
{
    sem_post(&bell);
}

static const struct io_vtable vt = {
    .now_ns = on_now, .doorbell = on_doorbell, .name = "play", .send = on_send, .shutdown = on_shutdown};

static void on_idle(struct wire *w)
{
    SL_CONTAINER_OF(w, struct play, w)->idle++;
}

static void on_done(struct io_op *op, int32_t res)
{
    struct play *p = SL_CONTAINER_OF(op, struct play, asked);
    assert_false(p->done);
    p->done = true;
    p->result = res;
}

// The kernel takes some of what it was given.
static void take_some(struct play *p)
{
    struct io_op *op = p->op;
    if (!op)
        return;
    size_t n = 1 + (size_t)sl_rand_below(&p->r, p->iov.iov_len);
    assert_int_equal(BIO_write(SSL_get_rbio(p->client), p->iov.iov_base, (int)n), (int)n);
    p->op = NULL;
    op->done(op, p->shut ? -EPIPE : (int32_t)n);
}

static bool no_more(struct tls_in *in)
{
    return false;
}

// What the client has sent arrives, in one piece or less. Returns what the server read; what it got goes to `out`.
static int32_t arrive(struct play *p, uint8_t *out, uint32_t cap)
{
    uint8_t sealed[20000];
    int n = BIO_read(SSL_get_wbio(p->client), sealed, 1 + (int)sl_rand_below(&p->r, sizeof(sealed)));
    struct tls_in in = {.p = sealed, .n = (uint32_t)SL_MAX(n, 0), .next = no_more};
    uint32_t got = 0;
    while (in.n || tls_pending(p->w.tls)) {
        int32_t k = tls_open(&p->w, &in, out + got, 1 + (uint32_t)sl_rand_below(&p->r, cap - got));
        if (k <= 0 && k != -EAGAIN && k != TLS_READY)
            return k;
        got += (uint32_t)SL_MAX(k, 0);
    }
    return got ? (int32_t)got : -EAGAIN;
}

static struct tls_listeners *listeners_with(struct config **cfg, const char *setting)
{
    const char *const pairs[] = {"listeners=SSL://127.0.0.1:9093,OTHER://127.0.0.1:9094",
                                 "log.dirs=/tmp/none", "listener.security.protocol.map=SSL:SSL,OTHER:SSL",
                                 "security.inter.broker.protocol=SSL", setting};
    struct keystore ks = made_keystore();
    struct tls_listeners *all;
    char err[600], path[MADE_PATH];
    *cfg = config_new();
    made_pem(&ks, NULL, path);
    keystore_free(&ks);
    assert_int_equal(config_set(*cfg, "ssl.keystore.location", path, CFG_FROM_FILE, err, sizeof(err)), 0);
    for (size_t i = 0; i < SL_ARRAY_LEN(pairs); i++)
        assert_int_equal(config_set_pair(*cfg, pairs[i], CFG_FROM_COMMAND_LINE, err, sizeof(err)), 0);
    if (config_finish(*cfg, err, sizeof(err)) || tls_listeners_load(*cfg, NULL, &all, err, sizeof(err)))
        fail_msg("%s", err);
    return all;
}

static struct tls_listeners *listeners_new(struct config **cfg)
{
    return listeners_with(cfg, "sluice.tls.threads=1");
}

static struct play *play_new(struct tls_listener *server, SSL_CTX *client, uint64_t seed)
{
    struct play *p = calloc(1, sizeof(*p));
    p->io.vt = &vt;
    p->w = (struct wire){.io = &p->io, .tls = tls_new(server, NULL, 7), .idle = on_idle};
    sl_rand_seed(&p->r, seed);
    p->client = SSL_new(client);
    SSL_set_bio(p->client, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_set_connect_state(p->client);
    return p;
}

static void play_free(struct play *p)
{
    tls_free(p->w.tls);
    SSL_free(p->client);
    free(p);
}

static void shake(struct play *p)
{
    uint8_t out[1];
    assert_int_equal(tls_shakes_since(p->w.tls), 7);
    for (int i = 0; i < 100000 && (SSL_do_handshake(p->client) != 1 || tls_shakes_since(p->w.tls) || p->op);
         i++) {
        assert_int_equal(arrive(p, out, 1), -EAGAIN);
        take_some(p);
    }
    assert_int_equal(tls_shakes_since(p->w.tls), 0);
    assert_false(tls_busy(p->w.tls));
    assert_true(p->idle > 0);
}

static void to_server(struct play *p, const uint8_t *data)
{
    uint8_t *got = malloc(STREAM);
    uint32_t sent = 0, n = 0;
    while (n < STREAM) {
        uint32_t k = SL_MIN((uint32_t)(STREAM - sent), 1 + (uint32_t)sl_rand_below(&p->r, 50000));
        size_t done = 0;
        if (k)
            assert_int_equal(SSL_write_ex(p->client, data + sent, k, &done), 1);
        sent += (uint32_t)done;
        int32_t r = arrive(p, got + n, STREAM - n);
        assert_true(r > 0 || r == -EAGAIN);
        n += (uint32_t)SL_MAX(r, 0);
    }
    assert_memory_equal(got, data, STREAM);
    free(got);
}

static void to_client(struct play *p, uint8_t *data)
{
    uint8_t *got = malloc(STREAM);
    size_t sent = 0, n = 0;
    while (n < STREAM) {
        struct iovec iov[PIECES];
        uint32_t k = 0;
        for (size_t at = sent; k < PIECES && at < STREAM; at += iov[k++].iov_len)
            iov[k] = (struct iovec){
                data + at,
                1 + (size_t)sl_rand_below(&p->r, SL_MIN((size_t)STREAM - at, (size_t)1 << (k % 17)))};
        if (k) {
            p->done = false;
            p->asked.done = on_done;
            tls_send(&p->w, &p->asked, iov, k);
        }
        while (k && !p->done)
            take_some(p);
        sent += k ? (size_t)p->result : 0;
        assert_null(p->op); // all has left
        size_t r = 0;
        while (SSL_read_ex(p->client, got + n, STREAM - n, &r) == 1)
            n += r;
    }
    assert_int_equal(n, STREAM);
    assert_memory_equal(got, data, STREAM);
    free(got);
}

static void test_pieces(void **state)
{
    struct config *cfg;
    struct tls_listeners *all = listeners_new(&cfg);
    uint8_t *data = malloc(STREAM), out[8];
    for (uint64_t seed = 1; seed <= sample_of(2, 12); seed++) {
        SSL_CTX *client = SSL_CTX_new(TLS_client_method());
        if (seed % 2)
            SSL_CTX_set_max_proto_version(client, TLS1_2_VERSION);
        struct play *p = play_new(tls_listener(all, "SSL"), client, seed);
        sl_rand_bytes(&p->r, data, STREAM);
        shake(p);
        to_server(p, data);
        to_client(p, data);
        if (!(seed % 2))
            assert_int_equal(SSL_key_update(p->client, SSL_KEY_UPDATE_REQUESTED), 1);
        to_server(p, data);
        to_client(p, data);
        assert_true(SSL_shutdown(p->client) >= 0);
        int32_t r = -EAGAIN;
        while (r == -EAGAIN)
            r = arrive(p, out, sizeof(out));
        assert_int_equal(r, 0); // it has said that it ends
        play_free(p);
        SSL_CTX_free(client);
    }
    free(data);
    tls_listeners_free(all);
    config_free(cfg);
}

// A peer that does not speak TLS is sent nothing; one that breaks off is an error, not a wait.
static void test_strangers(void **state)
{
    struct config *cfg;
    struct tls_listeners *all = listeners_new(&cfg);
    SSL_CTX *client = SSL_CTX_new(TLS_client_method());
    uint8_t frame[] = {0, 0, 0, 20, 0, 18}, junk[] = {0x16, 3, 1, 0, 4, 1, 2, 3, 4}, out[8];
    struct tls_in in = {.p = frame, .n = sizeof(frame), .next = no_more};
    struct play *p = play_new(tls_listener(all, "SSL"), client, 1);
    assert_int_equal(tls_open(&p->w, &in, out, sizeof(out)), -ENOMSG);
    assert_null(p->op);
    play_free(p);
    p = play_new(tls_listener(all, "SSL"), client, 1);
    in = (struct tls_in){.p = junk, .n = sizeof(junk), .next = no_more};
    assert_int_equal(tls_open(&p->w, &in, out, sizeof(out)), -EPROTO);
    assert_non_null(p->op); // an alert
    play_free(p);
    assert_null(tls_listener(all, "PLAINTEXT"));
    SSL_CTX_free(client);
    tls_listeners_free(all);
    config_free(cfg);
}

// Each request for new keys is answered: a peer that reads none of the answers does not fill memory with them.
static void test_asks_and_never_reads(void **state)
{
    struct config *cfg;
    struct tls_listeners *all = listeners_new(&cfg);
    SSL_CTX *client = SSL_CTX_new(TLS_client_method());
    struct play *p = play_new(tls_listener(all, "SSL"), client, 3);
    uint8_t out[64];
    int32_t r = 0;
    uint32_t asked = 0;
    shake(p);
    for (; r >= 0 || r == -EAGAIN; asked++) {
        size_t n;
        assert_true(asked < 100000);
        assert_int_equal(SSL_key_update(p->client, SSL_KEY_UPDATE_REQUESTED), 1);
        assert_int_equal(SSL_write_ex(p->client, "x", 1, &n), 1);
        r = arrive(p, out, sizeof(out));
    }
    assert_int_equal(r, -EPROTO);
    assert_true(asked > 1000);
    play_free(p);
    SSL_CTX_free(client);
    tls_listeners_free(all);
    config_free(cfg);
}

static void hold_up(struct offload_job *j)
{
    sem_wait(&go_on);
}

static void held_up(struct offload_job *j) {}

// Behind a long line: time in it does not count against a client, and nothing is signed for one that has left.
static void test_waiting_for_the_thread(void **state)
{
    struct config *cfg;
    struct tls_listeners *all = listeners_new(&cfg);
    struct tls_listener *l = tls_listener(all, "SSL");
    SSL_CTX *client = SSL_CTX_new(TLS_client_method());
    struct play *both[] = {play_new(l, client, 1), play_new(l, client, 2)}, *stays = both[0],
                *leaves = both[1];
    struct offload_job line = {.work = hold_up, .done = held_up};
    struct offload_inbox inbox;
    uint8_t hello[4096], out[1];
    sem_init(&bell, 0, 0);
    sem_init(&go_on, 0, 0);
    offload_inbox_init(&inbox, &stays->io);
    offload_submit(l->handshakes, &inbox, &line);
    for (int i = 0; i < 2; i++) {
        both[i]->w.tls->shake->inbox = &inbox;
        assert_int_equal(SSL_do_handshake(both[i]->client), -1);
        struct tls_in in = {hello, (uint32_t)BIO_read(SSL_get_wbio(both[i]->client), hello, sizeof(hello)),
                            no_more};
        assert_int_equal(tls_open(&both[i]->w, &in, out, 1), -EAGAIN);
        assert_true(tls_busy(both[i]->w.tls) && !tls_shakes_since(both[i]->w.tls));
    }
    tls_bye(&leaves->w);
    clock_ns += 1000;
    sem_post(&go_on);
    while (inbox.expected && sem_wait(&bell) == 0)
        offload_drain(&inbox);
    assert_true(stays->op && !leaves->op && !tls_busy(leaves->w.tls));
    assert_int_equal(tls_shakes_since(stays->w.tls), 1007);
    play_free(stays);
    play_free(leaves);
    SSL_CTX_free(client);
    tls_listeners_free(all);
    config_free(cfg);
}

static sem_t begun;

static void begin_and_hold_up(struct offload_job *j)
{
    sem_post(&begun);
    hold_up(j);
}

static bool begins(void)
{
    struct timespec limit = {.tv_sec = time(NULL) + 20};
    return sem_timedwait(&begun, &limit) == 0;
}

// Each listener has threads of its own, by default half as many as there are reactors.
static void test_threads_of_listeners(void **state)
{
    enum { THREADS = 3 };
    struct config *cfg;
    struct tls_listeners *all = listeners_with(&cfg, "sluice.reactors=5");
    struct offload_job jobs[2 * THREADS];
    struct offload_inbox inbox;
    struct io io = {.vt = &vt};
    bool at_once = true;
    sem_init(&bell, 0, 0);
    sem_init(&go_on, 0, 0);
    sem_init(&begun, 0, 0);
    offload_inbox_init(&inbox, &io);
    for (size_t i = 0; i < SL_ARRAY_LEN(jobs) && at_once; i++) {
        jobs[i] = (struct offload_job){.work = begin_and_hold_up, .done = held_up};
        offload_submit(tls_listener(all, i < THREADS ? "SSL" : "OTHER")->handshakes, &inbox, &jobs[i]);
        at_once = begins();
    }
    for (size_t i = 0; i < SL_ARRAY_LEN(jobs); i++)
        sem_post(&go_on);
    while (inbox.expected && sem_wait(&bell) == 0)
        offload_drain(&inbox);
    tls_listeners_free(all);
    config_free(cfg);
    assert_true(at_once);
}

// NOLINTNEXTLINE(bugprone-easily-swappable-parameters): OpenSSL's signature
static void count_updates(int sent, int version, int type, const void *message, size_t n, SSL *ssl,
                          void *count)
{
    const uint8_t *m = message;
    if (sent || type != SSL3_RT_HANDSHAKE || m[0] != SSL3_MT_KEY_UPDATE)
        return;
    assert_int_equal(m[n - 1], SSL_KEY_UPDATE_NOT_REQUESTED);
    ++*(uint32_t *)count;
}

// One send may exceed the limit, and no more. TLS 1.2 goes on without updates.
static void test_key_updates(void **state)
{
    enum { LIMIT = 100000, SEND_MAX = 128 << 10, ROUNDS = 5 };
    struct config *cfg;
    struct tls_listeners *all = listeners_with(&cfg, "sluice.tls.key.update.bytes=100000");
    uint8_t *data = malloc(STREAM);
    for (uint64_t seed = 1; seed <= sample_of(2, 12); seed++) {
        SSL_CTX *client = SSL_CTX_new(TLS_client_method());
        uint32_t updates = 0;
        SSL_CTX_set_max_proto_version(client, seed % 2 ? TLS1_2_VERSION : TLS1_3_VERSION);
        SSL_CTX_set_msg_callback(client, count_updates);
        SSL_CTX_set_msg_callback_arg(client, &updates);
        struct play *p = play_new(tls_listener(all, "SSL"), client, seed);
        sl_rand_bytes(&p->r, data, STREAM);
        shake(p);
        for (int i = 0; i < ROUNDS; i++) {
            to_client(p, data);
            to_server(p, data);
        }
        if (seed % 2)
            assert_int_equal(updates, 0);
        else
            assert_in_range(updates, ROUNDS * STREAM / (LIMIT + SEND_MAX), ROUNDS * STREAM / LIMIT);
        play_free(p);
        SSL_CTX_free(client);
    }
    free(data);
    tls_listeners_free(all);
    config_free(cfg);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_pieces),
                                       cmocka_unit_test(test_strangers),
                                       cmocka_unit_test(test_waiting_for_the_thread),
                                       cmocka_unit_test(test_asks_and_never_reads),
                                       cmocka_unit_test(test_threads_of_listeners),
                                       cmocka_unit_test(test_key_updates)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
