// See state.h. An operation emits a record and replays it, so the state in memory is what a load would find.
#include "engine/coord/share/state.h"

#include "engine/base/canary.h"
#include "engine/coord/groups/group.h"
#include "proto/gen/keys.h"
#include "proto/gen/share_snapshot_key.h"
#include "proto/gen/share_snapshot_value.h"
#include "proto/gen/share_update_key.h"
#include "proto/gen/share_update_value.h"

#include <stdio.h>

enum { SNAPSHOT = 0, UPDATE = 1 }; // record types
enum { SNAPSHOTS_A_STEP = 64, CUT_LOOK_MS = 20 };

struct entry {
    UT_hash_handle hh; // by `name`
    coord_mark mark;
    struct kp_str group;  // in `name`
    struct share_state s; // its batches are those below
    struct share_batches batches;
    int32_t snapshot_epoch;
    uint32_t updates; // since the snapshot
    int64_t created_ms;
    size_t cost;
    char *name;
};

struct states {
    struct coord_ctx *x;
    struct groups_env *env;
    struct crt_part *part; // NULL in unit tests
    struct entry *table;
    struct arena scratch; // of one operation or record
    uint64_t records;     // in the log, behind the last cut
    struct coord_timer prune;
    int64_t cut;            // the log's end when the snapshots began; -1: none are being made
    struct entry *cut_next; // the next to get one
    coord_mark cut_mark;    // the batch that has to be durable; 0: not known yet
};

// ---- the table -------------------------------------------------------------------------------------------------------
// On the heap; returns its length.
static size_t name_of(struct kp_str group, const struct sl_uuid *topic, int32_t partition, char **out)
{
    enum { REST = SL_UUID_TEXT_LEN + sizeof("::-2147483648") };
    char id[SL_UUID_TEXT_LEN + 1];
    sl_uuid_to_text(topic, id);
    *out = must_calloc((size_t)group.n + REST, 1);
    if (group.n)
        memcpy(*out, group.p, (size_t)group.n);
    return (size_t)group.n + (size_t)snprintf(*out + group.n, REST, ":%s:%d", id, partition);
}

int32_t share_state_partition(struct kp_str group, const struct sl_uuid *topic, int32_t partition,
                              int32_t partitions)
{
    char *name;
    size_t n = name_of(group, topic, partition, &name);
    int32_t at = coord_partition_of(name, n, partitions);
    free(name);
    return at;
}

static struct entry *find(struct states *ss, struct kp_str group, const struct sl_uuid *topic,
                          int32_t partition, bool make)
{
    struct entry *e = NULL;
    char *name;
    size_t n = name_of(group, topic, partition, &name);
    HASH_FIND(hh, ss->table, name, n, e);
    coord_see(ss->x, e ? e->mark : ss->x->gone);
    if (e || !make) {
        free(name);
        return e;
    }
    e = must_calloc(1, sizeof(*e));
    e->name = name;
    e->group = (struct kp_str){name, group.n};
    e->s = (struct share_state){.topic = *topic, .partition = partition, .start = -1};
    HASH_ADD_KEYPTR(hh, ss->table, name, n, e);
    return e;
}

static void forget(struct states *ss, struct entry *e)
{
    if (ss->cut_next == e)
        ss->cut_next = e->hh.next;
    coord_forget(ss->x, &e->mark);
    ss->env->memory -= e->cost;
    HASH_DEL(ss->table, e);
    share_batches_free(&e->batches);
    free(e->name);
    free(e);
}

// ---- replay ----------------------------------------------------------------------------------------------------------
static void add_batches(struct states *ss, struct entry *e, const struct share_batch *v, int32_t n)
{
    share_batches_merge(&e->batches, v, (uint32_t)n, e->s.start);
    e->s.batches = e->batches.v;
    e->s.batches_n = e->batches.n;
    ss->env->memory -= e->cost;
    e->cost = sizeof(*e) + e->hh.keylen + e->batches.cap * sizeof(*v);
    ss->env->memory += e->cost;
}

static int replay_snapshot(struct states *ss, struct entry *e, struct kp_bytes b)
{
    struct kp_share_snapshot_value v;
    struct share_batch *batches;
    if (kp_share_snapshot_value_decode(&v, b.p + 2, (size_t)b.n - 2, (int16_t)be16_load(b.p), &ss->scratch) <
        0)
        return -EBADMSG;
    e->snapshot_epoch = v.snapshot_epoch;
    e->created_ms = v.create_timestamp;
    e->updates = e->batches.n = 0;
    e->s.state_epoch = v.state_epoch;
    e->s.leader_epoch = SL_MAX(e->s.leader_epoch, v.leader_epoch);
    e->s.start = v.start_offset;
    e->s.complete = v.delivery_complete_count;
    e->s.cached = v.cached;
    SHARE_BATCHES_COPY(&ss->scratch, batches, v.state_batches, v.state_batches_n);
    add_batches(ss, e, batches, v.state_batches_n);
    return 0;
}

static int replay_update(struct states *ss, struct entry *e, struct kp_bytes b)
{
    struct kp_share_update_value v;
    struct share_batch *batches;
    if (kp_share_update_value_decode(&v, b.p + 2, (size_t)b.n - 2, (int16_t)be16_load(b.p), &ss->scratch) < 0)
        return -EBADMSG;
    if (SL_CANARY(SHARE_COMPACTED))
        e->batches.n = 0;
    e->updates++;
    e->s.leader_epoch = SL_MAX(e->s.leader_epoch, v.leader_epoch);
    e->s.start = SL_MAX(e->s.start, v.start_offset);
    e->s.complete = v.delivery_complete_count;
    e->s.cached = v.cached;
    SHARE_BATCHES_COPY(&ss->scratch, batches, v.state_batches, v.state_batches_n);
    add_batches(ss, e, batches, v.state_batches_n);
    return 0;
}

// Behind a cut updates may come before their snapshot, which then replaces what they made.
static int on_replay(void *co, const struct coord_record *r)
{
    struct states *ss = co;
    struct kp_share_snapshot_key key; // an update's is the same
    uint16_t type = be16_load(r->key.p);
    if (type > UPDATE)
        return 0;
    ss->records++;
    arena_reset(&ss->scratch);
    if (kp_share_snapshot_key_decode(&key, r->key.p + 2, (size_t)r->key.n - 2, 0, &ss->scratch) < 0 ||
        r->value.n == 0 || r->value.n == 1)
        return -EBADMSG;
    struct entry *e = find(ss, key.group_id, &key.topic_id, key.partition, r->value.n > 0);
    if (r->value.n > 0)
        return type == SNAPSHOT ? replay_snapshot(ss, e, r->value) : replay_update(ss, e, r->value);
    if (e && type == SNAPSHOT)
        forget(ss, e);
    return 0;
}

// ---- records ---------------------------------------------------------------------------------------------------------
static int32_t caching_epoch(const struct states *ss, const struct share_state *s)
{
    return coord_caching_epoch(ss->env->topics, ss->env->r, &s->topic, s->partition);
}

// Emits a record and replays it. False: it fits into no batch, and nothing has changed.
static bool record(struct states *ss, struct entry *e, int16_t type, const void *value)
{
    struct kp_share_snapshot_key snapshot = {e->group, e->s.topic, e->s.partition};
    struct kp_share_update_key update = {e->group, e->s.topic, e->s.partition};
    struct coord_sink *sink = &ss->x->sink;
    coord_split(ss->x);
    if (!coord_emit_share(ss->x, &e->mark, e->group, type,
                          type == SNAPSHOT ? (void *)&snapshot : (void *)&update, value))
        return false;
    if (on_replay(ss, &sink->v[sink->n - 1]))
        sl_panic("coordinator: a record of share state cannot be read again");
    return true;
}

static bool record_snapshot(struct states *ss, struct entry *e, const struct share_state *s)
{
    struct kp_share_snapshot_value v = {
        .snapshot_epoch = e->created_ms && e->snapshot_epoch < INT32_MAX ? e->snapshot_epoch + 1 : 0,
        .state_epoch = s->state_epoch,
        .leader_epoch = SL_MAX(e->s.leader_epoch, s->leader_epoch),
        .cached = s->cached,
        .start_offset = s->start,
        .delivery_complete_count = s->complete,
        .create_timestamp = ss->x->wall_ms,
        .write_timestamp = ss->x->wall_ms,
        .state_batches_n = (int32_t)s->batches_n};
    SHARE_BATCHES_COPY(&ss->scratch, v.state_batches, s->batches, s->batches_n);
    return record(ss, e, SNAPSHOT, &v);
}

// A write that comes late does not move the start back: what lay below it is forgotten, and would be delivered again.
static int16_t record_update(struct states *ss, struct entry *e, const struct share_state *s)
{
    bool late = s->start < e->s.start || (s->start == e->s.start && s->complete < e->s.complete);
    bool was_cached = e->s.cached && s->leader_epoch <= e->s.leader_epoch;
    struct kp_share_update_value v = {.snapshot_epoch = e->snapshot_epoch,
                                      .leader_epoch = SL_MAX(e->s.leader_epoch, s->leader_epoch),
                                      .cached = was_cached || caching_epoch(ss, &e->s) >= 0,
                                      .start_offset = SL_MAX(e->s.start, s->start),
                                      .delivery_complete_count = late ? e->s.complete : s->complete,
                                      .state_batches_n = (int32_t)s->batches_n};
    SHARE_BATCHES_COPY(&ss->scratch, v.state_batches, s->batches, s->batches_n);
    if (!record(ss, e, UPDATE, &v))
        return KERR_UNKNOWN_SERVER_ERROR;
    if (e->updates > cfg_int(ss->env->set.cfg, CFG_SHARE_COORDINATOR_SNAPSHOT_UPDATE_RECORDS_PER_SNAPSHOT))
        (void)record_snapshot(ss, e, &e->s); // the updates say the same
    return KERR_NONE;
}

// ---- requests --------------------------------------------------------------------------------------------------------
static void answer_state(struct coord_req *q, const struct entry *e, bool batches)
{
    struct share_state *out = req_zalloc(q, sizeof(*out));
    *out = e ? e->s : (struct share_state){.start = -1, .complete = -1};
    out->batches_n = batches ? out->batches_n : 0;
    const struct share_batch *own = out->batches;
    SHARE_BATCHES_COPY(req_arena(q), out->batches, own, out->batches_n);
    q->out = out;
}

static int16_t initialize(struct states *ss, struct coord_req *q, struct entry *e)
{
    struct share_state s = *(const struct share_state *)q->in;
    bool fresh = !e;
    if (e && s.state_epoch < e->s.state_epoch)
        return KERR_FENCED_STATE_EPOCH;
    if (e && s.start < 0 && s.state_epoch == e->s.state_epoch)
        return KERR_NONE; // sent twice: the state may be in use by now
    if (fresh && groups_env_offsets_full(ss->env))
        return KERR_COORDINATOR_NOT_AVAILABLE;
    s.complete = s.start < 0 ? -1 : 0;
    s.batches_n = 0;
    s.leader_epoch =
        caching_epoch(ss, &s); // the start is an offset of this epoch, not of the last one with a consumer
    s.cached = s.leader_epoch >= 0;
    e = find(ss, q->group, &s.topic, s.partition, true);
    if (record_snapshot(ss, e, &s))
        return KERR_NONE;
    if (fresh)
        forget(ss, e);
    return KERR_UNKNOWN_SERVER_ERROR;
}

// New records have the offsets of lost ones, and must not inherit their state. This comes before the stored leader epoch rises,
// so it is done again if a crash intervenes.
static int16_t drop_lost(struct states *ss, struct entry *e, const struct share_previous *previous)
{
    if (!e->s.cached || !previous->given || SL_CANARY(SHARE_BEYOND_LOSS))
        return KERR_NONE;
    if (previous->epoch != e->s.leader_epoch || previous->end < 0)
        return KERR_FENCED_LEADER_EPOCH; // the leader starts over
    struct share_state s = e->s;
    int64_t end = previous->end;
    if (s.start <= end && (!s.batches_n || s.batches[s.batches_n - 1].last_offset < end))
        return KERR_NONE;
    while (s.batches_n && s.batches[s.batches_n - 1].first_offset >= end)
        s.batches_n--;
    SHARE_BATCHES_COPY(&ss->scratch, s.batches, e->s.batches, s.batches_n);
    int64_t complete = 0;
    for (struct share_batch *b = s.batches; b < s.batches + s.batches_n; b++) {
        b->last_offset = SL_MIN(b->last_offset, end - 1);
        complete += share_is_done(b->delivery_state) ? b->last_offset - b->first_offset + 1 : 0;
    }
    s.complete = (int32_t)SL_MIN(complete, (int64_t)INT32_MAX);
    s.start = SL_MIN(s.start, end);
    return record_snapshot(ss, e, &s) ? KERR_NONE : KERR_UNKNOWN_SERVER_ERROR;
}

static int16_t change_leader(struct states *ss, struct entry *e, const struct share_state *in)
{
    int16_t error = drop_lost(ss, e, &in->previous);
    struct share_state fence = {.leader_epoch = in->leader_epoch, .complete = e->s.complete, .start = -1};
    return error ? error : record_update(ss, e, &fence);
}

static int16_t read_or_write(struct states *ss, struct coord_req *q, struct entry *e)
{
    const struct share_state *in = q->in;
    bool write = q->api == KEY_WRITE_SHARE_GROUP_STATE;
    if (!e) {
        q->message = write ? "Write operation on uninitialized share partition not allowed."
                           : "Read operation on uninitialized share partition not allowed.";
        return KERR_INVALID_REQUEST;
    }
    if (in->leader_epoch < e->s.leader_epoch)
        return KERR_FENCED_LEADER_EPOCH;
    if (write)
        return in->state_epoch < e->s.state_epoch ? KERR_FENCED_STATE_EPOCH : record_update(ss, e, in);
    int16_t error = in->leader_epoch > e->s.leader_epoch ? change_leader(ss, e, in) : KERR_NONE;
    if (!error)
        answer_state(q, e, true);
    return error;
}

static const char *invalid(int16_t api, const struct share_state *in)
{
    bool write = api == KEY_WRITE_SHARE_GROUP_STATE;
    if (in->partition < 0)
        return "The partition id cannot be a negative number.";
    if (in->leader_epoch < 0 && (write || api == KEY_READ_SHARE_GROUP_STATE))
        return "The leader epoch cannot be a negative number.";
    if (in->state_epoch < 0 && (write || api == KEY_INITIALIZE_SHARE_GROUP_STATE))
        return "The state epoch cannot be a negative number.";
    return NULL;
}

static int16_t serve(struct states *ss, struct coord_req *q)
{
    const struct share_state *in = q->in;
    struct coord_topic t;
    q->message = invalid(q->api, in);
    if (q->message)
        return KERR_INVALID_REQUEST;
    if (!ss->env->topics->by_id(ss->env->r, &in->topic, &t) || in->partition >= t.partitions)
        return KERR_UNKNOWN_TOPIC_OR_PARTITION;
    struct entry *e = find(ss, q->group, &in->topic, in->partition, false);
    switch (q->api) {
    case KEY_INITIALIZE_SHARE_GROUP_STATE:
        return initialize(ss, q, e);
    case KEY_DELETE_SHARE_GROUP_STATE:
        return !e || record(ss, e, SNAPSHOT, NULL) ? KERR_NONE : KERR_UNKNOWN_SERVER_ERROR;
    case KEY_READ_SHARE_GROUP_STATE_SUMMARY:
        answer_state(q, e, false);
        return KERR_NONE;
    default:
        return read_or_write(ss, q, e);
    }
}

static void on_request(void *co, struct coord_req *q)
{
    struct states *ss = co;
    arena_reset(&ss->scratch);
    coord_answer_error(ss->x, q, serve(ss, q));
}

// The state of deleted topics goes. No record can be of a topic that this image does not know yet: its writer had an image
// older than the one that made us the leader.
static void on_image(void *co)
{
    struct states *ss = co;
    struct entry *e, *tmp;
    struct coord_topic t;
    HASH_ITER(hh, ss->table, e, tmp)
    {
        if (!ss->env->topics->by_id(ss->env->r, &e->s.topic, &t))
            (void)record(ss, e, SNAPSHOT, NULL);
    }
}

// ---- cutting the log -------------------------------------------------------------------------------------------------
static void prune_later(struct states *ss)
{
    ss->cut = -1;
    ss->cut_next = NULL;
    ss->cut_mark = 0;
    coord_timer_set(ss->x, &ss->prune,
                    cfg_int(ss->env->set.cfg, CFG_SHARE_COORDINATOR_STATE_TOPIC_PRUNE_INTERVAL_MS));
}

// False: a state is too large for a snapshot, so its updates are needed.
static bool snapshot_some(struct states *ss)
{
    for (int i = 0; ss->cut_next && i < SNAPSHOTS_A_STEP; i++, ss->cut_next = ss->cut_next->hh.next)
        if (!record_snapshot(ss, ss->cut_next, &ss->cut_next->s))
            return false;
    return true;
}

// False: this round is over, or not worth beginning.
static bool prune_step(struct states *ss)
{
    if (ss->cut < 0) {
        if (ss->records <= 2 * (uint64_t)HASH_COUNT(ss->table))
            return false;
        ss->cut = ss->part->durable_offset;
        ss->cut_next = ss->table;
        ss->records = 0;
        if (SL_CANARY(SHARE_CUT_EARLY))
            (void)crt_trim(ss->part, ss->cut);
        return true;
    }
    if (ss->cut_next)
        return snapshot_some(ss);
    if (!ss->cut_mark)
        ss->cut_mark = ss->part->next - 1;
    return ss->part->durable < ss->cut_mark || !crt_trim(ss->part, ss->cut);
}

static void prune(struct coord_timer *t, void *co)
{
    struct states *ss = co;
    if (ss->part && prune_step(ss))
        coord_timer_set(ss->x, t, CUT_LOOK_MS);
    else
        prune_later(ss);
}

// ---- life ------------------------------------------------------------------------------------------------------------
static void *on_create(struct crt_part *p, struct coord_ctx *x, void *arg)
{
    struct states *ss = must_calloc(1, sizeof(*ss));
    *ss = (struct states){.x = x, .env = arg, .part = p, .prune.fire = prune};
    arena_init(&ss->scratch, 0);
    return ss;
}

static void on_loaded(void *co)
{
    on_image(co);
    prune_later(co);
}

static void on_let_go(void *co, int16_t error)
{
    SL_ASSERT(co); // nothing is ever parked here
}

static void on_destroy(void *co)
{
    struct states *ss = co;
    while (ss->table)
        forget(ss, ss->table);
    coord_timer_cancel(ss->x, &ss->prune);
    arena_free(&ss->scratch);
    free(ss);
}

const struct crt_ops share_states_ops = {
    .name = "share state",
    .create = on_create,
    .replay = on_replay,
    .loaded = on_loaded,
    .request = on_request,
    .let_go = on_let_go,
    .image = on_image,
    .destroy = on_destroy,
};
