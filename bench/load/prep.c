#include "bench/load/prep.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "bench/load/events.h"
#include "bench/load/plan.h"
#include "bench/load/spread.h"
#include "engine/base/crc32c.h"
#include "engine/base/hash.h"
#include "engine/base/must.h"

enum { SIZE_MAX_BYTES = 16 << 20, CRC_HEADER = BATCH_RECORDS - BATCH_ATTRIBUTES };
enum {
    RECORDS_MAX = 1 << 20,
    RECORD_OVERHEAD_MIN = 7,
    RECORD_OVERHEAD_MAX = 64
}; // the last with a stamp header
static const char PHRASE[] = "the same words over and over; ";

// ---- sizes --------------------------------------------------------------------------------------------------------
// "N" or "N-M".
static int parse_class(char *text, uint32_t *lo, uint32_t *hi)
{
    int64_t a, b;
    char *dash = strchr(text, '-');
    if (dash)
        *dash++ = 0;
    if (!plan_parse_size(text, &a))
        return -EINVAL;
    b = a;
    if (dash && !plan_parse_size(dash, &b))
        return -EINVAL;
    if (a > b || b > SIZE_MAX_BYTES)
        return -EINVAL;
    *lo = (uint32_t)a;
    *hi = (uint32_t)b;
    return 0;
}

static int parse_classes(char *text, struct prep_sizes *out, double *weights)
{
    char *save = NULL;
    for (char *part = strtok_r(text, ",", &save); part; part = strtok_r(NULL, ",", &save)) {
        char *colon = strchr(part, ':'), *end = NULL;
        if (out->n == PREP_SIZES_MAX)
            return -EINVAL;
        weights[out->n] = 1;
        if (colon) {
            *colon++ = 0;
            weights[out->n] = strtod(colon, &end);
            if (end == colon || *end || !(weights[out->n] > 0))
                return -EINVAL;
        }
        if (parse_class(part, &out->lo[out->n], &out->hi[out->n]))
            return -EINVAL;
        out->n++;
    }
    return out->n ? 0 : -EINVAL;
}

int prep_parse_sizes(const char *text, struct prep_sizes *out)
{
    double weights[PREP_SIZES_MAX], total = 0, sum = 0;
    char *copy = strdup(text);
    SL_ASSERT(copy);
    memset(out, 0, sizeof(*out));
    int rc = parse_classes(copy, out, weights);
    free(copy);
    if (rc)
        return rc;
    for (uint32_t i = 0; i < out->n; i++)
        total += weights[i];
    for (uint32_t i = 0; i < out->n; i++) {
        sum += weights[i];
        out->smallest = i ? SL_MIN(out->smallest, out->lo[i]) : out->lo[i];
        out->largest = SL_MAX(out->largest, out->hi[i]);
        out->upto[i] = i + 1 == out->n ? 1.0 : sum / total;
        out->mean += weights[i] / total * ((double)out->lo[i] + (double)out->hi[i]) / 2;
    }
    return 0;
}

// The size at the quantile x, in [0, 1).
static uint32_t size_at(const struct prep_sizes *s, double x)
{
    if (s->smallest == s->largest)
        return s->smallest;
    uint32_t i = 0;
    while (i + 1 < s->n && x >= s->upto[i])
        i++;
    double from = i ? s->upto[i - 1] : 0, span = s->hi[i] - s->lo[i];
    return s->lo[i] + (uint32_t)fmin((x - from) / (s->upto[i] - from) * (span + 1), span);
}

// ---- making -------------------------------------------------------------------------------------------------------
// Turns the low six bits of each byte into a letter, a digit, a dot or a slash.
static uint64_t letters_of(uint64_t bits)
{
    const uint64_t ones = 0x0101010101010101, x = bits & 63 * ones;
    const uint64_t from_12 = (x + (128 - 12) * ones) >> 7 & ones,
                   from_38 = (x + (128 - 38) * ones) >> 7 & ones;
    return x + '.' * ones + from_12 * ('A' - '9' - 1) + from_38 * ('a' - 'Z' - 1);
}

// Letters and digits at random, then, for the compressible share, one phrase again and again. It writes up to a phrase beyond n.
static void fill_value(uint8_t *p, uint32_t n, uint32_t compressible, uint64_t seed)
{
    uint32_t noise =
        SL_MAX(n - (uint32_t)((uint64_t)n * compressible / 100), SL_MIN(n, (uint32_t)PREP_STAMP_SIZE));
    for (uint32_t i = 0; i < noise; i += 8)
        le64_store(p + i, letters_of(sl_splitmix64(&seed)));
    for (uint32_t i = noise; i < n; i += sizeof(PHRASE) - 1)
        memcpy(p + i, PHRASE, sizeof(PHRASE) - 1);
}

static void fill_key(uint8_t *p, uint32_t n, uint64_t key, uint32_t bits)
{
    memset(p, '0', n);
    for (; n && key; key = bits ? key >> bits : key / 10)
        p[--n] = (uint8_t)(bits == 6 ? letters_of(key + '0' - '.') : '0' + (bits ? key : key % 10));
}

uint64_t prep_keys_that_fit(uint32_t bytes)
{
    return UINT64_C(1) << 8 * SL_MIN(bytes, 4u);
}

uint32_t prep_partitions_used(const struct prep_spec *spec, uint32_t partitions)
{
    return spec->keys.largest && !spec->keys_repeat ? (uint32_t)SL_MIN(spec->key_space, (uint64_t)partitions)
                                                    : partitions;
}

// Prepared batches are a small sample, which has to have the right proportions.
static void value_size_draw(struct prep_feed *f)
{
    f->value_bytes =
        size_at(&f->spec->values, f->spec->growing ? sl_rand_double(&f->rand) : spread_evenly(&f->phase));
}

void prep_feed_init(struct prep_feed *f, const struct prep_spec *spec, uint32_t index, uint32_t n)
{
    double keys = (double)spec->key_space;
    SL_ASSERT(spec->key_space > 0);
    f->spec = spec;
    f->next = spec->payloads ? (uint32_t)((uint64_t)spec->payloads->n * index / n) : 0;
    f->key_bits = keys <= pow(10, spec->keys.smallest) ? 0 : keys <= pow(64, spec->keys.smallest) ? 6 : 8;
    f->scratch = must_calloc(
        spec->keys.largest +
            (spec->payloads ? 0 : spec->values.largest + SL_MAX(sizeof(PHRASE), (size_t)EVENTS_SLACK)),
        1);
    sl_rand_seed(&f->rand, spec->seed + index);
    f->phase = sl_rand_u64(&f->rand);
    value_size_draw(f);
}

void prep_feed_destroy(struct prep_feed *f)
{
    free(f->scratch);
}

struct prep_feed prep_feed_branch(const struct prep_feed *f, uint64_t number)
{
    struct prep_feed branch = *f;
    sl_rand_seed(&branch.rand, sl_hash_pair(f->spec->seed, number));
    branch.phase +=
        number *
        0x6a09e667f3bcc909; // steps of the root of 2, which never fall in with those of spread_evenly
    if (f->spec->payloads)
        branch.next = (uint32_t)((branch.phase >> 32) * f->spec->payloads->n >> 32);
    value_size_draw(&branch);
    return branch;
}

static struct record_bytes key_draw(struct prep_feed *f, const struct prep *p)
{
    SL_ASSERT(p->partition < f->spec->key_space || f->spec->keys_repeat);
    uint64_t first = f->spec->keys_repeat ? p->partition % f->spec->key_space : p->partition;
    uint64_t share = (f->spec->key_space - first - 1) / p->partitions + 1;
    uint64_t number = first + sl_rand_below(&f->rand, share) * p->partitions, hashed = number;
    uint32_t n = size_at(&f->spec->keys, (double)(sl_splitmix64(&hashed) >> 11) * 0x1.0p-53);
    fill_key(f->scratch, n, number, f->key_bits);
    return record_bytes_make(f->scratch, n);
}

static void feed_draw(struct prep_feed *f, const struct prep *p, struct record_bytes *key,
                      struct record_bytes *value)
{
    const struct prep_spec *spec = f->spec;
    const struct payloads *from = spec->payloads;
    *key = spec->keys.largest ? key_draw(f, p) : RECORD_NULL;
    if (from) {
        *value = record_bytes_make(sbuf_cstr(&from->text) + from->v[f->next].at, from->v[f->next].len);
        return;
    }
    uint8_t *text = f->scratch + spec->keys.largest;
    uint64_t seed = spec->repeat ? spec->seed : sl_rand_u64(&f->rand);
    if (spec->json)
        events_write(text, f->value_bytes, seed);
    else
        fill_value(text, f->value_bytes, spec->compressible, seed);
    *value = record_bytes_make(text, f->value_bytes);
}

// Moves on to the next value. A batch with less room than the result is full.
static size_t feed_advance(struct prep_feed *f)
{
    const struct payloads *from = f->spec->payloads;
    if (!from) {
        value_size_draw(f);
        return (size_t)f->spec->values.smallest + f->spec->keys.smallest + RECORD_OVERHEAD_MIN;
    }
    f->next = f->next + 1 == from->n ? 0 : f->next + 1;
    return (size_t)from->v[f->next].len + f->spec->keys.largest + RECORD_OVERHEAD_MAX;
}

static void arrays_grow(struct prep *p)
{
    p->cap = p->cap ? p->cap * 2 : 8;
    p->ends = must_have(realloc(p->ends, p->cap * sizeof(*p->ends)));
    p->crcs = must_have(realloc(p->crcs, p->cap * sizeof(*p->crcs)));
    p->payload = must_have(realloc(p->payload, p->cap * sizeof(*p->payload)));
    p->value = must_have(realloc(p->value, p->cap * sizeof(*p->value)));
}

// Appends one record, unless the batch is full with those before it.
static void add_record(struct prep *p, struct prep_feed *f)
{
    static const uint8_t blank[PREP_STAMP_SIZE];
    const struct prep_spec *spec = f->spec;
    struct record_header stamp = {record_bytes_make(PREP_STAMP_HEADER, strlen(PREP_STAMP_HEADER)),
                                  record_bytes_make(blank, sizeof(blank))};
    struct record_bytes key, value;
    uint32_t i = (uint32_t)p->builder.count;
    feed_draw(f, p, &key, &value);
    p->builder.limit = i ? spec->batch_bytes : 0;
    int rc = batch_builder_append(&p->builder, 0, key, value, &stamp, spec->stamp_header);
    SL_ASSERT(!rc || rc == -EFBIG);
    p->max_n = (uint32_t)p->builder.count;
    if (rc)
        return;
    if (i + 1 == p->cap)
        arrays_grow(p);
    size_t size = batch_builder_size(&p->builder);
    uint32_t end = (uint32_t)(size - BATCH_HEADER_SIZE);
    p->records = p->builder.buf + BATCH_HEADER_SIZE;
    p->ends[i + 1] = end;
    if (!spec->growing)
        p->crcs[i + 1] = crc32c(p->crcs[i], p->records + p->ends[i], end - p->ends[i]);
    p->payload[i + 1] = p->payload[i] + (uint64_t)SL_MAX(key.len, 0) + (uint64_t)value.len;
    p->value[i] =
        end - (spec->stamp_header ? PREP_STAMP_SIZE : (uint32_t)value.len + 1); // 1: the count of headers
    p->max_n += size + feed_advance(f) <= spec->batch_bytes && p->max_n < RECORDS_MAX;
}

struct prep *prep_reset(struct prep *p, uint32_t partition, uint32_t partitions)
{
    if (!p) {
        p = must_calloc(1, sizeof(*p));
        arrays_grow(p);
        p->payload[0] = p->ends[0] = p->crcs[0] = 0;
    }
    batch_builder_reset(&p->builder);
    p->max_n = 1;
    p->partition = partition;
    p->partitions = partitions;
    return p;
}

bool prep_fill(struct prep *p, struct prep_feed *f, uint64_t n)
{
    while ((uint64_t)p->builder.count < SL_MIN(n, (uint64_t)p->max_n))
        add_record(p, f);
    return n <= p->max_n;
}

struct prep *prep_make(const struct prep_spec *spec)
{
    struct prep *p = prep_reset(NULL, 0, 1);
    struct prep_feed feed;
    prep_feed_init(&feed, spec, 0, 1);
    prep_fill(p, &feed, UINT64_MAX);
    prep_feed_destroy(&feed);
    return p;
}

void prep_free(struct prep *p)
{
    if (!p)
        return;
    batch_builder_destroy(&p->builder);
    free(p->ends);
    free(p->crcs);
    free(p->payload);
    free(p->value);
    free(p);
}

// ---- headers ------------------------------------------------------------------------------------------------------
static uint32_t header_write(uint32_t n, uint32_t len, const struct prep_header *h, uint8_t *out)
{
    SL_DASSERT(n > 0);
    batch_set_base_offset(out, 0);
    batch_set_length(out, (int32_t)(len + BATCH_MIN_LENGTH));
    batch_set_leader_epoch(out, BATCH_NO_LEADER_EPOCH);
    batch_set_magic(out, BATCH_MAGIC_V2);
    batch_set_attributes(out, h->attributes);
    batch_set_last_offset_delta(out, (int32_t)n - 1);
    batch_set_base_timestamp(out, h->time_ms);
    batch_set_max_timestamp(out, h->time_ms);
    batch_set_producer_id(out, h->producer_id);
    batch_set_producer_epoch(out, h->epoch);
    batch_set_base_sequence(out, h->sequence);
    batch_set_record_count(out, (int32_t)n);
    return crc32c(0, out + BATCH_ATTRIBUTES, CRC_HEADER);
}

void prep_header_known(uint32_t n, const struct prep_header *h, uint32_t body_crc, uint32_t len, uint8_t *out)
{
    uint32_t crc = header_write(n, len, h, out);
    batch_set_crc(out, crc32c_combine(crc, body_crc, len));
}

void prep_header_plain(const struct prep *p, uint32_t n, const struct prep_header *h, uint8_t *out)
{
    SL_ASSERT(n >= 1 && n <= p->max_n);
    prep_header_known(n, h, p->crcs[n], p->ends[n], out);
}

void prep_header_over(uint32_t n, const struct prep_header *h, const uint8_t *body, uint32_t len,
                      uint8_t *out)
{
    SL_ASSERT(n >= 1);
    uint32_t crc = header_write(n, len, h, out);
    batch_set_crc(out, crc32c(crc, body, len));
}

// ---- stamps -------------------------------------------------------------------------------------------------------
void prep_stamp_write(uint8_t *value, const struct prep_stamp *s)
{
    be32_store(value, PREP_STAMP_MAGIC);
    be32_store(value + 4, s->producer);
    be64_store(value + 8, s->sequence);
    be64_store(value + 16, s->time_us);
}

bool prep_stamp_read(struct record_bytes value, struct prep_stamp *s)
{
    if (value.len < PREP_STAMP_SIZE || be32_load(value.p) != PREP_STAMP_MAGIC)
        return false;
    *s = (struct prep_stamp){.producer = be32_load(value.p + 4),
                             .sequence = be64_load(value.p + 8),
                             .time_us = be64_load(value.p + 16)};
    return true;
}

bool prep_stamp_find(const struct record *r, struct prep_stamp *s)
{
    const uint8_t *at = r->headers;
    struct record_header h;
    return (r->header_count && record_header_next(r, &at, &h) && prep_stamp_read(h.value, s)) ||
           prep_stamp_read(r->value, s);
}
