// Oracle E: a standalone broker is made from the store as it was at some moment; see tiering.h.
#include "tests/sim/tier/tiering_private.h"

#include <errno.h>
#include <inttypes.h>

#include "engine/batch/filler.h"
#include "engine/bucket/bucket.h"
#include "engine/io/fiber.h"
#include "engine/meta/tier/restore.h"
#include "proto/gen/init_producer_id_request.h"
#include "proto/gen/init_producer_id_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/produce_request.h"
#include "proto/gen/produce_response.h"
#include "tests/sim/broker_life.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/steer.h"

enum { TRIES = 500 };

struct restoring {
    struct tiering *t;
    bool done;
};

static bool is_done(void *restoring)
{
    return ((struct restoring *)restoring)->done;
}

static void restore_fiber(void *arg)
{
    struct restoring *x = arg;
    struct tiering *t = x->t;
    struct config *cfg = config_new();
    struct tier_restore how = {.cfg = cfg,
                               .port = bucket_port_create(t->nodes[0].access.bucket, reactor_current()),
                               .store = bucket_name(t->nodes[0].access.bucket),
                               .cluster_id = t->cluster_id,
                               .owner = "all", // two brokers may have claimed the store at the same time
                               .take_over = true};
    machine_set(cfg, "node.id", "1");
    machine_set(cfg, "log.dirs", "%s", run_dirs[0]);
    tiering_configure(t, 1, cfg);
    SL_ASSERT(!config_finish(cfg, how.err, sizeof(how.err)));
    int rc = tier_restore(&how);
    if (rc && rc != -ENOENT) // without topics the broker starts on an empty disk
        run_fail(t->r, "the restore fails: %s", how.err);
    x->done = true;
}

static void restore_on_new_disk(struct tiering *t)
{
    struct run *r = t->r;
    struct restoring x = {.t = t};
    r->host = sim_host_create(r->w);
    r->dirs = 1;
    r->meta_apart = false;
    struct sim_process *p = sim_process_create(r->w, r->host);
    struct io *io = sim_io_create(p);
    struct reactor_group *g = reactor_group_create(1, &io, 16, NULL);
    SL_ASSERT(g && fiber_spawn(reactor_group_get(g, 0), restore_fiber, &x, 0));
    sim_attach(p, g);
    SL_ASSERT(sim_run(r->w, 60 * SEC, is_done, &x));
    sim_process_kill(p);
    sim_detach(p);
}

// ---- what it has to bring ---------------------------------------------------------------------------------------------------
// Where the newest history of a partition ends in the store, and *epoch is the highest of its names.
static int64_t stored_end(const struct ledger *l, int32_t *epoch)
{
    int64_t end = 0;
    *epoch = -1;
    objects_each(o, &l->t->store, l->prefix) // objects by END, and then the marks
    {
        bool is_mark = o->kind == OBJECT_MARK;
        if ((is_mark ? o->mark.epoch : o->records.epoch) < *epoch)
            continue;
        end = is_mark ? SL_MAX(end, o->mark.offset) : o->records.end;
        *epoch = is_mark ? o->mark.epoch : o->records.epoch;
    }
    return end;
}

// Of two ids with one name only one comes back.
static bool may_stay_away(const struct ledger *l)
{
    for (const struct object *o = l->t->store.v; o < l->t->store.v + l->t->store.n; o++)
        if (o->kind == OBJECT_TOMBSTONE && strstr(l->prefix, strrchr(o->key, '/')))
            return true;
    const struct ledger *namesake = ledger_find(l->t, l->topic, 0);
    return namesake && !sl_uuid_eq(&namesake->id, &l->id);
}

// Tiering was switched off, and all of the topic's records in the store have expired: it comes back empty.
static bool comes_back_untiered(const struct ledger *l)
{
    struct tier_description d;
    if (!catalog_describes(l, &d) || d.tiered)
        return false;
    for (const struct ledger *part = l->t->ledgers; part; part = part->next) {
        if (!sl_uuid_eq(&part->id, &l->id))
            continue;
        objects_each(o, &l->t->store, part->prefix)
        {
            if (o->kind == OBJECT_RECORDS && !ledger_is_covered(part, o))
                return false;
        }
    }
    return true;
}

static int64_t new_producer_id(struct caller *c)
{
    struct kp_init_producer_id_request request = {.transactional_id = KP_STR_NULL,
                                                  .transaction_timeout_ms = 1000,
                                                  .producer_id = -1,
                                                  .producer_epoch = -1};
    struct kp_init_producer_id_response m;
    for (uint32_t tries = 0; !caller_ask(c, 1, KEY_INIT_PRODUCER_ID, 4, &request, &m) || m.error_code;
         tries++) {
        if (tries == TRIES)
            run_fail(c->t->r, "the restored broker gives no producer id");
        fiber_sleep(10 * MS);
    }
    return m.producer_id;
}

// Returns the offset.
static int64_t write_record(struct caller *c, const struct ledger *l, int64_t producer_id)
{
    struct batch_builder b = {0};
    const uint8_t *batch = NULL;
    size_t size = 0;
    SL_ASSERT(
        !batch_builder_append(&b, sim_wall_ms(l->t->r->w), RECORD_NULL, record_bytes_text("new"), NULL, 0));
    SL_ASSERT(!batch_builder_finish(
        &b, &(struct batch_options){.producer_id = producer_id, .leader_epoch = -1}, NULL, &batch, &size));
    struct kp_produce_request_partition_produce_data part = {.index = l->partition,
                                                             .records = {.p = b.buf, .n = (int32_t)size}};
    struct kp_produce_request_topic_produce_data topic = {
        .name = kp_str_of(l->topic), .partition_data = &part, .partition_data_n = 1};
    struct kp_produce_request request = {.transactional_id = KP_STR_NULL,
                                         .acks = -1,
                                         .timeout_ms = 1000,
                                         .topic_data = &topic,
                                         .topic_data_n = 1};
    struct kp_produce_response m;
    for (uint32_t tries = 0;
         !caller_ask(c, 1, KEY_PRODUCE, 12, &request, &m) || m.responses->partition_responses->error_code;
         tries++) {
        if (tries == TRIES)
            LEDGER_FAIL(l, "it takes no writes after a restore, in %u tries", tries);
        fiber_sleep(10 * MS);
    }
    batch_builder_destroy(&b);
    return m.responses->partition_responses->base_offset;
}

static void check_partition(struct caller *c, struct ledger *l, int64_t producer_id)
{
    for (int64_t offset = 0; offset < l->entries_n; offset++)
        if (l->entries[offset].kind > KIND_REST && l->entries[offset].producer_id >= producer_id &&
            l->entries[offset].producer_id != FILLER_PRODUCER_ID)
            LEDGER_FAIL(l, "producer id %" PRId64 " is not new after a restore", producer_id);
    int64_t offset = write_record(c, l, producer_id);
    ledgers_look(l->t);
    const struct log_ends *e = &ledger_replica(l, 1)->ends;
    int64_t gap = l->cfg.tiered ? TIERING_GAP : 0;
    if (offset < l->restored_end + gap || e->last_stable <= offset || e->leader_epoch <= l->restored_epoch)
        LEDGER_FAIL(
            l, "restored up to %" PRId64 ", it goes on at %" PRId64 " in epoch %d, stable up to %" PRId64,
            l->restored_end, offset, e->leader_epoch, e->last_stable);
    audit_partition(c, l, 1);
}

static void check_fiber(void *arg)
{
    struct restoring *x = arg;
    struct caller c;
    caller_init(&c, x->t);
    int64_t producer_id = new_producer_id(&c);
    ledgers_look(x->t);
    for (struct ledger *l = x->t->ledgers; l; l = l->next) {
        struct tier_description d;
        bool described = catalog_describes(l, &d) && l->partition < d.partitions;
        if (!l->deleted)
            check_partition(&c, l, producer_id);
        else if ((l->restored_end || described) && !may_stay_away(l))
            LEDGER_FAIL(l, "it is in the store up to offset %" PRId64 ", and is not restored",
                        l->restored_end);
    }
    caller_end(&c);
    ledgers_check_again(x->t);
    x->done = true;
}

void tiering_restore(struct tiering *t)
{
    if (!t || !t->moment.n || !CHOICE("restore", t->r->seed % 4 == 2))
        return;
    struct run *r = t->r;
    struct restoring x = {.t = t};
    run_say(r, "a restore, from %u objects", t->moment.n);
    sim_run(r->w, 100 * MS, NULL, NULL); // what the last lives sent has landed
    t->store = t->moment;
    t->placed = false;
    t->metadata_offset = -1;
    for (struct ledger *l = t->ledgers; l; l = l->next) {
        l->deleted = true;
        l->restored_end = stored_end(l, &l->restored_epoch);
        if (comes_back_untiered(l))
            l->restored_end = 0;
        l->acknowledged = 0;
        l->moves = NULL;
        ledger_forget(l, l->restored_end);
    }
    restore_on_new_disk(t);
    struct blife *life = blife_start(r);
    const char *text = "";
    if (!sim_run(r->w, 60 * SEC, blife_up, life) || blife_error(life, &text))
        run_fail(r, "the restored broker does not start: %s", text);
    r->sum->restores++;
    tiering_spawn(t, check_fiber, &x);
    if (!sim_run(r->w, 120 * SEC, is_done, &x))
        run_fail(r, "reading from the restored broker does not end");
}
