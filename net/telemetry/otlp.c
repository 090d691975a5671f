// See otlp.h. The fields that are read, by their numbers:
//
//   MetricsData 1 > ResourceMetrics 1 > Resource 1 > KeyValue
//                                   2 > ScopeMetrics 2 > Metric: 1 name, 5 Gauge, 7 Sum
//   Gauge, Sum: 1 NumberDataPoint; of a Sum also 2 temporality (1: delta), 3 monotonic
//   NumberDataPoint: 4 double, 6 int64, 7 KeyValue          KeyValue: 1 key, 2 AnyValue > 1 string, 2 bool, 3 int64, 4 double
//
// Fields come in any order, so a message is walked once for each field that is wanted of it.
#include "net/telemetry/otlp.h"

#include <stdio.h>

enum wire_type { WIRE_VARINT = 0, WIRE_FIXED64 = 1, WIRE_BYTES = 2, WIRE_FIXED32 = 5 };
enum { TEMPORALITY_DELTA = 1, NUMBER_BYTES = 32 };

struct field {
    const uint8_t *p, *end; // of bytes; also what is left of a message
    uint64_t number;        // of a varint or a fixed64
};
struct reader {
    bool broken;
    struct otlp_point point;
    char numbers[OTLP_ATTRIBUTES_MAX + 1][NUMBER_BYTES]; // by attribute; the last for those beyond the limit
    void (*take)(void *arg, const struct otlp_point *point);
    void *arg;
};

static uint64_t varint(struct reader *r, struct field *m)
{
    uint64_t v = 0;
    for (unsigned shift = 0; shift < 64 && m->p < m->end; shift += 7) {
        v |= (uint64_t)(*m->p & 0x7f) << shift;
        if (*m->p++ < 0x80)
            return v;
    }
    r->broken = true;
    return 0;
}

// Moves `m` behind its next field of that number and type.
static bool next(struct reader *r, struct field *m, unsigned number, enum wire_type type, struct field *out)
{
    while (!r->broken && m->p != m->end) {
        uint64_t tag = varint(r, m), has = tag & 7;
        uint64_t v = has == WIRE_VARINT || has == WIRE_BYTES ? varint(r, m) : 0;
        uint64_t n = has == WIRE_VARINT    ? 0
                     : has == WIRE_BYTES   ? v
                     : has == WIRE_FIXED64 ? 8
                     : has == WIRE_FIXED32 ? 4
                                           : UINT64_MAX;
        r->broken |= n > (uint64_t)(m->end - m->p);
        if (r->broken)
            break;
        m->p += n;
        if (tag == (number << 3 | type)) {
            *out = (struct field){m->p - n, m->p, type == WIRE_FIXED64 ? le64_load(m->p - n) : v};
            return true;
        }
    }
    return false;
}

// Of a field that is there once the last one counts. p is NULL if there is none.
static struct field one(struct reader *r, struct field m, unsigned number, enum wire_type type)
{
    struct field f = {0};
    while (next(r, &m, number, type, &f))
        ;
    return f;
}

static struct kp_str text(struct field f)
{
    return f.p ? (struct kp_str){(const char *)f.p, (int32_t)(f.end - f.p)} : KP_STR_LIT("");
}

// An AnyValue as text, which for a number lies in `room`. p is NULL for other types.
static struct kp_str value_text(struct reader *r, struct field any, char room[NUMBER_BYTES])
{
    struct field string = one(r, any, 1, WIRE_BYTES), truth = one(r, any, 2, WIRE_VARINT),
                 whole = one(r, any, 3, WIRE_VARINT), real = one(r, any, 4, WIRE_FIXED64);
    double d;
    memcpy(&d, &real.number, sizeof(d));
    if (string.p)
        return text(string);
    if (truth.p)
        return kp_str_of(truth.number ? "true" : "false");
    if (whole.p)
        return (struct kp_str){room, snprintf(room, NUMBER_BYTES, "%lld", (long long)whole.number)};
    return real.p ? (struct kp_str){room, snprintf(room, NUMBER_BYTES, "%.16g", d)} : KP_STR_NULL;
}

static void read_attributes(struct reader *r, struct field m, unsigned number)
{
    for (struct field pair; next(r, &m, number, WIRE_BYTES, &pair);) {
        uint32_t n = r->point.attributes_n;
        struct kp_str key = text(one(r, pair, 1, WIRE_BYTES)),
                      value = value_text(r, one(r, pair, 2, WIRE_BYTES), r->numbers[n]);
        if (value.p && n < OTLP_ATTRIBUTES_MAX)
            r->point.attributes[r->point.attributes_n++] = (struct otlp_attribute){key, value};
    }
}

static void read_metric(struct reader *r, struct field m)
{
    struct field sum = one(r, m, 7, WIRE_BYTES), points = sum.p ? sum : one(r, m, 5, WIRE_BYTES);
    uint32_t of_resource = r->point.attributes_n;
    r->point.name = text(one(r, m, 1, WIRE_BYTES));
    r->point.delta = one(r, sum, 2, WIRE_VARINT).number == TEMPORALITY_DELTA;
    r->point.monotonic = one(r, sum, 3, WIRE_VARINT).number != 0;
    for (struct field point; next(r, &points, 1, WIRE_BYTES, &point); r->point.attributes_n = of_resource) {
        struct field real = one(r, point, 4, WIRE_FIXED64), whole = one(r, point, 6, WIRE_FIXED64);
        r->point.value = (double)(int64_t)whole.number;
        if (real.p)
            memcpy(&r->point.value, &real.number, sizeof(double));
        read_attributes(r, point, 7);
        if ((real.p || whole.p) && r->take && !r->broken)
            r->take(r->arg, &r->point);
    }
}

int otlp_read(const uint8_t *p, size_t n, void (*take)(void *arg, const struct otlp_point *point), void *arg)
{
    struct reader r = {.take = take, .arg = arg};
    struct field data = {p, n ? p + n : p}, resource, scope, metric;
    while (next(&r, &data, 1, WIRE_BYTES, &resource)) {
        r.point.attributes_n = 0;
        read_attributes(&r, one(&r, resource, 1, WIRE_BYTES), 1);
        while (next(&r, &resource, 2, WIRE_BYTES, &scope))
            while (next(&r, &scope, 2, WIRE_BYTES, &metric))
                read_metric(&r, metric);
    }
    return r.broken ? -EBADMSG : 0;
}
