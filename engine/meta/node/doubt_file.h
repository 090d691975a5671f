// <metadata.log.dir>/sluice.doubt stores what a cluster node knows about its replicas and the metadata does
// not show yet.
//
// The file is text and is replaced durably. It does not exist while there is nothing to say. The first line is the format, 1. Every
// other line is `KIND DIRECTORY TOPIC PARTITION`:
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
struct doubt {
    enum doubt_kind kind;
    struct sl_uuid dir;      // zero: any
    struct sl_uuid topic_id; // zero: by name
    const char *topic;       // NULL, with a zero id: all partitions
    int32_t partition;
};
// A zeroed list is empty. The list owns its topic names.
struct doubts {
    struct doubt *v;
    uint32_t n, cap;
};

// These do no I/O, and panic on lack of memory.
void doubts_add(struct doubts *list, const struct doubt *d); // copies the name
void doubts_free(struct doubts *list);                       // it is empty afterwards
void doubts_print(const struct doubts *list, struct sbuf *out);
// Adds the entries of a NUL-terminated text. 0, or -EBADMSG after it has added those before the damage.
int doubts_parse(const char *text, struct doubts *list);

// Fibers; 0 or -errno. `dir` is the metadata log's directory. A damaged file counts as "every log may be short".
int doubts_load(const char *dir, struct doubts *list);
int doubts_store(const char *dir, const struct doubts *list);

#endif
