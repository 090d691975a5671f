// The progress oracle; see cluster.h. One node of a healthy cluster gets one fault, which lasts.
//
// - A partition that has enough other in-sync replicas never goes without an acks=all write for longer than the fault's bound. Where the
//   node is a follower, the leader may first wait for replica.lag.time.max.ms.
// - A leader that is deposed meanwhile stops acknowledging acks=1 writes within that bound: they are lost.
// - A disk that is only slow moves no leadership, unless its node hands it over as an outlier.
#include "tests/sim/cluster/cluster.h"

#include <inttypes.h>

static const uint64_t STEP_NS = 20 * MS;

struct watch {
    struct history *h;
    uint64_t bound_ns, pause_ns;
    uint64_t sent_at, acked_at; // of the last write that was acknowledged
    int32_t old_leader;         // the node with the fault, until it has refused a write; else 0
    bool runs, stops;
};

// ---- faults -----------------------------------------------------------------------------------------------------------------
static void fill_disk(struct cluster *c, struct machine *m)
{
    disks_fill(c, m, DISK_DATA | DISK_SECOND, true);
}

static void freeze_disk(struct cluster *c, struct machine *m)
{
    disks_freeze(c, m, disks_choose(c, m), true);
}

static void slow_disk(struct cluster *c, struct machine *m)
{
    disks_slow(c, m, disks_choose(c, m), (c->default_timeouts ? 100 : 10) * MS * (1 + run_below(c->r, 2)));
}

static void isolate(struct cluster *c, struct machine *m)
{
    uint32_t way = run_below(c->r, 3);
    for (uint32_t other = 1; other <= c->n; other++) {
        if (way != 0)
            cluster_cut(c, (uint32_t)m->id, other, false);
        if (way != 1)
            cluster_cut(c, other, (uint32_t)m->id, false);
    }
}

static void block_port(struct cluster *c, struct machine *m)
{
    uint16_t port = cluster_any_port(c);
    bool inbound = run_chance(c->r, 1, 2);
    for (uint32_t other = 1; other <= c->n; other++)
        cluster_block_port(c, inbound ? other : (uint32_t)m->id, inbound ? (uint32_t)m->id : other, port);
}

static const struct fault {
    const char *name;
    void (*begin)(struct cluster *c, struct machine *m);
    uint32_t part;     // of the story: WITHOUT_*
    uint32_t bound_ms; // with default timeouts
} FAULTS[] = {
    {"a full disk", fill_disk, WITHOUT_FULL_LEADER, 5000},
    {"a frozen disk", freeze_disk, WITHOUT_FROZEN_LEADER, 20000},
    // The story's journal files have 128 KiB, so an append may wait for a checkpoint of a hundred writes, 20 s at 200 ms each. With
    // acks=all it may do so on the leader and again on the follower. Hence 45 s; tests/clients/clustered/health.py
    // (`slow`) bounds the pause with journals that no append waits for.
    {"a slow disk", slow_disk, WITHOUT_SLOW_LEADER, 45000},
    {"cut links", isolate, WITHOUT_ISOLATED_LEADER, 20000},
    {"a blocked port", block_port, WITHOUT_BLOCKED_LEADER, 20000},
};

static bool cuts_links(const struct fault *f)
{
    return f->begin == isolate || f->begin == block_port;
}

// ---- watching ---------------------------------------------------------------------------------------------------------------
// A client that still believes in the old leader.
static void probe_old_leader(void *arg)
{
    struct watch *w = arg;
    struct cluster *c = w->h->c;
    struct visitor v;
    visitor_init(&v, c);
    v.timeout_ms = (int32_t)(w->bound_ns / MS / 10);
    v.node = w->old_leader;
    for (uint64_t led_at = sim_now_ns(c->r->w); w->old_leader && !w->stops; fiber_sleep(w->pause_ns)) {
        uint64_t now = sim_now_ns(c->r->w);
        if (w->h->leader == w->old_leader) {
            led_at = now;
            continue;
        }
        (void)visitor_fill(&v, (struct stamp){0}, &BATCH_OPTIONS_DEFAULT);
        if (visitor_produce(&v, w->h, 1, NULL))
            w->old_leader = 0;
        else if (now - led_at > cluster_scale_ms(c, c->fault->bound_ms) * MS)
            HISTORY_FAIL(w->h, "node %d, which has %s, acknowledges writes long after it was deposed", v.node,
                         c->fault->name);
    }
    visitor_end(&v);
    c->clients--;
}

// A client that always knows the leader, so that only the cluster's time is measured.
static void probe(void *arg)
{
    struct watch *w = arg;
    struct cluster *c = w->h->c;
    struct visitor v;
    visitor_init(&v, c);
    v.timeout_ms = (int32_t)(w->bound_ns / MS / 10);
    for (; !w->stops; fiber_sleep(w->pause_ns)) {
        uint64_t sent_at = sim_now_ns(c->r->w);
        if (w->h->leader < 0)
            continue;
        if (v.node != w->h->leader)
            visitor_move_to(&v, w->h->leader);
        v.failures = 0;
        (void)visitor_fill(&v, (struct stamp){0}, &BATCH_OPTIONS_DEFAULT);
        if (visitor_produce(&v, w->h, -1, NULL))
            continue;
        w->sent_at = sent_at;
        w->acked_at = sim_now_ns(c->r->w);
    }
    visitor_end(&v);
    w->runs = false;
    c->clients--;
}

static const struct meta_topic *topic_of(struct history *h)
{
    return meta_find_topic(cluster_image(h->c), h->topic, strlen(h->topic));
}

static bool can_do_without(struct history *h, const struct machine *m)
{
    int needs = SL_MIN((int)topic_of(h)->config->min_insync_replicas, __builtin_popcount(h->replicas));
    return __builtin_popcount(h->isr & ~(1u << m->id)) >= needs;
}

static int32_t preferred_leader(struct history *h)
{
    return topic_of(h)->partitions[h->partition].replicas[0];
}

// The node is a follower, or becomes one by the next preferred election. Of two replicas that do not reach each other, nobody can tell
// which one is at fault.
static bool may_wait_for_lag(struct history *h, const struct machine *m, const struct fault *f)
{
    return h->replicas & 1u << m->id && (h->leader != m->id || preferred_leader(h) != m->id ||
                                         (cuts_links(f) && __builtin_popcount(h->replicas) == 2));
}

static void watch_begin(struct watch *w, struct history *h, const struct machine *m, const struct fault *f)
{
    struct cluster *c = h->c;
    uint64_t bound_ns = cluster_scale_ms(c, f->bound_ms) * MS;
    *w = (struct watch){.h = h,
                        .bound_ns = bound_ns + (may_wait_for_lag(h, m, f) ? c->lag_ms * MS * 3 / 2 : 0),
                        .pause_ns = cluster_scale_ms(c, SL_MIN(f->bound_ms, 20000u)) * MS / 30,
                        .acked_at = sim_now_ns(c->r->w),
                        .runs = f->begin == slow_disk || can_do_without(h, m)};
    if (w->runs)
        clients_spawn(c, probe, w);
    if (h->leader == m->id &&
        c->n > 2) { // one of two brokers that does not reach the other cannot know that it is deposed
        w->old_leader = m->id;
        clients_spawn(c, probe_old_leader, w);
    }
}

// Whether a write that was sent after `since` has been acknowledged, and only by the leader.
static bool has_resumed(const struct watch *w, const struct machine *m, const struct fault *f, uint64_t since)
{
    const struct history *h = w->h;
    uint64_t waited = sim_now_ns(h->c->r->w) - w->acked_at;
    if (w->runs && waited > w->bound_ns)
        HISTORY_FAIL(h, "no acks=all write for %" PRIu64 " ms while node %d has %s; leader %d, in sync %#x",
                     (uint64_t)(waited / MS), m->id, f->name, h->leader, h->isr);
    return (!w->runs || w->sent_at >= since) && (!w->old_leader || w->old_leader == h->leader);
}

// The preferred replica may take the lead at any time.
static void check_leader_stays(struct history *h, int32_t was, const struct machine *m)
{
    bool may_hand_over = (was == m->id || preferred_leader(h) == m->id) &&
                         __builtin_popcount(h->replicas) > 2 && topic_of(h)->config->min_insync_replicas == 2;
    if (h->leader != was && h->leader != preferred_leader(h) && !(may_hand_over && h->leader > 0))
        HISTORY_FAIL(h, "the lead moves from node %d to %d, though the disk of node %d is only slow", was,
                     h->leader, m->id);
}

static void watch_all(struct cluster *c, struct watch *watches, struct machine *m, const struct fault *f)
{
    int32_t leaders[SL_ARRAY_LEN(c->parts)];
    // By then the fault has had its effect, if it has any.
    uint64_t since = sim_now_ns(c->r->w) + cluster_scale_ms(c, SL_MIN(f->bound_ms, 8000u)) * MS;
    for (size_t i = 0; i < SL_ARRAY_LEN(c->parts); i++) {
        leaders[i] = c->parts[i].leader;
        watch_begin(&watches[i], &c->parts[i], m, f);
    }
    f->begin(c, m);
    for (bool done = false; !done;) {
        cluster_pass(c, STEP_NS);
        done = true;
        for (size_t i = 0; i < SL_ARRAY_LEN(c->parts); i++) {
            done &= has_resumed(&watches[i], m, f, since);
            if (f->begin == slow_disk)
                check_leader_stays(&c->parts[i], leaders[i], m);
        }
    }
    for (size_t i = 0; i < SL_ARRAY_LEN(c->parts); i++)
        watches[i].stops = true;
}

void progress_choose(struct cluster *c)
{
    const struct fault *choice[SL_ARRAY_LEN(FAULTS)];
    uint32_t n = 0, forced = c->r->with & WITHOUT_PROGRESS;
    for (const struct fault *f = FAULTS; f < FAULTS + SL_ARRAY_LEN(FAULTS); f++)
        if (forced ? forced & f->part : cluster_has(c, f->part))
            choice[n++] = f;
    c->fault = n ? choice[run_below(c->r, n)] : NULL;
    if (!c->fault || c->default_timeouts)
        return;
    // The timeouts keep the order of the defaults: a session outlasts a change of the quorum, and a leader finds that it is cut off
    // before it would drop its followers from the ISR.
    c->session_ms = 1500;
    if (cuts_links(c->fault))
        c->lag_ms = 3000;
}

void progress_check(struct cluster *c)
{
    static struct watch watches[SL_ARRAY_LEN(c->parts)]; // the probes end later
    const struct fault *f = c->fault;
    cluster_calm_with_voters(c);
    struct machine *m = cluster_victim(c);
    run_say(c->r, "writes have to go on while node %d has %s", m->id, f->name);
    c->closing = true; // if it ends, it stays down
    watch_all(c, watches, m, f);
    c->closing = false;
    c->r->sum->progress_checks++;
    cluster_calm(c);
}
