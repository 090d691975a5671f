// The audit log is the lines of the module "audit". They say who was denied what, and who changed ACLs, users
// or settings.
//
//   denied principal=User:bob host=10.0.0.5 login=SCRAM-SHA-256 api=Fetch client=app op=READ resource=TOPIC:orders rule=none
//
// A request makes one line, of its first refusal, when it is answered. The same line comes once in ten seconds, and a net service
// writes a hundred denials a second, and then ten for each of a hundred users; later lines count what was left out.
// Allowed requests have a hundred lines of their own. Changes are never left out here.
// A value with a space, a quote, a backslash or a control character is quoted. Own reactor.
#ifndef SLUICE_NET_AUTH_AUDIT_H
#define SLUICE_NET_AUTH_AUDIT_H

#include "engine/auth/acl.h"
#include "engine/config/config.h"
#include "proto/codec.h"

struct req;
struct audit;

struct audit *audit_create(const struct config *cfg); // NULL: no memory. Freed with free

struct audit_event {
    bool allowed;
    enum acl_operation op;
    enum acl_resource resource;
    struct kp_str name;
    const struct acl *by; // the ACL that decided, or NULL
    const char *remark;   // static text, or NULL
};
// Notes a decision for the request's line.
void audit_note(struct req *r, const struct audit_event *e);
// Writes the line of a request that has r->audit set.
void audit_finish(struct req *r);

// "changed ... WHAT=NAME how=HOW", if there is an authorizer. Neither text may be a secret.
void audit_change(struct req *r, const char *what, struct kp_str name, const char *how);
// The same of a user or token, also without an authorizer.
void audit_credential(struct req *r, const char *what, struct kp_str name, const char *how);
void audit_acl(struct req *r, const struct acl *a, const char *how);

#endif
