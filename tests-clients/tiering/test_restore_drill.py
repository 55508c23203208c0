"""The drill of docs/operations/restore.md: three nodes lose all disks and are restored from MinIO.

PostgreSQL capture with Avro, an exactly-once word count and a queue continue on the restored cluster.
"""

import collections
import shutil
import subprocess

import confluent_kafka
import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.serialization import MessageField, SerializationContext

import tiered
from aws_services import MinIO
from connect_worker import DistributedWorker
from martlet_server import BINARY, free_port, wait_for
from postgres_server import PostgresServer
from share_queues import configure_group, create_topic, lags, produce, worker_command
from test_postgres import avro, source
from test_restore import lose_disks, registry, succeed

pytestmark = [pytest.mark.slow, pytest.mark.soak_only]

ORDERS, PARTITIONS, WORDS = "shop.public.orders", 2, 7
# Each number is one row, one line and one job.
FIRST, SECOND, THIRD = range(0, 100), range(100, 200), range(200, 300)
ALL = range(THIRD.stop)
SETTINGS = {
    "martlet.remote.new.topics": "true", "martlet.remote.recovery.point.interval.ms": 0,
    "remote.log.manager.task.interval.ms": 500, "log.retention.check.interval.ms": 1000,
    "share.coordinator.state.topic.num.partitions": 1, "group.streams.initial.rebalance.delay.ms": 0,
    # The restored groups have members that no longer exist.
    **{f"group.{kind}.{bound}{key}.ms": ms for kind in ("streams", "share") for bound in ("", "min.")
       for key, ms in (("session.timeout", 10_000), ("heartbeat.interval", 500))},
}


def row(number):
    return {"id": number, "item": f"item {number}"} | ({} if number in FIRST else {"note": None})


def word(number):
    return b"w%d" % (number % WORDS)


def read(cluster, topic):
    """Returns the committed records of a topic, each partition's in order."""
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": cluster.bootstrap, "group.id": "unused", "enable.auto.commit": False,
        "enable.partition.eof": True, "fetch.wait.max.ms": 100, "log_level": 0})
    remaining, records = set(range(PARTITIONS)), []
    consumer.assign([confluent_kafka.TopicPartition(topic, one, confluent_kafka.OFFSET_BEGINNING) for one in remaining])
    while remaining:
        message = consumer.poll(120)
        assert message is not None, f"no record of {topic} for 120 s"
        if message.error():
            assert message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF, message.error()
            remaining.discard(message.partition())
        else:
            records.append(message)
    consumer.close()
    return records


class Shop:
    """A cluster and its three applications."""

    def __init__(self, cluster, postgres, folder):
        self.cluster, self.postgres, self.folder = cluster, postgres, folder
        self.programs, self.url, self.lsn = {}, None, None
        self.worker = DistributedWorker(
            folder / "worker", cluster.bootstrap, "connect", scheduled_rebalance_max_delay_ms=0,
            status_storage_partitions=1)

    def start(self):
        self.move_registry()
        self.cluster.start(120)
        for topic in (ORDERS, "lines", "counts", "jobs"):
            create_topic(self.cluster, topic, PARTITIONS, 3)
        configure_group(self.cluster, "workers")
        self.postgres.sql("postgres", "CREATE DATABASE shop")
        self.postgres.sql("shop", "CREATE TABLE orders (id int PRIMARY KEY, item text)")
        self.feed(FIRST)
        self.start_applications()
        self.await_results(FIRST)

    def move_registry(self):
        """The gateway of a killed node may still hold its port."""
        self.url = f"http://127.0.0.1:{free_port()}"
        self.cluster.node(1).write_config({"martlet.gateway.listener": self.url})

    def start_applications(self):
        self.run("count", [BINARY.parent / "word-count", self.cluster.bootstrap, "exactly-once"])
        self.run("queue", worker_command(self.cluster, "workers", "jobs", 1))
        registry(self.url, "/config")
        self.worker.spawn()
        wait_for(self.worker.is_healthy, "healthy worker", 120)
        self.configure_capture()

    def run(self, name, command):
        with open(self.folder / f"{name}.out", "ab") as output, open(self.folder / f"{name}.err", "ab") as errors:
            self.programs[name] = subprocess.Popen(command, stdout=output, stderr=errors, cwd=self.folder)

    def configure_capture(self, **more):
        config = source(self.postgres, "shop", "shop", name="shop", **more) | avro(self.url)
        wait_for(lambda: self.worker.request("PUT", "/connectors/shop/config", config)[0] < 300, "connector", 120, 0.5)

    def feed(self, numbers):
        if numbers == SECOND:
            self.postgres.sql("shop", "ALTER TABLE orders ADD note text")
        self.lsn = self.postgres.sql("shop", f"""
            BEGIN; INSERT INTO orders SELECT n, 'item ' || n FROM generate_series({numbers[0]}, {numbers[-1]}) n;
            SELECT pg_current_wal_insert_lsn(); COMMIT""").strip()
        produce(self.cluster, "lines", [(b"%d" % number, word(number)) for number in numbers])
        produce(self.cluster, "jobs", [(b"%d" % number, b"job %d" % number) for number in numbers])

    def rows(self):
        """Returns the captured rows by ID. Decoding fails for a record without its schema."""
        decode = AvroDeserializer(SchemaRegistryClient({"url": self.url}))
        context = SerializationContext(ORDERS, MessageField.VALUE)
        rows = [decode(record.value(), context)["after"] for record in read(self.cluster, ORDERS)]
        return sorted(rows, key=lambda one: one["id"])

    def counts(self):
        """Returns each word's successive counts."""
        counts = collections.defaultdict(list)
        for record in read(self.cluster, "counts"):
            counts[record.key()].append(int.from_bytes(record.value(), "big"))
        return counts

    def jobs(self):
        return sorted(int(line.split()[0]) for line in (self.folder / "queue.out").read_text().splitlines())

    def await_rows(self, numbers):
        wait_for(lambda: {one["id"] for one in self.rows()} >= set(numbers), "captured rows", 180, 1)

    def await_counts_and_jobs(self, numbers):
        wait_for(lambda: sum(map(len, self.counts().values())) >= numbers.stop, "counts", 180, 1)
        wait_for(lambda: lags(self.cluster, "workers") == ["0"] * PARTITIONS, "empty queue", 180, 1)

    def await_results(self, numbers):
        self.await_rows(numbers)
        self.await_counts_and_jobs(numbers)

    def slot_has_passed_all_rows(self):
        query = f"SELECT confirmed_flush_lsn >= '{self.lsn}' FROM pg_replication_slots"
        return self.postgres.sql("shop", query).strip() == "t"

    def upload(self, topic):
        """Acts as if the hourly upload of a topic were due now."""
        ends = tiered.offsets(self.cluster, topic, tiered.LATEST)
        tiered.configure(self.cluster, topic, {"martlet.remote.upload.interval.ms": 100})

        def is_uploaded():
            lines = succeed(self.cluster.node(1), "restore", "--dry-run", "--until", "uploaded").splitlines()
            stored = [int(line.split()[3]) for line in lines if line.startswith(f"{topic} ")]
            return len(stored) == len(ends) and all(map(int.__ge__, stored, ends))

        wait_for(is_uploaded, f"upload of {topic}", 120, 0.5)

    def lose_and_restore(self):
        """Returns the output of the first node's restore."""
        lose_disks(self.cluster.nodes)
        self.kill_applications()
        self.move_registry()
        outputs = [succeed(node, "restore") for node in self.cluster.nodes]
        for node in self.cluster.nodes:
            node.spawn()
        self.cluster.healed(120)
        assert "Warning" not in outputs[0] and "the connector definitions (shop)" in outputs[0], outputs[0]
        return outputs[0]

    def kill_applications(self):
        self.worker.kill()
        for program in self.programs.values():
            program.kill()
            program.wait()


@pytest.fixture
def postgres():
    server = PostgresServer()
    yield server
    server.stop("immediate")
    shutil.rmtree(server.folder)


@pytest.fixture
def store(tmp_path):
    store = MinIO(tmp_path / "store")
    yield store
    store.close()


@pytest.fixture
def shop(postgres, store, new_cluster, tmp_path):
    store.wait()
    shop = Shop(new_cluster(**tiered.in_bucket(store) | SETTINGS), postgres, tmp_path)
    yield shop
    shop.kill_applications()


def assert_each_line_is_counted_once(shop):
    totals = collections.Counter(map(word, ALL))
    assert shop.counts() == {key: list(range(1, total + 1)) for key, total in totals.items()}


@pytest.mark.parametrize("is_lost", [False, True], ids=["undisturbed", "restored"])
def test_results_after_a_backup_equal_those_of_an_undisturbed_run(shop, is_lost):
    shop.start()
    if is_lost:
        shop.programs["queue"].kill()
    shop.feed(SECOND)
    if is_lost:
        shop.await_rows(SECOND)
        shop.worker.stop()
        # The jobs are waiting, and the word count is running.
        tiered.back_up(shop.cluster)
        shop.lose_and_restore()
    shop.feed(THIRD)
    if is_lost:
        shop.start_applications()
    shop.await_results(ALL)
    assert shop.rows() == [row(number) for number in ALL]
    assert_each_line_is_counted_once(shop)
    assert shop.jobs() == list(ALL)


def test_nothing_is_skipped_silently_without_a_backup(shop):
    shop.start()
    # It stands for the last periodic point.
    tiered.back_up(shop.cluster)
    shop.feed(SECOND)
    shop.await_results(SECOND)
    wait_for(shop.slot_has_passed_all_rows, "progress of the slot", 120, 0.2)
    # The worst order of uploads: the inputs and all positions, but no output.
    for topic in ("lines", "jobs", "connect-offsets", "__consumer_offsets", "__share_group_state"):
        shop.upload(topic)
    output = shop.lose_and_restore()
    assert "the uploaded offsets" in output and "of connect-offsets-" in output, output
    assert shop.rows() == [row(number) for number in FIRST]

    (shop.folder / "queue.out").write_text("")
    shop.feed(THIRD)
    shop.start_applications()
    shop.await_counts_and_jobs(ALL)
    assert_each_line_is_counted_once(shop)
    assert shop.jobs() == [*SECOND, *THIRD]

    # PostgreSQL has discarded the changes that the lost cluster confirmed.
    wait_for(lambda: shop.worker.states("shop") == ["RUNNING", "FAILED"], "failure of the task", 120, 0.2)
    assert "snapshot.mode=when_needed" in shop.worker.get("/connectors/shop/status")["tasks"][0]["trace"]
    assert shop.rows() == [row(number) for number in FIRST]
    shop.configure_capture(**{"snapshot.mode": "when_needed"})
    shop.await_rows(ALL)
