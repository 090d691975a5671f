"""`sluice crash-check`: it finds nothing wrong with our broker, and finds what a broker that goes back in time lost."""

import os
import re
import subprocess

from lib.findings import asan_options
from lib.results import check, same
from lib.wait import ever_longer

# At its third start it serves the directory as it was at its second: what was acknowledged in between is gone.
FORGETFUL = """#!/bin/sh
dir=$(dirname "$0")
n=$(cat "$dir/starts" 2>/dev/null || echo 0)
n=$((n + 1))
echo $n >"$dir/starts"
data=$(printf '%s\\n' "$@" | sed -n 's/^log.dirs=//p')
if [ $n = 2 ]; then cp -a "$data" "$dir/saved"; fi
if [ $n = 3 ]; then rm -rf "$data" && cp -a "$dir/saved" "$data"; fi
exec {sluiced} "$@"
"""


def crash_check(ctx, name, *args, seconds=0.6):
    """Exit status and report."""
    directory = ctx.tmp / f"{name}-{seconds}"
    directory.mkdir()
    args += () if ctx.long else ("--set", "sluice.journal.file.bytes=4194304")
    env = dict(os.environ, ASAN_OPTIONS=asan_options())
    done = subprocess.run(
        [str(ctx.build / "sluice"), "crash-check", str(directory), "--seconds", str(seconds), "--partitions", "4", *args],
        capture_output=True, text=True, check=False, env=env, timeout=300)
    return done.returncode, done.stdout + done.stderr


def acknowledged(text):
    return int(re.search(r"acknowledged  (\d+) batches", text)[1])


def sound(ctx):
    for seconds in ever_longer(0.6, "twenty batches"):
        status, text = crash_check(ctx, "sound", "--rounds", "5", "--set", "log.segment.bytes=1048576", "--seed", "7", seconds=seconds)
        same(0, status, f"exit status; {text}")
        check("kills         5 of 5" in text and "lost 0, changed 0, doubled 0, unreadable 0" in text, text)
        if acknowledged(text) > 20:
            break


def several(ctx):
    status, text = crash_check(ctx, "several", "--rounds", "4", "--dirs", "3", "--seed", "9", "--set", "log.segment.bytes=1048576")
    same(0, status, f"exit status; {text}")
    check("kills         4 of 4" in text and "lost 0, changed 0, doubled 0, unreadable 0" in text, text)


def forgetful(ctx):
    for seconds in ever_longer(0.6, "a batch in the life that is forgotten"):
        wrapper = ctx.tmp / f"forgetful-{seconds}" / "sluiced"
        wrapper.parent.mkdir()
        wrapper.write_text(FORGETFUL.replace("{sluiced}", str(ctx.build / "sluiced")))
        wrapper.chmod(0o755)
        status, text = crash_check(ctx, "lost", "--rounds", "3", "--sluiced", str(wrapper), "--seed", "8", seconds=seconds)
        if status:
            break
    same(1, status, f"exit status; {text}")
    check("WRONG: partition" in text and "NOT EVERYTHING" in text, text)


def no_broker(ctx):
    status, text = crash_check(ctx, "none", "--rounds", "2", "--sluiced", "/bin/false")
    same(2, status, f"exit status; {text}")
    check("did not start" in text and "nothing was verified" in text and "was there" not in text, text)


def run(ctx):
    if ctx.upstream:
        return
    ctx.results.run("crashcheck/sound", lambda: sound(ctx))
    if ctx.long:
        ctx.results.run("crashcheck/several", lambda: several(ctx))
    ctx.results.run("crashcheck/forgetful", lambda: forgetful(ctx))
    ctx.results.run("crashcheck/no_broker", lambda: no_broker(ctx))
