"""Connect workers whose REST API is reached by HTTPS, by people and by each other."""

import ssl
import urllib.error

import pytest
from certificates import Authority
from connect_worker import DistributedWorker, source
from martlet_server import wait_for


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    authority = Authority(tmp_path_factory.mktemp("certificates"))
    for name in ("worker", "user"):
        authority.sign(name)
    return authority


def user(authority, certificate=True):
    context = ssl.create_default_context(cafile=authority.path("ca.pem"))
    if certificate:
        context.load_cert_chain(authority.path("user.pem"), authority.path("user.key"))
    return context


@pytest.fixture
def new_workers(tmp_path, server, new_topic, authority):
    """Workers of a group that ask everybody for a certificate, each with another kind of store."""
    workers = []
    group = new_topic()
    prefix = "listeners.https.ssl."
    stores = [{"keystore.location": authority.path("worker.store.pem")},
              {"keystore.location": authority.path("worker.p12"), "keystore.password": "sesame"}]
    for number, store in enumerate(stores):
        worker = DistributedWorker(tmp_path / f"w{number}", server.bootstrap, group)
        worker.properties |= {"listeners": f"https://127.0.0.1:{worker.port}", f"{prefix}client.auth": "required",
                              f"{prefix}truststore.location": authority.path("ca.pem")}
        worker.properties |= {prefix + key: value for key, value in store.items()}
        worker.tls = user(authority)
        workers.append(worker)
    yield workers
    for worker in workers:
        worker.kill()


def test_workers_ask_each_other_by_https(new_workers, authority, new_topic, tmp_path):
    topic = new_topic()
    for worker in new_workers:
        worker.spawn()
    for worker in new_workers:
        wait_for(worker.is_healthy, f"healthy worker:\n{worker.tail()}")
        wait_for(lambda worker=worker: f"https://127.0.0.1:{worker.port}" in worker.tail(), "address in the log")
    # One of them leads, and the other passes the request on.
    for number, worker in enumerate(new_workers):
        name = f"c{number}"
        (tmp_path / name).write_text("line\n")
        assert worker.request("PUT", f"/connectors/{name}/config", source(name, topic, tmp_path / name))[0] == 201
    for worker in new_workers:
        for name in ("c0", "c1"):
            worker.wait_for_states(name, "RUNNING", "RUNNING")
    stranger, worker = user(authority, certificate=False), new_workers[0]
    worker.tls = stranger
    with pytest.raises((OSError, urllib.error.URLError)):
        worker.get("/")
    worker.tls = user(authority)
    for worker in new_workers:
        worker.stop()
