"""`GET /health`, which probes use, reports a distributed worker that cannot reach its brokers."""

import pytest
from certificates import Authority
from connect_worker import DistributedWorker
from martlet_server import wait_for
from secured_cluster import SecuredCluster

pytestmark = pytest.mark.slow
TIMEOUT = 180


@pytest.fixture
def cluster(tmp_path):
    cluster = SecuredCluster(tmp_path / "cluster", 1, default_replication_factor=1, min_insync_replicas=1)
    try:
        cluster.start(TIMEOUT)
        yield cluster
    finally:
        cluster.close()


@pytest.fixture
def worker(cluster, tmp_path):
    security = dict(setting.split("=", 1) for setting in cluster.java_settings)
    worker = DistributedWorker(tmp_path / "worker", cluster.bootstrap, "group", **security)
    yield worker
    worker.kill()


def health(worker):
    try:
        return worker.request("GET", "/health")[0]
    except OSError:
        return None


def test_a_worker_that_does_not_trust_the_brokers_is_never_healthy(worker, tmp_path):
    worker.properties["ssl.truststore.location"] = Authority(tmp_path / "other").path("ca.pem")
    worker.spawn()
    seen = set()
    wait_for(lambda: seen.add(health(worker)) or worker.process.poll() is not None, "exit", TIMEOUT, 0.1)
    assert seen <= {None, 503} and worker.process.returncode != 0
    assert "certificate" in worker.tail().lower()


def test_a_worker_is_unhealthy_while_its_brokers_are_down(worker, cluster):
    worker.start()
    wait_for(worker.has_joined, "group", TIMEOUT)
    cluster.nodes[0].kill()
    wait_for(lambda: health(worker) == 500, "an unhealthy worker", TIMEOUT, 0.2)
    cluster.nodes[0].start()
    wait_for(worker.is_healthy, "a healthy worker", TIMEOUT, 0.2)
