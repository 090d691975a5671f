#include "tools/cli/log_decode.h"

#include <ctype.h>
#include <inttypes.h>
#include <math.h>
#include <string.h>

#include "engine/base/json_write.h"
#include "engine/base/varint.h"
#include "proto/gen/group_metadata_value.h"
#include "proto/message_json.h"
#include "tools/cli/compat/compat.h"

struct printing {
    struct sbuf *out;
    struct arena arena;
    bool consumers; // within a classic group whose members are consumers
    bool opaque;    // their subscriptions and assignments are shown as bytes all the same
};

static bool put_message(struct printing *x, const struct kp_message *m, struct record_bytes b, int version);

// What follows an int16 at the start of `b`, which goes to `*n`; -1 if there is none.
static struct record_bytes after_int16(struct record_bytes b, int *n)
{
    *n = b.len >= 2 ? (int16_t)be16_load(b.p) : -1;
    return b.len >= 2 ? record_bytes_make(b.p + 2, (size_t)b.len - 2) : b;
}

// Kafka leaves out a tagged field that has its default.
static bool is_left_out(struct printing *x, const struct kp_struct_info *info, const struct kp_field_info *f,
                        const void *s, int16_t version)
{
    struct sbuf has = {0}, usual = {0};
    if (version < f->min || version > f->max)
        return true;
    if (f->tag < 0)
        return false;
    void *defaults = arena_alloc(&x->arena, info->size);
    SL_ASSERT(defaults);
    info->init(defaults);
    message_print_field(&has, f, s, version);
    message_print_field(&usual, f, defaults, version);
    bool same = strcmp(sbuf_cstr(&has), sbuf_cstr(&usual)) == 0;
    sbuf_free(&has);
    sbuf_free(&usual);
    return same;
}

// A consumer's subscription or assignment, which the group stores as bytes.
static bool put_embedded(struct printing *x, const struct kp_field_info *f, const uint8_t *s)
{
    const struct kp_bytes *b = (const void *)(s + f->offset);
    int version;
    if (!x->consumers || x->opaque || f->type != KP_TYPE_BYTES || b->n < 0 ||
        strcmp(f->name, "UserData") == 0)
        return false;
    const struct kp_message *m = kp_message_named(
        strcmp(f->name, "Subscription") == 0 ? "ConsumerProtocolSubscription" : "ConsumerProtocolAssignment");
    const struct record_bytes rest = after_int16(record_bytes_make(b->p, (size_t)b->n), &version);
    return put_message(x, m, rest, SL_MIN(version, (int)m->max));
}

static void put_struct(struct printing *x, const struct kp_struct_info *info, const uint8_t *s,
                       int16_t version);

static void put_field(struct printing *x, const struct kp_field_info *f, const uint8_t *s, int16_t version)
{
    const uint8_t *items = s + f->offset;
    int32_t n = 1;
    if (f->array || f->pointer)
        memcpy(&items, s + f->offset, sizeof(items));
    if (f->array)
        memcpy(&n, s + f->offset_n, sizeof(n));
    if (f->type == KP_TYPE_FLOAT64 && !f->array && isfinite(*(const double *)(const void *)items)) {
        char text[COMPAT_DOUBLE_MAX];
        sbuf_puts(x->out, compat_double(text, *(const double *)(const void *)items));
    } else if (f->type == KP_TYPE_STRUCT && n > 0 && items) {
        for (int32_t i = 0; i < n; i++) {
            sbuf_puts(x->out, i ? "," : f->array ? "[" : "");
            put_struct(x, f->sub, items + (size_t)i * f->sub->size, version);
        }
        sbuf_puts(x->out, f->array ? "]" : "");
    } else if (!put_embedded(x, f, s)) {
        message_print_field(x->out, f, s, version);
    }
}

static void put_struct(struct printing *x, const struct kp_struct_info *info, const uint8_t *s,
                       int16_t version)
{
    sbuf_putc(x->out, '{');
    for (uint32_t i = 0; i < info->fields_n; i++) {
        const struct kp_field_info *f = &info->fields[i];
        if (is_left_out(x, info, f, s, version))
            continue;
        json_put_name(x->out, NULL);
        sbuf_printf(x->out, "\"%c%s\":", tolower((unsigned char)f->name[0]), f->name + 1);
        put_field(x, f, s, version);
    }
    sbuf_putc(x->out, '}');
}

// False, with nothing appended: `b` is not that message.
static bool put_message(struct printing *x, const struct kp_message *m, struct record_bytes b, int version)
{
    void *s = m ? arena_alloc(&x->arena, m->struct_size) : NULL;
    if (!s || b.len < 0 || version < m->min || version > m->max ||
        m->decode(s, b.p, (size_t)b.len, (int16_t)version, &x->arena) < 0)
        return false;
    if (strcmp(m->name, "GroupMetadataValue") == 0)
        x->consumers =
            kp_str_eq(((struct kp_group_metadata_value *)s)->protocol_type, KP_STR_LIT("consumer"));
    put_struct(x, kp_message_reflect(m), s, (int16_t)version);
    return true;
}

// A frame version, a type and a version, as unsigned varints, and then the message.
static bool put_metadata(struct printing *x, struct record_bytes b)
{
    uint32_t frame[3];
    const uint8_t *p = b.p;
    for (size_t i = 0; i < SL_ARRAY_LEN(frame); i++)
        if (b.len <= 0 || sl_uvarint32_get(&p, b.p + b.len, &frame[i]) || frame[i] > INT16_MAX)
            return false;
    const struct kp_message *m = kp_message_find(KP_KIND_METADATA, (int16_t)frame[1]);
    if (frame[0] != 1 || !m)
        return false;
    sbuf_puts(x->out, "{\"type\":\"");
    for (const char *name = m->c_name; *name; name++)
        sbuf_putc(x->out, (char)toupper((unsigned char)*name));
    sbuf_printf(x->out, "\",\"version\":%u,\"data\":", frame[2]);
    return put_message(x, m, record_bytes_make(p, (size_t)(b.p + b.len - p)), (int)frame[2]) &&
           !sbuf_putc(x->out, '}');
}

static const enum kp_kind KINDS[][2] = {[LOG_DECODE_OFFSETS] = {KP_KIND_GROUP_KEY, KP_KIND_GROUP_VALUE},
                                        [LOG_DECODE_TRANSACTIONS] = {KP_KIND_TXN_KEY, KP_KIND_TXN_VALUE},
                                        [LOG_DECODE_SHARE_STATE] = {KP_KIND_SHARE_KEY, KP_KIND_SHARE_VALUE}};

// A key begins with the record's type, a value with its version.
static bool put_coordinator(struct printing *x, enum log_decoder decoder, const struct record *r,
                            int64_t offset, struct sbuf *value)
{
    int type, version;
    const struct record_bytes k = after_int16(r->key, &type), v = after_int16(r->value, &version);
    const struct kp_message *m = kp_message_find(KINDS[decoder][0], (int16_t)type);
    if (!m)
        return r->key.len >= 2 &&
               !sbuf_printf(x->out, "Unknown record type %d at offset %" PRId64 ", skipping.", type, offset);
    sbuf_printf(x->out, "{\"type\":\"%d\",\"data\":", type);
    if (!put_message(x, m, k, 0))
        return false;
    sbuf_putc(x->out, '}');
    x->out = value;
    if (v.len < 0)
        return !sbuf_puts(value, "<DELETE>");
    sbuf_printf(value, "{\"version\":\"%d\",\"data\":", version);
    return put_message(x, kp_message_find(KINDS[decoder][1], (int16_t)type), v, version) &&
           !sbuf_putc(value, '}');
}

void log_decode(enum log_decoder decoder, const struct record *r, int64_t offset, struct sbuf *key,
                struct sbuf *value)
{
    bool metadata = decoder == LOG_DECODE_METADATA;
    struct printing x = {.out = metadata ? value : key};
    arena_init(&x.arena, 0);
    if (!(metadata ? put_metadata(&x, r->value) : put_coordinator(&x, decoder, r, offset, value))) {
        sbuf_reset(key);
        sbuf_reset(value);
        sbuf_printf(metadata ? value : key,
                    "Error at %s%" PRId64
                    ", skipping. The record is corrupt, or of an unknown type or version.",
                    metadata ? "" : "offset ", offset);
    }
    arena_free(&x.arena);
}

bool log_decode_json(enum log_decoder decoder, const struct record *r, struct sbuf *out)
{
    struct printing x = {.out = out, .opaque = true};
    int type, version;
    const struct record_bytes k = after_int16(r->key, &type), v = after_int16(r->value, &version);
    const struct kp_message *m = kp_message_find(KINDS[decoder][0], (int16_t)type);
    if (!m)
        return true;
    arena_init(&x.arena, 0);
    sbuf_printf(out, "{\"key\":{\"type\":%d,\"data\":", type);
    bool ok = put_message(&x, m, k, 0);
    if (v.len < 0) {
        sbuf_puts(out, "},\"value\":null}");
    } else {
        sbuf_printf(out, "},\"value\":{\"version\":%d,\"data\":", version);
        ok = ok && put_message(&x, kp_message_find(KINDS[decoder][1], (int16_t)type), v, version);
        sbuf_puts(out, "}}");
    }
    arena_free(&x.arena);
    return ok;
}

void log_decode_control(struct sbuf *out, const struct record *r)
{
    static const char *const kinds[][2] = {
        [RECORD_CONTROL_LEADER_CHANGE] = {"LeaderChange:", "LeaderChangeMessage"},
        [RECORD_CONTROL_SNAPSHOT_HEADER] = {"SnapshotHeader", "SnapshotHeaderRecord"},
        [RECORD_CONTROL_SNAPSHOT_FOOTER] = {"SnapshotFooter", "SnapshotFooterRecord"},
        [RECORD_CONTROL_KRAFT_VERSION] = {"KRaftVersion", "KRaftVersionRecord"},
        [RECORD_CONTROL_KRAFT_VOTERS] = {"KRaftVoters", "VotersRecord"}};
    struct printing x = {.out = out};
    int type = record_control_type(r->key), version;
    int32_t epoch;
    bool known = type >= 0 && type < (int)SL_ARRAY_LEN(kinds), ok = true;
    arena_init(&x.arena, 0);
    after_int16(r->value, &version);
    if (!known) {
        sbuf_printf(out, " controlType: UNKNOWN(%d)", type);
    } else if (kinds[type][0]) {
        sbuf_printf(out, " %s ", kinds[type][0]);
        ok = put_message(&x, kp_message_named(kinds[type][1]), r->value, version);
    } else if ((ok = !record_end_txn_parse(r->value, &epoch))) {
        sbuf_printf(out, " endTxnMarker: %s coordinatorEpoch: %d",
                    type == RECORD_CONTROL_ABORT ? "ABORT" : "COMMIT", epoch);
    }
    if (!ok)
        sbuf_puts(out, " (corrupt)");
    arena_free(&x.arena);
}
