// A topic that a copy or a restore creates keeps its records as safely as their source did. See copy_target.h.
#include "tools/cli/commands/copy_target.h"

#include "engine/base/must.h"
#include "engine/client/replicas.h"

// A dry run. The replication factor that the topic would get; 0: it is refused, or the broker does not say.
static int16_t try_replicas(struct copy_target *t, int16_t replicas)
{
    new_topic made = *t->missing;
    created_topic r;
    made.replication_factor = replicas;
    if (client_create_topic(t->client, made, CLIENT_CREATE_TIMEOUT_MS, true, &r, &t->c->arena) ||
        r.error_code)
        return 0;
    return (int16_t)SL_MAX(SL_MAX(r.replication_factor, replicas), (int16_t)0);
}

// Returns how many the topic gets: the brokers' default, or more, as far as the cluster allows.
static int16_t raise_replicas(struct copy_target *t, int32_t brokers)
{
    int16_t usual = SL_MAX(try_replicas(t, -1), (int16_t)1);
    for (int32_t n = t->source_replicas; n > usual; n = SL_MIN(n - 1, brokers)) {
        if (!try_replicas(t, (int16_t)n))
            continue;
        cli_note(t->c, "topic %s gets %d replicas", t->topic, n);
        return t->missing->replication_factor = (int16_t)n;
    }
    return usual;
}

static bool sets_min_insync(const new_topic *made)
{
    for (int32_t i = 0; i < made->configs_n; i++)
        if (kp_str_eq(made->configs[i].name, KP_STR_LIT(CLIENT_MIN_INSYNC)))
            return true;
    return false;
}

static void add_min_insync(struct copy_target *t, int32_t n)
{
    new_topic *made = t->missing;
    new_topic_config *configs = must_array(&t->c->arena, (size_t)made->configs_n + 1, sizeof(*configs));
    char text[16];
    (void)snprintf(text, sizeof(text), "%d", n);
    for (int32_t i = 0; i < made->configs_n; i++)
        configs[i] = made->configs[i];
    configs[made->configs_n++] =
        (new_topic_config){KP_STR_LIT(CLIENT_MIN_INSYNC), kp_str_of(cli_text(t->c, kp_str_of(text)))};
    made->configs = configs;
    cli_note(t->c, "topic %s gets " CLIENT_MIN_INSYNC "=%d", t->topic, n);
}

// With more than the brokers that are up, the topic would refuse the records.
static void raise_min_insync(struct copy_target *t, int16_t replicas, int32_t brokers)
{
    int32_t wanted = client_min_insync_for_copy(t->source_min_insync, t->source_replicas, replicas),
            n = SL_MIN(wanted, brokers);
    int32_t usual = SL_MAX(client_min_insync_of(&t->settings, replicas), (int16_t)1);
    if (wanted <= usual || sets_min_insync(t->missing))
        return;
    if (n > usual)
        add_min_insync(t, n);
    if (n < wanted)
        cli_warn("topic %s does not get the source's " CLIENT_MIN_INSYNC "=%d, because too few brokers are "
                 "up: run `sluice topic alter %s " CLIENT_MIN_INSYNC "=%d%s` when they are back",
                 t->topic, wanted, t->topic, wanted, t->where);
}

void copy_replicas_plan(struct copy_target *t)
{
    if (!t->missing || t->source_replicas <= 1)
        return;
    int32_t brokers = (int32_t)client_nodes_n(t->client);
    bool chosen = t->missing->replication_factor > 0;
    int16_t replicas = t->missing->replication_factor;
    if (!chosen)
        replicas = raise_replicas(t, brokers);
    if (!chosen && replicas < t->source_replicas)
        cli_warn("topic %s gets only %d of the source's %d replicas, because the cluster refuses more",
                 t->topic, replicas, t->source_replicas);
    raise_min_insync(t, replicas, brokers);
}
