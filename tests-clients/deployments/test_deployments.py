"""Container variables and server configs accept and reject the same credentials as on Apache Kafka.

deployments/verdicts.json holds the results of Apache Kafka 4.4. With KAFKA_HOME set, a test checks them
against that Kafka; with RECORD=1 as well, it rewrites them."""

import contextlib
import json
import os
import subprocess

import pytest

import image_scripts
from certificates import Authority
from cluster import KAFKA_HOME
from identity_provider import Provider, encode
from java_programs import OPTIONS
from martlet_server import BINARY, ROOT, wait_for
from server_deployments import DEFAULT_FOLDER, DEPLOYMENTS, FOLDER, MOUNTED_CONFIG, Deployment, properties_text

VERDICTS = FOLDER / "verdicts.json"
MODULES = {
    "PLAIN": "plain.PlainLoginModule", "SCRAM-SHA-256": "scram.ScramLoginModule",
    "SCRAM-SHA-512": "scram.ScramLoginModule", "OAUTHBEARER": "oauthbearer.OAuthBearerLoginModule"}


@contextlib.contextmanager
def line_server(command, log, environment=None):
    """Runs a program that responds to lines on its standard input."""
    with open(log, "w") as errors:
        process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True, bufsize=1,
            env=environment)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def sasl(mechanism, options):
    return {
        "sasl.mechanism": mechanism,
        "sasl.jaas.config": f"org.apache.kafka.common.security.{MODULES[mechanism]} required {options};"}


class Clients:
    """Kafka's Java client, with right and wrong certificates, passwords and tokens."""

    def __init__(self, process, folder):
        self.process = process
        self.provider = Provider(folder)
        self.authority, other = Authority(folder / "ca"), Authority(folder / "other")
        self.authority.sign("node")
        self.certificates = {"no certificate": {}}
        for label, authority in ("trusted certificate", self.authority), ("untrusted certificate", other):
            authority.sign("client")
            self.certificates[label] = {
                "ssl.keystore.type": "PEM", "ssl.keystore.location": authority.path("client.store.pem")}

    def run(self, tasks):
        print(json.dumps(tasks), file=self.process.stdin)
        return json.loads(self.process.stdout.readline())

    def tokens(self):
        def token(user="admin", **claims):
            expected = {"aud": "account", "iss": f"{self.provider.address}/realms/kafka"}
            return self.provider.token(user, **expected | claims)

        header, claims, signature = token().split(".")
        return {
            "valid token": token(), "other subject": token("guest"), "other audience": token(aud="other"),
            "other issuer": token(iss="other"), "expired token": token(iat=1000, exp=2000),
            "altered token": f"{header}.{token('root').split('.')[1]}.{signature}",
            "unsigned token": encode(b'{"alg":"none"}') + f".{claims}."}

    def credentials(self, deployment):
        """Returns the SASL configs to try, by their labels."""
        first = next(iter(deployment.users), "admin")
        passwords = [(user, user, password) for user, password in deployment.users.items()]
        passwords += [("wrong password", first, "wrong"), ("unknown user", "unknown", deployment.users.get(first, "x"))]
        found = {
            f"{mechanism} {label}": sasl(mechanism, f'username="{user}" password="{password}"')
            for mechanism in list(MODULES)[:3] for label, user, password in passwords}
        if "OAUTHBEARER" in str(deployment.settings):
            handler = {"sasl.login.callback.handler.class": "Authentications$TokenOption"}
            for label, token in self.tokens().items():
                found[label] = sasl("OAUTHBEARER", f'token="{token}"') | handler
        return found

    def attempts(self, protocol, deployment):
        """Returns the client configs to try on a listener, by their labels."""
        transport = {"security.protocol": protocol.removeprefix("SASL_")}
        certificates = {"anonymous": {}}
        if protocol.endswith("SSL"):
            transport |= {"ssl.truststore.type": "PEM", "ssl.truststore.location": self.authority.path("ca.pem")}
            certificates = self.certificates
        found = {label: transport | configs for label, configs in certificates.items()}
        if protocol.startswith("SASL"):
            first = next(iter(deployment.users), None)
            for label, configs in self.credentials(deployment).items():
                configs = transport | configs | {"security.protocol": protocol}
                found[label] = configs | certificates.get("trusted certificate", {})
                if protocol == "SASL_SSL" and label.endswith(f" {first}"):
                    for other in "no certificate", "untrusted certificate":
                        found[f"{label} with {other}"] = configs | certificates[other]
        return found

    def deployment(self, settings, folder):
        deployment = Deployment(settings, folder, self.provider.address)
        self.run(deployment.store_tasks(self.authority))
        return deployment

    def verdicts(self, deployment):
        """Returns the labels of the attempts by listener and result. NONE and SECURITY_DISABLED mean that the client
        is authenticated; CLUSTER_AUTHORIZATION_FAILED that it is, but may not describe ACLs."""
        verdicts = {}
        for listener, (protocol, port) in sorted(deployment.listeners().items()):
            attempts = self.attempts(protocol, deployment)
            results = self.run([{"port": port, "configs": configs} for configs in attempts.values()])
            for result in sorted(set(results)):
                labels = [label for label, actual in zip(attempts, results, strict=True) if actual == result]
                verdicts[f"{listener} {result}"] = ", ".join(labels)
        return verdicts


@pytest.fixture(scope="module")
def clients(java, tmp_path_factory):
    folder = tmp_path_factory.mktemp("clients")
    with line_server(java.command("Authentications"), folder / "log") as process:
        clients = Clients(process, folder)
        yield clients
        clients.provider.close()


@contextlib.contextmanager
def martlet(deployment, node):
    """Starts a node as the image does or, without an image, as `kafka-storage` and `kafka-server-start` do."""
    environment = os.environ | node.environment | {"MARTLET_ADMIN_LISTENER": ""}
    config = node.path(MOUNTED_CONFIG)
    command = [BINARY, "server", config]
    if deployment.image:
        config = node.root / "kafka.properties"
        command[2:] = ["--container", "--container-root", node.root, ROOT / "packaging/image/server.properties"]
    if deployment.scram_options() or not deployment.image:
        if deployment.image:
            subprocess.run([*command, "--configure-only", config], env=environment, check=True)
        cluster_id = node.environment.get("CLUSTER_ID", image_scripts.DEFAULT_CLUSTER_ID)
        subprocess.run(
            [BINARY, "storage", "format", "-c", config, f"--cluster-id={cluster_id}", *deployment.scram_options()],
            env=environment, check=True)
    with open(node.root / "output", "w") as output:
        process = subprocess.Popen(command, env=environment, stdout=output, stderr=output, cwd=node.root)
    try:
        yield process
    finally:
        process.kill()
        process.wait()
        print((node.root / "output").read_text()[-3000:])


def test_unsigned_tokens_are_rejected_at_startup(clients, tmp_path):
    """Without a validator, Kafka accepts any unsigned token. Martlet does not run such a listener."""
    environment = {
        "KAFKA_PROCESS_ROLES": "broker,controller", "KAFKA_NODE_ID": "5", "KAFKA_CONTROLLER_QUORUM_VOTERS": "5@jay:3",
        "KAFKA_LISTENERS": "TOKENS://:1,MESH://:2,QUORUM://:3",
        "KAFKA_ADVERTISED_LISTENERS": "TOKENS://jay:1,MESH://jay:2",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "TOKENS:SASL_PLAINTEXT,MESH:PLAINTEXT,QUORUM:PLAINTEXT",
        "KAFKA_INTER_BROKER_LISTENER_NAME": "MESH", "KAFKA_CONTROLLER_LISTENER_NAMES": "QUORUM",
        "KAFKA_SASL_ENABLED_MECHANISMS": "OAUTHBEARER",
        "KAFKA_LISTENER_NAME_TOKENS_OAUTHBEARER_SASL_JAAS_CONFIG": sasl("OAUTHBEARER", "")["sasl.jaas.config"]}
    deployment = clients.deployment({"image": "apache/kafka", "environment": environment}, tmp_path)
    with martlet(deployment, deployment.nodes[0]) as process:
        assert process.wait(60) == 1
    assert "enables OAUTHBEARER but has no keys to verify tokens" in (deployment.nodes[0].root / "output").read_text()


@pytest.mark.parametrize("name", [
    pytest.param(name, marks=[pytest.mark.slow] if len(settings.get("nodes", [])) > 2 else [])
    for name, settings in DEPLOYMENTS.items()])
def test_martlet_gives_kafkas_verdicts(clients, tmp_path, name):
    deployment = clients.deployment(DEPLOYMENTS[name], tmp_path)
    with contextlib.ExitStack() as stack:
        processes = [stack.enter_context(martlet(deployment, node)) for node in deployment.nodes]

        def are_ready():
            assert all(process.poll() is None for process in processes)
            return all("Martlet is ready" in (node.root / "output").read_text() for node in deployment.nodes)

        wait_for(are_ready, "ready nodes", interval=0.02)
        assert clients.verdicts(deployment) == json.loads(VERDICTS.read_text())[name]


@pytest.fixture(scope="module")
def apache_kafka(tmp_path_factory):
    if not KAFKA_HOME:
        pytest.skip("KAFKA_HOME is not set")
    # All nodes share one JVM, so it gets the variables that config providers read.
    variables = {
        name: value for settings in DEPLOYMENTS.values() if "image" not in settings
        for name, value in settings.get("environment", {}).items() if not name.startswith("KAFKA_")}
    command = [
        "java", *OPTIONS, "-Xmx2g", f"-Dlog4j2.configurationFile={KAFKA_HOME}/config/tools-log4j2.yaml",
        "-cp", f"{KAFKA_HOME}/libs/*", DEFAULT_FOLDER / "KafkaNodes.java"]
    with line_server(command, tmp_path_factory.mktemp("kafka") / "log", os.environ | variables) as process:
        yield process


@pytest.mark.slow
@pytest.mark.parametrize("name", DEPLOYMENTS)
def test_recorded_verdicts_are_kafkas(apache_kafka, clients, tmp_path, name):
    deployment = clients.deployment(DEPLOYMENTS[name], tmp_path)
    scripts = image_scripts.bitnami if deployment.image == "bitnami/kafka" else image_scripts.apache
    nodes = []
    for node in deployment.nodes:
        configs, options = scripts(node)
        config = node.write("/kafka.properties", properties_text({"log.dir": node.root / "data"} | configs))
        nodes.append({"config": str(config), "format": options + deployment.scram_options()})
    flags = deployment.nodes[-1].environment.get("KAFKA_OPTS", "").split()
    properties = dict(flag[2:].split("=", 1) for flag in flags if flag.startswith("-D"))
    print(json.dumps({"properties": properties, "nodes": nodes}), file=apache_kafka.stdin)
    try:
        assert apache_kafka.stdout.readline() == "STARTED\n"
        verdicts = clients.verdicts(deployment)
    finally:
        print(file=apache_kafka.stdin)
        assert apache_kafka.stdout.readline() == "STOPPED\n"
    recorded = json.loads(VERDICTS.read_text())
    if os.environ.get("RECORD"):
        recorded[name] = verdicts
        VERDICTS.write_text(json.dumps(recorded, indent=1, sort_keys=True) + "\n")
    assert verdicts == recorded[name]
