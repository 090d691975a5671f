// See groups_file.h.
#include "engine/coord/groups/groups_file.h"

#include "engine/base/base64.h"
#include "engine/base/json.h"
#include "engine/base/json_write.h"
#include "engine/base/must.h"

enum { GROUP, PARTITION, OFFSET, COMMIT_MS, METADATA, PENDING, FIELDS };
enum { COORDINATORS_MAX = 1 << 20 };

// The JSON functions would put a comma before a line's bracket.
void groups_file_put(struct sbuf *out, const struct saved_offset *o)
{
    sbuf_putc(out, '[');
    json_put_bytes(out, NULL, o->group.p, o->group.n);
    json_put_int(out, NULL, o->partition);
    json_put_int(out, NULL, o->offset);
    json_put_int(out, NULL, o->commit_ms);
    sbuf_puts(out, ",\"");
    base64_put(out, o->metadata.p, (size_t)o->metadata.n);
    sbuf_putc(out, '"');
    json_put_bool(out, NULL, o->pending);
    sbuf_puts(out, "]\n");
}

void groups_file_end(struct sbuf *out, const struct groups_file *f)
{
    sbuf_putc(out, '{');
    json_put_int(out, "version", 0);
    json_put_uuid(out, "topic_id", &f->topic_id);
    json_put_int(out, "coordinators", f->coordinators);
    json_put_ints(out, "covered", f->covered, f->covered_n);
    json_put_uint(out, "offsets", f->offsets_n);
    sbuf_puts(out, "}\n");
}

static bool get_int(const struct json *j, int64_t lo, int64_t hi, int64_t *out)
{
    return j && json_int(j, lo, hi, out);
}

static bool read_offset(const struct json *j, struct arena *a, struct saved_offset *out)
{
    int64_t partition = 0;
    if (j->type != JSON_ARRAY || j->items_n < FIELDS)
        return false;
    const struct json *v = j->items;
    if (v[GROUP].type != JSON_STRING || v[GROUP].text_n > INT32_MAX || v[METADATA].type != JSON_STRING ||
        v[METADATA].text_n > INT32_MAX || !get_int(&v[PARTITION], 0, INT32_MAX, &partition) ||
        !get_int(&v[OFFSET], INT64_MIN, INT64_MAX, &out->offset) ||
        !get_int(&v[COMMIT_MS], INT64_MIN, INT64_MAX, &out->commit_ms))
        return false;
    uint8_t *bytes = must_array(a, v[METADATA].text_n + 1, 1);
    ssize_t n = base64_get(BASE64_PADDED, v[METADATA].text, v[METADATA].text_n, bytes, v[METADATA].text_n);
    out->group = (struct kp_str){must_have(arena_strndup(a, v[GROUP].text, v[GROUP].text_n)),
                                 (int32_t)v[GROUP].text_n};
    out->partition = (int32_t)partition;
    out->metadata = (struct kp_str){(const char *)bytes, (int32_t)n};
    out->pending = v[PENDING].type == JSON_TRUE;
    return n >= 0;
}

static bool read_end(const struct json *j, struct arena *a, struct groups_file *out)
{
    int64_t n = 0;
    if (j->type != JSON_OBJECT)
        return false;
    const struct json *id = json_member(j, "topic_id");
    const struct json *covered = json_member(j, "covered");
    if (!get_int(json_member(j, "version"), 0, 0, &n) ||
        !get_int(json_member(j, "offsets"), out->offsets_n, out->offsets_n, &n) || !id ||
        id->type != JSON_STRING || sl_uuid_from_text(id->text, id->text_n, &out->topic_id) || !covered ||
        covered->type != JSON_ARRAY || !get_int(json_member(j, "coordinators"), 1, COORDINATORS_MAX, &n))
        return false;
    out->coordinators = (int32_t)n;
    out->covered = must_array(a, covered->items_n, sizeof(*out->covered));
    for (; out->covered_n < covered->items_n; out->covered_n++) {
        if (!get_int(&covered->items[out->covered_n], 0, out->coordinators - 1, &n))
            return false;
        out->covered[out->covered_n] = (int32_t)n;
    }
    return true;
}

int groups_file_parse(const char *text, size_t n, struct arena *a, struct groups_file *out)
{
    char err[128];
    size_t lines = 0;
    *out = (struct groups_file){0};
    for (size_t i = 0; i < n; i++)
        lines += text[i] == '\n';
    if (!lines || lines > UINT32_MAX || text[n - 1] != '\n')
        return -EBADMSG;
    out->offsets = must_array(a, lines, sizeof(*out->offsets));
    bool sound = true;
    for (const char *end = text + n; sound && text < end;) {
        struct arena line;
        const char *next = (const char *)memchr(text, '\n', (size_t)(end - text)) + 1;
        arena_init(&line, 0);
        const struct json *j = json_parse(text, (size_t)(next - text), &line, err, sizeof(err));
        sound = j && (next < end ? read_offset(j, a, &out->offsets[out->offsets_n++]) : read_end(j, a, out));
        arena_free(&line);
        text = next;
    }
    return sound ? 0 : -EBADMSG;
}
