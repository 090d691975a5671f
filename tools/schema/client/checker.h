// The checker parses, prints and compares schemas for the schema registry.
//
// The work is done by a process of its own, sluice-decode, which can use nothing but its socket and its memory
// (docs/internals/schemas.md). The first call starts it. All functions are for one reactor. Those that return a checker_result are called
// from a fiber, take turns in the order of their arrival, and never block the reactor. Their arguments must stay valid until they return.
#ifndef SLUICE_TOOLS_SCHEMA_CLIENT_CHECKER_H
#define SLUICE_TOOLS_SCHEMA_CLIENT_CHECKER_H

#include "engine/base/sbuf.h"

enum {
    CHECKER_TEXT_MAX = 1 << 20, // bytes of one schema's text
    CHECKER_REFERENCES_MAX = 1000,
};

enum checker_type { CHECKER_AVRO, CHECKER_PROTOBUF, CHECKER_JSON };

// The texts need no NUL.
struct checker_reference {
    const char *name, *text; // `name` as the referring schema lists it
    size_t name_n, text_n;
};

struct checker_schema {
    enum checker_type type;
    const char *text;
    size_t text_n;
    // All that it refers to, directly or not. Each comes after its own references. Of two with one name the first counts.
    const struct checker_reference *references;
    uint32_t references_n;
    int32_t version; // of an earlier version, for messages
};

enum checker_form {
    CHECKER_CANONICAL,  // what the registry stores
    CHECKER_NORMALIZED, // the same with normalize=true. Avro's defaults must fit their types
    CHECKER_SERIALIZED, // format=serialized: Protobuf as a FileDescriptorProto in base64; other types as CHECKER_CANONICAL
    CHECKER_RESOLVED, // format=resolved: Avro with the referenced types written out; other types as CHECKER_CANONICAL
    CHECKER_KEY, // equal schemas have equal keys (docs/internals/schemas.md). A key need not parse, and may change with a release
    CHECKER_NORMALIZED_KEY, // the same with normalize=true
    CHECKER_STRIPPED, // as CHECKER_CANONICAL, but of Protobuf's custom options only those of confluent/meta.proto are left
    CHECKER_VALIDATED, // as CHECKER_CANONICAL, but Avro's defaults must fit their types, and its namespaces be valid
    CHECKER_UNIFORM, // as CHECKER_CANONICAL, but no Protobuf literal keeps its spelling
};

enum checker_direction {
    CHECKER_BACKWARD = 1, // the new schema reads what an earlier one wrote
    CHECKER_FORWARD = 2,  // an earlier schema reads what the new one writes
    CHECKER_FULL = 3,
};

// Unless it is CHECKER_OK, `out` has the reasons: one line of UTF-8 each, with \n between them. They may quote a schema.
enum checker_result {
    CHECKER_OK,
    CHECKER_INCOMPATIBLE, // each reason names a version, a field and the rule
    CHECKER_INVALID,      // the schema or one of its references does not parse
    CHECKER_TOO_COSTLY,   // it is too large or too deep, or the call took 1.5 s of CPU time or 256 MiB
    CHECKER_UNAVAILABLE, // not the schema's fault: the process is not installed or cannot start, or had no time to respond within 60 s
};

struct checker;

// Starts nothing.
struct checker *checker_new(void);
// No call may be running. NULL is none.
void checker_free(struct checker *c);

// Replaces *out with the schema's text in that form.
enum checker_result checker_print(struct checker *c, const struct checker_schema *schema,
                                  enum checker_form form, struct sbuf *out);

// Compares `schema` with the n earlier versions in their order, and stops at the first that is incompatible: put the latest first. An
// earlier version of another type, or one that does not parse, is incompatible. Replaces *out, which is empty with CHECKER_OK.
// Each version after the first extends the limit on CPU time, by a second for a megabyte. `lenient`: compatibilityPolicy=LENIENT.
enum checker_result checker_compare(struct checker *c, const struct checker_schema *schema,
                                    const struct checker_schema *earlier, uint32_t n,
                                    enum checker_direction direction, bool lenient, struct sbuf *out);

// Call it about once a second: it ends a process that has been idle for five minutes.
void checker_tick(struct checker *c);
// Ends a wait, and makes all later calls return CHECKER_UNAVAILABLE at once.
void checker_give_up(struct checker *c);

#endif
