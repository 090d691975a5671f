// This file tracks open files, and directories with their threads and their first error.

#include "engine/io/threads/threads_private.h"

#include <stdlib.h>
#include <string.h>

#include "engine/base/sbuf.h"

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

struct th_dir *th_dir_get(const char *path, size_t len)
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
        best = th_dir_get("", 0);
    if (!best)
        sl_panic("out of memory for the threads of a directory");
    return best;
}

void threads_shared_folders(struct sbuf *out)
{
    const char *separator = "";
    for (struct th_dir *d = atomic_load_explicit(&dirs, memory_order_acquire); d; d = d->next) {
        const char *fs = atomic_load(&d->shared_by);
        if (!fs)
            continue;
        sbuf_printf(out, "%s%s is on %s", separator, d->path, fs);
        separator = ", ";
    }
}

void th_dirs_forget(void)
{
    atomic_store_explicit(&dirs, NULL, memory_order_relaxed);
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
