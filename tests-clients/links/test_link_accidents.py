"""The mistakes of operators, and the accidents of sources."""

import json
import shutil
import subprocess
import urllib.error

import confluent_kafka
import pytest
from confluent_kafka.admin import AclOperation, AdminClient, NewPartitions, ResourceType

import tiered
import wire
from certificates import Authority
from console_fixtures import ConsoleNode
from linking import ALONE, Link, allow, batches, client, create_topic, provider, read, secured, set_aside, write
from martlet_server import free_port, wait_for
from prometheus import get
from secured_cluster import SecuredCluster, jaas_config
from share_queues import martlet

pytestmark = pytest.mark.slow
VALUES = [str(number) for number in range(10)]


@pytest.fixture
def source(new_server):
    node = new_server("source", **ALONE)
    node.start()
    create_topic(node, "orders")
    assert not write(node, "orders", VALUES)
    return node


@pytest.fixture
def destination(new_server):
    node = new_server("destination", **ALONE | {"martlet.admin.listener": f"127.0.0.1:{free_port()}"})
    node.start()
    return node


@pytest.fixture
def link(source, destination):
    link = Link(destination)
    link.create(source.bootstrap)
    link.reach("orders", [10])
    return link


def doctor(cluster):
    return martlet(cluster, "doctor", "--seconds", 1, check=False).stdout


def metric(node, start):
    lines = get(node.overrides["martlet.admin.listener"].split(":")[1], "/metrics")[2].splitlines()
    return sum(float(line.split()[-1]) for line in lines if line.startswith("martlet_link_" + start))


def delete_topic(node, name):
    martlet(node, "topics", "--delete", "--topic", name)


def test_mistakes_create_no_link(source, destination):
    link = Link(destination)
    for address, arguments, cause in [
        (f"127.0.0.1:{free_port()}", [], "unreachable"),
        (destination.bootstrap, [], "this cluster itself"),
        ("localhost", [], "HOST:PORT"),
        (source.bootstrap, ["--topics", "ordrs"], "No topic"),
        (source.bootstrap, ["--topics", "("], "regular expression"),
        (source.bootstrap, ["--config", "security.protocol=SSL"], "failed at the source"),
        (source.bootstrap, ["--config", "topic=orders"], "topic"),
        (source.bootstrap, ["--config", "ssl.key.password=sesame"], "${provider:path:key}"),
    ]:
        output = link.create(address, *arguments, code=1)
        assert cause in output and "sesame" not in output, output
    assert "orders: It would be copied" in link.create(source.bootstrap, "--dry-run")
    assert "no links" in link.run("list") and "does not exist" in link.run("failover", code=1)

    link.create(destination.bootstrap, "--force")
    link.finding("conflict", "this cluster itself")
    assert "has not found the source's topics" in link.run("promote", code=1)
    link.run("alter", "--source-bootstrap-server", source.bootstrap)
    link.reach("orders", [10])


def test_commands_can_be_repeated_and_survive_a_killed_tool(link, source, destination):
    assert "already exists" in link.create(source.bootstrap)
    assert "exists with topics=(default)" in link.create(source.bootstrap, "--topics", "x", code=1)
    assert "Promote, fail over or delete" in link.run("delete", code=1)
    for verb in ("pause", "pause", "resume", "resume"):
        link.run(verb)
    assert "nothing was changed" in link.run("truncate", "--topics", "orders")
    assert "nothing was changed" in link.run("recopy", "--topics", "orders")
    producer = confluent_kafka.Producer(client(source) | {"transactional.id": "a", "transaction.timeout.ms": 900_000})
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.produce("orders", "last")
    assert producer.flush(60) == 0
    link.reach("orders", [11])
    assert "Dry run" in link.run("promote", "--dry-run") and link.status()["state"] == "copying"
    with subprocess.Popen(link.command("promote")) as tool:
        link.finding("waiting", "A transaction is open")
        tool.kill()
    output = link.run("promote", "--timeout-ms", 500, code=1)
    assert "A transaction is open at the source from offset 10" in output and "martlet link cancel" in output
    for _ in range(2):
        link.run("cancel")
    assert link.status()["state"] == "copying"
    link.run("promote", "--timeout-ms", 0, code=1)
    destination.kill()
    producer.commit_transaction(60)
    destination.start()
    assert link.run("promote") == link.run("promote") and "May be lost" not in link.run("failover")
    assert "too late" in link.run("cancel", code=1)
    assert "Deleted" in link.run("delete") and "does not exist" in link.run("delete")
    assert not write(destination, "orders", ["new"])
    assert read(destination, "orders") == [*VALUES, "last", "new"]


def test_new_topics_and_partitions_follow_and_are_promoted_separately(link, source, destination):
    admin = AdminClient(client(source))
    admin.create_partitions([NewPartitions("orders", 2)])["orders"].result(60)
    create_topic(source, "stock")
    assert not write(source, "orders", ["a"], 1) + write(source, "stock", ["b"])
    link.reach("orders", [10, 1])
    link.reach("stock", [1])
    assert "No topic of link east matches" in link.run("promote", "--topics", "stok", code=1)
    assert "1 topic is writable" in link.run("promote", "--topics", "stock")
    assert not write(destination, "stock", ["c"]) + write(source, "orders", ["d"], 1)
    link.reach("orders", [10, 2])
    errors = write(destination, "orders", ["e"], settings={"enable.idempotence": False})
    assert [error.name() for error in errors] == ["POLICY_VIOLATION"]


def test_a_link_that_starts_at_the_end_moves_groups_into_the_copy(source, destination):
    reset = ["--reset-offsets", "--topic", "orders", "--execute"]
    martlet(source, "consumer-groups", "--group", "behind", "--to-offset", 2, *reset)
    link = Link(destination)
    link.create(source.bootstrap, settings={"start": "latest"})
    assert not write(source, "orders", ["a"])
    martlet(source, "share-groups", "--group", "queue", "--to-latest", *reset)
    assert not write(source, "orders", ["b"])
    assert "group:behind: The group would skip records" in link.run("promote", code=1)
    link.run("promote", "--accept", "group:behind")
    assert read(destination, "orders") == ["a", "b"]
    for tool, group, values in [("console-consumer", "behind", "ab"), ("console-share-consumer", "queue", "b")]:
        done = martlet(destination, tool, "--topic", "orders", "--group", group, "--max-messages", len(values))
        assert done.stdout.split() == list(values)


def test_a_local_topic_of_the_same_name_is_kept(source, destination):
    create_topic(source, "stock")
    create_topic(destination, "orders")
    assert not write(destination, "orders", ["own"])
    link = Link(destination)
    assert "A local topic has this name" in link.create(source.bootstrap, "--topics", "orders", verb="reverse", code=1)
    assert "orders: A local topic has this name" in link.create(source.bootstrap)
    assert "link-failing" in doctor(destination)
    assert "orders: A local topic has this name" in link.run("promote", code=1)
    assert read(destination, "orders") == ["own"]


def test_a_recreated_topic_stops_and_keeps_its_copy(link, source, destination):
    delete_topic(source, "orders")
    link.finding("deleted")
    create_topic(source, "orders")
    assert not write(source, "orders", ["other"] * 20)
    link.finding("recreated")
    assert "link-stopped" in doctor(destination) and metric(destination, "stopped_partitions") == 1
    assert "stopped" in link.run("describe", code=1) and "stopped" in link.run("promote", code=1)
    assert "cannot follow" in link.run("truncate", "--topics", "orders", code=1)
    assert read(destination, "orders") == VALUES
    delete_topic(destination, "orders")
    link.reach("orders", [20])


def test_another_cluster_at_the_address_stops_the_link(link, source, destination):
    source.kill()
    link.finding("unavailable")
    wait_for(lambda: metric(destination, "lag_seconds") > 2, "lag in seconds", interval=0.2)
    shutil.rmtree(source.folder / "data")
    source.start()
    create_topic(source, "orders")
    assert not write(source, "orders", ["other"] * 20)
    link.finding("cluster-changed")
    link.run("failover")
    assert read(destination, "orders") == VALUES


def test_a_source_that_lost_its_tail_stops_until_the_copy_is_truncated(link, source, destination, tmp_path):
    source.stop()
    shutil.copytree(source.folder / "data", tmp_path / "earlier")
    source.start()
    assert not write(source, "orders", ["lost"] * 5)
    link.reach("orders", [15])
    source.kill()
    shutil.rmtree(source.folder / "data")
    shutil.move(tmp_path / "earlier", source.folder / "data")
    source.start()
    assert "offsets 10 to 14" in link.finding("diverged")["message"]
    assert not write(source, "orders", ["new"] * 2)
    destination.kill()
    destination.start()
    link.finding("diverged")
    assert read(destination, "orders") == VALUES + ["lost"] * 5
    for _ in range(2):
        assert "10-14" in link.run("truncate", "--topics", "orders")
    link.reach("orders", [12])
    assert read(destination, "orders") == VALUES + ["new"] * 2
    assert set_aside(destination, "orders-0") == dict.fromkeys(range(10, 15), "lost")


def test_expired_records_are_named(link, source, destination):
    link.run("pause")
    assert not write(source, "orders", range(10, 30))
    admin = AdminClient(client(source))
    for result in admin.delete_records([confluent_kafka.TopicPartition("orders", 0, 20)]).values():
        result.result(60)
    link.run("resume")
    assert "offsets 10 to 19" in link.finding("expired")["message"]
    assert read(destination, "orders") == VALUES
    assert "0-9" in link.run("truncate", "--topics", "orders")
    link.reach("orders", [30])
    assert read(destination, "orders") == list(map(str, range(20, 30)))
    assert list(set_aside(destination, "orders-0").values()) == VALUES
    assert "20-29" in link.run("recopy", "--topics", "orders", "--force")
    link.reach("orders", [30])


def test_the_gaps_of_a_compacted_source_survive_a_crash_of_the_copy(new_server):
    source = new_server("source", **ALONE | {"log.cleaner.backoff.ms": 100})
    source.start()
    create_topic(source, "latest", config={
        "cleanup.policy": "compact", "segment.bytes": 1 << 20, "min.cleanable.dirty.ratio": 0})
    producer = confluent_kafka.Producer(client(source) | {"batch.num.messages": 1})
    for number in range(100):
        producer.produce("latest", bytes(300_000), key="replaced" if number % 4 else str(number))
    assert producer.flush(120) == 0
    wait_for(lambda: len(read(source, "latest")) < 40, "compaction", 60, 0.2)
    destination = new_server("destination", **ALONE | {"log.cleaner.backoff.ms": 3_600_000})
    destination.start()
    link = Link(destination)
    link.create(source.bootstrap)
    link.reach("latest", [100])
    source.kill()
    copied = batches(destination, "latest-0")
    assert len(copied) < 40
    destination.kill()
    destination.start()
    link.run("failover")
    assert batches(destination, "latest-0") == copied and len(read(destination, "latest")) == len(copied)


def test_a_throttled_link_reports_its_lag(link, source, destination):
    link.run("alter", "--config", "max.bytes.per.second=1000")
    assert not write(source, "orders", ["x" * 5000] * 100, settings={"batch.num.messages": 1})
    wait_for(lambda: link.status()["lagRecords"] > 50 and metric(destination, "lag_records") > 50, "lag", 60, 0.2)
    link.run("alter", "--delete-config", "max.bytes.per.second")
    link.reach("orders", [110])


def test_a_tiered_destination_serves_the_copy_from_its_store(source, new_server, tmp_path):
    destination = new_server(
        "tiered", **ALONE | tiered.in_directory(tmp_path / "store") | {"martlet.remote.new.topics": "true"})
    destination.start()
    create_topic(source, "archive", config={"segment.bytes": 1 << 20})
    link = Link(destination)
    link.create(source.bootstrap, "--topics", "archive")
    tiered.configure(destination, "archive", {"local.retention.bytes": 1})
    tiered.write(source, "archive", range(3500))
    tiered.await_offsets(destination, "archive", tiered.EARLIEST_LOCAL, 2000)
    link.run("promote")
    tiered.write(destination, "archive", range(3500, 6000))
    tiered.await_offsets(destination, "archive", tiered.EARLIEST_LOCAL, 4000)
    destination.kill()
    destination.start()
    tiered.check(destination, "archive", range(6000))


def test_the_registry_serves_copied_schemas_and_accepts_new_ones_after_the_promotion(tmp_path):
    east, west, other = nodes = [ConsoleNode(tmp_path / name) for name in ("east", "west", "other")]
    try:
        for node in nodes:
            node.start()
        first = east.register("orders-value", '"string"')
        east.create("orders")
        assert west.call("GET", "/subjects") == []
        link = Link(west)
        link.create(east.bootstrap)
        wait_for(lambda: west.call("GET", "/subjects") == ["orders-value"], "copied subject", 60, 0.2)
        with pytest.raises(urllib.error.HTTPError) as rejection:
            west.register("stock-value", '"int"')
        assert b"read-only" in rejection.value.read()
        second = east.register("stock-value", '"long"')
        link.run("promote")
        assert west.register("new-value", '"int"') > second > first
        assert west.call("GET", f"/schemas/ids/{second}")["schema"] == '"long"'

        own = other.register("own-value", '"bytes"')
        link = Link(other)
        link.create(east.bootstrap)
        link.finding("conflict", "its own schemas")
        assert other.register("more-value", '"int"') > own
        assert other.call("GET", "/subjects") == ["more-value", "own-value"]
    finally:
        for node in nodes:
            node.stop()


def test_credentials_and_rights(new_cluster, tmp_path):
    source = SecuredCluster(tmp_path / "source", 1, cluster_id="c2VjdXJlZC1jbHVzdGVyMQ", **ALONE)
    try:
        source.start()
        check_credentials(source, new_cluster(2, **ALONE), tmp_path)
    finally:
        source.close()


def check_credentials(source, destination, tmp_path):
    create_topic(source, "orders", 2)
    assert not write(source, "orders", VALUES) + write(source, "orders", VALUES, 1)
    files = source.authority.folder
    (files / "secrets").write_text(f"wrong={jaas_config('guest').replace('-', '_')}\n")
    shutil.copy(Authority(tmp_path / "stranger").path("ca.pem"), files / "stranger.pem")
    authorizer = {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS"}
    (tmp_path / "empty").mkdir()
    # On one machine, a broker lacks a file if its provider allows another directory.
    for node, directory in zip(destination.nodes, (files, tmp_path / "empty"), strict=True):
        node.write_config(authorizer | provider(directory))
    destination.start()
    link = Link(destination)
    settings = secured(source, "guest")
    for mistake, cause in [
        ({"sasl.jaas.config": f"${{file:{files}/secrets:wrong}}"}, "wrong user name or password"),
        ({"sasl.jaas.config": f"${{file:{files}/absent:guest}}"}, "absent"),
        ({"ssl.truststore.location": files / "stranger.pem"}, "not signed by an authority"),
        ({"security.protocol": "PLAINTEXT"}, "failed at the source"),
        ({}, "broker 2: "),
    ]:
        output = link.create(source.bootstrap, settings=settings | mistake, code=1)
        assert cause in output and "guest-secret" not in output and "guest_secret" not in output, output

    link.create(source.bootstrap, "--force", settings=settings)
    link.finding("denied", "DescribeAcls")
    allow(source, "guest", ResourceType.TOPIC, "orders", AclOperation.DESCRIBE)
    link.finding("denied", "DescribeConfigs")
    allow(source, "guest", ResourceType.TOPIC, "orders", AclOperation.DESCRIBE_CONFIGS)
    link.finding("denied", "Fetch")
    allow(source, "guest", ResourceType.TOPIC, "orders", AclOperation.READ)
    allow(source, "guest", ResourceType.BROKER, "kafka-cluster", AclOperation.DESCRIBE)
    assert link.finding("unavailable", "allowed.paths")["subject"] == "broker 2"
    node = destination.node(2)
    node.stop()
    node.write_config(authorizer | provider(files))
    node.start()
    link.reach("orders", [10, 10])
    wait_for(lambda: wire.acl_count(node.port) == 6, "copied ACLs", interval=0.2)
    findings = json.loads(link.run("promote", "--dry-run", "--json"))["findings"]
    assert {one["subject"] for one in findings if one["kind"] == "user"} == {"app", "guest", "node"}
    assert not any(b"guest-secret" in path.read_bytes() for path in node.folder.rglob("*") if path.is_file())


def test_the_status_omits_topics_that_the_user_may_not_describe(source, tmp_path):
    destination = SecuredCluster(tmp_path / "secured", 1, cluster_id="c2VjdXJlZC1jbHVzdGVyMQ", **ALONE)

    def link_of(user):
        path = tmp_path / f"{user}.properties"
        path.write_text("\n".join([*destination.java_settings, f"sasl.jaas.config={jaas_config(user)}"]))
        return Link(destination, "east", "--command-config", path)

    try:
        destination.start()
        owner, guest = link_of("node"), link_of("guest")
        create_topic(destination, "orders")
        owner.create(source.bootstrap, "--force")
        owner.finding("conflict", "orders")
        allow(destination, "guest", ResourceType.BROKER, "kafka-cluster", AclOperation.DESCRIBE_CONFIGS)
        wait_for(lambda: wire.acl_count(destination.node(1).port) == 4, "the guest's ACL")
        assert "orders" not in json.dumps(guest.finding("conflict", "need ALTER"))
        allow(destination, "guest", ResourceType.TOPIC, "orders", AclOperation.DESCRIBE)
        guest.finding("conflict", "orders")
    finally:
        destination.close()


def test_an_emptied_copy_still_stops_at_expired_records_after_a_restart(link, source, destination):
    def delete_before(offset):
        admin = AdminClient(client(source))
        for result in admin.delete_records([confluent_kafka.TopicPartition("orders", 0, offset)]).values():
            result.result(60)

    def start():
        output = martlet(destination, "get-offsets", "--topic", "orders", "--time", "earliest").stdout
        return int(output.split(":")[-1])

    delete_before(10)
    wait_for(lambda: start() == 10, "empty copy", 60, 0.2)
    destination.stop()
    assert not write(source, "orders", VALUES)
    delete_before(15)
    destination.start()
    link.finding("expired", "offsets 10 to 14")
    assert start() == 10
