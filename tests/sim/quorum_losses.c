// Drills in which a stopped voter loses metadata while the quorum depends on it.
#include "tests/sim/quorum.h"

#include "engine/base/file_names.h"
#include "engine/base/text.h"
#include "tests/sim/metadata_loss.h"
#include "tests/sim/steer.h"

#include <stdio.h>

#define LOG_DIR "/d/__cluster_metadata-0"

// NEWER_SLOT and COVERED_SEGMENT lose nothing. After DRAWN and REFETCHED, only the oracles of every run apply.
// EVERYTHING leaves meta.properties. With REFETCHED the voter has then begun to fetch the log again.
enum loss {
    DIRECTORY,
    TAIL,
    STATE,
    STATE_DIGIT,
    NEWER_SLOT,
    COVERED_SEGMENT,
    DRAWN,
    EVERYTHING,
    REFETCHED,
    LOSSES
};

static void flip(const struct qnode *n, const char *path, uint64_t pos)
{
    uint8_t byte = 0;
    SL_ASSERT(sim_disk_read(n->host, path, pos, &byte, 1) == 1);
    byte ^= 1;
    SL_ASSERT(!sim_disk_poke(n->host, path, pos, &byte, 1));
}

struct head {
    char segment[200];
    int64_t base, snapshot;
};

static void note_head(void *arg, const char *file, uint64_t size)
{
    struct head *h = arg;
    int64_t offset = file_name_offset(strrchr(file, '/') + 1);
    if (text_ends_with(file, ".checkpoint"))
        h->snapshot = offset;
    if (text_ends_with(file, ".log") && size && !h->segment[0]) {
        (void)snprintf(h->segment, sizeof(h->segment), "%s", file);
        h->base = offset;
    }
}

static void inflict(struct qnode *n, enum loss loss)
{
    static const char *const removed[] = {
        [DIRECTORY] = "", [TAIL] = ("/" RLOG_TAIL), [STATE] = "/quorum-state"};
    enum { SLOT = 8192, SEQUENCE = 16 };
    char bytes[2 * SLOT] = "";
    struct head h = {0};
    if (loss <= STATE) {
        metadata_loss_remove(n->all->run, n->host, "/d", removed[loss]);
    } else if (loss >= EVERYTHING) {
        char away[40];
        (void)snprintf(away, sizeof(away), "/emptied-%llu", (unsigned long long)sim_now_ns(n->all->run->w));
        SL_ASSERT(!sim_disk_rename(n->host, "/d", away));
        sim_disk_settle(n->host);
        n->emptied = true;
    } else if (loss == STATE_DIGIT) { // the epoch's last
        SL_ASSERT(sim_disk_read(n->host, LOG_DIR "/quorum-state", 0, bytes, SLOT) > 0);
        flip(n, LOG_DIR "/quorum-state", (uint64_t)(strstr(bytes, ",\"votedId") - bytes) - 1);
    } else if (loss == DRAWN) {
        metadata_loss_draw(n->all->run, n->host, "/d");
    } else if (loss == NEWER_SLOT) {
        SL_ASSERT(sim_disk_read(n->host, LOG_DIR "/" RLOG_TAIL, 0, bytes, sizeof(bytes)) > 0);
        flip(n, LOG_DIR "/" RLOG_TAIL, memcmp(bytes + SEQUENCE, bytes + SLOT + SEQUENCE, 8) > 0 ? 0 : SLOT);
    } else {
        sim_disk_walk(n->host, LOG_DIR, note_head, &h);
        if (h.segment[0] && h.base < h.snapshot)
            flip(n, h.segment, 64);
    }
}

static bool is_idle(void *node)
{
    const struct qnode *n = node;
    const struct raft_status *s = raft_status(n->life->raft);
    return !sim_disk_busy(n->host) && s->read_end == s->end;
}

static bool has_leader(void *arg)
{
    const struct quorum *all = arg;
    for (const struct qnode *n = all->nodes; n < all->nodes + all->n; n++)
        if (n->life && n->life->raft && raft_status(n->life->raft)->leading)
            return true;
    return false;
}

static struct qnode *third_voter(const struct qnode *leader, const struct qnode *follower)
{
    struct qnode *third = leader->all->nodes;
    while (third == leader || third == follower)
        third++;
    return leader->all->controllers == 3 && leader->all->kind != QUORUM_ARBITER ? third : NULL;
}

static bool has_records(void *node)
{
    const struct qlife *l = ((const struct qnode *)node)->life;
    return l->raft && raft_status(l->raft)->end;
}

void quorum_lose_beside_stale_voter(struct qnode *leader, struct qnode *follower)
{
    struct quorum *all = leader->all;
    struct run *r = all->run;
    struct qnode *stale = third_voter(leader, follower);
    enum loss loss = (enum loss)CHOICE("metadata-loss", run_below(r, LOSSES));
    if (!stale)
        return;
    qnode_crash(stale, true);
    sim_run(r->w, 8 * SEC, NULL, NULL);
    sim_run(r->w, 8 * SEC, is_idle, follower);
    qnode_crash(follower, true);
    inflict(follower, loss);
    if (loss == REFETCHED) {
        qnode_start(follower);
        sim_run(r->w, 2 * SEC, has_records, follower);
        qnode_crash(follower, true);
    }
    qnode_crash(leader, true);
    for (int i = 0; i < 6; i++) { // the power fails during its starts, and after the last
        qnode_start(follower);
        sim_run(r->w, i < 5 ? run_skewed(r, 1, 50) * MS : SEC, NULL, NULL);
        qnode_crash(follower, true);
    }
    qnode_start(follower);
    qnode_start(stale);
    bool is_whole = loss == NEWER_SLOT || loss == COVERED_SEGMENT;
    if (sim_run(r->w, 30 * SEC, has_leader, all) != is_whole && loss != DRAWN && loss != REFETCHED)
        run_fail(r, "node %d takes %spart in an election after loss %d", follower->key.id,
                 is_whole ? "no " : "", loss);
    quorum_await_whole(all);
}

static bool is_voter(void *node)
{
    const struct qlife *l = ((const struct qnode *)node)->life;
    return l->raft && raft_status(l->raft)->voter;
}

void quorum_lose_beside_silent_voter(struct qnode *leader, struct qnode *follower)
{
    struct quorum *all = leader->all;
    struct run *r = all->run;
    struct qnode *silent = &all->nodes[(uint32_t)follower->key.id % all->controllers];
    if (all->kind == QUORUM_ARBITER)
        return;
    qnode_crash(silent, true);
    qnode_crash(follower, true);
    int64_t end = raft_status(leader->life->raft)->end;
    inflict(follower, run_chance(r, 1, 2) ? STATE : DIRECTORY);
    qnode_start(follower);
    bool rejoined = sim_run(r->w, 30 * SEC, is_voter, follower);
    if (all->controllers == 5 && !rejoined)
        run_fail(r, "node %d does not rejoin beside three of five voters", follower->key.id);
    if (all->controllers == 3 && raft_status(leader->life->raft)->high_watermark > end)
        run_fail(r, "node %d helps to commit, though it may have elected another leader", follower->key.id);
    quorum_await_whole(all);
}

void quorum_lose_sole_voter(struct qnode *n)
{
    struct run *r = n->all->run;
    qnode_crash(n, true);
    SL_ASSERT(!sim_disk_rename(n->host, LOG_DIR, "/backup"));
    n->must_refuse = true;
    qnode_start(n);
    sim_run(r->w, SEC, NULL, NULL);
    if (n->must_refuse)
        run_fail(r, "node %d, the only voter, starts without its metadata", n->key.id);
    SL_ASSERT(!sim_disk_rename(n->host, "/backup", LOG_DIR));
    sim_disk_settle(n->host);
    qnode_crash(n, true);
    qnode_start(n);
    sim_run(r->w, 2 * SEC, NULL, NULL);
}
