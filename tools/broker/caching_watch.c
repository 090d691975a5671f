// This file logs a warning when topics ask for write caching and do not get it.
#include "tools/broker/broker_private.h"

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

void caching_watch_sample(struct broker *b, struct reactor *r)
{
    const struct meta_image *img = meta_image_get(r);
    if (!img || img->version == b->caching_watch.version)
        return;
    b->caching_watch.version = img->version;
    warn_of_denied(&b->caching_watch, img);
}
