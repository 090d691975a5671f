#include "bench/load/recording/recording.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bench/load/recording/block.h"
#include "bench/load/recording/description.h"
#include "engine/base/hash.h"
#include "engine/base/must.h"
#include "engine/base/text.h"
#include "engine/base/varint.h"
#include "engine/batch/batch.h"

enum { FLAG_KIND = 3, FLAG_MORE = 4, FLAG_CODEC = 8 };
enum { EVENT_MAX = SL_VARINT64_MAX + 4 * SL_VARINT32_MAX, BLOCKS_MAX = 1 << 21 };

struct recording *recording_new(void)
{
    struct recording *r = must_calloc(1, sizeof(*r));
    arena_init(&r->arena, 0);
    r->fd = -1;
    return r;
}

void recording_free(struct recording *r)
{
    if (!r)
        return;
    if (r->fd >= 0)
        close(r->fd);
    arena_free(&r->arena);
    free(r->blocks);
    free(r);
}

uint64_t recording_cluster_hash(const char *id, size_t n)
{
    return n ? sl_hash64(id, n, 0) | 1 : 0;
}

const char *recording_compression_name(const struct recording_topic *t)
{
    return !t->compression       ? "producer"
           : t->compression == 1 ? "uncompressed"
                                 : batch_codec_name(t->compression - 1);
}

bool recording_is_incomplete(const struct recording *r)
{
    return r->trimmed || r->missed > r->offsets / 100;
}

// ---- events ---------------------------------------------------------------------------------------------------------
static bool is_possible(const struct recording *r, const struct recording_event *e)
{
    if (e->stream >= r->streams_n || r->partitions[r->streams[e->stream].partition].skipped)
        return false;
    if (e->kind != RECORDING_BATCH)
        return e->kind <= RECORDING_ABORT && !e->more &&
               r->producers[r->streams[e->stream].producer] & RECORDING_TRANSACTIONAL;
    return e->records >= 1 && e->records <= RECORDING_RECORDS_MAX && e->bytes > BATCH_HEADER_SIZE &&
           e->bytes <= RECORDING_BATCH_MAX;
}

static int decode(struct recording_cursor *c, struct recording_event *e)
{
    const uint8_t *at = c->plain + c->at, *end = c->plain + c->size;
    uint64_t gap;
    uint32_t flags;
    *e = (struct recording_event){0};
    if (sl_uvarint64_get(&at, end, &gap) || gap >= c->file->length_ms * UINT64_C(1000) - c->time_us ||
        sl_uvarint32_get(&at, end, &e->stream) || sl_uvarint32_get(&at, end, &flags) ||
        flags / FLAG_CODEC >= BATCH_CODEC_COUNT)
        return -EBADMSG;
    e->time_us = c->time_us += gap;
    e->kind = (enum recording_kind)(flags & FLAG_KIND);
    e->more = flags & FLAG_MORE;
    e->codec = (uint8_t)(flags / FLAG_CODEC);
    if (e->kind == RECORDING_BATCH &&
        (sl_uvarint32_get(&at, end, &e->records) || sl_uvarint32_get(&at, end, &e->bytes)))
        return -EBADMSG;
    c->at = (uint32_t)(at - c->plain);
    return is_possible(c->file, e) ? 0 : -EBADMSG;
}

static int load_block(struct recording_cursor *c, uint64_t *position)
{
    int size = block_read(c->file->fd, position, c->plain, sizeof(c->plain));
    c->at = 0;
    c->size = (uint32_t)SL_MAX(size, 0);
    c->time_us = 0;
    return SL_MIN(size, 0);
}

void recording_seek(struct recording_cursor *c, const struct recording *r, uint64_t from_us)
{
    c->file = r;
    c->from_us = from_us;
    c->block = c->at = c->size = 0;
    while (c->block + 1 < r->blocks_n && r->blocks[c->block + 1].first_us < from_us)
        c->block++;
}

int recording_next(struct recording_cursor *c, struct recording_event *out)
{
    int rc = 0;
    do {
        if (c->at == c->size) {
            if (c->block == c->file->blocks_n)
                return 0;
            uint64_t position = c->file->blocks[c->block++].position;
            rc = load_block(c, &position);
        }
        if (!rc)
            rc = decode(c, out);
    } while (!rc && out->time_us < c->from_us);
    return rc ? rc : 1;
}

// ---- opening --------------------------------------------------------------------------------------------------------
static bool may_follow(const struct recording *r, const struct recording_event *last,
                       const struct recording_event *e)
{
    if (!last->more)
        return e->time_us >= last->time_us;
    return e->kind == RECORDING_BATCH && e->time_us == last->time_us &&
           r->streams[e->stream].producer == r->streams[last->stream].producer;
}

// Checks every event, and notes where the blocks are. After a failure `*position` is the block's.
static int index_blocks(struct recording *r, uint64_t *position, uint64_t end)
{
    struct recording_cursor *c = must_calloc(1, sizeof(*c));
    struct recording_event last = {0}, e;
    uint64_t events = 0;
    int rc = 0;
    c->file = r;
    while (!rc && *position < end) {
        uint64_t next = *position;
        rc = r->blocks_n < BLOCKS_MAX ? load_block(c, &next) : -EBADMSG;
        for (bool first = true; !rc && c->at < c->size; first = false, last = e) {
            rc = decode(c, &e);
            if (!rc && (++events > r->events || !may_follow(r, &last, &e)))
                rc = -EBADMSG;
            if (!rc && first) {
                MUST_ROOM(r->blocks, r->blocks_n, r->blocks_cap);
                r->blocks[r->blocks_n++] = (struct recording_block){*position, e.time_us};
            }
        }
        if (!rc)
            *position = next;
    }
    free(c);
    return rc ? rc : events == r->events && !last.more ? 0 : -EBADMSG;
}

static int check_header(int fd, uint64_t *file_bytes, char *err, size_t cap)
{
    struct block_header header;
    struct stat st;
    if (fstat(fd, &st) || !S_ISREG(st.st_mode))
        return sl_fail(err, cap, -EINVAL, "a recording must be a regular file");
    int rc = block_read_header(fd, &header);
    if (rc)
        return sl_fail(err, cap, rc, "%s",
                       rc == -EBADMSG ? "this is not a recording of `sluice bench record`, or it is damaged"
                                      : strerror(-rc));
    if (header.version < BLOCK_OLDEST_VERSION || header.version > BLOCK_VERSION)
        return sl_fail(err, cap, -EBADMSG,
                       "the recording has format version %u, and this program reads up to %d: use the sluice "
                       "that recorded it",
                       header.version, BLOCK_VERSION);
    if (header.file_bytes != (uint64_t)st.st_size)
        return sl_fail(err, cap, -EBADMSG,
                       "the recording is damaged: it has %lld bytes instead of %llu; copy it again, as a "
                       "binary file",
                       (long long)st.st_size, (unsigned long long)header.file_bytes);
    *file_bytes = header.file_bytes;
    return 0;
}

// 0 or -errno. If a field is the cause, `*field` names it.
static int read_description(struct recording *r, uint64_t *position, const char **field)
{
    uint64_t next = *position;
    int size = block_size(r->fd, next, DESCRIPTION_MAX);
    if (size < 0)
        return size;
    uint8_t *plain = must_have(malloc((size_t)size));
    size = block_read(r->fd, &next, plain, (uint32_t)size);
    if (size > 0) {
        *field = description_read(r, plain, (size_t)size);
        *position = next;
    }
    free(plain);
    return *field ? -EBADMSG : SL_MIN(size, 0);
}

static int read_file(struct recording *r, char *err, size_t cap)
{
    uint64_t position = BLOCK_FIRST, end = 0;
    const char *field = NULL;
    int rc = check_header(r->fd, &end, err, cap);
    if (rc)
        return rc;
    rc = read_description(r, &position, &field);
    if (!rc)
        rc = index_blocks(r, &position, end);
    if (field)
        return sl_fail(err, cap, rc, "the recording is damaged: %s is out of range", field);
    if (rc == -EBADMSG)
        return sl_fail(err, cap, rc, "the recording is damaged in the block at byte %llu",
                       (unsigned long long)position);
    return rc ? sl_fail(err, cap, rc, "%s", strerror(-rc)) : 0;
}

struct recording *recording_read(int fd, char *err, size_t cap)
{
    struct recording *r = recording_new();
    r->fd = fd;
    if (!read_file(r, err, cap))
        return r;
    recording_free(r);
    return NULL;
}

struct recording *recording_open(const char *path, char *err, size_t cap)
{
    char why[256];
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK); // a named pipe must not hold the program
    struct recording *r = fd < 0 ? NULL : recording_read(fd, why, sizeof(why));
    if (!r)
        sl_fail(err, cap, 0, "%s: %s", path, fd < 0 ? strerror(errno) : why);
    return r;
}

bool recording_is_meant(const char *path)
{
    struct block_header header;
    struct stat st;
    char begin[256];
    int fd = stat(path, &st) == 0 && S_ISREG(st.st_mode) ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0)
        return false;
    ssize_t n = pread(fd, begin, sizeof(begin), 0);
    bool text = n > 0 && !memchr(begin, 0, (size_t)n) && !memmem(begin, (size_t)n, "\x4D\x18", 2);
    bool meant = block_read_header(fd, &header) == 0 || (text_ends_with(path, ".load") && !text);
    close(fd);
    return meant;
}

// ---- writing --------------------------------------------------------------------------------------------------------
void recording_write_begin(struct recording_writer *w, const struct recording *r, int fd)
{
    struct sbuf description;
    sbuf_init(&description);
    description_write(r, &description);
    SL_ASSERT(description.len <= DESCRIPTION_MAX);
    w->fd = fd;
    w->position = BLOCK_FIRST;
    w->time_us = w->size = 0;
    w->rc = block_write(fd, &w->position, description.data, (uint32_t)description.len);
    sbuf_free(&description);
}

static void flush(struct recording_writer *w)
{
    if (!w->rc && w->size)
        w->rc = block_write(w->fd, &w->position, w->plain, w->size);
    w->time_us = w->size = 0;
}

void recording_write(struct recording_writer *w, const struct recording_event *e)
{
    if (w->size + EVENT_MAX > sizeof(w->plain))
        flush(w);
    uint8_t *at = w->plain + w->size;
    SL_ASSERT(e->time_us >= w->time_us);
    at += sl_uvarint64_put(at, e->time_us - w->time_us);
    at += sl_uvarint32_put(at, e->stream);
    at += sl_uvarint32_put(at, e->kind + FLAG_MORE * e->more + FLAG_CODEC * e->codec);
    if (e->kind == RECORDING_BATCH) {
        at += sl_uvarint32_put(at, e->records);
        at += sl_uvarint32_put(at, e->bytes);
    }
    w->time_us = e->time_us;
    w->size = (uint32_t)(at - w->plain);
}

int recording_write_end(struct recording_writer *w)
{
    flush(w);
    return w->rc ? w->rc : block_write_header(w->fd, w->position);
}
