// A conflict is a key of a compacted topic for which a copy cannot know which side is right: the one that it reads (the origin), or the
// one that it writes to (the destination). `sluice copy` and a mirror's transfer find them, and tools/cli/conflicts.h reports them. Pure.
#ifndef SLUICE_ENGINE_CLIENT_CONFLICTS_H
#define SLUICE_ENGINE_CLIENT_CONFLICTS_H

#include "engine/batch/record.h"

enum conflicts_choice {
    CONFLICTS_REFUSE, // nothing is written if there is a conflict
    CONFLICTS_KEEP,   // the destination's keys stay as they are
    CONFLICTS_SOURCE, // they become as at the origin
    CONFLICTS_ADD,    // as CONFLICTS_KEEP, but those of CONFLICT_PERHAPS_DELETED are copied
};

enum conflict_kind {
    CONFLICT_DIFFERS,         // both have a value
    CONFLICT_ORIGIN_LACKS,    // the origin has a tombstone, or no record
    CONFLICT_DELETED,         // the destination has a tombstone
    CONFLICT_PERHAPS_DELETED, // the destination has no record, and may have removed a tombstone
    CONFLICT_PERHAPS_NEW, // the destination has a new value; the origin has no record, and may have removed a tombstone
    CONFLICT_KINDS
};

enum { CONFLICT_EXAMPLES = 3, CONFLICT_TOPIC_BYTES = 250, CONFLICT_KEY_BYTES = 60 };

// Zeroed, it has none. It owns no memory.
struct conflicts {
    struct conflicts_of_kind {
        uint64_t count;
        uint32_t examples_n;
        struct conflict_example {
            char topic[CONFLICT_TOPIC_BYTES];
            int32_t partition;
            int32_t key_len; // of the whole key
            uint8_t key[CONFLICT_KEY_BYTES];
        } examples[CONFLICT_EXAMPLES];
    } of[CONFLICT_KINDS];
};

static inline bool conflicts_keeps(enum conflicts_choice choice)
{
    return choice == CONFLICTS_KEEP || choice == CONFLICTS_ADD;
}

// Never 0, except for a tombstone.
uint64_t conflicts_hash_value(const struct record *r);
// For two such hashes that differ.
enum conflict_kind conflicts_kind_of(uint64_t origin, uint64_t destination);
// Keeps the first keys, which must not be null. It does not count them.
void conflicts_add_example(struct conflicts_of_kind *kind, const char *topic, int32_t partition,
                           struct record_bytes key);
uint64_t conflicts_count(const struct conflicts *all);

#endif
