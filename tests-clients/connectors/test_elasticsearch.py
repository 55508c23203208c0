"""The Elasticsearch sink of a real worker, against a mock and, in `make soak`, against OpenSearch.

With RECORD=1, the tests against OpenSearch store its responses, with which the mock must then agree."""

import base64
import json
import os
import socket

import confluent_kafka
import pytest
import readers
from martlet_server import Server, wait_for
from opensearch_server import RECORDINGS, OpenSearch, RecordingProxy, expanded, summary
from search_server import SearchServer, call

CLASS = "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector"
PLAIN = {
    "value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false",
    "key.converter": "org.apache.kafka.connect.storage.StringConverter", "errors.retry.delay.max.ms": "300"}


@pytest.fixture
def search():
    server = SearchServer()
    yield server
    server.close()


@pytest.fixture
def nobody():
    """The URL of a port that this test holds, but on which it does not listen."""
    with socket.socket() as held:
        held.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{held.getsockname()[1]}"


@pytest.fixture(scope="module")
def opensearch():
    node = OpenSearch()
    yield node
    node.close()


@pytest.fixture(params=["mock", pytest.param("opensearch", marks=[pytest.mark.slow, pytest.mark.soak_only])])
def cluster(request):
    """For the tests that need no injected failures."""
    if request.param == "mock":
        yield request.getfixturevalue("search")
        return
    node = request.getfixturevalue("opensearch")
    node.wait()
    proxy = RecordingProxy(node)
    yield proxy
    proxy.close()
    if os.environ.get("RECORD"):
        proxy.save(request.node.name.removeprefix("test_").replace("[opensearch", "").rstrip("]"))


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
    wait_for(lambda: search.found(index) == expected, f"{expected} in {index}:\n{worker.tail()}", 60)


def test_documents_follow_their_keys(cluster, worker, server, new_topic):
    topic = new_topic()
    produce(server, topic, ("a", {"n": 1}), ("b", {"n": 2}), ("a", {"n": 3}), ("b", None))
    worker.start(sink(cluster, topic, behavior_on_null_values="delete"))
    wait_for_documents(cluster, topic, {"a": {"n": 3}}, worker)
    # The version is the record's offset, so a second pass over the topic changes nothing.
    requests = sum(cluster.sizes)
    worker.call("POST", "/connectors", {"name": "again", "config": sink(
        cluster, topic, "again", behavior_on_null_values="delete")}, 201)
    wait_for(lambda: sum(cluster.sizes) >= requests + 4, "second pass", 60)
    assert cluster.found(topic) == {"a": {"n": 3}} and "FAILED" not in worker.states("again")


def test_config_as_people_have_it(cluster, worker, server, new_topic):
    """One from a blog, with keys that change nothing here."""
    topic = new_topic()
    produce(server, topic, (None, {"n": 1}))
    worker.start({
        "name": "elastic", "connector.class": CLASS, "tasks.max": "1", "topics": topic, "connection.url": cluster.url,
        "type.name": "_doc", "key.ignore": "true", "schema.ignore": "true", "behavior.on.null.values": "IGNORE",
        "behavior.on.malformed.documents": "warn", "max.buffered.records": "20000", "linger.ms": "100",
        "max.retries": "5", "retry.backoff.ms": "100", "flush.timeout.ms": "10000", "max.in.flight.requests": "1",
        "value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false"})
    wait_for_documents(cluster, topic, {f"{topic}+0+0": {"n": 1}}, worker)
    assert "unknown config key" not in worker.tail()


def test_mapping_comes_from_the_schema(cluster, worker, server, new_topic):
    topic = new_topic()
    schema = {"type": "struct", "fields": [
        {"field": "name", "type": "string"}, {"field": "size", "type": "int16", "default": 3},
        {"field": "day", "type": "int32", "name": "org.apache.kafka.connect.data.Date", "version": 1}]}
    produce(server, topic, ("a", {"schema": schema, "payload": {"name": "x", "day": 2}}))
    worker.start(sink(cluster, topic) | {"value.converter.schemas.enable": "true"})
    wait_for_documents(cluster, topic, {"a": {"name": "x", "size": 3, "day": 2 * 86_400_000}}, worker)
    fields = call(cluster.url, "GET", f"/{topic}/_mapping")[1][topic]["mappings"]["properties"]
    assert fields["size"] == {"type": "short", "null_value": 3}
    assert fields["day"] == {"type": "date"} and fields["name"]["fields"]["keyword"]["type"] == "keyword"


def test_data_streams_have_timestamps(cluster, worker, server, new_topic):
    topic = new_topic()
    produce(server, topic, ("a", {"n": 1}))
    # Elasticsearch has such a template built in, but OpenSearch does not.
    template = {"index_patterns": ["logs-shop-*"], "data_stream": {}}
    assert call(cluster.url, "PUT", "/_index_template/logs-shop", template)[0] == 200
    worker.start(sink(cluster, topic, data_stream_type="LOGS", data_stream_dataset="shop", key_ignore="true"))
    stream = f"logs-shop-{topic}"
    wait_for_documents(cluster, stream, {f"{topic}+0+0": {"n": 1, "@timestamp": 1_700_000_000_000}}, worker)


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


def test_refused_documents_go_to_the_dead_letters(cluster, worker, server, new_topic):
    topic, letters = new_topic(), new_topic()
    produce(server, topic, ("good", {"n": 1}), ("bad", {"n": "x"}), ("text", b'"text"'), ("last", {"n": 2}))
    worker.start(sink(cluster, topic) | {
        "errors.tolerance": "all", "errors.deadletterqueue.topic.name": letters,
        "errors.deadletterqueue.context.headers.enable": "true"})
    wait_for_documents(cluster, topic, {"good": {"n": 1}, "last": {"n": 2}}, worker)
    wait_for(lambda: len(readers.with_confluent(server.bootstrap, letters, 1)) == 2, "letters")
    bad, text = sorted(readers.with_confluent(server.bootstrap, letters, 1), key=lambda letter: letter.key)
    assert b"mapper_parsing_exception" in dict(bad.headers)["__connect.errors.exception.message"]
    assert b"value.converter" in dict(text.headers)["__connect.errors.exception.message"]


@pytest.mark.parametrize("method", ["insert", "upsert"])
def test_one_bad_record_does_not_fail_the_others(cluster, worker, server, new_topic, method):
    """The server rejects the whole request for a long id, and single actions for the other errors."""
    topic, letters = new_topic(), new_topic()
    good = {"x" * 512: {"n": 1, "o": {"a": 1}}, "last": {"n": 2}}
    bad = {"ä" + "x" * 511: {"n": 1}, "large": {"n": 2**63 - 1, "o": 1}, "unnamed": {"": 1}, "null": None}
    first, last = good.items()
    produce(server, topic, first, *bad.items(), last)
    worker.start(sink(cluster, topic, write_method=method, behavior_on_null_values="ignore") | {
        "errors.tolerance": "all", "errors.deadletterqueue.topic.name": letters})
    wait_for_documents(cluster, topic, good, worker)
    wait_for(lambda: {one.key.decode() for one in readers.with_confluent(server.bootstrap, letters, 1)} == set(bad),
             "letters", 60)
    assert worker.states("search") == ["RUNNING", "RUNNING"]


def test_negative_external_version_is_malformed(cluster, worker, server, new_topic):
    topic = new_topic()
    producer = confluent_kafka.Producer({"bootstrap.servers": server.bootstrap})
    for key, version in {"bad": "-7", "good": "7"}.items():
        producer.produce(topic, b'{"n":1}', key, headers={"v": version})
    assert producer.flush(60) == 0
    worker.start(sink(cluster, topic, external_version_header="v", behavior_on_malformed_documents="warn"))
    wait_for_documents(cluster, topic, {"good": {"n": 1}}, worker)
    wait_for(lambda: "illegal version value" in worker.output.read_text(), "warning", 60)


def test_closed_index_delays_and_loses_nothing(cluster, worker, server, new_topic):
    topic = new_topic()
    assert [call(cluster.url, *one)[0] for one in [("PUT", f"/{topic}"), ("POST", f"/{topic}/_close")]] == [200, 200]
    produce(server, topic, ("a", {"order": 1}))
    worker.start(sink(cluster, topic, behavior_on_malformed_documents="ignore"))
    wait_for(lambda: len(cluster.sizes) > 1, "retry", 60)
    assert call(cluster.url, "POST", f"/{topic}/_open")[0] == 200
    wait_for_documents(cluster, topic, {"a": {"order": 1}}, worker)


def validation_errors(worker, config):
    checked = worker.call("PUT", f"/connector-plugins/{CLASS}/config/validate", config)
    return {one["value"]["name"]: one["value"]["errors"] for one in checked["configs"] if one["value"]["errors"]}


def test_validation_finds_missing_resources(cluster, worker, new_topic):
    index = new_topic()
    config = sink(cluster, "t", external_resource_usage="index", topic_to_external_resource_mapping=f"t:{index}")
    worker.start()
    assert index in validation_errors(worker, config)["topic.to.external.resource.mapping"][0]
    assert call(cluster.url, "PUT", f"/{index}")[0] == 200
    assert validation_errors(worker, config) == {}


def test_validation_contacts_the_server(search, worker, nobody):
    worker.start()
    config = sink(search, "t")
    assert nobody in validation_errors(worker, config | {"connection.url": nobody})["connection.url"][0]
    assert validation_errors(worker, config | {"connection.url": f"{nobody},{search.url}"}) == {}
    search.version = {"number": "6.8.0"}
    assert "6.8.0" in validation_errors(worker, config)["connection.url"][0]
    search.login = "ApiKey right"
    assert list(validation_errors(worker, config | {"connection.api.key": "wrong"})) == ["connection.api.key"]
    assert set(validation_errors(worker, config)) == {"connection.username", "connection.password"}
    # The console validates a stored config as the worker shows it.
    assert validation_errors(worker, config | {"connection.api.key": "[hidden]"}) == {}


def test_mock_agrees_with_opensearch(search):
    recordings = sorted(RECORDINGS.glob("*.jsonl"))
    assert len(recordings) > 10
    for recording in recordings:
        *exchanges, documents = map(json.loads, expanded(recording.read_text()).splitlines())
        for exchange in exchanges:
            method, path, body = exchange["request"]
            found = summary(*search.answer(method, path.partition("?")[0], body.encode(), {}))
            assert found == exchange["response"], f"{recording.name}: {method} {path} {body[:500]}"
        assert {index: search.found(index) for index in documents} == documents, recording.name


def test_refused_documents_end_the_task_by_default(cluster, worker, server, new_topic):
    topic = new_topic()
    produce(server, topic, ("bad", {"_id": "x"}))
    worker.start(sink(cluster, topic))
    worker.wait_for_states("search", "RUNNING", "FAILED")
    trace = worker.get("/connectors/search/status")["tasks"][0]["trace"]
    assert f"{topic}-0 at offset 0" in trace and "mapper_parsing_exception" in trace


def test_login_and_compression(worker, server, new_topic):
    topic = new_topic()
    search = SearchServer(login="Basic " + base64.b64encode(b"user:pass").decode())
    produce(server, topic, ("a", {"n": 1}))
    config = sink(search, topic, connection_username="user", connection_password="pass", connection_compression="true")
    worker.start(config, config | {"name": "stranger", "connection.password": "wrong"})
    wait_for_documents(search, topic, {"a": {"n": 1}}, worker)
    assert "wrong" not in worker.wait_for_trace("stranger", "connection.username")
    search.close()


def test_next_node_is_asked(search, worker, server, new_topic, nobody):
    topic = new_topic()
    produce(server, topic, ("a", {"n": 1}))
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
