// Clients of both clusters, and what they read; see mirroring.h. Nothing of the copier's code is used here.
#include "tests/sim/mirror/mirroring_private.h"

#include <inttypes.h>
#include <string.h>

#include "engine/base/hash.h"
#include "engine/base/must.h"
#include "engine/batch/compress.h"
#include "engine/batch/filler.h"
#include "proto/gen/fetch_request.h"
#include "proto/gen/fetch_response.h"
#include "proto/gen/list_offsets_request.h"
#include "proto/gen/list_offsets_response.h"

typedef struct kp_fetch_response_partition_data fetched;
enum { RECORDS_BYTES_MAX = 1 << 16 };

// ---- actors -----------------------------------------------------------------------------------------------------------------
void actor_init(struct actor *a, struct mirroring *x, bool of_source)
{
    char err[200];
    struct client_config cfg = of_source ? x->cfg.source : x->cfg.target;
    cfg.id = "sim";
    *a = (struct actor){
        .x = x, .of_source = of_source, .client = client_create(x->c->people, &cfg, err, sizeof(err))};
    SL_ASSERT(a->client);
    arena_init(&a->arena, 16 << 20);
}

void actor_end(struct actor *a)
{
    client_destroy(a->client);
    arena_free(&a->arena);
    batch_builder_destroy(&a->batch);
}

bool actor_ask(struct actor *a, struct client_to to, int16_t api, int16_t version, const void *request,
               void *response)
{
    to.below = (int16_t)(version + 1);
    arena_reset(&a->arena);
    return !client_ask(a->client, to, api, request, response, &a->arena);
}

bool actor_find(struct actor *a, uint32_t part)
{
    const char *name = topic_of(part);
    if (!client_topic(a->client, name) && client_learn_topics(a->client, &name, 1))
        return false;
    const struct client_topic *t = client_topic(a->client, name);
    if (!t || t->error || index_of(part) >= t->parts_n)
        return false;
    a->id = t->id;
    a->leader = t->leaders[index_of(part)];
    return a->leader >= 0;
}

bool actor_ask_leader(struct actor *a, int16_t api, int16_t version, const void *request, void *response)
{
    struct client_to to = {.route = CLIENT_NODE, .node = a->leader, .no_retry = true};
    return actor_ask(a, to, api, version, request, response);
}

// A client stays with a broker that responds, though that one may be cut off from the others.
void actor_retry(struct actor *a)
{
    struct mirroring *x = a->x;
    bool of_source = a->of_source;
    client_forget_topic(a->client, PLAIN_TOPIC);
    client_forget_topic(a->client, KEYED_TOPIC);
    if (run_chance(x->r, 1, 8)) {
        actor_end(a);
        actor_init(a, x, of_source);
    }
    fiber_sleep((20 + run_below(x->r, 150)) * MS);
}

// ---- views ------------------------------------------------------------------------------------------------------------------
static uint32_t place_in(const struct view *v, int64_t offset)
{
    uint32_t i = v->n;
    while (i && v->v[i - 1].offset >= offset)
        i--;
    return i;
}

const struct seen_record *view_at(const struct view *v, int64_t offset)
{
    uint32_t i = place_in(v, offset);
    return i < v->n && v->v[i].offset == offset ? &v->v[i] : NULL;
}

static void view_add(struct mirroring *x, uint32_t part, struct view *v, const struct seen_record *s)
{
    const struct seen_record *before = view_at(v, s->offset);
    if (before && before->hash != s->hash)
        PART_FAIL(x, part, "offset %" PRId64 " has had another record", s->offset);
    if (before)
        return;
    uint32_t i = place_in(v, s->offset);
    MUST_ROOM(v->v, v->n, v->cap);
    memmove(v->v + i + 1, v->v + i, (v->n++ - i) * sizeof(*v->v));
    v->v[i] = *s;
}

// No deletion at the source reaches the copy, not even by its promotion.
static void check_kept(struct mirroring *x, uint32_t part, const struct sl_uuid *id, int64_t start)
{
    struct view *v = &x->shown[part];
    bool replaced = !sl_uuid_eq(&v->id, id);
    if (replaced && v->n && !x->restarting)
        PART_FAIL(x, part, "the topic was deleted, with offset %" PRId64, v->v->offset);
    v->n = replaced ? 0 : v->n;
    v->id = *id;
    if (v->n && start > v->v->offset && part != KEYED_PART)
        PART_FAIL(x, part, "the record at offset %" PRId64 " was deleted", v->v->offset);
}

// ---- fetches ----------------------------------------------------------------------------------------------------------------
static struct seen_record see_record(struct actor *a, uint32_t part, const struct batch_info *b,
                                     const struct record *r)
{
    struct seen_record s = {.offset = b->base_offset + r->offset_delta, .tombstone = r->value.len < 0};
    int64_t time = b->attributes & BATCH_ATTR_LOG_APPEND_TIME ? b->max_timestamp
                                                              : b->base_timestamp + r->timestamp_delta;
    const uint8_t *at = r->headers;
    struct record_header h;
    struct label label;
    if (s.tombstone && r->key.len == sizeof(s.key) && !r->header_count &&
        transfers_may_delete(a->x, a->of_source)) {
        memcpy(&s.key, r->key.p, sizeof(s.key));
        s.local = a->of_source; // like a record that was copied
        s.serial = UINT32_MAX - (uint32_t)(s.offset % (1 << 24)) * 2 - s.local;
        return s;
    }
    if (r->key.len != sizeof(s.key) || !record_header_next(r, &at, &h) || h.value.len != sizeof(label))
        PART_FAIL(a->x, part, "nobody has sent the record at offset %" PRId64, s.offset);
    memcpy(&s.key, r->key.p, sizeof(s.key));
    memcpy(&label, h.value.p, sizeof(label));
    if (label.doomed)
        PART_FAIL(a->x, part, "the record at offset %" PRId64 " is of an aborted transaction", s.offset);
    if (label.local && !a->x->promoting)
        PART_FAIL(a->x, part, "the record at offset %" PRId64 " is not the source's", s.offset);
    s.local = label.local;
    s.serial = label.serial;
    s.hash =
        sl_hash64(r->headers, (size_t)(r->headers_end - r->headers), sl_hash_pair(s.key, (uint64_t)time));
    s.hash = s.tombstone ? s.hash : sl_hash64(r->value.p, (size_t)r->value.len, s.hash);
    return s;
}

// The bytes of its records, or -errno.
static ssize_t unpack(const uint8_t *batch, const struct batch_info *b, uint8_t out[RECORDS_BYTES_MAX])
{
    static struct decompress_ctx ctx;
    struct decompressor d;
    ssize_t n = 0, more;
    SL_ASSERT(!decompressor_init(&d, &ctx, batch_attr_codec(b->attributes), batch + BATCH_RECORDS,
                                 b->size - BATCH_RECORDS, RECORDS_BYTES_MAX - 1));
    while ((more = decompressor_next(&d, out + n, RECORDS_BYTES_MAX - (size_t)n)) > 0)
        n += more;
    decompressor_destroy(&d);
    return more < 0 ? more : n;
}

static void take_records(struct actor *a, uint32_t part, const uint8_t *batch, const struct batch_info *b,
                         int64_t from, struct view *into)
{
    static uint8_t plain[RECORDS_BYTES_MAX];
    struct record_iter it;
    struct record r;
    ssize_t n = unpack(batch, b, plain);
    int rc = n < 0 ? (int)n : 1;
    record_iter_init(&it, plain, n < 0 ? 0 : (size_t)n, b->record_count);
    while (rc > 0 && (rc = record_iter_next(&it, &r)) > 0) {
        struct seen_record s = see_record(a, part, b, &r);
        if (s.offset >= from && into)
            view_add(a->x, part, into, &s);
        if (a->of_source)
            continue;
        view_add(a->x, part, &a->x->shown[part], &s);
        a->x->reached |= 1u << part;
    }
    if (rc)
        PART_FAIL(a->x, part, "the batch at offset %" PRId64 " cannot be read", b->base_offset);
}

// An abort marker takes its transaction off the list.
static bool is_hidden(fetched *in, const struct batch_info *b)
{
    for (int32_t i = 0; batch_info_is_transactional(b) && i < in->aborted_transactions_n; i++) {
        struct kp_fetch_response_aborted_transaction *t = &in->aborted_transactions[i];
        if (t->producer_id != b->producer_id || t->first_offset > b->base_offset)
            continue;
        if (batch_info_is_control(b))
            t->producer_id = -1;
        return true;
    }
    return batch_info_is_control(b) || !b->record_count;
}

// The source's writers stamp their records a month back.
static void check_copied(struct mirroring *x, uint32_t part, const struct batch_info *b, int64_t next)
{
    const int64_t day_ms = INT64_C(86400000);
    bool dated_back = part == KEYED_PART || !x->append_time;
    if (b->base_offset > next && part != KEYED_PART)
        PART_FAIL(x, part, "no batch covers offset %" PRId64, next);
    if (!batch_info_is_filler(b) && batch_info_has_producer(b) && !x->promoting)
        PART_FAIL(x, part, "the batch at offset %" PRId64 " has a producer id", b->base_offset);
    if (batch_info_is_filler(b) && (b->record_count != 1 || b->attributes & BATCH_ATTR_DELETE_HORIZON))
        PART_FAIL(x, part, "the filler at offset %" PRId64 " is empty, or is going to be", b->base_offset);
    if (batch_info_is_filler(b) && dated_back && b->max_timestamp > sim_wall_ms(x->r->w) - day_ms)
        PART_FAIL(x, part, "the filler at offset %" PRId64 " is newer than all records", b->base_offset);
}

static int16_t fetch(struct actor *a, uint32_t part, int64_t offset, fetched **out)
{
    struct kp_fetch_request_fetch_partition p;
    struct kp_fetch_request request;
    struct kp_fetch_response m;
    if (!actor_find(a, part))
        return KERR_LEADER_NOT_AVAILABLE;
    kp_fetch_request_fetch_partition_init(&p);
    p.partition = index_of(part);
    p.fetch_offset = offset;
    p.partition_max_bytes = 1 << 16;
    struct kp_fetch_request_fetch_topic topic = {.topic_id = a->id, .partitions = &p, .partitions_n = 1};
    kp_fetch_request_init(&request);
    request.max_wait_ms = 50;
    request.min_bytes = 1;
    request.isolation_level = 1;
    request.topics = &topic;
    request.topics_n = 1;
    if (!actor_ask_leader(a, KEY_FETCH, 13, &request, &m) || m.error_code || m.responses_n != 1)
        return KERR_REQUEST_TIMED_OUT;
    *out = m.responses->partitions;
    return (*out)->error_code;
}

static int16_t seek_to_start(struct actor *a, uint32_t part, int64_t *offset)
{
    struct kp_list_offsets_request_list_offsets_partition p = {
        .partition_index = index_of(part), .current_leader_epoch = -1, .timestamp = -2};
    struct kp_list_offsets_request_list_offsets_topic topic = {
        .name = kp_str_of(topic_of(part)), .partitions = &p, .partitions_n = 1};
    struct kp_list_offsets_request request = {.replica_id = -1, .topics = &topic, .topics_n = 1};
    struct kp_list_offsets_response m;
    if (!actor_ask_leader(a, KEY_LIST_OFFSETS, 7, &request, &m) || m.topics->partitions->error_code)
        return KERR_REQUEST_TIMED_OUT;
    *offset = m.topics->partitions->offset;
    return KERR_NONE;
}

int16_t reading_fetch(struct actor *a, uint32_t part, int64_t *offset, struct view *into)
{
    struct mirroring *x = a->x;
    struct batch_info b;
    fetched *in = NULL;
    int16_t error = fetch(a, part, *offset, &in);
    if (error == KERR_OFFSET_OUT_OF_RANGE && !a->of_source && !x->promoting && *offset > INT64_C(1) << 50)
        PART_FAIL(x, part, "a consumer at offset %" PRId64 " is out of range", *offset);
    if (error == KERR_OFFSET_OUT_OF_RANGE)
        return seek_to_start(a, part, offset);
    if (error)
        return error;
    if (!a->of_source)
        check_kept(x, part, &a->id, in->log_start_offset);
    if (into) {
        into->id = a->id;
        into->start = in->log_start_offset;
        into->end = in->high_watermark;
    }
    const uint8_t *p = in->records.p;
    for (int32_t left = in->records.n; left > 0 && !batch_parse(p, (size_t)left, &b);
         p += b.size, left -= (int32_t)b.size) {
        if (!batch_crc_ok(p))
            PART_FAIL(x, part, "the batch at offset %" PRId64 " is damaged", b.base_offset);
        if (!a->of_source)
            check_copied(x, part, &b, *offset);
        if (!is_hidden(in, &b))
            take_records(a, part, p, &b, *offset, into);
        *offset = batch_info_last_offset(&b) + 1;
    }
    return KERR_NONE;
}

void reading_all(struct actor *a, uint32_t part, struct view *out)
{
    *out = (struct view){.end = INT64_MAX};
    for (int64_t offset = 0; offset < out->end;) {
        if (reading_fetch(a, part, &offset, out))
            actor_retry(a);
    }
}

// ---- comparisons ------------------------------------------------------------------------------------------------------------
static int64_t first_unmatched(const struct view *v, const struct view *other, int64_t from, int64_t end)
{
    for (const struct seen_record *s = v->v; s < v->v + v->n && s->offset < end; s++) {
        const struct seen_record *o = view_at(other, s->offset);
        if (s->offset >= from && !s->local && (!o || o->hash != s->hash))
            return s->offset;
    }
    return INT64_MAX;
}

int64_t views_differ(const struct view *source, const struct view *copy, int64_t end)
{
    int64_t at = SL_MIN(first_unmatched(source, copy, source->start, end),
                        first_unmatched(copy, source, source->start, end));
    return at == INT64_MAX ? -1 : at;
}

// NULL: the key has no value.
static const struct seen_record *value_of(const struct view *v, uint32_t key, bool tombstones_too)
{
    for (uint32_t i = v->n; i--;)
        if (v->v[i].key == key && !v->v[i].local)
            return v->v[i].tombstone && !tombstones_too ? NULL : &v->v[i];
    return NULL;
}

static void check_against(struct mirroring *x, const struct view *v, const struct view *other, int64_t end,
                          bool whole)
{
    for (const struct seen_record *s = v->v; s < v->v + v->n; s++) {
        const struct seen_record *same = view_at(other, s->offset), *newest = value_of(other, s->key, true);
        const struct seen_record *here = value_of(v, s->key, false), *there = value_of(other, s->key, false);
        if (s->local || s->offset >= end)
            continue;
        // Where tombstones expire, a record's successor may have gone too.
        if (same ? same->hash != s->hash : x->scene != SCENE_STALE && (!newest || newest->offset < s->offset))
            PART_FAIL(x, KEYED_PART, "source and copy differ at offset %" PRId64, s->offset);
        if (whole && (here ? here->offset : -1) != (there ? there->offset : -1))
            PART_FAIL(x, KEYED_PART, "source and copy have different values for key %u", s->key);
    }
}

void views_check_keyed(struct mirroring *x, const struct view *source, const struct view *copy, bool whole)
{
    int64_t end = whole ? INT64_MAX : 0;
    for (const struct seen_record *s = copy->v; !whole && s < copy->v + copy->n; s++)
        end = s->local ? end : s->offset + 1;
    check_against(x, source, copy, end, whole);
    check_against(x, copy, source, end, whole);
}
