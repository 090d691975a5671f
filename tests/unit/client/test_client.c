// The client beside brokers that answer by a script: versions, routes, tries, deadlines, answers that make no sense.
#include "script.h"

#include "engine/client/client_private.h"

enum { LIST_GROUPS = 16, DELETE_GROUPS = 42, CREATE_TOPICS = 19, FIND = 10, METADATA = 3, VERSIONS = 18 };
enum { SEEDS = 20 };

static void with_seeds(script_fn fn, int (*test)(struct script *s), uint32_t timeout_ms, int expected)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct script s;
        script_init(&s, seed);
        s.fn = fn;
        assert_int_equal(script_run(&s, test, timeout_ms), expected);
        script_free(&s);
    }
}

static int list_groups(struct script *s, bool once)
{
    struct kp_list_groups_request req;
    struct kp_list_groups_response resp;
    struct arena a;
    kp_list_groups_request_init(&req);
    arena_init(&a, 0);
    int rc = client_ask(s->client, (struct client_to){.once = once}, LIST_GROUPS, &req, &resp, &a);
    if (!rc) {
        assert_int_equal(resp.groups_n, 1);
        assert_true(kp_str_eq(resp.groups[0].group_id, KP_STR_LIT("readers")));
    }
    arena_free(&a);
    return rc;
}

static void answer_groups(struct script_call *c)
{
    static struct kp_list_groups_response_listed_group g;
    kp_list_groups_response_listed_group_init(&g);
    g.group_id = KP_STR_LIT("readers");
    ((struct kp_list_groups_response *)c->resp)->groups = &g;
    ((struct kp_list_groups_response *)c->resp)->groups_n = 1;
}

// ---- versions -----------------------------------------------------------------------------------------------------
// A broker of years ago: it refuses our ApiVersions, in version 0 as KIP-511 has it, and serves ListGroups up to 2.
static int old_broker(struct script *s, struct script_call *c)
{
    s->max[VERSIONS] = 2;
    s->max[LIST_GROUPS] = 2;
    if (c->api == VERSIONS) {
        struct kp_api_versions_response *m = c->resp;
        for (int32_t i = 0; i < m->api_keys_n; i++)
            m->api_keys[i].max_version = s->max[m->api_keys[i].api_key];
        m->error_code = c->version > 2 ? KERR_UNSUPPORTED_VERSION : 0;
        c->answer_version = c->version > 2 ? 0 : c->version;
        return SCRIPT_ANSWER;
    }
    assert_int_equal(c->version, 2);
    answer_groups(c);
    return SCRIPT_ANSWER;
}

static int plain(struct script *s)
{
    int rc = list_groups(s, false);
    assert_int_equal(client_version(s->client, (struct client_to){0}, LIST_GROUPS), 2);
    return rc;
}

static void test_old_broker(void **state)
{
    with_seeds(old_broker, plain, 5000, 0);
}

static int no_groups(struct script *s)
{
    s->max[LIST_GROUPS] = -1;
    int rc = list_groups(s, false);
    assert_non_null(strstr(client_error(s->client), "does not support ListGroups"));
    return rc;
}

static void test_api_not_served(void **state)
{
    with_seeds(NULL, no_groups, 5000, -EPROTONOSUPPORT);
}

// ---- names --------------------------------------------------------------------------------------------------------
static int resolve_nothing(const char *host, char out[CLIENT_ADDRESSES][CLIENT_HOST_MAX])
{
    return 0;
}

static int reconnect_without_dns(struct script *s)
{
    assert_int_equal(list_groups(s, false), 0);
    s->client->resolve = resolve_nothing;
    link_close(&s->client->nodes[s->client->last]->link);
    return list_groups(s, false);
}

static void test_last_good_address(void **state)
{
    with_seeds(old_broker, reconnect_without_dns, 5000, 0);
}

// ---- routes -------------------------------------------------------------------------------------------------------
// The coordinator is broker 2 first, loads then, and has moved to broker 3 when it is asked again.
static int moving(struct script *s, struct script_call *c)
{
    if (c->api == METADATA)
        script_metadata(c);
    if (c->api == FIND) {
        struct kp_find_coordinator_response *m = c->resp;
        uint32_t times = s->asked[0][FIND] + s->asked[1][FIND] + s->asked[2][FIND];
        m->node_id = times > 2 ? 3 : 2;
        m->host = KP_STR_LIT("127.0.0.1");
        m->port = SCRIPT_PORT + m->node_id - 1;
        m->error_code = times == 1 ? KERR_COORDINATOR_NOT_AVAILABLE : 0;
    }
    if (c->api == DELETE_GROUPS) {
        static struct kp_delete_groups_response_deletable_group_result r;
        r = (struct kp_delete_groups_response_deletable_group_result){
            .group_id = KP_STR_LIT("g"), .error_code = c->broker == 2 ? 0 : KERR_NOT_COORDINATOR};
        ((struct kp_delete_groups_response *)c->resp)->results = &r;
        ((struct kp_delete_groups_response *)c->resp)->results_n = 1;
    }
    return SCRIPT_ANSWER;
}

static int delete_group(struct script *s)
{
    struct kp_str name = KP_STR_LIT("g");
    struct kp_delete_groups_request req = {.groups_names = &name, .groups_names_n = 1};
    struct kp_delete_groups_response resp;
    struct arena a;
    arena_init(&a, 0);
    struct client_to to = {.route = CLIENT_GROUP, .key = "g"};
    int rc = client_ask(s->client, to, DELETE_GROUPS, &req, &resp, &a);
    assert_int_equal(resp.results[0].error_code, 0);
    arena_free(&a);
    assert_int_equal(s->asked[1][DELETE_GROUPS], 1);
    assert_int_equal(s->asked[2][DELETE_GROUPS], 1);
    assert_int_equal(s->asked[0][DELETE_GROUPS], 0);
    return rc;
}

static void test_coordinator_moves(void **state)
{
    with_seeds(moving, delete_group, 30000, 0);
}

static int leaders(struct script *s)
{
    const char *names[] = {"a", "b"};
    int rc = client_learn_topics(s->client, names, 2);
    assert_int_equal(client_topic(s->client, "b")->parts_n, 3);
    assert_int_equal(client_topic(s->client, "b")->leaders[2], 3);
    assert_null(client_topic(s->client, "c"));
    // The bootstrap address is that of a broker: it is not connected to twice.
    assert_int_equal(client_nodes_n(s->client), 3);
    assert_int_equal(client_node(s->client, 0)->id, 1);
    assert_int_equal(client_controller(s->client), 1);
    return rc;
}

static void test_leaders(void **state)
{
    with_seeds(moving, leaders, 5000, 0);
}

// ---- tries --------------------------------------------------------------------------------------------------------
static int breaks_twice(struct script *s, struct script_call *c)
{
    if (c->api != LIST_GROUPS)
        return SCRIPT_ANSWER;
    answer_groups(c);
    return s->asked[0][LIST_GROUPS] <= 2 ? SCRIPT_HANG_UP : SCRIPT_ANSWER;
}

static int again(struct script *s)
{
    int rc = list_groups(s, false);
    assert_int_equal(s->asked[0][LIST_GROUPS], 3);
    return rc;
}

static int only_once(struct script *s)
{
    int rc = list_groups(s, true);
    assert_int_equal(s->asked[0][LIST_GROUPS], 1);
    assert_true(rc < 0);
    return 0;
}

static void test_broken_connections(void **state)
{
    with_seeds(breaks_twice, again, 30000, 0);
    with_seeds(breaks_twice, only_once, 30000, 0);
}

static int silent(struct script *s, struct script_call *c)
{
    return c->api == LIST_GROUPS ? SCRIPT_SILENCE : SCRIPT_ANSWER;
}

static int too_long(struct script *s)
{
    uint64_t before = sim_now_ns(s->w);
    int rc = list_groups(s, false);
    uint64_t ms = (sim_now_ns(s->w) - before) / 1000000;
    assert_in_range(ms, 4990, 5200);
    return rc;
}

static void test_deadline(void **state)
{
    with_seeds(silent, too_long, 5000, -ETIMEDOUT);
}

static int nobody(struct script *s)
{
    for (int i = 0; i < SCRIPT_BROKERS; i++)
        io_shutdown(s->sio, s->doors[i].sock);
    sim_process_kill(s->sp);
    uint64_t before = sim_now_ns(s->w);
    int rc = list_groups(s, false);
    assert_true(sim_now_ns(s->w) - before < 1000000000); // at once: nobody was ever there
    assert_non_null(strstr(client_error(s->client), "127.0.0.1:9000"));
    return rc;
}

static void test_nobody_listens(void **state)
{
    struct script s;
    script_init(&s, 1);
    assert_int_equal(script_run(&s, nobody, 5000), -ECONNREFUSED);
    script_free(&s);
}

// ---- nonsense -----------------------------------------------------------------------------------------------------
static int nonsense(struct script *s, struct script_call *c)
{
    struct sl_rand *r = sim_rand(s->w);
    if (sl_rand_chance(r, 1, 3))
        return SCRIPT_ANSWER;
    c->raw_n = 1 + (uint32_t)sl_rand_below(r, sizeof(c->raw) - 1);
    sl_rand_bytes(r, c->raw, c->raw_n);
    if (sl_rand_chance(r, 1, 2) && c->raw_n >= 8) { // a sound frame around it
        be32_store(c->raw, c->raw_n - 4);
        be32_store(c->raw + 4, (uint32_t)sl_rand_below(r, 4));
    }
    return SCRIPT_RAW;
}

static int survive(struct script *s)
{
    for (int i = 0; i < 10; i++) {
        struct kp_list_groups_request req;
        struct kp_list_groups_response resp;
        struct arena a;
        kp_list_groups_request_init(&req);
        arena_init(&a, 0);
        int rc = client_ask(s->client, (struct client_to){0}, LIST_GROUPS, &req, &resp, &a);
        assert_true(rc == 0 || client_error(s->client)[0]);
        arena_free(&a);
    }
    return 0;
}

static void test_nonsense(void **state)
{
    with_seeds(nonsense, survive, 300, 0);
}

// ---- misrouted connections ----------------------------------------------------------------------------------------
static struct {
    const char *cluster;
    uint32_t shift; // of the brokers' ids against their ports
    int32_t served_by;
} layout;

static int32_t id_at(uint32_t broker)
{
    return (int32_t)((broker + layout.shift) % SCRIPT_BROKERS) + 1;
}

static int checking_broker(struct script *s, struct script_call *c)
{
    if (c->api == VERSIONS) {
        const struct kp_api_versions_request *q = c->req;
        assert_int_equal(q->cluster_id.n < 0, q->node_id == -1);
        if (q->node_id >= 0 &&
            (q->node_id != id_at(c->broker) || !kp_str_eq(q->cluster_id, kp_str_of(layout.cluster))))
            *(struct kp_api_versions_response *)c->resp =
                (struct kp_api_versions_response){.error_code = KERR_REBOOTSTRAP_REQUIRED};
    } else if (c->api == METADATA) {
        struct kp_metadata_response *m = c->resp;
        script_metadata(c);
        m->cluster_id = kp_str_of(layout.cluster);
        for (uint32_t i = 0; i < SCRIPT_BROKERS; i++)
            m->brokers[i].node_id = id_at(i);
    } else {
        layout.served_by = id_at(c->broker);
    }
    return SCRIPT_ANSWER;
}

// The brokers restart at each other's addresses, and sometimes as a new cluster.
static int follow_brokers(struct script *s)
{
    struct kp_list_groups_response resp;
    struct arena a;
    arena_init(&a, 0);
    for (uint32_t round = 0; round < 12; round++) {
        layout.cluster = round / 3 % 2 ? "new" : "old";
        layout.shift = round / 2;
        for (struct client_to to = {.route = CLIENT_NODE, .node = 1}; to.node <= SCRIPT_BROKERS; to.node++) {
            assert_int_equal(
                client_ask(s->client, to, LIST_GROUPS, &(struct kp_list_groups_request){0}, &resp, &a), 0);
            assert_int_equal(layout.served_by, to.node);
        }
        for (uint32_t i = 0; i < s->client->nodes_n; i++)
            if (s->client->nodes[i]->link.r && !s->client->nodes[i]->link.broken)
                link_close(&s->client->nodes[i]->link);
    }
    assert_int_equal(s->client->nodes_n, SCRIPT_BROKERS + 1);
    arena_free(&a);
    return 0;
}

static void test_misrouted(void **state)
{
    with_seeds(checking_broker, follow_brokers, 5000, 0);
}

// ---- addresses ----------------------------------------------------------------------------------------------------
static void test_addresses(void **state)
{
    static const struct {
        const char *text, *host; // host NULL: refused
        uint16_t port;
    } cases[] = {{"kafka", "kafka", 9092},
                 {"kafka:19092", "kafka", 19092},
                 {" 10.0.0.1:1 ,x:2", "10.0.0.1", 1},
                 {"[::1]:9093", "::1", 9093},
                 {"::1", "::1", 9092},
                 {"[fe80::1]", "fe80::1", 9092},
                 {"PLAINTEXT://localhost:9092", "localhost", 9092},
                 {"SSL://localhost:9093", NULL, 0},
                 {"kafka:", NULL, 0},
                 {"kafka:0", NULL, 0},
                 {"kafka:65536", NULL, 0},
                 {"kafka:9092x", NULL, 0},
                 {":9092", "localhost", 9092},
                 {"[::1", NULL, 0},
                 {"", NULL, 0},
                 {" , ", NULL, 0}};
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        struct client_config cfg = {.brokers = cases[i].text, .id = "test"};
        char err[256] = "";
        struct client *c = client_create(NULL, &cfg, err, sizeof(err));
        assert_int_equal(c != NULL, cases[i].host != NULL);
        if (!c) {
            assert_true(strlen(err) > 10);
            continue;
        }
        assert_string_equal(client_node(c, 0)->host, cases[i].host);
        assert_int_equal(client_node(c, 0)->port, cases[i].port);
        client_destroy(c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_old_broker),     cmocka_unit_test(test_last_good_address),
        cmocka_unit_test(test_api_not_served), cmocka_unit_test(test_coordinator_moves),
        cmocka_unit_test(test_leaders),        cmocka_unit_test(test_broken_connections),
        cmocka_unit_test(test_deadline),       cmocka_unit_test(test_nobody_listens),
        cmocka_unit_test(test_nonsense),       cmocka_unit_test(test_addresses),
        cmocka_unit_test(test_misrouted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
