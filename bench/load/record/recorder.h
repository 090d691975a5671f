// `sluice bench record` reads topics of any Kafka cluster, and writes a recording. It joins no group and changes nothing.
#ifndef SLUICE_BENCH_LOAD_RECORD_RECORDER_H
#define SLUICE_BENCH_LOAD_RECORD_RECORDER_H

#include "engine/base/err.h"

struct link_security;

struct recorder_config {
    const char *brokers;
    struct link_security *security; // finished
    const char *const *patterns;    // of topics, as source_selects takes them
    uint32_t patterns_n;
    const char *path;    // of the file; an earlier one is replaced only on success
    uint32_t length_ms;  // at most RECORDING_LENGTH_MAX
    int64_t from_ms;     // since the epoch, in the past; -1: from now on
    uint64_t rate;       // bytes a second that it may read
    uint32_t timeout_ms; // of a request; 0: 30 s
    bool names;          // the file keeps the names of topics and groups
    bool quiet;
};

// Call it from a thread without a reactor. SIGINT, SIGTERM and SIGHUP end the recording early, and keep it. 0, or 1 after a message.
int recorder_run(const struct recorder_config *config);

#endif
