// Share groups at their coordinator: the work that it gives out, and what it knows after a restart at any point of it.
#include "coord_test.h"

#include "engine/coord/share/share.h"
#include "proto/gen/keys.h"

static uint64_t version(struct reactor *r)
{
    return 1 + (uint64_t)t_now->topic_parts;
}

static bool by_id(struct reactor *r, const struct sl_uuid *id, struct coord_topic *out)
{
    return t_by_name(r, "jobs", 4, out) && sl_uuid_eq(id, &out->id);
}

static int set_up_with(void **state, const char *interval_ms)
{
    struct t_group *t = *state = t_new_with("group.share.assignment.interval.ms", interval_ms);
    t->topics.version = version;
    t->topics.by_id = by_id;
    return 0;
}

static int set_up(void **state)
{
    return set_up_with(state, "0");
}

static int set_up_with_interval(void **state)
{
    return set_up_with(state, "1000");
}

static int tear_down(void **state)
{
    t_free(*state);
    return 0;
}

static struct coord_req *beat(struct t_group *t, const char *member, int32_t epoch)
{
    struct kp_str topic = KP_STR_LIT("jobs");
    struct share_beat b = {{KP_STR_LIT("g"), kp_str_of(member), epoch, KP_STR_NULL, &topic, 1}, false};
    return t_ask(t, KEY_SHARE_GROUP_HEARTBEAT, 1, "g", &b);
}

static int32_t partitions_of(const struct coord_req *q)
{
    const struct kp_share_group_heartbeat_response *out = q->out;
    assert_non_null(out);
    return out->assignment->topic_partitions_n ? out->assignment->topic_partitions->partitions_n : 0;
}

static int16_t report(struct t_group *t, const struct share_work *w)
{
    assert_non_null(w);
    return t_ask(t, COORD_SHARE_DONE, 0, "g", w)->error;
}

static void nothing_is_assigned_before_it_has_state(void **state)
{
    struct t_group *t = *state;
    struct share_work *failed = beat(t, "a", 0)->work;
    assert_int_equal(failed->parts.n, 4);
    assert_int_equal(failed->starts[3], -1);
    assert_int_equal(partitions_of(beat(t, "b", 0)), 0);
    failed->error = KERR_COORDINATOR_NOT_AVAILABLE;
    assert_int_equal(report(t, failed), failed->error);
    struct share_work *lost = beat(t, "a", 0)->work;
    t_pass(t, 30001);
    struct share_work *before_restart = beat(t, "a", 0)->work;
    t_restart(t);
    struct share_work *last = beat(t, "a", 0)->work;
    assert_true(failed->epoch < lost->epoch && lost->epoch < before_restart->epoch &&
                before_restart->epoch < last->epoch);
    assert_int_not_equal(report(t, before_restart), 0);
    assert_int_equal(report(t, last), 0);
    t_restart(t);
    assert_int_equal(partitions_of(beat(t, "a", 0)), 2);
    assert_int_equal(partitions_of(beat(t, "b", 0)), 2);
}

static void added_partitions_begin_at_zero(void **state)
{
    struct t_group *t = *state;
    assert_int_equal(report(t, beat(t, "a", 0)->work), 0);
    t->topic_parts = 6;
    const struct share_work *w = beat(t, "a", 0)->work;
    assert_int_equal(w->parts.n, 2);
    assert_int_equal(w->parts.v[0].partition, 4);
    assert_true(w->starts[0] == 0 && w->starts[1] == 0);
    assert_int_equal(report(t, w), 0);
    assert_int_equal(partitions_of(beat(t, "a", 0)), 6);
}

// The epoch with which a member gets the partitions of its topic, after that has grown to so many.
static int32_t epoch_with(struct t_group *t, int32_t partitions)
{
    t->topic_parts = partitions;
    assert_int_equal(report(t, beat(t, "a", 0)->work), 0);
    const struct coord_req *q = beat(t, "a", 0);
    assert_int_equal(partitions_of(q), partitions);
    return ((const struct kp_share_group_heartbeat_response *)q->out)->member_epoch;
}

// As in Kafka, new state raises the epoch a second time only if a target was made without it.
static void new_partitions_share_an_epoch_while_the_target_waits(void **state)
{
    struct t_group *t = *state;
    assert_int_equal(epoch_with(t, 4), 3);
    assert_int_equal(epoch_with(t, 5), 4);
    t_pass(t, 1000);
    assert_int_equal(epoch_with(t, 6), 6);
    t_restart(t);
    assert_int_equal(epoch_with(t, 7), 7);
}

static void a_silent_member_goes_and_an_empty_group_stays(void **state)
{
    struct t_group *t = *state;
    assert_int_equal(report(t, beat(t, "a", 0)->work), 0);
    assert_int_equal(partitions_of(beat(t, "b", 0)), 2);
    t_restart(t);
    t_pass(t, 44000);
    assert_int_equal(partitions_of(beat(t, "a", 0)), 2);
    t_pass(t, 2000);
    assert_int_equal(partitions_of(beat(t, "a", 0)), 4);
    assert_int_equal(beat(t, "b", 1)->error, KERR_UNKNOWN_MEMBER_ID);
    t_pass(t, 30 * 86400000ll);
    assert_int_equal(partitions_of(beat(t, "c", 0)), 4);
}

static void a_deletion_is_finished_after_a_restart_and_yields_to_a_member(void **state)
{
    struct t_group *t = *state;
    assert_int_equal(report(t, beat(t, "a", 0)->work), 0);
    assert_int_equal(t_ask(t, KEY_DELETE_GROUPS, 2, "g", NULL)->error, KERR_NON_EMPTY_GROUP);
    beat(t, "a", -1);
    struct share_work *w = t_ask(t, KEY_DELETE_GROUPS, 2, "g", NULL)->work;
    assert_int_equal(partitions_of(beat(t, "a", 0)), 0); // or its new state would be deleted under it
    assert_int_equal(report(t, w), KERR_NON_EMPTY_GROUP);
    assert_int_equal(report(t, beat(t, "a", 0)->work), 0);
    beat(t, "a", -1);
    t_ask(t, KEY_DELETE_GROUPS, 2, "g", NULL);
    t_restart(t);
    w = t_ask(t, KEY_DELETE_GROUPS, 2, "g", NULL)->work;
    assert_int_equal(w->parts.n, 4);
    assert_int_equal(report(t, w), 0);
    t_restart(t);
    assert_null(t->gs->table);
}

static void a_deleted_topic_is_forgotten(void **state)
{
    struct t_group *t = *state;
    assert_int_equal(report(t, beat(t, "a", 0)->work), 0);
    assert_int_equal(partitions_of(beat(t, "a", 0)), 4);
    t->topic_parts = 0;
    t_restart(t);
    assert_int_equal(partitions_of(beat(t, "a", 0)), 0);
    assert_int_equal(((struct cg_parts *)t_ask(t, KEY_DESCRIBE_SHARE_GROUP_OFFSETS, 1, "g", NULL)->out)->n,
                     0);
}

static void partitions_that_fit_into_no_record_are_not_assigned(void **state)
{
    struct t_group *t = *state;
    t->x.batch_limit = 4096;
    t->topic_parts = 2000;
    assert_int_equal(partitions_of(beat(t, "a", 0)), 0);
}

static void a_refused_request_makes_no_group(void **state)
{
    static char name[5000];
    struct t_group *t = *state;
    struct kp_str topic = {memset(name, 'j', sizeof(name)), sizeof(name)};
    struct share_beat b = {{KP_STR_LIT("g"), KP_STR_LIT("a"), 0, KP_STR_NULL, &topic, 1}, false};
    t->x.batch_limit = 4096;
    assert_int_equal(t_ask(t, KEY_SHARE_GROUP_HEARTBEAT, 1, "g", &b)->error, KERR_INVALID_REQUEST);
    struct cg_part part = {.topic = sl_uuid_make(1, 'j')};
    int64_t start = 0;
    struct share_work reset = {.parts = {&part, 1}, .starts = &start};
    t->topic_parts = 2000;
    assert_int_equal(t_ask(t, KEY_ALTER_SHARE_GROUP_OFFSETS, 0, "g", &reset)->error, KERR_INVALID_REQUEST);
    assert_int_equal(t_join_with(t, "g", (struct t_join){.type = ""})->error,
                     KERR_INCONSISTENT_GROUP_PROTOCOL);
    reset.parts.n = 0;
    assert_null(t_ask(t, KEY_ALTER_SHARE_GROUP_OFFSETS, 0, "g", &reset)->work);
    assert_int_equal(t->log_n, 0);
    assert_int_equal(t->env.count, 0);
    assert_int_equal(t->env.memory, 0);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(nothing_is_assigned_before_it_has_state),
        TEST(added_partitions_begin_at_zero),
        cmocka_unit_test_setup_teardown(new_partitions_share_an_epoch_while_the_target_waits,
                                        set_up_with_interval, tear_down),
        TEST(a_silent_member_goes_and_an_empty_group_stays),
        TEST(a_deletion_is_finished_after_a_restart_and_yields_to_a_member),
        TEST(a_deleted_topic_is_forgotten),
        TEST(a_refused_request_makes_no_group),
        TEST(partitions_that_fit_into_no_record_are_not_assigned),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
