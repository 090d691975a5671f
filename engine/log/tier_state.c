// Loads and stores sluice.tier, the file with the log start offset of a tiered partition, which may lie below its first local record. The
// contracts are in tier_state.h, and the bytes in format/tier_file.h.
//
// The file has two *slots*. Once it exists, a write overwrites the older slot in place, and syncs it. So a torn write leaves the previous
// state, and the file does not grow. A load takes the newer of the slots that are sound.
//
// If no slot is sound, the log start becomes unknown, and is later taken from the remote store. A read error fails the load, except as
// skips_unreadable allows. An I/O error of a write takes the log directory offline.
#include "engine/log/tier_state.h"

#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/log/log_limits.h"
#include "engine/log/log_private.h"

#include <errno.h>
#include <stdio.h>

int64_t log_start_offset(const struct log *l)
{
    const struct tier_state *t = l->tier;
    if (!t)
        return l->log_start;
    return t->file.remote ? t->file.log_start : SL_MAX(t->file.log_start, l->log_start);
}

int64_t log_local_start(const struct log *l)
{
    return SL_MAX(l->log_start, log_start_offset(l));
}

void log_trim_epochs(struct log *l)
{
    (void)epoch_cache_truncate_start(&l->epochs, log_start_offset(l));
    log_limits_count(l);
}

static void path_of(const struct log *l, char out[SL_PATH_BYTES])
{
    snprintf(out, SL_PATH_BYTES, "%s/" TIER_FILE_NAME, l->dir);
}

void tier_state_create(struct log *l, bool unknown)
{
    l->tier = must_calloc(1, sizeof(*l->tier));
    l->tier->unknown = l->tier->file.remote = unknown;
}

// Returns whether an unreadable slot counts as a damaged one. A power failure may leave the slot that was being written unreadable, but
// only the operator may declare it torn (sluice.unreadable.is.torn, S5). After a clean shutdown no write was under way, and a cluster
// node, whose settings are still provisional in recovery, skips the slot by itself.
static bool skips_unreadable(const struct log *l)
{
    return store_takes_unreadable(l->env->store) ||
           (l->cfg.provisional && store_kind(l->env->store) == STORE_CLEAN);
}

static int read_slots(const struct log *l, const char *path, uint8_t *image)
{
    io_file f = fio_open(path, IO_RDONLY, 0);
    int rc = SL_MIN(f, 0);
    for (size_t at = 0; at < TIER_FILE_BYTES && rc >= 0; at += TIER_FILE_SLOT) {
        rc = fio_read(f, image + at, TIER_FILE_SLOT, at);
        if (rc == -EIO && skips_unreadable(l)) {
            memset(image + at, 0, TIER_FILE_SLOT);
            rc = 0;
        }
    }
    // After a kill the newer slot may be in the page cache alone, and segments will be removed because of it. So it is synced (S4).
    if (rc >= 0 && !SL_CANARY(TIER_FILE_UNSYNCED))
        rc = fio_fsync(f, true);
    if (f >= 0)
        (void)fio_close(f);
    return SL_MIN(rc, 0);
}

int tier_state_load(struct log *l)
{
    char path[SL_PATH_BYTES];
    uint8_t *image = must_calloc(1, TIER_FILE_BYTES);
    struct tier_file file;
    path_of(l, path);
    int rc = read_slots(l, path, image);
    if (!rc)
        rc = tier_file_decode(image, TIER_FILE_BYTES, &file);
    free(image);
    if (rc && rc != -EBADMSG)
        return rc;
    tier_state_create(l, rc != 0);
    if (rc) {
        sl_log(SL_WARN, "tier", "%s is damaged: the log start offset is taken from the remote store", path);
        return 0;
    }
    l->tier->file = file;
    l->tier->file.gap_due &= !SL_CANARY(TIER_GAP_FORGOTTEN);
    l->tier->has_file = true;
    return 0;
}

void tier_state_recovered(struct log *l)
{
    struct tier_file *f = &l->tier->file;
    f->log_start = SL_MIN(f->log_start, l->appended.offset); // the segments were removed by hand
}

static int overwrite_slot(const char *path, const uint8_t *image, size_t at)
{
    io_file f = fio_open(path, IO_RDWR, 0);
    if (f < 0)
        return f;
    int rc = fio_write(f, image + at, TIER_FILE_SLOT, at, 0);
    if (!rc)
        rc = fio_fsync(f, true);
    int closed = fio_close(f);
    return rc ? rc : closed;
}

static int write_slot(struct log *l, struct tier_file next)
{
    struct tier_state *t = l->tier;
    char path[SL_PATH_BYTES];
    // Older releases must refuse the directory before its first records leave.
    int rc = l->env->failed ? l->env->failed : next.remote ? store_mark_tiered(l->env->store) : 0;
    uint8_t *image = must_calloc(1, TIER_FILE_BYTES);
    next.sequence = t->file.sequence + 1;
    size_t at = (size_t)(next.sequence % 2) * TIER_FILE_SLOT;
    tier_file_encode(&next, image + at);
    path_of(l, path);
    if (!rc)
        rc = t->has_file ? overwrite_slot(path, image, at) : -ENOENT;
    if (rc == -ENOENT)
        rc = fio_write_file(path, image, TIER_FILE_BYTES);
    free(image);
    if (rc == -EIO)
        log_broken(l, rc);
    if (rc)
        return rc;
    bool moves = next.log_start != t->file.log_start;
    t->file = next;
    if (moves)
        log_report_start(l);
    t->has_file = true;
    return 0;
}

// If the newer slot is damaged later, the older slot counts. That one must not give a log start above the true one, because objects below
// the log start are deleted. So a change that lowers the start, or first allows remote records, is written to both slots.
int tier_state_write(struct log *l, struct tier_file next)
{
    const struct tier_file was = l->tier->file;
    bool both = l->tier->has_file && ((next.remote && !was.remote) || next.log_start < was.log_start);
    int rc = write_slot(l, next);
    if (rc || !both)
        return rc;
    rc = write_slot(l, next);
    return rc == -EIO ? rc : 0; // the state is durable
}
