// The protocol, big endian, a length of 4 bytes before each message:
//   connect    version 0 (4), last zxid (8), timeout ms (4), session (8), password (length 4, 16 bytes), read-only (1)
//   request    xid (4), type (4), path (length 4, text), watch (1)
//   answer     xid (4), zxid (8), error (4), then the data (length 4, -1 for none) or the names (count 4, each length 4, text)
#include "tools/zookeeper/import/wire.h"

#include "engine/base/bytes.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

enum { GET_DATA = 4, GET_CHILDREN = 8, CLOSE = -11 };
enum { NO_NODE = -101, NO_AUTH = -102 };
enum { ANSWER_HEAD = 16, LIMIT_S = 5, SESSION_MS = 10000, MOST = 64 << 20 };

struct zk {
    int sock;
    int32_t xid;
    char root[256];
};

// ---- answers ------------------------------------------------------------------------------------------------------------
static int read_head(const uint8_t *p, size_t n, int32_t xid)
{
    if (n < ANSWER_HEAD || (int32_t)be32_load(p) != xid)
        return -EBADMSG;
    int32_t error = (int32_t)be32_load(p + 12);
    return error == NO_NODE ? -ENOENT : error == NO_AUTH ? -EACCES : error ? -EBADMSG : 0;
}

// A length and so many bytes at *at, which moves behind them. A length of -1 is an empty text.
static int read_text(const uint8_t *p, size_t n, size_t *at, struct arena *a, const char **out, size_t *len)
{
    if (n - *at < 4)
        return -EBADMSG;
    int32_t size = (int32_t)be32_load(p + *at);
    *at += 4;
    if (size < -1 || (size > 0 && (size_t)size > n - *at))
        return -EBADMSG;
    *len = size > 0 ? (size_t)size : 0;
    *out = arena_strndup(a, (const char *)p + *at, *len);
    *at += *len;
    return *out ? 0 : -ENOMEM;
}

int zk_read_data(const uint8_t *p, size_t n, int32_t xid, struct arena *a, const char **data, size_t *data_n)
{
    size_t at = ANSWER_HEAD;
    int rc = read_head(p, n, xid);
    return rc ? rc : read_text(p, n, &at, a, data, data_n);
}

int zk_read_children(const uint8_t *p, size_t n, int32_t xid, struct arena *a, struct zk_names *out)
{
    size_t at = ANSWER_HEAD, len;
    int rc = read_head(p, n, xid);
    *out = (struct zk_names){0};
    if (rc)
        return rc;
    int32_t count = n - at < 4 ? -2 : (int32_t)be32_load(p + at);
    at += 4;
    if (count < -1 || (count > 0 && (size_t)count > (n - at) / 4))
        return -EBADMSG;
    out->v = arena_array(a, (size_t)(count > 0 ? count : 0) + 1, sizeof(*out->v));
    for (int32_t i = 0; i < count && out->v && !rc; i++)
        rc = read_text(p, n, &at, a, &out->v[out->n++], &len);
    return out->v ? rc : -ENOMEM;
}

// ---- the connection -------------------------------------------------------------------------------------------------------
static int put(const struct zk *z, const uint8_t *p, size_t n)
{
    for (ssize_t k; n > 0; p += k, n -= (size_t)k)
        if ((k = send(z->sock, p, n, MSG_NOSIGNAL)) <= 0)
            return -EIO;
    return 0;
}

static int get(const struct zk *z, uint8_t *p, size_t n)
{
    for (ssize_t k; n > 0; p += k, n -= (size_t)k)
        if ((k = recv(z->sock, p, n, 0)) <= 0)
            return -EIO;
    return 0;
}

// A whole message, malloc'd.
static int get_message(const struct zk *z, uint8_t **out, size_t *n)
{
    uint8_t length[4];
    *out = NULL;
    if (get(z, length, sizeof(length)))
        return -EIO;
    *n = be32_load(length);
    if (*n > MOST)
        return -EBADMSG;
    *out = malloc(*n + 1);
    return *out ? get(z, *out, *n) : -ENOMEM;
}

static int begin_session(const struct zk *z)
{
    uint8_t m[4 + 45] = {0}, *answer;
    size_t n;
    be32_store(m, sizeof(m) - 4);
    be32_store(m + 16, SESSION_MS);
    be32_store(m + 28, 16); // an empty password
    int rc = put(z, m, sizeof(m));
    rc = rc ? rc : get_message(z, &answer, &n);
    if (!rc)
        free(answer);
    return rc;
}

static int ask(struct zk *z, int32_t type, const char *path, uint8_t **answer, size_t *n)
{
    char whole[1024];
    uint8_t m[sizeof(whole) + 20];
    int len = snprintf(whole, sizeof(whole), "%s%s", z->root, path);
    if (len < 0 || (size_t)len >= sizeof(whole))
        return -ENAMETOOLONG;
    be32_store(m, (uint32_t)len + 13);
    be32_store(m + 4, (uint32_t)++z->xid);
    be32_store(m + 8, (uint32_t)type);
    be32_store(m + 12, (uint32_t)len);
    memcpy(m + 16, whole, (size_t)len);
    m[16 + len] = 0;
    int rc = put(z, m, (size_t)len + 17);
    return rc ? rc : get_message(z, answer, n);
}

int zk_data(struct zk *z, const char *path, struct arena *a, const char **data, size_t *n)
{
    uint8_t *answer = NULL;
    size_t size = 0;
    int rc = ask(z, GET_DATA, path, &answer, &size);
    rc = rc ? rc : zk_read_data(answer, size, z->xid, a, data, n);
    free(answer);
    return rc;
}

int zk_children(struct zk *z, const char *path, struct arena *a, struct zk_names *out)
{
    uint8_t *answer = NULL;
    size_t size = 0;
    int rc = ask(z, GET_CHILDREN, path, &answer, &size);
    rc = rc ? rc : zk_read_children(answer, size, z->xid, a, out);
    free(answer);
    return rc;
}

static int dial(const char *host, const char *port)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found;
    const struct timeval limit = {.tv_sec = LIMIT_S};
    int sock = -1;
    if (getaddrinfo(host, port, &hints, &found))
        return -1;
    for (const struct addrinfo *i = found; i && sock < 0; i = i->ai_next) {
        sock = socket(i->ai_family, i->ai_socktype | SOCK_CLOEXEC, i->ai_protocol);
        if (sock < 0)
            continue;
        setsockopt(sock, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
        setsockopt(sock, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)); // of connect, too
        if (connect(sock, i->ai_addr, i->ai_addrlen)) {
            close(sock);
            sock = -1;
        }
    }
    freeaddrinfo(found);
    return sock;
}

// One of the list; true once its session has begun.
static bool try_server(struct zk *z, char *server)
{
    char *colon = strrchr(server, ':');
    char *host = server[0] == '[' ? server + 1 : server;
    if (colon && (server[0] != '[' || colon[-1] == ']')) {
        *colon = '\0';
        if (server[0] == '[')
            colon[-1] = '\0';
    }
    z->sock = dial(host, colon ? colon + 1 : "2181");
    if (z->sock >= 0 && begin_session(z) == 0)
        return true;
    if (z->sock >= 0)
        close(z->sock);
    return false;
}

struct zk *zk_open(const char *servers, char *err, size_t cap)
{
    struct zk *z = calloc(1, sizeof(*z));
    char *list = strdup(servers), *rest = list, *server;
    char *root = list ? strchr(list, '/') : NULL;
    bool open = false;
    if (z && root && strlen(root) > 1)
        snprintf(z->root, sizeof(z->root), "%s", root);
    if (root)
        *root = '\0';
    while (z && !open && (server = strsep(&rest, ",")))
        open = *server && try_server(z, server);
    free(list);
    if (open)
        return z;
    snprintf(err, cap, "ZooKeeper does not answer at %s", servers);
    free(z);
    return NULL;
}

void zk_close(struct zk *z)
{
    uint8_t m[12];
    if (!z)
        return;
    be32_store(m, 8);
    be32_store(m + 4, (uint32_t)++z->xid);
    be32_store(m + 8, (uint32_t)CLOSE);
    (void)put(z, m, sizeof(m));
    close(z->sock);
    free(z);
}
