// The files of the quorum share these structures. One fiber (raft.c) takes requests, responses and deadlines in
// turn, and waits for the disk in the middle of them: so nothing leaves this node before what it rests on is
// durable. It holds `lock` meanwhile, as do the fibers that read and append. Callbacks only note what
// happened and wake it. The exception is stall.c, which acts while the disk is slow.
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

// Whether a message has one topic with one partition, as all of the quorum's have.
#define RAFT_SINGLE(m) ((m)->topics_n == 1 && (m)->topics->partitions_n == 1)
#define RAFT_OURS(m)                                                                                         \
    (RAFT_SINGLE(m) && kp_str_eq((m)->topics->topic_name, KP_STR_LIT(RAFT_TOPIC)) &&                         \
     !(m)->topics->partitions->partition_index)

// A move to another listener needs two, and an operator's tools may have a third. Sets are copied on the stack, so there are no more.
enum { VOTER_ENDPOINTS_MAX = 3 };

struct voter {
    struct raft_key key;
    // The endpoint that this node uses: that of its own first controller listener, else the voter's first.
    char listener[64];
    struct raft_address address;
    uint32_t others_n;
    struct voter_endpoint {
        char listener[64];
        struct raft_address address;
    } others[VOTER_ENDPOINTS_MAX - 1];
};

// Gives voter `v` the endpoints in the `n` items of a message, which have a name, a host and a port. `own`: this node's listener.
#define VOTER_TAKE_ENDPOINTS(v, own, items, n)                                                               \
    for (int32_t e_ = 0; e_ < (n); e_++)                                                                     \
    voter_add_endpoint(v, own, (items)[e_].name, raft_address_of((items)[e_].host, (items)[e_].port))
// Fills such items, of which there are VOTER_ENDPOINTS_MAX, and evaluates to their number. They point into `v`.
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
    int64_t offset; // of its record; -1: it is not in the log
    uint32_t n;
    struct voter v[RAFT_VOTERS_MAX];
};

enum raft_role {
    ROLE_UNATTACHED, // looks for a leader
    ROLE_FOLLOWER,
    ROLE_PROSPECTIVE, // asks whether it would get votes, without raising the epoch
    ROLE_CANDIDATE,
    ROLE_LEADER,
    ROLE_RESIGNED, // tells the voters so
};

// A connection to another node, for one request at a time.
struct raft_peer;
typedef void raft_answer_fn(struct raft *q, struct raft_peer *p, const void *response);
struct raft_peer {
    struct raft *q;
    struct link link;
    struct link_call call;
    struct link_request request;
    struct identity_check identity;
    struct raft_address address;
    bool open, greeted, busy, answered;
    int rc; // of the last request
    struct sbuf answer;
    raft_answer_fn *on_answer;
    uint64_t role_generation; // in which the request left
    uint64_t deadline, rest_until;
    uint32_t failures; // in a row
    int16_t versions[RAFT_APIS];
};

// A request of another node.
struct raft_inbound {
    struct list_node node;
    struct raft_call *call;
    uint32_t from;
    enum service_kind asker;
    struct arena arena;
    void *request;
    uint64_t since;
    bool seen; // its handler has run before
    // A change of the voters that waits for its commit.
    int64_t commit_end;
    int32_t commit_epoch;
};
// Answers with raft_reply, or returns without: then it runs again in each step.
typedef void raft_handler(struct raft *q, struct raft_inbound *in);

// A round lasts from a response with records to the arrival of the fetch that reports them durable.
struct raft_rounds {
    int64_t offset;   // of the last fetch; not checked against the log
    uint64_t sent_at; // 0: no round is under way
    uint64_t last_ns, before_ns;
    uint32_t count; // up to 2
};

// The times of this node's appends, in any role.
struct raft_slow {
    uint64_t last_ns, total_ns; // of the slow ones since the last fast one; 0: there is none
    uint64_t began;             // of the one under way; 0: there is none
};

// What a leader knows of a node that fetches.
struct raft_replica {
    struct raft_key key;
    int64_t end;                       // -1: not known
    int64_t leader_end;                // at its last fetch
    int64_t told;                      // the high watermark
    uint64_t fetched_at, caught_up_at; // 0: never
    struct raft_rounds rounds;
};

// What happened in one period of stats.c.
struct raft_window {
    uint64_t appended, fetched; // records
    uint64_t commits, commit_ns;
};

enum ballot { BALLOT_OPEN, BALLOT_SILENT, BALLOT_NO, BALLOT_YES };

struct raft {
    struct service svc;
    struct reactor *r;
    struct raft_options o;
    struct raft_status status;
    char cluster_id[64], dir[SL_DIR_BYTES], why[SL_PATH_BYTES + 400];
    struct voter self;
    bool controller; // may be a voter
    uint64_t election_ns, fetch_ns, request_ns, backoff_ns;
    struct rlog log;

    // raft.c
    struct fiber *fiber;
    struct fiber_mutex lock;
    struct timer timer;
    uint64_t wake_at;
    bool woken, resign_asked, leaving, stopping, closed;
    uint64_t end_by; // 0: raft_end_by was not called
    struct list_node waiters;
    struct arena arena; // of the answer in hand
    struct sbuf bytes;
    struct batch_builder builder;

    // inbound.c
    struct list_node inbound, unserved; // the second: those that the running step has yet to handle
    struct raft_inbound *in_hand;

    // stall.c
    struct {
        struct fiber *holder; // of the lock
        uint64_t abdicated;   // the role_generation in which it gave up the lead
        struct timer timer;
        struct raft_peer prober;
        uint64_t probe_at;
        uint64_t locked_at;
        bool leader_lost; // the last probe named none
        int32_t epoch;    // in which the prober has found `leader`; 0: none
        struct raft_node leader;
    } stall;

    struct raft_slow slow;

    // voters.c
    struct voter_set named; // by the configuration; bootstrap servers have the id -1
    // in force while the log has no set: the named, those who form a cluster, or none
    struct voter_set unlogged;
    bool is_static;         // kraft.version 0, or its upgrade is not known to be committed
    bool static_dir;        // quorum-state has version 0: with controller.quorum.voters it is static
    struct voter_set *sets; // of the newest snapshot and the log behind it
    uint32_t sets_n, sets_cap;

    // state.c
    enum raft_role role;
    uint64_t role_generation; // counts changes of role or epoch
    uint32_t idle_changes;    // role changes since the leader was heard or the epoch changed
    uint64_t role_since, deadline;
    uint64_t slack;      // added to the timeouts of this role's election, for slow disks
    uint32_t unanswered; // candidacies in a row that no voter refused, and too few responded to
    int32_t epoch, leader_id;
    struct raft_key voted;
    struct raft_address leader_address;
    struct sbuf stored; // quorum-state

    // election.c; by the index in the voter set
    struct raft_peer peers[RAFT_VOTERS_MAX];
    enum ballot ballots[RAFT_VOTERS_MAX];
    uint64_t announce_at[RAFT_VOTERS_MAX];
    struct raft_detour {
        struct raft_address from; // the voter's address, at which it was not found
        uint32_t server;          // the bootstrap server that is tried instead, from 1; 0: none
    } detours[RAFT_VOTERS_MAX];

    // follow.c
    struct raft_peer fetcher;
    uint32_t next_seed;
    bool heard;                            // the leader answers
    bool leader_gone;                      // it has said that it leads no more, or its port is closed
    int64_t leader_committed, catch_up_to; // -1: not known
    uint64_t led_at;                       // when there last was a leader, or a warning that there is none
    struct rlog_point wanted;              // the snapshot that is being fetched; end 0: none
    struct sbuf download;
    int32_t matched_epoch; // the last in which the log was found to be a prefix of the leader's

    // lead.c
    int64_t epoch_start;
    struct raft_replica *replicas;
    uint32_t replicas_n, replicas_cap;

    // join.c
    struct raft_peer joiner;
    bool joined, predecessor_silent;
    uint64_t join_at;
    uint64_t updated_in; // the role_generation in which the leader has decided on this voter's endpoints

    // upgrade.c
    struct {
        struct voter_set able; // the static voters that have reported to this leader
        uint64_t reported_in;  // the role_generation in which its own report was taken
        uint64_t report_at;
    } upgrade;

    struct raft_rejoin rejoin;

    // arbiter.c
    struct {
        bool writing, taking;
        uint64_t role_generation, retry_at;
        struct voter_set next; // the voters once the write has succeeded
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
        uint64_t count, retry_at, remind_at;
        uint64_t blocked_since; // the reader waits for a commit beyond `committed`
        int64_t committed;
        uint64_t unable_since, unable_at; // the first and the last of a series of fetches that met damage
    } repair;

    // read.c
    struct sbuf fetched; // the newest snapshot, if it came from the leader and has not been read
    struct sbuf reading;
    int32_t read_epoch;
    int64_t read_ms;
    uint64_t snapshot_bytes, snapshot_at; // read since the last snapshot; its time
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
// Whether the time has come. If not, there will be a step when it has.
bool raft_due(struct raft *q, uint64_t at);
void raft_publish(struct raft *q); // brings the status up to date
void raft_notify(struct raft *q);  // calls raft_options.changed
void raft_fail(struct raft *q, int rc, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
int raft_check_disk(struct raft *q, int rc); // returns rc, and fails if it is an error

// ---- stall.c
void raft_stall_init(struct raft *q);
// The lock, and a watch on the disk operations of the fiber that holds it.
void raft_lock(struct raft *q);
void raft_unlock(struct raft *q);
void raft_stall_step(struct raft *q);
// Whether stall.leader is later news than the role and epoch, which wait for the disk.
bool raft_stall_knows_leader(const struct raft *q);

// ---- slow.c. Only the first needs the lock.
int raft_timed_append(struct raft *q, const uint8_t *batches, size_t n); // rlog_append
void raft_slow_fetched(struct raft *q, struct raft_rounds *r, int64_t offset);
bool raft_slow_hands_over(struct raft *q); // true once: the caller must give up the lead
// A slow voter lets the others elect, so that it stores only the result, and not the epoch and its vote before that.
bool raft_slow_defers_vote(struct raft *q, uint64_t asked_at);

// ---- inbound.c
void raft_on_call(struct service *s, uint32_t from, const struct spsc_msg *m);
void raft_serve(struct raft *q);
// Frees `in`. NULL: without an answer.
void raft_reply(struct raft *q, struct raft_inbound *in, const void *response);
void raft_inbound_free(struct raft_inbound *in);
// The error of a request for `cluster_id`, which may be null. `sound`: it names the metadata partition alone.
int16_t raft_refusal(const struct raft *q, struct kp_str cluster_id, bool sound);

// ---- peer.c
// Whether a request can be sent now; else it sees to the connection. `failed` is called without a response if that fails.
// `node`: the one that is expected at `to`; -1: any.
bool raft_peer_ready(struct raft *q, struct raft_peer *p, int32_t node, const struct raft_address *to,
                     raft_answer_fn *failed);
// The response is NULL if there is none: p->rc says why. Nothing is called when the role has changed meanwhile.
void raft_peer_send(struct raft_peer *p, int16_t api, const void *request, raft_answer_fn *fn);
void raft_peer_rest(struct raft_peer *p); // before the next request; longer each time
void raft_peer_step(struct raft *q, struct raft_peer *p, struct arena *a); // `a` is for the response
void raft_peers_step(struct raft *q);
void raft_peers_end(struct raft *q);
void raft_peers_destroy(struct raft *q);

// ---- voters.c
struct raft_address raft_address_of(struct kp_str host, int32_t port); // port 0 if it is none
bool raft_address_eq(const struct raft_address *a, const struct raft_address *b);
bool raft_key_fits(const struct raft_key *voter, const struct raft_key *node);
// The first that is added takes the place of the endpoint in use, until one named `own` comes. A repeated name is passed over.
void voter_add_endpoint(struct voter *v, const char *own, struct kp_str name, struct raft_address address);
struct record_endpoint voter_endpoint(const struct voter *v,
                                      uint32_t i); // 0 is the one in use, then the others
const struct raft_address *voter_address_on(const struct voter *v, const char *listener); // NULL: it has none
bool voter_endpoints_eq(const struct voter *a, const struct voter *b);                    // in any order
int voters_configure(struct raft *q, char *err, size_t cap);
// Whether that is a loopback address, although the configuration has controllers on other hosts.
bool voters_cannot_reach(const struct raft *q, const struct raft_address *a);
// Whether this node's address is a loopback one from the list of voters, although it advertises another. Brokers may need that one.
bool voters_list_hides_self(const struct raft *q);
const struct voter_set *voters_now(const struct raft *q);
const struct voter_set *voters_before(const struct raft *q, int64_t end); // NULL: the log has none there
bool voters_committed(const struct raft *q);
const struct voter *voters_by_id(const struct voter_set *s, int32_t id);
bool voters_have(const struct voter_set *s, const struct raft_key *node);
void voters_remove(struct voter_set *s, int32_t id);
uint32_t voters_needed(const struct raft *q); // for an election and for a commit
bool voters_only_self(const struct raft *q);
// Where node `id` is: by the configuration or the arbiter, else by `hint` (may be NULL), else by the voter set.
struct raft_address voters_address(const struct raft *q, int32_t id, const struct raft_address *hint);
// Where to send requests for the voter with that index: its address, or the bootstrap server that may be its new one.
struct raft_address voters_route(const struct raft *q, uint32_t voter);
// It was not found there. `other_node`: somebody else has responded.
void voters_reroute(struct raft *q, uint32_t voter, bool other_node);
// The set in a control batch: 1, 0 if it has none, or -errno. `listener` is this node's.
int voters_parse(const uint8_t *batch, const char *listener, struct voter_set *out);
int voters_on_control(struct rlog *l, const uint8_t *batch);
void voters_truncate(struct raft *q, int64_t end);
// Forgets the sets before `end`; `s` (NULL: none) is the one in force there.
void voters_rebase(struct raft *q, int64_t end, const struct voter_set *s);
// Adds KRaftVoters to a batch, behind KRaftVersion if `first`.
int voters_put(struct batch_builder *b, int64_t now, const struct voter_set *s, bool first);
void voters_log(const char *what, const struct voter_set *s);

// ---- state.c
int raft_state_load(struct raft *q, bool sole_voter, char *err, size_t cap);
void raft_state_store(struct raft *q);
// Durably. A higher epoch forgets the vote; a candidate votes for itself.
void raft_become(struct raft *q, enum raft_role role, int32_t epoch, int32_t leader_id);
// Another node says who leads (-1: nobody) in an epoch, and where (may be NULL). True: role or epoch have changed.
bool raft_observe(struct raft *q, int32_t epoch, int32_t leader_id, const struct raft_address *hint);
void raft_vote_for(struct raft *q, struct raft_key candidate); // durably, once in an epoch
bool raft_may_stand(const struct raft *q);
int32_t raft_leader(const struct raft *q); // the one to tell others of, or -1

// Where the sender of `in` finds the leader: on the listener by which it came, since it speaks that one's protocol.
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
// The error of a request from `sender` in `epoch` that is meant for `voter`.
int16_t raft_voter_refusal(const struct raft *q, int32_t sender, int32_t epoch, struct raft_key voter);
raft_handler raft_on_vote, raft_on_begin_epoch, raft_on_end_epoch;

// ---- follow.c
void raft_follow_step(struct raft *q);
// Whom to ask for the leader: in turn those of the configuration, of the log and of the arbiter.
struct raft_address raft_seed(struct raft *q);
// The leader is known to be gone: look for the next after `delay`, not after the fetch timeout.
void raft_leader_gone(struct raft *q, uint64_t delay);

// ---- lead.c
void raft_lead(struct raft *q, const struct voter_set *with); // NULL: the voters stay
void raft_lead_step(struct raft *q);
void raft_step_down(struct raft *q, const char *why);
bool raft_established(const struct raft *q); // it leads, and a record of its epoch is committed
struct raft_replica *raft_replica_find(const struct raft *q, const struct raft_key *voter);
struct raft_replica *raft_replica_heard(struct raft *q,
                                        const struct raft_key *node); // NULL: it is not kept track of
void raft_replica_reached(struct raft *q, struct raft_replica *r, int64_t end);
uint64_t raft_heard_at(const struct raft *q, const struct raft_key *voter);
void raft_append_voters(struct raft *q, const struct voter_set *s);
void raft_release_waiters(struct raft *q);

// ---- serve.c, describe.c, change.c, join.c
raft_handler raft_on_fetch, raft_on_fetch_snapshot, raft_on_describe, raft_on_add_voter, raft_on_remove_voter,
    raft_on_update_voter;
// A leader's response that does not touch the log: no records, and no high watermark.
void raft_on_fetch_without_log(struct raft *q, struct raft_inbound *in);
void raft_on_fetch_arrival(struct raft *q, const struct raft_inbound *in); // without the lock
void raft_form_step(struct raft *q);
void raft_join_step(struct raft *q);
bool raft_is_joining(const struct raft *q);
bool raft_unformed(const struct raft *q);                  // a named voter with an empty log
void raft_send_update(struct raft *q, raft_answer_fn *fn); // UpdateRaftVoter, over `joiner`

// ---- upgrade.c
// Whether the log has no voter set, or only from an upgrade that may still be truncated.
bool raft_log_may_be_static(const struct raft *q);
void raft_upgrade_step(struct raft *q);
// A static voter's UpdateRaftVoter at the leader. Returns a Kafka error.
int16_t raft_take_report(struct raft *q, const struct voter *v, bool supports_upgrade);

// ---- arbiter.c
// Logs which brokers the ruling waits for. False: there is no ruling, or this node is a member and could lead itself.
bool raft_arbiter_explain(const struct raft *q);
void raft_arbiter_step(struct raft *q);
bool raft_arbiter_take_over(struct raft *q); // after a pre-vote that was not unanimous; true: it tries

// ---- stats.c
struct raft_window *raft_window(struct raft *q); // the current one
// The leader has appended the records from that offset on, in a write that `began` then.
void raft_count_append(struct raft *q, int64_t from, uint64_t began);
void raft_count_commit(struct raft *q);
void raft_take_stats(struct raft *q, struct raft_stats *s);

// ---- recover.c
// Of the epoch. Half of it counts as a leap: the others may have held elections that the survivor has missed.
enum { RAFT_RECOVERY_LEAP = 10000000 };
// Whether the quorum was recovered after `epoch`, for a log that is not empty.
bool raft_leapt_since(const struct raft *q, int32_t epoch);

// ---- repair.c
bool raft_repair_due(const struct raft *q);
void raft_repair_step(struct raft *q);
void raft_cannot_serve(struct raft *q);      // a fetch has met damage
bool raft_avoids_disk(const struct raft *q); // for a moment after that
// True: the log is damaged, and raft_repair_finish is to follow a new snapshot at `end`.
bool raft_repair_begin(struct raft *q, int64_t end);
int raft_repair_finish(struct raft *q);

// ---- snapshot.c
// Whether the bytes are a whole snapshot: as voters_parse of it.
int raft_snapshot_check(const uint8_t *p, size_t n, const char *listener, struct voter_set *voters);
int raft_snapshot_load(struct raft *q, struct rlog_point id, struct sbuf *out, struct voter_set *voters);
// A snapshot's bytes. `voters` may be NULL; `last_ms`: the time of the last record that it stands for.
int raft_snapshot_encode(struct sbuf *out, int32_t epoch, int64_t last_ms, const struct voter_set *voters,
                         const struct raft_record *v, uint32_t n);

#endif
