// Reads and writes the file sluice.tail, which stores where the metadata log ends, and a copy of its last block.
//
// An append rewrites the block in which the log ended, and a power failure may tear that block with the acknowledged records in it.
// Rule S5 requires a durable copy of such a block. So an append counts only when, after the segment was synced, a slot here names
// the new end and holds the new last block. A start writes that block over the segment and truncates what follows; anything invalid
// before that end is corruption.
//
// Two slots of 8 KiB are written in turn, so a torn write leaves the other. The valid slot with the higher sequence counts. If
// neither is valid, reading gives -EUCLEAN, and the log's end is unknown (survey.c). A slot, big-endian:
//    0  "SLUICEQT"
//    8  u32 CRC-32C from byte 12 to the end of the copy
//   12  u32 version (1)
//   16  u64 sequence; odd in the second slot
//   24  i64 base offset of the last segment
//   32  u64 bytes of that segment
//   40  i64 offset below which everything is known to be committed
//   48  the segment's last (bytes mod 4096) bytes
#include "engine/raft/log_private.h"

#include "engine/base/crc32c.h"
#include "engine/base/path_sizes.h"
#include "engine/log/format/two_slots.h"

#include <errno.h>

enum { VERSION = 1, HEAD = 48 };
static const uint8_t magic[8] = {'S', 'L', 'U', 'I', 'C', 'E', 'Q', 'T'};

static void encode(const struct rlog *l, uint8_t slot[RLOG_SLOT])
{
    size_t n = l->tail.size % IO_BLOCK;
    memcpy(slot, magic, sizeof(magic));
    be32_store(slot + 12, VERSION);
    be64_store(slot + 16, l->tail.sequence);
    be64_store(slot + 24, (uint64_t)l->tail.base);
    be64_store(slot + 32, l->tail.size);
    be64_store(slot + 40, (uint64_t)l->committed);
    memcpy(slot + HEAD, l->tail.block, n);
    be32_store(slot + 8, crc32c(0, slot + 12, HEAD - 12 + n));
}

int rlog_tail_parse(const uint8_t slot[RLOG_SLOT], struct rlog_tail *out)
{
    *out = (struct rlog_tail){.sequence = be64_load(slot + 16),
                              .base = (int64_t)be64_load(slot + 24),
                              .size = be64_load(slot + 32),
                              .committed = (int64_t)be64_load(slot + 40)};
    size_t n = out->size % IO_BLOCK;
    if (memcmp(slot, magic, sizeof(magic)) != 0 || be32_load(slot + 8) != crc32c(0, slot + 12, HEAD - 12 + n))
        return -EBADMSG;
    if (be32_load(slot + 12) != VERSION)
        return -EPROTONOSUPPORT;
    memcpy(out->block, slot + HEAD, n);
    return out->base < 0 || out->committed < 0 ? -EBADMSG : 0;
}

// Puts the current slot into l->tail. Returns the number of valid slots, or -errno.
static int read_slots(struct rlog *l, io_file f)
{
    uint8_t slots[2][RLOG_SLOT] = {0};
    struct rlog_tail second;
    int rc = fio_read(f, slots, sizeof(slots), 0);
    if (rc < 0)
        return rc;
    int a = rlog_tail_parse(slots[0], &l->tail), b = rlog_tail_parse(slots[1], &second);
    int current = two_slots_current(a, l->tail.sequence, b, second.sequence);
    if (current == 1)
        l->tail = second;
    return current == -EBADMSG ? -EUCLEAN : current < 0 ? current : !a + !b;
}

int rlog_tail_read(struct rlog *l)
{
    char path[SL_PATH_BYTES];
    rlog_path(l, RLOG_TAIL, path);
    io_file f = fio_open(path, IO_RDONLY, 0);
    if (f < 0)
        return f;
    int rc = read_slots(l, f);
    (void)fio_close(f);
    return rc;
}

int rlog_tail_load(struct rlog *l)
{
    char path[SL_PATH_BYTES];
    rlog_path(l, RLOG_TAIL, path);
    l->tail_file = fio_open(path, IO_RDWR, 0);
    if (l->tail_file < 0)
        return l->tail_file;
    int rc = fio_fsync(l->tail_file, true); // a killed process may have left a slot only in the page cache
    rc = rc ? rc : read_slots(l, l->tail_file);
    return SL_MIN(rc, 0);
}

int rlog_tail_create(struct rlog *l)
{
    char path[SL_PATH_BYTES];
    uint8_t slots[2][RLOG_SLOT] = {0};
    l->tail.sequence = 0;
    encode(l, slots[0]);
    l->tail.sequence = 1;
    encode(l, slots[1]);
    rlog_path(l, RLOG_TAIL, path);
    int rc = rlog_write_file(l, path, slots, sizeof(slots));
    if (l->tail_file >= 0)
        (void)fio_close(l->tail_file);
    l->tail_file = rc ? rc : fio_open(path, IO_RDWR, 0);
    return SL_MIN(l->tail_file, 0);
}

int rlog_tail_write(struct rlog *l)
{
    uint8_t slot[RLOG_SLOT] = {0};
    l->tail.sequence++;
    encode(l, slot);
    size_t n = SL_ALIGN_UP(HEAD + l->tail.size % IO_BLOCK, IO_BLOCK);
    return rlog_write(l, l->tail_file, slot, n, two_slots_position(l->tail.sequence, RLOG_SLOT),
                      IO_WRITE_DSYNC);
}

int rlog_tail_remove(struct rlog *l)
{
    char path[SL_PATH_BYTES];
    if (l->tail_file >= 0)
        (void)fio_close(l->tail_file);
    l->tail_file = -1;
    rlog_path(l, RLOG_TAIL, path);
    int rc = fio_unlink(path, false);
    return rc == -ENOENT ? 0 : rc ? rc : fio_sync_dir(l->dir);
}

int rlog_tail_move(struct rlog *l, int64_t base, uint64_t size)
{
    char path[SL_PATH_BYTES];
    size_t n = size % IO_BLOCK;
    l->tail.base = base;
    l->tail.size = size;
    if (!n)
        return 0;
    rlog_segment_path(l, base, path);
    int rc = rlog_read_file(path, size - n, n, &l->scratch);
    if (rc || l->scratch.len != n)
        return rc ? rc : -EUCLEAN;
    memcpy(l->tail.block, l->scratch.data, n);
    return 0;
}
