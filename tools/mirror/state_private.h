// The state is an in-memory copy of the target's compacted topic _sluice_mirror, in which the mirror keeps all that it remembers.
// records.h lists the keys. Lookups see what was last loaded or written. To write, a caller collects changes with mirror_state_set, and
// passes them to mirror_state_write. Several fibers of one reactor may share a state.
#ifndef SLUICE_TOOLS_MIRROR_STATE_PRIVATE_H
#define SLUICE_TOOLS_MIRROR_STATE_PRIVATE_H

#include "engine/base/table.h"
#include "engine/client/writer.h"
#include "engine/io/fiber.h"
#include "tools/mirror/offsets.h"

struct state_entry {
    char *key, *value;
    int64_t offset;  // of its record; -1: written by this process, and not read back yet
    int64_t time_ms; // the record's timestamp; 0: it was not read from the topic
    UT_hash_handle hh;
};

struct state {
    struct client *client;       // of the target; not owned
    struct state_entry *entries; // hash table; an entry is valid until the fiber suspends
    struct sl_uuid id;           // of the topic that was read
    int64_t next;                // the next offset to read
    struct writer writer;        // opened by the first write
    struct fiber_mutex lock;     // held during each load and write
};

// A list of records to write. The caller sets `arena` and zeroes the rest. Keys and values are not copied, and must outlive the list.
struct state_changes {
    struct arena *arena;
    struct state_change *first, *last;
};

void mirror_state_init(struct state *s, struct client *target);
void mirror_state_free(struct state *s);

// These three suspend, and return 0, or -errno with client_error.
// Creates the topic if it is missing. With `replicas` 0 it gets three replicas, or one on each broker if there are fewer.
int mirror_state_create(struct state *s, int16_t replicas);
// Reads what was written since the last call. -ENOENT: there is no such topic.
int mirror_state_load(struct state *s);
// Writes the changes, and applies them in memory. After a failure, any of the changes may have been written.
int mirror_state_write(struct state *s, const struct state_changes *changes);

// A guard detects concurrent writers. It is a record that changes with each guarded write.
struct state_guard {
    const char *key;
    uint64_t seen; // hash of the record's value as this process last knew it; 0: no record
};
// Initializes a guard from the record's currently loaded value. `key` must outlive the guard.
void mirror_state_guard(const struct state *s, const char *key, struct state_guard *out);
// As mirror_state_write, but writes all changes or none. -ESTALE: another process has written under that guard meanwhile.
int mirror_state_write_guarded(struct state *s, struct state_changes *changes, struct state_guard *guard);

// These return a key's entry and its value, or NULL if there is no such key.
const struct state_entry *mirror_state_find(const struct state *s, const char *key);
const char *mirror_state_get(const struct state *s, const char *key);
// Returns a group's offsets in one topic, from the record KIND/ID/GROUP. `v` is NULL if there is no such record, or `id` is NULL.
struct mirror_topic_offsets mirror_state_offsets(const struct state *s, struct arena *a, const char *kind,
                                                 const struct sl_uuid *id, const char *group);
// Adds a change unless the state has that value already. `value` NULL deletes the key.
void mirror_state_set(const struct state *s, struct state_changes *changes, const char *key,
                      const char *value);
// Adds changes that delete all keys that begin with `prefix`.
void mirror_state_drop(const struct state *s, struct state_changes *changes, const char *prefix);
// The next entry after `e` (NULL: the first) whose key begins with `prefix`, or NULL.
const struct state_entry *mirror_state_next(const struct state *s, const struct state_entry *e,
                                            const char *prefix);

#endif
