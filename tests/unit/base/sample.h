// With SLUICE_SEEDS=1, as `tools/test` sets it without --long, the costly loops play a sample of their seeds or rounds.
#ifndef SLUICE_TESTS_UNIT_BASE_SAMPLE_H
#define SLUICE_TESTS_UNIT_BASE_SAMPLE_H

#include <stdlib.h>
#include <string.h>

static inline unsigned sample_of(unsigned few, unsigned all)
{
    const char *s = getenv("SLUICE_SEEDS");
    return s && !strcmp(s, "1") ? few : all;
}

#endif
