// The Avro encoder turns JSON into Avro's binary encoding. It reads what sluice-decode prints: a union as its bare value, bytes in base64,
// and logical types as strings (docs/REGISTRY.md). Pure.
#ifndef SLUICE_TOOLS_SCHEMA_AVRO_ENCODE_H
#define SLUICE_TOOLS_SCHEMA_AVRO_ENCODE_H

#include "tools/schema/avro/avsc.h"

// Appends the encoding of n bytes of JSON text. For the type "string", text that is no JSON string stands for itself.
// The result follows a schema id, so a whole value of the type "bytes" gets no length (decode.h).
// False: `why` names the field that does not fit, and `out` may have grown.
bool avro_encode(const struct avsc *type, const char *text, size_t n, struct sbuf *out, char *why,
                 size_t cap);

#endif
