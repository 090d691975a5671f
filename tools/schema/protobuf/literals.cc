// Wire, the parser of Java's clients, reads some literals differently from protoc. To Wire "\303\251" has two characters, \u is no
// escape, and `max` is the highest field number even in an enum. Only the author's spelling keeps such a value for both.
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <algorithm>

#include "tools/schema/protobuf/protofile_private.h"

namespace
{

using gpb::io::Tokenizer;
using Position = std::pair<int, int>; // line and column

auto bytes_outside_ascii(const std::string &text)
{
    return std::count_if(text.begin(), text.end(), [](char c) { return c & 0x80; });
}

// An escape for more than one byte: \u, \U, or an octal one above \377.
bool has_wide_escape(const std::string &text)
{
    for (size_t at = text.find('\\'); at != std::string::npos; at = text.find('\\', at + 2)) {
        const char first = text[at + 1];
        if (first == 'u' || first == 'U' ||
            (first >= '4' && text.find_first_not_of("01234567", at + 1) > at + 3))
            return true;
    }
    return false;
}

// Adjacent strings are one literal.
std::map<Position, std::string> ambiguous_literals(const std::string &text)
{
    IgnoredErrors errors;
    gpb::io::ArrayInputStream input(text.data(), static_cast<int>(text.size()));
    Tokenizer tokens(&input, &errors);
    const Tokenizer::Token &token = tokens.current();
    std::map<Position, std::string> found;
    while (tokens.Next()) {
        const Position at = {token.line, token.column};
        std::string literal;
        if (tokens.previous().text == "to" &&
            (token.text == "max" || token.text == std::to_string(INT32_MAX)))
            found[at] = token.text;
        for (; token.type == Tokenizer::TYPE_STRING; tokens.Next())
            literal.append(literal.empty() ? "" : " ").append(token.text);
        if (bytes_outside_ascii(literal) || literal.find('\\') != std::string::npos)
            found[at] = literal;
    }
    return found;
}

// The string at that path, or the range whose end is there. nullptr: it is neither.
const void *owner_of(const File &file, const gpb::RepeatedField<int32_t> &path)
{
    const gpb::Message *m = &file;
    for (int i = 0; i < path.size(); i++) {
        const gpb::Reflection *r = m->GetReflection();
        const gpb::FieldDescriptor *field = m->GetDescriptor()->FindFieldByNumber(path[i]);
        if (!field || (field->is_repeated() && (++i == path.size() || path[i] >= r->FieldSize(*m, field))))
            return nullptr;
        if (field->name() == "end")
            return m;
        if (field->name() == "string_value")
            return &static_cast<const gpb::UninterpretedOption *>(m)->string_value();
        if (field->name() == "default_value")
            return &static_cast<const Field *>(m)->default_value();
        if (field->name() == "json_name")
            return &static_cast<const Field *>(m)->json_name();
        if (!field->message_type())
            return nullptr;
        m = field->is_repeated() ? &r->GetRepeatedMessage(*m, field, path[i]) : &r->GetMessage(*m, field);
    }
    return nullptr;
}

} // namespace

Literals::Literals(const std::string &text, const File &file, const gpb::SourceCodeInfo &positions)
{
    const auto literals = ambiguous_literals(text);
    for (const auto &location : positions.location()) {
        const auto literal = literals.find({location.span(0), location.span(1)});
        if (const void *owner = literal == literals.end() ? nullptr : owner_of(file, location.path()))
            written[owner] = literal->second;
    }
}

// `usual` escapes either all bytes outside ASCII or none, so their number tells whether the author did the same.
std::string Literals::of_string(const std::string &value, const std::string &usual) const
{
    const auto found = written.find(&value);
    const bool differs =
        found != written.end() &&
        (has_wide_escape(found->second) || bytes_outside_ascii(found->second) != bytes_outside_ascii(usual));
    return differs ? found->second : usual;
}

std::string Literals::of_end(const gpb::Message &range, const std::string &usual) const
{
    const auto found = written.find(&range);
    return found == written.end() ? usual : found->second;
}
