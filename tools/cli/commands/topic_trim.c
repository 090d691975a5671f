// This file implements `sluice topic trim`.
#include "tools/cli/commands/topic.h"

#include "tools/cli/when.h"

// Where each partition will begin. False: told.
static bool trim_to(struct cli *c, const struct when *to, struct client_part *p,
                    const struct client_part *end, uint32_t n)
{
    if (to->kind == WHEN_TIME) {
        for (uint32_t i = 0; i < n; i++)
            p[i].time = to->n;
        int rc = client_list_offsets(c->client, p, n, false);
        if (rc)
            cli_lost(c, rc);
        if (rc || !topic_known(c, p, n))
            return false;
    }
    for (uint32_t i = 0; i < n; i++) {
        if (to->kind == WHEN_OFFSET)
            p[i].offset = SL_MIN(to->n, end[i].offset);
        else if (to->kind == WHEN_BACK)
            p[i].offset = SL_MAX(end[i].offset - to->n, 0);
        else if (to->kind == WHEN_END || p[i].offset < 0) // all are older
            p[i].offset = end[i].offset;
    }
    return true;
}

int topic_trim(struct cli *c)
{
    struct kp_metadata_response m;
    struct when to;
    uint32_t n;
    int64_t gone = 0;
    const char *before = cli_option(c, "before");
    if (!before || !when_place(before, reactor_wall_ms(reactor_current()), false, &to) ||
        to.kind == WHEN_START)
        return cli_wrong(c,
                         "--before %s: must be an offset, a time (2h ago: 2h; 2026-01-31T10:00), -N or end",
                         before ? before : "is missing");
    if (!topic_existing(c, c->args->rest, 1, &m))
        return CLI_FAILED;
    struct client_part *begin = topic_parts(c, &m, &n), *end = topic_parts(c, &m, &n),
                       *p = topic_parts(c, &m, &n);
    int rc = topic_ends(c->client, begin, end, n);
    if (rc)
        cli_lost(c, rc);
    if (rc || !topic_known(c, begin, n) || !topic_known(c, end, n))
        return CLI_FAILED;
    if (!trim_to(c, &to, p, end, n))
        return CLI_FAILED;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < n; i++) {
        if (p[i].offset <= begin[i].offset)
            continue;
        gone += p[i].offset - begin[i].offset;
        p[kept++] = p[i];
    }
    if (!kept) {
        out_say(&c->out, "no records to delete\n");
        return CLI_OK;
    }
    if (to.kind == WHEN_OFFSET && !topic_has_offset(c, "before", to.n, end, n))
        return CLI_WRONG;
    if (!cli_sure(c, "%lld records in %u partitions of %s will be deleted", (long long)gone, kept,
                  c->args->rest[0]))
        return CLI_FAILED;
    rc = client_delete_records(c->client, p, kept);
    if (rc)
        cli_lost(c, rc);
    out_begin(&c->out, "topic #partition #start");
    for (uint32_t i = 0; !rc && i < kept; i++) {
        if (p[i].error) {
            cli_refused(c, "topic", p[i].topic, p[i].error, KP_STR_NULL);
            continue;
        }
        out_text(&c->out, p[i].topic);
        out_int(&c->out, p[i].partition);
        out_int(&c->out, p[i].offset);
    }
    out_end(&c->out);
    return cli_status(c);
}
