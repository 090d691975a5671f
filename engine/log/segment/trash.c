// Removed segments and deleted directories leave the disk: see trash.h.
#include "engine/log/segment/trash.h"

#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/path_sizes.h"
#include "engine/base/sbuf.h"
#include "engine/io/shortage.h"
#include "engine/io/space.h"
#include "engine/log/format/groups_dir.h"
#include "engine/log/format/removed_file.h"
#include "engine/log/format/reuse_marker.h"
#include "engine/log/format/textfiles.h"
#include "engine/log/journal/journal.h"
#include "engine/log/segment/segment.h"
#include "engine/log/segment/trash_read.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const uint64_t PAUSE_MAX = 100ull * 1000 * 1000;     // between two steps
static const uint64_t LATE_NS = 30ull * 1000 * 1000 * 1000; // behind its time: no pauses any more
static const uint64_t SPACE_SHORT = 1ull << 30;             // bytes

enum { DIRS_PER_SYNC = 16 }; // beside commits

static const char *const SUFFIX[] = {"log", "index", "timeindex", "txnindex", "snapshot"};

struct trash {
    struct list_node node;
    uint64_t due;
    struct segment *of; // whose files these are, while there are readers of it
    int64_t base;       // below 0: all of the directory
    uint64_t number;
    uint64_t file_id;  // of the segment
    uint32_t readable; // bytes that trash_read may take from its file
    struct trash_offer *offer;
    bool accepted;   // the file with its records stays for reuse
    uint32_t waited; // its share of trash_count_waiting
    bool was_kept;   // it has a DELETED_FILE
    bool is_kept, gives_way;
    bool of_groups; // a kept directory with groups' offsets
    int64_t deleted_ms;
    uint64_t bytes, counted; // of a kept directory's segments, and its share of env->kept_bytes
    char dir[];
};

void trash_path(const char *dir, int64_t base, uint64_t number, size_t k, char *out, size_t cap)
{
    snprintf(out, cap, "%s/%020lld.%llu.%s.deleted", dir, (long long)base, (unsigned long long)number,
             SUFFIX[k]);
}

static struct trash *add(struct log_env *env, const char *dir, int64_t base, uint64_t due)
{
    size_t n = strlen(dir) + 1;
    struct trash *t = malloc(sizeof(*t) + n);
    if (!t)
        return NULL;
    *t = (struct trash){.base = base, .due = due};
    memcpy(t->dir, dir, n);
    list_init(&t->node);
    list_push_back(&env->trash, &t->node);
    return t;
}

static uint64_t due_after(const struct log_env *env, int64_t delay_ms)
{
    uint64_t delay = (uint64_t)SL_MAX(SL_MIN(delay_ms, (int64_t)INT32_MAX * 1000), 0);
    return reactor_now(env->r) + delay * 1000 * 1000;
}

static void add_segment(struct segment *s)
{
    const struct log_home *l = s->log;
    struct trash *t = add(l->env, l->dir, s->base_offset, due_after(l->env, l->cfg.file_delete_delay_ms));
    if (!t)
        return;
    t->of = s;
    t->number = s->trash_no;
    t->file_id = s->file_id;
    t->readable = s->finished && !SL_CANARY(REPLACED_NOT_READ) ? s->size : 0;
    s->trash = t;
}

int segment_put_away(struct segment *s, bool with_snapshot)
{
    const struct log_home *l = s->log;
    char from[SL_PATH_BYTES], to[SL_PATH_BYTES];
    int rc = s->users ? segment_try_open(s) : 0;
    if (rc && rc != -ENOENT)
        return rc;
    // Once, for what failed half-way is tried again. A topic of the same name may lie with another shard by the time when they go.
    if (!s->trash_no)
        s->trash_no = ++l->env->trash_no << 16 | (uint16_t)reactor_id(l->env->r);
    rc = 0;
    for (size_t k = 0; k < SL_ARRAY_LEN(SUFFIX) - !with_snapshot && !rc; k++) {
        text_segment_path(from, sizeof(from), l->dir, s->base_offset, SUFFIX[k]);
        trash_path(l->dir, s->base_offset, s->trash_no, k, to, sizeof(to));
        rc = fio_rename(from, to);
        if (io_is_no_space(rc)) // the longer name needs a block, and a full disk skips the delay anyway
            rc = fio_unlink(from, false);
        if (rc == -ENOENT)
            rc = 0;
    }
    if (!rc && s->reuse.marked)
        rc = segment_unmark(s);
    if (!rc)
        add_segment(s);
    if (!rc && l->env->journal)
        journal_erase(l->env->journal, s->sealed ? s->last_generation : UINT64_MAX);
    return rc;
}

void trash_add_dir(struct log_env *env, const char *path)
{
    (void)add(env, path, -1, reactor_now(env->r));
}

static void count_as(struct log_env *env, struct trash *t, uint64_t bytes)
{
    env->kept_bytes += bytes - t->counted;
    t->counted = bytes;
}

static void stop_keeping(struct log_env *env, struct list_node *n)
{
    struct trash *t = list_entry(n, struct trash, node);
    t->due = SL_MIN(t->due, reactor_now(env->r));
    list_remove(n);
    list_push_back(&env->trash, n);
    env->kept_n--;
    t->is_kept = false;
    count_as(env, t, 0);
}

// Groups' offsets have a limit of their own, so that they take no partition's place. NULL: those of this kind are within theirs.
static struct list_node *oldest_beyond_limit(struct log_env *env, bool of_groups)
{
    struct list_node *oldest = NULL;
    uint32_t count = 0;
    if (env->kept_n <= TRASH_KEPT_MAX)
        return NULL;
    list_foreach(n, &env->kept)
    {
        if (list_entry(n, struct trash, node)->of_groups == of_groups && !count++)
            oldest = n;
    }
    return count > TRASH_KEPT_MAX ? oldest : NULL;
}

void trash_keep_dir(struct log_env *env, const char *path, const struct removed_file *note)
{
    struct trash *t = add(env, path, -1, due_after(env, note->delay_ms));
    if (!t)
        return;
    t->was_kept = t->is_kept = true;
    t->of_groups = groups_dir_is(path);
    t->deleted_ms = SL_MAX(note->deleted_ms, INT64_C(1));
    t->bytes = (uint64_t)note->bytes;
    count_as(env, t, t->bytes);
    struct list_node *next = &env->kept; // a start finds them in any order
    while (next->prev != &env->kept && list_entry(next->prev, struct trash, node)->deleted_ms > t->deleted_ms)
        next = next->prev;
    list_remove(&t->node);
    list_insert_before(next, &t->node);
    env->kept_n++;
    struct list_node *oldest = oldest_beyond_limit(env, t->of_groups);
    if (!oldest)
        return;
    SL_LOG_EVERY(10000, SL_WARN, "log",
                 "the files of deleted topics go before their delay is over: more than %d %s wait",
                 TRASH_KEPT_MAX, t->of_groups ? "directories with groups' offsets" : "partitions");
    stop_keeping(env, oldest);
}

void trash_unread(struct trash *t)
{
    t->of = NULL;
}

void trash_offer(struct trash *t, struct trash_offer *o)
{
    t->offer = o;
    o->t = t;
}

void trash_withdraw(struct trash_offer *o)
{
    if (o->t)
        o->t->offer = NULL;
    o->t = NULL;
}

uint64_t trash_count_waiting(struct log_env *env, int64_t bytes)
{
    reactor_count(env->r, METRIC_REUSE_WAITING_BYTES, (uint64_t)bytes);
    return atomic_fetch_add(&env->sched.disk->reuse_bytes, (uint64_t)bytes) + (uint64_t)bytes;
}

void trash_add_waiting(struct log_env *env, const char *dir, int64_t base, uint64_t number, uint32_t bytes)
{
    struct trash *t = add(env, dir, base, reactor_now(env->r));
    if (!t) {
        (void)trash_count_waiting(env, -(int64_t)bytes);
        return;
    }
    t->number = number;
    t->waited = bytes;
}

static void trash_free(struct log_env *env, struct trash *t)
{
    if (t->offer)
        trash_withdraw(t->offer);
    if (t->waited)
        (void)trash_count_waiting(env, -(int64_t)t->waited);
    if (t->of)
        t->of->trash = NULL;
    free(t);
}

void trash_forget(struct log_env *env)
{
    struct list_node *n;
    while ((n = list_pop_front(&env->trash)) || (n = list_pop_front(&env->kept)))
        trash_free(env, list_entry(n, struct trash, node));
    env->kept_bytes = env->kept_n = env->giving_way = 0;
}

uint64_t trash_due(const struct log_env *env)
{
    uint64_t due = UINT64_MAX;
    list_foreach(n, &env->trash)
    {
        due = SL_MIN(due, list_entry(n, struct trash, node)->due);
    }
    list_foreach(n, &env->kept)
    {
        due = SL_MIN(due, list_entry(n, struct trash, node)->due);
    }
    return due;
}

// ---- responses that have begun ------------------------------------------------------------------------------------------

// From the end, since it is most likely a recent one.
static const struct trash *find_readable(const struct log_home *l, uint64_t file_id, uint64_t end)
{
    for (struct list_node *n = l->env->trash.prev; n != &l->env->trash; n = n->prev) {
        const struct trash *t = list_entry(n, struct trash, node);
        if (t->readable && t->file_id == file_id && !strcmp(t->dir, l->dir))
            return end <= t->readable ? t : NULL;
    }
    return NULL;
}

bool trash_has(const struct log_home *l, uint64_t file_id, uint64_t end)
{
    return find_readable(l, file_id, end) != NULL;
}

// Returns the bytes that it has read, or -errno.
static int read_once(struct log_env *env, const char *path, uint8_t *to, uint32_t pos, uint32_t n)
{
    files_open_begin(env);
    io_file f = fio_open(path, IO_RDONLY | IO_DIRECT, 0);
    int rc = f < 0 ? f : fio_read_once(f, to, n, pos);
    if (f >= 0)
        (void)fio_close(f);
    files_open_end(env);
    return rc;
}

int trash_read(const struct log_home *l, uint64_t file_id, uint32_t pos, uint8_t *to, uint32_t n)
{
    char path[SL_PATH_BYTES];
    uint64_t end = (uint64_t)pos + n;
    const struct trash *t = find_readable(l, file_id, end);
    if (!t)
        return -ESTALE;
    trash_path(t->dir, t->base, t->number, 0, path, sizeof(path));
    uint32_t from = SL_ALIGN_DOWN(pos, (uint32_t)IO_BLOCK);
    uint32_t bytes = SL_ALIGN_UP(pos + n, (uint32_t)IO_BLOCK) - from;
    uint8_t *blocks = aligned_alloc(IO_BLOCK, bytes);
    int rc = blocks ? read_once(l->env, path, blocks, from, bytes) : -ENOMEM;
    if (rc == -ENOENT || !trash_has(l, file_id, end)) // its removal has begun meanwhile
        rc = -ESTALE;
    else if (rc >= 0)
        rc = (uint32_t)rc < end - from ? -EBADMSG : 0;
    if (!rc)
        memcpy(to, blocks + (pos - from), n);
    free(blocks);
    return rc;
}

void trash_refuse_reads(const struct log_home *l)
{
    if (SL_CANARY(CUT_KEEPS_OLD_FILES))
        return;
    list_foreach(n, &l->env->trash)
    {
        struct trash *t = list_entry(n, struct trash, node);
        if (t->readable && !strcmp(t->dir, l->dir))
            t->readable = 0;
    }
}

// ---- one file -----------------------------------------------------------------------------------------------------------

// A clean stop leaves what is not begun to its own end (`all`); nothing is touched in a directory that failed (S8).
static bool interrupted(const struct log_env *env, bool all)
{
    return env->failed || (env->stopping && !all);
}

// What is late goes with shorter pauses, and in the end with none: the disk must not fill with it.
static uint64_t pause_after(const struct log_env *env, uint64_t took, uint64_t due)
{
    uint64_t now = reactor_now(env->r), late = now > due ? now - due : 0;
    if (late > LATE_NS)
        return 0;
    return SL_MIN(late > LATE_NS / 3 ? took : 2 * took,
                  PAUSE_MAX); // at best the others have the disk for twice as long
}

// The disk must not fill with what is late. The file system's own writes for a step are not known.
struct io_transfer trash_take_turn(struct log_env *env, uint64_t due)
{
    bool late = env->stopping || reactor_now(env->r) > due + LATE_NS / 3;
    return (late ? iosched_begin : iosched_wait)(&env->sched, IO_DELETION, 0);
}

void trash_end_turn(struct log_env *env, const struct io_transfer *turn, uint64_t due)
{
    iosched_end(&env->sched, turn);
    uint64_t pause = pause_after(env, reactor_now(env->r) - SL_MIN(turn->began, reactor_now(env->r)), due);
    if (pause)
        fiber_sleep(pause);
}

// Cuts it, from `size` on, until one step is left. A clean stop does not wait for the pauses. What remains after an error goes
// with the unlink.
static void cut(struct log_env *env, io_file f, uint64_t size, uint64_t due)
{
    uint64_t at = (size - 1) / env->trash_step * env->trash_step;
    for (; at && !env->stopping && !env->failed; at -= env->trash_step) {
        struct io_transfer t = trash_take_turn(env, due);
        int rc = fio_ftruncate(f, at);
        trash_end_turn(env, &t, due);
        if (rc)
            break;
    }
}

// Its name is durable first: a file that was cut is never found under the name that it had. One with another name elsewhere, as
// a copy by hard links has, keeps its bytes. What keeps it from being cut does not keep it from being unlinked, but for an I/O
// error (S8): 0 or -EIO.
static int cut_file(struct log_env *env, const char *dir, const char *path, uint64_t due)
{
    struct io_stat st;
    if (fio_stat(path, &st) || st.size <= env->trash_step || st.links > 1)
        return 0;
    int rc = fio_sync_dir(dir);
    io_file f = rc ? -1 : fio_open(path, IO_RDWR, 0);
    if (f < 0)
        return rc == -EIO ? rc : 0;
    cut(env, f, st.size, due);
    (void)fio_close(f);
    return 0;
}

static int remove_file(struct log_env *env, const char *dir, const char *path, bool in_steps, uint64_t due)
{
    int rc = in_steps && !env->stopping ? cut_file(env, dir, path, due) : 0;
    return rc ? rc : fio_unlink(path, false);
}

int trash_remove_file(struct log_env *env, const char *dir, const char *path)
{
    return remove_file(env, dir, path, true, reactor_now(env->r));
}

// ---- a segment's files, a directory ---------------------------------------------------------------------------------------

static int remove_segment(struct log_env *env, struct trash *t, bool all)
{
    char path[SL_PATH_BYTES];
    struct trash_offer *offer = t->offer;
    int rc = 0;
    if (offer) {
        trash_withdraw(offer);
        t->accepted = offer->accept(offer, !t->of);
    }
    for (size_t k = t->accepted; k < SL_ARRAY_LEN(SUFFIX); k++) {
        if (interrupted(env, all))
            return -ECANCELED;
        trash_path(t->dir, t->base, t->number, k, path, sizeof(path));
        int e = remove_file(env, t->dir, path, k == 0 && !t->of, t->due);
        if (e && e != -ENOENT && !rc)
            rc = e;
    }
    return rc;
}

static bool may_be_long(const char *name)
{
    return strstr(name, ".log") || strstr(name, ".cleaned") || strstr(name, ".swap");
}

// The markers of reused files, or all else.
static int remove_names(struct log_env *env, const struct trash *t, const struct sbuf *names, bool markers,
                        bool all)
{
    char path[SL_PATH_BYTES];
    int rc = 0;
    for (size_t at = 0; at < names->len && (!rc || rc == -ENOENT); at += strlen(names->data + at) + 1) {
        const char *name = names->data + at;
        int64_t base = reuse_marker_base(name);
        if ((base >= 0) != markers)
            continue;
        snprintf(path, sizeof(path), "%s/%s", t->dir, name);
        rc = interrupted(env, all) ? -ECANCELED
             : markers             ? segment_remove_marker(t->dir, base)
                                   : remove_file(env, t->dir, path, may_be_long(name), t->due);
    }
    return rc == -ENOENT ? 0 : rc;
}

static int remove_dir(struct log_env *env, const struct trash *t, bool all)
{
    struct sbuf names;
    char path[SL_PATH_BYTES];
    sbuf_init(&names);
    // First, so that the next start does not keep half of it.
    snprintf(path, sizeof(path), "%s/" DELETED_FILE, t->dir);
    int rc = t->was_kept ? fio_unlink(path, false) : 0;
    if (rc != -EIO)
        rc = fio_names(t->dir, NULL, NULL, &names);
    rc = rc ? rc : remove_names(env, t, &names, false, all);
    rc = rc ? rc : remove_names(env, t, &names, true, all); // no file outlasts its marker (S19)
    sbuf_free(&names);
    rc = rc && rc != -ENOENT ? rc : fio_unlink(t->dir, true);
    if (rc == -ENOTDIR) // a link to it: what it leads to stays, empty
        rc = fio_unlink(t->dir, false);
    if (rc && rc != -ENOENT && rc != -ECANCELED)
        sl_log(SL_WARN, "log", "%s was deleted and cannot be removed: %s", t->dir, strerror(-rc));
    return rc == -ENOENT ? 0 : rc;
}

static bool is_deleted(void *arg, const struct io_dirent *e)
{
    static const char end[] = "-delete";
    size_t n = strlen(e->name), k = sizeof(end) - 1;
    return n > k && !strcmp(e->name + n - k, end) && strchr(e->name, '.');
}

static void add_left_dir(struct log_env *env, const char *dir)
{
    char path[SL_PATH_BYTES];
    uint8_t *text = NULL;
    size_t n = 0;
    struct removed_file f;
    snprintf(path, sizeof(path), "%s/" DELETED_FILE, dir);
    if (!fio_read_file(path, REMOVED_FILE_MAX, &text, &n) && !removed_file_parse((const char *)text, n, &f))
        trash_keep_dir(env, dir, &f);
    else
        trash_add_dir(env, dir);
    free(text);
}

int trash_add_left(struct log_env *env, const char *dir)
{
    struct sbuf names;
    char path[SL_DIR_BYTES];
    sbuf_init(&names);
    int rc = fio_names(dir, is_deleted, NULL, &names);
    for (size_t at = 0; at < names.len && !rc; at += strlen(names.data + at) + 1) {
        snprintf(path, sizeof(path), "%s/%s", dir, names.data + at);
        add_left_dir(env, path);
    }
    sbuf_free(&names);
    return rc;
}

// Where space is short, all that a start can have is for recovery.
static bool space_is_short(const char *dir)
{
    uint64_t total, usable;
    return io_space(dir, &total, &usable) == 0 && usable < SPACE_SHORT;
}

// Whether trash_path gives that name to a segment's records. `path` has it then.
static bool parse_name(const char *dir, const char *name, long long *base, unsigned long long *number,
                       char path[SL_PATH_BYTES])
{
    int end = 0;
    if (sscanf(name, "%20lld.%20llu.log.deleted%n", base, number, &end) != 2 || name[end] || *base < 0)
        return false;
    trash_path(dir, *base, *number, 0, path, SL_PATH_BYTES);
    return !strcmp(path + strlen(dir) + 1, name);
}

void trash_add_named(struct log_env *env, const char *dir, const char *name)
{
    char path[SL_PATH_BYTES];
    long long base = -1;
    unsigned long long number = 0;
    if (parse_name(dir, name, &base, &number, path))
        trash_add_waiting(env, dir, base, number, 0);
}

// The numbers that this life gives are other ones: a removed segment takes nobody's name.
bool trash_add_left_file(struct log_env *env, const char *dir, const char *name)
{
    struct io_stat st;
    char path[SL_PATH_BYTES];
    long long base = -1;
    unsigned long long number = 0;
    if (!parse_name(dir, name, &base, &number, path) || fio_stat(path, &st) || st.size <= env->trash_step ||
        space_is_short(dir))
        return false;
    struct trash *t = add(env, dir, base, UINT64_MAX);
    if (!t)
        return false;
    t->number = number;
    env->trash_no = SL_MAX(env->trash_no, number >> 16);
    return true;
}

void trash_begin(struct log_env *env)
{
    list_foreach(x, &env->trash)
    {
        struct trash *t = list_entry(x, struct trash, node);
        t->due = SL_MIN(t->due, reactor_now(env->r));
    }
}

int64_t trash_kept_since_ms(const struct log_env *env)
{
    return env->kept_n ? list_entry(env->kept.next, struct trash, node)->deleted_ms : 0;
}

uint32_t trash_give_way(struct log_env *env, uint64_t bytes, int64_t until_ms)
{
    uint32_t n = 0;
    for (; bytes && env->kept_n && trash_kept_since_ms(env) <= until_ms; n++) {
        struct trash *t = list_entry(env->kept.next, struct trash, node);
        bytes -= SL_MIN(bytes, t->counted);
        t->gives_way = true;
        stop_keeping(env, &t->node);
    }
    env->giving_way += n;
    return n;
}

void trash_recount(struct log_env *env)
{
    for (struct list_node *n = env->kept.next; n != &env->kept; n = n->next) {
        struct trash *t = list_entry(n, struct trash, node);
        struct io_stat st;
        if (interrupted(env, false) || env->giving_way)
            return;
        bool absent = fio_stat(t->dir, &st) == -ENOENT;
        if (!t->is_kept) // it has left the list meanwhile
            return;
        count_as(env, t, absent ? 0 : t->bytes);
    }
}

static struct trash *next_due(struct log_env *env, bool all)
{
    list_foreach(x, &env->trash)
    {
        struct trash *t = list_entry(x, struct trash, node);
        if (all || t->due <= reactor_now(env->r))
            return t;
    }
    return NULL;
}

// The file system writes all removals since the last sync in one piece, which commits would queue behind.
static int sync_beside_commits(struct log_env *env, const struct trash *t)
{
    if (interrupted(env, false) || !disk_has_commits(env->sched.disk, reactor_now(env->r)))
        return 0;
    struct io_transfer turn = trash_take_turn(env, t->due);
    int rc = env->failed ? 0 : fio_sync_parent(t->dir);
    iosched_end(&env->sched, &turn);
    return rc;
}

// A name that cannot be unlinked now goes at the next start.
int trash_empty(struct log_env *env, bool all)
{
    char last_dir[SL_DIR_BYTES] = "";
    struct trash *t;
    uint32_t dirs = 0;
    int rc = 0;
    list_foreach_safe(n, &env->kept)
    {
        if (list_entry(n, struct trash, node)->due <= reactor_now(env->r))
            stop_keeping(env, n);
    }
    while (!interrupted(env, all) && (t = next_due(env, all))) {
        list_remove(&t->node);
        int e = t->base < 0 ? remove_dir(env, t, all) : remove_segment(env, t, all);
        if (e == -ECANCELED) { // for the stop to end, or for the next start
            list_push_front(&env->trash, &t->node);
            break;
        }
        if (t->base < 0)
            snprintf(last_dir, sizeof(last_dir), "%s", t->dir);
        if (!e && t->base < 0 && ++dirs % DIRS_PER_SYNC == 0)
            e = sync_beside_commits(env, t);
        rc = rc == -EIO || !e ? rc : e;
        env->giving_way -= t->gives_way;
        trash_free(env, t);
    }
    if (*last_dir && !env->failed) {
        int e =
            fio_sync_parent(last_dir); // directories that come back in a crash are found by the next start
        rc = rc == -EIO || !e ? rc : e;
    }
    return rc;
}
