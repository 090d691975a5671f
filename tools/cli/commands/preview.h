// Commands that change settings say through these functions what the change will destroy or leave without effect. They print warnings.
// What the user may not read is left out, and never fails the command. The command's fiber.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_PREVIEW_H
#define SLUICE_TOOLS_CLI_COMMANDS_PREVIEW_H

#include "tools/access/lookup.h"
#include "tools/cli/commands/topic.h"

#define WRITE_CACHING_KEY "write.caching"

// Before the configs of a topic or broker change, or a topic gets more partitions: warns of the records that expire, and of the state
// that an internal topic loses. Then it asks (cli_sure). False: that fails, or the cluster does not respond; reported.
bool preview_confirm(struct cli *c, int8_t type, const char *name, const struct client_setting *changes,
                     uint32_t n, bool adds_partitions);
// After a group's configs have changed: warns if it will get no dead letters in the topic that the change names.
void preview_dead_letters(struct cli *c, const struct client_setting *changes, uint32_t n);
// After a topic's configs were set, and `value` is that of write.caching among them, or NULL: warns if the topic syncs all the same.
void preview_write_caching(struct cli *c, const char *topic, const char *value);

#endif
