// JSON Schema: a compatible and an incompatible case for each rule in docs/internals/schemas.md, the text, and refusals.
#include "cases.h"

#define STRING                     "{'type':'string'}"
#define INTEGER                    "{'type':'integer'}"
#define NUMBER                     "{'type':'number'}"
#define OPEN(properties)           "{'type':'object','properties':{" properties "}}"
#define WITH(properties, keywords) "{'type':'object','properties':{" properties "}," keywords "}"
#define CLOSED(properties)         WITH(properties, "'additionalProperties':false")
#define D2020(keywords)            "{'$schema':'draft/2020-12/schema'," keywords "}"
#define A                          "'a':" STRING
#define B                          "'b':" INTEGER

#define CHECK_RULES(cases) check_rules(SCHEMA_FORMAT_JSON, cases, SL_ARRAY_LEN(cases))

// The reader of each row is the looser, and the pair is incompatible the other way round.
static void check_one_way(const struct rule_case *cases, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const struct rule_case both[] = {{cases[i].writer, cases[i].reader, NULL},
                                         {cases[i].reader, cases[i].writer, cases[i].reason}};
        CHECK_RULES(both);
    }
}

static void test_scalars(void **state)
{
    static const struct rule_case one_way[] = {
        {INTEGER, NUMBER, "the writer allows numbers with a fraction"},
        {STRING, "{'type':['string','null']}", "the writer allows the value null"},
        {STRING, "true", "and the reader does not"},
        {"false", STRING, "the writer allows strings"},
        {"{'enum':['a',1]}", "{'enum':[1.0,'b','a']}", "the writer allows the value 'b'"},
        {"{'const':'a'}", "{'type':'string','maxLength':1}", "only the values of its enum or const"},
        {"{'enum':[{'a':1,'b':2}]}", "{'enum':[{'b':2,'a':1},{}]}", "has objects that the reader"},
        {"{'minLength':2}", "{'minLength':1}", "minLength 2 is stricter than"},
        {"{'maxLength':2}", "{}", "the reader has maxLength 2, and the writer no such limit"},
        {"{'pattern':'^a'}", "{}", "the pattern ^a"},
        {"{'minimum':1.5}", "{'minimum':1}", "minimum 1.5 is stricter"},
        {"{'maximum':9007199254740992}", "{'maximum':9007199254740993}",
         "maximum 9007199254740992 is stricter"},
        {"{'exclusiveMinimum':1}", "{'minimum':1}", "exclusiveMinimum 1 is stricter"},
        {"{'exclusiveMaximum':1}", "{'exclusiveMaximum':2}", "exclusiveMaximum 1 is stricter"},
        {"{'maximum':1,'exclusiveMaximum':true}", "{'maximum':1}", "maximum 1 is stricter"},
        {"{'multipleOf':0.3}", "{'multipleOf':0.1}", "multipleOf 0.3"},
    };
    static const struct rule_case cases[] = {
        {"{'type':'integer','exclusiveMinimum':0}", "{'type':'integer','minimum':1,'multipleOf':0.5}", NULL},
        {"{'pattern':'^a'}", "{'pattern':'^a|^b'}", "the writer none or another"},
        {STRING, "{'type':'string','minLength':0,'format':'email','title':'T','default':'x'}", NULL},
        {STRING, INTEGER, "the writer allows strings"},
    };
    check_one_way(one_way, SL_ARRAY_LEN(one_way));
    CHECK_RULES(cases);
}

static void test_objects(void **state)
{
    static const struct rule_case one_way[] = {
        {OPEN(A "," B), OPEN(A),
         "at b: the writer allows any value for this property (an open content model)"},
        {CLOSED(A), CLOSED(A "," B),
         "at b: the writer may have this property, and the reader does not allow it"},
        {CLOSED(A), OPEN(A), "the writer allows additional properties"},
        {OPEN("'a':" OPEN(B)), OPEN("'a':" OPEN("'b':" NUMBER)),
         "at a.b: the writer allows numbers with a fraction"},
        {WITH(B, "'additionalProperties':" NUMBER), WITH("", "'additionalProperties':" NUMBER), "at b: "},
        {WITH("", "'additionalProperties':" INTEGER), WITH("'b':" NUMBER, "'additionalProperties':" INTEGER),
         "at b: "},
        {"{'additionalProperties':" INTEGER "}", "{'additionalProperties':" NUMBER "}", "at {}: "},
        {WITH(B, "'patternProperties':{'^b':" NUMBER "}"), WITH("", "'patternProperties':{'^b':" NUMBER "}"),
         "at b: "},
        {"{'patternProperties':{'^x':" INTEGER "}}", "{}", "at ^x: "},
        {CLOSED(B), WITH("", "'patternProperties':{'^b':" INTEGER "},'additionalProperties':false"),
         "at ^b: "},
        {WITH(A, "'required':['a']"), OPEN(A),
         "at a: the property is required only by the reader, and has no default"},
        {"{'minProperties':2}", "{'minProperties':1}", "minProperties 2"},
        {"{'maxProperties':2}", "{'maxProperties':3}", "maxProperties 2"},
        {"{'dependencies':{'a':['b','c']}}", "{'dependencies':{'a':['b']}}", "requires c where there is a"},
        {"{'dependencies':{'a':['b']}}", "{}", "requires b where there is a"},
        {D2020("'dependentRequired':{'a':['b','c']}"), "{'dependencies':{'a':['c']}}",
         "requires b where there is a"},
        {D2020("'dependentSchemas':{'a':" OPEN(B) "}"), "{'dependencies':{'a':" OPEN("'b':" NUMBER) "}}",
         "where there is a"},
        {"{'propertyNames':{'maxLength':3}}", "{'propertyNames':{'maxLength':4}}", "propertyNames"},
        {D2020("'allOf':[" OPEN(A) "],'unevaluatedProperties':false"),
         D2020("'allOf':[" OPEN(A "," B) "],'unevaluatedProperties':false"),
         "at b: the writer may have this property"},
    };
    static const struct rule_case cases[] = {
        {OPEN(A), OPEN(A ",'b':{'description':'anything'}"), NULL},
        {CLOSED(A),
         WITH(A ",'b':{'type':'integer','default':0}", "'required':['b'],'additionalProperties':false"),
         NULL},
        {CLOSED(A), WITH(A "," B, "'required':['b'],'additionalProperties':false"),
         "at b: the property is required"},
    };
    check_one_way(one_way, SL_ARRAY_LEN(one_way));
    CHECK_RULES(cases);
}

static void test_arrays(void **state)
{
    static const struct rule_case one_way[] = {
        {OPEN("'a':{'items':" INTEGER "}"), OPEN("'a':{'items':" NUMBER "}"),
         "at a[]: the writer allows numbers with a fraction"},
        {"{'items':[" STRING "," INTEGER "]}", "{'items':[" STRING "]}",
         "at [1]: the writer allows any value for this item"},
        {"{'items':[" STRING "],'additionalItems':false}",
         "{'items':[" STRING "," INTEGER "],'additionalItems':false}",
         "at [1]: the writer may have this item"},
        {"{'items':[" STRING "],'additionalItems':false}", "{'items':[" STRING "]}", "at []: "},
        {"{'items':[" INTEGER "],'additionalItems':" NUMBER "}", "{'items':" NUMBER "}", "at [0]: "},
        {D2020("'prefixItems':[" STRING "],'items':" INTEGER),
         D2020("'prefixItems':[" STRING "],'unevaluatedItems':" NUMBER), "at []: "},
        {"{'minItems':2}", "{'minItems':1}", "minItems 2"},
        {"{'maxItems':2}", "{'maxItems':3}", "maxItems 2"},
        {"{'uniqueItems':true}", "{'uniqueItems':false}", "uniqueItems"},
        {"{'contains':" INTEGER "}", "{'contains':" NUMBER "}", "'contains'"},
        {D2020("'contains':" INTEGER ",'minContains':2"), D2020("'contains':" INTEGER), "'contains'"},
        {D2020("'contains':" INTEGER ",'maxContains':2"), D2020("'contains':" INTEGER ",'maxContains':3"),
         "'contains'"},
    };
    check_one_way(one_way, SL_ARRAY_LEN(one_way));
}

static void test_combinations(void **state)
{
    static const struct rule_case one_way[] = {
        {STRING, "{'oneOf':[" INTEGER "," STRING "]}", "the writer allows integers"},
        {"{'oneOf':[" STRING "," INTEGER "]}", "{'oneOf':[" INTEGER ",{'type':'array'}," STRING "]}",
         "no branch of the reader"},
        {"{'anyOf':[" INTEGER ",{'const':0.5}]}", NUMBER, "only the values of its enum or const"},
        {"{'type':['null','integer']}", "{'oneOf':[{'type':'null'}," NUMBER "]}", "numbers with a fraction"},
        {"{'enum':['a','b']}", "{'oneOf':[{'const':'a'},{'const':'b'},{'const':'c'}]}", "the value 'c'"},
        {"{'anyOf':[{'type':'null'}," CLOSED(A) "]}", "{'anyOf':[{'type':'null'}," CLOSED(A "," B) "]}",
         "at b: "},
        {"{'oneOf':[" CLOSED(A) "," CLOSED(B) "]}",
         "{'oneOf':[" CLOSED(B) ",{'title':'New','type':'object','required':['c']}," CLOSED(A) "]}",
         "objects of New"},
        {"{'allOf':[" OPEN(A) "," OPEN(B) "]}", "{'allOf':[" OPEN(B) "]}", "at a: "},
        {"{'allOf':[" OPEN(A) "," OPEN(B) "]}", OPEN(A ",'b':" NUMBER), "at b: "},
        {"{'not':" NUMBER "}", "{'not':" INTEGER "}", "'not' excludes more"},
        {"{'if':{'required':['a']},'then':" OPEN(B) "}",
         "{'if':{'required':['a']},'then':" OPEN("'b':" NUMBER) "}", "'then'"},
        {"{'if':{'required':['a']},'else':{'required':['b']}}", "{}", "'if'"},
    };
    static const struct rule_case cases[] = {
        {"{'anyOf':[" INTEGER "," STRING "]}", "{'oneOf':[" INTEGER "," STRING "]}", NULL},
        {"{'oneOf':[" OPEN(A) "," OPEN(B) "]}", "{'anyOf':[" OPEN(A) "," OPEN(B) "]}", NULL},
        {"{'anyOf':[" OPEN(A) "," OPEN(B) "]}", "{'oneOf':[" OPEN(A) "," OPEN(B) "]}",
         "objects may match several branches"},
        {"{'anyOf':[" INTEGER "," NUMBER "]}", "{'oneOf':[" INTEGER "," NUMBER "]}",
         "integers may match several branches"},
    };
    check_one_way(one_way, SL_ARRAY_LEN(one_way));
    CHECK_RULES(cases);
}

static void test_references(void **state)
{
#define TREE(leaf)                                                                                           \
    "{'$ref':'#/definitions/a~1b','definitions':{'a/b':" OPEN("'value':" leaf                                \
                                                              ",'kids':{'items':{'$ref':'#'}}") "}}"
#define ADDRESS(zip) REFERENCE("address.json", OPEN("'zip':" zip)) OPEN("'home':{'$ref':'address.json'}")
#define BY_ID(type)                                                                                          \
    REFERENCE("other", "{'$id':'urn:a/b.json','$defs':{'x':{'$anchor':'x','type':'" type "'}}}")             \
    "{'$ref':'urn:a/b.json#x'}"
#define PETS(lives)                                                                                          \
    "{'oneOf':[{'$ref':'#/definitions/cat'}],'definitions':{'cat':{'allOf':[{'$ref':'#'}," OPEN(             \
        "'lives':" lives) "]}}}"
    static const struct rule_case one_way[] = {
        {TREE(INTEGER), TREE(NUMBER), "at value: "},
        {ADDRESS(INTEGER), ADDRESS(NUMBER), "at home.zip: "},
        {BY_ID("integer"), BY_ID("number"), "numbers with a fraction"},
        {D2020("'$ref':'#/$defs/n','minimum':1,'$defs':{'n':" NUMBER "}"),
         "{'$ref':'#/$defs/n','minimum':1,'$defs':{'n':" NUMBER "}}", "the reader has minimum 1"},
    };
    static const struct rule_case cases[] = {
        {PETS(INTEGER), PETS(NUMBER), NULL},
        {PETS(NUMBER), PETS(INTEGER), "at lives: "},
    };
    check_one_way(one_way, SL_ARRAY_LEN(one_way));
    CHECK_RULES(cases);
}

static void test_texts(void **state)
{
    static const char text[] =
        "\xef\xbb\xbf{ 'z': 1.50,\r\n 'a': { 'y': '\\u00e9\\/\\u0001', 'x': [2, 1] } }";
    static const struct text_case cases[] = {
        {text, SCHEMA_CANONICAL, "{'z':1.50,'a':{'y':'\xc3\xa9/\\u0001','x':[2,1]}}"},
        {"{'z':[1.50,-0.0,100,100.0,-0.0120,10.01E+2,1e99999999999999999999]}", SCHEMA_KEY,
         "{'z':[15e-1,0,1e2,1e2,-12e-3,1001e0,1e99999999999999999999]}"},
        {text, SCHEMA_NORMALIZED, "{'a':{'x':[2,1],'y':'\xc3\xa9/\\u0001'},'z':1.50}"},
        {"{'$ref':'//json-schema.org/draft-07/schema#'}", SCHEMA_CANONICAL,
         "{'$ref':'//json-schema.org/draft-07/schema#'}"},
    };
    check_texts(SCHEMA_FORMAT_JSON, cases, SL_ARRAY_LEN(cases));
}

static void test_refusals(void **state)
{
    static const struct refusal_case cases[] = {
        {"{'type':}", "not valid JSON"},
        {"'string'", "must be an object, true or false"},
        {"{'type':'record'}", "'type' is record: it must be"},
        {OPEN("'a':{'required':true}"), "'required' in a must be an array of strings"},
        {OPEN("'a':'string'"), "'properties' must be an object of schemas"},
        {"{'minimum':'1'}", "'minimum' must be a number"},
        {"{'multipleOf':0}", "above 0"},
        {"{'$ref':'#/definitions/missing'}", "the $ref #/definitions/missing is neither"},
        {"{'$ref':'#/title','title':'T'}", "does not point to a schema"},
        {REFERENCE("a.json", "{") "{'$ref':'a.json'}", "in the reference a.json: "},
    };
    check_refusals(SCHEMA_FORMAT_JSON, cases, SL_ARRAY_LEN(cases));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_scalars),      cmocka_unit_test(test_objects),    cmocka_unit_test(test_arrays),
        cmocka_unit_test(test_combinations), cmocka_unit_test(test_references), cmocka_unit_test(test_texts),
        cmocka_unit_test(test_refusals),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
