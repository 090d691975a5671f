#include "tools/zookeeper/unused.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

// Under the rule of a majority, brokers that ZooKeeper has left behind could elect each other.
static int check_unmarked(const struct config *cfg, char *err, size_t cap)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/" KEEPER_MARK, cfg_str(cfg, CFG_METADATA_LOG_DIR));
    if (access(path, F_OK))
        return 0;
    snprintf(err, cap,
             "%s: this directory belongs to a cluster with ZooKeeper, and starts only with zookeeper.connect "
             "in force",
             path);
    return -EINVAL;
}

// A secured ZooKeeper is not used. That suits a standalone broker with data, but each new one would found a cluster.
static int check_secured(const struct config *cfg, char *err, size_t cap)
{
    static const enum cfg_key keys[] = {CFG_ZOOKEEPER_SSL_CLIENT_ENABLE, CFG_ZOOKEEPER_SET_ACL};
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/meta.properties", cfg_str(cfg, CFG_METADATA_LOG_DIR));
    bool kraft = cfg_list(cfg, CFG_CONTROLLER_QUORUM_VOTERS)->count ||
                 cfg_list(cfg, CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS)->count ||
                 cfg_value_from(cfg, CFG_CONTROLLER_LISTENER_NAMES) != CFG_FROM_DEFAULT;
    if (!*cfg_str(cfg, CFG_ZOOKEEPER_CONNECT) || kraft || !access(path, F_OK))
        return 0;
    for (size_t i = 0; i < SL_ARRAY_LEN(keys); i++) {
        if (strcasecmp(cfg_str(cfg, keys[i]), "true") != 0)
            continue;
        snprintf(
            err, cap,
            "%s=true is not supported, and this new broker would found a cluster of its own; unset it, use "
            "controller.quorum.voters, or remove zookeeper.connect for a standalone broker",
            cfg_key_name(keys[i]));
        return -EINVAL;
    }
    return 0;
}

int keeper_check_unused(const struct config *cfg, char *err, size_t cap)
{
    int rc = check_unmarked(cfg, err, cap);
    return rc ? rc : check_secured(cfg, err, cap);
}
