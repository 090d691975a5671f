#include "tools/schema/client/sample.h"

#include "engine/base/must.h"
#include "engine/client/parts.h"
#include "engine/client/reader.h"
#include "proto/gen/keys.h"
#include "proto/gen/metadata_request.h"
#include "proto/gen/metadata_response.h"
#include "tools/schema/client/decoder.h"

enum {
    PARTITIONS = 4,
    RECORDS = 8, // of each; the last ones may be transaction markers or tombstones
    FETCH_BYTES = 64 << 10,
    PLAIN_MAX = 16 << 20,
    RESPONSES_MAX = 2 * PARTITIONS * RECORDS,
    OPERATION_READ = 3,
    EARLIEST_LOCAL = -4, // KIP-405: a sample is not worth a download from the remote store
};

struct sampling {
    struct reader reader;
    struct schema_use use;
    uint32_t responses;
};

static bool take(void *arg, const struct reader_record *r)
{
    struct sampling *s = arg;
    // Many longs begin like an id.
    bool key = r->r.key.len != sizeof(int64_t) && decoder_has_schema_id(&r->r, true);
    bool value = decoder_has_schema_id(&r->r, false);
    s->use.keys |= key;
    s->use.values |= value;
    s->use.plain_keys |= !key && r->r.key.len >= 0;
    s->use.plain_values |= !value && r->r.value.len >= 0;
    return true;
}

static void after_response(void *arg)
{
    struct sampling *s = arg;
    s->reader.stop |= ++s->responses == RESPONSES_MAX || s->reader.moved;
}

// The partitions that have a leader, with `first` in front.
// A client that may only write gets none, so that the broker logs no denied Fetch.
static uint32_t readable(struct client *c, const char *topic, int32_t first, struct arena *a,
                         struct client_part **out)
{
    struct kp_metadata_request_metadata_request_topic named = {.name = kp_str_of(topic)};
    struct kp_metadata_request q = {
        .topics = &named, .topics_n = 1, .include_topic_authorized_operations = true};
    struct kp_metadata_response m;
    uint32_t n = 0;
    if (client_ask(c, (struct client_to){0}, KEY_METADATA, &q, &m, a) || m.topics_n != 1 ||
        m.topics->error_code || !(m.topics->topic_authorized_operations & 1 << OPERATION_READ))
        return 0;
    *out = must_array(a, (size_t)m.topics->partitions_n, sizeof(**out));
    for (int32_t i = 0; i < m.topics->partitions_n; i++) {
        int32_t index = m.topics->partitions[i].partition_index;
        if (m.topics->partitions[i].leader_id < 0)
            continue;
        uint32_t at = index == first ? 0 : n;
        (*out)[n++] = (*out)[at];
        (*out)[at] = (struct client_part){.topic = topic, .partition = index, .time = CLIENT_LATEST};
    }
    return n;
}

// Where the last records of the first partitions that have some begin and end.
static uint32_t last_records(struct client *c, const struct client_part *ends, uint32_t n,
                             struct reader_part out[PARTITIONS])
{
    struct client_part begins[PARTITIONS];
    uint32_t found = 0;
    for (uint32_t i = 0; i < n && found < PARTITIONS; i++) {
        if (ends[i].error || ends[i].offset <= 0)
            continue;
        begins[found] = (struct client_part){
            .topic = ends[i].topic, .partition = ends[i].partition, .time = EARLIEST_LOCAL};
        out[found++] = (struct reader_part){
            .topic = ends[i].topic, .partition = ends[i].partition, .until = ends[i].offset};
    }
    if (client_list_offsets(c, begins, found, false))
        return 0;
    for (uint32_t i = 0; i < found; i++) {
        int64_t begin =
            begins[i].error ? 0 : SL_MAX(begins[i].offset, (int64_t)0); // older brokers have no such query
        out[i].at = SL_MAX(out[i].until - RECORDS, begin);
    }
    return found;
}

struct schema_use schema_use_sample(struct client *c, const char *topic, int32_t partition)
{
    struct reader_part parts[PARTITIONS];
    struct client_part *ends = NULL;
    struct arena a;
    struct sampling s = {.reader = {.client = c,
                                    .parts = parts,
                                    .take = take,
                                    .pause = after_response,
                                    .arg = &s,
                                    .part_bytes = FETCH_BYTES,
                                    .plain_max = PLAIN_MAX}};
    arena_init(&a, 0);
    uint32_t n = readable(c, topic, partition, &a, &ends);
    if (n && !client_list_offsets(c, ends, n, false)) {
        s.reader.parts_n = last_records(c, ends, n, parts);
        (void)reader_run(&s.reader);
    }
    arena_free(&a);
    return s.use;
}
