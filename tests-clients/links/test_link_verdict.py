"""The verdict of a promotion or a failover accounts for everything that the link selects (ADR 82)."""

import json

import pytest

from linking import ALONE, Link, create_topic, read, write
from martlet_server import wait_for
from share_queues import martlet

VALUES = [str(number) for number in range(10)]
DEFAULTS = ["--entity-type", "brokers", "--entity-default"]


@pytest.fixture
def source(new_server):
    node = new_server("source", **ALONE)
    node.start()
    for topic in ("orders", "payments"):
        create_topic(node, topic)
        assert not write(node, topic, VALUES)
    return node


@pytest.fixture
def destination(new_server):
    node = new_server("destination", **ALONE)
    node.start()
    return node


@pytest.fixture
def link(source, destination):
    link = Link(destination)
    link.create(source.bootstrap)
    link.reach("orders", [10])
    link.reach("payments", [10])
    return link


@pytest.fixture
def conflicting(source, destination):
    """A link that cannot copy `payments`, because an application has created it here."""
    create_topic(destination, "payments")
    link = Link(destination)
    link.create(source.bootstrap)
    link.reach("orders", [10])
    return link


def doctor(cluster):
    return martlet(cluster, "doctor", "--seconds", 1, check=False).stdout


def restart(node):
    node.kill()
    node.start()


def items(link, name):
    return [one["item"] for one in link.status()["verdict"][name]]


def test_an_omitted_topic_fails_the_promotion_until_it_is_accepted(conflicting, destination):
    link = conflicting
    for options in ([], ["--dry-run"], ["--accept", "topic:other"], ["--topics", "orders,payments"]):
        assert "--accept topic:payments" in link.run("promote", *options, code=1)
    assert "not a valid item" in link.run("promote", "--accept", "payments", code=None)
    assert link.status()["state"] == "copying" and link.status()["verdict"]["outcome"] is None
    assert "Verdict: incomplete" in link.run("promote", "--accept", "topic:payments")
    assert read(destination, "orders") == VALUES and read(destination, "payments") == []
    restart(destination)
    assert "link-incomplete" in doctor(destination) and "topic:payments" in doctor(destination)
    for verb in ("promote", "describe", "delete"):
        output = link.run(verb)
        # The advice to delete the local topic would now destroy its new records.
        assert "topic:payments: A local topic has this name." in output and "delete it if" not in output


def test_a_resolved_conflict_gives_a_clean_verdict(conflicting, destination):
    link = conflicting
    link.run("promote", code=1)
    martlet(destination, "topics", "--delete", "--topic", "payments")
    assert "Verdict: clean" in link.run("promote")
    assert read(destination, "payments") == VALUES and "link-" not in doctor(destination)


@pytest.mark.slow
def test_the_brokers_hold_back_a_promotion_that_the_tool_did_not_check(conflicting, destination, tmp_path):
    link = conflicting
    (tmp_path / "command").write_text('martlet.link.east.command={"action":"promote"}\n')
    martlet(destination, "configs", "--alter", *DEFAULTS, "--add-config-file", tmp_path / "command")
    wait_for(lambda: link.status()["unaccepted"], "an unaccepted item", 90, 0.3)
    assert "stays pending" in link.run("promote", code=1) and not link.topic("orders")["isWritable"]
    link.run("promote", "--accept", "topic:payments")
    assert items(link, "leftBehind") == ["topic:payments"]


@pytest.mark.slow
def test_a_link_without_copies_does_not_end_over_an_omitted_topic(conflicting):
    link = conflicting
    assert "Verdict: clean" in link.run("promote", "--topics", "orders")
    assert "topic:payments" in link.run("promote", code=1)
    link.run("promote", "--accept", "topic:payments")
    assert link.status()["state"] == "promoted" and items(link, "leftBehind") == ["topic:payments"]


def test_a_failover_names_an_omitted_topic_without_the_source(conflicting, source, destination):
    link = conflicting
    source.kill()
    restart(destination)
    assert "topic:payments" in link.run("failover", "--dry-run")
    assert "topic:payments: A local topic has this name." in link.run("failover")
    assert items(link, "leftBehind") == ["topic:payments"] and read(destination, "orders") == VALUES
    assert "was not checked" in link.run("delete")


def test_late_records_are_reported_for_as_long_as_the_link_exists(link, source, destination):
    link.run("alter", "--config", "sync.interval.ms=3600000")
    link.run("promote")
    assert not write(source, "orders", ["late", "later"])
    assert "offsets 10-11 of orders-0" in link.run("delete", code=1)
    link.run("alter", "--config", "sync.interval.ms=200")
    wait_for(lambda: "offsets 10-11 of orders-0" in stored(destination), "the stored verdict", 90, 0.3)
    source.kill()
    restart(destination)
    for verb in ("describe", "promote", "delete"):
        assert "offsets 10-11 of orders-0" in link.run(verb, code=1)
    assert "source-written" in doctor(destination) and items(link, "lateWrites") == ["topic:orders"]
    assert "offsets 10-11 of orders-0" in link.run("delete", "--force")


def stored(cluster):
    return martlet(cluster, "configs", "--describe", *DEFAULTS).stdout


@pytest.mark.slow
def test_late_records_in_new_partitions_and_in_a_recreated_topic(link, source):
    link.run("promote")
    martlet(source, "topics", "--alter", "--topic", "orders", "--partitions", 2)
    assert not write(source, "orders", ["a"], 1)
    martlet(source, "topics", "--delete", "--topic", "payments")
    create_topic(source, "payments")
    assert not write(source, "payments", ["a", "b"])
    link.finding("source-written", "offsets 0-0 of orders-1")
    link.finding("source-written", "new topic of this name, whose records are not copied: offsets 0-1 of payments-0")


@pytest.mark.slow
def test_late_records_beyond_the_partitions_that_a_report_lists(source, destination):
    create_topic(source, "wide", 260)
    link = Link(destination)
    link.create(source.bootstrap, "--topics", "wide")
    link.run("promote")
    assert not write(source, "wide", ["a", "b", "c"], 259)
    link.finding("source-written", "3 offsets of partitions that the report omits")


@pytest.mark.slow
def test_the_loss_of_a_failover_is_exact_once_the_source_returns(link, source):
    link.run("pause")
    restart(link.destination)
    assert not write(source, "orders", ["a", "b", "c"])
    link.run("failover")
    link.run("resume")
    link.finding("source-written", "offsets 10-12 of orders-0")
    assert items(link, "lateWrites") == ["topic:orders"]
    Link(source, "west").create(link.destination.bootstrap, verb="reverse")
    wait_for(lambda: not items(link, "lateWrites"), "the end of the finding", 90, 0.3)
    link.run("delete")


@pytest.mark.slow
def test_a_link_without_its_source_is_failing(link, source):
    source.kill()
    wait_for(lambda: link.status()["lagMs"] >= 5000, "an old copy", 90, 0.3)
    assert "unknown" in link.run("describe", code=1)
    assert "martlet link failover" in link.run("promote", "--timeout-ms", 3000, code=1)


@pytest.mark.slow
def test_a_comma_in_a_quantifier_is_no_alternative(source, destination):
    link = Link(destination)
    link.create(source.bootstrap, "--topics", "[a-z]{3,6},none")
    done = json.loads(link.run("promote", "--topics", "[a-z]{3,6}", "--json"))
    assert [topic["name"] for topic in done["topics"]] == ["orders"]
