/* Canaries: switches that break one storage rule on purpose, to prove that the simulation notices.
 *
 * Code asks SL_CANARY(NAME) where it keeps the rule. Only the simulator switches one on. Without SLUICE_CANARIES, as in
 * every release build, it is the constant false and costs nothing.
 */
#ifndef SLUICE_BASE_CANARY_H
#define SLUICE_BASE_CANARY_H

#include "engine/base/err.h"

#ifdef SLUICE_CANARIES
#include "engine/base/canary_table.h"
#define SL_CANARY(name)             sl_unlikely(sl_canary_active == SL_CANARY_##name)
#define SL_CANARY_FIRST_EPOCH       sl_canary_first_epoch
#define SL_CANARY_OLD_CONTROLLER    sl_canary_old_controller
#define SL_CANARY_KAFKA3_CONTROLLER sl_canary_kafka3_controller
#define SL_CANARY_SMALL_STATE       sl_canary_small_state
#else
#define SL_CANARY(name)             ((void)0, false)
#define SL_CANARY_FIRST_EPOCH       ((int16_t)0)
#define SL_CANARY_OLD_CONTROLLER    false
#define SL_CANARY_KAFKA3_CONTROLLER false
#define SL_CANARY_SMALL_STATE       false
#endif

#endif
