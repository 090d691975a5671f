// Finds the intact batches in a metadata file that may be corrupt, short or missing (batch_search_private.h).
//
// The file is read through a window of READ_STEP bytes or one batch, and the bytes that the journal has for that range are copied over
// it. Where no batch with a plausible header and a valid CRC begins, the search moves on to the next byte that could be a batch's magic.
// Bytes beyond the file's end read as zeros. So do blocks that the disk cannot read, which also sets `unreadable`.
#include "engine/meta/standalone/batch_search_private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { READ_STEP = 1 << 20, BATCH_MAX = 64 << 20 };

int batch_search_open(struct batch_search *x, const char *path)
{
    struct io_stat st = {0};
    x->file = fio_open(path, IO_RDONLY, 0);
    int rc = x->file < 0 ? x->file : fio_stat(path, &st);
    x->size = st.size;
    return rc == -ENOENT ? 0 : rc;
}

void batch_search_close(struct batch_search *x)
{
    if (x->file >= 0)
        (void)fio_close(x->file);
    free(x->window);
}

// Fills the zeroed window from the file. After an -EIO it goes on block by block, so that a bad sector costs only its own block.
static int read_window(struct batch_search *x)
{
    bool by_block = false;
    for (size_t at = 0; x->file >= 0 && at < x->window_len;) {
        uint64_t pos = x->window_pos + at;
        size_t rest = x->window_len - at, block = SL_MIN(rest, (size_t)(IO_BLOCK - pos % IO_BLOCK));
        int n = by_block ? fio_read_once(x->file, x->window + at, block, pos)
                         : fio_read(x->file, x->window + at, rest, pos);
        if (n <= 0 && n != -EIO)
            return n;
        if (n < 0 && by_block) {
            memset(x->window + at, 0, block);
            x->unreadable = true;
            at += block;
        }
        by_block |= n < 0;
        at += (size_t)SL_MAX(n, 0);
    }
    return 0;
}

// Copies `n` bytes that belong at file position `pos` into the window, as far as they overlap it.
static void lay(struct batch_search *x, uint64_t pos, const uint8_t *p, uint32_t n)
{
    uint64_t from = SL_MAX(pos, x->window_pos), upto = SL_MIN(pos + n, x->window_pos + x->window_len);
    if (from < upto)
        memcpy(x->window + (from - x->window_pos), p + (from - pos), upto - from);
}

// Copies the journal's bytes over the window. An entry has either all of its bytes, or, for a batch that was written straight to its
// segment, only the partial blocks at the two ends.
static void lay_entries(struct batch_search *x)
{
    for (uint32_t i = 0; i < x->entries_n; i++) {
        const struct jentry *e = &x->entries[i].e;
        const uint8_t *payload = x->entries[i].payload;
        uint32_t head, tail;
        if (!payload || e->segment_base != x->base)
            continue;
        if (e->flags & JE_INLINE) {
            lay(x, e->position, payload, e->bytes);
        } else if (jentry_held_edges(e, &head, &tail)) {
            lay(x, e->position, payload, head);
            lay(x, (uint64_t)e->position + e->bytes - tail, payload + head, tail);
        }
    }
}

// Sets *p to the `n` bytes at x->pos, and reads a new window if need be.
static int fetch(struct batch_search *x, size_t n, const uint8_t **p)
{
    if (!x->window || x->pos < x->window_pos || x->pos + n > x->window_pos + x->window_len) {
        free(x->window);
        x->window_pos = x->pos;
        x->window_len = SL_MAX(n, (size_t)SL_MIN(x->size - x->pos, (uint64_t)READ_STEP));
        x->window = calloc(1, x->window_len);
        int rc = x->window ? read_window(x) : -ENOMEM;
        if (rc)
            return rc;
        lay_entries(x);
    }
    *p = x->window + (x->pos - x->window_pos);
    return 0;
}

static bool may_be_header(const struct batch_search *x, const uint8_t *p)
{
    return batch_magic(p) == BATCH_MAGIC_V2 && batch_length(p) >= BATCH_MIN_LENGTH &&
           batch_length(p) <= BATCH_MAX && batch_size(p) <= x->size - x->pos &&
           batch_base_offset(p) >= x->base && batch_base_offset(p) - x->base <= INT32_MAX &&
           batch_last_offset_delta(p) >= 0;
}

int batch_search_next(struct batch_search *x, const uint8_t **p, struct batch_info *b)
{
    while (x->pos + BATCH_HEADER_SIZE <= x->size) {
        int rc = fetch(x, BATCH_HEADER_SIZE, p);
        uint32_t size = !rc && may_be_header(x, *p) ? batch_size(*p) : 0;
        rc = size ? fetch(x, size, p) : rc;
        if (rc)
            return rc;
        if (size && !batch_parse(*p, size, b) && batch_crc_ok(*p)) {
            x->pos += size;
            return 1;
        }
        const uint8_t *magic = *p + BATCH_MAGIC, *end = x->window + x->window_len;
        const uint8_t *next = memchr(magic + 1, BATCH_MAGIC_V2, (size_t)(end - magic - 1));
        x->pos += (uint64_t)((next ? next : end) - magic);
    }
    return 0;
}
