// Detects that the broker's disk was rolled back, as by restoring a snapshot. Nothing on such a disk shows that, but a leader can.
//
// Every replica in the ISR or the ELR has all records below the high watermark. So a follower that receives a high watermark above its
// own log end has lost records, unless it has been removed from those sets meanwhile, which is the usual case. To tell the two apart,
// rollback_settle waits for a metadata image that is newer than the leader's response. If the partition is unchanged there, it sets
// node.went_back, and lifecycle.c registers the broker again as one that may have lost records.
//
// If no such image comes in time, nothing is concluded.
#include "engine/meta/node/node_private.h"

// How long to wait for a current image.
enum { IMAGE_MS = 5000 };

// The protocol has no request for the committed end of the metadata, so this asks for a block of producer ids. Every controller commits a
// record for that. Once the state has that record, it also has everything that was committed before the call.
bool node_await_present(struct node *n)
{
    struct meta_pids block = {0};
    int64_t end = -1;
    requests_alloc_pids(n, &block);
    for (uint64_t until = node_in(n, IMAGE_MS); !block.error && !node_leaving(n) && !node_past(n, until);
         fiber_cond_wait(&n->changed, until)) {
        if (end < 0 && n->m->next_pid > block.first)
            end = n->status->high_watermark;
        if (end >= 0 && n->published >= end - 1)
            return true;
    }
    return false;
}

void rollback_settle(struct node *n, const struct node_doubt *d)
{
    n->doubts++;
    bool present = SL_CANARY(OLD_DISK_BY_OLD_IMAGE) || node_await_present(n);
    const struct meta_topic *t = meta_find_topic_id(&n->m->image->pub, &d->topic_id);
    if (present && node_admitted(n) && t &&
        t->partitions[d->partition].partition_epoch == d->partition_epoch) {
        sl_log(SL_ERROR, "node",
               "%s-%d lacks records that it had: the disk went back in time, and the broker registers again",
               t->name, d->partition);
        n->went_back = true;
    }
    n->doubts--;
    fiber_cond_broadcast(&n->changed);
}

bool rollback_is_worth_waiting(const struct node *n)
{
    const struct meta_image *img = &n->m->image->pub;
    bool would_lead = false, follows = false;
    for (uint32_t i = 0; i < img->topics_n; i++)
        for (uint32_t k = 0; k < img->topics[i]->partitions_n; k++) {
            const struct meta_partition *p = &img->topics[i]->partitions[k];
            bool eligible = p->replicas_n > 1 && meta_ids_have(p->elr, p->elr_n, img->node_id);
            would_lead |= eligible && p->leader == NO_LEADER;
            follows |= eligible && p->leader != NO_LEADER;
        }
    return would_lead && follows;
}
