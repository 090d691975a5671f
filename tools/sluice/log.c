/* sluice log: dump and check, by subcommand. */
#include <argp.h>
#include <stdio.h>
#include <string.h>

#include "tools/sluice/command.h"
#include "tools/sluice/log_command.h"

// For the help only: each subcommand reads its own arguments.
static const struct argp_option OPTIONS[] = {
    {"records", 0, NULL, 0, "dump: each record, not only each batch", 1},
    {"values", 0, NULL, 0, "dump: also keys and values", 1},
    {"repair", 0, NULL, 0, "check: rebuild damaged indexes from the batches; it never removes a batch", 2},
    {"directory", 0, "ID", 0, "give-up: the replicas in the log directory with this directory.id", 3},
    {"all", 0, NULL, 0, "give-up: all replicas that wait", 3},
    {"journal", 0, NULL, 0, "give-up: on a standalone broker, DIR starts although its journal is missing", 3},
    {"metadata", 0, NULL, 0,
     "give-up: a standalone broker starts without its lost metadata, and keeps all records", 3},
    {0}};

const struct argp command_log_argp = {
    .options = OPTIONS,
    .args_doc = "dump FILE...\ncheck DIR...\ngive-up DIR [TOPIC-PARTITION...]",
    .doc = "Works on the files of a stopped broker. Options follow the subcommand.\v"
           "dump     prints the contents of segments, indexes, snapshots, checkpoints,\n"
           "         journals and cache rings\n"
           "check    verifies log directories: every batch, index, snapshot and journal.\n"
           "         Exit status 0: valid, 1: corruption found, 2: it could not be checked\n"
           "give-up  lets the broker continue without lost data, from its next start. For\n"
           "         partitions that wait for a log directory, DIR is its metadata.log.dir"};

int log_usage(void)
{
    char name[] = "sluice log";
    argp_help(&command_log_argp, stderr, ARGP_HELP_SHORT_USAGE | ARGP_HELP_LONG | ARGP_HELP_DOC, name);
    return 2;
}

int command_log(int argc, char **argv)
{
    if (argc >= 2 && strcmp(argv[1], "dump") == 0)
        return log_command_dump(argc - 1, argv + 1);
    if (argc >= 2 && strcmp(argv[1], "check") == 0)
        return log_command_check(argc - 1, argv + 1);
    if (argc >= 2 && strcmp(argv[1], "give-up") == 0)
        return log_command_give_up(argc - 1, argv + 1);
    return log_usage();
}
