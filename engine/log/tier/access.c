// Helpers by which tiered storage reaches the local log and the remote store: locking a log, writing small files on a full disk, the
// broker's rate limit, and reading a range or the footer of an object. tier_private.h has their contracts.
//
// A log may be closed or truncated whenever a fiber waits, so the helpers check it again after each wait. On a full disk a write is tried
// once more with space from the directory's ballast file. A corrupt object is counted, logged at most once a minute for each partition,
// and returned as -EBADMSG. A missing object is left to the caller, because it may just have expired.
#include "engine/log/tier/tier_private.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>

#include "engine/base/time_units.h"
#include "engine/io/shortage.h"

bool tier_lock(struct tier *t, uint32_t cuts)
{
    if (!tier_same(t, cuts))
        return false;
    struct log *l = t->log;
    gate_join(&l->gate);
    fiber_lock(&l->life_lock);
    if (tier_alive(t) && tier_cuts(t) == cuts)
        return true;
    tier_unlock(l);
    return false;
}

void tier_unlock(struct log *l)
{
    fiber_unlock(&l->life_lock);
    gate_leave(&l->gate);
}

// The bytes to borrow for sluice.tier and meta.properties, and for the blocks that a file system needs beside them.
enum { SMALL_FILES_BYTES = 4 * TIER_FILE_BYTES };

int tier_write_state(struct log *l, struct tier_file next)
{
    int rc = tier_state_write(l, next);
    // Only a write with `remote` set, which lets segments go, may use all of the ballast. The files of many other partitions must leave
    // enough for that write.
    if (io_is_no_space(rc) && !SL_CANARY(TIER_NO_BALLAST) &&
        store_borrow_ballast(l->env->store, SMALL_FILES_BYTES, next.remote)) {
        rc = tier_state_write(l, next);
        store_end_borrowing(l->env->store);
    }
    return rc;
}

int tier_ensure_snapshot(struct log *l, int64_t offset)
{
    int rc = log_ensure_snapshot(l, offset);
    uint64_t bytes = SMALL_FILES_BYTES + producer_state_snapshot_size(&l->producers);
    if (io_is_no_space(rc) && !SL_CANARY(TIER_NO_BALLAST) &&
        store_borrow_ballast(l->env->store, bytes, false)) {
        rc = log_ensure_snapshot(l, offset);
        store_end_borrowing(l->env->store);
    }
    return rc;
}

int tier_local_failed(struct tier *t, int rc, int64_t offset, const char *what)
{
    if (rc == -EBADMSG && tier_alive(t) && !SL_CANARY(TIER_DAMAGE_KEPT))
        t->env->owner->damaged(t->log, offset);
    return tier_failed(t, rc, what, rc == -EBADMSG ? "the local segment is damaged" : NULL);
}

void tier_object_key(const struct tier *t, const struct tier_object *o, char out[BUCKET_KEY_MAX])
{
    char name[TIER_NAME_MAX];
    tier_object_print(name, o);
    snprintf(out, BUCKET_KEY_MAX, "%s%s", tier_prefix(t), name);
}

// All shards share paid_until: the time at which the bytes so far are paid for at the configured rate. A caller moves that time on by the
// cost of its own bytes, and waits until the earlier bytes are paid for.
void tier_pace(struct tier *t, enum tier_direction d, uint64_t bytes)
{
    struct tier_env *env = t->env;
    uint64_t rate = env->host->rate(env->r, d);
    if (!rate)
        return;
    uint64_t cost = (uint64_t)((double)bytes * 1e9 / (double)rate), paid = env->host->paid_until[d], turn;
    do
        turn = SL_MAX(paid, reactor_now(env->r));
    while (!atomic_compare_exchange_weak(&env->host->paid_until[d], &paid, turn + cost));
    while (reactor_now(env->r) < turn && tier_alive(t) && env->host->rate(env->r, d) == rate)
        fiber_cond_wait(&env->logs->changed, SL_MIN(turn, reactor_now(env->r) + 100 * MS));
    // A change of the rate forgives the backlog, which a rate that was too low may have made very long.
    if (env->host->rate(env->r, d) != rate)
        env->host->paid_until[d] = 0;
}

bool tier_count_hole(struct tier *t)
{
    uint64_t now = reactor_now(t->env->r);
    reactor_count(t->env->r, METRIC_TIER_HOLES, 1);
    if (now < t->next_hole_report)
        return false;
    t->next_hole_report = now + 60000 * MS;
    return true;
}

int tier_damaged(struct tier *t, const struct tier_object *o, const char *how)
{
    char key[BUCKET_KEY_MAX];
    tier_object_key(t, o, key);
    if (tier_count_hole(t))
        sl_log(SL_ERROR, "tier", "a remote object is damaged: %s partition=%s store=%s object=%s", how,
               t->name, bucket_name(t->env->host->bucket), key);
    return -EBADMSG;
}

int tier_get(struct tier *t, const struct tier_object *o, uint32_t pos, void *dst, uint32_t n)
{
    char key[BUCKET_KEY_MAX];
    struct bucket_why why;
    tier_object_key(t, o, key);
    tier_pace(t, TIER_DOWN, n);
    int rc = tier_alive(t) ? bucket_get(t->env->port, key, pos, dst, n, &why) : -ECANCELED;
    if (!tier_alive(t))
        return -ECANCELED;
    if (rc == -ERANGE)
        return tier_damaged(t, o, "it is shorter than it was listed");
    return rc == -ENOENT ? rc : tier_failed(t, rc, "reading from the remote store", why.text);
}

int tier_get_footer(struct tier *t, const struct tier_object *o, struct tier_footer *out)
{
    uint8_t *image = malloc(o->footer_bytes);
    *out = (struct tier_footer){0};
    if (!image)
        return tier_failed(t, -ENOMEM, "reading from the remote store", NULL);
    int rc = tier_get(t, o, o->bytes, image, o->footer_bytes);
    int decoded = rc ? 0 : tier_footer_decode(image, o, out);
    free(image);
    if (decoded == -EBADMSG)
        return tier_damaged(t, o, "its footer does not match its CRC or its name");
    const char *why = decoded == -EPROTONOSUPPORT ? "a newer version wrote the object" : NULL;
    return rc ? rc : tier_failed(t, decoded, "reading from the remote store", why);
}
