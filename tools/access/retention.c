// This file reads a topic's retention, and holds records that are about to be written against it. See retention.h.
#include "tools/access/retention_private.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/kerr.h"
#include "engine/base/time_units.h"

#define TIMESTAMP_TYPE "message.timestamp.type"
enum { NEW_TOPIC_WAIT_MS = 5000 }; // for a broker that does not know the topic yet

static const char *const KEYS[] = {RETENTION_KEY_NAMES, TIMESTAMP_TYPE, NULL};

static bool has_word(struct kp_str value, const char *word)
{
    return value.n > 0 && memmem(value.p, (size_t)value.n, word, strlen(word));
}

bool retention_read_number(struct kp_str text, int64_t *out)
{
    char digits[32], *end = NULL;
    // Brokers ignore blanks around a number, and zeros before it.
    while (text.n > 0 && (uint8_t)text.p[text.n - 1] <= ' ')
        text.n--;
    while (text.n > 1 && ((uint8_t)*text.p <= ' ' || *text.p == '0' || *text.p == '+'))
        text = (struct kp_str){text.p + 1, text.n - 1};
    *out = -1;
    if (text.n <= 0 || (size_t)text.n >= sizeof(digits))
        return false;
    (void)snprintf(digits, sizeof(digits), "%.*s", text.n, text.p);
    int64_t n = strtoll(digits, &end, 10);
    *out = *end ? -1 : n;
    return !*end;
}

bool retention_read(const struct kp_str values[RETENTION_KEYS], struct retention *out)
{
    bool ok = retention_read_number(values[RETENTION_MS], &out->ms);
    ok &= retention_read_number(values[RETENTION_BYTES], &out->bytes);
    if (!has_word(values[CLEANUP_POLICY], "delete"))
        out->ms = out->bytes = -1;
    out->compacts = has_word(values[CLEANUP_POLICY], "compact");
    return ok;
}

struct retention retention_of(const config_list *settings)
{
    struct kp_str values[RETENTION_KEYS];
    struct retention r;
    for (enum retention_key k = 0; k < RETENTION_KEYS; k++)
        values[k] = config_list_value(settings, KEYS[k]);
    (void)retention_read(values, &r);
    return r;
}

int64_t retention_read_age_limit(struct client *c, const char *topic, struct arena *a)
{
    uint64_t deadline = SL_MIN(client_deadline(c), reactor_now(reactor_current()) + NEW_TOPIC_WAIT_MS * MS);
    const config_list *settings = NULL;
    uint32_t tries = 0;
    do
        settings = lookup_topic_configs(c, topic, KEYS, a);
    while (settings && settings->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION &&
           client_pause(c, ++tries, deadline));
    if (!settings || has_word(config_list_value(settings, TIMESTAMP_TYPE), "LogAppendTime"))
        return -1;
    return retention_of(settings).ms;
}

bool retention_has_expired(int64_t limit_ms, int64_t timestamp_ms, int64_t now_ms)
{
    return limit_ms >= 0 && timestamp_ms >= 0 && now_ms - timestamp_ms > limit_ms;
}

// A limit that arriving records exceed.
struct excess {
    enum retention_key key;
    int64_t limit, source_limit, needed;
    const char *what; // that `needed` measures
    bool severe;
};

static void add_excess(struct vet *v, const struct arrival *a, struct excess e)
{
    const char *key = KEYS[e.key];
    bool refuses = e.severe && !a->accepted;
    if (e.source_limit >= 0 && e.source_limit <= e.limit)
        vet_add(v, VET_NOTE, "the oldest records may soon be deleted by %s, in the copy as in the source",
                key);
    else
        vet_add(v, refuses ? VET_REFUSAL : VET_LOSS,
                "topic %s has %s=%" PRId64 ", and %s %" PRId64
                ", so retention may delete records at once. To keep them, first run `sluice topic %s %s "
                "%s%s=-1%s`%s",
                a->topic, key, e.limit, e.what, e.needed, a->exists ? "alter" : "create", a->topic,
                a->exists ? "" : "-c ", key, a->where, refuses ? "; --yes accepts the loss" : "");
}

void vet_arrival(struct vet *v, const struct arrival *a)
{
    const struct retention own = retention_of(a->settings),
                           source = a->source ? retention_of(a->source) : (struct retention){-1, -1};
    if (retention_has_expired(own.ms, a->oldest, a->now))
        add_excess(v, a,
                   (struct excess){RETENTION_MS, own.ms, source.ms, a->now - a->oldest,
                                   "the oldest record's age in ms is",
                                   .severe = !a->source || retention_has_expired(own.ms, a->newest, a->now)});
    if (own.bytes >= 0 && a->most_bytes > own.bytes)
        add_excess(v, a,
                   (struct excess){RETENTION_BYTES, own.bytes, source.bytes, a->most_bytes,
                                   "a partition's size without compression is",
                                   .severe = !a->source && a->least_bytes > own.bytes});
}
