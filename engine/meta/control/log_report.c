// Builds a replica's list of leader epochs from its responses, and compares two replicas' logs for an unclean election. log_report.h
// has the contracts, and docs/internals/controller.md the proofs.
//
// The epochs are queried one at a time, from the last one backwards, until one ends below the high watermark. Two such lists show the
// offset at which the logs diverge. A log *covers* another if it provably has all of its committed records. A missing or implausible
// response ends the queries; what is unknown then counts as not proven.
#include "engine/meta/control/log_report.h"

#include "engine/base/err.h"

// ---- learning a log's epochs --------------------------------------------------------------------------------------------
// Kafka does not report its last record's epoch. For such a broker the queries first search upwards for it, from the epoch of the
// record with the largest timestamp.
void log_report_begin_epochs(struct log_report *r)
{
    struct log_position *last = &r->by[BY_LAST_EPOCH];
    if (r->has_end && !last->end)
        *last = (struct log_position){true, -1, 0};
    r->epochs_n = 0;
    r->next_epoch = last->known ? last->epoch : r->has_end ? SL_MAX(r->by[BY_TIMESTAMP_EPOCH].epoch, 0) : -1;
}

void log_report_take_epoch(struct log_report *r, const struct log_epoch_reply *in)
{
    struct log_position *last = &r->by[BY_LAST_EPOCH];
    int32_t asked = r->next_epoch;
    r->next_epoch = -1;
    if (asked < 0 || in->epoch > asked)
        return;
    if (!last->known && (in->epoch < 0 ? asked == 0 : in->log_start >= last->end)) { // no record has an epoch
        *last = (struct log_position){true, -1, last->end};
        return;
    }
    if (in->epoch < 0)
        return;
    r->high_watermark = SL_MIN(in->high_watermark, last->end);
    if (!last->known && in->end < last->end) {
        r->next_epoch = asked < r->leader_epoch - 1 ? asked + 1 : -1;
        return;
    }
    if (!last->known)
        *last = (struct log_position){true, in->epoch, last->end};
    r->epochs[r->epochs_n++] = (struct log_position){true, in->epoch, in->end};
    if (r->epochs_n < LOG_REPORT_EPOCHS && in->end >= r->high_watermark && in->end > in->log_start)
        r->next_epoch = in->epoch - 1;
}

// ---- comparing two logs -------------------------------------------------------------------------------------------------
// Returns the log's largest epoch up to `epoch` and its end offset, or else the earliest one that was queried. All records from that
// offset on have later epochs. `epoch` is below the log's last.
static struct log_position end_of(const struct log_report *r, int32_t epoch)
{
    struct log_position at = r->by[BY_LAST_EPOCH];
    for (uint32_t i = 1; i < r->epochs_n && at.epoch > epoch; i++)
        at = r->epochs[i];
    return at;
}

// Whether the log has a record of the last epoch that had a leader. That leader had all that was committed before, so this log has too.
static bool follows_last_leader(const struct log_report *r)
{
    return r->by[BY_LAST_EPOCH].epoch == r->leader_epoch - 1;
}

bool log_report_covers(const struct log_report *a, const struct log_report *b)
{
    struct log_position own = a->by[BY_LAST_EPOCH], other = b->by[BY_LAST_EPOCH];
    if (other.known && !other.end)
        return true;
    if (!own.known || !other.known)
        return false;
    if (own.epoch == other.epoch || own.epoch < 0 || other.epoch < 0) // no epoch: all records have expired
        return own.end >= other.end;
    // The high watermark of `a` is no proof here: it may be from before an unclean election that this replica has missed.
    if (own.epoch < other.epoch)
        return false;
    struct log_position shared = end_of(a, other.epoch);
    if ((shared.epoch == other.epoch && shared.end >= other.end) || follows_last_leader(a))
        return true;
    // The logs diverge at shared.end. If the record of `a` there is committed, that of `b` never was, nor any behind it.
    return (a->high_watermark > shared.end || a->high_watermark >= other.end) &&
           b->high_watermark <= shared.end;
}

bool log_report_lacks_committed(const struct log_report *a, const struct log_report *b)
{
    struct log_position own = a->by[BY_LAST_EPOCH], other = b->by[BY_LAST_EPOCH];
    if (!a->epochs_n || !b->epochs_n || own.epoch <= other.epoch || follows_last_leader(a))
        return false;
    int64_t shared = end_of(a, other.epoch).end;
    return b->high_watermark > shared && a->high_watermark <= shared;
}
