// This header has the commands for SCRAM users, and what kafka-configs and `sluice format` share with them.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_USER_H
#define SLUICE_TOOLS_CLI_COMMANDS_USER_H

#include "proto/gen/describe_user_scram_credentials_response.h"
#include "tools/access/credential.h"
#include "tools/cli/cli.h"

// [iterations=N,]password=PASSWORD, as kafka-configs takes it. False: it is not that.
bool user_read_config(const char *text, struct user_credential *u);
const char *user_mechanism_name(int8_t mechanism); // of any number that a broker sends

// Kafka's error with its message; -1: told.
int user_alter(struct cli *c, const struct user_credential *u, struct kp_str *message);
// Deletes the user's passwords, and reports that. 1; 0: there were none; -1: a failure, which was reported.
int user_remove(struct cli *c, const char *name);
// `name` NULL: all. False: told.
bool user_describe(struct cli *c, const char *name, struct kp_describe_user_scram_credentials_response *out);

extern const struct cli_option user_set_options[], user_declare_options[];
int user_list(struct cli *c);
int user_set(struct cli *c);
int user_delete(struct cli *c);
int user_declare(struct cli *c);

#endif
