#include "bench/load/at/audit.h"

#include <errno.h>

#include "bench/load/load.h"
#include "bench/load/run.h"
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "engine/client/admin.h"
#include "engine/client/parts.h"
#include "engine/client/reader.h"

enum { WATCH_NS = 50 * MS };

struct audit {
    const struct run *run;
    struct ledger *ledger;
    struct reader reader;
    int64_t *next;    // by partition: the offset behind the last record that was read
    bool *may_expire; // by topic
    bool over, stuck;
    struct fiber_wait watcher;
};

// A topic whose settings cannot be read may expire anything.
static void learn_retention(struct audit *a)
{
    const struct cluster *cl = &a->run->cluster;
    int64_t age_ms = (int64_t)((reactor_now(reactor_current()) - a->run->t_begin) / MS);
    struct arena arena;
    arena_init(&arena, 0);
    for (uint32_t i = 0; i < cl->topics_n; i++) {
        struct config_query query = {
            .to = {.route = CLIENT_ANY}, .type = RESOURCE_TOPIC, .name = cl->topics[i].name};
        config_list found;
        arena_reset(&arena);
        // Reading the log may take as long again as writing it.
        a->may_expire[i] = client_describe_configs(a->reader.client, query, &found, &arena) ||
                           found.error_code || existing_may_expire(&found, 2 * age_ms);
    }
    arena_free(&arena);
}

// A log's end can lie above its high watermark, with acknowledged records between them. But a former leader may state it too.
static int learn_ends(struct audit *a)
{
    struct reader *r = &a->reader;
    struct client_part *ends = must_calloc(r->parts_n, sizeof(*ends));
    int rc = 0;
    for (int pass = 0; pass < 2 && !rc; pass++) {
        for (uint32_t i = 0; i < r->parts_n; i++)
            ends[i] = (struct client_part){
                .topic = r->parts[i].topic, .partition = r->parts[i].partition, .time = CLIENT_LATEST};
        rc = pass ? client_list_log_offsets(r->client, ends, r->parts_n)
                  : client_list_offsets(r->client, ends, r->parts_n, false);
        for (uint32_t i = 0; i < r->parts_n && !rc; i++) {
            r->parts[i].until = SL_MAX(r->parts[i].until, ends[i].offset);
            if (ends[i].error)
                rc = client_fail(r->client, -EIO, "%s-%d: %s", ends[i].topic, ends[i].partition,
                                 kerr_name(ends[i].error));
        }
    }
    free(ends);
    return rc;
}

static void skip_to(struct audit *a, uint32_t part, int64_t offset)
{
    if (offset > a->next[part] && a->may_expire[a->run->cluster.parts[part].topic])
        ledger_expired(a->ledger, part);
}

static bool take(void *arg, const struct reader_record *r)
{
    struct audit *a = arg;
    uint32_t part = (uint32_t)(r->part - a->reader.parts);
    struct prep_stamp stamp;
    skip_to(a, part, r->offset);
    a->next[part] = r->offset + 1;
    if (prep_stamp_find(&r->r, &stamp))
        ledger_stored(a->ledger, part, stamp.producer, stamp.sequence,
                      stamp.time_us - (uint64_t)a->run->wall_offset_us);
    return true;
}

static uint32_t patience_ms(const struct plan *p)
{
    return (uint32_t)SL_MAX((double)p->timeout_ms, p->drain_s * 1e3);
}

// The reader would wait for ever for a high watermark that does not reach the log's end.
static void watch(void *arg)
{
    struct audit *a = arg;
    uint64_t patience = patience_ms(a->run->plan) * MS, idle = 0, fetched = 0;
    while (!a->over && !load_interrupted() && idle < patience) {
        fiber_sleep(WATCH_NS);
        idle = a->reader.fetched == fetched ? idle + WATCH_NS : 0;
        fetched = a->reader.fetched;
    }
    if (!a->over) {
        a->stuck = a->reader.stop = true;
        client_give_up(a->reader.client);
    }
    fiber_wait_done(&a->watcher);
}

static int read_back(struct audit *a)
{
    const struct cluster *cl = &a->run->cluster;
    for (uint32_t i = 0; i < cl->parts_n; i++) {
        a->next[i] = SL_MIN(cl->parts[i].end, ledger_lowest_offset(a->ledger, i));
        a->reader.parts[i] = (struct reader_part){
            .topic = cl->topics[cl->parts[i].topic].name, .partition = cl->parts[i].index, .at = a->next[i]};
    }
    learn_retention(a);
    int rc = learn_ends(a);
    rc = rc ? rc : reader_run(&a->reader);
    for (uint32_t i = 0; i < cl->parts_n && !rc; i++)
        skip_to(a, i, a->reader.parts[i].until);
    return rc;
}

static void say_waiting(const char *why)
{
    load_say("reading the log back: %s", why);
}

int audit_run(const struct run *run, struct ledger *ledger, char *err, size_t cap)
{
    const struct cluster *cl = &run->cluster;
    struct sbuf brokers = {0}; // the bootstrap servers may be those that a command has stopped
    for (uint32_t i = 0; i < cl->nodes_n; i++)
        sbuf_printf(&brokers, strchr(cl->nodes[i].host, ':') ? "[%s]:%u," : "%s:%u,", cl->nodes[i].host,
                    cl->nodes[i].port);
    sbuf_puts(&brokers, run->plan->brokers);
    struct client_config config = {.brokers = sbuf_cstr(&brokers),
                                   .id = LOAD_CLIENT_ID,
                                   .timeout_ms = patience_ms(run->plan),
                                   .security = run->security,
                                   .resolve = client_resolve,
                                   .waiting = say_waiting};
    struct client *client = client_create(reactor_current(), &config, err, cap);
    sbuf_free(&brokers);
    if (!client)
        return -EINVAL;
    struct audit a = {.run = run,
                      .ledger = ledger,
                      .next = must_calloc(cl->parts_n, sizeof(int64_t)),
                      .may_expire = must_calloc(cl->topics_n, sizeof(bool))};
    a.reader = (struct reader){.client = client,
                               .parts = must_calloc(cl->parts_n, sizeof(struct reader_part)),
                               .parts_n = cl->parts_n,
                               .take = take,
                               .arg = &a};
    fiber_wait_add(&a.watcher, 1);
    SL_ASSERT(fiber_spawn(reactor_current(), watch, &a, 0));
    int rc = read_back(&a);
    a.over = true;
    fiber_wait(&a.watcher);
    if (a.stuck)
        rc = sl_fail(err, cap, -ETIMEDOUT,
                     "a partition could not be read to its end within timeout.ms or drain.s");
    else if (rc)
        snprintf(err, cap, "%s", client_error(client));
    client_destroy(client);
    free(a.reader.parts);
    free(a.next);
    free(a.may_expire);
    return rc;
}
