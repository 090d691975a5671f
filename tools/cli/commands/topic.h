// The commands for topics share these functions.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_TOPIC_H
#define SLUICE_TOOLS_CLI_COMMANDS_TOPIC_H

#include "engine/client/admin.h"
#include "engine/client/parts.h"
#include "proto/gen/keys.h"
#include "proto/gen/metadata_response.h"
#include "tools/cli/cli.h"

// Takes the result of a request of admin.h. False: it failed, which is reported.
bool topic_responded(struct cli *c, int rc);

// Metadata of the named topics, or of all when n is 0, sorted by name. False: told.
bool topic_metadata(struct cli *c, const char *const *names, uint32_t n, struct kp_metadata_response *out);
// The same, but topics that do not exist are told, with the name that may have been meant, and left out.
bool topic_existing(struct cli *c, const char *const *names, uint32_t n, struct kp_metadata_response *out);
// For a prompt that is about this topic: notes its id with cli_pin_topic, if it exists. topic_existing does that for the topics that it
// is given, in a command that may ask. False: reported.
bool topic_pin(struct cli *c, const char *name);
// Replaces patterns among the arguments from `first` on with the topics that match: orders.* as in a shell, or a regular
// expression that begins with ^. Internal topics match only a pattern that begins with __. False: reported.
bool topic_expand(struct cli *c, uint32_t first);
// Keeps the partitions whose number is in `list`, "0,2"; NULL: all. False: reported, also if a number is of none of them.
bool topic_keep_partitions(struct cli *c, const char *list, struct client_part *p, uint32_t *n);
// The value that brokers take: 7d in milliseconds if `key` is a time, 1GiB in bytes if it is a size; any other as it is.
const char *topic_plain_value(struct cli *c, const char *key, const char *value);
// Says that there is no such topic, and which one may have been meant.
int topic_missing(struct cli *c, const char *name);

// All partitions of these topics, for parts.h, in the arena.
struct client_part *topic_parts(struct cli *c, const struct kp_metadata_response *m, uint32_t *n);

// Where each partition begins and ends: `begin` and `end` name the same ones. 0, with each one's own error inside, or -errno with
// client_error.
int topic_ends(struct client *k, struct client_part *begin, struct client_part *end, uint32_t n);
// The same by client_peek_offsets.
int topic_peek_ends(struct client *k, struct client_part *begin, struct client_part *end, uint32_t n);
// For who goes by these offsets: whether all could be told. False: told which not.
bool topic_known(struct cli *c, const struct client_part *p, uint32_t n);
// Whether `offset`, the value of --`option`, is at or before the end of at least one partition. False: reported with cli_wrong.
// Such a number is usually a timestamp, and must not be taken to mean the end.
bool topic_has_offset(struct cli *c, const char *option, int64_t offset, const struct client_part *end,
                      uint32_t n);

// What the arguments from `first` on (KEY=VALUE) and --unset KEY ask for, in the arena. NULL: told.
struct client_setting *topic_changes(struct cli *c, uint32_t first, uint32_t *n);
// Sets and removes settings. False: told.
bool topic_configure(struct cli *c, int8_t type, const char *name, const struct client_setting *changes,
                     uint32_t n);

// Waits until a topic that was just made has a leader everywhere, so that the next command of a script finds it.
void topic_await_leaders(struct cli *c, const char *name);

int topic_list(struct cli *c);
int topic_describe(struct cli *c);
int topic_create(struct cli *c);
int topic_alter(struct cli *c);
int topic_delete(struct cli *c);
int topic_trim(struct cli *c);
int topic_restore(struct cli *c);
int topic_size(struct cli *c);

#endif
