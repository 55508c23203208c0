"""What the clients of `churn.py` repeat. Each activity uses new names, checks its result, and deletes or abandons."""

import contextlib
import dataclasses
import socket
import struct
import time
import uuid
from collections.abc import Callable

import linking
import wire
from churn_site import LAGGING_GROUP, PLAIN_RECORDS, ROLLING_TOPIC, TABLE, TABLE_TOPIC, ChurnSite, get_when_ready, http
from growth_groups import SUBSCRIPTION
from growth_population import PLAIN_TOPIC, consumer_member, first_batches, quota, scram_user
from installation import NODES, OPERATOR, TOPIC_ACL, TRANSACTION, acl, new_topic
from martlet_server import wait_for
from sessions import RETRIABLE, TIMEOUT_SECONDS, Session, find, pipeline, require

PROXY_JSON = "application/vnd.kafka.v2+json"
# The pages that the console reloads, each with a field that its response must fill.
CONSOLE_PAGES = {
    "cluster": None, "history": None, "brokers": None, "quorum": None,
    "links": None, "tables": None, "connectors": None, "topics": "rows", "groups": "rows", "acls": "rows",
    f"topics/{PLAIN_TOPIC}": None, f"topics/{PLAIN_TOPIC}/partitions": "rows",
    f"topics/{PLAIN_TOPIC}/consumers": "rows", f"topics/{PLAIN_TOPIC}/records/0/1": "offset",
    f"groups/{LAGGING_GROUP}": None, f"groups/{LAGGING_GROUP}/offsets": "rows"}


@dataclasses.dataclass(frozen=True)
class Activity:
    """`step` handles so many `items`, and starts every so many `seconds` unless the last one took longer."""

    name: str
    items: int
    seconds: float
    step: Callable[[ChurnSite, list[str]], None]


ACTIVITIES: list[Activity] = []


def activity(name: str, items: int, seconds: float) -> Callable[[Callable[[ChurnSite, list[str]], None]], None]:
    return lambda step: ACTIVITIES.append(Activity(name, items, seconds, step))


def coordinator(site: ChurnSite, key: str, kind: int = 0) -> Session:
    return site.session(site.coordinators([key], kind)[0])


def await_records(site: ChurnSite, topic: str) -> None:
    """Waits until a topic that another process fills has a record."""
    latest = {"replicaID": -1, "name": topic, "timestamp": -1}
    wait_for(lambda: any(find(site.session(number).call("ListOffsets", latest, RETRIABLE), "offset")[0] > 0
                         for number in NODES), f"record in {topic}", TIMEOUT_SECONDS, 0.1)


@activity("topics", 5, 1)
def topics(site: ChurnSite, names: list[str]) -> None:
    site.create_topics([new_topic(name, {"retention.ms": 60_000}, NODES) for name in names])
    for name in names:
        site.produce(name)
    site.delete_topics(names)


@activity("groups", 20, 1)
def groups(site: ChurnSite, names: list[str]) -> None:
    """Of the groups with offsets, half are deleted and half expire. A classic member vanishes without leaving."""
    for index, name in enumerate(names[2:]):
        session = coordinator(site, name)
        session.call("OffsetCommit", {"groupID": name, "topicID": site.topic_ids[PLAIN_TOPIC], "committedOffset": 7})
        fetched = session.call("OffsetFetch", {"groupID": name, "topics": None})
        require(find(fetched, "committedOffset") == [7], "a committed offset was not read back")
        if index % 2:
            session.call("DeleteGroups", {"groupsNames": [name]})
    session = coordinator(site, names[0])
    member = {"groupID": names[0], "sessionTimeoutMs": 6000, "rebalanceTimeoutMs": 6000, "protocolType": "consumer",
              "name": "range", "protocolName": "range", "metadata": SUBSCRIPTION, "groupInstanceID": "instance"}
    joined = session.call("JoinGroup", member)
    session.call("SyncGroup", member | {key: joined[key] for key in ("memberID", "generationID")})
    session, api = coordinator(site, names[1]), "ConsumerGroupHeartbeat"
    member = {"groupID": names[1], "memberID": "member"}
    joined = session.call(api, consumer_member(names[1]))
    session.call(api, site.await_assignment(session, api, member, joined) | {"memberEpoch": -1})


@activity("producer ids", 500, 1)
def producers(site: ChurnSite, names: list[str]) -> None:
    numbers = [int(name.rpartition("-")[2]) % (1 << 24) for name in names]
    for _, _, frame in pipeline([(site.session(1), first_batches(ROLLING_TOPIC, numbers, int(time.time() * 1000)))]):
        require(wire.produce_result(frame)[0] == 0, "a new producer's record was rejected")


@activity("transactional ids", 20, 1)
def transactions(site: ChurnSite, names: list[str]) -> None:
    for index, name in enumerate(names):
        session = coordinator(site, name, TRANSACTION)
        started = session.call("InitProducerID", {"transactionalID": name, "transactionTimeoutMs": 60_000})
        producer, epoch = started["producerID"], started["producerEpoch"]
        batch = wire.record_batch([b"x"], attributes=0x10, producer=producer, epoch=epoch, sequence=0)
        site.session(1).call("Produce", {
            "transactionalID": name, "acks": -1, "topicID": site.topic_ids[ROLLING_TOPIC], "records": batch})
        session.call("EndTxn", started | {"transactionalID": name, "committed": index % 2 == 0})


@activity("ACLs, users and quotas", 20, 1)
def access(site: ChurnSite, names: list[str]) -> None:
    session, acls = site.session(1), [acl(TOPIC_ACL, name, name) for name in names]
    users, quotas = [scram_user(name) for name in names], [quota("user", name) for name in names]
    session.call("CreateAcls", {"creations": acls})
    session.call("AlterUserScramCredentials", {"deletions": [], "upsertions": users})
    session.call("AlterClientQuotas", {"entries": quotas})
    deleted = session.call("DeleteAcls", {"filters": acls})
    require(len(find(deleted, "principal")) == len(acls), "DeleteAcls did not match all of its ACLs")
    session.call("AlterUserScramCredentials", {"deletions": users, "upsertions": []})
    session.call("AlterClientQuotas", {"entries": quotas, "remove": True})


@activity("client ids", 50, 1)
def client_ids(site: ChurnSite, names: list[str]) -> None:
    """Each gets a bucket of the default quota. One in each step also registers for telemetry."""
    for name in names:
        site.produce(ROLLING_TOPIC, client=name)
    instance = {"clientInstanceID": uuid.uuid4().bytes}
    subscription = site.session(1).call("GetTelemetrySubscriptions", instance)["subscriptionID"]
    site.session(1).call("PushTelemetry", instance | {"subscriptionID": subscription, "terminating": True})


@activity("share groups", 2, 1)
def share_groups(site: ChurnSite, names: list[str]) -> None:
    for name in names:
        session, member = coordinator(site, name), {"groupID": name, "memberID": "member"}
        session.call("AlterShareGroupOffsets", member | {"topicName": PLAIN_TOPIC})
        joined = session.call("ShareGroupHeartbeat", member | {"subscribedTopicNames": [PLAIN_TOPIC]})
        site.await_assignment(session, "ShareGroupHeartbeat", member, joined)
        reader = member | {"topicID": site.topic_ids[PLAIN_TOPIC], "forgottenTopicsData": []}
        fetched = site.session(1).call("ShareFetch", reader | {
            "maxWaitMs": 30_000, "minBytes": 1, "maxRecords": 10, "batchSize": 10, "acknowledgementBatches": []})
        require(0 in find(fetched, "firstOffset"), "ShareFetch acquired no record")
        site.session(1).call("ShareAcknowledge", reader | {"shareSessionEpoch": -1, "acknowledgeTypes": [1]})
        session.call("ShareGroupHeartbeat", member | {"memberEpoch": -1})
        session.call("DeleteGroups", {"groupsNames": [name]})


@activity("links, each with a topic", 1, 5)
def links(site: ChurnSite, names: list[str]) -> None:
    name, = names
    with contextlib.closing(Session(site.source.port)) as source:
        created = source.call("CreateTopics", new_topic(name, replicas=[1]))["topics"][0]
        source.call("Produce", {"acks": -1, "topicID": created["topicID"], "records": wire.record_batch([b"x"])})
        link = linking.Link(site, name, "--command-config", site.tool_config)
        link.create(site.source.bootstrap, "--topics", name)
        await_records(site, name)
        link.run("failover")
        link.run("delete")
        site.delete_topics(names)
        source.call("DeleteTopics", {"name": name})


@activity("tables", 1, 5)
def tables(site: ChurnSite, names: list[str]) -> None:
    """Also writes to a lasting table, which keeps the writer's process running."""
    name, = names
    site.create_topics([new_topic(name, TABLE | {"martlet.table.name": f"churn.{name.replace('-', '_')}"}, NODES)])
    site.produce(name)
    site.produce(TABLE_TOPIC)
    url = f"{site.gateway}/iceberg/v1/namespaces/churn/tables/{name.replace('-', '_')}"

    def has_row() -> bool:
        snapshots = get_when_ready(url)["metadata"].get("snapshots", [])
        return any(one["summary"].get("total-records") == "1" for one in snapshots)

    wait_for(has_row, f"row in the table of {name}", TIMEOUT_SECONDS, 0.2)
    site.delete_topics(names)
    http("DELETE", f"{url}?purgeRequested=true")


@activity("connectors", 1, 5)
def connectors(site: ChurnSite, names: list[str]) -> None:
    name, = names
    url, lines = f"{site.worker}/connectors/{name}", site.folder / f"{name}.txt"
    lines.write_text("line\n")
    site.create_topics([new_topic(name)])
    http("PUT", f"{url}/config", {"connector.class": "FileStreamSource", "file": str(lines), "topic": name})
    await_records(site, name)
    http("PUT", f"{url}/stop")

    def has_stopped() -> bool:
        status = get_when_ready(f"{url}/status")
        return status["connector"]["state"] == "STOPPED" and not status["tasks"]

    wait_for(has_stopped, f"stop of {name}", TIMEOUT_SECONDS, 0.1)
    # A deleted connector's offsets would be kept for a successor of its name.
    http("DELETE", f"{url}/offsets")
    http("DELETE", url)
    site.delete_topics(names)
    lines.unlink()


@activity("TLS connections", 20, 1)
def tls_connections(site: ChurnSite, names: list[str]) -> None:
    """Every second connection ends with a reset."""
    for index, name in enumerate(names):
        with contextlib.closing(Session(site.tls_port, OPERATOR, site.tls)) as session:
            require(session.call("Metadata", {"topics": []}, client=name)["brokers"], "Metadata has no broker")
            session.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", index % 2, 0))


@activity("REST consumers", 1, 2)
def rest_consumers(site: ChurnSite, names: list[str]) -> None:
    name, = names
    url = f"{site.gateway}/consumers/{name}/instances/{name}"
    http("POST", f"{site.gateway}/consumers/{name}", {"name": name, "auto.offset.reset": "earliest"}, PROXY_JSON)
    http("POST", f"{url}/subscription", {"topics": [PLAIN_TOPIC]}, PROXY_JSON)
    wait_for(lambda: http("GET", f"{url}/records?timeout=200", None, PROXY_JSON), "records", TIMEOUT_SECONDS)
    http("DELETE", url, None, PROXY_JSON)


@activity("reloads of a console tab", 1, 2)
def console(site: ChurnSite, _: list[str]) -> None:
    coordinator(site, LAGGING_GROUP).call("OffsetCommit", {
        "groupID": LAGGING_GROUP, "topicID": site.topic_ids[PLAIN_TOPIC], "committedOffset": PLAIN_RECORDS // 2})
    for path, field in CONSOLE_PAGES.items():
        page = http("GET", f"{site.gateway}/console/api/{path}")
        require(page and "lacks" not in page and (not field or page.get(field)), f"the console's {path} is {page}")


@activity("checks of a console tab, and scrapes", 1, 15)
def monitoring(site: ChurnSite, _: list[str]) -> None:
    """The console's checks take several seconds, because they compare two samples."""
    for path in ("health", "findings"):
        require(http("GET", f"{site.gateway}/console/api/{path}"), f"the console's {path} is empty")
    for number in NODES:
        require(b"\nkafka_" in site.scrape(number), f"node {number} has no metrics")
