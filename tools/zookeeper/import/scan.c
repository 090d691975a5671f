// This file reads a directory that Kafka left in ZooKeeper mode; see import.h.
#include "tools/zookeeper/import/import.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>

#include "engine/base/path_sizes.h"
#include "engine/log/format/epoch.h"
#include "engine/log/format/textfiles.h"

enum { FILE_MAX = 1 << 20, TOPICS_GROW = 64 };

/* Against both: Java locks with fcntl, we with flock. */
bool import_lock(struct import *im)
{
    char path[SL_PATH_BYTES];
    struct flock whole = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    snprintf(path, sizeof(path), "%.1000s/.lock", im->dir);
    int f = im->lock = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0644);
    if (f < 0)
        return import_refuse(im, "%s: %s", path, strerror(errno));
    if (fcntl(f, F_SETLK, &whole) || flock(f, LOCK_EX | LOCK_NB))
        return import_refuse(im, "%s: a broker runs on it; stop it first", im->dir);
    return true;
}

/* meta.properties of version 0: broker.id and cluster.id. */
static int take_identity(void *arg, char *key, char *value, unsigned line)
{
    struct import *im = arg;
    (void)line;
    if (strcmp(key, "broker.id") == 0)
        im->node = (int32_t)strtol(value, NULL, 10);
    else if (strcmp(key, "cluster.id") == 0)
        snprintf(im->cluster, sizeof(im->cluster), "%s", value);
    else if (strcmp(key, "version") == 0 && strcmp(value, "0") != 0)
        return import_refuse(im, "%s is not in ZooKeeper mode: a broker opens it as it is", im->dir) - 1;
    return 0;
}

bool import_identity(struct import *im, const char *file)
{
    char path[SL_PATH_BYTES], err[512];
    snprintf(path, sizeof(path), "%.1000s/%.90s", im->dir, file);
    im->node = -1;
    if (config_each_pair(path, take_identity, im, err, sizeof(err)))
        return im->err[0] ? false : import_refuse(im, "%s", err);
    return (im->node >= 0 && im->cluster[0]) ||
           import_refuse(im, "%s: has no broker.id and cluster.id", path);
}

/* A small file of a partition, with a NUL behind it; NULL without one. */
static char *read_small(const struct import *im, const char *partition, const char *name, size_t *n)
{
    char path[SL_PATH_BYTES];
    snprintf(path, sizeof(path), "%.1000s/%s/%s", im->dir, partition, name);
    FILE *f = fopen(path, "re");
    char *text = f ? calloc(FILE_MAX + 1, 1) : NULL;
    *n = text ? fread(text, 1, FILE_MAX, f) : 0;
    if (f)
        fclose(f);
    return text;
}

static int32_t epoch_of(const struct import *im, const char *partition)
{
    struct epoch_cache c = {0};
    size_t n;
    int32_t epoch = 0;
    char *text = read_small(im, partition, "leader-epoch-checkpoint", &n);
    if (text && epoch_cache_parse(&c, text, n) == 0)
        epoch = SL_MAX(epoch_cache_latest(&c), 0);
    epoch_cache_destroy(&c);
    free(text);
    return epoch;
}

static struct import_topic *topic_of(struct import *im, const char *name, size_t len)
{
    for (uint32_t i = im->topics_n; i-- > 0;)
        if (strlen(im->topics[i].name) == len && memcmp(im->topics[i].name, name, len) == 0)
            return &im->topics[i];
    if (im->topics_n % TOPICS_GROW == 0) {
        struct import_topic *more = arena_array(&im->a, im->topics_n + TOPICS_GROW, sizeof(*more));
        if (!more)
            return NULL;
        if (im->topics_n)
            memcpy(more, im->topics, im->topics_n * sizeof(*more));
        im->topics = more;
    }
    struct import_topic *t = &im->topics[im->topics_n++];
    *t = (struct import_topic){.name = arena_strndup(&im->a, name, len)};
    return t->name ? t : NULL;
}

static bool add_epoch(struct import *im, struct import_topic *t, int32_t partition, int32_t epoch)
{
    if (partition >= t->partitions) {
        int32_t *more = arena_array(&im->a, (size_t)partition + 1, sizeof(*more));
        if (!more)
            return import_refuse(im, "out of memory");
        for (int32_t i = 0; i <= partition; i++)
            more[i] = i < t->partitions ? t->epochs[i] : -1;
        t->epochs = more;
        t->partitions = partition + 1;
    }
    t->epochs[partition] = epoch;
    return true;
}

static bool add_partition(struct import *im, const char *name)
{
    enum { PARTITIONS_MAX = 1 << 20 };
    const char *dash = strrchr(name, '-');
    size_t digits = dash ? strspn(dash + 1, "0123456789") : 0, n;
    struct sl_uuid id = {0};
    if (digits == 0 || digits > 7 || dash[1 + digits] || !topic_name_ok(name, (size_t)(dash - name)) ||
        strcmp(name, "__cluster_metadata-0") == 0) /* of a try that was cut off */
        return true;
    long partition = strtol(dash + 1, NULL, 10);
    if (partition >= PARTITIONS_MAX)
        return import_refuse(im, "%s/%s: no topic has so many partitions", im->dir, name);
    char *text = read_small(im, name, "partition.metadata", &n);
    bool damaged = text && partition_metadata_parse(text, n, &id);
    free(text);
    if (damaged)
        return import_refuse(im, "%s/%s/partition.metadata is malformed", im->dir, name);
    struct import_topic *t = topic_of(im, name, (size_t)(dash - name));
    if (!t)
        return import_refuse(im, "out of memory");
    if (!sl_uuid_is_zero(&t->id) && !sl_uuid_is_zero(&id) && !sl_uuid_eq(&t->id, &id))
        return import_refuse(im, "%s/%s is of another topic of that name than the partitions beside it",
                             im->dir, name);
    if (!sl_uuid_is_zero(&id))
        t->id = id;
    return add_epoch(im, t, (int32_t)partition, epoch_of(im, name));
}

bool import_scan(struct import *im)
{
    const struct dirent *e;
    bool ok = import_identity(im, "meta.properties");
    DIR *d = ok ? opendir(im->dir) : NULL;
    if (ok && !d)
        return import_refuse(im, "%s: %s", im->dir, strerror(errno));
    while (ok && (e = readdir(d)))
        ok = add_partition(im, e->d_name);
    if (d)
        closedir(d);
    return ok;
}

bool import_keep_all(struct import *im)
{
    static struct cfg_pair kept[] = {{"cleanup.policy", "delete"},
                                     {"retention.ms", "-1"},
                                     {"retention.bytes", "-1"}},
                           internal[] = {
                               {"cleanup.policy", "compact"}}; /* the broker's own are never anything else */
    for (uint32_t i = 0; i < im->topics_n; i++) {
        struct import_topic *t = &im->topics[i];
        bool own = strcmp(t->name, "__consumer_offsets") == 0 || strcmp(t->name, "__transaction_state") == 0;
        for (int32_t p = 0; p < t->partitions; p++)
            if (t->epochs[p] < 0)
                return import_refuse(im,
                                     "%s-%d is not in %s, but a later partition is: others had a part of it",
                                     t->name, p, im->dir);
        t->settings = own ? internal : kept;
        t->settings_n = own ? SL_ARRAY_LEN(internal) : SL_ARRAY_LEN(kept);
    }
    return true;
}
