// See reuse.h.
#include "tests/sim/reuse.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/canary.h"
#include "engine/base/file_names.h"
#include "engine/base/text.h"
#include "engine/log/format/reuse_marker.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/steer.h"
#include "tests/sim/story.h"

// ---- choices --------------------------------------------------------------------------------------------------------------
// With batches of one size an old one begins exactly where the new ones end. Each of these puts many headers across the end of a sector.
static uint32_t draw_equal_bytes(struct sl_rand *g, uint32_t most)
{
    uint32_t sectors = 1 + (uint32_t)sl_rand_below(g, SL_MIN(most / 512, 9U));
    return sectors * 512 - 1 - (uint32_t)sl_rand_below(g, 3);
}

// Few logs with small segments, which expire soon.
static void make_frequent(struct run *r, struct sl_rand *g)
{
    static const uint32_t kept[] = {1, 9000, 30000};
    struct knobs *k = &r->k;
    k->reuses = sl_canary_reuse_unexpired = true;
    if (r->cluster || r->tiered)
        return;
    k->front = true;
    k->retention_bytes = kept[sl_rand_below(g, 3)];
    k->retention_ms = 2U << sl_rand_below(g, 4);
    k->segment_bytes = SL_MIN(k->segment_bytes, 8192U << sl_rand_below(g, 2));
    k->max_batch = SL_MIN(k->max_batch, k->segment_bytes / 2);
    k->topics = SL_MIN(k->topics, 2U);
    k->partitions = SL_MIN(k->partitions, 2U);
    k->pause_us = SL_MIN(k->pause_us, 1000U);
}

void reuse_knobs(struct run *r)
{
    struct knobs *k = &r->k;
    struct sl_rand g;
    sl_rand_seed(&g, run_salted_seed(r) * 43 + 11);
    k->reuses = CHOICE("reuse", sl_rand_chance(&g, 3, 4));
    // Followers and clusters have little retention, and many deleted records.
    sl_canary_reuse_unexpired = CHOICE("reuse-unexpired", sl_rand_chance(&g, 2, 3));
    k->reuses_often = CHOICE("reuse-often", false);
    if (k->reuses_often)
        make_frequent(r, &g);
    bool equal = CHOICE("equal-batches", sl_rand_chance(&g, 1, 2)) && !k->runs;
    bool late = sl_rand_chance(&g, 1, 3);
    if (!k->reuses || !(k->front || r->tiered))
        return;
    k->equal_bytes = equal && k->max_batch >= 512 ? draw_equal_bytes(&g, k->max_batch) : 0;
    k->late_in = CHOICE("late-batch-in", late && k->front ? 30U : 0U);
}

struct reuse_config reuse_draw(const struct run *r)
{
    static const uint32_t files[] = {1, 3, 1000, 1000};
    static const uint32_t ms[] = {150, 1000, 3000, 3600000};
    struct sl_rand g;
    sl_rand_seed(&g, run_salted_seed(r) * 47 + r->life_no);
    bool on = r->k.reuses && CHOICE("reuse-in-this-run", sl_rand_chance(&g, 7, 8));
    uint64_t bytes = (uint64_t)CHOICE("reuse-files", files[sl_rand_below(&g, 4)]) * r->k.segment_bytes;
    uint64_t ns = CHOICE("reuse-ms", ms[sl_rand_below(&g, 4)]) * MS;
    return (struct reuse_config){on ? bytes : 0, ns};
}

void reuse_configure(const struct run *r, struct config *cfg)
{
    const struct reuse_config c = reuse_draw(r);
    machine_set(cfg, "sluice.segment.reuse.bytes", "%llu", (unsigned long long)c.bytes);
    machine_set(cfg, "sluice.segment.reuse.ms", "%llu", (unsigned long long)(c.ns / MS));
}

void reuse_count(struct run *r, struct metrics *metrics, uint32_t reactors)
{
    for (uint32_t i = 0; i < reactors; i++)
        r->sum->reused += metric_get(metrics_at(metrics, i), METRIC_SEGMENTS_REUSED);
}

// ---- files after a crash ------------------------------------------------------------------------------------------------------
static int read_copy(void *bytes, void *to, uint32_t n, uint64_t position)
{
    memcpy(to, (const uint8_t *)bytes + position, n);
    return 0;
}

// Where a reader without the journal takes the segment to end; -1: it has no valid marker.
static int64_t marked_end(struct run *r, const char *path, uint8_t *bytes, uint64_t size)
{
    char marker_path[200];
    uint8_t marker[REUSE_MARKER_BYTES + 1];
    (void)snprintf(marker_path, sizeof(marker_path), "%.*s" REUSED_SUFFIX, (int)strlen(path) - 4, path);
    int64_t n = sim_disk_read(r->host, marker_path, 0, marker, sizeof(marker));
    const struct reused_file f = {.base = file_name_offset(strrchr(path, '/') + 1),
                                  .old_ms = n < 0 ? INT64_MIN : reuse_marker_parse(marker, (size_t)n),
                                  .bytes = size,
                                  .read = read_copy,
                                  .arg = bytes};
    return f.old_ms == INT64_MIN ? -1 : reused_file_end(&f);
}

static void check_batch(struct run *r, const char *path, const uint8_t *batch, uint64_t at, int64_t end)
{
    int64_t base = file_name_offset(strrchr(path, '/') + 1);
    int64_t offset = batch_base_offset(batch);
    const struct attempt *a = model_attempt_of(r->model, batch);
    bool placed = a && a->offset >= 0 && !a->part->topic->caching;
    bool old = placed && a->offset < base; // not by `offset`, which may be zeros that were never written
    r->sum->joined += old && offset >= base;
    if (old && end < 0)
        run_fail(r, "%s has a deleted batch at position %llu, and no marker", path, (unsigned long long)at);
    if (old && (int64_t)at < end)
        run_fail(r, "%s: the deleted batch at position %llu passes for offset %lld", path,
                 (unsigned long long)at, (long long)offset);
    if (!old && placed && a->offset == offset && end >= 0 && (int64_t)at >= end)
        run_fail(r, "%s: offset %lld passes for a deleted batch", path, (long long)offset);
}

// Follows the lengths, as the simplest reader would, up to the first batch that is not the next one.
static void check_file(void *run, const char *path, uint64_t size)
{
    struct run *r = run;
    if (!text_ends_with(path, ".log"))
        return;
    uint8_t *bytes = malloc(size + 1);
    SL_ASSERT(bytes);
    if (sim_disk_read(r->host, path, 0, bytes, size) != (int64_t)size)
        size = 0; // a sector is unreadable
    int64_t end = marked_end(r, path, bytes, size);
    int64_t next = file_name_offset(strrchr(path, '/') + 1);
    struct batch_info b;
    for (uint64_t at = 0; at < size && !batch_parse(bytes + at, size - at, &b) && batch_crc_ok(bytes + at);
         at += b.size) {
        check_batch(r, path, bytes + at, at, end);
        if (b.base_offset != next)
            break;
        next = batch_info_last_offset(&b) + 1;
    }
    free(bytes);
}

void reuse_check_files(struct run *r, const char *dir)
{
    if (r->k.reuses && r->k.front)
        sim_disk_walk(r->host, dir, check_file, r);
}

// ---- the deadline -------------------------------------------------------------------------------------------------------------
static void check_gone(void *run, const char *path, uint64_t size)
{
    (void)size;
    if (text_ends_with(path, REUSED_SUFFIX) || text_ends_with(path, ".log.deleted"))
        run_fail(run, "%s is there long after its deadline", path);
}

void reuse_check_deadline(struct run *r, const char *dir)
{
    uint64_t ns = reuse_draw(r).ns;
    if (!r->k.reuses || !r->k.front || r->k.keyed || ns > 10 * SEC)
        return;
    run_say(r, "  nobody writes until all old bytes are due");
    sim_run(r->w, ns + 5 * SEC, NULL, NULL);
    // Without metadata, nothing removes the directory of a topic whose deletion a crash has cut short.
    for (const struct mtopic *t = r->model->topics; t; t = t->next) {
        for (uint32_t i = 0; t->state == TOPIC_SERVING && i < t->parts_n; i++) {
            char path[200];
            (void)snprintf(path, sizeof(path), "%s/%s-%u", dir, t->name, i);
            sim_disk_walk(r->host, path, check_gone, r);
        }
    }
}
