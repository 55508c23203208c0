"""What an operator learns about a secured cluster from its metrics, its logs and `martlet doctor`."""

import json
import re
import subprocess
import urllib.error
import urllib.request

import pytest
from certificates import Authority
from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient, NewTopic
from martlet_server import BINARY, free_port, wait_for
from planted import Doctor

SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required"
EXPIRY = "martlet_certificate_expiry_timestamp_seconds"
FAILED = "kafka_server_socket_server_metrics_failed_authentication_total"
SUCCEEDED = "kafka_server_socket_server_metrics_successful_authentication_total"


class LastingAuthority(Authority):
    """An authority whose certificates are valid for `days` days."""

    days = 365

    def run(self, *arguments):
        arguments = ["ec" if one == "rsa:2048" else one for one in arguments]
        if "ec" in arguments:
            arguments += ["-pkeyopt", "ec_paramgen_curve:P-256"]
        if "-days" in arguments:
            arguments[arguments.index("-days") + 1] = str(self.days)
        super().run(*arguments)


def get(node, path):
    """Returns the status and the body."""
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{node.http}{path}", timeout=30) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()
    except OSError:
        return None, ""


def samples(node, name, **labels):
    lines = re.findall(rf"^{name}(\{{.*\}})? (\S+)$", get(node, "/metrics")[1], re.MULTILINE)
    wanted = [f'{key}="{value}"' for key, value in labels.items()]
    return [float(value) for found, value in lines if all(one in found for one in wanted)]


def events(node, name=None):
    lines = [json.loads(line) for line in node.output.read_text().split("\n")[:-1] if line[:1] == "{"]
    return [line for line in lines if name in (None, line.get("event"))]


def warnings(cluster):
    return [line for node in cluster.nodes for line in events(node) if line["level"].lower() != "info"]


class SecuredCluster:
    """Three nodes with mutual TLS between them, and SCRAM and ACLs for clients."""

    def __init__(self, cluster, folder):
        self.cluster, self.nodes, self.folder = cluster, cluster.nodes, folder
        self.authority = LastingAuthority(folder / "certificates")
        self.authority.sign("node")
        for node in self.nodes:
            self.authority.sign(f"internal{node.number}")
            node.http, node.internal = free_port(), free_port()
            node.faults.empty_disk()
            node.write_config(self.settings(node))

    def settings(self, node):
        listeners = (f"CLIENTS://127.0.0.1:{node.port},INTERNAL://127.0.0.1:{node.internal},"
                     f"CONTROLLER://127.0.0.1:{node.controller_port}")
        return {
            "listeners": listeners, "advertised.listeners": listeners,
            "listener.security.protocol.map": "CLIENTS:SASL_SSL,INTERNAL:SSL,CONTROLLER:SSL",
            "inter.broker.listener.name": "INTERNAL", "ssl.client.auth": "required",
            "ssl.keystore.type": "PEM", "ssl.keystore.location": self.authority.path("node.store.pem"),
            "ssl.truststore.type": "PEM", "ssl.truststore.location": self.authority.path("ca.pem"),
            "listener.name.internal.ssl.keystore.location":
                self.authority.path(f"internal{node.number}.store.pem"),
            "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "listener.name.clients.scram-sha-512.sasl.jaas.config": f"{SCRAM};",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:admin;User:CN=node;" + ";".join(
                f"User:CN=internal{number}" for number in (1, 2, 3)),
            "martlet.admin.listener": f"127.0.0.1:{node.http}", "martlet.log.format": "json",
            "num.recovery.threads.per.data.dir": 2, "replica.lag.time.max.ms": 5000}

    def start(self):
        for node in self.nodes:
            node.format(*[part for user in ("admin", "guest") for part in (
                "--add-scram", f"SCRAM-SHA-512=[name={user},password=sesame]")])
            node.spawn()
        self.await_quorum()
        return self

    def await_quorum(self):
        wait_for(lambda: all(get(node, "/ready?quorum")[0] == 200 for node in self.nodes), "quorum", 60)

    def admin(self, user="admin", password="sesame"):
        return AdminClient({
            "bootstrap.servers": self.nodes[0].bootstrap, "security.protocol": "SASL_SSL",
            "ssl.ca.location": self.authority.path("ca.pem"), "sasl.mechanism": "SCRAM-SHA-512",
            "sasl.username": user, "sasl.password": password, "log_level": 0})

    def create(self, topic, user="admin"):
        admin = self.admin(user)
        wanted = NewTopic(topic, 3, replica_assignment=[[1, 2, 3], [2, 3, 1], [3, 1, 2]])
        admin.create_topics([wanted])[topic].result(30)

    def doctor(self, *options, user="admin"):
        config = self.folder / "client.properties"
        config.write_text(
            "security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n"
            f'sasl.jaas.config={SCRAM} username="{user}" password="sesame";\n'
            f"ssl.truststore.type=PEM\nssl.truststore.location={self.authority.path('ca.pem')}\n")
        return Doctor(self.folder, self.nodes[0].bootstrap, "--command-config", config, *options)


@pytest.fixture
def secured(new_cluster, tmp_path):
    return SecuredCluster(new_cluster(3, gray=True), tmp_path)


def without_metrics():
    """Returns options with which doctor reaches no node's metrics."""
    return [part for number in (1, 2, 3) for part in ("--metrics", f"{number}=127.0.0.1:{free_port()}")]


def test_a_secured_cluster_is_quiet_until_something_fails(secured):
    first = secured.start().nodes[0]
    secured.create("orders")
    doctor = secured.doctor()
    doctor.finds()
    assert doctor.look() == {"healthy": True, "status": "healthy", "findings": [], "notChecked": []}
    assert warnings(secured) == []
    assert events(first, "configs-irrelevant")[0]["configs"] == "num.recovery.threads.per.data.dir"
    wait_for(lambda: sum(samples(first, SUCCEEDED, listener="CLIENTS")) > 0, "counted authentication")
    wait_for(lambda: sum(samples(first, SUCCEEDED, listener="INTERNAL")) > 0, "counted follower")
    assert set(samples(first, FAILED)) == {0} and samples(first, "martlet_authorizer_denials_total") == [0]

    # The client must outlive the timeout, because its handshake may take longer.
    rejected = secured.admin(password="wrong")
    with pytest.raises(KafkaException):
        rejected.list_topics(timeout=1)
    wait_for(lambda: sum(samples(first, FAILED, listener="CLIENTS")) > 0, "counted SASL failure")
    del rejected
    assert wait_for(lambda: events(first, "authentication-failed"), "log line")[0]["listener"] == "CLIENTS"
    # This client has no certificate.
    subprocess.run(["openssl", "s_client", "-quiet", "-connect", f"127.0.0.1:{first.internal}"],
                   stdin=subprocess.DEVNULL, capture_output=True, check=False, timeout=60)
    wait_for(lambda: sum(samples(first, FAILED, listener="INTERNAL")) == 1, "counted TLS failure")

    with pytest.raises(KafkaException, match="AUTHORIZATION_FAILED"):
        secured.create("secret", user="guest")
    denial, = wait_for(lambda: [one for node in secured.nodes for one in events(node, "access-denied")
                                if one["resource"] == "TOPIC secret"], "log line")
    assert (denial["principal"], denial["operation"]) == ("User:guest", "CREATE")
    wait_for(lambda: sum(sum(samples(node, "martlet_authorizer_operation_denials_total", resource_type="TOPIC"))
                         for node in secured.nodes) == 1, "counted denial")

    third = secured.nodes[2]
    assert len(samples(third, EXPIRY)) == 6
    before, = samples(third, EXPIRY, listener="INTERNAL", store="keystore")
    secured.authority.days = 5
    secured.authority.sign("internal3")
    event, = wait_for(lambda: events(third, "certificate-expiring"), "warning", 120)
    assert (event["listener"], event["subject"]) == ("INTERNAL", "CN=internal3")
    after, = samples(third, EXPIRY, listener="INTERNAL", store="keystore")
    assert round((before - after) / 86400) == 360
    for options in ([], without_metrics()):
        finding, = doctor.finds(("certificate", f"127.0.0.1:{third.internal}"), options=options)
        assert "listener INTERNAL of broker 3" in finding["cause"]


def test_doctor_names_the_permission_that_it_needs_to_find_the_metrics(secured):
    doctor = secured.start().doctor(user="guest")

    def reasons(*options):
        return [gap["reason"] for gap in doctor.look(*options)["notChecked"]
                if "file-descriptors" in gap["checks"]]

    report = doctor.look()
    assert (report["status"], report["healthy"]) == ("unknown", False)
    assert all("grant DESCRIBE_CONFIGS" in reason for reason in wait_for(reasons, "skipped checks"))
    assert reasons(*[part for node in secured.nodes
                     for part in ("--metrics", f"{node.number}=127.0.0.1:{node.http}")]) == []


def test_doctor_blames_the_broker_with_an_untrusted_certificate(secured, tmp_path):
    stranger = LastingAuthority(tmp_path / "stranger")
    stranger.sign("internal3")
    third = secured.nodes[2]
    third.write_config(secured.settings(third) | {
        "listener.name.internal.ssl.keystore.location": stranger.path("internal3.store.pem")})
    secured.start().create("orders")
    wait_for(lambda: all(events(node, "isr-shrank") for node in secured.nodes), "smaller ISRs", 60)
    assert events(secured.nodes[0], "isr-shrank")[0]["to"] == "[1, 2]"
    # No follower can fetch the partition that broker 3 leads.
    expected = [("out-of-sync", "broker 3"), ("under-min-isr", "topic orders")]
    findings = secured.doctor().finds(*expected)
    assert any("peer's certificate" in finding["cause"] for finding in findings)
    secured.doctor(*without_metrics()).finds(*expected)
    secured.authority.sign("internal3")
    (secured.authority.folder / "internal3.store.pem").rename(stranger.folder / "internal3.store.pem")
    wait_for(lambda: all(events(node, "isr-expanded") for node in secured.nodes), "full ISRs", 60)


def test_doctor_blames_the_broker_that_clients_do_not_trust(secured, tmp_path):
    stranger = LastingAuthority(tmp_path / "stranger")
    stranger.sign("node")
    third = secured.nodes[2]
    third.write_config(secured.settings(third) | {
        "listener.name.clients.ssl.keystore.location": stranger.path("node.store.pem")})
    secured.start().doctor().finds(("certificate", "broker 3"))


@pytest.mark.parametrize("survivor", ["leader", "follower"])
def test_a_lost_quorum_is_named(new_cluster, survivor):
    cluster = new_cluster(3, request_timeout_ms=2000)
    for node in cluster.nodes:
        node.http = free_port()
        node.write_config({"martlet.admin.listener": f"127.0.0.1:{node.http}"})
    cluster.start()
    leader = wait_for(cluster.controller, "controller")
    left = cluster.node(leader if survivor == "leader" else leader % 3 + 1)
    wait_for(lambda: get(left, "/ready?quorum")[0] == 200, "quorum")
    lost = [node for node in cluster.nodes if node is not left]
    for node in lost:
        node.pause()
    for node in lost:
        node.kill()
    wait_for(lambda: get(left, "/ready?quorum") == (503, '{"status":"no-controller"}\n'), "503")
    assert get(left, "/ready")[0] == 200 and samples(left, "martlet_controller_reachable") == [0]
    done = subprocess.run([BINARY, "doctor", "--bootstrap-server", left.bootstrap],
                          check=False, capture_output=True, text=True, timeout=120)
    assert done.returncode == 1 and "advertised" not in done.stdout, done.stdout + done.stderr
    assert "no controller is active" in done.stdout and "[quorum-lost]" in done.stdout
    assert f"down: brokers {lost[0].number} and {lost[1].number}" in done.stdout
    assert all(f"{node.number} at 127.0.0.1:{node.controller_port}" in done.stdout for node in lost)
    lost[0].spawn_again()
    wait_for(lambda: get(left, "/ready?quorum")[0] == 200, "quorum")
