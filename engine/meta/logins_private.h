// How the controller stores SCRAM users and delegation tokens (logins.c), and handles the requests of logins.h that change them
// (users.c, tokens.c). Everything runs on the controller's reactor.
#ifndef SLUICE_ENGINE_META_LOGINS_PRIVATE_H
#define SLUICE_ENGINE_META_LOGINS_PRIVATE_H

#include "engine/meta/logins.h"
#include "engine/meta/meta_private.h"

// ---- logins.c ----------------------------------------------------------------------------------------------------------
// Applies a decoded record that sets or removes a user or a token. Returns 0 or -errno.
int logins_apply(struct meta *m, enum meta_record type, const void *record);
// Returns all users and tokens in the immutable form of a metadata image, allocated in `a`. NULL: no memory.
const struct credentials *logins_freeze(struct meta *m, struct arena *a);
// Returns the id of the token with this HMAC, or NULL. It is valid until the next call, or the next record is applied.
const char *logins_token_of(struct meta *m, struct kp_bytes hmac);
void logins_snapshot(struct meta *m, struct recs *rs); // adds one record for each user and token
void logins_destroy(struct meta *m);
// Fiber. Appends the records atomically and publishes the new image, if there are any. Frees `rs`. Returns a Kafka error code.
int16_t logins_commit(struct meta *m, struct recs *rs);

// ---- users.c, tokens.c: jobs of the controller's fiber -----------------------------------------------------------------
void op_alter_users(struct meta *m, struct meta_alter_users *a);
void op_alter_token(struct meta *m, struct meta_alter_token *a);

#endif
