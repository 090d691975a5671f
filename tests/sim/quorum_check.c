// What must be true of a quorum: one leader and one vote an epoch, the same records for every reader, and among them everything that
// was acknowledged.
#include "tests/sim/quorum.h"

static void check_members(const struct quorum *all, int64_t committed)
{
    for (uint32_t i = 0; all->ruling.exists && i < all->ruling.ruling.members_n; i++) {
        const struct raft_key *key = &all->ruling.ruling.members[i];
        const struct qnode *n = &all->nodes[key->id - 1];
        if (n->life && n->life->raft && sl_uuid_eq(&n->key.dir, &key->dir) &&
            !(n->rejoins && raft_status(n->life->raft)->joining) &&
            raft_status(n->life->raft)->end < committed)
            run_fail(all->run, "the arbiter would let node %d lead, which lacks committed records", key->id);
    }
}

void quorum_check_status(struct qlife *l)
{
    struct qnode *n = l->node;
    struct quorum *all = n->all;
    const struct raft_status *s = raft_status(l->raft);
    int32_t epoch = s->epoch % 1000000 + (s->epoch >= 1000000 ? QUORUM_EPOCHS / 2 : 0); // a recovery leaps
    if (n->outdated)
        return;
    if (s->failed)
        run_fail(all->run, "node %d: %s", n->key.id, s->why);
    if (s->damaged && !n->damaged)
        run_fail(all->run, "node %d reports damage that it should not have", n->key.id);
    if (epoch >= QUORUM_EPOCHS || s->end >= QUORUM_OFFSETS)
        run_fail(all->run, "the quorum does not come to rest");
    n->was_voter |= s->voter && s->caught_up;
    n->rejoins &= !s->caught_up || s->joining;
    check_members(all, s->high_watermark);
    if (s->leader_id != n->key.id)
        return;
    if (all->leaders[epoch] && all->leaders[epoch] != l)
        run_fail(all->run, "node %d is the second leader of epoch %d", n->key.id, s->epoch);
    all->leaders[epoch] = l;
    if (l->led_epoch != s->epoch) {
        l->led_epoch = s->epoch;
        l->led_from = s->end;
        l->led_committed = s->high_watermark;
        all->just_acted = n;
        all->run->sum->quorum_leaders++;
    }
    if (s->high_watermark > l->led_committed && s->high_watermark <= l->led_from)
        run_fail(all->run, "node %d commits records of earlier epochs without one of its own", n->key.id);
}

void quorum_check_read(struct qlife *l, int64_t end, uint64_t last)
{
    struct quorum *all = l->node->all;
    if (end < l->read_end + (last != 0))
        run_fail(all->run, "node %d reads offset %lld again", l->node->key.id, (long long)end - 1);
    for (; l->read_end < end; l->read_end++) {
        uint64_t value = l->read_end + 1 == end ? last : 0, mixed = l->digest ^ value,
                 *known = &all->digests[l->read_end];
        l->digest = sl_splitmix64(&mixed) | 1;
        if ((*known && *known != l->digest) || (all->acked[l->read_end] && all->acked[l->read_end] != value))
            run_fail(all->run, "node %d reads another record at offset %lld than was committed",
                     l->node->key.id, (long long)l->read_end);
        *known = l->digest;
        all->run->sum->batches_read++;
    }
    all->read_end = SL_MAX(all->read_end, end);
}

void quorum_check_snapshot(struct qlife *l, uint64_t digest)
{
    struct quorum *all = l->node->all;
    if (digest != all->digests[l->read_end - 1])
        run_fail(all->run, "node %d has a snapshot that is not of offset %lld", l->node->key.id,
                 (long long)l->read_end);
    l->digest = digest;
    all->run->sum->quorum_snapshots++;
}

void quorum_check_acked(struct qlife *l, int64_t offset, uint64_t value)
{
    struct quorum *all = l->node->all;
    if (all->acked[offset])
        run_fail(all->run, "offset %lld is acknowledged twice", (long long)offset);
    all->acked[offset] = value;
    all->acked_end = SL_MAX(all->acked_end, offset + 1);
    all->run->sum->records_acked++;
}

void quorum_check_vote(struct qnode *n, int32_t epoch, int32_t candidate)
{
    if (epoch < n->voted_epoch || (epoch == n->voted_epoch && candidate != n->voted_for))
        run_fail(n->all->run, "node %d votes again in epoch %d", n->key.id, epoch);
    n->voted_epoch = epoch;
    n->voted_for = candidate;
    n->all->just_acted = n;
}
