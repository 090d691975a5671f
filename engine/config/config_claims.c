/* People write keys such as security.protocol and sasl.enabled to say how the listeners are secured, although
 * no broker has them. Kafka ignores them. They protect nothing, so the broker starts only if it is as closed
 * as such a key says. */
#include "engine/config/config_private.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define SASL_SWITCHES "sasl.enable|sasl.enabled"

static const char PROTOCOL[] = "security.protocol";

/* Every listener for clients must have the protocol, or the one that the key names. */
static bool protocol_holds(const struct config *c, const char *key, const char *word)
{
    size_t protocol = CFG_PLAINTEXT;
    bool all = !strcmp(key, PROTOCOL);
    bool holds = config_word_in("PLAINTEXT|SSL|SASL_PLAINTEXT|SASL_SSL", word, true, &protocol);
    for (size_t i = 0; i < c->listener_count && protocol != CFG_PLAINTEXT; i++) {
        const struct cfg_listener *l = &c->listeners[i];
        if (all ? !l->controller : config_key_of_listener(key, l->name) != NULL)
            holds &= (size_t)l->protocol == protocol;
    }
    return holds;
}

/* If the key turns SASL or TLS on, some client listener must use that. On a pure controller, its controller listeners count. */
static bool switch_holds(const struct config *c, const char *key, const char *word)
{
    bool sasl = config_word_in(SASL_SWITCHES, key, false, NULL);
    bool holds = !*word || config_word_in("false|no|off|0", word, true, NULL);
    for (size_t i = 0; i < c->listener_count; i++) {
        enum cfg_protocol p = c->listeners[i].protocol;
        if (!c->listeners[i].controller || !cfg_is_broker(c))
            holds |= sasl ? cfg_protocol_sasl(p) : p == CFG_SSL || p == CFG_SASL_SSL;
    }
    return holds;
}

/* Whether the list has this listener with its port. Its host there must be the same or a wildcard, unless the listener requires SASL. */
static bool is_listed(const struct cfg_listener *l, const char *list)
{
    char name[sizeof(l->name) + sizeof("://")], port[sizeof(":65535")];
    size_t name_n = (size_t)snprintf(name, sizeof(name), "%s://", l->name),
           port_n = (size_t)snprintf(port, sizeof(port), ":%u", l->port);
    for (const char *p = list; *(p += strspn(p, ", ")); p += strcspn(p, ", ")) {
        size_t n = strcspn(p, ", ");
        if (n < name_n + port_n || strncasecmp(p, name, name_n) != 0 ||
            strncmp(p + n - port_n, port, port_n) != 0)
            continue;
        char *host = config_strndup(p + name_n, n - name_n - port_n);
        bool same = !*host || !strcmp(host, "0.0.0.0") || !strcmp(host, l->host);
        free(host);
        return same || cfg_protocol_sasl(l->protocol);
    }
    return false;
}

/* `listener` is a misspelled `listeners`. The images then listen as advertised.listeners says, on every address. */
static bool listeners_hold(const struct config *c, const char *key, const char *word)
{
    bool holds = true;
    (void)key;
    for (size_t i = 0; i < c->listener_count; i++)
        holds &= is_listed(&c->listeners[i], word);
    return holds;
}

/* The broker never checks a token's scope. So the key is harmless only if it is empty, or if no listener accepts OAuth tokens. */
static bool scope_holds(const struct config *c, const char *key, const char *word)
{
    const char *url = c->values[CFG_SASL_OAUTHBEARER_JWKS_ENDPOINT_URL].text;
    bool tokens = url && *url;
    (void)key;
    for (size_t i = 0; i < c->scoped_count; i++)
        tokens |= c->scoped[i].key == CFG_SASL_OAUTHBEARER_JWKS_ENDPOINT_URL;
    return !tokens || !*word;
}

#define NOT_AS_SAID "the listeners are not as it says: "
#define USE_THE_MAP NOT_AS_SAID "set their protocols in listener.security.protocol.map, and remove it"
#define MAP_DECIDES "listener.security.protocol.map sets the protocols"

static const struct claim {
    const char *keys;
    bool (*holds)(const struct config *c, const char *key, const char *word);
    const char *refusal, *warning;
} claims[] = {
    {PROTOCOL, protocol_holds, USE_THE_MAP, MAP_DECIDES},
    {SASL_SWITCHES "|ssl.enable|ssl.enabled|tls.enable|tls.enabled", switch_holds, USE_THE_MAP, MAP_DECIDES},
    {"listener", listeners_hold, NOT_AS_SAID "did you mean listeners? If not, remove it",
     "did you mean listeners?"},
    {"sasl.oauthbearer.expected.scope", scope_holds,
     "tokens of any scope would be accepted: restrict them with sasl.oauthbearer.expected.audience, and "
     "remove it",
     "a token's scope is never checked"},
};

static const struct claim *claim_of(const char *key)
{
    const char *name = strcmp(config_base_key(key), PROTOCOL) ? key : PROTOCOL;
    for (size_t i = 0; i < SL_ARRAY_LEN(claims); i++)
        if (config_word_in(claims[i].keys, name, false, NULL))
            return &claims[i];
    return NULL;
}

bool config_is_claim(const char *key)
{
    return claim_of(key) != NULL;
}

int config_check_claims(struct config *c, char *err, size_t err_len)
{
    for (size_t i = 0; i < c->setting_count; i++) {
        const struct cfg_setting *s = &c->settings[i];
        const struct claim *claim = s->counts ? claim_of(s->key) : NULL;
        if (!claim)
            continue;
        const char *where = s->where ? s->where : "", *colon = s->where ? ": " : "";
        char *copy = config_strndup(s->value, strlen(s->value));
        bool holds = claim->holds(c, s->key, config_trim_text(copy));
        free(copy);
        if (!holds) {
            config_fail(err, err_len, "%s%s%s is not a broker's key, and %s", where, colon, s->key,
                        claim->refusal);
            return -ENOENT;
        }
        config_note(c, true, "%s%s%s is not a broker's key and has no effect: remove it; %s", where, colon,
                    s->key, claim->warning);
    }
    return 0;
}
