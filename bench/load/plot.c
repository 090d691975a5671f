#include "bench/load/plot.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/must.h"

enum { WIDTH = 440, HEIGHT = 240, LEFT = 48, RIGHT = 414, TOP = 10, BOTTOM = 198, DOT = 3 };
// The same in characters, for a terminal. The ticks and the title of x take the last three lines.
enum { TEXT_WIDTH = 84, TEXT_HEIGHT = 15, TEXT_LEFT = 8, TEXT_RIGHT = 68, TEXT_BOTTOM = TEXT_HEIGHT - 4 };

struct axis {
    enum plot_scale scale;
    double from, to;        // pixels
    double low, high, step; // values; the step is that of a linear scale's ticks
};

struct canvas {
    struct sbuf *out;
    struct axis x, y;
    bool dotted[2][WIDTH / DOT][HEIGHT / DOT]; // by side
    char (*text)[TEXT_WIDTH];                  // the lines for a terminal, or NULL for SVG
};

static bool fits(enum plot_scale scale, double value)
{
    return value >= (scale == PLOT_LOG ? 1e-9 : 0) && value < 1e18;
}

void plot_add(struct plot *p, struct plot_point point)
{
    if (!fits(p->x_scale, point.x) || !fits(p->y_scale, point.y))
        return;
    if (!fits(PLOT_LOG, point.low) || !fits(PLOT_LOG, point.high))
        point.low = point.high = point.y;
    MUST_ROOM(p->points, p->points_n, p->points_cap);
    p->points[p->points_n++] = point;
}

// ---- axes -----------------------------------------------------------------------------------------------------------
// The round numbers 1, 2, 5, 10, 20 and so on have the ranks 0, 1, 2, 3, 4.
static double round_number(int rank)
{
    int decade = (int)floor(rank / 3.0), place = rank - 3 * decade;
    return pow(10, decade) * (place == 2 ? 5 : place + 1);
}

static int rank_at_least(double value)
{
    int rank = 3 * (int)floor(log10(value));
    while (round_number(rank) < value * (1 - 1e-9))
        rank++;
    return rank;
}

// Widens the range of the values to round numbers.
static void axis_round(struct axis *a)
{
    if (a->scale == PLOT_LOG) {
        a->low = round_number(rank_at_least(a->low) - 1);
        a->high = round_number(rank_at_least(a->high));
    } else if (a->scale == PLOT_NINES) {
        a->low = log10(2);
        a->high = 4;
    } else {
        double top = a->high > 1e-9 ? a->high : 5;
        a->step = a->scale == PLOT_ROUNDS ? 1 : round_number(rank_at_least(top / 5));
        a->low = 0;
        a->high = a->step * ceil(top / a->step);
    }
}

static double pixel(const struct axis *a, double value)
{
    double share = a->scale == PLOT_LOG ? log(value / a->low) / log(a->high / a->low)
                                        : (value - a->low) / (a->high - a->low);
    return a->from + fmin(fmax(share, 0), 1) * (a->to - a->from);
}

static void put_text(const struct canvas *c, long line, long column, const char *text)
{
    for (; *text && column < TEXT_WIDTH; text++, column++)
        if (column >= 0)
            c->text[line][column] = *text;
}

static void text_tick(const struct canvas *c, const struct axis *a, double at, const char *text)
{
    long place = lround(pixel(a, at)), n = (long)strlen(text);
    if (a == &c->x) {
        put_text(c, TEXT_BOTTOM + 1, place, "+");
        put_text(c, TEXT_BOTTOM + 2, place - n / 2, text);
    } else if (c->text[place][TEXT_LEFT - 3] == ' ') {
        put_text(c, place, TEXT_LEFT - 2 - n, text);
    }
}

// A grid line at one value, and a text at another.
static void tick(const struct canvas *c, const struct axis *a, double line_at, double text_at,
                 const char *text)
{
    if (c->text)
        text_tick(c, a, text_at, text);
    else if (a == &c->x)
        sbuf_printf(c->out, "<path d=\"M%.1f %dV%d\"/><text x=\"%.1f\" y=\"%d\">%s</text>", pixel(a, line_at),
                    TOP, BOTTOM, pixel(a, text_at), BOTTOM + 17, text);
    else
        sbuf_printf(c->out, "<path d=\"M%d %.1fH%d\"/><text class=\"y\" x=\"%d\" y=\"%.1f\">%s</text>", LEFT,
                    pixel(a, line_at), RIGHT, LEFT - 6, pixel(a, text_at) + 4, text);
}

static void number_tick(const struct canvas *c, const struct axis *a, double value)
{
    char text[32];
    bool millions = value >= 1e6, thousands = value >= 1e3 && a->high >= 1e4;
    snprintf(text, sizeof(text), "%g%s",
             value / (millions    ? 1e6
                      : thousands ? 1e3
                                  : 1),
             millions    ? "M"
             : thousands ? "k"
                         : "");
    tick(c, a, value, value, text);
}

static void draw_axis(const struct canvas *c, const struct axis *a)
{
    static const char *const PERCENTILES[] = {"p50", "p90", "p99", "p99.9", "p99.99"};
    char text[16];
    switch (a->scale) {
    case PLOT_LINEAR:
        for (int i = 0; i <= lround(a->high / a->step); i++)
            number_tick(c, a, i * a->step);
        break;
    case PLOT_LOG:
        for (int first = rank_at_least(a->low), last = rank_at_least(a->high), rank = first; rank <= last;
             rank++)
            if (last - first <= 9 || rank % 3 == 0)
                number_tick(c, a, round_number(rank));
        break;
    case PLOT_NINES:
        for (int i = 0; i < (int)SL_ARRAY_LEN(PERCENTILES); i++)
            tick(c, a, i, i, PERCENTILES[i]);
        break;
    case PLOT_ROUNDS:
        for (int i = 0, rounds = (int)a->high; i < rounds; i += (rounds + 11) / 12) {
            snprintf(text, sizeof(text), "%d", i + 1);
            tick(c, a, i, i + 0.5, text);
        }
        break;
    }
}

// ---- values ---------------------------------------------------------------------------------------------------------
static void vertex(const struct canvas *c, double x, double y)
{
    sbuf_printf(c->out, "%.1f,%.1f ", pixel(&c->x, x), pixel(&c->y, y));
}

static void draw_band(const struct canvas *c, const struct plot_point *p, uint32_t n)
{
    bool wide = false;
    for (uint32_t i = 0; i < n; i++)
        wide |= p[i].high > p[i].low;
    if (!wide)
        return;
    sbuf_puts(c->out, "<polygon points=\"");
    for (uint32_t i = 0; i < n; i++)
        vertex(c, p[i].x, p[i].high);
    for (uint32_t i = n; i--;)
        vertex(c, p[i].x, p[i].low);
    sbuf_puts(c->out, "\"/>");
}

// Of the points in one column of pixels it keeps the extremes, so that no spike is lost.
static void draw_line(const struct canvas *c, const struct plot_point *p, uint32_t n)
{
    sbuf_puts(c->out, "<polyline points=\"");
    for (uint32_t i = 0; i < n;) {
        uint32_t lowest = i, highest = i;
        for (int column = (int)pixel(&c->x, p[i].x); i < n && (int)pixel(&c->x, p[i].x) == column; i++) {
            lowest = p[i].y < p[lowest].y ? i : lowest;
            highest = p[i].y > p[highest].y ? i : highest;
        }
        uint32_t first = SL_MIN(lowest, highest), last = SL_MAX(lowest, highest);
        vertex(c, p[first].x, p[first].y);
        if (last > first)
            vertex(c, p[last].x, p[last].y);
    }
    sbuf_puts(c->out, "\"/>");
}

static void draw_dot(struct canvas *c, const struct plot_point *p)
{
    double x = pixel(&c->x, p->x), y = pixel(&c->y, p->y);
    bool *dotted = &c->dotted[p->side][(int)x / DOT][(int)y / DOT];
    const char *class = p->hollow ? "mark hollow" : "mark";
    if (*dotted && !p->hollow)
        return;
    if (p->side)
        sbuf_printf(c->out, "<path class=\"%s\" d=\"M%.1f %.1fl4 7h-8z\"/>", class, x, y - 4.5);
    else
        sbuf_printf(c->out, "<circle class=\"%s\" cx=\"%.1f\" cy=\"%.1f\" r=\"%d\"/>", class, x, y, DOT);
    *dotted = true;
}

static void draw_values(struct canvas *c, const struct plot *p)
{
    for (uint32_t start = 0, n; start < p->points_n; start += n) {
        const struct plot_point *line = &p->points[start];
        for (n = 1; start + n < p->points_n && line[n].side == line->side && line[n].line == line->line;)
            n++;
        sbuf_printf(c->out, "<g class=\"%c%s\">", 'a' + line->side, p->marks == PLOT_DOTS ? " cloud" : "");
        if (p->marks != PLOT_DOTS && n > 1) {
            draw_band(c, line, n);
            draw_line(c, line, n);
        }
        for (uint32_t i = 0; i < n; i++)
            if (p->marks != PLOT_LINES || n == 1 || line[i].hollow)
                draw_dot(c, &line[i]);
        sbuf_puts(c->out, "</g>\n");
    }
}

// Each side's letter stands beside its rightmost point. Two that would overlap move apart.
static void draw_letters(const struct canvas *c, const struct plot *p)
{
    enum { LINE = 13 };
    double x[2] = {0}, y[2] = {0};
    for (const struct plot_point *at = p->points; at < p->points + p->points_n; at++) {
        if (pixel(&c->x, at->x) < x[at->side])
            continue;
        x[at->side] = pixel(&c->x, at->x);
        y[at->side] = pixel(&c->y, at->y);
    }
    double shift =
        fabs(x[0] - x[1]) < LINE ? copysign(fmax(LINE - fabs(y[1] - y[0]), 0) / 2, y[1] - y[0]) : 0;
    for (int side = 0; side < 2; side++)
        if (x[side] > 0)
            sbuf_printf(c->out, "<text class=\"letter %c\" x=\"%.1f\" y=\"%.1f\">%c</text>", 'a' + side,
                        x[side] + 12, y[side] + 4 + (side ? shift : -shift), 'A' + side);
}

// Of events that are too close for a number each, the first has one.
static void draw_events(const struct canvas *c, const struct plot *p)
{
    double free_from = 0;
    for (uint32_t i = 0; i < p->events_n; i++) {
        const struct plot_event *e = &p->events[i];
        double x = pixel(&c->x, e->x);
        sbuf_printf(c->out, "<g class=\"event\"><path d=\"M%.1f %dV%d\"/>", x, TOP, BOTTOM);
        if (x >= free_from) {
            sbuf_printf(c->out, "<text x=\"%.1f\" y=\"%d\">%u</text>", x, TOP - 3, e->number);
            free_from = x + (e->number < 9 ? 8 : 15);
        }
        sbuf_puts(c->out, "</g>\n");
    }
}

// A vertical line from each side's result down to the axis.
static void draw_results(const struct canvas *c, const struct plot *p)
{
    for (const struct plot_point *at = p->points; at < p->points + p->points_n; at++)
        if (at->result)
            sbuf_printf(c->out, "<path class=\"drop %c\" d=\"M%.1f %.1fV%d\"/>", 'a' + at->side,
                        pixel(&c->x, at->x), pixel(&c->y, at->y), BOTTOM);
}

static void fit_axes(struct canvas *c, const struct plot *p)
{
    SL_ASSERT(p->points_n);
    c->x.low = INFINITY;
    c->y.low = p->bound > 0 ? p->bound : INFINITY;
    c->y.high = p->bound;
    for (uint32_t i = 0; i < p->points_n; i++) {
        c->x.low = fmin(c->x.low, p->points[i].x);
        c->x.high = fmax(c->x.high, p->points[i].x);
        c->y.low = fmin(c->y.low, p->points[i].low);
        c->y.high = fmax(c->y.high, p->points[i].high);
    }
    if (p->events_n)
        c->x.high = fmax(c->x.high, p->events[p->events_n - 1].x);
    c->y.high *= 1.03; // keeps a level line off the frame
    axis_round(&c->x);
    axis_round(&c->y);
}

void plot_finish(struct plot *p, struct sbuf *out)
{
    struct canvas c = {out, {p->x_scale, LEFT, RIGHT}, {p->y_scale, BOTTOM, TOP}};
    fit_axes(&c, p);
    sbuf_printf(out,
                "<svg viewBox=\"0 0 %d %d\" role=\"img\" aria-label=\"%s\"><path d=\"M%d %dH%dV%dH%dZ\"/>",
                WIDTH, HEIGHT, p->title, LEFT, TOP, RIGHT, BOTTOM, LEFT);
    draw_axis(&c, &c.x);
    draw_axis(&c, &c.y);
    sbuf_printf(out, "<text x=\"%d\" y=\"%d\">%s</text>\n", (LEFT + RIGHT) / 2, HEIGHT - 5, p->x_title);
    // The label is below the line's right end, where points are rare: the highest rates fail.
    if (p->bound > 0)
        sbuf_printf(
            out,
            "<g class=\"bound\"><path d=\"M%d %.1fH%d\"/><text x=\"%d\" y=\"%.1f\">bound: %g</text></g>\n",
            LEFT, pixel(&c.y, p->bound), RIGHT, RIGHT - 5, pixel(&c.y, p->bound) + 14, p->bound);
    draw_events(&c, p);
    draw_results(&c, p);
    draw_values(&c, p);
    if (p->lettered)
        draw_letters(&c, p);
    sbuf_puts(out, "</svg>\n");
    free(p->points);
}

// ---- for a terminal -------------------------------------------------------------------------------------------------
// Rounding to a line must not move a point to the other side of the bound, or onto it from above.
static void put_point(const struct canvas *c, const struct plot *p, const struct plot_point *at)
{
    long line = lround(pixel(&c->y, at->y));
    if (p->bound > 0 && at->y > p->bound)
        line = SL_MAX(SL_MIN(line, lround(pixel(&c->y, p->bound)) - 1), 0);
    char *cell = &c->text[line][lround(pixel(&c->x, at->x))];
    const char *own = !p->lettered ? "*o" : at->side ? "Bb" : "Aa", *other = at->side ? "Aa#" : "Bb#";
    if (strchr(other, *cell))
        *cell = '#';
    else if (*cell != own[0])
        *cell = own[at->hollow];
}

void plot_finish_text(struct plot *p, struct sbuf *out)
{
    char text[TEXT_HEIGHT][TEXT_WIDTH], bound[32];
    struct canvas c = {out, {p->x_scale, TEXT_LEFT, TEXT_RIGHT}, {p->y_scale, TEXT_BOTTOM, 0}, .text = text};
    fit_axes(&c, p);
    memset(text, ' ', sizeof(text));
    memset(&text[TEXT_BOTTOM + 1][TEXT_LEFT], '-', TEXT_RIGHT - TEXT_LEFT + 1);
    for (int line = 0; line <= TEXT_BOTTOM; line++)
        text[line][TEXT_LEFT - 1] = '|';
    draw_axis(&c, &c.x);
    draw_axis(&c, &c.y);
    put_text(&c, TEXT_BOTTOM + 3, (TEXT_LEFT + TEXT_RIGHT - (long)strlen(p->x_title)) / 2, p->x_title);
    if (p->bound > 0) {
        long line = lround(pixel(&c.y, p->bound));
        memset(&text[line][TEXT_LEFT], '.', TEXT_RIGHT - TEXT_LEFT + 1);
        snprintf(bound, sizeof(bound), "bound: %g", p->bound);
        put_text(&c, line, TEXT_RIGHT + 2, bound);
    }
    for (uint32_t i = 0; i < p->points_n; i++)
        put_point(&c, p, &p->points[i]);
    sbuf_printf(out, "%s\n", p->title);
    for (int line = 0; line < TEXT_HEIGHT; line++) {
        int n = TEXT_WIDTH;
        while (n && text[line][n - 1] == ' ')
            n--;
        sbuf_printf(out, "%.*s\n", n, text[line]);
    }
    free(p->points);
}
