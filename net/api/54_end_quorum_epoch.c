// EndQuorumEpoch (key 54), versions 0-1: between the nodes of a cluster; see engine/raft/announce.c.
#include "net/api/quorum.h"

const struct api_handler api_end_quorum_epoch = {.key = 54, .min = 0, .max = 1, .start = quorum_start};
