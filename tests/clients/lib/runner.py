"""What the test programs share: their options, the choice of tests, and the teardown of a case."""

import argparse
import contextlib
import fnmatch
import importlib
import os
import pathlib
import signal
import subprocess
import sys

from . import findings
from .context import Context

SETUP = pathlib.Path(__file__).resolve().parents[1] / "setup"


def directory(text):
    return pathlib.Path(text).resolve()


def seed_range(text):
    first, _, last = text.partition("..")
    return range(int(first), int(last or first) + 1)


OPTIONS = {
    "deps": {"type": directory, "default": None, "help": "directory of the clients' installation, default: the build directory"},
    "only": {"action": "extend", "type": lambda text: text.split(","), "default": [], "metavar": "NAME",
             "help": "a test, a pattern with *, or the GROUP of GROUP/TEST; repeatable, or with commas"},
    "long": {"action": "store_true", "default": False, "help": "also the slow tests"},
    "keep": {"action": "store_true", "default": False, "help": "keep data directories and logs"},
    "broker": {"choices": ("sluice", "upstream"), "default": "sluice"},
    "jobs": {"type": int, "default": 1, "metavar": "N", "help": "so many at a time"},
}


def parser(doc, options="", **helps):
    """With the build directory, and the OPTIONS that are named in `options` or get a help text. The others keep their defaults."""
    made = argparse.ArgumentParser(description=doc, formatter_class=argparse.RawDescriptionHelpFormatter)
    made.add_argument("build", type=directory, help="directory with sluiced")
    made.add_argument("--list", action="store_true", help=argparse.SUPPRESS)  # for by_case of tools/lib/slices.sh
    made.set_defaults(**{name: option["default"] for name, option in OPTIONS.items()})
    for name in [*options.split(), *helps]:
        made.add_argument(f"--{name}", **OPTIONS[name] | ({"help": helps[name]} if name in helps else {}))
    return made


def start(parser):
    """Returns the arguments. From now on SIGTERM runs the teardown, so that no broker and no mount outlives the program."""
    args = parser.parse_args()
    args.deps = args.deps or args.build
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    findings.watch_programs()
    return args


def install(args, *parts):
    subprocess.run([SETUP, args.deps, *parts], check=True)


def enter_venv(args, *parts):
    """Installs the clients, and starts this program again with the Python that has them."""
    venv = args.deps / "venv"
    if directory(sys.prefix) != venv.resolve():
        install(args, *parts)
        os.execv(venv / "bin/python", [venv / "bin/python", *sys.argv])


def _selects(pattern, name, with_group):
    return fnmatch.fnmatchcase(name, pattern) or (with_group and fnmatch.fnmatchcase(name, f"{pattern}/*"))


def wants(args, name, is_long=False):
    """A long test needs --long, or an --only that matches its whole name."""
    is_due = args.long or not is_long
    return any(_selects(pattern, name, is_due) for pattern in args.only) if args.only else is_due


def choose(args, names, long=()):
    """The wanted ones of `names`, of which `long` are the long ones. Exits if an --only selects none, and after --list."""
    chosen = [name for name in names if wants(args, name, name in long)]
    for pattern in args.only:
        if not any(_selects(pattern, name, True) for name in chosen):
            sys.exit(f"--only {pattern} selects none of: {', '.join(name + ' (long)' * (name in long) for name in names)}")
    if args.list:
        exit_with_list(chosen)
    return chosen


def exit_with_list(names):
    print("".join(f"case  {name}\n" for name in names), end="")
    sys.exit(0)


@contextlib.contextmanager
def case(args, results, name, keep_failed=False):
    """Yields a Context with a new directory. Afterwards its brokers are killed, and a report that no test has seen is a failure."""
    ctx, failed = Context(args.build, args.deps, args.broker, results, args.long, args.keep), len(results.failed)
    findings.watch_programs()  # again, because this may be the process of a job
    ctx.enter(name)
    try:
        yield ctx
    finally:
        ctx.kill_brokers()
        results.check_findings(name)
        if keep_failed and len(results.failed) > failed:
            ctx.keep = True
            results.say(f"      kept: {ctx.tmp}")
        ctx.leave()


def discover(args, package, long_list):
    """FILE/TEST and the function of each chosen test. The package's files list theirs in CASES and in `long_list`."""
    tests, long = {}, []
    for path in sorted((SETUP.parent / package).glob("[a-z]*.py")):
        module = importlib.import_module(f"{package}.{path.stem}")
        named = {f"{path.stem}/{test.__name__}": test for test in (*module.CASES, *getattr(module, long_list, ()))}
        tests |= named
        long += [name for name, test in named.items() if test not in module.CASES]
    return [(name, tests[name]) for name in choose(args, tests, long)]
