// One run: the cluster as control.c found it, a worker per reactor with its producers and consumers, and the
// conductor (conduct.c), a fiber on reactor 0 that begins, watches and ends it.
//
// Shared between threads: struct run, written before the workers begin and constant from then on. A worker's
// counters go to the conductor by message: it lends a struct stats, the worker copies its own into it, empties
// it and sends the loan back.
#ifndef SLUICE_BENCH_LOAD_RUN_H
#define SLUICE_BENCH_LOAD_RUN_H

#include "bench/load/at/effects.h"
#include "bench/load/checks.h"
#include "bench/load/cost/cost.h"
#include "bench/load/cover.h"
#include "bench/load/dues.h"
#include "engine/client/link.h"
#include "bench/load/existing.h"
#include "bench/load/outstanding.h"
#include "bench/load/pace.h"
#include "bench/load/plan.h"
#include "bench/load/pool.h"
#include "bench/load/prep.h"
#include "bench/load/redial.h"
#include "bench/load/scrape.h"
#include "bench/load/stats.h"
#include "engine/batch/compress.h"

// Only that pair precedes every other quota. One for the client id alone loses to any user's, even the default.
#define LOAD_QUOTA_ADVICE                                                                                    \
    "so the figures measure that quota: `sluice quota list` shows it. To lift it, give `sluice quota set` "  \
    "both --user (ANONYMOUS without authentication) and --client-id " LOAD_CLIENT_ID
#define LOAD_CLIENT_ID "sluice-bench" // in each request
enum { RUN_THREADS_MAX = 16, RUN_PREPS_MAX = 64, RUN_KEYS = 128 };

struct topic {
    char name[256];
    struct kp_uuid id;
    uint32_t first_part, parts_n;
    bool compacted; // by a replay: its offsets may have gaps
};

struct part {
    uint32_t topic;
    int32_t index, leader;
    int64_t begin, end; // offsets before the run
    int64_t backlog;    // its share of plan.backlog
};

struct node {
    int32_t id;
    uint16_t port;
    char host[256];
};

struct group {
    char name[40];
    uint32_t node; // its coordinator's place among the nodes
};

// A consumer group of the run. Its members are the consumers from `first` on.
struct subscription {
    char group[256];
    uint32_t first, members;
    bool kip848;
    uint32_t commit_ms;
    const uint32_t *topics;
    uint32_t topics_n;
    struct cover *covers; // by partition
};

struct cluster {
    char id[128];                // empty: it has none
    char product[192];           // about_product; empty: unknown
    char settings[512];          // of the first topic (existing_settings); empty: unknown
    struct existing_syncs syncs; // of the load's writes
    struct pool_facts facts;     // of its topics
    uint32_t replicas;           // the fewest that a partition has
    uint32_t
        default_replicas; // of the cluster, if the topic is the benchmark's own and `replication` was not given; else 0
    struct topic *topics;
    uint32_t topics_n;
    const struct topic **by_id; // the topics, sorted
    uint32_t *topic_numbers;    // 0, 1, 2 and so on: a group subscribes to a slice of them
    struct part *parts;         // by topic, then index
    uint32_t parts_n;
    struct node *nodes;
    uint32_t nodes_n;
    struct group *groups;                   // plan.groups of them, if there are committers
    int16_t produce_version, fetch_version; // common to all
    int16_t versions[RUN_KEYS];             // of each API, the highest that all serve; -1: none
    struct subscription *subscriptions;     // if consumers are members of groups
    uint32_t subscriptions_n;
    _Atomic int64_t *acked_end; // by partition, if so: behind the last record acknowledged
    struct {
        int64_t id;
        int16_t epoch;
    } * producers; // idempotence: plan.producers of them
};

struct worker;
struct replay;
struct meter;

struct run {
    const struct plan *plan;
    struct link_security *security;
    const struct replay *replay; // NULL: the plan's keys make the load
    // For end-to-end times, where records carry no stamps: in a replay, and from a pool. Else NULL.
    struct dues *dues;
    bool stamped;                        // records carry stamps
    struct pool *pools[RUN_THREADS_MAX]; // each is its worker's; NULL: none
    struct cluster cluster;
    struct reactor_group *group;
    struct prep *preps[RUN_PREPS_MAX];
    uint32_t preps_n; // 0 if batches grow
    struct prep_spec spec;
    struct payloads payloads;
    uint64_t t_begin, t_measure, t_end; // ns; t_end 0: none
    int64_t wall_offset_us;             // wall clock minus monotonic
    struct worker *workers[RUN_THREADS_MAX];
    struct outstanding *outstanding[RUN_THREADS_MAX]; // each is its worker's until OP_END
    // NULL without --at. With it, clients outlast any fault as Java's do, and the log is what says whether records were lost.
    struct effects *effects;
    uint32_t groups_to_delete; // its own, once their members have left
    char error[1024];          // what made it fail
    bool created;              // a topic was created, or may have been
    bool ready;                // control.c is through
};

struct producer;
struct consumer;
struct committer;
struct transactor;

struct worker {
    struct service svc;
    struct reactor *r;
    struct run *run;
    struct producer **producers;
    uint32_t producers_n;
    struct consumer **consumers;
    uint32_t consumers_n;
    struct committer **committers;
    uint32_t committers_n;
    struct transactor **transactors;
    uint32_t transactors_n;
    struct player *player;                   // of a replay
    uint32_t backlog;                        // its batches that were due and have no response yet
    struct list_node to_connect, connecting; // see redial_connect_some
    struct view *view;
    uint32_t index;
    struct timeline *timeline;       // with --at, from OP_BEGIN to OP_END
    struct outstanding *outstanding; // from OP_BEGIN to OP_END
    struct timer watch;
    uint64_t acked_at; // ns: the last acknowledgement
    struct stats now;  // since the last report
    struct arena arena;
    struct compress_ctx pack;
    struct decompress_ctx unpack;
    uint64_t *dues; // room for dues_find, if the run has dues
};

// Something was acknowledged: keeps the longest time without it.
static inline void worker_acked(struct worker *w, uint64_t now)
{
    if (w->acked_at && now - w->acked_at > w->now.ack_gap)
        w->now.ack_gap = now - w->acked_at;
    w->acked_at = now;
}

#define SVC_LOAD ((enum service_kind)5)
enum {
    OP_BEGIN = MSG_OP(SVC_LOAD, 1),  // -> reply
    OP_REPORT = MSG_OP(SVC_LOAD, 2), // u[0]: struct stats *, lent -> the same, u[1]: WORKER_*
    OP_RATE = MSG_OP(SVC_LOAD, 3),   // u[0]: bits of a double, records/s of one producer; 0: stop -> reply
    OP_END = MSG_OP(SVC_LOAD, 4),    // closes all connections -> reply
    OP_LEAVE = MSG_OP(SVC_LOAD, 5),  // members commit and leave their groups -> reply
    OP_JOIN = MSG_OP(SVC_LOAD, 6),   // before OP_BEGIN, and repeatable: members join -> u[1]: WORKER_*
    OP_USE = MSG_OP(SVC_LOAD, 7),    // u[0]: struct thread_use *, lent -> reply
};
// u[1] of a report: nothing more comes of it.
enum {
    WORKER_PRODUCED = 1,
    WORKER_CONSUMED = 2,
    WORKER_DEAD = 4,
    WORKER_LEFT = 8,
    WORKER_ENDED = 16,
    WORKER_JOINED = 32, // each member has the partitions that its group means it to have
};

// control.c: a fiber's function; arg: struct run. Sets `ready` at its end, `error` if it failed.
void control_fiber(void *arg);
void cluster_free(struct cluster *c);

// worker.c
struct worker *worker_create(struct run *run, uint32_t reactor);
void worker_destroy(struct worker *w);

// view.c: one per worker, on its reactor's thread.
struct view *view_create(struct worker *w);
void view_want(struct view *v);                           // asks again, soon
int32_t view_leader(const struct view *v, uint32_t part); // part: place in the cluster; below 0: none now
const struct node *view_node(const struct view *v, int32_t id); // NULL: unknown. Until the next refresh
const struct node *view_any_node(const struct view *v, uint32_t turn);
// A broker's error has named a partition's leader (KIP-951), or -1. Returns whether the leader now is another node than `asked`.
bool view_hint(struct view *v, uint32_t part, int32_t leader, int32_t epoch, int32_t asked);
void view_announce(struct view *v); // tells producers and consumers of the hints so far
void view_watch(struct view *v);    // with --at, ten times a second: gives up on a silent broker
void view_end(struct view *v);      // closes
void view_destroy(struct view *v);

// A batch of a replay.
struct due_batch {
    uint64_t due;  // ns
    uint32_t slot; // of its partition among its producer's
    uint32_t records, bytes;
    uint8_t codec;
    const struct class_body *class; // NULL: its body is made when it is sent
};

// producer.c
struct producer *producer_create(struct worker *w, uint32_t index);
void producer_begin(struct producer *p);
void producer_set_rate(struct producer *p, double rate);
// A replay's producer gets its batches from the player. What is added before a flush can share a request.
void producer_add(struct producer *p, const struct due_batch *batch);
void producer_flush(struct producer *p);
bool producer_done(const struct producer *p); // nothing to send or in flight any more
bool producer_dead(const struct producer *p); // a connection broke for good
void producer_moved(struct producer *p);      // the view is new
void producer_watch(struct producer *p);      // as view_watch
void producer_end(struct producer *p);        // closes
void producer_destroy(struct producer *p);

// consumer.c. catchup: begins anew whenever it is through.
struct consumer *consumer_create(struct worker *w, uint32_t index, bool catchup);
bool consumer_join(struct consumer *c); // lets its member join, but reads nothing yet; see WORKER_JOINED
void consumer_begin(struct consumer *c);
bool consumer_done(const struct consumer *c); // all offsets that were there at the beginning are read
bool consumer_dead(const struct consumer *c);
void consumer_moved(struct consumer *c);                         // the view is new
void consumer_watch(struct consumer *c);                         // as view_watch
void consumer_report(const struct consumer *c, struct stats *s); // notes the waits that go on
void consumer_leave(struct consumer *c);                         // leaves its group, if it is in one
bool consumer_left(const struct consumer *c);
// For its member: gives it a partition (place in the cluster) to read from offset `at` on, or takes it away. The position
// of one that it has, else -1. Why it is dead now.
void consumer_assign(struct consumer *c, uint32_t part, int64_t at);
void consumer_revoke(struct consumer *c, uint32_t part);
int64_t consumer_position(const struct consumer *c, uint32_t part);
void consumer_fail(struct consumer *c, const char *why);
void consumer_end(struct consumer *c);
void consumer_destroy(struct consumer *c);

// member.c: a consumer's membership in the group of its subscription.
struct member *member_create(struct worker *w, struct consumer *c, const struct subscription *s,
                             uint32_t index);
bool member_join(struct member *m);  // as consumer_join
void member_begin(struct member *m); // after that, once the run has its times
// With plan.commit_records: a response has brought the offsets [from, to) of a partition; and that was all of the response.
void member_polled(struct member *m, uint32_t part, int64_t from, int64_t to);
void member_poll_end(struct member *m);
void member_leave(struct member *m); // for good: commits, leaves
void member_watch(struct member *m); // as view_watch
bool member_left(const struct member *m);
void member_end(struct member *m); // closes
void member_destroy(struct member *m);
// The name of a subscription's group, at most `cap` bytes with the NUL.
void member_group(const struct plan *p, uint32_t subscription, char *out, size_t cap);

// committer.c
void committer_group(const struct plan *p, uint32_t index, char *out, size_t cap); // as member_group
struct committer *committer_create(struct worker *w, uint32_t index);
void committer_begin(struct committer *c);
void committer_stop(struct committer *c);       // makes no more
bool committer_done(const struct committer *c); // nothing to send or in flight any more
bool committer_dead(const struct committer *c); // a connection broke
void committer_end(struct committer *c);        // closes
void committer_destroy(struct committer *c);

// transactor.c
struct kp_add_partitions_to_txn_response;
int16_t transactor_add_error(const struct kp_add_partitions_to_txn_response *response); // the cause, or 0
enum { TRANSACTOR_PARTS_MAX = 256 };                                                    // of a transaction
struct transactor *transactor_create(struct worker *w, uint32_t index);
void transactor_begin(struct transactor *t);
void transactor_stop(struct transactor *t);       // begins no more
bool transactor_done(const struct transactor *t); // and its connections are closed
bool transactor_dead(const struct transactor *t); // it failed
void transactor_destroy(struct transactor *t);

// conduct.c: a fiber's function; arg: struct conduct.
struct series_row {
    double t, seconds; // its end since the beginning, and its length
    double made, acked, acked_bytes, read, read_bytes, catchup_bytes;
    double backlog; // at its end: records that were acknowledged and not read, summed over the subscriptions
    uint64_t p50, p99, max, e2e50, e2e99, late99;
    struct timeline_level due[TIMELINE_KINDS]; // with --at: of the records that were due in it
};
// The first two by the figures that they weaken: all of them, or the end-to-end times.
enum conduct_warning { WARN_LOAD, WARN_E2E, WARN_QUOTA, WARN_REPLICAS, WARN_FETCH, WARN_KINDS };
struct conduct {
    struct run *run;
    struct schedule *schedule; // NULL: no commands
    struct stats total;        // of the measured time
    struct stats drained;      // after it
    double seconds;
    double cpu_s;                        // the generator's own, over the measured time
    struct busiest busiest;              // over the same; in a ramp, over the lowest rate that was too much
    uint32_t cores;                      // that the generator may use
    char failed[CHECKS][CHECK_TEXT_MAX]; // whole sentences; empty: passed
    bool unassigned;                     // a group lacked partitions when measuring began
    bool stuck;                          // a count's measurement ended for lack of acknowledgements
    int64_t started_ms;                  // the beginning, by the wall clock
    char host[256];                      // of the generator; a merged result has a list
    char machine[512], command[2048];    // about_machine, about_command
    uint32_t generators;                 // whose results were merged; 0: it is one run's
    const char *warnings[WARN_KINDS];    // whole sentences, or NULL; WARN_LOAD is static
    struct series_row *rows;
    uint32_t rows_n;
    struct sbuf partial_rows; // with plan.start_ms: the rows as partial.h writes them
    char clock_warning[192], quota_warning[320], replicas_warning[640], fetch_warning[128];
    struct conduct_step {
        double rate, achieved;
        uint64_t p50, p99, p999, max;
        bool good;
        uint32_t marks[2]; // the meter's
        struct cost_work work;
    } steps[256]; // of a ramp
    uint32_t steps_n;
    double ramp_best;
    bool searched; // these three are those of a whole search, of which this run was the latest step
    uint64_t acked_all, read_all, made_all; // of the whole run
    struct scrape before, after;            // the broker's stages around the measured time
    struct cost cost;    // the brokers' own, over the measured time; in a ramp, at ramp_best
    struct meter *meter; // that reads it, or NULL
    uint32_t marks[2];   // the meter's, around that time
    uint64_t unsent;     // records that were due, and found buffer.bytes used up until the end
    uint64_t unread;     // the backlog when drain.s was over
    bool unacknowledged; // records were, by then
    bool interrupted;
    bool allow_backlog; // as in struct load
    bool quiet;
};
void conduct_fiber(void *arg);
// For how long a run with a count and no duration waits for an acknowledgement.
double conduct_patience_s(const struct plan *p);
// Waits until clients have to connect for plan.start_ms. Sets run->error if that time has passed. It blocks.
void conduct_await_start(struct run *run, bool quiet);
// Sets a row's percentiles.
void conduct_row_times(struct series_row *row, const struct hist *latency, const struct hist *e2e);
// Sets the warnings that follow from a finished result.
void conduct_warn(struct conduct *c);
// A worker's reply, on reactor 0.
void conduct_reply(struct service *s, const struct spsc_msg *m);

// report.c
double report_seconds(const struct conduct *c, bool producing); // that the throughput is divided by
double report_drain_mb_per_s(const struct conduct *c); // while consumers were behind (plan.backlog); else 0
uint64_t report_throttled(const struct conduct *c);    // responses, of the whole run
bool report_was_late(const struct conduct *c);
uint64_t report_unacknowledged(const struct conduct *c); // records or offsets that were due, sent or not
// For how many seconds beyond fetch.wait.ms a broker left consumers without a response, given stats.fetch_gap or
// fetch_overdue. 0: not for long, or the run has writers, whose backlog shows it, or a quota or a command explains it.
double report_silence_s(const struct conduct *c, uint64_t ns);
// False if the run ended by itself while records or consumers still waited for the cluster.
// A ramp overloads it on purpose, and does not count.
bool report_recovered(const struct conduct *c);
// Appends the lines that a report begins with: the failed checks, and what was outstanding if it did not recover.
void report_alarms(const struct conduct *c, struct sbuf *out);
// Of a replay's records, the share that was sent in time. Below REPLAYED_ENOUGH the cluster did not carry the recorded load.
#define REPLAYED_ENOUGH 0.97
double report_replayed(const struct conduct *c);
// What the brokers did in the measured time. One of several generators knows only how long that was.
struct cost_work report_work(const struct conduct *c);
// The share of a paced load that was acknowledged in the measured time, and the share of that which its consumers read. Each is 1
// unless the run fell clearly behind, and neither the generator nor a command was the cause.
double report_carried(const struct conduct *c);
double report_read_share(const struct conduct *c);
void report_json(const struct conduct *c, struct sbuf *out);
// Why the run failed, or NULL. It lives as long as `c`.
const char *report_fault(const struct conduct *c);
// Writes the JSON to a path (may be NULL), and with `summary` prints the text and `notes` (may be NULL). The exit status.
int report_write(const struct conduct *c, const char *json, const char *notes, bool summary);

#endif
