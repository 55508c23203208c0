"""The dry run of a link, and the topics, configs and ACLs that the link takes from its source."""

import contextlib
import json
import re
import shlex
import socket
import socketserver
import struct
import threading

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

from linking import ALONE, OTHER_CLUSTER_ID, Link, client, create_topic, read, write
from martlet_server import wait_for
from share_queues import martlet

VALUES = [str(number) for number in range(10)]
COMPACT = {"cleanup.policy": "compact"}
AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true"}
# Every client of these tests, including the link.
CLIENT = "User:ANONYMOUS"
FETCH, METADATA, OFFSET_FOR_LEADER_EPOCH, DESCRIBE_ACLS, DESCRIBE_SCRAM, DESCRIBE_CLUSTER = 1, 3, 23, 29, 50, 60


class Forwarder(socketserver.BaseRequestHandler):
    """Lowers the versions in `server.highest`, and closes the connection on the APIs in `server.dropped`."""

    def handle(self):
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.server.target)) as broker:
            requests, responses = self.request.makefile("rb"), broker.makefile("rb")
            while request := self.frame(requests):
                key, version = struct.unpack_from(">hh", request, 4)
                if key in self.server.dropped:
                    return
                broker.sendall(request)
                response = self.frame(responses)
                if key == 18 and version >= 3 and response[8:10] == b"\0\0":
                    for at in range(11, 11 + 7 * (response[10] - 1), 7):
                        api, lowest, highest = struct.unpack_from(">hhh", response, at)
                        highest = self.server.highest.get(api, highest)
                        struct.pack_into(">hh", response, at + 2, min(lowest, highest), highest)
                self.request.sendall(response)

    @staticmethod
    def frame(stream):
        size = stream.read(4)
        return bytearray(size + stream.read(struct.unpack(">i", size)[0])) if len(size) == 4 else bytearray()


def started(node, *topics):
    node.start()
    for topic in topics:
        create_topic(node, topic)
        assert not write(node, topic, VALUES)
    return node


@pytest.fixture
def source(new_server):
    return started(new_server("source", **ALONE | AUTHORIZER), "orders")


@pytest.fixture
def destination(new_server):
    return started(new_server("destination", **ALONE | AUTHORIZER))


@pytest.fixture
def hosted(new_server):
    """A proxy that a source advertises as its address."""
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Forwarder) as proxy:
        proxy.bootstrap = f"127.0.0.1:{proxy.server_address[1]}"
        node = new_server("source", **ALONE | {"advertised.listeners": f"PLAINTEXT://{proxy.bootstrap}"})
        proxy.daemon_threads, proxy.target, proxy.highest, proxy.dropped = True, node.port, {}, set()
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        started(node, "orders")
        yield proxy
        proxy.shutdown()


def dry_run(link, source, *arguments, code=0, **settings):
    output = link.create(source.bootstrap, "--dry-run", "--json", *arguments, code=code, settings=settings)
    return json.loads(output)["findings"]


def one(findings, text):
    found = [finding for finding in findings if text in f"{finding['subject']}: {finding['message']}"]
    assert len(found) == 1, findings
    return found[0]


def write_keys(node, topic, keys):
    producer = confluent_kafka.Producer(client(node))
    for value, key in zip(VALUES, keys, strict=True):
        producer.produce(topic, value, key)
    assert producer.flush(120) == 0


def commit(node, group, topic, offset):
    consumer = confluent_kafka.Consumer(client(node) | {"group.id": group})
    consumer.commit(offsets=[confluent_kafka.TopicPartition(topic, 0, offset)], asynchronous=False)
    consumer.close()


def configs(node, topic):
    admin, resource = AdminClient(client(node)), ConfigResource("topic", topic)
    return {name: entry.value for name, entry in admin.describe_configs([resource])[resource].result(60).items()}


def configure(node, topic, change, check=True):
    return martlet(node, "configs", "--alter", "--topic", topic, "--add-config", change, check=check)


def acls(node):
    """Returns the ACLs as `PERMISSION USER OPERATION NAME`, with a `*` after a prefix."""
    found = set()
    for line in martlet(node, "acls", "--list").stdout.splitlines():
        if resource := re.search(r"name=(.*), patternType=(\w+)", line):
            name = resource[1] + "*" * (resource[2] == "PREFIXED")
        elif rule := re.search(r"principal=User:(.*), host=.*, operation=(\w+), permissionType=(\w+)", line):
            found.add(f"{rule[3]} {rule[1]} {rule[2]} {name}")
    return found


def acl(node, verb, permission, principal, operation, kind, name):
    pattern = ["--resource-pattern-type", "prefixed" if name.endswith("*") else "literal"]
    rule = [f"--{permission}-principal", principal, "--operation", operation, f"--{kind}", name.rstrip("*")]
    martlet(node, "acls", f"--{verb}", "--force", *rule, *pattern)


def await_round(source, destination, name):
    """Returns once the link has applied the source's present ACLs."""
    for step in ("first", "second"):
        acl(source, "add", "allow", "User:marker", "Read", "topic", f"{name}-{step}")
        wait_for(lambda step=step: f"ALLOW marker READ {name}-{step}" in acls(destination), "a round of ACLs", 90, 0.2)


def test_the_dry_run_lists_what_would_be_lost(source, destination):
    for name in ("app-counts-changelog", "_confluent-ksql-commands", "__heartbeat", "stock.eu"):
        create_topic(source, name, config=COMPACT)
    create_topic(destination, "stock_eu")
    for group, offset in [("app", 10), ("slow", 4), ("audit", 10)]:
        commit(source, group, "orders", offset)
    acl(source, "add", "allow", "User:auditor", "Read", "group", "audit")
    acl(source, "add", "allow", "User:auditor", "Read", "topic", "secret")
    link = Link(destination)
    names = "orders,paymnets,secret,stock.eu,_confluent-ksql-commands"
    findings = dry_run(link, source, "--topics", names, start="latest")
    assert {finding["item"]: finding["kind"] for finding in findings if "item" in finding} == {
        "topic:_confluent-ksql-commands": "omitted", "topic:secret": "denied", "topic:stock.eu": "conflict",
        "group:app": "omitted", "group:slow": "omitted", "group:audit": "denied"}
    assert one(findings, "app-counts-changelog")["subject"] == "app"
    assert one(findings, "orders-0 from 4 to 10")["subject"] == "slow"
    one(findings, "'paymnets' in topics")
    one(findings, "retention=own")

    findings = dry_run(link, source, retention="own", groups="app", **{"topics": "(?!stock).*"})
    assert [finding["item"] for finding in findings if "item" in finding] == ["topic:secret"]
    assert not [finding for finding in findings if "retention=own" in finding["message"]]
    one(findings, "__heartbeat: It matches topics, but the default of topics.exclude")
    one(findings, "omits these ACLs of User:auditor: ALLOW READ on GROUP audit")
    findings = dry_run(link, source, "--topics", "orders", code=1, **{"replication.factor": 2})
    assert one(findings, "replication.factor")["item"] == "topic:orders"


def test_compacted_topics_are_copied_whole_from_any_start(source, destination):
    create_topic(source, "prices", config=COMPACT)
    write_keys(source, "prices", VALUES)
    link = Link(destination)
    link.create(source.bootstrap, settings={"start": "latest"})
    assert not write(source, "orders", ["new"])
    findings = json.loads(link.run("promote", "--dry-run", "--json"))["findings"]
    assert not [finding for finding in findings if finding["kind"] == "conflict"]
    link.run("promote")
    assert (read(destination, "prices"), read(destination, "orders")) == (VALUES, ["new"])


@pytest.mark.slow
def test_the_dry_run_fails_without_a_request_that_the_link_needs(hosted, new_server):
    for api, version, name in [(FETCH, 11, "Fetch"), (OFFSET_FOR_LEADER_EPOCH, 2, "OffsetForLeaderEpoch")]:
        hosted.highest = {api: version}
        # A broker keeps its connections, and with them the source's versions.
        link = Link(started(new_server(f"destination-{api}", **ALONE)))
        assert one(dry_run(link, hosted, code=1), f"{name} failed")["kind"] == "incompatible"


@pytest.mark.slow
def test_a_source_that_drops_optional_requests_is_copied(hosted, destination):
    hosted.dropped, hosted.highest = {DESCRIBE_ACLS, DESCRIBE_SCRAM, DESCRIBE_CLUSTER}, {METADATA: 9}
    link = Link(destination)
    findings = dry_run(link, hosted)
    for text in ("DescribeUserScramCredentials", "DescribeCluster", "acls=none", "check by ID"):
        assert one(findings, text)["kind"] == "unsupported"
    link.create(hosted.bootstrap)
    assert "acls=none" in link.run("promote", code=1)
    link.run("promote", "--accept", "acls")
    assert read(destination, "orders") == VALUES


@pytest.mark.slow
def test_a_copy_has_the_replicas_of_its_source_as_far_as_there_are_brokers(new_cluster):
    old = new_cluster(3, "old")
    new = new_cluster(2, "new", cluster_id=OTHER_CLUSTER_ID, **ALONE)
    old.start()
    new.start()
    admin = AdminClient(client(old))
    for result in admin.create_topics([NewTopic(f"r{count}", 1, count) for count in (1, 2, 3)]).values():
        result.result(120)
    link = Link(new)
    wait_for(lambda: str(dry_run(link, old, code=None)).count("1 partition") == 3, "the source's topics", 90, 0.2)
    assert "item" not in one(dry_run(link, old), "r3: The replication factor is 2 here and 3 at the source")
    link.create(old.bootstrap)
    topics = AdminClient(client(new)).list_topics(timeout=60).topics
    assert [len(topics[f"r{count}"].partitions[0].replicas) for count in (1, 2, 3)] == [1, 2, 2]
    assert link.finding("omitted", "replication factor")["subject"] == "r3"


def test_a_copy_with_its_own_retention_survives_mistakes_at_the_source(source, destination):
    create_topic(source, "prices", config=COMPACT | {"retention.ms": -1})
    write_keys(source, "prices", VALUES)
    link = Link(destination)
    link.create(source.bootstrap, settings={"retention": "own"})
    link.reach("orders", [10])
    link.reach("prices", [10])
    before = {name: configs(destination, name) for name in ("orders", "prices")}
    assert before["prices"]["retention.ms"] == "-1"

    admin = AdminClient(client(source))
    for result in admin.delete_records([confluent_kafka.TopicPartition("orders", 0, 10)]).values():
        result.result(60)
    configure(source, "orders", "retention.bytes=1,cleanup.policy=[compact,delete],max.message.bytes=5000")
    configure(source, "prices", "retention.ms=1,cleanup.policy=delete,max.message.bytes=5000")
    for name, expected in before.items():
        wait_for(lambda name=name: configs(destination, name)["max.message.bytes"] == "5000", "a config", 90, 0.2)
        now = configs(destination, name)
        assert {key for key in expected if now[key] != expected[key]} - {"martlet.link.state"} == {"max.message.bytes"}
    assert "item" not in link.finding("omitted", "retention.ms=-1 (source: 1)")

    # A longer retention follows, unless a user has chosen the copy's.
    configure(destination, "prices", "retention.ms=900000000")
    configure(source, "prices", "retention.ms=-1")
    configure(source, "orders", "retention.ms=-1")
    wait_for(lambda: configs(destination, "orders")["retention.ms"] == "-1", "a longer retention", 90, 0.2)
    link.finding("omitted", "retention.ms=900000000 (source: -1). It may delete")
    link.run("failover")
    assert read(destination, "orders") == read(destination, "prices") == VALUES


@pytest.mark.filterwarnings("ignore:alter_configs")
def test_a_change_that_the_link_would_revert_is_rejected(source, destination):
    link = Link(destination)
    link.create(source.bootstrap)
    done = configure(destination, "orders", "retention.ms=-1", check=False)
    assert done.returncode == 1 and "retention=own" in done.stdout + done.stderr
    admin, resource = AdminClient(client(destination)), ConfigResource("topic", "orders", {"segment.ms": "60000"})
    with pytest.raises(confluent_kafka.KafkaException, match="segment.ms of topic orders follows the source"):
        admin.alter_configs([resource])[resource].result(60)
    configure(destination, "orders", "retention.ms=604800000,unclean.leader.election.enable=true")
    link.run("alter", "--config", "retention=own")
    configure(destination, "orders", "retention.ms=-1")
    link.run("promote")
    configure(destination, "orders", "segment.ms=60000")
    assert configs(destination, "orders")["retention.ms"] == "-1"


@pytest.mark.slow
def test_reverse_gives_a_remedy_and_keeps_the_longer_retention(source, destination):
    link, back = Link(destination), Link(source, "west")
    link.create(source.bootstrap, settings={"retention": "own"})
    link.reach("orders", [10])
    link.run("failover")
    configure(source, "orders", "retention.ms=86400000")
    martlet(source, "topics", "--alter", "--topic", "orders", "--partitions", 2)
    assert not write(source, "orders", ["late"], 1) + write(destination, "orders", ["new"])

    output = Link(destination, "wrong").create(source.bootstrap, verb="reverse", code=1)
    assert "the two addresses are swapped" in output and "Delete it" not in output
    output = back.create(destination.bootstrap, verb="reverse", code=1)
    martlet(destination, *re.search(r"martlet (topics --alter .* \d+)\.", output)[1].split())
    assert "orders-1" in back.create(destination.bootstrap, verb="reverse", settings={"retention": "own"})
    assert configs(source, "orders")["retention.ms"] == "604800000"
    back.run("promote")
    assert read(source, "orders", 2) == [*VALUES, "new"]


@pytest.mark.slow
def test_a_chain_is_promoted_in_order_and_not_reversed_across_its_middle(source, destination, new_server):
    last = started(new_server("last", **ALONE))
    first, second = Link(destination), Link(last, "middle")
    first.create(source.bootstrap)
    second.create(destination.bootstrap)
    assert "topic:orders: The source's topic is itself a copy" in second.run("promote", code=1)
    first.run("promote")
    second.run("promote")
    assert read(last, "orders") == VALUES
    output = Link(source, "back").create(last.bootstrap, verb="reverse", code=1)
    assert "may have the only copy" in output and "Delete it" not in output


def test_a_moved_application_keeps_its_acls(source, destination):
    create_topic(source, "other")
    commit(source, "billing", "orders", 5)
    commit(source, "stock", "other", 0)
    acl(source, "add", "allow", CLIENT, "All", "topic", "o*")
    for group in ("billing", "stock"):
        acl(source, "add", "allow", CLIENT, "All", "group", group)
    moved = [
        ("User:app", "Write", "topic", "ord*"), ("User:app", "Read", "group", "billing"),
        ("User:app", "Write", "transactional-id", "pay")]
    staying = [
        ("User:old", "Write", "topic", "other"), ("User:old", "Read", "group", "stock"),
        ("User:old", "Write", "transactional-id", "count")]
    shared = [("User:both", "Read", "topic", "o*")]
    for rule in moved + staying + shared:
        acl(source, "add", "allow", *rule)
    link = Link(destination)
    link.create(source.bootstrap)
    assert "omits these ACLs" not in link.run("promote", "--topics", "orders")
    for rule in moved + staying + shared:
        acl(source, "remove", "allow", *rule)
    acl(source, "add", "deny", CLIENT, "Write", "topic", "o*")
    await_round(source, destination, "zone")
    assert {rule for rule in acls(destination) if not rule.startswith(("ALLOW marker", "ALLOW ANONYMOUS"))} == {
        "ALLOW app WRITE ord*", "ALLOW app READ billing", "ALLOW app WRITE pay", "ALLOW both READ orders",
        "DENY ANONYMOUS WRITE other"}
    assert not write(destination, "orders", ["new"])
    assert read(destination, "orders") == [*VALUES, "new"]


@pytest.mark.slow
@pytest.mark.parametrize("is_early", [False, True])
def test_producers_are_stopped_with_acls(source, destination, is_early):
    """The guide's order is to deny them while the promotion is pending. An earlier DENY is reported."""
    acl(source, "add", "allow", CLIENT, "All", "topic", "orders")
    acl(source, "add", "allow", "User:o'brien", "DescribeConfigs", "topic", "ord*")
    link = Link(destination)
    link.create(source.bootstrap, settings={"promotion.quiet.ms": 3_600_000})
    before = acls(destination)
    if not is_early:
        link.run("promote", "--timeout-ms", 0, code=1)
        wait_for(lambda: link.topic("orders")["state"] == "draining", "a pending promotion", 90, 0.2)
    acl(source, "remove", "allow", "User:o'brien", "DescribeConfigs", "topic", "ord*")
    acl(source, "add", "deny", CLIENT, "Write", "topic", "orders")
    assert write(source, "orders", ["denied"], settings={"enable.idempotence": False})
    if is_early:
        link.finding("omitted", "DENY WRITE on TOPIC orders")
        link.finding("omitted", "ALLOW DESCRIBE_CONFIGS on TOPIC ord*")
        destination.kill()
        destination.start()
    link.run("alter", "--config", "promotion.quiet.ms=300")
    commands = re.findall(r"martlet (acls) --bootstrap-server \$NEW (.*)", link.run("promote"))
    assert len(commands) == 2 * is_early
    for tool, arguments in commands:
        martlet(destination, tool, *shlex.split(arguments))
    assert acls(destination) == before
    assert not write(destination, "orders", ["new"])
    assert read(destination, "orders") == [*VALUES, "new"]
    wait_for(lambda: all(each["subject"] != "ACLs" for each in link.status()["findings"]), "no restriction", 90, 0.2)


@pytest.mark.slow
def test_a_deleted_topic_is_copied_again_unless_it_was_promoted(source, destination):
    create_topic(source, "stock")
    assert not write(source, "stock", VALUES)
    link = Link(destination)
    link.create(source.bootstrap)
    link.run("promote", "--topics", "orders")
    for name in ("orders", "stock"):
        martlet(destination, "topics", "--delete", "--topic", name)
    link.reach("stock", [10])
    link.finding("omitted", "promoted and then deleted")
    assert link.topic("orders") is None
    create_topic(destination, "orders")
    assert not write(destination, "orders", ["new"])
    link.run("promote")
    assert (read(destination, "orders"), read(destination, "stock")) == (["new"], VALUES)


@pytest.mark.slow
def test_omitted_schemas_count_only_if_there_are_some(source, destination):
    for node in (source, destination):
        create_topic(node, "_schemas", config=COMPACT)
    write_keys(destination, "_schemas", VALUES)
    link = Link(destination)
    link.create(source.bootstrap)
    assert "item" not in link.finding("conflict", "its own schemas")
    write_keys(source, "_schemas", VALUES)
    wait_for(lambda: link.finding("conflict", "its own schemas").get("item") == "topic:_schemas", "an item", 90, 0.2)
