// See canaries.h.
#include "tests/sim/canaries.h"

#include <stdio.h>

#include "tests/sim/cluster/plots/plots.h"
#include "tests/sim/progress/scripts.h"

// Lists continue each other, and the last value of a choice counts.
#define SET(choices)  " --set " choices
#define SCRIPT(steps) " --script " steps

// clang-format off
#define PLAIN           " --without imitation,front,deletes"
#define QUIET           PLAIN ",faults,tight-disk,caching,keyed" SET("lives=12")
#define FAULTY          PLAIN ",tight-disk,caching,keyed --with faults" SET("lives=6")
#define CACHES          PLAIN ",faults,keyed --with caching" SET("topic-caches=1,idempotent=0,direct=1,ring-kb=4096,ring-file-ms=0")
#define CACHING         CACHES " --without tight-disk"
#define RING            CACHES SET("ring-kb=512,flush-ms=300,segment-bytes=65536,max-batch=3000,shards=1") \
                        SET("slow-disk=0,pause-us=1000,producers=3,lives=8")
#define JOURNAL_BEHIND  SET("direct=0,slots=1") SCRIPT("serving,wait=30,delay-commits=200") // a kill does not stop the first write
#define TORN_RING       RING TORN ONE_LOG SET("lives=12,pause-us=20000,max-batch=600")
#define CUT_IN_REPLAY   TORN_RING SCRIPT("serving,wait=20,stop,serving,wait=20,kill,batch-from-ring,disk-write,power-cut")
#define COMPACTED       PLAIN ",faults,caching --with keyed" SET("compacted=1,compaction-lag-ms=0,cleaner-ms=1") \
                        SET("map-bytes=65536,segment-bytes=8192,max-batch=3000,slow-disk=0,lives=2")
#define MANY_KEYS       COMPACTED SET("topics=3,partitions=4,pause-us=20000,keys=24") SCRIPT("serving,wait=500,kill")
#define ONE_LOG         SET("topics=1,partitions=1")
#define TORN            SET("torn-ppm=600000,unreadable-ppm=0") // a power cut garbles most sectors that are being written
#define EAGER_WRITEBACK SET("direct=0,writeback-ms=1,dirty-bytes=4096")
#define DIRECT_ROLLS    ONE_LOG SET("direct=1,segment-bytes=32768,max-batch=16000,late-seals=1,slow-disk=0,pause-us=1000")
#define REUSING         " --without imitation,deletes,faults,tight-disk,caching,keyed" ONE_LOG \
                        SET("front=1,retention-bytes=1,retention-check-ms=2,segment-bytes=16384,max-batch=3000," \
                            "copy-on-write=0,slow-disk=0") \
                        SET("reuse=1,reuse-in-this-run=1,reuse-files=1000,reuse-ms=3000,equal-batches=1,late-batch-in=0,late-names=0") \
                        SET("producers=3,pause-us=1000,unreadable-ppm=0,lives=12")
#define SAVES_CHANGES   "--follower" SET("small-state=1")
#define LEADER_RACES    "--follower" SET("leader-races=1,lives=0")
#define READS_FAIL_IN_REPLAY FAULTY SET("unreadable-is-torn=0,recovery-bytes=8192,shards=1,slow-disk=0") \
                        SCRIPT("checkpoint-written,within=20,kill,journal-file-replayed,fail-reads,journal-replayed,heal")

// A whole broker on sound disks, with little other traffic.
#define BACKDROP        QUIET " --without mistakes,bounds,crowds" SET("pause-us=100000,drive-breaks=0")
#define QUIET_CLUSTER   " --origin formed --without wipes,mistakes,caching,faults,bounds,crowds" SET("troubles=0,extra-nodes=0")

// `latency-fault` is an index of the list in cluster/latency/faults.c.
#define LATENCY         "--latency" SET("extra-nodes=0,reactors=1,partitions=1,only-follows=1,victim-controls=0")

// `maintenance` is an enum task of cluster/latency/maintenance.c.
#define MAINTENANCE     "--maintenance" SET("extra-nodes=0,reactors=1,second-drive=0,disk-mb=20,load-percent=5,old-batch-bytes=50000")

// `quorum-kind` is an enum quorum_kind, and `drill` an index of the list in quorum_drill.
#define FORMED          "--quorum" SET("quorum-kind=0,troubles=0")
#define STATIC_QUORUM   "--quorum" SET("quorum-kind=1,troubles=0,upgrades=1")
#define ARBITER         "--quorum" SET("quorum-kind=3")

// Each digit of `commands-before` and `commands-after` is an enum step.
// `scene` is an enum scene. OUTRUN: once, and only once, the source deletes records that were not copied.
#define MIRROR          "--mirror" QUIET_CLUSTER SET("mirror-troubles=0,scene=0,source-outruns=0,source-deletes=1") \
                        SET("source-writers=3,starts-high=1,early-producer=1") \
                        SET("commands-before=0,commands-after=0,late-writes=0,transfers=0")
#define OUTRUN          MIRROR SET("source-outruns=1,source-deletes=0")

// A canary that is missing here has a plot (cluster/plots/plots.c) or a crowd (progress/scripts.c).
static const char *const STORIES[SL_CANARY_COUNT] = {
    [SL_CANARY_ANSWER_BEFORE_DURABLE] = "",
    [SL_CANARY_REPLAY_WITHOUT_LIFE_ID] = QUIET SET("lives=30,shards=1") SCRIPT("serving,within=30,kill"),
    [SL_CANARY_ZERO_PADDED_REPLAY] = "",
    [SL_CANARY_REPLAY_UNBOUNDED] = QUIET SET("recovery-bytes=8192,lives=3") SCRIPT("serving,wait=50,kill"),
    [SL_CANARY_METADATA_RING_UNLOCKED] = "--cluster" QUIET_CLUSTER SET("reactors=2,metadata-drive=1"),
    [SL_CANARY_DETACHED_READS_BATCH] = "--cluster" QUIET_CLUSTER SET("detach=2"),
    [SL_CANARY_DETACHED_READS_NAME] = "--cluster" QUIET_CLUSTER SET("detach=1"),
    [SL_CANARY_LOCK_NOT_REGISTERED] = QUIET
        SET("late-writes-ms=30,slow-disk=0,direct=0,writeback-ms=1000,dirty-bytes=1048576")
        SET("max-batch=600,pause-us=20000")
        SCRIPT("serving,wait=30,kill,entry-replaying,disk-write,kill,serving,wait=5,stop"),
    [SL_CANARY_UNREADABLE_IS_TORN] = READS_FAIL_IN_REPLAY,
    [SL_CANARY_REREAD_ENDS_JOURNAL] = READS_FAIL_IN_REPLAY ONE_LOG,
    [SL_CANARY_NO_PREFIX] = QUIET TORN EAGER_WRITEBACK SCRIPT("serving,block-reopened,within=20,power-cut"),
    [SL_CANARY_NO_SYNC_ON_RECOVERY] = QUIET SET("bulk=0")
        SCRIPT("serving,within=50,power-cut,serving,power-cut"),
    [SL_CANARY_NO_DIR_SYNC] = QUIET SET("segment-bytes=65536,shards=1")
        SCRIPT("segment-created,checkpoint-written,checkpoint-written,power-cut"),
    [SL_CANARY_DIRECT_UNNAMED] = QUIET DIRECT_ROLLS SET("late-names=1")
        SCRIPT("append-to-unnamed,within=3,power-cut"),
    [SL_CANARY_NAME_NOT_SYNCED] = QUIET DIRECT_ROLLS SET("late-names=0,segment-bytes=65536,pause-us=20000")
        SCRIPT("spare-renamed,checkpoint-written,power-cut"),
    [SL_CANARY_REUSE_TRUSTS_OFFSETS] = REUSING SET("direct=1,lives=30") SCRIPT("reused-file-renamed,within=6,power-cut"),
    [SL_CANARY_REUSE_ADMITS_ALL] = REUSING SET("late-batch-in=8,writeback-ms=1") SCRIPT("reused-file-renamed,within=6,kill"),
    [SL_CANARY_REUSE_MARKER_NOT_SYNCED] = REUSING SCRIPT("reused-file-renamed,within=3,power-cut"),
    [SL_CANARY_REUSE_MARKER_IS_LEFTOVER] = REUSING SCRIPT("reused-file-renamed,within=3,kill,serving,kill"),
    [SL_CANARY_REUSE_UNMARKED_EARLY] = REUSING SET("late-batch-in=8") SCRIPT("marker-removed,kill"),
    [SL_CANARY_REUSE_OUTLIVES_DEADLINE] = REUSING SET("goes-quiet=1,retention-bytes=20000"),
    [SL_CANARY_RECYCLE_EARLY] = QUIET SET("direct=0") SCRIPT("checkpoint-written,within=10,power-cut"),
    [SL_CANARY_CHECKPOINT_SKIPS_DIRTY] = QUIET
        SET("shards=1,direct=0,segment-bytes=65536,dirty-bytes=1048576,writeback-ms=1000")
        SCRIPT("checkpoint-meets-dirty,checkpoint-written,power-cut"),
    [SL_CANARY_PRODUCERS_NOT_SYNCED] = SAVES_CHANGES SCRIPT("checkpoint-written,power-cut"),
    [SL_CANARY_PRODUCERS_REMOVED_EARLY] = SAVES_CHANGES SCRIPT("producer-file-replacing,power-cut"),
    [SL_CANARY_PRODUCER_CHANGE_UNSAVED] = SAVES_CHANGES SCRIPT("checkpoint-written,checkpoint-written,power-cut"),
    [SL_CANARY_TXNINDEX_DROPS_SYNCED] = SAVES_CHANGES SCRIPT("txnindex-syncing,checkpoint-written,power-cut"),
    [SL_CANARY_PART_BEFORE_FINISH] = QUIET
        SET("shards=1,direct=0,segment-bytes=8192,max-batch=3000,late-seals=1,late-names=0")
        SCRIPT("checkpoint-meets-unfinished,checkpoint-written,power-cut"),
    [SL_CANARY_LAZY_GROUP] = "",
    [SL_CANARY_PREPARE_STARVED] = "--saturated",
    [SL_CANARY_FLOOR_ONLY] = "--saturated",
    [SL_CANARY_DIRECT_NOT_TRIED] = "--shapes",
    [SL_CANARY_SLOW_DIRECT_KEPT] = "--shapes"
        SET("in-flight=700,value-bytes=1100,partitions=64,latency-us=550"),
    [SL_CANARY_WRITEBACK_HURRIES] = "--shapes" SET("new-load=1,load-percent=78,partitions=9,value-bytes=115000,latency-us=1400"),
    [SL_CANARY_CHECK_BESIDE_WRITEBACK] = "--shapes" SET("new-load=1,load-percent=82,partitions=30,value-bytes=150000,latency-us=1500"),
    [SL_CANARY_READS_NOT_COUNTED] = "--shapes"
        SET("paced=1,load-percent=40,partitions=4,value-bytes=60000,latency-us=2000"),
    [SL_CANARY_READER_FORCES_DIRECT] = "--shapes" SET("beside=1,disk-scale=2,load-percent=19,latency-us=1000"),
    [SL_CANARY_READER_NOT_OWED] = "--shapes" SET("beside=4,disk-kind=5,value-bytes=90000,records-per-s=90,slows-down=0"),
    [SL_CANARY_BACKGROUND_IN_BURSTS] = "--shapes" SET("beside=4,disk-kind=3,value-bytes=20000,records-per-s=200,slows-down=0"),
    [SL_CANARY_SLOWER_DISK_QUEUES] = "--shapes" SET("beside=3"),
    [SL_CANARY_WAVES_DELAY_TRIAL] = "--shapes" SET("waves=1"),
    [SL_CANARY_FITTING_LOAD_DIRECT] = "--shapes"
        SET("paced=1,load-percent=47,partitions=20,value-bytes=20879,latency-us=1016"),
    [SL_CANARY_RETURN_CATCHES_UP] = "--shapes"
        SET("paced=1,load-percent=46,partitions=23,value-bytes=22223,latency-us=2216"),
    [SL_CANARY_SMALL_RANGES_QUEUE] = "--shapes"
        SET("paced=1,load-percent=53,partitions=23,value-bytes=18200,latency-us=510"),
    [SL_CANARY_DIRECT_NOT_AWAITED] = "--with direct",
    [SL_CANARY_RANGE_NOT_SYNCED] = "--with direct",
    [SL_CANARY_DIRECT_OVER_BLOCK] = "--with direct" TORN SCRIPT("direct-write-after-head,within=3,power-cut"),
    [SL_CANARY_HEAD_NOWHERE] = "--with direct" SCRIPT("direct-write-after-head,within=20,power-cut"),
    [SL_CANARY_REPLAY_REWRITES_HEAD] = "",
    [SL_CANARY_RUN_OPEN_AT_SEAL] = "--with direct",
    [SL_CANARY_INLINE_INSIDE_RUN] = "--with direct",
    [SL_CANARY_SMALL_BATCH_NOWHERE] = "--with direct",
    [SL_CANARY_FLUSH_OMITS_LAST_EDGE] = RING SET("flush-ms=10,max-batch=6000,writeback-ms=1000,lives=4")
        SCRIPT("serving,wait=100,power-cut"),
    [SL_CANARY_FORMAT_NOT_RAISED] = "--with direct",
    [SL_CANARY_CONFIRM_EARLY] = "--with direct",
    [SL_CANARY_TORN_SEGMENT_KEPT] = CACHING TORN ONE_LOG
        SET("lives=30,front=1,retention-bytes=0,slow-disk=1,segment-bytes=262144,max-batch=24000")
        SET("flush-ms=10,pause-us=20000,files-max=0,late-names=0,slots=4")
        SET("producers=1,dirty-bytes=1048576,writeback-ms=1000,max-group=16384")
        SCRIPT("start-passes-durable-end,power-cut,serving,stop"),
    [SL_CANARY_FENCE_LATE] = QUIET SET("front=1,slow-disk=0")
        SCRIPT("fence-added,delay-commits=50,wait=20,power-cut"),
    [SL_CANARY_UNREAD_STARTS_IGNORED] = FAULTY SET("front=1")
        SCRIPT("serving,wait=50,stop,log-starts-loading,fail-reads,log-starts-loaded,heal"),
    [SL_CANARY_CRC_NOT_CHECKED] = QUIET TORN SET("torn-ppm=100000,direct=0,max-batch=6000")
        SCRIPT("serving,within=30,disk-write,power-cut"),
    [SL_CANARY_OUT_OF_SEQUENCE] = QUIET SET("slots=4,slow-disk=1,max-group=4096,producers=5,pause-us=1000")
        SCRIPT("serving,within=100,power-cut"),
    [SL_CANARY_HELD_ON_FULL_DISK] = "--with tight-disk" SET("lives=2")
        SCRIPT("serving,wait=30,fill-disk,wait=100,stop"),
    [SL_CANARY_DELETED_SWAP_FAILS] = "--with tight-disk" COMPACTED SET("topics=1")
        SCRIPT("compaction-swapping,fill-disk,wait=20,delete-topic,wait=20,stop"),
    [SL_CANARY_SWEEP_HOLDS_ALL] = "--with tight-disk" COMPACTED SET("topics=3,shards=1")
        SCRIPT("serving,wait=50,compaction-swapping,hold=100,wait=90,fill-disk,delete-topic,wait=20")
        SCRIPT("stop"),
    [SL_CANARY_SHORT_JOURNAL_FAILS] = "--with tight-disk --without faults" SET("copy-on-write=1,lives=16"),
    [SL_CANARY_SHORTAGE_IS_BROKEN] = "--with shortages",
    [SL_CANARY_SHORTAGE_NOT_AWAITED] = "--with shortages" SET("shortage-ms=8000,lives=10,pause-us=20000"),
    [SL_CANARY_ONLY_EIO_IS_BROKEN] = "--with faults",
    [SL_CANARY_SYNC_TRIED_AGAIN] = FAULTY
        SCRIPT("serving,wait=30,segment-syncing,lose-syncs,segment-synced,heal,wait=20,stop"),
    [SL_CANARY_SYNC_AFTER_FAILURE] = FAULTY
        SET("bulk=1,shards=4,topics=3,partitions=2,direct=1,slow-disk=0,pause-us=1000,segment-bytes=65536")
        SCRIPT("serving,wait=20,delete-topic,bulk-syncing,lose-syncs,bulk-synced,heal,wait=30,kill"),
    [SL_CANARY_OWN_FAILURE_ONLY] = FAULTY EAGER_WRITEBACK
        SET("bulk=1,shards=4,topics=3,partitions=2,consumers=12,slow-disk=0,segment-bytes=65536")
        SET("cache-bytes=65536")
        SCRIPT("serving,wait=20,delete-topic,bulk-syncing,lose-syncs,bulk-synced,heal,wait=30,kill"),
    [SL_CANARY_INDEX_BELIEVED] = QUIET ONE_LOG SET("lives=1,rot=1,rot-in-index=1,rot-kind=3")
        SET("segment-bytes=262144,max-batch=600,pause-us=20000,producers=2,slow-disk=0") SCRIPT("serving,wait=500,stop"),
    [SL_CANARY_CLEAN_TOO_EARLY] = QUIET SET("lives=4") SCRIPT("serving,within=20,stop,journal-removing,kill"),
    [SL_CANARY_BULK_NOT_SYNCED] = "",
    [SL_CANARY_BULK_NOT_PROBED] = QUIET SET("bulk=1,lives=3") SCRIPT("serving,wait=200,fail-other-write,kill"),
    [SL_CANARY_PROBE_BESIDE_UNSYNCED] = FAULTY EAGER_WRITEBACK SET("bulk=1,shards=1")
        SCRIPT("serving,wait=50,stop,bulk-probing,lose-syncs,bulk-probed,heal"),
    [SL_CANARY_CACHING_NOT_SUBMITTED] = CACHING SET("flush-ms=1,lives=2,pause-us=20000")
        SCRIPT("serving,wait=1500,power-cut"),
    [SL_CANARY_DEFER_LATE] = CACHING SET("flush-ms=50,lives=3,pause-us=200000,producers=1")
        SCRIPT("serving,wait=1500,power-cut"),
    [SL_CANARY_DEFER_OVERTAKEN] = "--follower --with caching",
    [SL_CANARY_DEFER_OVER_CHECKPOINT] = CACHING SET("flush-ms=1000,shards=1,lives=12")
        SCRIPT("checkpoint-meets-appended,checkpoint-written,power-cut"),
    [SL_CANARY_DEFER_OVER_ROLL] = CACHING SET("flush-ms=1000,lives=12"),
    [SL_CANARY_DEFER_OVER_STOP] = CACHING
        SET("flush-ms=150000,lives=4,slow-disk=0,pause-us=20000,max-batch=600")
        SCRIPT("serving,wait=50,stop"),
    [SL_CANARY_DEFER_STALLS_CUT] = "--follower" CACHING SET("flush-ms=150000,ring-file-ms=150000"),
    [SL_CANARY_DEFER_UNBOOKED] = CACHING
        SET("flush-ms=300,shards=1,partitions=8,topics=3,journal-bytes-most=0,segment-bytes=65536")
        SET("lives=4,pause-us=100,producers=5,max-batch=600") SCRIPT("serving,wait=100,kill"),
    [SL_CANARY_RING_NOT_AWAITED] = RING SCRIPT("serving,wait=10,ring-written,kill"),
    [SL_CANARY_RING_HOLE_IGNORED] = RING JOURNAL_BEHIND SET("ring-kb=24") SCRIPT("within=20,kill"),
    [SL_CANARY_RING_LOSS_IGNORED] = RING JOURNAL_BEHIND ONE_LOG " --with tight-disk" SET("ring-file-ms=1,producers=1,pause-us=20000")
        SET("max-batch=6000,consumers=0,lives=16") SCRIPT("ring-written,fill-disk,ring-broken,heal,wait=40,kill"),
    [SL_CANARY_RING_OVERWRITES] = RING SET("ring-kb=32") SCRIPT("serving,ring-wrapped,within=10,kill"),
    [SL_CANARY_RING_REMOVED_EARLY] = RING JOURNAL_BEHIND SET("ring-file-ms=10") SCRIPT("wait=30,kill"),
    [SL_CANARY_RING_LOAN_FREED] = RING SET("front=1,max-batch=16000,segment-bytes=262144,ring-kb=4096,retention-bytes=1")
        SET("retention-check-ms=2,lives=6") SCRIPT("serving,wait=20,delay-ring=600,wait=700,kill"),
    [SL_CANARY_RING_NO_HEAD] = CUT_IN_REPLAY,
    [SL_CANARY_RING_NOT_SYNCED] = CUT_IN_REPLAY,
    [SL_CANARY_RING_SYNC_BELIEVED] = TORN_RING
        SCRIPT("serving,wait=20,stop,serving,wait=20,kill,journal-replayed,fail-write-back,batch-from-ring,disk-write,power-cut"),
    [SL_CANARY_RING_ALL_REWRITTEN] = TORN_RING
        SCRIPT("serving,wait=20,stop,serving,wait=20,kill,batch-from-ring,disk-write,power-cut,ring-block-rewritten,power-cut"),
    [SL_CANARY_RING_NOT_REPLAYED] = RING SCRIPT("serving,wait=20,kill"),
    [SL_CANARY_RING_UNREADABLE_SKIPPED] = RING SET("unreadable-is-torn=0")
                                          SCRIPT("serving,wait=20,kill,journal-replayed,fail-reads,ring-scanned,heal"),
    [SL_CANARY_RING_TORN_KEPT] = RING SET("flush-ms=10,slow-disk=1,max-batch=12000") SCRIPT("serving,wait=50,within=50,kill"),
    [SL_CANARY_RING_RESET_IGNORED] = "--follower" RING " --without cuts",
    [SL_CANARY_RING_OLD_GENERATION] = "--follower" RING SET("compacted=0,ring-kb=4096,lives=20,max-batch=600,flush-ms=150000")
        SCRIPT("serving,wait=20,checkpoint-written,checkpoint-written,within=3,kill"),
    [SL_CANARY_RING_GAP_REPLAYED] = RING SCRIPT("serving,wait=20,power-cut"),
    [SL_CANARY_PUBLISHED_CHANGES] = "",
    [SL_CANARY_CUT_UNFENCED] = "--follower",
    [SL_CANARY_CUT_NOT_SYNCED] = "--follower",
    [SL_CANARY_CUT_IN_FLIGHT] = "--follower",
    [SL_CANARY_CUT_NO_PREFIX] = "--follower" QUIET TORN EAGER_WRITEBACK SET("lives=24")
        SCRIPT("synced-bytes-truncated,within=10,power-cut"),
    [SL_CANARY_SWAP_AFTER_CUT] = "--follower" QUIET SET("compacted=1,segment-bytes=8192,max-batch=3000"),
    [SL_CANARY_CUT_KEEPS_DIRTY] = "--follower" QUIET SET("compacted=1,segment-bytes=8192,max-batch=3000"),
    [SL_CANARY_CUT_ENTRY_KEEPS_DIRTY] = "--follower" QUIET SET("compacted=1,segment-bytes=8192,max-batch=3000,lives=30"),
    [SL_CANARY_DIRTY_BEFORE_SWAP] = COMPACTED SET("lives=6")
        SCRIPT("fence-added,hold=50,wait=30,power-cut"),
    [SL_CANARY_SWAP_NOT_SUMMARIZED] = COMPACTED SET("lives=6") SCRIPT("compaction-swapping,power-cut"),
    [SL_CANARY_CUT_KEEPS_FLUSHED] = "--follower",
    [SL_CANARY_CUT_KEEPS_SYNCED] = "--follower" QUIET TORN
        SET("lives=30,direct=0,shards=1,segment-bytes=65536,max-batch=600,pause-us=1000,slow-disk=0")
        SCRIPT("synced-bytes-truncated,checkpoint-written,power-cut"),
    [SL_CANARY_CUT_KEEPS_TXNINDEX] = "--follower",
    [SL_CANARY_CUT_KEEPS_PRODUCERS] = "--follower",
    [SL_CANARY_CUT_KEEPS_EPOCHS] = "--follower",
    [SL_CANARY_CUT_KEEPS_OLD_FILES] = "--follower",
    [SL_CANARY_REPORT_APPENDED] = "--follower" QUIET SET("slow-disk=1"),
    [SL_CANARY_HW_ABOVE_OWN_DISK] = "--cluster",
    [SL_CANARY_PENDING_NOT_COUNTED] = LEADER_RACES,
    [SL_CANARY_EXPAND_BELOW_EPOCH_START] = LEADER_RACES,
    [SL_CANARY_HAND_OVER_STAYS_QUEUED] = "--cluster --origin formed --without wipes,mistakes,caching,bounds,crowds" SET("relief=0"),
    [SL_CANARY_GROW_BEFORE_H] = "--cluster",
    [SL_CANARY_MOVE_BELOW_MIN_ISR] = "--cluster" SET("min-isr=2"),
    [SL_CANARY_SHRINK_UNCOMMITTED] = LEADER_RACES,
    [SL_CANARY_EPOCH_BY_FOLLOWER] = "--follower",
    [SL_CANARY_CUT_TO_HW] = "--cluster",
    [SL_CANARY_COUNT_DIVERGING] = LEADER_RACES,
    [SL_CANARY_TAKE_NEWER_EPOCH] = "--follower",
    [SL_CANARY_BEGIN_AT_START] = "--follower" QUIET SET("slow-disk=0"),
    [SL_CANARY_LAG_BY_APPENDED] = "--cluster" QUIET_CLUSTER SET("rush=1"),
    [SL_CANARY_SLOW_REPLICA_STAYS] = LATENCY SET("latency-fault=3"),
    [SL_CANARY_COORDINATOR_KEEPS_DEAD_LINK] = "--latency" SET("latency-fault=4,extra-nodes=0,reactors=1,txns-cross=1,to-controller=0"),
    [SL_CANARY_SLOW_WITHOUT_COMPARISON] = LATENCY SET("latency-fault=8,slow-ms=50"),
    [SL_CANARY_SLOW_WITHOUT_HISTORY] = LATENCY SET("latency-fault=10"),
    [SL_CANARY_CATCH_UP_UNPACED] = MAINTENANCE SET("maintenance=2,old-partitions=8"),
    [SL_CANARY_CATCH_UP_RUSHES] = MAINTENANCE SET("maintenance=2,old-partitions=8,disk-mb=28,load-percent=24,old-batch-bytes=30656"),
    [SL_CANARY_CATCH_UP_SHARES_FETCH] = MAINTENANCE SET("maintenance=2,old-partitions=8"),
    [SL_CANARY_CATCH_UP_IS_SLOW] = MAINTENANCE SET("maintenance=2,old-partitions=8,disk-mb=6,load-percent=25,old-batches=400"),
    [SL_CANARY_BUDGET_IS_SLOW] = MAINTENANCE SET("maintenance=2,extra-nodes=2,old-partitions=8,old-batches=1200")
        SET("raises-budget=1,budget-ms=200"),
    [SL_CANARY_CATCH_UP_IN_ANY_ORDER] = MAINTENANCE SET("maintenance=3,old-partitions=8"),
    // On so slow a disk a checkpoint can outlast the story's small journal files, so these have their default size.
    [SL_CANARY_CATCH_UP_WITHOUT_FLOOR] =
        MAINTENANCE SET("maintenance=1,old-batches=1,partitions=32,load-percent=33,latency-us=80000,away-ms=20000")
        SET("disk-mb=48,journal-mb=32"),
    [SL_CANARY_HICCUP_MOVES_LEADER] = LATENCY SET("only-follows=0,latency-fault=13,trouble=0,spells=4"),
    [SL_CANARY_FRAGILE_TOPIC_MOVES] = LATENCY SET("only-follows=0,latency-fault=14"),
    [SL_CANARY_HAND_OVER_REPEATS] = LATENCY SET("only-follows=0,latency-fault=14,slow-ms=800"),
    [SL_CANARY_STALE_ROLE] = LEADER_RACES,
    [SL_CANARY_COMPACT_NEWEST_GOES] = MANY_KEYS,
    [SL_CANARY_COMPACT_TOMBSTONE_EARLY] = MANY_KEYS SET("tombstone-ms=86400000,lives=3"),
    [SL_CANARY_COMPACT_FORGETS_SEQUENCE] = COMPACTED SET("idempotent=1,keys=2")
        SCRIPT("serving,wait=200,kill"),
    [SL_CANARY_COMPACT_UNCHANGED_DIRTY] = MANY_KEYS SET("topics=2,partitions=2,map-bytes=96"),
    [SL_CANARY_COMPACT_ALWAYS_CANCELLED] = MANY_KEYS,
    [SL_CANARY_COMPACT_SWAP_UNSYNCED] = COMPACTED SET("lives=6")
        SCRIPT("compaction-swapping,within=5,power-cut"),
    [SL_CANARY_RESEND_NOT_COMPARED] = QUIET ONE_LOG SET("idempotent=1,repeated-ids=1,pause-us=1000")
        SCRIPT("serving,wait=200,kill"),
    [SL_CANARY_RESEND_NOT_SEARCHED] = QUIET ONE_LOG SET("idempotent=1,pause-us=100")
        SCRIPT("serving,within=30,kill,serving,kill"),
    [SL_CANARY_CONVERT_IGNORED] = "--with keyed",
    [SL_CANARY_ABORTED_NOT_TOLD] = COMPACTED SET("consumers=3") SCRIPT("serving,wait=200,kill"),
    [SL_CANARY_VOTE_NOT_SYNCED] = "--quorum",
    [SL_CANARY_COMMIT_OLD_EPOCH] = "--quorum",
    [SL_CANARY_APPLY_UNCOMMITTED] = "--quorum",
    [SL_CANARY_FORM_BY_MAJORITY] = FORMED,
    [SL_CANARY_WIPED_VOTES] = FORMED SET("loses-disks=1,extra-nodes=0,troubles=160,loses-metadata=0"),
    [SL_CANARY_QUORUM_LOSS_VOTES] = FORMED SET("extra-nodes=0,drill=9,metadata-loss=8"),
    [SL_CANARY_QUORUM_LOSS_STANDS] = FORMED SET("extra-nodes=0,drill=9,metadata-loss=1"),
    [SL_CANARY_QUORUM_LOSS_NOT_STORED] = FORMED SET("extra-nodes=0,drill=9,metadata-loss=2"),
    [SL_CANARY_QUORUM_REMOVED_IS_NEW] = FORMED SET("extra-nodes=0,drill=9,metadata-loss=2"),
    [SL_CANARY_QUORUM_EMPTIED_VOTES] = FORMED SET("extra-nodes=0,drill=9,metadata-loss=7"),
    [SL_CANARY_QUORUM_FIRST_PIECE_VOTES] = FORMED SET("extra-nodes=0,drill=9,metadata-loss=8"),
    [SL_CANARY_QUORUM_STATE_UNCHECKED] = FORMED SET("extra-nodes=0,drill=9,metadata-loss=3"),
    [SL_CANARY_QUORUM_OLDER_SLOT_CUTS] = FORMED SET("extra-nodes=0,drill=9,metadata-loss=4"),
    [SL_CANARY_QUORUM_COVERED_IS_LOST] = FORMED SET("extra-nodes=0,drill=9,metadata-loss=5"),
    [SL_CANARY_QUORUM_LOST_EPOCH_COUNTS] = FORMED SET("extra-nodes=0,drill=10"),
    [SL_CANARY_QUORUM_SOLE_VOTER_STARTS] = FORMED SET("extra-nodes=0,drill=5"),
    [SL_CANARY_QUORUM_COUNTS_DIVERGING] = FORMED SET("extra-nodes=0,drill=8"),
    [SL_CANARY_QUORUM_NO_PREFIX] = "--quorum" SET("quorum-fault=5,troubles=100"),
    [SL_CANARY_QUORUM_STALL_UNNOTICED] = FORMED SET("drill=0"),
    [SL_CANARY_QUORUM_SLOW_IS_SILENT] = FORMED SET("drill=2"),
    [SL_CANARY_QUORUM_OLD_VOTERS_STAND] = FORMED SET("drill=5"),
    [SL_CANARY_QUORUM_OLD_LOG_REPLACED] = FORMED SET("drill=5"),
    [SL_CANARY_QUORUM_LOGGED_ADDRESS_ONLY] = FORMED SET("drill=4"),
    [SL_CANARY_QUORUM_UPGRADE_IS_FINAL] = STATIC_QUORUM SET("upgrade-drill=0"),
    [SL_CANARY_QUORUM_UPGRADE_UNCOMMITTED] = STATIC_QUORUM SET("upgrade-drill=0"),
    [SL_CANARY_QUORUM_UPGRADE_UNREPORTED] = STATIC_QUORUM SET("upgrade-drill=1"),
    [SL_CANARY_QUORUM_SETTING_ENDS_STATIC] = STATIC_QUORUM SET("upgrade-drill=2"),
    [SL_CANARY_QUORUM_HASTY_ELECTION] = FORMED SET("drill=7"),
    [SL_CANARY_QUORUM_DAMAGE_STAYS] = FORMED SET("drill=11"),
    [SL_CANARY_QUORUM_REWRITE_DROPS_TAIL] = FORMED SET("drill=11"),
    [SL_CANARY_QUORUM_REWRITE_NO_STATE] = FORMED SET("drill=11"),
    [SL_CANARY_QUORUM_REWRITE_UNFINISHED] = FORMED SET("drill=11"),
    [SL_CANARY_QUORUM_SNAPSHOT_UNCHECKED] = FORMED SET("drill=12,can-repair=1,damages-log=0,metadata-damage=1"),
    [SL_CANARY_QUORUM_DAMAGED_LEADS] = FORMED SET("drill=12,can-repair=0,damages-log=0"),
    [SL_CANARY_ZK_DROPS_MAJORITY] = ARBITER SET("troubles=0,drill=3,extra-nodes=1"),
    [SL_CANARY_ZK_EPOCH_RESTARTS] = ARBITER SET("loses-disks=1,troubles=120"),
    [SL_CANARY_ZK_LOSS_DECIDES] = ARBITER,
    [SL_CANARY_ZK_LOSS_IS_NO] = ARBITER,
    [SL_CANARY_ZK_EMPTY_WINS] = ARBITER SET("loses-disks=0,troubles=160"),
    [SL_CANARY_META_CUT_EARLY] = "--broker" BACKDROP SET("metadata-trimmed=1")
        SCRIPT("serving,metadata-snapshot-writing,hold=500,wait=200,kill"),
    [SL_CANARY_COORD_ANSWERS_EARLY] = "--groups" BACKDROP SET("slow-disk=1,lives=4")
        SCRIPT("serving,wait=500,delay-commits=200,wait=100,power-cut"),
    [SL_CANARY_COORD_NO_FENCE] = "--groups" BACKDROP SET("lives=1") SCRIPT("serving,wait=6000,kill"),
    [SL_CANARY_COORD_FORGETS] = "--groups",
    [SL_CANARY_COORD_TWO_OWNERS] = "--groups",
    [SL_CANARY_COORD_NO_EPOCH_FENCE] = "--groups" BACKDROP SET("lives=1") SCRIPT("serving,wait=6000,kill"),
    [SL_CANARY_SHARE_COMPACTED] = "--shares",
    [SL_CANARY_SHARE_START_NOT_WRITTEN] = "--shares" BACKDROP,
    [SL_CANARY_SHARE_CUT_EARLY] = "--shares",
    [SL_CANARY_SHARE_ACK_EARLY] = "--shares" BACKDROP SET("slow-disk=1"),
    [SL_CANARY_SHARE_ANY_HOLDER] = "--shares",
    [SL_CANARY_SHARE_ARCHIVING_FORGOTTEN] = "--shares" BACKDROP SET("dead-letters=1,slow-disk=1"),
    [SL_CANARY_TXN_NEXT_EARLY] = "--txns" BACKDROP SET("slow-disk=1,reactors=3")
        SCRIPT("transaction-deciding,wait=5,within=15,power-cut"),
    [SL_CANARY_TXN_LISTED_LATE] = "--txns" BACKDROP SET("slow-disk=1,reactors=3")
        SCRIPT("transaction-growing,within=8,power-cut"),
    [SL_CANARY_TXN_EPOCH_FIRST] = "--txns",
    [SL_CANARY_TXN_MARKER_UNCHECKED] = "--txns",
    [SL_CANARY_TXN_REFUSAL_UNLOADS] = "--txns",
    [SL_CANARY_TXN_MEMBER_CHECKED_EARLY] = "--txns",
    [SL_CANARY_TXN_HELD_OUTLIVES] = "--txns",
    [SL_CANARY_TXN_BATCHES_OVERTAKE] = "--txns",
    [SL_CANARY_TXN_REFUSAL_FORGOTTEN] = "--txns",
    [SL_CANARY_TXN_REPEATS_ENDED] = "--txns",
    [SL_CANARY_COORD_EPOCH_KEPT] = "--txns",
    [SL_CANARY_APPEND_AT_ANY_END] = MIRROR SET("copiers=2"),
    [SL_CANARY_APPEND_AT_FIRST_ONLY] = MIRROR SET("copiers=2"),
    [SL_CANARY_APPEND_AT_ANY_TOPIC] = MIRROR,
    [SL_CANARY_REGISTRY_TRUSTS_CONFLICT] = "--registry",
    [SL_CANARY_REGISTRY_FORGETS_HIGHEST] = "--registry",
    [SL_CANARY_REGISTRY_READS_STALE] = "--registry",
    [SL_CANARY_REGISTRY_KEEPS_VERDICT] = "--registry",
    [SL_CANARY_REGISTRY_TAKES_PRODUCE] = "--registry",
    [SL_CANARY_MIRROR_TAKES_PRODUCE] = MIRROR,
    [SL_CANARY_MIRROR_WRITES_MARKERS] = MIRROR,
    [SL_CANARY_MIRROR_LEAVES_GAPS] = MIRROR,
    [SL_CANARY_MIRROR_AHEAD_OUT_OF_RANGE] = MIRROR,
    [SL_CANARY_FILLER_STAMPED_NOW] = MIRROR,
    [SL_CANARY_FILLER_EMPTIED] = MIRROR,
    [SL_CANARY_MIRROR_TRUSTS_CONFLICT] = MIRROR SET("copiers=2"),
    [SL_CANARY_MIRROR_NO_COMPARE] = MIRROR SET("scene=2,copiers-away=1,source-writers=1"),
    [SL_CANARY_MIRROR_NO_PIN] = MIRROR SET("scene=3,copiers-away=1"),
    [SL_CANARY_MIRROR_COPIES_ABORTED] = MIRROR,
    [SL_CANARY_MIRROR_KEEPS_PRODUCER] = MIRROR,
    [SL_CANARY_MIRROR_NO_FILLER] = MIRROR,
    [SL_CANARY_MIRROR_NO_TRIM] = OUTRUN,
    [SL_CANARY_MIRROR_COMMITS_EPOCH] = MIRROR,
    [SL_CANARY_MIRROR_COMMITS_AHEAD] = OUTRUN SET("scene=1,copy-behind=0,copiers=1,killed-promotions=0")
        SCRIPT("copiers-outrun,mirror-locating,hold=10000,end"),
    [SL_CANARY_MIRROR_REWINDS_GROUP] = MIRROR,
    [SL_CANARY_MIRROR_OWN_RETENTION] = MIRROR,
    [SL_CANARY_MIRROR_NEVER_STALE] = MIRROR SET("scene=4,starts-high=0,source-writers=1"),
    [SL_CANARY_MIRROR_NO_GAP] = MIRROR SET("scene=1"),
    [SL_CANARY_MIRROR_PROMOTES_EARLY] = MIRROR SET("open-transaction=1,copy-behind=0"),
    [SL_CANARY_MIRROR_LAG_STABLE] = MIRROR SET("commands-before=555"),
    [SL_CANARY_MIRROR_PROMOTION_TRIMS] = MIRROR SET("commands-before=138,source-deletes=0"),
    [SL_CANARY_MIRROR_MOVE_SKIPS_PROMOTED] = MIRROR SET("commands-after=13"),
    [SL_CANARY_MIRROR_NO_RECHECK] = MIRROR SET("late-writes=9,late-write-now=1,late-part=0"),
    [SL_CANARY_MIRROR_REWINDS_SILENTLY] = MIRROR SET("commands-before=12"),
    [SL_CANARY_MIRROR_FORCES_SILENTLY] = MIRROR SET("scene=1,killed-promotions=0"),
    [SL_CANARY_MIRROR_SIZE_CHECKED] = MIRROR,
    [SL_CANARY_MIRROR_TIME_CHECKED] = MIRROR,
    [SL_CANARY_MIRROR_RESTAMPS] = MIRROR SET("append-time=1"),
    [SL_CANARY_MIRROR_SETTING_DELETED] = MIRROR,
    [SL_CANARY_MIRROR_LATE_UNSEEN] = MIRROR,
    [SL_CANARY_MIRROR_GAP_IS_COPIED] = MIRROR
        SET("scene=1,copy-behind=1,source-isolated=0,killed-promotions=3,source-deletes=0"),
    [SL_CANARY_MIRROR_MISSED_UNSEEN] = OUTRUN,
    [SL_CANARY_MIRROR_SKIP_UNSAVED] = OUTRUN SET("copiers=1")
        SCRIPT("copiers-outrun,mirror-skipping,mirror-reporting,hold=5000,wait=500,kill,end"),
    [SL_CANARY_MIRROR_MISSED_REPLACED] = OUTRUN SET("copiers=2")
        SCRIPT("copiers-outrun,mirror-locating,hold=1000,end"),
    [SL_CANARY_MIRROR_TRUSTS_OFFSETS] = MIRROR SET("wrong-offsets=1,source-writers=1,source-deletes=0"),
    [SL_CANARY_MIRROR_COPIES_DELETIONS] = OUTRUN,
    [SL_CANARY_MIRROR_KEEPS_SILENTLY] = MIRROR,
    [SL_CANARY_MIRROR_DELETES_TOPIC] = MIRROR SET("scene=3,copiers-away=0"),
    [SL_CANARY_MIRROR_NO_CONFLICT] = MIRROR SET("transfers=1,transfer-troubles=0"),
    [SL_CANARY_MIRROR_ADOPTS] = MIRROR SET("namesake=1"),
    [SL_CANARY_TIER_ABOVE_HW] = "--tier --cluster",
    [SL_CANARY_TIER_ABOVE_LSO] = "--tier --txns --without store-faults" BACKDROP
        SET("lives=1,segment-bytes=4096,max-batch=1024") SCRIPT("serving,wait=3000,kill"),
    [SL_CANARY_TIER_FILE_LATE] = "--tier --without store-faults" BACKDROP SET("pause-us=20000")
        SCRIPT("remote-start-moved,within=20,kill"),
    [SL_CANARY_DIR_MADE_ANEW] = "--dirs",
    [SL_CANARY_MOVE_NO_ENTRY] = "--dirs",
    [SL_CANARY_MOVE_NOT_SYNCED] = "--dirs --without kills" BACKDROP SET("pause-us=20000"),
    [SL_CANARY_TIER_IDS_REUSED] = "--tier" SET("restore=1"),
};
// clang-format on

const char *canary_story(enum sl_canary c)
{
    static char options[64];
    const struct progress_script *script = progress_script_of(c);
    if (!script)
        return plot_seed_of(c) ? "--plots" : STORIES[c];
    snprintf(options, sizeof(options), "--progress %s", script->name);
    return options;
}
