// Limits of connections: limits.h.
#include "net/limits.h"

#include "engine/base/log.h"
#include "engine/base/rate.h"
#include "engine/base/state_budget.h"
#include "engine/base/table.h"
#include "engine/base/time_units.h"
#include "engine/config/memory_plan.h"
#include "net/quota.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define ASK_AGAIN (20 * MS) // who waits for another to leave
#define UNLIMITED INT32_MAX
enum { COMERS_MAX = 20000 };

enum { WAITING_PART = 8 }; // of the descriptors for connections, one in so many is for those that wait

struct address {
    char text[NET_PEER_MAX];
    int64_t max; // of overrides
    uint32_t n;  // connections
    UT_hash_handle hh;
};

// An address of a host name in the configuration file, as it was found at the start.
struct named {
    struct named *next;
    char address[NET_PEER_MAX];
    char host[];
};

// An address with a rate of its own.
struct comer {
    char text[NET_PEER_MAX];
    uint64_t used;
    struct sl_rate *rate;
    UT_hash_handle hh;
};

// A listener's part, for listener.name.NAME.max.connections and .max.connection.creation.rate.
struct door {
    struct door *next;
    char name[64];
    uint32_t n;
    struct sl_rate *rate;
};

struct net_limits {
    pthread_mutex_t lock;
    uint64_t rate_wait_max; // ns: the longest that one connection is held for the rate
    struct sl_rate *rate;
    char *overrides_text; // what the table was made of
    struct address *overrides, *addresses;
    struct named *names;
    struct comer *comers;
    struct door *doors;
    const struct config *cfg;      // for windows: these never change
    uint32_t descriptors, sockets; // what ulimit -n allows, and what the memory allows of those
    uint32_t total, waiting;       // connections; sockets that are not let in yet
    char protect[64];              // listener name; "": none
};

// ---- overrides -------------------------------------------------------------------------------------------------------------
static int add_override(struct net_limits *l, const char *text, int64_t max)
{
    struct address *a = NULL;
    HASH_FIND_STR(l->overrides, text, a);
    if (!a) {
        a = calloc(1, sizeof(*a));
        if (!a)
            return -1;
        snprintf(a->text, sizeof(a->text), "%s", text);
        HASH_ADD_STR(l->overrides, text, a);
    }
    a->max = max;
    return 0;
}

static int remember(struct net_limits *l, const char *host, const char *address)
{
    size_t bytes = strlen(host) + 1;
    struct named *n = malloc(sizeof(*n) + bytes);
    if (!n)
        return -1;
    n->next = l->names;
    snprintf(n->address, sizeof(n->address), "%s", address);
    memcpy(n->host, host, bytes);
    l->names = n;
    return 0;
}

// A host may have several addresses, each of which gets the limit.
static int add_host(struct net_limits *l, const char *host, int flags, int64_t max)
{
    bool known = false;
    for (const struct named *n = l->names; n; n = n->next)
        known |= !strcasecmp(n->host, host) && !add_override(l, n->address, max);
    if (known)
        return 0;
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = flags}, *list = NULL;
    char text[NET_PEER_MAX];
    int rc = getaddrinfo(host, NULL, &hints, &list);
    for (struct addrinfo *i = list; !rc && i; i = i->ai_next) {
        const void *p = i->ai_family == AF_INET ? (void *)&((struct sockaddr_in *)i->ai_addr)->sin_addr
                                                : (void *)&((struct sockaddr_in6 *)i->ai_addr)->sin6_addr;
        if (inet_ntop(i->ai_family, p, text, sizeof(text)))
            rc = add_override(l, text, max) || (!(flags & AI_NUMERICHOST) && remember(l, host, text));
    }
    if (list)
        freeaddrinfo(list);
    return rc;
}

static void table_free(struct address **table)
{
    struct address *a, *next;
    HASH_ITER(hh, *table, a, next)
    {
        HASH_DEL(*table, a);
        free(a);
    }
}

// host:count,host:count; the form was checked with the configuration. A host that fails leaves the others in force.
static int parse_overrides(struct net_limits *l, const char *text, int flags, char *err, size_t cap)
{
    char *copy = strdup(text), *save = NULL;
    int rc = copy ? 0 : -1;
    for (char *item = copy ? strtok_r(copy, ",", &save) : NULL; item; item = strtok_r(NULL, ",", &save)) {
        char *colon = strrchr(item, ':'), *host = item + strspn(item, " [");
        SL_ASSERT(colon);
        int64_t max = strtoll(colon + 1, NULL, 10);
        *colon = 0;
        host[strcspn(host, " ]")] = 0;
        if (!add_host(l, host, flags, max) || rc)
            continue;
        rc = -1;
        snprintf(err, cap, "max.connections.per.ip.overrides=%s: %s is no address%s", text, host,
                 flags & AI_NUMERICHOST ? "; a host name counts only if the configuration file has it too"
                                        : " and no known host name");
    }
    free(copy);
    return rc;
}

// The table follows the configuration. Names are looked up at the start only, since that may take its time, and then keep their addresses.
static int overrides_set(struct net_limits *l, const char *text, int flags, char *err, size_t cap)
{
    if (l->overrides_text && !strcmp(l->overrides_text, text))
        return 0;
    free(l->overrides_text);
    l->overrides_text = strdup(text);
    table_free(&l->overrides);
    return l->overrides_text ? parse_overrides(l, text, flags, err, cap) : -1;
}

// ---- set-up -------------------------------------------------------------------------------------------------------------------
// Upstream's rule: the listener of the brokers among themselves is kept open where clients have others.
static void find_protected(struct net_limits *l, const struct config *cfg)
{
    size_t n, clients = 0;
    const struct cfg_listener *all = cfg_listeners(cfg, &n);
    const char *name = cfg_str(cfg, CFG_INTER_BROKER_LISTENER_NAME);
    if (!name || !*name)
        name = cfg_str(cfg, CFG_SECURITY_INTER_BROKER_PROTOCOL);
    for (size_t i = 0; i < n; i++)
        clients += !all[i].controller;
    if (clients > 1)
        snprintf(l->protect, sizeof(l->protect), "%s", name);
}

static void comer_free(struct net_limits *l, struct comer *c)
{
    HASH_DEL(l->comers, c);
    free(c->rate);
    free(c);
}

struct net_limits *net_limits_create(const struct config *cfg, char *err, size_t cap)
{
    struct net_limits *l = calloc(1, sizeof(*l));
    uint64_t window = (uint64_t)cfg_int(cfg, CFG_QUOTA_WINDOW_SIZE_SECONDS) * SECOND;
    snprintf(err, cap, "out of memory for limits of connections");
    if (!l)
        return NULL;
    pthread_mutex_init(&l->lock, NULL);
    l->cfg = cfg;
    l->rate_wait_max = window;
    l->descriptors = l->sockets = UINT32_MAX;
    l->rate = quota_rate_new(cfg);
    find_protected(l, cfg);
    if (l->rate && !overrides_set(l, cfg_str(cfg, CFG_MAX_CONNECTIONS_PER_IP_OVERRIDES), 0, err, cap))
        return l;
    net_limits_destroy(l);
    return NULL;
}

// Even an idle connection takes some KiB here and in the kernel. As in the rest of the plan, a key that is set wins.
void net_limits_set_sockets(struct net_limits *l, uint32_t n)
{
    const struct memory_plan plan = memory_plan_of(l->cfg);
    bool is_set = cfg_value_from(l->cfg, CFG_MAX_CONNECTIONS) != CFG_FROM_DEFAULT;
    l->descriptors = n;
    l->sockets = is_set ? n : (uint32_t)SL_MIN(memory_plan_sockets(&plan), (uint64_t)n);
}

uint32_t net_limits_sockets(const struct net_limits *l)
{
    return l->sockets;
}

// The same beside what else the broker holds now.
static uint32_t lowered_sockets(const struct net_limits *l, const struct config *cfg)
{
    bool is_set = cfg_value_from(cfg, CFG_MAX_CONNECTIONS) != CFG_FROM_DEFAULT;
    return is_set ? l->sockets : SL_MIN(l->sockets, state_budget_sockets(memory_plan_state(l->cfg)));
}

static uint32_t waiting_max(uint32_t sockets)
{
    return SL_MAX(sockets / WAITING_PART, 1u);
}

// What `n` sockets leave for connections. A dynamic max.connections lifts the limit of memory only if it asks for more.
static int64_t total_max(const struct net_limits *l, const struct config *cfg, uint32_t n)
{
    if (cfg_value_from(cfg, CFG_MAX_CONNECTIONS) != CFG_FROM_DEFAULT &&
        cfg_int(cfg, CFG_MAX_CONNECTIONS) > n - n / WAITING_PART)
        n = l->descriptors;
    return SL_MAX(n - n / WAITING_PART, 1u);
}

void net_limits_destroy(struct net_limits *l)
{
    struct comer *c, *next;
    if (!l)
        return;
    HASH_ITER(hh, l->comers, c, next)
    {
        comer_free(l, c);
    }
    table_free(&l->overrides);
    table_free(&l->addresses);
    for (struct named *n; (n = l->names); free(n))
        l->names = n->next;
    for (struct door *d; (d = l->doors); free(d)) {
        l->doors = d->next;
        free(d->rate);
    }
    pthread_mutex_destroy(&l->lock);
    free(l->rate);
    free(l->overrides_text);
    free(l);
}

// ---- entering and leaving --------------------------------------------------------------------------------------------------------
bool net_limits_protected(const struct net_limits *l, const struct cfg_listener *listener)
{
    return l->protect[0] && !strcmp(l->protect, listener->name);
}

static struct address *address_of(struct net_limits *l, const char *peer)
{
    struct address *a = NULL;
    HASH_FIND_STR(l->addresses, peer, a);
    if (a)
        return a;
    a = calloc(1, sizeof(*a));
    if (!a)
        sl_panic("out of memory for the address of a connection");
    snprintf(a->text, sizeof(a->text), "%s", peer);
    HASH_ADD_STR(l->addresses, text, a);
    return a;
}

static bool address_full(struct net_limits *l, const struct config *cfg, const char *peer)
{
    struct address *over = NULL, *a = NULL;
    HASH_FIND_STR(l->overrides, peer, over);
    HASH_FIND_STR(l->addresses, peer, a);
    int64_t max = over ? over->max : cfg_int(cfg, CFG_MAX_CONNECTIONS_PER_IP);
    return (a ? a->n : 0) >= max;
}

static struct door *door_of(struct net_limits *l, const struct cfg_listener *listener)
{
    struct door *d = l->doors;
    while (d && strcmp(d->name, listener->name))
        d = d->next;
    if (d)
        return d;
    d = calloc(1, sizeof(*d));
    if (!d || !(d->rate = quota_rate_new(l->cfg)))
        sl_panic("out of memory for the limits of a listener");
    snprintf(d->name, sizeof(d->name), "%s", listener->name);
    d->next = l->doors;
    return l->doors = d;
}

static int64_t door_max(const struct door *d, const struct config *cfg, enum cfg_key key)
{
    const char *own = cfg_mechanism_str(cfg, d->name, "", key);
    return own ? strtoll(own, NULL, 10) : UNLIMITED;
}

// How long this connection is held for a rate.
static uint64_t rate_wait(const struct net_limits *l, struct sl_rate *rate, int64_t max, uint64_t now)
{
    if (max == UNLIMITED)
        return 0;
    sl_rate_add(rate, 1, now);
    uint64_t wait = max > 0 ? sl_rate_excess_ns(rate, (double)max, now) : l->rate_wait_max;
    return SL_MIN(wait, l->rate_wait_max);
}

static int64_t connections_max(const struct net_limits *l, const struct config *cfg, uint32_t sockets)
{
    return SL_MIN(cfg_int(cfg, CFG_MAX_CONNECTIONS), total_max(l, cfg, sockets));
}

uint64_t net_limits_max(const struct net_limits *l, const struct config *cfg)
{
    return (uint64_t)connections_max(l, cfg, lowered_sockets(l, cfg));
}

// Connections of the protected listener beyond the limit.
static uint32_t reserve_of(uint32_t sockets)
{
    return SL_MAX(waiting_max(sockets), 256u);
}

static enum net_admit enter(struct net_limits *l, const struct config *cfg, const char *peer,
                            const struct cfg_listener *listener, uint64_t now, bool *counted, uint64_t *until)
{
    bool protect = net_limits_protected(l, listener);
    struct door *d = door_of(l, listener);
    char err[256] = "";
    if (overrides_set(l, cfg_str(cfg, CFG_MAX_CONNECTIONS_PER_IP_OVERRIDES), AI_NUMERICHOST, err,
                      sizeof(err)))
        sl_log(SL_WARN, "net", "%s", err);
    // A limit may be lowered below what is open. The other nodes' listeners then keep as many as their reserve.
    uint32_t sockets = d->n < reserve_of(l->sockets) ? l->sockets : lowered_sockets(l, cfg);
    // Clients may use the listener between brokers too, so even that has an end.
    int64_t most =
        protect ? total_max(l, cfg, sockets) + reserve_of(sockets) : connections_max(l, cfg, sockets);
    if (l->total >= most || d->n >= door_max(d, cfg, CFG_MAX_CONNECTIONS)) {
        *until = now + ASK_AGAIN;
        return NET_WAIT;
    }
    uint64_t wait =
        protect || *counted ? 0 : rate_wait(l, l->rate, cfg_int(cfg, CFG_MAX_CONNECTION_CREATION_RATE), now);
    if (!*counted)
        wait = SL_MAX(wait, rate_wait(l, d->rate, door_max(d, cfg, CFG_MAX_CONNECTION_CREATION_RATE), now));
    *counted = true;
    *until = now + wait;
    if (wait)
        return NET_WAIT;
    if (address_full(l, cfg, peer))
        return NET_REFUSE;
    address_of(l, peer)->n++;
    l->total++;
    d->n++;
    return NET_ADMIT;
}

enum net_admit net_limits_enter(struct net_limits *l, const struct config *cfg, const char *peer,
                                const struct cfg_listener *listener, uint64_t now, bool *counted,
                                uint64_t *until)
{
    pthread_mutex_lock(&l->lock);
    enum net_admit a = enter(l, cfg, peer, listener, now, counted, until);
    pthread_mutex_unlock(&l->lock);
    return a;
}

void net_limits_leave(struct net_limits *l, const char *peer, const struct cfg_listener *listener)
{
    struct address *a = NULL;
    pthread_mutex_lock(&l->lock);
    HASH_FIND_STR(l->addresses, peer, a);
    SL_ASSERT(a && a->n > 0 && l->total > 0);
    l->total--;
    door_of(l, listener)->n--;
    if (--a->n == 0) {
        HASH_DEL(l->addresses, a);
        free(a);
    }
    pthread_mutex_unlock(&l->lock);
}

bool net_limits_hold(struct net_limits *l)
{
    pthread_mutex_lock(&l->lock);
    bool may = l->waiting < waiting_max(l->sockets);
    l->waiting += may;
    pthread_mutex_unlock(&l->lock);
    return may;
}

void net_limits_unhold(struct net_limits *l)
{
    pthread_mutex_lock(&l->lock);
    SL_ASSERT(l->waiting > 0);
    l->waiting--;
    pthread_mutex_unlock(&l->lock);
}

// ---- the rate of one address -----------------------------------------------------------------------------------------------------
// Those whose last connection no window has any more go, before there are too many; an eighth at least, so that this is rare.
static void comers_trim(struct net_limits *l, uint64_t now)
{
    struct comer *c, *next;
    uint64_t all = l->rate_wait_max * (uint64_t)cfg_int(l->cfg, CFG_QUOTA_WINDOW_NUM);
    HASH_ITER(hh, l->comers, c, next)
    {
        if (now - c->used > all || HASH_COUNT(l->comers) >= COMERS_MAX - COMERS_MAX / 8)
            comer_free(l, c);
    }
}

static struct comer *comer_of(struct net_limits *l, const char *peer, uint64_t now)
{
    struct comer *c = NULL;
    HASH_FIND_STR(l->comers, peer, c);
    if (!c) {
        if (HASH_COUNT(l->comers) >= COMERS_MAX)
            comers_trim(l, now);
        c = calloc(1, sizeof(*c));
        if (!c || !(c->rate = quota_rate_new(l->cfg)))
            sl_panic("out of memory for the rate of an address");
        snprintf(c->text, sizeof(c->text), "%s", peer);
        HASH_ADD_STR(l->comers, text, c);
    }
    c->used = now;
    return c;
}

uint64_t net_limits_turn_away(struct net_limits *l, const char *peer, double rate, uint64_t now)
{
    pthread_mutex_lock(&l->lock);
    struct comer *c = comer_of(l, peer, now);
    sl_rate_add(c->rate, 1, now);
    uint64_t wait = rate > 0 ? sl_rate_excess_ns(c->rate, rate, now) : l->rate_wait_max;
    if (wait)
        sl_rate_take_back(c->rate, 1);
    pthread_mutex_unlock(&l->lock);
    return SL_MIN(wait, l->rate_wait_max);
}

uint32_t net_limits_total(struct net_limits *l)
{
    pthread_mutex_lock(&l->lock);
    uint32_t n = l->total;
    pthread_mutex_unlock(&l->lock);
    return n;
}

uint32_t net_limits_count(struct net_limits *l, const struct cfg_listener *listener)
{
    pthread_mutex_lock(&l->lock);
    uint32_t n = door_of(l, listener)->n;
    pthread_mutex_unlock(&l->lock);
    return n;
}

bool net_limits_over(struct net_limits *l, const struct config *cfg)
{
    return net_limits_total(l) > connections_max(l, cfg, l->sockets);
}
