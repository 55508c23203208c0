import contextlib
import itertools
import os
import sys

import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from cluster import Cluster
from connect_worker import ConnectWorker
from java_programs import Java
from lake import Lake
from martlet_server import BINARY, Server
from prometheus import Prometheus

pytest_plugins = ["selection"]
names = itertools.count(1)

# The clients are installed without bytecode. Container images often forbid writing it, and then
# every worker and every client process would compile them again, which takes seconds each time.
sys.dont_write_bytecode = False
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)

# No process of a test may find this machine's AWS credentials, query its instance metadata or contact AWS. The
# endpoint is not a URL, so a config that names no server of the test fails without connecting.
for variable in [name for name in os.environ if name.startswith("AWS_")]:
    del os.environ[variable]
os.environ.update(
    AWS_EC2_METADATA_DISABLED="true", AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.devnull,
    AWS_ENDPOINT_URL="none")


def pytest_sessionstart(session):
    if not BINARY.exists():
        raise pytest.UsageError(f"{BINARY} is not there: run `make build` first")


@pytest.fixture(params=[
    pytest.param(False, id="untimed"), pytest.param(True, id="timed", marks=pytest.mark.timing)])
def timed(request):
    """Whether to assert the test's bounds on real time, which only `-m timing` selects."""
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


@pytest.fixture
def new_lake(tmp_path):
    """Creates nodes that write tables, not yet started. Takes the arguments of `Lake`."""
    with contextlib.ExitStack() as stack:
        yield lambda settings=None, name="lake", **more: stack.enter_context(Lake(tmp_path / name, settings, **more))


@pytest.fixture
def new_prometheus(tmp_path):
    running = []

    def make(ports, **settings):
        running.append(Prometheus(tmp_path / f"prometheus-{len(running)}", ports, **settings))
        return running[-1]

    yield make
    for one in running:
        one.close()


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


@pytest.fixture(scope="session")
def java():
    return Java()
