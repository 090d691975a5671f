// librdkafka's producer, for perf/agreement. No package has a built rdkafka_performance, and that one reports no percentiles.
//
//   rdkafka_producer TOPIC RECORDS WARMUP_RECORDS RATE KEYS PAYLOAD_FILE PROPERTY=VALUE...
//
// It sends the file's lines in turn, with keys of 16 digits unless KEYS is 0, and as fast as it can if RATE is 0. As in Kafka's perf
// test, latency counts from the call that sends a record. It prints the figures of the records after the warm-up as JSON.
#include <librdkafka/rdkafka.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { LINES_MAX = 1 << 16, KEY_BYTES = 16, FIRST_PROPERTY = 7 };

static struct line {
    char *text;
    size_t len;
} lines[LINES_MAX];
static long lines_n, delivered;
static double last_delivery;

static double now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec * 1e3 + (double)t.tv_nsec / 1e6;
}

static void require(int ok, const char *what)
{
    if (ok)
        return;
    (void)fprintf(stderr, "rdkafka_producer: %s\n", what);
    exit(1);
}

// A record's slot holds the time of its sending, and from here on its latency.
static void on_delivery(rd_kafka_t *producer, const rd_kafka_message_t *m, void *unused)
{
    double *slot = m->_private;
    (void)producer, (void)unused;
    require(!m->err, rd_kafka_err2str(m->err));
    last_delivery = now_ms();
    *slot = last_delivery - *slot;
    delivered++;
}

static void read_lines(const char *path)
{
    FILE *f = fopen(path, "re");
    require(f != NULL, "the payload file cannot be read");
    for (; lines_n < LINES_MAX; lines_n++) {
        size_t cap = 0;
        ssize_t len = getline(&lines[lines_n].text, &cap, f);
        if (len <= 0)
            break;
        lines[lines_n].len = (size_t)len - 1;
    }
    (void)fclose(f);
    require(lines_n > 0, "the payload file is empty");
}

static rd_kafka_t *producer_of(char **properties)
{
    char err[512] = "";
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    for (; *properties; properties++) {
        const char *name = strsep(properties, "=");
        require(rd_kafka_conf_set(conf, name, *properties, err, sizeof(err)) == RD_KAFKA_CONF_OK, err);
    }
    rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
    rd_kafka_t *producer = rd_kafka_new(RD_KAFKA_PRODUCER, conf, err, sizeof(err));
    require(producer != NULL, err);
    return producer;
}

static void send_record(rd_kafka_t *producer, rd_kafka_topic_t *topic, long i, long keys, double *slot)
{
    const struct line *value = &lines[i % lines_n];
    char key[24];
    if (keys)
        (void)snprintf(key, sizeof(key), "%016ld", random() % keys);
    *slot = now_ms();
    while (rd_kafka_produce(topic, RD_KAFKA_PARTITION_UA, 0, value->text, value->len, keys ? key : NULL,
                            keys ? KEY_BYTES : 0, slot)) {
        require(rd_kafka_last_error() == RD_KAFKA_RESP_ERR__QUEUE_FULL,
                rd_kafka_err2str(rd_kafka_last_error()));
        rd_kafka_poll(producer, 100);
    }
}

static int ascending(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

int main(int argc, char **argv)
{
    require(argc > FIRST_PROPERTY, "too few arguments");
    long records = strtol(argv[2], NULL, 10), warmup = strtol(argv[3], NULL, 10),
         keys = strtol(argv[5], NULL, 10);
    double rate = strtod(argv[4], NULL);
    require(warmup >= 0 && records > warmup, "no record is left after the warm-up");
    double *times = calloc((size_t)records, sizeof(*times));
    require(times != NULL, "out of memory");
    read_lines(argv[6]);
    rd_kafka_t *producer = producer_of(argv + FIRST_PROPERTY);
    rd_kafka_topic_t *topic = rd_kafka_topic_new(producer, argv[1], NULL);
    require(topic != NULL, "the topic's name is invalid");
    // One more record comes first: the library takes up to a second to get its metadata and its producer id.
    send_record(producer, topic, 0, keys, times);
    require(!rd_kafka_flush(producer, 60000), "the first record was not acknowledged");
    double began = now_ms(), measured = began;
    for (long i = 0; i < records; i++) {
        while (rate > 0 && now_ms() < began + 1e3 * (double)i / rate)
            rd_kafka_poll(producer, 1);
        measured = i == warmup ? now_ms() : measured;
        send_record(producer, topic, i, keys, &times[i]);
        if (i % 64 == 0)
            rd_kafka_poll(producer, 0);
    }
    require(!rd_kafka_flush(producer, 120000) && delivered == records + 1, "records were not acknowledged");
    long n = records - warmup;
    qsort(times + warmup, (size_t)n, sizeof(*times), ascending);
    printf("{\"version\": \"%s\", \"records_per_s\": %.1f, \"p50_ms\": %.3f, \"p95_ms\": %.3f, \"p99_ms\": "
           "%.3f}\n",
           rd_kafka_version_str(), 1e3 * (double)n / (last_delivery - measured), times[warmup + n / 2],
           times[warmup + n * 95 / 100], times[warmup + n * 99 / 100]);
    rd_kafka_topic_destroy(topic);
    rd_kafka_destroy(producer);
    free(times);
    return 0;
}
