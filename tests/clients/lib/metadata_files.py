"""Draws damage to the metadata log of a stopped node."""

import shutil

LOG = "__cluster_metadata-0"


def batch_positions(data):
    at, found = 0, [0]
    while (length := int.from_bytes(data[at + 8 : at + 12], "big")) and (at := at + 12 + length) < len(data):
        found.append(at)
    return found


def damage(directory, rng):
    """Damages the log in this log directory, and returns what it did."""
    log = directory / LOG
    files = sorted(log.glob(rng.choice(["*.log", "*.log", "*.checkpoint"]))) or sorted(log.glob("*.log"))
    if not files or rng.randrange(12) == 0:
        shutil.rmtree(log, ignore_errors=True)
        return "removed the directory"
    file = rng.choice([files[-1], rng.choice(files)])
    data = bytearray(file.read_bytes())
    used = len(data.rstrip(b"\0"))
    how = rng.choice(["flipped", "flipped", "zeroed", "truncated", "removed"]) if used else "removed"
    if how == "removed":
        for each in rng.choice([[file], list(log.glob(f"{file.stem}.*"))]):
            each.unlink()
        return f"removed {file.name}"
    start = rng.choice(batch_positions(data))
    at = min(used - 1, rng.choice([start, start + rng.randrange(21), rng.randrange(used)]))  # no CRC covers the first 21 bytes
    if how == "flipped":
        data[at] ^= 1 << rng.randrange(8)
    else:
        data[at:] = bytes(len(data) - at if how == "zeroed" else 0)
    file.write_bytes(data)
    return f"{how} {file.name} at {at}"
