"""The console, `doctor` and `share-groups` show why a queue is stuck, and the guide's quick start works."""

import json
import subprocess

import pytest
from playwright.sync_api import expect

from console_fixtures import ConsoleNode, check_looks, new_user, shared_browser  # noqa: F401
from martlet_server import wait_for
from share_queues import SMALL_NODE, configure_group, create_topic, lags, martlet, produce, worker_command
from test_manual import commands, shell  # noqa: F401

HOUR = 3_600_000


@pytest.fixture(scope="module", name="node")
def queue_node(tmp_path_factory):
    longest_lock = {"group.share.max.record.lock.duration.ms": HOUR}
    node = ConsoleNode(tmp_path_factory.mktemp("queues"), SMALL_NODE | longest_lock)
    try:
        node.start(120)
        yield node
    finally:
        node.close()


@pytest.fixture(scope="module", name="stuck")
def stuck_queue(node):
    """A group with one dead letter, one record in flight, and one that waits for its retry ahead of two others."""
    create_topic(node, "invoices")
    create_topic(node, "dlq.invoices", config={"errors.deadletterqueue.group.enable": "true"})
    configure_group(node, "billing", {
        "martlet.share.order": "key", "martlet.share.retry.backoff.ms": HOUR, "share.record.lock.duration.ms": HOUR,
        "martlet.share.retry.backoff.max.ms": HOUR, "errors.deadletterqueue.topic.name": "dlq.invoices"})
    produce(node, "invoices", [
        ("a", "reject 0"), ("b", "fail 1"), ("b", "ok 2"), ("b", "ok 3"), ("c", f"slow {HOUR}"), ("d", "ok 5")])

    def is_settled():
        done = martlet(node, "share-groups", "--describe", "--group", "billing", "--json", check=False)
        rows = [row for group in json.loads(done.stdout or "[]") for row in group["offsets"]]
        return [(row["lag"], row["inFlight"], row["waiting"], row["blockingOffset"]) for row in rows] == [(4, 1, 3, 1)]

    with subprocess.Popen(worker_command(node, "billing", "invoices", 2), stdout=subprocess.DEVNULL) as worker:
        try:
            wait_for(is_settled, "stuck queue", 120, interval=0.1)
            yield
        finally:
            worker.kill()


def findings(node, group):
    report = json.loads(martlet(node, "doctor", "--json", "--seconds", 1, check=False).stdout)
    return {one["check"]: one for one in report["findings"] if one["subject"] == f"share group {group}"}


def test_tools_name_the_blocking_record(node, stuck):
    text = martlet(node, "share-groups", "--describe", "--group", "billing").stdout
    assert "\nBlocked in invoices-0: the oldest unfinished record, offset 1, waits for its retry (1 delivery" in text
    found = findings(node, "billing")
    assert list(found) == ["blocked-key"]
    assert "--topic invoices --partition 0 --offset 1 " in found["blocked-key"]["command"]


def test_doctor_repairs_the_dead_letter_topic_and_the_retention(node):
    create_topic(node, "reminders", config={"retention.ms": HOUR})
    configure_group(node, "late", {"martlet.share.delay.ms": HOUR, "errors.deadletterqueue.topic.name": "dlq.late"})
    martlet(node, *"share-groups --reset-offsets --group late --topic reminders --to-earliest --execute".split())
    found = findings(node, "late")
    assert sorted(found) == ["dead-letter-topic", "delay-near-retention"]
    for finding in found.values():
        martlet(node, *finding["command"].split()[1:-2])
    wait_for(lambda: not findings(node, "late"), "repair", 60)
    assert lags(node, "late") == ["0"]


def test_console_shows_the_queue(node, stuck, user):
    page = user.open("groups/billing", "billing")
    for title, count in [("Lag", 4), ("Ready", 0), ("In flight", 1), ("Waiting", 3), ("Dead letters", 1)]:
        tile = page.locator(".tile").filter(has=page.get_by_text(title, exact=True))
        expect(tile.locator("strong")).to_have_text(str(count))
    expect(page.get_by_text("offset 1, waits for its retry")).to_be_visible()
    expect(page.get_by_role("table", name="partitions").get_by_role("link", name="invoices 0")).to_be_visible()
    check_looks(user, "queue")
    user.button("Delete group")
    expect(page.get_by_label("Command", exact=True)).to_contain_text("martlet share-groups")
    page.keyboard.press("Escape")
    page.get_by_role("link", name="Dead letters").click()
    page.get_by_role("heading", level=1, name="dlq.invoices").wait_for()


def test_the_quick_start(shell):  # noqa: F811
    page = "guides/queues.md"
    output = shell(f"""
        martlet server > server.log 2>&1 &
        until grep -q "is ready" server.log; do sleep 0.1; done
        {commands(page)}""", seconds=240)
    assert [line for line in output.splitlines() if line.startswith("Delivery:")] == commands(page, "text").split()
    assert "__dlq.errors.offset:1" in output and "START-OFFSET" in output
