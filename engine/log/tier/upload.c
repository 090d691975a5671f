// Uploads one closed segment of a leader to the remote store, as an object: its batches from the *tiered end* on, where the objects so
// far end, and a footer. Only durable, committed records of decided transactions are uploaded (T1).
//
//   1. prepare chooses the segment and the range.
//   2. The first pass reads and verifies the batches (T19), divides them into blocks with a CRC each, and computes the MD5.
//   3. describe adds the producer state, the aborted transactions, the leader epochs and the topic's settings to the footer.
//   4. The second pass reads the batches again and sends them in one PUT. The store checks the MD5 (T2).
//   5. A listing confirms the object, which moves the tiered end.
//
// No lock is held while the store is waited for. Each read enters the log's gate, which makes a truncation or a deletion wait for it. A
// truncation, the loss of leadership or the expiry of the records cancels the upload. Corrupt or missing records fail it, and the shard
// repairs them from another replica. After a failed PUT the next attempt lists first, because the PUT may have landed after all.
#include "engine/base/crc32c.h"
#include "engine/batch/filler.h"
#include "engine/log/tier/tier_private.h"

#include <errno.h>

struct upload {
    struct tier *t;
    uint32_t cuts;        // the log's count of truncations when the upload began
    int64_t segment_base; // the segment's base offset
    uint64_t file_id;     // the segment's file; the upload is cancelled if that is replaced
    uint32_t first;       // the byte position of the object's first batch in the segment
    uint64_t sent;        // bytes of the object that the second pass has produced
    int64_t next;         // the offset after the batches that the first pass has verified
    uint32_t blocks_cap;  // of f.blocks
    struct tier_object o; // the object's name
    struct tier_footer f; // its footer
    struct sbuf footer;   // the footer, encoded
    struct bucket_md5 *md5;
    uint8_t *window; // bytes of the segment that the first pass has not made a block of yet
    uint32_t window_n, window_cap;
    // The object begins at the first local offset, which DeleteRecords may have put inside a batch.
    bool may_straddle;
    bool transactional, compacted; // the first pass saw transactional batches; it saw signs of compaction
    // The batches whose leader epoch is corrupt. No CRC covers that field, so the object gets the value from the log's epochs instead.
    struct mended {
        uint32_t position; // of the epoch field, in bytes from the beginning of the object
        int32_t epoch;
    } * mended;
    uint32_t mended_n, mended_cap;
};

// ---- what may go --------------------------------------------------------------------------------------------------------------
// Returns the offset up to which records are durable and replicated, and the outcome of their transactions is too (T1).
static int64_t upload_limit(const struct log *l)
{
    struct log_ends e;
    log_get_ends(l, &e);
    if (SL_CANARY(TIER_ABOVE_HW))
        return e.durable_end;
    int64_t limit = SL_MIN(e.durable_end, e.high_watermark);
    return SL_CANARY(TIER_ABOVE_LSO)
               ? limit
               : SL_MIN(SL_MIN(limit, e.last_stable), log_aborted_first_unreplicated(l));
}

// Returns the segment that holds the tiered end, with its index in *at, if all of it may be uploaded now. Otherwise returns NULL.
static struct segment *next_segment(const struct tier *t, uint32_t *at)
{
    const struct log *l = t->log;
    const struct log_config *c = &l->cfg;
    if (!tier_may_write(t) || !c->tiered || c->copy_disabled || c->compacted)
        return NULL;
    struct segment *s = log_segment_for(l, tier_end(t), at);
    int64_t limit = SL_MIN(upload_limit(l), tier_delayed_from(t));
    return s && *at < l->finished_n && l->segments[*at + 1]->base_offset <= limit ? s : NULL;
}

bool tier_upload_is_due(const struct tier *t)
{
    uint32_t at;
    return next_segment(t, &at) != NULL;
}

// ---- the segment --------------------------------------------------------------------------------------------------------------
// Enters the log's gate, and returns the segment with a reference; `leave` undoes both. Returns NULL if the upload is to be cancelled.
static struct segment *enter(const struct upload *u)
{
    struct tier *t = u->t;
    if (!tier_same(t, u->cuts) || !t->leads || log_start_offset(t->log) >= u->o.end)
        return NULL;
    struct segment *s = log_segment_for(t->log, u->segment_base, NULL);
    if (!s || s->file_id != u->file_id)
        return NULL;
    gate_join(&t->log->gate);
    segment_hold(s);
    return s;
}

static void leave(struct segment *s)
{
    struct log *l = log_of(s->log);
    segment_release(s);
    gate_leave(&l->gate);
}

// Reads `n` bytes from position `pos` of the object, in pieces that the I/O scheduler paces.
static int read_bytes(const struct upload *u, uint32_t pos, uint8_t *dst, uint32_t n)
{
    struct iosched *sched = &u->t->env->logs->sched;
    int rc = 0;
    for (uint32_t done = 0, k = 0; done < n && !rc; done += k) {
        uint32_t at = u->first + pos + done;
        k = SL_MIN(n - done, IOSCHED_CALM_BYTES - at % IO_BLOCK);
        struct io_transfer transfer = iosched_wait(sched, IO_UPLOAD, k);
        struct segment *s = enter(u);
        rc = s ? segment_read_file(s, at, dst + done, k) : -ECANCELED;
        iosched_end(sched, &transfer);
        if (s)
            leave(s);
    }
    return rc;
}

// ---- the first pass -----------------------------------------------------------------------------------------------------------
// Makes the window, which begins at position `pos` of the object, hold at least `n` bytes.
static int fill(struct upload *u, uint32_t pos, uint32_t n)
{
    if (n <= u->window_n)
        return 0;
    if (n > u->window_cap) {
        uint8_t *grown = realloc(u->window, n);
        if (!grown)
            return -ENOMEM;
        u->window = grown;
        u->window_cap = n;
    }
    uint32_t had = u->window_n;
    u->window_n = n;
    return read_bytes(u, pos + had, u->window + had, n - had);
}

// Checks a batch's CRC, and what that does not cover: its base offset and its leader epoch. Returns -EBADMSG if the batch is corrupt.
// Returns -ESTALE if its epoch is not the log's, and the log's epochs are unchecked, so that either may be wrong. Once they are checked,
// the batch's epoch is corrected instead.
static int verify_batch(struct upload *u, uint32_t pos, uint8_t *batch, const struct batch_info *b)
{
    int64_t last = batch_info_last_offset(b);
    int64_t lowest = pos || !u->may_straddle ? u->next : u->segment_base;
    if (!stored_crc_ok(batch) || b->base_offset < lowest || last < u->next || last >= u->o.end)
        return -EBADMSG;
    if (!tier_same(u->t, u->cuts) || log_start_offset(u->t->log) >= u->o.end)
        return -ECANCELED;
    u->compacted |=
        b->base_offset > u->next || (b->record_count <= b->last_offset_delta && !batch_info_is_filler(b));
    if (b->magic < BATCH_MAGIC_V2 || last < log_start_offset(u->t->log))
        return 0;
    u->transactional |= batch_info_is_transactional(b);
    int32_t epoch = epoch_cache_for_offset(&u->t->log->epochs, last);
    if (epoch == b->leader_epoch || SL_CANARY(TIER_EPOCHS_UNCHECKED))
        return 0;
    if (!tier_batches_checked(u->t))
        return -ESTALE;
    if (epoch < 0)
        return 0;
    if (!VEC_ROOM(u->mended, u->mended_n, u->mended_cap))
        return -ENOMEM;
    u->t->env->owner->damaged(u->t->log, last);
    u->mended[u->mended_n++] = (struct mended){pos + BATCH_LEADER_EPOCH, epoch};
    be32_store(batch + BATCH_LEADER_EPOCH, (uint32_t)epoch);
    return 0;
}

// Verifies the batches of the block that begins at `pos`: as many as fit in the block size, and at least one. Returns their bytes, or
// -errno.
static int64_t measure_block(struct upload *u, uint32_t pos, struct tier_block *block)
{
    uint32_t most = u->t->env->host->block_bytes, left = u->o.bytes - pos, n = 0;
    int rc = fill(u, pos, SL_MIN(SL_MAX(most, (uint32_t)BATCH_HEADER_SIZE), left));
    while (!rc && n < u->window_n) {
        struct batch_info b = {0};
        rc = stored_parse(u->window + n, u->window_n - n, &b);
        if (n && (rc == -EAGAIN || (!rc && n + b.size > most)))
            return n;
        if (rc == -EAGAIN)
            rc = b.size && b.size <= left ? fill(u, pos, b.size) : -EBADMSG;
        rc = rc ? rc : verify_batch(u, pos + n, u->window + n, &b);
        if (rc)
            break;
        block->newest_ms = SL_MAX(block->newest_ms, b.max_timestamp);
        u->next = batch_info_last_offset(&b) + 1;
        n += b.size;
    }
    return rc ? rc : (int64_t)n;
}

static int scan_blocks(struct upload *u)
{
    struct tier_footer *f = &u->f;
    for (uint32_t pos = 0; pos < u->o.bytes;) {
        struct tier_block block = {.offset = u->next, .position = pos, .newest_ms = -1};
        int64_t n = measure_block(u, pos, &block);
        if (n < 0)
            return (int)n;
        if (!VEC_ROOM(f->blocks, f->blocks_n, u->blocks_cap))
            return -ENOMEM;
        block.crc = crc32c(0, u->window, (size_t)n);
        f->blocks[f->blocks_n++] = block;
        int rc = bucket_md5_add(u->t->env->port, u->md5, u->window, (size_t)n);
        if (rc)
            return rc;
        pos += (uint32_t)n;
        u->window_n -= (uint32_t)n;
        memmove(u->window, u->window + n, u->window_n);
    }
    return 0;
}

// ---- the footer ---------------------------------------------------------------------------------------------------------------
// Adds the aborted transactions to the footer. They are verified against the markers, which may read the segment once more, unless there
// is no sign of a transaction in the object. `at_end` is the producer state at the object's end.
static int take_aborted(struct upload *u, struct log *l, const struct producer_state *at_end)
{
    struct tier_footer *f = &u->f;
    f->aborted_n = log_aborted_between(l, f->base, f->end, &f->aborted);
    if (!f->aborted_n && !u->transactional && !at_end->ongoing.count)
        return 0;
    free(f->aborted);
    int rc = log_aborted_verify(l, f->base, f->end, at_end, &f->aborted, &f->aborted_n);
    while (SL_CANARY(TIER_OWN_ABORTS_ONLY) && f->aborted_n &&
           f->aborted[f->aborted_n - 1].last_offset >= f->end)
        f->aborted_n--;
    return rc;
}

static int take_producers(struct upload *u, struct log *l)
{
    struct producer_state state;
    producer_state_init(&state, 0);
    int rc = tier_ensure_snapshot(l, u->o.end);
    rc = rc ? rc : log_read_snapshot(l, u->o.end, &state);
    u->f.producers_bytes = (uint32_t)producer_state_snapshot_size(&state);
    if (!rc && !(u->f.producers = malloc(u->f.producers_bytes)))
        rc = -ENOMEM;
    if (!rc)
        producer_state_snapshot_encode(&state, u->f.producers);
    rc = rc ? rc : take_aborted(u, l, &state);
    producer_state_destroy(&state);
    return rc;
}

// Adds the log start, the leader epochs, and the topic's partition count and settings to the footer. No suspension.
static int take_history(struct upload *u, struct log *l)
{
    struct tier_footer *f = &u->f;
    struct tier_facts now;
    struct sbuf settings;
    int rc = 0;
    f->log_start = SL_MIN(log_start_offset(l), f->end);
    for (uint32_t i = 0; i < l->epochs.count && l->epochs.e[i].start_offset < f->end && rc >= 0; i++)
        rc = epoch_cache_assign(&f->epochs, l->epochs.e[i].epoch, l->epochs.e[i].start_offset);
    sbuf_init(&settings);
    if (!u->t->env->host->facts(u->t->env->r, l, &now, &settings))
        rc = -ECANCELED;
    else
        f->partitions = now.partitions;
    f->settings_bytes = (uint32_t)settings.len;
    f->settings = sbuf_steal(&settings);
    return rc < 0 ? rc : f->settings ? 0 : -ENOMEM;
}

// Step 1. The caller holds life_lock. Returns 1 if there is nothing to upload.
static int prepare(struct upload *u)
{
    struct log *l = u->t->log;
    struct batch_info b;
    uint32_t at = 0;
    struct segment *s = next_segment(u->t, &at);
    if (!s)
        return 1;
    u->o = (struct tier_object){.base = tier_end(u->t), .end = l->segments[at + 1]->base_offset};
    u->o.epoch = chain_epoch_at(&l->epochs, u->o.end - 1);
    u->next = u->f.base = u->o.base;
    u->f.end = u->o.end;
    u->segment_base = s->base_offset;
    u->file_id = s->file_id;
    u->may_straddle = u->o.base == log_local_start(l);
    segment_hold(s);
    int rc = u->o.base > s->base_offset ? log_find_batch(s, u->o.base, &u->first, &b) : 0;
    if (rc == -ENOENT) { // compaction left nothing there
        u->first = s->size;
        rc = 0;
    }
    u->f.bytes = u->o.bytes = s->size - u->first;
    rc = rc ? rc : segment_modified_ms(s, &u->o.newest_ms);
    segment_release(s);
    return rc;
}

// Step 3. It follows the first pass, so that a lost producer snapshot is rebuilt only from verified batches.
static int describe(struct upload *u)
{
    struct tier *t = u->t;
    struct log *l = t->log;
    if (!tier_lock(t, u->cuts))
        return -ECANCELED;
    // Cancel if the first local offset has moved into the object, since the log forgets the aborted transactions below that offset, or if
    // the epoch in the object's name is no longer the log's.
    int rc = log_local_start(l) > u->o.base || chain_epoch_at(&l->epochs, u->o.end - 1) != u->o.epoch
                 ? -ECANCELED
                 : 0;
    // The batches may end before the segment does. Compaction leaves such gaps, but so does a file that was truncated or deleted.
    bool gap = u->next < u->o.end && !u->compacted && !l->was_compacted && !SL_CANARY(TIER_GAP_ARCHIVED);
    if (!rc && gap && t->env->owner->lacks(l, u->next, u->o.end))
        rc = -ENODATA;
    rc = rc ? rc : take_producers(u, l);
    rc = rc ? rc : take_history(u, l);
    tier_unlock(l);
    return rc;
}

static int finish_footer(struct upload *u)
{
    int64_t newest = -1;
    for (uint32_t i = 0; i < u->f.blocks_n; i++)
        newest = SL_MAX(newest, u->f.blocks[i].newest_ms);
    u->o.newest_ms = newest >= 0 ? newest : SL_MAX(u->o.newest_ms, (int64_t)0);
    int rc = tier_footer_encode(&u->f, &u->footer);
    u->o.footer_bytes = (uint32_t)u->footer.len;
    return rc ? rc : bucket_md5_add(u->t->env->port, u->md5, u->footer.data, u->footer.len);
}

// ---- the second pass ----------------------------------------------------------------------------------------------------------
// Writes the corrected leader epochs into the `n` bytes that are about to be sent, as the first pass did for the CRCs and the MD5.
static void mend(const struct upload *u, uint8_t *dst, size_t n)
{
    for (const struct mended *m = u->mended; m < u->mended + u->mended_n; m++) {
        uint8_t epoch[sizeof(m->epoch)];
        be32_store(epoch, (uint32_t)m->epoch);
        for (uint64_t at = m->position; at < m->position + sizeof(epoch); at++)
            if (at >= u->sent && at - u->sent < n)
                dst[at - u->sent] = epoch[at - m->position];
    }
}

// The PUT's source: produces the next `n` bytes of the object, first the batches and then the footer.
static int read_next(void *arg, uint8_t *dst, size_t n)
{
    struct upload *u = arg;
    size_t batches = u->sent < u->o.bytes ? SL_MIN(n, u->o.bytes - u->sent) : 0;
    tier_pace(u->t, TIER_UP, n);
    int rc = read_bytes(u, (uint32_t)u->sent, dst, (uint32_t)batches);
    mend(u, dst, batches);
    if (n > batches)
        memcpy(dst + batches, u->footer.data + (u->sent + batches - u->o.bytes), n - batches);
    u->sent += n;
    return rc;
}

static int upload(struct upload *u, struct bucket_why *why)
{
    struct log *l = u->t->log;
    char key[BUCKET_KEY_MAX];
    if (!tier_lock(u->t, u->cuts))
        return -ECANCELED;
    int rc = prepare(u);
    tier_unlock(l);
    if (rc)
        return rc;
    if (!(u->md5 = bucket_md5_begin()))
        return -ENOMEM;
    rc = scan_blocks(u);
    free(u->window); // the upload may wait long for a connection
    rc = rc ? rc : describe(u);
    rc = rc ? rc : finish_footer(u);
    bucket_md5_end(u->md5, u->o.md5);
    if (rc || !tier_same(u->t, u->cuts))
        return rc ? rc : -ECANCELED;
    struct bucket_source source = {.bytes = (uint64_t)u->o.bytes + u->o.footer_bytes,
                                   .read = read_next,
                                   .arg = u,
                                   .rate = u->t->env->host->rate(u->t->env->r, TIER_UP)};
    memcpy(source.md5, u->o.md5, sizeof(source.md5));
    tier_object_key(u->t, &u->o, key);
    bool holds = SL_CANARY(TIER_HOLDS_LOG) && tier_lock(u->t, u->cuts);
    rc = bucket_put(u->t->env->port, key, &source, why);
    if (holds)
        tier_unlock(l);
    if (rc)
        tier_expect_late(u->t);
    return rc;
}

static int upload_failed(const struct upload *u, int rc, const struct bucket_why *why)
{
    static const char WHAT[] = "uploading a segment";
    if (rc == -ESTALE) { // correct the log's epochs, and begin the upload again
        rc = tier_check_epochs(u->t);
        return rc ? rc : 1;
    }
    if (rc == -ENODATA)
        return tier_failed(u->t, rc, WHAT, "records are missing at the end of the local segment");
    return why->text[0] ? tier_failed(u->t, rc, WHAT, why->text)
                        : tier_local_failed(u->t, rc, u->o.base, WHAT);
}

int tier_upload(struct tier *t)
{
    struct upload u = {.t = t, .cuts = tier_cuts(t)};
    struct bucket_why why = {{0}};
    // A PUT that failed may have landed.
    int rc = t->jobs[TIER_REMOTE].failures ? tier_list(t, log_local_start(t->log)) : 0;
    rc = rc ? rc : tier_begin_write(t);
    if (rc)
        return rc == -EPERM ? 0 : rc;
    sbuf_init(&u.footer);
    rc = upload(&u, &why);
    sbuf_free(&u.footer);
    tier_footer_free(&u.f);
    free(u.mended);
    if (rc)
        return rc > 0 ? 0 : upload_failed(&u, rc, &why);
    if (u.mended_n)
        sl_log(SL_WARN, "tier",
               "local batches have a damaged leader epoch, which is corrected in the upload partition=%s "
               "segment=%lld batches=%u",
               t->name, (long long)u.segment_base, u.mended_n);
    if (tier_same(t, u.cuts))
        tier_note_matched(t, u.o.end);
    rc = tier_list(t, u.o.end);
    if (!rc && tier_end(t) < u.o.end && tier_same(t, u.cuts))
        rc = tier_failed(t, -EIO, "uploading a segment", "the store took the object, and does not list it");
    return rc ? rc : 1;
}
