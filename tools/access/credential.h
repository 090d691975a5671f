// These functions set and delete SCRAM credentials. Passwords are salted here and never leave the program.
#ifndef SLUICE_TOOLS_ACCESS_CREDENTIAL_H
#define SLUICE_TOOLS_ACCESS_CREDENTIAL_H

#include "engine/auth/sasl/scram.h"
#include "engine/client/client.h"

enum { USER_PASSWORD_MAX = 1024 }; // bytes

struct user_credential {
    const char *name;
    enum sasl_mechanism mechanism;
    int32_t iterations; // 0: it is to be removed
    uint8_t salt[SCRAM_SALT_MAX], salted[SCRAM_KEY_MAX];
    size_t salt_n;
};

// Sets `salted`, and a random salt if there is none.
void user_salt(struct user_credential *u, const char *password);
// Fiber. Returns Kafka's error, with its message in `a`, or -errno with client_error.
int user_send(struct client *c, struct client_to to, const struct user_credential *u, struct kp_str *message,
              struct arena *a);

#endif
