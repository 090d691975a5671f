// The two JSON files. Members that nobody asked for are passed over.
#include <errno.h>
#include <string.h>

#include "engine/base/json.h"
#include "engine/log/format/textfiles.h"

/* The document as an object, in `a`, which the caller frees. 0, -EBADMSG or -ENOMEM. */
static int document(const char *p, size_t n, struct arena *a, const struct json **out)
{
    char why[64];
    arena_init(a, 0);
    *out = json_parse(p, n, a, why, sizeof(why));
    if (*out)
        return (*out)->type == JSON_OBJECT ? 0 : -EBADMSG;
    return strstr(why, "no memory") ? -ENOMEM : -EBADMSG;
}

/* NULL if the object does not have it exactly once. */
static const struct json *member(const struct json *object, const char *name)
{
    const struct json *first = json_member(object, name);
    if (!first)
        return NULL;
    for (const struct json *j = first + 1; j < object->items + object->items_n; j++)
        if (j->name_n == first->name_n && memcmp(j->name, first->name, j->name_n) == 0)
            return NULL;
    return first;
}

static bool get_int(const struct json *object, const char *name, int64_t min, int64_t max, int64_t *out)
{
    const struct json *j = member(object, name);
    return j && j->type == JSON_NUMBER && json_int(j, min, max, out);
}

static bool get_int32(const struct json *object, const char *name, int32_t min, int32_t *out)
{
    int64_t v = 0;
    bool ok = get_int(object, name, min, INT32_MAX, &v);
    *out = (int32_t)v;
    return ok;
}

/* cap counts the NUL. Control characters are refused: print_string has no escapes for them. */
static bool get_text(const struct json *object, const char *name, char *out, size_t cap)
{
    const struct json *j = member(object, name);
    if (!j || j->type != JSON_STRING || j->text_n >= cap)
        return false;
    for (size_t i = 0; i < j->text_n; i++)
        if ((unsigned char)j->text[i] < 0x20)
            return false;
    memcpy(out, j->text, j->text_n + 1);
    return true;
}

int clean_shutdown_parse(const char *p, size_t n, int64_t *broker_epoch)
{
    struct arena a;
    const struct json *doc;
    int32_t version;
    int64_t epoch = 0;
    int rc = document(p, n, &a, &doc);
    if (!rc && (!get_int(doc, "brokerEpoch", INT64_MIN, INT64_MAX, &epoch) ||
                (json_member(doc, "version") && !get_int32(doc, "version", INT32_MIN, &version))))
        rc = -EBADMSG;
    if (!rc)
        *broker_epoch = epoch;
    arena_free(&a);
    return rc;
}

int clean_shutdown_print(struct sbuf *out, int64_t broker_epoch)
{
    return sbuf_printf(out, "{\"version\":0,\"brokerEpoch\":%lld}", (long long)broker_epoch);
}

static bool read_version_0(const struct json *doc, struct quorum_state *q)
{
    const struct json *voters = member(doc, "currentVoters");
    if (!voters || (voters->type != JSON_ARRAY && voters->type != JSON_NULL) ||
        voters->items_n > QUORUM_VOTERS_MAX)
        return false;
    for (; q->voter_count < voters->items_n; q->voter_count++)
        if (!get_int32(&voters->items[q->voter_count], "voterId", 0, &q->voters[q->voter_count]))
            return false;
    return get_text(doc, "clusterId", q->cluster_id, sizeof(q->cluster_id)) &&
           get_int(doc, "appliedOffset", INT64_MIN, INT64_MAX, &q->applied_offset);
}

static bool read_version_1(const struct json *doc, struct quorum_state *q)
{
    char id[SL_UUID_TEXT_LEN + 8];
    return get_text(doc, "votedDirectoryId", id, sizeof(id)) &&
           sl_uuid_from_text(id, strlen(id), &q->voted_directory_id) >= 0;
}

static int read_quorum_state(const struct json *doc, struct quorum_state *q)
{
    int64_t version;
    if (!get_int(doc, "data_version", 0, INT16_MAX, &version))
        return -EBADMSG;
    if (version > 1)
        return -EPROTONOSUPPORT;
    q->version = (int16_t)version;
    bool ok = get_int32(doc, "leaderId", INT32_MIN, &q->leader_id) &&
              get_int32(doc, "leaderEpoch", INT32_MIN, &q->leader_epoch) &&
              get_int32(doc, "votedId", INT32_MIN, &q->voted_id) &&
              (version == 0 ? read_version_0(doc, q) : read_version_1(doc, q));
    return ok ? 0 : -EBADMSG;
}

int quorum_state_parse(const char *p, size_t n, struct quorum_state *out)
{
    struct arena a;
    struct quorum_state q = {0};
    const struct json *doc;
    int rc = document(p, n, &a, &doc);
    if (!rc)
        rc = read_quorum_state(doc, &q);
    if (!rc)
        *out = q;
    arena_free(&a);
    return rc;
}

static void print_string(struct sbuf *out, const char *s)
{
    sbuf_putc(out, '"');
    for (; *s; s++) {
        SL_ASSERT((unsigned char)*s >= 0x20);
        if (*s == '"' || *s == '\\')
            sbuf_putc(out, '\\');
        sbuf_putc(out, *s);
    }
    sbuf_putc(out, '"');
}

int quorum_state_print(struct sbuf *out, const struct quorum_state *q)
{
    SL_ASSERT(q->version == 0 || q->version == 1);
    sbuf_putc(out, '{');
    if (q->version == 0) {
        sbuf_puts(out, "\"clusterId\":");
        print_string(out, q->cluster_id);
        sbuf_putc(out, ',');
    }
    sbuf_printf(out, "\"leaderId\":%d,\"leaderEpoch\":%d,\"votedId\":%d,", q->leader_id, q->leader_epoch,
                q->voted_id);
    if (q->version == 1) {
        char id[SL_UUID_TEXT_LEN + 1];
        sl_uuid_to_text(&q->voted_directory_id, id);
        sbuf_printf(out, "\"votedDirectoryId\":\"%s\",", id);
    } else {
        sbuf_printf(out, "\"appliedOffset\":%lld,\"currentVoters\":[", (long long)q->applied_offset);
        for (unsigned i = 0; i < q->voter_count; i++)
            sbuf_printf(out, "%s{\"voterId\":%d}", i ? "," : "", q->voters[i]);
        sbuf_puts(out, "],");
    }
    sbuf_printf(out, "\"data_version\":%d}", q->version);
    return out->failed ? -ENOMEM : 0;
}
