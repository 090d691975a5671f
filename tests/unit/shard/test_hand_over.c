// A leader hands its partition over.
#include "tests/rig/shard.h"

#include "tests/unit/shard/three_replicas.h"

static void only_this_resignation_acknowledges(struct broker *b)
{
    enum { UNSENT, LEADER_EPOCH, PARTITION_EPOCH, SMALLER_ISR, OTHER_ISR, UNREPORTED, EXACT };
    for (int how = UNSENT; how <= EXACT; how++) {
        struct t_append x;
        int32_t isr[] = {2, how == OTHER_ISR ? 4 : 3};
        role.leader_epoch += 3;
        in_sync(b, true, true);
        assert_int_equal(produce(b, 1), 0);
        sim_world_faults(b->w)->writes_wait_until = sim_now_ns(b->w) + 4 * T_SECOND;
        start(b, &x, -1);
        report(b, 2, ends_of(b).appended_end);
        report(b, 3, ends_of(b).appended_end - (how == UNREPORTED));
        hand_over_begin(part_of(b), HAND_OVER_SLOW_DISK);
        if (how == UNREPORTED) { // a failing disk goes ahead
            hand_over_begin(part_of(b), HAND_OVER_FAILURE);
            fiber_sleep(3 * T_SECOND);
        }
        if (how != UNSENT)
            (void)hand_over_step(part_of(b));
        assert_int_equal(hand_over_of(part_of(b))->phase,
                         how == UNSENT ? HAND_OVER_DRAINING : HAND_OVER_READY);
        hand_over_complete(part_of(b), role.leader_epoch + 1 + (how == LEADER_EPOCH),
                           role.partition_epoch + 1 + (how == PARTITION_EPOCH), isr,
                           2 - (how == SMALLER_ISR));
        replica_follow(part_of(b), role.leader_epoch + 2);
        assert_int_equal(t_append_end(b, &x), how == EXACT ? 0 : KERR_NOT_LEADER_OR_FOLLOWER);
        assert_true(ends_of(b).durable_end < ends_of(b).appended_end);
        fiber_sleep(5 * T_SECOND);
    }
}

// A new drain could time out, and acks=1 would stop waiting while the resignation is still valid.
static void an_ended_failure_does_not_drain_anew(struct broker *b)
{
    in_sync(b, true, false);
    hand_over_begin(part_of(b), HAND_OVER_FAILURE);
    (void)hand_over_step(part_of(b));
    hand_over_review(part_of(b));
    assert_true(hand_over_request_is_due(part_of(b)));
}

static void an_overtaken_election_begins_again(struct broker *b)
{
    role.hand_over_asked = true;
    in_sync(b, true, false);
    hand_over_begin(part_of(b), HAND_OVER_ELECTION);
    hand_over_cancel(b->s, &b->topics[0].id, 0, role.partition_epoch);
    assert_false(hand_over_is_asked(part_of(b)));
    in_sync(b, true, true);
    assert_true(hand_over_is_asked(part_of(b)) && hand_over_may_begin(part_of(b), HAND_OVER_ELECTION));
}

// In its first turn, and although the only follower is just joining.
static void a_stop_holds_appends_at_once(struct broker *b)
{
    struct shard_append_part ap = {.req = &(struct shard_append){.acks = 1}};
    list_init(&ap.node);
    in_sync(b, false, false);
    report(b, 2, 0);
    assert_int_equal(proposal(b), 12);
    reactor_group_stop(reactor_get_group(b->r));
    assert_true(hand_over_holds_back(part_of(b), &ap));
    list_remove(&ap.node);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ONE_LIFE(only_this_resignation_acknowledges),
        ONE_LIFE(an_ended_failure_does_not_drain_anew),
        ONE_LIFE(an_overtaken_election_begins_again),
        ONE_LIFE(a_stop_holds_appends_at_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
