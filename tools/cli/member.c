#include "tools/cli/member.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/time_units.h"
#include "engine/client/admin.h"
#include "engine/client/membership.h"
#include "engine/client/parts.h"
#include "proto/gen/heartbeat_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/leave_group_request.h"
#include "proto/gen/leave_group_response.h"
#include "proto/gen/offset_commit_response.h"
#include "proto/gen/sync_group_response.h"
#include "tools/cli/omissions.h"
#include "tools/cli/signals.h"

enum { SESSION_MS = 45000, BEAT_MS = 3000, LOOK_MS = 100, COMMIT_MS = 5000 };

struct member {
    struct cli *c;
    struct client_to to;
    struct membership self;
    unsigned flags;
    bool ended, over; // ended: the person, or `take`, had enough
    struct reader *r;
    bool (*take)(void *arg, const struct reader_record *r);
    void (*pause)(void *arg);
    void *arg;
    uint64_t committed_at;
    struct fiber_wait beating, watching;
    struct arena arena; // of one generation
};

static volatile sig_atomic_t asked_to_end;

static void on_signal(int sig)
{
    signal_ends_init(sig);
    asked_to_end = 1;
}

static int ask(struct member *m, int16_t api, int16_t below, const void *req, void *resp)
{
    struct client_to to = m->to;
    to.below = below;
    return client_ask(m->c->client, to, api, req, resp, &m->arena);
}

static int refused(struct member *m, int16_t error)
{
    return client_fail(m->c->client, -EPROTO, "group %s: %s: %s", m->self.group, kerr_name(error),
                       kerr_text(error));
}

// ---- joining ----------------------------------------------------------------------------------------------------------
static int join(struct member *m, struct kp_join_group_response *resp)
{
    const struct args *a = m->c->args;
    struct kp_str *topics = arena_array(&m->arena, a->rest_n, sizeof(*topics));
    for (uint32_t i = 0; i < a->rest_n; i++)
        topics[i] = kp_str_of(a->rest[i]);
    for (uint32_t tries = 0;; tries++) {
        struct kp_join_group_request req =
            membership_join(&m->self, topics, (int32_t)a->rest_n, SESSION_MS, &m->arena);
        int rc = ask(m, KEY_JOIN_GROUP, 0, &req, resp);
        if (rc)
            return rc;
        if (membership_joined(&m->self, resp))
            continue;
        if (!resp->error_code)
            return 0;
        if (resp->error_code != KERR_REBALANCE_IN_PROGRESS || !client_pause(m->c->client, tries, UINT64_MAX))
            return refused(m, resp->error_code);
    }
}

// The leader assigns the topics of all members, also those that it does not read.
static int make_plan(struct member *m, const struct kp_join_group_response *j, struct membership_plan *plan)
{
    if (membership_plan(j, plan, &m->arena))
        return client_fail(m->c->client, -EBADMSG, "group %s: cannot parse a member's subscription",
                           m->self.group);
    int rc = plan->members_n ? client_learn_topics(m->c->client, plan->topics, plan->topics_n) : 0;
    for (uint32_t t = 0; t < plan->topics_n && !rc; t++) {
        const struct client_topic *topic = client_topic(m->c->client, plan->topics[t]);
        plan->partitions[t] = topic && !topic->error ? (uint32_t)topic->parts_n : 0;
    }
    return rc;
}

// 0: `out` is what this member reads; 1: the group changed meanwhile; -errno.
static int get_assignment(struct member *m, struct kp_consumer_protocol_assignment *out)
{
    struct kp_join_group_response j;
    struct kp_sync_group_response s;
    struct membership_plan plan;
    int rc = join(m, &j);
    rc = rc ? rc : make_plan(m, &j, &plan);
    if (rc)
        return rc;
    struct kp_sync_group_request q = membership_sync(&m->self, &plan, &m->arena);
    rc = ask(m, KEY_SYNC_GROUP, 0, &q, &s);
    if (rc)
        return rc;
    if (membership_is_outdated(&m->self, s.error_code))
        return 1;
    if (s.error_code)
        return refused(m, s.error_code);
    return assign_read(s.assignment, out, &m->arena)
               ? client_fail(m->c->client, -EBADMSG, "group %s: cannot parse the partition assignment",
                             m->self.group)
               : 0;
}

// ---- offsets ----------------------------------------------------------------------------------------------------------
static int load_committed(struct member *m, struct reader *r)
{
    fetched_group f;
    int rc = client_fetch_offsets(m->c->client, m->to, kp_str_of(m->self.group), &f, &m->arena);
    if (rc || f.error_code)
        return rc ? rc : refused(m, f.error_code);
    for (int32_t t = 0; t < f.topics_n; t++)
        for (int32_t i = 0; i < f.topics[t].partitions_n; i++)
            for (uint32_t k = 0; k < r->parts_n; k++)
                if (r->parts[k].partition == f.topics[t].partitions[i].partition_index &&
                    kp_str_eq(kp_str_of(r->parts[k].topic), f.topics[t].name))
                    r->parts[k].at = f.topics[t].partitions[i].committed_offset;
    return reader_place(r, r->reset                     ? r->reset
                           : m->flags & MEMBER_FROM_END ? CLIENT_LATEST
                                                        : CLIENT_EARLIEST);
}

static int set_ends(struct member *m, struct reader *r)
{
    struct client_part *p = arena_array(&m->arena, r->parts_n, sizeof(*p));
    for (uint32_t k = 0; k < r->parts_n; k++)
        p[k] = (struct client_part){
            .topic = r->parts[k].topic, .partition = r->parts[k].partition, .time = CLIENT_LATEST};
    int rc = client_list_offsets(m->c->client, p, r->parts_n, false);
    for (uint32_t k = 0; k < r->parts_n && !rc; k++) {
        if (p[k].error)
            return refused(m, p[k].error);
        r->parts[k].until = SL_MAX(p[k].offset, r->parts[k].at);
    }
    return rc;
}

static int take_parts(struct member *m, const struct kp_consumer_protocol_assignment *a)
{
    struct reader *r = m->r;
    size_t n = 0;
    for (int32_t t = 0; t < a->assigned_partitions_n; t++)
        n += (size_t)SL_MAX(a->assigned_partitions[t].partitions_n, 0);
    r->parts = arena_zalloc(&m->arena, (n + 1) * sizeof(*r->parts));
    r->parts_n = 0;
    for (int32_t t = 0; t < a->assigned_partitions_n; t++) {
        const char *topic = arena_strndup(&m->arena, a->assigned_partitions[t].topic.p,
                                          (size_t)a->assigned_partitions[t].topic.n);
        for (int32_t i = 0; i < a->assigned_partitions[t].partitions_n; i++)
            r->parts[r->parts_n++] =
                (struct reader_part){.topic = topic,
                                     .partition = a->assigned_partitions[t].partitions[i],
                                     .at = -1,
                                     .until = INT64_MAX};
    }
    int rc = r->parts_n ? load_committed(m, r) : 0;
    return !rc && r->parts_n && (m->flags & MEMBER_TO_END) ? set_ends(m, r) : rc;
}

// What was printed is committed. An error means that the group changes: another member reads it again.
static void commit(struct member *m)
{
    struct reader *r = m->r;
    struct arena a;
    struct kp_offset_commit_response s;
    if (!r->parts_n || out_error() || (m->flags & MEMBER_NO_COMMIT))
        return;
    arena_init(&a, 0);
    struct kp_offset_commit_request q = membership_commit(&m->self, r->parts_n, &a);
    for (const struct reader_part *p = r->parts; p < r->parts + r->parts_n; p++)
        membership_commit_add(&q, p->topic, p->partition, SL_MIN(p->at, p->until));
    struct client_to to = m->to;
    to.below = 10;
    client_ask(m->c->client, to, KEY_OFFSET_COMMIT, &q, &s, &a);
    arena_free(&a);
    m->committed_at = io_now_ns(reactor_io(reactor_current()));
}

static bool member_take(void *arg, const struct reader_record *r)
{
    struct member *m = arg;
    m->ended = !m->take(m->arg, r);
    return !m->ended;
}

static void member_pause(void *arg)
{
    struct member *m = arg;
    m->pause(m->arg);
    if (io_now_ns(reactor_io(reactor_current())) - m->committed_at > COMMIT_MS * MS)
        commit(m);
}

// ---- staying in it ------------------------------------------------------------------------------------------------------
static bool beat(struct member *m)
{
    struct arena a;
    struct kp_heartbeat_request q = membership_heartbeat(&m->self);
    struct kp_heartbeat_response s;
    arena_init(&a, 0);
    int rc = client_ask(m->c->client, m->to, KEY_HEARTBEAT, &q, &s, &a);
    arena_free(&a);
    return rc || (!membership_is_outdated(&m->self, s.error_code) && !s.error_code);
}

static void beat_fiber(void *arg)
{
    struct member *m = arg;
    for (uint32_t ms = 0; !m->r->stop; ms += LOOK_MS) {
        fiber_sleep(LOOK_MS * MS);
        if (asked_to_end || m->r->done)
            m->ended = m->r->stop = true;
        else if (m->r->stale || (ms % BEAT_MS == 0 && !beat(m)))
            m->r->stop = true; // the group changes
    }
    fiber_wait_done(&m->beating);
}

// Who is asked to end while the group forms: nothing is answered on the connection until all members are there, so the word that
// this one leaves takes another one.
static void leave_now(struct member *m)
{
    struct client_config cfg = {.brokers = m->c->brokers,
                                .id = "sluice",
                                .timeout_ms = 2000,
                                .resolve = client_resolve,
                                .security = m->c->security};
    struct kp_leave_group_request q = {.group_id = kp_str_of(m->self.group),
                                       .member_id = kp_str_of(m->self.id)};
    struct kp_leave_group_response s;
    char err[256];
    struct client_to to = m->to;
    struct client *k = m->self.id[0] ? client_create(reactor_current(), &cfg, err, sizeof(err)) : NULL;
    to.below = 3;
    if (k)
        client_ask(k, to, KEY_LEAVE_GROUP, &q, &s, &m->arena);
    m->pause(m->arg);
    exit(CLI_OK);
}

static void watch_fiber(void *arg)
{
    struct member *m = arg;
    while (!m->over) {
        fiber_sleep(LOOK_MS * MS);
        if ((asked_to_end || m->r->done) && m->r->joining)
            leave_now(m);
    }
    fiber_wait_done(&m->watching);
}

// One generation of the group: reads what it was given, until the group changes or it ends.
static int one_generation(struct member *m)
{
    struct kp_consumer_protocol_assignment a = {0};
    uint64_t began = io_now_ns(reactor_io(reactor_current()));
    m->r->joining = true;
    m->r->stale = false;
    int rc = get_assignment(m, &a);
    m->r->joining = false;
    m->r->joining_ns += io_now_ns(reactor_io(reactor_current())) - began;
    if (rc)
        return SL_MIN(rc, 0);
    rc = take_parts(m, &a);
    if (rc)
        return rc;
    m->r->stop = false;
    fiber_wait_add(&m->beating, 1);
    SL_ASSERT(fiber_spawn(reactor_current(), beat_fiber, m, 0));
    if (m->r->parts_n)
        rc = m->flags & MEMBER_TO_END ? omissions_read_to_ends(m->c, m->r) : reader_run(m->r);
    if (!m->r->stop && (m->flags & MEMBER_TO_END))
        m->ended = m->r->stop = true;
    while (!rc && !m->r->stop) // as many members as partitions: this one waits for its turn
        fiber_sleep(LOOK_MS * MS);
    m->ended |= m->r->done;
    m->r->stop = true;
    fiber_wait(&m->beating);
    m->pause(m->arg);
    if (m->self.id[0])
        commit(m);
    return rc;
}

int member_run(struct cli *c, const char *group, unsigned flags, struct reader *r)
{
    struct member m = {.c = c,
                       .self = {.group = group},
                       .flags = flags,
                       .r = r,
                       .take = r->take,
                       .pause = r->pause,
                       .arg = r->arg};
    struct sigaction end = {.sa_handler = on_signal,
                            .sa_flags = (int)SA_RESETHAND}; // a second one ends at once
    struct kp_leave_group_response left;
    int rc = 0;
    m.to = (struct client_to){.route = CLIENT_GROUP, .key = group};
    m.committed_at = io_now_ns(reactor_io(reactor_current()));
    r->take = member_take;
    r->pause = member_pause;
    r->arg = &m;
    sigaction(SIGINT, &end, NULL);
    sigaction(SIGTERM, &end, NULL);
    // Killed by a closed pipe, this member would block the group until its session timeout.
    sighandler_t on_pipe = signal(SIGPIPE, SIG_IGN);
    arena_init(&m.arena, 0);
    fiber_wait_add(&m.watching, 1);
    SL_ASSERT(fiber_spawn(reactor_current(), watch_fiber, &m, 0));
    while (!rc && !m.ended && !asked_to_end && !out_error()) {
        arena_reset(&m.arena);
        rc = one_generation(&m);
    }
    struct kp_leave_group_request q = {.group_id = kp_str_of(group), .member_id = kp_str_of(m.self.id)};
    if (m.self.id[0])
        ask(&m, KEY_LEAVE_GROUP, 3, &q, &left);
    m.over = true;
    fiber_wait(&m.watching);
    arena_free(&m.arena);
    r->parts_n = 0;
    r->take = m.take;
    r->pause = m.pause;
    r->arg = m.arg;
    (void)signal(SIGPIPE, on_pipe);
    return rc;
}
