// Directories, each with its threads and its first error, and the files that are open.

#include "engine/io/threads/threads_private.h"

#include <errno.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/vfs.h>

#include "engine/base/log.h"

// ---- directories -------------------------------------------------------------------------------------------------------

static pthread_mutex_t dirs_lock = PTHREAD_MUTEX_INITIALIZER; // to add one
static _Atomic(struct th_dir *) dirs;

static struct th_dir *dir_find(const char *path, size_t len)
{
    struct th_dir *d = atomic_load_explicit(&dirs, memory_order_acquire);
    while (d && (d->path_len != len || memcmp(d->path, path, len) != 0))
        d = d->next;
    return d;
}

// The directory of that name; NULL on lack of memory.
static struct th_dir *dir_get(const char *path, size_t len)
{
    pthread_mutex_lock(&dirs_lock);
    struct th_dir *d = dir_find(path, len);
    if (!d && (d = calloc(1, sizeof(*d) + len + 1))) {
        memcpy(d->path, path, len);
        d->path_len = len;
        for (int k = 0; k < TL_COUNT; k++)
            th_lane_init(&d->lanes[k], (enum th_lane_kind)k, d);
        d->next = atomic_load_explicit(&dirs, memory_order_relaxed);
        atomic_store_explicit(&dirs, d, memory_order_release);
    }
    pthread_mutex_unlock(&dirs_lock);
    return d;
}

struct th_dir *th_dir_of(const char *path)
{
    struct th_dir *best = NULL;
    for (struct th_dir *d = atomic_load_explicit(&dirs, memory_order_acquire); d; d = d->next) {
        if (best && best->path_len >= d->path_len)
            continue;
        if (strncmp(path, d->path, d->path_len) == 0 &&
            (d->path_len == 0 || path[d->path_len] == '/' || path[d->path_len] == 0))
            best = d;
    }
    if (!best)
        best = dir_get("", 0);
    if (!best)
        sl_panic("out of memory for the threads of a directory");
    return best;
}

void th_dirs_forget(void)
{
    atomic_store_explicit(&dirs, NULL, memory_order_relaxed);
}

// ---- locks -------------------------------------------------------------------------------------------------------------

// By its magic number (statfs(2)), a file system whose writes go on when the thread that made them was killed: then the lock
// of a dead broker is free, its successor reads, and old bytes land. NULL: none of these.
static const char *leaves_writes(const char *path)
{
    static const struct {
        uint32_t magic;
        const char *name;
    } known[] = {{NFS_SUPER_MAGIC, "NFS"},  {SMB_SUPER_MAGIC, "SMB"},  {CIFS_SUPER_MAGIC, "SMB"},
                 {SMB2_SUPER_MAGIC, "SMB"}, {V9FS_MAGIC, "9P"},        {CEPH_SUPER_MAGIC, "Ceph"},
                 {AFS_SUPER_MAGIC, "AFS"},  {FUSE_SUPER_MAGIC, "FUSE"}};
    struct statfs st;
    if (statfs(path, &st) < 0)
        return NULL;
    for (size_t i = 0; i < SL_ARRAY_LEN(known); i++)
        if ((uint32_t)st.f_type == known[i].magic)
            return known[i].name;
    return NULL;
}

int th_dir_lock(struct io *io, const char *path, bool java_lock, uint32_t wait_ms)
{
    char parent[PATH_MAX];
    size_t len = strlen(path);
    if (len >= sizeof(parent))
        return -ENAMETOOLONG;
    memcpy(parent, path, len + 1);
    while (len > 0 && parent[len - 1] != '/')
        len--;
    len -= len > 1; // the slash, but for the root's
    parent[len] = 0;
    const char *fs = leaves_writes(len ? parent : ".");
    if (fs) {
        sl_log(SL_ERROR, "io",
               "%s lies on %s, where a broker that was killed may still write when the next one reads: "
               "without io_uring "
               "it takes a local file system",
               len ? parent : ".", fs);
        return -EOPNOTSUPP;
    }
    int id = sys_lock_file(io, path, java_lock, wait_ms);
    struct th_dir *d = id >= 0 && len ? dir_get(parent, len) : NULL;
    if (d)
        atomic_store(&d->error, 0);
    return id;
}

// ---- open files --------------------------------------------------------------------------------------------------------

enum { FILE_CHUNK = 256, FILE_CHUNKS = 65536 };
static _Atomic(struct th_file *) files[FILE_CHUNKS];

struct th_file *th_file_of(int fd)
{
    size_t at = (size_t)fd / FILE_CHUNK;
    if (fd < 0 || at >= FILE_CHUNKS)
        return NULL;
    struct th_file *c = atomic_load_explicit(&files[at], memory_order_acquire);
    if (!c) {
        struct th_file *none = NULL;
        c = calloc(FILE_CHUNK, sizeof(*c));
        if (!c)
            return NULL;
        for (int i = 0; i < FILE_CHUNK; i++)
            if (pthread_mutex_init(&c[i].sync, NULL) != 0)
                sl_panic("pthread_mutex_init failed");
        if (!atomic_compare_exchange_strong(&files[at], &none, c)) {
            free(c);
            c = none;
        }
    }
    return &c[(size_t)fd % FILE_CHUNK];
}
