// Whether a reader's Protobuf schema can read what a writer's wrote. docs/internals/schemas.md lists the rules.
#include <set>

#include "tools/schema/protobuf/protofile_private.h"

namespace
{

// Fields are matched by number. Of two with one number the first counts.
using Numbered = std::map<int, const Field *>;

Numbered numbered(const Message &m)
{
    Numbered fields;
    for (const Field &field : m.field())
        fields.emplace(field.number(), &field);
    return fields;
}

// Types that can take each other's place are represented by one of them.
Field::Type encoding_of(const Field &field)
{
    switch (field.type()) {
    case Field::TYPE_INT64:
    case Field::TYPE_UINT32:
    case Field::TYPE_UINT64:
    case Field::TYPE_BOOL:
    case Field::TYPE_ENUM:
        return Field::TYPE_INT32;
    case Field::TYPE_SINT64:
        return Field::TYPE_SINT32;
    case Field::TYPE_SFIXED32:
        return Field::TYPE_FIXED32;
    case Field::TYPE_SFIXED64:
        return Field::TYPE_FIXED64;
    case Field::TYPE_BYTES:
        return Field::TYPE_STRING;
    default:
        return field.type();
    }
}

const Message *message_of(const protofile *f, const Field &field)
{
    return field.has_type_name() ? f->types.at(field.type_name()).message : nullptr;
}

std::string type_text(const protofile *f, const Field &field)
{
    const Message *m = message_of(f, field);
    return m && is_map_entry(*m)   ? "map"
           : field.has_type_name() ? field.type_name().c_str() + 1
                                   : scalar_name(field);
}

// The name of an imported type within its package, or "" if the schema itself defines the type.
std::string imported_name(const protofile *f, const Field &field)
{
    const File *file = f->types.at(field.type_name()).file;
    return file == &f->files.back()
               ? ""
               : field.type_name().substr(file->package().size() + !file->package().empty());
}

// "" for none. The oneof that the parser adds for an `optional` field of proto3 is none.
const std::string &oneof_of(const Message &m, const Field &field)
{
    static const std::string none;
    return field.has_oneof_index() && !field.proto3_optional() ? m.oneof_decl(field.oneof_index()).name()
                                                               : none;
}

// The callback of comparison_once finds this by its first member.
struct Comparer {
    comparison base;
    const protofile *reader, *writer;

    static bool compare_messages(comparison *c, const void *r, const void *w, uint32_t proto3)
    {
        return reinterpret_cast<Comparer *>(c)->fields_read(*static_cast<const Message *>(r),
                                                            *static_cast<const Message *>(w), proto3);
    }

    bool message_reads(const Message &r, const Message &w, const File &w_file)
    {
        return schema_enter(base.work) &&
               schema_leave(base.work,
                            comparison_once(&base, compare_messages, &r, &w, w_file.syntax() == "proto3"));
    }

    // An imported message may move to another package, since no record names it.
    bool names_match(const Field &r, const Field &w) const
    {
        const std::string name = imported_name(reader, r);
        return r.type_name() == w.type_name() || (!name.empty() && name == imported_name(writer, w));
    }

    // `proto3` is the syntax of the writer's field.
    bool field_reads(const Field &r, const Field &w, bool proto3)
    {
        const Message *r_type = message_of(reader, r), *w_type = message_of(writer, w);
        bool maps = r_type && w_type && is_map_entry(*r_type) && is_map_entry(*w_type);
        if (encoding_of(r) != encoding_of(w) || !r_type != !w_type || (r_type && !maps && !names_match(r, w)))
            return comparison_fail(&base,
                                   "field number %d is %.100s for the writer, which cannot be read as %.100s",
                                   r.number(), type_text(writer, w).c_str(), type_text(reader, r).c_str());
        if (r.label() == Field::LABEL_REQUIRED && w.label() != Field::LABEL_REQUIRED)
            return comparison_fail(&base, "field number %d is required only by the reader", r.number());
        // Repeated numbers may be packed, which a reader of one number skips. A field without a label may become repeated, as in
        // Confluent's registry.
        bool unlabeled = proto3 && w.label() == Field::LABEL_OPTIONAL && !w.proto3_optional();
        if (!unlabeled && (r.label() == Field::LABEL_REPEATED) != (w.label() == Field::LABEL_REPEATED) &&
            !r_type && encoding_of(r) != Field::TYPE_STRING)
            return comparison_fail(&base, "field number %d is numeric, and repeated only for the %s",
                                   r.number(), r.label() == Field::LABEL_REPEATED ? "reader" : "writer");
        return !r_type || message_reads(*r_type, *w_type, *writer->types.at(w.type_name()).file);
    }

    // A reader's oneof keeps one value, so the writer must not be able to set two of its fields. `sources` has, for each of the reader's
    // oneofs, the writer's oneof or field that it takes its fields from.
    bool oneof_reads(const std::string &ours, const std::string &theirs, const Field &w,
                     std::map<std::string, std::string> *sources)
    {
        const std::string source = theirs.empty() ? "the field " + w.name() : "the oneof " + theirs;
        const std::string &first = sources->emplace(ours, source).first->second;
        return first == source ||
               comparison_fail(&base,
                               "the reader's oneof %.100s joins what the writer has apart: %.100s and %.100s",
                               ours.c_str(), first.c_str(), source.c_str());
    }

    bool fields_read(const Message &r, const Message &w, bool proto3)
    {
        const Numbered ours = numbered(r), theirs = numbered(w);
        std::map<std::string, std::string> sources;
        std::set<std::string> our_oneofs;
        comparison_step step;
        bool ok = true;
        for (const auto &[number, field] : ours) {
            our_oneofs.insert(oneof_of(r, *field));
            comparison_push(&base, &step, field->name().c_str());
            ok &= comparison_pop(
                &base,
                theirs.count(number) || field->label() != Field::LABEL_REQUIRED ||
                    comparison_fail(&base, "field number %d is required, and the writer does not have it",
                                    number));
        }
        our_oneofs.erase("");
        for (const auto &[number, field] : theirs)
            if (our_oneofs.count(oneof_of(w, *field)))
                sources.emplace(oneof_of(w, *field), "the oneof " + oneof_of(w, *field));
        for (const auto &[number, field] : theirs) {
            const Field *our = ours.count(number) ? ours.at(number) : nullptr;
            const std::string their_oneof = oneof_of(w, *field), our_oneof = our ? oneof_of(r, *our) : "";
            comparison_push(&base, &step, (our ? our : field)->name().c_str());
            if (our_oneofs.count(their_oneof) && our_oneof != their_oneof)
                ok = comparison_fail(&base, "field number %d is missing from the reader's oneof %.100s",
                                     number, their_oneof.c_str());
            else if (!our_oneof.empty())
                ok &= oneof_reads(our_oneof, their_oneof, *field, &sources);
            if (our)
                ok &= field_reads(*our, *field, proto3);
            else if (field->label() == Field::LABEL_REQUIRED)
                ok = comparison_fail(
                    &base, "field number %d is required by the writer, and the reader does not have it",
                    number);
            comparison_pop(&base, ok);
        }
        return ok;
    }

    // A record may be of any message in the writer's file.
    bool messages_read(const Repeated<Message> &r, const Repeated<Message> &w)
    {
        std::map<std::string, const Message *> ours;
        comparison_step step;
        bool ok = true;
        for (const Message &m : r)
            ours.emplace(m.name(), &m);
        for (const Message &m : w) {
            if (is_map_entry(m))
                continue;
            comparison_push(&base, &step, m.name().c_str());
            if (const Message *our = ours[m.name()]) {
                ok &= message_reads(*our, m, writer->files.back());
                ok &= messages_read(our->nested_type(), m.nested_type());
            } else {
                ok = comparison_fail(&base, "the reader does not have this message");
            }
            comparison_pop(&base, ok);
        }
        return ok;
    }
};

} // namespace

bool protofile_reads(comparison *c, const protofile *reader, const protofile *writer)
{
    const File &r = reader->files.back(), &w = writer->files.back();
    if (r.package() != w.package())
        return comparison_fail(c, "the package is \"%.100s\" for the writer and \"%.100s\" for the reader",
                               w.package().c_str(), r.package().c_str());
    return Comparer{*c, reader, writer}.messages_read(r.message_type(), w.message_type());
}
