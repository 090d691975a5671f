// The schema registry (docs/internals/registry.md, which has the rules R1 to R16) is a Kafka client that follows one topic and appends
// to it conditionally. Any number of them may serve the same topic. This module has neither HTTP nor a parser of schemas.
//
// Everything belongs to one reactor. Unless they say otherwise, functions are called from a fiber and suspend.
#ifndef SLUICE_TOOLS_REGISTRY_STORE_REGISTRY_H
#define SLUICE_TOOLS_REGISTRY_STORE_REGISTRY_H

#include "engine/client/client.h"
#include "tools/registry/store/parser.h"
#include "tools/registry/store/settings.h"

// The error codes of the REST API. Their first three digits are the HTTP status.
enum registry_code {
    REGISTRY_OK = 0,
    REGISTRY_FORBIDDEN = 40301,
    REGISTRY_NO_SUBJECT = 40401,
    REGISTRY_NO_VERSION = 40402,
    REGISTRY_NO_SCHEMA = 40403,
    REGISTRY_SUBJECT_SOFT_DELETED = 40404,
    REGISTRY_SUBJECT_NOT_SOFT_DELETED = 40405,
    REGISTRY_VERSION_SOFT_DELETED = 40406,
    REGISTRY_VERSION_NOT_SOFT_DELETED = 40407,
    REGISTRY_NO_SUBJECT_CONFIG = 40408,
    REGISTRY_NO_SUBJECT_MODE = 40409,
    REGISTRY_INCOMPATIBLE = 40901,
    REGISTRY_INVALID_SCHEMA = 42201,
    REGISTRY_INVALID_VERSION = 42202,
    REGISTRY_INVALID_LEVEL = 42203,
    REGISTRY_INVALID_MODE = 42204,
    REGISTRY_NOT_PERMITTED = 42205,
    REGISTRY_REFERENCED = 42206,
    REGISTRY_OTHER_ID = 42207,
    REGISTRY_INVALID_SUBJECT = 42208,
    REGISTRY_INVALID_RULES = 42210,
    REGISTRY_CONTEXT_NOT_EMPTY = 42211,
    REGISTRY_UNAVAILABLE = 50001,
    REGISTRY_TIMED_OUT = 50002, // the change may or may not take effect
};

enum { REGISTRY_REASON_MAX = 600 };

struct registry;

// All that it points to outlives the registry.
struct registry_config {
    struct client_config client; // its timeout is the registry's to set
    const char *topic;
    int16_t replicas; // of the topic if it has to be created; 0: three, or as many as there are brokers
    const struct registry_level *level; // while none is stored
    size_t memory;                      // bytes that the store may take
    struct registry_parser parser;
};

// How much of `memory` may be in use with a new schema. The rest lets a node with a slightly lower limit follow, and is for the records of
// deletions.
static inline size_t registry_memory_for_new(size_t memory)
{
    return memory / 8 * 7;
}

// Does not suspend. Begins to load the topic, and retries for as long as it takes. NULL: `err` says what is wrong with `cfg`.
struct registry *registry_start(struct reactor *r, const struct registry_config *cfg, char *err, size_t cap);
// Does not suspend. Calls that are under way fail soon, and later ones at once.
void registry_give_up(struct registry *g);
// No call may be under way. NULL is allowed.
void registry_stop(struct registry *g);

// ---- reading ---------------------------------------------------------------------------------------------------------
// Does not suspend. The store lags the topic by about a second.
const struct registry_store *registry_store(const struct registry *g);

// Waits until the store has all that was acknowledged before the call (R4). Concurrent calls share one request. False: the topic has been
// unreadable for ten seconds, or is lost; what the store lacks may then exist all the same.
bool registry_catch_up(struct registry *g);

struct registry_status {
    bool loaded;            // the store has had the whole topic
    bool lost;              // the topic was deleted, created again or truncated (R8)
    bool exists, owned;     // the topic; it has the setting sluice.registry
    const char *unreadable; // why the last attempt to read the topic failed; NULL: it succeeded
    const char *read_only;  // why the topic allows no changes; NULL: it does
    const char *cluster_id; // "" until it is known
    int64_t offset;         // up to which the store has the topic
    int32_t leader_epoch;   // in which it was last read to its end
    uint64_t changes, conflicts;
};
// Does not suspend. The texts are valid until the fiber does.
struct registry_status registry_status(const struct registry *g);

// ---- calls -----------------------------------------------------------------------------------------------------------
// The caller initializes and frees `arena` and `message`. The functions below return a registry_code.
struct registry_call {
    struct registry *registry;
    const char *subject; // normalized; "" for the global settings
    struct arena arena;  // without a limit; results live here
    struct sbuf message; // why the call failed
    // Called before the first write, and not at all for a registration that changes nothing. It may suspend. It returns REGISTRY_OK, or
    // the result of registry_refuse. `importing`: the subject is in IMPORT mode, or is to be. NULL allows everything.
    int (*authorize)(struct registry_call *c, bool importing);
    // Set by registry_call_resolve.
    const char *named; // the subject as the client named it
    bool current;      // what registry_catch_up returned
};

// As registry_catch_up, and then replaces the call's subject with the one that it is an alias of. The call does not catch up again for
// reading. Its change fails if by then the name stands for another subject (R16).
bool registry_call_resolve(struct registry_call *c);

// Does not suspend. Sets the message, and returns `code`.
__attribute__((format(printf, 3, 4))) int registry_refuse(struct registry_call *c, int code, const char *fmt,
                                                          ...);
// Does not suspend. Refuses with the reason for which registry_catch_up has failed.
int registry_refuse_unreadable(struct registry_call *c);
// Does not suspend. Finds a version of the call's subject in the store; `number` may be REGISTRY_LATEST.
int registry_get_version(struct registry_call *c, int32_t number, bool deleted,
                         struct registry_version **out);

// A schema as a client sends it.
struct registry_request {
    struct registry_content content;
    bool normalize;      // whatever the subject's settings say
    int32_t id, version; // 0: the registry chooses
    bool as_latest;      // a schema that only earlier versions have gets a new version
    struct sl_uuid guid; // of an imported schema; zero: the registry computes it
};

// A version whose content lives in the call's arena.
struct registry_entry {
    int32_t version, id;
    struct registry_content content;
    struct sl_uuid guid;
    int64_t time; // as in registry_version
    bool deleted;
};

// Adds a version, unless the subject has that schema already; this case works even where changes are refused.
int registry_register(struct registry_call *c, const struct registry_request *q, struct registry_entry *out);
// Finds the subject's version with that schema.
int registry_look_up(struct registry_call *c, const struct registry_request *q, bool deleted,
                     struct registry_entry *out);
// Whether it is compatible with that version or REGISTRY_LATEST; with version 0, whether it could be registered. The message of
// REGISTRY_INCOMPATIBLE has one reason a line.
int registry_check(struct registry_call *c, const struct registry_request *q, int32_t version);
// Replaces the text of a stored schema of the call's subject, or of its context, with that form of it.
int registry_reformat(struct registry_call *c, struct registry_content *content, enum registry_form form);

// A permanent deletion must follow a soft one. *number may be REGISTRY_LATEST, and becomes the deleted version's.
int registry_delete_version(struct registry_call *c, int32_t *number, bool permanent);
int registry_delete_subject(struct registry_call *c, bool permanent, int32_t **numbers, uint32_t *n);
// For the context of the call's subject.
int registry_delete_context(struct registry_call *c);

// `update` has members of a CONFIG record (records.h); a null one is removed, and the others stay.
// A new alias is authorized for its target too.
int registry_set_config(struct registry_call *c, const struct json *update);
// Without `force`, IMPORT is refused where there are schemas.
int registry_set_mode(struct registry_call *c, const char *mode, bool force);
// Deletes REGISTRY_CONFIG or REGISTRY_MODE. *was: its text; NULL if a global one was not set. `recursive`: for a context, also
// those of its subjects.
int registry_unset(struct registry_call *c, enum registry_slot slot, bool recursive, const char **was);

// Reserves the topic for registries of this kind, and ends a global IMPORT mode. Before that it skips `gap` ids in every context, because
// the previous registry may have issued some that the topic lacks. *done: false if there was nothing to do.
int registry_take_over(struct registry_call *c, int32_t gap, bool *done);
// Opens the topic to producers, such as another registry, and makes it read-only for those of this kind.
int registry_release(struct registry_call *c);

#endif
