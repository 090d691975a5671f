// A producer's parts, shared by producer.c (when what is sent) and producer_batch.c (the bytes that are sent).
#ifndef SLUICE_BENCH_LOAD_PRODUCER_PRIVATE_H
#define SLUICE_BENCH_LOAD_PRODUCER_PRIVATE_H

#include "bench/load/run.h"
#include "bench/load/spread.h"

enum { REQ_BATCHES = 128 };

struct lane;

struct pbatch {
    struct list_node node; // on ppart->batches, or free
    struct ppart *part;
    const struct prep *prep;    // NULL in a replay
    struct pool_series *series; // if it is from the pool: `prep` is this one's
    struct prep *growing;       // else, if batches grow: `prep`, which is its own
    struct due_batch replayed;
    uint32_t n, n_cap;
    uint64_t *due; // paced: of each record
    uint64_t made; // else
    uint8_t head[BATCH_HEADER_SIZE];
    const uint8_t *body;
    uint32_t len;
    bool finished;        // has its header, and so its sequence
    bool pooled;          // its body is the pool's
    bool again;           // the response says to try again
    uint64_t order;       // among the batches of its partition
    uint64_t first_stamp; // the sequence in its first record's stamp
    uint8_t *own;         // stamped or compressed
    size_t own_cap;
};

// One of the producer's partitions.
struct ppart {
    const struct part *part;
    struct lane *lane;
    int32_t sequence;
    uint64_t stamp_sequence;
    int16_t epochs; // that it is ahead of the producer
    bool renumber;  // the leader has lost earlier batches, and refuses its sequence
    uint64_t acked_at;
    struct list_node batches;   // paced: to be sent; the last one may be filling
    struct list_node ready;     // on lane->ready
    struct list_node lingering; // on producer->lingering
    uint64_t linger_at;
    uint64_t next_order;
    uint32_t inflight;      // batches
    uint32_t owed;          // at full rate: batches that it is to get
    bool muted;             // see above
    struct list_node retry; // batches to be sent again, by order
    struct list_node again; // on lane->again: muted, nothing in flight
};

struct preq {
    struct link_call call;
    struct list_node node; // free
    struct lane *lane;
    struct pbatch *batches[REQ_BATCHES];
    uint32_t n;
    uint8_t *buf;
    size_t buf_cap;
    struct iovec iov[3 * REQ_BATCHES + 2];
};

// The connection to one leader.
struct lane {
    struct link link;
    struct producer *p;
    uint32_t parts_n;
    struct list_node ready; // partitions with a batch to send
    struct list_node again; // partitions with a batch to send again
    uint32_t inflight;
    struct redial redial;
};

struct producer {
    struct worker *w;
    const struct plan *plan;
    uint32_t index;
    int64_t id;
    int16_t epoch, version;       // version: of Produce
    const char *transactional_id; // NULL: none
    struct fiber_cond *idle;      // is broadcast when it holds no batch any more; NULL: none
    uint32_t inflight_max, request_batches;
    struct ppart *parts;
    uint32_t parts_n;
    struct spread spread;
    uint64_t sticky_bytes; // that spread.last has got
    bool drawn; // at full rate: the spread chooses each batch's partition; else all are always owed one
    uint32_t owed, batch_records; // if so: of all partitions; the most that a batch has had
    struct lane **lanes;
    uint32_t lanes_n;
    struct pool *pool;     // its worker's; NULL: none
    struct prep_feed feed; // if batches grow
    struct pace pace;
    struct timer timer;
    struct list_node lingering, batches_free, reqs_free;
    uint64_t linger_ns, held, made, limit; // limit: records to make in all
    uint64_t beat_ns;                      // its timer fires at multiples of it; 0: at any time
    uint64_t blocked_until;                // records due before it were held up by the broker, not by us
    uint64_t hold_until;                   // batches to be sent again wait for it
    uint64_t load_end;                     // ns, once the conductor has ended a paced load
    uint64_t compressed;                   // bytes since its timer last fired
    uint32_t prep_turn, lane_turn;
    bool paced, stopped, blocked, dead, begun, ended;
};

// The bytes of its records, before the generator compresses them.
static inline uint32_t batch_held(const struct pbatch *b)
{
    return b->prep ? b->prep->ends[b->n] : b->replayed.bytes - BATCH_HEADER_SIZE;
}

// producer_batch.c. An empty batch of the partition, from the free ones, on the next prep in turn.
struct pbatch *batch_get(struct producer *p, struct ppart *part);

// Prepares its records until there are `n`, and returns whether it has room for so many.
bool batch_fill(struct producer *p, struct pbatch *b, uint64_t n);

// Back to the free ones; its bytes are no longer held.
void batch_put(struct producer *p, struct pbatch *b);

// Gives the batches that wait to be sent again the next epoch and sequences from 0 (KIP-360). None may be in flight.
void part_renumber(struct producer *p, struct ppart *part);

// An empty request of the lane, from the free ones.
struct preq *req_get(struct lane *l);

// Gives each batch that has none yet its header, and with it its sequence, and writes the request around them.
// wall_ms: the time stamp of new batches.
void req_make(struct preq *q, int64_t wall_ms);

#endif
