// Streams groups: plans of topologies, and members that come, go and lose answers while the coordinator crashes.
#pragma GCC diagnostic ignored "-Wunused-function" // the rig's consumers
#include "modern_rig.h"

#include "engine/coord/streams/streams_private.h"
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

// ---- members ---------------------------------------------------------------------------------------------------------------
static struct thread {
    bool runs;
    int32_t epoch;
    struct tasks owned;
} threads[MEMBERS];
static struct arena memory;

// What the members themselves believe, whatever the coordinator does.
static void check_exclusive(void)
{
    for (int a = 0; a < MEMBERS; a++)
        for (uint32_t i = 0; i < threads[a].owned.n; i++)
            for (int b = 0; b < MEMBERS; b++) {
                struct task t = threads[a].owned.v[i];
                bool together = a % PROCESSES == b % PROCESSES;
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
    m.member_id = (struct kp_str){&"abcdef"[i], 1};
    m.process_id = (struct kp_str){&"xyz"[i % PROCESSES], 1};
    m.member_epoch = t->runs ? t->epoch : -1;
    m.rebalance_timeout_ms = 60000;
    m.topology = m.member_epoch ? NULL : &application;
    m.warmup_tasks_n = 0;
    TASKS_WRITE(m.active_tasks, &t->owned, TASK_ACTIVE, &memory);
    TASKS_WRITE(m.standby_tasks, &t->owned, TASK_STANDBY, &memory);
    rig_request(&q, KEY_STREAMS_GROUP_HEARTBEAT, 0, "g");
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
        processes |= 1u << i % PROCESSES;
    }
    assert_int_equal(active, rig.topics[INPUT].partitions + rig.topics[OTHER].partitions);
    assert_int_equal(standby, __builtin_popcount(processes) > 1 ? rig.topics[OTHER].partitions : 0);
    assert_true(most - least <= 1);
    assert_string_equal(rig.gs->table->type->state_name(rig.gs->table), "Stable");
}

static void begin(int32_t stateless, int32_t stateful)
{
    rig_start((const char *const[]){"group.streams.num.standby.replicas=1", NULL});
    arena_init(&memory, 0);
    memset(threads, 0, sizeof(threads));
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
    for (int32_t seed = 0; seed < 40; seed++) {
        begin(1 + seed % 5, 1 + seed % 8);
        sl_rand_seed(&rig.rnd, (uint64_t)seed);
        for (int step = 0; step < 200; step++) {
            uint64_t dice = sl_rand_u64(&rig.rnd) % 100;
            int i = (int)(sl_rand_u64(&rig.rnd) % MEMBERS);
            bool turns = i && dice < 15;
            threads[i].runs ^= turns;
            if (turns || threads[i].runs)
                beat(i, dice % 7 != 0);
            if (dice >= 98)
                rig_reload(dice == 99);
            if (dice == 97)
                rig_set_topic(INPUT, rig.topics[INPUT].partitions + 1);
            rig_pass(150);
        }
        settle(8);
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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_plans), cmocka_unit_test(test_churn),
                                       cmocka_unit_test(test_sticky),
                                       cmocka_unit_test(test_rebalance_timeout)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
