"""A read-only gateway under a path prefix, and the previews of records."""

import json
import urllib.error
import urllib.request

import pytest
from confluent_kafka.admin import AdminClient
from playwright.sync_api import expect

from console_fixtures import ConsoleNode, new_user, shared_browser  # noqa: F401


@pytest.fixture(scope="module", name="node")
def read_only_node(tmp_path_factory):
    settings = {"martlet.gateway.read.only": "true", "martlet.gateway.path.prefix": "/team/kafka/"}
    node = ConsoleNode(tmp_path_factory.mktemp("teams"), settings)
    try:
        node.start()
        # The schema is longer than the part of a value that a list receives.
        value = {"schema": {"doc": "x" * 5000}, "payload": {"id": 2**63 - 1, "user": {"name": "ada"}}}
        node.produce(node.create("orders"), {"value": json.dumps(value)})
        yield node
    finally:
        node.close()


def test_every_api_rejects_changes_with_and_without_the_prefix(node):
    for prefix in ("", "/team/kafka"):
        [cluster] = node.call("GET", f"{prefix}/v3/clusters")["data"]
        assert cluster["metadata"]["self"].startswith(f"{node.url}/team/kafka/v3/")
        for method, path in [
            ("DELETE", f"/v3/clusters/{cluster['cluster_id']}/topics/orders"), ("POST", "/topics/orders"),
            ("POST", "/consumers/readers"), ("POST", "/subjects/a/versions"), ("PUT", "/config"),
            ("DELETE", "/console/api/topics/orders"), ("POST", "/console/api/connectors"),
        ]:
            with pytest.raises(urllib.error.HTTPError) as rejection:
                node.call(method, prefix + path, {})
            assert rejection.value.code == 403 and b"read-only" in rejection.value.read()
        assert "orders" in node.call("GET", f"{prefix}/topics")


@pytest.mark.slow
def test_a_reader_does_not_create_its_deleted_topic(node):
    admin = AdminClient({"bootstrap.servers": node.bootstrap})
    with urllib.request.urlopen(f"{node.url}/topics/{node.create('followed')}/events", timeout=60) as events:
        assert events.readline() + events.readline() == b": following\n\n"
        admin.delete_topics(["followed"])["followed"].result(30)
        # The reader has requested the topic's metadata again by the time of its next keepalive.
        assert events.readline().startswith(b":")
        assert "followed" not in node.call("GET", "/topics")


def test_the_console_stays_under_its_prefix_and_previews_payloads(user, node):
    page, requested = user.page, []
    page.on("request", lambda request: requested.append(request.url))
    page.goto(f"{node.url}/team/kafka")
    page.get_by_role("link", name="Topics", exact=True).first.click()
    page.get_by_role("link", name="orders", exact=True).click()
    value = page.get_by_role("table", name="Records").locator("td.wide")
    expect(value).to_have_text('{"id": 9223372036854775807, "user": {"name": "ada"}}')
    user.fill("Preview fields", "user.name, id")
    page.keyboard.press("Enter")
    chosen = '{"user.name":"ada","id":9223372036854775807}'
    expect(value).to_have_text(chosen)
    page.reload()
    expect(value).to_have_text(chosen)
    expect(page.get_by_role("banner")).to_contain_text("Read-only")
    expect(page.get_by_role("button", name="Produce a record")).to_be_disabled()
    assert [url for url in requested if not url.startswith(f"{node.url}/team/kafka")] == []
