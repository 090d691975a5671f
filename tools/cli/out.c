
#include "tools/cli/out.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <poll.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "engine/base/json_write.h"
#include "engine/base/must.h"
#include "engine/base/text.h"

// ---- standard output ------------------------------------------------------------------------------------------------
static int failure;

int out_error(void)
{
    return failure ? failure : ferror(stdout) ? EIO : 0;
}

static void flush(FILE *to)
{
    if (fflush(to) && to == stdout && !failure)
        failure = errno;
}

bool out_write(struct sbuf *text)
{
    if (!out_error() && text->len && fwrite(text->data, 1, text->len, stdout) != text->len)
        failure = errno;
    sbuf_reset(text);
    flush(stdout);
    return !out_error();
}

void out_probe(void)
{
    struct pollfd p = {.fd = STDOUT_FILENO};
    if (!failure && poll(&p, 1, 0) == 1 && (p.revents & POLLERR))
        failure = EPIPE;
}

void out_check_at_exit(void)
{
    flush(stdout);
    if (!out_error())
        return;
    if (failure != EPIPE) // `| head` is no reason to complain
        fprintf(stderr, "sluice: cannot write to standard output%s%s\n", failure ? ": " : "",
                failure ? strerror(failure) : "");
    _exit(1);
}

// ---- rows -----------------------------------------------------------------------------------------------------------
void out_begin(struct out *o, const char *columns)
{
    o->columns_n = o->at = 0;
    o->cells_n = 0;
    sbuf_reset(&o->line);
    sbuf_reset(&o->cells);
    for (const char *p = columns; *p;) {
        size_t n = strcspn(p, " ");
        bool number = *p == '#';
        SL_ASSERT(o->columns_n < OUT_COLUMNS && n < sizeof(o->columns[0].name));
        snprintf(o->columns[o->columns_n].name, sizeof(o->columns[0].name), "%.*s", (int)(n - number),
                 p + number);
        o->columns[o->columns_n].number = number;
        o->columns[o->columns_n++].width = (uint32_t)(n - number);
        p += n + (p[n] == ' ');
    }
}

// ---- cells --------------------------------------------------------------------------------------------------------
static void cell(struct out *o, const void *p, size_t n)
{
    uint32_t width;
    MUST_ROOM(o->widths, o->cells_n, o->cells_cap);
    text_show(&o->cells, p, n, &width);
    sbuf_putc(&o->cells, 0);
    o->widths[o->cells_n++] = width;
    o->columns[o->at].width = SL_MAX(o->columns[o->at].width, width);
}

// One value: as JSON, and as text that is made safe here.
static void put(struct out *o, const char *json, const void *text, size_t n)
{
    SL_ASSERT(o->at < o->columns_n);
    if (o->form == OUT_TABLE) {
        cell(o, text, n);
    } else if (o->form == OUT_TABS) {
        if (o->at)
            sbuf_putc(&o->line, '\t');
        text_show(&o->line, text, n, NULL);
    } else {
        sbuf_printf(&o->line, "%c\"%s\":", o->at ? ',' : '{', o->columns[o->at].name);
        if (json)
            sbuf_puts(&o->line, json);
        else
            text_json(&o->line, text, n);
    }
    if (++o->at < o->columns_n)
        return;
    o->at = 0;
    if (o->form == OUT_TABLE)
        return;
    sbuf_puts(&o->line, o->form == OUT_JSON ? "}\n" : "\n");
    fwrite(o->line.data, 1, o->line.len, o->to);
    sbuf_reset(&o->line);
}

void out_text(struct out *o, const char *s)
{
    put(o, s ? NULL : "null", s ? s : "-", s ? strlen(s) : 1);
}

void out_bytes(struct out *o, const void *p, int32_t n)
{
    put(o, n < 0 ? "null" : NULL, n < 0 ? "-" : p, n < 0 ? 1 : (size_t)n);
}

void out_int(struct out *o, int64_t v)
{
    char text[32];
    int n = snprintf(text, sizeof(text), "%" PRId64, v);
    put(o, text, text, (size_t)n);
}

void out_known(struct out *o, int64_t v, void (*print)(struct out *o, int64_t v))
{
    if (v < 0)
        out_text(o, NULL);
    else
        print(o, v);
}

void out_double(struct out *o, double v)
{
    char text[32];
    int n = snprintf(text, sizeof(text), "%.15g", v);
    put(o, isfinite(v) ? text : "null", text, (size_t)n);
}

void out_bool(struct out *o, bool v)
{
    put(o, v ? "true" : "false", v ? "yes" : "no", v ? 3 : 2);
}

void out_ints(struct out *o, const int32_t *v, int32_t n)
{
    struct sbuf b;
    sbuf_init(&b);
    json_put_ints(&b, NULL, v, n);
    put(o, sbuf_cstr(&b), n > 0 ? b.data + 1 : "-", n > 0 ? b.len - 2 : 1);
    sbuf_free(&b);
}

const char *out_size_text(int64_t bytes, char text[OUT_SIZE_MAX])
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB"};
    double v = (double)bytes;
    uint32_t unit = 0;
    for (; v >= 1024 && unit + 1 < SL_ARRAY_LEN(units); unit++)
        v /= 1024;
    snprintf(text, OUT_SIZE_MAX, unit ? "%.1f %s" : "%.0f %s", v, units[unit]);
    return text;
}

void out_size(struct out *o, int64_t bytes)
{
    char json[32], text[OUT_SIZE_MAX];
    snprintf(json, sizeof(json), "%" PRId64, bytes);
    const char *shown = o->form == OUT_TABLE ? out_size_text(bytes, text) : json;
    put(o, json, shown, strlen(shown));
}

void out_time(struct out *o, int64_t ms)
{
    char json[32], text[48];
    time_t s = (time_t)(ms / 1000);
    struct tm tm;
    snprintf(json, sizeof(json), "%" PRId64, ms);
    if (ms < 0) {
        put(o, "null", "-", 1);
        return;
    }
    if (o->form != OUT_TABLE || !localtime_r(&s, &tm))
        snprintf(text, sizeof(text), "%s", json);
    else
        strftime(text, sizeof(text), "%Y-%m-%d %H:%M:%S", &tm);
    put(o, json, text, strlen(text));
}

// ---- the table ----------------------------------------------------------------------------------------------------
static void print_cell(const struct out *o, uint32_t column, const char *text, uint32_t width)
{
    uint32_t pad = o->columns[column].width - width;
    bool last = column + 1 == o->columns_n;
    if (o->columns[column].number)
        fprintf(o->to, "%*s%s%s", (int)pad, "", text, last ? "\n" : "  ");
    else
        fprintf(o->to, "%s%*s%s", text, last ? 0 : (int)pad, "", last ? "\n" : "  ");
}

void out_end(struct out *o)
{
    const char *text = sbuf_cstr(&o->cells);
    SL_ASSERT(o->at == 0);
    for (uint32_t i = 0; o->form == OUT_TABLE && o->cells_n && i < o->columns_n; i++) {
        char heading[32] = "";
        for (size_t k = 0; o->columns[i].name[k]; k++)
            heading[k] =
                o->columns[i].name[k] == '_' ? ' ' : (char)toupper((unsigned char)o->columns[i].name[k]);
        print_cell(o, i, heading, (uint32_t)strlen(heading));
    }
    for (size_t i = 0; i < o->cells_n; i++, text += strlen(text) + 1)
        print_cell(o, (uint32_t)(i % o->columns_n), text, o->widths[i]);
    o->cells_n = 0;
    sbuf_free(&o->cells);
    sbuf_free(&o->line);
    free(o->widths);
    o->widths = NULL;
    o->cells_cap = 0;
    flush(o->to);
}

void out_say(struct out *o, const char *fmt, ...)
{
    va_list ap;
    if (o->form != OUT_TABLE)
        return;
    va_start(ap, fmt);
    vfprintf(o->to, fmt, ap);
    va_end(ap);
}
