// Recovers or creates the logs of one log directory at startup, and gives them to their shards. start.h has the order of the calls.
//
// For each log, start_recover collects what the previous run has left (journal entries, Kafka's recovery point) and passes it to
// engine/log/recover. Normally the log is finished at once. If its journal entries did not fit in memory, it waits until start_stream
// has read the journals a second time for all such logs. With many logs, their files are synced in *bulk*, by one syncfs in start_end.
//
// A partition's directory with a wrong or missing topic id is renamed to -stray and kept, and the log counts as absent. Other errors
// are returned to the caller.
#include "engine/shard/start.h"

#include "engine/base/path_sizes.h"
#include "engine/base/vec.h"
#include "engine/log/segment/aside.h"
#include "engine/shard/shard_private.h"

#include <errno.h>
#include <stdio.h>

enum { LOCK_WAIT_MS = 10000 };
SL_STATIC_ASSERT(SL_LOG_DIR_MAX < sizeof((struct shard_config){0}.dir), "the longest log directory fits");

// A log whose recovery has begun.
struct start_waiting {
    struct log_recovery *recovery;
    struct shard *shard;
    void *tag;
};

int start_open(const char *dir, const struct start_options *o, struct store **out, char *err, size_t cap)
{
    int rc = 0;
    *out = store_open(fiber_reactor(fiber_current()), dir, LOCK_WAIT_MS, err, cap, &rc);
    if (!*out)
        return rc;
    if (o->unreadable_is_torn)
        store_take_unreadable(*out);
    store_limit_memory(*out, o->memory, o->first);
    return store_read_journals(*out, err, cap);
}

void start_begin(struct start *st, struct store *store, uint32_t logs, uint32_t bulk_logs)
{
    *st = (struct start){.store = store};
    start_points_load(&st->points, store_dir(store), store_kind(store));
    bulk_begin(&st->bulk, store, logs, bulk_logs);
}

// The new name has a random id, because an earlier stray directory of this partition may exist.
int start_set_aside(const char *dir, const char *topic, int32_t partition)
{
    char from[SL_PATH_BYTES], to[SL_PATH_BYTES], tail[64], unique[SL_UUID_TEXT_LEN + 1];
    struct sl_uuid id;
    io_random(reactor_io(fiber_reactor(fiber_current())), id.b, sizeof(id.b));
    sl_uuid_to_text(&id, unique);
    int n = snprintf(tail, sizeof(tail), "-%d.%s-stray", partition, unique);
    snprintf(from, sizeof(from), "%s/%s-%d", dir, topic, partition);
    snprintf(to, sizeof(to), "%s/%.*s%s", dir, SL_NAME_MAX - n, topic, tail);
    sl_log(SL_WARN, "broker",
           "%s has no valid partition.metadata, has another topic id, or was being set aside: kept as %s",
           from, to);
    int rc = aside_move(from, to);
    return rc ? rc : fio_sync_dir(dir);
}

// Completes a log's recovery, applies the offset checkpoint files to it, and gives it to its shard.
static int finish(struct start *st, struct start_waiting w, struct log **out, char *err, size_t cap)
{
    struct log *l = NULL;
    int rc = log_recover_end(w.recovery, &l, err, cap);
    rc = rc ? rc : start_points_apply(&st->points, l);
    if (rc)
        return rc;
    if (out)
        *out = l;
    st->written += store_kind(st->store) == STORE_OURS;
    return shard_adopt(w.shard, l);
}

int start_recover(struct start *st, const struct start_log *x, struct log **out, char *err, size_t cap)
{
    const char *dir = x->shard->cfg.dir;
    bool bulk = store_kind(st->store) == STORE_OURS && bulk_enter(&st->bulk, BULK_PROBE_OR_END);
    const struct log_left left = {.kind = store_kind(st->store),
                                  .sl = store_find_log(st->store, x->topic_id, x->partition),
                                  .recovery_point =
                                      SL_MAX(points_find(&st->points.recovery, x->topic, x->partition), 0),
                                  .repairable = store_kind(st->store) == STORE_CLEAN ? x->repairable : NULL,
                                  .bulk = bulk && !x->linked,
                                  .linked = x->linked,
                                  .keeps_mark = x->keeps_mark,
                                  .clustered = x->shard->cfg.clustered};
    struct start_waiting w = {.shard = x->shard, .tag = x->tag};
    int rc = start_points_check(&st->points, dir, err, cap);
    if (!rc)
        rc = log_recover_begin(&x->shard->env, dir, x->topic, x->topic_id, x->partition, &left, x->config,
                               &w.recovery, err, cap);
    if (rc == -ESTALE) {
        rc = start_set_aside(dir, x->topic, x->partition);
        return rc ? rc : -ENOENT;
    }
    if (rc)
        return rc;
    if (!log_recover_is_streamed(w.recovery))
        return finish(st, w, out, err, cap);
    if (!VEC_ROOM(st->waiting, st->waiting_n, st->waiting_cap)) {
        log_recover_abandon(w.recovery);
        return -ENOMEM;
    }
    st->waiting[st->waiting_n++] = w;
    return START_WAITS;
}

static void abandon_waiting(struct start *st)
{
    while (st->waiting_n)
        log_recover_abandon(st->waiting[--st->waiting_n].recovery);
}

int start_stream(struct start *st, char *err, size_t cap)
{
    if (!st->waiting_n)
        return 0;
    sl_log(SL_INFO, "replay",
           "the journal does not fit in memory and is read a second time dir=%s partitions=%u",
           store_dir(st->store), st->waiting_n);
    int rc = log_recover_stream(st->store, err, cap);
    if (rc)
        abandon_waiting(st);
    return rc;
}

int start_resume(struct start *st, void **tag, struct log **out, char *err, size_t cap)
{
    struct start_waiting w = st->waiting[--st->waiting_n];
    *tag = w.tag;
    return finish(st, w, out, err, cap);
}

int start_create(struct start *st, const struct start_log *x, int32_t leader_epoch)
{
    const char *dir = x->shard->cfg.dir;
    int rc = 0;
    bool bulk = !x->created && bulk_enter(&st->bulk, BULK_PROBE_OR_END);
    struct log *l = log_create(&x->shard->env, dir, x->topic, x->topic_id, x->partition, leader_epoch,
                               x->config, bulk, &rc);
    st->written++;
    if (l && !bulk)
        rc = fio_sync_dir(dir);
    if (!rc && x->created)
        *x->created = l;
    return rc ? rc : shard_adopt(x->shard, l);
}

int start_end(struct start *st, bool failed)
{
    if (!st->store)
        return 0;
    SL_ASSERT(failed || !st->waiting_n);
    abandon_waiting(st);
    free(st->waiting);
    start_points_free(&st->points);
    if (!failed && st->written)
        return bulk_end(&st->bulk);
    bulk_drop(&st->bulk);
    return 0;
}
