// A record as one line of JSON: what `sluice consume --json` prints, the console exports, and `sluice produce --jsonl` reads. Pure.
#ifndef SLUICE_TOOLS_SCHEMA_CLIENT_RECORD_JSON_H
#define SLUICE_TOOLS_SCHEMA_CLIENT_RECORD_JSON_H

#include "engine/client/reader.h"
#include "tools/schema/client/decoder.h"

// Appends the line, in UTF-8 and with its end. `key` and `value` are what they decode to, and may be NULL.
void record_json(struct sbuf *out, const struct reader_record *r, const struct decoded *key,
                 const struct decoded *value);

#endif
