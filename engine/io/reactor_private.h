// The inside of a reactor, for the files of this folder.
#ifndef SLUICE_ENGINE_IO_REACTOR_PRIVATE_H
#define SLUICE_ENGINE_IO_REACTOR_PRIVATE_H

#include "engine/base/steady_clock.h"
#include "engine/io/reactor.h"

enum {
    // A turn that has run this long is spent: what waits goes on in the next one.
    REACTOR_TURN_NS = 500 * 1000,
    // How often the thread's CPU time is noted within the length of a stall, so that one tells how much of it the thread ran:
    // a system call each.
    REACTOR_CPU_NOTES = 16,
    // Messages handled before their slots are given back together.
    REACTOR_MSG_BATCH = 32,
};

enum reactor_phase {
    PHASE_MESSAGES,
    PHASE_COMPLETIONS,
    PHASE_READY,
    PHASE_FLUSH,
    PHASE_PUBLISH,
    PHASE_COUNT
};

// The order of stopping: 0 while running, then one step for each group of kinds, then the end.
enum { STOP_RUNNING = 0, STOP_NODE, STOP_NET, STOP_COORD, STOP_META, STOP_SHARD, STOP_OTHERS, STOP_DONE };

// One other reactor (or this one) as this reactor sees it.
struct peer {
    struct spsc *out;   // from us
    struct spsc *in;    // to us; ours to free
    uint16_t urgent_op; // of all staged messages that wake it; 0: they differ
};

// How long file operations wait for descriptors and memory (shortage.h).
struct reactor_shortage {
    enum { SHORTAGE_PROGRAM, SHORTAGE_STARTING, SHORTAGE_SERVING } phase;
    int given_up, last;
    uint64_t last_at;
    void (*relieve)(struct reactor *r);
};

enum { SLEEP_NAP_SHIFT = 16 }; // the upper bits of a sleep flag have the op that does not end the sleep

enum { REACTOR_LOCKS_MAX = 64 };

struct reactor {
    struct sl_sleep_flag sleep; // on a line of its own; peers read it
    struct reactor_group *group;
    struct io *io;
    struct metrics *metrics; // ours, or NULL
    uint32_t id;
    uint32_t n; // reactors
    struct service *svc[SVC_COUNT];
    // messages
    uint64_t dirty;      // a bit for each peer with staged messages
    uint64_t urgent;     // ... with such among them as wake it
    bool belled;         // a doorbell waits for the next poll
    bool poll_put_off;   // the last turn left its poll to this one
    struct spsc *taking; // the ring whose batch is being handled, and how much of it is
    uint32_t taken;
    uint32_t first; // the peer served first: rotates
    // time
    uint64_t now;
    int64_t wall;
    bool now_ok;
    bool wall_ok;
    uint64_t turn_start;
    uint64_t phase_start;
    uint64_t phase_ns[PHASE_COUNT];
    uint64_t stall_ns; // 0: off
    uint64_t cpu_at;   // when cpu_ns was noted
    uint64_t cpu_ns;   // the thread's CPU time by then
    uint64_t nap_ns;   // of this turn (nap.h); 0: none
    uint16_t nap_op;
    // work
    struct heap timers;
    struct list_node ready;
    // stopping
    uint32_t stop_seen;
    uint32_t stopping; // services of this step that have not stopped yet
    bool stop_counted; // arrived at the end of this step
    int held_locks[REACTOR_LOCKS_MAX];
    uint32_t held_locks_n;
    // fibers (fiber.c)
    struct list_node fibers;
    struct list_node fiber_cache;
    uint32_t fiber_n;
    uint32_t fiber_cached;
    struct reactor_shortage shortage;
    struct peer peers[];
};

// expiry_clock.c. One reactor writes it, about once a second; the others read only the atomic members.
struct shared_clock {
    _Atomic int64_t earliest, latest, tolerance; // a clock_range; tolerance 0: none was published
    _Atomic int64_t steady, difference, wait;
    _Atomic enum clock_state state;
    _Atomic bool suspect;
    struct steady_clock rules;
    enum clock_state logged;
    int64_t began_at, logged_at; // monotonic ms
};

struct reactor_group {
    uint32_t n;
    struct reactor *reactors[REACTOR_MAX];
    struct io *ios[REACTOR_MAX];
    const struct peer_security *security;
    struct shared_clock clock;
    // Shared words; off the data path but for one relaxed load of each a turn.
    uint32_t stop_asked __attribute__((aligned(SL_CACHE_LINE)));
    uint32_t stop_step;
    uint32_t stop_arrived;
    uint32_t pad[13];
    uint64_t stop_at[STOP_DONE + 1]; // when each step began, by the clock of the reactor that began it
};

// The reactor whose turn runs on this thread.
extern _Thread_local struct reactor *reactor_running;

// msg.c
bool msg_take_all(struct reactor *r); // step 1
void msg_publish(struct reactor *r);  // step 5
bool msg_waiting(struct reactor *r);  // step 6: is any ring not empty?

// timer.c
bool timer_run_due(struct reactor *r);
// How long to sleep: until the first timer, at most `max`.
uint64_t timer_wait(struct reactor *r, uint64_t max);

// stop.c
bool stop_turn(struct reactor *r);

// fiber.c
void fiber_reactor_init(struct reactor *r);
void fiber_reactor_destroy(struct reactor *r);

#endif
