#include "engine/io/sys/ports.h"

#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

// The reservation is a socket that is bound, and never listens. SO_REUSEADDR lets a listener bind to the same port (socket(7)).
static int reserve(int family, uint16_t *port)
{
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } address = {.v6 = {.sin6_family = (sa_family_t)family}};
    socklen_t len = family == AF_INET6 ? sizeof(address.v6) : sizeof(address.v4);
    int on = 1, off = 0, fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC, IPPROTO_TCP);
    if (fd < 0)
        return -errno;
    if ((family == AF_INET6 && setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off))) ||
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) || bind(fd, &address.any, len) ||
        getsockname(fd, &address.any, &len)) {
        int rc = -errno;
        close(fd);
        return rc;
    }
    *port = ntohs(family == AF_INET6 ? address.v6.sin6_port : address.v4.sin_port);
    return 0;
}

int sys_reserve_port(uint16_t *port)
{
    // An IPv6 socket covers both families, but a kernel may have no IPv6.
    int rc = reserve(AF_INET6, port);
    return rc == -EAFNOSUPPORT ? reserve(AF_INET, port) : rc;
}
