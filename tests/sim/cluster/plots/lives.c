// Plots about what a broker comes back with; see stage.h.
#include "tests/sim/cluster/plots/stage.h"

#include "engine/meta/node/incarnation.h"
#include "proto/gen/broker_registration_request.h"
#include "proto/gen/broker_registration_response.h"

// The leader is back before anybody has missed it, and its drive has dropped the last write.
void plot_quick_restart(struct stage *s)
{
    stage_up(s, "412");
    stage_create(s, "t", "12", "1");
    struct sim_host *before = stage_snapshot(s, 1);
    stage_write(s, "t");
    stage_kill(s, 1);
    stage_restore(s, 1, before);
    stage_up(s, "1");
    stage_verify(s, "t");
}

// A copy of a broker's machine boots beside it, with its node.id.
void plot_clone(struct stage *s)
{
    stage_up(s, "41");
    stage_create(s, "t", "1", "1");
    stage_restore(s, STAGE_SPARE, stage_snapshot(s, 1));
    stage_write(s, "t");
    stage_power_cut(s, STAGE_SPARE);
    stage_start(s, STAGE_SPARE);
    stage_pass(s, 2 * MS * STAGE_SESSION_MS);
    stage_verify(s, "t");
}

// Both replicas are down. The first to return has had its log deleted.
void plot_missing_log(struct stage *s)
{
    stage_up(s, "412");
    stage_create(s, "t", "12", "2");
    stage_stop(s, 2);
    (run_chance(s->r, 1, 2) ? stage_stop : stage_kill)(s, 1);
    stage_await_sets(s, "t", "", "12");
    stage_remove(s, 1, "/data/t-0");
    stage_up(s, "1");
    stage_up(s, "2");
    stage_verify(s, "t");
}

// Node 2 returns from a snapshot. It could lead one topic at once; only the other one's leader can tell it what it lacks.
void plot_old_disk(struct stage *s)
{
    stage_up(s, "4123");
    stage_create(s, "led", "12", "2");
    stage_create(s, "orphan", "32", "2");
    struct sim_host *before = stage_snapshot(s, 2);
    stage_spoil_progress(before, "/data");
    stage_write(s, "led");
    stage_write(s, "orphan");
    stage_stop(s, 2);
    stage_stop(s, 3);
    stage_await_sets(s, "orphan", "", "23");
    stage_restore(s, 2, before);
    if (run_chance(s->r, 1, 2))
        stage_power_cut(s, 2);
    bool learns_late = run_chance(s->r, 1, 2); // when it leads already
    stage_cut(s, 1, "2", learns_late);
    stage_up(s, "2");
    stage_cut(s, 1, "2", false);
    stage_verify(s, "led");
    stage_up(s, "3");
    stage_verify(s, "orphan");
}

// Node 2 hears of records that it lacks before it hears that it is out of sync. Its disk is sound, and the last of another topic.
void plot_old_image(struct stage *s)
{
    stage_up(s, "4123");
    stage_create(s, "t", "12", "1");
    stage_create(s, "last", "23", "1");
    stage_stop(s, 3);
    stage_cut(s, 2, "4", true);
    stage_outrun(s, "t");
    stage_write(s, "t");
    stage_cut(s, 2, "1", false);
    stage_pass(s, 200 * MS);
    stage_cut(s, 2, "4", false);
    stage_await_sets(s, "t", "12", "");
    stage_verify(s, "last");
}

// The broker dies before its copy of the metadata says that the topic is committed.
void plot_young_topic(struct stage *s)
{
    s->two_voters = true;
    stage_up(s, "451");
    stage_slow_commits(s);
    stage_create(s, "t", "1", "1");
    stage_kill(s, 1);
    stage_up(s, "1");
    stage_verify(s, "t");
}

static void note_records(void *found, const char *path, uint64_t size)
{
    *(bool *)found |= size && strstr(path, "/data/t-0") && !strstr(path, "-delete") && strstr(path, ".log");
}

// The controller loses its disk, and the operator makes the broker follow the empty one.
void plot_lost_metadata(struct stage *s)
{
    bool found = false;
    stage_up(s, "41");
    stage_create(s, "t", "1", "1");
    stage_stop(s, 1);
    stage_power_cut(s, STAGE_CONTROLLER);
    machine_new_disk(&s->c, stage_node(s, STAGE_CONTROLLER));
    stage_remove(s, 1, "/data/" META_TOPIC_NAME "-0");
    stage_up(s, "41");
    stage_pass(s, SEC);
    sim_disk_walk(stage_node(s, 1)->host, "/data", note_records, &found);
    if (!found)
        run_fail(s->r, "the files of a topic that nobody has deleted are gone");
}

// The controller goes back to before a topic was created, and its snapshot passes the end of node 1's log.
void plot_restored_quorum(struct stage *s)
{
    static const char *const SETTINGS[] = {"metadata.log.max.record.bytes.between.snapshots",
                                           "1",
                                           "internal.metadata.log.segment.bytes",
                                           "1024",
                                           "metadata.max.retention.bytes",
                                           "1",
                                           NULL};
    bool found = false;
    stage_up(s, "412");
    stage_create(s, "other", "2", "1");
    stage_stop(s, 2);
    struct sim_host *backup = stage_snapshot(s, STAGE_CONTROLLER);
    stage_create(s, "t", "1", "1");
    stage_pass(s, SEC);
    stage_stop(s, 1);
    stage_power_cut(s, STAGE_CONTROLLER);
    stage_restore(s, STAGE_CONTROLLER, backup);
    s->settings = SETTINGS;
    stage_up(s, "42");
    for (int i = 0; i < 100; i++)
        stage_set_config(s, "other", "retention.bytes", i % 2 ? "-1" : "1000000000");
    s->settings = NULL;
    stage_up(s, "1");
    stage_pass(s, SEC);
    sim_disk_walk(stage_node(s, 1)->host, "/data", note_records, &found);
    if (!found || stage_metric(s, 1, METRIC_STRAY_LOGS) != 1)
        run_fail(s->r, "the log of a topic that nobody has deleted is not set aside");
}

// ---- a registration that outlives its sender --------------------------------------------------------------------------------
struct birth {
    struct sim_host *host;
    struct incarnation last;
};

static bool has_new_incarnation(void *arg)
{
    struct birth *b = arg;
    struct sl_uuid was = b->last.id;
    char text[INCARNATION_TEXT_MAX] = "";
    (void)sim_disk_read(b->host, "/data/sluice.incarnation", 0, text, sizeof(text) - 1);
    return !incarnation_parse(text, &b->last) && !sl_uuid_eq(&was, &b->last.id);
}

// Node 1 loses power, and runs until it is about to register.
static struct incarnation reboot(struct stage *s)
{
    struct birth b = {.host = stage_node(s, 1)->host};
    stage_power_cut(s, 1);
    SL_ASSERT(has_new_incarnation(&b));
    stage_start(s, 1);
    SL_ASSERT(sim_run(s->r->w, 10 * SEC, has_new_incarnation, &b));
    sim_disk_settle(b.host);
    return b.last;
}

static int16_t register_as(struct stage *s, const struct incarnation *x)
{
    const struct meta_broker *b = meta_find_broker(stage_image(s), 1);
    struct sl_uuid dir = b->dirs[0];
    struct kp_broker_registration_request request = {
        .broker_id = 1,
        .cluster_id = kp_str_of(cfg_str(stage_node(s, 1)->cfg, CFG_SLUICE_CLUSTER_ID)),
        .incarnation_id = x->id,
        .rack = KP_STR_NULL,
        .features_n = (int32_t)b->features_n,
        .log_dirs = &dir,
        .log_dirs_n = 1,
        .previous_broker_epoch = x->previous_epoch};
    struct kp_broker_registration_response m;
    request.features = arena_array(&s->arena, b->features_n, sizeof(*request.features));
    for (uint32_t i = 0; i < b->features_n; i++) {
        const struct meta_range *f = &b->features[i];
        request.features[i] = (struct kp_broker_registration_request_feature){
            kp_str_of(arena_strndup(&s->arena, f->name, strlen(f->name))), f->min, f->max};
    }
    SL_ASSERT(stage_ask(s, STAGE_CONTROLLER, KEY_BROKER_REGISTRATION, 4, &request, &m));
    return m.error_code;
}

// The only eligible replica loses power twice. What its second life sent arrives just before the third one registers, which does so
// with another controller; and once more when that life is over too.
void plot_late_registration(struct stage *s)
{
    stage_up(s, "412");
    stage_create(s, "t", "12", "1");
    stage_stop(s, 2);
    stage_stop(s, 1);
    struct incarnation dead = reboot(s);
    (void)reboot(s);
    stage_cut(s, 1, "4", true);
    SL_ASSERT(register_as(s, &dead) == KERR_NONE);
    stage_kill(s, STAGE_CONTROLLER);
    stage_up(s, "4");
    stage_cut(s, 1, "4", false);
    stage_up(s, "1");
    stage_verify(s, "t");
    stage_kill(s, 1);
    stage_await_sets(s, "t", "", "1");
    (void)register_as(s, &dead);
    stage_up(s, "1");
    stage_verify(s, "t");
}
