// What the tests of journal, replay and store share: batches, groups built in memory, a simulated broker's life.
#ifndef SLUICE_TESTS_RIG_LOG_JOURNAL_H
#define SLUICE_TESTS_RIG_LOG_JOURNAL_H

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine/base/bytes.h"
#include "engine/base/crc32c.h"
#include "engine/base/log.h"
#include "engine/base/rand.h"
#include "engine/io/fiber.h"
#include "engine/io/sim/sim.h"
#include "engine/batch/batch.h"
#include "engine/log/journal/journal_private.h"
#include "engine/log/journal/replay.h"

#define SECOND 1000000000ull

static inline void t_sink(void *ctx, enum sl_log_level level, const char *line, size_t len) {}

// The failures that tests provoke are not worth a line each.
void t_quiet(void);
struct sl_uuid t_uuid(uint64_t n);
// A sound record batch of `bytes` with one record's worth of random bytes, and its entry.
void t_batch(struct jentry *e, uint8_t *out, uint32_t bytes, uint64_t topic, int32_t partition,
             int64_t offset, uint64_t seed);
struct jentry t_fence(uint64_t topic, int32_t partition, int64_t floor, int64_t end);

// ---- groups in memory -------------------------------------------------------------------------------------------------
// A journal file's image and the chain that runs through it.
struct t_file {
    uint8_t *data;
    uint64_t len, at;
    struct jgroup g; // of the next group
    uint64_t stream;
    uint32_t entries_crc;
};

void t_file_init(struct t_file *f, uint64_t len, const struct sl_uuid *life, uint64_t generation);
// The chain goes on in another file.
void t_file_next(struct t_file *to, uint64_t len, const struct t_file *from);
void t_add(struct t_file *f, const struct jentry *e, const void *payload);
void t_add_batch(struct t_file *f, uint32_t bytes, uint64_t topic, int64_t offset);
// Ends the group, which says that everything up to `durable` was durable. Returns where it starts.
uint64_t t_end(struct t_file *f, uint64_t durable);
// A group of one batch.
uint64_t t_group(struct t_file *f, uint64_t topic, int64_t offset, uint64_t durable);

// ---- a simulated process with one reactor -----------------------------------------------------------------------------
struct t_life {
    struct sim_world *w;
    struct sim_host *host;
    struct sim_process *p;
    struct io *io;
    struct metrics *metrics;
    struct reactor_group *g;
    struct reactor *r;
    struct service svc;
    struct journal *flush; // flushed once per turn, if set
    fiber_fn fn;
    void *arg;
    bool finished;
};

void t_life_start(struct t_life *l, struct sim_world *w, struct sim_host *host);
// Runs fn(arg) in a fiber of the life until it returns.
void t_life_run(struct t_life *l, fiber_fn fn, void *arg);
void t_life_end(struct t_life *l);
bool t_no_fibers(void *arg);

#endif
