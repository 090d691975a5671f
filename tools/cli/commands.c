// The table of commands. --help, completions, man pages and docs/CLI.md are printed from it.
#include "tools/cli/commands.h"

#include <string.h>

#include "tools/cli/commands/acl.h"
#include "tools/cli/command.h"
#include "tools/cli/commands/group.h"
#include "tools/cli/profile.h"
#include "tools/cli/commands/topic.h"
#include "tools/cli/commands/user.h"

#define END                                                                                                  \
    {                                                                                                        \
        0                                                                                                    \
    }
#define YES                                                                                                  \
    {                                                                                                        \
        "yes", 'y', NULL, "Do not ask", CLI_WORD                                                             \
    }

const struct cli_option cli_common[] = {
    {"brokers", 'b', "HOST:PORT,...",
     "Brokers to begin with; without it SLUICE_BROKERS, the profile in use, localhost:9092", CLI_WORD},
    {"profile", 'P', "NAME", "A profile of the configuration file", CLI_PROFILE},
    {"command-config", 'X', "FILE",
     "A client's properties file, of Java or librdkafka: bootstrap.servers, security.protocol, ssl.*, sasl.*",
     CLI_FILE},
    {"json", 0, NULL, "One JSON object a line", CLI_WORD},
    {"quiet", 'q', NULL, "Names or values only, and no word about what went well", CLI_WORD},
    {"timeout", 0, "TIME", "How long a request may take with all its tries (30s)", CLI_WORD},
    {"help", 'h', NULL, "Show this and exit", CLI_WORD},
    END};

static const struct cli_option LIST[] = {
    {"internal", 'i', NULL, "Also topics that brokers keep for themselves", CLI_WORD}, END};
static const struct cli_option CREATE[] = {
    {"partitions", 'p', "N", "Number of partitions (the broker's num.partitions)", CLI_WORD},
    {"replicas", 'r', "N", "Copies of each (the broker's default.replication.factor)", CLI_WORD},
    {"config", 'c', "KEY=VALUE", "A setting (repeatable)", CLI_WORD},
    {"if-missing", 0, NULL, "A topic that exists is no error", CLI_WORD},
    END};
static const struct cli_option ALTER[] = {{"partitions", 'p', "N", "Add partitions, up to N", CLI_WORD},
                                          {"unset", 'u', "KEY", "Back to the default (repeatable)", CLI_WORD},
                                          END};
static const struct cli_option UNSET[] = {{"unset", 'u', "KEY", "Back to the default (repeatable)", CLI_WORD},
                                          END};
static const struct cli_option SURE[] = {YES, END};
static const struct cli_option TRIM[] = {
    {"before", 0, "PLACE",
     "What goes: records before this offset or time, all but the last N (-N), or all (end)", CLI_WORD},
    YES,
    END};
static const struct cli_option PRODUCE[] = {
    {"key", 'k', "KEY", "The key of every record", CLI_WORD},
    {"key-separator", 'K', "TEXT", "Each line is a key, this text, and a value", CLI_WORD},
    {"header", 'H', "KEY=VALUE", "A header of every record (repeatable)", CLI_WORD},
    {"partition", 'p', "N", "The partition; else by key, or any", CLI_WORD},
    {"jsonl", 'j', NULL, "Each line is a JSON object as consume --json prints them", CLI_WORD},
    {"whole", 'w', NULL, "All of the file is one record", CLI_WORD},
    {"null", 'Z', NULL, "An empty value is null: it deletes its key in a compacted topic", CLI_WORD},
    {"exact", 0, NULL, "Keep carriage returns at the ends of lines, and a byte order mark", CLI_WORD},
    {"compress", 'z', "CODEC", "none, gzip, snappy, lz4 or zstd", CLI_WORD},
    {"acks", 0, "all|1", "Who must have a record before it counts (all)", CLI_WORD},
    END};
static const struct cli_option CONSUME[] = {
    {"format", 'f', "FORMAT", "How a record is printed (%v\\n)", CLI_WORD},
    {"from", 0, "PLACE", "Where to begin: start, end, an offset, -N, a time (start)", CLI_WORD},
    {"to", 0, "PLACE", "Where to stop; else it waits for more", CLI_WORD},
    {"number", 'n', "N", "Stop after N records", CLI_WORD},
    {"partition", 'p', "N", "Only this partition", CLI_WORD},
    {"group", 'g', "GROUP", "As a member of this group, which keeps the place", CLI_GROUP},
    {"grep", 0, "REGEX", "Only records whose key or value matches (extended regular expression)", CLI_WORD},
    {"committed", 0, NULL, "Leave out open and aborted transactions", CLI_WORD},
    END};
static const struct cli_option LAG[] = {{"watch", 'w', NULL, "Again every two seconds", CLI_WORD}, END};
static const struct cli_option RESET[] = {
    {"to", 0, "PLACE", "start, end, an offset, +N or -N records from where it is, a time", CLI_WORD},
    {"dry-run", 'n', NULL, "Only show what would change", CLI_WORD},
    YES,
    END};
static const struct cli_option READY[] = {
    {"wait", 'w', "TIME", "Wait for it so long", CLI_WORD},
    {"from-env", 0, NULL, "Ask the broker that `sluiced --from-env` runs here", CLI_WORD},
    END};
static const struct cli_option TOP[] = {{"interval", 'i', "TIME", "Between two looks (2s)", CLI_WORD},
                                        {"rounds", 'n', "N", "End after N looks", CLI_WORD},
                                        END};
static const struct cli_option SERVE[] = {
    {"listen", 'l', "HOST:PORT", "Where to listen; :PORT is every address (127.0.0.1:8080)", CLI_WORD},
    {"anonymous", 0, "RIGHT",
     "What a visitor may do: none, read, write (read on loopback without credentials, else none)", CLI_WORD},
    {"hosts", 0, "NAME,...", "Names that browsers may call it by, beside localhost and addresses", CLI_WORD},
    {"token-file", 0, "FILE", "The token that signs in; a missing file is made", CLI_FILE},
    END};
static const struct cli_option LINK[] = {
    {"url", 0, "URL", "Where the browser finds the console (http://localhost:8080)", CLI_WORD}, END};
static const struct cli_option API[] = {
    {"node", 'n', "ID", "Ask this broker", CLI_WORD},
    {"controller", 0, NULL, "Ask the controller", CLI_WORD},
    {"group", 'g', "GROUP", "Ask the coordinator of this group", CLI_GROUP},
    {"transaction", 't', "ID", "Ask the coordinator of this transactional id", CLI_WORD},
    {"api-version", 'v', "N", "The highest version to use", CLI_WORD},
    END};
static const struct cli_option SPREAD[] = {
    {"replicas", 0, "N", "So many of each partition; without it, as many as it has", CLI_WORD},
    {"without", 0, "BROKER", "Move everything off the broker with this id", CLI_WORD},
    {"dry-run", 0, NULL, "Only print what would move", CLI_WORD},
    END};
static const struct cli_option COPY[] = {
    {"to", 0, "PROFILE", "The other cluster: a profile, or HOST:PORT", CLI_PROFILE},
    {"as", 0, "NAME", "The topic's name there", CLI_WORD},
    {"append", 0, NULL, "Also when there are records already", CLI_WORD},
    END};

#define PLACES                                                                                               \
    "A PLACE is start, end, an offset, or a time: 2h (two hours ago), 2026-01-31, 2026-01-31T10:30:00Z, "    \
    "@1767225600."

const struct cli_command cli_commands[] = {
    {"topic list", "", "the topics", NULL, LIST, topic_list, 0, 0, CLI_WORD},
    {"topic describe", "TOPIC...", "partitions, replicas, offsets and settings of a topic", NULL, NULL,
     topic_describe, 1, -1, CLI_TOPIC},
    {"topic create", "TOPIC...", "make topics", "sluice topic create orders -p 12 -c retention.ms=604800000",
     CREATE, topic_create, 1, -1, CLI_WORD},
    {"topic alter", "TOPIC [KEY=VALUE...]", "change settings, add partitions",
     "Records keep their partition when some are added; their keys go elsewhere from then on.", ALTER,
     topic_alter, 1, -1, CLI_TOPIC},
    {"topic delete", "TOPIC...", "delete topics with their records", NULL, SURE, topic_delete, 1, -1,
     CLI_TOPIC},
    {"topic trim", "TOPIC --before PLACE", "delete the oldest records",
     "sluice topic trim orders --before 7d\n\n" PLACES " -N leaves the last N of each partition.", TRIM,
     topic_trim, 1, 1, CLI_TOPIC},
    {"topic size", "[TOPIC...]", "bytes on disk, the largest first", NULL, NULL, topic_size, 0, -1,
     CLI_TOPIC},
    {"produce", "TOPIC [FILE]", "write records: each line is one",
     "Reads standard input without a FILE. Nothing is lost or doubled when a broker restarts meanwhile.\n\n"
     "seq 100 | sluice produce numbers\n"
     "sluice produce users -K : users.txt\n"
     "sluice consume orders --json --to end | sluice produce orders-2 --jsonl",
     PRODUCE, produce, 1, 2, CLI_TOPIC},
    {"consume", "TOPIC...", "read records",
     "sluice consume orders --from 2h -f '%d %k %v\\n'\n"
     "sluice consume orders --from -10 --to end\n\n" PLACES
     " -N is N records before the end of each partition.\n\n"
     "A FORMAT has %t topic, %p partition, %o offset, %k key, %v value, %h headers, %T timestamp in ms, %d "
     "the same as a date, "
     "%K and %S the bytes of key and value (-1: null), %%, and \\n, \\t, \\0, \\xHH. On a terminal control "
     "characters of keys and "
     "values are shown, not obeyed; a pipe gets the bytes.",
     CONSUME, consume, 1, -1, CLI_TOPIC},
    {"copy", "TOPIC", "copy a topic into another cluster, or under another name",
     "Copies what is there now, with keys, headers, times and partitions, less aborted transactions. A "
     "missing topic is made with "
     "the same settings. Offsets begin anew.\n\nsluice copy orders --to staging:9092\nsluice copy orders "
     "--as orders-backup",
     COPY, copy, 1, 1, CLI_TOPIC},
    {"group list", "", "the consumer groups", NULL, NULL, group_list, 0, 0, CLI_WORD},
    {"group describe", "GROUP...", "members, their partitions, committed offsets and lag", NULL, NULL,
     group_describe, 1, -1, CLI_GROUP},
    {"group lag", "[GROUP...]", "records that wait, by group and topic", NULL, LAG, group_lag, 0, -1,
     CLI_GROUP},
    {"group reset", "GROUP [TOPIC...] --to PLACE", "move committed offsets",
     "The group must have no members. Without TOPIC all that it has offsets for move.\n\n"
     "sluice group reset billing orders --to 2026-01-31T08:00\n\n" PLACES
     " +N and -N count from the committed offset.",
     RESET, group_reset, 1, -1, CLI_GROUP},
    {"group delete", "GROUP...", "delete groups with their offsets", NULL, SURE, group_delete, 1, -1,
     CLI_GROUP},
    {"acl list", "[USER [OPERATION...]]", "ACLs: all, a user's, or those that apply to a resource", NULL,
     acl_options, acl_show, 0, -1, CLI_WORD},
    {"acl allow", "USER OPERATION...", "allow a user something",
     "sluice acl allow alice produce --topic 'orders.*'\n"
     "sluice acl allow bob consume --topic orders.eu --group billing\n\n"
     "USER * is everybody. Operations: read, write, create, delete, alter, describe, describe-configs, "
     "alter-configs, cluster-action, idempotent-write, create-tokens, describe-tokens, two-phase-commit, "
     "all. produce is write and describe on topics and transactional ids; consume is read and describe on "
     "topics, and read on groups.",
     acl_options, acl_allow, 2, -1, CLI_WORD},
    {"acl deny", "USER OPERATION...", "deny a user something, whatever other ACLs allow", NULL, acl_options,
     acl_deny, 2, -1, CLI_WORD},
    {"acl remove", "USER [OPERATION...]", "remove ACLs of a user, both kinds",
     "What is left out matches anything.", acl_remove_options, acl_remove, 1, -1, CLI_WORD},
    {"acl check", "USER OPERATION...", "whether the ACLs allow a user something, and which one decides",
     "Exit status 1 unless an ACL allows each. The brokers' super.users and allow.everyone.if.no.acl.found "
     "are not looked at.",
     acl_options, acl_check, 2, -1, CLI_WORD},
    {"config get", "topic|broker|group|metrics [NAME] [KEY...]", "settings, and where they come from",
     "sluice config get topic orders retention.ms\nsluice config get broker 1\n\nbroker without a number, or "
     "default: what is set for "
     "all brokers.",
     NULL, settings_get, 1, -1, CLI_WORD},
    {"config diff", "topic|broker|group|metrics [NAME]", "settings that are not at their default", NULL, NULL,
     settings_diff, 1, 2, CLI_WORD},
    {"config set", "topic|broker|group|metrics NAME KEY=VALUE...", "change settings",
     "sluice config set broker default log.retention.ms=604800000", UNSET, settings_set, 2, -1, CLI_WORD},
    {"status", "", "the cluster's health, in one look", "Exit status 1 when a partition has no leader.", NULL,
     cluster_status, 0, 0, CLI_WORD},
    {"cluster", "", "every node: roles, state, lag, replicas",
     "LAG counts records of the metadata. Exit status 1 when a node is sick, fenced, silent, or has replicas "
     "that are not in sync. A sick node's reason goes to standard error, or into the JSON field reason.",
     NULL, cluster_nodes, 0, 0, CLI_WORD},
    {"spread", "[TOPIC...]", "spread replicas and leaders evenly over the brokers",
     "Of all topics, if none is named. Goes by racks and numbers of replicas, not by bytes. Waits until all "
     "have moved; they go on moving without it.\n\nsluice spread --replicas 3\nsluice spread --without 4",
     SPREAD, cluster_spread, 0, -1, CLI_TOPIC},
    {"ready", "", "whether the broker serves, by the exit status",
     "For health checks: HEALTHCHECK CMD sluice ready --from-env", READY, cluster_ready, 0, 0, CLI_WORD},
    {"top", "[TOPIC...]", "records per second, by topic", NULL, TOP, cluster_top, 0, -1, CLI_TOPIC},
    {"doctor", "", "why a client cannot work with the cluster",
     "Connects to every address that the brokers tell their clients (advertised.listeners), from here, and "
     "says which one does not "
     "lead back to this cluster.",
     NULL, doctor, 0, 0, CLI_WORD},
    {"console serve", "", "the web console, for any cluster", "On a terminal it prints a link that signs in.",
     SERVE, console_serve_command, 0, 0, CLI_WORD},
    {"console link", "[FILE]", "a link that signs in to the console, once",
     "It works for ten minutes. FILE has the token; without it sluice.token is looked for where brokers have "
     "their data.",
     LINK, console_link_command, 0, 1, CLI_FILE},
    {"api", "[NAME [JSON|-]]", "any request of Kafka's protocol, in JSON",
     "Prints the answer. Fields are named as Kafka names them, bytes are in base64. Without NAME it lists "
     "what the broker serves.\n\n"
     "sluice api DescribeCluster\nsluice api Metadata '{\"topics\":[{\"name\":\"orders\"}]}'",
     API, api_call, 0, 2, CLI_WORD},
    {"user list", "", "list SCRAM users", NULL, NULL, user_list, 0, 0, CLI_WORD},
    {"user set", "NAME", "make a SCRAM user, or change the password",
     "The password is asked for, or is the first line of standard input.", user_set_options, user_set, 1, 1,
     CLI_WORD},
    {"user delete", "NAME", "remove a SCRAM user",
     "Connections that are open stay until their session ends (connections.max.reauth.ms).", SURE,
     user_delete, 1, 1, CLI_WORD},
    {"profile list", "", "clusters that have a name here", NULL, NULL, profile_list, 0, 0, CLI_WORD},
    {"profile add", "NAME HOST:PORT,...", "give a cluster a name",
     "The file is ~/.config/sluice/config: NAME.bootstrap.servers=HOST:PORT,... and profile=NAME for the one "
     "in use. What -X takes stands there with NAME. in front: NAME.security.protocol=SASL_SSL.",
     NULL, profile_add, 2, 2, CLI_PROFILE},
    {"profile use", "NAME", "use a cluster from now on", NULL, NULL, profile_use, 1, 1, CLI_PROFILE},
    {"completion", "bash|zsh|fish", "print the completion of a shell",
     "source <(sluice completion bash)\n"
     "sluice completion zsh > \"${fpath[1]}/_sluice\"\n"
     "sluice completion fish > ~/.config/fish/completions/sluice.fish",
     NULL, completion, 1, 1, CLI_WORD},
    {0}};

const struct cli_command *cli_find(const char *first, const char *second, bool *two)
{
    char both[64];
    snprintf(both, sizeof(both), "%.30s %.30s", first, second);
    for (const struct cli_command *k = cli_commands; k->name; k++) {
        *two = strchr(k->name, ' ') != NULL;
        if (strcmp(k->name, *two ? both : first) == 0)
            return k;
    }
    return NULL;
}
