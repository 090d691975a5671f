"""Protobuf descriptors against those that protoc has compiled into Python's packages."""

import base64
import difflib

from checker import NORMALIZED, PROTOBUF, SERIALIZED, schema
from confluent_kafka.schema_registry.confluent import meta_pb2
from google.protobuf import (api_pb2, descriptor_pb2, descriptor_pool, message_factory, struct_pb2, timestamp_pb2, type_pb2,
                             wrappers_pb2)
from google.protobuf.compiler import plugin_pb2
from google.type import color_pb2, datetime_pb2, phone_number_pb2
from lib.results import check, same

File = descriptor_pb2.FileDescriptorProto


def printed(ctx, text, *form, references=()):
    response = ctx.checker.print(schema(PROTOBUF, text, references), *form)
    same("ok", response.result, response.text)
    return response.text


def encoded(file):
    return base64.b64encode(file.SerializeToString()).decode()


def compiled(ctx, text, references=()):
    return File.FromString(base64.b64decode(printed(ctx, text, SERIALIZED, references=references)))


def comparable(file):
    """Without what the text does not keep: the file's name, the order of fields, and JSON names that are the default anyway."""
    def tidy(messages):
        for m in messages:
            m.field.sort(key=lambda f: f.number)
            for field in m.field:
                field.ClearField("json_name")
            tidy(m.nested_type)
    file.name, file.syntax = "", file.syntax or "proto2"
    tidy(file.message_type)
    return file


def test_descriptors_survive_as_text(ctx):
    for module in (api_pb2, struct_pb2, type_pb2, wrappers_pb2, plugin_pb2, color_pb2, datetime_pb2, phone_number_pb2):
        original = File.FromString(module.DESCRIPTOR.serialized_pb)
        text = printed(ctx, encoded(original))
        same(text, printed(ctx, text), "printed again")
        before, after = (str(comparable(file)).splitlines() for file in (original, compiled(ctx, text)))
        check(before == after, "\n".join(difflib.unified_diff(before, after, module.__name__)))


ORDER = """syntax = "proto3"; package shop; import "google/protobuf/timestamp.proto"; import "item.proto";
message Order { map<string, Item> items = 1; optional int32 count = 2; google.protobuf.Timestamp at = 3; State state = 4;
  oneof payment { string card = 5; Cash cash = 6; } message Cash { sint64 cents = 1 [json_name = "c"]; } enum State { NEW = 0; PAID = 1; } }
"""
ITEM = ("item.proto", 'syntax = "proto3"; package shop; message Item { repeated int32 sizes = 1 [packed = false]; }')


def test_python_builds_classes_from_a_text(ctx):
    pool = descriptor_pool.DescriptorPool()
    item, order = compiled(ctx, ITEM[1]), compiled(ctx, ORDER, [ITEM])
    item.name = ITEM[0]
    for file in (File.FromString(timestamp_pb2.DESCRIPTOR.serialized_pb), item, order):
        pool.Add(file)
    Order = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))
    value = Order(items={"a": {"sizes": [1, 2]}}, count=0, state="PAID", cash={"cents": -1})
    same("0a09 0a0161 1204 0801 0802 1000 2001 3202 0801".replace(" ", ""), value.SerializeToString().hex(), "the record")

    # A serializer registers that descriptor, and its records name Cash by a position that counts the map's entry.
    text = printed(ctx, encoded(order), references=[ITEM])
    same(["ItemsEntry", "Cash"], [m.name for m in compiled(ctx, text, [ITEM]).message_type[0].nested_type], "nested messages")
    check("message ItemsEntry" in text, text)
    same(printed(ctx, ORDER, NORMALIZED, references=[ITEM]), printed(ctx, text, NORMALIZED, references=[ITEM]), "normalized")


def test_custom_options_of_a_descriptor(ctx):
    file = compiled(ctx, 'syntax = "proto3"; import "confluent/meta.proto"; import "unit.proto"; message M { int32 a = 1; }')
    options = file.message_type[0].field[0].options
    options.Extensions[meta_pb2.field_meta].tags.append("PII")
    options.MergeFromString(b"\xc2\xb5\x18\x02kg")  # field 50008
    unit = """syntax = "proto3"; package lab; import "google/protobuf/descriptor.proto"; option (undeclared) = 1;
              extend google.protobuf.FieldOptions { string unit = 50008; }"""
    text = printed(ctx, encoded(file), references=[("unit.proto", base64.b64encode(compiled(ctx, unit).SerializeToString()).decode())])
    check('int32 a = 1 [(confluent.field_meta) = { tags: "PII" }, (lab.unit) = "kg"];' in text, text)


def test_python_finds_field_tags(ctx):
    """Its serializer masks or encrypts the fields that have a rule's tag here."""
    tags = '(confluent.field_meta).tags = "PII", (undeclared) = 1, (confluent.field_meta).tags = "KEY"'
    for head in ('import "confluent/meta.proto";', ""):
        for option in (tags, '(undeclared) = 1, (.confluent.field_meta) = {tags: ["PII", "KEY"], later: 1}'):
            file = compiled(ctx, f'syntax = "proto3"; package p; {head} message M {{ string a = 1 [{option}]; }}')
            options = file.message_type[0].field[0].options
            same((["PII", "KEY"], 1), (list(options.Extensions[meta_pb2.field_meta].tags), len(options.uninterpreted_option)), option)
