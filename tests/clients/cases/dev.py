"""`sluice dev` serves a test and leaves nothing behind, and a listener with port 0 gets a free port. For Sluice only."""

import contextlib
import json
import os
import pathlib
import pty
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import urllib.request

from lib import wire
from lib.findings import bare_environment
from lib.results import Unavailable, check, same
from lib.wait import free_port, wait_until

from cases.first_day import serving

ROUND_TRIP = "echo $0 | sluice produce orders && sluice consume orders -g billing -n 1"


class Place:
    """A directory that is the TMPDIR of `sluice dev`, and in which nothing may remain."""

    def __init__(self, ctx, name):
        self.ctx, self.tmp = ctx, ctx.tmp / name
        self.tmp.mkdir()
        self.env = {**bare_environment(), "TMPDIR": str(self.tmp)}
        self.env["PATH"] = f"{ctx.build}:{ctx.deps}:{self.env['PATH']}"

    @contextlib.contextmanager
    def start(self, *args, **more):
        options = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **more}
        with subprocess.Popen(["sluice", "dev", *map(str, args)], env=self.env, cwd=self.ctx.tmp, text=True, **options) as proc:
            try:
                yield proc
            finally:
                proc.kill()

    def run(self, *args, status=0):
        """Standard output and standard error."""
        with self.start(*args) as proc:
            out, err = proc.communicate(timeout=300)
        same(status, proc.returncode, f"exit status of {args}: {out}{err}")
        self.check_clean()
        return out, err

    @contextlib.contextmanager
    def serving(self, *args):
        """Yields the process, and what it has printed as JSON."""
        with self.start("--json", *args) as proc:
            line = proc.stdout.readline()
            check(line, "no addresses: " + ("" if line else proc.stderr.read()))
            yield proc, json.loads(line)

    def processes(self):
        """The brokers and commands inherit the variable."""
        found = []
        for environment in pathlib.Path("/proc").glob("[0-9]*/environ"):
            with contextlib.suppress(OSError):
                if f"TMPDIR={self.tmp}".encode() in environment.read_bytes().split(b"\0"):
                    found.append(int(environment.parent.name))
        return found

    def check_clean(self):
        same([], list(self.tmp.iterdir()), "temporary files")
        same([], self.processes(), "processes")


def metadata(address):
    host, port = address.split(":")
    with wire.Connection(host, int(port)) as c:
        return c.metadata()


def command(p):
    out, err = p.run("--topic", "orders", "--", "sh", "-c", f'test "$KAFKA_BROKERS" = "$SLUICE_BROKERS" && {ROUND_TRIP}', "hello")
    same("hello\n", out, f"what a group reads; {err}")
    p.run("--", "sh", "-c", "exit 7", status=7)
    p.run("--", "sh", "-c", "kill -9 $$", status=137)
    check("cannot run no-such-program" in p.run("--", "no-such-program", status=127)[1], "a missing program is not named")


def settings(p):
    script = "sluice config get broker 1 num.partitions -q; sluice config get topic users cleanup.policy -q; sluice topic list"
    out, err = p.run("--set", "num.partitions=5", "--topic", "orders,users:2:1:compact", "--print-settings", "--", "sh", "-ec", script)
    same("5\ncompact\norders\t5\t1\nusers\t2\t1\n", out, "settings and topics")
    check("\nnum.partitions=5\n" in err and "\ngroup.initial.rebalance.delay.ms=0\n" in err, err)
    check("write.caching" not in err and "flush" not in err, f"an acknowledgement may mean something else: {err}")


def refusals(p):
    """The command never runs."""
    with socket.create_server(("127.0.0.1", 0)) as taken:
        for args, status, words in (
            (["--set", "num.partitions=none"], 1, "num.partitions=none"),
            (["--set", "log.dirs=elsewhere"], 1, "follows from"),
            (["--topic", "orders:1:3"], 1, "--topic orders:1:3"),
            (["--topic", "orders:many"], 2, "--topic orders:many"),
            (["--port", taken.getsockname()[1]], 1, "Address already in use"),
            (["--nodes", "0"], 2, "from 1 to"),
            (["--console", "8080"], 2, "= before the port"),
        ):
            out, err = p.run(*args, "--", "echo", "ran", status=status)
            check(words in " ".join(err.split()) and not out, f"{args}: {out}{err}")


def no_command(p):
    check("a command must follow" in p.run("--", status=2)[1], "the reason is not named")


def alone(p):
    port = free_port()
    with p.serving("--port", port, "--registry", "--console") as (proc, said):
        same(f"127.0.0.1:{port}", said["brokers"], "the address")
        same([(1, "127.0.0.1", port, None)], metadata(said["brokers"]).brokers, "the brokers")
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        same([], json.load(direct.open(said["registry"] + "/subjects", timeout=60)), "the registry's subjects")
        check(b"<html" in direct.open(said["console"], timeout=60).read(), "the console has no page")
        proc.terminate()
        same(0, proc.wait(60), "exit status")
    p.check_clean()


def three_nodes(p):
    """A test kills a node, and goes on with the others."""
    with p.serving("--nodes", "3", "--topic", "orders:3") as (proc, said):
        for node in said["nodes"]:
            seen = metadata(node["address"])
            same(3, len(seen.brokers), "brokers")
            same([3] * 3, [len(replicas) for _, _, leader, replicas, _ in seen.topics["orders"][1] if leader > 0], "replicas")
        os.kill(said["nodes"][1]["pid"], signal.SIGKILL)
        same("sluice dev: node 2 was killed\n", proc.stderr.readline(), "the report")
        script = ROUND_TRIP.replace("produce", "produce --timeout 120s").replace("consume", "consume --timeout 120s")
        read = subprocess.check_output(["sh", "-c", script, "two"], env={**p.env, "SLUICE_BROKERS": said["brokers"]}, timeout=300)
        same(b"two\n", read, "what a group reads")
        for node in said["nodes"][::2]:
            os.kill(node["pid"], signal.SIGKILL)
        same(1, proc.wait(60), "exit status without nodes")
    p.check_clean()


def kept_directory(p):
    for nodes in (1, 3):
        kept = p.ctx.tmp / f"kept-{nodes}"
        kept.mkdir()
        (kept / "notes").write_text("mine")
        args = ("--nodes", nodes, "--dir", kept, "--topic", "orders", "--")
        p.run(*args, "sh", "-c", "echo kept | sluice produce orders")
        same("kept\n", p.run(*args, "sluice", "consume", "orders", "--to", "end")[0], "what the first run wrote")
        check(f"--nodes {nodes}" in p.run("--nodes", "2", "--dir", kept, "--", "true", status=1)[1], "another number of nodes starts")
        if nodes > 1:
            shutil.rmtree(kept / "node-3")
            script = 'sluice consume orders --to end && kill -STOP "${SLUICE_PIDS%%,*}"'
            said = p.run("--nodes", nodes, "--dir", kept.name, "--", "sh", "-c", script)[0]
            same("kept\n", said, "the records after a node's data was removed, and before a node is paused")
        same("mine", (kept / "notes").read_text(), "another file")


def interrupted(p):
    """Ctrl-C reaches the command once, whose clean-up still finds the broker."""
    script = "trap 'echo bye | sluice produce orders && exit 9' INT; echo running; while :; do sleep 0.05; done"
    keys, terminal = pty.openpty()

    def take_terminal():
        signal.signal(signal.SIGINT, signal.SIG_DFL)  # A shell has it ignored in a background job.
        os.setsid()
        os.close(os.open(os.ttyname(terminal), os.O_RDWR))

    with p.start("--topic", "orders", "--", "sh", "-c", script, stdin=terminal, preexec_fn=take_terminal) as proc:
        same("running\n", proc.stdout.readline(), "the command's output")
        os.write(keys, b"\x03")
        same(9, proc.wait(120), "exit status")
    os.close(keys)
    os.close(terminal)
    p.check_clean()
    with p.start("--", "sh", "-c", "echo running; exec sleep 600") as proc:
        proc.stdout.readline()
        proc.terminate()
        same(128 + signal.SIGTERM, proc.wait(120), "exit status")
    p.check_clean()


def interrupted_script(p):
    """A shell ends its script only if its child dies of the signal."""
    default = lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)  # noqa: E731
    with p.start("--", "sh", "-c", "echo running; exec sleep 600", preexec_fn=default) as proc:
        proc.stdout.readline()
        proc.send_signal(signal.SIGINT)
        same(-signal.SIGINT, proc.wait(120), "how it ends")
    p.check_clean()


def interrupted_start(p):
    """The signal comes while the nodes start."""
    with p.start("--nodes", "3", "--", "sleep", "600") as proc:
        wait_until(lambda: list(p.tmp.glob("*/node-3.log")), 60, "the nodes to start")
        proc.terminate()
        same(128 + signal.SIGTERM, proc.wait(120), "exit status")
    p.check_clean()


def killed(p):
    with p.start("--", "sh", "-c", "echo running; exec sleep 600") as proc:
        proc.stdout.readline()
        same(3, len(p.processes()), "processes")
        proc.kill()
        wait_until(lambda: not p.processes(), 60, "the broker and the command to end")


def twenty(p):
    with contextlib.ExitStack() as stack:
        procs = [stack.enter_context(p.start("--topic", "orders", "--", "sh", "-c", ROUND_TRIP, i)) for i in range(20)]
        for i, proc in enumerate(procs):
            out, err = proc.communicate(timeout=600)
            same((0, f"{i}\n"), (proc.returncode, out), f"status and record; {err}")
    p.check_clean()


def ordinary_user(p):
    """It also does without io_uring."""
    if os.getuid():
        raise Unavailable("the other tests have run as an ordinary user")
    with tempfile.TemporaryDirectory(dir="/var/tmp") as home:
        for program in ("sluice", "sluiced"):
            shutil.copy(p.ctx.build / program, home)
        os.chown(home, 64999, 64999)
        dev = ["sluice", "dev", "--set", "sluice.io=threads", "--topic", "orders", "--", "sh", "-c", ROUND_TRIP, "mine"]
        env = {"PATH": f"{home}:/usr/bin:/bin", "TMPDIR": home}
        read = subprocess.check_output(dev, env=env, cwd=home, user=64999, group=64999, extra_groups=[], timeout=300)
        same(b"mine\n", read, "what a group reads")
        same(["sluice", "sluiced"], sorted(os.listdir(home)), "files")


def port_zero(p):
    """Each listener advertises and logs its own port, also if the advertised port is 0."""
    keys = ["log.dirs=zero", "listeners=PLAINTEXT://127.0.0.1:0,OTHER://localhost:0", "sluice.journal.file.bytes=1048576"]
    keys += ["listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OTHER:PLAINTEXT"]
    for more in ([], ["advertised.listeners=PLAINTEXT://127.0.0.1:0,OTHER://localhost:0"]):
        with serving(p.ctx, "zero", [word for key in keys + more for word in ("--set", key)]) as log:
            found = re.search(r" serving .* listeners=PLAINTEXT://(127.0.0.1:\d+),OTHER://(localhost:\d+)\n", log())
            check(found, f"the log lacks the addresses: {log()}")
            for address in found.groups():
                same([address], [f"{host}:{port}" for _, host, port, _ in metadata(address).brokers], "the advertised address")
                same(0, subprocess.call(["sluice", "ready", "-b", address, "--wait", "60s"], env=p.env), "exit status of sluice ready")


TESTS = [port_zero, command, settings, refusals, alone, three_nodes, kept_directory, interrupted, interrupted_start, killed, twenty]
TESTS += [no_command, interrupted_script, ordinary_user]


def run(ctx):
    for test in () if ctx.upstream else TESTS:
        ctx.results.run(f"dev/{test.__name__}", lambda t=test: t(Place(ctx, t.__name__)))
