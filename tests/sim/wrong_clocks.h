// In some stories of a broker or a cluster, one machine's wall clock is wrong by days or years for a while, also across restarts.
// No story lasts long enough for such a leap to take effect. So the usual oracles must find every record, offset, producer and
// transactional id, and the one here watches the expiry clock itself.
#ifndef SLUICE_TESTS_SIM_WRONG_CLOCKS_H
#define SLUICE_TESTS_SIM_WRONG_CLOCKS_H

#include "tests/sim/run.h"

struct broker;

// Sound clocks of a simulated cluster are up to ten minutes off, in either direction, and drift.
enum { WRONG_CLOCKS_TOLERANCE_MS = 30 * 60 * 1000 };

bool wrong_clocks_on(const struct run *r);
void wrong_clocks_set(struct run *r, struct sim_host *host, int32_t node, int64_t error_ms); // 0 corrects it
void wrong_clocks_draw(struct run *r, struct sim_host *host, int32_t node);
// Fails the run if a broker that serves would expire something early, now or after a correction.
void wrong_clocks_check(struct run *r, struct broker *b, int32_t node);

#endif
