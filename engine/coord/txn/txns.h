// The transaction coordinator manages the transactional ids of one partition of __transaction_state.
//
// struct txns is a coordinator in the sense of runtime.h (txns_ops), driven through struct coord_ctx. Of each id it holds a
// struct txn_entry; what may happen to one is entry.h's. A transaction, and what it waits for:
//
//   AddPartitions ─► ONGOING record ─(durable)─► answer; the client writes to those partitions, and to no other
//   EndTxn ────────► PREPARE record ─(durable)─► answer, and markers to all partitions (finish.c)
//                                                   └─(all durable)─► COMPLETE record; what was held goes on
//
// So no record of a transaction is anywhere that its entry does not name, no marker anywhere before the decision is durable,
// and the next transaction begins when every partition has the marker of this one: after a crash the last record of an id says
// what is left to do. Requests that come in between are held, a second at most (EndTxn ten); then they are answered
// CONCURRENT_TRANSACTIONS. A held one whose connection has closed is forgotten.
//
// Tickets. A marker may overtake records that were checked (txn_verify) and are on their way to their log. Each transaction
// has a number, greater than the one before; records and markers carry it, and a log takes no records of a transaction that
// has ended there (shard_append_part.txn_ticket).
#ifndef SLUICE_ENGINE_COORD_TXN_TXNS_H
#define SLUICE_ENGINE_COORD_TXN_TXNS_H

#include "engine/base/table.h"
#include "engine/coord/runtime/coord.h"
#include "engine/coord/runtime/ctx.h"
#include "engine/coord/runtime/runtime.h"
#include "engine/coord/txn/entry.h"

struct txns;
struct txn_finish; // finish.c

// What an id needs from its transaction's first partition until the end, and until the requests held for that have gone on.
struct txn_work {
    struct txn_entry *e;
    uint64_t ticket;
    struct coord_timer timeout;
    struct coord_timer wake;   // goes through what is held
    struct list_node held;     // struct coord_req.node
    struct txn_finish *finish; // while undecided: its markers
};

// Small, because most are idle: Flink leaves one behind for each subtask and checkpoint.
struct txn_entry {
    UT_hash_handle hh; // by id
    struct txns *of;
    coord_mark mark;
    struct txn_meta m;
    struct txn_work *work; // NULL: idle
    struct list_node idle; // on one of of->idle
    int64_t idle_since_ms; // monotonic; negative if that was before the clock began
    char id[];             // terminated
};

static inline struct kp_str txn_id(const struct txn_entry *e)
{
    return (struct kp_str){e->id, (int32_t)e->hh.keylen};
}

// What the partitions of a reactor share.
struct txns_env {
    const struct coord_topics *topics;
    struct reactor *r;
    struct crt *rt;             // finish.c's
    const struct placement *pl; // its too
    struct list_node finishes;  // struct txn_finish
    const struct config *cfg;
    struct peers *peers; // to the leaders of partitions; NULL on a lone broker
    // Sends the markers of an entry that is undecided, once what this operation writes is durable; then txns_finished is an
    // operation. finish_drop: the entry goes away, and nobody wants to hear of it.
    void (*finish)(struct txns_env *env, struct txn_entry *e);
    void (*finish_drop)(struct txn_finish *f);
    struct txns *partitions; // a list by ->next
    uint32_t partitions_n;
    uint64_t memory, elsewhere; // bytes, about, of this reactor's ids, and of those of the other reactors
    uint64_t memory_max;        // of both together: runtime/limits.h keeps it up to date. 0: no limit
    uint64_t memory_lowered;    // the limit in force, by engine/base/state_budget.h; 0: the same
    uint64_t count, evicted, refused; // ids
};

// In the order of their eviction (idle.c). The last only expire.
enum txn_idle_kind { TXN_IDLE_USED_ONCE, TXN_IDLE_REUSED, TXN_IDLE_HAS_FENCED, TXN_IDLE_KINDS };

struct txns {
    struct coord_ctx *x;
    struct txns_env *env;
    struct crt_part *part;   // NULL in unit tests
    struct txn_entry *table; // hash by id
    struct txns *next;
    struct list_node idle[TXN_IDLE_KINDS]; // struct txn_entry, the longest idle first
    struct coord_timer expiry;             // of the longest idle of all
    uint64_t last_ticket;
    // of markers: this partition's leader epoch, or above it when a log has seen a higher one
    int32_t coordinator_epoch;
};
extern const struct crt_ops txns_ops;

void txns_env_init(struct txns_env *env, struct crt *rt, const struct placement *pl,
                   const struct coord_topics *topics, const struct config *cfg);
void txns_env_stop(struct txns_env *env);    // the runtime is busy until other brokers were let go
void txns_env_destroy(struct txns_env *env); // after the parts
// Replies to what finish.c has sent: a SHARD_APPEND without an owner, a COORD_REQUEST.
void finish_appended(struct shard_append *a);
void finish_answered(struct coord_req *q);

// An operation: all partitions of the entry have their markers.
void txns_finished(struct txns *ts, struct txn_entry *e);

// ---- between the files -----------------------------------------------------------------------------------------------------
// Notes what an answer has to wait for. NULL: no such id.
struct txn_entry *txns_find(struct txns *ts, struct kp_str id);
struct txn_entry *txns_make(struct txns *ts, struct kp_str id, int64_t pid);
uint64_t txns_cost(struct kp_str id);  // bytes of an entry
void txns_forget(struct txn_entry *e); // e is gone
void txns_settle(struct txn_entry *e); // it becomes idle, if its transaction has ended and nothing is held
void txns_emit(struct txn_entry *e);   // its record
void txns_emit_gone(struct txn_entry *e);
// After a change: its record, its timers, its markers.
void txns_changed(struct txn_entry *e);
int64_t txns_now(const struct txns *ts);
int8_t txns_version(const struct txns *ts); // the finalized transaction.version
// idle.c
// The entry goes to the end of the idle ones.
void txns_idle(struct txn_entry *e, int64_t for_ms);
void txns_expiry_arm(struct txns *ts);
void txns_expire(struct coord_timer *t, void *co);
// Whether a new id may be made; at the limit idle ones are forgotten for it.
bool txns_make_room(struct txns *ts, struct kp_str id);
// records.c
int txns_replay(void *co, const struct coord_record *r);
// requests.c
void txns_request(void *co, struct coord_req *q);
void txns_let_go_held(struct txn_entry *e, int16_t error);
void txns_wake(struct coord_timer *t, void *co);
// list.c
void txns_describe(struct txns *ts, struct coord_req *q);
void txns_list(struct txns *ts, struct coord_req *q);

#endif
