// This file takes the topic over from another registry, and hands it back.
//
// The ids are raised first and the topic is reserved afterwards, because its setting is what allows changes. A take-over that was
// interrupted can be repeated, and only skips more ids.
#include "tools/registry/store/registry_private.h"

#include <errno.h>

#include "engine/base/time_units.h"
#include "tools/registry/store/names.h"

#define POLL_NS (50 * MS)

struct take_over {
    struct registry_change change;
    int32_t gap;
};

static bool has_import_mode(const struct registry *g, const char *context)
{
    return registry_same_text(registry_own_setting(&g->store, context, REGISTRY_MODE), "IMPORT");
}

static bool is_importing(const struct registry *g)
{
    return has_import_mode(g, "") || has_import_mode(g, REGISTRY_GLOBAL_CONTEXT);
}

static void skip_ids(const struct take_over *t, const char *prefix, struct registry_batch *b)
{
    int64_t highest = registry_highest_id(&t->change.call->registry->store, prefix);
    registry_record_highest_id(b, prefix, (int32_t)SL_MIN(highest + t->gap, (int64_t)INT32_MAX));
}

static int decide(struct registry_change *x, struct registry_batch *b)
{
    const struct take_over *t = SL_CONTAINER_OF(x, struct take_over, change);
    const struct registry *g = x->call->registry;
    skip_ids(t, "", b);
    for (const struct registry_context *c = g->store.contexts; c; c = c->hh.next)
        if (*c->prefix)
            skip_ids(t, c->prefix, b);
    if (has_import_mode(g, ""))
        registry_record_mode(b, "", "READWRITE");
    if (has_import_mode(g, REGISTRY_GLOBAL_CONTEXT))
        registry_record_mode(b, REGISTRY_GLOBAL_CONTEXT, "READWRITE");
    return REGISTRY_OK;
}

// Returns when the topic's leader has the setting, so that the next request finds it in force.
static int set_owned(struct registry_call *c, bool owned)
{
    struct registry *g = c->registry;
    uint64_t deadline = registry_change_deadline(g);
    int rc;
    while ((rc = owned ? registry_topic_reserve(g) : registry_topic_release(g)) && rc != -EPROTO &&
           reactor_now(g->r) < deadline)
        fiber_sleep(POLL_NS);
    if (rc)
        return registry_refuse(c, REGISTRY_UNAVAILABLE, "%s", client_error(g->writer));
    while (reactor_now(g->r) < deadline && registry_catch_up_until(g, deadline, true)) {
        if (g->topic.owned == owned)
            return REGISTRY_OK;
        fiber_sleep(POLL_NS);
    }
    return registry_refuse(c, REGISTRY_TIMED_OUT, "The leader of topic %s has not applied the setting yet.",
                           g->cfg.topic);
}

static int read_topic(struct registry_call *c)
{
    struct registry *g = c->registry;
    if (!registry_catch_up_until(g, registry_change_deadline(g), true))
        return registry_refuse_unreadable(c);
    return g->topic.exists
               ? REGISTRY_OK
               : registry_refuse(c, REGISTRY_NOT_PERMITTED, "Topic %s does not exist.", g->cfg.topic);
}

int registry_take_over(struct registry_call *c, int32_t gap, bool *done)
{
    struct registry *g = c->registry;
    struct take_over t = {.change = {.call = c, .decide = decide, .taking_over = true}, .gap = gap};
    int rc = read_topic(c);
    *done = !rc && (*g->topic.read_only || is_importing(g));
    if (!*done)
        return rc;
    if (!g->topic.reservable)
        return registry_refuse(c, REGISTRY_NOT_PERMITTED, "The registry cannot take over: %s.",
                               g->topic.read_only);
    if (!g->topic.owned || is_importing(g))
        rc = registry_change_commit(&t.change);
    return rc || !*g->topic.read_only ? rc : set_owned(c, true);
}

int registry_release(struct registry_call *c)
{
    int rc = read_topic(c);
    return rc || !c->registry->topic.owned ? rc : set_owned(c, false);
}
