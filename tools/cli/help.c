// This file prints --help, docs/CLI.md and the man page from the table of commands.
#include <argp.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/err.h"
#include "tools/cli/command.h"
#include "tools/cli/compat/compat.h"

enum { WIDTH = 100 };

// Every command is listed under the section that has its first word.
static const struct section {
    const char *title, *words[9];
} SECTIONS[] = {
    {"Health and diagnosis", {"status", "cluster", "ready", "may-stop", "doctor", "top", "slow", "bundle"}},
    {"Topics and records", {"topic", "produce", "consume", "copy"}},
    {"Consumer groups and transactions", {"group", "transaction"}},
    {"Configuration and quotas", {"config", "quota"}},
    {"Brokers and disks", {"spread", "broker", "drain", "clock"}},
    {"Users and ACLs", {"user", "acl"}},
    {"Schemas and the schema registry", {"schema", "registry"}},
    {"Mirroring", {"mirror"}},
    {"Console, profiles and scripting", {"console", "profile", "api", "completion"}},
    {0}};

// The section's command after `k`, or its first if `k` is NULL. NULL: there are no more.
static const struct cli_command *next_in(const struct section *s, const struct cli_command *k)
{
    for (k = k ? k + 1 : cli_commands; k->name; k++) {
        size_t n = strcspn(k->name, " ");
        for (size_t i = 0; i < SL_ARRAY_LEN(s->words) && s->words[i]; i++)
            if (strlen(s->words[i]) == n && !strncmp(s->words[i], k->name, n))
                return k;
    }
    return NULL;
}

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
    fputs("\nCommon options:\n", to);
    options(to, cli_common);
}

void cli_help(FILE *to, const struct cli_command *c, const struct cli_program *programs, size_t programs_n)
{
    if (c) {
        help_one(to, c);
        return;
    }
    fputs("Usage: sluice COMMAND [ARGS...]\n\n"
          "Manages any Kafka cluster, and the data and configuration of the sluiced broker.\n",
          to);
    for (const struct section *s = SECTIONS; s->title; s++) {
        fprintf(to, "\n%s:\n", s->title);
        for (const struct cli_command *k = NULL; (k = next_in(s, k));)
            fprintf(to, "  %-20s %s\n", k->name, k->doc);
    }
    fputs("\nLocal commands:\n", to);
    for (size_t i = 0; i < programs_n; i++)
        fprintf(to, "  %-20s %s\n", programs[i].name, programs[i].doc);
    fputs("\nOptions of all but the local commands:\n", to);
    options(to, cli_common);
    fputs("\nRun `sluice COMMAND --help` for details. Exit status: 0 success, 1 failure, 2 usage error.\n",
          to);
}

// ---- docs/CLI.md ------------------------------------------------------------------------------------------------------
static void md_options(FILE *to, const struct cli_option *o)
{
    fputs("| Option | Meaning |\n|---|---|\n", to);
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

// A local command's --help. False: it has none.
static bool program_help(FILE *to, const struct cli_program *p, const char *before)
{
    char name[64];
    if (!p->argp)
        return false;
    snprintf(name, sizeof(name), "sluice %s", p->name);
    fputs(before, to);
    setenv("ARGP_HELP_FMT", "rmargin=120,no-dup-args-note", 1); // whatever its user prefers
    argp_help(p->argp, to, ARGP_HELP_SHORT_USAGE | ARGP_HELP_LONG | ARGP_HELP_DOC, name);
    return true;
}

static void md_programs(FILE *to, const struct cli_program *programs, size_t n)
{
    fputs("## Local commands\n\nThese have options of their own, and do not take those at the top of this "
          "page.\n\n",
          to);
    for (const struct cli_program *p = programs; p < programs + n; p++) {
        fprintf(to, "### sluice %s\n\n", p->name);
        if (program_help(to, p, "```text\n"))
            fputs("```\n\n", to);
        else
            fprintf(to, "`sluice %s%s%s`: %s.\n\n", p->name, *p->usage ? " " : "", p->usage, p->doc);
    }
}

static void md_contents(FILE *to, const struct cli_program *programs, size_t n)
{
    fputs("| Topic | Commands |\n|---|---|\n", to);
    for (const struct section *s = SECTIONS; s->title; s++) {
        const char *comma = "";
        fprintf(to, "| %s | ", s->title);
        for (const struct cli_command *k = NULL; (k = next_in(s, k)); comma = ", ") {
            fprintf(to, "%s[%s](#sluice-", comma, k->name);
            for (const char *p = k->name; *p; p++)
                fputc(*p == ' ' ? '-' : *p, to);
            fputc(')', to);
        }
        fputs(" |\n", to);
    }
    fputs("| Local commands | ", to);
    for (size_t i = 0; i < n; i++)
        fprintf(to, "%s[%s](#sluice-%s)", i ? ", " : "", programs[i].name, programs[i].name);
    fputs(" |\n\n", to);
}

static void md_name_if(FILE *to, const char *name, enum destroys own, enum destroys wanted,
                       const char **comma)
{
    SL_ASSERT(own != DESTROYS_UNSAID);
    if (own != wanted)
        return;
    fprintf(to, "%s`%s`", *comma, name);
    *comma = ", ";
}

static void md_destroying(FILE *to, const struct cli_program *programs, size_t n)
{
    static const struct {
        enum destroys kind;
        const char *words;
    } ROWS[] = {{DESTROYS_IF_CONFIRMED, "Ask first, or need `--yes`, if something would be lost"},
                {DESTROYS_AS_NAMED, "Remove or replace what their arguments name, without asking"}};
    fputs("## What can destroy data\n\nOnly these commands can destroy records, offsets, schemas or access. "
          "Kafka's tools never ask, as in Kafka.\n\n"
          "| They | Commands |\n|---|---|\n",
          to);
    for (size_t r = 0; r < SL_ARRAY_LEN(ROWS); r++) {
        const char *comma = "";
        fprintf(to, "| %s | ", ROWS[r].words);
        for (const struct cli_command *k = cli_commands; k->name; k++)
            md_name_if(to, k->name, k->destroys, ROWS[r].kind, &comma);
        for (const struct cli_program *p = programs; p < programs + n; p++)
            md_name_if(to, p->name, p->destroys, ROWS[r].kind, &comma);
        fputs(" |\n", to);
    }
    fputs("\nIf a topic is deleted or created anew while a prompt about it waits, the command fails and "
          "changes nothing.\n\n",
          to);
}

// What follows in `o` if it begins with all of `first`, and otherwise `o`. A short list is easier to read again than to look up.
static const struct cli_option *options_after(const struct cli_option *o, const struct cli_option *first)
{
    enum { WORTH_A_REFERENCE = 4 };
    size_t n = 0;
    for (; first && first[n].name; n++)
        if (!o[n].name || strcmp(o[n].name, first[n].name) != 0 || strcmp(o[n].doc, first[n].doc) != 0)
            return o;
    return n < WORTH_A_REFERENCE ? o : o + n;
}

static void md_own_options(FILE *to, const struct section *s, const struct cli_command *k)
{
    const struct cli_option *rest = k->options;
    for (const struct cli_command *e = NULL; rest == k->options && (e = next_in(s, e)) != k;)
        if ((rest = options_after(rest, e->options)) != k->options)
            fprintf(to, "It has the options of `sluice %s`%s\n\n", e->name,
                    rest->name ? ", and these:" : ".");
    if (rest->name)
        md_options(to, rest);
}

static void md_section(FILE *to, const struct section *s)
{
    fprintf(to, "## %s\n\n", s->title);
    for (const struct cli_command *k = NULL; (k = next_in(s, k));) {
        fprintf(to, "### sluice %s\n\n`sluice %s%s%s`: %s.\n\n", k->name, k->name, *k->args ? " " : "",
                k->args, k->doc);
        if (k->more)
            md_more(to, k->more);
        if (k->options)
            md_own_options(to, s, k);
    }
}

void cli_print_docs(FILE *to, const struct cli_program *programs, size_t programs_n)
{
    fputs("# Command line reference\n\n"
          "`sluice` works with any Kafka cluster. This page is generated by `sluice docs cli`.\n\n",
          to);
    md_contents(to, programs, programs_n);
    fputs("## Output, arguments and common options\n\n"
          "On a terminal `sluice` prints tables. In a pipe it prints tab-separated values without headings, "
          "and "
          "`--json` prints one object per\n"
          "line, with [stable keys](#json-fields). [Destructive commands](#what-can-destroy-data) list what "
          "they will delete and ask for "
          "confirmation; "
          "without a terminal they fail before they change anything, unless `--yes` is given.\n"
          "Errors and warnings go to standard error. The exit status is 0 for success, 1 for a failure "
          "(including output "
          "that could not be written),\n"
          "and 2 for a usage error.\n\n"
          "Commands follow a leader or coordinator that moves, within `--timeout`. They stop waiting for a "
          "silent broker once the others no longer list it.\n\n"
          "Where a command takes several topics, a pattern stands for those that match: `'orders.*'` as in a "
          "shell, or a regular expression that\n"
          "begins with `^`. Configuration values take units: `retention.ms=7d`, `retention.bytes=10GiB` (`G` "
          "and `GiB` are powers of 1024, and `GB` is a power of 1000).\n"
          "`ls` and `rm` stand for `list` and `delete`, `txn` for `transaction`, and `topic consume` and "
          "`topic produce` for `consume` and `produce`.\n"
          "Kafka's names work for the options that have one, such as `--replication-factor`, "
          "`--if-not-exists` and `--max-messages`.\n\n"
          "All but the [local commands](#local-commands) take these options:\n\n",
          to);
    md_options(to, cli_common);
    md_destroying(to, programs, programs_n);
    for (const struct section *s = SECTIONS; s->title; s++)
        md_section(to, s);
    md_programs(to, programs, programs_n);
    fputs("## Apache Kafka's tools\n\n"
          "Invoked under the name of one of these tools, with or without `.sh`, `sluice` takes its options "
          "and prints its output:\n",
          to);
    compat_list(to);
    fputs("The container image has these names on its `PATH`, and the packages put them into "
          "`/usr/lib/sluice/bin`.\n"
          "Elsewhere, create a link: `ln -s sluice kafka-topics.sh`. Lines that Kafka prints in hash table "
          "order are sorted.\n"
          "[COMPATIBILITY](COMPATIBILITY.md#kafkas-tools) lists the other differences.\n",
          to);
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

static void man_section(FILE *to, const struct section *s)
{
    fputs(".SH ", to);
    for (const char *p = s->title; *p; p++)
        fputc(toupper((unsigned char)*p), to);
    fputc('\n', to);
    for (const struct cli_command *k = NULL; (k = next_in(s, k));) {
        fprintf(to, ".SS \"sluice %s ", k->name);
        roff(to, k->args);
        fprintf(to, "\"\n%c%s.\n", toupper((unsigned char)k->doc[0]), k->doc + 1);
        if (k->more)
            fputs(".PP\n", to);
        man_more(to, k->more);
        man_options(to, k->options);
    }
}

void cli_print_man(FILE *to, const struct cli_program *programs, size_t programs_n)
{
    fputs(".TH SLUICE 1 \"\" \"sluice " SLUICE_VERSION "\" \"User Commands\"\n"
          ".SH NAME\n"
          "sluice \\- work with a Kafka cluster\n"
          ".SH SYNOPSIS\n"
          ".B sluice\n"
          "\\fICOMMAND\\fR [\\fIARGS\\fR...]\n"
          ".SH DESCRIPTION\n"
          "Prints tables on a terminal, tab-separated values in a pipe, and one object per line with "
          "\\fB\\-\\-json\\fR. Destructive commands ask for confirmation unless \\fB\\-\\-yes\\fR is given.\n"
          ".SH COMMON OPTIONS\n",
          to);
    man_options(to, cli_common);
    for (const struct section *s = SECTIONS; s->title; s++)
        man_section(to, s);
    fputs(".SH LOCAL COMMANDS\n", to);
    for (size_t i = 0; i < programs_n; i++) {
        fputs(".TP\n\\fBsluice ", to);
        roff(to, programs[i].name);
        fputs("\\fR ", to);
        roff(to, programs[i].usage);
        fputc('\n', to);
        roff(to, programs[i].doc);
        fputc('\n', to);
    }
    fputs(".SH EXIT STATUS\n"
          "0 success, 1 failure, 2 usage error.\n"
          ".SH ENVIRONMENT\n"
          ".TP\n"
          "SLUICE_BROKERS\n"
          "Bootstrap servers, unless \\fB\\-b\\fR is given.\n"
          ".SH SEE ALSO\n"
          "sluiced(8)\n",
          to);
}
