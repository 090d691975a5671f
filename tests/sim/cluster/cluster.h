// Two to five whole nodes on machines of their own, beneath clients that write, read and move partitions all the time.
//
//   story.c    what happens to them: kills, power cuts of some and of all, stops, pauses, cut and slow links, lost disks
//   origins.c  how the cluster came to be; zookeeper.c: a model of its arbiter
//   outages.c  all nodes go down, and one may come back empty
//   outliers.c one node becomes far slower than the others
//   progress.c writes have to go on while one node has a lasting fault
//   nodes.c    their lives; disks.c: their disks fill up and break
//   mistakes.c an operator mounts the wrong disks, or removes files
//   clients.c  writers and readers; producer.c: with five batches in flight; txns.c: of transactions; groups.c: of the group coordinator
//   operator.c makes topics, moves partitions, changes settings, deletes records
//   caching.c  what a topic with write caching may lose, and when
//   history.c  what clients were told, against each other and against every replica's files at the end
//   inside.c   what has to be true within the nodes between any two turns: it fails long before a record is lost
#ifndef SLUICE_TESTS_SIM_CLUSTER_CLUSTER_H
#define SLUICE_TESTS_SIM_CLUSTER_CLUSTER_H

#include "engine/client/client.h"
#include "engine/batch/record.h"
#include "engine/log/log.h"
#include "engine/meta/meta.h"
#include "tests/sim/shortages.h"
#include "tests/sim/story.h"
#include "tests/sim/tier/tiering.h"
#include "tools/broker/broker.h"

enum {
    CLUSTER_NODES = 5,
    CLUSTER_VOTERS = 3,
    CLUSTER_REACTORS = 4,
    CLUSTER_DRIVES = 3,
    CLUSTER_DIRS = 5, // one on each of these drives, and two stand-ins
    CLUSTER_TOPICS = 2,
    CLUSTER_PARTS = 2, // of a topic
    CLUSTER_PORT = 9092,
    CLUSTER_CONTROLLER_PORT = 9093,
    CLUSTER_TIMEOUT_MS = 2000, // of requests
    CLUSTER_EPOCHS = 1024,
    CLUSTER_TROUBLES = 20,
    CLUSTER_CALM_ACKS = 2, // that show a partition to take writes
    CLUSTER_WRITERS = 32,
    CLUSTER_TXNS = 4096, // of a writer
    CLUSTER_IN_FLIGHT = 5,
    CLUSTER_TIERED_VALUE = 500,     // bytes of a record at most, with tiered storage; a batch has up to three
    CLUSTER_PRODUCER_IDS = 1 << 30, // from here on the cluster hands out none
};
#define CLUSTER_ID "c2x1aWNlLXNpbXVsYXRlZA"

enum machine_state { MACHINE_DOWN, MACHINE_UP, MACHINE_STOPS, MACHINE_FINISHES };
struct machine {
    int32_t id; // its node's, and its place: from 1
    struct sim_host *host;
    enum machine_state state;
    uint64_t due;          // when it starts, or has to have stopped
    uint64_t slow_ns;      // what disks_slow adds to a write
    bool wiped;            // and not in sync again yet
    bool ails, ailed;      // a disk is full or broken: now; at some time in this life
    bool admitted;         // its last run has compared its disks with the metadata
    bool unmountable;      // log.dirs has a path that cannot be opened
    uint32_t unmounted;    // bits, by disks_paths: its directories that log.dirs lacks
    uint32_t stand_ins;    // empty directories that it was given by mistake, and keeps
    char gives_up[48];     // TOPIC PARTITION of sluice.doubt: it is to restart for `sluice log give-up`
    uint64_t capacity;     // of its disk; 0: no limit
    uint32_t second_drive; // of its second log directory; 0: it has one only
    bool metadata_drive;   // metadata.log.dir is on a drive of its own; set before its first start
    struct shortage_spell shortage;
    uint32_t life, reactors;
    int64_t broker_epoch; // of this life; 0: none yet
    struct sim_process *p;
    struct io *ios[CLUSTER_REACTORS];
    struct config *cfg;
    struct metrics *metrics;
    struct broker *b;
    struct zookeeper_client *zookeeper; // of its last run
    bool without_zookeeper;             // it cannot reach it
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
    int64_t deleted;  // DeleteRecords was asked up to here
    int64_t retained; // and never beyond here: a producer may still send the batches behind it again
    uint64_t acks;
    // As the newest metadata anywhere has it:
    int32_t leader, leader_epoch;
    uint32_t replicas, isr, elr;
    bool
        single_copy; // min.insync.replicas=1 has left one electable replica, and no other has caught up since
    uint32_t offline; // replicas whose directory is LOST or not registered
    // inside.c
    int64_t committed;               // the highest high watermark so far,
    int32_t committed_epoch;         // and the epoch of the record below it
    uint32_t led_by[CLUSTER_EPOCHS]; // the life that leads in an epoch
    // caching.c
    struct {
        bool toggled;      // the operator switches write.caching on and off
        bool configured;   // it is on in the newest metadata
        int64_t off_since; // or has been off since this metadata offset
        bool possible;     // some replica may have acknowledged from memory, or may do so
        uint64_t ended_at; // when that last ended
        int64_t synced;    // what was committed when that was last impossible
        uint32_t crashed;  // nodes that have crashed, and were not seen to be complete since
        uint32_t harmed;   // those of them that may have lost their page cache
        bool
            forfeit; // since the last leader began, there was a time when all of ISR and ELR had, and one was harmed
        uint32_t losses;  // how often committed records were lost for that reason
        int32_t last_led; // the newest epoch that had a leader
        struct {
            int64_t start;     // 1 + its first offset; 0: nobody has led in it
            int64_t lost_from; // 1 + the first offset of its records that were lost; 0: none were
        } epochs[CLUSTER_EPOCHS];
    } cache;
};

enum txn_fate { FATE_ABORTED, FATE_UNKNOWN, FATE_COMMITTED };
struct txn_history {
    uint8_t fate[CLUSTER_TXNS], shown[CLUSTER_TXNS]; // shown: in so many partitions at the end
    int64_t offset;                                  // its group's at the end
};

struct cluster {
    struct run *r;
    uint32_t n, session_ms, lag_ms, pause_us;
    uint32_t min_isr; // of the groups' offsets
    enum origin origin;
    bool
        kafka_3_9; // its metadata.version is of before ELR, and of before the new protocols of groups and transactions
    bool before_upgrade;   // see origin_upgrade
    bool standalone;       // node 1 is not part of a cluster yet
    bool default_timeouts; // else they are short, and a story takes seconds
    bool racks, bad_disks, compacts, remakes, caches;
    bool has_outlier;                       // see outliers.c
    bool errs, erring;                      // the operator makes mistakes: in this story; now
    struct machine *robbed;                 // it has lost a journal or a log since the last calm
    char removed[64];                       // the path of that
    bool two_disks;                         // another node lacked a disk at that time
    bool disks_failed;                      // at some time one was full, broken, lost, frozen or slow
    bool restless;                          // clients are busy all the time, not only around troubles
    uint64_t troubles_at[CLUSTER_TROUBLES]; // when they come, in order; then 0
    bool rush;                              // many small batches go to the first partition, without a pause
    struct machine nodes[CLUSTER_NODES];
    struct history parts[CLUSTER_TOPICS * CLUSTER_PARTS];
    int64_t metadata_offset;
    int32_t controller;
    struct inside *inside;
    const struct fault *fault; // of progress_check; NULL: there is none
    struct zookeeper *zookeeper;
    struct mirroring *mirroring;   // NULL: none
    struct registries *registries; // NULL: none
    // Has the last word on the settings of each life; may be NULL.
    void (*configure)(struct cluster *c, struct machine *m, struct config *cfg);
    struct reactor *people; // all clients run there
    uint32_t calms;         // so far; each wakes the clients
    uint32_t holds;         // requests that are held, or are to be
    int32_t muted; // a node whose AlterPartition requests are all held, while its heartbeats pass; 0: none
    bool relieves; // the operator takes the first partition away from it
    uint32_t clients, writers;
    bool created, hushed, ending; // the topics are there; the operator does nothing; clients go home
    bool closing;                 // no node starts any more
    // What the operator does even while hushed: until all controllers vote; for every topic; where a lost disk leaves no leader.
    bool awaits_voters, raises_min_isr, elects_unclean;
    // The topics that were fully replicated before the current outage with a lost disk. A copier may create others during it.
    struct sl_uuid replicated[16];
    uint32_t replicated_n;
    struct txn_history *txns[CLUSTER_WRITERS];
};
#define cluster_each_part(h, c)                                                                              \
    for (struct history *h = (c)->parts; h < (c)->parts + SL_ARRAY_LEN((c)->parts); h++)
#define cluster_each_node(m, c)   for (struct machine *m = (c)->nodes; m < (c)->nodes + (c)->n; m++)
#define HISTORY_FAIL(h, fmt, ...) run_fail((h)->c->r, "%s-%d: " fmt, (h)->topic, (h)->partition, __VA_ARGS__)

// A mirror, schema registries or share groups are the story's subject, and the cluster's own clients do little.
static inline bool cluster_is_backdrop(const struct run *r)
{
    return r->mirror || r->registry || r->shares;
}
// These seeds begin with a rush on steady, slow disks, in which no follower may fall out of sync.
bool cluster_has_rush(uint64_t seed);
static inline bool cluster_has_zookeeper(const struct cluster *c)
{
    return c->origin == ORIGIN_ZOOKEEPER || c->origin == ORIGIN_ZOOKEEPER_GROWN;
}
// A time that is stated for default timeouts, under this story's: the quorum's fetch timeout is the one that is shortened least.
static inline uint32_t cluster_scale_ms(const struct cluster *c, uint32_t ms)
{
    return c->default_timeouts ? ms : ms * 3 / 10;
}
void story_cluster(struct run *r);
bool cluster_has(const struct cluster *c, uint32_t part); // WITHOUT_*: this part of the story may occur
struct machine *cluster_victim(struct cluster *c);        // mostly a leader or the controller
uint64_t cluster_a_while(struct cluster *c);              // ns
uint16_t cluster_any_port(struct cluster *c);
bool cluster_is_down(struct cluster *c);
void cluster_block_port(struct cluster *c, uint32_t from, uint32_t to, uint16_t port);
void cluster_pass(struct cluster *c, uint64_t ns);
void cluster_await(struct cluster *c, bool (*done)(struct cluster *c), const char *what); // or fails
void cluster_cut(struct cluster *c, uint32_t from, uint32_t to, bool both);
void cluster_heal(struct cluster *c); // links and disks
void cluster_calm(struct cluster *c); // heals, and waits until all replicas are in sync and take writes
void cluster_calm_with_voters(struct cluster *c); // and until every controller votes

// origins.c
void origin_choose(struct cluster *c); // may change the number of nodes
void origin_configure(const struct cluster *c, const struct machine *m, struct config *cfg);
void origin_begin(
    struct cluster
        *c); // on new disks: all that comes before the nodes' first start as a cluster. Starts the clients
// Earlier releases did not turn ELR on when a cluster grew. A canary makes controllers behave so, until this is called.
void origin_upgrade(struct cluster *c);

// zookeeper.c
void zookeeper_attach(struct cluster *c, struct machine *m); // before the boot
void zookeeper_detach(struct machine *m);                    // after a clean stop
uint32_t
zookeeper_members(const struct cluster *c); // the nodes that have all committed metadata; 0 without ZooKeeper

// outages.c
void outage_raise_min_isr(struct cluster *c); // to 2, for every topic
void outage_of_all(struct cluster *c);
void outage_lose_metadata(struct cluster *c); // in some runs: of one node, while it is down
void outage_lose_disk(struct cluster *c);     // and waits until all is in sync again

// outliers.c. Returns at some time around its removal. The fault lasts until cluster_heal.
void outlier_begin(struct cluster *c);

// progress.c
void progress_choose(struct cluster *c); // the fault, and timeouts that suit it
void progress_check(struct cluster *c);  // once in a story, while the operator is hushed

// nodes.c
__attribute__((format(printf, 3, 4))) void machine_set(struct config *cfg, const char *key, const char *fmt,
                                                       ...);
void machines_say_logs(struct cluster *c); // their lines become part of the story
void machine_say_state(struct cluster *c, struct machine *m);
uint64_t machine_metric(const struct machine *m, enum metric_id metric); // of this run
void machine_new_disk(struct cluster *c, struct machine *m);
// It starts again after `down_ns`. Nothing happens to one that is down, but for the power cut.
void machine_crash(struct cluster *c, struct machine *m, bool power_cut, uint64_t down_ns);
void machine_stop(struct cluster *c, struct machine *m);
void machine_tend(struct cluster *c, struct machine *m, bool may_start); // between runs of the world

// mistakes.c
extern const char *const disks_paths[CLUSTER_DIRS];
uint32_t machine_dirs(const struct machine *m); // bits, by disks_paths: all that it should have in log.dirs
void mistakes_before_start(struct cluster *c, struct machine *m);
// The node has refused to start, with that text. True: it asks for a log that was removed, which is put back.
bool mistakes_put_back(struct cluster *c, struct machine *m, const char *text);
void mistakes_configure(const struct machine *m, struct config *cfg); // log.dirs
bool mistakes_pending(const struct machine *m); // it runs, or last ran, with the wrong disks

// disks.c
void disks_mount(struct machine *m);
// Sets of a machine's drives. The metadata log is on DISK_DATA, unless the machine has a `metadata_drive`.
enum { DISK_DATA = 1, DISK_SECOND = 2 | 4, DISK_METADATA = 8, DISK_ALL = 15 };
#define DISKS_METADATA_PATH "/metadata"
void disks_freeze(struct cluster *c, struct machine *m, uint32_t drives, bool frozen);
void disks_hang(struct cluster *c, struct machine *m, uint32_t drives); // the page cache still takes writes
void disks_slow(struct cluster *c, struct machine *m, uint32_t drives,
                uint64_t ns); // for each write and sync; 0: fast again
// No block is free, but for those of files that are deleted. From then on the node may end with ENOSPC.
void disks_fill(struct cluster *c, struct machine *m, uint32_t drives, bool full);
uint32_t disks_choose(struct cluster *c, const struct machine *m); // all its drives, or one that it uses
void disks_trouble(struct cluster *c, struct machine *m);
void disks_repair(struct cluster *c, struct machine *m);
bool disks_need_restart(const struct cluster *c,
                        const struct machine *m); // it runs without a directory that is well again

// clients.c. The key of a batch's records.
struct stamp {
    uint32_t writer, number;
};
struct visitor {
    struct cluster *c;
    struct link link;
    struct timer timer;
    int32_t
        node; // that it asks; it tries another one after each failure, and so finds leaders that were deposed too
    uint32_t failures;  // of late
    int32_t timeout_ms; // of its requests; 0: the usual ones
    struct arena arena;
    struct batch_builder batch;
};
void clients_init(struct cluster *c);   // their reactor
void clients_start(struct cluster *c);  // that, and the operator, who starts the others
void clients_attend(struct history *h); // its writers and its reader
void clients_rush(struct cluster *c);   // until `rush` is cleared
void clients_spawn(struct cluster *c, fiber_fn fn, void *arg);
struct client *clients_connect(struct cluster *c);
void visitor_init(struct visitor *v, struct cluster *c);
void visitor_end(struct visitor *v);
void visitor_move_to(struct visitor *v, int32_t node);
void visitor_move_on(struct visitor *v); // Fiber. After a failure
void visitor_pause(struct visitor *v);   // Fiber. After a success
// Fiber. False: no answer came, and it has moved on.
bool visitor_ask(struct visitor *v, int16_t api, int16_t version, const void *request, void *response);
// Makes the visitor's batch; returns its records.
int32_t visitor_fill(struct visitor *v, struct stamp stamp, const struct batch_options *o);
// Fiber. Sends it once. A Kafka error.
int16_t visitor_produce(struct visitor *v, struct history *h, int16_t acks, const char *txn_id);
struct produced {
    const struct batch_builder *batch;
    int16_t error;
    int64_t offset;
};
// Fiber. The same for up to CLUSTER_IN_FLIGHT batches, a request each. It sends the next one only while the last has no response, so all
// are in flight when the partition stalls. Returns how many it has sent.
uint32_t visitor_produce_all(struct visitor *v, struct history *h, int16_t acks, const char *txn_id,
                             struct produced *batches, uint32_t n);
bool clients_may_retry(const struct cluster *c, int16_t error); // of a Produce
// producer.c
void producer_work(void *history);
// txns.c
void txns_writer(void *cluster);
// operator.c
void operator_work(void *arg);                                                  // the cluster
void operator_reassign(struct visitor *v, const char *name, int32_t partition); // Fiber. To any nodes
// groups.c
void groups_client(void *cluster);

// caching.c
void caching_see_topic(struct history *h, const struct meta_topic *t); // of the newest metadata
void caching_node_crashed(struct cluster *c, const struct machine *m);
void caching_node_harmed(struct cluster *c, const struct machine *m); // after a crash, or while it is down
// The first look at the leader of an epoch. Forgets the committed records that it lacks, if their loss is allowed.
void caching_leader_begins(struct history *h, const struct epoch_cache *epochs, const struct log_ends *ends);
bool caching_is_lost(const struct history *h, int32_t epoch, int64_t offset); // `epoch`: the record's, or -1
// For an idempotent producer that has seen so many `losses`. True: there was another, and it begins a new epoch, as clients do.
bool caching_renews(struct history *h, uint32_t *losses, struct batch_options *o);

// history.c
void history_tell(struct history *h, int64_t offset, uint32_t crc);
void history_check_files(struct cluster *c); // when all have stopped cleanly

// inside.c
void inside_check(struct cluster *c);
const struct meta_image *
cluster_image(struct cluster *c); // the newest of any running node, until time passes; NULL: none
int64_t inside_metadata_offset(const struct machine *m); // that all its reactors have; -1: none
struct log_ends inside_ends(const struct machine *m, const char *topic, int32_t partition); // it runs
struct log *inside_log(const struct machine *m, const char *topic, int32_t partition);      // or NULL
bool inside_level(struct cluster *c); // every replica has all that any has, and knows that it is committed

#endif
