// <metadata.log.dir>/sluice.doubt stores what a cluster node knows about its replicas and the metadata does not show yet. Each entry is a
// *doubt*: most say that a log may have lost records, so that its replica must not be elected. Recovery and the operator add entries;
// identity.c acts on them, and removes them once the metadata shows the same.
//
// The file is text and is replaced durably. It does not exist while there are no entries. The first line is the format, 1. Every other
// line is `KIND DIRECTORY TOPIC PARTITION`:
//
//   KIND       short     the log in that directory may lack records, or is missing from it
//              unsynced  that log may lack records that it had cached (write.caching), and no others
//              partial   that log lacks segments, which following would not bring back
//              at        the replica is in that directory, whichever the metadata names
//              give-up   the operator does not want to wait for that directory (`sluice log give-up`)
//   DIRECTORY  a directory.id, or * for any
//   TOPIC      id:TOPIC_ID, name:NAME, or * for all
//   PARTITION  a number; 0 after *
#ifndef SLUICE_ENGINE_META_NODE_DOUBT_FILE_H
#define SLUICE_ENGINE_META_NODE_DOUBT_FILE_H

#include "engine/base/file_names.h"
#include "engine/base/sbuf.h"
#include "engine/base/uuid.h"

enum doubt_kind { DOUBT_SHORT, DOUBT_AT, DOUBT_GIVE_UP, DOUBT_UNSYNCED, DOUBT_PARTIAL, DOUBT_KINDS };
// One line of the file.
struct doubt {
    enum doubt_kind kind;
    struct sl_uuid dir;      // a directory.id; zero: any directory
    struct sl_uuid topic_id; // zero: `topic` names the topic
    const char *topic;       // the topic's name; NULL with a zero id: all partitions of all topics
    int32_t partition;
};
// A zeroed list is empty. The list owns its topic names.
struct doubts {
    struct doubt *v;
    uint32_t n, cap;
};

// These four functions do no I/O, and panic on lack of memory.

// Appends a copy of `d`, including its topic name.
void doubts_add(struct doubts *list, const struct doubt *d);
// Frees the entries, and leaves an empty list.
void doubts_free(struct doubts *list);
// Appends the file's text to `out`.
void doubts_print(const struct doubts *list, struct sbuf *out);
// Adds the entries of a NUL-terminated text. Returns 0, or -EBADMSG at the first malformed line; earlier entries stay in the list.
int doubts_parse(const char *text, struct doubts *list);

// Call these in a fiber. They return 0 or -errno. `dir` is the metadata log's directory. A missing file has no entries, and a corrupt
// file is loaded as the one entry "every log may be short". Storing an empty list removes the file.
int doubts_load(const char *dir, struct doubts *list);
int doubts_store(const char *dir, const struct doubts *list);

#endif
