// Plots about whose a store is, and which store a broker has (T16, T17, T20); see scene.h.
#include "tests/sim/tier/scene.h"

#include <stdio.h>

#include "engine/base/canary.h"
#include "engine/meta/tier/catalog.h"

static void await_rest(struct stage *s)
{
    STAGE_AWAIT(s, ledgers_at_rest(s->r->tiering), "%s", tiering_awaited(s->r->tiering));
}

// A standalone broker whose first six records are only in the store.
static struct tiering *archive(struct stage *s)
{
    s->c.standalone = true;
    struct tiering *t = scene_begin(s, "1")->t;
    scene_fill(s, 7);
    scene_await_trim(s, "1", 6);
    await_rest(s);
    return t;
}

// ---- T16 --------------------------------------------------------------------------------------------------------------------
// A broker with an empty disk and the same cluster id gets a topic of the same name. It neither uploads nor deletes.
void plot_tier_same_cluster_id(struct stage *s)
{
    struct tiering *t = archive(s);
    stage_power_cut(s, 1);
    scene_rounds(s);
    uint32_t changes = t->changes;
    machine_new_disk(&s->c, stage_node(s, 1));
    t->metadata_offset = -1;
    scene_begin(s, "1");
    scene_fill(s, 7);
    scene_rounds(s);
    if (t->changes != changes)
        run_fail(s->r, "a cluster changes the folder of another one");
    if (!stage_metric(s, 1, METRIC_TIER_STORE_FOREIGN))
        run_fail(s->r, "another cluster's folder is not reported");
    scene_audit(s, 1);
    scene_delete_topic(s);
    scene_rounds(s);
    if (t->changes != changes)
        run_fail(s->r, "a deletion changes the folder of another cluster");
}

static void plant(struct tiering *t, const char *key, enum object_kind kind, uint64_t bytes)
{
    static const uint8_t zeros[64];
    objects_insert(&t->store,
                   &(struct object){.key = strdup(key), .data = zeros, .bytes = bytes, .kind = kind});
}

// The folder is shared with a cluster whose live topic has a tombstone, as a backup or an older `sluice tier purge` leaves it.
void plot_tier_foreign_tombstone(struct stage *s)
{
    struct tiering *t = archive(s);
    struct catalog_entry theirs = {
        .owner = sl_uuid_make(7, 7), .id = sl_uuid_make(8, 8), .topic = "u", .sequence = 1};
    char key[BUCKET_KEY_MAX], prefix[TIER_PREFIX_MAX];
    stage_stop(s, 1);
    catalog_entry_key(key, t->cluster_id, &theirs);
    plant(t, key, OBJECT_OTHER, 64);
    tombstone_key(key, t->cluster_id, theirs.topic, &theirs.id);
    plant(t, key, OBJECT_OTHER, 0);
    tier_prefix_print(prefix, t->cluster_id, theirs.topic, &theirs.id, 0);
    snprintf(key, sizeof(key), "%sobject", prefix);
    plant(t, key, OBJECT_OTHER, 0);
    stage_up(s, "1");
    scene_fill(s, 6);
    scene_await_trim(s, "1", 12);
    scene_rounds(s);
    if (!objects_has(&t->store, objects_seek(&t->store, key), key))
        run_fail(s->r, "an object of another cluster is deleted");
    if (stage_metric(s, 1, METRIC_TIER_TOMBSTONES))
        run_fail(s->r, "another cluster's tombstone counts as a pending deletion");
}

// ---- T17 --------------------------------------------------------------------------------------------------------------------
void plot_tier_changed_store(struct stage *s)
{
    static struct objects other;
    struct tiering *t = archive(s);
    stage_stop(s, 1);
    t->nodes[0].access.store = &other;
    if (run_chance(s->r, 1, 2)) // as after an upgrade
        stage_remove(s, 1, "/data/sluice.remote.store");
    stage_up(s, "1");
    scene_fill(s, 7);
    scene_rounds(s);
    if (other.n)
        run_fail(s->r, "a store without the broker's remote records gets %s", other.v[0].key);
    if (!stage_metric(s, 1, METRIC_TIER_STORE_CHANGED))
        run_fail(s->r, "a changed store is not reported");
    t->nodes[0].access.store = &t->store; // it is mounted at last
    await_rest(s);
    scene_audit(s, 1);
}

// The store is that of an older release, or a copy of its partitions alone: it has no claim and no description.
void plot_tier_copied_store(struct stage *s)
{
    struct tiering *t = archive(s);
    stage_stop(s, 1);
    scene_rounds(s);
    for (const struct object *o;
         (o = scene_object(s, OBJECT_CLAIM, 0)) || (o = scene_object(s, OBJECT_DESCRIPTION, 0));)
        objects_remove(&t->store, o->key);
    if (run_chance(s->r, 1, 2))
        stage_remove(s, 1, "/data/sluice.remote.store");
    stage_up(s, "1");
    scene_fill(s, 6);
    scene_await_trim(s, "1", 12);
    await_rest(s);
    scene_audit(s, 1);
}

// ---- T20 --------------------------------------------------------------------------------------------------------------------
// Nothing is ever uploaded. The settings change while the store is away for two of three brokers.
void plot_tier_described(struct stage *s)
{
    struct tiering *t = scene_begin(s, "12")->t;
    await_rest(s);
    t->nodes[0].access.reach = t->nodes[1].access.reach = REACH_FAILS;
    stage_set_config(s, "t", "retention.bytes", "4000");
    stage_set_config(s, "t", "retention.ms", "86400000");
    scene_rounds(s);
    await_rest(s);
    t->nodes[0].access.reach = t->nodes[1].access.reach = REACH_WELL;
    scene_rounds(s);
    await_rest(s);
    scene_delete_topic(s);
    await_rest(s);
}

// ---- a leader that begins where the store ends ----------------------------------------------------------------------------------
// Node 2 has lost its log, and is elected because the topic allows that. It truncates node 1, which is still eligible, to below
// the high watermark. Node 1 must not conclude that its disk went back, and leave the ELRs of all its partitions.
// Nor must node 2, if it stops first and then follows node 1, whose high watermark is higher.
void plot_tier_given_up_leads(struct stage *s)
{
    sl_canary_old_controller = true; // it keeps both in the ELR
    struct ledger *l = scene_begin(s, "12");
    stage_set_min_isr(s, "t", "2");
    stage_set_config(s, "t", "unclean.leader.election.enable", "true");
    scene_fill(s, 7);
    scene_await_trim(s, "12", 6);
    scene_delete_records(s, 6);
    await_rest(s);
    l->t->nodes[0].access.reach = REACH_FAILS; // so node 1's log starts after the store's end
    scene_delete_records(s, 7);
    stage_stop(s, 2);
    stage_stop(s, 1);
    stage_await_sets(s, "t", "", "12");
    stage_remove(s, 2, "/data/t-0");
    ledger_forget(l, 6);
    stage_up(s, "2");
    STAGE_AWAIT(s, stage_leader(s, "t") == 2, "node 2 is not elected");
    int32_t follower = run_chance(s->r, 1, 2) ? 1 : 2;
    if (follower == 2) {
        stage_pass(s, SEC);
        stage_stop(s, 2);
        l->t->nodes[0].access.reach = REACH_WELL;
        stage_up(s, "1");
        STAGE_AWAIT(s, stage_leader(s, "t") == 1, "node 1 is not elected");
    }
    stage_up(s, follower == 1 ? "1" : "2");
    int64_t epoch = meta_find_broker(stage_image(s), follower)->epoch;
    stage_await_sets(s, "t", "12", "");
    if (meta_find_broker(stage_image(s), follower)->epoch != epoch)
        run_fail(s->r, "node %d registers anew, though its disk did not go back", follower);
}
