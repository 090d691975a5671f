// Keeps a broker that may be a copy of another one from deleting the original's objects in the remote store (T23). A *hold*
// (engine/log/tier_holds.h) names a partition of which the store has another history. While such a hold exists, the broker deletes no
// object of any topic.
//
// tier_update_hold adds the log's hold when trust.c has found another history, and removes it when the store shows only the log's own.
// After a broker's start, deletions also wait until each leader has checked the store once. If a leader keeps failing at that while the
// store responds, the wait for it ends after one task interval, or WAIT_LEAST_MS if that is longer.
#include "engine/log/tier/tier_private.h"

#include "engine/base/time_units.h"

#include <stdio.h>

enum { WAIT_LEAST_MS = 5000 }; // the shortest wait for a leader that cannot check the store

// `shown`: the store is known to have names with an epoch above `epoch`. Otherwise the hold only delays the deletion of its own topic,
// until a listing has searched for such names.
static void put_hold(const struct tier *t, int32_t epoch, bool shown)
{
    const struct log *l = t->log;
    struct tier_hold hold = {
        .topic_id = l->topic_id, .partition = l->partition, .epoch = epoch, .shown = shown, .open = shown};
    snprintf(hold.topic, sizeof(hold.topic), "%s", l->topic);
    tier_holds_put(t->env->host->holds, &hold);
}

// Sets whether the broker's deletions wait for this log to check the store.
static void set_awaited(struct tier *t, bool awaited)
{
    if (awaited != t->hold.awaited)
        tier_holds_await(t->env->host->holds, awaited ? 1 : -1);
    t->hold.awaited = awaited;
}

// Adds or removes the partition's hold, and notes whether the log has checked the store by now.
static void report(struct tier *t)
{
    struct tier_holds *holds = t->env->host->holds;
    struct hold_state *h = &t->hold;
    const struct log *l = t->log;
    int32_t epoch;
    if (!h->looked_up)
        h->held = tier_holds_set_open(holds, &l->topic_id, l->partition, true);
    h->looked_up = true;
    if (tier_shows_other_history(t, &epoch)) {
        if (!h->held || h->epoch != epoch)
            put_hold(t, epoch, true);
        h->held = true;
        h->epoch = epoch;
    } else if (h->held && tier_shows_own_history(t)) {
        tier_holds_remove(holds, &l->topic_id, l->partition, true);
        h->held = false;
    }
    bool has_looked = t->listed && !tier_match_is_due(t);
    h->unseen &= !has_looked && !h->held;
}

void tier_update_hold(struct tier *t)
{
    if (!t->env->port || !t->log)
        return;
    if (t->env->started) // the holds are loaded after the logs
        report(t);
    set_awaited(t, t->hold.unseen && t->leads && !t->log->env->failed);
}

static int on_any_name(void *arg, const char *name, uint64_t bytes)
{
    (void)arg, (void)name, (void)bytes;
    return 1;
}

// Probes the store with a listing outside of this partition's prefix.
static bool store_responds(const struct tier *t)
{
    char area[TIER_PREFIX_MAX];
    struct bucket_why ignored;
    tier_area_print(area, t->env->host->cluster_id, "deleted");
    return t->env->host->standing > TIER_STORE_CHANGED &&
           bucket_list(t->env->port, area, "", on_any_name, NULL, &ignored) >= 0;
}

// One prefix or object that cannot be read must not stop the deletions of all other partitions. An outage of the whole store does not
// count towards the limit, because afterwards the other partitions could delete before this log has checked the store.
void tier_limit_wait(struct tier *t)
{
    struct hold_state *h = &t->hold;
    if (!h->awaited || !tier_alive(t) || !store_responds(t) || !tier_alive(t)) {
        h->give_up_at = 0;
        return;
    }
    uint64_t now = reactor_now(t->env->r);
    if (!h->give_up_at)
        h->give_up_at = now + SL_MAX(t->env->host->interval_ns, (uint64_t)WAIT_LEAST_MS * MS);
    h->unseen &= now < h->give_up_at;
    tier_update_hold(t);
}

// A hold outlasts its log. A deleted partition without a hold gets one that asks for a last check before its objects are deleted, since
// the original may have uploaded after the last listing. Only a standalone broker knows its own epochs well enough for that (T13).
void tier_leave_hold(struct tier *t)
{
    const struct log *l = t->log;
    if (!t->env->port)
        return;
    bool knows_epoch = !t->shares_log && (l->tier->has_file || t->led_epoch >= 0);
    if (t->hold.held)
        (void)tier_holds_set_open(t->env->host->holds, &l->topic_id, l->partition, false);
    else if (l->gate.op == LOG_OP_DELETE && knows_epoch && !SL_CANARY(TIER_DELETED_UNCHECKED))
        put_hold(t, l->tier->file.epoch, false);
    set_awaited(t, false);
}
