// See registry.h. Producers wait for the registry, so its thread keeps the broker's priority, unlike the console's.
#include "tools/sluiced/registry.h"

#include <string.h>
#include <strings.h>

#include "engine/base/limit_gauges.h"
#include "engine/base/log.h"
#include "engine/config/memory_plan.h"
#include "net/tls/https.h"
#include "tools/registry/server.h"
#include "tools/sluiced/reach.h"
#include "tools/sluiced/side.h"

static struct {
    struct registry_server_config config;
    struct reach users, broker;
    struct registry_server *server;
    struct https *https;
    struct side *side;
    char err[1024];
} the;

// ---- the registry's thread -------------------------------------------------------------------------------------------
static void open_fiber(void *arg)
{
    the.server = registry_server_open(reactor_current(), &the.config, the.err, sizeof(the.err));
}

static void start_fiber(void *arg)
{
    registry_server_start(the.server);
}

static void close_fiber(void *arg)
{
    registry_server_close(the.server);
}

// ---- the main thread -------------------------------------------------------------------------------------------------
// The topic is replicated as the offsets are. With ZooKeeper it is not known yet whether this broker is alone.
static int16_t replicas_of(const struct config *cfg)
{
    if (cfg_uses_zookeeper(cfg))
        return 0;
    return (int16_t)(cfg_clustered(cfg) ? cfg_int(cfg, CFG_OFFSETS_TOPIC_REPLICATION_FACTOR) : 1);
}

static struct client_config client_of(const struct reach *way)
{
    return (struct client_config){
        .brokers = way->brokers, .home = way->home, .id = "sluice-registry", .security = way->security};
}

static bool find_cluster(const struct config *cfg)
{
    char why[700];
    bool has_file = *cfg_str(cfg, CFG_SLUICE_REGISTRY_CLIENT_CONFIG);
    // Without a listener for users, as with Kerberos alone, nobody can sign in; anonymous access may still be configured.
    if (reach_for_users(cfg, CFG_SLUICE_REGISTRY_CLIENT_CONFIG, &the.users, the.err, sizeof(the.err)))
        the.config.logins = client_of(&the.users);
    else if (has_file)
        return false;
    the.config.mechanisms = the.users.mechanisms;
    if (has_file ? link_security_finish(the.users.security, why, sizeof(why))
                 : !reach_as_broker(cfg, &the.broker, why, sizeof(why)))
        return !sl_fail(the.err, sizeof(the.err), -1,
                        "%s; the registry's own credentials go into sluice.registry.client.config", why);
    the.config.client = client_of(has_file ? &the.users : &the.broker);
    return true;
}

static bool start_thread(const struct config *cfg)
{
    if (cfg_bool(cfg, CFG_SLUICE_REGISTRY_SSL_ENABLE) &&
        !(the.https = https_load(cfg, "REGISTRY", the.err, sizeof(the.err))))
        return false;
    the.config.tls = https_source(the.https);
    the.side = side_start(cfg, "registry", the.err, sizeof(the.err));
    if (the.side)
        side_call(the.side, open_fiber, NULL);
    return the.server;
}

bool daemon_registry_open(const struct config *cfg)
{
    bool authorizer = *cfg_str(cfg, CFG_AUTHORIZER_CLASS_NAME);
    the.config = (struct registry_server_config){
        .listen = cfg_str(cfg, CFG_SLUICE_REGISTRY_LISTENER),
        .topic = cfg_str(cfg, CFG_SLUICE_REGISTRY_TOPIC),
        .replicas = replicas_of(cfg),
        .compatibility = cfg_str(cfg, CFG_SLUICE_REGISTRY_COMPATIBILITY),
        .memory = memory_plan_of(cfg).registry,
        .anonymous = cfg_str(cfg, CFG_SLUICE_REGISTRY_ANONYMOUS),
        .report = limit_gauge_set_schemas,
        .guarded = authorizer || reach_authenticates_clients(cfg),
        .no_authorizer = !authorizer && !*cfg_str(cfg, CFG_SLUICE_REGISTRY_CLIENT_CONFIG),
        .plaintext_passwords = cfg_bool(cfg, CFG_SLUICE_REGISTRY_PLAINTEXT_PASSWORDS)};
    if (!*the.config.listen || (find_cluster(cfg) && start_thread(cfg)))
        return true;
    sl_log_plain("sluiced: sluice.registry.listener: %s", the.err);
    return false;
}

void daemon_registry_start(void)
{
    if (the.server)
        side_call(the.side, start_fiber, NULL);
}

void daemon_registry_close(void)
{
    if (the.server)
        side_call(the.side, close_fiber, NULL);
    if (the.side)
        side_stop(the.side);
    https_free(the.https);
    link_security_free(the.users.security);
    link_security_free(the.broker.security);
}
