// The files of this folder share these declarations.
//
// A schema is not built into a DescriptorPool, which would refuse what other registries have stored: undeclared options, a field number
// that is used twice. So a file stays as libprotobuf's parser leaves it, with its options uninterpreted, and names.cc resolves its types.
#ifndef SLUICE_TOOLS_SCHEMA_PROTOBUF_PROTOFILE_PRIVATE_H
#define SLUICE_TOOLS_SCHEMA_PROTOBUF_PROTOFILE_PRIVATE_H
#ifdef __cplusplus

#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/io/tokenizer.h>

#include <list>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tools/schema/protobuf/library.h"
#include "tools/schema/protobuf/protofile.h"

using File = gpb::FileDescriptorProto;
using Message = gpb::DescriptorProto;
using Field = gpb::FieldDescriptorProto;
using Lines = std::vector<std::string>;
template <typename T> using Repeated = gpb::RepeatedPtrField<T>;

// literals.cc. The literals of a file that must be printed as they were written.
class Literals
{
  public:
    Literals() = default;
    Literals(const std::string &text, const File &file, const gpb::SourceCodeInfo &positions);
    // The text for a string, or for the end of a range, which is found by its address in the file. For most it is `usual`.
    std::string of_string(const std::string &value, const std::string &usual) const;
    std::string of_end(const gpb::Message &range, const std::string &usual) const;

  private:
    std::map<const void *, std::string> written;
};

struct protofile {
    struct Type {
        const Message *message; // nullptr: an enum
        const File *file;
    };
    std::list<File> files;                              // each after its imports, so the schema is the last
    std::map<std::string, Type> types;                  // by full name, which begins with a dot
    std::map<const std::string *, std::string> written; // a resolved name, by its address, as the text had it
    std::set<std::string> extensions;                   // their full names, which begin with a dot
    Literals literals;                                  // of the schema; none if it is a descriptor
};

struct IgnoredErrors : gpb::io::ErrorCollector {
    void COLLECT_ERROR(int, gpb::io::ColumnNumber, ErrorText) override {}
};

// protofile.cc. confluent/meta.proto, as the parser leaves it.
File meta_file();

// names.cc
// Enters the types of the last file, and gives its references to types their full names. False: the work has the reason.
bool names_resolve(schema_work *w, protofile *f);
// The full name, without the first dot, of the extension that `name` means in a scope such as ".shop.Order"; `name` if none is declared.
std::string extension_name(const protofile &f, std::string scope, const std::string &name);
// Whether the message is the entry of a map field, made by the parser or written out with the option map_entry.
bool is_map_entry(const Message &m);
// The field's name in JSON, unless it has the option json_name.
std::string camel_case(const std::string &name);
// As a .proto file spells a scalar type.
std::string scalar_name(const Field &field);

// options.cc
// Makes all options of a compiled file uninterpreted, as the parser leaves them. Custom ones that `imports` do not declare are dropped.
void options_uninterpret(File *file, const std::list<File> &imports);
// The inverse, on a copy of the schema's file. An option that nothing declares, or whose value does not fit, stays uninterpreted.
File options_interpreted(const protofile &f);
// The options in the schema's file, by the address of their message, in a spelling that depends only on their values.
std::map<const gpb::Message *, Lines> options_by_value(const protofile &f);
// Whether it is neither a standard option nor one of confluent/meta.proto.
bool option_is_foreign(const gpb::UninterpretedOption &option);
// `NAME = VALUE`
std::string option_text(const gpb::UninterpretedOption &option, const Literals &literals = {});
std::string quoted(const std::string &bytes);

// option_value.cc. The value of an option, however it was written: as paths or in braces, as a list or repeated. It needs no declaration.
class OptionValue
{
  public:
    // Adds a value in Protobuf's text format, under the members that `path` names. False: it is malformed or too deep.
    bool add(const Lines &path, const std::string &text);
    // The text format of each value, with sorted members. A repeated option has several, which keep their order.
    Lines texts() const;

  private:
    struct Item;
    std::vector<Item> items;

    bool read(gpb::io::Tokenizer *tokens, size_t depth);
};

struct OptionValue::Item {
    std::string scalar; // "": it is a message
    std::map<std::string, OptionValue> members;
};

// print.cc. The text of a compiled file whose options are uninterpreted. It may be malformed, and then so is the text.
std::string text_of_descriptor(const File &file);

#endif
#endif
