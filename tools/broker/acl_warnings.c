// At startup the broker warns about listeners through which anybody gets around authentication or ACLs.
#include "tools/broker/broker_private.h"

#include "engine/auth/acl.h"
#include "engine/base/log.h"

static bool secures_clients(const struct config *cfg)
{
    size_t n;
    const struct cfg_listener *l = cfg_listeners(cfg, &n);
    for (size_t i = 0; i < n; i++)
        if (!l[i].controller && l[i].protocol != CFG_PLAINTEXT)
            return true;
    return false;
}

// Controller listeners are PLAINTEXT by default, also where all others are secured. A broker speaks up for dedicated
// controllers, which cannot know that the cluster is meant to be secure.
static void warn_of_open_controllers(const struct config *cfg)
{
    const struct cfg_listener *l = cfg_controller(cfg);
    if (!cfg_clustered(cfg) || cfg_uses_zookeeper(cfg) || !secures_clients(cfg))
        return;
    if (l->protocol == CFG_PLAINTEXT)
        sl_log(
            SL_WARN, "net",
            "controller listener %s is PLAINTEXT: whoever reaches its port can create users and change the "
            "cluster. Map it to SSL or SASL_SSL in listener.security.protocol.map",
            l->name);
    else if (cfg_is_controller(cfg) && cfg_admits_anonymous(cfg, l) &&
             !*cfg_str(cfg, CFG_AUTHORIZER_CLASS_NAME))
        sl_log(SL_WARN, "net",
               "controller listener %s does not authenticate: whoever reaches its port can create users and "
               "change the cluster. Set ssl.client.auth=required for it",
               l->name);
}

void acl_warn_of_listeners(const struct config *cfg)
{
    size_t n;
    const struct cfg_listener *l = cfg_listeners(cfg, &n);
    struct acl_policy policy = {cfg_str(cfg, CFG_SUPER_USERS),
                                cfg_bool(cfg, CFG_ALLOW_EVERYONE_IF_NO_ACL_FOUND)};
    warn_of_open_controllers(cfg);
    if (!*cfg_str(cfg, CFG_AUTHORIZER_CLASS_NAME))
        return;
    struct acl_set *set = acl_set_make(NULL, 0, &policy);
    bool super = set && acl_is_super(set, "ANONYMOUS");
    acl_set_free(set);
    for (size_t i = 0; i < n; i++)
        if (cfg_admits_anonymous(cfg, &l[i]) && (!l[i].controller || cfg_clustered(cfg)) &&
            (super || policy.allow_if_none))
            sl_log(SL_WARN, "net", "listener %s does not authenticate clients, and %s", l[i].name,
                   super ? "super.users has User:ANONYMOUS: whoever reaches it may do everything"
                         : "allow.everyone.if.no.acl.found=true: whoever reaches it may do everything with "
                           "what has no ACL");
}
