#include "tools/cli/offsets_file.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/client/reset.h"
#include "tools/cli/lines.h"

#define BLANKS     " \t\r"
#define DIGITS     "0123456789"
#define SEPARATORS ",;\t"

// ---- one row --------------------------------------------------------------------------------------------------------------
static void trim_end(char *text, const char *these)
{
    for (size_t n = strlen(text); n && strchr(these, text[n - 1]);)
        text[--n] = 0;
}

static char *unquoted(char *text)
{
    text += strspn(text, BLANKS);
    trim_end(text, BLANKS);
    size_t n = strlen(text);
    if (n < 2 || text[0] != '"' || text[n - 1] != '"')
        return text;
    text[n - 1] = 0;
    char *to = text;
    for (const char *p = text + 1; *p; p++) {
        p += p[0] == '"' && p[1] == '"';
        *to++ = *p;
    }
    *to = 0;
    return text;
}

// Cuts the last field off `*line`, which becomes NULL with the first. A group's name may have any character, so fields count from the end.
static char *last_field(char **line, char separator)
{
    char *start = *line;
    if (!start)
        return NULL;
    trim_end(start, BLANKS);
    char *cut = strrchr(start, separator);
    if (cut)
        *cut = 0;
    else
        *line = NULL;
    return unquoted(cut ? cut + 1 : start);
}

// The one before the offset, for the same reason.
static char separator_of(const char *line)
{
    size_t n = strlen(line);
    char found = ' ';
    while (n && strchr("\" ", line[n - 1]))
        n--;
    while (n && !strchr(SEPARATORS " ", line[n - 1]))
        n--;
    for (; n && strchr(SEPARATORS "\" ", line[n - 1]) && !strchr(",;", found); n--)
        if (strchr(SEPARATORS, line[n - 1]))
            found = line[n - 1];
    return found;
}

// Spreadsheets save 90 as 90.0. But 1.000 may be a thousand, and 1.2E+06 has lost digits.
static bool whole_number(const char *text, int64_t most, int64_t *out)
{
    char *end;
    if (!text)
        return false;
    text += strspn(text, BLANKS);
    if (!isdigit((unsigned char)text[*text == '+']))
        return false;
    errno = 0;
    *out = strtoll(text, &end, 10);
    size_t zeros = *end == '.' ? strspn(++end, "0") : 0;
    return !errno && *out <= most && zeros != 3 && !end[zeros + strspn(end + zeros, BLANKS)];
}

bool offsets_row_read(char *line, struct offsets_row *out)
{
    int64_t partition;
    line += strspn(line, BLANKS);
    trim_end(line, BLANKS ",;");
    char separator = separator_of(line);
    *out = (struct offsets_row){.separator = separator};
    if (!whole_number(last_field(&line, separator), INT64_MAX, &out->offset) ||
        !whole_number(last_field(&line, separator), INT32_MAX, &partition))
        return false;
    out->partition = (int32_t)partition;
    out->topic = last_field(&line, separator);
    out->loose = line && *line != '"' && strchr(line, separator);
    out->group = line ? unquoted(line) : NULL;
    return out->topic && *out->topic && !strpbrk(out->topic, ",\"");
}

// Quotes the same fields as Kafka's tool: long ones, and those with a character up to the comma.
static void put_field(struct sbuf *out, const char *text)
{
    enum { UNQUOTED_MAX = 24 };
    bool quoted = strlen(text) > UNQUOTED_MAX;
    for (const char *p = text; *p; p++)
        quoted |= (unsigned char)*p <= ',';
    sbuf_puts(out, quoted ? "\"" : "");
    for (const char *p = text; *p; p++) {
        sbuf_puts(out, *p == '"' ? "\"" : "");
        sbuf_putc(out, *p);
    }
    sbuf_puts(out, quoted ? "\"," : ",");
}

void offsets_row_write(struct sbuf *out, const struct offsets_row *row)
{
    if (row->group)
        put_field(out, row->group);
    put_field(out, row->topic);
    sbuf_printf(out, "%d,%lld", row->partition, (long long)row->offset);
}

// ---- the file -------------------------------------------------------------------------------------------------------------
// A line that may be the heading of another column. A good heading below it shows that it is a title.
struct suspect {
    size_t line; // 0: none
    const char *column;
    bool needs_blanks; // it is a heading only if blanks separate the columns
};

// A line that may be a mistyped row, unless a good heading is below it.
struct near_row {
    struct near_row *next;
    size_t line;
    const char *topic;
};

struct reading {
    struct cli *c;
    const char *path;
    unsigned flags;
    struct offsets_row *rows;
    uint32_t n, cap;
    size_t doubtful; // the first title that would be a malformed row if blanks separated the columns; 0: none
    struct suspect suspect;
    struct near_row *near_rows;
};

// Whether a field after the first is a number.
static bool has_number(const char *line, const char *separators)
{
    for (const char *p = line; (p = strpbrk(p, separators));) {
        char *end;
        p += 1 + strspn(p + 1, "\" ");
        (void)strtod(p, &end);
        if (end > p && !isalpha((unsigned char)*p) && strchr(separators, end[strspn(end, "\"")]))
            return true;
    }
    return false;
}

// Columns in another order would be misread, so their heading is not taken for one.
static bool is_malformed(const char *line, const char *separators)
{
    const char *offset = strcasestr(line, "offset"), *partition = strcasestr(line, "partition");
    bool swapped = offset && partition && !strcasestr(partition, "offset") &&
                   strcspn(offset, separators) < (size_t)(partition - offset);
    return swapped || has_number(line, separators);
}

// The length of the first n characters without `these` at their end.
static size_t without_last(const char *text, size_t n, const char *these)
{
    while (n && strchr(these, text[n - 1]))
        n--;
    return n;
}

// The topic of a line such as t:0:5, t-0=5 or t | 0 | 5. NULL: it has another shape.
static const char *near_row_topic(struct reading *r, const char *line)
{
    line += strspn(line, BLANKS "\"|");
    size_t end = without_last(line, strlen(line), BLANKS ",;\"|");
    size_t offset = without_last(line, end, DIGITS);
    size_t gap = without_last(line, offset, ":|/=@ ");
    size_t partition = without_last(line, gap, DIGITS);
    if (offset == end || partition == gap || isdigit((unsigned char)*line) ||
        isalpha((unsigned char)line[partition - 1]))
        return NULL;
    if (memchr(line, ' ', offset) && !memchr(line + gap, '|', offset - gap))
        return NULL;
    size_t topic_end = without_last(line, partition, SEPARATORS ":|/=@ \"-._"), topic = topic_end;
    while (topic && (isalnum((unsigned char)line[topic - 1]) || strchr("-._", line[topic - 1])))
        topic--;
    return must_have(arena_strndup(&r->c->arena, line + topic, topic_end - topic));
}

static bool names_offset(const char *column)
{
    static const char *const amounts[] = {"lag", "behind", "delta", "diff", "count"};
    static const char *const synonyms[] = {"committed", "pos",    "current", "target", "new",
                                           "next",      "before", "after",   "start",  "end"};
    for (size_t i = 0; i < SL_ARRAY_LEN(amounts); i++)
        if (strcasestr(column, amounts[i]))
            return false;
    for (size_t i = 0; i < SL_ARRAY_LEN(synonyms); i++)
        if (!strncasecmp(column, synonyms[i], strlen(synonyms[i])) && !strcasestr(column, "time"))
            return true;
    return strcasestr(column, "offset");
}

// If the line is a heading, what it has after the partition's column. Else NULL.
static const char *value_column(struct reading *r, const char *line, const char *separators)
{
    char *rest = must_have(arena_strndup(&r->c->arena, line, strlen(line)));
    trim_end(rest, BLANKS ",;");
    for (const char *before = "", *field; rest; before = *field ? field : before) {
        field = unquoted(strsep(&rest, separators));
        bool is_partition = strcasestr(before, "topic")
                                ? strcasestr(field, "part") != NULL
                                : *separators != ' ' && !strcasecmp(field, "partition");
        if (is_partition && rest)
            return unquoted(rest);
        if (!rest && *before && *separators != ' ' &&
            !strcasecmp(field, "lag")) // however the others are named
            return field;
    }
    return NULL;
}

// `column`: NULL, or the line's value_column.
static bool refuse(struct reading *r, size_t number, const char *column)
{
    if (column)
        return !cli_error(
            r->c,
            "%s: line %zu has the heading '%.60s' after the partition, where the offset must be. "
            "If that column holds offsets, name it offset; if the line is a title, begin it with #",
            r->path, number, column);
    return !cli_error(r->c, "%s: line %zu must be %stopic,partition,offset, with whole numbers from 0 on",
                      r->path, number, r->flags & OFFSETS_GROUPED ? "group," : "");
}

static void update_suspect(struct reading *r, const char *line, size_t number)
{
    const char *column = value_column(r, line, SEPARATORS), *words = value_column(r, line, " ");
    const char *topic = near_row_topic(r, line);
    if ((column || words) && names_offset(column ?: words)) {
        r->suspect = (struct suspect){0};
        r->near_rows = NULL;
    } else if (column) {
        r->suspect = (struct suspect){.line = number, .column = column};
    } else if (topic) {
        struct near_row *row = must_array(&r->c->arena, 1, sizeof(*row));
        *row = (struct near_row){r->near_rows, number, topic};
        r->near_rows = row;
    } else if (words && (!r->suspect.line || r->suspect.needs_blanks)) {
        r->suspect = (struct suspect){.line = number, .column = words, .needs_blanks = true};
    }
}

// Titles such as Time;10:30 or kafka-1:9092 have the same shape, so only the topic of another row shows a mistake. False: reported.
static bool check_near_rows(struct reading *r)
{
    for (const struct near_row *near = r->near_rows; near; near = near->next) {
        bool is_row = !r->n;
        for (uint32_t i = 0; i < r->n && !is_row; i++)
            is_row = strcmp(r->rows[i].topic, near->topic) == 0;
        if (is_row)
            return refuse(r, near->line, NULL);
        cli_warn("%s: line %zu is skipped as a title: if it is a row, write it like the others", r->path,
                 near->line);
    }
    return true;
}

// Reports the suspect line, if it counts among rows with this separator. False: reported.
static bool check_suspect(struct reading *r, char separator)
{
    const struct suspect *s = &r->suspect;
    return !s->line || (s->needs_blanks && separator != ' ') || refuse(r, s->line, s->column);
}

static bool take_title(struct reading *r, const char *line, size_t number)
{
    if (r->n || is_malformed(line, SEPARATORS))
        return refuse(r, number, NULL);
    update_suspect(r, line, number);
    if (!r->doubtful && is_malformed(line, " "))
        r->doubtful = number;
    bool is_near_row = r->near_rows && r->near_rows->line == number;
    if (r->suspect.line != number && !is_near_row && !strcasestr(line, "partition"))
        cli_note(r->c, "%s: line %zu is skipped as a title", r->path, number);
    return true;
}

static bool take_line(struct reading *r, const char *line, size_t number)
{
    struct offsets_row row;
    char first = line[strspn(line, BLANKS ",;\"")];
    bool valid = offsets_row_read(must_have(arena_strndup(&r->c->arena, line, strlen(line))), &row);
    if (!first || (first == '#' &&
                   !(valid && *line == '"' && line[1] == '#'))) // a group such as #a is exported in quotes
        return true;
    if (!valid)
        return take_title(r, line, number);
    if (!r->n && !check_suspect(r, row.separator))
        return false;
    if (!r->n && row.separator == ' ' && r->doubtful)
        return refuse(r, r->doubtful, NULL);
    if (!r->n && row.group)
        r->flags |= OFFSETS_GROUPED;
    if (!row.group != !(r->flags & OFFSETS_GROUPED) || (row.loose && r->flags & OFFSETS_QUOTED))
        return refuse(r, number, NULL);
    MUST_ROOM(r->rows, r->n, r->cap);
    r->rows[r->n++] = row;
    return true;
}

struct offsets_row *offsets_file_rows(struct cli *c, const char *path, unsigned flags, uint32_t *n)
{
    struct reading r = {.c = c, .path = path, .flags = flags};
    struct lines in;
    const char *line;
    size_t length;
    int rc = lines_open(&in, path, false);
    bool ok = !rc;
    for (size_t number = 1; ok && lines_next(&in, &line, &length);) {
        if (memchr(line, 0, length))
            ok = !cli_error(c, "%s: line %zu has a NUL byte: the file must be text in UTF-8", path, number);
        for (char *rest = must_have(arena_strndup(&c->arena, line, length)); ok && rest;)
            ok = take_line(&r, strsep(&rest, "\r"), number++);
    }
    if (rc || in.error)
        ok = !cli_error(c, "%s: %s", path, rc ? strerror(-rc) : in.error);
    else if (ok && !r.n && r.suspect.line)
        ok = refuse(&r, r.suspect.line, r.suspect.column);
    else if (ok && !check_near_rows(&r))
        ok = false;
    else if (ok && !r.n)
        ok = r.doubtful ? refuse(&r, r.doubtful, NULL)
                        : !cli_error(c, "%s: has no offsets: a line must be topic,partition,offset", path);
    lines_close(&in);
    struct offsets_row *out = ok && r.n ? must_array(&c->arena, r.n, sizeof(*out)) : NULL;
    if (out)
        memcpy(out, r.rows, r.n * sizeof(*out));
    *n = r.n;
    free(r.rows);
    return out;
}

struct client_part *offsets_file_read(struct cli *c, const char *path, const char *group, uint32_t *n)
{
    uint32_t rows_n, own = 0;
    const struct offsets_row *rows = offsets_file_rows(c, path, 0, &rows_n);
    *n = 0;
    if (!rows)
        return NULL;
    struct client_part *parts = must_array(&c->arena, rows_n, sizeof(*parts));
    for (const struct offsets_row *row = rows; row < rows + rows_n; row++)
        if (!row->group || strcmp(row->group, group) == 0)
            parts[own++] =
                (struct client_part){.topic = row->topic, .partition = row->partition, .offset = row->offset};
    if (!own) {
        cli_error(c, "%s: has no offsets for group %s", path, group);
        return NULL;
    }
    sl_sort(parts, own, sizeof(*parts), reset_compare);
    for (const struct client_part *p = parts; p < parts + own; p++) {
        if (!*n || reset_compare(&parts[*n - 1], p)) {
            parts[(*n)++] = *p;
        } else if (parts[*n - 1].offset != p->offset) {
            cli_error(c, "%s: has two offsets for partition %d of %s", path, p->partition, p->topic);
            return NULL;
        }
    }
    return parts;
}
