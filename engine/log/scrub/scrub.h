// Scrubbing finds silent corruption in data that no consumer reads. It reads all files of one log from the disk, in small steps, and
// checks them. A *pass* over a log is log_scrub_begin, and then log_scrub_step until a step is `done`. engine/shard/background/scrub.h
// decides when the steps run.
//
// Files are opened by path and read with O_DIRECT. So a removed file is noticed although the log has it open, and no cache is used or
// filled. Between two steps nothing of the log is held, and the log may change in any way.
//
// A damaged segment is reported to the caller, which arranges its repair. All other files are *auxiliary*: they follow from the segments
// or from the log's memory, and are written again here.
//
// The functions run on the log's shard, and those that read run in a fiber.
#ifndef SLUICE_ENGINE_LOG_SCRUB_SCRUB_H
#define SLUICE_ENGINE_LOG_SCRUB_SCRUB_H

#include "engine/log/clean/repair.h"
#include "engine/log/format/scrub_file.h"

// In the cost of a pass, the small files of one segment, or of the partition, count as this many bytes.
enum { SCRUB_FILES_COST = 64 << 10 };

struct log_scrub;

// Returns the cost, in bytes, of scrubbing the log from `at` to its present end. No suspension.
uint64_t log_scrub_cost(const struct log *l, const struct scrub_position *at);
// Begins a pass over the batches from `at` to the offset `end`. `at` may be outdated. The caller frees the result with free().
struct log_scrub *log_scrub_begin(const struct scrub_position *at, int64_t end);

// The result of one step.
struct scrub_step {
    uint64_t cost;            // bytes, as log_scrub_cost counts them
    struct scrub_position at; // where the pass can continue, also after a restart
    bool done;                // the pass has checked the whole log
    bool found;               // a segment is damaged, and `damage` names it
    struct log_damage damage;
};
// Checks up to `bytes` of a segment (two or more whole blocks), or some auxiliary files. Returns 0, or -errno if the step has to
// be repeated: -ECANCELED while a truncation, a move or a deletion has the log or the shard stops; or a shortage of memory or descriptors.
int log_scrub_step(struct log *l, struct log_scrub *x, uint32_t bytes, struct scrub_step *out);
// Reports and replaces the auxiliary file `name` of the log's directory, which the caller could not read. Errors as above; 0 also if
// there is no way to replace it.
int log_scrub_unreadable(struct log *l, const char *name);

#endif
