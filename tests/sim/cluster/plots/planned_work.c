// See planned_work.h. Producers write to "t" with acks=1 and without idempotence, and send a batch again after any error.
#include "tests/sim/cluster/plots/planned_work.h"

#include "engine/meta/node_flags.h"
#include "proto/gen/alter_partition_reassignments_request.h"
#include "proto/gen/alter_partition_reassignments_response.h"
#include "proto/gen/elect_leaders_request.h"
#include "proto/gen/elect_leaders_response.h"
#include "proto/gen/fetch_request.h"
#include "proto/gen/fetch_response.h"
#include "tests/sim/cluster/setting.h"

enum { WRITERS = 4, BATCHES_MAX = 4096, ELECTION_MS = 2500 };

// A seed's plots run one after the other.
static struct load {
    struct stage *s;
    int32_t leader, leader_epoch; // as the plot has seen them last
    uint32_t pause_ms, acked[WRITERS];
    int32_t slowed; // a node; 0: none
    uint64_t slowed_at, longest_wait;
    bool may_refuse, may_repeat, acks_all;
} load;

static uint64_t now(const struct stage *s)
{
    return sim_now_ns(s->r->w);
}

// ---- producers --------------------------------------------------------------------------------------------------------------
static void see_leader(void)
{
    const struct meta_image *img = cluster_image(&load.s->c);
    const struct meta_topic *t = img ? meta_find_topic(img, "t", 1) : NULL;
    if (t && t->partitions->leader > 0 && t->partitions->leader_epoch >= load.leader_epoch) {
        load.leader = t->partitions->leader;
        load.leader_epoch = t->partitions->leader_epoch;
    }
}

static void write_batch(struct visitor *v, int32_t *acked_in)
{
    struct stage *s = load.s;
    uint64_t since = now(s);
    for (see_leader(); true; see_leader()) {
        int32_t epoch = load.leader_epoch;
        if (v->node != load.leader)
            visitor_move_to(v, load.leader);
        int16_t error = visitor_produce(v, s->c.parts, load.acks_all ? -1 : 1, NULL);
        if (!error) {
            *acked_in = epoch;
            break;
        }
        see_leader();
        if (load.leader_epoch == *acked_in && !load.may_refuse)
            run_fail(s->r, "a leader responds with %s before it has a successor", kerr_name(error));
    }
    load.longest_wait = SL_MAX(load.longest_wait, now(s) - since);
}

static void writer(void *acked)
{
    struct cluster *c = &load.s->c;
    struct stamp stamp = {.writer = (uint32_t)((uint32_t *)acked - load.acked)};
    struct visitor v;
    int32_t acked_in = -1;
    visitor_init(&v, c);
    v.timeout_ms = 30000;
    for (; !c->ending && stamp.number < BATCHES_MAX; load.acked[stamp.writer] = ++stamp.number) {
        (void)visitor_fill(&v, stamp, &BATCH_OPTIONS_DEFAULT);
        write_batch(&v, &acked_in);
        fiber_sleep(run_below(c->r, load.pause_ms) * MS);
    }
    visitor_end(&v);
    c->clients--;
}

// Node 1 leads, and node 2 is the preferred leader.
static void begin(struct stage *s, const char *min_isr, uint32_t pause_ms)
{
    // With the simulator's smaller sizes, every change of the brokers' settings is refused, and a distant follower falls behind.
    static const char *const SETTINGS[] = {"log.cleaner.dedupe.buffer.size", "2097152",
                                           "replica.fetch.max.bytes", "65536", NULL};
    s->settings = s->settings ? s->settings : SETTINGS;
    s->c.lag_ms = 120000;
    s->c.session_ms = 9000;
    s->c.rush = true; // small records
    s->c.parts[0] = (struct history){.c = &s->c, .topic = "t"};
    stage_up(s, "4123");
    stage_create(s, "t", "123", min_isr);
    stage_move(s, "t", "213");
    load = (struct load){.s = s, .leader = 1, .pause_ms = pause_ms};
    for (uint32_t i = 0; i < WRITERS; i++)
        clients_spawn(&s->c, writer, &load.acked[i]);
    io_doorbell(NULL, reactor_io(s->c.people));
    stage_pass(s, 200 * MS);
}

// Each writer's batches follow each other. Returns the offset after the last one.
static int64_t read_once(struct stage *s, int64_t offset, uint32_t next[WRITERS])
{
    struct kp_fetch_request_fetch_partition part;
    struct kp_fetch_request_fetch_topic t = {
        .topic = KP_STR_LIT("t"), .partitions = &part, .partitions_n = 1};
    struct kp_fetch_request request;
    struct kp_fetch_response m;
    struct batch_info b;
    kp_fetch_request_init(&request);
    kp_fetch_request_fetch_partition_init(&part);
    part.fetch_offset = offset;
    part.partition_max_bytes = 20000;
    request.topics = &t;
    request.topics_n = 1;
    if (!stage_ask(s, stage_leader(s, "t"), KEY_FETCH, 12, &request, &m))
        return offset;
    const struct kp_records *in = &m.responses[0].partitions->records;
    for (int32_t at = 0; at < in->n && !batch_parse(in->p + at, (size_t)(in->n - at), &b);
         at += (int32_t)b.size) {
        struct record_iter it;
        struct record record;
        struct stamp stamp;
        record_iter_init(&it, in->p + at + BATCH_RECORDS, b.size - BATCH_RECORDS, b.record_count);
        SL_ASSERT(record_iter_next(&it, &record) == 1);
        offset = batch_info_last_offset(&b) + 1;
        if (record.key.len != sizeof(stamp))
            continue;
        memcpy(&stamp, record.key.p, sizeof(stamp));
        if (load.may_repeat && stamp.number + 1 == next[stamp.writer])
            continue;
        if (stamp.number != next[stamp.writer]++)
            run_fail(s->r, "a batch of writer %u is %s, at offset %lld", stamp.writer,
                     stamp.number < next[stamp.writer] ? "stored twice" : "lost", (long long)b.base_offset);
    }
    return offset;
}

static void verify(struct stage *s)
{
    uint32_t next[WRITERS] = {0};
    stage_pass(s, 200 * MS);
    s->c.ending = true;
    STAGE_AWAIT(s, !s->c.clients, "a producer gets no acknowledgement");
    stage_verify(s, "t");
    int64_t offset = 0, end = stage_ends(s, stage_leader(s, "t"), "t").high_watermark;
    STAGE_AWAIT(s, (offset = read_once(s, offset, next)) >= end, "t cannot be read");
    if (memcmp(next, load.acked, sizeof(next)) != 0)
        run_fail(s->r, "a writer's last batches are lost");
}

// ---- the operator -----------------------------------------------------------------------------------------------------------
struct election {
    int32_t partition;
    struct kp_elect_leaders_request_topic_partitions topic;
    struct kp_elect_leaders_request request;
    struct kp_elect_leaders_response response;
};

// It lives in the stage's arena.
static struct election *election_make(struct stage *s)
{
    struct election *e = arena_zalloc(&s->arena, sizeof(*e));
    e->topic = (struct kp_elect_leaders_request_topic_partitions){KP_STR_LIT("t"), &e->partition, 1};
    e->request = (struct kp_elect_leaders_request){
        .topic_partitions = &e->topic, .topic_partitions_n = 1, .timeout_ms = ELECTION_MS};
    return e;
}

static int16_t elect(struct stage *s)
{
    struct election *e = election_make(s);
    int32_t epoch = stage_partition(s, "t")->leader_epoch;
    if (!stage_ask(s, STAGE_CONTROLLER, KEY_ELECT_LEADERS, 2, &e->request, &e->response) ||
        e->response.error_code)
        run_fail(s->r, "an election gets no result");
    int16_t error = e->response.replica_election_results->partition_result->error_code;
    if (!error && stage_partition(s, "t")->leader_epoch == epoch)
        run_fail(s->r, "an election succeeds before the leader has changed");
    return error;
}

static void begin_election(struct stage *s)
{
    struct election *e = election_make(s);
    (void)stage_begin_ask(s, STAGE_CONTROLLER, KEY_ELECT_LEADERS, 2, &e->request, &e->response);
}

static void delay_links(struct stage *s, int32_t id, uint64_t ns)
{
    for (uint32_t other = 1; other <= 3; other++)
        sim_link_delay(s->r->w, (uint32_t)id, other, other == (uint32_t)id ? 0 : ns);
}

static void end_slowness(struct stage *s)
{
    delay_links(s, load.slowed, 0);
    disks_slow(&s->c, stage_node(s, load.slowed), DISK_ALL, 0);
}

static bool slowed_is_kept_out(struct stage *s)
{
    const struct meta_partition *p = stage_partition(s, "t");
    return load.slowed && meta_ids_have(p->replicas, p->replicas_n, load.slowed) &&
           !meta_ids_have(p->isr, p->isr_n, load.slowed) && now(s) > load.slowed_at + 5 * SEC;
}

// A replica that is slow enough leaves the ISR, and stays out. Work that needs it can go on only when its trouble has ended.
// Its probation begins then, and so does the time limit.
static void await_work(struct stage *s, bool (*is_done)(struct stage *s), const char *failure)
{
    bool done = false;
    STAGE_AWAIT(s, slowed_is_kept_out(s) || (done = is_done(s)), "%s", failure);
    if (done)
        return;
    end_slowness(s);
    STAGE_AWAIT(s, is_done(s), "%s", failure);
}

static bool needs_no_election(struct stage *s)
{
    return elect(s) == KERR_ELECTION_NOT_NEEDED;
}

static bool move_has_ended(struct stage *s)
{
    const struct meta_partition *p = stage_partition(s, "t");
    return !p->adding_n && !p->removing_n;
}

static void elect_until_done(struct stage *s)
{
    await_work(s, needs_no_election, "t does not get its preferred leader");
}

static void set_demoted(struct stage *s, int32_t id, bool demoted)
{
    char key[NODE_FLAG_KEY_MAX];
    struct setting_change c;
    setting_change_init(&c, "", node_flag_key(id, NODE_FLAG_DEMOTED, key), demoted ? "true" : NULL);
    c.resource.resource_type = META_RES_BROKER;
    if (!stage_ask(s, STAGE_CONTROLLER, KEY_INCREMENTAL_ALTER_CONFIGS, 1, &c.request, &c.response) ||
        c.response.responses[0].error_code)
        run_fail(s->r, "node %d is neither demoted nor promoted", id);
}

static void move_and_wait(struct stage *s, const char *replicas)
{
    stage_move(s, "t", replicas);
    await_work(s, move_has_ended, "the move of t does not end");
}

// ---- the plots --------------------------------------------------------------------------------------------------------------
void plot_election_under_load(struct stage *s)
{
    begin(s, "1", 4);
    delay_links(s, 1, 20 * MS);
    delay_links(s, 3, 20 * MS); // its reports come late
    stage_pass(s, 200 * MS);
    if (elect(s) || stage_leader(s, "t") != 2 || stage_partition(s, "t")->isr_n != 3)
        run_fail(s->r, "the election fails, or costs the old leader its place in the ISR");
    verify(s);
    if (load.longest_wait > 500 * MS)
        run_fail(s->r, "a producer has waited for more than a few round trips");
}

static void work(struct stage *s, uint32_t kind)
{
    static const char *const ORDERS[] = {"123", "231", "312"}, *const WITHOUT[] = {"23", "31", "12"};
    int32_t leader = stage_leader(s, "t");
    if (kind == 0) {
        run_say(s->r, "node %d restarts", leader);
        stage_stop(s, leader);
        stage_up(s, (char[]){(char)('0' + leader), 0});
    } else if (kind == 1) {
        move_and_wait(s, ORDERS[leader % 3]);
        elect_until_done(s);
    } else if (kind == 2) {
        run_say(s->r, "node %d is demoted and promoted", leader);
        set_demoted(s, leader, true);
        elect_until_done(s);
        set_demoted(s, leader, false);
        elect_until_done(s);
    } else {
        move_and_wait(s, WITHOUT[leader - 1]);
        move_and_wait(s, ORDERS[run_below(s->r, 3)]);
    }
}

// Every kind of work, each beside a drawn trouble of any broker.
void plot_day_of_planned_work(struct stage *s)
{
    begin(s, run_chance(s->r, 1, 2) ? "1" : "2", 60);
    for (uint32_t i = 0, first = run_below(s->r, 4); i < 6; i++) {
        int32_t id = run_chance(s->r, 1, 2) ? stage_leader(s, "t") : 1 + (int32_t)run_below(s->r, 3);
        uint64_t ns = run_skewed(s->r, 1, 300) * MS;
        if (run_chance(s->r, 1, 2))
            delay_links(s, id, ns);
        else
            disks_slow(&s->c, stage_node(s, id), DISK_ALL, ns / 10);
        if (run_chance(s->r, 1, 3))
            sim_process_pause(stage_node(s, 1 + (int32_t)run_below(s->r, 3))->p, run_below(s->r, 1000) * MS);
        stage_pass(s, 100 * MS);
        load.slowed = id;
        load.slowed_at = now(s);
        work(s, (first + i) % 4);
        end_slowness(s);
        stage_await_sets(s, "t", "123", "");
    }
    verify(s);
}

// Node 3 stays in the ISR, and lacks records.
static void begin_behind(struct stage *s)
{
    begin(s, "1", 100);
    stage_cut(s, 1, "3", true);
    stage_pass(s, 200 * MS);
}

void plot_election_is_postponed(struct stage *s)
{
    begin_behind(s);
    if (elect(s) != KERR_REQUEST_TIMED_OUT || stage_leader(s, "t") != 1)
        run_fail(s->r, "an election does not wait for a follower");
    stage_pass(s, SEC);
    uint32_t acked = load.acked[0];
    stage_pass(s, SEC);
    if (load.acked[0] == acked || stage_leader(s, "t") != 1)
        run_fail(s->r, "the leader does not serve on");
    stage_cut(s, 1, "3", false);
    STAGE_AWAIT(s, stage_leader(s, "t") == 2, "the leader does not try again");
    verify(s);
    if (load.longest_wait > 3100 * MS)
        run_fail(s->r, "a producer has waited for more than 3 s");
}

void plot_election_expires(struct stage *s)
{
    begin_behind(s);
    begin_election(s);
    stage_pass(s, 62 * SEC);
    load.longest_wait = 0;
    stage_pass(s, 14 * SEC);
    if (load.longest_wait > SEC || stage_leader(s, "t") != 1)
        run_fail(s->r, "an election that cannot succeed keeps delaying producers");
}

// Node 3 has been added and leads, and node 2 is down. The operator sends the request twice.
void plot_move_is_cancelled(struct stage *s)
{
    struct kp_alter_partition_reassignments_request_reassignable_partition part = {.replicas_n = -1};
    struct kp_alter_partition_reassignments_request_reassignable_topic t = {
        .name = KP_STR_LIT("t"), .partitions = &part, .partitions_n = 1};
    struct kp_alter_partition_reassignments_request request = {.topics = &t, .topics_n = 1};
    struct kp_alter_partition_reassignments_response m;
    begin(s, "1", 20);
    move_and_wait(s, "1");
    stage_stop(s, 2);
    stage_move(s, "t", "32");
    stage_await_sets(s, "t", "13", "");
    elect_until_done(s);
    delay_links(s, 3, 100 * MS);
    stage_pass(s, 300 * MS);
    for (int i = 0; i < 2; i++)
        if (!stage_ask(s, STAGE_CONTROLLER, KEY_ALTER_PARTITION_REASSIGNMENTS, 1, &request, &m))
            run_fail(s->r, "a cancellation gets no response");
    STAGE_AWAIT(s, stage_partition(s, "t")->replicas_n == 1 && stage_leader(s, "t") == 1,
                "t does not return");
    verify(s);
}

void plot_failover_during_hand_over(struct stage *s)
{
    begin_behind(s);
    begin_election(s);
    stage_pass(s, 200 * MS);
    load.may_refuse = load.may_repeat = true;
    uint64_t since = now(s);
    stage_kill(s, 1);
    STAGE_AWAIT(s, stage_leader(s, "t") != 1, "a dead node goes on leading");
    if (now(s) - since > SEC || stage_partition(s, "t")->hand_over)
        run_fail(s->r, "a failover waits for a hand-over");
    verify(s); // node 2 had everything
}

// The leader's request never arrives, and the next controller has only the metadata.
void plot_hand_over_outlasts_controller(struct stage *s)
{
    begin(s, "2", 100);
    sim_hold_request(s->r->w, 1, STAGE_CONTROLLER, KEY_ALTER_PARTITION);
    if (run_chance(s->r, 1, 2))
        begin_election(s);
    else
        stage_move(s, "t", "23");
    STAGE_AWAIT(s, !sim_hold_pending(s->r->w), "the leader does not hand over");
    stage_kill(s, STAGE_CONTROLLER);
    stage_pass(s, 3500 * MS);
    uint32_t acked = load.acked[0];
    stage_pass(s, 500 * MS);
    if (load.acked[0] == acked)
        run_fail(s->r, "a partition waits for a controller");
    s->c.ending = true; // a batch that waits for the followers at the change may be repeated
    STAGE_AWAIT(s, !s->c.clients, "a producer gets no acknowledgement");
    stage_up(s, "4");
    STAGE_AWAIT(s, stage_leader(s, "t") == 2 && !stage_partition(s, "t")->removing_n,
                "the hand-over is lost");
    verify(s);
}

void plot_election_below_min_isr(struct stage *s)
{
    stage_up(s, "4123");
    stage_create(s, "t", "123", "3");
    stage_move(s, "t", "213");
    stage_stop(s, 3);
    if (!stage_try_write(s, "t", 1) || elect(s) || stage_leader(s, "t") != 2)
        run_fail(s->r, "an election waits for a high watermark that stands still");
}

void plot_full_leader_drains(struct stage *s)
{
    stage_node(s, 1)->metadata_drive = true;
    begin(s, "1", 20);
    load.may_refuse = true;
    delay_links(s, 1, 600 * MS);
    stage_pass(s, SEC);
    disks_fill(&s->c, stage_node(s, 1), DISK_DATA, true);
    stage_find_full(s, "123");
    STAGE_AWAIT(s, stage_leader(s, "t") != 1, "node 1 goes on leading");
    verify(s);
}

// ---- a sick leader, or a follower that lags ---------------------------------------------------------------------------------
static void await_successor(struct stage *s, uint64_t within_ns)
{
    uint64_t since = now(s);
    for (; stage_leader(s, "t") != 2; stage_pass(s, 20 * MS))
        if (now(s) - since > within_ns)
            run_fail(s->r, "node 2 does not lead within %llu ms", (unsigned long long)(within_ns / MS));
}

static void begin_election_or_move(struct stage *s)
{
    if (run_chance(s->r, 1, 2))
        begin_election(s);
    else
        stage_move(s, "t", "23");
}

static void expect_obstacle(struct stage *s, const char *words)
{
    struct election *e = election_make(s);
    SL_ASSERT(stage_ask(s, STAGE_CONTROLLER, KEY_ELECT_LEADERS, 2, &e->request, &e->response));
    struct kp_str text = e->response.replica_election_results->partition_result->error_message;
    if (text.n <= 0 || !memmem(text.p, (size_t)text.n, words, strlen(words)))
        run_fail(s->r, "an election does not say \"%s\", but \"%.*s\"", words, SL_MAX(text.n, 0),
                 text.n > 0 ? text.p : "");
}

static bool is_replaced_while_muted(void *stage)
{
    struct stage *s = stage;
    sim_hold_request(s->r->w, 1, STAGE_CONTROLLER, KEY_ALTER_PARTITION);
    return stage_leader(s, "t") == 2;
}

// Its heartbeats pass. It has drained, so nothing is lost.
void plot_leader_is_silent(struct stage *s)
{
    begin(s, "1", 100);
    load.may_repeat = true;
    (void)is_replaced_while_muted(s);
    begin_election_or_move(s);
    if (sim_run(s->r->w, 8 * SEC, is_replaced_while_muted, s) ||
        !sim_run(s->r->w, 7 * SEC, is_replaced_while_muted, s))
        run_fail(s->r, "a silent leader is not replaced after 8 to 15 s");
    sim_release_requests(s->r->w);
    verify(s);
}

// Node 1 leads, and nobody leaves the ISR or is fenced soon.
static void begin_without_load(struct stage *s)
{
    static const char *const SETTINGS[] = {"log.cleaner.dedupe.buffer.size", "2097152", NULL};
    s->settings = SETTINGS;
    s->c.lag_ms = 120000;
    s->c.session_ms = 18000;
    stage_up(s, "4123");
    stage_create(s, "t", "123", "1");
}

// Before anything is written to the successor.
static void expect_kept(struct stage *s, int64_t acknowledged_end)
{
    stage_pass(s, SEC);
    int64_t lost = acknowledged_end - stage_ends(s, stage_leader(s, "t"), "t").appended_end;
    if (lost > 0)
        run_fail(s->r, "%lld records are lost that were acknowledged with acks=1", (long long)lost);
    stage_verify(s, "t");
}

// Clients and followers still reach it, and its session outlasts the outage.
void plot_leader_reaches_no_controller(struct stage *s)
{
    begin_without_load(s);
    stage_cut(s, STAGE_CONTROLLER, "1", true);
    stage_move(s, "t", "23");
    int64_t end = stage_ends(s, 1, "t").appended_end;
    for (uint64_t until = now(s) + 14 * SEC; now(s) < until; stage_pass(s, 400 * MS))
        end += stage_try_write_at(s, 1, "t", 1);
    stage_cut(s, STAGE_CONTROLLER, "1", false);
    STAGE_AWAIT(s, move_has_ended(s), "the move of t does not end");
    expect_kept(s, end);
}

// Node 2 is next in line and lacks records, which node 3 has.
void plot_force_beside_laggard(struct stage *s)
{
    begin_without_load(s);
    stage_cut(s, 1, "2", true);
    for (int i = 0; i < 5; i++)
        STAGE_AWAIT(s, stage_try_write_at(s, 1, "t", 1), "t takes no writes");
    int64_t end = stage_ends(s, 1, "t").appended_end;
    if (run_chance(s->r, 1, 2))
        set_demoted(s, 1, true);
    else
        stage_move(s, "t", "23");
    (void)elect(s);
    expect_obstacle(s, "Broker 2, a follower");
    struct election *e = election_make(s);
    e->request.force = true;
    if (!stage_ask(s, STAGE_CONTROLLER, KEY_ELECT_LEADERS, 2, &e->request, &e->response) ||
        stage_leader(s, "t") == 1)
        run_fail(s->r, "a forced election waits for the leader");
    stage_cut(s, 1, "2", false);
    expect_kept(s, end);
}

void plot_leader_cannot_connect(struct stage *s)
{
    begin(s, "1", 100);
    sim_host_shortage(stage_node(s, 1)->host, &(struct sim_shortage){.no_descriptors_until = UINT64_MAX});
    begin_election_or_move(s);
    await_successor(s, 4 * SEC);
    sim_host_shortage(stage_node(s, 1)->host, &(struct sim_shortage){0});
    verify(s);
}

void plot_leader_disk_lags(struct stage *s)
{
    stage_node(s, 1)->metadata_drive = true;
    begin(s, "1", 20);
    set_demoted(s, 1, true);
    disks_slow(&s->c, stage_node(s, 1), DISK_DATA, 4 * SEC);
    stage_pass(s, 100 * MS);
    begin_election(s);
    await_successor(s, 2500 * MS);
    stage_pass(s, 200 * MS);
    disks_slow(&s->c, stage_node(s, 1), DISK_DATA, 0);
    verify(s);
}

// Its ring takes nothing any more. Later than 250 ms into that, appends bypass the ring and wait for the journal.
void plot_cached_leader_freezes(struct stage *s)
{
    bool bypasses = run_chance(s->r, 1, 2);
    stage_node(s, 1)->metadata_drive = true;
    begin(s, run_chance(s->r, 1, 2) ? "1" : "2", 20);
    load.acks_all = run_chance(s->r, 3, 4);
    stage_set_config(s, "t", "write.caching", "true");
    stage_pass(s, 500 * MS);
    disks_freeze(&s->c, stage_node(s, 1), DISK_DATA, true);
    stage_pass(s, (bypasses ? 400 : 50) * MS);
    if (bypasses)
        stage_begin_write(s, "t");
    uint64_t since = now(s);
    if (elect(s) || stage_leader(s, "t") != 2 || now(s) - since > 400 * MS)
        run_fail(s->r, "the election fails, or waits for the frozen disk");
    stage_pass(s, 100 * MS);
    if (!stage_try_write(s, "t", -1) || now(s) - since > 600 * MS)
        run_fail(s->r, "the new leader waits for the frozen disk");
    disks_repair(&s->c, stage_node(s, 1));
    verify(s);
}

// The leader's disk is slow, so that appends are waiting for it when the move begins.
void plot_move_drops_laggard(struct stage *s)
{
    stage_node(s, 1)->metadata_drive = true;
    begin_behind(s);
    disks_slow(&s->c, stage_node(s, 1), DISK_DATA, (100 + run_below(s->r, 400)) * MS);
    stage_pass(s, 200 * MS);
    stage_move(s, "t", "2");
    await_successor(s, 2500 * MS);
    stage_pass(s, 200 * MS);
    disks_slow(&s->c, stage_node(s, 1), DISK_DATA, 0);
    verify(s);
}

void plot_follower_is_far_behind(struct stage *s)
{
    begin_behind(s);
    stage_pass(s, 4 * SEC);
    begin_election_or_move(s);
    stage_pass(s, 13 * SEC);
    expect_obstacle(s, "Broker 3, a follower");
    if (load.longest_wait > SEC)
        run_fail(s->r, "producers wait for a follower that cannot catch up");
    stage_cut(s, 1, "3", false);
    await_successor(s, 6 * SEC);
    verify(s);
}

// The drain and the controller take 2 s each. The first report passes: after 4 s of silence the controller may ask anew, and a new
// drain rightly waits for node 3.
void plot_late_drain_and_late_controller(struct stage *s)
{
    begin_behind(s);
    begin_election(s);
    stage_pass(s, 2 * SEC);
    sim_hold_request(s->r->w, 1, STAGE_CONTROLLER, KEY_ALTER_PARTITION);
    stage_cut(s, 1, "3", false);
    stage_pass(s, 500 * MS);
    stage_cut(s, 1, "3", true);
    stage_pass(s, 1500 * MS);
    sim_release_requests(s->r->w);
    await_successor(s, SEC);
    verify(s);
}

// Only the other topic has node 3 as a follower.
void plot_stop_beside_laggard(struct stage *s)
{
    begin(s, "1", 20);
    move_and_wait(s, "12");
    stage_create(s, "u", "13", "1");
    stage_cut(s, 1, "3", true);
    stage_begin_write(s, "u");
    stage_pass(s, 100 * MS);
    stage_stop(s, 1);
    verify(s);
    if (load.longest_wait > SEC)
        run_fail(s->r, "a producer waits for another topic's follower");
}

void plot_request_beside_election(struct stage *s)
{
    begin_behind(s);
    struct election *e = election_make(s);
    (void)stage_begin_ask(s, 2, KEY_ELECT_LEADERS, 2, &e->request, &e->response);
    stage_pass(s, 100 * MS);
    uint64_t since = now(s);
    if (!stage_create_at(s, "2", "u", "2", "1") || now(s) - since > SEC)
        run_fail(s->r, "a forwarded request waits for an election");
}

void plot_replaced_with_stuck_metadata(struct stage *s)
{
    struct election *e = election_make(s);
    s->c.session_ms = 9000;
    stage_node(s, 1)->metadata_drive = true;
    stage_up(s, "4123");
    stage_create(s, "t", "123", "1");
    stage_move(s, "t", "213");
    disks_freeze(&s->c, stage_node(s, 1), DISK_METADATA, true);
    e->request.force = true;
    if (!stage_ask(s, STAGE_CONTROLLER, KEY_ELECT_LEADERS, 2, &e->request, &e->response) ||
        stage_leader(s, "t") != 2)
        run_fail(s->r, "a forced election waits for the leader");
    uint32_t safe = s->acks_n;
    for (uint64_t since = now(s); stage_try_write_at(s, 1, "t", 1); stage_pass(s, 100 * MS))
        if (now(s) - since > 5 * MS * STAGE_LAG_MS)
            run_fail(s->r, "a leader that was replaced goes on acknowledging");
    s->acks_n = safe;
    disks_freeze(&s->c, stage_node(s, 1), DISK_METADATA, false);
    stage_await_sets(s, "t", "123", "");
    stage_verify(s, "t");
}

// ---- after a restart --------------------------------------------------------------------------------------------------------
static void restart(struct stage *s, int32_t id)
{
    stage_stop(s, id);
    stage_up(s, (char[]){(char)('0' + id), 0});
}

// Node 2 comes back. Then the controller restarts, or another node does at about the time of the hand-over. "u" is written with acks=0.
void plot_leadership_returns(struct stage *s)
{
    static const char *const SETTINGS[] = {"auto.leader.rebalance.enable",
                                           "true",
                                           "leader.imbalance.check.interval.seconds",
                                           "300",
                                           "replica.fetch.max.bytes",
                                           "65536",
                                           NULL};
    s->settings = SETTINGS;
    begin(s, run_chance(s->r, 1, 2) ? "1" : "2", 400);
    stage_create(s, "u", "21", "1");
    elect_until_done(s);
    restart(s, 2);
    (void)stage_try_write(s, "u", 0);
    stage_await_sets(s, "t", "123", "");
    uint64_t since = now(s);
    bool fails_over = run_chance(s->r, 1, 2);
    if (fails_over)
        restart(s, STAGE_CONTROLLER);
    stage_pass(s, since + 20 * SEC - now(s));
    if (stage_leader(s, "t") != 1)
        run_fail(s->r, "node 2 leads before DNS caches have its address");
    delay_links(s, 1, 20 * MS);
    stage_pass(s, 5 * SEC + run_below(s->r, 6000) * MS);
    if (!fails_over)
        restart(s, 3);
    await_successor(s, 15 * SEC);
    stage_pass(s, 5 * SEC);
    if (stage_leader(s, "u") != 1)
        run_fail(s->r, "a topic that is written with acks=0 changes its leader");
    verify(s);
}
