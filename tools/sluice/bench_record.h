// `sluice bench record` and `sluice bench show`. Both return the exit status, after a message unless that is 0.
#ifndef SLUICE_TOOLS_SLUICE_BENCH_RECORD_H
#define SLUICE_TOOLS_SLUICE_BENCH_RECORD_H

#include "tools/cli/cli.h"

// As they were typed; NULL: not given.
struct bench_record_options {
    const char *path, *length, *from, *rate, *json;
    uint32_t timeout_ms;
    bool names, quiet;
    bool given; // any that only `record` takes
};

// Records the cluster of c->brokers and c->security, and shows the result.
int bench_record(struct cli *c, const struct bench_record_options *options, const char *const *patterns,
                 uint32_t patterns_n);

// `json`: a path, "-" for JSON in place of the text, or NULL.
int bench_show(const char *path, const char *json);

#endif
