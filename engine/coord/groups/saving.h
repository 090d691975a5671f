// The offsets that go with a deleted topic are saved for `sluice topic restore`: one file (groups_file.h) for each topic and broker.
//
// The coordinators add the offsets in the steps in which they drop them, and do not wait for the disk. So a crash may lose the file.
// The file names the coordinators that it covers, so a restore can tell which it knows nothing of. The reactor that is done last writes
// it for all of them, and only if there is an offset: a topic without any costs nothing on the disk.
// The coordinators' reactor.
#ifndef SLUICE_ENGINE_COORD_GROUPS_SAVING_H
#define SLUICE_ENGINE_COORD_GROUPS_SAVING_H

#include "engine/base/list.h"
#include "engine/coord/runtime/topics.h"
#include "proto/codec.h"

struct crt;
struct offset_part;
struct topic_save;

struct saving {
    struct crt *rt;
    struct topic_save **shared; // hash by id: what the broker's reactors have handed in, while some have not
    uint32_t reactors;          // that have a `struct saving`
    struct topic_save *fresh;   // hash by id: the topics that the current image has deleted
    struct list_node ready;     // complete ones; the first may be being written
    bool writing;
};

// `shared` is the same for all `reactors`, points to NULL at first, and outlives them.
void saving_init(struct saving *s, struct crt *rt, struct topic_save **shared, uint32_t reactors);
// Without I/O, after all reactors have ended and the coordinators have been destroyed.
void saving_destroy(struct saving *s);

// These two enclose the coordinators' look at a new image. `coordinators`: the partitions of __consumer_offsets.
void saving_begin(struct saving *s, const struct coord_topics *topics, int32_t coordinators);
void saving_end(struct saving *s);

// For a coordinator that has offsets of a topic which the image has deleted. NULL: they are not saved. `s` may be NULL.
struct topic_save *saving_join(struct saving *s, const struct sl_uuid *id);
// These accept NULL. `complete`: the coordinator has added all its offsets.
void saving_add(struct topic_save *t, struct kp_str group, const struct offset_part *p);
void saving_leave(struct topic_save *t, bool complete);

#endif
