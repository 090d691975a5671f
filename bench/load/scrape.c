#include "bench/load/scrape.h"

#include "engine/http/client.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/json_write.h"
#include "engine/base/text.h"

// ---- parsing ------------------------------------------------------------------------------------------------------
static struct scrape_stage *stage_of(struct scrape *s, const char *api, const char *stage)
{
    for (uint32_t i = 0; i < s->n; i++)
        if (!strcmp(s->stages[i].api, api) && !strcmp(s->stages[i].stage, stage))
            return &s->stages[i];
    if (s->n == SCRAPE_STAGES)
        return NULL;
    struct scrape_stage *t = &s->stages[s->n++];
    *t = (struct scrape_stage){0};
    snprintf(t->api, sizeof(t->api), "%s", api);
    snprintf(t->stage, sizeof(t->stage), "%s", stage);
    return t;
}

// sluice_produce_stage_ns_bucket{stage="parsed",le="511"} 12
static void line_take(const char *line, struct scrape *s)
{
    char api[16], stage[16], le[24];
    unsigned long long count;
    if (sscanf(line, "sluice_%15[a-z]_stage_ns_bucket{stage=\"%15[a-z]\",le=\"%23[^\"]\"} %llu", api, stage,
               le, &count) != 4)
        return;
    struct scrape_stage *t = stage_of(s, api, stage);
    if (!t || t->n == SCRAPE_BUCKETS)
        return;
    t->b[t->n].upto = strcmp(le, "+Inf") ? strtoull(le, NULL, 10) : UINT64_MAX;
    t->b[t->n++].count = count;
}

void scrape_parse(const char *text, struct scrape *out)
{
    out->n = 0;
    for (const char *p = text; p && *p; p = strchr(p, '\n') ? strchr(p, '\n') + 1 : NULL)
        line_take(p, out);
}

// ---- fetching -----------------------------------------------------------------------------------------------------
int scrape_fetch(const char *address, const char *query, const _Atomic bool *cancel, struct sbuf *page,
                 char *err, size_t cap)
{
    char url[1024];
    const char *colon = strrchr(address, ':'), *path = text_ends_with(address, "/metrics") ? ""
                                                       : text_ends_with(address, "/")      ? "metrics"
                                                                                           : "/metrics";
    if (http_url_ok(address) && strchr(address, '?'))
        snprintf(url, sizeof(url), "%s", address);
    else if (http_url_ok(address))
        snprintf(url, sizeof(url), "%s%s%s", address, path, query);
    else if (!strpbrk(address, "[@") && colon != strchr(address, ':')) // IPv6 without brackets
        snprintf(url, sizeof(url), "http://[%.*s]%s%s%s", (int)(colon - address), address, colon, path,
                 query);
    else
        snprintf(url, sizeof(url), "http://%s%s%s%s", colon == address ? "localhost" : "", address, path,
                 query);
    struct http_request q = {.url = url,
                             .response_max = 16u << 20,
                             .connect_ms = 2000,
                             .total_ms = 10000,
                             .cancel = cancel,
                             .proxy = ""};
    int status = http_send(&q, page, err, cap);
    if (status <= 0 || status == 200)
        return SL_MIN(status, 0);
    snprintf(err, cap, "HTTP status %d", status);
    return -EPROTO;
}

// ---- differences --------------------------------------------------------------------------------------------------
// How many values of `stage` were <= upto.
static uint64_t count_upto(const struct scrape_stage *t, uint64_t upto)
{
    uint64_t n = 0;
    for (uint32_t i = 0; i < t->n && t->b[i].upto <= upto; i++)
        n = t->b[i].count;
    return n;
}

static const struct scrape_stage *earlier(const struct scrape *before, const struct scrape_stage *t)
{
    for (uint32_t i = 0; i < before->n; i++)
        if (!strcmp(before->stages[i].api, t->api) && !strcmp(before->stages[i].stage, t->stage))
            return &before->stages[i];
    return NULL;
}

static uint64_t new_upto(const struct scrape *before, const struct scrape_stage *t, uint64_t upto)
{
    const struct scrape_stage *e = earlier(before, t);
    return count_upto(t, upto) - (e ? count_upto(e, upto) : 0);
}

uint64_t scrape_count(const struct scrape *before, const struct scrape *after, uint32_t stage)
{
    SL_ASSERT(stage < after->n);
    return new_upto(before, &after->stages[stage], UINT64_MAX);
}

uint64_t scrape_percentile(const struct scrape *before, const struct scrape *after, uint32_t stage,
                           double percent)
{
    const struct scrape_stage *t = &after->stages[stage];
    double want = (double)scrape_count(before, after, stage) * percent / 100.0;
    for (uint32_t i = 0; i < t->n; i++) {
        uint64_t n = new_upto(before, t, t->b[i].upto);
        if (n && (double)n >= want)
            return t->b[i].upto;
    }
    return 0;
}

void scrape_text(const struct scrape *before, const struct scrape *after, FILE *out)
{
    for (uint32_t i = 0; i < after->n; i++) {
        const struct scrape_stage *t = &after->stages[i];
        uint64_t n = scrape_count(before, after, i);
        if (n)
            fprintf(out, "broker     %s %-8s  p50 %9.1f  p99 %9.1f  p99.9 %9.1f us  (%llu)\n", t->api,
                    t->stage, (double)scrape_percentile(before, after, i, 50) / 1e3,
                    (double)scrape_percentile(before, after, i, 99) / 1e3,
                    (double)scrape_percentile(before, after, i, 99.9) / 1e3, (unsigned long long)n);
    }
}

void scrape_json(const struct scrape *before, const struct scrape *after, struct sbuf *out)
{
    json_open(out, "stages_us", '{');
    for (uint32_t i = 0; i < after->n; i++) {
        const struct scrape_stage *t = &after->stages[i];
        uint64_t n = scrape_count(before, after, i);
        char name[sizeof(t->api) + sizeof(t->stage)];
        if (!n)
            continue;
        snprintf(name, sizeof(name), "%s.%s", t->api, t->stage);
        json_open(out, name, '{');
        json_put_uint(out, "count", n);
        json_put_fixed(out, "p50", (double)scrape_percentile(before, after, i, 50) / 1e3, 1);
        json_put_fixed(out, "p99", (double)scrape_percentile(before, after, i, 99) / 1e3, 1);
        json_put_fixed(out, "p99.9", (double)scrape_percentile(before, after, i, 99.9) / 1e3, 1);
        sbuf_putc(out, '}');
    }
    sbuf_putc(out, '}');
}
