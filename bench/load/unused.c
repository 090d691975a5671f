#include "bench/load/unused.h"

#include <string.h>

#include "bench/load/load.h"

struct rule {
    bool applies;
    const char *keys; // with blanks between them
    const char *reason;
};

static void apply(const struct plan *p, const struct rule *rule, struct sbuf *out)
{
    uint32_t found = 0;
    for (const char *at = rule->keys; rule->applies && *at; at += *at == ' ') {
        char key[32];
        int n = (int)strcspn(at, " ");
        (void)snprintf(key, sizeof(key), "%.*s", n, at);
        at += n;
        if (plan_given(p, key))
            sbuf_printf(out, "%s%s", found++ ? ", " : "", key);
    }
    if (found)
        sbuf_printf(out, " %s no effect: %s\n", found > 1 ? "have" : "has", rule->reason);
}

void unused_keys(const struct plan *p, struct sbuf *out)
{
    bool records = p->producers || p->transactors, reads = p->consumers || p->catchup;
    bool unpaced = p->rate <= 0 && !plan_is_ramp(p), fixed = plan_is_ramp(p) && p->ramp_steps;
    const struct rule rules[] = {
        {!plan_writes(p), "rate arrival warmup.s drain.s", "the load writes nothing"},
        {!records,
         "records batch.bytes record.bytes record.format record.repeat compressible payload.file "
         "payload.delimiter "
         "key.bytes keys spread",
         "the load writes no records"},
        {!p->producers,
         "linger.ms buffer.bytes request.bytes idempotence acks compression pool pause.every.s pause.s",
         "the load has no producers"},
        {!p->producers && !p->committers, "inflight", "the load has no producers or committers"},
        {!p->producers && !reads, "stamp", "the load has no producers or consumers"},
        {plan_writes(p) && unpaced, "arrival", "the load has no rate"},
        {p->producers && unpaced, "linger.ms", "without a rate, each batch is full at once"},
        {p->producers && !p->compression && p->pool != PLAN_POOL_OFF, "pool", "the load has no compression"},
        {records && p->payload_file[0], "record.bytes record.format record.repeat compressible",
         "the values are those of payload.file"},
        {records && !p->payload_file[0] && p->record_format == PLAN_JSON, "compressible",
         "the values are JSON"},
        {!reads, "fetch.min.bytes fetch.wait.ms fetch.bytes fetch.partition.bytes fetch.session verify",
         "the load has no consumers"},
        {!p->consumers, "subscriptions from own.groups", "the load has no consumers"},
        {!plan_has_groups(p), "group.protocol commit.ms commit.records session.ms heartbeat.ms",
         "the load has no consumers in groups"},
        {plan_has_groups(p) && p->group_protocol == PLAN_CONSUMER, "session.ms heartbeat.ms",
         "with group.protocol=consumer the broker decides"},
        {!p->committers, "groups commit.offsets", "the load has no committers"},
        {!p->transactors, "txn.partitions txn.records", "the load has no transactors"},
        {plan_is_ramp(p), "rate duration.s", "a ramp has ramp.from, ramp.to and ramp.step.s"},
        {fixed, "warmup.s ramp.round.s ramp.limit.s ramp.kept.bytes", "ramp.steps runs each rate once"},
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(rules) && !p->recorded; i++)
        apply(p, &rules[i], out);
}

void unused_warn(const struct plan *p)
{
    struct sbuf lines = {0};
    unused_keys(p, &lines);
    for (const char *line = sbuf_cstr(&lines); *line; line = strchr(line, '\n') + 1)
        load_say("warning: %.*s", (int)strcspn(line, "\n"), line);
    sbuf_free(&lines);
}
