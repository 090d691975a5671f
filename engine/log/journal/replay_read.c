// Replay's reading: checkpoints and journal files of a life, shards side by side. Of a file only what the chain asks for is
// read. Fibers; see replay.h.
#include "engine/log/journal/replay.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/path_sizes.h"
#include "engine/log/journal/producer_file.h"

enum {
    READ_PIECE = 4 * 1024 * 1024,
    READ_TRIES = 16,
    CHECKPOINT_MAX = 1024 * 1024 * 1024,
    FIBER_STACK = 128 * 1024,
    ERROR_TEXT = 900,
};

// ---- blocks ---------------------------------------------------------------------------------------------------------
// A block that is read short is asked for again: only the end of the file and an error make it a bad one.
static int read_block(io_file f, uint8_t *block, uint64_t at, bool patient)
{
    int rc = 0;
    for (int i = 0; i < READ_TRIES; i++) {
        rc = patient ? fio_read(f, block, JOURNAL_BLOCK, at) : fio_read_once(f, block, JOURNAL_BLOCK, at);
        if (rc <= 0 || rc == JOURNAL_BLOCK)
            break;
    }
    return rc;
}

static int mark_unread(struct replay_file *f, uint64_t at)
{
    if (!f->unread)
        f->unread = calloc(f->len / JOURNAL_BLOCK, sizeof(*f->unread));
    if (!f->unread)
        return -ENOMEM;
    f->unread[at / JOURNAL_BLOCK] = true;
    return 0;
}

// Reads [at, at + n) block by block after the whole piece failed. There was patience with that; one bad block is asked with
// patience again, the others of the piece are not.
static int read_singly(io_file h, struct replay_file *f, uint64_t at, size_t n, uint32_t *bad)
{
    bool patient = true;
    for (size_t i = 0; i < n; i += JOURNAL_BLOCK) {
        uint8_t *block = f->data + (at - f->from) + i;
        int rc = read_block(h, block, at + i, patient);
        if (rc == JOURNAL_BLOCK)
            continue;
        memset(block, 0, JOURNAL_BLOCK);
        (*bad)++;
        patient &= rc != -EIO;
        rc = rc == -EIO ? mark_unread(f, at + i) : SL_MIN(rc, 0);
        if (rc)
            return rc;
    }
    return 0;
}

int replay_read_blocks(io_file h, struct replay_file *f, uint64_t from, uint64_t to, uint32_t *bad)
{
    SL_ASSERT(from % JOURNAL_BLOCK == 0 && to % JOURNAL_BLOCK == 0);
    for (uint64_t at = from; at < to; at += READ_PIECE) {
        size_t n = (size_t)SL_MIN(to - at, (uint64_t)READ_PIECE);
        int rc = fio_read(h, f->data + (at - f->from), n, at);
        if (rc != (int)n)
            rc = rc >= 0 || rc == -EIO ? read_singly(h, f, at, n, bad) : rc;
        if (rc < 0)
            return rc;
    }
    return 0;
}

// ---- one shard ------------------------------------------------------------------------------------------------------
struct shard_files {
    struct replay *r;
    const struct replay_source *from;
    uint32_t shard;
    struct replay_file *files;
    uint32_t n;
    struct replay_file *open; // the one that has `handle` and `buf`; NULL: none
    io_file handle;
    uint8_t *buf;
    size_t buf_len;
    store_feed_fn feed; // of a further pass
    char prefix[64];
    size_t skip;         // bytes of the prefix that need not match
    uint64_t read;       // bytes
    bool has_unreadable; // blocks that were taken as torn
    char *err;
    size_t cap;
};

#define shard_error(s, rc, ...) sl_fail((s)->err, (s)->cap, rc, __VA_ARGS__)

// Whether `name` is "<prefix><number>.journal".
static bool is_journal_of(const struct shard_files *s, const char *name)
{
    size_t n = strlen(s->prefix);
    if (strlen(name) <= n || memcmp(name + s->skip, s->prefix + s->skip, n - s->skip) != 0)
        return false;
    const char *p = name + n;
    size_t digits = strspn(p, "0123456789");
    return digits > 0 && digits < 6 && strcmp(p + digits, ".journal") == 0;
}

static int on_dirent(void *arg, const struct io_dirent *e)
{
    struct shard_files *s = arg;
    size_t n = strlen(e->name);
    if (e->is_dir || !is_journal_of(s, e->name) || n >= sizeof(s->files->name))
        return 0;
    struct replay_file *more = realloc(s->files, (s->n + 1) * sizeof(*more));
    if (!more)
        return -ENOMEM;
    s->files = more;
    struct replay_file *f = &more[s->n++];
    *f = (struct replay_file){0};
    memcpy(f->name, e->name, n + 1);
    return 0;
}

static int size_file(struct shard_files *s, struct replay_file *f)
{
    char path[SL_PATH_BYTES];
    struct io_stat st;
    snprintf(path, sizeof(path), "%s/%s", s->from->dir, f->name);
    int rc = fio_stat(path, &st);
    if (rc)
        return shard_error(s, rc, "cannot read %s: %s", path, strerror(-rc));
    f->len = SL_ALIGN_DOWN(st.size, (uint64_t)JOURNAL_BLOCK);
    return 0;
}

static void close_file(struct shard_files *s)
{
    if (!s->open)
        return;
    (void)fio_close(s->handle);
    s->open->from = s->open->loaded = 0;
    s->open = NULL;
}

static int open_file(struct shard_files *s, struct replay_file *f)
{
    char path[SL_PATH_BYTES];
    if (s->open == f)
        return 0;
    close_file(s);
    snprintf(path, sizeof(path), "%s/%s", s->from->dir, f->name);
    s->handle = fio_open(path, IO_RDONLY | IO_DIRECT, 0);
    if (s->handle >= 0)
        s->open = f;
    return SL_MIN(s->handle, 0);
}

// Makes the buffer that of [at, to) of the open file, with what it has of this already.
static int slide(struct shard_files *s, uint64_t at, uint64_t to)
{
    struct replay_file *f = s->open;
    size_t have = at >= f->from && at < f->loaded ? f->loaded - at : 0;
    uint8_t *buf = s->buf;
    if (to - at > s->buf_len) {
        size_t len = SL_ALIGN_UP(to - at, s->from->memory->read);
        buf = aligned_alloc(JOURNAL_BLOCK, len);
        if (!buf)
            return -ENOMEM;
        s->buf_len = len;
    }
    if (have)
        memmove(buf, s->buf + (at - f->from), have);
    if (buf != s->buf)
        free(s->buf);
    f->data = s->buf = buf;
    f->from = at;
    f->loaded = at + have;
    return 0;
}

// The chain's load: in pieces, so that its next steps find something.
static int load(void *arg, struct replay_file *f, uint64_t at, uint64_t upto, uint64_t most)
{
    struct shard_files *s = arg;
    uint32_t bad = 0;
    uint64_t to = SL_MIN(at + SL_ALIGN_UP(upto - at + JOURNAL_BLOCK, s->from->memory->read), most);
    int rc = open_file(s, f);
    rc = rc ? rc : slide(s, at, to);
    rc = rc ? rc : replay_read_blocks(s->handle, f, f->loaded, to, &bad);
    if (rc)
        return shard_error(s, rc, "cannot read %s/%s: %s", s->from->dir, f->name, strerror(-rc));
    if (bad)
        sl_log(SL_WARN, "replay", "unreadable blocks file=%s/%s blocks=%u%s", s->from->dir, f->name, bad,
               s->from->unreadable_is_torn ? ": if the journal reaches them it ends there, and later records "
                                             "are lost (sluice.unreadable.is.torn)"
                                           : "");
    if (s->from->unreadable_is_torn) {
        s->has_unreadable |= f->unread != NULL;
        free(f->unread);
        f->unread = NULL;
    }
    s->read += to - f->loaded;
    f->loaded = to;
    return 0;
}

static int read_checkpoint(struct shard_files *s, uint64_t *first_generation)
{
    char path[SL_PATH_BYTES];
    uint8_t *image;
    size_t n;
    const uint8_t *l = s->from->life->b;
    snprintf(path, sizeof(path), "%s/%02x%02x%02x%02x-s%u.checkpoint", s->from->dir, l[0], l[1], l[2], l[3],
             s->shard);
    int rc = fio_read_file(path, CHECKPOINT_MAX, &image, &n);
    if (rc == 0)
        rc = replay_add_checkpoint(s->r, image, n, s->from->life, s->shard, first_generation);
    struct ckpt_head head;
    if (rc == 0 && !ckpt_walk(image, n, &head, NULL, NULL) && head.producer_file) {
        producer_file_path(s->from->dir, &head, path, sizeof(path));
        rc = replay_add_producers(s->r, path, &head);
    }
    if (rc == 0)
        return 0;
    shard_error(s, rc, "checkpoint %s: %s", path, rc == -EBADMSG ? "not what was written" : strerror(-rc));
    // A life in force has all its files, whole: a missing or broken one is damage.
    return rc == -EBADMSG || rc == -ENOENT ? -EUCLEAN : rc;
}

static int list_files(struct shard_files *s)
{
    const uint8_t *l = s->from->life->b;
    int n =
        snprintf(s->prefix, sizeof(s->prefix), "%02x%02x%02x%02x-s%u-f", l[0], l[1], l[2], l[3], s->shard);
    SL_ASSERT(n > 0 && (size_t)n < sizeof(s->prefix));
    s->skip = SL_CANARY(REPLAY_WITHOUT_LIFE_ID) ? 8 : 0;
    int rc = fio_listdir(s->from->dir, on_dirent, s);
    if (rc)
        return shard_error(s, rc, "cannot list %s: %s", s->from->dir, strerror(-rc));
    if (s->n == 0)
        return shard_error(s, -EUCLEAN, "no journal of shard %u in %s", s->shard, s->from->dir);
    for (uint32_t i = 0; i < s->n && !rc; i++)
        rc = size_file(s, &s->files[i]);
    return rc;
}

static int walk_shard(struct shard_files *s, struct replay_chain *c)
{
    c->files = s->files;
    c->n = s->n;
    c->load = load;
    c->load_arg = s;
    int rc = replay_chain(c);
    if (rc >= 0 || c->failed)
        return rc;
    if (rc == -EIO)
        return shard_error(s, rc, "cannot read journal %s/%s at byte %llu: %s", s->from->dir, c->break_file,
                           (unsigned long long)c->break_position, strerror(-rc));
    if (rc == -EUCLEAN && c->durable_through > c->last_sequence)
        return shard_error(
            s, rc,
            "journal %s/%s is damaged at byte %llu: group %llu was acknowledged, but does not verify "
            "(groups up to %llu were durable)",
            s->from->dir, c->break_file, (unsigned long long)c->break_position,
            (unsigned long long)c->last_sequence + 1, (unsigned long long)c->durable_through);
    return shard_error(s, rc, "journal of shard %u in %s: %s", c->shard, s->from->dir, strerror(-rc));
}

// With sluice.unreadable.is.torn the operator has accepted that the journal ends early.
static int check_end(struct shard_files *s, const struct replay_chain *c)
{
    struct journal_mark mark = journal_mark_read(s->from->dir, &c->life, c->shard);
    if (mark.generation < c->first_generation || mark.sequence <= c->last_sequence || s->has_unreadable ||
        SL_CANARY(JOURNAL_END_BELIEVED))
        return 0;
    return shard_error(s, -EUCLEAN,
                       "a journal file %s/%s*.journal is missing, damaged or an older copy: group %llu was "
                       "acknowledged, but the files end with group %llu",
                       s->from->dir, s->prefix, (unsigned long long)mark.sequence,
                       (unsigned long long)c->last_sequence);
}

static void close_files(struct shard_files *s)
{
    close_file(s);
    for (uint32_t i = 0; i < s->n; i++)
        free(s->files[i].unread);
    free(s->files);
    free(s->buf);
}

static int read_shard(struct shard_files *s)
{
    struct replay_chain c = {.life = *s->from->life, .shard = s->shard, .fn = replay_add_entry, .arg = s->r};
    struct io *io = reactor_io(fiber_reactor(fiber_current()));
    uint64_t t0 = io_now_ns(io);
    int rc = read_checkpoint(s, &c.first_generation);
    if (rc)
        return rc;
    s->from->first_generations[s->shard] = c.first_generation;
    rc = list_files(s);
    if (rc == 0)
        rc = walk_shard(s, &c);
    if (rc == 0)
        rc = check_end(s, &c);
    if (rc == 0)
        sl_log(SL_INFO, "replay",
               "journal read shard=%u groups=%llu last=%llu files=%u read.kib=%llu ms=%llu", s->shard,
               (unsigned long long)c.groups, (unsigned long long)c.last_sequence, s->n,
               (unsigned long long)(s->read >> 10), (unsigned long long)((io_now_ns(io) - t0) / 1000000));
    close_files(s);
    return rc ? rc : replay_ring_read(s->r, s->from, s->shard, s->err, s->cap);
}

// ---- all shards, side by side -----------------------------------------------------------------------------------------
struct life_run {
    struct shard_files *shards;
    uint32_t n, next;
    int rc; // of the first that failed; its text is the caller's
    char *err;
    size_t cap;
    struct fiber_wait wait;
};

static void shards_fiber(void *arg)
{
    struct life_run *run = arg;
    while (run->next < run->n && !run->rc) {
        struct shard_files *s = &run->shards[run->next++];
        char text[ERROR_TEXT] = "";
        s->err = text;
        s->cap = sizeof(text);
        int rc = read_shard(s);
        if (rc && !run->rc) {
            run->rc = rc;
            snprintf(run->err, run->cap, "%s", text);
        }
    }
    fiber_wait_done(&run->wait);
}

int replay_read_life(struct replay *r, const struct replay_source *from, char *err, size_t cap)
{
    uint32_t shards = from->shards;
    struct life_run run = {.n = shards, .err = err, .cap = cap};
    struct reactor *re = fiber_reactor(fiber_current());
    run.shards = calloc(shards, sizeof(*run.shards));
    if (!run.shards)
        return -ENOMEM;
    for (uint32_t i = 0; i < shards; i++)
        run.shards[i] = (struct shard_files){.r = r, .from = from, .shard = i};
    uint32_t readers = SL_MIN(shards, from->memory->readers);
    fiber_wait_add(&run.wait, readers);
    for (uint32_t i = 0; i < readers; i++)
        if (!fiber_spawn(re, shards_fiber, &run, FIBER_STACK))
            sl_panic("replay: out of memory for a fiber");
    fiber_wait(&run.wait);
    free(run.shards);
    if (!run.rc)
        replay_apply_fences(r);
    return run.rc;
}

// ---- a further pass -------------------------------------------------------------------------------------------------
struct feeding {
    struct shard_files *s;
    struct fiber_wait wait;
};

static void feed_fiber(void *arg)
{
    struct feeding *x = arg;
    for (struct store_log *l; (l = replay_window_next(x->s->r));)
        x->s->feed(l);
    fiber_wait_done(&x->wait);
}

static int pass_entry(void *arg, const struct jgroup *g, const struct jentry *e, const uint8_t *payload)
{
    struct feeding x = {.s = arg};
    int rc = replay_pass_entry(x.s->r, e, payload);
    if (rc <= 0)
        return rc;
    for (uint32_t i = 0; i < x.s->from->memory->workers; i++)
        if (fiber_spawn(fiber_reactor(fiber_current()), feed_fiber, &x, FIBER_STACK))
            fiber_wait_add(&x.wait, 1);
    if (!x.wait.n)
        return -ENOMEM;
    fiber_wait(&x.wait);
    replay_window_clear(x.s->r);
    return rc == REPLAY_PASS_DONE ? rc : 0;
}

static int stream_shard(struct shard_files *s)
{
    struct replay_chain c = {.life = *s->from->life,
                             .shard = s->shard,
                             .first_generation = s->from->first_generations[s->shard],
                             .fn = pass_entry,
                             .arg = s};
    int rc = list_files(s);
    rc = rc ? rc : walk_shard(s, &c);
    close_files(s);
    rc = rc ? rc : replay_ring_stream(s->r, s->from, s->shard, pass_entry, s, s->err, s->cap);
    replay_window_clear(s->r);
    if (rc)
        return SL_MIN(rc, 0);
    // What verified a moment ago is no torn write.
    return shard_error(s, -EIO, "cannot read journal %s/%s at byte %llu a second time", s->from->dir,
                       c.break_file, (unsigned long long)c.break_position);
}

int replay_stream(struct replay *r, const struct replay_source *from, store_feed_fn feed, char *err,
                  size_t cap)
{
    int rc = 0;
    for (uint32_t i = 0; i < from->shards && !rc; i++)
        if (replay_pass_begin(r, i))
            rc = stream_shard(&(struct shard_files){
                .r = r, .from = from, .shard = i, .feed = feed, .err = err, .cap = cap});
    return rc;
}
