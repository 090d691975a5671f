// Plots about nodes that are voters and brokers at once; see stage.h.
#include "tests/sim/cluster/plots/stage.h"

static const struct meta_image *image_of(struct stage *s, int32_t id)
{
    return meta_image_get(broker_metadata_reactor(stage_node(s, id)->b));
}

static bool is_fenced(const struct meta_image *img, int32_t id)
{
    return meta_find_broker(img, id)->fenced;
}

// The active controller gets SIGTERM. If it resigned first, its hand-over would have to wait for an election.
void plot_controller_stops(struct stage *s)
{
    s->c.configure = NULL; // nodes 1 to 3 have both roles
    stage_up(s, "123");
    int32_t active = image_of(s, 1)->controller_id, other = active % 3 + 1;
    STAGE_AWAIT(s, image_of(s, other)->controller_id == active && !is_fenced(image_of(s, other), active),
                "node %d does not know the controller", other);
    machine_stop(&s->c, stage_node(s, active));
    STAGE_AWAIT(s, is_fenced(image_of(s, other), active), "node %d is never fenced", active);
    if (image_of(s, other)->controller_id != active)
        run_fail(s->r, "the controller has resigned before it has handed its partitions over");
    STAGE_AWAIT(s, image_of(s, other)->controller_id > 0 && image_of(s, other)->controller_id != active,
                "no other controller takes over");
}
