// Reads batch headers and bytes of a segment by position, from memory where it has them and otherwise from the file, and finds the
// segment's first and newest timestamps. segment.h has the contract. Functions that may read the file run in a fiber.
//
// A header that is invalid or does not fit the segment, and a read that fails with an I/O error, make the segment *suspect*: the shard
// checks it in the background, and repairs it if need be. The caller gets -EBADMSG, and the log directory stays online. During recovery
// nothing is marked, and read errors are returned as they are.
#include "engine/log/segment/segment.h"

#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/path_sizes.h"
#include "engine/io/expiry_clock.h"

#include <errno.h>
#include <stdlib.h>

int segment_suspect(struct segment *s)
{
    const struct log_env *env = s->log->env;
    if (env->suspected && !s->retired && !segment_is_doubted(s) && !SL_CANARY(DAMAGE_UNNOTICED)) {
        s->damage.suspect = true;
        env->suspected(s->log);
    }
    return -EBADMSG;
}

int segment_read_result(struct segment *s, uint32_t pos, int rc)
{
    const struct log_env *env = s->log->env;
    if (!env->suspected || (rc != -EIO && rc != -EBADMSG) || SL_CANARY(READ_ERROR_IGNORED))
        return rc;
    reactor_count(env->r, METRIC_SEGMENT_READ_ERRORS, 1);
    if (!segment_is_doubted(s))
        SL_LOG_EVERY(1000, SL_WARN, "log",
                     "a read failed, and the segment is checked file=%s/%020lld.log position=%u", s->log->dir,
                     (long long)s->base_offset, pos);
    return segment_suspect(s);
}

int segment_header_check(const struct segment *s, uint32_t pos, const uint8_t *head, struct batch_info *out)
{
    uint32_t n = segment_header_bytes(s, pos);
    int rc = stored_parse(head, n, out);
    if (rc == -EBADMSG || (rc && n < BATCH_HEADER_SIZE))
        return -EBADMSG;
    return out->size > s->size - pos || out->base_offset < s->base_offset ? -EBADMSG : 0;
}

static int checked_header(struct segment *s, uint32_t pos, const uint8_t *head, struct batch_info *out)
{
    return segment_header_check(s, pos, head, out) ? segment_suspect(s) : 0;
}

int segment_header_at(struct segment *s, uint32_t pos, struct batch_info *out)
{
    uint8_t head[BATCH_HEADER_SIZE];
    uint32_t n = segment_header_bytes(s, pos);
    if (!n)
        return segment_suspect(s);
    if (!segment_peek(s, pos, head, n)) {
        int rc = segment_read_file(s, pos, head, n);
        if (rc)
            return rc;
    }
    return checked_header(s, pos, head, out);
}

// Reads ahead, up to a window. If that read fails, it is repeated with fewer bytes, down to `need`.
int segment_scan_load(struct segment_scan *sc, uint32_t pos, uint32_t need)
{
    enum { FIRST_BYTES = 1024 };
    struct segment *s = sc->seg;
    if (pos >= sc->pos && pos + need <= sc->pos + sc->len)
        return 0;
    if (!sc->buf && !(sc->buf = malloc(SEGMENT_SCAN_WINDOW)))
        return -ENOMEM;
    uint32_t n = sc->read ? SL_MAX(SL_MAX(need, 2 * sc->len), (uint32_t)FIRST_BYTES) : UINT32_MAX;
    int rc;
    n = SL_MIN(SL_MIN(n, (uint32_t)SEGMENT_SCAN_WINDOW), s->size - pos);
    sc->len = 0;
    while ((rc = (sc->read ? sc->read : segment_read_bytes)(s, pos, sc->buf, n)) == -EBADMSG &&
           n > need) // the bad sector may lie beyond what is needed
        n = SL_MAX(n / 8, need);
    if (rc)
        return rc;
    sc->pos = pos;
    sc->len = n;
    return 0;
}

int segment_scan_header(struct segment_scan *sc, uint32_t pos, struct batch_info *out)
{
    uint32_t need = segment_header_bytes(sc->seg, pos);
    int rc = need ? segment_scan_load(sc, pos, need) : segment_suspect(sc->seg);
    return rc ? rc : checked_header(sc->seg, pos, sc->buf + (pos - sc->pos), out);
}

// Takes the bytes below s->mem_start from the file, and the rest, which may not be written yet, from memory.
int segment_read_bytes(struct segment *s, uint32_t pos, uint8_t *dst, uint32_t n)
{
    while (n) {
        uint32_t k = pos >= s->mem_start ? n : SL_MIN(n, s->mem_start - pos);
        int rc = segment_peek(s, pos, dst, k) ? 0 : segment_read_file(s, pos, dst, k);
        if (rc)
            return rc;
        pos += k;
        dst += k;
        n -= k;
    }
    return 0;
}

int segment_first_ms(struct segment *s, int64_t *ms)
{
    struct batch_info b;
    int rc = 0;
    segment_hold(s);
    if (s->first_timestamp < 0 && s->size) {
        rc = segment_header_at(s, 0, &b);
        if (!rc)
            s->first_timestamp = b.max_timestamp;
    }
    segment_release(s);
    *ms = s->first_timestamp;
    return rc;
}

int segment_modified_ms(struct segment *s, int64_t *ms)
{
    char path[SL_PATH_BYTES];
    struct io_stat st = {.modified_ms = expiry_stamp_ms(s->log->env->r)};
    segment_path(s, SEG_LOG, path, sizeof(path));
    int rc = s->flushed < s->size || s->name != SEG_NAMED ? 0 : fio_stat(path, &st);
    if (rc == -ENOENT)
        (void)segment_suspect(s);
    *ms = st.modified_ms;
    return rc;
}

int segment_newest_ms(struct segment *s, int64_t *ms)
{
    int rc = 0;
    segment_hold(s);
    if (s->max_timestamp < 0)
        rc = segment_load_index(s);
    *ms = s->max_timestamp;
    if (!rc && s->damage.unindexed) // newer records may follow the corrupt batch, so use the file's time
        *ms = segment_modified_ms(s, ms) ? expiry_stamp_ms(s->log->env->r) : SL_MAX(*ms, s->max_timestamp);
    else if (!rc && *ms < 0 && s->size)
        rc = segment_modified_ms(s, ms);
    segment_release(s);
    return rc;
}
