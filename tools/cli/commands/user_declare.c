// `sluice user declare` remembers a list of SCRAM users, and deletes those that only an earlier list had.
//
// Each is remembered as an ACL, because only those who may change ACLs and users can change these. A resource with an ACL is closed to
// everybody else under allow.everyone.if.no.acl.found, so the ACL is on a user that cannot exist.
#include "engine/base/must.h"
#include "tools/cli/commands/acl.h"
#include "tools/cli/commands/user.h"
#include "tools/cli/vetting.h"

#define RESOURCE_NAME ACL_DECLARED "Users"

const struct cli_option user_declare_options[] = {
    {"keep", 0, "NAME", "Do not delete this user, although the list lacks it (repeatable)", CLI_WORD},
    {"allow-empty", 0, NULL, "Accept an empty list, which deletes all declared users", CLI_WORD},
    {"yes", 'y', NULL, "Do not ask for confirmation", CLI_WORD},
    {0}};

static struct acl declaration_of(struct cli *c, const char *name)
{
    char *principal = must_array(&c->arena, sizeof(ACL_DECLARED_USER) + strlen(name), 1);
    (void)stpcpy(stpcpy(principal, ACL_DECLARED_USER), name);
    return (struct acl){.permission = ACL_ALLOW,
                        .operation = ACL_DESCRIBE_TOKENS,
                        .resource = ACL_USER,
                        .pattern = ACL_LITERAL,
                        .name = acl_text_of(RESOURCE_NAME),
                        .principal = acl_text_of(principal),
                        .host = ACL_WILDCARD};
}

static bool stays(const struct cli *c, struct acl_text user)
{
    const char *kept;
    for (uint32_t i = 0; i < c->args->rest_n; i++)
        if (!acl_text_cmp(user, acl_text_of(c->args->rest[i])))
            return true;
    for (uint32_t at = 0; (kept = args_next(c->args, "keep", &at));)
        if (!acl_text_cmp(user, acl_text_of(kept)))
            return true;
    return false;
}

static const char *name_of(struct cli *c, const struct acl *declaration)
{
    const struct acl_text user = acl_declared_user(declaration);
    return cli_text(c, (struct kp_str){user.p, user.n});
}

static bool is_confirmed(struct cli *c, const struct acl_list *stale)
{
    struct sbuf names = {0};
    for (uint32_t i = 0; i < stale->n; i++)
        sbuf_printf(&names, "%s%s", i ? ", " : "", name_of(c, &stale->v[i]));
    bool sure = cli_sure(c, "users that are no longer declared will be deleted: %s", sbuf_cstr(&names));
    sbuf_free(&names);
    return sure;
}

// The declaration goes last, so that a run that fails leaves the rest to the next one.
static void delete_declared(struct cli *c, const struct acl *declaration)
{
    const char *name = name_of(c, declaration);
    struct vet v = {.arena = &c->arena};
    struct acl_fault f;
    int rc = vet_user_deletion(&v, c->client, name);
    // The nodes may still have a password for the user, from before the same upgrade. The declaration stays for the next run.
    if (!rc && v.worst == VET_REFUSAL) {
        cli_warn("%s; then run this again, or `sluice user delete`", v.first->text);
        return;
    }
    if (!vetting_report(c, &v, rc) && user_remove(c, name) >= 0 &&
        !acl_delete(c, declaration, 1, &(struct acl_list){0}, &f))
        (void)acl_report_fault(c, &f);
}

int user_declare(struct cli *c)
{
    struct acl_list wanted = {0}, stored = {0}, stale = {0};
    struct acl filter = acl_filter_all;
    struct acl_fault f;
    if (!c->args->rest_n && !cli_flag(c, "allow-empty")) // as from a script's unset variable
        return cli_error(c, "the list is empty: to delete all declared users, pass --allow-empty");
    for (uint32_t i = 0; i < c->args->rest_n; i++) {
        if (!*c->args->rest[i])
            return cli_wrong(c, "a user's name is empty");
        const struct acl a = declaration_of(c, c->args->rest[i]);
        acl_list_add(c, &wanted, &a);
    }
    filter.resource = ACL_USER;
    if (!acl_describe(c, &filter, 1, &stored, &f))
        return acl_report_fault(c, &f);
    for (uint32_t i = 0; i < stored.n; i++) {
        const struct acl_text user = acl_declared_user(&stored.v[i]);
        if (user.n >= 0 && !stays(c, user))
            acl_list_add(c, &stale, &stored.v[i]);
    }
    if (stale.n && !is_confirmed(c, &stale))
        return CLI_FAILED;
    if (wanted.n && !acl_create(c, wanted.v, wanted.n, &f))
        return acl_report_fault(c, &f);
    for (uint32_t i = 0; i < stale.n; i++)
        delete_declared(c, &stale.v[i]);
    return cli_status(c);
}
