// Remembers the *old end* of a standalone broker's log that has lost its last records, so that their offsets are not assigned again
// (engine/log/old_end.h). The state is in the names of empty files in the partition's directory:
// 1. Recovery finds the loss, and old_end_keep creates FROM-UPTO.lost. The operator can still put the segments back.
// 2. Before the next append, old_end_prepare_roll creates FROM-UPTO.skipped, and the log rolls at UPTO.
// 3. Each startup reads the names (old_end_load).
//
// Step 3 fails with -EEXIST and a remedy if lost records are back although the log has skipped them, or the last run has crashed: the
// producer state or the journal does not know those batches. If the disk is full in step 1, the old end is kept in memory only.
#include "engine/log/old_end.h"

#include "engine/base/file_names.h"
#include "engine/base/path_sizes.h"
#include "engine/io/shortage.h"
#include "engine/log/recover/recover.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NAME_BYTES = 64 };

struct lost_range {
    int64_t from, upto; // the lost offsets; `upto` is the old end
    bool skipped;       // the log has continued at `upto`
};

static const char *name_of(const struct lost_range *r, char out[NAME_BYTES])
{
    (void)snprintf(out, NAME_BYTES, "%lld-%lld%s", (long long)r->from, (long long)r->upto,
                   r->skipped ? SKIPPED_SUFFIX : LOST_SUFFIX);
    return out;
}

static bool parse(const char *name, struct lost_range *r)
{
    char *rest = NULL, own[NAME_BYTES];
    *r = (struct lost_range){.from = strtoll(name, &rest, 10)};
    if (*rest != '-')
        return false;
    r->upto = strtoll(rest + 1, &rest, 10);
    r->skipped = !strcmp(rest, SKIPPED_SUFFIX);
    return r->from >= 0 && r->from < r->upto && !strcmp(name, name_of(r, own));
}

bool old_end_is_file(const char *name)
{
    struct lost_range r;
    return parse(name, &r);
}

static int create(const struct log *l, const struct lost_range *r)
{
    char path[SL_PATH_BYTES], name[NAME_BYTES];
    (void)snprintf(path, sizeof(path), "%s/%s", l->dir, name_of(r, name));
    return fio_write_file(path, "", 0);
}

// Durably removes the files of the log's directory for which `want` returns true. `want` gets the log as its argument.
static int remove_files(struct log *l, bool (*want)(void *arg, const struct io_dirent *e))
{
    char path[SL_PATH_BYTES];
    struct sbuf names;
    sbuf_init(&names);
    int rc = fio_names(l->dir, want, l, &names);
    for (size_t at = 0; !rc && at < names.len; at += strlen(names.data + at) + 1) {
        (void)snprintf(path, sizeof(path), "%s/%s", l->dir, names.data + at);
        rc = fio_unlink(path, false);
    }
    if (!rc && names.len)
        rc = fio_sync_dir(l->dir);
    sbuf_free(&names);
    return rc;
}

// ---- a start ------------------------------------------------------------------------------------------------------------------
// Returns the base offset of a segment whose last record is among the lost ones, or -1 if there is none.
static int64_t find_returned(const struct log *l, const struct recover_dir *d, const struct lost_range *r)
{
    for (uint32_t i = d->logs.n; i-- > 0;) {
        int64_t base = d->logs.v[i];
        if (base >= r->upto || !d->sizes[i])
            continue;
        int64_t end = recover_end_of_records(l->dir, base, d->sizes[i]);
        if (end > SL_MAX(base, r->from) && end <= r->upto)
            return base;
        if (base < r->from)
            break;
    }
    return -1;
}

static int refuse(const struct log *l, int64_t base, const struct lost_range *r, char *err, size_t cap)
{
    char name[NAME_BYTES];
    return sl_fail(
        err, cap, -EEXIST,
        "%s/%020lld.log has records that were missing, %s. Move the files that were put back out of the "
        "directory, %s. If none were, remove %s there",
        l->dir, (long long)base,
        r->skipped ? "and the partition has continued without them" : "and the last run has crashed",
        r->skipped ? "and read them with `sluice log dump`"
                   : "start and stop the broker, and put them back again",
        name_of(r, name));
}

static bool is_range(void *arg, const struct io_dirent *e)
{
    (void)arg;
    return old_end_is_file(e->name);
}

int old_end_load(struct log *l, const struct recover_dir *d, bool by_journal, char *err, size_t cap)
{
    struct sbuf names;
    struct lost_range r, refused = {0};
    int64_t returned = -1;
    if (!d->has_old_end || l->clustered)
        return 0;
    sbuf_init(&names);
    int rc = fio_names(l->dir, is_range, NULL, &names);
    for (size_t at = 0; !rc && at < names.len; at += strlen(names.data + at) + 1) {
        (void)parse(names.data + at, &r);
        l->old_end = SL_MAX(l->old_end, r.upto);
        int64_t base = r.skipped || by_journal ? find_returned(l, d, &r) : -1;
        if (base >= 0 && !refused.skipped) {
            returned = base;
            refused = r;
        }
    }
    sbuf_free(&names);
    return returned < 0 ? rc : refuse(l, returned, &refused, err, cap);
}

// Selects the .lost files that describe another range than the present one.
static bool is_outdated(void *arg, const struct io_dirent *e)
{
    const struct log *l = arg;
    struct lost_range r;
    return parse(e->name, &r) && !r.skipped && (r.from != l->appended.offset || r.upto != l->old_end);
}

int old_end_keep(struct log *l, int64_t end)
{
    const struct lost_range r = {.from = l->appended.offset, .upto = SL_MAX(l->old_end, end)};
    if (!r.upto)
        return 0;
    l->old_end = r.from < r.upto ? r.upto : 0;
    int rc = l->old_end ? create(l, &r) : 0;
    rc = rc ? rc : remove_files(l, is_outdated);
    return io_is_no_space(rc) ? 0 : rc; // a full disk must not keep the log offline for this
}

// ---- the next append ----------------------------------------------------------------------------------------------------------
int64_t old_end_ahead(const struct log *l)
{
    return l->old_end > l->appended.offset && !l->cfg.mirror ? l->old_end : -1;
}

// Selects the snapshots and indexes beyond the log's end. Such a snapshot knows producers whose batches are gone, and an index without
// its segment would report the loss at every startup.
static bool is_of_lost_segment(void *arg, const struct io_dirent *e)
{
    const struct log *l = arg;
    int64_t base = file_name_offset(e->name);
    if (base < l->appended.offset)
        return false;
    const char *end = e->name + FILE_OFFSET_DIGITS;
    if (!strcmp(end, ".snapshot"))
        return base > l->appended.offset;
    return base > log_active(l)->base_offset &&
           (!strcmp(end, ".index") || !strcmp(end, ".timeindex") || !strcmp(end, ".txnindex"));
}

int old_end_prepare_roll(struct log *l)
{
    int rc = create(l, &(struct lost_range){.from = l->appended.offset, .upto = l->old_end, .skipped = true});
    return rc ? rc : remove_files(l, is_of_lost_segment);
}

bool old_end_lacks_batch(const struct log *l)
{
    return l->old_end && l->old_end == l->appended.offset && l->visible.offset < l->old_end && !l->cfg.mirror;
}
