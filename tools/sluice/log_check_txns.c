// This file checks a segment's .txnindex against the abort markers in its batches. Unlike the other indexes
// it is no hint: readers with read_committed see whatever it does not list. --repair writes it anew.
#include "tools/sluice/log_check.h"

#include "engine/base/file_names.h"
#include "engine/batch/legacy.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

void check_txns_begin(struct check_log *l, int64_t first_base)
{
    char path[SL_PATH_BYTES];
    struct logfile f;
    struct producer_state state;
    producer_state_init(&state, 0);
    text_segment_path(path, sizeof(path), l->path, first_base, "snapshot");
    int rc = logfile_open(&f, path);
    rc = rc ? rc : producer_state_snapshot_load(&state, f.data, f.len, first_base, 0, INT64_MAX);
    // Compaction may have removed the markers of these transactions. Only a remote store can still have their earlier records.
    (void)snprintf(path, sizeof(path), "%s/" TIER_FILE_NAME, l->path);
    bool outdated = state.ongoing.count && access(path, F_OK) != 0;
    if (txn_walk_begin(&l->txns, first_base, rc || outdated ? NULL : &state))
        sl_panic("out of memory");
    producer_state_destroy(&state);
    logfile_close(&f);
}

// Moves *at past the file's entries up to the marker at `offset`. False: it has none for that marker.
static bool find_entry(const struct logfile *f, size_t *at, int64_t offset, struct aborted_txn *out)
{
    for (; *at + TXN_INDEX_ENTRY_SIZE <= f->len; *at += TXN_INDEX_ENTRY_SIZE)
        if (!aborted_txn_decode(f->data + *at, out) && out->last_offset >= offset)
            return out->last_offset == offset;
    return false;
}

// Appends the entries that the file should have to `right`. Returns the first marker whose entry is wrong or missing, or -1.
static int64_t derive(struct check_segment *s, const struct logfile *f, struct sbuf *right)
{
    struct batch_info b;
    int64_t wrong = -1;
    size_t at = 0;
    for (size_t pos = 0; pos < s->len && !stored_parse(s->data + pos, s->len - pos, &b); pos += b.size) {
        struct aborted_txn listed, entry;
        uint8_t image[TXN_INDEX_ENTRY_SIZE];
        int64_t offset = batch_info_last_offset(&b);
        bool has = batch_info_is_control(&b) && find_entry(f, &at, offset, &listed);
        int needed = txn_walk_batch(&s->log->txns, s->data + pos, &b, has ? &listed : NULL, &entry);
        if (needed < 0)
            sl_panic("out of memory");
        if (offset < s->log->start) { // no reader gets there
            needed = has;
            entry = has ? listed : entry;
        }
        if (wrong < 0 && (needed != has || (has && memcmp(&entry, &listed, sizeof(entry)) != 0)))
            wrong = offset;
        if (!needed)
            continue;
        aborted_txn_encode(&entry, image);
        if (sbuf_append(right, image, sizeof(image)))
            sl_panic("out of memory");
    }
    return wrong;
}

static void repair(struct check *c, const char *path, const struct sbuf *right)
{
    int rc = right->len     ? check_write_file(path, (const uint8_t *)right->data, right->len)
             : unlink(path) ? -errno
                            : 0;
    if (rc)
        check_problem(c, path, "could not be written anew: %s", strerror(-rc));
    else
        check_note(c, path, "written anew from the batches");
    c->repaired += !rc;
}

void check_txns(struct check_segment *s)
{
    struct check *c = s->log->c;
    char path[SL_PATH_BYTES];
    struct logfile f;
    struct sbuf right = {0};
    text_segment_path(path, sizeof(path), s->log->path, s->base, "txnindex");
    int rc = logfile_open(&f, path);
    int64_t wrong = derive(s, &f, &right);
    // After an unclean shutdown the next start completes the files of the last segments.
    bool complete = s->settled && (c->kind != STORE_UPSTREAM || !s->last);
    bool malformed = !rc && txn_index_check(f.data, f.len, 0) < 0;
    uint64_t before = c->problems;
    c->indexes += s->settled && rc != -ENOENT;
    if (rc && rc != -ENOENT)
        check_problem(c, path, "%s", strerror(-rc));
    else if (s->settled && malformed)
        check_problem(c, path, "its entries are damaged: read_committed consumers would see aborted records");
    else if (complete && wrong >= 0)
        check_problem(c, path,
                      "%s the marker at offset %" PRId64
                      ": read_committed consumers would get the wrong records",
                      rc ? "missing, despite" : "it does not match", wrong);
    else if (complete && right.len != f.len)
        check_problem(c, path, "an entry has no marker: read_committed consumers would miss records");
    if (c->repair && c->problems > before && (!rc || rc == -ENOENT))
        repair(c, path, &right);
    sbuf_free(&right);
    logfile_close(&f);
}
