// The file sluice.reserve keeps disk space for the metadata log, beside its directory. It has allocated blocks, but no content.
//
// A node whose disk is full has to go on applying metadata: that is how it hands its partitions over, and learns of the deletions that
// free the disk. So after ENOSPC or EDQUOT the reserve is shortened, and the write is repeated. It is given up in small pieces, since
// whatever filled the disk takes what is left of each. When nothing is left, the write's error is returned. Every 5 s the quorum tries
// to grow the reserve back to its full size.
#include "engine/raft/log_private.h"

#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/io/shortage.h"

enum { SLACK = 16 << 10 }; // extra bytes in each piece, for directory entries and the file system's extents
static const uint64_t REFILL_NS = 5ull * 1000 * 1000 * 1000;

bool rlog_reserve_spend(struct rlog *l, int rc, size_t bytes)
{
    struct rlog_reserve *r = &l->reserve;
    uint64_t had, piece = SL_ALIGN_UP((uint64_t)bytes + SLACK, (uint64_t)IO_BLOCK);
    if (!io_is_no_space(rc) || !r->wanted || SL_CANARY(NO_METADATA_RESERVE))
        return false;
    (void)reserve_lock(&r->file, UINT64_MAX);
    rc = reserve_shrink(&r->file, piece, &had);
    reserve_unlock(&r->file);
    if (rc)
        return false;
    r->refill_at = reactor_now(fiber_reactor(fiber_current())) + REFILL_NS;
    SL_LOG_EVERY(10000, SL_WARN, "quorum",
                 "metadata log disk is full, using its reserve dir=%s left_bytes=%llu", l->dir,
                 (unsigned long long)(had - SL_MIN(piece, had)));
    return had;
}

// The file is not synced, since what a power failure takes is allocated again. Errors are ignored; the log's own writes will find them.
void rlog_reserve_refill(struct rlog *l, uint64_t now)
{
    struct rlog_reserve *r = &l->reserve;
    if (r->file.bytes >= r->wanted || now < r->refill_at || !reserve_try_lock(&r->file))
        return;
    r->refill_at = now + REFILL_NS;
    (void)reserve_grow(&r->file, r->wanted);
    reserve_unlock(&r->file);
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
