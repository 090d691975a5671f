// This file parses a schema and its imports.
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <set>

#include "tools/schema/protobuf/known_types.h"
#include "tools/schema/protobuf/line_ends.h"
#include "tools/schema/protobuf/parse.h"
#include "tools/schema/protobuf/protofile_private.h"

extern "C" {
#include "engine/base/text.h"
}

namespace
{

const int BRACES_MAX = 64; // the parser recurses without a limit

// Confluent's clients describe fields with these options, and do not register the file.
const char META_NAME[] = "confluent/meta.proto";
const char META_TEXT[] = "syntax = 'proto3'; package confluent; import 'google/protobuf/descriptor.proto';"
                         "message Meta {string doc = 1; map<string, string> params = 2; repeated string tags "
                         "= 3; repeated Rule rules = 4;}"
                         "message Rule {string name = 1; string doc = 2; string expr = 3; string sql = 4;}"
                         "extend google.protobuf.FileOptions {Meta file_meta = 1088;}"
                         "extend google.protobuf.MessageOptions {Meta message_meta = 1088;}"
                         "extend google.protobuf.FieldOptions {Meta field_meta = 1088;}"
                         "extend google.protobuf.EnumOptions {Meta enum_meta = 1088;}"
                         "extend google.protobuf.EnumValueOptions {Meta enum_value_meta = 1088;}";

// Without a byte order mark.
std::string text_of(const schema_text &t)
{
    std::string text = line_ends_to_lf({t.text, t.n});
    return text.compare(0, 3, "\xef\xbb\xbf") ? text : text.substr(3);
}

class Loader : gpb::io::ErrorCollector
{
  public:
    Loader(schema_work *w, protofile *f) : work(w), result(f) {}
    std::map<std::string, const schema_text *> references;

    bool load(std::string text)
    {
        File file;
        gpb::SourceCodeInfo positions;
        const bool descriptor = decode(text, &file), keeps_literals = !descriptor && !work->within;
        if (descriptor) {
            if (!load_imports(file))
                return false;
            options_uninterpret(&file, result->files);
            text = text_of_descriptor(file);
            file.Clear();
        }
        if (!parse(text, &file, keeps_literals ? &positions : nullptr) || !load_imports(file))
            return false;
        file.set_name(work->within ? work->within : "default");
        result->files.push_back(std::move(file));
        if (keeps_literals)
            result->literals = Literals(text, result->files.back(), positions);
        return names_resolve(work, result);
    }

  private:
    schema_work *work;
    protofile *result;
    std::set<std::string> seen;

    void COLLECT_ERROR(int line, gpb::io::ColumnNumber column, ErrorText message) override
    {
        schema_invalid(work, "line %d, column %d: %s", line + 1, column + 1, std::string(message).c_str());
    }

    static bool decode(const std::string &text, File *file)
    {
        std::string binary;
        if (text.find_first_of(";{") == std::string::npos && Base64Unescape(text, &binary) &&
            file->ParseFromString(binary) && file->ByteSizeLong())
            return true;
        file->Clear();
        return false;
    }

    bool scan(const std::string &text)
    {
        gpb::io::ArrayInputStream input(text.data(), static_cast<int>(text.size()));
        gpb::io::Tokenizer tokens(&input, this);
        if (!tokens.Next())
            return schema_invalid(work, "it is empty");
        if (tokens.current().text == "edition")
            return schema_invalid(work, "Protobuf editions are not supported: use proto2 or proto3");
        for (int depth = 0; tokens.Next();) {
            depth += (tokens.current().text == "{") - (depth && tokens.current().text == "}");
            if (depth > BRACES_MAX)
                return schema_refuse(work, SCHEMA_TOO_COSTLY, "its braces are nested more than %d deep",
                                     BRACES_MAX);
        }
        return !work->outcome;
    }

    bool parse(const std::string &text, File *file, gpb::SourceCodeInfo *positions)
    {
        if (!text_is_utf8(text.data(), text.size()))
            return schema_invalid(work, "it is not UTF-8");
        if (!scan(text))
            return false;
        return parse_proto(text, this, file, positions) || schema_invalid(work, "it is not a .proto file");
    }

    bool load_imports(const File &file)
    {
        const char *within = work->within;
        bool ok = true;
        for (const std::string &name : file.dependency()) {
            work->within = name.c_str();
            if (ok && seen.insert(name).second)
                ok = schema_enter(work) && schema_leave(work, load_import(name));
        }
        work->within = within;
        return ok;
    }

    // A missing import is no error until one of its types is used: many only declare options.
    bool load_import(const std::string &name)
    {
        auto reference = references.find(name);
        if (reference != references.end())
            return load(text_of(*reference->second));
        if (const gpb::FileDescriptor *built_in =
                gpb::DescriptorPool::generated_pool()->FindFileByName(name)) {
            File file;
            built_in->CopyTo(&file);
            if (!load_imports(file))
                return false;
            result->files.push_back(std::move(file));
            return names_resolve(work, result);
        }
        std::string text = name == META_NAME ? META_TEXT : known_types_text(name);
        return text.empty() || load(text);
    }
};

} // namespace

File meta_file()
{
    File file;
    IgnoredErrors errors;
    parse_proto(META_TEXT, &errors, &file);
    file.set_name(META_NAME);
    return file;
}

const protofile *protofile_parse(schema_work *w, const schema_text *texts, uint32_t n)
{
    protobuf_silence_log();
    auto *f = new protofile;
    schema_work_owns(w, f, [](void *object) { delete static_cast<protofile *>(object); });
    Loader loader(w, f);
    known_types_link();
    for (uint32_t i = 0; i + 1 < n; i++)
        loader.references.emplace(texts[i].name, &texts[i]);
    return loader.load(text_of(texts[n - 1])) ? f : nullptr;
}
