// See group.h: the table of groups, and requests to the kinds.
#include "engine/coord/groups/group.h"
#include "engine/coord/classic/classic.h"
#include "engine/coord/modern/hash.h"
#include "engine/coord/modern/modern.h"
#include "engine/coord/share/share.h"
#include "engine/coord/streams/streams.h"

#include "engine/base/log.h"
#include "engine/config/config_groups.h"
#include "proto/gen/join_group_request.h"
#include "proto/gen/keys.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    GROUP_COST = 256,                   // bytes of a group itself, about
    NEW_MEMBER_JOIN_MS = 5 * 60 * 1000, // upstream's constant
    JOIN_PROTOCOLS_MAX = 100,           // clients offer a few; each is compared with all others
    PROTOCOL_NAME_MAX = 1000,
};

void group_settings_load(struct group_settings *s, const struct config *cfg)
{
    *s = (struct group_settings){
        .initial_delay_ms = (int32_t)cfg_int(cfg, CFG_GROUP_INITIAL_REBALANCE_DELAY_MS),
        .new_member_join_ms = NEW_MEMBER_JOIN_MS,
        .max_size = (uint32_t)cfg_int(cfg, CFG_GROUP_MAX_SIZE),
        .keep_ms = cfg_int(cfg, CFG_OFFSETS_RETENTION_MINUTES) * 60 * 1000,
        .keep_check_ms = cfg_int(cfg, CFG_OFFSETS_RETENTION_CHECK_INTERVAL_MS),
        .metadata_max = (int32_t)cfg_int(cfg, CFG_OFFSET_METADATA_MAX_BYTES),
        .memory_max = UINT64_MAX / 2,
        .cfg = cfg,
    };
}

// ---- memory ----------------------------------------------------------------------------------------------------------
// While there is time to do something about it.
static void tell_memory(struct groups_env *env)
{
    uint64_t used = env->memory + env->elsewhere,
             max = env->memory_lowered ? env->memory_lowered : env->set.memory_max;
    if (used < max / 2)
        env->told = false;
    if (env->told || used < max / 4 * 3)
        return;
    env->told = true;
    sl_log(SL_WARN, "coord",
           "groups and their offsets take most of their memory: bytes=%" PRIu64 " limit=%" PRIu64
           "; at the limit new ones are refused: raise sluice.groups.max.bytes, which needs no restart",
           used, max);
}

void groups_account(struct groups *gs, int64_t n)
{
    SL_ASSERT(n >= 0 || gs->memory >= (uint64_t)-n);
    gs->memory += (uint64_t)n;
    gs->env->memory += (uint64_t)n;
    tell_memory(gs->env);
}

uint64_t groups_env_limit_for_new(const struct groups_env *env)
{
    uint64_t unreserved = env->set.memory_max - env->set.memory_max / 8;
    return env->memory_lowered ? SL_MIN(env->memory_lowered, unreserved) : unreserved;
}

static bool refuses(struct groups_env *env, uint64_t limit, const char *what)
{
    uint64_t used = env->memory + env->elsewhere;
    if (used < limit)
        return false;
    env->refused++;
    SL_LOG_EVERY(10000, SL_ERROR, "coord",
                 "%s are refused: bytes=%" PRIu64 " limit=%" PRIu64
                 "; delete unused groups, or raise sluice.groups.max.bytes, which needs no restart",
                 what, used, limit);
    return true;
}

bool groups_env_full(struct groups_env *env, bool known)
{
    uint64_t max = env->set.memory_max;
    return known ? refuses(env, max + max / 4, "new members of groups")
                 : refuses(env, groups_env_limit_for_new(env), "new groups");
}

// Other kinds of state can lower the limit to an eighth below the use, so the reserve above a lowered limit is a quarter.
bool groups_env_offsets_full(struct groups_env *env)
{
    uint64_t for_new = groups_env_limit_for_new(env);
    return refuses(env, SL_MIN(for_new + for_new / 4, env->set.memory_max), "offsets of further partitions");
}

// ---- the table --------------------------------------------------------------------------------------------------------
struct group *groups_find(struct groups *gs, struct kp_str id)
{
    struct group *g = NULL;
    HASH_FIND(hh, gs->table, id.p, (unsigned)id.n, g);
    if (g)
        coord_see(gs->x, g->mark);
    else
        coord_see_gone(gs->x);
    return g;
}

struct group *groups_make(struct groups *gs, struct kp_str id)
{
    struct group *g = groups_find(gs, id);
    if (g)
        return g;
    g = calloc(1, sizeof(*g));
    if (!g)
        sl_panic("coordinator: out of memory for a group");
    g->id = group_strdup(id);
    g->id_len = (uint32_t)id.n;
    HASH_ADD_KEYPTR(hh, gs->table, g->id, g->id_len, g);
    groups_account(gs, GROUP_COST + g->id_len);
    gs->env->count++;
    return g;
}

void group_reset(struct groups *gs, struct group *g, const struct group_type *type, void *state)
{
    if (g->type)
        g->type->destroy(gs, g);
    gs->watching -= g->type && g->type->image;
    gs->watching += type && type->image;
    g->type = type;
    g->state = state;
}

void groups_collect(struct groups *gs, struct group *g)
{
    if (g->type || g->offsets.topics)
        return;
    coord_forget(gs->x, &g->mark);
    if (gs->sweep_next == g)
        gs->sweep_next = g->hh.next;
    if (gs->purge_next == g)
        gs->purge_next = g->hh.next;
    if (gs->overview_next == g)
        gs->overview_next = g == gs->overview_last ? NULL : g->hh.next;
    if (gs->overview_last == g)
        gs->overview_last = g->hh.prev;
    gs->env->count--;
    groups_account(gs, -(int64_t)(GROUP_COST + g->id_len));
    HASH_DEL(gs->table, g);
    free(g->id);
    free(g);
}

// ---- help for the kinds -------------------------------------------------------------------------------------------------
char *group_strdup(struct kp_str s)
{
    if (s.n < 0)
        return NULL;
    char *p = malloc((size_t)s.n + 1);
    if (!p)
        sl_panic("coordinator: out of memory for a string");
    if (s.n)
        memcpy(p, s.p, (size_t)s.n);
    p[s.n] = 0;
    return p;
}

bool group_text_ok(struct kp_str s)
{
    return s.n <= 0 || !memchr(s.p, 0, (size_t)s.n);
}

bool group_texts_ok(const struct kp_str *v, int32_t n)
{
    bool ok = true;
    for (int32_t i = 0; i < n; i++)
        ok = ok && group_text_ok(v[i]);
    return ok;
}

void *req_zalloc(struct coord_req *q, size_t n)
{
    void *p = arena_zalloc(req_arena(q), n);
    if (!p)
        sl_panic("coordinator: out of memory for an answer");
    return p;
}

struct kp_bytes req_bytes(struct coord_req *q, struct kp_bytes b)
{
    if (b.n <= 0)
        return (struct kp_bytes){(const uint8_t *)"", b.n};
    uint8_t *p = arena_alloc(req_arena(q), (size_t)b.n);
    if (!p)
        sl_panic("coordinator: out of memory for an answer");
    memcpy(p, b.p, (size_t)b.n);
    return (struct kp_bytes){p, b.n};
}

struct kp_str req_str(struct coord_req *q, struct kp_str s)
{
    struct kp_bytes b = req_bytes(q, (struct kp_bytes){(const uint8_t *)s.p, s.n});
    return (struct kp_str){(const char *)b.p, s.n};
}

void req_fail(struct groups *gs, struct coord_req *q, int16_t error, const char *format, ...)
{
    enum { TEXT_MAX = 512 };
    char *text = req_zalloc(q, TEXT_MAX);
    va_list ap;
    va_start(ap, format);
    vsnprintf(text, TEXT_MAX, format, ap);
    va_end(ap);
    q->message = text;
    q->out = NULL;
    coord_answer_error(gs->x, q, error);
}

bool group_text_blank(struct kp_str s)
{
    for (int32_t i = 0; i < s.n; i++)
        if ((unsigned char)s.p[i] > ' ')
            return false;
    return s.n >= 0;
}

const struct config *groups_config(const struct groups_env *env)
{
    return coord_config(env->topics, env->r, env->set.cfg);
}

// What can be set was checked when it was (config_resource_check).
int32_t group_setting(const struct groups_env *env, const char *group, const char *key, enum cfg_key fallback)
{
    const char *text = env->topics->group_config ? env->topics->group_config(env->r, group, key) : NULL;
    char *rest = NULL;
    long long v = text ? strtoll(text, &rest, 10) : 0;
    bool good = text && rest != text && !rest[strspn(rest, " \t\r\n")] && v >= 0 && v <= INT32_MAX;
    const struct config *cfg = groups_config(env);
    return (int32_t)(good ? config_group_clamp(cfg, key, v) : cfg_int(cfg, fallback));
}

uint64_t groups_hash_topics(const struct groups_env *env, const struct kp_str *sorted, uint32_t n)
{
    struct arena a;
    uint32_t found = 0;
    arena_init(&a, 0);
    uint64_t *hashes = arena_array(&a, (size_t)n + 1, sizeof(*hashes));
    for (uint32_t i = 0; i < n; i++) {
        struct coord_topic t;
        if (!env->topics->by_name(env->r, sorted[i].p, (size_t)sorted[i].n, &t))
            continue;
        if (!hashes || cg_topic_hash(&t.id, sorted[i], t.partitions, NULL, &a, &hashes[found++]))
            sl_panic("coordinator: out of memory for the hash of topic %s", t.name);
    }
    uint64_t hash = cg_group_hash(hashes, found);
    arena_free(&a);
    return hash;
}

// ---- the classic protocol, to whatever kind the group is -------------------------------------------------------------------
static bool join_texts_ok(const struct kp_join_group_request *m)
{
    bool ok =
        group_text_ok(m->member_id) && group_text_ok(m->group_instance_id) && group_text_ok(m->protocol_type);
    for (int32_t i = 0; i < m->protocols_n; i++)
        ok = ok && m->protocols[i].name.n <= PROTOCOL_NAME_MAX && group_text_ok(m->protocols[i].name);
    return ok;
}

// No group accepts a join that names none, so none is made or converted for it.
static bool names_protocol(const struct kp_join_group_request *m)
{
    return m->protocol_type.n > 0 && m->protocols_n > 0;
}

// A group without members, or none, takes a classic join as a new classic group does: classic_join makes it one.
void groups_join(struct groups *gs, struct coord_req *q)
{
    const struct kp_join_group_request *m = q->in;
    struct group *g = groups_find(gs, q->group);
    if (m->protocols_n > JOIN_PROTOCOLS_MAX || !join_texts_ok(m))
        coord_answer_error(gs->x, q, KERR_INVALID_REQUEST);
    else if ((g && !group_rules(g)->join) || (m->member_id.n <= 0 && !names_protocol(m)))
        coord_answer_error(gs->x, q, KERR_INCONSISTENT_GROUP_PROTOCOL);
    else if (g)
        group_rules(g)->join(gs, g, q);
    else
        group_classic_type.join(gs, NULL, q);
}

void groups_join_empty(struct groups *gs, struct group *g, struct coord_req *q)
{
    const struct kp_join_group_request *m = q->in;
    if (m->member_id.n > 0) {
        coord_answer_error(gs->x, q, KERR_UNKNOWN_MEMBER_ID);
        return;
    }
    if (gs->x->letting_go ||
        groups_full(gs, true)) { // the same that classic_join would say, before anything is changed
        coord_answer_error(gs->x, q,
                           gs->x->letting_go ? KERR_NOT_COORDINATOR : KERR_COORDINATOR_NOT_AVAILABLE);
        return;
    }
    g->type->tombstones(gs, g);
    uint32_t n = gs->x->sink.n;
    group_reset(gs, g, NULL, NULL);
    classic_join(gs, g, q);
    if (group_kind(g) == GROUP_CLASSIC && gs->x->sink.n == n)
        classic_emit_new(gs, classic_of(g));
}

void groups_sync(struct groups *gs, struct coord_req *q)
{
    struct group *g = groups_find(gs, q->group);
    if (!g || !group_rules(g)->sync || group_rules(g)->is_empty(g))
        coord_answer_error(gs->x, q, KERR_UNKNOWN_MEMBER_ID);
    else
        group_rules(g)->sync(gs, g, q);
}

void groups_heartbeat(struct groups *gs, struct coord_req *q)
{
    struct group *g = groups_find(gs, q->group);
    if (!g || !group_rules(g)->heartbeat)
        coord_answer_error(gs->x, q, KERR_UNKNOWN_MEMBER_ID);
    else
        group_rules(g)->heartbeat(gs, g, q);
}

void groups_leave(struct groups *gs, struct coord_req *q)
{
    struct group *g = groups_find(gs, q->group);
    if (!g || !group_rules(g)->leave)
        coord_answer_error(gs->x, q, KERR_UNKNOWN_MEMBER_ID);
    else
        group_rules(g)->leave(gs, g, q);
}

// ---- requests by API key ------------------------------------------------------------------------------------------------
static const struct {
    int16_t api;
    group_request_fn fn;
} REQUESTS[] = {
    {KEY_OFFSET_COMMIT, groups_commit},
    {KEY_OFFSET_FETCH, groups_fetch},
    {KEY_JOIN_GROUP, groups_join},
    {KEY_HEARTBEAT, groups_heartbeat},
    {KEY_LEAVE_GROUP, groups_leave},
    {KEY_SYNC_GROUP, groups_sync},
    {KEY_DESCRIBE_GROUPS, groups_describe},
    {KEY_LIST_GROUPS, groups_list},
    {COORD_OVERVIEW, groups_overview},
    {KEY_WRITE_TXN_MARKERS, groups_end_txn},
    {KEY_DELETE_GROUPS, groups_delete},
    {KEY_SHARE_GROUP_HEARTBEAT, sg_heartbeat},
    {KEY_SHARE_GROUP_DESCRIBE, sg_describe},
    {KEY_DESCRIBE_SHARE_GROUP_OFFSETS, sg_describe_offsets},
    {KEY_ALTER_SHARE_GROUP_OFFSETS, sg_alter_offsets},
    {KEY_DELETE_SHARE_GROUP_OFFSETS, sg_delete},
    {COORD_SHARE_DONE, sg_work_done},
    {KEY_OFFSET_DELETE, groups_delete_offsets},
    {KEY_CONSUMER_GROUP_HEARTBEAT, cg_heartbeat},
    {KEY_CONSUMER_GROUP_DESCRIBE, cg_describe},
    {KEY_STREAMS_GROUP_HEARTBEAT, streams_heartbeat},
    {KEY_STREAMS_GROUP_DESCRIBE, streams_describe},
};

static void on_request(void *co, struct coord_req *q)
{
    if (!group_text_ok(q->group)) {
        coord_answer_error(((struct groups *)co)->x, q, KERR_INVALID_GROUP_ID);
        return;
    }
    if ((q->api == KEY_OFFSET_FETCH || q->api == KEY_OFFSET_COMMIT) && groups_purging(co, q->group)) {
        coord_answer_error(((struct groups *)co)->x, q, KERR_COORDINATOR_LOAD_IN_PROGRESS);
        return;
    }
    for (size_t i = 0; i < SL_ARRAY_LEN(REQUESTS); i++)
        if (REQUESTS[i].api == q->api) {
            REQUESTS[i].fn(co, q);
            return;
        }
    struct groups *gs = co;
    coord_answer_error(gs->x, q, KERR_UNSUPPORTED_VERSION);
}

// ---- life ------------------------------------------------------------------------------------------------------------------
static void *on_create(struct crt_part *p, struct coord_ctx *x, void *arg)
{
    struct groups *gs = calloc(1, sizeof(*gs));
    if (!gs)
        sl_panic("coordinator: out of memory for partition %d", p ? p->key.partition : -1);
    gs->x = x;
    gs->env = arg;
    gs->env->partitions_n++;
    gs->loading = true;
    groups_sweep_init(gs);
    return gs;
}

static void on_loaded(void *co)
{
    struct groups *gs = co;
    struct group *g, *tmp;
    gs->loading = false;
    HASH_ITER(hh, gs->table, g, tmp)
    {
        coord_see(gs->x, g->mark);
        if (g->type)
            g->type->loaded(gs, g);
        else
            groups_collect(gs, g);
    }
    groups_sweep_start(gs);
}

static void on_let_go(void *co, int16_t error)
{
    struct groups *gs = co;
    struct group *g, *tmp;
    HASH_ITER(hh, gs->table, g, tmp)
    if (g->type)
        g->type->let_go(gs, g, error);
}

static void on_destroy(void *co)
{
    struct groups *gs = co;
    struct group *g, *tmp;
    HASH_ITER(hh, gs->table, g, tmp)
    {
        group_reset(gs, g, NULL, NULL);
        offsets_free(gs, g);
        groups_collect(gs, g);
    }
    offset_txns_free(gs);
    groups_sweep_stop(gs);
    SL_ASSERT(!gs->table && gs->memory == 0);
    gs->env->partitions_n--;
    free(gs);
}

const struct crt_ops groups_ops = {
    .serves_uncommitted = true,
    .name = "groups",
    .create = on_create,
    .replay = groups_replay,
    .replay_end = groups_replay_end,
    .refused = groups_refused,
    .loaded = on_loaded,
    .request = on_request,
    .let_go = on_let_go,
    .image = groups_image,
    .destroy = on_destroy,
};
