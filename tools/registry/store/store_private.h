// These functions change the store. They are for records.c alone. Subjects and contexts are created as needed.
#ifndef SLUICE_TOOLS_REGISTRY_STORE_STORE_PRIVATE_H
#define SLUICE_TOOLS_REGISTRY_STORE_STORE_PRIVATE_H

#include "engine/batch/record.h"
#include "tools/registry/store/store.h"

struct version_record {
    int32_t number, id;
    int64_t time;
    bool deleted;
    struct registry_content content;
    struct sl_uuid guid; // zero: the record has none
};

void registry_store_put_version(struct registry_store *s, const char *subject, const struct version_record *r,
                                struct record_bytes key);
void registry_store_drop_version(struct registry_store *s, const char *subject, int32_t number);
// `text` may be NULL.
void registry_store_put_slot(struct registry_store *s, const char *subject, enum registry_slot slot,
                             const char *text, struct record_bytes key);
void registry_store_drop_slot(struct registry_store *s, const char *subject, enum registry_slot slot);
// `key` null: the context's record is deleted.
void registry_store_put_context(struct registry_store *s, const char *prefix, struct record_bytes key);
// `subject` NULL: in every context.
void registry_store_take_id(struct registry_store *s, const char *subject, int32_t id);

#endif
