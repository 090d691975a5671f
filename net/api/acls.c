// See acls.h.
#include "net/api/acls.h"

#include "net/auth/audit.h"

bool acls_admit(struct req *r, const struct acl *a)
{
    if (!auth_enabled(r->net) || r->who || (a->resource && a->pattern && a->operation && a->permission))
        return true;
    req_close(r, "an ACL with an UNKNOWN element");
    return false;
}

static void release(struct req *r)
{
    arena_free(&((struct acls_change *)r->state)->q.arena);
}

static void audit_some(struct ready *w)
{
    enum { STEPS_PER_TURN = 256 };
    struct acls_change *c = SL_CONTAINER_OF(w, struct acls_change, auditing);
    struct req *r = c->call.req;
    for (int left = STEPS_PER_TURN; left && c->item < c->q.n; left--) {
        const struct meta_acl_item *it = &c->q.items[c->item];
        if (c->acl < it->changed_n)
            audit_acl(r, &it->changed[c->acl++], c->q.remove ? "deleted" : "created");
        if (c->acl == it->changed_n) {
            c->item++;
            c->acl = 0;
        }
    }
    if (c->item < c->q.n)
        ready_push(r->net->r, w);
    else
        c->done(r);
}

static void changed(struct call *call)
{
    struct acls_change *c = call->req->state;
    c->auditing.run = audit_some;
    list_init(&c->auditing.node);
    audit_some(&c->auditing);
}

void acls_send(struct req *r, void (*done)(struct req *r))
{
    struct acls_change *c = r->state;
    if (!auth_enabled(r->net)) {
        c->q.error = KERR_SECURITY_DISABLED;
        c->q.message = "No Authorizer is configured.";
    }
    if (c->q.error || !c->q.n) {
        done(r);
        return;
    }
    c->done = done;
    arena_init(&c->q.arena, 0);
    c->q.arena.budget = r->arena.budget;
    r->on_free = release;
    call_send(&c->call, r, net_controller_reactor(r->net), META_CHANGE_ACLS, &c->q, changed);
}
