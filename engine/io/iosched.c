#include "engine/io/iosched.h"

#include "engine/base/canary.h"
#include "engine/io/fiber.h"

enum { URGENT_WRITE_MAX = 1 << 20, PIECE_MAX = 1 << 20 };
static const uint64_t PAUSE_MAX_NS = 50ull * 1000 * 1000;
// The floors: a class pauses for so many times its last transfer's cost.
static const uint8_t PAUSE[IO_CLASSES] = {
    [IO_WRITEBACK] = 2,   [IO_READ] = 8,   [IO_CATCH_UP] = 3, [IO_COMPACTION] = 3, [IO_DELETION] = 3,
    [IO_PREPARATION] = 8, [IO_UPLOAD] = 2, [IO_MOVE] = 3,     [IO_SCRUB] = 3};

SL_STATIC_ASSERT(METRIC_DISK_BYTES_SCRUB - METRIC_DISK_BYTES_COMMIT == IO_SCRUB &&
                     METRIC_DISK_REQUESTS_SCRUB - METRIC_DISK_REQUESTS_COMMIT == IO_SCRUB,
                 "a metric for each class, in their order");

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
    if (cls == IO_CATCH_UP && SL_CANARY(CATCH_UP_WITHOUT_FLOOR))
        return IOSCHED_CALM_BYTES;
    if (urgency(s, cls) >= 2 * (uint64_t)URGENT_WRITE_MAX)
        return URGENT_WRITE_MAX;
    return cls == IO_CATCH_UP ? iosched_piece_max(s) : IOSCHED_CALM_BYTES;
}

uint32_t iosched_piece_max(const struct iosched *s)
{
    if (!disk_has_commits(s->disk, reactor_now(s->r)) || SL_CANARY(BACKGROUND_IN_BURSTS))
        return PIECE_MAX;
    uint64_t pieces = SL_MIN(disk_depth(s->disk), (uint64_t)PIECE_MAX) / IOSCHED_CALM_BYTES;
    return (uint32_t)SL_MAX(pieces, 1U) * IOSCHED_CALM_BYTES;
}

uint64_t iosched_when(struct iosched *s, enum io_class cls)
{
    const struct iosched_queue *q = &s->queues[cls];
    uint64_t at = disk_room_at(s->disk, reactor_now(s->r));
    if (at > reactor_now(s->r) && disk_owes_much(s->disk, cls))
        write_path_reader_waits(&s->disk->path);
    if (q->transfers)
        return at;
    return disk_owes(s->disk, cls) ? 0 : SL_MIN(at, q->floor_at);
}

// UINT64_MAX: after a completion.
static uint64_t start_at(struct iosched *s, enum io_class cls, uint64_t bytes)
{
    const struct iosched_queue *q = &s->queues[cls];
    uint64_t urgent = urgency(s, cls);
    if (urgent && (!q->transfers || (q->transfers < IOSCHED_URGENT_TRANSFERS && q->bytes + bytes <= urgent)))
        return 0;
    // Without commits nobody is in the way but the next one, which should not find a long queue.
    uint64_t most = SL_MIN(iosched_piece_max(s), 2U * IOSCHED_CALM_BYTES);
    // As a reader does, a copy overlaps two pieces if the allowed rate has room: with one, the round trip would limit it.
    // Not on a disk that takes many round trips for one piece, where the second would only double the commits' wait.
    if (cls == IO_CATCH_UP && disk_depth(s->disk) >= IOSCHED_CALM_BYTES / 2)
        most = (SL_CANARY(CATCH_UP_WITHOUT_FLOOR) ? 1ULL : 2ULL) * iosched_write_max(s, cls);
    if (q->transfers && (q->transfers >= IOSCHED_CALM_TRANSFERS || q->bytes + bytes > most))
        return UINT64_MAX;
    return iosched_when(s, cls);
}

struct io_transfer iosched_begin(struct iosched *s, enum io_class cls, uint64_t bytes)
{
    struct io_transfer t = {.cls = cls, .bytes = bytes, .began = io_now_ns(reactor_io(s->r))};
    s->queues[cls].bytes += bytes;
    s->queues[cls].transfers++;
    disk_begin(s->disk, t.began, cls, bytes);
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
    // Write-back is the producers' own work, and the journal paces it already.
    uint64_t cost = t->cls == IO_WRITEBACK ? took : disk_cost_ns(s->disk, t->bytes, took);
    q->floor_at = now + SL_MIN(cost * PAUSE[t->cls], PAUSE_MAX_NS);
    if (t->direct)
        disk_end_direct(s->disk, now, t->bytes, took);
    else
        disk_end(s->disk, now, t->cls, t->bytes, took);
    if (!list_empty(&q->waiters))
        iosched_pump(s);
}

// Gauges are sums over the reactors, so any of them may add the difference.
bool iosched_report(struct iosched *s)
{
    static const enum metric_id GAUGES[] = {METRIC_DISK_AT_BYTES, METRIC_DISK_AT_REQUESTS,
                                            METRIC_DISK_LIMIT_BYTES, METRIC_DISK_LIMIT_REQUESTS};
    struct disk *d = s->disk;
    uint64_t now = reactor_now(s->r);
    const uint64_t values[] = {disk_at_limit(d, now, DISK_BYTES), disk_at_limit(d, now, DISK_REQUESTS),
                               disk_limit(d, DISK_BYTES), disk_limit(d, DISK_REQUESTS)};
    for (size_t i = 0; i < SL_ARRAY_LEN(GAUGES); i++)
        reactor_count(s->r, GAUGES[i], values[i] - atomic_exchange(&d->reported[i], values[i]));
    return values[0] || values[1];
}
