// This file writes a change: it reads the topic to its end, decides, and appends one batch on the condition that the topic still ends
// there (R1). After a conflict or a failure it begins again. The end that a conflict reports is never used: it may not be committed, and
// the store lacks the records below it.
#include "tools/registry/store/registry_private.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "engine/base/backoff.h"
#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "tools/registry/store/names.h"
#include "proto/gen/append_at_request.h"
#include "proto/gen/append_at_response.h"
#include "proto/gen/keys.h"

// Below the 30 s after which most clients give up.
#define CHANGE_NS   (25 * SECOND)
#define BACKOFF_NS  (MS / 4)
#define BACKOFF_MAX (16 * MS)
#define FAILURE_NS  (50 * MS)

enum { RETRY = -1 };          // beside the registry_codes
enum { CONTEXTS_MAX = 1000 }; // a read that misses searches them all

struct attempt {
    struct registry_change *x;
    struct registry *g;
    struct registry_batch batch;
    uint32_t conflicts;
    bool inspected; // the topic's settings are newer than the request
    bool inspects;  // they are to be read again
    bool raised;    // min.insync.replicas
    bool wrote;
    char failure[REGISTRY_REASON_MAX]; // of the last append or creation
};

// ---- calls -----------------------------------------------------------------------------------------------------------
int registry_refuse(struct registry_call *c, int code, const char *fmt, ...)
{
    char *text;
    va_list ap;
    va_start(ap, fmt);
    must_have(vasprintf(&text, fmt, ap) < 0 ? NULL : c);
    va_end(ap);
    sbuf_reset(&c->message);
    sbuf_puts(&c->message, text);
    free(text);
    return code;
}

int registry_refuse_unreadable(struct registry_call *c)
{
    const struct registry *g = c->registry;
    return registry_refuse(c, REGISTRY_UNAVAILABLE, "The registry cannot read its schemas: %s.",
                           *g->unreadable ? g->unreadable : "the topic's leader does not respond");
}

bool registry_call_resolve(struct registry_call *c)
{
    c->current = registry_catch_up(c->registry);
    c->named = c->subject;
    c->subject = registry_resolve_alias(&c->registry->store, c->named, &c->arena);
    return c->current;
}

bool registry_call_catch_up(struct registry_call *c)
{
    return c->named ? c->current : registry_catch_up(c->registry);
}

// The change was authorized and checked for the subject that its name stood for at the start (R16).
static int check_alias_unchanged(struct registry_call *c)
{
    if (!c->named || !strcmp(c->subject, registry_resolve_alias(&c->registry->store, c->named, &c->arena)))
        return REGISTRY_OK;
    return registry_refuse(c, REGISTRY_UNAVAILABLE,
                           "The alias '%s' was changed during the request. Try again.", c->named);
}

int registry_check_name(struct registry_call *c, const char *name, bool or_context)
{
    if (registry_name_is_valid(name) && (or_context || !registry_name_is_context(name)))
        return REGISTRY_OK;
    return registry_refuse(c, REGISTRY_INVALID_SUBJECT,
                           "A subject has 1 to %d bytes of UTF-8 without control characters. The names "
                           "__GLOBAL and __EMPTY are reserved.",
                           REGISTRY_NAME_MAX);
}

int registry_authorize(struct registry_call *c, bool importing)
{
    return c->authorize ? c->authorize(c, importing) : REGISTRY_OK;
}

int registry_check_mode(struct registry_call *c)
{
    const char *mode = registry_mode_of(&c->registry->store, c->subject, &c->arena);
    if (!strcmp(mode, "READWRITE") || !strcmp(mode, "IMPORT"))
        return REGISTRY_OK;
    if (!*c->subject)
        return registry_refuse(c, REGISTRY_NOT_PERMITTED, "The registry is in %s mode.", mode);
    return registry_refuse(c, REGISTRY_NOT_PERMITTED, "Subject '%s' is in %s mode.", c->subject, mode);
}

bool registry_is_importing(struct registry_call *c)
{
    return !strcmp(registry_mode_of(&c->registry->store, c->subject, &c->arena), "IMPORT");
}

int registry_check_memory(struct registry_call *c, size_t more)
{
    const struct registry *g = c->registry;
    if (g->store.bytes + more <= registry_memory_for_new(g->cfg.memory))
        return REGISTRY_OK;
    return registry_refuse(c, REGISTRY_NOT_PERMITTED,
                           "The registry is full at %zu KiB: delete schemas permanently, or raise "
                           "sluice.registry.memory.bytes on all its nodes.",
                           g->store.bytes >> 10);
}

int registry_enter_context(struct registry_call *c, struct registry_batch *b)
{
    const struct registry_store *s = &c->registry->store;
    uint32_t n = 0;
    if (!registry_prefix_length(c->subject) || !strcmp(c->subject, REGISTRY_GLOBAL_CONTEXT) ||
        registry_context_exists(registry_find_context(s, c->subject)))
        return REGISTRY_OK;
    for (const struct registry_context *other = s->contexts; other; other = other->hh.next)
        n += *other->prefix && registry_context_exists(other);
    if (n >= CONTEXTS_MAX && !registry_is_importing(c))
        return registry_refuse(c, REGISTRY_NOT_PERMITTED,
                               "Contexts are limited to %d: delete one with DELETE /contexts/NAME.",
                               CONTEXTS_MAX);
    registry_record_context(b, c->subject);
    return REGISTRY_OK;
}

// ---- one attempt -----------------------------------------------------------------------------------------------------
static int retry_after(struct attempt *t, uint64_t most_ns)
{
    uint64_t chance;
    io_random(reactor_io(t->g->r), &chance, sizeof(chance));
    fiber_sleep(chance % most_ns + 1);
    return RETRY;
}

static int retry_failure(struct attempt *t)
{
    (void)snprintf(t->failure, sizeof(t->failure), "%s", client_error(t->g->writer));
    t->inspects = true;
    return retry_after(t, FAILURE_NS);
}

static int create_topic(struct attempt *t)
{
    int rc = registry_topic_create(t->g);
    if (rc == -EPROTO)
        return registry_refuse(t->x->call, REGISTRY_UNAVAILABLE, "The registry cannot store schemas: %s",
                               client_error(t->g->writer));
    return rc && rc != -EEXIST ? retry_failure(t) : RETRY;
}

// 0, -ERANGE for a conflict, -EPROTO if the batch is refused for good, or another -errno: it may be in the log.
static int send_batch(struct registry *g, int64_t offset, const uint8_t *batch, size_t n)
{
    struct kp_append_at_request_batch entry = {
        .expected_end = offset, .records = {.p = batch, .n = (int32_t)n}, .skip_to = -1};
    struct kp_append_at_request_partition part = {.batches = &entry, .batches_n = 1};
    struct kp_append_at_request_topic topic = {.topic_id = g->topic.id,
                                               .mirror = KP_STR_NULL,
                                               .partitions = &part,
                                               .partitions_n = 1,
                                               .registry = g->topic.owned};
    struct kp_append_at_request req = {.timeout_ms = REQUEST_MS, .topics = &topic, .topics_n = 1};
    struct kp_append_at_response resp;
    struct client_to to = {.route = CLIENT_NODE, .node = g->topic.leader, .no_retry = true};
    struct arena a;
    arena_init(&a, 0);
    int rc = client_ask(g->writer, to, KEY_APPEND_AT, &req, &resp, &a);
    if (!rc && (resp.topics_n != 1 || resp.topics->partitions_n != 1))
        rc = client_fail(g->writer, -EBADMSG, "the response to AppendAt lacks topic %s", g->cfg.topic);
    if (!rc) {
        const struct kp_append_at_response_partition *p = resp.topics->partitions;
        rc = registry_topic_error(g->writer, "writing to", g->cfg.topic, p->error_code, p->error_message);
        if (p->error_code == KERR_OFFSET_OUT_OF_RANGE)
            rc = SL_CANARY(REGISTRY_TRUSTS_CONFLICT) ? send_batch(g, p->end_offset, batch, n) : -ERANGE;
        if (p->error_code == KERR_POLICY_VIOLATION) // the topic was reserved or released just now
            rc = -EAGAIN;
    }
    arena_free(&a);
    return rc;
}

static int append(struct attempt *t)
{
    struct registry *g = t->g;
    const uint8_t *batch;
    size_t n;
    must_have(batch_builder_finish(&t->batch.builder, &BATCH_OPTIONS_DEFAULT, NULL, &batch, &n) ? NULL : t);
    // An earlier attempt at this offset may still arrive. It has the same bytes, since the store is the same.
    struct registry_doubt before = g->doubt;
    g->doubt = (struct registry_doubt){.offset = g->offset, .crc = batch_crc(batch)};
    int rc = send_batch(g, g->offset, batch, n);
    if (!rc) {
        t->wrote = true;
        g->changes++;
        return REGISTRY_OK;
    }
    if (rc == -EPROTO)
        return registry_refuse(t->x->call, REGISTRY_UNAVAILABLE, "The registry cannot store schemas: %s",
                               client_error(g->writer));
    if (rc != -ERANGE)
        return retry_failure(t);
    if (before.offset != g->doubt.offset) // an equal batch there is another client's
        g->doubt = (struct registry_doubt){.offset = -1};
    g->conflicts++;
    (void)snprintf(t->failure, sizeof(t->failure), "other changes kept coming first");
    return retry_after(t, backoff_nth(t->conflicts++, BACKOFF_NS, BACKOFF_MAX));
}

static int write_batch(struct attempt *t)
{
    struct registry *g = t->g;
    struct registry_call *c = t->x->call;
    if (!g->topic.exists)
        return create_topic(t);
    if (*g->topic.read_only && !t->x->taking_over) {
        t->inspects = !t->inspected; // a take-over counts at once
        return t->inspects ? RETRY
                           : registry_refuse(c, REGISTRY_NOT_PERMITTED, "The registry is read-only: %s.",
                                             g->topic.read_only);
    }
    // The topic of a standalone broker gets its replicas later.
    if (g->topic.lacks_min_insync && !t->raised && !t->x->taking_over) {
        t->raised = t->inspects = true;
        if (registry_topic_raise_min_insync(g))
            SL_LOG_EVERY(60000, SL_WARN, "registry", "min.insync.replicas should be 2: %s",
                         client_error(g->writer));
        return RETRY;
    }
    if (t->batch.too_large || (int64_t)batch_builder_size(&t->batch.builder) > g->topic.batch_max)
        return registry_refuse(c, REGISTRY_INVALID_SCHEMA,
                               "The change does not fit a batch of topic %s, which is limited to %lld bytes.",
                               g->cfg.topic, (long long)SL_MIN(g->topic.batch_max, (int64_t)BATCH_MAX));
    return append(t);
}

static int give_up(struct attempt *t)
{
    struct registry *g = t->g;
    if (g->lost)
        return registry_refuse(t->x->call, REGISTRY_NOT_PERMITTED, "The registry is read-only: %s.",
                               g->unreadable);
    if (!*t->failure && *g->unreadable)
        return registry_refuse_unreadable(t->x->call);
    if (!*t->failure)
        return registry_refuse(t->x->call, REGISTRY_TIMED_OUT, "The change timed out before it was written.");
    return registry_refuse(t->x->call, REGISTRY_TIMED_OUT,
                           "The change timed out, and may still take effect: %s.", t->failure);
}

static int attempt(struct attempt *t)
{
    struct registry *g = t->g;
    if (reactor_now(g->r) >= t->x->deadline || !registry_catch_up_until(g, t->x->deadline, t->inspects))
        return give_up(t);
    t->inspected |= t->inspects;
    t->inspects = false;
    // The next round may have begun, and failed in the middle of loading again.
    if (!g->loaded)
        return RETRY;
    if (g->doubt.landed) {
        g->changes++;
        return REGISTRY_OK;
    }
    batch_builder_reset(&t->batch.builder);
    t->batch.too_large = false;
    int rc = check_alias_unchanged(t->x->call);
    if (!rc)
        rc = t->x->decide(t->x, &t->batch);
    return rc || !(t->batch.builder.count || t->batch.too_large) ? rc : write_batch(t);
}

uint64_t registry_change_deadline(const struct registry *g)
{
    return reactor_now(g->r) + CHANGE_NS;
}

int registry_change_commit(struct registry_change *x)
{
    struct registry *g = x->call->registry;
    struct attempt t = {.x = x, .g = g, .batch = {.builder.limit = BATCH_MAX, .time = reactor_wall_ms(g->r)}};
    int rc;
    if (!x->deadline)
        x->deadline = registry_change_deadline(g);
    fiber_lock(&g->writing);
    while ((rc = attempt(&t)) == RETRY) {
    }
    g->doubt = (struct registry_doubt){.offset = -1};
    fiber_unlock(&g->writing);
    batch_builder_destroy(&t.batch.builder);
    // Reads by id do not catch up, and this node's clients should see the change in them too.
    if (t.wrote)
        (void)registry_catch_up_until(g, reactor_now(g->r) + SECOND, false);
    return rc;
}
