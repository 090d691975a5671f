// What a start says about the authorizer: settings by which ACLs would have no effect.
#include "tools/broker/broker_private.h"

#include "engine/auth/acl.h"
#include "engine/base/log.h"

#include <string.h>

static bool admits_anonymous(const struct config *cfg, const struct cfg_listener *l)
{
    return l->protocol == CFG_PLAINTEXT ||
           (l->protocol == CFG_SSL &&
            strcmp(cfg_listener_str(cfg, l->name, CFG_SSL_CLIENT_AUTH), "required") != 0);
}

void doors_tell(const struct config *cfg)
{
    size_t n;
    const struct cfg_listener *l = cfg_listeners(cfg, &n);
    struct acl_policy policy = {cfg_str(cfg, CFG_SUPER_USERS),
                                cfg_bool(cfg, CFG_ALLOW_EVERYONE_IF_NO_ACL_FOUND)};
    if (!*cfg_str(cfg, CFG_AUTHORIZER_CLASS_NAME))
        return;
    struct acl_set *set = acl_set_make(NULL, 0, &policy);
    bool super = set && acl_is_super(set, "ANONYMOUS");
    acl_set_free(set);
    for (size_t i = 0; i < n; i++)
        if (admits_anonymous(cfg, &l[i]) && (!l[i].controller || cfg_clustered(cfg)) &&
            (super || policy.allow_if_none))
            sl_log(SL_WARN, "net", "listener %s asks for no login, and %s", l[i].name,
                   super ? "super.users has User:ANONYMOUS: whoever reaches it may do everything"
                         : "allow.everyone.if.no.acl.found=true: whoever reaches it may do everything with "
                           "what has no ACL");
}
