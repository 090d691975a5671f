// `sluice quota` and kafka-configs share these functions for client quotas (KIP-546).
#ifndef SLUICE_TOOLS_CLI_COMMANDS_QUOTA_H
#define SLUICE_TOOLS_CLI_COMMANDS_QUOTA_H

#include "proto/gen/alter_client_quotas_request.h"
#include "proto/gen/describe_client_quotas_response.h"
#include "tools/cli/cli.h"

enum { QUOTA_PARTS_MAX = 8 };
typedef struct kp_alter_client_quotas_request_op_data quota_change;

// Whom a quota is for, such as a user with one client id.
struct quota_entity {
    struct {
        const char *type; // "user", "client-id" or "ip"
        const char *name; // "": the default; NULL: any, for quota_find
    } parts[QUOTA_PARTS_MAX];
    uint32_t n;
};

// Both return 0, Kafka's error with its `message`, or a negative value after they have reported a failure.
// `strict`: no entities that have other parts as well. The values of each entry are sorted by key; all lives in the arena.
int quota_find(struct cli *c, const struct quota_entity *who, bool strict,
               struct kp_describe_client_quotas_response *out, struct kp_str *message);
int quota_alter(struct cli *c, const struct quota_entity *who, quota_change *changes, uint32_t n,
                struct kp_str *message);

// After quota_alter: warns of what vet_quota finds. Silent if it cannot read the quotas.
void quota_warn(struct cli *c, const struct quota_entity *who, quota_change *changes, uint32_t n);

extern const struct cli_option quota_options[];
int quota_list(struct cli *c);
int quota_set(struct cli *c);
int quota_delete(struct cli *c);

#endif
