// The composition root: one broker made of its rooms, for the daemon and for the simulator alike.
//
// Life of a broker: broker_create (reactors over the caller's ios) -> broker_boot (a fiber on reactor 0: locks, journals,
// metadata, logs recovered, a new life begun, services placed) -> all reactors run; shards open their journals, the
// controller appends what a start appends, the listeners open -> reactor_group_stop -> reactors end -> broker_finish (a
// fiber on reactor 0: upstream's checkpoint files, clean-shutdown file).
#ifndef SLUICE_TOOLS_BROKER_BROKER_H
#define SLUICE_TOOLS_BROKER_BROKER_H

#include "net/net.h"

struct broker;

// `cfg` (finished) and ios[0..n) outlive the broker; n: 1..REACTOR_MAX. NULL on lack of memory.
struct broker *broker_create(const struct config *cfg, uint32_t n, struct io *const *ios,
                             struct metrics *metrics);
// The same, for the simulator: a ring between two reactors holds `ring_slots` messages. 0 selects the default.
struct broker *broker_create_with_rings(const struct config *cfg, uint32_t n, struct io *const *ios,
                                        struct metrics *metrics, uint32_t ring_slots);
// Before broker_boot: the thread that gets memory of the broker's pools ready, which outlives the broker. Without one each
// reactor does so itself, as in the simulator.
void broker_set_prefault(struct broker *b, struct prefault *f);
// Before broker_boot, on a thread that is not pinned: starts the first of compaction's threads. Without them the reactors run its
// jobs, as in the simulator. 0 or -errno.
int broker_start_cleaner_threads(struct broker *b);
// Before the shutdown: `fn` is called, on any reactor, if stuck requests hold it up. It should end the process.
void broker_on_stuck_shutdown(struct broker *b, void (*fn)(void));
// Before broker_boot: the metrics endpoint (net/monitoring/endpoint.h), which outlives the broker; NULL: none.
void broker_set_endpoint(struct broker *b, struct endpoint *e);
// Before broker_boot: the clients in this process that use its listeners' stores (net/tls/tls.h), and outlive the broker.
struct tls_borrower;
void broker_set_tls_borrowers(struct broker *b, const struct tls_borrower *list);
// Before broker_boot: unknown feature levels are refused before anything is written, and not only when the metadata is loaded.
void broker_check_levels_first(struct broker *b);
// Before broker_boot, for the simulator: a store in place of the configured one, which outlives the broker; smaller blocks and gaps.
struct bucket;
void broker_set_bucket(struct broker *b, struct bucket *bucket);
void broker_set_tier_block_bytes(struct broker *b, uint32_t bytes);
void broker_set_tier_gap(struct broker *b, int32_t offsets);
struct reactor_group *broker_group(struct broker *b);
// Before the boot: who takes the place of the quorum's votes. It runs on the metadata's reactor, and outlives the reactors.
struct raft_arbiter;
void broker_set_arbiter(struct broker *b, struct raft_arbiter *a);
// The boot can change it, if the disks allow fewer shards than the configuration does.
struct reactor *broker_metadata_reactor(struct broker *b);

// Starts the boot fiber on reactor 0. *broker_booted becomes true when it ended; broker_error then tells how (0 or
// -errno, with text).
int broker_boot(struct broker *b);
const bool *broker_booted(const struct broker *b);
int broker_error(const struct broker *b, const char **text);
// The broker's own; NULL until the boot has loaded it.
struct meta *broker_meta(const struct broker *b);

// True once listeners are open (any thread); -errno text as above if that failed.
bool broker_serving(const struct broker *b);

// After the reactors ended: starts the finishing fiber on reactor 0; *broker_finished when done. Does nothing durable if a
// log failed to close: the next start then recovers.
int broker_finish(struct broker *b);
const bool *broker_finished(const struct broker *b);
// Frees everything but cfg, ios and metrics.
void broker_destroy(struct broker *b);

#endif
