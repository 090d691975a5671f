// The requests to the controller that change SCRAM users (KIP-554) and delegation tokens (KIP-48, KIP-373); meta.h says how such
// requests are sent. The credentials in force are meta_image.credentials.
#ifndef SLUICE_ENGINE_META_LOGINS_H
#define SLUICE_ENGINE_META_LOGINS_H

#include "engine/auth/sasl/credentials.h"
#include "engine/base/file_names.h"
#include "engine/meta/meta.h"
#include "proto/codec.h"

enum {
    META_ALTER_USERS = MSG_OP(SVC_META, 60), // struct meta_alter_users *
    META_ALTER_TOKEN = MSG_OP(SVC_META, 61), // struct meta_alter_token *
};

struct meta_user_change {
    struct kp_str name; // must be NUL-terminated too
    int8_t mechanism;   // as the client sent it; the controller validates it
    bool remove;
    bool twice; // the request names this user more than once, which is an error
    int32_t iterations;
    struct kp_bytes salt, salted; // `salted` is the salted password
    // out
    int16_t error;
    const char *message; // static; NULL without an error
};
struct meta_alter_users {
    struct meta_user_change *changes; // each user once
    uint32_t n;
};

enum meta_token_op { META_TOKEN_CREATE, META_TOKEN_RENEW, META_TOKEN_EXPIRE };
struct meta_alter_token {
    enum meta_token_op op;
    const char *by; // the requesting principal, as User:name
    // From the request. Create: the maximum lifetime. Renew: the time to renew for. Both use the configured value unless this is
    // positive. Expire: the time left; if negative, the token is removed at once.
    int64_t period_ms;
    struct kp_bytes hmac; // of the token to renew or expire
    // Create: owner and renewers go in, and the token's times come out. Renew and expire: expires_ms comes out.
    struct delegation_token token;
    // out
    int16_t error;
    char id[SL_UUID_TEXT_LEN + 1]; // the token's id
    uint8_t new_hmac[TOKEN_HMAC];  // of a created token
};

#endif
