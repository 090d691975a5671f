// This file finds quotas that limit nobody: by their names, or because another overrides them. For each key a client gets only one
// quota, the first in Kafka's order (KIP-55), even if another is lower.
#include "tools/access/vet.h"

#include <errno.h>
#include <stdio.h>

#include "engine/base/must.h"
#include "proto/gen/describe_client_quotas_request.h"
#include "proto/gen/describe_client_quotas_response.h"
#include "proto/gen/keys.h"

typedef struct kp_describe_client_quotas_response_entry_data entry;
enum { WARNINGS_MAX = 5, TEXT_MAX = 256 };

// Whom a quota is for. NULL: it lacks that part; "": the default.
struct scope {
    const char *user, *client, *ip;
};

static void set_part(struct vet *v, struct scope *s, struct kp_str type, struct kp_str given)
{
    const char *name = given.n > 0 ? must_have(arena_strndup(v->arena, given.p, (size_t)given.n)) : "";
    if (kp_str_eq(type, KP_STR_LIT("user")))
        s->user = name;
    else if (kp_str_eq(type, KP_STR_LIT("client-id")))
        s->client = name;
    else
        s->ip = name;
}

static bool is_named(const char *part)
{
    return part && *part;
}

// The higher one wins: the user decides, and then the client id. 0: it is the quota of an address.
static int rank_of(struct scope s)
{
    return 3 * ((s.user != NULL) + is_named(s.user)) + (s.client != NULL) + is_named(s.client);
}

static bool includes(const char *part, const char *other)
{
    return !is_named(part) || (other && !strcmp(part, other));
}

// For all clients of `b`.
static bool overrides(struct scope a, struct scope b)
{
    return rank_of(a) > rank_of(b) && includes(a.user, b.user) && includes(a.client, b.client);
}

// An exception to a default is intended. But the quota of one client id is meant to hold whichever user it runs as.
static bool overrides_for_one_user(struct scope a, struct scope b)
{
    return is_named(a.user) && !b.user && is_named(b.client) && includes(a.client, b.client);
}

static const char *text_of(struct scope s, char text[TEXT_MAX])
{
    (void)snprintf(text, TEXT_MAX, "%s%.100s%s%s%.100s",
                   !s.user   ? ""
                   : *s.user ? "user="
                             : "user=<default>",
                   s.user ?: "", s.user && s.client ? "," : "",
                   !s.client   ? ""
                   : *s.client ? "client-id="
                               : "client-id=<default>",
                   s.client ?: "");
    return text;
}

static void warn(struct vet *v, struct scope winner, struct scope loser, struct kp_str key)
{
    char texts[3][TEXT_MAX];
    const struct scope both = {.user = winner.user, .client = loser.client};
    vet_add(v, VET_WARNING,
            "%.*s of %s has no effect%s, because the quota of %s overrides it: set it for %s instead", key.n,
            key.p, text_of(loser, texts[0]), overrides(winner, loser) ? "" : " for one user",
            text_of(winner, texts[1]), text_of(rank_of(both) > rank_of(winner) ? both : winner, texts[2]));
}

static struct scope scope_of(struct vet *v, const entry *e)
{
    struct scope s = {0};
    for (int32_t i = 0; i < e->entity_n; i++)
        set_part(v, &s, e->entity[i].entity_type, e->entity[i].entity_name);
    return s;
}

static const double *value_of(const entry *e, struct kp_str key)
{
    for (int32_t k = 0; k < e->values_n; k++)
        if (kp_str_eq(e->values[k].key, key))
            return &e->values[k].value;
    return NULL;
}

// Returns whether it warned.
static bool compare(struct vet *v, struct scope own, struct kp_str key, const entry *e, bool wholly)
{
    const struct scope other = scope_of(v, e);
    if (!value_of(e, key) || !rank_of(own) || !rank_of(other))
        return false;
    if (wholly ? overrides(other, own) : overrides_for_one_user(other, own))
        warn(v, other, own, key);
    else if (wholly && overrides(own, other) && !is_named(own.client)) // naming the client id is the remedy
        warn(v, own, other, key);
    else
        return false;
    return true;
}

static void vet_overrides(struct vet *v, struct scope own, struct kp_str key,
                          const struct kp_describe_client_quotas_response *all)
{
    int left = WARNINGS_MAX;
    for (int32_t i = 0; i < all->entries_n && left; i++)
        left -= compare(v, own, key, &all->entries[i], true);
    for (int32_t i = 0; i < all->entries_n && left; i++)
        left -= compare(v, own, key, &all->entries[i], false);
    if (!left)
        vet_add(v, VET_WARNING, "there may be more such quotas: see `sluice quota list`");
}

static bool is_same(const char *part, const char *other)
{
    return part && other ? !strcmp(part, other) : part == other;
}

static void vet_replacement(struct vet *v, struct scope own, struct kp_str key, const entry *e)
{
    const struct scope other = scope_of(v, e);
    const double *old = value_of(e, key);
    if (old && is_same(own.user, other.user) && is_same(own.client, other.client) &&
        is_same(own.ip, other.ip))
        vet_add(v, VET_WARNING, "this quota exists: its %.*s=%.15g will be replaced", key.n, key.p, *old);
}

static void vet_name(struct vet *v, const char *type, const char *name)
{
    if (name && vet_has_blanks(name))
        vet_add(v, VET_REFUSAL,
                "%s '%s' has a blank at one end, or a control character: a quota applies only to exactly "
                "that name",
                type, name);
    else if (name && !strcmp(name, "*"))
        vet_add(v, VET_REFUSAL, "%s '*': quotas have no wildcards; set the default instead", type);
}

int vet_quota(struct vet *v, struct client *c, const struct kp_alter_client_quotas_request_entry_data *change,
              bool is_new)
{
    const struct kp_describe_client_quotas_request q = {0};
    struct kp_describe_client_quotas_response all;
    struct scope own = {0};
    bool sets = false;
    for (int32_t k = 0; k < change->ops_n; k++)
        sets |= !change->ops[k].remove;
    if (!sets)
        return 0;
    for (int32_t i = 0; i < change->entity_n; i++)
        set_part(v, &own, change->entity[i].entity_type, change->entity[i].entity_name);
    vet_name(v, "user", own.user);
    vet_name(v, "client id", own.client);
    if (own.user && !strncmp(own.user, "User:", strlen("User:")))
        vet_add(v, VET_REFUSAL, "user '%s': a quota takes the name without User:", own.user);
    int rc = client_ask(c, (struct client_to){0}, KEY_DESCRIBE_CLIENT_QUOTAS, &q, &all, v->arena);
    for (int32_t k = 0; !rc && k < change->ops_n; k++) {
        if (change->ops[k].remove)
            continue;
        for (int32_t i = 0; is_new && i < all.entries_n; i++)
            vet_replacement(v, own, change->ops[k].key, &all.entries[i]);
        vet_overrides(v, own, change->ops[k].key, &all);
    }
    return rc == -EPROTONOSUPPORT ? 0 : rc;
}
