"""The gateway's connections to an HTTPS worker, and its probe of the brokers."""

import contextlib
import json
import shutil
import ssl
import urllib.error
import urllib.request

import pytest

from certificates import Authority
from connect_worker import ConnectWorker
from console_browser import Gateway
from martlet_server import free_port, wait_for


class AnyGateway(Gateway):
    """Its console may need credentials."""

    def answers(self):
        assert self.process.poll() is None, self.output.read_text()
        return f"is ready: {self.url}" in self.output.read_text()

    def get(self, path):
        try:
            with urllib.request.urlopen(self.url + path, timeout=60) as response:
                return response.status, json.load(response)
        except urllib.error.HTTPError as error:
            return error.code, json.load(error)

    def await_probe(self, status):
        wait_for(lambda: self.get("/ready")[0] == status, f"status {status} of the probe", 60, 0.2)


@pytest.fixture(scope="module")
def authorities(tmp_path_factory):
    both = [Authority(tmp_path_factory.mktemp(name)) for name in ("old", "new")]
    for authority in both:
        authority.sign("server")
    return both


@pytest.fixture
def new_gateway(tmp_path):
    with contextlib.ExitStack() as stack:

        def start(bootstrap, properties, *options):
            file = tmp_path / "client.properties"
            file.write_text("".join(f"{key}={value}\n" for key, value in properties.items()))
            gateway = AnyGateway(tmp_path, bootstrap, "--command-config", file, *options)
            stack.callback(gateway.stop)
            return gateway

        yield start


@pytest.mark.slow
def test_the_console_reaches_an_https_worker_that_its_trust_store_accepts(server, authorities, new_gateway, tmp_path):
    old, new = authorities
    worker = ConnectWorker(tmp_path / "worker", server.bootstrap)
    url = f"https://127.0.0.1:{worker.port}"
    worker.properties |= {"listeners": url, "listeners.https.ssl.keystore.location": new.path("server.store.pem")}
    worker.tls = ssl.create_default_context(cafile=new.path("ca.pem"))
    trusted = shutil.copy(old.path("ca.pem"), tmp_path)
    try:
        worker.start({"name": "sink", "connector.class": "FileStreamSink", "topics": "t", "file": "out"})
        gateway = new_gateway(
            server.bootstrap, {"ssl.truststore.type": "PEM", "ssl.truststore.location": trusted}, "--connect", url)
        status, body = gateway.get("/console/api/connectors")
        assert status == 503 and "certificate" in body["error"] and "ssl.truststore.location" in body["remedy"]
        shutil.copy(new.path("ca.pem"), trusted)
        assert [row["name"] for row in gateway.get("/console/api/connectors")[1]["rows"]] == ["sink"]
        status, report = gateway.get("/console/api/findings")
        assert status == 200 and url not in str(report)
    finally:
        worker.kill()


@pytest.mark.parametrize("protocol", ["SSL", "SASL_SSL"])
def test_the_probe_fails_when_the_brokers_get_another_authority(
        new_server, authorities, new_gateway, tmp_path, protocol):
    old, new = authorities
    address = f"127.0.0.1:{free_port()}"
    node = new_server(**{
        "listener.security.protocol.map": f"PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,CLIENTS:{protocol}",
        "sasl.enabled.mechanisms": "SCRAM-SHA-256", "ssl.keystore.type": "PEM",
        "ssl.keystore.location": old.path("server.store.pem")})
    node.overrides["listeners"] += f",CLIENTS://{address}"
    node.start()
    trusted = shutil.copy(old.path("ca.pem"), tmp_path)
    client = {"security.protocol": protocol, "sasl.mechanism": "SCRAM-SHA-256", "ssl.truststore.location": trusted}
    gateway = new_gateway(address, client)
    assert gateway.get("/ready") == (200, {})
    assert "authenticat" not in node.output.read_text().lower()
    node.stop()
    gateway.await_probe(503)
    node.start()
    gateway.await_probe(200)

    node.stop()
    node.overrides["ssl.keystore.location"] = new.path("server.store.pem")
    shutil.copy(new.path("ca.pem"), trusted)
    node.start()
    wait_for(lambda: gateway.get("/ready")[0] == 503 and "certificate" in gateway.output.read_text(), "cause", 60, 0.2)
    assert address not in str(gateway.get("/ready"))
    assert new_gateway(address, client).get("/ready") == (200, {})
