"""The web console in Chromium: each task as a user does it, and the commands that it shows."""

import collections
import concurrent.futures
import itertools
import json
import re
import urllib.error
import urllib.request

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic
from playwright.sync_api import expect, sync_playwright

import readers
from connect_worker import ConnectWorker
from console_browser import DESK, PHONE, Gateway, User, launch
from martlet_server import wait_for

SCRIPT = "<img src=x onerror=\"window.hacked=1\"><script>window.hacked=1</script>"
numbers = itertools.count(1)
# As long as a user waits for a control.
expect.set_options(timeout=60_000)


@pytest.fixture(scope="module")
def gateway(server, tmp_path_factory):
    gateway = Gateway(tmp_path_factory.mktemp("gateway"), server.bootstrap)
    yield gateway
    gateway.stop()


@pytest.fixture(scope="module")
def browser():
    with sync_playwright() as playwright:
        browser = launch(playwright)
        yield browser
        browser.close()


@pytest.fixture
def user(browser, gateway):
    user = User(browser, gateway)
    yield user
    user.leave()


def produce(server, topic, *values, **settings):
    producer = confluent_kafka.Producer({"bootstrap.servers": server.bootstrap})
    for number, value in enumerate(values):
        producer.produce(topic, value, key=f"key-{number}", **settings)
    assert producer.flush(30) == 0


def config(admin, topic, key):
    resource = ConfigResource(ConfigResource.Type.TOPIC, topic)
    return admin.describe_configs([resource])[resource].result(30)[key].value


def test_a_topic_is_created_changed_and_deleted(user, admin, tmp_path):
    names = [f"made-{next(numbers)}-by-{way}" for way in ("button", "command")]
    for name in names:
        page = user.open("topics", "Topics")
        user.button("Create a topic")
        user.fill("Name", name)
        user.fill("Partitions", 3)
        user.fill("Configuration", "retention.ms=60000\ncleanup.policy=compact,delete")
        user.choose("Add a key", "max.message.bytes")
        expect(page.get_by_text("Maximum size in bytes of a record batch")).to_be_visible()
        if name == names[0]:
            user.confirm("Create")
            expect(page.get_by_role("heading", level=1)).to_have_text(name)
        else:
            user.run_shown_command(tmp_path)
        assert len(admin.list_topics(name, 30).topics[name].partitions) == 3
        assert config(admin, name, "retention.ms") == "60000"
        assert config(admin, name, "cleanup.policy") == "compact,delete"

    for name, way in zip(names, ("button", "command")):
        user.open(f"topics/{name}/config", name)
        user.fill("Search keys and descriptions", "min.insync")
        expect(page.get_by_text("Minimum number of in-sync replicas")).to_be_visible()
        user.button("Change min.insync.replicas")
        user.fill("Value", 2)
        user.confirm("Save") if way == "button" else user.run_shown_command(tmp_path)
        assert config(admin, name, "min.insync.replicas") == "2"

        user.open(f"topics/{name}/partitions", name)
        user.button("Add partitions")
        user.fill("Total partitions", 5)
        user.confirm("Add") if way == "button" else user.run_shown_command(tmp_path)
        assert len(admin.list_topics(name, 30).topics[name].partitions) == 5

        user.button("Delete topic")
        delete = page.get_by_role("dialog").get_by_role("button", name="Delete topic")
        expect(delete).to_be_disabled()
        user.fill("Type the topic name to confirm", name)
        user.confirm("Delete topic") if way == "button" else user.run_shown_command(tmp_path)
        wait_for(lambda: name not in admin.list_topics(timeout=30).topics, f"end of {name}")


def test_records_are_found_and_shown_as_they_are(user, server, new_topic):
    topic = new_topic(partitions=2)
    orders = [json.dumps({"order": {"id": 9 * 10**18 + number}, "kind": "Dodo"}) for number in range(200)]
    produce(server, topic, *orders, partition=0, headers=[("source", b"web")])
    produce(server, topic, SCRIPT.encode(), b"\x00\xff binary", partition=1)
    page = user.open(f"topics/{topic}", topic)
    expect(page.get_by_role("table", name="Records").locator("tbody tr")).to_have_count(50)
    user.button("Load more")
    expect(page.get_by_role("table", name="Records").locator("tbody tr")).to_have_count(100)

    def search(text):
        user.fill("Filter", text)
        page.keyboard.press("Enter")

    search(f".order.id={9 * 10**18 + 7} header.source:web")
    expect(page.get_by_role("table", name="Records").locator("tbody tr")).to_have_count(1)
    user.button("Partition 0, offset 7")
    expect(page.get_by_label("Value", exact=True)).to_contain_text(f'"id": {9 * 10**18 + 7}')

    search("onerror")
    user.button("Partition 1, offset 0")
    expect(page.get_by_label("Value", exact=True)).to_have_text(SCRIPT)
    user.choose("Show as", "Hex")
    user.button("Partition 1, offset 0")
    expect(page.get_by_label("Value", exact=True)).to_contain_text("3c 69 6d 67")
    page.get_by_role("link", name="Link to this record").click()
    expect(page).to_have_url(re.compile(r"/records/1/0$"))
    assert page.evaluate("window.hacked") is None

    page.go_back()
    expect(page.get_by_label("Filter")).to_have_value("onerror")
    search("nothing-is-like-that")
    expect(page.get_by_text("No matching records.")).to_be_visible()

    search("")
    user.fill("Partition", 0)
    user.choose("Position", "From offset")
    user.fill("Offset", 195)
    user.button("Search", exact=True)
    expect(page.get_by_role("table", name="Records").locator("tbody tr")).to_have_count(5)
    assert [row.split()[1] for row in user.rows("Records")] == ["195", "196", "197", "198", "199"]


def test_data_with_schemas_are_read_and_searched(user, server, gateway, new_topic):
    topic = new_topic()
    schema = {"type": "record", "name": "Bird", "fields": [
        {"name": "name", "type": "string"}, {"name": "wings", "type": "int"}]}
    body = {"value_schema": json.dumps(schema), "records": [
        {"value": {"name": name, "wings": 2}} for name in ("robin", "wren", SCRIPT)]}
    request = urllib.request.Request(
        f"{gateway.url}/topics/{topic}", json.dumps(body).encode(),
        {"Content-Type": "application/vnd.kafka.avro.v2+json"})
    written = json.load(urllib.request.urlopen(request, timeout=30))
    page = user.open(f"topics/{topic}?filter=.name%3Dwren", topic)
    expect(page.get_by_role("table", name="Records").locator("tbody tr")).to_have_count(1)
    user.button("Partition 0, offset 1")
    expect(page.get_by_label("Value", exact=True)).to_contain_text('"name": "wren"')
    expect(page.get_by_text(f"schema {written['value_schema_id']}")).to_be_visible()
    user.choose("Show as", "Hex")
    user.button("Partition 0, offset 1")
    expect(page.get_by_label("Value", exact=True)).to_contain_text("08 77 72 65 6e 04")
    # What is produced again is the same data, not their text.
    user.button("Produce again")
    user.confirm("Produce")
    found = [record.value for record in readers.with_confluent(server.bootstrap, topic, 1)]
    assert found[3] == found[1]
    assert page.evaluate("window.hacked") is None


def test_new_records_are_followed_and_produced(user, server, new_topic, tmp_path):
    topic = new_topic()
    page = user.open(f"topics/{topic}", topic)
    expect(page.get_by_text("No records found.")).to_be_visible()
    user.button("Follow live")
    expect(page.get_by_text("Following: new records")).to_be_visible()
    produce(server, topic, b"flew in")
    expect(page.get_by_role("table", name="Records")).to_contain_text("flew in")

    for way in ("button", "command"):
        user.button("Produce a record")
        user.fill("Value", f"it's by {way}")
        user.fill("Key", "dodo")
        user.fill("Headers", "source: console")
        user.confirm("Produce") if way == "button" else user.run_shown_command(tmp_path)
        expect(page.get_by_role("table", name="Records")).to_contain_text(f"by {way}")
    user.button("Stop following")
    first, second = readers.with_confluent(server.bootstrap, topic, 1)[1:]
    assert (first.key, first.value, first.headers) == (b"dodo", b"it's by button", (("source", b"console"),))
    assert (second.key, second.value, second.headers) == (b"dodo", b"it's by command", first.headers)

    user.button("Delete records")
    user.fill("Before offset", 2)
    user.run_shown_command(tmp_path)
    user.open(f"topics/{topic}", topic)
    expect(page.get_by_role("table", name="Records").locator("tbody tr")).to_have_count(1)
    user.button("Delete records")
    user.confirm("Delete records")
    expect(page.get_by_text("No records found.")).to_be_visible()


def committed(server, group, topic):
    consumer = confluent_kafka.Consumer({"bootstrap.servers": server.bootstrap, "group.id": group})
    offset = consumer.committed([confluent_kafka.TopicPartition(topic, 0)], 30)[0].offset
    consumer.close()
    return offset


def test_offsets_are_reset_after_a_preview(user, server, new_topic, tmp_path):
    topic, group = new_topic(), f"watchers/{next(numbers)} & co"
    produce(server, topic, *[b"%d" % number for number in range(20)])
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": server.bootstrap, "group.id": group, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    message = consumer.poll(30)
    assert message.value() == b"0"
    consumer.commit(offsets=[confluent_kafka.TopicPartition(topic, 0, 4)], asynchronous=False)

    def open_group():
        """Among the groups of other tests its row may not be drawn."""
        user.open("groups", "Groups")
        user.fill("Search groups", group)
        expect(user.page.get_by_text("1 found")).to_be_visible()
        user.page.get_by_role("link", name=group).click()

    page = user.page
    open_group()
    expect(page.get_by_text("16 records behind")).to_be_visible()
    expect(page.get_by_text(re.compile("oldest unconsumed record written .* ago"))).to_be_visible()
    page.get_by_role("link", name="Members").click()
    expect(page.get_by_role("table", name="members")).to_contain_text("rdkafka")
    user.button("Reset offsets")
    expect(page.get_by_text("The group has 1 member: stop them first.")).to_be_visible()
    page.keyboard.press("Escape")
    consumer.unsubscribe()
    consumer.close()

    for way, offset in (("button", 3), ("command", 12)):
        open_group()
        user.button("Reset offsets")
        user.choose("Reset to", "Specific offset")
        user.fill("Number", offset)
        expect(page.get_by_role("table", name="Preview").locator("td").last).to_have_text(f"{20 - offset}")
        assert committed(server, group, topic) != offset
        user.confirm("Reset offsets") if way == "button" else user.run_shown_command(tmp_path)
        assert committed(server, group, topic) == offset
    open_group()
    user.button("Delete group")
    user.confirm("Delete group")
    expect(page.get_by_role("heading", level=1)).to_have_text("Groups")


def test_what_comes_late_changes_nothing(user, server, new_topic):
    topic, group, page = new_topic(), f"late-{next(numbers)}", user.page
    produce(server, topic, b"a", b"b")
    consumer = confluent_kafka.Consumer({"bootstrap.servers": server.bootstrap, "group.id": group})
    consumer.commit(offsets=[confluent_kafka.TopicPartition(topic, 0, 1)], asynchronous=False)
    consumer.close()
    page.clock.install(time=0)
    user.open("topics", "Topics")
    page.get_by_role("table", name="topics").wait_for()
    page.clock.pause_at(3600)
    # A search that is due when its page is gone.
    user.fill("Search topics", topic)
    page.get_by_role("link", name="Groups").click()
    expect(page.get_by_role("heading", level=1)).to_have_text("Groups")
    page.clock.run_for(1000)
    assert page.url.endswith("/console/groups")

    # A preview of what is no longer asked for.
    user.open(f"groups/{group}", group)
    held = []
    page.route("**/plan", lambda route: held.append(route), times=1)
    user.button("Reset offsets")
    wait_for(lambda: page.title() and held, "request for a preview")
    user.choose("Reset to", "Latest")
    with page.expect_request_finished(lambda request: request.url.endswith("/plan")):
        held[0].continue_()
    page.evaluate("fetch('/console').then((answer) => answer.text())")
    confirm = page.get_by_role("dialog").get_by_role("button", name="Reset offsets")
    assert confirm.is_disabled()
    page.clock.run_for(1000)
    user.confirm("Reset offsets")
    assert committed(server, group, topic) == 2


def test_brokers_show_disks_and_take_settings(user, admin, tmp_path):
    page = user.open("brokers", "Brokers")
    expect(page.get_by_role("table", name="Brokers")).to_contain_text("free")
    expect(page.get_by_role("table", name="Metadata quorum")).to_contain_text("leader")
    expect(page.get_by_text("No reassignments in progress")).to_be_visible()
    expect(page.get_by_text("No damage is known.")).to_be_visible()
    page.get_by_role("link", name="Cluster-wide configuration").click()
    page.get_by_role("heading", level=1, name="All brokers").wait_for()
    page = user.open("brokers/1", "Broker 1")
    user.fill("Search keys and descriptions", "log.cleaner.backoff")
    for value, way in ((20_000, "button"), (30_000, "command")):
        user.button("Change log.cleaner.backoff.ms")
        user.fill("Value", value)
        user.confirm("Save") if way == "button" else user.run_shown_command(tmp_path)
        user.open("brokers/1?search=log.cleaner.backoff", "Broker 1")
        expect(page.get_by_role("table", name="Configuration")).to_contain_text(str(value))


def test_a_thousand_brokers_are_paged_and_searched(user):
    rows = [
        {"id": number, "host": "host", "port": 9092, "rack": f"rack-{number % 10}",
         "isFenced": number % 10 == 0, "leaders": 1, "replicas": 3, "bytes": 0, "disks": []}
        for number in range(1000)
    ]
    user.page.route("**/console/api/brokers*", lambda route: route.fulfill(json={"rows": rows}))
    page = user.open("brokers", "Brokers")
    ids = page.get_by_role("table", name="Brokers").get_by_role("link")
    expect(ids).to_have_text([str(number) for number in range(25)])
    user.fill("Search brokers", "offline")
    user.button("Next")
    expect(page.get_by_text("26–50 of 100", exact=True)).to_be_visible()
    expect(ids).to_have_text([str(number) for number in range(250, 500, 10)])


def test_a_broker_is_drained_after_a_preview(browser, new_cluster, tmp_path):
    cluster = new_cluster()
    cluster.start()
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    # More of them on a broker than move at a time.
    admin.create_topics([NewTopic("spread", 180, 1)])["spread"].result(30)

    def holders():
        partitions = admin.list_topics("spread", 30).topics["spread"].partitions.values()
        return collections.Counter(broker for partition in partitions for broker in partition.replicas)

    wait_for(lambda: holders() == {1: 60, 2: 60, 3: 60}, "the topic")
    gateway = Gateway(tmp_path, cluster.bootstrap)
    user = User(browser, gateway)
    page = user.open("brokers", "Brokers")
    user.button("Rebalance")
    preview = page.get_by_role("status", name="Planned changes")
    expect(preview).to_contain_text("Nothing to do")
    user.fill("Brokers to drain", 3)
    expect(preview).to_contain_text("60 partitions would change")
    assert "60 → 0" in user.rows("Preview")[2]
    user.check_access()
    user.shoot("rebalance")
    user.confirm("Start")
    expect(page.get_by_text("Rebalance: 60 of 60 partitions done.")).to_be_visible(timeout=60_000)
    wait_for(lambda: holders() == {1: 90, 2: 90}, "an empty broker")
    user.button("Rebalance")
    # The plan without goals has moves, too; one that is asked for while the command runs is refused.
    with page.expect_response(lambda answer: '"fill":[3]' in (answer.request.post_data or "")):
        user.fill("Brokers to fill", 3)
    expect(preview).to_contain_text("partitions would change")
    user.run_shown_command(tmp_path)
    wait_for(lambda: holders()[3] > 50, "a filled broker")
    user.leave()
    gateway.stop()


def test_rules_and_users_are_added_and_deleted(browser, new_server, tmp_path):
    node = new_server(**{
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS"})
    node.start()
    gateway = Gateway(tmp_path, node.bootstrap)
    user = User(browser, gateway)
    page = user.open("access", "Access")
    for name, way in (("alice", "button"), ("bob", "command")):
        user.button("Add an ACL")
        user.fill("Principal", f"User:{name}")
        user.fill("Name", "orders.")
        user.choose("Pattern type", "Prefixed")
        user.confirm("Add") if way == "button" else user.run_shown_command(tmp_path)
        user.open("access", "Access")
        expect(page.get_by_role("table", name="ACLs")).to_contain_text(f"User:{name}")
    assert all("topic orders.…" in row for row in user.rows("ACLs"))
    for name, way in (("alice", "button"), ("bob", "command")):
        user.button(f"Delete the ACL of User:{name}")
        user.confirm("Delete") if way == "button" else user.run_shown_command(tmp_path)
        user.open("access", "Access")
        expect(page.get_by_text(f"User:{name}")).to_have_count(0)

    page.get_by_role("link", name="Users").click()
    user.button("Add a user")
    user.fill("Name", "carol")
    user.fill("Password", "secret")
    user.confirm("Save")
    expect(page.get_by_role("table", name="users")).to_contain_text("SCRAM-SHA-512")
    user.button("Delete SCRAM-SHA-512 of carol")
    user.run_shown_command(tmp_path)
    user.open("access/users", "Access")
    expect(page.get_by_text("No SCRAM credentials")).to_be_visible()
    user.leave()
    gateway.stop()


def test_connectors_are_added_paused_and_deleted(browser, server, new_topic, tmp_path):
    topic = new_topic()
    worker = ConnectWorker(tmp_path / "worker", server.bootstrap).start()
    (worker.folder / "in.txt").write_text("flew in\n")
    gateway = Gateway(tmp_path, server.bootstrap, "--connect", f"http://127.0.0.1:{worker.port}")
    user = User(browser, gateway)
    page = user.open("topics", "Topics")
    page.get_by_role("link", name="Connectors").click()
    expect(page.get_by_text("No connectors yet.")).to_be_visible()
    user.button("Add a connector")
    user.button("Edit as text")
    user.fill("Configuration", f"name=birds\nconnector.class=FileStreamSource\nfile=in.txt\ntopic={topic}")
    user.confirm("Add")
    page.get_by_role("heading", level=1, name="birds").wait_for()
    wait_for(lambda: len(readers.with_confluent(server.bootstrap, topic, 1)) == 1, "line")
    user.open("connectors/birds", "birds")
    expect(page.get_by_role("table", name="Tasks")).to_contain_text("RUNNING")
    user.check_access()
    user.shoot("light-connector")
    user.button("Pause")
    user.run_shown_command(tmp_path)
    wait_for(lambda: worker.get("/connectors/birds/status")["connector"]["state"] == "PAUSED", "pause")
    user.open("connectors/birds", "birds")
    user.button("Resume")
    user.confirm("Resume")
    user.button("Delete connector")
    user.confirm("Delete connector")
    expect(page.get_by_text("No connectors yet.")).to_be_visible()
    user.leave()
    gateway.stop()
    worker.kill()


def test_no_answer_of_a_quick_worker_is_lost(server, tmp_path):
    """It may answer and hang up before the gateway is done with sending."""
    worker = ConnectWorker(tmp_path / "worker", server.bootstrap).start()
    gateway = Gateway(tmp_path, server.bootstrap, "--connect", f"http://127.0.0.1:{worker.port}")

    def connectors(_=None):
        with urllib.request.urlopen(f"{gateway.url}/console/api/connectors", timeout=30) as answer:
            return json.load(answer)["total"]

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        assert set(pool.map(connectors, range(1000))) == {0}
    worker.kill()
    with pytest.raises(urllib.error.HTTPError) as refusal:
        connectors()
    assert refusal.value.code == 503 and f"127.0.0.1:{worker.port} is not responding" in refusal.value.read().decode()
    gateway.stop()


def test_the_keyboard_is_enough(user, new_topic):
    topic = new_topic()
    # The list may be that of an earlier look at the cluster; a topic's page waits for one that has it.
    user.open(f"topics/{topic}", topic)
    page = user.open("topics", "Topics")
    page.get_by_role("table", name="topics").wait_for()
    page.evaluate("document.activeElement.blur()")
    page.keyboard.press("Tab")
    expect(page.get_by_role("link", name="Skip to content")).to_be_focused()
    page.keyboard.press("Enter")
    page.keyboard.press("/")
    search = page.get_by_label("Search topics")
    expect(search).to_be_focused()
    page.keyboard.type(topic)
    expect(page.get_by_text("1 found")).to_be_visible()
    link = page.get_by_role("link", name=topic)
    for _ in range(10):
        page.keyboard.press("Tab")
        if link.evaluate("link => link === document.activeElement"):
            break
    page.keyboard.press("Enter")
    expect(page.get_by_role("heading", level=1)).to_have_text(topic)

    opener = page.get_by_role("button", name="Produce a record").first
    opener.focus()
    page.keyboard.press("Enter")
    expect(page.get_by_role("dialog").get_by_label("Value", exact=True)).to_be_focused()
    page.keyboard.press("Escape")
    expect(page.get_by_role("dialog")).to_have_count(0)
    expect(opener).to_be_focused()
    page.go_back()
    expect(page.get_by_label("Search topics")).to_have_value(topic)


def test_long_lists_are_drawn_as_far_as_they_are_seen(user, admin, new_topic):
    topic = new_topic(partitions=1000)
    page = user.open(f"topics/{topic}/partitions", topic)
    table = page.get_by_role("table", name="partitions")
    expect(table).to_contain_text("Reassign")
    assert table.locator("tbody tr").count() < 80
    page.keyboard.press("End")
    expect(table.get_by_role("link", name="999", exact=True)).to_be_visible()
    assert table.locator("tbody tr").count() < 80
    table.locator("thead button").first.click()
    page.keyboard.press("Home")
    expect(table.locator("tbody th").first).to_have_text("999")


PAGES = {
    "topics": "Topics", "topics/{topic}": None, "topics/{topic}/partitions": None,
    "topics/{topic}/config": None, "topics/{topic}/records/0/0": None, "groups": "Groups",
    "groups/{group}": None, "groups/{group}/members": None, "brokers": "Brokers",
    "brokers/1": "Broker 1", "access": "Access", "access/users": "Access",
    "nothing": "Page not found",
}


@pytest.fixture(scope="module")
def shown(server):
    """A topic and a group that all pages can show."""
    topic, group = "orders-of-the-warehouse-north.v2", "billing"
    admin = AdminClient({"bootstrap.servers": server.bootstrap})
    admin.create_topics([confluent_kafka.admin.NewTopic(topic, 3, 1)])[topic].result(30)
    produce(server, topic, *[json.dumps({"order": number, "customer": "Zoë"}) for number in range(30)], partition=0)
    consumer = confluent_kafka.Consumer({"bootstrap.servers": server.bootstrap, "group.id": group})
    consumer.commit(offsets=[confluent_kafka.TopicPartition(topic, 0, 11)], asynchronous=False)
    consumer.close()
    return {"topic": topic, "group": group}


@pytest.mark.parametrize("look", [
    pytest.param("light", marks=pytest.mark.slow), pytest.param("dark", marks=pytest.mark.slow), "phone"])
def test_each_page_can_be_read_by_everybody(browser, gateway, shown, look):
    user = User(
        browser, gateway, color_scheme="dark" if look == "dark" else "light",
        viewport=PHONE if look == "phone" else DESK, reduced_motion="reduce")
    for path, heading in PAGES.items():
        page = user.open(path.format(**shown), heading)
        expect(page.locator("[aria-busy=true]")).to_have_count(0)
        user.check_access()
        user.shoot(f"{look}-{path.replace('/', '-').format(**shown)}")
        width = page.evaluate("document.documentElement.scrollWidth")
        assert width <= page.viewport_size["width"], f"{path} is {width} wide"
    for path, opener in (("topics", "Create a topic"), ("topics/{topic}", "Produce a record"), ("groups/{group}", "Reset offsets")):
        user.open(path.format(**shown))
        user.button(opener)
        expect(page.get_by_role("dialog")).to_be_visible()
        expect(page.locator("[aria-busy=true]")).to_have_count(0)
        user.check_access()
        user.shoot(f"{look}-{opener.lower().replace(' ', '-')}")
    user.leave()


def test_the_switch_changes_the_colours_and_is_kept(user):
    page = user.open("topics", "Topics")
    ground = "getComputedStyle(document.body).backgroundColor"
    light = page.evaluate(ground)
    user.button("Theme: system")
    user.button("Theme: light")
    assert page.evaluate(ground) != light
    page.reload()
    expect(page.get_by_role("button", name="Theme: dark")).to_be_visible()
    assert page.evaluate(ground) != light


def test_what_goes_wrong_is_said_with_a_remedy(browser, gateway, new_topic):
    topic = new_topic()
    user = User(browser, gateway)
    page = user.open("topics", "Topics")
    user.button("Create a topic")
    user.fill("Name", topic)
    page.get_by_role("dialog").get_by_role("button", name="Create").click()
    expect(page.get_by_role("alert")).to_contain_text("already exists")
    page.keyboard.press("Escape")
    page = user.open("topics/no-such-topic")
    expect(page.get_by_role("alert")).to_contain_text("Topic 'no-such-topic' does not exist, or you are not authorized to describe it.")
    # The browser notes each refusal, and nothing else.
    assert all("Failed to load resource" in error for error in user.errors)
    user.errors.clear()
    user.leave()
