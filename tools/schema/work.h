// One parse, print or comparison of schemas: its memory, its limits and its outcome. One thread.
#ifndef SLUICE_TOOLS_SCHEMA_WORK_H
#define SLUICE_TOOLS_SCHEMA_WORK_H

#include "engine/base/arena.h"
#include "engine/base/sbuf.h"

SL_EXTERN_C_BEGIN

enum {
    SCHEMA_JSON_DEPTH = 1000, // of arrays and objects in a text, as in Java
    SCHEMA_DEPTH = 2000,      // of types within types, also through their names
    SCHEMA_STEPS = 5000000,   // calls of schema_enter
};

// The worse outcome has the higher number.
enum schema_outcome { SCHEMA_OK, SCHEMA_INCOMPATIBLE, SCHEMA_INVALID, SCHEMA_TOO_COSTLY };

struct schema_work {
    struct arena arena; // holds what is parsed
    enum schema_outcome outcome;
    struct sbuf reasons; // for that outcome: lines of plain UTF-8, with \n between them
    const char *within;  // the name of the reference that is being parsed, or NULL
    bool lenient;        // the caller sets it to compare by the policy LENIENT
    uint32_t reasons_n, depth, steps;
    struct schema_owned *owned;
};

void schema_work_init(struct schema_work *w);
// Afterwards it is as after schema_work_init.
void schema_work_free(struct schema_work *w);
// Calls release(object) when the work is freed: for what is not in its arena.
void schema_work_owns(struct schema_work *w, void *object, void (*release)(void *object));

// Records a reason, and returns false. It keeps the reasons of the worst outcome: 20 incompatibilities, or one of another kind.
__attribute__((format(printf, 3, 4))) bool schema_refuse(struct schema_work *w, enum schema_outcome outcome,
                                                         const char *fmt, ...);
#define schema_invalid(w, ...) schema_refuse(w, SCHEMA_INVALID, __VA_ARGS__)

// Recursive functions begin with this. False: a limit is reached, which is recorded. After true, call schema_leave, which returns `ok`.
bool schema_enter(struct schema_work *w);
bool schema_leave(struct schema_work *w, bool ok);

// A string in the work's arena.
__attribute__((format(printf, 2, 3))) char *schema_printf(struct schema_work *w, const char *fmt, ...);

// A schema's text, or that of one of its references.
struct schema_text {
    const char *name; // by which it is referred to
    const char *text; // needs no NUL
    size_t n;
};

// tools/schema/client/checker.h describes them.
enum schema_form {
    SCHEMA_CANONICAL,
    SCHEMA_NORMALIZED,
    SCHEMA_SERIALIZED,
    SCHEMA_RESOLVED,
    SCHEMA_KEY,
    SCHEMA_NORMALIZED_KEY,
    SCHEMA_STRIPPED,
    SCHEMA_VALIDATED,
    SCHEMA_UNIFORM,
};

static inline bool schema_form_is_key(enum schema_form form)
{
    return form == SCHEMA_KEY || form == SCHEMA_NORMALIZED_KEY;
}

static inline bool schema_form_is_normalized(enum schema_form form)
{
    return form == SCHEMA_NORMALIZED || form == SCHEMA_NORMALIZED_KEY;
}

SL_EXTERN_C_END

#endif
