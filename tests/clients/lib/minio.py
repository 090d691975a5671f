"""A real S3 server on loopback: MinIO, from conda-forge.

As a program (`python3 -m lib.minio DEPS DIRECTORY` in tests/clients) it prints its endpoint, or an empty line if MinIO cannot be
installed. It ends with its input.
"""

import fcntl
import os
import pathlib
import shutil
import socket
import subprocess
import sys

from . import s3
from .wait import free_port, wait_until

MISSING = "needs micromamba, which installs MinIO from conda-forge"


def install(deps):
    """The program, which is installed below `deps` unless it is there. None without micromamba: skip with the reason MISSING."""
    prefix = pathlib.Path(deps, "minio").resolve()
    program = prefix / "bin/minio"
    prefix.parent.mkdir(parents=True, exist_ok=True)
    with open(f"{prefix}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not program.exists() and shutil.which("micromamba"):
            command = ["micromamba", "create", "-y", "-q", "-p", prefix, "-c", "conda-forge", "minio-server"]
            subprocess.run(command, stdin=subprocess.DEVNULL, stdout=sys.stderr, check=True, timeout=900)
    return program if program.exists() else None


class Minio(s3.Server):
    """`with Minio(program, directory) as store:` runs it, with an empty bucket. After kill(), start() brings it back with its objects."""

    def __init__(self, program, directory, port=None):
        self.program, self.dir = program, pathlib.Path(directory)
        self.port, self.process = port or free_port(), None

    def __enter__(self):
        try:
            self.start()
            self.create_bucket()
        except BaseException:
            self.kill()
            raise
        return self

    def __exit__(self, *_):
        self.kill()

    def start(self):
        (self.dir / "data").mkdir(parents=True, exist_ok=True)
        env = {"PATH": os.environ["PATH"], "HOME": str(self.dir), "MINIO_UPDATE": "off", "MINIO_BROWSER": "off"}
        env |= {"MINIO_ROOT_USER": s3.ACCESS_KEY, "MINIO_ROOT_PASSWORD": s3.SECRET_KEY, "MINIO_SITE_REGION": self.region}
        env["MINIO_CI_CD"] = "on"  # it then reserves 256 MiB, not 2 GiB
        command = [self.program, "server", "--quiet", "--address", f"127.0.0.1:{self.port}", self.dir / "data"]
        with open(self.dir / "log", "a") as log:
            self.process = subprocess.Popen(command, env=env, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_until(self.ready, 180, "MinIO to start")

    def ready(self):
        if self.process.poll() is not None:
            raise OSError(f"MinIO has ended: {(self.dir / 'log').read_text()[-2000:]}")
        try:
            return self.request("GET", "/")[0] == 200
        except OSError:
            return False

    def create_bucket(self, name=s3.BUCKET):
        self.must("PUT", f"/{name}")

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()
        self.process = None


def main():
    program = install(sys.argv[1])
    if not program:
        print()
        return
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    with Minio(program, sys.argv[2], port) as store:
        print(store.endpoint, flush=True)
        sys.stdin.read()


if __name__ == "__main__":
    main()
