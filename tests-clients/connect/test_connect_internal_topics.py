"""A distributed worker whose internal topics or group fail for a while."""

import json
import signal

import confluent_kafka
import pytest
import readers
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic
from connect_worker import ConnectWorker, DistributedWorker, source
from martlet_server import free_port, wait_for

slow = pytest.mark.slow
FAST_RETRIES = {"errors.retry.delay.max.ms": "500"}


@pytest.fixture
def node(new_server):
    node = new_server(**{"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                         "allow.everyone.if.no.acl.found": "true", "group.initial.rebalance.delay.ms": 0})
    node.start()
    node.acls("--add --allow-principal User:* --operation All --topic * --group * --transactional-id *")
    node.admin = AdminClient({"bootstrap.servers": node.bootstrap})
    yield node
    del node.admin


@pytest.fixture
def new_worker(node, tmp_path, request):
    def make(is_healthy=True, **properties):
        worker = DistributedWorker(tmp_path / "worker", node.bootstrap, "g", **properties)
        request.addfinalizer(worker.kill)
        worker.start() if is_healthy else worker.spawn()
        return worker

    return make


def deny(node, operation, topic, principal="User:*"):
    """Returns a function that ends the denial."""
    rule = f"--deny-principal {principal} --operation {operation} --topic {topic}"
    node.acls(f"--add {rule}")
    return lambda: node.acls(f"--remove --force {rule}")


def wait_for_problem(worker, text):
    def has_problem():
        status, body, _ = worker.request("GET", "/health")
        return status == 500 and body["status"] == "unhealthy" and text in body["message"]

    wait_for(has_problem, f"'{text}' in the health", 60, 0.05)


def wait_for_health(worker):
    wait_for(worker.is_healthy, "a healthy worker", 60, 0.05)


def append(path, line):
    with open(path, "a") as file:
        print(line, file=file)


def wait_for_lines(node, expected, topic="lines"):
    def lines():
        if topic not in node.admin.list_topics(timeout=30).topics:
            return []
        return [json.loads(one.value)["payload"] for one in readers.with_confluent(node.bootstrap, topic, 1)]

    wait_for(lambda: len(lines()) >= len(expected), f"{expected} in {topic}", 60, 0.1)
    assert lines() == expected


def positions(worker):
    return [one["offset"]["position"] for one in worker.get("/connectors/c/offsets", status=None).get("offsets", [])]


def copy_one_line(node, worker, file, **config):
    append(file, "one")
    worker.call("PUT", "/connectors/c/config", source("c", "lines", file, **FAST_RETRIES, **config), 201)
    wait_for(lambda: positions(worker) == [4], "the first offset", 60, 0.05)
    wait_for_lines(node, ["one"])


def stored_statuses(node):
    """The last value of each key of the status topic."""
    last = {one.key.decode(): one.value for one in readers.with_confluent(node.bootstrap, "g-status", 5)}
    return {key: json.loads(value) for key, value in last.items() if value}


def produce(node, topic, value, key=None, **options):
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "partitioner": "murmur2"})
    producer.produce(topic, value, key, **options)
    assert producer.flush(30) == 0


def test_a_status_is_written_once_that_is_allowed(node, new_worker, tmp_path):
    worker = new_worker()
    node.admin.create_topics([NewTopic("in", 1, 1)])["in"].result(30)
    worker.call("PUT", "/connectors/s/config", {
        "connector.class": "FileStreamSink", "topics": "in", "file": str(tmp_path / "out")}, 201)
    worker.call("PUT", "/connectors/old/config", source("old", "old", tmp_path / "old"), 201)
    append(tmp_path / "old", "one")
    worker.wait_for_states("s", "RUNNING", "RUNNING")
    wait_for(lambda: worker.get("/connectors/old/topics")["old"]["topics"], "the topic of old", 60)

    allow = deny(node, "Write", "g-status")
    produce(node, "in", b"not JSON")
    wait_for_problem(worker, "cannot write to the internal topic g-status")
    worker.call("DELETE", "/connectors/old", status=204)
    copy_one_line(node, worker, tmp_path / "file")
    assert worker.states("s") == ["RUNNING", "RUNNING"]
    allow()

    worker.wait_for_states("s", "RUNNING", "FAILED")
    worker.wait_for_states("c", "RUNNING", "RUNNING")
    wait_for_health(worker)
    assert sorted(stored_statuses(node)) == [
        "status-connector-c", "status-connector-s", "status-task-c-0", "status-task-s-0",
        "status-topic-in:connector-s", "status-topic-lines:connector-c"]


@slow
def test_a_late_status_does_not_replace_that_of_the_owner(node, new_worker, tmp_path):
    worker = new_worker()
    copy_one_line(node, worker, tmp_path / "file")
    late = {"state": "PAUSED", "trace": None, "worker_id": "gone:8083", "generation": 0}
    produce(node, "g-status", json.dumps(late), "status-task-c-0")
    wait_for(lambda: stored_statuses(node)["status-task-c-0"]["worker_id"] == worker.id, "the owner's status", 60, 0.1)
    worker.wait_for_states("c", "RUNNING", "RUNNING")


@slow
def test_configs_and_offsets_are_written_once_that_is_allowed(node, new_worker, tmp_path):
    worker = new_worker(inter_worker_key_ttl_ms=1000)
    copy_one_line(node, worker, tmp_path / "file")

    def session_keys():
        return sum(one.key == b"session-key" for one in readers.with_confluent(node.bootstrap, "g-configs", 1))

    allow = deny(node, "Write", "g-configs")
    wait_for_problem(worker, "cannot write to the internal topic g-configs")
    before = session_keys()
    allow()
    wait_for(lambda: session_keys() > before, "a new session key", 60, 0.1)

    allow = deny(node, "Write", "g-offsets")
    append(tmp_path / "file", "two")
    wait_for_problem(worker, "cannot write to the internal topic g-offsets")
    allow()
    wait_for(lambda: positions(worker) == [8], "the second offset", 60, 0.05)
    wait_for_health(worker)
    wait_for_lines(node, ["one", "two"])


@slow
def test_a_worker_that_could_write_nothing_at_first_recovers(node, new_worker, tmp_path):
    """Without any Write ACL, its idempotent producers fail for good."""
    allow = deny(node, "Write", "*")
    # The cluster's first ACL removes IdempotentWrite, which would also be sufficient.
    node.acls("--add --allow-principal User:* --operation Alter --operation Describe --cluster")
    worker = new_worker(is_healthy=False)
    wait_for(lambda: "CLUSTER_AUTHORIZATION_FAILED" in worker.tail(), "a denial", 60)
    allow()
    copy_one_line(node, worker, tmp_path / "file")
    worker.wait_for_states("c", "RUNNING", "RUNNING")


@slow
@pytest.mark.parametrize("exactly_once, operation", [("disabled", "Read"), ("enabled", "Read"), ("enabled", "All")])
def test_a_source_waits_for_its_own_offsets_topic(node, new_worker, tmp_path, exactly_once, operation):
    worker = new_worker(exactly_once_source_support=exactly_once)
    copy_one_line(node, worker, tmp_path / "file", **{"offsets.storage.topic": "own"})
    worker.stop()
    allow = deny(node, operation, "own")
    append(tmp_path / "file", "two")
    worker.start()

    def is_waiting():
        task = worker.get("/connectors/c/tasks/0/status", status=None)
        return task.get("state") == "RUNNING" and "AUTHORIZATION_FAILED" in (task.get("trace") or "")

    wait_for(is_waiting, "a waiting task", 60, 0.05)
    allow()
    wait_for(lambda: positions(worker) == [8], "the second offset", 60, 0.05)
    wait_for_lines(node, ["one", "two"])


@slow
def test_a_worker_joins_after_a_fatal_group_error(node, new_worker, tmp_path):
    node.admin.create_topics([NewTopic("in", 1, 1)])["in"].result(30)
    squatter = confluent_kafka.Consumer({"bootstrap.servers": node.bootstrap, "group.id": "g"})
    squatter.subscribe(["in"])
    wait_for(lambda: squatter.poll(0.1) or squatter.assignment(), "a consumer in the group", 60)
    worker = new_worker(is_healthy=False)
    wait_for(lambda: "cannot join" in worker.tail(), "an error", 60)
    wait_for(lambda: "INCONSISTENT_GROUP_PROTOCOL" in str(worker.get("/health", status=None)), "the cause", 60)
    squatter.close()
    wait_for_health(worker)
    copy_one_line(node, worker, tmp_path / "file")


@slow
def test_the_health_shows_an_outage(node, new_worker, tmp_path):
    worker = new_worker()
    copy_one_line(node, worker, tmp_path / "file")
    node.kill()
    wait_for_problem(worker, "cannot read the internal topic g-configs")
    wait_for_problem(worker, "cannot join the Connect group g")
    node.start()
    wait_for_health(worker)
    append(tmp_path / "file", "two")
    wait_for_lines(node, ["one", "two"])
    worker.wait_for_states("c", "RUNNING", "RUNNING")


@slow
@pytest.mark.parametrize("leads", [False, True], ids=["follower", "leader"])
def test_a_worker_that_cannot_read_the_configs_gets_no_work(new_server, tmp_path, request, leads):
    port, users = free_port(), free_port()
    login = "org.apache.kafka.common.security.plain.PlainLoginModule required"
    node = new_server(port=port, **{
        "listeners": f"PLAINTEXT://127.0.0.1:{port},USERS://127.0.0.1:{users}",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.users.plain.sasl.jaas.config": f'{login} user_bob="secret";',
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found": "true", "group.initial.rebalance.delay.ms": 0})
    node.start()
    node.acls("--add --allow-principal User:* --operation All --topic *")
    node.admin = AdminClient({"bootstrap.servers": node.bootstrap})
    common = {"scheduled_rebalance_max_delay_ms": 0}
    able = DistributedWorker(tmp_path / "able", node.bootstrap, "g", **common)
    denied = DistributedWorker(
        tmp_path / "denied", f"127.0.0.1:{users}", "g", security_protocol="SASL_PLAINTEXT", sasl_mechanism="PLAIN",
        sasl_jaas_config=f'{login} username="bob" password="secret";', **common)
    for worker in [denied, able] if leads else [able, denied]:
        request.addfinalizer(worker.kill)
        worker.start()
        wait_for(worker.has_joined, "a member", 60)
    allow = deny(node, "Read", "g-configs", "User:bob")
    wait_for_problem(denied, "cannot read the internal topic g-configs")

    # The records go to the topic directly, because a leader that cannot read them accepts only one.
    for name in "ab":
        append(tmp_path / name, name)
        config = {"properties": source(name, name, tmp_path / name)}
        produce(node, "g-configs", json.dumps(config), f"connector-{name}")
    for name in "ab":
        wait_for_lines(node, [name], name)
    wait_for_problem(denied, "cannot join the Connect group g")

    def owners():
        statuses = [able.get(f"/connectors/{name}/tasks/0/status", status=None) for name in "ab"]
        return {one.get("worker_id") for one in statuses if one.get("state") == "RUNNING"}

    wait_for(lambda: owners() == {able.id}, "all tasks on one worker", 60, 0.05)
    allow()
    wait_for(lambda: owners() == {able.id, denied.id}, "a task on each worker", 60, 0.05)
    wait_for_health(denied)


def policy(node, topic):
    """None while the topic does not exist."""
    if topic not in node.admin.list_topics(timeout=30).topics:
        return None
    (configs,) = node.admin.describe_configs([ConfigResource("topic", topic)]).values()
    return configs.result(30)["cleanup.policy"].value


@slow
def test_deleted_offsets_and_statuses_return_compacted(node, new_worker, tmp_path):
    worker = new_worker()
    copy_one_line(node, worker, tmp_path / "file")
    for deletion in node.admin.delete_topics(["g-offsets", "g-status"]).values():
        deletion.result(30)
    append(tmp_path / "file", "two")
    for topic in ("g-offsets", "g-status"):
        assert wait_for(lambda topic=topic: policy(node, topic), topic, 60, 0.1) == "compact"
        assert f"{topic} was deleted" in worker.output.read_text()
    wait_for(lambda: positions(worker) == [8], "the second offset", 60, 0.05)
    wait_for(lambda: "status-task-c-0" in stored_statuses(node), "the task's status", 60, 0.1)
    wait_for_health(worker)
    worker.stop()
    worker.start()
    append(tmp_path / "file", "three")
    wait_for_lines(node, ["one", "two", "three"])


@slow
def test_a_worker_reports_a_topic_that_returns_without_compaction(node, new_worker):
    worker = new_worker()
    worker.process.send_signal(signal.SIGSTOP)
    node.admin.delete_topics(["g-status"])["g-status"].result(30)
    node.admin.create_topics([NewTopic("g-status", 1, 1)])["g-status"].result(30)
    worker.process.send_signal(signal.SIGCONT)
    wait_for_problem(worker, "g-status has cleanup.policy=delete")
    entry = ConfigEntry("cleanup.policy", "compact", incremental_operation=AlterConfigOpType.SET)
    resource = ConfigResource("topic", "g-status", incremental_configs=[entry])
    (change,) = node.admin.incremental_alter_configs([resource]).values()
    change.result(30)
    wait_for_health(worker)


@slow
def test_a_deleted_config_topic_is_not_replaced(node, new_worker, tmp_path):
    worker = new_worker()
    copy_one_line(node, worker, tmp_path / "file")
    node.admin.delete_topics(["g-configs"])["g-configs"].result(30)
    # The worker has not noticed the deletion yet, but the request must still end.
    worker.call("PUT", "/connectors/c/pause", status=500)
    wait_for_problem(worker, "g-configs was deleted")
    assert "was deleted" in worker.call("PUT", "/connectors/c/pause", status=500)["message"]
    assert policy(node, "g-configs") is None

    # Another worker would create it like this, but this worker's state does not belong to it.
    topic = NewTopic("g-configs", 1, 1, config={"cleanup.policy": "compact"})
    node.admin.create_topics([topic])["g-configs"].result(30)
    wait_for(lambda: "belongs to a deleted topic" in worker.output.read_text(), "the new topic", 60)
    assert "was deleted" in worker.call("PUT", "/connectors/c/pause", status=500)["message"]
    append(tmp_path / "file", "two")
    wait_for(lambda: positions(worker) == [8], "the second offset", 60, 0.05)

    config = worker.get("/connectors/c/config")
    worker.stop()
    worker.start()
    worker.call("PUT", "/connectors/c/config", config, 201)
    append(tmp_path / "file", "three")
    wait_for_lines(node, ["one", "two", "three"])


@slow
def test_a_nodes_worker_waits_for_the_other_brokers(new_cluster, tmp_path):
    cluster = new_cluster()
    api = ConnectWorker(tmp_path / "api", "")
    first, second, third = cluster.nodes
    first.write_config({"martlet.connect.enabled": "true", "martlet.connect.listeners": api.properties["listeners"]})
    for node in cluster.nodes:
        node.format()
    first.spawn()
    second.spawn()
    wait_for(lambda: "waiting for 3 brokers" in first.output.read_text(), "a waiting worker", 60)
    third.spawn()
    api.process, api.output = first.process, first.output
    wait_for_health(api)
    topics = AdminClient({"bootstrap.servers": cluster.bootstrap}).list_topics(timeout=30).topics
    for name in ("connect-configs", "connect-offsets", "connect-status"):
        assert {len(one.replicas) for one in topics[name].partitions.values()} == {3}
