// See scrub_metadata.h.
#include "tools/broker/scrub_metadata.h"

#include "engine/base/file_names.h"
#include "engine/base/log.h"
#include "engine/base/must.h"
#include "tools/broker/broker_private.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const uint64_t MS = UINT64_C(1000) * 1000;
enum {
    LOOK_MS = 5000, // at the setting
    PASS_GAP_MIN_MS = 500,
    READ_BYTES = 64 << 10,
    READS_PER_INTERVAL = 1 << 20, // so a pass can take 32 GiB
    BATCH_MAX = 64 << 20,
    TRIES = 3, // of a file: the log may be truncated and appended to while it is read
    RETRY_MS = 200,
    PATH_BYTES = 1400,
};

int64_t broker_scrub_interval_ms(void *broker, struct reactor *r)
{
    const struct broker *b = broker;
    const struct meta_image *img = meta_image_get(r);
    return cfg_int(img ? img->config : b->cfg, CFG_SLUICE_SCRUB_INTERVAL_MS);
}

static uint64_t interval_ns(const struct metadata_scrubber *x)
{
    return (uint64_t)broker_scrub_interval_ms(x->b, x->r) * MS;
}

// Fiber. False: the pass has to end.
static bool pause_for(struct metadata_scrubber *x, uint64_t ns)
{
    if (!x->stopping) {
        timer_set(x->r, &x->timer, reactor_now(x->r) + SL_MIN(ns, LOOK_MS * MS));
        while (x->timer.armed)
            fiber_park();
    }
    return !x->stopping && interval_ns(x);
}

// Removes the whole batches from the front of `bytes`, and adds their length to *valid.
static int take_batches(struct sbuf *bytes, uint64_t *valid)
{
    const uint8_t *p = (const uint8_t *)bytes->data;
    struct batch_info b = {0};
    size_t at = 0;
    int rc = 0;
    while (!(rc = batch_parse(p + at, bytes->len - at, &b)) && batch_crc_ok(p + at))
        at += b.size;
    *valid += at;
    bytes->len -= at;
    memmove(bytes->data, p + at, bytes->len);
    return rc == -EAGAIN && bytes->len <= BATCH_MAX ? 0 : -EBADMSG;
}

// Reads the file as far as it reaches now. *valid: the length of its valid batches.
static int read_file(struct metadata_scrubber *x, const char *path, uint64_t *valid)
{
    struct io_stat st = {0};
    struct sbuf bytes;
    int rc = fio_stat(path, &st);
    io_file f = rc ? rc : fio_open(path, IO_RDONLY | IO_DIRECT, 0);
    if (f < 0)
        return f;
    uint8_t *block = aligned_alloc(IO_BLOCK, READ_BYTES);
    sbuf_init(&bytes);
    for (rc = block ? 0 : -ENOMEM; !rc && *valid < st.size;) {
        uint64_t pos = *valid + bytes.len;
        int n = pos % IO_BLOCK ? 0 : fio_read_once(f, block, READ_BYTES, pos);
        if (n <= 0) {
            rc = n ? n : -EBADMSG;
            break;
        }
        reactor_count(x->r, METRIC_DISK_BYTES_SCRUB, (uint64_t)n);
        reactor_count(x->r, METRIC_DISK_REQUESTS_SCRUB, 1);
        rc = sbuf_append(&bytes, block, (size_t)n);
        if (!rc)
            rc = take_batches(&bytes, valid);
        if (!pause_for(x, interval_ns(x) / READS_PER_INTERVAL))
            rc = -ECANCELED;
    }
    sbuf_free(&bytes);
    free(block);
    (void)fio_close(f);
    return rc;
}

// Only a failure that repeats at one position is damage.
static void check_file(struct metadata_scrubber *x, const char *path)
{
    uint64_t position = 0;
    for (int i = 0; i < TRIES; i++) {
        uint64_t valid = 0;
        int rc = pause_for(x, i ? RETRY_MS * MS : 0) ? read_file(x, path, &valid) : -ECANCELED;
        if ((rc != -EBADMSG && rc != -EIO) || (i && valid != position))
            return;
        position = valid;
    }
    if (broker_error(x->b, NULL)) // a failed write leaves a torn end, which the next start removes
        return;
    reactor_count(x->r, METRIC_SCRUB_FOUND_METADATA, 1);
    sl_log(SL_ERROR, "scrub",
           "a metadata file is damaged, and the next start may be refused: see docs/SCRUBBING.md file=%s "
           "position=%llu",
           path, (unsigned long long)position);
}

// A standalone broker's metadata log is a partition of a shard.
static bool is_checked(void *arg, const struct io_dirent *e)
{
    const struct metadata_scrubber *x = arg;
    int64_t offset = 0;
    int32_t epoch = 0;
    if (file_parse_snapshot(e->name, &offset, &epoch))
        return true;
    return cfg_clustered(x->b->cfg) && file_name_offset(e->name) >= 0 &&
           !strcmp(e->name + FILE_OFFSET_DIGITS, ".log");
}

static void pass_fiber(void *arg)
{
    struct metadata_scrubber *x = arg;
    char dir[PATH_BYTES - 300], path[PATH_BYTES];
    struct sbuf names;
    sbuf_init(&names);
    (void)snprintf(dir, sizeof(dir), "%s/" META_TOPIC_NAME "-0", x->b->dirs[x->b->meta_dir].path);
    (void)fio_names(dir, is_checked, x, &names);
    for (size_t at = 0; at < names.len; at += strlen(names.data + at) + 1) {
        (void)snprintf(path, sizeof(path), "%s/%.255s", dir, names.data + at);
        check_file(x, path);
    }
    sbuf_free(&names);
    x->fiber = NULL;
    if (x->stopping)
        reactor_service_stopped(x->r, &x->svc);
    else
        timer_set(x->r, &x->timer, reactor_now(x->r) + PASS_GAP_MIN_MS * MS);
}

static void on_timer(struct timer *t)
{
    struct metadata_scrubber *x = SL_CONTAINER_OF(t, struct metadata_scrubber, timer);
    if (x->fiber) {
        fiber_wake(x->fiber);
        return;
    }
    uint64_t now = reactor_now(x->r), interval = interval_ns(x);
    uint64_t due = interval ? x->began_at + interval / 2 : UINT64_MAX;
    if (due > now) {
        timer_set(x->r, t, SL_MIN(due, now + LOOK_MS * MS));
        return;
    }
    x->began_at = now;
    x->fiber = must_have(fiber_spawn(x->r, pass_fiber, x, 0));
}

static void on_stop(struct service *svc)
{
    struct metadata_scrubber *x = SL_CONTAINER_OF(svc, struct metadata_scrubber, svc);
    x->stopping = true;
    timer_cancel(x->r, &x->timer);
    if (x->fiber)
        fiber_wake(x->fiber);
    else
        reactor_service_stopped(x->r, svc);
}

void metadata_scrubber_start(struct metadata_scrubber *x, struct broker *b, struct reactor *r)
{
    *x = (struct metadata_scrubber){.svc = {.kind = SVC_SYS, .name = "metadata scrubber", .on_stop = on_stop},
                                    .b = b,
                                    .r = r,
                                    .began_at = io_now_ns(reactor_io(r))};
    reactor_add_service(r, &x->svc);
    timer_init(&x->timer, on_timer);
    timer_set(r, &x->timer, x->began_at + PASS_GAP_MIN_MS * MS);
}
