"""A read-only gateway serves no secret of Connect or of a URL, and offers no change."""

import contextlib
import http.server
import json
import re
import threading
import urllib.request

import pytest
from playwright.sync_api import expect

from connect_worker import DistributedWorker
from console_browser import Gateway, User
from console_fixtures import ConsoleNode, check_looks, shared_browser  # noqa: F401
from martlet_server import wait_for

CONFIG = {
    "connector.class": "FileStreamSink", "topics": "orders", "file": "out", "login.password": "secret-1",
    "connection.url": "jdbc:postgresql://db/shop?user=app&password=secret-2"}
# Only a plugin could tell that this is a password.
UNDECLARED = {"http.headers.authorization": "Bearer secret-3"}


@pytest.fixture(scope="module", name="node")
def node_with_worker(tmp_path_factory):
    """Its own gateway is writable. `reader` is a read-only one, and the worker is a process of its own."""
    folder = tmp_path_factory.mktemp("secrets")
    node = ConsoleNode(folder, {"sasl.oauthbearer.token.endpoint.url": "https://app:secret-4@login.example/token"})
    with contextlib.ExitStack() as stack:
        stack.callback(node.close)
        node.start()
        node.produce(node.create("orders"), {"key": "task-1", "value": '{"properties": {"a": "b"}, "type": "x"}'})
        node.worker = DistributedWorker(folder / "worker", node.bootstrap, "team")
        stack.callback(node.worker.kill)
        wait_for(node.worker.start().has_joined, "group")
        node.worker.call("PUT", "/connectors/sink/config", CONFIG, 201)
        node.worker.wait_for_states("sink", "RUNNING", "RUNNING")
        node.worker.call("PUT", "/connectors/other/config", CONFIG | UNDECLARED, 201)
        node.reader = Gateway(folder, node.bootstrap, "--read-only", "--connect", f"http://{node.worker.id}")
        stack.callback(node.reader.stop)
        yield node


def get(gateway, path):
    with urllib.request.urlopen(gateway.url + path, timeout=60) as response:
        return response.read().decode()


def search(gateway, topic, **body):
    token = re.search(r'console-token" content="(\w+)"', get(gateway, "/console"))[1]
    headers = {"Content-Type": "application/json", "Origin": gateway.url, "X-Martlet-Token": token}
    request = urllib.request.Request(
        f"{gateway.url}/console/api/topics/{topic}/search", json.dumps(body).encode(), headers)
    with urllib.request.urlopen(request, timeout=60) as response:
        return json.load(response)["rows"]


def events(gateway, path, until):
    """Returns the lines of a stream up to the first that contains `until`."""
    text = ""
    with urllib.request.urlopen(gateway.url + path, timeout=60) as response:
        while until not in text:
            line = response.readline().decode()
            assert line, text
            text += line
    return text


def secrets(value):
    return set(re.findall(r"secret-\d", str(value)))


def test_no_route_serves_the_secrets_of_the_config_topic(node):
    topic = "team-configs"
    stored = {row["key"]["text"]: row for row in search(node, topic) if row["value"]}
    offset = stored["connector-other"]["offset"]
    for name, read in {
        "search": lambda gateway: search(gateway, topic, valueFormat="raw"),
        "preview": lambda gateway: [row["value"].get("preview") for row in search(gateway, topic, fields="properties")],
        "record": lambda gateway: get(gateway, f"/console/api/topics/{topic}/records/0/{offset}"),
        "tail": lambda gateway: events(gateway, f"/console/api/topics/{topic}/follow", "connector-other"),
        "events": lambda gateway: events(gateway, f"/topics/{topic}/events?from=earliest", "authorization"),
    }.items():
        assert secrets(read(node)) == {"secret-1", "secret-2", "secret-3"}, name
        assert secrets(read(node.reader)) == set(), name
    shown = {row["key"]["text"]: json.loads(row["value"]["text"]) for row in search(node.reader, topic) if row["value"]}
    assert shown["connector-sink"]["properties"]["topics"] == "orders"
    assert shown["task-sink-0"]["properties"]["login.password"] == "[hidden]"
    assert shown["session-key"]["key"] == "[hidden]" != json.loads(stored["session-key"]["value"]["text"])["key"]
    assert search(node.reader, "orders") == search(node, "orders")


@pytest.mark.parametrize("term", ["secret-1", "value:secret", '.properties."login.password"=secret-1'])
def test_a_filter_cannot_guess_a_secret(node, term):
    assert search(node, "team-configs", filter=term)
    assert search(node.reader, "team-configs", filter=term) == []


def test_urls_lose_their_passwords(node):
    broker = "/v3/clusters/{cluster_id}/brokers".format(**node.call("GET", "/v3/clusters")["data"][0])
    key = "sasl.oauthbearer.token.endpoint.url"
    rest = [f"{broker}/{path}" for path in ("1/configs", "-/configs", f"1/configs/{key}")]
    for path in "/console/api/configs/brokers/1", *rest:
        assert secrets(get(node, path)) == {"secret-4"}, path
        shown = get(node.reader, path)
        assert secrets(shown) == set() and "app:[hidden]@login.example" in shown, path
    assert secrets(get(node.reader, "/console/api/connectors/sink")) == set()


class ApacheWorker(http.server.BaseHTTPRequestHandler):
    """Responds as Apache Kafka's worker does, which hides nothing."""

    def do_GET(self):
        body = json.dumps({
            "/": {"version": "4.1.0", "commit": "13f70256db3c994c"},
            "/connectors/c/config": CONFIG | UNDECLARED,
            "/connectors/c/status": {
                "connector": {"state": "FAILED", "trace": f"No driver for {CONFIG['connection.url']}"}, "tasks": []},
        }[self.path]).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def test_the_config_of_another_kind_of_worker_is_hidden(node, tmp_path):
    with http.server.HTTPServer(("127.0.0.1", 0), ApacheWorker) as worker, contextlib.ExitStack() as stack:
        threading.Thread(target=worker.serve_forever).start()
        stack.callback(worker.shutdown)
        gateway = Gateway(tmp_path, node.bootstrap, "--read-only", "--connect", f"http://127.0.0.1:{worker.server_port}")
        stack.callback(gateway.stop)
        shown = json.loads(get(gateway, "/console/api/connectors/c"))
    assert secrets(shown) == set() and shown["config"]["topics"] == "orders"
    assert json.loads(get(node.reader, "/console/api/connectors/sink"))["config"]["file"] == "out"


@pytest.mark.slow
def test_no_page_offers_a_change(node, browser):
    node.register("orders-value", '"string"')
    node.commit("billing", "orders", 1)
    changes = re.compile(
        "^(Add|Change|Create|Delete|Elect|Global|New|Pause|Produce|Reassign|Rebalance|Register|Reset|Restart)")
    user = User(browser, node.reader, reduced_motion="reduce")
    for path, action in {
        "topics": "Create a topic", "topics/orders/records/0/0": "Produce again",
        "topics/orders/partitions": "Reassign", "topics/orders/config": "Change", "groups/billing": "Delete group",
        "schemas": "Register a schema", "schemas/orders-value": "Delete subject", "connectors": "Add a connector",
        "connectors/sink": "Delete connector", "access/users": "Add a user", "topics/orders": "Produce a record",
    }.items():
        page = user.open(path)
        expect(page.get_by_role("button", name=action).first).to_be_disabled()
        expect(page.get_by_role("button", name=changes, disabled=False)).to_have_count(0)
    check_looks(user, "read-only-topic")
    user.open("groups/billing")
    user.button("Preview a reset")
    expect(user.page.get_by_role("dialog")).to_contain_text("This console is read-only")
    user.leave()
