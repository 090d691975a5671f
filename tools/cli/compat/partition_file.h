// Kafka's tools read JSON files of this form: {"version": 1, "partitions": [{"topic": "orders", "partition":
// 0, ...}, ...]}.
#ifndef SLUICE_TOOLS_CLI_COMPAT_PARTITION_FILE_H
#define SLUICE_TOOLS_CLI_COMPAT_PARTITION_FILE_H

#include "engine/base/json.h"
#include "tools/cli/compat/compat.h"

struct partition_name {
    const char *topic;
    int32_t partition;
};
struct partition_entry {
    struct partition_name name;
    const struct json *json; // its object, for the other members
};

// Orders structs that begin with a partition_name: by topic, then by number.
int partition_name_compare(const void *a, const void *b);

// The array `member` of the file at `path`, in the arena. NULL: reported on standard error.
const struct json *partition_file_array(struct cli *c, const char *path, const char *member);
// json_int, which also takes 7.0: pandas writes a column of whole numbers so if it has a gap.
bool partition_file_int(const struct json *number, int64_t lo, int64_t hi, int64_t *out);
// An object's member "topic", if that is a string that can be a topic's name; else NULL.
const char *partition_file_topic(const struct json *object);
// The file's partitions, sorted, in the arena. NULL: reported on standard error, as is a partition that appears twice.
struct partition_entry *partition_file_read(struct cli *c, const char *path, uint32_t *n);

#endif
