"""Reads and damages a node's log files without the code under test."""

import collections
import struct

from martlet_server import wait_for

HEADER_BYTES = 61
Batch = collections.namedtuple("Batch", "position size offset count")


def segments(node, topic, partition=0, pattern="*.log"):
    """Returns the matching files of a replica, oldest first."""
    return sorted((node.folder / "data" / f"{topic}-{partition}").glob(pattern))


def log_bytes(node, topic, partition=0):
    """Returns a replica's batches. Equal replicas may divide them into different segments."""
    while True:
        try:
            return b"".join(path.read_bytes() for path in segments(node, topic, partition))
        except FileNotFoundError:
            continue  # A repair has removed a segment since the listing.


def await_batches(nodes, topic, count):
    """Waits until these replicas have so many batches in their files, which a node writes after it acknowledges."""
    for node in nodes:
        wait_for(lambda node=node: sum(len(batches(path)) for path in segments(node, topic)) >= count,
                 f"{count} batches of {topic} in the segments", 120)


def batches(path):
    """Returns the batches of a segment or metadata snapshot, up to the first invalid length."""
    data, position, found = path.read_bytes(), 0, []
    while position + HEADER_BYTES <= len(data):
        offset, length = struct.unpack_from(">qi", data, position)
        size = length + 12
        if not HEADER_BYTES <= size <= len(data) - position:
            break
        found.append(Batch(position, size, offset, *struct.unpack_from(">i", data, position + 57)))
        position += size
    return found


def overwrite(path, position, data):
    with path.open("r+b") as file:
        file.seek(position)
        file.write(data)


def flip(path, position, mask=1):
    with path.open("rb") as file:
        file.seek(position)
        overwrite(path, position, bytes([file.read(1)[0] ^ mask]))


def flip_record(path, index=0):
    """Flips a bit that only the CRC of the batch at this index reveals. Returns the batch."""
    batch = batches(path)[index]
    flip(path, batch.position + batch.size - 2)
    return batch
