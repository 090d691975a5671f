// Keeps SCRAM users and delegation tokens in the controller's metadata state. users.c and tokens.c decide the changes; logins_private.h
// has the contracts.
//
// The state is a hash table with the last record of each, still encoded, which is what a snapshot needs. Applying a record replaces or
// removes one entry. For a metadata image the entries are *frozen*: decoded into sorted, immutable arrays. A user whose record could
// never authenticate is left out of the image, but stays in snapshots. Lack of memory gives -ENOMEM or NULL.
#include "engine/meta/logins_private.h"

#include "proto/gen/delegation_token_record.h"
#include "proto/gen/remove_delegation_token_record.h"
#include "proto/gen/remove_user_scram_credential_record.h"
#include "proto/gen/user_scram_credential_record.h"

#include <stdlib.h>

enum { HEAD = 3 }; // bytes of a record's value before its message (recs.c)

struct login_record {
    UT_hash_handle hh;
    // For a token its HMAC, by which requests name it. For a user a hash of mechanism and name.
    uint8_t key[TOKEN_HMAC];
    enum meta_record type;
    uint32_t n;      // bytes of `value`
    uint8_t value[]; // the encoded record
};

static void user_key(struct kp_str name, int8_t mechanism, uint8_t key[TOKEN_HMAC])
{
    // No token secret begins with a NUL, so keys cannot collide.
    const uint8_t kind[] = {0, 'u', (uint8_t)mechanism};
    scram_hmac(SASL_SCRAM_512, kind, sizeof(kind), name.p, (size_t)name.n, key);
}

static void token_key(const struct meta *m, struct kp_str id, uint8_t key[TOKEN_HMAC])
{
    const char *secret = cfg_str(m->cfg, CFG_DELEGATION_TOKEN_SECRET_KEY);
    scram_hmac(SASL_SCRAM_512, secret, secret ? strlen(secret) : 0, id.p, (size_t)id.n, key);
}

static struct login_record *find(struct meta *m, const uint8_t key[TOKEN_HMAC])
{
    struct login_record *k = NULL;
    HASH_FIND(hh, m->logins, key, TOKEN_HMAC, k);
    return k;
}

static int keep(struct meta *m, const uint8_t key[TOKEN_HMAC], enum meta_record type, const void *record)
{
    struct recs rs;
    recs_init(&rs);
    recs_add(&rs, type, 0, record);
    struct login_record *k = rs.rc ? NULL : malloc(sizeof(*k) + rs.v[0].n);
    if (k) {
        *k = (struct login_record){.type = type, .n = rs.v[0].n};
        memcpy(k->key, key, sizeof(k->key));
        memcpy(k->value, rs.v[0].p, k->n);
        HASH_ADD(hh, m->logins, key, sizeof(k->key), k);
    }
    recs_free(&rs);
    return k ? 0 : -ENOMEM;
}

int logins_apply(struct meta *m, enum meta_record type, const void *record)
{
    const struct kp_user_scram_credential_record *user = record;
    const struct kp_remove_user_scram_credential_record *no_user = record;
    uint8_t key[TOKEN_HMAC];
    if (type == REC_SCRAM_USER)
        user_key(user->name, user->mechanism, key);
    else if (type == REC_REMOVE_SCRAM_USER)
        user_key(no_user->name, no_user->mechanism, key);
    else if (type == REC_TOKEN)
        token_key(m, ((const struct kp_delegation_token_record *)record)->token_id, key);
    else
        token_key(m, ((const struct kp_remove_delegation_token_record *)record)->token_id, key);
    struct login_record *old = find(m, key);
    if (old)
        HASH_DEL(m->logins, old);
    int rc = type == REC_SCRAM_USER || type == REC_TOKEN ? keep(m, key, type, record) : 0;
    free(old);
    m->settings_changed = true;
    return rc;
}

void logins_snapshot(struct meta *m, struct recs *rs)
{
    for (const struct login_record *k = m->logins; k && !rs->rc; k = k->hh.next)
        rs->rc = recs_add_raw(rs, k->value, k->n);
}

void logins_destroy(struct meta *m)
{
    struct login_record *k = m->logins;
    HASH_CLEAR(hh, m->logins);
    while (k) {
        struct login_record *next = k->hh.next;
        free(k);
        k = next;
    }
}

// ---- the frozen form ---------------------------------------------------------------------------------------------------
static bool has_nul(struct kp_str s)
{
    return s.n > 0 && memchr(s.p, 0, (size_t)s.n);
}

// Copies a name as a C string. A name with a NUL inside would turn into somebody else's, so it becomes empty.
static const char *name_of(struct arena *a, struct kp_str s)
{
    return s.n <= 0 || has_nul(s) ? "" : arena_strndup(a, s.p, (size_t)s.n);
}

// Adds the user to `c`, unless nobody could authenticate with the record. Returns false if decoding or an allocation fails.
static bool freeze_user(struct credentials *c, const struct login_record *k, struct arena *a)
{
    struct kp_user_scram_credential_record r;
    if (kp_user_scram_credential_record_decode(&r, k->value + HEAD, k->n - HEAD, 0, a) < 0)
        return false;
    enum sasl_mechanism mechanism = (enum sasl_mechanism)r.mechanism;
    size_t size = scram_size(mechanism);
    if (!sasl_is_scram(r.mechanism) || has_nul(r.name) || (size_t)r.stored_key.n != size ||
        (size_t)r.server_key.n != size)
        return true;
    struct scram_user *u = &c->users[c->users_n++];
    *u = (struct scram_user){.name = name_of(a, r.name),
                             .mechanism = mechanism,
                             .iterations = r.iterations,
                             .salt =
                                 (const uint8_t *)arena_strndup(a, (const char *)r.salt.p, (size_t)r.salt.n),
                             .salt_n = (uint32_t)r.salt.n};
    memcpy(u->keys.stored, r.stored_key.p, size);
    memcpy(u->keys.server, r.server_key.p, size);
    return u->name && u->salt;
}

static bool read_token(struct delegation_token *t, const struct login_record *k, struct arena *a)
{
    struct kp_delegation_token_record r;
    if (kp_delegation_token_record_decode(&r, k->value + HEAD, k->n - HEAD, 0, a) < 0)
        return false;
    const char **renewers = arena_array(a, (size_t)r.renewers_n, sizeof(*renewers));
    for (int32_t i = 0; renewers && i < r.renewers_n; i++)
        if (!(renewers[i] = name_of(a, r.renewers[i])))
            return false;
    *t = (struct delegation_token){.id = name_of(a, r.token_id),
                                   .owner = name_of(a, r.owner),
                                   .requester = name_of(a, r.requester),
                                   .renewers = renewers,
                                   .renewers_n = (uint32_t)r.renewers_n,
                                   .issued_ms = r.issue_timestamp,
                                   .max_ms = r.max_timestamp,
                                   .expires_ms = r.expiration_timestamp};
    return renewers && t->id && t->owner && t->requester;
}

const struct credentials *logins_freeze(struct meta *m, struct arena *a)
{
    struct credentials *c = arena_zalloc(a, sizeof(*c));
    size_t users = 0;
    for (const struct login_record *k = m->logins; k; k = k->hh.next)
        users += k->type == REC_SCRAM_USER;
    if (!c || !(c->users = arena_array(a, users, sizeof(*c->users))) ||
        !(c->tokens = arena_array(a, HASH_COUNT(m->logins) - users, sizeof(*c->tokens))))
        return NULL;
    for (const struct login_record *k = m->logins; k; k = k->hh.next)
        if (!(k->type == REC_SCRAM_USER ? freeze_user(c, k, a) : read_token(&c->tokens[c->tokens_n++], k, a)))
            return NULL;
    credentials_seal(c);
    return c;
}

// ---- for the jobs ------------------------------------------------------------------------------------------------------
const char *logins_token_of(struct meta *m, struct kp_bytes hmac)
{
    const struct login_record *k = hmac.n == TOKEN_HMAC ? find(m, hmac.p) : NULL;
    struct delegation_token t;
    arena_reset(&m->decode);
    return k && k->type == REC_TOKEN && read_token(&t, k, &m->decode) ? t.id : NULL;
}

int16_t logins_commit(struct meta *m, struct recs *rs)
{
    bool any = rs->n || rs->rc;
    int rc = any ? meta_append(m, rs, true) : 0;
    if (any && !rc)
        meta_publish(m);
    recs_free(rs);
    return (int16_t)(rc ? meta_error_of(rc) : KERR_NONE);
}
