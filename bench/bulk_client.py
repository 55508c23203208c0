"""A client that produces and fetches large batches on bare sockets, with or without TLS, and checks every response."""

import collections
import dataclasses
import socket
import ssl
import struct

import wire

# The defaults of the Java clients: max.in.flight.requests.per.connection and max.partition.fetch.bytes.
MAX_IN_FLIGHT = 5
PARTITION_FETCH_BYTES = 1 << 20
# The size of the fields that least.c sends before the records of a Fetch response.
LEAST_HEADER_BYTES = 64
# A broker assigns the offset and the leader epoch, which precede this position in a batch.
UNCHANGED_FROM = 16


class Connection:
    """One connection to a server. It uses TLS if the port is in `wire.TLS_CONTEXTS`."""

    def __init__(self, port: int) -> None:
        self.socket: socket.socket = wire.connect(port, 120)
        self.buffer = bytearray()

    def close(self) -> None:
        self.socket.close()

    def negotiated(self) -> tuple[str, str]:
        """Returns the TLS version and the cipher suite."""
        assert isinstance(self.socket, ssl.SSLSocket)
        cipher = self.socket.cipher()
        assert cipher
        return cipher[1], cipher[0]

    def receive(self, count: int) -> None:
        """Reads exactly `count` bytes into the start of `buffer`."""
        if len(self.buffer) < count:
            self.buffer = bytearray(count)
        with memoryview(self.buffer) as view:
            position = 0
            while position < count:
                received = self.socket.recv_into(view[position:count])
                assert received, "the server closed the connection"
                position += received

    def receive_frame(self) -> None:
        self.receive(4)
        self.receive(int.from_bytes(self.buffer[:4]))


@dataclasses.dataclass
class Topic:
    """A topic in which all batches are equal, from `starts` to `ends` in each partition."""

    name: str
    batch: bytes
    records_per_batch: int
    starts: list[int]
    ends: list[int]

    @property
    def batches_per_fetch(self) -> int:
        """The number of batches that a broker returns for each partition."""
        return max(1, PARTITION_FETCH_BYTES // len(self.batch))

    def produce(self, leaders: list[Connection], volume: int) -> int:
        """Writes at least `volume` bytes with acks=all, to the partitions in turn. Returns the number of bytes."""
        frames = [wire.produce(self.name, partition, self.batch) for partition in range(len(leaders))]
        count = -(-volume // (len(self.batch) * len(leaders))) * len(leaders)
        pending: dict[Connection, collections.deque[int]] = {leader: collections.deque() for leader in leaders}
        for number in range(count):
            partition = number % len(leaders)
            leader = leaders[partition]
            if len(pending[leader]) == MAX_IN_FLIGHT:
                self.expect_appended(leader, pending[leader].popleft())
            leader.socket.sendall(frames[partition])
            pending[leader].append(partition)
        for leader, partitions in pending.items():
            for partition in partitions:
                self.expect_appended(leader, partition)
        return count * len(self.batch)

    def expect_appended(self, leader: Connection, partition: int) -> None:
        leader.receive_frame()
        result = wire.produce_result(leader.buffer)
        assert result == (0, self.ends[partition]), f"{self.name}-{partition}: (error, offset) is {result}"
        self.ends[partition] += self.records_per_batch

    def fetch(self, leader: Connection, volume: int, compares_records: bool) -> int:
        """Reads at least `volume` bytes, from all partitions in each request. Returns the number of bytes.

        The size and the offset of each partition's records are always checked, and their contents on request.
        """
        step = self.batches_per_fetch * self.records_per_batch
        positions = (self.ends[0] - self.starts[0]) // step
        assert positions, f"{self.name} is smaller than one Fetch response"
        size = self.batches_per_fetch * len(self.batch)
        count = -(-volume // (size * len(self.starts)))
        for number in range(count):
            offsets = [start + number % positions * step for start in self.starts]
            leader.socket.sendall(self.fetch_request(offsets))
            leader.receive_frame()
            self.expect_fetched(leader.buffer, offsets, size, compares_records)
        return count * size * len(self.starts)

    def fetch_request(self, offsets: list[int]) -> bytes:
        """Returns a request of version 4, with the default limits of the Java consumer."""
        name, size = self.name.encode(), max(PARTITION_FETCH_BYTES, len(self.batch))
        body = struct.pack(">iiiibih", -1, 500, 1, 50 << 20, 0, 1, len(name)) + name + struct.pack(">i", len(offsets))
        body += b"".join(struct.pack(">iqi", partition, offset, size) for partition, offset in enumerate(offsets))
        return bytes(wire.request(1, 4, 1, body))

    def expect_fetched(self, response: bytearray, offsets: list[int], size: int, compares_records: bool) -> None:
        position = 18 + len(self.name)
        for _ in offsets:
            partition, error, _, _, _, length = struct.unpack_from(">ihqqii", response, position)
            position += 30
            # Kafka fills the limit with a partial batch, which consumers discard.
            is_complete = size <= length < size + len(self.batch)
            assert error == 0 and is_complete, f"{self.name}-{partition}: error {error}, {length} of {size} bytes"
            offset = int.from_bytes(response[position:position + 8])
            assert offset == offsets[partition], f"{self.name}-{partition}: offset {offset}, not {offsets[partition]}"
            if compares_records:
                records = self.batch[UNCHANGED_FROM:]
                starts = range(position + UNCHANGED_FROM, position + size, len(self.batch))
                assert all(response.startswith(records, start) for start in starts), f"{self.name}: wrong records"
            position += length

    def fill_minimal(self, server: Connection) -> None:
        """Writes as many batches as the topic has to the minimal server, which needs one file for each partition."""
        frame = wire.produce(self.name, 0, self.batch)
        for _ in range((sum(self.ends) - sum(self.starts)) // self.records_per_batch):
            server.socket.sendall(frame)
            server.receive_frame()

    def fetch_minimal(self, server: Connection, volume: int) -> int:
        """Like `fetch`, for the minimal server. It takes one frame for each partition; they share a packet."""
        size = self.batches_per_fetch * len(self.batch)
        frames = wire.fetch(self.name, 0, 0, max_bytes=size) * len(self.starts)
        count = -(-volume // (size * len(self.starts)))
        for _ in range(count):
            server.socket.sendall(frames)
            server.receive(4)
            server.receive((LEAST_HEADER_BYTES + size) * len(self.starts) - 4)
        return count * size * len(self.starts)
