// Encodes and decodes the footer that follows the batches in each object of tiered storage, and looks up its *blocks*: the pieces of about
// 1 MiB in which the batches are found and checked. tier_footer.h has the layout.
//
// Decoding checks the CRC, that the footer matches the object's name and size, and that the blocks ascend. A failed check gives -EBADMSG,
// and an unknown version -EPROTONOSUPPORT. The result is then empty, and nothing has to be freed.
#include "engine/log/format/tier_footer.h"

#include "engine/base/bytes.h"
#include "engine/base/crc32c.h"

#include <errno.h>
#include <stdlib.h>

static const uint64_t MAGIC = 0x534c554943455446; // "SLUICETF"
enum {
    VERSION = 1,
    AT_VERSION = 8,
    AT_CRC = 12,
    AT_BASE = 16,
    AT_END = 24,
    AT_BYTES = 32,
    AT_PARTITIONS = 36,
    AT_LOG_START = 40,
    AT_BLOCKS = 48,
    AT_ABORTED = 52,
    AT_EPOCHS = 56,
    AT_PRODUCERS = 60,
    AT_SETTINGS = 64,
    BLOCK_SIZE = 24,
};

// Returns the bytes of the encoded footer, with `epochs` leader epochs.
static uint64_t size_of(const struct tier_footer *f, uint32_t epochs)
{
    return TIER_FOOTER_HEADER + (uint64_t)f->blocks_n * BLOCK_SIZE +
           (uint64_t)f->aborted_n * TXN_INDEX_ENTRY_SIZE + (uint64_t)epochs * EPOCH_PAIR_SIZE +
           f->producers_bytes + f->settings_bytes;
}

static void encode_header(const struct tier_footer *f, uint8_t *p)
{
    memset(p, 0, TIER_FOOTER_HEADER);
    be64_store(p, MAGIC);
    be16_store(p + AT_VERSION, VERSION);
    be64_store(p + AT_BASE, (uint64_t)f->base);
    be64_store(p + AT_END, (uint64_t)f->end);
    be32_store(p + AT_BYTES, f->bytes);
    be32_store(p + AT_PARTITIONS, (uint32_t)f->partitions);
    be64_store(p + AT_LOG_START, (uint64_t)f->log_start);
    be32_store(p + AT_BLOCKS, f->blocks_n);
    be32_store(p + AT_ABORTED, f->aborted_n);
    be32_store(p + AT_EPOCHS, f->epochs.count);
    be32_store(p + AT_PRODUCERS, f->producers_bytes);
    be32_store(p + AT_SETTINGS, f->settings_bytes);
}

int tier_footer_encode(const struct tier_footer *f, struct sbuf *out)
{
    uint64_t size = size_of(f, f->epochs.count);
    if (size > TIER_FOOTER_MAX)
        return -EFBIG;
    uint8_t *p = malloc(size), *at = p;
    if (!p)
        return -ENOMEM;
    encode_header(f, p);
    at += TIER_FOOTER_HEADER;
    for (uint32_t i = 0; i < f->blocks_n; i++, at += BLOCK_SIZE) {
        be64_store(at, (uint64_t)f->blocks[i].offset);
        be32_store(at + 8, f->blocks[i].position);
        be32_store(at + 12, f->blocks[i].crc);
        be64_store(at + 16, (uint64_t)f->blocks[i].newest_ms);
    }
    for (uint32_t i = 0; i < f->aborted_n; i++, at += TXN_INDEX_ENTRY_SIZE)
        aborted_txn_encode(&f->aborted[i], at);
    epoch_cache_encode(&f->epochs, at);
    at += (size_t)f->epochs.count * EPOCH_PAIR_SIZE;
    if (f->producers_bytes)
        memcpy(at, f->producers, f->producers_bytes);
    if (f->settings_bytes)
        memcpy(at + f->producers_bytes, f->settings, f->settings_bytes);
    be32_store(p + AT_CRC, crc32c(0, p + AT_BASE, size - AT_BASE));
    int rc = sbuf_append(out, p, size);
    free(p);
    return rc;
}

static int decode_blocks(const uint8_t *p, struct tier_footer *f)
{
    for (uint32_t i = 0; i < f->blocks_n; i++, p += BLOCK_SIZE) {
        struct tier_block *b = &f->blocks[i];
        *b = (struct tier_block){.offset = (int64_t)be64_load(p),
                                 .position = be32_load(p + 8),
                                 .crc = be32_load(p + 12),
                                 .newest_ms = (int64_t)be64_load(p + 16)};
        bool follows = i ? b->offset > b[-1].offset && b->position > b[-1].position
                         : b->offset == f->base && b->position == 0;
        if (!follows || b->offset >= f->end || b->position >= f->bytes)
            return -EBADMSG;
    }
    return f->bytes && !f->blocks_n ? -EBADMSG : 0;
}

// Whether the `n` bytes are an even number of NUL-terminated strings: keys and values.
static bool are_pairs(const char *text, uint32_t n)
{
    uint32_t ends = 0;
    for (uint32_t i = 0; i < n; i++)
        ends += !text[i];
    return !n || (!text[n - 1] && ends % 2 == 0);
}

// Decodes all that follows the header, whose counts `f` has already. The caller frees `f` after an error.
static int decode_arrays(const uint8_t *p, uint32_t epochs, struct tier_footer *f)
{
    f->blocks = calloc(f->blocks_n + 1, sizeof(*f->blocks));
    f->aborted = calloc(f->aborted_n + 1, sizeof(*f->aborted));
    f->producers = malloc((size_t)f->producers_bytes + 1);
    f->settings = malloc((size_t)f->settings_bytes + 1);
    if (!f->blocks || !f->aborted || !f->producers || !f->settings)
        return -ENOMEM;
    int rc = decode_blocks(p, f);
    p += (size_t)f->blocks_n * BLOCK_SIZE;
    for (uint32_t i = 0; i < f->aborted_n && !rc; i++, p += TXN_INDEX_ENTRY_SIZE)
        rc = aborted_txn_decode(p, &f->aborted[i]);
    if (!rc)
        rc = epoch_cache_load(&f->epochs, p, (size_t)epochs * EPOCH_PAIR_SIZE);
    if (rc)
        return rc;
    p += (size_t)epochs * EPOCH_PAIR_SIZE;
    memcpy(f->producers, p, f->producers_bytes);
    memcpy(f->settings, p + f->producers_bytes, f->settings_bytes);
    bool below_end = !epochs || f->epochs.e[epochs - 1].start_offset < f->end;
    return below_end && are_pairs(f->settings, f->settings_bytes) ? 0 : -EBADMSG;
}

int tier_footer_decode(const uint8_t *p, const struct tier_object *o, struct tier_footer *out)
{
    *out = (struct tier_footer){0};
    if (o->footer_bytes < TIER_FOOTER_HEADER || be64_load(p) != MAGIC ||
        be32_load(p + AT_CRC) != crc32c(0, p + AT_BASE, o->footer_bytes - AT_BASE))
        return -EBADMSG;
    if (be32_load(p + AT_VERSION) != (uint32_t)VERSION << 16)
        return -EPROTONOSUPPORT;
    struct tier_footer f = {.base = (int64_t)be64_load(p + AT_BASE),
                            .end = (int64_t)be64_load(p + AT_END),
                            .log_start = (int64_t)be64_load(p + AT_LOG_START),
                            .bytes = be32_load(p + AT_BYTES),
                            .partitions = (int32_t)be32_load(p + AT_PARTITIONS),
                            .blocks_n = be32_load(p + AT_BLOCKS),
                            .aborted_n = be32_load(p + AT_ABORTED),
                            .producers_bytes = be32_load(p + AT_PRODUCERS),
                            .settings_bytes = be32_load(p + AT_SETTINGS)};
    uint32_t epochs = be32_load(p + AT_EPOCHS);
    if (f.base != o->base || f.end != o->end || f.bytes != o->bytes || f.log_start < 0 ||
        f.log_start > f.end || f.partitions < 0 || size_of(&f, epochs) != o->footer_bytes)
        return -EBADMSG;
    int rc = decode_arrays(p + TIER_FOOTER_HEADER, epochs, &f);
    if (rc)
        tier_footer_free(&f);
    *out = f;
    return rc;
}

void tier_footer_free(struct tier_footer *f)
{
    free(f->blocks);
    free(f->aborted);
    free(f->producers);
    free(f->settings);
    epoch_cache_destroy(&f->epochs);
    *f = (struct tier_footer){0};
}

int64_t tier_block_end(const struct tier_footer *f, uint32_t i)
{
    return i + 1 < f->blocks_n ? f->blocks[i + 1].offset : f->end;
}

uint32_t tier_block_end_position(const struct tier_footer *f, uint32_t i)
{
    return i + 1 < f->blocks_n ? f->blocks[i + 1].position : f->bytes;
}

uint32_t tier_block_for(const struct tier_footer *f, int64_t offset)
{
    uint32_t low = 0, high = f->blocks_n;
    while (high - low > 1) {
        uint32_t mid = low + (high - low) / 2;
        if (f->blocks[mid].offset <= offset)
            low = mid;
        else
            high = mid;
    }
    return low;
}

bool tier_block_is_sound(const struct tier_footer *f, uint32_t i, const uint8_t *p)
{
    return crc32c(0, p, tier_block_end_position(f, i) - f->blocks[i].position) == f->blocks[i].crc;
}
