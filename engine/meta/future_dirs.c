// Remembers the log directory that AlterReplicaLogDirs requested for a replica that this broker does not have yet (future_dirs.h).
//
// The requests are in a hash table by partition number and topic name, on the controller's reactor. An entry is removed when its
// replica is placed, or replaced by a newer request. A full table drops its oldest entry, with a warning, and a restart drops all. Such
// a replica is placed like any other.
#include "engine/meta/future_dirs.h"

#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/meta/meta_private.h"

#include <stdlib.h>

enum { KEY_MAX = sizeof(int32_t) + SL_NAME_MAX };

struct future_dir {
    UT_hash_handle hh; // by key, oldest first
    uint32_t dir;      // an index into meta_image.dirs
    char key[];        // the partition number, then the topic name
};

// Builds the key, and returns its length, or 0 if no partition can have that name.
static size_t make_key(struct kp_str topic, int32_t partition, char key[KEY_MAX])
{
    if (topic.n <= 0 || topic.n > SL_NAME_MAX || partition < 0)
        return 0;
    memcpy(key, &partition, sizeof(partition));
    memcpy(key + sizeof(partition), topic.p, (size_t)topic.n);
    return sizeof(partition) + (size_t)topic.n;
}

static void forget(struct meta *m, struct future_dir *f)
{
    HASH_DEL(m->future_dirs, f); // NOLINT(clang-analyzer-unix.Malloc): the head of the table moves on
    free(f);
}

bool future_dirs_has_replica(const struct meta_image *img, struct kp_str topic, int32_t partition)
{
    const struct meta_topic *t = topic.n > 0 ? meta_find_topic(img, topic.p, (size_t)topic.n) : NULL;
    return t && (uint32_t)partition < t->partitions_n &&
           meta_role_of(&t->partitions[partition], img->node_id) != META_ABSENT;
}

int future_dirs_take(struct meta *m, struct kp_str topic, int32_t partition)
{
    char key[KEY_MAX];
    struct future_dir *f = NULL;
    size_t len = make_key(topic, partition, key);
    if (len)
        HASH_FIND(hh, m->future_dirs, key, len, f);
    if (!f)
        return -1;
    int dir = (int)f->dir;
    forget(m, f);
    return dir;
}

void future_dirs_remember(struct meta *m, const struct meta_future_dirs *q)
{
    char key[KEY_MAX];
    for (const struct meta_future_dir *x = q->v; x < q->v + q->n; x++) {
        size_t len = make_key(x->topic, x->partition, key);
        if (!len || future_dirs_has_replica(&m->image->pub, x->topic, x->partition))
            continue;
        (void)future_dirs_take(m, x->topic, x->partition);
        if (HASH_COUNT(m->future_dirs) == FUTURE_DIRS_MAX) {
            SL_LOG_EVERY(
                60000, SL_WARN, "controller",
                "too many directories were requested for future replicas, forgetting the oldest max=%d",
                FUTURE_DIRS_MAX);
            forget(m, m->future_dirs);
        }
        struct future_dir *f = must_calloc(1, sizeof(*f) + len);
        f->dir = x->dir;
        memcpy(f->key, key, len);
        HASH_ADD(hh, m->future_dirs, key[0], len, f);
    }
}

void future_dirs_free(struct meta *m)
{
    while (m->future_dirs)
        forget(m, m->future_dirs);
}
