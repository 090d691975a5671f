// The checks and the commands read topics, settings and clocks through these functions. Those that take a client run on a fiber of its
// reactor, and the others are pure. Results live in `a`.
#ifndef SLUICE_TOOLS_ACCESS_LOOKUP_H
#define SLUICE_TOOLS_ACCESS_LOOKUP_H

#include "engine/client/admin.h"
#include "engine/client/node_clock.h"
#include "proto/gen/metadata_response.h"

typedef struct kp_metadata_response_metadata_response_topic metadata_topic;

// Of brokers.
struct id_list {
    int32_t *v;
    int32_t n;
};
bool id_list_has(struct id_list list, int32_t id);

// Metadata of the named topics, or of all when n is 0, sorted by name and partition. It creates none. 0, or -errno with client_error.
int lookup_topics(struct client *c, const char *const *names, uint32_t n, struct kp_metadata_response *out,
                  struct arena *a);
// Describes `keys`, a list that ends with NULL, with their synonyms. NULL: there is no response.
const config_list *lookup_topic_configs(struct client *c, const char *topic, const char *const *keys,
                                        struct arena *a);
// The same for a broker, which is asked itself, and only once.
const config_list *lookup_broker_configs(struct client *c, int32_t id, const char *const *keys,
                                         struct arena *a);
// NULL: it is not listed or has no value, or `list` is NULL.
const char *lookup_value(const config_list *list, const char *key, struct arena *a);
// The last change of `key`; NULL: there is none.
const struct client_setting *lookup_change(const struct client_setting *changes, uint32_t n, const char *key);

struct broker_clock {
    struct client *client;
    struct arena *arena;
    struct client_to to; // its `node` is the broker
    struct node_clock_query q;
    const char *failure; // NULL: it has responded
    struct node_clock clock;
    bool known, untrusted;
};
// Asks the *n brokers that the client knows all at once, so that equal clocks show the same time. A `timeout_ms` of 0 is the client's.
const struct broker_clock *lookup_clocks(struct client *c, uint32_t timeout_ms, uint32_t *n, struct arena *a);

#endif
