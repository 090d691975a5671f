// Finishes the topic deletions that a crash of a standalone broker has interrupted (deletions.h).
//
// While the broker runs, deletions_mark_end appends a NoOpRecord after each request that has deleted a topic. So a deletion is finished
// if any batch follows it. While the metadata log is loaded, deletions_note copies each removed topic, and every later batch discards the
// copies (deletions_forget). What is left at the log's end is unfinished. Recovery opens the logs of those topics, and deletions_finish
// deletes them. A log that cannot be removed is logged by its shard, and does not fail the startup.
#include "engine/meta/standalone/deletions.h"

#include "engine/base/canary.h"
#include "engine/base/must.h"
#include "engine/meta/standalone/standalone_private.h"
#include "engine/meta/tombstones.h"
#include "proto/gen/no_op_record.h"

// A copy of a topic as it was before its removal.
struct deletion {
    struct deletion *next;
    struct arena arena; // holds all that `topic` points to, except `config`
    struct meta_topic topic;
    struct topic_config config; // filled in by deletions_resolve
};

static const char *copy_text(struct deletion *d, const char *text)
{
    return text ? memcpy(must_array(&d->arena, strlen(text) + 1, 1), text, strlen(text) + 1) : NULL;
}

void deletions_note(struct meta *m, const struct sl_uuid *topic)
{
    if (m->standalone->adopted) { // loading is over, so a request is deleting the topic
        m->standalone->has_deleted = true;
        return;
    }
    struct topic_state *s = state_find_id(m, topic);
    const struct draft *last = must_have(state_draft(m, s));
    struct deletion *d = must_calloc(1, sizeof(*d));
    arena_init(&d->arena, 0);
    struct meta_config_entry *configs = must_array(&d->arena, last->configs_n, sizeof(*configs));
    for (uint32_t i = 0; i < last->configs_n; i++)
        configs[i] = (struct meta_config_entry){.key = copy_text(d, last->configs[i].key),
                                                .value = copy_text(d, last->configs[i].value)};
    d->topic =
        (struct meta_topic){.id = s->id,
                            .name = copy_text(d, s->name),
                            .name_len = s->name_len,
                            .partitions = must_array(&d->arena, last->parts_n, sizeof(struct meta_partition)),
                            .partitions_n = last->parts_n,
                            .configs = configs,
                            .configs_n = last->configs_n,
                            .config = &d->config};
    d->next = m->standalone->deletions;
    m->standalone->deletions = d;
}

void deletions_forget(struct meta *m)
{
    for (struct deletion *d; (d = m->standalone->deletions);) {
        m->standalone->deletions = d->next;
        arena_free(&d->arena);
        free(d);
    }
}

void deletions_resolve(struct meta *m)
{
    for (struct deletion *d = m->standalone->deletions; d; d = d->next)
        meta_resolve_config(m, d->topic.configs, d->topic.configs_n, d->topic.name, &d->config);
}

const struct meta_topic *meta_unfinished_deletion(const struct meta *m, const char *name, size_t len)
{
    for (const struct deletion *d = m->standalone->deletions; d; d = d->next)
        if (d->topic.name_len == len && !memcmp(d->topic.name, name, len))
            return &d->topic;
    return NULL;
}

void deletions_finish(struct meta *m)
{
    struct meta_drop run = {.m = m};
    int16_t ignored = 0; // the shard logs what it cannot remove
    if (!m->standalone->deletions)
        return;
    (void)tombstones_save(m);
    for (const struct deletion *d = m->standalone->deletions; d; d = d->next)
        meta_drop_topic(&run, &d->topic.id, d->topic.partitions_n, &ignored);
    meta_drop_wait(&run);
    tombstones_save_holds(m);
    deletions_forget(m);
}

// A failure of the append is ignored, because any later record shows the end of the deletion as well.
void deletions_mark_end(struct meta *m)
{
    struct recs rs;
    if (!m->standalone->has_deleted || SL_CANARY(OLD_DELETION_REPEATED))
        return;
    m->standalone->has_deleted = false;
    recs_init(&rs);
    recs_add(&rs, REC_NO_OP, 0, &(struct kp_no_op_record){0});
    (void)meta_append(m, &rs, true);
    recs_free(&rs);
}
