// A running broker is healthy if its disks take writes and the cluster still counts on it.
// docs/internals/health.md has the rules.
//
// One for a broker, shared by all its reactors. It is not part of the metadata image, since it matters most when no image can be
// published. Any thread may read it. Shards write `dirs` (disk_watch.c), a cluster's node writes the rest. Times are ns of the
// reactors' clock.
#ifndef SLUICE_ENGINE_SHARD_HEALTH_HEALTH_H
#define SLUICE_ENGINE_SHARD_HEALTH_HEALTH_H

#include <pthread.h>

#include "engine/shard/health/recent_failures.h"
#include "engine/shard/health/refused_writes.h"
#include "engine/shard/shard.h"
#include "engine/shard/health/slow_brokers.h"

enum dir_state { DIR_HEALTHY, DIR_FULL, DIR_STALLED };

struct dir_health {
    const char *path; // NULL: there is no such directory
    _Atomic enum dir_state state;
    _Atomic uint64_t since;                      // when it last ceased to be healthy
    _Atomic uint64_t trouble_at;                 // the last sign that it is not
    _Atomic uint64_t progress_at;                // when a write last completed, with or without an error
    _Atomic uint64_t no_space_at;                // when one last found no space; 0: never
    _Atomic uint64_t waiting_since[REACTOR_MAX]; // by shard: its oldest outstanding write; 0: none
    _Atomic int64_t kept_since_ms[REACTOR_MAX];  // by shard: its oldest deletion (kept_files.c); 0: none
    _Atomic bool probing;                        // one shard's fiber does, and owns the fields below
    uint64_t recovered_at;
    uint32_t relapses;
};

// What the broker knows of its registration beyond its image. Unless it is a member, it serves only reads of sole replicas.
enum membership {
    MEMBERSHIP_BY_IMAGE, // nothing
    MEMBERSHIP_FENCED,   // the controller has fenced it, and the image does not show that
    MEMBERSHIP_ISOLATED, // it reaches neither a controller nor a broker
};

enum { HEALTH_FOLLOWERS = 256, HEALTH_TEXT_MAX = 1200 };
enum { HEALTH_USUAL_WAIT_MS = 500 }; // the default of replica.fetch.wait.max.ms

struct health {
    struct reactor_group *group;
    uint64_t stall_ns;        // a disk that completes no write for so long is stalled
    _Atomic uint32_t version; // +1 when the state of a directory or the membership changes
    _Atomic enum membership membership;
    _Atomic bool metadata_stalled;
    _Atomic bool unreachable; // its followers' fetches do not arrive
    _Atomic bool joining;     // raft_status.joining
    _Atomic int32_t draining; // reactors with a leader that drains because of a failure (hand_over.h)
    _Atomic int32_t clients;  // open connections that do more than look brokers up (net/monitoring/census.c)
    _Atomic bool was_in_sync; // since this start; net services write it (http_not_in_sync)
    _Atomic uint64_t metadata_waiting_since;         // as dir_health.waiting_since
    _Atomic uint64_t fetched_at[HEALTH_FOLLOWERS];   // by health_follower: a broker's last replica fetch
    _Atomic uint64_t responded_at[HEALTH_FOLLOWERS]; // and its last response to one of this broker's
    _Atomic bool waits_long[HEALTH_FOLLOWERS]; // and whether a fetch has ever exceeded HEALTH_USUAL_WAIT_MS
    _Atomic uint32_t stuck[REACTOR_MAX];       // by reactor, which writes it: bits of enum bounded_resource
    struct dir_health dirs[SHARD_DIRS_MAX];    // by shard_config.dir_no

    // slowness.suspect_until, for all storage threads: of the own log directories, then of followers by a hash.
    _Atomic uint64_t slow_until[SHARD_DIRS_MAX + HEALTH_FOLLOWERS];
    pthread_mutex_t slow_lock;
    struct slow_brokers slow[REACTOR_MAX]; // by reactor, which writes it (slow_report.c)
    struct fragile_topic *fragile;         // fragile_topics.c, under the same lock
    _Atomic uint64_t fragile_noted[1024];
    struct refused_writes refused[REACTOR_MAX]; // by reactor, under the same lock

    struct recent_failures recent; // any reactor writes it

    // By enum disk_unit, per second: the limits of which sluice_disk_limit_used_percent has the shares.
    _Atomic uint64_t busiest_disk_limits[2];
};

// Brokers that share a slot count as heard from when either is.
static inline uint32_t health_follower(int32_t broker)
{
    return (uint32_t)broker % HEALTH_FOLLOWERS;
}

// `session_ms`: broker.session.timeout.ms. A disk may be silent for two thirds of the time that a broker may.
void health_init(struct health *h, struct reactor_group *g, int64_t session_ms);
// Before the reactors run: the shard reports on its directory from now on. `h` outlives it.
void shard_watch_disk(struct shard *s, struct health *h);
// That of the reactor's shards; NULL: it has none, or they report to none.
const struct health *health_on(struct reactor *r);
// Raises the version, and wakes every reactor to look at it.
void health_changed(struct health *h);
// A Fetch request of a follower has arrived. `h` may be NULL.
void health_note_fetch(struct health *h, int32_t broker, int32_t max_wait_ms, uint64_t now);
void health_note_response(struct health *h, int32_t broker, uint64_t now); // the same of a leader's response
// Whether the broker has to act as a fenced one, whatever its image says. `h` may be NULL.
bool health_suspended(const struct health *h);
// The age of the oldest outstanding write over all disks; 0: there is none. Up to a quarter of a second out of date.
uint64_t health_oldest_write(const struct health *h, uint64_t now);
uint32_t health_count_dirs(const struct health *h, enum dir_state state);

enum health_verdict {
    HEALTH_GOOD,
    HEALTH_DEGRADED, // it has stepped aside where it could, and is still worth a client's connection
    HEALTH_UNREADY,
};
// Precedes the text of HEALTH_UNREADY in DescribeCluster's ErrorMessage, for `sluice ready`.
#define HEALTH_NOT_READY "not ready: "
// The reason that follows it where the image shows the broker as fenced, which `sluice cluster` has a state of its own for.
#define HEALTH_FENCED "the broker is fenced"
// The text of a controller that is on its way into the quorum, which `sluice cluster` shows as `behind`.
#define HEALTH_JOINING "the controller is not a voter yet"
// With this client id (`sluice ready --in-sync`), DescribeCluster's ErrorMessage is the verdict of /insyncz: HEALTH_IN_SYNC, or
// HEALTH_NOT_READY and the reason. Other clients must not get it: they take any text for a fault.
#define HEALTH_IN_SYNC_CLIENT "sluice-in-sync"
#define HEALTH_IN_SYNC        "in sync"
// The worst that is wrong, and in `text` what that is; empty if nothing. `paths`: the text may name directories. `h` may be NULL.
enum health_verdict health_describe(const struct health *h, bool paths, char text[HEALTH_TEXT_MAX]);

#endif
