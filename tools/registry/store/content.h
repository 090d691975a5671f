// A schema's content is all that decides whether two schemas are the same. This module never parses the text. Pure.
#ifndef SLUICE_TOOLS_REGISTRY_STORE_CONTENT_H
#define SLUICE_TOOLS_REGISTRY_STORE_CONTENT_H

#include "engine/base/uuid.h"
#include "tools/registry/store/values.h"

enum {
    REGISTRY_TEXT_MAX = 1 << 20,      // bytes of a new schema's text
    REGISTRY_METADATA_MAX = 32 << 10, // bytes of new metadata, of a rule set, or of a subject's settings
    REGISTRY_REFERENCES_MAX = 1000,   // of a new schema, directly or not
    REGISTRY_LATEST = -1,             // as a version
    REGISTRY_GUID_TEXT = 36,
};

struct registry_reference {
    const char *name, *subject; // the subject as it was written: see registry_name_beside
    int32_t version;
};

struct registry_content {
    const char *type; // AVRO, PROTOBUF or JSON; another registry may have stored others
    const char *text; // followed by a NUL
    size_t text_n;
    struct registry_reference *references;
    uint32_t references_n;
    const char *metadata,
        *rules; // as registry_print makes them, or "{}", which counts for the GUID; NULL: none
};

// Reads schemaType, schema, references, metadata and ruleSet. It lives in `a` and `object`. NULL, or what is wrong.
const char *registry_content_read(const struct json *object, struct arena *a, struct registry_content *out);
// Appends those members to an open object. As in Confluent's records, the type is left out for Avro unless `with_type` is set.
void registry_content_put(struct sbuf *out, const struct registry_content *c, bool with_type);

struct registry_content registry_content_copy(const struct registry_content *from, struct arena *a);
bool registry_same_references(const struct registry_content *a, const struct registry_content *b);
// The same in any order, except among references with one name, of which the first counts.
bool registry_same_reference_set(const struct registry_content *a, const struct registry_content *b);
// Whether they differ at most in that one has empty metadata or rules where the other has none. Earlier builds gave those one id.
bool registry_contents_alike(const struct registry_content *a, const struct registry_content *b);
// Metadata or rules, or NULL if they are NULL or empty.
const char *registry_unless_empty(const char *object);
// For texts that may be NULL.
bool registry_same_text(const char *a, const char *b);

// The GUID that Confluent's registry gives it: the MD5 of the text, the references, and for metadata and for rules, if present, a byte 1
// and their strings with nothing between them. So different contents can have one GUID.
struct sl_uuid registry_content_guid(const struct registry_content *c);
// The GUID that earlier builds gave it, and that records may carry. It covers the JSON of metadata and rules.
struct sl_uuid registry_content_legacy_guid(const struct registry_content *c);
// As in 123e4567-e89b-12d3-a456-426614174000.
void registry_guid_print(const struct sl_uuid *guid, char out[REGISTRY_GUID_TEXT + 1]);
bool registry_guid_read(const char *text, struct sl_uuid *out);

#endif
