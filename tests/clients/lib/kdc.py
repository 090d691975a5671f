"""MIT's KDC on loopback, with its database in a directory of the test's."""

import glob
import os
import socket
import subprocess

from .results import Unavailable, require
from .wait import free_port, wait_until

FAKETIME = "faketime/libfaketime.so.1"
REALM = "SLUICE.TEST"
MODULE = "com.sun.security.auth.module.Krb5LoginModule required"
PATH = f"{os.environ['PATH']}:/usr/sbin:/sbin"


def shifted(seconds):
    """Variables that move a process's wall clock. Not for sanitized programs."""
    require("libfaketime")
    libraries = [*glob.glob(f"/usr/lib/*/{FAKETIME}"), *glob.glob(f"/usr/lib*/{FAKETIME}")]
    if not libraries:  # outside tools/test, nothing has installed it
        raise Unavailable("this system lacks libfaketime")
    return {"LD_PRELOAD": libraries[0], "FAKETIME": f"{seconds:+d}", "DONT_FAKE_MONOTONIC": "1"}


class Kdc:
    def __init__(self, directory):
        self.dir, self.port, self.proc = directory, free_port(), None
        directory.mkdir(parents=True)
        self.conf = directory / "krb5.conf"
        self.conf.write_text(
            f"[libdefaults]\ndefault_realm = {REALM}\ndns_lookup_kdc = false\ndns_lookup_realm = false\nrdns = false\n"
            'dns_canonicalize_hostname = false\nqualify_shortname = ""\nudp_preference_limit = 1\nkdc_timesync = 0\n'
            f"[realms]\n{REALM} = {{\n  kdc = 127.0.0.1:{self.port}\n}}\n"
        )
        (directory / "kdc.conf").write_text(
            f"[kdcdefaults]\nkdc_listen = 127.0.0.1:{self.port}\nkdc_tcp_listen = 127.0.0.1:{self.port}\n[realms]\n{REALM} = {{\n"
            f"  database_name = {directory}/principal\n  key_stash_file = {directory}/stash\n}}\n[logging]\nkdc = FILE:{directory}/log\n"
        )
        self.env = {**os.environ, "PATH": PATH, "KRB5_CONFIG": str(self.conf), "KRB5_KDC_PROFILE": str(directory / "kdc.conf")}
        self.env["KRB5CCNAME"] = f"FILE:{directory}/tickets"
        self.run("kdb5_util", "create", "-s", "-P", os.urandom(16).hex())

    def run(self, *command, env=None):
        subprocess.run(command, env={**self.env, **(env or {})}, check=True, capture_output=True, timeout=60)

    def keytab(self, principal, name=None):
        """Creates the principal, or gives it a new key, and adds that to a keytab."""
        path = self.dir / f"{name or principal.replace('/', '-')}.keytab"
        self.run("kadmin.local", "-q", f"addprinc -randkey {principal}")
        self.run("kadmin.local", "-q", f"ktadd -k {path} {principal}")
        return path

    def start(self, env=None):
        self.proc = subprocess.Popen(["krb5kdc", "-n"], env={**self.env, **(env or {})}, stderr=subprocess.DEVNULL)

        def listens():
            with socket.socket() as s:
                return s.connect_ex(("127.0.0.1", self.port)) == 0

        wait_until(listens, 60, "the KDC")

    def stop(self):
        if self.proc:
            self.proc.kill()
            self.proc.wait()
        self.proc = None


def jaas(principal, keytab):
    return f'{MODULE} useKeyTab=true storeKey=true keyTab="{keytab}" principal="{principal}@{REALM}";'
