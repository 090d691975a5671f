// Open segment files of a shard, in the order of their use, and the limit on their number.
//
// A file stays open, so that its next user does not wait. At the limit, opening one first closes the one used longest ago that
// nobody is at work on. Records that are not written back yet do not keep a file open, and appending needs none.
//
// There always is one to close, because few can be at work at a time: appends that need a file and reads each wait in a lane of
// their own, and background work takes files_workers fibers. Nobody waits for a place while holding one, so nothing deadlocks.
// A limit of a few dozen may still be less than these need. Then it is exceeded by that much, and the lanes narrow to one job.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_FILES_H
#define SLUICE_ENGINE_LOG_SEGMENT_FILES_H

#include <stdbool.h>
#include <stdint.h>

#include "engine/io/reactor.h"

struct segment;
struct log_env;

enum files_lane { FILES_APPENDS, FILES_READS, FILES_FETCHES, FILES_LANES };

struct files {
    struct list_node open;                 // segments by files_node, the one used longest ago first
    uint32_t n, max;                       // max 0: without limit
    uint32_t spares;                       // files that are open for segments to come (ahead.h); they count
    uint32_t opening;                      // and so do those that are being opened
    struct list_node waiting[FILES_LANES]; // struct files_job
    uint32_t running[FILES_LANES];
    struct timer again;                      // there was no memory for a fiber
    bool (*in_use)(const struct segment *s); // whether its log is at work on the file; set by the log's room
};

void files_init(struct files *f, uint32_t max, bool (*in_use)(const struct segment *s));
// Fiber. Around the opening of a segment's file: the first makes a place for it, which the second gives back.
void files_open_begin(struct log_env *env);
void files_open_end(struct log_env *env);
// Fiber. During recovery, which holds nothing and has one fiber for a log: at the limit, closes the other files of the log of `s`.
void files_close_siblings(struct segment *s);
// A segment's file was opened; closed (harmless if it is not on the list); used.
void files_opened(struct segment *s);
void files_closed(struct segment *s);
void files_used(struct segment *s);
// Whether more are open than the limit allows.
static inline bool files_over_limit(const struct files *f)
{
    return f->max && f->n + f->spares > f->max;
}
// Whether one more spare may be open: they take a quarter of the limit at most.
bool files_allow_spare(const struct files *f);
// How many of `wanted` fibers may work on files side by side; at least one, if any is wanted.
uint32_t files_workers(const struct files *f, uint32_t wanted);

// Fiber. Closes what is beyond the limit, as far as nobody is at work on it.
void files_trim(struct log_env *env);
// Fiber. The process has run out of descriptors: closes an eighth of the files.
void files_relieve(struct log_env *env);

// Work on segment files, of which clients can ask for any amount at once. Part of its owner, which may free it in `run`.
struct files_job {
    struct list_node node;
    struct log_env *env;
    enum files_lane lane;
    uint64_t since; // when it was submitted, monotonic ns
    void (*run)(struct files_job *job);
};
// Calls `run` in a fiber of its own, never inside this call, when the jobs ahead of it in the lane leave a place.
void files_submit(struct log_env *env, enum files_lane lane, struct files_job *job,
                  void (*run)(struct files_job *job));
// Moves a job that was just submitted to the front of its lane, if it has to wait.
void files_put_first(struct files_job *job);

#endif
