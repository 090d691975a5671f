#include "tools/console/series.h"

#include <math.h>
#include <stdlib.h>

#include "engine/base/json_write.h"

void series_init(struct series *s, enum series_span span, uint32_t step, uint32_t columns)
{
    *s = (struct series){.step = step, .rows = (span == SPAN_DAY ? 86400 : 900) / step, .columns = columns};
    s->v = malloc(sizeof(float) * s->rows * columns);
    SL_ASSERT(s->v);
    for (uint32_t i = 0; i < s->rows * columns; i++)
        s->v[i] = NAN;
}

void series_free(struct series *s)
{
    free(s->v);
}

static float *row_of(const struct series *s, uint64_t number)
{
    return s->v + number % s->rows * s->columns;
}

void series_put(struct series *s, uint64_t now, const float *row)
{
    uint64_t number = now / s->step;
    for (uint64_t i = 0; i < SL_MIN(number - s->last, (uint64_t)s->rows); i++)
        for (uint32_t c = 0; c < s->columns; c++)
            row_of(s, number - i)[c] = NAN;
    s->taken = number == s->last ? s->taken + 1 : 1;
    s->last = number;
    float *to = row_of(s, number);
    for (uint32_t c = 0; c < s->columns; c++)
        if (!isnan(row[c]))
            to[c] = isnan(to[c]) ? row[c] : to[c] + (row[c] - to[c]) / (float)s->taken;
}

void series_print(const struct series *s, uint64_t now, const char *const *names, struct sbuf *out)
{
    uint64_t number = now / s->step;
    sbuf_printf(out, "{\"step\":%u", s->step);
    for (uint32_t c = 0; c < s->columns; c++) {
        json_open(out, names[c], '[');
        for (uint32_t ago = s->rows; ago--;)
            json_put_real(out, NULL,
                          ago <= number && number - ago <= s->last ? row_of(s, number - ago)[c] : NAN, 7);
        sbuf_putc(out, ']');
    }
    sbuf_putc(out, '}');
}
