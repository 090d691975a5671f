// The pure decisions by which startup notices that a log has lost records (judge.h). There is no I/O here.
//
// log_compare compares what is expected of a log (`e`, from the journal or from the files of the last shutdown) with what was found on
// disk (`f`). Its tests run in a fixed order, and the first that applies gives the *finding*: no log, an older copy, a missing end, a
// missing front, or a gap. TABLE then gives the *verdict*, which is what startup does. That depends on the kind of broker, and on whether
// the last run crashed, so that its journal describes the log. *Displaced* means a standalone broker whose real log may be in a missing
// directory.
#include "engine/log/recover/judge.h"

#include "engine/base/canary.h"
#include "engine/base/err.h"

// Returns whether the log has moved on since the expectation was stored, so that the expected start and size prove nothing. Kafka and
// earlier releases do not update sluice.sizes while they write, compact and expire a log.
static bool is_outdated(const struct log_expected *e, const struct log_found *f)
{
    return !e->by_journal && (f->epoch > e->epoch || f->end > e->end || f->first_dirty > e->first_dirty ||
                              (e->start >= 0 && f->start > e->start && f->epochs_start >= f->start));
}

struct log_loss log_compare(const struct log_expected *e, const struct log_found *f)
{
    SL_ASSERT(f->gap_from <= f->gap_upto);
    bool current = !is_outdated(e, f) && !SL_CANARY(COPY_SIZE_UNNOTICED), has_gap = f->gap_from < f->gap_upto;
    int64_t start = current ? e->start : -1, end = SL_MAX(e->end, f->snapshot_end);
    bool was_empty = current && !e->bytes;
    if (start < 0 && f->has_lone_index)
        start = f->lone_index;
    if (!f->exists)
        return (struct log_loss){e->existed ? LOG_ABSENT : LOG_UNKNOWN, 0, 0};
    if (e->least_epoch >= 0 && f->epoch < e->least_epoch && !SL_CANARY(STALE_COPY_LEADS))
        return (struct log_loss){LOG_OLDER_COPY, 0, 0};
    if (f->end >= 0 && f->end < end)
        return (struct log_loss){LOG_END_MISSING, SL_MAX(f->end, start), end};
    if (start >= 0 && start < f->start)
        return (struct log_loss){f->start == f->end ? LOG_END_EMPTY : LOG_FRONT_MISSING, start, f->start};
    // Signs of a loss in the middle: too few bytes, an index without its segment, or a gap in a log that was never compacted.
    if ((current && f->bytes < e->bytes) || f->lacks_bytes ||
        (f->has_lone_index && f->lone_index >= f->start && !was_empty) ||
        (has_gap && f->compaction == LOG_NOT_COMPACTED))
        return (struct log_loss){has_gap && f->gap_upto == f->end ? LOG_END_EMPTY : LOG_GAP, f->gap_from,
                                 f->gap_is_unsure ? f->gap_from : f->gap_upto};
    if (has_gap && f->compaction == LOG_POLICY_UNKNOWN)
        return (struct log_loss){LOG_GAP_UNLESS_COMPACTED, f->gap_from, f->gap_upto};
    return (struct log_loss){e->end < 0 ? LOG_UNKNOWN : LOG_WHOLE, 0, 0};
}

enum older_dir log_compare_generations(int64_t stored, int64_t expected)
{
    if (stored < 0 || expected < 0)
        return OLDER_NONE;
    if (stored < expected)
        return OLDER_DATA_DIR;
    return stored - expected > 1 ? OLDER_METADATA_DIR : OLDER_NONE;
}

// clang-format off
static const struct {
    const char *name;
    enum log_verdict verdicts[2][LOG_MODES];
} TABLE[LOG_FINDINGS] = {
    // Standalone, displaced, replica:               without a journal                           by the journal
    [LOG_WHOLE]                = {"whole",         {{LOG_SERVE,  LOG_SERVE,   LOG_SERVE},       {LOG_SERVE,  LOG_SERVE,  LOG_SERVE}}},
    [LOG_UNKNOWN]              = {"unknown",       {{LOG_SERVE,  LOG_SERVE,   LOG_SERVE},       {LOG_SERVE,  LOG_SERVE,  LOG_SERVE}}},
    [LOG_FRONT_MISSING]        = {"front-missing", {{LOG_WARN,   LOG_OFFLINE, LOG_REPAIR},      {LOG_WARN,   LOG_REFUSE, LOG_REPAIR}}},
    [LOG_GAP]                  = {"gap",           {{LOG_WARN,   LOG_OFFLINE, LOG_REPAIR},      {LOG_WARN,   LOG_REFUSE, LOG_REPAIR}}},
    [LOG_GAP_UNLESS_COMPACTED] = {"gap",           {{LOG_WARN,   LOG_OFFLINE, LOG_ASK_POLICY},  {LOG_WARN,   LOG_REFUSE, LOG_ASK_POLICY}}},
    [LOG_END_EMPTY]            = {"end-missing",   {{LOG_WARN,   LOG_OFFLINE, LOG_REPAIR},      {LOG_WARN,   LOG_REFUSE, LOG_REPAIR}}},
    [LOG_END_MISSING]          = {"end-missing",   {{LOG_WARN,   LOG_OFFLINE, LOG_REPORT_LOST}, {LOG_REFUSE, LOG_REFUSE, LOG_REFUSE}}},
    [LOG_ABSENT]               = {"absent",        {{LOG_WARN,   LOG_OFFLINE, LOG_REPORT_LOST}, {LOG_WARN,   LOG_REFUSE, LOG_REPORT_LOST}}},
    [LOG_OLDER_COPY]           = {"older-copy",    {{LOG_REFUSE, LOG_OFFLINE, LOG_REPORT_LOST}, {LOG_REFUSE, LOG_REFUSE, LOG_REPORT_LOST}}},
};
// clang-format on

enum log_verdict log_verdict_of(enum log_finding finding, enum log_mode mode, bool by_journal)
{
    SL_ASSERT(finding < LOG_FINDINGS && mode < LOG_MODES);
    return TABLE[finding].verdicts[by_journal][mode];
}

const char *log_finding_name(enum log_finding finding)
{
    return TABLE[finding].name;
}

bool log_id_is_garbled(const struct sl_uuid *found, const struct sl_uuid *id)
{
    enum { CHANGED_MAX = 4 };
    int changed = 0;
    for (size_t i = 0; i < sizeof(id->b); i++)
        changed += found->b[i] != id->b[i];
    return changed && changed <= CHANGED_MAX;
}
