#include "engine/client/program.h"

#include <stdio.h>

#include "engine/io/fiber.h"
#include "engine/io/make.h"

enum { STACK = 512 << 10, ENTRIES = 64 };

struct program {
    int (*fn)(void *arg);
    void *arg;
    int result;
    bool over;
};

static void run(void *arg)
{
    struct program *p = arg;
    p->result = p->fn(p->arg);
    p->over = true;
}

int client_program(int (*fn)(void *arg), void *arg, char *err, size_t err_cap)
{
    struct program p = {.fn = fn, .arg = arg};
    struct io *io;
    struct io_made made;
    int rc = io_make(&(struct io_config){.entries = ENTRIES, .sockets = 1024}, &io, 1, &made);
    if (rc) {
        snprintf(err, err_cap, "%s", made.err);
        return rc;
    }
    struct reactor_group *g = reactor_group_create(1, &io, 16, NULL);
    SL_ASSERT(g && fiber_spawn(reactor_group_get(g, 0), run, &p, STACK));
    reactor_run_until(reactor_group_get(g, 0), &p.over);
    reactor_group_destroy(g);
    io_destroy(io);
    return p.result;
}
