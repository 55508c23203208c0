"""Sends hand-written ShareFetch and ShareAcknowledge requests, and describes each response in a line."""

import base64
import functools
import time
from collections.abc import Sequence

import wire
from martlet_server import Server, wait_for
from messages import Connection, load_apis, skip_tags

APIS = load_apis()
GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
ERRORS = {
    -1: "UNKNOWN_SERVER_ERROR", 3: "UNKNOWN_TOPIC_OR_PARTITION", 6: "NOT_LEADER_OR_FOLLOWER",
    42: "INVALID_REQUEST", 100: "UNKNOWN_TOPIC_ID", 121: "INVALID_RECORD_STATE",
    122: "SHARE_SESSION_NOT_FOUND", 123: "INVALID_SHARE_SESSION_EPOCH",
}  # fmt: skip
# The first offset, the last offset and the acknowledgement types.
Batch = tuple[int, int, list[int]]


class Queue:
    """A topic with one partition and a share group of the same name, and the lines of one scenario.

    A fetch waits for a minute if `expected` says that it returns something, so no result depends on
    the speed of the machine. Without `expected`, the lines are being recorded from Apache Kafka.
    """

    def __init__(self, node: Server, name: str, expected: list[str] | None) -> None:
        self.node, self.name, self.expected = node, name, expected
        self.admin = Connection(node.port, APIS)
        self.admin.socket.settimeout(120)
        self.lines: list[str] = []
        self.members: list[Member] = []
        self.topic_id = self.create_topic(name)
        self.end = 0

    def create_topic(self, name: str, configs: dict[str, str] | None = None) -> bytes:
        topic = {"name": name, "numPartitions": 1, "replicationFactor": 1, "assignments": []}
        topic["configs"] = [{"name": key, "value": value} for key, value in (configs or {}).items()]
        (result,) = self.admin.call("CreateTopics", 7, topic)["topics"]
        assert result["errorCode"] == 0, result
        offsets = functools.partial(self.admin.call, "ListOffsets", 1, {"name": name, "replicaID": -1, "timestamp": -1})
        wait_for(lambda: offsets()["topics"][0]["partitions"][0]["errorCode"] == 0, "leader", 60)
        return result["topicID"]

    def first(self, api: str, version: int, values: dict, field: str = "results") -> dict:
        """Returns the response's first partition. Requests name the scenario's group and topic."""
        values = {"groupID": self.name, "topicID": self.topic_id} | values
        return self.admin.call(api, version, values)[field][0]["partitions"][0]

    def start(self, configs: dict[str, object] | None = None, offset: int = 0) -> "Queue":
        """Sets the group's configs and initializes its state."""
        if configs:
            resource = {"resourceType": 32, "resourceName": self.name}
            pairs = [{"name": key, "value": str(value)} for key, value in configs.items()]
            (result,) = self.admin.call("IncrementalAlterConfigs", 1, resource | {"configs": pairs})["responses"]
            assert result["errorCode"] == 0, result

            def described() -> dict[str, str]:
                query = resource | {"configurationKeys": list(configs)}
                entries = self.admin.call("DescribeConfigs", 4, query)["results"][0]["configs"]
                return {entry["name"]: entry["value"] for entry in entries}

            wait_for(lambda: described() == {p["name"]: p["value"] for p in pairs}, "group configs", 60)
        self.initialize(offset, 1)
        return self

    def initialize(self, offset: int, epoch: int) -> None:
        key = f"{self.name}:{base64.urlsafe_b64encode(self.topic_id).decode()[:22]}:0"

        def initialized() -> bool:
            self.admin.call("FindCoordinator", 6, {"keyType": 2, "coordinatorKeys": [key]})
            values = {"stateEpoch": epoch, "startOffset": offset}
            return self.first("InitializeShareGroupState", 0, values)["errorCode"] == 0

        wait_for(initialized, "share coordinator", 60, interval=0.02)
        self.settle()

    def settle(self) -> None:
        """Lets Apache Kafka finish the work that it does after a response, while recording."""
        if self.expected is None:
            time.sleep(0.2)

    def produce(self, *sizes: int, value: bytes = b"v") -> None:
        batches = {size: wire.record_batch([value] * size, key=b"k") for size in sizes}
        for size in sizes:
            self.admin.socket.sendall(wire.produce(self.name, 0, batches[size]))
            assert wire.produce_result(wire.read_frame(self.admin.socket)) == (0, self.end)
            self.end += size

    def member(self, name: str | None = None, client: bytes = b"tests") -> "Member":
        self.members.append(Member(self, f"m{len(self.members)}" if name is None else name, client))
        return self.members[-1]

    def stored(self) -> None:
        state = self.first("ReadShareGroupState", 0, {})
        ranges = [tuple(batch.values()) for batch in state["stateBatches"]]
        self.lines.append(f"stored: start {state['startOffset']}, ranges {ranges}")

    def next_result(self) -> str | None:
        """Returns the expected result of the next request, unless a line has already differed."""
        expected, count = self.expected or [], len(self.lines)
        matches = count < len(expected) and self.lines == expected[:count]
        return expected[count].rpartition(": ")[2] if matches else None

    def wait_ms(self) -> int:
        if self.expected is None:
            # The first fetch also loads the share-partition.
            return 200 if any("#" in line for line in self.lines) else 3000
        return 0 if self.next_result() in (None, "ok", "no partitions") else 60_000

    def close(self) -> None:
        for connection in [self.admin, *self.members]:
            connection.socket.close()


class Member:
    """A connection with a share session. Each request adds a line to the queue."""

    def __init__(self, queue: Queue, name: str, client: bytes) -> None:
        self.queue, self.name, self.client = queue, name, client
        self.socket = wire.connect(queue.node.port, timeout=120)
        self.epoch = 0
        self.response: dict = {}

    def call(self, name: str, batches: Sequence[Batch], version: int = 2, **values: object) -> list[dict]:
        """Returns the partitions of the response."""
        listed = [dict(zip(["firstOffset", "lastOffset", "acknowledgeTypes"], b, strict=True)) for b in batches]
        values = {
            "groupID": self.queue.name, "memberID": self.name, "shareSessionEpoch": self.epoch,
            "topicID": self.queue.topic_id, "forgottenTopicsData": [], "acknowledgementBatches": listed,
        } | values  # fmt: skip
        body = APIS[name].request.encode(version, values)
        self.socket.sendall(wire.request(APIS[name].key, version, 1, body, self.client, flexible=True))
        cursor = wire.Cursor(wire.read_frame(self.socket))
        cursor.take("i")
        skip_tags(cursor)
        self.response = APIS[name].response.decode(version, cursor)
        if self.response["errorCode"] == 0:
            self.epoch = int(values["shareSessionEpoch"]) + 1
        return [partition for topic in self.response["responses"] for partition in topic["partitions"]]

    def fetch(self, count: int = 500, batches: Sequence[Batch] = (), **values: object) -> list[range]:
        """Returns the acquired offsets."""
        limits = {"maxRecords": count, "batchSize": count, "minBytes": 1, "maxWaitMs": self.queue.wait_ms()}
        partitions = self.call("ShareFetch", batches, **(limits | values))
        # Kafka omits a partition with a full window from a session's first response. Martlet lists
        # it without records, which means the same.
        if count > 0 and self.epoch == 1 and self.queue.next_result() == "no partitions":
            partitions = [data for data in partitions if data["errorCode"] or data["acquiredRecords"]]
        self.describe(f"fetch {count}", partitions)
        return [range(r["firstOffset"], r["lastOffset"] + 1) for p in partitions for r in p["acquiredRecords"]]

    def acknowledge(self, *batches: Batch, **values: object) -> bool:
        """Returns whether the acknowledgements succeeded."""
        self.describe(f"acknowledge {list(batches)}", self.call("ShareAcknowledge", batches, **values))
        return self.queue.lines[-1].endswith(": ok")

    def close_session(self) -> None:
        self.describe("close", self.call("ShareAcknowledge", [], shareSessionEpoch=-1, topics=[]))
        self.queue.settle()

    def describe(self, request: str, partitions: list[dict]) -> None:
        parts = [f"request {ERRORS[self.response['errorCode']]}"] if self.response["errorCode"] else []
        for data in partitions:
            parts += [ERRORS[data["errorCode"]]] if data["errorCode"] else []
            if data.get("acknowledgeErrorCode"):
                parts.append(f"acknowledgement {ERRORS[data['acknowledgeErrorCode']]}")
            parts += ["{}-{} #{}".format(*acquired.values()) for acquired in data.get("acquiredRecords", [])]
            if data.get("records"):
                parts.append("in batches {}-{}".format(*batch_span(data["records"])))
        result = ", ".join(parts) or ("ok" if partitions else "no partitions")
        self.queue.lines.append(f"{self.name} {request}: {result}")


def batch_span(records: bytes) -> tuple[int, int]:
    """Returns the first and the last offset of consecutive batches."""
    cursor, offsets = wire.Cursor(records), []
    while cursor.at < len(records):
        base, size = cursor.take("q"), cursor.take("i")
        offsets += [base, base + int.from_bytes(cursor.take(f"{size}s")[11:15], "big")]
    return offsets[0], offsets[-1]
