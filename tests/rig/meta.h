// A whole broker in the simulated world. One client, a service on reactor 0, asks its controller from fibers.
#ifndef SLUICE_TESTS_RIG_META_H
#define SLUICE_TESTS_RIG_META_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/log.h"
#include "engine/io/fiber.h"
#include "engine/io/sim/sim.h"
#include "engine/meta/meta.h"

enum { RIG_REACTORS = 3 };
#define RIG_SEC UINT64_C(1000000000)

struct rig {
    struct sim_world *w;
    struct sim_host *h;
    struct sim_process *p;
    struct config *cfg;
    const char *const *settings; // keys and values by turns, NULL at the end; or NULL
    struct bucket *bucket;       // the remote store of the next run; or NULL
    struct io *ios[RIG_REACTORS];
    struct reactor_group *g;
    struct metrics *metrics;
    struct placement pl;
    struct broker *broker;
    struct meta *meta;
    struct service client;
    struct fiber *asking;
    bool answered;
    int rc;
    char err[900];
    // what a test's client does in its fiber
    void (*script)(struct rig *r, void *arg);
    void *arg;
    bool script_done;
};

void rig_config(struct rig *r);

// ---- the client -------------------------------------------------------------------------------------------
// Fiber of reactor 0: one request, waited for. `shard` requests go to that shard's reactor.
void rig_ask_at(struct rig *r, uint32_t to, uint16_t op, void *req);
void rig_ask(struct rig *r, uint16_t op, void *req);

// ---- boot -------------------------------------------------------------------------------------------------
bool rig_is(void *flag);
// Begins a new life on the host; it boots as the world runs.
void rig_spawn(struct rig *r);
// 0, or the broker's error with its text in r->err.
int rig_error(struct rig *r);
// A new life, until it serves or has failed. As rig_error.
int rig_start(struct rig *r);

// ---- the end of a life ------------------------------------------------------------------------------------
void rig_free_life(struct rig *r);
// What a killed run's fibers held is lost with them. So switch this on before such a run starts, and off after rig_kill:
// LeakSanitizer then ignores what this thread has allocated meanwhile, and still checks the other runs.
void rig_ignore_leaks(bool ignore);
void rig_kill(struct rig *r, bool power);
bool rig_stopped(void *arg);
void rig_stop(struct rig *r);
void rig_launch(struct rig *r, void (*script)(struct rig *r, void *arg), void *arg);
// Runs `script` in a client's fiber until it returns.
void rig_do(struct rig *r, void (*script)(struct rig *r, void *arg), void *arg);
// `settings` beside those of rig_config: keys and values by turns, NULL at the end; or NULL.
void rig_new_with(struct rig *r, uint64_t seed, const char *const *settings);
void rig_new(struct rig *r, uint64_t seed);
void rig_end(struct rig *r);

// ---- requests ---------------------------------------------------------------------------------------------
int16_t rig_create(struct rig *r, const char *name, int32_t partitions, struct meta_create_topic *out);
int16_t rig_delete(struct rig *r, const char *name);
int16_t rig_describe(struct rig *r, const struct sl_uuid *id, int32_t p, struct log_ends *ends);
// Lives end in the middle of writes here, and say so.
static inline void rig_quiet(void *ctx, enum sl_log_level level, const char *line, size_t len) {}

const struct meta_topic *rig_find(struct rig *r, uint32_t reactor, const char *name);

#endif
