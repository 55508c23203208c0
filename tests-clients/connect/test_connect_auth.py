"""The keys that protect a Connect worker: Basic authentication, admin listeners, policies and providers."""

import base64
import http.client

import pytest
from connect_worker import ConnectWorker, DistributedWorker, source
from martlet_server import Server, free_port, wait_for

PACKAGE = "org.apache.kafka.connect.rest.basic.auth.extension"
EXTENSION = f"{PACKAGE}.BasicAuthSecurityRestExtension"


def basic(credentials):
    return {"Authorization": "Basic " + base64.b64encode(credentials.encode()).decode()}


def status(port, method, path, headers=None, body=None):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    connection.request(method, path, body, headers or {})
    found = connection.getresponse().status
    connection.close()
    return found


@pytest.fixture
def kafka_opts(tmp_path):
    (tmp_path / "users").write_text("alice=secret\n")
    (tmp_path / "jaas.conf").write_text(
        f'KafkaConnect {{\n  {PACKAGE}.PropertyFileLoginModule required // users\n  file="{tmp_path}/users";\n}};\n')
    return f"-Xmx1g -Djava.security.auth.login.config={tmp_path}/jaas.conf"


@pytest.fixture
def protect(kafka_opts):
    workers = []

    def protect(worker):
        worker.properties["rest.extension.classes"] = EXTENSION
        worker.environment = {"KAFKA_OPTS": kafka_opts}
        worker.headers = basic("alice:secret")
        workers.append(worker)
        return worker

    yield protect
    for worker in workers:
        worker.kill()


def test_standalone_worker_enforces_its_protection(protect, server, tmp_path):
    admin = free_port()
    (tmp_path / "allowed").mkdir()
    worker = protect(ConnectWorker(
        tmp_path / "worker", server.bootstrap, admin_listeners=f"http://127.0.0.1:{admin}",
        connector_client_config_override_policy="None", response_http_headers_config="add X-Frame-Options: DENY",
        **{"config.providers.file.param.allowed.paths": tmp_path / "allowed"})).start()
    for headers in {}, basic("alice:wrong"), basic("bob:secret"):
        assert status(worker.port, "GET", "/connectors", headers) == 401
    # A standalone worker has no session key, so the internal endpoints need the password too.
    for method, path in ("GET", "/"), ("POST", "/connectors/c/tasks"), ("PUT", "/connectors/c/fence"):
        assert status(worker.port, method, path) == 401
    assert worker.request("GET", "/connectors")[2]["X-Frame-Options"] == "DENY"

    assert status(worker.port, "GET", "/admin/loggers", worker.headers) == 404
    assert status(admin, "GET", "/admin/loggers", worker.headers) == 200
    assert status(admin, "GET", "/admin/loggers") == 401
    assert status(admin, "GET", "/connectors", worker.headers) == 404

    config = source("c", "t", tmp_path / "lines")
    response = worker.call("PUT", "/connectors/c/config", config | {"producer.override.acks": "0"}, 400)
    assert "'None' policy does not allow 'acks'" in response["message"]
    worker.call("PUT", "/connectors/c/config", config | {"topic": f"${{file:{tmp_path}/users:alice}}"}, 400)


def test_worker_does_not_start_without_its_jaas_file(server, tmp_path):
    worker = ConnectWorker(tmp_path, server.bootstrap, rest_extension_classes=EXTENSION)
    worker.environment = {"KAFKA_OPTS": ""}
    worker.spawn()
    assert worker.process.wait(60) != 0
    assert "java.security.auth.login.config" in worker.tail()


def test_distributed_workers_forward_credentials(protect, server, new_topic, tmp_path):
    workers = [protect(DistributedWorker(tmp_path / name, server.bootstrap, "protected")) for name in "ab"]
    for worker in workers:
        wait_for(worker.start().has_joined, "group")
    (tmp_path / "lines").write_text("line\n")
    # One of the two is a follower: it forwards the request, and signs the task configs of its connector.
    for name, worker in zip("ab", workers, strict=True):
        assert status(worker.port, "PUT", f"/connectors/{name}/config", body="{}") == 401
        config = source(name, new_topic(), tmp_path / "lines")
        wait_for(lambda w=worker, c=config: w.request("PUT", f"/connectors/{c['name']}/config", c)[0] == 201, "201")
    for name, worker in zip("ab", workers, strict=True):
        worker.wait_for_states(name, "RUNNING", "RUNNING")
        assert status(worker.port, "POST", "/connectors/a/tasks", body="[]") == 400, "unsigned"
        forged = {"X-Connect-Authorization": "AAAA", "X-Connect-Request-Signature-Algorithm": "HmacSHA256"}
        assert status(worker.port, "POST", "/connectors/a/tasks", forged, "[]") == 403


def test_worker_in_a_node_requires_credentials(kafka_opts, monkeypatch, tmp_path):
    monkeypatch.setenv("KAFKA_OPTS", kafka_opts)
    port = free_port()
    node = Server(
        tmp_path / "node", martlet_connect_enabled="true", martlet_connect_listeners=f"http://127.0.0.1:{port}",
        martlet_connect_rest_extension_classes=EXTENSION, martlet_connect_offset_storage_partitions=1)
    node.start()
    try:
        wait_for(lambda: "Martlet Connect is at" in node.output.read_text(), "worker")
        assert status(port, "GET", "/connectors") == 401
        assert status(port, "GET", "/connectors", basic("alice:secret")) == 200
    finally:
        node.stop()
