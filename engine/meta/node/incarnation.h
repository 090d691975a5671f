// Chooses the KRaft incarnation id and the previous broker epoch with which a broker registers, from what its last run has stored.
//
// A controller admits a new incarnation only when the session of the old one has expired, but admits the same incarnation at once. So a
// broker keeps its incarnation as long as it is sure that no other process uses that id, and that it has lost no records.
//
// <metadata.log.dir>/sluice.incarnation is one line of text. It is replaced durably before a new id is first sent to a controller:
//   1 <incarnation id> <previous epoch> <whole: 0 or 1> <inode> <device> <boot id>
// The first field is the format. The last three are the *place* where the file was written, which reveals a copied directory or a reboot.
#ifndef SLUICE_ENGINE_META_NODE_INCARNATION_H
#define SLUICE_ENGINE_META_NODE_INCARNATION_H

#include "engine/meta/meta.h"

struct incarnation_place {
    uint64_t inode, device; // of the metadata log's directory
    char boot[40];          // the kernel's boot id; "-": not known
};
struct incarnation {
    struct sl_uuid id; // zero: there is none
    // The registration's PreviousBrokerEpoch: the disks have every record that was acknowledged in that epoch. -1: no such epoch is
    // known.
    int64_t previous_epoch;
    bool whole; // the disks also have every record that this incarnation has acknowledged
    struct incarnation_place place;
};
enum { INCARNATION_TEXT_MAX = 160 };

// Both are pure. incarnation_print returns the length of the line. incarnation_parse takes a NUL-terminated text, and returns 0 or
// -EBADMSG.
size_t incarnation_print(const struct incarnation *x, char out[INCARNATION_TEXT_MAX]);
int incarnation_parse(const char *text, struct incarnation *out);

// Pure. Returns the incarnation for a run at the place `here`, after the stored incarnation `last`. `registered` is the metadata's
// registration of this node.id, or NULL. `clean_epoch` is the broker epoch of the last clean shutdown, or -1. If the result's id is zero,
// the caller has to draw a new one.
struct incarnation incarnation_next(const struct incarnation *last, const struct incarnation_place *here,
                                    const struct meta_broker *registered, int64_t clean_epoch);

// Both are pure. A run may end while its registration is in flight, so that the next run does not know the broker epoch that was
// assigned. The new id shows the succession instead: it is four random bytes, then the first twelve bytes of the last id, provided that
// no records were lost since. The metadata stores ids, so every controller can recognize an incarnation's three predecessors.
// incarnation_inherit builds such an id in `next`, which comes with a random one. incarnation_descends returns whether `from` is one of
// the three predecessors of `id`.
void incarnation_inherit(struct incarnation *next, const struct incarnation *last);
bool incarnation_descends(const struct sl_uuid *id, const struct sl_uuid *from);

// Call these in a fiber. They return 0 or -errno. The load also sets *here to the present place. If the file is missing, *last has no id
// and is `whole`; if the file is corrupt, *last has no id and is not `whole`.
int incarnation_load(const char *dir, struct incarnation *last, struct incarnation_place *here);
int incarnation_store(const char *dir, const struct incarnation *x);
// Fiber. For a directory that comes from a standalone broker or from Kafka: saves the epoch of its clean shutdown in the file, with an id
// of zero, before startup removes the record of that shutdown. Otherwise a crash before the first registration would count as a loss of
// records. Errors are ignored.
void incarnation_keep_clean_epoch(const char *dir, int64_t clean_epoch);

#endif
