// This selects the source's ACLs that the target needs for a mirror's topics and groups. Pure; any thread.
#ifndef SLUICE_TOOLS_MIRROR_ACLS_H
#define SLUICE_TOOLS_MIRROR_ACLS_H

#include "engine/auth/acl.h"
#include "tools/mirror/plan.h"

struct mirror_acls {
    // In the order in which they must be created, each once. Denials come first, so that no grant is ever without them, and stay as
    // wide as they are. Grants are narrowed to the plan's names, so that they open nothing else on the target.
    struct acl *v;
    uint32_t n, cap;
    uint32_t others; // ACLs of the cluster, of transactional ids and of tokens, which are left out
};

// The list lives in `a`, and its texts are those of `source` and `plan`.
struct mirror_acls mirror_acls_select(const struct mirror_plan *plan, const struct acl *source, uint32_t n,
                                      struct arena *a);

#endif
