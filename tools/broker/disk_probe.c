#include "tools/broker/disk_probe.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/file_names.h"
#include "engine/base/log.h"
#include "engine/base/path_sizes.h"
#include "engine/config/roles.h"
#include "engine/io/fiber.h"
#include "tools/broker/syncs.h"

enum { WRITERS = 64 }; // enough in flight to reach the rate where a write takes up to 4 ms
enum { BLOCKS = 256, FILE_BYTES = BLOCKS * IO_BLOCK };
enum { STRIDE = 67 }; // in blocks; a volume may count adjacent writes as one, and no two in flight are
// The result stays, so neither a pause of the machine nor another program's writes must decide it. The pauses between attempts double.
enum { ATTEMPTS = 4, FIRST_PAUSE_NS = 75000000 };
enum { RESULT_BYTES = 256 };
static const uint64_t WRITE_NS = 1000000000 / ROLES_PROBED_IOPS, BEHIND_NS = 20000000;

struct probe {
    struct reactor *r;
    io_file file;
    uint8_t *bytes;
    uint64_t began;
    uint32_t started, finished;
    bool behind;
    int err;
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
    int iops = strncmp((const char *)stored, "iops=0", strlen("iops=0")) == 0 ? 0 : ROLES_PROBED_IOPS;
    bool matches = print_result(dir, iops, expected) == (int)n && !memcmp(stored, expected, n);
    free(stored);
    return matches ? iops : -ENOENT;
}

static void writer(void *arg)
{
    struct probe *p = arg;
    while (p->started < ROLES_PROBED_IOPS && !p->behind && !p->err) {
        uint64_t at = (uint64_t)p->started++ * STRIDE % BLOCKS * IO_BLOCK;
        int rc = fio_write(p->file, p->bytes + at, IO_BLOCK, at, IO_WRITE_DSYNC);
        p->err = p->err ? p->err : rc;
        p->behind |= reactor_now(p->r) - p->began > ++p->finished * WRITE_NS + BEHIND_NS;
    }
    fiber_wait_done(&p->writers);
}

static void attempt(struct probe *p)
{
    p->started = p->finished = 0;
    p->behind = false;
    p->began = reactor_now(p->r);
    for (int i = 0; i < WRITERS && !p->err; i++) {
        if (fiber_spawn(p->r, writer, p, 0))
            fiber_wait_add(&p->writers, 1);
        else
            p->err = -ENOMEM;
    }
    fiber_wait(&p->writers);
}

// As in a journal, the timed writes overwrite blocks that were written before.
static int measure(struct probe *p)
{
    p->bytes = aligned_alloc(IO_BLOCK, FILE_BYTES);
    if (!p->bytes)
        return -ENOMEM;
    memset(p->bytes, 'p', FILE_BYTES); // some disks skip zeros
    int rc = fio_fallocate(p->file, 0, FILE_BYTES);
    rc = rc ? rc : fio_write(p->file, p->bytes, FILE_BYTES, 0, 0);
    p->err = rc ? rc : fio_fsync(p->file, false);
    p->behind = true;
    for (int i = 0; i < ATTEMPTS && p->behind && !p->err; i++) {
        if (i)
            fiber_sleep((uint64_t)FIRST_PAUSE_NS << (i - 1));
        attempt(p);
    }
    free(p->bytes);
    return p->err;
}

int disk_probe_run(const char *dir)
{
    char path[SL_PATH_BYTES], result[RESULT_BYTES];
    (void)snprintf(path, sizeof(path), "%s/" PROBE_FILE, dir);
    struct probe p = {.r = fiber_reactor(fiber_current()),
                      .file = fio_open(path, IO_RDWR | IO_CREATE | IO_TRUNC | IO_DIRECT | IO_COMMITS, 0600)};
    if (p.file < 0)
        return p.file;
    int rc = measure(&p);
    uint64_t ms = (reactor_now(p.r) - p.began) / 1000000;
    (void)fio_close(p.file);
    (void)fio_unlink(path, false);
    if (rc)
        return rc;
    sl_log(SL_INFO, "broker", "the disk %s %d synced writes a second dir=%s writes=%u ms=%" PRIu64,
           p.behind ? "does not reach" : "reaches", ROLES_PROBED_IOPS, dir, p.finished, ms);
    int iops = p.behind ? 0 : ROLES_PROBED_IOPS, n = print_result(dir, iops, result);
    (void)snprintf(path, sizeof(path), "%s/" IOPS_FILE, dir);
    if (n > 0)
        (void)fio_write_file(path, result, (size_t)n); // or the next start probes again
    return iops;
}
