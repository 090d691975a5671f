// Plots in which the store has the objects of two histories, or a producer has a twin; see scene.h.
#include "tests/sim/tier/scene.h"

#include "proto/gen/end_txn_request.h"
#include "proto/gen/end_txn_response.h"
#include "proto/gen/find_coordinator_request.h"
#include "proto/gen/find_coordinator_response.h"
#include "proto/gen/init_producer_id_request.h"
#include "proto/gen/init_producer_id_response.h"

enum { COMMON = 3 }; // records that both histories have: the first object

// Node `to` has only the common records, and leads after an unclean election.
static void change_history(struct stage *s, int32_t from, const char *to)
{
    stage_stop(s, from);
    ledger_forget(scene_ledger(s), COMMON);
    stage_up(s, to);
    scene_elect(s, *to - '0');
}

static void lose_epochs(struct stage *s, int32_t node)
{
    stage_stop(s, node);
    stage_remove(s, node, "/data/t-0/leader-epoch-checkpoint");
    scene_ledger(s)->lost_epochs = true;
}

static void expect_unserved(struct stage *s, int32_t node)
{
    for (int i = 0; i < 3; i++) {
        scene_rounds(s);
        STAGE_AWAIT(s, scene_read(s, node, COMMON) == KERR_KAFKA_STORAGE_ERROR,
                    "a record of an unknown history is served");
    }
}

// ---- T5 ---------------------------------------------------------------------------------------------------------------------
// The history that lost has epoch 0, which is what an unknown epoch counts as.
void plot_tier_epochs_lost_while_unreadable(struct stage *s)
{
    struct access *access = &scene_begin(s, "12")->t->nodes[1].access;
    scene_fill(s, COMMON);
    stage_stop(s, 2);
    scene_fill(s, 10);
    scene_await_trim(s, "1", 12);
    change_history(s, 1, "2");
    scene_fill(s, 10);
    scene_await_trim(s, "2", 12);
    lose_epochs(s, 2);
    access->reach = REACH_NO_READS;
    stage_up(s, "2");
    scene_elect(s, 2);
    expect_unserved(s, 2);
    access->reach = REACH_WELL;
    scene_audit(s, 2);
}

// There and back. Both histories have an object that ends at node 1's local start, where its third epoch begins.
void plot_tier_two_histories(struct stage *s)
{
    enum { END = 12 };
    struct entry first[END];
    struct ledger *l = scene_begin(s, "12");
    scene_fill(s, COMMON);
    stage_stop(s, 2);
    scene_fill(s, END - COMMON);
    memcpy(first, l->entries, sizeof(first));
    change_history(s, 1, "2");
    scene_fill(s, END - COMMON + 1);
    scene_await_trim(s, "2", END);
    change_history(s, 2, "1");
    memcpy(l->entries, first, sizeof(first));
    scene_fill(s, 1);
    scene_await_trim(s, "1", END);
    lose_epochs(s, 1);
    stage_up(s, "1");
    scene_elect(s, 1);
    stage_set_config(s, "t", "retention.bytes", "1000");
    expect_unserved(s, 1);
    if (scene_ends(s, 1).log_start)
        run_fail(s->r, "records of an unknown history expire");
    if (!stage_metric(s, 1, METRIC_TIER_HALTED))
        run_fail(s->r, "two histories raise no alert");
    stage_set_config(s, "t", "retention.bytes", "-1");
    struct object *o;
    for (uint32_t i = 0; (o = scene_object(s, OBJECT_RECORDS, i))->records.end != END || !o->records.epoch;)
        i++;
    objects_remove(&l->t->store, o->key);
    scene_audit(s, 1);
    STAGE_AWAIT(s, !stage_metric(s, 1, METRIC_TIER_HALTED), "the alert stays");
}

// ---- T4 ---------------------------------------------------------------------------------------------------------------------
static int32_t coordinator(struct stage *s)
{
    struct kp_find_coordinator_request find = {.key = KP_STR_LIT("txn"), .key_type = 1};
    struct kp_find_coordinator_response m;
    return stage_ask(s, 3, KEY_FIND_COORDINATOR, 3, &find, &m) && !m.error_code ? m.node_id : -1;
}

static struct batch_options begin_producer(struct stage *s)
{
    struct kp_init_producer_id_request init = {.transactional_id = KP_STR_LIT("txn"),
                                               .transaction_timeout_ms = 600000,
                                               .producer_id = -1,
                                               .producer_epoch = -1};
    struct kp_init_producer_id_response id = {0};
    STAGE_AWAIT(s, stage_ask(s, coordinator(s), KEY_INIT_PRODUCER_ID, 4, &init, &id) && !id.error_code,
                "there is no producer id");
    return (struct batch_options){.producer_id = id.producer_id,
                                  .producer_epoch = id.producer_epoch,
                                  .leader_epoch = -1,
                                  .transactional = true};
}

// With the protocol before KIP-890 the epoch stays, and so the next transaction continues one whose marker was lost.
static void end_transaction(struct stage *s, struct batch_options *o, bool commit)
{
    struct kp_end_txn_request end = {KP_STR_LIT("txn"), o->producer_id, o->producer_epoch, commit};
    struct kp_end_txn_response m;
    STAGE_AWAIT(s, stage_ask(s, coordinator(s), KEY_END_TXN, 4, &end, &m) && !m.error_code,
                "the transaction does not end");
    o->base_sequence++;
}

// The first object lists an abort whose marker only the history that lost has.
void plot_tier_abort_of_lost_history(struct stage *s)
{
    struct ledger *l = scene_begin(s, "12");
    struct batch_options producer = begin_producer(s);
    scene_fill(s, COMMON - 1);
    (void)scene_put(s, &producer);
    stage_stop(s, 2);
    end_transaction(s, &producer, false);
    scene_fill(s, 3);
    scene_await_trim(s, "1", COMMON);
    change_history(s, 1, "2");
    int64_t committed = scene_put(s, &producer);
    end_transaction(s, &producer, true);
    // Its producer aborted it, and this history's marker commits it. So it is hidden in the store, and shown on a disk.
    l->entries[COMMON - 1].kind = KIND_PLAIN;
    l->entries[committed].verdict = VERDICT_SHOWN;
    scene_fill(s, 6);
    scene_await_trim(s, "2", committed + 2);
    for (int i = 0; i < 4; i++) // a response spans only objects that are in memory
        scene_audit(s, 2);
}

// ---- producers --------------------------------------------------------------------------------------------------------------
// After a restart the broker lists only a producer's last batch, and the others are remote.
void plot_tier_twin_producer(struct stage *s)
{
    struct batch_options o = {.producer_id = 1 << 20, .leader_epoch = -1};
    s->c.standalone = true;
    scene_begin(s, "1");
    for (; o.base_sequence < 10; o.base_sequence++)
        (void)scene_put(s, &o);
    scene_await_trim(s, "1", 9);
    stage_stop(s, 1);
    stage_up(s, "1");
    scene_fill(s, 1);
    for (o.base_sequence = 0; o.base_sequence < 9; o.base_sequence++)
        if (scene_try_put(s, &o, 1) >= 0)
            run_fail(s->r, "a batch that cannot be compared is acknowledged, and not stored");
}
