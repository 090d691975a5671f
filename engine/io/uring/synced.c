// A synced write is durable when it completes. It is done in one of two ways.
//
// By flag (RWF_DSYNC) the kernel ends the write in a worker that is bound to the CPU of the disk's interrupt. Where another
// program computes on that CPU, the worker waits for the scheduler's next tick: milliseconds instead of a tenth of one. Linked
// with an fdatasync, a plain write ends in a worker of the ring's own, which runs where there is room, for a few microseconds
// of CPU more. So writes are made by flag until two small ones in a row were late; then they are linked for a while, and after
// it one is tried by flag. Each trial that is late doubles the while, and each that is not halves it. Where all CPUs are crowded
// a worker of the ring's waits longer than the kernel's: if most linked writes are late as well, they are made by flag for a while.
//
// The fdatasync is submitted when the write has ended. IOSQE_IO_LINK would not do: a kernel that is short of memory takes only
// part of a submission, which ends the chain there, and the sync could overtake its write.
//
// What a short write wrote is not durable, and not made so by the next one's flag where the disk takes that as a forced write of these
// blocks alone. So the whole write is made again by flag, and its result is the caller's.
#include "engine/io/uring/uring_private.h"

#include "engine/base/backoff.h"

enum { SMALL = 64 << 10, LATE_US = 2500, LATE_IN_A_ROW = 2, LINKED_LOOK = 64 };
enum { HOLD_MIN_MS = 1000, HOLD_MAX_MS = 32000 };
// New blocks of a segment need the kernel's worker in any case, and linking them costs CPU.
enum { LINKED_MAX = 256 << 10 };

static uint32_t length_of(const struct up_op *o)
{
    if (o->opcode != IORING_OP_WRITEV)
        return o->len;
    const struct iovec *v = (const struct iovec *)(uintptr_t)o->addr;
    uint32_t n = 0;
    for (uint32_t i = 0; i < o->len; i++)
        n += (uint32_t)v[i].iov_len;
    return n;
}

static uint64_t now_us(struct uring *u)
{
    return io_now_ns(&u->io) / 1000;
}

static bool link_wanted(struct up_synced *s, uint64_t now)
{
    if (s->linked && now >= s->until_us) {
        s->linked = false;
        s->late = LATE_IN_A_ROW - 1; // on trial
    }
    return s->linked;
}

void up_synced_fly(struct uring *u, struct io_op *op, struct io_uring_sqe *sqe)
{
    struct up_op *o = up_of(op);
    uint32_t len = length_of(o);
    uint64_t now = now_us(u);
    o->res = (int64_t)now;
    o->kind = len <= SMALL ? UK_SYNCED : UK_FILE;
    if (len > LINKED_MAX || !link_wanted(&u->synced, now))
        return;
    sqe->rw_flags = 0;
    o->kind = UK_LINKED;
    up_count(u, IO_CTR_LINKED_SYNCS);
}

bool up_synced_follow(struct uring *u, struct io_op *op, int32_t written)
{
    const struct up_op *o = up_of(op);
    struct io_uring_sqe *sync = written == (int32_t)length_of(o) ? io_uring_get_sqe(&u->ring) : NULL;
    if (!sync)
        return false;
    io_uring_prep_fsync(sync, o->fd, IORING_FSYNC_DATASYNC);
    sync->user_data = (uint64_t)(uintptr_t)op | UP_TAG_SYNCED;
    up_count(u, IO_CTR_SQES);
    return true;
}

static void took_linked(struct up_synced *s, uint64_t now, bool late)
{
    s->linked_late = (uint8_t)(s->linked_late + late);
    if (++s->linked_n < LINKED_LOOK)
        return;
    bool crowded = s->linked && s->linked_late > LINKED_LOOK / 2;
    s->linked_n = s->linked_late = 0;
    if (!crowded)
        return;
    s->linked = false;
    s->late = 0;
    s->crowded_ms = backoff_next(s->crowded_ms, HOLD_MIN_MS, HOLD_MAX_MS);
    s->crowded_until_us = now + s->crowded_ms * 1000ull;
}

void up_synced_took(struct uring *u, const struct up_op *o)
{
    struct up_synced *s = &u->synced;
    uint64_t now = now_us(u);
    bool late = now - (uint64_t)o->res >= LATE_US;
    if (o->kind == UK_LINKED) {
        if (length_of(o) <= SMALL)
            took_linked(s, now, late);
        return;
    }
    if (!late) {
        if (s->late == 0) {
            s->hold_ms /= 2;
            s->crowded_ms /= 2;
        }
        s->late = 0;
        return;
    }
    s->late = SL_MIN(s->late + 1, LATE_IN_A_ROW);
    if (s->linked || s->late < LATE_IN_A_ROW || now < s->crowded_until_us)
        return;
    s->linked = true;
    s->hold_ms = backoff_next(s->hold_ms, HOLD_MIN_MS, HOLD_MAX_MS);
    s->until_us = now + s->hold_ms * 1000ull;
}

bool up_synced_linked(struct io_op *op, bool by_sync, int32_t *res)
{
    struct up_op *o = up_of(op);
    if (by_sync && *res == 0) {
        *res = (int32_t)length_of(o);
        return true;
    }
    if (by_sync && *res != -EINTR && *res != -ECANCELED) {
        *res = io_file_error(IO_CALL_SYNC, *res);
        return true;
    }
    if (!by_sync && *res < 0)
        return true;
    o->kind = UK_FILE;
    op->buf_id = RWF_DSYNC;
    return false;
}
