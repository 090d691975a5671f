// What the compatibility checks of all formats share: the path to the field in hand, the reasons, and the pairs of types that have been
// compared, by which recursive types come to an end. One thread.
#ifndef SLUICE_TOOLS_SCHEMA_COMPARISON_H
#define SLUICE_TOOLS_SCHEMA_COMPARISON_H

#include "tools/schema/work.h"

SL_EXTERN_C_BEGIN

struct comparison_pair;

// Set the first two members, and zero the others. Its memory is the work's.
struct comparison {
    struct schema_work *work;
    const char *heading; // begins each reason
    uint32_t quiet;      // above 0 an alternative is being tried, whose failure is no reason
    bool lenient;        // JSON Schema: a property that only one side names is not compared
    const struct comparison_step *path;
    struct lookup *pairs;
    struct comparison_pair *held; // the latest pair that was found compatible
};

// A part of the path. It lives on the stack between comparison_push and comparison_pop.
struct comparison_step {
    const char *name; // of a field; one that begins with [ or { stands for items or values
    const struct comparison_step *outer;
};

void comparison_push(struct comparison *c, struct comparison_step *step, const char *name);
// Returns `ok`.
bool comparison_pop(struct comparison *c, bool ok);

// Records why the field in hand is incompatible, and returns false.
__attribute__((format(printf, 2, 3))) bool comparison_fail(struct comparison *c, const char *fmt, ...);

// Whether a loop over fields should continue: after a failure it does so only to find more reasons.
static inline bool comparison_continues(const struct comparison *c, bool ok)
{
    return ok || (!c->quiet && c->work->outcome != SCHEMA_TOO_COSTLY);
}

// Returns what `compare` returns for these three arguments, and remembers it. A pair that is met within itself counts as compatible.
typedef bool comparison_fn(struct comparison *c, const void *reader, const void *writer, uint32_t variant);
bool comparison_once(struct comparison *c, comparison_fn *compare, const void *reader, const void *writer,
                     uint32_t variant);

SL_EXTERN_C_END

#endif
