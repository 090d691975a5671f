// Deleting topics and adding partitions to them, with upstream's checks and words.
#include "engine/meta/meta_private.h"
#include "engine/meta/tombstones.h"

#include "engine/base/must.h"
#include "engine/meta/capacity.h"
#include "engine/meta/guard_rails.h"
#include "engine/meta/registry_topic.h"
#include "engine/meta/replica_needs.h"
#include "proto/gen/remove_topic_record.h"

#include <stdio.h>
#include <stdlib.h>

// ---- deletion ---------------------------------------------------------------------------------------------
static void refuse(struct meta_delete_topic *t, int16_t error, const char *text)
{
    t->error = error;
    snprintf(t->message, sizeof(t->message), "%s", text);
}

static void find(struct meta *m, struct meta_delete_topic *t)
{
    struct topic_state *s =
        t->name ? state_find_name(m, t->name, (size_t)t->name_len) : state_find_id(m, &t->id);
    if (!s) {
        refuse(t, t->name ? KERR_UNKNOWN_TOPIC_OR_PARTITION : KERR_UNKNOWN_TOPIC_ID,
               t->name ? "This server does not host this topic-partition."
                       : "This server does not host this topic ID.");
    } else {
        t->out_id = s->id;
        snprintf(t->out_name, sizeof(t->out_name), "%s", s->name);
        if (s->frozen->config->registry)
            refuse(t, KERR_POLICY_VIOLATION, REGISTRY_TOPIC_PROTECTED);
        else
            t->error =
                guard_rails_check_deletion(m->image->pub.config, s->name, t->message, sizeof(t->message));
    }
}

// One topic by name and by id, which the handler cannot tell if it is newer than its image.
static void mark_twice(struct meta_delete_topic *a, struct meta_delete_topic *b)
{
    if (!sl_uuid_eq(&a->out_id, &b->out_id))
        return;
    const char *text = "The provided topic name maps to an ID that was already supplied.";
    refuse(a, KERR_INVALID_REQUEST, text);
    refuse(b, KERR_INVALID_REQUEST, text);
}

static void check(struct meta *m, struct meta_delete *d)
{
    for (uint32_t i = 0; i < d->n; i++) {
        struct meta_delete_topic *t = &d->topics[i];
        t->error = KERR_NONE;
        t->message[0] = t->out_name[0] = 0;
        memset(&t->out_id, 0, sizeof(t->out_id));
        if (!meta_active(m))
            refuse(t, KERR_NOT_CONTROLLER, meta_inactive_why(m));
        else
            find(m, t);
    }
    for (uint32_t i = 0; i < d->n; i++)
        for (uint32_t k = i + 1; k < d->n && !sl_uuid_is_zero(&d->topics[i].out_id); k++)
            mark_twice(&d->topics[i], &d->topics[k]);
}

// The removals are in the log: the shards forget the partitions, and then everybody.
static void drop_deleted(struct meta *m, struct meta_delete *d, const uint32_t *parts)
{
    struct meta_drop run = {.m = m};
    (void)tombstones_save(m); // on a full disk the deletion goes on, and the record stays
    for (uint32_t i = 0; i < d->n; i++)
        if (parts[i])
            BACKEND_CALL(m, drop_topic, &run, &d->topics[i].out_id, parts[i], &d->topics[i].error);
    meta_drop_wait(&run);
    tombstones_save_holds(m);
    for (uint32_t i = 0; i < d->n; i++)
        if (parts[i] && d->topics[i].error)
            refuse(&d->topics[i], d->topics[i].error,
                   "The topic was deleted, but some of its files could not be removed.");
    meta_publish(m);
}

void op_delete_topics(struct meta *m, struct meta_delete *d)
{
    struct recs rs;
    uint32_t *parts = calloc(d->n + 1, sizeof(*parts)); // of those that are deleted
    if (!parts)
        sl_panic("meta: out of memory for a deletion");
    recs_init(&rs);
    check(m, d);
    for (uint32_t i = 0; i < d->n; i++) {
        if (d->topics[i].error)
            continue;
        struct kp_remove_topic_record r = {.topic_id = d->topics[i].out_id};
        uint32_t n = state_find_id(m, &r.topic_id)->frozen->partitions_n;
        if (mutations_count(m, &d->quota, n)) {
            refuse(&d->topics[i], KERR_THROTTLING_QUOTA_EXCEEDED, "");
            continue;
        }
        parts[i] = n;
        recs_add(&rs, REC_REMOVE_TOPIC, 0, &r);
    }
    int rc = meta_append(m, &rs, true);
    for (uint32_t i = 0; i < d->n && rc; i++)
        if (!d->topics[i].error)
            refuse(&d->topics[i], meta_error_of(rc), "The metadata log could not be written.");
    if (rs.n && !rc)
        drop_deleted(m, d, parts);
    recs_free(&rs);
    free(parts);
}

// ---- more partitions --------------------------------------------------------------------------------------
static void refuse_grow(struct meta_grow_topic *t, int16_t error, const char *text)
{
    t->error = error;
    snprintf(t->message, sizeof(t->message), "%s", text);
}

static int16_t check_count(struct meta_grow_topic *t, int32_t have)
{
    int64_t more = (int64_t)t->count - have;
    if (more == 0)
        snprintf(t->message, sizeof(t->message), "Topic already has %d partition(s).", have);
    else if (more < 0)
        snprintf(t->message, sizeof(t->message),
                 "The topic %.*s currently has %d partition(s); %d would not be an increase.", t->name_len,
                 t->name, have, t->count);
    if (more <= 0)
        return t->error = KERR_INVALID_PARTITIONS;
    if (t->has_assignments && t->assignments_n != (uint64_t)more) {
        snprintf(t->message, sizeof(t->message),
                 "Attempted to add %lld additional partition(s), but only %u assignment(s) were specified.",
                 (long long)more, t->assignments_n);
        return t->error = KERR_INVALID_REPLICA_ASSIGNMENT;
    }
    return KERR_NONE;
}

static void add_directories(struct meta *m, const struct meta_grow *g, const uint32_t *had, struct recs *rs)
{
    struct placing pl;
    dirs_count(m, &pl);
    for (uint32_t i = 0; i < g->n && !g->validate_only; i++) {
        const struct meta_grow_topic *t = &g->topics[i];
        const struct topic_state *s =
            t->error ? NULL : state_find_name(m, t->name, (size_t)SL_MAX(t->name_len, 0));
        for (int32_t p = (int32_t)had[i]; s && p < t->count; p++)
            BACKEND_CALL(m, place, m, rs, &pl, &s->id, kp_str_of(s->name), p);
    }
}

static const int32_t *join_assignments(const struct meta_grow_topic *t, size_t factor, struct recs *rs)
{
    int32_t *all = must_array(&rs->arena, t->assignments_n * factor, sizeof(*all));
    for (uint32_t i = 0; i < t->assignments_n; i++)
        memcpy(all + i * factor, t->assignments[i], factor * sizeof(*all));
    return all;
}

static void grow_one(struct meta *m, struct meta_grow *g, struct meta_grow_topic *t, struct recs *rs,
                     struct placer **pl)
{
    struct topic_state *s = state_find_name(m, t->name, (size_t)SL_MAX(t->name_len, 0));
    if (!s) {
        refuse_grow(t, KERR_UNKNOWN_TOPIC_OR_PARTITION, ""); // upstream gives no text here
        return;
    }
    if (s->frozen->config->registry) {
        refuse_grow(t, KERR_POLICY_VIOLATION, REGISTRY_TOPIC_PROTECTED);
        return;
    }
    int32_t have = (int32_t)s->frozen->partitions_n;
    if (check_count(t, have))
        return;
    int32_t factor = (int32_t)(s->frozen->partitions[0].replicas_n - s->frozen->partitions[0].removing_n);
    unsigned needs = replica_needs(s->frozen->config);
    for (uint32_t i = 0; t->has_assignments && i < t->assignments_n && !t->error; i++)
        t->error = assignment_check(m, t->assignments[i], t->assignment_n[i], factor, have + (int32_t)i,
                                    needs, t->message, sizeof(t->message));
    if (!t->error && !t->has_assignments)
        t->error = replication_check(m, (int16_t)factor, needs, t->message, sizeof(t->message));
    if (!t->error)
        t->error =
            guard_rails_check_partitions(m->image->pub.config, t->count, t->message, sizeof(t->message));
    if (!t->error)
        t->error =
            guard_rails_check_replication(m->image->pub.config, factor, t->message, sizeof(t->message));
    if (!t->error && mutations_count(m, &g->quota, (uint32_t)(t->count - have)))
        refuse_grow(t, KERR_THROTTLING_QUOTA_EXCEEDED, "");
    if (t->error)
        return;
    uint32_t more = (uint32_t)(t->count - have);
    const int32_t *replicas = t->has_assignments
                                  ? join_assignments(t, (size_t)factor, rs)
                                  : replicas_choose(m, rs, pl, s->frozen, more, (uint32_t)factor, needs);
    struct capacity_growth growth = {.topic_name_len = s->name_len,
                                     .partitions = more,
                                     .replicas = replicas,
                                     .replicas_n = (size_t)more * (size_t)factor};
    t->error = capacity_admit(m, rs, growth, t->message, sizeof(t->message));
    for (int32_t i = 0; i < t->count - have && !t->error && !g->validate_only; i++)
        recs_add_partition(m, rs, &s->id, have + i, replicas + (ptrdiff_t)i * factor, factor);
}

static void note_unopened(struct meta *m, struct meta_grow_topic *t)
{
    const struct topic_state *s = state_find_name(m, t->name, (size_t)t->name_len);
    refuse_grow(t, t->error, "The partitions were created, but could not be opened yet.");
    if (s)
        BACKEND_CALL(m, open_later, m, &s->id);
}

static void open_grown(struct meta *m, struct meta_grow *g, uint32_t *had)
{
    struct meta_open run = {.m = m};
    meta_publish_begin(m);
    for (uint32_t i = 0; i < g->n; i++) {
        struct meta_grow_topic *t = &g->topics[i];
        if (t->error)
            had[i] = 0; // it has not grown
        else
            BACKEND_CALL(m, open_topic, &run, state_find_name(m, t->name, (size_t)t->name_len)->frozen,
                         had[i], &t->error);
    }
    meta_open_wait(&run);
    for (uint32_t i = 0; i < g->n; i++)
        if (g->topics[i].error && had[i])
            note_unopened(m, &g->topics[i]);
    meta_publish_end(m);
}

void op_create_partitions(struct meta *m, struct meta_grow *g)
{
    struct recs rs;
    struct placer *pl = NULL;
    uint32_t *had = calloc(g->n + 1, sizeof(*had));
    if (!had)
        sl_panic("meta: out of memory for new partitions");
    recs_init(&rs);
    int64_t added = 0;
    for (uint32_t i = 0; i < g->n; i++) {
        struct meta_grow_topic *t = &g->topics[i];
        const struct topic_state *s = state_find_name(m, t->name, (size_t)SL_MAX(t->name_len, 0));
        t->error = KERR_NONE;
        t->message[0] = 0;
        had[i] = s ? s->frozen->partitions_n : 0;
        added += s ? SL_MAX((int64_t)t->count - had[i], (int64_t)0) : 0;
    }
    for (uint32_t i = 0; i < g->n; i++) {
        struct meta_grow_topic *t = &g->topics[i];
        if (!meta_active(m))
            refuse_grow(t, KERR_NOT_CONTROLLER, meta_inactive_why(m));
        else if (added > MAX_RECORDS_PER_OP)
            refuse_grow(t, KERR_POLICY_VIOLATION,
                        "Excessively large number of additional partitions per request.");
        else
            grow_one(m, g, t, &rs, &pl);
    }
    if (rs.n || rs.rc) {
        add_directories(m, g, had, &rs);
        int rc = meta_append(m, &rs, true);
        for (uint32_t i = 0; i < g->n && rc; i++)
            if (!g->topics[i].error)
                refuse_grow(&g->topics[i], meta_error_of(rc), "The metadata log could not be written.");
        if (!rc)
            open_grown(m, g, had);
    }
    recs_free(&rs);
    free(had);
}
