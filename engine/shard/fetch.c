// Fetch on a shard: reads each part in turn within the request's budget, from memory or from disk, and replies with
// references to extents. It does not wait for records: what is missing leaves a watch (watch.c), which may come back here for
// its push when it fired.
//
// A fetch pins at most a quarter of the room in the read cache. When that, its window or its time is spent, it replies with what
// it has, and the next one begins where it stopped (fetch_cursor.h). It waits for memory only if it has found no records at all.
//
// Consumers at the tail would take a response for every commit, and use up any CPU that there is. So beyond a sustained rate of small
// responses, each one says until when its consumer's next request is delayed: for sluice.coalesce.us at most.
#include "engine/log/old_end.h"
#include "engine/log/segment/cache.h"
#include "engine/shard/fetch/fetch_cursor.h"
#include "engine/shard/fetch/pins.h"
#include "engine/shard/shard_private.h"
#include "engine/shard/replication/damage_probe.h"

#include <errno.h>
#include <stdlib.h>

// Parts after which a fetch asks whether its turn is spent.
enum { PARTS_A_LOOK = 32 };
// The sustained rate, in small responses for each sluice.coalesce.us: by default 10,000 a second, which take about a sixth of a core.
enum { RESPONSE_RATE = 10, RESPONSE_BURST = 256 };
#define NO_PART UINT32_MAX
// After so long, a fetch that has records starts no further read from disk.
static const uint64_t DISK_NS = 500ull * 1000 * 1000;

struct pin {
    struct log_piece *pieces;
    uint32_t n;
    struct aborted_txn *aborted;
    struct sl_uuid topic_id;
    int32_t partition;
    uint32_t bytes, sent; // that were read; shard_fetch_part.sent
};
// What a reply holds on to until SHARD_SETTLE.
struct shard_pins {
    uint32_t n;
    bool follower;
    struct pin pins[];
};

struct fetch_run {
    struct shard *s;
    struct shard_fetch *f;
    struct watch *w; // whose request it is; NULL: that of a message
    enum shard_read_pass pass;
    uint32_t first, visited; // the part at which the pass began, and how many it has been through
    uint32_t at;
    uint32_t left;   // of the request's budget
    uint32_t bytes;  // that this run has read
    uint64_t pinned; // bytes of read caches
    uint64_t began;
    bool min_one;
    bool own_limit;            // `left` began below the client's limit
    bool budget_spent;         // a batch did not fit `left`, so no disk is read any more
    bool cut_short;            // a part was skipped for the shard's own reasons
    uint32_t served, unserved; // the last part that got records, and the first that was skipped; or NO_PART
    uint32_t short_dirs;       // bits: log directories whose read cache had no memory
    struct cache *short_cache; // the last one that had no memory
    struct cache_ticket ticket;
    struct part *part; // that is being read
    struct log_read rd;
    struct ready again; // when the turn was spent
};

// What was read is not always sent: the fetch may go on waiting, exceed its limit, or be throttled.
static void pin_account(struct shard *s, const struct pin *pin, bool follower)
{
    uint32_t bytes = follower ? pin->bytes - SL_MIN(pin->sent, pin->bytes) : pin->sent;
    struct part *p = bytes && !s->stopping ? shard_find(s, &pin->topic_id, pin->partition) : NULL;
    if (p && !follower)
        p->use.bytes_out += bytes;
    else if (p && p->replica)
        leader_on_unsent(p, bytes);
}

void fetch_release(struct shard *s, struct shard_pins *pins)
{
    for (uint32_t i = 0; i < pins->n; i++) {
        pin_account(s, &pins->pins[i], pins->follower);
        pins_uncount(s, pins->pins[i].pieces, pins->pins[i].n);
        log_pieces_free(&s->env, pins->pins[i].pieces, pins->pins[i].n); // of whichever directory
        if (pins->pins[i].aborted) // free(NULL) takes jemalloc's slow path
            free(pins->pins[i].aborted);
    }
    free(pins);
}

static void pins_add(struct fetch_run *run, struct shard_fetch_part *fp, const struct pin *pin)
{
    struct shard_fetch *f = run->f;
    if (!f->pins) {
        f->pins = malloc(sizeof(*f->pins) + shard_fetch_visits(f) * sizeof(f->pins->pins[0]));
        if (!f->pins)
            sl_panic("shard %u: out of memory for a fetch", run->s->cfg.shard);
        f->pins->n = 0;
        f->pins->follower = f->who.follower;
    }
    fp->sent = &f->pins->pins[f->pins->n].sent;
    f->pins->pins[f->pins->n++] = *pin;
    f->scarce |= pins_count(run->part->s, pin->pieces, pin->n);
}

// The offset behind its records. Walks over their batches.
static int64_t part_end(const struct shard_fetch_part *fp)
{
    struct log_read rd = {.offset = fp->fetch_offset,
                          .pieces = (struct log_piece *)fp->pieces,
                          .pieces_n = fp->pieces_n,
                          .bytes = fp->bytes};
    return fp->bytes ? log_read_end(&rd) : fp->fetch_offset;
}

// Only for a fetch that might wait. A throttled follower's part has no bytes, and is not skipped.
static bool has_backlog(const struct shard_fetch *f)
{
    for (uint32_t i = 0; (i = shard_fetch_next(f, i)) < f->n; i++) {
        const struct shard_fetch_part *fp = &f->parts[i];
        int64_t end = f->who.follower     ? fp->log_end
                      : f->read_committed ? fp->last_stable
                                          : fp->high_watermark;
        if (fp->skipped || (fp->bytes && part_end(fp) < end))
            return true;
    }
    return false;
}

// Whether the fetch has been here before. It is counted and reported once.
static bool is_continued(const struct fetch_run *run)
{
    return run->pass >= SHARD_READ_DISK;
}

// Counts a small response to a consumer. Those that are delayed come back together, so that one turn serves them all.
static uint64_t pace(struct shard *s, struct shard_fetch *f)
{
    struct shard_row *row = s->row;
    uint64_t now = reactor_now(s->r), each = s->cfg.coalesce_ns / RESPONSE_RATE;
    if (!f->total || f->total >= FETCH_SMALL_BYTES || f->who.follower)
        return 0;
    row->paced_until = SL_MAX(row->paced_until, now - SL_MIN(now, RESPONSE_BURST * each)) + each;
    row->paced_until = SL_MIN(row->paced_until, now + s->cfg.coalesce_ns);
    if (row->paced_until <= now || !f->push || f->watch_bytes != 1 || shard_fetch_is_due(f, f->total) ||
        has_backlog(f))
        return 0;
    f->advance = 0;
    for (uint32_t i = 0; (i = shard_fetch_next(f, i)) < f->n; i++)
        f->advance += (uint64_t)(part_end(&f->parts[i]) - f->parts[i].fetch_offset);
    if (row->delayed_until <= now)
        row->delayed_until = now + s->cfg.coalesce_ns;
    return row->delayed_until;
}

static void fetch_reply(struct fetch_run *run)
{
    struct shard *s = run->s;
    struct shard_fetch *f = run->f;
    cache_ticket_end(&run->ticket);
    reactor_count(s->r, METRIC_FETCH_STORAGE_VISITS, shard_fetch_visits(f));
    if (!run->w && !f->track_key && run->cut_short && run->bytes)
        fetch_cursor_set(s, f, run->served, run->unserved);
    else if (!run->w && !run->cut_short)
        fetch_cursor_drop(s, f);
    if (!f->backlog && f->total < f->min_bytes)
        f->backlog = has_backlog(f);
    f->watched = f->watch_key && !shard_fetch_is_due(f, f->total) && f->total < f->watch_bytes;
    f->not_before = f->watch_key && !f->watched ? pace(s, f) : 0;
    if (run->w ||
        (f->changes && !watch_may_resume(f))) // else a fetch without a key leaves its watch as it is
        f->changes = NULL;
    if (!run->w && (f->watch_key || f->track_key))
        watch_replace(s, f);
    if (run->w)
        watch_read_done(s, run->w);
    else
        shard_reply(s, f->from, SHARD_FETCH, f);
    free(run);
}

// KIP-595: a fetcher whose last epoch ended earlier here is told where.
static void part_diverging(struct part *p, struct shard_fetch_part *fp)
{
    if (fp->last_fetched_epoch < 0)
        return;
    if (!shard_knows_epoch(p, fp->last_fetched_epoch)) {
        fp->error = KERR_NOT_LEADER_OR_FOLLOWER;
        return;
    }
    struct log_ends ends;
    log_get_ends(p->log, &ends);
    struct epoch_end e =
        epoch_cache_end_offset(log_epochs(p->log), fp->last_fetched_epoch, ends.appended_end);
    if (e.epoch < 0) {
        fp->error = KERR_OFFSET_OUT_OF_RANGE;
    } else if (e.epoch < fp->last_fetched_epoch || e.end_offset < fp->fetch_offset) {
        fp->diverging = true;
        fp->diverging_epoch = e.epoch;
        fp->diverging_end = e.end_offset;
    }
}

// What a replica of several adds to a fetch that lies within its log. A watch repeats its request: that reports nothing.
static void part_of_replica(const struct fetch_run *run, struct part *p, struct shard_fetch_part *fp,
                            struct log_ends *e)
{
    const struct shard_reader *who = &run->f->who;
    fp->under_min_isr = p->replica->lead.too_few;
    if (!who->follower) {
        const struct replica *x = p->replica;
        bool back = x->role == REPLICA_FOLLOWS && x->redirects && who->rack;
        fp->preferred = back ? x->redirect_to : leader_prefer(p, who->rack, fp->fetch_offset);
        fp->urgent = fp->preferred >= 0;
        return;
    }
    if (!run->w && !is_continued(run)) {
        leader_on_fetch(p, who, fp);
        fp->parked = leader_park(p, run->f, fp);
    }
    log_get_ends(p->log, e);
    fp->high_watermark = e->high_watermark;
    fp->last_stable = e->last_stable;
    fp->urgent = e->log_start > fp->told_start;
}

// The controller asks where an epoch ends, while the partition has no leader (meta/control/log_survey.h). That offset always diverges.
static bool is_surveyed(const struct fetch_run *run, const struct part *p, const struct shard_fetch_part *fp)
{
    return fp->fetch_offset == INT64_MAX && fp->last_fetched_epoch >= 0 && run->f->who.any_replica && p &&
           p->replica && p->replica->role == REPLICA_RESTS && !part_truncates(p);
}

// A missing segment may have had the abort marker of any record before it.
static bool may_lack_aborts(const struct log *l, int64_t offset)
{
    for (const struct segment *s = log_doubted_segment(l, -1); s; s = log_doubted_segment(l, s->base_offset))
        if (s->damage.lacks_end && (offset < s->base_offset || log_segment_at(l, offset) == s))
            return true;
    return log_lacks_aborts(l);
}

static int16_t part_check(const struct fetch_run *run, const struct part *p,
                          const struct shard_fetch_part *fp)
{
    const struct shard_reader *who = &run->f->who;
    if (p && shard_failure(p->s))
        return KERR_KAFKA_STORAGE_ERROR;
    if (is_surveyed(run, p, fp))
        return KERR_NONE;
    int16_t error = shard_check_serves(run->s, p, fp->current_leader_epoch, who->any_replica);
    if (!error && p && p->damage && run->f->read_committed && !who->follower &&
        may_lack_aborts(p->log, fp->fetch_offset))
        return KERR_KAFKA_STORAGE_ERROR;
    return error || !who->follower ? error : leader_check_follower(p, who, fp->current_leader_epoch);
}

// Offsets from there on are not for this reader now.
static int64_t part_limit(const struct shard_fetch *f, const struct part *p, const struct log_ends *e)
{
    if (f->who.follower && leader_holds_back(p, &f->who))
        return 0;
    if (f->who.follower)
        return SL_CANARY(SERVE_DURABLE_ONLY) ? e->durable_end : e->appended_end;
    if (f->to_end || f->who.broker == SHARD_REPAIR_READER)
        return SL_MAX(e->durable_end, e->high_watermark);
    return f->read_committed ? e->last_stable : e->high_watermark;
}

// A consumer that has moved to a mirror may be ahead of it. If it were out of range, it would reset its position and skip records.
// So would one that has read records which were lost since.
static bool is_in_range(const struct shard_fetch *f, const struct part *p, const struct log_ends *e,
                        int64_t offset)
{
    if (offset <= e->appended_end)
        return offset >= e->log_start;
    if (offset <= old_end_ahead(p->log))
        return true;
    return log_get_config(p->log)->mirror && !f->who.follower && !SL_CANARY(MIRROR_AHEAD_OUT_OF_RANGE);
}

static struct part *part_prepare(const struct fetch_run *run, struct shard_fetch_part *fp, struct log_ends *e)
{
    fp->bytes = fp->pieces_n = fp->aborted_n = 0;
    fp->next_offset = fp->fetch_offset;
    fp->pieces = NULL;
    fp->aborted = NULL;
    fp->high_watermark = fp->last_stable = fp->log_start = -1;
    fp->leader_epoch = -1;
    fp->log_end = fp->preferred = -1;
    fp->on_disk = fp->skipped = fp->limited = false;
    fp->downloading = fp->diverging = fp->urgent = fp->under_min_isr = fp->parked = false;
    struct part *p = run->w ? watch_part(run->s, &run->w->nodes[run->at], fp)
                            : shard_find(run->s, &fp->topic_id, fp->partition);
    fp->error = part_check(run, p, fp);
    if (!p)
        return NULL;
    log_get_ends(p->log, e);
    fp->leader_epoch = e->leader_epoch;
    fp->arrivals = tier_arrivals(p->log);
    if (fp->error)
        return NULL;
    fp->high_watermark = e->high_watermark;
    fp->last_stable = e->last_stable;
    fp->log_start = e->log_start;
    fp->log_end = run->f->to_end || run->f->who.follower ? e->appended_end : e->durable_end;
    if (!p->replica || (p->replica->role == REPLICA_LEADS && fp->fetch_offset >= e->log_start) ||
        is_surveyed(run, p, fp))
        part_diverging(p, fp);
    if (!fp->error && !fp->diverging && !is_in_range(run->f, p, e, fp->fetch_offset)) {
        fp->error = KERR_OFFSET_OUT_OF_RANGE;
        fp->high_watermark = fp->last_stable = -1;
    }
    if (run->f->who.follower && !fp->error && !fp->diverging && fp->fetch_offset < e->local_start &&
        !tier_serves_followers(p->log)) {
        fp->error = KERR_OFFSET_MOVED_TO_TIERED_STORAGE;
        fp->last_stable = -1;
    }
    if (p->replica && !fp->error && (!fp->diverging || (SL_CANARY(COUNT_DIVERGING) && run->f->who.follower)))
        part_of_replica(run, p, fp, e);
    return fp->error || fp->diverging || fp->preferred >= 0 ? NULL : p;
}

// Its first offset was deleted while it was read: the response says where the log starts now.
static void part_went(struct shard *s, struct shard_fetch_part *fp)
{
    struct part *p = shard_find(s, &fp->topic_id, fp->partition);
    struct log_ends e;
    if (p) {
        log_get_ends(p->log, &e);
        fp->log_start = e.log_start;
    }
    if (p && fp->fetch_offset >= e.log_start && fp->fetch_offset < e.local_start) {
        fp->arrivals--; // it has only left the disk: the watch fires, and the next read finds it in the store
        return;
    }
    fp->error = p ? KERR_OFFSET_OUT_OF_RANGE : KERR_UNKNOWN_TOPIC_OR_PARTITION;
    fp->high_watermark = fp->last_stable = -1;
}

// Without an error the client would come again for ever.
static void part_too_large(const struct part *p, struct shard_fetch_part *fp)
{
    fp->error = KERR_UNKNOWN_SERVER_ERROR;
    SL_LOG_EVERY(
        10000, SL_ERROR, "shard",
        "%s-%d: the batch with offset %lld is too large to be read: sluice.pool.bytes does not allow it",
        log_topic(p->log), log_partition(p->log), (long long)fp->fetch_offset);
}

// The part has records and gets none. `own`: not because of a limit of the client's.
static void part_skip(struct fetch_run *run, struct shard_fetch_part *fp, bool own)
{
    fp->skipped = true;
    run->cut_short |= own;
    if (run->unserved == NO_PART)
        run->unserved = run->at;
}

static void part_without_memory(struct fetch_run *run, struct shard_fetch_part *fp)
{
    run->short_cache = run->part->s->env.cache;
    run->short_dirs |= 1u << run->part->s->cfg.dir_no;
    part_skip(run, fp, true);
}

static void part_on_disk(struct fetch_run *run, struct shard_fetch_part *fp)
{
    if (run->pass != SHARD_READ_MEMORY) {
        part_skip(run, fp, run->own_limit || !run->budget_spent);
        return;
    }
    uint64_t window = SL_MIN(run->part->s->env.cache->limit / 4, (uint64_t)run->s->cfg.fetch_window);
    fp->on_disk = true;
    run->f->disk_bytes = SL_MAX(run->f->disk_bytes, (uint32_t)window);
}

// Its next batch exceeds the rest of the budget, or its own limit. To look for a smaller one would cost a read for each part.
static void part_does_not_fit(struct fetch_run *run, struct shard_fetch_part *fp)
{
    bool spent = (int64_t)run->rd.max_bytes < fp->max_bytes;
    fp->skipped = true;
    run->budget_spent |= spent;
    if (spent || run->min_one) // else beginning with it would not help
        part_skip(run, fp, spent && run->own_limit);
}

static void part_count(struct fetch_run *run, struct shard_fetch_part *fp)
{
    const struct log_read *rd = &run->rd;
    run->f->total += rd->bytes;
    run->bytes += rd->bytes;
    run->left -= SL_MIN(rd->bytes, run->left);
    if (rd->bytes > rd->max_bytes && run->first) // KIP-74: no part before it in the request may have records
        run->left = 0;
    run->served = run->at;
    fp->limited = (int64_t)rd->max_bytes < fp->max_bytes && rd->bytes > run->left;
    for (uint32_t i = 0; i < rd->pieces_n && rd->pieces[i].ext->cache; i++) // the tail's come last
        run->pinned += rd->pieces[i].ext->cap;
}

// `remote`: the aborted transactions of records that came from the store; NULL: they are local ones.
static void fetch_part_done(struct fetch_run *run, struct shard_fetch_part *fp, const struct pin *remote)
{
    struct log_read *rd = &run->rd;
    if (rd->err == -ERANGE)
        part_went(run->s, fp);
    else if (rd->err == -ENOMEM)
        part_without_memory(run, fp);
    else if (rd->err == -EAGAIN && rd->memory_only)
        part_on_disk(run, fp);
    else if (rd->err == -E2BIG)
        part_too_large(run->part, fp);
    else if (rd->err == -EBADMSG &&
             damage_is_final(run->part, rd->offset)) // clients would retry a storage error in silence
        fp->error = KERR_CORRUPT_MESSAGE;
    else if (rd->err || shard_failure(run->part->s))
        fp->error = KERR_KAFKA_STORAGE_ERROR;
    else if (!rd->bytes && !rd->min_one)
        part_does_not_fit(run, fp);
    run->part->use.fetches_failed += fp->error == KERR_UNKNOWN_SERVER_ERROR;
    if (!remote && rd->err == -EBADMSG)
        fp->next_offset = damage_end(run->part, rd->offset);
    if (!remote && rd->err == -EBADMSG && run->f->who.follower && fp->max_bytes == DAMAGE_PROBE_BYTES)
        damage_on_failed_probe(run->part, rd->offset);
    else if (!remote && rd->err == -EBADMSG && run->f->who.broker != SHARD_REPAIR_READER)
        damage_on_failed_read(run->part, run->f->who.follower ? run->f->who.broker : -1, rd->offset);
    if (run->f->who.follower)
        leader_on_sent(run->part, &run->f->who, rd);
    if (!rd->pieces_n)
        return;
    fp->pieces = rd->pieces;
    fp->pieces_n = rd->pieces_n;
    fp->bytes = rd->bytes;
    if (run->w && !run->f->who.follower)
        fp->next_offset = log_read_end(rd);
    part_count(run, fp);
    struct pin pin = {.pieces = rd->pieces,
                      .n = rd->pieces_n,
                      .topic_id = fp->topic_id,
                      .partition = fp->partition,
                      .bytes = rd->bytes};
    if (remote)
        pin.aborted = remote->aborted;
    else if (
        run->f->read_committed) // what was read is below the last stable offset: its transactions are decided
        fp->aborted_n = log_aborted_read(run->part->log, rd, &pin.aborted);
    fp->aborted = pin.aborted;
    pins_add(run, fp, &pin);
}

static void fetch_go(struct fetch_run *run);

static void fetch_again(struct ready *w)
{
    fetch_go(SL_CONTAINER_OF(w, struct fetch_run, again));
}

static void fetch_read_done(struct log_read *rd)
{
    struct fetch_run *run = rd->arg;
    fetch_part_done(run, &run->f->parts[run->at], NULL);
    part_read_ends(run->part);
    run->visited++;
    fetch_go(run);
}

// False: the records are local after all.
static bool read_remote(struct fetch_run *run, struct shard_fetch_part *fp)
{
    struct pin pin = {0};
    if (run->pass == SHARD_READ_MEMORY || run->budget_spent || run->bytes >= run->s->cfg.fetch_window) {
        part_on_disk(run, fp);
        return true;
    }
    enum tier_read got =
        tier_read(run->part->log, &run->rd, run->f->read_committed ? &pin.aborted : NULL, &fp->aborted_n);
    fp->downloading = got == TIER_READ_PENDING;
    if (got == TIER_READ_DONE)
        fetch_part_done(run, fp, &pin);
    run->f->backlog |= fp->bytes > 0; // no arrival adds to a remote segment, even if it ends the log
    return got != TIER_READ_LOCAL;
}

// How much the next read may take from the read cache of `s`; 0: nothing.
static uint32_t disk_window(const struct fetch_run *run, struct shard *s)
{
    uint32_t window = s->cfg.fetch_window;
    if (run->budget_spent || run->short_dirs >> s->cfg.dir_no & 1 || run->bytes >= window ||
        (run->bytes && reactor_now(s->r) - run->began >= DISK_NS))
        return 0;
    if (SL_CANARY(FETCH_AWAITS_ITSELF))
        return window;
    // Small records pin whole blocks, so more may be pinned than is delivered.
    uint64_t budget = SL_MIN((cache_room(s->env.cache) + run->pinned) / 4, 2 * (uint64_t)window);
    budget = SL_MAX(budget, (uint64_t)cache_extent_bytes(s->env.cache));
    return (uint32_t)SL_MIN(budget - SL_MIN(run->pinned, budget), (uint64_t)(window - run->bytes));
}

// A fetch of other partitions too may find records in those, and then does not wait.
static enum cache_rank rank_of(const struct fetch_run *run)
{
    const struct shard_fetch *f = run->f;
    if (f->who.follower || f->from.kind == SVC_COORD)
        return CACHE_GOES_FIRST;
    return !run->pinned && (f->n > 1 || run->pass == SHARD_READ_DISK) ? CACHE_MAY_PASS : CACHE_IN_TURN;
}

// Memory is tried first, so that a consumer at the tail never looks at the read cache. False: it waits for the disk.
static bool read_local(struct fetch_run *run, struct part *p)
{
    struct log_read *rd = &run->rd;
    (void)log_read_start(p->log, rd);
    if (rd->err != -EAGAIN || run->pass == SHARD_READ_MEMORY || !(rd->window = disk_window(run, p->s)))
        return true;
    rd->memory_only = false;
    run->ticket.rank = rank_of(run);
    if (log_read_start(p->log, rd) != -EINPROGRESS)
        return true;
    p->refs++; // until it is done
    p->readers++;
    return false;
}

// False: it waits for the disk.
static bool part_read(struct fetch_run *run, struct shard_fetch_part *fp)
{
    struct shard_fetch *f = run->f;
    struct log_ends e = {0};
    struct part *p = part_prepare(run, fp, &e);
    if (!p)
        return true;
    int64_t limit = part_limit(f, p, &e);
    // A fetch that waits reads the partition again, and counts then. A tracked one that does not wait is counted by its watch.
    p->use.fetches +=
        !is_continued(run) && (f->watch_key ? fp->urgent || fp->fetch_offset < limit : !f->track_key);
    uint32_t max = fp->max_bytes > 0 ? (uint32_t)fp->max_bytes : 0;
    bool first = run->min_one && !run->bytes;
    if (part_is_frozen(p)) // its watch fires when that ends
        return true;
    if (fp->fetch_offset >= limit || (!first && !max))
        return true;
    if (!first && !run->left) {
        part_skip(run, fp, run->own_limit);
        return true;
    }
    run->rd = (struct log_read){.offset = fp->fetch_offset,
                                .limit = limit,
                                .max_bytes = SL_MIN(max, run->left),
                                .min_one = first,
                                .memory_only = true,
                                .ticket = &run->ticket,
                                .done = fetch_read_done,
                                .arg = run};
    run->part = p;
    if (fp->fetch_offset < e.local_start && read_remote(run, fp))
        return true;
    if (!read_local(run, p))
        return false;
    fetch_part_done(run, fp, NULL);
    return true;
}

// False: its last result holds.
static bool is_due(const struct fetch_run *run, const struct shard_fetch_part *fp)
{
    if (run->w)
        return run->w->all || run->w->nodes[run->at].news;
    return !is_continued(run) || (run->pass == SHARD_READ_DISK ? fp->on_disk : fp->skipped);
}

// In SHARD_READ_DISK the same request may pin memory of other shards, for which their readers wait.
static bool awaits_memory(struct fetch_run *run)
{
    if (!run->short_cache || run->w || run->pass == SHARD_READ_DISK || run->f->has_pins)
        return false;
    if ((run->f->total || shard_fetch_is_due(run->f, 0)) && !SL_CANARY(FETCH_AWAITS_ITSELF))
        return false;
    return cache_enqueue(run->short_cache, &run->ticket);
}

// Reads parts until the end, or until one has to wait for the disk. A loop, not recursion: most parts end at once.
static void fetch_go(struct fetch_run *run)
{
    struct shard_fetch *f = run->f;
    for (uint32_t done = 1; (run->visited = shard_fetch_next(f, run->visited)) < f->n;
         run->visited++, done++) {
        if (done % PARTS_A_LOOK == 0 && reactor_turn_spent(run->s->r)) {
            ready_push(run->s->r, &run->again);
            return;
        }
        run->at = run->first + run->visited;
        run->at -= run->at >= f->n ? f->n : 0;
        if (is_due(run, &f->parts[run->at]) && !part_read(run, &f->parts[run->at]))
            return;
    }
    if (!awaits_memory(run))
        fetch_reply(run);
}

static void pass_begin(struct fetch_run *run)
{
    run->began = reactor_now(run->s->r);
    run->visited = run->short_dirs = 0;
    run->unserved = NO_PART;
    run->cut_short = run->budget_spent = false;
    run->short_cache = NULL;
    fetch_go(run);
}

static void memory_wait_over(struct ready *w)
{
    struct fetch_run *run = SL_CONTAINER_OF(w, struct fetch_run, ticket.resume);
    if (run->ticket.promised_by && !run->s->stopping) {
        run->pass = SHARD_READ_SKIPPED;
        pass_begin(run);
        return;
    }
    if (!run->s->stopping)
        SL_LOG_EVERY(
            10000, SL_WARN, "shard",
            "read cache exhausted, a fetch returns no records; raise the memory limit or sluice.pool.bytes "
            "shard=%u pinned_bytes=%llu",
            run->s->cfg.shard, (unsigned long long)run->short_cache->pinned);
    fetch_reply(run);
}

static void fetch_start(struct shard *s, struct shard_fetch *f, struct watch *w)
{
    struct fetch_run *run = malloc(sizeof(*run));
    if (!run)
        sl_panic("shard %u: out of memory for a fetch", s->cfg.shard);
    *run = (struct fetch_run){.s = s,
                              .f = f,
                              .w = w,
                              .pass = w ? SHARD_READ_ALL : f->pass,
                              .first = w || f->track_key ? 0 : fetch_cursor_get(s, f),
                              .left = SL_MIN(f->max_bytes, s->cfg.fetch_window),
                              .min_one = f->min_one,
                              .own_limit = f->divided || f->max_bytes > s->cfg.fetch_window,
                              .served = NO_PART,
                              .ticket.resume.run = memory_wait_over,
                              .again.run = fetch_again};
    if (is_continued(run)) {
        run->left = f->disk_bytes;
        run->min_one = f->disk_min_one;
    } else {
        f->pins = NULL;
        f->total = f->disk_bytes = 0;
        f->scarce = f->backlog = false;
    }
    pass_begin(run);
}

void fetch_handle(struct shard *s, struct asker from, struct shard_fetch *f)
{
    f->from = from;
    if (f->track_key)
        watch_begin_request(s, f);
    fetch_start(s, f, NULL);
}

void fetch_watched(struct shard *s, struct watch *w)
{
    fetch_start(s, w->f, w);
}
