#include "bench/load/record/follow.h"

#include <errno.h>

#include "bench/load/load.h"
#include "bench/load/record/boundary.h"
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/rand.h"
#include "engine/base/time_units.h"
#include "engine/client/parts.h"
#include "bench/load/load.h"
#include "engine/client/reader.h"

enum { TICK_MS = 50, CHECK_MS = 1000, CATCH_UP_MS = 30000, FETCH_MIN = 16 << 10, FETCH_MAX = 16 << 20 };
enum { PLAIN_MAX = 256 << 20, READER_STACK = 256 << 10, PROBE_BYTES = 64 << 10 };

struct position {
    int64_t begin, end;      // of the period, as far as it has passed
    int64_t grown;           // offsets between the last two checks
    int64_t next;            // behind the last batch that was taken
    uint64_t records, bytes; // that were taken
};

struct follow {
    struct follow_config config;
    struct recording *r;
    struct reader reader;
    struct client_part *listed;
    struct position *positions;
    struct boundary *boundaries;              // by partition, while a period of the past is being found
    uint64_t began, checked_at, caught_up_at; // ns
    uint64_t paid, paid_until;                // fetched bytes that the rate allows by that time
    struct capture_arrival arrival;
    bool responded; // `arrival` is of the response that is being read
    bool reading;
    int rc; // of the reader
};

static uint64_t now_ns(void)
{
    return reactor_now(reactor_current());
}

static uint32_t ms_since(uint64_t then)
{
    return (uint32_t)((now_ns() - then) / MS);
}

// ---- the reader -----------------------------------------------------------------------------------------------------
static bool take_batch(void *arg, const struct reader_part *part, const uint8_t *batch,
                       const struct batch_info *b)
{
    struct follow *f = arg;
    uint32_t partition = (uint32_t)(part - f->reader.parts);
    struct position *p = &f->positions[partition];
    if (f->boundaries) {
        if (!boundary_add(&f->boundaries[partition], b))
            f->reader.parts[partition].until = part->at;
        f->reader.stop = load_interrupted();
        return false;
    }
    if (batch_info_last_offset(b) < p->next || b->base_offset >= part->until)
        return false;
    p->next = batch_info_last_offset(b) + 1;
    p->records += (uint64_t)SL_MAX(b->record_count, 0);
    p->bytes += b->size;
    if (!f->responded)
        f->arrival.ms = ms_since(f->began);
    f->responded = true;
    return capture_batch(f->config.capture, partition, batch, b, f->arrival);
}

static bool take_record(void *arg, const struct reader_record *record)
{
    capture_record(((struct follow *)arg)->config.capture, &record->r);
    return true;
}

static void say_deleted(void *arg, const struct reader_part *p, int64_t next)
{
    load_say("warning: %s-%d: offsets %lld to %lld were deleted before they were read, and are not recorded",
             p->topic, p->partition, (long long)p->at, (long long)next - 1);
}

// Without a gap the broker would serve one fetch for each Produce request.
static void pause_reader(void *arg)
{
    struct follow *f = arg;
    uint64_t now = now_ns(), gap = f->r->past ? 0 : CAPTURE_FETCH_GAP_MS * MS;
    double cost_ns = (double)(f->reader.fetched - f->paid) * 1e9 / (double)f->config.recorder->rate;
    f->paid = f->reader.fetched;
    f->paid_until = SL_MAX(f->paid_until, now - SL_MIN(now, TICK_MS * MS)) + (uint64_t)cost_ns;
    f->responded = false;
    for (uint64_t until = SL_MAX(f->paid_until, now + gap); now < until && !f->reader.stop; now = now_ns())
        fiber_sleep(SL_MIN(until - now, TICK_MS * MS));
}

static void reader_fiber(void *arg)
{
    struct follow *f = arg;
    f->rc = reader_run(&f->reader);
    f->reading = false;
}

// ---- offsets --------------------------------------------------------------------------------------------------------
// Fills f->listed.
static int list_offsets(struct follow *f, int64_t time)
{
    const struct reader_part *parts = f->reader.parts;
    for (uint32_t i = 0; i < f->r->partitions_n; i++)
        f->listed[i] =
            (struct client_part){.topic = parts[i].topic, .partition = parts[i].partition, .time = time};
    int rc = client_list_offsets(f->config.control, f->listed, f->r->partitions_n, false);
    for (uint32_t i = 0; i < f->r->partitions_n && !rc; i++)
        if (f->listed[i].error)
            rc = client_fail(f->config.control, -EPROTO, "%s-%d: %s: %s", parts[i].topic, parts[i].partition,
                             kerr_name(f->listed[i].error), kerr_text(f->listed[i].error));
    return rc;
}

static int list_ends(struct follow *f)
{
    int rc = list_offsets(f, CLIENT_LATEST);
    for (uint32_t i = 0; i < f->r->partitions_n && !rc; i++) {
        f->positions[i].grown = f->listed[i].offset - f->positions[i].end;
        f->positions[i].end = f->listed[i].offset;
    }
    return rc;
}

// Finds where each partition passes `time`, up to its position's end. Fills f->boundaries and f->listed.
static int find_boundaries(struct follow *f, int64_t time)
{
    uint32_t n = f->r->partitions_n;
    int rc = list_offsets(f, time);
    if (rc)
        return rc;
    for (uint32_t i = 0; i < n; i++)
        boundary_begin(&f->boundaries[i], time, f->listed[i].offset, f->positions[i].end);
    for (bool searching = true; searching;) {
        for (uint32_t i = 0; i < n; i++) {
            f->reader.parts[i].at = f->boundaries[i].at;
            f->reader.parts[i].until = f->boundaries[i].end;
        }
        rc = reader_run(&f->reader);
        if (rc)
            return client_fail(f->config.control, rc, "%s", client_error(f->config.fetcher));
        if (f->reader.stop)
            return client_fail(f->config.control, -EINTR, "interrupted");
        searching = false;
        for (struct boundary *b = f->boundaries; b < f->boundaries + n; b++) {
            boundary_step(b);
            searching |= b->at < b->end;
        }
    }
    return 0;
}

static int place_in_past(struct follow *f)
{
    int64_t start = (int64_t)f->r->start_ms;
    f->boundaries = must_calloc(f->r->partitions_n, sizeof(*f->boundaries));
    f->reader.part_bytes = PROBE_BYTES;
    int rc = find_boundaries(f, start + f->r->length_ms);
    if (!rc)
        rc = list_offsets(f, CLIENT_EARLIEST);
    for (uint32_t i = 0; i < f->r->partitions_n && !rc; i++)
        f->positions[i] = (struct position){.begin = f->listed[i].offset, .end = f->boundaries[i].found};
    if (!rc)
        rc = find_boundaries(f, start);
    for (uint32_t i = 0; i < f->r->partitions_n && !rc; i++) {
        int64_t first = f->boundaries[i].found;
        f->r->trimmed += first > 0 && first <= f->positions[i].begin && f->listed[i].offset >= 0 &&
                         f->listed[i].time > start + CHECK_MS;
        f->positions[i].begin = first;
    }
    free(f->boundaries);
    f->boundaries = NULL;
    f->reader.part_bytes = 0;
    return rc;
}

static int place(struct follow *f)
{
    int64_t from = f->config.recorder->from_ms;
    int rc = list_ends(f);
    f->began = f->checked_at = f->caught_up_at = now_ns();
    f->r->past = from >= 0;
    f->r->start_ms = (uint64_t)(f->r->past ? from : reactor_wall_ms(reactor_current()));
    f->r->length_ms = f->config.recorder->length_ms;
    if (!rc && f->r->past)
        rc = place_in_past(f);
    for (uint32_t i = 0; i < f->r->partitions_n; i++) {
        struct position *p = &f->positions[i];
        p->begin = f->r->past ? p->begin : p->end;
        f->reader.parts[i].at = p->next = p->begin;
        f->reader.parts[i].until = f->r->past ? p->end : INT64_MAX;
    }
    return rc;
}

// ---- keeping within the rate ----------------------------------------------------------------------------------------
static double offset_bytes(const struct position *p, double otherwise)
{
    return p->next > p->begin ? (double)p->bytes / (double)(p->next - p->begin) : otherwise;
}

static double mean_offset_bytes(const struct follow *f)
{
    struct position sum = {0};
    for (uint32_t i = 0; i < f->r->partitions_n; i++) {
        sum.next += f->positions[i].next - f->positions[i].begin;
        sum.bytes += f->positions[i].bytes;
    }
    return offset_bytes(&sum, 0);
}

// Skips partitions at random until the others have grown by `allowed` bytes at most. One that grows always stays.
static void skip_partitions(struct follow *f, double grown, double allowed, double mean)
{
    uint32_t *growing = must_calloc(f->r->partitions_n, sizeof(*growing)), n = 0;
    struct sl_rand rand;
    sl_rand_seed(&rand, f->checked_at);
    for (uint32_t i = 0; i < f->r->partitions_n; i++)
        if (!f->r->partitions[i].skipped && f->positions[i].grown > 0)
            growing[n++] = i;
    uint32_t before = n;
    while (grown > allowed && n > 1) {
        uint32_t *drawn = &growing[sl_rand_below(&rand, n)], i = *drawn;
        *drawn = growing[--n];
        grown -= (double)f->positions[i].grown * offset_bytes(&f->positions[i], mean);
        f->r->partitions[i].skipped = 1;
        f->reader.parts[i].until = f->positions[i].begin;
    }
    if (n < before && !f->config.recorder->quiet)
        load_say("the traffic exceeds --rate: leaving out %u partition%s", before - n,
                 before - n == 1 ? "" : "s");
    free(growing);
}

// A burst is only read a little later. Traffic that leaves a backlog, and goes on above the rate, needs a sample.
static void keep_within_rate(struct follow *f, double seconds)
{
    double rate = (double)f->config.recorder->rate, mean = mean_offset_bytes(f), grown = 0, backlog = 0;
    for (uint32_t i = 0; i < f->r->partitions_n; i++) {
        const struct position *p = &f->positions[i];
        if (f->r->partitions[i].skipped)
            continue;
        grown += (double)p->grown * offset_bytes(p, mean);
        backlog += (double)(p->end - f->reader.parts[i].at) * offset_bytes(p, mean);
    }
    if (grown > rate * seconds && backlog > rate / 2)
        skip_partitions(f, grown, 0.7 * rate * seconds, mean);
}

static int check_progress(struct follow *f)
{
    bool caught_up = true;
    for (uint32_t i = 0; i < f->r->partitions_n; i++)
        caught_up &= f->r->partitions[i].skipped || f->reader.parts[i].at >= f->positions[i].end;
    if (caught_up)
        f->caught_up_at = f->checked_at;
    f->arrival.behind_ms = caught_up ? 0 : ms_since(f->caught_up_at);
    int rc = list_ends(f);
    if (!rc)
        keep_within_rate(f, SL_MAX(ms_since(f->checked_at), (uint32_t)CHECK_MS) / 1e3);
    f->checked_at = now_ns();
    return rc;
}

// ---- the period -----------------------------------------------------------------------------------------------------
static bool goes_on(const struct follow *f, uint32_t signals)
{
    return f->reading && load_signals() == signals && !capture_status(f->config.capture);
}

// Watches the groups while the reader runs, until the deadline or one more signal.
static void wait_for_reader(struct follow *f, uint64_t deadline, uint32_t signals)
{
    while (goes_on(f, signals) && now_ns() < deadline)
        groups_watch(f->config.groups, SL_MIN(now_ns() + TICK_MS * MS, deadline));
}

static int follow_live(struct follow *f)
{
    uint64_t end = f->began + f->r->length_ms * MS;
    int rc = 0;
    for (bool over = false; !rc && !over;) {
        wait_for_reader(f, SL_MIN(now_ns() + CHECK_MS * MS, end), 0);
        over = !goes_on(f, 0) || now_ns() >= end;
        if (over && now_ns() < end)
            f->r->length_ms = SL_MAX(ms_since(f->began), 1u);
        rc = check_progress(f);
    }
    for (uint32_t i = 0; i < f->r->partitions_n; i++)
        if (!f->r->partitions[i].skipped)
            f->reader.parts[i].until = f->positions[i].end;
    if (!rc)
        wait_for_reader(f, now_ns() + CATCH_UP_MS * MS,
                        now_ns() < end ? SL_MIN(load_signals(), 1u) : load_signals());
    return rc;
}

static void count_missed(struct follow *f)
{
    for (uint32_t i = 0; i < f->r->partitions_n; i++) {
        const struct position *p = &f->positions[i];
        uint64_t offsets = f->r->partitions[i].skipped ? 0 : (uint64_t)SL_MAX(p->end - p->begin, INT64_C(0));
        f->r->offsets += offsets;
        f->r->missed += offsets - SL_MIN(offsets, p->records);
    }
}

static int read_period(struct follow *f)
{
    const struct recording *r = f->r;
    int rc = 0;
    f->reading = true;
    SL_ASSERT(fiber_spawn(reactor_current(), reader_fiber, f, READER_STACK));
    if (!f->config.recorder->quiet)
        load_say("recording %u partition%s of %u topic%s for %g s%s", r->partitions_n,
                 r->partitions_n == 1 ? "" : "s", r->topics_n, r->topics_n == 1 ? "" : "s",
                 r->length_ms / 1e3, r->past ? "" : "; Ctrl-C ends it earlier");
    if (r->past)
        wait_for_reader(f, UINT64_MAX, 0);
    else
        rc = follow_live(f);
    f->reader.stop = true;
    while (f->reading)
        fiber_sleep(MS);
    return f->rc ? client_fail(f->config.control, f->rc, "%s", client_error(f->config.fetcher)) : rc;
}

int follow_run(const struct follow_config *config)
{
    struct recording *r = config->r;
    // Each broker's response is in flight before it is paid for, so all together hold a fifth of a second's bytes.
    uint64_t fetch_bytes =
        SL_MIN(SL_MAX(config->recorder->rate / 5 / r->brokers, (uint64_t)FETCH_MIN), (uint64_t)FETCH_MAX);
    struct follow f = {.config = *config,
                       .r = r,
                       .reader = {.client = config->fetcher,
                                  .parts = must_calloc(r->partitions_n, sizeof(struct reader_part)),
                                  .parts_n = r->partitions_n,
                                  .fetch_bytes = (int32_t)fetch_bytes,
                                  .plain_max = PLAIN_MAX,
                                  .take_batch = take_batch,
                                  .take = take_record,
                                  .pause = pause_reader,
                                  .deleted = say_deleted,
                                  .arg = &f},
                       .listed = must_calloc(r->partitions_n, sizeof(*f.listed)),
                       .positions = must_calloc(r->partitions_n, sizeof(*f.positions))};
    for (uint32_t i = 0; i < r->partitions_n; i++) {
        const struct recording_topic *t = &r->topics[r->partitions[i].topic];
        f.reader.parts[i] =
            (struct reader_part){.topic = t->name, .partition = (int32_t)(i - t->first_partition)};
    }
    int rc = place(&f);
    if (!rc)
        rc = read_period(&f);
    if (!rc)
        count_missed(&f);
    free(f.reader.parts);
    free(f.listed);
    free(f.positions);
    return rc;
}
