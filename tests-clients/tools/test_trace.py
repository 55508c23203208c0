"""`martlet trace`: what nodes still know of a record, against what clients did with it."""

import json
import subprocess
import time

import confluent_kafka
import pytest
from martlet_server import BINARY, free_port, wait_for
from planted import Clients
from prometheus import get


@pytest.fixture
def cluster(new_cluster):
    """Three nodes that answer HTTP."""
    cluster = new_cluster(3)
    for node in cluster.nodes:
        node.metrics = free_port()
        node.write_config({"martlet.admin.listener": f"127.0.0.1:{node.metrics}"})
    cluster.start()
    return cluster


@pytest.fixture
def trace(cluster):
    """Runs `trace` for a record of partition 0."""

    def run(topic, offset):
        done = subprocess.run(
            [BINARY, "trace", "--bootstrap-server", cluster.bootstrap, "--topic", topic,
             "--partition", "0", "--offset", str(offset), "--json"],
            check=False, capture_output=True, text=True, timeout=60)
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)

    return run


def now():
    return time.time() * 1000


def test_a_record_from_its_producer_to_its_readers(cluster, trace, timed):
    created = now()
    clients = Clients(cluster.bootstrap)
    clients.create("orders")
    clients.produce("orders", 5)
    clients.commit("early", "orders", 3)
    clients.commit("done", "orders", 5)

    def watched():
        """Nodes watch the logs that groups read while somebody scrapes."""
        texts = [get(node.metrics, "/metrics")[2] for node in cluster.nodes]
        return all(any(f'lag{{consumergroup="{group}"' in text for text in texts)
                   for group in ("early", "done"))

    wait_for(watched, "lags")
    begun = now()
    clients.produce("orders", 1)
    produced = now()
    # Another look at the log's end: the record lies between two.
    wait_for(lambda: watched() and trace("orders", 5)["readableSinceMs"], "a time")
    clients.commit("done", "orders", 6)
    committed = now()

    seen = trace("orders", 5)
    assert (seen["state"], seen["durability"], seen["isReadable"]) == ("present", "flushed", True)
    assert begun - 1 <= seen["record"]["timestamp"] <= produced
    assert seen["record"]["timestampType"] == "CreateTime"
    assert created <= seen["readableSinceMs"] <= now()
    if timed:
        assert begun - 1500 <= seen["readableSinceMs"] <= produced + 1500
    assert {one["broker"]: (one["inSync"], one["state"]) for one in seen["replicas"]} == {
        number: (True, "holds") for number in (1, 2, 3)}
    groups = {one["group"]: one for one in seen["groups"]}
    assert not groups["early"]["hasPassed"] and groups["early"]["committedMs"] is None
    assert groups["done"]["hasPassed"] and groups["done"]["isFirstCommit"]
    assert produced - 1 <= groups["done"]["committedMs"] <= committed + 1
    # Of what was read before the first commit that is left, that one tells the latest time.
    first = {one["group"]: one for one in trace("orders", 1)["groups"]}
    assert first["early"]["hasPassed"] and not first["early"]["isFirstCommit"]
    assert first["early"]["committedMs"] <= begun

    # A node dies: the others still know.
    leader = cluster.node(cluster.leader("orders"))
    dead = next(node for node in cluster.nodes if node is not leader)
    dead.kill()
    states = {one["broker"]: one["state"] for one in trace("orders", 5)["replicas"]}
    assert states == {node.number: "unknown" if node is dead else "holds" for node in cluster.nodes}


def test_records_that_are_not_there(cluster, trace):
    clients = Clients(cluster.bootstrap)
    clients.create("orders")
    clients.produce("orders", 5)
    beyond = trace("orders", 7)
    assert (beyond["state"], beyond["highWatermark"]) == ("unwritten", 5)
    clients.delete_records("orders", 3)
    assert trace("orders", 2)["state"] == "deleted"
    assert trace("orders", 3)["state"] == "present"


def test_records_of_transactions(cluster, trace):
    clients = Clients(cluster.bootstrap)
    clients.create("orders")
    producer = confluent_kafka.Producer({
        "bootstrap.servers": cluster.bootstrap, "transactional.id": "one"})
    producer.init_transactions(30)
    for end in (producer.commit_transaction, producer.abort_transaction):
        producer.begin_transaction()
        producer.produce("orders", b"x", partition=0)
        assert producer.flush(30) == 0
        if end == producer.abort_transaction:
            assert trace("orders", 2)["record"]["transaction"] == "open"
        end(30)

    def found(offset):
        return trace("orders", offset)["record"]["transaction"]

    assert found(0) == "committed" and trace("orders", 1)["state"] == "marker"
    wait_for(lambda: found(2) == "aborted", "end of the transaction")


def test_a_partition_that_is_none(cluster):
    done = subprocess.run(
        [BINARY, "trace", "--bootstrap-server", cluster.bootstrap, "--topic", "none",
         "--partition", "0", "--offset", "0"], check=False,
        capture_output=True, text=True, timeout=60)
    assert done.returncode == 1 and "none" in done.stderr and not done.stdout
