// The controller's part of AlterUserScramCredentials. Each user's change is checked by itself, and gets its own error. The accepted
// ones become metadata records, which are committed together; if that fails, they all get the error. A record has the keys that are
// derived from the salted password, not that password.
//
// The checks return Kafka's errors, in Kafka's order. Beyond those, this refuses a credential that could never authenticate, a new user
// that a node could not hold (capacity.h), and a deletion that would make the user's password in sluice.users valid again.
#include "engine/meta/logins_private.h"

#include "engine/auth/principal.h"
#include "engine/auth/sasl/realm.h"
#include "engine/meta/capacity.h"
#include "proto/gen/remove_user_scram_credential_record.h"
#include "proto/gen/user_scram_credential_record.h"

enum { MV_SCRAM = 11, USER_NAME_MAX = 1024 }; // metadata.version 3.5-IV2; bytes

static int16_t refuse(struct meta_user_change *c, int16_t error, const char *message)
{
    c->message = message;
    return c->error = error;
}

// The checks that need no metadata.
static int16_t check_alone(struct meta_user_change *c)
{
    if (!c->name.n)
        return refuse(c, KERR_UNACCEPTABLE_CREDENTIAL, "Username must not be empty");
    if (!sasl_is_scram(c->mechanism))
        return refuse(c, KERR_UNSUPPORTED_SASL_MECHANISM, "Unknown SCRAM mechanism");
    if (c->remove)
        return KERR_NONE;
    if (c->iterations < SCRAM_ITERATIONS_MIN)
        return refuse(c, KERR_UNACCEPTABLE_CREDENTIAL, "Too few iterations");
    if (c->iterations > SCRAM_ITERATIONS_MAX)
        return refuse(c, KERR_UNACCEPTABLE_CREDENTIAL, "Too many iterations");
    if (c->name.n > USER_NAME_MAX || !principal_name_ok(c->name.p, (size_t)c->name.n))
        return refuse(
            c, KERR_UNACCEPTABLE_CREDENTIAL,
            "Username must not be ANONYMOUS or *, have control characters, or be longer than 1024 bytes");
    if (c->salt.n > SCRAM_SALT_MAX || c->salted.n <= 0 || c->salted.n > SCRAM_SALT_MAX)
        return refuse(c, KERR_UNACCEPTABLE_CREDENTIAL,
                      "The salted password must not be empty, nor it or the salt longer than 1024 bytes");
    return KERR_NONE;
}

static bool exists(const struct meta *m, const struct meta_user_change *c)
{
    return strlen(c->name.p) == (size_t)c->name.n &&
           credentials_user(m->image->pub.credentials, c->name.p, (enum sasl_mechanism)c->mechanism);
}

static int16_t check(struct meta *m, const struct meta_alter_users *a, struct meta_user_change *c)
{
    if (!meta_active(m))
        return refuse(c, KERR_NOT_CONTROLLER, kerr_text(KERR_NOT_CONTROLLER));
    if (a->n > MAX_RECORDS_PER_OP)
        return refuse(c, KERR_POLICY_VIOLATION, "A request may alter 10000 users at most");
    if (state_feature(m, "metadata.version") < MV_SCRAM)
        return refuse(c, KERR_UNSUPPORTED_VERSION, "The current metadata.version does not support SCRAM");
    if (check_alone(c))
        return c->error;
    if (c->remove && !exists(m, c))
        return refuse(c, KERR_RESOURCE_NOT_FOUND, "Attempt to delete a user credential that does not exist");
    if (c->twice)
        return refuse(c, KERR_DUPLICATE_RESOURCE,
                      "A user credential cannot be altered twice in the same request");
    if (c->remove && sasl_deletion_revives(m->cfg, m->image->pub.credentials, c->name.p, c->mechanism))
        return refuse(c, KERR_POLICY_VIOLATION, SASL_REVIVES);
    return KERR_NONE;
}

// Only a new user needs room. A new password for an existing one is always accepted.
static int16_t check_capacity(const struct meta *m, struct meta_user_change *c, struct recs *rs)
{
    char why[META_MESSAGE_MAX];
    if (c->remove || exists(m, c))
        return KERR_NONE;
    struct capacity_growth growth = {.shared =
                                         capacity_of_user((size_t)c->name.n, (size_t)SL_MAX(c->salt.n, 0))};
    if (capacity_admit(m, rs, growth, why, sizeof(why)))
        return refuse(c, KERR_POLICY_VIOLATION, CAPACITY_EXCEEDED);
    return KERR_NONE;
}

static void add_record(struct recs *rs, const struct meta_user_change *c)
{
    struct scram_keys keys;
    if (c->remove) {
        recs_add(rs, REC_REMOVE_SCRAM_USER, 0,
                 &(struct kp_remove_user_scram_credential_record){c->name, c->mechanism});
        return;
    }
    enum sasl_mechanism mechanism = (enum sasl_mechanism)c->mechanism;
    int32_t size = (int32_t)scram_size(mechanism);
    scram_keys_of(mechanism, c->salted.p, (size_t)c->salted.n, &keys);
    struct kp_user_scram_credential_record r = {.name = c->name,
                                                .mechanism = c->mechanism,
                                                .salt = c->salt,
                                                .stored_key = {keys.stored, size},
                                                .server_key = {keys.server, size},
                                                .iterations = c->iterations};
    recs_add(rs, REC_SCRAM_USER, 0, &r);
}

void op_alter_users(struct meta *m, struct meta_alter_users *a)
{
    struct recs rs;
    recs_init(&rs);
    for (uint32_t i = 0; i < a->n; i++)
        if (!check(m, a, &a->changes[i]) && !check_capacity(m, &a->changes[i], &rs))
            add_record(&rs, &a->changes[i]);
    int16_t error = logins_commit(m, &rs);
    for (struct meta_user_change *c = a->changes; c < a->changes + a->n; c++)
        if (!c->error && error)
            refuse(c, error, "The metadata log could not be written.");
}
