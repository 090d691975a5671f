// admin.h beside a broker that reorders and omits results.
#include "script.h"

#include "engine/base/must.h"
#include "engine/client/admin.h"
#include "proto/gen/keys.h"

enum { SEEDS = 10, TOPICS_MAX = 700 };

struct broker {
    struct sl_rand rand;
    struct arena arena;
    bool omitted[TOPICS_MAX];
};

// A topic is named by its number, which is also the value of each key.
static void describe(struct broker *b, const struct kp_describe_configs_request *q,
                     struct kp_describe_configs_response *r)
{
    r->results = must_array(&b->arena, (size_t)q->resources_n, sizeof(*r->results));
    for (int32_t i = 0; i < q->resources_n; i++) {
        struct kp_str name = q->resources[i].resource_name;
        if (b->omitted[strtol(must_have(arena_strndup(&b->arena, name.p, (size_t)name.n)), NULL, 10)])
            continue;
        config_entry *e = must_array(&b->arena, 1, sizeof(*e));
        assert_int_equal(q->resources[i].configuration_keys_n, 1);
        *e = (config_entry){.name = q->resources[i].configuration_keys[0], .value = name};
        uint64_t at = sl_rand_below(&b->rand, (uint64_t)++r->results_n);
        r->results[r->results_n - 1] = r->results[at];
        r->results[at] = (config_list){.resource_type = q->resources[i].resource_type,
                                       .resource_name = name,
                                       .configs = e,
                                       .configs_n = 1};
    }
}

// Other requests get an empty response.
static int respond(struct script *s, struct script_call *c)
{
    static struct kp_offset_fetch_response_offset_fetch_response_partition partition = {
        .partition_index = 2, .committed_offset = 42};
    static struct kp_offset_fetch_response_offset_fetch_response_topic topic = {{"t", 1}, &partition, 1};
    if (c->api == KEY_METADATA)
        script_metadata(c);
    if (c->api == KEY_DESCRIBE_CONFIGS)
        describe(s->arg, c->req, c->resp);
    if (c->api == KEY_OFFSET_FETCH)
        *(struct kp_offset_fetch_response *)c->resp =
            (struct kp_offset_fetch_response){.topics = &topic, .topics_n = 1};
    return SCRIPT_ANSWER;
}

static void run(uint64_t seed, int16_t offset_fetch_max, int (*test)(struct script *s))
{
    struct script s;
    struct broker b = {0};
    script_init(&s, seed);
    sl_rand_seed(&b.rand, seed);
    arena_init(&b.arena, 0);
    s.fn = respond;
    s.arg = &b;
    s.max[KEY_OFFSET_FETCH] = offset_fetch_max;
    assert_int_equal(script_run(&s, test, 0), 0);
    arena_free(&b.arena);
    script_free(&s);
}

static int describe_many(struct script *s)
{
    struct broker *b = s->arg;
    char names[TOPICS_MAX][12];
    uint32_t n = (uint32_t)sl_rand_below(&b->rand, TOPICS_MAX);
    config_list *topics = must_array(&b->arena, n, sizeof(*topics));
    for (uint32_t i = 0; i < n; i++) {
        (void)snprintf(names[i], sizeof(names[i]), "%u", i);
        topics[i].resource_name = kp_str_of(names[i]);
        b->omitted[i] = sl_rand_chance(&b->rand, 1, 10);
    }
    int rc = client_describe_topics(s->client, (struct client_to){0}, CONFIG_KEYS("k"), topics, n, &b->arena);
    for (uint32_t i = 0; i < n; i++) {
        assert_true(kp_str_eq(topics[i].resource_name, kp_str_of(names[i])));
        assert_int_equal(topics[i].resource_type, b->omitted[i] ? RESOURCE_MISSING : RESOURCE_TOPIC);
        assert_int_equal(topics[i].error_code, b->omitted[i] ? KERR_UNKNOWN_SERVER_ERROR : 0);
        assert_true(
            kp_str_eq(config_list_value(&topics[i], "k"), kp_str_of(b->omitted[i] ? NULL : names[i])));
    }
    return rc;
}

static void test_results_are_matched_by_name(void **state)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++)
        run(seed, 9, describe_many);
}

static int single_requests(struct script *s)
{
    struct broker *b = s->arg;
    struct arena *a = &b->arena;
    const struct config_query q = {client_resource_route(RESOURCE_BROKER, "2", CLIENT_ANY), RESOURCE_BROKER,
                                   .keys = CONFIG_KEYS("k")};
    config_list list;
    alter_result altered;
    created_topic created;
    assert_int_equal(client_describe_configs(s->client, q, &list, a), 0);
    assert_true(kp_str_eq(config_list_value(&list, "k"), KP_STR_LIT("2")));
    assert_int_equal(s->asked[1][KEY_DESCRIBE_CONFIGS], 1);
    b->omitted[2] = true;
    assert_int_equal(client_describe_configs(s->client, q, &list, a), 0);
    assert_int_equal(list.error_code, KERR_UNKNOWN_SERVER_ERROR);
    assert_int_equal(client_alter_configs(
                         s->client, (struct config_change){.type = RESOURCE_TOPIC, .name = "t"}, &altered, a),
                     0);
    assert_int_equal(altered.error_code, KERR_UNKNOWN_SERVER_ERROR);
    assert_int_equal(
        client_create_topic(s->client, client_new_topic("t", 1, 1, NULL, 0, a), 1000, false, &created, a), 0);
    assert_int_equal(created.error_code, KERR_UNKNOWN_SERVER_ERROR);
    return 0;
}

static void test_a_missing_result_is_no_success(void **state)
{
    run(1, 9, single_requests);
}

static int fetch_offsets(struct script *s)
{
    struct broker *b = s->arg;
    struct kp_offset_fetch_response many;
    fetched_group one;
    if (s->max[KEY_OFFSET_FETCH] < 8)
        assert_int_equal(
            client_fetch_groups(s->client, (struct client_to){0}, &KP_STR_LIT("g"), 1, &many, &b->arena),
            -EPROTONOSUPPORT);
    int rc = client_fetch_offsets(s->client, (struct client_to){0}, KP_STR_LIT("g"), &one, &b->arena);
    assert_int_equal(one.topics_n, 1);
    assert_int_equal(one.topics->partitions->partition_index, 2);
    assert_int_equal(one.topics->partitions->committed_offset, 42);
    return rc;
}

static void test_offsets_of_old_and_new_brokers(void **state)
{
    for (int16_t max = 2; max <= 10; max++)
        run(1, max, fetch_offsets);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_results_are_matched_by_name),
        cmocka_unit_test(test_a_missing_result_is_no_success),
        cmocka_unit_test(test_offsets_of_old_and_new_brokers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
