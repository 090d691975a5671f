// The topic that `sluice copy` and `sluice topic restore` write to. The command passes all its records to copy_target_take twice:
//
//   copy_target_open, the survey, copy_target_begin, the writing, copy_target_end
//
// So whatever the topic would refuse or lose is known before anything is created or written. Records that it has already are skipped,
// except with --append. One fiber at a time. A function that returns false has reported why.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_COPY_TARGET_H
#define SLUICE_TOOLS_CLI_COMMANDS_COPY_TARGET_H

#include "engine/client/conflicts.h"
#include "engine/client/reader.h"
#include "engine/client/writer.h"
#include "tools/cli/commands/topic.h"
#include "tools/cli/record_set.h"

struct copy_record {
    int32_t partition; // in the source
    unsigned codec;    // of its batch there
    int64_t timestamp;
    const struct record *r;
    int64_t position;   // not negative; it rises within a partition, and is the same in both passes
    bool after_removal; // records before it may have been copied earlier, and removed from the source since
};

// Of the records that are to be written. Sizes are bytes, and times ms of the epoch.
struct copy_survey {
    uint64_t records, bytes, keyless, codec_changes;
    int64_t oldest, newest;     // -1: none has a timestamp
    int64_t largest_batch;      // of one record, among those that may be above the limit
    int64_t largest_compressed; // record, before its compression
    struct copy_size {
        int64_t least, most; // compressed records count as nothing, or with their plain size
    } * sizes;               // by the target's partition
};

// The keys of a compacted target.
struct copy_keys {
    struct copy_key *table;
    uint64_t n, bytes_max;
    const char *unknown; // why some may be missing; NULL: none is
    bool has_gaps;       // compaction, retention or a trim has removed records
    bool *removed_last;  // by partition: some of them came after the last batch of a copy
    int64_t *
        copied_below; // by partition of the source: the position behind its last record that a copy has left in the target
    int64_t oldest_lacking; // timestamp, of the source's records whose keys are not there; INT64_MAX: none
    int64_t tombstone_ms;   // the topic's delete.retention.ms
    int16_t mark;           // set by the command: the producer epoch of copies of this source; 0: none
    int16_t batch_mark;     // that the batch that is being read has, of any source; 0: none
    enum conflicts_choice choice; // set by `copy`; a restore has no conflicts
    bool source_partial;          // set by `copy`: the survey has missed records
    struct conflicts conflicts;
    struct copy_tombstone *doomed;
    size_t doomed_n, doomed_cap;
};

enum { COPY_SETTINGS_MAX = 8 };

struct copy_target {
    // Set by the command, with the rest zeroed.
    struct cli *c;
    struct client *client;
    const char *topic;
    int32_t source_partitions, partitions;
    bool keeps_partitions;                      // otherwise a record goes where its key says
    const bool *wanted;                         // by partition, those that are written to; NULL: all
    new_topic *missing;                         // how to create it; NULL: it exists
    const config_list *source;                  // the source topic's settings; NULL: it is deleted
    int16_t source_replicas, source_min_insync; // 0: unknown
    int64_t deleted_ms;                         // when that was; 0: unknown
    const char *advice;                         // follows the refusal of a topic with other records
    char where[512]; // the option that leads an advised command to its cluster, after a space; or empty
    bool by_key; // a key's last record is its value; copy_target_open also sets it if the topic is compacted

    int codec; // of --compress; -1: the source's
    config_list settings;
    int64_t batch_max;                                 // bytes
    int stored_codec;                                  // of compression.type; negative: the producer's
    struct client_setting deferred[COPY_SETTINGS_MAX]; // what a new topic gets after its records
    uint32_t deferred_n;
    bool compacts; // or may, for all that is known
    bool writing;
    struct copy_survey survey;
    struct batch_builder trial;

    struct record_set present;
    uint64_t existing, skipped; // records that the topic had, and those of the source among them
    const char *uncompared;     // why `present` may lack some; NULL: it does not
    bool untimed;               // some are in `present` without their timestamps
    struct copy_pair {
        bool missed;    // a record was missing
        uint32_t place; // in `present`, of the last that was not
    } * begun;          // by pair of source and target partition
    size_t begun_n;
    bool reorders; // a missing record precedes one that is present

    struct copy_keys keys;
    uint64_t superseded;      // skipped records that the topic lacks
    struct client_part *ends; // by partition, before the copy

    struct writer w;
    int rc; // of the writer
};

// Reads --compress. False: the command ends with CLI_WRONG.
bool copy_target_options(struct copy_target *t);
bool copy_target_open(struct copy_target *t);
// These two report nothing. False: the writer has failed, which copy_target_end reports.
bool copy_target_take(struct copy_target *t, struct copy_record r);
bool copy_target_flush(struct copy_target *t);
// `ask`: the command has warned of something that a person should confirm.
bool copy_target_begin(struct copy_target *t, bool ask);
// Flushes. `complete`: the whole source was read.
void copy_target_end(struct copy_target *t, bool complete);
// All its partitions, to ask for their ends. In the command's arena.
struct client_part *copy_target_parts(struct copy_target *t);
// In any state.
void copy_target_close(struct copy_target *t);

// ---- copy_keys.c, in the order of their use. `to`: the record's partition in the target. `present`: the target has that record.
int16_t copy_keys_mark_of(struct kp_str cluster, struct kp_str topic, const struct sl_uuid *id);
// For the target's batches and their records, in order within each partition.
void copy_keys_note_batch(struct copy_keys *keys, const struct batch_info *b);
void copy_keys_remember(struct copy_keys *keys, const struct reader_record *r);
// Whether one of those had this record's key.
bool copy_keys_has(const struct copy_keys *keys, const struct record *r);
void copy_keys_survey(struct copy_target *t, struct copy_record r, int32_t to, bool present);
// Whether copies have written keys that the survey has not found in the source.
bool copy_keys_any_absent(const struct copy_target *t);
// For a record that the source has gained since the survey began. It is not copied.
void copy_keys_note_later(struct copy_target *t, int32_t partition, const struct record *r);
// Decides which keys keep their values, and warns. Returns whether to ask before writing.
bool copy_keys_judge(struct copy_target *t);
// Reports the conflicts, and returns whether the command may write.
bool copy_keys_settle(struct copy_target *t);
// Adds the tombstones of --conflicts source to the writer, and sets `rc`.
void copy_keys_delete_absent(struct copy_target *t);
// Whether the target lacks the record's key, and is to stay without it.
bool copy_keys_stays(const struct copy_keys *keys, const struct record *r, int32_t to);
// Whether --skip-existing writes the record of a key that the target has.
bool copy_keys_admits(const struct copy_keys *keys, struct copy_record r, int32_t to, bool present);
// Warns if others have written since `ends`. `fails`: it is an error if the copy has replaced one of their values.
void copy_keys_report_others(struct copy_target *t, bool fails);
void copy_keys_free(struct copy_keys *keys);

// ---- copy_replicas.c
// Raises a missing topic's replication factor, unless it has one, and its min.insync.replicas to the source's. Warns of what the
// cluster cannot give: that destroys nothing.
void copy_replicas_plan(struct copy_target *t);

// ---- copy_settings.c
// Sets `settings`, `batch_max`, `stored_codec` and `compacts`, and defers what an interrupted attempt has left lifted.
bool copy_settings_read(struct copy_target *t);
bool copy_settings_is_deferred(const struct copy_target *t, struct kp_str key);
// Holds the survey against the settings. Those of a missing topic are changed to fit. `ask`: as for copy_target_begin.
bool copy_settings_check(struct copy_target *t, bool ask);
// The topic's value of a numeric key. INT64_MAX: there is no limit, or it is not known.
int64_t copy_settings_limit(const struct copy_target *t, const char *key);
void copy_settings_apply_deferred(struct copy_target *t, bool complete);

#endif
