// A reader fetches partitions, with a fiber for each leader, and delivers their records. Fibers.
#ifndef SLUICE_ENGINE_CLIENT_READER_H
#define SLUICE_ENGINE_CLIENT_READER_H

#include "engine/client/client.h"
#include "engine/io/fiber.h"
#include "engine/batch/record.h"

struct reader_part {
    const char *topic;
    int32_t partition;
    int64_t at;     // the next offset to read
    int64_t until;  // the end, exclusive; INT64_MAX: none
    int32_t leader; // reader.c's
};

struct reader_record {
    const struct reader_part *part;
    int64_t offset, timestamp; // ms of the epoch
    bool appended;             // it is the broker's time, not the producer's
    bool transactional;
    bool aborted; // see takes_aborted
    struct record r;
    unsigned codec; // enum batch_codec, of its batch
};

enum { READER_NO_RESET = -100 }; // auto.offset.reset=none

struct reader {
    struct client *client;
    struct reader_part *parts;
    uint32_t parts_n;
    bool committed;      // leaves out what belongs to open and aborted transactions
    bool takes_aborted;  // with `committed`: `take` also gets aborted records, marked as such
    bool checks_offsets; // fails with -EAGAIN at a base offset that contradicts the rest of its response
    int32_t fetch_bytes; // of an answer; 0: 16 MiB
    int32_t part_bytes;  // of one partition in it; 0: 1 MiB
    uint32_t plain_max;  // bytes of a batch once unpacked; 0: 1 GiB
    // Where a partition continues whose offset is out of range: CLIENT_EARLIEST, CLIENT_LATEST, a time in ms of the epoch, or
    // READER_NO_RESET to fail. 0: at the nearer end of its log.
    int64_t reset;
    // Each record, in order within its partition. May wait; then another leader's may come meanwhile. False: enough.
    bool (*take)(void *arg, const struct reader_record *r);
    // Each whole batch before its records, markers and aborted ones too; the first may begin below `at`. Returns whether `take` gets its
    // records. It must not wait. NULL: none.
    bool (*take_batch)(void *arg, const struct reader_part *p, const uint8_t *batch,
                       const struct batch_info *b);
    void (*pause)(void *arg); // after each answer's records, may wait; NULL: none
    void *arg;
    // The offsets from p->at to before `next` were deleted before they were read, and the reader continues behind them. It must not
    // wait. NULL: none.
    void (*deleted)(void *arg, const struct reader_part *p, int64_t next);
    void *deleted_arg;
    bool stop;           // may be set at any time: the reader ends within half a second
    bool done;           // beside stop: a member of a group leaves it, too
    bool stale;          // the topics or their partitions have changed: a member of a group joins it again
    bool joining;        // set by a member of a group while it waits for its partitions
    uint64_t joining_ns; // and how long it has waited in all
    uint64_t fetched;    // bytes of records in all responses so far
    int rc;              // reader.c's
    bool moved, failing;
    uint64_t recheck_at; // when to look for missing leaders again
    uint32_t found;
    struct fiber_wait running;
};

// Sets the offset of each partition whose `at` is negative. `where` is as `reset`, but not 0. 0, or -errno with client_error.
int reader_place(struct reader *r, int64_t where);

// Reads until each partition is at its end, `take` had enough, or `stop`. 0, or -errno with client_error: -ENOENT if a partition
// does not exist.
int reader_run(struct reader *r);

#endif
