// This node's role, epoch, leader and vote in the metadata quorum. Transitions go through raft_become, which stores the last three in the
// file quorum-state (engine/log/format/textfiles.h) before any message can depend on them, and sets the new role's deadline.
// change_is_legal has those that are allowed. A failed write fails the quorum. A corrupt quorum-state does not stop the start:
// raft_salvage runs before raft_state_load, renames the file, and notes that votes are lost (rejoin.c). It is then missing here.
//
// The file's version also says whether this directory may vote in a *static* quorum, that is, by the configuration alone. With version
// 0 it may: Kafka's tool has formatted it, or it has caught up with a quorum of kraft.version 0. With version 1 only a voter set in the
// log makes it a voter. Only the log ends version 0 (upgrade.c). A setting does not, because the operator may take it back.
//
// The file's last JSON member, "crc32c", has the checksum of the text before it as eight hex digits. Kafka ignores it, and writes none.
//
// The *arbiter*, if there is one, is ZooKeeper. It decides who leads in place of a majority, and a commit needs every voter (arbiter.h).
#include "engine/raft/survey_private.h"

#include "engine/base/crc32c.h"
#include "engine/base/path_sizes.h"
#include "engine/raft/format.h"

#include <stdio.h>
#include <stdlib.h>

static int find_file(const struct raft *q, const char *name)
{
    char path[SL_PATH_BYTES];
    struct io_stat st;
    snprintf(path, sizeof(path), "%s/%s", q->o.dir, name);
    return fio_stat(path, &st);
}

#define CHECKSUM_KEY ",\"crc32c\":"
enum { CHECKSUM_BYTES = 32 };

static void print_checksum(const char *text, size_t n, char out[CHECKSUM_BYTES])
{
    snprintf(out, CHECKSUM_BYTES, CHECKSUM_KEY "\"%08x\"}", crc32c(0, text, n));
}

int raft_state_read(const char *path, struct quorum_state *out)
{
    char expected[CHECKSUM_BYTES];
    uint8_t *bytes = NULL;
    size_t n = 0;
    int rc = fio_read_file(path, 64 << 10, &bytes, &n);
    if (rc)
        return rc == -EFBIG ? -EBADMSG : rc;
    const char *text = (const char *)bytes, *sum = strstr(text, CHECKSUM_KEY);
    bool checked = sum && !SL_CANARY(QUORUM_STATE_UNCHECKED);
    if (checked) {
        print_checksum(text, (size_t)(sum - text), expected);
        rc = strncmp(sum, expected, strlen(expected)) ? -EBADMSG : 0;
    }
    rc = rc ? rc : quorum_state_parse(text, n, out);
    free(bytes);
    return rc ? rc : checked;
}

// Reads quorum-state. Without that file it makes up a state, whose version is 0 if the log has records or Kafka's tool has formatted the
// directory, unless records were lost.
static int read_state(struct raft *q, const char *path, bool sole_voter, struct quorum_state *s)
{
    int rc = raft_state_read(path, s);
    if (rc != -ENOENT)
        return SL_MIN(rc, 0);
    rc = q->log.end ? 0 : find_file(q, RAFT_BOOTSTRAP_FILE);
    if (rc == -ENOENT && !q->sets_n) // `sluice format` writes the first snapshot only with voters
        rc = find_file(q, RAFT_FIRST_SNAPSHOT);
    *s = (struct quorum_state){.version = (int16_t)(rc != 0), .leader_id = -1, .voted_id = -1};
    if (q->rejoin.lost & RAFT_LOST_RECORDS) // the voter set may have been among the lost records
        s->version = 1;
    else if (q->rejoin.lost && sole_voter)
        s->voters[s->voter_count++] = q->self.key.id;
    return rc == -ENOENT ? 0 : rc;
}

int raft_state_load(struct raft *q, bool sole_voter, char *err, size_t cap)
{
    char path[SL_PATH_BYTES];
    struct quorum_state s = {0};
    rlog_path(&q->log, "quorum-state", path);
    int rc = read_state(q, path, sole_voter, &s);
    if (rc) { // -EBADMSG only for damage since raft_salvage read the file
        snprintf(err, cap, "%s: %s", path, rc == -EBADMSG ? "it is damaged" : strerror(-rc));
        return rc;
    }
    q->epoch = SL_MAX(s.leader_epoch, rlog_end(&q->log).epoch);
    q->leader_id = s.leader_epoch == q->epoch ? s.leader_id : -1;
    // If the log's epoch is later than the file's, the vote in it is unknown. A vote for itself keeps the node from voting twice.
    q->voted = s.leader_epoch == q->epoch ? (struct raft_key){s.voted_id, s.voted_directory_id} : q->self.key;
    if (s.version != 0 || !raft_log_may_be_static(q))
        return 0;
    bool by_id = q->named.n && q->named.v[0].key.id >= 0,
         was_alone = s.voter_count == 1 && s.voters[0] == q->self.key.id;
    q->is_static = by_id || was_alone;
    q->static_dir = q->is_static || !SL_CANARY(QUORUM_SETTING_ENDS_STATIC);
    if (!q->is_static && q->controller && q->log.end && !q->sets_n && !q->o.arbiter)
        sl_log(SL_WARN, "quorum",
               "this node is no voter: its metadata log has kraft.version 0, which needs "
               "controller.quorum.voters; see \"Making a static quorum dynamic\" in MIGRATION.md");
    // A quorum of one that grows begins with this node alone: the others join one by one, and cannot outvote it.
    if (was_alone && !(by_id && q->named.n == 1))
        q->unlogged.v[q->unlogged.n++] = q->self;
    else if (by_id)
        q->unlogged = q->named;
    return 0;
}

// Writes quorum-state durably, unless its text is unchanged.
void raft_state_store(struct raft *q)
{
    char path[SL_PATH_BYTES];
    struct quorum_state s = {.version = (int16_t)!q->static_dir,
                             .leader_id = q->leader_id,
                             .leader_epoch = q->epoch,
                             .voted_id = SL_CANARY(VOTE_NOT_SYNCED) ? -1 : q->voted.id,
                             .voted_directory_id = q->voted.dir};
    for (; s.voter_count < q->unlogged.n; s.voter_count++)
        s.voters[s.voter_count] = q->unlogged.v[s.voter_count].key.id;
    sbuf_reset(&q->bytes);
    int rc = quorum_state_print(&q->bytes, &s);
    if (!rc) {
        char sum[CHECKSUM_BYTES];
        q->bytes.len--; // the closing brace
        print_checksum(q->bytes.data, q->bytes.len, sum);
        rc = sbuf_puts(&q->bytes, sum);
    }
    if (!rc && !strcmp(sbuf_cstr(&q->bytes), sbuf_cstr(&q->stored)))
        return;
    sbuf_reset(&q->stored);
    rlog_path(&q->log, "quorum-state", path);
    rc = rc ? rc : sbuf_puts(&q->stored, q->bytes.data);
    (void)raft_check_disk(q, rc ? rc : rlog_write_file(&q->log, path, q->stored.data, q->stored.len));
    raft_membership_store(q);
}

static bool change_is_legal(const struct raft *q, enum raft_role role, int32_t epoch, int32_t leader_id)
{
    bool later = epoch > q->epoch, own = leader_id == q->self.key.id;
    if (epoch < q->epoch || (!later && q->leader_id >= 0 && leader_id != q->leader_id))
        return false;
    switch (role) {
    case ROLE_UNATTACHED:
        return later || q->role != ROLE_LEADER;
    case ROLE_FOLLOWER:
        return leader_id >= 0 && !own;
    case ROLE_PROSPECTIVE:
        return !later && q->role != ROLE_LEADER && q->role != ROLE_CANDIDATE;
    case ROLE_CANDIDATE:
        return later && q->role == ROLE_PROSPECTIVE && leader_id < 0;
    case ROLE_LEADER:
        return !later && q->role == ROLE_CANDIDATE && own && q->voted.id == leader_id;
    case ROLE_RESIGNED:
        return !later && q->role == ROLE_LEADER;
    }
    return false;
}

const char *raft_role_name(enum raft_role role)
{
    static const char *const names[] = {
        [ROLE_UNATTACHED] = "unattached", [ROLE_FOLLOWER] = "follower", [ROLE_PROSPECTIVE] = "prospective",
        [ROLE_CANDIDATE] = "candidate",   [ROLE_LEADER] = "leader",     [ROLE_RESIGNED] = "resigned"};
    return names[role];
}

// Without a leader, rounds of pre-votes repeat several times a second: only the first is logged at INFO.
static void log_change(struct raft *q, enum raft_role role, int32_t epoch, int32_t leader_id)
{
    bool news = epoch != q->epoch || leader_id != q->leader_id;
    if (!news && role == q->role)
        return;
    q->idle_changes = news ? 0 : q->idle_changes + 1;
    sl_log(q->idle_changes <= 2 ? SL_INFO : SL_DEBUG, "quorum",
           "role changed role=%s->%s epoch=%d->%d leader=%d->%d", raft_role_name(q->role),
           raft_role_name(role), q->epoch, epoch, q->leader_id, leader_id);
    if (news && leader_id >= 0)
        sl_log(SL_INFO, "quorum", "node %d leads the metadata log epoch=%d", leader_id, epoch);
}

// Returns the ns that are added to an election's timeouts for slow disks. A voter stores quorum-state twice before it responds, and the
// winner once more. Their disks are likely to be as slow as this one, which took `store_ns`, unless this one hung. Only a voter's
// silence shows that it is slower still, so candidacies with too few responses add more.
static uint64_t slack_for(const struct raft *q, uint64_t store_ns)
{
    if (SL_CANARY(QUORUM_HASTY_ELECTION))
        return 0;
    uint64_t learned = q->role == ROLE_CANDIDATE ? SL_MIN(q->unanswered, 3U) * q->fetch_ns : 0;
    return 3 * SL_MAX(store_ns < 3 * q->fetch_ns ? store_ns : 0, learned);
}

void raft_become(struct raft *q, enum raft_role role, int32_t epoch, int32_t leader_id)
{
    if (q->status.failed)
        return;
    SL_ASSERT(raft_holds_lock(q) && change_is_legal(q, role, epoch, leader_id));
    log_change(q, role, epoch, leader_id);
    if (epoch > q->epoch) {
        q->voted = role == ROLE_CANDIDATE ? q->self.key : (struct raft_key){.id = -1};
        q->leader_gone = false;
        q->fetcher.rest_until = 0;
    }
    q->role = role;
    q->epoch = epoch;
    q->leader_id = leader_id;
    q->role_generation++;
    q->unanswered = leader_id < 0 ? q->unanswered : 0;
    q->heard = q->resign_asked = q->predecessor_silent = q->ruling.taking = false;
    q->leader_committed = -1;
    q->wanted.end = 0;
    sbuf_free(&q->download);
    memset(q->ballots, 0, sizeof(q->ballots));
    memset(q->announce_at, 0, sizeof(q->announce_at));
    uint64_t began = raft_now(q);
    raft_state_store(q);
    q->role_since = raft_now(q);
    q->slack = slack_for(q, q->role_since - began);
    q->deadline =
        q->role_since +
        (role == ROLE_FOLLOWER ? q->fetch_ns : q->election_ns + raft_random(q, q->election_ns) + q->slack);
    raft_publish(q);
    raft_wake(q);
}

bool raft_observe(struct raft *q, int32_t epoch, int32_t leader_id, const struct raft_address *hint)
{
    struct raft_address at = voters_address(q, leader_id, hint);
    bool other = leader_id >= 0 && leader_id != q->self.key.id && at.port;
    // A voter that has timed out on its leader returns to it only when its pre-vote has failed.
    bool news = q->leader_id < 0 || (q->leader_id == leader_id && q->role == ROLE_UNATTACHED);
    if (other && (epoch > q->epoch || (epoch == q->epoch && news))) {
        q->leader_address = at;
        raft_become(q, ROLE_FOLLOWER, epoch, leader_id);
        return true;
    }
    if (epoch <= q->epoch)
        return false;
    // The old deadline stays, so that a candidate that cannot win does not keep postponing the elections of those that can.
    uint64_t deadline = q->role == ROLE_LEADER ? UINT64_MAX : q->deadline;
    raft_become(q, ROLE_UNATTACHED, epoch, -1);
    q->deadline = SL_MIN(q->deadline, deadline);
    return true;
}

void raft_vote_for(struct raft *q, struct raft_key candidate)
{
    SL_ASSERT(q->voted.id < 0 && q->leader_id < 0);
    sl_log(SL_INFO, "quorum", "vote granted candidate=%d epoch=%d", candidate.id, q->epoch);
    q->voted = candidate;
    raft_become(q, ROLE_UNATTACHED, q->epoch, -1);
}

bool raft_may_stand(const struct raft *q)
{
    if (!q->controller || q->leaving || q->epoch == INT32_MAX)
        return false;
    if (q->rejoin.lost && !SL_CANARY(QUORUM_LOSS_STANDS))
        return false;
    if (raft_leapt_since(q, rlog_end(&q->log).epoch) && !SL_CANARY(QUORUM_OLD_VOTERS_STAND))
        return false;
    // A removed voter may stand until its removal is committed: it may be the only node with that record, so that no other could win.
    const struct voter_set *now = voters_now(q), *before = voters_before(q, now->offset);
    return voters_have(now, &q->self.key) ||
           (!q->o.arbiter && !voters_committed(q) && before && voters_have(before, &q->self.key));
}

int32_t raft_leader(const struct raft *q)
{
    if (q->role == ROLE_LEADER)
        return q->stall.abdicated == q->role_generation ? -1 : q->leader_id;
    return q->role == ROLE_FOLLOWER && !q->leader_gone ? q->leader_id : -1;
}
