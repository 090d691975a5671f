// A job carries a ShareFetch or ShareAcknowledge to its group's home and back.
//
// All sessions and share partitions of a group are with one net service, its home, which the group id's hash chooses: members
// need no locks between them, and a session may use any connection. The home looks at batch headers only. The records are sent
// from the shards' memory by the connection's own service.
#ifndef SLUICE_NET_SHARE_JOB_H
#define SLUICE_NET_SHARE_JOB_H

#include "engine/coord/share/window.h"
#include "net/api/common.h"
#include "net/auth/auth.h"
#include "net/share/share.h"

enum { SHARE_FIRST_EPOCH = 0, SHARE_FINAL_EPOCH = -1 };

// A partition that the request names, or of which the answer tells.
struct share_item {
    struct api_part_key key;
    struct share_item *next;
    struct share_job *job;
    // acknowledgements
    struct share_ack *acks;
    uint32_t acks_n;
    int16_t ack_error;
    const char *ack_message; // static
    struct list_node saving; // at its share partition, until they are durable
    // records
    int16_t error;
    struct share_batch *acquired;
    uint32_t acquired_n, bytes;
    struct splice_bytes records;
    struct shard_pins *pins;
};

// In the request's arena, which is lent to the home with it.
struct share_job {
    struct req *r;
    void (*answer)(struct share_job *j);
    // in
    struct kp_str group, member;
    int32_t epoch;
    bool is_fetch, renew;
    struct share_item *named, **named_end;
    struct api_part_key *forgotten;
    uint32_t forgotten_n;
    int32_t max_wait_ms;
    uint32_t min_bytes, max_bytes;
    struct share_grant grant; // left, batch_size, strict
    struct acl_who who;
    uint32_t from; // reactor
    uint64_t conn;
    // out
    int16_t error;
    int32_t lock_ms;
    struct share_item *found;
    uint64_t bytes;
    enum pace_pins pins;
    int32_t coordinator; // the other broker that took longest to store its acknowledgements,
    uint64_t storing_ns; // and how long; 0: none
    // the home's
    struct net *home;
    struct share_session *session; // while it looks for records
    uint32_t holds;                // it goes back when none is left
    bool reading, due;
    bool full; // the next batch did not fit the response, or the read cache
    uint64_t deadline;
    uint64_t seen; // bytes that are there, while it waits for min_bytes
};

// Becomes r->state. `answer` responds to the request: with j->error, or with the items.
struct share_job *share_job_new(struct req *r, void (*answer)(struct share_job *j));
struct share_item *share_job_name(struct share_job *j, const struct sl_uuid *topic, int32_t partition,
                                  int32_t acks);
// What both requests have in common.
#define SHARE_JOB_FILL(j, m)                                                                                 \
    do {                                                                                                     \
        (j)->group = (m)->group_id;                                                                          \
        (j)->member = (m)->member_id;                                                                        \
        (j)->epoch = (m)->share_session_epoch;                                                               \
        (j)->renew = (m)->is_renew_ack;                                                                      \
        for (int32_t t_ = 0; t_ < (m)->topics_n; t_++)                                                       \
            for (int32_t p_ = 0; p_ < (m)->topics[t_].partitions_n; p_++) {                                  \
                __auto_type in_ = &(m)->topics[t_].partitions[p_];                                           \
                __auto_type b_ = in_->acknowledgement_batches;                                               \
                struct share_item *it_ = share_job_name(                                                     \
                    (j), &(m)->topics[t_].topic_id, in_->partition_index, in_->acknowledgement_batches_n);   \
                for (uint32_t k_ = 0; k_ < it_->acks_n; k_++, b_++)                                          \
                    it_->acks[k_] = (struct share_ack){b_->first_offset, b_->last_offset,                    \
                                                       b_->acknowledge_types, b_->acknowledge_types_n};      \
            }                                                                                                \
    } while (0)
// Checks it and sends it, unless j->error is set by then; j->answer runs in any case, perhaps at once.
void share_job_send(struct share_job *j);

// What the answer tells: each partition once, by topic; and the brokers that lead those which are not led here (KIP-951).
struct share_told {
    struct share_item **items;
    struct share_leader {
        int32_t id, epoch;
    } * leaders; // one for each item; zeroes where there is nothing to say
    uint32_t n;
    const struct meta_broker **brokers;
    uint32_t brokers_n;
};
struct share_told share_job_told(struct share_job *j);
// What both responses have in common; fill(item, partition of the response) does the rest.
#define SHARE_JOB_TELL(j, out, fill)                                                                         \
    do {                                                                                                     \
        struct share_told t_ = share_job_told(j);                                                            \
        (out)->error_code = (j)->error;                                                                      \
        (out)->error_message = KP_STR_NULL;                                                                  \
        (out)->acquisition_lock_timeout_ms = (j)->lock_ms;                                                   \
        (out)->responses = req_alloc_array((j)->r, t_.n, sizeof(*(out)->responses));                         \
        __typeof__((out)->responses->partitions) p_ = req_alloc_array((j)->r, t_.n, sizeof(*p_));            \
        for (uint32_t i_ = 0; i_ < t_.n; i_++, p_++) {                                                       \
            if (!i_ || !sl_uuid_eq(&t_.items[i_]->key.id, &t_.items[i_ - 1]->key.id)) {                      \
                (out)->responses[(out)->responses_n].topic_id = t_.items[i_]->key.id;                        \
                (out)->responses[(out)->responses_n++].partitions = p_;                                      \
            }                                                                                                \
            (out)->responses[(out)->responses_n - 1].partitions_n++;                                         \
            p_->partition_index = t_.items[i_]->key.partition;                                               \
            p_->current_leader.leader_id = t_.leaders[i_].id;                                                \
            p_->current_leader.leader_epoch = t_.leaders[i_].epoch;                                          \
            fill(t_.items[i_], p_);                                                                          \
        }                                                                                                    \
        (out)->node_endpoints = req_alloc_array((j)->r, t_.brokers_n, sizeof(*(out)->node_endpoints));       \
        for (uint32_t i_ = 0; i_ < t_.brokers_n; i_++) {                                                     \
            const struct meta_endpoint *e_ = conn_endpoint((j)->r->conn, t_.brokers[i_]);                    \
            (out)->node_endpoints[(out)->node_endpoints_n++] = (__typeof__(*(out)->node_endpoints)){         \
                t_.brokers[i_]->id, kp_str_of(e_->host), e_->port, kp_str_of(t_.brokers[i_]->rack)};         \
        }                                                                                                    \
    } while (0)

#endif
