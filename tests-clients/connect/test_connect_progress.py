"""Sinks and sources that keep going beside a slow system, a denial or a recreated topic, and say when they cannot."""

import re
import subprocess
import threading
import time
import urllib.request

import confluent_kafka
import pytest
import readers
from confluent_kafka import ConsumerGroupTopicPartitions, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from connect_worker import DistributedWorker, source
from martlet_server import BINARY, wait_for
from web_server import WebServer

TEXT = "org.apache.kafka.connect.storage.StringConverter"
HOUR = 3_600_000


class SlowWebServer(WebServer):
    """Takes `delay` seconds for each request, and does not respond while `is_open` is clear."""

    def __init__(self):
        super().__init__()
        self.delay = 0
        self.is_open = threading.Event()
        self.is_open.set()
        # A request that waits must not keep the test from reading `taken`.
        self.lock = threading.Semaphore(1000)
        self.arrived = 0

    def answer(self, request):
        self.arrived += 1
        self.is_open.wait()
        time.sleep(self.delay)
        return super().answer(request)

    def values(self):
        return [body.decode() for body in self.bodies()]


class Setup:
    """A node with ACLs, a worker and a web server."""

    def __init__(self, node, worker, web):
        self.node, self.worker, self.web = node, worker, web
        self.admin = AdminClient({"bootstrap.servers": node.bootstrap})

    def create(self, topic, partitions=1):
        self.admin.create_topics([NewTopic(topic, partitions, 1)])[topic].result(30)

    def write(self, topic, prefix, count, partitions=1):
        """Writes one batch to each partition, and returns the values."""
        values = [f"{prefix}{number}" for number in range(count)]
        producer = confluent_kafka.Producer({"bootstrap.servers": self.node.bootstrap, "linger.ms": 1000})
        producer.list_topics(topic, 30)
        for number, value in enumerate(values):
            producer.produce(topic, value, partition=number % partitions)
        assert producer.flush(30) == 0
        return values

    def sink(self, topics, **more):
        config = {"connector.class": "io.confluent.connect.http.HttpSinkConnector", "topics": topics,
                  "http.api.url": self.web.url} | {key.replace("_", "."): str(one) for key, one in more.items()}
        self.worker.call("PUT", "/connectors/s/config", config, 201)

    def committed(self, topic):
        request = [ConsumerGroupTopicPartitions("connect-s")]
        try:
            found = self.admin.list_consumer_group_offsets(request)["connect-s"].result(30)
        except confluent_kafka.KafkaException:  # the coordinator is loading
            return None
        return sum(one.offset for one in found.topic_partitions if one.topic == topic and one.offset > 0)

    def wait_for_commit(self, topic, count):
        wait_for(lambda: self.committed(topic) == count, f"a commit of {count}:\n{self.worker.tail()}", 120, 0.1)

    def trace(self):
        tasks = self.worker.get("/connectors/s/status", status=None).get("tasks", [])
        assert all(task["state"] != "FAILED" for task in tasks), tasks
        return "".join(task.get("trace", "") for task in tasks)

    def metric(self, name):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.worker.port}/metrics", timeout=30) as response:
            found = re.findall(rf"^martlet_connect_{name}(?:{{.*}})? (.*)$", response.read().decode(), re.MULTILINE)
        return sum(map(float, found))

    def wait_for_trace(self, text):
        wait_for(lambda: text in self.trace(), f"{text} in the status:\n{self.worker.tail()}", 90, 0.1)

    def wait_for_health(self):
        wait_for(lambda: not self.trace(), "a status without errors", 90, 0.1)

    def read(self, topic):
        return [one.value.decode() for one in readers.with_confluent(self.node.bootstrap, topic, 1)]


@pytest.fixture
def new_setup(new_server, tmp_path, request):
    def start(**properties):
        node = new_server(**{
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "allow.everyone.if.no.acl.found": "true", "group.initial.rebalance.delay.ms": 0,
            "auto.create.topics.enable": "false"})
        node.start()
        node.acls("--add --allow-principal User:* --operation All --topic * --group *")
        web = SlowWebServer()
        request.addfinalizer(web.close)
        request.addfinalizer(web.is_open.set)
        worker = DistributedWorker(
            tmp_path / "worker", node.bootstrap, "g", key_converter=TEXT, value_converter=TEXT, **properties)
        request.addfinalizer(worker.kill)
        return Setup(node, worker.start(), web)

    return start


# Slow sinks

def test_a_slow_sink_hands_over_its_partitions_within_a_batch(new_setup):
    setup = new_setup(offset_flush_interval_ms=1000, task_shutdown_graceful_timeout_ms=60_000)
    setup.web.delay = 0.02
    setup.create("t", 2)
    values = setup.write("t", "a", 600, 2)
    setup.sink("t", tasks_max=2, consumer_override_max_poll_records=10, consumer_override_heartbeat_interval_ms=200)
    wait_for(lambda: 0 < (setup.committed("t") or 0) < 300, "a commit within a batch", 60, 0.05)
    setup.worker.call("POST", "/connectors/s/tasks/1/restart", status=204)
    setup.wait_for_commit("t", 600)
    assert sorted(setup.web.values()) == sorted(values)
    assert "has no effect" not in setup.worker.output.read_text()


@pytest.mark.slow
def test_writes_shrink_if_they_exceed_the_poll_interval(new_setup):
    """A write of `max.poll.records` takes 10 s, and costs the task its partitions after 7 s."""
    setup = new_setup(offset_flush_interval_ms=1000)
    setup.web.delay = 0.02
    setup.create("t", 2)
    values = setup.write("t", "a", 1400, 2)
    setup.sink("t", tasks_max=2, consumer_override_max_poll_interval_ms=7000,
               consumer_override_session_timeout_ms=6000, consumer_override_heartbeat_interval_ms=1000)
    setup.wait_for_commit("t", 1400)
    assert set(setup.web.values()) == set(values)
    assert len(setup.web.values()) <= 1400 + 2 * 500 + 200


def test_a_sink_is_paused_once_its_write_is_finished_and_committed(new_setup):
    setup = new_setup(offset_flush_interval_ms=HOUR)
    setup.web.is_open.clear()
    setup.create("t")
    values = setup.write("t", "a", 100)
    setup.sink("t", consumer_override_max_poll_records=10)
    wait_for(lambda: setup.web.arrived, "the first request", 60)
    setup.worker.call("PUT", "/connectors/s/pause", status=202)
    setup.worker.wait_for_states("s", "PAUSED", "RUNNING")
    setup.web.is_open.set()
    setup.worker.wait_for_states("s", "PAUSED", "PAUSED")
    assert setup.web.values() == values[:10]
    assert setup.committed("t") == 10
    setup.worker.call("PUT", "/connectors/s/resume", status=202)
    wait_for(lambda: setup.web.values() == values, "the other records", 60)


@pytest.mark.slow
def test_a_sink_keeps_its_partitions_while_it_retries(new_setup):
    setup = new_setup(offset_flush_interval_ms=HOUR)
    setup.create("t")
    values = setup.write("t", "a", 10)
    setup.sink("t", consumer_override_max_poll_interval_ms=6000, consumer_override_session_timeout_ms=6000,
               retry_backoff_ms=10, max_retries=10)
    wait_for(lambda: setup.web.values() == values, "the first records", 60)
    setup.web.troubles = [503] * 6  # 19 s of backoff
    values += setup.write("t", "b", 10)
    wait_for(lambda: set(setup.web.values()) == set(values), "the other records", 90)
    assert setup.web.values() == values


@pytest.mark.slow
def test_a_sink_that_hangs_is_stalled(new_setup):
    setup = new_setup()
    setup.web.is_open.clear()
    setup.create("t")
    values = setup.write("t", "a", 3)
    setup.sink("t", http_request_timeout_ms=HOUR)
    setup.wait_for_trace("The task is stalled")
    assert (setup.metric("task_stalled"), setup.metric("task_retrying")) == (1, 0)
    setup.web.is_open.set()
    setup.wait_for_health()
    assert (setup.web.values(), setup.committed("t"), setup.metric("task_stalled")) == (values, 3, 0)


# The input of sinks

def test_a_sink_commits_a_recreated_topic_and_counts_deleted_records(new_setup):
    setup = new_setup()
    setup.create("t")
    values = setup.write("t", "old", 50)
    setup.sink("t")
    setup.wait_for_commit("t", 50)
    setup.worker.call("PUT", "/connectors/s/pause", status=202)
    setup.worker.wait_for_states("s", "PAUSED", "PAUSED")
    setup.admin.delete_topics(["t"])["t"].result(30)
    setup.create("t")
    values += setup.write("t", "new", 20)
    setup.worker.call("PUT", "/connectors/s/resume", status=202)
    setup.wait_for_commit("t", 20)
    assert setup.web.values() == values

    setup.worker.call("PUT", "/connectors/s/stop", status=204)
    setup.worker.wait_for_states("s", "STOPPED")
    values += setup.write("t", "late", 50)[40:]
    for deletion in setup.admin.delete_records([TopicPartition("t", 0, 60)]).values():
        deletion.result(30)
    setup.worker.call("PUT", "/connectors/s/resume", status=202)
    setup.wait_for_commit("t", 70)
    assert setup.web.values() == values
    assert setup.metric("task_missed_records_total") == 40
    assert re.search("missed up to 40 records of t-0: offset 20 .* offset 60", setup.worker.output.read_text())


@pytest.mark.parametrize("resource", ["--topic a", pytest.param("--group connect-s", marks=pytest.mark.slow)])
def test_a_sink_reports_a_denial_and_resumes(new_setup, resource):
    setup = new_setup()
    for topic in "ab":
        setup.create(topic)
    values = setup.write("a", "first", 5)
    setup.sink("a,b")
    setup.wait_for_commit("a", 5)
    denial = f"--deny-principal User:* --operation Read {resource}"
    setup.node.acls(f"--add {denial}")
    setup.wait_for_trace("AUTHORIZATION_FAILED")
    values += setup.write("a", "a", 5) + setup.write("b", "b", 5)
    if "topic" in resource:
        setup.wait_for_commit("b", 5)
    setup.node.acls(f"--remove --force {denial}")
    setup.wait_for_commit("a", 10)
    setup.wait_for_commit("b", 5)
    setup.wait_for_health()
    assert sorted(setup.web.values()) == sorted(values)


@pytest.mark.slow
def test_a_sink_drops_the_offsets_of_a_deleted_topic(new_setup):
    setup = new_setup(offset_flush_interval_ms=HOUR)
    for topic in "ab":
        setup.create(topic)
    values = setup.write("a", "a", 5) + setup.write("b", "b", 5)
    setup.sink("a,b")
    wait_for(lambda: len(setup.web.values()) == len(values), "all records", 60)
    setup.admin.delete_topics(["b"])["b"].result(30)
    wait_for(lambda: "topic b has UNKNOWN_TOPIC" in setup.worker.output.read_text(), "the missing topic", 60)
    setup.worker.call("PUT", "/connectors/s/pause", status=202)
    setup.worker.wait_for_states("s", "PAUSED", "PAUSED")
    assert setup.committed("a") == 5
    assert "cannot commit" not in setup.worker.output.read_text()


@pytest.mark.slow
def test_a_stalled_sink_names_its_deleted_dead_letter_queue(new_setup):
    setup = new_setup()
    setup.web.refused = b"bad"
    setup.create("t")
    setup.write("t", "bad", 1)
    setup.sink("t", errors_tolerance="all", errors_deadletterqueue_topic_name="letters",
               errors_deadletterqueue_topic_replication_factor=1)
    setup.wait_for_commit("t", 1)
    setup.admin.delete_topics(["letters"])["letters"].result(30)
    setup.write("t", "bad-later", 1)
    setup.wait_for_trace("the dead letter queue letters")
    assert setup.committed("t") == 1
    setup.create("letters")
    setup.wait_for_commit("t", 2)
    assert setup.read("letters") == ["bad-later0"]
    setup.wait_for_health()


@pytest.mark.slow
def test_doctor_reports_a_worker_that_cannot_write_its_statuses(new_setup):
    setup = new_setup()
    setup.create("t")
    setup.node.acls("--add --deny-principal User:* --operation Write --topic g-status")
    setup.sink("t")
    wait_for(lambda: setup.metric("worker_problems") == 1, "an unhealthy worker", 60, 0.1)
    doctor = subprocess.run([BINARY, "doctor", "--bootstrap-server", setup.node.bootstrap],
                            capture_output=True, text=True, timeout=120, check=False)
    assert doctor.returncode == 1
    assert re.search("g-status.*worker-unhealthy", doctor.stdout), doctor.stdout


# Sources

def append(path, lines):
    with open(path, "a") as file:
        file.writelines(f"{line}\n" for line in lines)
    return lines


def test_a_source_holds_the_records_of_a_denied_topic_and_continues_with_the_others(new_setup, tmp_path):
    setup = new_setup()
    for topic in "ab":
        setup.create(topic)
    denial = "--deny-principal User:* --operation Write --topic a"
    setup.node.acls(f"--add {denial}")
    routing = {
        "transforms": "route", "transforms.route.type": "io.confluent.connect.transforms.ExtractTopic$Value"}
    lines = append(tmp_path / "file", ["a", "b"] * 50)
    setup.worker.call("PUT", "/connectors/s/config", source("s", "unused", tmp_path / "file", **routing), 201)
    setup.wait_for_trace("topic a: ")
    lines += append(tmp_path / "file", ["a", "b"] * 50)
    wait_for(lambda: len(setup.read("b")) == 100, "the allowed topic", 60)
    assert setup.worker.get("/connectors/s/offsets")["offsets"] == []
    setup.node.acls(f"--remove --force {denial}")
    setup.wait_for_health()
    wait_for(lambda: [one["offset"] for one in setup.worker.get("/connectors/s/offsets")["offsets"]]
             == [{"position": 2 * len(lines)}], "the last offset", 60)
    assert (setup.read("a"), setup.read("b")) == (["a"] * 100, ["b"] * 100)


@pytest.mark.slow
@pytest.mark.parametrize(("topic", "error"), [("t", "topic t: "), ("g-offsets", "its offset commit: ")])
def test_a_source_that_cannot_write_is_stalled_and_loses_nothing(new_setup, tmp_path, topic, error):
    setup = new_setup()
    setup.create("t")
    lines = append(tmp_path / "file", [f"first{number}" for number in range(100)])
    setup.worker.call("PUT", "/connectors/s/config", source("s", "t", tmp_path / "file"), 201)
    wait_for(lambda: setup.read("t") == lines, "the first lines", 60)
    denial = f"--deny-principal User:* --operation Write --topic {topic}"
    setup.node.acls(f"--add {denial}")
    lines += append(tmp_path / "file", [f"later{number}" for number in range(5000)])
    setup.wait_for_trace("The task is stalled")
    assert error in setup.trace()
    setup.node.acls(f"--remove --force {denial}")
    setup.wait_for_health()
    assert setup.read("t") == lines


@pytest.mark.slow
def test_a_stalled_source_names_its_deleted_topic(new_setup, tmp_path):
    setup = new_setup()
    setup.create("t")
    lines = append(tmp_path / "file", ["one"])
    setup.worker.call("PUT", "/connectors/s/config", source("s", "t", tmp_path / "file"), 201)
    wait_for(lambda: setup.read("t") == lines, "the first line", 60)
    setup.admin.delete_topics(["t"])["t"].result(30)
    lines = append(tmp_path / "file", ["two"])
    setup.wait_for_trace("topic t")
    setup.create("t")
    setup.wait_for_health()
    assert setup.read("t") == lines


def test_a_source_is_paused_once_its_offsets_are_stored(new_setup, tmp_path):
    setup = new_setup(offset_flush_interval_ms=HOUR)
    setup.create("t")
    lines = append(tmp_path / "file", ["one"])
    setup.worker.call("PUT", "/connectors/s/config", source("s", "t", tmp_path / "file"), 201)
    wait_for(lambda: setup.read("t") == lines, "the first line", 60)
    setup.worker.call("PUT", "/connectors/s/pause", status=202)
    setup.worker.wait_for_states("s", "PAUSED", "PAUSED")
    assert [one["offset"] for one in setup.worker.get("/connectors/s/offsets")["offsets"]] == [{"position": 4}]
