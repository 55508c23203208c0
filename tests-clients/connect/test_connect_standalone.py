"""`connect-standalone` against a real node: file connectors, the REST API as Kafka's tools use it, kills, and
configs with mistakes."""

import json
import socket
import subprocess

import confluent_kafka
import pytest
import readers
from connect_worker import ConnectWorker
from martlet_server import BINARY, wait_for

SOURCE = "org.apache.kafka.connect.file.FileStreamSourceConnector"
SINK = "org.apache.kafka.connect.file.FileStreamSinkConnector"


@pytest.fixture
def new_worker(tmp_path, server):
    workers = []

    def make(name="worker", **properties):
        workers.append(ConnectWorker(tmp_path / name, server.bootstrap, **properties))
        return workers[-1]

    yield make
    for worker in workers:
        worker.kill()


def source(name, topic, file="in.txt", **more):
    return {"name": name, "connector.class": "FileStreamSource", "file": file, "topic": topic} | more


def sink(name, topic, file="out.txt", **more):
    return {"name": name, "connector.class": "FileStreamSink", "file": file, "topics": topic} | more


def lines(path):
    return path.read_text().splitlines() if path.exists() else []


def values(server, topic):
    return [one.value for one in readers.with_confluent(server.bootstrap, topic, 1)]


def produce(server, topic, *records):
    producer = confluent_kafka.Producer({"bootstrap.servers": server.bootstrap})
    for record in records:
        producer.produce(topic, record)
    assert producer.flush(30) == 0


def test_lines_pass_from_file_to_file(new_worker, server, new_topic):
    topic = new_topic()
    worker = new_worker()
    (worker.folder / "in.txt").write_text("foo\nbär\r\n")
    worker.start(source("from-file", topic), sink("to-file", topic))
    out = worker.folder / "out.txt"
    wait_for(lambda: lines(out) == ["foo", "bär"], f"lines:\n{worker.tail()}")
    assert values(server, topic)[0] == (
        b'{"schema":{"type":"string","optional":false},"payload":"foo"}')
    with open(worker.folder / "in.txt", "a") as file:
        file.write("half")
        file.flush()
        file.write(" a line\n")
    wait_for(lambda: lines(out) == ["foo", "bär", "half a line"], "line that came in parts")
    worker.stop()
    offsets = (worker.folder / "offsets").read_bytes()
    assert offsets.startswith(b"\xac\xed\x00\x05sr\x00\x11java.util.HashMap")
    assert b'["from-file",{"filename":"in.txt"}]' in offsets and b'{"position":22}' in offsets


@pytest.mark.parametrize("left", ["one\ntw", "one\ntw\n"])
def test_half_a_line_spoils_no_record(new_worker, server, new_topic, left):
    topic = new_topic()
    produce(server, topic, b'{"schema":{"type":"string"},"payload":"two"}')
    worker = new_worker()
    out = worker.folder / "out.txt"
    out.write_text(left)
    worker.start(sink(f"to-{topic}", topic))
    wait_for(lambda: out.read_text().endswith("two\n"), f"record:\n{worker.tail()}")
    assert lines(out) == ["one", "tw", "two"]


def test_files_may_be_rotated(new_worker, new_topic):
    topic = new_topic()
    worker = new_worker()
    file, out = worker.folder / "in.txt", worker.folder / "out.txt"
    worker.start(source("from-file", topic), sink("to-file", topic))
    file.write_text("1\n2\n")
    wait_for(lambda: lines(out) == ["1", "2"], f"first lines:\n{worker.tail()}")
    file.rename(worker.folder / "in.txt.1")
    with open(worker.folder / "in.txt.1", "a") as old:
        old.write("3\n")
    file.write_text("4\n5\n")
    wait_for(lambda: lines(out) == ["1", "2", "3", "4", "5"], "lines of the new file")
    file.write_text("6\n")
    wait_for(lambda: lines(out)[-1:] == ["6"], "line after the file was cut short")
    out.rename(worker.folder / "out.txt.1")
    with open(file, "a") as more:
        more.write("7\n")
    wait_for(lambda: lines(out) == ["7"], "line in the new sink")
    # Leaves the sink's group, which other tests have, too.
    worker.stop()


def test_nothing_is_lost_when_worker_and_node_are_killed(tmp_path, new_server):
    node = new_server()
    node.start()
    # Whoever was killed is a member of the sink's group until its session ends.
    worker = ConnectWorker(tmp_path / "worker", node.bootstrap, consumer_session_timeout_ms=6000)
    connectors = [source("from-file", "numbers"), sink("to-file", "numbers")]
    file, out = worker.folder / "in.txt", worker.folder / "out.txt"
    count = 0
    try:
        for round_ in range(6):
            worker.start(*connectors)
            with open(file, "a") as more:
                more.writelines(f"{number}\n" for number in range(count, count + 20_000))
            count += 20_000
            wait_for(lambda count=count: len(lines(out)) > count - 15_000, f"some lines:\n{worker.tail()}", 60)
            worker.kill()
            if round_ % 2:
                node.kill()
                node.start()
        worker.start(*connectors)
        # It comes behind all that the source sends again.
        with open(file, "a") as more:
            more.write("end\n")
        wait_for(lambda: lines(out)[-1] == "end", f"all lines:\n{worker.tail()}", 60)
        assert set(lines(out)) == {*map(str, range(count)), "end"}
        worker.stop()
        # After an orderly stop nothing comes twice.
        seen = len(lines(out))
        worker.start(*connectors)
        with open(file, "a") as more:
            more.write("last\n")
        wait_for(lambda: lines(out)[-1] == "last", "last line")
        assert len(lines(out)) == seen + 1
    finally:
        worker.kill()


def test_records_that_cannot_be_read(new_worker, server, new_topic):
    topic, letters = new_topic(), new_topic()
    good = b'{"schema":{"type":"string","optional":false},"payload":"good"}'
    produce(server, topic, b"bad", good)
    worker = new_worker()
    tolerant = {
        "errors.tolerance": "all", "errors.deadletterqueue.topic.name": letters,
        "errors.deadletterqueue.context.headers.enable": "true", "errors.log.enable": "true"}
    worker.start(sink("strict", topic, "strict.txt"), sink("tolerant", topic, **tolerant))
    wait_for(lambda: lines(worker.folder / "out.txt") == ["good"], f"good record:\n{worker.tail()}")
    worker.wait_for_states("strict", "RUNNING", "FAILED")
    trace = worker.get("/connectors/strict/status")["tasks"][0]["trace"]
    assert f"{topic}-0 at offset 0" in trace and "VALUE_CONVERTER" in trace
    assert lines(worker.folder / "strict.txt") == []
    letter, = wait_for(lambda: readers.with_confluent(server.bootstrap, letters, 1), f"dead letter:\n{worker.tail()}")
    headers = dict(letter.headers)
    assert letter.value == b"bad"
    assert headers["__connect.errors.topic"] == topic.encode()
    assert headers["__connect.errors.stage"] == b"VALUE_CONVERTER"
    assert headers["__connect.errors.connector.name"] == b"tolerant"


# Mistakes

@pytest.mark.parametrize("change, texts", [
    ({"value.converter": None}, ["value.converter"]),
    ({"value.converter": "Thrift"}, ["value.converter", "Thrift", "JsonConverter"]),
    ({"value.converter": "Avro"}, ["schema.registry.url"]),
    ({"offset.flush.interval.ms": "soon"}, ["offset.flush.interval.ms", "soon"]),
    ({"listeners": "https://localhost:0"}, ["listeners", "ssl.keystore.location"]),
    ({"listeners": "ftp://localhost:0"}, ["listeners", "https://HOST:PORT"]),
])
def test_mistakes_in_the_workers_file(new_worker, change, texts):
    worker = new_worker()
    worker.properties = {
        key: value for key, value in (worker.properties | change).items() if value is not None}
    worker.spawn()
    assert worker.process.wait(30) == 1
    assert all(text in worker.tail() for text in texts), worker.tail()


def test_a_node_that_does_not_answer(new_worker):
    worker = new_worker()
    with socket.socket() as closed:  # without `listen` it refuses connections
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}"
        worker.properties |= {
            "bootstrap.servers": address, "admin.default.api.timeout.ms": "6000",
            "admin.request.timeout.ms": "1000"}
        worker.spawn()
        assert worker.process.wait(30) == 1
    assert f"no response yet from bootstrap.servers={address}" in worker.tail()
    assert f"cannot connect to bootstrap.servers={address}" in worker.tail()


@pytest.mark.parametrize("change, texts", [
    ({"connector.class": "io.debezium.connector.oracle.OracleConnector"},
     ["OracleConnector", "FileStreamSinkConnector", "PostgresConnector", "java-connectors.md"]),
    ({"topic": ""}, ["topic", "non-empty"]),
    ({"tasks.max": "many"}, ["tasks.max", "many", "INT"]),
    ({"name": ""}, ["name"]),
])
def test_mistakes_in_a_connectors_file(new_worker, change, texts):
    worker = new_worker()
    worker.spawn(source("from-file", "t") | change)
    assert worker.process.wait(30) == 1
    assert all(text in worker.tail() for text in texts), worker.tail()


# REST

def test_connectors_by_rest(new_worker, new_topic):
    topic = new_topic()
    worker = new_worker().start()
    config = source("ignored", topic)
    del config["name"]
    body = {"name": "a b", "config": config}
    status, answer, headers = worker.request("POST", "/connectors", body)
    assert status == 201 and headers["Location"] == "/connectors/a%20b"
    assert answer == {
        "name": "a b", "config": config | {"name": "a b"}, "type": "source",
        "tasks": [{"connector": "a b", "task": 0}]}
    assert worker.call("POST", "/connectors", body, 409)["error_code"] == 409
    path = "/connectors/a%20b"
    assert worker.get("/connectors") == ["a b"]
    assert worker.get(path) == answer
    assert worker.get(f"{path}/config") == answer["config"]
    task_config = answer["config"] | {"task.class": "org.apache.kafka.connect.file.FileStreamSourceTask"}
    assert worker.get(f"{path}/tasks") == [{"id": answer["tasks"][0], "config": task_config}]
    worker.wait_for_states("a%20b", "RUNNING", "RUNNING")
    status = worker.get(f"{path}/status")
    assert status["connector"] == {
        "state": "RUNNING", "worker_id": f"127.0.0.1:{worker.port}", "version": "4.4.0"}
    assert status["tasks"] == [{"id": 0} | status["connector"]]
    assert worker.get(f"{path}/tasks/0/status") == status["tasks"][0]
    expanded = worker.get("/connectors?expand=info&expand=status")
    assert expanded == {"a b": {"info": answer, "status": status}}

    changed = worker.call("PUT", f"{path}/config", config | {"batch.size": 7})
    assert changed["config"]["batch.size"] == "7"
    patched = worker.call("PATCH", f"{path}/config", {"batch.size": None, "tasks.max": "1"})
    assert "batch.size" not in patched["config"] and patched["config"]["tasks.max"] == "1"
    worker.call("PUT", "/connectors/new/config", config, 201)
    worker.call("PUT", "/connectors/new/config", config | {"name": "other"}, 400)

    for verb, states in [
            ("pause", ["PAUSED", "PAUSED"]), ("resume", ["RUNNING", "RUNNING"]), ("stop", ["STOPPED"])]:
        worker.call("PUT", f"{path}/{verb}", status=204 if verb == "stop" else 202)
        worker.wait_for_states("a%20b", *states)
    worker.call("PUT", f"{path}/resume", status=202)
    worker.wait_for_states("a%20b", "RUNNING", "RUNNING")
    worker.call("POST", f"{path}/restart", status=204)
    worker.call("POST", f"{path}/tasks/0/restart", status=204)
    restarted = worker.call("POST", f"{path}/restart?includeTasks=true", status=202)
    assert restarted["tasks"][0]["state"] == "RESTARTING"
    worker.wait_for_states("a%20b", "RUNNING", "RUNNING")
    worker.call("DELETE", path, status=204)
    assert worker.get("/connectors") == ["new"]
    for route in ["", "/config", "/status", "/tasks", "/offsets"]:
        assert worker.get(f"{path}{route}", 404)["error_code"] == 404
    stopped = {"name": "later", "config": config, "initial_state": "STOPPED"}
    assert worker.call("POST", "/connectors", stopped, 201)["tasks"] == []
    assert worker.states("later") == ["STOPPED"]


def test_offsets_by_rest(new_worker, new_topic):
    topic = new_topic()
    worker = new_worker()
    out = worker.folder / "out.txt"
    (worker.folder / "in.txt").write_text("foo\nbar\n")
    worker.start(source("in", topic), sink("out", topic))
    wait_for(lambda: lines(out) == ["foo", "bar"], f"lines:\n{worker.tail()}")
    partition = {"filename": "in.txt"}
    stored = {"offsets": [{"partition": partition, "offset": {"position": 8}}]}
    wait_for(lambda: worker.get("/connectors/in/offsets") == stored, "offset of the source")
    group = {"kafka_topic": topic, "kafka_partition": 0}
    committed = {"offsets": [{"partition": group, "offset": {"kafka_offset": 2}}]}
    wait_for(lambda: worker.get("/connectors/out/offsets") == committed, "offset of the sink")
    assert worker.get("/connectors/in/topics") == {"in": {"topics": [topic]}}

    change = {"offsets": [{"partition": partition, "offset": {"position": 4}}]}
    assert "STOPPED" in worker.call("PATCH", "/connectors/in/offsets", change, 400)["message"]
    worker.call("PUT", "/connectors/in/stop", status=204)
    worker.call("PUT", "/connectors/out/stop", status=204)
    worker.call("PATCH", "/connectors/in/offsets", {"offsets": []}, 400)
    bad = {"offsets": [{"partition": partition, "offset": {"position": -1}}]}
    worker.call("PATCH", "/connectors/in/offsets", bad, 400)
    assert "altered" in worker.call("PATCH", "/connectors/in/offsets", change)["message"]
    back = {"offsets": [{"partition": group, "offset": {"kafka_offset": "1"}}]}
    worker.call("PATCH", "/connectors/out/offsets", back)
    for name in ["in", "out"]:
        worker.call("PUT", f"/connectors/{name}/resume", status=202)
    wait_for(lambda: lines(out) == ["foo", "bar", "bar", "bar"], f"lines again:\n{worker.tail()}")

    for name in ["in", "out"]:
        worker.call("PUT", f"/connectors/{name}/stop", status=204)
        assert "reset" in worker.call("DELETE", f"/connectors/{name}/offsets")["message"]
        assert worker.get(f"/connectors/{name}/offsets") == {"offsets": []}
    worker.call("PUT", "/connectors/in/topics/reset", status=202)
    assert worker.get("/connectors/in/topics") == {"in": {"topics": []}}


def test_plugins_and_validation_by_rest(new_worker, server):
    worker = new_worker().start()
    root = worker.get("/")
    assert root["version"] == "4.4.0" and root["kafka_cluster_id"]
    plugins = worker.get("/connector-plugins")
    assert {"class": SINK, "type": "sink", "version": "4.4.0"} in plugins
    assert {"class": SOURCE, "type": "source", "version": "4.4.0"} in plugins
    everything = worker.get("/connector-plugins?connectorsOnly=false")
    assert {one["type"] for one in everything} >= {"source", "sink", "converter", "header_converter"}
    keys = worker.get("/connector-plugins/FileStreamSource/config")
    topic = next(key for key in keys if key["name"] == "topic")
    assert topic["required"] and topic["type"] == "STRING" and topic["importance"] == "HIGH"
    worker.get("/connector-plugins/Nothing/config", 404)

    path = "/connector-plugins/FileStreamSource/config/validate"
    wrong = {"connector.class": SOURCE, "name": "x", "tasks.max": "0"}
    result = worker.call("PUT", path, wrong)
    assert result["name"] == SOURCE and result["error_count"] == 2 and "Common" in result["groups"]
    errors = {one["value"]["name"]: one["value"]["errors"] for one in result["configs"]}
    assert {name for name, found in errors.items() if found} == {"tasks.max", "topic"}
    assert worker.call("PUT", path, wrong | {"tasks.max": "1", "topic": "t"})["error_count"] == 0
    worker.call("PUT", path, {"connector.class": SINK}, 400)
    worker.call("PUT", path, {}, 400)
    created = worker.call("POST", "/connectors", {"name": "x", "config": wrong}, 400)
    assert "2 error(s)" in created["message"] and "topic" in created["message"]


def test_requests_that_make_no_sense(new_worker):
    worker = new_worker().start()
    assert worker.get("/nothing", 404) == {"error_code": 404, "message": "HTTP 404 Not Found"}
    worker.call("PATCH", "/connectors", {}, 405)
    assert worker.request("POST", "/connectors", b"{nonsense")[0] == 400
    assert worker.request("POST", "/connectors", b"")[0] == 400
    assert worker.request("POST", "/connectors", b"a=b", "application/x-www-form-urlencoded")[0] == 415
    worker.call("POST", "/connectors", {"name": "x", "config": {"a": {"b": 1}}}, 400)
    worker.call("POST", "/connectors", {"name": "x", "config": {"a": "b"}}, 400)
    assert worker.request("POST", "/connectors", b" " * (5 << 20))[0] == 413
    assert worker.get("/connectors") == []


def test_loggers_by_rest(new_worker):
    worker = new_worker().start()
    assert worker.get("/admin/loggers") == {"root": {"level": "INFO", "last_modified": None}}
    name = "martlet.connect"
    assert worker.call("PUT", f"/admin/loggers/{name}", {"level": "debug"}) == [name]
    assert worker.get(f"/admin/loggers/{name}")["level"] == "DEBUG"
    worker.call("PUT", "/admin/loggers/root?scope=cluster", {"level": "WARN"}, 204)
    worker.call("PUT", "/admin/loggers/root", {"level": "LOUD"}, 404)
    worker.call("PUT", "/admin/loggers/root", {}, 400)
    worker.get("/admin/loggers/nothing", 404)


def test_secrets_are_not_shown(new_worker, new_topic, tmp_path, monkeypatch):
    topic = new_topic()
    secrets = tmp_path / "secrets.properties"
    secrets.write_text(f"place={topic}\n")
    monkeypatch.setenv("IN_FILE", "in.txt")
    worker = new_worker()
    (worker.folder / "in.txt").write_text("foo\n")
    config = source(
        "c", f"${{file:{secrets}:place}}", "${env:IN_FILE}",
        **{"producer.override.sasl.jaas.config": "hunter2"})
    worker.start(config)
    wait_for(lambda: worker.get("/connectors/c/topics") == {"c": {"topics": [topic]}}, "record")
    shown = worker.get("/connectors/c/config")
    assert shown["topic"] == config["topic"] and shown["file"] == "${env:IN_FILE}"
    assert shown["producer.override.sasl.jaas.config"] == "[hidden]"
    # What was shown can be sent back.
    worker.call("PUT", "/connectors/c/config", shown)
    everything = json.dumps([
        worker.get(f"/connectors/c{route}") for route in ["", "/config", "/status", "/tasks"]])
    assert "hunter2" not in everything + worker.tail() and topic not in everything


def test_one_connector_in_one_process(tmp_path, server, new_topic):
    topic = new_topic()
    (tmp_path / "c.json").write_text(json.dumps({"name": "c", "config": {
        "connector.class": "FileStreamSource", "topic": topic}}))
    done = subprocess.run(
        [BINARY, "connect", "run", "c.json", "--bootstrap-server", server.bootstrap],
        input="one\ntwo", capture_output=True, text=True, cwd=tmp_path, timeout=60, check=False)
    assert done.returncode == 0, done.stderr
    assert [json.loads(value)["payload"] for value in values(server, topic)] == ["one", "two"]
