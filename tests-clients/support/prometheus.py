"""A real Prometheus (Debian's package) that scrapes nodes of a test."""

import json
import subprocess
import urllib.parse
import urllib.request

import suites
from martlet_server import free_port, wait_for


def get(port, path, accept="*/*"):
    """What a node answers over HTTP: status, content type, text."""
    request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", headers={"Accept": accept})
    try:
        with urllib.request.urlopen(request, timeout=30) as answer:
            return answer.status, answer.headers["Content-Type"], answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.headers["Content-Type"], error.read().decode()


class Prometheus:
    """Scrapes the nodes at `ports` and the Connect workers at `workers` every second."""

    def __init__(self, folder, ports, rules=None, path="/metrics", workers=()):
        binary = suites.tree("prometheus") / "usr/bin/prometheus"
        self.port = free_port()
        folder.mkdir(parents=True, exist_ok=True)
        targets = ", ".join(f'"127.0.0.1:{port}"' for port in ports)
        path, _, query = path.partition("?")
        params = "".join(
            f"      {key}: [{value}]\n" for key, value in urllib.parse.parse_qsl(query))
        config = folder / "prometheus.yml"
        config.write_text(
            "global:\n  scrape_interval: 1s\n  evaluation_interval: 1s\n"
            + (f"rule_files: ['{rules}']\n" if rules else "")
            + f"scrape_configs:\n  - job_name: martlet\n    metrics_path: {path}\n"
            + (f"    params:\n{params}" if params else "")
            + f"    static_configs:\n      - targets: [{targets}]\n"
            + "  - job_name: martlet-connect\n    static_configs:\n"
            + f"      - targets: {[f'127.0.0.1:{port}' for port in workers]}\n")
        self.output = open(folder / "prometheus.out", "wb")
        self.process = subprocess.Popen(
            [binary, f"--config.file={config}", f"--storage.tsdb.path={folder / 'data'}",
             f"--web.listen-address=127.0.0.1:{self.port}"],
            stdout=self.output, stderr=self.output)
        wait_for(lambda: self.is_ready(), "Prometheus")
        self.wait_for("sum(up)", len(ports) + len(workers))

    def is_ready(self):
        assert self.process.poll() is None, "prometheus ended; see prometheus.out"
        try:
            return get(self.port, "/-/ready")[0] == 200
        except OSError:
            return False

    def ask(self, query):
        """The values of an expression now, by their labels."""
        status, _, text = get(
            self.port, "/api/v1/query?" + urllib.parse.urlencode({"query": query}))
        answer = json.loads(text)
        assert status == 200, f"{query}: {answer.get('error')}"
        return [(one["metric"], float(one["value"][1])) for one in answer["data"]["result"]]

    def value(self, query):
        """The one value of an expression; `None` without data."""
        values = [value for _, value in self.ask(query)]
        assert len(values) <= 1, f"{query} has {len(values)} values"
        return values[0] if values else None

    def wait_for(self, query, expected, seconds=30.0):
        wait_for(
            lambda: self.value(query) == expected,
            f"{query} == {expected}; it is {self.value(query)}", seconds)

    def targets(self):
        """The state of each target, with why the last scrape failed."""
        _, _, text = get(self.port, "/api/v1/targets")
        return [(one["health"], one["lastError"]) for one in json.loads(text)["data"]["activeTargets"]]

    def close(self):
        self.process.terminate()
        self.process.wait(30)
        self.output.close()
