// What the assignment of a consumer group costs, counted in lookups of topics and in sorted elements.
#include "modern_rig.h"

static size_t lookups, sorted;

// Takes the place of the C library's, to count. Its callers sort indexes.
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): the library's names are reserved
void qsort_r(void *base, size_t n, size_t size, int (*compare)(const void *, const void *, void *), void *arg)
{
    uint32_t *v = base;
    assert_int_equal(size, sizeof(*v));
    sorted += n;
    for (size_t i = 1; i < n; i++) {
        uint32_t x = v[i];
        size_t k = i;
        for (; k && compare(&v[k - 1], &x, arg) > 0; k--)
            v[k] = v[k - 1];
        v[k] = x;
    }
}

static bool counted_by_name(struct reactor *r, const char *name, size_t len, struct coord_topic *out)
{
    lookups++;
    return rig_by_name(r, name, len, out);
}

static bool counted_by_id(struct reactor *r, const struct sl_uuid *id, struct coord_topic *out)
{
    lookups++;
    return rig_by_id(r, id, out);
}

static void a_matched_topic_is_looked_up_once(void **state)
{
    struct coord_topics view = rig_view;
    struct rig_client c;
    view.by_name = counted_by_name;
    view.by_id = counted_by_id;
    rig_start(NULL);
    rig.env.topics = &view;
    rig_client_init(&c, "member");
    c.regex = ".*";
    c.names_n = -1;
    assert_int_equal(rig_beat(&c, "g", true, false), 0);
    for (int i = 0; i < RIG_TOPICS; i++)
        rig_set_topic(i, 1);
    rig_pass(2000);
    lookups = 0;
    assert_int_equal(rig_beat(&c, "g", false, false), 0);
    assert_int_equal(c.owned.n, RIG_TOPICS);
    assert_int_equal(lookups, RIG_TOPICS);
    rig_reload(true);
    int32_t epoch = c.epoch;
    assert_int_equal(rig_beat(&c, "g", false, false), 0);
    assert_int_equal(c.epoch, epoch); // the hash of the search was the right one
    assert_int_equal(rig_leave(&c, "g", CG_LEAVE_EPOCH), 0);
    assert_null(rig_group("g")->uses);
    rig_own_nothing(&c);
    rig_stop();
}

enum { MANY = 1500 };

static bool many_at(struct reactor *r, uint32_t at, struct coord_topic *out)
{
    static char names[MANY][16];
    if (at >= MANY)
        return false;
    lookups++;
    snprintf(names[at], sizeof(names[at]), "%04u", at);
    *out = (struct coord_topic){.id = sl_uuid_make(1, at), .name = names[at], .name_len = 4, .partitions = 1};
    return true;
}

static bool many_by_name(struct reactor *r, const char *name, size_t len, struct coord_topic *out)
{
    uint32_t at = 0;
    for (size_t i = 0; i < len; i++)
        at = 10 * at + (uint32_t)(name[i] - '0');
    return many_at(r, at, out);
}

static bool many_by_id(struct reactor *r, const struct sl_uuid *id, struct coord_topic *out)
{
    return many_at(r, (uint32_t)sl_uuid_lsb(id), out);
}

// A member that has changed its pattern meanwhile gets nothing of that target.
static void many_topics_are_assigned_before_the_heartbeat(void **state)
{
    struct coord_topics view = rig_view;
    view.at = many_at;
    view.by_name = many_by_name;
    view.by_id = many_by_id;
    for (int changes = 0; changes < 2; changes++) {
        struct rig_client c;
        rig_start(NULL);
        rig.env.topics = &view;
        rig_client_init(&c, "member");
        c.regex = ".*";
        c.names_n = -1;
        assert_int_equal(rig_beat(&c, "g", true, false), 0);
        rig_pass(100);
        lookups = 0;
        c.regex = changes ? "other" : c.regex;
        assert_int_equal(rig_beat(&c, "g", true, false), 0);
        assert_int_equal(c.owned.n, changes ? 0 : MANY);
        assert_int_equal(lookups, changes ? MANY : 0);
        rig_reload(false);
        cg_check(rig_group("g"));
        rig_own_nothing(&c);
        rig_stop();
    }
}

static void subscribers_are_not_sorted_for_each_topic(void **state)
{
    enum { MEMBERS = 200, TOPICS = 40, PARTITIONS = 30 };
    static struct cg_assign_topic topics[TOPICS];
    static struct cg_assign_member members[MEMBERS];
    uint32_t indexes[TOPICS], assigned = 0;
    struct arena a;
    arena_init(&a, 0);
    for (uint32_t t = 0; t < TOPICS; t++) {
        topics[t] = (struct cg_assign_topic){sl_uuid_make(1, t), PARTITIONS};
        indexes[t] = t;
    }
    for (uint32_t i = 0; i < MEMBERS; i++)
        members[i] =
            (struct cg_assign_member){.topics = indexes + i % (TOPICS / 2 + 1), .topics_n = TOPICS / 2};
    sorted = 0;
    assert_int_equal(cg_assign(CG_UNIFORM, &(struct cg_assign){topics, TOPICS, members, MEMBERS, false, &a}),
                     0);
    for (uint32_t i = 0; i < MEMBERS; i++)
        assigned += members[i].after.n;
    assert_int_equal(assigned, TOPICS * PARTITIONS);
    assert_int_equal(sorted, TOPICS);
    arena_free(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_matched_topic_is_looked_up_once),
        cmocka_unit_test(many_topics_are_assigned_before_the_heartbeat),
        cmocka_unit_test(subscribers_are_not_sorted_for_each_topic),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
