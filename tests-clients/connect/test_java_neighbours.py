"""A Java plugin that crashes the JVM or does not stop, beside healthy ones; absent classes; newer Kafka jars."""

import os
import shutil
import signal
import urllib.request
import zipfile

import java_plugins
import pytest
import readers
from confluent_kafka import Producer
from connect_worker import ConnectWorker, DistributedWorker
from java_plugins import STRING, has_ended, jvm, replace
from martlet_server import wait_for

TIMEOUT = 300
AVRO = "io.confluent.connect.avro.AvroConverter"
LIBS = "martlet.connect.java.libs"
# After a crash, a sink waits until the session of its previous consumer has expired.
SHORT_SESSION = {"consumer.session.timeout.ms": 6000, "consumer.heartbeat.interval.ms": 1000}


@pytest.fixture(scope="module")
def installed(tmp_path_factory):
    return java_plugins.install(tmp_path_factory.mktemp("java"))


@pytest.fixture
def new_worker(server, installed, new_topic, tmp_path):
    workers = []

    def start(is_distributed=False, **more):
        folder, properties = tmp_path / f"worker-{len(workers)}", installed | SHORT_SESSION | more
        workers.append(
            DistributedWorker(folder, server.bootstrap, new_topic(), **properties) if is_distributed
            else ConnectWorker(folder, server.bootstrap, **properties))
        workers[-1].timeout = TIMEOUT
        return workers[-1].start()

    replace(tmp_path / "limit", 3)
    yield start
    for worker in workers:
        worker.kill()


def put(worker, name, config, status=201):
    return worker.call("PUT", f"/connectors/{name}/config", config, status)


def numbers(topic, folder):
    return {"connector.class": "example.Numbers", "topic": topic, "folder": str(folder)}


def warehouse(topic, file):
    return {"connector.class": "example.Warehouse", "topics": topic, "file": str(file)}


def produce(server, topic, value):
    producer = Producer({"bootstrap.servers": server.bootstrap})
    producer.produce(topic, value)
    assert producer.flush(TIMEOUT) == 0


def values(server, topic):
    return [record.value.decode() for record in readers.with_confluent(server.bootstrap, topic, 1)]


def loaded(file):
    return [line.split()[0] for line in file.read_text().splitlines()] if file.exists() else []


def wait_until(worker, condition):
    return wait_for(condition, f"progress; see {worker.output}", TIMEOUT, 0.1)


def task(worker, name):
    return (worker.get(f"/connectors/{name}/status", None).get("tasks") or [{}])[0]


def metrics(worker):
    with urllib.request.urlopen(f"http://127.0.0.1:{worker.port}/metrics", timeout=TIMEOUT) as response:
        return response.read().decode().splitlines()


def status_metric(name, state):
    return f'kafka_connect_connector_task_status{{connector="{name}",runtime="java",status="{state}",task="0"}} 1.0'


@pytest.mark.slow
@pytest.mark.parametrize("value, cause, is_newest", [("halt", "code 134", True), ("exit", "System.exit", False)])
def test_only_the_task_that_ends_the_jvm_fails(value, cause, is_newest, new_worker, server, new_topic, tmp_path):
    worker = new_worker(is_distributed=not is_newest, task_shutdown_graceful_timeout_ms=2000)
    healthy, crashing, file = new_topic(), new_topic(), tmp_path / "loaded"
    configs = [(healthy, numbers(healthy, tmp_path)), (crashing, warehouse(crashing, file))]
    for name, config in configs if is_newest else reversed(configs):
        put(worker, name, config)
        wait_until(worker, lambda name=name: task(worker, name).get("state") == "RUNNING")
    produce(server, crashing, value)

    waiting = wait_until(worker, lambda: "searches" in (found := task(worker, healthy)).get("trace", "") and found)
    assert waiting["state"] == "RESTARTING" and cause in waiting["trace"]
    assert status_metric(healthy, "restarting") in metrics(worker)
    wait_until(worker, lambda: task(worker, crashing)["state"] == "FAILED")
    assert "keeps ending the JVM" in task(worker, crashing)["trace"] and cause in task(worker, crashing)["trace"]

    replace(tmp_path / "limit", 5)
    wait_until(worker, lambda: set(values(server, healthy)) == set("01234"))
    assert (worker.states(healthy), worker.states(crashing)) == (["RUNNING", "RUNNING"], ["RUNNING", "FAILED"])
    assert {status_metric(healthy, "running"), status_metric(crashing, "failed")} <= set(metrics(worker))
    assert "trace" not in task(worker, healthy)
    assert worker.output.read_text().count("started the JVM") <= 6


@pytest.mark.slow
def test_no_task_fails_because_an_operator_kills_the_jvm(new_worker, server, new_topic, tmp_path):
    worker, topic = new_worker(), new_topic()
    put(worker, topic, numbers(topic, tmp_path))
    for limit in range(4, 9):
        replace(tmp_path / "limit", limit)
        wait_until(worker, lambda limit=limit: len(set(values(server, topic))) == limit)
        assert worker.states(topic) == ["RUNNING", "RUNNING"]
        os.kill(jvm(worker), signal.SIGKILL)


@pytest.mark.parametrize("action", [
    "delete", pytest.param("edit", marks=pytest.mark.slow), pytest.param("restart", marks=pytest.mark.slow)])
def test_neighbours_repeat_nothing_when_a_retrying_sink_is_changed(action, new_worker, server, new_topic, tmp_path):
    # Nothing is committed unless a task stops in order.
    worker = new_worker(
        is_distributed=action == "edit", offset_flush_interval_ms=3_600_000, task_shutdown_graceful_timeout_ms=500,
        offset_flush_timeout_ms=3000)
    topic, copy, stalled, file, marker = new_topic(), new_topic(), new_topic(), tmp_path / "loaded", tmp_path / "marker"
    config = {"connector.class": "example.Stalled", "topics": topic, "marker": str(marker)}
    put(worker, topic, numbers(topic, tmp_path))
    put(worker, copy, warehouse(topic, file))
    put(worker, stalled, config)
    wait_until(worker, lambda: marker.exists() and loaded(file) == list("012"))

    first = jvm(worker)
    if action == "delete":
        worker.call("DELETE", f"/connectors/{stalled}", status=204)
    elif action == "edit":
        put(worker, stalled, config | {"max.retries": "1"}, 200)
    else:
        worker.call("POST", f"/connectors/{stalled}/tasks/0/restart", status=204)
    wait_until(worker, lambda: has_ended(first))
    replace(tmp_path / "limit", 5)
    wait_until(worker, lambda: "4" in loaded(file))
    assert values(server, topic) == loaded(file) == list("01234")
    assert "overlap" not in (tmp_path / f"{topic}.log").read_text()
    wait_until(worker, lambda: worker.states(topic) == worker.states(copy) == ["RUNNING", "RUNNING"])


def test_built_in_classes_that_the_jvm_lacks(new_worker, server, new_topic, tmp_path):
    worker = new_worker(value_converter=AVRO, value_converter_schema_registry_url="http://127.0.0.1:1")
    topic = new_topic()
    plain = numbers(topic, tmp_path) | {"value.converter": STRING}
    put(worker, topic, plain)
    wait_until(worker, lambda: values(server, topic) == list("012"))

    def unwrap(name):
        return plain | {"transforms": "t", "transforms.t.type": name}

    for config, key, remedy in [
            (numbers(topic, tmp_path), "value.converter", f"The worker's default value.converter={AVRO} is built in"),
            (plain | {"value.converter": AVRO}, "value.converter", "kafka-connect-avro-converter"),
            (plain | {"key.converter": "ProtobufConverter"}, "key.converter", "kafka-connect-protobuf-converter"),
            (unwrap("io.debezium.transforms.ExtractNewRecordState"), "transforms.t.type", "a Debezium connector"),
            (unwrap("example.Nothing"), "transforms.t.type", "not a class of any Java plugin")]:
        message = put(worker, "other", config, 400)["message"]
        assert remedy in message and "plugin.path" in message
        for hidden in [{}, {"db.password": "[hidden]"}]:
            result = worker.call(
                "PUT", "/connector-plugins/Numbers/config/validate", config | hidden | {"name": "other"})
            errors = {entry["value"]["name"]: entry["value"]["errors"] for entry in result["configs"]}
            assert remedy in errors[key][0]


@pytest.mark.slow
def test_a_stored_connector_never_uses_a_substitute_for_the_default_converter(new_worker, server, new_topic, tmp_path):
    worker, topic = new_worker(is_distributed=True), new_topic()
    put(worker, topic, numbers(topic, tmp_path))
    wait_until(worker, lambda: values(server, topic) == list("012"))
    worker.stop()
    replace(tmp_path / "limit", 5)
    worker.properties |= {"value.converter": AVRO, "value.converter.schema.registry.url": "http://127.0.0.1:1"}
    worker.start()
    wait_until(worker, lambda: worker.states(topic) == ["FAILED", "FAILED"])
    assert "kafka-connect-avro-converter" in task(worker, topic)["trace"]
    assert values(server, topic) == list("012")


@pytest.mark.parametrize("renamed, missing", [
    pytest.param(None, None, marks=pytest.mark.slow),
    (b"fenceZombies", "method fenceZombies(String,int,Map<String,String>) of Worker"),
    pytest.param(b"workerConfigTransformer", "field workerConfigTransformer of Worker", marks=pytest.mark.slow)])
def test_a_newer_kafka_is_checked(renamed, missing, installed, new_worker, server, new_topic, tmp_path):
    libraries = shutil.copytree(installed[LIBS], tmp_path / "libs", symlinks=True)
    (old,) = libraries.glob("connect-runtime-*.jar")
    with zipfile.ZipFile(old) as source, zipfile.ZipFile(libraries / "connect-runtime-10.0.0.jar", "w") as jar:
        for name in source.namelist():
            data = source.read(name)
            jar.writestr(name, data.replace(renamed, renamed.upper()) if renamed else data)
    old.unlink()
    worker, topic = new_worker(**{LIBS: libraries}), new_topic()
    if missing:
        message = put(worker, topic, numbers(topic, tmp_path), 500)["message"]
        assert "Apache Kafka 10.0.0" in message and missing in message
    else:
        put(worker, topic, numbers(topic, tmp_path))
        wait_until(worker, lambda: values(server, topic) == list("012"))
