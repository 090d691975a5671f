// The health of a running broker: whether its disks take writes, and whether the cluster still counts on it. Replication acts on this
// state, and /readyz, the metrics and the commands report it. docs/internals/health.md has the rules.
//
// A broker has one `struct health`, which all its reactors share. It is not part of the metadata image, since it matters most when no
// image can be published. Any thread may read its atomic fields. Shards write `dirs` (engine/shard/space/disk_watch.c), and
// engine/meta/node writes most of what concerns the cluster. Times are ns on the reactors' clock.
#ifndef SLUICE_ENGINE_SHARD_HEALTH_HEALTH_H
#define SLUICE_ENGINE_SHARD_HEALTH_HEALTH_H

#include <pthread.h>

#include "engine/shard/health/recent_failures.h"
#include "engine/shard/health/refused_writes.h"
#include "engine/shard/shard.h"
#include "engine/shard/health/slow_brokers.h"

// A directory is stalled if writes are outstanding and none has completed for health.stall_ns.
enum dir_state { DIR_HEALTHY, DIR_FULL, DIR_STALLED };

struct dir_health {
    const char *path; // NULL: there is no such directory
    _Atomic enum dir_state state;
    _Atomic uint64_t since;       // when it last ceased to be healthy
    _Atomic uint64_t trouble_at;  // the last sign that it is full or stalled
    _Atomic uint64_t progress_at; // when a write last completed, or met a shortage
    _Atomic uint64_t no_space_at; // when a write last found no space; 0: never
    // By shard: the start of its oldest outstanding write; 0: none.
    _Atomic uint64_t waiting_since[REACTOR_MAX];
    // By shard: the oldest deletion of a partition whose files it still keeps, in wall-clock ms (kept_files.c); 0: it keeps none.
    _Atomic int64_t kept_since_ms[REACTOR_MAX];
    _Atomic bool probing;  // a shard's fiber tests the disk with writes, and owns the fields below
    uint64_t recovered_at; // when it last became healthy again; 0: never
    uint32_t relapses; // failures soon after a recovery; each doubles the time that the tests must succeed
};

// What the broker knows about its registration beyond its metadata image. In the last two states it is *suspended*: it serves only reads
// of partitions that have no other replica.
enum membership {
    MEMBERSHIP_BY_IMAGE, // nothing: the image is right
    MEMBERSHIP_FENCED,   // the controller has fenced it, and the image does not show that
    MEMBERSHIP_ISOLATED, // the broker reaches neither a controller nor another broker
};

// The slots of the tables by broker (health_follower), and the bytes of health_describe's text.
enum { HEALTH_FOLLOWERS = 256, HEALTH_TEXT_MAX = 1200 };
enum { HEALTH_USUAL_WAIT_MS = 500 }; // the default of replica.fetch.wait.max.ms

struct health {
    struct reactor_group *group; // the reactors that health_changed wakes
    uint64_t stall_ns;           // a disk that completes no write for so long is stalled
    _Atomic uint32_t version;    // +1 when the state of a directory or the membership changes
    _Atomic enum membership membership;
    _Atomic bool metadata_stalled; // a stalled disk keeps metadata from being applied
    _Atomic bool unreachable;      // the followers' fetches do not reach this broker
    _Atomic bool joining;          // this controller is still joining the quorum's voters
    _Atomic int32_t draining; // reactors with a leader that drains for a failure or a shutdown (hand_over.h)
    _Atomic int32_t clients;  // open connections that do more than look brokers up (net/monitoring/census.c)
    _Atomic bool was_in_sync; // the broker has been in sync since this start (http_not_in_sync)
    _Atomic uint64_t metadata_waiting_since;         // as dir_health.waiting_since, for the metadata log
    _Atomic uint64_t fetched_at[HEALTH_FOLLOWERS];   // by health_follower: a broker's last replica fetch
    _Atomic uint64_t responded_at[HEALTH_FOLLOWERS]; // its last response to a fetch of this broker
    // One of its fetches has asked to wait over HEALTH_USUAL_WAIT_MS.
    _Atomic bool waits_long[HEALTH_FOLLOWERS];
    // By reactor, which writes it: a bit for each enum bounded_resource that is stuck.
    _Atomic uint32_t stuck[REACTOR_MAX];
    struct dir_health dirs[SHARD_DIRS_MAX]; // by shard_config.dir_no

    // Until when a disk is suspected of being slow (slowness.suspect_until), shared by all storage threads. The broker's own log
    // directories come first, then those of followers by a hash.
    _Atomic uint64_t slow_until[SHARD_DIRS_MAX + HEALTH_FOLLOWERS];
    pthread_mutex_t slow_lock;                  // guards `slow`, `fragile` and `refused`
    struct slow_brokers slow[REACTOR_MAX];      // by reactor, which writes it (slow_report.c)
    struct fragile_topic *fragile;              // hash table of fragile_topics.c
    _Atomic uint64_t fragile_noted[1024];       // by a hash of the topic id; lets most writes skip the lock
    struct refused_writes refused[REACTOR_MAX]; // by reactor (refused_writes.c)

    struct recent_failures recent; // any reactor writes it

    // By enum disk_unit, the busiest disk's limit in bytes or requests per second, to which sluice_disk_limit_used_percent refers.
    _Atomic uint64_t busiest_disk_limits[2];
};

// Returns a broker's slot in the tables above. Brokers that share a slot all count as heard from when one of them is.
static inline uint32_t health_follower(int32_t broker)
{
    return (uint32_t)broker % HEALTH_FOLLOWERS;
}

// `session_ms` is broker.session.timeout.ms. A disk counts as stalled after two thirds of that time.
void health_init(struct health *h, struct reactor_group *g, int64_t session_ms);
// Call before the reactors run. The shard reports on its directory from then on. `h` has to outlive the shard.
void shard_watch_disk(struct shard *s, struct health *h);
// Returns the health that the reactor's shards report to, or NULL if it has no shards or they report to none.
const struct health *health_on(struct reactor *r);
// Raises the version, and wakes every reactor to look at it.
void health_changed(struct health *h);
// Notes that a Fetch request of a follower has arrived. `h` may be NULL.
void health_note_fetch(struct health *h, int32_t broker, int32_t max_wait_ms, uint64_t now);
// Notes that a leader has responded to a fetch of this broker. `h` may be NULL.
void health_note_response(struct health *h, int32_t broker, uint64_t now);
// Whether the broker has to act as a fenced one, whatever its image says. `h` may be NULL.
bool health_suspended(const struct health *h);
// Returns the age in ns of the oldest outstanding write on any disk, or 0 if there is none. It is up to a quarter of a second out of
// date.
uint64_t health_oldest_write(const struct health *h, uint64_t now);
uint32_t health_count_dirs(const struct health *h, enum dir_state state);

enum health_verdict {
    HEALTH_GOOD,
    HEALTH_DEGRADED, // the broker has given up work where it could, and clients may still use it
    HEALTH_UNREADY,  // readiness checks fail
};
// Precedes the text of HEALTH_UNREADY in DescribeCluster's ErrorMessage, for `sluice ready`.
#define HEALTH_NOT_READY "not ready: "
// The reason that follows it where the image shows the broker as fenced, which `sluice cluster` has a state of its own for.
#define HEALTH_FENCED "the broker is fenced"
// The text of a controller that is on its way into the quorum, which `sluice cluster` shows as `behind`.
#define HEALTH_JOINING "the controller is not a voter yet"
// With this client id (`sluice ready --in-sync`), DescribeCluster's ErrorMessage is the result of /insyncz: HEALTH_IN_SYNC, or
// HEALTH_NOT_READY and the reason. Other clients must not get that, because they take any text for a fault.
#define HEALTH_IN_SYNC_CLIENT "sluice-in-sync"
#define HEALTH_IN_SYNC        "in sync"
// Rates the broker's health, and describes its worst problem in `text`, which is empty if there is none. With `paths` the text may name
// directories. `h` may be NULL.
enum health_verdict health_describe(const struct health *h, bool paths, char text[HEALTH_TEXT_MAX]);

#endif
