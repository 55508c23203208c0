"""Tables stay equal to their topics under kills, frozen writers, faulty catalogs and the work of other engines.

SEED selects the kills, and KILLS sets their number.
"""

import itertools
import os
import random
import signal
import time

import pyarrow
import pytest

from accidents import CatalogProxy, Load, numbers
from lake import TIMEOUT, child
from martlet_server import wait_for

pytestmark = pytest.mark.slow
SEED, KILLS = os.environ.get("SEED", "1"), int(os.environ.get("KILLS", "16"))
BOTH = ["append_0", "upsert_0"]
# Enough for each of three nodes to write one.
MANY = [f"{mode}_{number}" for number in range(3) for mode in ("append", "upsert")]
SHORT_SESSIONS = {"broker.session.timeout.ms": 4000, "broker.heartbeat.interval.ms": 500}


@pytest.fixture
def with_proxy(new_lake):
    """Starts nodes whose external catalog is another cluster's gateway, behind a proxy."""

    def start(settings=None, size=1):
        host = new_lake(name="host").start()
        proxy = CatalogProxy(host.url)
        host.callback(proxy.close)
        external = {"martlet.table.warehouse": host.warehouse, "martlet.table.catalog.uri": proxy.uri}
        lake = new_lake(external | (settings or {}), size=size)
        lake.url, lake.uri = host.url, host.uri
        return lake.start(), proxy

    return start


def table_of_another_node(lake):
    """Returns a topic and its writer's node, which is not the gateway's."""
    topic = wait_for(lambda: next((one for one in lake.statuses().values() if one["node"] in (2, 3)), None), "report")
    return topic["topic"], lake.cluster.node(topic["node"])


def await_successor(lake, topic, node):
    wait_for(lambda: lake.statuses().get(topic, {}).get("node") not in (None, node.number), "successor", TIMEOUT, 0.5)


def test_every_snapshot_equals_the_log_under_kills(new_lake):
    lake, chance = new_lake().start(), random.Random(SEED)
    with Load(lake, BOTH, interval=300) as load:
        for _ in range(KILLS):
            load.await_commits()
            time.sleep(chance.uniform(0, 0.3))  # selects the moment within the cycle of commits
            if chance.random() < 0.4:
                lake.node.kill()
                lake.start()
            else:
                os.kill(child(lake.node), signal.SIGKILL)
    load.check()


def test_a_frozen_writer_wakes_after_its_successor_has_committed(new_lake):
    lake = new_lake(SHORT_SESSIONS, size=3).start()
    with Load(lake, MANY, interval=1500) as load:
        topic, node = table_of_another_node(lake)
        writer = child(node)
        os.kill(writer, signal.SIGSTOP)
        try:
            node.pause()
            await_successor(lake, topic, node)
            load.await_commits([topic])
        finally:
            os.kill(writer, signal.SIGCONT)
        # Its node is still frozen, so both writers now believe that the table is theirs.
        for _ in range(3):
            load.await_commits([topic])
        node.resume()
        lake.cluster.healed(TIMEOUT)
        load.await_commits()
    load.check()


def test_a_table_moves_during_a_commit_and_the_others_lose_nothing(with_proxy):
    lake, proxy = with_proxy(SHORT_SESSIONS, size=3)
    with Load(lake, MANY, interval=1500) as load:
        topic, node = table_of_another_node(lake)
        held = proxy.hold(topic)
        node.kill()
        await_successor(lake, topic, node)
        load.await_commits([topic])
        assert held.release() == 409
        node.start(TIMEOUT)
        lake.cluster.healed(TIMEOUT)
        load.await_commits()
    load.check()


def test_commits_with_unknown_outcomes(with_proxy):
    lake, proxy = with_proxy()
    turns, late, seen = {topic: itertools.count() for topic in BOTH}, {}, {"applied": 0, "late": 0}

    def on_commit(table, forward):
        """Reports 503 for a commit that succeeds, for one that is lost, and for one that overtakes its retry."""
        if table in late:
            seen["late"] += late.pop(table)() == 200
            return None
        turn = next(turns[table]) % 4
        if turn == 0:
            seen["applied"] += forward() == 200
        elif turn == 2:
            late[table] = forward
        return None if turn == 3 else 503

    proxy.on_commit = on_commit
    with Load(lake, BOTH) as load:
        for count in range(1, 5):
            wait_for(lambda count=count: min(seen.values()) >= count, f"{count} commits of each kind", TIMEOUT, 0.1)
        proxy.heal()
    load.check()


def test_failing_commits_appear_in_the_status(with_proxy):
    lake, proxy = with_proxy()
    proxy.on_commit = lambda *_: 500
    lake.create("orders")
    lake.write("orders", numbers(5))
    assert lake.await_state("orders", "failing", "planted failure")["lagRecords"] in (5, None)
    assert "planted failure" in lake.tool("tables", "--describe", code=1)
    assert "table-failing" in lake.tool("doctor", "--seconds", "1", "--json", code=1)
    proxy.heal()
    lake.await_state("orders", "running")
    lake.catch_up("orders")
    assert lake.column("orders", "n") == [*range(5)]


@pytest.mark.parametrize("is_recreated", [True, False])
def test_a_table_is_dropped_before_a_commit(with_proxy, is_recreated):
    lake, proxy = with_proxy()
    with Load(lake, ["append_0"]) as load:
        held, old = proxy.hold("append_0"), lake.table("append_0")
        lake.catalog.drop_table("kafka.append_0")
        if is_recreated:
            lake.catalog.create_table("kafka.append_0", old.schema())
        assert held.release() == (409 if is_recreated else 404)
        load.await_commits()
    load.check()
    assert lake.table("append_0").metadata.table_uuid != old.metadata.table_uuid


def test_another_engine_commits_and_expires_the_writers_snapshots(new_lake):
    lake = new_lake().start()
    lake.create("orders", "upsert")
    lake.write("orders", numbers(10), key="n")
    lake.catch_up("orders")
    table = lake.table("orders")
    ours = [one.snapshot_id for one in table.snapshots()]
    # Every row moves to another file and position, so the writer's index is stale.
    table.overwrite(table.scan().to_arrow().sort_by([("n", "descending")]))
    table.append(pyarrow.Table.from_pylist([{"n": 99, "_kafka_partition": 9}], table.schema().as_arrow()))
    table.maintenance.expire_snapshots().by_ids(ours).commit()
    assert not any("martlet" in str(one.summary) for one in lake.table("orders").snapshots())
    for first in (8, 1):
        lake.write("orders", numbers(first, first + 3), key="n")
        lake.catch_up("orders")
        os.kill(child(lake.node), signal.SIGKILL)
    assert lake.column("orders", "n") == [0, 4, 5, 6, 7, 8, 9, 10, 1, 2, 3, 99]


def test_the_node_replaces_a_frozen_writer(new_lake):
    lake = new_lake().start()
    with Load(lake, ["append_0"], interval=3000) as load:
        frozen = child(lake.node)
        os.kill(frozen, signal.SIGSTOP)
        wait_for(lambda: child(lake.node) not in (None, frozen), "new writer", TIMEOUT, 0.5)
    load.check()
