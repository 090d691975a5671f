// A request to a coordinator, made and lent by a net service (coord.h), or by a unit test.
#ifndef SLUICE_ENGINE_COORD_RUNTIME_REQ_H
#define SLUICE_ENGINE_COORD_RUNTIME_REQ_H

#include "engine/auth/acl.h"
#include "engine/base/arena.h"
#include "engine/base/list.h"
#include "engine/base/uuid.h"
#include "engine/io/reactor.h"
#include "proto/codec.h"

struct coord_txn; // ctx.h

// `api` is Kafka's API key and says what `in` and `out` are. `in` is the sender's; `out` lies in `arena`, which the
// coordinator fills and the sender frees. Nothing in `out` points to memory of the coordinator's.
//
//  api                        in                                                        out
//   8 OffsetCommit            kp_offset_commit_request; topics that exist, with names   kp_offset_commit_response
//                             With `txn`: of a TxnOffsetCommit, whose version is given
//   9 OffsetFetch             one kp_offset_fetch_request_offset_fetch_request_group    struct fetched_offsets
//  11 JoinGroup  14 SyncGroup  12 Heartbeat  13 LeaveGroup  47 OffsetDelete  68 ConsumerGroupHeartbeat:
//                             the request                                               the response
//  15 DescribeGroups          nothing: `group`                                          one ..._described_group
//  16 ListGroups              kp_list_groups_request; one a partition           kp_list_groups_response
//  27 WriteTxnMarkers         `txn`: the marker for this partition of the groups' topic   nothing: `error`
//  22 InitProducerId, 26 EndTxn: the request                                               the response
//  24 AddPartitionsToTxn      one ..._transaction                                       verify_only: int16_t errors, one
//                                                                                       for each partition, in order
//  65 DescribeTransactions    nothing: `group`                                          one ..._transaction_state
//  66 ListTransactions        kp_list_transactions_request; one a partition      kp_list_transactions_response
//                             Its producer ids are sorted by sl_compare_i64
//  42 DeleteGroups            nothing: `group`                                          nothing: `error`
//  69 ConsumerGroupDescribe   nothing: `group`                                          one ..._described_group
//  COORD_OVERVIEW         NULL: a partition's first groups; else: the next ones     struct coord_groups
//
// With `error` set, `out` is NULL and the sender makes the answer that upstream's request class makes of an error,
// unless the table above says otherwise.
enum { COORD_OVERVIEW = 1000 }; // no API of Kafka's: where all groups of a partition stand
struct coord_committed {
    struct kp_str topic;
    int32_t partition;
    int64_t offset;
};
// Some partitions of a member of a consumer group. A classic group's are as its leader sent them: they may repeat, or not exist.
struct coord_assigned {
    struct kp_str topic;
    const int32_t *partitions;
    uint32_t n;
    struct coord_assigned *next;
};
struct coord_group {
    struct kp_str id;
    uint32_t members;
    uint32_t offsets_n;
    struct coord_committed *offsets;
    struct coord_assigned *assigned;
};
struct coord_groups {
    struct coord_group *v;
    uint32_t n;
    bool more; // a partition remembers the position of one reader
};

struct coord_req {
    // in
    int16_t api, version;
    struct sl_uuid topic_id; // of the coordinator's topic
    int32_t partition;       // of it
    struct kp_str group;     // group id, never null
    struct kp_str client_id, client_host;
    struct acl_who who; // its user is NULL without an authorizer
    const void *in;
    const struct coord_txn *txn; // the transaction that it belongs to, or ends; NULL: none
    bool require_stable;         // OffsetFetch
    // Transactional ids: `group` is the id, txn_version the client's transaction.version; fresh_pid a producer id that nobody
    // has, for InitProducerId, and for EndTxn from epoch TXN_LAST_EPOCH on (-1: none).
    int8_t txn_version;
    int64_t fresh_pid;
    bool left; // set by the sender, atomically: its client has gone, so that what is held need not be done
    struct coord_req *next; // requests to the same reactor travel together; the first one stands for all
    // out
    int16_t error;       // KERR_*
    const char *message; // for the error, in `arena` or static; NULL: none
    void *out;
    struct share_work *work; // of a share group (share/share.h): what the sender is to do; else NULL
    uint64_t ticket;         // AddPartitionsToTxn: of the transaction (txns.h)
    int32_t fenced_by;       // WriteTxnMarkers, TRANSACTION_COORDINATOR_FENCED: shard_append_part.fenced_by
    // How long the writes that it waited for were held up by followers, and by which one most; 0: not noticeably. The sender clears it.
    int32_t follower;
    uint64_t replicating_ns;
    // Set in the reply: the answer comes later, in a COORD_DONE. Only JoinGroup, SyncGroup, and what transactional ids hold, each when
    // it travels alone.
    bool parked;
    bool
        no_room; // it only reads, and was given up because the budget of `arena` had no room; `error` is set too
    struct arena arena; // of one that travels with others: the first one's has it all
    void *owner;        // the sender's
    // the coordinator's while under way
    struct list_node node;
    struct coord_req *head;
    uint32_t pending; // of the head: how many of the chain are not answered
    struct asker from;
    uint64_t wait;  // batch that must be durable
    uint64_t wrote; // batch with what this request wrote; 0: nothing
    bool answered;
    bool may_wait; // it travels alone: it may be parked
    void (*home)(
        struct coord_req *q); // of one that a coordinator made for itself: called instead of an answer
};

// Whether requests of this API change nothing. A coordinator serves them under arena_try, so their code may own nothing but
// memory of req_arena.
bool coord_api_reads(int16_t api);

// Where the coordinator puts `out`.
static inline struct arena *req_arena(struct coord_req *q)
{
    return q->head ? &q->head->arena : &q->arena;
}

#endif
