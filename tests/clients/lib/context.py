"""What a test gets: directories, brokers that are cleaned up after it, and the results."""

import contextlib
import pathlib
import shutil
import tempfile

from . import broker


class Context:
    def __init__(self, build, deps, kind, results, long=False, keep=False):
        self.build = pathlib.Path(build).resolve()
        self.deps = pathlib.Path(deps).resolve()
        self.kind = kind
        self.results = results
        self.long = long
        self.keep = keep
        self.upstream = kind == "upstream"
        self.brokers = []
        self.tmp = None
        self.afterwards = contextlib.ExitStack()  # closed once the brokers are killed, as their disks need

    def enter(self, name):
        """A fresh directory for one test."""
        root = self.build / "clients-tmp"
        root.mkdir(parents=True, exist_ok=True)
        self.tmp = pathlib.Path(tempfile.mkdtemp(prefix=f"{name}-", dir=root))
        self.brokers = []

    def kill_brokers(self):
        for b in self.brokers:
            b.kill()

    def leave(self):
        self.kill_brokers()
        self.afterwards.close()
        if not self.keep:
            shutil.rmtree(self.tmp, ignore_errors=True)

    def broker(self, config=None, name="broker", wrapper=(), start=True):
        b = broker.KINDS[self.kind](self.build, self.deps, self.tmp / name, config, wrapper)
        self.brokers.append(b)
        if start:
            b.start()
        return b

    def is_sanitized(self, name):
        return b"__asan_init" in (self.build / name).read_bytes()

    def unsanitized(self, name):
        """The build's program, or the release build's if that one has AddressSanitizer."""
        return (self.deps if self.is_sanitized(name) else self.build) / name

    def logs(self):
        return "\n".join((b.findings() or "") + "\n" + b.log_tail(25) for b in self.brokers)
