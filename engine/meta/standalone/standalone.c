// The metadata backend of a standalone broker (engine/meta/backend.h): its table of callbacks, its appends, and the choice of its
// background tasks. There is no quorum. The metadata log is a partition of a shard, and a batch is committed when it is durable there.
//
// `append` encodes the records as one batch, sends that to the shard, waits until it is durable, and applies the records to the state.
//
// If the shard refuses the batch, as on a full disk, nothing of it is in the log, and the caller may try again. Records that lead to free
// space get a second attempt, with space from the directory's ballast file. After any other error it is unknown what the log holds, so
// m->broken is set, and all appends fail until the next start.
#include "engine/meta/standalone/standalone_private.h"

#include "engine/batch/record.h"
#include "engine/io/shortage.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

// Appends one batch to the metadata log, and returns when it is durable. Its offsets are known beforehand, since nobody else appends
// there.
static int append_once(struct meta *m, const uint8_t *batch, size_t n, uint32_t count)
{
    struct meta_wait w = {0};
    struct shard_append_part part = {
        .topic_id = meta_topic_uuid, .records = (uint8_t *)batch, .bytes = (int32_t)n};
    struct shard_append a = {
        .parts = &part, .n = 1, .acks = -1, .api_version = 13, .internal = true, .owner = &w};
    if (m->broken)
        return -EIO;
    call_shard(m, shard_of(&meta_topic_uuid, 0, m->placement.shards), SHARD_APPEND, &a, &w);
    call_wait(&w, 0);
    if (part.error && part.refused) { // as on a full disk; nothing of the batch is in the log
        sl_log(SL_WARN, "meta", "an append to the metadata log was refused: %s %s", kerr_name(part.error),
               part.error_text);
        // Tell a lack of descriptors or memory from a full disk. The log's shard is on this reactor.
        int lacking = shortage_now(m->r);
        return lacking ? lacking : -ENOSPC;
    }
    if (part.error) {
        m->broken = true; // what the log holds is not known: only a new start can tell
        sl_log(SL_ERROR, "meta", "appending to the metadata log failed: %s %s", kerr_name(part.error),
               part.error_text);
        return -EIO;
    }
    SL_ASSERT(part.base_offset == m->next_offset);
    m->next_offset += count;
    m->standalone->snapshot_bytes += (int64_t)n;
    return 0;
}

bool meta_start_awaits_space(struct meta *m, int rc, uint64_t since)
{
    static const uint64_t PATIENCE_NS = 3000000000, PAUSE_NS = 130000000, BORROWED_BYTES = 128 << 10;
    if (!io_is_no_space(rc) || !m->beginning || reactor_now(m->r) - since > PATIENCE_NS)
        return false;
    fiber_sleep(PAUSE_NS);
    if (store_borrow_ballast(m->store, BORROWED_BYTES, false))
        store_end_borrowing(m->store); // the log's segment may need it; a checkpoint takes it back
    return true;
}

int meta_append_batch(struct meta *m, const uint8_t *batch, size_t n, uint32_t count)
{
    uint64_t since = reactor_now(m->r);
    int rc;
    do
        rc = append_once(m, batch, n, count);
    while (meta_start_awaits_space(m, rc, since));
    return rc;
}

static bool record_has(const struct raft_record *record, const char *text)
{
    return memmem(record->p, record->n, text, strlen(text)) != NULL;
}

// Whether the records delete a topic, or change nothing but settings, among them a retention or a cleanup policy. A record's second byte
// is its type.
static bool may_free_space(const struct raft_record *v, uint32_t count)
{
    bool only_settings = true, retention = false;
    for (uint32_t i = 0; i < count; i++) {
        if (v[i].p[1] == REC_REMOVE_TOPIC)
            return true;
        only_settings &= v[i].p[1] == REC_CONFIG;
        retention |= record_has(&v[i], "retention.") || record_has(&v[i], "cleanup.policy");
    }
    return only_settings && retention;
}

static int append(struct meta *m, const struct raft_record *v, uint32_t count)
{
    struct batch_builder b = {0};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    const uint8_t *batch = NULL;
    char err[256];
    size_t n = 0;
    int64_t now = reactor_wall_ms(m->r), base = m->next_offset;
    int rc = 0;
    for (uint32_t i = 0; i < count && !rc; i++)
        rc = batch_builder_append(&b, now, RECORD_NULL, record_bytes_make(v[i].p, v[i].n), NULL, 0);
    o.leader_epoch = m->epoch;
    if (!rc)
        rc = batch_builder_finish(&b, &o, NULL, &batch, &n);
    if (!rc)
        rc = meta_append_batch(m, batch, n, count);
    if (rc == -ENOSPC && may_free_space(v, count) && store_borrow_after(m->store, rc, n)) {
        rc = append_once(m, batch, n, count);
        store_repay(m->store);
    }
    batch_builder_destroy(&b);
    for (uint32_t i = 0; i < count && !rc; i++) {
        rc = meta_apply(m, base + i, v[i].p, v[i].n, err, sizeof(err));
        if (rc)
            sl_panic("meta: a record of our own does not apply: %s", rc == -ENOMEM ? "out of memory" : err);
    }
    return rc;
}

// Offline directories and repairs go before waiting requests. Reopening partitions and trimming the log are done only when no request
// waits (`idle`).
static meta_task *next_task(const struct meta *m, bool idle)
{
    const struct standalone *s = m->standalone;
    if (s->dirs_due && !s->dirs_waiting)
        return dirs_offline;
    if (meta_repair_due(m))
        return meta_repair;
    if (idle && s->reopen_due)
        return meta_reopen;
    return idle && s->trim_due ? meta_trim : NULL;
}

static void after_task(struct meta *m)
{
    deletions_mark_end(m);
    snapshot_maybe(m);
}

static void stopping(struct meta *m)
{
    timer_cancel(m->r, &m->standalone->reopen);
    timer_cancel(m->r, &m->standalone->trim);
}

static void stopped(struct meta *m)
{
    meta_repair_at_stop(m);
    if (m->begun && meta_append_fence(m))
        sl_log(SL_WARN, "meta",
               "the broker could not be fenced: another broker on this directory waits for its session");
}

static int64_t clean_epoch(const struct meta *m)
{
    return m->broker_epoch;
}

static void destroy(struct meta *m)
{
    struct standalone *s = m->standalone;
    if (s->log)
        log_destroy(s->log);
    deletions_forget(m);
    free(s->unopened);
    free(s->found);
    free(s);
}

static const struct meta_backend BACKEND = {
    .found = dirs_note_found,
    .begin = standalone_begin,
    .stopping = stopping,
    .stopped = stopped,
    .clean_epoch = clean_epoch,
    .destroy = destroy,
    .next_task = next_task,
    .after_task = after_task,
    .append = append,
    .reconcile = meta_configure_topics,
    .topic_removed = deletions_note,
    .assign_dir = dirs_assign,
    .place = dirs_add_choice,
    .open_topic = meta_open_topic,
    .open_later = meta_reopen_later,
    .drop_topic = meta_drop_topic,
    .scrub = standalone_scrub,
    .dir_offline = dirs_note_offline,
};

int standalone_attach(struct meta *m)
{
    m->standalone = calloc(1, sizeof(*m->standalone));
    if (!m->standalone)
        return -ENOMEM;
    m->standalone->m = m;
    m->backend = &BACKEND;
    m->active = true;
    meta_reopen_init(m);
    meta_trim_init(m);
    return 0;
}
