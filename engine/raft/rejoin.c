// A voter that has lost metadata files may have forgotten a vote, or records that it acknowledged. This file keeps it out of elections
// until it has *rejoined*, that is, until that can do no harm. The loss is stored, so it outlasts a restart.
//
// Lost votes (quorum-state). The node may have voted in an epoch that it has forgotten. It must not vote in that epoch again, nor help
// the leader of an earlier epoch to commit. So it fetches without its node id, and asks the voters for their epochs. The candidate that
// got its vote knows that epoch, so responses from all voters are enough. Once every earlier candidacy must have ended, so is one
// response from each majority that can have elected somebody.
//
// Lost records. A fetch under the node's id replaces what the leader remembers of its log. So the high watermark in the response covers
// all that was committed with its help, and the node has rejoined when its log reaches that offset.
//
// Lost everything. A directory with only meta.properties looks like a new one, but keeps the directory id of its voter. So no empty
// node votes in a quorum that has committed anything, and one that fetches the log in pieces counts as having lost records.
//
// Two files of one line lie beside the log's directory, so that they outlast its removal. A failure to write them fails the quorum.
//   sluice.quorum  "sole voter" or "with others". It exists from before the node's first vote or acknowledgement.
//   sluice.rejoin  what is lost: "votes", "records", or anything else for both. It is removed when the node has rejoined.
//
// The *arbiter*, if there is one, is ZooKeeper. It decides who leads in place of a majority, and a commit needs every voter (arbiter.h).
#include "engine/raft/raft_private.h"

#include "engine/base/path_sizes.h"
#include "engine/raft/probe.h"
#include "proto/gen/fetch_response.h"

#include <stdio.h>

enum { LINES = 4, LOST_BOTH = RAFT_LOST_VOTES | RAFT_LOST_RECORDS };
static const char *const MEMBERSHIPS[LINES] = {
    [MEMBER_SOLE_VOTER] = "sole voter\n", [MEMBER_WITH_OTHERS] = "with others\n"};
static const char *const LOSSES[LINES] = {
    [RAFT_LOST_VOTES] = "votes\n", [RAFT_LOST_RECORDS] = "records\n", [LOST_BOTH] = "votes and records\n"};

// ---- the files ------------------------------------------------------------------------------------------------------------
// Returns the index of the file's content in `lines`, `other` for any other content, 0 if there is no file, or -errno.
static int load_line(const char *dir, const char *name, const char *const lines[LINES], int other)
{
    char path[SL_PATH_BYTES];
    struct sbuf text = {0};
    (void)snprintf(path, sizeof(path), "%s/%s", dir, name);
    int rc = rlog_read_file(path, 0, 64, &text), found = other;
    for (int i = 0; !rc && i < LINES; i++)
        if (lines[i] && text.len == strlen(lines[i]) && !memcmp(text.data, lines[i], text.len))
            found = i;
    sbuf_free(&text);
    return rc == -ENOENT ? 0 : rc ? rc : found;
}

// Durably replaces the file's content by `line`. NULL removes the file.
static int store_line(struct raft *q, const char *name, const char *line)
{
    char path[SL_PATH_BYTES];
    (void)snprintf(path, sizeof(path), "%s/%s", q->dir, name);
    if (line)
        return rlog_write_file(&q->log, path, line, strlen(line));
    int rc = fio_unlink(path, false);
    return rc && rc != -ENOENT ? rc : fio_sync_dir(q->dir);
}

int raft_store_loss(const char *dir, uint32_t lost)
{
    char path[SL_PATH_BYTES];
    SL_ASSERT(lost && lost <= LOST_BOTH);
    (void)snprintf(path, sizeof(path), "%s/" REJOIN_FILE, dir);
    return fio_write_file(path, LOSSES[lost], strlen(LOSSES[lost]));
}

int raft_rejoin_load(const char *dir, struct raft_rejoin *out)
{
    int membership = load_line(dir, MEMBERSHIP_FILE, MEMBERSHIPS, MEMBER_UNKNOWN);
    int lost = membership < 0 ? membership : load_line(dir, REJOIN_FILE, LOSSES, LOST_BOTH);
    if (lost < 0)
        return lost;
    out->membership = (enum raft_membership)membership;
    out->lost = SL_CANARY(QUORUM_LOSS_NOT_STORED) ? 0 : (uint32_t)lost;
    return 0;
}

void raft_membership_store(struct raft *q)
{
    // A log that is being fetched again may show an old voter set in which this node was alone.
    bool alone = voters_only_self(q) && !(q->rejoin.lost & RAFT_LOST_RECORDS);
    enum raft_membership now = alone ? MEMBER_SOLE_VOTER : MEMBER_WITH_OTHERS;
    if (now == q->rejoin.membership || !q->epoch || q->status.failed)
        return;
    q->rejoin.membership = now;
    (void)raft_check_disk(q, store_line(q, MEMBERSHIP_FILE, MEMBERSHIPS[now]));
}

int raft_rejoin_begin(struct raft *q, uint32_t lost)
{
    SL_ASSERT(q->role != ROLE_LEADER && q->role != ROLE_CANDIDATE && lost <= LOST_BOTH);
    if (!lost || !q->controller)
        return 0;
    q->rejoin = (struct raft_rejoin){.lost = q->rejoin.lost | lost, .membership = q->rejoin.membership};
    return store_line(q, REJOIN_FILE, LOSSES[q->rejoin.lost]);
}

int raft_rejoin_end(struct raft *q, uint32_t regained)
{
    uint32_t left = q->rejoin.lost & ~regained;
    if (left == q->rejoin.lost || q->status.failed)
        return q->status.failed;
    int rc = store_line(q, REJOIN_FILE, LOSSES[left]);
    if (rc)
        return rc;
    q->rejoin.lost = left;
    if (!left)
        sl_log(SL_INFO, "quorum", "this node has rejoined the quorum epoch=%d log.end=%lld", q->epoch,
               (long long)q->log.end);
    raft_wake(q);
    return 0;
}

// ---- lost records ---------------------------------------------------------------------------------------------------------
static bool caught_up(const struct raft *q)
{
    return q->leader_committed > 0 && q->log.end >= q->leader_committed;
}

void raft_rejoin_fetched(struct raft *q)
{
    if (q->rejoin.fetch_counts && caught_up(q))
        (void)raft_check_disk(q, raft_rejoin_end(q, RAFT_LOST_RECORDS));
}

// ---- lost everything ------------------------------------------------------------------------------------------------------
// Whether the directory may have had only meta.properties. One that was formatted as a voter has more, and is not suspected, since its
// quorum may have begun without it.
static bool is_blank(const struct raft *q)
{
    return !q->log.end && !q->sets_n && !q->is_static;
}

// Whether a log with this end proves that something was committed. Until the first commit a log has at most one record for each leader,
// and two that name the voters. Beyond those a majority has a log, and can elect without the empty nodes.
static bool shows_commit(struct rlog_point end)
{
    return end.end > end.epoch % RAFT_RECOVERY_LEAP + 2;
}

bool raft_may_be_emptied(const struct raft *q, struct rlog_point candidate)
{
    if (SL_CANARY(QUORUM_EMPTIED_VOTES))
        return false;
    return is_blank(q) && shows_commit(candidate);
}

int raft_rejoin_before_store(struct raft *q, struct rlog_point end, int64_t committed)
{
    if (SL_CANARY(QUORUM_FIRST_PIECE_VOTES))
        return 0;
    bool is_piece = committed > 0 ? end.end < committed : shows_commit(end);
    return is_blank(q) && is_piece && !(q->rejoin.lost & RAFT_LOST_RECORDS)
               ? raft_rejoin_begin(q, RAFT_LOST_RECORDS)
               : 0;
}

// ---- lost votes -----------------------------------------------------------------------------------------------------------
int32_t raft_fetcher_id(const struct raft *q)
{
    return q->rejoin.lost & RAFT_LOST_VOTES && !SL_CANARY(QUORUM_LOST_EPOCH_COUNTS) ? -1 : q->self.key.id;
}

// This is the longest deadline that raft_become gives.
uint64_t raft_candidacy_limit(const struct raft *q)
{
    return 2 * q->election_ns + 9 * q->fetch_ns;
}

// Handles a voter's response with its epoch. The voter *vouches* if it names a leader, and was asked after all earlier candidacies ended.
static void on_epoch(struct raft *q, struct raft_peer *p, const void *response)
{
    const struct kp_fetch_response *m = response;
    struct raft_witness *w = &q->rejoin.witnesses[p - q->peers];
    if (!m || m->error_code || m->responses_n != 1 || m->responses->partitions_n != 1 || !w->asked_at)
        return;
    int32_t leader = m->responses->partitions->current_leader.leader_id;
    struct raft_address hint = RAFT_HINT(m, leader);
    w->responded = true;
    // A voter that has lost its own epoch names no leader here (serve.c).
    w->vouches |= leader >= 0 && w->asked_at > q->rejoin.asking_since + raft_candidacy_limit(q);
    (void)raft_observe(q, m->responses->partitions->current_leader.leader_epoch, leader, &hint);
}

static void ask_epoch(struct raft *q, uint32_t voter)
{
    struct raft_witness *w = &q->rejoin.witnesses[voter];
    struct raft_address to = voters_address(q, w->id, NULL);
    if ((w->asked_at && !raft_due(q, w->asked_at + q->fetch_ns / 4)) ||
        !raft_peer_ready(q, &q->peers[voter], w->id, &to, on_epoch))
        return;
    struct raft_probe probe;
    raft_probe_init(&probe, kp_str_of(q->cluster_id));
    w->asked_at = raft_now(q);
    raft_peer_send(&q->peers[voter], KEY_FETCH, &probe.request, on_epoch);
}

// Asks the other voters, the *witnesses*, for their epochs. Returns true when all have responded, or, except with ZooKeeper, when those
// that have not vouched are too few to form a majority with this node.
static bool knows_epoch(struct raft *q)
{
    bool unformed = !voters_now(q)->n && voters_by_id(&q->named, q->self.key.id);
    const struct voter_set *s = unformed ? &q->named : voters_now(q);
    uint32_t silent = 0, unsure = 0;
    for (uint32_t i = 0; i < s->n; i++) {
        struct raft_witness *w = &q->rejoin.witnesses[i];
        if (w->id != s->v[i].key.id)
            *w = (struct raft_witness){.id = s->v[i].key.id};
        if (w->id == q->self.key.id || w->vouches)
            continue;
        silent += !w->responded;
        unsure++;
        ask_epoch(q, i);
    }
    return s->n && (!silent || (!q->o.arbiter && unsure + 1 < voters_needed(q)));
}

void raft_rejoin_step(struct raft *q)
{
    if (!(q->rejoin.lost & RAFT_LOST_VOTES) || q->stopping)
        return;
    if (!q->rejoin.asking_since)
        q->rejoin.asking_since = raft_now(q);
    bool knows_voters = !(q->rejoin.lost & RAFT_LOST_RECORDS) || (caught_up(q) && voters_committed(q));
    if (!knows_voters || !knows_epoch(q))
        return;
    q->voted = q->self.key; // so that nobody gets a second vote in this epoch
    raft_state_store(q);
    (void)raft_check_disk(q, raft_rejoin_end(q, RAFT_LOST_VOTES));
}
