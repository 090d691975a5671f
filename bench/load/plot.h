// Draws the values of one or two sides as inline SVG or as text, with axes that fit them. The page's style sheet has the colors and dashes.
// So that color is not needed, side A has circles, B has triangles, and each can have its letter. One thread; no I/O.
#ifndef SLUICE_BENCH_LOAD_PLOT_H
#define SLUICE_BENCH_LOAD_PLOT_H

#include "engine/base/sbuf.h"

enum plot_scale {
    PLOT_LINEAR, // from 0
    PLOT_LOG,
    PLOT_NINES,  // percentiles from p50 to p99.99: 1 is p90, 2 is p99
    PLOT_ROUNDS, // round n lies between n - 1 and n
};

struct plot_point {
    uint32_t side, line; // consecutive points that agree in both are joined
    double x, y;
    double low, high; // a band around y, or zeros
    bool hollow;
    bool result; // a line joins it to the x axis
};

// A vertical line with a number.
struct plot_event {
    double x;
    uint32_t number;
};

// Texts are not escaped. The points begin as zeros.
struct plot {
    const char *title, *x_title;
    enum plot_scale x_scale, y_scale;
    enum { PLOT_LINES, PLOT_DOTS, PLOT_BOTH } marks;
    double bound; // a horizontal line, or 0
    bool lettered;
    const struct plot_event *events; // by x
    uint32_t events_n;
    struct plot_point *points;
    uint32_t points_n, points_cap;
};

// Ignores a point that the scales cannot show.
void plot_add(struct plot *p, struct plot_point point);
// Appends the <svg> of a plot that has points, and frees them. A line gets at most two points for each pixel of its width.
void plot_finish(struct plot *p, struct sbuf *out);
// The same for a terminal, with only the points and the bound. A lettered plot has A and B, a and b for hollow points, and # for both
// sides. Any other has * and o.
void plot_finish_text(struct plot *p, struct sbuf *out);

#endif
