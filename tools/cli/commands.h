// These functions implement the table of commands, with those of topic.h and group.h. Each runs on the
// command's fiber and returns the exit status.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_H
#define SLUICE_TOOLS_CLI_COMMANDS_H

#include <stdbool.h>

struct cli;

int config_get_command(struct cli *c);
int config_set_command(struct cli *c);
int config_diff_command(struct cli *c);
int status_show(struct cli *c);
int cluster_nodes(struct cli *c);
int health_may_stop(struct cli *c);
int clock_show(struct cli *c);
int clock_accept(struct cli *c);
int spread_run(struct cli *c);
int broker_decommission(struct cli *c);
int broker_recommission(struct cli *c);
int broker_demote(struct cli *c);
int broker_promote(struct cli *c);
int drain_run(struct cli *c);
int status_ready(struct cli *c);
// Waits without a limit until the broker that runs with --from-env on this host listens, and makes c->client: for its PLAINTEXT listener,
// or for the profile if that has TLS or SASL. False: reported, or the node is only a controller.
bool status_await_beside(struct cli *c);
int top_show(struct cli *c);
int slow_show(struct cli *c);
int bundle_write(struct cli *c);
int doctor(struct cli *c);
int console_serve_command(struct cli *c);
int console_link_command(struct cli *c);
int api_call(struct cli *c);
int produce(struct cli *c);
int consume(struct cli *c);
int copy(struct cli *c);
int completion(struct cli *c);

// What may stand in the place of the last of these words of a command line, for the scripts of `completion`.
int complete_words(struct cli *c, int argc, char **argv);

#endif
