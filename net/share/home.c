// This file makes a net service the home of share groups. It handles messages between services, groups and
// their settings, and shutdown.
#include "net/share/share_private.h"

#include "engine/base/duration.h"
#include "engine/base/limit_gauges.h"
#include "engine/base/state_budget.h"
#include "engine/config/config_groups.h"
#include "engine/config/dead_letters.h"
#include "engine/config/memory_plan.h"
#include "engine/coord/groups/group.h"

#include <ctype.h>
#include <strings.h>

// Share partitions may take one in MEMORY_PART bytes of the process's memory, PART_BYTES each with its links. A group has all of its
// partitions in one home, so a home may have up to twice its share to reach PARTS_WANTED. What they borrow beyond that goes to
// whichever home needs it.
enum { MEMORY_PART = 32, PART_BYTES = STATE_SHARE_PARTITION_BYTES, PARTS_WANTED = 50000, LINKS_A_PART = 4 };

bool share_served(const struct net *n)
{
    const struct meta_image *img = net_image(n);
    return img && meta_feature_level(img, "share.version") > 0;
}

static void apply_limits(const struct net *n)
{
    struct share_home *h = n->share;
    struct state_budget *state = memory_plan_state(n->cfg.cfg);
    uint64_t nets = SL_MAX(n->cfg.placement->nets, 1u);
    uint64_t parts = memory_plan_of(n->cfg.cfg).limit / MEMORY_PART / nets / PART_BYTES;
    parts = SL_MAX(parts, SL_MIN(2 * parts, (uint64_t)PARTS_WANTED));
    state_budget_set_part(state, STATE_SHARE_PARTITIONS, &h->counted,
                          (uint64_t)SL_MAX(h->parts_n, h->links_n / LINKS_A_PART) * PART_BYTES);
    uint64_t most = state_budget_limit(state, STATE_SHARE_PARTITIONS, parts, nets * PART_BYTES);
    if (most > parts) {
        uint64_t elsewhere = (state->held[STATE_SHARE_PARTITIONS] - h->counted) / PART_BYTES;
        most = SL_MAX(parts, most * nets - SL_MIN(elsewhere, most * nets));
    }
    h->parts_max = (uint32_t)SL_MIN(most, (uint64_t)UINT32_MAX / LINKS_A_PART);
    // Never lowered for the partitions that exist, so that members can come back.
    uint64_t linked = SL_MAX(SL_MAX(parts, most), (uint64_t)h->parts_n);
    h->links_max = (uint32_t)SL_MIN(linked * LINKS_A_PART, (uint64_t)UINT32_MAX);
    limit_warn_early("share", "share_partitions", h->parts_n, h->parts_max);
    limit_warn_early("share", "share_session_partitions", h->links_n, h->links_max);
}

struct share_home *share_home(struct net *n)
{
    if (!n->share) {
        n->share = must_calloc(1, sizeof(*n->share));
        list_init(&n->share->posts);
        list_init(&n->share->letter_groups);
        fiber_mutex_init(&n->share->decompressing);
        apply_limits(n);
    }
    return n->share;
}

void share_tick(struct net *n)
{
    if (n->share)
        apply_limits(n);
}

struct share_use share_use(const struct net *n)
{
    const struct share_home *h = n->share;
    if (!h)
        return (struct share_use){0};
    return (struct share_use){
        .sessions = {h->sessions_n, (uint64_t)cfg_int(net_config(n), CFG_GROUP_SHARE_MAX_SHARE_SESSIONS)},
        .parts = {h->parts_n, h->parts_max},
        .links = {h->links_n, h->links_max}};
}

// ---- posts -----------------------------------------------------------------------------------------------------------
// Replied to at once; the outcome follows in a message of its own.
struct post {
    struct call call;
    struct list_node node;
    share_post_fn fn;
    uint64_t arg;
};

static void post_free(struct call *c)
{
    struct post *p = c->ptr;
    list_remove(&p->node);
    free(p);
}

void share_post(struct net *n, uint32_t to, share_post_fn fn, uint64_t arg)
{
    struct post *p = must_calloc(1, sizeof(*p));
    p->fn = fn;
    p->arg = arg;
    list_push_back(&share_home(n)->posts, &p->node);
    call_begin(&p->call, n, to, NET_SHARE, p, post_free);
}

void share_on_msg(struct net *n, uint32_t from, const struct spsc_msg *m)
{
    const struct post *p = (const struct post *)(uintptr_t)m->u[0];
    p->fn(n, from, p->arg);
    reactor_reply(n->r, from, NET_SHARE, SVC_NET)->u[0] = m->u[0];
}

// ---- groups ----------------------------------------------------------------------------------------------------------
struct share_group *share_group_get(struct net *n, struct kp_str id)
{
    struct share_home *h = share_home(n);
    struct share_group *g = NULL;
    HASH_FIND(hh, h->groups, id.p, (unsigned)id.n, g);
    if (g)
        return g;
    g = must_calloc(1, sizeof(*g) + (size_t)id.n + 1);
    g->net = n;
    list_init(&g->turn);
    list_init(&g->letter_parts);
    memcpy(g->id, id.p, (size_t)id.n);
    HASH_ADD_KEYPTR(hh, h->groups, g->id, (unsigned)id.n, g);
    h->parts_n += (uint32_t)id.n / PART_BYTES; // an id may have 32 KiB
    return g;
}

void share_group_collect(struct share_group *g)
{
    if (g->sessions || g->parts)
        return;
    g->net->share->parts_n -= g->hh.keylen / PART_BYTES;
    HASH_DEL(g->net->share->groups, g);
    free(g);
}

// Values were checked when they were set, and may have blanks around them.
static int32_t number(const struct share_group *g, const struct meta_resource *own, const char *key,
                      enum cfg_key fallback)
{
    const char *text = meta_resource_config(own, key);
    long long v = text ? strtoll(text, NULL, 10) : 0;
    const struct config *cfg = net_config(g->net);
    return (int32_t)(v > 0 && v <= INT32_MAX ? config_group_clamp(cfg, key, v) : cfg_int(cfg, fallback));
}

// What follows `word` in a value that begins with it; else NULL.
static const char *behind(const struct meta_resource *own, const char *key, const char *word)
{
    const char *text = meta_resource_config(own, key);
    while (text && isspace((unsigned char)*text))
        text++;
    return text && !strncasecmp(text, word, strlen(word)) ? text + strlen(word) : NULL;
}

void share_read_letter_topic(const struct meta_resource *group, char out[SHARE_TOPIC_TEXT])
{
    const char *text = behind(group, DEAD_LETTERS_TOPIC_KEY, "");
    size_t n = text ? strlen(text) : 0;
    while (n && isspace((unsigned char)text[n - 1]))
        n--;
    if (n)
        memcpy(out, text, SL_MIN(n, (size_t)SHARE_TOPIC_TEXT - 1));
}

const struct share_settings *share_settings(struct share_group *g)
{
    const struct meta_image *img = net_image(g->net);
    if (g->image == img->version)
        return &g->set;
    const struct meta_resource *own = meta_find_resource(img, META_RES_GROUP, g->id);
    const char *duration = behind(own, "share.auto.offset.reset", "by_duration:");
    g->image = img->version;
    g->set = (struct share_settings){
        .lock_ms = number(g, own, "share.record.lock.duration.ms", CFG_GROUP_SHARE_RECORD_LOCK_DURATION_MS),
        .delivery_limit = number(g, own, "share.delivery.count.limit", CFG_GROUP_SHARE_DELIVERY_COUNT_LIMIT),
        .max_locks =
            number(g, own, "share.partition.max.record.locks", CFG_GROUP_SHARE_PARTITION_MAX_RECORD_LOCKS),
        .read_committed = behind(own, "share.isolation.level", "read_committed") != NULL,
        .renew = !behind(own, "share.renew.acknowledge.enable", "false"),
        .letter_copies = behind(own, "errors.deadletterqueue.copy.record.enable", "true") != NULL,
        .reset = behind(own, "share.auto.offset.reset", "earliest") ? SHARE_EARLIEST : SHARE_LATEST};
    if (duration && iso_duration_ms(duration, &g->set.reset_ms))
        g->set.reset = SHARE_BY_DURATION;
    share_read_letter_topic(own, g->set.letter_topic);
    return &g->set;
}

// ---- ends ------------------------------------------------------------------------------------------------------------
// Those of one connection; all when the service stops.
static void end_sessions(struct net *n, uint32_t from, uint64_t conn)
{
    struct share_group *g, *next_group;
    struct share_session *s, *next;
    HASH_ITER(hh, share_home(n)->groups, g, next_group)
    {
        HASH_ITER(hh, g->sessions, s, next)
        {
            if (n->stopping || (s->from == from && s->conn == conn))
                share_session_end(s);
            else if (s->job && s->job->from == from && s->job->conn == conn)
                share_fetch_end(s);
        }
        share_group_collect(g);
    }
}

void share_conn_gone(struct conn *c)
{
    for (; c->share_homes; c->share_homes &= c->share_homes - 1)
        share_post(c->net, (uint32_t)__builtin_ctzll(c->share_homes), end_sessions, c->id);
}

void share_stop(struct net *n)
{
    if (n->share)
        end_sessions(n, 0, 0);
}

void share_destroy(struct net *n)
{
    struct share_home *h = n->share;
    if (!h)
        return;
    while (h->groups) {
        struct share_group *g = h->groups;
        while (g->sessions)
            share_session_free(g->sessions);
        while (g->parts)
            share_part_free(g->parts);
        share_group_collect(g);
    }
    while (!list_empty(&h->posts)) {
        struct post *p = list_entry(list_first(&h->posts), struct post, node);
        post_free(&p->call);
    }
    free(h);
    n->share = NULL;
}
