// `sluice acl` (acl_command.c) and kafka-acls (kafka_acls.c) share these functions for a cluster's ACLs. All
// memory is the command's arena.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_ACL_H
#define SLUICE_TOOLS_CLI_COMMANDS_ACL_H

#include "engine/auth/acl.h"
#include "tools/cli/cli.h"

struct acl_list {
    struct acl *v;
    uint32_t n, cap;
};
void acl_list_add(struct cli *c, struct acl_list *l, const struct acl *a);
void acl_list_sort(struct acl_list *l); // by acl_cmp, each once
extern const struct acl acl_filter_all;

// The operations, as bits, that a producer and a consumer need on a type of resource.
uint32_t acl_producer_needs(int8_t resource);
uint32_t acl_consumer_needs(int8_t resource);

// The first error of an answer. False with an `error` of 0: the cluster did not answer, which was told.
struct acl_fault {
    int16_t error;
    struct kp_str message;
};
// Both add what matched to `out`, and sort it.
bool acl_describe(struct cli *c, const struct acl *filters, uint32_t n, struct acl_list *out,
                  struct acl_fault *f);
bool acl_delete(struct cli *c, const struct acl *filters, uint32_t n, struct acl_list *out,
                struct acl_fault *f);
bool acl_create(struct cli *c, const struct acl *acls, uint32_t n, struct acl_fault *f);

// Reports a failure of these three, and returns the exit status.
int acl_report_fault(struct cli *c, const struct acl_fault *f);

// As acl_describe for one filter and one broker, after cli_connect, but a failure is not reported.
bool acl_describe_quietly(struct cli *c, int32_t node, const struct acl *filter, struct acl_list *out);

// ---- acl_names.c: brokers accept any name, as Kafka's do ---------------------------------------------------------------
// Warns once of each name that matches less than it seems to. ACLs of one resource must be adjacent.
void acl_warn_of_names(struct cli *c, const struct acl_list *l);
// Takes the denials for lists, and for names that no topic can have, out of `l`, and reports each name with cli_error.
void acl_drop_useless_denials(struct cli *c, struct acl_list *l);

// `sluice acl declare` remembers a grant by a twin whose principal begins with ACL_DECLARED, and `sluice user declare` a user by an ACL for
// ACL_DECLARED_USER and the name. Such a principal is no user, so it allows nothing.
#define ACL_DECLARED      "Declared:"
#define ACL_DECLARED_USER ACL_DECLARED "Password:"
// The name of the user that it remembers; `n` is below 0 if it is another ACL.
struct acl_text acl_declared_user(const struct acl *a);
// Whether it is of either kind.
bool acl_is_declaration(const struct acl *a);

// The commands.
extern const struct cli_option acl_options[], acl_remove_options[], acl_declare_options[];
int acl_show(struct cli *c);
int acl_allow(struct cli *c);
int acl_deny(struct cli *c);
int acl_remove(struct cli *c);
int acl_declare(struct cli *c);
int acl_check(struct cli *c);

#endif
