#include "engine/auth/sasl/credentials.h"

#include <stdlib.h>
#include <string.h>

enum { WORD_MIN = 20 };

static int by_name(const void *a, const void *b)
{
    const struct scram_user *x = a, *y = b;
    int d = strcmp(x->name, y->name);
    return d ? d : (int)x->mechanism - (int)y->mechanism;
}

static int by_id(const void *a, const void *b)
{
    return strcmp(((const struct delegation_token *)a)->id, ((const struct delegation_token *)b)->id);
}

static struct scram_usual look_of(const struct scram_user *u)
{
    bool word = u->salt_n >= WORD_MIN && u->salt_n < SCRAM_WORD_MAX;
    for (uint32_t i = 0; word && i < u->salt_n; i++)
        word = (u->salt[i] >= '0' && u->salt[i] <= '9') || (u->salt[i] >= 'a' && u->salt[i] <= 'z');
    return (struct scram_usual){u->iterations, word ? 0 : SL_MIN(u->salt_n, (uint32_t)SCRAM_SALT_MAX)};
}

// Boyer and Moore's vote: the look of the majority, and without one that of some user.
static void find_usual(struct credentials *c)
{
    uint32_t votes[SASL_MECHANISMS] = {0};
    for (uint32_t i = 0; i < c->users_n; i++) {
        enum sasl_mechanism m = c->users[i].mechanism;
        struct scram_usual look = look_of(&c->users[i]);
        if (!votes[m])
            c->usual[m] = look;
        if (c->usual[m].iterations == look.iterations && c->usual[m].salt_n == look.salt_n)
            votes[m]++;
        else
            votes[m]--;
    }
}

void credentials_seal(struct credentials *c)
{
    if (c->users_n)
        qsort(c->users, c->users_n, sizeof(*c->users), by_name);
    if (c->tokens_n)
        qsort(c->tokens, c->tokens_n, sizeof(*c->tokens), by_id);
    find_usual(c);
}

const struct scram_user *credentials_user(const struct credentials *c, const char *name,
                                          enum sasl_mechanism m)
{
    struct scram_user key = {.name = name, .mechanism = m};
    return c && c->users_n ? bsearch(&key, c->users, c->users_n, sizeof(key), by_name) : NULL;
}

bool credentials_has(const struct credentials *c, const char *name)
{
    return credentials_user(c, name, SASL_SCRAM_256) || credentials_user(c, name, SASL_SCRAM_512);
}

const struct delegation_token *credentials_token(const struct credentials *c, const char *id)
{
    struct delegation_token key = {.id = id};
    return c && c->tokens_n ? bsearch(&key, c->tokens, c->tokens_n, sizeof(key), by_id) : NULL;
}

struct scram_usual credentials_usual(const struct credentials *c, enum sasl_mechanism m)
{
    bool known = c && c->usual[m].iterations >= SCRAM_ITERATIONS_MIN;
    return known ? c->usual[m] : (struct scram_usual){.iterations = SCRAM_ITERATIONS_MIN};
}

void token_hmac(const char *secret, const char *id, uint8_t out[TOKEN_HMAC])
{
    scram_hmac(SASL_SCRAM_512, secret, strlen(secret), id, strlen(id), out);
}

bool token_expired(const struct delegation_token *t, int64_t now_ms)
{
    return t->max_ms < now_ms || t->expires_ms < now_ms;
}

bool token_renewed_by(const struct delegation_token *t, const char *principal)
{
    for (uint32_t i = 0; i < t->renewers_n; i++)
        if (!strcmp(t->renewers[i], principal))
            return true;
    return !strcmp(t->owner, principal);
}
