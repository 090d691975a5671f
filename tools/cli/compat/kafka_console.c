// kafka-console-producer and kafka-console-consumer.
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "engine/base/config.h"
#include "proto/gen/metadata_request.h"
#include "tools/cli/lines.h"
#include "tools/cli/member.h"
#include "tools/cli/compat/compat.h"
#include "tools/cli/compat/properties.h"
#include "tools/cli/commands/topic.h"
#include "engine/client/writer.h"
#include "tools/cli/signals.h"

// ---- the producer ---------------------------------------------------------------------------------------------------------
const struct cli_option kafka_console_producer_options[] = {
    {"bootstrap-server", 0, "server to connect to", "REQUIRED: The server(s) to connect to.", CLI_WORD},
    {"broker-list", 0, "servers", "Older name of --bootstrap-server.", CLI_WORD},
    {"topic", 0, "topic", "REQUIRED: The topic name to produce messages to.", CLI_TOPIC},
    {"compression-codec", 0, "[codec", "none, gzip, snappy, lz4 or zstd; without a value gzip.", CLI_WORD},
    {"reader-property", 0, "prop",
     "parse.key=false, key.separator=\\t, parse.headers=false, headers.delimiter=\\t, headers.separator=,, "
     "headers.key.separator=:, "
     "null.marker=, ignore.error=false",
     CLI_WORD},
    {"property", 0, "prop", "(DEPRECATED) as --reader-property", CLI_WORD},
    {"reader-config", 0, "file", "A file with such properties.", CLI_FILE},
    {"command-property", 0, "prop", "Producer settings: acks, compression.type.", CLI_WORD},
    {"producer-property", 0, "prop", "(DEPRECATED) as --command-property", CLI_WORD},
    {"command-config", 0, "file", "A file with producer settings.", CLI_FILE},
    {"producer.config", 0, "file", "(DEPRECATED) as --command-config", CLI_FILE},
    {"request-required-acks", 0, "acks", "-1, all or 1.", CLI_WORD},
    {"sync", 0, NULL, "Each line is acknowledged before the next one is read.", CLI_WORD},
    {"line-reader", 0, "class", "Only the default one is here.", CLI_WORD},
    {"batch-size", 0, "size", "Has no effect here, as the options below.", CLI_WORD},
    {"message-send-max-retries", 0, "n", "", CLI_WORD},
    {"retry-backoff-ms", 0, "ms", "", CLI_WORD},
    {"timeout", 0, "timeout_ms", "", CLI_WORD},
    {"request-timeout-ms", 0, "ms", "", CLI_WORD},
    {"metadata-expiry-ms", 0, "ms", "", CLI_WORD},
    {"max-block-ms", 0, "ms", "", CLI_WORD},
    {"max-memory-bytes", 0, "bytes", "", CLI_WORD},
    {"max-partition-memory-bytes", 0, "bytes", "", CLI_WORD},
    {"socket-buffer-size", 0, "size", "", CLI_WORD},
    {0}};

enum { HEADERS_MAX = 1024 };

struct reading {
    struct cli *c;
    struct properties p;
    struct writer w;
    uint64_t line;
    struct record_header headers[HEADERS_MAX];
    size_t headers_n;
};

// The part of a line up to a separator; s and n move behind it. False: told.
static bool cut(struct reading *r, const char **s, size_t *n, const char *separator, const char *what,
                struct record_bytes *out)
{
    size_t len = strlen(separator);
    const char *at = memmem(*s, *n, separator, len);
    *out = RECORD_NULL;
    if (!at && properties_true(&r->p, "ignore.error", false))
        return true;
    if (!at) {
        fprintf(stderr, "No %s found on line number %llu: '%s'\n", what, (unsigned long long)r->line,
                compat_safe(r->c, arena_strndup(&r->c->arena, *s, *n)));
        return false;
    }
    *out = record_bytes_make(*s, (size_t)(at - *s));
    *n -= (size_t)(at - *s) + len;
    *s = at + len;
    return true;
}

static struct record_bytes unless_null(const struct reading *r, struct record_bytes b)
{
    const char *marker = properties_get(&r->p, "null.marker", NULL);
    bool null = marker && b.len == (int32_t)strlen(marker) && memcmp(b.p, marker, (size_t)b.len) == 0;
    return null ? RECORD_NULL : b;
}

// "k:v,k:v". False: told.
static bool read_headers(struct reading *r, struct record_bytes text)
{
    const char *s = (const char *)text.p, *comma = properties_get(&r->p, "headers.separator", ",");
    const char *colon = properties_get(&r->p, "headers.key.separator", ":");
    size_t n = (size_t)SL_MAX(text.len, 0), step = strlen(comma);
    r->headers_n = 0;
    while (n && r->headers_n < HEADERS_MAX) {
        const char *end = memmem(s, n, comma, step), *pair = s;
        size_t len = end ? (size_t)(end - s) : n;
        s += len + (end ? step : 0);
        n -= len + (end ? step : 0);
        struct record_header *h = &r->headers[r->headers_n++];
        const char *at = memmem(pair, len, colon, strlen(colon));
        if (!at && !properties_true(&r->p, "ignore.error", false)) {
            fprintf(stderr, "No header key separator found in pair '%s' on line number %llu\n",
                    compat_safe(r->c, arena_strndup(&r->c->arena, pair, len)), (unsigned long long)r->line);
            return false;
        }
        h->key = record_bytes_make(pair, at ? (size_t)(at - pair) : len);
        h->value = at ? unless_null(r, record_bytes_make(at + strlen(colon),
                                                         len - (size_t)(at - pair) - strlen(colon)))
                      : RECORD_NULL;
    }
    return true;
}

static int read_line(struct reading *r, const char *s, size_t n)
{
    struct record_bytes headers = RECORD_NULL, key = RECORD_NULL;
    r->headers_n = 0;
    if (properties_true(&r->p, "parse.headers", false) &&
        !cut(r, &s, &n, properties_get(&r->p, "headers.delimiter", "\t"), "headers delimiter", &headers))
        return -EINVAL;
    if (properties_true(&r->p, "parse.key", false) &&
        !cut(r, &s, &n, properties_get(&r->p, "key.separator", "\t"), "key separator", &key))
        return -EINVAL;
    if (headers.len > 0 && unless_null(r, headers).len >= 0 && !read_headers(r, headers))
        return -EINVAL;
    return writer_add(&r->w, -1, reactor_wall_ms(reactor_current()), unless_null(r, key),
                      unless_null(r, record_bytes_make(s, n)), r->headers, r->headers_n);
}

static int read_lines(struct reading *r, struct lines *in)
{
    bool prompt = isatty(STDIN_FILENO) && isatty(STDOUT_FILENO), sync = cli_flag(r->c, "sync");
    struct arena kept = r->c->arena;
    int rc = 0;
    while (!rc) {
        const char *s;
        size_t n;
        if (r->w.waiting && (sync || lines_waits(in)))
            rc = writer_flush(&r->w);
        if (prompt && !rc) {
            putchar('>');
            fflush(stdout);
        }
        if (rc || !lines_next(in, &s, &n))
            break;
        r->line++;
        arena_init(&r->c->arena, 0); // of this line
        rc = read_line(r, s, n);
        arena_free(&r->c->arena);
    }
    r->c->arena = kept;
    return rc;
}

// As a producer of Java's does, asking for a topic makes it where the broker allows that.
static void make_topic(struct cli *c, const char *name)
{
    struct kp_metadata_request_metadata_request_topic t = {.name = kp_str_of(name)};
    struct kp_metadata_request req = {.topics = &t, .topics_n = 1, .allow_auto_topic_creation = true};
    struct kp_metadata_response resp;
    uint64_t deadline = client_deadline(c->client);
    for (uint32_t tries = 0;
         !client_ask(c->client, (struct client_to){0}, KEY_METADATA, &req, &resp, &c->arena); tries++)
        if (resp.topics_n != 1 || !kerr_retriable(resp.topics[0].error_code) || tries > 8 ||
            !client_pause(c->client, tries, deadline))
            return;
}

int kafka_console_producer(struct cli *c)
{
    struct reading *r = arena_zalloc(&c->arena, sizeof(*r));
    struct properties own = {.c = c};
    const char *topic = cli_option(c, "topic"), *codec = cli_option(c, "compression-codec"), *acks;
    struct lines in;
    r->c = r->p.c = c;
    if (!topic)
        return compat_usage(c, "Missing required argument \"[topic]\"");
    if (!properties_load(&r->p, "reader-config", NULL, "reader-property", "property") ||
        !properties_load(&own, "command-config", "producer.config", "command-property", "producer-property"))
        return 1;
    if (cli_flag(c, "producer-property"))
        puts("Warning: --producer-property is deprecated and will be removed in a future version. Use "
             "--command-property instead.");
    if (cli_flag(c, "producer.config"))
        puts("Warning: --producer.config is deprecated and will be removed in a future version. Use "
             "--command-config instead.");
    if (cli_flag(c, "property"))
        puts("Warning: --property is deprecated and will be removed in a future version. Use "
             "--reader-property instead.");
    codec = codec ? (*codec ? codec : "gzip") : properties_get(&own, "compression.type", "none");
    int found = batch_codec_from_name(codec, strlen(codec));
    if (found < 0)
        return compat_usage(c, "Unknown compression name: %s", codec);
    acks = cli_option(c, "request-required-acks") ? cli_option(c, "request-required-acks")
                                                  : properties_get(&own, "acks", "all");
    make_topic(c, topic);
    lines_open(&in, NULL, false);
    int rc = writer_open(&r->w, c->client, topic, (unsigned)found,
                         strcmp(acks, "1") == 0 || strcmp(acks, "0") == 0 ? 1 : -1);
    rc = rc ? rc : read_lines(r, &in);
    int sent = rc && rc != -EINVAL ? rc : writer_flush(&r->w);
    if (sent)
        fprintf(stderr, "%s\n", client_error(c->client));
    if (in.error)
        fprintf(stderr, "standard input: %s\n", in.error);
    bool failed = rc || sent || in.error;
    writer_close(&r->w);
    lines_close(&in);
    return failed;
}

// ---- the consumer ---------------------------------------------------------------------------------------------------------
const struct cli_option kafka_console_consumer_options[] = {
    {"bootstrap-server", 0, "server to connect to", "REQUIRED: The server(s) to connect to.", CLI_WORD},
    {"topic", 0, "topic", "The topic to consume from.", CLI_TOPIC},
    {"include", 0, "regex", "Regular expression specifying list of topics to include for consumption.",
     CLI_WORD},
    {"partition", 0, "partition",
     "The partition to consume from, from its end unless '--offset' is specified.", CLI_WORD},
    {"offset", 0, "consume offset", "A number, 'earliest' or 'latest'.", CLI_WORD},
    {"from-beginning", 0, NULL, "Start with the earliest message where there is no committed offset.",
     CLI_WORD},
    {"max-messages", 0, "num_messages", "The maximum number of messages to consume before exiting.",
     CLI_WORD},
    {"timeout-ms", 0, "timeout_ms", "Exit if no message is available for this long.", CLI_WORD},
    {"group", 0, "consumer group id", "The consumer group id of the consumer.", CLI_GROUP},
    {"isolation-level", 0, "level", "read_committed leaves out open and aborted transactions.", CLI_WORD},
    {"formatter-property", 0, "prop",
     "print.timestamp, print.key, print.offset, print.partition, print.headers, print.epoch, "
     "print.value=true|false, key.separator, "
     "line.separator, headers.separator, null.literal",
     CLI_WORD},
    {"property", 0, "prop", "(DEPRECATED) as --formatter-property", CLI_WORD},
    {"formatter-config", 0, "file", "A file with such properties.", CLI_FILE},
    {"formatter", 0, "class", "Only the default one is here.", CLI_WORD},
    {"command-property", 0, "prop", "Consumer settings: group.id, auto.offset.reset, isolation.level.",
     CLI_WORD},
    {"consumer-property", 0, "prop", "(DEPRECATED) as --command-property", CLI_WORD},
    {"command-config", 0, "file", "A file with consumer settings.", CLI_FILE},
    {"consumer.config", 0, "file", "(DEPRECATED) as --command-config", CLI_FILE},
    {"skip-message-on-error", 0, NULL, "Has no effect here.", CLI_WORD},
    {"key-deserializer", 0, "class", "Keys and values are printed as they are.", CLI_WORD},
    {"value-deserializer", 0, "class", "Keys and values are printed as they are.", CLI_WORD},
    {"enable-systest-events", 0, NULL, "Has no effect here.", CLI_WORD},
    {0}};

struct printing {
    struct cli *c;
    struct properties p;
    struct reader r;
    struct sbuf out;
    int64_t left, printed; // left below 0: without end
    uint64_t last, idle_ns;
    bool over, time, partition, offset, epoch, headers, key, value;
    const char *between, *end;
    struct fiber_wait watching;
};

static volatile sig_atomic_t interrupted;

static void on_signal(int sig)
{
    signal_ends_init(sig);
    interrupted = 1;
}

static void put(struct printing *x, struct record_bytes b)
{
    const char *null = properties_get(&x->p, "null.literal", "null");
    sbuf_append(&x->out, b.len < 0 ? (const void *)null : b.p, b.len < 0 ? strlen(null) : (size_t)b.len);
}

static void separate(struct printing *x, bool more)
{
    sbuf_puts(&x->out, more ? x->between : x->end);
}

static void put_headers(struct printing *x, const struct record *r)
{
    const uint8_t *p = r->headers;
    struct record_header h;
    bool first = true;
    for (; record_header_next(r, &p, &h); first = false) {
        if (!first)
            sbuf_puts(&x->out, properties_get(&x->p, "headers.separator", ","));
        put(x, h.key);
        sbuf_putc(&x->out, ':');
        put(x, h.value);
    }
    if (first)
        sbuf_puts(&x->out, "NO_HEADERS");
}

static bool print(void *arg, const struct reader_record *r)
{
    struct printing *x = arg;
    if (x->time) {
        sbuf_printf(&x->out, "%s:%lld", r->appended ? "LogAppendTime" : "CreateTime",
                    (long long)r->timestamp);
        separate(x, x->partition || x->offset || x->epoch || x->headers || x->key || x->value);
    }
    if (x->partition) {
        sbuf_printf(&x->out, "Partition:%d", r->part->partition);
        separate(x, x->offset || x->epoch || x->headers || x->key || x->value);
    }
    if (x->offset) {
        sbuf_printf(&x->out, "Offset:%lld", (long long)r->offset);
        separate(x, x->epoch || x->headers || x->key || x->value);
    }
    if (x->epoch) {
        sbuf_puts(&x->out, "Epoch:NOT_PRESENT"); // as upstream's tool, which drops it
        separate(x, x->headers || x->key || x->value);
    }
    if (x->headers) {
        put_headers(x, &r->r);
        separate(x, x->key || x->value);
    }
    if (x->key) {
        put(x, r->r.key);
        separate(x, x->value);
    }
    if (x->value) {
        put(x, r->r.value);
        sbuf_puts(&x->out, x->end);
    }
    x->printed++;
    x->left -= x->left > 0;
    x->last = io_now_ns(reactor_io(reactor_current()));
    return x->left != 0;
}

static void flush(void *arg)
{
    struct printing *x = arg;
    if (!x->out.len && !x->r.stop)
        out_probe();
    if (!out_write(&x->out))
        x->r.stop = x->r.done = true;
}

static bool starts_at_beginning(const struct printing *x)
{
    return cli_flag(x->c, "from-beginning") ||
           strcmp(properties_get(&x->p, "auto.offset.reset", ""), "earliest") == 0;
}

// Ends it when nothing came for --timeout-ms, or somebody says so.
static void watch_fiber(void *arg)
{
    struct printing *x = arg;
    while (!x->over) {
        bool idle = x->idle_ns && io_now_ns(reactor_io(reactor_current())) - x->last > x->idle_ns;
        if (idle || interrupted)
            x->r.stop = x->r.done = true;
        fiber_sleep(50000000);
    }
    fiber_wait_done(&x->watching);
}

// The partitions, with where to begin. False: told.
static bool plan(struct printing *x)
{
    struct cli *c = x->c;
    struct kp_metadata_response m;
    struct compat_filter f;
    const char *topic = cli_option(c, "topic"), *offset = cli_option(c, "offset");
    int64_t partition, at = -1;
    uint32_t n, kept = 0;
    bool begin = starts_at_beginning(x) || (offset && strcasecmp(offset, "earliest") == 0);
    if (!compat_number(c, "partition", -1, &partition))
        return false;
    if (offset && strcasecmp(offset, "earliest") != 0 && strcasecmp(offset, "latest") != 0 &&
        (!compat_number(c, "offset", -1, &at) || at < 0))
        return !compat_usage(c,
                             "The provided offset value '%s' is incorrect. Valid values are 'earliest', "
                             "'latest', or a non-negative long.",
                             offset);
    if (!compat_filter_make(c, &f, topic ? NULL : cli_option(c, "include")) ||
        !topic_metadata(c, NULL, 0, &m))
        return false;
    struct client_part *p = topic_parts(c, &m, &n);
    for (uint32_t i = 0; i < n; i++) {
        p[i].time = begin ? CLIENT_EARLIEST : CLIENT_LATEST;
        if ((topic ? strcmp(topic, p[i].topic) == 0 : compat_filter_fits(&f, p[i].topic)) &&
            (partition < 0 || p[i].partition == partition))
            p[kept++] = p[i];
    }
    compat_filter_free(&f);
    if (!kept)
        return !cli_error(c, "there is no such topic or partition now: %s",
                          topic ? topic : cli_option(c, "include"));
    int rc = client_list_offsets(c->client, p, kept, false);
    if (rc)
        cli_lost(c, rc);
    if (rc || !topic_known(c, p, kept))
        return false;
    x->r.parts = arena_zalloc(&c->arena, kept * sizeof(*x->r.parts));
    for (x->r.parts_n = 0; x->r.parts_n < kept; x->r.parts_n++) {
        const struct client_part *one = &p[x->r.parts_n];
        x->r.parts[x->r.parts_n] = (struct reader_part){.topic = one->topic,
                                                        .partition = one->partition,
                                                        .at = at >= 0 ? at : one->offset,
                                                        .until = INT64_MAX};
    }
    return true;
}

static bool read_format(struct printing *x)
{
    if (!properties_load(&x->p, "command-config", "consumer.config", "command-property",
                         "consumer-property") ||
        !properties_load(&x->p, "formatter-config", NULL, "formatter-property", "property"))
        return false;
    x->time = properties_true(&x->p, "print.timestamp", false);
    x->partition = properties_true(&x->p, "print.partition", false);
    x->offset = properties_true(&x->p, "print.offset", false);
    x->epoch = properties_true(&x->p, "print.epoch", false);
    x->headers = properties_true(&x->p, "print.headers", false);
    x->key = properties_true(&x->p, "print.key", false);
    x->value = properties_true(&x->p, "print.value", true);
    x->between = properties_get(&x->p, "key.separator", "\t");
    x->end = properties_get(&x->p, "line.separator", "\n");
    return true;
}

static int consume(struct printing *x, const char *group)
{
    struct cli *c = x->c;
    x->last = io_now_ns(reactor_io(reactor_current()));
    fiber_wait_add(&x->watching, 1);
    SL_ASSERT(fiber_spawn(reactor_current(), watch_fiber, x, 0));
    int rc;
    if (group) {
        c->args->rest[0] = cli_option(c, "topic");
        c->args->rest_n = 1;
        rc = member_run(c, group,
                        (starts_at_beginning(x) ? 0u : MEMBER_FROM_END) |
                            (properties_true(&x->p, "enable.auto.commit", true) ? 0u : MEMBER_NO_COMMIT),
                        &x->r);
    } else {
        struct sigaction end = {.sa_handler = on_signal, .sa_flags = (int)SA_RESETHAND};
        sigaction(SIGINT, &end, NULL);
        sigaction(SIGTERM, &end, NULL);
        rc = reader_run(&x->r);
    }
    x->over = true;
    fiber_wait(&x->watching);
    if (!out_write(&x->out))
        fputs("Unable to write to standard out, closing consumer.\n", stderr);
    return rc;
}

int kafka_console_consumer(struct cli *c)
{
    struct printing *x = arena_zalloc(&c->arena, sizeof(*x));
    int64_t idle;
    x->c = x->p.c = c;
    if (cli_flag(c, "topic") + cli_flag(c, "include") != 1)
        return compat_usage(c, "Exactly one of the following arguments is required: [topic], [include]");
    if (cli_flag(c, "offset") && !cli_flag(c, "partition"))
        return compat_usage(c, "The partition is required when offset is specified.");
    if (!compat_number(c, "max-messages", -1, &x->left) || !compat_number(c, "timeout-ms", -1, &idle) ||
        !read_format(x))
        return 1;
    if (cli_flag(c, "consumer-property"))
        puts("Option --consumer-property is deprecated and will be removed in a future version. Use "
             "--command-property instead.");
    if (cli_flag(c, "consumer.config"))
        puts("Option --consumer.config is deprecated and will be removed in a future version. Use "
             "--command-config instead.");
    if (cli_flag(c, "property"))
        puts("Option --property is deprecated and will be removed in a future version. Use "
             "--formatter-property instead.");
    const char *group =
        cli_option(c, "group") ? cli_option(c, "group") : properties_get(&x->p, "group.id", NULL);
    const char *level = cli_option(c, "isolation-level");
    if (group && cli_flag(c, "partition"))
        return compat_usage(c, "Options group and partition cannot be specified together.");
    if (group && cli_flag(c, "include"))
        return compat_usage(c, "--include does not go together with a group here: name the topic");
    x->idle_ns = idle >= 0 ? (uint64_t)idle * 1000000 : 0;
    x->r = (struct reader){.client = c->client, .take = print, .pause = flush, .arg = x};
    x->r.committed =
        strcmp(level ? level : properties_get(&x->p, "isolation.level", ""), "read_committed") == 0;
    if (!group && !plan(x))
        return 1;
    int rc = x->left ? consume(x, group) : 0;
    if (rc)
        fprintf(stderr, "%s\n", client_error(c->client));
    fprintf(stderr, "Processed a total of %lld messages\n", (long long)x->printed);
    sbuf_free(&x->out);
    return rc ? 1 : 0;
}
