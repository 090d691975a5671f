// This file implements kafka-producer-perf-test. Java's producer keeps several requests in flight; here as
// many writers take turns to fill a request with one batch for each partition, and each waits for its own
// response.
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine/base/rand.h"
#include "engine/base/time_units.h"
#include "tools/cli/compat/compat.h"
#include "tools/cli/compat/producer.h"
#include "tools/cli/lines.h"

enum {
    LATENCIES = 1 << 17, // percentiles are exact up to this many ms
    WRITERS_MAX = 64,
    BATCH_MAX = 500 << 10, // below the sizes at which a writer sends by itself
    REQUEST_MAX = 1 << 20,
    RECORD_OVERHEAD = 9,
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
     "acks, batch.size, linger.ms, compression.type, max.in.flight.requests.per.connection, "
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

struct sent {
    uint64_t at;
    int64_t number;
    int32_t bytes;
};

struct test {
    struct cli *c;
    const char *topic, *transactional_id;
    int64_t records, warmup, size, interval_ms, transaction_ms, batch_bytes, linger_ms, writers;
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
    int32_t partition;
    struct stats whole, steady;
    struct fiber_mutex filling;
    struct fiber_wait running;
    int rc;
};

struct lane {
    struct test *t;
    struct writer w;
    struct sbuf sent;  // struct sent, of the records that are not acknowledged
    int64_t *in_batch; // bytes by partition, in the request that is being filled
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

static void count(struct stats *s, const struct sent *r, uint64_t now)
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

// Waits until the next record is due. False: a request that was begun at `opened` has lingered, and goes without it.
static bool await_turn(const struct test *t, uint64_t opened)
{
    uint64_t due =
        t->rate > 0 ? t->whole.all.began + (uint64_t)SL_MIN((double)t->next * 1e9 / t->rate, 1e18) : 0;
    uint64_t leaves = opened ? opened + (uint64_t)t->linger_ms * MS : UINT64_MAX, now = due ? now_ns() : 0;
    if (due <= now)
        return true;
    if (leaves > now)
        fiber_sleep(SL_MIN(due, leaves) - now);
    return due <= leaves;
}

// Records without a partition of their own fill one batch after the other. With any others, the first full batch ends the request.
static int fill(struct lane *l)
{
    struct test *t = l->t;
    const int32_t parts = l->w.parts_n;
    bool by_key = t->keys && !t->settings.ignore_keys && !t->settings.round_robin;
    int32_t batches = by_key || t->settings.round_robin ? 1 : parts;
    int64_t in_request = 0;
    uint64_t opened = 0;
    int rc = 0;
    bool full = true;
    memset(l->in_batch, 0, (size_t)parts * sizeof(*l->in_batch));
    while (!rc && !t->rc && t->next < t->records && await_turn(t, opened)) {
        const struct record_bytes value = next_value(t), key = next_key(t);
        const struct sent one = {now_ns(), t->next++, value.len};
        opened = opened ? opened : one.at;
        if (t->warmup && one.number == t->warmup)
            t->steady.all.began = t->steady.window.began = one.at;
        SL_ASSERT(!sbuf_append(&l->sent, &one, sizeof(one)));
        int64_t turn = t->settings.round_robin ? one.number : t->partition;
        int32_t p = by_key ? writer_partition(key.p, (size_t)key.len, parts) : (int32_t)(turn % parts);
        rc = writer_add(&l->w, p, reactor_wall_ms(reactor_current()), key, value, NULL, 0);
        int64_t bytes = (int64_t)SL_MAX(key.len, 0) + value.len + RECORD_OVERHEAD;
        l->in_batch[p] += bytes;
        in_request += bytes;
        full = BATCH_HEADER_SIZE + l->in_batch[p] + bytes > t->batch_bytes;
        t->partition = (t->partition + full) % parts;
        if (full ? !--batches || in_request + t->batch_bytes > REQUEST_MAX : in_request + bytes > REQUEST_MAX)
            break;
    }
    t->partition += !full;
    return rc;
}

static void acknowledge(struct lane *l)
{
    struct test *t = l->t;
    uint64_t now = now_ns();
    struct sent r;
    for (size_t at = 0; at < l->sent.len; at += sizeof(r)) {
        memcpy(&r, l->sent.data + at, sizeof(r));
        count(&t->whole, &r, now);
        if (t->warmup && r.number >= t->warmup)
            count(&t->steady, &r, now);
    }
    sbuf_reset(&l->sent);
    print_window(t, now);
}

static void lane_fiber(void *arg)
{
    struct lane *l = arg;
    struct test *t = l->t;
    uint64_t transaction_began = now_ns();
    int rc = 0;
    while (!rc && !t->rc && t->next < t->records) {
        fiber_lock(&t->filling);
        rc = fill(l);
        fiber_unlock(&t->filling);
        rc = rc ? rc : writer_flush(&l->w);
        if (!rc)
            acknowledge(l);
        if (!rc && t->transactional_id &&
            (t->next == t->records || (now_ns() - transaction_began) / MS >= (uint64_t)t->transaction_ms)) {
            rc = writer_commit(&l->w);
            transaction_began = now_ns();
        }
    }
    if (rc && !t->rc)
        cli_lost(t->c, t->rc = rc);
    fiber_wait_done(&t->running);
}

static int open_writer(struct test *t, struct writer *w)
{
    int rc = producer_open(t->c, &t->settings, w, t->topic);
    return rc || !t->transactional_id ? rc : writer_init_transactions(w, t->transactional_id);
}

static int run(struct test *t)
{
    struct lane *lanes = compat_array(t->c, (size_t)t->writers, sizeof(*lanes));
    t->value = compat_array(t->c, (size_t)t->size + 32, 1);
    t->whole.counts = compat_array(t->c, LATENCIES, sizeof(uint64_t));
    t->steady.counts = compat_array(t->c, LATENCIES, sizeof(uint64_t));
    for (int64_t i = 0; !t->rc && i < t->writers; i++)
        t->rc = open_writer(t, &lanes[i].w);
    if (t->rc)
        cli_lost(t->c, t->rc);
    else if (t->warmup)
        printf(
            "Warmup first %lld records. Steady state results will print after the complete test summary.\n",
            (long long)t->warmup);
    t->whole.all.began = t->whole.window.began = now_ns();
    fiber_mutex_init(&t->filling);
    for (int64_t i = 0; !t->rc && i < t->writers; i++) {
        lanes[i].t = t;
        lanes[i].in_batch = compat_array(t->c, (size_t)lanes[i].w.parts_n, sizeof(int64_t));
        fiber_wait_add(&t->running, 1);
        SL_ASSERT(fiber_spawn(reactor_current(), lane_fiber, &lanes[i], 0));
    }
    fiber_wait(&t->running);
    if (!t->rc)
        print_total(&t->whole, "");
    if (!t->rc && t->warmup)
        print_total(&t->steady, " steady state");
    for (int64_t i = 0; i < t->writers; i++) {
        writer_close(&lanes[i].w);
        sbuf_free(&lanes[i].sent);
    }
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
        !properties_number(&p, "linger.ms", 0, INT32_MAX, 5, &t->linger_ms) ||
        !properties_number(&p, in_flight, 1, WRITERS_MAX, 5, &t->writers))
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
        t.writers = 1;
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
