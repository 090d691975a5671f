// See space.h.
#include "engine/io/space.h"

#include "engine/io/sys/sys.h"

#include <errno.h>
#include <linux/magic.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <time.h>

static const uint64_t FRESH_NS = 250ull * 1000 * 1000;

// One for each path that io_space_recent has seen. They are log directories, and stay until the process ends.
struct measured {
    struct measured *next;
    bool measuring;
    int rc;
    uint64_t at; // monotonic ns; 0: never
    uint64_t total, usable;
    char path[];
};
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; // for all of them; never held during a measurement
static struct measured *paths;

int io_space(const char *path, uint64_t *total, uint64_t *usable)
{
    struct statvfs s;
    if (statvfs(path, &s))
        return -errno;
    *total = (uint64_t)s.f_blocks * s.f_frsize;
    *usable = (uint64_t)s.f_bavail * s.f_frsize;
    return 0;
}

static uint64_t now_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000000000 + (uint64_t)t.tv_nsec;
}

static void *measure(void *arg)
{
    struct measured *m = arg;
    uint64_t total = 0, usable = 0;
    int rc = io_space(m->path, &total, &usable);
    pthread_mutex_lock(&lock);
    m->rc = rc;
    m->total = total;
    m->usable = usable;
    m->at = now_ns();
    m->measuring = false;
    pthread_mutex_unlock(&lock);
    return NULL;
}

// Without a thread, the next call tries again.
static void start_measuring(struct measured *m)
{
    sigset_t all, before;
    pthread_t thread;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    m->measuring = !pthread_create(&thread, NULL, measure, m);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (m->measuring)
        pthread_detach(thread);
}

// NULL: out of memory.
static struct measured *measured_of(const char *path)
{
    struct measured *m = paths;
    while (m && strcmp(m->path, path) != 0)
        m = m->next;
    if (!m && (m = calloc(1, sizeof(*m) + strlen(path) + 1))) {
        memcpy(m->path, path, strlen(path) + 1);
        m->next = paths;
        paths = m;
    }
    return m;
}

int io_space_recent(const char *path, uint64_t max_age_ns, uint64_t *total, uint64_t *usable)
{
    int rc = -EAGAIN;
    pthread_mutex_lock(&lock);
    struct measured *m = measured_of(path);
    uint64_t age = m ? now_ns() - m->at : 0;
    if (m && m->at && age <= max_age_ns) {
        rc = m->rc;
        *total = m->total;
        *usable = m->usable;
    }
    if (m && !m->measuring && (!m->at || age > FRESH_NS))
        start_measuring(m);
    pthread_mutex_unlock(&lock);
    return rc;
}

int io_device(const char *path, uint64_t *device)
{
    struct stat s;
    if (stat(path, &s))
        return -errno;
    *device = s.st_dev;
    return 0;
}

bool io_is_ext4_or_xfs(const char *path)
{
    struct statfs s;
    uint64_t device = 0;
    if (statfs(path, &s) || io_device(path, &device))
        return false;
    uint32_t type = (uint32_t)s.f_type;
    return (type == EXT4_SUPER_MAGIC || type == XFS_SUPER_MAGIC) && !sys_is_9p(device);
}
