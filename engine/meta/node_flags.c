// Builds, recognizes and looks up the keys of node flags. A flag marks a node as leaving, removed or demoted. It is stored as the
// cluster-wide dynamic config sluice.node.ID.FLAG, and counts as set if that key exists, whatever its value. See node_flags.h.
#include "engine/meta/node_flags.h"

#include "engine/meta/meta.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define PREFIX "sluice.node."

static const char *const names[] = {
    [NODE_FLAG_LEAVING] = "leaving", [NODE_FLAG_REMOVED] = "removed", [NODE_FLAG_DEMOTED] = "demoted"};

const char *node_flag_key(int32_t node, enum node_flag flag, char out[NODE_FLAG_KEY_MAX])
{
    snprintf(out, NODE_FLAG_KEY_MAX, PREFIX "%d.%s", node, names[flag]);
    return out;
}

bool node_flag_is_key(const char *key, size_t n)
{
    size_t id = strlen(PREFIX), dot = id;
    if (n < id || memcmp(key, PREFIX, id) != 0)
        return false;
    while (dot < n && isdigit((unsigned char)key[dot]))
        dot++;
    if (dot == id || dot == n || key[dot] != '.')
        return false;
    for (size_t i = 0; i < SL_ARRAY_LEN(names); i++)
        if (strlen(names[i]) == n - dot - 1 && !memcmp(key + dot + 1, names[i], n - dot - 1))
            return true;
    return false;
}

bool node_flag_is_set(const struct meta_image *img, int32_t node, enum node_flag flag)
{
    char key[NODE_FLAG_KEY_MAX];
    const struct meta_resource *all = meta_find_resource(img, META_RES_BROKER, "");
    return all && meta_resource_config(all, node_flag_key(node, flag, key));
}
