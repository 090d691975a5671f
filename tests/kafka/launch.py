"""Starts the adapter's JVM in namespaces of its own: with only a loopback interface, on a tmpfs, and so that its nodes end with it."""

import os
import re
import shutil
import subprocess

import lists
from lib import jvm

ENTER = """
ip link set lo up
echo localhost >/proc/sys/kernel/hostname
mount -t tmpfs tests "$0"
mkdir "$0/cwd"
cd "$0/cwd"
"$@"
"""
FLAGS = [
    "-XX:-UsePerfData", "-XX:ReservedCodeCacheSize=200m", "-XX:+DisplayVMOutputToStderr",
    "-Xms600m", "-Xmx3g", "-XX:MetaspaceSize=256m", "-XX:+DisableExplicitGC",  # few full collections
    "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote",  # a large part of loading a class
    "-Xlog:disable", "-Djava.net.preferIPv4Stack=true",
    *(f"-Dkeystore.pkcs12.{name}IterationCount=1" for name in ("keyPbe", "certPbe", "mac")),  # each client opens its keystores
    *(f"--add-opens={name}=ALL-UNNAMED" for name in ("java.base/java.lang", "java.base/java.util", "java.security.jgss/sun.security.krb5")),
]


def isolated(tmp):
    """The start of a command line. It ends with the thread that starts it."""
    unshare = ["unshare", "--net", "--mount", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc"]
    return ["setpriv", "--pdeathsig", "KILL", *unshare, "sh", "-ec", ENTER, tmp]


def obstacle(home):
    """Why the tests cannot run on this machine, or None."""
    if os.geteuid() != 0:
        return "it needs root, for a network and a file system of its own"
    (home / "tmp").mkdir(parents=True, exist_ok=True)
    tried = subprocess.run([*isolated(home / "tmp"), "true"], capture_output=True, text=True, check=False)
    return f"no namespaces: {tried.stderr.strip()}" if tried.returncode else None


def compiler_flags(step):
    """The optimising compiler costs more than it saves, except for cryptography, which is many times slower without it."""
    if not re.search("Ssl|TokenEndToEnd|GroupEndToEnd|User.*Quota|MultipleListeners|MultiMechanism", " ".join(step.classes)):
        return jvm.SHORT_LIVED
    return ["-XX:+UseSerialGC", f"-XX:CompilerDirectivesFile={lists.HERE / 'compiler.json'}"]


def outcomes(home, step, options):
    """Yields the fields of each line that adapter/Main.java prints. `home` is where tests/clients/setup has installed it."""
    # A copy, because the JVM loads classes late, and another run may meanwhile compile a changed adapter.
    classes = shutil.copytree(home / step.release / "classes", options["logs"] / ".classes")
    properties = {"java.io.tmpdir": home / "tmp", "log4j2.configurationFile": lists.HERE / "log4j2.properties"}
    properties |= {f"adapter.{name}": value for name, value in options.items()}
    java = ["java", *FLAGS, *compiler_flags(step), *(f"-D{name}={value}" for name, value in properties.items())]
    java += ["-cp", f"{classes / options['broker']}:{classes}:{home / step.release}/jars/*", "adapter.Main", *step.classes]
    with (options["logs"] / "jvm.log").open("w") as log:
        process = subprocess.Popen([*isolated(home / "tmp"), *java], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log,
                                   text=True, errors="replace")
        for line in process.stdout:
            if line.count("\t") == 3:
                yield line.rstrip("\n").split("\t")
            else:
                print(line, end="", file=log, flush=True)
    if process.wait():
        yield "crash", step.name, "0", f"the JVM ended with status {process.returncode}; see jvm.log"
