// The controller's state: topics with their drafts, brokers, features.
#include "engine/meta/meta_private.h"

#include <stdlib.h>

static int grow_array(void **p, uint32_t n, uint32_t *cap, size_t size)
{
    if (n < *cap)
        return 0;
    uint32_t c = *cap ? *cap * 2 : 4;
    void *q = realloc(*p, c * size);
    if (!q)
        return -ENOMEM;
    *p = q;
    *cap = c;
    return 0;
}

// ---- topics -----------------------------------------------------------------------------------------------
struct topic_state *state_find_name(struct meta *m, const char *name, size_t len)
{
    struct topic_state *t = NULL;
    HASH_FIND(by_name, m->by_name, name, len, t);
    return t;
}

struct topic_state *state_find_id(struct meta *m, const struct sl_uuid *id)
{
    struct topic_state *t = NULL;
    HASH_FIND(by_id, m->by_id, id, sizeof(*id), t);
    return t;
}

struct topic_state *state_add_topic(struct meta *m, const char *name, size_t len, const struct sl_uuid *id)
{
    struct topic_state *t = calloc(1, sizeof(*t));
    if (!t || !(t->name = strndup(name, len))) {
        free(t);
        return NULL;
    }
    SL_ASSERT(len <= UINT16_MAX && strlen(t->name) == len);
    t->name_len = (uint16_t)len;
    t->id = *id;
    HASH_ADD_KEYPTR(by_name, m->by_name, t->name, t->name_len, t);
    HASH_ADD(by_id, m->by_id, id, sizeof(t->id), t);
    list_init(&t->changed);
    if (state_draft(m, t))
        return t;
    state_remove_topic(m, t);
    return NULL;
}

void draft_free(struct draft *d)
{
    if (!d)
        return;
    free(d->parts);
    free(d->configs);
    free(d);
}

// The state stays until the next image, which drops the frozen topic.
void state_remove_topic(struct meta *m, struct topic_state *t)
{
    HASH_DELETE(by_name, m->by_name, t);
    HASH_DELETE(by_id, m->by_id, t);
    draft_free(t->draft);
    t->draft = NULL;
    t->removed = true;
    if (!list_linked(&t->changed))
        list_push_back(&m->changed, &t->changed);
}

static int draft_copy(struct draft *d, const struct meta_topic *f)
{
    d->parts_cap = d->parts_n = f->partitions_n;
    d->configs_cap = d->configs_n = f->configs_n;
    d->parts = malloc((f->partitions_n + 1) * sizeof(*d->parts));
    d->configs = malloc((f->configs_n + 1) * sizeof(*d->configs));
    if (!d->parts || !d->configs)
        return -ENOMEM;
    for (uint32_t i = 0; i < f->partitions_n; i++)
        d->parts[i] = (struct draft_part){.p = f->partitions[i], .exists = true};
    memcpy(d->configs, f->configs, f->configs_n * sizeof(*d->configs));
    return 0;
}

struct draft *state_draft(struct meta *m, struct topic_state *t)
{
    if (t->draft)
        return t->draft;
    struct draft *d = calloc(1, sizeof(*d));
    if (!d || (t->frozen && draft_copy(d, t->frozen))) {
        draft_free(d);
        return NULL;
    }
    t->draft = d;
    if (!list_linked(&t->changed))
        list_push_back(&m->changed, &t->changed);
    return d;
}

// A record's word for a partition is believed up to here: memory follows the highest one.
enum { PARTS_MAX = 1 << 20 };

struct draft_part *state_part(struct draft *d, int32_t partition, bool create)
{
    uint32_t i = (uint32_t)partition;
    if (partition < 0 || partition >= PARTS_MAX)
        return NULL;
    if (i < d->parts_n)
        return d->parts[i].exists || create ? &d->parts[i] : NULL;
    if (!create)
        return NULL;
    while (d->parts_n <= i) {
        if (grow_array((void **)&d->parts, d->parts_n, &d->parts_cap, sizeof(*d->parts)))
            return NULL;
        d->parts[d->parts_n++] = (struct draft_part){0};
    }
    return &d->parts[i];
}

int state_set_config(struct meta *m, struct topic_state *t, struct kp_str key, struct kp_str value)
{
    struct draft *d = state_draft(m, t);
    char *k = arena_strndup(&m->drafts, key.p, (size_t)key.n);
    char *v = value.n < 0 ? NULL : arena_strndup(&m->drafts, value.p, (size_t)value.n);
    if (!d || !k || (value.n >= 0 && !v))
        return -ENOMEM;
    uint32_t i = 0;
    int cmp = 1;
    while (i < d->configs_n && (cmp = strcmp(d->configs[i].key, k)) < 0)
        i++;
    bool found = i < d->configs_n && cmp == 0;
    if (found && v) {
        d->configs[i].value = v;
    } else if (found) {
        memmove(&d->configs[i], &d->configs[i + 1], (d->configs_n - i - 1) * sizeof(*d->configs));
        d->configs_n--;
    } else if (v) {
        if (grow_array((void **)&d->configs, d->configs_n, &d->configs_cap, sizeof(*d->configs)))
            return -ENOMEM;
        memmove(&d->configs[i + 1], &d->configs[i], (d->configs_n - i) * sizeof(*d->configs));
        d->configs[i] = (struct meta_config_entry){.key = k, .value = v};
        d->configs_n++;
    }
    return 0;
}

// ---- features -----------------------------------------------------------------------------------------------
int state_set_feature(struct meta *m, struct kp_str name, int16_t level)
{
    struct named_level f = {.level = level};
    if (name.n <= 0 || (size_t)name.n >= sizeof(f.name))
        return -EPROTONOSUPPORT;
    memcpy(f.name, name.p, (size_t)name.n);
    if (!strcmp(f.name, FEATURE_ELR))
        m->elr_declined = !level;
    uint32_t i = 0;
    while (i < m->features_n && strcmp(m->features[i].name, f.name) < 0)
        i++;
    bool found = i < m->features_n && !strcmp(m->features[i].name, f.name);
    if (found && level) {
        m->features[i] = f;
    } else if (found) {
        memmove(&m->features[i], &m->features[i + 1], (m->features_n - i - 1) * sizeof(f));
        m->features_n--;
    } else if (level) {
        struct named_level *v = realloc(m->features, (m->features_n + 1) * sizeof(*v));
        if (!v)
            return -ENOMEM;
        m->features = v;
        memmove(&v[i + 1], &v[i], (m->features_n - i) * sizeof(f));
        v[i] = f;
        m->features_n++;
    }
    return 0;
}

int16_t state_feature(const struct meta *m, const char *name)
{
    for (uint32_t i = 0; i < m->features_n; i++)
        if (!strcmp(m->features[i].name, name))
            return m->features[i].level;
    return 0;
}

void state_clear(struct meta *m)
{
    struct topic_state *t, *tmp;
    HASH_ITER(by_name, m->by_name, t, tmp)
    {
        state_remove_topic(m, t);
    }
    registrations_clear(m);
    settings_clear(m);
    acls_clear(m);
    recs_free(&m->txn_recs);
    m->features_n = 0;
    m->in_txn = m->beyond_snapshots = m->elr_declined = false;
}

void state_destroy(struct meta *m)
{
    struct list_node *n;
    state_clear(m);
    while ((n = list_pop_front(&m->changed))) {
        struct topic_state *t = list_entry(n, struct topic_state, changed);
        free(t->name);
        free(t);
    }
    free(m->features);
    free(m->reconfigured);
    settings_destroy(m);
    arena_free(&m->drafts);
    arena_free(&m->decode);
    recs_free(&m->bootstrap);
}
