#include "tools/zookeeper/session.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

#include "engine/base/sbuf.h"
#include "engine/io/sys/sys.h"

enum { MULTI_MAX = 8 };

uint64_t zk_now_ms(void)
{
    return sys_now_ns(NULL) / 1000000;
}

static const char *rooted(const struct zk_session *s, const char *path, char out[ZK_PATH_MAX])
{
    const char *root = strchrnul(s->connect, '/');
    size_t n = strlen(root);
    if (snprintf(out, ZK_PATH_MAX, "%.*s%s", (int)(n - (n && root[n - 1] == '/')), root, path) >= ZK_PATH_MAX)
        out[0] = 0; // the library refuses it
    return out;
}

// ---- the connection -------------------------------------------------------------------------------------------------------
static void on_event(zhandle_t *handle, int type, int state, const char *path, void *arg)
{
    struct zk_session *s = arg;
    s->changed = true;
    s->lost |= type == ZOO_SESSION_EVENT && state != ZOO_CONNECTED_STATE;
}

static void no_log(const char *message)
{
    (void)message;
}

void zk_disconnect(struct zk_session *s)
{
    if (s->handle)
        (void)zookeeper_close(s->handle); // ends the calls that are pending
    s->handle = NULL;
    s->pending = 0;
}

void zk_idle(struct zk_session *s, int ms)
{
    struct pollfd fds[2] = {{.fd = s->bell, .events = POLLIN}, {.fd = -1}};
    struct timeval due = {.tv_sec = 3600};
    int interest = 0;
    eventfd_t rung;
    if (s->handle && zookeeper_interest(s->handle, &fds[1].fd, &interest, &due) != ZOK) {
        zk_disconnect(s);
        return;
    }
    fds[1].events =
        (short)((interest & ZOOKEEPER_READ ? POLLIN : 0) | (interest & ZOOKEEPER_WRITE ? POLLOUT : 0));
    (void)poll(fds, 2, (int)SL_MIN((long)ms, due.tv_sec * 1000 + due.tv_usec / 1000 + 1));
    if (fds[0].revents)
        (void)eventfd_read(s->bell, &rung);
    if (!s->handle)
        return;
    int rc = zookeeper_process(s->handle, (fds[1].revents & ~POLLOUT ? ZOOKEEPER_READ : 0) |
                                              (fds[1].revents & ~POLLIN ? ZOOKEEPER_WRITE : 0));
    // While it connects, the library goes on to a name's next address.
    if (s->lost || (rc != ZOK && rc != ZNOTHING && zoo_client_id(s->handle)->client_id))
        zk_disconnect(s);
}

// The library gives up on a list in which one name does not resolve, so it gets one server at a time.
static bool connect_one(struct zk_session *s, const char *server, uint64_t deadline)
{
    char address[300];
    const char *colon = strrchr(server, ':');
    const char *port = colon && !strchr(colon, ']') ? colon : server + strlen(server);
    int n = (int)(port - server), bracket = n > 2 && *server == '[' && port[-1] == ']';
    // Java's client wants an IPv6 address in brackets, and this one without.
    snprintf(address, sizeof(address), "%.*s%.8s", SL_MIN(n - 2 * bracket, 280), server + bracket,
             *port ? port : ":2181");
    s->lost = false;
    s->handle = zookeeper_init2(address, on_event, s->timeout_ms, NULL, s, ZOO_NO_LOG_CLIENTENV, no_log);
    if (s->handle)
        (void)zoo_set_servers_resolution_delay(s->handle, -1);
    // A refused connection takes one turn, and the library would try for ever.
    for (int failures = 0; s->handle && !s->quit && failures < 3 && zk_now_ms() < deadline;) {
        zk_idle(s, 10);
        int state = s->handle ? zoo_state(s->handle) : 0;
        if (state == ZOO_CONNECTED_STATE)
            return true;
        failures += state != ZOO_CONNECTING_STATE && state != ZOO_ASSOCIATING_STATE;
    }
    zk_disconnect(s);
    return false;
}

bool zk_connect(struct zk_session *s, int wait_ms)
{
    char *list = strndup(s->connect, strcspn(s->connect, "/")), *rest;
    int servers = 1;
    if (!list)
        return false;
    zoo_set_debug_level((ZooLogLevel)0);
    for (const char *p = list; *p; p++)
        servers += *p == ',';
    for (char *one = strtok_r(list, ", ", &rest); one; one = strtok_r(NULL, ", ", &rest))
        if (connect_one(s, one, zk_now_ms() + (uint64_t)(wait_ms / servers)))
            break;
    free(list);
    return s->handle != NULL;
}

// ---- calls ----------------------------------------------------------------------------------------------------------------
struct reply {
    struct zk_session *s;
    int rc;
    void *out;
};

// `rc`: of the library's call that began it.
static void expect(struct reply *r, int rc)
{
    r->rc = rc ? rc : ZCONNECTIONLOSS;
    r->s->pending += !rc;
}

static void await_all(struct zk_session *s)
{
    while (s->pending && !s->quit)
        zk_idle(s, 1000);
    if (s->pending)
        zk_disconnect(s);
}

static int await(struct reply *r, int rc)
{
    expect(r, rc);
    await_all(r->s);
    return r->rc;
}

static void on_done(int rc, const void *arg)
{
    struct reply *r = (struct reply *)arg;
    r->rc = rc;
    r->s->pending--;
}

static void on_stat(int rc, const struct Stat *st, const void *arg)
{
    on_done(rc, arg);
}

static void on_created(int rc, const char *name, const void *arg)
{
    on_done(rc, arg);
}

static void on_data(int rc, const char *data, int n, const struct Stat *st, const void *arg)
{
    const struct reply *r = arg;
    size_t len = (size_t)SL_MAX(n, 0);
    const char *copy = rc ? NULL : arena_strndup(&r->s->arena, len ? data : "", len);
    if (copy)
        *(struct zk_node *)r->out = (struct zk_node){
            true,     st->ephemeralOwner == zoo_client_id(r->s->handle)->client_id, copy, len, st->version,
            st->czxid};
    on_done(rc || copy ? rc : ZSYSTEMERROR, arg);
}

int zk_get(struct zk_session *s, const char *path, struct zk_node *out)
{
    char full[ZK_PATH_MAX];
    struct reply r = {.s = s, .out = out};
    *out = (struct zk_node){.data = "", .version = -1};
    while (s->handle) {
        int rc = await(&r, zoo_aget(s->handle, rooted(s, path, full), 1, on_data, &r));
        if (rc != ZNONODE)
            return rc;
        // Only this call watches a node that is missing.
        rc = s->handle ? await(&r, zoo_aexists(s->handle, full, 1, on_stat, &r)) : ZCONNECTIONLOSS;
        if (rc)
            return rc == ZNONODE ? ZOK : rc;
    }
    return ZCONNECTIONLOSS;
}

static void on_names(int rc, const struct String_vector *names, const void *arg)
{
    const struct reply *r = arg;
    struct String_vector *out = r->out;
    if (!rc && !(out->data = arena_array(&r->s->arena, (size_t)names->count, sizeof(char *))))
        rc = ZSYSTEMERROR;
    for (int32_t i = 0; !rc && i < names->count; i++)
        if (!(out->data[i] = arena_strndup(&r->s->arena, names->data[i], strlen(names->data[i]))))
            rc = ZSYSTEMERROR;
    out->count = rc ? 0 : names->count;
    on_done(rc == ZNONODE ? ZOK : rc, arg);
}

int zk_list(struct zk_session *s, const char *path, struct String_vector *out)
{
    char full[ZK_PATH_MAX];
    struct reply r = {.s = s, .out = out};
    *out = (struct String_vector){0};
    return s->handle ? await(&r, zoo_aget_children(s->handle, rooted(s, path, full), 1, on_names, &r))
                     : ZCONNECTIONLOSS;
}

int zk_multi(struct zk_session *s, const struct zk_op *ops, uint32_t n)
{
    char paths[MULTI_MAX][ZK_PATH_MAX], made[ZK_PATH_MAX];
    zoo_op_t list[MULTI_MAX];
    zoo_op_result_t results[MULTI_MAX];
    struct reply r = {.s = s};
    SL_ASSERT(n <= MULTI_MAX);
    for (uint32_t i = 0; i < n; i++) {
        const struct zk_op *op = &ops[i];
        rooted(s, op->path, paths[i]);
        if (op->kind == ZK_DELETE)
            zoo_delete_op_init(&list[i], paths[i], op->version);
        else if (op->kind == ZK_SET)
            zoo_set_op_init(&list[i], paths[i], op->data, (int)strlen(op->data), op->version, NULL);
        else
            zoo_create_op_init(&list[i], paths[i], op->data, (int)strlen(op->data), &ZOO_OPEN_ACL_UNSAFE,
                               op->kind == ZK_EPHEMERAL ? ZOO_EPHEMERAL : 0, made, sizeof(made));
    }
    return s->handle ? await(&r, zoo_amulti(s->handle, (int)n, list, results, on_done, &r)) : ZCONNECTIONLOSS;
}

static int begin_create(struct reply *r, const char *full, const char *data)
{
    zhandle_t *h = r->s->handle;
    return h ? zoo_acreate(h, full, data, (int)strlen(data), &ZOO_OPEN_ACL_UNSAFE, 0, on_created, r)
             : ZCONNECTIONLOSS;
}

int zk_put(struct zk_session *s, const struct zk_op *ops, uint32_t n)
{
    char full[ZK_PATH_MAX];
    struct reply replies[ZK_OPS_MAX];
    SL_ASSERT(n <= ZK_OPS_MAX);
    for (uint32_t i = 0; i < n; i++) {
        replies[i] = (struct reply){.s = s};
        expect(&replies[i], begin_create(&replies[i], rooted(s, ops[i].path, full), ops[i].data));
    }
    await_all(s);
    for (uint32_t i = 0; i < n && s->handle; i++) {
        if (replies[i].rc != ZNODEEXISTS)
            continue;
        replies[i].rc = ZOK;
        if (ops[i].kind == ZK_SET)
            expect(&replies[i], zoo_aset(s->handle, rooted(s, ops[i].path, full), ops[i].data,
                                         (int)strlen(ops[i].data), -1, on_stat, &replies[i]));
    }
    await_all(s);
    for (uint32_t i = 0; i < n; i++)
        if (replies[i].rc)
            return replies[i].rc;
    return ZOK;
}

int zk_make_chroot(struct zk_session *s)
{
    char full[ZK_PATH_MAX];
    struct reply r = {.s = s};
    rooted(s, "/", full);
    for (char *slash = full; *full && (slash = strchr(slash + 1, '/')); *slash = '/') {
        *slash = 0;
        int rc = await(&r, begin_create(&r, full, ""));
        if (rc && rc != ZNODEEXISTS && rc != ZNOAUTH) // somebody else may own the levels above
            return rc;
    }
    return ZOK;
}

// Appends the paths of a tree, each with its NUL, parents first.
static int list_tree(struct zk_session *s, const char *root, struct sbuf *paths)
{
    char parent[ZK_PATH_MAX];
    struct String_vector names;
    int rc = ZOK;
    sbuf_printf(paths, "%s%c", root, 0);
    for (size_t at = 0; !rc && at < paths->len; at += strlen(paths->data + at) + 1) {
        snprintf(parent, sizeof(parent), "%s", paths->data + at);
        rc = zk_list(s, parent, &names);
        for (int32_t i = 0; i < names.count; i++)
            sbuf_printf(paths, "%s/%s%c", parent, names.data[i], 0);
    }
    return paths->failed ? ZSYSTEMERROR : rc;
}

int zk_remove(struct zk_session *s, const char *path)
{
    char full[ZK_PATH_MAX];
    struct sbuf paths = {0};
    struct reply r = {.s = s};
    int rc = list_tree(s, path, &paths);
    for (size_t at = paths.len; !rc && s->handle && at--;)
        if (!at || !paths.data[at - 1])
            expect(&r, zoo_adelete(s->handle, rooted(s, paths.data + at, full), -1, on_done, &r));
    await_all(s); // the last answer is the root's
    sbuf_free(&paths);
    return rc ? rc : r.rc == ZNONODE ? ZOK : r.rc;
}
