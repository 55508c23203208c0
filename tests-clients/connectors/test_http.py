"""The HTTP sink and the webhook source of a real worker, with the configs that people have."""

import base64
import http.client
import json
import threading

import confluent_kafka
import pytest
import readers
from martlet_server import Server, free_port, wait_for
from web_server import WebServer

TEXT = "org.apache.kafka.connect.storage.StringConverter"
PLAIN = {
    "key.converter": TEXT, "value.converter": "org.apache.kafka.connect.json.JsonConverter",
    "value.converter.schemas.enable": "false", "errors.retry.delay.max.ms": "100"}


@pytest.fixture
def web():
    server = WebServer()
    yield server
    server.close()


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """A node on which new groups do not wait for more members."""
    server = Server(tmp_path_factory.mktemp("node"), group_initial_rebalance_delay_ms=0)
    server.start()
    yield server
    server.stop()


def sink(web, topic, name="http", **more):
    return PLAIN | {
        "name": name, "topics": topic, "tasks.max": "1", "http.api.url": f"{web.url}/api/messages",
        "connector.class": "io.confluent.connect.http.HttpSinkConnector", "request.body.format": "json",
        "retry.backoff.ms": "10", "confluent.topic.bootstrap.servers": "localhost:9092",
        "confluent.topic.replication.factor": "1",
    } | {key.replace("_", "."): value for key, value in more.items()}


def produce(server, topic, *records):
    producer = confluent_kafka.Producer({"bootstrap.servers": server.bootstrap})
    for key, value in records:
        producer.produce(topic, key=key, value=None if value is None else json.dumps(value).encode())
    assert producer.flush(30) == 0


def test_quick_start_with_reports(web, worker, server, new_topic):
    topic, name = new_topic(), "quick"
    produce(server, topic, ("a", {"n": 1}), ("b", {"n": "bad"}), ("c", {"n": 3}))
    web.refused = b"bad"
    worker.start(sink(
        web, topic, name, headers="Content-Type: application/json|X-Shop: 7", behavior_on_error="log",
        reporter_bootstrap_servers=server.bootstrap, reporter_error_topic_replication_factor="1",
        reporter_result_topic_replication_factor="1", reporter_result_topic_name="success-responses",
        retry_on_status_codes="500-"))
    wait_for(lambda: web.bodies() == [b'[{"n":1}]', b'[{"n":3}]'], f"requests {web.taken}:\n{worker.tail()}")
    headers = web.taken[0].headers
    assert headers["Content-Type"] == "application/json" and headers["X-Shop"] == "7"
    wait_for(lambda: len(readers.with_confluent(server.bootstrap, "success-responses", 1)) == 2, "reports")
    first, second = readers.with_confluent(server.bootstrap, "success-responses", 1)
    assert first.value == b'"taken 1"' and dict(second.headers)["input_record_offset"] == b"2"
    wait_for(lambda: len(readers.with_confluent(server.bootstrap, f"{name}-error", 1)) == 1, "error report")
    error = dict(readers.with_confluent(server.bootstrap, f"{name}-error", 1)[0].headers)
    assert error["status_code"] == b"422" and error["response_content"] == b"not this one"
    assert error["payload"] == b'[{"n":"bad"}]' and error["input_record_topic"] == topic.encode()
    assert "unknown config key" not in worker.tail()


def test_trouble_that_passes_loses_nothing(web, worker, server, new_topic):
    topic = new_topic()
    produce(server, topic, *((str(n), n) for n in range(100)))
    web.troubles = [503, None, 429]
    worker.start(sink(web, topic, batch_max_size="30", batch_json_as_array="false", batch_separator=";"))
    wait_for(lambda: b";".join(web.bodies()).count(b";") == 99, f"all records:\n{worker.tail()}")
    assert [int(n) for body in web.bodies() for n in body.split(b";")] == list(range(100))
    assert worker.states("http") == ["RUNNING", "RUNNING"]


def test_what_is_refused_goes_to_the_dead_letters(web, worker, server, new_topic):
    topic, letters = new_topic(), new_topic()
    produce(server, topic, ("a", "good"), ("b", "bad"), ("c", "last"))
    web.refused = b"bad"
    worker.start(
        sink(web, topic, "letters", max_retries="1") | {
            "errors.tolerance": "all", "errors.deadletterqueue.topic.name": letters,
            "errors.deadletterqueue.context.headers.enable": "true"},
        sink(web, topic, "strict", max_retries="1"))
    worker.wait_for_states("strict", "RUNNING", "FAILED")
    trace = worker.get("/connectors/strict/status")["tasks"][0]["trace"]
    assert f"{topic}-0 at offset 1" in trace and "422 not this one" in trace
    letter = wait_for(lambda: readers.with_confluent(server.bootstrap, letters, 1), f"letter:\n{worker.tail()}")[0]
    assert letter.key == b"b" and b"422" in dict(letter.headers)["__connect.errors.exception.message"]
    wait_for(lambda: b'["last"]' in web.bodies(), "what comes later")


def test_paths_and_deletes(web, worker, server, new_topic):
    topic = new_topic()
    produce(server, topic, ("a b", {"id": 1}), ("a b", None), ("c/d", {"id": 2}))
    worker.start(
        sink(web, topic, "put", request_method="put", behavior_on_null_values="delete", batch_max_size="10",
             http_api_url=f"{web.url}/${{topic}}/${{key}}"),
        sink(web, topic, "field", http_api_url=f"{web.url}/x?id=${{id}}", request_body_format="string"))
    wait_for(lambda: len(web.taken) == 5, f"requests {web.taken}:\n{worker.tail()}")
    put, field = ([one for one in web.taken if one.path.startswith("/x") == is_field] for is_field in (False, True))
    assert [(one.method, one.path) for one in put] == [
        ("PUT", f"/{topic}/a%20b"), ("DELETE", f"/{topic}/a%20b"), ("PUT", f"/{topic}/c/d")]
    assert [(one.path, one.body) for one in field] == [("/x?id=1", b"{id=1}"), ("/x?id=2", b"{id=2}")]


def test_logins(web, worker, server, new_topic):
    topic = new_topic()
    produce(server, topic, ("a", 1))
    web.login = "Basic " + base64.b64encode(b"admin:password").decode()
    worker.start(sink(web, topic, "basic", auth_type="BASIC", connection_user="admin", connection_password="password"))
    wait_for(lambda: len(web.taken) == 1, f"request:\n{worker.tail()}")
    worker.call("POST", "/connectors", {"name": "oauth", "config": sink(
        web, topic, "oauth", auth_type="oauth2", oauth2_token_url=f"{web.url}/token", oauth2_client_id="client",
        oauth2_client_secret="secret")}, 201)
    wait_for(lambda: len(web.taken) == 2, f"request with a token:\n{worker.tail()}")
    # A token that does not count any more is replaced.
    web.login = "Bearer another"
    produce(server, topic, ("b", 2))
    wait_for(lambda: web.bodies()[-1] == b"[2]", f"request with a new token:\n{worker.tail()}")
    assert len(web.tokens) == 2


# MARK: Webhooks


def webhook(port, topic, name="webhook", **more):
    return PLAIN | {
        "name": name, "connector.class": "com.platformatory.kafka.connect.WebhookSourceConnector", "tasks.max": "1",
        "topic.default": topic, "topic.header": "X-Topic-Name", "key.header": "X-Key-Name", "validator.class": "",
        "port": str(port), "host": "127.0.0.1",
    } | {key.replace("_", "."): value for key, value in more.items()}


def post(port, body, method="POST", **headers):
    """Status and text of the answer."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=20)
    try:
        connection.request(method, "/", body, {name.replace("_", "-"): value for name, value in headers.items()})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    finally:
        connection.close()


def is_open(port):
    try:
        return post(port, None, "GET")[0] == 405
    except OSError:
        return False


def test_requests_become_records(worker, server, new_topic):
    topic, other, port, path_port = new_topic(), new_topic(), free_port(), free_port()
    worker.start(
        webhook(port, topic, auth_token="secret", max_request_size="1000"),
        webhook(path_port, topic, "path", key_json_path="$.order.ids[1]"))
    wait_for(lambda: is_open(port) and is_open(path_port), f"open ports:\n{worker.tail()}")
    login = {"Authorization": "Bearer secret"}
    assert post(port, '{"n": 1}', X_Key_Name="k", **login)[0] == 200
    # It is there once the answer is.
    first = readers.with_confluent(server.bootstrap, topic, 1)[0]
    assert (first.key, first.value) == (b"k", b'{"n":1}')
    assert post(port, "[2]", X_Topic_Name=other, X_API_Key="secret")[0] == 200
    assert readers.with_confluent(server.bootstrap, other, 1)[0].value == b"[2]"
    for status, text, answer in [
            (401, "credentials", post(port, "1")), (400, "JSON", post(port, "{", **login)),
            (400, "empty", post(port, "", **login)), (413, "1000 bytes", post(port, '"' + "x" * 1000 + '"', **login)),
            (400, "__consumer_offsets", post(port, "1", X_Topic_Name="__consumer_offsets", **login)),
            (400, "$.order.ids[1]", post(path_port, '{"order": 1}'))]:
        assert answer[0] == status and text in answer[1]
    assert post(path_port, '{"order": {"ids": ["a", "b"]}}')[0] == 200
    assert readers.with_confluent(server.bootstrap, topic, 1)[-1].key == b"b"
    assert len(readers.with_confluent(server.bootstrap, topic, 1)) == 2


def test_a_webhook_infers_schemas_and_prefixes_its_topic(worker, server, new_topic):
    topic, port = new_topic(), free_port()
    config = webhook(port, topic[2:], topic_prefix=topic[:2], schema_infer="true")
    worker.start(config | {"value.converter.schemas.enable": "true"})
    wait_for(lambda: is_open(port), f"open port:\n{worker.tail()}", 60)
    assert [post(port, body)[0] for body in ['{"ids": [1, "a"]}', '{"id": 1}']] == [400, 200]
    (record,) = readers.with_confluent(server.bootstrap, topic, 1)
    field = {"type": "int64", "optional": True, "field": "id"}
    schema = {"type": "struct", "fields": [field], "optional": True}
    assert json.loads(record.value) == {"schema": schema, "payload": {"id": 1}}


def test_what_was_answered_is_in_kafka_after_a_kill(worker, server, new_topic):
    topic, port = new_topic(), free_port()
    config = webhook(port, topic)
    stored, is_over = [set() for _ in range(4)], threading.Event()

    def send(sender):
        number = sender
        while not is_over.is_set():
            try:
                if post(port, str(number))[0] == 200:
                    stored[sender].add(number)
                    number += len(stored)
            except (OSError, http.client.HTTPException):
                """The worker is away: the same number is sent again."""

    senders = [threading.Thread(target=send, args=[sender]) for sender in range(len(stored))]
    for sender in senders:
        sender.start()
    try:
        for least in [100, 200]:
            worker.start(config)
            wait_for(lambda least=least: sum(map(len, stored)) > least, f"answers:\n{worker.tail()}")
            worker.kill()
    finally:
        is_over.set()
        for sender in senders:
            sender.join()
    found = {int(one.value) for one in readers.with_confluent(server.bootstrap, topic, 1)}
    assert set().union(*stored) <= found


@pytest.mark.parametrize("kind, change, texts", [
    ("sink", {"http.api.url": "localhost"}, ["http.api.url", "localhost", "http://host/path"]),
    ("sink", {"auth.type": "KERBEROS"}, ["auth.type", "KERBEROS", "BASIC"]),
    ("webhook", {"validator.class": "com.example.Mine"}, ["validator.class", "auth.token"]),
    ("webhook", {"key.json.path": "id"}, ["key.json.path", "$.order.ids[0]"]),
])
def test_mistakes_in_the_config(web, worker, kind, change, texts):
    worker.start()
    config = (sink(web, "t", "x") if kind == "sink" else webhook(0, "t", "x")) | change
    answer = worker.call("POST", "/connectors", {"name": "x", "config": config}, 400)
    assert all(text in answer["message"] for text in texts), answer
