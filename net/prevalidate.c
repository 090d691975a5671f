// See prevalidate.h. A request passes through two stages. Each has its own queue, so that validation does not wait behind the much
// slower recompression.
#include "net/prevalidate.h"

#include "engine/base/canary.h"
#include "engine/base/must.h"
#include "engine/batch/convert.h"
#include "engine/io/expiry_clock.h"
#include "engine/shard/prevalidated.h"
#include "net/api/common.h"

#include <stdlib.h>

enum {
    SMALL_BATCH = 4096, // bytes; without compression it is not worth the bookkeeping
    // Work is counted in decompressed bytes.
    VALIDATE_SLICE = 256 << 10,
    RECOMPRESS_SLICE = COMPRESS_WINDOW,
    STEP_WORK = 1024,        // added for each step, so that many tiny batches also fill a slice
    BATCH_WORK_MAX = 8 << 20 // bounds the decompressor's memory, and the wait of the other connections
};

struct batch {
    struct shard_append_part *part;
    struct prevalidated out;
};

struct prevalidation {
    struct list_node in_conn, in_stage, in_holders;
    struct req *r;
    void (*send)(struct req *r);
    bool recompresses;     // a valid batch is not in its topic's codec
    uint32_t n, at;        // `at` is the next batch for the present stage
    struct batch *batches; // not in the request's arena, where it could have to wait for response memory
};

struct stage {
    struct list_node queue;
    bool begun; // the first request's present batch
    // Works on a batch for about `budget`, and returns the work done. It leaves `begun` set if there is more.
    uint64_t (*step)(struct prevalidator *v, struct prevalidation *job, uint64_t budget);
};

struct prevalidator {
    struct net *net;
    struct stage validating, recompressing;
    struct decompress_ctx decompress;
    struct validator validator;
    struct convert_ctx convert;
    struct converter converter;
    struct validate_result converted;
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

static uint64_t validate_step(struct prevalidator *v, struct prevalidation *job, uint64_t budget)
{
    struct batch *b = &job->batches[job->at];
    if (!v->validating.begun) {
        if (!check_header(job->r, b))
            return 0;
        (void)validator_begin(&v->validator, &b->out.rules, &v->decompress, b->part->records + BATCH_RECORDS,
                              &b->out.result);
    }
    uint64_t before = validator_work(&v->validator);
    bool complete = b->out.result.error || validator_step(&v->validator, budget) == 0;
    uint64_t after = validator_work(&v->validator);
    v->validating.begun = !complete && after < BATCH_WORK_MAX;
    if (!v->validating.begun)
        validator_end(&v->validator);
    // An error may come from damage in transit. The shard checks the CRC, and then has the producer retry.
    if (complete && !b->out.result.error)
        b->part->prevalidated = &b->out;
    else if (SL_CANARY(PREVALIDATION_REFUSES))
        b->part->withheld = b->out.result.error;
    job->recompresses |= needs_recompression(b);
    return after - before;
}

static uint64_t recompress_step(struct prevalidator *v, struct prevalidation *job, uint64_t budget)
{
    struct batch *b = &job->batches[job->at];
    if (!v->recompressing.begun) {
        if (!needs_recompression(b) || job->r->conn->closing || !has_memory(v, 0))
            return 0;
        v->converted = b->out.result;
        (void)convert_begin(&v->converter, &v->convert, b->part->records, b->out.codec, b->out.level,
                            b->out.rules.max_message_bytes, &v->converted);
    }
    v->recompressing.begun = convert_step(&v->converter, budget) != 0;
    if (v->recompressing.begun)
        return budget;
    b->out.recompressed = convert_end(&v->converter);
    if (b->out.recompressed) {
        b->out.result = v->converted;
        v->held_bytes += v->converted.info.size;
    }
    return b->out.result.records_bytes;
}

// Sends the request, and those behind it that only waited for it.
static void release(struct prevalidator *v, struct prevalidation *job)
{
    do {
        struct conn *c = job->r->conn;
        list_remove(&job->in_conn);
        struct list_node *next = list_first(&c->validating);
        job->send(job->r); // the connection may go with its last request
        job = next ? list_entry(next, struct prevalidation, in_conn) : NULL;
    } while (job && !job->n);
    if (job)
        list_push_back(&v->validating.queue, &job->in_stage);
}

static void next_batch(struct prevalidator *v, struct stage *stage, struct prevalidation *job)
{
    list_remove(&job->in_stage);
    if (++job->at < job->n) {
        list_push_back(&stage->queue, &job->in_stage);
    } else if (stage == &v->validating && job->recompresses) {
        job->at = 0;
        list_push_back(&v->recompressing.queue, &job->in_stage);
    } else {
        release(v, job);
    }
}

static bool run_stage(struct prevalidator *v, struct stage *stage, uint64_t slice)
{
    uint64_t work = 0;
    while (work < slice && !list_empty(&stage->queue)) {
        struct prevalidation *job = list_entry(list_first(&stage->queue), struct prevalidation, in_stage);
        bool timed = quota_any(v->net);
        uint64_t began = timed ? io_now_ns(reactor_io(v->net->r)) : 0;
        work += STEP_WORK + stage->step(v, job, slice - work);
        if (timed)
            job->r->busy_ns += io_now_ns(reactor_io(v->net->r)) - began;
        if (!stage->begun)
            next_batch(v, stage, job);
    }
    return work > 0;
}

bool prevalidator_run(struct prevalidator *v)
{
    bool any = run_stage(v, &v->validating, VALIDATE_SLICE);
    return run_stage(v, &v->recompressing, RECOMPRESS_SLICE) || any;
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
    list_init(&job->in_holders);
    if (n) {
        job->batches = must_calloc(n, sizeof(struct batch));
        job->n = select_batches(appends, net_shards(r->net), recompresses, job->batches);
        v->held_bytes += n * sizeof(struct batch);
        list_push_back(&v->holders, &job->in_holders);
    }
    list_push_back(&r->conn->validating, &job->in_conn);
    if (first)
        list_push_back(&v->validating.queue, &job->in_stage);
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
    *v = (struct prevalidator){
        .net = n, .validating.step = validate_step, .recompressing.step = recompress_step};
    list_init(&v->validating.queue);
    list_init(&v->recompressing.queue);
    list_init(&v->holders);
    return v;
}

void prevalidator_destroy(struct prevalidator *v)
{
    if (!v)
        return;
    if (v->validating.begun)
        validator_end(&v->validator);
    if (v->recompressing.begun)
        free(convert_end(&v->converter));
    while (!list_empty(&v->holders))
        prevalidation_end(list_entry(list_first(&v->holders), struct prevalidation, in_holders));
    SL_ASSERT(!v->held_bytes);
    decompress_ctx_destroy(&v->decompress);
    convert_ctx_destroy(&v->convert);
    free(v);
}
