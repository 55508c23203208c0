"""Connect workers on free ports, and requests to their REST API."""

import json
import os
import pathlib
import signal
import subprocess
import urllib.error
import urllib.request

from martlet_server import BINARY, free_port, wait_for

JSON = "org.apache.kafka.connect.json.JsonConverter"
# Seconds that the tasks of a lost worker wait for it.
DELAY = 8


class ConnectWorker:
    """Its output is in `output`. Connectors are dictionaries, which become properties files."""

    def __init__(self, folder, bootstrap, **properties):
        self.folder = pathlib.Path(folder)
        self.folder.mkdir(parents=True, exist_ok=True)
        self.output = self.folder / "worker.out"
        self.port = free_port()
        self.properties = {
            "bootstrap.servers": bootstrap, "key.converter": JSON, "value.converter": JSON,
            "offset.storage.file.filename": str(self.folder / "offsets"),
            "offset.flush.interval.ms": "100", "listeners": f"http://127.0.0.1:{self.port}",
        } | {key.replace("_", "."): str(value) for key, value in properties.items()}
        self.process = None
        self.command = "connect-standalone"
        # An `ssl.SSLContext` for workers that listen by HTTPS.
        self.tls = None
        # Added to the worker's environment, and to the headers of all requests.
        self.environment = {}
        self.headers = {}
        # Seconds that a request may take.
        self.timeout = 60

    def write(self, name, properties):
        path = self.folder / name
        path.write_text("".join(f"{key}={value}\n" for key, value in properties.items()))
        return str(path)

    def spawn(self, *connectors):
        files = [self.write(f"{config['name']}.properties", config) for config in connectors]
        command = [BINARY, self.command, self.write("worker.properties", self.properties), *files]
        with open(self.output, "ab") as output:
            self.process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, cwd=self.folder,
                env=os.environ | self.environment)

    def start(self, *connectors):
        """Returns once all connectors have started."""
        self.spawn(*connectors)
        wait_for(self.is_healthy, f"healthy worker:\n{self.tail()}")
        return self

    def is_healthy(self):
        assert self.process.poll() is None, f"the worker ended:\n{self.tail()}"
        try:
            return self.get("/health", status=None)["status"] == "healthy"
        except OSError:
            return False

    def kill(self):
        if self.process is not None and self.process.poll() is None:
            self.process.kill()
            self.process.wait()

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        assert self.process.wait(30) == 0, self.tail()

    def tail(self):
        return self.output.read_text(errors="replace")[-3000:] if self.output.exists() else ""

    # REST

    def request(self, method, path, body=None, kind="application/json"):
        """Returns status, body and headers."""
        data = body if isinstance(body, bytes) else None if body is None else json.dumps(body).encode()
        scheme = "https" if self.tls else "http"
        request = urllib.request.Request(
            f"{scheme}://127.0.0.1:{self.port}{path}", data=data, method=method,
            headers={"Content-Type": kind} | self.headers)
        try:
            with urllib.request.urlopen(request, timeout=self.timeout, context=self.tls) as response:
                answer, headers, text = response.status, response.headers, response.read()
        except urllib.error.HTTPError as error:
            answer, headers, text = error.code, error.headers, error.read()
        return answer, json.loads(text) if text else None, headers

    def call(self, method, path, body=None, status=200):
        """The body of an answer that must have the status; None for any."""
        found, answer, _ = self.request(method, path, body)
        assert status in (None, found), f"{method} {path}: {found} {answer}\n{self.tail()}"
        return answer

    def get(self, path, status=200):
        return self.call("GET", path, status=status)

    def states(self, name):
        """Of the connector, and then of its tasks."""
        status = self.get(f"/connectors/{name}/status")
        return [status["connector"]["state"], *(task["state"] for task in status["tasks"])]

    def wait_for_trace(self, name, *texts):
        """Returns the trace of the first task once it has all texts, whether the task retries or has failed."""
        def trace():
            found = "".join(task.get("trace", "") for task in self.get(f"/connectors/{name}/status")["tasks"][:1])
            return found if found and all(text in found for text in texts) else None

        return wait_for(trace, f"trace of {name} with {texts}: {self.tail()}", 90, interval=0.05)

    def wait_for_states(self, name, *states):
        wait_for(lambda: self.states(name) == list(states), f"{states} of {name}: {self.tail()}")


class DistributedWorker(ConnectWorker):
    def __init__(self, folder, bootstrap, group, **properties):
        super().__init__(folder, bootstrap, **{
            "group_id": group, "config_storage_topic": f"{group}-configs",
            "offset_storage_topic": f"{group}-offsets", "status_storage_topic": f"{group}-status",
            "config_storage_replication_factor": 1, "offset_storage_replication_factor": 1,
            "status_storage_replication_factor": 1, "offset_storage_partitions": 3,
            "scheduled_rebalance_max_delay_ms": DELAY * 1000, "session_timeout_ms": 6000,
            "heartbeat_interval_ms": 500} | properties)
        self.command = "connect-distributed"

    @property
    def id(self):
        return f"127.0.0.1:{self.port}"

    def has_joined(self):
        """It is healthy before that."""
        return any(f"this worker {role}" in self.output.read_text() for role in ("leads", "follows"))

    def states(self, name):
        # Nobody has told any before the connector runs.
        status, _, _ = self.request("GET", f"/connectors/{name}/status")
        return [] if status == 404 else super().states(name)


def source(name, topic, file, **more):
    return {"name": name, "connector.class": "FileStreamSource", "file": str(file), "topic": topic} | more
