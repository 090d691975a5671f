"""The script of the chart's Job, run by the machine's shell against one broker. It needs no Kubernetes."""

import json
import os
import pathlib
import re
import subprocess
import tempfile

from .broker import Sluice
from .results import check, same
from .wait import wait_until

CONFIG = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
ODD = "it's $$ $(HOME) `x` \\n \"é\""


def revoking(render, build):
    """`render` makes the chart's manifests of values."""
    with tempfile.TemporaryDirectory() as root:
        broker = Sluice(build, build, root, CONFIG)
        profile = pathlib.Path(root, "sluice/config")
        profile.parent.mkdir()
        profile.write_text(f"profile=local\nlocal.bootstrap.servers={broker.bootstrap}\n")
        profile.chmod(0o600)
        try:
            broker.start()
            upgrades(render, {**os.environ, "XDG_CONFIG_HOME": root, "PATH": f"{build.resolve()}:{os.environ['PATH']}"})
            broker.stop()
        finally:
            broker.destroy()


def upgrades(render, env):
    def shell(script, status=0):
        done = subprocess.run(["sh", "-uc", script], input="", capture_output=True, text=True, check=False, env=env, timeout=120)
        same(status, done.returncode, f"exit status of {script}: {done.stdout}{done.stderr}")
        return done.stdout

    def job(*acls, status=0, users=None, **config):
        values = {"tls": {"secretName": "tls"}, "auth": {"secretName": "users", "acls": acls, **(users or {})}, "config": config}
        command = re.search(r"command: \[sh, -uc, (.*sluice ready --wait 1h.*)\]", render(values))
        check(command, f"no Job for {values}")
        shell(json.loads(command[1]).replace("$$", "$").replace("/etc/sluice-users/", '"$XDG_CONFIG_HOME"/'), status)

    def stored():
        rows = [json.loads(line) for line in shell("sluice acl list --json").splitlines()]
        return {" ".join(row[key] for key in ("permission", "principal", "operation", "name")) for row in rows}

    def expect(*acls):
        wait_until(lambda: {a for a in stored() if " Declared:" not in a} == {*acls}, 20, f"these ACLs alone: {acls}")

    reads = {"user": "billing", "operations": ["consume"], "topics": ["orders*"], "groups": [ODD]}
    writes = {"user": "billing", "operations": ["produce"], "topics": ["orders*"]}
    by_hand = ["ALLOW User:billing READ other", "DENY User:billing WRITE orders"]
    to_read = ["ALLOW User:billing READ orders", "ALLOW User:billing DESCRIBE orders", f"ALLOW User:billing READ {ODD}"]
    shell("sluice acl allow billing read --topic other && sluice acl deny billing write --topic 'orders*'")
    job(reads, writes, {"user": "shop", "operations": ["read"], "topics": ["pay"], "deny": True})
    kept = [*by_hand, "DENY User:shop READ pay"]
    expect(*kept, *to_read, "ALLOW User:billing WRITE orders")
    job(reads)
    expect(*kept, *to_read)
    job(reads | {"operations": ["consmue"]}, status=1)
    job(**{"allow.everyone.if.no.acl.found": True})
    shell("sluice acl declare", 1)
    shell("sluice acl list billing --json | sluice acl declare --yes", 1)  # it has a denial
    shell("echo '{}' | sluice acl declare --yes", 1)
    expect(*kept, *to_read)
    job()
    wait_until(lambda: stored() == {*kept}, 20, "only the denials and the grant that was added by hand")

    shell('cd "$XDG_CONFIG_HOME"; echo password | tee shop pay | sluice user set by-hand')
    for users, want in (({"storedUsers": ["shop", "pay"]}, {"shop", "pay"}), ({"storedUsers": ["pay"]}, {"pay"}),
                        ({"users": ["pay"]}, {"pay"}), ({}, set())):  # fmt: skip
        job(users=users)
        same({"by-hand", *want}, {json.loads(line)["user"] for line in shell("sluice user list --json").splitlines()}, f"users for {users}")
    same({*kept}, stored(), "ACLs after the last user has gone")
