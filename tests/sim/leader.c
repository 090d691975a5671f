// A leader's races, played in order: in a whole cluster chance seldom brings them about. Brokers 2 and 3 and the controller
// are played here. See follower.h.
#include "tests/sim/follower.h"

#include <stdlib.h>

#include "tests/sim/payload.h"
#include "tests/sim/story.h"

struct play {
    struct service svc;
    struct copy *c;
    struct reactor *r;
    struct replica_peer peers[2];
    struct replica_lead role;
    struct shard_append append;
    struct shard_append_part batch;
    bool appends, fetches; // under way
};

static void on_reply(struct service *svc, uint32_t from, const struct spsc_msg *m)
{
    struct play *p = SL_CONTAINER_OF(svc, struct play, svc);
    *(m->op == SHARD_APPEND ? &p->appends : &p->fetches) = false;
}

static void tell_shard(struct play *p, uint16_t op, void *request)
{
    reactor_request(p->r, reactor_id(p->r), op, p->svc.kind)->u[0] = (uint64_t)(uintptr_t)request;
}

static struct log_ends ends(const struct play *p)
{
    struct log_ends e;
    log_get_ends(replica_log(p->c->part), &e);
    return e;
}

// Returns the end, once the leader's disk has it.
static int64_t produce(struct play *p, int16_t acks)
{
    uint32_t bytes, records;
    struct payload_spec spec = {.max_bytes = 300, .producer_id = -1};
    free(p->batch.records);
    uint8_t *batch = payload_make(p->c->r, &spec, &bytes, &records);
    int64_t end = ends(p).appended_end + records;
    p->batch = (struct shard_append_part){
        .topic_id = p->c->of->topic->id, .records = batch, .bytes = (int32_t)bytes};
    p->append = (struct shard_append){
        .parts = &p->batch, .n = 1, .acks = acks, .api_version = 9, .timeout_ms = 100000};
    p->appends = true;
    tell_shard(p, SHARD_APPEND, &p->append);
    while (ends(p).durable_end < end || (acks == 1 && p->appends))
        fiber_sleep(MS);
    return end;
}

static void report(struct play *p, int32_t broker, int64_t offset, int32_t last_epoch)
{
    struct shard_fetch_part part = {.topic_id = p->c->of->topic->id,
                                    .fetch_offset = offset,
                                    .current_leader_epoch = -1,
                                    .last_fetched_epoch = last_epoch};
    struct shard_fetch f = {.parts = &part, .n = 1, .who = {.follower = true, .broker = broker}};
    p->fetches = true;
    for (tell_shard(p, SHARD_FETCH, &f); p->fetches;)
        fiber_yield();
}

static void new_epoch(struct play *p)
{
    p->role.leader_epoch++;
    replica_lead(p->c->part, &p->role);
}

static void note_proposal(void *arg, struct part *part, struct leader_proposal *q)
{
    *(bool *)arg = true;
}

static void expect(struct play *p, int64_t high_watermark, bool proposal, const char *when)
{
    bool proposes = false;
    leader_each_proposal(shard_on(p->r), note_proposal, &proposes);
    if (ends(p).high_watermark != high_watermark || proposes != proposal)
        run_fail(p->c->r, "%s, the high watermark is %lld, and there is %s proposal", when,
                 (long long)ends(p).high_watermark, proposes ? "a" : "no");
}

void leader_races(void *copy)
{
    static struct play play; // its service outlives this fiber
    struct play *p = &play;
    *p = (struct play){.svc = {.kind = SVC_COORD, .name = "play", .on_msg = on_reply},
                       .c = copy,
                       .r = reactor_current(),
                       .peers = {{.id = 2, .in_sync = true, .alive = true, .eligible = true},
                                 {.id = 3, .alive = true, .eligible = true}},
                       .role = {.peers = p->peers, .peers_n = 2}};
    reactor_add_service(p->r, &p->svc);
    p->c->verified = true;
    new_epoch(p);
    int64_t first = produce(p, 1);
    report(p, 2, first, 0);
    expect(p, 0, false, "after a fetch of a follower with another leader's records");
    new_epoch(p);
    report(p, 3, 0, -1);
    expect(p, 0, false, "when a follower lacks what an earlier epoch may have acknowledged");
    report(p, 2, first, -1);
    report(p, 3, first, -1);
    report(p, 2, produce(p, 1), -1);
    expect(p, first, true, "while a follower is being added");
    new_epoch(p);
    (void)produce(p, -1);
    leader_check_lag(p->c->part);
    expect(p, first, true, "while a follower is being taken out");
    replica_follow(p->c->part, p->role.leader_epoch + 1);
    fiber_sleep(SEC);
    if (p->appends || p->batch.error != KERR_NOT_LEADER_OR_FOLLOWER)
        run_fail(p->c->r, "an append is not told that the lead has gone");
    free(p->batch.records);
    p->c->stopped = true;
}
