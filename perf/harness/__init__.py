"""What the benchmarks in perf/ share. Importing it also makes `lib` importable: the brokers and clients of tests/clients."""

import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests/clients"))
