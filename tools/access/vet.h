// Brokers store ACLs, users and quotas that cannot do what was meant, as Kafka's do, and settings that delete records. The commands and the
// console find them here and in retention.h, before they change anything.
// Functions that take a client run on a fiber of its reactor; the others are pure.
#ifndef SLUICE_TOOLS_ACCESS_VET_H
#define SLUICE_TOOLS_ACCESS_VET_H

#include "engine/auth/acl.h"
#include "engine/client/client.h"
#include "proto/gen/alter_client_quotas_request.h"

// The commands print a warning and continue, but ask before a loss. The console has both confirmed.
enum vet_level { VET_FINE, VET_NOTE, VET_WARNING, VET_LOSS, VET_REFUSAL };

struct vet_finding {
    struct vet_finding *next;
    enum vet_level level;
    const char *gist; // what a consent is for: the text, or for a loss its part that lasts
    char text[];      // may quote what was typed: escape it
};

struct vet {
    struct arena *arena; // holds the findings, and all other results
    struct vet_finding *first;
    enum vet_level worst;
};

// Appends a finding, unless there is one with the same text.
__attribute__((format(printf, 3, 4))) void vet_add(struct vet *v, enum vet_level level, const char *fmt, ...);
// The same for a loss. Its counts change while a person reads them, so `gist` names it without them. It must live as long as the arena.
__attribute__((format(printf, 3, 4))) void vet_add_loss(struct vet *v, const char *gist, const char *fmt,
                                                        ...);
// Formats a text in the arena.
__attribute__((format(printf, 2, 3))) const char *vet_text(struct vet *v, const char *fmt, ...);
// Whether a name begins or ends with a blank, or has a control character. Lists do not show that.
bool vet_has_blanks(const char *name);

// ---- acls.c -----------------------------------------------------------------------------------------------------------
// These read what a person has typed. A principal is NAME or User:NAME, and a name that ends with * is a prefix.
struct acl_text vet_read_principal(struct vet *v, const char *typed);
struct acl_text vet_read_host(struct vet *v, const char *typed);
void vet_read_resource(struct acl *a, int8_t resource, const char *typed);
bool vet_operation_applies(int8_t operation, int8_t resource);
// Checks the principal, the operation and the resource's name.
void vet_acl(struct vet *v, const struct acl *a);
// Whether its name can be that of no topic, and of no subject of the schema registry.
bool vet_acl_is_useless(const struct acl *a);
// Whether its principal, or a name that is no topic's, looks like a list. Such a denial is refused, although it can match.
bool vet_acl_is_list(const struct acl *a);

// ---- users.c, quotas.c ------------------------------------------------------------------------------------------------
// These return 0, or -errno with client_error. What the cluster does not let the client see is not checked. `is_new`: the person means
// to create it. `only` is an enum sasl_mechanism; 0: both of SCRAM.
int vet_password(struct vet *v, struct client *c, const char *user, int only, bool is_new);
int vet_user_deletion(struct vet *v, struct client *c, const char *user);
int vet_quota(struct vet *v, struct client *c, const struct kp_alter_client_quotas_request_entry_data *change,
              bool is_new);

#endif
