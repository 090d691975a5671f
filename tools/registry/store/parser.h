// What the registry needs of a parser of schemas. tools/registry supplies the real one, and the simulator its own.
#ifndef SLUICE_TOOLS_REGISTRY_STORE_PARSER_H
#define SLUICE_TOOLS_REGISTRY_STORE_PARSER_H

#include "tools/registry/store/content.h"

enum registry_form {
    REGISTRY_CANONICAL,
    REGISTRY_NORMALIZED,
    REGISTRY_KEY,            // equal schemas have equal keys, which are never stored
    REGISTRY_NORMALIZED_KEY, // the same with normalize=true
    REGISTRY_UNIFORM,        // canonical, but Protobuf with one spelling for each literal, as 0.3.0 stored it
    REGISTRY_STRIPPED, // canonical, but Protobuf without the custom options that Confluent's registry drops from a descriptor
    REGISTRY_VALIDATED,  // canonical, after the checks of validateNewSchemas
    REGISTRY_SERIALIZED, // Protobuf as a descriptor in base64
    REGISTRY_RESOLVED,   // Avro with the referenced types written out
};

struct registry_import {
    const char *name;
    const struct registry_content *content;
};

// A schema with all that it refers to, directly or not. An import comes after its own imports.
struct registry_source {
    const struct registry_content *content;
    struct registry_import *imports;
    uint32_t imports_n;
    int32_t version; // for messages; 0: it has none yet
};

// Both functions are called from a fiber, and may suspend. They replace *out with the text or with reasons, one a line, and return
// REGISTRY_OK, REGISTRY_INCOMPATIBLE, REGISTRY_INVALID_SCHEMA or REGISTRY_UNAVAILABLE.
struct registry_parser {
    int (*print)(void *arg, const struct registry_source *schema, enum registry_form form, struct sbuf *out);
    // `earlier` has the latest version first. `directions`: REGISTRY_BACKWARD, REGISTRY_FORWARD or both.
    // `lenient`: compatibilityPolicy is LENIENT.
    int (*compare)(void *arg, const struct registry_source *schema, const struct registry_source *earlier,
                   uint32_t n, unsigned directions, bool lenient, struct sbuf *out);
    void *arg;
};

#endif
