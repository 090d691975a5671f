/* Canaries: switches that break one storage rule on purpose, to prove that the simulation notices.
 *
 * Code asks SL_CANARY(NAME) where it keeps the rule. Only the simulator switches one on. Without SLUICE_CANARIES, as in
 * every release build, it is the constant false and costs nothing.
 */
#ifndef SLUICE_BASE_CANARY_H
#define SLUICE_BASE_CANARY_H

#include "engine/base/err.h"

SL_EXTERN_C_BEGIN

/* The rule that is broken in this process, at most one: an enum sl_canary. Written before the simulation starts. */
extern unsigned sl_canary_active;

/* The first epoch of new transactional ids. A producer's epochs end after 32,767 transactions, which no simulation lives to
 * see: it begins close to them. Written before the simulation starts. */
extern int16_t sl_canary_first_epoch;

/* Controllers refuse a resignation from the ISR, as Kafka's do: the simulation has none of those. Written between its runs. */
extern bool sl_canary_old_controller;

/* Controllers register a new incarnation without taking its leaderships away, as Kafka 3's do when the last session has expired
 * and the broker was not fenced yet. Written between runs of the simulation. */
extern bool sl_canary_kafka3_controller;

/* A handful of producers or aborted transactions are stored as thousands would be: by appending what has changed. Written before the
 * simulation starts. */
extern bool sl_canary_small_state;

/* The file of any deleted segment may be reused, not only that of an expired one. Written before the simulation starts. */
extern bool sl_canary_reuse_unexpired;

/* When requests give their frames back (net/memory/detach.h). The simulator changes it at any time, and a sanitized sluiced sets it from
 * SLUICE_TEST_DETACH before its threads start. */
enum sl_detach {
    SL_DETACH_WHEN_SHORT, /* as in a release */
    SL_DETACH_AT_ONCE,
    SL_DETACH_AND_FAIL, /* at once, and some of them then get a retriable error */
};
extern enum sl_detach sl_canary_detach;

SL_EXTERN_C_END

#ifdef SLUICE_CANARIES
/* The linker supplies its number, so that a new row of canary_table.h does not recompile every file with a canary. */
#define SL_CANARY(name)                                                                                      \
    ({                                                                                                       \
        extern const unsigned sl_canary_id_##name;                                                           \
        sl_unlikely(sl_canary_active == sl_canary_id_##name);                                                \
    })
#define SL_CANARY_FIRST_EPOCH       sl_canary_first_epoch
#define SL_CANARY_OLD_CONTROLLER    sl_canary_old_controller
#define SL_CANARY_KAFKA3_CONTROLLER sl_canary_kafka3_controller
#define SL_CANARY_SMALL_STATE       sl_canary_small_state
#define SL_CANARY_REUSE_UNEXPIRED   sl_canary_reuse_unexpired
#define SL_CANARY_DETACH            sl_canary_detach
#else
#define SL_CANARY(name)             ((void)0, false)
#define SL_CANARY_FIRST_EPOCH       ((int16_t)0)
#define SL_CANARY_OLD_CONTROLLER    false
#define SL_CANARY_KAFKA3_CONTROLLER false
#define SL_CANARY_SMALL_STATE       false
#define SL_CANARY_REUSE_UNEXPIRED   false
#define SL_CANARY_DETACH            SL_DETACH_WHEN_SHORT
#endif

#endif
