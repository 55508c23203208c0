"""A connector reports a denial or an outage, retries it, and continues with the work that it does not affect."""

import base64
import json
import shutil
import subprocess

import pytest
import readers
import suites
import test_elasticsearch
import test_http
import test_mqtt
import test_s3
import test_s3_source
from connect_worker import ConnectWorker
from fault_proxy import FaultProxy
from martlet_server import Server, wait_for
from object_store import ObjectStore
from postgres_server import PASSWORD, PostgresServer
from search_server import SearchServer
from test_polling import polling
from test_postgres import source as capture
from web_server import WebServer

PLAIN = {"value.converter": "JsonConverter", "value.converter.schemas.enable": "false",
         "errors.retry.delay.max.ms": "300"}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    server = Server(tmp_path_factory.mktemp("node"), **{
        "group.initial.rebalance.delay.ms": 0, "allow.everyone.if.no.acl.found": "true",
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"})
    server.start()
    yield server
    server.stop()


@pytest.fixture(scope="module")
def postgres():
    server = PostgresServer()
    server.sql("postgres", f"CREATE ROLE reader LOGIN PASSWORD '{PASSWORD}'")
    yield server
    server.stop()
    shutil.rmtree(server.folder)


@pytest.fixture
def store():
    store = ObjectStore()
    yield store
    store.close()


def expect(server, topic, values, field=lambda value: value):
    def found():
        return [field(json.loads(one.value)) for one in readers.with_confluent(server.bootstrap, topic, 1)]

    wait_for(lambda: len(found()) >= len(values), f"{values} in {topic}", 90, interval=0.1)
    assert found() == values


def wait_for_health(worker: ConnectWorker, name):
    wait_for(lambda: "trace" not in str(worker.get(f"/connectors/{name}/status")), "clean status", 90, interval=0.1)
    assert set(worker.states(name)) == {"RUNNING"}


def routed(pattern, topic):
    return {"transforms": "r", "transforms.r.type": "org.apache.kafka.connect.transforms.RegexRouter",
            "transforms.r.regex": pattern, "transforms.r.replacement": topic}


def tables(postgres, database, *names):
    """Creates a database whose tables, named after topics, have the row 1. Returns a polling source."""
    postgres.sql("postgres", f"CREATE DATABASE {database}")
    for name in names:
        postgres.sql(database, f'CREATE TABLE "{name}" (id serial); INSERT INTO "{name}" DEFAULT VALUES')
    return polling(postgres, database, "incrementing", database, **PLAIN) | {"topic.prefix": ""}


def test_a_denied_table_does_not_stop_the_others(postgres, server, worker, new_topic):
    first, second = sorted([new_topic(), new_topic()])
    config = tables(postgres, "denied", first, second)
    postgres.sql("denied", f'GRANT SELECT ON "{second}" TO reader')
    worker.start(config | {"connection.user": "reader"})
    worker.wait_for_trace("denied", f"the table public.{first}", "permission denied")
    postgres.sql("denied", f'INSERT INTO "{first}" DEFAULT VALUES; INSERT INTO "{second}" DEFAULT VALUES')
    expect(server, second, [{"id": 1}, {"id": 2}])
    postgres.sql("denied", f'GRANT SELECT ON "{first}" TO reader')
    expect(server, first, [{"id": 1}, {"id": 2}])
    wait_for_health(worker, "denied")


def test_tables_are_found_after_an_outage_at_the_start(postgres, server, worker, new_topic, request):
    topic, proxy = new_topic(), FaultProxy(postgres.port)
    request.addfinalizer(proxy.close)
    proxy.cut()
    worker.start(tables(postgres, "late", topic) | {"connection.url": f"jdbc:postgresql://127.0.0.1:{proxy.port}/late"})
    wait_for(lambda: "cannot list" in str(worker.get("/connectors/late/status")), "error", 90, interval=0.1)
    proxy.heal()
    expect(server, topic, [{"id": 1}])
    wait_for_health(worker, "late")


@pytest.mark.slow
def test_a_long_wait_for_a_lock_is_reported(postgres, server, worker, new_topic):
    topic = new_topic()
    config = tables(postgres, "locked", topic)
    command = [postgres.programs / "psql", "-h", "127.0.0.1", "-p", str(postgres.port), "-U", "postgres", "locked"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                          env=postgres.environment | {"PGPASSWORD": PASSWORD}) as holder:
        print(f'BEGIN; LOCK "{topic}";', file=holder.stdin, flush=True)
        assert "LOCK TABLE\n" in holder.stdout
        worker.start(config)
        worker.wait_for_trace("locked", "has not responded for 60 s")
    expect(server, topic, [{"id": 1}])
    wait_for_health(worker, "locked")


def test_a_denied_signal_topic_does_not_stop_the_capture(postgres, server, worker, new_topic):
    topic, signals = new_topic(), new_topic()
    tables(postgres, "signals", "orders")
    postgres.sql("signals", "CREATE TABLE signals (id text PRIMARY KEY, type text NOT NULL, data text)")
    denial = f"--deny-principal User:* --operation Read --topic {signals}"
    server.acls(f"--add {denial}")
    worker.start(capture(postgres, "signals", "db", **PLAIN, **routed(".*orders", topic), **{
        "signal.enabled.channels": "source,kafka", "signal.kafka.topic": signals, "table.include.list": "public.orders",
        "signal.kafka.bootstrap.servers": server.bootstrap, "signal.data.collection": "public.signals"}))
    worker.wait_for_trace("inventory", "the signal topic")
    postgres.sql("signals", "INSERT INTO orders DEFAULT VALUES")
    expect(server, topic, [1, 2], lambda value: value["after"]["id"])
    server.acls(f"--remove --force {denial}")
    test_elasticsearch.produce(server, signals, ("db", {"type": "log", "data": {"message": "signal received"}}))
    wait_for(lambda: "signal received" in worker.output.read_text(), "signal", 90, interval=0.1)
    wait_for_health(worker, "inventory")


def test_a_denied_object_stops_only_its_partition(store, server, worker, new_topic):
    first, second = sorted([new_topic(), new_topic()])
    for topic in first, second:
        for number in 0, 1:
            store.client.put_object(
                Bucket=store.bucket, Key=f"denied/{topic}/partition=0/{topic}+0+{number:010}.json", Body=f"{number}\n")
    store.denied = [f"{first}%2B0%2B{0:010}"]
    worker.start(test_s3_source.source(store, "objects", topics_dir="denied"))
    worker.wait_for_trace("objects", first, "AccessDenied")
    expect(server, second, [0, 1])
    store.denied = []
    expect(server, first, [0, 1])
    wait_for_health(worker, "objects")


@pytest.mark.parametrize("rotation", [
    {"flush.size": "2"}, {"rotate.schedule.interval.ms": "1000", "timezone": "UTC"}], ids=["size", "schedule"])
def test_a_denied_upload_is_reported_and_retried(store, server, worker, new_topic, rotation):
    topic = new_topic()
    store.denied = [topic]
    test_s3.produce(server, topic, [1, 2])
    worker.start(test_s3.sink(store, topic, name=topic, topics_dir="retried") | rotation)
    worker.wait_for_trace(topic, "AccessDenied")
    store.denied = []
    wait_for(lambda: b"".join(store.objects(f"retried/{topic}/").values()) == b"1\n2\n", "file", 90, interval=0.1)
    wait_for_health(worker, topic)


@pytest.fixture
def search():
    search = SearchServer(login="Basic another")
    yield search
    search.close()


def test_a_rejected_password_is_retried(search, server, worker, new_topic):
    topic = new_topic()
    test_elasticsearch.produce(server, topic, ("a", {"n": 1}))
    worker.start(test_elasticsearch.sink(search, topic, topic, connection_username="user", connection_password="pass"))
    worker.wait_for_trace(topic, "401")
    search.login = "Basic " + base64.b64encode(b"user:pass").decode()
    test_elasticsearch.wait_for_documents(search, topic, {"a": {"n": 1}}, worker)
    wait_for_health(worker, topic)


@pytest.mark.slow
def test_a_password_that_never_worked_fails_the_task(search, server, worker, new_topic):
    topic = new_topic()
    test_elasticsearch.produce(server, topic, ("a", {"n": 1}))
    worker.start(test_elasticsearch.sink(search, topic, topic) | PLAIN)
    worker.wait_for_trace(topic, "connection.password", "no access since it started")
    assert worker.states(topic) == ["RUNNING", "FAILED"]


def test_a_rejected_token_request_is_retried(server, worker, new_topic, request):
    topic, web = new_topic(), WebServer()
    request.addfinalizer(web.close)
    web.token = lambda _: (401, b"{}")
    test_elasticsearch.produce(server, topic, ("a", 1))
    worker.start(test_http.sink(
        web, topic, topic, auth_type="oauth2", oauth2_token_url=f"{web.url}/token", oauth2_client_id="client",
        oauth2_client_secret="secret", max_retries="1000"))
    worker.wait_for_trace(topic, "oauth2.token.url", "401")
    del web.token
    wait_for(lambda: web.bodies() == [b"[1]"], "request", 90)


@pytest.mark.mosquitto
def test_a_rejected_subscription_does_not_stop_the_others(server, worker, new_topic, tmp_path, request):
    topic, rules = new_topic(), tmp_path / "rules.json"
    rules.write_text(json.dumps({
        "defaultACLAccess": {"publishClientSend": True, "publishClientReceive": True, "subscribe": False},
        "clients": [{"username": test_mqtt.USER, "roles": [{"rolename": "r"}]}], "groups": [],
        "roles": [{"rolename": "r", "acls": [
            {"acltype": "subscribeLiteral", "topic": "open", "allow": True},
            {"acltype": "publishClientSend", "topic": "$CONTROL/#", "allow": True}]}]}))
    plugin = suites.libraries(suites.tree("mosquitto")) / "mosquitto_dynamic_security.so"
    mosquitto = test_mqtt.Mosquitto(tmp_path, settings=f"plugin {plugin}\nplugin_opt_config_file {rules}\n")
    request.addfinalizer(mosquitto.kill)
    mosquitto.start()
    worker.start(test_mqtt.source("filters", mosquitto, "closed,open", topic))
    worker.wait_for_trace("filters", "mqtt.topics=closed:")
    mosquitto.publish("open", 1)
    expect(server, topic, [1])
    command = {"command": "setDefaultACLAccess", "acls": [{"acltype": "subscribe", "allow": True}]}
    mosquitto.publish("$CONTROL/dynamic-security/v1", json.dumps({"commands": [command]}))
    wait_for_health(worker, "filters")
    mosquitto.publish("closed", 2)
    expect(server, topic, [1, 2])


def test_a_file_sink_waits_for_its_directory(server, worker, new_topic, tmp_path):
    topic, directory = new_topic(), tmp_path / "output"
    directory.mkdir()
    worker.start(PLAIN | {
        "name": topic, "connector.class": "FileStreamSink", "topics": topic, "file": directory / "lines",
        "key.converter": "StringConverter"})
    wait_for((directory / "lines").exists, "file", 90)
    directory.rename(tmp_path / "moved")
    test_s3.produce(server, topic, [1, 2])
    worker.wait_for_trace(topic, "cannot open")
    (tmp_path / "moved").rename(directory)
    wait_for(lambda: (directory / "lines").read_text() == "1\n2\n", "lines", 90)
