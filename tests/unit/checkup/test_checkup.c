// The verdicts of a checkup, against a model of drawn clusters in which a write can be tried.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/base/must.h"
#include "engine/base/rand.h"
#include "proto/checkup.h"
#include "tests/unit/base/sample.h"
#include "tools/checkup/prober.h"

enum { NODES = 6, PARTS = 4 };

// Sets of nodes are bit masks. Each topic has one partition, whose number is the topic's.
struct world {
    unsigned brokers, voters, dead, fenced, full;
    struct part {
        unsigned replicas, isr;
        unsigned adding; // among the replicas, by a reassignment
        int min_isr;
        bool hidden, min_isr_hidden;
    } parts[PARTS];
    bool quorum_hidden, leader_lingers, restricted;
};

static int size(unsigned set)
{
    return __builtin_popcount(set);
}

static bool has_quorum(const struct world *w)
{
    return 2 * size(w->voters & ~w->dead) > size(w->voters);
}

static bool write_succeeds(const struct world *w, const struct part *p)
{
    return !(p->isr & (w->dead | w->full)) && size(p->isr) >= SL_MIN(p->min_isr, size(p->replicas));
}

// The controller, if there is one, fences the nodes.
static void stop_nodes(struct world *w, unsigned nodes)
{
    w->dead |= nodes;
    if (!has_quorum(w))
        return;
    w->fenced |= nodes;
    for (int i = 0; i < PARTS; i++)
        w->parts[i].isr &= ~nodes;
}

static unsigned some(struct sl_rand *r, unsigned of, unsigned percent)
{
    unsigned set = 0;
    for (int i = 0; i < NODES; i++)
        set |= (unsigned)sl_rand_chance(r, percent, 100) << i;
    return set & of;
}

static struct world draw(uint64_t seed)
{
    struct sl_rand r;
    struct world w = {0};
    sl_rand_seed(&r, seed);
    w.brokers = some(&r, ~0u, 80) | 1;
    w.voters = some(&r, ~0u, 55) | 2;
    w.full = some(&r, w.brokers, 2);
    w.restricted = sl_rand_chance(&r, 1, 4);
    w.quorum_hidden = w.restricted && sl_rand_chance(&r, 1, 3);
    w.leader_lingers = sl_rand_chance(&r, 1, 2);
    for (struct part *p = w.parts; p < w.parts + PARTS; p++) {
        while (!p->replicas)
            p->replicas = some(&r, w.brokers, 65);
        p->isr = some(&r, p->replicas, 96);
        p->isr &= p->isr & ~w.full ? ~w.full : -p->isr; // all but the last leave a full disk
        p->min_isr = (int)sl_rand_range(&r, 1, 3);
        p->hidden = w.restricted && sl_rand_chance(&r, 1, 6);
        p->min_isr_hidden = w.restricted && sl_rand_chance(&r, 1, 3);
    }
    for (struct part *p = w.parts; p < w.parts + PARTS; p++) {
        p->adding = sl_rand_chance(&r, 1, 8) ? some(&r, w.brokers & ~w.full & ~p->replicas, 60) : 0;
        p->replicas |= p->adding;
        p->isr |= p->isr && !(p->isr & w.full) ? some(&r, p->adding, 30) : 0;
    }
    stop_nodes(&w, some(&r, w.brokers | w.voters, 10));
    w.dead |= some(&r, w.brokers | w.voters, 3); // nobody has noticed yet
    return w;
}

static int32_t *ids_of(struct arena *a, unsigned set, int32_t *n)
{
    int32_t *ids = must_array(a, NODES, sizeof(*ids));
    for (; set; set &= set - 1)
        ids[(*n)++] = __builtin_ctz(set);
    return ids;
}

static void list_move(struct checkup *k, int32_t partition, unsigned adding)
{
    checkup_reassignment *move = must_array(k->arena, 1, sizeof(*move));
    struct kp_list_partition_reassignments_response_ongoing_topic_reassignment topic = {KP_STR_LIT("t"), move,
                                                                                        1};
    move->partition_index = partition;
    move->adding_replicas = ids_of(k->arena, adding, &move->adding_replicas_n);
    checkup_note_moves(k,
                       &(struct kp_list_partition_reassignments_response){.topics = &topic, .topics_n = 1});
}

static struct checkup gather(const struct world *w, struct arena *a)
{
    struct checkup k = {.arena = a, .complete = true, .quorum.why = "no quorum"};
    k.quorum.state = w->quorum_hidden                     ? QUORUM_UNKNOWN
                     : has_quorum(w) || w->leader_lingers ? QUORUM_ACTIVE
                                                          : QUORUM_LOST;
    unsigned voters = k.quorum.state == QUORUM_ACTIVE ? w->voters : 0;
    for (int id = NODES - 1; id >= 0; id--) {
        unsigned bit = 1u << id;
        if (!((w->brokers | voters) & bit))
            continue;
        *checkup_add_node(&k, id) =
            (struct checkup_node){.id = id,
                                  .broker = w->brokers & bit,
                                  .fenced = w->brokers & w->fenced & bit,
                                  .voter = voters & bit,
                                  .silent = voters & w->dead & bit,
                                  .no_response = w->brokers & w->dead & bit ? "dead" : NULL,
                                  .sickness = w->full & ~w->dead & bit ? "full" : NULL};
    }
    k.metadata.topics = must_array(a, PARTS, sizeof(*k.metadata.topics));
    k.min_isr = must_array(a, PARTS, sizeof(*k.min_isr));
    for (int i = 0; i < PARTS; i++) {
        const struct part *p = &w->parts[i];
        k.complete &= !p->hidden;
        if (p->hidden)
            continue;
        checkup_partition *seen = must_array(a, 1, sizeof(*seen));
        seen->partition_index = i;
        seen->leader_id = p->isr ? __builtin_ctz(p->isr) : -1;
        seen->replica_nodes = ids_of(a, p->replicas, &seen->replica_nodes_n);
        seen->isr_nodes = ids_of(a, p->isr, &seen->isr_nodes_n);
        k.min_isr[k.metadata.topics_n] = p->min_isr_hidden ? 0 : p->min_isr;
        k.metadata.topics[k.metadata.topics_n++] = (struct kp_metadata_response_metadata_response_topic){
            .name = KP_STR_LIT("t"), .partitions = seen, .partitions_n = 1};
    }
    for (int i = 2 * PARTS - 1; i >= 0; i--) // a prober lists them twice
        if (w->parts[i % PARTS].adding)
            list_move(&k, i % PARTS, w->parts[i % PARTS].adding);
    return k;
}

static struct checkup observe(const struct world *w, struct arena *a)
{
    struct checkup k = gather(w, a);
    checkup_judge(&k);
    return k;
}

static bool is_whole(const struct world *w)
{
    bool whole = !w->dead && !w->full;
    for (int i = 0; i < PARTS; i++)
        whole &= w->parts[i].isr == w->parts[i].replicas;
    return whole;
}

static bool lacks_old_replica(const struct part *p)
{
    return p->replicas & ~p->adding & ~p->isr;
}

// New replicas may still be copying, unless writes wait for them.
static bool is_healthy(const struct world *w)
{
    bool healthy = !w->dead && !w->full;
    for (int i = 0; i < PARTS; i++)
        healthy &= !lacks_old_replica(&w->parts[i]) && write_succeeds(w, &w->parts[i]);
    return healthy;
}

static const struct checkup_finding *find(const struct checkup *k, const char *check)
{
    const struct checkup_finding *f = k->findings;
    while (f && strcmp(f->check, check) != 0)
        f = f->next;
    return f;
}

// These return the property that does not hold, or NULL.
static const char *check_verdict(const struct world *w, const struct checkup *k)
{
    bool writable = has_quorum(w) || w->quorum_hidden;
    for (int i = 0; i < PARTS; i++)
        writable &= write_succeeds(w, &w->parts[i]);
    if (k->verdict == CHECKUP_OK && (!is_healthy(w) || !k->complete || w->quorum_hidden))
        return "only a whole cluster that was seen whole is healthy";
    if (!writable && (k->writable || k->verdict < CHECKUP_UNKNOWN))
        return "a write that fails is reported";
    if (!w->restricted && (k->writable != writable || (k->verdict == CHECKUP_OK) != is_healthy(w)))
        return "an administrator gets no false alarm";
    return k->verdict == CHECKUP_OK || k->findings ? NULL : "a verdict has a reason";
}

static const char *check_moves(const struct world *w, const struct checkup *k)
{
    unsigned moving = 0, under = 0, paused = 0, copying = 0;
    for (const struct part *p = w->parts; p < w->parts + PARTS; p++) {
        if (p->hidden)
            continue;
        moving += p->adding != 0;
        under += lacks_old_replica(p);
        paused += !p->min_isr_hidden && !lacks_old_replica(p) &&
                  size(p->isr) < SL_MIN(p->min_isr, size(p->replicas));
        copying |= p->adding & ~p->isr;
    }
    const struct checkup_finding *f = find(k, "reassignments");
    if (k->under_replicated.count != under)
        return "a partition is under-replicated if a replica that is not new is out of sync";
    if (k->moving.count != moving || !f != !moving || (f && f->level != CHECKUP_WARNING))
        return "reassignments are a warning";
    if (k->moving_unwritable != paused || (paused && !strstr(f->text, "min.insync.replicas")))
        return "a reassignment that stops writes names the setting";
    for (; copying; copying &= copying - 1)
        if (checkup_node(k, __builtin_ctz(copying))->state == NODE_UP)
            return "a node that copies is not up";
    return NULL;
}

static const char *check_stop(const struct world *w, const struct checkup *k, int id)
{
    struct checkup_risk *risks;
    struct world after = *w;
    unsigned named = 0;
    bool may = checkup_may_stop(k, id, &risks);
    stop_nodes(&after, 1u << id);
    for (; risks; risks = risks->next)
        named |= risks->partition < 0 ? 0 : 1u << risks->partition;
    if (!((w->brokers | w->voters) >> id & 1))
        return may ? "a node that does not exist is refused" : NULL;
    if (!may)
        return is_whole(w) && !w->restricted ? "nothing blocks the upgrade of a whole cluster" : NULL;
    if (!has_quorum(&after) && size(w->voters) > 2)
        return "the quorum survives";
    for (int i = 0; i < PARTS; i++) {
        const struct part *p = &w->parts[i];
        bool fails = !write_succeeds(&after, &after.parts[i]);
        if (fails != (named >> i & 1) && (fails || !w->restricted))
            return "exactly the partitions that refuse writes are named";
        if (fails && has_quorum(&after) && write_succeeds(w, p) && size(p->replicas) > p->min_isr)
            return "a partition that waiting can protect blocks";
    }
    return NULL;
}

static void test_drawn_clusters(void **state)
{
    unsigned verdicts[CHECKUP_UNAVAILABLE + 1] = {0};
    for (unsigned seed = 1; seed <= sample_of(5000, 100000); seed++) {
        struct arena a;
        arena_init(&a, 0);
        const struct world w = draw(seed);
        const struct checkup k = observe(&w, &a);
        const char *broken = check_verdict(&w, &k) ?: check_moves(&w, &k);
        for (int id = 0; id < NODES && !broken; id++)
            broken = check_stop(&w, &k, id);
        verdicts[k.verdict]++;
        arena_free(&a);
        if (broken)
            fail_msg("seed %u breaks: %s", seed, broken);
    }
    for (int level = 0; level <= CHECKUP_UNAVAILABLE; level++)
        assert_true(level == CHECKUP_WARNING ? !verdicts[level] : verdicts[level] > 200);
}

// Broker 2 responds and is in the ISR, but would not learn of the next leader.
static void test_replica_with_stale_metadata(void **state)
{
    struct world w = {.brokers = 0x07, .voters = 0x38};
    struct checkup_risk *risks;
    struct arena a;
    for (int i = 0; i < PARTS; i++)
        w.parts[i] = (struct part){.replicas = w.brokers, .isr = w.brokers, .min_isr = 2};
    arena_init(&a, 0);
    const struct checkup k = observe(&w, &a);
    for (int fault = 0; fault < 3; fault++) {
        checkup_node(&k, 2)->silent = fault == 1;
        checkup_node(&k, 2)->lagging = fault == 2;
        assert_int_equal(checkup_may_stop(&k, 0, &risks), !fault);
        assert_true(checkup_may_stop(&k, 2, &risks));
    }
    arena_free(&a);
}

// Broker 2 is down, and the others list their replicas as offline. Returns the finding that explains it.
static const char *cause_of_wait(const char *unsynced, struct arena *a)
{
    struct world w = {.brokers = 0x07, .voters = 0x07, .dead = 0x04, .fenced = 0x04};
    for (int i = 0; i < PARTS; i++)
        w.parts[i] = (struct part){.replicas = w.brokers, .isr = i ? 0x03 : 0, .min_isr = 2};
    struct checkup k = gather(&w, a);
    checkup_partition *p = k.metadata.topics[0].partitions;
    p->offline_replicas = ids_of(a, w.brokers, &p->offline_replicas_n);
    k.unsynced = (struct kp_str *[PARTS]){(struct kp_str[]){kp_str_of(unsynced)}};
    checkup_judge(&k);
    const struct checkup_finding *f = k.findings;
    while (f && !strstr(f->text, "waits for"))
        f = f->next;
    return f ? f->text : "";
}

static void test_partition_that_crashed_with_write_caching(void **state)
{
    struct arena a;
    arena_init(&a, 0);
    assert_non_null(strstr(cause_of_wait("0,1", &a), "Start broker 2, which"));
    assert_non_null(strstr(cause_of_wait("0", &a), "a log directory on broker 1"));
    assert_non_null(strstr(cause_of_wait("", &a), "a log directory on broker 0"));
    arena_free(&a);
}

static void test_demoted_and_cordoned(void **state)
{
    struct world w = {.brokers = 0x07, .voters = 0x38};
    struct checkup_risk *risks;
    struct arena a;
    for (int i = 0; i < PARTS; i++)
        w.parts[i] = (struct part){.replicas = w.brokers, .isr = w.brokers, .min_isr = 2};
    arena_init(&a, 0);
    struct checkup k = gather(&w, &a);
    checkup_node(&k, 1)->demoted = checkup_node(&k, 2)->cordoned = true;
    checkup_judge(&k);
    assert_true(k.verdict == CHECKUP_OK && k.writable && checkup_may_stop(&k, 0, &risks));
    assert_true(k.nodes[1].state == NODE_UP && k.nodes[2].state == NODE_UP);
    assert_non_null(strstr(find(&k, "demotion")->text, "`sluice broker promote 1`"));
    assert_non_null(strstr(find(&k, "cordon")->text, "`sluice broker recommission 2`"));
    for (int32_t id = 0; id < 200; id++) {
        assert_int_equal(checkup_list_has(KP_STR_LIT("12,,3,140"), id), id == 12 || id == 3 || id == 140);
        assert_false(checkup_list_has(KP_STR_LIT(""), id) || checkup_list_has(KP_STR_NULL, id));
    }
    arena_free(&a);
}

// Brokers 0 and 1 report. Broker 2 has a replica of each partition, and is in the ISR of all but the first `out`.
static struct checkup judge_reports(struct arena *a, int out, const char *first, const char *second)
{
    struct world w = {.brokers = 0x07, .voters = 0x38};
    const char *reports[] = {first, second, NULL};
    struct slow_broker b;
    for (int i = 0; i < PARTS; i++)
        w.parts[i] = (struct part){.replicas = w.brokers, .isr = i < out ? 0x03 : 0x07, .min_isr = 2};
    struct checkup k = gather(&w, a);
    for (int32_t i = 0; reports[i]; i++) {
        assert_true(slow_broker_parse(reports[i], strlen(reports[i]), &b));
        checkup_note_slow(&k, i, &b);
    }
    checkup_judge(&k);
    return k;
}

static void test_slow_node(void **state)
{
    const char *reports[] = {"2 3 1 10 86460000 125000 503000 1400", "2 1 2 300 86400000 185000 900000 0"};
    struct checkup_risk *risks;
    struct arena a;
    arena_init(&a, 0);
    for (int i = 0; i < 2; i++) {
        const struct checkup k = judge_reports(&a, 3, reports[i], reports[!i]);
        assert_true(k.verdict == CHECKUP_DEGRADED && k.writable && k.nodes[2].state == NODE_SLOW);
        assert_string_equal(
            k.nodes[2].slowness,
            "its disk takes 503 ms for a write (usually 1.4 ms). Slow since 1970-01-02 00:00:00 UTC "
            "(3 min ago), it is out of the ISR of 3 partitions led by brokers 0, 1, and 310 records behind");
        assert_true(checkup_may_stop(&k, 2, &risks));
        assert_false(checkup_may_stop(&k, 0, &risks));
        for (int p = 0; p < PARTS; p++, risks = risks->next)
            assert_true(risks && risks->blocks && strstr(risks->why, "node 2 is slow"));
    }
    assert_non_null(
        strstr(judge_reports(&a, 1, "2 0 1 0 0 0 0 0", NULL).nodes[2].slowness, "waits to rejoin"));
    assert_non_null(strstr(judge_reports(&a, 1, "2 2 1 0 0 0 0 0", NULL).nodes[2].slowness, "do not arrive"));
    assert_non_null(
        strstr(judge_reports(&a, 1, "2 9 1 0 0 0 0 0 later", NULL).nodes[2].slowness, "network or CPU"));
    // It has just returned, and the other broker is not in the cluster.
    assert_int_equal(judge_reports(&a, 0, reports[0], "9 1 1 0 0 0 0 0").verdict, CHECKUP_OK);
    arena_free(&a);
}

struct slow_leader {
    enum slow_broker_cause cause; // by which broker 0 finds broker 2 slow
    bool unreported, mutual, demoted;
    const char *throttled, *kept; // broker 2's own report
};

// Broker 2 is out of one ISR, and leads one partition with another in-sync replica and one without.
static bool says(struct slow_leader s, const char *check, const char *words)
{
    static const unsigned ISRS[PARTS] = {0x03, 0x06, 0x04, 0x07};
    const int32_t leaders[PARTS] = {0, s.demoted ? 1 : 2, 2, 1};
    struct world w = {.brokers = 0x07, .voters = 0x38};
    struct arena a;
    bool said = false;
    arena_init(&a, 0);
    for (int i = 0; i < PARTS; i++)
        w.parts[i] = (struct part){.replicas = w.brokers, .isr = ISRS[i], .min_isr = 1};
    struct checkup k = gather(&w, &a);
    for (int i = 0; i < PARTS; i++)
        k.metadata.topics[i].partitions->leader_id = leaders[i];
    if (!s.unreported)
        checkup_note_slow(&k, 0, &(struct slow_broker){.id = 2, .cause = s.cause, .partitions = 1});
    if (s.mutual)
        checkup_note_slow(&k, 2, &(struct slow_broker){.id = 0, .cause = s.cause, .partitions = 1});
    checkup_note_own_slowness(&k, &k.nodes[2], KP_STR_LIT(KP_CPU_THROTTLED), kp_str_of(s.throttled));
    checkup_note_own_slowness(&k, &k.nodes[2], KP_STR_LIT(KP_SLOW_KEPT), kp_str_of(s.kept));
    checkup_judge(&k);
    for (const struct checkup_finding *f = k.findings; f; f = f->next)
        said |= !strcmp(f->check, check) && strstr(f->text, words);
    arena_free(&a);
    return said;
}

static void test_slow_leader(void **state)
{
    const struct slow_leader link = {SLOW_BROKER_REPLICATION}, cpu = {SLOW_BROKER_DISK, .throttled = "90"};
    const struct slow_leader quiet[] = {{SLOW_BROKER_RECOVERING},
                                        {SLOW_BROKER_DISK},
                                        {SLOW_BROKER_REPLICATION, .mutual = true},
                                        {SLOW_BROKER_REPLICATION, .demoted = true},
                                        {.unreported = true, .throttled = "90"}};
    assert_true(says(link, "slow leader", "still leads 1 partition,"));
    assert_true(says(link, "slow leader", "network link, or else a busy host. `sluice broker demote 2`"));
    assert_true(says(cpu, "slow leader", "throttled in 90 % of the periods. `sluice broker demote 2`"));
    assert_true(says(cpu, "slow node", "is slow: its CPU is throttled"));
    for (size_t i = 0; i < SL_ARRAY_LEN(quiet); i++)
        assert_false(says(quiet[i], "slow leader", ""));
    assert_true(says((struct slow_leader){.unreported = true, .throttled = "25"}, "CPU", "CPU limit"));
    assert_false(says((struct slow_leader){.throttled = "24"}, "CPU", ""));
}

static void test_topics_not_handed_over(void **state)
{
    static const char *const SAID[][2] = {
        {"3 acks=0 logs my app",
         "topic logs is not handed over (such topics: 3): its client 'my app' writes with acks=0"},
        {"1 kafkajs t \x1b[2J\n%s", "'\\x1b[2J\\n%s' may be kafkajs"},
        {"1 kafkajs t ", "(docs/CLIENTS.md). `sluice broker demote 2`"},
        {"1 later t c", "'c' could lose records"}};
    static const char *const MALFORMED[] = {"", "1", "1 acks=0 t", "0 acks=0 t c", "x acks=0 t c"};
    for (size_t i = 0; i < SL_ARRAY_LEN(SAID); i++)
        assert_true(
            says((struct slow_leader){.unreported = true, .kept = SAID[i][0]}, "slow leader", SAID[i][1]));
    for (size_t i = 0; i < SL_ARRAY_LEN(MALFORMED); i++)
        assert_false(says((struct slow_leader){.kept = MALFORMED[i]}, "slow leader", ""));
    assert_false(says((struct slow_leader){.demoted = true, .kept = SAID[0][0]}, "slow leader", ""));
}

static void test_bounds_of_slow_reports(void **state)
{
    static const char *const MALFORMED[] = {"",
                                            "2 1 1 0 0 0 0",
                                            "2 1 1 0 0 0 0 ",
                                            "2 1 0 0 0 0 0 0",
                                            "2 1 1 -1 0 0 0 0",
                                            "2147483648 1 1 0 0 0 0 0",
                                            "2 1 1 9223372036854775808 0 0 0 0"};
    struct slow_brokers all = {0};
    for (size_t i = 0; i < SL_ARRAY_LEN(MALFORMED); i++)
        assert_false(slow_broker_parse(MALFORMED[i], strlen(MALFORMED[i]), all.v));
    for (int32_t i = 0; i < 4 * SLOW_BROKERS_MAX; i++)
        slow_brokers_add(&all, &(struct slow_broker){
                                   .id = i % (2 * SLOW_BROKERS_MAX), .partitions = 1, .behind = INT64_MAX});
    assert_int_equal(all.n, SLOW_BROKERS_MAX);
    for (int32_t i = 0; i < SLOW_BROKERS_MAX; i++)
        assert_true(all.v[i].id == i && all.v[i].partitions == 2 && all.v[i].behind == INT64_MAX);
}

// Node 2 joins with a new disk, node 3 has just done so, and the observer 4 has had two.
static void test_node_with_several_disks(void **state)
{
#define MEMBER(id, end, at)                                                                                  \
    {                                                                                                        \
        .replica_id = (id), .log_end_offset = (end), .last_fetch_timestamp = (at),                           \
        .last_caught_up_timestamp = (at)                                                                     \
    }
    struct kp_describe_quorum_response_replica_state voters[] = {MEMBER(1, 90, 9000), MEMBER(2, 40, 1000),
                                                                 MEMBER(3, 90, 8900)};
    struct kp_describe_quorum_response_replica_state observers[] = {MEMBER(2, 80, 8900), MEMBER(3, 30, 900),
                                                                    MEMBER(4, 89, 8900), MEMBER(4, 20, 800)};
    struct kp_describe_quorum_response_partition_data q = {.leader_id = 1,
                                                           .high_watermark = 90,
                                                           .current_voters = voters,
                                                           .current_voters_n = 3,
                                                           .observers = observers,
                                                           .observers_n = 4};
    struct kp_describe_quorum_response_topic_data topic = {.partitions = &q, .partitions_n = 1};
    struct checkup_risk *risks;
    struct arena a;
    arena_init(&a, 0);
    struct checkup k = {.arena = &a, .complete = true, .quorum.state = QUORUM_ACTIVE};
    prober_take_quorum(&k, &(struct kp_describe_cluster_response){0},
                       &(struct kp_describe_quorum_response){.topics = &topic, .topics_n = 1}, INT64_MIN);
    checkup_judge(&k);
    assert_int_equal(k.nodes_n, 4);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(k.nodes[i].lag, ((int[]){0, 10, 0, 1})[i]);
        assert_int_equal(k.nodes[i].voter, i < 3);
        assert_int_equal(k.nodes[i].state, i == 1 ? NODE_BEHIND : NODE_UP);
        assert_int_equal(checkup_may_stop(&k, i + 1, &risks), i == 1 || i == 3);
    }
    arena_free(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_drawn_clusters),
                                       cmocka_unit_test(test_replica_with_stale_metadata),
                                       cmocka_unit_test(test_slow_node),
                                       cmocka_unit_test(test_partition_that_crashed_with_write_caching),
                                       cmocka_unit_test(test_slow_leader),
                                       cmocka_unit_test(test_topics_not_handed_over),
                                       cmocka_unit_test(test_bounds_of_slow_reports),
                                       cmocka_unit_test(test_node_with_several_disks),
                                       cmocka_unit_test(test_demoted_and_cordoned)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
