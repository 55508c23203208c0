"""The gateway authenticates before it reads a body, notices changed passwords, and bounds its memory."""

import base64
import concurrent.futures
import json
import pathlib
import re
import subprocess

import pytest
from martlet_server import BINARY, Server, free_port, wait_for
from test_rest import JSON, V2, Gateway, produce

MIB = 1 << 20


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    """A node with a SCRAM listener for the gateway, and an open one for administration."""
    port, users = free_port(), free_port()
    node = Server(tmp_path_factory.mktemp("node"), port=port, **{
        "listeners": f"PLAINTEXT://127.0.0.1:{port},USERS://127.0.0.1:{users}",
        "advertised.listeners": f"PLAINTEXT://127.0.0.1:{port},USERS://127.0.0.1:{users}",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "sasl.enabled.mechanisms": "SCRAM-SHA-256",
    })
    node.start()
    node.users = f"127.0.0.1:{users}"
    yield node
    node.stop()


@pytest.fixture
def gateway(node, tmp_path):
    # The first bootstrap server is offline, which must not turn a 401 into a 500.
    gateway = Gateway(
        tmp_path, f"127.0.0.1:{free_port()},{node.users}",
        security_protocol="SASL_PLAINTEXT", sasl_mechanism="SCRAM-SHA-256")
    yield gateway
    gateway.stop()


def alter_user(node, name, *change):
    subprocess.run(
        [BINARY, "configs", "--bootstrap-server", node.bootstrap, "--alter", "--entity-type", "users",
         "--entity-name", name, *change], check=True, capture_output=True)


def set_password(node, gateway, name, password):
    alter_user(node, name, "--add-config", f"SCRAM-SHA-256=[password={password}]")
    user = f"{name}:{password}"
    wait_for(lambda: gateway.ask("GET", "/topics", user=user)[0] == 200, "the new password", interval=0.1)
    return user


def begin(gateway, method, path, user, **headers):
    """Sends only the head of a request."""
    connection = gateway.connect()
    connection.putrequest(method, path)
    if user:
        connection.putheader("Authorization", "Basic " + base64.b64encode(user.encode()).decode())
    for name, value in headers.items():
        connection.putheader(name.replace("_", "-"), value)
    connection.endheaders()
    return connection


def peak_bytes(gateway):
    status = pathlib.Path(f"/proc/{gateway.process.pid}/status").read_text()
    return int(re.search(r"VmHWM:\s*(\d+)", status)[1]) << 10


def test_credentials_are_verified_before_the_body_is_read(node, gateway):
    user = set_password(node, gateway, "early", "caf\u00e9")
    cluster = gateway.cluster(user)
    paths = [
        "/consumers/g", "/topics/t", f"{cluster}/topics", f"{cluster}/topics/t/records",
        f"{cluster}/topics/t/records:batch", "/subjects/s/versions", "/console/api/topics",
    ]
    for wrong in (None, "early:wrong"):
        for path in paths:
            connection = begin(gateway, "POST", path, wrong, Content_Type=JSON, Content_Length="1000")
            assert connection.getresponse().status == 401, (path, wrong)
            connection.close()
    assert gateway.ask("GET", "/topics", user=user)[0] == 200
    assert gateway.ask("GET", "/topics", user="early:cafe\u0301")[0] == 401
    # This client reads the response only after it has sent the whole body.
    body = b" " * (15 * MIB)
    assert gateway.ask("POST", "/consumers/g", body, "early:wrong", Connection="close")[0] == 401


@pytest.mark.parametrize("change", [
    ("--delete-config", "SCRAM-SHA-256"), ("--add-config", "SCRAM-SHA-256=[password=new]"),
])
def test_a_former_password_ends_all_access(node, gateway, change):
    user = set_password(node, gateway, "leaver", "old")
    other = set_password(node, gateway, "stayer", "kept")
    assert produce(gateway, "notes", {"value": 1}, user=user)[0] == 200
    cluster = gateway.cluster(user)
    instance = "/consumers/g/instances/one"
    assert gateway.ask("POST", "/consumers/g", {"name": "one"}, user, Content_Type=V2)[0] == 200
    paths = ["/subjects", "/console", "/console/api/topics", "/topics", "/openapi.json", f"{instance}/assignments"]
    assert [begin(gateway, "GET", path, user).getresponse().status for path in paths] == [200] * len(paths)

    upload = begin(gateway, "POST", f"{cluster}/topics/notes/records", user, Transfer_Encoding="chunked")
    record = b'{"value":{"type":"JSON","data":2}}'
    upload.send(b"%x\r\n%s\r\n" % (len(record), record))
    uploaded = upload.getresponse()
    assert json.loads(uploaded.readline())["error_code"] == 200
    events = begin(gateway, "GET", "/topics/notes/events", user).getresponse()
    followed = begin(gateway, "GET", "/console/api/topics/notes/follow", user).getresponse()
    kept = begin(gateway, "GET", "/topics/notes/events", other).getresponse()
    # Assigned after the last record was written, so that the read has to wait.
    partitions = {"partitions": [{"topic": "notes", "partition": 0}]}
    assert gateway.ask("POST", f"{instance}/assignments", partitions, user)[0] == 204
    read = begin(gateway, "GET", f"{instance}/records?timeout=600000", user)

    alter_user(node, "leaver", *change)
    assert json.loads(uploaded.read())["error_code"] == 40101
    assert b'event: error\ndata: {"error_code":40101' in events.read()
    assert b"Authentication failed" in followed.read().split(b"event: failed")[-1]
    assert read.getresponse().status == 401
    assert [gateway.ask("GET", path, user=user)[0] for path in paths] == [401] * len(paths)
    assert produce(gateway, "notes", {"value": 3}, user=user)[0] == 401

    # The instance is gone, and the other user's stream is still open.
    assert gateway.ask("POST", "/consumers/g", {"name": "one"}, other, Content_Type=V2)[0] == 200
    assert produce(gateway, "notes", {"value": "last"}, user=other)[0] == 200
    assert any(b'"value":"last"' in line for line in kept)


def test_bodies_of_tiny_values_need_memory_of_their_size(node, gateway):
    user = set_password(node, gateway, "tiny", "values")
    cluster = gateway.cluster(user)
    assert produce(gateway, "tiny", {"value": 1}, user=user)[0] == 200
    before = peak_bytes(gateway)
    zeros = "[" + "0," * (3 * MIB // 2) + "0]"
    for path, body, status in [
        ("/topics/tiny", '{"records":[' + "{}," * MIB + "{}]}", 413),
        ("/topics/tiny", '{"records":[{"partition":' + zeros + "}]}", 400),
        ("/consumers/g", '{"name":' + zeros + "}", 413),
        (f"{cluster}/topics", '{"configs":' + zeros + "}", 413),
        ("/subjects/s/versions", '{"references":' + zeros + "}", 413),
        ("/console/api/topics", '{"name":' + zeros + "}", 413),
    ]:
        assert gateway.ask("POST", path, body, user, Content_Type=JSON)[0] == status, path
    assert peak_bytes(gateway) - before < 100 * MIB


@pytest.mark.slow
@pytest.mark.soak_only
def test_concurrent_large_bodies_wait_for_memory(node, gateway):
    user = set_password(node, gateway, "crowd", "large")
    assert produce(gateway, "crowd", {"value": 1}, user=user)[0] == 200
    before = peak_bytes(gateway)
    body = b'{"records":[{"value":1}]}'.ljust(15 * MIB)

    def send(_):
        connection = begin(gateway, "POST", "/topics/crowd", user, Content_Type=JSON, Content_Length=str(len(body)))
        connection.sock.settimeout(600)
        connection.send(body)
        return connection.getresponse().status

    with concurrent.futures.ThreadPoolExecutor(40) as pool:
        statuses = set(pool.map(send, range(40)))
    assert 200 in statuses and statuses <= {200, 503}
    assert peak_bytes(gateway) - before < 400 * MIB
