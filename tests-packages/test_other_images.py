"""The image in place of apache/kafka, confluentinc/cp-kafka and bitnami/kafka: their variables, volumes and
commands, and the kinds of starter scripts that Testcontainers' Kafka modules use."""

import json
import os
import re
import subprocess
import tarfile

import pytest

from conftest import PACKAGES, one
from machine import Machine, wait_for
from server_deployments import DEPLOYMENTS, MOUNTED_CONFIG, properties_text

SINGLE_NODE = {
    "KAFKA_PROCESS_ROLES": "broker,controller", "KAFKA_NODE_ID": "7",
    "KAFKA_LISTENERS": "APPS://:9092,MESH://:7001,QUORUM://:7002",
    "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "APPS:PLAINTEXT,MESH:PLAINTEXT,QUORUM:PLAINTEXT",
    "KAFKA_INTER_BROKER_LISTENER_NAME": "MESH", "KAFKA_CONTROLLER_LISTENER_NAMES": "QUORUM",
    "KAFKA_CONTROLLER_QUORUM_VOTERS": "7@localhost:7002", "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1",
    "KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS": "0"}
ADVERTISED = "APPS://localhost:9092,MESH://localhost:7001"
APACHE = SINGLE_NODE | {"KAFKA_ADVERTISED_LISTENERS": ADVERTISED}
CLUSTER_ID = "bWFydGxldC1pbWFnZS0wNw"
# The replication factor is left to Bitnami's default.
BITNAMI = {name.replace("KAFKA_", "KAFKA_CFG_"): value for name, value in APACHE.items() if "REPLICATION" not in name}
AT = "--bootstrap-server localhost:9092"


class Image:
    """An OCI image layout in a tar, unpacked and checked."""

    def __init__(self, file, folder):
        self.folder = folder / "image"
        with tarfile.open(file) as tar:
            tar.extractall(self.folder)
        index = json.loads((self.folder / "index.json").read_text())
        manifest = json.loads(self.blob(index["manifests"][0]))
        self.config = json.loads(self.blob(manifest["config"]))["config"]
        self.layers = manifest["layers"]

    def blob(self, descriptor):
        data = self.path(descriptor).read_bytes()
        assert len(data) == descriptor["size"]
        return data

    def path(self, descriptor):
        path = self.folder / "blobs" / descriptor["digest"].replace(":", "/")
        digest = subprocess.run(["sha256sum", path], check=True, capture_output=True, text=True)
        assert digest.stdout.split()[0] == path.name
        return path

    def machine(self, folder):
        """A container that does not run yet."""
        root = folder / "root"
        root.mkdir(parents=True)
        for layer in self.layers:
            subprocess.run(
                ["tar", "--extract", "--same-owner", "--file", self.path(layer), "-C", root],
                check=True)
        return Machine(folder)


class Container:
    """A container of an image, with the operations of an engine. Its network has only the loopback interface."""

    def __init__(self, image, folder):
        self.image, self.machine = image, image.machine(folder)
        self.environment = dict(entry.split("=", 1) for entry in image.config["Env"])

    def options(self):
        return {"user": self.image.config["User"], "directory": self.image.config["WorkingDir"]} | self.environment

    def path(self, absolute):
        return self.machine.root / absolute.lstrip("/")

    def write(self, path, text, mode=0o644):
        self.path(path).parent.mkdir(parents=True, exist_ok=True)
        # A script must not be visible until it is complete.
        self.path(path + ".new").write_text(text)
        self.path(path + ".new").chmod(mode)
        self.path(path + ".new").rename(self.path(path))

    def mount(self, path, owner=None):
        """Mounts a volume that has the mode of the image's directory, or else belongs to `owner` alone."""
        if owner:
            os.chown(self.path(path), owner, 0)
            self.path(path).chmod(0o700)
        enter = ["nsenter", f"--target={self.machine.holder.pid}", "--mount"]
        subprocess.run([*enter, "mount", "--bind", self.path(path), self.path(path)], check=True)

    def spawn(self, environment, *command, entrypoint=None):
        self.environment |= environment
        config = self.image.config
        return self.machine.spawn(*(entrypoint or config["Entrypoint"]), *(command or config["Cmd"]), **self.options())

    def start(self, environment, *command, **options):
        node = self.spawn(environment, *command, **options)
        wait_for(node.is_ready, "ready node")
        return node

    def shell(self, script, **options):
        return self.machine.run("sh", "-ec", script, **self.options(), **options)

    def is_healthy(self):
        return self.machine.run(*self.image.config["Healthcheck"]["Test"][1:], **self.options()) == ""

    def round_trip(self, tools, topic="birds", more=""):
        """Writes a record, and reads the topic's first one in a group."""
        return self.shell(
            f"echo swift | {tools}kafka-console-producer.sh {AT} --topic {topic} {more};"
            f"{tools}kafka-console-consumer.sh {AT} --topic {topic} --group g --from-beginning --max-messages 1 {more}"
        ).startswith("swift\n")


@pytest.fixture
def container(tmp_path):
    containers = []

    def create(variant=""):
        folder = tmp_path / str(len(containers))
        containers.append(Container(Image(one(PACKAGES, f"*-image{variant}.tar"), folder), folder))
        return containers[-1]

    yield create
    for created in containers:
        created.machine.close()


CONFLUENT = "/etc/confluent/docker"
ADD_FORMAT = f"""sed -i /ZOOKEEPER/d {CONFLUENT}/configure
cat >> {CONFLUENT}/configure <<END
kafka-storage format -c /etc/kafka/kafka.properties -t %s --ignore-formatted
END
"""
STEPS = f". {CONFLUENT}/bash-config\nfor step in configure launch; do {CONFLUENT}/$step; done"
RECOVERED, STARTED = "Transitioning from RECOVERY to RUNNING", "Kafka Server started"
# For each script: the container's entry point, the shell that runs the script, its steps, and the awaited log line.
STARTERS = {
    "apache": (None, "", "/etc/kafka/docker/run", RECOVERED),
    "emptied-ensure": (
        ["sh"], "bash", f": > {CONFLUENT}/ensure\n" + ADD_FORMAT % "$(kafka-storage random-uuid)" + STEPS, RECOVERED),
    "single-steps": (None, "sh", ADD_FORMAT % CLUSTER_ID + STEPS, STARTED),
    "edited-run": (["sh"], "", ADD_FORMAT % CLUSTER_ID + f"{CONFLUENT}/run", STARTED),
}


@pytest.mark.parametrize("starter", STARTERS)
def test_starter_script_that_arrives_after_the_start(container, starter):
    """Testcontainers copies a script into the running container, because only then is the mapped port known."""
    entrypoint, shell, steps, awaited = STARTERS[starter]
    kafka, script = container(), "/tmp/starter"
    command = ["sh", "-c", f"until test -e {script}; do sleep 0.05; done; {shell} {script}"]
    node = kafka.spawn(SINGLE_NODE | {"CLUSTER_ID": CLUSTER_ID}, *command[bool(entrypoint):], entrypoint=entrypoint)
    kafka.write(script, f"#!/bin/bash\nexport KAFKA_ADVERTISED_LISTENERS={ADVERTISED}\n{steps}\n", 0o777)
    wait_for(lambda: node.is_ready() and awaited in node.output.read_text(), "log line")
    assert kafka.round_trip("/opt/kafka/bin/")


@pytest.mark.parametrize("name", [
    name for name, settings in DEPLOYMENTS.items()
    if "image" in settings and not {"nodes", "stores"} & set(settings) and "OAUTHBEARER" not in str(settings)])
def test_deployments_start_unchanged(container, name):
    settings, kafka = DEPLOYMENTS[name], container()
    hosts = set(re.findall(r"(?:://|@)([a-z][\w.-]*):", str([settings["environment"], settings.get("file")])))
    kafka.write("/etc/hosts", f"127.0.0.1 localhost {' '.join(hosts)}\n")
    for path, text in settings.get("files", {}).items():
        kafka.write(path, text)
    if "file" in settings:
        kafka.write(MOUNTED_CONFIG, properties_text(settings["file"]))
    node = kafka.start(settings["environment"])
    assert kafka.is_healthy()
    kafka.shell(settings.get("healthcheck", "true"))
    node.stop()


@pytest.mark.parametrize("variant, environment, volume, data, owner", [
    ("", APACHE, "/var/lib/kafka/data", "/var/lib/kafka/data", None),
    ("", BITNAMI, "/bitnami", "/bitnami/kafka/data", None),
    ("-apache", APACHE, "/var/lib/kafka/data", "/var/lib/kafka/data", 1000),
    ("-bitnami", BITNAMI, "/bitnami/kafka", "/bitnami/kafka/data", 1001)])
def test_records_are_kept_on_the_volume(container, variant, environment, volume, data, owner):
    kafka = container(variant)
    kafka.mount(volume, owner)
    node = kafka.start(environment)
    assert kafka.round_trip("/opt/bitnami/kafka/bin/")
    node.stop()
    assert kafka.path(f"{data}/birds-0").is_dir()
    kafka.start({})
    assert kafka.shell(f"kafka-get-offsets {AT} --topic birds") == "birds:0:1\n"


def test_mounted_file_of_a_cluster_gets_the_default_cluster_id(container):
    kafka = container()
    kafka.write(MOUNTED_CONFIG, properties_text({
        "process.roles": "controller", "node.id": 1, "controller.listener.names": "CONTROLLER",
        "listeners": "CONTROLLER://localhost:9093", "controller.quorum.voters": "1@localhost:9093,2@localhost:9094"}))
    kafka.spawn({})
    stored = kafka.path("/var/lib/martlet/data/meta.properties")
    wait_for(stored.exists, "formatted directory")
    assert "cluster.id=5L6g3nShT-eMCtK--X86sw" in stored.read_text()


def test_volume_of_another_user_names_the_remedy(container):
    kafka = container()
    kafka.mount("/bitnami/kafka", 1001)
    node = kafka.spawn(BITNAMI)
    assert node.process.wait(60) == 1
    assert "Use the image whose tag ends in -bitnami, or run the container with --user 1001" in node.output.read_text()


def test_commands_of_health_checks_and_init_containers(container):
    kafka = container("-apache")
    kafka.shell("nc -z localhost 9092", code=1)
    kafka.shell("cub kafka-ready -b localhost:9092 1 0", code=1)
    kafka.start(SINGLE_NODE, "bash", "-c", f"{CONFLUENT}/run KAFKA_ADVERTISED_LISTENERS={ADVERTISED}")
    kafka.shell(f"""
        nc -z localhost 9092; nc -vz -w 2 localhost 9092; nc -zw2 localhost 9092; echo > /dev/tcp/localhost/9092
        cub kafka-ready -b localhost:9092 1 20; ub wait localhost 9092 5; dub ensure KAFKA_NODE_ID
        martlet-entrypoint opt/kafka/bin/kafka-topics.sh {AT} --create --if-not-exists --topic t
        martlet-entrypoint kafka-topics {AT} --list | grep -x t
        /bin/kafka-cluster cluster-id {AT}; martlet-entrypoint groups {AT} --list; martlet-entrypoint --version""")
    kafka.shell("cub kafka-ready -b localhost:9092 2 0", code=1)
    assert "not supported" in kafka.shell("cub zk-ready localhost:2181 1", code=1)


def test_no_program_hides_a_command_of_martlet(container):
    kafka = container()
    commands = re.findall(r"^  (\S+)", kafka.shell("martlet help"), re.MULTILINE)
    programs = [kafka.path(f"/usr/bin/{name}") for name in commands]
    assert {os.readlink(path) for path in programs if path.is_symlink() or path.exists()} == {"martlet"}


def test_bitnamis_scripts_and_client_files(container):
    kafka = container("-bitnami")
    kafka.write("/docker-entrypoint-initdb.d/first.sh", "echo ran >> /tmp/runs\n")
    kafka.write("/bitnami/kafka/config/kafka_jaas.conf", """KafkaServer {
        org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="a"; };""")
    environment = {name: value for name, value in BITNAMI.items() if name != "KAFKA_CFG_NODE_ID"} | {
        "KAFKA_NODE_ID_COMMAND": "echo $((3 + 4))", "KAFKA_EXTRA_FLAGS": "--override num.partitions=3",
        "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP": "APPS:SASL_PLAINTEXT,MESH:PLAINTEXT,QUORUM:PLAINTEXT",
        "KAFKA_CLIENT_LISTENER_NAME": "APPS", "KAFKA_CFG_SASL_ENABLED_MECHANISMS": "PLAIN",
        "KAFKA_CLIENT_USERS": "ann", "KAFKA_CLIENT_PASSWORDS": "a"}
    scripts = "/opt/bitnami/scripts/kafka"
    kafka.start(environment, f"{scripts}/run.sh", entrypoint=[f"{scripts}/entrypoint.sh"]).stop()
    kafka.start({})
    assert kafka.path("/tmp/runs").read_text() == "ran\n"
    assert kafka.round_trip("", more="--command-config /opt/bitnami/kafka/config/consumer.properties")
    assert kafka.path("/var/lib/martlet/data/birds-2").is_dir()


def test_variables_with_hyphens_pass_through_the_shell(container):
    kafka = container()
    kafka.environment["KAFKA_LISTENER_NAME_A_SCRAM-SHA-512_SASL_JAAS_CONFIG"] = "kept"
    kafka.shell(f"{CONFLUENT}/configure")
    configs = kafka.path("/etc/kafka/kafka.properties").read_text()
    assert "listener.name.a.scram-sha-512.sasl.jaas.config=kept" in configs
