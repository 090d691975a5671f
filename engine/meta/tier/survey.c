// Finds out what a remote store holds by listing it, for the `sluice tier` commands (survey.h). It writes nothing.
//
// tier_survey_list makes three listings in a cluster's folder: the partitions' objects and *marks* (which say that records below an
// offset have expired), the catalog of topic descriptions, and the *tombstones* of deleted topics. It groups the names by topic and
// partition, and collects keys that no broker writes as `strays`. Other functions derive a partition's latest history from its footers,
// and read the ids of the live topics from a local metadata log.
//
// A failed request ends the work with a sentence in `why`. survey_head passes over missing and corrupt footers.
#include "engine/meta/tier/survey.h"

#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/bucket/backend.h"
#include "engine/meta/meta_private.h"
#include "proto/gen/remove_topic_record.h"
#include "proto/gen/topic_record.h"

#include <errno.h>
#include <stdio.h>

// ---- clusters -----------------------------------------------------------------------------------------------------------
// The first top-level folder that a listing shows, and whether its first key is one that a broker writes.
struct top {
    char folder[BUCKET_KEY_MAX];
    bool is_cluster;
};

static int on_top(void *arg, const char *name, uint64_t bytes)
{
    struct top *t = arg;
    size_t n = strcspn(name, "/");
    (void)bytes;
    if (!name[n] || n > TEXT_CLUSTER_ID_MAX)
        return 0;
    snprintf(t->folder, sizeof(t->folder), "%.*s", (int)n, name);
    t->is_cluster = !strncmp(name + n, "/topics/", 8) || !strncmp(name + n, "/deleted/", 9) ||
                    !strncmp(name + n, "/writers/", 9);
    return 1;
}

// Makes one short listing for each top-level folder, which begins after the keys of the folder before.
int tier_survey_cluster(struct bucket_port *p, char out[TEXT_CLUSTER_ID_MAX + 1], struct bucket_why *why)
{
    char after[BUCKET_KEY_MAX] = "";
    out[0] = 0;
    for (;;) {
        struct top t = {0};
        int rc = bucket_list(p, "", after, on_top, &t, why);
        if (rc || !t.folder[0])
            return rc || out[0] ? rc : bucket_fail(why, -ENOENT, "the store holds no tiered topics");
        if (strlen(t.folder) == strcspn(after, "/") && !strncmp(after, t.folder, strlen(t.folder)))
            return bucket_fail(why, -EIO,
                               "the store's listing ignores start-after: name the cluster with --cluster-id");
        if (t.is_cluster && out[0])
            return bucket_fail(
                why, -EEXIST,
                "the store holds several clusters, such as %s and %s: name one with --cluster-id", out,
                t.folder);
        if (t.is_cluster)
            snprintf(out, TEXT_CLUSTER_ID_MAX + 1, "%.63s", t.folder);
        // This follows all keys of the folder and precedes the next folder, whether the store sorts keys or folders.
        snprintf(after, sizeof(after), "%.63s/~", t.folder);
    }
}

// ---- listings -----------------------------------------------------------------------------------------------------------
// Adds an object or a mark to the partition. Returns false if the name is neither.
static bool add_name(struct survey_partition *x, const char *name, uint64_t bytes)
{
    struct tier_object o;
    struct tier_mark m;
    if (tier_object_parse(name, bytes, &o)) {
        MUST_ROOM(x->objects, x->objects_n, x->objects_cap);
        x->objects[x->objects_n++] = o;
    } else if (tier_mark_parse(name, &m)) {
        MUST_ROOM(x->marks, x->marks_n, x->marks_cap);
        x->marks[x->marks_n++] = m;
    } else {
        return false;
    }
    return true;
}

static int on_name(void *arg, const char *name, uint64_t bytes)
{
    (void)add_name(arg, name, bytes);
    return 0;
}

int survey_partition_list(struct bucket_port *p, const char *prefix, struct survey_partition *out,
                          struct bucket_why *why)
{
    return bucket_list(p, prefix, "", on_name, out, why);
}

void survey_partition_free(struct survey_partition *x)
{
    free(x->objects);
    free(x->marks);
    *x = (struct survey_partition){.partition = x->partition};
}

// Parses "/N/" exactly as a broker prints it, and sets *rest to what follows. Returns N, or -1 for any other text.
static int32_t partition_of(const char *text, const char **rest)
{
    char *end;
    if (text[0] != '/' || text[1] < '0' || text[1] > '9' || (text[1] == '0' && text[2] != '/'))
        return -1;
    long long n = strtoll(text + 1, &end, 10);
    *rest = end + 1;
    return *end == '/' && n < INT32_MAX ? (int32_t)n : -1;
}

static struct survey_topic *add_topic(struct tier_survey *s, const char *name, const struct sl_uuid *id)
{
    MUST_ROOM(s->topics, s->topics_n, s->topics_cap);
    struct survey_topic *t = &s->topics[s->topics_n++];
    *t = (struct survey_topic){.id = *id};
    snprintf(t->name, sizeof(t->name), "%s", name);
    return t;
}

// Finds or adds the topic. The keys of one folder mostly come together, so this searches from the end.
static struct survey_topic *topic_for(struct tier_survey *s, const char *name, const struct sl_uuid *id)
{
    for (uint32_t i = s->topics_n; i-- > 0;)
        if (sl_uuid_eq(&s->topics[i].id, id) && !strcmp(s->topics[i].name, name))
            return &s->topics[i];
    return add_topic(s, name, id);
}

static struct survey_partition *part_for(struct tier_survey *s, const char *name, const struct sl_uuid *id,
                                         int32_t partition)
{
    struct survey_topic *t = topic_for(s, name, id);
    for (uint32_t i = t->parts_n; i-- > 0;)
        if (t->parts[i].partition == partition)
            return &t->parts[i];
    MUST_ROOM(t->parts, t->parts_n, t->parts_cap);
    t->parts[t->parts_n] = (struct survey_partition){.partition = partition};
    return &t->parts[t->parts_n++];
}

struct listing {
    struct tier_survey *s;
    char below[TEXT_TOPIC_MAX + 2]; // "NAME/" if the listing's prefix ends with that; otherwise empty
};

static int on_key(void *arg, const char *tail, uint64_t bytes)
{
    struct listing *l = arg;
    char key[2 * BUCKET_KEY_MAX], name[TEXT_TOPIC_MAX + 1];
    struct sl_uuid id;
    struct tier_object o;
    struct tier_mark m;
    snprintf(key, sizeof(key), "%s%s", l->below, tail);
    const char *rest = tier_topic_parse(key, name, &id);
    int32_t partition = rest ? partition_of(rest, &rest) : -1;
    if (partition >= 0 && (tier_object_parse(rest, bytes, &o) || tier_mark_parse(rest, &m)))
        return add_name(part_for(l->s, name, &id, partition), rest, bytes) ? 0 : -EINVAL;
    return sbuf_append(&l->s->strays, key, strlen(key) + 1);
}

static int on_tombstone(void *arg, const char *key, uint64_t bytes)
{
    struct tier_survey *s = arg;
    char name[TEXT_TOPIC_MAX + 1];
    struct sl_uuid id;
    const char *rest = tier_topic_parse(key, name, &id);
    (void)bytes;
    for (uint32_t i = 0; rest && !*rest && i < s->topics_n; i++)
        s->topics[i].deleted |= sl_uuid_eq(&s->topics[i].id, &id) && !strcmp(s->topics[i].name, name);
    return 0;
}

static int by_partition(const void *a, const void *b)
{
    const struct survey_partition *x = a, *y = b;
    return x->partition < y->partition ? -1 : x->partition > y->partition;
}

static int by_name(const void *a, const void *b)
{
    const struct survey_topic *x = a, *y = b;
    int order = strcmp(x->name, y->name);
    return order ? order : sl_uuid_cmp(&x->id, &y->id);
}

// Gives each topic its newest description and its owner, and adds the topics that have only a description.
static void add_described(struct tier_survey *s, const char *topic)
{
    const struct tier_catalog *c = &s->catalog;
    for (uint32_t i = 0; i < s->topics_n && c->claims_n == 1; i++)
        s->topics[i].owner = c->claims[0];
    for (uint32_t i = 0; i < c->entries_n; i++) {
        const struct catalog_entry *e = &c->entries[i];
        if (e != catalog_find(c, &e->id) || (topic && strcmp(topic, e->topic) != 0))
            continue;
        struct survey_topic *t = topic_for(s, e->topic, &e->id);
        t->described = e;
        t->owner = e->owner;
    }
}

// Tombstones are listed last, so that a topic whose objects a broker has half removed meanwhile shows as deleted.
int tier_survey_list(struct bucket_port *p, const char *cluster_id, const char *topic,
                     struct tier_survey *out, struct bucket_why *why)
{
    struct listing l = {.s = out};
    char area[TIER_PREFIX_MAX], prefix[2 * TIER_PREFIX_MAX];
    if (topic)
        snprintf(l.below, sizeof(l.below), "%.249s/", topic);
    tier_area_print(area, cluster_id, "topics");
    snprintf(prefix, sizeof(prefix), "%s%s", area, l.below);
    int rc = bucket_list(p, prefix, "", on_key, &l, why);
    rc = rc ? rc : catalog_list(p, cluster_id, &out->catalog, why);
    add_described(out, topic);
    sl_sort(out->topics, out->topics_n, sizeof(*out->topics), by_name);
    for (uint32_t i = 0; i < out->topics_n; i++)
        sl_sort(out->topics[i].parts, out->topics[i].parts_n, sizeof(struct survey_partition), by_partition);
    tier_area_print(area, cluster_id, "deleted");
    return rc ? rc : bucket_list(p, area, "", on_tombstone, out, why);
}

void tier_survey_free(struct tier_survey *s)
{
    for (uint32_t i = 0; i < s->topics_n; i++) {
        for (uint32_t k = 0; k < s->topics[i].parts_n; k++)
            survey_partition_free(&s->topics[i].parts[k]);
        free(s->topics[i].parts);
    }
    free(s->topics);
    catalog_free(&s->catalog);
    sbuf_free(&s->strays);
    *s = (struct tier_survey){0};
}

bool survey_topic_named(const struct survey_topic *t, const char *const *names, size_t n)
{
    char id[SL_UUID_TEXT_LEN + 1];
    sl_uuid_to_text(&t->id, id);
    for (size_t i = 0; i < n; i++)
        if (!strcmp(names[i], t->name) || !strcmp(names[i], id))
            return true;
    return !n;
}

// ---- a partition's history ----------------------------------------------------------------------------------------------
bool survey_expired(const struct survey_partition *x, const struct tier_object *o)
{
    for (uint32_t i = 0; i < x->marks_n; i++)
        if (tier_mark_covers(&x->marks[i], o))
            return true;
    return false;
}

bool survey_fits(const struct epoch_cache *epochs, const struct tier_object *o)
{
    return SL_MAX(epoch_cache_for_offset(epochs, o->end - 1), 0) == o->epoch;
}

void survey_object_key(char out[BUCKET_KEY_MAX], const char *prefix, const struct tier_object *o)
{
    char name[TIER_NAME_MAX];
    tier_object_print(name, o);
    snprintf(out, BUCKET_KEY_MAX, "%.367s%s", prefix, name);
}

int survey_footer(struct bucket_port *p, const char *prefix, const struct tier_object *o,
                  struct tier_footer *out, struct bucket_why *why)
{
    char key[BUCKET_KEY_MAX];
    uint8_t *bytes = malloc(o->footer_bytes);
    *out = (struct tier_footer){0};
    survey_object_key(key, prefix, o);
    if (!bytes)
        return bucket_fail(why, -ENOMEM, "out of memory for the footer of %s", key);
    int rc = bucket_get(p, key, o->bytes, bytes, o->footer_bytes, why);
    if (!rc && (rc = tier_footer_decode(bytes, o, out)))
        bucket_fail(why, rc, "%s: %s",
                    rc == -EBADMSG           ? "damaged footer"
                    : rc == -EPROTONOSUPPORT ? "a newer version of Sluice wrote this object"
                                             : strerror(-rc),
                    key);
    free(bytes);
    return rc;
}

static int newest_first(const void *a, const void *b)
{
    const struct tier_object *x = a, *y = b;
    if (x->epoch != y->epoch)
        return x->epoch > y->epoch ? -1 : 1;
    return x->end > y->end ? -1 : x->end < y->end;
}

int survey_head(struct bucket_port *p, const char *prefix, const struct survey_partition *x,
                struct tier_footer *out, struct bucket_why *why)
{
    struct tier_object *v = must_calloc(x->objects_n, sizeof(*v));
    uint32_t n = 0;
    int rc = -ENOENT;
    *out = (struct tier_footer){0};
    for (uint32_t i = 0; i < x->objects_n; i++)
        if (!survey_expired(x, &x->objects[i]))
            v[n++] = x->objects[i];
    sl_sort(v, n, sizeof(*v), newest_first);
    for (uint32_t i = 0; i < n && (rc == -ENOENT || rc == -EBADMSG); i++)
        rc = survey_footer(p, prefix, &v[i], out, why);
    free(v);
    return !rc ? 1 : rc == -ENOENT || rc == -EBADMSG ? 0 : rc;
}

int64_t survey_log_start(const struct survey_partition *x, const struct tier_footer *head)
{
    int64_t start = head->log_start;
    for (uint32_t i = 0; i < x->marks_n; i++) {
        int64_t reach = x->marks[i].offset;
        for (uint32_t k = 0; k < head->epochs.count; k++)
            // Later epochs may have used the offsets again (T7).
            if (head->epochs.e[k].epoch > x->marks[i].epoch)
                reach = SL_MIN(reach, head->epochs.e[k].start_offset);
        start = SL_MAX(start, reach);
    }
    return start;
}

// ---- the local metadata -------------------------------------------------------------------------------------------------
struct live {
    struct sl_uuid *v;
    uint32_t n, cap;
    struct arena decode;
};

// A record begins with its frame version, type and version, one byte each for these types.
static int on_record(void *arg, const uint8_t *p, size_t n)
{
    struct live *l = arg;
    struct kp_topic_record made;
    struct kp_remove_topic_record removed;
    if (n <= 3)
        return 0;
    arena_reset(&l->decode);
    if (p[1] == REC_TOPIC && kp_topic_record_decode(&made, p + 3, n - 3, p[2], &l->decode) >= 0) {
        MUST_ROOM(l->v, l->n, l->cap);
        l->v[l->n++] = made.topic_id;
    }
    if (p[1] == REC_REMOVE_TOPIC &&
        kp_remove_topic_record_decode(&removed, p + 3, n - 3, p[2], &l->decode) >= 0)
        for (uint32_t i = l->n; i-- > 0;)
            if (sl_uuid_eq(&l->v[i], &removed.topic_id))
                l->v[i] = l->v[--l->n];
    return 0;
}

int tier_survey_live(const char *dir, struct sl_uuid **ids, uint32_t *n, int64_t *end)
{
    struct live l = {0};
    arena_init(&l.decode, 0);
    struct replay_peek peek = {.visit = on_record, .arg = &l};
    int rc = replay_peek(dir, &peek);
    *end = peek.end;
    arena_free(&l.decode);
    *ids = l.v;
    *n = l.n;
    return rc;
}
