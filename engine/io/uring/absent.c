// A build without liburing 2.3 has this file for uring.h. Programs then behave as where the kernel refuses io_uring.
#include <errno.h>
#include <stdio.h>

#include "engine/io/uring/uring.h"

#define ABSENT "this build has no io_uring: build with liburing 2.3 or later, or use the release package"

int uring_probe(struct uring_probe *p)
{
    *p = (struct uring_probe){.why = ABSENT};
    return -EOPNOTSUPP;
}

int uring_create(const struct io_config *cfg, struct io **out, char *err, size_t err_cap)
{
    (void)snprintf(err, err_cap, ABSENT);
    return -EOPNOTSUPP;
}

void uring_keep_workers_off(struct io *io, size_t cpu) {}
