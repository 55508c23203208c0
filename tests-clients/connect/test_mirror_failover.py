"""MirrorMaker's records, checkpoints and synced group offsets through denials, recreated topics, rewinds and restarts.
Each test compares the records that a group reads after a failover with those that it had not read in the source."""

import json
import struct
import subprocess
import urllib.request

import confluent_kafka
import pytest
import readers
from confluent_kafka import ConsumerGroupTopicPartitions, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from martlet_server import BINARY, free_port, wait_for

SYNCS, CHECKPOINTS = "mm2-offset-syncs.west.internal", "east.checkpoints.internal"
STORED_KEY = b'["MirrorSourceConnector",{"cluster":"east","partition":0,"topic":"t"}]'


def values(prefix, first, end):
    return [f"{prefix}{number}".encode() for number in range(first, end)]


class Side:
    """A cluster of one node. Its topics have one partition."""

    def __init__(self, server):
        self.server = server
        server.start()
        self.client = {"bootstrap.servers": server.bootstrap, "log_level": 0}
        self.admin = AdminClient(self.client)

    def has(self, topic):
        return topic in self.admin.list_topics(timeout=30).topics

    def create(self, topic, **config):
        self.admin.create_topics([NewTopic(topic, 1, 1, config=config)])[topic].result(30)

    def delete(self, topic):
        self.admin.delete_topics([topic])[topic].result(30)

    def delete_before(self, topic, offset):
        for future in self.admin.delete_records([TopicPartition(topic, 0, offset)]).values():
            future.result(30)

    def write(self, topic, records, key=None):
        producer = confluent_kafka.Producer(self.client | {"enable.idempotence": True})
        for value in records:
            producer.produce(topic, value, key, partition=0)
        assert producer.flush(60) == 0

    def records(self, topic):
        if not self.has(topic):
            return []
        return readers.with_confluent(self.server.bootstrap, topic, 1, **{"fetch.wait.max.ms": 20})

    def read(self, topic, start=0):
        return [record.value for record in self.records(topic) if record.offset >= start]

    def commit(self, group, topic, offset):
        def accepted():
            request = ConsumerGroupTopicPartitions(group, [TopicPartition(topic, 0, offset)])
            return not self.admin.alter_consumer_group_offsets([request])[group].result(30).topic_partitions[0].error

        wait_for(accepted, f"commit of {group}")

    def committed(self, group, topic):
        try:
            reply = self.admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)])[group].result(30)
        except KafkaException as error:
            assert "COORDINATOR" in error.args[0].name(), error
            return None
        return next((one.offset for one in reply.topic_partitions if one.topic == topic and one.offset >= 0), None)

    def deny(self, operation, resource):
        self.server.acls(f"--add --allow-principal User:* --operation All {resource}")
        self.server.acls(f"--add --deny-principal User:* --operation {operation} {resource}")

    def allow(self, operation, resource):
        self.server.acls(f"--remove --force --deny-principal User:* --operation {operation} {resource}")


class Mirror:
    """`connect-mirror-maker` from east to west."""

    def __init__(self, folder, east, west):
        self.east, self.west, self.process = east, west, None
        self.file, self.output = folder / "mm2.properties", folder / "mm2.out"

    def start(self, **more):
        properties = {
            "clusters": "east, west", "east.bootstrap.servers": self.east.server.bootstrap,
            "west.bootstrap.servers": self.west.server.bootstrap, "east->west.enabled": "true",
            "replication.factor": 1, "sync.group.offsets.enabled": "true", "sync.topic.acls.enabled": "false",
            "emit.heartbeats.enabled": "false", "offset.storage.partitions": 1, "status.storage.partitions": 1,
            "offset.flush.interval.ms": 500,
        } | {f"{job}.interval.seconds": 1 for job in (
            "emit.checkpoints", "refresh.topics", "refresh.groups", "sync.group.offsets")
        } | {f"{topic}.replication.factor": 1 for topic in (
            "checkpoints.topic", "offset-syncs.topic", "offset.storage", "status.storage", "config.storage")
        } | {key.replace("_", "."): value for key, value in more.items()}
        self.run("connect-mirror-maker", properties)

    def start_in_worker(self, worker, source):
        """Runs the connectors in a distributed worker instead, with its default header converter."""
        url = f"http://127.0.0.1:{free_port()}"
        self.run("connect-distributed", {
            "bootstrap.servers": self.west.server.bootstrap, "group.id": "workers", "listeners": url,
            "key.converter": "ByteArrayConverter", "value.converter": "ByteArrayConverter",
            "offset.storage.partitions": 1, "status.storage.partitions": 1, "offset.flush.interval.ms": 500,
        } | {f"{kind}.storage.{key}": value for kind in ("config", "offset", "status")
             for key, value in (("topic", f"connect-{kind}"), ("replication.factor", 1))} | worker)
        common = {
            "source.cluster.alias": "east", "source.cluster.bootstrap.servers": self.east.server.bootstrap,
            "target.cluster.alias": "west", "target.cluster.bootstrap.servers": self.west.server.bootstrap,
            "topics": "t", "sync.group.offsets.enabled": "true", "sync.topic.acls.enabled": "false",
        } | {f"{job}.interval.seconds": "1" for job in ("emit.checkpoints", "sync.group.offsets")
        } | {f"{topic}replication.factor": "1" for topic in ("", "checkpoints.topic.", "offset-syncs.topic.")}

        def put(name, config):
            body = json.dumps(common | config | {"connector.class": name}).encode()
            request = urllib.request.Request(
                f"{url}/connectors/{name}/config", body, {"Content-Type": "application/json"}, method="PUT")
            try:
                return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60)
            except OSError:  # The worker is still starting.
                return None

        self.until(lambda: put("MirrorSourceConnector", source), "source connector")
        self.until(lambda: put("MirrorCheckpointConnector", {}), "checkpoint connector")

    def run(self, command, properties):
        self.file.write_text("".join(f"{key}={value}\n" for key, value in properties.items()))
        with open(self.output, "wb") as log:
            self.process = subprocess.Popen(
                [BINARY, command, self.file], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def stop(self):
        self.process.terminate()
        assert self.process.wait(60) == 0, self.log()

    def log(self):
        return self.output.read_text()

    def until(self, condition, what):
        try:
            return wait_for(condition, what, 90, 0.1)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.log()[-4000:]}") from None

    def copies(self, expected, topic="east.t"):
        self.until(lambda: self.west.read(topic) == expected, f"{len(expected)} records in {topic}")

    def resumes(self, group, expected, topic="east.t"):
        """Waits until a group that fails over reads exactly these records."""

        def unread():
            offset = self.west.committed(group, topic)
            return None if offset is None else self.west.read(topic, offset)

        self.until(lambda: unread() == expected, f"offset of {group} before {len(expected)} records")

    def checkpoints(self, group):
        """The source and target offsets of a group's checkpoints."""
        prefix = struct.pack(">h", len(group)) + group.encode()
        return [struct.unpack(">qq", one.value[2:18]) for one in self.west.records(CHECKPOINTS)
                if one.key.startswith(prefix)]

    def trace(self, connector):
        """The errors in the status of a connector's task, which must not have failed."""
        key = f"status-task-Mirror{connector}Connector-0".encode()
        statuses = [json.loads(one.value) for one in self.west.records("mm2-status.east.internal")
                    if one.key == key and one.value]
        assert all(status["state"] != "FAILED" for status in statuses), statuses
        return statuses[-1].get("trace") or "" if statuses else ""

    def reports(self, connector, text):
        self.until(lambda: text in self.trace(connector), f"error with {text}")

    def recovers(self):
        self.until(lambda: not self.trace("Source") and not self.trace("Checkpoint"), "recovery")


@pytest.fixture
def new_side(new_server):
    return lambda name: Side(new_server(
        name, authorizer_class_name="org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        allow_everyone_if_no_acl_found="true", group_initial_rebalance_delay_ms=0, offsets_topic_num_partitions=2))


@pytest.fixture
def east(new_side):
    """The source, with the records a0 to a999 in the topic t, and the group app at 900."""
    side = new_side("east")
    side.create("t")
    side.write("t", values("a", 0, 1000))
    side.commit("app", "t", 900)
    return side


@pytest.fixture
def west(new_side):
    return new_side("west")


@pytest.fixture
def mirror(tmp_path, east, west):
    mirror = Mirror(tmp_path, east, west)
    yield mirror
    if mirror.process:
        mirror.process.kill()
        mirror.process.wait()


def start(mirror, **more):
    mirror.start(**more)
    mirror.resumes("app", values("a", 900, 1000))


def test_a_denied_topic_and_group_do_not_stop_the_others(east, west, mirror):
    east.create("other")
    east.commit("second", "other", 0)
    start(mirror, refresh_groups_interval_seconds=600, refresh_topics_interval_seconds=600)
    east.deny("Read", "--topic t")
    east.deny("All", "--group app")
    mirror.reports("Source", "topic t: ")
    mirror.reports("Checkpoint", "group app in cluster east")
    east.write("t", values("a", 1000, 1100))
    east.write("other", values("b", 0, 100))
    east.commit("second", "other", 90)
    mirror.resumes("second", values("b", 90, 100), "east.other")

    east.allow("Read", "--topic t")
    east.allow("All", "--group app")
    east.commit("app", "t", 1050)
    mirror.copies(values("a", 0, 1100))
    mirror.resumes("app", values("a", 1050, 1100))
    mirror.recovers()


@pytest.mark.slow
def test_a_remote_topic_that_may_not_be_written_does_not_stop_the_others(east, west, mirror):
    """Its backlog exceeds what a task holds in memory, and no refresh takes it from the task."""
    east.create("u")
    mirror.start(**{"topics": "t,u", "refresh.topics.interval.seconds": 3600})
    mirror.copies(values("a", 0, 1000))
    mirror.until(lambda: west.has("east.u"), "both remote topics")
    west.deny("Write", "--topic east.u")
    large = values("x" * 10_000, 0, 5000)
    east.write("u", large)
    mirror.reports("Source", "output topic east.u")
    east.write("t", values("a", 1000, 1100))
    mirror.copies(values("a", 0, 1100))
    west.allow("Write", "--topic east.u")
    mirror.copies(large, "east.u")
    mirror.recovers()


@pytest.mark.slow
def test_a_record_that_is_too_large_holds_up_only_its_topic(east, west, mirror):
    east.create("u")
    mirror.start(**{"topics": "t,u", "sync.topic.configs.enabled": "false"})
    mirror.until(lambda: west.has("east.u"), "both remote topics")

    def limit(size):
        subprocess.run([BINARY, "configs", "--bootstrap-server", west.server.bootstrap, "--alter", "--topic", "east.u",
                        "--add-config", f"max.message.bytes={size}"], check=True)

    limit(1000)
    east.write("u", ["x" * 5000])
    mirror.reports("Source", "max.message.bytes")
    east.write("u", ["later"])
    east.write("t", values("a", 1000, 1100))
    mirror.copies(values("a", 0, 1100))
    limit(10_000)
    mirror.copies([b"x" * 5000, b"later"], "east.u")
    mirror.recovers()


@pytest.mark.slow
def test_a_group_that_the_target_denies_keeps_its_progress(east, west, mirror):
    east.commit("second", "t", 10)
    start(mirror)
    west.commit("app", "east.t", 990)
    # The mirror can still commit, but cannot see the consumer's offset.
    west.deny("Describe", "--group app")
    mirror.reports("Checkpoint", "group app in cluster west")
    east.commit("app", "t", 950)
    east.commit("second", "t", 20)
    mirror.resumes("second", values("a", 20, 1000))
    west.allow("Describe", "--group app")
    mirror.recovers()
    assert west.committed("app", "east.t") == 990


@pytest.mark.slow
@pytest.mark.parametrize(("operation", "connector"), [("Read", "Checkpoint"), ("Write", "Source")])
def test_denied_offset_syncs_are_retried(east, west, mirror, operation, connector):
    start(mirror)
    east.deny(operation, f"--topic {SYNCS}")
    east.write("t", values("a", 1000, 1500))
    east.commit("app", "t", 1400)
    mirror.reports(connector, f"topic {SYNCS}")
    mirror.copies(values("a", 0, 1500))
    east.allow(operation, f"--topic {SYNCS}")
    mirror.resumes("app", values("a", 1400, 1500))
    mirror.recovers()


@pytest.mark.slow
def test_denied_checkpoints_are_read_later(east, west, mirror):
    start(mirror)
    mirror.stop()
    # As compaction would. Only the earlier checkpoint now knows where the group is.
    east.delete(SYNCS)
    west.deny("Read", f"--topic {CHECKPOINTS}")
    east.commit("second", "t", 0)
    mirror.start()
    mirror.reports("Checkpoint", f"topic {CHECKPOINTS}")
    west.allow("Read", f"--topic {CHECKPOINTS}")
    mirror.resumes("second", values("a", 0, 1000))
    mirror.recovers()
    assert mirror.checkpoints("app")[-1] == (900, 900)


@pytest.mark.slow
def test_a_deleted_source_topic_is_reported_and_not_created_again(east, west, mirror):
    east.create("other")
    start(mirror, refresh_topics_interval_seconds=600)
    east.delete("t")
    mirror.reports("Source", "topic t: ")
    east.write("other", values("b", 0, 10))
    mirror.copies(values("b", 0, 10), "east.other")
    assert not east.has("t")
    east.create("t")
    east.write("t", values("c", 0, 10))
    mirror.copies(values("a", 0, 1000) + values("c", 0, 10))
    mirror.recovers()


def test_checkpoints_do_not_go_back_at_a_restart(east, west, mirror):
    start(mirror)
    east.write("t", values("a", 1000, 20_000))
    mirror.copies(values("a", 0, 20_000))
    mirror.stop()
    # A new group that lags far behind resumes exactly.
    east.commit("late", "t", 8000)
    mirror.start()
    mirror.resumes("late", values("a", 8000, 20_000))
    mirror.stop()
    # Without any syncs, a new group starts at the beginning, and the others stay where they are.
    east.delete(SYNCS)
    east.commit("later", "t", 9000)
    mirror.start()
    mirror.resumes("later", values("a", 0, 20_000))
    for group, offset in ("app", 900), ("late", 8000):
        emitted = mirror.checkpoints(group)
        assert emitted == sorted(emitted) and emitted[-1] == (offset, offset)
        assert west.committed(group, "east.t") == offset


@pytest.mark.parametrize("is_stopped", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_a_recreated_remote_topic_is_filled_again(east, west, mirror, is_stopped):
    start(mirror)
    if is_stopped:
        mirror.stop()
    # The new copy has other offsets than the first.
    east.delete_before("t", 500)
    west.delete("east.t")
    east.write("t", values("a", 1000, 3000))
    if is_stopped:
        mirror.start()
    mirror.resumes("app", values("a", 900, 3000))
    assert set(west.read("east.t")) == set(values("a", 500, 3000))
    assert mirror.checkpoints("app")[-1] == (900, west.committed("app", "east.t"))
    assert "copies t-0 again from offset 500" in mirror.log()


@pytest.mark.parametrize(("is_stopped", "count"), [
    (True, 1500),
    *(pytest.param(*case, marks=pytest.mark.slow) for case in [(True, 300), (False, 300), (False, 1500)])])
def test_a_recreated_source_topic_is_read_from_its_start(east, west, mirror, is_stopped, count):
    start(mirror, refresh_topics_interval_seconds=600)
    if is_stopped:
        mirror.stop()
    east.delete("t")
    east.create("t")
    east.write("t", values("b", 0, count))
    east.commit("app", "t", 100)
    if is_stopped:
        mirror.start(**{"east.consumer.auto.offset.reset": "latest"})
    mirror.copies(values("a", 0, 1000) + values("b", 0, count))
    mirror.resumes("app", values("b", 100, count))
    assert "reads t-0 from its start" in mirror.log()


def test_a_rewind_moves_only_the_mirrors_own_offsets(east, west, mirror):
    for group in "moved", "offline":
        east.commit(group, "t", 900)
    start(mirror)
    for group in "moved", "offline":
        mirror.resumes(group, values("a", 900, 1000))
    # This group has failed over, and a consumer has made progress.
    west.commit("moved", "east.t", 950)
    east.commit("moved", "t", 100)
    east.commit("app", "t", 100)
    mirror.resumes("app", values("a", 100, 1000))
    mirror.stop()
    east.commit("offline", "t", 200)
    mirror.start()
    mirror.resumes("offline", values("a", 200, 1000))
    assert mirror.checkpoints("moved")[-1] == (100, 100)
    assert west.committed("moved", "east.t") == 950


def test_records_that_retention_took_first_are_logged(east, west, mirror):
    start(mirror)
    mirror.stop()
    east.write("t", values("a", 1000, 1500))
    east.delete_before("t", 1400)
    mirror.start()
    mirror.copies(values("a", 0, 1000) + values("a", 1400, 1500))
    assert "missed up to 400 records of t-0: offset 1000 was deleted" in mirror.log()


@pytest.mark.slow
def test_an_offset_without_topic_ids_is_continued(east, west, mirror):
    """The offset is what Kafka and earlier versions store after a kill, 400 records before the last copied one."""
    start(mirror)
    mirror.stop()
    west.write("mm2-offsets.east.internal", [b'{"offset":599}'], STORED_KEY)
    mirror.start()
    mirror.copies(values("a", 0, 1000) + values("a", 600, 1000))
    mirror.resumes("app", values("a", 900, 1000))


@pytest.mark.slow
def test_a_migrated_source_is_not_copied_again(west, mirror, new_side):
    start(mirror)
    mirror.stop()
    mirror.east = new = new_side("new")
    new.create("t")
    new.write("t", values("a", 0, 1200))
    new.commit("app", "t", 1100)
    mirror.start()
    mirror.resumes("app", values("a", 1100, 1200))
    assert west.read("east.t") == values("a", 0, 1200)


@pytest.mark.slow
def test_groups_resume_exactly_in_a_transactional_topic(east, west, mirror):
    producer = confluent_kafka.Producer(east.client | {"transactional.id": "one"})
    producer.init_transactions(60)
    for batch in range(30):
        producer.begin_transaction()
        for value in values(f"x{batch}-", 0, 7):
            producer.produce("t", value, partition=0)
        producer.flush(60)
        (producer.abort_transaction if batch % 3 == 1 else producer.commit_transaction)(60)
    committed = east.records("t")
    groups = {f"at{index}": committed[index].offset for index in (1000, 1007, 1060, len(committed) - 1)}
    for group, offset in groups.items():
        east.commit(group, "t", offset)
    mirror.start(**{"east.consumer.isolation.level": "read_committed"})
    for group, offset in groups.items():
        mirror.resumes(group, [record.value for record in committed if record.offset >= offset])


@pytest.mark.slow
def test_groups_resume_exactly_with_exactly_once_delivery(east, west, mirror):
    """The markers of the mirror's own transactions take offsets in the remote topic."""
    mirror.start_in_worker(
        {"exactly.once.source.support": "enabled"}, {"source.consumer.isolation.level": "read_committed"})
    mirror.resumes("app", values("a", 900, 1000))
    for first in range(1000, 1300, 100):
        east.write("t", values("a", first, first + 100))
        mirror.copies(values("a", 0, first + 100))
    assert west.records("east.t")[-1].offset > 1299
    east.commit("app", "t", 1150)
    mirror.resumes("app", values("a", 1150, 1300))


@pytest.mark.slow
def test_syncs_of_a_replaced_target_are_not_used(east, west, mirror, new_side):
    start(mirror)
    mirror.stop()
    east.delete_before("t", 500)
    east.write("t", values("a", 1000, 2000))
    # The old syncs are then the only ones.
    east.deny("Write", f"--topic {SYNCS}")
    mirror.west = new_side("north")
    mirror.start()
    mirror.copies(values("a", 500, 2000))
    mirror.resumes("app", values("a", 500, 2000))
    east.allow("Write", f"--topic {SYNCS}")
    mirror.resumes("app", values("a", 900, 2000))
    assert max(downstream for _, downstream in mirror.checkpoints("app")) == 400


@pytest.mark.slow
def test_a_recreated_remote_topic_resets_its_groups_while_the_source_is_down(east, west, mirror):
    """A round of checkpoints then waits for the source for an hour."""
    start(mirror, **{"east.admin.default.api.timeout.ms": 3_600_000})
    east.server.kill()
    west.delete("east.t")
    west.create("east.t")
    west.write("east.t", values("b", 0, 1000))
    mirror.resumes("app", values("b", 0, 1000))


@pytest.mark.slow
def test_an_offset_without_topic_ids_gets_them_while_its_topic_is_idle(east, west, mirror):
    start(mirror)
    mirror.stop()
    offsets = "mm2-offsets.east.internal"
    west.write(offsets, [json.dumps({"offset": 999})], STORED_KEY)
    mirror.start()
    mirror.until(lambda: b"martlet.source.topic" in [
        one.value for one in west.records(offsets) if one.key == STORED_KEY][-1], "an offset with topic IDs")
    mirror.stop()
    east.delete("t")
    east.create("t")
    east.write("t", values("b", 0, 1500))
    mirror.start()
    mirror.copies(values("a", 0, 1000) + values("b", 0, 1500))


@pytest.mark.slow
def test_an_outage_of_the_source_is_reported_and_repeats_nothing(east, west, mirror):
    start(mirror, refresh_topics_interval_seconds=600, refresh_groups_interval_seconds=600,
          **{f"east.admin.{key}.timeout.ms": 3000 for key in ("request", "default.api")})
    east.server.stop()
    mirror.reports("Source", "cluster east")
    mirror.reports("Checkpoint", "group app in cluster east")
    east.server.start()
    east.write("t", values("a", 1000, 1100))
    east.commit("app", "t", 1050)
    mirror.resumes("app", values("a", 1050, 1100))
    assert west.read("east.t") == values("a", 0, 1100)
    mirror.recovers()


@pytest.mark.slow
def test_routed_records_do_not_depend_on_the_remote_topic(east, west, mirror):
    west.create("routed")
    mirror.start_in_worker({}, {
        "transforms": "route", "transforms.route.type": "RegexRouter", "transforms.route.regex": ".*",
        "transforms.route.replacement": "routed"})
    mirror.copies(values("a", 0, 1000), "routed")
    west.delete("east.t")
    # The denial starts the partition again, which inspects both topics.
    east.deny("Read", "--topic t")
    mirror.until(lambda: "retrying topic t" in mirror.log(), "denial")
    east.allow("Read", "--topic t")
    east.write("t", values("a", 1000, 1100))
    mirror.copies(values("a", 0, 1100), "routed")
