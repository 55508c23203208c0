"""Observes a cluster on every surface of its health: `doctor`, the console, the metrics and the alerts."""

import json
import pathlib
import re
import urllib.request
from collections.abc import Callable
from typing import Any

from martlet_server import ROOT, free_port, wait_for
from planted import Doctor
from prometheus import get

TIMEOUT = 60
MANUAL = (ROOT / "docs/operations/conditions.md").read_text()
# Each condition's severity and summary, and its metric and log events, as the manual lists them.
PROBLEMS = {name: (severity, summary.replace("`", ""))
            for name, severity, summary in re.findall(r"(?m)^\| \[`(.+?)`\]\S+ \| (\w+) \| (.+?) \|", MANUAL)}
SIGNALS = {name: (metric, set(re.findall(r"[\w-]+", events))) for name, metric, events
           in re.findall(r"(?m)^\| `(.+?)` \| \w+ \| .*? \| `(\w+)` \| ([`\w, -]*) \|$", MANUAL)}
# The PromQL that follows a metric's name to select its unhealthy series, unless that is `> 0`.
UNHEALTHY = {
    "disk-nearly-full": "/ martlet_log_directory_size_bytes < 0.1", "file-descriptors": "/ process_max_fds > 0.7",
    "remote-read": "> kafka_server_brokertopicmetrics_remotefetcherrors_total offset 3s",
    "link-failing": '{kind="conflict"} > 0', "table-stopped": '{state="stopped"} > 0',
    "connector-failed": '{status="failed"} > 0', "task-failed": '{status="failed"} > 0',
    "task-restarts": "> 2", "jvm-restarts": "> 2",
}


def observable() -> dict[str, str]:
    """Returns the settings of a node with metrics, a console and events, each on a port of its own."""
    return {"martlet.admin.listener": f"127.0.0.1:{free_port()}", "martlet.log.format": "json",
            "martlet.gateway.listener": f"http://127.0.0.1:{free_port()}"}


def prompt_rules(folder: pathlib.Path) -> pathlib.Path:
    """Writes the shipped rules with seconds in place of their minutes and hours."""
    text = re.sub(r"for: \w+", "for: 1s", (ROOT / "docs/monitoring/alerts.yml").read_text())
    (folder / "alerts.yml").write_text(re.sub(r"offset \d+[mh]", "offset 5s", re.sub(r"\[\d+m\]", "[5s]", text)))
    return folder / "alerts.yml"


class HealthWatch:
    """Watches running nodes that have the settings of `observable`. The first one must stay up."""

    def __init__(
            self, folder: pathlib.Path, new_prometheus: Callable[..., Any], nodes: list[Any],
            workers: tuple[int, ...] = ()) -> None:
        self.nodes = nodes
        self.console = nodes[0].overrides["martlet.gateway.listener"] + "/console/api/"
        self.doctor = Doctor(folder, nodes[0].bootstrap)
        ports = [node.overrides["martlet.admin.listener"].split(":")[1] for node in nodes]
        self.prometheus = new_prometheus(ports, rules=prompt_rules(folder), workers=workers)
        self.raised: set[str] = set()
        self.clears()

    def shows(self, *conditions: str) -> dict[str, Any]:
        """Waits until every surface reports the conditions. Returns the findings of `doctor` by condition."""
        self.raised |= set(conditions)
        findings = self._await("doctor", self._findings, lambda found: set(conditions) <= found.keys())
        self._await("the metrics", self._unhealthy, lambda found: set(conditions) <= found)
        self._await("the alerts", self._alerts, lambda found: set(conditions) <= found)
        found, health = self._await("the console", self._console, lambda seen: set(conditions) <= seen[0])
        severity = min(PROBLEMS[name][0] for name in found)  # "critical" sorts before "warning".
        assert health["status"] == severity, health
        assert any(PROBLEMS[name][1] in health["headline"] for name in found if PROBLEMS[name][0] == severity), health
        causes = [SIGNALS[name][1] for name in conditions if SIGNALS[name][1]]
        self._await("the log", self._events, lambda logged: all(events & logged for events in causes))
        return dict(findings)

    def clears(self) -> None:
        """Waits until every surface reports full health."""
        self._await("doctor", self.doctor.look, lambda report: report["status"] == "healthy")
        self._await("the metrics", self._unhealthy, lambda found: not found)
        self._await("the alerts", self._alerts, lambda found: not found)
        self._await("the console", self._console, lambda seen: seen[1]["status"] == "healthy")

    def _await(self, surface: str, read: Callable[[], Any], is_expected: Callable[[Any], Any]) -> Any:
        seen: list[Any] = []

        def holds() -> Any:
            seen[:] = [read()]
            return is_expected(seen[0])

        try:
            wait_for(holds, f"expected state of {surface}", TIMEOUT, 0.3)
        except AssertionError as error:
            raise AssertionError(f"{error}; last seen: {seen}") from None
        return seen[0]

    def _findings(self) -> dict[str, Any]:
        # `look` checks that the exit code is 1 exactly if there are findings.
        return {one["check"]: one for one in self.doctor.look()["findings"]}

    def _unhealthy(self) -> set[str]:
        return {name for name in self.raised if self.prometheus.ask(SIGNALS[name][0] + UNHEALTHY.get(name, "> 0"))}

    def _alerts(self) -> set[str]:
        alerts = json.loads(get(self.prometheus.port, "/api/v1/alerts")[2])["data"]["alerts"]
        return {one["annotations"]["condition"] for one in alerts if one["state"] == "firing"}

    def _console(self) -> tuple[set[str], Any]:
        """Runs the checks, as the button "Check again" does. Returns their conditions and the headline."""
        found = {one["check"] for one in self._call("findings?fresh=true")["findings"]}
        return found, self._call("health")

    def _call(self, path: str) -> Any:
        with urllib.request.urlopen(self.console + path, timeout=TIMEOUT) as response:
            return json.load(response)

    def _events(self) -> set[str]:
        return {name for node in self.nodes for name in re.findall(r'"event":"([\w-]+)"', node.output.read_text())}
