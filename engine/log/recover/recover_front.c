// Recovery of what moved the front of a log, or put other segments in the place of some, when a crash came.
#include "engine/log/recover/recover.h"

#include "engine/base/path_sizes.h"
#include "engine/log/clean/compact.h"
#include "engine/log/format/reuse_marker.h"
#include "engine/log/format/textfiles.h"
#include "engine/log/segment/aside.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void recover_drop_below_start(struct log *l)
{
    uint32_t n = 0;
    while (n + 1 < l->segments_n && l->segments[n + 1]->base_offset <= l->log_start)
        segment_retire(l->segments[n++]);
    l->segments_n -= n;
    if (n)
        memmove(l->segments, l->segments + n, l->segments_n * sizeof(*l->segments));
}

int log_start_at(struct log *l, int64_t offset)
{
    int rc = 0;
    uint32_t n = l->segments_n;
    if (offset <= l->log_start)
        return 0;
    log_move_start(l, SL_MIN(offset, l->visible.offset));
    for (uint32_t i = 0; i + 1 < n && l->segments[i + 1]->base_offset <= l->log_start && !rc; i++)
        rc = recover_unlink_segment(l, l->segments[i]->base_offset);
    recover_drop_below_start(l);
    l->finished_n = l->segments_n ? l->segments_n - 1 : 0;
    return rc || n == l->segments_n ? rc : fio_sync_dir(l->dir);
}

int log_reopen_front(struct log *l, int64_t start)
{
    SL_ASSERT(start >= 0 && start < l->log_start);
    // A tiered log may have those records in the remote store.
    if (l->tier || (l->segments_n && l->segments[0]->base_offset < l->log_start))
        return 0;
    int rc = 0;
    if (!l->segments_n) { // the gap needs a segment to end at
        rc = recover_add_empty(l, l->appended.offset);
        recover_set_end(l, l->appended.offset);
    }
    rc = rc ? rc : recover_add_empty(l, start);
    if (rc)
        return rc;
    struct segment *s = log_active(l);
    memmove(l->segments + 1, l->segments, (l->segments_n - 1) * sizeof(*l->segments));
    l->segments[0] = s;
    s->finished = s->lacks_end = true;
    l->finished_n++;
    l->log_start = start;
    return 0;
}

int log_drop_torn(struct log *l)
{
    if (l->torn_segment < 0)
        return 0;
    int rc = recover_unlink_segment(l, l->torn_segment);
    rc = rc ? rc : segment_remove_marker(l->dir, l->torn_segment); // it syncs the directory
    l->torn_segment = -1;
    return rc;
}

static bool ends_with(const char *name, const char *end)
{
    size_t n = strlen(name), k = strlen(end);
    return n > k && !strcmp(name + n - k, end);
}

bool recover_is_leftover(const char *name)
{
    int64_t base, next;
    if (reuse_marker_base(name) >= 0 && !SL_CANARY(REUSE_MARKER_IS_LEFTOVER))
        return false; // it is needed until the file is truncated (S19)
    return ends_with(name, ".deleted") || aside_is_mark(name) || dir_mark_has_name(MOVE_MARK, name) ||
           compact_parse_name(name, "cleaned", &base, &next) ||
           compact_parse_name(name, "swap", &base, &next) || recover_is_upstream_swap(name);
}

static bool is_leftover(void *arg, const struct io_dirent *e)
{
    return !e->is_dir && recover_is_leftover(e->name);
}

// A compacted segment that was about to take the place of those from `base` up to `next`: now it does. What is left of them
// goes first, then it gets its name; a crash in between comes here again.
static int finish_swap(struct log *l, const char *path, int64_t base, int64_t next)
{
    struct recover_dir d = {0};
    char to[SL_PATH_BYTES];
    int rc = log_aborted_doubt(l, base, next, "its compaction was interrupted");
    rc = rc ? rc : recover_list(l->dir, &d);
    for (uint32_t i = 0; i < d.logs.n && !rc; i++)
        if (d.logs.v[i] >= base && d.logs.v[i] < next)
            rc = recover_unlink_segment(l, d.logs.v[i]);
    for (uint32_t i = 0; i < d.indexes.n && !rc; i++) // one without its segment would look like a loss
        if (d.indexes.v[i] > base && d.indexes.v[i] < next)
            rc = recover_unlink(l, d.indexes.v[i], "index");
    for (uint32_t i = 0; i < d.txnindexes.n && !rc; i++)
        if (d.txnindexes.v[i] >= base && d.txnindexes.v[i] < next)
            rc = recover_unlink(l, d.txnindexes.v[i], "txnindex");
    rc = rc ? rc : recover_unlink_snapshots(l, &d, base + 1, next);
    recover_dir_free(&d);
    rc = rc ? rc : recover_unlink(l, base, "index"); // its own may be there in part only
    rc = rc ? rc : recover_unlink(l, base, "timeindex");
    text_segment_path(to, sizeof(to), l->dir, base, "log");
    if (!rc)
        rc = fio_sync_dir(l->dir);
    return rc ? rc : fio_rename(path, to);
}

int recover_leftovers(struct log *l, bool keeps_mark)
{
    struct sbuf names;
    char path[SL_PATH_BYTES];
    int64_t base, next;
    bool upstream = false;
    sbuf_init(&names);
    int rc = fio_names(l->dir, is_leftover, NULL, &names);
    for (size_t at = 0; !rc && at < names.len; at += strlen(names.data + at) + 1) {
        if (keeps_mark && dir_mark_has_name(MOVE_MARK, names.data + at))
            continue;
        snprintf(path, sizeof(path), "%s/%s", l->dir, names.data + at);
        if (compact_parse_name(names.data + at, "swap", &base, &next))
            rc = finish_swap(l, path, base, next);
        else if (recover_is_upstream_swap(names.data + at))
            upstream = true;
        else if (!trash_add_left_file(l->env, l->dir, names.data + at))
            rc = fio_unlink(path, false);
        rc = rc == -ENOENT ? 0 : rc;
    }
    if (!rc && upstream)
        rc = recover_upstream_swaps(l, &names);
    sbuf_free(&names);
    return rc ? rc : fio_sync_dir(l->dir);
}
