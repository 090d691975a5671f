/* This table lists the canaries (canary.h). Only the code that chooses one includes it. */
#ifndef SLUICE_ENGINE_BASE_CANARY_TABLE_H
#define SLUICE_ENGINE_BASE_CANARY_TABLE_H

#include "engine/base/canary.h"

/* X(name, text): the rule that the switch breaks. */
#define SL_CANARY_TABLE(X)                                                                                   \
    X(ANSWER_BEFORE_DURABLE, "S6: the durable end moves when a group is written, not when it is durable")    \
    X(REPLAY_WITHOUT_LIFE_ID, "S4: replay takes groups of any life, and does not seed their CRC with it")    \
    X(ZERO_PADDED_REPLAY, "S5: replay writes a batch's block with zeros behind it, not over what is there")  \
    X(REPLAY_UNBOUNDED, "S4: replay keeps the whole journal in memory, whatever the memory plan allows")     \
    X(LOCK_NOT_REGISTERED, "S1: the directory lock is not registered in the rings that write")               \
    X(METADATA_RING_UNLOCKED, "S1: the ring that writes the metadata log has only its shards' locks")        \
    X(UNREADABLE_IS_TORN, "S5: a start takes what the disk cannot read now for a write that was torn")       \
    X(REREAD_ENDS_JOURNAL, "S5: a failed second read of a journal file's first block ends the replay")       \
    X(NO_PREFIX, "S5: the first touch of a block after a checkpoint does not log its prefix")                \
    X(NO_SYNC_ON_RECOVERY, "S4: recovery does not sync the files that it accepted")                          \
    X(NO_DIR_SYNC, "S9: new segments' directory entries are not synced")                                     \
    X(DIRECT_UNNAMED, "S9: a direct write goes to a segment whose name is not durable")                      \
    X(NAME_NOT_SYNCED, "S9: a checkpoint counts on the name of a segment that began in a spare file")        \
    X(REUSE_TRUSTS_OFFSETS, "S19: an old batch counts if it has got a new offset")                           \
    X(REUSE_ADMITS_ALL, "S19: a batch goes into a reused file although it looks like an old one")            \
    X(REUSE_MARKER_NOT_SYNCED, "S19: a reused file gets its name before its marker is durable")              \
    X(REUSE_MARKER_IS_LEFTOVER, "S19: a start removes the marker of a file that has old bytes")              \
    X(REUSE_UNMARKED_EARLY, "S19: the marker is removed before the file is truncated")                       \
    X(REUSE_OUTLIVES_DEADLINE, "S19: a quiet log keeps old bytes beyond their deadline")                     \
    X(RECYCLE_EARLY, "S5: a journal file is recycled before its logs' segments are synced")                  \
    X(CHECKPOINT_SKIPS_DIRTY, "S5: a checkpoint only syncs a log of which its journal files hold more")      \
    X(PRODUCERS_NOT_SYNCED, "S16: a checkpoint names blocks of the producer file that are not synced")       \
    X(PRODUCERS_REMOVED_EARLY, "S16: a producer file is removed while the checkpoint still names it")        \
    X(PRODUCER_CHANGE_UNSAVED, "S16: a producer that was saved once is not saved again when it changes")     \
    X(PART_BEFORE_FINISH, "S9: a checkpoint's part passes over a sealed segment that is not finished")       \
    X(CALLS_RATIONED, "I4: waiting requests use up a limit that followers' fetches need too")                \
    X(FETCH_BEHIND_PRODUCE, "I4: a fetch waits for the request memory that producers hold")                  \
    X(WAITING_KEEPS_FRAME, "I4: a Produce that awaits followers keeps its request memory")                   \
    X(DETACHED_READS_BATCH, "I4: a Produce that fails reads its batch after it gave the memory back")        \
    X(DETACHED_READS_NAME, "I4: a Fetch reads its topics' names after it gave the memory back")              \
    X(LAZY_GROUP, "S12: a group waits for a producer that is in a hurry, not for the commit interval")       \
    X(PREPARE_STARVED, "scheduling: appends wait until a journal file is filled with zeros")                 \
    X(FLOOR_ONLY, "scheduling: write-back that appends wait for has no more than its floor")                 \
    X(DIRECT_NOT_TRIED, "shapes: records stay on the journal's path although bytes are the disk's limit")    \
    X(SLOW_DIRECT_KEPT, "shapes: records stay on the direct path although the journal was faster")           \
    X(WRITEBACK_HURRIES, "shapes: write-back builds a queue before a new load goes direct")                  \
    X(CHECK_BESIDE_WRITEBACK, "shapes: a new load returns to the journal before that is written back")       \
    X(READS_NOT_COUNTED, "shapes: records are written twice although a consumer waits for the disk")         \
    X(READER_FORCES_DIRECT, "shapes: producers wait for direct writes although a consumer has enough")       \
    X(READER_NOT_OWED, "shapes: a consumer of old records gets less than producers write")                   \
    X(BACKGROUND_IN_BURSTS, "shapes: background work ignores its budget")                                    \
    X(SLOWER_DISK_QUEUES, "shapes: a disk that has become slower loses its overlapping commits")             \
    X(WAVES_DELAY_TRIAL, "shapes: direct writes are not tried while write-back comes in waves")              \
    X(FITTING_LOAD_DIRECT, "shapes: a load that the journal carries stays on the slower direct path")        \
    X(RETURN_CATCHES_UP, "shapes: after direct writes, write-back begins late and queues commits")           \
    X(SMALL_RANGES_QUEUE, "shapes: small direct writes fill the disk's queue instead of growing")            \
    X(DIRECT_NOT_AWAITED, "S7: the durable end does not wait for the segment's own bytes")                   \
    X(RANGE_NOT_SYNCED, "S7: a direct write that is to be synced later counts at once")                      \
    X(DIRECT_OVER_BLOCK, "S5: a direct write goes over a block that write-back wrote before")                \
    X(HEAD_NOWHERE, "S2: the journal leaves out the head of a batch that its direct write does not include") \
    X(REPLAY_REWRITES_HEAD, "S5: replay rewrites a block with a head that the journal does not have")        \
    X(RUN_OPEN_AT_SEAL, "S2: a group is sealed without the last edge of a run")                              \
    X(INLINE_INSIDE_RUN, "S5: the journal leaves out the edge in front of an inline batch")                  \
    X(SMALL_BATCH_NOWHERE, "S2: the journal leaves out a small batch whose block no direct write includes")  \
    X(FLUSH_OMITS_LAST_EDGE, "S2: the journal leaves out the last, partial block of a deferred run")         \
    X(FORMAT_NOT_RAISED, "S4: the journal names a data format whose builds do not know all its entries")     \
    X(CONFIRM_EARLY, "S2: direct bytes are confirmed before they are synced")                                \
    X(TORN_SEGMENT_KEPT, "S2: a log continues in a segment that is torn below the log start")                \
    X(FENCE_LATE, "S3: files are deleted before the fence is durable")                                       \
    X(DELETION_NOT_FINISHED, "S3: a start leaves the logs of a topic whose deletion a crash cut short")      \
    X(OLD_DELETION_REPEATED, "S3: a start deletes a directory for a deletion that had ended")                \
    X(KEPT_NOTED_LATE, "S3: a deleted topic's fence is durable before the note that keeps its files")        \
    X(SOLE_WATERMARK_KEPT, "S6: a deleted topic's only replica notes the high watermark of its start")       \
    X(JOURNAL_KEEPS_REMOVED, "S4: the records of removed segments stay in a quiet journal")                  \
    X(JOURNAL_ERASES_EARLY, "S4: a journal file is erased before its checkpoint")                            \
    X(UNREAD_STARTS_IGNORED, "S3: a start goes on without log start offsets that it could not read")         \
    X(CRC_NOT_CHECKED, "S2: replay takes a group of this life without looking at its CRCs")                  \
    X(OUT_OF_SEQUENCE, "S7: a group that is written counts as durable before those in front of it")          \
    X(HELD_ON_FULL_DISK, "S8: what is held for space on a full disk is not answered")                        \
    X(DELETED_SWAP_FAILS, "S8: deleting a log whose compaction waits for space fails the directory")         \
    X(SWEEP_HOLDS_ALL, "S8: a deletion waits for a checkpoint that another log holds up")                    \
    X(SHORT_JOURNAL_FAILS, "S8: a journal block that finds no space to be written again is the end")         \
    X(SHORTAGE_IS_BROKEN, "S8: a lack of descriptors or memory counts as a broken disk")                     \
    X(SHORTAGE_NOT_AWAITED, "S8: file operations give up when descriptors or memory stay short")             \
    X(ONLY_EIO_IS_BROKEN, "S8: a broken disk counts as one only if the kernel says EIO")                     \
    X(ROLL_ERROR_LEADS, "S8: a leader that cannot create a segment keeps its leadership")                    \
    X(SYNC_TRIED_AGAIN, "S8: a segment's sync that failed is tried again")                                   \
    X(SYNC_AFTER_FAILURE,                                                                                    \
      "S8: a segment's sync counts after another shard's sync of the directory has failed")                  \
    X(OWN_FAILURE_ONLY, "S8: a shard serves reads after another shard's sync of its files has failed")       \
    X(INDEX_BELIEVED, "S10: an index entry is not verified at the batch that it points to")                  \
    X(TXNINDEX_BELIEVED, "S10: a start does not compare the transaction indexes with their checksums")       \
    X(TXNINDEX_DROPS_SYNCED, "S10: a start drops appended aborts that the journal no longer has")            \
    X(CLEAN_TOO_EARLY, "S11: .kafka_cleanshutdown is written while the journals are still in force")         \
    X(BULK_NOT_SYNCED, "S11: a clean stop of many logs does not sync the files that it wrote")               \
    X(BULK_NOT_PROBED, "S8: a bulk fails for another program's old write error")                             \
    X(PROBE_BESIDE_UNSYNCED, "S8: a failed syncfs is passed over although segments had unsynced bytes")      \
    X(CACHING_NOT_SUBMITTED, "S12: groups wait for seconds before they are submitted")                       \
    X(DEFER_LATE, "S12: deferred records stay in memory for far longer than flush.ms")                       \
    X(DEFER_OVERTAKEN, "S12: a batch is journalled in front of deferred ones")                               \
    X(DEFER_OVER_CHECKPOINT, "S12: a checkpoint describes deferred records without flushing them")           \
    X(DEFER_OVER_ROLL, "S12: a segment is rolled without flushing its deferred records")                     \
    X(DEFER_OVER_STOP, "S12: a clean stop does not flush deferred records")                                  \
    X(DEFER_STALLS_CUT, "S12: a truncation waits for flush.ms")                                              \
    X(DEFER_STALLS_MOVE, "S12: a move waits for flush.ms")                                                   \
    X(RING_NOT_AWAITED, "S20: a cached batch counts before the kernel has it")                               \
    X(RING_HOLE_IGNORED, "S20: cached batches count behind one that is not in the ring")                     \
    X(RING_LOSS_IGNORED, "S20: cached batches count behind a failed write of the ring")                      \
    X(RING_OVERWRITES, "S20: the ring overwrites batches that are not durable")                              \
    X(RING_REMOVED_EARLY, "S20: a ring's file is removed before its batches are durable")                    \
    X(RING_LOAN_FREED, "S13: an extent is freed while a write of the cache ring reads it")                   \
    X(RING_NO_HEAD, "S5: the ring lacks the head of a block that its replay rewrites")                       \
    X(RING_NOT_SYNCED, "S5: a start replays the ring without syncing it")                                    \
    X(RING_SYNC_BELIEVED, "S5: a start takes the ring for durable although its write-back had failed")       \
    X(RING_ALL_REWRITTEN, "S5: a start overwrites blocks of the ring that the disk has already")             \
    X(RING_NOT_REPLAYED, "S20: a start does not read the ring")                                              \
    X(RING_UNREADABLE_SKIPPED, "S20: a start gives up the ring although the whole disk cannot be read")      \
    X(RING_TORN_KEPT, "S20: a torn direct batch ends the log although the ring has it")                      \
    X(RING_RESET_IGNORED, "S20: a start replays batches that were truncated, deleted or moved")              \
    X(RING_OLD_GENERATION, "S20: a start replays batches from before the checkpoint")                        \
    X(RING_GAP_REPLAYED, "S20: a start replays batches behind one that the ring lacks")                      \
    X(DEFER_UNBOOKED, "S8: the journal gives away the space that deferred records need")                     \
    X(PUBLISHED_CHANGES, "S13: write-back pads the last block in the extent, over what was published")       \
    X(FETCH_AWAITS_ITSELF, "S13: a fetch pins the whole read cache, and then waits for its memory")          \
    X(FETCH_CHANGE_UNMARKED, "S13: a change between two fetches is not noted for the next one")              \
    X(FETCH_PUSH_FORGOTTEN, "S13: records that were read ahead and discarded are not read again")            \
    X(FETCH_STAYS_PARKED, "S13: a consumer's parked partition that changes stays out of its session")        \
    X(FETCH_CHANGE_UNCOUNTED, "S13: a fetch resumes a watch whose partitions have changed")                  \
    X(FETCH_NO_CURSOR, "S13: a fetch that was cut short begins at the same partition again")                 \
    X(FETCH_UNDIVIDED, "S13: every shard reads its share from disk, and the excess is dropped")              \
    X(CACHE_KEEPS_LOAN, "S13: an idle shard keeps the read cache that it has borrowed")                      \
    X(SHARE_SKIPS_LARGE, "a share fetch that has records passes over a batch above its estimate")            \
    X(PAUSED_PINS_CACHE, "S13: an unread response keeps its extents of the read cache")                      \
    X(PAUSED_PINS_TAIL, "S13: an unread response keeps its extents of recent records")                       \
    X(ZERO_COPY_BEYOND_WINDOW, "S13: a zero-copy send waits for a paused peer")                              \
    X(REPLACED_NOT_READ, "S13: a response is not finished from a compacted or expired segment")              \
    X(CUT_UNFENCED, "S14: a log is cut without an entry in the journal")                                     \
    X(CUT_NOT_SYNCED, "S14: what stays of a log that is cut is not synced before its entries are void")      \
    X(CUT_IN_FLIGHT, "S14: a cut does not wait for what is under way")                                       \
    X(CUT_NO_PREFIX, "S14: the first append after a cut does not log the head of its block")                 \
    X(SWAP_AFTER_CUT, "S14: a segment that was compacted before a cut takes its place after it")             \
    X(CUT_KEEPS_FLUSHED, "S14: what is appended where bytes were cut off counts as written back")            \
    X(CUT_KEEPS_SYNCED, "S14: what is written where bytes were cut off counts as synced")                    \
    X(CUT_KEEPS_TXNINDEX, "S14: aborted transactions that were cut off stay in their file")                  \
    X(CUT_KEEPS_PRODUCERS, "S14: producers keep the sequences of batches that were cut off")                 \
    X(CUT_KEEPS_EPOCHS, "S14: leader epochs that were cut off stay")                                         \
    X(CUT_KEEPS_OLD_FILES, "S14: a response is finished from a removed segment after a truncation")          \
    X(SUMMARY_BELIEVED, "S17: a start after a crash does not compare the closed segments with their size")   \
    X(SWAP_NOT_SUMMARIZED, "S17: the size of the closed segments is noted without the swap that follows")    \
    X(DIRTY_BEFORE_SWAP, "S18: the first dirty offset rises with the fence of a swap")                       \
    X(CUT_KEEPS_DIRTY, "S18: a truncation does not lower the first dirty offset")                            \
    X(CUT_ENTRY_KEEPS_DIRTY, "S18: a truncation's journal entry has the earlier first dirty offset")         \
    X(REPAIR_KEEPS_DIRTY, "S18: records from a less compacted replica count as compacted")                   \
    X(OLD_CLEANER_FILE_STAYS, "S18: cleaner-offset-checkpoint keeps its offsets while the broker runs")      \
    X(CHANGED_LOG_KEEPS_DIRTY,                                                                               \
      "S18: a log that was changed after the shutdown keeps its first dirty offset")                         \
    X(REPORT_APPENDED, "replication: a follower of a synced topic reports what it has in memory")            \
    X(SERVE_DURABLE_ONLY, "replication: followers wait for the leader's disk")                               \
    X(HW_ABOVE_OWN_DISK, "replication: the high watermark passes the leader's own disk")                     \
    X(FOLLOWER_GETS_DURABLE_END, "replication: offset lookups give a follower less than it has")             \
    X(JOIN_NOT_RECOMPUTED, "replication: the followers' end stays when a shorter one joins")                 \
    X(PENDING_NOT_COUNTED, "replication: the high watermark passes a replica that is being added")           \
    X(EXPAND_BELOW_EPOCH_START, "replication: a replica joins that lacks records of earlier epochs")         \
    X(GROW_BEFORE_H, "replication: a replica joins that has not reached the high watermark")                 \
    X(MOVE_BELOW_MIN_ISR, "replication: the high watermark moves while too few are in sync")                 \
    X(SHRINK_UNCOMMITTED, "replication: a replica counts as out of sync before the metadata says so")        \
    X(EPOCH_BY_FOLLOWER, "replication: a follower begins the leader's epoch at its own end")                 \
    X(CUT_TO_HW, "replication: a follower cuts its log to its high watermark")                               \
    X(COUNT_DIVERGING, "replication: the offset of a fetch counts that is told to cut")                      \
    X(TAKE_NEWER_EPOCH, "replication: a follower takes batches of a later epoch than it asked in")           \
    X(BEGIN_AT_START, "replication: an empty follower refuses a batch that begins below the log start")      \
    X(LAG_BY_APPENDED, "replication: a follower has caught up only at the present appended end")             \
    X(STALE_ROLE, "replication: appends that wait when the lead goes wait on")                               \
    X(SHRINK_BY_ANSWER, "replication: a replica counts as out of sync when the controller answers so")       \
    X(ONE_STOPS_ALL, "replication: a partition that cannot be stored holds up all of its fetcher")           \
    X(CHANGE_NOT_REPORTED, "replication: a parked partition that changes stays out of its session")          \
    X(CONNECTION_DROPPED_FIRST,                                                                              \
      "replication: a follower closes its connection before the next one is ready")                          \
    X(FOLLOWER_STAYS_PARKED, "replication: a follower leaves a changed partition out of its fetch")          \
    X(HW_NOT_RESENT, "replication: a fetch session does not repeat the high watermark in a new epoch")       \
    X(TOMBSTONE_NOT_HELD, "replication: tombstones and markers go while a replica is out of sync")           \
    X(FIRST_BATCH_SKIPPED, "replication: a new leader takes a new producer's second batch first")            \
    X(DAMAGE_UNNOTICED, "replication: a leader goes on serving a damaged batch")                             \
    X(SCRUB_SKIPS_ACTIVE, "scrubber: active segments are not checked")                                       \
    X(SCRUB_FORGETS, "scrubber: every start begins a new pass")                                              \
    X(READ_UNCHECKED, "damage: a fetch returns batches from disk without checking them")                     \
    X(READ_ERROR_IGNORED, "damage: a failed read starts no repair")                                          \
    X(DAMAGE_STOPS_WRITES, "damage: a damaged active segment is not rolled")                                 \
    X(DAMAGE_HIDES_SOUND, "damage: an unreadable sector fails the reads of the batches around it")           \
    X(REPAIR_LEADER_ONLY, "replication: a repair takes copies only from the leader")                         \
    X(REPAIR_ALL_OR_NOTHING, "replication: a repair that lacks one batch keeps none")                        \
    X(DAMAGE_ENDS_AT_INDEX, "replication: a damaged header costs the batches up to an index entry")          \
    X(GIVE_UP_WHOLE_RANGE, "replication: batches that a replica has are given up after a lost one")          \
    X(GIVE_UP_UNASKED, "replication: records are given up while a replica does not respond")                 \
    X(FOLLOWER_GIVES_UP, "replication: a follower writes fillers before its damaged leader")                 \
    X(COMMIT_NOT_RESTORED, "replication: a commit marker that is given up becomes a filler")                 \
    X(OUTCOME_GUESSED, "replication: a lost marker commits although the transaction index is lost")          \
    X(DAMAGED_MARKER_BELIEVED, "replication: a transaction index is rebuilt from a damaged marker")          \
    X(REPAIR_DROPS, "replication: a repair leaves out the batches that the leader cannot supply")            \
    X(DIVERGED_AT_START, "replication: a follower that ends at the leader's log start keeps its state")      \
    X(FOLLOWER_POLLS_SLOWLY, "replication: consumers of a follower wait for its next poll")                  \
    X(STALE_FOLLOWER_SERVES, "replication: a follower that cannot fetch keeps its consumers")                \
    X(CACHING_UNFLAGGED, "caching: a replica acknowledges from memory before its flag is durable")           \
    X(CACHING_BY_SETTINGS, "caching: a start goes by the topic's settings, and not by the flag")             \
    X(CACHING_LOSES_BROKER, "caching: a crash costs all replicas of the broker their eligibility")           \
    X(UNSYNCED_ONLY_IF_IN_SYNC, "caching: a replica that is out of sync does not report its crash")          \
    X(UNSYNCED_RESUMES_EARLY, "caching: a crashed replica leads though another one may be complete")         \
    X(UNSYNCED_NEVER_RESUMES, "caching: when all have crashed, only Sluice's controller elects one")         \
    X(UNSYNCED_TAKES_ANY, "caching: when all have crashed, their logs are not compared")                     \
    X(RESUMED_STAYS_ELIGIBLE, "caching: a crashed replica that another one has beaten stays eligible")       \
    X(TURN_WHILE_CUT_OFF, "caching: a crashed replica takes its turn without contact to the controller")     \
    X(COMMITTED_IN_MEMORY, "caching: a follower reports old records before they are on its disk")            \
    X(TURNS_IGNORE_RETURN, "caching: the turns to resume do not start again when a replica returns")         \
    X(TXN_REPLICATED_IN_MEMORY, "caching: a transaction's batch is committed before it is on the disks")     \
    X(OFFSET_BEYOND_LOSS, "caching: a group resumes beyond where the log ended after a crash")               \
    X(CLIENT_EPOCH_BELIEVED, "caching: a commit's outdated leader epoch moves its group back")               \
    X(SHARE_BEYOND_LOSS, "caching: the state of lost records applies to the new ones")                       \
    X(GAP_IS_FATAL, "caching: a producer whose batches were lost is out of sequence")                        \
    X(GAP_TAKEN_AT_ONCE, "caching: a batch that has overtaken another one counts as a gap")                  \
    X(INTERNAL_TOPICS_CACHE, "caching: committed offsets are acknowledged from memory")                      \
    X(TIERED_TOPICS_CACHE, "caching: a tiered topic of a cluster is acknowledged from memory")               \
    X(COMPACTED_TOPICS_CACHE, "caching: a compacted topic of a cluster is acknowledged from memory")         \
    X(SAME_EPOCH_NEW_LIFE, "node: a new life goes on leading in the epochs of the last one")                 \
    X(LEADS_ON_AFTER_RESTART, "node: a new run keeps the leaderships that its registration has left")        \
    X(CLONE_REGISTERS, "node: a cloned machine keeps the incarnation of its original")                       \
    X(MISSING_IS_WHOLE, "node: a broker that lacks a log registers as one that has lost nothing")            \
    X(ANY_COPY_SERVES, "node: a copy serves although the metadata names another directory")                  \
    X(MISSING_DIR_IS_EMPTY, "node: a replica whose directory is missing starts over at once")                \
    X(UNWRITTEN_IS_GAP, "node: without the journal a segment that was never written counts as compacted")    \
    X(LOST_JOURNAL_TRUSTED, "node: the logs of a removed journal count as complete")                         \
    X(OLDER_DIR_TRUSTED, "node: a log directory from an older snapshot counts as complete")                  \
    X(DOUBT_NOT_STORED, "node: a second start forgets which logs may be short")                              \
    X(UNFENCED_BEFORE_LOST, "node: a broker is unfenced before the metadata shows its losses")               \
    X(DOUBT_ENDS_ELIGIBLE, "node: a short replica names its directory while it can be elected")              \
    X(STALE_COPY_REJOINS, "node: a compacted log from an earlier assignment is kept")                        \
    X(MOVED_IS_NEW, "node: a replica that may be in a missing directory is created empty")                   \
    X(DOUBT_KEEPS_EPOCH, "node: a broker that may have lost records keeps its broker epoch")                 \
    X(UNDONE_MOVE_FORGOTTEN, "node: the late assignment of an undone move counts after a restart")           \
    X(UNDO_NOT_AWAITED, "S15: appends resume before an undone move is stored as undone")                     \
    X(REMOVED_IS_MOVED, "node: a removed log counts as complete once a missing directory is back")           \
    X(UNFINISHED_DIR_STAYS, "node: a directory whose creation was cut short stays beside the replica")       \
    X(GIVEN_UP_STAYS_ELIGIBLE, "node: a replica that was given up stays eligible when another is elected")   \
    X(STRAY_NAME_REUSED, "node: a second stray copy of a partition gets the name of the first")              \
    X(OLD_RUN_TRUSTED, "node: a disk from before the last incarnation counts as complete")                   \
    X(PROGRESS_IGNORED, "node: a disk from earlier in the last incarnation counts as complete")              \
    X(PROGRESS_NOT_PERIODIC, "node: a running broker reports no progress after appends")                     \
    X(PROGRESS_NOT_AT_STOP, "node: a broker that stops reports no progress")                                 \
    X(PROGRESS_UNPACED, "node: progress reports queue up in front of a slow controller")                     \
    X(PROGRESS_FALLS, "controller: a delayed registration replaces one with more progress")                  \
    X(HOLE_IN_PLACE_LEADS, "node: a log that lacks a middle segment is trusted in its own directory")        \
    X(LOST_END_REUSED, "standalone: the offsets of a lost last segment are given out again")                 \
    X(FRONT_LOSS_SPREADS, "node: a log that lacks its first segment starts after it")                        \
    X(PARTIAL_COPY_REJOINS, "node: a copy that was moved by hand and lacks segments is kept")                \
    X(ADDED_REPLACES_ORIGINAL, "node: a missing disk is given up although all other replicas are new")       \
    X(LOST_IS_ROLLBACK, "node: a replica that is LOST and eligible costs its broker every ELR")              \
    X(UNNAMED_REPLICA_SERVES, "node: a replica takes records before the metadata names its directory")       \
    X(DOUBT_STOPS_CLEAN, "node: a broker with a short replica tells Kafka of a clean shutdown")              \
    X(ELIGIBLE_COPY_DISCARDED, "node: a compacted copy that was eligible while it was added is deleted")     \
    X(SUSPENDED_SOLE_SILENT, "health: a suspended broker refuses reads of its only replicas")                \
    X(TRUNCATION_IS_ROLLBACK, "node: records that a leader has truncated count as lost by the disk")         \
    X(CLOCK_FOLLOWS_LEAP, "clock: expiry follows a leap of the wall clock at once")                          \
    X(CLOCK_TRUSTED_AT_START, "clock: a start ignores the last run's time")                                  \
    X(CLOCK_IGNORES_PEERS, "clock: a node does not compare its clock with the others'")                      \
    X(CLOCK_UNCHECKED_EXPIRES, "clock: data expires before the clock was compared with anything")            \
    X(CLOCK_STAMPS_BEHIND, "clock: a clock that is behind stamps offsets and records")                       \
    X(CLOCK_LEAP_NEVER_ENDS, "clock: a real leap never takes effect")                                        \
    X(CLOCK_SETS_HORIZON, "clock: a clock that is not trusted sets delete horizons")                         \
    X(FOLLOWER_EXPIRES, "clock: a follower expires by time what its leader keeps")                           \
    X(SLOW_REPLICA_STAYS, "a replica that is far slower than the others stays in the ISR")                   \
    X(SLOW_WITHOUT_COMPARISON, "a replica is removed although the others are as slow")                       \
    X(SLOW_WITHOUT_HISTORY, "a replica is removed although it has always been slower")                       \
    X(THROTTLED_IS_SLOW, "the target of a throttled reassignment leaves its other ISRs")                     \
    X(CATCH_UP_UNPACED, "producers wait behind the writes of a replica that catches up")                     \
    X(CATCH_UP_RUSHES, "a replica that catches up takes the whole disk during a late checkpoint")            \
    X(CATCH_UP_SHARES_FETCH, "replicas that are in sync fetch together with those that catch up")            \
    X(CATCH_UP_WITHOUT_FLOOR, "a replica that catches up gets only what commits leave")                      \
    X(CATCH_UP_IS_SLOW, "a node that catches up is taken for a slow one")                                    \
    X(BUDGET_IS_SLOW, "a delay within the disk's latency budget is taken for slowness")                      \
    X(CATCH_UP_IN_ANY_ORDER, "a partition below min.insync.replicas catches up no faster than others")       \
    X(OWN_VERDICT_KEPT, "a former leader whose disk is slower for good cannot be accepted")                  \
    X(EARLY_FENCINGS_UNLIMITED, "a second broker is fenced early while the first is still away")             \
    X(FULL_DISK_LEADS, "health: a broker whose disk is full keeps its leaderships")                          \
    X(STALLED_DISK_LEADS, "health: a broker whose disk is stalled keeps its leaderships")                    \
    X(SLOW_DISK_LEADS, "slow: a broker whose disk is slow keeps its leaderships")                            \
    X(HAND_OVER_UNDRAINED, "slow: a leader resigns while its followers lack records")                        \
    X(HAND_OVER_ACKS_ALONE, "slow: acks=1 ignores a resignation that has no response yet")                   \
    X(ELECTION_UNDRAINED, "hand-over: the controller deposes a leader without asking it")                    \
    X(FAILURE_UNDRAINED, "hand-over: a leader on a full disk resigns before it has drained")                 \
    X(SILENT_LEADER_STAYS, "hand-over: the controller waits for a silent leader for ever")                   \
    X(CUT_OFF_LEADER_REPLACED, "hand-over: a leader without heartbeats is replaced in its session")          \
    X(FORCE_ELECTS_LAGGARD, "hand-over: a forced election ignores which follower lags")                      \
    X(POSTPONEMENT_UNREPORTED, "hand-over: a leader that waits for a follower seems silent")                 \
    X(MOVE_AWAITS_REMOVED, "hand-over: a move waits for a replica that it removes")                          \
    X(MOVE_FAILS_APPENDS, "hand-over: a moved log is removed before its appends are acknowledged")           \
    X(CACHED_LEADER_STAYS, "hand-over: a leader whose cache ring lags stays in the ISR")                     \
    X(CACHED_DISK_UNTIMED, "slow: a leader does not time the writes of topics with write caching")           \
    X(OWN_SAMPLE_REPLACED, "slow: a sample never ends if write.caching changes during it")                   \
    X(ELECTION_AWAITS_DISK, "hand-over: an election waits for the leader's own disk")                        \
    X(HOLD_IN_VAIN, "hand-over: appends are held for a follower that is far behind")                         \
    X(HOLD_INCLUDES_DRAIN, "hand-over: a long drain shortens the wait for the controller")                   \
    X(STOP_HOLDS_ALL, "hand-over: a stop holds all partitions until the last has drained")                   \
    X(STOP_CLOSES_EARLY, "node: a controlled shutdown closes its clients' connections at once")              \
    X(STOP_UNLISTED, "node: Metadata does not list a broker that lingers")                                   \
    X(OLD_STOP_LISTED, "node: a start lists the brokers whose stops it replays")                             \
    X(IDLE_BROKER_LINGERS, "node: a broker without clients lingers")                                         \
    X(LAST_BROKER_LINGERS, "node: brokers linger when the whole cluster stops")                              \
    X(LINGER_UNBOUNDED, "node: a stop that is late already lingers in full")                                 \
    X(ISR_NEEDS_CONNECTION, "hand-over: AlterPartition needs a new connection")                              \
    X(ELECTION_BLOCKS_ADMIN, "hand-over: other forwarded requests wait behind ElectLeaders")                 \
    X(HAND_OVER_STAYS_QUEUED, "hand-over: a leader reports elections, and begins none")                      \
    X(REPLACED_LEADER_ACKS, "hand-over: a leader with stuck metadata ignores that it has a successor")       \
    X(HAND_OVER_TAKES_APPENDS, "hand-over: appends are not held back")                                       \
    X(HAND_OVER_AWAITS_IMAGE, "slow: a leader that has resigned leads until its image says so")              \
    X(SUCCESSOR_UNNAMED, "slow: the response to a resignation does not name the new leader")                 \
    X(HICCUP_MOVES_LEADER, "slow: a short stall changes leaders")                                            \
    X(FRAGILE_TOPIC_MOVES, "slow: a topic of kafkajs or of acks=0 is handed over")                           \
    X(HAND_OVER_REPEATS, "slow: a hand-over fails requests whose records the successors have")               \
    X(HAND_OVER_ACKS_ALL, "slow: a hand-over acknowledges records that a successor lacks")                   \
    X(COORDINATOR_KEEPS_DEAD_LINK, "slow: a transaction coordinator stays beside a dead link")               \
    X(COORDINATOR_RETURNS_TO_DEAD_LINK, "slow: an elected coordinator stays beside a dead link")             \
    X(COORDINATORS_CIRCLE, "slow: brokers that miss the same one pass coordinators around")                  \
    X(CONTROLLER_KEEPS_DEAD_LINK, "slow: the active controller stays at one end of a dead link")             \
    X(CONTROLLER_LEAVES_IN_VAIN, "slow: it leaves a dead link although no ISR could shrink")                 \
    X(CONTROLLER_LEAVES_OFTEN, "controller: it hands the quorum over more than once a minute")               \
    X(SLOW_VERDICT_UNSHARED, "slow: storage threads find an outlier one after the other")                    \
    X(HAND_OVER_INSISTS, "slow: a controller that takes no resignation is asked repeatedly")                 \
    X(SLOW_LEADER_IS_FENCED, "slow: a refused resignation falls back to fencing")                            \
    X(SLOW_IS_STALLED, "health: a disk that is always busy counts as stalled")                               \
    X(SICK_FOLLOWER_STAYS, "health: a follower whose disk is full stays in the ISR")                         \
    X(SICK_DISK_REJOINS, "health: a replica rejoins the ISR before its disk has recovered")                  \
    X(FAILED_PROBE_RECOVERS, "health: a probe that fails at once counts towards a recovery")                 \
    X(FAILED_PROBE_HIDES_STALL, "health: a probe that fails at once counts as a completed write")            \
    X(STALLED_CONTROLLER_LEADS, "health: a controller that waits for a stalled log directory stays active")  \
    X(STALLED_METADATA_SERVES, "health: a broker that can apply no metadata goes on serving")                \
    X(NO_METADATA_RESERVE, "health: no space is kept for the metadata log")                                  \
    X(FULL_FOLLOWER_KEEPS_ALL, "health: DeleteRecords does not reach a follower whose disk is full")         \
    X(FULL_FOLLOWER_STOPS_AT_HW, "health: a full follower drops nothing above its own high watermark")       \
    X(FULL_FOLLOWERS_DEADLOCK, "health: full followers keep the tails that pin their segments")              \
    X(FULL_DISK_AWAITS_CHECK, "health: a full disk waits for the retention check and the delete delay")      \
    X(LEADER_IGNORES_FULL_FOLLOWER, "health: a full follower waits for its leader's retention check")        \
    X(NO_FENCE_FALLBACK, "health: a broker whose resignation is refused as invalid does nothing")            \
    X(UNREACHABLE_LEADS, "health: a leader that no follower reaches keeps its leaderships")                  \
    X(RESIGN_TO_THE_DEAD, "health: the controller hands a partition to a broker that is silent")             \
    X(FENCED_UNAWARE, "health: a broker without a controller does not ask other brokers")                    \
    X(SUSPENDED_KEEPS_TXNS, "health: a suspended broker tells a transaction to retry there")                 \
    X(DEAD_LINK_KEPT, "health: a dead connection between nodes lasts until a request times out")             \
    X(SLOW_FETCH_DROPPED, "health: a follower gives up a response that is still arriving")                   \
    X(SUSPENDED_COORDINATES, "health: a fenced broker stays coordinator by its old metadata")                \
    X(ISOLATED_LEADS, "health: a broker that reaches nobody goes on leading")                                \
    X(SUSPEND_WITHOUT_QUORUM, "health: brokers stop serving when no controller responds")                    \
    X(STALE_WITNESS_BELIEVED, "health: a broker with older metadata proves that this one is fenced")         \
    X(RESUME_BY_OLD_IMAGE, "health: a fenced broker leads by its old metadata once it is heard again")       \
    X(REFUSAL_KEEPS_EPOCH, "controller: a proposal that was refused can be carried out later")               \
    X(OLD_DISK_TRUSTED, "node: a broker stays eligible though its leader has committed more than it has")    \
    X(OLD_DISK_BY_OLD_IMAGE, "node: an image that is out of date proves that a disk went back")              \
    X(VOID_BY_OLD_IMAGE, "node: a start gives up the logs that its own copy of the metadata lacks")          \
    X(DELETE_BY_ABSENCE, "node: a log is deleted because the metadata does not know it")                     \
    X(LATE_LIFE_UNKNOWN, "controller: the late registration of a dead life counts as a stranger's")          \
    X(PROPOSAL_NOT_JOURNALED, "controller: a proposal is taken that its leader's new life does not know")    \
    X(DEAD_HOST_MOVES_CONTROLLER, "controller: it resigns although a witness misses that host too")          \
    X(DEAD_HOST_MOVES_COORDINATORS, "health: a broker takes a dead host for a dead link")                    \
    X(SECOND_CRASH_WAITS, "controller: a second crash takes a session although the first is over")           \
    X(FENCE_ALL_ON_FLAP, "controller: a broker is fenced 500 ms after its connection broke")                 \
    X(FENCE_AFTER_PAUSE, "controller: time in which it stood still counts against sessions")                 \
    X(ELR_KEEPS_REMOVED, "controller: a replica that was moved away stays eligible")                         \
    X(CLEAR_ELR_LEADERLESS, "controller: a new min.insync.replicas makes it forget who may lead again")      \
    X(GROWN_WITHOUT_ELR, "controller: a cluster that began as a standalone broker has no eligible replicas") \
    X(LOST_STAYS_IN_ISR, "controller: without ELR the last replica in sync leads again though it is empty")  \
    X(LOST_DIR_ELIGIBLE, "controller: a replica that reports its directory as LOST stays eligible")          \
    X(STALE_HEARTBEAT_UNFENCES, "controller: a heartbeat that has waited long unfences its broker")          \
    X(SILENT_SOLE_HEIR, "controller: a broker that may be dead becomes the only replica that may lead")      \
    X(LAST_LEADER_NOT_AWAITED, "controller: an eligible replica leads while the last leader restarts")       \
    X(CLEAN_STOP_AWAITS_SESSION, "node: after a clean stop and a reboot it waits out its old session")       \
    X(UNCLEAN_TAKES_ANY, "controller: an unclean election does not compare the replicas' logs")              \
    X(LATER_EPOCH_WINS, "controller: of two logs that have diverged, the one with the later epoch leads")    \
    X(UNCLEAN_TAKES_EMPTY, "controller: an unclean election takes an empty replica that is back first")      \
    X(SURVEYS_ALTERNATE, "controller: logs are queried for some of the waiting elections only")              \
    X(PREFERRED_WAITS, "controller: after a restart of all, preferred leaders wait for the periodic check")  \
    X(RESIGN_BEFORE_HAND_OVER, "a stopping controller resigns before its broker has handed over")            \
    X(DECIDE_TWICE, "controller: the next decision does not wait until a new topic is committed")            \
    X(COORD_LOADS_TO_HW, "a new coordinator loads only what lies below its high watermark")                  \
    X(COORD_NEEDS_MIN_ISR, "a new coordinator of groups serves nobody while too few replicas are in sync")   \
    X(COMPACT_NEWEST_GOES, "compaction: the newest record of a key goes when an older one does")             \
    X(COMPACT_TOMBSTONE_EARLY, "compaction: a tombstone goes before its time is over")                       \
    X(COMPACT_FORGETS_SEQUENCE, "compaction: the batch with a producer's last sequence goes")                \
    X(COMPACT_UNCHANGED_DIRTY, "compaction: a segment that needs no rewrite stays dirty")                    \
    X(COMPACT_ALWAYS_CANCELLED, "compaction: the check of the transaction index ends every round")           \
    X(COMPACT_SWAP_UNSYNCED, "compaction: old files go before the new one is durable")                       \
    X(RESEND_NOT_COMPARED, "producers: an old batch counts as a duplicate by its sequence alone")            \
    X(RESEND_ASSUMED, "producers: a batch whose original is gone counts as a duplicate")                     \
    X(RESEND_NOT_SEARCHED, "producers: a resent batch that a snapshot left out counts as out of sequence")   \
    X(STAMPS_EVICT_EARLY, "producers: old timestamps evict entries that the memory could hold")              \
    X(CONVERT_IGNORED, "compression.type: batches are stored as they were sent")                             \
    X(COMMITS_SERIAL, "I5: each offset commit of a connection waits for the previous one's write")           \
    X(COMMITS_UNBOUNDED, "waiting offset commits take all request memory")                                   \
    X(RESTART_OVERTAKEN, "I5: a request that waits for memory is overtaken by later ones")                   \
    X(PREVALIDATION_OVERTAKEN, "I5: a small batch overtakes one that a network thread is validating")        \
    X(PREVALIDATION_STALE, "a shard trusts a validation by rules that have changed since")                   \
    X(PREVALIDATION_REFUSES, "a network thread gives a damaged batch an error that is not retried")          \
    X(ABORTED_NOT_TOLD, "readers of committed records are not told of aborted transactions")                 \
    X(VOTE_NOT_SYNCED, "quorum: a vote is given without being stored")                                       \
    X(COMMIT_OLD_EPOCH, "quorum: a leader commits earlier epochs' records by counting copies")               \
    X(APPLY_UNCOMMITTED, "quorum: records are read before they are committed")                               \
    X(FORM_BY_MAJORITY, "quorum: a majority of empty voters forms a cluster")                                \
    X(WIPED_VOTES, "quorum: a node with a new disk counts as the voter that it was")                         \
    X(QUORUM_LOSS_VOTES, "quorum: a voter that has lost records or its vote still votes")                    \
    X(QUORUM_LOSS_STANDS, "quorum: a voter that has lost records stands for election")                       \
    X(QUORUM_LOSS_NOT_STORED, "quorum: a restart ends a voter's wait to rejoin")                             \
    X(QUORUM_EMPTIED_VOTES, "quorum: a voter that has only its meta.properties left votes")                  \
    X(QUORUM_FIRST_PIECE_VOTES, "quorum: it votes when it has fetched a part of the log")                    \
    X(QUORUM_REMOVED_IS_NEW, "quorum: a removed metadata log counts as a new one")                           \
    X(QUORUM_LOST_EPOCH_COUNTS, "quorum: fetches of a voter that has lost its epoch count")                  \
    X(QUORUM_OLDER_SLOT_CUTS, "quorum: damage to sluice.tail drops the last append")                         \
    X(QUORUM_STATE_UNCHECKED, "quorum: the checksum of quorum-state is ignored")                             \
    X(QUORUM_COVERED_IS_LOST, "quorum: damage below a snapshot counts as a loss")                            \
    X(QUORUM_SOLE_VOTER_STARTS, "quorum: the only voter starts although it has lost records")                \
    X(QUORUM_COUNTS_DIVERGING, "quorum: a fetch that is told to cut counts for the commit")                  \
    X(QUORUM_NO_PREFIX, "quorum: a start does not restore the log's last block")                             \
    X(QUORUM_SLOW_LEADS, "quorum: the only voter with a slow disk keeps the lead")                           \
    X(QUORUM_SLOW_FINDS_LATE, "quorum: a slow node learns of a new leader only between its writes")          \
    X(QUORUM_SLOW_UNCOMPARED, "quorum: a leader hands over to disks that are as slow")                       \
    X(QUORUM_SLOW_WITHOUT_MAJORITY, "quorum: a slow leader hands over although commits need it")             \
    X(QUORUM_SLOW_UNCONFIRMED, "quorum: a leader ignores that its broker has found the disk slow")           \
    X(QUORUM_STALL_UNNOTICED, "quorum: a node whose disk hangs goes on as if it were only slow")             \
    X(QUORUM_SLOW_IS_SILENT, "quorum: a node that waits for a slow disk neither responds nor fetches")       \
    X(QUORUM_OLD_VOTERS_STAND, "quorum: voters from before a recovery stand in the epochs after it")         \
    X(QUORUM_OLD_LOG_REPLACED, "quorum: a log from before a recovery is silently truncated or replaced")     \
    X(QUORUM_LOGGED_ADDRESS_ONLY, "quorum: a voter is looked for only at the address in the log")            \
    X(QUORUM_SETTING_ENDS_STATIC, "quorum: a start without the static voters forgets them for good")         \
    X(QUORUM_UPGRADE_IS_FINAL, "quorum: an uncommitted upgrade ends the static votes")                       \
    X(QUORUM_UPGRADE_UNREPORTED, "quorum: kraft.version is raised without every voter's report")             \
    X(QUORUM_UPGRADE_UNCOMMITTED, "quorum: an upgrade succeeds before its commit")                           \
    X(QUORUM_HASTY_ELECTION, "quorum: an election does not wait for slow disks to store the votes")          \
    X(QUORUM_DAMAGE_STAYS, "quorum: damaged files are not written again")                                    \
    X(QUORUM_REWRITE_DROPS_TAIL, "quorum: a repair keeps only committed records")                            \
    X(QUORUM_REWRITE_NO_STATE, "quorum: a repair does not write quorum-state")                               \
    X(QUORUM_REWRITE_UNFINISHED, "quorum: a start does not finish an interrupted repair")                    \
    X(QUORUM_SNAPSHOT_UNCHECKED, "quorum: a leader sends a snapshot without checking it")                    \
    X(QUORUM_DAMAGED_LEADS, "quorum: a leader that can neither read nor repair its log stays")               \
    X(META_DAMAGE_STAYS, "a standalone broker keeps the damaged files of its metadata log")                  \
    X(ZK_DROPS_MAJORITY, "quorum: a leader that is cut off drops the running majority at once")              \
    X(ZK_EPOCH_RESTARTS, "quorum: the epoch in ZooKeeper does not go on from the log's")                     \
    X(ZK_LOSS_DECIDES, "quorum: a write to ZooKeeper whose answer was lost counts as done")                  \
    X(ZK_LOSS_IS_NO, "quorum: a write to ZooKeeper whose answer was lost counts as not done")                \
    X(ZK_EMPTY_WINS, "quorum: any voter may take the lead in an empty ZooKeeper")                            \
    X(META_CUT_EARLY, "the metadata log is cut before the snapshot that takes its place is durable")         \
    X(COORD_ANSWERS_EARLY, "coordinators answer before their records are durable")                           \
    X(COORD_NO_FENCE, "commits are taken from members that were thrown out")                                 \
    X(COORD_FORGETS, "a generation's assignment is given out without being written")                         \
    X(COORD_TWO_OWNERS, "a partition of a consumer group is given out while another member holds it")        \
    X(COORD_NO_EPOCH_FENCE, "a consumer group takes commits of any member epoch, and of no member")          \
    X(COORD_DOWNGRADE_STABLE, "groups: a downgrade leaves a member waiting for its partitions")              \
    X(COORD_FENCES_FORGOTTEN, "groups: a static member whose new id a crash has undone is fenced")           \
    X(SHARE_COMPACTED, "of the updates of a share partition only the last counts, as if compacted")          \
    X(SHARE_START_NOT_WRITTEN, "a share group gives records out before its start offset is durable")         \
    X(SHARE_CUT_EARLY, "the log of share state is cut before the snapshots behind the cut are durable")      \
    X(SHARE_ACK_EARLY, "acknowledgements of share groups are answered before they are durable")              \
    X(SHARE_ANY_HOLDER, "a member of a share group may acknowledge records that it does not hold")           \
    X(SHARE_ARCHIVING_FORGOTTEN, "a new leader writes no dead letters for records stored as archiving")      \
    X(SHARE_LETTERS_STRIPPED, "share groups: one damaged batch empties the dead letters of others")          \
    X(SHARE_LETTER_NOT_RETRIED, "a failed write of dead letters counts as done")                             \
    X(TXN_MARKER_EARLY, "markers are sent before the decision of their transaction is durable")              \
    X(TXN_NEXT_EARLY, "a transaction begins before all partitions have the marker of the one before")        \
    X(TXN_NO_TICKET, "a log takes records whose transaction has ended there while they were under way")      \
    X(TXN_CACHED, "records of transactions are answered before they are durable, with write caching")        \
    X(TXN_LISTED_LATE, "partitions are written to before the record that adds them is durable")              \
    X(TXN_OFFLINE_IS_DELETED, "a partition whose drive is broken counts as deleted, and needs no marker")    \
    X(TXN_EPOCH_FIRST, "ids and epochs of requests are judged while a transaction is still ending")          \
    X(TXN_MARKER_UNCHECKED, "a log takes markers of any epoch")                                              \
    X(TXN_REFUSAL_UNLOADS, "a group coordinator loads again when a marker is refused")                       \
    X(TXN_MEMBER_CHECKED_EARLY, "offsets that waited for their transaction are taken from any member")       \
    X(TXN_HELD_OUTLIVES, "a held request is served after its client has gone")                               \
    X(TXN_BATCHES_OVERTAKE, "batches that waited for their coordinator reach the log in another order")      \
    X(TXN_REFUSAL_FORGOTTEN, "a log takes the batch behind one that its coordinator has refused")            \
    X(TXN_REPEATS_ENDED, "a batch counts as the duplicate of one whose transaction has ended")               \
    X(COORD_EPOCH_KEPT, "markers have the same coordinator epoch in every life")                             \
    X(APPEND_AT_ANY_END, "M1: a conditional append is taken although the log ends below the expected end")   \
    X(APPEND_AT_FIRST_ONLY, "M1: only the first entry of a partition's conditional append is checked")       \
    X(APPEND_AT_ANY_TOPIC, "M1: a topic takes a copier's appends after its promotion")                       \
    X(MIRROR_TAKES_PRODUCE, "mirror: a mirror topic accepts Produce")                                        \
    X(MIRROR_WRITES_MARKERS, "mirror: the marker of a refused producer takes an offset")                     \
    X(MIRROR_LEAVES_GAPS, "mirror: a log that is not compacted has gaps between its batches")                \
    X(MIRROR_AHEAD_OUT_OF_RANGE, "mirror: a consumer that is ahead of the mirror is out of range")           \
    X(FILLER_STAMPED_NOW, "mirror: a filler has the time of its append, and delays retention")               \
    X(FILLER_EMPTIED, "mirror: compaction treats a filler as any other marker")                              \
    X(MIRROR_TRUSTS_CONFLICT, "M1: the copier takes the end that a conflict reports as committed")           \
    X(MIRROR_NO_COMPARE, "M2: the copier resumes without comparing the last copied record")                  \
    X(MIRROR_NO_PIN, "M3: the copier ignores the source's topic id and cluster id")                          \
    X(MIRROR_COPIES_ABORTED, "mirror: the copier copies aborted batches")                                    \
    X(MIRROR_KEEPS_PRODUCER, "M4: the copier leaves producer ids in the batches")                            \
    X(MIRROR_NO_FILLER, "mirror: the copier does not skip the dropped offsets at the end")                   \
    X(MIRROR_NO_TRIM, "mirror: the copier drops a batch that overlaps the end, instead of trimming it")      \
    X(MIRROR_COMMITS_EPOCH, "M5: a group's offsets are committed with the source's leader epoch")            \
    X(MIRROR_COMMITS_AHEAD, "M6: a forced promotion commits offsets beyond the copied end")                  \
    X(MIRROR_REWINDS_GROUP, "M7: a promotion commits for a group that has moved")                            \
    X(MIRROR_OWN_RETENTION, "M8: a mirror topic has the target's default retention and cleanup policy")      \
    X(MIRROR_NEVER_STALE, "M9: a copy goes on although the source may have compacted tombstones away")       \
    X(MIRROR_NO_GAP, "mirror: a forced promotion leaves no gap")                                             \
    X(MIRROR_PROMOTES_EARLY, "mirror: a promotion does not wait until the ends are equal")                   \
    X(MIRROR_LAG_STABLE, "mirror: the lag leaves out what an open transaction holds back")                   \
    X(MIRROR_PROMOTION_TRIMS, "M11: a promotion deletes the records that the source has deleted")            \
    X(MIRROR_MOVE_SKIPS_PROMOTED, "mirror: a move leaves a group behind in promoted topics")                 \
    X(MIRROR_NO_RECHECK, "mirror: a promotion does not check the source again")                              \
    X(MIRROR_CUT_UNCOMMITTED, "mirror: a final cut leaves out copies that are not committed yet")            \
    X(MIRROR_REWINDS_SILENTLY, "mirror: nobody says that a group's own offset is replaced")                  \
    X(MIRROR_FORCES_SILENTLY, "mirror: a forced promotion does not say what is missing")                     \
    X(MIRROR_SIZE_CHECKED, "mirror: max.message.bytes applies to a copied batch, and stalls the copy")       \
    X(MIRROR_TIME_CHECKED, "mirror: message.timestamp.before.max.ms applies to a copied batch")              \
    X(MIRROR_RESTAMPS, "mirror: a copied batch's LogAppendTime is cleared, as a producer's would be")        \
    X(MIRROR_SETTING_DELETED, "mirror: a tool that deletes sluice.mirror promotes the topic")                \
    X(MIRROR_LATE_UNSEEN, "M13: nobody reports writes to the source after the promotion")                    \
    X(APPEND_AT_WRITE_SUFFICES, "M14: an append to a mirror topic needs only Write")                         \
    X(MIRROR_GAP_IS_COPIED, "M6: a repeated forced promotion takes its own gap for copied offsets")          \
    X(MIRROR_MISSED_UNSEEN, "M10: nobody reports offsets that the source deleted before they were copied")   \
    X(MIRROR_SKIP_UNSAVED, "M10: deleted offsets are filled before a report has saved them")                 \
    X(MIRROR_MISSED_REPLACED, "M10: one copier's report hides the offsets that the other has missed")        \
    X(MIRROR_TRUSTS_OFFSETS, "mirror: the copier takes a damaged base offset for a gap")                     \
    X(MIRROR_COPIES_DELETIONS, "M11: the copy's log start follows the source's before the promotion")        \
    X(MIRROR_KEEPS_SILENTLY, "M11: a promotion does not name the deleted records that it keeps")             \
    X(MIRROR_DELETES_TOPIC, "M12: the deletion of a topic at the source is copied")                          \
    X(MIRROR_ADOPTS, "M12: a topic that the target already has follows its namesake at the source")          \
    X(MIRROR_GRANTS_FIRST, "M15: the source's grants are listed before its denials")                         \
    X(MIRROR_GRANTS_WIDE, "M15: the source's grants are not narrowed to the mirror's topics")                \
    X(MIRROR_NO_CONFLICT, "mirror: a transfer overwrites a key that both clusters have written")             \
    X(MIRROR_ANY_REPLICA, "M16: a broker that does not know mirror topics gets a replica of one")            \
    X(REGISTRY_TRUSTS_CONFLICT, "R1: after a conflict the registry appends at the end that it reports")      \
    X(REGISTRY_FORGETS_HIGHEST, "R3: a permanent deletion does not store the highest id")                    \
    X(REGISTRY_READS_STALE, "R4: a read does not catch up with the topic")                                   \
    X(REGISTRY_KEEPS_VERDICT, "R12: a verdict counts although the subject or a reference has changed")       \
    X(REGISTRY_TAKES_PRODUCE, "registry: its topic accepts Produce")                                         \
    X(TIER_ABOVE_HW, "T1: a segment is uploaded before it is replicated")                                    \
    X(TIER_ABOVE_LSO, "T1: a segment is uploaded while a transaction in it is open")                         \
    X(TIER_OWN_ABORTS_ONLY, "T1: a footer lists only the transactions whose markers its object has")         \
    X(TIER_NO_SUM, "T2: the CRC of a downloaded block is not checked")                                       \
    X(TIER_DROP_UNLISTED, "T3: local segments go without a listing that shows their records")                \
    X(TIER_OTHER_STORE, "T3: local segments go although the store lacks the object before them")             \
    X(TIER_FIT_BY_OFFSET, "T4: an object counts whatever its epoch")                                         \
    X(TIER_DROP_INSIDE, "T4: the local start moves into the middle of an object")                            \
    X(TIER_START_BY_LOCAL, "T5: a truncation below the local start makes that offset the log start")         \
    X(TIER_CUT_KEEPS_START, "T5: a log that begins anew keeps its log start")                                \
    X(TIER_FILE_LATE, "T5: the log start moves before sluice.tier says so")                                  \
    X(TIER_STALE_EXPIRY, "T6: a leader expires records without present metadata")                            \
    X(TIER_COUNTS_TWICE, "T6: objects that overlap count twice for retention.bytes")                         \
    X(TIER_MARK_NO_EPOCH, "T7: a mark covers records of any epoch")                                          \
    X(TIER_DELETE_UNFIT, "T7: a leader deletes objects that do not fit it")                                  \
    X(TIER_DELETE_UNMARKED, "T7: a leader deletes by its log start, without a mark")                         \
    X(TIER_SWEEP_ONCE, "T7: a mark is swept only once")                                                      \
    X(TIER_HOLE_SKIPPED, "T9: a read in a hole goes on at the next object")                                  \
    X(TIER_HALF_LISTING, "T9: a listing that broke off counts as whole")                                     \
    X(TIER_NO_PRODUCERS, "T10: a follower begins at the tiered end without producers")                       \
    X(TIER_CUT_FORGETS, "T10: a truncation to the local start forgets all before it")                        \
    X(TIER_EMPTY_LEADS, "T11: an empty log leads without a look at the store")                               \
    X(TIER_TXN_HANGS, "T11: a transaction whose marker is lost stays open")                                  \
    X(TIER_SERVED_JOINS,                                                                                     \
      "T11: an empty leader that has served moves to the store's end when tiering begins")                   \
    X(TIER_FILE_UNSYNCED, "T5: a start trusts sluice.tier without syncing it")                               \
    X(TIER_HOLDS_LOG, "T15: an upload holds its log while it waits for the store")                           \
    X(TIER_SCAN_FORGETS, "T1: a rebuilt transaction index lacks what began below the local start")           \
    X(TIER_JUDGES_BLIND, "T5: a leader that lacks its older epochs says where a follower's log diverges")    \
    X(TIER_FUTURE_FITS, "T13: names of any epoch count")                                                     \
    X(TIER_TRIMS_UNCOMPARED, "T21: local segments go for an object that fits by its name alone")             \
    X(TIER_LEADS_UNCOMPARED, "T21: a leader continues after an object that fits by its name alone")          \
    X(TIER_TAIL_SUFFICES, "T21: only the last block of an object from before the start is compared")         \
    X(TIER_ANY_MARK, "T22: any mark expires local records")                                                  \
    X(TIER_COPY_DELETES, "T23: a broker deletes objects while the store has another history")                \
    X(TIER_HOLD_FORGOTTEN, "T23: a restart forgets the other history of a deleted partition")                \
    X(TIER_DELETED_UNCHECKED, "T23: a deleted topic is swept without a look for another history")            \
    X(TIER_RUNS_UNWATCHED, "T24: a new run deletes objects while another run of its directory lives")        \
    X(TIER_TWIN_FORGOTTEN, "T24: a restart forgets that another run was alive")                              \
    X(TIER_WATCH_RESTARTS, "T24: each run begins its watch from nothing")                                    \
    X(TIER_LATE_WRITE_HOLDS, "T24: a dead run's late write holds deletions for good")                        \
    X(TIER_WATCH_OUTLIVES_STOP, "tier: a clean shutdown does not wait for the watch's request")              \
    X(TIER_NO_GAP, "T11: a log that continues from the store gives lost offsets out again")                  \
    X(TIER_GAP_FORGOTTEN, "T11: a crash before the filler forgets the gap")                                  \
    X(TIER_HALT_LASTS, "T13: a halted replica ignores the objects of a leader that has resumed")             \
    X(TIER_IDLE_NOT_ROLLED, "T1: the records of an idle partition are never uploaded")                       \
    X(TIER_DELAY_IGNORED, "T1: a segment is uploaded before its copy lag is reached")                        \
    X(TIER_NO_BALLAST, "T3: on a full disk no space is borrowed for the first removal")                      \
    X(TIER_START_GUESSED, "T5: outside of data format 5 the first segment counts as the log start")          \
    X(TIER_RECALLS_BLIND, "T18: a recall goes on without the partition's sluice.tier")                       \
    X(TIER_MIXED_DROPS, "T14: local segments go although a replica cannot tier")                             \
    X(TIER_COPIES_TAIL, "T18: a new replica copies only local records although uploads are disabled")        \
    X(TIER_OFF_UNASKED, "T18: switching tiering off expires records that another replica has recalled")      \
    X(TIER_RECALL_MISNAMES, "T18: a recalled segment is named after an offset inside its first batch")       \
    X(TIER_ABORTS_UNCHECKED, "T19: a footer repeats the transaction index without a check")                  \
    X(TIER_EPOCHS_UNCHECKED, "T19: an upload does not compare the batches' leader epochs with the log's")    \
    X(TIER_GAP_ARCHIVED, "T19: a segment that has lost its end is uploaded")                                 \
    X(TIER_DAMAGE_KEPT, "T19: damage that an upload finds is not repaired")                                  \
    X(TIER_TAKEN_FOR_KAFKAS, "T5: a tiered log without a journal counts as tiered by Kafka")                 \
    X(TIER_CRASH_IS_KAFKAS, "T5: without a journal deleted segments count as tiered by Kafka")               \
    X(TIER_STALE_EPOCHS, "T5: the epochs of remote records are believed although objects do not fit")        \
    X(TIER_HISTORY_GUESSED, "T5: of two possible histories, the later one supplies lost epochs")             \
    X(TIER_EPOCHS_NOT_AWAITED, "T5: objects of epoch 0 fit a log that has lost its epochs")                  \
    X(TIER_ABORTS_SPAN, "T4: the aborts of one object apply to the next one too")                            \
    X(TIER_OLD_EPOCHS_KEPT, "T5: without a journal the epochs of the last clean shutdown are believed")      \
    X(TIER_START_BY_EPOCHS, "T5: without sluice.tier, old epochs make the local start the log start")        \
    X(TIER_CHECKED_ONCE, "T19: batches that were ahead of the log's leader epoch are not checked again")     \
    X(TIER_SWEEP_BLOCKS, "T7: uploads wait for a sweep that fails")                                          \
    X(DIR_MADE_ANEW, "a partition whose log directory is missing is made anew in another one")               \
    X(STRAY_KEEPS_OFFLINE, "a new partition waits for a failed disk that has only a deleted topic's log")    \
    X(STALE_COPY_LEADS, "mistakes: an outdated copy is served while the partition's directory is missing")   \
    X(PARTIAL_COPY_LEADS, "mistakes: a copy that lacks segments is served while the original is missing")    \
    X(DISPLACED_IS_NEW, "mistakes: a log that was moved to a missing directory is created empty")            \
    X(JOURNAL_NOT_MISSED, "mistakes: a standalone broker starts without its journal")                        \
    X(JOURNAL_END_BELIEVED, "S4: a journal that lacks a file counts as one that was not written")            \
    X(TOPIC_ID_NOT_RESTORED, "node: a log with a garbled topic id is set aside")                             \
    X(ONLY_COPY_SET_ASIDE, "node: an empty log replaces an only copy that was set aside")                    \
    X(LOSS_FORGOTTEN, "node: at the second start a lost segment passes for compaction")                      \
    X(ANY_SNAPSHOT_DELETES, "node: the snapshot of a restored quorum deletes the topics that it lacks")      \
    X(UNNAMED_IS_STRAY, "mistakes: a log with a damaged partition.metadata is replaced by an empty one")     \
    X(UNNAMED_JOURNAL_IGNORED, "mistakes: the same, if all its records are in the journal")                  \
    X(UNNAMED_EXPIRED_IS_NEW, "mistakes: the same, if retention has removed all its records")                \
    X(UNNAMED_METADATA_IS_NEW, "mistakes: the metadata log does not get its partition.metadata back")        \
    X(EMPTY_METADATA_SERVES, "mistakes: a standalone broker has partitions, and no metadata records")        \
    X(OLD_POINTS_COUNT, "mistakes: a new partition waits for the log of a deleted one of its name")          \
    X(MISS_NOT_STORED, "mistakes: an interrupted start forgets that a log was missing")                      \
    X(COPY_GAP_UNNOTICED, "mistakes: a copy that lacks a segment and its index is served")                   \
    X(COPY_SIZE_UNNOTICED, "mistakes: a copy that is smaller than its log was is served")                    \
    X(EARLIER_STAY_APPLIED, "mistakes: old journal entries are applied to a log that was moved back")        \
    X(METADATA_CUT_AT_DAMAGE, "mistakes: recovery truncates the metadata log before sound batches")          \
    X(METADATA_TAIL_IS_TORN, "mistakes: the metadata log may end before its producer snapshot")              \
    X(METADATA_END_NOT_NOTED, "mistakes: the metadata log may end before what sluice.sizes says")            \
    X(SHORT_SNAPSHOT_LOADED, "mistakes: a metadata snapshot without its footer is loaded")                   \
    X(COVERED_DAMAGE_REFUSED, "mistakes: damage to metadata files that are not needed stops a start")        \
    X(UNNAMED_MOVE_IGNORED, "mistakes: an empty log that lost partition.metadata during a move is a stray")  \
    X(METADATA_REPAIRED_IN_PLACE, "mistakes: a crash in a repair of the metadata log hides a segment")       \
    X(REPAIRED_GAP_REFUSED,                                                                                  \
      "mistakes: a gap that a repair has left in the metadata log hides later batches")                      \
    X(COVERED_DAMAGE_CUTS, "mistakes: the metadata log is truncated before a snapshot replaces it")          \
    X(GIVEN_UP_METADATA_EXPIRES, "mistakes: retention runs by settings whose change may be lost")            \
    X(GIVEN_UP_TOPICS_VANISH, "mistakes: topics that the metadata has lost are not recovered")               \
    X(EMPTIED_SEGMENT_ENDS, "mistakes: without a recovery point, segments emptied by compaction end a log")  \
    X(MOVE_NO_ENTRY, "S15: the journal of the new log directory does not get the log's state")               \
    X(MOVE_NOT_SYNCED, "S15: the copy of a segment is not synced")                                           \
    X(MOVE_UNMARKED, "S15: the two copies of a partition are not marked")                                    \
    X(MOVE_BLOCKS_CHECKPOINT, "S15: a checkpoint waits for a move that waits for the metadata log")          \
    X(TIER_TOMBSTONE_BY_ABSENCE, "T8: a topic that the metadata merely lacks gets a tombstone")              \
    X(TIER_NOTE_LATE, "T8: a topic's deletion is not durable on the broker before its logs go")              \
    X(TIER_MOVE_DELETES, "T8: a replica that moves away makes a tombstone")                                  \
    X(TIER_FOREIGN_WRITES, "T16: a cluster writes to the folder of another one with its cluster id")         \
    X(TIER_FOREIGN_SWEPT, "T16: a tombstone deletes the objects of another cluster's topic")                 \
    X(TIER_CHANGED_STORE, "T17: a store without the broker's remote records is used")                        \
    X(TIER_DESCRIBED_ONCE, "T20: a topic's description in the store does not follow its changes")            \
    X(TIER_IDS_REUSED, "T12: a restored broker uses leader epochs and producer ids again")                   \
    X(TIER_FOLLOWER_REMEMBERS, "tier: a follower keeps the names of expired objects")                        \
    X(TIER_MOVE_UNCHECKED, "T14: a replica of a tiered topic goes to a broker that does not tier")

enum sl_canary {
    SL_CANARY_NONE,
#define SL_CANARY_ENUM_(name, text) SL_CANARY_##name,
    SL_CANARY_TABLE(SL_CANARY_ENUM_)
#undef SL_CANARY_ENUM_
        SL_CANARY_COUNT,
};

SL_EXTERN_C_BEGIN

/* Name as in the table, in lower case with '-' for '_'; NULL out of range. Static storage. */
const char *sl_canary_name(enum sl_canary c);
const char *sl_canary_text(enum sl_canary c);

/* By name, or SL_CANARY_NONE. */
enum sl_canary sl_canary_find(const char *name);

SL_EXTERN_C_END

#endif
