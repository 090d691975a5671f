// A node of the quorum's story: the log, a listener that hands requests to it, and a fiber that reads, appends and takes snapshots.
#include "tests/sim/quorum.h"

#include "engine/io/fiber.h"
#include "engine/raft/format.h"
#include "engine/raft/recover.h"
#include "proto/gen/api_versions_response.h"
#include "proto/gen/remove_raft_voter_request.h"
#include "proto/gen/request_header.h"
#include "proto/gen/vote_request.h"
#include "proto/gen/vote_response.h"

#include <stdio.h>
#include <stdlib.h>

enum { API_VERSIONS = 18, VOTE = 52, REMOVE_VOTER = 81, REQUEST_MAX = 2048, RECORD_MAX = 3000 };

// ---- the listener ---------------------------------------------------------------------------------------------------------
struct caller {
    struct qlife *life;
    struct fiber *fiber;
    io_sock sock;
    struct io_op op;
    struct raft_call call;
    int32_t res;
    bool done;
};

static void on_op(struct io_op *op, int32_t res)
{
    struct caller *c = SL_CONTAINER_OF(op, struct caller, op);
    c->res = res;
    c->done = true;
    fiber_wake(c->fiber);
}

static void on_reply(struct service *s, uint32_t from, const struct spsc_msg *m)
{
    on_op(&SL_CONTAINER_OF((struct raft_call *)(uintptr_t)m->u[0], struct caller, call)->op, 0);
}

static int32_t await(struct caller *c)
{
    c->fiber = fiber_current();
    c->done = false;
    fiber_park_until(&c->done);
    return c->res;
}

static bool transfer(struct caller *c, void *p, size_t n, bool out)
{
    for (size_t at = 0; at < n; at += (size_t)c->res) {
        struct iovec iov = {(uint8_t *)p + at, n - at};
        c->op = (struct io_op){.done = on_op};
        if (out)
            io_send(reactor_io(c->life->r), &c->op, c->sock, &iov, 1, 0);
        else
            io_recv(reactor_io(c->life->r), &c->op, c->sock, iov.iov_base, (uint32_t)iov.iov_len);
        if (await(c) <= 0)
            return false;
    }
    return true;
}

static void call_log(struct caller *c)
{
    struct kp_vote_request asked;
    struct kp_vote_response told;
    struct arena a;
    const struct raft_call *k = &c->call;
    reactor_request(c->life->r, 0, RAFT_CALL, SVC_NET)->u[0] = (uint64_t)(uintptr_t)k;
    (void)await(c);
    SL_ASSERT(k->rc != -EBADMSG);
    if (k->rc || k->api != VOTE)
        return;
    arena_init(&a, 0);
    SL_ASSERT(kp_vote_request_decode(&asked, k->body, k->n, k->version, &a) > 0);
    SL_ASSERT(kp_vote_response_decode(&told, (const uint8_t *)k->answer.data, k->answer.len, k->version, &a) >
              0);
    const struct kp_vote_request_partition_data *p = asked.topics->partitions;
    const struct qnode *n = c->life->node;
    if (told.topics->partitions->vote_granted && !sl_uuid_is_zero(&p->voter_directory_id) &&
        !sl_uuid_eq(&p->voter_directory_id, &n->key.dir))
        run_fail(n->all->run, "node %d casts the vote of a disk that it has lost", n->key.id);
    if (!p->pre_vote && told.topics->partitions->vote_granted)
        quorum_check_vote(c->life->node, p->replica_epoch, p->replica_id);
    arena_free(&a);
}

static void call_own_log(struct qlife *l, int16_t api, const void *request)
{
    uint8_t body[REQUEST_MAX];
    struct kp_writer w = {.buf = body, .cap = sizeof(body)};
    const struct kp_message *k = kp_message_find(KP_KIND_REQUEST, api);
    SL_ASSERT(!k->encode(request, k->max, &w));
    struct caller c = {.life = l, .call = {.api = api, .version = k->max, .body = body, .n = w.len}};
    call_log(&c);
    sbuf_free(&c.call.answer);
}

static void tell_versions(struct raft_call *call)
{
    static const int16_t keys[] = {1, 52, 53, 54, 55, 59, 80, 81, 82};
    struct kp_api_versions_response_api_version served[SL_ARRAY_LEN(keys)];
    uint8_t body[REQUEST_MAX];
    struct kp_writer w = {.buf = body, .cap = sizeof(body)};
    for (size_t i = 0; i < SL_ARRAY_LEN(keys); i++)
        served[i] = (struct kp_api_versions_response_api_version){keys[i], 0, kp_api_find(keys[i])->max};
    SL_ASSERT(!kp_api_versions_response_encode(
        &(struct kp_api_versions_response){.api_keys = served, .api_keys_n = SL_ARRAY_LEN(keys)}, 0, &w));
    SL_ASSERT(!sbuf_append(&call->answer, body, w.len));
}

static bool serve_one(struct caller *c)
{
    uint8_t head[9] = {0}, frame[REQUEST_MAX];
    struct kp_request_header h;
    if (!transfer(c, head, 4, false))
        return false;
    uint32_t n = be32_load(head);
    SL_ASSERT(n <= sizeof(frame));
    if (!transfer(c, frame, n, false) || c->life->stopping)
        return false;
    int16_t api = (int16_t)be16_load(frame), version = (int16_t)be16_load(frame + 2);
    int64_t used = kp_request_header_decode(&h, frame, n, kp_request_header_version(api, version), NULL);
    SL_ASSERT(used > 0);
    c->call = (struct raft_call){.api = api, .version = version, .body = frame + used, .n = n - (size_t)used};
    if (api == API_VERSIONS)
        tell_versions(&c->call);
    else
        call_log(c);
    size_t head_n = 8 + (size_t)kp_response_header_version(api, version);
    be32_store(head, (uint32_t)(head_n - 4 + c->call.answer.len));
    be32_store(head + 4, (uint32_t)h.correlation_id);
    bool sent = !c->call.rc && transfer(c, head, head_n, true) &&
                transfer(c, c->call.answer.data, c->call.answer.len, true);
    sbuf_free(&c->call.answer);
    return sent;
}

static void serve(void *arg)
{
    struct caller *c = arg;
    while (serve_one(c))
        ;
    c->op = (struct io_op){.done = on_op};
    io_close_sock(reactor_io(c->life->r), &c->op, c->sock);
    (void)await(c);
    free(c);
}

static void on_accept(struct io_op *op, int32_t res)
{
    struct qlife *l = SL_CONTAINER_OF(op, struct qlife, accept);
    struct caller *c = malloc(sizeof(*c));
    SL_ASSERT(c && res >= 0);
    *c = (struct caller){.life = l, .sock = res};
    fiber_spawn(l->r, serve, c, 0);
    if (!(op->flags & IO_OP_MORE))
        io_accept(reactor_io(l->r), op, l->listener);
}

static void remove_voter(void *arg)
{
    struct qlife *l = arg;
    const struct quorum *all = l->node->all;
    const struct raft_key *key = &all->nodes[run_below(all->run, all->controllers)].key;
    run_say(all->run, "node %d is asked to remove voter %d", l->node->key.id, key->id);
    call_own_log(l, REMOVE_VOTER, &(struct kp_remove_raft_voter_request){KP_STR_NULL, key->id, key->dir});
}

void qnode_remove_voter(struct qlife *leader)
{
    fiber_spawn(leader->r, remove_voter, leader, 0);
}

// A second candidate of the epoch in which the last run voted, with the best log that there can be. A new disk is asked for
// the vote of the one before.
static void tempt(struct qlife *l)
{
    const struct qnode *n = l->node;
    struct kp_vote_request_partition_data part = {.replica_epoch = n->voted_epoch,
                                                  .replica_id = QUORUM_TEMPTER,
                                                  .voter_directory_id = n->key.dir,
                                                  .last_offset_epoch = n->voted_epoch - 1,
                                                  .last_offset = QUORUM_OFFSETS};
    if (!n->voted_epoch)
        part = (struct kp_vote_request_partition_data){
            .replica_epoch = 1,
            .replica_id = QUORUM_TEMPTER,
            .voter_directory_id = sl_uuid_make((uint64_t)n->key.id, sl_uuid_lsb(&n->key.dir) - 1)};
    struct kp_vote_request_topic_data topic = {KP_STR_LIT("__cluster_metadata"), &part, 1};
    call_own_log(l, VOTE, &(struct kp_vote_request){KP_STR_NULL, n->key.id, &topic, 1});
}

// ---- reading and appending ------------------------------------------------------------------------------------------------
static int on_reset(void *arg, int64_t end)
{
    struct qlife *l = arg;
    SL_ASSERT(end > l->read_end);
    l->read_end = end;
    l->restoring = true;
    return 0;
}

static int on_record(void *arg, int64_t offset, const uint8_t *p, size_t n)
{
    struct qlife *l = arg;
    SL_ASSERT(n >= 8);
    if (l->restoring)
        quorum_check_snapshot(l, be64_load(p));
    else
        quorum_check_read(l, offset + 1, be64_load(p));
    l->restoring = false;
    if (run_chance(l->node->all->run, 1, 200))
        fiber_sleep(run_below(l->node->all->run, 300) * MS);
    return 0;
}

static void append(struct qlife *l)
{
    struct run *r = l->node->all->run;
    uint8_t bytes[3][RECORD_MAX] = {0};
    struct raft_record v[3];
    uint32_t n = 1 + run_below(r, 3);
    int32_t epoch = raft_status(l->raft)->epoch;
    for (uint32_t i = 0; i < n; i++) {
        be64_store(bytes[i], sl_rand_u64(r->rng) | 1);
        v[i] = (struct raft_record){bytes[i], (uint32_t)run_skewed(r, 8, RECORD_MAX)};
    }
    int64_t end = raft_append(l->raft, epoch, raft_status(l->raft)->end, v, n);
    SL_ASSERT(end > 0 || end == -EPERM || end == -EAGAIN);
    if (end < 0 || run_chance(r, 1, 2) || raft_wait(l->raft, epoch, end))
        return;
    r->sum->batches_acked++;
    for (uint32_t i = 0; i < n; i++)
        quorum_check_acked(l, end - n + i, be64_load(bytes[i]));
}

static void work(struct qlife *l)
{
    const struct quorum *all = l->node->all;
    const struct raft_status *s = raft_status(l->raft);
    uint8_t state[RECORD_MAX] = {0};
    for (int64_t goal = s->high_watermark;
         raft_read(l->raft, &(struct raft_reader){on_reset, on_record, l}) >= 0; goal = s->high_watermark) {
        if (s->read_end < goal)
            run_fail(all->run, "node %d has a high watermark within a batch", l->node->key.id);
        quorum_check_read(l, s->read_end, 0);
        if (s->damaged && l->busy_ms) {
            fiber_sleep(l->busy_ms * MS);
            l->busy_ms = 0;
            continue;
        }
        be64_store(state, l->digest);
        if (raft_snapshot_due(l->raft) && !l->no_snapshots && (s->damaged || !l->only_repairs))
            (void)raft_snapshot(l->raft, &(struct raft_record){state, sizeof(state)}, 1);
        if (s->leading && !all->quiet) {
            append(l);
            fiber_sleep(run_below(all->run, 600) * MS);
        } else if (s->read_end == s->high_watermark) {
            fiber_park();
        } else if (s->read_end > s->high_watermark) {
            run_fail(all->run, "node %d has read beyond its high watermark", l->node->key.id);
        }
    }
}

// ---- a start --------------------------------------------------------------------------------------------------------------
static void on_changed(void *arg)
{
    struct qlife *l = arg;
    quorum_check_status(l);
    if (l->worker)
        fiber_wake(l->worker);
}

static bool on_slow(void *arg, uint64_t lasted_ns, bool compared)
{
    struct qlife *l = arg;
    if (!compared || lasted_ns < 300 * MS || reactor_now(l->r) < l->leads_until)
        return false;
    l->leads_until = reactor_now(l->r) + 60 * SEC;
    return true;
}

// What a format tool leaves on a node's first disk.
static void format(const struct qnode *n)
{
    struct raft_format f = {.listener = "CONTROLLER",
                            .voters = {{1, {"localhost", 1}}},
                            .directories = {n->key.dir},
                            .voters_n = 1};
    struct sbuf bytes = {0};
    if (n->all->kind == QUORUM_STATIC) {
        SL_ASSERT(!fio_write_file("/d/bootstrap.checkpoint", "x", 1));
    } else if (n->all->kind != QUORUM_FORMED && n->key.id == 1) {
        (void)fio_mkdir("/d/__cluster_metadata-0", 0700);
        SL_ASSERT(!raft_format_snapshot(&f, &bytes) &&
                  !fio_write_file("/d/" RAFT_FIRST_SNAPSHOT, bytes.data, bytes.len));
        sbuf_free(&bytes);
    }
}

static void live(void *arg)
{
    struct qlife *l = arg;
    struct qnode *n = l->node;
    struct io *io = reactor_io(l->r);
    char err[2048];
    int lock;
    while ((lock = io_lock_file(io, "/lock", false, 0)) < 0)
        fiber_sleep(MS);
    SL_ASSERT(!io_lock_register(io, lock));
    (void)fio_mkdir("/d", 0700);
    (void)sim_disk_create(n->host, "/d/meta.properties");
    SL_ASSERT(!fio_sync_dir("/"));
    if (sl_uuid_lsb(&n->key.dir) == 1 && !n->must_refuse && !n->emptied)
        format(n);
    struct raft_options o = {.cfg = n->cfg,
                             .dir = "/d",
                             .cluster_id = "sim",
                             .node_id = n->key.id,
                             .directory_id = n->key.dir,
                             .changed = on_changed,
                             .slow = on_slow,
                             .arg = l};
    if (n->all->kind == QUORUM_ARBITER) {
        quorum_arbiter_attach(l);
        o.arbiter = &l->arbiter;
    }
    int rc = raft_open(&o, &l->raft, err, sizeof(err));
    if (rc && n->must_refuse && strstr(err, "recover-quorum")) {
        n->must_refuse = false;
        return;
    }
    if (rc)
        run_fail(n->all->run, "node %d does not start: %s", n->key.id, err);
    if (n->recovers) {
        SL_ASSERT(raft_is_only_voter(l->raft) || !raft_recover(l->raft));
        n->recovers = false;
        return;
    }
    raft_start(l->raft, l->r);
    if (n->voted_epoch || sl_uuid_lsb(&n->key.dir) > 1)
        tempt(l);
    l->listener = io_listen(io, "", n->port, 128);
    l->accept.done = on_accept;
    io_accept(io, &l->accept, l->listener);
    if (!n->outdated)
        work(l);
    l->worker = NULL;
}

void qnode_start(struct qnode *n)
{
    struct run *r = n->all->run;
    struct qlife *l = n->life = calloc(1, sizeof(*l));
    SL_ASSERT(l);
    run_say(r, "node %d starts", n->key.id);
    r->sum->lives++;
    l->node = n;
    l->process = sim_process_create(r->w, n->host);
    struct io *io = sim_io_create(l->process);
    l->group = reactor_group_create(1, &io, 64, NULL);
    SL_ASSERT(l->group);
    l->r = reactor_group_get(l->group, 0);
    l->net = (struct service){.kind = SVC_NET, .name = "listener", .on_msg = on_reply};
    reactor_add_service(l->r, &l->net);
    l->worker = fiber_spawn(l->r, live, l, 256 << 10);
    sim_attach(l->process, l->group);
}
