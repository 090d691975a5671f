// The service on every reactor: the agent holds the reactor's current image; on one reactor it is the controller too,
// which runs requests one after another in a fiber.
//
// A new image becomes current as soon as its message is taken, and is acknowledged a whole turn later: what
// had read the
// old image in the same turn may go on with it, and the old one is freed only after every reactor's
// acknowledgement.
#include "engine/meta/logins_private.h"
#include "engine/meta/meta_private.h"
#include "engine/meta/previous_image.h"

#include "engine/meta/control/control.h"
#include "engine/meta/future_dirs.h"
#include "engine/meta/scrub.h"
#include "engine/meta/successors.h"
#include "proto/gen/keys.h"

#include <errno.h>
#include <stdlib.h>

const struct meta_image *meta_image_get(struct reactor *r)
{
    struct service *s = reactor_service(r, SVC_META);
    return s ? SL_CONTAINER_OF(s, struct meta_agent, svc)->current : NULL;
}

const struct meta_image *meta_image_take_previous(struct reactor *r)
{
    struct service *s = reactor_service(r, SVC_META);
    if (!s)
        return NULL;
    struct meta_agent *a = SL_CONTAINER_OF(s, struct meta_agent, svc);
    const struct meta_image *previous = a->previous;
    a->previous = NULL;
    return previous;
}

// ---- the agent --------------------------------------------------------------------------------------------
static void agent_switch(struct meta_agent *a, uint32_t from, const struct spsc_msg *msg)
{
    SL_ASSERT(!a->switched); // one publication at a time
    a->previous = a->current;
    a->current = a->switched = (const struct meta_image *)(uintptr_t)msg->u[0];
    a->from = from;
    a->turns = 0;
}

static bool agent_flush(struct service *svc)
{
    struct meta_agent *a = SL_CONTAINER_OF(svc, struct meta_agent, svc);
    bool worked = a->r == a->m->r && tombstones_flush(a->m);
    worked |= a->r == a->m->r && tier_keeper_flush(a->m);
    if (!a->switched)
        return worked;
    if (a->turns++ == 0)
        return true; // another turn follows
    reactor_send(a->r, a->from, META_IMAGE_ACK)->u[0] = (uint64_t)(uintptr_t)a->switched;
    a->switched = a->previous = NULL;
    return true;
}

// ---- publishing -------------------------------------------------------------------------------------------
void meta_publish_begin(struct meta *m)
{
    SL_ASSERT(!m->next_image);
    (void)tombstones_save(m);
    m->next_image = meta_freeze(m);
    if (!m->next_image) // records are durable that no image shows: only a new start can go on
        sl_panic("meta: out of memory for an image");
    meta_log_changes(m);
    features_check_min_isr(m);
    m->backend->reconcile(m);
}

void meta_distribute(struct meta *m)
{
    struct meta_wait *w = &m->publishing;
    fiber_lock(&m->distributing);
    SL_ASSERT(w->pending == 0);
    struct image *old = m->amended;
    m->amended = successors_amend(m->successors, m->image);
    const struct image *img = m->amended ? m->amended : m->image;
    w->fiber = fiber_current();
    w->pending = m->agents_n;
    for (uint32_t i = 0; i < m->agents_n; i++) {
        reactor_request(m->r, i, META_IMAGE, SVC_META)->u[0] = (uint64_t)(uintptr_t)&img->pub;
    }
    call_wait(w, 0);
    image_free(old);
    fiber_unlock(&m->distributing);
}

void meta_publish_end(struct meta *m)
{
    struct image *old = m->image;
    SL_ASSERT(m->next_image);
    m->image = m->next_image;
    m->next_image = NULL;
    dirs_tell(m);
    meta_distribute(m);
    image_free(old);
}

void meta_publish(struct meta *m)
{
    meta_publish_begin(m);
    meta_publish_end(m);
}

// ---- the controller's queue -------------------------------------------------------------------------------
void meta_job_finish(struct meta *m, struct meta_job *j)
{
    reactor_reply(m->r, j->from, j->op, j->kind)->u[0] = (uint64_t)(uintptr_t)j->req;
    free(j);
}

static void run_job(struct meta *m, struct meta_job *j)
{
    switch (j->op) {
    case META_CREATE_TOPICS:
        op_create_topics(m, j->req);
        break;
    case META_DELETE_TOPICS:
        op_delete_topics(m, j->req);
        break;
    case META_CREATE_PARTITIONS:
        op_create_partitions(m, j->req);
        break;
    case META_ALLOC_PIDS:
        op_alloc_pids(m, j->req);
        break;
    case META_ALTER_CONFIGS:
        op_alter_configs(m, j->req);
        break;
    case META_CHANGE_ACLS:
        op_change_acls(m, j->req);
        break;
    case META_ALTER_USERS:
        op_alter_users(m, j->req);
        break;
    case META_ALTER_TOKEN:
        op_alter_token(m, j->req);
        break;
    case META_ALTER_QUOTAS:
        op_alter_quotas(m, j->req);
        break;
    case META_UPDATE_FEATURES:
        op_update_features(m, j->req);
        break;
    case META_UNREGISTER:
        op_unregister(m, j->req);
        break;
    case META_CONTROL:
        if (control_defers(m, j) || !op_control(m, j))
            return;
        break;
    case META_ASSIGN_DIR:
        op_assign_dir(m, j->req);
        break;
    case META_FUTURE_DIRS:
        future_dirs_remember(m, j->req);
        break;
    case META_APPLIED:
        *(int64_t *)j->req = m->next_offset;
        break;
    case META_BROKER_LEFT:
        control_broker_left(m, *(int32_t *)j->req);
        break;
    default:
        SL_ASSERT(!"an operation of the controller");
    }
    meta_job_finish(m, j);
}

static void worker(void *arg)
{
    struct meta *m = arg;
    struct list_node *n;
    for (;;) {
        meta_task *task = m->backend->next_task(m, !m->control_due && list_empty(&m->jobs));
        if (task)
            task(m);
        else if (m->control_due)
            control_work(m);
        else if ((n = list_pop_front(&m->jobs)))
            run_job(m, list_entry(n, struct meta_job, node));
        else
            break;
        BACKEND_CALL(m, after_task, m);
    }
    m->working = false;
}

void meta_work(struct meta *m)
{
    if (m->working || !m->begun ||
        (list_empty(&m->jobs) && !m->control_due && !m->backend->next_task(m, true)))
        return;
    m->working = true;
    if (!fiber_spawn(m->r, worker, m, 0))
        sl_panic("meta: out of memory for a fiber");
}

void meta_scrub(struct meta *m, const struct raft_pace *pace)
{
    BACKEND_CALL(m, scrub, m, pace);
    meta_scrub_tick(m);
}

void meta_scrub_tick(struct meta *m)
{
    if (!m->stopping)
        meta_work(m);
}

static bool is_heartbeat(const struct meta_job *j)
{
    return j->op == META_CONTROL && ((const struct meta_control *)j->req)->api == KEY_BROKER_HEARTBEAT;
}

// Heartbeats pass all but each other: a long queue must not end sessions.
static struct list_node *place_in_queue(struct meta *m, const struct meta_job *j)
{
    struct list_node *at = is_heartbeat(j) ? m->jobs.next : &m->jobs;
    while (at != &m->jobs && is_heartbeat(list_entry(at, struct meta_job, node)))
        at = at->next;
    return at;
}

static void enqueue(struct meta *m, uint32_t from, const struct spsc_msg *msg)
{
    struct meta_job *j = malloc(sizeof(*j));
    if (!j)
        sl_panic("meta: out of memory for a request");
    *j = (struct meta_job){.op = msg->op,
                           .kind = (enum service_kind)(msg->flags & MSG_ASKER),
                           .from = from,
                           .req = (void *)(uintptr_t)msg->u[0],
                           .queued_at = reactor_now(m->r)};
    list_init(&j->node);
    list_insert_before(place_in_queue(m, j), &j->node);
    meta_work(m);
}

static void shard_answered(const struct spsc_msg *msg)
{
    void *req = (void *)(uintptr_t)msg->u[0];
    switch (msg->op) {
    case SHARD_APPEND:
        call_done(((struct shard_append *)req)->owner);
        break;
    case SHARD_OPEN:
    case SHARD_CONFIG:
        call_done(((struct shard_open *)req)->owner);
        break;
    case SHARD_DELETE:
        call_done(((struct shard_delete *)req)->owner);
        break;
    case SHARD_DESCRIBE:
        call_done(((struct shard_describe *)req)->owner);
        break;
    case SHARD_DELETE_RECORDS:
        call_done(((struct shard_trim *)req)->owner);
        break;
    default:
        sl_panic("meta: unexpected message %u", msg->op);
    }
}

static void agent_on_msg(struct service *svc, uint32_t from, const struct spsc_msg *msg)
{
    struct meta_agent *a = SL_CONTAINER_OF(svc, struct meta_agent, svc);
    struct meta *m = a->m;
    if (msg->op == META_IMAGE) {
        agent_switch(a, from, msg);
        return;
    }
    if (msg->op == META_DIR_OFFLINE) {
        dirs_on_msg(a, msg);
        return;
    }
    if (msg->op == META_ASSIGN_DIR && msg->flags & MSG_REPLY) {
        dir_moves_on_reply((void *)(uintptr_t)msg->u[0]);
        return;
    }
    if (m->backend->on_msg && m->backend->on_msg(a, from, msg))
        return;
    SL_ASSERT(a->r == m->r); // everything else is for the controller
    if (msg->op == META_IMAGE_ACK) {
        call_done(&m->publishing);
    } else if (MSG_KIND(msg->op) == SVC_META) {
        enqueue(m, from, msg);
    } else {
        shard_answered(msg);
    }
}

// ---- start and stop ---------------------------------------------------------------------------------------
static void stop_fiber(void *arg)
{
    struct meta *m = arg;
    tombstones_stop(m);
    tier_keeper_stop(m);
    while (m->beginning || m->working)
        fiber_sleep(1000 * 1000);
    BACKEND_CALL(m, stopped, m);
    reactor_service_stopped(m->r, &m->agents[m->controller].svc);
}

static void controller_stop(struct service *svc)
{
    struct meta *m = SL_CONTAINER_OF(svc, struct meta_agent, svc)->m;
    m->stopping = true;
    BACKEND_CALL(m, stopping, m);
    if (!fiber_spawn(m->r, stop_fiber, m, 0))
        sl_panic("meta: out of memory for a fiber");
}

int meta_start(struct meta *m, struct reactor_group *g, const struct placement *pl)
{
    uint32_t n = reactor_group_size(g);
    m->agents = calloc(n, sizeof(*m->agents));
    if (!m->agents)
        return -ENOMEM;
    m->agents_n = n;
    m->placement = *pl;
    m->controller = pl->shard_reactor[shard_of(&meta_topic_uuid, 0, pl->shards)];
    m->r = reactor_group_get(g, m->controller);
    for (uint32_t i = 0; i < n; i++) {
        struct meta_agent *a = &m->agents[i];
        a->m = m;
        a->r = reactor_group_get(g, i);
        a->svc = (struct service){
            .kind = SVC_META, .name = "meta", .on_msg = agent_on_msg, .on_flush = agent_flush};
        if (i == m->controller)
            a->svc.on_stop = controller_stop;
        reactor_add_service(a->r, &a->svc);
    }
    BACKEND_CALL(m, start, m);
    return 0;
}

int meta_begin(struct meta *m, char *err, size_t cap)
{
    return m->backend->begin(m, err, cap);
}
