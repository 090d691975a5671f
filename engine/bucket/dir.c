// In the directory store an object is the file ROOT/KEY. Several brokers may share it, also over NFS.
//
// A put writes a file named "~" and 32 random hex digits into the object's folder, which keeps that folder from being removed. It syncs
// the file and all folders above, renames it, and syncs the folder. So if an object is visible, only its own folder may be unsynced, and
// a listing syncs that. The root is opened anew for each request, since it may be mounted or unmounted meanwhile.
#include "engine/base/sort.h"
#include "engine/base/vec.h"
#include "engine/bucket/bucket_private.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    STALL_MS = 30000,
    READ_BYTES = 512 << 10,
    READ_ALIGN = 4096,
    DIRTY_BYTES = 8 << 20, // of a put: more would reach the disk at once, and delay commits there
    PAGE_ENTRIES = 10000,
    TEMPORARY_LEN = 33,
    TEMPORARY_SECONDS = 24 * 3600,
    CREATE_ATTEMPTS = 100,
    OPEN_FOLDER = O_RDONLY | O_DIRECTORY | O_CLOEXEC,
};

struct dir {
    bool embedded, read_only;
    char root[];
};

struct request {
    const struct dir *dir;
    struct job *job;
    int root;
};

// For a system call that has just failed.
static int failed(const struct request *q, const char *what, const char *path)
{
    int e = errno;
    bool refused = e == EACCES || e == EPERM || e == EROFS;
    return bucket_fail(&q->job->why, refused ? -EACCES : -EIO, "%s: cannot %s %s/%s", strerror(e), what,
                       q->dir->root, path);
}

static bool is_absent(int e)
{
    return e == ENOENT || e == ENOTDIR;
}

// Some file systems have no sync for folders, or none while they are read-only.
static int sync_open_folder(int fd)
{
    return fsync(fd) && errno != EINVAL && errno != EROFS ? -1 : 0;
}

static int sync_folder(int at, const char *path)
{
    int fd = openat(at, *path ? path : ".", OPEN_FOLDER);
    int rc = fd < 0 ? -1 : sync_open_folder(fd), e = errno;
    if (fd >= 0)
        close(fd);
    errno = e;
    return rc;
}

// Makes a path that of its folder; "" is the root. False: it was the root.
static bool go_up(char *path)
{
    char *slash = strrchr(path, '/');
    bool could = *path;
    *(slash ? slash : path) = 0;
    return could;
}

// ---- get ----------------------------------------------------------------------------------------------------------------
// Past the page cache where the file system can: the broker keeps what it needs, and the copy would be most of the work.
static ssize_t read_blocks(int fd, void *buffer, size_t n, uint64_t at)
{
    ssize_t got = pread(fd, buffer, n, (off_t)at);
    return got < 0 && errno == EINVAL && !fcntl(fd, F_SETFL, 0) ? pread(fd, buffer, n, (off_t)at) : got;
}

static int get(const struct request *q, void **buffer)
{
    struct job *j = q->job;
    if (!*buffer && !(*buffer = aligned_alloc(READ_ALIGN, READ_BYTES)))
        return bucket_fail(&j->why, -EIO, "out of memory");
    int fd = openat(q->root, j->key, O_RDONLY | O_CLOEXEC), rc = 0;
    if (fd < 0)
        return is_absent(errno) ? -ENOENT : failed(q, "open", j->key);
    (void)fcntl(fd, F_SETFL, O_DIRECT);
    for (uint64_t at = 0, n = 0; !rc && at < j->bytes; at += n) {
        uint64_t skip = (j->pos + at) % READ_ALIGN, left = j->bytes - at;
        uint64_t want = SL_MIN(SL_ALIGN_UP(skip + left, (uint64_t)READ_ALIGN), (uint64_t)READ_BYTES);
        ssize_t got = read_blocks(fd, *buffer, want, j->pos + at - skip);
        n = got > (ssize_t)skip ? SL_MIN((uint64_t)got - skip, left) : 0;
        if (got < 0)
            rc = errno == EISDIR ? -ENOENT : failed(q, "read", j->key);
        else if (!n)
            rc = bucket_fail(&j->why, -ERANGE, "the object is shorter than %" PRIu64 " bytes: %s/%s",
                             j->pos + j->bytes, q->dir->root, j->key);
        else if (!job_deliver(j, at, (uint8_t *)*buffer + skip, n))
            rc = -ECANCELED;
    }
    close(fd);
    return rc;
}

// ---- delete -------------------------------------------------------------------------------------------------------------
// Removes the folders above `key` that are empty, and leaves the first that stays in `folder`.
static void prune(const struct request *q, const char *key, char folder[BUCKET_KEY_MAX])
{
    snprintf(folder, BUCKET_KEY_MAX, "%s", key);
    while (go_up(folder) && *folder && (!unlinkat(q->root, folder, AT_REMOVEDIR) || errno == ENOENT)) {
    }
}

static int delete_object(const struct request *q)
{
    const char *key = q->job->key;
    char folder[BUCKET_KEY_MAX];
    if (unlinkat(q->root, key, 0) && !is_absent(errno) && errno != EISDIR)
        return failed(q, "delete", key);
    prune(q, key, folder);
    return sync_folder(q->root, folder) && !is_absent(errno) ? failed(q, "sync", folder) : 0;
}

// ---- put ----------------------------------------------------------------------------------------------------------------
static int make_folders(int root, char *path)
{
    for (char *slash = path; (slash = strchr(slash, '/')); slash++) {
        *slash = 0;
        int rc = mkdirat(root, path, 0777);
        *slash = '/';
        if (rc && errno != EEXIST)
            return -1;
    }
    return 0;
}

// Returns the descriptor. A delete may remove the folders at any time until the file is in them.
static int create_temporary(const struct request *q, const char *folder, char *path, size_t cap)
{
    uint64_t id[2];
    if (getrandom(id, sizeof(id), 0) != sizeof(id))
        return failed(q, "name a file in", folder);
    snprintf(path, cap, "%s%s~%016" PRIx64 "%016" PRIx64, folder, *folder ? "/" : "", id[0], id[1]);
    for (int i = 0; i < CREATE_ATTEMPTS; i++) {
        int fd = openat(q->root, path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
        if (fd >= 0)
            return fd;
        if (errno != ENOENT || (make_folders(q->root, path) && errno != ENOENT))
            return failed(q, "create a file in", folder);
    }
    errno = ENOENT;
    return failed(q, "create a file in", folder);
}

static int write_piece(int fd, const uint8_t *piece, size_t n, uint64_t at)
{
    for (size_t done = 0; done < n;) {
        ssize_t wrote = write(fd, piece + done, n - done);
        if (wrote < 0)
            return -1;
        done += (size_t)wrote;
    }
    (void)sync_file_range(fd, (off_t)at, (off_t)n, SYNC_FILE_RANGE_WRITE);
    if (at < DIRTY_BYTES)
        return 0;
    // A write error that this reports is not reported again by fsync.
    off_t old = (off_t)(at - DIRTY_BYTES);
    if (sync_file_range(fd, old, PIECE_BYTES, SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER) &&
        errno != ENOSYS && errno != EINVAL && errno != EOPNOTSUPP)
        return -1;
    (void)posix_fadvise(fd, old, PIECE_BYTES, POSIX_FADV_DONTNEED);
    return 0;
}

static int write_content(const struct request *q, int fd)
{
    struct job *j = q->job;
    struct bucket_md5 *sum = bucket_md5_begin();
    uint8_t md5[BUCKET_MD5_SIZE];
    size_t n = 0;
    int rc = 0;
    if (!sum)
        return bucket_fail(&j->why, -EIO, "out of memory");
    for (uint64_t at = 0; !rc && at < j->bytes; at += n) {
        const uint8_t *piece = job_next_piece(j, &n);
        if (!piece)
            rc = -ECANCELED;
        else if (write_piece(fd, piece, n, at))
            rc = failed(q, "write", j->key);
        else
            bucket_md5_update(sum, piece, n);
    }
    bucket_md5_end(sum, md5);
    if (!rc && memcmp(md5, j->md5, sizeof(md5)) != 0)
        rc = bucket_fail(&j->why, -EIO, "the content does not have the announced MD5: %s", j->key);
    return !rc && fsync(fd) ? failed(q, "sync", j->key) : rc;
}

static int put(const struct request *q)
{
    struct job *j = q->job;
    char folder[BUCKET_KEY_MAX], above[BUCKET_KEY_MAX], temporary[BUCKET_KEY_MAX + TEMPORARY_LEN + 1];
    memcpy(folder, j->key, sizeof(folder));
    go_up(folder);
    int fd = create_temporary(q, folder, temporary, sizeof(temporary));
    if (fd < 0)
        return fd;
    int rc = write_content(q, fd);
    if (close(fd) && !rc)
        rc = failed(q, "write", j->key);
    // Also folders that were there: whoever made them may not have synced yet.
    for (memcpy(above, folder, sizeof(above)); !rc && go_up(above); job_progress(j))
        rc = sync_folder(q->root, above) ? failed(q, "sync", above) : 0;
    if (!rc && j->abandoned)
        rc = -ECANCELED;
    if (!rc && renameat(q->root, temporary, q->root, j->key))
        rc = failed(q, "rename a file to", j->key);
    if (rc) {
        (void)unlinkat(q->root, temporary, 0);
        prune(q, j->key, above);
        return rc;
    }
    return sync_folder(q->root, folder) && errno != ENOENT ? failed(q, "sync", folder) : 0;
}

// ---- list ---------------------------------------------------------------------------------------------------------------
// The entries of a folder. Those of folders end in a slash, which makes their order that of the keys below them.
struct names {
    char **v;
    size_t n, cap;
    bool has_files, cleaned;
};

struct walk {
    const struct request *q;
    size_t prefix_len;
    char path[BUCKET_KEY_MAX + NAME_MAX + 2]; // the prefix, and then a name as the caller sees it
};

static bool remove_if_stale(const struct walk *w, int folder, const char *name)
{
    struct stat st;
    return !w->q->dir->read_only && strlen(name) == TEMPORARY_LEN && !fstatat(folder, name, &st, 0) &&
           st.st_mtime < time(NULL) - TEMPORARY_SECONDS && !unlinkat(folder, name, 0);
}

// Adds the entry if it is or may hold a key behind `after`. `len` is that of the folder's path.
static int consider(struct walk *w, size_t len, int folder, const struct dirent *e, struct names *names)
{
    const char *after = w->q->job->after, *name = w->path + w->prefix_len;
    size_t n = strlen(e->d_name);
    bool is_folder = e->d_type == DT_DIR;
    struct stat st;
    if (e->d_name[0] == '~')
        names->cleaned |= remove_if_stale(w, folder, e->d_name);
    if (!bucket_key_ok(e->d_name, n) || len + n >= BUCKET_KEY_MAX)
        return 0;
    if (e->d_type == DT_UNKNOWN || e->d_type == DT_LNK) {
        if (fstatat(folder, e->d_name, &st, 0))
            return errno == ENOENT ? 0 : -1;
        is_folder = S_ISDIR(st.st_mode);
    }
    snprintf(w->path + len, sizeof(w->path) - len, "%s%s", e->d_name, is_folder ? "/" : "");
    if (is_folder ? strncmp(name, after, strlen(name)) < 0 : strcmp(name, after) <= 0)
        return 0;
    if (!VEC_ROOM(names->v, names->n, names->cap) || !(names->v[names->n] = strdup(w->path + len)))
        return -1;
    names->n++;
    names->has_files |= !is_folder;
    return 0;
}

static int read_names(struct walk *w, size_t len, DIR *d, struct names *names)
{
    const struct dirent *e;
    int rc = 0;
    while (!rc && (errno = 0, e = readdir(d))) {
        job_progress(w->q->job);
        rc = consider(w, len, dirfd(d), e, names);
    }
    w->path[len] = 0;
    if (rc || (errno && errno != ENOENT))
        return failed(w->q, "list", w->path);
    if (names->has_files && sync_open_folder(dirfd(d)))
        return failed(w->q, "sync", w->path);
    if (names->n)
        qsort(names->v, names->n, sizeof(*names->v), sl_compare_text);
    return 0;
}

static int add_file(struct walk *w, int folder, const char *name)
{
    struct job *j = w->q->job;
    struct stat st;
    job_progress(j);
    if (fstatat(folder, name, &st, 0))
        return errno == ENOENT ? 0 : failed(w->q, "look at", w->path);
    if (S_ISREG(st.st_mode))
        page_add(&j->page, w->path + w->prefix_len, (uint64_t)st.st_size);
    if (j->page.count == PAGE_ENTRIES)
        sbuf_puts(&j->page.next, "more");
    return 0;
}

// Lists the folder w->path until the page is full.
static int walk_folder(struct walk *w) // NOLINT(misc-no-recursion): as deep as a key, which is short
{
    const struct request *q = w->q;
    size_t len = strlen(w->path);
    struct names names = {0};
    char stays[BUCKET_KEY_MAX];
    int fd = openat(q->root, len ? w->path : ".", OPEN_FOLDER);
    DIR *d = fd < 0 ? NULL : fdopendir(fd);
    int rc = d ? read_names(w, len, d, &names) : is_absent(errno) ? 0 : failed(q, "list", w->path);
    if (names.cleaned)
        prune(q, w->path, stays);
    for (size_t i = 0; i < names.n; i++) {
        if (!rc && q->job->abandoned)
            rc = -ECANCELED;
        if (!rc && q->job->page.count < PAGE_ENTRIES) {
            snprintf(w->path + len, sizeof(w->path) - len, "%s", names.v[i]);
            rc = strchr(names.v[i], '/') ? walk_folder(w) : add_file(w, fd, names.v[i]);
        }
        free(names.v[i]);
    }
    free(names.v);
    if (d)
        closedir(d);
    else if (fd >= 0)
        close(fd);
    return rc;
}

static int list(const struct request *q)
{
    struct walk w = {q, strlen(q->job->key)};
    memcpy(w.path, q->job->key, sizeof(q->job->key));
    return walk_folder(&w);
}

// ---- the driver ---------------------------------------------------------------------------------------------------------
// The embedded root is two levels below a log directory, which is never created here.
static int make_root(const char *root)
{
    char parent[PATH_MAX], path[PATH_MAX + 8];
    snprintf(parent, sizeof(parent), "%s", root);
    go_up(parent);
    if ((*parent && mkdir(parent, 0777) && errno != EEXIST) || (mkdir(root, 0777) && errno != EEXIST))
        return -1;
    snprintf(path, sizeof(path), "%s/../..", root);
    return sync_folder(AT_FDCWD, parent) || (sync_folder(AT_FDCWD, path) && errno != EACCES) ? -1 : 0;
}

static int open_root(struct request *q)
{
    const struct dir *d = q->dir;
    if (d->embedded && q->job->kind == JOB_PUT && make_root(d->root))
        return failed(q, "create", "");
    q->root = open(d->root, OPEN_FOLDER);
    if (q->root >= 0 || (d->embedded && errno == ENOENT && q->job->kind != JOB_PUT))
        return 0;
    if (!is_absent(errno))
        return failed(q, "open", "");
    return bucket_fail(&q->job->why, -EACCES,
                       "the directory %s does not exist: mount or create it, or correct sluice.tier.url",
                       d->root);
}

static int dir_run(void *store, void **local, struct job *j)
{
    struct request q = {store, j, -1};
    int rc = open_root(&q);
    if (rc)
        return rc;
    if (q.root < 0)
        rc = j->kind == JOB_GET ? -ENOENT : 0;
    else if (j->kind == JOB_GET)
        rc = get(&q, local);
    else if (j->kind == JOB_PUT)
        rc = put(&q);
    else
        rc = j->kind == JOB_LIST ? list(&q) : delete_object(&q);
    if (q.root >= 0)
        close(q.root);
    return rc == -ENOENT ? bucket_fail(&j->why, rc, "no such object: %s/%s", q.dir->root, j->key) : rc;
}

int dir_open(const char *root, bool embedded, bool read_only, struct store *out)
{
    static const struct driver driver = {dir_run, free, free};
    size_t n = strlen(root);
    while (n > 1 && root[n - 1] == '/')
        n--;
    struct dir *d = calloc(1, sizeof(*d) + n + 1);
    if (!d)
        return -ENOMEM;
    d->embedded = embedded;
    d->read_only = read_only;
    snprintf(d->root, n + 1, "%s", root);
    *out = (struct store){&driver, d, STALL_MS};
    return 0;
}
