// The *survey* checks the metadata log's directory before a start, and changes nothing. It finds what is valid, what is corrupt but
// covered by other files, and what is lost. salvage.c acts on the result.
//
//   1. List the files, and read quorum-state and sluice.tail (the *tail*), which says where the acknowledged records end.
//   2. Find the newest valid snapshot.
//   3. Walk the segments up to that snapshot's offset. Corruption there loses nothing if the log can be found again at that offset.
//   4. Walk on over the valid batches, and compare their end with the tail.
//   5. Decide on the *verdict*: start as usual, start after a repair, start without voting until caught up, or refuse.
//
// Where it cannot prove that all acknowledged records are there, they count as lost. An I/O error, or a file from a later version,
// refuses the start. A *foreign* log is one that Kafka or a standalone broker had last; it has no valid tail.
#include "engine/raft/survey_private.h"

#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/base/sort.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define SEE "; see \"Damaged metadata on a cluster node\" in RECOVERY.md"

// Notes a problem with the file s->path, and what it loses (RAFT_LOST_*, or 0). The first finding of the worst kind is reported.
__attribute__((format(printf, 3, 4))) static void add_finding(struct survey *s, uint32_t lost,
                                                              const char *fmt, ...)
{
    char what[160];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(what, sizeof(what), fmt, ap);
    va_end(ap);
    if (!s->result.finding[0] || lost > s->result.lost)
        (void)snprintf(s->result.finding, sizeof(s->result.finding), "%.*s: %s", SL_DIR_BYTES, s->path, what);
    s->result.lost |= lost;
}

static bool has_file(const struct survey *s, const char *name)
{
    char path[SL_PATH_BYTES];
    struct io_stat st;
    (void)snprintf(path, sizeof(path), "%s/%s", s->dir, name);
    return !fio_stat(path, &st);
}

// Notes whether a voter set of `n` nodes, the first of which is `first`, has this node alone.
static void note_voters(struct survey *s, uint32_t n, int32_t first)
{
    s->logged = n == 1 && first == s->node_id ? RAFT_COMPANY_NONE : RAFT_COMPANY_OTHERS;
}

// ---- the small files ------------------------------------------------------------------------------------------------------
static bool note_file(void *arg, const struct io_dirent *e)
{
    struct survey *s = arg;
    s->foreign |= rlog_note_file(&s->files, e->name);
    return false;
}

static int list_files(struct survey *s)
{
    struct rlog *l = &s->files;
    (void)snprintf(s->path, sizeof(s->path), "%s", l->dir);
    int rc = fio_names(l->dir, note_file, s, &l->scratch);
    if (rc == -ENOENT && s->used)
        add_finding(s, RAFT_LOST_RECORDS, "it is missing");
    if (rc)
        return rc == -ENOENT ? 0 : rc;
    sl_sort(l->segments, l->segments_n, sizeof(*l->segments), sl_compare_i64);
    sl_sort(l->snapshots, l->snapshots_n, sizeof(*l->snapshots), sl_compare_i64);
    for (uint32_t i = 0; !rc && i < l->segments_n; i++) {
        struct io_stat st = {0};
        rlog_segment_path(l, l->segments[i].base, s->path);
        rc = fio_stat(s->path, &st);
        l->segments[i].size = st.size;
    }
    return rc;
}

static int read_state(struct survey *s)
{
    const struct rlog *l = &s->files;
    struct quorum_state state = {0};
    rlog_path(l, "quorum-state", s->path);
    int rc = raft_state_read(s->path, &state);
    s->epoch_limit = rc > 0 ? state.leader_epoch : INT32_MAX;
    s->state_damaged = rc == -EBADMSG;
    if (rc >= 0 && state.voter_count)
        note_voters(s, state.voter_count, state.voters[0]);
    if (s->state_damaged || (rc == -ENOENT && (s->used || s->foreign)))
        add_finding(s, RAFT_LOST_VOTES, "it is %s", s->state_damaged ? "damaged" : "missing");
    return rc == -ENOENT || s->state_damaged ? 0 : SL_MIN(rc, 0);
}

// Looks for the new segment of an interrupted repair (rewrite.c). Once the tail names it, it replaces all other segments.
static int find_rewrite(struct survey *s)
{
    struct rlog *l = &s->files;
    struct io_stat st;
    text_segment_path(s->path, sizeof(s->path), l->dir, l->tail.base, "log.part");
    int rc = fio_stat(s->path, &st);
    if (rc)
        return rc == -ENOENT ? 0 : rc;
    s->rewritten = true;
    l->segments_n = 0;
    MUST_ROOM(l->segments, l->segments_n, l->segments_cap);
    l->segments[l->segments_n++] = (struct rlog_segment){.base = l->tail.base, .size = st.size};
    return 0;
}

// Reads the tail, and limits the list of segments to the end that it names. If one of its two slots is invalid, that slot may be torn,
// or may have been the newer one. Then valid batches beyond the other slot's end count too.
static int read_tail(struct survey *s)
{
    struct rlog *l = &s->files;
    rlog_path(l, RLOG_TAIL, s->path);
    int rc = s->foreign ? -ENOENT : rlog_tail_read(l);
    s->has_tail = rc > 0;
    s->one_slot = rc == 1 && !SL_CANARY(QUORUM_OLDER_SLOT_CUTS);
    s->tail_damaged = rc == -EUCLEAN;
    s->drops_end = s->tail_damaged || (rc == -ENOENT && s->used && !s->foreign);
    if (s->drops_end)
        add_finding(s, RAFT_LOST_RECORDS, "it is %s, so the log's end is not known",
                    s->tail_damaged ? "damaged" : "missing");
    if (!s->has_tail) {
        l->tail.committed = 0;
        return rc == -ENOENT || s->tail_damaged ? 0 : rc;
    }
    rc = find_rewrite(s);
    while (!s->one_slot && l->segments_n && l->segments[l->segments_n - 1].base > l->tail.base)
        l->segments_n--;
    for (uint32_t i = 0; i < l->segments_n; i++) {
        if (l->segments[i].base != l->tail.base || (s->one_slot && l->segments[i].size >= l->tail.size))
            continue;
        l->segments[i].size = l->tail.size;
        rlog_segment_path(l, l->tail.base, s->path);
        if (s->one_slot && s->stored.membership)
            add_finding(s, RAFT_LOST_RECORDS, "it is truncated, and " RLOG_TAIL " is damaged");
    }
    return rc;
}

static int check_snapshot(struct survey *s, struct rlog_point id)
{
    struct voter_set set;
    uint8_t *p = NULL;
    size_t n = 0;
    rlog_snapshot_path(&s->files, id, s->path);
    int rc = fio_read_file(s->path, RLOG_SNAPSHOT_MAX, &p, &n);
    rc = rc ? rc : raft_snapshot_check(p, n, "", &set);
    free(p);
    if (rc > 0)
        note_voters(s, set.n, set.v[0].key.id);
    if (rc == -EUCLEAN)
        add_finding(s, 0, "it is damaged");
    return SL_MIN(rc, 0);
}

static int read_snapshots(struct survey *s)
{
    int rc = check_snapshot(s, (struct rlog_point){0});
    s->first_snapshot_damaged = rc == -EUCLEAN;
    if (rc && rc != -ENOENT && rc != -EUCLEAN)
        return rc;
    for (s->sound_snapshots = s->files.snapshots_n; s->sound_snapshots; s->sound_snapshots--) {
        rc = check_snapshot(s, s->files.snapshots[s->sound_snapshots - 1]);
        if (rc != -EUCLEAN) {
            s->snapshot = s->files.snapshots[s->sound_snapshots - 1];
            return rc;
        }
    }
    return 0;
}

// ---- the segments ---------------------------------------------------------------------------------------------------------
int survey_read(struct survey *s, uint32_t segment, uint64_t pos, size_t n)
{
    struct rlog *l = &s->files;
    uint64_t end = s->has_tail && l->segments[segment].base == l->tail.base ? l->tail.size : 0;
    uint64_t block = SL_ALIGN_DOWN(end, IO_BLOCK), from = SL_MAX(pos, block), to = SL_MIN(pos + n, end);
    size_t stored = from < to && to == pos + n ? from - pos : n; // a torn block may be unreadable
    text_segment_path(s->path, sizeof(s->path), l->dir, l->segments[segment].base,
                      s->rewritten ? "log.part" : "log");
    sbuf_reset(&l->scratch);
    int rc = sbuf_reserve(&l->scratch, n + 1);
    if (!rc && stored)
        rc = rlog_read_file(s->path, pos, stored, &l->scratch);
    if (rc)
        return rc;
    memset(l->scratch.data + l->scratch.len, 0, n - l->scratch.len);
    if (from < to)
        memcpy(l->scratch.data + (from - pos), l->tail.block + (from - block), to - from);
    l->scratch.len = n;
    return 0;
}

struct walk {
    struct survey_place now; // after the last valid batch
    // Where the log ends if corruption follows. A batch's CRC does not cover its epoch, so a batch that raises the epoch is trusted
    // only when the next one agrees.
    struct survey_place trusted;
};

static bool at_end(const struct survey *s, const struct survey_place *p)
{
    return p->segment + 1 == s->files.segments_n && p->pos == s->files.segments[p->segment].size;
}

// Advances the walk over the valid batches in the scratch buffer. An epoch above that of quorum-state is corrupt, unless `sluice
// recover-quorum` has raised it.
static void pass_batches(struct survey *s, struct walk *w, int64_t stop)
{
    const uint8_t *p = (const uint8_t *)s->files.scratch.data;
    const uint8_t *end = p + rlog_sound(p, s->files.scratch.len, w->now.at, INT32_MAX);
    for (; p < end && w->now.at.end < stop; p += batch_size(p)) {
        struct voter_set set;
        struct survey_place before = w->now;
        int32_t epoch = batch_leader_epoch(p);
        if (epoch > s->epoch_limit && (epoch - (int64_t)s->epoch_limit) % RAFT_RECOVERY_LEAP)
            return;
        if (batch_attributes(p) & BATCH_ATTR_CONTROL && before.at.end >= s->snapshot.end &&
            voters_parse(p, "", &set) > 0)
            note_voters(s, set.n, set.v[0].key.id);
        w->now.pos += batch_size(p);
        w->now.at = (struct rlog_point){before.at.end + batch_last_offset_delta(p) + 1, epoch};
        w->trusted = epoch > before.at.epoch ? before : w->now;
    }
}

// Advances the walk over valid batches, across segments, up to the offset `stop`.
static int walk(struct survey *s, struct walk *w, int64_t stop)
{
    struct survey_place *now = &w->now;
    for (size_t step = SURVEY_STEP; !at_end(s, now);) {
        const struct rlog_segment *segment = &s->files.segments[now->segment];
        uint64_t pos = now->pos, left = segment->size - pos;
        if (!left && segment[1].base == now->at.end) {
            *now = (struct survey_place){now->segment + 1, 0, now->at};
            continue;
        }
        if (left < BATCH_HEADER_SIZE || now->at.end >= stop)
            break;
        int rc = survey_read(s, now->segment, pos, SL_MIN(step, left));
        if (rc)
            return rc;
        size_t first = batch_size((const uint8_t *)s->files.scratch.data);
        pass_batches(s, w, stop);
        if (now->pos == pos && (first <= step || first > RLOG_BATCH_MAX))
            break;
        step = SL_MAX(step, first);
    }
    return 0;
}

// Moves `p` to the next bytes of its segment that look like the header of a batch that ends at `least_end` or later. Returns 1 if there
// are any, 0 if not, or -errno.
static int next_header(struct survey *s, struct survey_place *p, int64_t least_end, struct batch_info *b)
{
    uint64_t size = s->files.segments[p->segment].size;
    while (p->pos + BATCH_HEADER_SIZE <= size) {
        size_t n = SL_MIN((uint64_t)SURVEY_STEP, size - p->pos);
        int rc = survey_read(s, p->segment, p->pos, n);
        if (rc)
            return rc;
        const uint8_t *bytes = (const uint8_t *)s->files.scratch.data;
        for (size_t at = 0; at + BATCH_HEADER_SIZE <= n; at++, p->pos++) {
            *b = (struct batch_info){0};
            if (batch_parse(bytes + at, n - at, b) != -EBADMSG && b->size && b->size <= size - p->pos &&
                b->base_offset >= 0 && b->base_offset < INT64_MAX / 2 &&
                batch_record_count(bytes + at) == (int64_t)b->last_offset_delta + 1 &&
                batch_info_last_offset(b) + 1 >= least_end)
                return 1;
        }
    }
    return 0;
}

// Searches the segment of s->from for the snapshot's offset, beyond the corruption at `stuck`. Returns 1 if s->from is now there, 0 if
// it was not found, or -errno.
static int skip_covered(struct survey *s, const struct survey_place *stuck)
{
    struct survey_place *p = &s->from;
    const struct rlog_segment *segment = &s->files.segments[p->segment];
    struct batch_info b = {0};
    int rc = 0;
    if (segment->base == s->snapshot.end)
        return 1;
    for (; (rc = next_header(s, p, s->snapshot.end, &b)) > 0; p->pos++) {
        // In the header at `stuck`, the offset itself may be what is corrupt.
        if (p->segment == stuck->segment && p->pos == stuck->pos)
            b.base_offset = stuck->at.end;
        if (b.base_offset == s->snapshot.end)
            return 1;
        if (batch_info_last_offset(&b) + 1 == s->snapshot.end && p->pos + b.size == segment->size) {
            p->pos = segment->size;
            return 1;
        }
    }
    return rc;
}

// Returns 1 if no acknowledged record lies after `p`, 0 if one may, or -errno. Without a tail, invalid bytes pass for a torn write only
// in the last segment, after an unclean stop, and if no batch header follows them.
static int is_whole(struct survey *s, struct survey_place p)
{
    const struct rlog *l = &s->files;
    int64_t base = l->segments[p.segment].base;
    struct batch_info b;
    // Releases without sluice.quorum (MEMBER_NEW) began with one valid slot, and could leave a torn append beside it.
    if (s->has_tail)
        return (base > l->tail.base || (base == l->tail.base && p.pos >= l->tail.size)) &&
               (at_end(s, &p) || s->stored.membership == MEMBER_NEW);
    if (at_end(s, &p))
        return 1;
    if (s->drops_end || s->stored.lost & RAFT_LOST_RECORDS || p.segment + 1 < l->segments_n ||
        has_file(s, ".kafka_cleanshutdown"))
        return 0;
    p.pos++;
    int rc = next_header(s, &p, p.at.end + 1, &b);
    return rc < 0 ? rc : !rc;
}

// Notes the finding that the valid batches end at `p`.
static void find_break(struct survey *s, const struct survey_place *p, uint32_t lost)
{
    const struct rlog_segment *segment = &s->files.segments[p->segment];
    rlog_segment_path(&s->files, segment->base, s->path);
    if (p->pos < segment->size)
        add_finding(s, lost, "no valid batch at position %llu", (unsigned long long)p->pos);
    else
        add_finding(s, lost, "it ends at offset %lld, and what followed is missing", (long long)p->at.end);
    s->drops_end |= lost != 0;
}

// Step 3. Sets s->from and s->keeps_log, if the log continues from the snapshot.
static int read_head(struct survey *s)
{
    const struct rlog *l = &s->files;
    struct rlog_point id = s->snapshot;
    struct walk w = {.now.at = {l->segments[0].base, l->segments[0].base == id.end ? id.epoch : 0}};
    s->from.at = id;
    while (s->from.segment + 1 < l->segments_n && l->segments[s->from.segment + 1].base <= id.end)
        s->from.segment++;
    int rc = walk(s, &w, id.end);
    struct survey_place stuck = w.now;
    if (rc || (stuck.at.end == id.end && stuck.at.epoch == id.epoch && stuck.segment == s->from.segment)) {
        s->from = stuck;
        s->keeps_log = true;
        return rc;
    }
    // If the log is intact but does not lead to the snapshot, the snapshot was fetched from the leader to replace the log.
    rc = walk(s, &w, INT64_MAX);
    if (!rc && (w.now.at.end <= id.end || w.now.at.epoch < id.epoch))
        rc = is_whole(s, w.now);
    if (rc)
        return SL_MIN(rc, 0);
    rc = SL_CANARY(QUORUM_COVERED_IS_LOST) ? 0 : skip_covered(s, &stuck);
    if (rc < 0)
        return rc;
    s->keeps_log = s->drops_head = rc;
    find_break(s, &stuck, rc ? 0 : RAFT_LOST_RECORDS);
    return 0;
}

static int read_log(struct survey *s)
{
    const struct rlog *l = &s->files;
    if (s->has_tail ? rlog_reset_began(l, s->snapshot) : !l->segments_n && !s->foreign)
        return 0;
    if (!l->segments_n || l->segments[0].base > s->snapshot.end) {
        rlog_segment_path(l, l->segments_n ? l->segments[0].base : l->tail.base, s->path);
        add_finding(s, RAFT_LOST_RECORDS, "%s",
                    l->segments_n ? "the log starts here, and no snapshot holds what was before"
                                  : "it is missing");
        s->drops_end = true;
        return 0;
    }
    int rc = read_head(s);
    if (rc || !s->keeps_log)
        return rc;
    struct walk w = {s->from, s->from};
    rc = walk(s, &w, INT64_MAX);
    rc = rc ? rc : is_whole(s, w.now);
    if (!rc)
        find_break(s, &w.now, RAFT_LOST_RECORDS);
    s->to = rc ? w.now : w.trusted;
    return SL_MIN(rc, 0);
}

// ---- the verdict ----------------------------------------------------------------------------------------------------------
static bool is_sole_voter(const struct survey *s)
{
    if (!s->foreign && s->stored.membership >= MEMBER_SOLE_VOTER)
        return s->stored.membership == MEMBER_SOLE_VOTER;
    // What is left of a cluster node's log may be from before the quorum grew.
    if (!s->foreign && (s->company == RAFT_COMPANY_OTHERS || s->stored.lost & RAFT_LOST_RECORDS))
        return s->company == RAFT_COMPANY_NONE;
    return (s->logged ? s->logged : s->company) == RAFT_COMPANY_NONE;
}

static void decide(struct survey *s)
{
    struct raft_survey *r = &s->result;
    struct rlog_point end = s->keeps_log ? s->to.at : s->snapshot, newest = rlog_newest_snapshot(&s->files);
    r->end = end.end;
    r->epoch = end.epoch;
    if (end.end < newest.end) {
        rlog_snapshot_path(&s->files, newest, s->path);
        r->finding[0] = 0;
        add_finding(s, RAFT_LOST_RECORDS, "it is damaged, and the log does not hold its records");
    }
    (void)snprintf(s->path, sizeof(s->path), "%s/" REJOIN_FILE, s->dir);
    if (s->stored.lost)
        add_finding(s, s->stored.lost, "the node has not rejoined since it lost metadata");
    s->sole_voter = r->sole_voter = is_sole_voter(s);
    if (s->first_snapshot_damaged && !r->end && !r->lost) {
        r->verdict = RAFT_START_REFUSED;
        r->remedy = "the metadata log has no records yet: empty the directory, and format it again";
    } else if (s->sole_voter && r->lost & RAFT_LOST_RECORDS && !SL_CANARY(QUORUM_SOLE_VOTER_STARTS)) {
        r->verdict = RAFT_START_REFUSED;
        r->remedy =
            has_file(s, KEEPER_MARK)
                ? "this broker ran last, and would forget committed metadata: put the files back, or "
                  "let another broker lead" SEE
                : "this node is the only voter, and would forget committed metadata: put the files "
                  "back, or run `sluice recover-quorum -c FILE`, if possible on a copy of a broker's log" SEE;
    } else if (r->lost && !s->sole_voter) {
        r->verdict = RAFT_START_REJOINS;
        r->remedy = "the node fetches the metadata from the other voters, and does not vote until then" SEE;
    } else if (r->finding[0]) {
        r->verdict = RAFT_START_REPAIRS;
        r->remedy = "no metadata is lost, and the node starts from its other files";
    }
}

int survey_run(struct survey *s)
{
    static int (*const parts[])(struct survey *) = {list_files, read_state, read_tail, read_snapshots,
                                                    read_log};
    (void)snprintf(s->files.dir, sizeof(s->files.dir), "%s/" RAFT_TOPIC "-0", s->dir);
    (void)snprintf(s->path, sizeof(s->path), "%s", s->dir);
    s->result.remedy = "";
    int rc = raft_rejoin_load(s->dir, &s->stored);
    // Earlier releases wrote no sluice.quorum, so only sluice.reserve shows that they ran here.
    s->used = (s->stored.membership || has_file(s, RESERVE_FILE)) && !SL_CANARY(QUORUM_REMOVED_IS_NEW);
    for (size_t i = 0; !rc && i < SL_ARRAY_LEN(parts); i++)
        rc = parts[i](s);
    if (!rc) {
        decide(s);
        return 0;
    }
    bool later = rc == -EPROTONOSUPPORT;
    s->result.finding[0] = 0;
    add_finding(s, 0, "%s", later ? "a later version wrote it" : strerror(-rc));
    s->result.verdict = RAFT_START_REFUSED;
    s->result.remedy = later ? "start that version" : "check the disk and the permissions" SEE;
    return rc;
}

void survey_destroy(struct survey *s)
{
    rlog_destroy(&s->files);
}

int raft_survey(const char *dir, int32_t node_id, enum raft_company company, struct raft_survey *out)
{
    struct survey s = {.dir = dir, .node_id = node_id, .company = company};
    int rc = survey_run(&s);
    *out = s.result;
    survey_destroy(&s);
    return rc;
}

int raft_survey_foreign(const char *dir, int32_t node_id, struct raft_survey *out)
{
    struct survey s = {0};
    (void)snprintf(s.files.dir, sizeof(s.files.dir), "%s/" RAFT_TOPIC "-0", dir);
    bool foreign = list_files(&s) || s.foreign; // after an error, the full survey reports it
    survey_destroy(&s);
    *out = (struct raft_survey){.remedy = ""};
    return foreign ? raft_survey(dir, node_id, RAFT_COMPANY_UNKNOWN, out) : 0;
}
