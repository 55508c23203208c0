"""The Elasticsearch sink of a real worker, against indices of the tests' own."""

import base64
import json

import confluent_kafka
import pytest
import readers
from martlet_server import Server, free_port, wait_for
from search_server import SearchServer

CLASS = "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector"
PLAIN = {
    "value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false",
    "key.converter": "org.apache.kafka.connect.storage.StringConverter", "errors.retry.delay.max.ms": "300"}


@pytest.fixture
def search():
    server = SearchServer()
    yield server
    server.close()


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """A node on which new groups do not wait for more members."""
    server = Server(tmp_path_factory.mktemp("node"), group_initial_rebalance_delay_ms=0)
    server.start()
    yield server
    server.stop()


def sink(search, topic, name="search", **more):
    config = {"name": name, "connector.class": CLASS, "topics": topic, "connection.url": search.url} | PLAIN
    return config | {key.replace("_", "."): value for key, value in more.items()}


def produce(server, topic, *records):
    """Records are pairs of key and value; values that are no bytes become JSON."""
    producer = confluent_kafka.Producer({"bootstrap.servers": server.bootstrap})
    for number, (key, value) in enumerate(records):
        text = value if value is None or isinstance(value, bytes) else json.dumps(value).encode()
        producer.produce(topic, key=key, value=text, timestamp=1_700_000_000_000 + number)
        producer.poll(0)
    assert producer.flush(30) == 0


def wait_for_documents(search, index, expected, worker):
    wait_for(lambda: search.found(index) == expected, f"{expected} in {search.found(index)}:\n{worker.tail()}")


def test_documents_follow_their_keys(search, worker, server, new_topic):
    topic = new_topic()
    produce(server, topic, ("a", {"n": 1}), ("b", {"n": 2}), ("a", {"n": 3}), ("b", None))
    worker.start(sink(search, topic, behavior_on_null_values="delete"))
    wait_for_documents(search, topic, {"a": {"n": 3}}, worker)
    assert search.documents[topic]["a"][0] == 2, "the version is the record's offset"


def test_config_as_people_have_it(search, worker, server, new_topic):
    """One from a blog, with keys that change nothing here."""
    topic = new_topic()
    produce(server, topic, (None, {"n": 1}))
    worker.start({
        "name": "elastic", "connector.class": CLASS, "tasks.max": "1", "topics": topic, "connection.url": search.url,
        "type.name": "_doc", "key.ignore": "true", "schema.ignore": "true", "behavior.on.null.values": "IGNORE",
        "behavior.on.malformed.documents": "warn", "max.buffered.records": "20000", "linger.ms": "100",
        "max.retries": "5", "retry.backoff.ms": "100", "flush.timeout.ms": "10000", "max.in.flight.requests": "1",
        "value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false"})
    wait_for_documents(search, topic, {f"{topic}+0+0": {"n": 1}}, worker)
    assert "unknown config key" not in worker.tail()


def test_mapping_comes_from_the_schema(search, worker, server, new_topic):
    topic = new_topic()
    schema = {"type": "struct", "fields": [
        {"field": "name", "type": "string"},
        {"field": "day", "type": "int32", "name": "org.apache.kafka.connect.data.Date", "version": 1}]}
    produce(server, topic, ("a", {"schema": schema, "payload": {"name": "x", "day": 2}}))
    worker.start(sink(search, topic) | {"value.converter.schemas.enable": "true"})
    wait_for_documents(search, topic, {"a": {"name": "x", "day": 2 * 86_400_000}}, worker)
    fields = search.mappings[topic]["properties"]
    assert fields["day"] == {"type": "date"} and fields["name"]["fields"]["keyword"]["type"] == "keyword"


def test_data_streams_have_timestamps(search, worker, server, new_topic):
    topic = new_topic()
    produce(server, topic, ("a", {"n": 1}))
    worker.start(sink(search, topic, data_stream_type="LOGS", data_stream_dataset="shop", key_ignore="true"))
    stream = f"logs-shop-{topic}"
    wait_for_documents(search, stream, {f"{topic}+0+0": {"n": 1, "@timestamp": 1_700_000_000_000}}, worker)
    assert stream in search.streams


def test_upserts_keep_other_fields(search, worker, server, new_topic):
    topic = new_topic()
    # The first change fails once, and must not come after the second.
    search.item_troubles["a"] = [(429, "es_rejected_execution_exception")]
    produce(server, topic, ("a", {"x": 1, "y": 1}), ("a", {"x": 2}))
    worker.start(sink(search, topic, write_method="upsert"))
    wait_for_documents(search, topic, {"a": {"x": 2, "y": 1}}, worker)


def test_trouble_that_passes_delays_and_loses_nothing(search, worker, server, new_topic):
    topic = new_topic()
    search.troubles = [429, None, 503]
    search.item_troubles["3"] = [(429, "es_rejected_execution_exception"), (503, "unavailable_shards_exception")]
    produce(server, topic, *((str(n), {"n": n}) for n in range(10)))
    worker.start(sink(search, topic))
    wait_for_documents(search, topic, {str(n): {"n": n} for n in range(10)}, worker)
    assert worker.states("search") == ["RUNNING", "RUNNING"]
    assert search.sizes[-1] == 1, "only what had failed came again"


def test_requests_that_are_too_large_are_halved(worker, server, new_topic):
    topic = new_topic()
    search = SearchServer(largest_body=3000)
    produce(server, topic, *((str(n), {"text": "x" * 500}) for n in range(20)), ("large", {"text": "x" * 5000}))
    worker.start(sink(search, topic, behavior_on_malformed_documents="ignore"))
    wait_for(lambda: len(search.found(topic)) == 20, f"20 documents:\n{worker.tail()}")
    search.close()


def test_refused_documents_go_to_the_dead_letters(search, worker, server, new_topic):
    topic, letters = new_topic(), new_topic()
    search.item_troubles["bad"] = [(400, "document_parsing_exception")]
    produce(server, topic, ("good", {"n": 1}), ("bad", {"n": "x"}), ("text", b'"text"'), ("last", {"n": 2}))
    worker.start(sink(search, topic) | {
        "errors.tolerance": "all", "errors.deadletterqueue.topic.name": letters,
        "errors.deadletterqueue.context.headers.enable": "true"})
    wait_for_documents(search, topic, {"good": {"n": 1}, "last": {"n": 2}}, worker)
    wait_for(lambda: len(readers.with_confluent(server.bootstrap, letters, 1)) == 2, "letters")
    bad, text = sorted(readers.with_confluent(server.bootstrap, letters, 1), key=lambda letter: letter.key)
    assert b"document_parsing_exception" in dict(bad.headers)["__connect.errors.exception.message"]
    assert b"value.converter" in dict(text.headers)["__connect.errors.exception.message"]


def test_refused_documents_end_the_task_by_default(search, worker, server, new_topic):
    topic = new_topic()
    search.item_troubles["bad"] = [(400, "document_parsing_exception")]
    produce(server, topic, ("bad", {"n": "x"}))
    worker.start(sink(search, topic))
    worker.wait_for_states("search", "RUNNING", "FAILED")
    trace = worker.get("/connectors/search/status")["tasks"][0]["trace"]
    assert f"{topic}-0 at offset 0" in trace and "document_parsing_exception" in trace


def test_login_and_compression(worker, server, new_topic):
    topic = new_topic()
    search = SearchServer(login="Basic " + base64.b64encode(b"user:pass").decode())
    produce(server, topic, ("a", {"n": 1}))
    config = sink(search, topic, connection_username="user", connection_password="pass", connection_compression="true")
    worker.start(config, config | {"name": "stranger", "connection.password": "wrong"})
    wait_for_documents(search, topic, {"a": {"n": 1}}, worker)
    worker.wait_for_states("stranger", "RUNNING", "FAILED")
    trace = worker.get("/connectors/stranger/status")["tasks"][0]["trace"]
    assert "connection.username" in trace and "wrong" not in trace
    search.close()


def test_next_node_is_asked(search, worker, server, new_topic):
    topic = new_topic()
    produce(server, topic, ("a", {"n": 1}))
    nobody = f"http://127.0.0.1:{free_port()}"
    worker.start(sink(search, topic) | {"connection.url": f"{nobody},{search.url}"})
    wait_for_documents(search, topic, {"a": {"n": 1}}, worker)


def test_nothing_is_lost_or_doubled_by_a_kill(search, worker, server, new_topic):
    topic = new_topic(partitions=3)
    count = 30_000
    keyed = sink(search, topic, name="keyed", transforms="r") | {
        "transforms.r.type": "org.apache.kafka.connect.transforms.RegexRouter",
        "transforms.r.regex": ".*", "transforms.r.replacement": "keyed"}
    unkeyed = sink(search, topic, name="unkeyed", key_ignore="true")
    produce(server, topic, *((str(n % 1000), {"n": n}) for n in range(count)))
    worker.start(keyed, unkeyed)
    wait_for(lambda: len(search.found(topic)) > count / 10, f"some documents:\n{worker.tail()}")
    worker.kill()
    assert len(search.found(topic)) < count, "the kill came too late to show anything"
    worker.start(keyed, unkeyed)
    wait_for(lambda: len(search.found(topic)) >= count, f"all documents:\n{worker.tail()}", 60)
    assert sorted(document["n"] for document in search.found(topic).values()) == list(range(count))
    last = {str(n % 1000): {"n": n} for n in range(count - 1000, count)}
    wait_for_documents(search, "keyed", last, worker)


@pytest.mark.parametrize("change, texts", [
    ({"write.method": "scripted_upsert"}, ["write.method", "scripted_upsert", "INSERT, UPSERT"]),
    ({"data.stream.type": "logs"}, ["data.stream.dataset"]),
    ({"kerberos.user.principal": "me"}, ["kerberos.user.principal", "connection.api.key"]),
    ({"external.resource.usage": "index", "topic.to.external.resource.mapping": "a"},
     ["topic.to.external.resource.mapping", "topic:name"]),
])
def test_mistakes_in_the_config(search, worker, change, texts):
    worker.start()
    answer = worker.call("POST", "/connectors", {"name": "x", "config": sink(search, "t", "x") | change}, 400)
    assert all(text in answer["message"] for text in texts), answer
