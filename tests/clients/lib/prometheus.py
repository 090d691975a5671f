"""A Prometheus that scrapes brokers with the configuration and the alerts of docs/monitoring."""

import contextlib
import json
import pathlib
import re
import subprocess
import urllib.parse
import urllib.request

from .wait import free_port, wait_until

MONITORING = pathlib.Path(__file__).resolve().parents[3] / "docs" / "monitoring"


def panel_queries():
    panels = json.loads((MONITORING / "grafana.json").read_text())["panels"]
    return [t["expr"].replace("$__rate_interval", "1m") for panel in panels for t in panel["targets"]]


class Server:
    def __init__(self):
        self.address = f"127.0.0.1:{free_port()}"

    def ask(self, path, **query):
        """The data of a call of its HTTP API; empty while it starts."""
        try:
            with urllib.request.urlopen(f"http://{self.address}/api/v1/{path}?{urllib.parse.urlencode(query)}", timeout=60) as r:
                return json.load(r)["data"]
        except OSError:
            return {}

    def values(self, query):
        return [float(r["value"][1]) for r in self.ask("query", query=query).get("result", [])]

    def rules(self):
        return {r["name"]: r for g in self.ask("rules").get("groups", []) for r in g["rules"]}


@contextlib.contextmanager
def scraping(program, directory, *targets, copier=None):
    """Yields the Server once it has both pages of each target. It scrapes every second, and alerts fire after 1 s instead of minutes.

    `copier`: the metrics address of a `sluice mirror run`, for which the configuration has a job in comments."""
    directory.mkdir()
    (directory / "alerts.yaml").write_text(re.sub(r"for: \d+m", "for: 1s", (MONITORING / "alerts.yaml").read_text()))
    config = (MONITORING / "prometheus.yaml").read_text().replace('["localhost:9308"]', json.dumps(targets))
    if copier:
        config = re.sub(r"(?m)^  # (?!For )", "  ", config).replace("localhost:9405", copier)
    (directory / "prometheus.yaml").write_text("global: {scrape_interval: 1s, evaluation_interval: 1s}\n" + config)
    server = Server()
    command = [program, "--config.file=prometheus.yaml", f"--storage.tsdb.path={directory}/data", f"--web.listen-address={server.address}"]
    with open(directory / "log", "wb") as log, subprocess.Popen(command, cwd=directory, stdout=log, stderr=log) as p:
        try:
            wait_until(lambda: len(server.values("up == 1")) == 2 * len(targets) + bool(copier), 60, "all pages scraped")
            yield server
        finally:
            p.terminate()
