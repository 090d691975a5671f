// The source's topics and clients; see mirroring.h. No request is trusted to have worked: the source's logs are the truth.
#include "tests/sim/mirror/mirroring_private.h"

#include <stdio.h>
#include <string.h>

#include "engine/base/must.h"
#include "engine/batch/compress.h"
#include "proto/gen/append_at_request.h"
#include "proto/gen/append_at_response.h"
#include "proto/gen/create_topics_request.h"
#include "proto/gen/create_topics_response.h"
#include "proto/gen/delete_records_request.h"
#include "proto/gen/delete_records_response.h"
#include "proto/gen/delete_topics_request.h"
#include "proto/gen/delete_topics_response.h"
#include "proto/gen/end_txn_request.h"
#include "proto/gen/end_txn_response.h"
#include "proto/gen/init_producer_id_request.h"
#include "proto/gen/init_producer_id_response.h"
#include "proto/gen/offset_commit_request.h"
#include "proto/gen/offset_commit_response.h"
#include "proto/gen/offset_fetch_request.h"
#include "proto/gen/offset_fetch_response.h"
#include "proto/gen/produce_request.h"
#include "proto/gen/produce_response.h"
#include "tests/sim/steer.h"

static const int64_t MONTH_MS = INT64_C(30) * 86400 * 1000;
static const struct client_to ANY_BROKER = {.route = CLIENT_ANY};
enum { VALUE_MAX = 300, CONTESTED_KEYS = 4 };

// ---- requests ---------------------------------------------------------------------------------------------------------------
// The keys in use move on, so that tombstones stay the last word of most. During the transfers both clusters write the same few.
static void fill(struct actor *a, uint32_t part, struct label label)
{
    struct run *r = a->x->r;
    uint8_t value[VALUE_MAX];
    int64_t age_ms = label.local ? MONTH_MS / 2 : MONTH_MS;
    batch_builder_reset(&a->batch);
    for (uint32_t n = label.local ? 1 : 1 + run_below(r, 4); n; n--) {
        label.serial = ++a->x->serial;
        uint32_t key = label.local ? UINT32_MAX : label.serial / 24 + run_below(r, 4),
                 size = run_below(r, VALUE_MAX);
        if (a->x->transfers)
            key = UINT32_MAX - size % CONTESTED_KEYS;
        struct record_header h = {record_bytes_text("label"), record_bytes_make(&label, sizeof(label))};
        bool tombstone = part == KEYED_PART && run_chance(r, 1, 3);
        sl_rand_bytes(r->rng, value, size);
        SL_ASSERT(!batch_builder_append(&a->batch, sim_wall_ms(r->w) - age_ms - run_below(r, 50),
                                        record_bytes_make(&key, sizeof(key)),
                                        tombstone ? RECORD_NULL : record_bytes_make(value, size), &h, 1));
    }
}

int16_t actor_produce(struct actor *a, uint32_t part, struct batch_options *as, const char *txn_id,
                      struct label label, int64_t *end)
{
    static struct compress_ctx ctx;
    const uint8_t *bytes;
    size_t size;
    if (!actor_find(a, part))
        return KERR_LEADER_NOT_AVAILABLE;
    fill(a, part, label);
    as->codec = run_chance(a->x->r, 3, 4) ? BATCH_CODEC_NONE : (uint8_t)run_below(a->x->r, BATCH_CODEC_COUNT);
    SL_ASSERT(!batch_builder_finish(&a->batch, as, &ctx, &bytes, &size));
    a->crc = batch_crc(bytes);
    struct kp_produce_request_partition_produce_data p = {.index = index_of(part),
                                                          .records = {.p = bytes, .n = (int32_t)size}};
    struct kp_produce_request_topic_produce_data topic = {
        .name = kp_str_of(topic_of(part)), .partition_data = &p, .partition_data_n = 1};
    struct kp_produce_request request = {.transactional_id = kp_str_of(txn_id),
                                         .acks = -1,
                                         .timeout_ms = 1000,
                                         .topic_data = &topic,
                                         .topic_data_n = 1};
    struct kp_produce_response m;
    if (!actor_ask_leader(a, KEY_PRODUCE, 12, &request, &m))
        return KERR_REQUEST_TIMED_OUT;
    *end = m.responses->partition_responses->base_offset + a->batch.count;
    return m.responses->partition_responses->error_code;
}

bool actor_begin_transactions(struct actor *a, const char *id, struct batch_options *as)
{
    struct kp_init_producer_id_request request = {.transactional_id = kp_str_of(id),
                                                  .transaction_timeout_ms = 5000,
                                                  .producer_id = -1,
                                                  .producer_epoch = -1};
    struct kp_init_producer_id_response m;
    if (!actor_ask(a, (struct client_to){.route = CLIENT_TXN, .key = id}, KEY_INIT_PRODUCER_ID, 5, &request,
                   &m) ||
        m.error_code)
        return false;
    *as = (struct batch_options){.producer_id = m.producer_id,
                                 .producer_epoch = m.producer_epoch,
                                 .leader_epoch = -1,
                                 .transactional = true};
    return true;
}

bool actor_end_transaction(struct actor *a, const char *id, struct batch_options *as, bool commit)
{
    struct kp_end_txn_request request = {.transactional_id = kp_str_of(id),
                                         .producer_id = as->producer_id,
                                         .producer_epoch = as->producer_epoch,
                                         .committed = commit};
    struct kp_end_txn_response m;
    if (!actor_ask(a, (struct client_to){.route = CLIENT_TXN, .key = id}, KEY_END_TXN, 5, &request, &m) ||
        m.error_code)
        return false;
    as->producer_id = m.producer_id;
    as->producer_epoch = m.producer_epoch;
    return true;
}

bool actor_commit(struct actor *a, const char *group, uint32_t part, int64_t offset)
{
    struct kp_offset_commit_request_offset_commit_request_partition p = {
        .partition_index = index_of(part),
        .committed_offset = offset,
        .committed_leader_epoch = a->of_source ? SOURCE_EPOCH : -1};
    struct kp_offset_commit_request_offset_commit_request_topic topic = {
        .name = kp_str_of(topic_of(part)), .partitions = &p, .partitions_n = 1};
    struct kp_offset_commit_request request;
    struct kp_offset_commit_response m;
    kp_offset_commit_request_init(&request);
    request.group_id = kp_str_of(group);
    request.topics = &topic;
    request.topics_n = 1;
    return actor_ask(a, (struct client_to){.route = CLIENT_GROUP, .key = group}, KEY_OFFSET_COMMIT, 8,
                     &request, &m) &&
           !m.topics->partitions->error_code;
}

int64_t actor_committed(struct actor *a, const char *group, uint32_t part)
{
    int32_t index = index_of(part);
    struct kp_offset_fetch_request_offset_fetch_request_topic topic = {
        .name = kp_str_of(topic_of(part)), .partition_indexes = &index, .partition_indexes_n = 1};
    struct kp_offset_fetch_request request = {.group_id = kp_str_of(group), .topics = &topic, .topics_n = 1};
    struct kp_offset_fetch_response m;
    while (!actor_ask(a, (struct client_to){.route = CLIENT_GROUP, .key = group}, KEY_OFFSET_FETCH, 7,
                      &request, &m) ||
           m.error_code || m.topics->partitions->error_code)
        actor_retry(a);
    if (!a->of_source && m.topics->partitions->committed_leader_epoch != -1)
        PART_FAIL(a->x, part, "group %s has a leader epoch of the source", group);
    return m.topics->partitions->committed_offset;
}

int16_t actor_skip(struct actor *a, uint32_t part, int64_t from, int64_t to, int64_t *end)
{
    if (!actor_find(a, part))
        return KERR_LEADER_NOT_AVAILABLE;
    struct kp_append_at_request_batch entries[] = {
        {.expected_end = from, .records = {.n = -1}, .skip_to = to},
        {.expected_end = to, .records = {.n = -1}, .skip_to = to}};
    struct kp_append_at_request_partition p = {.index = index_of(part), .batches = entries, .batches_n = 2};
    struct kp_append_at_request_topic topic = {
        .topic_id = a->id, .mirror = KP_STR_LIT(MIRROR_NAME), .partitions = &p, .partitions_n = 1};
    struct kp_append_at_request request = {.timeout_ms = 1000, .topics = &topic, .topics_n = 1};
    struct kp_append_at_response m;
    if (!actor_ask_leader(a, KEY_APPEND_AT, 0, &request, &m))
        return KERR_REQUEST_TIMED_OUT;
    *end = m.topics->partitions->end_offset;
    return m.topics->partitions->error_code;
}

static bool delete_records(struct actor *a, uint32_t part, int64_t offset)
{
    struct kp_delete_records_request_delete_records_partition p = {.partition_index = index_of(part),
                                                                   .offset = offset};
    struct kp_delete_records_request_delete_records_topic topic = {
        .name = kp_str_of(topic_of(part)), .partitions = &p, .partitions_n = 1};
    struct kp_delete_records_request request = {.topics = &topic, .topics_n = 1, .timeout_ms = 500};
    struct kp_delete_records_response m;
    run_say(a->x->r, "the source's %s-%d is to start at %lld", topic_of(part), index_of(part),
            (long long)offset);
    if (!actor_find(a, part) || !actor_ask_leader(a, KEY_DELETE_RECORDS, 2, &request, &m) ||
        m.topics->partitions->error_code)
        return false;
    a->x->deleted[part] = SL_MAX(a->x->deleted[part], offset);
    return true;
}

// ---- topics -----------------------------------------------------------------------------------------------------------------
// Only a mirror can skip offsets, so the source's topic is one until then.
static void raise_start(struct actor *a, const char *topic)
{
    uint32_t part = strcmp(topic, KEYED_TOPIC) ? 0 : KEYED_PART;
    int64_t start = (INT64_C(1) << 31) + (int64_t)run_skewed(a->x->r, 0, UINT64_C(1) << 32), end = 0;
    for (int64_t from = 0; actor_skip(a, part, from, start, &end); actor_retry(a))
        from = SL_MAX(from, end);
    while (part != KEYED_PART && !delete_records(a, part, start))
        actor_retry(a);
    while (!actor_set(a, topic, MIRROR_TOPIC_KEY, MIRROR_PROMOTE MIRROR_NAME))
        actor_retry(a);
}

static void create(struct actor *a, struct kp_create_topics_request_creatable_topic *t)
{
    struct kp_create_topics_request request = {.topics = t, .topics_n = 1, .timeout_ms = CLUSTER_TIMEOUT_MS};
    struct kp_create_topics_response m;
    while (!actor_ask(a, ANY_BROKER, KEY_CREATE_TOPICS, 7, &request, &m) ||
           (m.topics->error_code && m.topics->error_code != KERR_TOPIC_ALREADY_EXISTS))
        actor_retry(a);
}

void actor_create_topic(struct actor *a, const char *topic, int32_t partitions)
{
    create(a, &(struct kp_create_topics_request_creatable_topic){
                  .name = kp_str_of(topic), .num_partitions = partitions, .replication_factor = 1});
}

void source_create_topic(struct actor *a, const char *topic, bool starts_high)
{
    struct mirroring *x = a->x;
    bool keyed = !strcmp(topic, KEYED_TOPIC), loses = !keyed && x->scene == SCENE_TRUNCATED;
    struct kp_create_topics_request_creatable_topic_config configs[] = {
        {KP_STR_LIT("cleanup.policy"), kp_str_of(keyed ? "compact" : "delete")},
        {KP_STR_LIT("message.timestamp.type"),
         kp_str_of(!keyed && x->append_time ? "LogAppendTime" : "CreateTime")},
        {KP_STR_LIT("delete.retention.ms"), kp_str_of(x->scene == SCENE_STALE ? "1500" : "86400000")},
        {KP_STR_LIT("write.caching"), kp_str_of(loses ? "true" : "false")},
        {KP_STR_LIT("flush.ms"), KP_STR_LIT("2000")},
        {KP_STR_LIT("min.cleanable.dirty.ratio"), KP_STR_LIT("0.01")},
        {KP_STR_LIT("internal.segment.bytes"), KP_STR_LIT("2048")},
        {KP_STR_LIT(MIRROR_TOPIC_KEY), KP_STR_LIT(MIRROR_NAME)}};
    struct kp_create_topics_request_creatable_topic t = {.name = kp_str_of(topic),
                                                         .num_partitions = keyed ? 1 : PARTS - 1,
                                                         .replication_factor = 1,
                                                         .configs = configs,
                                                         .configs_n =
                                                             (int32_t)SL_ARRAY_LEN(configs) - !starts_high};
    create(a, &t);
    if (starts_high)
        raise_start(a, topic);
}

void source_delete_topic(struct actor *a, const char *topic)
{
    struct kp_str name = kp_str_of(topic);
    struct kp_delete_topics_request request = {
        .topic_names = &name, .topic_names_n = 1, .timeout_ms = CLUSTER_TIMEOUT_MS};
    struct kp_delete_topics_response m;
    while (!actor_ask(a, ANY_BROKER, KEY_DELETE_TOPICS, 5, &request, &m) ||
           (m.responses->error_code && m.responses->error_code != KERR_UNKNOWN_TOPIC_OR_PARTITION))
        actor_retry(a);
}

// ---- writers ----------------------------------------------------------------------------------------------------------------
static bool keeps_writing(const struct mirroring *x)
{
    while (x->paused)
        fiber_sleep(50 * MS);
    return x->writing;
}

// It also is a consumer that keeps up, and an operator who deletes records, at any offset within a batch. A source that has lost its
// records looks like one that has deleted them, so those scenes delete none.
static void plain_writer(void *mirroring)
{
    struct mirroring *x = mirroring;
    x->deletes = x->scene <= SCENE_FORCED && CHOICE("source-deletes", run_chance(x->r, 1, 2));
    struct batch_options as = BATCH_OPTIONS_DEFAULT;
    struct actor a;
    actor_init(&a, x, true);
    for (int64_t end = 0; keeps_writing(x); fiber_sleep(run_skewed(x->r, 0, 150) * MS)) {
        uint32_t part = run_below(x->r, PARTS);
        if (actor_produce(&a, part, &as, NULL, (struct label){0}, &end)) {
            actor_retry(&a);
            continue;
        }
        struct view *stored = &x->stored[part];
        MUST_ROOM(stored->v, stored->n, stored->cap);
        stored->v[stored->n++] = (struct seen_record){.offset = end - 1, .hash = a.crc};
        x->acknowledged[part] = end;
        if (run_chance(x->r, 1, 4))
            (void)actor_commit(&a, "stays", part, end);
        if (x->deletes && part != KEYED_PART && run_chance(x->r, 1, 12))
            (void)delete_records(&a, part, SL_MAX(end - (int64_t)run_skewed(x->r, 0, 30), INT64_C(0)));
    }
    actor_end(&a);
    x->writers--;
}

void source_outrun_copiers(struct actor *a)
{
    struct mirroring *x = a->x;
    for (uint32_t before = x->stored[0].n; x->stored[0].n < before + 2;)
        fiber_sleep(10 * MS);
    while (!delete_records(a, 0, x->acknowledged[0] - 1)) // mostly inside a batch
        actor_retry(a);
}

static bool write_transaction(struct actor *a, const char *id, struct batch_options *as)
{
    struct run *r = a->x->r;
    struct label label = {.doomed = run_chance(r, 1, 3)};
    int32_t sequences[PARTS] = {0};
    for (uint32_t n = 1 + run_below(r, 3); n; n--) {
        uint32_t part = run_below(r, PARTS);
        int64_t end;
        as->base_sequence = sequences[part];
        if (actor_produce(a, part, as, id, label, &end))
            return false;
        sequences[part] += a->batch.count;
        fiber_sleep(run_skewed(r, 0, 200) * MS);
    }
    return actor_end_transaction(a, id, as, !label.doomed);
}

// After any failure it begins anew, which aborts what is open.
static void txn_writer(void *mirroring)
{
    struct mirroring *x = mirroring;
    struct batch_options as;
    struct actor a;
    char id[16];
    snprintf(id, sizeof(id), "writer-%u", x->serial++);
    actor_init(&a, x, true);
    for (bool clean = false; !clean || keeps_writing(x); fiber_sleep(run_skewed(x->r, 0, 400) * MS)) {
        clean = clean ? write_transaction(&a, id, &as) : actor_begin_transactions(&a, id, &as);
        if (!clean)
            actor_retry(&a);
    }
    actor_end(&a);
    x->writers--;
}

static void slow_writer(void *mirroring)
{
    struct mirroring *x = mirroring;
    struct batch_options as;
    struct actor a;
    int64_t end;
    actor_init(&a, x, true);
    while (!actor_begin_transactions(&a, "slow", &as) ||
           actor_produce(&a, 0, &as, "slow", (struct label){0}, &end))
        actor_retry(&a);
    x->writers--;
    fiber_sleep(2 * SEC);
    if (!actor_end_transaction(&a, "slow", &as, true))
        while (!actor_begin_transactions(&a, "slow", &as))
            actor_retry(&a);
    actor_end(&a);
}

void source_start_slow_writer(struct mirroring *x)
{
    x->writers++;
    mirroring_spawn(x, slow_writer, x);
}

void source_start_writers(struct mirroring *x)
{
    x->writing = true;
    x->writers = CHOICE("source-writers", 1 + run_below(x->r, x->scene == SCENE_TRUNCATED ? 2 : 3));
    for (uint32_t i = 0; i < x->writers; i++)
        mirroring_spawn(x, i ? txn_writer : plain_writer, x);
}

// ---- damage -----------------------------------------------------------------------------------------------------------------
// Whether an acknowledged batch of PLAIN_TOPIC begins at `p`, which has a header's bytes.
static bool is_plain_batch(const struct mirroring *x, const uint8_t *p)
{
    for (uint32_t part = 0; batch_magic(p) == 2 && part < KEYED_PART; part++)
        for (uint32_t i = 0; i < x->stored[part].n; i++)
            if (x->stored[part].v[i].hash == batch_crc(p))
                return true;
    return false;
}

// No reader can notice a batch that has moved within a gap of a compacted topic. A response's first batch is spared as well: the
// copier may be comparing it, and then rightly stops.
void source_damage_offset(void *mirroring, uint8_t *bytes, uint32_t n)
{
    struct mirroring *x = mirroring;
    for (uint32_t at = 0; !x->calm && at + BATCH_HEADER_SIZE <= n; at++) {
        if (!is_plain_batch(x, bytes + at) || (uint64_t)at + batch_size(bytes + at) + BATCH_HEADER_SIZE > n)
            continue;
        uint8_t *next = bytes + at + batch_size(bytes + at);
        if (!is_plain_batch(x, next) || !run_chance(x->r, 1, 4))
            continue;
        int64_t by = INT64_C(1) << run_below(x->r, 8);
        run_say(x->r, "the source's batch at offset %lld is sent with a base offset that is %lld higher",
                (long long)batch_base_offset(next), (long long)by);
        batch_set_base_offset(next, batch_base_offset(next) + by);
        return;
    }
}
