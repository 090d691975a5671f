// The story; see follower.h.
#include "tests/sim/follower.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "engine/batch/record.h"
#include "engine/log/summary.h"
#include "engine/shard/replication/catch_up.h"
#include "tests/sim/compactions.h"
#include "tests/sim/payload.h"
#include "tests/sim/script.h"
#include "tests/sim/shortages.h"
#include "tests/sim/steer.h"
#include "tests/sim/story.h"

enum { COPIES = 4, FEED_MAX = 6 };

// ---- what the leader says -----------------------------------------------------------------------------------------------------
static void make_batch(struct copy *c, struct copy_batch *out, uint32_t records)
{
    struct run *r = c->r;
    struct batch_builder b = {0};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    int64_t time = 1000000 + copy_end(c, c->n) * 10 + run_below(r, 200);
    o.base_offset = copy_end(c, c->n);
    o.leader_epoch = c->batch_epoch;
    o.producer_id = (int64_t)run_below(r, 1 + (c->of->topic->keyed ? COPY_FIRST_TXN : COPY_PRODUCERS)) - 1;
    o.transactional = o.producer_id >= COPY_FIRST_TXN;
    o.control = o.transactional && records == 1;
    o.producer_epoch = o.producer_id < 0 ? -1 : 0;
    o.base_sequence = o.producer_id < 0 || o.control ? -1 : (int32_t)o.base_offset;
    out->aborts = o.control && run_chance(r, 2, 3);
    int rc = o.control ? batch_builder_end_txn(&b, time, !out->aborts, 0) : 0;
    for (uint32_t i = 0; i < records && !o.control; i++) {
        uint8_t value[32768];
        uint64_t key = sl_rand_u64(r->rng);
        uint32_t most = (r->k.max_batch - 200) / records;
        uint32_t n = run_chance(r, 1, 4) ? 1 + run_below(r, most) : (uint32_t)run_skewed(r, 1, most);
        sl_rand_bytes(r->rng, value, n);
        rc |= batch_builder_append(&b, time, (struct record_bytes){(uint8_t *)&key, sizeof(key)},
                                   (struct record_bytes){value, (int32_t)n}, NULL, 0);
    }
    const uint8_t *bytes;
    size_t n;
    SL_ASSERT(!rc && !batch_builder_finish(&b, &o, NULL, &bytes, &n) && !batch_parse(bytes, n, &out->info));
    out->bytes = b.buf;
    SL_ASSERT(bytes == b.buf);
}

// False: it failed.
static bool wait_idle(struct copy *c)
{
    struct follower_position at;
    int rc;
    while ((rc = follower_position(c->part, &at)) == -EBUSY)
        fiber_sleep(MS / 5);
    if (rc && rc != -ESTALE && rc != -EAGAIN && (c->r->calm || !(c->r->k.faults || c->r->k.tight_disk)))
        run_fail(c->r, "%s-%d: %s", c->of->topic->name, c->of->n, strerror(-rc));
    c->stops |= store_failed(c->life->store) != 0;
    return !rc;
}

// What a directory that is offline has made of it, the next life sees.
static void settle(struct copy *c)
{
    bool done = wait_idle(c);
    if (!store_failed(c->life->store))
        copy_settle(c, done);
}

// What a replica gets while it catches up does not wait for flush.ms. If it does, the run's stop does not end.
static void await_durable(struct copy *c, int64_t offset)
{
    struct log_ends e;
    for (;; fiber_sleep(MS / 5)) {
        log_get_ends(replica_log(c->part), &e);
        if (e.durable_end >= offset || store_failed(c->life->store))
            return;
    }
}

// The answer ends in a part of a batch, or in one of an epoch that is yet to come.
static void feed(struct copy *c, uint32_t first_records)
{
    struct run *r = c->r;
    struct copy_batch extra;
    struct sbuf answer;
    int64_t from = copy_end(c, c->n);
    sbuf_init(&answer);
    for (uint32_t i = 0, n = 1 + run_below(r, FEED_MAX); i < n; i++, c->n++) {
        c->batch_epoch += c->batch_epoch < c->epoch && run_chance(r, 1, 3);
        make_batch(c, &c->v[c->n], i ? 1 + run_below(r, 3) : first_records);
        sbuf_append(&answer, c->v[c->n].bytes, c->v[c->n].info.size);
        r->sum->batches_acked++;
    }
    make_batch(c, &extra, 1);
    batch_set_leader_epoch(extra.bytes, c->epoch + 1);
    sbuf_append(&answer, extra.bytes, run_chance(r, 1, 8) ? extra.info.size : run_below(r, extra.info.size));
    free(extra.bytes);
    int64_t watermark = copy_end(c, c->n - (uint32_t)run_skewed(r, 0, c->n)), start = 0;
    if (c->of->topic->caching && run_chance(r, 7, 8)) // it is in sync
        watermark = SL_MIN(watermark, from);
    if (r->k.front && run_chance(r, 1, r->k.reuses_often ? 2 : 8))
        start = c->origin + run_below(r, (uint32_t)(watermark - c->origin + 1));
    c->told_watermark = SL_MAX(c->told_watermark, watermark);
    c->told_start = SL_MAX(c->told_start, start);
    run_say(r, "  %s-%d is fed up to %" PRId64 ", start %" PRId64, c->of->topic->name, c->of->n,
            copy_end(c, c->n), start);
    catch_up_set(c->part, watermark > from && CHOICE("catches-up", run_chance(r, 1, 2)));
    follower_append(c->part, (uint8_t *)answer.data, (uint32_t)answer.len, watermark, start);
    follower_keep(c->part);
    if (run_chance(r, 1, 8)) // it has joined the ISR meanwhile
        catch_up_set(c->part, false);
    sbuf_free(&answer);
    settle(c);
    if (c->of->topic->caching && watermark > from)
        await_durable(c, SL_MIN(watermark, copy_end(c, c->n)));
}

// Now and then it leads for a moment, without a batch.
static void elect(struct copy *c)
{
    struct replica_peer other = {.id = 2, .in_sync = true};
    if (run_chance(c->r, 1, 4)) {
        replica_lead(c->part,
                     &(struct replica_lead){.leader_epoch = ++c->epoch, .peers = &other, .peers_n = 1});
        fiber_sleep(run_skewed(c->r, 1, 5 * MS));
    }
    replica_follow(c->part, ++c->epoch);
}

static void cut(struct copy *c, uint64_t most)
{
    elect(c);
    c->cut = SL_MAX(copy_end(c, c->n) - (int64_t)run_skewed(c->r, 1, most), (int64_t)0);
    struct log_span span = {0};
    int64_t doomed = (c->cut + copy_end(c, c->n)) / 2;
    bool was_read = copy_find_span(c, doomed, &span);
    run_say(c->r, "  %s-%d is cut to %" PRId64, c->of->topic->name, c->of->n, c->cut);
    follower_out_of_range(c->part, 0, c->cut);
    c->r->sum->cuts++;
    settle(c);
    if (was_read && !c->stops && c->cut < 0 && copy_end(c, c->n) <= doomed)
        copy_verify_gone(c, &span);
    if (c->n && c->cut < 0)
        c->batch_epoch = c->v[c->n - 1].info.leader_epoch;
}

// Half of the time the leader's log starts inside of a batch.
static void begin_anew(struct copy *c)
{
    int64_t at = c->anew = copy_end(c, c->n) + 2 + run_below(c->r, 50);
    run_say(c->r, "  %s-%d begins anew at %" PRId64, c->of->topic->name, c->of->n, at);
    follower_out_of_range(c->part, at, at + 100);
    settle(c);
    if (c->origin != at || c->stops || run_chance(c->r, 1, 2))
        return;
    c->origin = at - 1;
    c->inside = true;
    feed(c, 3);
}

static void leader(void *arg)
{
    struct copy *c = arg;
    struct run *r = c->r;
    replica_follow(c->part, ++c->epoch);
    replica_allow_caching(c->part, true);
    copy_settle(c, false);
    if (c->stops || run_chance(r, 1, 2))
        copy_verify(c);
    c->verified = true;
    while (!c->stops) {
        uint32_t what = run_below(r, r->k.reuses_often ? 500 : 100); // a truncation drops the files that wait
        if (what < 1 || c->n + FEED_MAX >= COPY_BATCHES)
            begin_anew(c);
        else if (what < 25 && copy_end(c, c->n) > 0)
            cut(c, what < 4 ? 200 : 12);
        else if (what < 28)
            copy_verify(c);
        else if (what < 34)
            (void)log_note_high_watermark(replica_log(c->part));
        else
            feed(c, 1 + run_below(r, 3));
        fiber_sleep(run_skewed(r, 1, r->k.pause_us * 1000ull));
    }
    c->stopped = true;
}

// ---- lives ------------------------------------------------------------------------------------------------------------------
static void ignore(struct replica_owner *o, struct part *p) {}

static void ignore_proposal(struct replica_owner *o) {}

static void find_part(void *arg, struct part *p)
{
    struct copy *c = arg;
    const struct log *l = replica_log(p);
    if (sl_uuid_eq(log_topic_id(l), &c->of->topic->id) && log_partition(l) == c->of->n)
        c->part = p;
}

static bool all_verified(void *arg)
{
    for (struct copy *c = arg; c->of; c++)
        if (!c->verified)
            return false;
    return true;
}

static bool all_stopped(void *arg)
{
    for (struct copy *c = arg; c->of; c++)
        if (!c->stopped)
            return false;
    return true;
}

static void await(struct run *r, bool (*done)(void *), void *arg, const char *what)
{
    if (!sim_run(r->w, 120 * SEC, done, arg))
        run_fail(r, "%s does not end", what);
}

static void stop(struct run *r, struct life *l, struct copy *copies)
{
    for (struct copy *c = copies; c->of; c++)
        c->stops = true;
    sim_disk_set_capacity(r->host, 0);
    await(r, all_stopped, copies, "what the logs were told");
    life_stop(l);
    await(r, life_stopped, l, "the stop");
    life_finish(l);
    await(r, life_finished, l, "the end of the stop");
    if (l->rc && r->calm)
        run_fail(r, "%s", l->err);
    r->sum->clean_stops += !l->rc;
    for (struct copy *c = copies; c->of && !l->rc; c++)
        c->sure = c->n;
    (l->rc ? life_kill : life_free)(l);
}

static void follow_script(struct run *r, struct life *l, struct copy *copies)
{
    await(r, all_verified, copies, "verification");
    enum script_request how = script_serve();
    if (how == SCRIPT_STOP)
        stop(r, l, copies);
    else
        (how == SCRIPT_POWER_CUT ? life_power_cut : life_kill)(l);
    script_heal();
}

// A shard may begin with that while the others are still starting.
static bool has_compacted(struct reactor *r)
{
    const struct metrics *m = reactor_metrics(r);
    return metric_get(m, METRIC_COMPACTIONS) || metric_get(m, METRIC_COMPACTION_MAP_BYTES);
}

static void one_life(struct run *r, struct copy *copies, fiber_fn voice)
{
    static struct replica_owner owner = {
        .wants_role = ignore, .closing = ignore, .idle = ignore, .proposes = ignore_proposal};
    r->unread = true; // power cuts leave sectors that cannot be read
    struct life *l = life_start(r);
    sim_run(r->w, !r->calm && run_chance(r, 1, 6) ? run_skewed(r, 1000, 40 * MS) : 120 * SEC, life_booted, l);
    if (!l->serving && (r->calm || (l->broken && !r->k.faults && !r->k.tight_disk)))
        run_fail(r, "the start failed: %s", l->err);
    for (struct copy *c = copies; c->of && l->serving; c++) {
        struct reactor *at = reactor_group_get(l->g, life_reactor_of(l, c->of));
        c->life = l;
        c->stops = r->calm;
        c->stopped = c->verified = false;
        replica_each(replica_own(at, &owner), find_part, c);
        if (log_first_dirty(replica_log(c->part)) > SL_MAX(c->first_dirty, 1) && !has_compacted(at))
            run_fail(r, "%s counts as compacted further than before the crash", c->of->topic->name);
        c->first_dirty = INT64_MAX;
        SL_ASSERT(fiber_spawn(at, voice, c, 256 << 10));
    }
    bool serves = l->serving;
    if (serves && script_is_playing()) {
        follow_script(r, l, copies);
        return;
    }
    if (serves) {
        await(r, all_verified, copies, "verification");
        sim_run(r->w, MS * (1 + run_below(r, 400)) + run_below(r, MS), all_stopped, copies);
        if (shortages_on(r) && !r->calm && shortages_while_serving(r) && run_chance(r, 1, 4))
            shortages_outlast(r);
    }
    if (r->compacts_in_calm)
        compactions_await(r, reactor_metrics(reactor_group_get(l->g, 0)), l->reactors);
    if (serves && (r->calm || run_chance(r, 1, 6))) {
        stop(r, l, copies);
        return;
    }
    for (struct copy *c = copies; c->of && serves; c++)
        c->first_dirty = log_first_dirty(replica_log(c->part));
    (run_chance(r, 1, r->k.caching ? 2 : 4) || r->k.kills_only ? life_kill : life_power_cut)(l);
}

void story_follower(struct run *r)
{
    struct copy *copies = calloc(COPIES + 1, sizeof(*copies));
    SL_ASSERT(copies);
    r->k.keyed = false;
    r->k.front &=
        !r->k.caching || r->k.kills_only; // a log start may outlive cached records: --cluster has that
    r->k.retention_bytes = 0;
    r->k.cleaner_ms = 1 + run_below(r, 20);
    r->k.map_bytes = 1 << 16;
    for (uint32_t i = 0, n = 1 + run_below(r, COPIES); i < n; i++) {
        struct mtopic *t = model_topic_add(r->model, (char[]){'t', (char)('0' + i), 0}, 1);
        t->keyed = CHOICE("compacted", run_chance(r, 1, 3));
        copies[i] = (struct copy){.r = r, .of = t->parts, .cut = -1, .anew = -1};
    }
    for (uint32_t k = 0; k < r->k.lives; k++) {
        story_faults_on(r);
        one_life(r, copies, leader);
    }
    story_faults_off(r);
    r->compacts_in_calm = true;
    one_life(r, copies, leader);
    r->compacts_in_calm = false;
    one_life(r, copies, leader); // from the files alone
    if (CHOICE("leader-races", r->seed % 16 == 1)) {
        copies[0] = (struct copy){.r = r, .of = model_topic_add(r->model, "led", 1)->parts};
        copies[1].of = NULL;
        one_life(r, copies, leader_races);
    }
    free(copies);
}
