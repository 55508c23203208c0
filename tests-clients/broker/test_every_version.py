"""Every advertised version of every API, sent by a super user and by a user without ACLs.

The error codes, and for denials also the presence of messages, must be those in
golden/api-responses.json. With KAFKA_HOME set, `RECORD=1` writes that file from Apache Kafka.
"""

import base64
import itertools
import json
import os
import pathlib
import struct

import pytest
import wire
from cluster import CLUSTER_ID, KAFKA_HOME
from martlet_server import wait_for
from messages import Connection, load_apis

GOLDEN = pathlib.Path(__file__).parents[1] / "golden" / "api-responses.json"
APIS = load_apis()
JAAS = (
    'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" '
    'password="admin" user_admin="admin" user_nobody="nobody" user_alterer="alterer" '
    'user_actor="actor";'
)
SETTINGS = {
    "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
    "sasl.enabled.mechanisms": "PLAIN",
    "sasl.mechanism.inter.broker.protocol": "PLAIN",
    "sasl.mechanism.controller.protocol": "PLAIN",
    "listener.name.plaintext.plain.sasl.jaas.config": JAAS,
    "listener.name.controller.plain.sasl.jaas.config": JAAS,
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:admin",
    "delegation.token.secret.key": "secret",
    "default.replication.factor": 1,
    "min.insync.replicas": 1,
    "offsets.topic.replication.factor": 1,
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1,
    "transaction.state.log.num.partitions": 1,
    "share.coordinator.state.topic.replication.factor": 1,
    "share.coordinator.state.topic.min.isr": 1,
    "share.coordinator.state.topic.num.partitions": 1,
}
# COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR, CONCURRENT_TRANSACTIONS.
TRANSIENT = {14, 15, 16, 51}
METADATA_LOG = {"name": "__cluster_metadata", "topicName": "__cluster_metadata", "leaderID": 1}
SUBSCRIPTION = b"\0\0\0\0\0\1\0\5birds\0\0\0\0"
QUORUM_APIS = {"Vote", "DescribeQuorum", "FetchSnapshot", "UpdateRaftVoter"}
CONFIG = {"resourceType": 2, "resourceName": "birds", "name": "retention.ms", "value": "-1"}
ACL = {"principal": "User:other", "host": "*", "operation": 3, "permissionType": 3}
FILTER = {"resourceTypeFilter": 2, "resourceNameFilter": "birds", "patternTypeFilter": 3}
FILTER |= ACL | {"principalFilter": "User:other", "hostFilter": "*"}
# Values of fields beyond those that all requests share.
VALUES = {
    "ApiVersions": {"clientSoftwareName": "tests", "clientSoftwareVersion": "1", "clusterID": None},
    "Fetch": {"forgottenTopicsData": [], "partitionMaxBytes": 1000},
    "ListOffsets": {"replicaID": -1, "timestamp": -1},
    "Metadata": {"topicID": bytes(16)},
    "FindCoordinator": {"key": "group", "coordinatorKeys": ["group"]},
    "DescribeGroups": {"groups": ["idle"]},
    "DescribeConfigs": CONFIG | {"configurationKeys": ["retention.ms"]},
    "AlterConfigs": CONFIG,
    "IncrementalAlterConfigs": CONFIG,
    "CreateAcls": ACL | {"resourceType": 2, "resourceName": "birds", "resourcePatternType": 3},
    "DescribeAcls": FILTER,
    "DeleteAcls": FILTER,
    "CreatePartitions": {"count": 2, "assignments": None, "validateOnly": True},
    "CreateDelegationToken": {"ownerPrincipalType": "User", "ownerPrincipalName": "other"},
    "DescribeDelegationToken": {"owners": None},
    "ElectLeaders": {"partitions": [0]},
    "AlterPartitionReassignments": {"replicas": [1]},
    "DescribeClientQuotas": {"components": []},
    "AlterClientQuotas": {"entityType": "user", "entityName": "other"}
    | {"key": "producer_byte_rate", "value": 1000},
    "DescribeUserScramCredentials": {"users": []},
    "AlterUserScramCredentials": {"deletions": [], "name": "other", "mechanism": 1}
    | {"iterations": 4096, "salt": b"salt", "saltedPassword": bytes(32)},
    "UpdateFeatures": {"feature": "group.version", "maxVersionLevel": 1},
    "DescribeLogDirs": {"partitions": [0]},
    "AddPartitionsToTxn": {"partitions": [0]},
    "WriteTxnMarkers": {"producerID": 999_999},
    "ListConfigResources": {"resourceTypes": []},
    "ConsumerGroupDescribe": {"groupIDs": ["consumers"]},
    "StreamsGroupDescribe": {"groupIDs": ["streams"]},
    "ShareGroupDescribe": {"groupIDs": ["workers"]},
    "DescribeShareGroupOffsets": {"groupID": "workers", "partitions": [0]},
    "UnregisterController": {"controllerID": 99},
    "AddRaftVoter": {"voterID": 99, "voterDirectoryID": b"d" * 16, "name": "CONTROLLER"},
    "RemoveRaftVoter": {"voterID": 99, "voterDirectoryID": b"d" * 16},
    "UpdateRaftVoter": {"voterID": 99, "voterDirectoryID": b"d" * 16, "name": "CONTROLLER"},
    "Vote": {"voterID": 1, "replicaID": 99, "preVote": True},
    "BeginQuorumEpoch": {"voterID": 1, "leaderEndpoints": []},
    "EndQuorumEpoch": {"preferredCandidates": [], "leaderEndpoints": []},
    "AlterPartition": {"topics": []},
    "AssignReplicasToDirs": {"directories": []},
    "ControllerRegistration": {"controllerID": 98, "incarnationID": b"c" * 16, "name": "CONTROLLER"},
}  # fmt: skip
# The requests for which Martlet differs on purpose, with their versions and Martlet's outcomes.
# Kafka's controllers fail on these, or reject versions that no node sends.
DIFFERENCES = {
    "controller DescribeDelegationToken nobody": {range(1, 4): ["errorCode=0"]},
    "controller DescribeDelegationToken admin": {range(1, 4): ["errorCode=0"]},
    "controller DescribeUserScramCredentials nobody": {range(1): ["errorCode=31 with message"]},
    "controller DescribeUserScramCredentials admin": {range(1): ["errorCode=0", "results.errorCode=0"]},
    "controller FetchSnapshot admin": {range(2): ["errorCode=0", "topics.partitions.errorCode=98"]},
    "controller Fetch admin": {
        range(4, 7): ["responses.partitions.errorCode=42"],
        range(7, 12): ["errorCode=0", "responses.partitions.errorCode=42"],
        range(12, 13): ["errorCode=0", "responses.partitions.errorCode=0"],
    },
}  # fmt: skip


def authenticate(port: int, user: str) -> Connection:
    connection = Connection(port, APIS)
    connection.call("SaslHandshake", 1, {"mechanism": "PLAIN"})
    response = connection.call("SaslAuthenticate", 2, {"authBytes": f"\0{user}\0{user}"})
    assert response["errorCode"] == 0
    return connection


def sasl_response(port: int, api: str, version: int, user: str) -> dict:
    """Starts a new connection, on which `nobody` uses a wrong mechanism or password."""
    connection = Connection(port, APIS)
    if api == "SaslHandshake":
        return connection.call(api, version, {"mechanism": "PLAIN" if user == "admin" else "GSSAPI"})
    connection.call("SaslHandshake", 1, {"mechanism": "PLAIN"})
    return connection.call(api, version, {"authBytes": f"\0admin\0{user}"})


def outcomes(value: object, messages: bool, path: str = "") -> list[str]:
    """Lists a response's error codes with their paths, and which errors have a message."""
    if isinstance(value, list):
        return sorted({line for item in value for line in outcomes(item, messages, path)})
    if not isinstance(value, dict):
        return []
    lines = []
    for name, item in value.items():
        if name.lower().endswith("errorcode"):
            explained = messages and item and value.get("errorMessage")
            lines.append(f"{path}{name}={item}" + (" with message" if explained else ""))
        lines += outcomes(item, messages, f"{path}{name}.")
    return lines


class Scenario:
    """Creates, as the super user, the state that each request needs in order to succeed."""

    def __init__(self, node) -> None:
        self.node, self.numbers = node, itertools.count(100)
        self.broker = authenticate(node.port, "admin")
        self.controller = authenticate(node.controller_port, "admin")
        self.common = {
            "name": "birds", "topic": "birds", "topicName": "birds", "timeoutMs": 20_000,
            "partitionIndexes": [0], "groupID": "idle", "clusterID": CLUSTER_ID, "acks": -1,
            "sessionTimeoutMs": 60_000, "rebalanceTimeoutMs": 60_000, "transactionalID": None,
            "transactionTimeoutMs": 600_000, "records": wire.record_batch([b"swift"]),
            "numPartitions": 1, "replicationFactor": 1, "principalType": "User",
            "principalName": "other", "host": "127.0.0.1", "port": node.controller_port,
        }  # fmt: skip
        self.common["topicID"] = self.topic("birds")["topicID"]
        for key_type in (0, 1):
            self.call("FindCoordinator", 1, key="any", keyType=key_type)
        self.call("OffsetCommit", 2)
        self.producer(in_transaction=False)
        self.call("ConsumerGroupHeartbeat", 1, **self.new_consumer() | {"groupID": "consumers"})
        self.streams = self.new_streams_member() | {"groupID": "streams"}
        self.call("StreamsGroupHeartbeat", 0, **self.streams)
        self.share_group("workers")

    def call(self, api: str, version: int, connection: Connection | None = None, **values) -> dict:
        """Sends a request that must succeed, and repeats it while a coordinator is not ready."""

        def attempt() -> dict | None:
            response = (connection or self.broker).call(api, version, self.common | values)
            codes = {int(line.split("=")[1]) for line in outcomes(response, False)}
            assert codes <= {0, 3, 6} | TRANSIENT, (api, response)
            return response if codes <= {0} else None

        return wait_for(attempt, f"success of {api}")

    def name(self) -> str:
        return f"name-{next(self.numbers)}"

    def topic(self, name: str) -> dict:
        created = self.call("CreateTopics", 7, name=name, assignments=[], configs=[])
        self.call("ListOffsets", 1, name=name, replicaID=-1, timestamp=-1)
        return {"name": name, "topicID": created["topics"][0]["topicID"], "topicNames": [name]}

    def new_member(self) -> dict:
        protocols = [{"name": "range", "metadata": SUBSCRIPTION}]
        return {"groupID": self.name(), "protocolType": "consumer", "protocols": protocols}

    def member(self, synced: bool) -> dict:
        values = self.new_member()
        joined = self.call("JoinGroup", 3, **values)
        values |= {"memberID": joined["memberID"], "generationID": 1, "protocolName": "range"}
        if synced:
            self.call("SyncGroup", 3, **values)
        return values

    def new_consumer(self) -> dict:
        identity = {"groupID": self.name(), "memberID": self.name()}
        return identity | {"subscribedTopicNames": ["birds"], "topicPartitions": []}

    def new_streams_member(self) -> dict:
        empty = ["activeTasks", "standbyTasks", "warmupTasks", "stateChangelogTopics"]
        empty += ["repartitionSourceTopics", "copartitionGroups", "clientTags"]
        return {name: [] for name in empty} | {
            "groupID": self.name(), "memberID": self.name(), "processID": "process",
            "topology": {"subtopologyID": "0", "sourceTopics": ["birds"]},
        }  # fmt: skip

    def share_group(self, name: str) -> dict:
        """Creates an empty share group, and the state of its partition."""
        self.call("AlterShareGroupOffsets", 0, groupID=name)
        # Kafka responds before the group has recorded the partition.
        everything = [{"groupID": name, "topics": None}]
        wait_for(
            lambda: self.call("DescribeShareGroupOffsets", 0, groups=everything)["groups"][0]["topics"],
            f"the state of {name}",
        )
        return {"groupID": name, "stateEpoch": 100, "stateBatches": []}

    def share_session(self) -> dict:
        values = self.share_group(self.name()) | {"memberID": self.name(), "maxRecords": 1}
        return values | {"batchSize": 1, "acknowledgementBatches": [], "forgottenTopicsData": []}

    def producer(self, in_transaction: bool) -> dict:
        name = self.name()
        response = self.call("InitProducerID", 1, transactionalID=name)
        values = {key: response[key] for key in ("producerID", "producerEpoch")}
        values["transactionalID"] = name
        if in_transaction:
            self.call("AddOffsetsToTxn", 1, **values)
        old = {f"v3AndBelow{key[0].upper()}{key[1:]}": value for key, value in values.items()}
        return values | old | {"transactionalIDs": [name]}

    def new_broker(self) -> dict:
        supported = self.controller_features()
        return {
            "brokerID": next(self.numbers), "incarnationID": os.urandom(16), "rack": None,
            "logDirs": [os.urandom(16)], "features": supported, "port": self.node.port,
            "listeners": [{"name": "PLAINTEXT", "securityProtocol": 2}],
        }  # fmt: skip

    def controller_features(self) -> list[dict]:
        names = ["group", "transaction", "eligible.leader.replicas", "share", "streams", "kraft"]
        features = [{"name": f"{name}.version", "maxSupportedVersion": 2} for name in names]
        own = {"name": "metadata.version", "minSupportedVersion": 7, "maxSupportedVersion": 40}
        return [*features, own]

    def registered_broker(self) -> dict:
        values = self.new_broker()
        epoch = self.call("BrokerRegistration", 4, self.controller, **values)["brokerEpoch"]
        return {"brokerID": values["brokerID"], "brokerEpoch": epoch, "wantFence": True}

    def envelope(self) -> dict:
        body = APIS["ListPartitionReassignments"].request.encode(0, self.common)
        request = wire.request(46, 0, 1, body, flexible=True)[4:]
        principal = struct.pack(">h", 0) + b"\5User\6admin\0\0"
        return {"requestData": request, "requestPrincipal": principal} | {
            "clientHostAddress": bytes([127, 0, 0, 1])
        }

    def values(self, api: str, version: int, listener: str) -> dict:
        return self.common | self.prepare(api, version, listener) | VALUES.get(api, {})

    def prepare(self, api: str, version: int, listener: str) -> dict:
        match api:
            case "Fetch" if listener == "controller":
                log = {"topic": "__cluster_metadata", "topicID": bytes(15) + b"\1"}
                return self.quorum() | log | {"lastFetchedEpoch": 0}
            case "CreateTopics":
                return {"name": self.name(), "assignments": [], "configs": []}
            case "DeleteTopics":
                return self.topic(self.name()) | {"topicID": bytes(16)}
            case "JoinGroup":
                values = self.new_member()
                if version >= 4:
                    first = self.broker.call(api, version, self.common | values)
                    values["memberID"] = first["memberID"]
                return values
            case "SyncGroup" | "Heartbeat" | "LeaveGroup":
                return self.member(synced=api != "SyncGroup")
            case "DeleteGroups" | "OffsetDelete":
                name = self.name()
                self.call("OffsetCommit", 2, groupID=name)
                return {"groupID": name, "groupsNames": [name]}
            case "ConsumerGroupHeartbeat":
                return self.new_consumer()
            case "StreamsGroupHeartbeat":
                return self.new_streams_member()
            case "StreamsGroupTopologyDescriptionUpdate":
                return self.streams | {"subtopologies": [], "globalStores": []}
            case "ShareGroupHeartbeat":
                return self.new_consumer()
            case "ShareFetch":
                return self.share_session()
            case "ShareAcknowledge":
                values = self.share_session()
                self.call("ShareFetch", 1, **values)
                return values | {"shareSessionEpoch": -1, "topics": []}
            case _ if "ShareGroupState" in api or "ShareGroupOffsets" in api:
                return self.share_group(self.name())
            case "InitProducerID":
                return {"transactionalID": self.name()}
            case "AddPartitionsToTxn" | "AddOffsetsToTxn" | "DescribeTransactions":
                return self.producer(in_transaction=False)
            case "EndTxn" | "TxnOffsetCommit":
                return self.producer(in_transaction=True)
            case "RenewDelegationToken" | "ExpireDelegationToken":
                return {"hmac": self.token(), "renewPeriodMs": -1, "expiryTimePeriodMs": -1}
            case "AlterReplicaLogDirs":
                return {"path": str(self.node.folder / "data"), "partitions": [0]}
            case "DescribeCluster":
                return {"endpointType": 1 if listener == "broker" else 2}
            case "BrokerRegistration":
                return self.new_broker()
            case "ControllerRegistration":
                return {"features": self.controller_features()}
            case "BrokerHeartbeat" | "AllocateProducerIDs" | "UnregisterBroker":
                return self.registered_broker()
            case "AlterPartition" | "AssignReplicasToDirs":
                return self.registered_broker()
            case "Envelope":
                return self.envelope()
            case "BeginQuorumEpoch" | "EndQuorumEpoch":
                return METADATA_LOG  # A stale epoch, so that the leader stays.
        return self.quorum() if api in QUORUM_APIS else {}

    def quorum(self) -> dict:
        described = self.call("DescribeQuorum", 0, **METADATA_LOG)
        epoch = described["topics"][0]["partitions"][0]["leaderEpoch"]
        return METADATA_LOG | {"currentLeaderEpoch": epoch, "replicaEpoch": epoch}

    def token(self) -> bytes:
        """Returns the HMAC of a new token, once the broker knows it."""
        hmac = self.call("CreateDelegationToken", 3, ownerPrincipalName=None)["hmac"]

        def known() -> list[bytes]:
            tokens = self.call("DescribeDelegationToken", 3, owners=None)["tokens"]
            return [token["hmac"] for token in tokens]

        wait_for(lambda: hmac in known(), f"the token {base64.b64encode(hmac)}")
        return hmac


def run_all(node) -> dict[str, dict[int, list[str]]]:
    """Returns the outcomes of each version, by listener, API and user."""
    scenario = Scenario(node)
    names = {api.key: name for name, api in APIS.items()}
    results: dict[str, dict[int, list[str]]] = {}
    for listener, port in [("broker", node.port), ("controller", node.controller_port)]:
        connections = {user: authenticate(port, user) for user in ("nobody", "admin")}
        for key, (low, high) in sorted(wire.api_versions(port).items()):
            api = names[key]
            # Produce advertises versions 0 to 2 only for old librdkafka clients (KAFKA-18659).
            for version in range(max(low, 3) if api == "Produce" else low, high + 1):
                values = scenario.values(api, version, listener)
                for user, connection in connections.items():
                    try:
                        if api.startswith("Sasl"):
                            response = sasl_response(port, api, version, user)
                        else:
                            response = connection.call(api, version, values)
                        lines = outcomes(response, messages=user == "nobody")
                    except (ConnectionError, TimeoutError):
                        lines, connections[user] = ["no response"], authenticate(port, user)
                    results.setdefault(f"{listener} {api} {user}", {})[version] = lines
    return results | change_log_levels(scenario)


def change_log_levels(scenario: Scenario) -> dict[str, dict[int, list[str]]]:
    """Returns whether ALTER_CONFIGS and CLUSTER_ACTION on the cluster allow changing log levels."""
    cluster = {"resourceType": 4, "resourceName": "kafka-cluster", "resourcePatternType": 3}
    operations = {"alterer": 11, "actor": 9}
    for user, operation in operations.items():
        acl = ACL | cluster | {"principal": f"User:{user}", "operation": operation}
        scenario.call("CreateAcls", 3, **acl)
    anything = {"resourceTypeFilter": 4, "patternTypeFilter": 1, "operation": 9, "permissionType": 1}
    anything |= dict.fromkeys(["resourceNameFilter", "principalFilter", "hostFilter"])
    wait_for(lambda: scenario.call("DescribeAcls", 3, **anything)["resources"], "the last ACL")
    results = {}
    node = scenario.node
    for listener, port in [("broker", node.port), ("controller", node.controller_port)]:
        for user in operations:
            loggers = {"resourceType": 8, "resourceName": "1", "configs": []}
            response = authenticate(port, user).call("IncrementalAlterConfigs", 1, loggers)
            results[f"{listener} log levels {user}"] = {1: outcomes(response, messages=False)}
    return results


def start(new_cluster, apache: bool):
    cluster = new_cluster(1, apache=(1,) if apache else (), **SETTINGS)
    node = cluster.nodes[0]
    node.format()
    node.start(seconds=120)
    return node


@pytest.mark.skipif(not (KAFKA_HOME and os.environ.get("RECORD")), reason="records from Kafka")
def test_record_kafkas_responses(new_cluster) -> None:
    results = run_all(start(new_cluster, apache=True))
    lines = [f"{json.dumps(name)}: {json.dumps(versions)}" for name, versions in results.items()]
    GOLDEN.write_text("{\n" + ",\n".join(lines) + "\n}\n")


def test_every_version_responds_as_kafka_does(new_cluster) -> None:
    expected = json.loads(GOLDEN.read_text())
    differences = []
    for name, versions in run_all(start(new_cluster, apache=False)).items():
        for version, lines in versions.items():
            kafka = expected.get(name, {}).get(str(version))
            for numbers, own in DIFFERENCES.get(name, {}).items():
                kafka = own if version in numbers else kafka
            # A message where Kafka has none is no difference.
            plain = [line if line in (kafka or []) else line.split()[0] for line in lines]
            if plain != kafka:
                differences.append(f"{name} v{version}: {lines}, but Kafka has {kafka}")
    assert not differences, "\n".join(differences)
