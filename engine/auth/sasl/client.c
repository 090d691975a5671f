// server.c and server_scram.c describe the messages.
#include "engine/auth/sasl/client.h"

#include "engine/base/base64.h"
#include "engine/auth/sasl/fields_private.h"

#include <strings.h>

enum { ITERATIONS_DIGITS = 6, TOLD_MAX = 400 };

static void scram_first(struct sasl_client *c)
{
    const char *by_token = jaas_find(c->who->options, "", "tokenauth");
    sbuf_puts(&c->auth_message, "n=");
    for (const char *p = c->who->user; *p; p++)
        if (*p == ',' || *p == '=')
            sbuf_printf(&c->auth_message, "=%02X", (unsigned)*p);
        else
            sbuf_putc(&c->auth_message, *p);
    scram_word(NULL, c->nonce);
    sbuf_printf(&c->auth_message, ",r=%s%s", c->nonce,
                by_token && !strcasecmp(by_token, "true") ? ",tokenauth=true" : "");
    sbuf_printf(&c->out, "n,,%s", sbuf_cstr(&c->auth_message));
}

static void bearer_first(struct sasl_client *c, const char *token)
{
    static const char prefix[] = "extension_";
    sbuf_printf(&c->out, "n,,\1auth=Bearer %s\1", token);
    for (const struct jaas_option *o = c->who->options; o; o = o->next)
        if (!strncmp(o->key, prefix, strlen(prefix)))
            sbuf_printf(&c->out, "%s=%s\1", o->key + strlen(prefix), o->value);
    sbuf_putc(&c->out, '\1');
}

void sasl_client_begin(struct sasl_client *c, const struct sasl_identity *who, const char *token)
{
    *c = (struct sasl_client){.who = who};
    if (who->mechanism == SASL_PLAIN)
        sbuf_printf(&c->out, "%c%s%c%s", 0, who->user, 0, who->password);
    else if (who->mechanism == SASL_OAUTHBEARER)
        bearer_first(c, token);
    else
        scram_first(c);
}

void sasl_client_free(struct sasl_client *c)
{
    sbuf_free(&c->out);
    sbuf_free(&c->auth_message);
    scram_salting_end(&c->salting);
}

static enum sasl_step fail(struct sasl_client *c, const char *why)
{
    sbuf_puts(&c->out, why);
    return SASL_FAILED;
}

static enum sasl_step scram_challenged(struct sasl_client *c, struct span message)
{
    struct span rest = message;
    struct span nonce = span_field(&rest, ','), salt = span_field(&rest, ','), count = span_field(&rest, ','),
                theirs = nonce;
    uint8_t bytes[SCRAM_SALT_MAX];
    int32_t iterations = 0;
    ssize_t n = span_skip(&salt, "s=") ? base64_get(BASE64_PADDED, salt.p, salt.n, bytes, sizeof(bytes)) : -1;
    if (n < 0 || !span_skip(&theirs, "r=") || !span_skip(&theirs, c->nonce) ||
        !span_within(theirs, '!', '~') || !span_skip(&count, "i=") || !span_within(count, '0', '9'))
        return fail(c, "the broker's first SCRAM message is malformed");
    for (size_t i = 0; count.n <= ITERATIONS_DIGITS && i < count.n; i++)
        iterations = iterations * 10 + count.p[i] - '0';
    if (iterations < SCRAM_ITERATIONS_MIN) // few would make the password cheap to guess from the proof
        return fail(c, "the broker asks for fewer than 4096 SCRAM iterations, or a million and more");
    sbuf_printf(&c->out, "c=biws,%.*s", (int)nonce.n, nonce.p);
    sbuf_printf(&c->auth_message, ",%.*s,%s", (int)message.n, message.p, sbuf_cstr(&c->out));
    scram_salting_begin(&c->salting, c->who->mechanism, c->who->password, bytes, (size_t)n, iterations);
    return SASL_SALT;
}

void sasl_client_salted(struct sasl_client *c)
{
    enum sasl_mechanism m = c->who->mechanism;
    uint8_t proof[SCRAM_KEY_MAX];
    struct scram_keys keys;
    scram_prove(m, c->salting.salted, &c->auth_message, proof);
    sbuf_puts(&c->out, ",p=");
    base64_put(&c->out, proof, scram_size(m));
    scram_keys_of(m, c->salting.salted, scram_size(m), &keys);
    scram_hmac(m, keys.server, scram_size(m), c->auth_message.data, c->auth_message.len, c->signature);
}

static enum sasl_step scram_signed(struct sasl_client *c, struct span rest)
{
    struct span signature = span_field(&rest, ',');
    uint8_t bytes[SCRAM_KEY_MAX];
    ssize_t n = span_skip(&signature, "v=")
                    ? base64_get(BASE64_PADDED, signature.p, signature.n, bytes, sizeof(bytes))
                    : -1;
    if (n < 0 || !sasl_same_secret(bytes, (size_t)n, c->signature, scram_size(c->who->mechanism)))
        return fail(
            c, "the broker could not prove that it knows the password: it may not be the one that was meant");
    return SASL_DONE;
}

enum sasl_step sasl_client_step(struct sasl_client *c, const void *p, size_t n)
{
    struct span message = {n ? p : "", n};
    sbuf_reset(&c->out);
    c->steps++;
    if (sasl_is_scram((int)c->who->mechanism))
        return c->steps == 1 ? scram_challenged(c, message) : scram_signed(c, message);
    if (c->who->mechanism == SASL_PLAIN || !n)
        return SASL_DONE;
    sbuf_append(&c->out, p, SL_MIN(n, (size_t)TOLD_MAX));
    return SASL_FAILED;
}
