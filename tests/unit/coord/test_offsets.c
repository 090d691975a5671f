// Offsets: commits, limits, deletion, expiry, transactions in a log that upstream wrote; which partition a group is in.
#include "coord_test.h"

#include "engine/base/log.h"
#include "engine/coord/runtime/coord.h"

enum { MIN_MS = 60 * 1000, DAY_MS = 24 * 60 * MIN_MS };

// ---- where a group lives ---------------------------------------------------------------------------------------------
// Known answers of Java's Math.abs("...".hashCode()) % 50; "polygenelubricants" hashes to the least int.
static void partition_of(void **s)
{
    static const struct {
        const char *id;
        int32_t p;
    } known[] = {{"", 0}, {"a", 47}, {"group", 47}, {"polygenelubricants", 0}, {"console-consumer-1", -1}};
    uint32_t h = 0;
    for (const char *p = "console-consumer-1"; *p; p++)
        h = h * 31 + (uint8_t)*p;
    int32_t v = (int32_t)h;
    int32_t expect = (v < 0 ? -v : v) % 50;
    for (size_t i = 0; i < SL_ARRAY_LEN(known); i++)
        assert_int_equal(coord_partition_of(known[i].id, strlen(known[i].id), 50),
                         known[i].p < 0 ? expect : known[i].p);
    // "é" is one UTF-16 unit (233), U+1F600 two (55357, 56832).
    assert_int_equal(coord_partition_of("\xc3\xa9", 2, 1000), 233);
    assert_int_equal(coord_partition_of("\xf0\x9f\x98\x80", 4, 1 << 30), (55357 * 31 + 56832) % (1 << 30));
    // Bytes that are not UTF-8, and a sequence that is cut short, are within bounds.
    coord_partition_of("\xf0\x9f", 2, 50);
    coord_partition_of("\xff\xfe\x80", 3, 50);
}

// ---- commit and fetch ------------------------------------------------------------------------------------------------------
static void values(void **s)
{
    struct t_group *t = t_new();
    struct t_commit c = {.generation = -1, .offset = 7, .metadata = "note", .partition = 3, .topic = "x"};
    assert_int_equal(t_commit_with(t, "g", c), 0);
    assert_int_equal(t_offset(t, "g", "x", 3), 7);
    assert_int_equal(t_offset(t, "g", "x", 2), -1);
    assert_int_equal(t_offset(t, "h", "x", 3), -1);
    c.offset = 9;
    c.metadata = NULL;
    assert_int_equal(t_commit_with(t, "g", c), 0);
    t_restart(t);
    assert_int_equal(t_offset(t, "g", "x", 3), 9);
    assert_int_equal(t_fetch_one(t, "g", "x", 3, false).metadata.n, 0);
    assert_string_equal(t_state(t, "g"), "Empty");
    t_free(t);
}

// The next group, the last one and one that was listed are deleted and come back meanwhile.
static void overview_in_pieces(void **s)
{
    enum { N = 300 };
    static char ids[N][16];
    const struct t_commit c = {.generation = -1, .topic = "x"};
    struct t_group *t = t_new();
    for (int i = 0; i < N; i++) {
        snprintf(ids[i], sizeof(ids[i]), "g%d", i);
        assert_int_equal(t_commit_with(t, ids[i], c), 0);
    }
    const struct coord_groups *some = t_ask(t, COORD_OVERVIEW, 0, "", NULL)->out;
    uint32_t listed = some->n, changed[] = {0, listed, N - 1};
    assert_true(some->more && listed < N - 2);
    for (size_t i = 0; i < SL_ARRAY_LEN(changed); i++) {
        assert_int_equal(t_ask(t, 42, 0, ids[changed[i]], NULL)->error, 0);
        assert_int_equal(t_commit_with(t, ids[changed[i]], c), 0);
    }
    some = t_ask(t, COORD_OVERVIEW, 0, "", &listed)->out;
    assert_true(!some->more && some->n == N - listed - 2);
    for (uint32_t i = 0; i < some->n; i++)
        assert_true(kp_str_eq(some->v[i].id, kp_str_of(ids[listed + 1 + i])));
    t_free(t);
}

// Every group with its members and offsets, in one answer.
static void overview(void **s)
{
    struct t_group *t = t_new();
    char *id;
    for (int32_t p = 0; p < 3; p++)
        assert_int_equal(t_commit_with(t, "reader",
                                       (struct t_commit){
                                           .generation = -1, .offset = 10 + p, .partition = p, .topic = "x"}),
                         0);
    t_enter(t, "joined", (struct t_join){0}, &id);
    t_pass(t, 10000);
    const struct coord_groups *all = t_ask(t, COORD_OVERVIEW, 0, "", NULL)->out;
    assert_int_equal(all->n, 2);
    for (uint32_t i = 0; i < all->n; i++) {
        const struct coord_group *g = &all->v[i];
        bool reader = kp_str_eq(g->id, KP_STR_LIT("reader"));
        assert_int_equal(g->members, !reader);
        assert_int_equal(g->offsets_n, reader ? 3 : 0);
        int64_t sum = 0;
        for (uint32_t k = 0; k < g->offsets_n; k++) {
            assert_true(kp_str_eq(g->offsets[k].topic, KP_STR_LIT("x")));
            assert_int_equal(g->offsets[k].offset, 10 + g->offsets[k].partition);
            sum += g->offsets[k].offset;
        }
        assert_int_equal(sum, reader ? 33 : 0);
    }
    t_free(t);
}

static void metadata_limit(void **s)
{
    struct t_group *t = t_new_with("offset.metadata.max.bytes", "4");
    assert_int_equal(t_commit_with(t, "g", (struct t_commit){.generation = -1, .metadata = "12345"}),
                     KERR_OFFSET_METADATA_TOO_LARGE);
    assert_int_equal(t_offset(t, "g", "t", 0), -1);
    // Upstream counts Java's chars.
    assert_int_equal(
        t_commit_with(t, "g", (struct t_commit){.generation = -1, .metadata = "\xc3\xa9\xc3\xa9\xc3\xa9"}),
        0);
    assert_int_equal(
        t_commit_with(t, "g",
                      (struct t_commit){.generation = -1, .metadata = "\xf0\x9f\x98\x80\xf0\x9f\x98\x80z"}),
        KERR_OFFSET_METADATA_TOO_LARGE);
    t_free(t);
}

static char lines[4096];

static void note_line(void *ctx, enum sl_log_level level, const char *line, size_t len)
{
    snprintf(lines + strlen(lines), sizeof(lines) - strlen(lines), "%.*s\n", (int)len, line);
}

// What is known goes on: its next offset, and members that come back. What is new is refused, after a word in the log.
static void memory_runs_short(void **s)
{
    struct t_group *t = t_new();
    char *id, name[16];
    int32_t n = 0;
    lines[0] = 0;
    sl_log_set_sink(note_line, NULL);
    assert_int_equal(t_commit(t, "g", NULL, -1, 1), 0);
    struct t_pair p = t_pair_up(t, "live");
    assert_int_equal(t_commit(t, "live", p.a, 1, 1), 0);
    t->env.set.memory_max = 4 * t->env.memory;
    int16_t e = 0;
    for (; !e && n < 200; n++) {
        if (t->env.memory < t->env.set.memory_max / 4 * 3)
            assert_null(strstr(lines, "groups and their offsets take"));
        snprintf(name, sizeof(name), "t%d", n);
        e = t_commit_with(t, "g", (struct t_commit){.generation = -1, .topic = name, .offset = n});
    }
    assert_int_equal(e, KERR_COORDINATOR_NOT_AVAILABLE);
    assert_non_null(strstr(lines, "groups and their offsets take"));
    assert_int_equal(t_commit(t, "new", NULL, -1, 1), KERR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(t_commit(t, "g", NULL, -1, 2), 0);
    assert_int_equal(t_offset(t, "g", "t", 0), 2);
    assert_int_equal(t_commit(t, "live", p.a, 1, 2), 0);
    assert_int_equal(t_join_with(t, "other", (struct t_join){0})->error, KERR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(t_leave(t, "live", p.b, NULL), 0);
    struct coord_req *j = t_enter(t, "live", (struct t_join){0}, &id);
    t_pass(t, 61000);
    assert_true(j->answered && !j->error);
    t_free(t);
}

// Returns how many more topics the group "old" got offsets for.
static int32_t fill_with_offsets(struct t_group *t)
{
    char name[16];
    for (int32_t n = 0;; n++) {
        uint64_t before = t->env.memory;
        snprintf(name, sizeof(name), "t%d", n);
        if (t_commit_with(t, "old", (struct t_commit){.generation = -1, .topic = name}))
            return n;
        assert_true(before < t->env.set.memory_max);
    }
}

static void a_flood_of_groups_leaves_a_reserve_for_offsets(void **s)
{
    for (int lowered = 0; lowered < 2; lowered++) {
        struct t_group *t = t_new();
        char name[16] = "old";
        t->env.set.memory_max = lowered ? 1000000 : 50000;
        t->env.memory_lowered = 50000;
        for (int32_t n = 0; !t_commit(t, name, NULL, -1, 1); n++)
            snprintf(name, sizeof(name), "flood%d", n);
        if (lowered) // another kind of state takes all that is left
            t->env.memory_lowered = t->env.memory / 8 * 7;
        assert_true(fill_with_offsets(t) > 1);
        assert_in_range(t->env.memory, 50000, 60000);
        char *id;
        struct coord_req *first_member = t_enter(t, "old", (struct t_join){0}, &id);
        t_pass(t, 5000);
        assert_true(first_member->answered && !first_member->error);
        t_free(t);
    }
}

// However far below the use it is, as after a failover.
static void a_lowered_limit_refuses_only_new_groups(void **s)
{
    struct t_group *t = t_new();
    char *id;
    struct t_pair p = t_pair_up(t, "live");
    assert_int_equal(t_commit(t, "live", p.a, 1, 1), 0);
    t->env.memory_lowered = 1;
    assert_int_equal(t_commit(t, "new", NULL, -1, 1), KERR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(t_commit(t, "live", p.a, 1, 2), 0);
    struct coord_req *j = t_enter(t, "live", (struct t_join){0}, &id);
    t_pass(t, 61000);
    assert_true(j->answered && !j->error);
    t_free(t);
}

static struct coord_req *delete_offset(struct t_group *t, const char *group, const char *topic)
{
    struct kp_offset_delete_request *m = t_own(t, sizeof(*m));
    kp_offset_delete_request_init(m);
    m->group_id = kp_str_of(group);
    m->topics = t_own(t, sizeof(*m->topics));
    m->topics_n = 1;
    m->topics[0].name = kp_str_of(topic);
    m->topics[0].partitions = t_own(t, sizeof(*m->topics[0].partitions));
    m->topics[0].partitions_n = 1;
    return t_ask(t, 47, 0, group, m);
}

static int16_t deleted(const struct coord_req *q)
{
    return q->error ? q->error
                    : ((const struct kp_offset_delete_response *)q->out)->topics[0].partitions[0].error_code;
}

static void offset_delete(void **s)
{
    struct t_group *t = t_new();
    static const char subscription[] = "\0\0\0\0\0\1\0\1t\0\0\0\0";
    assert_int_equal(deleted(delete_offset(t, "none", "t")), KERR_GROUP_ID_NOT_FOUND);
    // A member whose subscription (version 0: topics, user data) names "t".
    struct kp_join_group_request m;
    kp_join_group_request_init(&m);
    struct kp_join_group_request_join_group_request_protocol p = {
        KP_STR_LIT("range"), {(const uint8_t *)subscription, sizeof(subscription) - 1}};
    m.group_id = KP_STR_LIT("g");
    m.session_timeout_ms = m.rebalance_timeout_ms = 10000;
    m.member_id = KP_STR_LIT("");
    m.protocol_type = KP_STR_LIT("consumer");
    m.protocols = &p;
    m.protocols_n = 1;
    struct coord_req *j = t_ask(t, 11, 3, "g", &m);
    t_pass(t, 5000);
    char *id = t_text(t, t_joined(j)->member_id);
    t_sync(t, "g", id, 1, (const char *[]){id}, (const char *[]){"A"}, 1);
    assert_int_equal(t_commit(t, "g", id, 1, 5), 0);
    assert_int_equal(t_commit_with(t, "g", (struct t_commit){.member = id, .generation = 1, .topic = "u"}),
                     0);
    assert_int_equal(deleted(delete_offset(t, "g", "t")), KERR_GROUP_SUBSCRIBED_TO_TOPIC);
    assert_int_equal(deleted(delete_offset(t, "g", "u")), 0);
    assert_int_equal(t_offset(t, "g", "u", 0), -1);
    assert_int_equal(t_offset(t, "g", "t", 0), 5);
    t_restart(t);
    assert_int_equal(t_offset(t, "g", "u", 0), -1);
    assert_int_equal(t_offset(t, "g", "t", 0), 5);
    assert_int_equal(deleted(delete_offset(t, "g", "t")), KERR_GROUP_SUBSCRIBED_TO_TOPIC);
    t_free(t);
}

// A group stays without its last offset, as upstream's does, until the next sweep.
static void last_offset_deleted(void **s)
{
    struct t_group *t = t_new_with("offsets.retention.check.interval.ms", "1000");
    assert_int_equal(t_commit(t, "g", "", -1, 5), 0);
    assert_int_equal(deleted(delete_offset(t, "g", "t")), 0);
    assert_int_equal(deleted(delete_offset(t, "g", "t")), 0);
    assert_int_equal(t_ask(t, 42, 2, "g", NULL)->error, 0);
    assert_int_equal(t_ask(t, 42, 2, "g", NULL)->error, KERR_GROUP_ID_NOT_FOUND);
    assert_int_equal(t_commit(t, "g", "", -1, 5), 0);
    assert_int_equal(deleted(delete_offset(t, "g", "t")), 0);
    t_pass(t, 3000);
    assert_int_equal(t_ask(t, 42, 2, "g", NULL)->error, KERR_GROUP_ID_NOT_FOUND);
    t_free(t);
}

static void delete_group(void **s)
{
    struct t_group *t = t_new();
    struct t_pair p = t_pair_up(t, "g");
    assert_int_equal(t_commit(t, "g", p.a, 1, 5), 0);
    assert_int_equal(t_ask(t, 42, 2, "none", NULL)->error, KERR_GROUP_ID_NOT_FOUND);
    assert_int_equal(t_ask(t, 42, 2, "g", NULL)->error, KERR_NON_EMPTY_GROUP);
    t_leave(t, "g", p.a, NULL);
    t_leave(t, "g", p.b, NULL);
    assert_int_equal(t_ask(t, 42, 2, "g", NULL)->error, 0);
    assert_string_equal(t_state(t, "g"), "Dead");
    assert_int_equal(t_offset(t, "g", "t", 0), -1);
    t_restart(t);
    assert_string_equal(t_state(t, "g"), "Dead");
    assert_int_equal(t_offset(t, "g", "t", 0), -1);
    t_free(t);
}

// ---- expiry ------------------------------------------------------------------------------------------------------------------
static void expiry(void **s)
{
    struct t_group *t = t_new();
    assert_int_equal(t_commit(t, "simple", "", -1, 5), 0);
    assert_int_equal(
        t_commit_with(t, "own",
                      (struct t_commit){.generation = -1, .offset = 1, .retention = DAY_MS, .version = 4}),
        0);
    struct t_pair p = t_pair_up(t, "g");
    assert_int_equal(t_commit(t, "g", p.a, 1, 6), 0);
    t_leave(t, "g", p.a, NULL);
    t_leave(t, "g", p.b, NULL); // empty from now on
    t_pass(t, DAY_MS - MIN_MS);
    assert_int_equal(t_offset(t, "own", "t", 0), 1);
    t_restart(t);
    t_pass(t, 20 * MIN_MS);
    assert_int_equal(t_offset(t, "own", "t", 0), -1); // its own retention
    assert_string_equal(t_state(t, "own"), "Dead");
    assert_int_equal(t_offset(t, "g", "t", 0), 6);
    t_pass(t, 6 * (int64_t)DAY_MS - 60 * MIN_MS);
    assert_int_equal(t_offset(t, "g", "t", 0), 6);
    assert_int_equal(t_offset(t, "simple", "t", 0), 5);
    t_pass(t, 61 * MIN_MS); // 7 days
    assert_int_equal(t_offset(t, "simple", "t", 0), -1);
    assert_int_equal(t_offset(t, "g", "t", 0), -1);
    assert_string_equal(t_state(t, "g"), "Dead");
    t_restart(t);
    assert_int_equal(t_offset(t, "g", "t", 0), -1);
    assert_string_equal(t_state(t, "g"), "Dead");
    t_free(t);
}

static void a_sweep_meets_many(void **s)
{
    struct t_group *t = t_new();
    char names[100][16];
    for (int i = 0; i < 100; i++) { // more than one step
        snprintf(names[i], sizeof(names[i]), "g%d", i);
        assert_int_equal(
            t_commit_with(t, names[i],
                          (struct t_commit){.generation = -1, .retention = MIN_MS, .version = 4}),
            0);
    }
    t_pass(t, 11 * MIN_MS);
    assert_null(t->gs->table);
    assert_int_equal(t->log_n, 300); // a commit; its tombstone and the group's
    t_free(t);
}

static void deleted_topic(void **s)
{
    struct t_group *t = t_new();
    assert_int_equal(t_commit(t, "g", "", -1, 5), 0);
    t_begin(t);
    groups_ops.image(t->gs);
    t_end(t);
    assert_int_equal(t_offset(t, "g", "t", 0), 5);
    t->topic_parts = 0;
    t_begin(t);
    groups_ops.image(t->gs);
    t_end(t);
    assert_int_equal(t_offset(t, "g", "t", 0), -1);
    t->topic_parts = 4;
    t_restart(t);
    assert_int_equal(t_offset(t, "g", "t", 0), -1);
    // A topic that no image has shown yet does not cost an offset.
    t->topic_parts = 0;
    assert_int_equal(t_commit(t, "g", "", -1, 6), 0);
    t_begin(t);
    groups_ops.image(t->gs);
    t_end(t);
    assert_int_equal(t_offset(t, "g", "t", 0), 6);
    t_free(t);
}

// Too many offsets for one operation. Until its step no group is shown them, though the topic exists again.
static void deleted_topic_of_many_groups(void **s)
{
    enum { GROUPS = 60, PARTITIONS = 50 };
    struct t_group *t = t_new();
    const struct offset_value v = {.offset = 5, .commit_ms = t->wall, .expire_ms = -1};
    char name[16];
    for (int i = 0; i < GROUPS * PARTITIONS; i++) {
        snprintf(name, sizeof(name), "g%d", i / PARTITIONS);
        offsets_put(t->gs, groups_make(t->gs, kp_str_of(name)), KP_STR_LIT("t"), i % PARTITIONS, -1, -1, &v,
                    KP_STR_NULL);
    }
    t->topic_parts = 0;
    t_begin(t);
    groups_ops.image(t->gs);
    t_end(t);
    assert_in_range(t->log_n, 1, GROUPS * PARTITIONS - 1);
    t->topic_parts = PARTITIONS;
    assert_int_equal(t_offset(t, "g0", "t", 0), -1);
    struct kp_offset_fetch_request_offset_fetch_request_group all = {.member_epoch = -1, .topics_n = -1};
    assert_int_equal(t_ask(t, 9, 9, name, &all)->error, KERR_COORDINATOR_LOAD_IN_PROGRESS);
    t->x.backlog = 1 << 20; // the disk is behind
    t_pass(t, 100);
    assert_int_not_equal(t->env.count, 0);
    t->x.backlog = 0;
    t_pass(t, 100);
    assert_int_equal(t->log_n, GROUPS * PARTITIONS);
    assert_int_equal(t->env.count, 0);
    assert_int_equal(t_commit(t, name, "", -1, 6), 0);
    t_free(t);
}

// ---- transactions ------------------------------------------------------------------------------------------------------------
static void txn_end(struct t_group *t, int64_t pid, bool commit)
{
    struct coord_txn m = {
        .kind = commit ? COORD_TXN_COMMIT : COORD_TXN_ABORT, .producer_id = pid, .order = UINT64_MAX};
    groups_ops.replay_end(t->gs, &m);
}

static void txn_commit(struct t_group *t, int64_t pid, int64_t offset)
{
    struct kp_offset_commit_key k = {KP_STR_LIT("g"), KP_STR_LIT("t"), 0};
    struct kp_offset_commit_value v;
    kp_offset_commit_value_init(&v);
    v.offset = offset;
    v.metadata = KP_STR_LIT("");
    t_begin(t);
    assert_int_equal(coord_emit(&t->x, NULL, GREC_OFFSET_COMMIT, &k, 3, &v), 0);
    t->x.sink.v[0].producer_id = pid;
    t->x.sink.v[0].producer_epoch = 0;
    assert_int_equal(groups_ops.replay(t->gs, &t->x.sink.v[0]), 0);
    coord_emit_undo(&t->x);
}

static void transactions(void **s)
{
    struct t_group *t = t_new();
    assert_int_equal(t_commit(t, "g", "", -1, 5), 0);
    txn_commit(t, 10, 7);
    txn_commit(t, 11, 8);
    assert_int_equal(t_offset(t, "g", "t", 0), 5);
    assert_int_equal(t_fetch_one(t, "g", "t", 0, true).error_code, KERR_UNSTABLE_OFFSET_COMMIT);
    txn_end(t, 10, true);
    assert_int_equal(t_offset(t, "g", "t", 0), 7);
    assert_int_equal(t_fetch_one(t, "g", "t", 0, true).error_code, KERR_UNSTABLE_OFFSET_COMMIT);
    txn_end(t, 11, false);
    assert_int_equal(t_fetch_one(t, "g", "t", 0, true).committed_offset, 7);
    // A commit outside that came later than the transaction's stands.
    txn_commit(t, 12, 20);
    assert_int_equal(t_commit(t, "g", "", -1, 9), 0);
    txn_end(t, 12, true);
    assert_int_equal(t_offset(t, "g", "t", 0), 9);
    // Deleting takes pending ones along.
    txn_commit(t, 13, 30);
    assert_int_equal(t_ask(t, 42, 2, "g", NULL)->error, 0);
    txn_end(t, 13, true);
    assert_int_equal(t_offset(t, "g", "t", 0), -1);
    t_free(t);
}

// ---- hostile records ---------------------------------------------------------------------------------------------------------
static void broken_records(void **s)
{
    struct t_group *t = t_new();
    static const uint8_t bytes[] = "\0\1\0\1g\0\1t\0\0\0\0";
    uint8_t junk[64];
    t_begin(t);
    for (int32_t n = 0; n < (int32_t)sizeof(bytes) - 1; n++) {
        struct coord_record r = {.key = {bytes, n}, .value = KP_BYTES_NULL, .producer_id = -1};
        assert_int_equal(groups_ops.replay(t->gs, &r), -EBADMSG);
    }
    for (int i = 0; i < 20000; i++) {
        int32_t n = 2 + (int32_t)sl_rand_below(&t->rand, 60);
        sl_rand_bytes(&t->rand, junk, sizeof(junk));
        junk[0] = 0;
        junk[1] = (uint8_t)sl_rand_below(&t->rand, 4);
        struct coord_record r = {.key = {i % 2 ? junk : bytes, i % 2 ? n : (int32_t)sizeof(bytes) - 1},
                                 .value = {junk, n},
                                 .producer_id = -1};
        (void)groups_ops.replay(t->gs, &r); // whatever it is: no crash, no leak
    }
    t_end(t);
    t_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(overview),
        cmocka_unit_test(overview_in_pieces),
        cmocka_unit_test(partition_of),
        cmocka_unit_test(values),
        cmocka_unit_test(metadata_limit),
        cmocka_unit_test(offset_delete),
        cmocka_unit_test(delete_group),
        cmocka_unit_test(expiry),
        cmocka_unit_test(a_sweep_meets_many),
        cmocka_unit_test(deleted_topic),
        cmocka_unit_test(deleted_topic_of_many_groups),
        cmocka_unit_test(transactions),
        cmocka_unit_test(broken_records),
        cmocka_unit_test(last_offset_deleted),
        cmocka_unit_test(memory_runs_short),
        cmocka_unit_test(a_flood_of_groups_leaves_a_reserve_for_offsets),
        cmocka_unit_test(a_lowered_limit_refuses_only_new_groups),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
