// These are the records of the state topic. Keys are text, and values JSON. ID is the target's topic id, so nothing that was
// saved for a topic applies to a later one of that name.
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
// Readers ignore unknown keys, members and trailing array items. Each function that reads takes NULL for a missing value, and returns false
// for that and for one that it cannot read. All results live in the arena. Pure.
#ifndef SLUICE_TOOLS_MIRROR_RECORDS_H
#define SLUICE_TOOLS_MIRROR_RECORDS_H

#include "engine/base/arena_text.h"
#include "tools/mirror/status.h"

// Offsets above this are refused, so that the sum of two does not overflow.
#define MIRROR_OFFSET_MAX (INT64_MAX / 2)
// What a copier saves regularly is out of date when it is this much overdue.
enum { MIRROR_SILENCE_MS = 30000 };

// "KIND/ID", or with `rest` "KIND/ID/REST".
const char *mirror_key(struct arena *a, const char *kind, const struct sl_uuid *id, const char *rest);

struct mirror_pin {
    const char *cluster;
    struct sl_uuid topic; // zero: the source has no topic ids
    int64_t time_ms;
};
const char *mirror_pin_write(struct arena *a, const struct mirror_pin *pin);
bool mirror_pin_read(struct arena *a, const char *value, struct mirror_pin *out);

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

struct mirror_offset {
    int32_t partition, epoch;
    int64_t offset;
    struct kp_str metadata; // never null
};
const char *mirror_offsets_write(struct arena *a, const struct mirror_offset *v, uint32_t n);
bool mirror_offsets_read(struct arena *a, const char *value, struct mirror_offset **out, uint32_t *n);

struct mirror_cut {
    bool promoted; // false while the promotion is under way
    int64_t *ends;
    int32_t ends_n;
};
const char *mirror_cut_write(struct arena *a, const struct mirror_cut *cut);
bool mirror_cut_read(struct arena *a, const char *value, struct mirror_cut *out);

const char *mirror_copy_write(struct arena *a, const struct sl_uuid *id);
bool mirror_copy_read(struct arena *a, const char *value, struct sl_uuid *out);

struct mirror_held {
    const char *settings;
    int64_t time_ms;
};
const char *mirror_held_write(struct arena *a, const struct mirror_held *held);
bool mirror_held_read(struct arena *a, const char *value, struct mirror_held *out);

const char *mirror_insync_write(struct arena *a, int16_t replicas);
bool mirror_insync_read(struct arena *a, const char *value, int16_t *out);

struct mirror_span {
    int64_t from, until; // offsets of the origin, without `until`
    int64_t at, count;   // its records have consecutive offsets at the destination
    bool altered;        // they are not all the records of that range, or are tombstones for an empty one
    // They are one batch of this producer, which may be stored at `at`, later, or not at all.
    bool pending;
    int16_t epoch;
    int32_t sequence;
    int64_t producer;
};
const char *mirror_span_write(struct arena *a, const struct mirror_span *span);
bool mirror_span_read(struct arena *a, const char *value, struct mirror_span *out);

// The topic's name is in the key, and its sums are left to mirror_topic_sum.
struct mirror_progress {
    struct sl_uuid id; // zero: the target has no such mirror topic
    int64_t time_ms;
    struct mirror_topic_status topic;
};
const char *mirror_progress_write(struct arena *a, const struct mirror_progress *progress);
bool mirror_progress_read(struct arena *a, const char *value, struct mirror_progress *out);
// Sets lag, lag_ms and missed from the partitions.
void mirror_topic_sum(struct mirror_topic_status *t);

// Without its name and topics. `running` is computed for `now_ms`.
const char *mirror_report_write(struct arena *a, const struct mirror_status *s, uint32_t interval_ms);
bool mirror_report_read(struct arena *a, const char *value, int64_t now_ms, struct mirror_status *out);

#endif
