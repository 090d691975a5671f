// *Write-back* copies appended records from memory to their segment files. Until then they are *dirty*, and only the journal makes them
// durable. A shard writes them rarely, in large pieces, and evenly, with worker fibers that take one log at a time.
//
// The journal sets the pace. Each byte that it takes earns write-back some *credit*, and a log is written when there is credit for it.
// So write-back has no bursts of its own, and on a saturated disk it gets its share in step with the commits. There are two accounts:
//
// - One is for *ripe* logs, whose write would not get cheaper by waiting (engine/log/dirty.h). They are written as the credit allows.
// - The other is for the oldest log. Logs wait until they have gathered a useful amount, which takes a *span* of journal bytes:
//   LOG_BYTES for each dirty log. The oldest earns nothing until it is 0.7 spans old, so a burst runs at the journal's full rate. At
//   one span it earns a byte for a byte, which is the steady state, and beyond that more.
//
// Credit that stays unspent means that write-back is falling behind. It may then keep more in flight: at first only what the commits'
// latency budget allows, so that the disk can change to direct writes before a queue has formed (engine/io/write_path.h). In the end
// appends wait for it a few milliseconds at a time, long before the journal or memory is full. Whatever the credit, logs are also
// written when they have been dirty for too long, or when there are too many dirty bytes.
//
// After a shortage, as of disk space or memory, the write is tried again later. Any other error takes the log directory offline.
#include "engine/shard/shard_private.h"

#include "engine/base/canary.h"
#include "engine/base/time_units.h"

#include <errno.h>
#include <string.h>

enum {
    LOG_BYTES = 512 << 10,
    WORKERS = IOSCHED_URGENT_TRANSFERS,
    WORKERS_CALM = 4, // the most workers for logs that are due without credit
};
static const uint64_t REST_NS = 100 * MS; // without a commit for this long, the shard counts as idle

// ---- credit -------------------------------------------------------------------------------------------------------------
// The journal bytes that a span needs. The oldest log gets 1.75 spans old after an idle time, and journal files are freed and filled a
// quarter of a span at a time.
static uint64_t journal_for_span(const struct shard *s, uint64_t span)
{
    return 2 * span + span / 4 + s->cfg.journal.file_bytes;
}

uint64_t writeback_span(const struct shard *s)
{
    uint64_t file = s->cfg.journal.file_bytes, room = journal_capacity(s->journal) - file;
    uint64_t span = SL_MAX((uint64_t)s->env.dirty_logs * LOG_BYTES, file);
    return SL_MAX(SL_MIN(SL_MIN(span, room / 9 * 4), s->cfg.dirty_bytes), 1u);
}

// Adds credit, up to the dirty bytes. An account that has nothing to write (!any) saves nothing up for later.
static void earn(const struct shard *s, struct writeback_account *a, uint64_t bytes, double rate, bool any)
{
    int64_t most = any ? (int64_t)s->env.dirty_bytes : 0;
    a->credit = SL_MIN(a->credit + (int64_t)((double)bytes * rate), most);
}

// Whether records have returned from direct writes to the journal within the last span. `at`: the journal's bytes so far.
static bool is_returning(struct shard *s, uint64_t at, uint64_t span)
{
    struct writeback *w = &s->writeback;
    if (write_path_is_direct(&s->env.sched.disk->path)) {
        w->direct_bytes = at;
        return false;
    }
    return w->direct_bytes && at - w->direct_bytes < span && !SL_CANARY(RETURN_CATCHES_UP);
}

static void earn_all(struct shard *s)
{
    struct writeback *w = &s->writeback;
    uint64_t at = journal_get_stats(s->journal)->bytes, bytes = at - w->journal_bytes,
             span = writeback_span(s);
    const struct log *oldest = log_env_oldest(&s->env);
    bool returning = is_returning(s, at, span);
    double rate = oldest ? policy_oldest_rate(
                               (double)(at - log_dirty_age(oldest)->journal_bytes) / (double)span, returning)
                         : 0;
    w->journal_bytes = at;
    earn(s, &w->oldest, bytes, rate, rate > 0);
    earn(s, &w->ripe, bytes, policy_ripe_rate(returning), !list_empty(&s->env.ripe));
    journal_want(s->journal, journal_for_span(s, span));
}

// What was earned and is not written yet.
static uint64_t backlog(const struct writeback_account *a)
{
    return (uint64_t)SL_MAX(a->credit + (int64_t)a->writing, 0);
}

bool writeback_is_behind(const struct shard *s)
{
    const struct writeback *w = &s->writeback;
    return w->oldest.writing && policy_is_behind(backlog(&w->oldest), s->cfg.journal.max_group);
}

// Whether write-back holds back in favor of commits, because the load exceeds what the disk can do through the journal.
static bool yields(const struct shard *s)
{
    return s->cfg.direct.adaptive && write_path_demand_exceeds(&s->env.sched.disk->path);
}

// The bytes that write-back may have in flight for its unspent credit; 0: as few as when it has none.
static uint64_t window_for_credit(const struct shard *s)
{
    struct disk *d = s->env.sched.disk;
    uint64_t wanted = SL_MAX(backlog(&s->writeback.oldest), backlog(&s->writeback.ripe)) / 2;
    if (writeback_is_behind(s))
        return SL_MAX(wanted, 1U);
    if (wanted <= IOSCHED_CALM_BYTES || !yields(s) || SL_CANARY(WRITEBACK_HURRIES))
        return wanted > IOSCHED_CALM_BYTES ? wanted : 0;
    uint64_t depth = disk_depth(d, reactor_now(s->r));
    if (depth < wanted)
        write_path_writeback_waits(&d->path);
    uint64_t bytes = policy_yielding_window(wanted, depth, write_path_is_direct(&d->path));
    return bytes > IOSCHED_CALM_BYTES ? bytes : 0;
}

// The I/O scheduler's callback: how many bytes a class may urgently keep in flight, or 0. Only write-back and the writes of replicas
// that catch up can be urgent, because checkpoints and the memory for appends wait for them.
static uint64_t urgency(const struct iosched *sched, enum io_class cls)
{
    const struct shard *s = SL_CONTAINER_OF(sched, struct shard, env.sched);
    if (cls != IO_WRITEBACK && cls != IO_CATCH_UP)
        return 0;
    if (s->env.stopping || s->env.short_of_memory || !s->journal)
        return IOSCHED_URGENT_BYTES;
    bool is_short = journal_is_short(s->journal);
    if (is_short && (cls == IO_WRITEBACK || SL_CANARY(CATCH_UP_RUSHES)))
        return IOSCHED_URGENT_BYTES;
    // Catch-up writes are not rushed for a short journal. The faster they are written, the sooner more come, and the checkpoint would
    // queue behind those.
    if (cls == IO_CATCH_UP)
        return SL_MAX(catch_up_window(&s->catch_up), is_short ? (uint64_t)IOSCHED_CALM_BYTES : 0);
    return window_for_credit(s);
}

// ---- which log ----------------------------------------------------------------------------------------------------------
static bool is_too_old(const struct shard *s, const struct log *l)
{
    uint64_t now = reactor_now(s->r);
    if (now < log_dirty_age(l)->ns + s->cfg.writeback_age_ms * MS)
        return false;
    if (!s->cfg.writeback_gap_ms || (!s->inflight_n && now >= s->durable_ns + REST_NS))
        return true;
    return now >= s->writeback.aged_at + s->cfg.writeback_gap_ms * MS &&
           !disk_is_slow(s->env.sched.disk, now);
}

// Returns the next log to write, or NULL. Sets *account to the account that pays for it, or to NULL if the log is due without credit.
static struct log *due(struct shard *s, struct writeback_account **account)
{
    struct writeback *w = &s->writeback;
    struct log *l;
    *account = NULL;
    if (!w->left || s->env.failed || s->stopping)
        return NULL;
    if (w->ripe.credit >= 0 && (l = log_env_ripest(&s->env))) {
        *account = &w->ripe;
        return l;
    }
    if (!(l = log_env_oldest(&s->env)))
        return NULL;
    if (w->oldest.credit > 0) {
        *account = &w->oldest;
        return l;
    }
    bool wanted = s->env.dirty_bytes >= s->cfg.dirty_bytes || is_too_old(s, l);
    return wanted && w->workers <= WORKERS_CALM ? l : NULL;
}

// Any write uses up credit of both accounts, but only the one that pays for it goes into debt.
static void spend(struct writeback_account *a, uint64_t bytes, bool pays)
{
    int64_t left = a->credit - (int64_t)bytes;
    a->credit = pays ? left : SL_MAX(left, SL_MIN(a->credit, 0));
    a->writing += pays ? bytes : 0;
}

static int write_one(struct shard *s, struct log *l, struct writeback_account *account)
{
    struct writeback *w = &s->writeback;
    uint64_t bytes = SL_MAX(log_unwritten_bytes(l), (uint64_t)IO_BLOCK);
    w->left--;
    w->aged_at = reactor_now(s->r);
    spend(&w->oldest, bytes, account == &w->oldest);
    spend(&w->ripe, bytes, account == &w->ripe);
    log_dirty_later(l);
    writeback_start(s);
    int rc = log_write_back(l, false);
    if (account)
        account->writing -= bytes;
    return rc;
}

static void resume_appends(struct shard *s)
{
    if (!s->writeback.holds_appends || writeback_is_behind(s))
        return;
    s->writeback.holds_appends = false;
    append_on_room(s);
}

// Writes logs while any is due. After a shortage the unwritten records stay in memory and in the journal, and are tried again (S8).
static void worker(void *arg)
{
    struct shard *s = arg;
    struct writeback *w = &s->writeback;
    struct writeback_account *account;
    struct log *l;
    int rc = 0;
    w->starting = false;
    while (!rc && (l = due(s, &account))) {
        rc = write_one(s, l, account);
        resume_appends(s);
        if (reactor_turn_spent(s->r))
            fiber_yield();
    }
    if (io_is_shortage(rc)) {
        w->left = 0;
        w->retry_at = reactor_now(s->r) + REST_NS / 2;
    }
    if (io_is_shortage(rc) && rc != -ENOMEM && !s->env.failed)
        SL_LOG_EVERY(10000, SL_ERROR, "shard", "shard=%u dir=%s write-back waits: %s", s->cfg.shard,
                     s->cfg.dir, strerror(-rc));
    else if (rc && !io_is_shortage(rc) && !s->env.failed)
        background_fail(s, "write-back", rc);
    w->workers--;
    background_check_checkpoint(s);
    shard_fiber_ends(s);
}

// Workers start one at a time: each starts the next when it has taken its log.
void writeback_start(struct shard *s)
{
    struct writeback *w = &s->writeback;
    struct writeback_account *account;
    if (w->starting || w->workers >= files_workers(&s->env.files, WORKERS) || !due(s, &account))
        return;
    w->starting = true;
    w->workers++;
    shard_spawn(s, worker, s);
}

void writeback_look(struct shard *s)
{
    struct writeback *w = &s->writeback;
    if (!s->journal || s->env.failed)
        return;
    earn_all(s);
    struct write_path *path = &s->env.sched.disk->path;
    if (s->env.dirty_bytes > POLICY_YIELDED_BYTES && yields(s) && write_path_is_direct(path))
        write_path_writeback_waits(path);
    // Until the next call, allow only as many writes as there are dirty logs: one that has nothing durable yet must wait for the next
    // commit.
    if (reactor_now(s->r) >= w->retry_at)
        w->left = s->env.dirty_logs;
    iosched_pump(&s->env.sched);
    writeback_start(s);
    resume_appends(s);
}

void writeback_init(struct shard *s)
{
    s->env.sched.urgency = urgency;
}
