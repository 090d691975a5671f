// libprotobuf ends a line, and so a comment, only at an LF. It would silently skip the rest of a file whose lines end with a CR alone.
#ifndef SLUICE_TOOLS_SCHEMA_PROTOBUF_LINE_ENDS_H
#define SLUICE_TOOLS_SCHEMA_PROTOBUF_LINE_ENDS_H
#ifdef __cplusplus

#include <string>

// The text of a .proto file with an LF for each such CR, except in string literals.
std::string line_ends_to_lf(std::string text);

#endif
#endif
