// Encodes and decodes sluice.tier, a partition's local state of tiered storage. tier_file.h has the layout. The file has two slots that are
// written in turn, and decoding takes the valid slot with the higher sequence number. So a torn write leaves the previous state. Decoding
// fails if neither slot is valid, or if a newer release has written either.
#include "engine/log/format/tier_file.h"

#include "engine/base/bytes.h"
#include "engine/base/crc32c.h"
#include "engine/log/format/two_slots.h"

#include <errno.h>

static const uint64_t MAGIC = 0x534c554943455453; // "SLUICETS"
enum { VERSION = 1, REMOTE = 1, HALTED = 2 };
enum {
    AT_VERSION = 8,
    AT_GAP_DUE = 10,
    AT_CRC = 12,
    AT_SEQUENCE = 16,
    AT_START = 24,
    AT_EPOCH = 32,
    AT_FLAGS = 36,
    USED = 40
};

void tier_file_encode(const struct tier_file *f, uint8_t slot[TIER_FILE_SLOT])
{
    memset(slot, 0, TIER_FILE_SLOT);
    be64_store(slot, MAGIC);
    be16_store(slot + AT_VERSION, VERSION);
    be16_store(slot + AT_GAP_DUE, f->gap_due);
    be64_store(slot + AT_SEQUENCE, f->sequence);
    be64_store(slot + AT_START, (uint64_t)f->log_start);
    be32_store(slot + AT_EPOCH, (uint32_t)f->epoch);
    be32_store(slot + AT_FLAGS, (f->remote ? REMOTE : 0) | (f->halted ? HALTED : 0));
    be32_store(slot + AT_CRC, crc32c(0, slot + AT_SEQUENCE, USED - AT_SEQUENCE));
}

// Decodes the slot at byte `at`. Returns 0, -EBADMSG, or -EPROTONOSUPPORT for an unknown version or flag.
static int decode_slot(const uint8_t *file, size_t at, struct tier_file *out)
{
    const uint8_t *p = file + at;
    if (be64_load(p) != MAGIC || be32_load(p + AT_CRC) != crc32c(0, p + AT_SEQUENCE, USED - AT_SEQUENCE))
        return -EBADMSG;
    uint32_t flags = be32_load(p + AT_FLAGS);
    if (be16_load(p + AT_VERSION) != VERSION || flags > (REMOTE | HALTED))
        return -EPROTONOSUPPORT;
    *out = (struct tier_file){.sequence = be64_load(p + AT_SEQUENCE),
                              .log_start = (int64_t)be64_load(p + AT_START),
                              .epoch = (int32_t)be32_load(p + AT_EPOCH),
                              .remote = (flags & REMOTE) != 0,
                              .halted = (flags & HALTED) != 0,
                              .gap_due = be16_load(p + AT_GAP_DUE) == 1};
    return out->log_start < 0 || two_slots_position(out->sequence, TIER_FILE_SLOT) != at ? -EBADMSG : 0;
}

int tier_file_decode(const uint8_t *p, size_t n, struct tier_file *out)
{
    struct tier_file f[2] = {0};
    if (n != TIER_FILE_BYTES)
        return -EBADMSG;
    int first = decode_slot(p, 0, &f[0]), second = decode_slot(p, TIER_FILE_SLOT, &f[1]);
    int current = two_slots_current(first, f[0].sequence, second, f[1].sequence);
    if (current >= 0)
        *out = f[current];
    return SL_MIN(current, 0);
}
