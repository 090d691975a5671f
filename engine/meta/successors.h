// A broker with a slow disk learns from the controller's response that a leadership has ended, seconds before its own metadata
// log has that record. Until then the reactors get an amended copy of each image, which names the successor.
//
// An amendment only ever takes a leadership away from this broker. The controller's decisions, snapshots and the creation and deletion
// of logs use the original. The controller's reactor only. All functions panic on lack of memory.
#ifndef SLUICE_ENGINE_META_SUCCESSORS_H
#define SLUICE_ENGINE_META_SUCCESSORS_H

#include "engine/meta/meta.h"

struct image;
struct successors;

// This broker's leadership of a partition of `t` has ended. Of `next` the leader, the epochs and the ISR are copied, which have to be
// committed. If they do not name another replica in a later epoch, nothing is amended. *s may be NULL.
void successors_note(struct successors **s, const struct meta_topic *t, int32_t partition,
                     const struct meta_partition *next);
// Forgets what `img` shows already. Returns NULL if nothing is left, or else a copy with a version of its own. That points into
// `img`, and is freed with image_free. `s` may be NULL.
struct image *successors_amend(struct successors *s, const struct image *img);
void successors_free(struct successors *s); // NULL is allowed

#endif
