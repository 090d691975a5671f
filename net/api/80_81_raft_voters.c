// AddRaftVoter (key 80), versions 0-1, and RemoveRaftVoter (key 81), version 0 (KIP-853). In a cluster the quorum
// handles them: see engine/raft/change.c.
//
// Deviations from Kafka 4.3: a standalone broker is its quorum's only voter, and refuses every change. A node that
// was decommissioned is not added: it would rejoin by itself at its next start.
#include "net/api/common.h"
#include "net/api/quorum.h"

#include "engine/meta/node_flags.h"
#include "proto/gen/add_raft_voter_request.h"
#include "proto/gen/add_raft_voter_response.h"
#include "proto/gen/remove_raft_voter_request.h"
#include "proto/gen/remove_raft_voter_response.h"

// Returns a standalone broker's error, and sets its message. 0: the request was passed on, or closed.
static int16_t refuse(struct req *r, const char *verb, struct kp_str cluster_id, int32_t voter,
                      const struct sl_uuid *directory, struct kp_str *message)
{
    if (cfg_clustered(r->net->cfg.cfg)) {
        quorum_start(r);
        return 0;
    }
    const struct meta_image *img = api_require_image(r);
    if (!img)
        return 0;
    if (cluster_id.n >= 0 && !kp_str_eq(cluster_id, kp_str_of(img->cluster_id))) {
        *message = api_text(r, "The given id \"%.*s\" doesn't match the cluster id \"%s\"", cluster_id.n,
                            cluster_id.p, img->cluster_id);
        return KERR_INCONSISTENT_CLUSTER_ID;
    }
    *message = voter < 0 || sl_uuid_is_zero(directory)
                   ? api_text(r, "%s voter request didn't include a valid voter", verb)
                   : KP_STR_LIT("This node is the quorum's only voter, and stays so.");
    return KERR_INVALID_REQUEST;
}

static void start_add(struct req *r)
{
    struct kp_add_raft_voter_request m;
    struct kp_add_raft_voter_response out;
    if (!REQ_DECODE(r, &m, add_raft_voter_request))
        return;
    kp_add_raft_voter_response_init(&out);
    const struct meta_image *img = net_image(r->net);
    if (img && node_flag_is_set(img, m.voter_id, NODE_FLAG_REMOVED)) {
        out.error_code = KERR_INVALID_REQUEST;
        out.error_message =
            api_text(r, "Node %d was decommissioned: run `sluice broker recommission %d` first.", m.voter_id,
                     m.voter_id);
    } else {
        out.error_code =
            refuse(r, "Add", m.cluster_id, m.voter_id, &m.voter_directory_id, &out.error_message);
    }
    if (out.error_code)
        REQ_RESPOND(r, &out, add_raft_voter_response);
}

static void start_remove(struct req *r)
{
    struct kp_remove_raft_voter_request m;
    struct kp_remove_raft_voter_response out;
    if (!REQ_DECODE(r, &m, remove_raft_voter_request))
        return;
    kp_remove_raft_voter_response_init(&out);
    out.error_code = refuse(r, "Remove", m.cluster_id, m.voter_id, &m.voter_directory_id, &out.error_message);
    if (out.error_code)
        REQ_RESPOND(r, &out, remove_raft_voter_response);
}

const struct api_handler api_add_raft_voter = {.key = 80, .min = 0, .max = 1, .start = start_add};
const struct api_handler api_remove_raft_voter = {.key = 81, .min = 0, .max = 0, .start = start_remove};
