"""`martlet apply` against Martlet and, where KAFKA_HOME is set, against Apache Kafka."""

import contextlib
import os
import subprocess

import pytest

from cluster import KAFKA_HOME, Cluster
from martlet_server import BINARY, free_port

FILE = """\
topics:
  - name: orders
    partitions: 3
    configs:
      cleanup.policy: [compact, " delete"]
      min.cleanable.dirty.ratio: 0.50
      preallocate: FALSE
  - name: "010"
brokers:
  - id: default
    configs: {log.retention.ms: 86400000}
  - id: 1
    configs:
      log.cleaner.threads: 2
      listener.name.scram.ssl.key.password: ${env:SECRET}
users:
  - name: alice
    password: ${env:SECRET}
  - name: bob@example.com
    password: ${env:SECRET}
    mechanisms: SCRAM-SHA-512
    iterations: 8192
acls:
  - {principal: "User:alice", resource: topic, name: app-, pattern: prefixed, operations: [read, write]}
  - {principal: "User:eve", resource: group, name: "*", host: 192.0.2.1, operations: all, permission: deny}
quotas:
  - user: alice
    clientId: <default>
    configs: {producer_byte_rate: 1e6, request_percentage: 12.5}
  - ip: <default>
    configs: {connection_creation_rate: 1000}
"""
SECRETS = ["SECRET", "PASSWORD_ALICE", "PASSWORD_BOB_EXAMPLE_COM", "BROKER_1_LISTENER_NAME_SCRAM_SSL_KEY_PASSWORD"]
LISTINGS = [
    "configs --describe --entity-type topics", "configs --describe --entity-type brokers",
    "configs --describe --entity-type users", "configs --describe --entity-type users --entity-type clients",
    "configs --describe --entity-type ips", "acls --list", "topics --list",
]


def run(address, *arguments, text=None, code=0, secret="hunter2"):
    done = subprocess.run(
        [BINARY, *arguments, "--bootstrap-server", address], input=text, capture_output=True, text=True,
        env=os.environ | dict.fromkeys(SECRETS, secret), timeout=180, check=False)
    assert done.returncode == code, done.stdout + done.stderr
    assert secret not in done.stdout + done.stderr
    return done.stderr if code else done.stdout


def apply(address, text, *options, **how):
    return run(address, "apply", "-f", "-", *options, text=text, **how)


def listings(address):
    return [sorted(run(address, *command.split()).splitlines()) for command in LISTINGS]


@contextlib.contextmanager
def starting(folder, apache=()):
    """Yields the plaintext and the SCRAM address of a node that may not be ready yet."""
    [node] = Cluster(folder, size=1, apache=apache).nodes
    scram = f"127.0.0.1:{free_port()}"
    node.write_config({
        key: f"{node.overrides[key]},SCRAM://{scram}" for key in ("listeners", "advertised.listeners")
    } | {
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SCRAM:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "SCRAM-SHA-512",
        "listener.name.scram.scram-sha-512.sasl.jaas.config":
            "org.apache.kafka.common.security.scram.ScramLoginModule required;",
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS;User:alice", "default.replication.factor": 1, "min.insync.replicas": 1,
    })
    node.format()
    node.spawn()
    try:
        yield node.bootstrap, scram
    finally:
        node.kill()


@pytest.mark.parametrize("apache", [
    pytest.param((), id="martlet"),
    pytest.param((1,), id="apache", marks=[
        pytest.mark.slow, pytest.mark.skipif(not KAFKA_HOME, reason="needs KAFKA_HOME")]),
])
def test_an_export_reproduces_the_cluster(tmp_path, apache):
    with starting(tmp_path / "source", apache) as (source, _):
        assert "+ topic orders\n    partitions: 3\n" in apply(source, FILE, "--wait", "120", "--dry-run")
        assert run(source, "topics", "--list").strip() == ""
        apply(source, FILE)
        assert apply(source, FILE) == "No changes.\n"
        exported, expected = run(source, "apply", "--export"), listings(source)
    assert "log.retention.ms: 86400000" in exported and "log.retention.hours" not in exported
    with starting(tmp_path / "copy", apache) as (copy, scram):
        apply(copy, exported, "--wait", "120")
        assert listings(copy) == expected
        assert run(copy, "apply", "--export") == exported
        assert apply(copy, exported, "--prune", "topics,configs,users,acls,quotas") == "No changes.\n"
        check_changes(copy)
        check_passwords_and_pruning(copy, scram, tmp_path)


def check_changes(address):
    orders = "topics:\n- name: new\n- name: orders\n  "
    for lines, error in {
        "partitions: 2": "line 3: The topic orders has 3 partitions",
        "replicationFactor: 2": "reassign-partitions",
        "configs:\n    retention.ms: ${env:SECRET}": "line 5: topic orders",
        "configs:\n    retention.ms: ${env:NO_SUCH_VARIABLE}": "line 5: ${env:NO_SUCH_VARIABLE} has no value",
    }.items():
        assert error in apply(address, orders + lines, code=1)
    assert "line 1: The file is for the cluster other" in apply(address, "clusterId: other\n" + orders, code=1)
    assert "needs the section" in apply(address, orders, "--prune", "acls", code=1)
    own = "clusterId: " + run(address, "cluster", "cluster-id").split()[-1] + "\n"
    assert apply(address, own + orders + "partitions: 4") == (
        "+ topic new\n~ topic orders\n    partitions: 3 -> 4\nApplied 2 changes.\n")


def check_passwords_and_pruning(address, scram, folder):
    login = folder / "alice.properties"
    login.write_text(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=org.apache.kafka."
        'common.security.scram.ScramLoginModule required username="alice" password="hunter2";\n')
    bob = "users:\n- name: bob@example.com\n  password: ${env:SECRET}\n  mechanisms: SCRAM-SHA-512\n"
    assert apply(scram, bob, "--command-config", login) == "No changes.\n"
    assert "password: (hidden)" in apply(scram, bob, "--command-config", login, secret="changed-1")
    assert apply(scram, bob, "--command-config", login, secret="changed-1") == "No changes.\n"
    nothing = "{topics: [{name: orders}], users: [], acls: [], quotas: []}"
    prune = ["--command-config", login, "--prune", "topics,configs,users,acls,quotas"]
    for topic in ("orders", "010"):
        run(address, "console-producer", "--topic", topic, "--reader-property", "parse.key=true", text="a\tb\n")
    # Without its policy, `orders` only stops compacting.
    assert "--allow-data-loss 010\nNothing was changed" in apply(scram, nothing, *prune, code=1)
    apply(scram, nothing, *prune, "--allow-data-loss", "010")
    left = run(address, "apply", "--export")
    assert all(text in left for text in ("name: orders", "name: alice", "User:alice", "quotas: []"))
    assert not any(text in left for text in ("010", "cleanup.policy", "bob", "eve\n"))
