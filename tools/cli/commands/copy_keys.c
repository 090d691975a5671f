// In a compacted topic the last record of a key replaces the others, so this file decides a copy key by key. See copy_target.h.
//
//   the target's last record of the key      what --skip-existing writes
//   is in the source                         the source's records after that one
//   was never in the source                  nothing
//   has left the source since a copy         all
//   may have done so, but lacks the mark     all, unless the target's has a later timestamp; with a warning
//
// A key that only this would leave stale, or overwrite on a guess, is a conflict, and the user decides: a backdated correction in a
// newer backup looks exactly like a source that was built again. See is_conflict, is_absent and may_be_deleted.
//
// Once the source has compacted a copied record away, nothing in that record tells it from an application's. So `sluice copy` marks
// its batches by their producer epoch, which is a hash of the source's identity. An idempotent producer may raise its own epoch
// (KIP-360), compaction keeps it, and consumers ignore it. A header would change the records.
#include "tools/cli/commands/copy_target.h"

#include <inttypes.h>
#include <xxhash.h>

#include "engine/base/must.h"
#include "engine/base/table.h"
#include "tools/cli/conflicts.h"

// Only so many keys that the target lacks are checked for lying in several partitions of the source.
enum { SOURCE_KEYS_MAX = 1 << 18 };
// Outside transactions, other producers raise their epoch only after an error, and so stay far below these.
enum { MARK_MIN = 1 << 14, MARKS = 16000 };

// A key in one partition of the target.
struct copy_key {
    UT_hash_handle hh;
    XXH128_hash_t key;
    struct copy_key *next; // the same key in another partition
    int32_t partition;
    bool stays;       // the source's records must not replace the target's
    bool replaced;    // the source's last record must, even if the target has it further up
    bool unnamed;     // it is a conflict, whose key has not been read again yet
    uint8_t conflict; // enum conflict_kind
    struct {
        XXH128_hash_t hash;
        uint64_t value; // a hash
        int64_t timestamp;
        bool exists;
        bool appended; // the timestamp is the broker's, and not in the hash
        bool copied;   // the source has an equal record
        bool marked;   // a copy of this source wrote it
        bool by_copy;  // a copy of any source did
        bool differs;  // the source's last record has another value
    } last;            // the target's last record
    struct {
        int64_t oldest, newest; // timestamps
        int64_t resume_after;   // the position of `last` in `partition`; -1: it is not there
        int64_t first_position, last_position;
        uint64_t value; // a hash, of the record there
        int32_t partition;
        bool exists;
        bool later;      // it has a record only beyond the surveyed ones
        bool incomplete; // older records of the key may have been removed
        bool shared;     // the target has one of them
        bool merged;     // they lie in several partitions
    } source;
    int32_t name_len; // of the whole key
    uint8_t name[];   // its beginning, if the target lacks it
};

struct copy_tombstone {
    int32_t partition;
    struct record_bytes key; // in the command's arena
};

// ---- the mark -------------------------------------------------------------------------------------------------------------
// Later releases must compute the same. Before 2.8 Kafka has no topic ids.
int16_t copy_keys_mark_of(struct kp_str cluster, struct kp_str topic, const struct sl_uuid *id)
{
    uint64_t hash = XXH3_64bits(id, sizeof(*id));
    hash = XXH3_64bits_withSeed(cluster.p, (size_t)SL_MAX(cluster.n, 0), hash);
    hash = XXH3_64bits_withSeed(topic.p, (size_t)SL_MAX(topic.n, 0), hash);
    return (int16_t)(MARK_MIN + hash % MARKS);
}

void copy_keys_note_batch(struct copy_keys *keys, const struct batch_info *b)
{
    bool marked = b->producer_epoch >= MARK_MIN && !batch_info_is_transactional(b);
    keys->batch_mark = (int16_t)(marked ? b->producer_epoch : 0);
}

// ---- the table ------------------------------------------------------------------------------------------------------------
static struct copy_key *first_of(const struct copy_keys *keys, const struct record *r)
{
    struct copy_key *k = NULL;
    if (!keys->table || r->key.len < 0)
        return NULL;
    XXH128_hash_t key = XXH3_128bits(r->key.p, (size_t)r->key.len);
    HASH_FIND(hh, keys->table, &key, sizeof(key), k);
    return k;
}

static struct copy_key *in_partition(struct copy_key *k, int32_t partition)
{
    while (k && k->partition != partition)
        k = k->next;
    return k;
}

// NULL: the record has no key, or there is no room for a new one.
static struct copy_key *find_or_add(struct copy_keys *keys, const struct record *r, int32_t partition,
                                    bool named)
{
    struct copy_key *first = first_of(keys, r);
    struct copy_key *k = in_partition(first, partition);
    if (k || r->key.len < 0)
        return k;
    if (!first && keys->n >= keys->bytes_max / sizeof(*k)) {
        keys->unknown = "they are too many for this machine's memory";
        return NULL;
    }
    size_t name_bytes = named ? SL_MIN((size_t)r->key.len, (size_t)CONFLICT_KEY_BYTES) : 0;
    k = must_calloc(1, sizeof(*k) + name_bytes);
    if (name_bytes)
        memcpy(k->name, r->key.p, name_bytes);
    k->name_len = r->key.len;
    k->partition = partition;
    k->source.resume_after = -1;
    keys->n++;
    if (first) {
        k->next = first->next;
        first->next = k;
    } else {
        k->key = XXH3_128bits(r->key.p, (size_t)r->key.len);
        HASH_ADD(hh, keys->table, key, sizeof(k->key), k);
    }
    return k;
}

void copy_keys_free(struct copy_keys *keys)
{
    struct copy_key *first = keys->table;
    HASH_CLEAR(hh, keys->table);
    while (first) {
        struct copy_key *k = first;
        first = first->hh.next;
        while (k) {
            struct copy_key *next = k->next;
            free(k);
            k = next;
        }
    }
    keys->n = 0;
    free(keys->doomed);
    keys->doomed = NULL;
    keys->doomed_n = keys->doomed_cap = 0;
}

static XXH128_hash_t hash_for(const struct copy_key *k, int64_t timestamp, const struct record *r)
{
    struct record_hash h = record_hash_of(-1, k->last.appended ? BATCH_NO_TIMESTAMP : timestamp, r);
    return (XXH128_hash_t){h.low, h.high};
}

void copy_keys_remember(struct copy_keys *keys, const struct reader_record *r)
{
    struct copy_key *k = find_or_add(keys, &r->r, r->part->partition, false);
    if (!k)
        return;
    k->last.by_copy = keys->batch_mark != 0;
    k->last.exists = true;
    k->last.marked = keys->batch_mark && keys->batch_mark == keys->mark;
    k->last.value = conflicts_hash_value(&r->r);
    k->last.appended = r->appended;
    k->last.timestamp = r->timestamp;
    k->last.hash = hash_for(k, r->timestamp, &r->r);
}

bool copy_keys_has(const struct copy_keys *keys, const struct record *r)
{
    const struct copy_key *first = first_of(keys, r);
    return first && first->last.exists; // the target is read first
}

// ---- before writing -------------------------------------------------------------------------------------------------------
static bool finds_conflicts(const struct copy_target *t)
{
    return t->source && cli_flag(t->c, "skip-existing");
}

void copy_keys_survey(struct copy_target *t, struct copy_record r, int32_t to, bool present)
{
    struct copy_key *first = first_of(&t->keys, r.r);
    bool lacking = !first || !first->last.exists;
    if (!present && lacking)
        t->keys.oldest_lacking = SL_MIN(t->keys.oldest_lacking, r.timestamp);
    bool may_merge = !t->keeps_partitions && t->source_partitions > 1 && t->keys.n < SOURCE_KEYS_MAX;
    struct copy_key *own = first || may_merge || (t->keys.has_gaps && finds_conflicts(t))
                               ? find_or_add(&t->keys, r.r, to, lacking)
                               : NULL;
    if (!own)
        return;
    if (present && own->last.marked)
        t->keys.copied_below[r.partition] = r.position + 1;
    if (!own->source.exists) {
        own->source.first_position = r.position;
        own->source.exists = true;
        own->source.partition = r.partition;
        own->source.incomplete = r.after_removal;
        own->source.oldest = own->source.newest = r.timestamp;
    }
    own->source.merged |= own->source.partition != r.partition;
    own->source.incomplete |= own->source.merged && r.after_removal;
    own->source.oldest = SL_MIN(own->source.oldest, r.timestamp);
    own->source.newest = SL_MAX(own->source.newest, r.timestamp);
    own->source.shared |= present;
    own->source.last_position = r.position;
    own->source.value = conflicts_hash_value(r.r);
    for (struct copy_key *k = first; k; k = k->next) {
        if (!k->last.exists || (k != own && k->source.exists))
            continue;
        k->last.differs = k->last.value != own->source.value;
        if (!XXH128_isEqual(k->last.hash, hash_for(k, r.timestamp, r.r)))
            continue;
        k->last.copied = true;
        // Of several equal records, the target may have only the first ones.
        if (k == own && (present || k->last.appended || k->source.resume_after < 0)) {
            k->source.partition = r.partition;
            k->source.resume_after = r.position;
        }
    }
}

// With the source's partitions a key may have a value of its own in each. Otherwise any partition's record stands for it.
static bool is_absent(const struct copy_target *t, const struct copy_key *first, const struct copy_key *k)
{
    if (!finds_conflicts(t) || !k->last.by_copy || !k->last.value)
        return false;
    for (const struct copy_key *other = first; other; other = other->next)
        if ((other == k || !t->keeps_partitions) && (other->source.exists || other->source.later))
            return false;
    return true;
}

bool copy_keys_any_absent(const struct copy_target *t)
{
    for (const struct copy_key *first = t->keys.table; first; first = first->hh.next)
        for (const struct copy_key *k = first; k; k = k->next)
            if (is_absent(t, first, k))
                return true;
    return false;
}

void copy_keys_note_later(struct copy_target *t, int32_t partition, const struct record *r)
{
    struct copy_key *first = first_of(&t->keys, r);
    struct copy_key *k = t->keeps_partitions ? in_partition(first, partition) : first;
    if (k)
        k->source.later = true;
}

struct key_doubts {
    bool guessed;   // where the target's last record came from
    bool backdated; // it came from the source, but has a later timestamp than all that the source has now
};

// Whether the last record of `k` has to prevail over the source's records for `own`, which is the same key.
static bool prevails(const struct copy_target *t, const struct copy_key *own, const struct copy_key *k,
                     struct key_doubts *doubts)
{
    if (!k->last.exists || (k != own && k->source.exists))
        return false;
    bool restores = !t->source;
    if (k->last.copied) {
        // An application may have written an old value again. What it wrote after a deletion is the newer.
        doubts->guessed |= k->last.appended;
        return k->last.appended && restores;
    }
    bool later = k->last.timestamp > own->source.newest;
    // A copy of this source has moved the key since, or has deleted it because the source had no record of it.
    if (k == own ? k->last.marked && !k->last.value && !own->source.shared
                 : k->last.by_copy && own->last.marked) {
        doubts->backdated |= k == own && later;
        return false;
    }
    // Compaction and retention remove a key's oldest records first.
    bool may_be_copy = own->source.incomplete && (k != own || !own->source.shared || own->source.merged);
    if (k != own && t->keeps_partitions)
        may_be_copy = !restores || (k->partition < t->source_partitions && !t->wanted[k->partition]);
    // Another run may have restored that partition, and a key may have a value of its own in each.
    if (k != own && restores)
        later = t->deleted_ms && k->last.timestamp >= t->deleted_ms;
    // A source that was set back has lost the copied record, but kept older ones.
    if (k->last.marked && (may_be_copy || k->last.timestamp < own->source.newest)) {
        doubts->backdated |= later;
        return false;
    }
    doubts->guessed |= may_be_copy;
    return later || !may_be_copy;
}

struct key_counts {
    uint64_t staying, older, moved, guessed, outdated, merged;
};

// `wins`: the result of `prevails`.
static bool is_conflict(const struct copy_target *t, const struct copy_key *k, bool wins,
                        struct key_doubts doubts)
{
    if (!finds_conflicts(t) || !k->last.differs || k->last.copied)
        return false;
    return wins ? k->last.by_copy : doubts.guessed || doubts.backdated;
}

static void add_conflict(struct copy_keys *keys, struct copy_key *k, enum conflict_kind kind)
{
    if (k->unnamed)
        return;
    k->unnamed = true;
    k->conflict = (uint8_t)kind;
    keys->conflicts.of[kind].count++;
}

// Whether compaction may have removed a tombstone that is newer than a record of the source, and than the source's deletion.
static bool tombstone_may_have_expired(const struct copy_target *t, int64_t timestamp)
{
    int64_t since = SL_MAX(timestamp, t->deleted_ms);
    return t->keys.has_gaps && reactor_wall_ms(reactor_current()) - since >= t->keys.tombstone_ms;
}

// For a key that the target lacks. Whatever it has removed may have been a tombstone: a trim takes one at any age, and
// delete.retention.ms may have been lower. A key that the last copy seems not to have seen is new, unless something later is gone,
// or it is old: a copy may have skipped it for its tombstone, and the record that shows how far that copy came may be gone.
static bool may_be_deleted(const struct copy_target *t, const struct copy_key *k)
{
    return finds_conflicts(t) && t->keys.has_gaps && k->source.value &&
           (t->keys.removed_last[k->partition] ||
            k->source.first_position < t->keys.copied_below[k->source.partition] ||
            tombstone_may_have_expired(t, k->source.oldest));
}

static void judge_key(struct copy_target *t, struct copy_key *first, struct copy_key *own,
                      struct key_counts *n)
{
    const struct copy_key *winner = NULL;
    struct copy_key *conflict = NULL;
    struct key_doubts doubts = {0};
    for (struct copy_key *k = first; k; k = k->next) {
        struct key_doubts its = {0};
        bool wins = prevails(t, own, k, &its);
        if (is_conflict(t, k, wins, its)) {
            conflict = k;
            continue;
        }
        // An equal value from another source gets this one's mark, or its next change would be a conflict again.
        if (wins && k == own && k->last.by_copy && t->keys.choice == CONFLICTS_SOURCE)
            continue;
        doubts.guessed |= its.guessed;
        // What `source` deletes there must not keep the key out here.
        if (wins && !is_absent(t, first, k) && (!winner || k->last.timestamp > winner->last.timestamp))
            winner = k;
    }
    if (conflict && !winner && !is_absent(t, first, conflict))
        add_conflict(&t->keys, conflict, conflicts_kind_of(own->source.value, conflict->last.value));
    own->stays = winner || (conflict && t->keys.choice != CONFLICTS_SOURCE);
    own->replaced = conflict && !own->stays;
    if (!first->last.exists && may_be_deleted(t, own)) {
        struct conflicts_of_kind *kind = &t->keys.conflicts.of[CONFLICT_PERHAPS_DELETED];
        kind->count++;
        conflicts_add_example(kind, t->topic, own->partition,
                              (struct record_bytes){.p = own->name, .len = own->name_len});
        own->stays = t->keys.choice == CONFLICTS_KEEP;
    }
    n->staying += winner != NULL;
    n->older += winner && winner->last.timestamp < own->source.newest;
    n->moved += winner && winner != own;
    n->guessed += doubts.guessed;
    n->outdated += doubts.guessed && winner && winner->last.differs;
    n->merged += own->source.merged;
}

static void say_skipped(const struct copy_target *t, struct key_counts n)
{
    if (n.staying)
        cli_warn("skipping %" PRIu64
                 " keys whose last record in topic %s did not come from the source: they keep their values",
                 n.staying, t->topic);
    if (n.older)
        cli_warn("%" PRIu64 " of them have a later timestamp in the source", n.older);
    if (n.moved)
        cli_warn("%" PRIu64 " of them lie in another partition than the copy would use", n.moved);
    if (n.guessed)
        cli_warn("for %" PRIu64
                 " keys it is unknown whether their last record in topic %s came from the source: %s",
                 n.guessed, t->topic,
                 "they are judged by their values and timestamps, so check them if others write to it");
    if (n.outdated)
        cli_warn(
            "%" PRIu64
            " of those are skipped, and may be out of date: a copy into a new topic has the source's values",
            n.outdated);
}

// For a command that has no conflicts.
static void warn_of_removed_tombstones(const struct copy_target *t)
{
    if (!finds_conflicts(t) && tombstone_may_have_expired(t, t->keys.oldest_lacking))
        cli_warn("compaction may have removed tombstones from topic %s: keys that were deleted there longer "
                 "ago than delete.retention.ms come back",
                 t->topic);
}

bool copy_keys_judge(struct copy_target *t)
{
    struct key_counts n = {0};
    bool skips = cli_flag(t->c, "skip-existing");
    t->keys.tombstone_ms = copy_settings_limit(t, "delete.retention.ms");
    for (struct copy_key *first = t->keys.table; first; first = first->hh.next) {
        for (struct copy_key *k = first; k; k = k->next) {
            if (k->source.exists)
                judge_key(t, first, k, &n);
            else if (is_absent(t, first, k))
                add_conflict(&t->keys, k, CONFLICT_ORIGIN_LACKS);
        }
    }
    if (skips)
        say_skipped(t, n);
    else if (n.staying)
        cli_warn("%" PRIu64 " keys have newer records in other partitions of topic %s: --skip-existing "
                 "leaves their old values out",
                 n.staying, t->topic);
    warn_of_removed_tombstones(t);
    if (n.merged)
        cli_warn("at least %" PRIu64 " keys lie in several partitions of the source, so an older value may "
                 "end up last: a target with %d "
                 "partitions keeps them apart",
                 n.merged, t->source_partitions);
    if (t->keys.unknown)
        cli_warn("not all keys of topic %s are checked (%s): old values may replace newer ones", t->topic,
                 t->keys.unknown);
    return (!skips && n.staying) || n.merged || t->keys.unknown;
}

struct naming {
    struct copy_target *t;
    uint64_t wanted; // keys that are still to be found
};

static bool name_conflict(void *arg, const struct reader_record *r)
{
    struct naming *x = arg;
    struct copy_keys *keys = &x->t->keys;
    struct copy_key *first = first_of(keys, &r->r), *k = in_partition(first, r->part->partition);
    if (!k || !k->unnamed)
        return true;
    k->unnamed = false;
    struct conflicts_of_kind *kind = &keys->conflicts.of[k->conflict];
    x->wanted -= keys->choice == CONFLICTS_SOURCE || kind->examples_n < CONFLICT_EXAMPLES;
    conflicts_add_example(kind, x->t->topic, k->partition, r->r.key);
    if (keys->choice == CONFLICTS_SOURCE && is_absent(x->t, first, k)) {
        uint8_t *key = must_array(&x->t->c->arena, (size_t)r->r.key.len + 1, 1);
        memcpy(key, r->r.key.p, (size_t)r->r.key.len);
        MUST_ROOM(keys->doomed, keys->doomed_n, keys->doomed_cap);
        keys->doomed[keys->doomed_n++] =
            (struct copy_tombstone){k->partition, {.p = key, .len = r->r.key.len}};
    }
    return x->wanted > 0;
}

// The table has only hashes, so the target is read again for the keys to show and to delete.
static bool name_conflicts(struct copy_target *t)
{
    struct naming x = {.t = t};
    struct reader r = {
        .client = t->client, .parts_n = (uint32_t)t->partitions, .take = name_conflict, .arg = &x};
    for (int kind = 0; kind < CONFLICT_KINDS; kind++) {
        uint64_t count = kind == CONFLICT_PERHAPS_DELETED ? 0 : t->keys.conflicts.of[kind].count;
        x.wanted += t->keys.choice == CONFLICTS_SOURCE ? count : SL_MIN(count, (uint64_t)CONFLICT_EXAMPLES);
    }
    r.parts = must_array(&t->c->arena, r.parts_n, sizeof(*r.parts));
    for (int32_t i = 0; i < t->partitions; i++)
        r.parts[i] = (struct reader_part){.topic = t->topic, .partition = i, .until = t->ends[i].offset};
    return !x.wanted || !reader_run(&r) || !cli_error(t->c, "%s", client_error(t->client));
}

bool copy_keys_settle(struct copy_target *t)
{
    const struct copy_keys *keys = &t->keys;
    if (!conflicts_count(&keys->conflicts))
        return true;
    if (!conflicts_keeps(keys->choice) && (keys->source_partial || keys->unknown))
        return !cli_error(t->c,
                          "nothing was written: %" PRIu64
                          " keys seem to conflict, but not all of the %s could be read. "
                          "Repeat the command when it can%s",
                          conflicts_count(&keys->conflicts), keys->unknown ? "target" : "source",
                          keys->conflicts.of[CONFLICT_PERHAPS_DELETED].count
                              ? ""
                              : "; --conflicts keep leaves those keys as they are");
    return name_conflicts(t) && conflicts_settle(t->c, &keys->conflicts, keys->choice,
                                                 (struct conflicts_sides){"the source", "the target", false});
}

void copy_keys_delete_absent(struct copy_target *t)
{
    int64_t now = reactor_wall_ms(reactor_current());
    for (size_t i = 0; i < t->keys.doomed_n && !t->rc; i++)
        t->rc =
            writer_add(&t->w, t->keys.doomed[i].partition, now, t->keys.doomed[i].key, RECORD_NULL, NULL, 0);
}

bool copy_keys_stays(const struct copy_keys *keys, const struct record *r, int32_t to)
{
    struct copy_key *first = first_of(keys, r);
    const struct copy_key *k = first && !first->last.exists ? in_partition(first, to) : NULL;
    return k && k->stays;
}

bool copy_keys_admits(const struct copy_keys *keys, struct copy_record r, int32_t to, bool present)
{
    const struct copy_key *k = in_partition(first_of(keys, r.r), to);
    if (k && k->stays)
        return false;
    if (k && k->source.resume_after >= 0 && k->source.partition == r.partition)
        return r.position > k->source.resume_after;
    return !present || (k && k->replaced && r.position == k->source.last_position);
}

// ---- after writing --------------------------------------------------------------------------------------------------------
struct rereading {
    struct copy_target *t;
    bool own; // the current batch is the copy's
};

static bool note_producer(void *arg, const struct reader_part *p, const uint8_t *batch,
                          const struct batch_info *b)
{
    struct rereading *x = arg;
    (void)p, (void)batch;
    x->own = b->producer_id == x->t->w.producer_id;
    return true;
}

// The table now has the keys that others wrote, and `copied` says who wrote last.
static bool note_writer(void *arg, const struct reader_record *r)
{
    const struct rereading *x = arg;
    struct copy_keys *keys = &x->t->keys;
    struct copy_key *k = x->own ? in_partition(first_of(keys, &r->r), r->part->partition)
                                : find_or_add(keys, &r->r, r->part->partition, false);
    if (k)
        k->last.copied = x->own;
    return true;
}

// At least so many: compaction may have removed the others' records already.
static uint64_t count_overwritten(struct copy_target *t, struct reader_part *parts, uint32_t n)
{
    struct rereading x = {.t = t};
    struct reader r = {.client = t->client,
                       .parts = parts,
                       .parts_n = n,
                       .take = note_writer,
                       .take_batch = note_producer,
                       .arg = &x};
    uint64_t count = 0;
    copy_keys_free(&t->keys);
    if (t->w.producer_id < 0 || reader_run(&r))
        return 0;
    for (const struct copy_key *first = t->keys.table; first; first = first->hh.next)
        for (const struct copy_key *k = first; k; k = k->next)
            count += k->last.copied;
    return count;
}

void copy_keys_report_others(struct copy_target *t, bool fails)
{
    struct client_part *now = copy_target_parts(t);
    struct reader_part *grown = must_array(&t->c->arena, (size_t)t->partitions, sizeof(*grown));
    bool known = !client_list_offsets(t->client, now, (uint32_t)t->partitions, false);
    uint64_t added = 0;
    uint32_t n = 0;
    for (int32_t i = 0; i < t->partitions && known; i++) {
        if (now[i].error || t->ends[i].error) {
            known = t->wanted && !t->wanted[i];
        } else if (now[i].offset > t->ends[i].offset) {
            grown[n++] = (struct reader_part){
                .topic = t->topic, .partition = i, .at = t->ends[i].offset, .until = now[i].offset};
            added += (uint64_t)(now[i].offset - t->ends[i].offset);
        }
    }
    if (!known)
        cli_warn("whether others wrote to topic %s during the copy is unknown: its offsets cannot be listed",
                 t->topic);
    if (!known || added <= t->w.records)
        return;
    cli_warn("others wrote %" PRIu64
             " records to topic %s during the copy: old values may have replaced theirs",
             added - t->w.records, t->topic);
    uint64_t lost = fails ? count_overwritten(t, grown, n) : 0;
    if (lost)
        cli_error(t->c,
                  "%" PRIu64 " keys that others wrote during the copy now have the source's value: have "
                  "their producers write them again",
                  lost);
}
