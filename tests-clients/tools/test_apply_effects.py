"""`martlet apply` keeps records and access, which these tests read from a real node.

SEEDS sets the number of random clusters, and SEED the first seed.
"""

import contextlib
import itertools
import json
import os
import random
import struct
import subprocess
import time

import pytest
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

import wire
from cluster import Cluster
from martlet_server import BINARY, free_port, wait_for

SEEDS, FIRST_SEED = int(os.environ.get("SEEDS", "2")), int(os.environ.get("SEED", "1"))
HOUR = 3_600_000
OPEN = "allow.everyone.if.no.acl.found"
PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required"


class Site:
    """One node with ACLs and quick retention. It is User:ANONYMOUS itself, and has the users root and ops."""

    def __init__(self, folder, settings):
        [self.node] = Cluster(folder, size=1).nodes
        self.folder, self.address, self.canaries = folder, f"127.0.0.1:{free_port()}", itertools.count()
        settings = {
            key: f"{self.node.overrides[key]},USERS://{self.address}" for key in ("listeners", "advertised.listeners")
        } | {
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512",
            "listener.name.users.plain.sasl.jaas.config": f'{PLAIN} user_root="root" user_ops="ops";',
            "listener.name.users.scram-sha-512.sasl.jaas.config": f"{SCRAM};",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:root;User:ANONYMOUS", "default.replication.factor": 1, "min.insync.replicas": 1,
            "offsets.topic.replication.factor": 1, "log.retention.check.interval.ms": 50,
            "log.initial.task.delay.ms": 0, "log.cleaner.backoff.ms": 50, "log.roll.ms": HOUR // 2,
        } | settings
        self.node.write_config({key: value for key, value in settings.items() if value is not None})
        self.client = {
            "bootstrap.servers": self.address, "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
            "sasl.username": "root", "sasl.password": "root"}
        for user in ("root", "ops"):
            (folder / user).write_text(
                "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
                f'sasl.jaas.config={PLAIN} username="{user}" password="{user}";\n')

    def run(self, *arguments, user="root", text=None, code=0, variables=None):
        """Runs a tool as a user, or for None as the node."""
        login = [self.address, "--command-config", self.folder / user] if user else [self.node.bootstrap]
        done = subprocess.run(
            [BINARY, *arguments, "--bootstrap-server", *login], input=text, capture_output=True, text=True,
            env=os.environ | (variables or {}), timeout=180, check=False)
        assert code in (None, done.returncode), f"{text}\n{done.stdout}{done.stderr}"
        return done

    def apply(self, file, *options, **how):
        return self.run("apply", "-f", "-", *options, text=file if isinstance(file, str) else json.dumps(file), **how)

    def export(self, **how):
        return self.run("apply", "--export", **how).stdout

    def refusal(self, file, *options, **how):
        """Returns the errors of a file that neither a dry run nor a real one accepts."""
        reader = {} if how.get("user", "root") else {"user": None}
        before = self.export(**reader)
        for mode in (["--dry-run"], []):
            errors = self.apply(file, *options, *mode, code=1, **how).stderr
            assert errors.endswith("Nothing was changed.\n"), errors
        assert self.export(**reader) == before
        return errors

    def fill(self, *topics):
        """Writes a segment for each of the last six hours. Most records are superseded, and one is a tombstone."""
        producer, now = Producer(self.client | {"linger.ms": 0}), int(time.time() * 1000)
        for age, key in zip(range(6, -1, -1), "aabacac", strict=True):
            for topic in topics:
                value = None if age == 3 else f"{age} hours old"
                producer.produce(topic, value, key, partition=0, timestamp=now - age * HOUR)
            assert producer.flush(30) == 0

    def read(self, *topics):
        """Returns the records that a consumer gets."""
        consumer = Consumer(self.client | {
            "group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True,
            "auto.offset.reset": "earliest", "fetch.wait.max.ms": 10})
        with contextlib.closing(consumer):
            unread = set(topics) & set(consumer.list_topics(timeout=30).topics)
            consumer.assign([TopicPartition(topic, 0, 0) for topic in unread])
            records = set()
            while unread:
                message = consumer.poll(30)
                assert message is not None, f"no end of {unread}"
                if message.error():
                    assert message.error().code() == KafkaError._PARTITION_EOF, message.error()
                    unread.discard(message.topic())
                else:
                    records.add((message.topic(), message.offset(), message.key(), message.value()))
        return records

    def await_cleanup(self):
        """Returns once retention and compaction have run, as two new topics show."""
        deleted, compacted = (f"_canary-{next(self.canaries)}" for _ in range(2))
        common = {"segment.ms": 1, "min.compaction.lag.ms": 0, "min.cleanable.dirty.ratio": 0, "retention.ms": 1}
        self.apply({"topics": [
            {"name": deleted, "configs": common | {"cleanup.policy": "delete"}},
            {"name": compacted, "configs": common | {"cleanup.policy": "compact"}}]})
        self.fill(deleted, compacted)
        wait_for(lambda: all(offset > 0 for _, offset, *_ in self.read(deleted, compacted)), "cleanup")
        self.run("topics", "--delete", "--topic", "_canary-.*")

    def settled(self, *topics):
        """Returns the records once a further cleanup removes none."""
        records, previous = self.read(*topics), None
        while records != previous:
            self.await_cleanup()
            records, previous = self.read(*topics), records
        return records

    def admits_nodes(self):
        """Whether the nodes' principal has CLUSTER_ACTION, as a follower's fetch shows."""
        body = struct.pack(">iiiibih1siiqi", 2, 0, 0, 1, 0, 1, 1, b"x", 1, 0, 0, 1)
        with wire.connect(self.node.port) as connection:
            connection.sendall(wire.request(1, 4, 1, body))
            [error] = struct.unpack_from(">h", wire.read_frame(connection), 23)
        return error not in (KafkaError.TOPIC_AUTHORIZATION_FAILED, KafkaError.CLUSTER_AUTHORIZATION_FAILED)


@pytest.fixture
def new_site(tmp_path):
    with contextlib.ExitStack() as stack:
        def make(settings=None):
            site = Site(tmp_path, settings or {})
            site.node.format()
            site.node.spawn()
            stack.callback(site.node.kill)
            site.apply({"topics": []}, "--wait", "120")
            return site

        yield make


def topics(**configs):
    return {"topics": [{"name": name, "configs": own} for name, own in configs.items()]}


def broker(id, configs):
    return {"brokers": [{"id": id, "configs": configs}]}


def acl(user, operations="all", topic=None, **more):
    resource = {"resource": "topic", "name": topic} if topic else {"resource": "cluster"}
    return {"principal": f"User:{user}", "operations": operations} | resource | more


def without(configs, key):
    return {name: value for name, value in configs.items() if name != key}


def test_pruned_configs_keep_tiered_and_superseded_records(new_site, tmp_path):
    site = new_site({"martlet.remote.storage": tmp_path / "store", "remote.log.manager.task.interval.ms": 100})
    tiered = {"remote.storage.enable": True, "remote.log.delete.on.disable": True}
    history = {"cleanup.policy": "compact", "min.compaction.lag.ms": 720 * HOUR}
    site.apply(topics(tiered=tiered, history=history))
    site.fill("tiered", "history")
    records = site.read("tiered", "history")
    assert len(records) == 14
    # Local retention removes only copies.
    tiered["local.retention.ms"] = 1
    site.apply(topics(tiered=tiered))
    local_start = ["get-offsets", "--topic", "tiered", "--time", "-4"]
    wait_for(lambda: int(site.run(*local_start).stdout.split(":")[2]), "upload", 90)
    cut = topics(tiered=without(tiered, "remote.storage.enable"), history=without(history, "min.compaction.lag.ms"))
    errors = site.refusal(cut, "--prune", "configs")
    assert "its min.compaction.lag.ms would change from 2592000000 to 0" in errors
    assert "--allow-data-loss history,tiered\n" in errors
    assert "history,tiered\n" in site.refusal(cut, "--prune", "configs", "--allow-data-loss", "history")
    assert site.settled("tiered", "history") == records
    site.apply(cut, "--prune", "configs", "--allow-data-loss", "history,tiered")
    wait_for(lambda: all(offset > 0 for _, offset, *_ in site.read("tiered", "history")), "loss of records")


def test_a_hidden_topic_is_not_taken_for_a_new_one(new_site):
    site = new_site()
    site.apply(topics(secret={}) | {"acls": [acl("ops")]})
    file = topics(secret={"retention.ms": -1}) | broker("default", {"log.retention.ms": 1})
    before = site.export()
    errors = site.apply(file, "--allow-data-loss", "log.retention.ms", user="ops", code=1).stderr
    assert "may not describe the topic secret" in errors and site.export() == before


def test_the_defaults_of_a_stopped_broker_are_unknown(new_cluster):
    cluster = new_cluster(roles=["broker,controller", "broker"], default_replication_factor=2, min_insync_replicas=1)
    cluster.start()
    node = cluster.node(1)

    def apply(configs):
        command = [BINARY, "apply", "--bootstrap-server", node.bootstrap, "-f", "-", "--prune", "configs"]
        return subprocess.run(command, input=json.dumps(topics(t=configs)), capture_output=True, text=True, check=False)

    assert apply({"retention.ms": HOUR}).returncode == 0
    producer = Producer({"bootstrap.servers": node.bootstrap})
    producer.produce("t", b"a")
    assert producer.flush(30) == 0
    cluster.node(2).stop()
    wait_for(lambda: wire.brokers(node.port) == [1], "the stop")
    assert "the unknown default of a stopped broker" in apply({}).stderr
    cluster.node(2).start()
    cluster.healed()
    assert apply({}).returncode == 0


def test_defaults_count_for_the_topics_that_inherit_them(new_site):
    site = new_site({"log.retention.hours": 2})
    forever, short = {"retention.ms": -1}, {"log.retention.ms": 1}
    site.apply(broker(1, {"log.retention.ms": -1}) | topics(own=forever, heir={}, empty={}))
    site.fill("own", "heir")
    records = site.read("own", "heir")
    assert len(records) == 14
    assert "--allow-data-loss heir\n" in site.refusal(broker(1, short))
    assert "--allow-data-loss own\n" in site.refusal(topics(own={"retention.bytes": 1}))
    assert "Cannot update" in site.refusal(broker("default", {"offsets.retention.minutes": 1}))
    site.apply(broker("default", short) | topics(new={"retention.ms": 1}, empty={"retention.ms": 1}))
    applied = site.apply(broker(1, short) | topics(heir=forever)).stdout
    assert applied.index("topic heir") < applied.index("broker 1")
    for entity in ("--entity-default", "--entity-name=1"):
        site.run("configs", "--alter", "--entity-type", "brokers", entity, "--delete-config", "log.retention.ms")
    wait_for(lambda: "log.retention.ms" not in site.export(), "removal")
    assert "from -1 to 7200000" in site.refusal(topics(own={}), "--prune", "configs")
    assert site.settled("own", "heir") == records


def test_retention_changes_end_with_the_first_failure(new_site):
    site = new_site()
    site.apply(topics(a={}, b={}, c={}))
    # Each is valid alone, but the topic's minimum exceeds the new maximum.
    file = broker("default", {"log.cleaner.max.compaction.lag.ms": 10}) | topics(
        a={"min.compaction.lag.ms": 11}, b={"retention.ms": 12}, c={"max.message.bytes": 13})
    assert site.apply(file, code=1).stdout.endswith("Applied 2 of 4 changes.\n")
    assert "retention.ms" not in wait_for(lambda: "max.message.bytes: 13" in (text := site.export()) and text, "change")


def test_a_team_needs_no_rights_outside_its_prefix(new_site):
    site = new_site()
    site.apply(topics(**{"a.old": {}, "a.kept": {"retention.ms": 9 * HOUR}, "b.seen": {}, "b.unseen": {}}) | {
        "acls": [acl("ops", topic="a.", pattern="prefixed"), acl("ops", "describe", "b.seen")]})
    site.fill("a.kept", "b.unseen")
    prune = ["--prune", "topics,configs", "--prune-prefix", "a."]
    assert "a default that this user cannot read" in site.refusal(topics(**{"a.kept": {}}), *prune, user="ops")
    site.apply(topics(**{"a.kept": {"retention.ms": 10 * HOUR}}), *prune, user="ops")
    assert site.run("topics", "--list").stdout.split() == ["a.kept", "b.seen", "b.unseen"]
    for options in (["--prune-prefix", "a."], ["--prune", "topics", "--prune-prefix", ""]):
        assert site.apply(topics(), *options, code=1).stderr.startswith("--prune-prefix")
    site.apply({"acls": [acl("ops"), acl("ops", "describe_configs", "b.seen")]})
    errors = site.refusal(broker("default", {"log.retention.ms": 1}), user="ops")
    assert "may not describe" in errors and "--allow-data-loss log.retention.ms\n" in errors


def test_the_first_acl_locks_out_neither_the_caller_nor_the_nodes(new_site):
    site = new_site({"super.users": None, OPEN: True})
    acls = [acl("monitor", "describe")]
    errors = site.refusal({"acls": acls}, "--assume-access", user=None)
    assert "would lock out the user who runs this command (User:ANONYMOUS), who would lose ALTER" in errors
    acls += [acl("root")]
    assert "would lock out the nodes, who would lose CLUSTER_ACTION" in site.refusal({"acls": acls})
    acls += [acl("*", "cluster_action")]
    assert "DESCRIBE on the topic t" in site.refusal(topics(t={}) | {"acls": acls + [acl("app", "read", "t")]})
    site.apply({"acls": acls})
    assert "would lock out the nodes" in site.refusal({"acls": acls[:2]}, "--prune", "acls")
    assert site.apply({"acls": acls}, "--prune", "acls").stdout == "No changes.\n"
    assert site.admits_nodes()


def test_what_the_cluster_hides_is_tested_or_needs_an_option(new_site):
    site = new_site({OPEN: True})
    file = topics(t={}) | {"acls": [acl("app", "read", "t")]}
    before = site.export()
    assert "unless it is in super.users" in site.apply(file, "--dry-run", user="ops").stderr
    assert "would lock out the user" in site.apply(file, user="ops", code=1).stderr
    wait_for(lambda: site.export() == before, "removal of the temporary ACL")
    site.apply(file)
    monitor = {"acls": [acl("monitor", "describe")]}
    errors = site.refusal(monitor)
    assert "may lock out the nodes" in errors and "add --assume-access" in errors
    site.apply(monitor, "--assume-access")
    assert site.admits_nodes() and "martlet-apply" not in site.export()


def test_super_users_need_no_option(new_site):
    """As in the chart, no resource is open without ACLs, and the nodes' principal is hidden."""
    site = new_site({
        "inter.broker.listener.name": "USERS", "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "listener.name.users.plain.sasl.jaas.config": f'{PLAIN} username="root" password="root" user_root="root";'})
    file = topics(t={}) | {"acls": [acl("app", "read", "t"), acl("app", "describe"), acl("*", permission="deny")]}
    assert site.apply(file, "--update-secrets").stderr == ""
    assert site.apply(file).stdout == "No changes.\n"


def test_credentials_in_use_are_not_pruned(new_site):
    site = new_site({"super.users": "User:root;User:ANONYMOUS;User:app"})
    users = [{"name": name, "password": "${env:P}", "mechanisms": "SCRAM-SHA-512"} for name in ("app", "old")]
    site.apply({"users": users}, variables={"P": "hunter2"})
    login = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n"
    entry = 'username="app" password="hunter2";'
    (site.folder / "app").write_text(f"{login}sasl.jaas.config={SCRAM} {entry}\n")
    (site.folder / "unnamed").write_text(login)
    (site.folder / "jaas").write_text(f"KafkaClient {{ {SCRAM} {entry} }};\n")
    jaas = {"KAFKA_OPTS": f"-Djava.security.auth.login.config={site.folder / 'jaas'}"}
    assert "may lock out the user" in site.refusal({"users": []}, "--prune", "users", user="unnamed", variables=jaas)
    site.apply({"users": []}, "--prune", "users", user="app")
    exported = site.export(user="app")
    assert "name: app" in exported and "name: old" not in exported
    for file in (exported, "users: [{name: app}]"):
        assert site.apply(file, "--dry-run").stdout == "No changes.\n"
    assert "${env:PASSWORD_APP} has no value" in site.refusal(exported, "--update-secrets")


def test_mistaken_names_are_rejected_but_their_export_applies(new_site):
    site = new_site()
    file = {
        "users": [{"name": "${env:APP}", "password": "${env:APP}"}],
        "acls": [acl("${env:APP}", "read", "a"), acl("", "read", "b", principal="user:intern"), acl("c", "read", "c*")],
        "quotas": [{"user": "default", "configs": {"producer_byte_rate": 1}}]}
    variables = {"APP": "billing", "PASSWORD_ENV_APP": "billing"}
    assert site.refusal(file, variables=variables).count("'verbatim: true'") == 5
    empty = site.export()
    site.apply({key: [item | {"verbatim": True} for item in items] for key, items in file.items()}, variables=variables)
    assert site.apply(file, variables=variables).stdout == "No changes.\n"
    exported = site.export()
    site.apply(empty, "--prune", "users,acls,quotas")
    assert site.export() == empty
    assert site.apply(exported, variables=variables).stderr == ""
    assert site.export() == exported


def test_several_files_and_the_exit_code_of_drift(new_site):
    site = new_site()
    other = site.folder / "other.yaml"
    other.write_text("---\nx-small: &small {partitions: 1}\ntopics: [{<<: *small, name: b}]\n---\n")
    both = [topics(a={"retention.ms": 9 * HOUR}), "-f", other, "--prune", "topics"]
    site.apply(*both, "--dry-run")
    site.apply(*both, "--check", code=2)
    assert site.run("topics", "--list").stdout.split() == []
    site.apply(*both)
    site.apply(*both, "--check")
    assert site.run("topics", "--list").stdout.split() == ["a", "b"]
    site.fill("a")
    site.apply(topics(a={"retention.ms": -1}))
    assert "--allow-data-loss a\n" in site.apply(*both, "--check", code=2).stderr
    site.apply(topics(a={"retention.mss": 1}), "--check", code=1)
    errors = site.apply(topics(b={}), "-f", other, code=1).stderr
    assert f"{other}, line 3: The topic b is already listed in -, line 1" in errors


# Each topic config with its broker config, and values of which the first keeps the most.
CONFIGS = {
    "retention.ms": ("log.retention.ms", [-1, 9 * HOUR // 2, 3 * HOUR // 2]),
    "retention.bytes": ("log.retention.bytes", [-1, 300, 100]),
    "cleanup.policy": ("log.cleanup.policy", ["delete", "compact", "compact,delete"]),
    "min.compaction.lag.ms": ("log.cleaner.min.compaction.lag.ms", [9 * HOUR, 5 * HOUR // 2, 0]),
    "max.compaction.lag.ms": ("log.cleaner.max.compaction.lag.ms", [100 * HOUR, 9 * HOUR]),
    "min.cleanable.dirty.ratio": ("log.cleaner.min.cleanable.ratio", [1, 0]),
    "delete.retention.ms": ("log.cleaner.delete.retention.ms", [9 * HOUR, 0]),
    "segment.ms": ("log.roll.ms", [HOUR // 2, 1]),
    "max.message.bytes": ("message.max.bytes", [2_000_000, 3_000_000]),
}
NAMES = ["a", "b", "c"]


def random_configs(rng, of_broker):
    return {
        broker_key if of_broker else key: rng.choice(values[:1] + values)
        for key, (broker_key, values) in CONFIGS.items() if rng.random() < (0.15 if of_broker else 0.35)}


def random_acl(rng):
    topic = rng.choice([None, None, "a", "*"])
    user = rng.choice(["ops", "ANONYMOUS", "*", "app"])
    operation = rng.choice(["all", "all", "describe"] + (["read", "write"] if topic else ["alter", "cluster_action"]))
    return acl(
        user, operation, topic, permission=rng.choice(["allow", "allow", "deny"]),
        host=rng.choice(["*", "*", "127.0.0.1", "192.0.2.1"]))


def edited(file, rng):
    """Returns the file with a line or an item added, changed or lost."""
    file = json.loads(json.dumps(file))
    kind = rng.choice(["topics", "topics", "brokers", "acls", "acls"])
    if kind == "acls" and (rng.random() < 0.6 or not file["acls"]):
        file["acls"].append(random_acl(rng))
    elif kind == "acls":
        file["acls"].remove(rng.choice(file["acls"]))
    elif (item := rng.choice(file[kind])).get("name", "a") != "a" and rng.random() < 0.1:
        file[kind].remove(item)
    elif item["configs"] and rng.random() < 0.4:
        del item["configs"][rng.choice(list(item["configs"]))]
    else:
        key, (broker_key, values) = rng.choice(list(CONFIGS.items()))
        item["configs"][key if kind == "topics" else broker_key] = rng.choice(values)
    return file


@pytest.mark.parametrize("seed", range(FIRST_SEED, FIRST_SEED + SEEDS))
def test_random_files_keep_records_and_access(new_site, seed):
    rng = random.Random(seed)
    is_open, user = rng.choice([None, False, True, True]), rng.choice(["root", "ops", "ops", "ops"])
    node_is_super = not is_open or rng.random() < 0.5
    site = new_site(without(random_configs(rng, True), "log.roll.ms") | {
        OPEN: is_open, "super.users": "User:root" + ";User:ANONYMOUS" * node_is_super})
    granted = [acl(rng.choice(["ops", "*"]), topic=topic) for topic in (None, "*")]
    granted.append(acl("ANONYMOUS", "cluster_action"))
    file = topics(**{name: random_configs(rng, False) for name in NAMES}) | {
        "brokers": [{"id": id, "configs": random_configs(rng, True)} for id in ("default", 1)],
        "acls": [] if is_open and rng.random() < 0.6 else granted}
    site.apply(file, "--assume-access")
    site.fill(*NAMES)
    records = site.settled(*NAMES)
    for _ in range(12):
        wanted = file
        for _ in range(rng.choice([1, 1, 2, 4])):
            wanted = edited(wanted, rng)
        prune = ["--prune", ",".join(rng.sample(["topics", "configs", "acls"], rng.choice([1, 3, 3])))]
        before = site.export()
        done = site.apply(wanted, *prune, user=user, code=None)
        print(f"exit code {done.returncode}\n{done.stdout}{done.stderr}")
        if done.returncode == 0:
            assert site.apply(wanted, *prune, user=user).stdout == "No changes.\n"
            file = wanted
        else:
            assert done.stderr.endswith("Nothing was changed.\n")
            wait_for(lambda before=before: site.export() == before, "unchanged cluster")
        assert site.admits_nodes()
    assert site.settled(*NAMES) == records
    site.run("acls", "--add", "--allow-principal", "User:app", "--operation", "read", "--group", "g", user=user)
