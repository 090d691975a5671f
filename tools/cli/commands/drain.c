// `sluice drain` moves all partitions out of one log directory into the broker's others, and waits for that.
// It keeps no state: each look at the directories decides what is still to be asked for, so it may be
// interrupted and run again.
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "proto/gen/alter_replica_log_dirs_request.h"
#include "proto/gen/alter_replica_log_dirs_response.h"
#include "tools/cli/commands.h"
#include "tools/cli/commands/topic.h"

#define RATE "replica.alter.log.dirs.io.max.bytes.per.second"
enum { LOOK_NS = 250 * 1000 * 1000, ATTEMPTS = 3, LINE_MS = 5000, TERMINAL_MS = 500 };

struct copy {
    struct kp_str topic;
    int32_t partition;
    int32_t dir, to; // indexes of directories; to -1: it does not move
    int64_t size, copied;
    bool future;
};

struct drain {
    struct cli *c;
    struct client_to broker;
    const char *broker_name, *path;
    struct arena arena; // of one look
    log_dirs dirs;
    int32_t dir, only; // the one to drain; --to, or -1
    struct copy *v;    // current replicas, the largest first
    size_t n;
    int64_t began_ms, said_ms, first_left;
};

// ---- where everything is ----------------------------------------------------------------------------------------------
static int by_name(const void *a, const void *b)
{
    const struct copy *x = a, *y = b;
    int order = kp_str_cmp(x->topic, y->topic);
    return order ? order : (x->partition > y->partition) - (x->partition < y->partition);
}

static int by_name_and_kind(const void *a, const void *b)
{
    int order = by_name(a, b);
    return order ? order : ((const struct copy *)a)->future - ((const struct copy *)b)->future;
}

static int by_size(const void *a, const void *b)
{
    const struct copy *x = a, *y = b;
    return x->size != y->size ? (x->size < y->size) - (x->size > y->size) : by_name(a, b);
}

// Without `out` it only counts.
static size_t list_copies(const struct drain *d, struct copy *out)
{
    size_t n = 0;
    for (int32_t i = 0; i < d->dirs.results_n; i++)
        for (int32_t t = 0; t < d->dirs.results[i].topics_n; t++) {
            const log_dir_topic *x = &d->dirs.results[i].topics[t];
            for (int32_t k = 0; k < x->partitions_n; k++, n++)
                if (out)
                    out[n] = (struct copy){
                        x->name, x->partitions[k].partition_index, i, -1, x->partitions[k].partition_size,
                        0,       x->partitions[k].is_future_key};
        }
    return n;
}

static void pair_copies(struct drain *d)
{
    size_t all = list_copies(d, NULL);
    d->v = must_array(&d->arena, all, sizeof(*d->v));
    list_copies(d, d->v);
    sl_sort(d->v, all, sizeof(*d->v), by_name_and_kind);
    d->n = 0;
    for (const struct copy *x = d->v; x < d->v + all; x++)
        if (!x->future) {
            d->v[d->n++] = *x;
        } else if (d->n && !by_name(&d->v[d->n - 1], x)) {
            d->v[d->n - 1].to = x->dir;
            d->v[d->n - 1].copied = x->size;
        }
    sl_sort(d->v, d->n, sizeof(*d->v), by_size);
}

static int32_t find_dir(struct drain *d, const char *path)
{
    struct kp_str wanted = kp_str_of(path);
    struct sbuf all = {0};
    while (wanted.n > 1 && wanted.p[wanted.n - 1] == '/')
        wanted.n--;
    for (int32_t i = 0; i < d->dirs.results_n; i++) {
        const log_dir *x = &d->dirs.results[i];
        if (!kp_str_eq(x->log_dir, wanted))
            continue;
        if (x->error_code)
            cli_error(d->c, "%s is offline on broker %s, so nothing can be copied from it or to it", path,
                      d->broker_name);
        return x->error_code ? -1 : i;
    }
    for (int32_t i = 0; i < d->dirs.results_n; i++)
        sbuf_printf(&all, "%s%s", i ? ", " : "", cli_text(d->c, d->dirs.results[i].log_dir));
    cli_error(d->c, "broker %s has no log directory %s; it has %s", d->broker_name, path, sbuf_cstr(&all));
    sbuf_free(&all);
    return -1;
}

static bool look(struct drain *d)
{
    const char *only = cli_option(d->c, "to");
    arena_reset(&d->arena);
    int rc = client_describe_log_dirs(d->c->client, d->broker, true, &d->dirs, &d->arena);
    if (rc)
        cli_lost(d->c, rc);
    else if (d->dirs.error_code)
        cli_refused(d->c, "broker", d->broker_name, d->dirs.error_code, KP_STR_NULL);
    if (d->c->failures)
        return false;
    d->dir = find_dir(d, d->path);
    d->only = only && d->dir >= 0 ? find_dir(d, only) : -1;
    pair_copies(d);
    return !d->c->failures;
}

// ---- the plan ---------------------------------------------------------------------------------------------------------
// The directory with the most space left, after what is on its way there; -1: there is none.
static int32_t choose(const struct drain *d)
{
    int32_t best = -1;
    for (int32_t i = 0; i < d->dirs.results_n; i++) {
        const log_dir *x = &d->dirs.results[i];
        if (i != d->dir && !x->error_code && !x->is_cordoned && (d->only < 0 || i == d->only) &&
            (best < 0 || x->usable_bytes > d->dirs.results[best].usable_bytes))
            best = i;
    }
    return best;
}

static void report_no_target(const struct drain *d)
{
    if (d->only == d->dir)
        cli_error(d->c, "--to names the directory that is to be drained");
    else if (d->only >= 0)
        cli_error(d->c, "%s is cordoned: remove it from cordoned.log.dirs with `sluice config set broker %s`",
                  cli_option(d->c, "to"), d->broker_name);
    else
        cli_error(d->c, "broker %s has no other log directory that is online and not in cordoned.log.dirs",
                  d->broker_name);
}

// Where each partition is to be asked to go; -1: it is left alone. NULL: told.
static int32_t *plan(struct drain *d)
{
    int32_t *wanted = must_array(&d->arena, d->n, sizeof(*wanted));
    log_dir *dirs = d->dirs.results;
    for (const struct copy *x = d->v; x < d->v + d->n; x++)
        if (x->to >= 0)
            dirs[x->to].usable_bytes -= x->size - x->copied;
    for (size_t i = 0; i < d->n; i++) {
        const struct copy *x = &d->v[i];
        wanted[i] = x->to == d->dir ? x->dir : -1;
        if (x->dir != d->dir || x->to >= 0)
            continue;
        int32_t to = wanted[i] = choose(d);
        if (to < 0) {
            report_no_target(d);
            return NULL;
        }
        if (dirs[to].total_bytes > 0 && dirs[to].usable_bytes < x->size) {
            cli_error(d->c,
                      "%s-%d, of %lld bytes, does not fit into any other log directory: free space first",
                      cli_text(d->c, x->topic), x->partition, (long long)x->size);
            return NULL;
        }
        dirs[to].usable_bytes -= x->size + 1; // empty ones take turns
    }
    return wanted;
}

static void print_plan(const struct drain *d, const int32_t *wanted)
{
    struct out *o = &d->c->out;
    out_begin(o, "topic #partition #size to");
    for (size_t i = 0; i < d->n; i++) {
        const struct copy *x = &d->v[i];
        if (x->dir != d->dir)
            continue;
        struct kp_str to = d->dirs.results[wanted[i] < 0 ? x->to : wanted[i]].log_dir;
        out_bytes(o, x->topic.p, x->topic.n);
        out_int(o, x->partition);
        out_size(o, x->size);
        out_bytes(o, to.p, to.n);
    }
    out_end(o);
}

// ---- carrying it out --------------------------------------------------------------------------------------------------
static bool ask_move(struct drain *d, struct copy *x, int32_t to)
{
    struct kp_alter_replica_log_dirs_request_alter_replica_log_dir_topic topic = {x->topic, &x->partition, 1};
    struct kp_alter_replica_log_dirs_request_alter_replica_log_dir dir = {d->dirs.results[to].log_dir, &topic,
                                                                          1};
    const struct kp_alter_replica_log_dirs_request req = {&dir, 1};
    struct kp_alter_replica_log_dirs_response resp;
    int rc = client_ask(d->c->client, d->broker, KEY_ALTER_REPLICA_LOG_DIRS, &req, &resp, &d->arena);
    if (rc) {
        cli_lost(d->c, rc);
        return false;
    }
    bool whole = resp.results_n > 0 && resp.results[0].partitions_n > 0;
    int16_t error = whole ? resp.results[0].partitions[0].error_code : (int16_t)KERR_UNKNOWN_SERVER_ERROR;
    if (!error || error == KERR_UNKNOWN_TOPIC_OR_PARTITION || error == KERR_REPLICA_NOT_AVAILABLE)
        return true; // it was deleted or reassigned meanwhile
    return !cli_error(d->c, "%s-%d cannot move to %s: %s; the log of broker %s has the cause",
                      cli_text(d->c, x->topic), x->partition, cli_text(d->c, dir.path), kerr_name(error),
                      d->broker_name);
}

static void cordon(struct drain *d)
{
    struct sbuf list = {0};
    for (int32_t i = 0; i < d->dirs.results_n; i++)
        if (i == d->dir || d->dirs.results[i].is_cordoned)
            sbuf_printf(&list, "%s%s", list.len ? "," : "", cli_text(d->c, d->dirs.results[i].log_dir));
    if (!d->dirs.results[d->dir].is_cordoned)
        topic_configure(d->c, RESOURCE_BROKER, d->broker_name,
                        &(struct client_setting){"cordoned.log.dirs", sbuf_cstr(&list)}, 1);
    sbuf_free(&list);
}

static void set_rate(struct drain *d, const char *rate)
{
    topic_configure(d->c, RESOURCE_BROKER, d->broker_name, &(struct client_setting){RATE, rate}, 1);
}

// Returns how many partitions are in the directory, or on their way there.
static int64_t show_progress(struct drain *d)
{
    int64_t n = 0, left = 0, now = reactor_wall_ms(reactor_current());
    bool terminal = isatty(STDERR_FILENO);
    for (const struct copy *x = d->v; x < d->v + d->n; x++) {
        n += x->dir == d->dir || x->to == d->dir;
        left += x->dir == d->dir ? x->size - x->copied : 0;
    }
    if (!d->began_ms) {
        d->began_ms = now;
        d->first_left = left;
    }
    if (d->c->quiet || (n && now - d->said_ms < (terminal ? TERMINAL_MS : LINE_MS)))
        return n;
    d->said_ms = now;
    fprintf(stderr, "%spartitions left: %lld, %.1f MiB to copy", terminal ? "\r\033[K" : "", (long long)n,
            (double)left / (1 << 20));
    if (n && left < d->first_left)
        fprintf(stderr, ", about %.0f s",
                (double)left * (double)(now - d->began_ms) / 1000 / (double)(d->first_left - left));
    if (!terminal || !n)
        fputc('\n', stderr);
    return n;
}

// A move that the broker has given up, or forgotten in a crash, is asked for again; not for ever.
static void drive(struct drain *d, const int32_t *wanted)
{
    int64_t left = 0, fewest = INT64_MAX;
    for (uint32_t attempts = 0; wanted && (left = show_progress(d)) > 0;) {
        bool asked = false;
        attempts = left < fewest ? 0 : attempts;
        fewest = SL_MIN(fewest, left);
        for (size_t i = 0; i < d->n; i++) {
            if (wanted[i] < 0)
                continue;
            if (attempts == ATTEMPTS)
                cli_error(d->c, "the move of %s-%d fails again and again: the log of broker %s has the cause",
                          cli_text(d->c, d->v[i].topic), d->v[i].partition, d->broker_name);
            if (attempts == ATTEMPTS || !ask_move(d, &d->v[i], wanted[i]))
                return;
            asked = true;
        }
        attempts += asked;
        fiber_sleep(LOOK_NS);
        wanted = look(d) ? plan(d) : NULL;
    }
}

static void cancel(struct drain *d)
{
    for (struct copy *x = d->v; x < d->v + d->n && !d->c->failures; x++)
        if (x->dir == d->dir && x->to >= 0)
            ask_move(d, x, d->dir);
    if (!d->c->failures)
        cli_done(d->c, "drain", d->path, "cancelled");
}

static void run(struct drain *d, const char *rate)
{
    const int32_t *wanted = plan(d);
    if (wanted)
        print_plan(d, wanted);
    if (!wanted || cli_flag(d->c, "dry-run"))
        return;
    cordon(d);
    if (rate && !d->c->failures)
        set_rate(d, rate);
    if (!d->c->failures)
        drive(d, wanted);
    if (rate && !d->c->failures)
        set_rate(d, NULL);
}

int drain_run(struct cli *c)
{
    int64_t rate = 0;
    char *end = NULL, rate_text[24];
    struct drain d = {.c = c, .broker_name = c->args->rest[0], .path = c->args->rest[1]};
    long id = strtol(d.broker_name, &end, 10);
    if (end == d.broker_name || *end || id < 0 || id > INT32_MAX)
        return cli_wrong(c, "BROKER is a broker's id, not %s", d.broker_name);
    if (!cli_bytes(c, "throttle", &rate))
        return CLI_WRONG;
    if (cli_flag(c, "cancel") && (rate || cli_flag(c, "dry-run") || cli_option(c, "to")))
        return cli_wrong(c, "--cancel takes no other option");
    snprintf(rate_text, sizeof(rate_text), "%lld", (long long)rate);
    d.broker = (struct client_to){.route = CLIENT_NODE, .node = (int32_t)id};
    arena_init(&d.arena, 0);
    if (cli_connect(c) && look(&d)) {
        if (cli_flag(c, "cancel"))
            cancel(&d);
        else
            run(&d, rate ? rate_text : NULL);
    }
    arena_free(&d.arena);
    return cli_status(c);
}
