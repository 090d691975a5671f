// This function reads the brokers' settings that decide on a request beside the ACLs. Fibers; see client.h.
#ifndef SLUICE_ENGINE_CLIENT_ACL_POLICY_H
#define SLUICE_ENGINE_CLIENT_ACL_POLICY_H

#include "engine/auth/acl.h"
#include "engine/client/client.h"

struct client_acl_policy {
    struct acl_policy policy; // its text is in the arena
    int16_t error;            // Kafka's, of DescribeConfigs; `policy` is then empty
    bool hidden;              // a key is set, and its value is withheld, as Kafka's brokers do
};

// Asks the first broker that responds for super.users and allow.everyone.if.no.acl.found. 0, or -errno with client_error.
int client_read_acl_policy(struct client *c, struct client_acl_policy *out, struct arena *a);

#endif
