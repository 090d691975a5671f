// ACLs in the cluster metadata: this file applies ACL records, builds the immutable set that metadata images share, and carries out
// CreateAcls and DeleteAcls on the controller (acls.h).
//
// The state is the last *frozen* (immutable) set, and a table of the changes since then. Each new image freezes the state, which builds
// a new set only if there are changes. A request is turned into records, which are appended atomically and then published.
//
// A request fails as a whole: if this node is not the active controller, it names too many ACLs, a node could not hold them
// (capacity.h), or the append fails. Startup fails if the metadata has ACLs and no authorizer is configured.
#include "engine/meta/acls.h"

#include "engine/base/must.h"
#include "engine/meta/capacity.h"
#include "engine/meta/meta_private.h"
#include "proto/gen/access_control_entry_record.h"
#include "proto/gen/remove_access_control_entry_record.h"

#include <stdlib.h>

enum { MATCHES_PER_TURN = 1 << 15 }; // ACLs that a deletion compares before it yields to other work

struct frozen_acls {
    uint32_t refs;    // held by images and by the controller's state
    uint64_t version; // of the first image that had this set
    struct acl_set *set;
};
struct acl_change {
    UT_hash_handle hh; // by acl.id
    struct acl acl;
    bool removed;
    char text[]; // the strings that `acl` points to
};

// ---- records ---------------------------------------------------------------------------------------------------------
static size_t text_size(const struct acl *a)
{
    return (size_t)a->name.n + (size_t)a->principal.n + (size_t)a->host.n;
}

// Copies the ACL's strings to `to`, which has text_size bytes, and points the ACL at the copies.
static void texts_move(struct acl *a, char *to)
{
    struct acl_text *all[] = {&a->name, &a->principal, &a->host};
    for (int i = 0; i < 3; i++) {
        if (all[i]->n)
            memcpy(to, all[i]->p, (size_t)all[i]->n);
        all[i]->p = to;
        to += all[i]->n;
    }
}

static int change(struct meta *m, const struct acl *a, bool removed)
{
    struct acl_change *c = calloc(1, sizeof(*c) + text_size(a)), *old;
    if (!c)
        return -ENOMEM;
    c->acl = *a;
    c->removed = removed;
    texts_move(&c->acl, c->text);
    HASH_REPLACE(hh, m->acl_changes, acl.id, sizeof(c->acl.id), c, old);
    free(old);
    return 0;
}

int acls_on_entry(struct meta *m, const void *record)
{
    const struct kp_access_control_entry_record *r = record;
    struct acl a = {.id = r->id,
                    .resource = r->resource_type,
                    .pattern = r->pattern_type,
                    .operation = r->operation,
                    .permission = r->permission_type,
                    .name = {r->resource_name.p, r->resource_name.n},
                    .principal = {r->principal.p, r->principal.n},
                    .host = {r->host.p, r->host.n}};
    return acl_concrete(&a) ? change(m, &a, false) : -EUCLEAN;
}

int acls_on_remove(struct meta *m, const void *record)
{
    const struct kp_remove_access_control_entry_record *r = record;
    return change(m, &(struct acl){.id = r->id}, true);
}

static void add_entry(struct recs *rs, const struct acl *a)
{
    struct kp_access_control_entry_record r = {.id = a->id,
                                               .resource_type = a->resource,
                                               .pattern_type = a->pattern,
                                               .operation = a->operation,
                                               .permission_type = a->permission,
                                               .resource_name = {a->name.p, a->name.n},
                                               .principal = {a->principal.p, a->principal.n},
                                               .host = {a->host.p, a->host.n}};
    recs_add(rs, REC_ACL, 0, &r);
}

void acls_snapshot(const struct meta *m, struct recs *rs)
{
    uint32_t n;
    const struct acl *all = acl_set_all(m->acls->set, &n);
    SL_ASSERT(!m->acl_changes);
    for (uint32_t i = 0; i < n; i++)
        add_entry(rs, &all[i]);
}

// ---- images ----------------------------------------------------------------------------------------------------------
void acls_unref(struct frozen_acls *f)
{
    if (!f || --f->refs)
        return;
    acl_set_free(f->set);
    free(f);
}

void acls_clear(struct meta *m)
{
    struct acl_change *c = m->acl_changes;
    HASH_CLEAR(hh, m->acl_changes);
    while (c) {
        struct acl_change *next = c->hh.next;
        free(c);
        c = next;
    }
    acls_unref(m->acls);
    m->acls = NULL;
}

static struct acl_set *next_set(struct meta *m)
{
    uint32_t old_n = 0, n = 0;
    const struct acl *old = m->acls ? acl_set_all(m->acls->set, &old_n) : NULL;
    struct acl *all = calloc((size_t)old_n + HASH_COUNT(m->acl_changes) + 1, sizeof(*all));
    struct acl_change *c;
    if (!all)
        return NULL;
    for (uint32_t i = 0; i < old_n; i++) {
        HASH_FIND(hh, m->acl_changes, &old[i].id, sizeof(old[i].id), c);
        if (!c)
            all[n++] = old[i];
    }
    for (c = m->acl_changes; c; c = c->hh.next)
        if (!c->removed)
            all[n++] = c->acl;
    struct acl_policy policy = {.super_users = cfg_str(m->cfg, CFG_SUPER_USERS),
                                .allow_if_none = cfg_bool(m->cfg, CFG_ALLOW_EVERYONE_IF_NO_ACL_FOUND)};
    struct acl_set *set = acl_set_make(all, n, &policy);
    free(all);
    return set;
}

int acls_freeze(struct meta *m, struct image *img)
{
    if (!m->acls || m->acl_changes) {
        struct frozen_acls *f = malloc(sizeof(*f));
        struct acl_set *set = f ? next_set(m) : NULL;
        if (!set) {
            free(f);
            return -ENOMEM;
        }
        *f = (struct frozen_acls){.refs = 1, .version = img->pub.version, .set = set};
        acls_clear(m);
        m->acls = f;
    }
    m->acls->refs++;
    img->acls = m->acls;
    img->pub.acls = m->acls->set;
    img->pub.acls_version = m->acls->version;
    return 0;
}

int acls_check_enforced(const struct meta *m, char *err, size_t cap)
{
    uint32_t n;
    (void)acl_set_all(m->image->pub.acls, &n);
    if (!n || *cfg_str(m->cfg, CFG_AUTHORIZER_CLASS_NAME))
        return 0;
    return sl_fail(
        err, cap, -EINVAL,
        "the metadata has %u ACLs, and without an authorizer every client could do everything: set "
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer, and "
        "super.users=User:ANONYMOUS if it is to stay open",
        n);
}

// ---- the controller's operation --------------------------------------------------------------------------------------
static void refuse(struct meta_acls *q, int16_t error, const char *message)
{
    q->error = error;
    q->message = message;
    for (uint32_t i = 0; i < q->n; i++)
        q->items[i].changed_n = 0;
}

static int by_acl(const void *a, const void *b)
{
    return acl_cmp(&(*(struct meta_acl_item *const *)a)->acl, &(*(struct meta_acl_item *const *)b)->acl);
}

// Adds a record for each new ACL. Sorting finds the duplicates within the request; those and existing ACLs are skipped.
static void create_all(struct meta *m, struct meta_acls *q, struct recs *rs)
{
    struct meta_acl_item **sorted = must_array(&q->arena, q->n, sizeof(struct meta_acl_item *));
    struct capacity_growth growth = {0};
    char why[META_MESSAGE_MAX];
    for (uint32_t i = 0; i < q->n; i++)
        sorted[i] = &q->items[i];
    qsort(sorted, q->n, sizeof(struct meta_acl_item *), by_acl);
    for (uint32_t i = 0; i < q->n && rs->n <= META_ACLS_MAX; i++) {
        struct meta_acl_item *it = sorted[i];
        if ((i && by_acl(&sorted[i - 1], &it) == 0) || acl_set_find(m->acls->set, &it->acl))
            continue;
        meta_random_id(m, &it->acl.id);
        it->changed = &it->acl;
        it->changed_n = 1;
        add_entry(rs, &it->acl);
        growth.shared += capacity_of_acl(&it->acl);
    }
    if (rs->n > META_ACLS_MAX)
        refuse(q, KERR_POLICY_VIOLATION, "One request may create at most 10000 ACLs.");
    else if (capacity_admit(m, rs, growth, why, sizeof(why)))
        refuse(q, KERR_POLICY_VIOLATION, CAPACITY_EXCEEDED);
}

// Adds the removal records for one filter. Returns false if a limit is exceeded. `gone`: for each ACL of the set, whether an earlier
// filter has removed it. `left`: how many ACLs the response may still list.
static bool remove_matching(const struct acl_set *set, struct meta_acls *q, struct meta_acl_item *it,
                            bool *gone, uint32_t *left, struct recs *rs)
{
    uint32_t n, count = 0;
    const struct acl *all = acl_set_all(set, &n), *range = acl_set_range(set, &it->acl, &n);
    for (uint32_t i = 0; i < n; i++)
        count += acl_matches(&it->acl, &range[i]);
    if (count > *left)
        return false;
    *left -= count;
    it->changed = must_array(&q->arena, count, sizeof(*it->changed));
    for (const struct acl *a = range; it->changed_n < count; a++) {
        if (!acl_matches(&it->acl, a))
            continue;
        it->changed[it->changed_n] = *a;
        texts_move(&it->changed[it->changed_n++], must_array(&q->arena, text_size(a), 1));
        if (!gone[a - all])
            recs_add(rs, REC_REMOVE_ACL, 0, &(struct kp_remove_access_control_entry_record){.id = a->id});
        gone[a - all] = true;
    }
    return rs->n <= META_ACLS_MAX;
}

// A filter without a resource name is compared with every ACL. Only this fiber changes the set, so it may yield.
static void remove_all(struct meta *m, struct meta_acls *q, struct recs *rs)
{
    uint32_t n, left = 10 * META_ACLS_MAX; // filters may overlap, and each lists all that it matches
    (void)acl_set_all(m->acls->set, &n);
    bool *gone = must_array(&q->arena, n, sizeof(*gone));
    for (uint32_t i = 0, matched = 0; i < q->n && !q->error; i++) {
        if (matched >= MATCHES_PER_TURN) {
            fiber_yield();
            matched = 0;
        }
        (void)acl_set_range(m->acls->set, &q->items[i].acl, &n);
        matched += n;
        if (!meta_active(m))
            refuse(q, KERR_NOT_CONTROLLER, "This node is not the active controller.");
        else if (!remove_matching(m->acls->set, q, &q->items[i], gone, &left, rs))
            refuse(q, KERR_INVALID_REQUEST, "One request may delete at most 10000 ACLs.");
    }
}

void op_change_acls(struct meta *m, struct meta_acls *q)
{
    struct recs rs;
    recs_init(&rs);
    if (!meta_active(m))
        refuse(q, KERR_NOT_CONTROLLER, "This node is not the active controller.");
    else if (q->remove)
        remove_all(m, q, &rs);
    else
        create_all(m, q, &rs);
    if (!q->error && (rs.n || rs.rc)) {
        int rc = meta_append(m, &rs, true);
        if (rc)
            refuse(q, meta_error_of(rc), "The metadata log could not be written.");
        else
            meta_publish(m);
    }
    recs_free(&rs);
}
