"""The series that dashboards and alert rules for Apache Kafka need, asked of a real Prometheus."""

import pathlib
import time

import confluent_kafka
import confluent_kafka.admin
import pytest
from martlet_server import free_port
from prometheus import Prometheus

QUERIES = pathlib.Path(__file__).parent / "dashboards"

# What a node does not measure.
CONFLUENT_LACKS = {f"kafka_{name}" for name in """
    controller_controllereventmanager_eventqueueprocessingtimems
    controller_controllereventmanager_eventqueuetimems
    controller_kafkacontroller_metadataerrorcount
    log_log_tiersize
    network_acceptor_acceptorblockedpercent
    network_requestchannel_requestqueuesize
    network_requestchannel_responsequeuesize
    server_brokertopicmetrics_fetchmessageconversionspersec
    server_brokertopicmetrics_producemessageconversionspersec
    server_fetch_byte_rate
    server_fetch_throttle_time
    server_produce_byte_rate
    server_produce_throttle_time
    server_raft_metrics_election_latency_max
    server_replicafetchermanager_minfetchrate
    server_replicamanager_straypartitionscount
    server_replicamanager_straypartitionsmisclassifiedcount
    server_replicamanager_straypartitionstotalsize
    server_request_request_time
    server_request_throttle_time
    server_socketservermetrics_connection_close_rate
    server_socketservermetrics_connection_creation_rate
    server_transaction_coordinator_metrics_active_transaction_total_time_max
    server_transaction_coordinator_metrics_partition_load_time_avg
    server_transaction_coordinator_metrics_partition_load_time_max
    server_transaction_coordinator_metrics_partitions_total_size
    server_transaction_coordinator_metrics_prepare_commit_to_complete_commit_latency
    server_transaction_coordinator_metrics_transaction_state_error_count
    server_transaction_coordinator_metrics_transaction_timeout_count
    server_transaction_coordinator_metrics_transaction_timeout_rate
    server_transaction_coordinator_metrics_transactional_id_count
    tier_tasks_archive_tierarchiver_bytespersec
    tier_tasks_archive_tierarchiver_retriespersec
    tier_tasks_archive_tierarchiver_totallag
    tier_tasks_tiertasks_numpartitionsinerror
    """.split()}


def queries(name):
    """Yields a query for each line of a file. It has data once the series has two samples, as rates require."""
    for line in (QUERIES / name).read_text().splitlines():
        if line and line[0] != "#":
            metric, *labels = line.split()
            matchers = ",".join(label if "=" in label else f'{label}!=""' for label in labels)
            yield f"count_over_time({metric}{{{matchers}}}[5m]) > 1"


@pytest.fixture
def busy_cluster(new_cluster):
    """Three nodes on which clients of all kinds have been at work, and their ports for HTTP."""
    cluster = new_cluster(3)
    ports = []
    for node in cluster.nodes:
        ports.append(free_port())
        node.write_config({"martlet.admin.listener": f"127.0.0.1:{ports[-1]}"})
    cluster.start()
    return cluster, ports


def work(cluster):
    """Records go in and come out, in a transaction, too; a group stays behind."""
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": cluster.bootstrap})
    admin.create_topics([confluent_kafka.admin.NewTopic("events", 3, 3)])["events"].result(30)
    producer = confluent_kafka.Producer({
        "bootstrap.servers": cluster.bootstrap, "transactional.id": "one"})
    producer.init_transactions(30)
    producer.begin_transaction()
    for number in range(600):
        producer.produce("events", f"{number:0100}")
    producer.commit_transaction(30)
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": cluster.bootstrap, "group.id": "readers",
        "auto.offset.reset": "earliest", "enable.auto.commit": False})
    consumer.subscribe(["events"])
    read = 0
    while read < 600:
        read += len(consumer.consume(600 - read, 1))
    consumer.commit(asynchronous=False)
    return consumer


def without_data(prometheus, name):
    """A file's queries that have no data."""
    missing = list(queries(name))
    assert len(missing) > 40

    def rest():
        nonlocal missing
        missing = [query for query in missing if not prometheus.ask(query)]
        return missing

    end = time.monotonic() + 60
    while rest() and time.monotonic() < end:
        time.sleep(0.5)
    return rest()


@pytest.mark.prometheus
def test_strimzi(busy_cluster, tmp_path):
    cluster, ports = busy_cluster
    prometheus = Prometheus(tmp_path / "prometheus", ports)
    consumer = work(cluster)
    try:
        assert not without_data(prometheus, "strimzi.txt")
    finally:
        consumer.close()
        prometheus.close()


@pytest.mark.prometheus
def test_confluent(busy_cluster, tmp_path):
    cluster, ports = busy_cluster
    prometheus = Prometheus(tmp_path / "prometheus", ports, path="/metrics?names=confluent")
    consumer = work(cluster)
    try:
        assert not without_data(prometheus, "confluent.txt")
        assert not [metric for metric in CONFLUENT_LACKS if prometheus.ask(metric)]
    finally:
        consumer.close()
        prometheus.close()
