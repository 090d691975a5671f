// Gives recovery the topic ids and replica sets in the node's own metadata log, before that log is applied (stored_topics.h).
//
// The first lookup scans the newest snapshot and the log after it. It decodes only TopicRecord, PartitionRecord and
// PartitionChangeRecord, and keeps the latest values in tables (`struct points` maps a name and a partition to a number). Records that
// cannot be decoded are skipped. A read error is remembered, and every lookup then finds nothing.
#include "engine/meta/node/stored_topics.h"

#include "engine/base/must.h"
#include "engine/log/format/textfiles.h"
#include "engine/meta/node/node_private.h"
#include "engine/raft/peek.h"
#include "proto/gen/partition_change_record.h"
#include "proto/gen/partition_record.h"
#include "proto/gen/topic_record.h"

#include <stdio.h>

bool stored_record_decode(const uint8_t *p, size_t n, uint8_t type, void *out, struct arena *arena)
{
    enum { HEADER_BYTES = 3 }; // frame version, type and version
    if (n < HEADER_BYTES || p[0] != 1 || p[1] != type)
        return false;
    const struct kp_message *k = kp_message_find(KP_KIND_METADATA, type);
    return p[2] >= k->min && p[2] <= k->max &&
           k->decode(out, p + HEADER_BYTES, n - HEADER_BYTES, p[2], arena) >= 0;
}

// Stores how many brokers other than this one are in `ids`. A null array (n < 0) means that the record leaves the set unchanged.
static void note_set(const struct stored_topics *all, struct points *set, const struct sl_uuid *topic,
                     int32_t partition, const int32_t *ids, int32_t n)
{
    char text[SL_UUID_TEXT_LEN + 1];
    sl_uuid_to_text(topic, text);
    if (n >= 0)
        points_set(set, text, partition, n - meta_ids_have(ids, (uint32_t)n, all->node_id));
}

#define NOTE_SETS(all, r)                                                                                    \
    (note_set(all, &(all)->replicas, &(r).topic_id, (r).partition_id, (r).replicas, (r).replicas_n),         \
     note_set(all, &(all)->isr, &(r).topic_id, (r).partition_id, (r).isr, (r).isr_n),                        \
     note_set(all, &(all)->elr, &(r).topic_id, (r).partition_id, (r).eligible_leader_replicas,               \
              (r).eligible_leader_replicas_n))

static void on_record(void *arg, const uint8_t *p, size_t n, bool in_snapshot)
{
    struct stored_topics *all = arg;
    struct kp_topic_record r;
    struct kp_partition_record part;
    struct kp_partition_change_record change;
    struct arena arena;
    char name[TEXT_TOPIC_MAX + 1];
    arena_init(&arena, 0);
    if (stored_record_decode(p, n, REC_TOPIC, &r, &arena)) {
        (void)snprintf(name, sizeof(name), "%.*s", r.name.n, r.name.p);
        MUST_ROOM(all->ids, all->n, all->cap);
        all->ids[all->n] = r.topic_id;
        points_set(&all->places, name, 0, all->n++);
    }
    if (stored_record_decode(p, n, REC_PARTITION, &part, &arena))
        NOTE_SETS(all, part);
    if (stored_record_decode(p, n, REC_PARTITION_CHANGE, &change, &arena))
        NOTE_SETS(all, change);
    arena_free(&arena);
}

int stored_topics_find(struct stored_topics *all, struct meta *m, const char *name, struct sl_uuid *id)
{
    all->node_id = m->id.node_id;
    if (!all->loaded)
        all->error = raft_peek(m->node->raft, on_record, all);
    all->loaded = true;
    int64_t at = all->error ? -1 : points_find(&all->places, name, 0);
    *id = at < 0 ? (struct sl_uuid){0} : all->ids[at];
    return all->error;
}

// Returns how many other brokers the partition has in `set`, or -1 if that is not known.
static int64_t others_in(const struct points *set, struct stored_topics *all, struct meta *m,
                         const char *name, int32_t partition)
{
    char text[SL_UUID_TEXT_LEN + 1];
    struct sl_uuid id;
    (void)stored_topics_find(all, m, name, &id);
    sl_uuid_to_text(&id, text);
    return points_find(set, text, partition);
}

bool stored_topics_is_sole(struct stored_topics *all, struct meta *m, const char *name, int32_t partition)
{
    return !others_in(&all->replicas, all, m, name, partition);
}

bool stored_topics_is_last(struct stored_topics *all, struct meta *m, const char *name, int32_t partition)
{
    return !others_in(&all->isr, all, m, name, partition) &&
           others_in(&all->elr, all, m, name, partition) <= 0;
}

void stored_topics_free(struct stored_topics *all)
{
    points_free(&all->places);
    points_free(&all->replicas);
    points_free(&all->isr);
    points_free(&all->elr);
    free(all->ids);
    *all = (struct stored_topics){0};
}
