"""A promotion notices the state that a cluster has kept or lost while it did not follow its source."""

import json
import shutil

import pytest

from linked_groups import committed, reach
from linking import Link, create_topic, read, write
from martlet_server import wait_for
from share_queues import martlet
from test_link_groups import promote_after_correction
from test_link_verify import (
    COMPACTED, NODE, commit, configure, delete_records, put, read_values, transactional, verify)
from zookeeper_kafka import ZooKeeperKafka, needs_kafka_2_8

pytestmark = pytest.mark.slow

OWN = {"retention": "own"}
VALUES = [str(number) for number in range(10)]


@pytest.fixture
def east(new_server):
    node = new_server("east", **NODE)
    node.start()
    return node


@pytest.fixture
def west(new_server):
    node = new_server("west", **NODE)
    node.start()
    return node


def follow(source, destination, topic, end, settings=None):
    link = Link(destination)
    link.create(source.bootstrap, settings=settings)
    link.reach(topic, [end])
    return link


def reverse(east, west):
    back = Link(east, "west")
    back.create(west.bootstrap, verb="reverse", settings=OWN)
    return back


def open_items(link):
    return sorted(one["item"] for one in link.status()["verdict"]["notCopied"])


def test_records_that_only_the_second_region_has_kept_are_an_item(east, west):
    create_topic(east, "orders")
    assert not write(east, "orders", VALUES)
    link = follow(east, west, "orders", 10, OWN)
    delete_records(east, "orders", 8)
    link.run("failover")
    back = reverse(east, west)
    assert "offsets 0 to 7 of orders-0" in back.run("promote", code=1)
    wait_for(lambda: open_items(back) == ["topic:orders"], "item", 120, 0.2)
    back.run("recopy", "--force", "--topics", "orders")
    assert "Verdict: clean" in back.run("promote")
    assert read(east, "orders") == VALUES


def test_records_beyond_the_retention_of_a_copy_are_no_item(east, new_server):
    west = new_server("west", **NODE, log_retention_check_interval_ms=100)
    west.start()
    create_topic(east, "orders")
    assert not write(east, "orders", VALUES)
    link = follow(east, west, "orders", 10, OWN)
    configure(west, "orders", "retention.ms=1")
    wait_for(lambda: not read(west, "orders"), "retention", 120, 0.2)
    assert "Verdict: clean" in link.run("promote")
    assert read(east, "orders") == VALUES


def test_acls_and_offsets_that_the_second_region_has_removed_are_items(east, west):
    fired = "--allow-principal User:fired --operation Read --topic orders"
    create_topic(east, "orders")
    assert not write(east, "orders", VALUES)
    east.acls(f"--add {fired}")
    east.acls("--add --allow-principal User:app --operation Read --topic orders")
    for group in ("rebuilt", "kept"):
        commit(east, group, "orders", 8)
    link = follow(east, west, "orders", 10, OWN)
    verify(link)
    link.run("failover")
    west.acls(f"--remove --force {fired}")
    martlet(west, "consumer-groups", "--delete", "--group", "rebuilt")
    back = reverse(east, west)
    wait_for(lambda: open_items(back) == ["acls", "group:rebuilt"], "items", 120, 0.2)
    assert "User:fired" in json.dumps(verify(back, "--timeout-ms", 60_000, code=1)["differences"])
    output = back.run("promote", code=1)
    assert "User:fired" in output and "User:app" not in output
    east.acls(f"--remove --force {fired}")
    assert "--accept group:rebuilt" in back.run("promote", code=1)
    martlet(east, "consumer-groups", "--delete", "--group", "rebuilt")
    promote_after_correction(back)


@pytest.mark.parametrize("interruption", ["pause", "restart"])
@pytest.mark.parametrize("before", [COMPACTED, {"segment.ms": 100}], ids=["compacted", "not compacted"])
def test_the_check_for_tombstones_uses_the_current_configs_of_the_source(east, west, interruption, before):
    create_topic(east, "table", config=before)
    put(east, "table", [("a", "1"), ("b", "1")])
    link = follow(east, west, "table", 2, {"sync.interval.ms": 60_000})
    link.run("pause") if interruption == "pause" else west.stop()
    configure(east, "table", "cleanup.policy=compact,min.cleanable.dirty.ratio=0.01,delete.retention.ms=500")
    put(east, "table", [("a", None)])
    wait_for(lambda: put(east, "table", [("z", "1")]) or not read_values(east, "table", "a"), "compaction", 120, 0.3)
    link.run("resume") if interruption == "pause" else west.start()
    link.finding("compacted", "table-0")
    link.run("recopy", "--topics", "table")
    link.run("promote")
    assert not read_values(west, "table", "a") and read_values(west, "table", "b") == [b"1"]


def test_a_slow_producer_is_named_while_the_promotion_waits(east, west):
    for topic in ("idle", "orders"):
        create_topic(east, topic)
    link = follow(east, west, "orders", 0, {"promotion.quiet.ms": 600_000})
    assert "must not grow" in link.run("promote", "--timeout-ms", 3000, code=1)
    link.finding("waiting", "must not grow")
    assert not write(east, "orders", ["late"])
    assert link.finding("waiting", "producers of this topic")["subject"] == "orders"


@needs_kafka_2_8
def test_a_promotion_waits_for_a_transaction_that_has_expired_in_kafka_2_8(tmp_path, west):
    with ZooKeeperKafka(tmp_path / "kafka", log_retention_check_interval_ms=200) as old:
        create_topic(old, "orders")
        producer = transactional(old, "payer")
        producer.begin_transaction()
        put(old, "orders", [("a", "1")], producer)
        link = follow(old, west, "orders", 1, OWN)
        configure(old, "orders", "retention.ms=1")
        link.run("promote", "--timeout-ms", 1, code=1)
        wait_for(lambda: "has not ended" in json.dumps(link.status()["unaccepted"]), "item", 180, 0.3)
        producer.commit_transaction(120)
        assert "Verdict: clean" in link.run("promote")
    assert read(west, "orders") == ["1"]


def roll_back(node, snapshot):
    node.kill()
    shutil.rmtree(node.folder / "data")
    shutil.move(snapshot, node.folder / "data")
    node.start()


def take_snapshot(node, snapshot):
    node.stop()
    shutil.copytree(node.folder / "data", snapshot)
    node.start()


@pytest.mark.parametrize("remedy", ["truncate", "recopy"])
@pytest.mark.parametrize("is_paused", [False, True], ids=["running", "paused"])
def test_a_source_that_reuses_its_epoch_is_not_joined_to_the_copy(east, west, tmp_path, is_paused, remedy):
    create_topic(east, "orders")
    assert not write(east, "orders", VALUES)
    take_snapshot(east, tmp_path / "snapshot")
    assert not write(east, "orders", ["lost"] * 5)
    link = follow(east, west, "orders", 15)
    commit(west, "moved", "orders", 15)
    if is_paused:
        link.run("pause")
    roll_back(east, tmp_path / "snapshot")
    if not is_paused:
        link.finding("diverged")
    put(east, "orders", [("key", "new")] * 8)
    if is_paused:
        link.run("resume")
    link.finding("diverged")
    link.run(remedy, "--topics", "orders")
    link.run("promote")
    assert read(west, "orders") == VALUES + ["new"] * 8
    assert 0 <= committed(west, "moved") <= 10


@pytest.mark.parametrize("later", [5, 1], ids=["advanced", "rewound"])
def test_a_group_that_continues_at_the_source_after_a_commit_here_is_an_item(east, west, later):
    create_topic(east, "orders")
    assert not write(east, "orders", VALUES)
    commit(east, "billing", "orders", 2)
    link = follow(east, west, "orders", 10)
    commit(west, "billing", "orders", 9)
    # Whole rounds have then seen both offsets.
    for offset in (1, 2, 3):
        commit(east, "clock", "orders", offset)
        reach(west, "clock", offset)
    commit(east, "billing", "orders", later)
    assert "--accept group:billing" in link.run("promote", code=1)
    martlet(west, "consumer-groups", "--delete", "--group", "billing")
    promote_after_correction(link)
    assert committed(west, "billing") == later


def test_a_copy_that_compacts_more_than_its_source_is_an_item(east, west):
    create_topic(east, "table", config=COMPACTED)
    link = follow(east, west, "table", 0, OWN)
    configure(east, "table", "cleanup.policy=delete")
    put(east, "table", [("a", "first")])
    link.reach("table", [1])
    wait_for(lambda: put(east, "table", [("a", "later")]) or b"first" not in read_values(west, "table", "a"),
             "compaction", 120, 0.3)
    assert "missing here" in link.run("verify", "--full", code=1)
    assert "--accept topic:table" in link.run("promote", code=1)
    configure(west, "table", "cleanup.policy=delete")
    link.run("recopy", "--force", "--topics", "table")
    assert "Verdict: clean" in link.run("promote")
    assert read(west, "table") == read(east, "table")


def test_a_topic_that_the_second_region_has_deleted_is_named(east, west):
    for topic in ("obsolete", "orders"):
        create_topic(east, topic)
    follow(east, west, "obsolete", 0).run("failover")
    martlet(west, "topics", "--delete", "--topic", "obsolete")
    assert "obsolete: Only this cluster has the topic" in reverse(east, west).run("promote")


def test_hidden_topics_and_groups_are_named(east, west):
    for topic in ("orders", "payments"):
        create_topic(east, topic)
    own = "--add --allow-principal User:ANONYMOUS --operation"
    east.acls(f"{own} All --topic orders")
    east.acls(f"{own} Describe --operation Alter --cluster")
    east.acls("--add --allow-principal User:payer --operation Write --topic payments")
    east.stop()
    del east.overrides["super.users"]
    east.start()
    link = Link(west)
    assert "may describe only some" in link.create(east.bootstrap, "--dry-run")
    link.create(east.bootstrap)
    assert "--accept topic:payments" in link.run("promote", code=1)
    link.run("alter", "--config", "acls=none")
    east.acls("--remove --force --allow-principal User:ANONYMOUS --operation Describe --operation Alter --cluster")
    output = link.run("promote")
    assert "may describe only some" in output and "Without DESCRIBE on the source cluster" in output
