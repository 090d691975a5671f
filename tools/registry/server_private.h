// The files of the registry's server share these declarations. A connection is a fiber of the HTTP server. A request is authenticated
// (access.c, logins.c) before its body is read (server.c), and then goes to a handler (routes.c). The handler's call asks for
// authorization (access.c, acls.c) if it is about to change something.
#ifndef SLUICE_TOOLS_REGISTRY_SERVER_PRIVATE_H
#define SLUICE_TOOLS_REGISTRY_SERVER_PRIVATE_H

#include "engine/auth/acl.h"
#include "engine/base/json_write.h"
#include "engine/base/limit_gauges.h"
#include "engine/base/time_units.h"
#include "net/httpd/target.h"
#include "engine/io/fiber.h"
#include "tools/registry/server.h"

enum { USER_MAX = 256, STATUS_CLASSES = 6, CHECKS_MAX = 32 };
enum anonymous { ANONYMOUS_NONE, ANONYMOUS_READ, ANONYMOUS_WRITE, ANONYMOUS_AUTO };

// A password that the cluster is being asked about.
struct password_check {
    const char *user;      // NULL: the slot is free
    struct client *client; // may be NULL
};

struct registry_logins {
    struct registry_login *users;
    struct password_check checks[CHECKS_MAX];
    struct fiber_cond ended; // a check has
};

struct registry_acls {
    struct client *client;
    enum { AUTHORIZER_UNKNOWN, AUTHORIZER_NONE, AUTHORIZER_PRESENT } authorizer;
    struct acl_set *set;  // NULL: they have never been read
    uint64_t tried, read; // ns; of the last attempt, and of the last successful one
    char error[REGISTRY_REASON_MAX];
    struct fiber_mutex lock;
};

struct registry_server {
    struct reactor *r;
    struct registry_server_config cfg;
    enum anonymous anonymous;
    struct registry *registry;
    struct checker *checker;
    struct checker *formatter; // a second one, so that reads with `format` do not wait for new schemas (R11)
    struct httpd *httpd;
    struct registry_logins logins;
    struct registry_acls acls;
    bool stopping;
    struct timer tick;
    struct limit_warning warning;
    // Bytes: the limits of the store, of a body and of each of the next two.
    size_t store_max, body_max, transfer_max;
    size_t working, sending; // for large requests and responses
    struct fiber_cond room;
    uint64_t responses[STATUS_CLASSES]; // by the first digit of the status
};

// A request and its response.
struct exchange {
    struct registry_call call;
    struct registry_server *server;
    struct httpd_request *request;
    struct httpd_target target;
    char user[USER_MAX];      // "": anonymous
    const char *context;      // ":.NAME:" from a path that begins with /contexts/NAME; otherwise ""
    const char *item;         // the path's version, id or GUID; NULL: it has none
    enum acl_operation needs; // on the subject's topic; ACL_ALTER: on the cluster
    bool names_context;       // the path begins with /contexts/NAME, which may be the default one
    bool authorized;
    bool from_memory;      // the first attempt of a ROUTE_HIT: the store may lag
    bool in_other_context; // the subject that was named has no match
    const struct json *in; // the body
    const char *type;      // of the response; NULL: JSON
    char allow[64];        // with 405: the methods of the path
    struct sbuf out;
};

// Handlers return a registry_code or an HTTP status, and have then set the call's message.
typedef int (*registry_handler)(struct exchange *x);
#define X_REFUSE(x, code, ...) registry_refuse(&(x)->call, code, __VA_ARGS__)

// ---- routes.c --------------------------------------------------------------------------------------------------------
enum route_kind {
    ROUTE_PROBE, // needs no credentials
    ROUTE_HIT,   // a hit comes straight from memory (R4)
    ROUTE_FRESH, // catches up first
};
struct registry_route {
    const char *method, *path;
    registry_handler handler;
    enum route_kind kind;
    enum acl_operation needs;
};
// Sets the exchange's subject, context and item. 0, 404 or 405.
int registry_route_find(struct exchange *x, const struct registry_route **out);
int registry_route_serve(struct exchange *x, const struct registry_route *to);

// ---- query.c ---------------------------------------------------------------------------------------------------------
const char *registry_query(const struct exchange *x, const char *name); // NULL: not sent
bool registry_query_flag(const struct exchange *x, const char *name);
// The path's version: a number, or REGISTRY_LATEST.
int registry_path_version(struct exchange *x, int32_t *out);
// A JSON array that shows what `offset` and `limit` select.
struct registry_page {
    struct exchange *x;
    int64_t skip, left;
};
// `most`: the limit without one in the query; -1: none.
struct registry_page registry_page_begin(struct exchange *x, int64_t most);
// Whether the caller is to append the next element.
bool registry_page_next(struct registry_page *p);
int registry_page_end(struct registry_page *p);
// The subjects that `subjectPrefix` selects, by name; they may have no versions. `everywhere`: without that parameter,
// those of all contexts, unless the path names one.
const struct registry_subject **registry_select_subjects(struct exchange *x, bool everywhere, uint32_t *n);
// The subjects with this name in other contexts, sorted; none if the name has a context. Their names live in the call's arena.
const char **registry_in_other_contexts(struct exchange *x, const char *subject, uint32_t *n);

// ---- schemas.c, subjects.c, settings.c, status.c: the handlers --------------------------------------------------------
// Makes a stored content the one to serve, by the query's `format` and `referenceFormat`. It may suspend, and then the content is a copy.
int registry_apply_format(struct exchange *x, struct registry_content *content);
// Whether a deserializer that names the subject `named` gets, for that id, the schema that it has in the call's subject.
bool registry_id_resolves(struct exchange *x, int32_t id, const char *named);
// Its content points into the store.
struct registry_entry registry_entry_of(const struct registry_version *v);
// Appends an object without its closing brace. `subject` may be NULL.
void registry_put_entry(struct sbuf *out, const char *subject, const struct registry_entry *e);
void registry_put_context(struct sbuf *out, const struct registry_context *c);

int registry_serve_types(struct exchange *x);
int registry_serve_schemas(struct exchange *x);
int registry_serve_id(struct exchange *x);
int registry_serve_id_text(struct exchange *x);
int registry_serve_id_subjects(struct exchange *x);
int registry_serve_id_versions(struct exchange *x);
int registry_serve_guid(struct exchange *x);
int registry_serve_guid_ids(struct exchange *x);

int registry_serve_subjects(struct exchange *x);
int registry_serve_versions(struct exchange *x);
int registry_serve_version(struct exchange *x);
int registry_serve_version_text(struct exchange *x);
int registry_serve_by_metadata(struct exchange *x);
int registry_serve_referrers(struct exchange *x);
int registry_serve_register(struct exchange *x);
int registry_serve_look_up(struct exchange *x);
int registry_serve_check(struct exchange *x);
int registry_serve_delete_version(struct exchange *x);
int registry_serve_delete_subject(struct exchange *x);

int registry_serve_config(struct exchange *x);
int registry_serve_set_config(struct exchange *x);
int registry_serve_delete_config(struct exchange *x);
int registry_serve_mode(struct exchange *x);
int registry_serve_set_mode(struct exchange *x);
int registry_serve_delete_mode(struct exchange *x);
int registry_serve_settings(struct exchange *x);
int registry_serve_contexts(struct exchange *x);
int registry_serve_delete_context(struct exchange *x);

int registry_serve_root(struct exchange *x);
int registry_serve_cluster_id(struct exchange *x);
int registry_serve_release(struct exchange *x);
int registry_serve_health(struct exchange *x);
int registry_serve_ready(struct exchange *x);
int registry_serve_metrics(struct exchange *x);

// ---- access.c, logins.c, acls.c: all suspend ---------------------------------------------------------------------------
// Sets the exchange's user, or refuses the request (R13, R14).
int registry_authenticate(struct exchange *x);
// The `authorize` of an exchange's call.
int registry_authorize_exchange(struct registry_call *c, bool importing);

// 0, -EACCES if the cluster rejects the password, or another -errno if it cannot be asked.
int registry_login(struct registry_server *s, const char *user, const char *password);
// Does not suspend. Forgets the passwords that no longer count at `now` (ns); UINT64_MAX: all.
void registry_logins_expire(struct registry_logins *l, uint64_t now);

// Reads the ACLs again, unless that was tried within `age_ns`.
void registry_acls_refresh(struct registry_server *s, uint64_t age_ns);

// ---- parser.c --------------------------------------------------------------------------------------------------------
struct registry_parser registry_parser_of(struct registry_server *s);

#endif
