"""Streams applications as processes: async steps across kills, signals, and errors."""

import collections
import os
import random
import signal
import subprocess
import time

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient, NewTopic
from martlet_server import BINARY, free_port, wait_for

PARTITIONS, CUSTOMERS = 4, 5000
PROGRAMS = os.environ.get("STREAMS_PROGRAMS", BINARY.parent)


class Program:
    """An example program whose output goes to a file."""

    def __init__(self, name, bootstrap, folder):
        self.output = folder / f"{name}.out"
        with open(self.output, "ab") as output:
            self.process = subprocess.Popen([f"{PROGRAMS}/{name}", bootstrap], stdout=output, stderr=output)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def wait_for_line(self, text):
        wait_for(lambda: text in self.output.read_text(), f"the line '{text}'", 120, interval=0.05)

    def terminate(self):
        self.process.send_signal(signal.SIGTERM)
        # Without the interruption, the wait for the cluster would last for the delivery timeout of 2 minutes.
        return self.process.wait(55)


def start_server(new_server, topics, **overrides):
    server = new_server(
        transaction_abort_timed_out_transaction_cleanup_interval_ms=500, offsets_topic_num_partitions=1,
        transaction_state_log_num_partitions=1, group_streams_min_session_timeout_ms=2000,
        group_streams_session_timeout_ms=2000, group_streams_min_heartbeat_interval_ms=100,
        group_streams_heartbeat_interval_ms=100, group_streams_initial_rebalance_delay_ms=0,
        group_streams_assignment_interval_ms=0, **overrides)
    server.start()
    admin = AdminClient({"bootstrap.servers": server.bootstrap, "log_level": 0})
    for name in topics:
        admin.create_topics([NewTopic(name, PARTITIONS, 1)])[name].result(30)
    return server


def write(server, topic, records):
    producer = confluent_kafka.Producer({"bootstrap.servers": server.bootstrap, "enable.idempotence": True})
    for key, value in records:
        producer.produce(topic, value, key)
    assert producer.flush(120) == 0


class Quotes:
    """Checks that committed quotes and counts have no gap, duplicate or change of order for any customer."""

    def __init__(self, bootstrap):
        self.consumer = confluent_kafka.Consumer({
            "bootstrap.servers": bootstrap, "group.id": "check", "enable.auto.commit": False,
            "isolation.level": "read_committed", "log_level": 0, "fetch.wait.max.ms": 10})
        self.consumer.assign([
            confluent_kafka.TopicPartition(topic, one, confluent_kafka.OFFSET_BEGINNING)
            for topic in ["quotes", "quote-counts"] for one in range(PARTITIONS)])
        self.latest = collections.Counter()
        self.records = 0

    def read(self):
        """Returns the number of orders whose quote and count have been read."""
        for message in self.consumer.consume(10_000, 0.01):
            assert not message.error(), message.error()
            value, series = message.value(), (message.topic(), message.key())
            number = int(value.split()[0]) if message.topic() == "quotes" else int.from_bytes(value, "big")
            assert number == self.latest[series] + 1, f"{series}: {number} follows {self.latest[series]}"
            self.latest[series] = number
            self.records += 1
        return self.records / 2


@pytest.mark.parametrize("kills", [2, pytest.param(20, marks=pytest.mark.slow)])
def test_async_step_is_exactly_once_across_kills(new_server, tmp_path, kills):
    server = start_server(new_server, ["orders", "quotes", "quote-counts"])
    quotes, chance, written, interrupted = Quotes(server.bootstrap), random.Random(kills), 0, 0
    for _ in range(kills):
        # Keep 30,000 orders ahead of the results, which take at least 300 ms.
        numbers = range(written, int(quotes.read()) + 30_000)
        write(server, "orders", ((b"c%d" % (one % CUSTOMERS), b"%d" % (one // CUSTOMERS + 1)) for one in numbers))
        written += len(numbers)
        with Program("order-quotes", server.bootstrap, tmp_path):
            before = quotes.read()
            wait_for(lambda before=before: quotes.read() > before, "a commit", 120)
            # Kill at a random point of the next commit interval.
            time.sleep(chance.uniform(0, 0.12))
        interrupted += quotes.read() < written
    with Program("order-quotes", server.bootstrap, tmp_path) as program:
        program.wait_for_line("started tasks")
        write(server, "orders", [(b"last", b"1")])
        wait_for(lambda: quotes.read() > written, "all quotes", 120)
        assert program.terminate() == 0
    assert quotes.read() == written + 1
    print(f"{written + 1} orders; {interrupted} of {kills} kills interrupted the processing")
    server.stop()


def test_unreachable_cluster_is_reported(tmp_path):
    address = f"127.0.0.1:{free_port()}"
    with Program("word-count", address, tmp_path) as program:
        program.wait_for_line(f"Check that the cluster is running, and that {address}")
        assert program.terminate() == 0


def test_stops_while_the_cluster_is_down(new_server, tmp_path):
    server = start_server(new_server, ["lines", "counts"])
    with Program("word-count", server.bootstrap, tmp_path) as program:
        write(server, "lines", [(None, b"uncommitted")])
        consumer = confluent_kafka.Consumer({"bootstrap.servers": server.bootstrap, "group.id": "check"})
        consumer.assign([
            confluent_kafka.TopicPartition("counts", one, confluent_kafka.OFFSET_BEGINNING)
            for one in range(PARTITIONS)])
        assert consumer.poll(120).key() == b"uncommitted"
        consumer.close()
        server.kill()
        program.wait_for_line("no broker responds")
        assert program.terminate() == 0
        program.wait_for_line("stopping without waiting for the cluster")


def test_missing_output_topic_is_reported(new_server, tmp_path):
    server = start_server(new_server, ["lines"], auto_create_topics_enable="false")
    with Program("word-count", server.bootstrap, tmp_path) as program:
        program.wait_for_line("the output topic counts does not exist")
        write(server, "lines", [(None, b"word")])
        program.wait_for_line("cannot write to topic counts")
        assert program.terminate() == 0
    server.stop()


def test_fatal_error_ends_the_program_with_a_message(new_server, tmp_path):
    server = start_server(new_server, ["shop.public.orders", "order-totals"])
    write(server, "shop.public.orders", [(b"1", b'{"customer": "ann", "cents": "many"}')])
    with Program("order-totals", server.bootstrap, tmp_path) as program:
        assert program.process.wait(120) == 1
    output = program.output.read_text()
    assert "at offset 0: unreadable: cents: " in output and "DecodingError" not in output, output
    server.stop()
