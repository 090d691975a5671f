// This file decides which records of a compacted topic `sluice mirror fetch-late` or `failback` may copy from one cluster (the *origin*)
// to the other (the *destination*). In such a topic a copied record replaces its key's value, so it could undo a newer write or revive a
// deleted key. fetch-late copies from the mirror's source to its target, and failback the other way.
//
// A cluster's *own* records are those that its producers wrote after the promotion, as opposed to those that a transfer copied there. The
// saved *spans* (spans.h) tell the two apart. Own records are *new* until a transfer has copied them or left them out.
//
// 1. Before the copy, mirror_keys_judge reads both clusters' new records into a table of keys, and *judges* each key by the rules below.
//    If the table outgrows its memory, the partition is read in several passes, each for a range of key hashes. Only the exceptions stay
//    in memory: keys with records to leave out, and keys to delete.
// 2. During the copy, mirror_keys_admit looks up each record of the origin among those exceptions.
// 3. After each batch, mirror_keys_watch reads what the destination's producers have written meanwhile, and adds those keys.
//
//   the key                                                                            result
//   has new records at the origin, and then one that came from the destination         those new records are outdated, and left out
//   has new records in both clusters, and the last ones have the same value            only the last record is copied
//   has new records in both clusters, and the last ones differ                         a conflict
//   has a new value at the origin; the destination may have removed its tombstone      a conflict
//   has a value at the destination that is not new; the origin removed its tombstone   a conflict
//   has a new value at the source; the target may have removed its tombstone           a conflict in a failback too
//   any other key                                                                      its new records are copied
//
// Any new record that is gone may have been a tombstone: DeleteRecords removes one at any age, and delete.retention.ms may have been
// lower. Conflicts are counted for transfer.c, which refuses to copy unless the operator has chosen with --conflicts: keep leaves the
// destination's key as it is; add does too, but copies a key of which the destination has no record; source overwrites or deletes the
// key. A value that was chosen in one direction is no conflict in the other, so after both commands the clusters have the same values.
//
// Failures: -EBUSY if an open transaction at the destination has a key that is to be copied, and -EAGAIN if the destination writes such a
// key during the copy and the operator has not chosen; the attempt is then repeated. -EEXIST if a copied record has already replaced such
// a write, and -E2BIG if the exceptions exceed their memory; these end the command. With --conflicts source the origin always wins, so
// step 3 is skipped, and of these failures only -E2BIG remains.
#include <inttypes.h>

#include "engine/base/canary.h"
#include "engine/base/must.h"
#include "engine/base/table.h"
#include "tools/mirror/transfer_private.h"

// What is known about one key of a partition.
struct transfer_key {
    UT_hash_handle hh;
    int64_t copied_from; // the origin's records below this offset are left out; INT64_MAX: all
    // The offset of the key's last record at the origin, if that record is new; and of its last committed record that was read at the
    // destination. -1: none.
    int64_t origin_offset, destination_offset;
    uint64_t origin_value, destination_value; // hashes of the last values; 0: a tombstone, or no record
    bool at_origin;                           // the origin has some record of the key, new or not
    bool destination_is_new;                  // the destination's last record of the key is new
    bool uncommitted; // the destination has a record at or above its last stable offset
    bool contested;   // the destination's producers have written the key since it was judged
    bool overwritten; // a copied record has replaced that write by another value
    int32_t len;      // of the key, in bytes
    uint8_t bytes[];  // the key
};

// A pass may hold this many keys whatever their size, which limits the number of passes.
enum { PASS_KEYS_MIN = 4 };

// The state of one pass over a partition, or of one call of mirror_keys_watch. A cluster is identified by the direction that reads it.
struct key_scan {
    struct transfer *x;
    struct pair *pair;              // the partition
    enum mirror_direction from, to; // the origin and the destination
    // The pair's spans, without one whose batch is still unconfirmed.
    struct mirror_spans spans[MIRROR_DIRECTIONS];
    enum mirror_direction side;      // the cluster that is being read
    bool removed[MIRROR_DIRECTIONS]; // by cluster: a new record may have been deleted or compacted away
    bool two_sided;                  // a record was read at the destination, or one that came from there
    struct transfer_key *keys;       // hash table of this pass's keys
    uint64_t bytes;                  // the memory of `keys`
    uint64_t first_hash, last_hash;  // the range of key hashes in this pass, inclusive
    uint64_t overwritten;            // how many keys have `overwritten` set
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

// Estimates a key's memory in bytes, with its share of the hash buckets and the allocator's rounding.
static uint64_t size_of(const struct transfer_key *k)
{
    return (sizeof(*k) + (uint64_t)k->len) * 5 / 4;
}

static uint64_t hash_of(const uint8_t *key, int32_t len)
{
    return sl_hash64(len ? key : (const uint8_t *)"", (size_t)len, 1);
}

// Frees memory by leaving the last quarter of the hash range to later passes, and dropping those keys.
static void narrow(struct key_scan *j)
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

// Returns a key's entry in this pass. Returns NULL if the record has no key, or if another pass handles the key.
static struct transfer_key *find_or_add(struct key_scan *j, struct record_bytes key)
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

// Adds a key to the partition's exceptions, which stay in memory during the copy.
static void keep(struct key_scan *j, struct transfer_key *k)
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

// Empties a hash table. Returns its keys as a list through `hh.next`, which the caller must free.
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
static struct key_scan key_scan_of(struct transfer *x, struct pair *p, enum mirror_direction d)
{
    struct key_scan j = {.x = x, .pair = p, .from = d, .to = mirror_opposite(d)};
    for (int i = 0; i < MIRROR_DIRECTIONS; i++) {
        j.spans[i] = p->spans[i];
        j.spans[i].n -= mirror_spans_pending(&p->spans[i]) != NULL;
    }
    return j;
}

// Returns the first offset from `offset` on that the cluster `side` did not get from the other cluster.
static int64_t next_own(const struct key_scan *j, enum mirror_direction side, int64_t offset)
{
    return mirror_spans_skip(&j->spans[mirror_opposite(side)], offset);
}

// Returns the offset at which the new records of the cluster `side` begin.
static int64_t first_new(const struct key_scan *j, enum mirror_direction side)
{
    return next_own(j, side, mirror_spans_position(&j->spans[side]));
}

// Whether the cluster that is being read has, or had, a new record at an offset from `from` to before `until`.
static bool has_new(const struct key_scan *j, int64_t from, int64_t until)
{
    return next_own(j, j->side, SL_MAX(from, mirror_spans_position(&j->spans[j->side]))) < until;
}

// Called for each batch. Sets `removed` if offsets of new records are missing before the batch, or may be missing within it.
static bool note_removals(void *arg, const struct reader_part *range, const uint8_t *batch,
                          const struct batch_info *b)
{
    struct key_scan *j = arg;
    bool sparse = b->record_count <= b->last_offset_delta && !batch_info_is_control(b);
    j->removed[j->side] |= has_new(j, range->at, sparse ? batch_info_last_offset(b) + 1 : b->base_offset);
    return true;
}

// Passes one cluster's records from `from` to before `until` to `take`, and notes removed records. A range that ends beyond the last
// stable offset is read uncommitted, so it includes the records of open and aborted transactions.
static int read_range(struct key_scan *j, enum mirror_direction side, int64_t from, int64_t until,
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

// Reads the partition's current high watermark in the cluster `side`.
static int read_end(const struct key_scan *j, enum mirror_direction side, int64_t *end)
{
    struct client *c = mirror_origin(j->x, side);
    struct client_part part = {.topic = j->pair->topic, .partition = j->pair->index, .time = CLIENT_LATEST};
    int rc = client_list_offsets(c, &part, 1, false);
    if (!rc && part.error)
        rc = mirror_refused(c, "reading the offsets of topic", part.topic, part.error, KP_STR_NULL);
    *end = part.offset;
    return mirror_of_origin(j->x, side, rc);
}

// Takes a record from the origin's new range. A record that came from the destination outdates the key's earlier records.
static bool take_origin_new(void *arg, const struct reader_record *r)
{
    struct key_scan *j = arg;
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

// Takes a record of the destination. A key that the origin has not shown matters only if the origin may have removed its tombstone.
static bool take_destination(void *arg, const struct reader_record *r)
{
    struct key_scan *j = arg;
    struct transfer_key *k = j->removed[j->from] ? find_or_add(j, r->r.key) : find(j->keys, r->r.key);
    j->two_sided = true;
    if (k && r->offset >= j->pair->log[j->to].stable) {
        k->uncommitted = true;
    } else if (k && r->offset > k->destination_offset) {
        k->destination_offset = r->offset;
        k->destination_value = conflicts_hash_value(&r->r);
        k->destination_is_new = has_new(j, r->offset, r->offset + 1);
    }
    return true;
}

// Takes a record from outside the origin's new range, which shows only that the origin still has the key.
static bool take_origin_other(void *arg, const struct reader_record *r)
{
    const struct key_scan *j = arg;
    struct transfer_key *k = find(j->keys, r->r.key);
    if (k)
        k->at_origin = true;
    return true;
}

// Fills the table for one pass, from the new records of both clusters. Older records are read only if new ones were removed: a key that
// one cluster then lacks altogether may have been deleted there.
static int read_keys(struct key_scan *j)
{
    const struct pair *p = j->pair;
    int64_t origin_new = first_new(j, j->from), destination_new = first_new(j, j->to), end = 0;
    int64_t origin_stable = p->log[j->from].stable, destination_stable = p->log[j->to].stable;
    int rc = read_range(j, j->from, origin_new, origin_stable, take_origin_new);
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
    rc = read_range(j, j->from, 0, origin_new, take_origin_other);
    if (!rc)
        rc = read_end(j, j->from, &end);
    return rc ? rc : read_range(j, j->from, origin_stable, end, take_origin_other);
}

// ---- conflicts -------------------------------------------------------------------------------------------------------
// Applies the table at the top of this file. Returns the key's kind of conflict, or CONFLICT_KINDS if it has none.
static enum conflict_kind conflict_of(const struct key_scan *j, const struct transfer_key *k)
{
    if (!k->at_origin && (!k->destination_value || k->uncommitted))
        return CONFLICT_KINDS;
    // The applications have moved to the target, so fetch-late expects new keys there. A failback does not expect new keys at the source,
    // and treats each as a conflict.
    if (!k->at_origin && k->destination_is_new)
        return j->from == MIRROR_RETURNED ? CONFLICT_PERHAPS_NEW : CONFLICT_KINDS;
    if (!k->at_origin)
        return CONFLICT_ORIGIN_LACKS;
    if (k->origin_offset < 0 || k->origin_value == k->destination_value || SL_CANARY(MIRROR_NO_CONFLICT))
        return CONFLICT_KINDS;
    if (k->destination_is_new)
        return conflicts_kind_of(k->origin_value, k->destination_value);
    return k->destination_offset < 0 && j->removed[j->to] ? CONFLICT_PERHAPS_DELETED : CONFLICT_KINDS;
}

// Counts a key's conflict, if any, and applies `choice`: it sets `copied_from`, or lists the key in `doomed` to get a tombstone. Returns
// whether the key is an exception that the copy must remember.
static bool judge_key(struct key_scan *j, struct transfer_key *k, enum conflicts_choice choice,
                      struct conflicts *found)
{
    struct pair *p = j->pair;
    const struct record_bytes key = {.p = k->bytes, .len = k->len};
    enum conflict_kind kind = conflict_of(j, k);
    if (kind == CONFLICT_KINDS) {
        if (k->destination_is_new && k->origin_offset >= 0)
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

// Reads and judges the keys of one pass. Sets *undecided if an open transaction at the destination has a key that is to be copied.
static int judge_pass(struct key_scan *j, enum conflicts_choice choice, struct conflicts *found,
                      bool *undecided)
{
    int rc = read_keys(j);
    for (struct transfer_key *k = take_all(&j->keys), *next; k; k = next) {
        next = k->hh.next;
        *undecided |= k->uncommitted && k->origin_offset >= 0 && conflict_of(j, k) == CONFLICT_KINDS;
        if (!rc && judge_key(j, k, choice, found))
            keep(j, k);
        else
            free(k);
    }
    return rc ? rc : check_kept(j->x, j->pair);
}

int mirror_keys_judge(struct transfer *x, struct pair *p, enum mirror_direction d, struct conflicts *found)
{
    const struct key_scan fresh = key_scan_of(x, p, d);
    enum conflicts_choice choice = d == x->direction ? x->how->conflicts : CONFLICTS_REFUSE;
    bool undecided = false;
    mirror_keys_free(x, p);
    if (!p->compacted || first_new(&fresh, d) >= p->log[d].stable)
        return 0;
    for (uint64_t first = 0, width = UINT64_MAX;;) {
        struct key_scan j = fresh;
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
    // If the origin wins every conflict, the destination's later writes need no watching.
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

// Takes a record that the destination has gained since the keys were judged: a producer's write, or a copied record that may replace one.
static bool take_concurrent(void *arg, const struct reader_record *r)
{
    struct key_scan *j = arg;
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

// Reads the destination from `watched_to` to `end`. Returns -EEXIST if a copied record has replaced a producer's value.
static int watch_until(struct key_scan *j, int64_t end)
{
    struct pair *p = j->pair;
    int rc = read_range(j, j->to, next_own(j, j->to, p->watched_to), end, take_concurrent);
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
    struct key_scan j = key_scan_of(x, p, x->direction);
    int64_t end = mirror_spans_end(&j.spans[j.from]);
    if (p->watched_to < 0)
        return 0;
    int rc = to_end ? read_end(&j, j.to, &end) : 0;
    return rc ? rc : watch_until(&j, end);
}
