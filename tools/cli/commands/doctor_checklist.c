// `sluice doctor` checks the list in docs/DEPLOY.md. Replication is judged here from the metadata, so also
// for Kafka. Each broker judges the rest itself (net/monitoring/checkup_report.c).
#include "engine/base/must.h"
#include "proto/checkup.h"
#include "tools/cli/commands/health.h"

enum { COPIES = 3, EXAMPLES = 5 }; // with three, one may fail while two acknowledge

#define CHECKLIST "checklist: "

// ---- replication ------------------------------------------------------------------------------------------------------
enum flaw { SOUND, FEW_REPLICAS, MIN_ISR_UNKNOWN, MIN_ISR_ONE, MIN_ISR_ALL, ONE_RACK, FLAWS };

static bool same_rack(const struct checkup_node *a, const struct checkup_node *b)
{
    return a->rack && b->rack && !strcmp(a->rack, b->rack);
}

static enum flaw flaw_of(const struct checkup *k, const checkup_partition *p, int32_t min_isr)
{
    if (p->replica_nodes_n > 1 && min_isr >= p->replica_nodes_n)
        return MIN_ISR_ALL;
    if (p->replica_nodes_n < COPIES)
        return FEW_REPLICAS;
    if (min_isr < 2)
        return min_isr ? MIN_ISR_ONE : MIN_ISR_UNKNOWN;
    for (int32_t i = 0; i < p->replica_nodes_n; i++) {
        int32_t elsewhere = 0;
        for (int32_t j = 0; j < p->replica_nodes_n; j++)
            elsewhere +=
                !same_rack(checkup_node(k, p->replica_nodes[i]), checkup_node(k, p->replica_nodes[j]));
        if (elsewhere < min_isr)
            return ONE_RACK;
    }
    return SOUND;
}

// Returns 1 if it printed a row.
static int report_if(struct cli *c, bool so, enum checkup_level level, const char *text)
{
    if (so)
        doctor_row(c, CHECKLIST "replication", "cluster", level, text);
    return so;
}

static int check_topics(struct cli *c, const struct checkup *k, enum flaw flaw)
{
    static const char *const TEXTS[FLAWS] = {
        [FEW_REPLICAS] = "with fewer than three replicas",
        [MIN_ISR_UNKNOWN] = "whose min.insync.replicas could not be read",
        [MIN_ISR_ONE] = "with min.insync.replicas=1, which may acknowledge a single copy",
        [MIN_ISR_ALL] = "whose min.insync.replicas requires every replica, so that a restart stops writes",
        [ONE_RACK] = "that refuse writes if one rack fails",
    };
    const char *names = "";
    uint32_t count = 0;
    for (int32_t t = 0; t < k->metadata.topics_n; t++) {
        const struct kp_metadata_response_metadata_response_topic *topic = &k->metadata.topics[t];
        bool has = false;
        for (int32_t i = 0; i < topic->partitions_n && !has; i++)
            has = flaw_of(k, &topic->partitions[i], k->min_isr[t]) == flaw;
        if (has && (++count <= EXAMPLES || topic->is_internal))
            names = checkup_text(k, "%s%s%.*s", names, *names ? ", " : "", topic->name.n, topic->name.p);
    }
    return report_if(c, count, flaw == MIN_ISR_UNKNOWN ? CHECKUP_UNKNOWN : CHECKUP_WARNING,
                     checkup_text(k, "topics %s: %u (%s%s)", TEXTS[flaw], count,
                                  count > EXAMPLES ? "such as " : "", names));
}

static void check_replication(struct cli *c, const struct checkup *k)
{
    uint32_t brokers = 0, voters = 0, racks = 0;
    for (uint32_t i = 0; i < k->nodes_n; i++) {
        bool new_rack = k->nodes[i].rack;
        for (uint32_t j = 0; j < i; j++)
            new_rack &= !same_rack(&k->nodes[i], &k->nodes[j]);
        brokers += k->nodes[i].broker;
        voters += k->nodes[i].voter;
        racks += new_rack;
    }
    int rows = report_if(c, brokers < COPIES, CHECKUP_WARNING, "there are fewer than three brokers");
    rows += report_if(c, brokers > 1 && voters && voters < COPIES, CHECKUP_WARNING,
                      "there are fewer than three controllers, so the failure of one ends the quorum");
    rows += report_if(c, brokers >= COPIES && racks < COPIES, CHECKUP_WARNING,
                      "the brokers are in fewer than three racks: set broker.rack");
    rows += report_if(c, !k->complete || k->quorum.state != QUORUM_ACTIVE, CHECKUP_UNKNOWN,
                      "not all topics and controllers could be seen");
    for (enum flaw flaw = FEW_REPLICAS; flaw < FLAWS; flaw++)
        rows += check_topics(c, k, flaw);
    report_if(c, !rows, CHECKUP_OK, "every partition stays writable, with two copies, if any one node fails");
}

// ---- the brokers' own findings ----------------------------------------------------------------------------------------
// Brokers that say the same share a row.
struct row {
    const char *check, *text, *brokers;
    enum checkup_level level;
    struct row *next;
};

static void merge(const struct checkup *k, struct row **at, int32_t broker, struct row row)
{
    while (*at && (strcmp((*at)->check, row.check) != 0 || strcmp((*at)->text, row.text) != 0))
        at = &(*at)->next;
    if (*at) {
        (*at)->brokers = checkup_text(k, "%s,%d", (*at)->brokers, broker);
        return;
    }
    row.brokers = checkup_text(k, "broker %d", broker);
    *at = must_array(k->arena, 1, sizeof(row));
    **at = row;
}

static void ask_broker(struct cli *c, const struct checkup *k, const struct checkup_node *n,
                       struct row **rows)
{
    const config_list *r = n->fenced || n->no_response ? NULL : doctor_describe(c, n->id, KP_CHECKLIST);
    struct row row = {.check = CHECKLIST "brokers", .level = CHECKUP_UNKNOWN};
    if (!r || r->configs_n <= 0) {
        row.text = !r              ? "not checked: the broker does not serve"
                   : r->error_code ? "not checked: that needs DescribeConfigs on the cluster"
                                   : "not checked: Kafka's brokers do not report on themselves";
        merge(k, rows, n->id, row);
        return;
    }
    for (int32_t i = 0; i < r->configs_n; i++) {
        struct kp_str check;
        row.text = cli_text(c, r->configs[i].value);
        if (!row.text || !prober_read_finding(r->configs[i].name, &row.level, &check))
            continue;
        row.check = checkup_text(k, CHECKLIST "%.*s", check.n, check.p);
        merge(k, rows, n->id, row);
    }
}

void doctor_checklist(struct cli *c, const struct checkup *k)
{
    struct row *rows = NULL;
    check_replication(c, k);
    for (uint32_t i = 0; i < k->nodes_n; i++)
        if (k->nodes[i].broker)
            ask_broker(c, k, &k->nodes[i], &rows);
    for (; rows; rows = rows->next)
        doctor_row(c, rows->check, rows->brokers, rows->level, rows->text);
}
