// This file chooses the broker to believe, and merges what the brokers say of themselves into a checkup.
#include "tools/checkup/prober_private.h"

#include <stdlib.h>

#include "engine/shard/health/health.h"
#include "proto/checkup.h"

static bool begins_with(struct kp_str text, const char *prefix)
{
    return text.n >= (int32_t)strlen(prefix) && !memcmp(text.p, prefix, strlen(prefix));
}

static const char *text_of(const struct checkup *k, struct kp_str s)
{
    return s.n > 0 ? checkup_text(k, "%.*s", s.n, s.p) : NULL;
}

bool prober_read_finding(struct kp_str name, enum checkup_level *level, struct kp_str *check)
{
    static const char *const PREFIXES[] = {[CHECKUP_OK] = KP_FINDING_OK,
                                           [CHECKUP_WARNING] = KP_FINDING_WARNING,
                                           [CHECKUP_DEGRADED] = KP_FINDING_PROBLEM};
    for (*level = CHECKUP_OK; *level < SL_ARRAY_LEN(PREFIXES); (*level)++) {
        int32_t n = (int32_t)strlen(PREFIXES[*level]);
        if (name.n > n && begins_with(name, PREFIXES[*level])) {
            *check = (struct kp_str){name.p + n, name.n - n};
            return true;
        }
    }
    return false;
}

// A broker that is cut off responds with old metadata, so this prefers one that is ready, then one that follows the controller.
static int trust(const struct contact *to)
{
    const struct checkup_node *n = checkup_node(to->prober->k, to->id);
    bool ready = !to->fenced && !begins_with(to->visit.cluster.error_message, HEALTH_NOT_READY);
    return 2 * ready + (n && !n->silent && !n->lagging);
}

// NULL: none responds.
static struct contact *best_contact(const struct prober *c)
{
    struct contact *best = NULL;
    for (struct contact *to = c->contacts; to; to = to->next) {
        if (to->visit.error)
            continue;
        if (!best || trust(to) > trust(best) ||
            (trust(to) == trust(best) && to->visit.metadata_end > best->visit.metadata_end))
            best = to;
    }
    return best;
}

// A broker that is not healthy says why in the ErrorMessage of a DescribeCluster that has no error.
static void take_visit(struct checkup *k, struct checkup_node *n, const struct visit *v)
{
    struct kp_str said = v->cluster.error_message, check;
    enum checkup_level level;
    n->version = v->version;
    n->unready = begins_with(said, HEALTH_NOT_READY);
    if (kp_str_eq(said, KP_STR_LIT(HEALTH_JOINING)) ||
        kp_str_eq(said, KP_STR_LIT(HEALTH_NOT_READY HEALTH_JOINING "; " HEALTH_FENCED)))
        n->joining = true;
    else if (!kp_str_eq(said, KP_STR_LIT(HEALTH_NOT_READY HEALTH_FENCED)))
        n->sickness = text_of(k, said);
    for (int32_t i = 0; i < v->report.configs_n; i++) {
        struct kp_str text = v->report.configs[i].value;
        checkup_note_own_slowness(k, n, v->report.configs[i].name, text);
        if (text.n > 0 && kp_str_eq(v->report.configs[i].name, KP_STR_LIT(KP_REFUSING)))
            n->refusing = (uint32_t)strtoul(text_of(k, text), NULL, 10);
        if (text.n <= 0 || !prober_read_finding(v->report.configs[i].name, &level, &check))
            continue;
        if (level == CHECKUP_DEGRADED && kp_str_eq(check, KP_STR_LIT(KP_CHECK_WRITES)))
            level = CHECKUP_UNAVAILABLE;
        checkup_add_finding(k, level, n->id, text_of(k, check),
                            checkup_text(k, "broker %d: %.*s", n->id, text.n, text.p));
    }
}

static void take_broker(const struct prober *c, const listed_broker *b)
{
    const struct contact *to = contact_of(c, b);
    struct checkup_node *n = checkup_add_node(c->k, b->broker_id);
    SL_ASSERT(to);
    n->broker = true;
    n->fenced = b->is_fenced;
    n->rack = text_of(c->k, b->rack);
    n->address = checkup_text(c->k, "%.*s:%d", b->host.n, b->host.p, b->port);
    n->no_response = to->id == n->id ? to->visit.error : "another broker advertises the same address";
    if (!n->no_response)
        take_visit(c->k, n, &to->visit);
}

// A leader that is cut off itself would blame the others.
static void take_slow_brokers(const struct prober *c, const listed_broker *b)
{
    const struct checkup_node *leader = checkup_node(c->k, b->broker_id);
    const struct visit *v = &contact_of(c, b)->visit;
    struct slow_broker slow;
    if (leader->no_response || leader->fenced || leader->unready)
        return;
    for (int32_t i = 0; i < v->report.configs_n; i++) {
        struct kp_str text = v->report.configs[i].value;
        if (text.n > 0 && begins_with(v->report.configs[i].name, KP_SLOW_BROKER) &&
            slow_broker_parse(text.p, (size_t)text.n, &slow))
            checkup_note_slow(c->k, leader->id, &slow);
    }
}

// What follows from the metadata is taken from the broker with the newest.
static void take_shared(struct checkup *k, const struct visit *v)
{
    const int32_t prefix = sizeof(KP_FINDING_SHARED) - 1;
    for (int32_t i = 0; i < v->report.configs_n; i++) {
        struct kp_str name = v->report.configs[i].name, text = v->report.configs[i].value;
        bool demoted = kp_str_eq(name, KP_STR_LIT(KP_DEMOTED)),
             cordoned = kp_str_eq(name, KP_STR_LIT(KP_CORDONED));
        for (struct checkup_node *n = k->nodes; n < k->nodes + k->nodes_n; n++) {
            n->demoted |= demoted && checkup_list_has(text, n->id);
            n->cordoned |= cordoned && checkup_list_has(text, n->id);
        }
        if (text.n > 0 && name.n > prefix && begins_with(name, KP_FINDING_SHARED))
            checkup_add_finding(k, CHECKUP_WARNING, -1,
                                text_of(k, (struct kp_str){name.p + prefix, name.n - prefix}),
                                text_of(k, text));
    }
}

int prober_run(struct prober *c, bool thorough, struct arena *a, struct checkup *k)
{
    *k = (struct checkup){.arena = a, .quorum.leader = -1};
    c->k = k;
    contacts_visit(c);
    struct contact *source = best_contact(c);
    if (!source)
        return sl_fail(c->error, sizeof(c->error), c->contacts->visit.rc, "%s", c->contacts->visit.error);
    prober_ask_quorum(source, thorough);
    source = best_contact(c); // now that it is known who follows the controller
    for (int32_t i = 0; i < source->visit.cluster.brokers_n; i++)
        take_broker(c, &source->visit.cluster.brokers[i]);
    for (int32_t i = 0; i < source->visit.cluster.brokers_n; i++)
        take_slow_brokers(c, &source->visit.cluster.brokers[i]);
    take_shared(k, &source->visit);
    int rc = prober_ask_topics(source, thorough);
    if (rc)
        return sl_fail(c->error, sizeof(c->error), rc, "%s", client_error(source->client));
    contacts_prune(c);
    checkup_judge(k);
    return 0;
}

const char *prober_error(const struct prober *c)
{
    return c->error;
}
