// These file operations are synchronous in every implementation.

#include "engine/io/sys/sys.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/utsname.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#include "engine/base/err.h"
#include "engine/base/log.h"

int sys_open_flags(uint32_t flags)
{
    int f = O_CLOEXEC;
    f |= flags & IO_RDWR ? O_RDWR : O_RDONLY;
    f |= flags & IO_CREATE ? O_CREAT : 0;
    f |= flags & IO_EXCL ? O_EXCL : 0;
    f |= flags & IO_DIRECT ? O_DIRECT : 0;
    f |= flags & IO_DIRECTORY ? O_DIRECTORY : 0;
    f |= flags & IO_TRUNC ? O_TRUNC : 0;
    f |= flags & IO_NOFOLLOW ? O_NOFOLLOW : 0;
    return f;
}

// Before Linux 5.8, syncfs(2) does not tell of errors of write-back.
static bool syncfs_tells(void)
{
    struct utsname un;
    char *end;
    if (uname(&un) < 0)
        return false;
    unsigned long major = strtoul(un.release, &end, 10);
    return major > 5 || (major == 5 && *end == '.' && strtoul(end + 1, NULL, 10) >= 8);
}

int sys_is_9p(dev_t device)
{
    char wanted[32], found[32], *line = NULL;
    size_t cap = 0;
    bool is = false;
    if (major(device)) // a block device
        return 0;
    FILE *f = fopen("/proc/self/mountinfo", "re");
    if (!f)
        return -errno;
    snprintf(wanted, sizeof(wanted), "0:%u", minor(device));
    while (!is && getline(&line, &cap, f) > 0) // proc(5): id parent device ... - type ...
        is = sscanf(line, "%*s %*s %31s", found) == 1 && !strcmp(found, wanted) && strstr(line, " - 9p ");
    int rc = is || feof(f) ? is : -EIO;
    free(line);
    (void)fclose(f);
    return rc;
}

// By their magic numbers (statfs(2)): file systems whose sync_fs waits for data and names.
bool sys_can_syncfs(struct io *io, io_file f)
{
    static const uint32_t known[] = {0xEF53, 0x58465342, 0x9123683E, 0xF2F52010};
    struct statfs st;
    struct stat file;
    (void)io;
    if (!syncfs_tells() || fstatfs(f, &st) < 0 || fstat(f, &file) < 0)
        return false;
    for (size_t i = 0; i < SL_ARRAY_LEN(known); i++)
        if ((uint32_t)st.f_type == known[i])
            return sys_is_9p(file.st_dev) == 0; // there syncfs(2) does not reach the server's disk
    return false;
}

// ioctl_ficlonerange(2). The range is empty and beyond the file's end, so nothing is cloned.
static bool can_share_blocks(int fd)
{
    struct file_clone_range none = {.src_fd = fd, .src_offset = UINT64_C(1) << 40};
    return ioctl(fd, FICLONERANGE, &none) == 0 || errno != EOPNOTSUPP;
}

int sys_check_in_place(int fd)
{
    struct statfs st;
    if (fstatfs(fd, &st) < 0)
        return -errno;
    uint32_t type = (uint32_t)st.f_type;
    if (type == XFS_SUPER_MAGIC)
        return can_share_blocks(fd) ? IO_MAY_SHARE : 0;
    return type == EXT4_SUPER_MAGIC ? 0 : -EOPNOTSUPP;
}

// 0, or -ENOMEM: a directory is not to pass for something else because it could not be looked at.
static int entry_kind(DIR *d, const struct dirent *e, struct io_dirent *out)
{
    struct stat st;
    errno = 0;
    out->is_dir = e->d_type == DT_DIR;
    out->is_link = e->d_type == DT_LNK;
    if (e->d_type == DT_UNKNOWN && fstatat(dirfd(d), e->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0) {
        out->is_dir = S_ISDIR(st.st_mode);
        out->is_link = S_ISLNK(st.st_mode);
    }
    if (out->is_link)
        out->is_dir = fstatat(dirfd(d), e->d_name, &st, 0) == 0 && S_ISDIR(st.st_mode);
    return errno == ENOMEM ? -ENOMEM : 0;
}

// Updating the access time would wait for the file system's journal, and so for the disk. Only the owner may omit it (open(2)).
static void omit_access_time(DIR *d)
{
    (void)fcntl(dirfd(d), F_SETFL, O_NOATIME);
}

int sys_listdir(struct io *io, const char *path, io_dirent_fn fn, void *arg)
{
    DIR *d = opendir(path);
    if (!d)
        return io_file_error(IO_CALL_NAME, -errno);
    omit_access_time(d);
    int rc = 0;
    while (rc == 0) {
        errno = 0;
        const struct dirent *e = readdir(d);
        if (!e) {
            rc = errno ? io_file_error(IO_CALL_NAME, -errno) : 0;
            break;
        }
        if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0)
            continue;
        struct io_dirent out = {0};
        rc = entry_kind(d, e, &out);
        memcpy(out.name, e->d_name, strnlen(e->d_name, sizeof(out.name) - 1));
        rc = rc ? rc : fn(arg, &out);
    }
    closedir(d);
    return rc;
}

// ---- locks: the id is the descriptor -----------------------------------------------------------------------------

static int lock_try(int fd, bool java_lock)
{
    if (!java_lock)
        return flock(fd, LOCK_EX | LOCK_NB) < 0 ? -errno : 0;
    // What FileChannel.lock() takes: a write lock over the whole file.
    struct flock fl = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = 0, .l_len = 0};
    if (fcntl(fd, F_SETLK, &fl) == 0)
        return 0;
    return errno == EACCES ? -EAGAIN : -errno;
}

int sys_lock_file(struct io *io, const char *path, bool java_lock, uint32_t wait_ms)
{
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0644);
    if (fd < 0)
        return io_file_error(IO_CALL_NAME, -errno);
    uint64_t deadline = io_now_ns(io) + (uint64_t)wait_ms * 1000000u;
    for (;;) {
        int rc = lock_try(fd, java_lock);
        if (rc == 0)
            return fd;
        if ((rc != -EAGAIN && rc != -EINTR) || io_now_ns(io) >= deadline) {
            close(fd);
            return rc;
        }
        const struct timespec nap = {.tv_nsec = 2000000};
        nanosleep(&nap, NULL);
    }
}

void sys_unlock(struct io *io, int lock)
{
    SL_ASSERT(lock >= 0);
    // Explicitly: closing alone would leave the lock to the rings that have it registered.
    if (flock(lock, LOCK_UN) < 0)
        sl_log(SL_WARN, "io", "cannot unlock: %s", strerror(errno));
    close(lock);
}
