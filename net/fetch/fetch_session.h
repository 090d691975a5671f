// Incremental fetch sessions (KIP-227) of one net service: what a client fetches is remembered, so that its requests name
// only changes and responses leave out partitions without news.
//
// A session belongs to the net service that made it; another returns FETCH_SESSION_ID_NOT_FOUND, after which clients begin
// anew. Bounded in sessions (max.incremental.fetch.session.cache.slots, divided among the net services) and in partitions
// a session. Owner thread only.
//
// A client that reconnects mostly reaches another net service, so a session's id says whose it is, and that one is asked to end
// it. A follower's ends with its connection, and any that is idle for FETCH_SESSION_IDLE_MS.
//
// A follower's partition without news is parked: requests do not visit it until the follower names it or its shard reports a change.
// So is a consumer's, while its connection's fetches are tracked (fetch_track.c).
#ifndef SLUICE_NET_FETCH_FETCH_SESSION_H
#define SLUICE_NET_FETCH_FETCH_SESSION_H

#include "engine/base/budget.h"
#include "engine/base/err.h"
#include "engine/base/kerr.h"
#include "engine/base/list.h"
#include "engine/base/table.h"
#include "net/monitoring/gauges.h"
#include "proto/codec.h"

enum {
    FETCH_SESSION_NONE = 0,  // session id: none
    FETCH_EPOCH_INITIAL = 0, // a full request that wants a session
    FETCH_EPOCH_FINAL = -1,  // a full request that wants none
    FETCH_SESSION_PARTS_MAX = 1 << 20,
    // Responses without news. Unparking costs a round, which busy partitions should not pay.
    FETCH_PARK_AFTER = 8,
    FETCH_SESSION_IDLE_MS = 600000,
    FETCH_SESSION_EVICT_MS =
        120000, // idle for so long: may go for a newcomer; a larger one may after so long a life
};

// One partition as a fetch asks for it. `name` is given in sessions by name (Fetch up to 12), `id` in sessions by id.
struct fetch_want {
    struct kp_str name;
    struct sl_uuid id;
    int32_t partition;
    int32_t max_bytes;
    int64_t offset;
    int64_t log_start; // a follower's
    int32_t current_leader_epoch, last_fetched_epoch;
};
// The result for one.
struct fetch_news {
    int16_t error;
    bool diverging, redirected;
    bool parked; // its shard will report the next change
    uint32_t bytes;
    int64_t high_watermark, log_start;
};

struct fetch_session_part {
    struct list_node node; // in the session's order
    UT_hash_handle hh;
    struct fetch_want want;            // its name points behind this structure
    int64_t high_watermark, log_start; // as last sent; -1: to be sent again
    uint32_t quiet;                    // responses since its last news or change, up to FETCH_PARK_AFTER
    uint32_t slot;                     // its place in the last request to its shard: only a hint
    uint64_t parked_in;                // it is parked if this is the session's `generation`
};
struct fetch_session {
    int32_t id, epoch; // epoch: that the next request must carry
    bool by_id;
    bool privileged; // a follower's
    uint32_t refs;   // the cache's and those of requests under way
    uint32_t n;
    struct list_node parts, parked; // n in all
    uint64_t generation;            // from 1; grows when all are unparked
    uint64_t unparked_ms;           // when that was
    bool by_consumer;               // the last request was no follower's
    bool unparked;                  // one was since the last fetch_session_select
    uint64_t stamp; // fetch_keep.stamp of the connection that tracks exactly these partitions; 0: none does
    struct fetch_state *waiter; // the newest request, until it ends
    struct fetch_session_part *index;
    uint64_t used_ms, created_ms;
    uint64_t connection; // a follower's, on which it was made
    struct budget *budget;
    uint64_t bytes, charged; // of its partitions now, and at most so far
    struct list_node lru;    // the least recently used first
    UT_hash_handle hh;       // by id; in the cache while lru is linked
    char user[];             // who made it: nobody else finds it
};

struct fetch_sessions;
struct fetch_sessions_config {
    uint32_t slots;
    uint32_t home, homes;          // this net service's number, and how many there are; 0: one
    struct budget *budget;         // for the sessions' partitions; outlives them; NULL: no limit
    uint32_t (*random)(void *arg); // unpredictable
    void *arg;
};
struct fetch_sessions *fetch_sessions_create(const struct fetch_sessions_config *cfg);
void fetch_sessions_free(struct fetch_sessions *fs); // no request may hold a session
uint32_t fetch_sessions_count(const struct fetch_sessions *fs);
// Sessions that are idle long enough to make way for any newcomer do not count.
struct limit_use fetch_sessions_use(const struct fetch_sessions *fs, uint64_t now_ms);

// The net service that has the session, if any has.
uint32_t fetch_session_home(const struct fetch_sessions *fs, int32_t id);
// For fetch_session_end, where the name cannot be passed.
uint64_t fetch_session_user_hash(const char *user);
// Ends the session, if it is there and that user's.
void fetch_session_end(struct fetch_sessions *fs, int32_t id, uint64_t user_hash);
// Notes the connection of a follower's new session, if it is there, and ends those of one that has closed. `connection` is not 0.
void fetch_session_bind(struct fetch_sessions *fs, int32_t id, uint64_t connection);
void fetch_sessions_disconnect(struct fetch_sessions *fs, uint64_t connection);
// Frees those that are idle, and not held by a request.
void fetch_sessions_expire(struct fetch_sessions *fs, uint64_t now_ms);

// Which response a request gets.
enum fetch_kind { FETCH_SESSIONLESS, FETCH_FULL, FETCH_INCREMENTAL };
struct fetch_begin {
    // in
    const char *user; // who asks; NULL counts as ""
    int32_t session_id, epoch;
    bool by_id; // Fetch 13 and later
    const struct fetch_want *wants;
    uint32_t wants_n;
    const struct fetch_want *forgotten; // name or id, and partition
    uint32_t forgotten_n;
    uint64_t now_ms;
    // out
    enum fetch_kind kind;
    struct fetch_session *session; // FETCH_INCREMENTAL: held, to be given back with fetch_session_unref
    int32_t expect_epoch;          // ... its epoch while nobody else uses it
};
// How many partitions the session of an incremental request has before it; 0 for any other request.
uint32_t fetch_session_size(struct fetch_sessions *fs, const struct fetch_begin *b);
// Applies a request to the cache: ends the session of a full request, updates that of an incremental one.
// KERR_NONE, FETCH_SESSION_ID_NOT_FOUND, INVALID_FETCH_SESSION_EPOCH or FETCH_SESSION_TOPIC_ID_ERROR.
int16_t fetch_session_begin(struct fetch_sessions *fs, struct fetch_begin *b);
void fetch_session_unref(struct fetch_session *s);

// Full responses: makes a session of the request and its results. Its id, or FETCH_SESSION_NONE when there is no room.
int32_t fetch_session_add(struct fetch_sessions *fs, const char *user, bool by_id, bool privileged,
                          const struct fetch_want *wants, const struct fetch_news *news, uint32_t n,
                          uint64_t now_ms);
// Incremental responses: true if the partition belongs into the response; remembers what was sent, and moves a partition that
// had records to the end, so that the others come first the next time.
bool fetch_session_tell(struct fetch_session *s, struct fetch_session_part *p, const struct fetch_news *news);

// Settles which partitions a request visits: those in `parts`, at least one, and all if that was last so `refresh_ms` ago or more.
// Returns how many.
uint32_t fetch_session_select(struct fetch_session *s, uint64_t now_ms, uint64_t refresh_ms);
// Adds a partition to those that a tracked request visits. False: it was not parked.
bool fetch_session_unpark(struct fetch_session *s, struct fetch_session_part *p);
// A shard has reported a change. Returns the session if the partition was parked in it, else NULL.
struct fetch_session *fetch_session_changed(struct fetch_sessions *fs, int32_t id,
                                            const struct fetch_want *w);

#endif
