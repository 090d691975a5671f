#include "engine/io/make.h"

#include <stdio.h>

#include "engine/io/threads/threads.h"
#include "engine/io/uring/uring.h"

static int make_all(int (*create)(const struct io_config *, struct io **, char *, size_t),
                    const struct io_config *cfg, struct io **ios, uint32_t n, struct io_made *out)
{
    struct io_config each = *cfg;
    each.sharing = n;
    for (uint32_t i = 0; i < n; i++) {
        int rc = create(&each, &ios[i], out->err, sizeof(out->err));
        if (!rc)
            continue;
        while (i-- > 0) {
            io_destroy(ios[i]);
            ios[i] = NULL;
        }
        return rc;
    }
    return 0;
}

static int make_uring(const struct io_config *cfg, struct io **ios, uint32_t n, struct io_made *out)
{
    struct uring_probe probe;
    int rc = uring_probe(&probe);
    out->kind = IO_URING;
    snprintf(out->line, sizeof(out->line), "%s", probe.line);
    if (!rc)
        return make_all(uring_create, cfg, ios, n, out);
    snprintf(out->err, sizeof(out->err), "%s", probe.why);
    return rc;
}

static int make_threads(const struct io_config *cfg, struct io **ios, uint32_t n, struct io_made *out)
{
    out->kind = IO_THREADS;
    out->err[0] = 0;
    snprintf(out->line, sizeof(out->line), "epoll, and threads for files");
    return make_all(threads_create, cfg, ios, n, out);
}

int io_make(const struct io_config *cfg, struct io **ios, uint32_t n, struct io_made *out)
{
    *out = (struct io_made){0};
    if (cfg->kind == IO_THREADS)
        return make_threads(cfg, ios, n, out);
    int rc = make_uring(cfg, ios, n, out);
    if (cfg->kind == IO_URING || !rc)
        return rc;
    snprintf(out->warn, sizeof(out->warn), "using threads instead of io_uring, which costs more CPU: %s",
             out->err);
    return make_threads(cfg, ios, n, out);
}
