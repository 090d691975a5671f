#include "bench/load/compare/words.h"

#include <math.h>
#include <string.h>

#include "engine/base/text.h"
#include "engine/batch/batch.h"

int words_decimals(double value)
{
    return value >= 100 ? 0 : value >= 10 ? 1 : value >= 1 ? 2 : 3;
}

static struct word with_commas(double value, int decimals)
{
    struct word w = {0};
    char digits[32];
    snprintf(digits, sizeof(digits), "%.*f", decimals, value);
    size_t whole = strspn(digits, "0123456789"), n = 0;
    for (size_t i = 0; digits[i]; i++) {
        if (i && i < whole && (whole - i) % 3 == 0)
            w.text[n++] = ',';
        w.text[n++] = digits[i];
    }
    return w;
}

struct word words_figure(double value)
{
    return with_commas(value, words_decimals(value));
}

struct word words_amount(double value)
{
    int decimals = words_decimals(value);
    double scaled = round(value * pow(10, decimals));
    for (; decimals && fmod(scaled, 10) < 0.5; decimals--)
        scaled /= 10;
    return with_commas(value, decimals);
}

struct word words_ratio(double ratio, bool at_least)
{
    int decimals = ratio >= 10 ? 0 : ratio >= 1.2 ? 1 : 2;
    double scale = pow(10, decimals);
    struct word w;
    snprintf(w.text, sizeof(w.text), "%s%.48s", at_least ? "at least " : "",
             with_commas(at_least ? floor(ratio * scale + 1e-9) / scale : ratio, decimals).text);
    return w;
}

struct word words_count(double n, const char *noun)
{
    struct word w = words_amount(n);
    size_t used = strlen(w.text);
    snprintf(w.text + used, sizeof(w.text) - used, " %s%s", noun, strcmp(w.text, "1") == 0 ? "" : "s");
    return w;
}

// ---- a load ---------------------------------------------------------------------------------------------------------
static const char *const SPREADS[] = {
    [PLAN_ROUND_ROBIN] = "in turn",
    [PLAN_STICKY] = "in turn, a batch to each",
    [PLAN_RANDOM] = "at random",
    [PLAN_ZIPF] = "with a Zipf distribution",
    [PLAN_UNIFORM_STICKY] = "at random, a batch to each",
};

// A line break in a user's text must not begin a line of its own.
static void quote(const char *text, struct sbuf *out)
{
    enum { LONGEST = 100 };
    text_show(out, text, SL_MIN(strlen(text), (size_t)LONGEST), NULL);
    sbuf_puts(out, strlen(text) > LONGEST ? "..." : "");
}

static void sizes(const char *text, struct sbuf *out)
{
    const char *dash = strchr(text, '-');
    bool mixed = strchr(text, ':') != NULL;
    if (dash && !mixed)
        sbuf_printf(out, "%.*s to ", (int)(dash - text), text);
    quote(dash && !mixed ? dash + 1 : text, out);
    sbuf_puts(out, mixed ? " (bytes:weight)" : " bytes");
}

static void records(const struct plan *p, struct sbuf *out)
{
    if (p->payload_file[0]) {
        sbuf_puts(out, "Records: values from ");
        quote(p->payload_file, out);
    } else {
        bool json = p->record_format == PLAN_JSON;
        sbuf_printf(out, "Records: %s%svalues of ", p->record_repeat ? "identical " : "",
                    json ? "JSON " : "");
        sizes(p->record_bytes, out);
        if (!json)
            sbuf_printf(out, ", %d %% compressible", (int)p->compressible);
    }
    if (strcmp(p->key_bytes, "0") == 0) {
        sbuf_puts(out, "; no keys");
    } else {
        sbuf_puts(out, "; keys of ");
        sizes(p->key_bytes, out);
        sbuf_printf(out, ", drawn from %s", words_amount((double)p->keys).text);
    }
    sbuf_printf(out, "; %s compression\n",
                p->compression ? batch_codec_name((unsigned)p->compression) : "no");
}

static void pace(const struct plan *p, const char *unit, struct sbuf *out)
{
    if (plan_is_ramp(p))
        return;
    if (p->rate > 0)
        sbuf_printf(out, ", %s %s/s in all", words_amount(p->rate).text, unit);
    else
        sbuf_puts(out, ", at full speed");
}

static void producers(const struct plan *p, struct sbuf *out)
{
    sbuf_printf(out, "Producers: %s%s", words_amount((double)p->producers).text,
                p->idempotence ? ", idempotent" : "");
    pace(p, "records", out);
    sbuf_puts(out, p->arrival ? ", Poisson arrivals" : "");
    if (p->pause_every_s > 0)
        sbuf_printf(out, ", pausing for %g s every %g s", p->pause_s, p->pause_every_s);
    sbuf_printf(out, "; batches of up to %s bytes, linger %g ms, %s in flight\n",
                words_amount((double)p->batch_bytes).text, p->linger_ms,
                words_count((double)p->inflight, "request").text);
}

static void transactions(const struct plan *p, struct sbuf *out)
{
    sbuf_printf(out, "Transactions: %s", words_count((double)p->transactors, "producer").text);
    pace(p, "transactions", out);
    sbuf_printf(out, "; a transaction writes %s to each of %s\n",
                words_count((double)p->txn_records, "record").text,
                words_count((double)p->txn_partitions, "partition").text);
}

static void commits(const struct plan *p, struct sbuf *out)
{
    sbuf_printf(out, "Commits: %s for %s", words_count((double)p->committers, "client").text,
                words_count((double)p->groups, "group").text);
    pace(p, "offsets", out);
    sbuf_printf(out, "; %s in a commit\n", words_count((double)p->commit_offsets, "offset").text);
}

static void consumers(const struct plan *p, struct sbuf *out)
{
    sbuf_puts(out, "Consumers: ");
    if (!p->consumers)
        sbuf_puts(out, p->catchup ? "none at the end of the log" : "none");
    else
        sbuf_printf(out, "%s of %s%s",
                    words_count((double)p->subscriptions, plan_has_groups(p) ? "group" : "subscription").text,
                    words_count((double)p->consumers, "consumer").text,
                    plan_has_groups(p) ? "" : " without a group");
    if (p->consumers && p->backlog)
        sbuf_printf(out, ", starting %s behind", words_count((double)p->backlog, "record").text);
    if (plan_has_groups(p) && p->churn_s > 0)
        sbuf_printf(out, ", of which one leaves every %g s", p->churn_s);
    if (p->catchup)
        sbuf_printf(out, "; %s reading from the beginning", words_count((double)p->catchup, "consumer").text);
    if (p->consumers + p->catchup)
        sbuf_printf(out, "; a fetch waits up to %d ms for %s", (int)p->fetch_wait_ms,
                    words_count((double)p->fetch_min, "byte").text);
    sbuf_putc(out, '\n');
}

void words_load(const struct plan *p, struct sbuf *out)
{
    if (p->recorded) {
        sbuf_printf(out, "Replay: %g %% of a recording's partitions, at %g times its speed\n", 100 * p->share,
                    p->speed);
        return;
    }
    if (p->producers + p->transactors)
        records(p, out);
    if (p->producers)
        producers(p, out);
    if (p->transactors)
        transactions(p, out);
    if (p->committers)
        commits(p, out);
    sbuf_printf(out, "Topics: %s with %s%s", words_amount((double)p->topics).text,
                words_count((double)p->partitions, "partition").text, p->topics > 1 ? " each" : "");
    if (p->producers && p->topics * p->partitions > 1)
        sbuf_printf(out, ", written %s", SPREADS[p->spread]);
    sbuf_putc(out, '\n');
    if (!p->committers || p->consumers)
        consumers(p, out);
}
