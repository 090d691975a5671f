#include "tools/cli/logfile.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/bytes.h"
#include "engine/base/file_names.h"
#include "engine/base/text.h"
#include "engine/batch/batch.h"
#include "engine/batch/compress.h"
#include "engine/log/format/reuse_marker.h"
#include "tools/cli/mapping.h"

#define SHARD_CHECKPOINT_MAGIC "SLUICECP"
enum { NAME_DIGITS = 20 };
enum { DECOMPRESSED_MAX = 1 << 30, READ_STEP = 1 << 20 };

int64_t logfile_number(const char *name, const char *suffix)
{
    int64_t v = 0;
    if (strlen(name) != NAME_DIGITS + strlen(suffix) || strcmp(name + NAME_DIGITS, suffix) != 0)
        return -1;
    for (int i = 0; i < NAME_DIGITS; i++) {
        if (name[i] < '0' || name[i] > '9' || v > (INT64_MAX - 9) / 10)
            return -1;
        v = v * 10 + (name[i] - '0');
    }
    return v;
}

static enum logfile_kind kind_of(const struct logfile *f, const char *name)
{
    static const struct {
        const char *suffix;
        enum logfile_kind kind;
    } kinds[] = {{".log", LOGFILE_SEGMENT},         {".index", LOGFILE_INDEX},
                 {".timeindex", LOGFILE_TIMEINDEX}, {".txnindex", LOGFILE_TXNINDEX},
                 {".snapshot", LOGFILE_PRODUCERS},  {".journal", LOGFILE_JOURNAL},
                 {".producers", LOGFILE_CHANGES},   {".ring", LOGFILE_RING}};
    for (size_t i = 0; i < SL_ARRAY_LEN(kinds); i++) {
        if (text_ends_with(name, kinds[i].suffix))
            return kinds[i].kind;
    }
    if (text_ends_with(name, ".checkpoint")) /* a shard's or KRaft's: both exist */
        return f->len >= 8 && memcmp(f->data, SHARD_CHECKPOINT_MAGIC, 8) == 0 ? LOGFILE_SHARD
                                                                              : LOGFILE_SEGMENT;
    if (text_ends_with(name, "-checkpoint") || strcmp(name, "partition.metadata") == 0 ||
        strcmp(name, "meta.properties") == 0 || strcmp(name, ".kafka_cleanshutdown") == 0 ||
        strcmp(name, "quorum-state") == 0 || strcmp(name, TOMBSTONES_FILE) == 0 ||
        strcmp(name, TIER_BINDING_FILE) == 0)
        return LOGFILE_TEXT;
    if (strcmp(name, TIER_FILE_NAME) == 0)
        return LOGFILE_TIER;
    return LOGFILE_UNKNOWN;
}

static int map(struct logfile *f, int fd)
{
    struct stat st;
    if (fstat(fd, &st))
        return -errno;
    if (!S_ISREG(st.st_mode))
        return S_ISDIR(st.st_mode) ? -EISDIR : -EINVAL;
    f->len = (size_t)st.st_size;
    if (!f->len)
        return 0;
    f->data = mapping_open(fd, f->len, f->path);
    return f->data ? 0 : -errno;
}

static int read_all(void *arg, void *to, uint32_t n, uint64_t position)
{
    ssize_t got = pread(*(const int *)arg, to, n, (off_t)position);
    if (got >= 0) /* a running broker may have truncated the file */
        memset((uint8_t *)to + got, 0, n - (size_t)got);
    return got < 0 ? -errno : 0;
}

int64_t logfile_segment_end(int fd, const char *path, int64_t base, size_t bytes)
{
    char dir[SL_PATH_BYTES], marker[SL_PATH_BYTES + NAME_MAX];
    uint8_t text[REUSE_MARKER_BYTES + 1];
    struct stat st;
    const char *slash = strrchr(path, '/');
    snprintf(dir, sizeof(dir), "%.*s", slash ? (int)(slash - path) : 1, slash ? path : ".");
    reuse_marker_path(marker, sizeof(marker), dir, base);
    int m = open(marker, O_RDONLY | O_CLOEXEC);
    if (m < 0) /* a running broker truncates the file before it removes the marker */
        return errno != ENOENT || fstat(fd, &st) ? -errno : SL_MIN((int64_t)bytes, (int64_t)st.st_size);
    ssize_t n = read(m, text, sizeof(text));
    close(m);
    return reused_file_end(&(struct reused_file){.base = base,
                                                 .old_ms = reuse_marker_parse(text, n < 0 ? 0 : (size_t)n),
                                                 .bytes = bytes,
                                                 .read = read_all,
                                                 .arg = &fd});
}

int logfile_open(struct logfile *f, const char *path)
{
    static const char *const numbered[] = {".log", ".index", ".timeindex", ".txnindex", ".snapshot"};
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
    *f = (struct logfile){.base_offset = -1};
    if (strlen(path) >= sizeof(f->path))
        return -ENAMETOOLONG;
    snprintf(f->path, sizeof(f->path), "%s", path);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    int rc = map(f, fd);
    int64_t base = logfile_number(name, ".log");
    int64_t end = rc || base < 0 ? (int64_t)f->len : logfile_segment_end(fd, path, base, f->len);
    close(fd);
    if (rc || end < 0) {
        logfile_close(f);
        return rc ? rc : (int)end;
    }
    f->old_bytes = f->len - (size_t)end;
    f->len = (size_t)end;
    for (size_t i = 0; i < SL_ARRAY_LEN(numbered) && f->base_offset < 0; i++)
        f->base_offset = logfile_number(name, numbered[i]);
    f->kind = kind_of(f, name);
    return 0;
}

void logfile_close(struct logfile *f)
{
    if (f->data)
        mapping_close(f->data);
    f->data = NULL;
    f->len = f->old_bytes = 0;
}

int log_inflate(const uint8_t *p, const struct batch_info *b, uint8_t **out, size_t *n)
{
    struct decompress_ctx ctx = {0};
    struct decompressor d;
    size_t cap = 0;
    ssize_t got = 0;
    *out = NULL;
    *n = 0;
    int rc = decompressor_init(&d, &ctx, batch_attr_codec(b->attributes), p + BATCH_RECORDS,
                               b->size - BATCH_HEADER_SIZE, DECOMPRESSED_MAX);
    if (rc)
        return rc;
    do {
        if (cap - *n < READ_STEP) {
            cap = cap * 2 + READ_STEP;
            uint8_t *grown = realloc(*out, cap);
            got = grown ? 0 : -ENOMEM;
            if (!grown)
                break;
            *out = grown;
        }
        got = decompressor_next(&d, *out + *n, cap - *n);
        *n += got > 0 ? (size_t)got : 0;
    } while (got > 0);
    decompressor_destroy(&d);
    decompress_ctx_destroy(&ctx);
    return got < 0 ? (int)got : 0;
}
