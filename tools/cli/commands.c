// This is the table of commands. --help, completions, man pages and docs/CLI.md are printed from it.
#include "tools/cli/commands.h"

#include <string.h>

#include "tools/cli/commands/acl.h"
#include "tools/cli/command.h"
#include "tools/cli/commands/group.h"
#include "tools/cli/commands/mirror.h"
#include "tools/cli/conflicts.h"
#include "tools/cli/commands/registry.h"
#include "tools/cli/profile.h"
#include "tools/cli/commands/quota.h"
#include "tools/cli/commands/schema.h"
#include "tools/cli/commands/topic.h"
#include "tools/cli/commands/transaction.h"
#include "tools/cli/commands/user.h"

#define END                                                                                                  \
    {                                                                                                        \
        0                                                                                                    \
    }
#define YES                                                                                                  \
    {                                                                                                        \
        "yes", 'y', NULL, "Do not ask for confirmation", CLI_WORD                                            \
    }

const struct cli_option cli_common[] = {
    {"brokers", 'b', "HOST:PORT,...",
     "Bootstrap servers (default: SLUICE_BROKERS, then the current profile, then localhost:9092)", CLI_WORD},
    {"bootstrap-server", 0, "HOST:PORT,...", "The same as --brokers", CLI_WORD},
    {"profile", 'P', "NAME", "Use this profile from the configuration file", CLI_PROFILE},
    {"command-config", 'X', "FILE|KEY=VALUE",
     "Java or librdkafka client properties, as a file or one by one (repeatable): bootstrap.servers, "
     "security.protocol, ssl.*, sasl.*",
     CLI_FILE},
    {"json", 0, NULL, "Print one JSON object per line", CLI_WORD},
    {"quiet", 'q', NULL, "Print only names or values, and no success messages", CLI_WORD},
    {"timeout", 0, "TIME", "Request timeout, including retries (default: 30s)", CLI_WORD},
    {"help", 'h', NULL, "Show this help and exit", CLI_WORD},
    END};

static const struct cli_option LIST[] = {{"internal", 'i', NULL, "Include internal topics", CLI_WORD}, END};
static const struct cli_option CREATE[] = {
    {"partitions", 'p', "N", "Number of partitions (default: the broker's num.partitions)", CLI_WORD},
    {"replicas", 'r', "N", "Replication factor (default: the broker's default.replication.factor)", CLI_WORD},
    {"config", 'c', "KEY=VALUE", "Set a topic configuration (repeatable)", CLI_WORD},
    {"if-missing", 0, NULL, "Succeed if the topic already exists, and warn if it differs", CLI_WORD},
    {"wait", 0, "TIME", "Wait up to this long for enough brokers for the replicas", CLI_WORD},
    {"from-env", 0, NULL,
     "Create the missing topics of KAFKA_CREATE_TOPICS, once the broker on this host listens", CLI_WORD},
    END};
static const struct cli_option ALTER[] = {
    {"partitions", 'p', "N", "Increase the number of partitions to N", CLI_WORD},
    {"unset", 'u', "KEY", "Reset this key to its default (repeatable)", CLI_WORD},
    YES,
    END};
static const struct cli_option UNSET[] = {
    {"unset", 'u', "KEY", "Reset this key to its default (repeatable)", CLI_WORD}, YES, END};
static const struct cli_option SURE[] = {YES, END};
static const struct cli_option TRIM[] = {
    {"before", 0, "PLACE",
     "Delete the records before this offset or time, all but the last N (-N), or all (end)", CLI_WORD},
    {"partition", 'p', "N,...", "Trim only these partitions (default: all)", CLI_WORD},
    YES,
    END};
#define COPY_OPTIONS                                                                                         \
    {"append", 0, NULL, "Add all records, even if the target already has these or others", CLI_WORD},        \
        {"skip-existing", 0, NULL,                                                                           \
         "Add the missing records, even if the target has others; a compacted one keeps its own values",     \
         CLI_WORD},                                                                                          \
        {"compress", 'z', "CODEC", "Compression: none, gzip, snappy, lz4 or zstd (default: the source's)",   \
         CLI_WORD},                                                                                          \
    {                                                                                                        \
        "yes", 'y', NULL, "Copy even if that would lose records, keys, timestamps or replicas", CLI_WORD     \
    }
#define COPY_CHECKS                                                                                          \
    "The source is read twice: first to check the records against the target's retention, timestamp and "    \
    "size settings. Records that the target already has are skipped, so after an interruption run the same " \
    "command again. If the source has deleted or compacted copied records since, add --skip-existing.\n\n"
static const struct cli_option RESTORE[] = {
    {"replicas", 'r', "N",
     "Replication factor of a new topic (default: the deleted one's, or the brokers' if that is higher)",
     CLI_WORD},
    {"above-watermark", 0, NULL,
     "Also copy the records above the saved high watermark, of which some may not have been acknowledged",
     CLI_WORD},
    COPY_OPTIONS,
    END};
static const struct cli_option PRODUCE[] = {
    {"key", 'k', "KEY", "The key of every record", CLI_WORD},
    {"key-separator", 'K', "TEXT", "Split each line into key and value at the first TEXT; \\t is a tab",
     CLI_WORD},
    {"header", 'H', "KEY=VALUE", "Add a header to every record (repeatable)", CLI_WORD},
    {"partition", 'p', "N",
     "Write to this partition (default: chosen by the key's hash, or any without a key)", CLI_WORD},
    {"jsonl", 'j', NULL, "Read JSON Lines in the format of consume --json", CLI_WORD},
    {"repartition", 0, NULL,
     "With --jsonl: choose partitions by the keys, for a topic with another number of partitions", CLI_WORD},
    {"whole", 'w', NULL, "Send the whole input as one record", CLI_WORD},
    {"null", 'Z', NULL,
     "Send an empty value as null: a tombstone, which deletes its key in a compacted topic", CLI_WORD},
    {"exact", 0, NULL, "Keep carriage returns at line ends, and a byte order mark", CLI_WORD},
    {"compress", 'z', "CODEC", "Compression: none, gzip, snappy, lz4 or zstd", CLI_WORD},
    {"acks", 0, "all|1", "Wait for all in-sync replicas, or only for the leader (default: all)", CLI_WORD},
    {"encode", 0, NULL,
     "Write JSON as Avro, Protobuf or JSON Schema records, by the topic's registered schemas", CLI_WORD},
    REGISTRY_OPTION,
    {"subject", 0, "NAME", "Subject of the values' schema (default: TOPIC-value)", CLI_WORD},
    {"schema-version", 0, "N", "Its version (default: the latest)", CLI_WORD},
    {"message", 0, "NAME", "Its Protobuf message (default: the first)", CLI_WORD},
    {"key-subject", 0, "NAME", "Subject of the keys' schema (default: TOPIC-key, if it exists)", CLI_WORD},
    {"key-message", 0, "NAME", "Its Protobuf message (default: the first)", CLI_WORD},
    {"yes", 'y', NULL, "Write even plain records to a topic with a schema, and records that expire at once",
     CLI_WORD},
    END};
static const struct cli_option CONSUME[] = {
    {"format", 'f', "FORMAT", "Output format of a record (default: %v\\n)", CLI_WORD},
    {"from", 0, "PLACE", "Where to start: start, end, an offset, -N or a time (default: start)", CLI_WORD},
    {"from-beginning", 0, NULL, "The same as --from start", CLI_WORD},
    {"to", 0, "PLACE", "Where to stop; with --group only end (default: keep waiting for new records)",
     CLI_WORD},
    {"number", 'n', "N", "Stop after N records", CLI_WORD},
    {"partition", 'p', "N,...", "Read only these partitions", CLI_WORD},
    {"group", 'g', "GROUP", "Join this consumer group and commit offsets", CLI_GROUP},
    {"grep", 0, "REGEX", "Print only records whose key or value matches this extended regular expression",
     CLI_WORD},
    {"committed", 0, NULL,
     "Skip open and aborted transactions (isolation.level=read_committed; the default with --json)",
     CLI_WORD},
    {"uncommitted", 0, NULL, "Include them (read_uncommitted; the default without --json)", CLI_WORD},
    {"decode", 0, NULL, "Show Avro, Protobuf, JSON Schema and internal records as JSON", CLI_WORD},
    {"registry", 0, "URL",
     "Decode by this schema registry (default: schema.registry.url of -X or the profile, then the cluster's "
     "own)",
     CLI_WORD},
    {"schema", 0, "FILE",
     "Decode values by this .avsc, .json or .proto file; FILE.proto:NAME chooses a message", CLI_FILE},
    {"key-schema", 0, "FILE", "The same for keys", CLI_FILE},
    END};
static const struct cli_option LAG[] = {{"watch", 'w', NULL, "Refresh every two seconds", CLI_WORD}, END};
static const struct cli_option RESET[] = {
    {"to", 0, "PLACE", "start, end, an offset, a time, or +N or -N records from the committed offset",
     CLI_WORD},
    {"to-group", 0, "GROUP", "Take the committed offsets of another group", CLI_GROUP},
    {"to-file", 0, "FILE", "Take the offsets from a file with lines of TOPIC,PARTITION,OFFSET", CLI_FILE},
    {"partition", 'p', "N,...", "Reset only these partitions; for one topic, also TOPIC:N,...", CLI_WORD},
    {"dry-run", 'n', NULL, "Only show what would change", CLI_WORD},
    YES,
    END};
static const struct cli_option MAY_STOP[] = {
    {"wait", 'w', "TIME", "Wait up to this long until the node may stop", CLI_WORD}, END};
static const struct cli_option DOCTOR[] = {
    {"production", 0, NULL, "Also exit with status 1 for a warning, or for a check that could not be made",
     CLI_WORD},
    END};
static const struct cli_option READY[] = {
    {"wait", 'w', "TIME", "Wait up to this long for the broker to become ready", CLI_WORD},
    {"from-env", 0, NULL, "Check the broker or schema registry that runs with --from-env on this host",
     CLI_WORD},
    {"in-sync", 0, NULL,
     "Also fail until its replicas have been in sync once since it started, and while a controller joins the "
     "quorum, as /insyncz does",
     CLI_WORD},
    END};
static const struct cli_option TOP[] = {
    {"by", 0, "WHAT", "Group by client, user, topic or client,topic; or broker, for its headroom", CLI_WORD},
    {"sort", 0, "FIGURE", "Sort by bytes, in, out or requests (default: bytes with --by, otherwise records)",
     CLI_WORD},
    {"interval", 'i', "TIME", "Refresh interval (default: 2s)", CLI_WORD},
    {"rounds", 'n', "N", "Exit after N refreshes", CLI_WORD},
    END};
static const struct cli_option SERVE[] = {
    {"registry", 0, "URL", "Schema registry for Avro, Protobuf and JSON Schema records", CLI_WORD},
    {"listen", 'l', "HOST:PORT", "Listen address; :PORT listens on all addresses (default: 127.0.0.1:8080)",
     CLI_WORD},
    {"anonymous", 0, "RIGHT",
     "Access without signing in: none, read or write (default: read on loopback without credentials, "
     "otherwise none)",
     CLI_WORD},
    {"hosts", 0, "NAME,...", "Allowed host names, in addition to localhost and IP addresses", CLI_WORD},
    {"tls-cert", 0, "FILE", "Serve HTTPS with this PEM certificate chain", CLI_FILE},
    {"tls-key", 0, "FILE", "Its unencrypted PEM private key (default: in the file of --tls-cert)", CLI_FILE},
    {"plaintext-passwords", 0, NULL, "Accept passwords from other machines without HTTPS", CLI_WORD},
    {"token-file", 0, "FILE", "File with the sign-in token; created if it is missing", CLI_FILE},
    END};
static const struct cli_option LINK[] = {
    {"url", 0, "URL",
     "The console's URL as the browser sees it (default: the address that the broker has noted beside FILE, "
     "else http://localhost:8080)",
     CLI_WORD},
    END};
static const struct cli_option API[] = {
    {"node", 'n', "ID", "Send the request to this broker", CLI_WORD},
    {"controller", 0, NULL, "Send it to the controller", CLI_WORD},
    {"group", 'g', "GROUP", "Send it to this group's coordinator", CLI_GROUP},
    {"transaction", 't', "ID", "Send it to this transactional id's coordinator", CLI_WORD},
    {"api-version", 'v', "N", "Highest API version to use", CLI_WORD},
    END};
#define THROTTLE                                                                                             \
    {                                                                                                        \
        "throttle", 0, "BYTES",                                                                              \
            "Bytes per second that each broker sends and fetches for new replicas, as in 50MiB", CLI_WORD    \
    }
#define FORCE_LEADERS                                                                                        \
    {                                                                                                        \
        "force", 0, NULL, "Replace leaders that do not hand over within 5 s; may lose records of acks=1",    \
            CLI_WORD                                                                                         \
    }
static const struct cli_option LEADERS[] = {FORCE_LEADERS, END};
static const struct cli_option SPREAD[] = {
    {"by", 0, "WHAT", "What to balance: count (default) or bytes", CLI_WORD},
    {"replicas", 0, "N", "Change the replication factor to N (default: unchanged)", CLI_WORD},
    {"without", 0, "ID,...",
     "Move the replicas off these brokers, and cordon them unless topics are given (repeatable)", CLI_WORD},
    THROTTLE,
    {"dry-run", 0, NULL, "Only print the planned reassignment", CLI_WORD},
    {"cancel", 0, NULL, "Cancel the running reassignments, and restore the throttles", CLI_WORD},
    FORCE_LEADERS,
    YES,
    END};
static const struct cli_option DECOMMISSION[] = {
    THROTTLE,
    {"dry-run", 0, NULL, "Only run the checks, and print the planned reassignment", CLI_WORD},
    FORCE_LEADERS,
    YES,
    END};
static const struct cli_option DRAIN[] = {
    {"to", 0, "DIR", "Move everything to this log directory (default: those with the most free space)",
     CLI_WORD},
    {"throttle", 0, "BYTES", "Bytes per second that the broker copies", CLI_WORD},
    {"dry-run", 0, NULL, "Only print the planned moves", CLI_WORD},
    {"cancel", 0, NULL, "Cancel the moves out of DIR that have not ended", CLI_WORD},
    END};
static const struct cli_option COPY[] = {
    {"to", 0, "PROFILE", "Target cluster: a profile or HOST:PORT", CLI_PROFILE},
    {"as", 0, "NAME", "Name of the target topic", CLI_WORD},
    CONFLICTS_OPTION,
    COPY_OPTIONS,
    END};

#define PLACES                                                                                               \
    "A PLACE is start, end, an offset, or a time: 2h (two hours ago), 2026-01-31, 2026-01-31T10:30:00Z, "    \
    "or @1767225600 (seconds or milliseconds since the epoch)."

const struct cli_command cli_commands[] = {
    {"topic list", "[TOPIC...]", "list topics", NULL, LIST, topic_list, 0, -1, CLI_TOPIC, DESTROYS_NOTHING},
    {"topic describe", "TOPIC...",
     "show a topic's partitions, leaders, in-sync replicas, offsets and configuration", NULL, NULL,
     topic_describe, 1, -1, CLI_TOPIC, DESTROYS_NOTHING},
    {"topic create", "TOPIC...", "create topics",
     "sluice topic create orders -p 12 -c retention.ms=7d\n\n"
     "The container image runs it with --from-env. KAFKA_CREATE_TOPICS has entries "
     "NAME:PARTITIONS:REPLICAS[:CLEANUP_POLICY [--config KEY=VALUE]...], "
     "separated by lines and by commas, or by KAFKA_CREATE_TOPICS_SEPARATOR. A bad entry does not stop the "
     "others. "
     "--wait is then 10m by default.",
     CREATE, topic_create, 0, -1, CLI_WORD, DESTROYS_NOTHING},
    {"topic alter", "TOPIC [KEY=VALUE...]", "change a topic's configuration, or add partitions",
     "Adding partitions does not move existing records, but new records with the same key may go to another "
     "partition. It warns of the records that a shorter retention expires, and of what an internal topic "
     "loses, and then asks for confirmation.",
     ALTER, topic_alter, 1, -1, CLI_TOPIC, DESTROYS_IF_CONFIRMED},
    {"topic delete", "TOPIC...", "delete topics and their records",
     "Says on standard error how long the files stay on the brokers' disks, and how to rescue them.", SURE,
     topic_delete, 1, -1, CLI_TOPIC, DESTROYS_IF_CONFIRMED},
    {"topic trim", "TOPIC --before PLACE", "delete the oldest records",
     "sluice topic trim orders --before 7d\n"
     "sluice topic trim orders --partition 0 --before 500\n\n" PLACES
     " -N keeps the last N records of each partition. An offset needs --partition if the topic has several. "
     "It empties the named partitions that end before it, and is rejected if all of them do.\n\n"
     "Records above a high watermark are deleted once it has passed them, which the command awaits until "
     "--timeout. "
     "A partition that fails does not stop the others, and the exit status is then 1.\n\n"
     "It says how much disk space it frees. If that is none on a full disk, it deletes nothing, names an "
     "offset that helps, and exits with 1.",
     TRIM, topic_trim, 1, 1, CLI_TOPIC, DESTROYS_IF_CONFIRMED},
    {"topic restore", "TOPIC DIRECTORY...", "copy the records of a deleted topic from its files into a topic",
     "A deleted topic's directories stay on the brokers' disks for file.delete.delay.ms, and at least for "
     "sluice.topic.delete.delay.ms. Move them into a subdirectory named rescue of their log directory first. "
     "This copies their committed records with their keys, headers, timestamps and partitions, and skips "
     "aborted and open transactions. A missing TOPIC is created with unlimited retention and the old "
     "settings "
     "of compaction. Its records then keep their offsets, and groups without members or a newer commit get "
     "theirs again; name the directories of all brokers for that. Where offsets or groups cannot be kept, as "
     "in an existing TOPIC, it asks first. The exit status is 1 if records are missing, and each range is "
     "named. RECOVERY.md has the procedure.\n\n" COPY_CHECKS
     "A restore that keeps the offsets cannot be continued: delete its topic as a second run advises, and "
     "begin anew.\n\n"
     "sluice topic restore orders /var/lib/sluice/rescue/*-delete",
     RESTORE, topic_restore, 2, -1, CLI_TOPIC, DESTROYS_IF_CONFIRMED},
    {"topic size", "[TOPIC...]", "show disk usage by topic, largest first", NULL, NULL, topic_size, 0, -1,
     CLI_TOPIC, DESTROYS_NOTHING},
    {"produce", "TOPIC [FILE]", "write records, one per input line",
     "Reads standard input if no FILE is given. The producer is idempotent: a broker restart neither loses "
     "nor duplicates records.\n\n"
     "seq 100 | sluice produce numbers\n"
     "sluice produce users -K : users.txt\n"
     "set -o pipefail; sluice consume orders --json --to end | sluice produce orders-2 --jsonl\n\n"
     "To send JSON documents as values, omit --jsonl. With --jsonl each line describes a record: value, and "
     "optionally key, headers, partition and timestamp. A key or value is a string, null, or an object or "
     "array, which is sent as written; use key_base64 and value_base64 for bytes. A line with a key and no "
     "value is a tombstone. A line with unknown fields and no value is rejected. Blank lines are skipped "
     "with --jsonl and -K, and are empty records otherwise.\n\n"
     "Without --yes it stops before a record whose timestamp is older than the topic's retention.ms, and "
     "exits with 1. A regular FILE is checked before anything is written.\n\n"
     "echo '{\"id\":7}' | sluice produce orders --encode\n\n"
     "With --encode, --registry, or a subject, version or message, keys and values are JSON as consume "
     "--decode prints it, and are written "
     "with their schema; see REGISTRY.md. The first record that does not fit ends the command, with the "
     "name of the field. "
     "Without these options nothing is encoded. If the topic has a schema and the input has no schema ids, "
     "the command asks for confirmation. It only warns if the topic's last records already include such "
     "ones, "
     "or if there is no terminal and the registry does not confirm the schema.",
     PRODUCE, produce, 1, 2, CLI_TOPIC, DESTROYS_IF_CONFIRMED},
    {"consume", "TOPIC...", "read records",
     "sluice consume orders --from 2h -f '%d %k %v\\n'\n"
     "sluice consume orders --from -10 --to end\n\n" PLACES
     " -N is N records before the end of each partition. A --from offset beyond the end of all partitions is "
     "rejected.\n\n"
     "Offsets that are deleted before they are read are named on standard error; with --to and without "
     "--group the exit status is then 1. "
     "With --committed or --json, --to stops at an open transaction. If that hides committed records, the "
     "command waits up to "
     "--timeout for it to end, and otherwise names their offsets and exits with 1.\n\n"
     "With --group, offsets are committed only after the records were written to standard output. If a write "
     "fails or the pipe is closed, the consumer leaves the group without committing again, so the next run "
     "may repeat records.\n\n"
     "FORMAT fields: %t topic, %p partition, %o offset, %k key, %v value, %h headers, %T timestamp in ms, %d "
     "timestamp as a date, %K and %S key and value size in bytes (-1 for null), %%, and the escapes \\n, "
     "\\t, \\0, \\xHH. On a terminal, control characters in keys and values are escaped; a pipe receives the "
     "raw bytes.\n\n"
     "sluice consume orders --registry http://localhost:8081\n"
     "sluice consume __consumer_offsets --decode -f '%k %v\\n'\n\n"
     "With --decode, --registry or a schema file, %k, %v and --grep see the decoded JSON, and --json adds "
     "key_decoded and value_decoded. "
     "What cannot be decoded is printed as it is; the reason goes to standard error, and with --json into "
     "key_error or value_error. "
     "REGISTRY.md has the registry's authentication and TLS settings.",
     CONSUME, consume, 1, -1, CLI_TOPIC, DESTROYS_NOTHING},
    {"copy", "TOPIC", "copy a topic to another cluster or another name",
     "Copies the current records with their keys, headers, timestamps and partitions, skipping aborted "
     "transactions. Offsets are not preserved; `sluice mirror` preserves them.\n\n"
     "It names the offsets that it leaves out, and then exits with 1: those that were deleted during the "
     "copy, and those "
     "behind a transaction that stays open for longer than --timeout.\n\n"
     "A missing target topic is created with the source's own settings. It also gets those for retention, "
     "compaction, record size and timestamps that the source inherits from its "
     "brokers, where the target's brokers differ. If an existing topic differs in these, there is a "
     "warning. A new topic gets at least the source's replication factor and min.insync.replicas; if the "
     "cluster cannot give those, there is a warning.\n\n" COPY_CHECKS
     "If keys that a copy wrote to a compacted target differ from the source, or "
     "are absent there, --skip-existing "
     "writes nothing, shows some, and exits with 1; --conflicts decides. The same goes for keys that the "
     "target may have deleted. "
     "Newer records of the same source can conflict too: a value with an earlier timestamp than the copied "
     "one, "
     "and a new key if the target has removed records since the last copy, by compaction, retention or a "
     "trim, or at any time if the key is older than the target's delete.retention.ms. "
     "--conflicts keep holds for that run only: a later copy may write those keys.\n\n"
     "sluice copy orders --to staging:9092\n"
     "sluice copy orders --as orders-backup",
     COPY, copy, 1, 1, CLI_TOPIC, DESTROYS_IF_CONFIRMED},
    {"mirror plan", "FILE", "show what a mirror would copy, and what it lacks",
     "A mirror copies topics from any Kafka cluster, the source, to this Sluice cluster, with the same "
     "offsets. "
     "FILE has the source's client properties (bootstrap.servers, security.protocol, ssl.*, sasl.*) and the "
     "mirror's own. "
     "topics lists patterns with commas between them, in which * stands for any text; they are not regular "
     "expressions. "
     "The optional keys are topics.exclude, groups (default: *), groups.exclude, settings.exclude (topic "
     "settings that "
     "do not follow the "
     "source), topics.purge (topics whose deleted records are deleted in the copy too), retention.delay.ms "
     "(86400000), mirror.name (default: default), replication.factor, refresh.topics.interval.ms (30000), "
     "refresh.groups.interval.ms (1000) and report.interval.ms (5000).\n\n"
     "The plan changes nothing. It lists topics, groups and disk space, and the source's ACLs as commands to "
     "run: denials "
     "first, and grants narrowed to the mirrored names. Exits with status 1 if a permission is missing or a "
     "topic "
     "cannot be copied.\n\n"
     "sluice mirror plan old.properties",
     mirror_plan_options, mirror_plan_command, 1, 1, CLI_FILE, DESTROYS_NOTHING},
    {"mirror run", "FILE", "copy topics from another cluster with the same offsets, until stopped",
     "Creates the topics, follows their partitions and settings, copies committed records, and saves the "
     "groups' offsets for "
     "the cut-over. It retries every failure and keeps nothing on its own disk, so it can be stopped at any "
     "time and started "
     "on any machine. While it is behind, it reports the time left.\n\n"
     "sluice mirror run old.properties --rate 100MiB --metrics :9405",
     mirror_run_options, mirror_run_command, 1, 1, CLI_FILE, DESTROYS_AS_NAMED},
    {"mirror status", "[TOPIC...]", "show each mirror topic's lag in records and seconds, and its problems",
     "Shows what the copiers last reported. LAG counts offsets, so it includes transaction markers and "
     "compacted records. "
     "The ages say when the copier last saw the source, and last saved the groups' offsets. "
     "Exits with status 1 if there is a problem, something cannot be verified, or there is no such topic.",
     mirror_status_options, mirror_status_command, 0, -1, CLI_TOPIC, DESTROYS_NOTHING},
    {"mirror move", "FILE GROUP", "commit one group's offsets on the target, before or after the promotion",
     "Stop the group's consumers first, and start them on the target afterwards. "
     "A promotion does not change its offsets again. This command does, if they have changed at the source; "
     "it fails if the group has also committed on the target.",
     mirror_move_options, mirror_move_command, 2, 2, CLI_FILE, DESTROYS_AS_NAMED},
    {"mirror promote", "FILE [PATTERN...]", "end the mirroring of topics, and open them to producers",
     "Stop the source's producers and consumers first, and leave the copier running. The command waits until "
     "the source has "
     "no writes and no open transaction, and everything is copied. Then it commits the groups' offsets and "
     "makes the topics "
     "ordinary ones. Without PATTERN it covers all topics of the mirror. It can be repeated. "
     "It raises min.insync.replicas to the source's, as far as replicas are in sync, and deletes no record. "
     "It prints what it keeps or rewinds, and exits with status 1 if the source has been written to "
     "since.\n\n"
     "--force is for a source that is lost. What was not copied is missing, which may be part of a "
     "transaction. New records "
     "begin after a gap, so that they do not reuse offsets that the source has served.\n\n"
     "sluice mirror promote old.properties 'orders.*'",
     mirror_promote_options, mirror_promote_command, 1, -1, CLI_FILE, DESTROYS_IF_CONFIRMED},
    {"mirror fetch-late", "FILE [PATTERN...]", "copy what was written to the source after the promotion",
     "Appends those records to the promoted topics, each once, beside the target's own producers. After a "
     "forced promotion that includes what was not copied. It can be interrupted and repeated. Exits with "
     "status 1 while the source is still written to, or if keys of a compacted topic conflict.\n\n"
     "sluice mirror fetch-late old.properties orders",
     mirror_transfer_options, mirror_fetch_late_command, 1, -1, CLI_FILE, DESTROYS_IF_CONFIRMED},
    {"mirror failback", "FILE [PATTERN...]",
     "go back to the source: copy what is new since the promotion, and the groups",
     "Appends the target's new records to the source's topics, each once, and without late writes that came "
     "from there. When the target has no more writes, it commits each group at the source, at the first "
     "record that it has not read. It can be interrupted and repeated. Exits with status 1 while the target "
     "is still written to, or if keys of a compacted topic conflict. Here --conflicts source takes the "
     "values of the mirror's target.\n\n"
     "sluice mirror failback old.properties",
     mirror_transfer_options, mirror_failback_command, 1, -1, CLI_FILE, DESTROYS_IF_CONFIRMED},
    {"mirror acknowledge", "TOPIC", "accept the offsets that a mirror topic has missed so far",
     "From the copier's next report on they are no longer a problem. A later gap is reported again.", NULL,
     mirror_acknowledge_command, 1, 1, CLI_TOPIC, DESTROYS_NOTHING},
    {"mirror restart", "TOPIC", "discard a mirror topic's records, so that it is copied again",
     "Use it when the copying of a topic has stopped because its source was truncated, recreated or "
     "compacted too far ahead. "
     "A promoted topic that was deleted on the target is mirrored again only after this command.",
     SURE, mirror_restart_command, 1, 1, CLI_TOPIC, DESTROYS_IF_CONFIRMED},
    {"schema list", "[SUBJECT...]", "list a schema registry's subjects, or the versions of some",
     "The schema commands work with any registry that has Confluent's REST API. REGISTRY.md has the "
     "authentication and TLS settings.",
     schema_list_options, schema_list, 0, -1, CLI_WORD, DESTROYS_NOTHING},
    {"schema show", "[SUBJECT [VERSION]]", "print a schema",
     "VERSION is a number or latest, the default. A pipe gets the text as it is stored; --json adds its id, "
     "version, type and references.",
     schema_show_options, schema_show, 0, 2, CLI_WORD, DESTROYS_NOTHING},
    {"schema add", "SUBJECT FILE", "register a schema, and print its version and id",
     "A schema that the subject has already keeps its version. FILE may be - for standard input.\n\n"
     "sluice schema add orders-value order.avsc\n"
     "sluice schema add orders-value order.proto -r geo/address.proto=address",
     schema_add_options, schema_add, 2, 2, CLI_WORD, DESTROYS_NOTHING},
    {"schema check", "SUBJECT FILE", "check whether a schema is compatible, without registering it",
     "Exits with status 1, and prints the registry's reasons, if it is not.", schema_add_options,
     schema_check, 2, 2, CLI_WORD, DESTROYS_NOTHING},
    {"schema delete", "SUBJECT [VERSION]", "delete a subject, or one of its versions",
     "Without --permanent the deletion is soft: consumers still find the schemas by their ids.",
     schema_delete_options, schema_delete, 1, 2, CLI_WORD, DESTROYS_IF_CONFIRMED},
    {"schema compatibility", "[SUBJECT]",
     "show or change the compatibility level of a subject, or the global one",
     "sluice schema compatibility orders-value --set full_transitive", schema_compatibility_options,
     schema_compatibility, 0, 1, CLI_WORD, DESTROYS_NOTHING},
    {"schema mode", "[SUBJECT]", "show or change the mode of a subject, or the global one", NULL,
     schema_mode_options, schema_mode, 0, 1, CLI_WORD, DESTROYS_NOTHING},
    {"schema alias", "NAME", "show or change the subject that a name is an alias of",
     "Requests for the versions of NAME then go to that subject.\n\nsluice schema alias sales-value --set "
     "orders-value",
     schema_alias_options, schema_alias, 1, 1, CLI_WORD, DESTROYS_NOTHING},
    {"registry serve", "", "run a schema registry outside a broker",
     "It has Confluent's REST API, and keeps its data in a topic of the cluster. A broker runs the same "
     "registry with sluice.registry.listener. "
     "Any number of them may serve one topic. REGISTRY.md lists the variables of --from-env.\n\n"
     "sluice registry serve -b kafka:9092 --listen :8081",
     registry_serve_options, registry_serve_command, 0, 0, CLI_WORD, DESTROYS_NOTHING},
    {"registry status", "", "show what the schema registry's topic holds, and whether it allows changes",
     "Reads the topic, so no registry has to be running. SUSPECT_RECORDS counts records that are unreadable "
     "or contradict others.",
     registry_status_options, registry_status_command, 0, 0, CLI_WORD, DESTROYS_NOTHING},
    {"registry take-over", "", "allow changes to schemas that another registry wrote, or that were imported",
     "Skips some ids, ends IMPORT mode, and makes the brokers refuse other writers to the topic, and its "
     "deletion. It can be repeated.",
     registry_take_over_options, registry_take_over_command, 0, 0, CLI_WORD, DESTROYS_IF_CONFIRMED},
    {"registry release", "", "hand the schema registry's topic to another registry",
     "Sluice's registries become read-only, and the topic accepts producers again and can be deleted.",
     registry_release_options, registry_release_command, 0, 0, CLI_WORD, DESTROYS_NOTHING},
    {"registry export", "", "print all schemas and settings as JSON Lines",
     "Includes soft-deleted versions.\n\nsluice registry export > schemas.jsonl", schema_registry_options,
     registry_export_command, 0, 0, CLI_WORD, DESTROYS_NOTHING},
    {"registry import", "FILE", "register exported schemas with their ids and versions",
     "Puts an empty registry into IMPORT mode, and leaves it there until `sluice registry take-over`. It can "
     "be "
     "repeated: versions that are "
     "there already are skipped, and one that has another id is an error.",
     registry_import_options, registry_import_command, 1, 1, CLI_FILE, DESTROYS_AS_NAMED},
    {"registry copy", "URL", "copy all schemas from another registry, with their ids and versions",
     "An export from URL and an import, in one step. -X and the profile apply only to the target.\n\n"
     "sluice registry copy https://old:8081 --source-config old.properties --every 1m",
     registry_copy_options, registry_copy_command, 1, 1, CLI_WORD, DESTROYS_AS_NAMED},
    {"group list", "", "list consumer groups", NULL, NULL, group_list, 0, 0, CLI_WORD, DESTROYS_NOTHING},
    {"group describe", "GROUP...", "show a group's members, assignments, committed offsets and lag",
     "On a terminal it also names the dead-letter topic of a share group. Scripts get that from `sluice "
     "config get group NAME`.",
     NULL, group_describe, 1, -1, CLI_GROUP, DESTROYS_NOTHING},
    {"group lag", "[GROUP...]", "show consumer lag by group and topic",
     "A partition that is assigned and has no committed offset counts with all its records, and deleted "
     "records do not count. The console and the metrics count in the same way. "
     "UNCOUNTED has the records in the topic's other partitions, which the group will read or skip as its "
     "offset reset policy says.",
     LAG, group_lag, 0, -1, CLI_GROUP, DESTROYS_NOTHING},
    {"group reset", "GROUP [TOPIC...] --to PLACE",
     "reset a group's committed offsets, or a share group's start offsets",
     "The group must have no active members. Without TOPIC, every partition of the topics that it has "
     "offsets in is reset.\n\n"
     "sluice group reset billing orders --to 2026-01-31T08:00\n"
     "sluice group reset billing-v2 --to-group billing\n\n" PLACES
     " +N and -N count from the committed offset, and skip partitions without one. An offset beyond the end "
     "of all partitions is rejected.\n\n"
     "--to-group and --to-file reset only the partitions that they have an offset for, and reject one beyond "
     "the end of its partition. "
     "The file's fields may also be separated by blanks. If its lines begin with a group, as when "
     "kafka-consumer-groups exports several, "
     "only those of GROUP are used.",
     RESET, group_reset, 1, -1, CLI_GROUP, DESTROYS_IF_CONFIRMED},
    {"group delete", "GROUP...", "delete groups and their committed offsets", NULL, SURE, group_delete, 1, -1,
     CLI_GROUP, DESTROYS_IF_CONFIRMED},
    {"transaction list", "", "list transactional ids and their states", NULL, transaction_list_options,
     transaction_list, 0, 0, CLI_WORD, DESTROYS_NOTHING},
    {"transaction describe", "ID...", "show a transaction's producer, timeout, start and partitions", NULL,
     NULL, transaction_describe, 1, -1, CLI_WORD, DESTROYS_NOTHING},
    {"transaction hanging", "[TOPIC]", "find hanging transactions",
     "A hanging transaction is open in a partition, and no coordinator will end it. It holds back the last "
     "stable offset, and so read_committed consumers and compaction.",
     transaction_hanging_options, transaction_hanging, 0, 1, CLI_TOPIC, DESTROYS_NOTHING},
    {"transaction abort", "[ID]", "abort an open or a hanging transaction",
     "With a transactional id, its coordinator aborts the transaction in all partitions and fences the "
     "producer. "
     "A hanging transaction is named by its partition and start offset.\n\n"
     "sluice transaction abort billing-7\n"
     "sluice transaction abort -t orders -p 3 --start-offset 1200",
     transaction_abort_options, transaction_abort, 0, 1, CLI_WORD, DESTROYS_IF_CONFIRMED},
    {"quota list", "", "list client quotas", NULL, quota_options, quota_list, 0, 0, CLI_WORD,
     DESTROYS_NOTHING},
    {"quota set", "KEY=VALUE...", "set quotas of a user, a client id or an IP address",
     "The keys are producer_byte_rate, consumer_byte_rate, request_percentage and controller_mutation_rate; "
     "for an "
     "address, connection_creation_rate. Each broker applies them by itself. "
     "A user's quota, even the default, overrides that of a client id alone; the command warns of that.\n\n"
     "sluice quota set --user alice producer_byte_rate=10MiB\n"
     "sluice quota set --default client-id consumer_byte_rate=50MiB",
     quota_options, quota_set, 1, -1, CLI_WORD, DESTROYS_NOTHING},
    {"quota delete", "[KEY...]", "delete quotas; without KEY, all of that user, client id or address", NULL,
     quota_options, quota_delete, 0, -1, CLI_WORD, DESTROYS_AS_NAMED},
    {"acl list", "[USER [OPERATION...]]", "list ACLs: all, a user's, or those that apply to a resource", NULL,
     acl_options, acl_show, 0, -1, CLI_WORD, DESTROYS_NOTHING},
    {"acl allow", "USER OPERATION...", "add ACLs that allow a user operations",
     "sluice acl allow alice produce --topic 'orders.*'\n"
     "sluice acl allow bob consume --topic orders.eu --group billing\n\n"
     "USER * is everybody. The operations are read, write, create, delete, alter, describe, "
     "describe-configs, "
     "alter-configs, cluster-action, idempotent-write, create-tokens, describe-tokens, two-phase-commit, "
     "all. produce is write and describe on topics and transactional ids; consume is read and describe on "
     "topics, and read on groups.",
     acl_options, acl_allow, 2, -1, CLI_WORD, DESTROYS_NOTHING},
    {"acl deny", "USER OPERATION...", "add ACLs that deny a user operations; deny overrides allow",
     "It fails for a name that no topic can have, such as *.pii, but adds the other denials.", acl_options,
     acl_deny, 2, -1, CLI_WORD, DESTROYS_NOTHING},
    {"acl remove", "USER [OPERATION...]", "remove a user's allow and deny ACLs",
     "An omitted operation, resource or host matches any.", acl_remove_options, acl_remove, 1, -1, CLI_WORD,
     DESTROYS_IF_CONFIRMED},
    {"acl declare", "[FILE]", "add a list of grants, and revoke those that only an earlier list had",
     "sluice acl allow billing consume --topic orders --json >>grants.json\n"
     "sluice acl declare grants.json\n\n"
     "Reads grants as `acl allow --json` prints them, from standard input if no FILE is given. Each is "
     "remembered as a second ACL, for the principal Declared:User:NAME, which allows nothing. Denials and "
     "grants that were never declared stay. A cluster has one such list, and the Helm chart uses it for "
     "auth.acls.",
     acl_declare_options, acl_declare, 0, 1, CLI_WORD, DESTROYS_IF_CONFIRMED},
    {"acl check", "USER OPERATION...", "check whether the ACLs authorize an operation, and which ACL decides",
     "Exits with status 1 unless every operation is known to be allowed. It takes super.users and "
     "allow.everyone.if.no.acl.found from one broker, which needs DescribeConfigs on the cluster. If it "
     "cannot "
     "read them, ALLOWED is yes or unknown.",
     acl_options, acl_check, 2, -1, CLI_WORD, DESTROYS_NOTHING},
    {"config get", "topic|broker|group|metrics [NAME] [KEY...]",
     "show configuration values and their sources",
     "sluice config get topic orders retention.ms\n"
     "sluice config get broker 1\n\n"
     "broker without an id, or broker default, shows the cluster-wide dynamic configuration.",
     NULL, config_get_command, 1, -1, CLI_WORD, DESTROYS_NOTHING},
    {"config diff", "topic|broker|group|metrics [NAME]",
     "show configuration values that differ from their defaults", NULL, NULL, config_diff_command, 1, 2,
     CLI_WORD, DESTROYS_NOTHING},
    {"config set", "topic|broker|group|metrics NAME KEY=VALUE...", "change dynamic configuration",
     "It warns of the records that a shorter retention expires, and then asks for confirmation.\n\n"
     "sluice config set broker default log.retention.ms=604800000",
     UNSET, config_set_command, 2, -1, CLI_WORD, DESTROYS_IF_CONFIRMED},
    {"status", "", "show a summary of the cluster's health",
     "The cluster is healthy, degraded, unavailable or unknown; the reasons go to standard error. Exits with "
     "status 0 if every partition is known to accept writes with acks=all, and the controller quorum is not "
     "lost. Needs Describe on the cluster. A node has 5s to respond, or --timeout.",
     NULL, status_show, 0, 0, CLI_WORD, DESTROYS_NOTHING},
    {"cluster", "", "show each node's roles, state, metadata lag, replicas and version",
     "LAG is in records of the KRaft metadata log. Exits with status 1 if a node is sick, is fenced, does "
     "not respond, is joining the quorum or has out-of-sync replicas, and if the cluster's health is "
     "unavailable or unknown. The reasons go to standard error; that of a sick or slow node is also in "
     "the JSON field reason. A table gets the column MAINTENANCE while a broker is demoted or cordoned, or a "
     "reassignment adds or removes its replicas.",
     NULL, cluster_nodes, 0, 0, CLI_WORD, DESTROYS_NOTHING},
    {"may-stop", "NODE", "exit with status 0 if a node can be stopped or restarted safely",
     "Lists the partitions that would refuse writes without the node. Exits with status 1 if waiting or a "
     "repair can still protect one of them or the controller quorum, and if it cannot tell. Partitions that "
     "no waiting can protect, such as those with one replica, are listed but do not block.\n\n"
     "sluice may-stop 2 --wait 1h && systemctl restart sluice",
     MAY_STOP, health_may_stop, 1, 1, CLI_WORD, DESTROYS_NOTHING},
    {"clock show", "", "show each broker's clock, and whether expiry follows it",
     "EXPECTED is the time that the broker would have without recent jumps of its clock. Exits with status 1 "
     "if a broker does not trust its clock. Needs Describe on the cluster.",
     NULL, clock_show, 0, 0, CLI_WORD, DESTROYS_NOTHING},
    {"clock accept", "", "let a real jump of the clock take effect on expiry now",
     "Shows the clocks, and has each node accept its own if that agrees with this machine's. Records and "
     "offsets that are too old by the new time are then deleted. Exits with status 1 unless all brokers "
     "trust their clock afterwards. Needs Describe and AlterConfigs on the cluster.",
     SURE, clock_accept, 0, 0, CLI_WORD, DESTROYS_IF_CONFIRMED},
    {"spread", "[TOPIC...]", "reassign partitions to balance replicas and leaders across brokers",
     "Covers all topics if none is given. Spreads each partition's replicas across racks, then balances the "
     "replicas and preferred leaders of each topic, then the totals per broker, copying as few replicas as "
     "possible. With --by bytes it instead brings each broker within 10 % of the mean size. Cordoned brokers "
     "get no replicas, and no broker gets more than it has space for. Waits for the reassignment, which "
     "continues if the command is interrupted. --throttle replaces the replication throttles of the brokers "
     "and of the topics that move, and restores them at the end; after an interruption, the next run "
     "does.\n\n"
     "sluice spread --replicas 3\n"
     "sluice spread --by bytes --throttle 50MiB\n"
     "sluice spread --cancel",
     SPREAD, spread_run, 0, -1, CLI_TOPIC, DESTROYS_IF_CONFIRMED},
    {"broker decommission", "ID...", "remove brokers or controllers from the cluster, running or dead",
     "Cordons the nodes, moves their replicas to the other brokers, removes them from the KRaft quorum and "
     "unregisters them. It exits with 0 only when no replica is left, and their disks may then be deleted. "
     "If it is interrupted, run it again. It asks before it leaves fewer than three voters.\n\n"
     "sluice broker decommission 4 5 --throttle 50MiB",
     DECOMMISSION, broker_decommission, 1, -1, CLI_WORD, DESTROYS_AS_NAMED},
    {"broker recommission", "ID...", "undo a decommission, or allow a node id to be used again",
     "Cancels the moves off the nodes, removes their cordon, and lets them register and vote again. Replicas "
     "that have moved stay where they are until `sluice spread`.",
     SURE, broker_recommission, 1, -1, CLI_WORD, DESTROYS_NOTHING},
    {"broker demote", "ID...", "move all leaderships off brokers, which keep their replicas",
     "Until it is promoted, such a broker is elected only where no other replica can lead. No data is "
     "copied.",
     LEADERS, broker_demote, 1, -1, CLI_WORD, DESTROYS_AS_NAMED},
    {"broker promote", "ID...", "give demoted brokers their leaderships back", NULL, LEADERS, broker_promote,
     1, -1, CLI_WORD, DESTROYS_AS_NAMED},
    {"drain", "BROKER DIR", "move all partitions out of a log directory, while the broker serves them",
     "Cordons DIR, moves its partitions to the broker's other log directories, and shows the progress on "
     "standard error. The moves continue if the command is interrupted; run it again to wait for them. "
     "--throttle sets replica.alter.log.dirs.io.max.bytes.per.second on the broker, and removes it when DIR "
     "is empty. DIR stays in cordoned.log.dirs. The metadata log, __cluster_metadata-0, does not move.\n\n"
     "sluice drain 1 /disk2/sluice --throttle 50000000",
     DRAIN, drain_run, 2, 2, CLI_WORD, DESTROYS_NOTHING},
    {"ready", "", "exit with status 0 if the broker is ready for clients",
     "Fails when /readyz does, for example for a fenced broker or a stalled disk. For health checks: "
     "HEALTHCHECK CMD sluice ready --from-env\n\n"
     "In a rolling restart, run this before you stop the next broker:\n\n"
     "sluice ready -b HOST:PORT --in-sync --wait 1h",
     READY, status_ready, 0, 0, CLI_WORD, DESTROYS_NOTHING},
    {"top", "[TOPIC...]", "show the traffic by topic, client or user, and how busy the brokers are",
     "Bytes and requests are means of the last 5 to 10 seconds over all brokers, without replication, and "
     "need Describe on the cluster. With TOPIC, only the records of those topics count. With --by, the exit "
     "status is 1 if a broker did not report. RECORDS/BATCH is the mean size of the produced batches. "
     "A terminal also shows each broker's busiest thread, and its disk's share of a stated or measured "
     "limit; scripts get those with --by broker.",
     TOP, top_show, 0, -1, CLI_TOPIC, DESTROYS_NOTHING},
    {"slow", "", "list the slowest requests of the last two minutes",
     "Each is shown with its partition, its longest stage, the follower that it waited for longest, and as "
     "PEER the coordinator, controller or leader that it waited for. A wait that the client asked for, such "
     "as a join or a long poll, does not count. "
     "Needs Describe on the cluster. The exit status is 1 if a broker did not report. The default of "
     "--timeout is 5s.",
     NULL, slow_show, 0, 0, CLI_WORD, DESTROYS_NOTHING},
    {"bundle", "[FILE]", "write a support bundle, without secrets or records",
     "Writes the cluster's state, and each broker's configuration, metrics and recent log, to a new .tar.gz "
     "file (default: sluice-bundle-TIME.tar.gz). What cannot be collected is named on standard error and in "
     "missing.txt, and the exit status is still 0. The default of --timeout is 5s.",
     NULL, bundle_write, 0, 1, CLI_FILE, DESTROYS_NOTHING},
    {"doctor", "", "check client connections, the cluster's health and the production checklist",
     "Connects from this host to every address in the brokers' advertised.listeners, and reports those that "
     "are unreachable or belong to another cluster. Warns about settings that a Sluice broker accepts but "
     "cannot honor, a disk at its limit, too few or too many shards and a log directory on a laptop's bind "
     "mount, and shows each "
     "broker's memory plan. Reports what `sluice status` finds, and warns where the cluster falls short of "
     "the production checklist. Exits with status 1 for a problem, and if the cluster's health is unknown.",
     DOCTOR, doctor, 0, 0, CLI_WORD, DESTROYS_NOTHING},
    {"console serve", "", "run the web console for any Kafka cluster",
     "On a terminal it prints a sign-in link.", SERVE, console_serve_command, 0, 0, CLI_WORD,
     DESTROYS_NOTHING},
    {"console link", "[FILE]", "print a single-use sign-in link for the console",
     "The link is valid for ten minutes. FILE contains the token; the default is sluice.token in the usual "
     "log directories.",
     LINK, console_link_command, 0, 1, CLI_FILE, DESTROYS_NOTHING},
    {"api", "[NAME [JSON|-]]", "send any Kafka protocol request, written in JSON",
     "Prints the response, and exits with 1 if an error code in it is set, except for single partitions in "
     "Metadata or in an ElectLeaders for all partitions. "
     "Without --api-version it uses the highest version that has all given fields. "
     "Fields have Kafka's names, and bytes are in base64. Without NAME it lists the "
     "APIs that the broker supports.\n\n"
     "sluice api DescribeCluster\n"
     "sluice api Metadata '{\"topics\":[{\"name\":\"orders\"}]}'",
     API, api_call, 0, 2, CLI_WORD, DESTROYS_AS_NAMED},
    {"user list", "", "list SCRAM users", "Users in the brokers' sluice.users are not listed.", NULL,
     user_list, 0, 0, CLI_WORD, DESTROYS_NOTHING},
    {"user set", "NAME", "create a SCRAM user, or change the password",
     "Prompts for the password, or reads it from the first line of standard input.", user_set_options,
     user_set, 1, 1, CLI_WORD, DESTROYS_AS_NAMED},
    {"user delete", "NAME", "delete a SCRAM user",
     "Sluice closes the user's connections, except on a cluster's inter-broker and controller listeners. "
     "There, and in Kafka, they stay until their session expires (connections.max.reauth.ms).",
     SURE, user_delete, 1, 1, CLI_WORD, DESTROYS_IF_CONFIRMED},
    {"user declare", "[NAME...]",
     "remember a list of SCRAM users, and delete those that only an earlier list had",
     "It sets no password. Each name is remembered as an ACL for the principal Declared:Password:NAME, which "
     "allows nothing. Users that no list has had stay. The Helm chart runs this for auth.storedUsers.",
     user_declare_options, user_declare, 0, -1, CLI_WORD, DESTROYS_IF_CONFIRMED},
    {"profile list", "", "list connection profiles", NULL, NULL, profile_list, 0, 0, CLI_WORD,
     DESTROYS_NOTHING},
    {"profile add", "NAME HOST:PORT,...",
     "save a cluster's bootstrap servers and client properties as a profile",
     "The client properties of -X, also those in a file, are saved with it.\n\n"
     "sluice profile add prod kafka1:9093 -X client.properties\n\n"
     "Profiles are stored in ~/.config/sluice/config, which only its owner can read, as "
     "NAME.bootstrap.servers=HOST:PORT,... and NAME.KEY=VALUE; profile=NAME "
     "selects the current one. Adding a profile again keeps the properties that are not given. "
     "Relative paths are saved as absolute ones, also in ${file:PATH:KEY}. With -b, and with "
     "--bootstrap-server of Kafka's tools, the current profile's "
     "properties apply only to its own addresses, and only without -X; -P applies them to any.",
     NULL, profile_add, 2, 2, CLI_PROFILE, DESTROYS_AS_NAMED},
    {"profile use", "NAME", "select the current profile", NULL, NULL, profile_use, 1, 1, CLI_PROFILE,
     DESTROYS_NOTHING},
    {"completion", "bash|zsh|fish", "print a shell completion script",
     "source <(sluice completion bash)\n"
     "sluice completion zsh > \"${fpath[1]}/_sluice\"\n"
     "sluice completion fish > ~/.config/fish/completions/sluice.fish",
     NULL, completion, 1, 1, CLI_WORD, DESTROYS_NOTHING},
    {0}};

// What other tools call a word of ours.
static const char *usual(const char *word)
{
    static const char *const synonyms[][2] = {{"ls", "list"}, {"rm", "delete"}, {"txn", "transaction"}};
    for (size_t i = 0; i < SL_ARRAY_LEN(synonyms); i++)
        if (strcmp(word, synonyms[i][0]) == 0)
            return synonyms[i][1];
    return word;
}

const struct cli_command *cli_find(const char *first, const char *second, bool *two)
{
    char both[64];
    snprintf(both, sizeof(both), "%.30s %.30s", usual(first), usual(second));
    if (strcmp(both, "topic consume") == 0 || strcmp(both, "topic produce") == 0) {
        const struct cli_command *k = cli_find(second, "", two);
        *two = true;
        return k;
    }
    for (const struct cli_command *k = cli_commands; k->name; k++) {
        *two = strchr(k->name, ' ') != NULL;
        if (strcmp(k->name, *two ? both : first) == 0)
            return k;
    }
    return NULL;
}
