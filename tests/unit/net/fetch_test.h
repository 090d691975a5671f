// Builds and sends the Fetch requests of test_api_fetch.c.
#ifndef SLUICE_TESTS_UNIT_NET_FETCH_TEST_H
#define SLUICE_TESTS_UNIT_NET_FETCH_TEST_H

#include "net/fetch/fetch_session.h"
#include "tests/rig/net_api.h"

typedef struct kp_fetch_request_fetch_topic in_topic;
typedef struct kp_fetch_request_fetch_partition in_part;
typedef struct kp_fetch_response_partition_data out_part;

// A request for at most 8 partitions of one topic.
struct ask {
    struct kp_fetch_request m;
    in_topic topic;
    in_part parts[8];
};

static inline void ask_init(struct ask *a, const struct meta_topic *t)
{
    memset(a, 0, sizeof(*a));
    kp_fetch_request_init(&a->m);
    kp_fetch_request_fetch_topic_init(&a->topic);
    a->m.max_wait_ms = 500;
    a->m.min_bytes = 1;
    a->m.max_bytes = 1 << 20;
    a->m.session_epoch = FETCH_EPOCH_FINAL;
    a->m.topics = &a->topic;
    a->m.topics_n = 1;
    a->topic.topic = kp_str_of(t->name);
    a->topic.topic_id = t->id;
    a->topic.partitions = a->parts;
}

static inline in_part *ask_part(struct ask *a, int32_t partition, int64_t offset)
{
    in_part *p = &a->parts[a->topic.partitions_n++];
    kp_fetch_request_fetch_partition_init(p);
    p->partition = partition;
    p->fetch_offset = offset;
    p->partition_max_bytes = 1 << 20;
    return p;
}

static inline void ask_send(struct rig *t, struct conn *c, struct ask *a, int16_t version)
{
    RIG_SEND(t, c, &api_fetch, version, &a->m, fetch_request);
}

#endif
