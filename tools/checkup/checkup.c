#include "tools/checkup/checkup.h"

#include <stdarg.h>
#include <stdio.h>

#include "engine/base/must.h"
#include "engine/base/sort.h"

enum { TEXT_MAX = 2048 };

#define HIDDEN_TOPICS                                                                                        \
    "ACLs may hide topics from this user, who needs Describe on the cluster, and with Kafka on all topics"
#define UNKNOWN_MIN_ISR                                                                                      \
    "min.insync.replicas could not be read; with Kafka that needs DescribeConfigs on the topic"

struct checkup_node *checkup_node(const struct checkup *k, int32_t id)
{
    uint32_t at = SL_LOWER_BOUND(uint32_t, i, k->nodes_n, k->nodes[i].id < id);
    return at < k->nodes_n && k->nodes[at].id == id ? &k->nodes[at] : NULL;
}

struct checkup_node *checkup_add_node(struct checkup *k, int32_t id)
{
    struct checkup_node *n = checkup_node(k, id);
    if (n)
        return n;
    MUST_ARENA_ROOM(k->arena, k->nodes, k->nodes_n, k->nodes_cap);
    for (n = &k->nodes[k->nodes_n++]; n > k->nodes && n[-1].id > id; n--)
        *n = n[-1];
    *n = (struct checkup_node){.id = id, .lag = -1};
    return n;
}

const char *checkup_text(const struct checkup *k, const char *fmt, ...)
{
    char text[TEXT_MAX];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    return must_have(arena_strndup(k->arena, text, strlen(text)));
}

struct checkup_finding *checkup_add_finding(struct checkup *k, enum checkup_level level, int32_t node,
                                            const char *check, const char *text)
{
    struct checkup_finding **at = &k->findings, *f = must_array(k->arena, 1, sizeof(*f));
    while (*at && (*at)->level >= level)
        at = &(*at)->next;
    *f = (struct checkup_finding){level, node, check, text, *at, TROUBLE_NONE};
    *at = f;
    return f;
}

const char *checkup_level_name(enum checkup_level level)
{
    static const char *const NAMES[] = {"healthy", "warning", "degraded", "unknown", "unavailable"};
    return NAMES[level];
}

const char *checkup_state_name(enum checkup_state state)
{
    static const char *const NAMES[] = {"up", "unknown", "behind", "slow", "silent", "fenced", "sick"};
    return NAMES[state];
}

// ---- partitions -------------------------------------------------------------------------------------------------------
static bool among(const int32_t *ids, int32_t n, int32_t id)
{
    for (int32_t i = 0; i < n; i++)
        if (ids[i] == id)
            return true;
    return false;
}

static bool serves(const struct checkup_node *n)
{
    return n && n->broker && !n->fenced && !n->no_response && !n->unready;
}

static bool replica_serves(const struct checkup *k, const checkup_partition *p, int32_t id)
{
    return serves(checkup_node(k, id)) && !among(p->offline_replicas, p->offline_replicas_n, id);
}

// A partition never waits for more replicas than it has. Without the setting, this assumes the worst.
static int32_t replicas_needed(const checkup_partition *p, int32_t min_isr)
{
    return min_isr ? SL_MIN(min_isr, p->replica_nodes_n) : p->replica_nodes_n;
}

static enum checkup_trouble outcome_of(const struct checkup *k, const checkup_partition *p, int32_t min_isr)
{
    if (p->leader_id < 0)
        return TROUBLE_OFFLINE;
    if (min_isr && p->isr_nodes_n < replicas_needed(p, min_isr))
        return TROUBLE_BELOW_MIN_ISR;
    // The metadata names a dead broker until the controller has fenced it, which without a quorum is never.
    if (!replica_serves(k, p, p->leader_id))
        return TROUBLE_STALLED;
    for (int32_t i = 0; i < p->isr_nodes_n; i++)
        if (!replica_serves(k, p, p->isr_nodes[i]))
            return TROUBLE_STALLED;
    // Only the last in-sync replica stays on a full disk. Which of the broker's disks has it is not known here.
    bool cannot_resign = p->isr_nodes_n == 1 && checkup_node(k, p->leader_id)->sickness;
    return cannot_resign || p->isr_nodes_n < replicas_needed(p, min_isr) ? TROUBLE_DOUBTFUL : TROUBLE_NONE;
}

static void count(struct checkup_tally *t, struct kp_str topic, const checkup_partition *p)
{
    if (t->count++)
        return;
    t->topic = topic;
    t->partition = p->partition_index;
}

static void tally_move(struct checkup *k, struct checkup_move *move, const checkup_partition *p,
                       enum checkup_trouble outcome)
{
    const checkup_reassignment *r = move->replicas;
    int32_t copying = 0;
    for (int32_t i = 0; i < p->replica_nodes_n; i++) {
        struct checkup_node *n = checkup_node(k, p->replica_nodes[i]);
        SL_ASSERT(n);
        bool adding = among(r->adding_replicas, r->adding_replicas_n, n->id);
        bool copies = adding && !among(p->isr_nodes, p->isr_nodes_n, n->id);
        n->adding += adding;
        n->removing += among(r->removing_replicas, r->removing_replicas_n, n->id);
        n->copying += copies;
        copying += copies;
    }
    move->ordinary = p->isr_nodes_n + copying >= p->replica_nodes_n;
    k->moving_unwritable += move->ordinary && outcome == TROUBLE_BELOW_MIN_ISR;
    count(&k->moving, move->topic, p);
}

uint32_t checkup_troubles(const struct checkup *k, int32_t topic, const checkup_partition *p)
{
    const struct checkup_move *move = checkup_move(k, k->metadata.topics[topic].name, p->partition_index);
    enum checkup_trouble outcome = outcome_of(k, p, k->min_isr[topic]);
    bool under = move ? !move->ordinary : p->isr_nodes_n < p->replica_nodes_n;
    return (outcome ? 1u << outcome : 0) | (under ? 1u << TROUBLE_UNDER_REPLICATED : 0) |
           (move ? 1u << TROUBLE_MOVING : 0);
}

// A user's topic makes a better example than an internal one, which sorts first.
static void count_users_first(struct checkup_tally *t,
                              const struct kp_metadata_response_metadata_response_topic *topic,
                              const checkup_partition *p)
{
    count(t, topic->name, p);
    if (t->topic.n > 0 && t->topic.p[0] == '_' && topic->name.n > 0 && topic->name.p[0] != '_')
        *t = (struct checkup_tally){t->count, topic->name, p->partition_index};
}

static void tally_partition(struct checkup *k, int32_t topic, const checkup_partition *p)
{
    struct checkup_tally *tallies[] = {[TROUBLE_OFFLINE] = &k->offline,
                                       [TROUBLE_BELOW_MIN_ISR] = &k->below_min_isr,
                                       [TROUBLE_STALLED] = &k->stalled,
                                       [TROUBLE_DOUBTFUL] = &k->doubtful,
                                       [TROUBLE_UNDER_REPLICATED] = &k->under_replicated};
    struct checkup_move *move = checkup_move(k, k->metadata.topics[topic].name, p->partition_index);
    if (move)
        tally_move(k, move, p, outcome_of(k, p, k->min_isr[topic]));
    uint32_t troubles = checkup_troubles(k, topic, p);
    k->partitions++;
    for (size_t i = TROUBLE_OFFLINE; i < SL_ARRAY_LEN(tallies); i++)
        if (troubles >> i & 1)
            count_users_first(tallies[i], &k->metadata.topics[topic], p);
    for (int32_t i = 0; i < p->replica_nodes_n; i++) {
        struct checkup_node *n = checkup_node(k, p->replica_nodes[i]);
        SL_ASSERT(n);
        n->replicas++;
        n->leads += n->id == p->leader_id;
        n->movable += n->id == p->leader_id && p->isr_nodes_n > 1;
        n->in_sync += among(p->isr_nodes, p->isr_nodes_n, n->id);
    }
}

static const char *first_of(const struct checkup *k, const struct checkup_tally *t)
{
    return checkup_text(k, "%.*s-%d", t->topic.n, t->topic.p, t->partition);
}

static void report_tally(struct checkup *k, enum checkup_level level, enum checkup_trouble trouble,
                         const struct checkup_tally *t, const char *which)
{
    if (t->count)
        checkup_add_finding(k, level, -1, "partitions",
                            checkup_text(k, "%u partition%s %s (%s%s)", t->count, t->count == 1 ? "" : "s",
                                         which, t->count == 1 ? "" : "such as ", first_of(k, t)))
            ->trouble = trouble;
}

static struct kp_str unsynced_replicas(const struct checkup *k, int32_t topic, int32_t i)
{
    return k->unsynced && k->unsynced[topic] ? k->unsynced[topic][i] : (struct kp_str){0};
}

// The running broker for whose log directory a partition without a leader waits, or -1. An unsynced replica has its directory.
static int32_t awaited_broker(const struct checkup *k, const checkup_partition *p, struct kp_str unsynced)
{
    for (int32_t i = 0; p->leader_id < 0 && i < p->offline_replicas_n; i++)
        if (serves(checkup_node(k, p->offline_replicas[i])) &&
            !checkup_list_has(unsynced, p->offline_replicas[i]))
            return p->offline_replicas[i];
    return -1;
}

static bool lacks_eligible_replica(const struct checkup *k, const checkup_partition *p)
{
    for (int32_t i = 0; p->leader_id < 0 && i < p->replica_nodes_n; i++)
        if (!serves(checkup_node(k, p->replica_nodes[i])))
            return false;
    return p->leader_id < 0 && p->replica_nodes_n > 1;
}

static void report_waiting(struct checkup *k, const struct checkup_tally *t, const struct checkup_node *n)
{
    const char *remedy = "Bring that disk back and restart the broker, or start the other replicas";
    if (n->version && strcmp(n->version, "Kafka") != 0)
        remedy = checkup_text(k,
                              "Bring that disk back, restore the stray directory if the broker's log names "
                              "one, or start the other replicas. To give the copy up, stop that "
                              "broker and run `sluice log give-up METADATA_LOG_DIR %s`",
                              first_of(k, t));
    checkup_add_finding(
        k, CHECKUP_UNAVAILABLE, -1, "log directories",
        checkup_text(k, "partition %s waits for a log directory on broker %d (partitions that wait: %u). %s",
                     first_of(k, t), n->id, t->count, remedy));
}

// `p` is the first of them.
static void report_cached(struct checkup *k, const struct checkup_tally *t, const checkup_partition *p)
{
    const char *down = NULL,
               *remedy = "All its brokers run, so a leader is elected within a few broker.session.timeout.ms";
    for (const int32_t *id = p->replica_nodes; id < p->replica_nodes + p->replica_nodes_n; id++)
        if (!serves(checkup_node(k, *id)))
            down = down ? checkup_text(k, "%s, %d", down, *id) : checkup_text(k, "%d", *id);
    if (down)
        remedy = checkup_text(k,
                              "Start broker %s, which may have records that the others lost; an unclean "
                              "election gives those up",
                              down);
    checkup_add_finding(
        k, CHECKUP_UNAVAILABLE, -1, "write caching",
        checkup_text(k,
                     "partition %s crashed with write caching or lost files, and waits for its most "
                     "complete replica (partitions that wait: %u). %s",
                     first_of(k, t), t->count, remedy));
}

static void judge_partitions(struct checkup *k)
{
    struct kp_str stuck = {0};
    struct checkup_tally waiting = {0}, cached = {0};
    const checkup_partition *first_cached = NULL;
    int32_t awaited = -1;
    for (int32_t t = 0; t < k->metadata.topics_n; t++) {
        for (int32_t i = 0; i < k->metadata.topics[t].partitions_n; i++) {
            const checkup_partition *p = &k->metadata.topics[t].partitions[i];
            struct kp_str unsynced = unsynced_replicas(k, t, i);
            int32_t broker = awaited_broker(k, p, unsynced);
            tally_partition(k, t, p);
            if (broker >= 0)
                count(&waiting, k->metadata.topics[t].name, p);
            else if (p->leader_id < 0 && unsynced.n > 0)
                count(&cached, k->metadata.topics[t].name, p);
            if (cached.count && !first_cached)
                first_cached = p;
            if (awaited < 0)
                awaited = broker;
            if (!stuck.n && lacks_eligible_replica(k, p))
                stuck = k->metadata.topics[t].name;
        }
    }
    report_tally(k, CHECKUP_UNAVAILABLE, TROUBLE_OFFLINE, &k->offline, "without a leader");
    report_tally(k, CHECKUP_UNAVAILABLE, TROUBLE_BELOW_MIN_ISR, &k->below_min_isr,
                 "below min.insync.replicas, refusing acks=all");
    report_tally(k, CHECKUP_UNAVAILABLE, TROUBLE_STALLED, &k->stalled,
                 "with a leader or in-sync replica that does not respond or is not ready");
    report_tally(k, CHECKUP_UNKNOWN, TROUBLE_DOUBTFUL, &k->doubtful,
                 "that may refuse writes: the only in-sync replica is sick, or " UNKNOWN_MIN_ISR);
    report_tally(k, CHECKUP_DEGRADED, TROUBLE_UNDER_REPLICATED, &k->under_replicated, "under-replicated");
    if (!k->complete)
        checkup_add_finding(k, CHECKUP_UNKNOWN, -1, "partitions", HIDDEN_TOPICS);
    if (waiting.count)
        report_waiting(k, &waiting, checkup_node(k, awaited));
    if (first_cached)
        report_cached(k, &cached, first_cached);
    if (stuck.n)
        checkup_add_finding(
            k, CHECKUP_UNAVAILABLE, -1, "elections",
            checkup_text(
                k,
                "a partition has no leader although all its brokers run. If that lasts and no missing disk "
                "will return, run `sluice topic alter %.*s unclean.leader.election.enable=true`, which "
                "can lose records, and unset that afterwards. If a Sluice controller logs `replica logs may "
                "have diverged`, use the command in that line instead",
                stuck.n, stuck.p));
}

// ---- nodes ------------------------------------------------------------------------------------------------------------
// Sets the state, and returns its reason if that is a fault of the node.
static const char *judge_node(const struct checkup *k, struct checkup_node *n)
{
    const struct {
        bool holds;
        enum checkup_state state;
        const char *why;
    } rules[] = {
        {n->sickness, NODE_SICK, n->sickness},
        {n->fenced || n->unready, NODE_FENCED, "it is stopped, starting, or does not reach the controller"},
        {n->no_response, NODE_SILENT, n->no_response},
        {n->silent, NODE_SILENT, "it does not fetch metadata from the active controller"},
        {n->slowness, NODE_SLOW, NULL}, // its finding stands beside that of a worse state too
        {n->joining, NODE_BEHIND, "it is not a voter yet"},
        {n->lagging, NODE_BEHIND, "it is catching up with the metadata log"},
        {n->in_sync + n->copying < n->replicas, NODE_BEHIND, "some of its replicas are not in sync"},
        {n->copying, NODE_BEHIND, NULL},
        {n->broker && !k->complete, NODE_UNKNOWN, NULL},
        {true, NODE_UP, NULL},
    };
    size_t i = 0;
    while (!rules[i].holds)
        i++;
    n->state = rules[i].state;
    return rules[i].why;
}

static void judge_quorum(struct checkup *k)
{
    uint32_t voters = 0, heard = 0;
    for (uint32_t i = 0; i < k->nodes_n; i++) {
        voters += k->nodes[i].voter;
        heard += k->nodes[i].voter && !k->nodes[i].silent && !k->nodes[i].joining;
    }
    if (k->quorum.state == QUORUM_ACTIVE && voters && heard <= voters / 2) { // the leader has yet to notice
        k->quorum.state = QUORUM_LOST;
        k->quorum.leader = -1;
        k->quorum.why = checkup_text(k, "the controller quorum is lost: %u of %u voters are missing",
                                     voters - heard, voters);
    }
    if (k->quorum.state != QUORUM_ACTIVE)
        checkup_add_finding(k, k->quorum.state == QUORUM_LOST ? CHECKUP_UNAVAILABLE : CHECKUP_UNKNOWN, -1,
                            "quorum", k->quorum.why);
}

void checkup_judge(struct checkup *k)
{
    judge_quorum(k);
    judge_partitions(k);
    k->unwritable = k->offline.count + k->below_min_isr.count + k->stalled.count;
    for (uint32_t i = 0; i < k->nodes_n; i++) {
        struct checkup_node *n = &k->nodes[i];
        if (serves(n)) // else they are counted already
            k->unwritable += SL_MIN(n->refusing, k->partitions - k->unwritable);
        n->slowness = checkup_describe_slow(k, n);
        if (n->slowness)
            checkup_add_finding(
                k, CHECKUP_DEGRADED, n->id, "slow node",
                checkup_text(k, "node %d %s: %s", n->id, checkup_slow_predicate(n), n->slowness));
        const char *why = judge_node(k, n);
        if (why && (n->broker || n->voter)) // a removed node is listed as an observer for a while
            checkup_add_finding(
                k, CHECKUP_DEGRADED, n->id, n->sickness ? "readiness" : "node",
                checkup_text(k, "node %d is %s: %s", n->id, checkup_state_name(n->state), why));
    }
    checkup_report_slow_leaders(k);
    checkup_report_maintenance(k);
    k->verdict = k->findings && k->findings->level > CHECKUP_WARNING ? k->findings->level : CHECKUP_OK;
    k->writable = k->verdict != CHECKUP_UNAVAILABLE && k->complete && !k->doubtful.count;
}

// ---- stopping a node --------------------------------------------------------------------------------------------------
struct stop {
    const struct checkup *k;
    int32_t id;
    bool ends_quorum, blocked;
    struct checkup_risk **last;
};

static struct checkup_risk blocker(const char *why)
{
    return (struct checkup_risk){.blocks = true, .why = why};
}

static struct checkup_risk unavoidable(const char *why)
{
    return (struct checkup_risk){.why = why};
}

static const struct checkup_risk NO_RISK;

static void add_risk(struct stop *s, struct kp_str topic, int32_t partition, struct checkup_risk risk)
{
    if (!risk.why)
        return;
    risk.topic = topic;
    risk.partition = partition;
    *s->last = must_array(s->k->arena, 1, sizeof(risk));
    **s->last = risk;
    s->last = &(*s->last)->next;
    s->blocked |= risk.blocks;
}

static struct checkup_risk quorum_risk(struct stop *s)
{
    const struct checkup *k = s->k;
    const struct checkup_node *self = checkup_node(k, s->id);
    uint32_t voters = 0, left = 0;
    if (k->quorum.state != QUORUM_ACTIVE)
        return blocker(k->quorum.why);
    if (!self)
        return blocker("the cluster has no such node: `sluice cluster` lists the nodes");
    for (const struct checkup_node *n = k->nodes; n < k->nodes + k->nodes_n; n++) {
        voters += n->voter;
        left +=
            n->voter && n != self && !n->silent && !n->lagging && !n->joining && (!n->broker || serves(n));
    }
    if (!voters || left > voters / 2)
        return NO_RISK;
    s->ends_quorum = self->voter && voters < 3;
    if (s->ends_quorum)
        return unavoidable("with fewer than three voters, no controller is active while this one is stopped");
    return blocker(checkup_text(k, "the controller quorum needs %u of its %u voters, and would have %u",
                                voters / 2 + 1, voters, left));
}

// A broker with stale metadata stays in the ISR for a while, but would not learn of a new leader or ISR.
// A slow one stays in the ISR of idle partitions, whose next writes would then have to wait for it.
static bool can_take_over(const struct checkup_node *n)
{
    return !n->sickness && !n->slowness && !n->silent && !n->lagging;
}

static const char *too_few_in_sync(const struct stop *s, const checkup_partition *p)
{
    const char *why = "too few of its other replicas are in sync for min.insync.replicas";
    for (int32_t i = 0; i < p->replica_nodes_n; i++)
        if (p->replica_nodes[i] != s->id && checkup_node(s->k, p->replica_nodes[i])->slowness)
            return checkup_text(s->k, "%s: node %d %s", why, p->replica_nodes[i],
                                checkup_slow_predicate(checkup_node(s->k, p->replica_nodes[i])));
    return why;
}

static struct checkup_risk partition_risk(const struct stop *s, const checkup_partition *p, int32_t min_isr)
{
    const struct checkup *k = s->k;
    bool in_sync = among(p->isr_nodes, p->isr_nodes_n, s->id), failing_over = false;
    bool catching_up = among(p->replica_nodes, p->replica_nodes_n, s->id) && replica_serves(k, p, s->id);
    enum checkup_trouble now = outcome_of(k, p, min_isr);
    int32_t left = 0;
    if (now == TROUBLE_OFFLINE)
        return unavoidable("it has no leader already");
    if (!in_sync && now == TROUBLE_NONE)
        return NO_RISK;
    if (!in_sync && !catching_up)
        return unavoidable("it may refuse writes already, whether or not this node stops");
    if (p->replica_nodes_n == 1)
        return unavoidable("it has no other replica");
    if (!min_isr)
        return blocker(UNKNOWN_MIN_ISR);
    if (min_isr >= p->replica_nodes_n)
        return unavoidable("min.insync.replicas requires all of its replicas");
    for (int32_t i = 0; i < p->isr_nodes_n; i++) {
        int32_t other = p->isr_nodes[i];
        if (other != s->id && !replica_serves(k, p, other))
            failing_over = true;
        else if (other != s->id)
            left += can_take_over(checkup_node(k, other));
    }
    if (left < min_isr)
        return blocker(too_few_in_sync(s, p));
    if (failing_over)
        return blocker("another in-sync replica does not respond, and has not been removed yet");
    return s->ends_quorum
               ? unavoidable("no controller may be left to remove this node from its in-sync replicas")
               : NO_RISK;
}

bool checkup_may_stop(const struct checkup *k, int32_t id, struct checkup_risk **risks)
{
    struct stop s = {.k = k, .id = id, .last = risks};
    *risks = NULL;
    add_risk(&s, KP_STR_NULL, -1, quorum_risk(&s));
    add_risk(&s, KP_STR_NULL, -1, k->complete ? NO_RISK : blocker(HIDDEN_TOPICS));
    for (int32_t t = 0; t < k->metadata.topics_n; t++) {
        for (int32_t i = 0; i < k->metadata.topics[t].partitions_n; i++) {
            const checkup_partition *p = &k->metadata.topics[t].partitions[i];
            add_risk(&s, k->metadata.topics[t].name, p->partition_index,
                     partition_risk(&s, p, k->min_isr[t]));
        }
    }
    return !s.blocked;
}
