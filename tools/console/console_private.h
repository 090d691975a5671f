// The files of the console share these declarations. A connection is a fiber of the HTTP server (server.c).
// Its requests find out who asks (access.c) and go to a handler (routes.c), which responds from that
// principal's view of the cluster (view.c, pages.c) or asks the cluster in its name (call.c, records.c).
#ifndef SLUICE_TOOLS_CONSOLE_CONSOLE_PRIVATE_H
#define SLUICE_TOOLS_CONSOLE_CONSOLE_PRIVATE_H

#include "engine/base/json_write.h"
#include "engine/base/table.h"
#include "engine/base/time_units.h"
#include "engine/io/fiber.h"
#include "tools/access/destroys.h"
#include "tools/console/console.h"
#include "tools/console/series.h"
#include "tools/console/survey.h"
#include "tools/console/token.h"
#include "tools/schema/client/decoder.h"
#include "proto/message_json.h"
#include "engine/base/text.h"

// Bytes of a request's arena while it holds a schema or a registry's responses: parsed JSON can be 100 times as large as its text.
enum { CONSOLE_ARENA_MAX = 32 << 20 };
enum { CONSOLE_STACK = 256 << 10, CONSOLE_SESSIONS = 32, CONSOLE_USER_MAX = 256, CONSOLE_HEADERS_MAX = 100 };
enum { CONSOLE_HISTORIES = 16 };
#define CONSOLE_HAS_MEMBERS                                                                                  \
    "The group has active members. Stop them first, or they would overwrite the new offsets."
#define CONSOLE_NEEDS_DESCRIBE "This page requires the Describe permission on the cluster."

struct group_past {
    UT_hash_handle hh;
    struct series lag[SPANS];
    uint64_t seen; // by the survey of that time
    char id[];
};

// What one principal knows of the cluster. Nothing passes from one view to another.
struct console_view {
    struct list_node node;
    struct console *k;
    struct client *client;
    struct client *to_controller; // see view_controller_client
    struct prober *prober;
    struct link_security *login; // of a user who signed in; NULL: the console's own
    uint32_t refs;
    struct survey *survey; // the last one, valid until the fiber waits; NULL: none yet
    char error[768];       // why the last try failed, or ""
    bool surveying;
    uint64_t began, took; // ns, of the last try that ended
    uint64_t changed;     // when the console last changed the cluster
    struct series totals[SPANS];
    struct group_past *groups;
    struct sbuf mirrors;  // the members of the last response of /api/mirrors
    uint64_t mirrors_due; // when they are read again
};

struct console_session {
    char id[CONSOLE_SECRET]; // "": the place is free
    char user[CONSOLE_USER_MAX];
    uint64_t until;
    const char *mechanism;      // that its password was checked with; NULL: it has none
    uint64_t checked, accepted; // when that was last tried, and when it last succeeded
    struct console_view *view;
};

struct console {
    struct reactor *r;
    struct console_config cfg;
    enum console_right anonymous;
    char token[CONSOLE_SECRET];
    struct console_links links;
    struct console_session sessions[CONSOLE_SESSIONS];
    struct list_node views;
    // of visitors and of who has the token; NULL: the cluster wants everybody to log in
    struct console_view *own;
    struct inside *inside;
    struct inside *others[CONSOLE_HISTORIES]; // of brokers that a page has asked for
    struct decoder *decoder;
    struct fiber_mutex reading, logging_in, mirroring;
    uint32_t logins; // that hold or wait for it
    // server.c
    struct httpd *server;
    bool stopping;
    uint32_t working; // requests whose handler is running
    struct timer tick;
    struct fiber_wait running;
};

// A request and its answer.
struct exchange {
    struct console *k;
    struct httpd_head head;
    const char *peer;
    enum console_right right;
    char user[CONSOLE_USER_MAX];
    struct console_view *view; // held; NULL without any right
    struct arena arena;
    const char *login; // of x_registry_login
    const struct json *in;
    int status;
    const char *type, *tag, *allow;
    struct sbuf out;
};

// A file of web/; tools/codegen/embed.py makes the table, which a NULL path ends.
struct web_file {
    const char *path, *type, *tag;
    const unsigned char *bytes;
    size_t n;
};
extern const struct web_file web_files[];

// server.c: a fiber that console_close waits for. It ends with fiber_wait_done(&k->running).
bool console_spawn(struct console *k, fiber_fn fn, void *arg);

// routes.c
struct route {
    const char *path;
    enum console_right needs;
    void (*serve)(struct exchange *x);
    enum destroys destroys;
    bool large; // its body may hold a schema
};
// From the head alone. NULL: it is answered.
const struct route *route_find(struct exchange *x);
void route_serve(struct exchange *x, const struct route *to, const char *body);
// Answers with {"error":TEXT}.
__attribute__((format(printf, 3, 4))) void x_refuse(struct exchange *x, int status, const char *fmt, ...);
void x_refuse_with(struct exchange *x, int status, const char *text); // of any length
void x_lost_change(struct exchange *x);                               // as x_lost, after a change was sent
void x_lost(struct exchange *x);                                      // with what the client says
bool x_may(struct exchange *x, enum console_right need);              // false: refused
void x_changed(struct exchange *x, const char *what);                 // the cluster was asked to change
// False: refused. No setting lets an anonymous visitor change ACLs or users.
bool x_is_signed_in(struct exchange *x);
// False: refused, because the request came over plain HTTP from another machine.
bool x_may_carry_password(struct exchange *x);
// Members of the request. A string is NULL if there is none or it has a NUL in it.
const char *x_text(const struct exchange *x, const char *name);
bool x_flag(const struct exchange *x, const char *name);
struct kp_str x_string(const struct json *object, const char *name);
int64_t x_number(const struct json *object, const char *name, int64_t lo, int64_t hi, int64_t none);
enum series_span x_span(const struct exchange *x);
// These add to json_write.h. Numbers below 0 are not known: null.
void put_text(struct sbuf *out, const char *name, struct kp_str text);
void put_count(struct sbuf *out, const char *name, int64_t v);
void put_real(struct sbuf *out, const char *name, double v);
void put_checkup(struct sbuf *out, const struct checkup *k); // as one object

// access.c
extern const char *const console_rights[];
// Fiber. False: refused.
bool access_identify(struct exchange *x);
void access_expire(struct console *k, uint64_t now);
void serve_session(struct exchange *x);
void serve_login(struct exchange *x);
void serve_logout(struct exchange *x);

// view.c
// Takes `login`, also when it fails.
struct console_view *view_open(struct console *k, struct link_security *login, char *err, size_t cap);
struct console_view *view_hold(struct console_view *v);
void view_release(struct console_view *v); // NULL is none
void view_tick(struct console_view *v);
// Fiber. A survey that is as new as can be had without a long wait. NULL: refused.
const struct survey *view_survey(struct exchange *x);
// The client for requests to the controller, which knows the brokers that v->client knows. Without a quorum a broker holds such
// a request for seconds, and with it all later ones of the connection.
struct client *view_controller_client(struct console_view *v);
void view_print_totals(struct exchange *x);
void view_print_lag(struct exchange *x, struct kp_str group);

// pages.c, call.c, records.c, produce.c, users.c, mirrors.c
// The topic that the request names, if it exists. Valid until the fiber waits. NULL: refused.
const struct client_topic *x_topic(struct exchange *x);
void serve_cluster(struct exchange *x);
void serve_topics(struct exchange *x);
void serve_topic(struct exchange *x);
void serve_groups(struct exchange *x);
void serve_group(struct exchange *x);
void serve_call(struct exchange *x);
void serve_offsets(struct exchange *x);
void serve_records(struct exchange *x);
void serve_produce(struct exchange *x);
void serve_export(struct exchange *x);
void serve_acl(struct exchange *x);
void serve_user(struct exchange *x);
void serve_mirrors(struct exchange *x);

// schemas.c
// The signed-in user's name and password, if the schema registry takes those of the cluster. NULL: the console's own apply.
const char *x_registry_login(struct exchange *x);
void serve_subjects(struct exchange *x);
void serve_subject(struct exchange *x);
void serve_schema(struct exchange *x);
void serve_schema_check(struct exchange *x);
void serve_schema_save(struct exchange *x);

// guard.c. False: refused.
// `rc` is the result of the check. Warnings and losses get status 409, until "accepted" in the request is the response's "accept".
struct vet;
bool x_vetted(struct exchange *x, const struct vet *v, int rc);
// Refuses with status 409 and `text`. A request that has `accept` as its "accepted" has the person's consent.
void x_ask(struct exchange *x, const char *text, const char *accept);
// For a change whose page has asked already: the request must have "confirmed":true.
bool x_confirmed(struct exchange *x);
bool guard_topic(struct exchange *x, struct kp_str topic); // may its records or partitions be changed?
// Fiber. Checks a request of /api/call, and replaces settings such as 30d with plain numbers.
bool guard_request(struct exchange *x, int16_t api, void *req);

// reset.c
struct reset;
void serve_reset(struct exchange *x);
// Whether `rc`, a result of engine/client/reset.h, is 0; otherwise the request is refused.
bool x_placed(struct exchange *x, const struct reset *r, int rc);

// inside.c: a broker's metrics
struct inside *inside_create(void);
void inside_destroy(struct inside *in);
void inside_tick(struct console *k);
void serve_broker(struct exchange *x);

// clients.c
struct broker_activity;
void x_unreported(struct exchange *x, const struct broker_activity *b); // refuses with b->error
void serve_traffic(struct exchange *x);
void serve_headroom(struct exchange *x);
void serve_slow(struct exchange *x);
struct slow_row;
void put_slow(struct sbuf *out, const struct slow_row *row);
void serve_clients(struct exchange *x);

#endif
