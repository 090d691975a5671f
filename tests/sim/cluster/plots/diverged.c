// Plots in which leaders write records that not all replicas get, and then the last one loses its disk; see stage.h.
//
// The oracle: with unclean elections off, a leader has every record that was ever below a high watermark, since with
// min.insync.replicas=2 some replica still has it. And the partition waits for the operator only without the ELR, if logs have diverged.
#include "tests/sim/cluster/plots/stage.h"

#include <stdio.h>

#include "tests/sim/cluster/divergence.h"

enum { BROKERS = 3 };

struct relay {
    struct stage *s;
    bool elr;
    int64_t committed;       // the highest high watermark so far,
    int32_t committed_epoch; // and the epoch of the record below it
};

static struct relay begin(struct stage *s, bool elr)
{
    s->c.lag_ms = 60000; // replicas leave the ISR only with their brokers
    if (!elr)
        stage_format_without_elr(s);
    stage_up(s, "4123");
    stage_create(s, "t", "123", "2");
    return (struct relay){.s = s, .elr = elr};
}

static bool is_up(struct stage *s, int32_t id)
{
    return stage_node(s, id)->state == MACHINE_UP;
}

static bool is_in_sync(struct stage *s, int32_t id)
{
    const struct meta_partition *p = stage_partition(s, "t");
    return meta_ids_have(p->isr, p->isr_n, id);
}

static void take_down(struct relay *x, int32_t id, bool cleanly)
{
    struct stage *s = x->s;
    int64_t committed = stage_ends(s, id, "t").high_watermark;
    if (committed > x->committed) {
        x->committed = committed;
        x->committed_epoch = divergence_epoch_at(stage_node(s, id), "t", 0, committed - 1);
    }
    (cleanly ? stage_stop : stage_kill)(s, id);
    STAGE_AWAIT(s, meta_find_broker(stage_image(s), id)->fenced, "node %d is not fenced", id);
}

static void rejoin(struct stage *s, int32_t id)
{
    stage_up(s, (char[]){(char)('0' + id), 0});
    STAGE_AWAIT(s, is_in_sync(s, id), "node %d does not catch up", id);
    stage_pass(s, run_below(s->r, 1200) * MS); // its high watermark may or may not reach its disk
}

// The leader writes records that `deaf` do not get, and dies. Nobody fetches from its successor until `heal`.
static void write_and_die(struct relay *x, const char *deaf, uint32_t records)
{
    struct stage *s = x->s;
    int32_t leader = stage_leader(s, "t");
    stage_cut(s, leader, deaf, true);
    while (records--)
        STAGE_AWAIT(s, stage_try_write(s, "t", 1), "t takes no writes with acks=1");
    stage_pass(s, 600 * MS);
    stage_cut(s, 1, "23", true);
    stage_cut(s, 2, "3", true);
    take_down(x, leader, false);
}

// What was sent meanwhile does not arrive.
static void heal(struct stage *s)
{
    for (uint32_t id = 1; id <= BROKERS; id++)
        sim_link_reset(s->r->w, id, id % BROKERS + 1);
    stage_cut(s, 1, "23", false);
    stage_cut(s, 2, "3", false);
}

static bool has_committed(const struct relay *x, int32_t id)
{
    return divergence_epoch_at(stage_node(x->s, id), "t", 0, x->committed - 1) == x->committed_epoch;
}

static void choose_leader(const struct relay *x)
{
    char value[48];
    int32_t id = 1;
    while (id < BROKERS && !has_committed(x, id))
        id++;
    snprintf(value, sizeof(value), "0:%d:%d", stage_partition(x->s, "t")->leader_epoch, id);
    stage_set_config(x->s, "t", "sluice.unclean.leader", value);
    STAGE_AWAIT(x->s, stage_leader(x->s, "t") == id, "the operator's choice does not lead");
}

// All go down, the leader last, and it returns empty. True: the operator had to choose.
static bool lose_last_disk(struct relay *x)
{
    struct stage *s = x->s;
    int32_t last = stage_leader(s, "t");
    for (int32_t id = 1; id <= BROKERS; id++)
        if (id != last && is_up(s, id))
            take_down(x, id, run_chance(s->r, 1, 2));
    take_down(x, last, false);
    machine_new_disk(&s->c, stage_node(s, last));
    heal(s);
    stage_up(s, "123");
    for (int i = 0; i < 30 && stage_leader(s, "t") < 0; i++)
        stage_pass(s, 100 * MS);
    bool waits = stage_leader(s, "t") < 0;
    if (waits && (x->elr || !divergence_exists(&s->c, stage_topic(s, "t"), 0)))
        run_fail(s->r, "t has no leader, though there is a safe choice");
    if (waits)
        choose_leader(x);
    if (!has_committed(x, stage_leader(s, "t")))
        run_fail(s->r, "node %d leads without the committed record at offset %lld", stage_leader(s, "t"),
                 (long long)x->committed - 1);
    stage_await_sets(s, "t", "123", "");
    stage_verify(s, "t");
    stage_compare(s, "t", 1, 2);
    stage_compare(s, "t", 2, 3);
    return waits;
}

// Node 2 alone has a record of epoch 1. Node 3 then commits those of epoch 0 at that offset, and writes none.
void plot_older_epoch_committed(struct stage *s)
{
    struct relay x = begin(s, false);
    write_and_die(&x, "2", 3);
    write_and_die(&x, "3", 1);
    heal(s);
    rejoin(s, 1);
    STAGE_AWAIT(s, stage_ends(s, 3, "t").high_watermark >= 4, "node 3 does not commit the older records");
    (void)lose_last_disk(&x);
}

// Node 1 alone has records of epoch 0. The high watermark of node 2 proves that others were committed in their place.
void plot_later_epoch_committed(struct stage *s)
{
    struct relay x = begin(s, false);
    write_and_die(&x, "23", 3);
    heal(s);
    stage_write(s, "t");
    take_down(&x, 2, true);
    if (lose_last_disk(&x))
        run_fail(s->r, "t waits for the operator, though a high watermark proves which log is right");
}

void plot_drawn_divergence(struct stage *s)
{
    static const char *const DEAF[BROKERS][4] = {
        {"2", "3", "23", ""}, {"1", "3", "13", ""}, {"1", "2", "12", ""}};
    struct relay x = begin(s, run_chance(s->r, 1, 4));
    for (uint32_t steps = 2 + run_below(s->r, 6); steps;) {
        int32_t id = 1 + (int32_t)run_below(s->r, BROKERS);
        if (!is_up(s, id)) {
            heal(s);
            rejoin(s, id);
            steps--;
        } else if (stage_partition(s, "t")->isr_n > 1) {
            write_and_die(&x, DEAF[stage_leader(s, "t") - 1][run_below(s->r, 4)], run_below(s->r, 4));
            steps--;
        }
    }
    (void)lose_last_disk(&x);
}
