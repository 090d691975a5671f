// At its home a ShareFetch goes through its session's partitions and reads those that have records, one at a
// time, until it has enough. With nothing it waits. A partition has one reader at a time, and is offered to
// the member that has waited longest.
//
// Locks run from the moment of acquiring, so a fetch that wants more than one byte acquires nothing while it waits for them:
// it looks every LOOK_MS how much there is. A backlog ends that wait, as for any fetch (shard_fetch_is_due).
#include "net/share/share_private.h"

#include "engine/base/canary.h"

enum {
    LOOK_MS = 25,
    RETRY_MS = 100, // a read that brought nothing and left no watch
    READ_MIN = 256 << 10,
    READ_FIRST = 1 << 20,
};

static void go_on(struct share_session *s);

static bool only_looks(const struct share_job *j)
{
    return j->min_bytes > 1;
}

static void tell_error(struct share_job *j, struct share_link *l, int16_t error)
{
    struct share_item *it = req_alloc(j->r, sizeof(*it));
    *it = (struct share_item){.key = l->part->key, .job = j, .error = error, .next = j->found};
    j->found = it;
    l->round = l->session->round;
}

// By this turn's metadata and ACLs: a session outlives both. Clients know no error of the group's for a partition.
static int16_t refusal(const struct share_job *j, struct share_part *p)
{
    const struct meta_topic *t =
        auth_enabled(j->home) ? meta_find_topic_id(net_image(j->home), &p->key.id) : NULL;
    if (t && (!auth_allows(j->home, &j->who, ACL_READ, ACL_TOPIC, kp_str_of(t->name)) ||
              !auth_allows(j->home, &j->who, ACL_READ, ACL_GROUP, j->group)))
        return KERR_TOPIC_AUTHORIZATION_FAILED;
    return share_part_check(p);
}

// ---- reading ---------------------------------------------------------------------------------------------------------
static bool readable(const struct share_part *p)
{
    int64_t next = p->phase == SHARE_READY && !p->reader ? share_window_next(&p->window) : -1;
    return next >= 0 && next != p->dry_at;
}

// What a read says of the log. True: it has records for the window.
static bool judge_read(struct share_part *p)
{
    const struct shard_fetch_part *fp = &p->fetch_part;
    bool at_end =
        !fp->error && fp->fetch_offset >= (p->fetch.read_committed ? fp->last_stable : fp->high_watermark);
    if (share_part_check(p) || p->phase != SHARE_READY)
        return false;
    if (fp->error == KERR_OFFSET_OUT_OF_RANGE && fp->fetch_offset < fp->log_start) {
        share_window_skip(&p->window, fp->fetch_offset, fp->log_start - 1);
        share_window_settle(&p->window);
    } else if (at_end || fp->error || (!fp->bytes && !p->fetch.has_pins)) {
        p->dry_at = fp->fetch_offset;
        p->dry_until = at_end ? UINT64_MAX : share_after_ms(p->group->net, RETRY_MS);
    }
    return !fp->error && fp->bytes;
}

// Only the first batch of a response may exceed its limit.
static bool is_full(const struct share_job *j, const struct shard_fetch_part *fp)
{
    return j->bytes && (fp->skipped || j->bytes + fp->bytes > j->max_bytes) && !SL_CANARY(SHARE_SKIPS_LARGE);
}

// A read that only found records to skip is followed by the next one, as long as the job has time and nothing else.
static void use_read(struct share_job *j, struct share_part *p, bool records)
{
    struct share_session *s = j->session;
    struct share_link *l = NULL;
    int16_t error = p->fetch_part.error;
    HASH_FIND(hh, s->links, &p->key, sizeof(p->key), l);
    SL_ASSERT(l); // links change only when the session has no job
    if (error && error != KERR_OFFSET_OUT_OF_RANGE) {
        tell_error(j, l, error);
        j->due = true;
    } else if (is_full(j, &p->fetch_part)) {
        j->full = true;
        s->cursor = l; // the next fetch begins with it
    } else if (records && only_looks(j)) {
        j->seen += shard_fetch_is_due(&p->fetch, p->fetch.total) ? j->min_bytes : p->fetch_part.bytes;
    } else if (records && share_read_acquire(p, j)) {
        list_remove(&l->at_part);
        list_push_back(&p->links, &l->at_part);
    }
    if (j->bytes || j->due || only_looks(j))
        l->round = s->round;
}

static void read_done(struct call *c)
{
    struct share_part *p = SL_CONTAINER_OF(c, struct share_part, fetch_call);
    struct share_job *j = p->reader;
    bool records = judge_read(p);
    p->reader = NULL;
    j->reading = false;
    if (j->session)
        use_read(j, p, records);
    if (p->fetch.pins)
        net_settle(j->home, p->shard_reactor, p->fetch.pins, 0);
    share_part_touch(p);
    if (j->session)
        go_on(j->session);
    share_job_let_go(j);
}

// Clients ask for 50 MB and 500 records: about as much is read as the records need.
static uint32_t read_size(const struct share_part *p, const struct share_job *j)
{
    uint64_t guess = p->record_bytes ? (uint64_t)p->record_bytes * (uint64_t)j->grant.left * 2 : READ_FIRST;
    return only_looks(j) ? j->min_bytes
                         : (uint32_t)SL_MIN(SL_MAX(guess, (uint64_t)READ_MIN), j->max_bytes - j->bytes);
}

static void read_begin(struct share_part *p, struct share_job *j)
{
    uint32_t bytes = read_size(p, j);
    p->reader = j;
    p->dry_at = -1;
    j->reading = true;
    j->holds++;
    p->fetch_part = (struct shard_fetch_part){.topic_id = p->key.id,
                                              .partition = p->key.partition,
                                              .fetch_offset = share_window_next(&p->window),
                                              .max_bytes = (int32_t)bytes,
                                              .current_leader_epoch = -1,
                                              .last_fetched_epoch = -1};
    p->fetch = (struct shard_fetch){.parts = &p->fetch_part,
                                    .n = 1,
                                    .max_bytes = bytes,
                                    .read_committed = share_settings(p->group)->read_committed,
                                    .min_one = !j->bytes ||
                                               !SL_CANARY(SHARE_SKIPS_LARGE), // `bytes` is only an estimate
                                    .has_pins = j->bytes > 0,
                                    .watch_key = p->watch.key,
                                    .watch_bytes = 1,
                                    .min_bytes = only_looks(j) ? j->min_bytes : 0};
    call_begin(&p->fetch_call, j->home, p->shard_reactor, SHARD_FETCH, &p->fetch, read_done);
}

// True: a read has begun.
static bool try_link(struct share_link *l)
{
    struct share_session *s = l->session;
    struct share_part *p = l->part;
    if (l->round == s->round || share_part_check(p) || (p->phase != SHARE_UNLOADED && !readable(p)) ||
        refusal(s->job, p))
        return false;
    if (p->phase == SHARE_UNLOADED) {
        if (!p->wanted)
            share_part_touch(p);
        p->wanted = true;
        return false;
    }
    s->cursor = l->hh.next;
    read_begin(p, s->job);
    return true;
}

void share_fetch_offer(struct share_part *p)
{
    if (p->phase != SHARE_UNLOADED && !readable(p))
        return;
    list_foreach(node, &p->links)
    {
        struct share_link *l = list_entry(node, struct share_link, at_part);
        if (l->session->job && !l->session->job->reading && try_link(l))
            return;
    }
}

// ---- the round -------------------------------------------------------------------------------------------------------
static void new_round(struct share_session *s)
{
    s->round++;
    s->job->seen = 0;
}

static void go_on(struct share_session *s)
{
    struct share_job *j = s->job;
    if (only_looks(j) && !j->found && (j->due || j->seen >= j->min_bytes)) {
        j->min_bytes = 1;
        new_round(s);
    }
    bool wants = !j->full && j->grant.left > 0 && (!j->bytes || j->bytes < j->max_bytes);
    struct share_link *l = s->cursor;
    for (uint32_t left = wants ? HASH_COUNT(s->links) : 0; left; left--, l = l->hh.next) {
        l = l ? l : s->links;
        if (try_link(l))
            return;
    }
    if (j->bytes || j->due)
        share_fetch_end(s);
}

static void set_timer(struct share_session *s)
{
    const struct share_job *j = s->job;
    timer_set(j->home->r, &s->timer,
              only_looks(j) ? SL_MIN(j->deadline, share_after_ms(j->home, LOOK_MS)) : j->deadline);
}

static void timer_fired(struct timer *t)
{
    struct share_session *s = SL_CONTAINER_OF(t, struct share_session, timer);
    struct share_job *j = s->job;
    j->due |= reactor_now(j->home->r) >= j->deadline;
    if (!j->due)
        set_timer(s);
    if (j->reading)
        return;
    if (only_looks(j))
        new_round(s);
    go_on(s);
}

void share_fetch_begin(struct share_session *s, struct share_job *j)
{
    bool any = false;
    for (struct share_link *l = s->links; l && !any; l = l->hh.next)
        any = !refusal(j, l->part);
    s->job = j;
    j->session = s;
    j->holds++;
    j->grant.holder = s->holder;
    j->due = j->max_wait_ms <= 0 || !any;
    j->deadline = share_after_ms(j->home, SL_MAX(j->max_wait_ms, 0));
    new_round(s);
    timer_init(&s->timer, timer_fired);
    set_timer(s);
    go_on(s);
}

void share_fetch_end(struct share_session *s)
{
    struct share_job *j = s->job;
    if (!j)
        return;
    for (struct share_link *l = s->links; l; l = l->hh.next) {
        if (l->round == s->round)
            continue;
        int16_t error = refusal(j, l->part);
        if (error || l->part->error)
            tell_error(j, l, error ? error : l->part->error);
    }
    timer_cancel(j->home->r, &s->timer);
    s->job = NULL;
    j->session = NULL;
    share_job_let_go(j);
}
