"""`connect-distributed` with several real workers: connectors made on any of them, workers that are killed, come back and
end in order, and the topics that Kafka Connect's own workers could take over."""

import json
import time

import pytest
import readers
from connect_worker import DELAY, ConnectWorker, DistributedWorker, source
from martlet_server import wait_for


@pytest.fixture
def new_workers(tmp_path, server, new_topic):
    group = new_topic()
    workers = []

    def make(count=3, **properties):
        new = [DistributedWorker(tmp_path / f"w{len(workers) + number}", server.bootstrap, group, **properties)
               for number in range(count)]
        workers.extend(new)
        for worker in new:
            worker.spawn()
        for worker in new:
            wait_for(worker.is_healthy, f"healthy worker:\n{worker.tail()}")
            wait_for(worker.has_joined, f"member of the group:\n{worker.tail()}")
        return new

    make.group = group
    yield make
    for worker in workers:
        worker.kill()


def placed(worker, names):
    """Of each connector, where its only task runs."""
    statuses = worker.get("/connectors?expand=status")
    return {
        name: task["worker_id"] for name in names for task in statuses.get(name, {}).get("status", {}).get("tasks", [])
        if task["state"] == "RUNNING"}


@pytest.mark.parametrize("count", [6, pytest.param(51, marks=pytest.mark.slow)])
def test_three_workers_share_connectors_and_one_is_killed(new_workers, server, new_topic, tmp_path, count):
    workers = new_workers()
    topic = new_topic()
    names = [f"c{number}" for number in range(count)]
    for number, name in enumerate(names):
        (tmp_path / name).write_text(f"{name} first\n")
        # On any of them: one leads, the others pass it on.
        worker = workers[number % 3]
        config = source(name, topic, tmp_path / name)
        if number % 2:
            status, _, headers = worker.request("POST", "/connectors", {"name": name, "config": config})
            assert headers["Location"] == f"/connectors/{name}"
        else:
            status, _, _ = worker.request("PUT", f"/connectors/{name}/config", config)
        assert status == 201, worker.tail()
    for worker in workers:
        wait_for(lambda worker=worker: len(placed(worker, names)) == count, f"all tasks:\n{worker.tail()}", 30)
    before = placed(workers[0], names)
    assert sorted(list(before.values()).count(worker.id) for worker in workers) == [count // 3] * 3

    # Not the leader, which would take the knowledge of who had what with it.
    leader = next(worker for worker in workers if "leads" in worker.output.read_text())
    victim = next(worker for worker in workers if worker is not leader)
    others = [worker for worker in workers if worker is not victim]
    logs = {worker.id: worker.output.read_text().count("stopping task") for worker in others}
    lost = {name for name, place in before.items() if place == victim.id}
    wait_for(lambda: all(leader.get(f"/connectors/{name}/offsets")["offsets"] for name in lost), "stored offsets", 30)
    killed = time.monotonic()
    victim.kill()

    def waits():
        tasks = {name: others[0].get(f"/connectors/{name}/status")["tasks"][0] for name in lost}
        return all(task["state"] == "UNASSIGNED" and "scheduled.rebalance.max.delay.ms" in task["trace"]
                   for task in tasks.values())

    wait_for(waits, f"status that tells of the wait:\n{others[0].tail()}", 30)
    # What others run goes on all the while.
    for name in set(names) - lost:
        with open(tmp_path / name, "a") as file:
            file.write(f"{name} second\n")
    wait_for(lambda: len(placed(others[0], names)) == count, f"tasks elsewhere:\n{others[0].tail()}", 60)
    took = time.monotonic() - killed
    assert took > DELAY, f"after {took:.1f} s"
    after = placed(others[0], names)
    assert {name: place for name, place in after.items() if name not in lost} == {
        name: place for name, place in before.items() if name not in lost}
    assert set(after.values()) == {worker.id for worker in others}
    assert logs == {worker.id: worker.output.read_text().count("stopping task") for worker in others}
    for name in lost:
        with open(tmp_path / name, "a") as file:
            file.write(f"{name} second\n")
    expected = sorted(f"{name} {which}" for name in names for which in ("first", "second"))

    def values():
        records = readers.with_confluent(server.bootstrap, topic, 1)
        return sorted(json.loads(one.value)["payload"] for one in records)

    wait_for(lambda: set(values()) >= set(expected), f"all lines:\n{others[0].tail()}", 30)
    # Offsets moved with the tasks: nothing comes twice.
    assert values() == expected


def test_what_nobody_can_answer_now_is_a_conflict(new_workers, new_topic, tmp_path):
    """The follower may not pass the request on; the task waits for its worker."""
    (leader,) = new_workers(1, scheduled_rebalance_max_delay_ms=600_000)
    (follower,) = new_workers(1, scheduled_rebalance_max_delay_ms=600_000)
    topic, names = new_topic(), ["a", "b"]
    for name in names:
        (tmp_path / name).touch()
        body = {"name": name, "config": source(name, topic, tmp_path / name)}
        assert "conflicting operation" in follower.call("POST", "/connectors?forward=false", body, 409)["message"]
        follower.call("POST", "/connectors", body, 201)
    wait_for(lambda: len(set(placed(leader, names).values())) == 2, f"a task on each:\n{leader.tail()}", 30)
    (lost,) = [name for name, place in placed(leader, names).items() if place == follower.id]
    follower.kill()
    wait_for(lambda: leader.states(lost)[1:] == ["UNASSIGNED"], f"status that tells of the wait:\n{leader.tail()}", 30)
    leader.call("POST", f"/connectors/{lost}/tasks/0/restart", status=409)


def test_connectors_are_controlled_from_any_worker(new_workers, new_topic, tmp_path):
    workers = new_workers(2)
    file = tmp_path / "lines"
    file.write_text("one\n")
    first, second = workers
    config = source("lines", new_topic(), file)
    assert first.call("POST", "/connectors", {"name": "lines", "config": config}, 201)["name"] == "lines"
    assert second.call("POST", "/connectors", {"name": "lines", "config": config}, 409)["error_code"] == 409
    for worker in workers:
        worker.wait_for_states("lines", "RUNNING", "RUNNING")
    for worker in workers:
        worker.call("PUT", "/connectors/lines/pause", status=202)
        for other in workers:
            other.wait_for_states("lines", "PAUSED", "PAUSED")
        worker.call("PUT", "/connectors/lines/resume", status=202)
        worker.wait_for_states("lines", "RUNNING", "RUNNING")
        worker.call("POST", "/connectors/lines/restart", status=204)
        worker.call("POST", "/connectors/lines/tasks/0/restart", status=204)
        worker.wait_for_states("lines", "RUNNING", "RUNNING")
        answer = worker.call("POST", "/connectors/lines/restart?includeTasks=true", status=202)
        assert answer["tasks"][0]["state"] == "RESTARTING"
        worker.wait_for_states("lines", "RUNNING", "RUNNING")
        worker.call("PUT", "/connectors/lines/stop", status=204)
        worker.wait_for_states("lines", "STOPPED")
        offsets = {"offsets": [{"partition": {"filename": str(file)}, "offset": {"position": 0}}]}
        worker.call("PATCH", "/connectors/lines/offsets", offsets)
        for other in workers:
            assert other.get("/connectors/lines/offsets") == offsets
        worker.call("PUT", "/connectors/lines/resume", status=202)
        worker.wait_for_states("lines", "RUNNING", "RUNNING")
    second.call("DELETE", "/connectors/lines", status=204)
    for worker in workers:
        wait_for(lambda worker=worker: worker.get("/connectors") == [], "no connectors")
        worker.get("/connectors/lines/status", status=404)
    # What only workers may ask of each other.
    second.call("PUT", "/connectors/lines/config", config, 201)
    for worker in workers:
        wait_for(lambda worker=worker: worker.get("/connectors") == ["lines"], "the connector")
        assert "signature" in worker.call("POST", "/connectors/lines/tasks", [], 400)["message"]


def test_a_worker_that_ends_and_comes_back(new_workers, new_topic, tmp_path):
    workers = new_workers(2, scheduled_rebalance_max_delay_ms=600_000)
    names = [f"c{number}" for number in range(4)]
    for name in names:
        (tmp_path / name).write_text("line\n")
        workers[0].call("POST", "/connectors", {"name": name, "config": source(name, new_topic(), tmp_path / name)}, 201)
    wait_for(lambda: len(placed(workers[0], names)) == 4, f"all tasks:\n{workers[0].tail()}", 30)
    before = placed(workers[0], names)
    leader = next(worker for worker in workers if "leads" in worker.output.read_text())
    other = next(worker for worker in workers if worker is not leader)
    other.stop()
    wait_for(lambda: len(placed(leader, names)) == 2, "tasks that wait")
    other.spawn()
    # Long before the delay is over.
    wait_for(lambda: placed(leader, names) == before, f"all tasks where they were:\n{leader.tail()}", 60)


def test_mistakes_in_the_workers_file(tmp_path, server, new_topic):
    for change, texts in [
        ({"exactly.once.source.support": "always"}, ["exactly.once.source.support", "always", "PREPARING"]),
        ({"config.storage.topic": ""}, ["config.storage.topic"]),
        ({"config.storage.replication.factor": "3"}, ["-configs", "config.storage.replication.factor", "brokers"]),
        ({"connect.protocol": "fast"}, ["connect.protocol", "fast", "sessioned"]),
    ]:
        worker = DistributedWorker(tmp_path / new_topic(), server.bootstrap, new_topic())
        worker.properties |= change
        worker.spawn()
        assert worker.process.wait(30) == 1, worker.tail()
        assert all(text in worker.tail() for text in texts), worker.tail()


def test_a_worker_in_a_nodes_process(new_server, tmp_path):
    api = ConnectWorker(tmp_path / "api", "")
    node = new_server(**{"martlet.connect.enabled": "true", "martlet.connect.listeners": api.properties["listeners"]})
    lines = tmp_path / "lines"
    lines.write_text("")
    for run in range(2):
        node.start()
        api.process, api.output = node.process, node.output
        wait_for(api.is_healthy, f"healthy worker:\n{api.tail()}", 30)
        if run == 0:
            api.call("PUT", "/connectors/lines/config", source("lines", "lines", lines), 201)
        with open(lines, "a") as file:
            file.write(f"run {run}\n")

        def values():
            return [json.loads(one.value)["payload"] for one in readers.with_confluent(node.bootstrap, "lines", 1)]

        wait_for(lambda: api.get("/connectors/lines/topics")["lines"]["topics"], f"the topic:\n{api.tail()}", 30)
        # Stopped in order, it knows how far it was.
        wait_for(lambda run=run: values() == [f"run {number}" for number in range(run + 1)], f"lines:\n{api.tail()}", 30)
        node.stop()


def test_a_wrong_key_of_a_nodes_worker_stops_the_start(new_server):
    for key, value in [("listeners", "https://:1"), ("session.timeout.ms", "soon"), ("listenres", "http://:1")]:
        node = new_server(key, **{"martlet.connect.enabled": "true", f"martlet.connect.{key}": value})
        node.spawn()
        assert node.process.wait(30) != 0
        assert f"martlet.connect.{key}" in node.tail(), node.tail()


def test_a_stray_variable_does_not_stop_a_node(new_server, tmp_path, monkeypatch):
    """Kubernetes sets these for a Service named martlet-connect-api."""
    monkeypatch.setenv("MARTLET_CONNECT_API_SERVICE_PORT", "8083")
    monkeypatch.setenv("MARTLET_CONNECT_API_PORT_8083_TCP", "tcp://127.0.0.1:8083")
    api = ConnectWorker(tmp_path / "api", "")
    node = new_server(**{"martlet.connect.enabled": "true", "martlet.connect.listeners": api.properties["listeners"]})
    node.start()
    api.process, api.output = node.process, node.output
    wait_for(api.is_healthy, f"healthy worker:\n{api.tail()}", 30)
    assert "ignoring the variable MARTLET_CONNECT_API_SERVICE_PORT" in node.output.read_text()
