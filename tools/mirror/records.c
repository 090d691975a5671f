// This file writes and parses the JSON values of the mirror's state topic. records.h lists the keys and the format of each value.
//
// Each kind of record has a _write and a _read function. A reader checks the type and range of each required member, and returns false
// for a malformed value. Members that older copiers did not write are optional. Running out of memory ends the process.
#include "tools/mirror/records.h"

#include <inttypes.h>
#include <stdio.h>

#include "engine/base/base64.h"
#include "engine/base/json.h"
#include "engine/base/json_write.h"
#include "engine/base/must.h"

// The largest time or duration that is accepted, in ms.
#define TIME_MAX (INT64_C(1) << 53)
enum { PARTITION_FIELDS = 8, OFFSET_FIELDS = 4 };

static const char *const PROBLEMS[MIRROR_PROBLEMS] = {
    [MIRROR_OK] = "ok",
    [MIRROR_OPEN_TRANSACTION] = "open_transaction",
    [MIRROR_SETTINGS] = "settings",
    [MIRROR_RETENTION] = "retention",
    [MIRROR_MISSED] = "missed",
    [MIRROR_LATE_WRITES] = "late_writes",
    [MIRROR_FAILING] = "failing",
    [MIRROR_NOT_RUNNING] = "not_running",
    [MIRROR_SOURCE_GONE] = "source_gone",
    [MIRROR_NAME_TAKEN] = "name_taken",
    [MIRROR_STALE] = "stale",
    [MIRROR_DAMAGED] = "damaged",
    [MIRROR_DIVERGED] = "diverged",
    [MIRROR_RECREATED] = "recreated",
};

const char *mirror_problem_name(enum mirror_problem p)
{
    SL_ASSERT(p < MIRROR_PROBLEMS);
    return PROBLEMS[p];
}

// ---- writing ---------------------------------------------------------------------------------------------------------
const char *mirror_key(struct arena *a, const char *kind, const struct sl_uuid *id, const char *rest)
{
    char text[SL_UUID_TEXT_LEN + 1];
    sl_uuid_to_text(id, text);
    return arena_text(a, "%s/%s%s%s", kind, text, rest ? "/" : "", rest ? rest : "");
}

static struct sbuf begin(void)
{
    struct sbuf b = {0};
    json_open(&b, NULL, '{');
    return b;
}

static void put_optional(struct sbuf *b, const char *name, const char *text)
{
    if (text)
        json_put_text(b, name, text);
}

// Closes the JSON text with `end`, and moves it into the arena.
static const char *finish(struct arena *a, struct sbuf *b, const char *end)
{
    sbuf_puts(b, end);
    const char *text = must_have(b->failed ? NULL : arena_strndup(a, b->data, b->len));
    sbuf_free(b);
    return text;
}

// ---- reading ---------------------------------------------------------------------------------------------------------
// These helpers return false, or NULL, for a value that is missing or of another type.
static const struct json *parse(struct arena *a, const char *value)
{
    char err[128];
    const struct json *j = value ? json_parse(value, strlen(value), a, err, sizeof(err)) : NULL;
    return j && j->type == JSON_OBJECT ? j : NULL;
}

static bool get_text(const struct json *j, const char **out)
{
    *out = j && j->type == JSON_STRING ? j->text : NULL;
    return *out != NULL;
}

static bool get_id(const struct json *j, struct sl_uuid *out)
{
    return j && j->type == JSON_STRING && !sl_uuid_from_text(j->text, j->text_n, out);
}

static bool get_int(const struct json *j, int64_t lo, int64_t hi, int64_t *out)
{
    return j && json_int(j, lo, hi, out);
}

static bool get_bool(const struct json *j, bool *out)
{
    *out = j && j->type == JSON_TRUE;
    return *out || (j && j->type == JSON_FALSE);
}

static bool is_array(const struct json *j, uint32_t least)
{
    return j && j->type == JSON_ARRAY && j->items_n >= least;
}

// An unknown name, as from a later release, is read as MIRROR_FAILING, so that it still counts as a problem.
static bool get_problem(const struct json *j, enum mirror_problem *out)
{
    const char *name;
    if (!get_text(j, &name))
        return false;
    *out = MIRROR_FAILING;
    for (enum mirror_problem p = MIRROR_OK; p < MIRROR_PROBLEMS; p++)
        if (strcmp(name, PROBLEMS[p]) == 0)
            *out = p;
    return true;
}

// ---- the records -----------------------------------------------------------------------------------------------------
const char *mirror_pin_write(struct arena *a, const struct mirror_pin *pin)
{
    struct sbuf b = begin();
    json_put_text(&b, "cluster", pin->cluster);
    json_put_uuid(&b, "topic", &pin->topic);
    json_put_int(&b, "time", pin->time_ms);
    return finish(a, &b, "}");
}

bool mirror_pin_read(struct arena *a, const char *value, struct mirror_pin *out)
{
    const struct json *j = parse(a, value);
    return j && get_text(json_member(j, "cluster"), &out->cluster) &&
           get_id(json_member(j, "topic"), &out->topic) &&
           get_int(json_member(j, "time"), 0, TIME_MAX, &out->time_ms);
}

const char *mirror_halt_write(struct arena *a, const struct mirror_halt *halt)
{
    struct sbuf b = begin();
    json_put_text(&b, "problem", mirror_problem_name(halt->problem));
    json_put_text(&b, "message", halt->message);
    return finish(a, &b, "}");
}

bool mirror_halt_read(struct arena *a, const char *value, struct mirror_halt *out)
{
    const struct json *j = parse(a, value);
    if (!j || !get_problem(json_member(j, "problem"), &out->problem))
        return false;
    // A stop record always stops its partition, even if the problem's name is unknown.
    out->problem = SL_MAX(out->problem, (enum mirror_problem)MIRROR_STALE);
    return get_text(json_member(j, "message"), &out->message);
}

const char *mirror_missed_write(struct arena *a, const struct mirror_missed *missed)
{
    struct sbuf b = begin();
    json_put_int(&b, "missed", missed->count);
    json_put_int(&b, "until", missed->until);
    return finish(a, &b, "}");
}

bool mirror_missed_read(struct arena *a, const char *value, struct mirror_missed *out)
{
    const struct json *j = parse(a, value);
    return j && get_int(json_member(j, "missed"), 0, MIRROR_OFFSET_MAX, &out->count) &&
           get_int(json_member(j, "until"), 0, MIRROR_OFFSET_MAX, &out->until);
}

const char *mirror_offsets_write(struct arena *a, const struct mirror_offset *v, uint32_t n)
{
    struct sbuf b = begin();
    json_open(&b, "offsets", '[');
    for (uint32_t i = 0; i < n; i++) {
        sbuf_printf(&b, "%s[%d,%" PRId64 ",%d,\"", i ? "," : "", v[i].partition, v[i].offset, v[i].epoch);
        base64_put(&b, v[i].metadata.p, (size_t)v[i].metadata.n);
        sbuf_puts(&b, "\"]");
    }
    return finish(a, &b, "]}");
}

static bool read_offset(struct arena *a, const struct json *j, struct mirror_offset *out)
{
    int64_t partition, epoch;
    if (!is_array(j, OFFSET_FIELDS) || !get_int(&j->items[0], 0, INT32_MAX, &partition) ||
        !get_int(&j->items[1], 0, INT64_MAX, &out->offset) ||
        !get_int(&j->items[2], INT32_MIN, INT32_MAX, &epoch) || j->items[3].type != JSON_STRING)
        return false;
    size_t cap = SL_MIN(j->items[3].text_n, (size_t)INT16_MAX);
    uint8_t *bytes = must_array(a, cap, 1);
    ssize_t n = base64_get(BASE64_PADDED, j->items[3].text, j->items[3].text_n, bytes, cap);
    out->partition = (int32_t)partition;
    out->epoch = (int32_t)epoch;
    out->metadata = (struct kp_str){(const char *)bytes, (int32_t)n};
    return n >= 0;
}

bool mirror_offsets_read(struct arena *a, const char *value, struct mirror_offset **out, uint32_t *n)
{
    const struct json *j = parse(a, value), *list = j ? json_member(j, "offsets") : NULL;
    if (!is_array(list, 0))
        return false;
    *n = list->items_n;
    *out = must_array(a, *n, sizeof(**out));
    for (uint32_t i = 0; i < *n; i++)
        if (!read_offset(a, &list->items[i], &(*out)[i]))
            return false;
    return true;
}

const char *mirror_cut_write(struct arena *a, const struct mirror_cut *cut)
{
    struct sbuf b = begin();
    json_put_bool(&b, "promoted", cut->promoted);
    json_open(&b, "ends", '[');
    for (int32_t i = 0; i < cut->ends_n; i++)
        json_put_int(&b, NULL, cut->ends[i]);
    return finish(a, &b, "]}");
}

bool mirror_cut_read(struct arena *a, const char *value, struct mirror_cut *out)
{
    const struct json *j = parse(a, value), *list = j ? json_member(j, "ends") : NULL;
    if (!is_array(list, 0) || !get_bool(json_member(j, "promoted"), &out->promoted))
        return false;
    out->ends_n = (int32_t)list->items_n;
    out->ends = must_array(a, list->items_n, sizeof(*out->ends));
    for (uint32_t i = 0; i < list->items_n; i++)
        if (!get_int(&list->items[i], 0, MIRROR_OFFSET_MAX, &out->ends[i]))
            return false;
    return true;
}

const char *mirror_copy_write(struct arena *a, const struct sl_uuid *id)
{
    struct sbuf b = begin();
    json_put_uuid(&b, "id", id);
    return finish(a, &b, "}");
}

bool mirror_copy_read(struct arena *a, const char *value, struct sl_uuid *out)
{
    const struct json *j = parse(a, value);
    return j && get_id(json_member(j, "id"), out);
}

const char *mirror_held_write(struct arena *a, const struct mirror_held *held)
{
    struct sbuf b = begin();
    json_put_text(&b, "settings", held->settings);
    json_put_int(&b, "time", held->time_ms);
    return finish(a, &b, "}");
}

bool mirror_held_read(struct arena *a, const char *value, struct mirror_held *out)
{
    const struct json *j = parse(a, value);
    return j && get_text(json_member(j, "settings"), &out->settings) &&
           get_int(json_member(j, "time"), 0, TIME_MAX, &out->time_ms);
}

const char *mirror_insync_write(struct arena *a, int16_t replicas)
{
    struct sbuf b = begin();
    json_put_int(&b, "replicas", replicas);
    return finish(a, &b, "}");
}

bool mirror_insync_read(struct arena *a, const char *value, int16_t *out)
{
    const struct json *j = parse(a, value);
    int64_t replicas;
    if (!j || !get_int(json_member(j, "replicas"), 1, INT16_MAX, &replicas))
        return false;
    *out = (int16_t)replicas;
    return true;
}

const char *mirror_span_write(struct arena *a, const struct mirror_span *span)
{
    struct sbuf b = begin();
    json_put_int(&b, "from", span->from);
    json_put_int(&b, "until", span->until);
    json_put_int(&b, "at", span->at);
    json_put_int(&b, "count", span->count);
    if (span->altered)
        json_put_int(&b, "altered", 1);
    if (span->pending) {
        json_put_int(&b, "producer", span->producer);
        json_put_int(&b, "epoch", span->epoch);
        json_put_int(&b, "sequence", span->sequence);
    }
    return finish(a, &b, "}");
}

bool mirror_span_read(struct arena *a, const char *value, struct mirror_span *out)
{
    const struct json *j = parse(a, value);
    int64_t epoch, sequence;
    *out = (struct mirror_span){.pending = j && json_member(j, "producer"),
                                .altered = j && json_member(j, "altered")};
    if (!j || !get_int(json_member(j, "from"), 0, MIRROR_OFFSET_MAX, &out->from) ||
        !get_int(json_member(j, "until"), out->from, MIRROR_OFFSET_MAX, &out->until) ||
        !get_int(json_member(j, "at"), 0, MIRROR_OFFSET_MAX, &out->at) ||
        !get_int(json_member(j, "count"), 0, out->altered ? INT32_MAX : out->until - out->from, &out->count))
        return false;
    if (!out->pending)
        return true;
    if (!get_int(json_member(j, "producer"), 0, INT64_MAX, &out->producer) ||
        !get_int(json_member(j, "epoch"), 0, INT16_MAX, &epoch) ||
        !get_int(json_member(j, "sequence"), 0, INT32_MAX, &sequence))
        return false;
    out->epoch = (int16_t)epoch;
    out->sequence = (int32_t)sequence;
    return true;
}

const char *mirror_progress_write(struct arena *a, const struct mirror_progress *progress)
{
    const struct mirror_topic_status *t = &progress->topic;
    struct sbuf b = begin();
    json_put_uuid(&b, "id", &progress->id);
    json_put_int(&b, "time", progress->time_ms);
    json_put_bool(&b, "promoted", t->promoted);
    json_put_int(&b, "late", t->late);
    json_put_text(&b, "problem", mirror_problem_name(t->problem));
    json_put_text(&b, "message", t->message);
    json_open(&b, "seen", '[');
    for (int32_t i = 0; i < t->partitions_n; i++)
        sbuf_printf(&b, "%s[%" PRId64 ",%" PRId64 "]", i ? "," : "", t->partitions[i].source_stable,
                    t->partitions[i].seen_ms);
    sbuf_putc(&b, ']');
    json_open(&b, "partitions", '[');
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const struct mirror_partition_status *p = &t->partitions[i];
        sbuf_printf(&b,
                    "%s[%" PRId64 ",%" PRId64 ",%" PRId64 ",%" PRId64 ",%" PRId64 ",%" PRId64 ",%s,\"%s\"]",
                    i ? "," : "", p->source_end, p->copied_end, p->lag, p->lag_ms, p->missed, p->skipped_to,
                    p->following ? "true" : "false", mirror_problem_name(p->problem));
    }
    return finish(a, &b, "]}");
}

static bool read_partition(const struct json *j, struct mirror_partition_status *out)
{
    return is_array(j, PARTITION_FIELDS) && get_int(&j->items[0], -1, MIRROR_OFFSET_MAX, &out->source_end) &&
           get_int(&j->items[1], -1, MIRROR_OFFSET_MAX, &out->copied_end) &&
           get_int(&j->items[2], 0, MIRROR_OFFSET_MAX, &out->lag) &&
           get_int(&j->items[3], 0, TIME_MAX, &out->lag_ms) &&
           get_int(&j->items[4], 0, MIRROR_OFFSET_MAX, &out->missed) &&
           get_int(&j->items[5], -1, MIRROR_OFFSET_MAX, &out->skipped_to) &&
           get_bool(&j->items[6], &out->following) && get_problem(&j->items[7], &out->problem);
}

// Reads the list "seen". Older copiers do not write it; its values are then estimated from the partition's end and lag.
static void read_seen(const struct json *list, struct mirror_progress *out)
{
    for (int32_t i = 0; i < out->topic.partitions_n; i++) {
        struct mirror_partition_status *p = &out->topic.partitions[i];
        const struct json *j = is_array(list, (uint32_t)i + 1) ? &list->items[i] : NULL;
        if (is_array(j, 2) && get_int(&j->items[0], -1, MIRROR_OFFSET_MAX, &p->source_stable) &&
            get_int(&j->items[1], 0, TIME_MAX, &p->seen_ms))
            continue;
        p->source_stable = p->source_end;
        p->seen_ms = p->source_end < 0 ? 0 : SL_MAX(out->time_ms - p->lag_ms, INT64_C(0));
    }
}

bool mirror_progress_read(struct arena *a, const char *value, struct mirror_progress *out)
{
    const struct json *j = parse(a, value), *list = j ? json_member(j, "partitions") : NULL;
    struct mirror_topic_status *t = &out->topic;
    *out = (struct mirror_progress){0};
    if (!is_array(list, 0) || !get_id(json_member(j, "id"), &out->id) ||
        !get_int(json_member(j, "time"), 0, TIME_MAX, &out->time_ms) ||
        !get_bool(json_member(j, "promoted"), &t->promoted) ||
        !get_int(json_member(j, "late"), 0, MIRROR_OFFSET_MAX, &t->late) ||
        !get_problem(json_member(j, "problem"), &t->problem) ||
        !get_text(json_member(j, "message"), &t->message))
        return false;
    t->partitions_n = (int32_t)list->items_n;
    t->partitions = must_array(a, list->items_n, sizeof(*t->partitions));
    for (uint32_t i = 0; i < list->items_n; i++)
        if (!read_partition(&list->items[i], &t->partitions[i]))
            return false;
    read_seen(json_member(j, "seen"), out);
    return true;
}

void mirror_topic_sum(struct mirror_topic_status *t)
{
    t->lag = t->lag_ms = t->missed = 0;
    for (int32_t i = 0; i < t->partitions_n; i++) {
        t->lag = SL_MIN(t->lag + t->partitions[i].lag, MIRROR_OFFSET_MAX);
        t->missed = SL_MIN(t->missed + t->partitions[i].missed, MIRROR_OFFSET_MAX);
        t->lag_ms = SL_MAX(t->lag_ms, t->partitions[i].lag_ms);
    }
}

const char *mirror_report_write(struct arena *a, const struct mirror_status *s, uint32_t interval_ms)
{
    struct sbuf b = begin();
    json_put_text(&b, "source", s->source);
    json_put_int(&b, "time", s->reported_ms);
    json_put_int(&b, "interval", interval_ms);
    json_put_int(&b, "groups", s->groups_ms);
    json_put_bool(&b, "source_up", s->source_up);
    json_put_bool(&b, "target_up", s->target_up);
    json_put_text(&b, "error", s->error);
    json_put_int(&b, "records", (int64_t)s->records);
    json_put_int(&b, "bytes", (int64_t)s->bytes);
    json_put_int(&b, "groups_interval", s->groups_interval_ms);
    put_optional(&b, "topics_list", s->topics_list);
    put_optional(&b, "topics_exclude", s->topics_exclude);
    put_optional(&b, "groups_list", s->groups_list);
    put_optional(&b, "groups_exclude", s->groups_exclude);
    return finish(a, &b, "}");
}

bool mirror_report_read(struct arena *a, const char *value, int64_t now_ms, struct mirror_status *out)
{
    const struct json *j = parse(a, value);
    int64_t interval, records, bytes;
    *out = (struct mirror_status){0};
    if (!j || !get_text(json_member(j, "source"), &out->source) ||
        !get_int(json_member(j, "time"), 0, TIME_MAX, &out->reported_ms) ||
        !get_int(json_member(j, "interval"), 0, UINT32_MAX, &interval) ||
        !get_int(json_member(j, "groups"), 0, TIME_MAX, &out->groups_ms) ||
        !get_bool(json_member(j, "source_up"), &out->source_up) ||
        !get_bool(json_member(j, "target_up"), &out->target_up) ||
        !get_text(json_member(j, "error"), &out->error) ||
        !get_int(json_member(j, "records"), 0, INT64_MAX, &records) ||
        !get_int(json_member(j, "bytes"), 0, INT64_MAX, &bytes))
        return false;
    out->records = (uint64_t)records;
    out->bytes = (uint64_t)bytes;
    out->interval_ms = (uint32_t)interval;
    out->running = now_ms - out->reported_ms < interval + MIRROR_SILENCE_MS;
    if (get_int(json_member(j, "groups_interval"), 0, UINT32_MAX, &interval))
        out->groups_interval_ms = (uint32_t)interval;
    (void)get_text(json_member(j, "topics_list"), &out->topics_list);
    (void)get_text(json_member(j, "topics_exclude"), &out->topics_exclude);
    (void)get_text(json_member(j, "groups_list"), &out->groups_list);
    (void)get_text(json_member(j, "groups_exclude"), &out->groups_exclude);
    return true;
}
