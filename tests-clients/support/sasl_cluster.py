"""A cluster of two nodes whose broker and controller listeners both require one SASL mechanism."""

import pathlib
import subprocess

from cluster import Cluster
from martlet_server import BINARY, wait_for


def start(new_cluster, mechanism: str, apache: tuple[int, ...], settings: dict) -> Cluster:
    """Sessions last three seconds, so that connections between the nodes re-authenticate often."""
    cluster = new_cluster(2, apache=apache)
    voters = ",".join(f"{node.number}@localhost:{node.controller_port}" for node in cluster.nodes)
    for node in cluster.nodes:
        listeners = f"PLAINTEXT://localhost:{node.port},CONTROLLER://localhost:{node.controller_port}"
        common = {
            "advertised.listeners": listeners,
            "controller.quorum.voters": voters,
            "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms": mechanism,
            "sasl.mechanism.inter.broker.protocol": mechanism,
            "sasl.mechanism.controller.protocol": mechanism,
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "connections.max.reauth.ms": 3000,
            "default.replication.factor": 2,
        }
        node.write_config(common | settings)
        node.format()
        node.spawn()
    for node in cluster.nodes:
        wait_for(node.answers, f"node {node.number}", seconds=120)
    return cluster


def client_config(folder: pathlib.Path, settings: dict) -> pathlib.Path:
    path = folder / "client.properties"
    lines = {"security.protocol": "SASL_PLAINTEXT"} | settings
    path.write_text("".join(f"{key}={value}\n" for key, value in lines.items()))
    return path


def tool(
    bootstrap: str, config: pathlib.Path, name: str, *arguments: str, text: str = ""
) -> subprocess.CompletedProcess:
    """Runs a tool with `text` as its input."""
    bootstrap = bootstrap.replace("127.0.0.1", "localhost")
    command = [BINARY, name, "--bootstrap-server", bootstrap, "--command-config", config, *arguments]
    return subprocess.run(command, input=text, capture_output=True, text=True, timeout=120, check=False)


def replicate(cluster: Cluster, config: pathlib.Path, topic: str = "birds") -> None:
    """Writes with acks=all to a partition that each node leads, which needs both replicas."""

    def run(*arguments: str, text: str = "") -> subprocess.CompletedProcess:
        return tool(cluster.bootstrap, config, *arguments, text=text)

    for name, replicas in [(topic, "1:2"), (topic + "-2", "2:1")]:
        create = ["topics", "--create", "--if-not-exists", "--topic", name]
        create += ["--replica-assignment", replicas]
        wait_for(lambda create=create: run(*create).returncode == 0, f"the topic {name}", 90, 0.5)
        done = run("console-producer", "--topic", name, "--sync", text="swift\n")
        assert done.returncode == 0, done.stderr
        assert run("get-offsets", "--topic", name).stdout == f"{name}:0:1\n"


def assert_no_authentication_failed(cluster: Cluster) -> None:
    for node in cluster.nodes:
        lines = node.output.read_text().lower().splitlines()
        assert not [line for line in lines if "authenticat" in line and "failed" in line.replace(".failed.", "")]
