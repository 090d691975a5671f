// This file finds ACLs that cannot match what was meant, such as a denial for the topics *.pii or the host localhost.
#include "tools/access/vet.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <strings.h>

#include "engine/auth/cidr.h"
#include "engine/base/must.h"
#include "engine/base/text.h"
#include "engine/log/format/textfiles.h"

#define USER            "User:"
#define NO_PATTERNS     "An ACL takes one whole name or one prefix, such as eu.*, and no other pattern or list"
#define FOR_SUCH_A_NAME "If it is one name, kafka-acls adds any ACL"
// A name as it is typed, for "%.*s%s".
#define NAME_OF(a) (a)->name.n, (a)->name.p, (a)->pattern == ACL_PREFIXED ? "*" : ""

// ---- what is typed ------------------------------------------------------------------------------------------------------
// As Group:ops has, and system:serviceaccount:ci has not.
static bool has_type(const char *typed)
{
    return isupper((uint8_t)*typed) && typed[1 + strspn(typed + 1, "abcdefghijklmnopqrstuvwxyz")] == ':';
}

struct acl_text vet_read_principal(struct vet *v, const char *typed)
{
    bool whole = !strncmp(typed, USER, strlen(USER));
    const char *name = whole ? typed + strlen(USER) : typed;
    char *principal = must_array(v->arena, strlen(name) + sizeof(USER), 1);
    (void)stpcpy(stpcpy(principal, USER), name);
    if (!*name || vet_has_blanks(name))
        vet_add(v, VET_REFUSAL, "principal '%s': a user's name is not empty, and has no blank at either end",
                typed);
    else if (!whole && !strncasecmp(typed, USER, strlen(USER)))
        vet_add(v, VET_REFUSAL, "principal '%s': its type is spelled User, as in User:alice", typed);
    else if (!whole && has_type(typed))
        vet_add(v, VET_WARNING, "principal '%s' matches only a user with that whole name", typed);
    else if (name[1] && text_ends_with(name, "*"))
        vet_add(v, VET_WARNING,
                "principal '%s' matches only a user with exactly that name: principals have no prefixes",
                typed);
    return acl_text_of(principal);
}

struct acl_text vet_read_host(struct vet *v, const char *typed)
{
    struct in6_addr room;
    if (inet_pton(AF_INET, typed, &room) == 1 || inet_pton(AF_INET6, typed, &room) == 1) {
        char *java = must_array(v->arena, ACL_HOST_MAX, 1);
        acl_host(typed, java);
        return acl_text_of(java);
    }
    if (strcmp(typed, "*") != 0 && !cidr_parse(acl_text_of(typed)).bytes)
        vet_add(v, VET_REFUSAL,
                "host '%s': an ACL takes one IP address or a range such as 10.0.0.0/8, not a name", typed);
    return acl_text_of(typed);
}

void vet_read_resource(struct acl *a, int8_t resource, const char *typed)
{
    a->resource = resource;
    a->name = acl_text_of(resource == ACL_CLUSTER ? ACL_CLUSTER_NAME : typed);
    a->pattern = a->name.n > 1 && a->name.p[a->name.n - 1] == '*' ? ACL_PREFIXED : ACL_LITERAL;
    a->name.n -= a->pattern == ACL_PREFIXED;
}

bool vet_operation_applies(int8_t operation, int8_t resource)
{
    return operation == ACL_ALL || (acl_operations_of((enum acl_resource)resource) & 1u << operation);
}

// ---- names --------------------------------------------------------------------------------------------------------------
static bool is_wildcard(const struct acl *a)
{
    return a->pattern == ACL_LITERAL && !acl_text_cmp(a->name, ACL_WILDCARD);
}

static bool name_has(const struct acl *a, const char *characters)
{
    for (int32_t i = 0; i < a->name.n; i++)
        if (strchr(characters, a->name.p[i]))
            return true;
    return false;
}

static bool is_prefix(const struct acl *a, const char *name)
{
    return a->pattern == ACL_PREFIXED && !acl_text_cmp(a->name, acl_text_of(name));
}

// Brokers refuse an empty name themselves.
static bool matches_no_topic(const struct acl *a)
{
    return a->resource == ACL_TOPIC && a->name.n > 0 && !is_wildcard(a) && !is_prefix(a, ".") &&
           !is_prefix(a, "..") && !topic_name_ok(a->name.p, (size_t)a->name.n);
}

// The schema registry applies topic ACLs to changes of subjects such as shop/money.proto. `produce` allows Describe beside Write.
static bool may_be_for_subjects(const struct acl *a)
{
    uint32_t operations = 1u << ACL_ALL | 1u << ACL_WRITE | 1u << ACL_DELETE | 1u << ACL_ALTER_CONFIGS |
                          (a->permission == ACL_ALLOW ? 1u << ACL_DESCRIBE : 0);
    return (operations & 1u << a->operation) && !name_has(a, "*?^|[]\\,;\"'\t\r\n") && *a->name.p != ' ' &&
           !strchr("$ ", a->name.p[a->name.n - 1]);
}

bool vet_acl_is_useless(const struct acl *a)
{
    return acl_concrete(a) && matches_no_topic(a) && !may_be_for_subjects(a);
}

// ---- lists --------------------------------------------------------------------------------------------------------------
// Whether it begins with an attribute of a certificate's name, such as CN= or 1.2.840.113549.1.9.1=.
static bool has_attribute(const char *p, const char *end)
{
    const char *begin = p;
    while (p < end && (isalnum((uint8_t)*p) || *p == '.'))
        p++;
    return p > begin && p < end && *p == '=';
}

// In a certificate's name an attribute follows each comma at once, and a backslash escapes other commas and all semicolons (RFC 2253).
// So CN=a, CN=b is nobody's name.
static bool is_list_of_principals(struct acl_text principal)
{
    const char *end = principal.p + principal.n, *colon = memchr(principal.p, ':', (size_t)principal.n);
    const char *name = colon ? colon + 1 : principal.p;
    bool certificate = has_attribute(name, end);
    for (const char *p = name; p < end; p++) {
        const char *next = p + 1;
        if (*p == '\\' && next < end) {
            p++;
            continue;
        }
        if ((*p == ' ' || *p == ';') && end - p > (ptrdiff_t)strlen(USER) &&
            !strncasecmp(next, USER, strlen(USER)))
            return true;
        if (*p == ',' && !(certificate && has_attribute(next, end)))
            return true;
        if (*p == ';' && (!certificate || has_attribute(next + (next < end && *next == ' '), end)))
            return true;
    }
    return false;
}

// A list of topics can match nothing, and vet_acl_is_useless finds it.
static bool is_list_of_names(const struct acl *a)
{
    return a->resource == ACL_USER ? is_list_of_principals(a->name)
                                   : a->resource != ACL_TOPIC && name_has(a, ",;");
}

bool vet_acl_is_list(const struct acl *a)
{
    return acl_concrete(a) && (is_list_of_principals(a->principal) || is_list_of_names(a));
}

static void vet_lists(struct vet *v, const struct acl *a)
{
    enum vet_level level = a->permission == ACL_DENY ? VET_REFUSAL : VET_WARNING;
    if (is_list_of_principals(a->principal))
        vet_add(v, level,
                "principal '%.*s' would be one user with that whole name. An ACL takes no list: add one for "
                "each user. A certificate's name has no blank after a comma. " FOR_SUCH_A_NAME,
                a->principal.n, a->principal.p);
    if (is_list_of_names(a))
        vet_add(v, level,
                "'%.*s%s' would be one name. An ACL takes no list: add one for each name. " FOR_SUCH_A_NAME,
                NAME_OF(a));
}

void vet_acl(struct vet *v, const struct acl *a)
{
    if (!acl_concrete(a))
        return;
    vet_lists(v, a);
    if (!vet_operation_applies(a->operation, a->resource))
        vet_add(v, VET_REFUSAL, "operation %s does not apply to a resource of type %s",
                acl_word(ACL_KIND_OPERATION, a->operation), acl_word(ACL_KIND_RESOURCE, a->resource));
    else if (vet_acl_is_useless(a))
        vet_add(v, a->permission == ACL_DENY ? VET_REFUSAL : VET_WARNING,
                "no topic can match '%.*s%s'. " NO_PATTERNS, NAME_OF(a));
    else if (matches_no_topic(a))
        vet_add(v, VET_NOTE, "'%.*s%s' can match only subjects of the schema registry, and no topic",
                NAME_OF(a));
    else if (is_prefix(a, ".") || (name_has(a, "*^") && !is_wildcard(a)))
        vet_add(v, VET_WARNING, "'%.*s%s' matches only names that %s '%.*s'. " NO_PATTERNS, NAME_OF(a),
                a->pattern == ACL_PREFIXED ? "begin with" : "are exactly", a->name.n, a->name.p);
}
