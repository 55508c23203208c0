"""Access rules: real clients do what they may and hear why not, `martlet acls` and other clients manage the rules,
brokers of a cluster pass on who asks, and the audit log has what was decided."""

import json
import re
import subprocess

import confluent_kafka
import pytest
from confluent_kafka.admin import (
    AclBinding,
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    AdminClient,
    NewTopic,
    ResourcePatternType,
    ResourceType,
)
from kafka import KafkaConsumer, KafkaProducer
from kafka.errors import TopicAuthorizationFailedError
from martlet_server import BINARY, free_port, wait_for

AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
PASSWORDS = {"admin": "adminpass", "alice": "alicepass", "bob": "bobpass"}
JAAS = "org.apache.kafka.common.security.plain.PlainLoginModule required " + " ".join(
    f'user_{user}="{word}"' for user, word in PASSWORDS.items())


class Guarded:
    """A node whose clients log in, and who may do what is up to rules; `admin` may do everything."""

    def __init__(self, new_server, **settings):
        self.port = free_port()
        self.bootstrap = f"127.0.0.1:{self.port}"
        self.node = new_server(**{
            "listeners": f"SASL_PLAINTEXT://127.0.0.1:{self.port}", "sasl.enabled.mechanisms": "PLAIN",
            "plain.sasl.jaas.config": JAAS + ";", "security.inter.broker.protocol": "SASL_PLAINTEXT",
            "sasl.mechanism.inter.broker.protocol": "PLAIN",
            "authorizer.class.name": AUTHORIZER,
            "super.users": "User:admin"} | settings)
        self.node.port = self.port
        self.node.start()
        for user, word in PASSWORDS.items():
            login = f'username="{user}" password="{word}"'
            self.config(user).write_text(
                "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config="
                f"org.apache.kafka.common.security.plain.PlainLoginModule required {login};\n")

    def config(self, user):
        return self.node.folder / f"{user}.properties"

    def librdkafka(self, user, **more):
        return {"bootstrap.servers": self.bootstrap, "security.protocol": "SASL_PLAINTEXT",
                "sasl.mechanism": "PLAIN", "sasl.username": user, "sasl.password": PASSWORDS[user],
                "log_level": 0} | more

    def python(self, user):
        return {"bootstrap_servers": self.bootstrap, "security_protocol": "SASL_PLAINTEXT",
                "sasl_mechanism": "PLAIN", "sasl_plain_username": user,
                "sasl_plain_password": PASSWORDS[user]}

    def acls(self, *arguments, user="admin", **more):
        return subprocess.run(
            [BINARY, "acls", "--bootstrap-server", self.bootstrap, "--command-config", self.config(user),
             *arguments], capture_output=True, text=True, timeout=60, **more, check=False)

    def create(self, topic):
        client = AdminClient(self.librdkafka("admin"))
        client.create_topics([NewTopic(topic, 1, 1)])[topic].result(30)

    def produce(self, user, topic, value):
        """The error of a record's delivery; `None` once it is there."""
        outcome = []
        producer = confluent_kafka.Producer(self.librdkafka(user, **{"message.timeout.ms": 10_000}))
        try:
            producer.produce(topic, value, on_delivery=lambda error, _: outcome.append(error))
        except confluent_kafka.KafkaException as denied:
            # The topic's metadata can arrive before the record is queued.
            return denied.args[0]
        assert producer.flush(30) == 0
        return outcome[0]

    def consume(self, user, topic, group):
        """The first value of a topic, or the error code that its reader gets."""
        reader = confluent_kafka.Consumer(
            self.librdkafka(user, **{"group.id": group, "auto.offset.reset": "earliest"}))
        reader.subscribe([topic])
        message = wait_for(lambda: reader.poll(1.0), "a record or an error")
        reader.close()
        return message.error().code() if message.error() else message.value()


@pytest.fixture
def guarded(new_server):
    return lambda **settings: Guarded(new_server, **settings)


def test_clients_do_what_they_may(guarded):
    node = guarded()
    node.create("orders")
    failed = confluent_kafka.KafkaError
    assert node.produce("alice", "orders", b"no").code() == failed.TOPIC_AUTHORIZATION_FAILED
    added = node.acls("--add", "--allow-principal", "User:alice", "--producer", "--topic", "orders")
    assert added.returncode == 0, added.stderr
    assert added.stdout.startswith(
        "Adding ACLs for resource `ResourcePattern(resourceType=TOPIC, name=orders, patternType=LITERAL)`: \n \t"
        "(principal=User:alice, host=*, operation=WRITE, permissionType=ALLOW)\n")
    assert node.produce("alice", "orders", b"yes") is None

    # Who may write may look, and not read.
    assert node.consume("alice", "orders", "readers") == failed.GROUP_AUTHORIZATION_FAILED
    with pytest.raises(TopicAuthorizationFailedError):
        KafkaProducer(**node.python("bob")).send("orders", b"no").get(10)
    assert node.acls("--add", "--allow-principal", "User:bob", "--consumer", "--topic", "ord", "--group", "read",
                     "--resource-pattern-type", "prefixed").returncode == 0
    assert node.consume("bob", "orders", "readers") == b"yes"
    reader = KafkaConsumer("orders", group_id="reading", auto_offset_reset="earliest", **node.python("bob"))
    assert next(iter(reader)).value == b"yes"
    reader.close()

    # A rule that denies takes effect on connections that there are.
    producer = confluent_kafka.Producer(node.librdkafka("alice"))
    errors = []
    def send():
        producer.produce("orders", b"x", on_delivery=lambda error, _: errors.append(error))
        producer.flush(30)
        return errors[-1]
    assert send() is None
    assert node.acls("--add", "--deny-principal", "User:alice", "--operation", "write",
                     "--topic", "*").returncode == 0
    assert wait_for(send, "a refusal").code() == failed.TOPIC_AUTHORIZATION_FAILED


def test_rules_by_kafkas_tool(guarded):
    node = guarded()
    assert node.acls("--add", "--allow-principal", "User:alice", "--allow-principal", "User:bob", "--allow-host",
                     "127.0.0.1", "--operation", "Read", "--operation", "DescribeConfigs", "--topic", "t",
                     "--topic", "u").returncode == 0
    listed = node.acls("--list", "--topic", "t").stdout
    assert listed == (
        "Current ACLs for resource `ResourcePattern(resourceType=TOPIC, name=t, patternType=LITERAL)`:\n"
        + "".join(f"\t(principal=User:{user}, host=127.0.0.1, operation={operation}, permissionType=ALLOW)\n"
                  for user in ("alice", "bob") for operation in ("DESCRIBE_CONFIGS", "READ")) + "\n")
    assert "already exists" in node.acls(
        "--add", "--allow-principal", "User:bob", "--allow-host", "127.0.0.1", "--operation", "READ",
        "--topic", "t").stdout
    found = json.loads(node.acls("--list", "--json", "--principal", "User:bob").stdout)
    assert {(one["resourceName"], one["operation"]) for one in found} == {
        (topic, operation) for topic in "tu" for operation in ("READ", "DESCRIBE_CONFIGS")}

    asked = node.acls("--remove", "--topic", "t", input="n\n")
    assert "Are you sure you want to delete all ACLs for resource filter" in asked.stdout
    assert node.acls("--list", "--topic", "t").stdout == listed
    assert node.acls("--remove", "--topic", "t", input="y\n").returncode == 0
    assert node.acls("--list", "--topic", "t").stdout == ""
    assert node.acls("--remove", "--force", "--topic", "u", "--allow-principal", "User:alice", "--allow-host",
                     "127.0.0.1", "--operation", "Read").returncode == 0
    assert len(json.loads(node.acls("--list", "--json").stdout)) == 3

    # Who may not alter the cluster changes nothing, and hears it.
    refused = node.acls("--add", "--allow-principal", "User:bob", "--topic", "t", user="bob")
    assert refused.returncode == 1 and "CLUSTER_AUTHORIZATION_FAILED" in refused.stderr


@pytest.mark.parametrize("arguments, message", [
    (["--add", "--topic", "t"], "Specify a principal with --allow-principal or --deny-principal"),
    (["--add", "--allow-principal", "alice", "--topic", "t"], "Use User:alice"),
    (["--add", "--allow-principal", "User:a", "--topic", "t", "--operation", "Reed"], "Invalid --operation 'Reed'"),
    (["--add", "--allow-principal", "User:a", "--group", "g", "--operation", "Write"], "Write does not apply to resource type GROUP"),
    (["--add", "--allow-principal", "User:a"], "Specify at least one resource"),
    (["--add", "--list", "--topic", "t"], "--add"),
])
def test_mistakes_are_named(arguments, message):
    found = subprocess.run(
        [BINARY, "acls", "--bootstrap-server", "127.0.0.1:1", *arguments], capture_output=True, text=True, check=False)
    assert found.returncode == 1
    assert message in found.stderr


def test_librdkafka_manages_rules(guarded):
    node = guarded()
    client = AdminClient(node.librdkafka("admin"))
    rule = AclBinding(ResourceType.TOPIC, "t", ResourcePatternType.PREFIXED, "User:alice", "*",
                      AclOperation.READ, AclPermissionType.ALLOW)
    client.create_acls([rule])[rule].result(30)
    any_rule = AclBindingFilter(ResourceType.ANY, None, ResourcePatternType.ANY, None, None, AclOperation.ANY,
                                AclPermissionType.ANY)
    assert client.describe_acls(any_rule).result(30) == [rule]
    assert client.delete_acls([any_rule])[any_rule].result(30) == [rule]
    assert client.describe_acls(any_rule).result(30) == []


def test_a_cluster_with_rules(new_cluster):
    """Nodes that reach each other without a login are `User:ANONYMOUS`, and have to be allowed."""
    cluster = new_cluster(**{"authorizer.class.name": AUTHORIZER, "super.users": "User:ANONYMOUS"})
    cluster.start()
    client = AdminClient({"bootstrap.servers": cluster.bootstrap})
    client.create_topics([NewTopic("t", 3, 3)])["t"].result(60)
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "acks": "all"})
    for number in range(30):
        producer.produce("t", str(number).encode())
    assert producer.flush(60) == 0


def test_decisions_are_written_down(guarded, tmp_path):
    path = tmp_path / "audit.log"
    node = guarded(**{"martlet.audit.log": path})
    node.create("orders")
    assert node.produce("alice", "orders", b"no") is not None
    node.acls("--add", "--allow-principal", "User:alice", "--producer", "--topic", "orders")
    assert node.produce("alice", "orders", b"yes") is None

    def lines():
        return [json.loads(line) for line in path.read_text().splitlines()]

    def decisions(user, operation):
        return [one["allowed"] for one in lines()
                if (one["principal"], one["operation"], one["name"]) == (f"User:{user}", operation, "orders")]

    wait_for(lambda: decisions("alice", "WRITE"), "a decision")
    assert decisions("alice", "DESCRIBE")[0] is False
    assert decisions("alice", "WRITE") == [True]
    one = next(one for one in lines() if one["principal"] == "User:alice")
    assert one["host"] == "127.0.0.1" and one["listener"] == "SASL_PLAINTEXT" and one["request"] == "Metadata"
    assert re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d+Z", one["time"])
    assert path.stat().st_mode & 0o777 == 0o600
    text = path.read_text() + node.node.output.read_text()
    assert not any(word in text for word in PASSWORDS.values())


@pytest.mark.parametrize("settings, message", [
    ({"authorizer.class.name": "com.example.Guard"}, "authorizer.class.name is set to com.example.Guard"),
    ({"super.users": "admin"}, "write User:admin"),
    ({"allow.everyone.if.no.acl.found": "maybe"}, "must be true or false"),
])
def test_configurations_that_make_no_sense(new_server, settings, message):
    node = new_server(**{"authorizer.class.name": AUTHORIZER} | settings)
    with pytest.raises(AssertionError):
        node.start()
    assert message in node.tail()
