// The files of share groups share these declarations; see share.h.
//
// An operation changes the state and emits the records that say so. They may lie in several batches, so their order is one in
// which every prefix is a sound group: a new epoch before its cause, a target's epoch behind its members.
#ifndef SLUICE_ENGINE_COORD_SHARE_SHARE_PRIVATE_H
#define SLUICE_ENGINE_COORD_SHARE_SHARE_PRIVATE_H

#include "engine/base/must.h"
#include "engine/coord/modern/modern.h"
#include "engine/coord/share/share.h"
#include "proto/gen/share_group_member_metadata_value.h"

typedef struct kp_share_group_member_metadata_value sg_meta; // topics sorted and distinct

struct sg_member {
    UT_hash_handle hh; // by id
    struct sg *sg;
    char *id;
    sg_meta *meta; // in one piece
    size_t meta_size;
    int32_t epoch, previous_epoch;
    struct cg_parts assigned, target;
    struct coord_timer session;
};

struct sg {
    struct groups *gs;
    struct group *group;
    int32_t epoch, target_epoch;
    int64_t target_ms; // wall clock; 0: the next target need not wait
    uint64_t hash;     // of its topics
    uint64_t image;    // at which the hash held and all their partitions had state; 0: look again
    struct sg_member *members;
    struct cg_parts initializing, initialized;
    struct cg_parts deleting; // topics, each as its partition 0
    int32_t work_epoch;       // of the work that is out; 0: none
    uint64_t work_until;      // ns: when it counts as lost
};

static inline struct sg *sg_of(const struct group *g)
{
    return g && g->type == &group_share_type ? (struct sg *)g->state : NULL;
}

// Memory until the end of the operation.
static inline struct arena *sg_scratch(const struct sg *s)
{
    return &s->gs->x->sink.arena;
}

// A set as a message has it: `list` and `list_n`, of structs with topic_id and partitions, in the arena.
#define SG_PARTS_PUT(arena, list, set)                                                                       \
    do {                                                                                                     \
        (list) = must_array((arena), (set)->n, sizeof(*(list)));                                             \
        list##_n = 0;                                                                                        \
        for (uint32_t from_, to_ = 0; cg_parts_next_topic((set), &from_, &to_); list##_n++) {                \
            (list)[list##_n].topic_id = (set)->v[from_].topic;                                               \
            (list)[list##_n].partitions = sg_numbers((arena), (set)->v + from_, to_ - from_);                \
            (list)[list##_n].partitions_n = (int32_t)(to_ - from_);                                          \
        }                                                                                                    \
    } while (0)
int32_t *sg_numbers(struct arena *a, const struct cg_part *v, uint32_t n);

// ---- group.c ---------------------------------------------------------------------------------------------------------
struct sg *sg_new(struct groups *gs, struct group *g);
// The request's group; NULL: there is none, or one of another kind, and the request is answered. A group that is made has
// its first record emitted.
struct sg *sg_for(struct groups *gs, struct coord_req *q, bool make);
// The request for which sg_for has made the group is refused: frees the group, and takes its records back.
void sg_unmake(struct sg *s);
struct sg_member *sg_member(struct sg *s, struct kp_str id, bool make);
void sg_member_free(struct sg_member *m);
void sg_set_meta(struct sg_member *m, const sg_meta *meta);                    // copies
void sg_keep(struct sg *s, struct cg_parts *keep, const struct cg_parts *set); // copies; NULL: empties
// What its members subscribe to, sorted, as scratch.
uint32_t sg_topics(const struct sg *s, struct kp_str **names);
// Of a topic; "" if it is gone.
struct kp_str sg_topic_name(const struct sg *s, const struct sl_uuid *id);
// Raises the epoch, for the members and topics as they are now, and emits it.
void sg_bump(struct sg *s);

// ---- heartbeat.c -----------------------------------------------------------------------------------------------------
void sg_session_renew(struct sg_member *m);

// ---- records.c -------------------------------------------------------------------------------------------------------
// Whether the value of one of the group's records may have so many bytes. False is logged.
bool sg_record_fits(const struct groups *gs, struct kp_str group, int64_t bytes);
void sg_emit_epoch(struct sg *s);
void sg_emit_target_epoch(struct sg *s);
void sg_emit_partitions(struct sg *s);
void sg_emit_member(struct sg_member *m);
void sg_emit_target(struct sg_member *m);
void sg_emit_current(struct sg_member *m);
void sg_emit_gone(struct sg *s, struct kp_str member);
void sg_tombstones(struct groups *gs, struct group *g);

// ---- work.c ----------------------------------------------------------------------------------------------------------
bool sg_busy(const struct sg *s);
// Whether all partitions of these topics have state. If not, and `may`, q->work may be set. `old_epoch` is the group's when the
// request began.
bool sg_initialize(struct sg *s, struct coord_req *q, const struct kp_str *names, uint32_t n, bool may,
                   int32_t old_epoch);
void sg_image(struct groups *gs, struct group *g); // forgets deleted topics

#endif
