/* sluice: the command line beside the daemon. Commands over a cluster are in tools/cli; those over files and this machine have
 * their own arguments and a row here. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/allocator.h"
#include "engine/base/err.h"
#include "engine/client/security.h"
#include "tools/cli/command.h"
#include "tools/cli/compat/compat.h"
#include "tools/cli/out.h"
#include "tools/cli/signals.h"
#include "tools/sluice/command.h"
#include "tools/sluice/kafka_dump_log.h"

const struct cli_program command_programs[] = {
    {"bench", "[compare A B|record|show] [MODE] [KEY=VALUE...]",
     "benchmark a cluster, compare two, or record its traffic for a replay", command_bench,
     &command_bench_argp, DESTROYS_AS_NAMED},
    {"crash-check", "[OPTIONS] DIRECTORY",
     "kill a broker on this disk repeatedly, and verify that acknowledged records survive",
     command_crash_check, &command_crash_check_argp, DESTROYS_NOTHING},
    {"dev", "[OPTIONS] [-- COMMAND...]", "run a temporary broker or cluster for tests and development",
     command_dev, &command_dev_argp, DESTROYS_NOTHING},
    {"docs", "cli|config|man|metrics", "generate docs/CLI.md, CONFIG.md, METRICS.md or the man page",
     command_docs, NULL, DESTROYS_NOTHING},
    {"format", "-t ID -c FILE", "format a node's log directories with a cluster id", command_format,
     &command_format_argp, DESTROYS_NOTHING},
    {"import-zookeeper", "[OPTIONS] DIRECTORY", "migrate a log directory of Kafka in ZooKeeper mode",
     command_import_zookeeper, &command_import_zookeeper_argp, DESTROYS_AS_NAMED},
    {"log", "dump|check|give-up", "dump log files, check them for corruption, or give up lost data",
     command_log, &command_log_argp, DESTROYS_AS_NAMED},
    {"recover-quorum", "-c FILE", "make the surviving controller the only voter of a lost quorum",
     command_recover_quorum, &command_recover_quorum_argp, DESTROYS_IF_CONFIRMED},
    {"tier", "check|claim|purge|recall|restore -c FILE",
     "verify the remote store of tiered storage, or get records back from it", command_tier,
     &command_tier_argp, DESTROYS_AS_NAMED},
    {"version", "", "print the version and build information", command_version, NULL, DESTROYS_NOTHING},
};
const size_t command_programs_n = SL_ARRAY_LEN(command_programs);

int main(int argc, char **argv)
{
    allocator_configure();
    char name[64];
    link_security_set_patience(UINT32_MAX);
    signal_ends_init(SIGINT);
    signal_ends_init(SIGTERM);
    SL_ASSERT(atexit(out_check_at_exit) == 0);
    if (argc > 1 && strstr(basename(argv[0]), "kafka-storage") && strcmp(argv[1], "format") == 0)
        return command_format(argc - 1, argv + 1);
    int status = compat_main(argc, argv, &kafka_dump_log);
    if (status >= 0)
        return status;
    if (argc > 1 && strcmp(argv[1], "help") == 0) { // help topic list is topic list --help
        static char help[] = "--help";
        memmove(argv + 1, argv + 2, (size_t)(argc - 2) * sizeof(*argv));
        argv[argc - 1] = help;
    }
    for (size_t i = 0; argc > 1 && i < command_programs_n; i++) {
        if (strcmp(command_programs[i].name, argv[1]) != 0)
            continue;
        SL_ASSERT(command_programs[i].destroys != DESTROYS_UNSAID);
        snprintf(name, sizeof(name), "sluice %s", command_programs[i].name);
        argv[1] = name;
        return command_programs[i].run(argc - 1, argv + 1);
    }
    if (argc > 1 && (strcmp(argv[1], "--version") == 0 || strcmp(argv[1], "-V") == 0)) {
        puts("sluice " SLUICE_VERSION);
        return 0;
    }
    return cli_main(argc, argv, command_programs, command_programs_n);
}
