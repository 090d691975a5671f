// Connects the quorum's log to the node's metadata. The *state* is that metadata with all committed records applied, and an *image* is an
// immutable copy of the state for the reactors.
//
// When the quorum reports a change, the metadata worker's fiber (engine/meta/agent.c) runs node_work. That applies the newly committed
// records, publishes an image if anything has changed, writes a snapshot if one is due, and activates the controller if this node has
// become the quorum's leader. Only that fiber reads and appends.
//
// The state holds only committed records, on the active controller too. The controller makes one decision at a time, and reads its
// records back like any other node. So losing the leadership leaves nothing to undo: the append just fails with -ENOLINK. If the log
// fails or a record cannot be applied, no further image is published and the node stops. A snapshot that cannot be written is skipped.
#include "engine/meta/node/node_private.h"

void loader_changed(void *node)
{
    struct node *n = node;
    n->due = true;
    n->host.health->joining = n->status->joining;
    if (!n->m->begun)
        return;
    channel_follow_leader(n);
    // A new controller makes no broker a partition's only electable replica before it has heard from it, so send a heartbeat at once.
    n->beat_due |= n->status->leader_id >= 0 && n->status->epoch != n->controller_epoch;
    if (n->status->leader_id >= 0)
        n->controller_epoch = n->status->epoch;
    fiber_cond_broadcast(&n->changed);
    meta_work(n->m);
}

void loader_republish(struct node *n)
{
    n->due = n->stale = true;
    meta_work(n->m);
}

meta_task *node_next_task(const struct meta *m, bool idle)
{
    return m->node->due && !m->stopping ? node_work : NULL;
}

// ---- reading ----------------------------------------------------------------------------------------------
// A snapshot that ends at the offset `end` replaces the state. Its records follow.
static int on_reset(void *arg, int64_t end)
{
    struct node *n = arg;
    history_begin_snapshot(n, end);
    state_clear(n->m);
    n->stale = true;
    return 0;
}

static int on_record(void *arg, int64_t offset, const uint8_t *p, size_t len)
{
    struct node *n = arg;
    n->m->only_progress = false;
    if (offset >= n->history.snapshot_end)
        history_end_snapshot(n);
    int rc = meta_apply(n->m, offset, p, len, n->err, sizeof(n->err));
    if (!rc)
        history_note_record(n, offset, p, len);
    // NoOpRecords and registrations that only raise the progress counter (progress.c) cause no new image. Both come about twice a second,
    // and an image costs every reactor a pass over its partitions. p[1] is the record's type.
    n->stale |= len < 2 || (p[1] != REC_NO_OP && !(p[1] == REC_REGISTER_BROKER && n->m->only_progress));
    return rc;
}

// Applies all newly committed records. After a failure the state may hold half of a batch or of a snapshot, so it is marked as broken,
// and no image is made of it.
static int read_committed(struct node *n)
{
    struct meta *m = n->m;
    const struct raft_reader reader = {.reset = on_reset, .record = on_record, .arg = n};
    int rc = m->broken ? -EIO : raft_read(n->raft, &reader);
    if (n->status->failed)
        node_fail(n, n->status->failed, "%s", n->status->why);
    else if (rc < 0)
        node_fail(n, rc, "the metadata cannot be read: %s", n->err[0] ? n->err : strerror(-rc));
    m->broken = rc < 0;
    if (!m->broken)
        history_end_snapshot(n);
    m->next_offset = n->status->read_end;
    n->stale |= m->kraft_version != n->status->kraft_version;
    m->kraft_version = n->status->kraft_version;
    return SL_MIN(rc, 0);
}

// ---- writing ----------------------------------------------------------------------------------------------
// Appends one batch as the active controller, waits for its commit, and applies it.
int node_append(struct meta *m, const struct raft_record *v, uint32_t count)
{
    struct node *n = m->node;
    if (!meta_active(m))
        return -ENOLINK;
    int64_t end = raft_append(n->raft, m->epoch, -1, v, count);
    if (SL_CANARY(DECIDE_TWICE) && end >= 0 && v->p[1] == REC_TOPIC)
        return 0;
    int rc = end < 0 ? (int)end : raft_wait(n->raft, m->epoch, end);
    n->due = true;
    if (rc)
        return rc == -ENOMEM || rc == -EFBIG ? rc : -ENOLINK;
    return read_committed(n);
}

int node_upgrade_quorum(struct meta *m, bool validate_only, int32_t *unable)
{
    struct node *n = m->node;
    int rc = raft_upgrade(n->raft, m->epoch, validate_only, unable);
    n->due = true;
    if (rc || validate_only)
        return rc == -EPERM ? -ENOLINK : rc;
    return read_committed(n);
}

static void write_snapshot(struct node *n)
{
    struct meta *m = n->m;
    struct recs rs;
    if (m->in_txn || m->beyond_snapshots || !state_feature(m, "metadata.version") || !tombstones_save(m))
        return;
    recs_init(&rs);
    snapshot_records(m, &rs);
    if (rs.rc)
        SL_LOG_EVERY(60000, SL_WARN, "node", "no snapshot was written: %s", strerror(-rs.rc));
    else
        (void)raft_snapshot(n->raft, rs.v, rs.n);
    recs_free(&rs);
}

// ---- images -----------------------------------------------------------------------------------------------
int node_fill_image(struct meta *m, struct image *img)
{
    struct node *n = m->node;
    const struct raft_status *s = n->status;
    const struct meta_broker *self = meta_find_broker(&img->pub, img->pub.node_id);
    img->pub.clustered = true;
    img->pub.controller_id = s->leader_id;
    img->pub.controller_epoch = s->epoch;
    img->pub.controller_host = arena_strndup(&img->arena, s->leader.host, strlen(s->leader.host));
    img->pub.controller_port = s->leader.port;
    img->pub.broker_epoch = node_admitted(n) && self && self->epoch == n->m->broker_epoch ? self->epoch : -1;
    // Until the node has caught up, the ACLs that it has read may lack a DENY, or all ACLs of a resource. So the image has none.
    if (!s->caught_up && !s->leading && !node_admitted(n))
        img->pub.acls = NULL;
    n->stale = false;
    return img->pub.controller_host ? 0 : -ENOMEM;
}

static void publish(struct node *n)
{
    struct meta *m = n->m;
    const struct meta_image *img = &m->image->pub;
    n->stale |= !img->acls && n->status->caught_up;
    if (n->stale || img->controller_id != n->status->leader_id || img->controller_epoch != n->status->epoch ||
        img->controller_port != n->status->leader.port)
        meta_publish(m);
    if (!m->in_txn)
        n->published = m->next_offset - 1;
    lifecycle_check_cordons(n);
    fiber_cond_broadcast(&n->changed);
}

// ---- becoming the active controller -----------------------------------------------------------------------
// Returns whether this node is the only broker and the only voter. A session keeps other brokers from replacing one that may still run. A
// cluster of one node has no others, and its registration is from the run that held this metadata log's lock before. So that run is
// fenced without waiting for its session, which is safe at any time.
static bool is_whole_cluster(const struct node *n)
{
    struct raft_node voters[RAFT_VOTERS_MAX];
    return cfg_is_broker(n->m->cfg) && n->m->image->pub.brokers_n == 1 && !n->host.arbiter &&
           raft_voters(n->raft, voters) == 1;
}

// Makes this node the active controller. It first aborts a metadata transaction that its predecessor has left open, and writes the
// bootstrap records of a new cluster.
static void activate(struct node *n)
{
    struct meta *m = n->m;
    m->epoch = n->status->epoch;
    m->active = true;
    int rc = m->in_txn ? meta_abort_open(m) : 0;
    if (!rc && !state_feature(m, "metadata.version"))
        rc = meta_append_bootstrap(m);
    if (rc) {
        m->active = false;
        if (rc != -ENOLINK)
            node_fail(n, rc, "the metadata log could not be written: %s", strerror(-rc));
        return;
    }
    publish(n);
    sl_log(SL_INFO, "node", "this is the active controller epoch=%d", m->epoch);
    control_activate(m);
    if (n->broker == BROKER_UNREGISTERED && is_whole_cluster(n))
        control_fence_last_run(m);
}

static bool leads(const struct node *n)
{
    return n->status->leading && n->phase != NODE_CLOSED && !n->failed;
}

// Fails the startup if there are ACLs that this node would not enforce: a controller without an authorizer would do whatever a broker
// forwards. A node that is already running only warns, so that ACLs can be created before each broker gets its authorizer.
static void check_acls(struct node *n)
{
    char why[400];
    if (!n->m->image->pub.acls)
        return;
    int rc = acls_check_enforced(n->m, why, sizeof(why));
    if (rc && !n->acls_checked)
        node_fail(n, rc, "%s", why);
    else if (rc)
        SL_LOG_EVERY(60000, SL_WARN, "node", "%s", why);
    n->acls_checked = true;
}

void node_work(struct meta *m)
{
    struct node *n = m->node;
    n->due = false;
    int rc = read_committed(n);
    if (m->active && (!leads(n) || n->status->epoch != m->epoch))
        m->active = false;
    if (rc)
        return;
    publish(n);
    check_acls(n);
    if (raft_snapshot_due(n->raft))
        write_snapshot(n);
    if (!m->active && m->begun && leads(n))
        activate(n);
}
