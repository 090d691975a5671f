// The files of the registry share these declarations. One fiber follows the topic (follow.c), and is the only one that changes the
// store. A change is decided on the store without a suspension, and appended at the store's offset (change.c).
#ifndef SLUICE_TOOLS_REGISTRY_STORE_REGISTRY_PRIVATE_H
#define SLUICE_TOOLS_REGISTRY_STORE_REGISTRY_PRIVATE_H

#include "engine/base/kerr.h"
#include "engine/io/fiber.h"
#include "tools/registry/store/records.h"
#include "tools/registry/store/registry.h"

enum {
    REQUEST_MS = 5000, // for one request to a broker
    BATCH_MAX =
        8
        << 20, // max.message.bytes of the topic: a schema of the largest size fits even if every byte is escaped
};

struct registry_topic {
    bool exists;
    struct sl_uuid id;
    int32_t leader, leader_epoch;
    int32_t replicas, partitions;
    // From its settings.
    bool owned, mirrored;
    bool reservable; // if it is read-only, a take-over ends that
    bool
        lacks_min_insync; // it has three replicas, of which one would do for an acknowledgement, and nobody has chosen that
    int64_t batch_max, tombstone_ms;
    char read_only[REGISTRY_REASON_MAX]; // "": it allows changes
};

// An append whose outcome is not known.
struct registry_doubt {
    int64_t offset; // -1: none
    uint32_t crc;
    bool landed; // that batch was read at that offset
};

struct registry {
    struct reactor *r;
    struct registry_config cfg;
    struct client *reader, *writer; // an append that waits for replicas must not hold up reads
    struct registry_store store;
    struct registry_topic topic;
    char cluster_id[128];
    // follow.c
    int64_t offset;      // of the next record
    int32_t batch_epoch; // leader epoch of the last batch read; -1: none
    int32_t read_epoch;  // leader epoch in which the topic was last read to its end
    bool loaded, lost, truncated, stopping, inspect_wanted;
    uint64_t begun, wanted, succeeded,
        refused;          // numbers of rounds. `refused`: it failed, and waiting will not help
    uint64_t stuck_since; // ns; when the follower last made progress or began to work. 0: it is idle
    uint64_t inspected,
        complete;      // ns; when the settings were last read, and the last round began that reached the end
    uint32_t failures; // rounds in a row
    char unreadable[REGISTRY_REASON_MAX];
    struct fiber_cond changed;
    struct fiber_wait running;
    // change.c
    struct fiber_mutex writing;
    struct registry_doubt doubt;
    uint64_t changes, conflicts;
};

// ---- topic.c: requests about the topic. They return 0, or -errno with client_error ------------------------------------
// -ENOENT: there is no such topic, -EEXIST: there is one, -EAGAIN: the error passes, -EPROTO: any other.
int registry_topic_error(struct client *c, const char *doing, const char *topic, int16_t error,
                         struct kp_str message);
// Sets all but what follows from the settings. The failures so far choose the broker that is asked.
int registry_topic_find(struct registry *g, struct registry_topic *out);
// Sets what follows from the settings. A broker's refusal to show them makes the topic read-only.
int registry_topic_inspect(struct registry *g, struct registry_topic *t);
int registry_topic_create(struct registry *g);
// Gives an existing topic the registry's settings.
int registry_topic_reserve(struct registry *g);
int registry_topic_raise_min_insync(struct registry *g);
int registry_topic_release(struct registry *g);

// ---- batches.c -------------------------------------------------------------------------------------------------------
// Applies the batches of a fetch response that lie beyond g->offset, and advances it. 0, or -errno with the reader's client_error.
int registry_batches_apply(struct registry *g, const uint8_t *p, size_t n);

// ---- follow.c --------------------------------------------------------------------------------------------------------
// As registry_catch_up, but it waits until `deadline` (ns) however long the topic has been unreadable. `inspect`: it reads the topic's
// settings too.
bool registry_catch_up_until(struct registry *g, uint64_t deadline, bool inspect);

// ---- change.c --------------------------------------------------------------------------------------------------------
struct registry_change {
    struct registry_call *call;
    // Must not suspend. Adds the records to `b`, or none if all is as wanted, and returns a registry_code. Any other value ends the
    // change and is passed on. It is called again after each conflict.
    int (*decide)(struct registry_change *x, struct registry_batch *b);
    uint64_t deadline; // ns; 0: the usual time from now
    bool taking_over;  // the topic need not be reserved yet
};
uint64_t registry_change_deadline(const struct registry *g);
// Appends what `decide` wants in one batch, on the condition that the topic has not changed since (R1).
int registry_change_commit(struct registry_change *x);
// registry_catch_up, unless registry_call_resolve has done that.
bool registry_call_catch_up(struct registry_call *c);
// Does not suspend. REGISTRY_OK if a subject of this name may be created, or with `or_context` a context.
int registry_check_name(struct registry_call *c, const char *name, bool or_context);
// Calls the call's `authorize`, if it has one.
int registry_authorize(struct registry_call *c, bool importing);
// Does not suspend. REGISTRY_OK unless the subject's mode forbids changes.
int registry_check_mode(struct registry_call *c);
// Does not suspend. REGISTRY_OK if the store has room for so many more bytes.
int registry_check_memory(struct registry_call *c, size_t more);
// Does not suspend.
bool registry_is_importing(struct registry_call *c);
// Does not suspend. Adds the record of the subject's context if that is new, or refuses one too many.
int registry_enter_context(struct registry_call *c, struct registry_batch *b);

#endif
