// What plots are played with. Nodes 1 to 3 are brokers and node 4 is the controller, so any broker may be away. Topics have one
// partition. Sets of nodes are strings of digits. With c.standalone there is only node 1.
//
// A plot runs outside of the world, which moves on while a call here waits. A wait in vain fails the seed.
#ifndef SLUICE_TESTS_SIM_CLUSTER_PLOTS_STAGE_H
#define SLUICE_TESTS_SIM_CLUSTER_PLOTS_STAGE_H

#include "engine/client/ask.h"
#include "proto/gen/keys.h"
#include "tests/sim/cluster/cluster.h"

enum {
    STAGE_CONTROLLER = 4,
    STAGE_SPARE = 5, // a second voter, or else a clone of node 1
    STAGE_SESSION_MS = 2000,
    STAGE_LAG_MS = 400,
    STAGE_ACKS = 64,
    STAGE_SECOND_DRIVE = 2, // that of /data2, as disks_mount numbers them
};

struct stage {
    struct cluster c;
    struct run *r;
    struct arena arena; // of all answers
    bool two_voters;
    bool combined; // the two voters are brokers too
    bool one_reactor;
    bool two_shards;             // on each node
    bool reads_committed;        // the consumer of replicas.c
    const char *const *settings; // of all nodes: key, value, ..., NULL; or NULL
    uint32_t acks_n;
    struct stage_ack {
        const char *topic;
        int64_t offset;
        uint32_t crc;
    } acks[STAGE_ACKS];
};

// ---- stage.c: time, machines and links
void stage_init(struct stage *s, struct run *r);
void stage_pass(struct stage *s, uint64_t ns);
// Lets a moment pass. False: the wait that began at `since` has lasted too long.
bool stage_waits(struct stage *s, uint64_t since);
#define STAGE_AWAIT(s, condition, ...)                                                                       \
    for (uint64_t since_ = sim_now_ns((s)->r->w); !(condition);)                                             \
        if (!stage_waits(s, since_))                                                                         \
    run_fail((s)->r, __VA_ARGS__)

static inline struct machine *stage_node(struct stage *s, int32_t id)
{
    return &s->c.nodes[id - 1];
}
static inline int32_t stage_controller(const struct stage *s)
{
    return s->c.standalone ? 1 : STAGE_CONTROLLER;
}
void stage_start(struct stage *s, int32_t id);
void stage_up(struct stage *s, const char *ids); // starts those that are down, and waits until all serve
void stage_kill(struct stage *s, int32_t id);
void stage_power_cut(struct stage *s, int32_t id);
void stage_stop(struct stage *s, int32_t id);
void stage_cut(struct stage *s, int32_t id, const char *others, bool cut); // both ways
// Before the nodes start: nobody leaves the ISR, or loses the metadata, because DISK_DATA hangs for a moment.
void stage_allow_hangs(struct stage *s);
void stage_slow_commits(struct stage *s); // of two voters
struct sim_host *stage_snapshot(struct stage *s, int32_t id);
void stage_restore(struct stage *s, int32_t id, struct sim_host *snapshot); // on a machine that is down
// Damages a snapshot's sluice.progress, which then does not show that it is older.
void stage_spoil_progress(struct sim_host *snapshot, const char *directory);
void stage_remove(struct stage *s, int32_t id, const char *directory); // the same
// Restarts a node that runs, with what `sluice log give-up --all` writes.
void stage_give_up(struct stage *s, int32_t id);

// The controller's metadata; valid until time passes.
const struct meta_image *stage_image(struct stage *s);
const struct meta_topic *stage_topic(struct stage *s, const char *topic); // NULL: there is none
const struct meta_partition *stage_partition(struct stage *s, const char *topic);
uint64_t stage_metric(struct stage *s, int32_t id, enum metric_id metric);  // of a node that runs
struct log_ends stage_ends(struct stage *s, int32_t id, const char *topic); // the same
// Waits until these are in sync and these eligible.
void stage_await_sets(struct stage *s, const char *topic, const char *isr, const char *elr);

// ---- requests.c: clients and the operator
// False: no answer came.
bool stage_ask(struct stage *s, int32_t node, int16_t api, int16_t version, const void *request,
               void *response);
// The same in two steps. Request and response must stay valid in between.
struct stage_call *stage_begin_ask(struct stage *s, int32_t node, int16_t api, int16_t version,
                                   const void *request, void *response);
bool stage_await_answer(struct stage_call *c);
// The machine that the metadata sends clients to; -1: none.
int32_t stage_leader(struct stage *s, const char *topic);
// Asks all `nodes` at once. Returns how many say that they have created it.
uint32_t stage_create_at(struct stage *s, const char *nodes, const char *topic, const char *replicas,
                         const char *min_isr);
// The first replica leads, and it gets a first record.
void stage_create(struct stage *s, const char *topic, const char *replicas, const char *min_isr);
void stage_set_config(struct stage *s, const char *topic, const char *key, const char *value);
void stage_set_min_isr(struct stage *s, const char *topic, const char *min_isr);
void stage_move(struct stage *s, const char *topic, const char *replicas);
bool stage_try_write(struct stage *s, const char *topic, int16_t acks);
bool stage_try_write_at(struct stage *s, int32_t node, const char *topic, int16_t acks);
void stage_begin_write(struct stage *s, const char *topic); // nobody waits for the response
void stage_write(struct stage *s, const char *topic);       // until it is acknowledged, with acks=all
// Cuts nodes 1 and 2 apart, and gives 1, which leads, a record that 2 lags by.
void stage_outrun(struct stage *s, const char *topic);
// Whether this replica serves all that was acknowledged, undamaged. It is asked up to the first record that it does not.
bool stage_serves_all(struct stage *s, int32_t node, const char *topic);
// The topic takes writes, and its leader serves all that was ever acknowledged.
void stage_verify(struct stage *s, const char *topic);
void stage_verify_reads(struct stage *s, const char *topic); // its second half
// These two replicas come to serve the same batches.
void stage_compare(struct stage *s, const char *topic, int32_t a, int32_t b);
// The same as stage_verify after node 1 has died, has lost the lead, and is back with sound links.
void stage_fail_over(struct stage *s, const char *topic);

// ---- the plots
// lives.c
void plot_quick_restart(struct stage *s);
void plot_clone(struct stage *s);
void plot_missing_log(struct stage *s);
void plot_old_disk(struct stage *s);
void plot_old_image(struct stage *s);
void plot_young_topic(struct stage *s);
void plot_lost_metadata(struct stage *s);
void plot_restored_quorum(struct stage *s);
void plot_late_registration(struct stage *s);
// clocks.c
void plot_clocks_leap(struct stage *s);
void plot_start_with_wrong_clock(struct stage *s);
void plot_clock_disagrees(struct stage *s);
void plot_clock_file_damaged(struct stage *s);
void plot_clock_behind(struct stage *s);
void plot_real_leap(struct stage *s);
void plot_follower_clock_ahead(struct stage *s);
void plot_clock_poll_fails_again(struct stage *s);
// scrub.c
void plot_idle_damage(struct stage *s);
void plot_metadata_is_repaired(struct stage *s);
void plot_standalone_metadata_is_repaired(struct stage *s);
void plot_scrub_across_restarts(struct stage *s);
// disks.c
void plot_returning_disk(struct stage *s);
void plot_leader_cannot_roll(struct stage *s);
void plot_only_replica_away(struct stage *s);
void plot_moved_to_missing_disk(struct stage *s);
void plot_removed_beside_missing_disk(struct stage *s);
void plot_older_snapshot(struct stage *s);
void plot_removed_journal(struct stage *s);
void plot_removed_journal_leaves_hole(struct stage *s);
void plot_loss_unreported(struct stage *s);
void plot_report_is_late(struct stage *s);
void plot_given_up_is_beaten(struct stage *s);
void plot_given_up_is_beaten_cleanly(struct stage *s);
void plot_stray_twice(struct stage *s);
void plot_lost_stays_eligible(struct stage *s);
void plot_given_up_too_soon(struct stage *s);
void plot_late_assignment(struct stage *s);
void plot_undone_move(struct stage *s);
void plot_undo_is_slow(struct stage *s);
void plot_snapshot_of_earlier_run(struct stage *s);
void plot_unnamed_replica(struct stage *s);
void plot_unnamed_only_replica(struct stage *s);
void plot_only_copy_set_aside(struct stage *s);
void plot_loss_outlives_restarts(struct stage *s);
void plot_partial_copy_on_node(struct stage *s);
void plot_removed_journal_after_compaction(struct stage *s);
void plot_short_leader_follows(struct stage *s);
void plot_segment_lost_in_crash(struct stage *s);
void plot_compacted_by_kafka(struct stage *s);
void plot_removed_journal_hides_hole(struct stage *s);
void plot_last_leader_lacks_front(struct stage *s);
void plot_kafka_crashed_after_compaction(struct stage *s);
void plot_partial_copy_of_disk(struct stage *s);
void plot_original_away_while_adding(struct stage *s);
void plot_short_replica_is_no_rollback(struct stage *s);
void plot_directory_not_named_yet(struct stage *s);
void plot_stop_in_doubt(struct stage *s);
// snapshots.c
void plot_snapshot_and_power_failure(struct stage *s);
void plot_snapshot_and_shutdown(struct stage *s);
void plot_snapshot_between_runs(struct stage *s);
void plot_snapshot_and_late_report(struct stage *s);
void plot_reports_to_slow_controller(struct stage *s);
void plot_clone_outlasts_original(struct stage *s);
// standalone_metadata.c
void plot_emptied_metadata_log(struct stage *s);
void plot_hole_in_metadata(struct stage *s);
void plot_first_metadata_batch_damaged(struct stage *s);
void plot_metadata_tail_lost(struct stage *s);
void plot_metadata_log_older(struct stage *s);
void plot_short_metadata_snapshot(struct stage *s);
void plot_covered_metadata_hole(struct stage *s);
void plot_gap_below_metadata_snapshot(struct stage *s);
void plot_metadata_segment_replaced(struct stage *s);
void plot_metadata_repair_interrupted(struct stage *s);
void plot_metadata_directory_removed(struct stage *s);
void plot_retention_change_given_up(struct stage *s);
void plot_metadata_log_given_up(struct stage *s);
// standalone.c
void stage_expect_refusal(struct stage *s, const char *words); // of node 1's start
void stage_begin_move(struct stage *s);                        // of "t", to node 1's second directory
void plot_unnamed_metadata_log(struct stage *s);
void plot_unnamed_in_journal(struct stage *s);
void plot_unnamed_after_retention(struct stage *s);
void plot_recreated_topic(struct stage *s);
void plot_miss_is_interrupted(struct stage *s);
void plot_copy_lacks_middle(struct stage *s);
void plot_copy_lacks_end(struct stage *s);
void plot_copy_lacks_beginning(struct stage *s);
void plot_compacted_copy_lacks_middle(struct stage *s);
void plot_moved_back_by_hand(struct stage *s);
void plot_standalone_without_journal(struct stage *s);
void plot_journal_file_lost(struct stage *s);
void plot_outdated_copy(struct stage *s);
void plot_stray_on_failing_disk(struct stage *s);
void plot_checkpoint_beside_move(struct stage *s);
void plot_crash_in_move(struct stage *s);
void plot_unnamed_in_move(struct stage *s);
void plot_move_of_unreadable_files(struct stage *s);
void plot_move_of_deferred_records(struct stage *s);
// lost_end.c
void plot_standalone_end_lost(struct stage *s);
// members.c
void plot_static_id_forgotten(struct stage *s);
void plot_downgrade_while_waiting(struct stage *s);
// controller.c
void plot_late_proposal(struct stage *s);
void plot_flap(struct stage *s);
void plot_pause(struct stage *s);
void plot_moved_and_back(struct stage *s);
void plot_min_isr_lowered(struct stage *s);
void plot_created_twice(struct stage *s);
// elections.c
void stage_format_without_elr(struct stage *s); // before the nodes start
void plot_grown_and_wiped(struct stage *s);
void plot_wiped_without_elr(struct stage *s);
void plot_all_killed_one_wiped(struct stage *s);
void plot_unclean_election(struct stage *s);
void plot_empty_returns_first(struct stage *s);
void plot_two_elections_wait(struct stage *s);
void plot_cold_start(struct stage *s);
// diverged.c
void plot_older_epoch_committed(struct stage *s);
void plot_later_epoch_committed(struct stage *s);
void plot_drawn_divergence(struct stage *s);
// health.c
void stage_find_full(struct stage *s, const char *replicas); // these nodes notice if their disk is
void plot_full_leader(struct stage *s);
void plot_full_follower(struct stage *s);
void plot_all_full(struct stage *s);
void plot_full_metadata(struct stage *s);
void plot_trim_full_follower(struct stage *s);
void plot_frozen_leader(struct stage *s);
void plot_failing_probes(struct stage *s);
void plot_frozen_metadata(struct stage *s);
void plot_frozen_controller(struct stage *s);
void plot_slow_disk(struct stage *s);
void plot_old_controller(struct stage *s);
void plot_blocked_port(struct stage *s);
void plot_dead_followers(struct stage *s);
void plot_cut_from_controller(struct stage *s);
void plot_cut_coordinator(struct stage *s);
void plot_cut_from_all(struct stage *s);
void plot_sole_replica_cut_off(struct stage *s);
void plot_no_controller(struct stage *s);
void plot_stale_witness(struct stage *s);
void plot_heard_before_image(struct stage *s);
void plot_heartbeat_outlives_broker(struct stage *s);
void plot_refused_proposal(struct stage *s);
void plot_forgotten_connections(struct stage *s);
// quorum.c
void plot_controller_stops(struct stage *s);
// damage.c
void plot_damaged_leaders(struct stage *s);
void plot_unreadable_sector(struct stage *s);
void plot_changed_byte(struct stage *s);
void plot_damaged_first_batch(struct stage *s);
void plot_damage_side_by_side(struct stage *s);
void plot_damage_given_up(struct stage *s);
void plot_damage_in_diverged_tail(struct stage *s);
void plot_damage_across_divergence(struct stage *s);
void plot_damage_after_upload(struct stage *s);
void plot_last_sound_copy(struct stage *s);
void plot_damage_in_a_ring(struct stage *s);
void plot_copy_out_of_sync(struct stage *s);
void plot_repair_in_part(struct stage *s);
void plot_give_up_beside_copy(struct stage *s);
void plot_give_up_header(struct stage *s);
void plot_give_up_waits(struct stage *s);
void plot_leader_gives_up_first(struct stage *s);
void plot_drawn_overlaps(struct stage *s);
// first_dirty.c
void plot_repair_from_less_compacted(struct stage *s);
void plot_log_changed_behind_cleaner_file(struct stage *s);
void plot_first_dirty_is_moved(struct stage *s);
// replicas.c
void stage_put(struct stage *s, const char *key,
               const char *value); // into "t", until acknowledged; NULL: a tombstone
void plot_missed_tombstone(struct stage *s);
void plot_tombstone_and_wrong_clock(struct stage *s);
void plot_reassigned_back(struct stage *s);
void plot_added_and_eligible(struct stage *s);
void plot_missed_marker(struct stage *s);
void plot_commit_given_up(struct stage *s);
void plot_outcome_stated(struct stage *s);
void plot_marker_and_index_damaged(struct stage *s);
void plot_marker_for_failed_disk(struct stage *s);
void plot_commit_on_frozen_disk(struct stage *s);
void plot_transaction_index_removed(struct stage *s);
void plot_standalone_cached_transaction(struct stage *s);
void plot_marker_overtakes_batch(struct stage *s);
void plot_diverged_at_start(struct stage *s);
void plot_second_batch_first(struct stage *s);
void plot_second_batch_after_full_disk(struct stage *s);
void plot_stale_follower(struct stage *s);
void plot_cached_transaction(struct stage *s);
void plot_cached_compaction(struct stage *s);
void plot_gap_after_loss(struct stage *s);
void plot_standalone_gap_after_loss(struct stage *s);
void plot_gap_in_new_epoch(struct stage *s);
void plot_gap_after_caching_ends(struct stage *s);
void plot_transaction_cut_off(struct stage *s);
void plot_slow_link(struct stage *s);
// overlap.c
void plot_leader_writes_last(struct stage *s);
void plot_join_behind_followers(struct stage *s);
void plot_leadership_outlasts_restart(struct stage *s);
// caching.c
void plot_cached_follower_crashes(struct stage *s);
void plot_flag_is_late(struct stage *s);
void plot_caching_turned_off(struct stage *s);
void plot_power_failure_of_both_kinds(struct stage *s);
void plot_all_cached_crash_under_kafka(struct stage *s);
void plot_short_turns(struct stage *s);
void plot_two_resume(struct stage *s);
void plot_first_in_line_returns(struct stage *s);
void plot_turn_while_cut_off(struct stage *s);
void plot_old_records_only_in_memory(struct stage *s);
void plot_caught_up_in_memory(struct stage *s);
void plot_all_cached_are_killed(struct stage *s);
void plot_cached_beside_frozen_directory(struct stage *s);
// losses.c
void stage_begin_deferring(struct stage *s); // "t" is on nodes 1 and 2, or standalone; still synced
void stage_defer(struct stage *s);           // its records stay in memory from now on
void stage_lose_deferred(struct stage *s);   // its replicas lose power, and are in sync again
void plot_offset_beyond_loss(struct stage *s);
void plot_standalone_offset_beyond_loss(struct stage *s);
void plot_share_beyond_loss(struct stage *s);
void plot_standalone_share_beyond_loss(struct stage *s);
// mirrors.c
void plot_mirror_written_by_application(struct stage *s);
void plot_mirror_acls(struct stage *s);
void plot_mirror_on_old_broker(struct stage *s);
// idle.c
void plot_idle_partitions(struct stage *s);
void plot_parked_changes(struct stage *s);
void plot_trim_beside_long_waits(struct stage *s);
void plot_epoch_overtakes_watermark(struct stage *s);
void plot_new_connection_queues(struct stage *s);
// leaders.c
bool stage_commit(struct stage *s, int64_t offset, int32_t leader_epoch); // for group "g" and topic "t"
void stage_verify_offset(struct stage *s, int64_t offset);
void plot_answer_before_image(struct stage *s);
void plot_damaged_batch(struct stage *s);
void plot_next_coordinator(struct stage *s);
void plot_last_coordinator(struct stage *s);
void plot_cached_offsets(struct stage *s);
// ../../tier/plots.c
void plot_tier_other_store(struct stage *s);
void plot_tier_mixed(struct stage *s);
void plot_tier_unclean(struct stage *s);
void plot_tier_old_mark(struct stage *s);
void plot_tier_stale_retention(struct stage *s);
void plot_tier_overlaps(struct stage *s);
void plot_tier_late_upload(struct stage *s);
void plot_tier_deleted_in_outage(struct stage *s);
void plot_tier_hole(struct stage *s);
void plot_tier_same_cluster_id(struct stage *s);
void plot_tier_foreign_tombstone(struct stage *s);
void plot_tier_changed_store(struct stage *s);
void plot_tier_copied_store(struct stage *s);
void plot_tier_given_up_leads(struct stage *s);
void plot_tier_described(struct stage *s);
void plot_tier_joiner_leads(struct stage *s);
void plot_tier_cut_to_local_start(struct stage *s);
void plot_tier_new_disk_commits(struct stage *s);
void plot_tier_new_disk_aborts(struct stage *s);
void plot_tier_backup(struct stage *s);
void plot_tier_cluster_backup(struct stage *s);
void plot_tier_deleted_after_backup(struct stage *s);
void plot_tier_unmounted(struct stage *s);
void plot_tier_unmounted_without_file(struct stage *s);
void plot_tier_cut_inside_object(struct stage *s);
void plot_tier_unheard_expiry(struct stage *s);
void plot_tier_metadata_lost(struct stage *s);
void plot_tier_new_disk_in_recall(struct stage *s);
void plot_tier_half_recalled(struct stage *s);
void plot_tier_only_disk_in_recall(struct stage *s);
void plot_tier_recall_inside_batch(struct stage *s);
void plot_tier_wrong_abort(struct stage *s);
void plot_tier_damaged_batch(struct stage *s);
void plot_tier_damage_without_snapshots(struct stage *s);
void plot_tier_segment_deleted(struct stage *s);
void plot_tier_damaged_epoch(struct stage *s);
void plot_tier_journal_given_up(struct stage *s);
void plot_tier_journal_and_file_lost(struct stage *s);
void plot_tier_deletions_refused(struct stage *s);
void plot_tier_switched_on_again(struct stage *s);
void plot_tier_killed_before_sync(struct stage *s);
void plot_tier_upload_hangs(struct stage *s);
void plot_tier_leader_without_epochs(struct stage *s);
void plot_tier_index_rebuilt(struct stage *s);
void plot_tier_caching(struct stage *s);
// ../../tier/trust_plots.c
void plot_tier_restored_writes_first(struct stage *s);
void plot_tier_restored_gets_resends(struct stage *s);
void plot_tier_restored_meets_mark(struct stage *s);
void plot_tier_follower_resumes(struct stage *s);
// ../../tier/history_plots.c
void plot_tier_epochs_lost_while_unreadable(struct stage *s);
void plot_tier_two_histories(struct stage *s);
void plot_tier_abort_of_lost_history(struct stage *s);
void plot_tier_twin_producer(struct stage *s);
// ../../tier/copy_plots.c
void plot_tier_copy_deletes_topic(struct stage *s);
void plot_tier_copy_deletes_unseen(struct stage *s);
void plot_tier_copy_beside_original(struct stage *s);
void plot_tier_short_runs(struct stage *s);
void plot_tier_late_sign(struct stage *s);
void plot_tier_stop_during_watch(struct stage *s);
void plot_tier_look_fails(struct stage *s);
void plot_tier_look_fails_in_watch(struct stage *s);
// ../../tier/gap_plots.c
void plot_tier_gap_after_crash(struct stage *s);
// ../../tier/disk_plots.c
void plot_tier_delayed_uploads(struct stage *s);
void plot_tier_delay_on_full_disk(struct stage *s);
void plot_tier_idle_partition(struct stage *s);
void plot_tier_follower_forgets(struct stage *s);
void plot_tier_full_disk(struct stage *s);
void plot_tier_quota_exceeded(struct stage *s);
void plot_tier_front_removed(struct stage *s);
void plot_tier_old_epochs_without_file(struct stage *s);
void plot_tier_epochs_lost_before_role(struct stage *s);
void plot_tier_recall_without_file(struct stage *s);
// ../../mirror/cut_plots.c
void plot_cut_beside_laggard(struct stage *s);
void plot_cut_beside_producer(struct stage *s);
void plot_forced_cut_beside_laggard(struct stage *s);
void plot_cut_before_uncommitted_writes(struct stage *s);

#endif
