// Builds a Fetch request for the metadata partition in epoch 0, without a replica id. A controller refuses it and names its own epoch,
// so the sender learns that epoch without changing anything (probe.h).
#include "engine/raft/probe.h"

#include "engine/raft/log_private.h"

void raft_probe_init(struct raft_probe *p, struct kp_str cluster_id)
{
    kp_fetch_request_fetch_partition_init(&p->partition);
    p->partition.current_leader_epoch = p->partition.last_fetched_epoch = 0;
    p->topic = (struct kp_fetch_request_fetch_topic){.topic = KP_STR_LIT(RAFT_TOPIC),
                                                     .topic_id = sl_uuid_make(0, 1),
                                                     .partitions = &p->partition,
                                                     .partitions_n = 1};
    kp_fetch_request_init(&p->request);
    p->request.cluster_id = cluster_id;
    p->request.topics = &p->topic;
    p->request.topics_n = 1;
}
