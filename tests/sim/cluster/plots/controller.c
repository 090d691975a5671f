// Plots about the controller's decisions; see stage.h.
#include "tests/sim/cluster/plots/stage.h"

#include "proto/gen/alter_partition_request.h"
#include "proto/gen/alter_partition_response.h"

// A leader proposes a follower and dies. The proposal arrives when its next life, which knows nothing of it, has gone on alone.
void plot_late_proposal(struct stage *s)
{
    stage_up(s, "412");
    stage_create(s, "t", "12", "1");
    stage_outrun(s, "t");
    stage_await_sets(s, "t", "1", "");
    const struct meta_topic *t = stage_topic(s, "t");
    struct kp_alter_partition_request_broker_state members[] = {
        {1, meta_find_broker(stage_image(s), 1)->epoch}, {2, meta_find_broker(stage_image(s), 2)->epoch}};
    struct kp_alter_partition_request_partition_data part = {.leader_epoch = t->partitions->leader_epoch,
                                                             .partition_epoch =
                                                                 t->partitions->partition_epoch,
                                                             .new_isr_with_epochs = members,
                                                             .new_isr_with_epochs_n = 2};
    struct kp_alter_partition_request_topic_data topic = {
        .topic_id = t->id, .partitions = &part, .partitions_n = 1};
    struct kp_alter_partition_request request = {
        .broker_id = 1, .broker_epoch = members[0].broker_epoch, .topics = &topic, .topics_n = 1};
    struct kp_alter_partition_response m;
    stage_kill(s, 1);
    stage_up(s, "1");
    stage_write(s, "t");
    SL_ASSERT(stage_ask(s, STAGE_CONTROLLER, KEY_ALTER_PARTITION, 3, &request, &m) && !m.error_code);
    stage_fail_over(s, "t");
}

// The controller hears nothing for so long, through no fault of the brokers.
static void deafen(struct stage *s, uint64_t ns)
{
    int32_t epoch = stage_partition(s, "t")->partition_epoch;
    stage_cut(s, STAGE_CONTROLLER, "12", true);
    stage_pass(s, ns);
    stage_cut(s, STAGE_CONTROLLER, "12", false);
    stage_pass(s, STAGE_SESSION_MS * MS);
    if (stage_partition(s, "t")->partition_epoch != epoch)
        run_fail(s->r, "brokers that were well all the time have lost their partition");
    stage_verify(s, "t");
}

// All of its connections break, and its link is down for half a session.
void plot_flap(struct stage *s)
{
    stage_up(s, "412");
    stage_create(s, "t", "12", "2");
    stage_pass(s, STAGE_SESSION_MS * MS / 4); // until it has reached their listeners
    sim_link_reset(s->r->w, STAGE_CONTROLLER, 1);
    sim_link_reset(s->r->w, STAGE_CONTROLLER, 2);
    stage_pass(s, 3 * MS);
    deafen(s, STAGE_SESSION_MS * MS / 2);
}

// Its machine stands still for longer than a session, and its clock is back before its network.
void plot_pause(struct stage *s)
{
    stage_up(s, "412");
    stage_create(s, "t", "12", "2");
    sim_process_pause(stage_node(s, STAGE_CONTROLLER)->p, STAGE_SESSION_MS * MS);
    deafen(s, (STAGE_SESSION_MS + 300) * MS);
}

// An eligible replica is moved away to get writes going, and later back. The leader dies while it is still empty.
void plot_moved_and_back(struct stage *s)
{
    stage_up(s, "412");
    stage_create(s, "t", "12", "2");
    stage_outrun(s, "t");
    stage_await_sets(s, "t", "1", "2");
    stage_move(s, "t", "1");
    stage_write(s, "t");
    stage_move(s, "t", "12");
    stage_fail_over(s, "t");
}

// While both replicas are down, the operator tries to help.
void plot_min_isr_lowered(struct stage *s)
{
    stage_up(s, "412");
    stage_create(s, "t", "12", "2");
    stage_stop(s, 1);
    stage_stop(s, 2);
    stage_set_min_isr(s, "t", "1");
    stage_up(s, "12");
    stage_verify(s, "t");
}

// Two clients create one topic while commits are slow.
void plot_created_twice(struct stage *s)
{
    s->two_voters = true;
    stage_up(s, "4512");
    stage_slow_commits(s);
    uint32_t created = stage_create_at(s, "12", "t", "12", "2");
    stage_verify(s, "t");
    if (created != 1)
        run_fail(s->r, "%u clients have created one topic", created);
}
