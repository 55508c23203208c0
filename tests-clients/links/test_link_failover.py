"""A failover between two clusters of three nodes, writes on both sides, and the reversal of the link."""

import json

import confluent_kafka
import pytest

import readers
from linking import OTHER_CLUSTER_ID, Link, batches, client, create_topic, read, set_aside, write
from martlet_server import wait_for
from numbered_load import Load

pytestmark = pytest.mark.slow
PARTITIONS = 3


def log(cluster, partition):
    seen = readers.with_confluent(cluster.bootstrap, "orders", PARTITIONS, log_level=0)
    return {one.offset: one.value.decode() for one in seen if one.partition == partition}


def restart(cluster):
    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes:
        node.spawn()
    cluster.healed(120)


def test_every_acknowledged_record_is_in_the_log_or_set_aside_and_reported(new_cluster):
    east, west = new_cluster(3, "east"), new_cluster(3, "west", cluster_id=OTHER_CLUSTER_ID)
    east.start()
    west.start()
    create_topic(east, "orders", PARTITIONS)
    create_topic(east, "payments")
    link = Link(west)
    link.create(east.bootstrap)
    payer = confluent_kafka.Producer(client(east) | {"transactional.id": "payer", "transaction.timeout.ms": 900_000})
    payer.init_transactions(60)
    payer.begin_transaction()
    payer.produce("payments", "open")
    assert payer.flush(60) == 0
    link.reach("payments", [1])
    loads = [Load(east, "orders", partition, pause=0.02) for partition in range(PARTITIONS)]
    for load in loads:
        load.start()

    def progress():
        counts = [load.acknowledged_count() + 20 for load in loads]
        wait_for(lambda: all(a.acknowledged_count() > b for a, b in zip(loads, counts, strict=True)), "progress", 120)

    for node in (east.node(1), west.node(1), east.node(2)):
        node.kill()
        progress()
        node.start()
        node.cluster.healed(120)
    restart(west)
    reached = loads[0].acknowledged_count()
    wait_for(lambda: any(one["endOffset"] > reached for one in link.topic("orders")["partitions"][:1]), "copy", 60, 0.2)

    # The producers cannot tell that their cluster is no longer the primary one.
    assert "Dry run" in link.run("failover", "--dry-run") and link.status()["state"] != "failed-over"
    output = link.run("failover")
    assert "payments-0: producer" in output and "from offset 0" in output and "May be lost" in output, output
    points = {one["partition"]: one["start"] for one in link.topic("orders")["report"]["uncopied"]}
    assert "orders" in link.finding("source-written")["subject"]
    assert "Only at the source" in link.run("describe")
    progress()
    for load in loads:
        load.ending.set()
        load.join()
        assert not load.left and not load.failed
    written = [f"west {number}" for number in range(50)]
    for partition in range(PARTITIONS):
        assert not write(west, "orders", written, partition)
    assert not write(west, "payments", ["new"])
    assert read(west, "payments") == ["new"]
    restart(east)

    back = Link(east, "west")
    result = json.loads(back.create(west.bootstrap, "--json", verb="reverse"))
    reported = {one["partition"]: one for one in result["topics"][0]["report"]["setAside"]}
    back.reach("orders", [points[partition] + len(written) for partition in range(PARTITIONS)])
    east.healed()
    for partition, load in enumerate(loads):
        kept, name = log(east, partition), f"orders-{partition}"
        assert kept == log(west, partition) and list(kept.values())[points[partition]:] == written
        # The earlier kills may have set aside records that were never acknowledged.
        removed = set_aside(east.node(reported[partition]["broker"]), name)
        lost = {offset: value for offset, value in removed.items() if offset >= points[partition]}
        assert list(lost) == list(range(reported[partition]["start"], reported[partition]["end"]))
        assert reported[partition]["start"] == points[partition]
        numbers = [int(value.split()[1]) for value in [*list(kept.values())[:points[partition]], *lost.values()]]
        assert numbers == list(range(load.count))
        for node in east.nodes:
            wait_for(lambda node=node, name=name: batches(node, name) == batches(west.node(1), name), "equal segments")
    assert "Set aside, and no longer served" in back.create(west.bootstrap, verb="reverse")
    assert [error.name() for error in write(east, "orders", ["late"], settings={"enable.idempotence": False})] == [
        "POLICY_VIOLATION"]
    wait_for(lambda: not link.status()["findings"], "end of the warning", 60, 0.3)

    back.run("promote")
    assert not write(east, "payments", ["back"])
    assert read(east, "payments") == ["new", "back"]
