"""The image's entry point applies KAFKA_* and KAFKA_CFG_* variables; a node outside it only names them."""

import os
import re
import subprocess

import pytest
from martlet_server import BINARY, ROOT, free_port, wait_for

AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"


@pytest.fixture
def start(tmp_path):
    """Starts a node with extra variables, and returns the path of its output once it is ready."""
    nodes = []

    def run(command, variables):
        output = tmp_path / "output"
        environment = os.environ | variables | {
            "PATH": f"{BINARY.parent}:{os.environ['PATH']}", "MARTLET_ADMIN_LISTENER": ""}
        with open(output, "w") as file:
            node = subprocess.Popen(command, env=environment, cwd=tmp_path, stdout=file, stderr=file)
        nodes.append(node)
        wait_for(lambda: "is ready" in output.read_text() or node.poll() is not None, "ready node")
        assert node.poll() is None, output.read_text()
        return output

    def stop():
        for node in nodes:
            node.kill()
            node.wait()

    run.stop = stop
    yield run
    stop()


@pytest.fixture
def entry_point(tmp_path):
    script = (ROOT / "packaging/image/entrypoint").read_text()
    (tmp_path / "entrypoint").write_text(
        script.replace("/etc/martlet/server.properties", str(ROOT / "packaging/image/server.properties")))
    return ["sh", tmp_path / "entrypoint", "server"]


def node_variables(prefix, port, folder, security_protocol="PLAINTEXT"):
    controller = free_port()
    variables = {
        "PROCESS_ROLES": "broker,controller", "NODE_ID": "7", "LOG_DIRS": str(folder / "data"),
        "LISTENERS": f"CLIENT://127.0.0.1:{port},INTERNAL://127.0.0.1:{free_port()},CONTROLLER://127.0.0.1:{controller}",
        "LISTENER_SECURITY_PROTOCOL_MAP": f"CLIENT:{security_protocol},INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
        "CONTROLLER_LISTENER_NAMES": "CONTROLLER", "INTER_BROKER_LISTENER_NAME": "INTERNAL",
        "CONTROLLER_QUORUM_VOTERS": f"7@127.0.0.1:{controller}", "LOG_RETENTION_HOURS": "-1"}
    return {prefix + name: value for name, value in variables.items()}


def tool(port, *arguments):
    command = [BINARY, *arguments, "--bootstrap-server", f"127.0.0.1:{port}"]
    return subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)


def broker_configs(port, node_id):
    described = tool(port, "configs", "--describe", "--all", "--entity-type", "brokers", "--entity-name", node_id)
    return dict(re.findall(r"^ +(\S+?)=(\S*)", described.stdout, re.MULTILINE))


@pytest.mark.parametrize("prefix", ["KAFKA_", "KAFKA_CFG_"])
def test_entry_point_applies_the_variables(start, entry_point, tmp_path, prefix):
    port = free_port()
    start(entry_point, node_variables(prefix, port, tmp_path) | {
        f"{prefix}AUTHORIZER_CLASS_NAME": AUTHORIZER, f"{prefix}SUPER_USERS": "User:ANONYMOUS",
        "CLUSTER_ID": "bWFydGxldC1jbHVzdGVyMQ"})
    configs = broker_configs(port, "7")
    assert (configs["authorizer.class.name"], configs["log.retention.hours"]) == (AUTHORIZER, "-1")
    assert "cluster.id=bWFydGxldC1jbHVzdGVyMQ" in (tmp_path / "data/meta.properties").read_text()


def test_entry_point_does_not_format_the_mount_point_of_a_missing_volume(start, entry_point, tmp_path):
    second = tmp_path / "second"

    def run(*directories):
        """Restarts the node, and returns its output."""
        start.stop()
        return start(entry_point, node_variables("KAFKA_", free_port(), tmp_path) | {
            "CLUSTER_ID": "bWFydGxldC1jbHVzdGVyMQ", "KAFKA_LOG_DIRS": ",".join(map(str, directories))}).read_text()

    run(tmp_path / "data")
    run(tmp_path / "data", second)
    assert (second / "meta.properties").exists()
    second.rename(tmp_path / "unmounted")
    second.mkdir()
    assert f"create the empty file {second}/martlet.replaced" in run(tmp_path / "data", second)
    assert not list(second.iterdir())
    (second / "martlet.replaced").touch()
    assert "is offline" not in run(tmp_path / "data", second)
    assert (second / "meta.properties").exists()


def test_bitnami_users_can_authenticate(start, entry_point, tmp_path):
    port = free_port()
    variables = node_variables("KAFKA_CFG_", port, tmp_path, "SASL_PLAINTEXT")
    # Without voters, Bitnami's image formats a dynamic quorum of one.
    variables["KAFKA_CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS"] = variables.pop("KAFKA_CFG_CONTROLLER_QUORUM_VOTERS")[2:]
    start(entry_point, variables | {"KAFKA_CLIENT_USERS": "ann,bob", "KAFKA_CLIENT_PASSWORDS": "a,b"})

    def authenticates(mechanism, module, password):
        (tmp_path / "client.properties").write_text(
            f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\nsasl.jaas.config="
            f'org.apache.kafka.common.security.{module} required username="bob" password="{password}";')
        return tool(port, "topics", "--list", "--command-config", tmp_path / "client.properties").returncode == 0

    for mechanism, module in ("PLAIN", "plain.PlainLoginModule"), ("SCRAM-SHA-512", "scram.ScramLoginModule"):
        assert (authenticates(mechanism, module, "b"), authenticates(mechanism, module, "a")) == (True, False)


def test_node_outside_the_image_names_the_variables_in_one_warning(start):
    port = free_port()
    output = start([BINARY, "server", "--override", f"listeners=PLAINTEXT://127.0.0.1:{port}"], {
        "KAFKA_CFG_LOG_RETENTION_HOURS": "-1", "KAFKA_SUPER_USERS": "User:secret", "KAFKA_HEAP_OPTS": "-Xmx1G",
        "KAFKA_HOME": "/opt/kafka", "MARTLET_GATEWAY_LISTENER": ""})
    [warning] = [line for line in output.read_text().splitlines() if "KAFKA_" in line]
    assert "no effect here: KAFKA_CFG_LOG_RETENTION_HOURS, KAFKA_SUPER_USERS." in warning
    assert "secret" not in warning
    assert broker_configs(port, "1")["log.retention.hours"] == "168"
