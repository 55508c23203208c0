"""The guide on rolling back a migration, with Martlet and with Apache Kafka 2.8 as the old cluster."""

import contextlib
import os
import re
import subprocess
import urllib.request

import confluent_kafka
import pytest
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, NewPartitions

import readers
from linking import ALONE, OTHER_CLUSTER_ID, Link, client, create_topic
from martlet_server import BINARY, ROOT, free_port, wait_for
from test_link_schema_ids import Registry
from zookeeper_kafka import ZooKeeperKafka, needs_kafka_2_8

pytestmark = pytest.mark.slow
PAGE = (ROOT / "docs/operations/rolling-back-a-migration.md").read_text()
END_LINK, CONFIGURE, MIRROR, WAIT, COMPARE_LAG, COMPARE_DATA = re.findall(r"```sh\n(.*?)```", PAGE, re.S)
COMPACT = {"cleanup.policy": "compact"}


class Operator:
    """Runs the page's commands."""

    def __init__(self, folder, old, new):
        (folder / "bin").mkdir()
        (folder / "bin/martlet").symlink_to(BINARY)
        self.folder, self.metrics = folder, f"127.0.0.1:{free_port()}"
        self.environment = os.environ | {
            "PATH": f"{folder}/bin:{os.environ['PATH']}", "OLD": old.bootstrap, "NEW": new.bootstrap,
            "METRICS": self.metrics}

    def run(self, script):
        done = subprocess.run(["bash", "-ec", script], cwd=self.folder, env=self.environment, capture_output=True,
                              text=True, timeout=240, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    @contextlib.contextmanager
    def mirror(self):
        with open(self.folder / "mirror.out", "ab") as log:
            process = subprocess.Popen(
                ["bash", "-c", f"exec {MIRROR}"], cwd=self.folder, env=self.environment, stdout=log, stderr=log)
        try:
            yield
            process.terminate()
            process.wait(120)
        finally:
            process.kill()
            process.wait()
            print((self.folder / "mirror.out").read_text()[-5000:])

    def get(self, path):
        try:
            with urllib.request.urlopen(f"http://{self.metrics}{path}", timeout=60) as response:
                return response.read().decode()
        except OSError:
            return ""

    def reports(self, text):
        wait_for(lambda: text in self.get("/connectors?expand=status"), f"trace with '{text}'", 120, 0.3)

    def rejects(self, *texts):
        """Waits for these reports, which must keep the wait loop from ending."""
        for text in texts:
            self.reports(text)
        assert self.run(WAIT.replace("sleep 1", "echo waiting; break")) == "waiting\n"


def produce(cluster, topic, pairs, partition=0, outcome=None):
    """Writes keys and values, in a transaction if `outcome` is `commit` or `abort`."""
    producer = confluent_kafka.Producer(client(cluster) | ({"transactional.id": "shop"} if outcome else {}))
    errors = []
    if outcome:
        producer.init_transactions(120)
        producer.begin_transaction()
    for key, value in pairs:
        producer.produce(topic, value, key, partition, headers={"of": key}, on_delivery=lambda e, _: errors.append(e))
    assert producer.flush(120) == 0 and not any(errors), errors
    if outcome:
        getattr(producer, f"{outcome}_transaction")(120)
    if outcome == "commit":
        # The marker is written after the response.
        last = pairs[-1][0].encode()
        wait_for(lambda: any(one.key == last for one in records(cluster, topic)), "commit marker", 120, 0.1)


def named(prefix, count):
    return [(f"{prefix}{number}", "value") for number in range(count)]


def records(cluster, topic):
    partitions = AdminClient(client(cluster)).list_topics(timeout=60).topics[topic].partitions
    return readers.with_confluent(cluster.bootstrap, topic, len(partitions), log_level=0)


def contents(cluster, topic):
    """Returns everything but the offsets."""
    return [one._replace(offset=0) for one in records(cluster, topic)]


def commit(cluster, group, offset):
    with contextlib.closing(confluent_kafka.Consumer(client(cluster) | {"group.id": group})) as consumer:
        consumer.committed([TopicPartition("orders", 0)], 120)
        consumer.commit(offsets=[TopicPartition("orders", 0, offset)], asynchronous=False)


def unread(cluster, group):
    """Returns the keys that a group has yet to read in orders-0, or None without an offset."""
    with contextlib.closing(confluent_kafka.Consumer(client(cluster) | {"group.id": group})) as consumer:
        offset = consumer.committed([TopicPartition("orders", 0)], 120)[0].offset
    found = [one.key for one in records(cluster, "orders") if one.partition == 0 and one.offset >= offset]
    return found if offset >= 0 else None


@pytest.fixture(params=["martlet", pytest.param("kafka_2_8", marks=needs_kafka_2_8)])
def old(request, tmp_path, new_cluster):
    if request.param == "martlet":
        cluster = new_cluster(1, "old", **ALONE)
        cluster.start(120)
        yield cluster
    else:
        with ZooKeeperKafka(tmp_path / "kafka", size=1) as cluster:
            yield cluster


@pytest.fixture
def new(new_cluster):
    settings = ALONE | {"martlet.gateway.listener": f"http://127.0.0.1:{free_port()}"}
    cluster = new_cluster(1, "new", cluster_id=OTHER_CLUSTER_ID, **settings)
    cluster.start(120)
    cluster.registry = Registry(settings["martlet.gateway.listener"])
    cluster.registry.reach([])
    return cluster


def delete_topic(cluster, topic):
    admin = AdminClient(client(cluster))
    admin.delete_topics([topic])[topic].result(120)


def migrate(old, new, topics="orders.*", **settings):
    link = Link(new, "old")
    link.create(old.bootstrap, "--topics", topics, settings={"acls": "none"} | settings)
    link.run("promote")


def test_the_old_cluster_gets_the_later_records_and_positions(old, new, tmp_path):
    create_topic(old, "orders", 2)
    create_topic(old, "orders-idle")
    create_topic(old, "orders-state", config=COMPACT)
    create_topic(old, "_schemas", config=COMPACT)
    produce(old, "_schemas", [(
        '{"keytype":"SCHEMA","subject":"stock","version":1,"magic":1}',
        '{"subject":"stock","version":1,"id":1,"schema":"\\"int\\"","deleted":false}')])
    produce(old, "orders", named("a", 10), outcome="commit")
    produce(old, "orders", named("b", 9))
    produce(old, "orders-idle", named("i", 3))
    produce(old, "orders-state", named("k", 3))
    for group, offset in {"still": 4, "slow": 2, "waiting": 20, "shop": 20, "done": 15}.items():
        commit(old, group, offset)
    migrate(old, new)

    produce(new, "orders", named("aborted", 5), outcome="abort")
    produce(new, "orders", named("c", 10), outcome="commit")
    produce(new, "orders", named("d", 10), outcome="commit")
    produce(new, "orders", named("e", 3), partition=1)
    admin = AdminClient(client(new))
    admin.create_partitions([NewPartitions("orders", 3)])["orders"].result(120)
    produce(new, "orders", named("f", 3), partition=2)
    produce(new, "orders-state", [("k0", None), ("k1", "changed")])
    create_topic(new, "orders-new")
    produce(new, "orders-new", named("n", 3))
    assert new.registry.register("users") == 2
    offsets = {one.key: one.offset for one in records(new, "orders")}
    moved = {"slow": 13, "joined": 7, "shop": offsets[b"d4"], "done": offsets[b"d9"] + 2}
    for group, offset in moved.items():
        commit(new, group, offset)

    topics = ["orders", "orders-idle", "orders-state", "orders-new", "_schemas"]
    groups = ["still", "waiting", *moved]
    operator = Operator(tmp_path, old, new)
    operator.run(END_LINK + CONFIGURE)
    with operator.mirror():
        operator.run(WAIT)
        for topic in topics:
            assert contents(old, topic) == contents(new, topic), topic
        wait_for(lambda: all(unread(old, one) == unread(new, one) for one in groups), "translated offsets", 180, 1)
        assert [len(unread(old, one)) for one in groups] == [35, 20, 27, 32, 6, 0]
        assert operator.run(COMPARE_LAG).count("shop ") >= 2

    produce(new, "orders", named("g", 3))
    produce(new, "orders-idle", named("j", 2))
    commit(new, "shop", records(new, "orders")[40].offset)
    with operator.mirror():
        operator.run(WAIT)
        for topic in topics:
            assert contents(old, topic) == contents(new, topic), topic
        wait_for(lambda: unread(old, "shop") == [b"g1", b"g2"], "translated offset", 180, 1)
    produce(old, "orders", named("h", 1), outcome="commit")
    assert unread(old, "done") == [b"g0", b"g1", b"g2", b"h0"]


def test_partitions_beyond_the_report_start_at_their_promotion_points(old, new, tmp_path):
    create_topic(old, "orders", 252)
    for partition in (0, 251):
        produce(old, "orders", named("a", 3), partition)
    migrate(old, new)
    for partition in (0, 250, 251):
        produce(new, "orders", named("b", 2), partition)
    operator = Operator(tmp_path, old, new)
    operator.run(CONFIGURE.replace(", _schemas", ""))
    with operator.mirror():
        operator.run(WAIT)
    assert contents(old, "orders") == contents(new, "orders")


def test_linked_topics_and_expired_tombstones_are_not_copied(old, new, tmp_path):
    create_topic(old, "orders")
    create_topic(old, "orders-state", config=COMPACT | {"delete.retention.ms": 1})
    produce(old, "orders", named("a", 3))
    produce(old, "orders-state", named("k", 3))
    link = Link(new, "old")
    link.create(old.bootstrap, "--topics", "orders.*", settings={"acls": "none", "tombstone.check.enable": "false"})
    link.run("promote", "--topics", "orders-state")
    produce(new, "orders-state", [("k1", "changed")])
    operator = Operator(tmp_path, old, new)
    # With the default, the state of the link must not be copied.
    operator.run(CONFIGURE.replace(", _schemas", "").replace("sync.topic.configs.enabled = false", ""))
    with operator.mirror():
        operator.reports("would circle")
        operator.reports("delete.retention.ms ago")
        assert re.search(r"^martlet_mirror_caught_up.* 0", operator.get("/metrics"), re.M)
        assert [len(records(old, topic)) for topic in ("orders", "orders-state")] == [3, 3]
        link.run("promote")
        produce(new, "orders", named("b", 2))
        delete_topic(old, "orders-state")
        wait_for(lambda: "delete.retention.ms ago" not in operator.get("/connectors?expand=status"), "recovery", 180, 1)
        operator.run(WAIT)
        for topic in ("orders", "orders-state"):
            assert contents(old, topic) == contents(new, topic), topic


def test_a_second_migration_is_rolled_back_too(old, new, tmp_path):
    create_topic(old, "orders")
    produce(old, "orders", named("a", 3))
    operator = Operator(tmp_path, old, new)
    for prefix in "bc":
        migrate(old, new)
        produce(new, "orders", named(prefix, 2), outcome="commit")
        operator.run(END_LINK + CONFIGURE.replace(", _schemas", ""))
        with operator.mirror():
            operator.run(WAIT)
        assert contents(old, "orders") == contents(new, "orders")
        delete_topic(new, "orders")


def test_topics_return_under_names_that_other_mirrors_omit_or_change(old, new, tmp_path):
    promoted = ["orders", "orders.replica", "orders-heartbeats", "orders.heartbeats", "heartbeats", "old.heartbeats"]
    added = ["orders-new.replica", "orders-new-heartbeats"]
    for topic in promoted:
        create_topic(old, topic)
        produce(old, topic, named("a", 3))
    migrate(old, new, "orders.*|.*heartbeats")
    for topic in added:
        create_topic(new, topic)
    for topic in promoted + added:
        produce(new, topic, named("b", 2))
    operator = Operator(tmp_path, old, new)
    operator.run(CONFIGURE.replace("_schemas", ".*heartbeats"))
    with operator.mirror():
        operator.run(WAIT)
    for topic in promoted + added:
        assert contents(old, topic) == contents(new, topic), topic
    names = AdminClient(client(old)).list_topics(timeout=60).topics
    assert [name for name in names if name.startswith("new.") and not name.endswith(".internal")] == []


def test_promoted_topics_that_a_file_cannot_return_are_reported(old, new, tmp_path):
    internal = ["__orders", "orders.checkpoints.internal"]
    for topic in ["orders", "orders.replica", "orders-heartbeats", *internal]:
        create_topic(old, topic)
    migrate(old, new, ".*orders.*", **{"topics.exclude": "none"})
    operator = Operator(tmp_path, old, new)
    file = CONFIGURE.replace("_schemas", "__orders")
    failure = "promoted topic {} does not return to cluster old, because {}".format
    operator.run(file.replace("RollbackReplicationPolicy", "IdentityReplicationPolicy"))
    with operator.mirror():
        operator.rejects(failure("orders-heartbeats", "the flow is not a rollback"))
    operator.run(file.replace("topics.exclude =\n", ""))
    with operator.mirror():
        operator.rejects(
            failure("orders.replica", "the default of topics.exclude"),
            *(failure(topic, "its name is that of an internal topic") for topic in internal))
    operator.run(file.replace("topics.exclude =", f"topics.exclude = orders.replica, {', '.join(internal)}"))
    with operator.mirror():
        operator.run(WAIT)


def test_an_identity_flow_does_not_start_on_a_promoted_topic(old, new, tmp_path):
    create_topic(old, "orders")
    produce(old, "orders", named("a", 3))
    migrate(old, new)
    produce(new, "orders", named("b", 2))
    operator = Operator(tmp_path, old, new)
    operator.run(CONFIGURE.replace("RollbackReplicationPolicy", "IdentityReplicationPolicy"))
    with operator.mirror():
        operator.rejects("Set replication.policy.class to RollbackReplicationPolicy")
    assert len(records(old, "orders")) == 3


def test_recreated_topics_are_not_appended(old, new, tmp_path):
    def recreate(topic):
        delete_topic(new, topic)
        create_topic(new, topic, config=COMPACT)
        produce(new, topic, named("b", 2))

    partitions = {"orders-before": 1, "orders-during": 1, "orders-shrunk": 2}
    for topic, count in partitions.items():
        create_topic(old, topic, count, COMPACT)
        produce(old, topic, named("a", 3), count - 1)
    migrate(old, new)
    recreate("orders-before")
    recreate("orders-shrunk")
    produce(new, "orders-during", named("c", 1))
    operator = Operator(tmp_path, old, new)
    operator.run(END_LINK + CONFIGURE)
    with operator.mirror():
        operator.rejects("orders-before-0 has records in cluster old", "2 partitions in cluster old, but only 1")
        wait_for(lambda: len(records(old, "orders-during")) == 4, "appended record", 120, 0.3)
        recreate("orders-during")
        operator.rejects("orders-during-0 has records in cluster old")
        assert [len(records(old, topic)) for topic in partitions] == [3, 4, 3]
        for topic in partitions:
            delete_topic(old, topic)
        operator.run(WAIT)
    for topic in partitions:
        assert contents(old, topic) == contents(new, topic), topic


def test_append_times_are_not_replaced(old, new, tmp_path):
    create_topic(old, "orders", config={"message.timestamp.type": "LogAppendTime"})
    produce(old, "orders", named("a", 3))
    migrate(old, new)
    produce(new, "orders", named("b", 2))
    operator = Operator(tmp_path, old, new)
    operator.run(END_LINK + CONFIGURE)
    with operator.mirror():
        operator.rejects("message.timestamp.type=LogAppendTime in cluster old")
        assert len(records(old, "orders")) == 3
        operator.run(
            "martlet configs --bootstrap-server $OLD --alter --topic orders"
            " --add-config message.timestamp.type=CreateTime")
        operator.run(WAIT)
    assert contents(old, "orders") == contents(new, "orders")


@needs_kafka_2_8
def test_an_old_message_format_is_rejected_in_kafka_2_8(new, tmp_path):
    with ZooKeeperKafka(tmp_path / "kafka", size=1) as old:
        create_topic(old, "orders", config={"message.format.version": "0.10.2"})
        migrate(old, new)
        produce(new, "orders", named("b", 2))
        operator = Operator(tmp_path, old, new)
        operator.run(END_LINK + CONFIGURE)
        with operator.mirror():
            operator.rejects("message.format.version=0.10.2")
            operator.run(
                "martlet configs --bootstrap-server $OLD --alter --topic orders"
                " --add-config message.format.version=0.11.0")
            operator.run(WAIT)
        assert contents(old, "orders") == contents(new, "orders")


def test_unreadable_promotion_points_repeat_no_records(old, new_cluster, tmp_path):
    new = new_cluster(1, "new", cluster_id=OTHER_CLUSTER_ID, **ALONE, **{
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found": "true"})
    new.start(120)
    create_topic(old, "orders")
    produce(old, "orders", named("a", 3))
    migrate(old, new)
    operator = Operator(tmp_path, old, new)
    allow = "martlet acls --bootstrap-server $NEW --add --allow-principal User:ANONYMOUS --topic orders --operation "
    operator.run(END_LINK + CONFIGURE + allow + "Read")
    with operator.mirror():
        operator.rejects("Allow DescribeConfigs on it")
        operator.run(allow + "DescribeConfigs")
        operator.run(WAIT)
    assert contents(old, "orders") == contents(new, "orders")


def test_the_comparison_counts_each_difference(old, new, tmp_path):
    for cluster in (old, new):
        create_topic(cluster, "orders", 2)
        create_topic(cluster, "orders-equal", config=COMPACT)
        create_topic(cluster, "orders-state", config=COMPACT)
        produce(cluster, "orders", [*named("a", 2), ("binary", b"\xff\t\n")])
        produce(cluster, "orders-state", named("k", 3))
    create_topic(old, "orders-deleted")
    produce(new, "orders", named("aborted", 5), outcome="abort")
    produce(new, "orders", named("b", 2), partition=1)
    produce(old, "orders", named("a", 1))
    produce(old, "orders-equal", [("k0", "first"), ("k0", "last"), ("k1", "first"), ("k1", None)])
    produce(new, "orders-equal", [("k0", "last")])
    produce(new, "orders-state", [("k0", None), ("k1", "changed")])
    lines = Operator(tmp_path, old, new).run(COMPARE_DATA).splitlines()
    assert [line for line in lines if line.startswith("orders")] == [
        "orders-deleted: only in the old cluster", "orders: 3 in both, 2 missing, 1 extra",
        "orders-equal: 1 in both, 0 missing, 0 extra", "orders-state: 1 in both, 1 missing, 2 extra"]
