// The net service's own structures: connections, requests, output. See net.h.
//
// A connection reads frames into one assembly buffer, makes a `struct req` of each, and starts requests in
// order. A request starts only when every earlier one of its connection is answered, as upstream does; but a
// Produce behind Produces starts at once (I5: sequences cannot overtake, shards take messages of a connection
// in order). So do offset commits and group heartbeats behind each other. Responses leave in request order.
//
// An API's handler decodes req->body with the request's arena, may send messages to shards or the controller,
// and ends with exactly one of req_respond, req_respond_none, req_close. The frame lives until
// then, the request and its arena until the answer was sent. A connection that closes meanwhile is freed when
// its last request and operation are home (I7): handlers go on as if nothing had happened; req->conn->closing
// tells that the answer is not wanted.
//
// A handler's start is an attempt (req_attempt): any allocation for the request may be its last action. Before it takes
// anything that must be given back, or lets anything point to the request, it calls req_commit; call_send does that.
#ifndef SLUICE_NET_NET_PRIVATE_H
#define SLUICE_NET_NET_PRIVATE_H

#include "engine/auth/acl.h"
#include "engine/base/arena.h"
#include "engine/base/log.h"
#include "engine/base/pool.h"
#include "engine/base/table.h"
#include "engine/io/offload.h"
#include "engine/meta/meta.h"
#include "net/monitoring/census.h"
#include "net/limits.h"
#include "net/net.h"
#include "net/memory/pace.h"
#include "net/quota.h"
#include "net/memory/sender.h"
#include "net/wire.h"
#include "proto/codec.h"

struct conn;
struct req;

enum {
    CONN_REQUESTS_MAX = 64,     // requests read, and answers not yet sent, per connection
    CONN_HEAD = 64,             // first bytes of a frame, received into the connection
    CONN_TYPE_BYTES = 6,        // of a frame, up to the end of its API key
    CONN_SMALL_FRAME = 8 << 10, // a row of such frames ends direct receives
    OUT_START_MAX = 64 << 10,   // bytes not yet sent beyond which no further request is started
    REQ_ARENA_LIMIT = 16 << 20, // decoded structures of one request
};

// Stage stamps, in order, monotonic ns; 0: not passed. Each stage is what lies between its stamp and the one before. Only requests
// with records have those from PARSED to REPLICATED. They go to the histograms PRODUCE_PARSED.. and FETCH_PARSED.. when it was sent.
enum req_stage {
    REQ_RECEIVED,   // the whole frame is here
    REQ_THROTTLED,  // only if it waited for that: its connection's throttle time is over
    REQ_PARSED,     // decoded and planned
    REQ_QUEUED,     // Produce: the shard took it. Fetch: its last round began (before it, it waited)
    REQ_STORED,     // Produce: in the log's memory. Fetch: the last round's records are at hand
    REQ_WRITTEN,    // Produce: the write of its commit group began
    REQ_DURABLE,    // Produce: that write is done
    REQ_REPLICATED, // Produce: the followers have it too
    REQ_ANSWERED,   // the response is encoded, and all before it are
    REQ_SENT,       // the socket took the last byte
    REQ_STAMPS,
    // Stages without a stamp
    REQ_HANDLED = REQ_STAMPS, // all that a request without records does and waits for, except for other nodes
    REQ_COORDINATOR,          // waits for a node in this role
    REQ_CONTROLLER,
    REQ_LEADER,
    REQ_STAGES
};

// What a request has waited for, beside its stamps (stage.c).
struct req_waits {
    uint64_t asked_ns;       // its client asked for that; a Fetch has stamps instead
    uint64_t replicating_ns; // a coordinator's write, for moved.follower
    uint64_t peer_ns;
    int32_t peer;
    enum req_stage role; // the peer's
};

// A piece of output: an encoded buffer with splices of record bytes, in order.
struct out_item {
    struct list_node node;
    struct iovec *iov; // &one, or malloc'd
    struct iovec one;
    uint32_t iov_n, at; // at: first piece not yet wholly sent
    size_t at_off;      // bytes of it already sent
    size_t bytes;
    uint32_t refs; // send operations that still hold its bytes
    bool sent;
    struct req *req; // to be freed with it
    // pace.c
    enum pace_pins pins;                // what `req` holds for it
    uint32_t zero_copies;               // among `refs`
    const struct splice_bytes *splices; // until it is unpinned
    struct out_source *sources;         // afterwards: malloc'd, one for each of `iov`
    size_t kept_bytes;                  // and the memory that it has then
    uint8_t buf[];
};

// Where a frame lies, and how it counts. Small and big ones come from the pool, of which big ones leave a part; large ones
// are mapped.
enum frame_class {
    FRAME_IS_SMALL,
    FRAME_IS_BIG,
    FRAME_IS_LARGE,
    FRAME_IS_RESERVED, // mapped, from the reserve for replication and the quorum
    FRAME_CLASSES,
    FRAME_IN_HEAD = FRAME_CLASSES,
    FRAME_IS_SPARE,  // malloc'd, from net_budget.spare
    FRAME_IS_PRIVATE // malloc'd: the one small request without records that every connection may have
};
// Each speed has a line for each class: speed * FRAME_CLASSES + class.
enum { FRAME_LINES = SENDER_SPEEDS * FRAME_CLASSES };
struct frame_mem {
    uint8_t *p;
    uint32_t cap;
    enum frame_class kind;
    bool oversized; // it counts in net_budget.oversized
    bool limited;   // as an assembly buffer it counts in net->limited_bytes
};

enum req_budget_state {
    REQ_UNLISTED,
    REQ_STARVED, // on net->starved and first on conn->backlog: it waits for memory
    REQ_SHRINKS, // on net->shrinking: it is done, and gives up its arena at the end of the turn
};

// What offset commits and group heartbeats hold while they are behind another request of their connection. Each sum has its own limit,
// because under a common one the requests that wait to start would keep each other from starting.
struct overlap_bytes {
    uint64_t frames;  // from when they are received
    uint64_t started; // decoded requests and their responses
};

struct req {
    struct list_node node; // on conn->backlog, then conn->requests, in arrival order
    struct conn *conn;
    struct net *net;
    const struct api_handler *api;
    int16_t key, version;
    int32_t correlation_id;
    struct kp_str client_id;
    struct envelope *envelope; // NULL: it did not come in one (net/cluster/envelope.c)
    struct frame_mem frame;    // its p is NULL once answered: body and client_id are gone then
    bool granted;              // its frame was let in above the limits
    const uint8_t *body;
    size_t body_len;
    struct arena arena;
    // budget.c
    enum req_budget_state budget_state;
    struct list_node budget_node;
    uint64_t wants, starved_since;
    uint64_t lent_bytes; // what coordinators needed for it, in arenas of their own
    uint64_t t_received, t_started;
    uint64_t t[REQ_STAMPS];
    struct req_waits waits;
    uint32_t frame_len;
    uint32_t pipelined_bytes;        // its part of net->pipelined_bytes
    struct overlap_bytes overlapped; // its part of net->overlapped
    uint64_t busy_ns;                // spent on it, for quotas
    uint32_t throttle_ms;            // by the quota of what it moved
    bool charged;                    // its bytes were counted for the produce quota
    bool counted;                    // its time was
    bool untimed;                    // request_percentage leaves it out: acks=0, a follower's fetch, markers
    char client[SLOW_CLIENT];        // census_copy_client
    struct census_moved moved;
    bool done;
    bool from_node;                // auth_is_node has said so
    const struct acl_who *who;     // for whom it is made, in an envelope; NULL: for its connection
    struct audit_note *audit;      // its line for the audit log, or NULL
    void *state;                   // the handler's, usually from the arena
    void (*on_free)(struct req *); // called before the request is freed: releases what the answer pinned
    enum pace_pins
        pins; // what on_free gives back to shards; set before the response, whose splices then lie in extents
    struct out_item *answer; // NULL with done: no response
    const char *close_why;   // with done: the connection ends here
};

// ---- handlers ----------------------------------------------------------------------------------------------------------
struct api_handler {
    int16_t key;
    int16_t min, max; // versions served
    void (*start)(struct req *r);
    bool pipelined; // may start behind unanswered requests of the same API
    // May start behind unanswered requests that have this too, so that offset commits share a write. Its start must send all that it
    // changes to the group's coordinator, which takes messages in order, and nothing may start it again after that.
    bool overlaps;
    // Copies what a started request still needs of its body into its arena (net/memory/detach.h). False: it needs the frame itself.
    // May be NULL.
    bool (*detach)(struct req *r);
};
// A controller's (net/cluster/scope.c).
extern const struct api_handler api_get_telemetry_subscriptions, api_push_telemetry,
    api_streams_group_heartbeat, api_streams_group_describe, api_streams_group_topology_description_update;
extern const struct api_handler api_alter_partition, api_envelope, api_broker_registration,
    api_broker_heartbeat, api_allocate_producer_ids, api_controller_registration, api_assign_replicas_to_dirs;
// One per file net/api/NN_name.c, and net/fetch/01_fetch.c.
extern const struct api_handler api_produce, api_fetch, api_list_offsets, api_metadata, api_offset_commit,
    api_offset_fetch, api_find_coordinator, api_join_group, api_heartbeat, api_leave_group, api_sync_group,
    api_describe_groups, api_list_groups, api_api_versions, api_create_topics, api_delete_topics,
    api_delete_records, api_init_producer_id, api_offset_for_leader_epoch, api_add_partitions_to_txn,
    api_add_offsets_to_txn, api_end_txn, api_write_txn_markers, api_txn_offset_commit, api_describe_acls,
    api_create_acls, api_delete_acls, api_describe_configs, api_alter_configs, api_alter_replica_log_dirs,
    api_describe_log_dirs, api_create_partitions, api_delete_groups, api_elect_leaders,
    api_incremental_alter_configs, api_alter_partition_reassignments, api_list_partition_reassignments,
    api_offset_delete, api_describe_client_quotas, api_alter_client_quotas,
    api_describe_user_scram_credentials, api_describe_quorum, api_update_features, api_describe_cluster,
    api_describe_producers, api_unregister_broker, api_describe_transactions, api_list_transactions,
    api_consumer_group_heartbeat, api_consumer_group_describe, api_list_config_resources,
    api_describe_topic_partitions, api_add_raft_voter, api_remove_raft_voter, api_unregister_controller;
extern const struct api_handler api_sasl_handshake, api_sasl_authenticate, api_create_delegation_token,
    api_renew_delegation_token, api_expire_delegation_token, api_describe_delegation_token,
    api_alter_user_scram_credentials, api_append_at, api_describe_activity;
// All that are served, by key; NULL if not. *n: how many (for ApiVersions).
const struct api_handler *api_find(int16_t key);
const struct api_handler *const *api_all(uint32_t *n);

// Answers with message `m` (struct kp_<message>), whose size and encode functions are given: the response
// header of the request's version, then the body. Splices' ext must point to a struct splice_bytes. A message
// that cannot be encoded in this version closes the connection and is logged.
struct splice_bytes {
    const struct log_piece *pieces;
    uint32_t n;
    struct sl_uuid topic_id; // of their log
    int32_t partition;
    // req.c: its place in the response
    uint32_t first_iov;
    const struct splice_bytes *next;
};
typedef int64_t (*kp_size_fn)(const void *m, int16_t version);
typedef int (*kp_encode_fn)(const void *m, int16_t version, struct kp_writer *w);
void req_respond(struct req *r, const void *m, kp_size_fn size, kp_encode_fn encode);
// Fills the throttle time in, too.
#define REQ_RESPOND(r, m, message)                                                                           \
    do {                                                                                                     \
        kp_##message##_set_throttle((m), (int32_t)req_throttle(r));                                          \
        req_respond((r), (m), (kp_size_fn)kp_##message##_size, (kp_encode_fn)kp_##message##_encode);         \
    } while (0)
// Counts the request's time for its quota, once, and holds its connection up for as long as it is throttled: by that, or as
// r->throttle_ms says. Returns the ms, 0 mostly.
uint32_t req_throttle(struct req *r);
// Counts a request with records for the produce quota, once.
// Beyond the quota, no later request of its connection starts for the throttle time.
void req_charge_produce(struct req *r);
// As req_respond in another version than the request's (ApiVersions).
void req_respond_as(struct req *r, const void *m, int16_t version, kp_size_fn size, kp_encode_fn encode);
// With a frame of these bytes, without a header (SASL behind SaslHandshake 0).
void req_respond_bare(struct req *r, const void *p, size_t n);
void req_respond_none(struct req *r); // acks=0
// For a request that may wait long: the body and the client id move into the arena, the frame's memory is given back.
void req_keep_body(struct req *r);
// A copy that lasts as long as the request; a null string as it is.
struct kp_str req_keep_str(struct req *r, struct kp_str s);
// Gives the frame back, if the request still has it. Its body and client id go with it.
void req_drop_frame(struct req *r);
// Bad input: the connection closes without an answer, but earlier requests are answered first. `why`: static
// text.
void req_close(struct req *r, const char *why);
// Counts a request that is refused for its API or version, and names its client in the log. `why`: one clause, with the remedy.
void req_note_unsupported(const struct req *r, const char *why);
// Zeroed, from the arena, never NULL. Outside of an attempt it overdraws the budget, so there bound n by a small constant
// times what the request has already.
void *req_alloc(struct req *r, size_t n);
void *req_alloc_array(struct req *r, size_t n, size_t size);
// Decodes the body or closes the connection; false: the handler returns at once.
typedef int64_t (*kp_decode_fn)(void *m, const uint8_t *buf, size_t len, int16_t version, struct arena *a);
bool req_decode(struct req *r, void *m, kp_decode_fn decode);
#define REQ_DECODE(r, m, message) req_decode((r), (m), (kp_decode_fn)kp_##message##_decode)

// ---- the memory budget (budget.c) --------------------------------------------------------------------------------------
// Runs a step of a handler, which is abandoned at the first allocation for `r` that finds no room (arena_try); then
// req_no_room follows. Nothing but its connection may point to the request, and r->on_free releases all that it owns.
void req_attempt(struct req *r, void (*step)(struct req *r), bool repeatable);
// Ends the attempt: the step runs to its end.
static inline void req_commit(struct req *r)
{
    arena_commit(&r->arena);
}
// In an attempt: takes room now for what will be allocated after req_commit.
void req_expect(struct req *r, size_t bytes);
// Ends a request that found no room, as req_close does; or, if it is `repeatable` because it has changed nothing, has it start
// again later.
void req_no_room(struct req *r, bool repeatable);
// Fiber. Reserves `bytes` in all for `a`, which serves `r`; with `wait`, as patiently as a request waits to start. 0; -EFBIG: no
// request may have so much; -ENOBUFS: others hold it. With `wait` a failure is logged.
int req_reserve(struct req *r, struct arena *a, size_t bytes, bool wait);
// Somebody has gone without memory, so connections that hold much of it for long are to be closed.
void net_budget_wanted(struct net *n);
// A large request is done. Its handler may still look at its state, so net_budget_flush frees that, at the end of the turn.
void req_shrink_later(struct req *r);
void net_budget_flush(struct net *n);
void net_budget_start(struct net *n);
void net_budget_tick(struct net *n);
void net_budget_stop(struct net *n); // may be called again

// ---- stages (stage.c) ------------------------------------------------------------------------------------------------
void req_stamp(struct req *r, enum req_stage s); // now
// Takes the stamps of one of its appends, where they are the latest.
void req_stamps_take(struct req *r, const struct shard_append *a);
// From `since` until now it has waited for that node (-1: unknown), as REQ_COORDINATOR, REQ_CONTROLLER or REQ_LEADER. The longest
// such wait is kept.
void req_waited_for(struct req *r, enum req_stage role, int32_t node, uint64_t since);
// From `since` until now it has waited as its client asked, or as a penalty for a failed authentication. That is no slowness.
void req_waited_as_asked(struct req *r, uint64_t since);
// The response was sent, or never will be: counts the request, keeps it if it is among the slowest, and logs it if it was slow.
void req_stages_count(struct req *r, bool sent);
void stages_configure(struct net *n, const struct config *cfg);
struct named_stage {
    const char *name; // static
    uint64_t ns;
};
// The stages that a kept request has passed, in order. Returns how many.
uint32_t stages_of(const struct slow_request *s, struct named_stage out[REQ_STAGES]);
// Appends key=value pairs, of which the client is the last.
void stages_print(const struct net *n, const struct slow_request *s, struct sbuf *out);

// ---- messages ------------------------------------------------------------------------------------------------------------
// A call to another service on behalf of a request: sends `op` with `ptr` in u[0] to reactor `to`, and runs `done` when
// the reply with the same op and pointer comes back.
struct call {
    struct net *net;
    struct req *req;
    uint32_t to;
    uint16_t op;
    void *ptr;
    void (*done)(struct call *c);
    uint64_t since;    // when it was sent, monotonic ns
    UT_hash_handle hh; // by ptr, while under way
};
// `c` is the caller's memory (the request's arena) and lives until done ran.
void call_send(struct call *c, struct req *r, uint32_t to, uint16_t op, void *ptr,
               void (*done)(struct call *c));
// The same for the service itself.
void call_begin(struct call *c, struct net *n, uint32_t to, uint16_t op, void *ptr,
                void (*done)(struct call *c));
// A request that its coordinator had parked is done (net/api/groups.c).
struct coord_req;
void net_coord_done(struct net *n, struct coord_req *q);
// The reactor of the shard that a partition lives on, and of the controller.
uint32_t net_shard_of(const struct net *n, const struct sl_uuid *topic_id, int32_t partition);
uint32_t net_shard_reactor(const struct net *n, uint32_t shard);
uint32_t net_controller_reactor(const struct net *n);
uint32_t net_shards(const struct net *n);
const struct meta_image *net_image(const struct net *n); // this turn's
// The configuration in force, dynamic broker configs included; valid for this turn.
const struct config *net_config(const struct net *n);
// The endpoint of a broker that a client of this connection should use: the advertised listener of the
// connection's own.
const struct meta_endpoint *conn_endpoint(const struct conn *c, const struct meta_broker *b);

// ---- watches (fetch) -----------------------------------------------------------------------------------------------------
// A fetch registers under a key; `fired` runs (in the net service's turn) when the shard of reactor `from` names the key. One
// key serves all shards. watch_add gives a fresh one.
struct net_watch {
    uint64_t key;
    UT_hash_handle hh;
    void (*fired)(struct net_watch *w, uint32_t from, struct shard_fired_key *f);
};
void net_watch_add(struct net *n, struct net_watch *w);
void net_watch_remove(struct net *n, struct net_watch *w); // forgets it here; shards are told with net_settle
// Gives back what a fetch left at the shard of reactor `to`: pins (may be NULL) and the watch (0: none).
struct shard_pins;
void net_settle(struct net *n, uint32_t to, struct shard_pins *pins, uint64_t unwatch);
// Forgets what the connection's fetches left; `tell`: and takes their watches back.
void fetch_keep_free(struct conn *c, bool tell);

// ---- connections ---------------------------------------------------------------------------------------------------------
enum conn_mode { CONN_MULTI, CONN_DIRECT };
struct held_buf { // a provided buffer whose bytes found no frame memory yet
    uint8_t *p;
    uint32_t id, n;
};
#define USER_ANONYMOUS "ANONYMOUS"
struct conn {
    struct list_node node; // on net->conns
    struct net *net;
    struct wire wire;
    uint64_t id;
    const struct cfg_listener *listener;
    const char *user;         // its principal is User:<this>; USER_ANONYMOUS without authentication
    char *own_user;           // the memory of that name, if conn_set_user gave it
    const char *mechanism;    // by which it logged in: static text; NULL: it did not
    bool by_token;            // with a delegation token
    char host[ACL_HOST_MAX];  // its address as ACLs have it
    char peer[NET_PEER_MAX];  // its address in text
    char local[NET_PEER_MAX]; // and ours, as it sees us, where clients are told that; else empty
    struct meta_endpoint own; // with it
    // operations in flight, and callers up the stack: the connection is freed when none are left
    uint32_t ops;
    bool closing; // shut down: nothing is read, started or sent any more
    bool eof;     // nothing more is read; it closes when what was read is answered and the answers are sent
    bool muted;   // with eof: what is not queued for sending by now is not answered either
    const char *why; // said in the log when it closes: static text, NULL for an ordinary end
    uint64_t last_active, closed_at;
    uint64_t asked_until; // when its last request with a wait that the client asked for ended (stage.c)
    bool has_heartbeats;  // BrokerHeartbeats came over it
    int32_t heartbeats_of;
    struct login *login; // login/login.h
    bool logs_in;        // its first SASL login is not over: it has one request at a time
    // receiving
    struct io_op recv_op;
    enum conn_mode mode;
    bool receiving, cancelling;
    uint8_t small_frames; // in a row
    uint32_t trust;       // largest frame that it completed: as much is reserved ahead for the next
    uint32_t last_frame;
    uint64_t frame_since; // when the frame in assembly began to arrive
    // received and not yet taken: [in_at, in_len) of in_cap bytes
    struct frame_mem mem; // the assembly buffer, also at in; p is NULL if there is none
    uint8_t *in;
    uint32_t in_cap, in_at, in_len;
    uint8_t head[CONN_HEAD]; // it may lie here: FRAME_IN_HEAD
    struct held_buf *held;   // received after them
    uint8_t *sealed;         // malloc'd: with TLS, what a direct receive fills in place of a provided buffer
    uint32_t held_at, held_n, held_cap;
    struct list_node mem_wait; // on net->mem_waiters
    uint64_t mem_since;        // when it began to wait; 0 once it has completed a frame since
    uint32_t mem_line;         // in which of net->mem_waiters
    bool granted;
    struct sender sender;
    // requests
    struct list_node backlog;  // struct req: read, not started
    struct list_node requests; // struct req: started, not answered; answers leave in this order
    // Produce requests that wait for their transaction's coordinator (api/00_produce.c)
    struct list_node in_txns;
    // Produce requests of which the first is being validated (prevalidate.h)
    struct list_node validating;
    uint32_t requests_n; // on both
    // The most that there were at a Produce of late, and how many Produces ago
    uint8_t window, window_age;
    bool converting;              // a Produce of it is being converted, and no other may overtake that one
    bool without_acks;            // its last Produce had acks=0
    struct sl_uuid unacked_topic; // and named this partition (unacked.h)
    int32_t unacked_partition;
    uint64_t frame_bytes; // frame memory of its requests
    struct ready go;      // starts requests, reads on, closes
    uint64_t throttled;   // until then (ns) nothing is read or started: quotas
    struct timer unthrottle;
    uint64_t rejected_since; // log_event.waiting_since (rejections.c); 0: no batch of it was rejected
    void (*on_close)(
        struct conn *c); // a waiting request wants to know; also called when the peer has shut its side down
    void *close_arg;
    struct fetch_keep *fetches; // what its last fetch left for the next one (fetch/fetch_keep.c), or NULL
    uint64_t share_homes;       // bits: reactors that may have share sessions of it (share/job.h)
    // output
    struct list_node out;     // struct out_item
    struct list_node leaving; // those wholly sent whose bytes the kernel still holds
    uint32_t out_n;           // on out
    uint64_t out_bytes;
    struct io_op *sending; // the send that has yet to return, or NULL
    struct pace pace;
    bool flush_queued;
    struct list_node flush_node; // on net->flush
    uint8_t zc_copied;           // notifications in a row that said "copied"
    uint32_t zc_sends;           // that the kernel still holds
    bool zc_off;
    struct census_seen seen;
};

struct listener {
    struct net *net;
    const struct cfg_listener *cfg;
    struct tls_listener *tls; // NULL: plaintext
    io_sock sock;
    struct io_op op;
    bool armed;
    struct list_node held; // accepted, waiting to be let in (accept.c)
    uint32_t held_n;
    const struct sasl_realm *realm; // NULL: no SASL
    struct list_node strangers;     // who have not logged in yet, the oldest first (login/preauth_limits.c)
    uint32_t strangers_n;
};

enum { NET_USED = MSG_OP(SVC_NET, 210) }; // quota.c: to the other net services; replied with the same op

enum { NET_HAND_OVER = MSG_OP(SVC_NET, 211) }; // accept.c: a new connection; replied with the same op

enum { NET_ACTIVITY = MSG_OP(SVC_NET, 212) }; // a call of DescribeActivity to each net service

// What the other net services read to choose a thread for a new connection (accept.c).
struct net_load {
    _Atomic uint32_t connections; // with those that are being handed over to it
    _Atomic uint32_t listeners;   // that are open
    _Atomic uint32_t held;        // connections that wait for a limit
};

struct renew_state { // renew.c
    bool busy;
    uint64_t last, configs; // when the stores were last looked at, and a hash of the dynamic configs then
};

struct pid_block { // this service's part of the producer ids
    int64_t next, end;
    bool asking;
    struct list_node waiting;
};

struct net {
    struct service svc;
    struct reactor *r;
    struct net_config cfg;
    bool admitted;           // the listeners for clients are open
    struct buf_pool *frames; // frames up to BUF_POOL_SLAB; larger ones are mapped one by one
    uint64_t large_bytes, large_limit;
    uint64_t reserved_bytes; // of FRAME_IS_RESERVED
    // What started requests with records use beside their frames, and from how much on a connection has only one
    uint64_t pipelined_bytes, pipelined_limit;
    struct overlap_bytes overlapped;
    uint64_t decayed_at;  // when `frames` last gave back its surplus
    uint64_t frame_share; // frame memory that the requests of one connection may hold before it is read on
    uint64_t slow_ns;     // sluice.slow.request.ms; UINT64_MAX: nothing is logged
    uint64_t zc_min;      // sluice.zero.copy.min.bytes
    uint64_t zc_from;     // until then (ns) every send is a plain one
    struct list_node starved; // struct req that wait for room in the budget, the smallest first
    struct timer starved_retry;
    struct list_node shrinking;
    int64_t unsent_bytes, unsent_holders; // of small responses, as the budget last heard
    uint64_t window_bytes;                // of the large windows of unpinned responses (pace.c)
    struct obj_pool reqs, sends;
    struct list_node conns, in_flight, closes; // in_flight: sends; closes: sockets whose close is under way
    uint32_t conns_n;
    uint64_t unacked_image; // unacked.c has seen this version, plus one; 0: no connection writes with acks=0
    uint64_t next_conn, next_watch;
    struct listener *listeners;
    uint32_t listeners_n;
    struct net_load load;
    uint32_t handovers; // without a reply yet
    // prevalidate.c; NULL: the reactor has a shard
    struct prevalidator *prevalidator;
    struct list_node mem_waiters[FRAME_LINES];
    uint32_t mem_waiting; // connections in all of them
    // The assembly buffers of senders that are not fast: in the pool, and large ones
    uint64_t limited_bytes[2];
    uint64_t late_at, late_progress_at; // when a late frame was last seen, and seen to grow (sender.c)
    uint64_t waits_reported_at;
    uint64_t big_bytes, big_limit; // of the pool: the rest is for small frames
    bool mem_serving, granted;     // granted: some connection or request has the grant (frame.c)
    uint32_t mem_turn;
    uint64_t mem_moved_at[FRAME_LINES]; // when one that had waited in that line last completed a frame
    uint32_t frame_max;                 // socket.request.max.bytes
    struct ready mem_go;                // frame memory was given back: serves the waiters
    struct list_node flush;
    struct net_watch *watches;
    uint64_t kept_bytes; // of what connections' fetches keep (fetch/fetch_keep.c)
    struct call *calls;
    uint32_t calls_n;                         // under way
    uint64_t replies[REACTOR_MAX][SVC_COUNT]; // to calls, by the service that was called
    uint64_t tick_at;
    struct timer tick; // idle connections, memory waiters
    // accepted beyond the rate of their address, closed when their time is over (accept.c)
    struct list_node turned_away;
    uint32_t turned_away_n;
    struct timer admit; // the next look at connections that wait to be let in, at admit_at if it is set
    uint64_t admit_at;
    uint64_t stranger_bytes;     // of large frames before a login
    struct login_salter *salter; // NULL: none was needed yet
    bool admit_set;
    struct census_row closed[CENSUS_CLOSED]; // a ring of the last ones
    uint64_t closed_n;
    struct traffic *traffic;
    bool stopping, stopped;
    struct call let_go[REACTOR_MAX]; // of a stop: to coordinators
    struct pid_block pids;
    struct { // producer_flood.c
        uint64_t client;
        uint32_t lead, votes;
    } flood;
    struct offload_inbox offloaded; // jobs that come back from other threads
    struct renew_state renew;
    struct auth *auth;         // auth/auth.h; NULL: there is no authorizer
    struct peers *peers;       // net_peers; NULL: never needed
    struct enlisted *enlisted; // net/cluster/txn_verify.c
    struct fetch_sessions *sessions;
    struct conversions *conversions; // conversion.c; NULL: no old client has come yet
    struct share_home *share;        // NULL: no share group was ever met
    struct quotas *quotas;           // quota.c; NULL: none was ever met
    struct rejections *rejections;   // NULL: no batch was rejected yet
    struct req *busy;                // its handler starts, since busy_since
    uint64_t busy_since;
    struct http *http; // the metrics endpoint, on one reactor
};

// conn.c
// The kernel may be writing into the assembly buffer.
static inline bool conn_fills_assembly(const struct conn *c)
{
    return c->receiving && c->mode == CONN_DIRECT && !c->wire.tls;
}
void conn_new(struct net *n, struct listener *l, io_sock sock, const char *peer);
void conn_set_user(struct conn *c, const char *name,
                   size_t n);                     // copies a name that principal_name_ok has passed
void conn_close(struct conn *c, const char *why); // at once; answers that are not sent are lost
void conn_abort_overdue(struct conn *c, uint64_t patience_ns); // closed so long ago and not home: it is reset
// Reads no more, and closes when what was read is answered and sent. `mute`: what is not queued yet is not
// answered.
void conn_end(struct conn *c, const char *why, bool mute);
void conn_maybe_free(struct conn *c);
bool conn_may_take(const struct conn *c); // within its limits for requests and memory
void conn_read_more(struct conn *c);      // takes frames and receives, if it may
void conn_wake(
    struct conn *c); // something was answered or sent: starts, reads or closes in this turn or the next
void conn_throttle(struct conn *c, uint32_t ms); // nothing is read or started for so long
void conn_relax(struct conn *c);        // an idle connection gives back its buffer, or stops waiting for one
void conn_watch_sender(struct conn *c); // each tick: notices a frame that is late
void conn_destroy(struct conn *c);      // tear-down without I/O
void conn_discard(struct net *n, io_sock sock); // closes a socket
void conn_discards_destroy(struct net *n);      // tear-down
// frame.c
bool frame_take_all(struct conn *c);       // takes whole frames. False: memory is short, or it ends
uint32_t frame_need(const struct conn *c); // of the frame in assembly, with its prefix; 0: not known yet
uint32_t frame_want(const struct conn *c, uint32_t need,
                    uint32_t have); // how much of it to make room for now
// Room for `want` bytes from in_at on, of a frame of `need` (0: not known); while memory is short, for at least one more byte.
// 0, or -ENOMEM: it waits for memory.
int frame_reserve(struct conn *c, uint32_t want, uint32_t need);
void frame_use_head(struct conn *c);     // assembles in the connection itself; there is no other buffer
bool frame_pressed(const struct net *n); // someone waits for memory
bool frame_scarce(const struct net *n);  // no buffer is taken for a frame that has not begun
bool frame_waits(
    struct conn *c); // for memory; it leaves the queue here if its request need not wait any more
void frame_leave_line(struct conn *c);                          // nothing if it does not wait
bool frame_awaited(const struct net *n, enum frame_class kind); // someone waits for such memory
void frame_limit(struct conn *c); // its assembly buffer counts as that of a sender that is not fast
void frame_drop(struct conn *c);  // the assembly buffer
void frame_free(struct net *n, const struct frame_mem *m);
uint32_t frame_need_at(const struct conn *c, const uint8_t *p); // of a frame whose prefix lies at p
void frame_grant_end(struct net *n, bool *granted);             // nothing if it has no grant
void frame_serve_waiters(struct ready *w);
// out.c
void out_push(struct conn *c, struct out_item *it);
void out_flush(struct conn *c);
void out_drop_all(struct conn *c);
void out_item_free(struct out_item *it);
size_t out_send_op_size(void);
void out_destroy(struct net *n); // tear-down: forgets the sends in flight
// req.c
void req_free(struct req *r);
void req_finish(struct req *r);
void req_release(struct req *r); // frees all that its handler made, on_free first
void req_destroy(struct req *r); // tear-down: no on_free
// http.c
void http_serve(struct net *n); // its listeners are open
bool http_flush(struct net *n); // with n->http: takes a call of the endpoint, if one waits
void http_tick(struct net *n);
void http_stop(struct net *n);
bool http_stopped(const struct net *n);
void http_destroy(struct net *n);
// fetch_session.c
void fetch_sessions_destroy(struct net *n);
void fetch_on_changes(struct net *n, const struct shard_changes *changed);
// api/19002_describe_activity.c
void activity_on_msg(struct net *n, uint32_t from, const struct spsc_msg *m);
// call.c
void req_count_pipelined(struct req *r); // in net->pipelined_bytes; may be called again
void net_on_msg(struct service *svc, uint32_t from, const struct spsc_msg *m);
// net.c
void net_maybe_stopped(struct net *n); // tells the reactor when the stop is complete
void net_tick_start(struct net *n);
void net_tick_soon(struct net *n); // a connection has begun to wait for frame memory
// accept.c
enum { NET_DOORS = 2 }; // sockets that a listener may need
void listeners_tick(struct net *n);
void listeners_on_msg(struct net *n, uint32_t from, const struct spsc_msg *m);
void listeners_room(struct net *n); // a connection has left: one that waits may come in
void listeners_stop(struct net *n);
bool listeners_closed(const struct net *n);
void listeners_destroy(struct net *n);

#endif
