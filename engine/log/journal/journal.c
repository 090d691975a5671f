// The journal's writer: entries into the open group, self-clocking writes, completion in sequence. See
// journal.h.
#include "engine/log/journal/journal_private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/canary.h"
#include "engine/base/crc32c.h"
#include "engine/base/log.h"
#include "engine/base/path_sizes.h"

enum { SEAL_BYTES = JOURNAL_BLOCK + JOURNAL_HEADER }; // at most: a group's padding, and the next one's header

static void on_late(struct timer *t);
static void on_idle(struct timer *t);
static void on_again(struct timer *t);
static void on_notify(struct ready *w);

// ---- notices -------------------------------------------------------------------------------------------------------
void journal_room_maybe(struct journal *j)
{
    fiber_cond_broadcast(&j->changed);
    if (!j->stalled)
        return;
    j->room_due = true;
    ready_push(j->r, &j->notify);
}

static struct jfile *next_full(struct journal *j)
{
    struct jfile *best = NULL;
    for (uint32_t i = 0; i < j->files_n; i++) {
        struct jfile *f = &j->files[i];
        if (f->state == JF_USED && f != j->cur && !f->full_told && f->last_sequence <= j->durable &&
            (!best || f->generation < best->generation))
            best = f;
    }
    return best;
}

// Runs at step (3), so that the owner is never called from inside one of its own calls.
static void on_notify(struct ready *w)
{
    struct journal *j = SL_CONTAINER_OF(w, struct journal, notify);
    struct jfile *f;
    while (!j->failed && (f = next_full(j))) {
        f->full_told = true;
        j->owner.full(j->owner.ctx, f->generation);
    }
    if (j->room_due && !j->failed) {
        j->room_due = false;
        j->stalled = false;
        j->owner.room(j->owner.ctx);
    }
    fiber_cond_broadcast(&j->changed);
}

void journal_fail(struct journal *j, int err)
{
    if (j->failed)
        return;
    SL_ASSERT(err < 0);
    j->failed = err;
    list_foreach(n, &j->in_flight) // those that wait for space have no completion to come
    {
        const struct jgrp *g = list_entry(n, struct jgrp, node);
        if (g->write.waits)
            iosched_end(j->sched, &g->transfer);
    }
    sl_log(SL_ERROR, "journal", "write failed, the directory goes offline dir=%s shard=%u error=%s",
           j->cfg.dir, j->cfg.shard, strerror(-err));
    fiber_cond_broadcast(&j->changed);
    j->owner.failed(j->owner.ctx, err);
}

// ---- opening -------------------------------------------------------------------------------------------------------
static bool config_ok(const struct journal_config *c)
{
    return c->file_bytes % JOURNAL_BLOCK == 0 && c->first_file_bytes % JOURNAL_BLOCK == 0 &&
           c->file_bytes >= 8 * JOURNAL_BLOCK && c->first_file_bytes >= 8 * JOURNAL_BLOCK &&
           c->first_file_bytes <= c->file_bytes && c->file_bytes <= UINT32_MAX && c->files >= 3 &&
           c->files <= JOURNAL_FILES_MAX && c->slots <= JOURNAL_SLOTS_MAX && c->max_group > 0;
}

uint64_t journal_max_bytes(const struct journal_config *cfg)
{
    struct jfile f = {.bytes = cfg->file_bytes};
    uint64_t most = SL_MIN(cfg->file_bytes - jfile_reserve(&f), (uint64_t)JOURNAL_GROUP_MAX);
    return most - JOURNAL_HEADER - 3 * JOURNAL_ENTRY - JOURNAL_BLOCK;
}

uint64_t journal_most_bytes(void)
{
    struct journal_config c = {.file_bytes = UINT32_MAX / JOURNAL_BLOCK * JOURNAL_BLOCK};
    return journal_max_bytes(&c);
}

static void journal_init(struct journal *j, struct reactor *r, const struct journal_config *cfg,
                         const struct journal_owner *owner)
{
    j->r = r;
    j->cfg = *cfg;
    j->cfg.max_group = SL_MIN(cfg->max_group, (uint32_t)JOURNAL_GROUP_MAX);
    j->owner = *owner;
    j->files_n = cfg->files;
    iosched_init(&j->own_sched, r);
    j->sched = owner->sched ? owner->sched : &j->own_sched;
    j->keep_chunks = (SL_MAX(cfg->slots, 1u) + 1) * (j->cfg.max_group / JOURNAL_CHUNK + 2);
    list_init(&j->free_files);
    list_init(&j->held);
    list_init(&j->pending);
    list_init(&j->in_flight);
    list_init(&j->spare);
    fiber_cond_init(&j->changed);
    timer_init(&j->late, on_late);
    timer_init(&j->idle, on_idle);
    space_wait_init(&j->space, on_again);
    journal_mark_init(j);
    journal_erase_init(j);
    j->notify.run = on_notify;
    for (uint32_t i = 0; i < j->files_most; i++) {
        j->files[i] = (struct jfile){.state = JF_MISSING, .n = i, .f = -1};
        list_init(&j->files[i].node);
    }
}

static int first_file_open(struct journal *j)
{
    char path[SL_PATH_BYTES];
    journal_file_path(&j->cfg, 0, path, sizeof(path));
    struct io_stat st;
    int rc = fio_stat(path, &st);
    if (rc)
        return rc;
    if (st.size < j->cfg.first_file_bytes)
        return -EUCLEAN;
    io_file f = journal_file_open(path);
    if (f < 0)
        return f;
    struct jfile *first = &j->files[0];
    first->state = JF_USED;
    first->f = f;
    first->bytes = first->written = j->cfg.first_file_bytes;
    reactor_count(j->r, METRIC_JOURNAL_FILE_BYTES, first->bytes);
    first->generation = 1;
    j->cur = first;
    return 0;
}

struct journal *journal_open(struct reactor *r, const struct journal_config *cfg,
                             const struct journal_owner *owner, int *err)
{
    *err = -EINVAL;
    if (!config_ok(cfg))
        return NULL;
    *err = -ENOMEM;
    struct journal *j = calloc(1, sizeof(*j));
    if (!j)
        return NULL;
    j->files_most = SL_MIN(cfg->files + JOURNAL_ADDED_MAX, (uint32_t)JOURNAL_FILES_MAX);
    j->files = calloc(j->files_most, sizeof(*j->files));
    if (!j->files)
        goto err;
    journal_init(j, r, cfg, owner);
    *err = first_file_open(j);
    if (*err)
        goto err;
    j->open = group_get(j, 1);
    *err = j->open ? 0 : -ENOMEM;
    if (*err) {
        (void)fio_close(j->cur->f);
        goto err;
    }
    (void)journal_place(j);
    journal_prepare(j);
    return j;
err:
    free(j->files);
    free(j);
    return NULL;
}

// ---- adding --------------------------------------------------------------------------------------------------------
static bool open_fits(const struct journal *j, uint64_t need, bool reserve)
{
    const struct jgrp *g = j->open;
    return g->file &&
           jfile_fits(g->file, g->position, g->len + g->held + need, reserve ? jfile_reserve(g->file) : 0);
}

static bool fits_beside_booked(const struct journal *j, uint64_t need, bool reserve)
{
    const struct jgrp *g = j->open;
    return open_fits(j, need + j->booked, reserve) &&
           g->len + g->held + need + j->booked <= JOURNAL_GROUP_MAX;
}

static void use_booked(struct journal *j)
{
    if (j->booked)
        j->owner.use_booked(j->owner.ctx);
    SL_ASSERT(!j->booked);
}

// Before `need` bytes are taken without journal_room.
static void keep_booked(struct journal *j, uint64_t need)
{
    if (j->booked && !fits_beside_booked(j, need, false) && !SL_CANARY(DEFER_UNBOOKED))
        use_booked(j);
}

// A quarter of each file stays for the entries that are not deferred.
bool journal_book(struct journal *j, uint64_t bytes)
{
    if (j->failed || j->booked + bytes > j->cfg.file_bytes / 4 * 3 || !fits_beside_booked(j, bytes, true))
        return false;
    j->booked += bytes;
    return true;
}

void journal_unbook(struct journal *j, uint64_t bytes)
{
    SL_ASSERT(bytes <= j->booked);
    j->booked -= bytes;
}

void journal_seal(struct journal *j)
{
    keep_booked(j, SEAL_BYTES);
    journal_release_held(j);
    struct jgrp *g = j->open;
    struct jgrp *next = group_get(j, g->sequence + 1);
    if (!next) {
        journal_fail(j, -ENOMEM);
        return;
    }
    if (g->file) {
        SL_ASSERT(g->file == j->cur && g->position == j->cursor);
        j->cursor += group_padded(g->len);
    }
    list_push_back(&j->pending, &g->node);
    j->open = next;
    (void)journal_place(j);
}

// Moves the open group, or what comes after it, to a file where `need` more fits.
static bool room_by_rotation(struct journal *j, uint64_t need)
{
    struct jgrp *g = j->open;
    bool moves = !g->file || g->count == 0; // a group without a place goes there with all it has
    // One sealed group may wait behind those in flight; more would only pile up memory.
    if (!moves && !list_empty(&j->pending))
        return false;
    struct jfile *next = jfile_find_free(j, (moves ? g->len : JOURNAL_HEADER) + need, true);
    j->no_file = !next;
    if (!next && !j->preparing) // a short one that went back unused is never recycled
        journal_grow_one(j);
    if (!next)
        return false;
    if (!moves) {
        journal_seal(j);
        if (j->failed)
            return false;
        g = j->open;
    }
    jfile_rotate(j, next, g->sequence);
    g->file = j->cur;
    g->position = 0;
    return true;
}

void journal_leave_file(struct journal *j)
{
    if (journal_place(j) && jfile_find_free(j, j->open->len + j->booked, true))
        (void)room_by_rotation(j, j->booked);
}

static bool room_find(struct journal *j, uint64_t need)
{
    struct jgrp *g = j->open;
    if (j->booked && g->len + g->held + need + j->booked > JOURNAL_GROUP_MAX)
        use_booked(j);
    if (g->count > 0 && (g->len >= j->cfg.max_group || g->len + g->held + need > JOURNAL_GROUP_MAX))
        return false;
    if (JOURNAL_HEADER + need > JOURNAL_GROUP_MAX || !journal_place(j))
        return false;
    uint64_t space = need + (SL_CANARY(DEFER_UNBOOKED) ? 0 : j->booked);
    bool leaves = g->count == 0 && jfile_worth_leaving(j, JOURNAL_HEADER + space);
    if ((leaves || !open_fits(j, space, true)) && !room_by_rotation(j, space)) {
        if (j->no_file && !SL_CANARY(DEFER_UNBOOKED)) // one may be free that is too small for both
            use_booked(j);
        return false;
    }
    j->starved = !group_reserve(j, j->open, need);
    return !j->starved;
}

bool journal_room(struct journal *j, uint32_t bytes)
{
    if (j->failed)
        return false;
    uint64_t need = journal_entry_need(JOURNAL_BLOCK) + journal_entry_need(0) + journal_entry_need(bytes);
    if (!journal_short_since(j) && room_find(j, need))
        return true;
    if (!j->stalled && !j->failed) {
        j->stalled = true;
        j->stats.stalls++;
    }
    return false;
}

// Finds a place for a reserved entry, or leaves the open group without one until a file is free.
static void reserve_place(struct journal *j, uint64_t need)
{
    keep_booked(j, need);
    if (open_fits(j, need, false))
        return;
    struct jgrp *g = j->open;
    uint64_t most = SL_MIN(j->cfg.first_file_bytes, j->cfg.file_bytes) / 2;
    SL_ASSERT(JOURNAL_HEADER + need <= most);
    if (g->count == 0)
        g->file = NULL;
    else if (g->file || g->len + need > most)
        journal_seal(j);
    if (j->failed)
        return;
    // The next one may have been placed where too little is left.
    if (!open_fits(j, need, false) && j->open->count == 0)
        j->open->file = NULL;
}

static uint32_t payload_crc(const struct iovec *payload, uint32_t n)
{
    uint32_t crc = 0;
    for (uint32_t i = 0; i < n; i++)
        crc = crc32c(crc, payload[i].iov_base, payload[i].iov_len);
    return crc;
}

void journal_put(struct journal *j, const struct jentry *entry, const struct iovec *payload, uint32_t n)
{
    struct jentry e = *entry;
    if (e.type == JE_CUT || (e.type == JE_FENCE && e.base_offset == INT64_MAX))
        e.reset = ++j->resets;
    if (e.type != JE_BATCH) {
        SL_ASSERT(e.bytes == 0 || (e.flags & JE_INLINE));
        e.crc = e.bytes ? payload_crc(payload, n) : 0;
    } else if (e.flags & JE_EDGES) {
        e.edges_crc = payload_crc(payload, n);
    }
    if (!group_append(j, j->open, &e, payload, n)) {
        journal_fail(j, -ENOMEM);
        return;
    }
    j->stats.entries++;
    uint64_t inl = jentry_payload_len(&e);
    j->stats.inline_bytes += inl;
    if (e.type == JE_BATCH) {
        j->open->records += e.background ? 0 : e.bytes;
        j->arrived += e.background ? 0 : e.bytes;
        j->stats.direct_bytes += e.bytes - inl;
        reactor_count(j->r, METRIC_JOURNAL_INLINE_BYTES, inl);
        reactor_count(j->r, METRIC_JOURNAL_DIRECT_BYTES, e.bytes - inl);
    }
}

uint64_t journal_add(struct journal *j, const struct jentry *e, const struct iovec *payload, uint32_t n)
{
    SL_ASSERT(e->type >= JE_BATCH && e->type <= (j->cfg.clustered ? JE_WATERMARK : JE_CUT));
    bool is_reserved = e->type == JE_FENCE || e->type == JE_CONFIRMED || e->type == JE_EPOCH;
    // These come with batches, and mean the same before or behind one that is held.
    bool incidental = e->type == JE_PREFIX || e->type == JE_CONFIRMED || e->type == JE_WATERMARK;
    uint64_t need = journal_entry_need(jentry_payload_len(e));
    if (e->type != JE_BATCH && !incidental)
        journal_release_held(j);
    if (is_reserved && !j->failed)
        reserve_place(j, need);
    if (j->failed)
        return j->open->sequence;
    SL_ASSERT(is_reserved || open_fits(j, need, false));
    journal_put(j, e, payload, n);
    if (j->failed)
        return j->open->sequence;
    j->open->urgent |= e->type == JE_BATCH ? !e->patient : !incidental;
    if (!incidental)
        j->open->slack_ns = SL_MIN(j->open->slack_ns, e->slack_ns);
    // A group of reserved entries without a place gets one as soon as it can.
    if (!j->open->file)
        (void)journal_place(j);
    return j->open->sequence;
}

uint64_t journal_open_generation(const struct journal *j)
{
    return j->open->file ? j->open->file->generation : j->cur->generation;
}

uint32_t journal_resets(const struct journal *j)
{
    return j->resets;
}

uint64_t journal_open_sequence(const struct journal *j)
{
    return j->open->sequence;
}

uint64_t journal_durable_sequence(const struct journal *j)
{
    return j->durable;
}

uint64_t journal_started_ns(const struct journal *j)
{
    return j->last_started_ns;
}

uint32_t journal_write_flags(const struct journal *j)
{
    bool busy = policy_write_may_block(j->last_started_ns, j->last_done_ns, reactor_now(j->r));
    return IO_WRITE_DSYNC | (busy ? IO_WRITE_BUSY : 0);
}

const struct journal_stats *journal_get_stats(const struct journal *j)
{
    return &j->stats;
}

// ---- writing -------------------------------------------------------------------------------------------------------
static uint32_t slots(const struct journal *j)
{
    return j->cfg.slots ? j->cfg.slots : disk_commit_overlap(j->sched->disk);
}

static uint64_t overlap_gap(const struct journal *j)
{
    return j->cfg.late_us ? j->cfg.late_us * 1000ull : disk_round_trip(j->sched->disk) / slots(j);
}

// From when the open group may start, if it has a slot. Small groups that start together would also end together, so those in
// flight are spread over a round trip.
static uint64_t open_starts_at(const struct journal *j)
{
    const struct jgrp *g = j->open;
    uint64_t gap = 0;
    if (!g->urgent && g->len < POLICY_SMALL_COMMIT)
        gap = j->cfg.interval_us * 1000ull;
    if (j->in_flight_n && g->len < j->cfg.large_group)
        gap = SL_MAX(gap, overlap_gap(j));
    if (g->slack_ns != UINT32_MAX && g->len + g->held < j->cfg.max_group && !j->stalled)
        gap = SL_MAX(gap, (uint64_t)g->slack_ns);
    return gap ? j->newest_ns + gap : 0;
}

uint64_t journal_busy_for(const struct journal *j)
{
    if (j->in_flight_n >= slots(j))
        return UINT64_MAX;
    uint64_t at = j->in_flight_n ? j->newest_ns + overlap_gap(j) : 0, now = reactor_now(j->r);
    return at > now ? at - now : 0;
}

static bool start_next(struct journal *j)
{
    if (j->failed || j->closing || j->in_flight_n >= slots(j))
        return false;
    (void)journal_place(j);
    if (list_empty(&j->pending)) {
        if (j->open->count == 0 || !j->open->file || open_starts_at(j) > reactor_now(j->r))
            return false;
        journal_seal(j);
        if (j->failed)
            return false;
    }
    struct jgrp *g = list_entry(list_first(&j->pending), struct jgrp, node);
    if (!g->file)
        return false;
    list_remove(&g->node);
    return group_start(j, g);
}

// Nobody else may call when the open group's time comes.
static void late_arm(struct journal *j)
{
    bool waits = j->open->count > 0 && j->open->file && list_empty(&j->pending);
    if (!j->failed && !j->closing && waits && j->in_flight_n < slots(j))
        timer_set(j->r, &j->late, open_starts_at(j));
    else if (j->late.armed)
        timer_cancel(j->r, &j->late);
}

bool journal_flush(struct journal *j)
{
    bool started = false;
    if (SL_CANARY(CACHING_NOT_SUBMITTED) && reactor_now(j->r) < j->last_done_ns + 3000000000ull)
        return false;
    if (SL_CANARY(LAZY_GROUP) && !j->open->urgent && list_empty(&j->pending))
        return false;
    while (start_next(j))
        started = true;
    if (started)
        journal_room_maybe(j); // the open group is empty again
    late_arm(j);
    return started;
}

static void on_late(struct timer *t)
{
    (void)journal_flush(SL_CONTAINER_OF(t, struct journal, late));
}

static bool is_idle(const struct journal *j)
{
    return j->in_flight_n == 0 && j->open->count == 0 && list_empty(&j->pending);
}

static void idle_arm(struct journal *j)
{
    if (is_idle(j) && !j->last_closing && !j->closing && !j->idle.armed)
        timer_set(j->r, &j->idle, j->last_done_ns + JOURNAL_IDLE_MS * 1000000ull);
}

void journal_touch(struct journal *j)
{
    j->last_closing = false;
    idle_arm(j);
}

// Writes the closing header: an empty group, whose durable-through covers the last acknowledged one.
static void on_idle(struct timer *t)
{
    struct journal *j = SL_CONTAINER_OF(t, struct journal, idle);
    keep_booked(j, SEAL_BYTES);
    if (j->failed || j->closing || j->last_closing || !is_idle(j))
        return;
    if (reactor_now(j->r) < j->last_done_ns + JOURNAL_IDLE_MS * 1000000ull) {
        idle_arm(j);
        return;
    }
    if (!open_fits(j, 0, false)) {
        struct jfile *next = jfile_find_free(j, JOURNAL_HEADER, false);
        if (!next)
            return; // every file waits for a checkpoint: the next group will be the successor
        jfile_rotate(j, next, j->open->sequence);
        j->open->file = j->cur;
        j->open->position = 0;
    }
    j->open->flags |= JGROUP_CLOSING;
    journal_seal(j);
    if (!j->failed)
        (void)start_next(j);
}

// ---- completion ----------------------------------------------------------------------------------------------------
static void group_count(struct journal *j, const struct jgrp *g)
{
    struct metrics *m = reactor_metrics(j->r);
    if (!m)
        return;
    metric_add(m, METRIC_COMMIT_GROUPS, 1);
    metric_add(m, METRIC_JOURNAL_BYTES, g->length);
    metric_observe(m, METRIC_COMMIT_GROUP_BYTES, g->length);
    metric_observe(m, METRIC_COMMIT_GROUP_ENTRIES, g->count);
    metric_observe(m, METRIC_COMMIT_NS, io_now_ns(reactor_io(j->r)) - g->started_ns);
}

static void complete_in_sequence(struct journal *j)
{
    uint64_t before = j->durable;
    struct list_node *n;
    while ((n = list_first(&j->in_flight)) && list_entry(n, struct jgrp, node)->written) {
        struct jgrp *g = list_entry(n, struct jgrp, node);
        SL_ASSERT(g->sequence == j->durable + 1);
        list_remove(n);
        j->in_flight_n--;
        j->durable = g->sequence;
        j->last_started_ns = g->started_ns;
        group_count(j, g);
        journal_mark_durable(j, g);
        group_put(j, g);
    }
    if (j->durable == before)
        return;
    j->last_done_ns = reactor_now(j->r);
    idle_arm(j);
    if (next_full(j))
        ready_push(j->r, &j->notify);
    if (j->starved)
        journal_room_maybe(j);
    fiber_cond_broadcast(&j->changed);
    j->owner.durable(j->owner.ctx, j->durable);
}

static void on_again(struct timer *t)
{
    struct journal *j = SL_CONTAINER_OF(t, struct journal, space.again);
    struct whole_write *w;
    if (space_wait_is_over(&j->space, j->r, j->ending))
        journal_fail(j, j->space.error);
    while (!j->failed && (w = space_wait_next(&j->space)))
        group_write(j, SL_CONTAINER_OF(w, struct jgrp, write));
}

uint64_t journal_short_since(const struct journal *j)
{
    return space_wait_since(&j->space);
}

int journal_short_error(const struct journal *j)
{
    return journal_short_since(j) ? j->space.error : 0;
}

void journal_expect_end(struct journal *j)
{
    j->ending = true;
}

void journal_write_done(struct io_op *op, int32_t res)
{
    struct jgrp *g = SL_CONTAINER_OF(op, struct jgrp, op);
    struct journal *j = g->j;
    int rc = whole_write_advance(&g->write, g->length, res);
    if (rc != -EAGAIN && io_is_shortage(rc) && !j->failed && !SL_CANARY(SHORT_JOURNAL_FAILS)) {
        SL_LOG_EVERY(10000, SL_ERROR, "journal", "a write waits: %s dir=%s shard=%u", strerror(-rc),
                     j->cfg.dir, j->cfg.shard);
        space_wait_add(&j->space, j->r, &g->write, g->sequence, rc);
        return;
    }
    if (rc == -EAGAIN && !j->failed) {
        group_write(j, g);
        return;
    }
    disk_count_group(j->sched->disk, g->length, g->records, j->arrived);
    j->arrived = 0;
    iosched_end(j->sched, &g->transfer);
    bool was_short = space_wait_remove(&g->write);
    if (rc == 0 && !j->failed) {
        g->written = true;
        if (was_short && !journal_short_since(j))
            journal_room_maybe(j);
        if (SL_CANARY(OUT_OF_SEQUENCE))
            j->owner.durable(j->owner.ctx, g->sequence);
        complete_in_sequence(j);
        return;
    }
    // Offline: nothing counts any more, not even what was written whole.
    list_remove(&g->node);
    j->in_flight_n--;
    group_put(j, g);
    fiber_cond_broadcast(&j->changed);
    if (rc != 0 && rc != -EAGAIN)
        journal_fail(j, rc);
}

// ---- closing -------------------------------------------------------------------------------------------------------
// The last group that has entries and a place: groups without one wait for a file to be recycled, and what recycles it may
// be waiting here.
static uint64_t last_placed(struct journal *j)
{
    (void)journal_place(j);
    list_foreach(n, &j->pending)
    {
        const struct jgrp *g = list_entry(n, struct jgrp, node);
        if (!g->file)
            return g->sequence - 1;
    }
    return j->open->count > 0 && j->open->file ? j->open->sequence : j->open->sequence - 1;
}

int journal_drain(struct journal *j)
{
    uint64_t target = last_placed(j);
    if (j->open->sequence == target) {
        j->open->urgent = true;
        j->open->slack_ns = 0;
    }
    while (!j->failed && j->durable < target) {
        (void)journal_flush(j);
        if (!j->failed && j->durable < target)
            fiber_cond_wait(&j->changed, UINT64_MAX);
    }
    return j->failed;
}

// Groups that were written whole but wait behind a failed one have no completion to come; nor have those that waited for space.
static bool writes_out(const struct journal *j)
{
    list_foreach(n, &j->in_flight)
    {
        const struct jgrp *g = list_entry(n, struct jgrp, node);
        if (!g->written && !g->write.waits)
            return true;
    }
    return false;
}

int journal_close(struct journal *j)
{
    int rc = journal_drain(j);
    if (rc == 0 && (j->open->count > 0 || !list_empty(&j->pending)))
        rc = -ENOSPC;
    j->closing = true;
    timer_cancel(j->r, &j->late);
    timer_cancel(j->r, &j->idle);
    timer_cancel(j->r, &j->space.again);
    timer_cancel(j->r, &j->marker.timer);
    timer_cancel(j->r, &j->eraser.timer);
    while (writes_out(j) || j->preparing || j->marker.writing)
        fiber_cond_wait(&j->changed, UINT64_MAX);
    while (j->notify.queued)
        fiber_yield();
    for (uint32_t i = 0; i < j->files_n; i++) {
        if (j->files[i].f < 0)
            continue;
        int rc2 = fio_close(j->files[i].f);
        j->files[i].f = -1;
        rc = rc ? rc : rc2;
    }
    return rc;
}

static void groups_destroy(struct list_node *head)
{
    struct list_node *n;
    while ((n = list_pop_front(head)))
        group_destroy(list_entry(n, struct jgrp, node));
}

void journal_destroy(struct journal *j)
{
    if (!j)
        return;
    j->failed = -ECANCELED;
    journal_release_held(j);
    groups_destroy(&j->pending);
    groups_destroy(&j->in_flight);
    groups_destroy(&j->spare);
    group_destroy(j->open);
    chunk_free_all(j);
    fiber_cond_destroy(&j->changed);
    free(j->files);
    free(j);
}
