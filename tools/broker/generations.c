// See generations.h.
#include "tools/broker/generations.h"

#include "engine/base/canary.h"
#include "engine/log/recover/judge.h"
#include "engine/log/recover/points.h"

#include <errno.h>
#include <string.h>

// The generations of one directory; -1: not known.
struct generation {
    char id[SL_UUID_TEXT_LEN + 1];
    int64_t stored, expected;
};

static bool takes_part(const struct broker *b, uint32_t dir)
{
    return dir != b->meta_dir && dir_up(&b->dirs[dir]) && !b->dirs[dir].offline;
}

static struct generation generation_of(const struct bdir *d, const struct points *expected)
{
    struct generation g;
    struct store_identity identity = {0};
    struct points own;
    (void)store_get_identity(d->store, &identity);
    sl_uuid_to_text(sl_uuid_is_zero(&d->id) ? &identity.directory_id : &d->id, g.id);
    (void)points_load(&own, d->path, GENERATIONS_FILE);
    g.stored = points_find(&own, g.id, 0);
    g.expected = points_find(expected, g.id, 0);
    points_free(&own);
    return g;
}

static int report(struct broker *b, struct bdir *older, const struct bdir *newer)
{
    older->went_back = true;
    if (log_verdict_of(LOG_OLDER_COPY, cfg_clustered(b->cfg) ? LOG_REPLICA : LOG_STANDALONE, false) ==
        LOG_REFUSE)
        return boot_fail(
            b, -EUCLEAN,
            "%s is an older copy than %s, and may lack acknowledged records: mount the current disk, or "
            "restore "
            "all directories from one backup or, to go on with this copy, delete %s/" GENERATIONS_FILE,
            older->path, newer->path, older->path);
    sl_log(SL_WARN, "broker", "a directory is an older copy, and may lack records dir=%s newer_dir=%s",
           older->path, newer->path);
    return 0;
}

int generations_check(struct broker *b)
{
    struct bdir *metadata = &b->dirs[b->meta_dir];
    struct points expected;
    int rc = 0;
    if (b->dirs_n == 1 || SL_CANARY(OLDER_DIR_TRUSTED))
        return 0;
    (void)points_load(&expected, metadata->path, GENERATIONS_FILE);
    for (uint32_t i = 0; i < b->dirs_n && !rc; i++) {
        struct bdir *d = &b->dirs[i];
        if (!takes_part(b, i))
            continue;
        struct generation g = generation_of(d, &expected);
        enum older_dir older = log_compare_generations(g.stored, g.expected);
        if (older != OLDER_NONE)
            rc = older == OLDER_DATA_DIR ? report(b, d, metadata) : report(b, metadata, d);
    }
    points_free(&expected);
    return rc;
}

void generations_raise(struct broker *b, int errors[SHARD_DIRS_MAX])
{
    const struct bdir *metadata = &b->dirs[b->meta_dir];
    struct points expected;
    memset(errors, 0, SHARD_DIRS_MAX * sizeof(*errors));
    if (b->dirs_n == 1 || metadata->offline)
        return;
    // A killed run may have left the file readable but not durable. Directories would then get two generations ahead of it.
    int rc = fio_sync_dir(metadata->path);
    errors[b->meta_dir] = rc == -EIO ? rc : 0;
    rc = rc ? rc : points_load(&expected, metadata->path, GENERATIONS_FILE);
    if (rc && rc != -EBADMSG)
        return;
    for (uint32_t i = 0; i < b->dirs_n; i++) {
        if (!takes_part(b, i))
            continue;
        struct generation g = generation_of(&b->dirs[i], &expected);
        struct points own = {0};
        int64_t next = SL_MAX(SL_MIN(g.expected, INT64_MAX - 1) + 1, g.stored);
        points_set(&own, g.id, 0, next);
        rc = points_write(&own, b->dirs[i].path, GENERATIONS_FILE);
        errors[i] = rc == -EIO ? rc : 0;
        if (!rc)
            points_set(&expected, g.id, 0, next);
    }
    errors[b->meta_dir] = points_write(&expected, metadata->path, GENERATIONS_FILE) == -EIO ? -EIO : 0;
}
