// The oracle against false alarms: a broker reports damage or missing records only for a replica in which the story has caused them.
// Crashes, failed writes and full disks are no such cause. Without it, a repair would hide a storage bug from all other oracles.
//
// The state is global, because each seed has a process of its own.
#ifndef SLUICE_TESTS_SIM_ALARMS_H
#define SLUICE_TESTS_SIM_ALARMS_H

#include "engine/base/metrics.h"
#include "tests/sim/run.h"

enum {
    ALARM_SEGMENT = 1,   // a damaged or unreadable segment, also of the metadata log
    ALARM_AUXILIARY = 2, // another damaged file
    ALARM_MISSING = 4,   // "records are missing"
    ALARM_ANY = 7,
};

#define ALARM_METADATA_LOG "__cluster_metadata-0"
#define ALARM_WHOLE_DISK   "/" // for a fault that strikes every partition

// Turns the oracle on. Plots do not: they check the reports that they expect.
void alarms_enable(void);
// From now on the brokers of `host` may report these kinds for one partition. `what` is TOPIC-N, or the path of its directory or of a
// file in that. A path outside any partition, such as the journal's, stands for all partitions.
void alarms_allow(const struct sim_host *host, const char *what, uint32_t kinds);
// Every sink of the log passes its lines on to this. A change that only a fetch's full pass has found fails any run at once.
void alarms_see_line(const char *line);
// A clean shutdown has failed or was interrupted. It writes producer snapshots and leader epochs in place, so they may be torn.
static inline void alarms_on_broken_stop(const struct sim_host *host)
{
    alarms_allow(host, ALARM_WHOLE_DISK, ALARM_AUXILIARY);
}
// Once, at the end of a broker's run. Fails the seed if one of its `reactors` has reported anything else.
void alarms_check(struct run *r, const struct sim_host *host, struct metrics *metrics, uint32_t reactors);

#endif
