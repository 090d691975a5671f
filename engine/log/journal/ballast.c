// The *ballast* is a reserve (engine/io/reserve.h) in the journal's directory. It keeps the space that the next start needs, so that a
// broker can start on a full disk (S8). That start removes it first of all (store_free_space). store.h has the functions' contracts.
//
// Its *needed* part grows with the shards' checkpoints. Beyond that it has a *spare* part of 4 MiB. On a full disk a small write that leads
// to free space, such as a checkpoint or a deletion's record, *borrows* from the ballast: the file shrinks, the write is repeated, and the
// file grows again as far as there is space. The borrower holds the reserve's lock meanwhile.
//
// Without space for a ballast the broker runs all the same, and its first shard tries again later. EIO takes the directory offline.
#include "engine/log/journal/store_private.h"

#include "engine/base/time_units.h"
#include "engine/io/shortage.h"
#include "engine/io/space.h"

#include <errno.h>

enum { SPARE_BYTES = 4 << 20 };

// Returns the bytes that the next start needs. They grow in steps, and the base has space for less than a step.
static uint64_t needed_bytes(const struct store *s)
{
    const uint64_t step = 256 << 10;
    uint64_t checkpoints = 0;
    for (uint32_t i = 0; i < s->shards; i++)
        checkpoints += s->checkpoint_bytes[i];
    return s->ballast_base + SL_ALIGN_DOWN(checkpoints, step);
}

// Returns the bytes that the file lacks: they were borrowed, or have not fitted yet.
static uint64_t missing_bytes(const struct store *s)
{
    uint64_t full = s->ballast, has = s->ballast_file.bytes;
    return full - SL_MIN(full, has);
}

// A failed sync of the ballast may have lost other files' bytes too (S8).
static int fail_on_eio(struct store *s, int rc)
{
    if (rc == -EIO)
        store_fail(s, rc);
    return rc;
}

// Grows the file in ever smaller steps, since there may be space for only a part. The caller holds the lock.
static void refill(struct store *s)
{
    struct reserve *r = &s->ballast_file;
    for (uint64_t step = missing_bytes(s); step && missing_bytes(s) && !store_failed(s);) {
        int rc = fail_on_eio(s, reserve_grow(r, r->bytes + SL_MIN(step, missing_bytes(s))));
        if (rc)
            step = io_is_no_space(rc) ? SL_ALIGN_DOWN(step / 2, (uint64_t)IO_BLOCK) : 0;
    }
}

// ---- making it ------------------------------------------------------------------------------------------------------
// With so much free space the spare part takes nothing that the journals need.
static bool has_ample_space(const struct store *s)
{
    uint64_t total, usable;
    return io_space(store_dir(s), &total, &usable) || usable >= s->shards * (UINT64_C(1) << 30);
}

static bool has_second_file(const struct store *s, uint32_t shard)
{
    char path[SL_PATH_BYTES];
    struct journal_config cfg = {0};
    struct io_stat st;
    store_journal_config(s, shard, &cfg);
    journal_file_path(&cfg, 1, path, sizeof(path));
    return !fio_stat(path, &st) && st.size > 0;
}

// A journal with one file cannot be recycled, so on a full disk the spare part waits for the journals' second files, for up to a second.
static void add_spare(struct store *s)
{
    enum { TRIES = 100 };
    for (uint32_t shard = 0, tries = 0; shard < s->shards && tries < TRIES && !store_failed(s);) {
        if (has_second_file(s, shard)) {
            shard++;
        } else {
            tries++;
            fiber_sleep(10 * MS);
        }
    }
    (void)reserve_lock(&s->ballast_file, UINT64_MAX);
    s->ballast += SPARE_BYTES;
    refill(s);
    reserve_unlock(&s->ballast_file);
}

// Only an allocation shows how much fits, since XFS frees the last run's files when it needs their blocks. So the file takes `beside` too,
// and gives that back.
int store_claim_ballast(struct store *s, uint64_t bytes, uint64_t beside)
{
    struct reserve *r = &s->ballast_file;
    s->claimed = false;
    if (has_ample_space(s))
        return 0;
    s->ballast_base = bytes;
    uint64_t needed = needed_bytes(s);
    (void)reserve_lock(r, UINT64_MAX);
    int grow_rc = reserve_grow(r, needed + SPARE_BYTES + beside);
    int shrink_rc = reserve_shrink(r, grow_rc ? 0 : beside, NULL);
    bool is_broken = grow_rc == -EIO || shrink_rc == -EIO;
    if (shrink_rc && !is_broken) // The journals need that space.
        reserve_remove(r);
    s->claimed = !grow_rc && !shrink_rc;
    if (s->claimed) {
        s->ballast_needed = needed;
        s->ballast = r->bytes;
    }
    reserve_unlock(r);
    return is_broken ? -EIO : 0;
}

int store_make_ballast(struct store *s, uint64_t bytes)
{
    struct reserve *r = &s->ballast_file;
    SL_ASSERT(s->has_life && bytes > 0);
    if (s->claimed)
        return 0;
    s->ballast_base = bytes;
    uint64_t needed = needed_bytes(s);
    (void)reserve_lock(r, UINT64_MAX);
    int rc = has_ample_space(s) ? reserve_grow(r, needed + SPARE_BYTES) : -ENOSPC;
    bool lacks_spare = io_is_no_space(rc);
    if (lacks_spare)
        rc = reserve_grow(r, needed);
    if (rc)
        reserve_remove(r);
    s->ballast_needed = rc ? 0 : needed;
    s->ballast = r->bytes;
    reserve_unlock(r);
    if (!rc && lacks_spare)
        add_spare(s);
    return rc ? rc : store_failed(s);
}

void store_reserve_checkpoint(struct store *s, uint32_t shard, uint64_t bytes)
{
    s->checkpoint_bytes[shard] = bytes;
    if (!s->ballast || needed_bytes(s) <= s->ballast_needed || !reserve_try_lock(&s->ballast_file))
        return;
    uint64_t had = s->ballast_needed, needed = needed_bytes(s);
    s->ballast_needed = SL_MAX(had, needed);
    s->ballast += s->ballast_needed - had;
    refill(s);
    reserve_unlock(&s->ballast_file);
}

// ---- borrowing ------------------------------------------------------------------------------------------------------
// Frees `bytes`, unless less than `keep` would stay. The caller holds the lock, and keeps it only if the result is true.
static bool borrow(struct store *s, uint64_t bytes, uint64_t keep)
{
    bytes = SL_ALIGN_UP(bytes, (uint64_t)IO_BLOCK);
    s->borrowing = bytes + keep <= s->ballast_file.bytes;
    if (s->borrowing && !fail_on_eio(s, reserve_shrink(&s->ballast_file, bytes, NULL)))
        return true;
    store_end_borrowing(s);
    return false;
}

bool store_borrow_ballast(struct store *s, uint64_t bytes, bool urgent)
{
    return s->ballast && reserve_try_lock(&s->ballast_file) &&
           borrow(s, bytes, urgent ? 0 : s->ballast_needed / 2);
}

bool store_borrow_after(struct store *s, int rc, uint64_t bytes)
{
    enum { NEW_FILE_BYTES = 512 << 10 }; // XFS reserves about 300 KiB for an inode and a name.
    return s && io_is_no_space(rc) && s->ballast && reserve_lock(&s->ballast_file, SECOND) &&
           borrow(s, bytes + NEW_FILE_BYTES, needed_bytes(s));
}

void store_end_borrowing(struct store *s)
{
    s->borrowing = false;
    reserve_unlock(&s->ballast_file);
}

bool store_is_borrowing(const struct store *s)
{
    return s->borrowing;
}

void store_repay(struct store *s)
{
    refill(s);
    store_end_borrowing(s);
}

void store_refill_ballast(struct store *s)
{
    if (!missing_bytes(s) || !reserve_try_lock(&s->ballast_file))
        return;
    refill(s);
    reserve_unlock(&s->ballast_file);
}
