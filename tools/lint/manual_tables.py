"""The manual's tables of alerts, limits and JSON fields, from their sources. `tools/lint/lint --write-tables` writes them.

Each table ends its page. What precedes it is written by hand, or in CLI.md by `sluice docs cli`.
"""

import re
from collections.abc import Callable, Iterator

Read = Callable[[str], str]
STRING = r'"(?:[^"\\]|\\.)*"'

# The first pattern that is found in an alert's name decides.
RUNBOOKS = {
    "Registry": "[Schema registry](REGISTRY.md#monitoring)",
    "Mirror": "[Mirroring](MIRROR.md#monitoring)",
    "Tier": "[Tiered storage](RUNBOOKS.md#tiered-storage)",
    "Unclean": "[Offsets beyond the end](RUNBOOKS.md#a-committed-offset-is-beyond-the-end)",
    "Down|KafkaPartitions|Controller|Voter|Tombstones": "[A node is down](RUNBOOKS.md#a-node-is-down)",
    "DirectoryOffline": "[Replacing a disk](DISKS.md#replacing-a-disk)",
    "DiskStalled|Suspended": "[Unhealthy brokers](CLUSTER.md#unhealthy-brokers)",
    "Stuck": "[Stuck requests](internals/resources.md#stuck-requests)",
    "Clock": "[Clocks](OPERATIONS.md#clocks-and-expiry)",
    "Full": "[Full disk](DISKS.md#full-disk)",
    "SlowFollower": "[High produce latency](RUNBOOKS.md#high-produce-latency-a-slow-follower)",
    "SlowReplica": "[A slow node](RUNBOOKS.md#a-slow-node)",
    "SlowCommits|DiskAtLimit": "[Disk limits](SIZING.md#disk-limits-iops-and-throughput)",
    "Scrub": "[Scrubbing](DISKS.md#progress-and-findings)",
    "Damaged": "[Corrupt records](RECOVERY.md#corrupt-records)",
    "Compaction": "[Compaction](RUNBOOKS.md#compaction-falls-behind)",
    "Stalls": "[Logging](#logging)",
    "Limit|Refusing": "[Limits](SIZING.md#limits)",
    "Descriptors|Shortage": "[Open files](SIZING.md#open-files)",
    "ResponseMemory": "[Memory for responses](SIZING.md#memory-for-responses)",
    "DeadLetters|Handshakes|Authentications": "[Warnings](HEALTH.md#warnings)",
    "Keystore|Certificate": "[Rotating certificates](SECURITY.md#rotating-certificates)",
    "OAuth": "[OAuth](SECURITY.md#oauth-and-oidc)",
    "Uring": "[Without io_uring](INSTALL.md#without-io_uring)",
    "Transaction": "[Transactions](CLIENTS.md#transactions)",
    "ConsumerGroup": "[Consumer lag](RUNBOOKS.md#consumer-lag)",
    "": "[Troubleshooting](RUNBOOKS.md#troubleshooting)",
}

# The file in tools/cli/commands, and the function there, that prints each command's rows.
COMMANDS = {
    "status": "health print_summary_row",
    "cluster": "health cluster_nodes",
    "may-stop": "health print_risks",
    "doctor": "doctor doctor",
    "top --by broker": "top print_headroom_rows",
    "slow": "slow slow_show",
    "clock show": "clock survey",
    "config get": "config show",
    "topic list": "topic topic_list",
    "topic describe": "topic describe_rows",
    "topic size": "topic topic_size",
    "topic trim": "topic_trim report",
    "topic restore": "topic_restore copy_all",
    "copy": "copy copy_all",
    "group list": "group_command group_list",
    "group describe": "group_command print_parts",
    "group lag": "group_command print_lag",
    "group reset": "group_reset print",
    "transaction list": "transaction_command transaction_list",
    "transaction describe": "transaction_command transaction_describe",
    "transaction hanging": "transaction_command transaction_hanging",
    "user list": "user user_list",
    "acl list": "acl_command print",
    "acl check": "acl_command acl_check",
    "quota list": "quota quota_list",
    "spread": "rebalance_plan rebalance_print",
    "drain": "drain print_plan",
    "registry status": "registry show_status",
}

# docs/internals/resources.md derives them.
LIMIT_DEFAULTS = {
    "groups_bytes": "Up to a third of memory; a sixth with three replicas",
    "transactional_ids_bytes": "Up to a third of memory; an eighth with three replicas",
    "producer_entries": "Up to about a million per GiB",
    "metadata_bytes": "About two fifths of memory, and at most 4 GiB",
    "segments": "65,536 per GiB",
    "aborted_transactions": "Up to about six million per GiB",
    "group_record_bytes": "1 MiB",
    "connections": "By `ulimit -n`, and at most 14,336 per GiB",
    "unauthenticated_connections": "1,024 per listener",
    "waiting_fetches": "At least 100,000",
    "fetch_sessions": "1,000 for all threads",
    "share_sessions": "2,000",
    "share_partitions": "Up to about 170,000 per GiB for all threads",
    "share_session_partitions": "Four times `share_partitions`",
    "quota_entities": "256 to 20,000, by memory",
    "client_metrics_bytes": "At least a 64th of memory",
    "state_bytes": "About half of memory",
}
WITHOUT_GAUGE = [("state_bytes", "the memory that the other kinds share. It has no metric; the log and `sluice doctor` warn of it")]


def joined(code: str) -> str:
    """The text of the C string literals in a piece of code."""
    return "".join(literal[1:-1] for literal in re.findall(STRING, code))


def alerts(read: Read) -> Iterator[list[str]]:
    yield ["Alert", "Severity", "After", "Meaning", "Runbook"]
    for rule in read("docs/monitoring/alerts.yaml").split("- alert: ")[1:]:
        name, fields = rule.split()[0], dict(re.findall(r"^ +(\w+): (.*)", rule, re.M))
        message = re.sub(r"\{\{ \$labels\.(\w+) \}\}", lambda m: m[1].upper(), fields["summary"].strip('"'))
        message = re.sub(r"\{\{.*?\}\}B?", "N", re.sub(r"(?<!\(cause): .*", "", message))  # the alert itself has the advice
        runbook = next(link for pattern, link in RUNBOOKS.items() if re.search(pattern, name))
        yield [f"`{name}`", re.findall(r"severity: (\w+)", rule)[0], fields.get("for", ""), message, runbook]


def limits(read: Read) -> Iterator[list[str]]:
    yield ["`limit`", "Counts", "Default", "At the limit"]
    source = read("engine/base/limit_gauges.c")
    advice = {name: joined(text) for name, text in re.findall(rf'\{{"(\w+)", \w+,((?:\s*{STRING})+)\}}', source)}
    gauges = r'"sluice_limit_used", "limit=\\"(\w+)\\"".*\n *"Use of a limit: (.*)"'
    for name, counts in re.findall(gauges, read("engine/base/metrics_table.h")) + WITHOUT_GAUGE:
        text = advice.get(name, "[It has no key](internals/memory.md#limits-without-a-key)")
        text = re.sub(r"^At the limit, (\w)| at the limit(?=:)", lambda m: (m[1] or "").upper(), text)  # the column's heading says so
        text = re.sub(r"(?<= )(\w+(\.\w+)+|__\w+|ulimit -n)", r"`\1`", text)
        yield [f"`{name}`", counts[0].upper() + counts[1:].replace("reactor", "thread"), LIMIT_DEFAULTS[name], text]


def json_fields(read: Read) -> Iterator[list[str]]:
    yield ["Command", "Numbers", "Other fields"]
    for command, place in COMMANDS.items():
        file, function = place.split()
        source = read(f"tools/cli/commands/{file}.c").replace("\\\n", "")
        call = re.search(rf"^\w.*\b{function}\([^;{{]*\)\n\{{(?:(?!^\}})[\s\S])*?out_begin\(([^;]*)\);", source, re.M)
        if not call:
            raise LookupError(f"{function} in {file}.c prints no rows: correct COMMANDS in tools/lint/manual_tables.py")
        columns = call[1]
        for macro, text in re.findall(r"^#define (\w+_COLUMNS) (.*)", source, re.M):
            columns = columns.replace(macro, text)
        names = max((joined(choice).split() for choice in re.split(r"[?:]", columns)), key=len)  # the others are for --quiet or a terminal
        numbers = [f"`{name[1:]}`" for name in names if name[0] == "#"]
        yield [f"`sluice {command}`", ", ".join(numbers), ", ".join(f"`{name}`" for name in names if name[0] != "#")]


PAGES = {"docs/MONITORING.md": alerts, "docs/SIZING.md": limits, "docs/CLI.md": json_fields}
# What follows the output of `sluice docs cli`.
JSON_HEADING = "\n## JSON fields\n"
JSON_INTRODUCTION = """
With `--json`, fields are never renamed or removed, but new ones may appear. A value that is not known is `null`. Sizes are in bytes.
The sizes of a tiered topic or of a move appear only where they apply.
"""


def page(path: str, read: Read) -> str:
    """The page, with the table as its sources have it now."""
    heading, *rows = PAGES[path](read)
    lines = [f"| {' | '.join(cells)} |\n" for cells in (heading, *rows)]
    before = read(path).partition(f"\n| {heading[0]} |")[0]
    if PAGES[path] is json_fields:
        before = before.partition(JSON_HEADING)[0] + JSON_HEADING + JSON_INTRODUCTION
    return before + "\n" + lines[0] + "|---" * len(heading) + "|\n" + "".join(lines[1:])
