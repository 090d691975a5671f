// Sets a partition's directory *aside*, which means renaming it to a name such as *-delete or *-stray. It also has the *marks*: empty files
// that record a fact about such a directory. aside.h has the contract. All I/O runs in fibers.
//
// Normally one rename does the job. If that fails with EXDEV, as on an overlayfs, the files are moved or removed one by one. A directory
// that is to be deleted is also removed in place if the disk is too full for the rename. partition.metadata goes last, so that after a
// crash the rest still names its topic. Files that vanish meanwhile are ignored, and if new ones appear it starts over, up to TRIES times.
// Any other error is returned, and may leave the files divided between both directories.
#include "engine/log/segment/aside.h"

#include "engine/base/path_sizes.h"
#include "engine/base/sbuf.h"
#include "engine/io/fiber.h"
#include "engine/io/shortage.h"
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

// Moves one file from the directory `from` to `to`, or removes it if `to` is NULL. The functions below take `to` in the same way.
static int move_or_remove(const char *from, const char *to, const char *name)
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
    if (!io_is_shortage(rc)) // an unreadable marker becomes an empty one, which is still corrupt
        rc = fio_write_file(path, rc ? (const uint8_t *)"" : bytes, rc ? 0 : n);
    free(bytes);
    return rc;
}

// A segment in a reused file has a marker file, which tells its batches from the old ones after them. That segment must never be without
// its marker (S19). So markers are copied first, and removed from the old directory only after the other files have gone.
enum pass { COPY_MARKERS, OTHERS, REMOVE_MARKERS, PASSES };

static int handle_file(const char *from, const char *to, const char *name, enum pass pass)
{
    int64_t base = reuse_marker_base(name);
    if (base < 0)
        return pass == OTHERS ? move_or_remove(from, to, name) : 0;
    if (pass == COPY_MARKERS && to)
        return copy_marker(from, to, base);
    return pass == REMOVE_MARKERS ? segment_remove_marker(from, base) : 0;
}

static int move_or_remove_files(const char *from, const char *to)
{
    struct sbuf names;
    sbuf_init(&names);
    int rc = fio_names(from, is_not_last, NULL, &names);
    for (enum pass pass = 0; pass < PASSES; pass++)
        for (size_t at = 0; at < names.len && (!rc || rc == -ENOENT); at += strlen(names.data + at) + 1)
            rc = handle_file(from, to, names.data + at, pass);
    sbuf_free(&names);
    if (!rc || rc == -ENOENT)
        rc = move_or_remove(from, to, LAST);
    return rc == -ENOENT ? 0 : rc;
}

// Moves or removes all files, and then removes `from`. It repeats that if files are left, because work that other fibers have begun on the
// log may still add or remove some.
static int empty_and_remove_dir(const char *from, const char *to)
{
    int rc = -ENOTEMPTY;
    for (int tries = 0; rc == -ENOTEMPTY && tries < TRIES; tries++) {
        rc = move_or_remove_files(from, to);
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
        rc = empty_and_remove_dir(from, to);
    return rc ? rc : fio_sync_dir(to);
}

int aside_delete(const char *from, const char *to)
{
    int rc = fio_rename(from, to);
    // The longer name may need a block, so the rename can fail on a full disk.
    return rc == -EXDEV || io_is_no_space(rc) ? empty_and_remove_dir(from, NULL) : rc;
}

// ---- marks --------------------------------------------------------------------------------------------------------------------
enum { MARK_FILES = 2 };

// Returns the length of the name of a mark's file 0, which is `mark`, or of its file 1, which lacks the ending ".deleted".
static size_t mark_length(const char *mark, int file)
{
    return strlen(mark) - (file ? strlen(".deleted") : 0);
}

static void mark_path(const char *dir, const char *mark, int file, char out[SL_PATH_BYTES])
{
    snprintf(out, SL_PATH_BYTES, "%.*s/%.*s", SL_DIR_BYTES, dir, (int)mark_length(mark, file), mark);
}

bool dir_mark_has_name(const char *mark, const char *name)
{
    size_t n = strlen(name);
    return (n == mark_length(mark, 0) || n == mark_length(mark, 1)) && !strncmp(name, mark, n);
}

int dir_mark_create(const char *dir, const char *mark)
{
    char path[SL_PATH_BYTES];
    int rc = 0;
    for (int file = 0; file < MARK_FILES && !rc; file++) {
        mark_path(dir, mark, file, path);
        io_file f = fio_open(path, IO_RDWR | IO_CREATE, 0644);
        rc = f < 0 ? f : fio_close(f);
    }
    return rc ? rc : fio_sync_dir(dir);
}

int dir_mark_exists(const char *dir, const char *mark)
{
    char path[SL_PATH_BYTES];
    struct io_stat st;
    for (int file = 0; file < MARK_FILES; file++) {
        mark_path(dir, mark, file, path);
        int rc = fio_stat(path, &st);
        if (rc != -ENOENT && rc != -ENOTDIR)
            return rc ? rc : 1;
    }
    return 0;
}

int dir_mark_remove(const char *dir, const char *mark)
{
    char path[SL_PATH_BYTES];
    for (int file = 0; file < MARK_FILES; file++) {
        mark_path(dir, mark, file, path);
        int rc = fio_unlink(path, false);
        if (rc && rc != -ENOENT)
            return rc;
    }
    return 0;
}

int aside_mark_kept(const char *dir)
{
    return dir_mark_create(dir, KEPT);
}

int aside_is_kept(const char *dir)
{
    return dir_mark_exists(dir, KEPT);
}

bool aside_is_mark(const char *name)
{
    return dir_mark_has_name(KEPT, name);
}
