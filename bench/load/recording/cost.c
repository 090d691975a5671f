// What a load costs on Sluice. The constants are measurements on one machine: docs/SIZING.md has those for bytes, and
// perf/replay compares the estimate with real applications.
#include "bench/load/recording/summary.h"

static const double COPIES = 2;            // the journal and the segment
static const double PADDING = 4096;        // bytes of a synced write: it fills whole blocks
static const double SYNC_GAP_S = 0.0005;   // appends within this time share a sync
static const double SYNC_CPU_S = 150e-6;   // a sync, with the wake-ups around it
static const double REQUEST_CPU_S = 10e-6; // a request and its response
static const double WRITE_CPU_S = 1e-9;    // a byte that is received and stored
static const double READ_CPU_S = 0.3e-9;   // a byte that is sent
static const double RECORD_CPU_S = 20e-9;  // a record that is validated
static const double DECOMPRESS_CPU_S[BATCH_CODEC_COUNT] = {[BATCH_CODEC_GZIP] = 3e-9,
                                                           [BATCH_CODEC_SNAPPY] = 0.7e-9,
                                                           [BATCH_CODEC_LZ4] = 0.4e-9,
                                                           [BATCH_CODEC_ZSTD] = 1e-9};

// A transaction has three writes of its coordinator and one of markers, and up to two requests beside Produce.
enum { TRANSACTION_WRITES = 4, TRANSACTION_REQUESTS = 2, ASSUMED_COMMIT_MS = 5000 };

struct work { // over the whole recording
    double written, read, appends, requests;
};

// Followers and consumers that keep up fetch once for each Produce request.
static void add_topics(const struct summary *s, double requests_per_batch, struct work *w)
{
    for (uint32_t i = 0; i < s->file->topics_n; i++) {
        double replicas = s->file->topics[i].replicas, bytes = (double)s->topics[i].bytes;
        double requests = (double)s->topics[i].batches * requests_per_batch;
        w->written += bytes * replicas;
        w->read += bytes * (replicas - 1);
        w->appends += requests * replicas;
        w->requests += requests * replicas;
    }
}

static void add_group(const struct summary *s, const struct recording_group *g, double requests_per_batch,
                      struct work *w)
{
    double commits = g->members * s->seconds * 1e3 / (g->commit_ms ? g->commit_ms : ASSUMED_COMMIT_MS);
    w->appends += commits;
    w->requests += commits;
    for (uint32_t i = 0; i < g->topics_n; i++) {
        w->read += (double)s->topics[g->topics[i]].bytes;
        w->requests += (double)s->topics[g->topics[i]].batches * requests_per_batch;
    }
}

struct summary_cost summary_cost(const struct summary *s)
{
    double requests_per_batch = s->all.batches ? (double)s->requests / (double)s->all.batches : 0;
    double transactions = (double)(s->commits + s->aborts);
    struct work w = {.appends = TRANSACTION_WRITES * transactions,
                     .requests = TRANSACTION_REQUESTS * transactions};
    add_topics(s, requests_per_batch, &w);
    for (uint32_t i = 0; i < s->file->groups_n; i++)
        add_group(s, &s->file->groups[i], requests_per_batch, &w);
    double appends = w.appends / s->seconds;
    double syncs = appends / (1 + appends / s->file->brokers * SYNC_GAP_S);
    double cpu_s = w.written * WRITE_CPU_S + w.read * READ_CPU_S + w.requests * REQUEST_CPU_S +
                   (double)s->all.records * RECORD_CPU_S;
    for (int codec = 0; codec < BATCH_CODEC_COUNT; codec++)
        cpu_s += s->plain_bytes[codec] * DECOMPRESS_CPU_S[codec];
    return (struct summary_cost){.disk_bytes = COPIES * w.written / s->seconds + syncs * PADDING,
                                 .syncs = syncs,
                                 .cores = cpu_s / s->seconds + syncs * SYNC_CPU_S};
}
