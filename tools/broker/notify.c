#include "tools/broker/notify.h"

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

// Long enough for a node to rejoin a healthy cluster, so that units ordered after it usually find it serving.
enum { WAIT_MS = 5000 };

bool notify_manager(const char *state)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    const char *path = getenv("NOTIFY_SOCKET");
    size_t n = path ? strlen(path) : 0;
    if (n < 2 || n > sizeof(to.sun_path) || (*path != '/' && *path != '@'))
        return false;
    memcpy(to.sun_path, path, n);
    if (*path == '@') // a name that is no file's
        to.sun_path[0] = 0;
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return false;
    ssize_t sent = sendto(fd, state, strlen(state), MSG_NOSIGNAL, (struct sockaddr *)&to,
                          (socklen_t)(offsetof(struct sockaddr_un, sun_path) + n));
    close(fd);
    return sent == (ssize_t)strlen(state);
}

void notify_status(const char *text)
{
    char state[256];
    snprintf(state, sizeof(state), "STATUS=%s", text);
    notify_manager(state);
}

void notify_waiting(const char *text)
{
    static const char *_Atomic shown;
    static _Atomic int64_t since_ms;
    static _Atomic bool released;
    struct timespec t;
    if (!getenv("NOTIFY_SOCKET") || clock_gettime(CLOCK_MONOTONIC, &t))
        return;
    int64_t now_ms = (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000, never = 0;
    atomic_compare_exchange_strong(&since_ms, &never, now_ms);
    if (atomic_exchange(&shown, text) != text)
        notify_status(text);
    if (now_ms - since_ms >= WAIT_MS && !released)
        released = notify_manager("READY=1"); // again next time, if the manager's queue is full
}
