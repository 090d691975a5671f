#include "tools/broker/displaced.h"

#include "engine/base/canary.h"
#include "engine/log/format/epoch.h"
#include "engine/log/recover/recover.h"
#include "tools/broker/log_scan.h"
#include "tools/broker/log_sizes.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PATH_BYTES = 1400, EPOCHS_BYTES = 16 << 20 };

static const struct meta_broker *last_registration(const struct broker *b)
{
    const struct meta_image *img = meta_boot_image(b->meta);
    return meta_find_broker(img, img->node_id);
}

static bool is_open(const struct broker *b, const struct sl_uuid *id)
{
    for (const struct bdir *d = b->dirs; d < b->dirs + b->dirs_n; d++)
        if (d->data && dir_up(d) && sl_uuid_eq(&d->id, id))
            return true;
    return false;
}

// Whether a directory may be missing that was there when `named` last had the partition.
static bool may_be_elsewhere(const struct broker *b, int named)
{
    const struct meta_broker *last = last_registration(b);
    bool doubt = named < 0 || (last && !meta_dir_online(last, &b->dirs[named].id));
    for (uint32_t i = 0; last && i < last->dirs_n; i++)
        doubt |= !is_open(b, &last->dirs[i]);
    for (uint32_t i = 0; i < b->dirs_n; i++)
        doubt |= !dir_up(&b->dirs[i]);
    return doubt;
}

int displaced_begin(struct displaced *d, struct broker *b)
{
    const char *dir = b->dirs[b->meta_dir].path;
    d->b = b;
    for (uint32_t i = 0; i < b->dirs_n; i++) // one of several may yet fail during recovery
        if (b->dirs[i].data && dir_up(&b->dirs[i]) &&
            (store_kind(b->dirs[i].store) != STORE_OURS || SL_CANARY(OLD_POINTS_COUNT)) &&
            (b->dirs_n > 1 || may_be_elsewhere(b, (int)i)))
            (void)points_load(&d->left[i], b->dirs[i].path, RECOVERY_POINTS_FILE);
    int rc = doubts_load(dir, &d->stored);
    return rc ? boot_fail(b, rc, "%s/" DOUBT_FILE_NAME ": %s", dir, strerror(-rc)) : 0;
}

int displaced_end(struct displaced *d, bool recovered)
{
    const char *dir = recovered && (d->stored.n || d->missing.n) ? d->b->dirs[d->b->meta_dir].path : NULL;
    int rc = dir ? doubts_store(dir, &d->missing) : 0;
    doubts_free(&d->stored);
    doubts_free(&d->missing);
    for (uint32_t i = 0; i < SHARD_DIRS_MAX; i++)
        points_free(&d->left[i]);
    return rc ? boot_fail(d->b, rc, "%s/" DOUBT_FILE_NAME ": %s", dir, strerror(-rc)) : 0;
}

bool displaced_is_given_up(const struct displaced *d, const struct meta_topic *t, int32_t partition)
{
    const struct sl_uuid *named = &t->partitions[partition].directory;
    for (const struct doubt *w = d->stored.v; w < d->stored.v + d->stored.n; w++)
        if (w->kind == DOUBT_GIVE_UP && (sl_uuid_is_zero(&w->dir) || sl_uuid_eq(&w->dir, named)) &&
            (!w->topic || (!strcmp(w->topic, t->name) && w->partition == partition)))
            return true;
    return false;
}

// -1: it has none, or the file cannot be read.
static int32_t last_epoch(const struct bdir *dir, const struct displaced_log *x)
{
    char path[PATH_BYTES];
    uint8_t *text = NULL;
    size_t n = 0;
    struct epoch_cache epochs = {0};
    snprintf(path, sizeof(path), "%s/%s-%d/leader-epoch-checkpoint", dir->path, x->topic->name, x->partition);
    bool has =
        !fio_read_file(path, EPOCHS_BYTES, &text, &n) && !epoch_cache_parse(&epochs, (const char *)text, n);
    int32_t epoch = has ? epoch_cache_latest(&epochs) : -1;
    free(text);
    epoch_cache_destroy(&epochs);
    return epoch;
}

// Every run leads in a new epoch, which a clean shutdown writes into the log's directory. Going offline has raised it once more.
// A copy by hand may have been interrupted.
static bool is_whole_copy(const struct displaced *d, const struct displaced_log *x)
{
    const struct broker *b = d->b;
    const struct meta_partition *p = &x->topic->partitions[x->partition];
    char path[PATH_BYTES];
    struct log_config lc;
    int32_t epoch = last_epoch(&b->dirs[x->copy], x);
    if ((epoch < 0 || epoch < p->leader_epoch - (p->leader < 0)) && !SL_CANARY(STALE_COPY_LEADS))
        return false;
    meta_log_config(meta_boot_image(b->meta)->config, x->topic, x->partition, &lc);
    snprintf(path, sizeof(path), "%s/%s-%d", b->dirs[x->copy].path, x->topic->name, x->partition);
    int64_t bytes = log_sizes_find(d->sizes, &x->topic->id, x->partition, epoch);
    return !recover_lacks_segment(path, bytes, lc.compacted) || SL_CANARY(PARTIAL_COPY_LEADS);
}

static bool is_in_journal(const struct bdir *dir, const struct displaced_log *x)
{
    const struct store_log *sl = store_find_log(dir->store, &x->topic->id, x->partition);
    return sl && !sl->deleted &&
           (store_log_has_entries(sl) || (sl->has_checkpoint && sl->ckpt.end_offset > 0));
}

// A broker's only directory may have got a new directory.id, and has the last run's journal all the same.
static bool is_current(const struct displaced *d, const struct displaced_log *x)
{
    const struct broker *b = d->b;
    const struct bdir *dir = &b->dirs[x->copy];
    const struct meta_broker *last = last_registration(b);
    bool was_alone = x->named < 0 && last && last->dirs_n == 1 && b->dirs_n == 1 &&
                     sl_uuid_eq(&last->dirs[0], &x->topic->partitions[x->partition].directory);
    const struct store_log *own = store_find_log(dir->store, &x->topic->id, x->partition);
    if (own && own->deleted) // of an earlier stay there, and recovery would empty the copy
        return false;
    return (was_alone && is_in_journal(dir, x)) || is_whole_copy(d, x);
}

// An earlier start found it missing, and ended before the metadata had that.
static bool was_missing(const struct displaced *d, const struct displaced_log *x)
{
    for (const struct doubt *w = d->stored.v; w < d->stored.v + d->stored.n; w++)
        if (w->kind == DOUBT_SHORT && sl_uuid_eq(&w->topic_id, &x->topic->id) &&
            w->partition == x->partition &&
            sl_uuid_eq(&w->dir, &x->topic->partitions[x->partition].directory))
            return true;
    return false;
}

static int stay_offline(struct displaced *d, const struct displaced_log *x, bool has_copy)
{
    struct broker *b = d->b;
    if (x->named >= 0)
        meta_lost(b->meta, x->topic, x->partition);
    if ((x->named >= 0 || was_missing(d, x)) && !SL_CANARY(MISS_NOT_STORED))
        doubts_add(&d->missing, &(struct doubt){.kind = DOUBT_SHORT,
                                                .dir = x->topic->partitions[x->partition].directory,
                                                .topic_id = x->topic->id,
                                                .partition = x->partition});
    SL_LOG_EVERY(
        1000, SL_ERROR, "broker",
        "partition is offline until its log directory returns partition=%s-%d%s%s; to give it up, stop the "
        "broker and run `sluice log give-up %s %s-%d`",
        x->topic->name, x->partition, has_copy ? " outdated_copy_in=" : "",
        has_copy ? b->dirs[x->copy].path : "", b->dirs[b->meta_dir].path, x->topic->name, x->partition);
    return DISPLACED_OFFLINE;
}

int displaced_judge(struct displaced *d, const struct displaced_log *x)
{
    struct broker *b = d->b;
    struct sl_uuid id;
    if (!meta_names_dir(&x->topic->partitions[x->partition]) || !may_be_elsewhere(b, x->named))
        return DISPLACED_AS_USUAL;
    if (displaced_is_given_up(d, x->topic, x->partition))
        return DISPLACED_GIVEN_UP;
    if (x->named >= 0 && is_in_journal(&b->dirs[x->named], x))
        return boot_fail(
            b, -EUCLEAN,
            "%s-%d has left its log directory after an unclean shutdown, and the journal of %s has "
            "records of it: move it back or, if it is lost, run `sluice log give-up %s %s-%d`",
            x->topic->name, x->partition, b->dirs[x->named].path, b->dirs[b->meta_dir].path, x->topic->name,
            x->partition);
    const struct bdir *other = x->copy >= 0 ? &b->dirs[x->copy] : NULL;
    bool identified = other && dir_up(other) && !scan_read_id(other, x->topic->name, x->partition, &id);
    if (identified && sl_uuid_eq(&id, &x->topic->id))
        return is_current(d, x) ? DISPLACED_AS_USUAL : stay_offline(d, x, true);
    if (other && !identified)
        return stay_offline(d, x, false);
    bool was_listed = x->named >= 0 && points_find(&d->left[x->named], x->topic->name, x->partition) > 0;
    bool was_there = x->named < 0 ? !SL_CANARY(DIR_MADE_ANEW)
                                  : (was_listed || was_missing(d, x)) && !SL_CANARY(DISPLACED_IS_NEW);
    return was_there ? stay_offline(d, x, false) : DISPLACED_AS_USUAL;
}
