"""Three combined nodes with an authorizer, and the connections and lookups that the benchmarks of growth share."""

import contextlib
import copy
import itertools
import pathlib
import time
import urllib.request
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, Self, TypeVar

from cluster import Cluster
from martlet_server import free_port, wait_for
from sessions import TIMEOUT_SECONDS, Session, Values, errors, find

Item = TypeVar("Item")

NODES = (1, 2, 3)
BROKER, CONTROLLER = "broker", "controller"
# `node` is the only super user. `app` may use the names with these prefixes, and `operator` also the cluster.
NODE, APP, OPERATOR = "node", "app", "operator"
PREFIXES = ("topic-", "group-", "transaction-", "probe-", "martlet-", "connect-", "_")
# Kafka's codes of resource types in ACLs, of resource types in configs, and of coordinator types.
TOPIC_ACL, GROUP_ACL, CLUSTER_ACL, TRANSACTION_ACL = 2, 3, 4, 5
TOPIC_CONFIG, BROKER_CONFIG, METRICS_CONFIG, GROUP_CONFIG = 2, 4, 16, 32
GROUP, TRANSACTION, SHARE = 0, 1, 2
LITERAL, PREFIXED = 3, 4
ALL_OPERATIONS, READ = 2, 3
METADATA_LOG = "__cluster_metadata"


def chunks(items: Sequence[Item], size: int) -> Iterator[Sequence[Item]]:
    return (items[start:start + size] for start in range(0, len(items), size))


def acl(kind: int, name: str, user: str, pattern: int = LITERAL, operation: int = READ) -> Values:
    """Returns the fields of an ACL that allows an operation, both for its creation and as an exact filter."""
    fields = {"resourceType": kind, "resourceName": name, "principal": f"User:{user}", "host": "*"}
    return fields | {f"{key}Filter": value for key, value in fields.items()} | {
        "resourcePatternType": pattern, "patternTypeFilter": pattern, "operation": operation, "permissionType": 3}


def new_topic(name: str, configs: Values | None = None, replicas: Sequence[int] = ()) -> Values:
    """Returns the fields that create a topic with one partition, by default with three replicas."""
    return {
        "name": name, "numPartitions": -1 if replicas else 1, "replicationFactor": -1 if replicas else 3,
        "assignments": [{"brokerIDs": list(replicas)}] if replicas else [],
        "configs": [{"name": key, "value": str(value)} for key, value in (configs or {}).items()]}


def jaas_config(user: str, accepted: Iterable[str] = ()) -> str:
    users = "".join(f' user_{name}="{name}-secret"' for name in accepted)
    module = "org.apache.kafka.common.security.plain.PlainLoginModule"
    return f'{module} required username="{user}" password="{user}-secret"{users};'


class Installation:
    """Each node has two log directories, and listeners for the nodes, for SASL clients and for the controller."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        self.cluster = Cluster(folder)
        self.nodes: list[Any] = self.cluster.nodes
        self.client_ports = {number: free_port() for number in NODES}
        self.admin_ports = {number: free_port() for number in NODES}
        self.sessions: dict[tuple[int, str, str], Session] = {}
        self.topic_ids: dict[str, bytes] = {}
        self.serial = itertools.count()
        # The file with which a tool acts as the operator.
        self.tool_config = folder / "client.properties"
        self.tool_config.write_text(
            f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config={jaas_config(OPERATOR)}\n")

    def settings(self, node: Any) -> Values:
        listeners = (f"PLAINTEXT://127.0.0.1:{node.port},CLIENT://127.0.0.1:{self.client_ports[node.number]},"
                     f"CONTROLLER://127.0.0.1:{node.controller_port}")
        return {
            "listeners": listeners, "advertised.listeners": listeners,
            "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CLIENT:SASL_PLAINTEXT,"
                                              "CONTROLLER:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN",
            "sasl.mechanism.controller.protocol": "PLAIN",
            **{f"listener.name.{name}.plain.sasl.jaas.config": jaas_config(NODE, (NODE, APP, OPERATOR))
               for name in ("plaintext", "client", "controller")},
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": f"User:{NODE}", "delegation.token.secret.key": "benchmark",
            "log.dirs": f"{node.folder / 'data'},{node.folder / 'data-2'}",
            "martlet.admin.listener": f"127.0.0.1:{self.admin_ports[node.number]}",
            "offsets.topic.num.partitions": 50, "transaction.state.log.num.partitions": 50,
            "connections.max.idle.ms": 86_400_000}

    def start(self) -> None:
        for node in self.nodes:
            node.write_config(self.settings(node))
            node.format()
            node.spawn()
        for node in self.nodes:
            wait_for(node.answers, f"node {node.number}", TIMEOUT_SECONDS)
        admin = self.session(1, NODE)
        wait_for(lambda: len(admin.call("Metadata", {"topics": []})["brokers"]) == len(NODES), "three brokers")
        acls = [acl(kind, prefix, user, PREFIXED, ALL_OPERATIONS) for prefix in PREFIXES
                for kind in (TOPIC_ACL, GROUP_ACL, TRANSACTION_ACL) for user in (APP, OPERATOR)]
        acls.append(acl(CLUSTER_ACL, "kafka-cluster", OPERATOR, operation=ALL_OPERATIONS))
        admin.call("CreateAcls", {"creations": acls})
        # Brokers advertise the telemetry APIs only while there is a subscription.
        admin.call("IncrementalAlterConfigs", {
            "resourceType": METRICS_CONFIG, "resourceName": "probe-metrics",
            "configs": [{"name": "metrics", "value": "*"}, {"name": "match", "value": "client_id=bench"}]})
        self.create_topics([new_topic("probe-started")])
        self.disconnect()

    @property
    def bootstrap(self) -> str:
        return ",".join(f"127.0.0.1:{port}" for port in self.client_ports.values())

    def port(self, number: int, listener: str = BROKER) -> int:
        return self.client_ports[number] if listener == BROKER else int(self.nodes[number - 1].controller_port)

    def session(self, number: int, user: str = OPERATOR, listener: str = BROKER) -> Session:
        """Returns a connection that stays open until `disconnect`."""
        if (number, user, listener) not in self.sessions:
            self.sessions[number, user, listener] = Session(self.port(number, listener), user)
        return self.sessions[number, user, listener]

    def for_thread(self) -> Self:
        """Returns the same cluster with connections of its own."""
        own = copy.copy(self)
        own.sessions, own.topic_ids = {}, self.topic_ids.copy()
        return own

    def disconnect(self) -> None:
        while self.sessions:
            self.sessions.popitem()[1].close()

    def names(self, count: int) -> list[str]:
        """Returns names that have not been used."""
        return [f"probe-{next(self.serial)}" for _ in range(count)]

    def quorum(self) -> tuple[int, int]:
        """Returns the active controller's id and its epoch."""
        state = self.session(1).call("DescribeQuorum", {"topicName": METADATA_LOG})["topics"][0]["partitions"][0]
        return state["leaderID"], state["leaderEpoch"]

    def create_topics(self, topics: Sequence[Values]) -> None:
        """Creates topics, and waits until all brokers have them."""
        for chunk in chunks(topics, 100):
            created = self.session(1).call("CreateTopics", {"topics": chunk})["topics"]
            self.topic_ids |= {topic["name"]: topic["topicID"] for topic in created}
        self.await_topic(topics[-1]["name"])

    def await_topic(self, name: str) -> None:
        for number in NODES:
            self.session(number, NODE).call("Metadata", {"name": name, "allowAutoTopicCreation": False})

    def delete_topics(self, names: Sequence[str]) -> None:
        self.session(1).call("DeleteTopics", {"topics": [{"name": name} for name in names]})
        for name in names:
            self.topic_ids.pop(name, None)

    @contextlib.contextmanager
    def temporary_topics(self, count: int, replicas: Sequence[int] = NODES) -> Iterator[list[str]]:
        names = self.names(count)
        self.create_topics([new_topic(name, replicas=replicas) for name in names])
        yield names
        self.delete_topics(names)

    def coordinators(self, keys: Sequence[str], kind: int = GROUP) -> list[int]:
        """Returns the id of each key's coordinator."""
        found: dict[str, int] = {}
        for chunk in chunks(keys, 1000):
            response = self.session(1).call("FindCoordinator", {"keyType": kind, "coordinatorKeys": chunk})
            found |= {one["key"]: one["nodeID"] for one in response["coordinators"]}
        return [found[key] for key in keys]

    def await_assignment(self, session: Session, api: str, member: Values, joined: Values) -> Values:
        """Sends heartbeats until a member has a partition or a task. Returns its fields with the current epoch."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while not any(find(joined, "partitions")):
            assert time.monotonic() < deadline, f"{api} returned no assignment: {errors(joined)}"
            time.sleep(0.01)
            joined = session.call(api, member | {"memberEpoch": joined["memberEpoch"]})
        return member | {"memberEpoch": joined["memberEpoch"]}

    def scrape(self, number: int, query: str = "") -> bytes:
        url = f"http://127.0.0.1:{self.admin_ports[number]}/metrics{query}"
        with urllib.request.urlopen(url, timeout=TIMEOUT_SECONDS) as response:
            return bytes(response.read())

    def close(self) -> None:
        self.disconnect()
        self.cluster.close()
