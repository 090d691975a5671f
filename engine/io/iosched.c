#include "engine/io/iosched.h"

#include "engine/base/canary.h"
#include "engine/io/fiber.h"

enum { PIECE_MAX = 1 << 20 };
static const uint64_t PAUSE_MAX_NS = 50ull * 1000 * 1000;
// The floors: a class pauses for so many times its last transfer's time.
static const uint8_t PAUSE[IO_CLASSES] = {
    [IO_WRITEBACK] = 2,   [IO_READ] = 8,   [IO_CATCH_UP] = 1, [IO_COMPACTION] = 3, [IO_DELETION] = 3,
    [IO_PREPARATION] = 8, [IO_UPLOAD] = 2, [IO_MOVE] = 3,     [IO_SCRUB] = 3};

SL_STATIC_ASSERT(METRIC_DISK_BYTES_SCRUB - METRIC_DISK_BYTES_COMMIT == IO_SCRUB &&
                     METRIC_DISK_REQUESTS_SCRUB - METRIC_DISK_REQUESTS_COMMIT == IO_SCRUB,
                 "a metric for each class, in their order");

SL_STATIC_ASSERT(METRIC_DISK_DIRECT + 1 - METRIC_DISK_AT_BYTES == DISK_GAUGES, "as in iosched_report");

struct waiter {
    struct list_node node;
    struct fiber *f;
    struct io_transfer transfer;
    bool granted;
};

static void on_timer(struct timer *t)
{
    iosched_pump(SL_CONTAINER_OF(t, struct iosched, timer));
}

void iosched_init(struct iosched *s, struct reactor *r)
{
    *s = (struct iosched){.r = r, .disk = &s->own};
    disk_init(&s->own, 0, 0);
    timer_init(&s->timer, on_timer);
    for (int c = 0; c < IO_CLASSES; c++)
        list_init(&s->queues[c].waiters);
}

static uint64_t urgency(const struct iosched *s, enum io_class cls)
{
    if (!s->urgency || SL_CANARY(FLOOR_ONLY))
        return 0;
    return SL_MIN(s->urgency(s, cls), (uint64_t)IOSCHED_URGENT_BYTES);
}

uint32_t iosched_write_max(const struct iosched *s, enum io_class cls)
{
    if (urgency(s, cls) >= 2 * (uint64_t)PIECE_MAX)
        return PIECE_MAX;
    return cls == IO_CATCH_UP ? iosched_piece_max(s) : IOSCHED_CALM_BYTES;
}

uint32_t iosched_piece_max(const struct iosched *s)
{
    uint64_t pieces =
        SL_MIN(disk_depth(s->disk, reactor_now(s->r)) / 2, (uint64_t)PIECE_MAX) / IOSCHED_CALM_BYTES;
    return (uint32_t)SL_MAX(pieces, 1U) * IOSCHED_CALM_BYTES;
}

uint64_t iosched_when(struct iosched *s, enum io_class cls)
{
    const struct iosched_queue *q = &s->queues[cls];
    uint64_t at = disk_room_at(s->disk, reactor_now(s->r));
    if (at > reactor_now(s->r) && cls == IO_READ && disk_owes_much(s->disk))
        write_path_reader_waits(&s->disk->path);
    if (cls == IO_READ && disk_owes_readers(s->disk, q->bytes))
        return 0;
    return q->transfers ? at : SL_MIN(at, q->floor_at);
}

// UINT64_MAX: after a completion.
static uint64_t start_at(struct iosched *s, enum io_class cls, uint64_t bytes)
{
    const struct iosched_queue *q = &s->queues[cls];
    uint64_t urgent = urgency(s, cls);
    if (urgent && (!q->transfers || (q->transfers < IOSCHED_URGENT_TRANSFERS && q->bytes + bytes <= urgent)))
        return 0;
    // The journal paces write-back already. Work on the file system has no bytes to judge it by.
    if ((cls == IO_WRITEBACK || !bytes) && q->transfers &&
        (q->transfers >= IOSCHED_CALM_TRANSFERS || q->bytes + bytes > 2 * (uint64_t)IOSCHED_CALM_BYTES))
        return UINT64_MAX;
    if (!bytes && disk_is_slow(s->disk, reactor_now(s->r)))
        return q->floor_at;
    return iosched_when(s, cls);
}

struct io_transfer iosched_begin(struct iosched *s, enum io_class cls, uint64_t bytes)
{
    struct io_transfer t = {.cls = cls, .bytes = bytes, .began = io_now_ns(reactor_io(s->r))};
    s->queues[cls].bytes += bytes;
    s->queues[cls].transfers++;
    t.share = disk_begin(s->disk, t.began, cls, bytes);
    reactor_count(s->r, (enum metric_id)(METRIC_DISK_BYTES_COMMIT + cls), bytes);
    reactor_count(s->r, (enum metric_id)(METRIC_DISK_REQUESTS_COMMIT + cls), disk_requests_of(bytes));
    return t;
}

void iosched_pump(struct iosched *s)
{
    uint64_t next = UINT64_MAX;
    for (enum io_class cls = IO_WRITEBACK; cls < IO_CLASSES; cls++) {
        struct list_node *n;
        while ((n = list_first(&s->queues[cls].waiters))) {
            struct waiter *w = list_entry(n, struct waiter, node);
            uint64_t at = start_at(s, cls, w->transfer.bytes);
            if (at > reactor_now(s->r)) {
                next = SL_MIN(next, at);
                break;
            }
            list_remove(n);
            w->transfer = iosched_begin(s, cls, w->transfer.bytes);
            w->granted = true;
            fiber_wake(w->f);
        }
    }
    if (next != UINT64_MAX)
        timer_set(s->r, &s->timer, next);
    else if (s->timer.armed)
        timer_cancel(s->r, &s->timer);
}

struct io_transfer iosched_wait(struct iosched *s, enum io_class cls, uint64_t bytes)
{
    struct iosched_queue *q = &s->queues[cls];
    struct waiter w = {.f = fiber_current(), .transfer.bytes = bytes};
    SL_ASSERT(w.f && cls != IO_COMMIT);
    if (list_empty(&q->waiters) && start_at(s, cls, bytes) <= reactor_now(s->r))
        return iosched_begin(s, cls, bytes);
    list_push_back(&q->waiters, &w.node);
    iosched_pump(s);
    fiber_park_until(&w.granted);
    return w.transfer;
}

void iosched_end(struct iosched *s, const struct io_transfer *t)
{
    struct iosched_queue *q = &s->queues[t->cls];
    uint64_t now = io_now_ns(reactor_io(s->r)), took = now - t->began;
    SL_ASSERT(q->transfers > 0 && q->bytes >= t->bytes);
    q->bytes -= t->bytes;
    q->transfers--;
    q->floor_at = now + SL_MIN(took * PAUSE[t->cls], PAUSE_MAX_NS);
    if (t->direct)
        disk_end_direct(s->disk, now, t->bytes, took);
    else
        disk_end(s->disk, now, t->cls, t->bytes, took, t->share);
    if (t->cls != IO_COMMIT)
        iosched_pump(s);
}

// Gauges are sums over the reactors, so any of them may add the difference.
bool iosched_report(struct reactor *r, struct disk *d)
{
    uint64_t now = reactor_now(r);
    const uint64_t values[DISK_GAUGES] = {disk_at_limit(d, now, DISK_BYTES),
                                          disk_at_limit(d, now, DISK_REQUESTS),
                                          disk_limit(d, DISK_BYTES),
                                          disk_limit(d, DISK_REQUESTS),
                                          d->depth,
                                          disk_round_trip(d) / 1000,
                                          disk_commit_overlap(d),
                                          write_path_is_direct(&d->path)};
    for (size_t i = 0; i < DISK_GAUGES; i++)
        reactor_count(r, (enum metric_id)(METRIC_DISK_AT_BYTES + i),
                      values[i] - atomic_exchange(&d->reported[i], values[i]));
    return values[0] || values[1];
}
