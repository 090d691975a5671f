// See compare.h. Both batches are read through windows, so the size of their records costs no memory.
#include "engine/batch/compare.h"

#include "engine/base/varint.h"
#include "engine/batch/compress.h"

#include <errno.h>
#include <string.h>

enum { HEAD_MAX = 2 * SL_VARINT32_MAX + 1 + SL_VARINT64_MAX }; // of a record, before its key's length

struct reader {
    const struct batch_comparison *c;
    struct decompress_ctx ctx;
    struct decompressor d;
    uint8_t *window;        // NULL: `d` is not open
    const uint8_t *p, *end; // its unread bytes
    bool ended;
    int32_t offset_delta; // of the current record
    size_t left;          // and its unread bytes
};

static int reader_open(struct reader *r, const struct batch_comparison *c, const uint8_t *batch)
{
    *r = (struct reader){.c = c, .ctx.memory_max = c->memory_max};
    uint8_t *window = decompress_ctx_window(&r->ctx);
    if (!window)
        return -ENOMEM;
    int rc = decompressor_init(&r->d, &r->ctx, batch_attr_codec(batch_attributes(batch)),
                               batch + BATCH_RECORDS, batch_size(batch) - BATCH_RECORDS, 0);
    if (!rc)
        r->p = r->end = r->window = window;
    return rc;
}

static void reader_close(struct reader *r)
{
    if (r->window)
        decompressor_destroy(&r->d);
    decompress_ctx_destroy(&r->ctx);
}

static size_t buffered(const struct reader *r)
{
    return (size_t)(r->end - r->p);
}

// Buffers HEAD_MAX bytes or more, or what is left. -EBADMSG: nothing is.
static int fill(struct reader *r)
{
    while (buffered(r) < HEAD_MAX && !r->ended) {
        size_t have = buffered(r);
        memmove(r->window, r->p, have);
        int rc = r->c->pause(r->c->arg);
        ssize_t n = rc ? rc : decompressor_next(&r->d, r->window + have, COMPRESS_WINDOW - have);
        if (n < 0)
            return (int)n;
        r->p = r->window;
        r->end = r->window + have + n;
        r->ended = !n;
    }
    return buffered(r) ? 0 : -EBADMSG;
}

static void consume(struct reader *r, size_t n)
{
    r->p += n;
    r->left -= n;
}

// Skips what is left of the current record, and stops at the next one's key.
static int next_record(struct reader *r)
{
    int32_t length = 0;
    int64_t timestamp_delta;
    int rc;
    while (!(rc = fill(r)) && r->left)
        consume(r, SL_MIN(r->left, buffered(r)));
    if (rc)
        return rc;
    if (sl_varint32_get(&r->p, r->end, &length) < 0 || !buffered(r))
        return -EBADMSG;
    const uint8_t *attributes = r->p++;
    if (sl_varint64_get(&r->p, r->end, &timestamp_delta) < 0 ||
        sl_varint32_get(&r->p, r->end, &r->offset_delta) < 0 || length < r->p - attributes)
        return -EBADMSG;
    r->left = (size_t)(length - (r->p - attributes));
    return 0;
}

// -EBADMSG: the next stored record was not sent.
static int match_record(struct reader *stored, struct reader *sent)
{
    int rc = next_record(stored);
    do
        rc = rc ? rc : next_record(sent);
    while (!rc && sent->offset_delta < stored->offset_delta);
    if (!rc && (sent->offset_delta != stored->offset_delta || sent->left != stored->left))
        return -EBADMSG;
    while (!rc && stored->left) {
        size_t n = SL_MIN(stored->left, SL_MIN(buffered(stored), buffered(sent)));
        if (memcmp(stored->p, sent->p, n) != 0)
            return -EBADMSG;
        consume(stored, n);
        consume(sent, n);
        if (stored->left)
            rc = fill(buffered(stored) ? sent : stored);
    }
    return rc;
}

int batch_compare(const struct batch_comparison *c)
{
    struct reader stored, sent = {0};
    int32_t count = batch_record_count(c->stored);
    int rc = reader_open(&stored, c, c->stored);
    if (!rc)
        rc = reader_open(&sent, c, c->sent);
    for (int32_t i = 0; !rc && i < count; i++)
        rc = match_record(&stored, &sent);
    reader_close(&stored);
    reader_close(&sent);
    if (rc)
        return rc == -EBADMSG || rc == -EOPNOTSUPP ? BATCH_DIFFERS : rc;
    return count == batch_record_count(c->sent) ? BATCH_EQUAL : BATCH_SUBSET;
}
