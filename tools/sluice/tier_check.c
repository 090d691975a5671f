// This file implements `sluice tier` check, claim and purge. Brokers may upload, expire and delete meanwhile:
// what vanishes under a mark or a tombstone is no finding.
#include "tools/sluice/tier.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/base/sort.h"
#include "engine/batch/legacy.h"
#include "engine/bucket/backend.h"
#include "engine/io/fiber.h"
#include "engine/log/tier_holds.h"
#include "engine/meta/tier/runs.h"
#include "engine/meta/tier/binding.h"

enum { GET_BYTES = 8 << 20 };

struct check {
    struct tier_tool *t;
    struct tier_survey survey;
    struct sl_uuid *live; // topics of the local metadata
    uint32_t live_n;
    int64_t live_end; // the metadata offset up to which that is known
    bool live_known;
    struct tier_binding binding;
    struct sl_uuid owner; // this cluster's name in the store; zero: it has none
    uint64_t done, total, problems;
    struct sbuf buffer;
    // The partition under check.
    const struct survey_topic *topic;
    const struct survey_partition *part;
    char prefix[TIER_PREFIX_MAX];
};

struct row {
    int64_t start, end; // -1: none
    uint64_t objects, bytes;
    const char *status, *detail;
};

static void print(struct check *c, struct row r)
{
    struct out *o = &c->t->out;
    tier_progress_end();
    out_text(o, c->topic ? c->topic->name : NULL);
    if (c->topic)
        tier_out_id(o, &c->topic->id);
    else
        out_text(o, NULL);
    out_known(o, c->part ? c->part->partition : -1, out_int);
    out_known(o, r.start, out_int);
    out_known(o, r.end, out_int);
    out_int(o, (int64_t)r.objects);
    out_size(o, (int64_t)r.bytes);
    out_text(o, r.status);
    out_text(o, r.detail);
}

static void print_object(struct check *c, const struct tier_object *o, const char *status, const char *what)
{
    char key[BUCKET_KEY_MAX], detail[BUCKET_KEY_MAX + 100];
    survey_object_key(key, c->prefix, o);
    snprintf(detail, sizeof(detail), "%s: %s", what, key);
    print(c, (struct row){o->base, o->end, 1, o->bytes, status, detail});
}

// ---- one object ---------------------------------------------------------------------------------------------------------
static const char *check_block(const struct tier_footer *f, uint32_t i, const uint8_t *p)
{
    size_t n = tier_block_end_position(f, i) - f->blocks[i].position;
    int64_t next = f->blocks[i].offset;
    struct batch_info b;
    if (!tier_block_is_sound(f, i, p))
        return "a block's CRC does not match its bytes";
    for (size_t at = 0; at < n; at += b.size) {
        if (stored_parse(p + at, n - at, &b) || !stored_crc_ok(p + at))
            return "a batch is incomplete, or its CRC does not match its bytes";
        if (batch_info_last_offset(&b) < next || batch_info_last_offset(&b) >= tier_block_end(f, i))
            return "a batch's offsets are not those of its block";
        next = batch_info_last_offset(&b) + 1;
    }
    return NULL;
}

static int get(struct check *c, const char *key, uint64_t pos, size_t n, struct bucket_md5 *md5)
{
    if (sbuf_reserve(&c->buffer, n))
        return bucket_fail(&c->t->why, -ENOMEM, "out of memory");
    int rc = bucket_get(c->t->port, key, pos, c->buffer.data, n, &c->t->why);
    if (!rc)
        bucket_md5_update(md5, c->buffer.data, n);
    return rc;
}

// *damage: what is wrong with it; NULL: nothing.
static int read_object(struct check *c, const struct tier_object *o, const struct tier_footer *f,
                       const char **damage)
{
    char key[BUCKET_KEY_MAX];
    uint8_t sum[BUCKET_MD5_SIZE];
    struct bucket_md5 *md5 = must_have(bucket_md5_begin());
    int rc = 0;
    survey_object_key(key, c->prefix, o);
    for (uint32_t i = 0, behind; i < f->blocks_n && !rc && !*damage; i = behind) {
        uint32_t from = f->blocks[i].position;
        for (behind = i + 1; behind < f->blocks_n && tier_block_end_position(f, behind) - from <= GET_BYTES;)
            behind++;
        uint32_t to = tier_block_end_position(f, behind - 1);
        rc = get(c, key, from, to - from, md5);
        for (uint32_t k = i; k < behind && !rc && !*damage; k++)
            *damage = check_block(f, k, (const uint8_t *)c->buffer.data + (f->blocks[k].position - from));
        tier_progress(c->t, c->done + to, c->total, NULL);
    }
    if (!rc && !*damage)
        rc = get(c, key, o->bytes, o->footer_bytes, md5);
    bucket_md5_end(md5, sum);
    if (!rc && !*damage && memcmp(sum, o->md5, sizeof(sum)) != 0)
        *damage = "its MD5 is not the one in its name";
    return rc;
}

// Whether a broker had the right to delete it since the listing.
static int was_let_go(struct check *c, const struct tier_object *o, bool *yes)
{
    struct tier_survey now = {0};
    int rc = tier_survey_list(c->t->port, c->t->cluster_id, c->topic->name, &now, &c->t->why);
    *yes = true; // unless the topic is still there
    for (uint32_t i = 0; i < now.topics_n; i++) {
        const struct survey_topic *t = &now.topics[i];
        if (t->deleted || !sl_uuid_eq(&t->id, &c->topic->id))
            continue;
        *yes = false;
        for (uint32_t k = 0; k < t->parts_n; k++)
            *yes |= t->parts[k].partition == c->part->partition && survey_expired(&t->parts[k], o);
    }
    tier_survey_free(&now);
    return rc;
}

// 1: it is sound; 0: it is not, which is reported; -errno.
static int check_object(struct check *c, const struct tier_object *o)
{
    struct tier_footer f;
    const char *damage = NULL;
    bool let_go = false;
    int rc = survey_footer(c->t->port, c->prefix, o, &f, &c->t->why);
    rc = rc ? rc : read_object(c, o, &f, &damage);
    tier_footer_free(&f);
    c->done += o->bytes;
    if (rc == -ENOENT && !(rc = was_let_go(c, o, &let_go)) && !let_go)
        damage = "it is listed, but cannot be read";
    if (rc == -EBADMSG || rc == -ERANGE)
        damage = "its footer is damaged, or it was cut short";
    if (!damage)
        return rc ? rc : 1;
    c->problems++;
    print_object(c, o, "damaged", damage);
    return 0;
}

// ---- one partition ------------------------------------------------------------------------------------------------------
static int by_base(const void *a, const void *b)
{
    const struct tier_object *x = a, *y = b;
    return x->base < y->base ? -1 : x->base > y->base;
}

// `v`: the fitting objects. Returns where they end.
static int64_t find_holes(struct check *c, struct tier_object *v, uint32_t n, int64_t start)
{
    int64_t reach = start;
    sl_sort(v, n, sizeof(*v), by_base);
    for (uint32_t i = 0; i < n; i++) {
        if (v[i].base > reach) {
            c->problems++;
            print(c, (struct row){reach, v[i].base, 0, 0, "hole", "no object has these records"});
        }
        reach = SL_MAX(reach, v[i].end);
    }
    return reach;
}

static int check_objects(struct check *c, const struct tier_footer *head, bool has_head)
{
    const struct survey_partition *p = c->part;
    struct tier_object *chain = must_calloc(p->objects_n, sizeof(*chain));
    struct row all = {.start = survey_log_start(p, head)};
    uint64_t before = c->problems;
    int rc = 0;
    for (const struct tier_object *o = p->objects; o < p->objects + p->objects_n && rc >= 0; o++) {
        if (survey_expired(p, o))
            continue;
        // Without a head no footer is sound, and only reading them says so. A damaged object behind the head cannot be compared.
        bool later = o->end > head->end && o->epoch >= epoch_cache_latest(&head->epochs);
        if (has_head && o->end > all.start && !later &&
            (o->end > head->end || !survey_fits(&head->epochs, o))) {
            print_object(c, o, "unfit", "of a history that an unclean election ended, and never read");
        } else if (o->end > all.start) {
            rc = c->t->quick && !later ? 1 : check_object(c, o);
            chain[all.objects++] = *o;
            all.bytes += o->bytes;
        }
    }
    if (rc >= 0) {
        if (!has_head && all.objects && !p->marks_n)
            all.start = chain[0].base;
        all.end = find_holes(c, chain, (uint32_t)all.objects, all.start);
        all.status = c->problems == before ? "ok" : "bad";
        print(c, all);
    }
    free(chain);
    return SL_MIN(rc, 0);
}

static int check_partition(struct check *c)
{
    struct tier_footer head;
    tier_prefix_print(c->prefix, c->t->cluster_id, c->topic->name, &c->topic->id, c->part->partition);
    int rc = survey_head(c->t->port, c->prefix, c->part, &head, &c->t->why);
    if (rc >= 0)
        rc = check_objects(c, &head, rc == 1);
    tier_footer_free(&head);
    return rc;
}

// ---- the store ----------------------------------------------------------------------------------------------------------
static bool is_live(const void *check, const struct sl_uuid *id)
{
    const struct check *c = check;
    for (uint32_t i = 0; i < c->live_n; i++)
        if (sl_uuid_eq(&c->live[i], id))
            return true;
    return false;
}

static struct row totals(const struct survey_topic *t)
{
    struct row r = {.start = -1, .end = -1};
    for (uint32_t i = 0; i < t->parts_n; i++)
        for (uint32_t k = 0; k < t->parts[i].objects_n; k++) {
            r.objects++;
            r.bytes += t->parts[i].objects[k].bytes;
        }
    return r;
}

// T16. Without a node's directories nothing says whose cluster this is.
static bool is_own(const struct check *c, const struct survey_topic *t)
{
    if (sl_uuid_is_zero(&t->owner)) // the embedded store has no claim
        return !*cfg_str(c->t->cfg, CFG_SLUICE_TIER_URL);
    return sl_uuid_eq(&t->owner, &c->owner);
}

// The metadata's files may end before the topic's creation: the rest is in the journal, or on other nodes.
static bool may_be_new(const struct check *c, const struct survey_topic *t)
{
    return is_own(c, t) && (!c->live_known || (t->described && t->described->offset >= c->live_end));
}

// One that has vanished was replaced, or its topic deleted.
static int check_description(struct check *c, const struct catalog_entry *e)
{
    struct tier_description d;
    int rc = catalog_get(c->t->port, c->t->cluster_id, e, &c->buffer, &d, &c->t->why);
    if (rc != -EBADMSG)
        return rc == -ENOENT ? 0 : rc;
    c->problems++;
    print(c, (struct row){-1, -1, 1, e->bytes, "damaged", c->t->why.text});
    return 0;
}

static int check_topic(struct check *c, const struct survey_topic *t)
{
    struct row r = totals(t);
    bool live = is_live(c, &t->id), absent = c->live_known && !live && !may_be_new(c, t);
    bool foreign = c->t->own_cluster && !live && !is_own(c, t) && !sl_uuid_is_zero(&t->owner);
    char owner[CATALOG_OWNER_MAX], detail[200];
    int rc = 0;
    catalog_owner_print(&t->owner, owner);
    c->topic = t;
    c->part = NULL;
    if (t->deleted) {
        r.status = "deleted";
        r.detail = live ? "it has a tombstone, but this node's metadata still has it"
                        : "the brokers have yet to remove these objects";
    } else if (foreign || (!c->t->own_cluster && c->survey.catalog.claims_n > 1)) {
        snprintf(detail, sizeof(detail), "%s; its owner is %s",
                 foreign ? "another cluster with this cluster id wrote it"
                         : "several clusters have this cluster id",
                 owner);
        r.status = foreign ? "foreign" : "shared";
        r.detail = detail;
    } else if (absent && !is_own(c, t)) {
        r.status = "unclaimed";
        r.detail =
            "this node's metadata has no such topic: it was deleted, or is one of another cluster with this "
            "cluster id";
    } else if (absent) {
        r.status = "orphan";
        r.detail =
            "this node's metadata has no such topic; if it was deleted, `sluice tier purge` removes it";
    }
    if (r.status)
        print(c, r);
    if ((t->deleted && !live) || (foreign && !c->t->args_n))
        return 0;
    if (t->described)
        rc = check_description(c, t->described);
    for (uint32_t i = 0; i < t->parts_n && !rc; i++) {
        c->part = &t->parts[i];
        rc = check_partition(c);
    }
    return rc;
}

static int begin(struct check *c)
{
    struct tier_tool *t = c->t;
    int rc = tier_connect(t);
    if (rc)
        return rc;
    if ((rc = tier_survey_list(t->port, t->cluster_id, NULL, &c->survey, &t->why)))
        return tier_fail(t, rc, "%s", t->why.text);
    if (t->own_cluster) {
        // A running broker's newest segment may end in zeros.
        rc = tier_survey_live(cfg_str(t->cfg, CFG_METADATA_LOG_DIR), &c->live, &c->live_n, &c->live_end);
        c->live_known = !rc || c->live_n;
        tier_binding_load(t->cfg, &c->binding);
        c->owner = catalog_own(&c->survey.catalog, &c->binding.owner, is_live, c);
    }
    for (size_t i = 0; i < t->args_n; i++) {
        bool found = false;
        for (uint32_t k = 0; k < c->survey.topics_n; k++)
            found |= survey_topic_named(&c->survey.topics[k], &t->args[i], 1);
        if (!found)
            return tier_fail(t, -ENOENT, "%s has no topic %s of cluster %s", bucket_name(t->bucket),
                             t->args[i], t->cluster_id);
    }
    return 0;
}

static void end(struct check *c)
{
    tier_survey_free(&c->survey);
    sbuf_free(&c->buffer);
    free(c->live);
}

static int check_all(struct check *c)
{
    struct tier_tool *t = c->t;
    const struct tier_survey *s = &c->survey;
    int rc = 0;
    for (uint32_t i = 0; i < s->topics_n; i++)
        if (survey_topic_named(&s->topics[i], t->args, t->args_n) && !s->topics[i].deleted)
            c->total += totals(&s->topics[i]).bytes;
    out_begin(&t->out, "topic topic_id #partition #start #end #objects #bytes status detail");
    for (uint32_t i = 0; i < s->topics_n && !rc; i++)
        if (survey_topic_named(&s->topics[i], t->args, t->args_n))
            rc = check_topic(c, &s->topics[i]);
    c->topic = NULL;
    c->part = NULL;
    for (size_t at = 0; at < s->strays.len && !rc && !t->args_n; at += strlen(s->strays.data + at) + 1)
        print(c, (struct row){-1, -1, 1, 0, "stray", s->strays.data + at});
    out_end(&t->out);
    if (!s->topics_n)
        out_say(&t->out, "%s has no topics of cluster %s", bucket_name(t->bucket), t->cluster_id);
    return rc ? tier_fail(t, rc, "%s", t->why.text) : 0;
}

int tier_command_check(struct tier_tool *t)
{
    struct check c = {.t = t};
    int rc = begin(&c);
    rc = rc ? rc : check_all(&c);
    end(&c);
    if (rc)
        return TIER_EXIT_UNABLE;
    return c.problems ? tier_fail(t, TIER_EXIT_FAILED, "holes and damaged objects: %" PRIu64, c.problems) : 0;
}

// ---- purge --------------------------------------------------------------------------------------------------------------
// Only brokers delete: they have current metadata, and spare a topic that exists.
static int purge(struct check *c, const struct survey_topic *topic)
{
    struct tier_tool *t = c->t;
    char key[BUCKET_KEY_MAX];
    tombstone_key(key, t->cluster_id, topic->name, &topic->id);
    // Brokers spare a topic that another cluster has described.
    int rc = is_own(c, topic)
                 ? 0
                 : catalog_delete(t->port, t->cluster_id, &c->survey.catalog, &topic->id, 0, &t->why);
    rc = rc ? rc : bucket_put_empty(t->port, key, &t->why);
    if (rc)
        return tier_fail(t, rc, "%s", t->why.text);
    out_text(&t->out, topic->name);
    tier_out_id(&t->out, &topic->id);
    out_int(&t->out, (int64_t)totals(topic).objects);
    out_size(&t->out, (int64_t)totals(topic).bytes);
    return 0;
}

static int check_purge(struct check *c, const struct survey_topic *topic)
{
    struct tier_tool *t = c->t;
    for (size_t i = 0; i < t->args_n; i++)
        if (!strcmp(t->args[i], topic->name))
            return tier_fail(t, -EINVAL,
                             "%s is a name, which a later topic may have too: give the id, which "
                             "`sluice tier check --quick` shows",
                             topic->name);
    if (survey_topic_named(topic, t->args, t->args_n) && is_live(c, &topic->id))
        return tier_fail(t, -EEXIST, "topic %s exists: `sluice topic delete` removes its objects too",
                         topic->name);
    if (survey_topic_named(topic, t->args, t->args_n) && may_be_new(c, topic) && !t->force)
        return tier_fail(t, -EEXIST,
                         "topic %s may exist: this node's metadata files are older than what the store has "
                         "of it. Try again "
                         "later, or add --force if you are sure that it does not",
                         topic->name);
    if (survey_topic_named(topic, t->args, t->args_n) && !is_own(c, topic) && !t->force)
        return tier_fail(
            t, -EPERM,
            "topic %s %s another cluster with the same cluster id. If you are sure that no cluster needs it, "
            "add --force",
            topic->name, t->own_cluster && topic->described ? "belongs to" : "may belong to");
    return 0;
}

// Its metadata lacks the topics that the original has made since.
static int check_not_a_copy(struct tier_tool *t)
{
    char path[SL_PATH_BYTES];
    if (tier_own_find(t->cfg, TIER_RESTORED, path) <= 0)
        return 0;
    return tier_fail(t, -EPERM,
                     "this broker is a restored copy that has not taken over, and may not change the store");
}

// T23: what looks like an orphan here may be a topic of the original.
static int check_no_holds(struct tier_tool *t)
{
    const char *dir = cfg_str(t->cfg, CFG_METADATA_LOG_DIR);
    struct tier_holds *holds = tier_holds_create();
    int rc = tier_holds_load(holds, dir);
    bool held = tier_holds_forbid(holds);
    tier_holds_destroy(holds);
    if (rc)
        return tier_fail(t, rc, "%s/" TIER_HOLDS_FILE ": %s", dir, strerror(-rc));
    if (held)
        return tier_fail(t, -EPERM,
                         "the store has another history of this broker's partitions, so the broker may be a "
                         "copy, and deletes nothing. See \"Tiering has stopped\" in docs/TIERED.md");
    if ((rc = tier_runs_held(dir)) < 0)
        return tier_fail(t, rc, "%s/" TIER_RUNS_FILE ": %s", dir, strerror(-rc));
    if (rc)
        return tier_fail(t, -EPERM,
                         "another broker with this log directory was running, so this one may be a copy, and "
                         "deletes nothing. See \"A copy is running\" in docs/TIERED.md");
    return 0;
}

int tier_command_purge(struct tier_tool *t)
{
    struct check c = {.t = t};
    int rc = check_not_a_copy(t);
    rc = rc ? rc : check_no_holds(t);
    rc = rc ? rc : begin(&c);
    for (uint32_t i = 0; i < c.survey.topics_n && !rc; i++)
        rc = check_purge(&c, &c.survey.topics[i]);
    out_begin(&t->out, "topic topic_id #objects #bytes");
    for (uint32_t i = 0; i < c.survey.topics_n && !rc; i++)
        if (survey_topic_named(&c.survey.topics[i], t->args, t->args_n))
            rc = purge(&c, &c.survey.topics[i]);
    out_end(&t->out);
    if (!rc)
        out_say(
            &t->out,
            "Marked as deleted. The brokers remove these objects within an hour, or at their next start.");
    end(&c);
    return rc ? TIER_EXIT_FAILED : 0;
}

// ---- claim --------------------------------------------------------------------------------------------------------------
// A broker that refuses its store reads the file again in each round, and then finds the claim that it names.
static int claim(struct check *c)
{
    struct tier_tool *t = c->t;
    struct tier_binding b = {.owner = sl_uuid_is_zero(&c->owner) ? c->binding.owner : c->owner};
    char owner[CATALOG_OWNER_MAX];
    bool unknown = false;
    if (sl_uuid_is_zero(&b.owner))
        io_random(reactor_io(reactor_current()), b.owner.b, sizeof(b.owner.b));
    for (uint32_t i = 0; i < c->survey.topics_n; i++) {
        const struct survey_topic *x = &c->survey.topics[i];
        unknown |= !x->described && !x->deleted && !is_live(c, &x->id);
    }
    int rc = unknown ? catalog_put_claim(t->port, t->cluster_id, &(struct sl_uuid){0}, &t->why) : 0;
    rc = rc ? rc : catalog_put_claim(t->port, t->cluster_id, &b.owner, &t->why);
    if (rc)
        return tier_fail(t, rc, "%s", t->why.text);
    tier_store_name(t->cfg, t->bucket, b.store);
    if ((rc = tier_binding_save(t->cfg, &b)))
        return tier_fail(t, rc, "%s/" TIER_BINDING_FILE ": %s", cfg_str(t->cfg, CFG_METADATA_LOG_DIR),
                         strerror(-rc));
    if ((rc = tier_runs_release(cfg_str(t->cfg, CFG_METADATA_LOG_DIR))))
        return tier_fail(t, rc, "%s/" TIER_RUNS_FILE ": %s", cfg_str(t->cfg, CFG_METADATA_LOG_DIR),
                         strerror(-rc));
    catalog_owner_print(&b.owner, owner);
    out_begin(&t->out, "store cluster_id owner");
    out_text(&t->out, b.store);
    out_text(&t->out, t->cluster_id);
    out_text(&t->out, owner);
    out_end(&t->out);
    out_say(&t->out, "The broker uses this store from its next round on, without a restart.");
    return 0;
}

int tier_command_claim(struct tier_tool *t)
{
    const char *dir = cfg_str(t->cfg, CFG_METADATA_LOG_DIR);
    struct check c = {.t = t};
    int rc = check_not_a_copy(t);
    rc = rc ? rc : tier_check_user(t, dir);
    rc = rc ? rc : begin(&c);
    if (!rc && !t->own_cluster)
        rc = tier_fail(t, -ENOENT, "%s has no metadata of cluster %s: run this on one of its brokers", dir,
                       t->cluster_id);
    rc = rc ? rc : claim(&c);
    end(&c);
    return rc ? TIER_EXIT_FAILED : 0;
}
