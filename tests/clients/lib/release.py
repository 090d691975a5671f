"""The releases that Sluice takes over from. Its own are built once from the repository's history."""

import fcntl
import functools
import pathlib
import subprocess

from .results import Unavailable, check

ROOT = pathlib.Path(__file__).resolve().parents[3]
FIRST_WITH_CLUSTERS, LAST_WITHOUT_CACHING_FLAGS, LAST_AT_KAFKA_4_3 = "2cacd33", "498ecb7", "cd71fc6"
LAST_WITHOUT_LIMITS = "49651df"  # 0.3.0 has no limits on producers or metadata
LAST_WITHOUT_ROLLING = "f31af7e"  # a cluster of 0.6.0 or earlier stops for its upgrade
WITHOUT_ROLLING = (
    FIRST_WITH_CLUSTERS,
    LAST_WITHOUT_CACHING_FLAGS,
    LAST_AT_KAFKA_4_3,
    LAST_WITHOUT_LIMITS,
    "b012ed3",  # 0.4.0
    "0896f1d",  # 0.5.0
    LAST_WITHOUT_ROLLING,
)
FIRST_WITH_ROLLING, LAST = "29c51c5", "bdbfd73"  # 0.7.0 and 0.8.0
LAST_WITHOUT_REUSE = "29c51c5"  # 0.7.0 does not know the marker of a reused segment file
LAST_WITHOUT_QUORUM_UPGRADE = "29c51c5"  # and its static voters do not report to the leader
# The releases of Kafka that Sluice replaces in place, as listed in docs/MIGRATION.md. drivers.kafka installs them.
KAFKA = ("3.7.2", "3.9.1", "4.0.0", "4.1.1", "4.2.0", "4.3.1", "4.4.0")
OLDEST_KAFKA_FOR_NEW_DIRECTORIES = "4.3.1"


def cases_for(releases, test):
    """`test(ctx, version)` as one case of tests/clients/cluster for each release, named TEST_VERSION."""
    cases = [functools.partial(test, version=version) for version in releases]
    for case, version in zip(cases, releases, strict=True):
        case.__name__ = f"{test.__name__}_{version}"
    return cases


def build_of(commit, deps):
    """The directory that holds its sluiced and sluice."""
    releases = pathlib.Path(deps) / "releases"
    releases.mkdir(parents=True, exist_ok=True)
    with (releases / f"{commit}.lock").open("w") as lock:  # tests run side by side
        fcntl.flock(lock, fcntl.LOCK_EX)
        return build_once(commit, releases / commit)


def build_once(commit, source):
    build = source / "build"
    if (build / "sluiced").exists() and (build / "sluice").exists():
        return build
    archive = subprocess.run(["git", "-C", ROOT, "archive", commit], capture_output=True, check=False)
    if archive.returncode:
        raise Unavailable(f"this checkout's history lacks the release {commit}")
    source.mkdir(parents=True, exist_ok=True)
    subprocess.run(["tar", "-xC", source], input=archive.stdout, check=True)
    for command in (["cmake", "--preset", "release", "-DCMAKE_BUILD_TYPE=None"], ["ninja", "-C", build, "sluiced", "sluice"]):
        done = subprocess.run(command, cwd=source, capture_output=True, text=True, check=False)
        check(done.returncode == 0, f"{commit} does not build:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
    return build
