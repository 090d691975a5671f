// The active controller remembers which replicas have lost records although their log directory is present. If that holds for all
// replicas of a leaderless partition, waiting for a disk brings nothing back, and recovery.c may elect the most complete one.
//
// A replica reports a loss by assigning itself to the directory LOST. It is noted here if its previous directory is still registered,
// and forgotten once the replica is in the ISR again.
//
// A replica whose disk is only unmounted assigns LOST too, so the metadata cannot tell the two cases apart afterwards. These notes are
// only in memory: a controller that has not seen the reports itself leaves the election to the operator.
#include "engine/meta/control/control_private.h"

#include "engine/base/must.h"

struct loss_key {
    struct sl_uuid topic;
    int32_t index, broker;
};
struct loss {
    UT_hash_handle hh;
    struct loss_key key;
    struct sl_uuid dir; // the replica's directory id before it assigned LOST
};

static struct loss *find(const struct change *c, int32_t broker)
{
    struct loss_key key = {c->topic->id, c->index, broker};
    struct loss *x = NULL;
    if (c->d->sessions)
        HASH_FIND(hh, c->d->sessions->losses, &key, sizeof(key), x);
    return x;
}

static void forget(const struct change *c, int32_t broker)
{
    struct loss *x = find(c, broker);
    if (x)
        HASH_DEL(c->d->sessions->losses, x);
    free(x);
}

// Whether `dir` is one of the broker's online directories, or the id that stands for one after a loss of cached records.
static bool is_registered(const struct meta_broker *b, const struct sl_uuid *dir)
{
    for (uint32_t i = 0; b && i < b->dirs_n; i++) {
        struct sl_uuid unsynced = meta_dir_unsynced(&b->dirs[i]);
        if (sl_uuid_eq(dir, &b->dirs[i]) || sl_uuid_eq(dir, &unsynced))
            return true;
    }
    return false;
}

void losses_note(const struct change *c)
{
    const struct meta_partition *p = c->was;
    for (uint32_t i = 0; i < p->replicas_n && c->d->sessions; i++) {
        int32_t id = p->replicas[i];
        bool reports = id == c->lost && id == c->moved && !dir_is(&p->directories[i], DIR_LOST);
        if (reports || ids_have(IDS(p, isr), id))
            forget(c, id);
        if (!reports || !is_registered(decision_broker(c->d, id), &p->directories[i]))
            continue;
        struct loss *x = must_calloc(1, sizeof(*x));
        *x = (struct loss){.key = {c->topic->id, c->index, id}, .dir = p->directories[i]};
        HASH_ADD(hh, c->d->sessions->losses, key, sizeof(x->key), x);
    }
}

bool losses_cover_all(const struct change *c)
{
    if (c->was->leader != NO_LEADER || c->was->isr_n || c->was->elr_n ||
        !ids_equal(c->replicas, IDS(c->was, replicas)))
        return false;
    for (uint32_t i = 0; i < c->replicas.n; i++) {
        const struct meta_broker *b = decision_broker(c->d, c->replicas.v[i]);
        const struct loss *x = find(c, c->replicas.v[i]);
        if (!x || !broker_serves(b) || !is_registered(b, &x->dir))
            return false;
    }
    return true;
}

void losses_clear(struct sessions *s)
{
    struct loss *x = s->losses;
    HASH_CLEAR(hh, s->losses);
    for (struct loss *next; x; x = next) {
        next = x->hh.next;
        free(x);
    }
}
