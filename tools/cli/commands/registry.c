// This file implements `sluice registry` status, take-over and release. Each loads the topic as a registry does.
#include "tools/cli/commands/registry.h"

#include "engine/base/log.h"
#include "tools/registry/store/registry.h"
#include "tools/cli/commands/preview.h"

enum { GAP = 10000, GAP_MAX = 100000000 };

const struct cli_option registry_status_options[] = {REGISTRY_TOPIC_OPTION, {0}};
const struct cli_option registry_take_over_options[] = {
    REGISTRY_TOPIC_OPTION,
    {"gap", 0, "N",
     "Ids to skip, since the previous registry may have issued more than the topic has (default: 10000)",
     CLI_WORD},
    {"yes", 'y', NULL, "Do not ask before a topic with other records than a registry's is compacted",
     CLI_WORD},
    {0}};
const struct cli_option registry_release_options[] = {
    REGISTRY_TOPIC_OPTION, {"yes", 'y', NULL, "Do not ask for confirmation", CLI_WORD}, {0}};

static const char *topic_of(const struct cli *c)
{
    const char *topic = cli_option(c, "topic");
    return topic ? topic : REGISTRY_DEFAULT_TOPIC;
}

// `body` returns a registry_code.
static int with_registry(struct cli *c, int (*body)(struct cli *c, struct registry_call *call))
{
    char err[512];
    if (!cli_connect(c))
        return CLI_FAILED;
    int rc = client_learn_nodes(c->client); // a wrong address fails at once
    if (rc) {
        cli_lost(c, rc);
        return CLI_FAILED;
    }
    const struct registry_config cfg = {
        .client = {.brokers = c->brokers, .id = "sluice", .resolve = client_resolve, .security = c->security},
        .topic = topic_of(c),
        .memory = SIZE_MAX};
    sl_log_set_level(SL_ERROR);
    struct registry_call call = {.registry = registry_start(reactor_current(), &cfg, err, sizeof(err)),
                                 .subject = ""};
    if (!call.registry)
        return cli_error(c, "%s", err);
    arena_init(&call.arena, 0);
    if (registry_catch_up(call.registry) ? body(c, &call) : registry_refuse_unreadable(&call))
        cli_error(c, "%s", sbuf_cstr(&call.message));
    arena_free(&call.arena);
    sbuf_free(&call.message);
    registry_stop(call.registry);
    return cli_status(c);
}

static void warn_of_unsupported(const struct registry_store *store)
{
    struct arena a;
    arena_init(&a, 0);
    for (const struct registry_subject *s = store->subjects; s; s = s->hh.next, arena_reset(&a)) {
        const struct json *config = registry_parse(s->slots[REGISTRY_CONFIG].text, &a);
        const char *mode = s->slots[REGISTRY_MODE].text, *owner = *s->name ? s->name : "the registry";
        for (uint32_t i = 0; config && i < config->items_n; i++)
            if (registry_setting_is_unsupported(s->name, &config->items[i]))
                cli_warn("setting %s of %s is stored, but not supported", config->items[i].name, owner);
        if (mode && !registry_mode_named(mode))
            cli_warn("mode %s of %s is not supported, and acts as READONLY", mode, owner);
    }
    arena_free(&a);
}

static int show_status(struct cli *c, struct registry_call *call)
{
    const struct registry_store *store = registry_store(call->registry);
    struct registry_status status = registry_status(call->registry);
    int64_t subjects = 0;
    for (const struct registry_subject *s = store->subjects; s; s = s->hh.next)
        subjects += registry_find_version(s, REGISTRY_LATEST, false) != NULL;
    out_begin(&c->out, "topic state mode #subjects #versions #highest_id #memory #suspect_records reason");
    out_text(&c->out, topic_of(c));
    out_text(&c->out, !status.exists ? "absent" : status.read_only ? "read-only" : "writable");
    out_text(&c->out, registry_mode_of(store, "", &call->arena));
    out_int(&c->out, subjects);
    out_int(&c->out, (int64_t)store->versions);
    out_int(&c->out, registry_highest_id(store, ""));
    out_size(&c->out, (int64_t)store->bytes);
    out_int(&c->out, (int64_t)(store->unreadable + store->ignored + store->ambiguous));
    out_text(&c->out, status.exists ? status.read_only : "the first change creates the topic");
    out_end(&c->out);
    warn_of_unsupported(store);
    return REGISTRY_OK;
}

int registry_status_command(struct cli *c)
{
    return with_registry(c, show_status);
}

static int take_over(struct cli *c, struct registry_call *call)
{
    int64_t gap;
    bool done;
    (void)cli_number(c, "gap", 0, GAP_MAX, GAP, &gap);
    // Records that are no registry's point to a wrong --topic, whose own records the compaction would delete.
    const struct client_setting compact = {"cleanup.policy", "compact"};
    if (registry_store(call->registry)->unreadable &&
        !preview_confirm(c, RESOURCE_TOPIC, topic_of(c), &compact, 1, false))
        return REGISTRY_OK; // it is reported, and counts as a failure
    int rc = registry_take_over(call, (int32_t)gap, &done);
    if (rc)
        return rc;
    cli_done(c, "topic", topic_of(c), done ? "took over" : "kept");
    out_say(&c->out, "The next new schema gets id %lld.\n",
            (long long)registry_highest_id(registry_store(call->registry), "") + 1);
    warn_of_unsupported(registry_store(call->registry));
    return REGISTRY_OK;
}

int registry_take_over_command(struct cli *c)
{
    int64_t gap;
    return cli_number(c, "gap", 0, GAP_MAX, GAP, &gap) ? with_registry(c, take_over) : CLI_WRONG;
}

static int release(struct cli *c, struct registry_call *call)
{
    int rc = registry_release(call);
    if (!rc)
        cli_done(c, "topic", topic_of(c), "released");
    return rc;
}

int registry_release_command(struct cli *c)
{
    if (!cli_sure(c,
                  "Make Sluice's registries read-only, and allow producers to write to topic %s and "
                  "administrators to delete it.",
                  topic_of(c)))
        return CLI_FAILED;
    return with_registry(c, release);
}
