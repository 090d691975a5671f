// The file sluice.reserve keeps disk space for the metadata log, beside its directory. It has allocated blocks, but no content.
//
// A node whose disk is full has to go on applying metadata: that is how it hands its partitions over, and learns of the deletions that
// free the disk. So after ENOSPC or EDQUOT the reserve is shortened, and the write is repeated. It is given up in small pieces, since
// whatever filled the disk takes what is left of each. When nothing is left, the write's error is returned. Every 5 s the quorum tries
// to grow the reserve back to its full size.
#include "engine/raft/log_private.h"

#include "engine/base/canary.h"
#include "engine/base/log.h"

enum { SLACK = 16 << 10 }; // extra bytes in each piece, for directory entries and the file system's extents
static const uint64_t REFILL_NS = 5ull * 1000 * 1000 * 1000;

static io_file reserve_open(struct rlog_reserve *r, uint32_t flags)
{
    struct io_stat st;
    io_file f = fio_open(r->path, IO_RDWR | flags, 0600);
    r->has = f >= 0 && !fio_stat(r->path, &st) ? st.size : 0;
    return f;
}

bool rlog_reserve_spend(struct rlog *l, int rc, size_t bytes)
{
    struct rlog_reserve *r = &l->reserve;
    if ((rc != -ENOSPC && rc != -EDQUOT) || !r->wanted || SL_CANARY(NO_METADATA_RESERVE))
        return false;
    io_file f = reserve_open(r, 0);
    if (f < 0)
        return false;
    uint64_t had = r->has, piece = SL_ALIGN_UP((uint64_t)bytes + SLACK, (uint64_t)IO_BLOCK);
    r->has -= SL_MIN(piece, had);
    r->refill_at = reactor_now(fiber_reactor(fiber_current())) + REFILL_NS;
    rc = fio_ftruncate(f, r->has);
    (void)fio_close(f);
    SL_LOG_EVERY(10000, SL_WARN, "quorum",
                 "metadata log disk is full, using its reserve dir=%s left_bytes=%llu", l->dir,
                 (unsigned long long)r->has);
    return !rc && had;
}

// The file is not synced, since what a power failure takes is allocated again. Errors are ignored; the log's own writes will find them.
void rlog_reserve_refill(struct rlog *l, uint64_t now)
{
    struct rlog_reserve *r = &l->reserve;
    if (r->has >= r->wanted || now < r->refill_at)
        return;
    r->refill_at = now + REFILL_NS;
    io_file f = reserve_open(r, IO_CREATE);
    if (f < 0)
        return;
    if (r->has < r->wanted && !fio_fallocate(f, 0, r->wanted))
        r->has = r->wanted;
    (void)fio_close(f);
}

int rlog_write_file(struct rlog *l, const char *path, const void *p, size_t n)
{
    int rc;
    do
        rc = fio_write_file(path, p, n);
    while (rlog_reserve_spend(l, rc, n) || rlog_restore_dir(l, rc));
    return rc;
}

int rlog_write(struct rlog *l, io_file f, const void *p, size_t n, uint64_t pos, uint32_t flags)
{
    int rc;
    do
        rc = fio_write(f, p, n, pos, flags);
    while (rlog_reserve_spend(l, rc, n));
    return rc;
}
