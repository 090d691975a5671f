// The commands `sluice schema` and `sluice registry copy | export | import` work with any registry that has Confluent's REST API.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_SCHEMA_H
#define SLUICE_TOOLS_CLI_COMMANDS_SCHEMA_H

#include "tools/cli/registry_link.h"

// Runs `work` with the command's registry, and returns the exit status.
int schema_with_registry(struct cli *c, int (*work)(struct registry_link *l));
// Appends a value as JSON on one line.
void schema_put_json(struct sbuf *out, const struct json *value);
// The body of a PUT that stores a configuration as a registry has reported it, with sorted members. NULL: it has no settings, or is NULL.
const char *schema_config_request(const struct json *config, bool with_level, struct arena *a);

// schema.c
extern const struct cli_option schema_registry_options[], schema_list_options[], schema_show_options[],
    schema_delete_options[];
int schema_list(struct cli *c);
int schema_show(struct cli *c);
int schema_delete(struct cli *c);
extern const struct cli_option schema_compatibility_options[], schema_mode_options[], schema_alias_options[];
int schema_compatibility(struct cli *c);
int schema_mode(struct cli *c);
int schema_alias(struct cli *c);

// schema_add.c
extern const struct cli_option schema_add_options[];
int schema_add(struct cli *c);
int schema_check(struct cli *c);

// registry_copy.c
extern const struct cli_option registry_import_options[], registry_copy_options[];
int registry_copy_command(struct cli *c);
int registry_export_command(struct cli *c);
int registry_import_command(struct cli *c);

#endif
