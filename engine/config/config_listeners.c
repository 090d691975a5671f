/* Listeners and the controller quorum: what their keys say, alone and together. */
#include "engine/config/config_private.h"
#include "engine/config/controller_listeners.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

static const char protocol_words[] = "PLAINTEXT|SSL|SASL_PLAINTEXT|SASL_SSL";

/* Which protocol each listener name speaks. */
struct protocol_map {
    size_t count;
    struct {
        char name[64];
        enum cfg_protocol protocol;
    } at[CFG_LISTENERS_MAX];
};

static void copy_upper(char *to, const char *from, size_t len)
{
    for (size_t i = 0; i < len; i++)
        to[i] = (char)toupper((unsigned char)from[i]);
    to[len] = '\0';
}

/* One NAME:PROTOCOL, blanks around allowed. */
static bool map_add(struct protocol_map *m, const char *p, size_t len)
{
    while (len > 0 && isspace((unsigned char)*p))
        p++, len--;
    while (len > 0 && isspace((unsigned char)p[len - 1]))
        len--;
    const char *colon = memchr(p, ':', len);
    size_t name_len = colon ? (size_t)(colon - p) : 0;
    size_t word_len = colon ? len - name_len - 1 : 0;
    char word[32];
    size_t index;
    if (name_len == 0 || name_len >= sizeof(m->at[0].name) || word_len >= sizeof(word) ||
        m->count == CFG_LISTENERS_MAX)
        return false;
    copy_upper(word, colon + 1, word_len);
    if (!config_word_in(protocol_words, word, false, &index))
        return false;
    copy_upper(m->at[m->count].name, p, name_len);
    m->at[m->count++].protocol = (enum cfg_protocol)index;
    return true;
}

static int map_find(const struct protocol_map *m, const char *name)
{
    for (size_t i = 0; i < m->count; i++) {
        if (strcmp(m->at[i].name, name) == 0)
            return (int)m->at[i].protocol;
    }
    return -ENOENT;
}

static bool is_controller_name(const struct config *c, const char *name)
{
    const struct cfg_list *l = &c->values[CFG_CONTROLLER_LISTENER_NAMES].list;
    for (size_t i = 0; i < l->count; i++) {
        if (strcasecmp(l->items[i], name) == 0)
            return true;
    }
    return false;
}

static int read_map(const struct config *c, struct protocol_map *m, char *err, size_t err_len)
{
    const struct cfg_value *v = &c->values[CFG_LISTENER_SECURITY_PROTOCOL_MAP];
    for (const char *p = v->text; *p;) {
        size_t len = strcspn(p, ",");
        if (!map_add(m, p, len))
            return config_fail(
                err, err_len,
                "listener.security.protocol.map=%s: must be NAME:PROTOCOL,..., with PROTOCOL one of "
                "PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL",
                v->text);
        p += len + (p[len] == ',');
    }
    /* As upstream: controller listeners speak PLAINTEXT unless the map was written by hand. */
    const struct cfg_list *names = &c->values[CFG_CONTROLLER_LISTENER_NAMES].list;
    for (size_t i = 0; v->from == CFG_FROM_DEFAULT && i < names->count && m->count < CFG_LISTENERS_MAX; i++) {
        size_t len = strlen(names->items[i]);
        if (len < sizeof(m->at[0].name)) {
            copy_upper(m->at[m->count].name, names->items[i], len);
            m->at[m->count++].protocol = CFG_PLAINTEXT;
        }
    }
    return 0;
}

/* host:port with the host perhaps in brackets, up to `max` bytes of host. */
static bool parse_host_port(const char *p, char *host, size_t max, uint16_t *port)
{
    const char *h = p, *colon = strrchr(p, ':');
    if (!colon)
        return false;
    size_t len = (size_t)(colon - p);
    if (*p == '[') {
        if (len < 2 || p[len - 1] != ']')
            return false;
        h++;
        len -= 2;
    } else if (memchr(p, ':', len)) {
        return false;
    }
    size_t digits = strspn(colon + 1, "0123456789");
    unsigned long n = strtoul(colon + 1, NULL, 10);
    if (len >= max || digits == 0 || digits > 5 || colon[1 + digits] != '\0' || n > UINT16_MAX)
        return false;
    memcpy(host, h, len);
    host[len] = '\0';
    *port = (uint16_t)n;
    return true;
}

static int parse_listener(const struct config *c, enum cfg_key key, const char *item,
                          const struct protocol_map *m, struct cfg_listener *out, char *err, size_t err_len)
{
    const char *k = cfg_rows[key].spec.name;
    const char *sep = strstr(item, "://");
    size_t name_len = sep ? (size_t)(sep - item) : 0;
    memset(out, 0, sizeof(*out));
    if (name_len == 0 || name_len >= sizeof(out->name) ||
        !parse_host_port(sep + 3, out->host, sizeof(out->host), &out->port))
        return config_fail(err, err_len, "%s=%s: must be NAME://host:port%s", k, item,
                           config_is_quoted(item) ? ", without quotes" : "");
    copy_upper(out->name, item, name_len);
    int protocol = map_find(m, out->name);
    if (protocol < 0)
        return config_fail(err, err_len, "%s=%s: listener.security.protocol.map has no protocol for %s", k,
                           item, out->name);
    out->protocol = (enum cfg_protocol)protocol;
    out->controller = is_controller_name(c, out->name);
    return 0;
}

static bool is_any_address(const char *host)
{
    return *host == '\0' || strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
}

static const struct cfg_listener *find_listener(const struct cfg_listener *l, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++) {
        if (strcasecmp(l[i].name, name) == 0)
            return &l[i];
    }
    return NULL;
}

const char *cfg_client_auth(const struct config *c, const struct cfg_listener *l)
{
    c = c->below ? c->below : c;
    const char *text = config_listener_text(c, l->name, CFG_SSL_CLIENT_AUTH);
    bool bare = text == c->values[CFG_SSL_CLIENT_AUTH].text;
    return !text || (bare && l->protocol == CFG_SASL_SSL) ? "none" : text;
}

static void note_client_auth(struct config *c, const struct cfg_listener *x)
{
    const char *text = config_listener_text(c, x->name, CFG_SSL_CLIENT_AUTH);
    if (text && strcmp(text, cfg_client_auth(c, x)) != 0)
        config_note(c, true,
                    "listener %s asks for no certificates: with SASL_SSL only "
                    "listener.name.NAME.ssl.client.auth counts",
                    x->name);
}

static int read_listeners(struct config *c, const struct protocol_map *m, char *err, size_t err_len)
{
    const struct cfg_list *l = &c->values[CFG_LISTENERS].list;
    size_t brokers = 0;
    if (l->count > CFG_LISTENERS_MAX)
        return config_fail(err, err_len, "listeners: must be at most %d", CFG_LISTENERS_MAX);
    for (size_t i = 0; i < l->count; i++) {
        struct cfg_listener x;
        int rc = parse_listener(c, CFG_LISTENERS, l->items[i], m, &x, err, err_len);
        if (!rc)
            note_client_auth(c, &x);
        if (rc)
            return rc;
        if (find_listener(c->listeners, i, x.name))
            return config_fail(err, err_len, "listeners=%s: names %s twice", c->values[CFG_LISTENERS].text,
                               x.name);
        for (size_t j = 0; j < i; j++) {
            if (x.port && x.port == c->listeners[j].port && strcmp(x.host, c->listeners[j].host) == 0)
                return config_fail(err, err_len, "listeners=%s: two listeners share a port",
                                   c->values[CFG_LISTENERS].text);
        }
        c->listeners[i] = x;
        c->listener_count = i + 1;
        brokers += !x.controller;
    }
    if (brokers > 0 && !cfg_is_broker(c))
        return config_fail(
            err, err_len,
            "listeners=%s: with process.roles=controller all must be in controller.listener.names",
            c->values[CFG_LISTENERS].text);
    if (brokers < l->count && !cfg_is_controller(c))
        return config_fail(err, err_len,
                           "listeners=%s: with process.roles=broker none may be in controller.listener.names",
                           c->values[CFG_LISTENERS].text);
    if (brokers == 0 && cfg_is_broker(c))
        return config_fail(err, err_len,
                           "listeners=%s: must have one that is not in controller.listener.names",
                           c->values[CFG_LISTENERS].text);
    return 0;
}

/* An empty host stands for this machine's name. */
static int name_host(struct cfg_listener *x, char *err, size_t err_len)
{
    if (x->host[0] == '\0' && gethostname(x->host, sizeof(x->host) - 1))
        return config_fail(err, err_len, "listeners: this machine has no name: %s", strerror(errno));
    return 0;
}

/* In a container nobody outside knows its name, nor does it know theirs: what works is how a client came. */
static void advertise_reached(struct config *c, struct cfg_listener *l, struct cfg_listener *x)
{
    l->reached = x->reached = true;
    x->host[0] = '\0';
    config_note(c, true,
                "clients of %s are told the address by which they came; if they cannot reach it, set "
                "KAFKA_ADVERTISED_LISTENERS=%s://HOST:%u, with the host and port that they connect to",
                x->name, x->name, x->port);
}

/* advertised.listeners is null: every broker listener as it listens. */
static int derive_advertised(struct config *c, char *err, size_t err_len)
{
    for (size_t i = 0; i < c->listener_count; i++) {
        struct cfg_listener x = c->listeners[i];
        if (x.controller)
            continue;
        if (c->env.read && is_any_address(x.host))
            advertise_reached(c, &c->listeners[i], &x);
        if (name_host(&x, err, err_len))
            return -EINVAL;
        if (is_any_address(x.host))
            return config_fail(
                err, err_len,
                "advertised.listeners: must be set, since clients cannot connect to %s of listeners", x.host);
        c->advertised[c->advertised_count++] = x;
    }
    return 0;
}

static int read_advertised(struct config *c, const struct protocol_map *m, char *err, size_t err_len)
{
    const struct cfg_list *l = &c->values[CFG_ADVERTISED_LISTENERS].list;
    if (!c->values[CFG_ADVERTISED_LISTENERS].text)
        return derive_advertised(c, err, err_len);
    if (l->count > CFG_LISTENERS_MAX)
        return config_fail(err, err_len, "advertised.listeners: must be at most %d", CFG_LISTENERS_MAX);
    for (size_t i = 0; i < l->count; i++) {
        struct cfg_listener x;
        int rc = parse_listener(c, CFG_ADVERTISED_LISTENERS, l->items[i], m, &x, err, err_len);
        if (rc == 0)
            rc = name_host(&x, err, err_len);
        if (rc)
            return rc;
        if (is_any_address(x.host))
            return config_fail(err, err_len,
                               "advertised.listeners=%s: must name an address that clients can reach",
                               l->items[i]);
        if (!find_listener(c->listeners, c->listener_count, x.name))
            return config_fail(err, err_len, "advertised.listeners=%s: %s is not in listeners", l->items[i],
                               x.name);
        if (find_listener(c->advertised, c->advertised_count, x.name))
            return config_fail(err, err_len, "advertised.listeners=%s: names %s twice",
                               c->values[CFG_ADVERTISED_LISTENERS].text, x.name);
        if (!x.controller)
            c->advertised[c->advertised_count++] = x;
        else if (strcmp(x.name, c->controller.name) == 0)
            c->controller = x;
        else
            c->further_controllers[c->further_controller_count++] = x;
    }
    if (c->advertised_count == 0 && cfg_is_broker(c))
        return config_fail(err, err_len, "advertised.listeners=%s: must have one that is not for controllers",
                           c->values[CFG_ADVERTISED_LISTENERS].text);
    return 0;
}

static int check_inter_broker(const struct config *c, char *err, size_t err_len)
{
    const struct cfg_value *name = &c->values[CFG_INTER_BROKER_LISTENER_NAME];
    const struct cfg_value *protocol = &c->values[CFG_SECURITY_INTER_BROKER_PROTOCOL];
    if (name->text && protocol->from != CFG_FROM_DEFAULT)
        return config_fail(err, err_len,
                           "inter.broker.listener.name=%s: only one of it and security.inter.broker.protocol",
                           name->text);
    if (name->text && cfg_is_broker(c) && !find_listener(c->advertised, c->advertised_count, name->text))
        return config_fail(err, err_len,
                           "inter.broker.listener.name=%s: must be one of the advertised listeners",
                           name->text);
    return 0;
}

/* The HTTPS ports take their stores as listeners of these names would (net/tls/https.h). */
static bool is_https_port(const struct config *c, const char *name)
{
    return (strcmp(name, "METRICS") == 0 && c->values[CFG_SLUICE_METRICS_SSL_ENABLE].number) ||
           (strcmp(name, "CONSOLE") == 0 && c->values[CFG_SLUICE_CONSOLE_SSL_ENABLE].number) ||
           (strcmp(name, "REGISTRY") == 0 && c->values[CFG_SLUICE_REGISTRY_SSL_ENABLE].number);
}

/* listener.name.NAME.KEY: a mistyped NAME would leave the listener without what KEY asks for. */
static int check_listener_keys(struct config *c, const struct protocol_map *m, char *err, size_t err_len)
{
    for (size_t i = 0; i < c->setting_count; i++) {
        const char *key = c->settings[i].key, *base = config_base_key(key);
        char name[64];
        if (base == key)
            continue;
        size_t lead = strlen("listener.name."), len = (size_t)(base - key) - lead - 1;
        copy_upper(name, key + lead, SL_MIN(len, sizeof(name) - 1));
        if (map_find(m, name) >= 0 || is_https_port(c, name))
            continue;
        const struct cfg_setting *s = &c->settings[i], *general = config_setting(c, base);
        if (general && !strcmp(general->value, s->value)) /* every listener has that already */
            config_note(c, true, "%s has no effect: listener.security.protocol.map has no %s", key, name);
        else
            return config_fail(
                err, err_len, "%s%s%s: listener.security.protocol.map has no %s%s", s->where ? s->where : "",
                s->where ? ": " : "", key, name,
                strcmp(name, "METRICS") == 0    ? "; for HTTPS set sluice.metrics.ssl.enable=true"
                : strcmp(name, "CONSOLE") == 0  ? "; for HTTPS set sluice.console.ssl.enable=true"
                : strcmp(name, "REGISTRY") == 0 ? "; for HTTPS set sluice.registry.ssl.enable=true"
                                                : "; correct the name, or remove it");
    }
    return 0;
}

/* A key store, or users, for a listener that speaks plaintext protect nothing. */
static void note_idle_keys(struct config *c, const struct protocol_map *m)
{
    const char *client_auth = c->values[CFG_SSL_CLIENT_AUTH].text;
    bool tls = is_https_port(c, "METRICS") || is_https_port(c, "CONSOLE") || is_https_port(c, "REGISTRY");
    for (size_t i = 0; i < c->listener_count; i++)
        tls |= c->listeners[i].protocol == CFG_SSL || c->listeners[i].protocol == CFG_SASL_SSL;
    if (!tls && client_auth && strcasecmp(client_auth, "required") == 0)
        config_note(
            c, true,
            "ssl.client.auth=required has no effect: no listener uses SSL in listener.security.protocol.map");
    for (size_t i = 0; i < c->scoped_count; i++) {
        const struct cfg_scoped *s = &c->scoped[i];
        const char *key = cfg_rows[s->key].spec.name;
        int protocol = map_find(m, s->listener);
        if (!is_https_port(c, s->listener) && strncmp(key, "ssl.", 4) == 0 && protocol != CFG_SSL &&
            protocol != CFG_SASL_SSL)
            config_note(c, s->key == CFG_SSL_CLIENT_AUTH,
                        "%s of listener %s has no effect here: it does not speak SSL", key, s->listener);
        if ((strncmp(key, "sasl.", 5) == 0 || s->key == CFG_SLUICE_USERS) &&
            !cfg_protocol_sasl((enum cfg_protocol)protocol))
            config_note(
                c, true,
                "%s of listener %s has no effect here: it asks for no login (listener.security.protocol.map)",
                key, s->listener);
    }
}

/* The first of controller.listener.names is the one by which nodes reach controllers. */
static void name_controller(struct config *c, const struct protocol_map *m)
{
    const struct cfg_list *names = &c->values[CFG_CONTROLLER_LISTENER_NAMES].list;
    struct cfg_listener x = {.controller = true};
    if (names->count == 0)
        return;
    copy_upper(x.name, names->items[0], SL_MIN(strlen(names->items[0]), sizeof(x.name) - 1));
    int protocol = map_find(m, x.name);
    x.protocol = (enum cfg_protocol)SL_MAX(protocol, 0);
    if (protocol >= 0)
        c->controller = x;
}

int config_finish_listeners(struct config *c, char *err, size_t err_len)
{
    struct protocol_map m = {0};
    int rc = read_map(c, &m, err, err_len);
    name_controller(c, &m);
    if (rc == 0)
        rc = check_listener_keys(c, &m, err, err_len);
    if (rc == 0)
        rc = read_listeners(c, &m, err, err_len);
    if (rc == 0)
        rc = read_advertised(c, &m, err, err_len);
    if (rc == 0)
        rc = check_inter_broker(c, err, err_len);
    if (rc == 0)
        rc = config_check_claims(c, err, err_len);
    if (rc == 0)
        note_idle_keys(c, &m);
    return rc;
}

/* Whether host is a name or address of this node, as far as its own configuration tells. */
static bool is_own_host(const struct config *c, const char *host)
{
    char own[256] = "";
    if (gethostname(own, sizeof(own) - 1) == 0 && strcasecmp(own, host) == 0)
        return true;
    if (strcasecmp(host, "localhost") == 0 || strncmp(host, "127.", 4) == 0 || strcmp(host, "::1") == 0 ||
        is_any_address(host))
        return true;
    for (size_t i = 0; i < c->listener_count; i++) {
        if (strcasecmp(c->listeners[i].host, host) == 0)
            return true;
    }
    for (size_t i = 0; i < c->advertised_count; i++) {
        if (strcasecmp(c->advertised[i].host, host) == 0)
            return true;
    }
    return false;
}

/* Whether host:port is where this node's controller would be: its controller listener, when it has one. */
static bool is_own_controller(const struct config *c, const char *address)
{
    char host[256];
    uint16_t port;
    bool any = false, same = false;
    if (!parse_host_port(address, host, sizeof(host), &port) || !is_own_host(c, host))
        return false;
    for (size_t i = 0; i < c->listener_count; i++) {
        any |= c->listeners[i].controller;
        same |= c->listeners[i].controller && c->listeners[i].port == port;
    }
    return !any || same;
}

const struct cfg_listener *cfg_inter_broker(const struct config *c)
{
    const char *name = c->values[CFG_INTER_BROKER_LISTENER_NAME].text;
    return find_listener(c->advertised, c->advertised_count,
                         name ? name : c->values[CFG_SECURITY_INTER_BROKER_PROTOCOL].text);
}

/* A voter's host is whatever others call it by: only the id tells whether it is this node. */
static int read_voters(struct config *c, char *err, size_t err_len)
{
    const struct cfg_value *v = &c->values[CFG_CONTROLLER_QUORUM_VOTERS];
    bool named = false;
    for (size_t i = 0; i < v->list.count; i++) {
        struct cfg_listener x = c->controller;
        char *end;
        long long id = strtoll(v->list.items[i], &end, 10);
        if (end == v->list.items[i] || *end != '@' || id < 0 || id > INT32_MAX ||
            !parse_host_port(end + 1, x.host, sizeof(x.host), &x.port))
            return config_fail(err, err_len, "controller.quorum.voters=%s: must be id@host:port,...",
                               v->text);
        for (size_t k = 0; k < i; k++)
            if (strtoll(v->list.items[k], NULL, 10) == id)
                return config_fail(err, err_len, "controller.quorum.voters=%s: names %lld twice", v->text,
                                   id);
        bool own = id == c->values[CFG_NODE_ID].number;
        named |= own;
        c->clustered |= !own;
        if (own && !c->controller.port)
            c->controller = x;
    }
    if (named != cfg_is_controller(c))
        return config_fail(
            err, err_len, "controller.quorum.voters=%s: must %sname node.id=%s, since process.roles=%s",
            v->text, named ? "not " : "", c->values[CFG_NODE_ID].text, c->values[CFG_PROCESS_ROLES].text);
    return 0;
}

static int read_servers(struct config *c, char *err, size_t err_len)
{
    const struct cfg_value *v = &c->values[CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS];
    if (c->clustered && v->list.count == 0)
        return config_fail(err, err_len,
                           "process.roles=%s: controller.quorum.voters or "
                           "controller.quorum.bootstrap.servers must say where the controllers are",
                           c->values[CFG_PROCESS_ROLES].text);
    for (size_t i = 0; i < v->list.count; i++) {
        struct cfg_listener x;
        if (!parse_host_port(v->list.items[i], x.host, sizeof(x.host), &x.port))
            return config_fail(err, err_len, "controller.quorum.bootstrap.servers=%s: must be host:port,...",
                               v->text);
        c->clustered |= !is_own_controller(c, v->list.items[i]);
    }
    return 0;
}

/* The listeners by which the nodes of a cluster reach each other. */
static int check_reachable(struct config *c, char *err, size_t err_len)
{
    const struct cfg_listener *own = find_listener(c->listeners, c->listener_count, c->controller.name);
    const char *names = c->values[CFG_CONTROLLER_LISTENER_NAMES].text;
    if (!c->controller.name[0])
        return config_fail(err, err_len,
                           "controller.listener.names=%s: in a cluster it must begin with the name of the "
                           "controllers' listener, which listener.security.protocol.map has too",
                           names);
    if (cfg_is_broker(c) && !cfg_inter_broker(c))
        return config_fail(
            err, err_len,
            "inter.broker.listener.name: must name one of the advertised listeners, since none is called %s",
            c->values[CFG_SECURITY_INTER_BROKER_PROTOCOL].text);
    if (cfg_is_controller(c) && !own)
        return config_fail(err, err_len,
                           "listeners=%s: a controller must have %s, the first of controller.listener.names",
                           c->values[CFG_LISTENERS].text, c->controller.name);
    if (!own || c->controller.port)
        return 0;
    c->controller = *own;
    if (is_any_address(own->host))
        c->controller.host[0] = '\0';
    return name_host(&c->controller, err, err_len);
}

_Static_assert(CFG_CONTROLLER_LISTENERS_MAX == CFG_LISTENERS_MAX, "all listeners may be a controller's");

const char *cfg_controller_address(const struct config *c, const struct cfg_listener *bound, uint16_t *port)
{
    c = c->below ? c->below : c;
    const struct cfg_listener *told =
        find_listener(c->further_controllers, c->further_controller_count, bound->name);
    const struct cfg_listener *l = told ? told : bound;
    *port = l->port;
    return l->host[0] && !is_any_address(l->host) ? l->host : c->controller.host;
}

static bool says_true(const struct config *c, enum cfg_key key)
{
    return c->values[key].text && strcasecmp(c->values[key].text, "true") == 0;
}

static bool uses_zookeeper(struct config *c)
{
    const char *servers = c->values[CFG_ZOOKEEPER_CONNECT].text;
    if (!servers || !*servers)
        return false;
    if (c->values[CFG_CONTROLLER_QUORUM_VOTERS].list.count ||
        c->values[CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS].list.count || c->controller.name[0] ||
        !cfg_is_broker(c) || !cfg_is_controller(c))
        config_note(c, false, "zookeeper.connect has no effect beside the settings of a KRaft quorum");
    else if (says_true(c, CFG_ZOOKEEPER_SET_ACL) || says_true(c, CFG_ZOOKEEPER_SSL_CLIENT_ENABLE))
        config_note(c, true,
                    "this broker stays alone and does not register in ZooKeeper: zookeeper.set.acl and "
                    "zookeeper.ssl.client.enable are not served");
    else
        return true;
    return false;
}

int config_finish_quorum(struct config *c, char *err, size_t err_len)
{
    c->zookeeper = uses_zookeeper(c);
    if (c->zookeeper)
        return 0;
    c->clustered = !cfg_is_broker(c) || !cfg_is_controller(c) || c->values[CFG_SLUICE_CLUSTER_ENABLE].number;
    int rc = c->values[CFG_CONTROLLER_QUORUM_VOTERS].list.count ? read_voters(c, err, err_len)
                                                                : read_servers(c, err, err_len);
    return rc || !c->clustered ? rc : check_reachable(c, err, err_len);
}

bool cfg_admits_anonymous(const struct config *c, const struct cfg_listener *l)
{
    return l->protocol == CFG_PLAINTEXT ||
           (l->protocol == CFG_SSL &&
            strcmp(cfg_listener_str(c, l->name, CFG_SSL_CLIENT_AUTH), "required") != 0);
}
