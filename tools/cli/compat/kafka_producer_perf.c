// This file implements kafka-producer-perf-test. As in Kafka's, a record's latency counts from when it is offered to the buffer,
// which keeps filling while the brokers are slow. Java's producer has several requests in flight to each leader; here each of
// them has a lane, which is a writer that waits for its own response.
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine/base/machine.h"
#include "engine/base/rand.h"
#include "engine/base/time_units.h"
#include "tools/cli/compat/compat.h"
#include "tools/cli/compat/perf_buffer.h"
#include "tools/cli/compat/producer.h"
#include "tools/cli/lines.h"

enum {
    LATENCIES = 1 << 17, // percentiles are exact up to this many ms
    IN_FLIGHT_MAX = 64,
    BATCH_MAX = 500 << 10, // below the sizes at which a writer sends by itself
    REQUEST_MAX = 1 << 20,
    SLICE_BYTES = 32 << 10, // are offered between two looks at the connections
    SLICE_RECORDS = 512,
    FLUSH_MAX_MS = 10000,  // of one transaction
    SLEEP_MIN_NS = 2 * MS, // as Kafka's throttle
};

static const struct cli_option OPTIONS[] = {
    {"bootstrap-server", 0, "servers", "The brokers; or the property bootstrap.servers.", CLI_WORD},
    {"topic", 0, "topic", "REQUIRED: The topic to write to.", CLI_TOPIC},
    {"num-records", 0, "count", "REQUIRED: How many records.", CLI_WORD},
    {"throughput", 0, "records/s", "REQUIRED: The rate; -1: as fast as possible.", CLI_WORD},
    {"record-size", 0, "bytes", "Values of this many random capital letters.", CLI_WORD},
    {"payload-file", 0, "file", "Values picked at random from this file.", CLI_FILE},
    {"payload-monotonic", 0, NULL, "The values 0, 1, 2 and so on.", CLI_WORD},
    {"payload-delimiter", 0, "text", "Between the values of --payload-file (default: \\n).", CLI_WORD},
    {"key-distribution", 0, "none|range|random", "No keys (the default), keys in turn, or keys at random.",
     CLI_WORD},
    {"record-key-range", 0, "count", "The keys are the numbers from 0 to below this one.", CLI_WORD},
    {"random-seed", 0, "number", "For random keys and values (default: 0).", CLI_WORD},
    {"command-property", 0, "key=value ...",
     "acks, batch.size, buffer.memory, linger.ms, compression.type, max.in.flight.requests.per.connection, "
     "partitioner.class, partitioner.ignore.keys, transactional.id.",
     CLI_WORD},
    {"command-config", 0, "file", "A file with such properties.", CLI_FILE},
    {"producer-props", 0, "key=value ...", "(DEPRECATED) as --command-property", CLI_WORD},
    {"producer.config", 0, "file", "(DEPRECATED) as --command-config", CLI_FILE},
    {"transactional-id", 0, "id", "Write in transactions, with this id.", CLI_WORD},
    {"transaction-duration-ms", 0, "ms", "Write in transactions of this length (default: 3000).", CLI_WORD},
    {"warmup-records", 0, "count", "Also report on the records after these.", CLI_WORD},
    {"reporting-interval", 0, "ms", "Between progress lines (default: 5000).", CLI_WORD},
    {"print-metrics", 0, NULL, "Not supported: these are the Java client's metrics.", CLI_WORD},
    {0}};

struct totals {
    uint64_t began, records, bytes, sum_ms, max_ms;
};

struct stats {
    struct totals all, window;
    uint64_t *counts; // by latency in ms
};

// The record that is offered to the buffer.
struct offer {
    struct perf_record record;
    struct record_bytes key, value;
    int64_t timestamp;
    int32_t partition; // below 0: any
    bool blocked;      // the buffer has no memory for it yet
};

struct test {
    struct cli *c;
    const char *topic, *transactional_id;
    int64_t records, warmup, size, interval_ms, transaction_ms, batch_bytes, buffer_bytes, linger_ms,
        in_flight;
    double rate; // records a second; 0: no limit
    struct producer settings;
    struct record_bytes *payloads;
    size_t payloads_n;
    uint8_t *value;
    int64_t keys; // how many different ones; 0: records have no key
    bool random_keys;
    char key[16];
    uint64_t random;
    int64_t next; // the number of the next record
    struct offer offer;
    uint64_t throttled_until, transaction_began; // ns; the latter is 0 without an open transaction
    bool flushing;                               // no record is offered until all are acknowledged
    uint64_t flush_began;                        // ns; 0 after a commit
    bool short_of_memory; // the buffer is below buffer.memory, and no warning has said so yet
    bool serial;          // one lane serves all leaders
    struct perf_buffer buffer;
    struct lane *lanes;
    int64_t lanes_n;
    struct stats whole, steady;
    struct fiber_cond responded;
    struct fiber_wait running;
    int rc;
};

struct lane {
    struct test *t;
    struct writer w;
    struct list_node batches; // of its request; empty: the lane is free
    int32_t leader;
};

static uint64_t now_ns(void)
{
    return io_now_ns(reactor_io(reactor_current()));
}

// ---- statistics -------------------------------------------------------------------------------------------------------
static double per_second(uint64_t n, const struct totals *t)
{
    return (double)n * 1e9 / (double)SL_MAX(now_ns() - t->began, 1u);
}

static void count(struct stats *s, const struct perf_record *r, uint64_t now)
{
    uint64_t ms = now / MS - r->at / MS; // as the difference of two clocks in ms, which is unbiased
    struct totals *both[] = {&s->all, &s->window};
    for (size_t i = 0; i < SL_ARRAY_LEN(both); i++) {
        both[i]->records++;
        both[i]->bytes += (uint64_t)r->bytes;
        both[i]->sum_ms += ms;
        both[i]->max_ms = SL_MAX(both[i]->max_ms, ms);
    }
    s->counts[SL_MIN(ms, LATENCIES - 1u)]++;
}

static void print_window(struct test *t, uint64_t now)
{
    struct stats *s = t->steady.all.records ? &t->steady : &t->whole;
    const struct totals *w = &s->window;
    if (!w->records || (now - w->began) / MS < (uint64_t)t->interval_ms)
        return;
    if (s == &t->steady && w->records == s->all.records)
        puts("In steady state.");
    printf("%llu records sent, %.1f records/sec (%.2f MB/sec), %.1f ms avg latency, %.1f ms max latency.\n",
           (unsigned long long)w->records, per_second(w->records, w), per_second(w->bytes, w) / (1 << 20),
           (double)w->sum_ms / (double)w->records, (double)w->max_ms);
    (void)fflush(stdout);
    s->window = (struct totals){.began = now};
}

static int percentile(const struct stats *s, double share)
{
    uint64_t rank = (uint64_t)(share * (double)s->all.records), seen = s->counts[0];
    int ms = 0;
    while (seen <= rank && ms + 1 < LATENCIES)
        seen += s->counts[++ms];
    return ms;
}

static void print_total(const struct stats *s, const char *kind)
{
    const struct totals *a = &s->all;
    printf(
        "%llu%s records sent, %f records/sec (%.2f MB/sec), %.2f ms avg latency, %.2f ms max latency, %d ms "
        "50th, %d ms 95th, %d ms 99th, %d ms 99.9th.\n",
        (unsigned long long)a->records, kind, per_second(a->records, a), per_second(a->bytes, a) / (1 << 20),
        (double)a->sum_ms / (double)a->records, (double)a->max_ms, percentile(s, 0.5), percentile(s, 0.95),
        percentile(s, 0.99), percentile(s, 0.999));
}

// ---- writing ----------------------------------------------------------------------------------------------------------
static struct record_bytes next_value(struct test *t)
{
    if (t->payloads_n)
        return t->payloads[java_random(&t->random, (int32_t)t->payloads_n)];
    if (!t->size)
        return record_bytes_make(t->value,
                                 (size_t)snprintf((char *)t->value, 32, "%lld", (long long)t->next));
    uint64_t random = t->random;
    java_random_skip(&t->random, (uint64_t)t->size); // Kafka's script draws each letter, and then the key
    for (int64_t i = 0; i < t->size; i += 8) {       // eight letters at once: each byte is scaled to 0..25
        const uint64_t r = sl_splitmix64(&random), low = 0x00ff00ff00ff00ff;
        const uint64_t letters = ((((r & low) * 26) >> 8) & low) | ((((r >> 8) & low) * 26) & ~low);
        const uint64_t word = letters + 0x0101010101010101u * 'A';
        memcpy(t->value + i, &word, sizeof(word));
    }
    return record_bytes_make(t->value, (size_t)t->size);
}

static struct record_bytes next_key(struct test *t)
{
    if (!t->keys)
        return RECORD_NULL;
    int64_t n = t->random_keys ? java_random(&t->random, (int32_t)t->keys) : t->next % t->keys;
    return record_bytes_make(t->key, (size_t)snprintf(t->key, sizeof(t->key), "%d", (int32_t)n));
}

static void offer_next(struct test *t, uint64_t now)
{
    struct offer *o = &t->offer;
    o->value = next_value(t);
    o->key = next_key(t);
    o->record = (struct perf_record){now, t->next, o->value.len};
    o->timestamp = reactor_wall_ms(reactor_current());
    o->partition = -1;
    if (t->settings.round_robin)
        o->partition = (int32_t)(t->next % t->buffer.parts_n);
    else if (t->keys && !t->settings.ignore_keys)
        o->partition = writer_partition(o->key.p, (size_t)o->key.len, t->buffer.parts_n);
    if (t->warmup && t->next == t->warmup)
        t->steady.all.began = t->steady.window.began = now;
    if (t->transactional_id && !t->transaction_began)
        t->transaction_began = now;
}

static bool is_throttled(struct test *t, uint64_t now)
{
    if (t->rate <= 0)
        return false;
    uint64_t due = t->whole.all.began + (uint64_t)SL_MIN((double)t->next * 1e9 / t->rate, 1e18);
    if (now >= t->throttled_until && now < due)
        t->throttled_until = SL_MAX(due, now + SLEEP_MIN_NS);
    return now < t->throttled_until;
}

static void warn_of_memory(struct test *t)
{
    if (t->short_of_memory)
        cli_warn("buffer.memory=%lld: the buffer is full at %lld bytes, a quarter of the memory that this "
                 "process may use",
                 (long long)t->buffer_bytes, (long long)t->buffer.memory);
    t->short_of_memory = false;
}

// Offers the records that are due. Returns when to go on, in ns; UINT64_MAX: after a response.
static uint64_t fill(struct test *t)
{
    struct offer *o = &t->offer;
    for (int64_t bytes = 0; !t->flushing; bytes += SL_MAX(o->value.len, SLICE_BYTES / SLICE_RECORDS)) {
        uint64_t now = now_ns();
        if (bytes >= SLICE_BYTES)
            return 0;
        if (is_throttled(t, now))
            return t->throttled_until;
        if (!o->blocked)
            offer_next(t, now);
        int rc = perf_buffer_add(&t->buffer, o->partition, o->record, o->timestamp, o->key, o->value);
        o->blocked = rc == -EAGAIN;
        if (o->blocked) {
            warn_of_memory(t);
            break;
        }
        if (rc) {
            t->rc = rc == -ENOMEM
                        ? client_fail(t->c->client, rc,
                                      "out of memory with %lld bytes in the buffer: lower buffer.memory",
                                      (long long)t->buffer.used)
                        : client_fail(t->c->client, rc, "a record of %d bytes is too large", o->value.len);
            cli_lost(t->c, rc);
            return 0;
        }
        t->flushing = ++t->next == t->records ||
                      (t->transactional_id &&
                       (o->record.at - t->transaction_began) / MS >= (uint64_t)t->transaction_ms);
    }
    return UINT64_MAX;
}

static int write_batch(struct writer *w, const struct perf_batch *batch)
{
    const struct batch_builder *b = &batch->encoded;
    struct record_iter it;
    struct record r;
    int rc = 0;
    record_iter_init(&it, b->buf + BATCH_HEADER_SIZE, b->len - BATCH_HEADER_SIZE, b->count);
    while (!rc && record_iter_next(&it, &r) == 1)
        rc = writer_add(w, batch->partition, b->base_timestamp + r.timestamp_delta, r.key, r.value, NULL, 0);
    return rc;
}

static void acknowledge(struct test *t, const struct perf_batch *batch)
{
    uint64_t now = now_ns();
    for (const struct perf_record *r = batch->records; r < batch->records + batch->encoded.count; r++) {
        count(&t->whole, r, now);
        if (t->warmup && r->number >= t->warmup)
            count(&t->steady, r, now);
    }
    print_window(t, now);
}

static void request_fiber(void *arg)
{
    struct lane *l = arg;
    struct test *t = l->t;
    int rc = 0;
    list_foreach(n, &l->batches)
    {
        rc = rc ? rc : write_batch(&l->w, list_entry(n, struct perf_batch, node));
    }
    rc = rc ? rc : writer_flush(&l->w);
    for (struct list_node *n; (n = list_pop_front(&l->batches));) {
        if (!rc)
            acknowledge(t, list_entry(n, struct perf_batch, node));
        perf_buffer_release(&t->buffer, list_entry(n, struct perf_batch, node));
    }
    if (rc && !t->rc)
        cli_lost(t->c, t->rc = rc);
    fiber_cond_broadcast(&t->responded);
    fiber_wait_done(&t->running);
}

static int32_t leader_of(const struct test *t, const struct client_topic *topic, const struct perf_queue *q)
{
    int32_t partition = perf_queue_first(q)->partition;
    return !t->serial && topic && partition < topic->parts_n ? topic->leaders[partition] : -1;
}

// NULL if no further request to this leader may be in flight.
static struct lane *free_lane(const struct test *t, int32_t leader)
{
    struct lane *found = NULL;
    int64_t in_flight = 0;
    for (struct lane *l = t->lanes; l < t->lanes + t->lanes_n; l++) {
        if (!list_empty(&l->batches))
            in_flight += l->leader == leader;
        else if (!found)
            found = l;
    }
    return in_flight < t->in_flight ? found : NULL;
}

// A request takes the first batch of each of the leader's partitions, also those that could still linger.
static void send_request(struct test *t, const struct client_topic *topic, struct lane *l, int32_t leader)
{
    const struct list_node *last = list_last(&t->buffer.waiting);
    size_t bytes = 0;
    list_foreach_safe(n, &t->buffer.waiting)
    {
        struct perf_queue *q = list_entry(n, struct perf_queue, node);
        if (leader_of(t, topic, q) == leader) {
            bytes += perf_queue_first(q)->encoded.len;
            if (bytes > REQUEST_MAX && !list_empty(&l->batches))
                break;
            list_push_back(&l->batches, &perf_buffer_take(&t->buffer, q)->node);
        }
        if (n == last)
            break;
    }
    l->leader = leader;
    fiber_wait_add(&t->running, 1);
    SL_ASSERT(fiber_spawn(reactor_current(), request_fiber, l, 0));
}

// Sends what is ready. Returns when the next batch has lingered, in ns.
static uint64_t dispatch(struct test *t)
{
    const struct client_topic *topic = client_topic(t->c->client, t->topic);
    const uint64_t now = now_ns(), linger = t->flushing || t->offer.blocked ? 0 : (uint64_t)t->linger_ms * MS;
    struct list_node *waiting = &t->buffer.waiting;
    uint64_t next = UINT64_MAX;
    for (struct list_node *n = waiting->next; n != waiting && t->running.n < t->lanes_n && !t->rc;
         n = n->next) {
        const struct perf_queue *q = list_entry(n, struct perf_queue, node);
        uint64_t due = perf_buffer_due(&t->buffer, q, linger);
        struct lane *l = due <= now ? free_lane(t, leader_of(t, topic, q)) : NULL;
        if (l) {
            send_request(t, topic, l, leader_of(t, topic, q));
            n = waiting; // the list has changed
        } else if (due > now) {
            next = SL_MIN(next, due);
        }
    }
    return next;
}

static void commit(struct test *t)
{
    t->rc = t->transactional_id ? writer_commit(&t->lanes->w) : 0;
    if (t->rc)
        cli_lost(t->c, t->rc);
    t->flush_began = 0;
}

// With its single request in flight, a transaction could time out before a full buffer is sent.
static void split_slow_flush(struct test *t)
{
    if (!t->flush_began)
        t->flush_began = now_ns();
    else if (!t->running.n && t->buffer.used && (now_ns() - t->flush_began) / MS >= FLUSH_MAX_MS)
        commit(t);
}

static void produce(struct test *t)
{
    while (!t->rc && (t->next < t->records || t->flushing)) {
        uint64_t filling = fill(t);
        if (t->flushing)
            split_slow_flush(t);
        if (t->rc)
            break;
        uint64_t sending = dispatch(t);
        if (t->flushing && !t->buffer.used) {
            commit(t);
            t->flushing = false;
            t->transaction_began = 0;
        } else if (filling) {
            fiber_cond_wait(&t->responded, SL_MIN(filling, sending));
        } else {
            fiber_yield();
        }
    }
    fiber_wait(&t->running);
}

static int open_lanes(struct test *t)
{
    struct writer first = {0};
    int rc = producer_open(t->c, &t->settings, &first, t->topic);
    int64_t leaders = SL_MIN((int64_t)client_nodes_n(t->c->client), (int64_t)first.parts_n);
    t->lanes_n = t->serial ? 1 : t->in_flight * SL_MAX(leaders, 1);
    t->lanes = compat_array(t->c, (size_t)t->lanes_n, sizeof(*t->lanes));
    t->lanes->w = first;
    for (int64_t i = 0; !rc && i < t->lanes_n; i++) {
        t->lanes[i].t = t;
        list_init(&t->lanes[i].batches);
        rc = i ? producer_open(t->c, &t->settings, &t->lanes[i].w, t->topic) : 0;
    }
    return rc || !t->transactional_id ? rc : writer_init_transactions(&t->lanes->w, t->transactional_id);
}

// Small records take several times their size here, and a control group would kill the process without a word.
static int64_t buffer_that_fits(struct test *t)
{
    struct machine m;
    machine_read(&m, "");
    t->short_of_memory = m.memory && (uint64_t)t->buffer_bytes > m.memory / 4;
    return t->short_of_memory ? (int64_t)(m.memory / 4) : t->buffer_bytes;
}

static int run(struct test *t)
{
    t->value = compat_array(t->c, (size_t)t->size + 32, 1);
    t->whole.counts = compat_array(t->c, LATENCIES, sizeof(uint64_t));
    t->steady.counts = compat_array(t->c, LATENCIES, sizeof(uint64_t));
    t->rc = open_lanes(t);
    if (t->rc)
        cli_lost(t->c, t->rc);
    else if (t->warmup)
        printf(
            "Warmup first %lld records. Steady state results will print after the complete test summary.\n",
            (long long)t->warmup);
    perf_buffer_init(&t->buffer, t->lanes->w.parts_n, t->batch_bytes, buffer_that_fits(t));
    fiber_cond_init(&t->responded);
    t->whole.all.began = t->whole.window.began = now_ns();
    produce(t);
    if (!t->rc)
        print_total(&t->whole, "");
    if (!t->rc && t->warmup)
        print_total(&t->steady, " steady state");
    for (int64_t i = 0; i < t->lanes_n; i++)
        writer_close(&t->lanes[i].w);
    fiber_cond_destroy(&t->responded);
    perf_buffer_destroy(&t->buffer);
    return t->rc != 0;
}

// ---- options ----------------------------------------------------------------------------------------------------------
// Counts the values in `text`, and notes them if `out` is not NULL.
static size_t split(const char *text, size_t n, const char *delimiter, struct record_bytes *out)
{
    size_t found = 0, step = strlen(delimiter);
    for (size_t at = 0, len; at < n; at += len + step, found++) {
        const char *end = memmem(text + at, n - at, delimiter, step);
        len = end ? (size_t)(end - text) - at : n - at;
        bool crlf = end && len && end[-1] == '\r' && strcmp(delimiter, "\n") == 0;
        if (out)
            out[found] = record_bytes_make(text + at, len - crlf);
    }
    return found;
}

static bool read_payloads(struct test *t, const char *path)
{
    struct cli *c = t->c;
    const char *given = cli_flag(c, "payload-delimiter") ? cli_option(c, "payload-delimiter") : "\n", *text;
    char *delimiter = java_literal(&c->arena, given), here[4096] = "";
    struct lines in;
    size_t n = 0;
    if (!delimiter)
        return !compat_fail(c, stderr, "--payload-delimiter %s: must be plain text, not a regular expression",
                            given);
    bool relative = *path != '/' && getcwd(here, sizeof(here));
    printf("Reading payloads from: %s%s%s\n", here, relative ? "/" : "", compat_safe(c, path));
    int rc = lines_open(&in, path, false);
    if (!rc && lines_all(&in, &text, &n) && n) {
        text = arena_strndup(&c->arena, text, n);
        t->payloads = compat_array(c, split(text, n, delimiter, NULL), sizeof(*t->payloads));
        t->payloads_n = split(text, n, delimiter, t->payloads);
        printf("Number of records read: %zu\n", t->payloads_n);
    } else {
        compat_fail(c, stderr, "%s: %s", path, rc ? strerror(-rc) : in.error ? in.error : "is empty");
    }
    lines_close(&in);
    return t->payloads_n > 0;
}

// Kafka's option takes any number of values; those after the first were read as arguments.
static bool gather_properties(struct cli *c)
{
    static const struct cli_option more = {.name = "command-property"};
    struct args *a = c->args;
    for (uint32_t i = 0; i < a->rest_n; i++) {
        if (!cli_flag(c, more.name) || !strchr(a->rest[i], '=') || a->given_n == ARGS_MAX)
            return !compat_usage(c, "unrecognized arguments: '%s'", a->rest[i]);
        a->given[a->given_n].option = &more;
        a->given[a->given_n++].value = a->rest[i];
    }
    return true;
}

static bool read_properties(struct test *t)
{
    static const char in_flight[] = "max.in.flight.requests.per.connection";
    struct cli *c = t->c;
    struct properties p = {.c = c};
    if (!properties_load(&p, "command-config", "command-property") || !producer_configure(&t->settings, &p) ||
        !properties_number(&p, "batch.size", 0, INT32_MAX, 16384, &t->batch_bytes) ||
        !properties_number(&p, "buffer.memory", 0, INT64_MAX, 32 << 20, &t->buffer_bytes) ||
        !properties_number(&p, "linger.ms", 0, INT32_MAX, 5, &t->linger_ms) ||
        !properties_number(&p, in_flight, 1, IN_FLIGHT_MAX, 5, &t->in_flight))
        return false;
    if (!t->settings.acks)
        return !compat_fail(c, stderr, "acks=0 is not supported: use all or 1");
    if (t->settings.request_max >= 0)
        cli_warn("the property max.request.size has no effect in this tool");
    if (t->batch_bytes > BATCH_MAX)
        cli_warn("batch.size=%lld: batches are limited to %d bytes", (long long)t->batch_bytes, BATCH_MAX);
    t->batch_bytes = SL_MIN(t->batch_bytes, (int64_t)BATCH_MAX);
    t->transactional_id = properties_get(&p, "transactional.id", NULL);
    properties_warn_unused(&p);
    return true;
}

static bool read_keys(struct test *t)
{
    struct cli *c = t->c;
    const char *kind;
    bool keyed = false;
    for (uint32_t at = 0; (kind = args_next(c->args, "key-distribution", &at));) { // the last one counts
        t->random_keys = strcmp(kind, "random") == 0;
        keyed = t->random_keys || strcmp(kind, "range") == 0;
        if (!keyed && strcmp(kind, "none") != 0)
            return !compat_fail(c, stderr, "--key-distribution %s: must be none, range or random", kind);
    }
    if (keyed && !cli_flag(c, "record-key-range"))
        return !compat_fail(c, stderr,
                            "--record-key-range is required when --key-distribution is 'range' or 'random'.");
    if (!keyed && cli_flag(c, "record-key-range"))
        return !compat_fail(
            c, stderr,
            "--key-distribution must be 'range' or 'random' when --record-key-range is specified.");
    return compat_range(c, "record-key-range", 1, INT32_MAX, 0, &t->keys);
}

static bool read_options(struct test *t)
{
    struct cli *c = t->c;
    char *end;
    t->topic = cli_option(c, "topic");
    t->random = (uint64_t)compat_number(c, "random-seed", 0);
    const char *rate;
    for (uint32_t at = 0; (rate = args_next(c->args, "throughput", &at));) { // the last one counts
        t->rate = strtod(rate, &end);
        if (*end || !isfinite(t->rate) || t->rate == 0)
            return !compat_fail(c, stderr, "--throughput %s: must be records per second, or -1 for no limit",
                                rate);
    }
    return read_keys(t) && compat_range(c, "num-records", 1, INT64_MAX, 0, &t->records) &&
           compat_range(c, "warmup-records", 0, t->records - 1, 0, &t->warmup) &&
           compat_range(c, "record-size", 1, 1 << 30, 0, &t->size) &&
           compat_range(c, "reporting-interval", 1, INT64_MAX, 5000, &t->interval_ms) &&
           compat_range(c, "transaction-duration-ms", 1, INT64_MAX, 3000, &t->transaction_ms);
}

static int measure(struct cli *c)
{
    struct test t = {.c = c};
    char own_id[64];
    const char *file = cli_option(c, "payload-file");
    if (!read_options(&t) || (file && !read_payloads(&t, file)) || !gather_properties(c) ||
        !read_properties(&t))
        return 1;
    (void)snprintf(own_id, sizeof(own_id), "performance-producer-%llx-%d",
                   (unsigned long long)reactor_wall_ms(reactor_current()), getpid());
    if (cli_flag(c, "transactional-id"))
        t.transactional_id = cli_option(c, "transactional-id");
    if (!t.transactional_id && cli_flag(c, "transaction-duration-ms"))
        t.transactional_id = own_id;
    if (t.transactional_id && t.settings.acks == 1)
        return compat_fail(c, stderr, "Transactions need acks=all.");
    if (t.transactional_id || cli_flag(c, "payload-monotonic")) // one id is one producer; and order is kept
        t.serial = true;
    return compat_connect(c) ? run(&t) : 1;
}

static const struct script_action ACTIONS[] = {
    {"", measure, .needs = "topic num-records throughput record-size|payload-file|payload-monotonic",
     .offline = true},
    {0}};

static const struct script_rule RULES[] = {
    COMPAT_DEPRECATED("Option", "producer-props", "has been", "command-property"),
    COMPAT_DEPRECATED("Option", "producer.config", "has been", "command-config"),
    {RULE_OVERRIDES, "record-size payload-monotonic", .others = "payload-delimiter"},
    {0}};

const struct script kafka_producer_perf_test = {
    "kafka-producer-perf-test",
    "This tool measures the throughput and latency of a producer.",
    OPTIONS,
    ACTIONS,
    RULES,
    SCRIPT_ARGUMENTS,
    .repeats = "command-property producer-props",
    .ints = "record-size record-key-range",
    .longs = "num-records warmup-records reporting-interval transaction-duration-ms random-seed",
    .unsupported = "print-metrics"};
