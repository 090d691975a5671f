#include "tools/sluiced/metrics.h"

#include <errno.h>

#include "engine/base/log.h"
#include "tools/sluiced/side.h"

static struct {
    struct endpoint *endpoint;
    struct side *side;
    int rc;
    char err[1024];
} the;

static void open_fiber(void *arg)
{
    the.rc = endpoint_open(the.endpoint, the.err, sizeof(the.err));
}

static void close_fiber(void *arg)
{
    endpoint_close(the.endpoint);
}

bool daemon_metrics_open(const struct config *cfg)
{
    the.rc = endpoint_create(cfg, &the.endpoint, the.err, sizeof(the.err));
    if (the.endpoint && !(the.side = side_start(cfg, "metrics", the.err, sizeof(the.err))))
        the.rc = -EAGAIN;
    if (the.side)
        side_call(the.side, open_fiber, NULL);
    if (!the.rc || the.rc == -EADDRINUSE)
        return true;
    sl_log_plain("sluiced: %s", the.err);
    return false;
}

struct endpoint *daemon_metrics_endpoint(void)
{
    return the.endpoint;
}

bool daemon_metrics_insist(void)
{
    if (the.rc)
        side_call(the.side, open_fiber, NULL);
    if (the.rc)
        sl_log_plain("sluiced: %s", the.err);
    return !the.rc;
}

void daemon_metrics_close(void)
{
    if (the.side) {
        side_call(the.side, close_fiber, NULL);
        side_stop(the.side);
    }
    endpoint_destroy(the.endpoint);
}
