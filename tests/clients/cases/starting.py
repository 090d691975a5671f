"""A broker that does not serve yet: signals, also as process 1; what systemd is notified of; directories in its sandbox."""

import concurrent.futures
import contextlib
import fcntl
import os
import pathlib
import shlex
import signal
import socket
import subprocess
import time
import urllib.request

from lib import batch, threads, wire
from lib.results import check, require, same
from lib.wait import free_port, wait_until

SMALL = {"sluice.reactors": 1, "sluice.journal.file.bytes": 8 << 20, "sluice.pool.bytes": 32 << 20}
UNSHARE = ["unshare"] + ([] if os.getuid() == 0 else ["--map-root-user"])
AS_INIT = [*UNSHARE, "--pid", "--fork", "--mount-proc", "--kill-child"]
SIGNALS = (signal.SIGTERM, signal.SIGINT)
PATIENCE = 30  # below the 45 s after which the kernel breaks a lease


def without_zookeeper():
    require("libzookeeper-st-dev")
    return {"zookeeper.connect": f"127.0.0.1:{free_port()}"}


def without_quorum(b):
    controller = f"127.0.0.1:{free_port()}"
    return {
        "process.roles": "broker,controller",
        "sluice.cluster.id": "c3RhcnRpbmctYnJva2Vycw",
        "controller.quorum.voters": f"1@{controller},2@127.0.0.1:{free_port()},3@127.0.0.1:{free_port()}",
        "controller.listener.names": "CONTROLLER",
        "listeners": f"PLAINTEXT://{b.bootstrap},CONTROLLER://{controller}",
    }


def waiting(ctx, name, absent, wrapper):
    b = ctx.broker(SMALL, name, wrapper, start=False)
    b.config |= without_zookeeper() if absent == "ZooKeeper" else without_quorum(b)
    return b


def logged(b, text):
    wait_until(lambda: text in b.log_path.read_text(), 60, f"the log to say '{text}'")


def child_of(proc):
    children = pathlib.Path(f"/proc/{proc.pid}/task/{proc.pid}/children")
    return int(wait_until(children.read_text, 60, "process 1"))


def ends(b, sig):
    os.kill(child_of(b.proc) if b.wrapper else b.pid, sig)
    wait_until(lambda: not b.alive(), PATIENCE, f"the end after {sig.name}")
    same(0, b.proc.returncode, f"exit status after {sig.name}")
    b.proc = None


def while_waiting(ctx, absent, wrapper):
    for sig in SIGNALS:
        b = waiting(ctx, f"{absent}-{sig.name}-{len(wrapper)}", absent, wrapper)
        b.spawn()
        if absent == "ZooKeeper":
            logged(b, "zookeeper waiting for")
        else:
            controller = int(b.config["listeners"].rpartition(":")[2])
            wait_until(lambda port=controller: wire.answers_api_versions("127.0.0.1", port), 60, "the controller listener")
        ends(b, sig)


@contextlib.contextmanager
def leased(path):
    """Whoever opens the file waits until the block ends (fcntl(2), Leases). Yields a function: does anybody wait?"""
    before = signal.signal(signal.SIGIO, signal.SIG_IGN)
    try:
        with open(path, "rb") as f:
            fcntl.fcntl(f, fcntl.F_SETLEASE, fcntl.F_WRLCK)
            yield lambda: fcntl.fcntl(f, fcntl.F_GETLEASE) != fcntl.F_WRLCK
    finally:
        signal.signal(signal.SIGIO, before)


def while_recovering(ctx, wrapper):
    """Recovery is held at the journal, then at a partition. Every acknowledged record is there afterwards."""
    b = ctx.broker(SMALL, f"recovery-{len(wrapper)}")
    values = [b"%d" % i for i in range(50)]
    with wire.Connection(b.host, b.port) as c:
        same(0, c.create_topic("kept", 4), "error of CreateTopics")
        c.wait_for_leaders("kept", 4)
        for p in range(4):
            same(0, c.produce("kept", p, batch.encode(values)).error, "error of Produce")
    b.kill()
    b.wrapper = wrapper
    journal = min(b.data.glob("sluice.journal.d/*.journal"))
    for sig, path in zip(SIGNALS, (journal, b.segments("kept")[2]), strict=True):
        with contextlib.ExitStack() as stack:
            wanted = wait_until(lambda p=path, s=stack: try_lease(s, p), 60, "the kernel to close the killed broker's files")
            b.spawn()
            wait_until(wanted, 60, f"recovery to open {path.name}")
            ends(b, sig)
    b.wrapper = []
    b.start()
    with wire.Connection(b.host, b.port) as c:
        c.wait_for_leaders("kept", 4)
        for p in range(4):
            got = [r.value for head, raw in batch.batches(c.fetch("kept", p, 0).records) for r in batch.decode_records(head, raw)]
            same(values, got, f"records of partition {p}")
    b.stop()


def try_lease(stack, path):
    try:
        return stack.enter_context(leased(path))
    except BlockingIOError:
        return None


def command_line(ctx):
    """The command line is process 1 under `docker run IMAGE sluice ...`."""
    with socket.create_server(("127.0.0.1", free_port())) as silent:
        silent.settimeout(60)
        command = [*AS_INIT, ctx.build / "sluice", "topic", "list", "-b", f"127.0.0.1:{silent.getsockname()[1]}"]
        for sig in SIGNALS:
            with subprocess.Popen(command, stderr=subprocess.DEVNULL) as p, silent.accept()[0]:
                os.kill(child_of(p), sig)
                same(128 + sig, p.wait(120), f"exit status after {sig.name}")


def notified(b, last):
    """Starts the broker under a service manager; what that receives, up to the message `last`."""
    name = f"sluice-test-{os.getpid()}-{b.port}"
    b.wrapper = ["env", f"NOTIFY_SOCKET=@{name}"]
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind("\0" + name)
        manager.settimeout(PATIENCE)
        b.spawn()
        messages = []
        while last not in messages:
            messages.append(manager.recv(300).decode())
    return messages


def service_manager(ctx):
    recovering = "STATUS=Recovering the log directories"
    alone = ctx.broker(SMALL, "notify-alone", start=False)
    same([recovering, "READY=1", "STATUS=Serving"], notified(alone, "STATUS=Serving"), "messages of a standalone broker")
    check(alone.serving(), "it is ready and does not serve")
    alone.stop()
    both = [waiting(ctx, f"notify-{absent}", absent, ()) for absent in ("ZooKeeper", "quorum")]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        zookeeper, quorum = pool.map(lambda b: notified(b, "READY=1"), both)
    same(["STATUS=Waiting for ZooKeeper", "READY=1"], zookeeper, "messages without ZooKeeper")
    same([recovering, "STATUS=Waiting for the controller quorum", "READY=1"], quorum, "messages without a quorum")
    for b in both:
        b.stop()


def metrics_with_clients(ctx):
    """Each network thread opens the port for itself, and only the first one makes the pages. They drift apart during a long wait."""
    endpoint = f"127.0.0.1:{free_port()}"
    controller, b = ctx.broker(SMALL, "controller", start=False), ctx.broker(SMALL, "metrics", start=False)
    quorum = without_quorum(b) | {"controller.quorum.voters": f"1@{controller.bootstrap}"}
    controller.config |= quorum | {"process.roles": "controller", "listeners": f"CONTROLLER://{controller.bootstrap}"}
    b.config |= quorum | {"process.roles": "broker", "listeners": f"PLAINTEXT://{b.bootstrap}", "node.id": 2}
    b.config |= threads.fused(8) | {"sluice.shards": 1, "sluice.metrics.listener": endpoint}
    controller.start()
    for _ in range(6):
        controller.proc.send_signal(signal.SIGSTOP)
        b.spawn()
        time.sleep(2)
        controller.proc.send_signal(signal.SIGCONT)
        wait_until(b.serving, b.start_limit, "the broker to serve", step=0.0005, max_step=0.0005)
        with urllib.request.urlopen(f"http://{endpoint}/metrics", timeout=PATIENCE) as page:
            same(200, page.status, "status of /metrics once a client has been served")
        b.stop()


def mounted(source, target, options):
    """A wrapper that gives the broker a mount of its own, as systemd does."""
    mount = shlex.join(["mount", "--bind", "-o", options, str(source), str(target)])
    return [*UNSHARE, "--mount", "sh", "-c", f'{mount} && exec "$@"', "sh"]


def sandbox(ctx):
    disk, private = ctx.tmp / "disk", ctx.tmp / "systemd-private-1-sluice.service-a" / "tmp"
    disk.mkdir()
    private.mkdir(parents=True)
    cure = f"ReadWritePaths={disk}/new/log"
    only = ctx.broker(SMALL | {"log.dirs": f"{disk}/new/log"}, "read-only", mounted(disk, disk, "ro"), start=False)
    only.spawn()
    same(1, only.proc.wait(60), "exit status with a read-only directory")
    logged(only, cure)
    second = ctx.broker(SMALL, "second", mounted(disk, disk, "ro"), start=False)
    second.config["log.dirs"] = f"{second.data},{disk}/new/log"
    second.start()
    second.stop()
    logged(second, cure)
    same(1, second.log_path.read_text().count("ReadWritePaths="), "directories that are called read-only")
    doomed = ctx.broker(SMALL | {"log.dirs": f"{disk}/kafka-logs"}, "private", mounted(private, disk, "rw"))
    doomed.stop()
    logged(doomed, "PrivateTmp=")


def new_volumes(ctx):
    """mkfs leaves lost+found, which only root may read."""
    broker = ctx.broker(SMALL, "volumes", start=False)
    volumes = [broker.data, broker.dir / "second"]
    broker.config["log.dirs"] = ",".join(map(str, volumes))
    for volume in volumes:
        (volume / "lost+found").mkdir(0, parents=True)
    for _ in range(2):
        broker.start()
        broker.stop()
    for volume in volumes:
        done = subprocess.run([ctx.build / "sluice", "log", "check", volume], capture_output=True, text=True, timeout=60, check=False)
        same(0, done.returncode, f"exit status of log check ({done.stdout}{done.stderr})")
        (volume / "lost+found").rmdir()


def run(ctx):
    if ctx.upstream:
        return
    ctx.results.run("starting/service-manager", lambda: service_manager(ctx), ctx.logs)
    ctx.results.run("starting/metrics-with-clients", lambda: metrics_with_clients(ctx), ctx.logs)
    ctx.results.run("starting/new-volumes", lambda: new_volumes(ctx), ctx.logs)
    wrappers = {"": []}
    if subprocess.run([*AS_INIT, "true"], capture_output=True, check=False).returncode == 0:
        wrappers["-as-process-1"] = AS_INIT
        ctx.results.run("starting/command-line-as-process-1", lambda: command_line(ctx))
        ctx.results.run("starting/sandbox", lambda: sandbox(ctx), ctx.logs)
    else:
        ctx.results.skip("starting as process 1 and in a sandbox", "no namespaces can be made here")
    for name, w in wrappers.items():
        ctx.results.run(f"starting/zookeeper{name}", lambda w=w: while_waiting(ctx, "ZooKeeper", w), ctx.logs)
        ctx.results.run(f"starting/quorum{name}", lambda w=w: while_waiting(ctx, "quorum", w), ctx.logs)
        ctx.results.run(f"starting/recovery{name}", lambda w=w: while_recovering(ctx, w), ctx.logs)
