// Each table is set-associative, and identifies a row by a 64-bit hash of its names. A hit touches the 64 bytes of one set's keys, and one
// counter.
//
// A full set evicts its lightest row, and the new row inherits that weight (the Space-Saving algorithm). So a row with more than
// an eighth of its set's weight stays. Inherited weight is never reported: no row is too high, and a table's sum is exact.
#include "net/monitoring/traffic.h"

#include "engine/base/hash.h"
#include "engine/base/must.h"

enum { WAYS = 8, SETS_MIN = 2, SETS_MAX = 256, MEMORY_PART = 10 };
enum { REQUEST_WEIGHT = 1024 }; // in bytes, so that a storm of empty requests stays in the table too

// In each pair, [0] is for `period` and [1] for the period before.
struct counter {
    uint64_t in[2], out[2], inherited[2];
    uint32_t requests[2], batches[2], records[2];
    uint32_t period;
    uint32_t last_request; // a request counts once, however often it names a topic
};
struct name {
    uint8_t n;
    char text[TRAFFIC_NAME_MAX];
};
struct names {
    struct name user, client;
    struct sl_uuid topic;
};
struct set {
    uint64_t keys[WAYS]; // 0: never used
    struct counter counters[WAYS];
    struct names names[WAYS];
};
struct traffic {
    uint64_t seed;
    uint32_t sets_n;  // of each table; a power of two
    uint32_t request; // the number of the request that is being counted
    struct counter evicted[TRAFFIC_GROUPINGS];
    struct set sets[];
};

struct traffic *traffic_table_create(uint64_t request_memory, uint64_t seed)
{
    const size_t across = TRAFFIC_GROUPINGS * sizeof(struct set);
    uint32_t n = SETS_MAX;
    while (n > SETS_MIN && n * across > request_memory / MEMORY_PART)
        n /= 2;
    struct traffic *t = must_calloc(1, sizeof(*t) + n * across);
    t->seed = seed;
    t->sets_n = n;
    return t;
}

void traffic_destroy(struct traffic *t)
{
    free(t);
}

uint32_t traffic_rows_max(const struct traffic *t)
{
    return t->sets_n * WAYS + 1;
}

static uint32_t period_of(uint64_t now)
{
    return (uint32_t)(now / TRAFFIC_PERIOD_NS);
}

static void age(struct counter *c, uint32_t period)
{
    if (sl_likely(c->period >= period)) // a reader's clock may be a moment behind
        return;
    const struct counter last = c->period + 1 == period ? *c : (struct counter){0};
    *c = (struct counter){.in[1] = last.in[0],
                          .out[1] = last.out[0],
                          .inherited[1] = last.inherited[0],
                          .requests[1] = last.requests[0],
                          .batches[1] = last.batches[0],
                          .records[1] = last.records[0],
                          .period = period,
                          .last_request = c->last_request};
}

static uint64_t weight(const struct counter *c, int i)
{
    return c->in[i] + c->out[i] + c->inherited[i] + (uint64_t)c->requests[i] * REQUEST_WEIGHT;
}

// Empties the lightest row of a set into `evicted`, and returns its place.
static uint32_t evict(struct set *s, struct counter *evicted, uint32_t period)
{
    struct counter *lightest = s->counters;
    for (struct counter *c = s->counters; c < s->counters + WAYS; c++) {
        age(c, period);
        if (weight(c, 0) + weight(c, 1) < weight(lightest, 0) + weight(lightest, 1))
            lightest = c;
    }
    age(evicted, period);
    for (int i = 0; i < 2; i++) {
        evicted->in[i] += lightest->in[i];
        evicted->out[i] += lightest->out[i];
        evicted->requests[i] += lightest->requests[i];
        evicted->batches[i] += lightest->batches[i];
        evicted->records[i] += lightest->records[i];
    }
    *lightest = (struct counter){.inherited = {weight(lightest, 0), weight(lightest, 1)}, .period = period};
    return (uint32_t)(lightest - s->counters);
}

static struct kp_str shortened(struct kp_str s)
{
    return s.n > 0 ? (struct kp_str){s.p, SL_MIN(s.n, (int32_t)TRAFFIC_NAME_MAX)} : KP_STR_LIT("");
}

static void name_set(struct name *to, struct kp_str s)
{
    s = shortened(s);
    to->n = (uint8_t)s.n;
    memcpy(to->text, s.p, to->n);
}

static uint64_t name_hash(struct kp_str s, uint64_t seed)
{
    s = shortened(s);
    return sl_hash64(s.p, (size_t)s.n, seed);
}

static void add(struct traffic *t, enum traffic_by by, uint64_t hash, uint32_t period,
                const struct traffic_row *what)
{
    struct set *s = &t->sets[by * t->sets_n + ((uint32_t)(hash >> 32) & (t->sets_n - 1))];
    uint64_t key = hash | 1;
    uint32_t way = 0;
    while (way < WAYS && s->keys[way] != key)
        way++;
    if (sl_unlikely(way == WAYS)) {
        way = evict(s, &t->evicted[by], period);
        s->keys[way] = key;
        s->counters[way].last_request = t->request - 1;
        name_set(&s->names[way].user, what->user);
        name_set(&s->names[way].client, what->client);
        s->names[way].topic = what->topic;
    }
    struct counter *c = &s->counters[way];
    age(c, period);
    c->in[0] += what->bytes_in;
    c->out[0] += what->bytes_out;
    c->batches[0] += (uint32_t)what->batches;
    c->records[0] += (uint32_t)what->records;
    c->requests[0] += c->last_request != t->request;
    c->last_request = t->request;
}

void traffic_count_topic(struct traffic *t, uint64_t now, const struct traffic_row *what)
{
    uint64_t topic = sl_uuid_hash(&what->topic);
    uint64_t client = name_hash(what->client, name_hash(what->user, t->seed));
    add(t, TRAFFIC_BY_TOPIC, topic, period_of(now), what);
    add(t, TRAFFIC_BY_CLIENT_TOPIC, sl_hash_pair(client, topic), period_of(now), what);
}

void traffic_count_request(struct traffic *t, uint64_t now, const struct traffic_row *what)
{
    uint64_t user = name_hash(what->user, t->seed);
    add(t, TRAFFIC_BY_USER, user, period_of(now), what);
    add(t, TRAFFIC_BY_CLIENT, name_hash(what->client, user), period_of(now), what);
    t->request++;
}

static struct traffic_row unnamed_row(struct counter c, uint64_t now)
{
    age(&c, period_of(now));
    return (struct traffic_row){.user = KP_STR_NULL,
                                .client = KP_STR_NULL,
                                .bytes_in = c.in[0] + c.in[1],
                                .bytes_out = c.out[0] + c.out[1],
                                .requests = (uint64_t)c.requests[0] + c.requests[1],
                                .batches = (uint64_t)c.batches[0] + c.batches[1],
                                .records = (uint64_t)c.records[0] + c.records[1]};
}

void traffic_each(const struct traffic *t, enum traffic_by by, uint64_t now,
                  void (*fn)(void *arg, const struct traffic_row *row), void *arg)
{
    SL_ASSERT(by < TRAFFIC_GROUPINGS);
    for (uint32_t i = 0; i < t->sets_n * WAYS; i++) {
        const struct set *s = &t->sets[by * t->sets_n + i / WAYS];
        const struct names *names = &s->names[i % WAYS];
        struct traffic_row row = unnamed_row(s->counters[i % WAYS], now);
        if (!row.requests)
            continue;
        if (traffic_has_user(by))
            row.user = (struct kp_str){names->user.text, names->user.n};
        if (traffic_has_client(by))
            row.client = (struct kp_str){names->client.text, names->client.n};
        if (traffic_has_topic(by))
            row.topic = names->topic;
        fn(arg, &row);
    }
    const struct traffic_row rest = unnamed_row(t->evicted[by], now);
    if (rest.requests)
        fn(arg, &rest);
}
