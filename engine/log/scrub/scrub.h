// Scrubbing reads all files of one log from the disk, in small steps, and checks them. engine/shard/background/scrub.h decides when.
//
// Files are opened by path and read with O_DIRECT. So a removed file is noticed although the log has it open, and no cache is
// used or filled. Between two steps nothing of the log is held, and it may change in any way.
//
// A damaged segment is left to the caller. All other files are *auxiliary*: they follow from the segments or from the log's
// memory, and are written again here.
//
// Fibers of the log's shard.
#ifndef SLUICE_ENGINE_LOG_SCRUB_SCRUB_H
#define SLUICE_ENGINE_LOG_SCRUB_SCRUB_H

#include "engine/log/clean/repair.h"
#include "engine/log/format/scrub_file.h"

enum {
    SCRUB_FILES_COST = 64 << 10
}; // the small files of a segment, or of a partition, count as so many bytes

struct log_scrub;

// What it costs to scrub the log from `at` to its present end, in bytes. No suspension.
uint64_t log_scrub_cost(const struct log *l, const struct scrub_position *at);
// For the batches from `at` to the offset `end`. `at` may be outdated. The caller frees the result with free().
struct log_scrub *log_scrub_begin(const struct scrub_position *at, int64_t end);

struct scrub_step {
    uint64_t cost;            // as log_scrub_cost counts
    struct scrub_position at; // where a later run can go on
    bool done;
    bool found; // `damage` names a segment
    struct log_damage damage;
};
// Checks up to `bytes` of a segment (two or more whole blocks), or some auxiliary files. Returns 0, or -errno if the step has to
// be repeated: -ECANCELED while an operation has the log or the shard stops, or a shortage.
int log_scrub_step(struct log *l, struct log_scrub *x, uint32_t bytes, struct scrub_step *out);
// Reports and replaces the auxiliary file `name` of the log's directory, which the caller could not read. Errors as above; 0 also if
// there is no way to replace it.
int log_scrub_unreadable(struct log *l, const char *name);

#endif
