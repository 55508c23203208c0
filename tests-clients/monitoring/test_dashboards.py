"""Dashboards and alert rules that others publish for Apache Kafka, asked of a real Prometheus."""

import pathlib
import re
import time

import confluent_kafka
import confluent_kafka.admin
import pytest
from martlet_server import free_port
from prometheus import Prometheus

QUERIES = pathlib.Path(__file__).parent / "dashboards"
# What Kubernetes' own exporters and Java's tell: a node has neither.
ELSEWHERE = re.compile(r"\b(container|kubelet|jvm|strimzi)_\w+")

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
    """Title and query, by the file's lines."""
    for line in (QUERIES / name).read_text().splitlines():
        if line and line[0] not in "#[":
            title, query = line.split(": ", 1)
            if not ELSEWHERE.search(re.sub(r"\{[^}]*\}", "", query)):
                yield title, query


def asked(query, variables):
    """A query with its dashboard's variables filled in; of an alert what it compares."""
    query = query.replace('="$', '=~"$')
    for name, value in variables.items():
        query = query.replace(f"${name}", value)
    query = re.sub(r'job="[\w-]+",? *', "", query)
    return re.sub(r" (<|>|!=|==) -?\d+$", "", query)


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


def without_data(prometheus, name, variables):
    """The metrics of a file's queries that have no data."""
    missing = [asked(query, variables) for _, query in queries(name)]
    assert len(missing) > 50

    def rest():
        nonlocal missing
        missing = [query for query in missing if not prometheus.ask(query)]
        return {re.search(r"kafka_\w+|process_\w+|up\b", query)[0] for query in missing}

    end = time.monotonic() + 15
    while rest() and time.monotonic() < end:
        time.sleep(0.5)
    return rest()


@pytest.mark.prometheus
def test_strimzi(busy_cluster, tmp_path):
    cluster, ports = busy_cluster
    labels = {
        "namespace": "kafka", "strimzi_io_cluster": "birds", "strimzi_io_name": "birds-kafka",
        "kubernetes_pod_name": "birds-kafka-0", "container": "kafka"}
    variables = {
        "kubernetes_namespace": "kafka", "strimzi_cluster_name": "birds", "kafka_broker": ".*",
        "kraft_node": ".*", "kafka_topic": ".*", "kafka_partition": ".*", "topic": ".*",
        "consumergroup": ".*"}
    prometheus = Prometheus(tmp_path / "prometheus", ports, labels=labels)
    consumer = work(cluster)
    try:
        assert not without_data(prometheus, "strimzi.txt", variables)
    finally:
        consumer.close()
        prometheus.close()


@pytest.mark.prometheus
def test_confluent(busy_cluster, tmp_path):
    cluster, ports = busy_cluster
    labels = {"env": "test", "cluster_name": "birds"}
    variables = {
        "env": "test", "cluster_name": "birds", "instance": ".*", "percentile": ".*", "topic": ".*",
        "consumer_group": ".*", "user": ".*", "client_id": ".*", "broker_id": ".*"}
    prometheus = Prometheus(
        tmp_path / "prometheus", ports, path="/metrics?names=confluent", labels=labels)
    consumer = work(cluster)
    try:
        assert without_data(prometheus, "confluent.txt", variables) == CONFLUENT_LACKS
    finally:
        consumer.close()
        prometheus.close()
