// Process 1 of a container gets only the signals that it handles (pid_namespaces(7)), so there Ctrl-C has no default action.
#ifndef SLUICE_TOOLS_CLI_SIGNALS_H
#define SLUICE_TOOLS_CLI_SIGNALS_H

// In process 1, makes `sig` exit with status 128 + sig; elsewhere does nothing. May be called from a signal handler.
void signal_ends_init(int sig);

#endif
