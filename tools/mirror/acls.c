// This file chooses which of the source's ACLs `sluice mirror plan --acls` proposes for the target. It creates none, and cannot fail.
//
// An ACL is selected if it covers a topic or a group of the plan. A denial is kept as it is. A grant becomes one literal ACL for each
// name that it covers, so that a prefix or wildcard opens nothing else on the target. ACLs of other resource types are only counted. The
// result is sorted with denials first, and has no duplicates. acls.h has the interface.
#include "tools/mirror/acls.h"

#include "engine/base/canary.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"

static void add(struct mirror_acls *list, const struct acl *acl, struct arena *a)
{
    MUST_ARENA_ROOM(a, list->v, list->n, list->cap);
    list->v[list->n++] = *acl;
}

static bool covers(const struct acl *acl, const char *name)
{
    if (acl->pattern == ACL_PREFIXED)
        return strlen(name) >= (size_t)acl->name.n && memcmp(name, acl->name.p, (size_t)acl->name.n) == 0;
    return acl_text_cmp(acl->name, ACL_WILDCARD) == 0 || acl_text_cmp(acl->name, acl_text_of(name)) == 0;
}

static void select_one(const struct mirror_plan *plan, const struct acl *acl, struct mirror_acls *list,
                       struct arena *a)
{
    bool of_topic = acl->resource == ACL_TOPIC;
    for (uint32_t i = 0; i < (of_topic ? plan->topics_n : plan->groups_n); i++) {
        const char *name = of_topic ? plan->topics[i].name : plan->groups[i];
        struct acl narrowed = *acl;
        // The action "none" marks a topic that is not copied, as when the target has an unrelated topic of that name. It gets no ACL.
        if (!covers(acl, name) || (of_topic && strcmp(plan->topics[i].action, "none") == 0))
            continue;
        if (acl->permission == ACL_DENY || SL_CANARY(MIRROR_GRANTS_WIDE)) {
            add(list, acl, a);
            return;
        }
        narrowed.pattern = ACL_LITERAL;
        narrowed.name = acl_text_of(name);
        add(list, &narrowed, a);
    }
}

static int compare_acls(const void *x, const void *y)
{
    const struct acl *a = x, *b = y;
    if (a->permission == b->permission)
        return acl_cmp(a, b);
    return a->permission == (SL_CANARY(MIRROR_GRANTS_FIRST) ? ACL_ALLOW : ACL_DENY) ? -1 : 1;
}

struct mirror_acls mirror_acls_select(const struct mirror_plan *plan, const struct acl *source, uint32_t n,
                                      struct arena *a)
{
    struct mirror_acls list = {0};
    uint32_t kept = 0;
    for (uint32_t i = 0; i < n; i++) {
        const struct acl *acl = &source[i];
        if (acl_concrete(acl) && (acl->resource == ACL_TOPIC || acl->resource == ACL_GROUP))
            select_one(plan, acl, &list, a);
        else
            list.others++;
    }
    sl_sort(list.v, list.n, sizeof(*list.v), compare_acls);
    for (uint32_t i = 0; i < list.n; i++)
        if (!kept || acl_cmp(&list.v[kept - 1], &list.v[i]) != 0)
            list.v[kept++] = list.v[i];
    list.n = kept;
    return list;
}
