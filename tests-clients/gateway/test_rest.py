"""The REST API as its users have it: plain HTTP against `martlet gateway` beside a node, logins and rules of
that node, events for browsers, and a tool that makes requests out of the OpenAPI page."""

import base64
import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import shutil
import socket
import ssl
import subprocess
import sys
import urllib.parse

import pytest
import readers
from certificates import Authority
from martlet_server import BINARY, children, free_port, wait_for
from test_manual import commands, shell  # noqa: F401

V2 = "application/vnd.kafka.v2+json"
JSON = "application/vnd.kafka.json.v2+json"
BINARY_FORMAT = "application/vnd.kafka.binary.v2+json"


class Gateway:
    """`martlet gateway` on a free port."""

    def __init__(self, folder, bootstrap, *flags, **properties):
        self.port = free_port()
        self.output = folder / f"gateway-{self.port}.out"
        if properties:
            path = folder / f"gateway-{self.port}.properties"
            path.write_text("".join(f"{k.replace('_', '.')}={v}\n" for k, v in properties.items()))
            flags = (*flags, "--command-config", str(path))
        with open(self.output, "ab") as output:
            self.process = subprocess.Popen(
                [BINARY, "gateway", "--bootstrap-server", bootstrap, "--listener",
                 f"http://127.0.0.1:{self.port}", *flags], stdout=output, stderr=output)
        wait_for(lambda: "is ready" in self.tail(), "line of the gateway")

    def tail(self):
        return self.output.read_text()

    def connect(self, timeout=60):
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=timeout)

    def ask(self, method, path, body=None, user=None, **headers):
        """Status and body, which is read as JSON where there is one."""
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        if user:
            headers["Authorization"] = "Basic " + base64.b64encode(user.encode()).decode()
        if body is not None and not isinstance(body, (str, bytes)):
            body = json.dumps(body)
            headers.setdefault("Content-Type", "application/json")
        connection = self.connect()
        connection.request(method, path, body, headers)
        reply = connection.getresponse()
        data = reply.read()
        connection.close()
        return reply.status, json.loads(data) if data else None

    def cluster(self, user=None):
        return "/v3/clusters/" + self.ask("GET", "/v3/clusters", user=user)[1]["data"][0]["cluster_id"]

    def stop(self):
        self.process.terminate()
        assert self.process.wait(30) == 0, self.tail()


@pytest.fixture(scope="module")
def gateway(server, tmp_path_factory):
    gateway = Gateway(tmp_path_factory.mktemp("gateway"), server.bootstrap)
    yield gateway
    gateway.stop()


def produce(gateway, topic, *records, user=None):
    return gateway.ask(
        "POST", f"/topics/{topic}", {"records": list(records)}, user, Content_Type=JSON)


def test_binary_records_are_those_of_other_clients(gateway, server, new_topic):
    import readers
    topic = new_topic()
    value = base64.b64encode(bytes(range(256))).decode()
    status, reply = gateway.ask(
        "POST", f"/topics/{topic}/partitions/0", {"records": [{"value": value}]}, Content_Type=BINARY_FORMAT)
    assert (status, reply["offsets"][0]["offset"]) == (200, 0)
    assert [one.value for one in readers.with_confluent(server.bootstrap, topic, 1)] == [bytes(range(256))]


SCHEMAS = {
    "avro": (json.dumps({"type": "record", "name": "S", "fields": [
        {"name": "bird", "type": "string"}, {"name": "count", "type": ["null", "int"], "default": None}]}),
             {"bird": "robin", "count": {"int": 2}}, {"bird": "wren", "count": None}, b"\x0arobin\x02\x04"),
    "jsonschema": ('{"type":"object","properties":{"bird":{"type":"string"}},"required":["bird"]}',
                   {"bird": "robin"}, {"bird": "wren"}, b'{"bird":"robin"}'),
    "protobuf": ('syntax = "proto3"; message S { string bird = 1; int32 count = 2; }',
                 {"bird": "robin", "count": 2}, {"bird": "wren", "count": 0}, b"\x00\x0a\x05robin\x10\x02"),
}


@pytest.mark.parametrize("kind", SCHEMAS)
def test_data_have_schemas(gateway, server, new_topic, kind):
    topic = new_topic()
    schema, first, second, data = SCHEMAS[kind]
    types = {"Content_Type": f"application/vnd.kafka.{kind}.v2+json"}
    status, reply = gateway.ask(
        "POST", f"/topics/{topic}", json.dumps({"value_schema": schema, "records": [{"value": first}]}), **types)
    assert status == 200 and reply["offsets"][0]["error"] is None, reply
    number = reply["value_schema_id"]
    assert gateway.ask("GET", f"/subjects/{topic}-value/versions/latest")[1]["id"] == number
    # As the serializers of other clients write it.
    record = readers.with_confluent(server.bootstrap, topic, 1)[0]
    assert record.value == b"\0" + number.to_bytes(4, "big") + data
    status, reply = gateway.ask(
        "POST", f"{gateway.cluster()}/topics/{topic}/records", {"value": {"data": second}})
    assert status == 200 and reply["value"]["schema_id"] == number, reply
    status, reply = gateway.ask("POST", f"/topics/{topic}", json.dumps(
        {"value_schema_id": number, "records": [{"value": {"bird": 1}}]}), **types)
    assert (status, reply["error_code"]) == (422, 42203) and "records[0].value" in reply["message"]
    status, reply = gateway.ask("POST", f"/topics/{topic}", json.dumps({"records": [{"value": first}]}), **types)
    assert (status, reply["error_code"]) == (422, 42202)
    group = f"/consumers/{topic}"
    gateway.ask("POST", group, json.dumps({"name": "one", "format": kind, "auto.offset.reset": "earliest"}),
                Content_Type=V2)
    one = f"{group}/instances/one"
    gateway.ask("POST", f"{one}/assignments", json.dumps({"partitions": [{"topic": topic, "partition": 0}]}),
                Content_Type=V2)
    found = gateway.ask("GET", f"{one}/records?timeout=10000", Accept=types["Content_Type"])[1]
    assert [one["value"] for one in found] == [first, second]


def produce_avro(gateway, topic, schema, value):
    body = json.dumps({"value_schema": schema, "records": [{"value": value}]})
    return gateway.ask("POST", f"/topics/{topic}", body, Content_Type="application/vnd.kafka.avro.v2+json")


def produce_v3(gateway, topic, **record):
    return gateway.ask("POST", f"{gateway.cluster()}/topics/{topic}/records", record)[1]


def consume_avro(gateway, topic):
    gateway.ask("POST", f"/consumers/{topic}", {"name": "one", "format": "avro", "auto.offset.reset": "earliest"})
    one = f"/consumers/{topic}/instances/one"
    gateway.ask("POST", f"{one}/assignments", {"partitions": [{"topic": topic, "partition": 0}]})
    status, records = gateway.ask("GET", f"{one}/records?timeout=30000")
    assert status == 200, records
    gateway.ask("DELETE", one)
    return [(record["key"], record["value"]) for record in records]


def test_records_use_the_schema_of_their_context_beside_a_string_key(gateway, new_topic):
    topic = new_topic()
    schema, bird = SCHEMAS["avro"][:2]
    gateway.ask("POST", f"/subjects/{topic}-other/versions", {"schema": '"int"'})
    subject = f":.{topic}:{topic}-value"
    assert gateway.ask("POST", f"/subjects/{subject}/versions", {"schema": schema})[1]["id"] == 1
    reply = produce_v3(
        gateway, topic, key={"type": "STRING", "data": "robin"}, value={"subject": subject, "data": bird})
    assert reply["error_code"] == 200, reply
    assert consume_avro(gateway, topic) == [("robin", bird)]


def test_a_deleted_schema_is_registered_again(gateway, new_topic):
    topic = new_topic()
    schema = json.dumps({"type": "enum", "name": "E", "doc": topic, "symbols": ["A"]})
    for _ in range(2):
        old = produce_avro(gateway, topic, schema, "A")[1]["value_schema_id"]
    for query in "", "?permanent=true":
        assert gateway.ask("DELETE", f"/subjects/{topic}-value{query}")[0] == 200
    assert produce_v3(gateway, topic, value={"schema_id": old, "data": "A"})["error_code"] == 40403
    new = produce_avro(gateway, topic, schema, "A")[1]["value_schema_id"]
    assert gateway.ask("GET", f"/subjects/{topic}-value/versions/latest")[1]["id"] == new != old


@pytest.mark.parametrize("kind, schema, name", [
    ("AVRO", '{"type":"record","name":"air.Bird","fields":[]}', "air.Bird"),
    ("JSONSCHEMA", '{"title":"Nest"}', "Nest"), ("PROTOBUF", "package sea; message Fish {}", "sea.Fish"),
])
def test_strategies_derive_the_subject_from_the_record_name(gateway, new_topic, kind, schema, name):
    topic = new_topic()
    for strategy, subject in ("RECORD_NAME", name), ("TOPIC_RECORD_NAME", f"{topic}-{name}"):
        value = {"subject_name_strategy": strategy, "data": {}}
        written = produce_v3(gateway, topic, value={**value, "type": kind, "schema": schema})["value"]
        assert written["subject"] == subject
        assert gateway.ask("GET", f"/subjects/{subject}/versions/1")[1]["id"] == written["schema_id"]
        assert produce_v3(gateway, topic, value={**value, "schema_id": written["schema_id"]})["value"] == written


def test_no_record_bypasses_a_rule(gateway, new_topic):
    topic = new_topic()
    schema, bird = SCHEMAS["avro"][:2]
    assert produce_avro(gateway, topic, schema, bird)[0] == 200
    rules = {"domainRules": [{"name": "hide", "type": "ENCRYPT", "tags": ["PII"]}]}
    gateway.ask("PUT", f"/config/{topic}-value", {"overrideRuleSet": rules})
    status, reply = produce_avro(gateway, topic, schema, bird)
    assert status == 422 and "rule 'hide'" in reply["message"], reply
    latest = gateway.ask("GET", f"/subjects/{topic}-value/versions/latest")[1]["id"]
    for choice in {}, {"schema_id": latest}:
        assert "rule 'hide'" in produce_v3(gateway, topic, value={**choice, "data": bird})["message"]


def test_only_browsers_are_redirected_to_the_console(gateway):
    assert gateway.ask("GET", "/") == gateway.ask("GET", "/", Accept="*/*") == (200, {})
    assert gateway.ask("GET", "/", Accept="text/html,*/*;q=0.8")[0] == 302


def test_the_default_compatibility_level_is_a_setting(server, tmp_path):
    gateway = Gateway(tmp_path, server.bootstrap, schema_compatibility_level="full_transitive")
    try:
        reply = gateway.ask("GET", "/config/:.unconfigured:s?defaultToGlobal=true")
        assert reply == (200, {"compatibilityLevel": "FULL_TRANSITIVE"})
    finally:
        gateway.stop()


def test_records_are_answered_while_the_request_goes_on(gateway, new_topic):
    topic = new_topic()
    connection = gateway.connect()
    connection.putrequest("POST", f"{gateway.cluster()}/topics/{topic}/records")
    connection.putheader("Content-Type", "application/json")
    connection.putheader("Transfer-Encoding", "chunked")
    connection.endheaders()

    def send(data):
        connection.send(b"%x\r\n%s\r\n" % (len(data), data))

    reply = None
    for number in range(3):
        send(json.dumps({"value": {"type": "JSON", "data": number}}).encode())
        reply = reply or connection.getresponse()
        assert json.loads(reply.readline())["offset"] == number
    connection.send(b"0\r\n\r\n")
    assert reply.read() == b""


def test_pages_of_other_sites_change_nothing(gateway, server, tmp_path):
    evil = "http://evil.example"
    assert gateway.ask("DELETE", f"{gateway.cluster()}/topics/x", Origin=evil)[0] == 403
    assert gateway.ask("GET", "/topics", Host="evil.example")[0] == 403
    other = Gateway(tmp_path, server.bootstrap, "--allowed-origins", "https://a.example, http://b.example")
    connection = other.connect()
    connection.request("OPTIONS", "/topics/x", headers={"Origin": "https://a.example"})
    reply = connection.getresponse()
    assert (reply.status, reply.getheader("Access-Control-Allow-Origin")) == (204, "https://a.example")
    assert reply.getheader("Access-Control-Allow-Methods") == "GET, POST"
    assert reply.read() == b""
    connection.request("GET", "/topics", headers={"Origin": evil})
    reply = connection.getresponse()
    assert (reply.status, reply.getheader("Access-Control-Allow-Origin")) == (200, None)
    connection.close()
    other.stop()


def guarded_node(new_server):
    """With the super user admin:a, and bob:b."""
    port = free_port()
    module = "org.apache.kafka.common.security.plain.PlainLoginModule"
    node = new_server(port=port, **{
        "listeners": f"USERS://127.0.0.1:{port}",
        "listener.security.protocol.map": "USERS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "inter.broker.listener.name": "USERS", "sasl.enabled.mechanisms": "PLAIN",
        "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "listener.name.users.plain.sasl.jaas.config":
            f'{module} required username="admin" password="a" user_admin="a" user_bob="b";',
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:admin;User:ANONYMOUS",
    })
    node.start()
    return node


def test_schemas_and_the_console_are_for_those_whom_kafka_lets(new_server, tmp_path):
    gateway = Gateway(tmp_path, guarded_node(new_server).bootstrap, security_protocol="SASL_PLAINTEXT")
    for path in ("/subjects", "/console", "/console/api/topics"):
        assert [gateway.ask("GET", path, user=user)[0] for user in (None, "bob:wrong")] == [401, 401]
    versions = "/subjects/birds/versions"
    assert gateway.ask("POST", versions, {"schema": '"string"'}, "admin:a")[1]["id"] == 1
    assert gateway.ask("GET", "/schemas/ids/1", user="admin:a")[0] == 200
    assert gateway.ask("GET", "/schemas/ids/1", user="admin:wrong")[0] == 401
    assert gateway.ask("GET", "/schemas/ids/1", user="bob:b")[1]["error_code"] == 40301

    cluster = gateway.cluster("admin:a")
    assert gateway.ask("POST", f"{cluster}/topics", {"topic_name": "secret"}, "admin:a")[0] == 201

    def topics(user):
        return [row["name"] for row in gateway.ask("GET", "/console/api/topics", user=user)[1]["rows"]]

    wait_for(lambda: "secret" in topics("admin:a"), "the topic")
    assert topics("bob:b") == []
    assert gateway.ask("GET", "/console/api/connectors", user="bob:b")[0] == 403
    assert gateway.ask("GET", "/console/api/connectors", user="admin:a")[0] == 200

    rule = {"resource_type": "TOPIC", "resource_name": "_schemas", "pattern_type": "LITERAL",
            "principal": "User:bob", "host": "*", "operation": "READ", "permission": "ALLOW"}
    assert gateway.ask("POST", f"{cluster}/acls", rule, "admin:a")[0] == 201
    wait_for(lambda: gateway.ask("GET", "/subjects", user="bob:b") == (200, ["birds"]), "leave to read")
    status, reply = gateway.ask("POST", "/subjects/others/versions", {"schema": '"int"'}, "bob:b")
    assert (status, reply["error_code"]) == (403, 40301)
    assert gateway.ask("DELETE", f"{cluster}/acls?{urllib.parse.urlencode(rule)}", user="admin:a")[0] == 200
    wait_for(lambda: gateway.ask("GET", "/subjects", user="bob:b")[0] == 403, "the end of that leave")
    gateway.stop()


def test_users_may_do_what_kafka_lets_them(new_server, tmp_path):
    gateway = Gateway(tmp_path, guarded_node(new_server).bootstrap, security_protocol="SASL_PLAINTEXT")
    assert gateway.ask("GET", "/topics")[1]["error_code"] == 40101
    assert gateway.ask("GET", "/topics", user="bob:wrong")[1]["error_code"] == 40101
    cluster = gateway.cluster("admin:a")
    status, _ = gateway.ask("POST", f"{cluster}/topics", {"topic_name": "secret"}, "admin:a")
    assert status == 201
    assert produce(gateway, "secret", {"value": 1}, user="admin:a")[0] == 200
    assert gateway.ask("GET", "/topics", user="bob:b") == (200, [])
    status, reply = produce(gateway, "secret", {"value": 1}, user="bob:b")
    assert (status, reply["error_code"]) == (403, 40301)
    rule = {"resource_type": "TOPIC", "resource_name": "secret", "pattern_type": "LITERAL",
            "principal": "User:bob", "host": "*", "operation": "DESCRIBE", "permission": "ALLOW"}
    assert gateway.ask("POST", f"{cluster}/acls", rule, "admin:a")[0] == 201
    # Who may know of a topic may not read it, nor write.
    wait_for(lambda: gateway.ask("GET", "/topics", user="bob:b") == (200, ["secret"]), "the topic")
    status, reply = gateway.ask("GET", "/topics/secret/events", user="bob:b")
    assert (status, reply["error_code"]) == (403, 40301)
    status, reply = produce(gateway, "secret", {"value": 1}, user="bob:b")
    assert (status, reply["offsets"][0]["error_code"]) == (403, 40301)
    query = urllib.parse.urlencode({"resource_type": "TOPIC", "pattern_type": "ANY"})
    found = gateway.ask("GET", f"{cluster}/acls?{query}", user="admin:a")[1]["data"]
    assert [{name: one[name] for name in rule} for one in found] == [rule]
    gateway.ask("POST", f"{cluster}/acls", rule | {"operation": "WRITE"}, "admin:a")
    wait_for(lambda: produce(gateway, "secret", {"value": 1}, user="bob:b")[0] == 200, "leave to write")
    gateway.stop()


def test_a_node_without_a_file_has_it(tmp_path):
    node = subprocess.Popen(
        [BINARY, "server", "--override", f"listeners=PLAINTEXT://127.0.0.1:{free_port()}", "--override",
         f"log.dirs={tmp_path}/data"], cwd=tmp_path, stdout=subprocess.PIPE, text=True)
    try:
        assert node.stdout.readline().startswith("Martlet is ready: connect clients to")
        line = node.stdout.readline()
        assert line.startswith("The REST API is at http://localhost:")
        connection = http.client.HTTPConnection("localhost", int(line.rsplit(":", 1)[1]), timeout=30)
        connection.request("GET", "/topics")
        assert json.loads(connection.getresponse().read()) == []
        connection.close()
    finally:
        node.terminate()
        assert node.wait(30) == 0


def niceness(pid):
    """Of the process's event loops, over that of this test."""
    found = set()
    for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if (thread / "comm").read_text().startswith("NIO-"):
                found.add(os.getpriority(os.PRIO_PROCESS, int(thread.name)) - os.getpriority(os.PRIO_PROCESS, 0))
    return found


def test_the_node_goes_first(gateway, new_server):
    assert niceness(gateway.process.pid) == {5}
    port = free_port()
    node = new_server(martlet_gateway_listener=f"http://127.0.0.1:{port}")
    node.start()
    wait_for(lambda: "The REST API is at" in node.tail(), "gateway port")
    with socket.create_connection(("127.0.0.1", port)):
        [child] = wait_for(lambda: children(node.process.pid), "gateway process")
        wait_for(lambda: niceness(child) == {5}, "nice threads in a node's gateway")
    assert 0 in niceness(node.process.pid)


def test_a_renewed_certificate_is_used_at_once(server, tmp_path):
    authority = Authority(tmp_path)
    authority.sign("first")
    authority.sign("second")
    store = tmp_path / "gateway.pem"
    shutil.copy(authority.path("first.store.pem"), store)
    config = tmp_path / "gateway.properties"
    config.write_text(f"ssl.keystore.location={store}\n")
    port = free_port()
    with open(tmp_path / "gateway.out", "ab") as output:
        process = subprocess.Popen(
            [BINARY, "gateway", "--bootstrap-server", server.bootstrap, "--listener", f"https://127.0.0.1:{port}",
             "--listener-config", str(config)], stdout=output, stderr=output)
    context = ssl.create_default_context(cafile=authority.path("ca.pem"))

    def name():
        with (socket.create_connection(("127.0.0.1", port), 10) as connection,
              context.wrap_socket(connection, server_hostname="127.0.0.1") as encrypted):
            return dict(pair[0] for pair in encrypted.getpeercert()["subject"])["commonName"]

    try:
        wait_for(lambda: "is ready" in (tmp_path / "gateway.out").read_text(), "line of the gateway")
        assert name() == "first"
        store.write_text("no certificate")
        assert name() == "first"
        shutil.copy(authority.path("second.store.pem"), store)
        assert name() == "second"
    finally:
        process.terminate()
        assert process.wait(30) == 0


@pytest.mark.parametrize("flags,words", [
    (["--listener", "https://localhost:1"], "needs a certificate"), (["--listener", "x"], "expected http://HOST:PORT"),
    (["--listener", "http://192.0.2.1:80"], "cannot listen on"), (["--port", "1"], "--port"),
])
def test_mistakes_are_told(flags, words):
    done = subprocess.run(
        [BINARY, "gateway", "--bootstrap-server", "localhost:1", *flags], capture_output=True, text=True,
        timeout=30, check=False)
    assert done.returncode == 1 and words in done.stderr


def test_no_server_error_is_found(gateway, new_topic, tmp_path):
    """Schemathesis makes requests of the OpenAPI page, valid ones and others."""
    new_topic()
    schemathesis = os.path.join(os.path.dirname(sys.executable), "schemathesis")
    done = subprocess.run(
        [schemathesis, "run", f"http://127.0.0.1:{gateway.port}/openapi.json", "--checks",
         "not_a_server_error", "--phases", "examples,fuzzing", "--seed", "1",
         "--max-examples", os.environ.get("EXAMPLES", "2"), "--workers", "4", "--request-timeout", "20",
         "--exclude-path-regex", "/events$", "--max-failures", "20",
         # Any text is a valid name, so the generator discards most of its attempts at an invalid path.
         "--suppress-health-check", "filter_too_much"],
        cwd=tmp_path, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300, check=False)
    assert done.returncode == 0, done.stdout[-6000:] + gateway.tail()[-3000:]


def test_the_pages_commands_run_as_written(shell):  # noqa: F811
    output = shell(f"""
        martlet server > server.log 2>&1 &
        until grep -q "REST API" server.log; do sleep 0.1; done
        {commands("guides/rest.md")}
        """)
    assert '"error_code":4' not in output and '"error_code":5' not in output, output
    assert '"value":{"count":2}' in output and '"topic_name":"nests"' in output


def measure(gateway, topic, seconds=10, connections=4):
    """Records a second, 100 of 100 bytes a request: `python test_rest.py HOST:PORT TOPIC`."""
    import time
    body = json.dumps({"records": [{"value": "x" * 98}] * 100})
    end = time.monotonic() + seconds

    def run(_):
        connection, count = gateway.connect(), 0
        while time.monotonic() < end:
            connection.request("POST", f"/topics/{topic}", body, {"Content-Type": JSON})
            reply = connection.getresponse()
            assert reply.status == 200, reply.read()
            reply.read()
            count += 100
        return count

    with concurrent.futures.ThreadPoolExecutor(connections) as pool:
        return sum(pool.map(run, range(connections))) / seconds
