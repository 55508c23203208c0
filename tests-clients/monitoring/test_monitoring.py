"""What a node tells of itself over HTTP, read by a real Prometheus."""

import http.server
import json
import re
import subprocess
import threading
import time

import confluent_kafka
import confluent_kafka.admin
import pytest
import suites
import wire
from martlet_server import BINARY, ROOT, free_port, wait_for
from opentelemetry.proto.collector.metrics.v1 import metrics_service_pb2
from prometheus import get

MONITORING = ROOT / "docs/monitoring"
OPEN_METRICS = "application/openmetrics-text;version=1.0.0"


@pytest.fixture
def watched(new_server):
    """A node that answers HTTP, and the port."""
    port = free_port()
    node = new_server(martlet_admin_listener=f"127.0.0.1:{port}")
    node.start()
    return node, port


def produce(bootstrap, topic, count, size=100, partitions=1, **settings):
    """As many records to each partition."""
    producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap, "acks": "all"} | settings)
    for number in range(count):
        producer.produce(topic, f"{number:0{size}}", partition=number % partitions)
        producer.poll(0)
    assert producer.flush(60) == 0


def consume(bootstrap, group, topic, count):
    """Reads so many records and commits them."""
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": bootstrap, "group.id": group, "auto.offset.reset": "earliest",
        "enable.auto.commit": False})
    consumer.subscribe([topic])
    read = 0
    while read < count:
        read += len(consumer.consume(count - read, 1))
    consumer.commit(asynchronous=False)
    consumer.close()


def samples(text):
    """By name and labels."""
    lines = [line for line in text.splitlines() if line and not line.startswith("#")]
    found = dict(line.rsplit(" ", 1) for line in lines)
    assert len(found) == len(lines), "a sample is there twice"
    return {name: float(value) for name, value in found.items()}


# MARK: One node

def test_health_and_readiness(watched):
    _, port = watched
    assert get(port, "/health") == (200, "application/json", '{"status":"up"}\n')
    assert get(port, "/ready") == (200, "application/json", '{"status":"ready"}\n')
    assert get(port, "/nothing")[0] == 404


def test_formats_and_names(watched):
    node, port = watched
    produce(node.bootstrap, "events", 10)
    status, kind, text = get(port, "/metrics")
    assert (status, kind) == (200, "text/plain; version=0.0.4; charset=utf-8")
    wait_for(
        lambda: samples(get(port, "/metrics")[2]).get("kafka_controller_kafkacontroller_activecontrollercount") == 1,
        "an active controller")
    status, kind, text = get(port, "/metrics", OPEN_METRICS)
    assert (status, kind) == (
        200, "application/openmetrics-text; version=1.0.0; charset=utf-8")
    assert text.endswith("# EOF\n")
    confluent = wait_for(
        lambda: {name for name in samples(get(port, "/metrics?names=confluent")[2])
                 if name == 'kafka_server_brokertopicmetrics_messagesinpersec{topic="events"}'},
        "messages by the other names")
    assert confluent
    status, _, text = get(port, "/metrics?names=others")
    assert status == 400 and "strimzi, confluent" in text


def promtool():
    return suites.tree("prometheus") / "usr/bin/promtool"


@pytest.mark.prometheus
def test_promtool_finds_nothing_wrong(watched):
    node, port = watched
    produce(node.bootstrap, 'events', 10)
    consume(node.bootstrap, 'readers "and" \\ writers', "events", 10)
    for path in ["/metrics", "/metrics?names=confluent", "/metrics/clients"]:
        done = subprocess.run(
            [promtool(), "check", "metrics"], input=get(port, path)[2], check=False, text=True,
            capture_output=True)
        # 3: it has opinions on names, which are Kafka's here.
        assert done.returncode in (0, 3), done.stderr[-2000:]


def test_a_port_in_use_stops_no_node(watched, new_server):
    _, port = watched
    other = new_server("other", martlet_admin_listener=f"127.0.0.1:{port}")
    other.start()
    wait_for(lambda: "martlet.admin.listener" in other.tail(), "a line in the log")
    assert f"127.0.0.1:{port}" in other.tail()
    wait_for(lambda: "Martlet is ready: connect clients to" in other.tail(), "the last line")
    other.stop()


def test_a_listener_that_is_none_is_refused(new_server):
    node = new_server(martlet_admin_listener="nowhere")
    node.spawn()
    assert node.process.wait(30) == 1
    assert "Invalid value nowhere for configuration martlet.admin.listener" in node.tail()


def test_times_of_requests(watched, timed):
    """The time that a client waits for is that of its request, and most of it is waiting."""
    node, port = watched
    produce(node.bootstrap, "events", 1)
    with wire.connect(node.port) as connection:
        begun = time.monotonic()
        connection.sendall(wire.fetch("events", 0, 1, max_wait=1500))
        wire.read_frame(connection)
        # The node reads its clock after it has sent the answer, and before it takes another request.
        connection.sendall(wire.request(18, 0, 2, b""))
        wire.read_frame(connection)
        waited = 1000 * (time.monotonic() - begun)

    def slowest(phase):
        found = samples(get(port, "/metrics")[2])
        return found.get(
            f'kafka_network_requestmetrics_{phase}{{request="FetchConsumer",quantile="0.999"}}')

    total = wait_for(lambda: slowest("totaltimems"), "a time")
    assert 1450 <= total <= waited * 1.01 + 5
    assert slowest("remotetimems") > slowest("localtimems")
    if timed:
        assert slowest("remotetimems") > 1400 and slowest("localtimems") < 100


# MARK: A cluster

def watched_cluster(new_cluster, **settings):
    cluster = new_cluster(3, **settings)
    ports = []
    for node in cluster.nodes:
        ports.append(free_port())
        node.write_config({"martlet.admin.listener": f"127.0.0.1:{ports[-1]}"})
    cluster.start()
    return cluster, ports


def test_prometheus_agrees_with_clients(new_cluster, new_prometheus):
    cluster, ports = watched_cluster(new_cluster)
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": cluster.bootstrap})
    admin.create_topics([confluent_kafka.admin.NewTopic("events", 6, 3)])["events"].result(30)
    prometheus = new_prometheus(ports, rules=MONITORING / "alerts.yml")
    produce(cluster.bootstrap, "events", 15_000, partitions=6)
    consume(cluster.bootstrap, "readers", "events", 15_000)
    produce(cluster.bootstrap, "events", 5_000, partitions=5)
    name = "kafka_server_brokertopicmetrics"
    expected = {
        f'sum({name}_messagesin_total{{topic="events"}})': 20_000,
        'sum(kafka_topic_partition_current_offset{topic="events"})': 20_000,
        'sum(kafka_consumergroup_current_offset{consumergroup="readers"})': 15_000,
        'sum(kafka_consumergroup_lag{consumergroup="readers"})': 5_000,
        "sum(kafka_controller_kafkacontroller_activecontrollercount)": 1,
        "sum(kafka_controller_kafkacontroller_offlinepartitionscount)": 0,
        "sum(kafka_server_replicamanager_underreplicatedpartitions)": 0,
        'sum(kafka_topic_partitions{topic="events"})': 6,
        'sum(kafka_cluster_partition_insyncreplicascount{topic="events"})': 18,
        # What the leaders took is in all three logs.
        f'sum(kafka_log_log_size{{topic="events"}}) - 3 * sum({name}_bytesin_total{{topic="events"}})':
            0,
        f'sum({name}_replicationbytesout_total) - sum({name}_replicationbytesin_total)': 0,
    }
    for query, value in expected.items():
        prometheus.wait_for(query, value)
    wait_for(lambda: prometheus.ask(f'sum({name}_bytesout_total{{topic="events"}}) >= 15000 * 100'), "bytes read")
    # A broker dies: the others and the rules say so.
    killed = cluster.nodes[2]
    killed.kill()
    alive = f'instance!="127.0.0.1:{ports[2]}"'
    wait_for(
        lambda: prometheus.ask(f"sum(kafka_server_replicamanager_underreplicatedpartitions{{{alive}}}) > 0"),
        "replicas out of sync", 60)
    alerts = {"KafkaNodeDown", "KafkaUnderReplicatedPartitions"}
    wait_for(
        lambda: alerts <= {labels["alertname"] for labels, _ in prometheus.ask("ALERTS")}, "alerts")
    killed.start()
    prometheus.wait_for("sum(kafka_server_replicamanager_underreplicatedpartitions)", 0, 60)
    wait_for(
        lambda: prometheus.ask("sum(kafka_server_replicamanager_isrexpands_total) >= 1"),
        "an in-sync set that has grown")


def test_lag_in_seconds(new_cluster, new_prometheus, timed):
    """A group stops reading while records come on: how old the first one is that it has not read."""
    cluster, ports = watched_cluster(new_cluster, offsets_topic_num_partitions=1)
    produce(cluster.bootstrap, "events", 100)
    consume(cluster.bootstrap, "readers", "events", 100)
    prometheus = new_prometheus(ports)
    prometheus.wait_for('max(kafka_consumergroup_lag_seconds{consumergroup="readers"})', 0)
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "linger.ms": 0})
    sent, acknowledged = time.time(), []
    for _ in range(300):
        producer.produce("events", "more", on_delivery=lambda *_: acknowledged.append(time.time()))
        producer.poll(0.03)
    assert producer.flush(30) == 0
    prometheus.wait_for('sum(kafka_consumergroup_lag{consumergroup="readers"})', 300)
    written = 'timestamp(kafka_consumergroup_lag_seconds{consumergroup="readers"}) - kafka_consumergroup_lag_seconds'
    (_, seconds), = wait_for(lambda: prometheus.ask(written), "a lag")
    # The first unread record is the oldest. A slow scrape makes it seem older still.
    assert sent - 30 < seconds < acknowledged[len(acknowledged) // 2]
    if timed:
        assert sent - 1 < seconds < acknowledged[0] + 1


# MARK: What the repository has for Prometheus and Grafana

@pytest.mark.prometheus
def test_rules_are_valid():
    done = subprocess.run(
        [promtool(), "check", "rules", MONITORING / "alerts.yml"], check=False,
        capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.prometheus
def test_only_an_overdue_recovery_point_alerts(tmp_path):
    cases = {"recent": (420, 60), "overdue": (421, 60), "on-request": (100_000, 0)}
    series = [
        {"series": f'martlet_remote_recovery_point_{name}_seconds{{instance="{case}"}}', "values": f"{value}+0x5"}
        for case, values in cases.items() for name, value in zip(("age", "interval"), values, strict=True)]
    firing = {
        "expr": 'count by (instance) (ALERTS{alertname="KafkaRecoveryPointOld", alertstate="firing"})',
        "eval_time": "3m", "exp_samples": [{"labels": '{instance="overdue"}', "value": 1}]}
    (tmp_path / "test.yml").write_text(json.dumps({
        "rule_files": [str(MONITORING / "alerts.yml")],
        "tests": [{"interval": "1m", "input_series": series, "promql_expr_test": [firing]}]}))
    subprocess.run([promtool(), "test", "rules", tmp_path / "test.yml"], check=True)


@pytest.mark.prometheus
def test_each_link_alert_fires_only_for_its_link(tmp_path):
    cases = {
        "Stopped": ("stopped_partitions", "", 0, 1), "Lagging": ("lag_seconds", "", 299, 300),
        "Failing": ("findings", "denied", 0, 1), "SourceWritten": ("findings", "source-written", 0, 1)}
    series = [
        {"series": f'martlet_link_{metric}{{link="{link}",kind="{kind}"}}', "values": f"{value}+0x20"}
        for alert, (metric, kind, good, bad) in cases.items() for link, value in (("healthy", good), (alert, bad))]
    series.append({"series": 'martlet_link_findings{link="healthy",kind="unsupported"}', "values": "1+0x20"})
    firing = {
        "expr": 'count by (alertname, link) (ALERTS{alertstate="firing", alertname=~"KafkaLink.*"})',
        "eval_time": "20m",
        "exp_samples": [{"labels": f'{{alertname="KafkaLink{one}",link="{one}"}}', "value": 1} for one in cases]}
    (tmp_path / "test.yml").write_text(json.dumps({
        "rule_files": [str(MONITORING / "alerts.yml")],
        "tests": [{"interval": "1m", "input_series": series, "promql_expr_test": [firing]}]}))
    subprocess.run([promtool(), "test", "rules", tmp_path / "test.yml"], check=True)


@pytest.mark.prometheus
def test_each_table_alert_fires_only_for_its_table(tmp_path):
    cases = {"Stopped": ("state", "stopped", 0, 1), "Failing": ("state", "silent", 0, 1),
             "Lagging": ("lag_seconds", "", 4499, 4500)}
    series = [
        {"series": f'martlet_table_{metric}{{table="{table}",state="{state}"}}', "values": f"{value}+0x20"}
        for alert, (metric, state, good, bad) in cases.items() for table, value in (("healthy", good), (alert, bad))]
    series += [{"series": f'martlet_table_commit_interval_seconds{{table="{table}"}}', "values": "3600+0x20"}
               for table in ("healthy", "Lagging")]
    firing = {
        "expr": 'count by (alertname, table) (ALERTS{alertstate="firing", alertname=~"KafkaTable.*"})',
        "eval_time": "20m",
        "exp_samples": [{"labels": f'{{alertname="KafkaTable{one}",table="{one}"}}', "value": 1} for one in cases]}
    (tmp_path / "test.yml").write_text(json.dumps({
        "rule_files": [str(MONITORING / "alerts.yml")],
        "tests": [{"interval": "1m", "input_series": series, "promql_expr_test": [firing]}]}))
    subprocess.run([promtool(), "test", "rules", tmp_path / "test.yml"], check=True)


@pytest.mark.prometheus
@pytest.mark.parametrize(("alert", "healthy", "affected"), [
    ("KafkaVoterSilent", {"martlet_quorum_silent_voters": "0x20"}, {"martlet_quorum_silent_voters": "1x20"}),
    ("KafkaConnectorFailed", {'kafka_connect_connector_status{status="paused"}': "1x20"},
     {'kafka_connect_connector_status{status="failed"}': "1x20"}),
    ("KafkaConnectTaskFailed", {'kafka_connect_connector_task_status{runtime="java",status="restarting"}': "1x20"},
     {'kafka_connect_connector_task_status{runtime="java",status="failed"}': "1x20"}),
    ("KafkaConnectJVMRestarts", {"martlet_connect_java_recent_exits": "2x20"},
     {"martlet_connect_java_recent_exits": "3x20"}),
    ("KafkaConnectTaskMissedRecords", {"martlet_connect_task_missed_records_total": "0x20"},
     {"martlet_connect_task_missed_records_total": "40x20"}),
    ("KafkaThreadStalled", {}, {'martlet_stall_cpu_seconds{thread="loop-0"}': "0.6x20"}),
    ("KafkaManyItems", {'martlet_items{kind="groups"}': "8x20", 'martlet_items_warning_level{kind="groups"}': "9x20"},
     {'martlet_items{kind="groups"}': "9x20", 'martlet_items_warning_level{kind="groups"}': "9x20"}),
    ("KafkaClocksApart", {'martlet_time_seconds{instance="b"}': "2+60x20"},
     {'martlet_time_seconds{instance="b"}': "3+60x20"}),
    ("KafkaQueueBlocked", {'martlet_share_blocking_offset{reason="backoff"}': "7+1x20"},
     {'martlet_share_blocking_offset{reason="backoff"}': "7x20"}),
])
def test_an_alert_fires_only_beyond_its_limit(tmp_path, alert, healthy, affected):
    clock = {'martlet_time_seconds{instance="a"}': "0+60x20"}
    query = f'count(ALERTS{{alertname="{alert}", alertstate="firing"}})'
    tests = [
        {"interval": "1m",
         "input_series": [{"series": name, "values": values} for name, values in (series | clock).items()],
         "promql_expr_test": [{"expr": query, "eval_time": "15m", "exp_samples": expected}]}
        for series, expected in ((healthy, []), (affected, [{"labels": "{}", "value": 1}]))]
    (tmp_path / "test.yml").write_text(json.dumps({"rule_files": [str(MONITORING / "alerts.yml")], "tests": tests}))
    subprocess.run([promtool(), "test", "rules", tmp_path / "test.yml"], check=True)


def test_a_healthy_node_reports_zero_for_each_self_healing_alert(watched):
    rules = (MONITORING / "alerts.yml").read_text().split("name: martlet-self-healing")[1]
    names = set(re.findall(r"martlet_\w+", rules))
    assert names

    def samples():
        # A scrape omits the metrics of a thread whose first report is late.
        text = get(watched[1], "/metrics")[2]
        found = {name: re.findall(rf"^{name}(?:{{.*}})? (\S+)$", text, re.MULTILINE) for name in sorted(names)}
        return all(found.values()) and found

    for name, values in wait_for(samples, f"sample of each of {sorted(names)}", 60, interval=0.1).items():
        assert name.endswith("_seconds") or not any(map(float, values)), name


@pytest.mark.prometheus
def test_each_self_healing_alert_fires_only_for_the_affected_node(tmp_path):
    rules = (MONITORING / "alerts.yml").read_text().split("name: martlet-self-healing")[1]
    tests = [
        {"interval": "1m",
         "input_series": [{"series": f'{metric}{{instance="{node}"}}', "values": values}
                          for node, values in (("healthy", "0x90"), ("affected", "0+20x90"))],
         "promql_expr_test": [{
             "expr": f'count by (instance) (ALERTS{{alertname="{alert}", alertstate="firing"}})',
             "eval_time": "90m", "exp_samples": [{"labels": '{instance="affected"}', "value": 1}]}]}
        for alert, metric in re.findall(r"alert: (\w+)\s+expr: .*?(martlet_\w+)", rules)]
    assert len(tests) == rules.count("- alert:")
    path = tmp_path / "tests.json"
    path.write_text(json.dumps({"rule_files": [str(MONITORING / "alerts.yml")], "tests": tests}))
    done = subprocess.run([promtool(), "test", "rules", path], check=False, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


def expressions():
    dashboard = json.loads((MONITORING / "dashboard.json").read_text())
    for panel in dashboard["panels"]:
        for target in panel.get("targets", []):
            yield f"{panel['title']}: {target.get('legendFormat', '')}", target["expr"]


def test_the_dashboard_has_data(new_cluster, new_prometheus):
    cluster, ports = watched_cluster(new_cluster)
    prometheus = new_prometheus(ports)
    produce(cluster.bootstrap, "events", 1000)
    consume(cluster.bootstrap, "readers", "events", 900)
    for title, expression in expressions():
        query = re.sub(r"\$__rate_interval", "10s", re.sub(r'=~"\$\w+"', '=~".*"', expression))
        assert wait_for(lambda query=query: prometheus.ask(query), f"data for {title}: {query}")


# MARK: Clients' own metrics

def test_clients_push_their_metrics(watched):
    """librdkafka does by itself what a subscription asks for (KIP-714)."""
    node, port = watched
    subprocess.run(
        [BINARY, "client-metrics", "--bootstrap-server", node.bootstrap, "--alter", "--name", "all",
         "--metrics", "org.apache.kafka.", "--interval", "200"], check=True, capture_output=True)
    producer = confluent_kafka.Producer({
        "bootstrap.servers": node.bootstrap, "client.id": "sparrow", "log_level": 0})

    def pushed():
        producer.produce("events", "one")
        producer.flush(10)
        return [line for line in get(port, "/metrics/clients")[2].splitlines()
                if 'client_id="sparrow"' in line and line.startswith("org_apache_kafka_producer")]

    assert wait_for(pushed, "metrics of a producer")


# MARK: OpenTelemetry

class Collector(http.server.ThreadingHTTPServer):
    """Takes OTLP as a collector does, by OpenTelemetry's own message definitions."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), CollectorHandler)
        self.status = 200
        self.resources = {}
        self.points = {}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def take(self, body):
        request = metrics_service_pb2.ExportMetricsServiceRequest.FromString(body)
        for resource in request.resource_metrics:
            self.resources = {
                one.key: one.value.string_value for one in resource.resource.attributes}
            for scope in resource.scope_metrics:
                for metric in scope.metrics:
                    data = getattr(metric, metric.WhichOneof("data"))
                    for point in data.data_points:
                        labels = tuple(sorted(
                            (one.key, one.value.string_value) for one in point.attributes))
                        self.points[metric.name, labels] = point


class CollectorHandler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        assert self.headers["Content-Type"] == "application/x-protobuf"
        if self.server.status == 200:
            self.server.take(body)
        self.send_response(self.server.status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


def test_metrics_go_to_a_collector(new_server):
    collector = Collector()
    collector.status = 503
    node = new_server(
        martlet_otlp_endpoint=f"http://127.0.0.1:{collector.server_port}/v1/metrics",
        martlet_otlp_interval_ms=1000)
    node.start()
    produce(node.bootstrap, "events", 25)
    wait_for(lambda: "503" in node.tail(), "a line that says what the collector answered")
    collector.status = 200
    messages = ("kafka_server_brokertopicmetrics_messagesin_total", (("topic", "events"),))
    wait_for(lambda: messages in collector.points, "metrics")
    wait_for(lambda: collector.points[messages].as_int == 25, "25 messages")
    assert collector.resources["service.name"]
    produced = ("kafka_network_requestmetrics_totaltimems", (("request", "Produce"),))
    wait_for(lambda: produced in collector.points and collector.points[produced].count >= 1, "times of requests")
    times = collector.points[produced]
    assert [one.quantile for one in times.quantile_values][-1] == 0.999
    assert 0 < times.start_time_unix_nano < times.time_unix_nano
    collector.shutdown()
    collector.server_close()


# MARK: Events

def loggers(node, *flags):
    done = subprocess.run(
        [BINARY, "configs", "--bootstrap-server", node.bootstrap, "--entity-type", "broker-loggers",
         "--entity-name", "1", *flags], check=False, capture_output=True, text=True)
    return done.returncode, done.stdout + done.stderr


def test_log_levels_change_at_run_time(new_server):
    node = new_server()
    node.start()

    def refused_frames():
        """The lines on a client that sends nonsense."""
        before = node.output.read_text().count("malformed request header")
        with wire.connect(node.port) as connection:
            connection.sendall(wire.frame(b"\x7f\xff\x00\x00"))
            assert connection.recv(1) == b""
        return node.output.read_text().count("malformed request header") - before

    assert refused_frames() == 1
    code, text = loggers(node, "--alter", "--add-config", "martlet.connections=ERROR")
    assert code == 0, text
    code, text = loggers(node, "--describe")
    assert code == 0 and "martlet.connections=ERROR" in text and "root=INFO" in text, text
    assert refused_frames() == 0
    assert loggers(node, "--alter", "--delete-config", "martlet.connections")[0] == 0
    assert refused_frames() == 1


def test_events_as_json(new_server):
    node = new_server(martlet_log_format="json")
    node.start()
    with wire.connect(node.port) as connection:
        connection.sendall(wire.frame(b"\x7f\xff\x00\x00"))
        assert connection.recv(1) == b""
    lines = wait_for(
        lambda: [line for line in node.tail().splitlines() if "malformed" in line], "an event")
    event = json.loads(lines[0])
    assert event["level"] == "WARN" and event["event"] == "connection-closed"
    assert event["component"] == "martlet.connections" and event["connection"]
    wait_for(lambda: "Martlet is ready: connect clients to" in node.tail(), "the line for people")
