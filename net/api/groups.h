// What the handlers of groups and offsets share: asking coordinators.
#ifndef SLUICE_NET_API_GROUPS_H
#define SLUICE_NET_API_GROUPS_H

#include "engine/coord/runtime/coord.h"
#include "net/api/common.h"
#include "proto/gen/add_partitions_to_txn_request.h"

#define GROUP_TOPICS_DENIED "The group uses a topic that this client may not describe."

// Requests to coordinators on behalf of one request of a client: those to one reactor travel together. The handler's
// state begins with a struct group_asks, so that the answers' memory goes with the request.
struct group_ask {
    struct coord_req q;
    struct call call; // of the first to its reactor
    uint32_t to;
    bool ready; // prepared and not sent
};
struct group_asks {
    struct req *r;
    struct group_ask *v;
    uint32_t n, pending;
    void (*done)(struct req *r);
    void (*then)(struct req *r); // of txns_send and share_work_do
    struct share_ask *work;      // share_work_do's
};

// Makes room for n of them; r->state must be set already. False beyond GROUP_ASKS_MAX: the connection is closed. Each takes some
// hundred bytes, and its name in the request perhaps two.
enum { GROUP_ASKS_MAX = 100000 };
bool groups_init(struct req *r, uint32_t n);
// The i-th asks the coordinator of group `id`; `in` as req.h says. Its error is set instead when that cannot be known,
// or when the right to the group is lacking (auth_group).
void groups_ask(struct req *r, uint32_t i, struct kp_str id, const void *in);
// The same for a partition of the groups' topic.
void groups_ask_partition(struct req *r, uint32_t i, int32_t partition, const void *in);
// Sends what was asked for and can be sent; done(r) runs when all are home, perhaps at once. Then more may be asked for.
void groups_send(struct req *r, void (*done)(struct req *r));
static inline struct coord_req *groups_answer(struct req *r, uint32_t i)
{
    return &((struct group_asks *)r->state)->v[i].q;
}
// What an answer's error is in words; null without one.
static inline struct kp_str groups_error_text(const struct coord_req *q)
{
    return kp_str_of(q->error && !q->message ? kerr_text(q->error) : q->message);
}
// As groups_ask, for transactional ids and their topic.
void txns_ask(struct req *r, uint32_t i, struct kp_str id, int16_t api, const void *in);
void txns_ask_partition(struct req *r, uint32_t i, int32_t partition, int16_t api, const void *in);
// As groups_send, for one that may be held by its coordinator; it is told when the client goes away.
void txns_send(struct req *r, void (*done)(struct req *r));
int32_t txns_partitions(const struct req *r);
// What the coordinator is asked for so that a group's partition of __consumer_offsets is part of a transaction.
enum { TXNS_ADD = 24 };
struct txn_group_part {
    struct kp_add_partitions_to_txn_request_add_partitions_to_txn_transaction txn;
    struct kp_add_partitions_to_txn_request_add_partitions_to_txn_topic topic;
    int32_t partition;
};
void txns_group_part(struct req *r, struct txn_group_part *p, struct kp_str id, int64_t pid, int16_t epoch,
                     struct kp_str group);
// A transaction's part of an error for records, as clients of that version understand it: `since` the first one that knows
// TRANSACTION_ABORTABLE; the next one adds partitions by itself.
int16_t txns_record_error(int16_t error, int16_t version, int16_t since);
// A producer id that nobody has: `then` runs when there is one, perhaps at once. An error: come again.
struct pid_wait {
    struct list_node node; // on net->pids.waiting
    struct req *r;
    struct meta_pids ask;
    struct call call;
    void (*then)(struct req *r, int16_t error, int64_t pid);
};
void pids_take(struct req *r, struct pid_wait *w, void (*then)(struct req *r, int16_t error, int64_t pid));
// Decodes for a request that may wait long for other members: it does not hold frame memory meanwhile.
bool groups_decode_kept(struct req *r, void *m, kp_decode_fn decode);
// "/127.0.0.1", as Java writes an address; in the request's arena.
struct kp_str groups_client_host(struct req *r);
// Whether a group protocol ("consumer", "streams") is served: by the configuration and by the finalized features.
bool groups_protocol(const struct req *r, const char *name, const char *feature);
// Partitions of __consumer_offsets; 0: there is none yet.
int32_t groups_partitions(const struct req *r);
// Has a coordinators' topic created, with the configured settings. done(r) runs when that has succeeded or failed.
struct coordinator_topic {
    struct meta_create create;
    struct meta_create_topic topic;
    struct call call;
    void (*done)(struct req *r);
};
void groups_create_topic(struct req *r, struct coordinator_topic *c, const char *name,
                         void (*done)(struct req *r));
// Reports a request of OffsetCommit 0 or OffsetFetch 0, and returns its error.
int16_t groups_refuse_zookeeper(const struct req *r);

#endif
