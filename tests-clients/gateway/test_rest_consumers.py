"""Consumer instances of the REST API, and server-sent events."""

import concurrent.futures
import json
import re
import signal
import time

import confluent_kafka
import file_damage
import pytest
import test_rest
from confluent_kafka.admin import AdminClient, NewTopic
from martlet_server import free_port, wait_for
from prometheus import get
from test_rest import V2, Gateway, produce

gateway = test_rest.gateway


def test_members_of_a_group_share_partitions(gateway, new_topic):
    topic = new_topic(partitions=4)
    for partition in range(4):
        produce(gateway, topic, *({"value": number, "partition": partition} for number in range(5)))
    for name in "ab":
        status, _ = gateway.ask("POST", f"/consumers/{topic}", {
            "name": name, "format": "json", "auto.offset.reset": "earliest"}, Content_Type=V2)
        assert status == 200
        assert gateway.ask(
            "POST", f"/consumers/{topic}/instances/{name}/subscription", {"topics": [topic]},
            Content_Type=V2) == (204, None)
    seen = {"a": [], "b": []}

    def read():
        for name, records in seen.items():
            status, reply = gateway.ask("GET", f"/consumers/{topic}/instances/{name}/records?timeout=200")
            assert status == 200, reply
            records += reply
        return len({(r["partition"], r["offset"]) for r in seen["a"] + seen["b"]}) == 20

    wait_for(read, "20 records")
    group = f"{gateway.cluster()}/consumer-groups/{topic}"
    wait_for(lambda: len(gateway.ask("GET", f"{group}/consumers")[1]["data"]) == 2, "two members")
    for name in "ab":
        assert gateway.ask("DELETE", f"/consumers/{topic}/instances/{name}")[0] == 204
    wait_for(lambda: gateway.ask("GET", f"{group}/lag-summary")[1]["total_lag"] == 0, "no lag")
    assert gateway.ask("GET", group)[1]["state"] == "EMPTY"


def test_an_error_does_not_drop_the_records_before_it(new_server, tmp_path, request):
    node = new_server(authorizer_class_name="org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                      allow_everyone_if_no_acl_found="true")
    node.start()
    gateway = Gateway(tmp_path, node.bootstrap)
    request.addfinalizer(gateway.stop)
    partitions = [{"topic": topic, "partition": 0} for topic in ("open", "closed")]
    for topic in ("open", "closed"):
        assert gateway.ask("POST", f"{gateway.cluster()}/topics", {"topic_name": topic})[0] == 201
        assert produce(gateway, topic, {"value": 1}, {"value": 2})[0] == 200
    allow = "--add --topic closed --allow-principal User:* --operation"
    node.acls(f"{allow} Describe")
    gateway.ask("POST", "/consumers/g", {
        "name": "one", "format": "json", "auto.offset.reset": "earliest", "fetch.min.bytes": 10_000})
    one = "/consumers/g/instances/one"

    def read(options=""):
        status, reply = gateway.ask("GET", f"{one}/records?timeout=30000{options}")
        return [record["value"] for record in reply] if status == 200 else status

    gateway.ask("POST", f"{one}/assignments", {"partitions": partitions[:1]})
    assert read("&max_bytes=1") == [1]
    # The next read has the second record, and waits for more until the error arrives.
    gateway.ask("POST", f"{one}/assignments", {"partitions": partitions})
    assert read() == [2]
    assert [read(), read()] == [403, 403]
    node.acls(f"{allow} Read")
    assert wait_for(lambda: (found := read("&max_bytes=1")) != 403 and found, "records") == [1]


class Reader:
    """A consumer instance of the group `g`, and its new topics. It writes to `t`."""

    def __init__(self, gateway, member=True, topics=("t",), reset="earliest"):
        self.gateway, self.values = gateway, []
        for topic in topics:
            assert gateway.ask("POST", f"{gateway.cluster()}/topics", {"topic_name": topic})[0] == 201
        instance = {"name": "one", "format": "json", "auto.offset.reset": reset}
        assert gateway.ask("POST", "/consumers/g", instance)[0] == 200
        if member:
            self.ask("POST", "subscription", {"topics": list(topics)})
        else:
            self.ask("POST", "assignments", {"partitions": [{"topic": topic, "partition": 0} for topic in topics]})

    def ask(self, method, path, body=None):
        return self.gateway.ask(method, f"/consumers/g/instances/one/{path}", body)

    def read(self):
        """Returns the status and any error message. The read is shorter than every retry's backoff."""
        status, reply = self.ask("GET", "records?timeout=20")
        if status != 200:
            return status, reply["message"]
        self.values += [record["value"] for record in reply]
        return status, ""

    def write(self, *values):
        wait_for(lambda: produce(self.gateway, "t", *({"value": one} for one in values))[0] == 200, "a write", 60)

    def receives(self, *values):
        """It has then read exactly these values, of which a rebalance may have repeated some."""
        deadline = time.monotonic() + 60
        while values[-1] not in self.values:
            last = self.read()
            assert time.monotonic() < deadline, (last, self.values[-5:])
        assert sorted(set(self.values)) == list(values)

    def reads_only(self, status, text="", seconds=2.5):
        """Every read has this outcome, for longer than the consumer takes to retry."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            found = self.read()
            assert found[0] == status and text in found[1], found
            time.sleep(0.02)

    def fails(self, status, text):
        wait_for(lambda: (found := self.read())[0] == status and text in found[1], f"{status} {text}", 60, 0.02)
        self.reads_only(status, text)


@pytest.fixture
def node(new_server):
    node = new_server(authorizer_class_name="org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                      allow_everyone_if_no_acl_found="true", group_initial_rebalance_delay_ms=0,
                      auto_create_topics_enable="false")
    node.start()
    node.acls("--add --allow-principal User:* --operation All --topic * --group *")
    return node


@pytest.fixture
def new_reader(tmp_path, request):
    def make(bootstrap, properties=None, **options):
        gateway = Gateway(tmp_path, bootstrap, **(properties or {}))
        request.addfinalizer(gateway.process.kill)
        return Reader(gateway, **options)

    return make


@pytest.mark.parametrize("rule, options", [
    pytest.param("Read --group g", {}, id="group"),
    pytest.param("Read --topic t", {}, id="topic", marks=pytest.mark.slow),
    pytest.param("Read --topic t", {"member": False}, id="assigned-topic", marks=pytest.mark.slow),
    pytest.param("All --topic t", {"member": False}, id="assigned-describe", marks=pytest.mark.slow),
    pytest.param("All --topic t", {"topics": ("t", "idle")}, id="describe-of-one-topic", marks=pytest.mark.slow),
])
def test_every_read_reports_a_denial_until_it_ends(node, new_reader, rule, options):
    reader = new_reader(node.bootstrap, **options)
    reader.write(0)
    reader.receives(0)
    # An idle topic is no error, also once the instance shares its fetch.
    reader.reads_only(200)
    node.acls(f"--add --deny-principal User:* --operation {rule}")
    reader.fails(403, "AUTHORIZATION_FAILED")
    node.acls(f"--remove --force --deny-principal User:* --operation {rule}")
    wait_for(lambda: reader.read()[0] == 200, "an empty read", 60)
    reader.write(1)
    reader.receives(0, 1)


@pytest.mark.slow
@pytest.mark.parametrize("member", [False, True], ids=["assigned", "subscribed"])
def test_reads_report_unreachable_brokers(node, new_reader, member):
    reader = new_reader(node.bootstrap, member=member)
    reader.write(0)
    reader.receives(0)
    reader.reads_only(200)
    node.kill()
    # An outage as short as a failover is not reported.
    reader.reads_only(200, seconds=1)
    reader.fails(500, "no broker is reachable")
    node.start()
    reader.write(1)
    reader.receives(0, 1)


@pytest.mark.slow
def test_reads_report_that_the_gateway_cannot_authenticate(new_server, new_reader):
    login = "org.apache.kafka.common.security.plain.PlainLoginModule required"
    port, users = free_port(), free_port()
    node = new_server(port=port, **{
        "listeners": f"PLAINTEXT://127.0.0.1:{port},USERS://127.0.0.1:{users}", "sasl.enabled.mechanisms": "PLAIN",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"})

    def start(password):
        node.stop()
        node.overrides["listener.name.users.plain.sasl.jaas.config"] = f'{login} user_gateway="{password}";'
        node.start()

    start("secret")
    reader = new_reader(f"127.0.0.1:{users}", {
        "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
        "sasl.jaas.config": f'{login} username="gateway" password="secret";'}, member=False)
    reader.write(0)
    reader.receives(0)
    start("other")
    reader.fails(401, "Authentication failed")
    # A credential check deletes the instance within 5 s, as it does that of any user.
    reader.reads_only(401, seconds=6)
    start("secret")
    reader.write(1)
    reader.fails(404, "Create one")


def join(node, **settings):
    """Returns another member of the group, once it has the topic's partition."""
    other = confluent_kafka.Consumer(
        {"bootstrap.servers": node.bootstrap, "group.id": "g", "enable.auto.commit": False} | settings)
    other.subscribe(["t"])
    wait_for(lambda: other.poll(0.1) or other.assignment(), "the other member", 60)
    return other


@pytest.mark.slow
def test_a_member_that_cannot_join_reports_it_and_joins_later(node, new_reader):
    reader = new_reader(node.bootstrap, member=False)
    reader.ask("DELETE", "subscription")
    other = join(node, **{"partition.assignment.strategy": "roundrobin"})
    reader.ask("POST", "subscription", {"topics": ["t"]})
    reader.write(0)
    reader.fails(400, "INCONSISTENT_GROUP_PROTOCOL")
    other.close()
    reader.receives(0)
    reader.reads_only(200)


@pytest.mark.slow
def test_a_fenced_member_reports_it_and_joins_again(node, new_reader):
    reader = new_reader(node.bootstrap, {"group.instance.id": "same"})
    reader.write(0)
    reader.receives(0)
    other = join(node, **{"group.instance.id": "same"})
    other.close()
    wait_for(lambda: "fenced" in reader.read()[1], "the error", 60)
    reader.write(1)
    reader.receives(0, 1)


@pytest.mark.slow
def test_a_rebalance_is_no_error(node, new_reader):
    reader = new_reader(node.bootstrap)
    reader.write(0)
    reader.receives(0)
    other = confluent_kafka.Consumer({"bootstrap.servers": node.bootstrap, "group.id": "g"})
    other.subscribe(["t"])
    # The reads span the rebalance, and last longer than a retriable error is withheld.
    reader.reads_only(200, seconds=12)
    other.close()
    reader.write(1)
    reader.receives(0, 1)


@pytest.mark.slow
def test_reads_report_corrupt_records_and_skip_none(node, new_reader):
    reader = new_reader(node.bootstrap, member=False)
    reader.ask("DELETE", "subscription")
    for value in range(3):
        reader.write(value)
    (segment,) = file_damage.segments(node, "t")
    wait_for(lambda: len(file_damage.batches(segment)) == 3, "three batches")
    file_damage.flip_record(segment, 1)
    reader.ask("POST", "assignments", {"partitions": [{"topic": "t", "partition": 0}]})
    reader.fails(500, "t-0")
    assert reader.values == [0]
    file_damage.flip_record(segment, 1)
    reader.receives(0, 1, 2)


@pytest.mark.parametrize("member, reset", [
    (True, "latest"), pytest.param(True, "earliest", marks=pytest.mark.slow),
    pytest.param(False, "latest", marks=pytest.mark.slow)])
def test_a_recreated_topic_is_read_from_its_start(node, new_reader, member, reset):
    reader = new_reader(node.bootstrap, member=member, reset=reset)
    wait_for(lambda: reader.write(0) or (reader.read() and reader.values), "a first record", 60, 0.1)
    reader.reads_only(200)
    admin = AdminClient({"bootstrap.servers": node.bootstrap})
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap})
    reader.gateway.process.send_signal(signal.SIGSTOP)
    admin.delete_topics(["t"])["t"].result(30)
    admin.create_topics([NewTopic("t", 1, 1)])["t"].result(30)
    for value in range(1, 1000):
        producer.produce("t", str(value))
    assert producer.flush(30) == 0
    reader.gateway.process.send_signal(signal.SIGCONT)
    reader.receives(*range(1000))


def events(reply, count):
    found = []
    while len(found) < count:
        line = reply.readline().decode()
        assert line, "the events ended"
        if line.startswith("id: "):
            last = line[4:].strip()
        if line.startswith("data: "):
            found.append((last, json.loads(line[6:])))
    return found


def test_a_browser_follows_a_topic(gateway, new_topic):
    topic = new_topic()
    produce(gateway, topic, {"key": "k", "value": {"n": 0}}, {"value": "two\nlines"})
    connection = gateway.connect()
    connection.request("GET", f"/topics/{topic}/events?from=earliest")
    reply = connection.getresponse()
    assert reply.getheader("Content-Type") == "text/event-stream"
    (first, record), (_, second) = events(reply, 2)
    assert (record["key"], record["value"], record["offset"]) == ("k", {"n": 0}, 0)
    assert second["value"] == "two\nlines"
    produce(gateway, topic, {"value": 3})
    assert events(reply, 1)[0][1]["value"] == 3
    connection.close()
    # A browser that was cut off says which event it had last.
    connection.request("GET", f"/topics/{topic}/events", headers={"Last-Event-ID": first})
    assert [one["offset"] for _, one in events(connection.getresponse(), 2)] == [1, 2]
    connection.close()
    assert gateway.ask("GET", "/topics/nowhere/events")[1]["error_code"] == 40401


def test_readers_of_a_quiet_topic_share_one_fetch(new_server, tmp_path):
    metrics = free_port()
    node = new_server(martlet_admin_listener=f"127.0.0.1:{metrics}")
    node.start()
    gateway = Gateway(tmp_path, node.bootstrap)
    assert gateway.ask("POST", f"{gateway.cluster()}/topics", {"topic_name": "quiet"})[0] == 201
    produce(gateway, "quiet", {"value": 0})
    instances = [f"/consumers/readers/instances/{number}" for number in range(8)]
    partitions = {"partitions": [{"topic": "quiet", "partition": 0}]}

    def read(path, timeout=30_000):
        return [record["value"] for record in gateway.ask("GET", f"{path}/records?timeout={timeout}")[1]]

    def waiting_fetches():
        found = re.search(r'purgatorysize\{.*"Fetch"\} (\d+)', get(metrics, "/metrics")[2])
        return found and int(found[1])

    for number, path in enumerate(instances):
        gateway.ask("POST", "/consumers/readers", {
            "name": str(number), "format": "json", "auto.offset.reset": "earliest"}, Content_Type=V2)
        assert gateway.ask("POST", f"{path}/assignments", partitions, Content_Type=V2)[0] == 204
        assert read(path) == [0]
    browser = gateway.connect()
    browser.request("GET", "/topics/quiet/events")
    followed = browser.getresponse()
    with concurrent.futures.ThreadPoolExecutor(len(instances)) as pool:
        for value in (1, 2):
            reads = pool.map(read, instances)
            wait_for(lambda: waiting_fetches() == 1, "one fetch for all")
            produce(gateway, "quiet", {"value": value})
            assert list(reads) == [[value]] * len(instances)
            assert events(followed, 1)[0][1]["value"] == value
    # One that rests goes on where it is sent.
    assert read(instances[0], 3000) == []
    assert gateway.ask("POST", f"{instances[0]}/positions/beginning", partitions, Content_Type=V2)[0] == 204
    assert read(instances[0])[0] == 0
    browser.close()
    gateway.stop()


@pytest.mark.parametrize("member", [False, True], ids=["assigned", "subscribed"])
def test_what_was_read_is_committed_once_more_is_asked_for(server, new_topic, tmp_path, member):
    topic = new_topic()
    gateway = Gateway(tmp_path, server.bootstrap, auto_commit_interval_ms="100")
    path = f"/consumers/{topic}/instances/one"
    gateway.ask("POST", f"/consumers/{topic}", {
        "name": "one", "format": "json", "auto.offset.reset": "earliest"}, Content_Type=V2)
    if member:
        gateway.ask("POST", f"{path}/subscription", {"topics": [topic]}, Content_Type=V2)
    else:
        gateway.ask("POST", f"{path}/assignments", {"partitions": [{"topic": topic, "partition": 0}]}, Content_Type=V2)

    def committed():
        return [one["offset"] for one in gateway.ask("GET", f"{path}/offsets")[1]["offsets"]]

    for value in range(3):
        produce(gateway, topic, {"value": value, "partition": 0})
        assert [one["value"] for one in gateway.ask("GET", f"{path}/records?timeout=30000")[1]] == [value]
        wait_for(lambda value=value: committed() == ([value] if value else []), "offset of the read before")
    assert gateway.ask("DELETE", path)[0] == 204
    lag = f"{gateway.cluster()}/consumer-groups/{topic}/lags/{topic}/partitions/0"
    assert gateway.ask("GET", lag)[1]["current_offset"] == 3
    gateway.stop()


def test_assigned_instances_of_a_group_commit_together(new_server, tmp_path):
    metrics, partitions = free_port(), range(8)
    node = new_server(martlet_admin_listener=f"127.0.0.1:{metrics}")
    node.start()
    gateway = Gateway(tmp_path, node.bootstrap, auto_commit_interval_ms="3000")
    topic = {"topic_name": "shared", "partitions_count": len(partitions)}
    assert gateway.ask("POST", f"{gateway.cluster()}/topics", topic)[0] == 201
    paths = [f"/consumers/readers/instances/{number}" for number in partitions]

    def committed():
        asked = {"partitions": [{"topic": "shared", "partition": number} for number in partitions]}
        offsets = gateway.ask("GET", f"{paths[0]}/offsets", asked, Content_Type=V2)[1]["offsets"]
        return {one["partition"]: one["offset"] for one in offsets}

    def requests(name):
        counts = re.findall(rf'requests_total{{.*request="{name}".*}} (\d+)', get(metrics, "/metrics")[2])
        return sum(map(int, counts))

    for number, path in zip(partitions, paths, strict=True):
        produce(gateway, "shared", *[{"value": value, "partition": number} for value in range(3)])
        gateway.ask("POST", "/consumers/readers", {
            "name": str(number), "format": "json", "auto.offset.reset": "earliest"}, Content_Type=V2)
        own = {"partitions": [{"topic": "shared", "partition": number}]}
        assert gateway.ask("POST", f"{path}/assignments", own, Content_Type=V2)[0] == 204
        assert len(gateway.ask("GET", f"{path}/records?timeout=30000")[1]) == 3
    for path in paths:
        assert gateway.ask("GET", f"{path}/records?timeout=0")[1] == []
    # What one commits by hand meanwhile stays.
    by_hand = {"offsets": [{"topic": "shared", "partition": 0, "offset": 0}]}
    assert gateway.ask("POST", f"{paths[0]}/offsets", by_hand, Content_Type=V2)[0] == 200
    wait_for(lambda: committed() == {**dict.fromkeys(partitions, 3), 0: 1}, "offsets of all")
    # Metrics may be stale: once they have a later request, they have the commits.
    assert gateway.ask("GET", f"{gateway.cluster()}/consumer-groups")[0] == 200
    wait_for(lambda: requests("ListGroups"), "metrics of the last request", interval=0.05)
    # A stall of the machine may split them, but not into one each.
    assert 2 <= requests("OffsetCommit") < len(partitions)
    gateway.stop()
