// `sluice config` shows and changes the settings of topics, brokers, groups and client metrics.
#include <stdlib.h>
#include <string.h>

#include "tools/cli/commands.h"
#include "tools/cli/commands/preview.h"
#include "engine/base/sort.h"
#include "engine/meta/node_flags.h"

static const struct {
    const char *name;
    int8_t type;
} KINDS[] = {{"topic", RESOURCE_TOPIC},
             {"broker", RESOURCE_BROKER},
             {"group", RESOURCE_GROUP},
             {"metrics", RESOURCE_CLIENT_METRICS}};

static const char *source_name(int8_t source)
{
    static const char *const names[] = {"unknown", "topic",  "broker",  "cluster", "file",
                                        "default", "logger", "metrics", "group"};
    return source >= 0 && (size_t)source < SL_ARRAY_LEN(names) ? names[source] : "unknown";
}

// The first two arguments: a kind and a name. `broker` without a name, or "default", is the whole cluster's.
static bool resource(struct cli *c, int8_t *type, const char **name)
{
    const char *kind = c->args->rest[0];
    *type = 0;
    for (size_t i = 0; i < SL_ARRAY_LEN(KINDS); i++)
        if (strcmp(KINDS[i].name, kind) == 0)
            *type = KINDS[i].type;
    *name = c->args->rest_n > 1 ? c->args->rest[1] : "";
    if (!*type) {
        cli_wrong(c, "%s: must be topic, broker, group or metrics", kind);
        return false;
    }
    if (*type == RESOURCE_BROKER && strcmp(*name, "default") == 0)
        *name = "";
    if (*type != RESOURCE_BROKER && !**name) {
        cli_wrong(c, "the %s name is missing", kind);
        return false;
    }
    if (*type == RESOURCE_BROKER && (*name)[strspn(*name, "0123456789")]) {
        cli_wrong(c, "broker %s: must be a broker id, or default for all brokers", *name);
        return false;
    }
    return true;
}

static bool load(struct cli *c, int8_t type, const char *name, config_list *list)
{
    const struct config_query q = {client_resource_route(type, name, CLIENT_ANY), type, name};
    if (!cli_connect(c) || !topic_responded(c, client_describe_configs(c->client, q, list, &c->arena)))
        return false;
    if (list->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION)
        topic_missing(c, name);
    else if (list->error_code)
        cli_refused(c, "", name, list->error_code, list->error_message);
    return !list->error_code;
}

static int by_name(const void *x, const void *y)
{
    const config_entry *a = x, *b = y;
    return kp_str_cmp(a->name, b->name);
}

static bool wanted(const struct cli *c, const config_entry *s)
{
    for (uint32_t i = 2; i < c->args->rest_n; i++)
        if (kp_str_eq(kp_str_of(c->args->rest[i]), s->name))
            return true;
    return c->args->rest_n <= 2;
}

static int show(struct cli *c, bool changed_only)
{
    config_list list;
    const char *name;
    int8_t type;
    uint32_t shown = 0;
    if (!resource(c, &type, &name))
        return CLI_WRONG;
    if (!load(c, type, name, &list))
        return CLI_FAILED;
    sl_sort(list.configs, (size_t)list.configs_n, sizeof(config_entry), by_name);
    out_begin(&c->out, c->quiet ? "value" : "key value source");
    for (int32_t i = 0; i < list.configs_n; i++) {
        const config_entry *s = &list.configs[i];
        if (!wanted(c, s) || (changed_only && s->config_source == SOURCE_DEFAULT))
            continue;
        shown++;
        if (!c->quiet)
            out_bytes(&c->out, s->name.p, s->name.n);
        if (s->is_sensitive && s->value.n < 0 && c->out.form == OUT_TABLE)
            out_text(&c->out, node_flag_is_key(s->name.p, (size_t)s->name.n) ? "(set)" : "(secret)");
        else
            out_bytes(&c->out, s->value.p, s->value.n);
        if (!c->quiet)
            out_text(&c->out, source_name(s->config_source));
    }
    out_end(&c->out);
    if (!shown && c->args->rest_n > 2)
        return cli_error(c, "%s has no such key: `sluice config get %s %s` lists the keys", c->args->rest[2],
                         c->args->rest[0], name);
    if (!shown)
        out_say(&c->out, "all settings have their default values\n");
    return cli_status(c);
}

int config_get_command(struct cli *c)
{
    return show(c, false);
}

int config_diff_command(struct cli *c)
{
    return show(c, true);
}

int config_set_command(struct cli *c)
{
    uint32_t n;
    int8_t type;
    const char *name;
    if (!resource(c, &type, &name))
        return CLI_WRONG;
    const struct client_setting *changes = topic_changes(c, 2, &n);
    if (!changes)
        return CLI_WRONG;
    if (!n)
        return cli_wrong(c, "nothing to change: specify KEY=VALUE or --unset KEY");
    if (!preview_confirm(c, type, name, changes, n, false) || !topic_configure(c, type, name, changes, n))
        return CLI_FAILED;
    cli_done(c, c->args->rest[0], *name ? name : "default", "changed");
    if (type == RESOURCE_GROUP)
        preview_dead_letters(c, changes, n);
    return CLI_OK;
}
