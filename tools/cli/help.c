// What is printed from the table of commands: --help, docs/CLI.md, the man page.
#include <ctype.h>
#include <string.h>

#include "engine/base/err.h"
#include "tools/cli/command.h"
#include "tools/cli/compat/compat.h"

enum { WIDTH = 100 };

// ---- on a terminal --------------------------------------------------------------------------------------------------
// Text in lines of WIDTH, each behind `indent` blanks; the first begins at column `at`.
static void wrap(FILE *to, const char *text, int indent, int at)
{
    while (*text) {
        size_t n = strcspn(text, " ");
        if (at > indent && at + (int)n + 1 > WIDTH) {
            fprintf(to, "\n%*s", indent, "");
            at = indent;
        }
        at += fprintf(to, "%.*s", (int)n, text);
        text += n;
        while (*text == ' ')
            text++;
        if (*text && at + 1 + (int)strcspn(text, " ") <= WIDTH)
            at += fprintf(to, " ");
    }
    fputc('\n', to);
}

static void options(FILE *to, const struct cli_option *o)
{
    enum { COLUMN = 31 };
    for (; o && o->name; o++) {
        char left[128];
        int n = snprintf(left, sizeof(left), "  %c%c%c --%s%s%s", o->letter ? '-' : ' ',
                         o->letter ? o->letter : ' ', o->letter ? ',' : ' ', o->name, o->arg ? " " : "",
                         o->arg ? o->arg : "");
        if (n + 2 > COLUMN) {
            fprintf(to, "%s\n%*s", left, COLUMN, "");
        } else {
            fprintf(to, "%-*s", COLUMN, left);
        }
        wrap(to, o->doc, COLUMN, COLUMN);
    }
}

static bool is_example(const char *line)
{
    return strncmp(line, "sluice ", 7) == 0 || strstr(line, "| sluice ") || strstr(line, "<(sluice ");
}

// Lines of `more`: prose is wrapped, examples stand as they are.
static void paragraphs(FILE *to, const char *text)
{
    char line[1024];
    while (text && *text) {
        size_t n = strcspn(text, "\n");
        snprintf(line, sizeof(line), "%.*s", (int)n, text);
        if (is_example(line))
            fprintf(to, "  %s\n", line);
        else
            wrap(to, line, 0, 0);
        text += n + (text[n] == '\n');
    }
}

static void help_one(FILE *to, const struct cli_command *c)
{
    fprintf(to, "Usage: sluice %s%s%s%s\n\n%c%s.\n", c->name, c->options ? " [OPTIONS]" : "",
            *c->args ? " " : "", c->args, toupper((unsigned char)c->doc[0]), c->doc + 1);
    if (c->more) {
        fputc('\n', to);
        paragraphs(to, c->more);
    }
    if (c->options) {
        fputs("\nOptions:\n", to);
        options(to, c->options);
    }
    fputs("\nEvery command takes:\n", to);
    options(to, cli_common);
}

void cli_help(FILE *to, const struct cli_command *c, const struct cli_program *programs, size_t programs_n)
{
    if (c) {
        help_one(to, c);
        return;
    }
    fputs("Usage: sluice COMMAND [ARGS...]\n\nWorks with any Kafka cluster, and on the data and the settings "
          "of sluiced, the "
          "broker.\n\nA cluster:\n",
          to);
    for (const struct cli_command *k = cli_commands; k->name; k++)
        fprintf(to, "  %-16s %s\n", k->name, k->doc);
    fputs("\nThis machine:\n", to);
    for (size_t i = 0; i < programs_n; i++)
        fprintf(to, "  %-16s %s\n", programs[i].name, programs[i].doc);
    fputs("\nEvery command over a cluster takes:\n", to);
    options(to, cli_common);
    fputs(
        "\n`sluice COMMAND --help` tells more. Exit status: 0 done, 1 it failed, 2 it was called wrongly.\n",
        to);
}

// ---- docs/CLI.md ------------------------------------------------------------------------------------------------------
static void md_options(FILE *to, const struct cli_option *o)
{
    fputs("| Option | |\n|---|---|\n", to);
    for (; o->name; o++) {
        fputs("| `", to);
        if (o->letter)
            fprintf(to, "-%c`, `", o->letter);
        fprintf(to, "--%s", o->name);
        for (const char *p = o->arg ? o->arg : ""; *p; p++)
            fprintf(to, "%s%s%c", p == o->arg ? " " : "", *p == '|' ? "\\" : "", *p);
        fprintf(to, "` | %s |\n", o->doc);
    }
    fputc('\n', to);
}

static void md_more(FILE *to, const char *text)
{
    bool code = false;
    char line[1024];
    while (text && *text) {
        size_t n = strcspn(text, "\n");
        snprintf(line, sizeof(line), "%.*s", (int)n, text);
        if (is_example(line) != code && (code || is_example(line))) {
            fputs("```\n", to);
            code = !code;
        }
        fprintf(to, "%s\n", line);
        text += n + (text[n] == '\n');
    }
    fputs(code ? "```\n\n" : "\n", to);
}

void cli_print_docs(FILE *to)
{
    fputs("# The command line\n\n"
          "`sluice` works with any Kafka cluster. This page is printed from its table of commands: `sluice "
          "docs cli`.\n\n"
          "On a terminal it prints tables. In a pipe values have tabs between them and no headings, and "
          "`--json` prints one "
          "object a\nline, whose keys stay. What destroys shows what will go and asks; scripts say `--yes`. "
          "Exit status: 0 done, "
          "1 it failed, 2 it\nwas called wrongly. Errors go to standard error and end with what to do.\n\n"
          "Every command takes:\n\n",
          to);
    md_options(to, cli_common);
    fputs("## Upstream's names\n\n"
          "Called as one of Kafka's own tools, with or without `.sh`, `sluice` does what that tool does and "
          "prints what it prints:\n",
          to);
    names_list(to);
    fputs("A link is enough: `ln -s sluice kafka-topics.sh`. Lines that upstream prints in the order of a "
          "hash table are sorted.\n\n",
          to);
    for (const struct cli_command *k = cli_commands; k->name; k++) {
        fprintf(to, "## sluice %s\n\n`sluice %s%s%s`: %s.\n\n", k->name, k->name, *k->args ? " " : "",
                k->args, k->doc);
        if (k->more)
            md_more(to, k->more);
        if (k->options)
            md_options(to, k->options);
    }
}

// ---- the man page -------------------------------------------------------------------------------------------------------
static void roff(FILE *to, const char *s)
{
    if (*s == '.' || *s == '\'')
        fputs("\\&", to);
    for (; *s; s++) {
        if (*s == '\\' || *s == '-')
            fputc('\\', to);
        fputc(*s == '\\' ? 'e' : *s, to);
    }
}

static void man_options(FILE *to, const struct cli_option *o)
{
    for (; o && o->name; o++) {
        fputs(".TP\n\\fB", to);
        if (o->letter)
            fprintf(to, "\\-%c\\fR, \\fB", o->letter);
        fputs("\\-\\-", to);
        roff(to, o->name);
        fputs("\\fR", to);
        if (o->arg) {
            fputs(" \\fI", to);
            roff(to, o->arg);
            fputs("\\fR", to);
        }
        fputc('\n', to);
        roff(to, o->doc);
        fputc('\n', to);
    }
}

static void man_more(FILE *to, const char *text)
{
    char line[1024];
    while (text && *text) {
        size_t n = strcspn(text, "\n");
        snprintf(line, sizeof(line), "%.*s", (int)n, text);
        if (is_example(line))
            fputs(".br\n  ", to);
        if (n)
            roff(to, line);
        fputs(n ? "\n" : ".PP\n", to);
        text += n + (text[n] == '\n');
    }
}

void cli_print_man(FILE *to, const struct cli_program *programs, size_t programs_n)
{
    fputs(".TH SLUICE 1 \"\" \"sluice " SLUICE_VERSION "\" \"User Commands\"\n"
          ".SH NAME\nsluice \\- work with a Kafka cluster\n"
          ".SH SYNOPSIS\n.B sluice\n\\fICOMMAND\\fR [\\fIARGS\\fR...]\n"
          ".SH DESCRIPTION\nOn a terminal it prints tables; in a pipe values with tabs between them; with "
          "\\fB\\-\\-json\\fR one "
          "object a line. What destroys asks first, unless \\fB\\-\\-yes\\fR is given.\n"
          ".SH OPTIONS OF EVERY COMMAND\n",
          to);
    man_options(to, cli_common);
    fputs(".SH COMMANDS OVER A CLUSTER\n", to);
    for (const struct cli_command *k = cli_commands; k->name; k++) {
        fprintf(to, ".SS \"sluice %s ", k->name);
        roff(to, k->args);
        fprintf(to, "\"\n%c%s.\n", toupper((unsigned char)k->doc[0]), k->doc + 1);
        if (k->more)
            fputs(".PP\n", to);
        man_more(to, k->more);
        man_options(to, k->options);
    }
    fputs(".SH COMMANDS OVER THIS MACHINE\n", to);
    for (size_t i = 0; i < programs_n; i++) {
        fputs(".TP\n\\fBsluice ", to);
        roff(to, programs[i].name);
        fputs("\\fR ", to);
        roff(to, programs[i].usage);
        fputc('\n', to);
        roff(to, programs[i].doc);
        fputc('\n', to);
    }
    fputs(
        ".SH EXIT STATUS\n0 done, 1 it failed, 2 it was called wrongly.\n"
        ".SH ENVIRONMENT\n.TP\nSLUICE_BROKERS\nBrokers to begin with, when \\fB\\-b\\fR does not name them.\n"
        ".SH SEE ALSO\nsluiced(8)\n",
        to);
}
