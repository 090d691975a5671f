// The request to the controller that creates or deletes ACLs; meta.h says how such requests are sent. The ACLs in force are
// meta_image.acls.
#ifndef SLUICE_ENGINE_META_ACLS_H
#define SLUICE_ENGINE_META_ACLS_H

#include "engine/auth/acl.h"
#include "engine/base/arena.h"

enum { META_ACLS_MAX = 10000 }; // the most ACLs that one request may create or delete

struct meta_acl_item {
    // To create: a concrete ACL, whose id is ignored. To delete: a filter.
    struct acl acl;
    // Out: the ACLs that this item created or deleted, in the request's `arena`. An ACL that exists already is not listed.
    struct acl *changed;
    uint32_t changed_n;
};
// The argument of META_CHANGE_ACLS. All items succeed, or none.
struct meta_acls {
    bool remove; // true: DeleteAcls; false: CreateAcls
    struct meta_acl_item *items;
    uint32_t n;
    struct arena arena; // the sender initializes and frees it
    // out
    int16_t error;       // a Kafka error code, for all items
    const char *message; // a static string
};

#endif
