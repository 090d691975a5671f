// In a compacted topic a copied record replaces its key's value, so this file decides a transfer key by key. See transfer_private.h.
//
// A cluster's *own* records are those that its producers wrote since the cut. They are *new* until a transfer has passed them.
//
//   a key                                                                            verdict
//   has new records at the origin, and then one that came from the destination       these are outdated, and left out
//   has new records in both clusters, and the last ones have the same value          only the last is copied
//   has new records in both clusters, and the last ones differ                       a conflict
//   has a new value at the origin; the destination may have removed its tombstone    a conflict
//   has a value at the destination that is not new; the origin removed its tombstone a conflict
//   has a new value at the source; the target may have removed its tombstone         a conflict in a failback too
//
// So a value that was chosen in one direction is no conflict in the other, and after both the clusters have the same values.
// Any new record that is gone may have been a tombstone: a trim takes it at any age, and delete.retention.ms may have been lower.
#include <inttypes.h>

#include "engine/base/canary.h"
#include "engine/base/must.h"
#include "engine/base/table.h"
#include "tools/mirror/transfer_private.h"

// Values are hashes; 0: a tombstone.
struct transfer_key {
    UT_hash_handle hh;
    int64_t copied_from; // the origin's records below this offset are left out
    int64_t origin_offset,
        destination_offset; // of the last new record there, and of the last record; -1: none
    uint64_t origin_value, destination_value;
    bool at_origin;   // it has some record of the key
    bool is_new;      // the destination's last record is
    bool open;        // the destination has a record that may not be committed
    bool contested;   // the destination has written `destination_value` since the verdict
    bool overwritten; // and a copied record has followed
    int32_t len;
    uint8_t bytes[];
};

// So many are judged together whatever their size, which limits the number of passes.
enum { PASS_KEYS_MIN = 4 };

// A partition is judged in passes, each for the keys within a range of hashes. Afterwards only the exceptions stay, in the pair.
struct judging {
    struct transfer *x;
    struct pair *pair;
    enum mirror_direction from, to;
    struct mirror_spans spans[MIRROR_DIRECTIONS]; // the confirmed ones
    enum mirror_direction side;                   // that is being read
    bool removed[MIRROR_DIRECTIONS];              // a new record may have been removed there
    bool two_sided;            // a record has been read that the destination has written or stored
    struct transfer_key *keys; // of this pass
    uint64_t bytes;            // of those
    uint64_t first_hash, last_hash;
    uint64_t overwritten;
};

// ---- the table -------------------------------------------------------------------------------------------------------
static struct transfer_key *find(struct transfer_key *table, struct record_bytes key)
{
    struct transfer_key *k = NULL;
    if (key.len >= 0)
        HASH_FIND(hh, table, key.len ? key.p : (const uint8_t *)"", (size_t)key.len, k);
    return k;
}

static struct transfer_key *new_key(struct record_bytes key)
{
    struct transfer_key *k = must_calloc(1, sizeof(*k) + (size_t)key.len);
    k->origin_offset = k->destination_offset = -1;
    k->len = key.len;
    if (key.len)
        memcpy(k->bytes, key.p, (size_t)key.len);
    return k;
}

// With its share of the buckets, and the allocator's rounding.
static uint64_t size_of(const struct transfer_key *k)
{
    return (sizeof(*k) + (uint64_t)k->len) * 5 / 4;
}

static uint64_t hash_of(const uint8_t *key, int32_t len)
{
    return sl_hash64(len ? key : (const uint8_t *)"", (size_t)len, 1);
}

// Leaves a quarter of the range to later passes.
static void narrow(struct judging *j)
{
    j->last_hash -= (j->last_hash - j->first_hash) / 4;
    for (struct transfer_key *k = j->keys, *next; k; k = next) {
        next = k->hh.next;
        if (hash_of(k->bytes, k->len) <= j->last_hash)
            continue;
        HASH_DEL(j->keys, k); // NOLINT(clang-analyzer-unix.Malloc): uthash unlinks a key before it is freed
        j->bytes -= size_of(k);
        free(k);
    }
}

// NULL: the record has no key, or another pass judges it.
static struct transfer_key *find_or_add(struct judging *j, struct record_bytes key)
{
    uint64_t most = j->x->how->judged_bytes;
    if (key.len < 0)
        return NULL;
    if (most && j->bytes > most && HASH_COUNT(j->keys) > PASS_KEYS_MIN)
        narrow(j);
    uint64_t hash = hash_of(key.p, key.len);
    if (hash < j->first_hash || hash > j->last_hash)
        return NULL;
    struct transfer_key *k = find(j->keys, key);
    if (k)
        return k;
    k = new_key(key);
    j->bytes += size_of(k);
    HASH_ADD_KEYPTR(hh, j->keys, k->bytes, (size_t)k->len, k);
    return k;
}

static void keep(struct judging *j, struct transfer_key *k)
{
    j->x->kept_bytes += size_of(k);
    HASH_ADD_KEYPTR(hh, j->pair->keys, k->bytes, (size_t)k->len, k);
}

static int check_kept(struct transfer *x, const struct pair *p)
{
    if (!x->how->kept_bytes || x->kept_bytes <= x->how->kept_bytes)
        return 0;
    return MIRROR_FAIL(&x->s, -E2BIG,
                       "at topic %s the keys that both clusters have changed need more than %" PRIu64
                       " MiB: repeat this command for fewer topics, or on a machine with more memory",
                       p->topic, x->how->kept_bytes >> 20);
}

// Returns the first key of a list through `hh.next`, which the caller frees.
static struct transfer_key *take_all(struct transfer_key **table)
{
    struct transfer_key *first = *table;
    HASH_CLEAR(hh, *table);
    return first;
}

void mirror_keys_free(struct transfer *x, struct pair *p)
{
    for (struct transfer_key *k = take_all(&p->keys), *next; k; k = next) {
        next = k->hh.next;
        x->kept_bytes -= size_of(k);
        free(k);
    }
    free(p->doomed);
    p->doomed = NULL;
    p->doomed_n = p->doomed_cap = 0;
    p->watched_to = -1;
}

// ---- reading ---------------------------------------------------------------------------------------------------------
static struct judging judging_of(struct transfer *x, struct pair *p, enum mirror_direction d)
{
    struct judging j = {.x = x, .pair = p, .from = d, .to = mirror_opposite(d)};
    for (int i = 0; i < MIRROR_DIRECTIONS; i++) {
        j.spans[i] = p->spans[i];
        j.spans[i].n -= mirror_spans_pending(&p->spans[i]) != NULL;
    }
    return j;
}

// The first offset from `offset` on that `side` did not get from the other cluster.
static int64_t next_own(const struct judging *j, enum mirror_direction side, int64_t offset)
{
    return mirror_spans_skip(&j->spans[mirror_opposite(side)], offset);
}

static int64_t first_new(const struct judging *j, enum mirror_direction side)
{
    return next_own(j, side, mirror_spans_position(&j->spans[side]));
}

static bool has_new(const struct judging *j, int64_t from, int64_t until)
{
    return next_own(j, j->side, SL_MAX(from, mirror_spans_position(&j->spans[j->side]))) < until;
}

static bool note_removals(void *arg, const struct reader_part *range, const uint8_t *batch,
                          const struct batch_info *b)
{
    struct judging *j = arg;
    bool sparse = b->record_count <= b->last_offset_delta && !batch_info_is_control(b);
    j->removed[j->side] |= has_new(j, range->at, sparse ? batch_info_last_offset(b) + 1 : b->base_offset);
    return true;
}

// Beyond the last stable offset it delivers the records of all transactions.
static int read_range(struct judging *j, enum mirror_direction side, int64_t from, int64_t until,
                      bool (*take)(void *, const struct reader_record *))
{
    const struct pair *p = j->pair;
    struct reader_part range = {
        .topic = p->topic, .partition = p->index, .at = SL_MAX(from, p->log[side].start), .until = until};
    struct reader reader = {.client = mirror_origin(j->x, side),
                            .parts = &range,
                            .parts_n = 1,
                            .committed = until <= p->log[side].stable,
                            .checks_offsets = true,
                            .take = take,
                            .take_batch = note_removals,
                            .arg = j};
    j->side = side;
    j->removed[side] |= has_new(j, from, SL_MIN(until, range.at));
    return mirror_of_origin(j->x, side, reader_run(&reader));
}

static int read_end(const struct judging *j, enum mirror_direction side, int64_t *end)
{
    struct client *c = mirror_origin(j->x, side);
    struct client_part part = {.topic = j->pair->topic, .partition = j->pair->index, .time = CLIENT_LATEST};
    int rc = client_list_offsets(c, &part, 1, false);
    if (!rc && part.error)
        rc = mirror_refused(c, "reading the offsets of topic", part.topic, part.error, KP_STR_NULL);
    *end = part.offset;
    return mirror_of_origin(j->x, side, rc);
}

static bool take_new(void *arg, const struct reader_record *r)
{
    struct judging *j = arg;
    struct transfer_key *k = find_or_add(j, r->r.key);
    bool own = next_own(j, j->from, r->offset) == r->offset;
    j->two_sided |= !own;
    if (!k)
        return true;
    if (!own && k->origin_offset >= 0)
        k->copied_from = r->offset;
    k->at_origin = true;
    k->origin_offset = own ? r->offset : -1;
    k->origin_value = conflicts_hash_value(&r->r);
    return true;
}

static bool take_destination(void *arg, const struct reader_record *r)
{
    struct judging *j = arg;
    struct transfer_key *k = j->removed[j->from] ? find_or_add(j, r->r.key) : find(j->keys, r->r.key);
    j->two_sided = true;
    if (k && r->offset >= j->pair->log[j->to].stable) {
        k->open = true;
    } else if (k && r->offset > k->destination_offset) {
        k->destination_offset = r->offset;
        k->destination_value = conflicts_hash_value(&r->r);
        k->is_new = has_new(j, r->offset, r->offset + 1);
    }
    return true;
}

static bool take_other(void *arg, const struct reader_record *r)
{
    const struct judging *j = arg;
    struct transfer_key *k = find(j->keys, r->r.key);
    if (k)
        k->at_origin = true;
    return true;
}

// Records from before the cut are read only if an expired tombstone could be missed otherwise.
static int read_keys(struct judging *j)
{
    const struct pair *p = j->pair;
    int64_t origin_new = first_new(j, j->from), destination_new = first_new(j, j->to), end = 0;
    int64_t origin_stable = p->log[j->from].stable, destination_stable = p->log[j->to].stable;
    int rc = read_range(j, j->from, origin_new, origin_stable, take_new);
    bool origin_removed = j->removed[j->from];
    if (!rc)
        rc = read_range(j, j->to, destination_new, destination_stable, take_destination);
    if (!rc)
        rc = read_range(j, j->to, SL_MAX(destination_new, destination_stable), p->log[j->to].end,
                        take_destination);
    if (!rc && (origin_removed || j->removed[j->to]))
        rc = read_range(j, j->to, 0, SL_MIN(destination_new, destination_stable), take_destination);
    if (rc || !origin_removed)
        return rc;
    // Meanwhile compaction may have replaced a record by one beyond the end that was known.
    rc = read_range(j, j->from, 0, origin_new, take_other);
    if (!rc)
        rc = read_end(j, j->from, &end);
    return rc ? rc : read_range(j, j->from, origin_stable, end, take_other);
}

// ---- the verdict -----------------------------------------------------------------------------------------------------
// CONFLICT_KINDS: there is none.
static enum conflict_kind conflict_of(const struct judging *j, const struct transfer_key *k)
{
    if (!k->at_origin && (!k->destination_value || k->open))
        return CONFLICT_KINDS;
    // The applications have moved to the target, so its new keys are not in doubt.
    if (!k->at_origin && k->is_new)
        return j->from == MIRROR_RETURNED ? CONFLICT_PERHAPS_NEW : CONFLICT_KINDS;
    if (!k->at_origin)
        return CONFLICT_ORIGIN_LACKS;
    if (k->origin_offset < 0 || k->origin_value == k->destination_value || SL_CANARY(MIRROR_NO_CONFLICT))
        return CONFLICT_KINDS;
    if (k->is_new)
        return conflicts_kind_of(k->origin_value, k->destination_value);
    return k->destination_offset < 0 && j->removed[j->to] ? CONFLICT_PERHAPS_DELETED : CONFLICT_KINDS;
}

// Returns whether the transfer needs to know the key.
static bool judge_key(struct judging *j, struct transfer_key *k, enum conflicts_choice choice,
                      struct conflicts *found)
{
    struct pair *p = j->pair;
    const struct record_bytes key = {.p = k->bytes, .len = k->len};
    enum conflict_kind kind = conflict_of(j, k);
    if (kind == CONFLICT_KINDS) {
        if (k->is_new && k->origin_offset >= 0)
            k->copied_from = k->origin_offset;
        return k->copied_from > 0;
    }
    found->of[kind].count++;
    conflicts_add_example(&found->of[kind], p->topic, p->index, key);
    if (conflicts_keeps(choice) && k->at_origin) {
        if (choice == CONFLICTS_KEEP || kind != CONFLICT_PERHAPS_DELETED)
            k->copied_from = INT64_MAX;
    } else if (choice == CONFLICTS_SOURCE && !k->at_origin) {
        MUST_ROOM(p->doomed, p->doomed_n, p->doomed_cap);
        p->doomed[p->doomed_n++] = key;
        return true;
    }
    return k->copied_from > 0;
}

// *undecided: an open transaction has a key that is to be copied.
static int judge_pass(struct judging *j, enum conflicts_choice choice, struct conflicts *found,
                      bool *undecided)
{
    int rc = read_keys(j);
    for (struct transfer_key *k = take_all(&j->keys), *next; k; k = next) {
        next = k->hh.next;
        *undecided |= k->open && k->origin_offset >= 0 && conflict_of(j, k) == CONFLICT_KINDS;
        if (!rc && judge_key(j, k, choice, found))
            keep(j, k);
        else
            free(k);
    }
    return rc ? rc : check_kept(j->x, j->pair);
}

int mirror_keys_judge(struct transfer *x, struct pair *p, enum mirror_direction d, struct conflicts *found)
{
    const struct judging fresh = judging_of(x, p, d);
    enum conflicts_choice choice = d == x->direction ? x->how->conflicts : CONFLICTS_REFUSE;
    bool undecided = false;
    mirror_keys_free(x, p);
    if (!p->compacted || first_new(&fresh, d) >= p->log[d].stable)
        return 0;
    for (uint64_t first = 0, width = UINT64_MAX;;) {
        struct judging j = fresh;
        j.first_hash = first;
        j.last_hash = first + SL_MIN(width, UINT64_MAX - first);
        int rc = judge_pass(&j, choice, found, &undecided);
        if (rc)
            return rc;
        // If only the origin has written, and nothing is gone, no key of a later pass is an exception either.
        if (j.last_hash == UINT64_MAX || !(j.two_sided || j.removed[j.from] || j.removed[j.to]))
            break;
        width = j.last_hash - first;
        first = j.last_hash + 1;
    }
    if (choice == CONFLICTS_SOURCE)
        return 0;
    p->watched_to = p->log[fresh.to].end;
    if (undecided)
        return MIRROR_FAIL(
            &x->s, -EBUSY,
            "partition %s-%d has an open transaction at the %s, with keys that are to be copied", p->topic,
            p->index, mirror_origin_name(fresh.to));
    return 0;
}

// ---- while records are copied ----------------------------------------------------------------------------------------
int mirror_keys_admit(struct transfer *x, const struct pair *p, const struct reader_record *r)
{
    const struct transfer_key *k = find(p->keys, r->r.key);
    if (!k)
        return 1;
    if (r->offset < k->copied_from || (k->contested && conflicts_keeps(x->how->conflicts)))
        return 0;
    if (k->contested)
        return MIRROR_FAIL(&x->s, -EAGAIN, "the %s has just written keys of topic %s that are to be copied",
                           mirror_origin_name(mirror_opposite(x->direction)), p->topic);
    return 1;
}

static bool take_meanwhile(void *arg, const struct reader_record *r)
{
    struct judging *j = arg;
    bool own = next_own(j, j->to, r->offset) == r->offset;
    struct transfer_key *k = find(j->pair->keys, r->r.key);
    if (!k && own && r->r.key.len >= 0) {
        k = new_key(r->r.key);
        keep(j, k);
    }
    if (!k)
        return true;
    k->contested |= own;
    if (own)
        k->destination_value = conflicts_hash_value(&r->r);
    j->overwritten -= k->overwritten;
    k->overwritten = k->contested && k->destination_value != conflicts_hash_value(&r->r);
    j->overwritten += k->overwritten;
    return true;
}

static int watch_until(struct judging *j, int64_t end)
{
    struct pair *p = j->pair;
    int rc = read_range(j, j->to, next_own(j, j->to, p->watched_to), end, take_meanwhile);
    p->watched_to = SL_MAX(p->watched_to, end);
    if (!j->overwritten)
        return rc ? rc : check_kept(j->x, p);
    const struct transfer_key *k = p->keys;
    while (!k->overwritten)
        k = k->hh.next;
    return MIRROR_FAIL(&j->x->s, -EEXIST,
                       "%" PRIu64
                       " keys of partition %s-%d, such as %.*s, were written at the %s just before "
                       "their copies arrived, and now have the %s's value: have their producers write them "
                       "again, and repeat this command",
                       j->overwritten, p->topic, p->index, SL_MIN(k->len, (int32_t)CONFLICT_KEY_BYTES),
                       (const char *)k->bytes, mirror_origin_name(j->to), mirror_origin_name(j->from));
}

int mirror_keys_watch(struct transfer *x, struct pair *p, bool to_end)
{
    struct judging j = judging_of(x, p, x->direction);
    int64_t end = mirror_spans_end(&j.spans[j.from]);
    if (p->watched_to < 0)
        return 0;
    int rc = to_end ? read_end(&j, j.to, &end) : 0;
    return rc ? rc : watch_until(&j, end);
}
