#include "engine/log/segment/later.h"

#include "engine/io/fiber.h"
#include "engine/log/segment/env.h"

void later_init(struct later *q, uint32_t most)
{
    *q = (struct later){.most = most};
    list_init(&q->waiting);
}

void later_work_init(struct later_work *w, struct log_home *l, void (*run)(struct later_work *w, bool go))
{
    *w = (struct later_work){.log = l, .run = run};
    list_init(&w->node);
}

static void later_fiber(void *arg)
{
    struct later *q = arg;
    struct list_node *n;
    while ((n = list_pop_front(&q->waiting))) {
        struct later_work *w = list_entry(n, struct later_work, node);
        struct log_home *l = w->log;
        gate_join(&l->gate); // one that is being closed says so itself
        w->run(w, true);
        gate_leave(&l->gate);
    }
    q->running--;
}

// Without memory for a fiber it waits for the next call.
static void add(struct later *q, struct later_work *w, bool urgent, uint32_t most)
{
    if (!list_linked(&w->node)) {
        if (urgent)
            list_push_front(&q->waiting, &w->node);
        else
            list_push_back(&q->waiting, &w->node);
    }
    if (q->running < most && fiber_spawn(w->log->env->r, later_fiber, q, 0))
        q->running++;
}

void later_add(struct later *q, struct later_work *w, bool urgent)
{
    add(q, w, urgent, q->most);
}

void later_add_many(struct later *q, struct later_work *w, uint32_t times)
{
    add(q, w, true, files_workers(&w->log->env->files, q->most * times));
}

void later_forget(struct later *q, const struct log_home *l)
{
    list_foreach_safe(n, &q->waiting)
    {
        struct later_work *w = list_entry(n, struct later_work, node);
        if (w->log != l)
            continue;
        list_remove(n);
        w->run(w, false);
    }
}
