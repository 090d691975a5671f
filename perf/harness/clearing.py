"""How much of a CPU's busy time the kernel spends on clearing new pages, by a profile of perf(1). That needs root."""

import contextlib
import pathlib
import re
import socket
import subprocess
from collections.abc import Callable, Iterator

SAMPLES_PER_S, PATIENCE_S = 199, 60
# By the kernel's version, the instruction that clears has a function of its own, or is inlined into one of its callers.
CLEARING = re.compile(r"clear_(huge_|sub|high)?pages?(?!_dirty)|folio_zero_user|init_pages|prep_new_page|post_alloc_hook")
Profile = tuple[Callable[[], None], dict[str, float]]


@contextlib.contextmanager
def profile(cpu: int, directory: pathlib.Path) -> Iterator[Profile]:
    """It samples from the call of the function on, since perf's own start would disturb a load. The result is filled at the end."""
    result: dict[str, float] = {}
    path, (ours, theirs) = directory / "clearing.data", socket.socketpair()
    record = ["perf", "record", "-q", "-B", "-N", "--no-bpf-event", "--synth=no", "-e", "cpu-clock", f"-F{SAMPLES_PER_S}", f"-C{cpu}",
              "--delay=-1", f"--control=fd:{theirs.fileno()},{theirs.fileno()}", f"-o{path}"]

    def tell(command: str) -> None:
        ours.sendall(f"{command}\n".encode())
        if not ours.recv(16):
            raise RuntimeError("perf has ended")

    with ours, subprocess.Popen(record, stdin=subprocess.DEVNULL, pass_fds=[theirs.fileno()]) as perf:
        try:
            theirs.close()
            ours.settimeout(PATIENCE_S)
            tell("ping")
            yield lambda: tell("enable"), result
        finally:
            perf.terminate()
    samples = subprocess.check_output(["perf", "script", "-F", "tid,ip,sym", "-i", path], text=True).splitlines()
    path.unlink()
    if busy := [line for line in samples if line.split()[0] != "0"]:  # the idle task has the id 0
        result["clearing_percent"] = 100 * sum(bool(CLEARING.search(line)) for line in busy) / len(busy)
