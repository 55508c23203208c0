"""Paused and retrying tasks, stored configs that are no longer valid, and the worker's own keys."""

import json
import socket
import subprocess

import confluent_kafka
import pytest
from connect_worker import DistributedWorker, source
from martlet_server import BINARY, Server, wait_for
from web_server import WebServer

TEXT = "org.apache.kafka.connect.storage.StringConverter"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    server = Server(tmp_path_factory.mktemp("node"), group_initial_rebalance_delay_ms=0)
    server.start()
    yield server
    server.stop()


@pytest.fixture
def worker_properties():
    return {"key_converter": TEXT, "value_converter": TEXT}


def produce(server, topic, *values, key=None):
    producer = confluent_kafka.Producer({"bootstrap.servers": server.bootstrap})
    errors = []
    for value in values:
        producer.produce(topic, value, key, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(60) == 0 and errors == [None] * len(values)


def sink(name, topic, file):
    return {"name": name, "connector.class": "FileStreamSink", "topics": topic, "file": str(file)}


def wait_for_lines(worker, file, *lines):
    wait_for(lambda: file.exists() and lines[-1] in file.read_text().split(), f"lines:\n{worker.tail()}", 60)
    assert file.read_text().split() == list(lines)


def test_a_paused_sink_writes_nothing(worker, server, new_topic, tmp_path):
    topic, paused, running = new_topic(), tmp_path / "paused", tmp_path / "running"
    configs = [sink(f"paused-{topic}", topic, paused), sink(f"running-{topic}", topic, running)]
    # Without commits, the sink is waiting in a poll when it is paused.
    worker.properties |= {"offset.flush.interval.ms": "3600000", "task.shutdown.graceful.timeout.ms": "60000"}
    worker.start(*configs)
    lines = []

    def produce_while_paused(*values):
        worker.call("PUT", f"/connectors/paused-{topic}/pause", status=202)
        worker.wait_for_states(f"paused-{topic}", "PAUSED", "PAUSED")
        for value in values:
            produce(server, topic, value)
            lines.append(value)
            wait_for_lines(worker, running, *lines)

    produce(server, topic, "a")
    lines.append("a")
    wait_for_lines(worker, paused, "a")
    produce_while_paused("b", "c")
    assert paused.read_text() == "a\n"
    worker.call("PUT", f"/connectors/paused-{topic}/resume", status=202)
    worker.wait_for_states(f"paused-{topic}", "RUNNING", "RUNNING")
    wait_for_lines(worker, paused, *"abc")
    produce_while_paused("d", "e")
    worker.stop()
    assert paused.read_text().split() == list("abc")
    worker.start(*configs)
    wait_for_lines(worker, paused, *"abcde")


def test_a_retrying_task_shows_its_error(worker, server, new_topic):
    topic, web = new_topic(), WebServer()
    worker.environment["SHOP_PATH"] = "hunter2"
    worker.start({
        "name": topic, "connector.class": "HttpSink", "topics": topic, "max.retries": 1_000_000,
        "http.api.url": web.url + "/${env:SHOP_PATH}", "retry.backoff.ms": 0, "errors.retry.delay.max.ms": 100})

    def task():
        return worker.get(f"/connectors/{topic}/status")["tasks"][0]

    try:
        web.troubles = [503] * 100_000
        produce(server, topic, "a")
        wait_for(lambda: ": 503" in task().get("trace", ""), f"trace:\n{worker.tail()}", 60, 0.05)
        failing = task()
        assert failing["state"] == "RUNNING"
        with web.lock:
            web.troubles = []
        wait_for(lambda: web.taken and "trace" not in task(), f"recovery:\n{worker.tail()}", 60, 0.05)
        assert "hunter2" not in str(failing) + worker.output.read_text()
    finally:
        web.close()


def test_stored_configs_with_rejected_keys_fail_alone(server, new_topic, tmp_path):
    group, topic, given = new_topic(), new_topic(), tmp_path / "given"
    configs = new_topic(cleanup_policy="compact")
    given.write_text("a\n")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{closed.getsockname()[1]}"
        rejected = {
            "connection.disallow.local.ips": {
                "connector.class": "HttpSink", "topics": topic, "http.api.url": url,
                "connection.disallow.local.ips": "true"},
            "transforms.u.drop.fields.header.name": source("", topic, given) | {
                "transforms": "u", "transforms.u.type": "ExtractNewRecordState",
                "transforms.u.drop.fields.header.name": "h"},
            "value.converter.use.schema.id": source("", topic, given) | {
                "value.converter": "Avro", "value.converter.schema.registry.url": url,
                "value.converter.use.schema.id": "7"},
            "java-connectors.md": {"connector.class": "com.example.Mine"}}
        for name, config in (rejected | {"valid": source("", topic, given)}).items():
            produce(server, configs, json.dumps({"properties": config | {"name": name}}), key=f"connector-{name}")
        worker = DistributedWorker(tmp_path / "worker", server.bootstrap, group, config_storage_topic=configs)
        try:
            worker.start()
            for name in rejected:
                path = f"/connectors/{name}/status"
                wait_for(lambda path=path: "FAILED" in str(worker.get(path, None)), f"failure:\n{worker.tail()}", 60)
                status = worker.get(path)
                assert any(name in one.get("trace", "") for one in [status["connector"], *status["tasks"]]), status
            wait_for(lambda: worker.get("/connectors/valid/offsets")["offsets"], f"offset:\n{worker.tail()}", 60, 0.05)
        finally:
            worker.kill()


def test_settings_that_would_fail_each_task_are_invalid(worker):
    worker.start()
    for key, value, text in [
            ("topic.creation.default.partitions", "3", "topic.creation.default.replication.factor"),
            ("producer.override.compression.type", "foo", "producer.override.compression.type=foo")]:
        response = worker.call("PUT", "/connectors/c/config", source("c", "t", "given") | {key: value}, 400)
        assert text in response["message"]


def test_internal_topics_are_not_created_if_forbidden(server, admin, new_topic, tmp_path):
    group = new_topic()
    worker = DistributedWorker(tmp_path, server.bootstrap, group, internal_topics_automatic_creation_enable="false")
    try:
        worker.spawn()
        assert worker.process.wait(60) == 1
        assert "internal.topics.automatic.creation.enable" in worker.tail()
        assert [name for name in admin.list_topics(timeout=60).topics if name.startswith(f"{group}-")] == []
        for kind in ["config", "offset", "status"]:
            worker.properties[f"{kind}.storage.topic"] = new_topic(cleanup_policy="compact")
        worker.start()
    finally:
        worker.kill()


def test_only_missing_topics_need_the_permission_to_create(new_server, tmp_path):
    node = new_server(
        authorizer_class_name="org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        allow_everyone_if_no_acl_found="true", group_initial_rebalance_delay_ms=0)
    node.start()

    def tool(name, options):
        subprocess.run([BINARY, name, "--bootstrap-server", node.bootstrap, *options.split()], check=True)

    for topic in ["config", "offset", "status", "heartbeats"]:
        tool("topics", f"--create --topic {topic} --config cleanup.policy=compact")
    tool("acls", "--add --allow-principal User:* --operation All --topic * --cluster")
    tool("acls", "--add --deny-principal User:* --operation Create --topic * --cluster")
    worker = DistributedWorker(tmp_path, node.bootstrap, "workers")
    try:
        worker.spawn()
        assert worker.process.wait(60) == 1
        assert "create it with cleanup.policy=compact" in worker.tail()
        # With the ACL granted just before, such a request would create the topic without compaction.
        assert "(Metadata request" not in node.output.read_text()

        worker.properties |= {f"{kind}.storage.topic": kind for kind in ["config", "offset", "status"]}
        worker.start()
        worker.call("PUT", "/connectors/beats/config", {
            "connector.class": "MirrorHeartbeatConnector", "source.cluster.alias": "a", "target.cluster.alias": "b",
            **{f"{side}.cluster.bootstrap.servers": node.bootstrap for side in ["source", "target"]}}, 201)
        wait_for(lambda: worker.get("/connectors/beats/topics")["beats"]["topics"] == ["heartbeats"], "heartbeat")
    finally:
        worker.kill()


def test_a_web_page_of_an_allowed_origin_may_call_the_api(worker):
    worker.properties |= {"access.control.allow.origin": "http://ui.test", "access.control.allow.methods": "GET,PUT"}
    worker.start()
    for origin, granted in [("http://ui.test", "http://ui.test"), ("http://other.test", None)]:
        worker.headers = {"Origin": origin}
        assert worker.request("GET", "/connectors")[2]["Access-Control-Allow-Origin"] == granted
        worker.headers["Access-Control-Request-Method"] = "PUT"
        assert worker.request("OPTIONS", "/connectors/c/config")[2]["Access-Control-Allow-Origin"] == granted


@pytest.mark.slow
def test_large_records_wait_in_bounded_memory(worker, new_topic, tmp_path):
    """Compressed records take almost nothing of `buffer.memory`, and a long linger keeps them in flight."""
    given = tmp_path / "given"
    given.write_text(("x" * 49_999 + "\n") * 3000)
    producer = {"compression.type": "lz4", "linger.ms": 5000, "batch.size": 1_000_000}
    worker.start(source("large", new_topic(), given) | {f"producer.override.{key}": producer[key] for key in producer})
    end = [{"partition": {"filename": str(given)}, "offset": {"position": 150_000_000}}]
    wait_for(lambda: worker.get("/connectors/large/offsets")["offsets"] == end, f"end:\n{worker.tail()}", 300, 0.1)
    with open(f"/proc/{worker.process.pid}/status") as status:
        peak = next(int(line.split()[1]) for line in status if line.startswith("VmHWM"))
    print(f"peak memory: {peak >> 10} MiB")
    assert peak < 150 << 10
