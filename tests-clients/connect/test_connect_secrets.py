"""No route of Connect's REST API, and no log, shows a password; a config that was read can be written back."""

import json
import re

import java_plugins
import pytest
import readers
from confluent_kafka import Producer
from connect_worker import ConnectWorker, DistributedWorker
from martlet_server import wait_for

TIMEOUT = 240
HIDDEN = "[hidden]"
URL = "jdbc:postgresql://db/shop?user=app&password=%s&ssl=true"


@pytest.fixture(scope="module")
def installed(tmp_path_factory):
    return java_plugins.install(tmp_path_factory.mktemp("java"))


@pytest.fixture
def started():
    workers = []

    def start(worker):
        worker.timeout = TIMEOUT
        workers.append(worker)
        return worker.start()

    yield start
    for worker in workers:
        worker.kill()


def warehouse(topic, file):
    return {
        "name": topic, "connector.class": "example.Warehouse", "topics": topic, "file": str(file),
        "http.headers.authorization": "Bearer sesame-1", "connection.url": URL % "sesame-2",
        "value.converter": "example.Warehouse$Cipher", "value.converter.salt": "sesame-3",
        "transforms": "s", "transforms.s.type": "example.Warehouse$Signer", "transforms.s.pepper": "sesame-4",
        "transforms.s.predicate": "m",
        "predicates": "m", "predicates.m.type": "example.Warehouse$Member", "predicates.m.pin": "sesame-5"}


def redacted(config):
    return {key: re.sub(r"(Bearer )?sesame-\d", HIDDEN, value) for key, value in config.items()}


def leaks(worker, name):
    paths = ["?expand=info&expand=status", *(f"/{name}{part}" for part in ["", "/config", "/tasks", "/status"])]
    shown = json.dumps([worker.get(f"/connectors{path}") for path in paths])
    return re.findall(r".{0,60}sesame-\d", shown + worker.output.read_text())


def produce(server, topic, value):
    producer = Producer({"bootstrap.servers": server.bootstrap})
    producer.produce(topic, value)
    assert producer.flush(TIMEOUT) == 0


def stored(server, group, name):
    """The connector's latest record in the config topic."""
    records = readers.with_confluent(server.bootstrap, f"{group}-configs", 1)
    return [json.loads(one.value) for one in records if one.key == f"connector-{name}".encode()][-1]["properties"]


def test_java_passwords_are_hidden_everywhere(started, installed, server, new_topic, tmp_path):
    worker = started(ConnectWorker(tmp_path, server.bootstrap, **installed))
    topic, file = new_topic(), tmp_path / "loaded"
    config, path = warehouse(topic, file), f"/connectors/{topic}/config"
    assert worker.call("PUT", path, config, 201)["config"] == worker.get(path) == redacted(config)
    assert worker.get(f"/connectors/{topic}/tasks")[0]["config"]["headers"] == f"Authorization: {HIDDEN}"
    for submitted in [config, redacted(config)]:
        assert "sesame" not in str(worker.call("PUT", "/connector-plugins/Warehouse/config/validate", submitted))
    copy = redacted(config) | {"name": "copy"}
    assert "http.headers.authorization" in worker.call("PUT", "/connectors/copy/config", copy, 400)["message"]

    worker.call("PUT", path, redacted(config) | {"edited": "yes"})
    produce(server, topic, "one")
    wait_for(lambda: file.exists() and file.read_text() == "one Authorization: Bearer sesame-1\n", "line", TIMEOUT)
    produce(server, topic, "leak")
    wait_for(lambda: worker.states(topic) == ["RUNNING", "FAILED"], "failure", TIMEOUT, 0.1)
    assert f"transforms.s.pepper={HIDDEN}" in worker.get(f"/connectors/{topic}/status")["tasks"][0]["trace"]
    wait_for(lambda: "the config is" in worker.output.read_text(), "logged config", TIMEOUT, 0.1)
    assert leaks(worker, topic) == []


@pytest.mark.slow
@pytest.mark.parametrize("java", ["not started", "broken", "disabled"])
def test_a_worker_that_does_not_run_the_connector_hides_them(java, started, installed, server, new_topic, tmp_path):
    group, topic = new_topic(), new_topic()
    worker = started(DistributedWorker(tmp_path, server.bootstrap, group, **installed))
    config, path = warehouse(topic, tmp_path / "loaded"), f"/connectors/{topic}/config"
    worker.call("POST", "/connectors", {"name": topic, "config": config, "initial_state": "STOPPED"}, 201)
    worker.stop()
    worker.properties |= {
        "broken": {"martlet.connect.java.options": "-Wrong"}, "disabled": {"martlet.connect.java.libs": ""}
    }.get(java, {})
    worker.start()
    shown = worker.get(path)
    unknown = {} if java == "not started" else {"file": HIDDEN, "connection.url": HIDDEN}
    assert shown == redacted(config) | unknown
    wait_for(lambda: worker.states(topic), "status", TIMEOUT, 0.1)
    assert leaks(worker, topic) == []

    worker.stop()
    worker.properties |= {key: str(value) for key, value in installed.items()}
    worker.start().call("PUT", path, shown | {"edited": "yes"})
    assert stored(server, group, topic) == config | {"edited": "yes"}


def test_native_passwords_are_hidden_and_survive_a_round_trip(started, server, new_topic, tmp_path):
    group, topic = new_topic(), new_topic()
    worker = started(DistributedWorker(tmp_path, server.bootstrap, group))
    config = {
        "name": topic, "connector.class": "FileStreamSink", "topics": topic, "file": str(tmp_path / "out"),
        "connection.url": URL % "sesame-1", "servers": "amqp://a:sesame-2@one/x,amqp://b:sesame-3@two/x",
        "value.converter": "io.confluent.connect.avro.AvroConverter",
        "value.converter.schema.registry.url": "http://user:sesame-4@127.0.0.1:1",
        "value.converter.basic.auth.user.info": "sesame-5", "consumer.override.ssl.truststore.certificates": "sesame-6"}
    path = f"/connectors/{topic}/config"
    assert worker.call("PUT", path, config, 201)["config"] == worker.get(path) == redacted(config)
    for submitted in [config, redacted(config)]:
        result = worker.call("PUT", "/connector-plugins/FileStreamSink/config/validate", submitted)
        assert result["error_count"] == 0 and "sesame" not in str(result)
    wait_for(lambda: worker.states(topic) == ["RUNNING", "RUNNING"], "task", TIMEOUT, 0.1)

    def moved(given):
        return given | {"connection.url": given["connection.url"].replace("//db/", "//new/")}

    worker.call("PUT", path, moved(redacted(config)))
    assert stored(server, group, topic) == moved(config)
    for key, value in [("servers", f"amqp://c:{HIDDEN}@one/x"), ("new.password", HIDDEN)]:
        assert f"The password in {key} is" in worker.call("PATCH", path, {key: value}, 400)["message"]
    invalid = {"connection.url": URL % HIDDEN + "&user=${absent:user}", "tasks.max": URL % "sesame-7"}
    assert "sesame" not in worker.call("PATCH", path, invalid, 400)["message"]
    assert stored(server, group, topic) == moved(config)
    assert leaks(worker, topic) == []
