// Upstream's tools by their names: `sluice` called as kafka-topics, kafka-topics.sh and so on does what they do, and prints what they
// print. Where a hash table of Java gives upstream's lines their order, ours are sorted.
#ifndef SLUICE_TOOLS_CLI_COMPAT_COMPAT_H
#define SLUICE_TOOLS_CLI_COMPAT_COMPAT_H

#include <regex.h>

#include "tools/cli/cli.h"

struct name {
    const char *name;                 // kafka-topics
    const char *doc;                  // what --help begins with
    const struct cli_option *options; // beside --help and --version
    int (*run)(struct cli *c);
    bool offline; // needs no --bootstrap-server
};

// The exit status, if the program's name is one of upstream's; else -1.
int names_main(int argc, char **argv);

// Their names, for documentation.
void names_list(FILE *to);

// ---- for the tools ------------------------------------------------------------------------------------------------------
// The command is wrong: the sentence and the usage, on standard error; returns 1.
__attribute__((format(printf, 2, 3))) int names_usage(struct cli *c, const char *fmt, ...);
// `text` with control characters made visible, in the arena.
const char *names_safe(struct cli *c, const char *text);
const char *names_str(struct cli *c, struct kp_str s); // the same; "null" for null

// What Java prints of an error: its class, and its sentence when the broker sent none.
const char *names_class(struct cli *c, int16_t error);
const char *names_text(struct cli *c, int16_t error, struct kp_str message);

// An option's whole number. False: told, as Java does.
bool names_number(struct cli *c, const char *option, int64_t none, int64_t *out);

// A list of topics as upstream's tools take it: names or regular expressions with commas between them, that fit as a whole.
struct names_filter {
    regex_t re;
    bool all;
};
bool names_filter_make(struct cli *c, struct names_filter *f, const char *text); // NULL: all. False: told
bool names_filter_fits(const struct names_filter *f, const char *topic);
void names_filter_free(struct names_filter *f);

// Asks as cli_ask; a failure is told as upstream's tools tell it, "`what`: reason".
bool names_ask(struct cli *c, struct client_to to, int16_t api, const void *req, void *resp);

extern const struct cli_option names_topics_options[], names_configs_options[], names_groups_options[],
    names_offsets_options[], names_dirs_options[], names_versions_options[], names_producer_options[],
    names_consumer_options[];
extern const struct cli_option names_acls_options[];
int names_acls(struct cli *c);
int names_topics(struct cli *c);
int names_configs(struct cli *c);
int names_groups(struct cli *c);
int names_offsets(struct cli *c);
int names_dirs(struct cli *c);
int names_versions(struct cli *c);
int names_producer(struct cli *c);
int names_consumer(struct cli *c);
int names_storage(struct cli *c);

#endif
