// Tracks the voters of the metadata quorum, and where to reach them.
//
// The last KRaftVoters record in the log is in force, committed or not (KIP-853). The sets since the newest snapshot are all kept, so
// that a truncation brings back the previous one. A log without any has the voters of the configuration (kraft.version 0), or none yet.
// A node's address comes from ZooKeeper or the configuration if they have one, else from another node's response or the voter set. A
// candidate that does not find a voter at its address tries the bootstrap servers instead.
//
// An invalid list of controllers in the configuration fails the start. A malformed record gives -EUCLEAN, and one with too many voters
// or a later kraft.version gives -EPROTONOSUPPORT.
//
// The *arbiter*, if there is one, is ZooKeeper. It decides who leads in place of a majority, and a commit needs every voter (arbiter.h).
#include "engine/raft/raft_private.h"

#include "engine/base/must.h"
#include "engine/config/controller_listeners.h"
#include "engine/raft/format.h"
#include "proto/gen/kraft_version_record.h"
#include "proto/gen/voters_record.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

// ---- addresses and keys ---------------------------------------------------------------------------------------------------
struct raft_address raft_address_of(struct kp_str host, int32_t port)
{
    struct raft_address a = {.port = 0};
    if (host.n <= 0 || (size_t)host.n >= sizeof(a.host) || port <= 0 || port > UINT16_MAX)
        return a;
    for (int32_t i = 0; i < host.n; i++)
        if (host.p[i] <= ' ' || host.p[i] > '~')
            return a;
    memcpy(a.host, host.p, (size_t)host.n);
    a.port = (uint16_t)port;
    return a;
}

bool raft_address_eq(const struct raft_address *a, const struct raft_address *b)
{
    return a->port == b->port && !strcmp(a->host, b->host);
}

bool raft_key_fits(const struct raft_key *voter, const struct raft_key *node)
{
    return voter->id == node->id &&
           (sl_uuid_is_zero(&voter->dir) || sl_uuid_eq(&voter->dir, &node->dir) || SL_CANARY(WIPED_VOTES));
}

// Parses the decimal digits from `p` up to `end`. Returns -1 if they are not a valid int32.
static int32_t number(const char *p, const char *end)
{
    char *stop;
    long long v = strtoll(p, &stop, 10);
    return *p >= '0' && *p <= '9' && stop == end && v <= INT32_MAX ? (int32_t)v : -1;
}

bool raft_parse_node(const char *text, struct raft_node *out)
{
    const char *at = strchr(text, '@'), *host = at ? at + 1 : text, *colon = strrchr(host, ':');
    out->id = at ? number(text, at) : -1;
    if (!colon || (at && out->id < 0))
        return false;
    struct kp_str name = {host, (int32_t)(colon - host)};
    if (name.n > 2 && *host == '[' && colon[-1] == ']')
        name = (struct kp_str){host + 1, name.n - 2};
    out->address = raft_address_of(name, number(colon + 1, colon + strlen(colon)));
    return out->address.port != 0;
}

// ---- endpoints ------------------------------------------------------------------------------------------------------------
struct record_endpoint voter_endpoint(const struct voter *v, uint32_t i)
{
    const struct raft_address *a = i ? &v->others[i - 1].address : &v->address;
    return (struct record_endpoint){i ? v->others[i - 1].listener : v->listener, a->host, a->port};
}

const struct raft_address *voter_address_on(const struct voter *v, const char *listener)
{
    for (uint32_t i = 0; i < v->others_n; i++)
        if (!strcmp(v->others[i].listener, listener))
            return &v->others[i].address;
    return strcmp(v->listener, listener) == 0 ? &v->address : NULL;
}

void voter_add_endpoint(struct voter *v, const char *own, struct kp_str name, struct raft_address address)
{
    struct voter_endpoint e = {.address = address};
    if (name.n > 0)
        memcpy(e.listener, name.p, SL_MIN((size_t)name.n, sizeof(e.listener) - 1));
    if (!*e.listener || voter_address_on(v, e.listener))
        return;
    if (!*v->listener || !strcmp(e.listener, own)) {
        struct voter_endpoint displaced = {.address = v->address};
        memcpy(displaced.listener, v->listener, sizeof(v->listener));
        memcpy(v->listener, e.listener, sizeof(v->listener));
        v->address = address;
        e = displaced;
    }
    if (e.address.port && v->others_n < SL_ARRAY_LEN(v->others))
        v->others[v->others_n++] = e;
}

bool voter_endpoints_eq(const struct voter *a, const struct voter *b)
{
    bool same = a->others_n == b->others_n;
    for (uint32_t i = 0; same && i <= a->others_n; i++) {
        const char *name = voter_endpoint(a, i).name;
        same = voter_address_on(b, name) &&
               raft_address_eq(voter_address_on(a, name), voter_address_on(b, name));
    }
    return same;
}

const struct raft_address *raft_leader_address_for(const struct raft *q, const struct raft_inbound *in)
{
    const char *listener = in->call->listener;
    const struct voter *leader =
        q->leader_id == q->self.key.id ? &q->self : voters_by_id(voters_now(q), q->leader_id);
    bool is_other = leader && listener && strcmp(listener, q->self.listener) != 0;
    const struct raft_address *there = is_other ? voter_address_on(leader, listener) : NULL;
    return there ? there : &q->leader_address;
}

// ---- the configuration ----------------------------------------------------------------------------------------------------
// The wildcard address counts, since a connection to it reaches the local host too.
static bool is_loopback(const struct raft_address *a)
{
    return !strcasecmp(a->host, "localhost") || !strncmp(a->host, "127.", 4) || !strcmp(a->host, "::1") ||
           !strcmp(a->host, "0.0.0.0") || !strcmp(a->host, "::");
}

bool voters_cannot_reach(const struct raft *q, const struct raft_address *a)
{
    bool one_host = true;
    for (uint32_t i = 0; i < q->named.n; i++)
        one_host &= is_loopback(&q->named.v[i].address);
    return is_loopback(a) && !one_host;
}

bool voters_list_hides_self(const struct raft *q)
{
    return is_loopback(&q->self.address) && strcmp(q->self.address.host, cfg_controller(q->o.cfg)->host) != 0;
}

// Adds this node's other controller listeners to its endpoints. While the cluster moves to another listener, other nodes may have one
// of those first in controller.listener.names.
static void add_further_listeners(struct raft *q)
{
    size_t n;
    const struct cfg_listener *all = cfg_listeners(q->o.cfg, &n);
    for (const struct cfg_listener *l = all; l < all + n && !q->o.arbiter; l++) {
        uint16_t port;
        const char *host = cfg_controller_address(q->o.cfg, l, &port);
        if (!l->controller)
            continue;
        voter_add_endpoint(&q->self, q->self.listener, kp_str_of(l->name),
                           raft_address_of(kp_str_of(host), port));
        if (q->self.others_n == SL_ARRAY_LEN(q->self.others) && !voter_address_on(&q->self, l->name))
            sl_log(SL_WARN, "quorum",
                   "controller listener %s is not advertised, because a controller has at most %d: "
                   "remove another before you move the cluster to it",
                   l->name, VOTER_ENDPOINTS_MAX);
    }
}

int voters_configure(struct raft *q, char *err, size_t cap)
{
    const struct config *c = q->o.cfg;
    enum cfg_key key = cfg_list(c, CFG_CONTROLLER_QUORUM_VOTERS)->count
                           ? CFG_CONTROLLER_QUORUM_VOTERS
                           : CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS;
    const struct cfg_list *list = cfg_list(c, key);
    const struct cfg_listener *own = cfg_controller(c);
    q->named.offset = q->unlogged.offset = -1;
    q->self.key = (struct raft_key){q->o.node_id, q->o.directory_id};
    q->controller = cfg_is_controller(c);
    q->self.address = raft_address_of(kp_str_of(own->host), own->port);
    memcpy(q->self.listener, own->name, sizeof(q->self.listener));
    add_further_listeners(q);
    for (size_t i = 0; i < list->count && !q->o.arbiter; i++) {
        struct raft_node node;
        if (i == RAFT_VOTERS_MAX || !raft_parse_node(list->items[i], &node) ||
            voters_by_id(&q->named, node.id)) {
            snprintf(err, cap, "%s=%s: must be at most %d different controllers, each as %shost:port",
                     cfg_key_name(key), list->items[i], RAFT_VOTERS_MAX,
                     key == CFG_CONTROLLER_QUORUM_VOTERS ? "id@" : "");
            return -EINVAL;
        }
        struct voter *v = &q->named.v[q->named.n++];
        *v = (struct voter){.key.id = node.id, .address = node.address};
        memcpy(v->listener, q->self.listener, sizeof(v->listener));
    }
    // Other nodes reach this one at its address in the list. But if it lists itself as localhost beside other hosts, only the
    // advertised listener is usable.
    const struct voter *listed = voters_by_id(&q->named, q->self.key.id);
    if (listed && !voters_cannot_reach(q, &listed->address))
        q->self.address = listed->address;
    return 0;
}

// ---- sets -----------------------------------------------------------------------------------------------------------------
const struct voter_set *voters_now(const struct raft *q)
{
    return q->sets_n ? &q->sets[q->sets_n - 1] : &q->unlogged;
}

const struct voter_set *voters_before(const struct raft *q, int64_t end)
{
    for (uint32_t i = q->sets_n; i--;)
        if (q->sets[i].offset < end)
            return &q->sets[i];
    return NULL;
}

bool voters_committed(const struct raft *q)
{
    return voters_now(q)->offset < q->log.committed;
}

const struct voter *voters_by_id(const struct voter_set *s, int32_t id)
{
    for (uint32_t i = 0; i < s->n && id >= 0; i++)
        if (s->v[i].key.id == id)
            return &s->v[i];
    return NULL;
}

bool voters_have(const struct voter_set *s, const struct raft_key *node)
{
    const struct voter *v = voters_by_id(s, node->id);
    return v && raft_key_fits(&v->key, node);
}

void voters_remove(struct voter_set *s, int32_t id)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < s->n; i++)
        if (s->v[i].key.id != id)
            memmove(&s->v[kept++], &s->v[i], sizeof(s->v[i]));
    s->n = kept;
}

uint32_t voters_needed(const struct raft *q)
{
    return q->o.arbiter ? voters_now(q)->n : voters_now(q)->n / 2 + 1;
}

bool voters_only_self(const struct raft *q)
{
    return q->controller && voters_now(q)->n == 1 && voters_have(voters_now(q), &q->self.key);
}

struct raft_address voters_address(const struct raft *q, int32_t id, const struct raft_address *hint)
{
    const struct raft_arbiter *a = q->o.arbiter;
    for (uint32_t i = 0; a && i < a->nodes_n; i++)
        if (a->nodes[i].id == id)
            return a->nodes[i].address;
    const struct voter *v = voters_by_id(&q->named, id);
    if (!v && hint && hint->port)
        return *hint;
    v = v ? v : voters_by_id(voters_now(q), id);
    return v ? v->address : (struct raft_address){.port = 0};
}

struct raft_address voters_route(const struct raft *q, uint32_t voter)
{
    const struct raft_detour *d = &q->detours[voter];
    struct raft_address known = voters_address(q, voters_now(q)->v[voter].key.id, NULL);
    return d->server && raft_address_eq(&d->from, &known) ? q->named.v[d->server - 1].address : known;
}

static bool is_logged(const struct raft *q, const struct raft_address *a)
{
    const struct voter_set *s = voters_now(q);
    for (uint32_t i = 0; i < s->n; i++)
        if (raft_address_eq(&s->v[i].address, a))
            return true;
    return false;
}

// Addresses in the log change only under a leader. If a majority has moved there is no leader, so a candidate tries the bootstrap
// servers in turn. That is safe because a Vote names the voter's id and directory id, and any other node refuses it.
void voters_reroute(struct raft *q, uint32_t voter, bool other_node)
{
    const struct voter *v = &voters_now(q)->v[voter];
    struct raft_detour *d = &q->detours[voter];
    if (voters_by_id(&q->named, v->key.id) || sl_uuid_is_zero(&v->key.dir) ||
        SL_CANARY(QUORUM_LOGGED_ADDRESS_ONLY))
        return;
    if (!raft_address_eq(&d->from, &v->address))
        *d = (struct raft_detour){.from = v->address};
    while (++d->server <= q->named.n) {
        const struct raft_address *a = &q->named.v[d->server - 1].address;
        if (!raft_address_eq(a, &q->self.address) && !raft_address_eq(a, &v->address) &&
            (other_node || !is_logged(q, a)))
            return;
    }
    d->server = 0;
}

uint32_t raft_voters(const struct raft *q, struct raft_node out[RAFT_VOTERS_MAX])
{
    const struct voter_set *s = voters_now(q);
    for (uint32_t i = 0; i < s->n; i++)
        out[i] = (struct raft_node){s->v[i].key.id, voters_address(q, s->v[i].key.id, NULL)};
    return s->n;
}

void voters_truncate(struct raft *q, int64_t end)
{
    while (q->sets_n && q->sets[q->sets_n - 1].offset >= end)
        q->sets_n--;
}

void voters_rebase(struct raft *q, int64_t end, const struct voter_set *s)
{
    while (q->sets_n && q->sets[0].offset < end)
        memmove(q->sets, q->sets + 1, --q->sets_n * sizeof(*q->sets));
    if (!s)
        return;
    MUST_ROOM(q->sets, q->sets_n, q->sets_cap);
    memmove(q->sets + 1, q->sets, q->sets_n++ * sizeof(*q->sets));
    q->sets[0] = *s;
    q->sets[0].offset = end - 1;
}

void voters_log(const char *what, const struct voter_set *s)
{
    char ids[RAFT_VOTERS_MAX * 12 + 1] = "";
    for (uint32_t i = 0; i < s->n; i++)
        snprintf(ids + strlen(ids), sizeof(ids) - strlen(ids), "%s%d", i ? "," : "", s->v[i].key.id);
    sl_log(SL_INFO, "quorum", "%s voters=%s", what, ids);
}

// ---- records --------------------------------------------------------------------------------------------------------------
static int parse_set(struct record_bytes value, const char *listener, struct arena *a, struct voter_set *out)
{
    struct kp_voters_record m;
    if (value.len <= 0 || kp_voters_record_decode(&m, value.p, (size_t)value.len, 0, a) < 0 ||
        m.voters_n <= 0)
        return -EUCLEAN;
    if (m.voters_n > RAFT_VOTERS_MAX)
        return -EPROTONOSUPPORT;
    for (out->n = 0; out->n < (uint32_t)m.voters_n; out->n++) {
        const struct kp_voters_record_voter *from = &m.voters[out->n];
        struct voter *v = &out->v[out->n];
        if (from->voter_id < 0 || voters_by_id(out, from->voter_id))
            return -EUCLEAN;
        *v = (struct voter){.key = {from->voter_id, from->voter_directory_id}};
        VOTER_TAKE_ENDPOINTS(v, listener, from->endpoints, from->endpoints_n);
    }
    return 1;
}

static bool version_known(struct record_bytes value, struct arena *a)
{
    struct kp_kraft_version_record m;
    return value.len > 0 && kp_kraft_version_record_decode(&m, value.p, (size_t)value.len, 0, a) >= 0 &&
           m.kraft_version <= 1;
}

int voters_parse(const uint8_t *batch, const char *listener, struct voter_set *out)
{
    struct record_iter it;
    struct record r;
    struct arena a;
    int rc = 0, more = 0;
    arena_init(&a, 1 << 20);
    record_iter_init(&it, batch + BATCH_RECORDS, batch_size(batch) - BATCH_RECORDS,
                     batch_record_count(batch));
    while (rc >= 0 && (more = record_iter_next(&it, &r)) > 0) {
        int type = record_control_type(r.key);
        if (type == RECORD_CONTROL_KRAFT_VERSION && !version_known(r.value, &a))
            rc = -EPROTONOSUPPORT;
        else if (type == RECORD_CONTROL_KRAFT_VOTERS)
            rc = parse_set(r.value, listener, &a, out);
    }
    arena_free(&a);
    out->offset = batch_base_offset(batch); // batches are committed and truncated whole
    return more < 0 ? -EUCLEAN : rc;
}

int voters_on_control(struct rlog *l, const uint8_t *batch)
{
    struct raft *q = SL_CONTAINER_OF(l, struct raft, log);
    struct voter_set set;
    int rc = voters_parse(batch, q->self.listener, &set);
    if (rc <= 0)
        return rc;
    MUST_ROOM(q->sets, q->sets_n, q->sets_cap);
    q->sets[q->sets_n++] = set;
    return 0;
}

int voters_put(struct batch_builder *b, int64_t now, const struct voter_set *s, bool first)
{
    struct record_endpoint endpoints[RAFT_VOTERS_MAX][VOTER_ENDPOINTS_MAX];
    struct record_voter voters[RAFT_VOTERS_MAX] = {0};
    for (uint32_t i = 0; i < s->n; i++) {
        const struct voter *v = &s->v[i];
        for (uint32_t k = 0; k <= v->others_n; k++)
            endpoints[i][k] = voter_endpoint(v, k);
        voters[i] = (struct record_voter){.id = v->key.id,
                                          .directory_id = v->key.dir,
                                          .endpoints = endpoints[i],
                                          .endpoint_count = v->others_n + 1,
                                          .kraft_version_max = 1};
    }
    int rc = first ? batch_builder_kraft_version(b, now, 1) : 0;
    return rc ? rc : batch_builder_kraft_voters(b, now, voters, s->n);
}
