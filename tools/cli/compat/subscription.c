#include "tools/cli/compat/subscription.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/sort.h"
#include "engine/base/time_units.h"
#include "proto/gen/metadata_request.h"
#include "tools/cli/commands/group.h"
#include "tools/cli/commands/topic.h"
#include "tools/cli/compat/compat.h"
#include "tools/cli/member.h"
#include "tools/cli/signals.h"

enum {
    TICK_MS = 20,
    RETRY_MS = 250,  // between requests for a topic that is missing
    LEAVE_MS = 30000 // for the last commit and for leaving the group
};

struct run {
    struct subscription *s;
    struct pattern include;
    struct arena arena;        // of `known`
    struct client_part *known; // the partitions at the last refresh, sorted
    uint32_t known_n;
    uint64_t refreshed_at;
    bool reading, over, warned;
    struct fiber_wait helpers;
};

static volatile sig_atomic_t interrupted;

static void on_signal(int sig)
{
    signal_ends_init(sig);
    interrupted = 1;
}

static uint64_t now_ms(void)
{
    return io_now_ns(reactor_io(reactor_current())) / MS;
}

// ---- properties ---------------------------------------------------------------------------------------------------------
static bool read_reset(struct subscription *s, const char *text)
{
    static const char by_duration[] = "by_duration:";
    int64_t ago;
    if (strcmp(text, "earliest") == 0 || strcmp(text, "latest") == 0)
        s->r.reset = *text == 'e' ? CLIENT_EARLIEST : CLIENT_LATEST;
    else if (strcmp(text, "none") == 0)
        s->r.reset = READER_NO_RESET;
    else if (strncmp(text, by_duration, strlen(by_duration)) == 0 &&
             java_duration(text + strlen(by_duration), &ago) && ago >= 0)
        s->r.reset = SL_MAX(reactor_wall_ms(reactor_current()) - ago, 1);
    else
        return !compat_fail(s->c, stderr,
                            "auto.offset.reset=%s: must be earliest, latest, none or by_duration:PnDTnHnMnS",
                            text);
    return true;
}

bool subscription_configure(struct subscription *s, const struct properties *p, const char *reset)
{
    struct cli *c = s->c;
    const char *level = java_trim(&c->arena, properties_get(p, "isolation.level", "read_uncommitted"));
    int64_t fetch_bytes, part_bytes;
    bool exclude;
    level = cli_flag(c, "isolation-level") ? cli_option(c, "isolation-level") : level;
    s->r.committed = strcmp(level, "read_committed") == 0;
    if (!s->r.committed && strcmp(level, "read_uncommitted") != 0)
        return !compat_fail(c, stderr, "isolation.level=%s: must be read_committed or read_uncommitted",
                            level);
    if (!read_reset(s, java_trim(&c->arena, properties_get(p, "auto.offset.reset", reset))) ||
        !properties_boolean(p, "enable.auto.commit", true, &s->commit) ||
        !properties_boolean(p, "allow.auto.create.topics", true, &s->create) ||
        !properties_boolean(p, "exclude.internal.topics", true, &exclude) ||
        !properties_number(p, "metadata.max.age.ms", 0, INT64_MAX, 300000, &s->max_age_ms) ||
        !properties_number(p, "fetch.max.bytes", 0, INT32_MAX, 0, &fetch_bytes) ||
        !properties_number(p, "max.partition.fetch.bytes", 0, INT32_MAX, 0, &part_bytes) ||
        !properties_lack(p, "interceptor.classes", "Java classes cannot be loaded"))
        return false;
    s->internal = !exclude;
    s->r.fetch_bytes = (int32_t)fetch_bytes;
    s->r.part_bytes = (int32_t)part_bytes;
    return true;
}

// ---- metadata -----------------------------------------------------------------------------------------------------------
// The partitions to read now, sorted, in `a`. 0 or -errno with client_error.
static int look(struct run *x, struct arena *a, struct client_part **out, uint32_t *n)
{
    struct subscription *s = x->s;
    const char *topic = cli_option(s->c, "topic");
    struct kp_metadata_request_metadata_request_topic one = {.name = kp_str_of(topic)};
    const struct kp_metadata_request req = {
        .topics = &one, .topics_n = topic ? 1 : -1, .allow_auto_topic_creation = s->create};
    struct kp_metadata_response m;
    size_t most = 0;
    int rc = client_ask(s->r.client, (struct client_to){0}, KEY_METADATA, &req, &m, a);
    x->refreshed_at = now_ms();
    if (rc)
        return rc;
    for (int32_t t = 0; t < m.topics_n; t++)
        most += (size_t)SL_MAX(m.topics[t].partitions_n, 0);
    SL_ASSERT(*out = arena_array(a, most + 1, sizeof(**out)));
    *n = 0;
    for (int32_t t = 0; t < m.topics_n; t++) {
        const char *name = arena_strndup(a, m.topics[t].name.p, (size_t)SL_MAX(m.topics[t].name.n, 0));
        int16_t error = m.topics[t].error_code;
        if (topic && error && !kerr_retriable(error))
            return client_fail(s->r.client, -EPROTO, "%s: %s: %s", topic, kerr_name(error), kerr_text(error));
        if (!topic && ((m.topics[t].is_internal && !s->internal) || !pattern_matches(&x->include, name)))
            continue;
        for (int32_t i = 0; i < m.topics[t].partitions_n; i++)
            if (s->partition < 0 || s->partition == i)
                (*out)[(*n)++] = (struct client_part){.topic = name, .partition = i};
    }
    sl_sort(*out, *n, sizeof(**out), reset_compare);
    return 0;
}

// A member takes its topics from the command's arguments.
static int subscribe(struct run *x)
{
    struct args *a = x->s->c->args;
    a->rest_n = 0;
    for (uint32_t i = 0; i < x->known_n; i++) {
        if (i && x->known[i].topic == x->known[i - 1].topic)
            continue;
        if (a->rest_n == ARGS_MAX)
            return client_fail(x->s->r.client, -E2BIG, "--include: a group's member reads at most %d topics",
                               ARGS_MAX);
        a->rest[a->rest_n++] = arena_strndup(&x->s->c->arena, x->known[i].topic, strlen(x->known[i].topic));
    }
    return 0;
}

// Sets r.stale if the partitions have changed. 0 or -errno with client_error.
static int refresh(struct run *x)
{
    struct client_part *found = NULL;
    struct arena a;
    uint32_t n = 0;
    arena_init(&a, 0);
    int rc = look(x, &a, &found, &n);
    bool same = n == x->known_n;
    for (uint32_t i = 0; !rc && same && i < n; i++)
        same = reset_compare(&found[i], &x->known[i]) == 0;
    if (rc || same) {
        arena_free(&a);
        return rc;
    }
    arena_free(&x->arena);
    x->arena = a;
    x->known = found;
    x->known_n = n;
    x->s->r.stale = true;
    return x->s->group ? subscribe(x) : 0;
}

// While a group forms, its coordinator's connection serves no other request.
static void refresh_fiber(void *arg)
{
    struct run *x = arg;
    struct subscription *s = x->s;
    while (!x->over) {
        fiber_sleep((uint64_t)TICK_MS * MS);
        if (x->reading && !s->r.joining &&
            now_ms() - x->refreshed_at >= (uint64_t)SL_MAX(s->max_age_ms, (int64_t)RETRY_MS))
            refresh(x);
        s->r.stop |= s->r.stale && !s->group;
    }
    fiber_wait_done(&x->helpers);
}

// ---- reading ------------------------------------------------------------------------------------------------------------
static void watch_fiber(void *arg)
{
    struct run *x = arg;
    struct subscription *s = x->s;
    uint64_t active_at = now_ms(), done_at = 0;
    for (int64_t seen = 0; !x->over; seen = s->taken) {
        fiber_sleep((uint64_t)TICK_MS * MS);
        if (seen != s->taken || (s->r.joining && !s->group_idles))
            active_at = now_ms();
        s->timed_out |= !s->r.done && s->idle_ms >= 0 && now_ms() - active_at > (uint64_t)s->idle_ms;
        if (!s->timed_out && !interrupted && !s->r.done)
            continue;
        s->r.stop = s->r.done = true;
        done_at = done_at ? done_at : now_ms();
        if (!s->group || !x->reading || now_ms() - done_at > LEAVE_MS)
            client_give_up(s->r.client);
    }
    fiber_wait_done(&x->helpers);
}

// Gives the reader the known partitions; those that it had keep their offsets.
static void assign(struct run *x)
{
    struct subscription *s = x->s;
    struct reader_part *parts = compat_array(s->c, x->known_n, sizeof(*parts));
    for (uint32_t i = 0; i < x->known_n; i++) {
        const struct client_part *p = &x->known[i];
        const char *topic = i && p->topic == p[-1].topic
                                ? parts[i - 1].topic
                                : arena_strndup(&s->c->arena, p->topic, strlen(p->topic));
        parts[i] = (struct reader_part){.topic = topic,
                                        .partition = p->partition,
                                        .at = s->partition < 0 ? -1 : s->start,
                                        .until = INT64_MAX};
    }
    for (const struct reader_part *old = s->r.parts; old && old < s->r.parts + s->r.parts_n; old++) {
        const struct client_part key = {.topic = old->topic, .partition = old->partition},
                                 *p = x->known_n
                                          ? bsearch(&key, x->known, x->known_n, sizeof(key), reset_compare)
                                          : NULL;
        if (p)
            parts[p - x->known].at = old->at;
    }
    s->r.parts = parts;
    s->r.parts_n = x->known_n;
    s->r.stale = false;
}

// 0: the run is over; -EAGAIN: the partitions have changed.
static int read_known(struct run *x)
{
    struct subscription *s = x->s;
    if (s->group)
        return member_run(s->c, s->group, s->commit ? 0 : MEMBER_NO_COMMIT, &s->r);
    int rc = reader_place(&s->r, s->partition < 0 ? s->r.reset : s->start);
    rc = rc ? rc : reader_run(&s->r);
    return !rc && s->r.stale ? -EAGAIN : rc;
}

// Whether Java's consumer would go on trying. A client that is closed out before its first response lacks credentials.
static bool passes(const struct run *x, int rc)
{
    return rc == -EAGAIN || rc == -ENOENT || rc == -ETIMEDOUT || rc == -ECONNREFUSED ||
           (x->known && (rc == -ECONNRESET || rc == -EPIPE || rc == -ECONNABORTED || rc == -EHOSTUNREACH ||
                         rc == -ECANCELED));
}

static int follow(struct run *x)
{
    struct subscription *s = x->s;
    const struct sigaction end = {.sa_handler = on_signal, .sa_flags = (int)SA_RESETHAND};
    for (;;) {
        sigaction(SIGINT, &end, NULL); // member_run installs its own
        sigaction(SIGTERM, &end, NULL);
        int rc = refresh(x);
        if (!s->group && s->r.stale)
            assign(x);
        if (!rc && !x->known_n)
            rc = client_fail(s->r.client, -ENOENT, "there is no such topic or partition now: %s",
                             cli_option(s->c, cli_flag(s->c, "topic") ? "topic" : "include"));
        x->reading = !rc && !s->r.done;
        s->r.stop = s->r.done;
        rc = x->reading ? read_known(x) : rc;
        x->reading = false;
        if (s->r.done || !rc || !passes(x, rc))
            return s->r.done ? 0 : rc;
        if (rc != -EAGAIN && !x->warned)
            cli_warn("%s; waiting", client_error(s->r.client));
        x->warned |= rc != -EAGAIN;
        // A pattern needs the metadata of all topics.
        fiber_sleep((uint64_t)RETRY_MS * MS * (x->include.n && rc == -ENOENT ? 4 : 1));
    }
}

bool subscription_run(struct subscription *s)
{
    struct run x = {.s = s};
    if (!compat_connect(s->c) || !compat_pattern(s->c, &x.include, cli_option(s->c, "include")))
        return false;
    s->r.client = s->c->client;
    arena_init(&x.arena, 0);
    fiber_wait_add(&x.helpers, 2);
    SL_ASSERT(fiber_spawn(reactor_current(), watch_fiber, &x, 0) &&
              fiber_spawn(reactor_current(), refresh_fiber, &x, 256 << 10));
    int rc = follow(&x);
    if (rc)
        compat_fail(s->c, stderr, "%s", client_error(s->r.client));
    x.over = true;
    client_give_up(s->r.client);
    fiber_wait(&x.helpers);
    arena_free(&x.arena);
    pattern_free(&x.include);
    return rc == 0;
}
