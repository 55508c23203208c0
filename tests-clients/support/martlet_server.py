"""A real `martlet server` on a free port over a directory of the test's."""

import glob
import os
import pathlib
import random
import signal
import socket
import subprocess
import time

import wire

ROOT = pathlib.Path(__file__).resolve().parents[2]
# Each build makes the link `release` anew.
BINARY = pathlib.Path(os.environ.get("MARTLET", (ROOT / ".build/release").resolve() / "martlet"))
TICKS = os.sysconf("SC_CLK_TCK")


# Below those that the system gives to outgoing connections, which might have one by the time that a
# server opens it. Each is given out once, and to one only of the workers that run tests side by side:
# what is free now may be that of a server which another worker starts again in a moment.
WORKER = int(os.environ.get("PYTEST_XDIST_WORKER", "gw0").removeprefix("gw"))
WORKERS = int(os.environ.get("PYTEST_XDIST_WORKER_COUNT", "1"))
# Browsers refuse to connect to some ports, of which 10080 is the highest.
# Runs of pytest that overlap need different ranges.
FIRST_PORT, LAST_PORT = map(int, os.environ.get("TEST_PORTS", "10081-32767").split("-"))
OWN_PORTS = range(FIRST_PORT + WORKER, LAST_PORT + 1, WORKERS)
PORTS = iter(random.SystemRandom().sample(OWN_PORTS, len(OWN_PORTS)))


def free_port():
    for port in PORTS:
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
                return port
            except OSError:
                continue
    raise AssertionError("no port is free")


def wait_for(condition, what, seconds=30.0, interval=0.002):
    """Polls until the condition holds and returns its value; fails with `what` after the time."""
    begun = time.monotonic()
    deadline = begun + seconds
    while True:
        value = condition()
        if value:
            return value
        assert time.monotonic() < deadline, f"no {what} within {seconds} s"
        # Polls less often as the wait grows: many conditions cost more CPU than what they await.
        time.sleep(max(interval, min(0.1, (time.monotonic() - begun) / 20)))


def matching(directory: pathlib.Path, pattern: str) -> list[pathlib.Path]:
    """Like `Path.glob`, which fails in Python 3.11 if a server deletes a directory during the search."""
    return [directory / name for name in glob.glob(pattern, root_dir=directory, recursive=True, include_hidden=True)]


def cpu_seconds(pid):
    """What a process has had of all cores."""
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1]
    user, system = fields.split()[11:13]
    return (int(user) + int(system)) / TICKS


def children(pid):
    """The ids of a process's child processes."""
    found = []
    # A glob would fail if any process exited while it ran.
    for stat in (pathlib.Path("/proc", name, "stat") for name in os.listdir("/proc") if name.isdigit()):
        try:
            if int(stat.read_text().rsplit(")", 1)[1].split()[1]) == pid:
                found.append(int(stat.parent.name))
        except (FileNotFoundError, ProcessLookupError):
            continue
    return found


class Server:
    """One node. `start` returns once it answers ApiVersions; its output is in `output`."""

    orderly_exit = 0
    # The security settings that librdkafka needs.
    client_settings = {}
    # The environment variables that gray_faults.py needs.
    fault_variables = {}

    def __init__(self, folder, port=None, **overrides):
        self.folder = pathlib.Path(folder)
        self.folder.mkdir(parents=True, exist_ok=True)
        self.port = port or free_port()
        self.output = self.folder / "server.out"
        self.overrides = {
            "listeners": f"PLAINTEXT://127.0.0.1:{self.port}",
            "log.dirs": str(self.folder / "data"),
            # Started without a file, each would have one on some port.
            "martlet.gateway.listener": "",
        } | {key.replace("_", "."): str(value) for key, value in overrides.items()}
        self.process = None

    @property
    def bootstrap(self):
        return f"127.0.0.1:{self.port}"

    def command(self):
        flags = [x for pair in self.overrides.items() for x in ("--override", "=".join(pair))]
        return [str(BINARY), "server", *flags]

    def spawn(self):
        with open(self.output, "ab") as output:
            self.process = subprocess.Popen(
                self.command(), stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                cwd=self.folder, env=os.environ | self.fault_variables)

    def start(self, seconds=30.0):
        """Starts the node; returns the seconds until it answered ApiVersions."""
        begun = time.monotonic()
        self.spawn()
        wait_for(self.answers, f"answer from {self.bootstrap}:\n{self.tail()}", seconds)
        return time.monotonic() - begun

    def answers(self):
        assert self.process.poll() is None, f"the server ended:\n{self.tail()}"
        try:
            return wire.api_versions(self.port, timeout=2)
        except OSError:
            return None

    def stop(self, seconds=30.0):
        """An orderly stop, which must end with the exit code of one."""
        if self.process is None or self.process.poll() is not None:
            return
        self.process.send_signal(signal.SIGTERM)
        try:
            code = self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            self.kill()
            raise AssertionError(f"SIGTERM did not stop it within {seconds} s:\n{self.tail()}")
        assert code == self.orderly_exit, f"exit code {code}:\n{self.tail()}"

    def kill(self):
        if self.process is not None and self.process.poll() is None:
            self.process.kill()
            self.process.wait()

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)

    def resume(self):
        """Does nothing for a node that has ended."""
        if self.process is not None:
            self.process.send_signal(signal.SIGCONT)

    def acls(self, options):
        subprocess.run([BINARY, "acls", "--bootstrap-server", self.bootstrap, *options.split()], check=True)

    def tail(self, lines=30):
        text = self.output.read_text(errors="replace") if self.output.exists() else ""
        return "\n".join(text.splitlines()[-lines:])

    def resident_bytes(self):
        return self._status_bytes("VmRSS:")

    def peak_resident_bytes(self):
        """The most that it ever had."""
        return self._status_bytes("VmHWM:")

    def _status_bytes(self, key):
        for line in pathlib.Path(f"/proc/{self.process.pid}/status").read_text().splitlines():
            if line.startswith(key):
                return int(line.split()[1]) * 1024
        raise AssertionError("the server is gone")

    def cpu_seconds(self):
        return cpu_seconds(self.process.pid)

    def open_files(self):
        return len(os.listdir(f"/proc/{self.process.pid}/fd"))
