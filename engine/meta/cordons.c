// A *cordoned* log directory takes no new partitions (cordoned.log.dirs). These functions compare a broker's configuration with its
// metadata image: which cordons its heartbeats have to report, whether the controller has recorded them, and whether metadata.version
// is too low for that. Only online directories of log.dirs count. See cordons.h.
#include "engine/meta/cordons.h"

#include "engine/meta/features.h"
#include "engine/meta/node_flags.h"

static bool has_level(const struct meta_image *img)
{
    return meta_feature_level(img, "metadata.version") >= MV_CORDONS;
}

static bool is_usable(const struct meta_dir *d)
{
    return d->data && d->online;
}

uint32_t cordons_reported(const struct meta_image *img)
{
    uint32_t bits = 0;
    for (uint32_t i = 0; i < img->dirs_n; i++)
        if (is_usable(&img->dirs[i]) && cfg_dir_cordoned(img->config, img->dirs[i].path))
            bits |= 1u << i;
    return has_level(img) ? bits : 0;
}

bool cordons_are_registered(const struct meta_image *img)
{
    const struct meta_broker *self = meta_find_broker(img, img->node_id);
    uint32_t bits = 0;
    if (!self || img->broker_epoch < 0)
        return true;
    for (uint32_t i = 0; i < img->dirs_n; i++)
        for (uint32_t k = 0; k < self->cordoned_n; k++)
            if (is_usable(&img->dirs[i]) && sl_uuid_eq(&self->cordoned[k], &img->dirs[i].id))
                bits |= 1u << i;
    return bits == cordons_reported(img);
}

// A broker that is flagged as leaving gets no new partitions either, and that flag works at every metadata.version.
bool cordons_need_level(const struct meta_image *img, const struct config *cfg)
{
    bool any = false;
    if (!img->clustered || has_level(img) || node_flag_is_set(img, img->node_id, NODE_FLAG_LEAVING))
        return false;
    for (const struct meta_dir *d = img->dirs; d < img->dirs + img->dirs_n; d++) {
        if (is_usable(d) && !cfg_dir_cordoned(cfg, d->path))
            return false;
        any |= is_usable(d);
    }
    return any;
}
