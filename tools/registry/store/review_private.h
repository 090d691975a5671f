// A review compares a client's schema with the versions of its subject. The parser may take seconds, during which the store changes, so a
// review works on a snapshot. Its verdict counts as long as a new snapshot would be the same, whatever happens to other subjects.
#ifndef SLUICE_TOOLS_REGISTRY_STORE_REVIEW_PRIVATE_H
#define SLUICE_TOOLS_REGISTRY_STORE_REVIEW_PRIVATE_H

#include "tools/registry/store/sources_private.h"

struct review_version {
    struct registry_schema *schema;
    int32_t number, id;
    bool deleted;
};

struct registry_review {
    struct registry_call *c;
    const struct registry_request *request;
    struct registry_held held;
    // The snapshot.
    struct review_version *versions; // the latest first
    uint32_t versions_n;
    const struct json *config; // may be NULL
    bool importing;
    struct registry_content
        content; // the request's, with the versions of references, and with the metadata and rules that it inherits
    struct registry_source source;
    int unresolved; // why `source` is incomplete: a registry_code whose message the call has
    bool printed;   // the text of `content` is canonical
};

// Does not suspend. Takes the snapshot. registry_review_end follows.
void registry_review_begin(struct registry_review *r, struct registry_call *c,
                           const struct registry_request *q);
void registry_review_end(struct registry_review *r);
// Does not suspend. Whether a new snapshot would be the same.
bool registry_review_is_current(const struct registry_review *r);

// Finds an equal schema, and sets *out to its version or to NULL. The closest match wins, and among those the latest. Its text and
// references may differ from the request's. It needs the parser only if no text is equal (R7).
int registry_review_find(struct registry_review *r, bool deleted, const struct review_version **out);
// Parses the schema, and makes its text canonical.
int registry_review_print(struct registry_review *r);
// Compares it with `only`, or if that is NULL with the versions that the subject's level requires. It applies
// validateNewSchemas and compatibilityPolicy.
int registry_review_compare(struct registry_review *r, const struct review_version *only);

#endif
