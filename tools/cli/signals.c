#include "tools/cli/signals.h"

#include <signal.h>
#include <unistd.h>

static void on_signal(int sig)
{
    _exit(128 + sig);
}

void signal_ends_init(int sig)
{
    if (getpid() == 1)
        (void)signal(sig, on_signal);
}
