// A compiled file has its options as fields of messages. The parser leaves them as names and values, and so they are printed.
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/text_format.h>

#include <functional>
#include <memory>

#include "tools/schema/protobuf/protofile_private.h"

extern "C" {
#include "engine/base/text.h"
}

namespace
{

using Option = gpb::UninterpretedOption;
// `scope` is where the search for the names of custom options begins.
using Reader = std::function<void(const gpb::Message &options, Repeated<Option> uninterpreted,
                                  const std::string &scope)>;
using Editor =
    std::function<void(gpb::Message *options, Repeated<Option> *uninterpreted, const std::string &scope)>;

std::vector<const gpb::FieldDescriptor *> fields_of(const gpb::Message &m)
{
    std::vector<const gpb::FieldDescriptor *> fields;
    m.GetReflection()->ListFields(m, &fields);
    return fields;
}

const gpb::FieldDescriptor *uninterpreted_field(const gpb::Message &m)
{
    return m.GetDescriptor()->FindFieldByName("uninterpreted_option");
}

void read_options(const gpb::Message &m, const std::string &scope, const Reader &visit)
{
    const gpb::Reflection *r = m.GetReflection();
    if (const gpb::FieldDescriptor *list = uninterpreted_field(m)) {
        Repeated<Option> options;
        for (int i = 0; i < r->FieldSize(m, list); i++)
            options.Add()->CopyFrom(r->GetRepeatedMessage(m, list, i));
        visit(m, std::move(options), scope);
        return;
    }
    const std::string inner = m.GetDescriptor() == Message::descriptor()
                                  ? scope + "." + static_cast<const Message &>(m).name()
                                  : scope;
    for (const gpb::FieldDescriptor *field : fields_of(m)) {
        if (field->message_type() && !field->is_repeated())
            read_options(r->GetMessage(m, field), scope, visit);
        for (int i = 0; field->message_type() && field->is_repeated() && i < r->FieldSize(m, field); i++)
            read_options(r->GetRepeatedMessage(m, field, i), inner, visit);
    }
}

// These two visit the options of a file and of everything in it.
void read_options(const File &file, const Reader &visit)
{
    read_options(file, file.package().empty() ? "" : "." + file.package(), visit);
}

void edit_options(File *file, const Editor &visit)
{
    read_options(*file, [&](const gpb::Message &in_file, Repeated<Option> list, const std::string &scope) {
        auto *options = const_cast<gpb::Message *>(&in_file);
        const gpb::Reflection *r = options->GetReflection();
        const gpb::FieldDescriptor *field = uninterpreted_field(*options);
        r->ClearField(options, field);
        visit(options, &list, scope);
        r->GetMutableRepeatedFieldRef<Option>(options, field).MergeFrom(list);
    });
}

// The value is kept as text, which is all that the printer needs.
void add_as_text(const gpb::Message &options, const gpb::FieldDescriptor *field, int index,
                 Repeated<Option> *to)
{
    gpb::TextFormat::Printer printer;
    std::string value;
    printer.SetSingleLineMode(true);
    printer.SetHideUnknownFields(true);
    printer.PrintFieldValueToString(options, field, index, &value);
    if (value == "-inf") // the parser takes that only within braces
        value = "-1e999";
    Option *option = to->Add();
    option->add_name()->set_name_part(field->is_extension() ? field->full_name() : field->name());
    option->mutable_name(0)->set_is_extension(field->is_extension());
    *(field->message_type() ? option->mutable_aggregate_value() : option->mutable_identifier_value()) = value;
}

void add_as_text(const gpb::Message &options, Repeated<Option> *to)
{
    for (const gpb::FieldDescriptor *field : fields_of(options)) {
        if (!field->is_repeated())
            add_as_text(options, field, -1, to);
        for (int i = 0; field->is_repeated() && i < options.GetReflection()->FieldSize(options, field); i++)
            add_as_text(options, field, i, to);
    }
}

// One blank between its tokens, but none before a colon or a comma. tools/registry/store/portable.h makes that readable for Java.
std::string tidy_aggregate(const std::string &text)
{
    IgnoredErrors errors;
    gpb::io::ArrayInputStream input(text.data(), static_cast<int>(text.size()));
    gpb::io::Tokenizer tokens(&input, &errors);
    std::string out = "{";
    while (tokens.Next())
        out +=
            (tokens.current().text == ":" || tokens.current().text == "," ? "" : " ") + tokens.current().text;
    return out + " }";
}

std::string value_text(const Option &option)
{
    if (option.has_positive_int_value())
        return std::to_string(option.positive_int_value());
    if (option.has_negative_int_value())
        return std::to_string(option.negative_int_value());
    if (option.has_double_value()) {
        std::string text = SimpleDtoa(option.double_value());
        if (text.back() == 'f') // the parser takes no -inf
            return text.substr(0, text.size() - 3) + "1e999";
        return text.find_first_of(".en") == std::string::npos ? text + ".0" : text;
    }
    if (option.has_string_value())
        return quoted(option.string_value());
    return option.has_aggregate_value() ? tidy_aggregate(option.aggregate_value())
                                        : option.identifier_value();
}

bool parse_value(const std::string &text, const gpb::FieldDescriptor *field, gpb::Message *options,
                 bool skip_unknown)
{
    IgnoredErrors errors;
    gpb::TextFormat::Parser parser;
    parser.RecordErrorsTo(&errors);
    parser.AllowUnknownField(skip_unknown);
    return parser.ParseFieldValueFromString(text, field, options);
}

// False: it is not a standard option, or its value does not fit.
bool interpret_standard(const Option &option, gpb::Message *options)
{
    const gpb::FieldDescriptor *field =
        option.name_size() == 1 && !option.name(0).is_extension()
            ? options->GetDescriptor()->FindFieldByName(option.name(0).name_part())
            : nullptr;
    return field && !field->message_type() && parse_value(value_text(option), field, options, false);
}

bool is_meta(const std::string &extension)
{
    return extension.rfind("confluent.", 0) == 0 && extension.substr(extension.size() - 5) == "_meta";
}

// The custom options that some files declare, and those of confluent/meta.proto, which need no import. The files are built at the first
// use, and one that cannot be built is left out.
class Declarations
{
  public:
    explicit Declarations(const std::list<File> &files)
    {
        pool.AllowUnknownDependencies();
        for (const File &file : files)
            add(&file);
    }

    void add(const File *file)
    {
        waiting.push_back(file);
    }

    // A copy of the options in which the declared ones are no longer unknown fields.
    std::unique_ptr<gpb::Message> decode(const gpb::Message &options)
    {
        if (!options.GetReflection()->GetUnknownFields(options).empty())
            build();
        const std::string bytes = options.SerializePartialAsString();
        gpb::io::CodedInputStream input(reinterpret_cast<const uint8_t *>(bytes.data()),
                                        static_cast<int>(bytes.size()));
        std::unique_ptr<gpb::Message> known(options.New());
        input.SetExtensionRegistry(&pool, &factory);
        (void)known->MergePartialFromCodedStream(&input);
        return known;
    }

    // Options of the same type as `like`, with only that extension. nullptr: it is not declared for them, or the value does not fit.
    std::unique_ptr<gpb::Message> encode(const gpb::Message &like, const std::string &extension,
                                         const OptionValue &value, bool skip_unknown)
    {
        build();
        const gpb::FieldDescriptor *field = pool.FindExtensionByName(extension);
        if (!field || field->containing_type() != like.GetDescriptor())
            return nullptr;
        std::unique_ptr<gpb::Message> options(factory.GetPrototype(like.GetDescriptor())->New());
        for (const std::string &text : value.texts())
            if (!parse_value(text, field, options.get(), skip_unknown))
                return nullptr;
        return options;
    }

  private:
    gpb::DescriptorPool pool{gpb::DescriptorPool::generated_pool()};
    gpb::DynamicMessageFactory factory{&pool};
    std::vector<const File *> waiting;

    void build(File file)
    {
        if (pool.FindFileByName(file.name()))
            return;
        edit_options(&file, [](gpb::Message *options, Repeated<Option> *list, const std::string &) {
            for (const Option &option : *list)
                interpret_standard(option, options);
            list->Clear();
        });
        pool.BuildFile(file);
    }

    void build()
    {
        for (const File *file : waiting)
            build(*file);
        if (!waiting.empty())
            build(meta_file());
        waiting.clear();
    }
};

// The full name of the extension that the statement sets; "" for a standard option.
std::string extension_of(const protofile &f, const std::string &scope, const Option &option)
{
    return option.name(0).is_extension() ? extension_name(f, scope, option.name(0).name_part()) : "";
}

// Merges the statements that set an extension or parts of it. An extension with a malformed value is left out.
std::map<std::string, OptionValue> custom_options(const protofile &f, const std::string &scope,
                                                  const Repeated<Option> &list)
{
    std::map<std::string, OptionValue> by_extension;
    Lines left_out = {""};
    for (const Option &option : list) {
        Lines path;
        for (auto part = option.name().begin() + 1; part != option.name().end(); ++part)
            path.push_back(part->is_extension() ? "[" + extension_name(f, scope, part->name_part()) + "]"
                                                : part->name_part());
        const std::string extension = extension_of(f, scope, option);
        if (!by_extension[extension].add(path, value_text(option)))
            left_out.push_back(extension);
    }
    for (const std::string &extension : left_out)
        by_extension.erase(extension);
    return by_extension;
}

// Only the declaration tells that a map has no order, that a float is rounded, or that proto3 leaves out a zero.
OptionValue as_declared(Declarations *declarations, const gpb::Message &options, const std::string &extension,
                        const OptionValue &written)
{
    const auto encoded = declarations->encode(options, extension, written, false);
    Repeated<Option> list;
    OptionValue value;
    if (!encoded)
        return written;
    add_as_text(*encoded, &list);
    for (const Option &option : list)
        if (!value.add({}, value_text(option)))
            return written;
    return value;
}

} // namespace

void options_uninterpret(File *file, const std::list<File> &imports)
{
    Declarations declarations(imports);
    const File compiled = *file;
    declarations.add(&compiled);
    edit_options(file, [&](gpb::Message *options, Repeated<Option> *list, const std::string &) {
        add_as_text(*declarations.decode(*options), list);
        options->Clear();
    });
}

File options_interpreted(const protofile &f)
{
    Declarations declarations(f.files);
    File file = f.files.back();
    edit_options(&file, [&](gpb::Message *options, Repeated<Option> *list, const std::string &scope) {
        std::set<std::string> interpreted;
        Repeated<Option> left;
        for (const auto &[extension, value] : custom_options(f, scope, *list)) {
            // A member that only a later meta.proto has must not cost a field its tags.
            const auto encoded = declarations.encode(*options, extension, value, is_meta(extension));
            if (encoded && options->MergeFromString(encoded->SerializePartialAsString()))
                interpreted.insert(extension);
        }
        for (const Option &option : *list)
            if (!interpreted.count(extension_of(f, scope, option)) && !interpret_standard(option, options))
                *left.Add() = option;
        list->Swap(&left);
    });
    return file;
}

std::map<const gpb::Message *, Lines> options_by_value(const protofile &f)
{
    Declarations declarations(f.files);
    std::map<const gpb::Message *, Lines> all;
    read_options(f.files.back(), [&](const gpb::Message &options, const Repeated<Option> &list,
                                     const std::string &scope) {
        const auto custom = custom_options(f, scope, list);
        for (const auto &[extension, value] : custom)
            for (const std::string &text : as_declared(&declarations, options, extension, value).texts())
                all[&options].push_back(("(" + extension).append(") = ").append(text));
        for (const Option &option : list)
            if (!custom.count(extension_of(f, scope, option)))
                all[&options].push_back(option_text(option));
    });
    return all;
}

bool option_is_foreign(const Option &option)
{
    return option.name(0).is_extension() && !is_meta(option.name(0).name_part());
}

std::string option_text(const Option &option, const Literals &literals)
{
    std::string name;
    for (const auto &part : option.name())
        name += (name.empty() ? "" : ".") +
                (part.is_extension() ? "(" + part.name_part() + ")" : part.name_part());
    return name + " = " + literals.of_string(option.string_value(), value_text(option));
}

std::string quoted(const std::string &bytes)
{
    bool text = text_is_utf8(bytes.data(), bytes.size());
    return '"' + (text ? Utf8SafeCEscape(bytes) : CEscape(bytes)) + '"';
}
