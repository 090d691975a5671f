// See whole_write.h.
#include "engine/io/whole_write.h"

#include "engine/base/time_units.h"

#include <errno.h>

enum { STUCK_MAX = 64 };
static const uint64_t AGAIN_NS = 100 * MS, END_NS = 10 * SECOND;

int whole_write_advance(struct whole_write *w, uint32_t end, int32_t res)
{
    if (res < 0 && res != -EINTR && res != -EAGAIN)
        return res;
    // A short write may end inside a block: that block is written again, whole.
    uint32_t whole = res > 0 ? SL_ALIGN_DOWN((uint32_t)res, (uint32_t)IO_BLOCK) : 0;
    SL_ASSERT(whole <= end - w->at);
    w->at += whole;
    w->stuck = whole ? 0 : w->stuck + 1;
    if (w->at == end)
        return 0;
    return w->stuck < STUCK_MAX ? -EAGAIN : -EIO;
}

static struct whole_write *write_of(struct list_node *n)
{
    return list_entry(n, struct whole_write, node);
}

void space_wait_init(struct space_wait *s, void (*again)(struct timer *t))
{
    list_init(&s->writes);
    timer_init(&s->again, again);
}

void space_wait_add(struct space_wait *s, struct reactor *r, struct whole_write *w, uint64_t order, int err)
{
    w->waits = true;
    s->error = err;
    if (!s->again.armed)
        timer_set(r, &s->again, reactor_now(r) + AGAIN_NS);
    if (w->short_since)
        return;
    struct list_node *behind = s->writes.next;
    while (behind != &s->writes && write_of(behind)->order < order)
        behind = behind->next;
    list_insert_before(behind, &w->node);
    w->order = order;
    w->short_since = SL_MAX(reactor_now(r), UINT64_C(1));
}

struct whole_write *space_wait_next(struct space_wait *s)
{
    list_foreach(n, &s->writes)
    {
        if (write_of(n)->waits) {
            write_of(n)->waits = false;
            return write_of(n);
        }
    }
    return NULL;
}

bool space_wait_remove(struct whole_write *w)
{
    if (!w->short_since)
        return false;
    list_remove(&w->node);
    w->short_since = 0;
    return true;
}

uint64_t space_wait_since(const struct space_wait *s)
{
    return list_empty(&s->writes) ? 0 : write_of(s->writes.next)->short_since;
}

// Coordinators wait for their appends, and a stop waits for them first: so it counts from when it was asked for.
bool space_wait_is_over(const struct space_wait *s, struct reactor *r, bool ending)
{
    return (ending || reactor_group_stopping(reactor_get_group(r))) &&
           reactor_now(r) >= space_wait_since(s) + END_NS;
}
