// Protobuf, read by libprotobuf and printed by its JSON mapping. A schema is the text of a .proto file, or a FileDescriptorProto in base64.
#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/duration.pb.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/empty.pb.h>
#include <google/protobuf/field_mask.pb.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/struct.pb.h>
#include <google/protobuf/stubs/strutil.h>
#include <google/protobuf/timestamp.pb.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/type_resolver_util.h>
#include <google/protobuf/wrappers.pb.h>

#include <cstring>
#include <set>
#include <unistd.h>

#include "tools/sluice-decode/schema.h"

namespace pb = google::protobuf;

struct protobuf_file {
    pb::DescriptorPool pool;
    pb::DynamicMessageFactory factory{&pool};
    std::unique_ptr<pb::util::TypeResolver> resolver;
    const pb::FileDescriptor *file = nullptr;
    const pb::Descriptor *named = nullptr;
};

namespace
{

const char TYPE_URL[] = "type.googleapis.com"; // as Any names its types; nothing is fetched

// Serializers do not register these, because Confluent's registry has them built in.
const char *const KNOWN[][2] = {
    {"confluent/type/decimal.proto",
     "package confluent.type; message Decimal {bytes value = 1; uint32 precision = 2; int32 scale = 3;}"},
    {"google/type/date.proto",
     "package google.type; message Date {int32 year = 1; int32 month = 2; int32 day = 3;}"},
    {"google/type/decimal.proto", "package google.type; message Decimal {string value = 1;}"},
    {"google/type/latlng.proto",
     "package google.type; message LatLng {double latitude = 1; double longitude = 2;}"},
    {"google/type/money.proto",
     "package google.type; message Money {string currency_code = 1; int64 units = 2; int32 nanos = 3;}"},
    {"google/type/timeofday.proto", "package google.type; message TimeOfDay {int32 hours = 1; int32 minutes "
                                    "= 2; int32 seconds = 3; int32 nanos = 4;}"}};

// Builds a file after its imports. Of the errors it keeps the first.
class Loader : pb::io::ErrorCollector, pb::DescriptorPool::ErrorCollector
{
  public:
    Loader(const schema_source *from, pb::DescriptorPool *to) : source(from), pool(to) {}
    std::string error;

    // NOLINTNEXTLINE(misc-no-recursion): each file once
    const pb::FileDescriptor *build(const std::string &name, const std::string &text)
    {
        pb::FileDescriptorProto proto;
        const pb::FileDescriptor *built_in = pb::DescriptorPool::generated_pool()->FindFileByName(name);
        current = name;
        seen.insert(name);
        if (built_in)
            built_in->CopyTo(&proto);
        else if (!parse(text, &proto))
            return nullptr;
        proto.set_name(name);
        for (const std::string &import : proto.dependency()) {
            std::string other;
            if (!seen.count(import) && find(import, &other) && !build(import, other))
                return nullptr;
        }
        return error.empty() ? pool->BuildFileCollectingErrors(proto, this) : nullptr;
    }

  private:
    const schema_source *source;
    pb::DescriptorPool *pool;
    std::set<std::string> seen;
    std::string current;

    void AddError(int line, pb::io::ColumnNumber, const std::string &message) override
    {
        if (error.empty())
            error = current + ", line " + std::to_string(line + 1) + ": " + message;
    }

    void AddError(const std::string &file, const std::string &element, const pb::Message *, ErrorLocation,
                  const std::string &message) override
    {
        if (error.empty())
            error = file + ", " + element + ": " + message;
    }

    bool parse(const std::string &text, pb::FileDescriptorProto *proto)
    {
        std::string binary;
        if (text.find_first_of(";{") == std::string::npos && pb::Base64Unescape(text, &binary) &&
            proto->ParseFromString(binary))
            return true;
        proto->Clear();
        pb::io::ArrayInputStream input(text.data(), static_cast<int>(text.size()));
        pb::io::Tokenizer tokens(&input, this);
        pb::compiler::Parser parser;
        parser.RecordErrorsTo(this);
        return parser.Parse(&tokens, proto);
    }

    // An import's path begins at the file's directory or at one above it.
    bool find_on_disk(const std::string &name, std::string *text)
    {
        char problem[PROBLEM_MAX];
        for (std::string at = source->directory;; at.erase(at.rfind('/'))) {
            std::string path = at;
            path.append("/").append(name);
            if (!access(path.c_str(), F_OK)) {
                std::unique_ptr<char, void (*)(void *)> read(schema_read_file(path.c_str(), problem), free);
                (read ? *text : error) = read ? read.get() : problem;
                return read != nullptr;
            }
            if (at.empty())
                return false;
        }
    }

    bool find(const std::string &name, std::string *text)
    {
        if (pb::DescriptorPool::generated_pool()->FindFileByName(name))
            return true;
        for (uint32_t i = 0; i + 1 < source->n && text->empty(); i++)
            if (name == source->texts[i].name)
                *text = source->texts[i].text;
        if (!text->empty() || (source->directory && find_on_disk(name, text)))
            return true;
        for (const auto &known : KNOWN)
            if (name == known[0])
                *text = std::string("syntax = \"proto3\"; ") + known[1];
        return !text->empty();
    }
};

const pb::Descriptor *message_at(const pb::FileDescriptor *file, const frame_indexes *indexes)
{
    const pb::Descriptor *d =
        indexes->at[0] < file->message_type_count() ? file->message_type(indexes->at[0]) : nullptr;
    for (int32_t i = 1; d && i < indexes->n; i++)
        d = indexes->at[i] < d->nested_type_count() ? d->nested_type(indexes->at[i]) : nullptr;
    return d;
}

} // namespace

protobuf_file *protobuf_compile(const schema_source *source, const char *message, char *problem)
{
    // A static link would leave out the well-known types that no code names.
    (void)pb::Duration::descriptor(), (void)pb::Empty::descriptor(), (void)pb::FieldMask::descriptor();
    (void)pb::Struct::descriptor(), (void)pb::Timestamp::descriptor(), (void)pb::BoolValue::descriptor();
    auto f = std::make_unique<protobuf_file>();
    Loader loader(source, &f->pool);
    f->pool.AllowUnknownDependencies(); // most are for options, which a reader does not need
    f->file = loader.build(source->texts[source->n - 1].name, source->texts[source->n - 1].text);
    if (!f->file) {
        schema_fail(problem, "invalid Protobuf schema: %s", loader.error.c_str());
        return nullptr;
    }
    if (message && !(f->named = f->pool.FindMessageTypeByName(f->file->package() + "." + message)) &&
        !(f->named = f->pool.FindMessageTypeByName(message))) {
        schema_fail(problem, "the schema has no message %s", message);
        return nullptr;
    }
    f->resolver.reset(pb::util::NewTypeResolverForDescriptorPool(TYPE_URL, &f->pool));
    return f.release();
}

bool protobuf_print(protobuf_file *f, const frame_indexes *indexes, const uint8_t *p, size_t n, sbuf *out,
                    char *problem)
{
    const pb::Descriptor *type = f->named ? f->named : message_at(f->file, indexes);
    if (!type)
        return schema_fail(problem, "the Protobuf schema has no message at the record's index");
    std::unique_ptr<pb::Message> m(f->factory.GetPrototype(type)->New());
    if (!m->ParseFromArray(p, static_cast<int>(n)))
        return schema_fail(problem, "not a valid Protobuf message %s", type->full_name().c_str());
    size_t size = m->ByteSizeLong();
    m->DiscardUnknownFields();
    std::string json, known = m->SerializeAsString();
    pb::util::JsonPrintOptions options;
    options.preserve_proto_field_names = options.always_print_primitive_fields = true;
    auto status = pb::util::BinaryToJsonString(f->resolver.get(), TYPE_URL + ("/" + type->full_name()), known,
                                               &json, options);
    if (!status.ok())
        return schema_fail(problem, "%s has no JSON form: %s", type->full_name().c_str(),
                           status.ToString().c_str());
    if (known.size() != size)
        schema_fail(problem, "fields that the schema of %s or its imports do not define are left out",
                    type->full_name().c_str());
    sbuf_append(out, json.data(), json.size());
    return true;
}
