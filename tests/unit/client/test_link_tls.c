// The TLS of a link between nodes, against OpenSSL's own server.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/base/rand.h"
#include "engine/client/link_private.h"
#include "engine/client/security.h"
#include "tests/unit/auth/made_keys.h"

#include <openssl/ssl.h>

enum { STREAM = 1 << 20, LIMIT = 50000, RECORD = 16 << 10 };

struct pair {
    struct link_tls *link;
    SSL *server;
    uint32_t updates;
    size_t read;
    uint8_t sent[STREAM], got[STREAM];
};

// NOLINTNEXTLINE(bugprone-easily-swappable-parameters): OpenSSL's signature
static void count_updates(int sent, int version, int type, const void *message, size_t n, SSL *ssl,
                          void *pair)
{
    const uint8_t *m = message;
    if (sent || type != SSL3_RT_HANDSHAKE || m[0] != SSL3_MT_KEY_UPDATE)
        return;
    assert_int_equal(m[n - 1], SSL_KEY_UPDATE_NOT_REQUESTED);
    ((struct pair *)pair)->updates++;
}

// Each side gets what the other has sent.
static void exchange(struct pair *p)
{
    char why[LINK_SAID_MAX];
    uint8_t none;
    size_t n = 0;
    assert_int_equal(link_tls_open(p->link, &none, 1, why, sizeof(why)), 0);
    for (struct iovec out; (out = link_tls_sealed(p->link)).iov_len; link_tls_sent(p->link, out.iov_len))
        assert_int_equal(BIO_write(SSL_get_rbio(p->server), out.iov_base, (int)out.iov_len), out.iov_len);
    while (p->read < STREAM && SSL_read_ex(p->server, p->got + p->read, STREAM - p->read, &n) == 1)
        p->read += n;
    struct iovec in = link_tls_room(p->link);
    if (BIO_read_ex(SSL_get_wbio(p->server), in.iov_base, in.iov_len, &n) == 1)
        link_tls_received(p->link, n);
}

static struct link_security *security_new(struct config *cfg, struct keystore *ks)
{
    static const char *const pairs[] = {"listeners=SSL://127.0.0.1:9093", "log.dirs=/tmp/none",
                                        "security.inter.broker.protocol=SSL",
                                        "sluice.tls.key.update.bytes=50000"};
    struct link_security *s = NULL;
    char err[600], path[MADE_PATH];
    made_pem(ks, NULL, path);
    assert_int_equal(config_set(cfg, "ssl.keystore.location", path, CFG_FROM_FILE, err, sizeof(err)), 0);
    for (size_t i = 0; i < SL_ARRAY_LEN(pairs); i++)
        assert_int_equal(config_set_pair(cfg, pairs[i], CFG_FROM_COMMAND_LINE, err, sizeof(err)), 0);
    if (config_finish(cfg, err, sizeof(err)) ||
        link_security_of_node(cfg, cfg_inter_broker(cfg), &s, err, sizeof(err)))
        fail_msg("%s", err);
    SSL_CTX *client = SSL_CTX_new(TLS_client_method());
    link_security_use_tls(s, client);
    SSL_CTX_free(client);
    return s;
}

static uint32_t updates_in_stream(int version)
{
    struct config *cfg = config_new();
    struct keystore ks = made_keystore();
    struct link_security *security = security_new(cfg, &ks);
    SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());
    struct pair *p = calloc(1, sizeof(*p));
    struct sl_rand r;
    sl_rand_seed(&r, (uint64_t)version);
    sl_rand_bytes(&r, p->sent, STREAM);
    assert_int_equal(SSL_CTX_use_cert_and_key(ctx, ks.cert, ks.key, ks.chain, 1), 1);
    SSL_CTX_set_max_proto_version(ctx, version);
    SSL_CTX_set_msg_callback(ctx, count_updates);
    SSL_CTX_set_msg_callback_arg(ctx, p);
    p->link = link_tls_new(security, "localhost");
    p->server = SSL_new(ctx);
    SSL_set_bio(p->server, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_set_accept_state(p->server);
    for (size_t at = 0, rounds = 0; p->read < STREAM; rounds++) {
        size_t most = 1 + (size_t)sl_rand_below(&r, 400000);
        assert_true(rounds < 1000);
        if (link_tls_ready(p->link))
            at += link_tls_seal(p->link, &(struct iovec){p->sent + at, SL_MIN(most, STREAM - at)}, 1);
        exchange(p);
    }
    assert_memory_equal(p->got, p->sent, STREAM);
    uint32_t updates = p->updates;
    link_tls_free(p->link);
    SSL_free(p->server);
    SSL_CTX_free(ctx);
    free(p);
    keystore_free(&ks);
    link_security_free(security);
    config_free(cfg);
    return updates;
}

static void test_key_updates(void **state)
{
    assert_in_range(updates_in_stream(TLS1_3_VERSION), STREAM / (LIMIT + RECORD), STREAM / LIMIT);
    assert_int_equal(updates_in_stream(TLS1_2_VERSION), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_key_updates)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
