// What a remote store or a damaged disk may give: names, footers and sluice.tier. What parses encodes to the same bytes.
#include "engine/base/bytes.h"
#include "engine/base/crc32c.h"
#include "engine/log/format/tier_file.h"
#include "engine/log/format/tier_footer.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

static void name(const uint8_t *p, size_t n)
{
    char *text = strndup((const char *)p, n), again[TIER_NAME_MAX];
    struct tier_object o;
    struct tier_mark m;
    if (tier_object_parse(text, UINT64_C(1) << 30, &o)) {
        tier_object_print(again, &o);
        SL_ASSERT(!strcmp(again, text) && o.base >= 0 && o.base < o.end && o.epoch >= 0 && o.newest_ms >= 0);
    }
    if (tier_mark_parse(text, &m))
        SL_ASSERT(m.offset >= 0 && m.epoch >= 0);
    free(text);
}

// Magic, version and CRC are made right, and the name to match: else no input would get past them.
static void footer(const uint8_t *p, size_t n)
{
    enum { CHECKED = 16 };
    struct tier_footer f;
    struct sbuf again = {0};
    if (n + CHECKED < TIER_FOOTER_HEADER)
        return;
    uint8_t *image = calloc(1, n + CHECKED);
    be64_store(image, 0x534c554943455446);
    be16_store(image + 8, 1);
    be32_store(image + 12, crc32c(0, p, n));
    memcpy(image + CHECKED, p, n);
    const struct tier_object o = {.base = (int64_t)be64_load(p),
                                  .end = (int64_t)be64_load(p + 8),
                                  .bytes = be32_load(p + 16),
                                  .footer_bytes = (uint32_t)(n + CHECKED)};
    if (!tier_footer_decode(image, &o, &f)) {
        for (uint32_t i = 0; i < f.blocks_n; i++)
            SL_ASSERT(tier_block_for(&f, f.blocks[i].offset) == i &&
                      tier_block_end_position(&f, i) > f.blocks[i].position);
        SL_ASSERT(!tier_footer_encode(&f, &again) && again.len == o.footer_bytes);
        SL_ASSERT(!memcmp(again.data, image, again.len));
    }
    tier_footer_free(&f);
    sbuf_free(&again);
    free(image);
}

static void file(const uint8_t *p, size_t n)
{
    static uint8_t image[TIER_FILE_BYTES];
    struct tier_file f = {.sequence = 2, .log_start = 7};
    tier_file_encode(&f, image);
    tier_file_encode(&(struct tier_file){.sequence = 3, .log_start = 9}, image + TIER_FILE_SLOT);
    memcpy(image + TIER_FILE_SLOT + n % 40, p, SL_MIN(n, (size_t)40));
    if (!tier_file_decode(image, sizeof(image), &f))
        SL_ASSERT(f.log_start >= 0 && f.sequence >= 2);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
    if (!n)
        return 0;
    name(p, n);
    footer(p, n);
    file(p, n);
    return 0;
}
