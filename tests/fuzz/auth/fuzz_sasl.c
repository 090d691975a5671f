// The messages of every mechanism, one a line, to a broker's side and to a client's. Nobody comes in, and no broker is believed:
// the input knows no password and no key.
#include "engine/auth/sasl/client.h"
#include "engine/auth/sasl/server.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct sasl_realm *realm(void)
{
    static const char keys[] =
        "{\"keys\":[{\"crv\":\"Ed25519\",\"x\":\"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo\"}]}";
    static const struct jaas_option user = {.key = "b", .value = "with\na line's end"};
    static struct sasl_realm r = {
        .users = &user, .token_secret = "secret", .rules = {.audiences = "a", .subject = "sub"}};
    static char url[64], err[256];
    if (r.issuer)
        return &r;
    int fd = memfd_create("keys", 0);
    SL_ASSERT(write(fd, keys, strlen(keys)) > 0);
    snprintf(url, sizeof(url), "file:/proc/self/fd/%d", fd);
    r.issuer = issuer_start(
        &(struct issuer_config){.endpoint.url = url, .refresh_ms = INT32_MAX, .retry_max_ms = INT32_MAX}, err,
        sizeof(err));
    SL_ASSERT(r.issuer);
    return &r;
}

// In memory of its own, so that a read behind it shows.
static uint8_t *next_line(const uint8_t **p, const uint8_t *end, size_t *n)
{
    const uint8_t *stop = memchr(*p, '\n', (size_t)(end - *p));
    *n = (size_t)((stop ? stop : end) - *p);
    uint8_t *line = memcpy(malloc(*n ? *n : 1), *p, *n);
    *p += *n + (stop != NULL);
    return line;
}

static void to_server(enum sasl_mechanism m, const uint8_t *p, const uint8_t *end)
{
    static const uint8_t zeros[SCRAM_WORD_SEED];
    struct scram_user user = {
        .name = "a", .mechanism = SASL_SCRAM_256, .iterations = 4096, .salt = zeros, .salt_n = 9};
    struct delegation_token token = {.id = "t", .owner = "User:a", .max_ms = 1, .expires_ms = 1};
    struct credentials all = {.users = &user, .users_n = 1, .tokens = &token, .tokens_n = 1};
    struct sasl_server s;
    enum sasl_step step = SASL_MORE;
    credentials_seal(&all);
    sasl_server_init(&s, realm(), m);
    s.nonce_seed = zeros;
    for (size_t n; step == SASL_MORE;) {
        uint8_t *line = next_line(&p, end, &n);
        step = sasl_server_step(&s, &(struct sasl_world){.credentials = &all, .cluster_id = ""}, line, n);
        free(line);
    }
    SL_ASSERT((step == SASL_SALT ? sasl_server_salted(&s) : step) == SASL_FAILED && s.steps <= 2 && s.why &&
              s.out.len);
    sasl_server_free(&s);
}

static void to_client(const uint8_t *p, const uint8_t *end)
{
    struct sasl_identity who = {.mechanism = SASL_SCRAM_256, .user = "a", .password = "b"};
    struct sasl_client c;
    enum sasl_step step = SASL_SALT;
    sasl_client_begin(&c, &who, NULL);
    memcpy(c.nonce, "x", 2);
    for (size_t n; step == SASL_SALT;) {
        uint8_t *line = next_line(&p, end, &n);
        step = sasl_client_step(&c, line, n);
        if (step == SASL_SALT)
            sasl_client_salted(&c);
        free(line);
    }
    SL_ASSERT(step == SASL_FAILED);
    sasl_client_free(&c);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    for (enum sasl_mechanism m = SASL_PLAIN; m < SASL_GSSAPI; m++) // whose messages the library parses
        to_server(m, data, data + size);
    to_client(data, data + size);
    return 0;
}
