// See start.h.
#include "engine/shard/start.h"

#include "engine/log/segment/aside.h"
#include "engine/shard/shard_private.h"

#include <errno.h>
#include <stdio.h>

enum { LOCK_WAIT_MS = 10000, NAME_BYTES = 255 };

int start_open(const char *dir, bool unreadable_is_torn, struct store **out, char *err, size_t cap)
{
    int rc = 0;
    *out = store_open(fiber_reactor(fiber_current()), dir, LOCK_WAIT_MS, err, cap, &rc);
    if (!*out)
        return rc;
    if (unreadable_is_torn)
        store_take_unreadable(*out);
    return store_read_journals(*out, err, cap);
}

void start_begin(struct start *st, struct store *store, uint32_t logs, uint32_t bulk_logs)
{
    *st = (struct start){.store = store};
    start_points_load(&st->points, store_dir(store), store_kind(store));
    bulk_begin(&st->bulk, store_dir(store), logs, bulk_logs);
}

// Under a name of its own: there may be an earlier one.
int start_set_aside(const char *dir, const char *topic, int32_t partition)
{
    char from[1400], to[1500], tail[64], unique[SL_UUID_TEXT_LEN + 1];
    struct sl_uuid id;
    io_random(reactor_io(fiber_reactor(fiber_current())), id.b, sizeof(id.b));
    sl_uuid_to_text(&id, unique);
    int n = snprintf(tail, sizeof(tail), "-%d.%s-stray", partition, unique);
    snprintf(from, sizeof(from), "%s/%s-%d", dir, topic, partition);
    snprintf(to, sizeof(to), "%s/%.*s%s", dir, NAME_BYTES - n, topic, tail);
    sl_log(SL_WARN, "broker", "%s belongs to another topic id: kept as %s", from, to);
    int rc = aside_move(from, to);
    return rc ? rc : fio_sync_dir(dir);
}

int start_recover(struct start *st, const struct start_log *x, struct log **out, char *err, size_t cap)
{
    const char *dir = x->shard->cfg.dir;
    const struct log_left left = {.kind = store_kind(st->store),
                                  .sl = store_find_log(st->store, x->topic_id, x->partition),
                                  .recovery_point =
                                      start_points_recovery(&st->points, x->topic, x->partition),
                                  .bulk = st->bulk.on && !x->linked,
                                  .linked = x->linked,
                                  .clustered = x->shard->cfg.clustered};
    struct log *l = NULL;
    int rc =
        log_recover(&x->shard->env, dir, x->topic, x->topic_id, x->partition, &left, x->config, &l, err, cap);
    if (!rc)
        rc = start_points_apply(&st->points, l);
    if (rc == -ESTALE) {
        rc = start_set_aside(dir, x->topic, x->partition);
        rc = rc ? rc : -ENOENT;
    }
    if (rc)
        return rc;
    if (out)
        *out = l;
    st->written += left.kind == STORE_OURS;
    return shard_adopt(x->shard, l);
}

int start_create(struct start *st, const struct start_log *x, int32_t leader_epoch)
{
    const char *dir = x->shard->cfg.dir;
    int rc = 0;
    struct log *l = log_create(&x->shard->env, dir, x->topic, x->topic_id, x->partition, leader_epoch,
                               x->config, st->bulk.on, &rc);
    st->written++;
    if (l && !st->bulk.on)
        rc = fio_sync_dir(dir);
    return rc ? rc : shard_adopt(x->shard, l);
}

int start_end(struct start *st, bool failed)
{
    if (!st->store)
        return 0;
    start_points_free(&st->points);
    if (!failed && st->written)
        return bulk_end(&st->bulk);
    bulk_drop(&st->bulk);
    return 0;
}
