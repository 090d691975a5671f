// Before a start writes anything, even a lock file, it checks the feature levels of its directory and of its cluster.
//
// A controller cannot raise a level beyond what a registered node supports. So only the first start on a directory asks the
// controllers, and it goes on if none responds: the quorum also checks every record before it stores it.
#include "tools/broker/broker_private.h"

#include "engine/base/file_names.h"
#include "engine/meta/features.h"
#include "engine/raft/format.h"
#include "proto/gen/api_versions_request.h"
#include "proto/gen/api_versions_response.h"
#include "proto/gen/keys.h"

#include <stdio.h>

enum { ASK_MS = 1000, WITH_FEATURES = 3 }; // the first version of ApiVersions that has them

struct question {
    struct raft_node controller;
    struct fiber_wait *wait;
    int rc;
    char why[META_MESSAGE_MAX];
};

static void ask_controller(void *arg)
{
    struct question *q = arg;
    struct kp_api_versions_request request;
    struct kp_api_versions_response r;
    struct link link;
    struct ask ask;
    kp_api_versions_request_init(&request);
    request.client_software_name = KP_STR_LIT("sluice");
    request.client_software_version = KP_STR_LIT(SLUICE_VERSION);
    link_open(&link, reactor_current(), "sluice-quorum", q->controller.address.host,
              q->controller.address.port);
    peer_secure(&link, PEER_CONTROLLER);
    // Before it has read the metadata, Kafka 3 reports metadata.version 1, with the epoch -1.
    bool known = !ask_wait(&link, &ask, KEY_API_VERSIONS, WITH_FEATURES, &request, &r, ASK_MS) &&
                 !r.error_code && r.finalized_features_epoch >= 0;
    for (int32_t i = 0; known && !q->rc && i < r.finalized_features_n; i++)
        q->rc = features_check_level(r.finalized_features[i].name, r.finalized_features[i].max_version_level,
                                     q->why, sizeof(q->why));
    ask_free(&ask);
    link_end(&link);
    fiber_wait_done(q->wait);
}

static int check_cluster(struct broker *b)
{
    const struct cfg_list *named = cfg_list(b->cfg, CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS);
    struct question all[RAFT_VOTERS_MAX] = {0};
    struct fiber_wait wait = {0};
    if (!named->count)
        named = cfg_list(b->cfg, CFG_CONTROLLER_QUORUM_VOTERS);
    for (size_t i = 0; i < named->count && i < SL_ARRAY_LEN(all); i++) {
        struct question *q = &all[i];
        q->wait = &wait;
        if (!raft_parse_node(named->items[i], &q->controller) ||
            q->controller.id == cfg_int(b->cfg, CFG_NODE_ID))
            continue;
        fiber_wait_add(&wait, 1);
        if (!fiber_spawn(reactor_current(), ask_controller, q, 0))
            sl_panic("out of memory for a fiber");
    }
    fiber_wait(&wait);
    for (const struct question *q = all; q < all + SL_ARRAY_LEN(all); q++)
        if (q->rc)
            return boot_fail(b, q->rc, "cannot join the cluster of %s:%u: %s", q->controller.address.host,
                             q->controller.address.port, q->why);
    return 0;
}

int levels_check(struct broker *b)
{
    const char *dir = cfg_str(b->cfg, CFG_METADATA_LOG_DIR);
    char reserve[SL_PATH_BYTES]; // every cluster node leaves that file
    struct io_stat st;
    int rc = features_check_dir(dir, b->text, sizeof(b->text));
    snprintf(reserve, sizeof(reserve), "%s/" RESERVE_FILE, dir);
    return !rc && cfg_clustered(b->cfg) && fio_stat(reserve, &st) == -ENOENT ? check_cluster(b) : rc;
}

void broker_check_levels_first(struct broker *b)
{
    b->checks_levels = true;
}
