// This file implements `sluice mirror restart`, which discards a copy so that the copier fills it again. It deletes the mirror topic,
// creates an empty one with the same settings, and removes the old topic's records from the state topic. If the topic was promoted and
// then deleted, only those records are removed, which lets the copier mirror it again.
//
// An ordinary topic is refused with -EINVAL, and stays as it is. If the creation fails after the deletion, the error is returned, and the
// copier creates the missing topic with the source's settings.
#include "engine/base/must.h"
#include "tools/mirror/session_private.h"

// Reads a mirror topic's id, and describes its replacement in `out`. That keeps the topic's own settings, such as tiering. It gets one
// partition, since a new topic at the source may have fewer; the copier adds the rest. Returns -ESRCH if there is no such topic.
static int describe(struct client *target, const char *name, struct arena *a, struct sl_uuid *id,
                    struct mirror_new_topic *out)
{
    struct mirror_names names = {.v = &name, .n = 1};
    struct kp_metadata_response m;
    config_list now;
    int rc = mirror_metadata(target, (struct client_to){0}, &names, &m, a);
    if (!rc)
        rc = mirror_describe(target, &names, &now, a);
    if (rc)
        return rc;
    const mirror_topic_metadata *t = mirror_find_topic(&m, name);
    if (!t)
        return -ESRCH;
    if (t->error_code || now.error_code)
        return mirror_refused(target, "describing topic", name,
                              (int16_t)(t->error_code ? t->error_code : now.error_code), KP_STR_NULL);
    if (!mirror_find_setting(&now, MIRROR_TOPIC_KEY) || t->partitions_n < 1)
        return client_fail(target, -EINVAL, "topic %s is not a mirror topic, and stays as it is", name);
    struct client_setting *own = must_array(a, (size_t)now.configs_n, sizeof(*own));
    *id = t->topic_id;
    *out = (struct mirror_new_topic){
        .name = name, .partitions = 1, .replicas = (int16_t)t->partitions->replica_nodes_n, .settings = own};
    for (const config_entry *v = now.configs; v < now.configs + now.configs_n; v++)
        if (mirror_setting_is_own(v) && v->value.n >= 0)
            own[out->settings_n++] = (struct client_setting){arena_text(a, "%.*s", v->name.n, v->name.p),
                                                             arena_text(a, "%.*s", v->value.n, v->value.p)};
    return 0;
}

static int drop_records(struct state *state, const struct sl_uuid *id, struct arena *a)
{
    static const char *const kinds[] = {"pin",     "stop",     "missed",   "acknowledged", "held",
                                        "fetched", "returned", "failback", "offsets",      "moved",
                                        "placed",  "cut",      "insync"};
    struct state_changes changes = {.arena = a};
    for (size_t i = 0; i < SL_ARRAY_LEN(kinds); i++)
        mirror_state_drop(state, &changes, mirror_key(a, kinds[i], id, NULL));
    return mirror_state_write(state, &changes);
}

// Removes the records of a promoted topic that was deleted. Its record cut/, which marks the promotion, is what keeps the copier from
// creating the topic again.
static int forget_promotion(struct state *state, const char *topic, struct arena *a)
{
    struct sl_uuid id;
    int rc = mirror_state_load(state);
    if (rc && rc != -ENOENT)
        return rc;
    if (!mirror_copy_read(a, mirror_state_get(state, arena_text(a, "copy/%s", topic)), &id) ||
        !mirror_state_get(state, mirror_key(a, "cut", &id, NULL)))
        return client_fail(state->client, -ENOENT, "the target has no topic %s", topic);
    return drop_records(state, &id, a);
}

// The topic is created again at once, before a consumer's auto-creation can take the name. The copier may be even quicker, so -EEXIST
// counts as success.
static int restart(struct state *state, const char *topic, struct arena *a)
{
    struct mirror_new_topic t;
    struct sl_uuid id;
    int rc = describe(state->client, topic, a, &id, &t);
    if (rc == -ESRCH)
        return forget_promotion(state, topic, a);
    if (!rc)
        rc = mirror_delete_topic(state->client, topic, &id);
    if (!rc)
        rc = mirror_create_topic(state->client, &t, false);
    if (rc && rc != -EEXIST)
        return rc;
    if (!mirror_state_load(state))
        (void)drop_records(state, &id, a); // the records apply to no topic now, so a failure does no harm
    return 0;
}

int mirror_restart(struct client *target, const char *topic)
{
    struct state state;
    struct arena a;
    arena_init(&a, 0);
    mirror_state_init(&state, target);
    int rc = restart(&state, topic, &a);
    mirror_state_free(&state);
    arena_free(&a);
    return rc;
}
