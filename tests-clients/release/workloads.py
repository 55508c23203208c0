"""Workloads that run until they are told to finish, and then account for every record.

To add one, subclass `Workload`, list it in test_all_features.py, and show in test_checkers.py that its checker
can fail.
"""

import contextlib
import json
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import threading

import confluent_kafka
from confluent_kafka.admin import AclOperation, AdminClient, ResourceType

import iceberg_readers
import lake
import linking
import numbered_load
import readers
import test_share_soak
import tiered
import wire
from connect_worker import ConnectWorker
from fault_proxy import NODE_NETWORK
from martlet_server import BINARY, ROOT, free_port, wait_for
from postgres_server import PostgresServer
from secured_cluster import SecuredCluster
from share_queues import configure_group, lags, martlet, worker_command
from test_chaos import PARTITIONS
from test_exactly_once import Copier
from test_postgres import source

TIMEOUT = 180
# Local disks hold little of such a topic, so they level off, and the checkers read most records from the store.
# A leader needs memory for each segment in the store, so a topic that never expires must not have thousands.
TIERED = tiered.SMALL_SEGMENTS | {"internal.segment.bytes": 1 << 18, "local.retention.bytes": 65536}
# A batch must fit into a segment.
SMALL_BATCHES = {"batch.size": 8192}


class Load(numbered_load.Load):
    """Produces 24 records a second: those that `record` returns, or numbered ones. Partition -1 selects by key."""

    def __init__(self, cluster, topic, partition=0, record=None):
        super().__init__(cluster, topic, partition, pause=0.5, burst=12, **SMALL_BATCHES)
        self.record = record or self.record


class Repeated(threading.Thread):
    """Calls a function at an interval until `ending` is set or the function fails."""

    def __init__(self, function, seconds):
        super().__init__(daemon=True)
        self.function, self.seconds, self.ending, self.failed = function, seconds, threading.Event(), []

    def run(self):
        try:
            while not self.ending.wait(self.seconds):
                self.function()
        except Exception as failure:  # reported by `Workload.assert_running`
            self.failed.append(failure)


class Workload(contextlib.ExitStack):
    """It is created before the nodes start. As a context manager, it stops its processes and threads."""

    # The topic and the number of partitions that grow while the workload makes progress.
    output = None
    has_records = True

    def __init__(self, cluster, topic_config):
        super().__init__()
        self.cluster, self.topic_config, self.threads = cluster, topic_config, []
        self.name = type(self).__name__
        self.folder = cluster.folder / self.name
        self.folder.mkdir()

    def node_settings(self):
        """Returns further settings of a node. It is called for each node."""
        return {}

    def start(self):
        raise NotImplementedError

    def faults(self):
        """Returns functions that each disturb the workload's own processes."""
        return []

    def verifications(self):
        """Returns functions that run Martlet's own verifications, which must find no difference."""
        return []

    def finish(self):
        """Checks all records after the threads have ended, and returns a summary."""
        raise NotImplementedError

    def positions(self):
        """Returns numbers that all grow while the workload makes progress."""
        self.assert_running()
        return self.offsets(tiered.LATEST)

    def offsets(self, timestamp):
        # librdkafka's admin client would keep querying former leaders.
        found = [wire.stable_offsets(node.port, *self.output, timestamp) for node in self.cluster.nodes
                 if node.is_broker and node.is_up()]
        return [max(offsets) for offsets in zip(*found, strict=True)]

    def assert_running(self):
        assert [failure for thread in self.threads for failure in thread.failed] == [], self.name

    def create(self, topic, partitions=1, config=None):
        linking.create_topic(self.cluster, topic, partitions, self.topic_config | (config or {}))

    def run(self, thread):
        self.threads.append(thread)
        self.callback(thread.ending.set)
        thread.start()
        return thread

    def join(self):
        """Ends the threads in the order in which they started."""
        for thread in self.threads:
            thread.ending.set()
            thread.join(TIMEOUT)
            assert not thread.is_alive(), f"{thread} of {self.name} has not ended"
            assert not getattr(thread, "left", 0), f"records of {self.name} were not acknowledged"
        self.assert_running()

    def tool(self, *arguments, check=True):
        return martlet(self.cluster, *arguments, *self.cluster.tool_options, check=check)

    def read(self, topic, partitions=1):
        """Returns a topic's committed records."""
        return readers.with_confluent(self.cluster.bootstrap, topic, partitions, log_level=0, **self.settings)

    @property
    def settings(self):
        return self.cluster.client_settings


def await_progress(workloads):
    """Waits until each workload has done further work."""

    def available(workload):
        return wait_for(lambda: min(found := workload.positions()) >= 0 and found,
                        f"leaders for {workload.name}", TIMEOUT, 0.5)

    for workload, before in [(workload, available(workload)) for workload in workloads if workload.has_records]:
        wait_for(lambda one=workload, before=before: all(map(int.__gt__, one.positions(), before)),
                 f"progress of {workload.name} from {before}", TIMEOUT, 0.5)


class Numbered(Workload):
    """Idempotent producers, and a consumer that follows them."""

    output = ("load", PARTITIONS)

    def start(self):
        self.create(*self.output)
        self.loads = [self.run(Load(self.cluster, "load", partition)) for partition in range(PARTITIONS)]
        self.follower = self.run(numbered_load.Follower(self.cluster, *self.output))

    def verifications(self):
        return [self.scrub, self.compare_replicas]

    def scrub(self):
        self.tool("scrub", "start", "--wait")

    def compare_replicas(self):
        self.tool("replica-verification", "--once", "--time=-2", "--topics-include=archive|fleeting")

    def finish(self):
        numbered_load.check(self.cluster, self.loads, [self.follower.lines])
        return f"{sum(load.count for load in self.loads)} records"


def check_old_record(load, offset, message):
    assert message is not None, f"no record at offset {offset} within {TIMEOUT} s"
    assert (message.error(), message.offset(), message.value()) == (None, offset, load.record(offset)[1])


class Tiering(Workload):
    """Reads records at random offsets, most of which are only in the store."""

    def start(self):
        self.create("history", 1, {"internal.segment.bytes": 16384, "local.retention.bytes": 1})
        self.load, self.reads, self.chance = self.run(Load(self.cluster, "history")), 0, random.Random(0)
        self.consumer = confluent_kafka.Consumer(linking.client(self.cluster) | {
            "group.id": "unused", "enable.auto.commit": False, "auto.offset.reset": "error", "check.crcs": True,
            "queued.min.messages": 1, "max.partition.fetch.bytes": 16384, "socket.timeout.ms": 5000,
            "reconnect.backoff.max.ms": 500})
        self.run(Repeated(self.read_one, 0.5))

    def read_one(self):
        offset = self.chance.randrange(max(1, self.load.acknowledged_count()))
        self.consumer.assign([confluent_kafka.TopicPartition("history", 0, offset)])
        check_old_record(self.load, offset, self.consumer.poll(TIMEOUT))
        self.reads += 1

    def positions(self):
        self.assert_running()
        return [self.load.acknowledged_count(), self.reads]

    def verifications(self):
        return [self.verify_the_store]

    def verify_the_store(self):
        command = [BINARY, "remote-storage", "verify", "--deep", "--config", self.cluster.node(1).config]
        done = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT, check=False)
        # Uploads and deletions in progress are orphans, for which it exits with 2.
        assert done.returncode in (0, 2), done.stdout + done.stderr

    def finish(self):
        self.consumer.close()
        wait_for(lambda: all(tiered.local_bytes(node, "history") <= 2 * 16384 for node in self.cluster.nodes),
                 "deletion of the uploaded segments", TIMEOUT, 0.2)
        numbered_load.check(self.cluster, [self.load])
        return f"{self.load.count} records, {self.reads} reads at random offsets"


def check_copy(seen, loads):
    for load in loads:
        copied = [one.value for one in seen if one.partition == load.partition]
        wrong = [number for number, value in enumerate(copied) if value != load.record(number)[1]]
        assert not wrong, f"record {wrong[0]} of partition {load.partition} is {copied[wrong[0]][:20]}"
        assert len(copied) == load.count, f"{len(copied)} of {load.count} records in partition {load.partition}"


class Transactions(Workload):
    """A process copies a topic exactly once. It aborts every fourth transaction, and is killed."""

    output = ("copy", 2)

    def start(self):
        self.create("original", 2)
        self.create(*self.output)
        self.loads = [self.run(Load(self.cluster, "original", partition)) for partition in range(2)]
        self.copier = Copier([
            sys.executable, ROOT / "tests-clients/support/copier.py", self.cluster.bootstrap, "original", "copy",
            "copiers", "copier", json.dumps(self.settings | SMALL_BATCHES), 4], self.folder)
        self.callback(self.copier.kill)
        self.copier.start()

    def faults(self):
        return [self.kill_the_copier]

    def kill_the_copier(self):
        self.copier.kill()

    def positions(self):
        self.copier.ensure()
        return super().positions()

    def committed(self):
        self.copier.ensure()
        admin = AdminClient(linking.client(self.cluster))
        found = admin.list_consumer_group_offsets(
            [confluent_kafka.ConsumerGroupTopicPartitions("copiers")], require_stable=True, request_timeout=TIMEOUT)
        return sum(one.offset for one in found["copiers"].result().topic_partitions)

    def finish(self):
        count = sum(load.count for load in self.loads)
        wait_for(lambda: self.committed() >= count, "copy of all records", TIMEOUT, 0.5)
        # The markers of the last transaction may reach the offsets before the records.
        wait_for(lambda: len(self.read(*self.output)) >= count, f"{count} committed records", TIMEOUT, 2)
        seen = self.read(*self.output)
        check_copy(seen, self.loads)
        return f"{count} records, {sum(self.positions()) - count} aborted records and markers"


def keyed(number):
    """Most keys change all the time. Every tenth record has a key that then rests for a quarter of an hour."""
    key = b"hot %d" % (number % 50) if number % 10 else b"cold %d" % (number // 10 % 2000)
    return key, None if number % 7 == 0 else b"%d " % number + b"x" * 200


def check_compacted(seen, count):
    assert [one for one in seen if (one.key, one.value) != keyed(one.offset)] == [], "records at wrong offsets"
    written, found = dict(map(keyed, range(count))), {one.key: one.value for one in seen}
    assert [key for key in written if found.get(key) != written[key]] == [], "keys without their last value"


class Compaction(Workload):
    """Updates and deletes the keys of a compacted topic."""

    output = ("compacted", 1)

    def start(self):
        self.create("compacted", 1, {
            "cleanup.policy": "compact", "internal.segment.bytes": 16384, "min.cleanable.dirty.ratio": 0.05,
            "delete.retention.ms": 300_000, "local.retention.bytes": -2})
        self.load = self.run(Load(self.cluster, "compacted", record=keyed))

    def finish(self):
        # One record for each key, and the newest segments, which the cleaner has not reached.
        limit = len(dict(map(keyed, range(self.load.count)))) + 400
        wait_for(lambda: len(self.read("compacted")) < limit, "compaction", TIMEOUT, 1)
        seen = self.read("compacted")
        check_compacted(seen, self.load.count)
        return f"{self.load.count} records, compacted to {len(seen)}"


def check_queue(log, dead, count):
    deliveries = test_share_soak.check(log, dead, count, Queue.KEYS)
    exhausted = [number for number in dead if test_share_soak.kind(number) in ("ok", "retry")]
    assert len(exhausted) <= count // 1000, f"faults have used up the deliveries of {exhausted}"
    return deliveries


class Queue(Workload):
    """Swift workers of a share group with key order accept, release and reject records, and are killed."""

    KEYS = 20

    def start(self):
        self.create("jobs", 2)
        self.create("dlq.jobs", 1, {"errors.deadletterqueue.group.enable": "true"})
        configure_group(self.cluster, "workers", {
            "martlet.share.order": "key", "martlet.share.retry.backoff.ms": 5,
            "errors.deadletterqueue.topic.name": "dlq.jobs", "errors.deadletterqueue.copy.record.enable": "true",
        }, *self.cluster.tool_options)
        self.load = self.run(Load(self.cluster, "jobs", -1, lambda number: (
            str(number % self.KEYS), f"{test_share_soak.kind(number)} {number}")))
        self.log, self.errors = self.folder / "deliveries", self.folder / "workers.out"
        self.workers = [self.start_worker(), self.start_worker()]

    def node_settings(self):
        return {
            "share.coordinator.state.topic.num.partitions": 3, "share.coordinator.state.topic.segment.bytes": 1 << 18,
            # A new leader waits a whole interval, and faults move leaders more often than the default of five minutes.
            "share.coordinator.state.topic.prune.interval.ms": 10_000,
            "group.share.heartbeat.interval.ms": 1000, "group.share.min.heartbeat.interval.ms": 1000,
            "group.share.session.timeout.ms": 10_000, "group.share.min.session.timeout.ms": 10_000}

    def start_worker(self):
        command = worker_command(self.cluster, "workers", "jobs", 2, *self.cluster.java_settings)
        with open(self.log, "ab") as log, open(self.errors, "ab") as errors:
            worker = self.enter_context(subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=errors))
        self.callback(worker.kill)
        return worker

    def faults(self):
        return [self.kill_a_worker]

    def kill_a_worker(self):
        self.workers.pop(0).kill()
        self.workers.append(self.start_worker())

    def positions(self):
        self.assert_running()
        # A worker prints its fatal error among the deliveries.
        assert all(worker.poll() is None for worker in self.workers), self.log.read_text()[-500:]
        return [self.log.stat().st_size]

    def finish(self):
        wait_for(lambda: self.positions() and lags(self.cluster, "workers", *self.cluster.tool_options) == ["0", "0"],
                 "lag 0", TIMEOUT, 1)
        dead = {int(one.value.split()[1]) for one in self.read("dlq.jobs")}
        deliveries = check_queue(self.log, dead, self.load.count)
        return f"{self.load.count} records, {deliveries} deliveries, {len(dead)} dead letters"


class Link(Workload):
    """A link copies a topic from a second secured cluster, whose only node is killed. It is promoted at the end."""

    output = ("linked", 2)

    def __init__(self, cluster, topic_config):
        super().__init__(cluster, topic_config)
        self.source = SecuredCluster(self.folder, 1, cluster_id=linking.OTHER_CLUSTER_ID, **linking.ALONE)
        self.callback(self.source.close)

    def node_settings(self):
        return linking.provider(self.source.authority.folder)

    def start(self):
        self.source.start(TIMEOUT)
        linking.allow(self.source, "app", ResourceType.BROKER, "kafka-cluster", AclOperation.DESCRIBE)
        linking.create_topic(self.source, *self.output)
        self.loads = [self.run(Load(self.source, "linked", partition)) for partition in range(2)]
        self.link = linking.Link(self.cluster, "east", *self.cluster.tool_options)
        settings = linking.secured(self.source, "app") | {"acls": "none", "sync.interval.ms": 1000}
        self.link.create(self.source.bootstrap, settings=settings)
        wait_for(lambda: min(self.positions()) > 0, "copy of the topic", TIMEOUT, 0.5)
        config = ",".join(f"{key}={value}" for key, value in self.topic_config.items())
        self.tool("configs", "--alter", "--topic", "linked", "--add-config", config)

    def faults(self):
        return [self.kill_the_source]

    def verifications(self):
        return [self.verify_the_link]

    def verify_the_link(self):
        self.link.run("verify", "--full", "--source-command-config", self.source.tool_options[1])

    def kill_the_source(self):
        self.source.node(1).kill()
        self.source.node(1).start(TIMEOUT)

    def finish(self):
        self.link.reach("linked", [load.count for load in self.loads])
        self.link.run("promote")
        numbered_load.check(self.cluster, self.loads)
        assert not linking.write(self.cluster, "linked", ["after the promotion"])
        return f"{sum(load.count for load in self.loads)} records"


def changes(transaction):
    """Returns the operation and the row of each change in a transaction of `Capture`."""
    first = transaction * 20
    return [*(("c", row) for row in range(first, first + 20)), ("u", first), ("d", first + 1)]


def check_changes(found, transactions):
    """A change may be repeated after a failure, but its first occurrence must be in order."""
    expected = [change for transaction in range(transactions) for change in changes(transaction)]
    first = [*dict.fromkeys(found)]
    wrong = [pair for pair in zip(first, expected, strict=False) if pair[0] != pair[1]]
    assert not wrong and len(first) == len(expected), f"{len(first)} of {len(expected)}; (found, expected) {wrong[:3]}"


class Capture(Workload):
    """The nodes' own Connect workers capture the changes of a table, while PostgreSQL is restarted."""

    output = ("shop.public.orders", 1)

    def __init__(self, cluster, topic_config):
        super().__init__(cluster, topic_config)
        self.ports, self.transactions, self.is_up = [], 0, threading.Lock()

    def node_settings(self):
        self.ports.append(free_port())
        worker = dict(line.split("=", 1) for line in self.cluster.java_settings) | {
            "enabled": "true", "bootstrap.servers": self.cluster.bootstrap,
            "listeners": f"http://127.0.0.1:{self.ports[-1]}", "offset.flush.interval.ms": 1000,
            "offset.storage.partitions": 1, "status.storage.partitions": 1, "scheduled.rebalance.max.delay.ms": 0,
            "key.converter.schemas.enable": "false", "value.converter.schemas.enable": "false",
            "producer.batch.size": SMALL_BATCHES["batch.size"]}
        return {f"martlet.connect.{key}": value for key, value in worker.items()}

    def start(self):
        self.postgres = PostgresServer()
        self.callback(shutil.rmtree, self.postgres.folder)
        self.callback(self.postgres.stop, "immediate")
        with open(self.postgres.data / "pg_hba.conf", "a") as rules:
            rules.write(f"host all all {NODE_NETWORK}0/24 scram-sha-256\n")
        self.postgres.sql("postgres", "SELECT pg_reload_conf(); CREATE TABLE orders (id int PRIMARY KEY, is_paid bool)")
        self.create(*self.output)
        api = ConnectWorker(self.folder, self.cluster.bootstrap)
        api.port, api.process = self.ports[0], self.cluster.node(1).process
        wait_for(api.is_healthy, "Connect worker", TIMEOUT, 0.2)
        config = source(self.postgres, "postgres", "shop", **{"tombstones.on.delete": "false"})
        api.call("PUT", "/connectors/inventory/config", config, 201)
        wait_for(lambda: self.postgres.sql("postgres", "SELECT 1 FROM pg_stat_replication WHERE state = 'streaming'"),
                 "replication", TIMEOUT, 0.5)
        self.run(Repeated(self.change, 1))

    def change(self):
        first = self.transactions * 20
        with self.is_up:
            self.postgres.sql("postgres", f"""
                BEGIN; INSERT INTO orders SELECT id, false FROM generate_series({first}, {first + 19}) id;
                UPDATE orders SET is_paid = true WHERE id = {first}; DELETE FROM orders WHERE id = {first + 1};
                COMMIT""")
        self.transactions += 1

    def faults(self):
        return [self.restart_postgres]

    def restart_postgres(self):
        with self.is_up:
            self.postgres.stop("immediate")
            self.postgres.start()

    def captured(self):
        return [(json.loads(one.value)["op"], json.loads(one.key)["id"]) for one in self.read(*self.output)]

    def finish(self):
        wait_for(lambda: changes(self.transactions - 1)[-1] in self.captured(), "last change", TIMEOUT, 2)
        found = self.captured()
        check_changes(found, self.transactions)
        return f"{len(set(found))} changes, {len(found) - len(set(found))} repeated"


def check_table(rows, count):
    """`rows` has the offset, key and value of each row of an upsert table."""
    last = {key: (offset, key, value) for offset, (key, value) in enumerate(map(keyed, range(count)))}
    assert sorted(rows) == sorted(row for row in last.values() if row[2]), "rows differ from the keys' last values"


class Table(Workload):
    """The nodes keep the last value of each key in an Iceberg table, while their writers are killed."""

    output = ("tabled", 1)

    def node_settings(self):
        client = dict(line.split("=", 1) for line in self.cluster.java_settings)
        client["bootstrap.servers"] = self.cluster.bootstrap
        return {"martlet.table.warehouse": self.folder} | {
            f"martlet.table.client.{key}": value for key, value in client.items()}

    def start(self):
        self.create(*self.output, lake.table_configs({"mode": "upsert", "format": "raw", "commit_interval_ms": 2000}))
        self.load = self.run(Load(self.cluster, "tabled", record=keyed))
        self.offset = -1

    def positions(self):
        self.assert_running()
        command = [BINARY, "tables", "--describe", "--json", "--bootstrap-server", self.cluster.bootstrap]
        done = subprocess.run(command + self.cluster.tool_options, capture_output=True, timeout=TIMEOUT, check=False)
        for table in json.loads(done.stdout or "[]"):
            self.offset = max([self.offset, *(one["offset"] or 0 for one in table["partitions"] or ())])
        return [self.offset]

    def faults(self):
        return [self.kill_table_writers]

    def verifications(self):
        return [self.verify_the_table]

    def verify_the_table(self):
        self.tool("tables", "verify", "--topic", "tabled", "--table-config", self.cluster.node(1).config)

    def kill_table_writers(self):
        for pid in filter(None, (lake.child(node) for node in self.cluster.nodes if node.is_up())):
            os.kill(pid, signal.SIGKILL)

    def finish(self):
        wait_for(lambda: self.positions() == [self.load.count], "last commit", TIMEOUT, 1)
        # The catalog's pointer, because these nodes have no gateway.
        pointers = b"".join(one.value or b"" for one in self.read("_martlet_tables")).decode(errors="replace")
        iceberg_readers.use_pyiceberg()
        from pyiceberg.table import StaticTable

        table = StaticTable.from_metadata(re.findall(r'file://[^"]*\.metadata\.json', pointers)[-1])
        rows = table.scan().to_arrow().to_pylist()
        check_table([(row["_kafka_offset"], row["_kafka_key"], row["value"]) for row in rows], self.load.count)
        return f"{self.load.count} records, {len(rows)} rows"


@contextlib.contextmanager
def running(cluster, kinds, topic_config):
    """Starts the cluster and workloads of these kinds, whose topics have `topic_config`."""
    with contextlib.ExitStack() as stack:
        workloads = [stack.enter_context(kind(cluster, topic_config)) for kind in kinds]
        for node in cluster.nodes:
            node.write_config({key: value for one in workloads for key, value in one.node_settings().items()})
        cluster.start(TIMEOUT)
        for workload in workloads:
            workload.start()
        await_progress(workloads)
        yield workloads


def finish(workloads):
    """Runs every verification and every checker, even if one fails."""
    for workload in workloads:
        workload.join()
    failures = []
    verifications = [verify for workload in workloads for verify in workload.verifications()]
    for check in [*verifications, *(workload.finish for workload in workloads)]:
        try:
            print(f"{check.__qualname__}: {check() or 'no difference'}", flush=True)
        except AssertionError as failure:
            print(f"{check.__qualname__} FAILED: {failure}", flush=True)
            failures.append(failure)
    if failures:
        raise ExceptionGroup("checkers failed", failures)
