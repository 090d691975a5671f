// Any bytes as a page of metrics, or as two with a form feed between them: the cost is unknown, or its figures are plausible and survive
// their JSON. The bytes are also a list of brokers.
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "bench/load/cost/reading.h"
#include "bench/load/cost/sources.h"
#include "bench/load/scrape.h"
#include "engine/base/json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static char err[256];

static void read_pages(const char *first, const char *second)
{
    static struct scrape before, after;
    struct reading_pair pair = {"broker", reading_of_page(first), reading_of_page(second)};
    struct cost cost = {0};
    struct sbuf text = {0};
    struct arena arena;
    reading_cost(&pair, 1, 1, 5, 5, &cost);
    cost_divide(&cost, (struct cost_work){5, 1000, 1e6});
    for (int figure = 0; figure < COST_FIGURES; figure++)
        SL_ASSERT(!cost.has[figure] || (isfinite(cost.figures[figure]) && cost.figures[figure] >= 0));
    cost_json(&cost, NULL, &text);
    arena_init(&arena, 0);
    SL_ASSERT(cost_read_json(json_parse(text.data, text.len, &arena, err, sizeof(err))).state == cost.state);
    arena_free(&arena);
    scrape_parse(first, &before);
    scrape_parse(second, &after);
    scrape_json(&before, &after, &text);
    sbuf_free(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup(size ? (const char *)data : "", size), *cut = strchr(text, '\f');
    (void)sources_check(text, size % 2, err, sizeof(err));
    if (cut)
        *cut = 0;
    read_pages(text, cut ? cut + 1 : text);
    free(text);
    return 0;
}
