// What the shard's tests share: a storage-only broker with one shard on one reactor, over the simulator or over the kernel
// in a temporary directory; requests by message from fibers; a model of what each partition must hold.
#ifndef SLUICE_TESTS_RIG_SHARD_H
#define SLUICE_TESTS_RIG_SHARD_H

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "engine/base/hash.h"
#include "engine/base/sbuf.h"
#include "engine/log/journal/bulk.h"
#include "engine/log/segment/cache.h"
#include "engine/base/log.h"
#include "engine/base/rand.h"
#include "engine/io/fiber.h"
#include "engine/io/sim/sim.h"
#include "engine/io/make.h"
#include "engine/log/recover/points.h"
#include "engine/batch/record.h"
#include "engine/shard/shard_private.h"

// Lives that are killed are torn down with what their fibers hold: no leaks are looked for (lsan_interface.h).
int __lsan_is_turned_off(void);
#define T_SECOND 1000000000ull

// A killed life leaks what its fibers held.
const char *__asan_default_options(void);
// NAME(struct broker *) is wrapped as a test: in the simulated world, in the kernel's, or in both.
#define T_IN(name, world, up, seed)                                                                          \
    static void name##_##world(void **state)                                                                 \
    {                                                                                                        \
        struct broker *b = malloc(sizeof(*b));                                                               \
        up(b, seed);                                                                                         \
        name(b);                                                                                             \
        t_down(b);                                                                                           \
        free(b);                                                                                             \
    }
#define T_SIM(name, seed)    T_IN(name, sim, t_sim, seed)
#define T_KERNEL(name, seed) T_IN(name, kernel, t_uring, seed)
#define T_BOTH(name, seed)   T_SIM(name, seed) T_KERNEL(name, seed)
#define T_SIM_ENTRY(name)    cmocka_unit_test(name##_sim)
#define T_KERNEL_ENTRY(name) cmocka_unit_test(name##_kernel)
#define T_BOTH_ENTRIES(name) T_SIM_ENTRY(name), T_KERNEL_ENTRY(name)
enum { T_PARTS = 8, T_TOPICS = 4 };

// A batch that was acknowledged.
struct t_claim {
    int64_t offset;
    uint32_t records, bytes;
    uint64_t hash;
};
struct t_part {
    struct t_claim *claims;
    uint32_t n, cap;
    int64_t start; // of the log
};
struct t_topic {
    char name[300];
    struct sl_uuid id;
    uint32_t parts_n; // 0: none
    struct log_config config;
    int32_t epoch;
    struct t_part parts[T_PARTS];
};

struct broker {
    // what outlives a life
    struct sim_world *w; // NULL: the kernel
    struct sim_host *host;
    char dir[256];
    struct t_topic topics[T_TOPICS];
    struct shard_config cfg;
    struct sl_rand rand;
    // a life
    struct sim_process *p;
    struct io *io;
    struct reactor_group *g;
    struct reactor *r;
    struct metrics *metrics;
    struct store *store;
    enum store_kind kind;
    int64_t recovery_point; // that t_unlink_clean leaves for partition 0 of the first topic
    struct shard *s;
    struct service net;
    bool ready;
    int rc;
    char err[700];
    uint32_t in_flight, fired;
    uint64_t fired_key;
    struct shard_fetch_part pushed[T_PARTS]; // the last notice's answer
    uint32_t pushed_n, pushed_bytes;
    struct shard_pins *pushed_pins; // taken if take_pins
    bool take_pins;
    struct shard_fetch last_push; // without its parts
    void (*fn)(struct broker *b);
    bool finished;
};

static inline void t_sink(void *ctx, enum sl_log_level level, const char *line, size_t len) {}

void t_sim(struct broker *b, uint64_t seed);
void t_uring(struct broker *b, uint64_t seed);
void t_down(struct broker *b);
struct log_config t_log_config(void);
// As write.caching without flush.ms.
void t_set_caching(struct log_config *c, bool on);

// ---- running -----------------------------------------------------------------------------------------------------------
void t_entry(void *arg);
bool t_finished(void *arg);
// Runs fn in a fiber of the broker's reactor until it returns.
void t_run(struct broker *b, void (*fn)(struct broker *b));

// ---- life -----------------------------------------------------------------------------------------------------------------
struct t_call {
    struct fiber *f;
    bool done;
};

void t_message(struct service *svc, uint32_t from, const struct spsc_msg *m);
void t_send(struct broker *b, uint16_t op, void *req, struct t_call *c);
void t_ask(struct broker *b, uint16_t op, void *req, struct t_call *c);
void t_boot_fiber(struct broker *b);
int t_boot(struct broker *b);
void t_boot_ok(struct broker *b);
// The process dies (over the kernel: its ring is closed, the rest is forgotten), or the power goes. What fibers held leaks.
void t_crash(struct broker *b, bool power);
bool t_stopped(void *arg);
int t_stop(struct broker *b);

// ---- between lives ----------------------------------------------------------------------------------------------------------
// As if upstream, which had it last, had been killed.
void t_unlink_clean(struct broker *b);
// Fiber. Of partition 0 of the first topic.
void t_drop_snapshots(struct broker *b);
// A process of its own changes the directory.
void t_between_lives(struct broker *b, void (*fn)(struct broker *b));

// ---- requests (fibers) ------------------------------------------------------------------------------------------------------
int16_t t_open(struct broker *b, int at, const char *name, uint32_t parts, const struct log_config *c);
// DeleteRecords of the first topic's partition 0; *low: NULL, or where it starts then.
int16_t t_delete_records(struct broker *b, int64_t offset, int64_t *low);
int16_t t_delete(struct broker *b, int at);
// How a batch is made.
struct t_spec {
    uint32_t records, value; // bytes of each record's value
    int64_t timestamp;       // of the first; +1 each
    int64_t pid;             // 0: none
    int32_t sequence;
    int16_t pid_epoch;
    uint8_t codec;
    bool bad_crc, flat; // flat: compressible values
};

uint8_t *t_batch(struct broker *b, const struct t_spec *s, uint32_t *bytes);
uint64_t t_hash(const uint8_t *batch, uint32_t n);
// An append that may be one of several in flight.
struct t_append {
    struct shard_append a;
    struct shard_append_part part;
    struct t_call call;
    int topic;
    uint32_t records;
    uint64_t hash;
};

void t_append_start(struct broker *b, struct t_append *x, int topic, int32_t part, uint8_t *batch, uint32_t n,
                    uint32_t records, int16_t acks);
void t_claim(struct broker *b, const struct t_append *x);
// Waits for the answer, notes what it claims, frees the batch.
int16_t t_append_end(struct broker *b, struct t_append *x);
int16_t t_produce(struct broker *b, int topic, int32_t part, const struct t_spec *s, int64_t *offset);
void t_settle(struct broker *b, struct shard_pins *pins, uint64_t key);
// Leaves a watch that pushes on parts 0 to n - 1 of a topic, from `offsets`. Nothing may be there yet.
void t_watch(struct broker *b, int topic, int32_t n, const int64_t *offsets, uint64_t key, bool committed);
void t_until_fired(struct broker *b, uint32_t n);
// Bytes from `offset`, malloc'd.
uint8_t *t_fetch(struct broker *b, int topic, int32_t part, int64_t offset, uint32_t max, uint64_t key,
                 struct shard_fetch_part *fp);
// Reads a partition from its start and compares it with what was acknowledged; `more`: there may be batches beside.
void t_verify(struct broker *b, int topic, int32_t part, uint32_t max, bool more);
// The log starts at `start` now: what was acknowledged below is forgotten.
void t_forget(struct broker *b, int topic, int32_t part, int64_t start);
void t_verify_all(struct broker *b, bool more);
struct log *t_log(struct broker *b, int topic, int32_t part);
// Writes everything back and forgets all clean memory: what is read next comes from the file.
void t_cool(struct broker *b, int topic, int32_t part);

#endif
