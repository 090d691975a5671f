/* The images' own variables: every row of their table has a case here, in a directory that stands for the container's root. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "engine/config/config_env.h"
#include "engine/config/config_env_private.h"
#include "tests/unit/config/write_under.h"

#define ENV(...) ((const char *const[]){__VA_ARGS__, NULL})
#define MOUNTED  "/bitnami/kafka/config"
#define OPT      "/opt/bitnami/kafka/config"
#define SECRET   "hunter2"
/* A Bitnami broker with a listener of each kind. */
#define BROKER                                                                                               \
    "KAFKA_CFG_LISTENERS=EXTERNAL://a:1,MY_TLS://a:2,USERS://a:3,CONTROLLER://a:4",                          \
        "KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER",                                                    \
        "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=EXTERNAL:SSL,MY_TLS:SSL,USERS:SASL_SSL,CONTROLLER:SASL_"   \
        "PLAINTEXT"

// NOLINTBEGIN(bugprone-suspicious-missing-comma): variables and paths are joined from the macros above

static char root[64], outcome[16384];

static void put(const char *file, const char *text)
{
    write_under(root, file, "we", text);
}

static int setup(void **state)
{
    snprintf(root, sizeof(root), "/tmp/sluice-images-XXXXXX");
    return mkdtemp(root) ? 0 : -1;
}

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    return remove(path);
}

static int teardown(void **state)
{
    return nftw(root, remove_one, 8, FTW_DEPTH | FTW_PHYS);
}

static void print_setting(FILE *out, const char *key, const char *text)
{
    if (text)
        assert_true(
            fprintf(out, "%s=%s\n", key, strncmp(text, root, strlen(root)) ? text : text + strlen(root)) > 0);
}

/* Lines of text: the refusal; or the settings that are not defaults, without the root in paths, and with `notices` those too. */
static const char *load(const char *const *env, bool notices)
{
    char err[1024];
    struct config *c = config_new();
    FILE *out = fmemopen(outcome, sizeof(outcome), "w");
    bool refused =
        config_load_container(c, root, env, err, sizeof(err)) || config_finish(c, err, sizeof(err));
    assert_true(fprintf(out, "\n%s%s\n", refused ? "refused: " : "", refused ? err : "") > 0);
    assert_true(!refused || !strstr(err, SECRET));
    for (int i = 0; i < CFG_KEY_COUNT && !refused; i++)
        print_setting(out, cfg_rows[i].spec.name, c->values[i].from ? c->values[i].text : NULL);
    for (size_t i = 0; i < c->scoped_count && !refused; i++)
        print_setting(out, c->scoped[i].name, c->scoped[i].text);
    for (size_t i = 0; i < c->notice_count && !refused && notices; i++) {
        assert_null(strstr(c->notices[i].text, SECRET));
        assert_true(
            fprintf(out, "%s: %s\n", c->notices[i].warning ? "warning" : "notice", c->notices[i].text) > 0);
    }
    assert_int_equal(fclose(out), 0);
    config_free(c);
    return outcome;
}

/* Whether a line begins with the text. */
static bool has(const char *const *env, const char *text)
{
    char line[512];
    snprintf(line, sizeof(line), "\n%s", text);
    return strstr(load(env, true), line) != NULL;
}

static void expect(const char *const *env, const char *text)
{
    if (!has(env, text))
        fail_msg("no line begins with '%s':%s", text, outcome);
}

static void expect_no(const char *const *env, const char *text)
{
    if (has(env, text) || strstr(outcome, "\nrefused"))
        fail_msg("refused, or a line begins with '%s':%s", text, outcome);
}

/* ---- the table -------------------------------------------------------------------------------------------- */
#define JAAS     "-Xmx1g -Djava.security.auth.login.config=/first -Djava.security.auth.login.config=/j.conf"
#define PASSWORD "KAFKA_CLIENT_PASSWORDS=" SECRET
#define IDENTITY                                                                                             \
    ".plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="
#define ON_TLS  "KAFKA_LISTENER_NAME_MY__TLS_SSL_"
#define NOT_RUN ": shell commands are not run; set KAFKA_CFG_"

static const struct {
    const char *variable, *line, *beside;
} applied[] = {
    {"KAFKA_OPTS=" JAAS, "sluice.jaas.file=/j.conf\n", NULL},
    {"KAFKA_OPTS=-Djdk.tls.server.protocols=TLSv1.3",
     "warning: KAFKA_OPTS: Java's TLS options have no effect", NULL},
    {"JAVA_TOOL_OPTIONS=-Djava.security.auth.login.config='/a b/j.conf' -Xmx1g",
     "sluice.jaas.file=/a b/j.conf\n", NULL},
    {"EXTRA_ARGS=" JAAS, "sluice.jaas.file=/j.conf\n", NULL},
    {"JAVA_TOOL_OPTIONS=" JAAS, "sluice.jaas.file=/j.conf\n", NULL},
    {"CLUSTER_ID='quoted'", "sluice.cluster.id=quoted\n", NULL},
    {"KAFKA_CREATE_TOPICS=a:1:1:compact,delete,b", "notice: topics in KAFKA_CREATE_TOPICS: 2;", NULL},
    {"KAFKA_CREATE_TOPICS_SEPARATOR= ", "notice: topics in KAFKA_CREATE_TOPICS: 3;",
     "KAFKA_CREATE_TOPICS=a b c"},
    {"KAFKA_CLUSTER_ID=one", "sluice.cluster.id=one\n", NULL},
    {"KAFKA_KRAFT_CLUSTER_ID=two", "sluice.cluster.id=two\n", NULL},
    {"KAFKA_INITIAL_CONTROLLERS=5@a:4:bcaDLZNQRFKAlbDcTnr5Ww", "controller.quorum.voters=5@a:4\n",
     "KAFKA_CFG_NODE_ID=5"},
    {"BROKER_ID_COMMAND=hostname", "refused: BROKER_ID_COMMAND" NOT_RUN "NODE_ID", NULL},
    {"KAFKA_BROKER_ID_COMMAND=hostname", "refused: KAFKA_BROKER_ID_COMMAND" NOT_RUN "NODE_ID", NULL},
    {"KAFKA_NODE_ID_COMMAND=hostname", "refused: KAFKA_NODE_ID_COMMAND" NOT_RUN "NODE_ID", NULL},
    {"KAFKA_NODE_ID_COMMAND=hostname", "warning: KAFKA_NODE_ID_COMMAND is not run", "KAFKA_CFG_BROKER_ID=3"},
    {"KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND=x",
     "refused: KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND" NOT_RUN "CONTROLLER_", NULL},
    {"KAFKA_MOUNTED_CONF_DIR=/elsewhere", "num.partitions=7\n", NULL},
    {"KAFKA_LOGS_DIRS=/a,/b", "log.dirs=/a,/b\n", NULL},
    {"KAFKA_MAX_MESSAGE_BYTES=5000", "message.max.bytes=5000\n", NULL},
    {"KAFKA_SEGMENT_BYTES=2000000", "log.segment.bytes=2000000\n", NULL},
    {"KAFKA_ZOOKEEPER_CONNECT_TIMEOUT_MS=7", "zookeeper.connection.timeout.ms=7\n", NULL},
    {"KAFKA_SSL_KEYSTORE_FILENAME=k", "ssl.keystore.location=/etc/kafka/secrets/k\n", NULL},
    {"KAFKA_SSL_KEYSTORE_CREDENTIALS=creds", "ssl.keystore.password=" SECRET "\n", NULL},
    {"KAFKA_SSL_KEY_CREDENTIALS=creds", "ssl.key.password=" SECRET "\n", NULL},
    {"KAFKA_SSL_TRUSTSTORE_FILENAME=t", "ssl.truststore.location=/etc/kafka/secrets/t\n", NULL},
    {"KAFKA_SSL_TRUSTSTORE_CREDENTIALS=creds", "ssl.truststore.password=" SECRET "\n", NULL},
    {ON_TLS "KEYSTORE_FILENAME=k", "listener.name.my_tls.ssl.keystore.location=/etc/kafka/secrets/k\n", NULL},
    {ON_TLS "KEYSTORE_FILENAME=k", "listener.name.my_tls.ssl.keystore.location=/own\n",
     ON_TLS "KEYSTORE_LOCATION=/own"},
    {ON_TLS "KEYSTORE_CREDENTIALS=creds", "listener.name.my_tls.ssl.keystore.password=" SECRET "\n", NULL},
    {ON_TLS "KEY_CREDENTIALS=creds", "listener.name.my_tls.ssl.key.password=" SECRET "\n", NULL},
    {ON_TLS "TRUSTSTORE_FILENAME=t", "listener.name.my_tls.ssl.truststore.location=/etc/kafka/secrets/t\n",
     NULL},
    {ON_TLS "TRUSTSTORE_CREDENTIALS=creds", "listener.name.my_tls.ssl.truststore.password=" SECRET "\n",
     NULL},
    {"ALLOW_PLAINTEXT_LISTENER=no", "refused: ALLOW_PLAINTEXT_LISTENER=no, but all listeners use PLAINTEXT",
     "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=EXTERNAL:PLAINTEXT,MY_TLS:PLAINTEXT,USERS:PLAINTEXT,CONTROLLER:"
     "PLAINTEXT"},
    {"KAFKA_CERTIFICATE_PASSWORD=" SECRET, "ssl.keystore.password=" SECRET "\n", NULL},
    {"KAFKA_TLS_TYPE=PEM", "ssl.keystore.key=the key\n", NULL},
    {"KAFKA_TLS_TYPE=DER", "refused: KAFKA_TLS_TYPE=DER: must be JKS or PEM", NULL},
    {"KAFKA_CFG_TLS_TYPE=PEM", "ssl.truststore.location=" OPT "/certs/kafka.truststore.pem\n", NULL},
    {"KAFKA_TLS_TRUSTSTORE_FILE=/ca.jks", "ssl.truststore.location=/ca.jks\n", NULL},
    {"KAFKA_TLS_CLIENT_AUTH=none", "ssl.client.auth=none\n", NULL},
    {"KAFKA_TLS_CLIENT_AUTH=true", "refused: KAFKA_TLS_CLIENT_AUTH: ssl.client.auth=true: must be one of",
     NULL},
    {"KAFKA_CFG_TLS_CLIENT_AUTH=requested", "ssl.client.auth=requested\n", NULL},
    {"KAFKA_TLS_EXTERNAL_CLIENT_AUTH=required", "listener.name.external.ssl.client.auth=required\n", NULL},
    {"KAFKA_TLS_MY_TLS_CLIENT_AUTH=required", "listener.name.my_tls.ssl.client.auth=required\n", NULL},
    {"KAFKA_TLS_EXTRENAL_CLIENT_AUTH=required", "refused: KAFKA_TLS_EXTRENAL_CLIENT_AUTH: ", NULL},
    {"KAFKA_CLIENT_USERS=ann", "listener.name.users.sluice.users= \"ann\"=\"" SECRET "\"\n", PASSWORD},
    {"KAFKA_CLIENT_USERS=ann", "refused: KAFKA_CLIENT_USERS and KAFKA_CLIENT_PASSWORDS: must have a password",
     NULL},
    {PASSWORD, "listener.name.users.sluice.users= \"user\"=\"" SECRET "\"\n", NULL},
    {"KAFKA_INTER_BROKER_USER=b", "listener.name.users" IDENTITY "\"b\"", "KAFKA_INTER_BROKER_PASSWORD=x"},
    {"KAFKA_INTER_BROKER_PASSWORD=x", "listener.name.users" IDENTITY "\"user\" password=\"x\"", NULL},
    {"KAFKA_CONTROLLER_USER=c", "listener.name.controller" IDENTITY "\"c\"", "KAFKA_CONTROLLER_PASSWORD=x"},
    {"KAFKA_CONTROLLER_PASSWORD=x", "listener.name.controller" IDENTITY "\"controller_user\" password=\"x\"",
     NULL},
    {"KAFKA_BROKER_USER=old", "listener.name.users.sluice.users= \"old\"=\"x\"\n", "KAFKA_BROKER_PASSWORD=x"},
    {"KAFKA_BROKER_PASSWORD=x", "warning: KAFKA_BROKER_USER and KAFKA_BROKER_PASSWORD have no effect",
     PASSWORD},
    {"KAFKA_ZOOKEEPER_PROTOCOL=SASL_SSL", "zookeeper.ssl.client.enable=true\n", NULL},
    {"KAFKA_ZOOKEEPER_PROTOCOL=SASL", "warning: KAFKA_ZOOKEEPER_PROTOCOL: TLS and SASL are not supported",
     NULL},
};

static void mount_stores(void)
{
    put("/etc/kafka/secrets/creds", "\xef\xbb\xbf" SECRET "\r\n");
    put("/elsewhere/server.properties", "num.partitions=7\n");
    put(OPT "/certs/kafka.keystore.jks", "");
    put(OPT "/certs/kafka.truststore.jks", "");
    put(OPT "/certs/kafka.keystore.key", "the key");
    put(OPT "/certs/kafka.keystore.pem", "the chain");
    put(OPT "/certs/kafka.truststore.pem", "");
}

static const struct env_variable *row_of(const char *entry)
{
    char name[128];
    snprintf(name, sizeof(name), "%.*s", (int)strcspn(entry, "="), entry);
    return env_variable_find(name);
}

/* A row without effect changes no setting, and is reported by its name and without its value. */
static void check_without_effect(const struct env_variable *v)
{
    static char before[sizeof(outcome)];
    char entry[128], line[160];
    assert_false(v->flags & ENV_RESTRICTS);
    snprintf(entry, sizeof(entry), "%s=" SECRET, v->name);
    if (strchr(entry, '*'))
        *strchr(entry, '*') = 'X';
    assert_ptr_equal(row_of(entry), v);
    memcpy(before, load(ENV(BROKER), false), sizeof(before));
    assert_string_equal(load(ENV(BROKER, entry), false), before);
    snprintf(line, sizeof(line), "%s: %.*s ", v->action == ENV_WARNED ? "warning" : "notice",
             (int)strcspn(entry, "="), entry);
    expect(ENV(BROKER, entry), line);
}

static void test_every_row(void **state)
{
    mount_stores();
    for (size_t r = 0; r < env_variable_count; r++) {
        const struct env_variable *v = &env_variables[r];
        bool tried = v->action == ENV_IGNORED || v->action == ENV_WARNED;
        if (tried)
            check_without_effect(v);
        for (size_t i = 0; i < SL_ARRAY_LEN(applied); i++)
            tried |= row_of(applied[i].variable) == v;
        if (!tried)
            fail_msg("%s has no case", v->name);
    }
    for (size_t i = 0; i < SL_ARRAY_LEN(applied); i++) {
        expect(ENV(BROKER, applied[i].variable, applied[i].beside), applied[i].line);
        assert_false(has(ENV(BROKER, applied[i].beside), applied[i].line) &&
                     !strstr(applied[i].line, "/own"));
    }
}

static void test_windows_line_ends(void **state)
{
    char entry[256], beside[256];
    mount_stores();
    for (size_t i = 0; i < SL_ARRAY_LEN(applied); i++) {
        snprintf(entry, sizeof(entry), "%s\r", applied[i].variable);
        snprintf(beside, sizeof(beside), "%s\r",
                 applied[i].beside ? applied[i].beside : "KAFKA_TLS_CLIENT_AUTH=");
        expect(ENV(BROKER, entry, beside), applied[i].line);
    }
    expect(ENV("ALLOW_PLAINTEXT_LISTENER=no  # production"), "refused: ALLOW_PLAINTEXT_LISTENER");
}

/* NAME_FILE does what NAME does, and a file that is missing is never skipped. */
static void test_values_from_files(void **state)
{
    char entry[160], text[256];
    mount_stores();
    for (size_t i = 0; i < SL_ARRAY_LEN(applied); i++) {
        int n = (int)strcspn(applied[i].variable, "=");
        snprintf(text, sizeof(text), "%s\n", applied[i].variable + n + 1);
        put("/run/secrets/value", text);
        snprintf(entry, sizeof(entry), "%.*s_FILE=/run/secrets/value", n, applied[i].variable);
        expect(ENV(BROKER, entry, applied[i].beside), applied[i].line);
        snprintf(entry, sizeof(entry), "%.*s_FILE=/absent", n, applied[i].variable);
        snprintf(text, sizeof(text), "refused: %.*s_FILE: /absent: no such file", n, applied[i].variable);
        expect(ENV(BROKER, entry), text);
    }
    put("/run/secrets/value", "SCRAM-SHA-512\n");
    expect(ENV("KAFKA_CFG_SASL_ENABLED_MECHANISMS_FILE=/run/secrets/value",
               "KAFKA_CFG_SASL_ENABLED_MECHANISMS=PLAIN"),
           "sasl.enabled.mechanisms=SCRAM-SHA-512\n");
    expect(ENV("KAFKA_CFG_SLUICE_JAAS_FILE=/j"), "sluice.jaas.file=/j\n");
}

/* ---- variables together ----------------------------------------------------------------------------------- */
static void test_client_certificates(void **state)
{
    expect_no(ENV(BROKER, "KAFKA_CFG_SSL_KEYSTORE_LOCATION=/own.jks"), "ssl.client.auth");
    expect(ENV(BROKER, "KAFKA_CFG_SSL_KEYSTORE_LOCATION=/own.jks"),
           "warning: listener EXTERNAL asks for no client certificates");
    expect(ENV(BROKER, "KAFKA_TLS_TYPE=JKS"), "warning: kafka.keystore.jks is not in " OPT "/certs");
    mount_stores();
    expect(ENV(BROKER), "ssl.client.auth=required\n");
    expect(ENV(BROKER, "KAFKA_TLS_CLIENT_AUTH="), "ssl.client.auth=required\n");
    expect(ENV(BROKER, "KAFKA_CFG_SSL_KEYSTORE_LOCATION=" OPT "/certs/kafka.keystore.jks"),
           "ssl.client.auth=required\n");
    expect(ENV(BROKER, "KAFKA_CFG_SSL_CLIENT_AUTH=none"), "ssl.client.auth=none\n");
    expect(ENV(BROKER, "KAFKA_TLS_CLIENT_AUTH=none", "KAFKA_CFG_SSL_CLIENT_AUTH=required"),
           "ssl.client.auth=required\n");
    expect(ENV(BROKER, "KAFKA_TLS_CLIENT_AUTH=required", "KAFKA_SSL_CLIENT_AUTH=none"),
           "ssl.client.auth=required\n");
    expect(ENV("KAFKA_TLS_CLIENT_AUTH=required"), "warning: ssl.client.auth=required has no effect");
    expect(ENV("KAFKA_TLS_PLAINTEXT_CLIENT_AUTH=required"),
           "warning: ssl.client.auth of listener PLAINTEXT has no effect");
    expect_no(ENV("KAFKA_CFG_NODE_ID=1"), "ssl.");
    put(MOUNTED "/server.properties", "num.partitions=2\n");
    expect_no(ENV(BROKER), "ssl.client.auth");
}

/* The image copies the mounted directory over its own, where the settings expect the files. */
static void test_mounted_directory(void **state)
{
    const char *named = "KAFKA_OPTS=-Djava.security.auth.login.config=" OPT "/kafka_jaas.conf";
    expect(ENV(BROKER, named), "sluice.jaas.file=\n");
    put(MOUNTED "/certs/own.jks", "");
    put(MOUNTED "/kafka_jaas.conf", "");
    expect(ENV(BROKER, "KAFKA_CFG_SSL_KEYSTORE_LOCATION=" OPT "/certs/own.jks"),
           "ssl.keystore.location=" MOUNTED "/certs/own.jks\n");
    expect(ENV(BROKER, named), "sluice.jaas.file=" MOUNTED "/kafka_jaas.conf\n");
    expect(ENV(BROKER), "sluice.jaas.file=" MOUNTED "/kafka_jaas.conf\n");
    expect(ENV(BROKER), "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512\n");
    put("/docker-entrypoint-initdb.d/acls.sh", "");
    expect(ENV(BROKER), "warning: the scripts in /docker-entrypoint-initdb.d are not run");
}

static void test_older_names(void **state)
{
    expect(ENV("KAFKA_MAX_MESSAGE_BYTES=5"),
           "warning: KAFKA_MAX_MESSAGE_BYTES: max.message.bytes: unknown key");
    expect(ENV("KAFKA_CFG_MESSAGE_MAX_BYTES=6", "KAFKA_MAX_MESSAGE_BYTES=5"), "message.max.bytes=6\n");
    put("/bitnami/kafka/data/meta.properties", "");
    expect(ENV(BROKER, "KAFKA_LOGS_DIRS=/a"), "log.dirs=/bitnami/kafka/data\n");
    expect(ENV(BROKER, "KAFKA_LOGS_DIRS=/a"), "warning: KAFKA_LOGS_DIRS has no effect");
}

static void test_first_voters(void **state)
{
    const char *first =
        "KAFKA_INITIAL_CONTROLLERS=1@a:4:bcaDLZNQRFKAlbDcTnr5Ww, 2@[::1]:4:Xl4ZkqXkQ1iEUzqHZ2tMbg";
    const char *between = "KAFKA_CFG_INTER_BROKER_LISTENER_NAME=USERS";
    expect(ENV(BROKER, between, first, "KAFKA_CFG_NODE_ID=2"), "controller.quorum.voters=1@a:4,2@[::1]:4\n");
    expect_no(ENV(BROKER, between, first, "KAFKA_CFG_NODE_ID=3",
                  "KAFKA_CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=b:4"),
              "controller.quorum.voters");
}

static void test_single_underscores(void **state)
{
    const char *open = "KAFKA_LISTENER_NAME_MY_TLS_SSL_CLIENT_AUTH=none";
    expect(ENV(BROKER, "KAFKA_LISTENER_NAME_MY_TLS_SSL_CLIENT_AUTH=required"),
           "listener.name.my_tls.ssl.client.auth=required\n");
    expect(ENV(BROKER, open),
           "warning: KAFKA_LISTENER_NAME_MY_TLS_SSL_CLIENT_AUTH is read as listener.name.my_tls.");
    expect(ENV(BROKER, ON_TLS "CLIENT_AUTH=required", open),
           "listener.name.my_tls.ssl.client.auth=required\n");
    expect(ENV(BROKER, "KAFKA_LISTENER_NAME_USERS_SCRAM_SHA_512_SASL_JAAS_CONFIG=x"),
           "listener.name.users.scram-sha-512.sasl.jaas.config=x\n");
    expect(ENV("KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,A_SSL:SSL,A:SSL",
               "KAFKA_LISTENER_NAME_A_SSL_CLIENT_AUTH=required"),
           "listener.name.a.ssl.client.auth=required\n");
    expect(ENV(BROKER, "KAFKA_LISTENER_NAME_MY_SSL_CLIENT_AUTH=required"),
           "refused: KAFKA_LISTENER_NAME_MY_SSL_CLIENT_AUTH");
    expect(ENV(BROKER, "KAFKA_LISTENER_NAME_MY_SSL_CLIENT_AUTH=required", "KAFKA_SSL_CLIENT_AUTH=required"),
           "warning: listener.name.my.ssl.client.auth has no effect");
}

/* Keys that Kafka ignores: the broker starts if it is as closed as they say. */
static void test_invented_keys(void **state)
{
    static const char *const claims[] = {"KAFKA_CFG_SASL_ENABLED=true", "KAFKA_SSL_ENABLED=yes",
                                         "KAFKA_TLS_ENABLE=1",
                                         "KAFKA_LISTENER_NAME_USERS_SECURITY_PROTOCOL=SASL_SSL"};
    const char *plain[] = {"KAFKA_LISTENERS=USERS://a:1",
                           "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=USERS:PLAINTEXT"};
    for (size_t i = 0; i < SL_ARRAY_LEN(claims); i++) {
        assert_non_null(strstr(load(ENV(BROKER, claims[i]), true), "has no effect: remove it"));
        expect(ENV(plain[0], plain[1], claims[i]), "refused: ");
        assert_non_null(strstr(outcome, "remove it"));
    }
    expect_no(ENV("KAFKA_SASL_ENABLED=false", "KAFKA_MTLS=false", "KAFKA_TLS_PORT=9093"), "refused");
    expect(ENV("KAFKA_MTLS=true"), "refused: KAFKA_MTLS: mtls: unknown key");
    expect(ENV("KAFKA_REQUIRE_CLIENT_AUTH=true"), "refused: KAFKA_REQUIRE_CLIENT_AUTH");
    assert_non_null(strstr(outcome, "remove it"));
}

static void test_keys_that_restrict_nothing(void **state)
{
    static const char *const harmless[] = {"KAFKA_ALLOW_PLAINTEXT_LISTENER=yes",
                                           "KAFKA_CFG_ALLOW_PLAINTEXT_LISTENER=\"YES\"",
                                           "KAFKA_ALLOW_PLAINTEXT_LISTENERS=true",
                                           "KAFKA_ALLOW_EVERYONE_IF_NO_ACL=true",
                                           "KAFKA_ACL_ENABLED=false",
                                           "KAFKA_ENABLE_SASL=no",
                                           "KAFKA_USE_SSL=0"};
    static const char *const restricting[] = {"KAFKA_ALLOW_PLAINTEXT_LISTENER=no",
                                              "KAFKA_ALLOW_PLAINTEXT_LISTENER=INTERNAL",
                                              "KAFKA_ALLOW_SSL_ONLY=true",
                                              "KAFKA_ALLOW_PLAINTEXT_LISTENER_LOCAL_ONLY=yes",
                                              "KAFKA_ACL_ENABLED=true",
                                              "KAFKA_PLAINTEXT_LISTENER_ENABLED=false",
                                              "KAFKA_SASL_PLAIN_ENABLED=false",
                                              "KAFKA_DISABLE_SSL=false"};
    for (size_t i = 0; i < SL_ARRAY_LEN(harmless); i++) {
        expect_no(ENV(harmless[i]), "refused");
        assert_non_null(strstr(outcome, "unknown key, which has no effect"));
    }
    for (size_t i = 0; i < SL_ARRAY_LEN(restricting); i++)
        expect(ENV(restricting[i]), "refused: ");
}

/* The broker listens as advertised, on every address. That may be wider than the key says only where clients authenticate. */
static void test_mistyped_listeners(void **state)
{
    static const struct {
        const char *typed, *protocol;
        bool starts;
    } cases[] = {{"IN://a:1,OUT://localhost:2", "SASL_PLAINTEXT", true},
                 {"IN://a:1,OUT://localhost:2", "PLAINTEXT", false},
                 {"in://:1, OUT://0.0.0.0:2", "PLAINTEXT", true},
                 {"IN://:1,OUT://localhost:2", "SSL", false},
                 {"IN://:1", "SASL_PLAINTEXT", false},
                 {"IN://:1,OUT://:22", "SASL_PLAINTEXT", false},
                 {"IN://", "PLAINTEXT", false}};
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        char typed[100], map[100];
        snprintf(typed, sizeof(typed), "KAFKA_LISTENER=%s", cases[i].typed);
        snprintf(map, sizeof(map), "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=IN:%s,OUT:%s", cases[i].protocol,
                 cases[i].protocol);
        expect(ENV(typed, map, "KAFKA_ADVERTISED_LISTENERS=IN://a:1,OUT://localhost:2",
                   "KAFKA_INTER_BROKER_LISTENER_NAME=IN"),
               cases[i].starts ? "warning: KAFKA_LISTENER: listener is not"
                               : "refused: KAFKA_LISTENER: listener is not");
        assert_non_null(strstr(outcome, "did you mean listeners?"));
    }
}

static void test_expected_scope(void **state)
{
    const char *scope = "KAFKA_SASL_OAUTHBEARER_EXPECTED_SCOPE=write",
               *refused = "refused: KAFKA_SASL_OAUTHBEARER_EXPECTED_SCOPE";
    expect(ENV(BROKER, scope), "warning: KAFKA_SASL_OAUTHBEARER_EXPECTED_SCOPE");
    expect(ENV(BROKER, scope, "KAFKA_SASL_OAUTHBEARER_JWKS_ENDPOINT_URL=file:keys"), refused);
    expect(ENV(BROKER, scope,
               "KAFKA_LISTENER_NAME_USERS_OAUTHBEARER_SASL_OAUTHBEARER_JWKS_ENDPOINT_URL=file:keys"),
           refused);
}

// NOLINTEND(bugprone-suspicious-missing-comma)

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {TEST(test_every_row),          TEST(test_windows_line_ends),
                                       TEST(test_values_from_files),  TEST(test_client_certificates),
                                       TEST(test_mounted_directory),  TEST(test_older_names),
                                       TEST(test_first_voters),       TEST(test_single_underscores),
                                       TEST(test_invented_keys),      TEST(test_keys_that_restrict_nothing),
                                       TEST(test_mistyped_listeners), TEST(test_expected_scope)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
