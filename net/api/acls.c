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

static void changed(struct call *call)
{
    struct acls_change *c = call->req->state;
    for (uint32_t i = 0; i < c->q.n; i++)
        for (uint32_t k = 0; k < c->q.items[i].changed_n; k++)
            audit_acl(call->req, &c->q.items[i].changed[k], c->q.remove ? "deleted" : "created");
    c->done(call->req);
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
