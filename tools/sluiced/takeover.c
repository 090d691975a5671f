#include "tools/sluiced/takeover.h"

#include <string.h>
#include <time.h>
#include <unistd.h>

#include "engine/base/log.h"
#include "tools/broker/notify.h"
#include "tools/zookeeper/import/import.h"

enum { PATIENCE_S = 60 };

// ZooKeeper is started beside us and takes longer; and it remembers a broker that was killed until that one's session is over.
static bool ask_patiently(struct import *im, const char *servers)
{
    for (time_t until = time(NULL) + PATIENCE_S; !import_ask(im, servers); usleep(500000)) {
        if (!im->passes || time(NULL) > until)
            return false;
        notify_waiting("Waiting for ZooKeeper, to take over the log directory");
        SL_LOG_EVERY(10000, SL_INFO, "import", "waiting to take over dir=%s: %s", im->dir, im->err);
    }
    return true;
}

static bool take(struct import *im, const struct config *cfg, const char *servers)
{
    if (cfg_int(cfg, CFG_NODE_ID) != im->node)
        return import_refuse(im, "it belongs to broker %d, and this is node %lld", im->node,
                             (long long)cfg_int(cfg, CFG_NODE_ID));
    if (!import_lock(im) || !import_scan(im) || !ask_patiently(im, servers) || !import_write(im))
        return false;
    sl_log(SL_WARN, "import", "taken over from ZooKeeper mode, to which there is no way back: dir=%s",
           im->dir);
    return true;
}

bool takeover(struct config *cfg)
{
    const struct cfg_list *dirs = cfg_list(cfg, CFG_LOG_DIRS);
    const char *servers = cfg_str(cfg, CFG_ZOOKEEPER_CONNECT);
    // With a quorum beside ZooKeeper, Kafka's own migration is under way.
    if (dirs->count != 1 || cfg_list(cfg, CFG_CONTROLLER_QUORUM_VOTERS)->count ||
        cfg_list(cfg, CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS)->count)
        return true;
    struct import im = {.dir = dirs->items[0], .unasked = true, .lock = -1};
    bool due = import_identity(&im, "meta.properties");
    if (due || import_identity(&im, "meta.properties.zookeeper"))
        config_default_node_id(cfg, im.node);
    if (!due || !servers || !*servers || strcmp(cfg_str(cfg, CFG_METADATA_LOG_DIR), im.dir))
        return true;
    arena_init(&im.a, 0);
    bool ok = take(&im, cfg, servers);
    if (!ok)
        sl_log_plain("sluiced: %s was left in ZooKeeper mode and is not taken over: %s; see `sluice "
                     "import-zookeeper --help`",
                     im.dir, im.err);
    if (im.lock >= 0)
        close(im.lock);
    arena_free(&im.a);
    return ok;
}
