#include "proto/message_json.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/base64.h"
#include "engine/base/json_write.h"

static bool has(const struct kp_field_info *f, int16_t version)
{
    return version >= f->min && version <= f->max;
}

// Kafka's name begins with a small letter in JSON: topicData.
static void put_name(struct sbuf *out, const char *name)
{
    json_put_name(out, NULL);
    sbuf_printf(out, "\"%c%s\":", tolower((unsigned char)name[0]), name + 1);
}

// ---- printing -----------------------------------------------------------------------------------------------------
static size_t size_of(const struct kp_field_info *f)
{
    static const size_t sizes[] = {
        [KP_TYPE_BOOL] = sizeof(bool),
        [KP_TYPE_INT8] = 1,
        [KP_TYPE_INT16] = 2,
        [KP_TYPE_UINT16] = 2,
        [KP_TYPE_INT32] = 4,
        [KP_TYPE_UINT32] = 4,
        [KP_TYPE_INT64] = 8,
        [KP_TYPE_FLOAT64] = 8,
        [KP_TYPE_UUID] = sizeof(struct sl_uuid),
        [KP_TYPE_STRING] = sizeof(struct kp_str),
        [KP_TYPE_BYTES] = sizeof(struct kp_bytes),
        [KP_TYPE_RECORDS] = sizeof(struct kp_records),
    };
    return f->type == KP_TYPE_STRUCT ? f->sub->size : sizes[f->type];
}

static int64_t load_int(const void *p, uint8_t type)
{
    switch (type) {
    case KP_TYPE_INT8:
        return *(const int8_t *)p;
    case KP_TYPE_INT16:
        return *(const int16_t *)p;
    case KP_TYPE_UINT16:
        return *(const uint16_t *)p;
    case KP_TYPE_INT32:
        return *(const int32_t *)p;
    case KP_TYPE_UINT32:
        return *(const uint32_t *)p;
    default:
        return *(const int64_t *)p;
    }
}

static void put_binary(struct sbuf *out, const uint8_t *p, int32_t n)
{
    if (n < 0) {
        sbuf_puts(out, "null");
        return;
    }
    sbuf_putc(out, '"');
    base64_put(out, p, (size_t)n);
    sbuf_putc(out, '"');
}

static void put_value(struct sbuf *out, const struct kp_field_info *f, const void *p, int16_t version)
{
    const struct kp_str *s = p;
    switch (f->type) {
    case KP_TYPE_BOOL:
        sbuf_puts(out, *(const bool *)p ? "true" : "false");
        break;
    case KP_TYPE_FLOAT64:
        json_put_real(out, NULL, *(const double *)p, 17);
        break;
    case KP_TYPE_UUID:
        json_put_uuid(out, NULL, p);
        break;
    case KP_TYPE_STRING:
        json_put_bytes(out, NULL, s->p, s->n);
        break;
    case KP_TYPE_BYTES:
        put_binary(out, ((const struct kp_bytes *)p)->p, ((const struct kp_bytes *)p)->n);
        break;
    case KP_TYPE_RECORDS:
        put_binary(out, ((const struct kp_records *)p)->p, ((const struct kp_records *)p)->n);
        break;
    case KP_TYPE_STRUCT:
        message_print(out, f->sub, p, version);
        break;
    default:
        sbuf_printf(out, "%" PRId64, load_int(p, f->type));
    }
}

void message_print_field(struct sbuf *out, const struct kp_field_info *f, const uint8_t *s, int16_t version)
{
    const uint8_t *at = s + f->offset;
    int32_t n;
    if (!f->array && !f->pointer) {
        put_value(out, f, at, version);
        return;
    }
    memcpy(&at, s + f->offset, sizeof(at));
    if (f->pointer) {
        if (at)
            put_value(out, f, at, version);
        else
            sbuf_puts(out, "null");
        return;
    }
    memcpy(&n, s + f->offset_n, sizeof(n));
    if (n < 0) {
        sbuf_puts(out, "null");
        return;
    }
    sbuf_putc(out, '[');
    for (int32_t i = 0; i < n; i++) {
        json_put_name(out, NULL);
        put_value(out, f, at + (size_t)i * size_of(f), version);
    }
    sbuf_putc(out, ']');
}

void message_print(struct sbuf *out, const struct kp_struct_info *info, const void *s, int16_t version)
{
    sbuf_putc(out, '{');
    for (uint32_t i = 0; i < info->fields_n; i++) {
        if (!has(&info->fields[i], version))
            continue;
        put_name(out, info->fields[i].name);
        message_print_field(out, &info->fields[i], s, version);
    }
    sbuf_putc(out, '}');
}

// ---- reading ------------------------------------------------------------------------------------------------------
struct reading {
    int16_t version;
    struct arena *a;
    char *err;
    size_t err_cap;
};

static bool read_struct(struct reading *r, const struct json *j, const struct kp_struct_info *info, void *s);

__attribute__((format(printf, 2, 3))) static bool wrong(struct reading *r, const char *fmt, ...)
{
    va_list ap;
    if (r->err[0])
        return false;
    va_start(ap, fmt);
    vsnprintf(r->err, r->err_cap, fmt, ap);
    va_end(ap);
    return false;
}

bool message_read_base64(const struct json *j, struct arena *a, const uint8_t **out, int32_t *n)
{
    size_t len = j->text_n;
    *n = -1;
    *out = NULL;
    if (j->type == JSON_NULL)
        return true;
    if (j->type != JSON_STRING)
        return false;
    uint8_t *p = arena_alloc(a, len + 1);
    *out = p;
    *n = p ? (int32_t)base64_get(BASE64_ANY, j->text, len, p, len) : -1;
    return *n >= 0;
}

static bool read_int(struct reading *r, const struct json *j, const struct kp_field_info *f, void *p)
{
    static const struct {
        int64_t lo, hi;
    } ranges[] = {
        [KP_TYPE_INT8] = {INT8_MIN, INT8_MAX}, [KP_TYPE_INT16] = {INT16_MIN, INT16_MAX},
        [KP_TYPE_UINT16] = {0, UINT16_MAX},    [KP_TYPE_INT32] = {INT32_MIN, INT32_MAX},
        [KP_TYPE_UINT32] = {0, UINT32_MAX},    [KP_TYPE_INT64] = {INT64_MIN, INT64_MAX},
    };
    int64_t v;
    if (!json_int(j, ranges[f->type].lo, ranges[f->type].hi, &v))
        return wrong(r, "%s: must be a number from %" PRId64 " to %" PRId64, f->name, ranges[f->type].lo,
                     ranges[f->type].hi);
    memcpy(p, &v, size_of(f)); // little-endian, as every machine that this runs on
    return true;
}

static bool read_value(struct reading *r, const struct json *j, const struct kp_field_info *f, void *p)
{
    bool null = j->type == JSON_NULL;
    struct kp_records *records = p;
    struct kp_bytes *bytes = p;
    switch (f->type) {
    case KP_TYPE_BOOL:
        *(bool *)p = j->type == JSON_TRUE;
        return j->type == JSON_TRUE || j->type == JSON_FALSE ||
               wrong(r, "%s: must be true or false", f->name);
    case KP_TYPE_FLOAT64:
        *(double *)p = j->type == JSON_NUMBER ? strtod(j->text, NULL) : 0;
        return j->type == JSON_NUMBER || wrong(r, "%s: must be a number", f->name);
    case KP_TYPE_UUID:
        return (j->type == JSON_STRING && !sl_uuid_from_text(j->text, j->text_n, p)) ||
               wrong(r, "%s: must be an id of %d characters, as in responses", f->name, SL_UUID_TEXT_LEN);
    case KP_TYPE_STRING:
        *(struct kp_str *)p = null ? KP_STR_NULL : (struct kp_str){j->text, (int32_t)j->text_n};
        return j->type == JSON_STRING || null || wrong(r, "%s: must be a string", f->name);
    case KP_TYPE_BYTES:
        return message_read_base64(j, r->a, &bytes->p, &bytes->n) ||
               wrong(r, "%s: must be a string in base64", f->name);
    case KP_TYPE_RECORDS:
        records->ext = NULL;
        return message_read_base64(j, r->a, &records->p, &records->n) ||
               wrong(r, "%s: must be record batches in base64", f->name);
    case KP_TYPE_STRUCT:
        return read_struct(r, j, f->sub, p);
    default:
        return read_int(r, j, f, p);
    }
}

static bool read_field(struct reading *r, const struct json *j, const struct kp_field_info *f, uint8_t *s)
{
    uint8_t *items = NULL;
    int32_t n = -1;
    if (!f->array && !f->pointer)
        return read_value(r, j, f, s + f->offset);
    if (j->type != JSON_NULL) {
        n = f->pointer ? 1 : (int32_t)j->items_n;
        if (!f->pointer && j->type != JSON_ARRAY)
            return wrong(r, "%s: must be an array", f->name);
        items = arena_zalloc(r->a, (size_t)n * size_of(f) + 1);
        SL_ASSERT(items);
    }
    for (int32_t i = 0; i < n; i++) {
        uint8_t *one = items + (size_t)i * size_of(f);
        if (f->type == KP_TYPE_STRUCT)
            f->sub->init(one);
        if (!read_value(r, f->pointer ? j : &j->items[i], f, one))
            return false;
    }
    memcpy(s + f->offset, &items, sizeof(items));
    if (f->array)
        memcpy(s + f->offset_n, &n, sizeof(n));
    return true;
}

static bool is_named(const struct json *j, const char *name)
{
    return strlen(name) == j->name_n &&
           tolower((unsigned char)name[0]) == tolower((unsigned char)j->name[0]) &&
           memcmp(name + 1, j->name + 1, j->name_n - 1) == 0;
}

static const struct kp_field_info *find_field(const struct kp_struct_info *info, const struct json *j)
{
    for (uint32_t i = 0; i < info->fields_n; i++)
        if (is_named(j, info->fields[i].name))
            return &info->fields[i];
    return NULL;
}

static bool no_field(struct reading *r, const struct kp_struct_info *info, const char *name)
{
    struct sbuf b;
    sbuf_init(&b);
    for (uint32_t i = 0; i < info->fields_n; i++)
        if (has(&info->fields[i], r->version))
            sbuf_printf(&b, "%s%c%s", b.len ? ", " : "", tolower((unsigned char)info->fields[i].name[0]),
                        info->fields[i].name + 1);
    wrong(r, "%s: version %d has no such field; there are %s", name, r->version, b.len ? b.data : "none");
    sbuf_free(&b);
    return false;
}

static bool read_struct(struct reading *r, const struct json *j, const struct kp_struct_info *info, void *s)
{
    if (j->type != JSON_OBJECT)
        return wrong(r, "%s: must be an object", info->name);
    for (uint32_t i = 0; i < j->items_n; i++) {
        const struct kp_field_info *f = find_field(info, &j->items[i]);
        if (!f || !has(f, r->version))
            return no_field(r, info, j->items[i].name);
        if (!read_field(r, &j->items[i], f, s))
            return false;
    }
    return true;
}

bool message_read(const struct json *j, const struct kp_struct_info *info, void *s, int16_t version,
                  struct arena *a, char *err, size_t err_cap)
{
    struct reading r = {.version = version, .a = a, .err = err, .err_cap = err_cap};
    err[0] = 0;
    return read_struct(&r, j, info, s);
}
