// This program models a network volume as a FUSE file system with one file. perf/volume puts a loop device
// and ext4 on top.
//
//   model BACKING MOUNTPOINT DELAY_US IOPS BYTES_PER_S      serves BACKING as MOUNTPOINT/disk
//
// Every request takes DELAY_US, and requests overlap. Reads and writes share two smooth budgets, of requests and of bytes; each
// 256 KiB count as a request. Vendors publish these limits, but not how they enforce them.
//
// A BACKING on tmpfs is mapped, and all its pages are touched before the first request. Then no real disk takes part.
//
// A number written to MOUNTPOINT/extra_us adds so many microseconds to each request that begins later.
#define FUSE_USE_VERSION 31
#include <errno.h>
#include <fcntl.h>
#include <fuse3/fuse.h>
#include <linux/magic.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

enum { REQUEST_MAX = 256 << 10, BUFFER_BYTES = 1 << 20 };
static const double BURST_S = 0.01; // unused budget is kept for so long

static int backing;
static char *image; // NULL: it is on a disk
static size_t image_bytes;
static double delay_s, iops, bytes_per_s;
static _Atomic long extra_us;
static double requests_spent_until, bytes_spent_until;
static pthread_mutex_t budget_lock = PTHREAD_MUTEX_INITIALIZER;

static double later(double a, double b)
{
    return a > b ? a : b;
}

static struct timespec completion_time(size_t n)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    double now = (double)t.tv_sec + (double)t.tv_nsec / 1e9;
    size_t requests = (n + REQUEST_MAX - 1) / REQUEST_MAX;
    pthread_mutex_lock(&budget_lock);
    requests_spent_until = later(requests_spent_until, now - BURST_S) + (double)requests / iops;
    bytes_spent_until = later(bytes_spent_until, now - BURST_S) + (double)n / bytes_per_s;
    double due = later(now, later(requests_spent_until, bytes_spent_until)) + delay_s;
    pthread_mutex_unlock(&budget_lock);
    due += (double)extra_us / 1e6;
    return (struct timespec){(time_t)due, (long)((due - (double)(time_t)due) * 1e9)};
}

// Reads into `into`, or writes `from`; returns when the model says that the request is complete.
static int transfer(char *into, const char *from, size_t n, off_t at)
{
    static __thread char *aligned; // for O_DIRECT
    if (!aligned) {
        aligned = aligned_alloc(4096, BUFFER_BYTES);
        prctl(PR_SET_TIMERSLACK, 1);
    }
    if (!aligned || n > BUFFER_BYTES)
        return -ENOMEM;
    if ((size_t)at + n > image_bytes)
        return -EINVAL;
    struct timespec due = completion_time(n);
    ssize_t done = (ssize_t)n;
    if (!image)
        done = from ? pwrite(backing, memcpy(aligned, from, n), n, at) : pread(backing, aligned, n, at);
    else if (from)
        memcpy(image + at, from, n);
    if (done < 0)
        return -errno;
    if (into)
        memcpy(into, image ? image + at : aligned, (size_t)done);
    clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &due, NULL);
    return (int)done;
}

static bool is_control(const char *path)
{
    return strcmp(path, "/extra_us") == 0;
}

static int set_extra(const char *buffer, size_t n)
{
    char text[16] = "", *end;
    if (n >= sizeof(text))
        return -EINVAL;
    long us = strtol(memcpy(text, buffer, n), &end, 10);
    if (end == text || us < 0 || end[strspn(end, " \r\n")])
        return -EINVAL;
    extra_us = us;
    return (int)n;
}

static int on_read(const char *path, char *buffer, size_t n, off_t at, struct fuse_file_info *file)
{
    return is_control(path) ? 0 : transfer(buffer, NULL, n, at);
}

static int on_write(const char *path, const char *buffer, size_t n, off_t at, struct fuse_file_info *file)
{
    return is_control(path) ? set_extra(buffer, n) : transfer(NULL, buffer, n, at);
}

static int on_getattr(const char *path, struct stat *st, struct fuse_file_info *file)
{
    if (strcmp(path, "/") == 0) {
        *st = (struct stat){.st_mode = S_IFDIR | 0700, .st_nlink = 2};
        return 0;
    }
    if (is_control(path)) {
        *st = (struct stat){.st_mode = S_IFREG | 0200, .st_nlink = 1};
        return 0;
    }
    return strcmp(path, "/disk") == 0 && fstat(backing, st) == 0 ? 0 : -ENOENT;
}

static void *on_init(struct fuse_conn_info *connection, struct fuse_config *config)
{
    connection->max_background = connection->congestion_threshold = 256;
    connection->max_write = BUFFER_BYTES;
    config->attr_timeout = 1e6;
    return NULL;
}

static bool open_backing(const char *path)
{
    struct statfs fs;
    struct stat st;
    if (statfs(path, &fs) || stat(path, &st))
        return false;
    bool in_memory = fs.f_type == TMPFS_MAGIC;
    image_bytes = (size_t)st.st_size;
    backing = open(path, in_memory ? O_RDWR : O_RDWR | O_DIRECT);
    if (backing >= 0 && in_memory)
        image = mmap(NULL, image_bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_POPULATE, backing, 0);
    return backing >= 0 && image != MAP_FAILED;
}

int main(int argc, char **argv)
{
    static const struct fuse_operations operations = {
        .getattr = on_getattr, .read = on_read, .write = on_write, .init = on_init};
    if (argc != 6) {
        fputs("usage: model BACKING MOUNTPOINT DELAY_US IOPS BYTES_PER_S\n", stderr);
        return 2;
    }
    if (!open_backing(argv[1])) {
        perror(argv[1]);
        return 1;
    }
    delay_s = strtod(argv[3], NULL) / 1e6;
    iops = strtod(argv[4], NULL);
    bytes_per_s = strtod(argv[5], NULL);
    char *args[] = {argv[0], "-f", "-omax_threads=256,max_idle_threads=256", argv[2]};
    return fuse_main(4, args, &operations, NULL);
}
