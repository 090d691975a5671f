// This file turns a layout into the input of a planner (spread_plan.h), explains why there is no plan, and prints one.
#include "tools/cli/commands/rebalance.h"

#include "engine/base/must.h"
#include "tools/cli/commands/overrides.h"
#include "tools/cli/commands/spread_plan.h"

enum { ATTEMPTS = 5, RETRY_NS = 200 * 1000 * 1000 };

struct input {
    struct rebalance *r;
    struct layout *l;
    enum rebalance_goal goal;
    struct spread_broker *brokers;
    struct spread_part *parts;
    uint32_t *source; // of each of `parts`, its index in the layout
    uint32_t brokers_n, parts_n;
    struct sbuf why; // there is no plan
};

bool rebalance_covers(const struct rebalance *r, const struct layout_part *p)
{
    for (uint32_t i = 0; i < r->topics_n; i++)
        if (!strcmp(r->topics[i], p->topic))
            return true;
    return !r->topics_n;
}

struct id_list rebalance_settled(struct rebalance *r, const struct layout_part *p)
{
    struct layout *l = &r->layout;
    bool cancelled = layout_first_named(l, p->adding) >= 0 && rebalance_covers(r, p);
    size_t extra = SL_MIN((size_t)r->factor, (size_t)l->brokers_n);
    struct id_list list = {must_array(&l->arena, (size_t)p->replicas.n + extra, sizeof(int32_t)), 0};
    for (int32_t i = 0; i < p->replicas.n; i++)
        if (!id_list_has(cancelled ? p->adding : p->removing, p->replicas.v[i]))
            list.v[list.n++] = p->replicas.v[i];
    return list;
}

// ---- input ----------------------------------------------------------------------------------------------------------------
static bool take_brokers(struct input *in, const config_list *flags)
{
    struct layout *l = in->l;
    bool any_open = false;
    in->brokers = must_array(&l->arena, l->brokers_n, sizeof(*in->brokers));
    for (struct layout_broker *b = l->brokers; b < l->brokers + l->brokers_n; b++) {
        uint32_t rack = 0;
        while (!kp_str_eq(l->brokers[rack].rack, b->rack))
            rack++;
        b->cordoned |= overrides_have_flag(flags, b->id, NODE_FLAG_LEAVING);
        if (id_list_has(l->named, b->id))
            continue;
        any_open |= b->up && !b->cordoned;
        in->brokers[in->brokers_n++] = (struct spread_broker){
            .id = b->id, .rack = rack, .closed = !b->up || b->cordoned, .space = b->space};
    }
    if (l->named.n && !any_open)
        sbuf_puts(&in->why, "no broker would be left that is up and not cordoned: add one first");
    return !in->why.len;
}

static bool has_offline_replica(const struct input *in, const struct layout_broker *b)
{
    for (const struct layout_part *p = in->l->parts; p < in->l->parts + in->l->parts_n; p++)
        if (id_list_has(b->up ? p->offline : p->replicas, b->id) && rebalance_covers(in->r, p))
            return true;
    return false;
}

// Balancing around a broker that is down would be undone when it returns. Emptying another one cannot wait for that.
static bool check_offline(struct input *in)
{
    struct sbuf ids = {0};
    for (const struct layout_broker *b = in->l->brokers; b < in->l->brokers + in->l->brokers_n; b++)
        if (!id_list_has(in->l->named, b->id) && has_offline_replica(in, b))
            sbuf_printf(&ids, "%s%d", ids.len ? "," : "", b->id);
    if (ids.len && in->l->named.n && !in->r->factor)
        in->goal = REBALANCE_EVACUATE;
    else if (ids.len)
        sbuf_printf(
            &in->why,
            "replicas are offline on broker %s: bring them back, or add --without %s to replace them%s",
            sbuf_cstr(&ids), sbuf_cstr(&ids),
            in->l->moving ? "; `sluice spread --cancel` cancels the running reassignments" : "");
    sbuf_free(&ids);
    return !in->why.len;
}

static bool check_part(struct input *in, const struct layout_part *p, struct id_list now, uint32_t wanted)
{
    uint32_t usable = 0;
    for (uint32_t b = 0; b < in->brokers_n; b++)
        usable += !in->brokers[b].closed || id_list_has(now, in->brokers[b].id);
    if (p->leader < 0 || !now.n)
        sbuf_printf(&in->why, "%s-%d has no leader, so it cannot be reassigned", p->topic, p->index);
    else if (wanted > usable)
        sbuf_printf(&in->why,
                    "topic %s: replication factor %u is larger than the number of brokers, %u%s: add a "
                    "broker, or run "
                    "`sluice spread %s --replicas N`",
                    p->topic, wanted, usable,
                    usable < in->l->brokers_n ? ", not counting those that are leaving, down or cordoned"
                                              : "",
                    p->topic);
    return !in->why.len;
}

// While brokers leave, a partition without a leader does not hold up the others. rebalance_finish reports it.
static bool take_parts(struct input *in)
{
    struct layout *l = in->l;
    uint32_t topic = 0;
    for (uint32_t i = 0; i < l->parts_n; i++) {
        const struct layout_part *p = &l->parts[i];
        struct id_list now = rebalance_settled(in->r, p);
        uint32_t wanted = (uint32_t)(in->r->factor ? in->r->factor : now.n);
        if (!rebalance_covers(in->r, p) || (p->leader < 0 && l->named.n && !in->r->factor)) {
            for (uint32_t b = 0; b < in->brokers_n; b++)
                in->brokers[b].bytes += id_list_has(now, in->brokers[b].id) ? p->bytes : 0;
            continue;
        }
        if (!check_part(in, p, now, wanted))
            return false;
        topic += in->parts_n && l->parts[in->source[in->parts_n - 1]].topic != p->topic;
        in->source[in->parts_n] = i;
        in->parts[in->parts_n++] = (struct spread_part){now.v, (uint32_t)now.n, wanted, topic, p->bytes};
    }
    return true;
}

// ---- planning -------------------------------------------------------------------------------------------------------------
static struct id_list target_of(const struct spread_part *p)
{
    return (struct id_list){p->replicas, (int32_t)p->n};
}

static const struct spread_broker *find_overfilled(const struct input *in)
{
    for (const struct spread_broker *b = in->brokers; b < in->brokers + in->brokers_n; b++) {
        int64_t incoming = 0;
        for (uint32_t i = 0; i < in->parts_n; i++)
            if (id_list_has(target_of(&in->parts[i]), b->id) &&
                !id_list_has(in->l->parts[in->source[i]].replicas, b->id))
                incoming += in->parts[i].bytes;
        if (incoming > b->space)
            return b;
    }
    return NULL;
}

static bool plan_counts(struct input *in)
{
    char size[OUT_SIZE_MAX];
    spread_plan(in->brokers, in->brokers_n, in->parts, in->parts_n);
    const struct spread_broker *full = find_overfilled(in);
    if (full)
        sbuf_printf(&in->why,
                    "broker %d has space for %s, too little for an even share of the replicas: use --by "
                    "bytes, or free space",
                    full->id, out_size_text(full->space, size));
    return !full;
}

static bool plan_bytes(struct input *in)
{
    char size[OUT_SIZE_MAX];
    const struct spread_part *unplaced =
        spread_plan_bytes(in->brokers, in->brokers_n, in->parts, in->parts_n, in->goal == REBALANCE_BYTES);
    if (!unplaced)
        return true;
    const struct layout_part *p = &in->l->parts[in->source[unplaced - in->parts]];
    sbuf_printf(&in->why, "no broker has space for %s-%d, of %s: add a broker, or free space", p->topic,
                p->index, out_size_text(p->bytes, size));
    return false;
}

static bool plan_once(struct input *in, const config_list *flags)
{
    struct rebalance *r = in->r;
    in->parts = must_array(&in->l->arena, in->l->parts_n, sizeof(*in->parts));
    in->source = must_array(&in->l->arena, in->l->parts_n, sizeof(*in->source));
    if (!take_brokers(in, flags) || !check_offline(in) || !take_parts(in) ||
        !(in->goal == REBALANCE_COUNTS ? plan_counts(in) : plan_bytes(in)))
        return false;
    r->planned = r->shrunk = 0;
    for (uint32_t i = 0; i < in->parts_n; i++) {
        struct layout_part *p = &in->l->parts[in->source[i]];
        struct id_list now = rebalance_settled(r, p);
        p->target = target_of(&in->parts[i]);
        p->chosen = !id_list_equal(now, p->target);
        r->planned += p->chosen;
        r->shrunk += p->target.n < now.n;
    }
    return true;
}

// The broker's metadata may lag behind the controller, so an obstacle counts only if it lasts.
bool rebalance_plan(struct rebalance *r)
{
    for (int attempt = 1;; attempt++) {
        struct input in = {.r = r, .l = &r->layout, .goal = r->goal};
        const config_list *flags = overrides_read(in.l, RESOURCE_BROKER, "");
        if (!flags || plan_once(&in, flags))
            return flags != NULL;
        if (attempt == ATTEMPTS)
            cli_error(in.l->c, "%s", sbuf_cstr(&in.why));
        sbuf_free(&in.why);
        if (attempt == ATTEMPTS)
            return false;
        fiber_sleep(RETRY_NS);
        if (!layout_read(in.l))
            return false;
    }
}

// ---- output ---------------------------------------------------------------------------------------------------------------
struct holding {
    int64_t bytes;
    uint32_t replicas;
};

static void add_holdings(const struct layout *l, struct holding *of, struct id_list replicas, int64_t bytes)
{
    for (int32_t i = 0; i < replicas.n; i++) {
        struct holding *h = &of[layout_broker(l, replicas.v[i]) - l->brokers];
        h->bytes += bytes;
        h->replicas++;
    }
}

static int32_t count_racks(const struct layout *l, struct id_list replicas)
{
    int32_t n = 0;
    for (int32_t i = 0; i < replicas.n; i++) {
        struct kp_str rack = layout_broker(l, replicas.v[i])->rack;
        int32_t first = 0;
        while (!kp_str_eq(layout_broker(l, replicas.v[first])->rack, rack))
            first++;
        n += first == i && rack.n >= 0;
    }
    return n;
}

static void print_summary(struct rebalance *r)
{
    struct layout *l = &r->layout;
    struct holding *before = must_array(&l->arena, l->brokers_n, sizeof(*before));
    struct holding *after = must_array(&l->arena, l->brokers_n, sizeof(*after));
    char size[OUT_SIZE_MAX], later[OUT_SIZE_MAX];
    int64_t copied = 0;
    uint32_t fewer_racks = 0;
    for (const struct layout_part *p = l->parts; p < l->parts + l->parts_n; p++) {
        struct id_list now = rebalance_settled(r, p), target = p->chosen ? p->target : now;
        add_holdings(l, before, now, p->bytes);
        add_holdings(l, after, target, p->bytes);
        for (int32_t i = 0; i < target.n; i++)
            copied += id_list_has(now, target.v[i]) ? 0 : p->bytes;
        fewer_racks += p->chosen && target.n >= now.n && count_racks(l, target) < count_racks(l, now);
    }
    for (uint32_t i = 0; i < l->brokers_n; i++) {
        const struct layout_broker *b = &l->brokers[i];
        const char *remark = id_list_has(l->named, b->id) ? " (leaving)"
                             : !b->up                     ? " (down)"
                             : b->cordoned                ? " (cordoned)"
                                                          : "";
        cli_note(l->c, "broker %d: replicas %u -> %u, %s -> %s%s", b->id, before[i].replicas,
                 after[i].replicas, out_size_text(before[i].bytes, size),
                 out_size_text(after[i].bytes, later), remark);
    }
    cli_note(l->c, "partitions to reassign: %u, %s to copy", r->planned, out_size_text(copied, size));
    if (l->moving)
        cli_note(l->c, "this plan follows the running reassignments, of which there are %u", l->moving);
    if (fewer_racks)
        cli_warn("partitions that will span fewer racks, for lack of a usable broker there: %u", fewer_racks);
}

void rebalance_print(struct rebalance *r)
{
    struct layout *l = &r->layout;
    struct out *o = &l->c->out;
    bool sized = o->form != OUT_TABS; // scripts rely on four fields
    out_begin(o, sized ? "topic #partition from to #size" : "topic #partition from to");
    for (const struct layout_part *p = l->parts; p < l->parts + l->parts_n; p++) {
        if (!p->chosen)
            continue;
        struct id_list now = rebalance_settled(r, p);
        out_text(o, p->topic);
        out_int(o, p->index);
        out_ints(o, now.v, now.n);
        out_ints(o, p->target.v, p->target.n);
        if (sized)
            out_size(o, p->bytes);
    }
    out_end(o);
    print_summary(r);
}
