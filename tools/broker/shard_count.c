// At startup this file lowers the number of shards to what the data disks have IOPS and space for.
#include "tools/broker/broker_private.h"

#include <errno.h>
#include <string.h>

#include "engine/config/roles.h"
#include "engine/io/space.h"
#include "tools/broker/disk_probe.h"

static bool share_disk(const struct bdir *a, const struct bdir *b)
{
    return a == b || (dir_up(a) && dir_up(b) && a->device && a->device == b->device);
}

// How many directories have journals on the file system of `d`, including itself.
static uint32_t dirs_sharing(const struct broker *b, const struct bdir *d, bool data_only)
{
    uint32_t n = 1;
    for (const struct bdir *other = b->dirs; other < b->dirs + b->dirs_n; other++)
        n += other != d && share_disk(d, other) && other->shards_n && (other->data || !data_only);
    return n;
}

static uint64_t usable_bytes(const struct bdir *d)
{
    uint64_t total = 0, usable = 0;
    return io_space(d->path, &total, &usable) ? UINT64_MAX : usable;
}

// A shard needs its first journal file, and as much for the next start's ballast. The last run's ballast had space for its shards.
static uint64_t shards_that_fit(const struct broker *b, const struct bdir *d, uint64_t first_file_bytes)
{
    uint64_t usable = usable_bytes(d), last_run = store_shards(d->store);
    if (usable < first_file_bytes && !last_run && d != &b->dirs[b->meta_dir])
        return UINT64_MAX; // it goes offline with any number
    uint64_t fit = usable / dirs_sharing(b, d, false) / (2 * first_file_bytes);
    return SL_MAX(fit, SL_MAX(last_run, UINT64_C(1)));
}

// Returns 0 for a disk that is slow or cannot be probed now. The probe must not take the space that the ballast has just freed (S8).
static uint64_t disk_iops(const struct broker *b, const struct bdir *d, uint32_t shards,
                          uint64_t first_file_bytes)
{
    enum { SPARE_BYTES = 16 << 20 };
    int64_t stated = cfg_int(b->cfg, CFG_SLUICE_DISK_REQUESTS_PER_SECOND);
    if (stated)
        return (uint64_t)stated;
    int stored = disk_probe_load(d->path), rc = -ENOSPC;
    uint32_t each = ROLES_IOPS_PER_SHARD * dirs_sharing(b, d, true);
    if (usable_bytes(d) / dirs_sharing(b, d, false) >= shards * first_file_bytes + SPARE_BYTES)
        rc = disk_probe_run(d->path, stored, (struct disk_probe_goal){2 * each, shards * each});
    if (rc < 0 && stored >= 0)
        return (uint64_t)stored;
    if (rc < 0)
        sl_log(SL_WARN, "broker",
               "the disk cannot be probed, so the broker runs with one shard until the next start dir=%s "
               "error=%s",
               d->path, strerror(-rc));
    return (uint64_t)SL_MAX(rc, 0);
}

static bool is_first_on_disk(const struct broker *b, const struct bdir *d)
{
    const struct bdir *first = b->dirs;
    while (!share_disk(first, d))
        first++;
    return first == d;
}

// All directories have the same number, because a partition that moves between them stays on its reactor.
static uint32_t limit_by_iops(const struct broker *b, uint32_t shards, uint64_t first_file_bytes)
{
    for (const struct bdir *d = b->dirs; d < b->dirs + b->dirs_n && shards > 1; d++) {
        if (!dir_up(d) || !d->data || !is_first_on_disk(b, d))
            continue;
        uint64_t iops = disk_iops(b, d, shards, first_file_bytes) / dirs_sharing(b, d, true);
        shards = SL_MIN(shards, roles_shards(b->cfg, b->reactors, iops));
    }
    return shards;
}

static uint32_t limit_by_space(const struct broker *b, uint32_t shards, uint64_t first_file_bytes)
{
    for (const struct bdir *d = b->dirs; d < b->dirs + b->dirs_n; d++) {
        uint64_t fit = dir_up(d) && d->data ? shards_that_fit(b, d, first_file_bytes) : UINT64_MAX;
        if (fit >= shards)
            continue;
        sl_log(
            SL_WARN, "broker",
            "the disk is too full for more journals, so the broker runs with fewer shards: free some space "
            "and restart it dir=%s shards=%u wanted=%u",
            d->path, (uint32_t)fit, shards);
        shards = (uint32_t)fit;
    }
    return shards;
}

void shard_count_choose(struct broker *b, uint64_t first_file_bytes)
{
    uint32_t shards = b->placement.shards;
    for (struct bdir *d = b->dirs; d < b->dirs + b->dirs_n; d++) {
        struct io_stat st;
        d->device = dir_up(d) && !fio_stat(d->path, &st) ? st.device : 0;
    }
    if (roles_follow_disk(b->cfg))
        shards = limit_by_iops(b, shards, first_file_bytes);
    shards = limit_by_space(b, shards, first_file_bytes);
    placement_make(&b->placement, b->reactors, shards, roles_nets(b->cfg, b->reactors, shards));
    for (struct bdir *d = b->dirs; d < b->dirs + b->dirs_n; d++)
        d->shards_n = SL_MIN(d->shards_n, shards);
}
