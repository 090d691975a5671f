"""Kubernetes without a kubelet: a real etcd, API server and controller manager on loopback, and a stand-in that runs the pods in podman.

The StatefulSet controller decides when pods are created and deleted. The stand-in binds them, mounts their volumes, runs their HTTP
probes and reports their status. A hosts file stands in for DNS and the Services. Use it only inside podman.enter().
"""

import base64
import contextlib
import http.client
import json
import math
import os
import secrets
import ssl
import subprocess
import threading
import time
import traceback

from .console import fetch
from .results import check
from .wait import wait_until

PROGRAMS = ("helm", "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler")
LIMIT = 300  # seconds, for anything
NAMESPACE, DOMAIN = "shop", "shop.svc.cluster.local"
CORE, APPS = f"/api/v1/namespaces/{NAMESPACE}", f"/apis/apps/v1/namespaces/{NAMESPACE}"
ZONE = "topology.kubernetes.io/zone"
DNS_NAME = "example.org/hostname"  # an annotation that gives a Service a name, as external-dns does
HOST_IP, PORT = "10.88.0.1", 6443  # the former is podman's bridge


class ControlPlane:
    def __init__(self, root, tools):
        self.root, self.tools, self.procs, self.token = root, tools, [], secrets.token_hex(16)
        root.mkdir()
        self.env = {**os.environ, "HOME": str(root), "KUBECONFIG": str(root / "kubeconfig"), "HELM_NAMESPACE": NAMESPACE}
        self.tls = None

    def spawn(self, name, *args):
        with open(self.root / f"{name}.log", "wb") as log:
            self.procs.append(subprocess.Popen([self.tools / name, *args], stdout=log, stderr=log, cwd=self.root, env=self.env))

    def answers(self):
        check(all(p.poll() is None for p in self.procs), "".join(f.read_text()[-1500:] for f in self.root.glob("*.log")))
        with contextlib.suppress(OSError):
            self.tls = ssl.create_default_context(cafile=self.root / "apiserver.crt")
            return self.request("GET", "/readyz")[0] == 200
        return False

    def start(self):
        (self.root / "tokens").write_text(f"{self.token},admin,1,system:masters\n")
        subprocess.run(["openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", self.root / "accounts.key"], check=True)
        config = {
            "clusters": [{"name": "own", "cluster": {"server": f"https://127.0.0.1:{PORT}", "certificate-authority": "apiserver.crt"}}],
            "users": [{"name": "admin", "user": {"token": self.token}}],
            "contexts": [{"name": "own", "context": {"cluster": "own", "user": "admin"}}],
            "current-context": "own",
        }
        (self.root / "kubeconfig").touch(0o600)
        (self.root / "kubeconfig").write_text(json.dumps({"apiVersion": "v1", "kind": "Config", **config}))
        self.spawn("etcd", "--data-dir=etcd")
        self.spawn("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=127.0.0.1", f"--secure-port={PORT}",
                   "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--cert-dir=.", "--token-auth-file=tokens",
                   "--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key",
                   "--service-account-issuer=own", "--service-cluster-ip-range=10.96.0.0/24",
                   "--feature-gates=PodTopologyLabelsAdmission=true")  # fmt: skip
        wait_until(self.answers, LIMIT, "the API server", step=0.5, max_step=0.5)
        self.spawn("kube-controller-manager", "--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0",
                   "--controllers=statefulset,job,disruption,serviceaccount,garbagecollector")  # fmt: skip
        restricted = {"pod-security.kubernetes.io/enforce": "restricted"}
        self.call("POST", "/api/v1/namespaces", {"metadata": {"name": NAMESPACE, "labels": restricted}})
        for i in range(3):
            self.call("POST", "/api/v1/nodes", {"metadata": {"name": f"host-{i}", "labels": {ZONE: f"zone-{i}"}}})
        wait_until(lambda: self.get(f"{CORE}/serviceaccounts/default"), LIMIT, "the controller manager", step=0.5, max_step=0.5)

    def stop(self):
        for p in self.procs:
            p.kill()
            p.wait()

    def request(self, method, path, body=None):
        kind = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
        with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", PORT, timeout=LIMIT, context=self.tls)) as c:
            c.request(method, path, body and json.dumps(body), {"Authorization": f"Bearer {self.token}", "Content-Type": kind})
            r = c.getresponse()
            return r.status, r.read().decode()

    def call(self, method, path, body=None):
        status, text = self.request(method, path, body)
        check(status < 300, f"{method} {path}: {text}")
        return json.loads(text)

    def get(self, path):
        """None if there is no such object."""
        status, text = self.request("GET", path)
        check(status in (200, 404), f"{path}: {text}")
        return json.loads(text) if status == 200 else None

    def secret(self, name, data):
        self.call("POST", f"{CORE}/secrets", {"metadata": {"name": name}, "stringData": data})

    def define(self, group, kind):
        """A custom resource that takes any content."""
        schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
        plural = f"{kind.lower()}s"
        spec = {"group": group, "scope": "Namespaced", "names": {"kind": kind, "plural": plural},
                "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]}  # fmt: skip
        definition = {"metadata": {"name": f"{plural}.{group}"}, "spec": spec}
        self.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition)
        wait_until(lambda: self.get(f"/apis/{group}/v1/{plural}"), LIMIT, kind, step=0.2)


def is_ready(pod):
    conditions = pod["status"].get("conditions", [])
    return "deletionTimestamp" not in pod["metadata"] and any(c["type"] == "Ready" and c["status"] == "True" for c in conditions)


def selects(service, pod):
    return service["spec"]["selector"].items() <= pod["metadata"]["labels"].items()


class Pod(threading.Thread):
    """One run of a pod with one container, which may not end by itself unless its restartPolicy is Never, or `may_exit` is set."""

    def __init__(self, kubelet, pod, number):
        super().__init__(daemon=True)
        self.kubelet, self.api, self.pod = kubelet, kubelet.api, pod
        self.name, self.number, self.ip = pod["metadata"]["name"], number, f"10.88.0.{10 + number}"
        self.path, self.dir = f"{CORE}/pods/{self.name}", kubelet.root / f"{self.name}.{number}"
        (self.container,) = pod["spec"]["containers"]
        self.deleted, self.proc = threading.Event(), None
        self.pre_stop = None  # the result of its hook
        self.may_exit = False
        self.dir.mkdir()

    def log(self):
        return (self.dir / "log").read_text(errors="replace") if self.proc else ""

    def volume(self, name):
        """A directory for it, which fsGroup owns."""
        v = next(v for v in self.pod["spec"]["volumes"] if v["name"] == name)
        place, files, mode = self.dir / name, {}, 0
        if "persistentVolumeClaim" in v:
            place = self.kubelet.root / v["persistentVolumeClaim"]["claimName"]
            (place / "lost+found").mkdir(0o700, parents=True, exist_ok=True)
        elif "secret" in v:
            data = self.api.get(f"{CORE}/secrets/{v['secret']['secretName']}")["data"]
            files, mode = {k: base64.b64decode(text) for k, text in data.items()}, v["secret"]["defaultMode"]
        else:
            data = self.api.get(f"{CORE}/configmaps/{v['configMap']['name']}")["data"]
            files, mode = {k: text.encode() for k, text in data.items()}, v["configMap"]["defaultMode"]
        place.mkdir(exist_ok=True)
        os.chown(place, 0, self.pod["spec"]["securityContext"]["fsGroup"])
        place.chmod(0o2775)
        for file, content in files.items():
            (place / file).write_bytes(content)
            (place / file).chmod(mode)
        return place

    def variable(self, entry):
        source = entry.get("valueFrom", {})
        if "resourceFieldRef" in source:
            check(source["resourceFieldRef"]["resource"] == "requests.cpu", f"no stand-in for {entry}")
            cpu = self.container["resources"]["requests"]["cpu"]
            return math.ceil(int(cpu[:-1]) / 1000) if cpu.endswith("m") else int(cpu)
        zone = self.pod["metadata"]["labels"].get(ZONE, "")
        fields = {"metadata.name": self.name, "status.hostIP": HOST_IP, f"metadata.labels['{ZONE}']": zone}
        return fields[source["fieldRef"]["fieldPath"]] if source else entry["value"]

    def command(self):
        c, of_pod, own = self.container, self.pod["spec"]["securityContext"], self.container["securityContext"]
        command = [word.replace("$$", "$") for word in c["command"]]  # as a kubelet does
        args = [f"--name={self.dir.name}", f"--hostname={self.name}", f"--ip={self.ip}", "--no-healthcheck", "--no-hosts", "--dns=none",
                f"--volume={self.kubelet.hosts}:/etc/hosts:ro", f"--user={of_pod['runAsUser']}:{of_pod['runAsGroup']}",
                f"--group-add={of_pod['fsGroup']}", f"--read-only={own['readOnlyRootFilesystem']}", "--read-only-tmpfs=false",
                f"--memory={c['resources']['limits']['memory'].rstrip('i')}", f"--entrypoint={json.dumps(command)}"]  # fmt: skip
        args += [f"--cap-drop={name}" for name in own["capabilities"]["drop"]]
        args += [] if own["allowPrivilegeEscalation"] else ["--security-opt=no-new-privileges"]
        args += [f"--env={e['name']}={self.variable(e)}" for e in c["env"]]
        args += [f"--volume={self.volume(m['name'])}:{m['mountPath']}:{'ro' if m.get('readOnly') else 'rw'}" for m in c["volumeMounts"]]
        return ["podman", "run", "--rm", "--pull=never", *args, c["image"]]

    def port(self, name):
        return next(p["containerPort"] for p in self.container["ports"] if p["name"] == name)

    def page(self, path, port="metrics"):
        """Status and text; 0 if it does not respond."""
        try:
            return fetch(f"http://{self.ip}:{self.port(port)}{path}")
        except (OSError, http.client.HTTPException) as e:
            return 0, str(e)

    def report(self, phase, ready=False):
        condition = {"type": "Ready", "status": str(ready), "lastTransitionTime": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())}
        self.api.call("PATCH", f"{self.path}/status", {"status": {"phase": phase, "conditions": [condition]}})

    def watch(self):
        """Runs the probes until the pod is deleted or ends. Their timeouts do not apply, since the machine may be busy."""
        probes = {kind: self.container[kind] for kind in ("livenessProbe", "readinessProbe") if kind in self.container}
        due, failures, ready = dict.fromkeys(probes, 0), dict.fromkeys(probes, 0), False
        while self.proc.poll() is None and not self.deleted.wait(0.1):
            for kind, probe in probes.items():
                if time.monotonic() < due[kind]:
                    continue
                due[kind] = time.monotonic() + probe["periodSeconds"]
                ok = 200 <= self.page(**{k: probe["httpGet"][k] for k in ("path", "port")})[0] < 400
                failures[kind] = 0 if ok else failures[kind] + 1
                failed = failures[kind] >= probe["failureThreshold"]
                check(not failed or kind != "livenessProbe", "the liveness probe fails")
                if kind == "readinessProbe" and (failed if ready else ok):
                    ready = ok
                    self.report("Running", ready)

    def live(self):
        target = {"kind": "Node", "name": f"host-{int(self.name[-1]) % 3 if self.name[-1].isdigit() else 0}"}
        self.api.call("POST", f"{self.path}/binding", {"metadata": {"name": self.name}, "target": target})
        self.pod = self.api.get(self.path)
        while self.name in self.kubelet.held and not self.deleted.wait(0.1):
            pass
        if not self.deleted.is_set():
            with open(self.dir / "log", "wb") as log:
                self.proc = subprocess.Popen(self.command(), stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=self.kubelet.podman.env)
            self.report("Running")
            self.watch()
            if self.pod["spec"]["restartPolicy"] == "Never":
                self.report("Failed" if self.proc.wait(LIMIT) else "Succeeded")
                self.deleted.wait()
            elif self.may_exit:
                self.proc.wait(LIMIT)
                self.report("Running")  # unready, as while it waits for its restart
                self.deleted.wait()
            else:
                check(self.proc.poll() is None, "it has ended by itself")
                if hook := self.container.get("lifecycle", {}).get("preStop"):
                    self.pre_stop = self.kubelet.podman.run("exec", self.dir.name, *hook["exec"]["command"], ok=False)
                self.proc.terminate()  # podman passes it on
                check(self.proc.wait(self.pod["spec"]["terminationGracePeriodSeconds"]) == 0, "its shutdown has failed")
        self.api.request("DELETE", self.path, {"gracePeriodSeconds": 0, "preconditions": {"uid": self.pod["metadata"]["uid"]}})

    def run(self):
        try:
            self.live()
        except Exception:
            self.kubelet.faults.append(f"{self.name}: {traceback.format_exc()}")


class Kubelet(threading.Thread):
    def __init__(self, root, api, podman):
        super().__init__(daemon=True)
        self.root, self.api, self.podman = root, api, podman
        self.lives, self.pods = {}, {}  # by uid; the newest by name
        self.held = set()  # names of pods that do not start for now, as during a slow pull of the image
        self.faults, self.ending = [], threading.Event()
        self.hosts = root / "hosts"
        root.mkdir()
        self.hosts.write_text("127.0.0.1 localhost\n")
        self.hosts.chmod(0o644)
        subprocess.run(["mount", "--bind", self.hosts, "/etc/hosts"], check=True)  # in this test's own mount namespace

    def publish(self, pods):
        lines = ["127.0.0.1 localhost"]
        for service in self.api.get(f"{CORE}/services")["items"]:
            for pod in pods:
                if selects(service, pod) and (is_ready(pod) or service["spec"].get("publishNotReadyAddresses")):
                    name = f"{service['metadata']['name']}.{DOMAIN}"
                    if service["spec"]["clusterIP"] == "None" and pod["spec"].get("subdomain") == service["metadata"]["name"]:
                        name = f"{pod['spec']['hostname']}.{name}"
                    alias = service["metadata"].get("annotations", {}).get(DNS_NAME, "")
                    lines.append(f"{self.lives[pod['metadata']['uid']].ip} {name} {alias}")
        with open(self.hosts, "r+") as f:  # in place and at one size: it is mounted, and read meanwhile
            f.write("\n".join([*lines, ""]).ljust(4096, "\n"))

    def sync(self):
        pods = self.api.get(f"{CORE}/pods")["items"]
        new = [pod for pod in pods if pod["metadata"]["uid"] not in self.lives]
        for pod in new:
            self.lives[pod["metadata"]["uid"]] = self.pods[pod["metadata"]["name"]] = Pod(self, pod, len(self.lives))
        self.publish(pods)
        for pod in new:
            self.lives[pod["metadata"]["uid"]].start()
        wanted = {pod["metadata"]["uid"] for pod in pods if "deletionTimestamp" not in pod["metadata"]}
        for uid in self.lives.keys() - wanted:
            self.lives[uid].deleted.set()

    def run(self):
        try:
            while not self.ending.wait(0.5):
                self.sync()
        except Exception:
            self.faults.append(traceback.format_exc())

    def until(self, condition, what):
        def attempt():
            check(not self.faults, "\n".join(self.faults))
            return condition()

        return wait_until(attempt, LIMIT, what, step=0.2, max_step=0.5)

    def logs(self):
        return "\n".join(f"-- {name}\n" + "\n".join(pod.log().splitlines()[-25:]) for name, pod in self.pods.items())
