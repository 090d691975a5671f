#include "tools/sluiced/zookeeper.h"

#include <errno.h>
#include <sched.h>
#include <sys/auxv.h>
#include <unistd.h>

#include "engine/base/log.h"
#include "tools/broker/notify.h"
#include "tools/zookeeper/keeper.h"

static struct keeper *keeper;
static bool again;
static cpu_set_t cores; // before this thread was pinned
static char err[2048];

static void waiting(void)
{
    notify_waiting("Waiting for ZooKeeper");
}

bool daemon_zookeeper_open(struct config *cfg)
{
    (void)sched_getaffinity(0, sizeof(cores), &cores);
    int rc = keeper_open(cfg, waiting, &keeper, err, sizeof(err));
    if (rc)
        sl_log_plain("sluiced: %s", err);
    return !rc;
}

void daemon_zookeeper_attach(struct broker *b)
{
    broker_set_arbiter(b, keeper_arbiter(keeper));
}

int daemon_zookeeper_start(struct broker *b, const char **why)
{
    *why = err;
    return keeper_start(keeper, broker_metadata_reactor(b), err, sizeof(err));
}

void daemon_zookeeper_close(bool clean)
{
    again = keeper_close(keeper, clean);
}

int daemon_zookeeper_again(char **argv)
{
    if (!again)
        return 0;
    (void)sched_setaffinity(0, sizeof(cores), &cores);
    fflush(NULL);
    sl_log_drain(1000);
    execv((const char *)getauxval(AT_EXECFN), argv);
    sl_log_plain("sluiced: cannot restart itself (%s); the next start joins the cluster", strerror(errno));
    return 1;
}
