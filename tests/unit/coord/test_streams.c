// Streams groups: plans of topologies, and members that come, go and lose answers while the coordinator crashes.
#pragma GCC diagnostic ignored "-Wunused-function" // the rig's consumers
#include "modern_rig.h"

#include "engine/coord/streams/records_private.h"
#include "proto/gen/keys.h"

enum { INPUT, OTHER, REPARTITION, CHANGELOG }; // the rig's topics a0 to a3
enum { MEMBERS = 6, PROCESSES = 3 };
#define TEXT(s)                                                                                              \
    {                                                                                                        \
        s, sizeof(s) - 1                                                                                     \
    }
#define ONE(field, ...) .field = (__VA_ARGS__), .field##_n = 1

// 0: a0 -> a2.  1: a2 joined with a1, with state in a3.
static struct kp_str names[] = {TEXT("a0"), TEXT("a1"), TEXT("a2")};
static struct kp_streams_group_heartbeat_request_topic_info internals[] = {{.name = TEXT("a2")},
                                                                           {.name = TEXT("a3")}};
static int16_t first[1];
static struct kp_streams_group_heartbeat_request_copartition_group joined = {
    ONE(source_topics, first), ONE(repartition_source_topics, first)};
static struct kp_streams_group_heartbeat_request_subtopology parts[] = {
    {.subtopology_id = TEXT("1"),
     ONE(source_topics, &names[OTHER]),
     ONE(repartition_source_topics, &internals[0]),
     ONE(state_changelog_topics, &internals[1]),
     ONE(copartition_groups, &joined)},
    {.subtopology_id = TEXT("0"),
     ONE(source_topics, &names[INPUT]),
     ONE(repartition_sink_topics, &names[REPARTITION])},
};
static struct kp_streams_group_heartbeat_request_topology application = {.subtopologies = parts,
                                                                         .subtopologies_n = 2};

static enum streams_status plan(int32_t *repartition, int32_t *changelog)
{
    struct topology *t = topology_of_request(&application);
    topology_plan(t, &rig.env);
    enum streams_status status = t->status;
    if (repartition) {
        *repartition = topology_topic(t, internals[0].name)->planned;
        *changelog = topology_topic(t, internals[1].name)->planned;
    }
    topology_free(t);
    return status;
}

static void test_plans(void **state)
{
    int32_t repartition, changelog;
    rig_start(NULL);
    rig_set_topic(INPUT, 7);
    assert_int_equal(plan(NULL, NULL), STREAMS_MISSING_SOURCES);
    rig_set_topic(OTHER, 3);
    assert_int_equal(plan(&repartition, &changelog), STREAMS_MISSING_INTERNAL);
    assert_true(repartition == 3 && changelog == 3);
    parts[0].copartition_groups_n = 0;
    plan(&repartition, &changelog);
    assert_true(repartition == 7 && changelog == 7);
    parts[0].copartition_groups_n = 1;
    internals[0].partitions = 4;
    assert_int_equal(plan(NULL, NULL), STREAMS_WRONG_PARTITIONS);
    internals[0].partitions = 0;
    rig_set_topic(REPARTITION, 3);
    rig_set_topic(CHANGELOG, 2);
    assert_int_equal(plan(NULL, NULL), STREAMS_WRONG_PARTITIONS);
    rig_set_topic(CHANGELOG, 3);
    assert_int_equal(plan(NULL, NULL), STREAMS_READY);
    first[0] = 1;
    assert_int_equal(plan(NULL, NULL), STREAMS_INVALID);
    first[0] = 0;
    parts[1].repartition_sink_topics_n = 0;
    assert_int_equal(plan(NULL, NULL), STREAMS_INVALID);
    parts[1].repartition_sink_topics_n = 1;
    rig_set_topic(INPUT, STREAMS_TASKS_MAX);
    assert_int_equal(plan(NULL, NULL), STREAMS_INVALID);
    rig_stop();
}

static void test_wrong_repartition_count_is_explained(void **state)
{
    rig_start(NULL);
    rig_set_topic(INPUT, 7);
    rig_set_topic(OTHER, 3);
    internals[0].partitions = 4;
    struct topology *t = topology_of_request(&application);
    internals[0].partitions = 0;
    topology_plan(t, &rig.env);
    assert_int_equal(t->status, STREAMS_WRONG_PARTITIONS);
    assert_non_null(strstr(t->detail, "4 partitions for repartition topic a2"));
    assert_non_null(strstr(t->detail, "a1, which has 3"));
    topology_free(t);
    rig_stop();
}

// ---- members ---------------------------------------------------------------------------------------------------------------
static struct thread {
    bool runs;
    int32_t epoch;
    struct tasks owned;
} threads[MEMBERS];
// What outlives a thread.
static struct host {
    bool is_static;
    int restarts, process;
    struct kp_streams_group_heartbeat_request_task_offset state; // reported unless its offset is 0
} hosts[MEMBERS];
static struct arena memory;

static struct streams *group(void)
{
    return streams_of(rig.gs->table);
}

// What the members themselves believe, whatever the coordinator does.
static void check_exclusive(void)
{
    for (int a = 0; a < MEMBERS; a++)
        for (uint32_t i = 0; i < threads[a].owned.n; i++)
            for (int b = 0; b < MEMBERS; b++) {
                struct task t = threads[a].owned.v[i];
                bool together = hosts[a].process == hosts[b].process;
                assert_false(a != b && (together || t.role == TASK_ACTIVE) &&
                             tasks_find(&threads[b].owned, &t));
                t.role = t.role == TASK_ACTIVE ? TASK_STANDBY : TASK_ACTIVE;
                assert_false(together && tasks_find(&threads[b].owned, &t));
            }
}

static void follow(struct thread *t, const struct kp_streams_group_heartbeat_response *o)
{
    t->epoch = o->member_epoch;
    if (o->active_tasks_n < 0)
        return;
    t->owned = (struct tasks){0};
    TASKS_READ(&t->owned, TASK_ACTIVE, o->active_tasks, &memory);
    TASKS_READ(&t->owned, TASK_STANDBY, o->standby_tasks, &memory);
    for (uint32_t i = 0; i < t->owned.n; i++)
        t->owned.v[i].subtopology = streams_str(&memory, t->owned.v[i].subtopology);
    tasks_sort(&t->owned);
}

static void beat(int i, bool heard)
{
    struct thread *t = &threads[i];
    struct kp_streams_group_heartbeat_request m;
    struct coord_req q = {.in = &m};
    kp_streams_group_heartbeat_request_init(&m);
    m.group_id = KP_STR_LIT("g");
    char id[32];
    snprintf(id, sizeof(id), "%d-%d", i, hosts[i].restarts);
    m.member_id = kp_str_of(id);
    m.instance_id = hosts[i].is_static ? (struct kp_str){id, 1} : KP_STR_NULL;
    m.task_offsets = &hosts[i].state;
    m.task_offsets_n = hosts[i].state.offset != 0;
    hosts[i].restarts += hosts[i].is_static && !t->runs;
    m.process_id = (struct kp_str){&"xyz"[hosts[i].process], 1};
    m.member_epoch = t->runs ? t->epoch : hosts[i].is_static ? STREAMS_STATIC_LEAVE_EPOCH : -1;
    m.rebalance_timeout_ms = 60000;
    m.topology = m.member_epoch ? NULL : &application;
    m.warmup_tasks_n = 0;
    TASKS_WRITE(m.active_tasks, &t->owned, TASK_ACTIVE, &memory);
    TASKS_WRITE(m.standby_tasks, &t->owned, TASK_STANDBY, &memory);
    rig_request(&q, KEY_STREAMS_GROUP_HEARTBEAT, (int16_t)(i % 2), "g");
    assert_true(!q.error || q.error == KERR_FENCED_MEMBER_EPOCH);
    if (q.error || !t->runs)
        *t = (struct thread){.runs = t->runs};
    else if (heard)
        follow(t, &((struct streams_answer *)q.out)->response);
    arena_free(&q.arena);
    check_exclusive();
}

static uint32_t count(const struct tasks *s, enum task_role role)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < s->n; i++)
        n += s->v[i].role == role;
    return n;
}

static void settle(uint32_t rounds)
{
    uint32_t active = 0, standby = 0, least = UINT32_MAX, most = 0, processes = 0;
    for (uint32_t k = 0; k < rounds * MEMBERS; k++) {
        rig_pass(1000 / MEMBERS + 1);
        if (threads[k % MEMBERS].runs)
            beat((int)(k % MEMBERS), true);
    }
    for (int i = 0; i < MEMBERS; i++) {
        if (!threads[i].runs)
            continue;
        uint32_t n = count(&threads[i].owned, TASK_ACTIVE);
        active += n;
        standby += threads[i].owned.n - n;
        least = SL_MIN(least, n);
        most = SL_MAX(most, n);
        processes |= 1u << hosts[i].process;
    }
    assert_int_equal(active, rig.topics[INPUT].partitions + rig.topics[OTHER].partitions);
    assert_int_equal(standby, __builtin_popcount(processes) > 1 ? rig.topics[OTHER].partitions : 0);
    assert_true(most - least <= 1);
    assert_string_equal(rig.gs->table->type->state_name(rig.gs->table), "Stable");
}

static void begin(int32_t stateless, int32_t stateful)
{
    rig_start((const char *const[]){"group.streams.num.standby.replicas=1",
                                    "group.streams.rack.aware.assignment.tags=zone,hall", NULL});
    arena_init(&memory, 0);
    memset(threads, 0, sizeof(threads));
    for (int i = 0; i < MEMBERS; i++)
        hosts[i] = (struct host){.process = i % PROCESSES};
    for (int i = INPUT; i <= CHANGELOG; i++)
        rig_set_topic(i, i == INPUT ? stateless : stateful);
    threads[0].runs = true;
}

static void end(void)
{
    arena_free(&memory);
    rig_stop();
}

static void test_churn(void **state)
{
    for (int32_t seed = 0; seed < 120; seed++) {
        begin(1 + seed % 5, 1 + seed % 8);
        sl_rand_seed(&rig.rnd, (uint64_t)seed);
        for (int i = 0; i < MEMBERS; i++)
            hosts[i].is_static = seed % 3 && sl_rand_below(&rig.rnd, 2);
        for (int step = 0; step < 200; step++) {
            uint64_t dice = sl_rand_u64(&rig.rnd) % 100;
            int i = (int)(sl_rand_u64(&rig.rnd) % MEMBERS);
            bool turns = i && dice < 15;
            threads[i].runs ^= turns;
            if (turns && threads[i].runs && dice < 5)
                hosts[i].process = (int)dice % PROCESSES;
            if (turns || threads[i].runs)
                beat(i, dice % 7 != 0);
            if (dice >= 98)
                rig_reload(dice == 99);
            if (dice == 97)
                rig_set_topic(INPUT, rig.topics[INPUT].partitions + 1);
            rig_pass(150);
        }
        settle(seed % 3 ? 52 : 8); // the sessions of static members must expire
        end();
    }
}

// When a member dies the others keep what they have, and its tasks with state go where that state is.
static void test_sticky(void **state)
{
    begin(6, 6);
    threads[1].runs = threads[2].runs = true;
    settle(8);
    struct tasks before[2] = {threads[0].owned, threads[1].owned};
    threads[2] = (struct thread){0};
    settle(52);
    for (int i = 0; i < 2; i++) {
        for (uint32_t k = 0; k < count(&before[i], TASK_ACTIVE); k++)
            assert_non_null(tasks_find(&threads[i].owned, &before[i].v[k]));
        for (uint32_t k = 0; k < count(&threads[i].owned, TASK_ACTIVE); k++) {
            struct task t = threads[i].owned.v[k], standby = t;
            standby.role = TASK_STANDBY;
            assert_true(t.subtopology.p[0] == '0' || tasks_find(&before[i], &t) ||
                        tasks_find(&before[i], &standby));
        }
    }
    end();
}

// One that goes on beating and never gives up a task is thrown out.
static void test_rebalance_timeout(void **state)
{
    begin(2, 2);
    settle(8);
    threads[1].runs = true;
    for (int second = 0; second < 60; second++) {
        beat(1, true);
        beat(0, false);
        assert_int_equal(count(&threads[1].owned, TASK_ACTIVE), 0);
        rig_pass(1000);
    }
    threads[0] = (struct thread){0};
    settle(4);
    end();
}

static void set_running(int i, bool runs)
{
    threads[i].runs = runs;
    beat(i, true);
}

// A restart costs no rebalance, also if the coordinator loads the group meanwhile.
static void test_static_restart(void **state)
{
    begin(4, 4);
    hosts[1].is_static = threads[1].runs = true;
    settle(8);
    const struct thread before = threads[1];
    for (int round = 0; round < 3; round++) {
        set_running(1, false);
        if (round)
            rig_reload(round == 2);
        rig_pass(30000);
        beat(0, true);
        set_running(1, true);
        assert_true(tasks_equal(&threads[1].owned, &before.owned));
        assert_int_equal(group()->epoch.number, before.epoch);
        settle(1);
    }
    end();
}

// Of the members that report state of a task, the one with the highest offset gets it, and the next one its standby.
static void test_offsets_attract_tasks(void **state)
{
    for (int round = 0; round < 9; round++) {
        struct task task = {.subtopology = TEXT("1"), .partition = round / 3};
        begin(3, 3);
        for (int rank = 0; rank < 3; rank++) {
            int i = (round + rank) % 3;
            threads[i].runs = true;
            hosts[i].state.subtopology_id = task.subtopology;
            hosts[i].state.partition = task.partition;
            hosts[i].state.offset = (int64_t)(3 - rank) << 32;
        }
        settle(8);
        assert_non_null(tasks_find_as(&threads[round % 3].owned, task, TASK_ACTIVE));
        assert_non_null(tasks_find_as(&threads[(round + 1) % 3].owned, task, TASK_STANDBY));
        rig_reload(false); // checks that their memory was accounted for
        end();
    }
}

// With two processes each has every stateful task in one role, and must not close it when the role changes.
static void test_roles_change_in_place(void **state)
{
    begin(4, 4);
    settle(8);
    for (int step = 0; step < 12; step++) {
        if (step <= 6)
            set_running(1, step < 6);
        beat(0, true);
        for (struct task t = {.subtopology = TEXT("1")}; t.partition < 4; t.partition++)
            assert_true(tasks_find(&threads[0].owned, &t) ||
                        tasks_find_as(&threads[0].owned, t, TASK_STANDBY));
        assert_true(step != 5 || count(&threads[0].owned, TASK_STANDBY) == 2);
        rig_pass(1000);
    }
    settle(1);
    end();
}

static void test_promotion_steps(void **state)
{
    struct task roles[] = {{.subtopology = TEXT("1")}, {.subtopology = TEXT("1"), .role = TASK_STANDBY}};
    const struct tasks none = {0}, active = {&roles[0], 1, 1}, standby = {&roles[1], 1, 1};
    struct streams s = {.target_epoch = 3};
    struct streams_member other = {.process = TEXT("y"), .at.revoking = active};
    struct streams_member m = {
        .hh.next = &other, .group = &s, .at = {.epoch = 2, .assigned = standby}, .target = active};
    struct streams_position next;
    s.members = &m;
    arena_init(&memory, 0);
    assert_true(streams_next_position(&m, &standby, &next, &memory));
    assert_true(next.state == STREAMS_UNRELEASED && tasks_equal(&next.assigned, &standby));
    m.at = next;
    other.at.revoking = none;
    assert_true(streams_next_position(&m, &standby, &next, &memory));
    assert_true(next.state == STREAMS_STABLE && tasks_equal(&next.assigned, &active));

    // That response is lost, and the task moves on. The member's standby still locks the state directory.
    m.at = next;
    m.target = none;
    s.target_epoch++;
    assert_true(streams_next_position(&m, &standby, &next, &memory));
    assert_true(next.state == STREAMS_UNREVOKED && tasks_equal(&next.revoking, &active));
    arena_free(&memory);
}

// Sluice claims no stored description, and keeps what Kafka's plugin has recorded.
static void test_description_epochs(void **state)
{
    begin(1, 1);
    settle(8);
    rig_reload(true);
    assert_true(group()->description_stored == -1 && group()->description_failed == -1);
    struct kp_streams_group_metadata_key key = {.group_id = TEXT("g")};
    struct kp_streams_group_metadata_value value = {
        .epoch = 9, .stored_description_topology_epoch = 3, .failed_description_topology_epoch = 4};
    rig_begin();
    assert_int_equal(coord_emit(&rig.x, &group()->g->mark, GREC_STREAMS_METADATA, &key, 0, &value), 0);
    rig_end();
    rig_reload(false);
    set_running(0, false);
    rig_reload(true);
    assert_true(group()->description_stored == 3 && group()->description_failed == 4);
    assert_true(group()->target_epoch == 10 && group()->target_ms == 0);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_plans),
        cmocka_unit_test(test_wrong_repartition_count_is_explained),
        cmocka_unit_test(test_churn),
        cmocka_unit_test(test_sticky),
        cmocka_unit_test(test_rebalance_timeout),
        cmocka_unit_test(test_static_restart),
        cmocka_unit_test(test_offsets_attract_tasks),
        cmocka_unit_test(test_roles_change_in_place),
        cmocka_unit_test(test_promotion_steps),
        cmocka_unit_test(test_description_epochs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
