// The state is a copy in memory of the target's compacted topic _sluice_mirror; records.h has its contents. Several fibers may use it.
#ifndef SLUICE_TOOLS_MIRROR_STATE_PRIVATE_H
#define SLUICE_TOOLS_MIRROR_STATE_PRIVATE_H

#include "engine/base/table.h"
#include "engine/client/writer.h"
#include "engine/io/fiber.h"
#include "tools/mirror/offsets.h"

struct state_entry {
    char *key, *value;
    int64_t offset;  // in the topic; -1: written by this process, and not read back yet
    int64_t time_ms; // of the record; 0: it was not read from the topic
    UT_hash_handle hh;
};

struct state {
    struct client *client;
    struct state_entry *entries; // valid until the fiber suspends
    struct sl_uuid id;           // of the topic that was read
    int64_t next;                // offset
    struct writer writer;
    struct fiber_mutex lock;
};

// A list of records to write. It begins as zeros but for the arena, in which it lives with its texts.
struct state_changes {
    struct arena *arena;
    struct state_change *first, *last;
};

void mirror_state_init(struct state *s, struct client *target);
void mirror_state_free(struct state *s);

// These three suspend, and return 0, or -errno with client_error.
// Creates the topic if it is missing. `replicas` 0: three, or as many as there are brokers.
int mirror_state_create(struct state *s, int16_t replicas);
// Reads what was written since the last call. -ENOENT: there is no such topic.
int mirror_state_load(struct state *s);
// After a failure, any of the changes may have been written.
int mirror_state_write(struct state *s, const struct state_changes *changes);

// A record that changes with each guarded write, and the hash of its value as this process last knew it.
struct state_guard {
    const char *key;
    uint64_t seen;
};
// Notes the record as it is loaded now. `key` must outlive the guard.
void mirror_state_guard(const struct state *s, const char *key, struct state_guard *out);
// As mirror_state_write, but writes all changes or none. -ESTALE: another process has written under that guard meanwhile.
int mirror_state_write_guarded(struct state *s, struct state_changes *changes, struct state_guard *guard);

// NULL: no such key.
const struct state_entry *mirror_state_find(const struct state *s, const char *key);
const char *mirror_state_get(const struct state *s, const char *key);
// A group's offsets in one topic, from the record of that `kind`. `v` is NULL without one, or without an `id`.
struct mirror_topic_offsets mirror_state_offsets(const struct state *s, struct arena *a, const char *kind,
                                                 const struct sl_uuid *id, const char *group);
// Adds a change unless the state has that value already. `value` NULL deletes the key.
void mirror_state_set(const struct state *s, struct state_changes *changes, const char *key,
                      const char *value);
// Deletes all keys that begin with `prefix`.
void mirror_state_drop(const struct state *s, struct state_changes *changes, const char *prefix);
// The next entry after `e` (NULL: the first) whose key begins with `prefix`, or NULL.
const struct state_entry *mirror_state_next(const struct state *s, const struct state_entry *e,
                                            const char *prefix);

#endif
