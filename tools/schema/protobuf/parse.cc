// The parser sees the option under another name of the same length, so the positions in its errors stay right.
#include "tools/schema/protobuf/parse.h"

#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include "tools/schema/protobuf/protofile_private.h"

namespace
{

const char OPTION[] = "map_entry", STAND_IN[] = "mAp_eNtRy";

// Returns whether the text had the option.
bool hide_option(std::string *text)
{
    if (text->find(OPTION) == std::string::npos)
        return false;
    IgnoredErrors errors;
    // In blocks of one byte, so that the stream's position is just behind the current token.
    gpb::io::ArrayInputStream input(text->data(), static_cast<int>(text->size()), 1);
    gpb::io::Tokenizer tokens(&input, &errors);
    bool found = false;
    for (std::string before; tokens.Next(); before = tokens.previous().text) {
        bool statement = before == "{" || before == "}" || before == ";"; // elsewhere `option` is a type
        if (!statement || tokens.previous().text != "option" || tokens.current().text != OPTION)
            continue;
        const size_t n = sizeof(OPTION) - 1,
                     at = text->rfind(OPTION, static_cast<size_t>(input.ByteCount()) - n);
        std::copy_n(STAND_IN, n, &(*text)[at]);
        found = true;
    }
    return found;
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the parser went
void restore_option(gpb::Message *m)
{
    auto *name = dynamic_cast<gpb::UninterpretedOption::NamePart *>(m);
    if (name && name->name_part() == STAND_IN)
        name->set_name_part(OPTION);
    const gpb::Reflection *reflection = m->GetReflection();
    std::vector<const gpb::FieldDescriptor *> fields;
    reflection->ListFields(*m, &fields);
    for (const gpb::FieldDescriptor *field : fields) {
        if (field->message_type() && !field->is_repeated())
            restore_option(reflection->MutableMessage(m, field));
        else if (field->message_type())
            for (int i = 0; i < reflection->FieldSize(*m, field); i++)
                restore_option(reflection->MutableRepeatedMessage(m, field, i));
    }
}

} // namespace

bool parse_proto(std::string text, gpb::io::ErrorCollector *errors, File *file,
                 gpb::SourceCodeInfo *positions)
{
    const bool hidden = hide_option(&text);
    gpb::io::ArrayInputStream input(text.data(), static_cast<int>(text.size()));
    gpb::io::Tokenizer tokens(&input, errors);
    gpb::compiler::Parser parser;
    parser.RecordErrorsTo(errors);
    const bool ok = parser.Parse(&tokens, file);
    if (positions)
        positions->Swap(file->mutable_source_code_info());
    file->clear_source_code_info();
    if (hidden)
        restore_option(file);
    return ok;
}
