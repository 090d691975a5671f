// A dump holds all versions and settings of a registry. Its file has one JSON object on each line:
//
//   {"subject":"orders-value","version":1,"id":7,"schema":"...","deleted":false}   also guid, schemaType, references, metadata and ruleSet
//   {"subject":"orders-value","config":{"compatibility":"FULL"}}                   also mode. Without a subject: the global settings
#ifndef SLUICE_TOOLS_CLI_COMMANDS_REGISTRY_DUMP_H
#define SLUICE_TOOLS_CLI_COMMANDS_REGISTRY_DUMP_H

#include "tools/cli/registry_link.h"

struct dump_entry {
    const char *subject; // "": the global settings
    int32_t version, id; // both 0 for settings
    bool deleted;
    const char *body;              // the request that stores it in a registry
    const struct json *references; // NULL: none
    const struct json *config;     // of settings: the body, parsed
    const char *mode;              // of settings; NULL: none
    uint8_t mark;                  // for the dump's owner
};

// Entries are sorted by subject and version.
struct dump {
    struct arena arena;
    struct dump_entry *entries;
    uint32_t n, cap;
    bool partial; // the registry cannot list the settings of names without versions
};

// Both fill an unused dump, which must be freed in either case. False: reported.
bool dump_fetch(struct dump *d, struct registry_link *l);
bool dump_load(struct dump *d, struct cli *c, const char *path); // "-": standard input
void dump_free(struct dump *d);

// Appends an entry's line.
void dump_print(struct sbuf *out, const struct dump_entry *e);
// NULL: there is none.
struct dump_entry *dump_find(const struct dump *d, const char *subject, int32_t version);
// Whether the name is an alias, so that requests for it reach another subject.
bool dump_is_alias(const struct dump *d, const char *subject);

#endif
