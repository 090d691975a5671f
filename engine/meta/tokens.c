// The controller creates, renews and expires delegation tokens here. Each request becomes metadata records, which are committed before
// the reply. The checks return Kafka's errors, in Kafka's order. Beyond those, a new token gets POLICY_VIOLATION if its names are too
// long, its requester has too many, or a node could not hold it (capacity.h).
//
// An expired token authenticates nobody, so no timer removes it. It is removed when the next token is created, once
// delegation.token.expiry.check.interval.ms has passed since its expiry.
#include "engine/meta/logins_private.h"

#include "engine/io/expiry_clock.h"
#include "engine/meta/capacity.h"
#include "proto/gen/delegation_token_record.h"
#include "proto/gen/remove_delegation_token_record.h"

// MV_TOKENS is metadata.version 3.6-IV2. The limits exist because any authenticated user may create tokens, and every node keeps them
// in memory: expired tokens that one request removes, tokens per requester, and bytes of one token's principal names.
enum { MV_TOKENS = 14, SWEEP_MAX = 1000, TOKENS_OF_ONE_MAX = 10000, NAMES_MAX = 4096 };

static int64_t after(int64_t now, int64_t ms)
{
    return ms > INT64_MAX - now ? INT64_MAX : now + ms;
}

// Returns the requested period in ms, capped by the key's value; or that value if none was requested.
static int64_t period(const struct meta *m, enum cfg_key key, int64_t asked)
{
    return asked > 0 ? SL_MIN(asked, cfg_int(m->cfg, key)) : cfg_int(m->cfg, key);
}

static void add_token(struct recs *rs, const struct delegation_token *t, int64_t expires_ms)
{
    struct kp_delegation_token_record r = {.owner = kp_str_of(t->owner),
                                           .requester = kp_str_of(t->requester),
                                           .renewers =
                                               arena_array(&rs->arena, t->renewers_n, sizeof(struct kp_str)),
                                           .issue_timestamp = t->issued_ms,
                                           .max_timestamp = t->max_ms,
                                           .expiration_timestamp = expires_ms,
                                           .token_id = kp_str_of(t->id)};
    if (!r.renewers)
        rs->rc = -ENOMEM;
    for (uint32_t i = 0; r.renewers && i < t->renewers_n; i++)
        r.renewers[r.renewers_n++] = kp_str_of(t->renewers[i]);
    recs_add(rs, REC_TOKEN, 0, &r);
}

static void add_removal(struct recs *rs, const struct delegation_token *t)
{
    recs_add(rs, REC_REMOVE_TOKEN, 0, &(struct kp_remove_delegation_token_record){kp_str_of(t->id)});
}

// Whether the token expired so long ago that Kafka would have removed it by now.
static bool is_overdue(const struct meta *m, const struct delegation_token *t)
{
    return token_expired(t, expiry_now_ms(m->r) -
                                cfg_int(m->cfg, CFG_DELEGATION_TOKEN_EXPIRY_CHECK_INTERVAL_MS));
}

// Adds the removal records of overdue tokens. Returns how many tokens of `requester` remain.
static uint32_t sweep(const struct meta *m, struct recs *rs, const char *requester)
{
    const struct credentials *c = m->image->pub.credentials;
    uint32_t remaining = 0;
    for (uint32_t i = 0; i < c->tokens_n; i++)
        if (rs->n < SWEEP_MAX && is_overdue(m, &c->tokens[i]))
            add_removal(rs, &c->tokens[i]);
        else
            remaining += !strcmp(c->tokens[i].requester, requester);
    return remaining;
}

static int16_t create(struct meta *m, struct meta_alter_token *a, struct recs *rs, int64_t now)
{
    struct delegation_token *t = &a->token;
    struct sl_uuid id;
    char why[META_MESSAGE_MAX];
    size_t bytes = strlen(t->owner) + strlen(a->by);
    for (uint32_t i = 0; i < t->renewers_n; i++)
        bytes += strlen(t->renewers[i]);
    if (bytes > NAMES_MAX || sweep(m, rs, a->by) >= TOKENS_OF_ONE_MAX)
        return KERR_POLICY_VIOLATION;
    t->requester = a->by;
    struct capacity_growth growth = {.shared = capacity_of_token(t)};
    if (capacity_admit(m, rs, growth, why, sizeof(why)))
        return KERR_POLICY_VIOLATION;
    meta_random_id(m, &id);
    sl_uuid_to_text(&id, a->id);
    t->id = a->id;
    t->issued_ms = now;
    t->max_ms = after(now, period(m, CFG_DELEGATION_TOKEN_MAX_LIFETIME_MS, a->period_ms));
    t->expires_ms = SL_MIN(t->max_ms, after(now, cfg_int(m->cfg, CFG_DELEGATION_TOKEN_EXPIRY_TIME_MS)));
    token_hmac(cfg_str(m->cfg, CFG_DELEGATION_TOKEN_SECRET_KEY), t->id, a->new_hmac);
    add_token(rs, t, t->expires_ms);
    return KERR_NONE;
}

// Renews or expires the token that the HMAC names.
static int16_t change(struct meta *m, struct meta_alter_token *a, struct recs *rs, int64_t now)
{
    const char *id = logins_token_of(m, a->hmac);
    const struct delegation_token *t = id ? credentials_token(m->image->pub.credentials, id) : NULL;
    bool renew = a->op == META_TOKEN_RENEW;
    if (!t || is_overdue(m, t))
        return KERR_DELEGATION_TOKEN_NOT_FOUND;
    if (renew && token_expired(t, now))
        return KERR_DELEGATION_TOKEN_EXPIRED;
    if (!token_renewed_by(t, a->by))
        return KERR_DELEGATION_TOKEN_OWNER_MISMATCH;
    snprintf(a->id, sizeof(a->id), "%s", t->id);
    if (!renew && a->period_ms < 0) {
        a->token.expires_ms = now;
        add_removal(rs, t);
        return KERR_NONE;
    }
    if (token_expired(t, now))
        return KERR_DELEGATION_TOKEN_EXPIRED;
    a->token.expires_ms =
        SL_MIN(t->max_ms, after(now, renew ? period(m, CFG_DELEGATION_TOKEN_EXPIRY_TIME_MS, a->period_ms)
                                           : a->period_ms));
    add_token(rs, t, a->token.expires_ms);
    return KERR_NONE;
}

static int16_t decide(struct meta *m, struct meta_alter_token *a, struct recs *rs)
{
    const char *secret = cfg_str(m->cfg, CFG_DELEGATION_TOKEN_SECRET_KEY);
    if (!meta_active(m))
        return KERR_NOT_CONTROLLER;
    if (!secret || !*secret)
        return KERR_DELEGATION_TOKEN_AUTH_DISABLED;
    if (state_feature(m, "metadata.version") < MV_TOKENS)
        return KERR_UNSUPPORTED_VERSION;
    return (a->op == META_TOKEN_CREATE ? create : change)(m, a, rs, reactor_wall_ms(m->r));
}

void op_alter_token(struct meta *m, struct meta_alter_token *a)
{
    struct recs rs;
    recs_init(&rs);
    a->error = decide(m, a, &rs);
    int16_t error = logins_commit(m, &rs);
    if (error)
        a->error = error;
}
