// libprotobuf's parser of .proto files. Its newer versions refuse `option map_entry`, which Java's serializer writes for each map field.
#ifndef SLUICE_TOOLS_SCHEMA_PROTOBUF_PARSE_H
#define SLUICE_TOOLS_SCHEMA_PROTOBUF_PARSE_H
#ifdef __cplusplus

#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/io/tokenizer.h>

#include "tools/schema/protobuf/library.h"

// Accepts that option with every version, and leaves it uninterpreted like all others. False: `errors` has got the reason.
// The source code info goes to `positions`, and not into the file.
bool parse_proto(std::string text, gpb::io::ErrorCollector *errors, gpb::FileDescriptorProto *file,
                 gpb::SourceCodeInfo *positions = nullptr);

#endif
#endif
