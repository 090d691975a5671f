// This file prints the source's ACLs as `sluice acl` commands for the target. tools/mirror/acls.h says which, and in which order.
#include <ctype.h>

#include "engine/base/text.h"
#include "tools/mirror/acls.h"
#include "proto/gen/keys.h"
#include "tools/access/vet.h"
#include "tools/cli/commands/acl.h"
#include "tools/cli/commands/mirror.h"

// One word of a POSIX shell.
static void put_word(struct sbuf *out, const char *before, struct acl_text text, const char *after)
{
    sbuf_printf(out, " %s'", before);
    for (int32_t i = 0; i < text.n; i++) {
        if (text.p[i] == '\'')
            sbuf_puts(out, "'\\''");
        else
            sbuf_putc(out, text.p[i]);
    }
    sbuf_printf(out, "%s'", after);
}

// A terminal would obey control characters, and a copy of an escaped name would mean another name.
static bool is_printable(struct acl_text text)
{
    struct sbuf shown = {0};
    bool plain = true;
    for (int32_t i = 0, k; i < text.n && plain; i = k + 1) {
        for (k = i; k < text.n && text.p[k] != '\\';)
            k++;
        sbuf_reset(&shown);
        text_show(&shown, text.p + i, (size_t)(k - i), NULL);
        plain = shown.len == (size_t)(k - i);
    }
    sbuf_free(&shown);
    return plain;
}

// `sluice acl` takes a name that ends with * for a prefix, and every principal for a user. It refuses a denial for a list.
static bool can_be_written(const struct acl *a)
{
    bool starred = a->pattern == ACL_LITERAL && a->name.n > 0 && a->name.p[a->name.n - 1] == '*';
    if (a->permission == ACL_DENY && vet_acl_is_list(a))
        return false;
    return a->name.n > 0 && (!starred || (a->name.n == 1 && a->permission == ACL_DENY)) &&
           a->principal.n >= 5 && memcmp(a->principal.p, "User:", 5) == 0 && is_printable(a->principal) &&
           is_printable(a->name) && is_printable(a->host);
}

static void print_command(struct cli *c, const struct acl *a)
{
    struct sbuf line = {0};
    sbuf_printf(&line, "sluice acl %s", a->permission == ACL_DENY ? "deny" : "allow");
    put_word(&line, "", a->principal, "");
    sbuf_putc(&line, ' ');
    for (const char *p = acl_word(ACL_KIND_OPERATION, a->operation); *p; p++)
        sbuf_putc(&line, (char)(*p == '_' ? '-' : tolower((unsigned char)*p)));
    put_word(&line, a->resource == ACL_TOPIC ? "--topic=" : "--group=", a->name,
             a->pattern == ACL_PREFIXED ? "*" : "");
    if (acl_text_cmp(a->host, ACL_WILDCARD) != 0)
        put_word(&line, "--host=", a->host, "");
    if (c->out.form == OUT_JSON) {
        out_begin(&c->out, "command");
        out_text(&c->out, sbuf_cstr(&line));
        out_end(&c->out);
    } else {
        sbuf_putc(&line, '\n');
        out_write(&line);
    }
    sbuf_free(&line);
}

static int print_all(struct cli *c, const struct mirror_plan *plan, const struct acl_list *all)
{
    struct mirror_acls list = mirror_acls_select(plan, all->v, all->n, &c->arena);
    if (list.n && !cli_flag(c, "acls"))
        out_say(
            &c->out,
            "\nThe source's ACLs, for the target. Check that each principal means the same user there.\n");
    for (uint32_t i = 0; i < list.n && (list.v[i].permission == ACL_DENY || !c->failures); i++) {
        const struct acl *a = &list.v[i];
        if (acl_is_declaration(a))
            continue;
        if (can_be_written(a))
            print_command(c, a);
        else if (a->permission == ACL_DENY)
            cli_error(c, "the denial for %.*s on %.*s cannot be written as a command, so no grant is listed",
                      a->principal.n, a->principal.p, a->name.n, a->name.p);
        else
            cli_warn("the grant for %.*s on %.*s cannot be written as a command", a->principal.n,
                     a->principal.p, a->name.n, a->name.p);
    }
    if (list.others)
        cli_warn(
            "%u ACLs of the source are about the cluster, transactional ids or tokens, and are not listed",
            list.others);
    return cli_status(c);
}

int mirror_print_acls(struct cli *c, const struct mirror_config *cfg, const struct mirror_plan *plan,
                      bool required)
{
    struct client *target = c->client;
    struct acl_list all = {0};
    struct acl_fault fault = {0};
    char err[512];
    c->client = client_create(reactor_current(), &cfg->source, err, sizeof(err));
    SL_ASSERT(c->client); // the plan has used the same list of brokers
    bool skipped =
        !required && client_version(c->client, (struct client_to){0}, KEY_DESCRIBE_ACLS) == -EPROTONOSUPPORT;
    if (skipped)
        cli_warn("source: its ACLs are not listed: %s", client_error(c->client));
    bool listed = !skipped && acl_describe(c, &acl_filter_all, 1, &all, &fault);
    client_destroy(c->client);
    c->client = target;
    if (listed)
        return print_all(c, plan, &all);
    if (!fault.error || fault.error == KERR_SECURITY_DISABLED)
        return cli_status(c);
    if (required)
        return cli_refused(c, "the source's", "ACLs", fault.error, fault.message);
    cli_warn("source: its ACLs are not listed (%s); that needs DESCRIBE on the cluster",
             kerr_name(fault.error));
    return cli_status(c);
}
