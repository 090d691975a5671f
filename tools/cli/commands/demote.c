// `sluice broker demote` relieves brokers of their leaderships, and `promote` gives them back. The controller passes over a broker with
// the flag, so no assignment changes, and nothing else must be remembered.
#include "tools/cli/commands.h"
#include "tools/cli/commands/moves.h"
#include "tools/cli/commands/overrides.h"

struct tally {
    uint32_t movable, stuck; // partitions with the wrong leader, with and without a right one in sync
    const struct layout_part *example; // of those that are stuck
};

static bool has_successor(const struct layout *l, const config_list *flags, const struct layout_part *p)
{
    for (int32_t i = 0; i < p->isr.n; i++)
        if (!id_list_has(l->named, p->isr.v[i]) &&
            !overrides_have_flag(flags, p->isr.v[i], NODE_FLAG_DEMOTED))
            return true;
    return false;
}

static struct tally choose(struct layout *l, const config_list *flags, bool demoted)
{
    struct tally t = {0};
    for (struct layout_part *p = l->parts; p < l->parts + l->parts_n; p++) {
        int32_t preferred = p->replicas.n ? p->replicas.v[0] : -1;
        if (demoted ? !id_list_has(l->named, p->leader)
                    : !id_list_has(l->named, preferred) || p->leader == preferred)
            continue;
        p->chosen = demoted ? has_successor(l, flags, p) : id_list_has(p->isr, preferred);
        t.movable += p->chosen;
        if (!p->chosen && !t.stuck++)
            t.example = p;
    }
    return t;
}

static bool move_leaders(struct layout *l, bool demoted)
{
    uint64_t deadline = 0;
    uint32_t fewest = UINT32_MAX;
    char obstacle[MOVES_CAUSE_MAX] = "";
    for (uint32_t tries = 0; layout_read(l); tries++) {
        const config_list *flags = overrides_read(l, RESOURCE_BROKER, "");
        if (!flags)
            return false;
        struct tally t = choose(l, flags, demoted);
        if (!tries)
            cli_note(l->c, "leaderships to move: %u", t.movable);
        if (!t.movable && t.example)
            cli_warn("%s-%d keeps its leader, because %s (such partitions: %u)", t.example->topic,
                     t.example->index,
                     demoted ? "no other replica can lead" : "its preferred replica is not in sync", t.stuck);
        if (!t.movable)
            return true;
        if (t.movable < fewest) {
            fewest = t.movable;
            deadline = client_deadline(l->c->client);
        } else if (!client_pause(l->c->client, tries, deadline)) {
            return !cli_error(l->c, "leaderships that the controller has not moved: %u%s%s%s", t.movable,
                              obstacle[0] ? "; "
                              : demoted   ? "; it must run Sluice."
                                          : "",
                              obstacle, demoted ? " `sluice broker promote` withdraws the request" : "");
        }
        if (!moves_elect(l, obstacle))
            return false;
    }
    return false;
}

static void set_demoted(struct layout *l, bool demoted)
{
    l->spares_named = demoted;
    if (!layout_read(l) || !layout_require_all_topics(l))
        return;
    for (int32_t i = 0; i < l->named.n; i++)
        if (!layout_require_broker(l, l->named.v[i]))
            return;
    if (!overrides_put_flag(l, NODE_FLAG_DEMOTED, demoted) || !move_leaders(l, demoted))
        return;
    for (int32_t i = 0; i < l->named.n; i++)
        cli_done(l->c, "broker", overrides_broker_name(l->c, l->named.v[i]),
                 demoted ? "demoted" : "promoted");
}

static void demote(struct layout *l)
{
    set_demoted(l, true);
}

static void promote(struct layout *l)
{
    set_demoted(l, false);
}

int broker_demote(struct cli *c)
{
    return layout_run_on_nodes(c, demote);
}

int broker_promote(struct cli *c)
{
    return layout_run_on_nodes(c, promote);
}
