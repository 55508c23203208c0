"""The console, `doctor` and `share-groups` explain and unblock a stuck queue, and the guide's quick start works."""

import json
import re
import subprocess

import pytest
from confluent_kafka import AcknowledgeType, ShareConsumer, TopicPartition
from confluent_kafka.admin import AdminClient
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


def work(node, name, count, verdict=lambda record: AcknowledgeType.ACCEPT):
    """Runs a worker of the group and topic `name` until it has acknowledged `count` records, and returns them."""
    worker = ShareConsumer({
        "bootstrap.servers": node.bootstrap, "group.id": name, "share.acknowledgement.mode": "explicit",
        "fetch.wait.max.ms": 50})
    worker.subscribe([name])
    records = []

    def poll():
        for record in worker.poll(0.1):
            records.append(record)
            worker.acknowledge(record, verdict(record))
        assert not any(worker.commit_sync(120).values())
        return len(records) >= count

    try:
        wait_for(poll, f"{count} records", 120)
    finally:
        worker.close()
    wait_for(lambda: "Empty" in operate(node, name, "--describe", "--state").stdout, "an empty group", 120)
    return records


def operate(node, name, *arguments, check=True):
    return martlet(node, "share-groups", "--group", name, *arguments, check=check)


def failed_queue(node, name, verdicts, config=None):
    """Creates a queue whose records have each been delivered once, and acknowledged as their values state."""
    create_topic(node, name)
    create_topic(node, f"dlq.{name}", config={"errors.deadletterqueue.group.enable": "true"})
    configure_group(node, name, {
        "martlet.share.retry.backoff.ms": HOUR, "martlet.share.retry.backoff.max.ms": HOUR,
        "share.record.lock.duration.ms": HOUR, "errors.deadletterqueue.topic.name": f"dlq.{name}"} | (config or {}))
    node.produce(name, *[
        {"key": f"k{offset}", "value": value, "headers": {"trace": f"t{offset}"}}
        for offset, value in enumerate(verdicts)])
    work(node, name, len(verdicts), lambda record: AcknowledgeType[record.value().decode()])
    wait_for(lambda: lags(node, name) == [str(verdicts.count("RELEASE"))], "the dead letters", 120)


def contents(records):
    return [(one.offset(), one.key(), one.value(), one.headers()) for one in records]


FAILURES = ["RELEASE", "RELEASE", "REJECT", "ACCEPT"]
RETRIED_AND_REDRIVEN = [(1, b"k1", b"RELEASE", [("trace", b"t1")]), (4, b"k2", b"REJECT", [("trace", b"t2")])]


def test_commands_skip_retry_and_redrive(node):
    failed_queue(node, "mail", FAILURES)
    reset = operate(node, "mail", *"--reset-offsets --topic mail --to-offset 1 --dry-run".split())
    assert "up to 2 finished records of mail-0 again" in reset.stderr
    assert operate(node, "mail", "--skip-record", "mail:0:0").stdout == "Offset 0 of mail-0 was skipped.\n"
    again = operate(node, "mail", "--skip-record", "mail:0:0", check=False)
    assert again.returncode == 1 and "already finished" in again.stderr
    operate(node, "mail", "--retry-record", "mail:0:1")
    assert [operate(node, "mail", "--redrive", mode).stdout for mode in ("--dry-run", "--execute", "--execute")] == [
        "Would redrive 1 dead letter.\n", "Redrove 1 dead letter.\n", "Redrove 0 dead letters.\n"]
    assert contents(work(node, "mail", 2)) == RETRIED_AND_REDRIVEN
    assert lags(node, "mail") == ["0"]


def test_redrive_stops_at_a_dead_letter_until_its_record_is_found_or_omitted(node):
    failed_queue(node, "post", ["ACCEPT"])
    create_topic(node, "post-b")
    node.produce("post-b", {"key": "b", "value": "ACCEPT"})
    for topic, offset in [("post", 0), ("post-b", 0), ("post", 9), ("post-b", 1)]:
        origin = {"group": "post", "topic": topic, "partition": "0", "offset": str(offset)}
        node.produce("dlq.post", {"value": None, "headers": {f"__dlq.errors.{k}": v for k, v in origin.items()}})

    def redrive(*options):
        done = operate(node, "post", "--redrive", "--execute", *options, check=False)
        return done.returncode, done.stdout.split()[1], re.findall(r"at offset (\d+) of dlq.post-0", done.stderr)

    assert [redrive(), redrive()] == [(1, "1", ["1"]), (1, "0", ["1"])]
    operate(node, "post", *"--reset-offsets --topic post-b --to-earliest --execute".split())
    assert [redrive(), redrive("--omit-missing"), redrive()] == [(1, "1", ["2"]), (1, "1", []), (0, "0", [])]


@pytest.mark.slow
@pytest.mark.parametrize("copies", [0, 1])
def test_redrive_of_many_letters_reports_those_without_an_original(node, copies):
    name = f"bulk{copies}"
    failed_queue(node, name, ["REJECT"] * 2500, {"errors.deadletterqueue.copy.record.enable": bool(copies)})
    # A duplicate, a dead letter of another group, and one that names a topic that the group does not read.
    origin = {"group": name, "topic": name, "partition": "0", "offset": "2499"}
    node.produce(f"dlq.{name}", *[
        {"value": "REJECT", "headers": {f"__dlq.errors.{key}": value for key, value in (origin | change).items()}}
        for change in ({}, {"group": "other", "offset": "7"}, {"topic": f"dlq.{name}"})])
    admin = AdminClient({"bootstrap.servers": node.bootstrap})
    for deletion in admin.delete_records([TopicPartition(name, 0, 1)]).values():
        deletion.result(60)
    done = operate(node, name, "--redrive", "--execute", "--json", "--omit-missing", check=False)
    assert done.returncode == 1 and "Nothing is produced" in done.stderr
    assert json.loads(done.stdout) == {
        "redriven": 2499 + copies, "withoutHeaders": copies, "omitted": 2 - copies, "blockedPartitions": 0}
    keys = [record.key().decode() for record in work(node, name, 2499 + copies)]
    assert keys == [f"k{offset}" for offset in range(1 - copies, 2500)]


@pytest.mark.slow
def test_console_skips_retries_and_redrives(node, user):
    failed_queue(node, "parcels", FAILURES)
    page = user.open("groups/parcels", "parcels")
    expect(page.get_by_role("button", name="Redrive dead letters")).to_be_enabled()
    check_looks(user, "queue-commands")
    user.button("Skip a record")
    expect(page.get_by_label("Command", exact=True)).to_contain_text("--skip-record parcels:0:0")
    user.confirm("Skip record")
    user.button("Retry a record")
    user.fill("Offset", 1)
    user.confirm("Retry now")
    user.button("Redrive dead letters")
    user.confirm("Redrive")
    expect(page.get_by_text("Redrove 1 dead letter.")).to_be_visible()
    assert contents(work(node, "parcels", 2)) == RETRIED_AND_REDRIVEN
    user.open("topics/dlq.parcels/records/0/0").get_by_role("link", name="Original record").click()
    expect(page.get_by_text("Partition 0, offset 2,")).to_be_visible()


def test_the_quick_start(shell):  # noqa: F811
    page = "guides/queues.md"
    output = shell(f"""
        martlet server > server.log 2>&1 &
        until grep -q "is ready" server.log; do sleep 0.1; done
        {commands(page)}""", seconds=240)
    assert [line for line in output.splitlines() if line.startswith("Delivery:")] == commands(page, "text").split()
    assert "__dlq.errors.offset:1" in output and "START-OFFSET" in output
