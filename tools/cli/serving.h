// These functions are shared by the commands that run an HTTP server until they are stopped.
#ifndef SLUICE_TOOLS_CLI_SERVING_H
#define SLUICE_TOOLS_CLI_SERVING_H

#include "net/httpd/server.h"
#include "tools/cli/cli.h"

// Calls `serve` with the certificate of --tls-cert and --tls-key, or with none. Returns the exit status.
int serving_with_tls(struct cli *c, int (*serve)(struct cli *c, struct httpd_tls tls));
// From now on SIGINT and SIGTERM end serving_wait instead of the process.
void serving_catch_signals(void);
// Fiber.
void serving_wait(void);

#endif
