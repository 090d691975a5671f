// The state of the KRaft quorum (struct raft), and the functions that its files call in each other. raft.h is the public interface.
//
// One fiber (raft.c) runs in *steps*. Each step handles the responses, requests and deadlines that are ready, and waits for the disk in
// between. So no message leaves this node before the state that it depends on is durable. The fiber holds `lock` during a step, as do
// the fibers that read and append. Callbacks only note what happened and wake the fiber. The exception is the timer of stall.c, which
// responds to other nodes while the disk is slow. An unrecoverable error ends in raft_fail, and the node has to stop.
//
// Times and durations are in ns on the reactor's clock, unless their name ends in _ms. The *arbiter* is ZooKeeper, where it is used in
// place of a majority (arbiter.h). A *static* quorum has kraft.version 0, and takes its voters from the configuration.
#ifndef SLUICE_ENGINE_RAFT_RAFT_PRIVATE_H
#define SLUICE_ENGINE_RAFT_RAFT_PRIVATE_H

#include "engine/client/identity.h"
#include "engine/base/canary.h"
#include "engine/base/kerr.h"
#include "engine/base/log.h"
#include "engine/base/path_sizes.h"
#include "engine/raft/arbiter.h"
#include "engine/raft/log_private.h"
#include "engine/raft/rejoin_private.h"
#include "engine/raft/stats.h"
#include "proto/gen/keys.h"

enum { RAFT_APIS = KEY_UPDATE_RAFT_VOTER + 1 };

// Whether a message has one topic with one partition, as all of the quorum's have. RAFT_OURS also checks that it is the metadata
// partition.
#define RAFT_SINGLE(m) ((m)->topics_n == 1 && (m)->topics->partitions_n == 1)
#define RAFT_OURS(m)                                                                                         \
    (RAFT_SINGLE(m) && kp_str_eq((m)->topics->topic_name, KP_STR_LIT(RAFT_TOPIC)) &&                         \
     !(m)->topics->partitions->partition_index)

// A move to another listener needs two endpoints, and an operator's tools may use a third. Voter sets are copied on the stack, so the
// limit is low.
enum { VOTER_ENDPOINTS_MAX = 3 };

struct voter {
    struct raft_key key;
    // The endpoint that this node uses: that of its own first controller listener, else the voter's first.
    char listener[64];
    struct raft_address address;
    uint32_t others_n; // endpoints on other listeners
    struct voter_endpoint {
        char listener[64];
        struct raft_address address;
    } others[VOTER_ENDPOINTS_MAX - 1];
};

// Gives voter `v` the endpoints in the `n` items of a message, which have a name, a host and a port. `own`: this node's listener.
#define VOTER_TAKE_ENDPOINTS(v, own, items, n)                                                               \
    for (int32_t e_ = 0; e_ < (n); e_++)                                                                     \
    voter_add_endpoint(v, own, (items)[e_].name, raft_address_of((items)[e_].host, (items)[e_].port))
// The reverse: fills `items`, an array of VOTER_ENDPOINTS_MAX, and evaluates to the number filled. The items point into `v`.
#define VOTER_PUT_ENDPOINTS(v, items)                                                                        \
    ({                                                                                                       \
        for (uint32_t e_ = 0; e_ <= (v)->others_n; e_++) {                                                   \
            struct record_endpoint at_ = voter_endpoint(v, e_);                                              \
            (items)[e_].name = kp_str_of(at_.name);                                                          \
            (items)[e_].host = kp_str_of(at_.host);                                                          \
            (items)[e_].port = at_.port;                                                                     \
        }                                                                                                    \
        (int32_t)(v)->others_n + 1;                                                                          \
    })

struct voter_set {
    // Of the batch with the set's KRaftVoters record, or the last offset that the set's snapshot covers; -1: the set is not in the log.
    int64_t offset;
    uint32_t n;
    struct voter v[RAFT_VOTERS_MAX];
};

enum raft_role {
    ROLE_UNATTACHED, // looks for a leader
    ROLE_FOLLOWER,
    ROLE_PROSPECTIVE, // asks whether it would get votes, without raising the epoch
    ROLE_CANDIDATE,
    ROLE_LEADER,
    ROLE_RESIGNED, // has given up the leadership, and notifies the voters
};

// A connection to another node, for one request at a time (peer.c).
struct raft_peer;
typedef void raft_answer_fn(struct raft *q, struct raft_peer *p, const void *response);
struct raft_peer {
    struct raft *q;
    struct link link;
    struct link_call call;
    struct link_request request;
    struct identity_check identity;
    struct raft_address address;
    // open: link_open was called. greeted: ApiVersions is done. busy: a request is under way. `answered`: its result has arrived.
    bool open, greeted, busy, answered;
    int rc;                        // 0, or -errno of the last request
    struct sbuf answer;            // the response's body
    raft_answer_fn *on_answer;     // gets the response; NULL: it is discarded
    uint64_t role_generation;      // raft.role_generation when the request was sent
    uint64_t deadline, rest_until; // when the request times out; when the retry backoff ends
    uint32_t failures;             // consecutive ones, which lengthen the backoff
    int16_t versions[RAFT_APIS];   // the version to use, by API key; -1: none
};

// A request from another node that has no response yet (inbound.c).
struct raft_inbound {
    struct list_node node;
    struct raft_call *call;
    uint32_t from;           // the reactor that gets the reply
    enum service_kind asker; // the service that gets the reply
    struct arena arena;
    void *request;  // decoded, in `arena`
    uint64_t since; // when the request arrived
    bool seen;      // a waiting Fetch has already been counted as the replica's progress
    // For a change of the voters that awaits its commit: the log end after the change (0: none was appended), and the epoch.
    int64_t commit_end;
    int32_t commit_epoch;
};
// A handler responds with raft_reply. If it returns without, it is called again in each step.
typedef void raft_handler(struct raft *q, struct raft_inbound *in);

// Measures how fast a follower's disk is (slow.c). A *round* lasts from a response with records to the arrival of the fetch that
// reports them durable.
struct raft_rounds {
    int64_t offset;              // of the last fetch; not checked against the log
    uint64_t sent_at;            // when the round began; 0: none is under way
    uint64_t last_ns, before_ns; // the last round's duration; a fading maximum of the earlier ones
    uint32_t count;              // completed rounds, up to 2
};

// How long this node's appends take, in any role (slow.c).
struct raft_slow {
    // The duration of the last append, and the sum over the consecutive slow ones. Both are 0 if the last was fast.
    uint64_t last_ns, total_ns;
    uint64_t began; // when the append under way began; 0: there is none
};

// What a leader knows of a node that fetches.
struct raft_replica {
    struct raft_key key;
    int64_t end;                       // the replica's log end offset; -1: not known
    int64_t leader_end;                // the leader's log end offset at the replica's last fetch
    int64_t told;                      // the high watermark in the last response to the replica
    uint64_t fetched_at, caught_up_at; // when it last fetched, and last had the whole log; 0: never
    struct raft_rounds rounds;
};

// What happened in one period of stats.c.
struct raft_window {
    uint64_t appended, fetched;  // records
    uint64_t commits, commit_ns; // batches that were timed, and the sum of their times to the commit
};

// A voter's response to a Vote or EndQuorumEpoch. OPEN: none yet. SILENT: the request has failed.
enum ballot { BALLOT_OPEN, BALLOT_SILENT, BALLOT_NO, BALLOT_YES };

struct raft {
    struct service svc;
    struct reactor *r;
    struct raft_options o;
    struct raft_status status;
    char cluster_id[64], dir[SL_DIR_BYTES], why[SL_PATH_BYTES + 400];
    struct voter self; // this node's key and endpoints
    bool controller;   // this node has the controller role, so it may be a voter
    // controller.quorum.*: the election, fetch and request timeouts, and the retry backoff.
    uint64_t election_ns, fetch_ns, request_ns, backoff_ns;
    struct rlog log;

    // raft.c
    struct fiber *fiber; // takes the steps; NULL before the start and after the stop
    struct fiber_mutex lock;
    struct timer timer;
    uint64_t wake_at; // the latest time for the next step
    // woken: another step is due. resign_asked, leaving: raft_resign was called without and with `for_good`. stopping: the service is
    // being stopped. closed: its last step is over.
    bool woken, resign_asked, leaving, stopping, closed;
    uint64_t end_by;          // from raft_end_by; 0: it was not called
    struct list_node waiters; // the fibers in raft_wait
    struct arena arena;       // holds the decoded response that is being handled
    struct sbuf bytes;        // scratch buffer for the holder of the lock
    struct batch_builder builder;

    // inbound.c
    struct list_node inbound, unserved; // pending requests; those that this step has yet to handle
    struct raft_inbound *in_hand;       // the request whose handler is running

    // stall.c
    struct {
        struct fiber *holder; // of the lock
        uint64_t abdicated;   // the role_generation in which the timer gave up the leadership
        struct timer timer;
        struct raft_peer prober; // asks other nodes who leads
        uint64_t probe_at;       // the earliest time for the next probe
        uint64_t locked_at;      // when `holder` took the lock
        bool leader_lost;        // the next probe searches for the leader among all controllers
        int32_t epoch;           // in which the prober has found `leader`; 0: none
        struct raft_node leader;
    } stall;

    struct raft_slow slow;

    // voters.c
    // controller.quorum.voters, or else the bootstrap servers, which have the id -1.
    struct voter_set named;
    // The voters while the log has no set: those of a static quorum, those who are forming a cluster, or none.
    struct voter_set unlogged;
    bool is_static;         // kraft.version 0, or its upgrade is not known to be committed
    bool static_dir;        // quorum-state has version 0, which permits a static quorum (state.c)
    struct voter_set *sets; // those of the newest snapshot and of the log after it, oldest first
    uint32_t sets_n, sets_cap;

    // state.c
    enum raft_role role;
    uint64_t role_generation;      // counts calls of raft_become, to detect outdated responses
    uint32_t idle_changes;         // role changes since the leader was heard or the epoch changed
    uint64_t role_since, deadline; // when the role began, and when it times out
    uint64_t slack;                // added to the timeouts of this role's election, for slow disks
    uint32_t unanswered;           // candidacies in a row that no voter refused, and too few responded to
    int32_t epoch, leader_id;      // leader_id -1: none is known in this epoch
    struct raft_key voted;         // this node's vote in this epoch; id -1: none
    struct raft_address leader_address;
    struct sbuf stored; // the text of quorum-state as it was last written

    // election.c; by the index in the voter set
    struct raft_peer peers[RAFT_VOTERS_MAX];
    enum ballot ballots[RAFT_VOTERS_MAX];
    uint64_t announce_at[RAFT_VOTERS_MAX]; // the earliest time for the next BeginQuorumEpoch
    struct raft_detour {
        struct raft_address from; // the voter's address, at which it was not found
        uint32_t server;          // the bootstrap server that is tried instead, counted from 1; 0: none
    } detours[RAFT_VOTERS_MAX];

    // follow.c
    struct raft_peer fetcher;
    uint32_t next_seed; // selects the node that raft_seed returns
    bool heard;         // the leader responds to this node's fetches
    bool leader_gone;   // the leader has said that it no longer leads, or its port is closed
    // The leader's last high watermark, and the first that this process saw; -1: not known.
    int64_t leader_committed, catch_up_to;
    uint64_t led_at;          // when there last was a leader, or a warning that there is none
    struct rlog_point wanted; // the snapshot that is being fetched; end 0: none
    struct sbuf download;     // the bytes of `wanted` so far
    int32_t matched_epoch;    // the last epoch in which this log was found to be a prefix of the leader's

    // lead.c
    int64_t epoch_start;           // the offset of this leader's first record
    struct raft_replica *replicas; // the voters and observers that have fetched
    uint32_t replicas_n, replicas_cap;

    // join.c
    struct raft_peer joiner;
    // joined: this process has been a voter. predecessor_silent: the voter with this node id on another disk is not fetching.
    bool joined, predecessor_silent;
    uint64_t join_at;    // the earliest time for the next attempt to form or join
    uint64_t updated_in; // the role_generation in which the leader has decided on this voter's endpoints

    // upgrade.c
    struct {
        struct voter_set able; // the static voters that have reported support of version 1 to this leader
        uint64_t reported_in;  // the role_generation in which this node's own report was settled
        uint64_t report_at;    // the earliest time to repeat that report
    } upgrade;

    struct raft_rejoin rejoin;

    // arbiter.c
    struct {
        // writing: a write to the arbiter is under way. taking: that write is to make this node the leader.
        bool writing, taking;
        uint64_t role_generation, retry_at; // at the start of the write; the earliest time for the next one
        struct voter_set next;              // the voters once the write has succeeded
        // For an empty register: its version, the offset that all voters must reach before it is filled, and the role_generation for
        // which both hold.
        int64_t absence, proof_end;
        uint64_t proof_generation;
    } ruling;

    // stats.c
    struct {
        struct raft_traffic traffic;
        uint64_t since, window; // when counting began, and the number of `current`
        struct raft_window current, previous;
        int64_t timed_end; // of the batch whose commit is awaited; 0: none
        uint64_t timed_since;
    } stats;

    // repair.c
    struct {
        // count: repairs so far. retry_at: the earliest time for the next attempt. remind_at: when the reader is next notified.
        uint64_t count, retry_at, remind_at;
        uint64_t blocked_since; // since when a fiber has waited for a commit while the log is corrupt
        int64_t committed;      // the high watermark when that was last checked
        // The first and the last time in a series of fetches that met corruption.
        uint64_t unable_since, unable_at;
    } repair;

    // read.c
    struct sbuf fetched; // the newest snapshot, if it came from the leader and has not been read
    struct sbuf reading; // the batches that are being delivered
    int32_t read_epoch;  // of the last record that was delivered
    int64_t read_ms;     // its timestamp, wall-clock ms
    uint64_t snapshot_bytes, snapshot_at; // bytes delivered since the last snapshot; when that was taken
};

// Role, epoch and log change only under the lock, so that nothing leaves this node between a change and its sync.
static inline bool raft_holds_lock(const struct raft *q)
{
    return q->stall.holder && q->stall.holder == fiber_current();
}

// ---- raft.c
uint64_t raft_now(const struct raft *q);
uint64_t raft_random(struct raft *q, uint64_t below);
void raft_wake(struct raft *q);
// Returns whether the time `at` has come. If not, it schedules a step for that time.
bool raft_due(struct raft *q, uint64_t at);
void raft_publish(struct raft *q); // brings the status up to date
void raft_notify(struct raft *q);  // calls raft_options.changed
// Fails the quorum for good: logs the message, gives up the role, and sets raft_status.failed. Only the first call counts.
void raft_fail(struct raft *q, int rc, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
int raft_check_disk(struct raft *q, int rc); // returns rc, and calls raft_fail if it is an error

// ---- stall.c
void raft_stall_init(struct raft *q);
// Takes the lock, and starts the timer that watches the disk operations of the calling fiber.
void raft_lock(struct raft *q);
void raft_unlock(struct raft *q);
void raft_stall_step(struct raft *q);
// Whether a probe has found a leader (stall.leader) that the role and epoch do not reflect yet, because they wait for the disk.
bool raft_stall_knows_leader(const struct raft *q);

// ---- slow.c. Only raft_timed_append needs the lock.
// rlog_append, with its duration noted.
int raft_timed_append(struct raft *q, const uint8_t *batches, size_t n);
void raft_slow_fetched(struct raft *q, struct raft_rounds *r, int64_t offset);
bool raft_slow_hands_over(struct raft *q); // true: the caller must give up the leadership
// Whether to delay the response to a Vote that arrived at `asked_at`. A voter with a slow disk lets the others elect, so that it stores
// only the result, and not the epoch and its vote before that.
bool raft_slow_defers_vote(struct raft *q, uint64_t asked_at);

// ---- inbound.c
void raft_on_call(struct service *s, uint32_t from, const struct spsc_msg *m);
void raft_serve(struct raft *q);
// Sends the response and frees `in`. With a NULL response, or after a failure of the quorum, the connection is closed instead.
void raft_reply(struct raft *q, struct raft_inbound *in, const void *response);
void raft_inbound_free(struct raft_inbound *in);
// Returns the top-level Kafka error of a request, or 0. `cluster_id` may be null. `sound`: the request names only the metadata partition.
int16_t raft_refusal(const struct raft *q, struct kp_str cluster_id, bool sound);

// ---- peer.c
// Returns whether a request can be sent to `to` now. If not, it connects where necessary, and `failed` is called with a NULL response
// if that fails. `node` is the node id that is expected at `to`, or -1 for any.
bool raft_peer_ready(struct raft *q, struct raft_peer *p, int32_t node, const struct raft_address *to,
                     raft_answer_fn *failed);
// Sends a request after raft_peer_ready. `fn` gets the response in a later step, or NULL with the reason in p->rc. It is not called if
// the role has changed meanwhile.
void raft_peer_send(struct raft_peer *p, int16_t api, const void *request, raft_answer_fn *fn);
void raft_peer_rest(struct raft_peer *p); // backs off before the next request, longer after more failures
void raft_peer_step(struct raft *q, struct raft_peer *p, struct arena *a); // `a` is for the response
void raft_peers_step(struct raft *q);
void raft_peers_end(struct raft *q);
void raft_peers_destroy(struct raft *q);

// ---- voters.c
struct raft_address raft_address_of(struct kp_str host, int32_t port); // port 0 if host or port is invalid
bool raft_address_eq(const struct raft_address *a, const struct raft_address *b);
// Whether `node` is `voter`: the ids are equal, and so are the directory ids unless the voter's is zero.
bool raft_key_fits(const struct raft_key *voter, const struct raft_key *node);
// Adds an endpoint to `v`. The endpoint in use is the one on the listener `own`, or else the first. A repeated name is ignored.
void voter_add_endpoint(struct voter *v, const char *own, struct kp_str name, struct raft_address address);
// Index 0 is the endpoint in use, and the others follow.
struct record_endpoint voter_endpoint(const struct voter *v, uint32_t i);
const struct raft_address *voter_address_on(const struct voter *v, const char *listener); // NULL: it has none
bool voter_endpoints_eq(const struct voter *a, const struct voter *b);                    // in any order
int voters_configure(struct raft *q, char *err, size_t cap);
// Whether `a` is a loopback address, although the configuration has controllers on other hosts.
bool voters_cannot_reach(const struct raft *q, const struct raft_address *a);
// Whether this node's address is a loopback one from the list of voters, although it advertises another. Brokers may need the latter.
bool voters_list_hides_self(const struct raft *q);
const struct voter_set *voters_now(const struct raft *q);
// Returns the last set whose record is before the offset `end`, or NULL.
const struct voter_set *voters_before(const struct raft *q, int64_t end);
bool voters_committed(const struct raft *q);
const struct voter *voters_by_id(const struct voter_set *s, int32_t id);
bool voters_have(const struct voter_set *s, const struct raft_key *node);
void voters_remove(struct voter_set *s, int32_t id);
uint32_t voters_needed(const struct raft *q); // how many voters an election or a commit needs
bool voters_only_self(const struct raft *q);
// Returns the address of node `id` according to the arbiter or the configuration, else `hint` (may be NULL), else the voter set.
struct raft_address voters_address(const struct raft *q, int32_t id, const struct raft_address *hint);
// Where to send requests for the voter with that index: its address, or the bootstrap server that may be its new one.
struct raft_address voters_route(const struct raft *q, uint32_t voter);
// The voter with that index was not found at voters_route, so the next address is chosen. `other_node`: another node responded there.
void voters_reroute(struct raft *q, uint32_t voter, bool other_node);
// Reads the voter set of a control batch. Returns 1, 0 if the batch has none, or -errno. `listener` is this node's.
int voters_parse(const uint8_t *batch, const char *listener, struct voter_set *out);
int voters_on_control(struct rlog *l, const uint8_t *batch);
void voters_truncate(struct raft *q, int64_t end);
// Forgets the sets before `end`; `s` (NULL: none) is the one in force there.
void voters_rebase(struct raft *q, int64_t end, const struct voter_set *s);
// Adds a KRaftVoters record to a batch, after a KRaftVersion record if `first`. `now` is in wall-clock ms.
int voters_put(struct batch_builder *b, int64_t now, const struct voter_set *s, bool first);
void voters_log(const char *what, const struct voter_set *s);

// ---- state.c
int raft_state_load(struct raft *q, bool sole_voter, char *err, size_t cap);
void raft_state_store(struct raft *q);
const char *raft_role_name(enum raft_role role);
// Changes role, epoch and leader, and stores them durably. A higher epoch clears the vote; a candidate votes for itself.
void raft_become(struct raft *q, enum raft_role role, int32_t epoch, int32_t leader_id);
// Takes another node's word on who leads in `epoch` (-1: nobody), and where (`hint` may be NULL). Returns true if that has changed this
// node's role or epoch.
bool raft_observe(struct raft *q, int32_t epoch, int32_t leader_id, const struct raft_address *hint);
void raft_vote_for(struct raft *q, struct raft_key candidate); // durably, once in an epoch
bool raft_may_stand(const struct raft *q);
int32_t raft_leader(const struct raft *q); // the leader to name to other nodes, or -1

// Returns the leader's address for the sender of `in`: on the listener by which the request came, whose protocol the sender speaks.
const struct raft_address *raft_leader_address_for(const struct raft *q, const struct raft_inbound *in);

// The leader's address in a response's NodeEndpoints.
#define RAFT_HINT(m, id)                                                                                     \
    ((m)->node_endpoints_n > 0 && (m)->node_endpoints->node_id == (id)                                       \
         ? raft_address_of((m)->node_endpoints->host, (m)->node_endpoints->port)                             \
         : (struct raft_address){.port = 0})
#define RAFT_LEADER_ENDPOINT(q, in)                                                                          \
    .node_id = (q)->leader_id, .host = kp_str_of(raft_leader_address_for(q, in)->host),                      \
    .port = raft_leader_address_for(q, in)->port

// ---- election.c, announce.c
void raft_election_step(struct raft *q);
void raft_announce_step(struct raft *q);
bool raft_announced(const struct raft *q); // a resignation has been tried on every voter
// Returns the Kafka error, or 0, for a request from `sender` in `epoch` that is addressed to `voter` (id -1: to anyone).
int16_t raft_voter_refusal(const struct raft *q, int32_t sender, int32_t epoch, struct raft_key voter);
raft_handler raft_on_vote, raft_on_begin_epoch, raft_on_end_epoch;

// ---- follow.c
void raft_follow_step(struct raft *q);
// Returns the node to ask for the leader. As next_seed rises, it takes in turn those of the configuration, the log and the arbiter.
struct raft_address raft_seed(struct raft *q);
// The leader is known to be gone: look for the next after `delay`, not after the fetch timeout.
void raft_leader_gone(struct raft *q, uint64_t delay);

// ---- lead.c
// Takes office with these voters; NULL: the present ones.
void raft_lead(struct raft *q, const struct voter_set *with);
void raft_lead_step(struct raft *q);
void raft_step_down(struct raft *q, const char *why);
bool raft_established(const struct raft *q); // this node leads, and a record of its epoch is committed
struct raft_replica *raft_replica_find(const struct raft *q, const struct raft_key *voter);
// Returns the end of a voter's log as this leader knows it, or -1.
int64_t raft_voter_end(const struct raft *q, struct raft_key voter);
// Notes a fetch of `node`, and returns its entry, which may be new. Returns NULL if that node is not tracked.
struct raft_replica *raft_replica_heard(struct raft *q, const struct raft_key *node);
void raft_replica_reached(struct raft *q, struct raft_replica *r, int64_t end);
uint64_t raft_heard_at(const struct raft *q, const struct raft_key *voter);
void raft_append_voters(struct raft *q, const struct voter_set *s);
void raft_release_waiters(struct raft *q);

// ---- serve.c, describe.c, change.c, join.c
raft_handler raft_on_fetch, raft_on_fetch_snapshot, raft_on_describe, raft_on_add_voter, raft_on_remove_voter,
    raft_on_update_voter;
// Responds to a fetch as the leader without touching the log: with no records, and no high watermark.
void raft_on_fetch_without_log(struct raft *q, struct raft_inbound *in);
void raft_on_fetch_arrival(struct raft *q, const struct raft_inbound *in); // without the lock
void raft_form_step(struct raft *q);
void raft_join_step(struct raft *q);
bool raft_is_joining(const struct raft *q);
// This node is in controller.quorum.voters, and has no cluster yet.
bool raft_unformed(const struct raft *q);
void raft_send_update(struct raft *q, raft_answer_fn *fn); // UpdateRaftVoter, over `joiner`

// ---- upgrade.c
// Whether the log has no voter set, or only from an upgrade that may still be truncated.
bool raft_log_may_be_static(const struct raft *q);
void raft_upgrade_step(struct raft *q);
// Handles a static voter's UpdateRaftVoter at the leader. Returns a Kafka error, or 0.
int16_t raft_take_report(struct raft *q, const struct voter *v, bool supports_upgrade);

// ---- arbiter.c
// Logs which brokers must start before there can be a leader. Returns false, without logging, if the arbiter names no such brokers or
// this node is among them.
bool raft_arbiter_explain(const struct raft *q);
void raft_arbiter_step(struct raft *q);
// Called after a pre-vote that was not unanimous. Returns true if this node now tries to become the leader through the arbiter.
bool raft_arbiter_take_over(struct raft *q);

// ---- stats.c
struct raft_window *raft_window(struct raft *q); // the current one
// The leader has appended the records from the offset `from` on, in a write that started at `began`.
void raft_count_append(struct raft *q, int64_t from, uint64_t began);
void raft_count_commit(struct raft *q);
void raft_take_stats(struct raft *q, struct raft_stats *s);

// ---- recover.c
// By how much `sluice recover-quorum` raises the epoch. A difference of at least half as much is taken for a recovery, since the other
// voters may have held elections that the survivor has missed.
enum { RAFT_RECOVERY_LEAP = 10000000 };
// Whether the quorum was recovered after `epoch`, for a log that is not empty.
bool raft_leapt_since(const struct raft *q, int32_t epoch);

// ---- repair.c
bool raft_repair_due(const struct raft *q);
void raft_repair_step(struct raft *q);
void raft_cannot_serve(struct raft *q);      // a follower's fetch has met a corrupt file
bool raft_avoids_disk(const struct raft *q); // true for a moment after that: fetches must not read files
// Returns true if the log is corrupt and can be repaired. The caller then writes a snapshot at `end`, and calls raft_repair_finish.
bool raft_repair_begin(struct raft *q, int64_t end);
int raft_repair_finish(struct raft *q);

// ---- snapshot.c
// Checks that the bytes are a whole snapshot. Returns 1 and fills `voters`, 0 if it has no voter set, or -errno (-EUCLEAN: corrupt).
int raft_snapshot_check(const uint8_t *p, size_t n, const char *listener, struct voter_set *voters);
int raft_snapshot_load(struct raft *q, struct rlog_point id, struct sbuf *out, struct voter_set *voters);
// Appends a snapshot's bytes to `out`. `voters` may be NULL. `last_ms` is the timestamp of the last log record that the snapshot covers.
int raft_snapshot_encode(struct sbuf *out, int32_t epoch, int64_t last_ms, const struct voter_set *voters,
                         const struct raft_record *v, uint32_t n);

#endif
