"""Runs tests side by side, because they wait much of the time."""

import concurrent.futures
import io
import multiprocessing
import threading

from lib.results import Results
from lib.wait import share_ports

_exiting = threading.Event()  # a pool's process survives SystemExit, and would go on with the next test


def _run_apart(run, args, test):
    if _exiting.is_set():
        raise SystemExit(1)
    results = Results(io.StringIO())
    try:
        run(args, test, results)
    except (SystemExit, KeyboardInterrupt):
        _exiting.set()
        raise
    return results.out.getvalue(), results.report(), results.skipped


def run_all(run, args, tests, results):
    """Calls run(args, test, results) for each test, args.jobs at a time.

    With several jobs, each is a process with its own ports that takes the next test when it is free.
    A test's output then appears when it has ended.
    """
    if args.jobs <= 1:
        for test in tests:
            run(args, test, results)
        return
    fork = multiprocessing.get_context("fork")
    places = fork.SimpleQueue()
    for place in range(args.jobs):
        places.put(place)
    with concurrent.futures.ProcessPoolExecutor(args.jobs, fork, lambda: share_ports(places.get(), args.jobs)) as pool:
        for done in concurrent.futures.as_completed([pool.submit(_run_apart, run, args, test) for test in tests]):
            results.add(*done.result())
