// This file gathers what is expected of each log, and carries out the verdict (engine/log/recover/judge.h).
#include "tools/broker/recover_private.h"

#include "engine/base/canary.h"
#include "engine/log/old_end.h"
#include "engine/meta/node/node.h"

#include <stdio.h>

struct log_expected judge_expected(const struct recovery *run, const struct job *j, int dir)
{
    struct log_expected e = LOG_NOTHING_EXPECTED;
    const struct bdir *d = dir < 0 ? NULL : &run->b->dirs[dir];
    const struct store_log *sl = d ? store_find_log(d->store, &j->topic->id, j->partition) : NULL;
    e.dir = dir;
    if (sl) {
        e.existed =
            !sl->deleted && (store_log_has_entries(sl) || (sl->has_checkpoint && sl->ckpt.end_offset > 0));
        e.by_journal = e.existed;
        e.first_dirty = e.existed ? sl->summary.first_dirty : 0;
        e.start = e.existed ? store_log_start(sl) : -1;
        e.end = e.existed && sl->has_checkpoint ? sl->ckpt.end_offset : -1;
        return e;
    }
    for (int i = 0; i < (int)run->b->dirs_n; i++) {
        int64_t point = points_find(&run->ends[i], j->topic->name, j->partition);
        if ((i == dir || j->origins >> i & 1) && point > e.end) {
            e.end = point;
            e.dir = i;
        }
    }
    if (!(d && store_lost_journal(d->store)) &&
        (!j->twins || (d && log_sizes_was_in(&run->sizes, &j->topic->id, j->partition, &d->id))))
        log_sizes_expect(&run->sizes, &j->topic->id, j->partition, &e);
    e.existed = e.end > 0;
    return e;
}

static enum log_verdict report(struct recovery *run, const struct job *j, enum log_mode mode,
                               const struct log_expected *e, struct log_loss loss)
{
    static const char *const THEN[] = {[LOG_WARN] = "the partition continues without them",
                                       [LOG_OFFLINE] = "a missing log directory may have them",
                                       [LOG_REFUSE] = "the journal cannot be applied",
                                       [LOG_REPAIR] =
                                           "they are fetched from another replica, if one has them",
                                       [LOG_REPORT_LOST] = "the replica has to catch up"};
    char offsets[64] = "";
    enum log_verdict verdict = log_verdict_of(loss.finding, mode, e->by_journal);
    if (!THEN[verdict])
        return verdict;
    if (loss.from < loss.upto)
        snprintf(offsets, sizeof(offsets), " from=%lld to=%lld", (long long)loss.from,
                 (long long)loss.upto - 1);
    reactor_count(reactor_current(), METRIC_LOGS_INCOMPLETE, 1);
    sl_log(SL_WARN, "broker", "records are missing partition=%s-%d finding=%s%s dir=%s: %s", j->topic->name,
           j->partition, log_finding_name(loss.finding), offsets,
           e->dir < 0 ? "unknown" : run->b->dirs[e->dir].path, THEN[verdict]);
    return verdict;
}

enum log_verdict judge_files(struct recovery *run, const struct job *j, enum log_mode mode,
                             const struct log_expected *e, int dir, bool compacted)
{
    char path[SL_PATH_BYTES];
    struct log_found f =
        dir < 0 ? (struct log_found){0} : log_measure_files(job_path(run, j, dir, "", path), compacted);
    return report(run, j, mode, e, log_compare(e, &f));
}

void judge_note(struct recovery *run, const struct job *j, enum doubt_kind kind, const struct sl_uuid *dir)
{
    doubts_add(&run->noted,
               &(struct doubt){kind, *dir, j->topic->id,
                               sl_uuid_is_zero(&j->topic->id) ? j->topic->name : NULL, j->partition});
}

int judge_continue(struct log *l, int64_t end)
{
    if (log_get_config(l)->mirror || SL_CANARY(LOST_END_REUSED)) // a mirror copies those records again
        return 0;
    sl_log(SL_INFO, "broker", "the partition continues at its old end partition=%s-%d offset=%lld",
           log_topic(l), log_partition(l), (long long)end);
    return old_end_keep(l, end);
}

int judge_recovered(struct recovery *run, const struct job *j, uint32_t dir, struct log *l)
{
    const struct bdir *dirs = run->b->dirs;
    struct log_expected e = judge_expected(run, j, (int)dir);
    struct log_found f = log_measure(l, &e);
    struct log_loss loss = log_compare(&e, &f);
    if (!e.by_journal)
        log_sizes_check_first_dirty(&run->sizes, l);
    enum log_verdict verdict = report(run, j, run->mode, &e, loss);
    SL_ASSERT(verdict != LOG_REFUSE && verdict != LOG_OFFLINE); // such a log is not opened
    bool is_lost =
        verdict == LOG_REPORT_LOST || (run->mode == LOG_REPLICA && store_lost_journal(dirs[dir].store));
    bool has_hole = (f.gap_upto && !SL_CANARY(UNWRITTEN_IS_GAP)) || (e.start >= 0 && e.start < f.start);
    if (verdict == LOG_REPORT_LOST)
        judge_note(run, j, DOUBT_SHORT, &dirs[e.dir].id);
    // Catching up brings only the end back.
    if (is_lost ? has_hole : verdict == LOG_REPAIR)
        judge_note(run, j, DOUBT_PARTIAL, &dirs[dir].id);
    else if (verdict == LOG_ASK_POLICY)
        node_note_gap(run->b->meta, j->topic, j->partition, dir);
    if (verdict == LOG_WARN && loss.finding == LOG_END_MISSING)
        return judge_continue(l, loss.upto);
    bool lacks_front = verdict == LOG_REPAIR && loss.from < loss.upto && loss.from < f.start;
    return lacks_front && !SL_CANARY(FRONT_LOSS_SPREADS) ? log_reopen_front(l, loss.from) : 0;
}
