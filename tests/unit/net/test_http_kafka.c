// The page of metrics by Kafka's names: what each is made of, labels with any text in them, and a bound on its length.
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "net/monitoring/http_pages.h"

static struct overview_node nodes[] = {{.id = 1, .address = "a:9092"}, {.id = 2, .address = "b:9092"}};
static struct overview_topic topics[] = {
    {.name = "__consumer_offsets", .internal = true, .first = 0, .n = 1},
    {.name = "orders", .first = 1, .n = 2, .use = {.bytes_in = 1000, .bytes_out = 500, .appends = 7}},
};
static struct overview_part parts[] = {
    {.topic = 0, .leader = 1, .replicas = 1, .isr = 1, .min_isr = 1, .here = true},
    {.topic = 1,
     .leader = 1,
     .replicas = 2,
     .isr = 1,
     .min_isr = 2,
     .here = true,
     .end_known = true,
     .log_start = 5,
     .high_watermark = 105},
    {.topic = 1, .index = 1, .leader = -1, .replicas = 1, .min_isr = 1},
};
static struct overview_offset offsets[] = {{.part = 1, .offset = 100, .lag = 5, .since_ms = 8500},
                                           {.part = 1, .offset = 105, .since_ms = -1}};
static struct overview_group groups[] = {
    {.id = "a\"b\\c\nd\xff\xc3\xa9\xed\xa0\x80", .offsets = offsets, .members = 2, .n = 1},
    {.id = "done", .offsets = offsets + 1, .n = 1}};
static struct overview_listener listener = {"PLAINTEXT", 3};
static const struct overview all = {.is_broker = true,
                                    .listeners = &listener,
                                    .listeners_n = 1,
                                    .now_ms = 10000,
                                    .node_id = 1,
                                    .controller_id = 1,
                                    .offline_dirs = 1,
                                    .nodes = nodes,
                                    .topics = topics,
                                    .parts = parts,
                                    .groups = groups,
                                    .nodes_n = 2,
                                    .topics_n = 2,
                                    .parts_n = 3,
                                    .groups_n = 2,
                                    .offsets_n = 2};

static bool count(void *arg)
{
    (*(uint32_t *)arg)++;
    return true;
}

static void print(const struct overview *o, uint32_t parts_max, struct sbuf *out)
{
    uint32_t lines = 0;
    struct metrics *m = metrics_create(1);
    metric_add(m, METRIC_APPEND_BYTES, 5000);
    sbuf_init(out);
    assert_int_equal(http_kafka_print(o, m, parts_max, out, count, &lines), 0);
    assert_true(lines > (o->is_broker ? 20 : 5)); // it can let others run between any two
    metrics_destroy(m);
}

static void has(const struct sbuf *page, const char *line)
{
    char text[512];
    snprintf(text, sizeof(text), "\n%s\n", line);
    if (!strstr(sbuf_cstr(page), text))
        fail_msg("no line \"%s\" in\n%s", line, sbuf_cstr(page));
}

static void names_and_values(void **state)
{
    static const char *const lines[] = {
        "kafka_brokers 2",
        "kafka_broker_info{id=\"1\",address=\"a:9092\"} 1",
        "kafka_topic_partitions{topic=\"orders\"} 2",
        "kafka_topic_partition_current_offset{topic=\"orders\",partition=\"0\"} 105",
        "kafka_topic_partition_oldest_offset{topic=\"orders\",partition=\"0\"} 5",
        "kafka_topic_partition_leader{topic=\"orders\",partition=\"1\"} -1",
        "kafka_topic_partition_under_replicated_partition{topic=\"orders\",partition=\"0\"} 1",
        "kafka_consumergroup_lag{consumergroup=\"done\",topic=\"orders\",partition=\"0\"} 0",
        "kafka_consumergroup_lag_seconds{consumergroup=\"done\",topic=\"orders\",partition=\"0\"} 0",
        "kafka_server_brokertopicmetrics_bytesin_total 5000",
        "kafka_server_brokertopicmetrics_bytesin_total{topic=\"orders\"} 1000",
        "kafka_server_brokertopicmetrics_totalproducerequests_total{topic=\"orders\"} 7",
        "kafka_server_replicamanager_partitioncount 2",
        "kafka_server_replicamanager_leadercount 2",
        "kafka_server_replicamanager_underreplicatedpartitions 1",
        "kafka_server_replicamanager_underminisrpartitioncount 1",
        "kafka_controller_kafkacontroller_activecontrollercount 1",
        "kafka_controller_kafkacontroller_offlinepartitionscount 1",
        "kafka_log_logmanager_offlinelogdirectorycount 1",
        "kafka_server_socket_server_metrics_connection_count{listener=\"PLAINTEXT\"} 3",
    };
    struct sbuf page;
    print(&all, 3, &page);
    for (size_t i = 0; i < SL_ARRAY_LEN(lines); i++)
        has(&page, lines[i]);
    assert_null(strstr(sbuf_cstr(&page), "offset{topic=\"__consumer_offsets"));
    has(&page, "kafka_cluster_partition_atminisr{topic=\"__consumer_offsets\",partition=\"0\"} 1");
    // Nobody here knows where a partition ends that is not here.
    assert_null(strstr(sbuf_cstr(&page), "current_offset{topic=\"orders\",partition=\"1\"}"));
    sbuf_free(&page);
}

// Dashboards add up all nodes, and count the brokers by their series.
static void standby_controller_repeats_nothing(void **state)
{
    static const char *const absent[] = {"\nkafka_topic_",
                                         "\nkafka_broker",
                                         "\nkafka_cluster_",
                                         "\nkafka_server_replica",
                                         "\nkafka_server_brokertopic",
                                         "\nkafka_controller_kafkacontroller_global"};
    struct overview o = all;
    struct sbuf page;
    o.node_id = 3;
    o.is_broker = false;
    print(&o, 3, &page);
    for (size_t i = 0; i < SL_ARRAY_LEN(absent); i++)
        assert_null(strstr(sbuf_cstr(&page), absent[i]));
    has(&page, "kafka_controller_kafkacontroller_offlinepartitionscount 0");
    sbuf_free(&page);
}

// Quotes and ends of lines are escaped; what is no UTF-8 becomes U+FFFD, a byte each.
static void labels_of_any_text(void **state)
{
    struct sbuf page;
    print(&all, 3, &page);
    has(&page, "kafka_consumergroup_members{consumergroup="
               "\"a\\\"b\\\\c\\nd\xef\xbf\xbd\xc3\xa9\xef\xbf\xbd\xef\xbf\xbd\xef\xbf\xbd\"} 2");
    has(&page, "kafka_consumergroup_lag_seconds{consumergroup="
               "\"a\\\"b\\\\c\\nd\xef\xbf\xbd\xc3\xa9\xef\xbf\xbd\xef\xbf\xbd\xef\xbf\xbd\","
               "topic=\"orders\",partition=\"0\"} 1.5");
    sbuf_free(&page);
}

static void sums_alone_beyond_the_bound(void **state)
{
    struct sbuf page;
    print(&all, 2, &page);
    assert_null(strstr(sbuf_cstr(&page), "partition=\""));
    has(&page, "kafka_consumergroup_lag_sum{consumergroup=\"done\",topic=\"orders\"} 0");
    has(&page, "kafka_consumergroup_lag_seconds{consumergroup=\"done\",topic=\"orders\"} 0");
    assert_non_null(strstr(sbuf_cstr(&page), "\",topic=\"orders\"} 1.5\n"));
    has(&page, "kafka_server_replicamanager_partitioncount 2");
    sbuf_free(&page);
}

// A partition with 600 of the topic's bytes leaves; later the topic is created again, under another id.
static void counters_never_fall(void **state)
{
    static const uint64_t looks[][3] = {// topic id, sum over the partitions here, shown
                                        {7, 1000, 1000},
                                        {7, 1100, 1100},
                                        {7, 500, 1100},
                                        {7, 550, 1150},
                                        {8, 20, 20}};
    struct overview_counters c = {0};
    for (size_t i = 0; i < SL_ARRAY_LEN(looks); i++) {
        struct overview_topic t[] = {{.id = {{9}}, .use = {.bytes_in = i}},
                                     {.id = {{(uint8_t)looks[i][0]}}, .use = {.bytes_in = looks[i][1]}}};
        assert_int_equal(overview_carry_counters(&c, &(struct overview){.topics = t, .topics_n = 2}), 0);
        assert_int_equal(t[0].use.bytes_in, i);
        assert_int_equal(t[1].use.bytes_in, looks[i][2]);
    }
    free(c.v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_and_values),    cmocka_unit_test(standby_controller_repeats_nothing),
        cmocka_unit_test(labels_of_any_text),  cmocka_unit_test(sums_alone_beyond_the_bound),
        cmocka_unit_test(counters_never_fall),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
