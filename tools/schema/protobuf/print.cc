// The text of a Protobuf schema. Registries store this text, so it must not change. Keys may.
//
// Messages keep their order in every form, because a record names its type by its position.
#include <algorithm>
#include <set>
#include <vector>

#include "tools/schema/protobuf/protofile_private.h"

extern "C" {
#include "engine/base/base64.h"
}

namespace
{

using std::string;
using Fields = std::vector<const Field *>;

string joined(const Lines &parts, const char *between)
{
    string out;
    for (const string &part : parts)
        out += (out.empty() || part.empty() ? "" : between) + part;
    return out;
}

// The sections have an empty line between them.
string block(const string &head, const Lines &sections)
{
    const string body = joined(sections, "\n");
    string out = head + (body.empty() ? " {" : " {\n");
    for (size_t at = 0, end; (end = body.find('\n', at)) != string::npos; at = end + 1)
        out.append(end > at ? "  " : "").append(body, at, end + 1 - at);
    return out + "}\n";
}

// A file or a message, with the messages in it that are printed as part of a field: groups and the entries of maps.
struct Scope {
    string name;
    std::map<string, const Message *> messages;
    std::set<const Message *> printed;
    bool only_entries = true;

    Scope(string full_name, const Repeated<Message> &inner) : name(std::move(full_name))
    {
        for (const Message &m : inner) {
            messages.emplace(m.name(), &m);
            only_entries &= is_map_entry(m);
        }
    }

    const Message *type_of(const Field &field) const
    {
        auto found = messages.find(field.type_name().substr(field.type_name().rfind('.') + 1));
        bool here = found != messages.end() && field.type_name() == name + "." + found->first;
        return here && !printed.count(found->second) ? found->second : nullptr;
    }
};

class Printer
{
  public:
    Printer(const File &of, const protofile *resolved, schema_form as)
        : file(of), f(resolved), form(as), sorts(schema_form_is_normalized(as)),
          is_key(schema_form_is_key(as))
    {
        if (is_key)
            option_values = options_by_value(*f);
        else if (f && form != SCHEMA_UNIFORM)
            literals = f->literals;
    }

    string text()
    {
        Scope scope(file.package().empty() ? "" : "." + file.package(), file.message_type());
        string head = "syntax = " + quoted(file.syntax().empty() ? "proto2" : file.syntax()) + ";\n",
               services;
        if (!file.package().empty())
            head += "package " + file.package() + ";\n";
        for (const auto &service : file.service())
            services += service_text(service);
        const string extensions = extensions_text(&scope, file.extension());
        return joined({head, imports_text(), statements(file.options()),
                       types_text(scope, file.message_type(), file.enum_type()), extensions, services},
                      "\n");
    }

  private:
    const File &file;
    const protofile *f; // nullptr: the file is a descriptor that nothing has checked
    schema_form form;
    bool sorts, is_key;
    std::map<const gpb::Message *, Lines> option_values; // for a key
    Literals literals;

    // For what only a normalized key sorts.
    string sorted_in_key(const Lines &lines) const
    {
        return is_key ? sorted(lines) : joined(lines, "");
    }

    string sorted(Lines lines) const
    {
        if (sorts)
            std::sort(lines.begin(), lines.end());
        return joined(lines, "");
    }

    string imports_text() const
    {
        const std::set<int> open(file.public_dependency().begin(), file.public_dependency().end());
        const std::set<int> weak(file.weak_dependency().begin(), file.weak_dependency().end());
        Lines lines;
        for (int i = 0; i < file.dependency_size(); i++)
            lines.push_back((open.count(i)   ? "import public "
                             : weak.count(i) ? "import weak "
                                             : "import ") +
                            quoted(file.dependency(i)) + ";\n");
        return sorted(lines);
    }

    // The values of a repeated option keep their order.
    template <typename Options> Lines option_list(const Options &options, Lines list = {}) const
    {
        for (const auto &option : options.uninterpreted_option())
            if (!is_key && !(form == SCHEMA_STRIPPED && option_is_foreign(option)))
                list.push_back(option_text(option, literals));
        if (auto values = option_values.find(&options); values != option_values.end())
            list.insert(list.end(), values->second.begin(), values->second.end());
        if (sorts || is_key)
            std::stable_sort(list.begin(), list.end(), [](const string &a, const string &b) {
                return a.compare(0, a.find(' '), b, 0, b.find(' ')) < 0;
            });
        return list;
    }

    template <typename Options> string statements(const Options &options) const
    {
        string out;
        for (const string &option : option_list(options))
            out += "option " + option + ";\n";
        return out;
    }

    static string bracketed(const Lines &list)
    {
        return list.empty() ? "" : " [" + joined(list, ", ") + "]";
    }

    const string &type_text(const string &name) const
    {
        return f && !sorts ? f->written.at(&name) : name;
    }

    string type_text(const Field &field) const
    {
        return field.has_type_name() ? type_text(field.type_name()) : scalar_name(field);
    }

    string default_text(const Field &field) const
    {
        const string &value = field.default_value(); // the parser has escaped that of bytes
        if (field.type() != Field::TYPE_STRING && field.type() != Field::TYPE_BYTES)
            return value;
        return literals.of_string(value,
                                  field.type() == Field::TYPE_STRING ? quoted(value) : '"' + value + '"');
    }

    string field_options(const Field &field) const
    {
        Lines own;
        if (field.has_default_value())
            own.push_back("default = " + default_text(field));
        if (field.has_json_name() && field.json_name() != camel_case(field.name()))
            own.push_back("json_name = " + literals.of_string(field.json_name(), quoted(field.json_name())));
        return bracketed(option_list(field.options(), own));
    }

    // Python's serializer counts entries among the nested messages, and Java's counts those that the text has. So an entry that is
    // written out stays so where other messages' positions depend on it.
    bool is_map(const Scope &scope, const Field &field, const Message &entry) const
    {
        string name = camel_case("_" + field.name()) + "Entry";
        if (!f || !is_map_entry(entry) || entry.name() != name || field.label() != Field::LABEL_REPEATED ||
            field.has_extendee())
            return false;
        const Field &key = entry.field(0), &value = entry.field(1);
        return entry.options().map_entry() ||
               ((sorts || scope.only_entries) && !entry.nested_type_size() && !entry.enum_type_size() &&
                key.name() == "key" && key.number() == 1 && value.name() == "value" && value.number() == 2);
    }

    const char *label(const Field &field) const
    {
        if (field.label() != Field::LABEL_OPTIONAL)
            return field.label() == Field::LABEL_REPEATED ? "repeated " : "required ";
        return field.proto3_optional() || (file.syntax() != "proto3" && !field.has_oneof_index())
                   ? "optional "
                   : "";
    }

    string field_text(Scope *scope, const Field &field)
    {
        const string end = " = " + std::to_string(field.number()) + field_options(field);
        const Message *inner = scope->type_of(field);
        if (inner && field.type() == Field::TYPE_GROUP) {
            scope->printed.insert(inner);
            return message_text(*scope, label(field) + ("group " + inner->name()) + end, *inner);
        }
        if (inner && is_map(*scope, field, *inner)) {
            scope->printed.insert(inner);
            return "map<" + type_text(inner->field(0)) + ", " + type_text(inner->field(1)) + "> " +
                   field.name() + end + ";\n";
        }
        return label(field) + type_text(field) + " " + field.name() + end + ";\n";
    }

    string fields_text(Scope *scope, const Fields &fields)
    {
        string out;
        for (const Field *field : fields)
            out += field_text(scope, *field);
        return out;
    }

    string extensions_text(Scope *scope, const Repeated<Field> &declared)
    {
        Fields fields;
        string out;
        for (const Field &field : declared)
            fields.push_back(&field);
        if (is_key)
            std::stable_sort(fields.begin(), fields.end(), [this](auto *a, auto *b) {
                return a->extendee() != b->extendee() ? a->extendee() < b->extendee()
                                                      : sorts && a->number() < b->number();
            });
        for (size_t i = 0; i < fields.size();) {
            const string &extendee = fields[i]->extendee();
            Fields same;
            for (; i < fields.size() && fields[i]->extendee() == extendee; i++)
                same.push_back(fields[i]);
            out += block("extend " + type_text(extendee), {fields_text(scope, same)});
        }
        return out;
    }

    // `beyond`: 1 if the end of a range is not part of it.
    template <typename Range> string range_text(const Range &range, int beyond, int64_t max) const
    {
        const int64_t last = int64_t{range.end()} - beyond;
        const string end = literals.of_end(range, last == max ? "max" : std::to_string(last));
        return std::to_string(range.start()) + (last == range.start() ? "" : " to " + end);
    }

    template <typename Type> string reserved_text(const Type &t, int beyond, int64_t max) const
    {
        Lines numbers, names;
        for (const auto &range : t.reserved_range())
            numbers.push_back("reserved " + range_text(range, beyond, max) + ";\n");
        for (const string &name : t.reserved_name())
            names.push_back("reserved " + quoted(name) + ";\n");
        return sorted(numbers) + sorted(names);
    }

    string message_text(const Scope &outer, const string &head, const Message &m)
    {
        Scope scope(outer.name + "." + m.name(), m.nested_type());
        Fields all, plain;
        std::vector<int> order; // of the oneofs, by their first fields
        std::map<int, Fields> members;
        string oneofs;
        Lines ranges;
        for (const Field &field : m.field())
            all.push_back(&field);
        if (sorts)
            std::stable_sort(all.begin(), all.end(),
                             [](auto *a, auto *b) { return a->number() < b->number(); });
        for (const Field *field : all) {
            int index = field->has_oneof_index() && !field->proto3_optional() ? field->oneof_index() : -1;
            bool member = index >= 0 && index < m.oneof_decl_size();
            if (member && !members.count(index))
                order.push_back(index);
            (member ? members[index] : plain).push_back(field);
        }
        const string fields = fields_text(&scope, plain);
        for (int i : order)
            oneofs += block("oneof " + m.oneof_decl(i).name(),
                            {statements(m.oneof_decl(i).options()), fields_text(&scope, members[i])});
        for (const auto &range : m.extension_range())
            ranges.push_back("extensions " + range_text(range, 1, gpb::FieldDescriptor::kMaxNumber) +
                             bracketed(option_list(range.options())) + ";\n");
        const string extensions = extensions_text(&scope, m.extension());
        return block(head, {reserved_text(m, 1, gpb::FieldDescriptor::kMaxNumber), statements(m.options()),
                            fields, oneofs, sorted_in_key(ranges), extensions,
                            types_text(scope, m.nested_type(), m.enum_type())});
    }

    // In stored text the values keep their order, because the first is the default.
    string enum_text(const gpb::EnumDescriptorProto &e) const
    {
        Lines values;
        for (const auto &value : e.value())
            values.push_back(value.name() + " = " + std::to_string(value.number()) +
                             bracketed(option_list(value.options())) + ";\n");
        return block("enum " + e.name(),
                     {reserved_text(e, 0, INT32_MAX), statements(e.options()), sorted_in_key(values)});
    }

    string types_text(const Scope &scope, const Repeated<Message> &messages,
                      const Repeated<gpb::EnumDescriptorProto> &enums)
    {
        string out;
        for (const Message &m : messages)
            if (!scope.printed.count(&m))
                out += message_text(scope, "message " + m.name(), m);
        for (const auto &e : enums)
            out += enum_text(e);
        return out;
    }

    string service_text(const gpb::ServiceDescriptorProto &service) const
    {
        string methods;
        for (const auto &m : service.method()) {
            const string options = statements(m.options());
            const string head = "rpc " + m.name() + " (" + (m.client_streaming() ? "stream " : "") +
                                type_text(m.input_type()) + ") returns (" +
                                (m.server_streaming() ? "stream " : "") + type_text(m.output_type()) + ")";
            methods += options.empty() ? head + ";\n" : block(head, {options});
        }
        return block("service " + service.name(), {statements(service.options()), methods});
    }
};

} // namespace

std::string text_of_descriptor(const File &file)
{
    return Printer(file, nullptr, SCHEMA_CANONICAL).text();
}

void protofile_print(const protofile *f, schema_form form, sbuf *out)
{
    protobuf_silence_log();
    if (form == SCHEMA_SERIALIZED) {
        // The parser takes `()` as the name of an option, and leaves a required member of it unset.
        const std::string bytes = options_interpreted(*f).SerializePartialAsString();
        base64_put(out, bytes.data(), bytes.size());
    } else {
        const std::string text = Printer(f->files.back(), f, form).text();
        sbuf_append(out, text.data(), text.size());
    }
}
