// This file logs a warning when topics ask for write caching and do not get it.
#include "tools/broker/broker_private.h"

#include "engine/config/memory_plan.h"
#include "engine/meta/caching.h"

static void warn_of_denied(struct caching_watch *w, const struct meta_image *img)
{
    const struct meta_topic *example = NULL;
    uint32_t denied = 0;
    for (uint32_t i = 0; i < img->topics_n; i++) {
        if (!meta_caching_denied(img, img->topics[i]))
            continue;
        denied++;
        example = img->topics[i];
    }
    if (denied > w->denied)
        sl_log(SL_WARN, "broker", "write.caching has no effect on some topics topics=%u example=%s reason=%s",
               denied, example->name, meta_caching_denied(img, example));
    w->denied = denied;
}

static void warn_of_dirs(struct broker *b, const struct meta_image *img)
{
    const char *why =
        memory_plan_of(b->cfg).cache_rings ? "it is not on ext4 or XFS" : "sluice.cache.ring.bytes is 0";
    bool any = false;
    for (uint32_t i = 0; i < img->topics_n && !any; i++)
        any = meta_caching_applies(img, img->topics[i]);
    for (const struct bdir *d = b->dirs; any && d < b->dirs + b->dirs_n; d++)
        if (d->uncached)
            sl_log(SL_WARN, "broker", "topics with write.caching sync in this log directory dir=%s reason=%s",
                   d->path, why);
    b->caching_watch.warned_of_dirs = any;
}

void caching_watch_sample(struct broker *b, struct reactor *r)
{
    const struct meta_image *img = meta_image_get(r);
    if (!img || img->version == b->caching_watch.version)
        return;
    b->caching_watch.version = img->version;
    warn_of_denied(&b->caching_watch, img);
    if (!b->caching_watch.warned_of_dirs)
        warn_of_dirs(b, img);
}
