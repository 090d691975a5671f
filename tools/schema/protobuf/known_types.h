// Serializers do not register the files of Google's common types, nor Confluent's decimal and variant: every registry knows them.
#ifndef SLUICE_TOOLS_SCHEMA_PROTOBUF_KNOWN_TYPES_H
#define SLUICE_TOOLS_SCHEMA_PROTOBUF_KNOWN_TYPES_H
#ifdef __cplusplus

#include <string>

// The text of such an import, or "". Those in google/protobuf are in libprotobuf's generated pool instead.
std::string known_types_text(const std::string &import);
// Call it before using that pool: a static link would leave out the files that no code names.
void known_types_link();

#endif
#endif
