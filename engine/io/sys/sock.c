// This file creates listeners, handles addresses and aborts connections. Listeners have TCP_NODELAY and
// SO_KEEPALIVE, which accepted sockets inherit: no call per connection.

#include "engine/io/sys/sys.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine/base/err.h"
#include "engine/io/sys/buffers.h"
#include "engine/io/sys/names.h"

// ---- addresses ---------------------------------------------------------------------------------------------------

static int gai_errno(int rc)
{
    switch (rc) {
    case EAI_MEMORY:
        return -ENOMEM;
    case EAI_AGAIN:
        return -EAGAIN;
    case EAI_SYSTEM:
        return errno ? -errno : -EIO;
    default:
        return -EADDRNOTAVAIL;
    }
}

// host NULL or "": any address (to listen on) or loopback.
static int addr_resolve(const char *host, uint16_t port, int flags, struct addrinfo **out)
{
    char text[8];
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = flags | AI_NUMERICSERV};
    snprintf(text, sizeof(text), "%u", port);
    int rc = getaddrinfo(host && host[0] ? host : NULL, text, &hints, out);
    return rc == 0 ? 0 : gai_errno(rc);
}

static void opt_on(int fd, int level, int name)
{
    int one = 1;
    (void)setsockopt(fd, level, name, &one, sizeof(one));
}

// ---- socket buffers ----------------------------------------------------------------------------------------------

static int buffer_bytes[SYS_BUFFERS]; // 0: the kernel sizes it
static const int buffer_options[SYS_BUFFERS] = {SO_SNDBUF, SO_RCVBUF};
static int unsent_bytes; // 0: as many as fit

void sys_listener_unsent(int bytes)
{
    unsent_bytes = bytes;
}

int sys_listener_buffer(enum sys_buffer which, int bytes)
{
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, IPPROTO_TCP), got = 0;
    socklen_t len = sizeof(got);
    if (fd < 0)
        return 0;
    if (setsockopt(fd, SOL_SOCKET, buffer_options[which], &bytes, sizeof(bytes)) ||
        getsockopt(fd, SOL_SOCKET, buffer_options[which], &got, &len))
        got = 0;
    close(fd);
    got /= 2; // the kernel doubles it for its bookkeeping
    buffer_bytes[which] = got >= bytes ? bytes : 0;
    return got;
}

// Accepted sockets inherit them, and the window scale is chosen from them in the handshake.
static void set_buffers(int fd)
{
    for (int i = 0; i < SYS_BUFFERS; i++)
        if (buffer_bytes[i])
            (void)setsockopt(fd, SOL_SOCKET, buffer_options[i], &buffer_bytes[i], sizeof(buffer_bytes[i]));
    if (unsent_bytes)
        (void)setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_bytes, sizeof(unsent_bytes));
}

// ---- listen, connect ---------------------------------------------------------------------------------------------

// Reactors listen on one address by SO_REUSEPORT, which lets in every process of the same user, and the kernel spreads the
// connections over all of them. So the first socket of this process binds and listens without it, which fails where anybody
// else does, and takes the option afterwards, for those to come.
struct held_address {
    struct held_address *next;
    int fd;
    uint64_t cookie; // of the socket: the descriptor may be another's by now
    struct sockaddr_storage addr;
};
static struct held_address *held;
static pthread_mutex_t held_lock = PTHREAD_MUTEX_INITIALIZER;

static uint64_t cookie_of(int fd)
{
    uint64_t cookie = 0;
    socklen_t len = sizeof(cookie);
    return getsockopt(fd, SOL_SOCKET, SO_COOKIE, &cookie, &len) == 0 ? cookie : 0;
}

static bool held_here(const struct addrinfo *a)
{
    struct held_address **at = &held, *h;
    bool found = false;
    while ((h = *at)) {
        if (cookie_of(h->fd) != h->cookie) { // closed meanwhile
            *at = h->next;
            free(h);
            continue;
        }
        found |= !memcmp(&h->addr, a->ai_addr, a->ai_addrlen);
        at = &h->next;
    }
    return found;
}

static void hold_address(int fd)
{
    struct held_address *h = calloc(1, sizeof(*h));
    socklen_t len = sizeof(h->addr);
    if (!h) // then the others of this process cannot listen there, and say so
        return;
    h->fd = fd;
    h->cookie = cookie_of(fd);
    (void)getsockname(fd, (struct sockaddr *)&h->addr, &len);
    h->next = held;
    held = h;
}

static int bind_and_listen(int fd, const struct addrinfo *a, uint32_t backlog)
{
    pthread_mutex_lock(&held_lock);
    bool shared = held_here(a);
    if (shared)
        opt_on(fd, SOL_SOCKET, SO_REUSEPORT);
    int rc = bind(fd, a->ai_addr, a->ai_addrlen) || listen(fd, (int)SL_MIN(backlog, (uint32_t)INT32_MAX))
                 ? -errno
                 : 0;
    if (!rc && !shared)
        opt_on(fd, SOL_SOCKET, SO_REUSEPORT);
    if (!rc)
        hold_address(fd);
    pthread_mutex_unlock(&held_lock);
    return rc;
}

static int listen_on(const struct addrinfo *a, bool any, uint32_t backlog)
{
    int fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, IPPROTO_TCP);
    if (fd < 0)
        return -errno;
    int v6only = !any;
    opt_on(fd, SOL_SOCKET, SO_REUSEADDR);
    opt_on(fd, SOL_SOCKET, SO_KEEPALIVE); // a peer that is gone without a word
    opt_on(fd, IPPROTO_TCP, TCP_NODELAY);
    set_buffers(fd);
    // One socket for "any" takes both families.
    if (a->ai_family == AF_INET6)
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &v6only, sizeof(v6only));
    int rc = bind_and_listen(fd, a, backlog);
    if (rc)
        close(fd);
    return rc ? rc : fd;
}

io_sock sys_listen(struct io *io, const char *host, uint16_t port, uint32_t backlog)
{
    struct addrinfo *list;
    bool any = !host || !host[0];
    int rc = addr_resolve(host, port, AI_PASSIVE, &list);
    if (rc < 0)
        return rc;
    rc = -EADDRNOTAVAIL;
    // IPv6 first for "any": it takes IPv4 too; where IPv6 is off, IPv4 alone. An address that is taken is no reason to listen on
    // another: half of the clients would find somebody else.
    for (const struct addrinfo *a = list; a && rc < 0 && any; a = a->ai_next) {
        if (a->ai_family == AF_INET6)
            rc = listen_on(a, true, backlog);
    }
    for (const struct addrinfo *a = list; a && rc < 0 && rc != -EADDRINUSE; a = a->ai_next)
        if (!any || a->ai_family == AF_INET)
            rc = listen_on(a, false, backlog);
    freeaddrinfo(list);
    return rc;
}

// A name is resolved at once, which blocks, unless the program has asked for names.h.
int sys_connect_socket(const char *host, uint16_t port, int type, struct sockaddr_storage *to,
                       uint32_t *to_len)
{
    struct addrinfo *list;
    char address[SYS_ADDRESS_MAX] = "";
    int rc = sys_name_cached(host, address);
    if (rc >= 0)
        rc = addr_resolve(rc ? address : host, port, 0, &list);
    if (rc < 0)
        return rc;
    int fd = socket(list->ai_family, SOCK_STREAM | SOCK_CLOEXEC | type, IPPROTO_TCP);
    rc = fd < 0 ? -errno : fd;
    if (fd >= 0)
        opt_on(fd, IPPROTO_TCP, TCP_NODELAY);
    memcpy(to, list->ai_addr, list->ai_addrlen);
    *to_len = list->ai_addrlen;
    freeaddrinfo(list);
    return rc;
}

// ---- the rest ----------------------------------------------------------------------------------------------------

// TCP_USER_TIMEOUT limits both retransmissions and probes. These begin early enough that some may be lost.
void sys_keep_alive(struct io *io, io_sock s, uint32_t timeout_ms)
{
    int seconds = (int)SL_MIN(timeout_ms / 5000 + 1, 60u);
    (void)setsockopt(s, IPPROTO_TCP, TCP_KEEPIDLE, &seconds, sizeof(seconds));
    (void)setsockopt(s, IPPROTO_TCP, TCP_KEEPINTVL, &seconds, sizeof(seconds));
    (void)setsockopt(s, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof(timeout_ms));
    opt_on(s, SOL_SOCKET, SO_KEEPALIVE);
}

void sys_shutdown(struct io *io, io_sock s)
{
    (void)shutdown(s, SHUT_RDWR); // ENOTCONN: the peer was faster
}

// Connecting a stream socket to no address disconnects it: its queues are freed, its peer is reset (tcp(7), connect(2)).
void sys_abort(struct io *io, io_sock s)
{
    struct sockaddr none = {.sa_family = AF_UNSPEC};
    // Not SHUT_RDWR: the peer would take its FIN for an orderly end, and never see the reset.
    (void)shutdown(s, SHUT_RD); // receives that wait on it end with what they have
    if (connect(s, &none, sizeof(none)))
        (void)shutdown(s, SHUT_RDWR);
}

int sys_sock_name(struct io *io, io_sock s, bool peer, char *host, size_t cap, uint16_t *port)
{
    struct sockaddr_storage ss;
    socklen_t len = sizeof(ss);
    int rc =
        peer ? getpeername(s, (struct sockaddr *)&ss, &len) : getsockname(s, (struct sockaddr *)&ss, &len);
    if (rc < 0)
        return -errno;
    if (ss.ss_family == AF_INET) {
        const struct sockaddr_in *a = (const struct sockaddr_in *)&ss;
        *port = ntohs(a->sin_port);
        return inet_ntop(AF_INET, &a->sin_addr, host, (socklen_t)cap) ? 0 : -errno;
    }
    if (ss.ss_family != AF_INET6)
        return -EAFNOSUPPORT;
    const struct sockaddr_in6 *a = (const struct sockaddr_in6 *)&ss;
    *port = ntohs(a->sin6_port);
    // A client that came over IPv4 to a socket for both is shown as it knows itself.
    if (IN6_IS_ADDR_V4MAPPED(&a->sin6_addr))
        return inet_ntop(AF_INET, &a->sin6_addr.s6_addr[12], host, (socklen_t)cap) ? 0 : -errno;
    return inet_ntop(AF_INET6, &a->sin6_addr, host, (socklen_t)cap) ? 0 : -errno;
}
