/* See config_env_private.h. docs/CONTAINERS.md, "Settings from the environment", lists these for users. */
#include "engine/config/config_env_private.h"

#include <string.h>

#define IGNORED(name, flags)                                                                                 \
    {                                                                                                        \
        name, ENV_IGNORED, flags, NULL, 0                                                                    \
    }
#define HELD(name, flags, slot)                                                                              \
    {                                                                                                        \
        name, ENV_HELD, flags, NULL, slot                                                                    \
    }
#define ROW(name, action, flags, text)                                                                       \
    {                                                                                                        \
        name, action, flags, text, 0                                                                         \
    }

#define NO_ZOOKEEPER_SECURITY                                                                                \
    "the ZooKeeper connection has no TLS or SASL; restrict it by the network, or use KRaft"
#define NO_HOST "no image reads it; set KAFKA_ADVERTISED_LISTENERS"

// clang-format off
const struct env_variable env_variables[] = {
    /* The JVM and its logging. */
    ROW("KAFKA_OPTS", ENV_JAVA_OPTIONS, ENV_RESTRICTS | ENV_NEUTRAL | ENV_AS_KEY, "sluice.jaas.file"),
    ROW("EXTRA_ARGS", ENV_JAVA_OPTIONS, ENV_RESTRICTS | ENV_NEUTRAL, "sluice.jaas.file"),
    ROW("JAVA_TOOL_OPTIONS", ENV_JAVA_OPTIONS, ENV_RESTRICTS | ENV_NEUTRAL, "sluice.jaas.file"),
    IGNORED("KAFKA_GC_LOG_OPTS", ENV_NEUTRAL),
    IGNORED("KAFKA_HEAP_OPTS", ENV_NEUTRAL),
    IGNORED("KAFKA_JMX_*", ENV_NEUTRAL),
    IGNORED("KAFKA_JVM_PERFORMANCE_OPTS", ENV_NEUTRAL),
    IGNORED("KAFKA_JVM_OPTS", 0),
    IGNORED("KAFKA_LOG4J_*", ENV_NEUTRAL),
    IGNORED("KAFKA_TOOLS_LOG4J_LOGLEVEL", ENV_NEUTRAL),

    /* The layout of the images, and steps of their scripts that the broker does not need. */
    IGNORED("BITNAMI_DEBUG", ENV_BITNAMI | ENV_NEUTRAL),
    IGNORED("KAFKA_BASE_DIR", 0),
    IGNORED("KAFKA_CERTS_DIR", 0),
    IGNORED("KAFKA_CONF_DIR", 0),
    IGNORED("KAFKA_CONF_FILE", 0),
    IGNORED("KAFKA_DAEMON_GROUP", 0),
    IGNORED("KAFKA_DAEMON_USER", 0),
    IGNORED("KAFKA_ENABLE_KRAFT", ENV_BITNAMI | ENV_NEUTRAL),
    IGNORED("KAFKA_HOME", ENV_NEUTRAL),
    IGNORED("KAFKA_INITSCRIPTS_DIR", 0),
    IGNORED("KAFKA_SKIP_KRAFT_STORAGE_INIT", ENV_NEUTRAL),
    IGNORED("KAFKA_VERSION", ENV_NEUTRAL),
    IGNORED("KAFKA_VOLUME_DIR", 0),
    ROW("KAFKA_DATA_DIR", ENV_WARNED, 0, "the data directory is KAFKA_LOG_DIRS"),
    ROW("KAFKA_DATA_DIRS", ENV_WARNED, 0, "the data directory is KAFKA_LOG_DIRS"),
    ROW("KAFKA_ADVERTISED_HOST", ENV_WARNED, 0, NO_HOST),
    ROW("KAFKA_HOST", ENV_WARNED, 0, NO_HOST),
    HELD("KAFKA_CREATE_TOPICS", 0, ENV_TOPICS),
    HELD("KAFKA_CREATE_TOPICS_SEPARATOR", 0, ENV_TOPICS_SEPARATOR),
    ROW("KAFKA_REST_*", ENV_WARNED, 0, "there is no REST proxy; run it in a container of its own"),

    /* Bitnami's image writes these into producer.properties and consumer.properties. */
    IGNORED("KAFKA_CFG_MAX_PARTITION_FETCH_BYTES", 0),
    IGNORED("KAFKA_CFG_MAX_REQUEST_SIZE", 0),
    IGNORED("KAFKA_CLIENT_LISTENER", 0),
    IGNORED("KAFKA_CLIENT_LISTENER_NAME", ENV_NEUTRAL),
    IGNORED("KAFKA_CLIENT_SASL_MECHANISM", 0),
    IGNORED("KAFKA_CLIENT_SASL_MECHANISMS", 0),

    /* The node and its cluster. */
    ROW("CLUSTER_ID", ENV_KEY, ENV_NEUTRAL | ENV_AS_KEY, "sluice.cluster.id"),
    ROW("KAFKA_CLUSTER_ID", ENV_KEY, ENV_NEUTRAL | ENV_AS_KEY, "sluice.cluster.id"),
    ROW("KAFKA_KRAFT_CLUSTER_ID", ENV_KEY, ENV_BITNAMI | ENV_NEUTRAL | ENV_AS_KEY, "sluice.cluster.id"),
    HELD("KAFKA_INITIAL_CONTROLLERS", ENV_BITNAMI, ENV_INITIAL_CONTROLLERS),
    ROW("BROKER_ID_COMMAND", ENV_COMMAND, ENV_NEUTRAL, "node.id"),
    ROW("KAFKA_BROKER_ID_COMMAND", ENV_COMMAND, 0, "node.id"),
    ROW("KAFKA_NODE_ID_COMMAND", ENV_COMMAND, 0, "node.id"),
    ROW("KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND", ENV_COMMAND, 0, "controller.quorum.voters"),

    /* Bitnami's directories, and its older names for keys. */
    HELD("KAFKA_MOUNTED_CONF_DIR", ENV_BITNAMI, ENV_MOUNTED_CONFIG),
    HELD("KAFKA_LOGS_DIRS", ENV_ONLY_BITNAMI, ENV_LOG_DIRS),
    ROW("KAFKA_MAX_MESSAGE_BYTES", ENV_KEY, ENV_ONLY_BITNAMI, "message.max.bytes"),
    ROW("KAFKA_SEGMENT_BYTES", ENV_KEY, ENV_ONLY_BITNAMI, "log.segment.bytes"),
    ROW("KAFKA_ZOOKEEPER_CONNECT_TIMEOUT_MS", ENV_KEY, ENV_ONLY_BITNAMI, "zookeeper.connection.timeout.ms"),

    /* TLS in the images of Apache and Confluent. */
    ROW("KAFKA_SSL_KEYSTORE_FILENAME", ENV_SECRET_PATH, ENV_NEUTRAL | ENV_AS_KEY, "ssl.keystore.location"),
    ROW("KAFKA_SSL_KEYSTORE_CREDENTIALS", ENV_SECRET_TEXT, ENV_NEUTRAL | ENV_AS_KEY, "ssl.keystore.password"),
    ROW("KAFKA_SSL_KEY_CREDENTIALS", ENV_SECRET_TEXT, ENV_NEUTRAL | ENV_AS_KEY, "ssl.key.password"),
    ROW("KAFKA_SSL_TRUSTSTORE_FILENAME", ENV_SECRET_PATH, ENV_RESTRICTS | ENV_NEUTRAL | ENV_AS_KEY, "ssl.truststore.location"),
    ROW("KAFKA_SSL_TRUSTSTORE_CREDENTIALS", ENV_SECRET_TEXT, ENV_NEUTRAL | ENV_AS_KEY, "ssl.truststore.password"),
    ROW("KAFKA_LISTENER_NAME_*_SSL_KEYSTORE_FILENAME", ENV_SECRET_PATH, 0, "listener.name.*.ssl.keystore.location"),
    ROW("KAFKA_LISTENER_NAME_*_SSL_KEYSTORE_CREDENTIALS", ENV_SECRET_TEXT, 0, "listener.name.*.ssl.keystore.password"),
    ROW("KAFKA_LISTENER_NAME_*_SSL_KEY_CREDENTIALS", ENV_SECRET_TEXT, 0, "listener.name.*.ssl.key.password"),
    ROW("KAFKA_LISTENER_NAME_*_SSL_TRUSTSTORE_FILENAME", ENV_SECRET_PATH, ENV_RESTRICTS, "listener.name.*.ssl.truststore.location"),
    ROW("KAFKA_LISTENER_NAME_*_SSL_TRUSTSTORE_CREDENTIALS", ENV_SECRET_TEXT, 0, "listener.name.*.ssl.truststore.password"),

    /* TLS in Bitnami's image: config_env_tls.c. */
    HELD("ALLOW_PLAINTEXT_LISTENER", ENV_RESTRICTS | ENV_BITNAMI | ENV_NEUTRAL, ENV_ALLOW_PLAINTEXT),
    HELD("KAFKA_CERTIFICATE_PASSWORD", ENV_BITNAMI, ENV_TLS_PASSWORD),
    HELD("KAFKA_TLS_TYPE", ENV_BITNAMI, ENV_TLS_TYPE),
    HELD("KAFKA_CFG_TLS_TYPE", ENV_ONLY_BITNAMI, ENV_TLS_TYPE),
    HELD("KAFKA_TLS_TRUSTSTORE_FILE", ENV_RESTRICTS | ENV_BITNAMI, ENV_TLS_TRUSTSTORE),
    ROW("KAFKA_TLS_CLIENT_AUTH", ENV_CLIENT_AUTH, ENV_RESTRICTS | ENV_BITNAMI, "ssl.client.auth"),
    ROW("KAFKA_CFG_TLS_CLIENT_AUTH", ENV_CLIENT_AUTH, ENV_RESTRICTS, "ssl.client.auth"),
    ROW("KAFKA_TLS_*_CLIENT_AUTH", ENV_CLIENT_AUTH, ENV_RESTRICTS | ENV_BITNAMI, "listener.name.*.ssl.client.auth"),

    /* SASL users in Bitnami's image: config_env_logins.c. */
    HELD("KAFKA_CLIENT_USERS", ENV_RESTRICTS | ENV_BITNAMI | ENV_NEUTRAL, ENV_CLIENT_USERS),
    HELD("KAFKA_CLIENT_PASSWORDS", ENV_RESTRICTS | ENV_NEUTRAL, ENV_CLIENT_PASSWORDS),
    HELD("KAFKA_INTER_BROKER_USER", ENV_RESTRICTS | ENV_NEUTRAL, ENV_BROKER_USER),
    HELD("KAFKA_INTER_BROKER_PASSWORD", ENV_RESTRICTS | ENV_NEUTRAL, ENV_BROKER_PASSWORD),
    HELD("KAFKA_CONTROLLER_USER", ENV_RESTRICTS | ENV_NEUTRAL, ENV_CONTROLLER_USER),
    HELD("KAFKA_CONTROLLER_PASSWORD", ENV_RESTRICTS | ENV_NEUTRAL, ENV_CONTROLLER_PASSWORD),
    HELD("KAFKA_BROKER_USER", ENV_RESTRICTS | ENV_ONLY_BITNAMI, ENV_OLD_CLIENT_USERS),
    HELD("KAFKA_BROKER_PASSWORD", ENV_RESTRICTS | ENV_ONLY_BITNAMI, ENV_OLD_CLIENT_PASSWORDS),

    /* ZooKeeper in Bitnami's image. */
    ROW("KAFKA_ZOOKEEPER_PROTOCOL", ENV_ZOOKEEPER, ENV_RESTRICTS, "zookeeper.ssl.client.enable"),
    ROW("KAFKA_ZOOKEEPER_USER", ENV_WARNED, 0, NO_ZOOKEEPER_SECURITY),
    ROW("KAFKA_ZOOKEEPER_PASSWORD", ENV_WARNED, 0, NO_ZOOKEEPER_SECURITY),
    ROW("KAFKA_ZOOKEEPER_TLS_*", ENV_WARNED, 0, NO_ZOOKEEPER_SECURITY),
};
// clang-format on

const size_t env_variable_count = SL_ARRAY_LEN(env_variables);

static bool matches(const char *pattern, const char *name)
{
    const char *star = strchr(pattern, '*');
    if (!star)
        return strcmp(pattern, name) == 0;
    size_t before = (size_t)(star - pattern), after = strlen(star + 1), n = strlen(name);
    return n > before + after && strncmp(pattern, name, before) == 0 &&
           strcmp(star + 1, name + n - after) == 0;
}

const struct env_variable *env_variable_find(const char *name)
{
    for (size_t i = 0; i < env_variable_count; i++)
        if (matches(env_variables[i].name, name))
            return &env_variables[i];
    return NULL;
}
