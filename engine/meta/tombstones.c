// Removes deleted topics from the remote store of tiered storage. tombstones.h has the rules and the file's format.
//
// Each deleted topic has a *note*, kept in memory and in a local file. A *tombstone* is an empty object in the store that marks the topic
// as deleted. A *hold* (engine/log/tier_holds.h) suspends deletions because the store has, or may have, *another history* of a partition:
// objects with leader epochs that this broker never saw, as when it is a restored backup beside the original (T23). A hold is *shown*, or
// confirmed, once a listing has had such an object. It then stops all deletions; until then it stops only those of its topic.
//
// One fiber runs a round every remote.log.manager.task.interval.ms:
//
// 1. Now and then it lists the tombstones, and adds notes for those that others wrote.
// 2. It checks the holds against the store, and ends those that no longer apply.
// 3. It writes the tombstones that are due (enum state). After the delete delay it *sweeps*: it lists and deletes the topic's objects.
// 4. Sweeps repeat with growing pauses, for late uploads. An empty one after seven days removes the tombstone and the note. A note that
//    never needed a tombstone goes after an hour by default.
//
// An error of the store or of the file is logged, and a later round tries again. No round runs until the file has been read. Everything
// runs on the controller's reactor. Only the fiber removes notes, so it may keep a pointer to one across a request.
#include "engine/meta/tombstones.h"

#include "engine/base/canary.h"
#include "engine/config/config_tier.h"
#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/base/time_units.h"
#include "engine/io/expiry_clock.h"
#include "engine/log/format/tier_name.h"
#include "engine/log/tier_holds.h"
#include "engine/log/tier_host.h"
#include "engine/meta/meta_private.h"
#include "engine/meta/replica_needs.h"
#include "engine/meta/tier/catalog.h"
#include "engine/meta/tier/keeper.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { ROUNDS_MAX = 120 }; // task intervals between two sweeps at most: an hour by default
enum { FILE_MAX = 1 << 30 };
// How long a tombstone and its note are kept.
static const int64_t KEEP_MS = INT64_C(7) * 24 * 3600 * 1000;

// The state of a note. These letters are stored in the file.
enum state {
    PLAIN = 'p',   // the topic had no remote.* setting, and gets a tombstone only if it has objects
    DUE = 'd',     // the tombstone is to be written
    WRITTEN = 'w', // the tombstone was written
    FOUND = 'f',   // this broker saw no RemoveTopicRecord, only a tombstone in the store
};

struct note {
    UT_hash_handle hh;
    struct sl_uuid id;   // the topic id
    int64_t at_ms;       // when the note was made, in wall-clock ms
    uint64_t due, pause; // in ns: when the next sweep is due (0: not planned yet), and the pause before it
    enum state state;
    bool swept, listed; // a sweep has succeeded in this run; the last listing had its tombstone
    // For this round: a hold keeps back both tombstone and sweep; or only the sweep, which needs another check first.
    bool held, unchecked;
    char topic[];
};

struct tombstones {
    struct meta *m;
    struct note *notes;        // hash table by topic id
    bool loaded, changed;      // the file was read; it differs from `notes`
    bool unsaved;              // the file lacks the note of a RemoveTopicRecord
    struct fiber_mutex saving; // for writing this file and that of the holds
    struct sbuf text;          // the file's content while it is written
    const struct tier_host *host;
    struct tier_catalog catalog; // the store's descriptions of topics, which name their owning cluster
    bool catalog_listed;         // `catalog` was read in this round
    struct bucket_port *port;    // for requests to the store; NULL: the fiber was not started
    struct fiber *fiber;
    struct fiber_wait running;
    struct timer timer;
    bool asleep, woken;
    uint64_t list_due;     // when the tombstones are listed next, in ns of the reactor's clock
    uint64_t remind_at;    // likewise, when the confirmed holds are logged again
    bool reminds;          // they are logged in this round
    uint64_t closed_holds; // confirmed holds without an open log, as counted in METRIC_TIER_HALTED
    struct bucket_why why; // the text of the store's last error
};

// ---- names --------------------------------------------------------------------------------------------------------------
void tombstone_key(char out[BUCKET_KEY_MAX], const char *cluster_id, const char *topic,
                   const struct sl_uuid *id)
{
    char area[TIER_PREFIX_MAX], text[SL_UUID_TEXT_LEN + 1];
    tier_area_print(area, cluster_id, "deleted");
    sl_uuid_to_text(id, text);
    snprintf(out, BUCKET_KEY_MAX, "%.100s%.249s/%s", area, topic, text);
}

const char *tier_topic_parse(const char *key, char topic[TEXT_TOPIC_MAX + 1], struct sl_uuid *id)
{
    size_t n = strcspn(key, "/");
    char text[SL_UUID_TEXT_LEN + 1];
    if (!key[n] || !topic_name_ok(key, n))
        return NULL;
    const char *at = key + n + 1;
    if (strcspn(at, "/") != SL_UUID_TEXT_LEN || sl_uuid_from_text(at, SL_UUID_TEXT_LEN, id))
        return NULL;
    sl_uuid_to_text(id, text);
    snprintf(topic, TEXT_TOPIC_MAX + 1, "%.*s", (int)n, key);
    return strncmp(text, at, SL_UUID_TEXT_LEN) ? NULL : at + SL_UUID_TEXT_LEN;
}

// ---- notes --------------------------------------------------------------------------------------------------------------
// Returns the topic's note, or creates one in this state.
static struct note *note_get(struct tombstones *t, const char *topic, const struct sl_uuid *id,
                             enum state state)
{
    struct note *x = NULL;
    HASH_FIND(hh, t->notes, id, sizeof(*id), x);
    if (x)
        return x;
    x = must_calloc(1, sizeof(*x) + strlen(topic) + 1);
    memcpy(x->topic, topic, strlen(topic) + 1);
    x->id = *id;
    x->state = state;
    x->at_ms = expiry_stamp_ms(t->m->r);
    HASH_ADD(hh, t->notes, id, sizeof(x->id), x);
    t->changed = true;
    return x;
}

static void note_drop(struct tombstones *t, struct note *x)
{
    HASH_DEL(t->notes, x); // NOLINT(clang-analyzer-unix.Malloc): the head of the table moves on
    free(x);
    t->changed = true;
}

// Creates the state on first use. Returns NULL on a node without tiered storage.
static struct tombstones *of(struct meta *m)
{
    if (!m->tombstones && cfg_tiers(m->cfg)) {
        m->tombstones = must_calloc(1, sizeof(*m->tombstones));
        m->tombstones->m = m;
        fiber_mutex_init(&m->tombstones->saving);
    }
    return m->tombstones;
}

static bool has_tier_settings(const struct topic_state *s)
{
    const struct meta_config_entry *v = s->draft ? s->draft->configs : s->frozen->configs;
    for (uint32_t i = 0; i < (s->draft ? s->draft->configs_n : s->frozen->configs_n); i++)
        if (!strncmp(v[i].key, "remote.", 7))
            return true;
    return false;
}

// Keeps a deleted topic's objects until a listing has shown no epoch above its last one (T23). This broker may have no replica that
// could have noticed the later epochs of another history.
static void hold_until_checked(struct tier_holds *holds, const struct topic_state *s)
{
    struct tier_hold hold = {.topic_id = s->id, .partition = -1};
    snprintf(hold.topic, sizeof(hold.topic), "%s", s->name);
    for (uint32_t i = 0; i < (s->draft ? s->draft->parts_n : s->frozen->partitions_n); i++) {
        const struct meta_partition *p = s->draft ? &s->draft->parts[i].p : &s->frozen->partitions[i];
        hold.epoch = SL_MAX(hold.epoch, p->leader_epoch);
    }
    tier_holds_put(holds, &hold);
}

void tombstones_note(struct meta *m, const struct topic_state *s)
{
    struct tombstones *t = of(m);
    if (!t || !topic_name_ok(s->name, s->name_len))
        return;
    struct note *x = note_get(t, s->name, &s->id, has_tier_settings(s) ? DUE : PLAIN);
    if (x->state == FOUND) { // its tombstone came first
        x->state = DUE;
        x->at_ms = expiry_stamp_ms(m->r);
        t->changed = true;
    }
    if (has_tier_settings(s) && tier_keeper_holds(m) && !SL_CANARY(TIER_DELETED_UNCHECKED))
        hold_until_checked(tier_keeper_holds(m), s);
    x->held = true; // a round may be under way
    t->unsaved = true;
}

bool tombstones_saw_deletion(const struct meta *m, const struct sl_uuid *id)
{
    const struct note *x = NULL;
    if (m->tombstones)
        HASH_FIND(hh, m->tombstones->notes, id, sizeof(*id), x);
    return x && x->state != FOUND;
}

// ---- the file -----------------------------------------------------------------------------------------------------------
// A record that was replayed at startup has made a note already. The file's state and time replace that note's.
static void read_line(struct tombstones *t, char *line)
{
    char *rest;
    const char *state = strtok_r(line, " ", &rest), *at = strtok_r(NULL, " ", &rest),
               *text = strtok_r(NULL, " ", &rest), *topic = strtok_r(NULL, " \r", &rest);
    struct sl_uuid id;
    if (!topic || !strchr("pdwf", state[0]) || !topic_name_ok(topic, strlen(topic)) ||
        sl_uuid_from_text(text, strlen(text), &id)) {
        SL_LOG_EVERY(60000, SL_WARN, "tier", "a damaged line of %s/" TOMBSTONES_FILE " is ignored",
                     t->m->dir);
        return;
    }
    struct note *x = note_get(t, topic, &id, FOUND);
    x->state = (enum state)state[0];
    x->at_ms = SL_MAX(strtoll(at, NULL, 10), 0LL);
}

static int load(struct tombstones *t, const char *path)
{
    uint8_t *text = NULL;
    size_t n;
    char *rest;
    int rc = fio_read_file(path, FILE_MAX, &text, &n);
    for (char *line = rc ? NULL : strtok_r((char *)text, "\n", &rest); line;
         line = strtok_r(NULL, "\n", &rest))
        read_line(t, line);
    free(text);
    t->loaded = !rc || rc == -ENOENT;
    return t->loaded ? 0 : rc;
}

static int store(struct tombstones *t, const char *path)
{
    char id[SL_UUID_TEXT_LEN + 1];
    for (const struct note *x = t->notes; x; x = x->hh.next) {
        sl_uuid_to_text(&x->id, id);
        sbuf_printf(&t->text, "%c %" PRId64 " %s %s\n", x->state, x->at_ms, id, x->topic);
    }
    t->changed = false;
    int rc = t->text.failed ? -ENOMEM : fio_write_file(path, t->text.len ? t->text.data : "", t->text.len);
    sbuf_free(&t->text);
    sbuf_init(&t->text);
    t->changed |= rc != 0;
    return rc;
}

static void save_holds(struct tombstones *t)
{
    struct tier_holds *holds = tier_keeper_holds(t->m);
    fiber_lock(&t->saving);
    int rc = holds ? tier_holds_save(holds, t->m->dir) : 0;
    fiber_unlock(&t->saving);
    if (rc)
        SL_LOG_EVERY(60000, SL_WARN, "tier", "%s/" TIER_HOLDS_FILE " cannot be updated: %s", t->m->dir,
                     strerror(-rc));
}

void tombstones_save_holds(struct meta *m)
{
    if (m->tombstones)
        save_holds(m->tombstones);
}

// Reads the file if that is still due, and writes it if the notes have changed. Also saves the holds. Returns false after an error.
static bool save(struct tombstones *t)
{
    char path[SL_PATH_BYTES];
    struct io_stat st;
    save_holds(t);
    snprintf(path, sizeof(path), "%s/" TOMBSTONES_FILE, t->m->dir);
    fiber_lock(&t->saving);
    int rc = t->loaded ? 0 : load(t, path);
    if (!rc && t->notes && !t->changed && fio_stat(path, &st) == -ENOENT)
        t->changed = true; // write it again: a script that frees space may have taken it for garbage
    if (!rc && t->changed && !SL_CANARY(TIER_NOTE_LATE))
        rc = store(t, path);
    fiber_unlock(&t->saving);
    if (rc)
        SL_LOG_EVERY(60000, SL_WARN, "tier", "deleted topics cannot be noted path=%s: %s", path,
                     strerror(-rc));
    return !rc;
}

static void wake(struct tombstones *t)
{
    if (t->asleep && !t->woken)
        fiber_wake(t->fiber);
    t->woken = true;
}

bool tombstones_save(struct meta *m)
{
    struct tombstones *t = m->tombstones;
    if (!t || !t->unsaved)
        return true;
    t->unsaved = !save(t);
    wake(t);
    return !t->unsaved;
}

// ---- the store ----------------------------------------------------------------------------------------------------------
static uint64_t interval(const struct tombstones *t)
{
    return (uint64_t)SL_MIN(cfg_int(t->m->cfg, CFG_REMOTE_LOG_MANAGER_TASK_INTERVAL_MS), KEEP_MS) * MS;
}

bool tier_may_act(const struct meta *m)
{
    return m->begun && !m->stopping && !m->broken && m->image->pub.broker_epoch >= 0;
}

// The store must also be verified as the one that has this broker's data (T17). A deletion that was carried out in another store would
// count as done, and be forgotten.
static bool may_act(const struct tombstones *t)
{
    return tier_may_act(t->m) && t->host->standing > TIER_STORE_CHANGED;
}

static bool may_delete(const struct tombstones *t)
{
    return may_act(t) && !tier_holds_forbid(t->host->holds);
}

static bool topic_exists(const struct tombstones *t, const struct note *x)
{
    // The state is empty for a moment while a snapshot is read, and the image is not.
    return (state_find_id(t->m, &x->id) || meta_find_topic_id(&t->m->image->pub, &x->id)) &&
           !SL_CANARY(TIER_MOVE_DELETES);
}

// The ns until a topic's first sweep: the delete delay, and one interval for each unfenced tiering broker with a lower id, so that the
// brokers do not all delete the same objects at once.
static uint64_t first_delay(const struct tombstones *t)
{
    const struct meta_image *img = &t->m->image->pub;
    uint64_t before = 0;
    for (uint32_t i = 0; i < img->brokers_n && img->brokers[i].id < img->node_id; i++)
        before += !img->brokers[i].fenced && meta_broker_tiers(&img->brokers[i]);
    int64_t delay = SL_MAX(cfg_int(img->config, CFG_LOG_SEGMENT_DELETE_DELAY_MS),
                           cfg_int(img->config, CFG_SLUICE_TOPIC_DELETE_DELAY_MS));
    delay = SL_MIN(delay, KEEP_MS);
    return (uint64_t)SL_MAX(delay, INT64_C(0)) * MS + SL_MIN(before, (uint64_t)ROUNDS_MAX) * interval(t);
}

static int on_tombstone(void *arg, const char *name, uint64_t bytes)
{
    char topic[TEXT_TOPIC_MAX + 1];
    struct sl_uuid id;
    const char *rest = tier_topic_parse(name, topic, &id);
    (void)bytes;
    if (rest && (!*rest || SL_CANARY(TIER_TOMBSTONE_BY_ABSENCE)))
        note_get(arg, topic, &id, *rest ? DUE : FOUND)->listed = true;
    return 0;
}

// Lists the store's tombstones. That finds those of `sluice tier purge`, and of brokers that are gone.
static int find_tombstones(struct tombstones *t)
{
    char area[TIER_PREFIX_MAX];
    for (struct note *x = t->notes; x; x = x->hh.next)
        x->listed = false;
    tier_area_print(area, t->m->id.cluster_id, SL_CANARY(TIER_TOMBSTONE_BY_ABSENCE) ? "topics" : "deleted");
    int rc = bucket_list(t->port, area, "", on_tombstone, t, &t->why);
    for (struct note *x = t->notes, *next; x && !rc; x = next) {
        next = x->hh.next;
        if (!x->listed && (x->state == FOUND || (x->state == WRITTEN && topic_exists(t, x))))
            note_drop(t, x); // somebody has removed the tombstone
    }
    if (!rc)
        t->list_due = reactor_now(t->m->r) + ROUNDS_MAX * interval(t);
    return rc;
}

static int put_tombstone(struct tombstones *t, struct note *x)
{
    char key[BUCKET_KEY_MAX];
    tombstone_key(key, t->m->id.cluster_id, x->topic, &x->id);
    int rc = bucket_put_empty(t->port, key, &t->why);
    x->state = rc ? DUE : WRITTEN;
    t->changed = true;
    return rc;
}

struct sweep {
    struct tombstones *t;
    struct note *x;
    char prefix[TIER_PREFIX_MAX];
    uint64_t objects, bytes;
};

// Deletes one listed object. The topic's tombstone is written first, if it has none yet.
static int on_object(void *arg, const char *name, uint64_t bytes)
{
    struct sweep *s = arg;
    char key[TIER_PREFIX_MAX + BUCKET_KEY_MAX];
    bool unmarked = s->x->state == PLAIN || s->x->state == DUE;
    int rc = unmarked && may_delete(s->t) ? put_tombstone(s->t, s->x) : 0;
    if (rc || !may_delete(s->t) || topic_exists(s->t, s->x))
        return rc ? rc : -ECANCELED;
    snprintf(key, sizeof(key), "%s%s", s->prefix, name);
    s->objects++;
    s->bytes += bytes;
    return bucket_delete(s->t->port, key, &s->t->why);
}

// Whether the topic belongs to another cluster with the same cluster id, whose objects must stay (T16). A topic whose RemoveTopicRecord
// was seen here is this cluster's in any case.
static bool is_foreign(const struct tombstones *t, const struct note *x)
{
    const struct catalog_entry *e = catalog_find(&t->catalog, &x->id);
    if (x->state != FOUND || SL_CANARY(TIER_FOREIGN_SWEPT))
        return false;
    return e ? !sl_uuid_eq(&e->owner, tier_keeper_owner(t->m)) : t->host->standing == TIER_STORE_FOREIGN;
}

// Deletes the topic's objects, and then its descriptions, which until then say whose objects these are. Returns 0, -errno, or 1 if the
// topic is left to the cluster that owns it.
static int remove_topic(struct tombstones *t, struct sweep *s)
{
    const char *cluster_id = t->m->id.cluster_id;
    int rc = t->catalog_listed ? 0 : catalog_list(t->port, cluster_id, &t->catalog, &t->why);
    t->catalog_listed = !rc;
    if (rc || is_foreign(t, s->x))
        return rc ? rc : 1;
    rc = bucket_list(t->port, s->prefix, "", on_object, s, &t->why);
    if (!rc && (!may_delete(t) || topic_exists(t, s->x)))
        rc = -ECANCELED;
    return rc ? rc : catalog_delete(t->port, cluster_id, &t->catalog, &s->x->id, 0, &t->why);
}

// Sweeps one topic and plans the next sweep. After the last one it frees `x`.
static int sweep(struct tombstones *t, struct note *x)
{
    struct sweep s = {.t = t, .x = x};
    char key[BUCKET_KEY_MAX];
    uint64_t longest = ROUNDS_MAX * interval(t);
    tier_prefix_print(s.prefix, t->m->id.cluster_id, x->topic, &x->id, -1);
    int rc = remove_topic(t, &s);
    x->pause = SL_MIN(rc < 0 || s.objects || !x->pause ? interval(t) : 2 * x->pause, longest);
    x->due = reactor_now(t->m->r) + x->pause;
    x->swept |= rc >= 0;
    if (rc)
        return SL_MIN(rc, 0);
    if (s.objects)
        sl_log(SL_INFO, "tier",
               "removed a deleted topic from the remote store topic=%s objects=%" PRIu64 " bytes=%" PRIu64,
               x->topic, s.objects, s.bytes);
    int64_t age = expiry_now_ms(t->m->r) - x->at_ms;
    if (s.objects || !may_delete(t) || age < (x->state == PLAIN ? (int64_t)(longest / MS) : KEEP_MS))
        return 0;
    tombstone_key(key, t->m->id.cluster_id, x->topic, &x->id);
    rc = x->state == PLAIN || x->state == DUE ? 0 : bucket_delete(t->port, key, &t->why);
    if (!rc)
        note_drop(t, x);
    return rc;
}

static bool is_due(const struct tombstones *t, struct note *x)
{
    if (!x->due)
        x->due = reactor_now(t->m->r) + first_delay(t);
    return reactor_now(t->m->r) >= x->due;
}

// Does what is due for one note. Nothing is deleted while the metadata has the topic. May free `x`.
static int advance_note(struct tombstones *t, struct note *x)
{
    char key[BUCKET_KEY_MAX];
    if (topic_exists(t, x)) {
        tombstone_key(key, t->m->id.cluster_id, x->topic, &x->id);
        if (x->listed && !SL_CANARY(TIER_TOMBSTONE_BY_ABSENCE))
            SL_LOG_EVERY(600000, SL_WARN, "tier",
                         "topic %s exists, but the remote store marks it as deleted, and a restore would "
                         "leave it out: delete the topic, or the object %s",
                         x->topic, key);
        x->due = 0;
        return 0;
    }
    bool due = is_due(t, x);
    if (x->held || !may_delete(t))
        return 0;
    // Unless this cluster has claimed the store, the tombstone waits until the sweep finds an object of the topic.
    bool owned = t->host->standing == TIER_STORE_OWNED || SL_CANARY(TIER_TOMBSTONE_BY_ABSENCE);
    int rc = x->state == DUE && owned ? put_tombstone(t, x) : 0;
    return rc || !due || x->unchecked ? rc : sweep(t, x);
}

// ---- holds (T23) --------------------------------------------------------------------------------------------------------
// Holds of one topic, in the order of compare_holds. One listing serves them all.
struct search {
    struct tier_hold *holds;
    uint32_t n;
};

static int compare_partitions(const void *left, const void *right)
{
    const struct tier_hold *a = left, *b = right;
    return (a->partition > b->partition) - (a->partition < b->partition);
}

static int compare_holds(const void *left, const void *right)
{
    const struct tier_hold *a = left, *b = right;
    int order =
        a->shown != b->shown ? b->shown - a->shown : memcmp(&a->topic_id, &b->topic_id, sizeof(a->topic_id));
    return order ? order : compare_partitions(a, b);
}

static void show_if_above(const struct search *s, int32_t partition, int32_t epoch)
{
    const struct tier_hold key = {.partition = partition};
    struct tier_hold *hold = bsearch(&key, s->holds, s->n, sizeof(key), compare_partitions);
    if (hold && epoch > hold->epoch)
        hold->shown = true;
}

// Compares the leader epoch in one listed name with the holds.
static int on_held_name(void *arg, const char *path, uint64_t bytes)
{
    const struct search *s = arg;
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
    struct tier_object o;
    struct tier_mark mark;
    int32_t epoch = tier_object_parse(name, bytes, &o) ? o.epoch
                    : tier_mark_parse(name, &mark)     ? mark.epoch
                                                       : -1;
    show_if_above(s, -1, epoch);
    show_if_above(s, s->n == 1 ? s->holds->partition : (int32_t)strtol(path, NULL, 10), epoch);
    return s->n == 1 && s->holds->shown;
}

// Sets `shown` of each hold: whether the store has names of another history. After an error those flags mean nothing.
static int find_other_history(struct tombstones *t, struct search s)
{
    char prefix[TIER_PREFIX_MAX];
    const struct tier_hold *first = s.holds;
    tier_prefix_print(prefix, t->m->id.cluster_id, first->topic, &first->topic_id,
                      s.n == 1 ? first->partition : -1);
    s.holds->shown = false; // a hold that was shown before is always searched for alone
    int rc = may_act(t) ? bucket_list(t->port, prefix, "", on_held_name, &s, &t->why) : -ECANCELED;
    return rc || may_act(t) ? rc : -ECANCELED;
}

// Every hold gets its own log line, because the remedy needs each one's prefix and epoch.
static void report_hold(struct tombstones *t, const struct tier_hold *hold)
{
    char prefix[TIER_PREFIX_MAX];
    tier_prefix_print(prefix, t->m->id.cluster_id, hold->topic, &hold->topic_id, hold->partition);
    sl_log(SL_ERROR, "tier",
           "nothing is deleted from the remote store: it has objects of leader epochs above %d, which "
           "this broker's topic never had. See \"Tiering has stopped\" in docs/TIERED.md topic=%s "
           "store=%s prefix=%s",
           hold->epoch, hold->topic, bucket_name(t->host->bucket), prefix);
    if (t->reminds)
        t->remind_at = reactor_now(t->m->r) + ROUNDS_MAX * interval(t);
}

// Whether this broker no longer has a replica of the partition. Its later leaders write higher epochs, and check the store themselves.
static bool has_moved_away(const struct tombstones *t, const struct tier_hold *hold)
{
    const struct meta_image *img = &t->m->image->pub;
    const struct meta_topic *topic = meta_find_topic_id(img, &hold->topic_id);
    return topic && (uint32_t)hold->partition < topic->partitions_n &&
           meta_role_of(&topic->partitions[hold->partition], img->node_id) == META_ABSENT;
}

// For a hold that the store has confirmed before: ends it if the other history is gone, or the partition has moved away.
static int check_shown(struct tombstones *t, struct tier_hold *hold)
{
    bool moved = may_act(t) && has_moved_away(t, hold);
    int rc = moved ? 0 : find_other_history(t, (struct search){hold, 1});
    if (!rc && (moved || !hold->shown))
        tier_holds_remove(t->host->holds, &hold->topic_id, hold->partition, false);
    else if (!rc && t->reminds)
        report_hold(t, hold);
    return rc;
}

// Checks the unconfirmed holds of a deleted topic against the store: before its tombstone is written, and again before its first sweep.
// They end after that second check, unless the store shows another history.
static int check_deleted(struct tombstones *t, struct search s)
{
    struct note *x = NULL;
    HASH_FIND(hh, t->notes, &s.holds->topic_id, sizeof(s.holds->topic_id), x);
    // The image has a deleted topic until the next publication, so only the state shows that it is back.
    bool needed = x && !state_find_id(t->m, &x->id), due = needed && !x->held && is_due(t, x);
    if (needed && (x->held || (!due && x->state != DUE))) {
        x->held = true;
        return 0;
    }
    int rc = needed ? find_other_history(t, s) : 0;
    if (needed) {
        x->held |= rc != 0;
        x->unchecked |= !due;
    }
    for (const struct tier_hold *hold = s.holds; hold < s.holds + s.n && !rc; hold++) {
        if (needed && hold->shown) {
            x->held = true;
            tier_holds_put(t->host->holds, hold);
            report_hold(t, hold);
        } else if (due || !needed) {
            tier_holds_remove(t->host->holds, &hold->topic_id, hold->partition, false);
        }
    }
    return rc;
}

// Sets the metric of deleted topics that have not been swept yet.
static void count(const struct tombstones *t)
{
    uint64_t n = 0;
    for (const struct note *x = t->notes; x; x = x->hh.next)
        n += !x->swept && (x->listed || !topic_exists(t, x));
    if (reactor_metrics(t->m->r))
        metric_set(reactor_metrics(t->m->r), METRIC_TIER_TOMBSTONES, n);
}

static void complain(const struct tombstones *t, int rc)
{
    if (rc && rc != -ECANCELED)
        SL_LOG_EVERY(60000, SL_WARN, "tier", "deleted topics cannot be removed from the remote store: %s",
                     t->why.text);
}

// Checks all holds without an open log; an open log ends its hold itself. Sets `held` and `unchecked` of the notes for this round.
static void check_holds(struct tombstones *t)
{
    uint32_t n, closed = 0;
    struct tier_hold *all = tier_holds_copy(t->host->holds, &n);
    for (struct note *x = t->notes; x; x = x->hh.next) {
        x->held = topic_exists(t, x); // its logs may be open still, and their holds missing from `all`
        x->unchecked = false;
    }
    t->reminds = reactor_now(t->m->r) >= t->remind_at;
    qsort(all, n, sizeof(*all), compare_holds);
    for (struct tier_hold *hold = all, *end; hold < all + n; hold = end) {
        end = hold + 1;
        while (!hold->shown && end < all + n && sl_uuid_eq(&end->topic_id, &hold->topic_id))
            end++;
        int rc = hold->open    ? 0
                 : hold->shown ? check_shown(t, hold)
                               : check_deleted(t, (struct search){hold, (uint32_t)(end - hold)});
        complain(t, rc);
    }
    free(all);
    all = tier_holds_copy(t->host->holds, &n);
    for (uint32_t i = 0; i < n; i++)
        closed += all[i].shown && !all[i].open;
    free(all);
    reactor_count(t->m->r, METRIC_TIER_HALTED, closed - t->closed_holds);
    t->closed_holds = closed;
}

// An object that the store will not delete holds up only its own topic.
static void run_round(struct tombstones *t)
{
    if (!save(t) && !t->loaded)
        return;
    count(t);
    t->catalog_listed = false;
    if (may_act(t) && reactor_now(t->m->r) >= t->list_due)
        complain(t, find_tombstones(t));
    if (may_act(t))
        check_holds(t);
    for (struct note *x = t->notes, *next; x && may_act(t); x = next) {
        next = x->hh.next;
        complain(t, advance_note(t, x));
    }
    catalog_free(&t->catalog);
    count(t);
    (void)save(t);
}

static void on_timer(struct timer *timer)
{
    wake(SL_CONTAINER_OF(timer, struct tombstones, timer));
}

static void run(void *arg)
{
    struct tombstones *t = arg;
    struct reactor *r = t->m->r;
    while (!t->m->stopping) {
        bool acts = may_act(t);
        t->woken = false;
        if (t->host->read_only)
            (void)save(t);
        else if (tier_may_act(t->m))
            run_round(t);
        timer_set(r, &t->timer, reactor_now(r) + (acts ? interval(t) : SL_MIN(interval(t), 1000 * MS)));
        t->asleep = true;
        fiber_park_until(&t->woken);
        t->asleep = false;
        timer_cancel(r, &t->timer);
    }
    (void)save(t);
    t->fiber = NULL;
    fiber_wait_done(&t->running);
}

// ---- start and stop -----------------------------------------------------------------------------------------------------
int tombstones_start(struct meta *m, const struct tier_host *h)
{
    struct tombstones *t = of(m);
    if (!t)
        return 0;
    timer_init(&t->timer, on_timer);
    t->host = h;
    t->port = bucket_port_create(h->bucket, m->r);
    t->fiber = t->port ? fiber_spawn(m->r, run, t, 0) : NULL;
    fiber_wait_add(&t->running, t->fiber != NULL);
    return t->fiber ? 0 : -ENOMEM;
}

bool tombstones_flush(struct meta *m)
{
    return m->tombstones && m->tombstones->port && bucket_port_flush(m->tombstones->port);
}

void tombstones_stop(struct meta *m)
{
    struct tombstones *t = m->tombstones;
    if (!t || !t->fiber)
        return;
    bucket_port_cancel(t->port);
    wake(t);
    fiber_wait(&t->running);
}

void tombstones_destroy(struct meta *m)
{
    struct tombstones *t = m->tombstones;
    if (!t)
        return;
    while (t->notes)
        note_drop(t, t->notes);
    bucket_port_destroy(t->port);
    catalog_free(&t->catalog);
    sbuf_free(&t->text);
    free(t);
}
