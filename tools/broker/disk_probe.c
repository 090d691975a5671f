#include "tools/broker/disk_probe.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/file_names.h"
#include "engine/base/log.h"
#include "engine/base/path_sizes.h"
#include "engine/io/fiber.h"
#include "tools/broker/syncs.h"

enum { WRITERS = 64 }; // enough in flight to reach the rate where a write takes up to 4 ms
enum { BLOCKS = 256, FILE_BYTES = BLOCKS * IO_BLOCK };
enum { STRIDE = 67 }; // in blocks; a volume may count adjacent writes as one, and no two in flight are
// Neither a pause of the machine nor another program's writes should decide. The pauses between attempts double.
enum { ATTEMPTS = 4, LATER_ATTEMPTS = 2, FIRST_PAUSE_NS = 75000000 };
// A local SSD that protects its cache takes under 0.1 ms for a synced write, and network volumes take 0.25 ms or more.
enum { LOCAL_NS = 200000, ROUND_TRIPS = 15 };
enum { RESULT_BYTES = 256, ROUNDED_TO = 1000 };
static const uint64_t SECOND_NS = 1000000000, BEHIND_NS = 20000000;

struct probe {
    struct reactor *r;
    io_file file;
    uint8_t *bytes;
    bool local;
    int err;
    // An attempt ends after a second, after `most` writes, or when it falls behind `least` a second.
    uint64_t least, most;
    uint64_t began, took, started, finished;
    uint64_t half_ns, half_finished; // at the end of its first half second
    bool behind;
    struct fiber_wait writers;
};

// A volume that is restored from a snapshot often has the same device number and inode, but never the same serial number.
static int print_result(const char *dir, int iops, char out[RESULT_BYTES])
{
    struct io_stat st;
    char serial[128];
    int rc = fio_stat(dir, &st);
    if (rc)
        return rc;
    (void)syncs_read_device(st.device, "", "{dm/uuid,md/uuid,wwid,serial,device/wwid}", serial,
                            sizeof(serial));
    return snprintf(out, RESULT_BYTES, "iops=%d\ndevice=%" PRIu64 " inode=%" PRIu64 " serial=%s\n", iops,
                    st.device, st.inode, serial);
}

int disk_probe_load(const char *dir)
{
    char path[SL_PATH_BYTES], expected[RESULT_BYTES];
    uint8_t *stored = NULL;
    size_t n = 0;
    (void)snprintf(path, sizeof(path), "%s/" IOPS_FILE, dir);
    if (fio_read_file(path, RESULT_BYTES, &stored, &n))
        return -ENOENT;
    long number = n > strlen("iops=") ? strtol((const char *)stored + strlen("iops="), NULL, 10) : 0;
    int iops = number > 0 && number <= INT32_MAX && number % ROUNDED_TO == 0 ? (int)number : 0;
    bool matches = print_result(dir, iops, expected) == (int)n && !memcmp(stored, expected, n);
    free(stored);
    return matches ? iops : -ENOENT;
}

static void write_next(struct probe *p)
{
    uint64_t at = p->started++ * STRIDE % BLOCKS * IO_BLOCK;
    int rc = fio_write(p->file, p->bytes + at, IO_BLOCK, at, IO_WRITE_DSYNC);
    p->err = p->err ? p->err : rc;
}

// By the median.
static bool is_local(struct probe *p)
{
    int quick = 0, slow = 0;
    while (SL_MAX(quick, slow) <= ROUND_TRIPS / 2 && !p->err) {
        uint64_t began = reactor_now(p->r);
        write_next(p);
        if (reactor_now(p->r) - began < LOCAL_NS)
            quick++;
        else
            slow++;
    }
    return quick > slow;
}

static void writer(void *arg)
{
    struct probe *p = arg;
    while (p->started < p->most && p->took <= SECOND_NS + BEHIND_NS && !p->behind && !p->err) {
        write_next(p);
        p->took = reactor_now(p->r) - p->began;
        p->behind |= p->took > ++p->finished * SECOND_NS / p->least + BEHIND_NS;
        if (p->took <= SECOND_NS / 2) {
            p->half_ns = p->took;
            p->half_finished = p->finished;
        }
    }
    fiber_wait_done(&p->writers);
}

// Returns the rate that counts, or 0.
static uint64_t attempt(struct probe *p, uint64_t least, uint64_t most)
{
    p->least = p->local ? least : DISK_PROBE_VOLUME_IOPS;
    p->most = p->local ? SL_MAX(most, (uint64_t)DISK_PROBE_VOLUME_IOPS) : DISK_PROBE_VOLUME_IOPS;
    p->took = p->started = p->finished = p->half_ns = p->half_finished = 0;
    p->behind = false;
    p->began = reactor_now(p->r);
    for (int i = 0; i < WRITERS && !p->err; i++) {
        if (fiber_spawn(p->r, writer, p, 0))
            fiber_wait_add(&p->writers, 1);
        else
            p->err = -ENOMEM;
    }
    fiber_wait(&p->writers);
    if (p->behind || p->err)
        return 0;
    if (p->finished == p->most && p->took <= SECOND_NS + BEHIND_NS)
        return p->most;
    // The second half alone is free of a burst that a limiter allows at first.
    uint64_t rate = SL_MIN(p->finished * SECOND_NS / p->took,
                           (p->finished - p->half_finished) * SECOND_NS / (p->took - p->half_ns));
    return p->local ? (rate + ROUNDED_TO / 2) / ROUNDED_TO * ROUNDED_TO : 0;
}

// As in a journal, the timed writes overwrite blocks that were written before.
static int measure(struct probe *p, int stored, struct disk_probe_goal goal)
{
    uint64_t best = (uint64_t)SL_MAX(stored, 0), next = goal.least;
    p->bytes = aligned_alloc(IO_BLOCK, FILE_BYTES);
    if (!p->bytes)
        return -ENOMEM;
    memset(p->bytes, 'p', FILE_BYTES); // some disks skip zeros
    int rc = fio_fallocate(p->file, 0, FILE_BYTES);
    rc = rc ? rc : fio_write(p->file, p->bytes, FILE_BYTES, 0, 0);
    p->err = rc ? rc : fio_fsync(p->file, false);
    for (int i = 0; i < (stored < 0 ? ATTEMPTS : LATER_ATTEMPTS) && best < goal.most && !p->err; i++) {
        if (i)
            fiber_sleep((uint64_t)FIRST_PAUSE_NS << (i - 1));
        p->local = p->local || is_local(p);
        if (!p->local && best >= DISK_PROBE_VOLUME_IOPS)
            continue;
        while (next <= best)
            next *= 2;
        uint64_t rate = attempt(p, next, goal.most);
        best = SL_MAX(best, rate);
    }
    free(p->bytes);
    return p->err ? p->err : (int)best;
}

int disk_probe_run(const char *dir, int stored, struct disk_probe_goal goal)
{
    SL_ASSERT(goal.least && goal.least <= goal.most && goal.most % ROUNDED_TO == 0);
    if (stored >= (int64_t)goal.most)
        return stored;
    char path[SL_PATH_BYTES], result[RESULT_BYTES];
    (void)snprintf(path, sizeof(path), "%s/" PROBE_FILE, dir);
    struct probe p = {.r = fiber_reactor(fiber_current()),
                      .file = fio_open(path, IO_RDWR | IO_CREATE | IO_TRUNC | IO_DIRECT | IO_COMMITS, 0600)};
    if (p.file < 0)
        return p.file;
    uint64_t began = reactor_now(p.r);
    int iops = measure(&p, stored, goal);
    (void)fio_close(p.file);
    (void)fio_unlink(path, false);
    if (iops < 0)
        return iops;
    sl_log(SL_INFO, "broker", "the disk %s %" PRIu64 " synced writes a second dir=%s local=%s ms=%" PRIu64,
           iops ? "reaches" : "does not reach", iops ? (uint64_t)iops : p.least, dir,
           p.local ? "true" : "false", (reactor_now(p.r) - began) / 1000000);
    int n = iops == stored ? 0 : print_result(dir, iops, result);
    (void)snprintf(path, sizeof(path), "%s/" IOPS_FILE, dir);
    if (n > 0)
        (void)fio_write_file(path, result, (size_t)n); // or the next start probes again
    return iops;
}
