// Three to five whole nodes on machines of their own, beneath clients that write, read and move partitions all the time.
//
//   story.c    what happens to them: kills, power cuts of some and of all, stops, pauses, cut and slow links, lost disks
//   nodes.c    their lives
//   clients.c  writers, readers and an operator; txns.c: writers of transactions
//   history.c  what clients were told, against each other and against every replica's files at the end
//   inside.c   what has to be true within the nodes between any two turns: it fails long before a record is lost
#ifndef SLUICE_TESTS_SIM_CLUSTER_CLUSTER_H
#define SLUICE_TESTS_SIM_CLUSTER_CLUSTER_H

#include "client/client.h"
#include "engine/batch/record.h"
#include "engine/meta/meta.h"
#include "tests/sim/story.h"
#include "tools/broker/broker.h"

enum {
    CLUSTER_NODES = 5,
    CLUSTER_VOTERS = 3,
    CLUSTER_REACTORS = 2,
    CLUSTER_TOPICS = 2,
    CLUSTER_PARTS = 2, // of a topic
    CLUSTER_PORT = 9092,
    CLUSTER_EPOCHS = 1024,
    CLUSTER_WRITERS = 32,
    CLUSTER_TXNS = 4096, // of a writer
};

enum machine_state { MACHINE_DOWN, MACHINE_UP, MACHINE_STOPS, MACHINE_FINISHES };
struct machine {
    int32_t id; // its node's, and its place: from 1
    struct sim_host *host;
    enum machine_state state;
    uint64_t due; // when it starts, or has to have stopped
    bool wiped;   // and not in sync again yet
    uint32_t life, reactors;
    struct sim_process *p;
    struct io *ios[CLUSTER_REACTORS];
    struct config *cfg;
    struct metrics *metrics;
    struct broker *b;
};

// A batch that some client was told of.
struct told {
    bool is;
    uint32_t crc;
};

// One partition. Sets of nodes have bit `id`.
struct history {
    struct cluster *c;
    char topic[4];
    int32_t partition;
    bool unclean;      // its elections may lose anything: its replicas have to be equal, no more
    struct told *told; // by base offset
    int64_t told_n;
    int64_t deleted; // DeleteRecords was asked up to here
    uint64_t acks;
    // As the newest metadata anywhere has it:
    int32_t leader, leader_epoch;
    uint32_t replicas, isr, elr;
    // inside.c
    int64_t committed;               // the highest high watermark so far,
    int32_t committed_epoch;         // and the epoch of the record below it
    uint32_t led_by[CLUSTER_EPOCHS]; // the life that leads in an epoch
};

enum txn_fate { FATE_ABORTED, FATE_UNKNOWN, FATE_COMMITTED };
struct txn_history {
    uint8_t fate[CLUSTER_TXNS], shown[CLUSTER_TXNS]; // shown: in so many partitions at the end
    int64_t offset;                                  // its group's at the end
};

struct cluster {
    struct run *r;
    uint32_t n, session_ms, lag_ms, pause_us;
    bool racks;
    bool rush; // many small batches go to the first partition, without a pause
    struct machine nodes[CLUSTER_NODES];
    struct history parts[CLUSTER_TOPICS * CLUSTER_PARTS];
    int64_t metadata_offset;
    int32_t controller;
    struct reactor *people; // all clients run there
    uint32_t clients, writers;
    bool created, hushed, ending; // the topics are there; the operator does nothing; clients go home
    struct txn_history *txns[CLUSTER_WRITERS];
};
#define cluster_each_part(h, c)                                                                              \
    for (struct history *h = (c)->parts; h < (c)->parts + SL_ARRAY_LEN((c)->parts); h++)
#define cluster_each_node(m, c)   for (struct machine *m = (c)->nodes; m < (c)->nodes + (c)->n; m++)
#define HISTORY_FAIL(h, fmt, ...) run_fail((h)->c->r, "%s-%d: " fmt, (h)->topic, (h)->partition, __VA_ARGS__)

// These seeds begin with a rush on steady, slow disks, in which no follower may fall out of sync.
static inline bool cluster_has_rush(uint64_t seed)
{
    return seed % 16 == 1;
}
void story_cluster(struct run *r);

// nodes.c
void machine_new_disk(struct cluster *c, struct machine *m);
// It starts again after `down_ns`. Nothing happens to one that is down, but for the power cut.
void machine_crash(struct cluster *c, struct machine *m, bool power_cut, uint64_t down_ns);
void machine_stop(struct cluster *c, struct machine *m);
void machine_tend(struct cluster *c, struct machine *m, bool may_start); // between runs of the world

// clients.c. The key of a batch's records.
struct stamp {
    uint32_t writer, number;
};
struct visitor {
    struct cluster *c;
    struct link link;
    int32_t
        node; // that it asks; it tries another one after each failure, and so finds leaders that were deposed too
    struct arena arena;
    struct batch_builder batch;
};
void clients_start(struct cluster *c);
void clients_rush(struct cluster *c); // until `rush` is cleared
void clients_spawn(struct cluster *c, fiber_fn fn, void *arg);
struct client *clients_connect(struct cluster *c);
void visitor_init(struct visitor *v, struct cluster *c);
void visitor_end(struct visitor *v);
// Makes the visitor's batch; returns its records.
int32_t visitor_fill(struct visitor *v, struct stamp stamp, const struct batch_options *o);
// Fiber. Sends it once. A Kafka error.
int16_t visitor_produce(struct visitor *v, struct history *h, int16_t acks, const char *txn_id);
// txns.c
void txns_writer(void *cluster);

// history.c
void history_tell(struct history *h, int64_t offset, uint32_t crc);
void history_check_files(struct cluster *c); // when all have stopped cleanly

// inside.c
void inside_check(struct cluster *c);
bool inside_level(struct cluster *c); // every replica has all that any has, and knows that it is committed

#endif
