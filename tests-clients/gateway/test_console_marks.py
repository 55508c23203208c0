"""The headline, the findings and the topics' pages show damage, links and tables."""

import pytest
from playwright.sync_api import expect

import tiered
from console_browser import User
from console_fixtures import ConsoleNode, check_looks, shared_browser  # noqa: F401
from file_damage import flip_record, segments
from linking import ALONE, Link, create_topic, write
from martlet_server import wait_for
from share_queues import martlet


@pytest.fixture
def new_console(browser, tmp_path):
    users = []

    def start(settings=None):
        node = ConsoleNode(tmp_path / "console", ALONE | (settings or {}))
        users.append(User(browser, node, reduced_motion="reduce"))
        node.start()
        return node, users[-1]

    yield start
    for user in users:
        try:
            user.leave()
        finally:
            user.gateway.close()


def topic_row(user, name):
    return user.open("topics", "Topics").get_by_role("row").filter(has_text=name)


def test_damage_is_shown_with_its_topic_even_without_metrics(new_console):
    node, user = new_console()
    node.create("ledger", config={"internal.segment.bytes": 16384})
    node.create("unsafe", config={"unclean.leader.election.enable": "true"})
    tiered.write(node, "ledger", range(60))
    flip_record(segments(node, "ledger")[1])
    martlet(node, "scrub", "start", "--topic", "ledger")
    wait_for(lambda: [row["state"] for row in node.call("GET", "/console/api/repairs")["rows"]] == ["blocked"],
             "blocked repair", 60, 0.2)
    page = user.open("", "Overview")
    expect(page.locator(".verdict").first).to_contain_text("Critical")
    expect(page.locator(".findings li").first).to_contain_text("ledger-0")
    expect(page.locator(".findings")).to_contain_text("Damage in 1 replica: ledger-0")
    check_looks(user, "damage-overview")
    expect(topic_row(user, "ledger").locator(".badge.bad")).to_have_text("damaged")
    expect(topic_row(user, "unsafe").locator(".badge")).to_have_count(0)
    expect(user.open("topics/ledger", "ledger").locator(".notes")).to_contain_text("1 partition is damaged")


@pytest.mark.slow
def test_a_linked_topic_follows_its_link(new_console, new_server):
    node, user = new_console()
    source = new_server(**ALONE)
    source.start()
    create_topic(source, "orders")
    create_topic(source, "empty")
    assert not write(source, "orders", range(5))
    link = Link(node)
    link.create(source.bootstrap)
    link.reach("orders", [5])
    expect(topic_row(user, "orders").locator(".badge")).to_have_text("linked")
    page = user.open("topics/empty", "empty")
    expect(page.get_by_text("No records found.")).to_be_visible()
    expect(page.get_by_role("button", name="Produce")).to_have_count(0)
    user.open("topics/orders/records/0/0", "orders")
    expect(page.locator(".notes")).to_contain_text("The link east copies this topic")
    expect(page.locator("[aria-busy=true]")).to_have_count(0)
    expect(page.get_by_role("button", name="Produce")).to_have_count(0)

    source.kill()
    link.finding("unavailable")
    panel = user.open("links", "Links").get_by_role("region", name="east")
    expect(panel.get_by_role("row").filter(has_text="orders")).to_contain_text("failing")
    expect(panel.locator(".good")).to_have_count(0)
    check_looks(user, "failing-link")
    expect(topic_row(user, "orders").locator(".badge.bad")).to_have_text("linked: failing")
    expect(user.open("", "Overview").locator(".verdict.warn, .verdict.bad")).to_contain_text("link")
    expect(page.locator(".findings")).to_contain_text("The copy of empty and orders may be out of date")
    user.open("topics/orders", "orders")
    check_looks(user, "linked-topic")

    link.run("failover")
    expect(page.get_by_role("button", name="Produce a record")).to_be_enabled()
    expect(page.locator(".facts .badge")).to_have_count(0)


@pytest.mark.slow
def test_a_topic_shows_its_table(new_console, tmp_path):
    node, user = new_console({"martlet.table.warehouse": tmp_path / "warehouse"})
    table = {"martlet.table.mode": "append", "martlet.table.errors": "stop", "martlet.table.commit.interval.ms": 300}
    node.produce(node.create("orders", config=table), {"value": '{"n": 1}'})
    expect(topic_row(user, "orders").locator(".badge")).to_have_text("table")
    node.produce("orders", {"value": "no JSON"})
    expect(topic_row(user, "orders").locator(".badge.bad")).to_have_text("table: stopped")
    check_looks(user, "marked-topics")
    page = user.open("topics/orders", "orders")
    expect(page.locator(".notes")).to_contain_text("written to the table kafka.orders")
    expect(user.open("", "Overview").locator(".verdict.warn, .verdict.bad")).to_contain_text("table")
    expect(page.locator(".findings")).to_contain_text("topic orders")
