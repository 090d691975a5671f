// The store is the registry's topic in memory. Only records change it (records.h).
//
// One thread. A pointer into it is valid until the next record is applied, so not beyond a suspension of the fiber; only a schema can be
// held for longer. A zeroed store is empty. Subjects are spelled as by registry_name_normalize.
#ifndef SLUICE_TOOLS_REGISTRY_STORE_STORE_H
#define SLUICE_TOOLS_REGISTRY_STORE_STORE_H

#include "engine/base/list.h"
#include "engine/base/table.h"
#include "tools/registry/store/parser.h"

// A schema with metadata or rules is also found by both GUIDs that content.h computes, whichever its record has (R15).
enum { REGISTRY_COMPUTED_GUIDS = 2 };
struct registry_computed_guid {
    struct sl_uuid guid;
    struct registry_schema *schema;
    UT_hash_handle hh;
};

// Hashes of a schema's forms as the parser prints them today.
struct registry_printed {
    uint64_t imports; // what they hold for: in another context the same references name other schemas
    uint64_t forms[REGISTRY_UNIFORM + 1]; // 0: not known yet
};

// Equal contents are stored once.
struct registry_schema {
    struct registry_content content;
    struct sl_uuid guid;
    struct list_node versions;               // that have it, by `of_schema`
    uint32_t holders;                        // its versions, and registry_schema_hold
    struct registry_computed_guid *computed; // REGISTRY_COMPUTED_GUIDS of them, or NULL
    struct registry_printed printed;
    size_t bytes;
    UT_hash_handle by_content, by_guid;
};

// The bytes of the record keys that have set something. Compaction compares bytes, so a deletion needs a tombstone for each (R6).
struct registry_key {
    struct registry_key *next;
    uint32_t n;
    char bytes[];
};

struct registry_version {
    struct registry_subject *subject;
    struct registry_schema *schema;
    int32_t number, id;
    int64_t time; // of its last record, in ms of the epoch; below 0: not known
    bool deleted; // softly
    struct registry_key *keys;
    struct list_node of_schema, of_id;
};

struct registry_id {
    int32_t id;
    struct list_node versions; // by `of_id`; never empty. The first one's schema is served (R9)
    UT_hash_handle hh;
};

struct registry_context {
    struct registry_id *ids;
    int32_t highest;           // id that was ever seen
    struct registry_key *keys; // of its CONTEXT record
    UT_hash_handle hh;
    char prefix[]; // ":.NAME:", or "" for the default context
};

// What a subject has besides versions.
enum registry_slot {
    REGISTRY_CONFIG,   // the record's value as registry_print makes it
    REGISTRY_MODE,     // such as READONLY
    REGISTRY_DELETION, // only the keys of DELETE_SUBJECT records
    REGISTRY_SLOTS
};

// It exists while it has a version or a key.
struct registry_subject {
    struct registry_context *context;
    struct registry_version **versions; // in ascending order
    uint32_t versions_n, versions_cap;
    struct {
        char *text; // NULL: not set
        struct registry_key *keys;
    } slots[REGISTRY_SLOTS];
    UT_hash_handle hh;
    char name[];
};

struct registry_store {
    struct registry_subject *subjects;
    struct registry_context *contexts;
    struct registry_schema *by_content, *by_guid;
    struct registry_computed_guid *by_computed_guid;
    int32_t highest_anywhere; // id in a record whose context is not known
    size_t bytes;             // of memory
    uint64_t versions;
    uint64_t unreadable, ignored, ambiguous; // records: see R9. `ambiguous` gave an id a second schema
};

// Forgets all but the highest ids.
void registry_store_clear(struct registry_store *s);
void registry_store_free(struct registry_store *s);

// ---- reading. NULL: there is none -------------------------------------------------------------------------------------
struct registry_subject *registry_find_subject(const struct registry_store *s, const char *name);
// The context of a subject, which need not exist itself.
struct registry_context *registry_find_context(const struct registry_store *s, const char *subject);
struct registry_id *registry_find_id(const struct registry_context *c, int32_t id); // `c` may be NULL
struct registry_schema *registry_find_guid(const struct registry_store *s, const struct sl_uuid *guid);
struct registry_schema *registry_find_content(const struct registry_store *s,
                                              const struct registry_content *c);
// `subject` may be NULL, and `number` REGISTRY_LATEST. `deleted`: softly deleted versions count too.
struct registry_version *registry_find_version(const struct registry_subject *subject, int32_t number,
                                               bool deleted);

static inline struct registry_schema *registry_id_schema(const struct registry_id *id)
{
    return list_entry(id->versions.next, struct registry_version, of_id)->schema;
}

// The GUID for a content that the store does not have: Confluent's, or the legacy one if another schema has that.
struct sl_uuid registry_new_guid(const struct registry_store *s, const struct registry_content *c);
// No new schema in the subject's context may get this id or a lower one.
int32_t registry_highest_id(const struct registry_store *s, const char *subject);
// Whether the context has a schema or a record of its own. The default context always exists.
bool registry_context_exists(const struct registry_context *c);
// Calls `each` for every version that refers to one of `subject`, with that version's number, until it returns false.
void registry_each_referrer(const struct registry_store *s, const char *subject,
                            bool (*each)(void *arg, const struct registry_version *referrer, int32_t number),
                            void *arg);

// The schema's content, guid and `printed` stay valid until it is released.
struct registry_schema *registry_schema_hold(struct registry_schema *schema);
void registry_schema_release(struct registry_schema *schema);

#endif
