// See auth.h.
#include "net/auth/auth_private.h"

#include "net/api/common.h"
#include "net/auth/audit.h"
#include "net/auth/rules.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

// ---- set-up ----------------------------------------------------------------------------------------------------------
void auth_create(struct net *n)
{
    const struct config *cfg = n->cfg.cfg;
    const char *name = cfg_str(cfg, CFG_INTER_BROKER_LISTENER_NAME);
    if (!*cfg_str(cfg, CFG_AUTHORIZER_CLASS_NAME))
        return;
    struct auth a = {
        .early = acl_set_make(NULL, 0, &(struct acl_policy){.super_users = cfg_str(cfg, CFG_SUPER_USERS)}),
        .inter_broker = name ? name : cfg_str(cfg, CFG_SECURITY_INTER_BROKER_PROTOCOL),
        .audit = audit_create(cfg)};
    n->auth = malloc(sizeof(a));
    if (!n->auth || !a.early || !a.audit)
        sl_panic("out of memory for the authorizer");
    *n->auth = a;
}

void auth_destroy(struct net *n)
{
    if (!n->auth)
        return;
    acl_set_free(n->auth->early);
    free(n->auth->audit);
    free(n->auth);
    n->auth = NULL;
}

// ---- questions -------------------------------------------------------------------------------------------------------
const struct acl_set *auth_acls(const struct net *n)
{
    const struct meta_image *img = net_image(n);
    return img && img->acls ? img->acls : n->auth->early;
}

uint64_t auth_version(const struct net *n)
{
    const struct meta_image *img = n->auth ? net_image(n) : NULL;
    return img ? img->acls_version : 0;
}

struct acl_who auth_who(const struct req *r)
{
    const struct conn *c = r->conn;
    if (r->who)
        return *r->who;
    return (struct acl_who){
        .user = c->user, .host = c->host, .mechanism = c->mechanism, .by_token = c->by_token};
}

static struct audit_event decide(const struct net *n, const struct acl_who *who, enum acl_operation op,
                                 enum acl_resource resource, struct kp_str name)
{
    struct audit_event e = {.op = op, .resource = resource, .name = name.n > 0 ? name : KP_STR_LIT("")};
    // What reads it as a C string would take it for another resource than the one that was checked.
    if (memchr(e.name.p, 0, (size_t)e.name.n))
        e.allowed = acl_is_super(auth_acls(n), who->user);
    else
        e.allowed = acl_may(auth_acls(n), who, op, resource, (struct acl_text){e.name.p, e.name.n}, &e.by);
    return e;
}

bool auth_allows(const struct net *n, const struct acl_who *who, enum acl_operation op,
                 enum acl_resource resource, struct kp_str name)
{
    return !n->auth || decide(n, who, op, resource, name).allowed;
}

bool auth_sees(struct req *r, enum acl_operation op, enum acl_resource resource, struct kp_str name)
{
    struct acl_who who = auth_who(r);
    return auth_allows(r->net, &who, op, resource, name);
}

bool auth_decide(struct req *r, enum acl_operation op, enum acl_resource resource, struct kp_str name)
{
    struct acl_who who = auth_who(r);
    struct audit_event e = decide(r->net, &who, op, resource, name);
    if (!e.allowed && auth_acls(r->net) == r->net->auth->early)
        e.remark = "no ACLs are known yet: nodes have to be in super.users";
    audit_note(r, &e);
    return e.allowed;
}

int16_t auth_check(struct req *r, enum acl_operation op, enum acl_resource resource, struct kp_str name)
{
    static const int16_t ERRORS[ACL_RESOURCES] = {[ACL_TOPIC] = KERR_TOPIC_AUTHORIZATION_FAILED,
                                                  [ACL_GROUP] = KERR_GROUP_AUTHORIZATION_FAILED,
                                                  [ACL_CLUSTER] = KERR_CLUSTER_AUTHORIZATION_FAILED,
                                                  [ACL_TXN_ID] = KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
                                                  [ACL_TOKEN] = KERR_DELEGATION_TOKEN_AUTHORIZATION_FAILED,
                                                  [ACL_USER] = KERR_DELEGATION_TOKEN_AUTHORIZATION_FAILED};
    if (auth_may(r, op, resource, name))
        return KERR_NONE;
    return ERRORS[resource];
}

// Where a row states no operation, it takes the right to all of them.
static int16_t check_stated(struct req *r, enum acl_operation op, enum acl_resource resource,
                            struct kp_str id)
{
    if (r->from_node)
        return KERR_NONE;
    return auth_check(r, op ? op : ACL_ALL, resource, id);
}

int16_t auth_group(struct req *r, struct kp_str id)
{
    return check_stated(r, auth_rule_of(r->key)->group, ACL_GROUP, id);
}

int16_t auth_txn(struct req *r, struct kp_str id)
{
    return check_stated(r, auth_rule_of(r->key)->txn, ACL_TXN_ID, id);
}

int16_t auth_configs(struct req *r, enum acl_operation op, int8_t type, struct kp_str name)
{
    if (type == META_RES_TOPIC || type == META_RES_GROUP)
        return auth_check(r, op, type == META_RES_TOPIC ? ACL_TOPIC : ACL_GROUP, name);
    return auth_check(r, op, AUTH_CLUSTER);
}

bool auth_may_describe_all(struct req *r, const struct kp_str *topics, int32_t n)
{
    bool all = true;
    for (int32_t i = 0; i < n; i++)
        all &= auth_may(r, ACL_DESCRIBE, ACL_TOPIC, topics[i]);
    return all;
}

bool auth_may_create(struct req *r, struct kp_str topic)
{
    if (auth_sees(r, ACL_CREATE, AUTH_CLUSTER))
        return auth_may(r, ACL_CREATE, AUTH_CLUSTER);
    return auth_may(r, ACL_CREATE, ACL_TOPIC, topic);
}

static void note_refusal(struct req *r, enum acl_operation op, const char *remark)
{
    audit_note(
        r, &(struct audit_event){
               .op = op, .resource = ACL_CLUSTER, .name = KP_STR_LIT(ACL_CLUSTER_NAME), .remark = remark});
}

bool auth_may_write_idempotently(struct req *r)
{
    struct acl_who who = auth_who(r);
    if (auth_sees(r, ACL_IDEMPOTENT_WRITE, AUTH_CLUSTER) ||
        acl_may_any(auth_acls(r->net), &who, ACL_WRITE, ACL_TOPIC))
        return true;
    note_refusal(r, ACL_IDEMPOTENT_WRITE, "an idempotent producer needs WRITE on some topic");
    return false;
}

bool auth_is_node(struct req *r)
{
    const struct cfg_listener *l = r->conn->listener;
    if (!r->net->auth)
        return true;
    if (!auth_may(r, ACL_CLUSTER_ACTION, AUTH_CLUSTER))
        return false;
    r->from_node = !r->who && (l->controller || strcasecmp(l->name, r->net->auth->inter_broker) == 0);
    if (!r->from_node)
        note_refusal(r, ACL_CLUSTER_ACTION, "available on the inter-broker and controller listeners only");
    return r->from_node;
}

int32_t auth_operations(struct req *r, enum acl_resource resource, struct kp_str name)
{
    uint32_t bits = acl_operations_of(resource);
    if (resource == ACL_CLUSTER && !auth_sees(r, ACL_DESCRIBE, resource, name))
        return 0;
    for (int op = ACL_READ; op < ACL_OPERATIONS && r->net->auth; op++)
        if ((bits & 1u << op) && !auth_sees(r, (enum acl_operation)op, resource, name))
            bits &= ~(1u << op);
    return (int32_t)bits;
}

// ---- the gate --------------------------------------------------------------------------------------------------------
bool auth_gate(struct req *r)
{
    const struct auth_rule *rule =
        r->conn->listener->controller ? auth_controller_rule_of(r->key) : auth_rule_of(r->key);
    r->from_node = false; // these may be its envelope's
    r->audit = NULL;
    switch (rule->gate) {
    case GATE_OPEN:
    case GATE_HANDLER:
        return true;
    case GATE_CLUSTER:
        if (auth_may(r, rule->cluster, AUTH_CLUSTER))
            return true;
        auth_refuse(r, api_text(r, "User:%s needs the permission %s on the cluster.", auth_who(r).user,
                                acl_word(ACL_KIND_OPERATION, (int)rule->cluster))
                           .p);
        return false;
    case GATE_NODE:
        if ((rule->cluster && auth_sees(r, rule->cluster, AUTH_CLUSTER)) || auth_is_node(r))
            return true;
        auth_refuse(r, AUTH_NODES_ONLY);
        return false;
    case GATE_SUPER:
        break;
    }
    if (acl_is_super(auth_acls(r->net), auth_who(r).user))
        return true;
    note_refusal(r, ACL_ALL, "this API is available to super.users only");
    req_close(r, "a request that is available to super.users only");
    return false;
}
