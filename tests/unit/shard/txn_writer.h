// Writes transactions of several producers to one partition, and records the outcome of each offset.
#ifndef SLUICE_TESTS_UNIT_SHARD_TXN_WRITER_H
#define SLUICE_TESTS_UNIT_SHARD_TXN_WRITER_H

#include "tests/rig/shard.h"

enum { PIDS = 6, OFFSETS = 20000 };

enum fate { GAP, OPEN, COMMITTED, ABORTED, MARKER };
static uint8_t fate[OFFSETS];
static int64_t pid_of[OFFSETS], end;
static int32_t sequence[PIDS];
static bool open_txn[PIDS];
static uint32_t aborts;

static inline struct log_config config(void)
{
    struct log_config c = t_log_config();
    c.segment_bytes = 4096;
    c.retention_ms = c.retention_bytes = -1;
    return c;
}

static inline void reset(void)
{
    memset(fate, GAP, sizeof(fate));
    memset(sequence, 0, sizeof(sequence));
    memset(open_txn, 0, sizeof(open_txn));
    end = aborts = 0;
}

static inline int64_t append(struct broker *b, struct batch_builder *bb, const struct batch_options *o)
{
    struct t_append x;
    const uint8_t *out;
    size_t n;
    assert_int_equal(batch_builder_finish(bb, o, NULL, &out, &n), 0);
    uint8_t *copy = malloc(n);
    memcpy(copy, out, n);
    batch_builder_destroy(bb);
    t_append_start(b, &x, 0, 0, copy, (uint32_t)n, 1, -1);
    x.a.internal = o->control;
    x.call.f = fiber_current();
    fiber_park_until(&x.call.done);
    assert_int_equal(x.part.error, 0);
    free(copy);
    return x.part.base_offset;
}

static inline void data(struct broker *b, uint32_t p)
{
    struct batch_builder bb = {.limit = 0};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    uint32_t n = 1 + (uint32_t)sl_rand_below(&b->rand, 4);
    char key[16];
    for (uint32_t i = 0; i < n; i++) {
        snprintf(key, sizeof(key), "k%llu", (unsigned long long)sl_rand_below(&b->rand, 20));
        assert_int_equal(batch_builder_append(&bb, reactor_wall_ms(b->r), record_bytes_text(key),
                                              record_bytes_text("a value of some length"), NULL, 0),
                         0);
    }
    o.producer_id = 100 + p;
    o.producer_epoch = 0;
    o.base_sequence = sequence[p];
    o.transactional = true;
    int64_t at = append(b, &bb, &o);
    sequence[p] += (int32_t)n;
    open_txn[p] = true;
    for (uint32_t i = 0; i < n; i++) {
        fate[at + i] = OPEN;
        pid_of[at + i] = 100 + p;
    }
    end = at + n;
}

static inline void marker(struct broker *b, uint32_t p, bool commit)
{
    struct batch_builder bb = {.limit = 0};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    o.producer_id = 100 + p;
    o.producer_epoch = 0;
    o.transactional = o.control = true;
    assert_int_equal(batch_builder_end_txn(&bb, reactor_wall_ms(b->r), commit, 1), 0);
    int64_t at = append(b, &bb, &o);
    for (int64_t i = 0; i < at; i++)
        if (fate[i] == OPEN && pid_of[i] == 100 + p)
            fate[i] = commit ? COMMITTED : ABORTED;
    fate[at] = MARKER;
    end = at + 1;
    open_txn[p] = false;
    aborts += !commit;
}

#endif
