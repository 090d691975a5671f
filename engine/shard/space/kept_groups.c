// Saves the consumer groups' offsets of a deleted topic, so that they can be restored with its files. kept_groups.h explains the
// directory and its name.
//
// It picks a log directory that is online and not full, and creates the directory there under a temporary name. It writes the offsets,
// then the note with the deletion's time and delay, syncs, and renames the directory. The shard's *trash* then owns it, and deletes it
// after the delay.
//
// After a failure the offsets are not kept: a warning is logged, and the unfinished directory goes to the trash. EIO also takes the log
// directory offline.
#include "engine/shard/space/kept_groups.h"

#include <stdio.h>

#include "engine/base/path_sizes.h"
#include "engine/log/format/groups_dir.h"
#include "engine/log/format/removed_file.h"
#include "engine/log/segment/trash.h"
#include "engine/shard/replication/replica.h"
#include "engine/shard/shard_private.h"

enum { DIR_MODE = 0755, TOPIC_BYTES_IN_NAME = 200 };

// `row`: this reactor's shards, one for each log directory.
static struct shard *choose_shard(const struct shard_row *row)
{
    for (uint32_t i = 0; i < row->n; i++) {
        struct shard *s = row->shards[i];
        if (s->journal && !s->env.failed && disk_watch_space(s) != DISK_SPACE_NONE)
            return s;
    }
    return NULL;
}

// Writes one file, unless the log directory has gone offline meanwhile: nothing is written there after a disk error (S8).
static int put(const struct shard *s, const char *dir, const char *name, const char *text, size_t n)
{
    char path[SL_PATH_BYTES];
    (void)snprintf(path, sizeof(path), "%s/%s", dir, name);
    return s->env.failed ? s->env.failed : fio_put_file(path, text, n, true);
}

// The next start removes a directory that lacks the note, so the note is written last.
static int fill(const struct shard *s, const char *dir, const struct kept_groups *k,
                const struct removed_file *note)
{
    char text[REMOVED_FILE_MAX];
    int rc = put(s, dir, DELETED_GROUPS_FILE, k->text.data, k->text.len);
    if (!rc)
        rc = put(s, dir, DELETED_FILE, text, removed_file_print(note, text));
    if (!rc)
        rc = s->env.failed ? s->env.failed : fio_sync_dir(dir);
    return rc ? rc : s->env.failed;
}

static int save(struct shard *s, const struct kept_groups *k)
{
    char unfinished[SL_DIR_BYTES];
    char dir[SL_DIR_BYTES];
    char id[SL_UUID_TEXT_LEN + 1];
    const struct removed_file note = {.delay_ms = k->delay_ms,
                                      .bytes = (int64_t)k->text.len,
                                      .deleted_ms = SL_MAX(reactor_wall_ms(s->r), INT64_C(0))};
    sl_uuid_to_text(&k->topic_id, id);
    (void)snprintf(unfinished, sizeof(unfinished), "%s/" GROUPS_DIR_UNFINISHED "%s-delete", s->cfg.dir, id);
    (void)snprintf(dir, sizeof(dir), "%s/%.*s-0" GROUPS_DIR_MARK "%d-%s-delete", s->cfg.dir,
                   TOPIC_BYTES_IN_NAME, k->topic, k->node, id);
    int rc = fio_mkdir(unfinished, DIR_MODE);
    if (rc)
        return rc;
    rc = fill(s, unfinished, k, &note);
    if (!rc)
        rc = fio_rename(unfinished, dir);
    if (rc)
        trash_add_dir(&s->env, unfinished);
    else
        trash_keep_dir(&s->env, dir, &note);
    upkeep_trash_later(s);
    return rc || s->env.failed ? rc : fio_sync_parent(dir);
}

void kept_groups_write(struct reactor *r, const struct kept_groups *k)
{
    const struct shard *front = shard_on(r);
    struct shard *s = front ? choose_shard(front->row) : NULL;
    int rc = s ? save(s, k) : -ENOSPC;
    if (s && rc == -EIO && !s->env.failed)
        background_fail(s, "saving the groups' offsets of a deleted topic", rc);
    if (rc)
        SL_LOG_EVERY(1000, SL_WARN, "shard",
                     "the groups' offsets of a deleted topic are not kept topic=%s error=%s", k->topic,
                     strerror(-rc));
}
