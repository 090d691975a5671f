// Copies a log into a -future directory in another log directory, while the log serves clients. This is the first half of a move
// (move.h).
//
// Each *round* (log_move_copy) compares the log with a table of what was copied, file by file:
// 1. A segment's new durable bytes are appended to its copy, at the throttled rate, and synced. The bytes of one file id never change
//    (S13), and a segment with a new id is copied anew. So retention, compaction and truncation need not know of the move.
// 2. Indexes, snapshots and other small files are copied whole if they have changed. Those that are still being written wait for the last
//    round, which runs during the *switch*, while the log is frozen and appends wait.
// 3. Files that the log no longer has are removed from the copy.
//
// A failed write to the target, a target without space, or an unreadable segment makes the move *hopeless*, and the caller gives it up.
// An unreadable small file is rebuilt first. A batch with a bad CRC is copied as it is, and its segment is reported for repair.
#include "engine/log/move_private.h"

#include "engine/log/check.h"
#include "engine/base/file_names.h"
#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/base/table.h"
#include "engine/io/space.h"
#include "engine/log/journal/bulk.h"
#include "engine/log/segment/aside.h"
#include "engine/log/old_end.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    NAME_BYTES = 40,
    CHUNK = 1 << 20,          // bytes of a segment that are copied at once, at most
    SMALL_MAX = 1 << 30,      // bytes of a file that is copied whole, at most
    SETTLED_MS = 50,          // a file that is younger may be written again within the same time stamp
    SETTLED_COARSE_MS = 2000, // where time stamps are whole seconds
};
// Bytes that must stay free for the partitions that are in the target already; a twentieth of the disk if that is less.
static const uint64_t SPACE_LEFT = UINT64_C(64) << 20;
static const char FUTURE_END[] = "-future";

// One file of the copy.
struct copied_file {
    struct batch_check check; // validates a segment's bytes as they are copied
    bool damaged;             // that check has failed
    UT_hash_handle hh;
    char name[NAME_BYTES];
    uint32_t round;      // the last round in which the log had this file
    bool exists;         // the copy has the file as the fields below describe it; else it is copied anew
    uint64_t id;         // the original's file id if it is a segment, or else its inode
    uint64_t bytes;      // how many are copied
    int64_t modified_ms; // the original's modification time; not for segments
};

// ---- names --------------------------------------------------------------------------------------------------------------------
void log_future_path(const char *dir, const char *topic, const struct sl_uuid *topic_id, int32_t partition,
                     char out[SL_PATH_BYTES])
{
    char id[SL_UUID_TEXT_LEN + 1], tail[64];
    sl_uuid_to_text(topic_id, id);
    int n = snprintf(tail, sizeof(tail), "-%d.%s%s", partition, id, FUTURE_END);
    snprintf(out, SL_PATH_BYTES, "%s/%.*s%s", dir, SL_NAME_MAX - n, topic, tail);
}

bool log_future_parse(const char *name, struct sl_uuid *topic_id, int32_t *partition)
{
    const char *dot = strrchr(name, '.'), *digits = dot;
    if (!dot || strlen(dot) != SL_UUID_TEXT_LEN + sizeof(FUTURE_END) ||
        strcmp(dot + 1 + SL_UUID_TEXT_LEN, FUTURE_END) != 0)
        return false;
    while (digits > name && digits[-1] >= '0' && digits[-1] <= '9')
        digits--;
    if (digits == dot || dot - digits > 9 || digits == name || digits[-1] != '-')
        return false;
    *partition = (int32_t)strtol(digits, NULL, 10);
    return sl_uuid_from_text(dot + 1, SL_UUID_TEXT_LEN, topic_id) == 0;
}

// The new name has a random id, because an earlier copy of the partition may still be waiting for its removal.
int log_discard_copy(struct log_env *env, const char *path)
{
    char gone[SL_PATH_BYTES], unique[SL_UUID_TEXT_LEN + 1];
    struct sl_uuid id;
    int32_t partition = 0;
    const char *name = strrchr(path, '/') + 1;
    const char *end = log_future_parse(name, &id, &partition) ? strrchr(name, '.') : name + strlen(name);
    const char *dash = memrchr(name, '-', (size_t)(end - name));
    io_random(reactor_io(fiber_reactor(fiber_current())), id.b, sizeof(id.b));
    sl_uuid_to_text(&id, unique);
    snprintf(gone, sizeof(gone), "%.*s%.*s.%s-delete", (int)(name - path + SL_MIN(dash - name, 200)), path,
             (int)(end - dash), dash, unique);
    int rc = aside_delete(path, gone);
    if (rc)
        return rc == -ENOENT ? 0 : rc;
    rc = fio_sync_parent(gone);
    if (!rc && env)
        trash_add_dir(env, gone);
    return rc;
}

// ---- begin and end ------------------------------------------------------------------------------------------------------------
int move_wrote(struct log_env *env, int rc)
{
    if (rc == -EIO && !env->failed)
        env->direct.failed(env->direct.ctx, rc);
    return rc ? rc : env->failed;
}

int move_wrote_target(struct log_move *m, int rc)
{
    rc = move_wrote(m->to, rc);
    m->hopeless |= rc != 0;
    return rc;
}

struct log_move *log_move_new(struct log *l, struct log_env *to, const char *to_dir,
                              const struct log_move_pace *pace)
{
    char path[SL_PATH_BYTES];
    struct log_move *m = must_calloc(1, sizeof(*m));
    log_future_path(to_dir, l->topic, &l->topic_id, l->partition, path);
    *m = (struct log_move){
        .l = l, .from = l->env, .to = to, .to_dir = to_dir, .pace = *pace, .future = must_have(strdup(path))};
    return m;
}

void log_move_free(struct log_move *m)
{
    struct copied_file *f = m->files;
    HASH_CLEAR(hh, m->files);
    while (f) {
        struct copied_file *next = f->hh.next;
        free(f);
        f = next;
    }
    free(m->buf);
    free(m->future);
    free(m->old_dir);
    free(m);
}

bool log_move_is_hopeless(const struct log_move *m)
{
    return m->hopeless;
}

int log_move_begin(struct log_move *m)
{
    int rc = m->to->failed ? m->to->failed : fio_mkdir(m->future, 0755);
    return move_wrote_target(m, rc && rc != -EEXIST ? rc : fio_sync_dir(m->to_dir));
}

int log_move_discard(struct log_move *m)
{
    return move_wrote(m->to, m->to->failed ? 0 : log_discard_copy(m->to, m->future));
}

// ---- what was copied ----------------------------------------------------------------------------------------------------------
static struct copied_file *file_find(const struct log_move *m, const char *name)
{
    struct copied_file *f = NULL;
    HASH_FIND_STR(m->files, name, f);
    return f;
}

static struct copied_file *file_get(struct log_move *m, const char *name)
{
    struct copied_file *f = file_find(m, name);
    if (!f) {
        f = must_calloc(1, sizeof(*f));
        snprintf(f->name, sizeof(f->name), "%s", name);
        HASH_ADD_STR(m->files, name, f);
    }
    f->round = m->round;
    return f;
}

static void segment_name(int64_t base, char out[NAME_BYTES])
{
    snprintf(out, NAME_BYTES, "%020lld.log", (long long)base);
}

uint64_t log_move_copied(const struct log_move *m)
{
    char name[NAME_BYTES];
    uint64_t bytes = 0;
    for (uint32_t i = 0; m->files && i < m->l->segments_n; i++) {
        segment_name(m->l->segments[i]->base_offset, name);
        const struct copied_file *f = file_find(m, name);
        bytes += f && f->id == m->l->segments[i]->file_id ? f->bytes : 0;
    }
    return bytes;
}

// Waits until the throttle allows `bytes`. Returns -ECANCELED if the owner ends the round.
static int pay(const struct log_move *m, uint32_t bytes)
{
    return m->pace.pay(m->pace.arg, bytes) ? 0 : -ECANCELED;
}

// Waits for a turn at the disk of `env`. During the switch it does not wait, because appends are waiting for the log.
static struct io_transfer take_turn(const struct log_move *m, struct log_env *env, uint32_t bytes)
{
    return (move_is_switching(m) ? iosched_begin : iosched_wait)(&env->sched, IO_MOVE, bytes);
}

// ---- segments -----------------------------------------------------------------------------------------------------------------
// Validates the next copied bytes. Damage does not stop the copy: a repair replaces the segment in whichever directory it is by then.
static void check_chunk(struct copied_file *f, struct segment *s, const uint8_t *p, uint32_t n)
{
    if (!f->bytes) {
        f->check = batch_check_at(s, 0, 0);
        f->damaged = false;
    }
    if (!f->damaged && !batch_check_feed(&f->check, s, p, n)) {
        f->damaged = true;
        (void)segment_suspect(s);
    }
}

// Reads `n` bytes of the segment `base` into m->buf. Returns -ESTALE if the log no longer has the file that `f` is a copy of.
static int read_chunk(struct log_move *m, int64_t base, struct copied_file *f, uint32_t pos, uint32_t n)
{
    struct log *l = m->l;
    struct io_transfer t = take_turn(m, m->from, n);
    // A truncation waits until no fiber is at work on the log, so no read may begin meanwhile.
    FIBER_AWAIT(&l->env->changed, UINT64_MAX, l->gate.op != LOG_OP_TRUNCATE);
    struct segment *s = log_segment_for(l, base, NULL);
    int rc = s && s->file_id == f->id ? 0 : -ESTALE;
    if (!rc) {
        gate_join(&l->gate);
        segment_hold(s);
        rc = segment_read_bytes(s, pos, m->buf, n);
        const struct segment *now = log_segment_for(l, base, NULL);
        rc = now == s ? rc : -ESTALE;
        if (!rc)
            check_chunk(f, s, m->buf + (f->bytes - pos), pos + n - (uint32_t)f->bytes);
        segment_release(s);
        gate_leave(&l->gate);
    }
    iosched_end(&m->from->sched, &t);
    m->hopeless |= rc == -EIO || rc == -EBADMSG;
    return rc;
}

static int write_chunk(struct log_move *m, io_file out, uint32_t pos, uint32_t n)
{
    uint32_t whole = SL_ALIGN_UP(n, (uint32_t)IO_BLOCK);
    memset(m->buf + n, 0, whole - n);
    struct io_transfer t = take_turn(m, m->to, whole);
    int rc = fio_write(out, m->buf, whole, pos, 0);
    iosched_end(&m->to->sched, &t);
    return move_wrote_target(m, rc);
}

// Copies the segment from f->bytes to the position `upto`. Writes are whole blocks, so a partial last block is copied again.
static int copy_range(struct log_move *m, struct copied_file *f, io_file out, int64_t base, uint32_t upto)
{
    int rc = 0;
    while (f->bytes < upto && !rc) {
        uint32_t pos = SL_ALIGN_DOWN((uint32_t)f->bytes, (uint32_t)IO_BLOCK);
        uint32_t most = CHUNK;
        if (!move_is_switching(m))
            most = SL_MIN(m->pace.most(m->pace.arg), SL_MIN(most, (uint32_t)IOSCHED_CALM_BYTES));
        uint32_t n = SL_MIN(upto - pos, SL_MAX(SL_ALIGN_DOWN(most, (uint32_t)IO_BLOCK), (uint32_t)IO_BLOCK));
        uint32_t fresh = pos + n - (uint32_t)f->bytes;
        rc = pay(m, fresh);
        rc = rc ? rc : read_chunk(m, base, f, pos, n);
        rc = rc ? rc : write_chunk(m, out, pos, n);
        if (rc)
            break;
        f->bytes += fresh;
        reactor_count(m->to->r, METRIC_DIR_MOVED_BYTES, fresh);
    }
    return rc;
}

static int allocate(struct log_move *m, io_file out, uint32_t from, uint32_t upto)
{
    uint64_t total = 0, usable = 0;
    uint32_t end = SL_ALIGN_UP(upto, (uint32_t)IO_BLOCK);
    if (from >= upto)
        return 0;
    if (!io_space(m->to_dir, &total, &usable) && usable < end - from + SL_MIN(SPACE_LEFT, total / 20))
        return -ENOSPC;
    return fio_fallocate(out, from, end - from);
}

// Brings the copy of one segment up to its durable bytes. Afterwards the file is synced and exactly as long as its records, as a full
// segment must be (S9). A segment that leaves the log meanwhile is no error.
static int copy_segment(struct log_move *m, const struct segment *s)
{
    char name[NAME_BYTES], path[SL_PATH_BYTES];
    int64_t base = s->base_offset;
    uint32_t upto = log_durable_position(m->l, s);
    segment_name(base, name);
    struct copied_file *f = file_get(m, name);
    bool anew = !f->exists || f->id != s->file_id;
    if (!anew && f->bytes >= upto)
        return 0;
    f->exists = false;
    f->id = s->file_id;
    f->bytes = anew ? 0 : f->bytes;
    snprintf(path, sizeof(path), "%s/%s", m->future, name);
    io_file out = fio_open(path, IO_RDWR | IO_DIRECT | IO_CREATE | (anew ? IO_TRUNC : 0), 0644);
    if (out < 0)
        return move_wrote_target(m, out);
    struct store *target = m->to->store;
    bulk_note_unsynced(target);
    int rc = move_wrote_target(m, allocate(m, out, (uint32_t)f->bytes, upto));
    rc = rc ? rc : copy_range(m, f, out, base, upto);
    rc = rc ? rc : move_wrote_target(m, fio_ftruncate(out, upto));
    if (!rc && !SL_CANARY(MOVE_NOT_SYNCED))
        rc = move_wrote_target(m, fio_fsync(out, false));
    bulk_note_synced(target);
    int closed = move_wrote_target(m, fio_close(out));
    f->exists = (!rc || rc == -ECANCELED) && !closed; // the next round continues there, and syncs
    if (!f->exists)
        f->bytes = 0;
    return rc && rc != -ESTALE ? rc : closed;
}

static int copy_segments(struct log_move *m)
{
    const struct log *l = m->l;
    int64_t last = l->appended.offset; // a round ends, however fast the log grows
    int rc = 0;
    for (const struct segment *s = l->segments_n ? l->segments[0] : NULL;
         s && s->base_offset <= last && !rc;) {
        int64_t base = s->base_offset;
        rc = copy_segment(m, s);
        s = log_segment_behind(l, base);
    }
    return rc;
}

// ---- the other files ----------------------------------------------------------------------------------------------------------
// The base offset in the name of a segment's index or snapshot; -1: it is something else.
static int64_t base_of(const char *name)
{
    static const char *const ENDS[] = {".index", ".timeindex", ".txnindex", ".snapshot"};
    int64_t base = file_name_offset(name);
    for (size_t i = 0; base >= 0 && i < SL_ARRAY_LEN(ENDS); i++)
        if (!strcmp(name + FILE_OFFSET_DIGITS, ENDS[i]))
            return base;
    return -1;
}

static bool is_small_file(void *arg, const struct io_dirent *e)
{
    (void)arg;
    return base_of(e->name) >= 0 || !strcmp(e->name, "partition.metadata") ||
           !strcmp(e->name, "leader-epoch-checkpoint") || !strcmp(e->name, TIER_FILE_NAME) ||
           !strcmp(e->name, ABORTED_SUMS_FILE) || old_end_is_file(e->name);
}

static int copy_whole(struct log_move *m, const char *from, const char *name, uint32_t size)
{
    char to[SL_PATH_BYTES];
    uint8_t *bytes = NULL;
    size_t n = 0;
    snprintf(to, sizeof(to), "%s/%s", m->future, name);
    int rc = pay(m, size);
    rc = rc ? rc : fio_read_file(from, SMALL_MAX, &bytes, &n);
    if (!rc) {
        struct io_transfer t = take_turn(m, m->to, (uint32_t)n);
        rc = move_wrote_target(m, fio_put_file(to, bytes, n, true));
        iosched_end(&m->to->sched, &t);
    }
    free(bytes);
    return rc;
}

// Copies a file that is no segment, unless the copy is up to date. Files that are still being written wait for the last round.
static int copy_small(struct log_move *m, const char *name)
{
    const struct log *l = m->l;
    char path[SL_PATH_BYTES];
    struct io_stat st;
    int64_t base = base_of(name), now = reactor_wall_ms(m->from->r);
    bool changes = base < 0 || !l->segments_n || base >= l->segments[l->finished_n]->base_offset;
    if (changes && !move_is_switching(m) && !m->reads_all)
        return 0;
    snprintf(path, sizeof(path), "%s/%s", l->dir, name);
    int rc = fio_stat(path, &st);
    if (rc)
        return rc == -ENOENT ? 0 : rc;
    struct copied_file *f = file_get(m, name);
    if (!changes && f->exists && f->id == st.inode && f->bytes == st.size && f->modified_ms == st.modified_ms)
        return 0;
    rc = copy_whole(m, path, name, (uint32_t)st.size);
    f->exists = !rc && st.modified_ms + (st.modified_ms % 1000 ? SETTLED_MS : SETTLED_COARSE_MS) < now;
    f->id = st.inode;
    f->bytes = st.size;
    f->modified_ms = st.modified_ms;
    if (rc != -ENOENT || m->hopeless)
        return rc;
    f->round = 0;
    return 0;
}

// An unreadable file is rebuilt and then copied. During the switch this returns -EAGAIN instead: a rebuild may read a whole segment, and
// appends would wait for that.
static int copy_or_replace(struct log_move *m, const char *name)
{
    int rc = copy_small(m, name);
    if (rc != -EIO || m->hopeless)
        return rc;
    m->reads_all = true;
    rc = move_is_switching(m) ? -EAGAIN : m->pace.replace(m->l, name);
    rc = rc ? rc : copy_small(m, name);
    m->hopeless |= rc == -EIO;
    return rc;
}

static int each_name(struct log_move *m, const struct sbuf *names, int (*fn)(struct log_move *, const char *))
{
    int rc = 0;
    for (size_t at = 0; at < names->len && !rc; at += strlen(names->data + at) + 1)
        rc = fn(m, names->data + at);
    return rc;
}

static int copy_others(struct log_move *m)
{
    struct sbuf names;
    sbuf_init(&names);
    int rc = fio_names(m->l->dir, is_small_file, NULL, &names);
    rc = rc ? rc : each_name(m, &names, copy_or_replace);
    sbuf_free(&names);
    return rc;
}

// ---- a round ------------------------------------------------------------------------------------------------------------------
static int remove_if_stale(struct log_move *m, const char *name)
{
    char path[SL_PATH_BYTES];
    struct copied_file *f = file_find(m, name);
    if (f && f->round == m->round)
        return 0;
    if (f) {
        HASH_DEL(m->files, f);
        free(f);
    }
    snprintf(path, sizeof(path), "%s/%s", m->future, name);
    return move_is_switching(m) ? fio_unlink(path, false) : trash_remove_file(m->to, m->future, path);
}

// Removes from the copy all files that this round has not seen in the log, including those that an earlier process or attempt has left.
static int remove_stale(struct log_move *m)
{
    struct sbuf names;
    sbuf_init(&names);
    int rc = fio_names(m->future, NULL, NULL, &names);
    rc = rc ? rc : each_name(m, &names, remove_if_stale);
    sbuf_free(&names);
    return move_wrote_target(m, rc);
}

int log_move_copy(struct log_move *m)
{
    int rc = move_wrote_target(m, 0);
    if (!rc && !m->round++) // before the first round, to free space
        rc = remove_stale(m);
    m->buf = rc ? NULL : aligned_alloc(IO_BLOCK, CHUNK);
    if (!m->buf)
        return rc ? rc : -ENOMEM;
    rc = copy_segments(m);
    free(m->buf);
    m->buf = NULL;
    rc = rc ? rc : copy_others(m);
    return rc ? rc : remove_stale(m);
}
