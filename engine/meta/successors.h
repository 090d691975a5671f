// A broker with a slow disk learns from the controller's response that it has lost a leadership, seconds before its own metadata log
// has that record. Until then the reactors get an *amended* copy of each metadata image, which names the new leader, the *successor*.
//
// An amendment only ever takes a leadership away from this broker. The controller's decisions, snapshots and the creation and deletion
// of logs use the original image. The controller's reactor only. All functions panic on lack of memory.
#ifndef SLUICE_ENGINE_META_SUCCESSORS_H
#define SLUICE_ENGINE_META_SUCCESSORS_H

#include "engine/meta/meta.h"

struct image;
struct successors;

// Notes that this broker's leadership of a partition of `t` has ended. Copies the leader, the epochs and the ISR from `next`, which
// must be committed. Does nothing unless they name another replica in a later epoch. Allocates *s if that is NULL.
void successors_note(struct successors **s, const struct meta_topic *t, int32_t partition,
                     const struct meta_partition *next);
// Drops the notes that `img` already shows. Returns NULL if none is left, or else an amended copy with a version of its own. The copy
// points into `img`, and is freed with image_free. `s` may be NULL.
struct image *successors_amend(struct successors *s, const struct image *img);
void successors_free(struct successors *s); // NULL is allowed

#endif
