// A log of one segment without a file, for check.cc. The log's headers are not valid C++, so tests/rig/log_check.c makes it.
#ifndef SLUICE_BENCH_MICRO_CHECK_RIG_H
#define SLUICE_BENCH_MICRO_CHECK_RIG_H

#include "engine/base/err.h"

SL_EXTERN_C_BEGIN

struct check_rig;

// The segment has `bytes` bytes, in batches of `batch_bytes` and several leader epochs. `bytes` is a multiple of `batch_bytes`.
struct check_rig *check_rig_create(uint32_t bytes, uint32_t batch_bytes);
void check_rig_destroy(struct check_rig *rig);
// Checks the whole segment, in pieces of `piece` bytes. Asserts that it is valid.
void check_rig_run(const struct check_rig *rig, uint32_t piece);

SL_EXTERN_C_END

#endif
