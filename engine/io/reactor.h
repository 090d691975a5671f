// A reactor: one pinned thread, one io, inbound SPSC rings from every reactor (itself included), timers, fibers.
//
// One turn: (1) take messages from the inbound rings; (2) reap completions; (3) run what became ready: fibers, timers,
// deferred work; (4) services flush once (the shard closes a commit group, connections submit one send each);
// (5) publish ring tails, one doorbell per sleeping peer that is to wake; (6) nothing to do: mark sleeping, fence, re-check
// the rings, wait in the kernel. A reactor can be stepped one turn at a time: the simulator runs all of them on one thread.
//
// Messages (I4). A message is one cache line (struct spsc_msg). Its `op` names a service kind in the high byte and that
// service's operation in the low byte. A *request* gets exactly one reply; a *notice* (a cancel or a release) gets none.
// Sending never blocks and never fails, and messages from one reactor to another keep their order.
#ifndef SLUICE_ENGINE_IO_REACTOR_H
#define SLUICE_ENGINE_IO_REACTOR_H

#include "engine/base/heap.h"
#include "engine/base/list.h"
#include "engine/base/metrics.h"
#include "engine/base/spsc.h"
#include "engine/io/io.h"

struct reactor;
struct reactor_group; // all reactors of a process (or of a simulated broker), and their rings

enum { REACTOR_MAX = 64 };

// Service kinds: the high byte of a message's op.
enum service_kind {
    SVC_SYS = 0,
    SVC_NET = 1,
    SVC_SHARD = 2,
    SVC_META = 3,
    SVC_COORD = 4,
    SVC_REPL = 5,
    SVC_RAFT = 6,
    SVC_NODE = 7,
    SVC_CLOCK = 8,
    SVC_COUNT = 9
};
#define MSG_OP(kind, n) ((uint16_t)(((kind) << 8) | (n)))
#define MSG_KIND(op)    ((enum service_kind)((op) >> 8))
// Flags of a message: the low byte is the asking service's kind; MSG_REPLY sends it to that kind instead of the op's.
enum { MSG_ASKER = 0xff, MSG_REPLY = 0x100 };

// Whom a request came from, for its reply.
struct asker {
    uint16_t reactor;
    uint16_t kind; // enum service_kind
};
static inline struct asker asker_of(uint32_t from, const struct spsc_msg *m)
{
    struct asker a = {(uint16_t)from, (uint16_t)(m->flags & MSG_ASKER)};
    return a;
}

// A service on a reactor. All callbacks run on the reactor's thread.
struct service {
    enum service_kind kind;
    const char *name;
    // A message for this service arrived from reactor `from`. The slot is valid during the call only.
    void (*on_msg)(struct service *s, uint32_t from, const struct spsc_msg *m);
    // Once per turn, after messages, completions, fibers and timers. May be NULL. Returns true if it did work: then
    // another turn follows before the reactor sleeps.
    bool (*on_flush)(struct service *s);
    // Asked to stop cleanly: when finished, the service calls reactor_service_stopped. May be NULL.
    void (*on_stop)(struct service *s);
};

// A timer owned by its embedder. Fires once.
struct timer {
    struct heap_node node;
    void (*fire)(struct timer *t);
    bool armed;
};

// Work to run at step (3) of this turn or the next: embeddable, queued at most once.
struct ready {
    struct list_node node;
    void (*run)(struct ready *w);
    bool queued;
};

// ---- set-up ------------------------------------------------------------------------------------------------------
// Makes `n` reactors (1..REACTOR_MAX); ios[i] is reactor i's io and stays the caller's to destroy after the group.
// `slots`: messages in one ring, a power of two. NULL on lack of memory.
struct reactor_group *reactor_group_create(uint32_t n, struct io *const *ios, uint32_t slots,
                                           struct metrics *m);
void reactor_group_destroy(struct reactor_group *g);
struct reactor *reactor_group_get(struct reactor_group *g, uint32_t i);
uint32_t reactor_group_size(const struct reactor_group *g);

// How links to other nodes are secured (engine/client/peer.h); only kept here, and set before the reactors run. NULL: not at all.
const struct peer_security *reactor_group_security(const struct reactor_group *g);
void reactor_group_set_security(struct reactor_group *g, const struct peer_security *s);

// Puts a service on a reactor, before it runs. One service of a kind per reactor.
void reactor_add_service(struct reactor *r, struct service *s);
struct service *reactor_service(struct reactor *r, enum service_kind kind);
// Turns longer than this count as stalls and are logged with the phase that took longest and the CPU time of the thread
// meanwhile (sluice.stall.warn.ms; 0 turns the detector off, and the clock reads it needs). Before the reactors run.
void reactor_group_set_stall(struct reactor_group *g, uint32_t warn_ms);

// ---- running -----------------------------------------------------------------------------------------------------
// One turn. `wait_ns`: how long step 6 may sleep at most (0: never; the simulator's choice). True if anything was done.
bool reactor_turn(struct reactor *r, uint64_t wait_ns);
// Starts a thread per reactor (reactor 0 runs on the caller's), pinned to cores when `pin`, and runs until stopped.
int reactor_group_run(struct reactor_group *g, bool pin);
// Registers a directory's lock in the reactor's ring (io_lock_register) until its loop ends. Its thread only. 0 or -errno.
int reactor_hold_lock(struct reactor *r, int lock);
// Runs turns of reactor `r` alone on the caller's thread until *flag is true (boot, before the other threads run).
void reactor_run_until(struct reactor *r, const bool *flag);
// Any thread or a signal handler: ask every service to stop, in the order NODE, NET, COORD and REPL, META, SHARD and RAFT,
// SYS and CLOCK, each kind on all reactors before the next; then the loops end. A service without on_stop is stopped at once.
void reactor_group_stop(struct reactor_group *g);
void reactor_service_stopped(struct reactor *r, struct service *s);
bool reactor_group_stopping(const struct reactor_group *g); // was asked to stop; any thread
// The stop has come to services of this kind on this reactor, or past them. Its thread only.
bool reactor_stops(const struct reactor *r, enum service_kind kind);
bool reactor_group_stopped(const struct reactor_group *g);
// How long the services of this kind took to stop (ns). After the group has stopped.
uint64_t reactor_group_stop_ns(const struct reactor_group *g, enum service_kind kind);

// ---- inside a reactor (its thread only) ---------------------------------------------------------------------------
// The reactor whose turn runs on this thread, or NULL between turns.
struct reactor *reactor_current(void);
uint32_t reactor_id(const struct reactor *r);
struct io *reactor_io(struct reactor *r);
struct reactor_group *reactor_get_group(struct reactor *r);
// The time of this turn: monotonic ns and wall ms, read once a turn (and again after a sleep). Cheap.
// Nothing stored may expire by the wall clock: see expiry_clock.h.
uint64_t reactor_now(const struct reactor *r);
int64_t reactor_wall_ms(const struct reactor *r);
// From on_flush. Saves the wake-ups for messages that could only wait: if this turn ends in a sleep, messages with `op` (not 0) do not
// end it, and it lasts `max_ns` at most. Other messages, completions and timers end it as usual.
void reactor_nap(struct reactor *r, uint16_t op, uint64_t max_ns);
// Adds to this reactor's slot of a metric.
void reactor_count(struct reactor *r, enum metric_id id, uint64_t v);
// This reactor's values; NULL: none are kept.
struct metrics *reactor_metrics(struct reactor *r);

// Stages a message to reactor `to` (may be itself) and returns its slot, to be filled at once; published at the end of
// the turn, or earlier when half a ring is staged.
struct spsc_msg *reactor_send(struct reactor *r, uint32_t to, uint16_t op);
// The same for a release, a cancel or an acknowledgement that nobody waits for: a peer that sleeps goes on sleeping, and finds
// it before anything else when it wakes.
struct spsc_msg *reactor_send_lazy(struct reactor *r, uint32_t to, uint16_t op);
// A request on behalf of service `kind` of this reactor: its flags carry the kind, so that the reply, which has the same
// op, finds its way back (an op's own kind names the service that is asked).
struct spsc_msg *reactor_request(struct reactor *r, uint32_t to, uint16_t op, enum service_kind kind);
// The reply to a request that came from reactor `to` with flags `kind`: delivered to that service.
struct spsc_msg *reactor_reply(struct reactor *r, uint32_t to, uint16_t op, enum service_kind kind);

void timer_init(struct timer *t, void (*fire)(struct timer *));
void timer_set(struct reactor *r, struct timer *t, uint64_t at_ns); // re-arms
void timer_cancel(struct reactor *r, struct timer *t);
void ready_push(struct reactor *r, struct ready *w);
// Takes `w` off the ready list, if it is there.
void ready_cancel(struct reactor *r, struct ready *w);

// How long this turn has run; long loops ask and cut themselves into slices (design: turns are bounded).
bool reactor_turn_spent(const struct reactor *r);

#endif
