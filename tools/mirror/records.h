// These are the records of the state topic, _sluice_mirror, which holds everything that the copier and the mirror commands remember. Keys
// are text, and values JSON. ID is the target's topic id, so nothing that was saved for a topic applies to a later topic of that name. MS
// is wall-clock milliseconds.
//
//   pin/ID              {"cluster":TEXT,"topic":ID,"time":MS}      the source's ids, written before the first record is copied
//   stop/ID/PARTITION   {"problem":NAME,"message":TEXT}
//   missed/ID/PARTITION {"missed":N,"until":OFFSET}                only once offsets were missed, so no report can overwrite it with 0
//   offsets/ID/GROUP    {"offsets":[[PARTITION,OFFSET,EPOCH,METADATA]...]}      as committed at the source; METADATA is base64
//   moved/ID/GROUP      {}                                          the group's offsets were committed on the target
//   placed/ID/GROUP     as offsets/, without metadata               what a move or a promotion last committed on the target
//   cut/ID              {"promoted":BOOL,"ends":[OFFSET...]}        where the copied records end
//   copy/TOPIC          {"id":ID}                                   the last copy of that name, also after it was deleted
//   acknowledged/ID/PARTITION                                       the value of missed/ID/PARTITION that an operator has accepted
//   held/ID             {"settings":TEXT,"time":MS}                 a shorter retention, and when the source first showed it
//   insync/ID           {"replicas":N}                              what acks=all needs at the source, for a forced promotion
//   fetched/ID/PARTITION/N, returned/ID/PARTITION/N                 the spans of spans.h, from N = 0
//                       {"from":OFFSET,"until":OFFSET,"at":OFFSET,"count":N}, while pending also "producer", "epoch" and "sequence";
//                       "altered":1 if records of the range were left out, or tombstones were added
//   failback/ID/GROUP   as offsets/ID/GROUP                         the target's offsets that the last failback translated
//   transfer/MIRROR     {"offset":OFFSET,"clock":NS}                changes with each write of spans; see mirror_state_write_guarded
//   progress/MIRROR/TOPIC  {"id":ID,"time":MS,"promoted":BOOL,"late":N,"problem":NAME,"message":TEXT,"seen":[[SOURCE_STABLE,MS]...],
//                           "partitions":[[SOURCE_END,COPIED_END,LAG,LAG_MS,MISSED,SKIPPED_TO,FOLLOWING,PROBLEM]...]}
//   mirror/MIRROR       {"source":TEXT,"time":MS,"interval":MS,"groups":MS,"source_up":BOOL,"target_up":BOOL,"error":TEXT,
//                        "records":N,"bytes":N,"groups_interval":MS,"topics_list":TEXT,"topics_exclude":TEXT,"groups_list":TEXT,
//                        "groups_exclude":TEXT}
//
// Readers ignore unknown keys, members and trailing array items. Each _read function takes NULL for a missing value, and returns false if
// the value is missing or malformed. Each _write function returns the JSON text. All results live in the arena. Pure.
#ifndef SLUICE_TOOLS_MIRROR_RECORDS_H
#define SLUICE_TOOLS_MIRROR_RECORDS_H

#include "engine/base/arena_text.h"
#include "tools/mirror/status.h"

// Offsets above this are refused, so that the sum of two does not overflow.
#define MIRROR_OFFSET_MAX (INT64_MAX / 2)
// What a copier saves regularly is out of date when it is this much overdue.
enum { MIRROR_SILENCE_MS = 30000 };

// Returns the key "KIND/ID", or with `rest` "KIND/ID/REST".
const char *mirror_key(struct arena *a, const char *kind, const struct sl_uuid *id, const char *rest);

// A pin ties a copy to the source's cluster and topic, so that a replaced source is noticed.
struct mirror_pin {
    const char *cluster;  // the source's cluster id; "" if it has none
    struct sl_uuid topic; // zero: the source has no topic ids
    int64_t time_ms;      // when the pin was written
};
const char *mirror_pin_write(struct arena *a, const struct mirror_pin *pin);
bool mirror_pin_read(struct arena *a, const char *value, struct mirror_pin *out);

// The value of stop/: why the copier has stopped a partition.
struct mirror_halt {
    enum mirror_problem problem;
    const char *message;
};
const char *mirror_halt_write(struct arena *a, const struct mirror_halt *halt);
bool mirror_halt_read(struct arena *a, const char *value, struct mirror_halt *out);

struct mirror_missed {
    int64_t count; // of offsets that the source had deleted before they were copied
    int64_t until; // the offset behind the last of them
};
const char *mirror_missed_write(struct arena *a, const struct mirror_missed *missed);
bool mirror_missed_read(struct arena *a, const char *value, struct mirror_missed *out);

// A group's committed offset in one partition, with its leader epoch.
struct mirror_offset {
    int32_t partition, epoch;
    int64_t offset;
    struct kp_str metadata; // never null
};
const char *mirror_offsets_write(struct arena *a, const struct mirror_offset *v, uint32_t n);
bool mirror_offsets_read(struct arena *a, const char *value, struct mirror_offset **out, uint32_t *n);

// A topic's cut: for each partition, the offset at which the records that were copied before the promotion end.
struct mirror_cut {
    bool promoted; // false while the promotion is under way
    int64_t *ends;
    int32_t ends_n;
};
const char *mirror_cut_write(struct arena *a, const struct mirror_cut *cut);
bool mirror_cut_read(struct arena *a, const char *value, struct mirror_cut *out);

const char *mirror_copy_write(struct arena *a, const struct sl_uuid *id);
bool mirror_copy_read(struct arena *a, const char *value, struct sl_uuid *out);

// Settings of the source that would delete records sooner, and that the copy gets only after retention.delay.ms.
struct mirror_held {
    const char *settings; // "KEY=VALUE KEY=VALUE"
    int64_t time_ms;      // when the copier first saw these values
};
const char *mirror_held_write(struct arena *a, const struct mirror_held *held);
bool mirror_held_read(struct arena *a, const char *value, struct mirror_held *out);

const char *mirror_insync_write(struct arena *a, int16_t replicas);
bool mirror_insync_read(struct arena *a, const char *value, int16_t *out);

// A span maps records that a transfer (fetch-late or failback) has read in one cluster, the origin, to their offsets in the other.
struct mirror_span {
    int64_t from, until; // the range at the origin; `until` is exclusive
    int64_t at, count;   // first offset and number of its records at the destination
    bool altered;        // records of the range were left out, or tombstones were added
    // While pending, the records are one batch with the producer id, epoch and sequence below. The destination may have stored that batch
    // at `at`, at a later offset, or not at all.
    bool pending;
    int16_t epoch;
    int32_t sequence;
    int64_t producer;
};
const char *mirror_span_write(struct arena *a, const struct mirror_span *span);
bool mirror_span_read(struct arena *a, const char *value, struct mirror_span *out);

// The copier's report on one topic. The name is in the record's key. After reading, mirror_topic_sum computes the topic's totals.
struct mirror_progress {
    struct sl_uuid id; // zero: the target has no such mirror topic
    int64_t time_ms;   // when the report was made
    struct mirror_topic_status topic;
};
const char *mirror_progress_write(struct arena *a, const struct mirror_progress *progress);
bool mirror_progress_read(struct arena *a, const char *value, struct mirror_progress *out);
// Sets lag, lag_ms and missed from the partitions.
void mirror_topic_sum(struct mirror_topic_status *t);

// The copier's report on the whole mirror: a status without its name and topics. The reader computes `running` for `now_ms`.
const char *mirror_report_write(struct arena *a, const struct mirror_status *s, uint32_t interval_ms);
bool mirror_report_read(struct arena *a, const char *value, int64_t now_ms, struct mirror_status *out);

#endif
