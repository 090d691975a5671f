// An exponential backoff: the pause before a retry doubles from `first` up to `most`. If `most` is the smaller one, every pause is
// `most`. All values of a call have one unit, which the caller chooses. The caller also adds any jitter.
//
// The functions are pure, and no argument makes them overflow.
#ifndef SLUICE_ENGINE_BASE_BACKOFF_H
#define SLUICE_ENGINE_BASE_BACKOFF_H

#include "engine/base/err.h"

// Returns the pause that follows `earlier` pauses in a row, for a caller that counts them. With none it is `first`, which must not be 0.
static inline uint64_t backoff_nth(uint32_t earlier, uint64_t first, uint64_t most)
{
    return earlier < 64 && first <= most >> earlier ? first << earlier : most;
}

// Returns the pause that follows one of length `last`, for a caller that keeps that length. After 0 it is `first`.
static inline uint64_t backoff_next(uint64_t last, uint64_t first, uint64_t most)
{
    return last > most / 2 ? most : SL_MIN(SL_MAX(2 * last, first), most);
}

#endif
