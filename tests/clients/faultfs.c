/* A pass-through file system that fails when it is told to: faultfs BACKING MOUNTPOINT [flock | all], in the foreground, as root.
 * The last argument names the locks that it grants to everybody.
 *
 * Rules are written to the file /.faults of the mounted file system, which no listing shows. Each write replaces them all,
 * unless it begins with "+":
 *
 *   OP ERRNO COUNT TEXT [lose | from=POSITION | delay=MS | bytes=POSITION LENGTH]
 *
 * OP is one of OPS below. COUNT operations on paths that contain TEXT fail, all of them when it is negative. `from`: only
 * reads and writes that reach beyond that position. `lose`: an fsync that fails zeros what was written to the file since its last good
 * one, and the next one succeeds: what fsync(2) warns of.
 * `bytes`: bad sectors in the file whose whole path is TEXT. They follow it through renames, and heal when they are written or cut off.
 * `delay`: a write takes that long, and succeeds if ERRNO is 0. Reading /.faults gives "OP HITS" for each rule.
 *
 * Files are opened without O_DIRECT below and nothing is synced there: it is fast, and only for processes that end.
 */
#define FUSE_USE_VERSION 31
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fuse3/fuse.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { PATH_BYTES = 1400, RULES = 256, CONTROL = 1 << 30 };

/* X(name, text) */
#define OPS(X)                                                                                               \
    X(FSYNC, "fsync")                                                                                        \
    X(FSYNCDIR, "fsyncdir")                                                                                  \
    X(READ, "read")                                                                                          \
    X(WRITE, "write")                                                                                        \
    X(FALLOCATE, "fallocate")                                                                                \
    X(OPEN_DIRECT, "open-direct") /* with O_DIRECT */                                                        \
    X(RENAME_DIR, "rename-dir")

enum op {
#define OP_ENUM(name, text) OP_##name,
    OPS(OP_ENUM) OP_COUNT
};
static const char *const op_names[] = {
#define OP_NAME(name, text) text,
    OPS(OP_NAME)};

struct rule {
    enum op op;
    int err, count, hits, delay_ms;
    char text[200];
    bool lose;
    off_t from, upto;
    int file; /* of `bytes`, or 0. It stays open so that no other file gets its inode number. */
    ino_t inode;
};
struct written {
    char path[300];
    off_t at;
    size_t n;
};

static const char *backing;
static struct rule rules[RULES];
static int rules_n;
static struct written *dirty; /* since the last good sync */
static size_t dirty_n, dirty_cap;

#define BELOW(out, path)                                                                                     \
    char out[PATH_BYTES];                                                                                    \
    snprintf(out, sizeof(out), "%s%s", backing, path)

static int result(long rc)
{
    return rc < 0 ? -errno : (int)rc;
}

/* ---- rules ------------------------------------------------------------------------------------------------- */
static bool parse_number(char **line, long long *out)
{
    char *end, *word = strtok_r(NULL, " ", line);
    *out = word ? strtoll(word, &end, 10) : 0;
    return word && end != word && !*end;
}

static bool parse_bytes(char **line, struct rule *r)
{
    BELOW(p, r->text);
    struct stat st;
    long long from, length;
    if (!parse_number(line, &from) || !parse_number(line, &length) || stat(p, &st))
        return false;
    r->from = from;
    r->upto = from + length;
    r->inode = st.st_ino;
    r->file = open(p, O_PATH | O_CLOEXEC);
    return r->file > 0;
}

static bool parse_rule(char *line, struct rule *r)
{
    char *save, *op = strtok_r(line, " ", &save);
    long long err, count, from = -1, delay = 0;
    if (!op || !parse_number(&save, &err) || !parse_number(&save, &count))
        return false;
    const char *text = strtok_r(NULL, " ", &save), *more = strtok_r(NULL, " =", &save);
    bool lose = more && strcmp(more, "lose") == 0, bytes = more && strcmp(more, "bytes") == 0;
    long long *number = !more ? NULL : !strcmp(more, "from") ? &from : !strcmp(more, "delay") ? &delay : NULL;
    if (!text || (more && !lose && !bytes && (!number || !parse_number(&save, number))))
        return false;
    *r = (struct rule){
        .err = (int)err, .count = (int)count, .delay_ms = (int)delay, .lose = lose, .from = from};
    snprintf(r->text, sizeof(r->text), "%s", text);
    while (r->op < OP_COUNT && strcmp(op, op_names[r->op]) != 0)
        r->op++;
    return r->op < OP_COUNT && (!bytes || parse_bytes(&save, r));
}

static int set_rules(const char *text, size_t n)
{
    char *copy = strndup(text, n), *save = NULL;
    bool adds = *copy == '+';
    while (rules_n && !adds)
        if (rules[--rules_n].file)
            close(rules[rules_n].file);
    for (char *line = strtok_r(copy + adds, "\n", &save); line; line = strtok_r(NULL, "\n", &save)) {
        if (rules_n == RULES || !parse_rule(line, &rules[rules_n])) {
            free(copy);
            return -EINVAL;
        }
        rules_n++;
    }
    free(copy);
    return (int)n;
}

static int tell_rules(char *out, size_t cap, off_t at)
{
    char text[RULES * 40] = "";
    size_t n = 0;
    for (int i = 0; i < rules_n; i++)
        n += (size_t)snprintf(text + n, sizeof(text) - n, "%s %d\n", op_names[rules[i].op], rules[i].hits);
    if (at < 0 || (size_t)at >= n)
        return 0;
    n -= (size_t)at;
    n = n < cap ? n : cap;
    memcpy(out, text + at, n);
    return (int)n;
}

/* The rule that makes the operation fail, or NULL. end: behind its last byte. */
static const struct rule *hit(enum op op, const char *path, off_t end)
{
    for (int i = 0; i < rules_n; i++) {
        struct rule *r = &rules[i];
        if (r->file || r->op != op || r->count == 0 || end <= r->from || !strstr(path, r->text))
            continue;
        r->count -= r->count > 0;
        r->hits++;
        return r;
    }
    return NULL;
}

static bool has_bad_bytes(const struct rule *r, const char *path, off_t from, off_t upto)
{
    if (!r->file || r->from >= r->upto || upto <= r->from || from >= r->upto)
        return false;
    BELOW(p, path);
    struct stat st;
    return !stat(p, &st) && st.st_ino == r->inode;
}

static const struct rule *hit_bytes(const char *path, off_t from, off_t upto)
{
    for (struct rule *r = rules; r < rules + rules_n; r++) {
        if (has_bad_bytes(r, path, from, upto)) {
            r->hits++;
            return r;
        }
    }
    return NULL;
}

static void heal(const char *path, off_t from, off_t upto)
{
    for (struct rule *r = rules; r < rules + rules_n; r++) {
        if (!has_bad_bytes(r, path, from, upto))
            continue;
        if (from <= r->from)
            r->from = upto;
        else if (upto >= r->upto)
            r->upto = from;
    }
}

static int fails(enum op op, const char *path)
{
    const struct rule *r = hit(op, path, 0);
    return r ? -r->err : 0;
}

/* ---- what a sync is for -------------------------------------------------------------------------------------- */
static void note(const char *path, off_t at, size_t n)
{
    if (dirty_n == dirty_cap) {
        dirty_cap = dirty_cap ? 2 * dirty_cap : 1024;
        dirty = realloc(dirty, dirty_cap * sizeof(*dirty));
        if (!dirty)
            abort();
    }
    struct written *w = &dirty[dirty_n++];
    snprintf(w->path, sizeof(w->path), "%s", path);
    w->at = at;
    w->n = n;
}

static void zero(int fd, const struct written *w)
{
    void *zeros = calloc(1, w->n);
    if (!zeros || pwrite(fd, zeros, w->n, w->at) < 0)
        abort();
    free(zeros);
}

static void settle(const char *path, int fd, bool lose)
{
    size_t keep = 0;
    for (size_t i = 0; i < dirty_n; i++) {
        if (strcmp(dirty[i].path, path) != 0)
            dirty[keep++] = dirty[i];
        else if (lose)
            zero(fd, &dirty[i]);
    }
    dirty_n = keep;
}

/* ---- operations ---------------------------------------------------------------------------------------------- */
static bool is_control(const char *path)
{
    return strcmp(path, "/.faults") == 0;
}

static int on_getattr(const char *path, struct stat *st, struct fuse_file_info *fi)
{
    BELOW(p, path);
    (void)fi;
    if (!is_control(path))
        return result(lstat(p, st));
    *st = (struct stat){.st_mode = S_IFREG | 0600, .st_nlink = 1};
    return 0;
}

static int open_below(const char *path, int flags, mode_t mode, struct fuse_file_info *fi)
{
    BELOW(p, path);
    const struct rule *r = flags & O_DIRECT ? hit(OP_OPEN_DIRECT, path, 0) : NULL;
    int fd = r ? -1 : open(p, (flags & ~O_DIRECT) | O_CLOEXEC, mode);
    if (fd < 0)
        return r ? -r->err : -errno;
    if (flags & O_TRUNC)
        heal(path, 0, INT64_MAX);
    fi->fh = (uint64_t)fd;
    return 0;
}

static int on_open(const char *path, struct fuse_file_info *fi)
{
    fi->direct_io = is_control(path);
    if (!fi->direct_io)
        return open_below(path, fi->flags & ~(O_CREAT | O_EXCL), 0, fi);
    fi->fh = CONTROL;
    return 0;
}

static int on_create(const char *path, mode_t mode, struct fuse_file_info *fi)
{
    return open_below(path, fi->flags | O_CREAT, mode, fi);
}

static int on_release(const char *path, struct fuse_file_info *fi)
{
    (void)path;
    if (fi->fh != CONTROL)
        close((int)fi->fh);
    return 0;
}

static int on_read(const char *path, char *buf, size_t n, off_t at, struct fuse_file_info *fi)
{
    if (fi->fh == CONTROL)
        return tell_rules(buf, n, at);
    const struct rule *r = hit(OP_READ, path, at + (off_t)n);
    if (!r)
        r = hit_bytes(path, at, at + (off_t)n);
    return r ? -r->err : result(pread((int)fi->fh, buf, n, at));
}

static int on_write(const char *path, const char *buf, size_t n, off_t at, struct fuse_file_info *fi)
{
    if (fi->fh == CONTROL)
        return set_rules(buf, n);
    const struct rule *r = hit(OP_WRITE, path, at + (off_t)n);
    if (r && r->delay_ms)
        usleep((useconds_t)r->delay_ms * 1000);
    if (r && r->err)
        return -r->err;
    int rc = result(pwrite((int)fi->fh, buf, n, at));
    if (rc > 0) {
        note(path, at, (size_t)rc);
        heal(path, at, at + rc);
    }
    return rc;
}

static int on_truncate(const char *path, off_t n, struct fuse_file_info *fi)
{
    BELOW(p, path);
    (void)fi;
    heal(path, n, INT64_MAX);
    return is_control(path) ? 0 : result(truncate(p, n));
}

static int on_fsync(const char *path, int datasync, struct fuse_file_info *fi)
{
    const struct rule *r = hit(OP_FSYNC, path, 0);
    (void)datasync;
    if (!r || r->lose)
        settle(path, (int)fi->fh, r != NULL);
    return r ? -r->err : 0;
}

static int on_fsyncdir(const char *path, int datasync, struct fuse_file_info *fi)
{
    (void)datasync;
    (void)fi;
    return fails(OP_FSYNCDIR, path);
}

static int on_fallocate(const char *path, int mode, off_t at, off_t n, struct fuse_file_info *fi)
{
    int rc = fails(OP_FALLOCATE, path);
    return rc ? rc : result(fallocate((int)fi->fh, mode, at, n));
}

static int on_mkdir(const char *path, mode_t mode)
{
    BELOW(p, path);
    return result(mkdir(p, mode));
}

static int on_unlink(const char *path)
{
    BELOW(p, path);
    return result(unlink(p));
}

static int on_rmdir(const char *path)
{
    BELOW(p, path);
    return result(rmdir(p));
}

static int on_rename(const char *from, const char *to, unsigned flags)
{
    BELOW(p, from);
    BELOW(q, to);
    struct stat st;
    int rc = lstat(p, &st) == 0 && S_ISDIR(st.st_mode) ? fails(OP_RENAME_DIR, from) : 0;
    return rc ? rc : result(renameat2(AT_FDCWD, p, AT_FDCWD, q, flags));
}

static int on_statfs(const char *path, struct statvfs *st)
{
    BELOW(p, path);
    return result(statvfs(p, st));
}

static int on_readdir(const char *path, void *buf, fuse_fill_dir_t fill, off_t at, struct fuse_file_info *fi,
                      enum fuse_readdir_flags flags)
{
    BELOW(p, path);
    (void)at;
    (void)fi;
    (void)flags;
    DIR *d = opendir(p);
    if (!d)
        return -errno;
    for (struct dirent *e; (e = readdir(d));) {
        struct stat st = {.st_ino = e->d_ino, .st_mode = (mode_t)e->d_type << 12};
        if (fill(buf, e->d_name, &st, 0, 0))
            break;
    }
    closedir(d);
    return 0;
}

static int grant_flock(const char *path, struct fuse_file_info *fi, int op)
{
    (void)path;
    (void)fi;
    (void)op;
    return 0;
}

static int grant_lock(const char *path, struct fuse_file_info *fi, int op, struct flock *range)
{
    (void)range;
    return grant_flock(path, fi, op);
}

int main(int argc, char **argv)
{
    struct fuse_operations ops = {
        .getattr = on_getattr,
        .open = on_open,
        .create = on_create,
        .release = on_release,
        .read = on_read,
        .write = on_write,
        .truncate = on_truncate,
        .fsync = on_fsync,
        .fsyncdir = on_fsyncdir,
        .fallocate = on_fallocate,
        .mkdir = on_mkdir,
        .unlink = on_unlink,
        .rmdir = on_rmdir,
        .rename = on_rename,
        .statfs = on_statfs,
        .readdir = on_readdir,
    };
    if (argc != 3 && argc != 4)
        return fprintf(stderr, "usage: faultfs BACKING MOUNTPOINT [flock | all]\n"), 2;
    ops.flock = argc == 4 ? grant_flock : NULL;
    ops.lock = argc == 4 && strcmp(argv[3], "all") == 0 ? grant_lock : NULL;
    backing = argv[1];
    char *args[] = {argv[0], "-f", "-s", argv[2], NULL};
    return fuse_main(4, args, &ops, NULL);
}
