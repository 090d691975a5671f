// Moves partitions between the log directories of one broker (AlterReplicaLogDirs). A partition stays on its reactor, and goes to the
// target directory's shard. A *row* is one reactor's shards, and its *front* the first of them. One fiber per row works on its moves in
// turn. engine/log/move.h handles the files; docs/internals/dirs.md says what a crash at each step leaves.
//
// 1. The log is copied in throttled rounds while it serves clients, until little is left.
// 2. The *switch* begins: the partition is *frozen*, so that appends and fetches wait, and the rest is copied.
// 3. Both copies get a *mark*, a file that makes a start use only the copy that the metadata names.
// 4. The metadata assigns the partition to the target. This one durable step decides the move (S15).
// 5. The partition changes its shard, the old copy is removed, and requests resume.
//
// If the switch fails or takes too long, it is undone, and tried again after a growing pause. If a directory has failed or the copy
// cannot succeed, the copy is deleted and the partition stays. If it is unknown whether step 4 is durable, both directories go offline.
// After a restart, move_resume finds the unfinished copies and begins their moves again.
#include "engine/base/backoff.h"
#include "engine/base/canary.h"
#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/base/time_units.h"
#include "engine/io/space.h"
#include "engine/log/move.h"
#include "engine/log/scrub/scrub.h"
#include "engine/shard/shard_private.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

enum {
    IDLE_MS = 50,   // between two checks while a move cannot go on
    HOLD_MS = 2000, // the longest wait of a switch for the log's other work, and again for the metadata
    RETRY_MS = 100, // the pause after a failure; doubled with each one
    RETRY_MAX_MS = 25600,
    REST_BYTES = 2 << 20, // the most that may be left for the switch to copy; doubled with each round
    REST_MS = 250,        // the time that the switch may take to copy it; doubled with each failure
    REST_DOUBLINGS = 5,
    CHUNKS_A_SECOND = 8, // a throttled copy is split into at least this many chunks
};

struct move {
    struct list_node node; // on the row's `moves`
    struct part *p;
    struct shard *from, *to;
    struct log_move *copy;
    bool active;               // a fiber is working on this move
    bool cancelled;            // that fiber is to stop
    uint32_t rounds, failures; // rounds of copying, and failed steps, so far
    uint64_t not_before;       // the earliest time of the next step, in ns of the reactor's clock
    // The deadline for copying the rest while frozen. After it the switch is abandoned, and copying goes on beside appends.
    uint64_t copy_until;
};

void shard_set_move_host(struct shard *s, struct move_host *host)
{
    s->move_host = host;
}

void shard_note_marked(struct log *l)
{
    ((struct part *)log_user(l))->marked = true;
}

struct part *shard_find_thawed(struct shard *s, const struct sl_uuid *topic_id, int32_t partition)
{
    struct part *p = NULL;
    FIBER_AWAIT(part_changed(p), UINT64_MAX, !(p = shard_find(s, topic_id, partition)) || !part_is_frozen(p));
    return p;
}

bool move_is_copying(const struct part *p)
{
    return p->move && p->move->rounds;
}

struct shard_future move_describe(const struct part *p)
{
    const struct move *m = p->move;
    struct log_ends e;
    if (!m || p->s == m->to)
        return (struct shard_future){0};
    log_get_ends(p->log, &e);
    uint64_t size = log_size_bytes(p->log), copied = log_move_copied(m->copy);
    double left = size ? (double)(size - copied) / (double)size : 0;
    return (struct shard_future){.exists = true,
                                 .dir = m->to->cfg.dir_no,
                                 .size = copied,
                                 .lag = (int64_t)(left * (double)(e.appended_end - e.local_start) + 0.5)};
}

static uint64_t now_of(const struct move *m)
{
    return reactor_now(m->to->r);
}

static bool stops(const struct shard *s)
{
    return reactor_group_stopping(reactor_get_group(s->r));
}

static bool gives_up(const struct move *m)
{
    return m->cancelled || stops(m->to) || shard_failure(m->from) || shard_failure(m->to);
}

// Whether to stop waiting for the metadata. A deletion of partitions ends the wait too: it holds up the controller, and may itself wait
// for a checkpoint that waits for the frozen partition.
static bool waited_enough(const struct move *m, uint64_t until)
{
    return gives_up(m) || now_of(m) >= until || m->to->row->deleting;
}

// Starts a fiber that counts in row->movers. No shard of the row finishes its stop while such a fiber runs.
static void spawn(struct shard *s, fiber_fn fn, void *arg)
{
    (void)must_have(fiber_spawn(s->r, fn, arg, 0));
    s->row->movers++;
}

void move_broadcast(struct shard_row *row)
{
    for (uint32_t i = 0; i < row->n; i++)
        fiber_cond_broadcast(&row->shards[i]->env.changed);
}

static void mover_ends(struct shard_row *row)
{
    row->movers--;
    move_broadcast(row);
}

// ---- the throttle -------------------------------------------------------------------------------------------------------------
static uint32_t pace_most(void *arg)
{
    const struct move *m = arg;
    return (uint32_t)SL_MIN(m->to->move_host->rate(m->to->r) / CHUNKS_A_SECOND, (uint64_t)UINT32_MAX);
}

// Waits until the throttle allows `bytes`. A frozen partition is not throttled, but has a deadline. Returns false to abort the copying.
static bool pace_pay(void *arg, uint32_t bytes)
{
    struct move *m = arg;
    struct move_host *host = m->to->move_host;
    if (part_is_frozen(m->p))
        return !gives_up(m) && now_of(m) < m->copy_until;
    while (!gives_up(m)) {
        const struct throttle t = {.paid_until = &host->paid_until, .rate = host->rate(m->to->r)};
        if (t.rate == INT64_MAX)
            return true;
        uint64_t due = t.rate ? throttle_until(&t) : UINT64_MAX, now = now_of(m);
        if (due <= now) {
            throttle_count(&t, now, bytes);
            return true;
        }
        fiber_cond_wait(&m->to->env.changed, SL_MIN(due, now + IDLE_MS * MS));
    }
    return false;
}

// ---- the metadata -------------------------------------------------------------------------------------------------------------
// One request to the metadata to assign the partition's directory. It runs in a fiber of its own, so that the move can stop waiting.
struct errand {
    struct move_assignment a;
    struct shard *front;
    struct move_host *host;
    bool done, awaited; // the reply has come; the move waits and frees this, otherwise the fiber does
};

static void errand_fiber(void *arg)
{
    struct errand *e = arg;
    e->host->assign(e->front->r, &e->a);
    e->done = true;
    struct part *p = e->a.back ? shard_find(e->front, &e->a.topic_id, e->a.partition) : NULL;
    if (p && p->hold == HOLD_UNDO) {
        part_resume(p, HOLD_UNDO);
        append_resume(p);
        background_start(p->s);
    }
    mover_ends(e->front->row);
    if (!e->awaited)
        free(e);
}

static struct errand *errand_begin(const struct move *m, const struct shard *from, const struct shard *to)
{
    struct errand *e = must_calloc(1, sizeof(*e));
    e->a.topic_id = m->p->key.topic_id;
    e->a.partition = m->p->key.partition;
    e->a.from = from->cfg.dir_no;
    e->a.to = to->cfg.dir_no;
    e->a.back = to == m->from;
    e->front = shard_front(to);
    e->host = to->move_host;
    spawn(e->front, errand_fiber, e);
    return e;
}

static bool is_assigned(const struct move *m, const struct shard *s)
{
    return s->move_host->is_assigned(s->r, &m->p->key.topic_id, m->p->key.partition, s->cfg.dir_no);
}

// Returns the assignment's result, or -EAGAIN if the wait has ended and the assignment could still be withdrawn.
static int await_errand(const struct move *m, struct errand *e, uint64_t until)
{
    for (e->awaited = true; !e->done; log_env_wait(&m->to->env, UINT64_MAX)) {
        int waits = MOVE_WAITS;
        if (waited_enough(m, until) && atomic_compare_exchange_strong(&e->a.state, &waits, MOVE_WITHDRAWN)) {
            e->awaited = false;
            return -EAGAIN;
        }
    }
    int rc = e->a.rc;
    free(e);
    return rc;
}

// Has the metadata assign the partition to the target. Returns 0 if it does now, and -EIO if that is not known. -EAGAIN: it does not,
// or in a cluster the assignment is being undone.
static int assign(struct move *m)
{
    uint64_t until = now_of(m) + HOLD_MS * MS;
    int rc = await_errand(m, errand_begin(m, m->from, m->to), until);
    if (rc != -EINPROGRESS)
        return rc;
    for (; !is_assigned(m, m->to); fiber_sleep(MS))
        if (waited_enough(m, until)) {
            // The assignment may still be committed. Until the node has stored that it was undone, a start would take the target's
            // copy, and lose what was appended here (S15). So appends are held. The move itself must not wait: a deletion may be
            // waiting for it.
            if (!SL_CANARY(UNDO_NOT_AWAITED))
                part_hold(m->p, HOLD_UNDO);
            (void)errand_begin(m, m->to, m->from);
            return -EAGAIN;
        }
    return 0;
}

// ---- the switch ---------------------------------------------------------------------------------------------------------------
static bool is_busy(const struct part *p)
{
    return p->readers || p->hold;
}

// Keeps new requests away from the partition, and waits for those under way. Returns -EAGAIN if they have not ended by `until`.
static int hold_requests(struct move *m, uint64_t until)
{
    struct part *p = m->p;
    log_claim(p->log, LOG_OP_MOVE);
    part_resume(p, HOLD_JOURNAL);
    fiber_yield(); // lets the fibers run that were already started for the partition
    while (is_busy(p) && !gives_up(m) && now_of(m) < until)
        log_env_wait(&p->s->env, until);
    return is_busy(p) || gives_up(m) ? -EAGAIN : 0;
}

static void release_requests(struct part *p)
{
    log_release(p->log, LOG_OP_MOVE);
    if (p->s->env.tier) {
        tier_open(p->log, !log_has_tier_state(p->log) && !log_get_config(p->log)->provisional);
        tier_lead(p->log, !p->replica || replica_leads(p));
    }
    append_resume(p);
    background_start(p->s);
    watch_fire_part(p);
}

// Hands the partition to the target's shard. This does not suspend, so no request sees a state in between.
static void change_shard(struct move *m)
{
    struct part *p = m->p;
    SL_ASSERT(!p->hold && !p->readers);
    tier_close(p->log);
    log_move_commit(m->copy);
    append_change_shard(p, m->to);
    HASH_DEL(m->from->parts, p);
    HASH_ADD(hh, m->to->parts, key, sizeof(p->key), p);
    p->s = m->to;
    acks_change_shard(p);
    if (p->replica)
        caching_change_shard(p, m->from);
}

static void leave_old_copy(struct move *m)
{
    int rc = log_move_leave(m->copy);
    upkeep_trash_later(m->from);
    if (rc)
        sl_log(SL_WARN, "shard",
               "the old copy of a moved partition stays until the next start partition=%s-%d dir=%s error=%s",
               log_topic(m->p->log), m->p->key.partition, m->from->cfg.dir, strerror(-rc));
}

// The switch of a frozen log. Both copies are complete and marked while the metadata decides, so a start can use either (S15).
static int switch_frozen(struct move *m)
{
    m->copy_until = now_of(m) + (REST_MS * MS << SL_MIN(m->failures, (uint32_t)REST_DOUBLINGS));
    int rc = log_move_complete(m->copy);
    if (rc || gives_up(m))
        return rc ? rc : -EAGAIN;
    // The metadata log may be in either directory, where its append may wait for a checkpoint. So checkpoints must go on: the source's
    // no longer wait for this log, and the target's stop short of the journal file that gets the log's state.
    m->to->move_holds = journal_open_generation(m->to->journal);
    m->p->settled = true;
    fiber_cond_broadcast(part_changed(m->p));
    rc = log_move_offer(m->copy);
    if (!rc && (rc = assign(m)) == -EIO) { // neither copy may change before a start has read the metadata
        background_fail(m->from, "recording a move in the metadata", rc);
        background_fail(m->to, "recording a move in the metadata", rc);
    }
    m->p->settled = false;
    if (rc)
        log_move_revoke(m->copy);
    else
        change_shard(m);
    m->to->move_holds = 0;
    background_check_checkpoint(m->to);
    if (!rc)
        leave_old_copy(m);
    return rc;
}

static int switch_over(struct move *m)
{
    struct part *p = m->p;
    uint64_t began = now_of(m), until = began + HOLD_MS * MS;
    int rc = hold_requests(m, until);
    rc = rc ? rc : log_move_freeze(m->copy, until);
    if (!rc) {
        rc = switch_frozen(m);
        // The freeze has ended the log's tiering work, which release_requests starts again.
        tier_close(p->log);
    }
    release_requests(p);
    if (!rc)
        sl_log(SL_INFO, "shard", "partition moved partition=%s-%d from=%s to=%s bytes=%llu held_ms=%llu",
               log_topic(p->log), p->key.partition, m->from->cfg.dir, m->to->cfg.dir,
               (unsigned long long)log_size_bytes(p->log), (unsigned long long)((now_of(m) - began) / MS));
    return rc;
}

// ---- the queue ----------------------------------------------------------------------------------------------------------------
static void move_free(struct move *m)
{
    m->p->move = NULL;
    list_remove(&m->node);
    log_move_free(m->copy);
    free(m);
}

static void move_end(struct move *m)
{
    reactor_count(m->to->r, METRIC_DIR_MOVES, (uint64_t)-1);
    move_broadcast(m->to->row);
    move_free(m);
}

static void discard(struct move *m)
{
    m->active = true;
    (void)log_move_discard(m->copy); // if this fails, the next start resumes the move
    upkeep_trash_later(m->to);
    move_end(m);
}

static bool target_has_partition(const struct move *m)
{
    struct part *other = NULL;
    HASH_FIND(hh, m->to->parts, &m->p->key, sizeof(m->p->key), other);
    return other != NULL;
}

// One round of copying, and the switch if little is left. Returns 0 if the partition has moved, 1 if not yet, or -errno.
static int step(struct move *m)
{
    if (shard_failure(m->from) || shard_failure(m->to))
        return -EIO;
    if (!m->from->journal || !m->to->journal || !m->to->move_host->rate(m->to->r) ||
        target_has_partition(m)) {
        m->not_before = now_of(m) + IDLE_MS * MS;
        return 1;
    }
    uint64_t rest = (uint64_t)REST_BYTES << SL_MIN(m->rounds, (uint32_t)REST_DOUBLINGS);
    m->rounds++;
    int rc = log_move_copy(m->copy);
    if (rc || log_size_bytes(m->p->log) - log_move_copied(m->copy) > rest)
        return rc ? rc : 1;
    return is_assigned(m, m->from) ? switch_over(m) : -EAGAIN;
}

static void step_failed(struct move *m, int rc)
{
    const struct part *p = m->p;
    if (m->cancelled || stops(m->to))
        return;
    if (log_move_is_hopeless(m->copy) || shard_failure(m->from) || shard_failure(m->to)) {
        sl_log(SL_ERROR, "shard", "move failed, the partition stays partition=%s-%d from=%s to=%s error=%s",
               log_topic(p->log), p->key.partition, m->from->cfg.dir, m->to->cfg.dir,
               strerror(rc == -ECANCELED || rc == -EAGAIN ? EIO : -rc));
        discard(m);
        return;
    }
    m->not_before = now_of(m) + backoff_nth(m->failures, RETRY_MS, RETRY_MAX_MS) * MS;
    m->failures++;
    SL_LOG_EVERY(10000, SL_WARN, "shard", "move is tried again partition=%s-%d to=%s error=%s",
                 log_topic(p->log), p->key.partition, m->to->cfg.dir,
                 rc == -EAGAIN || rc == -ETIMEDOUT || rc == -ECANCELED
                     ? "the log, a journal or the controller was busy"
                     : strerror(-rc));
}

static struct move *next_due(struct shard *front)
{
    list_foreach(n, &front->row->moves)
    {
        struct move *m = list_entry(n, struct move, node);
        if (!m->active && !m->cancelled && m->not_before <= reactor_now(front->r))
            return m;
    }
    return NULL;
}

// A move stays first in the queue while it makes progress, or its log would grow again while the others are copied. It goes to the back
// after a failure, or after many rounds.
static void run(struct shard *front, struct move *m)
{
    m->active = true;
    int rc = step(m);
    if (!rc) {
        move_end(m);
        return;
    }
    m->active = false;
    move_broadcast(front->row);
    if (rc < 0 || m->rounds > 2 * REST_DOUBLINGS) {
        list_remove(&m->node);
        list_push_back(&front->row->moves, &m->node);
    }
    if (rc < 0)
        step_failed(m, rc);
}

static void worker_fiber(void *arg)
{
    struct shard *front = arg;
    while (!stops(front) && !list_empty(&front->row->moves)) {
        struct move *m = next_due(front);
        if (m)
            run(front, m);
        fiber_sleep(m ? MS : IDLE_MS * MS);
    }
    front->row->moving = false;
    mover_ends(front->row);
}

// ---- beginning and cancelling, with the row's `manage` held -----------------------------------------------------------------------
void move_cancel(struct part *p)
{
    if (p->move && p->move->active) {
        p->move->cancelled = true;
        move_broadcast(p->s->row);
    }
    FIBER_AWAIT(part_changed(p), UINT64_MAX, !p->move || !p->move->active);
    if (!p->move)
        return;
    sl_log(SL_INFO, "shard", "move cancelled partition=%s-%d to=%s", log_topic(p->log), p->key.partition,
           p->move->to->cfg.dir);
    discard(p->move);
}

static int move_begin(struct part *p, struct shard *to)
{
    struct shard *front = shard_front(to);
    struct move *m = must_calloc(1, sizeof(*m));
    *m = (struct move){.p = p, .from = p->s, .to = to};
    m->copy = log_move_new(p->log, &to->env, to->cfg.dir,
                           &(struct log_move_pace){pace_pay, pace_most, m, log_scrub_unreadable});
    list_init(&m->node);
    int rc = log_move_begin(m->copy);
    if (rc) {
        move_free(m);
        return rc;
    }
    p->move = m;
    list_push_back(&front->row->moves, &m->node);
    reactor_count(front->r, METRIC_DIR_MOVES, 1);
    sl_log(SL_INFO, "shard", "move started partition=%s-%d from=%s to=%s", log_topic(p->log),
           p->key.partition, p->s->cfg.dir, to->cfg.dir);
    if (!front->row->moving)
        spawn(front, worker_fiber, front);
    front->row->moving = true;
    return 0;
}

static bool has_space(const struct shard *to, const struct part *p)
{
    uint64_t total = 0, usable = 0;
    return io_space(to->cfg.dir, &total, &usable) || usable > log_size_bytes(p->log);
}

static int16_t request_one(struct shard *front, const struct shard_move_part *x)
{
    struct part *p = shard_find(front, &x->topic_id, x->partition);
    struct shard *to = shard_of_dir(front->row, x->dir);
    if (!p)
        return KERR_REPLICA_NOT_AVAILABLE;
    if (!to || !to->move_host || shard_failure(to) || shard_failure(p->s))
        return KERR_KAFKA_STORAGE_ERROR;
    if (p->move && p->move->to == to)
        return KERR_NONE;
    if (p->s != to && x->cordoned)
        return KERR_INVALID_REPLICA_ASSIGNMENT;
    int rc = p->s == to || has_space(to, p) ? 0 : -ENOSPC;
    if (!rc)
        move_cancel(p); // if the earlier move finishes instead, the partition moves on from its new directory
    if (!rc && p->s != to)
        rc = move_begin(p, to);
    if (rc)
        SL_LOG_EVERY(1000, SL_ERROR, "shard", "move refused partition=%s-%d to=%s error=%s",
                     log_topic(p->log), p->key.partition, to->cfg.dir, strerror(-rc));
    return rc ? KERR_KAFKA_STORAGE_ERROR : KERR_NONE;
}

struct request_run {
    struct shard *front;
    struct shard_move *q;
};

static void request_fiber(void *arg)
{
    struct request_run *x = arg;
    struct shard *front = x->front;
    for (uint32_t i = 0; i < x->q->n; i++) {
        fiber_lock(&front->row->manage);
        x->q->parts[i].error = request_one(front, &x->q->parts[i]);
        fiber_unlock(&front->row->manage);
    }
    shard_reply(front, x->q->from, SHARD_MOVE, x->q);
    mover_ends(front->row);
    free(x);
}

void move_request(struct shard *front, struct asker from, struct shard_move *q)
{
    struct request_run *x = must_calloc(1, sizeof(*x));
    q->from = from;
    *x = (struct request_run){front, q};
    spawn(front, request_fiber, x);
}

// ---- start and stop -----------------------------------------------------------------------------------------------------------
static bool is_own_future(void *arg, const struct io_dirent *e)
{
    const struct shard *s = arg;
    struct part_key key;
    return log_future_parse(e->name, &key.topic_id, &key.partition) &&
           shard_of(&key.topic_id, key.partition, s->cfg.shards) == s->cfg.shard;
}

// Handles one unfinished copy that the last run left in this directory: begins its move again, or deletes it if that does not apply.
static int resume_one(struct shard *s, const char *name)
{
    char path[SL_PATH_BYTES];
    struct part_key key;
    (void)log_future_parse(name, &key.topic_id, &key.partition);
    struct part *p = shard_find(s, &key.topic_id, key.partition);
    if (p && p->move && p->move->to == s)
        return 0;
    if (p && !p->move && p->s != s)
        return move_begin(p, s);
    snprintf(path, sizeof(path), "%s/%s", s->cfg.dir, name);
    return log_discard_copy(&s->env, path);
}

void move_resume(struct shard *s)
{
    struct sbuf names;
    if (!s->move_host)
        return;
    sbuf_init(&names);
    s->row->movers++;
    fiber_lock(&s->row->manage);
    int rc = fio_names(s->cfg.dir, is_own_future, s, &names);
    for (size_t at = 0; at < names.len && !rc; at += strlen(names.data + at) + 1)
        rc = resume_one(s, names.data + at);
    fiber_unlock(&s->row->manage);
    mover_ends(s->row);
    sbuf_free(&names);
    if (rc == -EIO && !s->env.failed)
        background_fail(s, "going on with moves", rc);
}

void move_forget(struct part *p)
{
    if (p->move)
        move_free(p->move);
}
