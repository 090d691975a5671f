// Protobuf: a compatible and an incompatible case for each rule in docs/internals/schemas.md, the text, and refusals.
#include "cases.h"

#define P3(body)   "syntax = 'proto3'; " body
#define M(fields)  P3("message M { " fields " }")
#define M2(fields) "message M { " fields " }"
#define ITEM(type) REFERENCE("item.proto", P3("package shop; message Item { " type " id = 1; }"))
#define ORDER      P3("package shop; import 'item.proto'; message Order { repeated Item items = 1; }")

static void test_files_and_messages(void **state)
{
    static const struct rule_case cases[] = {
        {P3("package a; message M {}"), "package a; option java_package = 'b'; message M {} service S {}",
         NULL},
        {P3("package a; message M {}"), P3("package b; message M {}"),
         "the package is 'a' for the writer and 'b'"},
        {P3("message M {}"), P3("message First {} message M { message Inner {} }"), NULL},
        {P3("message M {} message N {}"), P3("message M {}"), "at N: the reader does not have this message"},
        {M("message Inner {}"), M(""), "at M.Inner: the reader does not have this message"},
        {M("enum E { A = 0; B = 1; } E e = 1; enum Gone { G = 0; }"), M("enum E { C = 0; } E e = 1;"), NULL},
        {ITEM("int32") ORDER, ITEM("int64") ORDER, NULL},
        {ITEM("int32") ORDER, ITEM("string") ORDER,
         "at Order.items.id: field number 1 is int32 for the writer"},
        {M("M next = 1; int32 a = 2;"), M("M next = 1; float a = 2;"), "at M.a: "},
    };
    check_rules(SCHEMA_FORMAT_PROTOBUF, cases, SL_ARRAY_LEN(cases));
}

static void test_fields(void **state)
{
    static const struct rule_case cases[] = {
        {M("int32 a = 1; string gone = 2;"), M("int32 renamed = 1; double added = 3;"), NULL},
        {M("int32 a = 1; string b = 2;"), M("int32 a = 2; string b = 1;"), "at M.b: field number 1 is int32"},
        {M("int32 a = 1; int32 b = 1;"), M("int32 a = 1;"), NULL},
        {M("M a = 1; message N {}"), M(".M a = 1; message N {}"), NULL},
        {M("M a = 1; message N {}"), M("N a = 1; message N {}"),
         "is M for the writer, which cannot be read as M.N"},
        {M("M a = 1;"), M("bytes a = 1;"), "cannot be read as bytes"},
        {M("map<string, int32> a = 1; map<int32, M> b = 2;"), M("map<string, int64> renamed = 1;"), NULL},
        {M("map<string, int32> a = 1;"), M("map<string, float> a = 1;"), "at M.a.value: "},
        {M("map<string, int32> a = 1;"), M("map<int32, int32> a = 1;"), "at M.a.key: "},
        {M("map<string, int32> a = 1;"), M("repeated M a = 1;"), "is map for the writer"},
        {M("string a = 1; repeated bytes b = 2; M c = 3; int32 d = 4;"),
         M("repeated string a = 1; bytes b = 2; repeated M c = 3; optional int32 d = 4;"), NULL},
        {M("int32 a = 1;"), M("repeated int32 a = 1;"), NULL},
        {M2("optional int32 a = 1;"), M2("repeated int32 a = 1;"),
         "numeric, and repeated only for the reader"},
        {M("optional int32 a = 1;"), M("repeated int32 a = 1;"), "numeric, and repeated only for the reader"},
        {M("repeated double a = 1;"), M("double a = 1;"), "numeric, and repeated only for the writer"},
        {M2("required int32 a = 1;"), M2("optional int32 a = 1; optional int32 b = 2;"), NULL},
        {M2(""), M2("required int32 a = 1;"),
         "at M.a: field number 1 is required, and the writer does not have it"},
        {M2("required int32 a = 1;"), M2(""), "at M.a: field number 1 is required by the writer"},
        {M2("optional int32 a = 1;"), M2("required int32 a = 1;"), "required only by the reader"},
    };
    check_rules(SCHEMA_FORMAT_PROTOBUF, cases, SL_ARRAY_LEN(cases));
}

static void test_every_pair_of_scalar_types(void **state)
{
    static const struct {
        const char *name;
        int group;
    } types[] = {{"int32", 1},   {"uint32", 1},   {"int64", 1},   {"uint64", 1},
                 {"bool", 1},    {"E", 1},        {"sint32", 2},  {"sint64", 2},
                 {"string", 3},  {"bytes", 3},    {"fixed32", 4}, {"sfixed32", 4},
                 {"fixed64", 5}, {"sfixed64", 5}, {"float", 6},   {"double", 7}};
    struct schema_work w;
    schema_work_init(&w);
    for (size_t i = 0; i < SL_ARRAY_LEN(types); i++) {
        for (size_t k = 0; k < SL_ARRAY_LEN(types); k++) {
            const struct rule_case c = {schema_printf(&w, M("enum E { A = 0; } %s a = 1;"), types[i].name),
                                        schema_printf(&w, M("enum E { A = 0; } %s a = 1;"), types[k].name),
                                        types[i].group == types[k].group ? NULL : "cannot be read as"};
            check_rules(SCHEMA_FORMAT_PROTOBUF, &c, 1);
        }
    }
    schema_work_free(&w);
}

static void test_oneofs(void **state)
{
#define A "int32 a = 1; "
#define B "int32 b = 2; "
    static const struct rule_case cases[] = {
        {M("oneof o { " A "}"), M("oneof o { " A B "}"), NULL},
        {M("oneof o { " A B "}"), M("oneof o { " A "}"), "at M.b: field number 2 is missing from the reader"},
        {M("oneof o { " A B "}"), M("oneof o { " A "} " B),
         "at M.b: field number 2 is missing from the reader"},
        {M("oneof o { " A B "}"), M("oneof renamed { " A B "}"), NULL},
        {M("oneof o { " A B "}"), M(A), NULL},
        {M(A), M("oneof o { " A B "}"), NULL},
        {M(A B), M("oneof o { " A B "}"), "has apart: the field a and the field b"},
        {M("optional " A "optional " B), M("oneof o { " A B "}"), "has apart"},
        {M(A "oneof o { " B "}"), M("oneof o { " A B "}"), "at M.a: the reader"},
        {M("oneof o { " A "} oneof p { " B "}"), M("oneof q { " A B "}"), "the oneof o and the oneof p"},
        {M("oneof o { " A "}"), M("oneof o { string a = 1; }"), "cannot be read as string"},
    };
    check_rules(SCHEMA_FORMAT_PROTOBUF, cases, SL_ARRAY_LEN(cases));
}

static void test_texts(void **state)
{
    static const char shop[] =
        "\xef\xbb\xbf// comment\r\nsyntax='proto3';package shop;import 'google/type/money.proto';import "
        "public 'a.proto';"
        "option java_package='x';option (custom)={a:1,b:{c:'\xc3\xa9'}};enum "
        "State{NEW=0;LOST=-1[deprecated=true];reserved 9 to max;}"
        "message Order{message Line{}oneof how{string card=5;Line cash=4;}map<string,Line> lines=3;reserved "
        "7,10 to 12;reserved 'old';"
        "optional google.type.Money price=2[json_name='p',(x).y=1.0];repeated State states=1;}"
        "service Shop{rpc Put(stream Order)returns(Order.Line);}";
    static const char literals[] =
        "option a = '\\303''\\251'; option b = '\\u0041'; option c = '\\x41' '\xc3\xa9';";
    static const struct text_case cases[] = {
        {shop, SCHEMA_CANONICAL,
         "syntax = 'proto3';\npackage shop;\n\nimport 'google/type/money.proto';\nimport public "
         "'a.proto';\n\n"
         "option java_package = 'x';\noption (custom) = { a: 1, b: { c: '\xc3\xa9' } };\n\n"
         "message Order {\n  reserved 7;\n  reserved 10 to 12;\n  reserved 'old';\n\n"
         "  map<string, Line> lines = 3;\n  optional google.type.Money price = 2 [json_name = 'p', (x).y = "
         "1.0];\n"
         "  repeated State states = 1;\n\n  oneof how {\n    string card = 5;\n    Line cash = 4;\n  }\n\n  "
         "message Line {}\n}\n"
         "enum State {\n  reserved 9 to max;\n\n  NEW = 0;\n  LOST = -1 [deprecated = true];\n}\n\n"
         "service Shop {\n  rpc Put (stream Order) returns (Order.Line);\n}\n"},
        {P3("package p; import 'b.proto'; import 'a.proto'; option z = 1; option a = 2; message Z { Z b = 2; "
            "int32 a = 1; } message A {}"),
         SCHEMA_NORMALIZED,
         "syntax = 'proto3';\npackage p;\n\nimport 'a.proto';\nimport 'b.proto';\n\noption a = 2;\noption z "
         "= 1;\n\n"
         "message Z {\n  int32 a = 1;\n  .p.Z b = 2;\n}\nmessage A {}\n"},
        {"message M { extensions 10 to max; repeated group G = 1 { required bytes b = 2 [default = '\\377']; "
         "} }"
         "extend M { optional string s = 10 [default = 'a\\n']; }",
         SCHEMA_CANONICAL,
         "syntax = 'proto2';\n\nmessage M {\n  repeated group G = 1 {\n    required bytes b = 2 [default = "
         "'\\377'];\n  }\n\n"
         "  extensions 10 to max;\n}\n\nextend M {\n  optional string s = 10 [default = 'a\\n'];\n}\n"},
        {M("repeated AEntry a = 1; message AEntry { option map_entry = true; string key = 1; M value = 2; }"),
         SCHEMA_CANONICAL, "syntax = 'proto3';\n\nmessage M {\n  map<string, M> a = 1;\n}\n"},
        {"/*/ ' **/ option a = '\\'//\r'; // '\rmessage M {}\r", SCHEMA_CANONICAL,
         "syntax = 'proto2';\n\noption a = '\\'//\\r';\n\nmessage M {}\n"},
        {"option (b).z = -1.50; option (b).(c.d).e = 'x'; option (a) = {n: [0x10, 2]; m <s: 'a' 'b'> n: 1 o: "
         "[]}; option (odd) = {1};",
         SCHEMA_KEY,
         "syntax = 'proto2';\n\noption (a) = { m: { s: 'ab' } n: 16 n: 2 n: 1 };\noption (b) = { [c.d]: { e: "
         "'x' } z: -1.5 };\noption (odd) = { 1 };\n"},
        {literals, SCHEMA_CANONICAL,
         "syntax = 'proto2';\n\noption a = '\\303' '\\251';\noption b = '\\u0041';\noption c = "
         "'A\xc3\xa9';\n"},
        {literals, SCHEMA_UNIFORM,
         "syntax = 'proto2';\n\noption a = '\xc3\xa9';\noption b = 'A';\noption c = 'A\xc3\xa9';\n"},
        {"message M {}", SCHEMA_SERIALIZED, "CgdkZWZhdWx0IgMKAU0="},
        {"CgdkZWZhdWx0IgMKAU0=", SCHEMA_CANONICAL, "syntax = 'proto2';\n\nmessage M {}\n"},
    };
    check_texts(SCHEMA_FORMAT_PROTOBUF, cases, SL_ARRAY_LEN(cases));
}

static void test_refusals(void **state)
{
    static const struct refusal_case cases[] = {
        {" // nothing", "it is empty"},
        {"{'type':'string'}", "line 1, column 1: "},
        {"syntax = 'proto3';\nmessage M { int32 a }", "line 2, column 21: "},
        {"edition = '2023';", "editions are not supported"},
        {M("string a = 1 [json_name = '\xff'];"), "not UTF-8"},
        {ORDER, "the type Item of items is not defined"},
        {ITEM("int32") P3("package shop; message Order { Item item = 1; }"),
         "the type Item of item is not defined"},
        {ITEM("Unknown") ORDER, "in the reference item.proto: the type Unknown of id"},
        {P3("message M {} enum M { A = 0; }"), "the type M is defined twice"},
        {M("int32 a = 1; int32 a = 2;"), "two fields named a"},
        {M("int32 a = 0;"), "the number of the field a must be"},
        {M("reserved 5 to 2;"), "invalid range"},
    };
    check_refusals(SCHEMA_FORMAT_PROTOBUF, cases, SL_ARRAY_LEN(cases));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_files_and_messages),
        cmocka_unit_test(test_fields),
        cmocka_unit_test(test_every_pair_of_scalar_types),
        cmocka_unit_test(test_oneofs),
        cmocka_unit_test(test_texts),
        cmocka_unit_test(test_refusals),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
