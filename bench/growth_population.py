"""Fills an installation with topics, groups, ACLs and ids, and measures the memory that each kind takes."""

import contextlib
import dataclasses
import functools
import pathlib
import struct
import sys
import time
from collections.abc import Callable, Iterable, Iterator, Sequence

import wire
from installation import (
    GROUP, GROUP_ACL, NODE, NODES, TOPIC_ACL, TRANSACTION, Installation, acl, chunks, new_topic)
from martlet_server import matching
from scale_cluster import cpu_seconds, metadata_matches, status
from sessions import ERROR_NAMES, RETRIABLE, Session, Values, check, errors, pipeline, require

OFFSETS_PER_GROUP = 10
# Enough, in a trial run, that each node coordinates some.
MIN_ITEMS = 20
# Both topics are led by node 1. The first has a few records, and the second the state of all producer ids.
PLAIN_TOPIC, CROWDED_TOPIC = "probe-plain", "probe-crowded"
SEGMENT_MS = 60_000
OWN_TOKEN: Values = {"ownerPrincipalType": None, "ownerPrincipalName": None, "renewers": [], "maxLifetimeMs": -1}
# Above all ids that the controller allocates during a run.
FIRST_PRODUCER_ID = 1 << 40
# A connection's requests to a coordinator complete in turn, so only several connections share a write.
CONNECTIONS_PER_NODE = 16
QUIET_SECONDS = 0.02
# The share of a core above the idle rate at which the nodes count as quiet, and the same before that rate is known.
QUIET_SHARE, FILLING_SHARE = 0.03, 0.15
MAX_SETTLE_SECONDS = 60


@dataclasses.dataclass(frozen=True)
class Size:
    """The number of items of each kind. The defaults are those of the large cluster."""

    topics: int = 20_000
    groups: int = 20_000
    acls: int = 50_000
    transactional_ids: int = 200_000
    producer_ids: int = 1_000_000
    # So many of each: groups of the consumer protocol, share groups and streams groups.
    other_groups: int = 1_000
    users: int = 5_000
    quotas: int = 5_000
    client_ids: int = 20_000
    tokens: int = 1_000

    def times(self, factor: float) -> "Size":
        return Size(*(max(MIN_ITEMS, round(count * factor)) for count in dataclasses.astuple(self)))


def numbered(prefix: str, count: int) -> list[str]:
    return [f"{prefix}-{index:06}" for index in range(count)]


def scram_user(name: str) -> Values:
    return {"name": name, "mechanism": 1, "iterations": 4096, "salt": b"salt" * 4, "saltedPassword": bytes(32)}


def quota(kind: str, name: str | None) -> Values:
    """Returns the fields of a quota that is too high to throttle a client."""
    return {"entityType": kind, "entityName": name, "key": "producer_byte_rate", "value": 1e12}


def streams_member(group: str) -> Values:
    """Returns the fields with which a member joins a streams group."""
    subtopology = {"subtopologyID": "0", "sourceTopics": [PLAIN_TOPIC], "stateChangelogTopics": [],
                   "repartitionSourceTopics": [], "copartitionGroups": []}
    return {"groupID": group, "memberID": "member", "rebalanceTimeoutMs": 60_000, "processID": "process",
            "topology": {"subtopologies": [subtopology]}, "activeTasks": [], "standbyTasks": [], "warmupTasks": []}


def consumer_member(group: str, topic: str = PLAIN_TOPIC) -> Values:
    """Returns the fields with which a member joins a group of the consumer protocol."""
    return {"groupID": group, "memberID": "member", "rebalanceTimeoutMs": 60_000, "subscribedTopicNames": [topic],
            "topicPartitions": []}


def first_batches(topic: str, producers: Iterable[int], timestamp: int) -> Iterator[bytes]:
    """Returns a Produce request with the first record of each producer, whose id is `FIRST_PRODUCER_ID` plus a number.

    A CRC is linear, so each request's is the template's combined with one table entry for each byte of the number.
    """
    def batch(number: int) -> bytes:
        return bytes(wire.record_batch([b"x"], timestamp, producer=FIRST_PRODUCER_ID + number, epoch=0, sequence=0))

    def crc(number: int) -> int:
        return int.from_bytes(batch(number)[17:21])

    base, template = crc(0), wire.produce(topic, 0, batch(0))
    low, middle, high = ([crc(byte << shift) ^ base for byte in range(256)] for shift in (0, 8, 16))
    start = len(template) - len(batch(0))
    head, between, tail = template[:start + 17], template[start + 21:start + 47], template[start + 51:]
    layout = struct.Struct(f">{len(head)}sI{len(between)}sI{len(tail)}s")
    for number in producers:
        checksum = base ^ low[number & 255] ^ middle[number >> 8 & 255] ^ high[number >> 16]
        yield layout.pack(head, checksum, between, number, tail)


class Population(Installation):
    """An installation of a given size."""

    def __init__(self, folder: pathlib.Path, size: Size) -> None:
        super().__init__(folder)
        self.size = size
        self.topics, self.groups = numbered("topic", size.topics), numbered("group", size.groups)
        self.transactional_ids = numbered("transaction", size.transactional_ids)
        self.consumer_groups, self.share_groups, self.streams_groups = (
            numbered(f"group-{kind}", size.other_groups) for kind in ("consumer", "share", "streams"))
        # The timestamp of the crowded topic's active segment. It starts in the past, so that it can advance.
        self.segment_timestamp = int(time.time() - 6 * 3600) * 1000
        self.next_producer = size.producer_ids
        self.broker_epochs: dict[int, int] = {}
        # The share of a core that the three nodes use without requests.
        self.idle_rate = 0.0
        # By kind: the number of items, and the growth of all nodes' private memory in bytes.
        self.memory: dict[str, tuple[int, int]] = {}

    def net_cpu(self) -> float:
        """Returns a clock of the nodes' CPU time that stands still while they are idle."""
        return cpu_seconds(self.nodes) - self.idle_rate * time.monotonic()

    def is_running(self) -> bool:
        """Returns whether a thread is runnable. On a busy machine, it may have work but get no CPU for a while."""
        for node in self.nodes:
            for path in matching(pathlib.Path(f"/proc/{node.process.pid}/task"), "*"):
                with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                    if (path / "stat").read_bytes().rpartition(b")")[2].startswith(b" R"):
                        return True
        return False

    def settle(self, seconds: float = QUIET_SECONDS, share: float = QUIET_SHARE) -> float:
        """Waits until the nodes have been about idle for so long, or for `MAX_SETTLE_SECONDS`.

        Returns `net_cpu` at the start of the idle period.
        """
        deadline = time.monotonic() + MAX_SETTLE_SECONDS
        while True:
            before = self.net_cpu()
            time.sleep(seconds)
            if self.net_cpu() - before < share * seconds and not self.is_running() or time.monotonic() > deadline:
                return before

    def measure_idle_rate(self) -> None:
        """Takes the lowest of several rates, because one that is too high would hide the cost of cheap requests."""
        def rate() -> float:
            before, begun = cpu_seconds(self.nodes), time.monotonic()
            time.sleep(0.5)
            return (cpu_seconds(self.nodes) - before) / (time.monotonic() - begun)

        self.settle(0.5, FILLING_SHARE)
        self.idle_rate = min(rate() for _ in range(6))

    def private_bytes(self) -> int:
        self.settle(0.2, FILLING_SHARE)
        return sum(status(node, "RssAnon") for node in self.nodes) * 1024

    @functools.cached_property
    def led_topics(self) -> list[str]:
        """The topics that node 1 leads: a third of all."""
        return self.topics[::len(NODES)]

    def coordinated(self, keys: Sequence[str], kind: int = GROUP) -> list[str]:
        """Returns the keys whose coordinator is node 1: about a third of all."""
        return [key for key, number in zip(keys, self.coordinators(keys, kind), strict=True) if number == 1]

    def fill(self, after_each: Callable[[str], None]) -> None:
        self.prepare()
        size = self.size
        for kind, count, add in [
                ("topic with one partition", size.topics, self.add_topics),
                (f"group with {OFFSETS_PER_GROUP} offsets", size.groups, self.add_groups),
                ("empty consumer group", size.other_groups, self.add_consumer_groups),
                ("empty share group", size.other_groups, self.add_share_groups),
                ("empty streams group", size.other_groups, self.add_streams_groups),
                ("transactional id", size.transactional_ids, self.add_transactional_ids),
                ("producer id in one partition", size.producer_ids, self.add_producer_ids),
                ("SCRAM user", size.users, self.add_users), ("quota", size.quotas, self.add_quotas),
                ("delegation token", size.tokens, self.add_tokens),
                ("client id on one node", size.client_ids, self.add_client_ids), ("ACL", size.acls, self.add_acls)]:
            before, begun = self.private_bytes(), time.monotonic()
            add()
            self.memory[kind] = count, self.private_bytes() - before
            print(f"  {count:,} × {kind}: {time.monotonic() - begun:.1f} s", file=sys.stderr, flush=True)
            after_each(kind)

    def prepare(self) -> None:
        """Creates the internal topics and the probed ones, so that their memory does not count for the items."""
        pattern = r'REGISTER_BROKER_RECORD.*"brokerId":(\d+).*"brokerEpoch":(\d+)'
        self.broker_epochs = {int(match[1]): int(match[2]) for match in metadata_matches(self.nodes[0], pattern)}
        self.create_topics([
            new_topic(PLAIN_TOPIC, replicas=NODES), new_topic(CROWDED_TOPIC, {"segment.ms": SEGMENT_MS}, NODES)])
        self.session(1).call(
            "Produce", {"acks": -1, "topicID": self.topic_ids[PLAIN_TOPIC], "records": wire.record_batch([b"x"])})
        self.send_to_coordinators("InitProducerID", ["probe-first"], self.new_transactional_id, TRANSACTION)
        self.send_to_coordinators("AlterShareGroupOffsets", ["probe-first"], self.new_share_group)

    def send_to_coordinators(
            self, api: str, keys: Sequence[str], values: Callable[[str], Values], kind: int = GROUP) -> None:
        """Sends one request for each key, pipelined, and checks the responses."""
        coordinators = self.coordinators(keys, kind)
        with contextlib.ExitStack() as stack:
            queues = []
            for number in NODES:
                own = [key for key, coordinator in zip(keys, coordinators, strict=True) if coordinator == number]
                for index in range(min(CONNECTIONS_PER_NODE, len(own))):
                    session = stack.enter_context(contextlib.closing(Session(self.port(number), NODE)))
                    requests = map(values, own[index::CONNECTIONS_PER_NODE])
                    queues.append((session, map(functools.partial(session.encode, api), requests)))
            deadline = None
            while queues:
                retries: dict[Session, list[bytes]] = {}
                for session, request, frame in pipeline(queues):
                    # A coordinator may still be loading.
                    if errors(check(api, session.decode(api, frame), RETRIABLE)):
                        retries.setdefault(session, []).append(request)
                queues = [(session, map(bytes, requests)) for session, requests in retries.items()]
                deadline = deadline or time.monotonic() + 60
                require(not retries or time.monotonic() < deadline, f"{api} still fails after a minute of retries")

    def add_topics(self) -> None:
        replicas = [NODES[first:] + NODES[:first] for first in range(len(NODES))]
        self.create_topics([
            new_topic(name, replicas=replicas[index % len(NODES)]) for index, name in enumerate(self.topics)])
        for number, name in zip(NODES, self.topics, strict=False):
            self.session(number).call("ListOffsets", {"replicaID": -1, "name": name, "timestamp": -1})

    def offsets(self, group: str) -> Values:
        first = int(group.rpartition("-")[2])
        topics = {self.topics[(first + index) % len(self.topics)] for index in range(OFFSETS_PER_GROUP)}
        return {"groupID": group, "topics": [{"topicID": self.topic_ids[topic]} for topic in topics]}

    def add_groups(self) -> None:
        self.send_to_coordinators("OffsetCommit", self.groups, self.offsets)

    def add_empty_groups(self, api: str, groups: list[str], member: Callable[[str], Values]) -> None:
        """A member joins each group and leaves. A committed offset keeps the group from expiring."""
        self.send_to_coordinators(api, groups, member)
        self.send_to_coordinators(api, groups, lambda name: {"groupID": name, "memberID": "member", "memberEpoch": -1})
        self.send_to_coordinators(
            "OffsetCommit", groups, lambda name: {"groupID": name, "topicID": self.topic_ids[PLAIN_TOPIC]})

    def add_consumer_groups(self) -> None:
        self.add_empty_groups("ConsumerGroupHeartbeat", self.consumer_groups, consumer_member)

    def add_streams_groups(self) -> None:
        self.add_empty_groups("StreamsGroupHeartbeat", self.streams_groups, streams_member)

    def new_share_group(self, group: str) -> Values:
        return {"groupID": group, "topicName": PLAIN_TOPIC}

    def add_share_groups(self) -> None:
        self.send_to_coordinators("AlterShareGroupOffsets", self.share_groups, self.new_share_group)

    def new_transactional_id(self, name: str) -> Values:
        return {"transactionalID": name, "transactionTimeoutMs": 60_000}

    def add_transactional_ids(self) -> None:
        self.send_to_coordinators("InitProducerID", self.transactional_ids, self.new_transactional_id, TRANSACTION)

    def add_producer_ids(self) -> None:
        session = self.session(1, NODE)
        requests = first_batches(CROWDED_TOPIC, range(self.size.producer_ids), self.segment_timestamp)
        for _, _, frame in pipeline([(session, requests)]):
            code = wire.produce_result(frame)[0]
            require(code == 0, f"a new producer's record was rejected with {ERROR_NAMES[code]}")

    def add_users(self) -> None:
        for chunk in chunks(numbered("user", self.size.users), 100):
            self.session(1).call(
                "AlterUserScramCredentials", {"deletions": [], "upsertions": [scram_user(name) for name in chunk]})

    def add_quotas(self) -> None:
        quotas = [quota("user", name) for name in numbered("user", self.size.quotas)] + [quota("client-id", None)]
        for chunk in chunks(quotas, 100):
            self.session(1).call("AlterClientQuotas", {"entries": chunk})

    def add_tokens(self) -> None:
        for _ in range(self.size.tokens):
            self.session(1).call("CreateDelegationToken", OWN_TOKEN)

    def add_client_ids(self) -> None:
        """Each client id produces once, and so gets its own bucket of the default quota."""
        session = self.session(1, NODE)
        values = {"acks": 1, "topicID": self.topic_ids[self.topics[0]], "records": wire.record_batch([b"x"])}
        requests = (session.encode("Produce", values, name) for name in numbered("client", self.size.client_ids))
        for _, _, frame in pipeline([(session, requests)]):
            check("Produce", session.decode("Produce", frame))

    def add_acls(self) -> None:
        """Each user may read five topics and five groups, and each of these has one or two ACLs."""
        resources = [(TOPIC_ACL, self.topics), (GROUP_ACL, self.groups)]
        acls = []
        for index in range(self.size.acls):
            kind, names = resources[index % 2]
            acls.append(acl(kind, names[index // 2 % len(names)], f"user-{index // 10:06}"))
        for chunk in chunks(acls, 500):
            self.session(1).call("CreateAcls", {"creations": chunk})
