/* The configuration as text: --print-config and docs/CONFIG.md. */
#include "engine/config/config_private.h"

#include <stdlib.h>
#include <string.h>

static int by_name(const void *a, const void *b)
{
    return strcmp(cfg_rows[*(const int *)a].spec.name, cfg_rows[*(const int *)b].spec.name);
}

/* A value as a properties file spells it: nothing that a reader would trim, join or unescape. */
static void print_escaped(FILE *out, const char *text)
{
    for (const char *p = text; *p; p++) {
        if (*p == '\\' || (p == text && (*p == ' ' || *p == '\t')))
            fprintf(out, "\\%c", *p);
        else if (*p == '\n')
            fputs("\\n", out);
        else if (*p == '\r')
            fputs("\\r", out);
        else
            fputc(*p, out);
    }
    fputc('\n', out);
}

void config_print(const struct config *c, FILE *out)
{
    int order[CFG_KEY_COUNT];
    for (int i = 0; i < CFG_KEY_COUNT; i++)
        order[i] = i;
    qsort(order, CFG_KEY_COUNT, sizeof(order[0]), by_name);
    for (int i = 0; i < CFG_KEY_COUNT; i++) {
        const struct cfg_spec *s = &cfg_rows[order[i]].spec;
        const struct cfg_value *v = &c->values[order[i]];
        if (s->flags != CFG_FLAG_0 && v->from == CFG_FROM_DEFAULT)
            continue;
        if (s->type == CFG_PASSWORD && v->text) {
            fprintf(out, "#%s=[hidden]\n", s->name);
            continue;
        }
        fprintf(out, "%s%s=", v->from == CFG_FROM_DEFAULT ? "#" : "", s->name);
        print_escaped(out, v->text ? v->text : "");
    }
}

static const char *type_name(enum cfg_type t)
{
    static const char *const names[] = {"",     "boolean", "string", "int",   "short",
                                        "long", "double",  "list",   "class", "password"};
    return names[t];
}

/* A table cell: | would end it. */
static void print_cell(FILE *out, const char *text)
{
    for (const char *p = text; *p; p++) {
        if (*p == '|')
            fputc('\\', out);
        fputc(*p, out);
    }
}

static void print_row(FILE *out, const struct cfg_spec *s, const char *update)
{
    char allowed[256];
    if (s->flags == CFG_FLAG_INTERNAL || s->meaning != CFG_USED)
        return;
    fprintf(out, "| `%s` | %s | ", s->name, type_name(s->type));
    /* The row's default of such a key is only what DescribeConfigs shows. */
    if (strstr(s->doc, "Unless this is set"))
        fputs("automatic", out);
    else if (!s->fallback)
        fputs("null", out);
    else if (*s->fallback == '\0')
        fputs("empty", out);
    else
        fprintf(out, "`%s`", s->fallback);
    fputs(" | ", out);
    /* The bounds of a mere type say nothing. */
    bool number = s->type == CFG_INT || s->type == CFG_SHORT || s->type == CFG_LONG || s->type == CFG_DOUBLE;
    if ((!number && s->type != CFG_BOOLEAN) || s->check.kind != CFG_CHECK_ANY)
        print_cell(out, config_allowed(s, allowed, sizeof(allowed)));
    fprintf(out, " | %s | ", update);
    print_cell(out, s->doc);
    fputs(" |\n", out);
}

static const char *update_mode(const struct cfg_row *row)
{
    if (row->update == CFG_READ_ONLY || config_needs_restart(row->spec.name))
        return "restart";
    return row->update == CFG_PER_BROKER ? "per-broker" : "cluster-wide";
}

static void print_head(FILE *out, const char *title)
{
    fprintf(out,
            "\n## %s\n\n| Key | Type | Default | Allowed | Update | Meaning |\n|---|---|---|---|---|---|\n",
            title);
}

/* The sections, in the order of the table: one row counts itself, so that a section ends where the next
 * begins. */
static const struct {
    const char *title;
    int rows;
} sections[] = {
#define COUNT_ROW_(...) +1
    {"Broker, listeners and connections", 0 CFG_TABLE_SERVER(COUNT_ROW_)},
    {"Controller and metadata log", 0 CFG_TABLE_KRAFT(COUNT_ROW_)},
    {"Quotas", 0 CFG_TABLE_QUOTA(COUNT_ROW_)},
    {"Topics and replication", 0 CFG_TABLE_TOPICS(COUNT_ROW_)},
    {"Logs on disk", 0 CFG_TABLE_LOG(COUNT_ROW_)},
    {"Groups and offsets", 0 CFG_TABLE_GROUPS(COUNT_ROW_)},
    {"Transactions", 0 CFG_TABLE_TXN(COUNT_ROW_)},
    {"Security", 0 CFG_TABLE_SECURITY(COUNT_ROW_)},
    {"Tiered storage", 0 CFG_TABLE_REMOTE(COUNT_ROW_)},
    {"Sluice-specific keys", 0 CFG_TABLE_OWN(COUNT_ROW_)},
#undef COUNT_ROW_
};

static const char docs_head[] =
    "# Configuration\n\n"
    "Generated from `engine/config/config_table*.h` by `build/sluice docs config`; do not edit.\n\n"
    "Sluice accepts every broker key of Kafka 4.4. The tables list those that do something, and\n"
    "[the others](#keys-without-effect) follow them. `--set key=value`\n"
    "overrides the file; if a file has a key twice, the last value counts.\n\n"
    "*Update* says how a key changes: by a `restart`, or dynamically with `kafka-configs` or\n"
    "`sluice config set`, for one broker (`per-broker`), for one or all (`cluster-wide`), or `per-topic`.\n"
    "A dynamic change also applies to existing topics and groups.\n\n"
    "Where the default is *automatic*, the broker chooses. Clients and `--print-config` then show a nominal\n"
    "value; setting the key, even to that value, ends the automatic choice.\n\n"
    "Files are Java properties files in UTF-8, ISO-8859-1, or UTF-16 with a byte order mark. "
    "Numbers have no units and no quotes:\n"
    "`log.retention.ms=604800000`. Quotes around a string are part of its value, and so is a\n"
    "`#` comment after it, which causes a warning.\n\n"
    "**A standalone broker** keeps one replica. There `default.replication.factor`, `min.insync.replicas` "
    "and\n"
    "the replication keys of the internal topics count as 1, with a warning in the log and in `sluice "
    "doctor`.\n\n"
    "**Unknown keys** have no effect. The broker warns about each at startup and suggests the nearest\n"
    "known key. Startup fails if the name of either contains `ssl`, `sasl`, `listener`, `security`,\n"
    "`authorizer`, `acl`, `super` or `principal`, or if the key turns on `tls` or `client.auth`,\n"
    "because the broker could be less secure than intended. `security.protocol`, `sasl.enabled`, "
    "`ssl.enabled`\n"
    "and `tls.enabled` are not broker keys, nor are `listener` and `sasl.oauthbearer.expected.scope`;\n"
    "they cause only a warning if the other settings already enforce the security that they ask for.\n"
    "So does a key that restricts nothing, such as `allow.plaintext.listener=yes` or `acl.enabled=false`.\n"
    "Keys of older Kafka versions, of Kafka's authorizer, of ZooKeeper and of common plugins\n"
    "(`confluent.`, `cruise.control.` and others) are recognized and logged as having no effect, except for\n"
    "[these](COMPATIBILITY.md#settings-of-kafka-2-and-3). `listener.name.NAME.KEY` must name a listener\n"
    "in `listener.security.protocol.map` and a known key; `ssl.` keys then apply to that listener.\n\n"
    "**Placeholders** are resolved at startup by the providers in `config.providers`, for example\n"
    "`config.providers=env,file,dir`:\n\n"
    "| Placeholder | Value |\n"
    "|---|---|\n"
    "| `${env:NAME}` | an environment variable |\n"
    "| `${file:PATH:KEY}` | a key in a properties file |\n"
    "| `${dir:PATH:FILE}` | the content of a file |\n\n"
    "Kafka's `config.providers.NAME.class` and the parameters `allowlist.pattern` and `allowed.paths` are\n"
    "supported. Startup fails if a placeholder cannot be resolved. Placeholders in values that clients set\n"
    "are not resolved, except in the passwords, keys and certificates of a listener's\n"
    "[stores](SECURITY.md#rotating-certificates).\n";

// Continues a list of names. `column` is the width of its last line, and 0 before the first name.
static void print_unused(FILE *out, const struct cfg_spec *s, int *column)
{
    if (s->flags == CFG_FLAG_INTERNAL || s->meaning == CFG_USED)
        return;
    bool wrap = *column > 100;
    if (*column)
        fputs(wrap ? ",\n" : ", ", out);
    *column = (wrap ? 0 : *column) + 2 + fprintf(out, "`%s`", s->name);
}

static void print_keys_without_effect(FILE *out)
{
    int column = 0;
    fputs(
        "\n## Keys without effect\n\n"
        "These are validated and shown to clients. Most tune parts of Kafka that Sluice lacks; for example,\n"
        "`sluice.reactors` replaces the thread pools. A broker that sets one logs a notice with its "
        "description, or\n"
        "a warning if the key asks for [an unsupported feature](COMPATIBILITY.md#not-supported).\n\n",
        out);
    for (int key = 0; key < CFG_KEY_COUNT; key++)
        print_unused(out, &cfg_rows[key].spec, &column);
    fputs(".\n\nOf topics: ", out);
    column = 0;
    for (int key = 0; key < TOPIC_KEY_COUNT; key++)
        print_unused(out, &topic_rows[key].spec, &column);
    fputs(".\n", out);
}

void config_print_docs(FILE *out)
{
    int key = 0;
    fputs(docs_head, out);
    for (size_t i = 0; i < SL_ARRAY_LEN(sections); i++) {
        print_head(out, sections[i].title);
        for (int end = key + sections[i].rows; key < end; key++)
            print_row(out, &cfg_rows[key].spec, update_mode(&cfg_rows[key]));
    }
    SL_ASSERT(key == CFG_KEY_COUNT);
    print_head(out, "Topic configs");
    for (int i = 0; i < TOPIC_KEY_COUNT; i++)
        print_row(out, &topic_rows[i].spec, "per-topic");
    print_keys_without_effect(out);
}
