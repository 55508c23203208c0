"""A distributed worker that may not read its group or one of its topics for a while."""

import json

import pytest
import readers
from connect_worker import DistributedWorker, source
from martlet_server import wait_for

pytestmark = pytest.mark.slow


def denial(topic):
    return f"--deny-principal User:* --operation Read --topic {topic}"


def lines(node):
    return [json.loads(one.value)["payload"] for one in readers.with_confluent(node.bootstrap, "lines", 1)]


def positions(worker):
    offsets = worker.get("/connectors/c/offsets", status=None).get("offsets", [])
    return [one["offset"]["position"] for one in offsets]


@pytest.fixture
def node(new_server):
    node = new_server(**{"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                         "allow.everyone.if.no.acl.found": "true"})
    node.start()
    node.acls("--add --allow-principal User:* --operation All --topic * --group *")
    return node


@pytest.fixture
def worker(node, tmp_path, request):
    """A worker that has copied one line."""
    worker = DistributedWorker(tmp_path / "worker", node.bootstrap, "g", offset_storage_partitions=25)
    request.addfinalizer(worker.kill)
    worker.start()
    (tmp_path / "file").write_text("one\n")
    worker.call("PUT", "/connectors/c/config", source("c", "lines", tmp_path / "file") | {
        "errors.retry.delay.max.ms": "500"}, 201)
    wait_for(lambda: positions(worker) == [4], "the first offset", 60)
    return worker


def test_a_source_never_starts_from_old_offsets(node, worker, tmp_path):
    def append(line):
        with open(tmp_path / "file", "a") as file:
            print(line, file=file)

    node.acls(f"--add {denial('g-offsets')}")
    wait_for(lambda: "internal topic g-offsets" in worker.output.read_text(), "a denied read", 60)
    append("two")
    wait_for(lambda: "Allow Read" in str(worker.get("/connectors/c/offsets", status=None)), "an error", 60)

    # The worker still starts, because sinks do not need the topic.
    worker.stop()
    worker.output.unlink()
    worker.spawn()
    wait_for(worker.has_joined, "a member", 60)
    wait_for(lambda: "g-offsets" in str(worker.get("/connectors/c/status", status=None)), "a waiting task", 60)
    assert worker.states("c") == ["RUNNING", "RUNNING"]
    assert "cannot read the internal topic g-offsets" in worker.get("/health", status=500)["message"]

    node.acls(f"--remove --force {denial('g-offsets')}")
    wait_for(lambda: positions(worker) == [8], "the second offset", 60)
    wait_for(worker.is_healthy, "a healthy worker", 60)
    append("three")
    wait_for(lambda: positions(worker) == [14], "the third offset", 60)
    assert lines(node) == ["one", "two", "three"]


def test_configs_are_read_again_and_required_for_a_start(node, worker):
    node.acls(f"--add {denial('g-configs')}")
    wait_for(lambda: "internal topic g-configs" in worker.output.read_text(), "a denied read", 60)
    assert "is stored" in worker.call("PUT", "/connectors/c/pause", status=500)["message"]
    assert "earlier change" in worker.call("DELETE", "/connectors/c", status=500)["message"]
    node.acls(f"--remove --force {denial('g-configs')}")
    worker.wait_for_states("c", "PAUSED", "PAUSED")
    worker.call("PUT", "/connectors/c/resume", status=202)

    worker.stop()
    node.acls(f"--add {denial('g-configs')}")
    worker.output.unlink()
    worker.spawn()
    assert worker.process.wait(60) != 0
    assert "cannot read the internal topic g-configs" in worker.tail()


def test_a_worker_joins_again_once_it_may(node, worker, tmp_path):
    denied = "--deny-principal User:* --operation Read --group g"
    node.acls(f"--add {denied}")
    wait_for(lambda: worker.output.read_text().count("cannot join the Connect group") > 1, "two denials", 60)
    worker.wait_for_states("c", "UNASSIGNED", "UNASSIGNED")
    assert "GROUP_AUTHORIZATION_FAILED" in worker.get("/health", status=500)["message"]
    (tmp_path / "file").write_text("one\ntwo\n")
    node.acls(f"--remove --force {denied}")
    wait_for(lambda: positions(worker) == [8], "the second offset", 60)
    assert lines(node) == ["one", "two"]
    assert worker.is_healthy()
