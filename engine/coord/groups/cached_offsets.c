// See cached_offsets.h.
#include "engine/coord/groups/cached_offsets.h"

#include "engine/base/canary.h"
#include "engine/coord/runtime/ctx.h"
#include "engine/coord/groups/offsets.h"

// A consumer may commit after the crash what it read before, and only its own leader epoch shows that. But a client may also send a
// constant, or an epoch that it once fetched, and would be moved back at every rebalance. So the client's epoch counts only if it
// is no older than the previous commit.
void cached_offset_stamp(struct offset_value *v, const struct offset_value *before, int32_t current,
                         enum commit_source source)
{
    bool stamped = before && before->cached_epoch >= 0;
    bool repeated = stamped && v->offset == before->offset && v->leader_epoch == before->leader_epoch;
    bool recent = stamped ? v->leader_epoch >= before->commit_epoch : !before && source == COMMIT_BY_MEMBER;
    // Epoch 0 may be a field that was left unset, and a transaction's records must not be processed twice.
    if (source == COMMIT_IN_TRANSACTION && v->leader_epoch == 0)
        recent = false;
    v->cached_epoch = v->commit_epoch =
        SL_MAX(current, v->leader_epoch); // the client's metadata may be newer
    if (v->leader_epoch < 0)
        return;
    if (repeated)
        v->cached_epoch = before->cached_epoch;
    else if (recent || SL_CANARY(CLIENT_EPOCH_BELIEVED))
        v->cached_epoch = v->leader_epoch;
}
