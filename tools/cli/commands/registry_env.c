// This file reads the SCHEMA_REGISTRY_ variables that compose files set for Confluent's image.
#include <ctype.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "engine/base/must.h"
#include "engine/http/client.h"
#include "net/httpd/head.h"
#include "tools/cli/commands/registry.h"

#define PREFIX "SCHEMA_REGISTRY_"
#define STORE  "KAFKASTORE_"
enum { PROBE_MS = 3000 };

static const char *variable(const char *name)
{
    const char *value = getenv(name);
    return value && *value ? value : NULL;
}

static bool begins(const char *text, const char *prefix)
{
    return !strncmp(text, prefix, strlen(prefix));
}

// A broker's container may share a file of variables with a registry's.
bool registry_env_is_alone(void)
{
    static const char *const of_broker[] = {"KAFKA_LISTENERS", "KAFKA_ADVERTISED_LISTENERS",
                                            "KAFKA_CFG_LISTENERS", "KAFKA_CFG_ADVERTISED_LISTENERS"};
    for (size_t i = 0; i < SL_ARRAY_LEN(of_broker); i++)
        if (variable(of_broker[i]))
            return false;
    return variable(PREFIX STORE "BOOTSTRAP_SERVERS");
}

// Of several listeners the first counts.
static void read_listener(struct cli *c, struct registry_env *out)
{
    const char *url = variable(PREFIX "LISTENERS"), *rest = url ? strstr(url, "://") : NULL;
    const char *address = rest ? rest + 3 : url ? url : ":8081";
    out->listen = must_have(arena_strndup(&c->arena, address, strcspn(address, ",/ ")));
    out->https = url && strcasestr(url, "https://") == url;
}

// An address may have its protocol in front, as in PLAINTEXT://kafka:29092.
static const char *read_brokers(struct cli *c, const char *list)
{
    char *brokers = must_array(&c->arena, strlen(list) + 1, 1), *to = brokers;
    for (const char *from = list + strspn(list, ", "); *from; from += strspn(from, ", ")) {
        size_t n = strcspn(from, ", ");
        const char *mark = memmem(from, n, "://", 3), *address = mark ? mark + 3 : from;
        if (mark && !variable(PREFIX STORE "SECURITY_PROTOCOL"))
            link_security_set(c->security, "security.protocol",
                              must_have(arena_strndup(&c->arena, from, (size_t)(mark - from))));
        if (to > brokers)
            *to++ = ',';
        from += n;
        to = mempcpy(to, address, (size_t)(from - address));
    }
    return brokers;
}

static void set_client_setting(struct cli *c, const char *name, size_t n, const char *value)
{
    char *key = must_have(arena_strndup(&c->arena, name, n));
    for (char *p = key; *p; p++)
        *p = *p == '_' ? '.' : (char)tolower((uint8_t)*p);
    link_security_set(c->security, key, value);
}

// These are read elsewhere, or concern only Java or a leader, which this registry does not have. Kubernetes sets the last two.
static bool needs_no_warning(const char *name)
{
    static const char *const known[] = {"LISTENERS=",
                                        STORE "BOOTSTRAP_SERVERS=",
                                        STORE "TOPIC=",
                                        STORE "TOPIC_REPLICATION_FACTOR=",
                                        "SCHEMA_COMPATIBILITY_LEVEL=",
                                        "AVRO_COMPATIBILITY_LEVEL=",
                                        "HOST_NAME=",
                                        "DEBUG=",
                                        "LOG4J_",
                                        "HEAP_OPTS=",
                                        "JMX_",
                                        "PORT",
                                        "SERVICE_"};
    for (size_t i = 0; i < SL_ARRAY_LEN(known); i++)
        if (begins(name, known[i]))
            return true;
    return false;
}

static bool read_other(struct cli *c, const char *name, struct registry_env *out)
{
    size_t n = strcspn(name, "=");
    const char *value = name + n + (name[n] != 0);
    bool on = *value && strcasecmp(value, "none") != 0 && strcasecmp(value, "false") != 0;
    if (begins(name, STORE "SECURITY_") || begins(name, STORE "SASL_") || begins(name, STORE "SSL_"))
        set_client_setting(c, name + strlen(STORE), n - strlen(STORE), value);
    else if (begins(name, "AUTHENTICATION_METHOD="))
        out->authenticates = on;
    else if (begins(name, "SSL_CLIENT_AUTH") && on)
        return !cli_error(c,
                          PREFIX "%.*s: `sluice registry serve` does not check client certificates; use the "
                                 "cluster's users, or a broker's "
                                 "sluice.registry.listener",
                          (int)n, name);
    else if (!needs_no_warning(name))
        cli_warn(PREFIX "%.*s is not supported, and has no effect", (int)n, name);
    return true;
}

bool registry_env_read(struct cli *c, struct registry_env *out)
{
    const char *level = variable(PREFIX "SCHEMA_COMPATIBILITY_LEVEL");
    *out =
        (struct registry_env){.topic = variable(PREFIX STORE "TOPIC"),
                              .replicas = variable(PREFIX STORE "TOPIC_REPLICATION_FACTOR"),
                              .compatibility = level ? level : variable(PREFIX "AVRO_COMPATIBILITY_LEVEL")};
    if (!variable(PREFIX STORE "BOOTSTRAP_SERVERS"))
        return !cli_error(c, "--from-env needs " PREFIX STORE "BOOTSTRAP_SERVERS");
    read_listener(c, out);
    c->brokers = read_brokers(c, variable(PREFIX STORE "BOOTSTRAP_SERVERS"));
    for (char **e = environ; *e; e++)
        if (begins(*e, PREFIX) && !read_other(c, *e + strlen(PREFIX), out))
            return false;
    return true;
}

// The certificate of an HTTPS port is not for this address, and the port refuses plain HTTP: a response of any kind has to do there.
bool registry_env_is_ready(struct cli *c, char *err, size_t cap)
{
    char host[256], url[300];
    uint16_t port;
    struct registry_env env;
    struct sbuf body = {0};
    read_listener(c, &env);
    if (!httpd_address(env.listen, host, &port) || !port)
        return !sl_fail(err, cap, -1, PREFIX "LISTENERS: %s must be host:port", env.listen);
    bool any = !*host || !strcmp(host, "0.0.0.0") || !strcmp(host, "::");
    (void)snprintf(url, sizeof(url),
                   strchr(host, ':') && !any ? "http://[%s]:%u/readyz" : "http://%s:%u/readyz",
                   any ? "127.0.0.1" : host, port);
    int status = http_send(
        &(struct http_request){
            .url = url, .response_max = 4096, .connect_ms = PROBE_MS, .total_ms = PROBE_MS, .proxy = ""},
        &body, err, cap);
    if (status > 0)
        (void)snprintf(err, cap, "%s", sbuf_cstr(&body));
    sbuf_free(&body);
    return status == 200 || (env.https && status > 0);
}
