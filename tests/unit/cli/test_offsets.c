// Commands that go by offsets, when one partition's cannot be told: nothing is left out, and nothing read or printed again.
#include "tests/unit/client/script.h"

#include <sys/stat.h>
#include <unistd.h>

#include "tools/cli/command.h"
#include "tools/cli/commands.h"
#include "tools/cli/commands/copy_target.h"
#include "tools/cli/profile.h"
#include "engine/client/reader.h"
#include "tools/cli/commands/topic.h"

enum { FETCH = 1, LIST_OFFSETS = 2, METADATA = 3, ALTER = 44 };
enum { BAD = 2, MANY = 300 }; // BAD: the partition of topic t

typedef struct kp_list_offsets_response_list_offsets_topic_response listed;
typedef struct kp_list_offsets_response_list_offsets_partition_response listed_part;

static void list_offsets(struct script_call *c)
{
    static listed topics[2];
    static listed_part parts[2][SCRIPT_BROKERS];
    const struct kp_list_offsets_request *q = c->req;
    struct kp_list_offsets_response *m = c->resp;
    for (int32_t t = 0; t < q->topics_n; t++) {
        topics[t] = (listed){
            .name = q->topics[t].name, .partitions = parts[t], .partitions_n = q->topics[t].partitions_n};
        for (int32_t i = 0; i < q->topics[t].partitions_n; i++) {
            bool bad = kp_str_eq(q->topics[t].name, KP_STR_LIT("t")) &&
                       q->topics[t].partitions[i].partition_index == BAD;
            parts[t][i] = (listed_part){.partition_index = q->topics[t].partitions[i].partition_index,
                                        .error_code = bad ? KERR_UNKNOWN_SERVER_ERROR : 0,
                                        .offset = bad ? -1 : 0};
        }
    }
    m->topics = topics;
    m->topics_n = q->topics_n;
}

static int brokers(struct script *s, struct script_call *c)
{
    static struct kp_fetch_response_partition_data part;
    static struct kp_fetch_response_fetchable_topic_response topic;
    if (c->api == METADATA)
        script_metadata(c);
    if (c->api == LIST_OFFSETS)
        list_offsets(c);
    if (c->api == FETCH) {
        kp_fetch_response_partition_data_init(&part);
        part.partition_index = BAD;
        part.error_code =
            s->asked[c->broker][FETCH] > 1 ? KERR_UNKNOWN_SERVER_ERROR : KERR_OFFSET_OUT_OF_RANGE;
        topic = (struct kp_fetch_response_fetchable_topic_response){
            .topic = KP_STR_LIT("t"), .partitions = &part, .partitions_n = 1};
        ((struct kp_fetch_response *)c->resp)->responses = &topic;
        ((struct kp_fetch_response *)c->resp)->responses_n = 1;
    }
    return SCRIPT_ANSWER;
}

// The exit status of a command, given as words.
static int run(struct script *s, const char *name, const char *second, int argc, char **argv)
{
    bool two;
    struct args *a = calloc(1, sizeof(*a));
    struct cli c = {.args = a, .client = s->client, .brokers = "127.0.0.1:9000", .timeout_ms = 5000};
    c.command = cli_find(name, second, &two);
    a->common = cli_common;
    a->own = c.command->options;
    c.out.to = stdout;
    assert_true(args_read(a, argc, argv));
    arena_init(&c.arena, 0);
    int status = c.command->run(&c);
    arena_free(&c.arena);
    free(a);
    return status;
}

static int copies(struct script *s)
{
    char *args[] = {"t", "--as", "u"}, *whole[] = {"v", "--as", "u"};
    assert_int_equal(run(s, "copy", "", 3, whole), CLI_OK);
    return run(s, "copy", "", 3, args);
}

static int trims(struct script *s)
{
    char *args[] = {"t", "--before", "end", "--yes"};
    return run(s, "topic", "trim", 4, args);
}

static bool none(void *arg, const struct reader_record *r)
{
    return false;
}

// Its offset is not there any more, and where the log begins nobody says: it does not begin anew.
static int reads(struct script *s)
{
    struct reader_part p = {.topic = "t", .partition = BAD, .at = 100, .until = INT64_MAX};
    struct reader r = {.client = s->client, .parts = &p, .parts_n = 1, .take = none};
    assert_true(reader_run(&r) < 0);
    assert_int_equal(p.at, 100);
    return s->asked[BAD][FETCH] == 1 ? CLI_FAILED : CLI_OK;
}

static void test_unknown_offsets(void **state)
{
    int (*const tests[])(struct script * s) = {copies, trims, reads};
    for (size_t i = 0; i < SL_ARRAY_LEN(tests); i++) {
        struct script s;
        script_init(&s, i + 1);
        s.fn = brokers;
        assert_int_equal(script_run(&s, tests[i], 5000), CLI_FAILED);
        script_free(&s);
    }
}

// Whose topic has no leaders at first.
static int late(struct script *s, struct script_call *c)
{
    int what = brokers(s, c);
    struct kp_metadata_response *m = c->resp;
    if (c->api == METADATA && m->topics_n && !(*(int32_t *)s->arg)++) {
        m->topics[0].error_code = KERR_LEADER_NOT_AVAILABLE;
        m->topics[0].partitions_n = 0;
    } else if (c->api == METADATA && m->topics_n) {
        m->topics[0].error_code = 0;
    }
    return what;
}

static void test_late_leaders(void **state)
{
    struct script s;
    int32_t asked = 0;
    script_init(&s, 1);
    s.fn = late;
    s.arg = &asked;
    assert_int_equal(script_run(&s, reads, 5000), CLI_FAILED);
    script_free(&s);
}

// As many settings as the arguments name are asked for.
static int counts(struct script *s, struct script_call *c)
{
    static struct kp_incremental_alter_configs_response_alter_configs_resource_response done;
    if (c->api == METADATA)
        script_metadata(c);
    if (c->api == ALTER) {
        const struct kp_incremental_alter_configs_request *q = c->req;
        struct kp_incremental_alter_configs_response *m = c->resp;
        *(int32_t *)s->arg += q->resources[0].configs_n;
        m->responses = &done;
        m->responses_n = 1;
    }
    return SCRIPT_ANSWER;
}

static int alters(struct script *s)
{
    char *args[MANY + 2] = {"--yes", "t"}, *set[MANY + 3] = {"--yes", "topic", "t"};
    for (int i = 0; i < MANY; i++)
        args[i + 2] = set[i + 3] = "retention.ms=1";
    assert_int_equal(run(s, "topic", "alter", MANY + 2, args), CLI_OK);
    return run(s, "config", "set", MANY + 3, set);
}

static void test_many_settings(void **state)
{
    struct script s;
    int32_t asked = 0;
    script_init(&s, 1);
    s.fn = counts;
    s.arg = &asked;
    assert_int_equal(script_run(&s, alters, 5000), CLI_OK);
    assert_int_equal(asked, 2 * MANY);
    script_free(&s);
}

// A file elsewhere, with a long line, and a last one that somebody wrote without an end.
static void test_profiles(void **state)
{
    char dir[] = "/tmp/sluice-profiles-XXXXXX", path[64], real[64];
    struct stat st;
    struct args *a = calloc(1, sizeof(*a));
    struct cli c = {.args = a, .quiet = true};
    assert_non_null(mkdtemp(dir));
    setenv("XDG_CONFIG_HOME", dir, 1);
    unsetenv("SLUICE_BROKERS");
    snprintf(path, sizeof(path), "%s/sluice", dir);
    assert_int_equal(mkdir(path, 0700), 0);
    snprintf(path, sizeof(path), "%s/sluice/config", dir);
    snprintf(real, sizeof(real), "%s/mine", dir);
    assert_int_equal(symlink(real, path), 0);
    FILE *f = fopen(real, "we");
    fprintf(f, "profile=%05000d\na.bootstrap.servers=here:1", 0);
    fclose(f);
    arena_init(&c.arena, 0);
    a->rest[0] = "a";
    a->rest_n = 1;
    assert_int_equal(profile_use(&c), CLI_OK);
    assert_true(profile_brokers(&c));
    assert_string_equal(c.brokers, "here:1");
    assert_true(lstat(path, &st) == 0 && S_ISLNK(st.st_mode));
    assert_true(stat(real, &st) == 0 && st.st_size < 100); // the long line went whole
    link_security_free(c.security);
    arena_free(&c.arena);
    free(a);
    unlink(real);
    unlink(path);
    *strrchr(path, '/') = 0;
    rmdir(path);
    rmdir(dir);
}

// Topics store the mark, and a later release must recognize it. The values are from libxxhash, called from Python.
static void test_mark_of_a_copy(void **state)
{
    struct sl_uuid id = {0};
    assert_int_equal(copy_keys_mark_of(KP_STR_NULL, KP_STR_LIT("orders"), &id), 20958);
    for (size_t i = 0; i < sizeof(id.b); i++)
        id.b[i] = (uint8_t)(i + 1);
    assert_int_equal(copy_keys_mark_of(KP_STR_LIT("cluster"), KP_STR_LIT("orders"), &id), 20675);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_unknown_offsets),
                                       cmocka_unit_test(test_late_leaders),
                                       cmocka_unit_test(test_many_settings), cmocka_unit_test(test_profiles),
                                       cmocka_unit_test(test_mark_of_a_copy)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
