"""workloads.py OUT FILE...: the load generator's workloads as a C table (struct plan_workload)."""

import json
import pathlib
import sys

paths = sorted(pathlib.Path(name) for name in sys.argv[2:])
rows = [f"{{{json.dumps(path.name)}, {json.dumps(path.read_text(encoding='ascii'))}}}," for path in paths]
lines = ['#include "bench/load/plan.h"', "const struct plan_workload plan_workloads[] = {", *rows, "{0}};", ""]
pathlib.Path(sys.argv[1]).write_text("\n".join(lines))
