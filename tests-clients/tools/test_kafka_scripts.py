"""verifiable-producer, verifiable-consumer, e2e-latency and streams-groups print the output of Kafka's tools.

golden/kafka-scripts.json holds the output of Apache Kafka 4.4's tools for the same commands. RECORD=1 rewrites it,
with KAFKA_HOME naming a complete distribution."""

import json
import os
import pathlib
import re
import signal
import struct
import subprocess

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient, NewTopic

import wire
from cluster import KAFKA_HOME
from martlet_server import BINARY, Server, wait_for

GOLDEN = pathlib.Path(__file__).parents[1] / "golden/kafka-scripts.json"
IS_RECORDING = bool(os.environ.get("RECORD"))


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    node = Server(
        tmp_path_factory.mktemp("node"), group_initial_rebalance_delay_ms=0, offsets_topic_num_partitions=1,
        group_streams_initial_rebalance_delay_ms=0, group_streams_max_session_timeout_ms=600_000,
        group_streams_session_timeout_ms=600_000)
    node.start()
    yield node
    node.kill()


def command(node, line):
    tool, *arguments = line.split()
    program = [f"{KAFKA_HOME}/bin/kafka-{tool}.sh"] if IS_RECORDING else [BINARY, tool]
    return [*program, "--bootstrap-server", node.bootstrap, *arguments]


def run(node, line):
    return subprocess.run(command(node, line), stdout=subprocess.PIPE, text=True, timeout=120, check=True).stdout


def create(node, topic, partitions=1, **configs):
    admin = AdminClient({"bootstrap.servers": node.bootstrap})
    admin.create_topics([NewTopic(topic, partitions, 1, config=configs)])[topic].result(60)


def produce(node, topic, partition, values):
    def is_appended():
        with wire.connect(node.port) as connection:
            connection.sendall(wire.produce(topic, partition, wire.record_batch(values)))
            return wire.produce_result(wire.read_frame(connection))[0] == 0

    wait_for(is_appended, "leader")


def commit(admin, group, offset):
    """Retries while the coordinator loads, which librdkafka reports only in the partition's result."""
    def is_committed():
        request = confluent_kafka.ConsumerGroupTopicPartitions(group, [offset])
        return admin.alter_consumer_group_offsets([request])[group].result(60).topic_partitions[0].error is None

    wait_for(is_committed, "coordinator")


def compare(name, output):
    """Compares the output with Kafka's, apart from times, rates and the wording of error messages."""
    output = re.sub(r'"(timestamp|avg_throughput|message)":([\d.E]+|"[^"]*")', r'"\1":*', output)
    golden = json.loads(GOLDEN.read_text())
    if IS_RECORDING:
        golden[name] = output.splitlines()
        GOLDEN.write_text(json.dumps(golden, indent=1, sort_keys=True) + "\n")
    assert output.splitlines() == golden[name]


def test_producer_reports_each_send(node):
    create(node, "sent")
    line = "verifiable-producer --topic sent --max-messages 3"
    compare("producer", run(node, f"{line} --repeating-keys 2 --value-prefix 7 --throughput 1000"))
    compare("producer without acks", run(node, f"{line} --acks 0"))
    create(node, "compacted", **{"cleanup.policy": "compact"})
    compare("producer without keys", run(node, "verifiable-producer --topic compacted --max-messages 1"))


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_consumer_reports_rebalances_records_and_commits(node, protocol):
    topic = f"read-{protocol}"
    create(node, topic)
    produce(node, topic, 0, [b"a", b'"b"', b"c"])
    line = f"verifiable-consumer --topic {topic} --group-id {topic} --group-protocol {protocol}"
    outputs = run(node, f"{line} --max-messages 2 --verbose")
    outputs += run(node, f"{line} --max-messages 1 --enable-autocommit")
    # Kafka's tool also prints shutdown_requested when it exits by itself, after shutdown_complete.
    compare(f"consumer {protocol}", re.sub(r".*shutdown_requested.*\n", "", outputs))


@pytest.mark.parametrize("line, awaited, last", [
    ("verifiable-producer --throughput 20", "producer_send_success", ["shutdown_complete", "tool_data"]),
    ("verifiable-consumer --group-id stopped", "partitions_assigned",
     ["shutdown_requested", "partitions_revoked", "shutdown_complete"])])
def test_sigterm_shuts_down_cleanly(node, line, awaited, last):
    create(node, awaited)
    with subprocess.Popen(command(node, f"{line} --topic {awaited}"), stdout=subprocess.PIPE, text=True) as process:
        try:
            assert any(json.loads(event)["name"] == awaited for event in process.stdout)
        finally:
            process.send_signal(signal.SIGTERM)
        assert [json.loads(event)["name"] for event in process.stdout][-len(last):] == last


def test_latency_report(node):
    output = run(
        node, "e2e-latency --topic latency --num-records 20 --producer-acks all --record-size 10 --record-key-size 2 "
        "--num-headers 2 --record-header-key-size 1 --record-header-size -1")
    compare("latency", re.sub(r"(?<=\t)\d+\.\d+|\d+\.\d{4}(?= ms)|(?<=th = )\d+", "*", output))


def string(text):
    return wire.varint(len(text) + 1) + text.encode()


def array(*items):
    return wire.varint(len(items) + 1) + b"".join(items)


def join_streams_group(node, group, topics):
    """Joins with one subtopology by StreamsGroupHeartbeat, version 0."""
    subtopology = string("0") + array(*map(string, topics)) + array() * 5 + b"\0"
    topology = b"\1" + struct.pack(">i", 0) + array(subtopology) + b"\0"
    body = string(group) + string("member-1") + struct.pack(">ii", 0, 0) + b"\0\0" + struct.pack(">i", 60_000)
    body += topology + array() * 3 + string("process-1") + b"\xff" + array() + b"\0" * 4
    with wire.connect(node.port) as connection:
        connection.sendall(wire.request(88, 0, 1, body, flexible=True))
        return struct.unpack(">h", wire.read_frame(connection)[9:11])[0] == 0


def test_streams_groups_prints_kafkas_columns(node):
    topic = "source-with-a-long-name"
    create(node, topic, 2)
    for partition in 0, 1:
        produce(node, topic, partition, [b"a", b"b", b"c"])
    admin = AdminClient({"bootstrap.servers": node.bootstrap})
    for future in admin.delete_records([confluent_kafka.TopicPartition(topic, 1, 2)]).values():
        future.result(60)
    commit(admin, "app", confluent_kafka.TopicPartition(topic, 0, 1))
    wait_for(lambda: join_streams_group(node, "app", [topic]), "membership")
    for report in "--offsets", "--members", "--state":
        for flags in report, f"{report} --verbose":
            header, *rows = run(node, f"streams-groups --describe --group app {flags}").splitlines()
            # Kafka prints the rows in the order of a hash table.
            output = "\n".join([header, *sorted(rows)])
            compare(f"streams-groups {flags}", output.replace(str(node.port), "*****"))
