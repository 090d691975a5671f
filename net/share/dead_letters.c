// The leader of a share partition writes its due records (window.h) to the group's dead-letter topic, and then archives them.
//
// A writer is a fiber that makes one attempt with one batch. A partition that waits for a writer or for its next attempt holds
// nothing but its window. Groups take turns, and none gets all writers, so a slow topic does not hold up the others.
#include "net/share/share_private.h"

#include "engine/base/canary.h"
#include "engine/config/dead_letters.h"
#include "engine/coord/share/letters.h"
#include "engine/io/expiry_clock.h"
#include "engine/shard/health/recent_failures.h"
#include "net/cluster/cluster.h"
#include "proto/gen/produce_request.h"
#include "proto/gen/produce_response.h"

#include <errno.h>
#include <stdio.h>

enum {
    WRITERS = PEER_LINKS / 2, // of a net service; the other connections to a broker stay free for share state
    GROUP_WRITERS = 4,
    RANGES_MAX = 1024, // of one attempt
    READ_BYTES = 256 << 10,
    WRITE_TIMEOUT_MS = 15000,
    PAUSE_FIRST_MS = 10,
    PAUSE_DOUBLINGS = 7,
    READS_MIN = 5,            // so that a process that was suspended does not give up at once
    READ_PATIENCE_MS = 30000, // then the unreadable records' letters have headers only
};

struct share_writer {
    struct net *net;
    struct share_part *part;
    uint32_t generation; // of the part's window
    struct share_settings set;
    char source[SHARE_TOPIC_TEXT];
    struct api_part_key target;
    struct share_letters letters;
    struct transcoder transcoder;
    struct arena read_charge, arena; // are charged for the transcoder and for the batch
    struct fiber *fiber;
    bool replied;
    struct call call;
    struct peer_call peer;
    struct share_range due[];
};

static bool is_cancelled(const struct share_writer *w)
{
    return w->net->stopping || w->generation != w->part->generation;
}

// ---- waiting and memory ----------------------------------------------------------------------------------------------
static void wake(struct share_writer *w)
{
    w->replied = true;
    fiber_wake(w->fiber);
}

static void call_done(struct call *c)
{
    wake(SL_CONTAINER_OF(c, struct share_writer, call));
}

static void peer_done(struct peer_call *c)
{
    wake(SL_CONTAINER_OF(c, struct share_writer, peer));
}

static void await_reply(struct share_writer *w)
{
    fiber_park_until(&w->replied);
    w->replied = false;
}

// What another service borrows must outlive the fiber's stack, which a simulated crash frees first.
static void *lend(struct share_writer *w, size_t bytes)
{
    return must_array(&w->arena, 1, bytes);
}

static int reserve(struct share_writer *w, struct arena *a, size_t bytes)
{
    size_t charge = arena_charge_with(a, bytes);
    if (arena_reserve(a, charge))
        return 0;
    if (charge > budget_holder_max(a->budget))
        return -EFBIG;
    net_budget_wanted(w->net);
    return -ENOBUFS;
}

static int reserve_for_read(void *writer, size_t bytes)
{
    struct share_writer *w = writer;
    return reserve(w, &w->read_charge, bytes);
}

// A request to another broker has a copy of the batch.
static int reserve_for_batch(void *writer, size_t bytes)
{
    struct share_writer *w = writer;
    return reserve(w, &w->arena, 2 * bytes);
}

static int yield_if_due(void *writer)
{
    struct share_writer *w = writer;
    if (reactor_turn_spent(w->net->r))
        fiber_yield();
    return is_cancelled(w) ? -ECANCELED : 0;
}

// ---- outcomes --------------------------------------------------------------------------------------------------------
// Counts a failure, and sets the time of the next attempt.
static void retry_later(struct share_writer *w, uint32_t *failures)
{
    w->part->letters.pause_until =
        share_after_ms(w->net, (int64_t)PAUSE_FIRST_MS << SL_MIN(*failures, (uint32_t)PAUSE_DOUBLINGS));
    ++*failures;
}

// False: reads have failed for too long.
static bool read_later(struct share_writer *w)
{
    struct share_part *p = w->part;
    if (!p->letters.read_deadline)
        p->letters.read_deadline = share_after_ms(w->net, READ_PATIENCE_MS);
    if (p->letters.failed_reads >= READS_MIN && reactor_now(w->net->r) >= p->letters.read_deadline)
        return false;
    retry_later(w, &p->letters.failed_reads);
    return true;
}

// Archives the writer's records below offset `end`. Returns how many.
static uint64_t archive(struct share_writer *w, int64_t end)
{
    if (end == INT64_MAX || share_letters_next(&w->letters) == INT64_MAX)
        w->part->letters.read_deadline = 0;
    w->part->letters.failed_reads = w->part->letters.failed_writes = 0;
    return share_window_archive(&w->part->window, w->due, w->letters.due_n, end);
}

static void note_failure(struct net *n, enum recent_kind kind, uint64_t count, const char *why)
{
    char cause[RECENT_CAUSE_MAX];
    (void)snprintf(cause, sizeof(cause), "cause: %s. The broker's log names the group and the topic", why);
    recent_failures_add(n->cfg.health, kind, reactor_now(n->r), count, cause);
}

static void count_dropped(struct net *n, uint64_t records, const char *why)
{
    reactor_count(n->r, METRIC_SHARE_LETTERS_DROPPED, records);
    note_failure(n, RECENT_DROPPED_LETTERS, records, why);
}

static void drop(struct share_writer *w, int64_t end, const char *why)
{
    uint64_t records = archive(w, end);
    count_dropped(w->net, records, why);
    SL_LOG_EVERY(
        1000, SL_ERROR, "share",
        "records are archived without dead letters: group=%s partition=%s-%d offset=%lld records=%llu "
        "topic=%s error=%s",
        w->letters.group, w->source, w->letters.partition, (long long)w->due->first,
        (unsigned long long)records, w->set.letter_topic, why);
}

static const char *level_refusal(const struct net *n)
{
    return dead_letters_check_level(meta_feature_level(net_image(n), "share.version"));
}

void share_part_skipped_letters(struct share_part *p, uint64_t records)
{
    struct share_group *g = p->group;
    const char *topic = share_settings(g)->letter_topic, *why = level_refusal(g->net);
    if (!topic[0] || !why)
        return;
    count_dropped(g->net, records, why);
    SL_LOG_EVERY(10000, SL_ERROR, "share",
                 "records are archived without dead letters: group=%s records=%llu topic=%s error=%s", g->id,
                 (unsigned long long)records, topic, why);
}

// The topic takes no letter now. That has no time limit: the window bounds the letters that wait, and an operator can repair the topic, or
// unset it in the group.
static void delay(struct share_writer *w, const char *why)
{
    retry_later(w, &w->part->letters.failed_writes);
    if (w->part->letters.failed_writes <= PAUSE_DOUBLINGS)
        return;
    note_failure(w->net, RECENT_DELAYED_LETTERS, 1, why);
    SL_LOG_EVERY(
        10000, SL_WARN, "share",
        "dead letters are delayed, which can stop the group: repair the topic, or delete the group's "
        "errors.deadletterqueue.topic.name to drop them; group=%s partition=%s-%d topic=%s error=%s",
        w->letters.group, w->source, w->letters.partition, w->set.letter_topic, why);
}

// One letter that can never be written must neither stop the group, nor take the others of its batch along.
static void fail(struct share_writer *w, int16_t error, int64_t end)
{
    bool of_a_letter = error == KERR_INVALID_RECORD || error == KERR_MESSAGE_TOO_LARGE ||
                       error == KERR_RECORD_LIST_TOO_LARGE;
    if (of_a_letter && w->letters.batch.count > 1)
        w->part->letters.singly_below = end;
    else if (of_a_letter || SL_CANARY(SHARE_LETTER_NOT_RETRIED))
        drop(w, end, kerr_name(error));
    else if (error == KERR_NOT_ENOUGH_REPLICAS)
        delay(w, "the dead-letter topic is below its min.insync.replicas");
    else
        delay(w, kerr_name(error));
}

// ---- the topic -------------------------------------------------------------------------------------------------------
// Why the topic takes no dead letters, or NULL. `t` is NULL if it does not exist.
static const char *topic_refusal(const struct config *cfg, const char *name, const struct meta_topic *t)
{
    return dead_letters_check_topic(&(struct dead_letter_topic){
        .name = name,
        .prefix = cfg_str(cfg, CFG_ERRORS_DEADLETTERQUEUE_TOPIC_NAME_PREFIX),
        .exists = t != NULL,
        .enabled = t && t->config->dead_letters,
        .auto_create = cfg_bool(cfg, CFG_ERRORS_DEADLETTERQUEUE_AUTO_CREATE_TOPICS_ENABLE)});
}

const char *share_letters_obstacle(const struct net *n, const struct meta_resource *group)
{
    char name[SHARE_TOPIC_TEXT] = "";
    share_read_letter_topic(group, name);
    if (!name[0])
        return NULL;
    return level_refusal(n)
               ?: topic_refusal(net_config(n), name, meta_find_topic(net_image(n), name, strlen(name)));
}

// Success is LEADER_NOT_AVAILABLE too: the next attempt finds the topic.
static int16_t create_topic(struct share_writer *w)
{
    static const struct meta_config_entry configs[] = {
        {.key = "errors.deadletterqueue.group.enable", .value = "true"},
        {.key = "message.timestamp.type", .value = "CreateTime"}};
    struct meta_create_topic *t = lend(w, sizeof(*t));
    struct meta_create *create = lend(w, sizeof(*create));
    *t = (struct meta_create_topic){.name = w->set.letter_topic,
                                    .name_len = (int32_t)strlen(w->set.letter_topic),
                                    .partitions = -1,
                                    .replication_factor = -1,
                                    .configs = configs,
                                    .configs_n = SL_ARRAY_LEN(configs)};
    *create = (struct meta_create){.topics = t, .n = 1, .auto_create = true};
    net_create_topics(&w->call, w->net, NULL, create, call_done);
    await_reply(w);
    return !t->error || t->error == KERR_TOPIC_ALREADY_EXISTS ? KERR_LEADER_NOT_AVAILABLE : t->error;
}

// ---- reading the records ---------------------------------------------------------------------------------------------
// Copies the result of a read, so that the shard's memory is not pinned during decompression.
static int gather(struct share_writer *w, const struct shard_fetch_part *fp, uint8_t **out)
{
    int rc = transcode_input(&w->transcoder, fp->bytes, out);
    for (uint32_t i = 0, at = 0; !rc && at < fp->bytes; i++) {
        uint32_t n = SL_MIN(fp->pieces[i].len, fp->bytes - at);
        memcpy(*out + at, fp->pieces[i].p, n);
        at += n;
        rc = yield_if_due(w);
    }
    return rc;
}

// Adds the letters of one read. Errors are those of share_letters_add_copies, and -EAGAIN: the records cannot be read now.
static int copy_some(struct share_writer *w, struct shard_fetch *fetch, struct shard_fetch_part *fp)
{
    const struct share_part *p = w->part;
    int64_t next = share_letters_next(&w->letters);
    uint8_t *bytes = NULL;
    *fp = (struct shard_fetch_part){.topic_id = p->key.id,
                                    .partition = p->key.partition,
                                    .fetch_offset = next,
                                    .max_bytes = READ_BYTES,
                                    .current_leader_epoch = p->leader_epoch,
                                    .last_fetched_epoch = -1};
    *fetch = (struct shard_fetch){.parts = fp, .n = 1, .max_bytes = READ_BYTES, .min_one = true};
    call_begin(&w->call, w->net, p->shard_reactor, SHARD_FETCH, fetch, call_done);
    await_reply(w);
    int rc = fp->error || !fp->bytes ? -EAGAIN : gather(w, fp, &bytes);
    if (fetch->pins)
        net_settle(w->net, p->shard_reactor, fetch->pins, 0);
    if (fp->error == KERR_OFFSET_OUT_OF_RANGE && next < fp->log_start)
        return share_letters_add_headers(&w->letters, fp->log_start);
    if (rc)
        return rc == -EFBIG ? share_letters_add_headers(&w->letters, next + 1) : rc;
    fiber_lock(&w->net->share->decompressing);
    rc = share_letters_add_copies(&w->letters, &w->transcoder, bytes, fp->bytes);
    fiber_unlock(&w->net->share->decompressing);
    return !rc && share_letters_next(&w->letters) == next ? -EAGAIN : rc;
}

// Gives headers only to what a read has failed on: the damaged offsets, or else one record.
static int skip_unreadable(struct share_writer *w, const struct shard_fetch_part *fp)
{
    int64_t end = SL_MAX(fp->error ? fp->next_offset : 0, share_letters_next(&w->letters) + 1);
    return share_letters_add_headers(&w->letters, SL_CANARY(SHARE_LETTERS_STRIPPED) ? INT64_MAX : end);
}

// Unreadable records in a row share one time limit. Each that fails for another reason than the last gets READS_MIN attempts.
static void copy_records(struct share_writer *w)
{
    struct shard_fetch *fetch = lend(w, sizeof(*fetch));
    struct shard_fetch_part *fp = lend(w, sizeof(*fp));
    int16_t lasting = KERR_NONE;
    for (int rc = 0; !rc && share_letters_next(&w->letters) != INT64_MAX;) {
        rc = copy_some(w, fetch, fp);
        if (is_cancelled(w))
            break;
        if (w->letters.copied) {
            w->part->letters.read_deadline = w->part->letters.failed_reads = 0;
        } else if (rc && (w->letters.batch.count ? lasting && fp->error == lasting : !read_later(w))) {
            lasting = fp->error;
            rc = skip_unreadable(w, fp);
        }
    }
    transcoder_destroy(&w->transcoder);
    arena_free(&w->read_charge);
}

// False: there is nothing to write now.
static bool fill_batch(struct share_writer *w)
{
    if (w->set.letter_copies)
        copy_records(w);
    else
        (void)share_letters_add_headers(&w->letters, INT64_MAX); // the rest goes into the next batch
    return !is_cancelled(w) && w->letters.batch.count > 0;
}

// ---- writing the batch -----------------------------------------------------------------------------------------------
static int16_t append_here(struct share_writer *w, int32_t bytes)
{
    enum { PRODUCE_VERSION = 13 };
    struct shard_append_part *part = lend(w, sizeof(*part));
    struct shard_append *a = lend(w, sizeof(*a));
    uint32_t shard = net_shard_of(w->net, &w->target.id, w->target.partition);
    *part = (struct shard_append_part){.topic_id = w->target.id,
                                       .partition = w->target.partition,
                                       .records = w->letters.batch.buf,
                                       .bytes = bytes};
    *a = (struct shard_append){.parts = part,
                               .n = 1,
                               .acks = -1,
                               .api_version = PRODUCE_VERSION,
                               .timeout_ms = WRITE_TIMEOUT_MS,
                               .t_received = reactor_now(w->net->r)};
    call_begin(&w->call, w->net, net_shard_reactor(w->net, shard), SHARD_APPEND, a, call_done);
    await_reply(w);
    return part->error;
}

static int16_t produce_there(struct share_writer *w, int32_t bytes, int32_t leader)
{
    struct kp_produce_request_partition_produce_data *part = lend(w, sizeof(*part));
    struct kp_produce_request_topic_produce_data *topic = lend(w, sizeof(*topic));
    struct kp_produce_request *request = lend(w, sizeof(*request));
    struct kp_produce_response *response = lend(w, sizeof(*response));
    part->index = w->target.partition;
    part->records = (struct kp_records){.p = w->letters.batch.buf, .n = bytes};
    *topic = (struct kp_produce_request_topic_produce_data){.name = kp_str_of(w->set.letter_topic),
                                                            .topic_id = w->target.id,
                                                            .partition_data = part,
                                                            .partition_data_n = 1};
    *request = (struct kp_produce_request){.transactional_id = KP_STR_NULL,
                                           .acks = -1,
                                           .timeout_ms = WRITE_TIMEOUT_MS,
                                           .topic_data = topic,
                                           .topic_data_n = 1};
    w->peer = (struct peer_call){.node = leader,
                                 .api = KEY_PRODUCE,
                                 .req = request,
                                 .resp = response,
                                 .arena = &w->arena,
                                 .timeout_ms = WRITE_TIMEOUT_MS,
                                 .done = peer_done};
    peers_send(net_peers(w->net), &w->peer);
    await_reply(w);
    if (w->peer.err || response->responses_n != 1 || response->responses->partition_responses_n != 1)
        return KERR_NETWORK_EXCEPTION;
    return response->responses->partition_responses->error_code;
}

static void write_batch(struct share_writer *w, int32_t leader)
{
    struct share_letters *l = &w->letters;
    struct reactor *r = w->net->r;
    const uint8_t *batch;
    size_t n;
    int rc = batch_builder_finish(&l->batch, &BATCH_OPTIONS_DEFAULT, NULL, &batch, &n);
    SL_ASSERT(!rc && batch == l->batch.buf); // only compression moves it, or can fail
    int16_t error = leader == net_image(w->net)->node_id ? append_here(w, (int32_t)n)
                                                         : produce_there(w, (int32_t)n, leader);
    uint32_t written = error ? 0 : (uint32_t)l->batch.count;
    reactor_count(r, METRIC_SHARE_LETTER_WRITES, 1);
    reactor_count(r, METRIC_SHARE_LETTER_WRITES_FAILED, error != KERR_NONE);
    reactor_count(r, METRIC_SHARE_LETTERS, written);
    if (written && w->set.letter_copies)
        reactor_count(r, METRIC_SHARE_LETTERS_UNCOPIED, written - l->copied);
    if (is_cancelled(w))
        return;
    if (error)
        fail(w, error, l->end);
    else
        (void)archive(w, l->end);
}

static void attempt(struct share_writer *w)
{
    const struct meta_image *img = net_image(w->net);
    w->set = *share_settings(w->part->group);
    snprintf(w->source, sizeof(w->source), "%s", meta_find_topic_id(img, &w->part->key.id)->name);
    const struct meta_topic *t = meta_find_topic(img, w->set.letter_topic, strlen(w->set.letter_topic));
    const char *refusal = topic_refusal(net_config(w->net), w->set.letter_topic, t);
    if (refusal) { // A setting that names no usable topic must not stop the group.
        drop(w, INT64_MAX, refusal);
        return;
    }
    int32_t partition = t && t->partitions_n ? w->letters.partition % (int32_t)t->partitions_n : -1;
    int32_t leader = partition < 0 ? -1 : t->partitions[partition].leader;
    if (leader < 0) {
        int16_t error = t ? KERR_LEADER_NOT_AVAILABLE : create_topic(w);
        if (!is_cancelled(w))
            fail(w, error, INT64_MAX);
        return;
    }
    struct log_config log;
    meta_log_config(net_config(w->net), t, partition, &log);
    w->target = (struct api_part_key){.id = t->id, .partition = partition};
    w->letters.max_bytes =
        (uint32_t)SL_MAX(SL_MIN((int64_t)log.max_message_bytes, (int64_t)log.segment_bytes), (int64_t)1);
    if (fill_batch(w))
        write_batch(w, leader);
}

// ---- taking turns ----------------------------------------------------------------------------------------------------
static void start_writers(struct share_group *g);

void share_writer_free(struct share_writer *w)
{
    if (!w)
        return;
    transcoder_destroy(&w->transcoder);
    batch_builder_destroy(&w->letters.batch);
    arena_free(&w->read_charge);
    arena_free(&w->arena);
    free(w);
}

static void run_writer(void *writer)
{
    struct share_writer *w = writer;
    struct share_part *p = w->part;
    struct net *n = w->net;
    if (!share_part_check(p) && !is_cancelled(w) && w->letters.due_n)
        attempt(w);
    share_writer_free(w);
    p->letters.writer = NULL;
    p->letters.busy = false;
    p->group->writers_n--;
    n->share->writers_n--;
    share_part_touch(p);
    start_writers(p->group);
    n->calls_n--;
    net_maybe_stopped(n);
}

static void start_writer(struct share_part *p)
{
    struct net *n = p->group->net;
    struct budget *budget = n->cfg.budget ? &n->cfg.budget->requests : NULL;
    uint32_t ranges = SL_MIN(p->window.n, (uint32_t)RANGES_MAX);
    struct share_writer *w = p->letters.writer = must_calloc(1, sizeof(*w) + ranges * sizeof(w->due[0]));
    w->net = n;
    w->part = p;
    w->generation = p->generation;
    w->letters = (struct share_letters){.topic = w->source,
                                        .group = p->group->id,
                                        .partition = p->key.partition,
                                        .timestamp = expiry_stamp_ms(n->r),
                                        .due = w->due,
                                        .due_n = share_window_due(&p->window, w->due, ranges),
                                        .reserve = reserve_for_batch,
                                        .arg = w};
    if (w->letters.due_n && w->due->first < p->letters.singly_below) {
        w->letters.due_n = 1;
        w->due->last = w->due->first;
    }
    w->transcoder.host = (struct transcode_host){.reserve = reserve_for_read,
                                                 .pause = yield_if_due,
                                                 .arg = w,
                                                 .block_max = budget ? budget_holder_max(budget) : 0};
    arena_init(&w->read_charge, 0);
    arena_init(&w->arena, 0);
    w->read_charge.budget = w->arena.budget = budget;
    w->fiber = must_have(fiber_spawn(n->r, run_writer, w, 0));
    p->group->writers_n++;
    n->share->writers_n++;
    n->calls_n++;
}

static void queue_group(struct share_group *g)
{
    if (list_empty(&g->turn) && !list_empty(&g->letter_parts) && g->writers_n < GROUP_WRITERS)
        list_push_back(&g->net->share->letter_groups, &g->turn);
}

// `g` has a new partition in its queue, or one writer less.
static void start_writers(struct share_group *g)
{
    struct share_home *h = g->net->share;
    queue_group(g);
    while (!g->net->stopping && h->writers_n < WRITERS && !list_empty(&h->letter_groups)) {
        struct share_group *next = list_entry(list_pop_front(&h->letter_groups), struct share_group, turn);
        start_writer(list_entry(list_pop_front(&next->letter_parts), struct share_part, letters.turn));
        queue_group(next);
    }
}

void share_part_write_letters(struct share_part *p)
{
    if (p->letters.busy || reactor_now(p->group->net->r) < p->letters.pause_until ||
        !share_window_has_due(&p->window))
        return;
    p->letters.busy = true;
    list_push_back(&p->group->letter_parts, &p->letters.turn);
    start_writers(p->group);
}
