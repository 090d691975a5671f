// An entry is the coordinator's state of one transactional id. It changes by the tables below, without I/O.
// Times are wall clock ms. Kafka's TransactionMetadata and TransactionCoordinator (4.3) decide where the
// tables are silent.
//
//   EMPTY ──┐                            ┌──► PREPARE_COMMIT ──► COMPLETE_COMMIT ──┐
//           ├──► ONGOING (partitions) ───┤                                         ├──► ONGOING, EMPTY
//           │                            └──► PREPARE_ABORT ────► COMPLETE_ABORT ──┘
//           └─ init: another epoch ─► EMPTY
//
// PREPARE is the decision: it names all partitions, and from then on the transaction ends that way. COMPLETE says that every
// partition has its marker. Between the two everything else has to wait (txn_undecided), whatever ids and epochs it names.
//
// Transaction versions. Of a client without version 2 all transactions have the producer's epoch, and it adds partitions
// before it writes to them. With version 2 (KIP-890) every end raises the epoch: the markers of a transaction whose records
// have epoch e carry e + 1, which is the next one's. At the last epoch that a client may have, 32766, the answer names a new
// producer id with epoch 0 instead, and the entry changes over to it at COMPLETE.
//
// Refusals. A leader that refuses a batch with POLICY_VIOLATION asks to verify the refusal partition, which no cluster has. That adds it
// to the open transaction, and a commit then aborts instead. As a partition it needs no new record or request: Kafka's coordinators and
// older ones do not add it, and skip it like a deleted one if they inherit it.
#ifndef SLUICE_ENGINE_COORD_TXN_ENTRY_H
#define SLUICE_ENGINE_COORD_TXN_ENTRY_H

#include "engine/base/kerr.h"
#include "proto/codec.h"

// As in the records.
enum txn_state {
    TXN_EMPTY = 0,
    TXN_ONGOING = 1,
    TXN_PREPARE_COMMIT = 2,
    TXN_PREPARE_ABORT = 3,
    TXN_COMPLETE_COMMIT = 4,
    TXN_COMPLETE_ABORT = 5,
    TXN_STATES
};
enum {
    TXN_LAST_EPOCH = INT16_MAX - 1, // of clients; one more is left to fence them
    TXN_NO_TIMEOUT = INT32_MAX,
};

#define TXN_REFUSAL_TOPIC "__transaction_state"
enum { TXN_REFUSAL_PARTITION = -1 };

struct txn_topic {
    char *name; // terminated
    int32_t name_len;
    int32_t *parts; // sorted
    int32_t n, cap;
};

struct txn_meta {
    int64_t pid, prev_pid, next_pid; // next_pid: that it changes over to at COMPLETE. -1: none
    int16_t epoch,
        last_epoch; // last_epoch: before the last rise, for retries; -1: not known, or not to be accepted
    int32_t timeout_ms;
    enum txn_state state;
    int8_t version;               // transaction.version of the client, by whose rules it ends
    bool has_fenced;              // a new producer has replaced an earlier one, which may still run
    int64_t start_ms, updated_ms; // start_ms: of the transaction, -1: none
    struct txn_topic *topics;
    int32_t topics_n, topics_cap;
    int32_t *by_name; // of many topics: a hash table of places in `topics`, -1: free; NULL: they are few
    uint32_t by_name_cap;
};

// A producer's own idea of itself. pid -1: it has none yet.
struct txn_claim {
    int64_t pid;
    int16_t epoch;
};

// What a request comes to. `write`: the entry has changed, and its record is to be written.
struct txn_step {
    int16_t error;
    bool write;
};

// ---- changes ----------------------------------------------------------------------------------------------------------
// A new id, of a fresh producer id; txn_init gives it its epoch.
void txn_new(struct txn_meta *m, int64_t pid);
void txn_free(struct txn_meta *m);

// Decided, and not every partition has its marker: requests wait until txn_complete.
static inline bool txn_undecided(const struct txn_meta *m)
{
    return m->state == TXN_PREPARE_COMMIT || m->state == TXN_PREPARE_ABORT;
}

// Its epoch shows that it was initialized once, so no producer of this producer id was replaced by another. False also where
// that cannot be seen: version 2 raises the epoch with every transaction.
bool txn_used_once(const struct txn_meta *m);

// InitProducerId. `fresh`: a producer id that nobody has, taken if the epochs of this one are used up. While a transaction is
// open: CONCURRENT_TRANSACTIONS, and the caller ends it by txn_fence. Never while txn_undecided.
struct txn_step txn_init(struct txn_meta *m, const struct txn_claim *c, int32_t timeout_ms, int64_t fresh,
                         int64_t now);
// Whether the transaction may take the partition; adds nothing. PRODUCER_FENCED, INVALID_PRODUCER_ID_MAPPING or
// TRANSACTION_ABORTABLE if not; CONCURRENT_TRANSACTIONS while txn_undecided.
int16_t txn_verify(const struct txn_meta *m, const struct txn_claim *c, struct kp_str topic,
                   int32_t partition);
// The first checks of adding partitions. Never while txn_undecided.
int16_t txn_may_add(const struct txn_meta *m, const struct txn_claim *c);
// Adds one, after txn_may_add; true if it was not there. The first one begins the transaction.
bool txn_add(struct txn_meta *m, struct kp_str topic, int32_t partition, int8_t version, int64_t now);
// A batch of the producer was refused for good. True if that changes the entry: its transaction is open, and had no refusal yet.
bool txn_note_refusal(struct txn_meta *m, const struct txn_claim *c, int64_t now);
// EndTxn by a client of that transaction version. `fresh` as for txn_init, -1: none at hand. Never while txn_undecided.
// The commit of a transaction with a refusal is an abort, with both `write` and an error.
struct txn_step txn_end(struct txn_meta *m, const struct txn_claim *c, bool commit, int8_t version,
                        int64_t fresh, int64_t now);
// The open transaction is aborted by the coordinator, and its producer fenced: a timeout, another instance.
// `version`: that of the cluster. At the last epoch the new producer id comes with the next txn_init or txn_end.
void txn_fence(struct txn_meta *m, int8_t version, int64_t now);
// Every partition has its marker.
void txn_complete(struct txn_meta *m, int64_t now);

// ---- partitions ---------------------------------------------------------------------------------------------------------
static inline bool txn_is_refusal(struct kp_str topic, int32_t partition)
{
    return partition == TXN_REFUSAL_PARTITION && kp_str_eq(topic, KP_STR_LIT(TXN_REFUSAL_TOPIC));
}
bool txn_has(const struct txn_meta *m, struct kp_str topic, int32_t partition);
void txn_clear_parts(struct txn_meta *m);
const char *txn_state_name(enum txn_state s); // "Ongoing"

#endif
