// Avro schemas and JSON Schemas are JSON. These functions read and write it as Java's Jackson does, by which other registries have
// made their stored texts. One thread.
#ifndef SLUICE_TOOLS_SCHEMA_JSON_TEXT_H
#define SLUICE_TOOLS_SCHEMA_JSON_TEXT_H

#include "engine/base/json.h"
#include "tools/schema/work.h"

// A byte order mark is skipped. Of members with one name, the last value takes the first's place. NULL: the work has the reason.
const struct json *json_text_parse(struct schema_work *w, const struct schema_text *text, bool comments);

// The text of an object's member, or NULL if it has no such string.
const char *json_text_member(const struct json *object, const char *name);

enum json_text_style {
    JSON_TEXT_SORTED = 1, // members by name
    JSON_TEXT_DOUBLES =
        2, // a number with a fraction or an exponent as Java prints a double; otherwise as it was written
    JSON_TEXT_VALUES = 4, // equal numbers get equal text: 1.0 is 1
    JSON_TEXT_EXACT = 8,  // the same without rounding to a double, as digits and an exponent: 1.50 is 15e-1
};

// These append compact JSON. `style` is a set of the above.
void json_text_put(struct sbuf *out, const struct json *j, unsigned style);
void json_text_put_string(struct sbuf *out, const char *text, size_t n);
void json_text_put_double(struct sbuf *out, double value);
// Appends the members of an object but for those in `except`, which ends with NULL. A comma precedes each.
void json_text_put_others(struct sbuf *out, const struct json *object, const char *const *except,
                          unsigned style);

#endif
