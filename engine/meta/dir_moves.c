// The metadata's part in moving a partition between this broker's log directories (engine/shard/background/move.h). A move takes effect
// by one durable step, the metadata's assignment of the partition to the new directory (S15).
//
// The shard's fiber sends that assignment to the controller's reactor, and waits for the reply. There a standalone broker appends the
// record. A cluster node notes the new directory, and asks the active controller for it with AssignReplicasToDirs (KIP-858).
//
// The shard may withdraw an assignment while it is queued, so an atomic state decides which side comes first. One that was withdrawn,
// or that arrives during a shutdown, gets -EAGAIN.
#include "engine/meta/dir_moves.h"

#include "engine/meta/meta_private.h"

#include <errno.h>
#include <stdatomic.h>

// ---- on the shard's reactor ---------------------------------------------------------------------------------------------------
// The throttle in bytes per second. It is 0, which pauses moves, until the broker is registered.
static uint64_t rate(struct reactor *r)
{
    const struct meta_image *img = meta_image_get(r);
    if (!img || img->broker_epoch < 0)
        return 0;
    return (uint64_t)cfg_int(img->config, CFG_REPLICA_ALTER_LOG_DIRS_IO_MAX_BYTES_PER_SECOND);
}

static bool is_assigned(struct reactor *r, const struct sl_uuid *topic_id, int32_t partition, uint32_t dir)
{
    const struct meta_image *img = meta_image_get(r);
    const struct meta_topic *t = img ? meta_find_topic_id(img, topic_id) : NULL;
    return t && (uint32_t)partition < t->partitions_n &&
           sl_uuid_eq(&t->partitions[partition].directory, &img->dirs[dir].id);
}

static void assign(struct reactor *r, struct move_assignment *a)
{
    const struct meta *m = SL_CONTAINER_OF(reactor_service(r, SVC_META), struct meta_agent, svc)->m;
    struct meta_wait w = {.pending = 1, .fiber = fiber_current()};
    a->owner = &w;
    reactor_request(r, m->controller, META_ASSIGN_DIR, SVC_META)->u[0] = (uint64_t)(uintptr_t)a;
    call_wait(&w, 0);
    a->owner = NULL;
}

void dir_moves_on_reply(struct move_assignment *a)
{
    call_done(a->owner);
}

void meta_move_host(struct move_host *out)
{
    *out = (struct move_host){.rate = rate, .is_assigned = is_assigned, .assign = assign};
}

// ---- the controller's fiber ---------------------------------------------------------------------------------------------------
void op_assign_dir(struct meta *m, struct move_assignment *a)
{
    int waits = MOVE_WAITS;
    a->rc = -EAGAIN;
    if (atomic_compare_exchange_strong(&a->state, &waits, MOVE_TAKEN) && !m->stopping)
        a->rc = m->backend->assign_dir(m, a);
}
