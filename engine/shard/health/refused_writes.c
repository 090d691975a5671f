// Tracks the partitions whose writes this broker refuses, for `sluice status` and `doctor`. It only observes. refused_writes.h says when
// each kind of refusal counts as over.
//
// A refusal is noted in the partition itself, and starts the tick of disk_watch.c. While any is noted, that tick reviews the partitions
// of the reactor's shards (its *row*) once a second. The review clears the refusals that are over, and publishes the number of the rest,
// with one example, in `struct health`, where other threads read it under a lock.
#include "engine/shard/health/refused_writes.h"

#include "engine/base/time_units.h"
#include "engine/io/shortage.h"
#include "engine/io/space.h"
#include "engine/shard/space/disk_space.h"
#include "engine/shard/shard_private.h"

#include <stdio.h>
#include <string.h>

static const uint64_t STORAGE_NS = MINUTE, LIMIT_NS = 10 * SECOND, TIER_GRACE_NS = 5 * SECOND;
static const uint64_t UNOPENED_NS = 10 * SECOND; // twice the longest pause between attempts

// In bytes: the free space that a batch is assumed to need, and the most that is tracked.
enum { BATCH_ROOM = 1 << 20, AMPLE = 256 << 20 };

// Returns the disk's free bytes by the last measurement, and has the next one taken. The result is at most AMPLE, and AMPLE if unknown.
static uint32_t free_bytes(const struct shard *s)
{
    uint64_t total, usable;
    bool known = !io_space_recent(s->cfg.dir, UINT64_MAX, &total, &usable) && total;
    return known && usable < AMPLE ? (uint32_t)usable : AMPLE;
}

static void describe(const struct part_refusal *x, char cause[REFUSED_CAUSE_MAX])
{
    (void)snprintf(cause, REFUSED_CAUSE_MAX, "%s%s%s%s", x->why, x->err ? ": " : "",
                   x->err ? strerror(-x->err) : "", shortage_hint(x->err));
}

void refused_writes_note(struct part *p, enum refused_kind kind, const char *why, int err)
{
    struct part_refusal *x = &p->refusal;
    struct shard *s = p->s;
    uint64_t now = reactor_now(s->r);
    struct log_ends e;
    // A more severe refusal is not replaced.
    if (kind < x->kind)
        return;
    if (kind != x->kind) {
        x->since = now;
        s->row->refusals_due = now;
    }
    // On a full disk, that is the real cause, whatever the append was waiting for.
    if (kind == REFUSED_STORAGE && disk_watch_found_no_space(s)) {
        why = "the disk is full, or its quota is used up";
        err = 0;
    }
    log_get_ends(p->log, &e);
    *x = (struct part_refusal){.since = x->since,
                               .at = now,
                               .until = e.appended_end + 1,
                               .why = why,
                               .err = (int16_t)err,
                               .kind = (uint8_t)kind,
                               .least_free = kind == REFUSED_STORAGE ? free_bytes(s) : 0};
    disk_watch_start(s);
}

void refused_writes_note_storage(struct part *p, bool appended, char cause[REFUSED_CAUSE_MAX])
{
    struct part_refusal *x = &p->refusal;
    if (p->s->env.failed) {
        (void)snprintf(cause, REFUSED_CAUSE_MAX, "the log directory is offline");
        return;
    }
    if (x->kind != REFUSED_STORAGE || x->at != reactor_now(p->s->r)) {
        refused_writes_note(p, REFUSED_STORAGE, "its files cannot be written now", shortage_now(p->s->r));
        x->until -= appended;
    }
    describe(x, cause);
}

void refused_writes_note_unopened(struct shard *s, const struct shard_open *o, int err)
{
    struct shard_row *row = s->row;
    if (s->env.failed || !o->n)
        return;
    row->unopened = (struct refused_writes){.partitions = o->n,
                                            .topic_id = o->topic_id,
                                            .partition = o->partitions[0],
                                            .unopened_n = SL_MIN(o->n, (uint32_t)REFUSED_UNOPENED_MAX)};
    memcpy(row->unopened.unopened, o->partitions, row->unopened.unopened_n * sizeof(*o->partitions));
    describe(&(struct part_refusal){.why = "the log cannot be created or opened", .err = (int16_t)err},
             row->unopened.cause);
    row->refusals_due = reactor_now(s->r);
    row->unopened_until = reactor_now(s->r) + UNOPENED_NS;
    disk_watch_start(s);
}

// Free bytes do not reveal a quota, a limit on the size of files, or a disk that is behind. So on a disk with space, only further
// refusals keep the partition in the report.
static bool storage_still_fails(struct part *p, uint64_t now)
{
    struct part_refusal *x = &p->refusal;
    struct log_ends e;
    log_get_ends(p->log, &e);
    if (e.durable_end >= x->until)
        return false;
    uint32_t bytes = free_bytes(p->s);
    x->least_free = SL_MIN(x->least_free, bytes);
    return bytes < BATCH_ROOM || (bytes < x->least_free + BATCH_ROOM && now < x->at + STORAGE_NS);
}

static bool still_refuses(struct part *p, uint64_t now)
{
    if (p->closing || p->s->env.failed || (p->replica && !replica_leads(p)) ||
        !strcmp(log_topic(p->log), METADATA_TOPIC))
        return false;
    switch (p->refusal.kind) {
    case REFUSED_STORAGE:
        return storage_still_fails(p, now);
    case REFUSED_TIER:
        return !tier_is_ready(p->log);
    default:
        return now < p->refusal.at + LIMIT_NS;
    }
}

// Clears the shard's refusals that are over, and adds the others to `found`. Returns whether any partition is still tracked.
static bool review_shard(struct shard *s, uint64_t now, struct refused_writes *found)
{
    bool any = false;
    for (struct part *p = s->parts; p; p = p->hh.next) {
        struct part_refusal *x = &p->refusal;
        if (x->kind && !still_refuses(p, now))
            x->kind = REFUSED_NONE;
        any |= x->kind != REFUSED_NONE;
        if (!x->kind || (x->kind == REFUSED_TIER && now < x->since + TIER_GRACE_NS) || found->partitions++)
            continue;
        found->topic_id = p->key.topic_id;
        found->partition = p->key.partition;
        describe(x, found->cause);
    }
    return any;
}

bool refused_writes_review(struct shard *s)
{
    struct shard_row *row = s->row;
    struct health *h = s->disk.health;
    uint64_t now = reactor_now(s->r);
    if (!row->refusals_due || now < row->refusals_due)
        return row->refusals_due != 0;
    struct refused_writes found = {0};
    bool any = false;
    for (uint32_t i = 0; i < row->n; i++)
        any |= review_shard(row->shards[i], now, &found);
    if (now < row->unopened_until && !shard_find(s, &row->unopened.topic_id, row->unopened.partition)) {
        found = found.partitions ? found : row->unopened;
        any = true;
    }
    row->refusals_due = any ? now + SECOND : 0;
    pthread_mutex_lock(&h->slow_lock);
    h->refused[reactor_id(s->r)] = found;
    pthread_mutex_unlock(&h->slow_lock);
    return any;
}

void refused_writes_read(struct health *h, uint32_t reactor, struct refused_writes *out)
{
    pthread_mutex_lock(&h->slow_lock);
    *out = h->refused[reactor];
    pthread_mutex_unlock(&h->slow_lock);
}
