"""A real Debian for a build without a network: a minimal system, and a directory of packages that its apt installs from.

Both come from this machine's mirror and are kept in the build directory, so make them before entering a network namespace.
"""

import hashlib
import os
import pathlib
import shutil
import subprocess
import tempfile

SOURCE = pathlib.Path(__file__).resolve().parents[3]
MOUNT = "/packages"  # where a container expects the directory
DOWNLOAD = """source tools/lib/common.sh && source tools/lib/foreign.sh && set -e
arch=$(dpkg --print-architecture)
foreign_update "$1" "$arch" "$(debian_release)"
foreign_apt "$1" "$arch" install --download-only $({ packages_of build; packages_of deb; } | cut -d' ' -f1)
"""


def system(build):
    """The path of an archive of this machine's Debian release, with no more than debootstrap's minimum."""
    release = next(x for x in pathlib.Path("/etc/os-release").read_text().splitlines() if x.startswith("VERSION_CODENAME=")).split("=")[1]
    archive = build / f"image-{release}.tar"
    if not archive.exists():
        with tempfile.TemporaryDirectory(dir=build) as root:
            tree = pathlib.Path(root) / "tree"
            subprocess.run(["debootstrap", "--variant=minbase", release, tree], capture_output=True, check=True)
            shutil.rmtree(tree / "var/cache/apt/archives")
            (tree / "etc/apt/sources.list").write_text(f"deb [trusted=yes] file:{MOUNT} ./\n")
            subprocess.run(["tar", "-C", tree, "-cf", f"{archive}.new", "."], check=True)
            os.rename(f"{archive}.new", archive)
    return archive


def packages(build):
    """The path of a directory with the packages that the build needs, and all that they depend on."""
    listed = hashlib.sha256((SOURCE / "tools/lib/packages.sh").read_bytes()).hexdigest()[:8]
    directory = build / f"image-packages-{listed}"
    if not directory.exists():
        with tempfile.TemporaryDirectory(dir=build) as state:
            subprocess.run(["bash", "-c", DOWNLOAD, "download", state], cwd=SOURCE, capture_output=True, check=True)
            archives, index = pathlib.Path(state) / "archives", []
            for number, found in enumerate(sorted(archives.glob("*.deb"))):
                deb = found.rename(archives / f"{number}.deb")  # apt would decode the %3a of an epoch
                control, data = subprocess.check_output(["dpkg-deb", "-f", deb], text=True), deb.read_bytes()
                index.append(f"{control}Filename: ./{deb.name}\nSize: {len(data)}\nSHA256: {hashlib.sha256(data).hexdigest()}\n")
            (archives / "Packages").write_text("\n".join(index))
            archives.rename(directory)
    return directory
