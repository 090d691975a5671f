"""Runs command lines as a user types them, with default ports and absolute paths, in namespaces of the test's own."""

import contextlib
import os
import pty
import re
import shutil
import signal
import subprocess
import sys

from . import runner, wire
from .results import check, same
from .wait import wait_until

UNSHARE, INSIDE = ["unshare", "--net", "--mount", "--map-root-user"], "SLUICE_TEST_NAMESPACES"


def enter_namespaces(args, *clients):
    """Starts this program again in them, after it has installed these clients. False: this machine allows none."""
    if INSIDE not in os.environ:
        if not shutil.which("ip") or subprocess.run([*UNSHARE, "true"], check=False).returncode:
            return False
        if clients:
            runner.install(args, *clients)  # the namespace has no network
        os.execvpe("unshare", [*UNSHARE, sys.executable, *sys.argv], {**os.environ, INSIDE: "1"})
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    return True


def headings(output):
    return {" ".join(line.split()) for line in output.splitlines() if re.fullmatch(r" *[A-Z][A-Z/ ]+", line)}


class Shell:
    """Somebody with a shell in an empty directory."""

    def __init__(self, root, build, deps):
        self.root, self.deps = root, deps
        self.env = {"PATH": f"{build}:{root}:{os.environ['PATH']}", "HOME": str(root), "NODE_PATH": f"{deps}/native/node_modules"}
        self.env["NODE_PATH"] += f":{deps}/registry_js/node_modules"
        self.env["PATH"] += f":{deps}"  # for sluice-decode, which sanitized builds lack
        self.env["ASAN_OPTIONS"] = os.environ["ASAN_OPTIONS"]  # see lib/findings.py
        self.env["KAFKA_LOG_DIRS"] = str(root / "volume")  # the default of --from-env is the machine's own
        (root / "kafka-configs.sh").symlink_to(build / "sluice")
        (root / "build").symlink_to(build)
        (root / "server.properties").write_text("group.initial.rebalance.delay.ms=0\noffsets.topic.num.partitions=1\n")
        for name in ("var/lib/somewhere", "var/tmp", "DIR", "disk1", "disk2"):
            (root / name).mkdir(parents=True)

    def local(self, line):
        """A benchmark may end as not valid, with status 4, because the test's machine is busy."""
        line = re.sub(r"(?<=[ =,:])/(?=\w)", f"{self.root}/", line.split(" #")[0])
        return re.sub(r"\S*sluice bench [^;|&\n]*", r"{ \g<0> || [ $? = 4 ]; }", line)

    def run(self, line):
        line = self.local(line).replace("rate=100000 duration.s=60", "rate=1000 duration.s=1")
        done = subprocess.run(["bash", "-eo", "pipefail", "-c", line], cwd=self.root, env=self.env, stdin=subprocess.DEVNULL,
                              capture_output=True, check=False, timeout=120)  # fmt: skip
        cut = b"problem:" in done.stdout and (self.root / "var/tmp/damaged-journal").exists()  # what was in the journal is missing
        same(int(cut), done.returncode, f"exit status of {line}: {done.stdout[-500:]} {done.stderr[-1000:]}")
        return done.stdout

    def shows(self, line, shown, status=0, typed=b""):
        """Only a terminal gets headings. With `typed` it is the input too."""
        screen, terminal = pty.openpty()
        os.write(screen, typed)
        keys = terminal if typed else subprocess.DEVNULL
        command, printed = ["timeout", "120", "bash", "-eo", "pipefail", "-c", self.local(line)], b""
        with subprocess.Popen(command, cwd=self.root, env=self.env, stdin=keys, stdout=terminal, stderr=terminal) as proc:
            os.close(terminal)
            with open(screen, "rb", 0) as output, contextlib.suppress(OSError):  # EIO once the command has ended
                while more := output.read(4096):
                    printed += more
        text = re.sub(r"\x1b\[[\d;]*\w", "", printed.decode())
        same(status, proc.returncode, f"exit status of {line}: {text}")
        same(set(), headings(shown) - headings(text), f"headings that {line} does not print: {text}")
        return text

    @contextlib.contextmanager
    def broker(self, line="sluiced server.properties", end=signal.SIGTERM, up=None, log="log"):
        log = self.root / log
        log.touch()
        with subprocess.Popen(["bash", "-c", f"exec env {self.local(line)} 2>{log}"], cwd=self.root, env=self.env) as proc:
            try:
                up = up or (lambda: wire.answers_api_versions("127.0.0.1", 9092))
                wait_until(lambda: proc.poll() is not None or up(), 60, line)
                check(proc.poll() is None, f"{line}: {log.read_text()}")
                yield
            finally:
                proc.send_signal(end)
        check(end == signal.SIGKILL or proc.returncode == 0, f"{line}: {log.read_text()}")

    def until(self, line, printed):
        wait_until(lambda: re.search(printed, self.run(f"{line} || true")), 60, f"{printed} from {line}")
