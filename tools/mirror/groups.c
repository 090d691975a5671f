// This file lists the consumer groups that a mirror selects, and saves their offsets at the source in the state topic, as records
// offsets/ID/GROUP. They are committed on the target only by a move or a promotion (move.c).
//
// Listing asks all brokers at once, and adds the groups that the configuration names. It fails with -EAGAIN if a broker fails, or if a
// partition of __consumer_offsets has no leader or is changing it, because groups could then be missing unnoticed.
//
// Saving fetches the groups' offsets, and writes the records that have changed. It deletes a record only if the group's coordinator has
// responded without those offsets. It changes nothing for a topic that the source has deleted or recreated. If a group fails, none of its
// records is deleted, and the other groups are still saved.
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/client/pipeline.h"
#include "tools/mirror/offsets.h"
#include "tools/mirror/session_private.h"
#include "proto/gen/keys.h"
#include "proto/gen/list_groups_request.h"
#include "proto/gen/list_groups_response.h"

// ---- which groups ----------------------------------------------------------------------------------------------------
bool mirror_selects_group(const struct mirror_config *cfg, const char *name)
{
    return mirror_list_has(cfg->groups, name) && !mirror_list_has(cfg->groups_exclude, name);
}

void mirror_groups_add(struct mirror_groups *groups, struct mirror_group g, struct arena *a)
{
    uint32_t lo = 0, hi = groups->n;
    while (lo < hi) {
        uint32_t mid = (lo + hi) / 2;
        int order = strcmp(groups->v[mid].name, g.name);
        if (!order)
            return;
        if (order < 0)
            lo = mid + 1;
        else
            hi = mid;
    }
    MUST_ARENA_ROOM(a, groups->v, groups->n, groups->cap);
    memmove(&groups->v[lo + 1], &groups->v[lo], (groups->n++ - lo) * sizeof(g));
    g.name = arena_text(a, "%s", g.name);
    groups->v[lo] = g;
}

static struct mirror_group *find_group(const struct mirror_groups *groups, const char *name)
{
    return groups->n ? bsearch(&name, groups->v, groups->n, sizeof(*groups->v), sl_compare_text) : NULL;
}

static struct mirror_group_offsets *requests_for(const struct mirror_groups *groups, struct arena *a)
{
    struct mirror_group_offsets *v = must_array(a, groups->n, sizeof(*v));
    for (uint32_t i = 0; i < groups->n; i++)
        v[i] =
            (struct mirror_group_offsets){.name = groups->v[i].name, .coordinator = groups->v[i].coordinator};
    return v;
}

// One listing of a cluster's groups.
struct listing {
    struct client *client;
    const struct mirror_config *cfg;
    struct arena *arena;
    struct mirror_groups *groups;   // the result
    struct mirror_groups stateless; // groups whose state no broker has listed; before Kafka 2.6, all
    const mirror_topic_metadata *coordinators; // the metadata of __consumer_offsets; NULL: not known
    const char *failure;                       // why the list may be incomplete; NULL: it is complete
};

struct broker_listing {
    struct listing *of;
    int32_t node;
};

static const char OFFSETS_TOPIC[] = "__consumer_offsets";

// Reads the metadata of __consumer_offsets. *out is NULL if the topic does not exist, or the user may not describe it.
static int describe_coordinators(struct listing *l, struct client_to to, struct kp_metadata_response *m,
                                 const mirror_topic_metadata **out)
{
    const char *name = OFFSETS_TOPIC;
    int rc = mirror_metadata(l->client, to, &(struct mirror_names){.v = &name, .n = 1}, m, l->arena);
    const mirror_topic_metadata *t = rc ? NULL : mirror_find_topic(m, name);
    *out = t && t->partitions_n > 0 ? t : NULL;
    return rc;
}

// ListGroups has no error for a partition of __consumer_offsets that the broker does not lead yet, or no longer. So before and after that
// request, the broker's own metadata must confirm the leaderships that are expected of it.
static int confirm_coordinator(struct listing *l, struct client_to to)
{
    struct kp_metadata_response m;
    const mirror_topic_metadata *all = l->coordinators, *own;
    if (!all)
        return 0;
    int rc = describe_coordinators(l, to, &m, &own);
    for (int32_t i = 0; !rc && i < all->partitions_n; i++) {
        bool same = own && i < own->partitions_n && own->partitions[i].leader_id == to.node &&
                    own->partitions[i].leader_epoch == all->partitions[i].leader_epoch;
        if (all->partitions[i].leader_id == to.node && !same)
            rc = client_fail(l->client, -EAGAIN, "listing groups: the leader of %s-%d is changing",
                             OFFSETS_TOPIC, i);
    }
    return rc;
}

// Notes a failure if a partition of __consumer_offsets has no live leader, since no broker would list its groups.
static void require_coordinators(struct listing *l, const struct kp_metadata_response *m)
{
    for (int32_t i = 0; l->coordinators && i < l->coordinators->partitions_n; i++) {
        int32_t b = 0;
        while (b < m->brokers_n && m->brokers[b].node_id != l->coordinators->partitions[i].leader_id)
            b++;
        if (b == m->brokers_n)
            l->failure = arena_text(l->arena, "listing groups: %s-%d has no leader", OFFSETS_TOPIC, i);
    }
}

static void list_at(void *item)
{
    const struct broker_listing *broker = item;
    struct listing *l = broker->of;
    struct kp_list_groups_request req = {0};
    struct kp_list_groups_response resp;
    struct client_to to = {.route = CLIENT_NODE, .node = broker->node, .no_retry = true};
    int rc = confirm_coordinator(l, to);
    if (!rc)
        rc = client_ask(l->client, to, KEY_LIST_GROUPS, &req, &resp, l->arena);
    for (int32_t i = 0; !rc && i < resp.groups_n; i++) {
        const struct kp_list_groups_response_listed_group *g = &resp.groups[i];
        const char *name = must_have(arena_strndup(l->arena, g->group_id.p, (size_t)g->group_id.n));
        bool active = g->group_state.n > 0 && !kp_str_eq(g->group_state, KP_STR_LIT("Empty")) &&
                      !kp_str_eq(g->group_state, KP_STR_LIT("Dead"));
        if (!kp_str_eq(g->protocol_type, KP_STR_LIT("share")) && mirror_selects_group(l->cfg, name))
            mirror_groups_add(g->group_state.n > 0 ? l->groups : &l->stateless,
                              (struct mirror_group){name, broker->node, active}, l->arena);
    }
    if (!rc && resp.error_code)
        rc = mirror_refused(l->client, "listing", "groups", resp.error_code, KP_STR_NULL);
    if (!rc)
        rc = confirm_coordinator(l, to);
    if (rc)
        l->failure = arena_text(l->arena, "%s", client_error(l->client));
}

// Adds the groups that are configured by their exact name. Kafka does not list a group that the user may not describe, and some services
// do not list idle groups.
static void add_named(struct listing *l)
{
    const char *list = l->cfg->groups, *begin, *end;
    while (mirror_list_next(&list, &begin, &end)) {
        const char *name = must_have(arena_strndup(l->arena, begin, (size_t)(end - begin)));
        if (!strchr(name, '*') && mirror_selects_group(l->cfg, name) && !find_group(l->groups, name))
            mirror_groups_add(&l->stateless, (struct mirror_group){name, -1, false}, l->arena);
    }
}

// Adds the groups whose state is not known to the result. With `members`, DescribeGroups first finds out whether they have members.
static void add_stateless(struct listing *l, bool members)
{
    struct mirror_group_offsets *v = requests_for(&l->stateless, l->arena);
    if (members)
        (void)mirror_groups_describe(l->client, v, l->stateless.n, l->arena);
    for (uint32_t i = 0; i < l->stateless.n; i++) {
        // Reading the group's offsets needs the same right, and reports its lack for that group alone.
        if (v[i].rc && v[i].rc != -EACCES && v[i].error != KERR_GROUP_ID_NOT_FOUND)
            l->failure = v[i].message;
        mirror_groups_add(l->groups, (struct mirror_group){v[i].name, v[i].coordinator, v[i].has_members},
                          l->arena);
    }
}

int mirror_groups_of(struct client *c, const struct mirror_config *cfg, bool members,
                     struct mirror_groups *groups, struct arena *a)
{
    struct listing l = {.client = c, .cfg = cfg, .arena = a, .groups = groups};
    struct kp_metadata_response m;
    if (!cfg->groups || !*cfg->groups)
        return 0;
    int rc = describe_coordinators(&l, (struct client_to){0}, &m, &l.coordinators);
    if (rc)
        return rc;
    require_coordinators(&l, &m);
    struct broker_listing *brokers = must_array(a, (size_t)m.brokers_n, sizeof(*brokers));
    for (int32_t i = 0; i < m.brokers_n; i++)
        brokers[i] = (struct broker_listing){&l, m.brokers[i].node_id};
    client_each_at_once(list_at, brokers, (uint32_t)m.brokers_n, sizeof(*brokers));
    add_named(&l);
    add_stateless(&l, members);
    return l.failure ? client_fail(c, -EAGAIN, "%s", l.failure) : 0;
}

// The keys of the saved offsets: "offsets/ID/GROUP".
enum { ID_AT = sizeof("offsets/") - 1, GROUP_AT = ID_AT + SL_UUID_TEXT_LEN + 1 };

// The topic that such a key is about, or NULL.
static const struct mirror_saved_topic *topic_of_key(const struct mirror_saving *what, const char *key)
{
    struct sl_uuid id;
    if (strlen(key) < GROUP_AT || sl_uuid_from_text(key + ID_AT, SL_UUID_TEXT_LEN, &id))
        return NULL;
    for (uint32_t i = 0; i < what->topics_n; i++)
        if (sl_uuid_eq(&what->topics[i].id, &id))
            return &what->topics[i];
    return NULL;
}

void mirror_groups_saved(struct session *s, const struct mirror_saving *what, struct mirror_groups *groups,
                         struct arena *a)
{
    for (const struct state_entry *e = NULL; (e = mirror_state_next(&s->state, e, "offsets/"));)
        if (topic_of_key(what, e->key) && mirror_selects_group(&s->cfg, e->key + GROUP_AT))
            mirror_groups_add(groups, (struct mirror_group){e->key + GROUP_AT, -1, false}, a);
}

// ---- their offsets ---------------------------------------------------------------------------------------------------
// What a group has committed in a topic, as a record of the state topic.
struct found {
    const char *key, *value;
    const struct mirror_saved_topic *topic;
};

// One saving of the groups' offsets.
struct round {
    struct session *s;
    const struct mirror_saving *what;
    const struct mirror_groups *groups;
    struct arena *arena;
    bool *responded; // by group: all its offsets in the mirror's topics were read
    bool *same;      // by topic: the source still has the topic that was copied
    struct found *found;
    uint32_t found_n, found_cap;
};

// Adds a group's offsets to `found`. Returns NULL, or why they are not all known. An error in a topic that is not saved does not count:
// that topic's application may be running, and have offsets pending in a transaction.
static const char *take_group(struct round *r, const struct mirror_group_offsets *g)
{
    if (g->rc)
        return g->message;
    for (uint32_t i = 0; i < g->topics_n; i++) {
        const struct mirror_topic_offsets *t = &g->topics[i];
        const struct mirror_saved_topic *topic =
            bsearch(&t->name, r->what->topics, r->what->topics_n, sizeof(*topic), sl_compare_text);
        if (!topic)
            continue;
        if (t->error)
            return arena_text(r->arena, "reading the offsets of group %s: %s: %s", g->name,
                              kerr_name(t->error), kerr_text(t->error));
        MUST_ROOM(r->found, r->found_n, r->found_cap);
        r->found[r->found_n++] = (struct found){mirror_key(r->arena, "offsets", &topic->id, g->name),
                                                mirror_offsets_write(r->arena, t->v, t->n), topic};
    }
    return NULL;
}

// Sets `same`. Offsets vanish with their topic, and those of a later topic with that name mean other records. So the topics are checked
// after the offsets were read.
static int check_topics(struct round *r)
{
    struct mirror_names names = {.v = must_array(r->arena, r->what->topics_n, sizeof(*names.v)),
                                 .n = r->what->topics_n};
    struct kp_metadata_response m;
    for (uint32_t i = 0; i < names.n; i++)
        names.v[i] = r->what->topics[i].name;
    int rc = mirror_metadata(r->s->source, (struct client_to){0}, &names, &m, r->arena);
    for (uint32_t i = 0; i < names.n && !rc; i++) {
        const mirror_topic_metadata *t = mirror_find_topic(&m, names.v[i]);
        struct mirror_pin pin;
        r->same[i] = t && !t->error_code && mirror_pin_of(r->s, &r->what->topics[i].id, r->arena, &pin) &&
                     !mirror_pin_broken(&pin, &m, t, r->arena);
    }
    return mirror_of_source(r->s, rc);
}

// Whether the group responded without the offsets that this key has.
static bool is_gone(const struct round *r, const char *key)
{
    if (r->found_n && bsearch(&key, r->found, r->found_n, sizeof(*r->found), sl_compare_text))
        return false;
    const struct mirror_saved_topic *t = topic_of_key(r->what, key);
    if (!t || !r->same[t - r->what->topics])
        return false;
    const struct mirror_group *g = find_group(r->groups, key + GROUP_AT);
    return g && r->responded[g - r->groups->v];
}

// Returns the changes that make the state topic equal to what was found.
static struct state_changes compare(const struct round *r)
{
    const struct state *state = &r->s->state;
    struct state_changes changes = {.arena = r->arena};
    for (uint32_t i = 0; i < r->found_n; i++)
        if (r->same[r->found[i].topic - r->what->topics])
            mirror_state_set(state, &changes, r->found[i].key, r->found[i].value);
    for (const struct state_entry *e = NULL; (e = mirror_state_next(state, e, "offsets/"));)
        if (is_gone(r, e->key))
            mirror_state_set(state, &changes, arena_text(r->arena, "%s", e->key), NULL);
    return changes;
}

// Writes what has changed. The request that checks the topics is sent only if there is a change.
static int write_found(struct round *r)
{
    sl_sort(r->found, r->found_n, sizeof(*r->found), sl_compare_text);
    memset(r->same, true, r->what->topics_n * sizeof(*r->same));
    if (!compare(r).first)
        return 0;
    int rc = check_topics(r);
    if (rc)
        return rc;
    struct state_changes changes = compare(r);
    return mirror_of_target(r->s, mirror_state_write(&r->s->state, &changes));
}

int mirror_groups_save(struct session *s, const struct mirror_saving *what,
                       const struct mirror_groups *groups, struct arena *a)
{
    struct round r = {.s = s,
                      .what = what,
                      .groups = groups,
                      .arena = a,
                      .responded = must_array(a, groups->n, sizeof(bool)),
                      .same = must_array(a, what->topics_n, sizeof(bool))};
    const char *failure = NULL;
    if (!groups->n || !what->topics_n)
        return 0;
    struct mirror_group_offsets *v = requests_for(groups, a);
    (void)mirror_offsets_fetch(s->source, v, groups->n, MIRROR_OFFSETS_BY_TOPIC | MIRROR_OFFSETS_ONCE, a);
    for (uint32_t i = 0; i < groups->n; i++) {
        const char *why = take_group(&r, &v[i]);
        r.responded[i] = !why;
        failure = why ? why : failure;
    }
    int rc = write_found(&r);
    free(r.found);
    return rc || !failure ? rc : MIRROR_FAIL(s, -EAGAIN, "source: %s", failure);
}
