// These functions append JSON (RFC 8259) to a buffer, without white space. One thread; pure. A failure to grow stays in the buffer.
//
// The text is the only state: each function first puts a comma, unless the buffer is empty or its last byte, white space apart, is one
// of `{[:,` or a NUL. So they mix with sbuf_printf, and sbuf_putc closes a bracket. It also opens a document behind other text.
//
// `name` is that of an object's member; NULL for an item of an array, or for the value behind json_put_name. Names and strings are
// escaped by text_json. Records of the schema registry and of mirrors are stored in this spelling, so it cannot change.
#ifndef SLUICE_ENGINE_BASE_JSON_WRITE_H
#define SLUICE_ENGINE_BASE_JSON_WRITE_H

#include "engine/base/sbuf.h"

struct sl_uuid;

// Only the comma and the name; the caller appends the value.
void json_put_name(struct sbuf *out, const char *name);
// `bracket` is '{' or '['.
void json_open(struct sbuf *out, const char *name, char bracket);

void json_put_text(struct sbuf *out, const char *name, const char *text);          // NULL: null
void json_put_bytes(struct sbuf *out, const char *name, const void *p, int64_t n); // a string; n < 0: null
void json_put_uuid(struct sbuf *out, const char *name, const struct sl_uuid *id);  // as Kafka prints it
void json_put_bool(struct sbuf *out, const char *name, bool v);
void json_put_int(struct sbuf *out, const char *name, int64_t v);
void json_put_uint(struct sbuf *out, const char *name, uint64_t v);
void json_put_ints(struct sbuf *out, const char *name, const int32_t *v, int64_t n); // an array
// With significant digits as by %g, or with decimals as by %f. A number that is not finite is null.
void json_put_real(struct sbuf *out, const char *name, double v, int digits);
void json_put_fixed(struct sbuf *out, const char *name, double v, int decimals);
// A value that is JSON already; NULL: null.
void json_put_raw(struct sbuf *out, const char *name, const char *json);

// For files that people read. json_break puts the comma and then `blanks`, such as "\n  ", before the next member or item.
// json_space adds a blank behind each comma and colon that has no white space yet, in the document that begins at byte `from`.
void json_break(struct sbuf *out, const char *blanks);
void json_space(struct sbuf *out, size_t from);

#endif
