// Any bytes as a client's metrics: each series is one line under our prefix, the store keeps its limit, and expiry leaves nothing.
#include "net/telemetry/pushed.h"

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

enum { LIMIT = 4096, SERIES_BYTES_MAX = 20000 };

static void take(void *arg, const struct otlp_point *point)
{
    struct pushed_store *s = arg;
    pushed_put(s, s->clients, point);
    SL_ASSERT(s->bytes < LIMIT + SERIES_BYTES_MAX);
}

static void count(void *arg)
{
    ++*(size_t *)arg;
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
    struct pushed_store s = {.limit = LIMIT};
    struct sbuf page;
    size_t printed = 0, lines = 0;
    sbuf_init(&page);
    pushed_client(&s, &(struct sl_uuid){{1}}, "a\"\n", "b");
    int alone = otlp_read(p, n, NULL, NULL), taken = otlp_read(p, n, take, &s);
    pushed_print(&s, &page, count, &printed);
    SL_ASSERT(alone == taken && strlen(page.data) == page.len);
    for (const char *line = page.data; *line; line = strchr(line, '\n') + 1) {
        lines += *line != '#';
        SL_ASSERT(*line == '#' || lines == 1 || !strncmp(line, "kafka_client_", 13));
    }
    SL_ASSERT(lines == printed + 1);
    pushed_expire(&s, UINT64_MAX);
    SL_ASSERT(!s.bytes && !s.clients && !s.families);
    sbuf_free(&page);
    return 0;
}
