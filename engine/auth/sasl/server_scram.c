// This is the broker's side of SCRAM (RFC 5802); see server.h.
//
//   client  n,[a=NAME],n=NAME,r=NONCE[,tokenauth=true]
//   broker  r=NONCE+OURS,s=SALT,i=ITERATIONS
//   client  c=HEADER,r=NONCE+OURS,p=PROOF
//   broker  v=SIGNATURE
//
// Of a user in the metadata log the keys are at hand. Of one in sluice.users, and of a delegation token, the password is: they have
// the salt that an unknown name would get, and are salted at the last step, where the delay of a failure hides the time it takes.
#include "engine/auth/sasl/server_private.h"

#include "engine/base/base64.h"

#include <strings.h>

enum { MESSAGE_MAX = 8 << 10 };

// From what nobody knows before a login, and all nodes do.
static void make_up_salt(struct sasl_server *s, const struct sasl_world *w)
{
    struct scram_usual usual = credentials_usual(s->token.len ? NULL : w->credentials, s->mechanism);
    const char *secret = s->realm->token_secret ? s->realm->token_secret : "";
    uint8_t key[SCRAM_KEY_MAX], bytes[SCRAM_KEY_MAX] = {0};
    size_t size = scram_size(s->mechanism);
    char word[SCRAM_WORD_MAX];
    scram_hmac(s->mechanism, w->cluster_id, strlen(w->cluster_id), secret, strlen(secret), key);
    s->iterations = usual.iterations;
    do {
        key[0]++;
        scram_hmac(s->mechanism, key, size, s->user.data, s->user.len, bytes);
        if (usual.salt_n)
            sbuf_append(&s->salt, bytes, SL_MIN(size, usual.salt_n - s->salt.len));
        else
            sbuf_append(&s->salt, word, scram_word(bytes, word));
    } while (s->salt.len < usual.salt_n && !s->salt.failed);
}

static const struct scram_user *stored_user(const struct sasl_server *s, const struct sasl_world *w)
{
    return s->token.len ? NULL : credentials_user(w->credentials, s->user.data, s->mechanism);
}

static bool read_first(struct sasl_server *s, struct span rest, struct sbuf *acts_for)
{
    const char *begin = rest.p;
    bool by_token = false;
    if (!span_gs2_header(&rest, acts_for))
        return false;
    base64_put(&s->binding, begin, (size_t)(rest.p - begin));
    sbuf_append(&s->auth_message, rest.p, rest.n);
    struct span name = span_field(&rest, ','), nonce = span_field(&rest, ',');
    if (!span_skip(&name, "n=") || !span_name(name, &s->user) || !span_skip(&nonce, "r=") ||
        !span_within(nonce, '!', '~'))
        return false;
    s->client_nonce_n = nonce.n;
    while (rest.p) {
        struct span extension = span_field(&rest, ',');
        if (!span_is_extension(extension))
            return false;
        if (span_skip(&extension, "tokenauth="))
            by_token = extension.n == 4 && !strncasecmp(extension.p, "true", 4);
    }
    return !sbuf_append(&s->nonce, nonce.p, nonce.n) && (!by_token || !sbuf_puts(&s->token, s->user.data));
}

static enum sasl_step first(struct sasl_server *s, const struct sasl_world *w, struct span message)
{
    struct sbuf acts_for = {0};
    char ours[SCRAM_WORD_MAX];
    bool sound = read_first(s, message, &acts_for);
    bool other = sound && acts_for.len && strcmp(acts_for.data, s->user.data) != 0;
    sbuf_free(&acts_for);
    if (!sound)
        return sasl_server_fail(s, "a malformed first message", NULL);
    if (other)
        return sasl_server_fail(s, "the authorization id differs from the user name", SASL_OTHER_ID);
    make_up_salt(s, w); // for everybody: it takes its time
    const struct scram_user *u = stored_user(s, w);
    if (u) {
        sbuf_reset(&s->salt);
        sbuf_append(&s->salt, u->salt, u->salt_n);
        s->iterations = u->iterations;
    }
    sbuf_append(&s->nonce, ours, scram_word(s->nonce_seed, ours));
    sbuf_printf(&s->out, "r=%s,s=", sbuf_cstr(&s->nonce));
    base64_put(&s->out, s->salt.data, s->salt.len);
    sbuf_printf(&s->out, ",i=%d", s->iterations);
    sbuf_printf(&s->auth_message, ",%s,", sbuf_cstr(&s->out));
    return s->nonce.failed || s->out.failed ? sasl_server_fail(s, "out of memory", NULL) : SASL_MORE;
}

// librdkafka before 2.6.1 says its own nonce once more before the whole. Ours is proven either way.
static bool nonce_fits(const struct sasl_server *s, struct span nonce)
{
    return span_is(nonce, s->nonce.data) ||
           (span_skip_bytes(&nonce, s->nonce.data, s->client_nonce_n) && span_is(nonce, s->nonce.data));
}

static bool read_final(struct sasl_server *s, struct span rest)
{
    const char *begin = rest.p;
    struct span binding = span_field(&rest, ','), nonce = span_field(&rest, ','),
                proof = span_field(&rest, ',');
    while (rest.p && span_is_extension(proof))
        proof = span_field(&rest, ',');
    // biws is n,, which some clients say whatever their header was
    if (!span_skip(&binding, "c=") || !(span_is(binding, "biws") || span_is(binding, sbuf_cstr(&s->binding))))
        return false;
    if (rest.p || !span_skip(&nonce, "r=") || !nonce_fits(s, nonce) || !span_skip(&proof, "p="))
        return false;
    sbuf_append(&s->auth_message, begin, (size_t)(proof.p - begin) - strlen(",p="));
    return base64_get(BASE64_PADDED, proof.p, proof.n, s->proof, sizeof(s->proof)) ==
           (ssize_t)scram_size(s->mechanism);
}

static enum sasl_step verify(struct sasl_server *s, const struct scram_keys *keys)
{
    uint8_t signature[SCRAM_KEY_MAX];
    size_t size = scram_size(s->mechanism);
    s->known = true;
    if (!scram_proven(s->mechanism, keys, &s->auth_message, s->proof))
        return sasl_server_fail(
            s,
            s->token.len ? "wrong HMAC of a token, or delegation.token.secret.key differs between nodes"
                         : "wrong password",
            NULL);
    scram_hmac(s->mechanism, keys->server, size, s->auth_message.data, s->auth_message.len, signature);
    sbuf_puts(&s->out, "v=");
    base64_put(&s->out, signature, size);
    return sasl_server_done(s);
}

static enum sasl_step salt(struct sasl_server *s, const char *password)
{
    scram_salting_begin(&s->salting, s->mechanism, password, (const uint8_t *)s->salt.data, s->salt.len,
                        s->iterations);
    return SASL_SALT;
}

enum sasl_step sasl_server_salted(struct sasl_server *s)
{
    struct scram_keys keys;
    scram_keys_of(s->mechanism, s->salting.salted, scram_size(s->mechanism), &keys);
    return verify(s, &keys);
}

static enum sasl_step final_of_token(struct sasl_server *s, const struct sasl_world *w)
{
    const struct delegation_token *t = credentials_token(w->credentials, s->token.data);
    const char *owner = t ? strchr(t->owner, ':') : NULL;
    struct sbuf password = {0};
    uint8_t hmac[TOKEN_HMAC];
    if (!s->realm->token_secret)
        return sasl_server_fail(s, "delegation tokens need delegation.token.secret.key", NULL);
    if (!owner || strncmp(t->owner, "User:", strlen("User:")) != 0 || token_expired(t, w->now_ms))
        return sasl_server_fail(s, "its delegation token is unknown or has expired", NULL);
    sbuf_reset(&s->user);
    sbuf_puts(&s->user, owner + 1);
    s->expires_ms = t->expires_ms;
    token_hmac(s->realm->token_secret, t->id, hmac);
    base64_put(&password, hmac, sizeof(hmac));
    enum sasl_step step =
        password.failed ? sasl_server_fail(s, "out of memory", NULL) : salt(s, password.data);
    sbuf_free(&password);
    return step;
}

// The user is looked up anew: one that was removed since the first message stays out.
static enum sasl_step final(struct sasl_server *s, const struct sasl_world *w, struct span message)
{
    if (!read_final(s, message))
        return sasl_server_fail(s, "a malformed last message, or another nonce", NULL);
    if (s->token.len)
        return final_of_token(s, w);
    const struct scram_user *u = stored_user(s, w);
    if (u)
        return u->iterations < SCRAM_ITERATIONS_MIN
                   ? sasl_server_fail(s, "its credential has too few iterations", NULL)
                   : verify(s, &u->keys);
    s->known = credentials_has(w->credentials, s->user.data);
    if (s->known)
        return sasl_server_fail(
            s,
            "the user has a password for the other SCRAM mechanism only: change the client's sasl.mechanism",
            NULL);
    const char *password = sasl_server_password(s, w);
    return password ? salt(s, password)
                    : sasl_server_fail(s, "no such user: `sluice user set` makes one, sluice.users the first",
                                       NULL);
}

enum sasl_step sasl_server_scram(struct sasl_server *s, const struct sasl_world *w, struct span message)
{
    if (message.n > MESSAGE_MAX)
        return sasl_server_fail(s, "a message of more than 8 KiB", NULL);
    return s->steps == 1 ? first(s, w, message) : final(s, w, message);
}
