#include "bench/load/reconciled.h"

#include <string.h>

#include "engine/base/kerr.h"
#include "engine/base/rand.h"

typedef struct kp_consumer_group_describe_response_assignment assignment;

// The same for any order of the topics and partitions.
static uint64_t digest_of(const assignment *a)
{
    uint64_t sum = 0;
    for (int32_t t = 0; t < a->topic_partitions_n; t++) {
        for (int32_t i = 0; i < a->topic_partitions[t].partitions_n; i++) {
            uint64_t id[2];
            memcpy(id, &a->topic_partitions[t].topic_id, sizeof(id));
            uint64_t state = (id[0] ^ id[1]) + (uint64_t)a->topic_partitions[t].partitions[i];
            sum += sl_splitmix64(&state);
        }
    }
    return sum;
}

bool reconciled(const struct kp_consumer_group_describe_response *r, const char *own_id, uint32_t members)
{
    if (r->groups_n != 1 || r->groups[0].error_code)
        return r->groups_n != 1 || !kerr_retriable(r->groups[0].error_code);
    uint32_t done = 0;
    for (int32_t i = 0; i < r->groups[0].members_n; i++) {
        const struct kp_consumer_group_describe_response_member *m = &r->groups[0].members[i];
        done += m->member_id.n >= RECONCILED_ID_PREFIX &&
                strncmp(m->member_id.p, own_id, RECONCILED_ID_PREFIX) == 0 &&
                digest_of(&m->assignment) == digest_of(&m->target_assignment);
    }
    // Until the epochs agree, the targets lack the newest members.
    return done >= members && r->groups[0].assignment_epoch >= r->groups[0].group_epoch;
}
