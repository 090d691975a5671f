// One simulated run: a world made of a seed, a broker's directory that lives through several lives, clients that produce
// and read, and a model of what must be true. See scenario.c for the story, model.h for the truths.
#ifndef SLUICE_TESTS_SIM_RUN_H
#define SLUICE_TESTS_SIM_RUN_H

#include "engine/base/canary.h"
#include "engine/base/rand.h"
#include "engine/io/sim/sim.h"

struct model;
struct members;
struct counters;
struct life;

// What a seed chooses once.
struct knobs {
    uint32_t segment_bytes;
    uint32_t journal_bytes, journal_first, journal_files, slots, direct, max_group, late_us, large_group;
    uint32_t max_batch; // bytes of a producer's largest batch
    uint32_t tail_pool, read_pool, dirty_bytes, writeback_ms, fetch_window;
    uint32_t cache_bytes, cache_extent, read_ahead, cold_reads;
    uint32_t topics, partitions; // at most
    uint32_t producers, consumers;
    uint32_t pause_us; // between a producer's batches, at most
    uint32_t lives;
    uint32_t files_max;          // open segments of a shard
    bool late_names, late_seals; // new segments get their names, full ones are sealed, by those who need it
    uint32_t trash_step;         // bytes of a removed file that go at once
    uint32_t bulk;               // logs made or closed together from which on a syncfs covers them; 0: never
    bool faults;                 // short I/O, stalls, refused space
    bool tight_disk;
    bool imitate;    // payloads that look like headers
    bool deletes;    // topics are deleted, and created again under their names
    bool follow_cut; // endings follow an answer closely
    bool torn;       // every life ends by a power cut, with direct writes in flight
    bool runs;       // most batches have whole blocks, and follow each other closely
    bool caching;    // some topics have write.caching
    bool kills_only; // there is no power cut, so these lose nothing (S20)
    // The front of the logs moves. Off in most seeds, which draw nothing for it.
    bool front;
    uint32_t retention_bytes; // 0: without limit
    uint32_t retention_ms;    // between two looks
    // Files of deleted segments are reused (reuse.h).
    bool reuses, reuses_often;
    uint32_t equal_bytes; // of every batch without keys; 0: they differ
    uint32_t late_in;     // one batch in so many has a timestamp from a minute ago; 0: none
    // Topics with keys, compaction and conversion (keyed.h). Off in most seeds, which draw nothing for it.
    bool keyed;
    uint32_t cleaner_ms, map_bytes;
};

// Parts of the story that can be left out, to narrow a failure down.
enum {
    WITHOUT_DELETES = 1u << 0,
    WITHOUT_FAULTS = 1u << 1,
    WITHOUT_TIGHT_DISK = 1u << 2,
    WITHOUT_IMITATION = 1u << 3,
    WITHOUT_KILLS = 1u << 4,
    WITHOUT_CUTS = 1u << 5,
    WITHOUT_DIRECT = 1u << 6,
    WITHOUT_CACHING = 1u << 7,
    WITHOUT_FRONT = 1u << 8,
    WITHOUT_KEYED = 1u << 9,
    // With them every life that serves ends by a clean stop, half of which are cut short.
    WITHOUT_STOPS = 1u << 10,
    // Of a cluster: a disk is lost while all nodes are down; producers have several batches in flight; requests are held;
    WITHOUT_WIPES = 1u << 11,
    WITHOUT_PIPELINING = 1u << 12,
    WITHOUT_HELD_REQUESTS = 1u << 13,
    // and the faults under which writes have to go on (cluster/progress.c).
    WITHOUT_FULL_LEADER = 1u << 14,
    WITHOUT_FROZEN_LEADER = 1u << 15,
    WITHOUT_SLOW_LEADER = 1u << 16,
    WITHOUT_ISOLATED_LEADER = 1u << 17,
    WITHOUT_BLOCKED_LEADER = 1u << 18,
    WITHOUT_PROGRESS = 31u << 14,
    WITHOUT_DEFAULT_TIMEOUTS = 1u << 19,
    WITHOUT_SHORTAGES = 1u << 20,    // only with --with: shortages.h
    WITHOUT_STORE_FAULTS = 1u << 21, // of the remote store (tier/tiering.h)
    WITHOUT_MISTAKES = 1u << 22,     // of the operator (cluster/mistakes.c, dir_mistakes.h)
    WITHOUT_BOUNDS = 1u << 23,       // bounds.h
    WITHOUT_CROWDS = 1u << 24,       // progress/drawn.h
    WITHOUT_CLOCKS = 1u << 25,       // wrong_clocks.h
};

// How a cluster came to be (cluster/origins.c).
enum origin {
    ORIGIN_FORMED, // from controller.quorum.voters
    ORIGIN_FORMATTED,
    ORIGIN_GROWN, // from a standalone broker with records
    ORIGIN_GROWN_WITHOUT_ELR,
    ORIGIN_ZOOKEEPER,
    ORIGIN_ZOOKEEPER_GROWN,
    ORIGIN_KAFKA,
    ORIGINS
};
extern const char *const origin_names[ORIGINS];

// Sums over seeds; a child writes it for its parent.
struct totals {
    uint64_t lives, clean_stops, kills, power_cuts, boots_broken; // boots_broken: ended while recovering
    uint64_t spares; // files made ahead that a kill or power cut left, those of unnamed segments among them
    uint64_t reused; // segments in reused files
    uint64_t joined; // deleted batches that a crash left with a new offset
    uint64_t heals;  // of a full disk within a life
    uint64_t shortages; // calls that found no descriptor or no memory
    uint64_t strays;    // files of earlier lives that came back
    uint64_t refused;   // starts, after a bit rotted
    uint64_t batches_acked, batches_read, records_acked, bytes_acked, deletes, creates, duplicates, unplaced;
    uint64_t drives_broken;           // while a broker ran
    uint64_t trims, starts;           // DeleteRecords answered; log starts seen to move
    uint64_t compacted;               // records that readers saw to be gone
    uint64_t meta_trims;              // metadata logs that did not begin at 0 any more, at the end
    uint64_t joins, fenced, switches; // of members of consumer groups: got in, were thrown out, began anew
    uint64_t quorum_leaders, quorum_snapshots, quorum_wipes;
    uint64_t shared; // deliveries to members of share groups
    uint64_t dead_letters;
    uint64_t unstable_writes; // whose buffer changed while they were in flight
    uint64_t faults, events, virtual_ns, late_writes, garbage_sectors, lost_sectors;
    uint64_t cuts, elections, moves,
        commits;      // of logs; of leaders; of partitions to other brokers; of transactions
    uint64_t offsets; // that a cluster has committed for a group
    uint64_t origins[ORIGINS], outage_wipes, cache_losses, progress_checks, requests_held; // of clusters
    uint64_t slow_removals, slow_hand_overs;
    uint64_t wrong_mounts, removals;                                        // by their operator
    uint64_t damages, moves_by_hand;                                        // by that of a standalone broker
    uint64_t objects_put, objects_read, objects_deleted, restores, recalls; // of the remote store
    uint64_t mirror_steps;                                                  // of the mirror's operator
    uint64_t mirrored, mirror_kills, mirror_restarts; // records compared; of source and copiers; of topics
    uint64_t schemas, registry_kills;                 // ids that were acknowledged; of registries
    uint64_t hash;
};

enum { RUN_DIRS = 5 };

struct run {
    uint64_t seed;
    uint64_t salt; // --salt
    bool verbose, trace;
    bool broker;      // the whole broker over sockets, not storage alone
    bool groups;      // with members of groups
    bool txns;        // with producers of transactions
    bool follower;    // storage alone, as a replica that follows (follower.h)
    bool cluster;     // several whole nodes (cluster/cluster.h)
    bool mirror;      // the cluster is the target of a mirror (mirror/mirroring.h)
    bool registry;    // the cluster has schema registries (registry/registries.h)
    bool shares;      // with members of share groups
    bool several;     // log directories, on drives of their own that may break
    bool tiered;      // with tiered storage (tier/tiering.h)
    bool bounded;     // its brokers have drawn bounds (bounds.h)
    uint32_t without; // WITHOUT_*
    uint32_t with;    // the same, for parts that every seed is to have
    uint32_t origin;  // of the cluster, plus one; 0: the seed chooses
    struct sim_world *w;
    struct sim_host *host;
    struct sl_rand *rng;
    struct knobs k;
    struct model *model;
    uint32_t loots;          // payloads made of what lies on the disk
    struct members *members; // NULL: none
    struct counters *counters;
    struct plots *plots;
    struct sharers *sharers;
    struct movers *movers;
    struct tiering *tiering;       // NULL: none
    struct dir_mistakes *mistakes; // NULL: none
    struct crowd *idlers;          // NULL: none
    struct blife *blife;           // the standalone broker that runs; NULL: none
    struct totals *sum;
    uint32_t life_no;
    uint32_t dirs;                 // of log.dirs: run_dirs[0..n)
    bool meta_apart;               // metadata.log.dir is a directory of its own
    uint32_t drives[RUN_DIRS + 1]; // of the directories, and last of the metadata log's; 0: the root's
    uint32_t unlisted;             // bits: directories that log.dirs lacks by mistake
    bool unopenable;               // log.dirs has a path that cannot be opened
    bool unread;                   // the last start was refused for what the disk could not read
    uint64_t shortage_ends;        // shortages.h
    bool shortage_lasted;          // in this run, for longer than a start or a stop waits
    bool calm;                     // faults have stopped: what fails now is a bug
    bool retains;                  // the running broker checks retention, also if the faults have ended since
    bool compacts_in_calm;         // otherwise the logs of a single broker no longer change then
};

// Ends the process with the seed and the last events. Any oracle calls it.
__attribute__((noreturn, format(printf, 2, 3))) void run_fail(struct run *r, const char *fmt, ...);
// A line of the story, when asked for.
__attribute__((format(printf, 2, 3))) void run_say(struct run *r, const char *fmt, ...);

// For sim_config_default, and for any other generator of a story.
static inline uint64_t run_salted_seed(const struct run *r)
{
    return r->seed + r->salt * UINT64_C(0xd1342543de82ef95);
}
static inline uint32_t run_below(struct run *r, uint32_t n)
{
    return (uint32_t)sl_rand_below(r->rng, n);
}
static inline bool run_chance(struct run *r, uint32_t num, uint32_t den)
{
    return sl_rand_chance(r->rng, num, den);
}
// Between lo and hi, small values more often.
uint64_t run_skewed(struct run *r, uint64_t lo, uint64_t hi);

// The log directories of the broker's story.
extern const char *const run_dirs[RUN_DIRS];

// scenario.c: the whole story of one seed.
void scenario_run(struct run *r);

#endif
