// CreateAcls and DeleteAcls share this request to the controller.
#ifndef SLUICE_NET_API_ACLS_H
#define SLUICE_NET_API_ACLS_H

#include "engine/meta/acls.h"
#include "net/api/common.h"

static inline struct acl_text acls_text(struct kp_str s)
{
    return (struct acl_text){s.p, s.n};
}

static inline struct kp_str acls_str(struct acl_text t)
{
    return (struct kp_str){t.p, t.n};
}

// False: one of its numbers is UNKNOWN (0), and the connection is closed, as by upstream. Not that of an envelope, which
// other clients share.
bool acls_admit(struct req *r, const struct acl *a);

// The handler's state begins with this.
struct acls_change {
    struct meta_acls q;
    struct call call;
    void (*done)(struct req *r);
    struct ready auditing;
    uint32_t item, acl; // the next change to audit
};
// Asks the controller unless q.error is set or there is no authorizer, and audits what changed. `done` may run at once.
void acls_send(struct req *r, void (*done)(struct req *r));

#endif
