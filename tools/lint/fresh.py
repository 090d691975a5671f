"""Checks of files that are newer than the list beside this module (old-files): clang-tidy, ruff, mypy, tsc.

Old files are left as they are. Clean results are kept below build/lint by the
content of everything that they depend on, so that only what changed is checked again.
"""

import concurrent.futures
import hashlib
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
OLD_FILES = "tools/lint/old-files"
FLAGS = ["-std=gnu17", "-D_GNU_SOURCE", '-DSLUICE_VERSION="0"', '-DSLUICE_GOLDEN_DIR="."']


def find_tool(name):
    """The program, from PATH or where tools/lib/packages.sh put it; None, said aloud, where it is not installed."""
    found = shutil.which(name) or shutil.which(name, path=str(HERE.parents[1] / "build" / "lint" / "bin"))
    if not found:
        print(f"skip  {name}: it is not installed")
    return found


def old_files(tree):
    """path -> its line in the list."""
    lines = tree.lines(OLD_FILES) if OLD_FILES in tree.files else []
    return {line: number for number, line in enumerate(lines, 1) if line and not line.startswith("#")}


def new_files(tree, wanted):
    """Those of `wanted` that are not on the list."""
    old = old_files(tree)
    return [path for path in wanted if path not in old]


def python_files(tree):
    return [f for f in tree.files if f.endswith(".py") or re.match(r"#!.*\bpython", tree.text(f) or "")]


def remembered(tree, key, run):
    """The findings of run(), which is left out if it found nothing for the same key before.

    Findings are never kept: they may come from a header or a tool that is missing, which the key does not cover.
    """
    path = tree.root / "build" / "lint" / "clean" / hashlib.sha256("\0".join(key).encode()).hexdigest()
    if path.exists():
        return []
    found = run()
    if not found:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch()
    return found


def findings(tree, command, pattern, **more):
    """Runs a checker. Returns [path, line, message] of each match; a failure without any is one, too."""
    done = subprocess.run(command, cwd=tree.root, text=True, capture_output=True, check=False, **more)
    found = []
    for match in re.finditer(pattern, done.stdout, re.M):
        path = os.path.relpath(os.path.join(tree.root, match[1]), tree.root)
        found.append([path, int(match[2]), match[3]])
    if done.returncode and not found:
        found.append([command[-1], 1, (done.stdout + done.stderr).strip()[-1000:]])
    return found


def in_parallel(run, paths):
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        return [finding for found in pool.map(run, paths) for finding in found]


# ---- C ----

def closure(tree, path, seen):
    """Adds `path`, and every file of ours that it includes, to `seen` with its text; None: not there."""
    if path in seen:
        return
    full = next((p for p in (tree.root / path, tree.root / "build" / "gen" / path) if p.is_file()), None)
    seen[path] = text = full.read_text(errors="replace") if full else None
    for target in re.findall(r'^\s*#\s*include\s*"([^"]+)"', text or "", re.M):
        beside = f"{path.rsplit('/', 1)[0]}/{target}"
        closure(tree, beside if (tree.root / beside).is_file() else target, seen)


def compiled_with(tree):
    """path -> the -D, -I and -std flags that it is compiled with."""
    try:
        commands = json.loads((tree.root / "build" / "compile_commands.json").read_text())
    except (OSError, ValueError):
        return {}
    wanted = ("-D", "-I", "-std")
    return {os.path.relpath(c["file"], tree.root): [f for f in shlex.split(c["command"]) if f.startswith(wanted)]
            for c in commands if c["file"].endswith(".c")}


def tidy(tree, selection):
    """New C files have no mistake that clang-tidy finds (tools/lint/clang-tidy.yaml)."""
    found = selection(tree.select(".c", ".h"))
    paths = [path for path in new_files(tree, tree.select(".c", ".h")) if path not in tree.unchanged]
    found.checked = len(paths)
    gone = {path: number for path, number in old_files(tree).items() if not (tree.root / path).exists()}
    found.extend((OLD_FILES, number, f"{path} does not exist: update or remove this line") for path, number in gone.items())
    program = find_tool("clang-tidy-14") if paths else None
    if not program:
        return found
    flags, config = compiled_with(tree), HERE / "clang-tidy.yaml"

    def run(path):
        own = flags.get(path, []) + [f for f in FLAGS if path not in flags] + ["-I.", "-Ibuild/gen"]
        texts: dict[str, str | None] = {}
        closure(tree, path, texts)
        if any(text is None and name.startswith("proto/gen/") for name, text in texts.items()):
            print(f"skip  clang-tidy of {path}: proto/gen has not been built")
            return []
        command = [program, "--quiet", f"--config-file={config}", path, "--", "-xc", "-Wno-everything", *own]
        key = [config.read_text(), *own, *(f"{name}\n{texts[name]}" for name in sorted(texts))]
        pattern = r"^(\S+?):(\d+):\d+: (?:warning|error): (.*)$"
        return remembered(tree, key, lambda: findings(tree, command, pattern))

    found.extend(tuple(f) for f in in_parallel(run, paths))
    return found


# ---- Python ----

def ruff(tree, selection):
    """New Python files pass ruff (tools/lint/ruff.toml)."""
    found = selection(python_files(tree))
    paths = new_files(tree, python_files(tree))
    found.checked = len(paths)
    program = find_tool("ruff") if paths else None
    if program:
        command = [program, "check", "--quiet", "--no-cache", "--output-format=concise",
                   f"--config={HERE / 'ruff.toml'}", *paths]
        found.extend(tuple(f) for f in findings(tree, command, r"^(.+?):(\d+):\d+: (.*)$"))
    return found


def mypy(tree, selection):
    """New Python files outside tests pass mypy, with or without annotations."""
    found = selection(python_files(tree))
    paths = [path for path in new_files(tree, python_files(tree)) if not path.startswith("tests/")]

    def inputs(path):
        """The file, and the modules beside it, which it may import."""
        return [path, *(f for f in tree.files if f.startswith(path.rsplit("/", 1)[0] + "/") and f.endswith(".py"))]

    paths = [path for path in paths if any(f not in tree.unchanged for f in inputs(path))]
    found.checked = len(paths)
    program = find_tool("mypy") if paths else None
    if not program:
        return found

    def run(path, cache):
        command = [program, "--check-untyped-defs", "--ignore-missing-imports", "--follow-imports=silent",
                   "--no-error-summary", f"--cache-dir={cache}", path]
        env = dict(os.environ, MYPYPATH=str((tree.root / path).parent))
        return remembered(tree, ["mypy", path, *map(tree.text, inputs(path))],
                          lambda: findings(tree, command, r"^(.+?):(\d+): error: (.*)$", env=env))

    with tempfile.TemporaryDirectory() as cache:  # reading the standard library's types is most of a run
        found.extend(tuple(f) for path in paths for f in run(path, cache))
    return found


# ---- JavaScript ----

def tsc(tree, selection):
    """JavaScript outside tests passes tsc --checkJs --strict, by the types in its comments."""
    paths = [path for path in tree.select(".js", ".d.ts") if not path.startswith("tests/")]
    found = selection(paths)
    program = find_tool("tsc") if paths else None
    if program:
        command = [program, "--allowJs", "--checkJs", "--strict", "--noEmit", "--noUnusedLocals", "--skipDefaultLibCheck",
                   "--target", "es2021", "--module", "es2020", "--typeRoots", "none", *paths]
        key = [*command, *(tree.text(path) for path in paths)]
        found.extend(tuple(f) for f in remembered(tree, key, lambda: findings(tree, command, r"^(.+?)\((\d+),\d+\): error (.*)$")))
    return found
