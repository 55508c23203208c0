"""Settings as people and tools write them: each counts where it is used, or the node says why not."""

import json
import subprocess

import pytest
from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import (
    AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic)

from martlet_server import BINARY, Server, free_port, wait_for

YEAR = "31536000000"
PROVIDERS = "org.apache.kafka.common.config.provider"


class FileServer(Server):
    """A node that is started with a `server.properties`."""

    def __init__(self, folder, lines, environment=()):
        super().__init__(folder)
        controller = free_port()
        self.environment = dict(environment)
        self.file = self.folder / "server.properties"
        self.file.write_text("\n".join([
            "process.roles=broker,controller", "node.id=4",
            f"listeners=PLAINTEXT://127.0.0.1:{self.port},CONTROLLER://127.0.0.1:{controller}",
            "controller.listener.names=CONTROLLER",
            f"controller.quorum.voters=4@127.0.0.1:{controller}",
            f"log.dirs={self.folder}/data", *lines, ""]))

    def command(self):
        variables = [f"{name}={value}" for name, value in self.environment.items()]
        return ["env", *variables, str(BINARY), "server", "--config", str(self.file)]


@pytest.fixture
def start(tmp_path):
    nodes = []

    def make(*lines, **environment):
        node = FileServer(tmp_path / f"node-{len(nodes)}", lines, environment)
        nodes.append(node)
        node.start()
        return node, AdminClient({"bootstrap.servers": node.bootstrap, "log_level": 0})

    yield make
    for node in nodes:
        node.kill()


def describe(admin, kind, name):
    found = admin.describe_configs([ConfigResource(kind, name)])
    return {key: entry.value for key, entry in next(iter(found.values())).result(30).items()}


def create(admin, name, **configs):
    wanted = NewTopic(name, 1, 1, config={k.replace("_", "."): v for k, v in configs.items()})
    admin.create_topics([wanted])[name].result(30)


def alter(admin, kind, name, **configs):
    entries = [ConfigEntry(key.replace("_", "."), value,
                           incremental_operation=AlterConfigOpType.SET)
               for key, value in configs.items()]
    changes = admin.incremental_alter_configs(
        [ConfigResource(kind, name, incremental_configs=entries)])
    next(iter(changes.values())).result(30)


def test_blanks_and_capitals_in_the_file_count(start):
    node, admin = start(
        f"log.retention.ms={YEAR} ", "auto.create.topics.enable=False", "delete.topic.enable= FALSE ",
        "offsets.topic.segment.bytes=1000")
    # A producer's question would make the topic.
    producer = Producer({"bootstrap.servers": node.bootstrap, "log_level": 0})
    assert producer.list_topics("unwanted", timeout=30).topics["unwanted"].error is not None
    assert "unwanted" not in admin.list_topics(timeout=30).topics
    create(admin, "kept")
    assert describe(admin, "topic", "kept")["retention.ms"] == YEAR
    with pytest.raises(KafkaException, match="TOPIC_DELETION_DISABLED"):
        admin.delete_topics(["kept"])["kept"].result(30)
    shown = describe(admin, "broker", "4")
    assert shown["auto.create.topics.enable"] == "false"
    assert (shown["broker.id"], shown["node.id"]) == ("4", "4")
    assert int(shown["num.network.threads"]) > 0


def test_blanks_and_capitals_from_tools_count(start, tmp_path):
    node, admin = start()
    create(admin, "made", retention_ms="-1 ", unclean_leader_election_enable="True")
    made = describe(admin, "topic", "made")
    assert (made["retention.ms"], made["unclean.leader.election.enable"]) == ("-1", "true")
    alter(admin, "topic", "made", retention_ms=f"\t{YEAR} ")
    alter(admin, "broker", "4", log_cleaner_threads=" 2 ")
    assert describe(admin, "topic", "made")["retention.ms"] == YEAR
    assert describe(admin, "broker", "4")["log.cleaner.threads"] == "2"
    file = tmp_path / "quotas.properties"
    file.write_text("producer_byte_rate=1024 \n")
    server = ["--bootstrap-server", node.bootstrap]
    user = ["--entity-type", "users", "--entity-name", "a"]
    for what in (["--alter", "--add-config-file", str(file)], ["--describe", "--json"]):
        done = subprocess.run([BINARY, "configs", *server, *what, *user],
                              capture_output=True, text=True, timeout=60)
        assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout)["quotas"][0]["configs"] == {"producer_byte_rate": 1024}


def test_what_cannot_change_in_a_running_node_is_refused(start):
    _, admin = start()
    for changes, reason in [
        ({"num_network_threads": "4"}, "restart"),
        ({"num_io_threads": "17"}, "double"),
    ]:
        with pytest.raises(KafkaException, match=reason):
            alter(admin, "broker", "4", **changes)


def test_secrets_come_from_files_and_the_environment(start, tmp_path):
    (tmp_path / "secrets.properties").write_text("keystore=opensesame\n")
    (tmp_path / "rack").write_text("north\n")
    node, admin = start(
        "config.providers=file,dir,env",
        f"config.providers.file.class={PROVIDERS}.FileConfigProvider",
        f"config.providers.dir.class={PROVIDERS}.DirectoryConfigProvider",
        f"config.providers.env.class={PROVIDERS}.EnvVarConfigProvider",
        f"ssl.keystore.password=${{file:{tmp_path}/secrets.properties:keystore}}",
        f"broker.rack=${{dir:{tmp_path}:rack}}", "num.partitions=${env:COUNT}", COUNT=5)
    shown = describe(admin, "broker", "4")
    assert (shown["broker.rack"], shown["num.partitions"]) == ("north", "5")
    assert shown["ssl.keystore.password"] is None
    assert "opensesame" not in node.output.read_text()


def test_what_restricts_users_stops_the_start(tmp_path):
    node = FileServer(tmp_path / "node", [
        "authorizer.class.name=com.example.Guard"])
    node.spawn()
    wait_for(lambda: node.process.poll() is not None, "end")
    assert node.process.returncode == 1
    assert "authorizer.class.name is set to com.example.Guard" in node.tail()
