// See plots.h.
#include "tests/sim/plots.h"

#include <stdio.h>

#include "engine/base/must.h"
#include "engine/batch/record.h"
#include "engine/coord/runtime/coord.h"
#include "engine/log/format/producer_state.h"
#include "proto/gen/all.h"
#include "proto/gen/keys.h"
#include "tests/sim/dial.h"
#include "tests/sim/people.h"
#include "tests/sim/story.h"

#define TOPIC KP_STR_LIT("plots")
enum { MAIN, SIDE, ENDING, LINKS };
enum { OFFSETS_PARTITIONS = 2 }; // as broker_life.c sets it
enum { OLD = 0, NEW = 1 };       // transaction.version 0 and 2: what is added to the version of a request
static const uint64_t ARRIVED = 50 * MS, FROZEN = 300 * MS;

struct plots {
    struct run *r;
    struct io *io;
    struct reactor *re;
    struct link *links[LINKS];
    struct arena arena;
    char name[48]; // of the transactional id and the group
    int64_t pid;
    int16_t epoch;
    int32_t coordinator_epoch; // of the life before
    bool over;
};

// A request under way.
struct sent {
    struct ask ask;
    struct fiber_wait wait;
};

static void came(struct ask *a)
{
    fiber_wait_done(&SL_CONTAINER_OF(a, struct sent, ask)->wait);
}

static struct sent *post(struct plots *p, int link, int16_t api, int version, const void *req)
{
    struct sent *s = must_array(&p->arena, 1, sizeof(*s));
    void *resp = must_array(&p->arena, 1, kp_message_find(KP_KIND_RESPONSE, api)->struct_size);
    s->ask =
        (struct ask){.api = api, .version = (int16_t)version, .resp = resp, .into = &p->arena, .done = came};
    fiber_wait_add(&s->wait, 1);
    ask_send(must_have(dial(p->r, p->re, BROKER_PORT, &p->links[link])), &s->ask, req);
    return s;
}

static void *await(struct plots *p, struct sent *s)
{
    fiber_wait(&s->wait);
    if (s->ask.err)
        run_fail(p->r, "%s: a request of API %d has no answer", p->name, s->ask.api);
    ask_free(&s->ask);
    return s->ask.resp;
}

#define ANSWER(p, sent, name) ((struct kp_##name##_response *)await((p), (sent)))

static void expect(struct plots *p, int16_t got, int16_t wanted, const char *what)
{
    if (got != wanted)
        run_fail(p->r, "%s: %s is answered %s, not %s", p->name, what, kerr_name(got), kerr_name(wanted));
}

// ---- requests --------------------------------------------------------------------------------------------------------
static struct sent *init(struct plots *p, int link)
{
    struct kp_init_producer_id_request req = {kp_str_of(p->name), 60000, -1, -1};
    return post(p, link, KEY_INIT_PRODUCER_ID, 4, &req);
}

static void add(struct plots *p, int32_t partition)
{
    struct kp_add_partitions_to_txn_request_add_partitions_to_txn_topic t = {TOPIC, &partition, 1};
    struct kp_add_partitions_to_txn_request req = {.v3_and_below_transactional_id = kp_str_of(p->name),
                                                   .v3_and_below_producer_id = p->pid,
                                                   .v3_and_below_producer_epoch = p->epoch,
                                                   .v3_and_below_topics = &t,
                                                   .v3_and_below_topics_n = 1};
    __auto_type resp = ANSWER(p, post(p, MAIN, KEY_ADD_PARTITIONS_TO_TXN, 3, &req), add_partitions_to_txn);
    expect(p, resp->results_by_topic_v3_and_below->results_by_partition->partition_error_code, KERR_NONE,
           "AddPartitionsToTxn");
}

static struct sent *produce(struct plots *p, int rules, int32_t partition, int32_t sequence)
{
    struct batch_builder b = {.limit = 0};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    const uint8_t *bytes;
    size_t n;
    o.producer_id = p->pid;
    o.producer_epoch = p->epoch;
    o.base_sequence = sequence;
    o.transactional = true;
    SL_ASSERT(!batch_builder_append(&b, sim_wall_ms(p->r->w), RECORD_NULL, RECORD_NULL, NULL, 0));
    SL_ASSERT(!batch_builder_finish(&b, &o, NULL, &bytes, &n));
    struct kp_produce_request_partition_produce_data part = {partition, {.p = bytes, .n = (int32_t)n}};
    struct kp_produce_request_topic_produce_data t = {
        .name = TOPIC, .partition_data = &part, .partition_data_n = 1};
    struct sent *s = post(p, MAIN, KEY_PRODUCE, 11 + rules,
                          &(struct kp_produce_request){kp_str_of(p->name), -1, 30000, &t, 1});
    batch_builder_destroy(&b);
    return s;
}

static int16_t produced(struct plots *p, struct sent *s)
{
    return ANSWER(p, s, produce)->responses->partition_responses->error_code;
}

static struct sent *commit_offset(struct plots *p, struct kp_str member, int32_t generation)
{
    struct kp_txn_offset_commit_request_txn_offset_commit_request_partition part = {.committed_offset = 1};
    struct kp_txn_offset_commit_request_txn_offset_commit_request_topic t = {
        .name = TOPIC, .partitions = &part, .partitions_n = 1};
    struct kp_txn_offset_commit_request req = {
        kp_str_of(p->name), kp_str_of(p->name), p->pid, p->epoch, generation, member, KP_STR_NULL, &t, 1};
    return post(p, MAIN, KEY_TXN_OFFSET_COMMIT, 5, &req);
}

static int16_t offset_committed(struct plots *p, struct sent *s)
{
    return ANSWER(p, s, txn_offset_commit)->topics->partitions->error_code;
}

static int16_t fetch_offsets(struct plots *p)
{
    struct kp_offset_fetch_request req = {.group_id = kp_str_of(p->name), .topics_n = -1};
    return ANSWER(p, post(p, SIDE, KEY_OFFSET_FETCH, 7, &req), offset_fetch)->error_code;
}

static int16_t abort_marker(struct plots *p, struct kp_str topic, int32_t partition)
{
    struct kp_write_txn_markers_request_writable_txn_marker_topic t = {topic, &partition, 1};
    struct kp_write_txn_markers_request_writable_txn_marker m = {
        p->pid, p->epoch, false, &t, 1, p->coordinator_epoch, 2};
    struct kp_write_txn_markers_request req = {&m, 1};
    return ANSWER(p, post(p, SIDE, KEY_WRITE_TXN_MARKERS, 2, &req), write_txn_markers)
        ->markers->topics->partitions->error_code;
}

static struct sent *end(struct plots *p, int rules)
{
    struct kp_end_txn_request req = {kp_str_of(p->name), p->pid, p->epoch, true};
    p->epoch = (int16_t)(p->epoch + rules);
    return post(p, ENDING, KEY_END_TXN, 4 + rules, &req);
}

static void ended(struct plots *p, struct sent *s)
{
    expect(p, ANSWER(p, s, end_txn)->error_code, KERR_NONE, "EndTxn");
}

// ---- scenes ----------------------------------------------------------------------------------------------------------
// A new producer with an open transaction in partition 0. The life is named twice, which keeps the hash of a
// plot even or odd: it has the same coordinator in each life.
static void begin(struct plots *p, const char *plot)
{
    const struct kp_init_producer_id_response *resp;
    snprintf(p->name, sizeof(p->name), "%s-%u-%u", plot, p->r->life_no, p->r->life_no);
    for (resp = await(p, init(p, MAIN)); resp->error_code || fetch_offsets(p); resp = await(p, init(p, MAIN)))
        fiber_sleep(ARRIVED); // coordinators load
    p->pid = resp->producer_id;
    p->epoch = resp->producer_epoch;
    add(p, 0);
}

static struct sent *end_slowly(struct plots *p, int rules)
{
    sim_world_faults(p->r->w)->writes_wait_until = sim_now_ns(p->r->w) + FROZEN;
    struct sent *s = end(p, rules);
    fiber_sleep(ARRIVED);
    return s;
}

static void check_coordinator_epoch(struct plots *p)
{
    struct kp_describe_producers_request_topic_request t = {TOPIC, &(int32_t){0}, 1};
    struct kp_describe_producers_request req = {&t, 1};
    __auto_type part =
        ANSWER(p, post(p, SIDE, KEY_DESCRIBE_PRODUCERS, 0, &req), describe_producers)->topics->partitions;
    int32_t epoch = -1;
    for (int32_t i = 0; i < part->active_producers_n; i++)
        if (part->active_producers[i].producer_id == p->pid)
            epoch = part->active_producers[i].coordinator_epoch;
    if (epoch <= p->coordinator_epoch)
        run_fail(p->r, "%s: coordinator epoch %d follows %d", p->name, epoch, p->coordinator_epoch);
    p->coordinator_epoch = epoch;
}

static void late_marker(struct plots *p)
{
    begin(p, "late-marker");
    ended(p, end(p, NEW));
    expect(p, produced(p, produce(p, NEW, 0, 0)), KERR_NONE, "Produce");
    expect(p, offset_committed(p, commit_offset(p, KP_STR_LIT(""), -1)), KERR_NONE, "TxnOffsetCommit");
    check_coordinator_epoch(p);
    int32_t groups = coord_partition_of(p->name, strlen(p->name), OFFSETS_PARTITIONS);
    expect(p, abort_marker(p, TOPIC, 0), KERR_INVALID_PRODUCER_EPOCH, "a late marker");
    expect(p, abort_marker(p, KP_STR_LIT(COORD_GROUP_TOPIC), groups), KERR_INVALID_PRODUCER_EPOCH,
           "a late marker of offsets");
    expect(p, fetch_offsets(p), KERR_NONE, "OffsetFetch behind a refused marker");
    ended(p, end(p, NEW));
}

static void member_leaves(struct plots *p)
{
    begin(p, "member-leaves");
    struct kp_str topic = TOPIC;
    struct kp_consumer_group_heartbeat_request beat;
    kp_consumer_group_heartbeat_request_init(&beat);
    beat.group_id = beat.member_id = kp_str_of(p->name);
    beat.rebalance_timeout_ms = 10000;
    beat.subscribed_topic_names = &topic;
    beat.subscribed_topic_names_n = 1;
    beat.topic_partitions_n = 0;
    int32_t epoch = ANSWER(p, post(p, SIDE, KEY_CONSUMER_GROUP_HEARTBEAT, 1, &beat), consumer_group_heartbeat)
                        ->member_epoch;
    expect(p, offset_committed(p, commit_offset(p, beat.member_id, epoch)), KERR_NONE, "a member's commit");
    struct sent *ending = end_slowly(p, NEW), *held = commit_offset(p, beat.member_id, epoch);
    fiber_sleep(ARRIVED);
    beat.member_epoch = -1;
    await(p, post(p, SIDE, KEY_CONSUMER_GROUP_HEARTBEAT, 1, &beat));
    expect(p, offset_committed(p, held), KERR_UNKNOWN_MEMBER_ID, "the commit of a member that has left");
    ended(p, ending);
    ended(p, end(p, NEW));
}

static void client_leaves(struct plots *p)
{
    begin(p, "client-leaves");
    struct sent *ending = end_slowly(p, OLD), *held = init(p, SIDE);
    fiber_sleep(ARRIVED);
    dial_end(&p->links[SIDE]);
    ask_free(&held->ask);
    ended(p, ending);
    add(p, 0);
    ended(p, end(p, OLD));
}

static void batches_wait(struct plots *p)
{
    struct sent *held[5];
    begin(p, "batches-wait");
    struct sent *ending = end_slowly(p, NEW);
    for (int32_t i = 0; i < (int32_t)SL_ARRAY_LEN(held); i++)
        held[i] = produce(p, NEW, 1, i);
    for (size_t i = 0; i < SL_ARRAY_LEN(held); i++)
        expect(p, produced(p, held[i]), KERR_NONE, "a held batch");
    ended(p, ending);
    ended(p, end(p, NEW));
}

// The log does not know the producer, and would take any sequence as its first.
static void first_batch_refused(struct plots *p)
{
    begin(p, "first-refused");
    struct sent *ending = end_slowly(p, OLD);
    expect(p, produced(p, produce(p, OLD, 1, 0)), KERR_NOT_ENOUGH_REPLICAS, "a batch between transactions");
    ended(p, ending);
    add(p, 1);
    expect(p, produced(p, produce(p, OLD, 1, 1)), KERR_OUT_OF_ORDER_SEQUENCE_NUMBER,
           "the batch behind a refused one");
    expect(p, produced(p, produce(p, OLD, 1, 0)), KERR_NONE, "the refused batch, sent again");
    ended(p, end(p, OLD));
}

// The producer state lists the last five batches, and the log is searched for the others.
static void repeat_all(struct plots *p, int32_t from, int32_t to, int16_t wanted, const char *what)
{
    for (int32_t sequence = from; sequence < to; sequence++)
        expect(p, produced(p, produce(p, OLD, 0, sequence)), wanted, what);
}

// Under the old rules a transaction's end leaves the epoch, and so the sequences, as they are.
static void sequences_are_reused(struct plots *p)
{
    enum { BATCHES = PRODUCER_BATCHES_KEPT + 2 };
    begin(p, "sequences-reused");
    repeat_all(p, 0, BATCHES, KERR_NONE, "Produce");
    repeat_all(p, 0, BATCHES, KERR_NONE, "a retry in its own transaction");
    struct kp_end_txn_request aborts = {kp_str_of(p->name), p->pid, p->epoch, false};
    ended(p, post(p, ENDING, KEY_END_TXN, 4 + OLD, &aborts));
    add(p, 0);
    repeat_all(p, 0, BATCHES, KERR_TRANSACTION_ABORTABLE, "a batch with the sequence of an aborted one");
    repeat_all(p, BATCHES, BATCHES + 1, KERR_NONE, "the first batch of the next transaction");
    repeat_all(p, 0, BATCHES, KERR_TRANSACTION_ABORTABLE, "such a batch beside an open transaction");
    repeat_all(p, BATCHES, BATCHES + 1, KERR_NONE, "a retry of a transaction's first batch");
    ended(p, end(p, OLD));
}

// The decision has raised the epoch, and the producer has not heard of that.
static void end_is_repeated(struct plots *p)
{
    begin(p, "end-repeated");
    struct kp_end_txn_request again = {kp_str_of(p->name), p->pid, p->epoch, true};
    struct sent *ending = end_slowly(p, NEW);
    ended(p, post(p, SIDE, KEY_END_TXN, 4 + NEW, &again));
    ended(p, ending);
}

// ---- the whole -------------------------------------------------------------------------------------------------------
static void play(void *arg)
{
    struct plots *p = arg;
    struct kp_create_topics_request_creatable_topic t = {
        .name = TOPIC, .num_partitions = 2, .replication_factor = -1};
    arena_init(&p->arena, 0);
    await(p, post(p, MAIN, KEY_CREATE_TOPICS, 7, &(struct kp_create_topics_request){&t, 1, 30000, false}));
    late_marker(p);
    member_leaves(p);
    client_leaves(p);
    batches_wait(p);
    first_batch_refused(p);
    sequences_are_reused(p);
    end_is_repeated(p);
    for (int i = 0; i < LINKS; i++)
        dial_end(&p->links[i]);
    arena_free(&p->arena);
    p->over = true;
}

static bool over(void *plots)
{
    return ((struct plots *)plots)->over;
}

static struct plots *create(struct run *r)
{
    struct plots *p = must_calloc(1, sizeof(*p));
    struct sim_process *proc = sim_process_create(r->w, NULL);
    *p = (struct plots){.r = r, .io = sim_io_create(proc), .coordinator_epoch = -1};
    struct reactor_group *group = must_have(reactor_group_create(1, &p->io, 4, NULL));
    p->re = reactor_group_get(group, 0);
    sim_attach(proc, group);
    return p;
}

void plots_play(struct run *r)
{
    struct plots *p = r->plots = r->plots ? r->plots : create(r);
    sl_canary_first_epoch = 0;
    p->over = false;
    SL_ASSERT(fiber_spawn(p->re, play, p, 64 << 10));
    if (!sim_run(r->w, 120 * SEC, over, p))
        run_fail(r, "%s does not end", p->name);
}
