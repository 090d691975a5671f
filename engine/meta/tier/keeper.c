// The keeper: one fiber in each broker that decides whether the remote store may be used, and keeps a description of each tiered topic
// there for `sluice tier restore`. Its decision is the store's *standing*, in tier_host.standing, which the shards obey.
//
// Several clusters may have one cluster id, and so one folder in the store. Each therefore has a second name, its *owner*, and writes a
// *claim*, an empty object with that name, before it uploads. Claims and descriptions form the *catalog* (catalog.h). The broker
// remembers the store's name and its owner in a local file, the *binding* (binding.h).
//
// The fiber runs a *round* at startup, when a tiered topic has changed, and every ROUNDS_MAX task intervals:
//   1. List the catalog, and compute from the metadata what the descriptions should be.
//   2. Check that this is the broker's own store (T17): it has the remembered name and claim, or else shows some of the broker's remote
//      records, if there are any. If not, the standing is CHANGED, and the store is not used. Otherwise it may be read: UNCLAIMED.
//   3. Find this cluster's claim, or write one (T16). If the folder describes only another cluster's topics, the standing is FOREIGN, and
//      nothing is uploaded. With a claim it is OWNED, and uploads begin.
//   4. Write each description that differs from the listed one, and delete those that it supersedes (T20).
//
// If a request to the store fails, the standing stays as it is, and the round is repeated after a backoff of up to 5 s. CHANGED and
// FOREIGN are logged and shown in a gauge. A round then runs in every task interval, so that a restored mount or `sluice tier claim` needs
// no restart.
//
// A pointer into the metadata image is not valid across a request, so the fiber first copies what it needs. The keeper's port to the
// store also serves the watch for a running copy of this broker (runs.h), which this file starts and stops.
#include "engine/meta/tier/keeper.h"

#include "engine/base/canary.h"
#include "engine/base/crc32c.h"
#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "engine/log/format/tier_name.h"
#include "engine/log/recover/log_start.h"
#include "engine/log/tier_holds.h"
#include "engine/meta/meta_private.h"
#include "engine/meta/tier/binding.h"
#include "engine/meta/tier/runs.h"

#include <errno.h>
#include <stdio.h>

enum { ROUNDS_MAX = 120 }; // task intervals between two listings at most: an hour by default
// The fiber sleeps for TICK_NS between its checks for due work. After a failed round it sleeps for a backoff instead, which doubles from
// RETRY_FIRST_NS to RETRY_MOST_NS. No sleep is longer than the task interval.
static const uint64_t TICK_NS = 2000 * MS, RETRY_FIRST_NS = 20 * MS, RETRY_MOST_NS = 5000 * MS;
// After collect_wanted, a new metadata image does not wake the fiber for REST_NS times the number of described topics. Each image costs a
// pass over all topics, and a burst of images must not fill the reactor.
static const uint64_t REST_NS = 10000;

// A log that had remote records at startup. The right store must show some of them.
struct expected {
    struct sl_uuid topic;
    int32_t partition;
    int64_t local_start; // the log's first local offset; the remote records lie below it
    bool if_tiered;      // its log start is only inferred, so it counts only if its topic is tiered
};

// A topic's description as the store should have it.
struct wanted {
    struct catalog_entry e; // its key; e.sequence is 0 unless this round has written it
    size_t at;              // the byte position of its content in tier_keeper.contents
};

struct tier_keeper {
    struct meta *m;
    struct tier_host *host;
    char store[TIER_STORE_NAME_MAX]; // the name of the configured store
    struct tier_binding known;       // what the binding file says
    struct sl_uuid owner;            // this cluster's owner in the store; zero: none yet
    struct expected *expected;
    struct wanted *wanted;
    uint32_t expected_n, expected_cap, wanted_n, wanted_cap;
    // The store lies in a log directory. Only this broker can reach it, and Kafka refuses that directory, so the store gets no
    // claim and no descriptions.
    bool embedded;
    bool expects_topics; // after a restore or a lost claim, the store must show some topic of the metadata
    struct sbuf contents, settings; // the contents of all of `wanted`; scratch space for one topic's settings
    struct tier_catalog catalog;    // as last listed
    uint64_t digest, described;     // a hash of `wanted`; its value after the last successful round
    uint64_t version;               // the version of the metadata image that `wanted` is from
    // Three times, in ns on the reactor's clock: from when a new image wakes the fiber (see REST_NS), when the next round is due even
    // without a change, and when a FOREIGN store is next searched for this cluster's objects. retry_ns is the backoff; 0 after a success.
    uint64_t rested, list_due, search_due, retry_ns;
    struct bucket_port *port;
    struct tier_runs *runs;    // the watch for a copy of this broker, which uses `port` too; may be NULL
    struct fiber *fiber;       // NULL before its start and after its end
    struct fiber_wait running; // tier_keeper_stop waits on this for the fiber's end
    struct timer timer;        // ends the fiber's sleep
    bool asleep, woken;        // the fiber is parked between two rounds; its wake-up is under way
    struct bucket_why why;     // why the last request failed
};

static const char *cluster_id(const struct tier_keeper *k)
{
    return k->host->cluster_id;
}

static const struct meta_topic *find_topic(const struct tier_keeper *k, const struct sl_uuid *id)
{
    return meta_find_topic_id(&k->m->image->pub, id);
}

// Whether the topic is this cluster's: it exists, or was deleted recently.
static bool has_topic(const void *keeper, const struct sl_uuid *id)
{
    const struct tier_keeper *k = keeper;
    return find_topic(k, id) || tombstones_saw_deletion(k->m, id);
}

// ---- what the metadata says -----------------------------------------------------------------------------------------------
// Encodes the topic's description, and adds it to `wanted` and to the digest.
static void add_wanted(struct tier_keeper *k, const struct meta_topic *t)
{
    struct wanted w = {.e = {.id = t->id, .offset = SL_MAX(k->m->image->pub.offset, INT64_C(0))},
                       .at = k->contents.len};
    sbuf_reset(&k->settings);
    for (uint32_t i = 0; i < t->configs_n; i++) {
        (void)sbuf_append(&k->settings, t->configs[i].key, strlen(t->configs[i].key) + 1);
        (void)sbuf_append(&k->settings, t->configs[i].value, strlen(t->configs[i].value) + 1);
    }
    tier_description_encode(&(struct tier_description){.tiered = t->config->remote_storage_enable,
                                                       .partitions = (int32_t)t->partitions_n,
                                                       .retention_ms = t->config->retention_ms,
                                                       .retention_bytes = t->config->retention_bytes,
                                                       .settings = k->settings.data,
                                                       .settings_bytes = (uint32_t)k->settings.len},
                            &k->contents);
    if (k->settings.failed || k->contents.failed)
        sl_panic("tier: out of memory for a topic's description");
    w.e.bytes = (uint32_t)(k->contents.len - w.at);
    w.e.crc = crc32c(0, k->contents.data + w.at, w.e.bytes);
    snprintf(w.e.topic, sizeof(w.e.topic), "%s", t->name);
    k->digest += sl_uuid_hash(&t->id) * (2 * (uint64_t)w.e.crc + 1);
    MUST_ROOM(k->wanted, k->wanted_n, k->wanted_cap);
    k->wanted[k->wanted_n++] = w;
}

// Rebuilds `wanted` from the current metadata image. A topic stays described when its tiering is switched off, or a restore would bring
// its old settings back.
static void collect_wanted(struct tier_keeper *k)
{
    const struct meta_image *img = &k->m->image->pub;
    k->version = img->version;
    k->wanted_n = 0;
    k->digest = 0;
    sbuf_reset(&k->contents);
    for (uint32_t i = 0; i < img->topics_n; i++) {
        const struct meta_topic *t = img->topics[i];
        bool tiered = t->config->remote_storage_enable && !t->internal;
        if ((tiered || t->config->remote_log_delete_on_disable || catalog_find(&k->catalog, &t->id)) &&
            t->partitions_n && topic_name_ok(t->name, t->name_len))
            add_wanted(k, t);
    }
    k->rested = reactor_now(k->m->r) + k->wanted_n * REST_NS;
}

// ---- searching the store --------------------------------------------------------------------------------------------------
// A listing that ends at the first name that it is looking for.
struct search {
    const struct tier_keeper *k;
    int64_t below; // for on_partition_name: only objects that begin below this offset count
    bool found;
};

// Looks for an object with remote records, or for a *mark*, the empty object that an expiry leaves. So a partition that ever had remote
// records always has one of the two.
static int on_partition_name(void *arg, const char *name, uint64_t bytes)
{
    struct search *s = arg;
    struct tier_object o;
    struct tier_mark mark;
    s->found = tier_object_parse(name, bytes, &o) ? o.base < s->below : tier_mark_parse(name, &mark);
    return s->found;
}

static int on_any_name(void *arg, const char *name, uint64_t bytes)
{
    (void)name, (void)bytes;
    return ((struct search *)arg)->found = true;
}

static int on_topic_name(void *arg, const char *name, uint64_t bytes)
{
    struct search *s = arg;
    char topic[TEXT_TOPIC_MAX + 1];
    struct sl_uuid id;
    (void)bytes;
    s->found =
        tier_topic_parse(name, topic, &id) && !has_topic(s->k, &id) && !catalog_find(&s->k->catalog, &id);
    return s->found;
}

// Returns 1 if the store shows remote records of some log in `expected`, or none of those logs is left to look for. Otherwise returns 0,
// or -errno.
static int has_expected_records(struct tier_keeper *k)
{
    bool any = false;
    for (const struct expected *x = k->expected; x < k->expected + k->expected_n; x++) {
        const struct meta_topic *t = find_topic(k, &x->topic);
        struct search s = {.below = x->local_start};
        char prefix[TIER_PREFIX_MAX];
        if (!t || (x->if_tiered && !t->config->remote_storage_enable && !t->config->remote_log_copy_disable))
            continue;
        any = true;
        tier_prefix_print(prefix, cluster_id(k), t->name, &t->id, x->partition);
        int rc = bucket_list(k->port, prefix, "", on_partition_name, &s, &k->why);
        if (rc || s.found)
            return rc ? rc : 1;
    }
    return !any;
}

// Returns 1 if the store has an object of any topic in `wanted`, 0 if not, or -errno.
static int has_own_objects(struct tier_keeper *k)
{
    for (const struct wanted *w = k->wanted; w < k->wanted + k->wanted_n; w++) {
        struct search s = {0};
        char prefix[TIER_PREFIX_MAX];
        tier_prefix_print(prefix, cluster_id(k), w->e.topic, &w->e.id, -1);
        int rc = bucket_list(k->port, prefix, "", on_any_name, &s, &k->why);
        if (rc || s.found)
            return rc ? rc : 1;
    }
    return 0;
}

// Returns 1 if the store has objects of a topic that neither the metadata nor a description has, 0 if not, or -errno. An older release
// wrote such objects, in this cluster or another.
static int has_unknown_objects(struct tier_keeper *k)
{
    struct search s = {.k = k};
    char area[TIER_PREFIX_MAX];
    tier_area_print(area, cluster_id(k), "topics");
    int rc = bucket_list(k->port, area, "", on_topic_name, &s, &k->why);
    return rc ? rc : s.found;
}

// ---- the standing ---------------------------------------------------------------------------------------------------------
static void update_gauges(const struct tier_keeper *k)
{
    struct metrics *metrics = reactor_metrics(k->m->r);
    if (!metrics)
        return;
    metric_set(metrics, METRIC_TIER_STORE_CHANGED, k->host->standing == TIER_STORE_CHANGED);
    metric_set(metrics, METRIC_TIER_STORE_FOREIGN, k->host->standing == TIER_STORE_FOREIGN);
    metric_set(metrics, METRIC_TIER_STORE_FAILING, bucket_is_failing(k->host->bucket));
}

// Publishes the standing to the shards, and logs an error, at most once a minute, if it refuses the store.
static void set_standing(struct tier_keeper *k, enum tier_standing standing)
{
    bool same = !*k->known.store || !strcmp(k->known.store, k->store);
    if (standing == TIER_STORE_CHANGED)
        SL_LOG_EVERY(
            60000, SL_ERROR, "tier",
            "the remote store has changed: it lacks this broker's remote records, and is not used. %s%s. "
            "If those records are lost for good, run `sluice tier claim` store=%s",
            same ? "Mount it, or set sluice.tier.url and log.dirs as they were"
                 : "Copy all objects to it, or go back to ",
            same ? "" : k->known.store, k->store);
    if (standing == TIER_STORE_FOREIGN)
        SL_LOG_EVERY(
            60000, SL_ERROR, "tier",
            "the remote store belongs to another cluster with the same cluster id, so nothing is "
            "uploaded. Give this cluster a prefix of its own in sluice.tier.url. To get that cluster's "
            "topics back, use `sluice tier restore`; to write beside them, `sluice tier claim` "
            "store=%s cluster.id=%s",
            k->store, cluster_id(k));
    if (standing != k->host->standing)
        tier_runs_wake(k->runs);
    k->host->standing = standing;
    update_gauges(k);
}

// Step 2. Returns 1 if this is the store that has the broker's remote records, 0 if it is another one, or -errno (T17). `own` is this
// cluster's owner according to the catalog, or zero if the catalog does not know this cluster.
static int is_own_store(struct tier_keeper *k, const struct sl_uuid *own)
{
    bool claimed = !sl_uuid_is_zero(&k->known.owner) && catalog_has_claim(&k->catalog, &k->known.owner);
    enum tier_standing was = k->host->standing;
    if ((claimed && !strcmp(k->known.store, k->store)) || SL_CANARY(TIER_CHANGED_STORE))
        return 1;
    // If the claim vanishes under a running broker, a mount is gone or a bucket's lifecycle rule has deleted it. The store must then show
    // this cluster's topics again.
    k->expects_topics |=
        !k->embedded && was == TIER_STORE_OWNED && !catalog_has_claim(&k->catalog, &k->owner);
    int found = was <= TIER_STORE_CHANGED ? has_expected_records(k) : 1;
    if (found > 0 && k->expects_topics && k->wanted_n && sl_uuid_is_zero(own))
        found = has_own_objects(k);
    return found;
}

// Returns 1 if this cluster, which the catalog does not know, may claim the folder; 0 if not; or -errno. It may if the folder describes
// no topics, or has objects of this cluster's topics (T16). A search in vain is repeated only every ROUNDS_MAX task intervals.
static int may_claim(struct tier_keeper *k)
{
    uint64_t now = reactor_now(k->m->r);
    if (!k->catalog.entries_n || SL_CANARY(TIER_FOREIGN_WRITES))
        return 1;
    if (k->host->standing == TIER_STORE_FOREIGN && now < k->search_due)
        return 0;
    int found = has_own_objects(k);
    if (!found)
        k->search_due = now + ROUNDS_MAX * k->host->interval_ns;
    return found;
}

// Returns the owner for a new claim: the remembered one, or else one that is derived from the lowest id of the topics in `wanted`.
static struct sl_uuid choose_owner(const struct tier_keeper *k)
{
    struct sl_uuid lowest = k->wanted[0].e.id;
    for (uint32_t i = 1; i < k->wanted_n; i++)
        if (sl_uuid_cmp(&k->wanted[i].e.id, &lowest) < 0)
            lowest = k->wanted[i].e.id;
    return sl_uuid_is_zero(&k->known.owner) ? catalog_owner_of(&lowest) : k->known.owner;
}

// Writes the claim. If the folder has objects of unknown topics, a claim of the owner "unknown" is written first, so that the tools do
// not take those topics for this cluster's.
static int claim(struct tier_keeper *k, const struct sl_uuid *owner)
{
    static const struct sl_uuid unknown;
    char text[CATALOG_OWNER_MAX];
    int shared = has_unknown_objects(k);
    int rc = shared > 0 ? catalog_put_claim(k->port, cluster_id(k), &unknown, &k->why) : shared;
    rc = rc ? rc : catalog_put_claim(k->port, cluster_id(k), owner, &k->why);
    if (rc)
        return rc;
    catalog_owner_print(owner, text);
    sl_log(SL_INFO, "tier", "claimed the remote store store=%s owner=%s", k->store, text);
    if (shared || (k->catalog.entries_n && k->catalog.claims_n))
        sl_log(
            SL_WARN, "tier",
            "the remote store has topics that this cluster lacks: deleted ones, or those of another cluster "
            "with the same cluster id. `sluice tier check --quick` lists them store=%s",
            k->store);
    return 0;
}

// Writes the binding file if the store or the owner has changed. A failure is only logged: on a full disk the uploads have to go on.
static void save_binding(struct tier_keeper *k)
{
    struct tier_binding now = {.owner = k->owner};
    if (!k->known.restored && sl_uuid_eq(&k->known.owner, &k->owner) && !strcmp(k->known.store, k->store))
        return;
    memcpy(now.store, k->store, sizeof(now.store));
    int rc = tier_binding_save(k->m->cfg, &now);
    if (rc)
        SL_LOG_EVERY(60000, SL_WARN, "tier", "%s/" TIER_BINDING_FILE " cannot be written: %s", k->m->dir,
                     strerror(-rc));
    else
        k->known = now;
}

// Step 3. `own` is as for is_own_store. A broker writes no claim if it is read-only, uses the embedded store, or has no topic to describe.
static int settle_owner(struct tier_keeper *k, struct sl_uuid own)
{
    bool writes = !k->host->read_only && !k->embedded && k->wanted_n;
    if (sl_uuid_is_zero(&own) && writes) {
        int allowed = may_claim(k);
        if (!allowed)
            set_standing(k, TIER_STORE_FOREIGN);
        if (allowed <= 0)
            return allowed;
        own = choose_owner(k);
    }
    bool claimed = !sl_uuid_is_zero(&own) && catalog_has_claim(&k->catalog, &own);
    int rc = writes && !claimed ? claim(k, &own) : 0;
    if (rc)
        return rc;
    k->owner = sl_uuid_is_zero(&own) ? k->known.owner : own;
    k->expects_topics = false;
    set_standing(k, writes || claimed || k->embedded ? TIER_STORE_OWNED : TIER_STORE_UNCLAIMED);
    save_binding(k);
    return 0;
}

// Steps 2 and 3. Returns 0 once the standing is decided, also if it refuses the store, or -errno.
static int decide_standing(struct tier_keeper *k)
{
    struct sl_uuid own = catalog_own(&k->catalog, &k->known.owner, has_topic, k);
    int found = is_own_store(k, &own);
    if (!found)
        set_standing(k, TIER_STORE_CHANGED);
    if (found <= 0)
        return found;
    if (k->host->standing <= TIER_STORE_CHANGED) // reads do not wait for a claim that the store may refuse
        set_standing(k, TIER_STORE_UNCLAIMED);
    return settle_owner(k, own);
}

// ---- descriptions (T20) ---------------------------------------------------------------------------------------------------
// Whether the listed description `e`, which may be NULL, has the wanted content and this cluster's owner.
static bool is_current(const struct tier_keeper *k, const struct wanted *w, const struct catalog_entry *e)
{
    if (e && SL_CANARY(TIER_DESCRIBED_ONCE))
        return true;
    return e && e->crc == w->e.crc && e->bytes == w->e.bytes && sl_uuid_eq(&e->owner, &k->owner);
}

// Whether this broker's metadata may be older than a listed description that differs. A description with a later metadata offset is
// either from a broker that is ahead, or from before a restore, which begins a new metadata log.
static bool may_lag(const struct tier_keeper *k)
{
    for (const struct wanted *w = k->wanted; w < k->wanted + k->wanted_n; w++) {
        const struct catalog_entry *e = catalog_find(&k->catalog, &w->e.id);
        if (e && !is_current(k, w, e) && e->offset > w->e.offset)
            return true;
    }
    return false;
}

// Writes the description under the next sequence number, unless the listed one is current, or the topic was deleted meanwhile.
static int describe(struct tier_keeper *k, struct wanted *w)
{
    const struct catalog_entry *e = catalog_find(&k->catalog, &w->e.id);
    if (is_current(k, w, e) || !find_topic(k, &w->e.id))
        return 0;
    w->e.owner = k->owner;
    w->e.sequence = e ? e->sequence + 1 : 1;
    return catalog_put(k->port, cluster_id(k), &w->e, k->contents.data + w->at, &k->why);
}

// Deletes each topic's listed descriptions: all if this round has written a new one, else all but the newest. Errors are ignored, since
// older descriptions do no harm.
static void delete_superseded(struct tier_keeper *k)
{
    struct bucket_why ignored;
    for (const struct wanted *w = k->wanted; w < k->wanted + k->wanted_n; w++)
        if (tier_holds_forbid(k->host->holds) ||
            catalog_delete(k->port, cluster_id(k), &k->catalog, &w->e.id, !w->e.sequence, &ignored))
            return;
}

// Step 4. A broker that may lag first waits for current metadata, so that it does not replace a newer description by an older one.
static int describe_all(struct tier_keeper *k)
{
    int rc = 0;
    if (may_lag(k)) {
        if (!k->host->await_present(k->host, k->m->r))
            return -EAGAIN;
        collect_wanted(k);
    }
    for (uint32_t i = 0; i < k->wanted_n && !rc; i++)
        rc = describe(k, &k->wanted[i]);
    if (!rc)
        delete_superseded(k);
    return rc;
}

// ---- rounds ---------------------------------------------------------------------------------------------------------------
// Whether a round is due. A broker that has never had a tiered topic makes no requests.
static bool is_due(const struct tier_keeper *k)
{
    bool idle = k->host->standing == TIER_STORE_UNCLAIMED && !k->wanted_n && sl_uuid_is_zero(&k->known.owner);
    return !idle && (k->digest != k->described || reactor_now(k->m->r) >= k->list_due);
}

static int run_round(struct tier_keeper *k)
{
    if (k->host->standing == TIER_STORE_CHANGED || k->host->standing == TIER_STORE_FOREIGN)
        tier_binding_load(k->m->cfg, &k->known); // `sluice tier claim` may have rewritten it
    int rc = catalog_list(k->port, cluster_id(k), &k->catalog, &k->why);
    if (rc)
        return rc;
    collect_wanted(k);
    rc = decide_standing(k);
    enum tier_standing standing = k->host->standing;
    if (!rc && standing == TIER_STORE_OWNED && !k->host->read_only && !k->embedded)
        rc = describe_all(k);
    if (rc)
        return rc;
    bool refused = standing == TIER_STORE_CHANGED || standing == TIER_STORE_FOREIGN;
    k->described = k->digest;
    k->list_due = reactor_now(k->m->r) + (refused ? 1 : ROUNDS_MAX) * k->host->interval_ns;
    return 0;
}

// Runs a round if one is due and the broker is registered. Returns how long the fiber should sleep, in ns.
static uint64_t work(struct tier_keeper *k)
{
    uint64_t tick = SL_MIN(k->host->interval_ns, TICK_NS);
    if (!tier_may_act(k->m))
        return tick;
    if (k->version != k->m->image->pub.version)
        collect_wanted(k);
    int rc = is_due(k) ? run_round(k) : 0;
    if (rc && rc != -ECANCELED && rc != -EAGAIN)
        SL_LOG_EVERY(30000, SL_ERROR, "tier", "checking the remote store failed: %s store=%s", k->why.text,
                     bucket_name(k->host->bucket));
    if (rc)
        k->list_due = 0;
    k->retry_ns = rc ? SL_MIN(SL_MAX(2 * k->retry_ns, RETRY_FIRST_NS), RETRY_MOST_NS) : 0;
    return rc ? SL_MIN(k->retry_ns, k->host->interval_ns) : tick;
}

static void wake(struct tier_keeper *k)
{
    if (k->asleep && !k->woken)
        fiber_wake(k->fiber);
    k->woken = true;
}

static void on_timer(struct timer *timer)
{
    wake(SL_CONTAINER_OF(timer, struct tier_keeper, timer));
}

static void run(void *arg)
{
    struct tier_keeper *k = arg;
    struct reactor *r = k->m->r;
    while (!k->m->stopping) {
        uint64_t pause = work(k);
        update_gauges(k);
        timer_set(r, &k->timer, reactor_now(r) + pause);
        k->woken = k->m->stopping;
        k->asleep = true;
        fiber_park_until(&k->woken);
        k->asleep = false;
        timer_cancel(r, &k->timer);
    }
    k->fiber = NULL;
    fiber_wait_done(&k->running);
}

// ---- start and stop -------------------------------------------------------------------------------------------------------
void tier_keeper_create(struct meta *m, struct tier_host *h)
{
    struct tier_keeper *k = m->keeper = must_calloc(1, sizeof(*k));
    k->m = m;
    k->host = h;
    k->version = UINT64_MAX;
    k->embedded = h->embedded;
    tier_store_name(m->cfg, h->bucket, k->store);
    tier_binding_load(m->cfg, &k->known);
    (void)tier_holds_load(h->holds, m->dir); // saving them tries again, and reports a failure
    k->runs = tier_runs_create(m, h);
    k->owner = k->known.owner;
    k->expects_topics = k->known.restored;
    h->standing = k->expects_topics ? TIER_STORE_UNCHECKED : TIER_STORE_UNCLAIMED;
    if (*k->known.store && strcmp(k->known.store, k->store) != 0)
        sl_log(SL_WARN, "tier",
               "the remote store has changed from %s to %s. It is used only if it has this broker's remote "
               "records",
               k->known.store, k->store);
}

void tier_keeper_expect(struct meta *m, const struct log *l, bool had_remote)
{
    struct tier_keeper *k = m->keeper;
    struct log_ends ends;
    log_get_ends(l, &ends);
    // An inferred log start, one that only the first segment suggests, is no sign of remote records by itself. It counts only if the
    // broker has claimed a store before, has used another store, or has had remote records.
    bool if_tiered = log_start_is_inferred(l);
    if (if_tiered && sl_uuid_is_zero(&k->known.owner) &&
        (!*k->known.store || !strcmp(k->known.store, k->store)) && !had_remote)
        return;
    MUST_ROOM(k->expected, k->expected_n, k->expected_cap);
    k->expected[k->expected_n++] =
        (struct expected){*log_topic_id(l), log_partition(l), ends.local_start, if_tiered};
    k->host->standing = TIER_STORE_UNCHECKED;
}

int tier_keeper_start(struct meta *m)
{
    struct tier_keeper *k = m->keeper;
    timer_init(&k->timer, on_timer);
    k->port = bucket_port_create(k->host->bucket, m->r);
    k->fiber = k->port ? fiber_spawn(m->r, run, k, 0) : NULL;
    fiber_wait_add(&k->running, k->fiber != NULL);
    if (!k->fiber || tier_runs_start(k->runs, k->port))
        return -ENOMEM;
    return tombstones_start(m, k->host);
}

struct tier_holds *tier_keeper_holds(const struct meta *m)
{
    return m->keeper ? m->keeper->host->holds : NULL;
}

const struct sl_uuid *tier_keeper_owner(const struct meta *m)
{
    return &m->keeper->owner;
}

// Called in each turn of the reactor. Completes the port's requests, and wakes the fiber for a new metadata image. The fiber may be
// waiting for a store that hangs, so the gauges are set here too. Returns true if there was work.
bool tier_keeper_flush(struct meta *m)
{
    struct tier_keeper *k = m->keeper;
    if (!k || !k->fiber) // the fiber of runs.c may still use the port
        return k && k->port && bucket_port_flush(k->port);
    bool news = k->asleep && !k->woken && !k->retry_ns && reactor_now(m->r) >= k->rested && tier_may_act(m) &&
                k->version != m->image->pub.version;
    if (news)
        wake(k);
    else if (!k->asleep)
        update_gauges(k);
    return bucket_port_flush(k->port) || news;
}

// The keeper's fiber may have seen m->stopping and ended already, while that of runs.c still waits for the store.
void tier_keeper_stop(struct meta *m)
{
    struct tier_keeper *k = m->keeper;
    if (!k || !k->port || (!k->fiber && SL_CANARY(TIER_WATCH_OUTLIVES_STOP)))
        return;
    bucket_port_cancel(k->port);
    wake(k);
    fiber_wait(&k->running);
    tier_runs_stop(k->runs);
}

void tier_keeper_destroy(struct meta *m)
{
    struct tier_keeper *k = m->keeper;
    if (!k)
        return;
    tier_runs_destroy(k->runs);
    bucket_port_destroy(k->port);
    catalog_free(&k->catalog);
    sbuf_free(&k->contents);
    sbuf_free(&k->settings);
    free(k->expected);
    free(k->wanted);
    free(k);
}
