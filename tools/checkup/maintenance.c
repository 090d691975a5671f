// This file judges what an operator has started: demotions, cordons and reassignments. They are warnings, so that none is forgotten.
#include "tools/checkup/checkup.h"

#include <stdio.h>

#include "engine/base/must.h"
#include "engine/base/sort.h"

bool checkup_list_has(struct kp_str list, int32_t id)
{
    char wanted[16];
    (void)snprintf(wanted, sizeof(wanted), "%d", id);
    for (int32_t at = 0, end = 0; at < list.n; at = ++end) {
        while (end < list.n && list.p[end] != ',')
            end++;
        if (kp_str_eq((struct kp_str){list.p + at, end - at}, kp_str_of(wanted)))
            return true;
    }
    return false;
}

static int compare_moves(const void *x, const void *y)
{
    const struct checkup_move *a = x, *b = y;
    int order = kp_str_cmp(a->topic, b->topic);
    return order ? order : sl_compare_i32(&a->partition, &b->partition);
}

void checkup_note_moves(struct checkup *k, const struct kp_list_partition_reassignments_response *listed)
{
    size_t most = k->moves_n;
    for (int32_t t = 0; t < listed->topics_n; t++)
        most += (size_t)SL_MAX(listed->topics[t].partitions_n, 0);
    struct checkup_move *all = must_array(k->arena, most, sizeof(*all));
    uint32_t n = 0;
    for (; n < k->moves_n; n++)
        all[n] = k->moves[n];
    for (int32_t t = 0; t < listed->topics_n; t++) {
        for (int32_t i = 0; i < listed->topics[t].partitions_n; i++) {
            const checkup_reassignment *r = &listed->topics[t].partitions[i];
            struct checkup_move *known = checkup_move(k, listed->topics[t].name, r->partition_index);
            all[known ? known - k->moves : n++] = (struct checkup_move){
                .topic = listed->topics[t].name, .partition = r->partition_index, .replicas = r};
        }
    }
    sl_sort(all, n, sizeof(*all), compare_moves);
    k->moves = all;
    k->moves_n = n;
}

struct checkup_move *checkup_move(const struct checkup *k, struct kp_str topic, int32_t partition)
{
    const struct checkup_move wanted = {.topic = topic, .partition = partition};
    return k->moves_n ? bsearch(&wanted, k->moves, k->moves_n, sizeof(wanted), compare_moves) : NULL;
}

static void report_moves(struct checkup *k)
{
    const struct checkup_tally *t = &k->moving;
    const char *refusing = k->moving_unwritable
                               ? checkup_text(k,
                                              "; %u of them refuse acks=all until enough new replicas are in "
                                              "sync for min.insync.replicas",
                                              k->moving_unwritable)
                               : "";
    checkup_add_finding(k, CHECKUP_WARNING, -1, "reassignments",
                        checkup_text(k, "%u partition%s being reassigned (%s%.*s-%d)%s", t->count,
                                     t->count == 1 ? " is" : "s are", t->count == 1 ? "" : "such as ",
                                     t->topic.n, t->topic.p, t->partition, refusing))
        ->trouble = TROUBLE_MOVING;
}

void checkup_report_maintenance(struct checkup *k)
{
    for (const struct checkup_node *n = k->nodes; n < k->nodes + k->nodes_n; n++) {
        if (n->demoted)
            checkup_add_finding(k, CHECKUP_WARNING, n->id, "demotion",
                                checkup_text(k,
                                             "broker %d is demoted (sluice.node.%d.demoted), and leads only "
                                             "where no other replica can, "
                                             "until `sluice broker promote %d`",
                                             n->id, n->id, n->id));
        if (n->cordoned)
            checkup_add_finding(
                k, CHECKUP_WARNING, n->id, "cordon",
                checkup_text(
                    k,
                    "broker %d is cordoned (sluice.node.%d.leaving or cordoned.log.dirs), and gets no new "
                    "partitions until `sluice broker recommission %d`. If that key lists directories, empty "
                    "it: "
                    "`sluice config set broker %d cordoned.log.dirs=`",
                    n->id, n->id, n->id, n->id));
    }
    if (k->moving.count)
        report_moves(k);
}
