// What the parts of tiering.h share. Nothing is freed: a seed has a process of its own.
#ifndef SLUICE_TESTS_SIM_TIER_TIERING_PRIVATE_H
#define SLUICE_TESTS_SIM_TIER_TIERING_PRIVATE_H

#include "engine/batch/batch.h"
#include "engine/client/ask.h"
#include "engine/log/format/epoch.h"
#include "engine/log/format/tier_name.h"
#include "tests/sim/story.h"
#include "tests/sim/tier/tiering.h"

// ---- objects.c
enum object_kind {
    OBJECT_OTHER,
    OBJECT_RECORDS,
    OBJECT_MARK,
    OBJECT_TOMBSTONE,
    OBJECT_CLAIM,
    OBJECT_DESCRIPTION,
    OBJECT_RUN
};
struct object {
    char *key;
    const uint8_t *data;
    uint64_t bytes;
    enum object_kind kind;
    struct tier_object records;
    struct tier_mark mark;
};
struct objects {
    struct object *v; // sorted by key
    uint32_t n, cap;
    uint64_t removals;
};

enum reach {
    REACH_WELL,
    REACH_FAILS,
    REACH_HANGS,
    REACH_NO_READS,    // it lists, and takes writes
    REACH_OTHER_STORE, // an empty one, which refuses writes
};
// One node's way to the store.
struct access {
    struct tiering *t;
    int32_t node;
    struct objects *store;
    enum reach reach;
    struct bucket *bucket;
    bool saw_other_store;
    uint32_t hanging; // requests that wait for the store, including those of killed runs
};

void objects_open(struct access *a);
// The first one whose key is not below `key`.
uint32_t objects_seek(const struct objects *s, const char *key);
bool objects_has(const struct objects *s, uint32_t i, const char *prefix);
#define objects_each(o, s, prefix)                                                                           \
    for (struct object *o = (s)->v + objects_seek(s, prefix);                                                \
         objects_has(s, (uint32_t)((o) - (s)->v), prefix); (o)++)
void objects_insert(struct objects *s, const struct object *o);
void objects_remove(struct objects *s, const char *key);
struct objects objects_copy(const struct objects *s);

// ---- ledger.c
enum batch_kind { KIND_UNKNOWN, KIND_REST, KIND_PLAIN, KIND_TRANSACTIONAL, KIND_COMMIT, KIND_ABORT };
enum verdict { VERDICT_NONE, VERDICT_SHOWN, VERDICT_HIDDEN };
// One offset. KIND_REST: it is not the first of its batch.
struct entry {
    uint8_t kind, verdict;
    uint32_t bytes, crc;
    int64_t newest_ms, producer_id;
};

// A retention setting that was in force, and how far the log and the clocks got meanwhile.
struct permit {
    int64_t bytes, ms;
    int64_t end, tail; // the high watermark; the most records that lay above it
    int64_t wall_ms;
};
enum { PERMITS = 12 };
struct permits {
    int64_t asked; // by requests
    uint32_t n;
    struct permit v[PERMITS];
};
struct start_move {
    int64_t offset;
    struct permits permits;
    struct start_move *next;
};

// A replica at the last look.
struct replica_view {
    uint64_t look; // that saw it
    struct log_ends ends;
    // Its highest log start with this local start. It reports a lower one while it lacks sluice.tier, and while it begins anew (T5).
    int64_t kept_from;
    uint32_t segments;
    int64_t last_base; // of its last segment with records, which local retention keeps
    bool leads, tiered;
    bool stopped;     // it reports that its tiering needs an operator
    uint64_t checked; // a digest of what oracle A has accepted
};

// One partition of one topic id.
struct ledger {
    struct tiering *t;
    struct sl_uuid id;
    char topic[32], prefix[TIER_PREFIX_MAX];
    int32_t partition, leader, leader_epoch;
    bool deleted;
    bool
        unstable; // write caching or unclean elections: an offset may get another record, so there are no entries
    bool lost_file, lost_epochs, has_wrong_epochs;
    uint32_t misleads; // nodes, by bit, on which a transaction index was damaged
    struct rot {
        struct sim_host *host; // NULL: no record was damaged
        const char *path;
        int64_t file;
        uint32_t position;
    } rot;
    bool damaged; // a plot took objects away
    struct log_config cfg;
    struct entry *entries;
    int64_t entries_n;
    // The highest of any replica so far.
    int64_t log_start, local_start, high_watermark, last_stable;
    int64_t acknowledged; // by DeleteRecords
    int64_t restored_end; // restore.c
    int32_t restored_epoch;
    struct permits permits;
    struct start_move *moves;
    struct replica_view replicas[TIERING_NODES];
    struct ledger *next;
};
#define LEDGER_FAIL(l, fmt, ...) run_fail((l)->t->r, "%s-%d: " fmt, (l)->topic, (l)->partition, __VA_ARGS__)

enum { TIERING_DIRS = 8 };
enum { TIERING_GAP = 100 }; // in place of TIER_GAP, because a ledger has an entry for each offset
struct tiering_node {
    struct access access;
    struct broker *b; // NULL: it is down
    struct metrics *metrics;
    uint32_t reactors;
    bool clustered, booted;
    const char *dirs[TIERING_DIRS], *metadata_dir; // of its last run
    uint32_t dirs_n;
    bool plain; // its next life does not tier
};

struct tiering {
    struct run *r;
    bool placed;
    uint32_t batch_bytes, block_bytes, interval_ms, memory_bytes, delete_delay_ms;
    tiering_expendable_fn expendable;
    struct tiering_node nodes[TIERING_NODES];
    struct objects store;
    struct objects moment; // the store after one of its changes, any with the same chance
    uint32_t changes;
    char cluster_id[64];
    uint32_t faults_percent, page; // of requests; keys in one page of a listing
    uint64_t latency_ns;
    uint32_t landings; // under way
    bool refuses_deletions;
    bool refuses_runs; // their objects
    bool errs;         // the operator makes mistakes
    int32_t stop_node; // tiering_wants_stop
    uint32_t removals; // of files
    bool calm, frozen, probed, finishing, steered, finished;
    uint64_t calm_at;
    struct ledger *ledgers;
    uint64_t looks;
    uint32_t close_looks; // steer.c: still to come
    int64_t metadata_offset;
    struct reactor *people;
    char awaited[300];
};

// Brings the ledgers up to date, and checks oracles A, C and F. Anywhere, within a turn too.
void ledgers_look(struct tiering *t);
// A broker has sent this to the store. Sets its kind.
void ledgers_check_put(struct tiering *t, struct object *o);
bool ledgers_at_rest(struct tiering *t);     // oracle D; else `awaited` says why not
void ledgers_check_again(struct tiering *t); // with all that is known in the end
bool ledger_is_covered(const struct ledger *l, const struct object *o);              // by a mark in the store
struct ledger *ledger_find(struct tiering *t, const char *topic, int32_t partition); // NULL: none now
struct ledger *ledger_pick(struct tiering *t);                                       // the same
// NULL: the node has no such replica now.
const struct replica_view *ledger_replica(const struct ledger *l, int32_t node);
// A committed batch, from any source. NULL if the ledger is unstable.
struct entry *ledger_note(struct ledger *l, const uint8_t *batch, const struct batch_info *b);
void ledger_forget(struct ledger *l,
                   int64_t from); // those records are lost, and their offsets will have others
const struct entry *ledger_at(const struct ledger *l, int64_t offset); // never NULL

// ---- mistakes.c
// Runs `sluice tier recall` on a cleanly stopped node, and kills it after `ns`. Its result, or -EINTR.
int tiering_recall(struct tiering *t, int32_t node, struct sim_host *host, uint64_t ns);

// ---- catalog.c
void catalog_check_put(struct tiering *t, struct object *o); // of a claim or a description; sets its kind
// The description of a ledger's topic that counts in the store. False: there is none.
struct tier_description;
bool catalog_describes(const struct ledger *l, struct tier_description *out);
// NULL: the store describes the topic as it is now; else what is wrong.
const char *catalog_awaited(const struct ledger *l);

// ---- tiering.c
struct caller {
    struct tiering *t;
    struct link link;
    int32_t node;
    struct arena arena; // of the last response
};
void caller_init(struct caller *c, struct tiering *t);
// Fiber. False: no response came within three seconds.
bool caller_ask(struct caller *c, int32_t node, int16_t api, int16_t version, const void *request,
                void *response);
void caller_end(struct caller *c);
void tiering_spawn(struct tiering *t, fiber_fn fn, void *arg);

// ---- audit.c, steer.c: fibers, whose argument is the tiering
void audit_work(void *tiering);
// Fiber. Reads all of a partition from that node, in both isolation levels and by time. Fails the run if it cannot.
void audit_partition(struct caller *c, struct ledger *l, int32_t node);
// Fiber. Reads one offset, and looks its time up. The Kafka error of the fetch.
int16_t audit_offset(struct caller *c, struct ledger *l, int32_t node, int64_t offset);
void steer_work(void *tiering);
void steer_trim_to_doubted_mark(struct caller *c, struct ledger *l); // Fiber

#endif
