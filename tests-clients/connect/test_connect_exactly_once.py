"""Exactly-once sources (KIP-618): a distributed worker that is killed while it copies files, and producers of earlier
tasks that would go on writing."""

import json

import confluent_kafka
import pytest
import readers
from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient, NewTopic
from connect_worker import DistributedWorker, source
from martlet_server import wait_for

LINES = 3000
KILLS = 3


@pytest.fixture
def node(new_server):
    """A node that misses a worker after a few seconds."""
    node = new_server(**{"group.min.session.timeout.ms": 3000, "group.initial.rebalance.delay.ms": 0})
    node.start()
    return node


@pytest.fixture
def new_worker(tmp_path, node):
    workers = []

    def make(**properties):
        workers.append(DistributedWorker(tmp_path / f"w{len(workers)}", node.bootstrap, "g", **{
            "exactly_once_source_support": "enabled", "scheduled_rebalance_max_delay_ms": 0,
            "session_timeout_ms": 3000, "heartbeat_interval_ms": 300} | properties))
        workers[-1].spawn()
        wait_for(workers[-1].is_healthy, f"healthy worker:\n{workers[-1].tail()}")
        return workers[-1]

    yield make
    for worker in workers:
        worker.kill()


def values(node, topic):
    """What readers of committed records see."""
    records = readers.with_confluent(node.bootstrap, topic, 1, **{"isolation.level": "read_committed"})
    return [json.loads(one.value)["payload"] for one in records]


def create(node, *topics):
    admin = AdminClient({"bootstrap.servers": node.bootstrap})
    for future in admin.create_topics([NewTopic(topic, 1, 1) for topic in topics]).values():
        future.result()


def test_each_line_comes_once_though_the_worker_is_killed(node, new_worker, tmp_path):
    boundaries = {
        "poll": {},
        "interval": {
            "transaction.boundary": "interval", "transaction.boundary.interval.ms": 50,
            "offsets.storage.topic": "own-offsets"}}
    create(node, *boundaries)
    file, lines = tmp_path / "lines", []
    file.write_text("")
    worker = new_worker()
    for name, settings in boundaries.items():
        config = source(name, name, file, **{"batch.size": 10, "exactly.once.support": "required"} | settings)
        worker.call("POST", "/connectors", {"name": name, "config": config}, 201)
    for _ in range(KILLS):
        before = len(lines)
        new = [f"line {before + number}" for number in range(LINES // KILLS)]
        lines += new
        with open(file, "a") as output:
            output.write("".join(f"{line}\n" for line in new))
        wait_for(lambda before=before: all(len(values(node, name)) > before for name in boundaries),
                 f"lines after {before}:\n{worker.tail()}", 60)
        worker.kill()
        worker.spawn()
    for name in boundaries:
        wait_for(lambda name=name: len(values(node, name)) >= LINES, f"all lines of {name}:\n{worker.tail()}", 60)
        assert values(node, name) == lines
    keys = {one.key for one in readers.with_confluent(node.bootstrap, "own-offsets", 3)}
    assert len(keys) == 1 and b'"interval"' in keys.pop()


def test_a_worker_changes_nothing_before_it_knows_who_leads(new_server, new_worker, tmp_path):
    """It would fence the leader."""
    slow = new_server("slow", **{"group.min.session.timeout.ms": 3000, "group.initial.rebalance.delay.ms": 3000})
    slow.start()
    worker = new_worker(bootstrap_servers=slow.bootstrap)
    (tmp_path / "lines").touch()
    worker.call("POST", "/connectors", {"name": "one", "config": source("one", "one", tmp_path / "lines")}, 201)
    assert "this worker leads" in worker.tail()


def impostor(node, transactional_id, topic):
    """A producer of an earlier task, with an open transaction."""
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "transactional.id": transactional_id})
    producer.init_transactions(30)
    producer.begin_transaction()
    producer.produce(topic, json.dumps({"payload": "zombie"}))
    producer.flush(30)
    return producer


def test_producers_of_earlier_tasks_are_fenced(node, new_worker, tmp_path):
    workers = [new_worker(), new_worker()]
    wait_for(lambda: all(worker.has_joined() for worker in workers), f"two members:\n{workers[1].tail()}")
    names = ["one", "two"]
    create(node, *names)
    (tmp_path / "lines").write_text("line\n")
    # As if both had had three tasks, on a worker that does not know yet that others have them.
    configs = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap})
    for name in names:
        configs.produce("g-configs", json.dumps({"task-count": 3}), f"tasks-fencing-{name}")
    assert configs.flush(30) == 0
    zombies = [impostor(node, f"g-{name}-2", name) for name in names]
    for name in names:
        workers[0].call("POST", "/connectors", {"name": name, "config": source(name, name, tmp_path / "lines")}, 201)
    for name in names:
        wait_for(lambda name=name: values(node, name) == ["line"], f"the line:\n{workers[0].tail()}", 30)
        workers[0].wait_for_states(name, "RUNNING", "RUNNING")
    places = {workers[0].get(f"/connectors/{name}/status")["tasks"][0]["worker_id"] for name in names}
    # One of them had to ask the other, which leads.
    assert places == {worker.id for worker in workers}
    for zombie in zombies:
        with pytest.raises(KafkaException) as error:
            zombie.commit_transaction(30)
        assert error.value.args[0].fatal(), error.value
    assert [values(node, name) for name in names] == [["line"], ["line"]]
    status, answer, _ = workers[0].request("PUT", "/connectors/one/fence")
    assert status == 400 and "signature" in answer["message"]
