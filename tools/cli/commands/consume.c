// `sluice consume` prints the records of a topic to standard output.
#include <errno.h>
#include <regex.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/commands.h"
#include "tools/cli/decoding.h"
#include "tools/cli/format.h"
#include "tools/cli/member.h"
#include "tools/cli/omissions.h"
#include "tools/cli/commands/topic.h"
#include "tools/cli/when.h"

enum { FLUSH_BYTES = 1 << 18, JOIN_MS = 300000 }; // a group forms when its slowest member is back

struct consuming {
    struct cli *c;
    struct format format;
    struct decoding *decoding;
    struct sbuf buf;
    struct reader *r;
    int64_t left; // records still to print; below 0: without end
    regex_t grep;
    bool grepping;
};

// ---- printing -------------------------------------------------------------------------------------------------------
static bool matches(struct consuming *x, struct record_bytes b)
{
    regmatch_t m = {.rm_so = 0, .rm_eo = b.len};
    return b.len >= 0 && regexec(&x->grep, b.len ? (const char *)b.p : "", 1, &m, REG_STARTEND) == 0;
}

static void flush(void *arg)
{
    struct consuming *x = arg;
    if (!x->buf.len && !x->r->stop)
        out_probe();
    if (!out_write(&x->buf))
        x->r->stop = x->r->done = true;
}

static bool take(void *arg, const struct reader_record *r)
{
    struct consuming *x = arg;
    decoding_run(x->decoding, r, &x->format);
    if (x->grepping && !matches(x, format_shown(x->format.value, r->r.value)) &&
        !matches(x, format_shown(x->format.key, r->r.key)))
        return true;
    format_record(&x->buf, &x->format, r);
    if (x->buf.len > FLUSH_BYTES)
        flush(x);
    x->left -= x->left > 0;
    return x->left != 0;
}

// ---- from where to where --------------------------------------------------------------------------------------------
// The offsets of a place. False: told.
static bool resolve(struct cli *c, const struct when *w, struct client_part *p, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        p[i].time = w->kind == WHEN_TIME ? w->n : w->kind == WHEN_START ? CLIENT_EARLIEST : CLIENT_LATEST;
    int rc = w->kind == WHEN_OFFSET ? 0 : client_list_offsets(c->client, p, n, false);
    if (rc) {
        cli_lost(c, rc);
        return false;
    }
    for (uint32_t i = 0; i < n; i++) {
        if (p[i].error) {
            cli_refused(c, "topic", p[i].topic, p[i].error, KP_STR_NULL);
            return false;
        }
        if (w->kind == WHEN_OFFSET)
            p[i].offset = w->n;
        if (w->kind == WHEN_BACK)
            p[i].offset = SL_MAX(p[i].offset - w->n, 0);
    }
    return true;
}

// Nothing is that new: what comes from now on is.
static bool fill_late(struct cli *c, struct client_part *p, uint32_t n)
{
    struct when end = {.kind = WHEN_END};
    struct client_part *last = arena_array(&c->arena, n + 1, sizeof(*last));
    memcpy(last, p, n * sizeof(*p));
    if (!resolve(c, &end, last, n))
        return false;
    for (uint32_t i = 0; i < n; i++)
        if (p[i].offset < 0)
            p[i].offset = last[i].offset;
    return true;
}

// Records that were gone before the command began are no failure of it.
static bool skip_deleted(struct cli *c, const struct when *from, struct client_part *p, uint32_t n)
{
    struct client_part *first = arena_array(&c->arena, n + 1, sizeof(*first));
    memcpy(first, p, n * sizeof(*p));
    if (!resolve(c, &(struct when){.kind = WHEN_START}, first, n))
        return false;
    for (uint32_t i = 0; i < n; i++) {
        if (from->kind == WHEN_OFFSET && p[i].offset && p[i].offset < first[i].offset)
            cli_warn("%s-%d begins at offset %lld: the records before it were deleted", p[i].topic,
                     p[i].partition, (long long)first[i].offset);
        p[i].offset = SL_MAX(p[i].offset, first[i].offset);
    }
    return true;
}

static bool option_place(struct cli *c, const char *name, const char *none, struct when *out)
{
    const char *text = cli_option(c, name);
    if (when_place(text ? text : none, reactor_wall_ms(reactor_current()), false, out))
        return true;
    cli_wrong(c, "--%s %s: must be start, end, an offset, -N or a time (2h ago: 2h; 2026-01-31T10:00)", name,
              text);
    return false;
}

// The partitions to read, with both ends set. False: told.
static bool plan(struct cli *c, struct reader *r)
{
    struct kp_metadata_response m;
    struct when from, to = {0};
    uint32_t n;
    bool ends = cli_flag(c, "to");
    if (!option_place(c, "from", "start", &from) || (ends && !option_place(c, "to", "end", &to)))
        return false;
    if (!topic_existing(c, c->args->rest, c->args->rest_n, &m) || c->failures)
        return false;
    struct client_part *begin = topic_parts(c, &m, &n), *end = topic_parts(c, &m, &n);
    if (!topic_keep_partitions(c, cli_option(c, "partition"), begin, &n))
        return false;
    memcpy(end, begin, n * sizeof(*end));
    if (from.kind == WHEN_OFFSET && (!resolve(c, &(struct when){.kind = WHEN_END}, begin, n) ||
                                     !topic_has_offset(c, "from", from.n, begin, n)))
        return false;
    if (!resolve(c, &from, begin, n) || !fill_late(c, begin, n))
        return false;
    if ((from.kind == WHEN_OFFSET || from.kind == WHEN_BACK) && !skip_deleted(c, &from, begin, n))
        return false;
    if (ends && (!resolve(c, &to, end, n) || !fill_late(c, end, n)))
        return false;
    r->parts = arena_zalloc(&c->arena, n * sizeof(*r->parts));
    r->parts_n = n;
    for (uint32_t i = 0; i < n; i++)
        r->parts[i] = (struct reader_part){.topic = begin[i].topic,
                                           .partition = begin[i].partition,
                                           .at = begin[i].offset,
                                           .until = ends ? end[i].offset : INT64_MAX};
    return true;
}

// ---- the command ------------------------------------------------------------------------------------------------------
static bool prepare(struct consuming *x)
{
    struct cli *c = x->c;
    char err[256];
    const char *format = cli_option(c, "format"), *grep = cli_option(c, "grep");
    if (!cli_number(c, "number", 1, INT64_MAX, -1, &x->left))
        return false;
    // --form is short for --format, and a slip for --from; -f looks like either.
    if (format && !strpbrk(format, "%\\") && when_place(format, 0, false, &(struct when){0}))
        return !cli_wrong(c, "--format %s: would print this text for every record; did you mean --from %s?",
                          format, format);
    if (format && !format_check(format, err, sizeof(err))) {
        cli_wrong(c, "--format: %s", err);
        return false;
    }
    x->format.text = format ? format : c->out.form == OUT_JSON ? NULL : "%v\\n";
    x->format.safe = c->out.form == OUT_TABLE;
    int rc = grep ? regcomp(&x->grep, grep, REG_EXTENDED) : 0;
    if (rc) {
        regerror(rc, &x->grep, err, sizeof(err));
        cli_wrong(c, "--grep %s: %s", grep, err);
        return false;
    }
    x->grepping = grep != NULL;
    return true;
}

static int run(struct cli *c, struct decoding *decoding)
{
    struct consuming x = {.c = c, .decoding = decoding};
    const char *group = cli_option(c, "group");
    struct reader r = {.take = take, .pause = flush, .arg = &x};
    int rc = 0;
    x.r = &r;
    if (!prepare(&x))
        return CLI_WRONG;
    if (cli_flag(c, "committed") && cli_flag(c, "uncommitted"))
        return cli_wrong(c, "--committed and --uncommitted cannot be combined");
    // `produce --jsonl` loads these lines, and would turn an aborted record into a committed one.
    r.committed = cli_flag(c, "committed") || (!x.format.text && !cli_flag(c, "uncommitted"));
    if (cli_flag(c, "from") && cli_flag(c, "from-beginning"))
        return cli_wrong(c, "--from and --from-beginning cannot be combined");
    if (group && cli_flag(c, "partition"))
        return cli_wrong(c, "--partition cannot be combined with --group, which assigns the partitions");
    if (group && !c->timeout_ms)
        c->timeout_ms = JOIN_MS;
    if (!cli_connect(c) || !topic_expand(c, 0))
        return CLI_FAILED;
    r.client = c->client;
    omissions_watch(c, &r, cli_flag(c, "to") && !group); // a group may have been behind for long
    if (group) {
        struct when from, to;
        if (!option_place(c, "to", "end", &to) || to.kind != WHEN_END)
            return cli_wrong(c, "--to %s: must be end with --group", cli_option(c, "to"));
        if (!option_place(c, "from", "start", &from) || (from.kind != WHEN_START && from.kind != WHEN_END))
            return cli_wrong(c,
                             "--from %s: must be start or end with --group, and applies only to partitions "
                             "without a committed offset",
                             cli_option(c, "from"));
        rc = member_run(
            c, group, (from.kind == WHEN_END ? MEMBER_FROM_END : 0) | (cli_flag(c, "to") ? MEMBER_TO_END : 0),
            &r);
    } else if (!plan(c, &r)) {
        return c->failures ? CLI_FAILED : CLI_WRONG;
    } else {
        rc = cli_flag(c, "to") ? omissions_read_to_ends(c, &r) : reader_run(&r);
    }
    (void)out_write(&x.buf);
    if (out_error() == EPIPE)
        (void)raise(SIGPIPE); // as any filter ends, now that the group was left
    if (rc)
        cli_lost(c, rc);
    sbuf_free(&x.buf);
    if (x.grepping)
        regfree(&x.grep);
    return cli_status(c);
}

int consume(struct cli *c)
{
    struct decoding decoding;
    int status = decoding_open(&decoding, c) ? run(c, &decoding) : CLI_WRONG;
    decoding_close(&decoding);
    return status;
}
