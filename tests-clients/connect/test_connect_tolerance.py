"""Connect skips a record only if the record itself caused the failure, and logs that it did."""

import http.server
import json
import threading

import confluent_kafka
import pytest
import readers
from connect_worker import ConnectWorker, source
from martlet_server import Server, wait_for
from search_server import INDEX_ERRORS, SearchServer
from web_server import WebServer

TEXT = "org.apache.kafka.connect.storage.StringConverter"
TOLERANT = {"errors.tolerance": "all", "errors.retry.delay.max.ms": "100", "key.converter": TEXT}
PLAIN_JSON = {"value.converter": "JsonConverter", "value.converter.schemas.enable": "false"}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    server = Server(tmp_path_factory.mktemp("node"), group_initial_rebalance_delay_ms=0)
    server.start()
    yield server
    server.stop()


@pytest.fixture(scope="module")
def worker(tmp_path_factory, server):
    worker = ConnectWorker(tmp_path_factory.mktemp("worker"), server.bootstrap, value_converter=TEXT)
    yield worker.start()
    worker.stop()


def create(worker, config):
    status, body, _ = worker.request("PUT", f"/connectors/{config['name']}/config", TOLERANT | config)
    assert status in (200, 201), body


def produce(server, topic, *values):
    producer = confluent_kafka.Producer({"bootstrap.servers": server.bootstrap, "linger.ms": 100})
    for value in values:
        producer.produce(topic, key="k", value=value)
    assert producer.flush(30) == 0


def values(server, topic):
    return [record.value for record in readers.with_confluent(server.bootstrap, topic, 1)]


def offsets(worker, name):
    return worker.get(f"/connectors/{name}/offsets")["offsets"]


def failure(worker, name):
    """Waits until the task has failed without storing an offset, and returns its trace."""
    worker.wait_for_states(name, "RUNNING", "FAILED")
    assert offsets(worker, name) == []
    return worker.get(f"/connectors/{name}/status")["tasks"][0]["trace"]


def lines(tmp_path, *texts):
    path = tmp_path / "lines"
    path.write_text("".join(f"{text}\n" for text in texts))
    return path


def test_topic_that_cannot_be_created_fails_the_source(worker, server, tmp_path):
    config = source("creation", "created", lines(tmp_path, "row")) | {"topic.creation.default.partitions": "1"}
    create(worker, config | {"topic.creation.default.replication.factor": "3"})
    assert "cannot create topic created" in failure(worker, "creation")
    create(worker, config | {"topic.creation.default.replication.factor": "1"})
    wait_for(lambda: offsets(worker, "creation"), "stored offset")
    assert values(server, "created") == [b"row"]


def test_producer_error_that_hits_every_record_fails_the_source(worker, tmp_path):
    create(worker, source("illegal", "illegal name", lines(tmp_path, "row")))
    assert "INVALID_TOPIC" in failure(worker, "illegal")


def test_oversized_record_is_skipped_and_logged(worker, server, new_topic, tmp_path):
    topic = new_topic(max_message_bytes=1000)
    create(worker, source("large", topic, lines(tmp_path, "a", "x" * 2000, "b")))
    wait_for(lambda: values(server, topic) == [b"a", b"b"], "the other records")
    wait_for(lambda: 'at {"position":2003}); 1 so far' in worker.tail(), "warning")


def test_invalid_record_does_not_take_its_batch_along(worker, server, new_topic):
    topic = new_topic(cleanup_policy="compact")
    upstream = new_topic()
    producer = confluent_kafka.Producer({"bootstrap.servers": server.bootstrap, "linger.ms": 100})
    # A compacted topic rejects a batch in which any record has no key.
    for key, value in ("a", "1"), (None, "2"), ("a", "3"):
        producer.produce(upstream, key=key, value=value)
    assert producer.flush(30) == 0
    create(worker, {
        "name": "mirror", "connector.class": "MirrorSource", "topics": upstream, "replication.factor": "1",
        "source.cluster.alias": "east", "source.cluster.bootstrap.servers": server.bootstrap,
        "target.cluster.bootstrap.servers": server.bootstrap, "emit.offset-syncs.enabled": "false",
        "sync.topic.acls.enabled": "false", "key.converter": "ByteArrayConverter",
        "value.converter": "ByteArrayConverter", "producer.override.linger.ms": "200", "transforms": "route",
        "transforms.route.type": "RegexRouter", "transforms.route.regex": ".*",
        "transforms.route.replacement": topic})
    wait_for(lambda: values(server, topic) == [b"1", b"3"], "the valid records")
    assert "task mirror-0 is restarting" in worker.tail()


def test_unwritable_dead_letter_queue_fails_the_sink(worker, server, new_topic, tmp_path):
    topic, letters = new_topic(), new_topic(max_message_bytes=100)
    produce(server, topic, "{" * 500)
    create(worker, PLAIN_JSON | {
        "name": "letters", "connector.class": "FileStreamSink", "topics": topic, "file": str(tmp_path / "out"),
        "errors.deadletterqueue.topic.name": letters})
    assert f"dead letter queue {letters}" in failure(worker, "letters")


@pytest.mark.parametrize("status, code", [(401, 401), (403, 40301), (404, 404), (404, 40403)])
def test_registry_error_is_tolerated_only_for_an_unknown_schema(worker, server, new_topic, tmp_path, status, code):
    class Registry(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            body = json.dumps({"error_code": code}).encode()
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    topic, name = new_topic(), f"registry-{code}"
    produce(server, topic, b"\0\0\0\0\1\0")
    with http.server.HTTPServer(("127.0.0.1", 0), Registry) as registry:
        threading.Thread(target=registry.serve_forever, args=(0.05,), daemon=True).start()
        create(worker, {
            "name": name, "connector.class": "FileStreamSink", "topics": topic, "file": str(tmp_path / "out"),
            "value.converter": "io.confluent.connect.avro.AvroConverter",
            "value.converter.schema.registry.url": f"http://127.0.0.1:{registry.server_port}"})
        if code == 40403:
            wait_for(lambda: offsets(worker, name), "committed offset")
            assert f"task {name}-0 skipped a failed record" in worker.tail()
        else:
            assert "schema.registry.url" in failure(worker, name)
        registry.shutdown()


@pytest.mark.parametrize("state", INDEX_ERRORS)
def test_unavailable_index_loses_no_document(worker, server, new_topic, state):
    topic, search = new_topic(), SearchServer()
    search.index_errors[topic] = INDEX_ERRORS[state]
    produce(server, topic, '{"order": 1}')
    create(worker, PLAIN_JSON | {
        "name": topic, "connector.class": "ElasticsearchSink", "topics": topic, "connection.url": search.url,
        "behavior.on.malformed.documents": "ignore"})
    if state.startswith("missing"):
        assert INDEX_ERRORS[state][1] in failure(worker, topic)
    else:
        wait_for(lambda: len(search.sizes) > 1, "a retry")
        search.index_errors.clear()
        wait_for(lambda: search.found(topic) == {"k": {"order": 1}}, "the document")
    search.close()


def http_sink(web, topic):
    return {
        "name": topic, "connector.class": "HttpSink", "topics": topic, "http.api.url": web.url, "max.retries": "0",
        "behavior.on.error": "ignore", "batch.max.size": "10"}


@pytest.mark.parametrize("status", [401, 404, 503, None])
def test_http_outage_fails_the_sink(worker, server, new_topic, status):
    topic, web = new_topic(), WebServer()
    web.troubles = [status]
    produce(server, topic, "a")
    create(worker, http_sink(web, topic))
    assert "not skipped" in failure(worker, topic)
    web.close()


def test_rejected_http_batch_skips_only_its_bad_record(worker, server, new_topic):
    topic, web = new_topic(), WebServer()
    web.refused = b"bad"
    produce(server, topic, "a", "bad", "b")
    create(worker, http_sink(web, topic))
    wait_for(lambda: web.bodies() == [b"a", b"b"], "the other records")
    assert f"skipped a failed record ({topic}-0 at offset 1)" in worker.tail()
    web.close()
