// Upstream's tools by their names: `sluice` called as kafka-topics, kafka-topics.sh and so on does what they do, and prints what they
// print. Where a hash table of Java gives upstream's lines their order, ours are sorted.
#ifndef SLUICE_TOOLS_CLI_COMPAT_COMPAT_H
#define SLUICE_TOOLS_CLI_COMPAT_COMPAT_H

#include <regex.h>

#include "proto/gen/describe_cluster_response.h"
#include "tools/cli/cli.h"

struct name {
    const char *name;                 // kafka-topics
    const char *doc;                  // what --help begins with
    const struct cli_option *options; // beside --help and --version
    int (*run)(struct cli *c);
    bool offline; // needs no --bootstrap-server, or calls compat_connect itself
};

// The exit status, if the program's name is one of upstream's; else -1. `extra` is the one tool from a layer above.
int compat_main(int argc, char **argv, const struct name *extra);

// Their names, for documentation.
void compat_list(FILE *to);

// ---- for the tools ------------------------------------------------------------------------------------------------------
// The command is wrong: the sentence and the usage, on standard error; returns 1.
__attribute__((format(printf, 2, 3))) int compat_usage(struct cli *c, const char *fmt, ...);
// The command failed: one line, on the stream where Kafka's tool prints it; returns 1.
__attribute__((format(printf, 3, 4))) int compat_fail(struct cli *c, FILE *to, const char *fmt, ...);
// The same for an error in a response, on standard error.
int compat_refused(struct cli *c, int16_t error, struct kp_str message);
// Whether `word` is the only argument that is no option.
bool compat_is_command(const struct cli *c, const char *word);
// Zeroed, in the arena; never NULL.
void *compat_array(struct cli *c, size_t n, size_t size);
// "host:port" or "[address]:port", in the arena.
const char *compat_address(struct cli *c, struct kp_str host, int32_t port);
// `text` with control characters made visible, in the arena.
const char *compat_safe(struct cli *c, const char *text);
const char *compat_str(struct cli *c, struct kp_str s); // the same; "null" for null

// What Java prints of an error: its class, and its sentence when the broker sent none.
const char *compat_class(struct cli *c, int16_t error);
const char *compat_text(struct cli *c, int16_t error, struct kp_str message);

// An option's whole number. False: told, as Java does.
bool compat_number(struct cli *c, const char *option, int64_t none, int64_t *out);
// The same within [lo, hi].
bool compat_range(struct cli *c, const char *option, int64_t lo, int64_t hi, int64_t none, int64_t *out);
// Whether all `required` options are given, and beside them only `optional` ones and those for the connection. Both are names
// with blanks between them. False: reported, with `what` as the name of the command.
bool compat_takes(struct cli *c, const char *what, const char *required, const char *optional);
// False if an option that is not supported was given, which is reported with the option's description.
bool compat_lacks(struct cli *c, const char *option);
// A double as Java prints it: 1000.0, 0.25, 1.0E7. In `out`, or a constant.
enum { COMPAT_DOUBLE_MAX = 64 };
const char *compat_double(char out[COMPAT_DOUBLE_MAX], double v);
// For sorting structs that begin with a struct kp_str.
int compat_by_name(const void *a, const void *b);

// A list of topics as upstream's tools take it: names or regular expressions with commas between them, that fit as a whole.
struct compat_filter {
    regex_t re;
    bool all;
};
bool compat_filter_make(struct cli *c, struct compat_filter *f, const char *text); // NULL: all. False: told
bool compat_filter_fits(const struct compat_filter *f, const char *topic);
void compat_filter_free(struct compat_filter *f);

// Asks as cli_ask; a failure is told as upstream's tools tell it, "`what`: reason".
bool compat_ask(struct cli *c, struct client_to to, int16_t api, const void *req, void *resp);

// Makes c->client, for --bootstrap-server or for the active one of --bootstrap-controller. False: reported.
bool compat_connect(struct cli *c);
// The route of a request for the active controller.
struct client_to compat_controller(const struct cli *c);
// The brokers, or with --bootstrap-controller the controllers. False: reported.
bool compat_describe_cluster(struct cli *c, bool fenced, struct kp_describe_cluster_response *out);

extern const struct cli_option kafka_topics_options[], kafka_configs_options[], kafka_groups_options[],
    kafka_info_offsets_options[], kafka_info_dirs_options[], kafka_info_versions_options[],
    kafka_console_producer_options[], kafka_console_consumer_options[];
extern const struct cli_option kafka_acls_options[], kafka_cluster_options[], kafka_features_options[],
    kafka_quorum_options[], kafka_reassign_options[], kafka_partitions_election_options[],
    kafka_partitions_delete_options[];
extern const struct cli_option kafka_transactions_options[], kafka_share_groups_options[],
    kafka_producer_perf_options[], kafka_consumer_perf_options[];
int kafka_producer_perf_run(struct cli *c);
int kafka_consumer_perf_run(struct cli *c);
int kafka_transactions_run(struct cli *c);
int kafka_share_groups_run(struct cli *c);
int kafka_cluster_run(struct cli *c);
int kafka_features_run(struct cli *c);
int kafka_quorum_run(struct cli *c);
int kafka_reassign_run(struct cli *c);
int kafka_partitions_election(struct cli *c);
int kafka_partitions_delete(struct cli *c);
int kafka_acls_run(struct cli *c);
int kafka_topics_run(struct cli *c);
int kafka_configs_run(struct cli *c);
int kafka_groups_run(struct cli *c);
int kafka_info_offsets(struct cli *c);
int kafka_info_dirs(struct cli *c);
int kafka_info_versions(struct cli *c);
int kafka_console_producer(struct cli *c);
int kafka_console_consumer(struct cli *c);
int kafka_info_storage(struct cli *c);

#endif
