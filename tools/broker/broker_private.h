// The broker's own structure; see broker.h.
#ifndef SLUICE_TOOLS_BROKER_BROKER_PRIVATE_H
#define SLUICE_TOOLS_BROKER_BROKER_PRIVATE_H

#include "engine/base/path_sizes.h"
#include "engine/log/format/producer_budget.h"
#include "engine/log/tier_host.h"
#include "engine/client/peer.h"
#include "engine/auth/sasl/realm.h"
#include "engine/base/log.h"
#include "engine/coord/runtime/coord.h"
#include "engine/io/disk_use.h"
#include "engine/repl/repl.h"
#include "engine/log/segment/growth.h"
#include "engine/base/lender.h"
#include "engine/shard/health/health.h"
#include "engine/shard/health/cpu_use.h"
#include "engine/shard/health/resources.h"
#include "engine/shard/background/move.h"
#include "net/login/failures.h"
#include "net/net.h"
#include "tools/broker/broker.h"
#include "tools/broker/clock_watch.h"
#include "tools/broker/limit_watch.h"
#include "tools/broker/scrub_metadata.h"

// So many logs made or closed together are made durable by one syncfs (engine/log/journal/bulk.h). Fewer are not worth what the
// neighbours on that file system have to be written for it.
enum { BROKER_BULK_LOGS = 64 };

// A log directory: one of log.dirs, or that of the metadata log alone. A data directory has a shard for each place; the
// other one a single shard, where the metadata log belongs.
struct bdir {
    char path[SL_DIR_BYTES];
    bool data;
    struct store *store; // NULL: it could not be opened
    struct sl_uuid id;
    struct shard *shards[REACTOR_MAX];
    uint32_t shards_n;
    uint64_t device;      // of its file system
    struct disk disk;     // in use if no directory before it is on that device
    struct disk_use use;  // of that disk
    bool owns_disk;       // it is in use
    bool uncached;        // its shards have no cache rings
    bool went_back;       // it is an older copy than the others (generations.h)
    bool given_up;        // its recovery failed
    _Atomic bool offline; // it failed while the broker ran
};

// Of one reactor (stuck.c).
struct stuck_monitor {
    struct broker *b;
    struct reactor *r;
    struct net *net; // NULL: the reactor has no net service
    struct timer timer;
    struct resource_history history[BOUNDED_COUNT];
    struct cpu_use cpu;
    _Atomic bool disk_full; // for one of the reactor's shards; all monitors read it
    uint32_t in_shutdown;   // samples in which it was stuck during the shutdown
};
// In the boot fiber, when all services are placed.
void stuck_monitors_start(struct broker *b);

// dirs.c. Sets the disks' gauges. Once a second, always on the same reactor.
void dirs_sample_disks(struct broker *b, struct reactor *r);

// caching_watch.c. Zeroed is ready.
struct caching_watch {
    uint64_t version; // of the image that it saw last
    uint32_t denied;  // topics of that
    bool warned_of_dirs;
};
// Once a second, always on the same reactor.
void caching_watch_sample(struct broker *b, struct reactor *r);

struct broker {
    const struct config *cfg;
    uint32_t reactors;
    struct reactor_group *group;
    struct metrics *metrics;
    struct prefault *prefault;
    struct endpoint *endpoint;
    const struct tls_borrower *tls_borrowers;
    struct placement placement;
    struct bdir *dirs; // those of log.dirs first
    uint32_t dirs_n, meta_dir;
    int64_t clean_epoch; // in a cluster: the broker epoch of the last stop, if that was clean; else -1
    struct health health;
    struct stuck_monitor monitors[REACTOR_MAX];
    struct metadata_scrubber metadata_scrubber;
    struct clock_watch clock_watch;
    struct limit_watch limit_watch;
    struct caching_watch caching_watch;
    void (*on_stuck_shutdown)(void);
    struct meta *meta;
    struct tier_host tier;
    struct move_host moves;
    struct bucket *lent_bucket; // broker_set_bucket
    struct raft_arbiter *arbiter;
    bool checks_levels;
    struct repl *repl;                 // of a broker in a cluster
    struct coord *coords[REACTOR_MAX]; // by shard
    struct coord_totals coord_totals;
    struct net *nets[REACTOR_MAX];
    struct tls_listeners *tls;
    struct net_limits *limits;
    struct net_budget budget;
    struct lender request_memory;
    struct producer_budget producers;
    struct lender tail_lender;   // what the shards borrow for recent records
    struct lender read_lender;   // what the shards' read caches borrow
    struct growth_budget growth; // what both grow by for large batches
    struct cleaner_budget cleaner_budget;
    struct offload *cleaner_threads; // NULL: it has none
    struct sasl_realm *realms;
    struct login_failures *failures;
    struct peer_security security;
    bool booted, finished;
    int rc;
    char text[1024];
    uint32_t shards_started;
    _Atomic uint32_t shards_ready;
    _Atomic int failed;         // first error after boot
    _Atomic bool registered;    // the controller has appended what a start appends
    _Atomic bool admitted;      // clients may come
    _Atomic bool first_listens; // nets[0] accepts clients
    _Atomic uint32_t listening;
};

// boot.c
// descriptors.c: how many segment files each of so many shards may have open, and how many sockets all listeners.
uint32_t broker_segment_files(const struct broker *b, uint32_t shards);
uint32_t broker_sockets(const struct broker *b);

#define boot_fail(b, rc, ...) sl_fail((b)->text, sizeof((b)->text), rc, __VA_ARGS__)
void boot_fiber(void *arg);
int levels_check(struct broker *b); // levels.c. Fiber; 0, or -errno with b->text
// dirs.c: the log directories. Opens all that can be opened, checks that they belong together, formats those that are empty.
// Fiber. 0, or an error with its text.
int dirs_open(struct broker *b, struct meta_identity *id);
bool dir_up(const struct bdir *d); // opened, and not given up
// Makes the shards of every open directory. After shard_count_choose.
int dirs_make_shards(struct broker *b, const struct shard_config *common, void (*ready)(void *, int));
// Joins the shards of each reactor in a row, and starts them.
int dirs_place_shards(struct broker *b);
// The shard of a directory where a partition belongs; of the metadata log's where it is alone, that one.
struct shard *dir_shard(const struct broker *b, uint32_t dir, const struct sl_uuid *topic, int32_t partition);
// An error of this directory's at a start: 0 if the broker goes on without it, else rc.
int dir_give_up(struct broker *b, uint32_t dir, int rc, const char *why);
// Begins the new journal of every directory. `used_sizes`: as recover_partitions has set it.
int dirs_begin_life(struct broker *b, const struct journal_config *jc, bool used_sizes);
// Clean ends, of those that were stopped cleanly. The first error of one that had not failed before.
int dirs_end(struct broker *b);
void dirs_destroy(struct broker *b);
// shard_count.c. Fiber, after dirs_open. Finds the directories' devices, and makes the placement final.
void shard_count_choose(struct broker *b, uint64_t first_file_bytes);
// cluster.c: in place of the metadata log of a lone broker. Fiber.
int cluster_load(struct broker *b, const struct meta_identity *id);
void cluster_make_room(struct broker *b, const struct journal_config *jc); // Fiber. Before dirs_begin_life
// coordinators.c
extern const struct coord_topics broker_coord_topics;
// recover.c: every partition of the image that lives here. Fiber. `used_sizes`: all were judged by sluice.sizes.
int recover_partitions(struct broker *b, bool *used_sizes);
// tier.c. Fibers, but for the last.
int tier_host_make(struct broker *b, const char *cluster_id); // after dirs_open
int tier_check_logs(struct broker *b); // after recovery: refuses remote records without a store
void tier_host_destroy(struct broker *b);
// finish.c
void finish_fiber(void *arg);

// acl_warnings.c
void acl_warn_of_listeners(const struct config *cfg);

#endif
