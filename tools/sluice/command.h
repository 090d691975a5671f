/* Subcommands of the sluice program. One function each, in a file of its own, with a row in main.c's table. */
#ifndef SLUICE_TOOLS_SLUICE_COMMAND_H
#define SLUICE_TOOLS_SLUICE_COMMAND_H

#include "tools/cli/command.h"

/* A subcommand: argv[0] is "sluice NAME", the rest are its own arguments, up to a NULL. Returns the exit status:
 * 0, 1 when it failed, 2 when it was called wrongly. */
int command_bench(int argc, char **argv);            /* bench.c */
int command_crash_check(int argc, char **argv);      /* crash_check.c */
int command_dev(int argc, char **argv);              /* dev.c */
int command_docs(int argc, char **argv);             /* docs.c */
int command_format(int argc, char **argv);           /* format.c */
int command_import_zookeeper(int argc, char **argv); /* import.c */
int command_log(int argc, char **argv);              /* log.c */
int command_recover_quorum(int argc, char **argv);   /* recover_quorum.c */
int command_tier(int argc, char **argv);             /* tier.c */
int command_version(int argc, char **argv);          /* version.c */

/* Their options and help texts, from which docs/CLI.md and the completions are made too. */
extern const struct argp command_bench_argp, command_crash_check_argp, command_dev_argp, command_format_argp,
    command_import_zookeeper_argp, command_log_argp, command_recover_quorum_argp, command_tier_argp;

/* main.c: the table of these commands. */
extern const struct cli_program command_programs[];
extern const size_t command_programs_n;

#endif
