// See net_image.h.
#include "tests/rig/net_image.h"

const struct meta_image *rig_image;
const struct sl_uuid meta_topic_uuid = {{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1}};

const struct meta_image *meta_image_get(struct reactor *r)
{
    return rig_image;
}

const struct meta_topic *meta_find_topic(const struct meta_image *img, const char *name, size_t len)
{
    for (uint32_t i = 0; i < img->topics_n; i++)
        if (img->topics[i]->name_len == len && !memcmp(img->topics[i]->name, name, len))
            return img->topics[i];
    return NULL;
}

const struct meta_topic *meta_find_topic_id(const struct meta_image *img, const struct sl_uuid *id)
{
    for (uint32_t i = 0; i < img->topics_n; i++)
        if (sl_uuid_eq(&img->topics[i]->id, id))
            return img->topics[i];
    return NULL;
}

const struct meta_broker *meta_find_broker(const struct meta_image *img, int32_t id)
{
    for (uint32_t i = 0; i < img->brokers_n; i++)
        if (img->brokers[i].id == id)
            return &img->brokers[i];
    return NULL;
}
