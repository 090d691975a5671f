// These functions collect what the parser needs, and keep it alive while the fiber waits for the parser. They do not suspend.
#ifndef SLUICE_TOOLS_REGISTRY_STORE_SOURCES_PRIVATE_H
#define SLUICE_TOOLS_REGISTRY_STORE_SOURCES_PRIVATE_H

#include "tools/registry/store/registry.h"

// Schemas that are held. Zeroed is empty.
struct registry_held {
    struct registry_schema **v;
    uint32_t n, cap;
};
struct registry_schema *registry_held_add(struct registry_held *h, struct registry_schema *schema);
void registry_held_release(struct registry_held *h);

// Resolves the references of `content`, a schema in the context of the call's subject. Its own references may be to softly deleted
// versions only with `deleted`. REGISTRY_OK or REGISTRY_INVALID_SCHEMA.
int registry_source_make(struct registry_call *c, const struct registry_content *content, bool deleted,
                         struct registry_held *held, struct registry_source *out);

#endif
