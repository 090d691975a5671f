#include "tools/sluiced/signals.h"

#include <errno.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>

static _Atomic bool started, received;
static struct reactor_group *_Atomic group;
static _Atomic int handlers; // that are running, on any thread

// The log's queue has a lock, and its reader may have stalled.
static void end_now(void)
{
    static const char text[] = "sluiced: stopped by a signal during startup\n";
    struct pollfd log = {.fd = STDERR_FILENO, .events = POLLOUT};
    if (poll(&log, 1, 0) == 1)
        (void)!write(STDERR_FILENO, text, sizeof(text) - 1);
    _exit(0);
}

static void on_signal(int sig)
{
    (void)sig;
    int saved = errno;
    if (!started)
        end_now();
    received = true;
    handlers++;
    struct reactor_group *g = group;
    if (g)
        reactor_group_stop(g);
    handlers--;
    errno = saved;
}

static void mask(int how)
{
    sigset_t both;
    sigemptyset(&both);
    sigaddset(&both, SIGTERM);
    sigaddset(&both, SIGINT);
    pthread_sigmask(how, &both, NULL);
}

void signals_begin(void)
{
    const struct sigaction stop = {.sa_handler = on_signal, .sa_flags = SA_RESTART};
    sigaction(SIGTERM, &stop, NULL);
    sigaction(SIGINT, &stop, NULL);
    (void)signal(SIGPIPE, SIG_IGN);
    (void)signal(SIGHUP, SIG_IGN);
    mask(SIG_UNBLOCK);
}

void signals_stop_group(struct reactor_group *g)
{
    group = g;
    started = true;
}

void signals_hold(void)
{
    mask(SIG_BLOCK);
    group = NULL;
    while (handlers)
        sched_yield();
}

bool signals_received(void)
{
    return received;
}
