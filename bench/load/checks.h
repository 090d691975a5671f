// Whether a run has measured the cluster, and with the load that was asked for. A cluster that is slow or down fails no check if records
// are written: their latencies are the result. Pure but for checks_thread_use; any thread.
#ifndef SLUICE_BENCH_LOAD_CHECKS_H
#define SLUICE_BENCH_LOAD_CHECKS_H

#include "engine/base/sbuf.h"

struct conduct;
struct json;

enum check { CHECK_CPU, CHECK_SCHEDULE, CHECK_GROUP, CHECK_RECORDS, CHECK_COMPRESSION, CHECK_FETCH, CHECKS };
enum { CHECKS_FAILED = 4 }; // the exit status
enum { CHECK_TEXT_MAX = 384 };

// Of one thread since its start, in ns.
struct thread_use {
    uint64_t at;     // the reactor's clock
    uint64_t cpu;    // it ran
    uint64_t queued; // it had work, and waited for a core; 0 if the kernel does not count that
};

// The busiest thread in some span of time, or all threads together if only they are saturated.
struct busiest {
    double cpu_s;
    double running, busy; // shares of the span; the second includes the wait for a core
    bool together;        // `running` is then a share of all cores
    bool core_is_free;    // another thread could have run
};

// Of the calling thread. It reads a file of /proc.
struct thread_use checks_thread_use(uint64_t now);
// Of `n` threads between two samples of each. The span ends at `until` (ns), if that is earlier. The process may use `cores`.
struct busiest checks_busiest(const struct thread_use *from, const struct thread_use *to, uint32_t n,
                              uint32_t cores, uint64_t until);
// Whether that thread seldom waited for the cluster. A span that is too short to tell does not count.
bool checks_is_saturated(struct busiest thread);

// Sets c->failed from a finished result. What is set already stays.
void checks_run(struct conduct *c);
// Adds the failed checks in the JSON of one generator's result, which is untrusted.
void checks_merge(struct conduct *c, const struct json *result, int64_t generator);
// The first that failed, or CHECKS.
enum check checks_first_failed(const struct conduct *c);
// Whether a check other than CHECK_CPU failed. With that one alone the throughput is still a lower bound.
bool checks_spoil(const struct conduct *c);
// A few words on why a comparison names no winner.
const char *checks_reason(enum check check);

// These append a line for each failed check, and the members "valid" and "failed_checks".
void checks_text(const struct conduct *c, struct sbuf *out);
void checks_json(const struct conduct *c, struct sbuf *out);

#endif
