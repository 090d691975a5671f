// Tracks *strays*: partition directories that were renamed to TOPIC-N.ID-stray instead of being deleted.
//
// 1. At startup strays_find lists them, with the topic id in each one's partition.metadata.
// 2. With the first metadata image after the registration, strays_apply matches them with topics. If a stray may be a partition's only
//    copy, identity.c keeps that replica offline, and an error in the log tells the operator how to put the stray back.
// 3. strays_fiber counts the strays on the disks for a metric, whenever a log has been renamed.
//
// A stray whose topic id cannot be read is matched by its name. A count that fails is repeated later.
#include "engine/meta/node/strays.h"

#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/base/text.h"
#include "engine/log/recover/judge.h"
#include "engine/meta/node/node_private.h"

#include <stdio.h>

// The pause between counts while there are strays, since the operator may remove them at any time.
enum { RECOUNT_MS = 10000 };

static bool is_stray(void *arg, const struct io_dirent *e)
{
    return (e->is_dir || e->is_link) && text_ends_with(e->name, "-stray") && strchr(e->name, '.');
}

int strays_find(struct meta *m, uint32_t dir)
{
    struct strays *all = &m->node->strays;
    struct sbuf names = {0};
    char path[SL_PATH_BYTES];
    struct io_dirent former = {.is_dir = true};
    int rc = fio_names(m->id.dirs[dir].path, is_stray, NULL, &names);
    for (size_t at = 0; !rc && at < names.len; at += strlen(names.data + at) + 1) {
        const char *name = names.data + at;
        struct stray s = {.dir = dir};
        all->changed = true;
        (void)snprintf(former.name, sizeof(former.name), "%.*s", (int)(strrchr(name, '.') - name), name);
        s.partition = meta_parse_partition_dir(&former, &s.topic_len);
        if (s.partition < 0)
            continue;
        (void)snprintf(path, sizeof(path), "%s/%s", m->id.dirs[dir].path, name);
        (void)log_read_id(path, &s.topic_id); // an unreadable id stays zero, like a missing one
        s.name = must_have(strdup(name));
        MUST_ROOM(all->v, all->n, all->cap);
        all->v[all->n++] = s;
    }
    sbuf_free(&names);
    return rc;
}

// Returns whether the stray may belong to the topic. In a directory name of the maximum length, the topic name may be truncated.
static bool may_be_of(const struct stray *s, const struct meta_topic *t)
{
    if (!sl_uuid_is_zero(&s->topic_id))
        return sl_uuid_eq(&s->topic_id, &t->id);
    return !strncmp(s->name, t->name, s->topic_len) &&
           (t->name_len == s->topic_len || strlen(s->name) == SL_NAME_MAX);
}

static void log_remedy(const struct node *n, const struct stray *s, const struct meta_topic *t)
{
    const char *dir = n->m->id.dirs[s->dir].path;
    char id[SL_UUID_TEXT_LEN + 1];
    sl_uuid_to_text(&t->id, id);
    sl_log(SL_ERROR, "node",
           "a stray directory may be the only copy partition=%s-%d; if it is that partition's, stop the "
           "node, run `mv %s/%s %s/%s-%d`, "
           "and write the lines `version: 0` and `topic_id: %s` to its partition.metadata",
           t->name, s->partition, dir, s->name, dir, t->name, s->partition, id);
}

void strays_apply(struct node *n, const struct meta_image *img)
{
    for (uint32_t i = 0; i < n->strays.n; i++) {
        const struct stray *s = &n->strays.v[i];
        for (uint32_t k = 0; k < img->topics_n; k++)
            if (may_be_of(s, img->topics[k]) &&
                identity_await_stray(n, img->topics[k], (uint32_t)s->partition,
                                     !sl_uuid_is_zero(&s->topic_id)))
                log_remedy(n, s, img->topics[k]);
    }
    strays_forget(n);
}

void strays_forget(struct node *n)
{
    for (uint32_t i = 0; i < n->strays.n; i++)
        free(n->strays.v[i].name);
    free(n->strays.v);
    n->strays = (struct strays){.changed = n->strays.changed};
}

static int count_stray(void *count, const struct io_dirent *e)
{
    *(uint64_t *)count += is_stray(NULL, e);
    return 0;
}

void strays_fiber(void *node)
{
    struct node *n = node;
    for (uint64_t due = UINT64_MAX; !node_leaving(n);) {
        uint64_t count = 0;
        bool failed = false;
        if (!n->strays.changed && !node_past(n, due)) {
            fiber_cond_wait(&n->changed, due);
            continue;
        }
        n->strays.changed = false;
        for (const struct meta_dir *d = n->m->id.dirs; d < n->m->id.dirs + n->m->id.dirs_n; d++)
            failed |= d->data && d->online && fio_listdir(d->path, count_stray, &count);
        if (reactor_metrics(n->m->r))
            metric_set(reactor_metrics(n->m->r), METRIC_STRAY_LOGS, count);
        due = count || failed ? node_in(n, RECOUNT_MS) : UINT64_MAX;
    }
    fiber_wait_done(&n->fibers);
}
