"""The images in Podman: alone, with Docker Compose and with Testcontainers."""

import json
import sys

import pytest

from conftest import PACKAGES, one
from machine import ROOT, wait_for

AT = ["--bootstrap-server", "localhost:9092"]


@pytest.fixture(autouse=True)
def no_containers_afterwards(engine):
    yield
    engine.remove_containers()


def await_ready(engine, container, times=1):
    wait_for(lambda: engine.logs(container).count("Martlet is ready") == times, "ready node", 120, pause=0.5)


def start(engine, image, *options):
    container = engine.run("podman", "run", "--detach", "--publish=9092:9092", *options, image).strip()
    await_ready(engine, container)
    return container


def kcat(engine, *arguments, **options):
    return engine.run("kcat", "-b", "127.0.0.1:9092", "-t", "birds", *arguments, **options)


def settings(engine, image):
    return json.loads(engine.run("podman", "image", "inspect", image))[0]["Config"]


def test_a_container_keeps_its_records_and_opens_no_http_port(engine, image):
    node = start(engine, image, "--volume=martlet:/var/lib/martlet", "--publish=8082:8082", "--publish=9404:9404")
    engine.run("podman", "healthcheck", "run", node)
    assert [engine.get(f"http://127.0.0.1:{port}/")[0] for port in [8082, 9404]] == [0, 0]
    kcat(engine, "-P", input="swift\n")
    engine.run("podman", "stop", "--time=90", node)
    assert engine.run("podman", "wait", node) == "0\n"
    engine.run("podman", "rm", node)
    start(engine, image, "--volume=martlet:/var/lib/martlet")
    assert kcat(engine, "-C", "-e", "-q") == "swift\n"
    assert "birds" in engine.run("podman", "run", "--network=host", image, "topics", "--list", *AT)


def test_the_manuals_command_serves_the_console_and_metrics(engine, image):
    page = (ROOT / "docs/getting-started/install.md").read_text().replace("\\\n", "")
    words = next(line for line in page.splitlines() if "MARTLET_GATEWAY_LISTENER" in line).split()
    assert (words[:2], words[-1]) == (["docker", "run"], "martlet:VERSION")
    await_ready(engine, engine.run("podman", "run", "--detach", "--read-only", *words[2:-1], image).strip())
    wait_for(lambda: "<html" in engine.get("http://127.0.0.1:8082/console")[1], "console")
    assert "kafka_server_" in engine.get("http://127.0.0.1:9404/metrics")[1]


@pytest.mark.parametrize("options, expected", [([], 128 << 20), (["--env=MARTLET_MEMORY_MAX=200000000"], 200000000)])
def test_memory_defaults_follow_the_limit(engine, image, options, expected):
    node = start(engine, image, "--memory=512m", *options)
    describe = ["configs", "--describe", "--all", "--entity-type=brokers", "--entity-name=1", *AT]
    assert f" martlet.memory.max={expected} " in engine.run("podman", "exec", node, "martlet", *describe)


def test_variables_of_two_images_and_a_trailing_comma(engine, image):
    variables = [
        "PROCESS_ROLES=broker,controller", "NODE_ID=1", "CONTROLLER_QUORUM_VOTERS=1@localhost:9093",
        "CONTROLLER_LISTENER_NAMES=CONTROLLER", "LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093,",
        "ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092,", "CFG_LISTENERS=PLAINTEXT://:1", "CFG_NUM_PARTITIONS=2"]
    node = start(engine, image, *(f"--env=KAFKA_{variable}" for variable in variables))
    engine.run("podman", "healthcheck", "run", node)
    kcat(engine, "-P", input="swift\n")
    assert "with 2 partitions" in kcat(engine, "-L")
    assert "KAFKA_CFG_NUM_PARTITIONS is spelled for another image" in engine.logs(node)


@pytest.mark.parametrize("variant, user", [("apache", "1000"), ("bitnami", "1001")])
def test_archives_load_in_both_formats(engine, variant, user):
    """Docker's classic store reads manifest.json, like `engine.load`; `podman load` reads the OCI index."""
    archive = one(PACKAGES, f"*-image-{variant}.tar")
    for loaded in [engine.load(archive), engine.run("podman", "load", "--input", archive).split()[-1]]:
        assert loaded.endswith(f"-{variant}")
        assert engine.run("podman", "run", "--rm", loaded, "id", "-u") == f"{user}\n"


def test_compose_file(engine, image):
    def compose(*arguments, **options):
        return engine.run(
            "docker-compose", "--file", PACKAGES / "compose.yaml", *arguments, MARTLET_IMAGE=image, **options)

    compose("up", "--detach")
    nodes = compose("ps", "--quiet").split()
    for node in nodes:
        await_ready(engine, node)
    kcat(engine, "-P", input="swift\n")
    described = engine.run(
        "podman", "exec", nodes[0], "martlet", "topics", "--describe", "--bootstrap-server=node-1:19092")
    assert "ReplicationFactor: 3" in described and "min.insync.replicas=2" in described
    compose("stop", "node-3")
    assert kcat(engine, "-C", "-e", "-q") == "swift\n"
    compose("down", "--volumes", "--timeout=0")


TESTCONTAINERS = """
import subprocess
from testcontainers.community.kafka import KafkaContainer

with KafkaContainer("martlet:8.0.0").with_kraft() as kafka:
    kcat = ["kcat", "-b", kafka.get_bootstrap_server(), "-t", "birds"]
    subprocess.run([*kcat, "-P"], input=b"swift", check=True)
    subprocess.run([*kcat, "-C", "-e", "-q"], check=True)
"""


def test_testcontainers_for_python(engine, image):
    engine.run("podman", "tag", image, "docker.io/library/martlet:8.0.0")
    variables = {"TESTCONTAINERS_RYUK_DISABLED": "true", "TESTCONTAINERS_CONNECTION_MODE": "docker_host"}
    assert engine.run(sys.executable, "-c", TESTCONTAINERS, **variables) == "swift\n"


def test_last_stage_of_the_dockerfile(engine, image, tmp_path):
    """The first stage needs a registry. The image's files stand in for its result."""
    text = (ROOT / "Dockerfile").read_text()
    (tmp_path / "Dockerfile").write_text(
        f"FROM scratch AS build\nCOPY --from={image} / /image/\n" + text[text.index("FROM scratch"):])
    engine.run("podman", "build", "--format=docker", "--pull=never", "--tag=built", tmp_path)
    built, packaged = settings(engine, "built"), settings(engine, image)
    assert built | {"Labels": None} == packaged | {"Labels": None}
    engine.run("podman", "healthcheck", "run", start(engine, "built"))


@pytest.mark.skipif(not list(PACKAGES.glob("*-image-java.tar")), reason="`make package` ran without KAFKA_HOME")
def test_java_image_runs_a_java_connector(engine):
    worker = ["--env=MARTLET_CONNECT_ENABLED=true", "--network=host"]
    start(engine, engine.load(one(PACKAGES, "*-image-java.tar")), *worker)
    wait_for(lambda: engine.get("http://127.0.0.1:8083/connectors")[0] == 200, "worker", 120, pause=0.5)
    config = {
        "connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector", "martlet.runtime": "java",
        "file": "/etc/nsswitch.conf", "topic": "birds", "producer.override.compression.type": "zstd"}
    url = "http://127.0.0.1:8083/connectors/file"
    status, body = engine.get(f"{url}/config", "--max-time", "180", "--request", "PUT", "--json", json.dumps(config))
    assert status == 201, body
    wait_for(lambda: "birds" in engine.run("kcat", "-b", "127.0.0.1:9092", "-L"), "topic", 180, pause=1)
    assert "hosts: files dns" in kcat(engine, "-C", "-c1", "-q")
    assert json.loads(engine.get(f"{url}/status")[1])["runtime"] == "java"
