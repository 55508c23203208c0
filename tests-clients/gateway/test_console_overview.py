"""The console's overview, topic tabs and connectors in Chromium."""

import re
import socket

import pytest
from playwright.sync_api import expect

import tiered
from connect_worker import ConnectWorker
from console_browser import Gateway, User
from console_fixtures import (  # noqa: F401
    ConsoleNode,
    check_looks,
    new_user,
    shared_browser,
    shared_node,
)
from martlet_server import free_port, wait_for
from share_queues import create_topic, martlet


def test_empty_pages_say_what_to_do_first(browser, tmp_path):
    node = ConsoleNode(tmp_path)
    try:
        node.start()
        user = User(browser, node)
        for path, advice in {
            "": "Create a topic, then produce a record", "topics": "A topic holds the records",
            "groups": "martlet console-consumer", "schemas": "schema.registry.url=",
            "connectors": "martlet.connect.enabled=true", "access": "authorizer.class.name",
            "tables": "martlet.table.mode=append",
        }.items():
            expect(user.open(path).get_by_text(advice)).to_be_visible()
            user.shoot(f"light-empty-{path or 'overview'}")
        assert node.call("GET", "/console/api/topics?internal=true")["total"] == 0
        user.leave()
    finally:
        node.stop()


def test_the_overview_shows_health_charts_and_findings(user, node, tmp_path):
    node.create("unsafe", config={"unclean.leader.election.enable": "true"})
    node.produce(node.create("clicks"), *[{"value": "x"}] * 100)
    node.commit("analytics", "clicks", 100)
    page = user.open("", "Overview")
    expect(page.locator(".verdict.warn")).to_contain_text("Warning: unclean leader election is enabled")
    finding = page.get_by_role("listitem").filter(has_text="topic unsafe")
    expect(finding).to_contain_text("Disable it, and trigger unclean elections manually")
    expect(finding).to_contain_text(f"unclean.leader.election.enable=false --bootstrap-server {node.bootstrap}")

    wait_for(lambda: node.call("GET", "/console/api/history")["times"], "first sample", interval=0.5)
    node.produce("clicks", *[{"value": "x"}] * 40)
    expect(page.get_by_role("img", name="Consumer lag: 40 records")).to_be_visible()
    history = node.call("GET", "/console/api/history?topic=clicks")
    assert max(history["records"]) > 0 and max(history["bytes"]) > max(history["records"])
    assert not any(node.call("GET", "/console/api/history?topic=unsafe")["records"])
    expect(page.get_by_role("table", name="Busiest topics")).to_contain_text("clicks")
    check_looks(user, "overview")

    user.open("topics/clicks/charts", "clicks")
    chart = page.get_by_role("img", name=re.compile("^Consumer lag"))
    expect(chart).to_have_accessible_name("Consumer lag: 40 records")
    chart.focus()
    for _ in range(len(node.call("GET", "/console/api/history")["times"]) + 20):
        page.keyboard.press("ArrowLeft")
    expect(chart).to_have_accessible_name("Consumer lag: 0 records")
    check_looks(user, "topic-charts")
    user.open("groups/analytics/charts", "analytics")
    expect(chart).to_have_accessible_name("Consumer lag: 40 records")


def test_a_tiered_topic_shows_its_sizes_and_the_recovery_point(browser, tmp_path):
    node = ConsoleNode(tmp_path / "node", tiered.in_directory(tmp_path / "store"))
    try:
        node.start(60)
        create_topic(node, "archive", config=tiered.SMALL_SEGMENTS)
        tiered.write(node, "archive", range(50))
        user = User(browser, node)
        sizes = re.compile(r"B local, \d+ kB remote")
        for path, table in (("topics", "topics"), ("topics/archive/partitions", "partitions")):
            expect(user.open(path).get_by_role("table", name=table)).to_contain_text(sizes, timeout=120_000)
        martlet(node, "remote-storage", "backup")
        tile = user.open("").get_by_role("link", name="Recovery point age")
        expect(tile).to_contain_text(re.compile(r"age\d.*taken every 1 h"), timeout=120_000)
        user.leave()
    finally:
        node.stop()


def test_a_topic_lists_its_consumers(user, node):
    node.produce(node.create("read"), *[{"value": "x"}] * 10)
    node.commit("behind", "read", 4)
    node.commit("elsewhere", node.create("other"), 0)
    page = user.open("topics/read/consumers", "read")
    table = page.get_by_role("table", name="consumers")
    expect(table.get_by_role("link")).to_have_text(["behind"])
    expect(table.get_by_role("row", name="behind").locator("td").nth(3)).to_have_text("6")
    expect(table.get_by_role("row", name="behind").locator("td").nth(4)).to_have_text(re.compile(r"\d m?s$"))
    check_looks(user, "topic-consumers")
    # The overview's test expects no other lag on the shared node.
    node.commit("behind", "read", 10)


def test_configs_have_units_and_overrides_come_first(user, node, tmp_path):
    node.create("tuned", config={"segment.bytes": "1073741824", "retention.ms": "604800000"})
    page = user.open("topics/tuned/config", "tuned")
    rows = page.get_by_role("table", name="Configuration").locator("tbody tr")
    expect(rows.nth(0)).to_contain_text(re.compile("^retention.ms.*7 days 604800000"))
    expect(rows.nth(1)).to_contain_text(re.compile("^segment.bytes.*1 GiB 1073741824"))
    expect(rows.filter(has_text=re.compile("^retention.bytes"))).to_contain_text("unlimited")
    user.button("Change retention.ms")
    user.fill("Value", "1.5d")
    expect(page.get_by_label("Command", exact=True)).to_contain_text("retention.ms=129600000")
    user.confirm("Save")
    expect(rows.nth(0)).to_contain_text("1.5 days 129600000")


def test_internal_topics_are_hidden_and_tables_use_the_width(user, node):
    for topic in ("_hidden", "connect-offsets", "shown"):
        node.create(topic)
    user.open("topics/shown", "shown")
    user.page.set_viewport_size({"width": 2200, "height": 900})
    table = user.open("topics", "Topics").get_by_role("table", name="topics")
    expect(table).to_contain_text("shown")
    assert not [row for row in user.rows("topics") if row.startswith(("_", "connect-"))]
    assert table.bounding_box()["width"] > 1900
    user.page.get_by_label("Internal topics").check()
    expect(table).to_contain_text("_hidden")
    expect(table).to_contain_text("connect-offsets")


def test_a_connector_form_validates_and_failed_tasks_are_red(browser, node, tmp_path):
    worker = ConnectWorker(tmp_path / "worker", node.bootstrap).start()
    gateway = Gateway(tmp_path, node.bootstrap, "--connect", f"http://127.0.0.1:{worker.port}")
    try:
        node.produce(node.create("garbled"), {"value": "not JSON"})
        user = User(browser, gateway, reduced_motion="reduce")
        page = user.open("connectors", "Connectors")
        user.button("Add a connector")
        user.choose("Connector class", "FileStreamSinkConnector (sink)")
        user.fill("name", "copy")
        user.fill("file", "out.txt")
        expect(page.get_by_text("Missing or invalid: topics, topics.regex")).to_be_visible()
        user.fill("tasks.max", "many")
        tasks = page.get_by_label("tasks.max", exact=True)
        expect(tasks).to_have_accessible_description(re.compile("Invalid value many"))
        expect(tasks).to_be_focused()
        check_looks(user, "connector-form")
        user.fill("tasks.max", 1)
        user.fill("topics", "garbled")
        expect(page.get_by_text("The configuration is valid.")).to_be_visible()
        user.confirm("Add")
        worker.wait_for_states("copy", "RUNNING", "FAILED")
        expect(page.locator(".facts .badge.bad")).to_have_text("1 of 1 task failed")
        expect(page.locator("main .badge.good")).to_have_count(0)
        check_looks(user, "failed-connector", audited="dark")
        user.open("connectors", "Connectors")
        expect(page.locator("main .badge.bad")).to_have_text("1 of 1 task failed")
        expect(page.locator("main .badge.good")).to_have_count(0)
        user.shoot("light-connectors")
        check_drafts_do_not_connect(user)
        user.leave()
    finally:
        gateway.stop()
        worker.kill()


def check_drafts_do_not_connect(user):
    """While the user types, the address may be another host's, so the worker gets no password and does not connect."""
    with socket.create_server(("127.0.0.1", 0)) as database:
        database.setblocking(False)
        bodies = []
        user.page.on("request", lambda request: bodies.append(request.post_data or ""))
        user.button("Add a connector")
        user.button("Edit as text")
        user.fill("Configuration", "\n".join([
            "name=draft", "connector.class=MySqlConnector", "database.hostname=127.0.0.1", "topic.prefix=draft",
            f"database.port={database.getsockname()[1]}", "database.user=u", "database.password=sesame",
            "schema.history.internal=io.debezium.relational.history.MemorySchemaHistory"]))
        expect(user.page.get_by_text("The configuration is valid.")).to_be_visible()
        assert "database.password" in "".join(bodies) and "sesame" not in "".join(bodies)
        with pytest.raises(BlockingIOError):
            database.accept()


def test_history_findings_and_schemas_follow_the_users_acls(browser, tmp_path):
    port = free_port()
    node = ConsoleNode(tmp_path, {
        "port": port, "listeners": f"USERS://127.0.0.1:{port}", "inter.broker.listener.name": "USERS",
        "listener.security.protocol.map": "USERS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "listener.name.users.plain.sasl.jaas.config":
            "org.apache.kafka.common.security.plain.PlainLoginModule required "
            'username="admin" password="a" user_admin="a" user_bob="b";',
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:admin;User:ANONYMOUS"})
    try:
        node.start()
        admin = User(browser, node, http_credentials={"username": "admin", "password": "a"})
        bob = User(browser, node, http_credentials={"username": "bob", "password": "b"})
        check_acls(node, admin, bob)
        admin.leave()
        bob.leave()
    finally:
        node.stop()


def check_acls(node, admin, bob):
    def get(user, path):
        return user.context.request.get(f"{node.url}/console/api/{path}")

    def post(path, body):
        assert admin.context.request.post(node.url + path, data=body).ok

    cluster = f"/v3/clusters/{get(admin, 'cluster').json()['clusterID']}"
    unclean = [{"name": "unclean.leader.election.enable", "value": "true"}]
    for topic in ("secret", "lent"):
        post(f"{cluster}/topics", {"topic_name": topic, "configs": unclean})
    post("/subjects/secret-value/versions", {"schema": '"string"'})
    page = admin.open("topics/lent/acls", "lent")
    admin.button("Add an ACL")
    admin.fill("Principal", "User:bob")
    admin.choose("Operation", "All")
    admin.fill("Name", "len")
    admin.choose("Pattern type", "Prefixed")
    admin.confirm("Add")
    expect(page.get_by_role("table", name="ACLs")).to_contain_text("topic len…")
    admin.shoot("light-topic-acls")
    expect(admin.open("topics/secret/acls", "secret").get_by_text("No ACL applies to this topic.")).to_be_visible()

    def has_traffic(user, query=""):
        return any(get(user, f"history?{query}").json()["records"])

    def produces_traffic():
        for topic in ("secret", "lent"):
            post(f"{cluster}/topics/{topic}/records", {"value": {"type": "STRING", "data": "x"}})
        return all([has_traffic(admin, "topic=secret"), has_traffic(bob, "topic=lent")])

    def findings(user):
        return get(user, "findings").text()

    wait_for(produces_traffic, "traffic", 90, interval=0.5)
    assert not has_traffic(bob, "topic=secret")
    assert "topic secret" in findings(admin) and "topic lent" in findings(bob) and "secret" not in findings(bob)
    for path, status in {
        "subjects": 403, "subjects/secret-value": 403, "subjects/secret-value/versions/1": 403,
        "subjects/secret-value/example": 403, "schema-ids/1": 403, "connector-plugins": 403,
        "topics/secret/consumers": 404, "acls?topic=lent": 403,
    }.items():
        assert get(bob, path).status == status, path
    assert get(bob, "topics/secret/subjects").json() == {"key": None, "value": None}

    admin.open("topics/lent/acls", "lent")
    admin.button("Delete the ACL of User:bob")
    admin.confirm("Delete")
    wait_for(lambda: not has_traffic(bob) and "lent" not in findings(bob), "hidden topic", interval=0.5)


def test_a_node_shows_the_connectors_of_its_own_worker(browser, tmp_path):
    node = ConsoleNode(tmp_path, {
        "martlet.connect.enabled": "true", "martlet.connect.listeners": f"http://127.0.0.1:{free_port()}"})
    try:
        node.start()
        wait_for(lambda: "Martlet Connect is at" in node.output.read_text(), "worker", 60)
        user = User(browser, node)
        expect(user.open("connectors", "Connectors").get_by_text("No connectors yet.")).to_be_visible()
        user.leave()
    finally:
        node.close()
