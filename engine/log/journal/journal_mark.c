// Writes and reads the journal's *end marks*, which say how far each shard's journal was durable some seconds ago. Nothing in the journal
// itself shows that its last file is missing, empty or an older copy. So startup fails if the journal ends before its mark (S4). The file
// with the marks lies beside the journal's directory, since that directory may be an older copy as a whole.
//
// The file has a block for each shard, with the header of an empty commit group (journal.h) whose generation and durable-through are those
// of a durable group with entries. So a mark is true whenever it verifies, and no response waits for it. A fiber writes it after the first
// such group of each journal file, and then every 10 s while there are new groups. Releases before 0.8.0 ignore the file.
//
// A mark that is missing or corrupt reads as "unknown". A write that meets a shortage is repeated after 10 s, EIO fails the journal, and
// other errors are ignored.
#include "engine/log/journal/journal_private.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/file_names.h"
#include "engine/base/path_sizes.h"
#include "engine/base/time_units.h"

// The time between two marks within one journal file. The first group of a file is marked at once.
static const uint64_t INTERVAL_NS = 10 * SECOND;

static void mark_path(const char *journal_dir, char out[SL_PATH_BYTES])
{
    const char *name = strrchr(journal_dir, '/');
    SL_ASSERT(name);
    snprintf(out, SL_PATH_BYTES, "%.*s/" JOURNAL_END_FILE, (int)(name - journal_dir), journal_dir);
}

struct journal_mark journal_mark_read(const char *dir, const struct sl_uuid *life, uint32_t shard)
{
    char path[SL_PATH_BYTES];
    struct jgroup g;
    uint64_t position = (uint64_t)shard * JOURNAL_BLOCK;
    uint8_t *block = aligned_alloc(JOURNAL_BLOCK, JOURNAL_BLOCK);
    mark_path(dir, path);
    io_file f = block ? fio_open(path, IO_RDONLY | IO_DIRECT, 0) : -ENOMEM;
    bool valid = f >= 0 && fio_read_once(f, block, JOURNAL_BLOCK, position) == JOURNAL_BLOCK &&
                 !jgroup_decode(&g, block, JOURNAL_BLOCK, life, position) &&
                 g.crc == jgroup_crc_header(block, life);
    if (f >= 0)
        (void)fio_close(f);
    free(block);
    return valid ? (struct journal_mark){g.generation, g.durable_through} : (struct journal_mark){0};
}

static int write_mark(const struct journal *j, struct journal_mark mark)
{
    char path[SL_PATH_BYTES];
    const struct jgroup g = {.life = j->cfg.life,
                             .shard = j->cfg.shard,
                             .position = (uint64_t)j->cfg.shard * JOURNAL_BLOCK,
                             .generation = mark.generation,
                             .durable_through = mark.sequence,
                             .length = JOURNAL_BLOCK};
    uint8_t *block = aligned_alloc(JOURNAL_BLOCK, JOURNAL_BLOCK);
    if (!block)
        return -ENOMEM;
    memset(block, 0, JOURNAL_BLOCK);
    jgroup_encode(&g, block);
    jgroup_set_crc(block, jgroup_crc_header(block, &g.life));
    mark_path(j->cfg.dir, path);
    io_file f = fio_open(path, IO_RDWR | IO_DIRECT, 0);
    int rc = f < 0 ? f : fio_write(f, block, JOURNAL_BLOCK, g.position, IO_WRITE_DSYNC | IO_WRITE_BUSY);
    if (f >= 0)
        (void)fio_close(f);
    free(block);
    return rc;
}

// Arms the timer if a newer mark is due: for now if the journal has gone on to another file, or else for the end of the interval.
static void plan(struct journal *j)
{
    struct journal_marker *m = &j->marker;
    bool at_once = m->due.generation != m->tried_generation;
    if (m->writing || m->due.sequence == m->written || j->closing || j->failed ||
        (m->timer.armed && !at_once))
        return;
    timer_set(j->r, &m->timer, at_once ? reactor_now(j->r) : m->tried_at + INTERVAL_NS);
}

// Writes the mark that is due. After a shortage the mark stays due, and is tried again at the usual interval.
static void mark_fiber(void *arg)
{
    struct journal *j = arg;
    struct journal_marker *m = &j->marker;
    struct journal_mark mark = m->due;
    m->tried_generation = mark.generation;
    int rc = write_mark(j, mark);
    if (!io_is_shortage(rc))
        m->written = mark.sequence;
    if (rc == -EIO)
        journal_fail(j, rc);
    m->writing = false;
    plan(j);
    fiber_cond_broadcast(&j->changed);
}

static void on_timer(struct timer *t)
{
    struct journal *j = SL_CONTAINER_OF(t, struct journal, marker.timer);
    j->marker.tried_at = reactor_now(j->r);
    j->marker.writing = !j->failed && fiber_spawn(j->r, mark_fiber, j, 0);
}

void journal_mark_init(struct journal *j)
{
    timer_init(&j->marker.timer, on_timer);
}

void journal_mark_durable(struct journal *j, const struct jgrp *g)
{
    if (!g->count)
        return;
    j->marker.due = (struct journal_mark){g->file->generation, g->sequence};
    plan(j);
}
