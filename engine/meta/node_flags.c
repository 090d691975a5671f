// This file names and looks up the flags of nodes. See node_flags.h.
#include "engine/meta/node_flags.h"

#include "engine/meta/meta.h"

#include <stdio.h>

const char *node_flag_key(int32_t node, enum node_flag flag, char out[NODE_FLAG_KEY_MAX])
{
    static const char *const names[] = {
        [NODE_FLAG_LEAVING] = "leaving", [NODE_FLAG_REMOVED] = "removed", [NODE_FLAG_DEMOTED] = "demoted"};
    snprintf(out, NODE_FLAG_KEY_MAX, "sluice.node.%d.%s", node, names[flag]);
    return out;
}

bool node_flag_is_set(const struct meta_image *img, int32_t node, enum node_flag flag)
{
    char key[NODE_FLAG_KEY_MAX];
    const struct meta_resource *all = meta_find_resource(img, META_RES_BROKER, "");
    return all && meta_resource_config(all, node_flag_key(node, flag, key));
}
