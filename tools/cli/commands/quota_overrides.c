// For each key a client gets only one quota, the first in Kafka's order (KIP-55), even if another is lower. This file warns where that
// makes a quota useless.
#include "tools/cli/commands/quota.h"

#include <string.h>

#include "proto/gen/describe_client_quotas_request.h"
#include "proto/gen/keys.h"

typedef struct kp_describe_client_quotas_response_entry_data entry;
enum { WARNINGS_MAX = 5, TEXT_MAX = 256 };

// Whom a quota is for. NULL: it lacks that part; "": the default.
struct scope {
    const char *user, *client;
};

static void set_part(struct scope *s, const char *type, const char *name)
{
    if (!strcmp(type, "user"))
        s->user = name;
    else if (!strcmp(type, "client-id"))
        s->client = name;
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

static void warn(struct scope winner, struct scope loser, struct kp_str key)
{
    char texts[3][TEXT_MAX];
    const struct scope both = {winner.user, loser.client};
    cli_warn("%.*s of %s has no effect%s, because the quota of %s overrides it: set it for %s instead", key.n,
             key.p, text_of(loser, texts[0]), overrides(winner, loser) ? "" : " for one user",
             text_of(winner, texts[1]), text_of(rank_of(both) > rank_of(winner) ? both : winner, texts[2]));
}

// Returns whether it warned.
static bool compare(struct cli *c, struct scope own, struct kp_str key, const entry *e, bool wholly)
{
    struct scope other = {0};
    int32_t k = 0;
    while (k < e->values_n && !kp_str_eq(e->values[k].key, key))
        k++;
    for (int32_t i = 0; i < e->entity_n; i++)
        set_part(&other, cli_text(c, e->entity[i].entity_type), cli_text(c, e->entity[i].entity_name) ?: "");
    if (k >= e->values_n || !rank_of(other))
        return false;
    if (wholly ? overrides(other, own) : overrides_for_one_user(other, own))
        warn(other, own, key);
    else if (wholly && overrides(own, other) && !is_named(own.client)) // naming the client id is the remedy
        warn(own, other, key);
    else
        return false;
    return true;
}

void quota_warn_of_overrides(struct cli *c, const struct quota_entity *who, const quota_change *changes,
                             uint32_t n)
{
    const struct kp_describe_client_quotas_request all = {0};
    struct kp_describe_client_quotas_response r;
    struct scope own = {0};
    for (uint32_t i = 0; i < who->n; i++)
        set_part(&own, who->parts[i].type, who->parts[i].name);
    if (!rank_of(own) ||
        client_ask(c->client, (struct client_to){0}, KEY_DESCRIBE_CLIENT_QUOTAS, &all, &r, &c->arena))
        return;
    for (uint32_t k = 0; k < n; k++) {
        int left = changes[k].remove ? 0 : WARNINGS_MAX;
        for (int32_t i = 0; i < r.entries_n && left; i++)
            left -= compare(c, own, changes[k].key, &r.entries[i], true);
        for (int32_t i = 0; i < r.entries_n && left; i++)
            left -= compare(c, own, changes[k].key, &r.entries[i], false);
        if (!left && !changes[k].remove)
            cli_warn("there may be more such quotas: see `sluice quota list`");
    }
}
