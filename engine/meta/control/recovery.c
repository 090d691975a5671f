// Unclean leader elections (KIP-966's unclean recovery). If a partition has no usable in-sync or eligible (ELR) replica, the replica
// with the most complete log wins. recovery_elect distinguishes these cases:
//
// 1. Unclean elections are off, and all members of the ISR and the ELR are back after a crash with write caching, and may lack cached
//    records. The longest log wins.
// 2. An operator has named the leader in sluice.unclean.leader.
// 3. The topic or an ElectLeaders request allows an unclean election. The most complete running replica wins.
// 4. Unclean elections are off, but some replica must have every committed record that is left (recovers_by_itself). Once all replicas
//    are back, the most complete one wins if it provably has every committed record of the others (log_report.h).
//
// This file does no I/O. When it needs the replicas' log ends, it notes that in the decision and elects nobody. control.c has them
// queried (log_survey.h), and runs the rule again with the results.
//
// If no case applies, or the logs may have diverged, the partition stays without a leader. If its ISR and ELR are empty and all its
// brokers are running, an error in the log tells the operator what to do.
#include "engine/meta/control/control_private.h"

enum { TOPIC_NAME_MAX = 255, KEY_MAX = sizeof(int32_t) + TOPIC_NAME_MAX, LOGGED_MAX = 100 };

// A partition whose election needs the log ends of these replicas.
struct log_wanted {
    struct log_wanted *next;
    const struct meta_topic *topic;
    int32_t index;
    struct ids replicas;
};

// ---- queries ------------------------------------------------------------------------------------------------------------
// Builds a query's key, and returns its length. The key has the topic's name, since the responses have no topic ids. No topic has a
// name longer than TOPIC_NAME_MAX.
static size_t key_of(char key[KEY_MAX], struct kp_str topic, int32_t index)
{
    size_t n = (size_t)SL_MIN(SL_MAX(topic.n, 0), (int32_t)TOPIC_NAME_MAX);
    memcpy(key, &index, sizeof(index));
    if (n)
        memcpy(key + sizeof(index), topic.p, n);
    return sizeof(index) + n;
}

static struct log_query *find_query(const struct log_queries *q, struct kp_str topic, int32_t index)
{
    struct log_query *x = NULL;
    char key[KEY_MAX];
    size_t n = key_of(key, topic, index);
    if (q)
        HASH_FIND(hh, q->all, key, n, x);
    return x;
}

static struct log_report *find_report(const struct log_query *x, int32_t broker)
{
    for (uint32_t i = 0; x && i < x->reports_n; i++)
        if (x->reports[i].broker == broker)
            return &x->reports[i];
    return NULL;
}

struct log_report *log_queries_report(const struct log_queries *q, struct kp_str topic, int32_t index,
                                      int32_t broker)
{
    return find_report(find_query(q, topic, index), broker);
}

static void add_query(struct log_queries *q, const struct decision *d, const struct log_wanted *w)
{
    char key[KEY_MAX];
    size_t n = key_of(key, kp_str_of(w->topic->name), w->index);
    if (find_query(q, kp_str_of(w->topic->name), w->index))
        return;
    char *kept = memcpy(control_array(&q->arena, 1, n + 1), key, n);
    struct log_query *x = control_array(&q->arena, 1, sizeof(*x));
    x->topic_id = w->topic->id;
    x->topic = kept + sizeof(w->index);
    x->index = w->index;
    x->leader_epoch = decision_partition(d, w->topic, w->index)->leader_epoch;
    x->reports = control_array(&q->arena, w->replicas.n, sizeof(*x->reports));
    x->reports_n = w->replicas.n;
    for (uint32_t i = 0; i < w->replicas.n; i++) {
        x->reports[i].broker = w->replicas.v[i];
        x->reports[i].leader_epoch = x->leader_epoch;
        x->reports[i].broker_epoch = decision_broker(d, w->replicas.v[i])->epoch;
    }
    HASH_ADD_KEYPTR(hh, q->all, kept, n, x);
}

void log_queries_init(struct log_queries *q, const struct decision *d)
{
    q->all = NULL;
    arena_init(&q->arena, 0);
    for (const struct log_wanted *w = d->wanted; w; w = w->next)
        add_query(q, d, w);
}

void log_queries_free(struct log_queries *q)
{
    HASH_CLEAR(hh, q->all);
    arena_free(&q->arena);
}

// ---- comparing ----------------------------------------------------------------------------------------------------------
struct candidate {
    int32_t id;
    int64_t broker_epoch;
    bool lost;                       // it is known to have lost records
    const struct log_report *report; // NULL: not queried since its broker last registered
    struct log_position at;          // how far its log reaches, by the ballot's measure
};
// The candidates of one election.
struct ballot {
    struct candidate *v;         // the usable replicas, in the partition's order
    struct ids ids;              // their broker ids; ids.n is also the length of `v`
    uint32_t queried, responded; // how many have a report; how many have a known `at`
    enum log_measure measure;    // how their logs are compared
};

// The last leader stays in the ELR until it reports a loss. So if it is not there, it has lost records.
static bool has_lost(const struct change *c, int32_t broker)
{
    return broker == c->lost ||
           (ids_have(IDS(c->was, last_known_elr), broker) && !ids_have(IDS(c->was, elr), broker));
}

// Returns the measure that the most replicas have reported; on a tie, the better one.
static enum log_measure common_measure(const struct ballot *b)
{
    uint32_t count[LOG_MEASURES] = {0};
    enum log_measure best = BY_LAST_EPOCH;
    for (enum log_measure by = BY_LAST_EPOCH; by < LOG_MEASURES; by++) {
        for (uint32_t i = 0; i < b->ids.n; i++)
            count[by] += b->v[i].report && b->v[i].report->by[by].known;
        if (count[by] > count[best])
            best = by;
    }
    return best;
}

// Lists the candidates with their reports. Reports from another leader epoch or broker epoch are ignored.
static struct ballot ballot_of(const struct change *c)
{
    struct decision *d = c->d;
    const struct log_query *x = find_query(d->logs, kp_str_of(c->topic->name), c->index);
    int32_t *ids = control_array(&d->rs.arena, c->replicas.n, sizeof(*ids));
    struct ballot b = {.v = control_array(&d->rs.arena, c->replicas.n, sizeof(*b.v)), .ids = {ids, 0}};
    if (x && (!sl_uuid_eq(&x->topic_id, &c->topic->id) || x->leader_epoch != c->was->leader_epoch))
        x = NULL;
    for (uint32_t i = 0; i < c->replicas.n; i++) {
        int32_t id = c->replicas.v[i];
        if (!change_usable(c, id) && !change_usable_but_unsynced(c, id))
            continue;
        struct candidate *k = &b.v[b.ids.n];
        *k = (struct candidate){id, decision_broker(d, id)->epoch, has_lost(c, id), find_report(x, id), {0}};
        if (k->report && k->report->broker_epoch != k->broker_epoch)
            k->report = NULL;
        b.queried += k->report != NULL;
        ids[b.ids.n++] = id;
    }
    b.measure = common_measure(&b);
    for (struct candidate *k = b.v; k < b.v + b.ids.n; k++) {
        k->at = k->report ? k->report->by[b.measure] : k->at;
        b.responded += k->at.known;
    }
    return b;
}

// Whether log `a` reaches further than `b`: by epoch, then by end. A log whose records have all expired has an end and no epoch.
static bool has_more(const struct candidate *a, const struct candidate *b)
{
    if (a->at.epoch >= 0 && b->at.epoch >= 0 && a->at.epoch != b->at.epoch)
        return a->at.epoch > b->at.epoch;
    return a->at.end != b->at.end ? a->at.end > b->at.end : b->lost && !a->lost;
}

// Ranks replicas without reports. Every loss comes with a new registration, so the oldest is the least likely to have had one.
static bool is_safer(const struct candidate *a, const struct candidate *b)
{
    return a->lost != b->lost ? b->lost : a->broker_epoch < b->broker_epoch;
}

static bool is_doubtful(const struct candidate *k)
{
    return k->lost || (k->at.known && k->at.end == 0);
}

static bool covers_all(const struct ballot *b, const struct candidate *best)
{
    for (const struct candidate *k = b->v; k < b->v + b->ids.n; k++)
        if (k != best && !log_report_covers(best->report, k->report))
            return false;
    return true;
}

// `latest` has the latest epoch, but may lack records that another replica saw committed. Returns the longest log that has those
// records, or else `latest`.
static const struct candidate *keep_committed(const struct ballot *b, const struct candidate *latest)
{
    const struct candidate *best = NULL;
    for (const struct candidate *k = b->v; k < b->v + b->ids.n; k++)
        if (k->at.known && log_report_lacks_committed(latest->report, k->report) &&
            (!best || k->report->high_watermark > best->report->high_watermark))
            best = k;
    for (const struct candidate *k = b->v; best && k < b->v + b->ids.n; k++)
        if (k->at.known && has_more(k, best) && log_report_covers(k->report, best->report))
            best = k;
    return best && !SL_CANARY(LATER_EPOCH_WINS) ? best : latest;
}

// A replica that has not responded ranks below one that has records, but above one that is empty or known to have lost records.
static const struct candidate *most_complete(const struct ballot *b)
{
    const struct candidate *longest = NULL, *unknown = NULL;
    for (const struct candidate *k = b->v; k < b->v + b->ids.n; k++) {
        if (k->at.known && (!longest || has_more(k, longest)))
            longest = k;
        if (!k->at.known && (!unknown || is_safer(k, unknown)))
            unknown = k;
    }
    if (longest)
        longest = keep_committed(b, longest);
    if (!longest || !unknown)
        return longest ? longest : unknown;
    return longest->at.end == 0 || (longest->lost && !unknown->lost) ? unknown : longest;
}

// ---- electing -----------------------------------------------------------------------------------------------------------
// Whether the controller may elect although unclean elections are off. Without the ELR feature, the loss of the ISR's last member
// leaves no record of who else had everything. With min.insync.replicas above 1 some replica had: once all are back, one of them has
// every acknowledged record.
static bool recovers_by_itself(const struct change *c)
{
    const struct meta_partition *p = c->was;
    if (p->leader != NO_LEADER || p->isr_n || p->elr_n)
        return false;
    // A sole replica would be elected whatever it has lost. A reassignment that adds others must not prevent that.
    return p->replicas_n - p->adding_n == 1 || losses_cover_all(c) ||
           (!p->last_known_elr_n && c->topic->config->min_insync_replicas > 1);
}

// Whether the reports confirm what recovers_by_itself assumes. All replicas must have responded, and with offsets, since sizes prove
// nothing. Fewer than min.insync.replicas may be empty, unless all are, or all have reported a loss on a disk that is present.
static bool has_all_records(const struct change *c, const struct ballot *b, const struct candidate *best)
{
    uint32_t empty = 0;
    for (const struct candidate *k = b->v; k < b->v + b->ids.n; k++)
        empty += k->at.end == 0 && !ids_have(c->adding, k->id);
    return b->responded == c->replicas.n && b->measure != BY_SIZE &&
           (best->at.end == 0 || empty < c->topic->config->min_insync_replicas || losses_cover_all(c));
}

// After a restart of all brokers, the one with the empty disk may be back first. So a winner that is empty or has lost records waits
// one session for the other replicas.
static bool awaits_others(const struct change *c, const struct ballot *b, const struct candidate *best)
{
    struct sessions *s = c->d->sessions;
    return !c->forced && b->ids.n < c->replicas.n && is_doubtful(best) && !SL_CANARY(UNCLEAN_TAKES_EMPTY) &&
           c->d->now < session_of(s, best->id)->serving_since + s->term;
}

static void want_logs(const struct change *c, const struct ballot *b)
{
    struct log_wanted *w = control_array(&c->d->rs.arena, 1, sizeof(*w));
    *w = (struct log_wanted){c->d->wanted, c->topic, c->index, b->ids};
    c->d->wanted = w;
}

static void describe_logs(const struct ballot *b, struct sbuf *text)
{
    sbuf_init(text);
    sbuf_printf(text, "compared=%s", b->measure == BY_SIZE ? "bytes" : "epoch:end_offset");
    for (const struct candidate *k = b->v; k < b->v + b->ids.n; k++) {
        sbuf_printf(text, " broker.%d=", k->id);
        if (k->at.known && b->measure != BY_SIZE)
            sbuf_printf(text, "%d:", k->at.epoch);
        if (k->at.known)
            sbuf_printf(text, "%lld", (long long)k->at.end);
        else
            sbuf_puts(text, "unknown");
    }
    for (const struct candidate *k = b->v; k < b->v + b->ids.n; k++)
        if (k->report && k->report->epochs_n)
            sbuf_printf(text, " high_watermark.%d=%lld", k->id, (long long)k->report->high_watermark);
}

static void log_choice(const struct change *c, const struct ballot *b, const struct candidate *best)
{
    struct sbuf text;
    if (c->d->trial || c->d->unclean_elections >= LOGGED_MAX)
        return;
    describe_logs(b, &text);
    sl_log(SL_WARN, "controller", "electing the most complete replica partition=%s-%d leader=%d %s",
           c->topic->name, c->index, best->id, sbuf_cstr(&text));
    sbuf_free(&text);
    if (losses_cover_all(c))
        sl_log(SL_ERROR, "controller",
               "every replica has reported a loss, and the partition continues with what is left "
               "partition=%s-%d "
               "end_offset=%lld",
               c->topic->name, c->index, (long long)best->at.end);
}

static void log_need_of_operator(const struct change *c)
{
    if (c->was->isr_n || c->was->elr_n || c->unclean || losses_cover_all(c))
        return;
    for (uint32_t i = 0; i < c->replicas.n; i++)
        if (!broker_serves(decision_broker(c->d, c->replicas.v[i])))
            return;
    SL_LOG_EVERY(10000, SL_ERROR, "controller",
                 "no replica is known to have all records partition=%s-%d leader_epoch=%d; if no missing "
                 "disk will return, run "
                 "`sluice topic alter %s unclean.leader.election.enable=true`, and unset that afterwards",
                 c->topic->name, c->index, c->was->leader_epoch, c->topic->name);
}

static void log_divergence(const struct change *c, const struct ballot *b, const struct candidate *best)
{
    struct sbuf text;
    describe_logs(b, &text);
    SL_LOG_EVERY(10000, SL_ERROR, "controller",
                 "replica logs may have diverged, and an election could drop committed records "
                 "partition=%s-%d %s unclean_choice=%d; choose the leader with "
                 "`sluice topic alter %s sluice.unclean.leader=%d:%d:BROKER`",
                 c->topic->name, c->index, sbuf_cstr(&text), best->id, c->topic->name, c->index,
                 c->was->leader_epoch);
    sbuf_free(&text);
}

// Returns the replica that sluice.unclean.leader names, or NO_LEADER. The setting includes the leader epoch, so a forgotten one decides
// no later election.
static int32_t chosen_by_operator(const struct change *c)
{
    const struct leader_choice *x = &c->topic->config->unclean_leader;
    if (!x->is_set || x->partition != c->index || x->leader_epoch != c->was->leader_epoch ||
        c->was->leader != NO_LEADER || c->was->isr_n || c->was->elr_n)
        return NO_LEADER;
    if (!ids_have(ballot_of(c).ids, x->broker)) {
        SL_LOG_EVERY(10000, SL_ERROR, "controller",
                     "sluice.unclean.leader names no online replica partition=%s-%d broker=%d",
                     c->topic->name, c->index, x->broker);
        return NO_LEADER;
    }
    if (!c->d->trial)
        sl_log(SL_WARN, "controller",
               "electing the replica that sluice.unclean.leader names partition=%s-%d leader=%d",
               c->topic->name, c->index, x->broker);
    return x->broker;
}

// ---- after a crash of all replicas that use write caching -----------------------------------------------------------------
// A *member* is in the ISR or the ELR.
static bool is_member(const struct change *c, int32_t broker)
{
    return broker != c->lost && (ids_have(IDS(c->was, isr), broker) || ids_have(IDS(c->was, elr), broker));
}

// Whether all members are back, each without its disk or with an *unsynced* directory id, by which it reports that it may have lost
// cached records. At least one must have such an id. The topic's settings are not used, since they may have changed.
static bool all_are_unsynced(const struct change *c)
{
    bool any = false;
    for (uint32_t i = 0; i < c->replicas.n; i++) {
        int32_t id = c->replicas.v[i];
        if (!is_member(c, id))
            continue;
        if (!broker_serves(decision_broker(c->d, id)) || change_usable(c, id))
            return false;
        any |= change_usable_but_unsynced(c, id);
    }
    return any;
}

// Only members are sure to have the batches of completed transactions. Another replica may have a later epoch and lack them, so it wins
// only with a log that continues the best member's. Returns NULL if a member has not responded.
static const struct candidate *longest_unsynced(const struct change *c, const struct ballot *b)
{
    const struct candidate *best = NULL;
    for (const struct candidate *k = b->v; k < b->v + b->ids.n; k++) {
        if (!is_member(c, k->id))
            continue;
        if (!k->at.known)
            return NULL;
        best = !best || (has_more(k, best) && !SL_CANARY(UNSYNCED_TAKES_ANY)) ? k : best;
    }
    if (!best || b->measure != BY_LAST_EPOCH || SL_CANARY(UNSYNCED_TAKES_ANY))
        return best;
    for (const struct candidate *k = b->v; k < b->v + b->ids.n; k++) {
        bool continues = best->at.end == 0 || (k->at.epoch >= 0 && k->at.epoch == best->at.epoch);
        best = k->at.known && continues && k->at.end > best->at.end ? k : best;
    }
    return best;
}

// Brokers that crash together are fenced one by one, so the longest log may be outside the ELR. The election waits half a session for
// such replicas: after a whole one the members resume by themselves, as they do under other controllers.
static bool awaits_non_members(const struct change *c, const struct ballot *b)
{
    struct sessions *s = c->d->sessions;
    for (uint32_t i = 0; i < b->ids.n && b->ids.n < c->replicas.n; i++)
        if (c->d->now < session_of(s, b->ids.v[i])->serving_since + s->term / 2)
            return true;
    return false;
}

static int32_t elect_unsynced(struct change *c)
{
    struct ballot b = ballot_of(c);
    if (b.queried < b.ids.n) {
        want_logs(c, &b);
        return NO_LEADER;
    }
    const struct candidate *best = awaits_non_members(c, &b) ? NULL : longest_unsynced(c, &b);
    if (!best) {
        c->d->recheck = true;
        return NO_LEADER;
    }
    log_choice(c, &b, best);
    return best->id;
}

int32_t recovery_elect(struct change *c)
{
    if (c->d->sessions && !c->unclean && all_are_unsynced(c))
        return elect_unsynced(c);
    if (!c->d->sessions)
        return NO_LEADER;
    int32_t chosen = chosen_by_operator(c);
    if (chosen != NO_LEADER)
        return chosen;
    if (!c->unclean && !recovers_by_itself(c)) {
        log_need_of_operator(c);
        return NO_LEADER;
    }
    struct ballot b = ballot_of(c);
    if (!b.ids.n || (!c->unclean && b.ids.n < c->replicas.n))
        return NO_LEADER;
    if (SL_CANARY(UNCLEAN_TAKES_ANY))
        return b.v->id;
    c->recovery_due = c->unclean;
    // An operator's request is put off only once, and not at all if there is no choice.
    if (c->forced ? !b.queried && b.ids.n > 1 : b.queried < b.ids.n) {
        want_logs(c, &b);
        return NO_LEADER;
    }
    const struct candidate *best = most_complete(&b);
    if (c->unclean ? awaits_others(c, &b, best) : !has_all_records(c, &b, best)) {
        log_need_of_operator(c);
        c->d->recheck = true;
        return NO_LEADER;
    }
    if (!c->unclean && !covers_all(&b, best) && !SL_CANARY(LATER_EPOCH_WINS)) {
        log_divergence(c, &b, best);
        c->d->recheck = true;
        return NO_LEADER;
    }
    log_choice(c, &b, best);
    return best->id;
}
