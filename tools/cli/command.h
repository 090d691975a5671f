// The command line is driven by one table of commands (commands.c), from which --help, the shell completions,
// the man pages and docs/CLI.md are generated.
#ifndef SLUICE_TOOLS_CLI_COMMAND_H
#define SLUICE_TOOLS_CLI_COMMAND_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "tools/access/destroys.h"

struct argp;
struct cli;

// What an argument or an option's value names, for completions.
enum cli_kind { CLI_WORD, CLI_TOPIC, CLI_GROUP, CLI_FILE, CLI_PROFILE };

struct cli_option {
    const char *name; // long, without dashes; NULL ends a list
    char letter;      // 0: none
    const char *arg;  // its value's name; NULL: it takes none; with '[' in front: it may be left out
    const char *doc;
    enum cli_kind kind;
};

struct cli_command {
    const char *name;                 // one or two words
    const char *args;                 // as --help shows them
    const char *doc;                  // one line
    const char *more;                 // paragraphs for --help and the man page; NULL: none
    const struct cli_option *options; // NULL: none but the common ones
    int (*run)(struct cli *c);        // on a fiber; the exit status
    int least, most;                  // arguments; most below 0: any number
    enum cli_kind kind;               // of its first argument
    enum destroys destroys;
};

// Commands that read their own arguments: those over files, the load generator. argv[0] is "sluice NAME".
struct cli_program {
    const char *name, *usage, *doc;
    int (*run)(int argc, char **argv);
    const struct argp *argp; // its options and help; NULL: it has none
    enum destroys destroys;
};

extern const struct cli_command cli_commands[]; // name NULL ends it
extern const struct cli_option cli_common[];    // what every command takes

const struct cli_command *cli_find(const char *first, const char *second, bool *two);

// The whole program but for `programs`: parses, runs, prints. The exit status.
int cli_main(int argc, char **argv, const struct cli_program *programs, size_t programs_n);

// help.c. `c` NULL: all commands.
void cli_help(FILE *to, const struct cli_command *c, const struct cli_program *programs, size_t programs_n);
void cli_print_docs(FILE *to, const struct cli_program *programs, size_t programs_n); // docs/CLI.md
void cli_print_man(FILE *to, const struct cli_program *programs, size_t programs_n);

#endif
