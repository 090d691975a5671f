// See prevalidate.h. A request passes through two stages. Each has its own lanes, so that validation does not wait behind the much
// slower recompression. A request is sent as a whole, so its largest batch chooses the lane.
//
// Validation has only a small and a large lane, because it does not know beforehand to how much a batch decompresses. It goes by the
// compressed size, and a batch that outgrows the small lane begins again in the large one.
#include "net/produce/prevalidate.h"

#include "engine/base/canary.h"
#include "engine/base/must.h"
#include "engine/batch/convert.h"
#include "engine/batch/lane.h"
#include "engine/io/expiry_clock.h"
#include "engine/shard/produce/prevalidated.h"
#include "net/api/common.h"

#include <stdlib.h>

enum {
    SMALL_BATCH = 4096, // bytes; without compression it is not worth the bookkeeping
    // Work is counted in decompressed bytes.
    VALIDATE_SLICE = 256 << 10,
    RECOMPRESS_SLICE = COMPRESS_WINDOW,
    STEP_WORK = 1024, // added for each step, so that many tiny batches also fill a slice
    // Of one batch. They bound the decompressor's memory, and the wait of the other connections.
    SMALL_WORK_MAX = LANE_MEDIUM_MAX,
    BATCH_WORK_MAX = 8 << 20
};

struct batch {
    struct shard_append_part *part;
    struct prevalidated out;
};

struct prevalidation {
    struct list_node in_conn, in_stage, in_holders;
    struct req *r;
    void (*send)(struct req *r);
    bool recompresses;     // a valid batch is not in its topic's codec, and validation is not over
    enum batch_lane lane;  // for that: the last one that any of its batches needs
    bool outgrown;         // batch `at` is too large for the small lane
    uint32_t n, at;        // `at` is the next batch for the present stage
    struct batch *batches; // not in the request's arena, where it could have to wait for response memory
};

// One lane of a stage.
struct stage {
    struct list_node queue;
    bool begun; // the first request's present batch
    // Works on a batch for about `budget`, and returns the work done. It leaves `begun` set if there is more.
    uint64_t (*step)(struct prevalidator *v, struct stage *stage, struct prevalidation *job, uint64_t budget);
};

struct validating {
    struct stage stage;
    struct decompress_ctx decompress;
    struct validator validator;
};

struct recompressing {
    struct stage stage;
    struct convert_ctx convert;
    struct converter converter;
    struct validate_result converted;
};

struct prevalidator {
    struct net *net;
    struct validating small, large;
    struct recompressing recompressing[LANE_COUNT];
    struct list_node holders; // requests that have `batches`
    uint64_t held_bytes;      // of those, and of recompressed records
};

static bool has_memory(const struct prevalidator *v, size_t bytes)
{
    return v->held_bytes + bytes < v->net->cfg.frame_pool_bytes / 2;
}

// False: the batch is left to its shard.
static bool check_header(const struct req *r, struct batch *b)
{
    const struct shard_append_part *part = b->part;
    const struct meta_topic *topic = api_topic_by_id(r, &part->topic_id);
    struct log_config log;
    if (!topic || (uint32_t)part->partition >= topic->partitions_n || r->conn->closing)
        return false;
    meta_log_config(net_config(r->net), topic, part->partition, &log);
    b->out.rules = producer_rules(&log, r->version, expiry_stamp_ms(r->net->r));
    b->out.codec = log.converts && !SL_CANARY(CONVERT_IGNORED)
                       ? log.codec
                       : batch_attr_codec(batch_attributes(part->records));
    b->out.level = log.codec_level;
    return log.validate_records &&
           !validate_header(&b->out.rules, part->records, (size_t)part->bytes, &b->out.result);
}

static bool needs_recompression(const struct batch *b)
{
    return b->part->prevalidated && b->out.codec != batch_attr_codec(b->out.result.info.attributes);
}

static void queue_in(struct stage *stage, struct prevalidation *job)
{
    list_remove(&job->in_stage);
    list_push_back(&stage->queue, &job->in_stage);
}

static void queue_for_validation(struct prevalidator *v, struct prevalidation *job)
{
    bool small = true;
    for (uint32_t i = 0; i < job->n; i++)
        small &= job->batches[i].part->bytes <= LANE_SMALL_MAX;
    queue_in(small ? &v->small.stage : &v->large.stage, job);
}

// Sends the request, and those behind it that only waited for it.
static void release(struct prevalidator *v, struct prevalidation *job)
{
    list_remove(&job->in_stage);
    do {
        struct conn *c = job->r->conn;
        list_remove(&job->in_conn);
        struct list_node *next = list_first(&c->validating);
        job->send(job->r); // the connection may go with its last request
        job = next ? list_entry(next, struct prevalidation, in_conn) : NULL;
    } while (job && !job->n);
    if (job)
        queue_for_validation(v, job);
}

static void next_batch(struct prevalidator *v, struct stage *stage, struct prevalidation *job)
{
    if (job->outgrown) {
        job->outgrown = false;
        queue_in(&v->large.stage, job);
    } else if (++job->at < job->n) {
        queue_in(stage, job);
    } else if (job->recompresses) {
        queue_in(&v->recompressing[job->lane].stage, job);
        job->at = 0;
        job->recompresses = false;
    } else {
        release(v, job);
    }
}

static uint64_t validate_step(struct prevalidator *v, struct stage *stage, struct prevalidation *job,
                              uint64_t budget)
{
    struct validating *lane = SL_CONTAINER_OF(stage, struct validating, stage);
    struct batch *b = &job->batches[job->at];
    if (!stage->begun) {
        if (!check_header(job->r, b))
            return 0;
        (void)validator_begin(&lane->validator, &b->out.rules, &lane->decompress,
                              b->part->records + BATCH_RECORDS, &b->out.result);
    }
    uint64_t before = validator_work(&lane->validator);
    bool complete = b->out.result.error || validator_step(&lane->validator, budget) == 0;
    uint64_t after = validator_work(&lane->validator);
    stage->begun = !complete && after < (lane == &v->small ? SMALL_WORK_MAX : BATCH_WORK_MAX);
    if (!stage->begun)
        validator_end(&lane->validator);
    job->outgrown = !complete && !stage->begun && lane == &v->small;
    // An error may come from damage in transit. The shard checks the CRC, and then has the producer retry.
    if (complete && !b->out.result.error)
        b->part->prevalidated = &b->out;
    else if (SL_CANARY(PREVALIDATION_REFUSES))
        b->part->withheld = b->out.result.error;
    if (needs_recompression(b)) {
        job->recompresses = true;
        job->lane = SL_MAX(job->lane, lane_of(b->out.result.records_bytes, b->out.codec, b->out.level));
    }
    return after - before;
}

static uint64_t recompress_step(struct prevalidator *v, struct stage *stage, struct prevalidation *job,
                                uint64_t budget)
{
    struct recompressing *lane = SL_CONTAINER_OF(stage, struct recompressing, stage);
    struct batch *b = &job->batches[job->at];
    if (!stage->begun) {
        if (!needs_recompression(b) || job->r->conn->closing || !has_memory(v, 0))
            return 0;
        lane->converted = b->out.result;
        (void)convert_begin(&lane->converter, &lane->convert, b->part->records, b->out.codec, b->out.level,
                            b->out.rules.max_message_bytes, &lane->converted);
    }
    stage->begun = convert_step(&lane->converter, budget) != 0;
    if (stage->begun)
        return budget;
    b->out.recompressed = convert_end(&lane->converter);
    if (b->out.recompressed) {
        b->out.result = lane->converted;
        v->held_bytes += lane->converted.info.size;
    }
    return b->out.result.records_bytes;
}

static bool run_stage(struct prevalidator *v, struct stage *stage, uint64_t slice)
{
    uint64_t work = 0;
    while (work < slice && !list_empty(&stage->queue)) {
        struct prevalidation *job = list_entry(list_first(&stage->queue), struct prevalidation, in_stage);
        bool timed = quota_any(v->net);
        uint64_t began = timed ? io_now_ns(reactor_io(v->net->r)) : 0;
        work += STEP_WORK + stage->step(v, stage, job, slice - work);
        if (timed)
            job->r->busy_ns += io_now_ns(reactor_io(v->net->r)) - began;
        if (!stage->begun)
            next_batch(v, stage, job);
    }
    return work > 0;
}

bool prevalidator_run(struct prevalidator *v)
{
    bool any = run_stage(v, &v->small.stage, VALIDATE_SLICE);
    any |= run_stage(v, &v->large.stage, VALIDATE_SLICE);
    for (int i = 0; i < LANE_COUNT; i++)
        any |= run_stage(v, &v->recompressing[i].stage, RECOMPRESS_SLICE);
    return any;
}

// Counts the batches that are worth validating here, and lists them in `out` unless that is NULL.
static uint32_t select_batches(struct shard_append *appends, uint32_t shards, bool all, struct batch *out)
{
    uint32_t n = 0;
    for (struct shard_append *a = appends; a < appends + shards; a++)
        for (uint32_t i = 0; i < a->n; i++) {
            struct shard_append_part *part = &a->parts[i];
            if (part->withheld || part->bytes < BATCH_HEADER_SIZE ||
                (!all && part->bytes <= SMALL_BATCH && !batch_attr_codec(batch_attributes(part->records))))
                continue;
            if (out)
                out[n].part = part;
            n++;
        }
    return n;
}

struct prevalidation *prevalidation_begin(struct req *r, struct shard_append *appends, bool recompresses,
                                          void (*send)(struct req *r))
{
    struct prevalidator *v = r->net->prevalidator;
    uint32_t n = select_batches(appends, net_shards(r->net), recompresses, NULL);
    if (!has_memory(v, n * sizeof(struct batch)))
        n = 0;
    bool first = list_empty(&r->conn->validating);
    if (!n && (first || SL_CANARY(PREVALIDATION_OVERTAKEN)))
        return NULL;
    struct prevalidation *job = req_alloc(r, sizeof(*job));
    req_commit(r);
    req_count_pipelined(r);
    job->r = r;
    job->send = send;
    list_init(&job->in_stage);
    list_init(&job->in_holders);
    if (n) {
        job->batches = must_calloc(n, sizeof(struct batch));
        job->n = select_batches(appends, net_shards(r->net), recompresses, job->batches);
        v->held_bytes += n * sizeof(struct batch);
        list_push_back(&v->holders, &job->in_holders);
    }
    list_push_back(&r->conn->validating, &job->in_conn);
    if (first)
        queue_for_validation(v, job);
    return job;
}

void prevalidation_end(struct prevalidation *job)
{
    if (!list_linked(&job->in_holders))
        return;
    list_remove(&job->in_holders);
    for (const struct batch *b = job->batches; b < job->batches + job->n; b++) {
        job->r->net->prevalidator->held_bytes -=
            sizeof(*b) + (b->out.recompressed ? b->out.result.info.size : 0);
        free(b->out.recompressed);
    }
    free(job->batches);
}

struct prevalidator *prevalidator_create(struct net *n)
{
    for (uint32_t s = 0; s < net_shards(n); s++)
        if (net_shard_reactor(n, s) == reactor_id(n->r))
            return NULL;
    struct prevalidator *v = must_have(malloc(sizeof(*v)));
    *v =
        (struct prevalidator){.net = n, .small.stage.step = validate_step, .large.stage.step = validate_step};
    list_init(&v->small.stage.queue);
    list_init(&v->large.stage.queue);
    for (int i = 0; i < LANE_COUNT; i++) {
        v->recompressing[i].stage.step = recompress_step;
        list_init(&v->recompressing[i].stage.queue);
    }
    list_init(&v->holders);
    return v;
}

static void validating_destroy(struct validating *lane)
{
    if (lane->stage.begun)
        validator_end(&lane->validator);
    decompress_ctx_destroy(&lane->decompress);
}

static void recompressing_destroy(struct recompressing *lane)
{
    if (lane->stage.begun)
        free(convert_end(&lane->converter));
    convert_ctx_destroy(&lane->convert);
}

void prevalidator_destroy(struct prevalidator *v)
{
    if (!v)
        return;
    validating_destroy(&v->small);
    validating_destroy(&v->large);
    for (int i = 0; i < LANE_COUNT; i++)
        recompressing_destroy(&v->recompressing[i]);
    while (!list_empty(&v->holders))
        prevalidation_end(list_entry(list_first(&v->holders), struct prevalidation, in_holders));
    SL_ASSERT(!v->held_bytes);
    free(v);
}
