"""What Linux reports about a process and about the machine: proc(5)."""

import contextlib
import ctypes
import pathlib
import time

COMPILERS = ("C1 Compiler", "C2 Compiler")  # threads of a JVM


def cpu_seconds(pid: int) -> float:
    """By the process's CPU clock (clock_getcpuclockid(3)), which keeps the time of threads that have ended."""
    clock = ctypes.c_int()
    if error := ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)):
        raise OSError(error, "clock_getcpuclockid")
    return time.clock_gettime(clock.value)


def thread_seconds(pid: int) -> dict[str, float]:
    """The CPU time of each thread, by "ID NAME"."""
    found = {}
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):  # io_uring's workers come and go
            name = "reactor-0" if task.name == str(pid) else (task / "comm").read_text().strip()
            found[f"{task.name} {name}"] = int((task / "schedstat").read_text().split()[0]) / 1e9
    return found


def named_seconds(pid: int, *names: str) -> float:
    """The CPU time of the threads whose names begin with one of these."""
    return sum(seconds for thread, seconds in thread_seconds(pid).items() if thread.partition(" ")[2].startswith(names))


def fields(path: str) -> dict[str, int]:
    """The numbers of a file with lines of a name and a value, such as /proc/vmstat."""
    lines = (line.split() for line in pathlib.Path(path).read_text().splitlines())
    return {words[0].rstrip(":"): int(words[1]) for words in lines if len(words) > 1 and words[1].isdigit()}


def memory_mib(pid: int, field: str = "VmRSS") -> float:
    return fields(f"/proc/{pid}/status")[field] / 1024


def written_bytes(pid: int) -> int:
    return fields(f"/proc/{pid}/io")["write_bytes"]


class Machine:
    """How all CPUs, or one, have spent their time since this object was made: until now, or until another was."""

    def __init__(self, cpu: int | None = None) -> None:
        self.name = "cpu" if cpu is None else f"cpu{cpu}"
        self.began = self.ticks()

    def ticks(self) -> list[int]:
        words = pathlib.Path("/proc/stat").read_text().split()
        return [int(n) for n in words[words.index(self.name) + 1:][:8]]

    def percent(self, *columns: int, until: "Machine | None" = None) -> float:
        spent = [now - then for now, then in zip(until.began if until else self.ticks(), self.began, strict=True)]
        return 100 * sum(spent[column] for column in columns) / max(sum(spent), 1)

    def idle_percent(self, until: "Machine | None" = None) -> float:
        return self.percent(3, 4, until=until)  # a CPU that waits for a disk is idle too

    def stolen_percent(self) -> float:
        return self.percent(7)
