// Readings of brokers' processes, and the cost that follows from two of each. Pure, except for reading_of_pid. Any thread.
#ifndef SLUICE_BENCH_LOAD_COST_READING_H
#define SLUICE_BENCH_LOAD_COST_READING_H

#include "bench/load/cost/cost.h"

struct reading {
    double cpu_s;     // user and system time of all threads, since the process started
    double resident;  // bytes
    double started_s; // a Unix timestamp, which tells a restart
    double delay_s;   // the figures were taken at most so long after they were due
    char error[160];  // why there are no figures; empty if there are
    double
        thread_ns; // Sluice sets one thread's CPU time once a second, which tells its processes apart; else 0
    bool
        walks; // The JMX exporter 1.x takes these figures first, and then walks over all MBeans whatever the query says.
    double walk_s; // how long that took
};

// Appended to a URL, this spares the JMX exporter 0.x its walk over all MBeans, which can take a broker seconds. Sluice ignores it.
extern const char reading_query[];

// From a page in Prometheus's text format, which may be anything.
struct reading reading_of_page(const char *page);
// Sets the delay and the walk of a reading whose request was sent `sent_s` after it was due, and then took `took_s`.
void reading_time(struct reading *r, double sent_s, double took_s);
// From a process on this machine.
struct reading reading_of_pid(int pid);

// One broker at both ends of the measured time.
struct reading_pair {
    const char *name; // for messages
    struct reading from, to;
    bool is_local; // the readings are of a process id
};

// Sets the state, the brokers, the memory and the cores of `out`, from `n` >= 1 pairs that were due `seconds` apart. The load was
// under way for `busy_s` of those. The cost is unknown if the cluster's `brokers` are more than `n`, or the error could exceed 5 %.
void reading_cost(const struct reading_pair *pairs, uint32_t n, uint32_t brokers, double seconds,
                  double busy_s, struct cost *out);

#endif
