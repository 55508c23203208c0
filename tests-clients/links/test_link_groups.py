"""Consumers can move first, and a promotion names each group whose position does not carry over (ADR 83)."""

import contextlib

import confluent_kafka
import pytest
from confluent_kafka import TopicPartition

from linked_groups import LIST_GROUPS, OFFSET_FETCH, RequestLog, commit, committed, member, reach
from linking import ALONE, Link, client, create_topic, read, write
from martlet_server import free_port, wait_for
from share_queues import martlet
from zookeeper_kafka import ZooKeeperKafka, needs_kafka_2_8

VALUES = [str(number) for number in range(100)]
SETTINGS = ALONE | {
    "group.initial.rebalance.delay.ms": 0, "share.coordinator.state.topic.num.partitions": 1,
    "share.coordinator.state.topic.min.isr": 1, "share.coordinator.state.topic.replication.factor": 1}
AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true"}


def start_source(new_server, **settings):
    node = new_server("source", **SETTINGS | settings)
    node.start()
    for topic in ("orders", "clock"):
        create_topic(node, topic)
        assert not write(node, topic, VALUES)
    commit(node, ["billing"], 10)
    return node


@pytest.fixture
def source(new_server):
    return start_source(new_server)


@pytest.fixture
def destination(new_server):
    node = new_server("destination", **SETTINGS)
    node.start()
    return node


def start_link(source, destination, *arguments, **settings):
    link = Link(destination)
    link.create(source.bootstrap, *arguments, settings=settings)
    reach(destination, "billing", 10)
    return link


@pytest.fixture
def link(source, destination):
    return start_link(source, destination)


def await_rounds(source, destination):
    """Waits until whole rounds have seen the current state of the source's groups."""
    for offset in (1, 2, 3):
        commit(source, ["witness"], offset, "clock")
        reach(destination, "witness", offset, "clock")


def held_back(link, *arguments):
    """Starts a promotion, and returns the messages of each group that holds it back for other reasons than recency."""
    link.run("promote", "--timeout-ms", 0, *arguments, code=1)

    def found():
        items = link.status()["unaccepted"]
        return not any("stood still" in one["message"] for one in items) and items

    items = wait_for(found, "an unaccepted item", 120, 0.2)
    return {one["item"]: " ".join(each["message"] for each in items if each["item"] == one["item"]) for one in items}


def promote_after_correction(link):
    """The tool fails for an item that the brokers still report."""
    wait_for(lambda: not link.status()["unaccepted"], "the end of the unaccepted items", 120, 0.2)
    assert "Verdict: clean" in link.run("promote")


def pending_commit(cluster, group, offset, topic="orders"):
    """Returns a producer whose open transaction has nothing but an offset."""
    settings = {"transactional.id": group, "transaction.timeout.ms": 900_000}
    producer = confluent_kafka.Producer(client(cluster) | settings)
    producer.init_transactions(120)
    producer.begin_transaction()
    with contextlib.closing(confluent_kafka.Consumer(client(cluster) | {"group.id": group})) as consumer:
        metadata = consumer.consumer_group_metadata()
        producer.send_offsets_to_transaction([TopicPartition(topic, 0, offset)], metadata, 120)
    return producer


def test_offsets_that_were_committed_here_are_kept(link, source, destination):
    commit(source, ["job", "exactly-once"], 10)
    reach(destination, "job", 10)
    with contextlib.closing(member(destination, "billing", 80)) as consumer:
        consumer.commit(asynchronous=False)
    commit(destination, ["job"], 90)
    producer = pending_commit(destination, "exactly-once", 90)
    commit(source, ["exactly-once"], 20)
    await_rounds(source, destination)
    producer.commit_transaction(120)
    destination.kill()
    destination.start()
    martlet(source, "consumer-groups", "--delete", "--group", "job")
    await_rounds(source, destination)
    assert "Verdict: clean" in link.run("promote")
    assert [committed(destination, group) for group in ("billing", "job", "exactly-once")] == [90, 90, 90]


def test_a_group_that_is_ahead_at_the_source_is_named_until_it_is_corrected(link, source, destination):
    with contextlib.closing(member(destination, "billing", 1)) as consumer:
        commit(source, ["billing"], 90)
        link.finding("conflict", "has members in this cluster")
        consumer.commit(asynchronous=False)
    link.finding("conflict", "those at the source are ahead")
    assert "--accept group:billing" in link.run("promote", code=1) and committed(destination, "billing") == 11
    martlet(destination, "consumer-groups", "--delete", "--group", "billing")
    reach(destination, "billing", 90)
    promote_after_correction(link)
    assert committed(destination, "billing") == 90


@pytest.mark.parametrize("protocol", ["classic", pytest.param("consumer", marks=pytest.mark.slow)])
def test_a_promotion_waits_for_the_members_at_the_source(link, source, destination, protocol):
    commit(source, ["elsewhere"], 5)
    with contextlib.closing(member(source, "elsewhere", 1, "clock", protocol)):
        with contextlib.closing(member(source, "new", 70, protocol=protocol)) as consumer:
            items = held_back(link, "--topics", "orders")
            assert list(items) == ["group:new"] and "members at the source" in items["group:new"]
            consumer.commit(asynchronous=False)
        link.run("promote", "--topics", "orders")
    assert [committed(destination, group) for group in ("new", "elsewhere")] == [70, 5]


@pytest.mark.slow
@pytest.mark.parametrize("is_denied", [False, True])
def test_a_promotion_waits_for_a_first_offset_in_a_transaction(new_server, destination, is_denied):
    source = start_source(new_server, **AUTHORIZER)
    if is_denied:
        martlet(source, "acls", "--add", "--allow-principal", "User:other", "--topic", "__consumer_offsets")
    link = start_link(source, destination, acls="none")
    producer = pending_commit(source, "first", 30)
    assert "open transaction at the source" in held_back(link)["group:first"]
    producer.commit_transaction(120)
    assert "Verdict: clean" in link.run("promote") and committed(destination, "first") == 30


def test_offsets_that_the_source_has_deleted_are_deleted(link, source, destination):
    commit(source, ["audit"], 20)
    commit(source, ["audit"], 30, "clock")
    reach(destination, "audit", 30, "clock")
    martlet(source, "consumer-groups", "--delete", "--group", "billing")
    martlet(source, "consumer-groups", "--delete-offsets", "--group", "audit", "--topic", "orders")
    assert "Verdict: clean" in link.run("promote")
    assert committed(destination, "billing") is None and committed(destination, "audit") is None
    assert committed(destination, "audit", "clock") == 30


@pytest.mark.parametrize("accident", [
    "recreated", *(pytest.param(one, marks=pytest.mark.slow) for one in ("deleted", "recreated during a pause"))])
def test_a_stopped_copy_keeps_its_offsets(link, source, destination, accident):
    if "pause" in accident:
        link.run("pause")
    martlet(source, "topics", "--delete", "--topic", "orders")
    reach(source, "billing", None)
    if "recreated" in accident:
        create_topic(source, "orders")
        assert not write(source, "orders", ["other"] * 100)
        commit(source, ["billing"], 60)
    link.run("resume")
    await_rounds(source, destination)
    link.run("failover")
    assert committed(destination, "billing") == 10 and read(destination, "orders") == VALUES


@pytest.mark.slow
def test_a_denied_group_is_named_and_the_others_are_copied(new_server, destination):
    source = start_source(new_server, **AUTHORIZER)
    commit(source, ["audit"], 50)
    link = start_link(source, destination, acls="none")
    reach(destination, "audit", 50)
    martlet(source, "acls", "--add", "--allow-principal", "User:auditor", "--operation", "Read", "--group", "audit")
    link.finding("denied", "audit")
    commit(source, ["billing"], 70)
    output = link.run("promote", code=1)
    assert "group:audit" in output and "GROUP_AUTHORIZATION_FAILED" in output
    assert "Verdict: incomplete" in link.run("promote", "--accept", "group:audit")
    assert [committed(destination, group) for group in ("audit", "billing")] == [50, 70]


@pytest.mark.slow
def test_skipped_records_and_unlinked_state_are_named(source, destination):
    create_topic(source, "app-v2-counts-changelog")
    commit(source, ["app", "app-v2"], 100)
    link = Link(destination)
    link.create(source.bootstrap, "--topics", "orders", "--force", settings={"start": "latest"})
    reach(destination, "billing", 100)
    items = held_back(link)
    assert sorted(items) == ["group:app-v2", "group:billing"]
    assert "would skip records of orders" in items["group:billing"]
    assert "app-v2-counts-changelog" in items["group:app-v2"]
    link.run("alter", "--topics", "orders,app-.*")
    commit(source, ["billing"], 100)
    wait_for(lambda: link.topic("app-v2-counts-changelog"), "the changelog", 120, 0.2)
    promote_after_correction(link)


def share_position(cluster):
    """Returns the start offset and the lag of the share group `queue`."""
    lines = martlet(cluster, "share-groups", "--describe", "--group", "queue", check=False).stdout.splitlines()
    return next((line.split()[3:] for line in lines if line.split()[:2] == ["queue", "orders"]), [])


def receive(cluster, count):
    options = ["--topic", "orders", "--group", "queue", "--max-messages", count]
    return martlet(cluster, "console-share-consumer", *options).stdout.split()


def reset_queue(cluster, *position):
    martlet(cluster, "share-groups", "--group", "queue", "--topic", "orders", "--reset-offsets", "--execute", *position)


@pytest.mark.slow
def test_a_share_group_can_move_first(link, source, destination):
    reset_queue(source, "--to-earliest")
    wait_for(lambda: share_position(destination) == ["0", "100"], "the copied start offset", 120, 0.2)
    assert receive(destination, 100) == VALUES
    wait_for(lambda: share_position(destination)[1:] == ["0"], "the stored acknowledgements", 120, 0.2)
    reset_queue(source, "--to-offset", 30)
    destination.stop()
    destination.start()
    assert "Verdict: clean" in link.run("promote")
    assert not write(destination, "orders", ["new"]) and receive(destination, 1) == ["new"]


@pytest.mark.slow
def test_a_share_group_is_named_if_it_would_repeat_records(link, source, destination):
    reset_queue(source, "--to-earliest")
    assert receive(source, 100) == VALUES
    wait_for(lambda: share_position(source)[1:] == ["0"], "the stored acknowledgements", 120, 0.2)
    if share_position(source)[0] != "100":
        assert "--accept group:queue" in link.run("promote", code=1)
        reset_queue(source, "--to-latest")
    promote_after_correction(link)
    assert not write(destination, "orders", ["new"]) and receive(destination, 1) == ["new"]


@pytest.mark.parametrize("version", [9, pytest.param(7, marks=pytest.mark.slow)])
def test_a_round_costs_bytes_for_offsets_and_not_for_partitions(new_server, destination, version):
    port, groups = free_port(), [f"group{number}" for number in range(100)]
    with contextlib.closing(RequestLog(port, {OFFSET_FETCH: version})) as proxy:
        source = start_source(new_server, port=port, **{"advertised.listeners": f"PLAINTEXT://{proxy.bootstrap}"})
        create_topic(source, "wide", 50)
        commit(source, groups, 7)
        link = start_link(source, destination)
        link.reach("wide", [0] * 50)
        commit(source, groups[-1:], 8)
        proxy.requests.clear()
        link.run("promote")
        # One round may have started before the log was cleared.
        rounds, sizes = len(proxy.requests[LIST_GROUPS]) + 1, [size for _, size in proxy.requests[OFFSET_FETCH]]
    # Naming 50 partitions takes 1,200 bytes for each group.
    assert sum(sizes) < rounds * len(groups) * 250 and max(sizes) < (15_000 if version == 9 else 250)
    assert len(sizes) <= rounds if version == 9 else len(sizes) >= len(groups)
    assert [committed(destination, group) for group in (groups[0], groups[-1])] == [7, 8]


@pytest.mark.slow
@needs_kafka_2_8
@pytest.mark.parametrize("protocol_version", ["2.8", "2.7"], ids=["with topic IDs", "without topic IDs"])
def test_the_groups_of_kafka_2_8(tmp_path, destination, protocol_version):
    with ZooKeeperKafka(tmp_path / "kafka", size=1, inter_broker_protocol_version=protocol_version) as source:
        for topic in ("orders", "clock"):
            create_topic(source, topic)
            assert not write(source, topic, VALUES)
        commit(source, ["billing", "audit", "elsewhere"], 10)
        commit(source, ["billing"], 40, "clock")
        link = start_link(source, destination, acls="none")
        reach(destination, "audit", 10)
        reach(destination, "billing", 40, "clock")
        martlet(source, "consumer-groups", "--delete", "--group", "audit")
        producer = pending_commit(source, "first", 30)
        with contextlib.closing(member(source, "elsewhere", 1, "clock")):
            with contextlib.closing(member(source, "new", 70)) as consumer:
                assert sorted(held_back(link, "--topics", "orders")) == ["group:first", "group:new"]
                consumer.commit(asynchronous=False)
            producer.commit_transaction(120)
            link.run("promote", "--topics", "orders")
        assert [committed(destination, group) for group in ("audit", "first", "new")] == [None, 30, 70]
        martlet(source, "topics", "--delete", "--topic", "clock")
        reach(source, "billing", None, "clock")
        link.finding("deleted", "clock")
        link.run("failover")
        assert committed(destination, "billing", "clock") == 40
