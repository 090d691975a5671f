/* Some settings are accepted although the broker cannot do what they ask for, and an operator may rely on
 * them. Startup, a dynamic change and `sluice doctor` all warn with these texts. Keys are named as text: the
 * lint takes an id for an effect. */
#include "engine/config/config_groups.h"
#include "engine/config/config_private.h"
#include "engine/config/config_start.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define TEXT_OF_(x) #x
#define TEXT_OF(x)  TEXT_OF_(x)

#define NO_REPORTERS                                                                                         \
    "Java metric reporters do not run, so JMX and tools such as Cruise Control get no metrics; use "         \
    "sluice.metrics.listener"
#define NO_POLICY                                                                                            \
    "Java policies do not run, so only Kafka's controllers can enforce this one; use ACLs and guard rails"
#define NO_DEFAULT_QUOTA                                                                                     \
    "this default quota of Kafka 2 is not enforced; set a default client quota with kafka-configs"

static const struct {
    const char *key;
    const char *harmless; /* besides the empty value */
    const char *lost;
} unsupported[] = {
    {"alter.config.policy.class.name", "", NO_POLICY},
    {"client.quota.callback.class", "",
     "Java quota callbacks do not run, so only the quotas set with kafka-configs are enforced"},
    {"control.plane.listener.name", "",
     "controller requests do not use this listener; see controller.listener.names"},
    {"create.topic.policy.class.name", "", NO_POLICY},
    {"group.share.dlq.manager.class.name", "org.apache.kafka.server.share.dlq.DefaultShareGroupDLQManager",
     "Java plugins do not run, so the broker itself writes to dead-letter topics"},
    {"group.streams.topology.description.plugin.class", "",
     "Java plugins do not run, so descriptions of the topologies of streams groups are not stored"},
    {"kafka.metrics.reporters", "", NO_REPORTERS},
    {"metric.reporters", "", NO_REPORTERS},
    {"quota.consumer.default", "9223372036854775807", NO_DEFAULT_QUOTA},
    {"quota.producer.default", "9223372036854775807", NO_DEFAULT_QUOTA},
    {"security.providers", "", "Java security providers do not run; TLS uses OpenSSL"},
    {"transaction.partition.verification.enable", "true",
     "verification stays on, so a transactional produce to a partition that was not added to the transaction "
     "fails"},
    {"transaction.two.phase.commit.enable", "false", "two-phase commit is not supported"},
};

const char *config_unsupported(const char *key, const char *value)
{
    if (!value || !*value)
        return NULL;
    if (!strcmp(key, "message.max.bytes") && strtoll(value, NULL, 10) > CFG_BATCH_BYTES_MAX)
        return "batches above " TEXT_OF(CFG_BATCH_BYTES_MAX) " bytes are still rejected";
    for (size_t i = 0; i < SL_ARRAY_LEN(unsupported); i++)
        if (!strcmp(key, unsupported[i].key))
            return strcasecmp(value, unsupported[i].harmless) != 0 ? unsupported[i].lost : NULL;
    return config_groups_unsupported(key, value);
}

const char *config_unsupported_dynamic(const char *key, const char *value)
{
    static const char at_startup[] =
        "config.providers|principal.builder.class|sasl.mechanism.inter.broker.protocol";
    const char *base = config_base_key(key);
    int k = cfg_key_find(base);
    bool static_for_listener =
        base != key && k >= 0 && cfg_rows[k].spec.meaning == CFG_USED && cfg_rows[k].update == CFG_READ_ONLY;
    if (static_for_listener || config_word_in(at_startup, base, false, NULL))
        return "a dynamic value has no effect; set it in the configuration file and restart the broker";
    return config_unsupported(key, value);
}

const char *config_single_replica(const char *key, const char *value)
{
    static const char keys[] =
        "default.replication.factor|min.insync.replicas|offsets.topic.replication.factor|"
        "transaction.state.log.replication.factor|transaction.state.log.min.isr|"
        "share.coordinator.state.topic.replication.factor|share.coordinator.state.topic.min.isr";
    if (!value || strtoll(value, NULL, 10) <= 1 || !config_word_in(keys, key, false, NULL))
        return NULL;
    return "counts as 1 on a standalone broker, which keeps and acknowledges a single replica; set it to 1, "
           "or form a cluster";
}
