import itertools
import os
import subprocess
import sys

import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from cluster import Cluster
from connect_worker import ConnectWorker
from martlet_server import BINARY, ROOT, Server

names = itertools.count(1)

# The clients are installed without bytecode. Container images often forbid writing it, and then
# every worker and every client process would compile them again, which takes seconds each time.
sys.dont_write_bytecode = False
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)


def pytest_configure(config):
    config.addinivalue_line("markers", "slow: minutes long; run by hand with -m slow")
    config.addinivalue_line("markers", "timing: asserts an upper bound on real time; `make bench`")


def pytest_collection_modifyitems(config, items):
    """Deselects the tests with a bound on real time unless `-m` names their marker."""
    if "timing" not in config.option.markexpr:
        config.hook.pytest_deselected(items=[one for one in items if one.get_closest_marker("timing")])
        items[:] = [one for one in items if not one.get_closest_marker("timing")]


def pytest_sessionstart(session):
    if not BINARY.exists():
        raise pytest.UsageError(f"{BINARY} is not there: run `make build` first")


@pytest.fixture(params=[
    pytest.param(False, id="untimed"), pytest.param(True, id="timed", marks=pytest.mark.timing)])
def timed(request):
    """Whether to assert the test's bounds on real time, which only `make bench` does."""
    return request.param


@pytest.fixture
def new_server(tmp_path):
    """Makes servers that are killed, if still alive, when the test ends."""
    servers = []

    def make(name="node", **settings):
        servers.append(Server(tmp_path / name, **settings))
        return servers[-1]

    yield make
    for server in servers:
        server.kill()


@pytest.fixture
def new_cluster(tmp_path):
    """Makes clusters whose nodes are killed, if still alive, when the test ends."""
    clusters = []

    def make(size=3, name="cluster", **settings):
        clusters.append(Cluster(tmp_path / name, size, **settings))
        return clusters[-1]

    yield make
    for cluster in clusters:
        cluster.close()


@pytest.fixture(scope="session")
def server(tmp_path_factory):
    """The server that most tests share; its orderly stop is part of the test run."""
    # Tests write records of years ago, which the first check of retention would delete.
    server = Server(
        tmp_path_factory.mktemp("shared"), **{"log.retention.check.interval.ms": 86_400_000})
    server.start()
    yield server
    server.stop()


@pytest.fixture
def admin(server):
    return AdminClient({"bootstrap.servers": server.bootstrap})


@pytest.fixture
def new_topic(admin):
    """Creates a topic of a fresh name and returns the name."""

    def create(partitions=1, **configs):
        name = f"topic-{next(names)}"
        settings = {key.replace("_", "."): str(value) for key, value in configs.items()}
        wanted = NewTopic(name, partitions, 1, config=settings)
        admin.create_topics([wanted])[name].result(30)
        return name

    return create


@pytest.fixture
def worker_properties():
    """Additional properties of `worker`. A test file may override this fixture."""
    return {}


@pytest.fixture
def worker(tmp_path, server, worker_properties):
    """A standalone Connect worker, not yet started."""
    # A killed worker stays in its sinks' consumer groups until its sessions expire.
    worker = ConnectWorker(
        tmp_path / "worker", server.bootstrap, consumer_session_timeout_ms=6000, **worker_properties)
    yield worker
    # A clean shutdown leaves those groups, which the next test's sinks may use too.
    if worker.process is not None and worker.process.poll() is None:
        worker.stop()


class Java:
    """The programs of tests-clients/java, compiled once."""

    def __init__(self, classes):
        self.path = f"{classes}:{ROOT}/.build/java/*"
        sources = sorted(str(path) for path in (ROOT / "tests-clients/java").glob("*.java"))
        subprocess.run(["javac", "-cp", self.path, "-d", classes, *sources], check=True)

    def command(self, program):
        return ["java", "-Xshare:auto", "-XX:TieredStopAtLevel=1",
                "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", self.path, program]

    def __call__(self, program, *arguments, timeout=120):
        """Runs a program to its end: java("ReadTopic", *arguments) -> its output."""
        command = [*self.command(program), *map(str, arguments)]
        done = subprocess.run(command, capture_output=True, text=True, timeout=timeout)
        assert done.returncode == 0, done.stdout[-2000:] + done.stderr[-4000:]
        return done.stdout


@pytest.fixture(scope="session")
def java(tmp_path_factory):
    return Java(tmp_path_factory.mktemp("classes"))
