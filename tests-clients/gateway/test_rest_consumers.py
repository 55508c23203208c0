"""Consumer instances of the REST API, and server-sent events."""

import concurrent.futures
import json
import re

import pytest
import test_rest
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
    assert read("&max_bytes=1") == [1]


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
