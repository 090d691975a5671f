// Any bytes as a value of the state topic, for every kind of record. What is read can be written, and then reads the same again.
#include <string.h>

#include "engine/base/must.h"
#include "engine/base/sbuf.h"
#include "tools/mirror/records.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

// Each returns the value as it is written, or NULL.
typedef const char *(*rewrite_fn)(struct arena *a, const char *value);

static const char *pin(struct arena *a, const char *value)
{
    struct mirror_pin r;
    return mirror_pin_read(a, value, &r) ? mirror_pin_write(a, &r) : NULL;
}

static const char *halt(struct arena *a, const char *value)
{
    struct mirror_halt r;
    if (!mirror_halt_read(a, value, &r))
        return NULL;
    SL_ASSERT(r.problem >= MIRROR_STALE);
    return mirror_halt_write(a, &r);
}

static const char *missed(struct arena *a, const char *value)
{
    struct mirror_missed r;
    return mirror_missed_read(a, value, &r) ? mirror_missed_write(a, &r) : NULL;
}

static const char *offsets(struct arena *a, const char *value)
{
    struct mirror_offset *v;
    uint32_t n;
    return mirror_offsets_read(a, value, &v, &n) ? mirror_offsets_write(a, v, n) : NULL;
}

static const char *cut(struct arena *a, const char *value)
{
    struct mirror_cut r;
    return mirror_cut_read(a, value, &r) ? mirror_cut_write(a, &r) : NULL;
}

static const char *copy(struct arena *a, const char *value)
{
    struct sl_uuid r;
    return mirror_copy_read(a, value, &r) ? mirror_copy_write(a, &r) : NULL;
}

static const char *insync(struct arena *a, const char *value)
{
    int16_t r;
    return mirror_insync_read(a, value, &r) ? mirror_insync_write(a, r) : NULL;
}

static const char *held(struct arena *a, const char *value)
{
    struct mirror_held r;
    return mirror_held_read(a, value, &r) ? mirror_held_write(a, &r) : NULL;
}

static const char *span(struct arena *a, const char *value)
{
    struct mirror_span r;
    return mirror_span_read(a, value, &r) ? mirror_span_write(a, &r) : NULL;
}

static const char *progress(struct arena *a, const char *value)
{
    struct mirror_progress r;
    struct sbuf metrics = {0};
    if (!mirror_progress_read(a, value, &r))
        return NULL;
    mirror_topic_sum(&r.topic);
    SL_ASSERT(r.topic.lag >= 0 && r.topic.missed >= 0);
    r.topic.name = r.topic.message;
    mirror_status_metrics(&(struct mirror_status){.name = "m", .topics = &r.topic, .topics_n = 1}, &metrics);
    for (const char *line = metrics.data; *line; line = strchr(line, '\n') + 1)
        SL_ASSERT(*line == '#' || strncmp(line, "sluice_mirror_", strlen("sluice_mirror_")) == 0);
    sbuf_free(&metrics);
    return mirror_progress_write(a, &r);
}

static const char *report(struct arena *a, const char *value)
{
    struct mirror_status r;
    return mirror_report_read(a, value, 0, &r) ? mirror_report_write(a, &r, 1) : NULL;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const rewrite_fn kinds[] = {pin,  halt, missed,   offsets, cut,   copy,
                                       held, span, progress, report,  insync};
    struct arena a;
    arena_init(&a, 0);
    const char *value = must_have(arena_strndup(&a, size ? (const char *)data : "", size));
    for (size_t i = 0; i < SL_ARRAY_LEN(kinds); i++) {
        const char *once = kinds[i](&a, value), *twice = kinds[i](&a, once);
        SL_ASSERT(!once || (twice && strcmp(once, twice) == 0));
    }
    arena_free(&a);
    return 0;
}
