// See aside.h.
#include "engine/log/segment/aside.h"

#include "engine/base/path_sizes.h"
#include "engine/base/sbuf.h"
#include "engine/io/fiber.h"
#include "engine/log/format/reuse_marker.h"
#include "engine/log/segment/segment.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LAST "partition.metadata"
#define KEPT "00000000000000000000.stray.deleted"
enum { TRIES = 100 };

static bool is_not_last(void *arg, const struct io_dirent *e)
{
    (void)arg;
    return strcmp(e->name, LAST) != 0;
}

// `to` NULL: it is removed.
static int file_go(const char *from, const char *to, const char *name)
{
    char a[SL_PATH_BYTES], b[SL_PATH_BYTES];
    snprintf(a, sizeof(a), "%s/%s", from, name);
    if (!to)
        return fio_unlink(a, false);
    snprintf(b, sizeof(b), "%s/%s", to, name);
    return fio_rename(a, b);
}

static int copy_marker(const char *from, const char *to, int64_t base)
{
    char path[SL_PATH_BYTES];
    uint8_t *bytes = NULL;
    size_t n = 0;
    reuse_marker_path(path, sizeof(path), from, base);
    int rc = fio_read_file(path, REUSE_MARKER_BYTES, &bytes, &n);
    reuse_marker_path(path, sizeof(path), to, base);
    if (!io_is_shortage(rc)) // a damaged one stays so
        rc = fio_write_file(path, rc ? (const uint8_t *)"" : bytes, rc ? 0 : n);
    free(bytes);
    return rc;
}

// The marker of a reused file is in both directories while that moves (S19).
enum pass { COPY_MARKERS, OTHERS, REMOVE_MARKERS, PASSES };

static int name_go(const char *from, const char *to, const char *name, enum pass pass)
{
    int64_t base = reuse_marker_base(name);
    if (base < 0)
        return pass == OTHERS ? file_go(from, to, name) : 0;
    if (pass == COPY_MARKERS && to)
        return copy_marker(from, to, base);
    return pass == REMOVE_MARKERS ? segment_remove_marker(from, base) : 0;
}

static int files_go(const char *from, const char *to)
{
    struct sbuf names;
    sbuf_init(&names);
    int rc = fio_names(from, is_not_last, NULL, &names);
    for (enum pass pass = 0; pass < PASSES; pass++)
        for (size_t at = 0; at < names.len && (!rc || rc == -ENOENT); at += strlen(names.data + at) + 1)
            rc = name_go(from, to, names.data + at, pass);
    sbuf_free(&names);
    if (!rc || rc == -ENOENT)
        rc = file_go(from, to, LAST);
    return rc == -ENOENT ? 0 : rc;
}

// Until nothing is left. What other fibers have begun with the log may still take files away, or add one.
static int all_go(const char *from, const char *to)
{
    int rc = -ENOTEMPTY;
    for (int tries = 0; rc == -ENOTEMPTY && tries < TRIES; tries++) {
        rc = files_go(from, to);
        if (!rc)
            rc = fio_unlink(from, true);
    }
    return rc;
}

int aside_move(const char *from, const char *to)
{
    int rc = fio_rename(from, to);
    if (rc != -EXDEV)
        return rc;
    rc = fio_mkdir(to, 0755);
    if (!rc || rc == -EEXIST)
        rc = all_go(from, to);
    return rc ? rc : fio_sync_dir(to);
}

int aside_delete(const char *from, const char *to)
{
    int rc = fio_rename(from, to);
    return rc == -EXDEV ? all_go(from, NULL) : rc;
}

int aside_mark_kept(const char *dir)
{
    char path[SL_PATH_BYTES];
    snprintf(path, sizeof(path), "%s/" KEPT, dir);
    io_file f = fio_open(path, IO_RDWR | IO_CREATE, 0644);
    if (f < 0)
        return f;
    (void)fio_close(f);
    return fio_sync_dir(dir);
}

int aside_is_kept(const char *dir)
{
    char path[SL_PATH_BYTES];
    struct io_stat st;
    snprintf(path, sizeof(path), "%s/" KEPT, dir);
    int rc = fio_stat(path, &st);
    return rc == -ENOENT ? 0 : rc ? rc : 1;
}
