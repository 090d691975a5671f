#include "bench/load/compare/page.h"

#include <math.h>
#include <string.h>

#include "bench/load/compare/front.h"
#include "engine/base/text.h"

// The first page has room for so many bytes of warnings, and each costs its margins too.
enum { WARNINGS_ROOM = 800, WARNING_SPACING = 100 };

static const char HEAD[] =
    "<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\"/>\n"
    "<meta http-equiv=\"Content-Security-Policy\"\n"
    " content=\"default-src 'none'; style-src 'unsafe-inline'\"/>\n"
    "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\"/>\n<style>\n"
    ":root{color-scheme:light dark;--a:#0b63bd;--b:#b5430b;--dim:#59636e;--line:#8884;--warn:#fff3c9}\n"
    "@media(prefers-color-scheme:dark){:root{--a:#6cb2ff;--b:#ffa35c;--dim:#a4adb8;--warn:#40340d}}\n"
    "body{font:15px/1.45 system-ui,sans-serif;max-width:1200px;margin:1em auto;padding:0 1em}\n"
    "h1,h2,p,dd,pre,.facts td,td[colspan]{overflow-wrap:anywhere}\n"
    "h1{font-size:1.45em;line-height:1.25;margin:0 0 .4em}h1 span{display:inline-block;margin-right:1em}\n"
    "h2{margin:1.8em 0 .3em}p{margin:.4em 0}figcaption{font-size:.9em}\n"
    ".a{color:var(--a)}.b{color:var(--b)}.dim,dt,figcaption,summary{color:var(--dim)}a{color:inherit}\n"
    "dl{display:grid;grid-template-columns:auto 1fr;gap:.25em 1.2em}dd{margin:0}\n"
    "code,pre{font:.9em/1.5 ui-monospace,monospace;white-space:pre-wrap}\n"
    ".result{font-weight:600;padding:.45em .9em;background:#8882}\n"
    ".warning{background:var(--warn);box-shadow:inset 4px 0 #d9a400;padding:.45em .9em}\n"
    ".outage{font-weight:700;white-space:pre-line;box-shadow:inset 4px 0 #d1242f;background:#d1242f22}\n"
    ".commands tbody th,.commands td:nth-child(n+3){white-space:nowrap}\n"
    "mark{background:var(--warn);color:CanvasText;padding:0 .3em;display:inline-block}\n"
    "table{border-collapse:collapse;width:100%;margin:.8em 0;font-variant-numeric:tabular-nums}\n"
    "tr{border-bottom:1px solid var(--line)}tbody th{font-weight:400}.facts{table-layout:fixed}\n"
    "td,th{text-align:left;vertical-align:top;padding:.3em .8em .3em 0}td.a,td.b{font-weight:700}\n"
    "td span{display:inline-block}td abbr{text-decoration:none;font-weight:700}\n"
    ".plots{display:grid;grid-template-columns:repeat(3,1fr);gap:1.4em 1.6em;margin:1em 0}\n"
    ".glance td,.glance th{padding:.15em .8em .15em 0;white-space:nowrap}.glance{margin:.4em 0}\n"
    ".commands{font-size:.88em}.wide{overflow-x:auto}figure{margin:0;break-inside:avoid}\n"
    "h3{font-size:.92em;margin:0 0 .2em;display:flex;justify-content:space-between;gap:.5em}\n"
    "h3 span{white-space:nowrap}.key:before{content:'';display:inline-block;width:1.3em;margin:.3em}\n"
    ".key.a:before{border-top:2px solid}.key.b:before{border-top:2px dashed}\n"
    "svg{display:block;overflow:visible;font-size:13px}text{fill:var(--dim);text-anchor:middle}\n"
    ".y{text-anchor:end}path{fill:none;stroke:var(--line)}\n"
    ".bound path{stroke:CanvasText}.bound text{text-anchor:end;fill:CanvasText}\n"
    ".event path{stroke:CanvasText;stroke-dasharray:2 3}.event text{fill:CanvasText;font-weight:700}\n"
    "polyline{fill:none;stroke:currentColor;stroke-width:1.8;stroke-linejoin:round}\n"
    ".b polyline,.b polygon{stroke-dasharray:6 4}.letter{fill:currentColor;font-weight:700}\n"
    "polygon{fill:currentColor;fill-opacity:.1;stroke:currentColor;stroke-width:.4}\n"
    ".mark{fill:currentColor;stroke:currentColor}.hollow{fill:Canvas}.cloud .mark{opacity:.5}\n"
    ".b.cloud .mark{fill:none;opacity:1}@media(max-width:1000px){.plots{grid-template-columns:1fr 1fr}}\n"
    "@media screen and (max-width:720px){h1{font-size:1.35em}svg{font-size:14px}\n"
    ".plots,dl{grid-template-columns:1fr}dd{margin-bottom:.3em}\n"
    ".pair tr{display:grid;grid-template-columns:1fr 1fr;padding:.3em 0}\n"
    ".pair th,.pair td:not(.warning){padding:0 .4em 0 0}.pair tbody th{font-weight:600}\n"
    ".pair tr>:first-child{grid-column:1/3}.pair thead th:nth-child(n+4){display:none}\n"
    ".pair td:nth-child(4):not(:empty):before{content:'B/A '}}\n"
    "</style>\n";

// In print, the first section fits one sheet of A4 or Letter.
static const char FIRST_PAGE[] =
    "<style>\n"
    ".first .result{font-size:1.2em;line-height:1.35}.first h2{font-size:1.05em;margin:.7em 0 .2em}\n"
    ".first td,.first th{padding:.15em .8em .15em 0}.first table{margin:.5em 0}dl{margin:.4em 0}\n"
    ".columns{display:grid;grid-template-columns:1fr 1fr;gap:0 2em}.columns>div{min-width:0}\n"
    ".columns .facts{table-layout:auto}.columns tbody th{white-space:nowrap}\n"
    ".origin{font-size:.85em;margin-top:1em}.rest{margin-top:3em;border-top:2px solid var(--line)}\n"
    ".lead{display:grid;grid-template-columns:3fr 2fr;gap:2em;margin:1em 0}.lead svg{font-size:10.5px}\n"
    ".part,.typical{font-weight:700}.first td.part{padding-top:.7em}.first .note{color:var(--dim)}\n"
    ".steps td,.steps th{text-align:right;padding:.1em .8em .1em 0}\n"
    ".steps tr>:first-child,.steps tr>:last-child{text-align:left}\n"
    "h1 small{font-size:.7em;font-weight:400}\n"
    ".drop{stroke:currentColor;stroke-dasharray:1 2}.lead polyline{stroke-width:1.2}\n"
    "@media screen and (max-width:720px){.columns,.lead{display:block}.lead svg{font-size:14px}}\n"
    "@page{margin:12mm}@media print{body{font:11px/1.3 Arial,Helvetica,sans-serif;margin:0;padding:0}\n"
    ".first{font-size:var(--print)}.first svg{max-height:calc(11*var(--print))}p{margin:.3em 0}\n"
    ".first .lead svg{max-height:calc(21*var(--print))}\n"
    "*{print-color-adjust:exact;-webkit-print-color-adjust:exact}a{text-decoration:none}\n"
    ".rest{break-before:page;margin:0;border:0}tr{break-inside:avoid}h2{break-after:avoid}\n"
    ".plots{grid-template-columns:repeat(3,1fr);margin:.6em 0}.plots svg{font-size:17px}\n"
    ".wide{overflow:visible}dl{gap:.1em 1em}}\n"
    "</style>\n";

static const char TERMS[] =
    "<h2>How to read this</h2>\n<dl>\n"
    "<dt>Latency</dt><dd>From when a record was due until its acknowledgement, so a stall counts for every "
    "record that it delays. "
    "Without a set rate it counts from the request. Percentiles are at most 1.6 % too high.</dd>\n"
    "<dt>End-to-end</dt><dd>From when a record was due until a consumer had it.</dd>\n"
    "<dt>Product</dt><dd>What one broker revealed. A Kafka release is inferred from its highest "
    "metadata.version. "
    "A label is the tester's own statement. The generator cannot see the brokers' hardware.</dd>\n";

static void escape(struct sbuf *out, const char *text, size_t n)
{
    struct sbuf shown = {0};
    text_show(&shown, text, n, NULL);
    for (const char *p = sbuf_cstr(&shown); *p; p++) {
        if (strchr("&<>\"'", *p))
            sbuf_printf(out, "&#%d;", *p);
        else
            sbuf_putc(out, *p);
    }
    sbuf_free(&shown);
}

void page_element(struct sbuf *out, const char *open, const char *text, const char *close)
{
    sbuf_puts(out, open);
    escape(out, text, strlen(text));
    sbuf_puts(out, close);
}

void page_block(struct sbuf *out, const char *open, const char *text, const char *close)
{
    sbuf_puts(out, *text ? open : "");
    while (*text) {
        size_t n = strcspn(text, "\n");
        escape(out, text, n);
        text += n + (text[n] == '\n');
        sbuf_puts(out, *text ? "\n" : close);
    }
}

// ---- rows -----------------------------------------------------------------------------------------------------------
static const char *name_of(const struct compare_target *t)
{
    return t->label ? t->label : t->product[0] ? t->product : t->address;
}

static const char *class_of(const struct compare_row *row)
{
    static const char *const CLASSES[] = {[COMPARE_SECTION] = "part",
                                          [COMPARE_RESULT] = "result",
                                          [COMPARE_NOTE] = "note",
                                          [COMPARE_WARNING] = "warning"};
    return CLASSES[row->kind];
}

void page_paragraph(void *arg, const struct compare_row *row)
{
    const struct page *p = arg;
    sbuf_printf(p->out, "<p class=\"%s\">", class_of(row));
    page_element(p->out, "", row->cells[0], "</p>\n");
}

static void value_cell(struct sbuf *out, const struct compare_row *row, uint32_t side)
{
    const char *text = row->cells[1 + side];
    size_t prefix = strstr(text, COMPARE_AT_LEAST) == text ? strlen(COMPARE_AT_LEAST) : 0;
    size_t n = row->kind == COMPARE_FIGURE ? prefix + strcspn(text + prefix, " ") : strlen(text);
    sbuf_puts(out, "<td>");
    escape(out, text, n);
    if (text[n])
        page_element(out, " <span class=\"dim\">", text + n + 1, "</span>");
    if (row->flaws[side])
        page_block(out, " <mark><abbr title=\"", row->flaws[side], "\">!</abbr></mark>");
    sbuf_puts(out, "</td>");
}

static void verdict_cells(struct sbuf *out, const struct compare_row *row)
{
    const struct verdict *v = &row->verdict;
    page_element(out, "<td>", row->cells[3], "");
    if (v->low > 0 && v->high < 1000 * v->low) // a wider interval says nothing
        sbuf_printf(out, " <span class=\"dim\">[%.*f, %.2f]</span>", v->low < 0.1 ? 3 : 2, v->low, v->high);
    sbuf_printf(out, "</td><td class=\"%s\">",
                v->kind == VERDICT_A   ? "a"
                : v->kind == VERDICT_B ? "b"
                                       : "dim");
    page_element(out, "", row->cells[4], "</td>");
}

void page_table_row(void *arg, const struct compare_row *row)
{
    const struct page *p = arg;
    if (row->kind > COMPARE_FIGURE) {
        sbuf_printf(p->out, "<tr><td colspan=\"%u\" class=\"%s\">", p->columns, class_of(row));
        page_element(p->out, "", row->cells[0], "</td></tr>\n");
        return;
    }
    page_element(p->out, "<tr><th scope=\"row\">", row->cells[0], "</th>");
    for (uint32_t side = 0; side < compare_sides(p->c); side++)
        value_cell(p->out, row, side);
    if (row->kind == COMPARE_FIGURE && !p->c->alone)
        verdict_cells(p->out, row);
    sbuf_puts(p->out, "</tr>\n");
}

void page_table_begin(struct page *p, bool figures)
{
    p->columns = p->c->alone ? 2 : figures ? COMPARE_CELLS : 3;
    if (p->c->alone) {
        sbuf_puts(p->out, "<table class=\"facts\"><tbody>\n");
        return;
    }
    sbuf_printf(p->out, "<table class=\"pair%s\"><thead><tr><th></th>", figures ? "" : " facts");
    for (uint32_t side = 0; side < 2; side++) {
        sbuf_printf(p->out, "<th class=\"%c\">%c: ", 'a' + side, 'A' + side);
        page_element(p->out, "", front_short_name(p->c, side).text, "</th>");
    }
    sbuf_printf(p->out, "%s</tr></thead><tbody>\n", figures ? "<th>B/A</th><th>Verdict</th>" : "");
}

void page_table_end(struct page *p)
{
    sbuf_puts(p->out, "</tbody></table>\n");
}

void page_definition(void *arg, const struct compare_row *row)
{
    const struct page *p = arg;
    page_element(p->out, "<dt>", row->cells[0], "</dt>");
    page_element(p->out, "<dd>", row->cells[1], "</dd>\n");
}

void page_load_words(struct page *p, const struct compare_load *load)
{
    sbuf_puts(p->out, "<dl>\n");
    front_load_rows(&(struct compare_rows){p->c, page_definition, p}, load);
    sbuf_puts(p->out, "</dl>\n");
}

void page_figure_begin(const struct comparison *c, struct plot *plot, struct sbuf *out)
{
    static const char KEY[] =
        " <span><span class=\"key a\">&#9679; A</span> <span class=\"key b\">&#9650; B</span></span>";
    plot->lettered = !c->alone;
    sbuf_printf(out, "<figure><h3>%s%s</h3>\n", plot->title, c->alone ? "" : KEY);
    plot_finish(plot, out);
    sbuf_puts(out, "<figcaption>");
}

// ---- sections -------------------------------------------------------------------------------------------------------
// A label may go on with the hardware, after a comma.
static void heading_name(const struct compare_target *t, struct sbuf *out)
{
    const char *name = name_of(t);
    size_t n = strcspn(name, ",");
    escape(out, name, n);
    if (name[n])
        page_element(out, "<small>", name + n, "</small>");
}

static void heading(struct page *p)
{
    const struct comparison *c = p->c;
    struct sbuf *out = p->out;
    page_element(out, "<title>", c->title, ": ");
    page_element(out, "", name_of(&c->targets[0]), c->alone ? "" : " and ");
    page_element(out, "", c->alone ? "" : name_of(&c->targets[1]), "</title></head><body>\n");
    sbuf_puts(out, "<section class=\"first\" style=\"--print:");
    p->size_at = out->len;
    sbuf_puts(out, "00.0px\">\n");
    page_element(out, "<p class=\"dim\">", c->title, ", ");
    page_element(out, "", c->date, "</p>\n<h1>");
    for (uint32_t side = 0; side < compare_sides(c); side++) {
        if (!c->alone)
            sbuf_printf(out, "%s<span class=\"%c\">%c: ", side ? " " : "", 'a' + side, 'A' + side);
        heading_name(&c->targets[side], out);
        sbuf_puts(out, c->alone ? "" : "</span>");
    }
    sbuf_puts(out, "</h1>\n");
}

// Without a script, a page cannot measure itself. So its height is estimated from its rows and its text, and a full page gets
// a smaller font in print. The constants lean to the safe side of what Chromium prints on Letter, which is shorter than A4.
static void fit_to_sheet(const struct page *p)
{
    static const double SHEET_PX = 940, FIXED_EM = 22, ROW_EM = 1.65, BYTES_PER_EM = 85;
    static const double LARGEST_PX = 11, SMALLEST_PX = 6;
    double em = FIXED_EM;
    char size[8];
    for (const char *at = sbuf_cstr(p->out) + p->size_at; (at = strchr(at, '<'));) {
        em += strncmp(at, "<tr", 3) == 0 ? ROW_EM : 0;
        at = strchr(strncmp(at, "<svg", 4) == 0 ? strstr(at, "</svg") : at, '>');
        em += (double)strcspn(at + 1, "<") / BYTES_PER_EM;
    }
    snprintf(size, sizeof(size), "%04.1f", fmax(fmin(SHEET_PX / em, LARGEST_PX), SMALLEST_PX));
    memcpy(p->out->data + p->size_at, size,
           4); // NOLINT(bugprone-not-null-terminated-result): it replaces digits within the page
}

static void origin(const struct comparison *c, struct sbuf *out)
{
    sbuf_puts(out, "<dl class=\"origin\">");
    page_block(out, "<dt>Command</dt><dd><code>", sbuf_cstr(&c->command), "</code></dd>\n");
    page_element(out, "<dt>Generator</dt><dd>sluice bench " SLUICE_VERSION " on ", sbuf_cstr(&c->machine),
                 "</dd></dl>\n");
}

void page_begin(struct page *p)
{
    struct sbuf outages = {0};
    sbuf_puts(p->out, HEAD);
    sbuf_puts(p->out, FIRST_PAGE);
    compare_outages(p->c, &outages);
    heading(p);
    page_block(p->out, "<p class=\"warning outage\">", sbuf_cstr(&outages), "</p>\n");
    p->room = WARNINGS_ROOM - SL_MIN(outages.len, (size_t)WARNINGS_ROOM - 1);
    sbuf_free(&outages);
}

void page_warning(void *arg, const struct compare_row *row)
{
    struct page *p = arg;
    size_t needed = strlen(row->cells[0]) + WARNING_SPACING;
    if (row->kind != COMPARE_WARNING || !p->room)
        return;
    if (needed < p->room)
        page_paragraph(p, row);
    else
        sbuf_puts(p->out, "<p class=\"warning\">More warnings follow in the details.</p>\n");
    p->room -= SL_MIN(needed, p->room);
}

void page_begin_details(struct page *p)
{
    compare_result_rows(&(struct compare_rows){p->c, page_warning, p});
    origin(p->c, p->out);
    fit_to_sheet(p);
    sbuf_puts(p->out, "</section>\n<section class=\"rest\">\n<h2>Details</h2>\n");
    compare_result_rows(&(struct compare_rows){p->c, page_paragraph, p});
}

void page_clusters(struct page *p)
{
    sbuf_printf(p->out, "<h2>The cluster%s</h2>\n", p->c->alone ? "" : "s");
    page_table_begin(p, false);
    compare_fact_rows(&(struct compare_rows){p->c, page_table_row, p});
    page_table_end(p);
    page_block(p->out, "<h2>The recording</h2>\n<pre>", sbuf_cstr(&p->c->recording), "</pre>\n");
}

void page_begin_terms(struct page *p)
{
    sbuf_puts(p->out, TERMS);
}

void page_end(struct page *p)
{
    sbuf_puts(p->out, "</dl></section></body></html>\n");
}
