// The records of the registry's topic are those of Confluent's registry, so that either can take the topic over. Keys and values are
// JSON objects; a null value deletes.
//
//   keytype          key also has        value
//   SCHEMA           subject, version    subject, version, id, guid, schemaType, references, metadata, ruleSet, schema, deleted
//   CONFIG           subject             compatibilityLevel, normalize, alias and others. The global one has a null subject
//   MODE             subject             mode
//   DELETE_SUBJECT   subject             version: it and all lower ones are deleted softly
//   CLEAR_SUBJECT    subject             softly deleted versions are gone; a null subject stands for all. Only read
//   CONTEXT          tenant, context     the same
//   NOOP             subject, or none    Other registries skip it. With the subject "sluice:highest-id" and a context's prefix after it,
//                                        the value's id is the highest that the context has issued (R3)
//
// A key also has `magic`: 1 for SCHEMA, otherwise 0. Redpanda adds `seq`, the offset at which the writer expected the record.
#ifndef SLUICE_TOOLS_REGISTRY_STORE_RECORDS_H
#define SLUICE_TOOLS_REGISTRY_STORE_RECORDS_H

#include "engine/batch/record.h"
#include "tools/registry/store/store.h"

#define REGISTRY_HIGHEST_ID "sluice:highest-id"

// Applies a record to the store. One that cannot be read is counted, and an id in it is taken. `time` is its timestamp.
void registry_record_apply(struct registry_store *s, int64_t offset, int64_t time, struct record_bytes key,
                           struct record_bytes value);

// The records of one change. The owner sets `time` and the builder's limit, and destroys the builder.
struct registry_batch {
    struct batch_builder builder;
    int64_t time;   // ms of the epoch
    bool too_large; // a record was left out
};

void registry_record_version(struct registry_batch *b, const char *subject, int32_t number, int32_t id,
                             const struct registry_content *c, const struct sl_uuid *guid, bool deleted);
// `config` is a JSON object.
void registry_record_config(struct registry_batch *b, const char *subject, const char *config);
void registry_record_mode(struct registry_batch *b, const char *subject, const char *mode);
void registry_record_subject_deleted(struct registry_batch *b, const char *subject, int32_t up_to);
// These two are for the context of `subject`.
void registry_record_context(struct registry_batch *b, const char *subject);
void registry_record_highest_id(struct registry_batch *b, const char *subject, int32_t id);
void registry_record_tombstones(struct registry_batch *b, const struct registry_key *keys);

#endif
