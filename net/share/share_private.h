// A net service keeps this state as the home of share groups (job.h).
//
//   home ── group ─┬─ session ── link ─┐      a link: the partition is in the session
//                  └─ part ◄───────────┘      a part: a share partition, with its window
//
// A session ends by its final request, by a new one of its member, or with the connection that began it; what it has acquired is
// released then. A part stays while it is linked, has acquired or archiving records, or has something to store. A group stays
// while it has a session or a part.
#ifndef SLUICE_NET_SHARE_SHARE_PRIVATE_H
#define SLUICE_NET_SHARE_SHARE_PRIVATE_H

#include "engine/io/fiber.h"
#include "net/share/job.h"
#include "net/share/state_call.h"

struct share_home {
    struct share_group *groups; // hash
    struct list_node posts;     // sent and not replied to
    uint32_t sessions_n, parts_n, links_n;
    uint32_t parts_max, links_max;
    uint64_t counted; // bytes in the state budget
    uint64_t serial;  // numbers sessions
    // dead letters
    struct list_node letter_groups; // share_group.turn: those that wait for a writer and may have one
    uint32_t writers_n;
    struct fiber_mutex decompressing; // one at a time, because no budget counts a zstd window
};

enum { SHARE_TOPIC_TEXT = 256 }; // a name that is truncated to fit is still too long for a topic

struct share_settings {
    int32_t lock_ms, delivery_limit, max_locks;
    bool read_committed, renew;
    enum { SHARE_LATEST, SHARE_EARLIEST, SHARE_BY_DURATION } reset;
    int64_t reset_ms;
    char letter_topic[SHARE_TOPIC_TEXT]; // empty: none
    bool letter_copies;
};

struct share_group {
    UT_hash_handle hh;
    struct net *net;
    struct share_session *sessions; // hash by member
    struct share_part *parts;       // hash
    uint64_t image;                 // that `set` was read from
    struct share_settings set;
    struct list_node turn;
    struct list_node letter_parts; // share_part.letters.turn: those that wait for a writer
    uint32_t writers_n;
    char id[]; // terminated
};

struct share_link {
    UT_hash_handle hh; // in its session, by its part's key
    struct list_node at_part;
    struct share_session *session;
    struct share_part *part;
    uint64_t round; // in which it was done with
};

struct share_session {
    UT_hash_handle hh;
    struct share_group *group;
    char member[SHARE_MEMBER_ID_MAX];
    uint64_t holder; // of what it acquires
    int32_t epoch;   // of its next request
    uint32_t from;   // the reactor and id of its connection
    uint64_t conn;
    uint32_t unknown;                  // partitions that did not exist when it named them
    struct share_link *links, *cursor; // the cursor goes round, so that no partition starves
    struct share_job *job;             // that looks for records
    uint64_t round;
    struct timer timer; // the job's
};

enum share_phase {
    SHARE_UNLOADED,
    SHARE_LOADING, // reads its state; if that has no start yet, finds one and stores it
    SHARE_READY,
};

struct share_part {
    UT_hash_handle hh;
    struct api_part_key key;
    struct share_group *group;
    struct list_node links; // share_link.at_part, the one that has waited longest first
    uint32_t shard_reactor;
    uint64_t image; // by which `absent` was judged
    int16_t absent; // why it is not served here
    bool wanted;    // a fetch that may read it has found it unloaded
    enum share_phase phase;
    int32_t leader_epoch, state_epoch;
    int16_t error;        // why it is not loaded, for clients; 0: they just wait
    uint64_t pause_until; // ns: no load, and no write that nobody waits for
    struct share_window window;
    uint32_t generation; // rises when the window is discarded
    struct ready step;
    struct timer timer;
    // its state
    struct share_store *store; // what is under way, or NULL
    struct list_node unsaved;  // share_item.saving: wait for the next write
    // its log
    struct share_job *reader;
    struct shard_fetch fetch;
    struct shard_fetch_part fetch_part;
    struct call fetch_call;
    struct net_watch watch;
    int64_t dry_at;        // the log had nothing at this offset; -1: it may have
    uint64_t dry_until;    // ns: looked at again then, without word from the shard
    uint32_t record_bytes; // about; 0: not known
    struct {
        bool busy; // it waits for a writer, or has one
        struct list_node turn;
        struct share_writer *writer;
        uint64_t pause_until;                 // ns
        uint32_t failed_reads, failed_writes; // in a row
        uint64_t read_deadline;               // ns; set by the first failed read; 0: none has failed
        int64_t singly_below;                 // an offset: the topic has refused one of the letters below it
    } letters;
};

// ---- home.c ----------------------------------------------------------------------------------------------------------
struct share_home *share_home(struct net *n);
// Runs fn in the net service of reactor `to`, later, in the order of posting.
typedef void (*share_post_fn)(struct net *n, uint32_t from, uint64_t arg);
void share_post(struct net *n, uint32_t to, share_post_fn fn, uint64_t arg);
struct share_group *share_group_get(struct net *n, struct kp_str id); // made if there is none
void share_group_collect(struct share_group *g);                      // frees one that has nothing
const struct share_settings *share_settings(struct share_group *g);
static inline uint64_t share_after_ms(const struct net *n, int64_t ms)
{
    return reactor_now(n->r) + (uint64_t)ms * 1000000;
}

// ---- session.c -------------------------------------------------------------------------------------------------------
void share_job_arrived(struct net *n, uint32_t from, uint64_t job);
void share_session_end(struct share_session *s);
void share_session_free(struct share_session *s); // tear-down

// ---- job.c -----------------------------------------------------------------------------------------------------------
void share_job_let_go(struct share_job *j); // at the home: one hold less

// ---- part.c ----------------------------------------------------------------------------------------------------------
struct share_part *share_part_find(struct share_group *g, const struct api_part_key *key, bool make);
// Something about it has changed: it loads, stores, wakes members or goes away, soon.
void share_part_touch(struct share_part *p);
// Holds it against this turn's metadata. 0, or why it is not served here.
int16_t share_part_check(struct share_part *p);
// Has its state read again if that costs nobody anything.
void share_part_refresh(struct share_part *p);
// Applies an item's acknowledgements; its job is held until they are durable.
void share_part_ack(struct share_part *p, uint64_t holder, struct share_item *it);
void share_part_free(struct share_part *p); // tear-down

// ---- dead_letters.c -------------------------------------------------------------------------------------------------
// Has the part's due records written to the dead-letter topic. The part is touched after each attempt, and must call this again
// then and at letters.pause_until.
void share_part_write_letters(struct share_part *p);
// The window has given up so many records without making them due. That is reported if their group names a dead-letter topic.
void share_part_skipped_letters(struct share_part *p, uint64_t records);
// `out` is zeroed, and stays so if the group names no dead-letter topic.
void share_read_letter_topic(const struct meta_resource *group, char out[SHARE_TOPIC_TEXT]); // home.c
void share_writer_free(struct share_writer *w); // also as a tear-down; NULL is allowed

// ---- fetch.c ---------------------------------------------------------------------------------------------------------
void share_fetch_begin(struct share_session *s, struct share_job *j);
void share_fetch_end(struct share_session *s); // its job, if it has one, answers with what it has
void share_fetch_offer(struct share_part *p);  // to a job that waits

// ---- read.c ----------------------------------------------------------------------------------------------------------
// Acquires for the job what the read of the part has brought. True: the job has an item more, which has taken the pins.
bool share_read_acquire(struct share_part *p, struct share_job *j);

#endif
