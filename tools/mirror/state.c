// This file keeps the mirror's state topic, _sluice_mirror, in a hash table, and writes changes to it. state_private.h has the interface.
//
// A load reads the topic's one partition from where the last load stopped. If the topic was recreated or truncated, the table is rebuilt
// from offset 0. An ordinary write uses an idempotent producer, and changes the table only on success; after a failure the producer is
// closed, and the next write opens a new one.
//
// A guarded write is a compare-and-set. It sends all changes as one batch with AppendAt, which succeeds only if the log ends where it was
// read. If the log has grown, the writer loads the new records and tries again, unless one of them has changed the guard record: then
// another process has made a guarded write, and the result is -ESTALE.
#include "tools/mirror/state_private.h"

#include <inttypes.h>

#include "engine/base/hash.h"
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/client/parts.h"
#include "engine/client/reader.h"
#include "tools/mirror/admin_private.h"
#include "proto/gen/append_at_request.h"
#include "proto/gen/append_at_response.h"
#include "proto/gen/keys.h"

enum { REPLICAS = 3, BATCH_MAX = 64 << 20, APPEND_TIMEOUT_MS = 15000 };

struct state_change {
    struct state_change *next;
    const char *key, *value;
};

// ---- in memory -------------------------------------------------------------------------------------------------------
static void forget(struct state *s, struct state_entry *e)
{
    HASH_DELETE(hh, s->entries, e);
    free(e->key);
    free(e->value);
    free(e);
}

static void forget_all(struct state *s)
{
    while (s->entries)
        forget(s, s->entries); // NOLINT(clang-analyzer-unix.Malloc): HASH_DELETE moves the head
    s->next = 0;
}

// Applies one record to the table. A null or empty value deletes the key. A key that is empty or contains a NUL byte is ignored.
static void apply(struct state *s, struct record_bytes key, struct record_bytes value, int64_t offset,
                  int64_t time_ms)
{
    struct state_entry *e;
    if (key.len <= 0 || memchr(key.p, 0, (size_t)key.len))
        return;
    HASH_FIND(hh, s->entries, key.p, (size_t)key.len, e);
    if (value.len <= 0) {
        if (e)
            forget(s, e);
        return;
    }
    if (!e) {
        e = must_calloc(1, sizeof(*e));
        e->key = must_have(strndup((const char *)key.p, (size_t)key.len));
        HASH_ADD_KEYPTR(hh, s->entries, e->key, (size_t)key.len, e);
    }
    free(e->value);
    e->value = must_have(strndup((const char *)value.p, (size_t)value.len));
    e->offset = offset;
    e->time_ms = time_ms;
}

void mirror_state_init(struct state *s, struct client *target)
{
    *s = (struct state){.client = target};
    fiber_mutex_init(&s->lock);
}

void mirror_state_free(struct state *s)
{
    forget_all(s);
    writer_close(&s->writer);
}

const struct state_entry *mirror_state_find(const struct state *s, const char *key)
{
    struct state_entry *e;
    HASH_FIND(hh, s->entries, key, strlen(key), e);
    return e;
}

const char *mirror_state_get(const struct state *s, const char *key)
{
    const struct state_entry *e = mirror_state_find(s, key);
    return e ? e->value : NULL;
}

struct mirror_topic_offsets mirror_state_offsets(const struct state *s, struct arena *a, const char *kind,
                                                 const struct sl_uuid *id, const char *group)
{
    struct mirror_topic_offsets t = {0};
    const char *value = id ? mirror_state_get(s, mirror_key(a, kind, id, group)) : NULL;
    return mirror_offsets_read(a, value, &t.v, &t.n) ? t : (struct mirror_topic_offsets){0};
}

const struct state_entry *mirror_state_next(const struct state *s, const struct state_entry *e,
                                            const char *prefix)
{
    size_t n = strlen(prefix);
    for (e = e ? e->hh.next : s->entries; e && strncmp(e->key, prefix, n) != 0;)
        e = e->hh.next;
    return e;
}

void mirror_state_set(const struct state *s, struct state_changes *changes, const char *key,
                      const char *value)
{
    const char *now = mirror_state_get(s, key);
    if (now && value ? strcmp(now, value) == 0 : now == value)
        return;
    struct state_change *c = must_array(changes->arena, 1, sizeof(*c));
    *c = (struct state_change){.key = key, .value = value};
    *(changes->last ? &changes->last->next : &changes->first) = c;
    changes->last = c;
}

void mirror_state_drop(const struct state *s, struct state_changes *changes, const char *prefix)
{
    for (const struct state_entry *e = NULL; (e = mirror_state_next(s, e, prefix));)
        mirror_state_set(s, changes, arena_text(changes->arena, "%s", e->key), NULL);
}

// ---- the topic -------------------------------------------------------------------------------------------------------
int mirror_state_create(struct state *s, int16_t replicas)
{
    // Short segments keep the part that is not compacted yet small, which every reader of the status has to read.
    static const struct client_setting settings[] = {
        {"cleanup.policy", "compact"},        {"segment.ms", "120000"},
        {"segment.bytes", "16777216"},        {"max.message.bytes", "16777216"},
        {"min.cleanable.dirty.ratio", "0.1"}, {"min.compaction.lag.ms", "0"}};
    int rc = client_learn_nodes(s->client);
    if (rc)
        return rc;
    struct mirror_new_topic t = {.name = MIRROR_STATE_TOPIC,
                                 .partitions = 1,
                                 .replicas = replicas,
                                 .settings = settings,
                                 .settings_n = SL_ARRAY_LEN(settings)};
    if (!replicas)
        t.replicas = (int16_t)SL_MIN(client_nodes_n(s->client), (uint32_t)REPLICAS);
    rc = mirror_create_topic(s->client, &t, false);
    return rc == -EEXIST ? 0 : rc;
}

static bool take(void *arg, const struct reader_record *r)
{
    apply(arg, r->r.key, r->r.value, r->offset, r->timestamp);
    return true;
}

static int load(struct state *s)
{
    struct client_part end = {.topic = MIRROR_STATE_TOPIC, .time = CLIENT_LATEST};
    int rc = client_list_offsets(s->client, &end, 1, false);
    if (rc)
        return rc;
    const struct client_topic *t = client_topic(s->client, MIRROR_STATE_TOPIC);
    if (end.error || !t)
        return mirror_refused(s->client, "reading topic", MIRROR_STATE_TOPIC, end.error, KP_STR_NULL);
    if (!sl_uuid_eq(&t->id, &s->id) || end.offset < s->next) {
        forget_all(s);
        s->id = t->id;
    }
    struct reader_part part = {.topic = MIRROR_STATE_TOPIC, .at = s->next, .until = end.offset};
    struct reader r = {
        .client = s->client, .parts = &part, .parts_n = 1, .plain_max = BATCH_MAX, .take = take, .arg = s};
    rc = reader_run(&r);
    s->next = part.at;
    return rc;
}

int mirror_state_load(struct state *s)
{
    fiber_lock(&s->lock);
    int rc = load(s);
    fiber_unlock(&s->lock);
    return rc;
}

static struct record_bytes bytes_of(const char *text)
{
    return text ? record_bytes_text(text) : RECORD_NULL;
}

int mirror_state_write(struct state *s, const struct state_changes *changes)
{
    int rc = 0;
    if (!changes->first)
        return 0;
    fiber_lock(&s->lock);
    int64_t now = reactor_wall_ms(reactor_current());
    if (!s->writer.parts)
        rc = writer_open(&s->writer, s->client, MIRROR_STATE_TOPIC, BATCH_CODEC_LZ4, -1);
    for (const struct state_change *c = changes->first; c && !rc; c = c->next)
        rc = writer_add(&s->writer, 0, now, bytes_of(c->key), bytes_of(c->value), NULL, 0);
    if (!rc)
        rc = writer_flush(&s->writer);
    if (rc)
        writer_close(&s->writer); // it is not known which sequence numbers the broker has seen
    for (const struct state_change *c = changes->first; c && !rc; c = c->next)
        apply(s, bytes_of(c->key), bytes_of(c->value), -1, 0);
    fiber_unlock(&s->lock);
    return rc;
}

// ---- guarded writes --------------------------------------------------------------------------------------------------
static uint64_t hash_of(const char *value)
{
    return value ? sl_hash64(value, strlen(value), 0) : 0;
}

void mirror_state_guard(const struct state *s, const char *key, struct state_guard *out)
{
    *out = (struct state_guard){key, hash_of(mirror_state_get(s, key))};
}

// Appends the changes only if the topic ends where it was read. Returns -EAGAIN if it does not, or if the outcome is not known.
static int append(struct state *s, const struct state_changes *changes, struct kp_records records)
{
    const struct client_topic *t = client_topic(s->client, MIRROR_STATE_TOPIC);
    struct kp_append_at_request_batch batch = {.expected_end = s->next, .records = records, .skip_to = -1};
    struct kp_append_at_request_partition part = {.batches = &batch, .batches_n = 1};
    struct kp_append_at_request_topic topic = {
        .topic_id = s->id, .mirror = KP_STR_NULL, .partitions = &part, .partitions_n = 1};
    struct kp_append_at_request req = {.timeout_ms = APPEND_TIMEOUT_MS, .topics = &topic, .topics_n = 1};
    struct kp_append_at_response resp;
    if (!t || t->parts_n < 1 || t->leaders[0] < 0)
        return client_fail(s->client, -EAGAIN, "topic " MIRROR_STATE_TOPIC " has no leader");
    int rc = client_ask(s->client, (struct client_to){.route = CLIENT_LEADER, .node = t->leaders[0]},
                        KEY_APPEND_AT, &req, &resp, changes->arena);
    if (rc)
        return rc;
    int16_t error =
        (int16_t)(resp.topics_n == 1 && resp.topics->partitions_n == 1 ? resp.topics->partitions->error_code
                                                                       : KERR_REQUEST_TIMED_OUT);
    if (error == KERR_OFFSET_OUT_OF_RANGE)
        return client_fail(s->client, -EAGAIN,
                           "topic " MIRROR_STATE_TOPIC " changes too often: stop the copier");
    if (error)
        return mirror_refused(s->client, "writing to topic", MIRROR_STATE_TOPIC, error, KP_STR_NULL);
    for (const struct state_change *c = changes->first; c; c = c->next)
        apply(s, bytes_of(c->key), bytes_of(c->value), s->next++, 0);
    return 0;
}

// Repeats the append until the guard record has changed. `written` is the hash of the value that these changes give the guard. It tells
// this append, which may have been stored without a response, from another process's.
static int append_guarded(struct state *s, const struct state_changes *changes, struct kp_records records,
                          struct state_guard *guard, uint64_t written)
{
    uint64_t deadline = client_deadline(s->client), now;
    while ((now = hash_of(mirror_state_get(s, guard->key))) == guard->seen) {
        int rc = append(s, changes, records);
        if (rc == -EAGAIN && client_pause(s->client, 0, deadline))
            rc = load(s);
        if (rc)
            return rc;
    }
    if (now != written)
        return client_fail(s->client, -ESTALE, "another process has changed %s", guard->key);
    guard->seen = written;
    return 0;
}

int mirror_state_write_guarded(struct state *s, struct state_changes *changes, struct state_guard *guard)
{
    struct reactor *r = reactor_current();
    struct batch_options options = BATCH_OPTIONS_DEFAULT;
    struct batch_builder b = {0};
    const uint8_t *bytes;
    size_t n;
    int rc = 0;
    if (!changes->first)
        return 0;
    fiber_lock(&s->lock);
    const char *value =
        arena_text(changes->arena, "{\"offset\":%" PRId64 ",\"clock\":%" PRIu64 "}", s->next, reactor_now(r));
    mirror_state_set(s, changes, guard->key, value);
    for (const struct state_change *c = changes->first; c && !rc; c = c->next)
        rc = batch_builder_append(&b, reactor_wall_ms(r), bytes_of(c->key), bytes_of(c->value), NULL, 0);
    if (rc || batch_builder_finish(&b, &options, NULL, &bytes, &n))
        sl_panic("out of memory");
    rc = append_guarded(s, changes, (struct kp_records){.p = bytes, .n = (int32_t)n}, guard, hash_of(value));
    batch_builder_destroy(&b);
    fiber_unlock(&s->lock);
    return rc;
}
