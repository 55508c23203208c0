"""Connections that send any request in its newest version, one at a time or pipelined, and check the error codes."""

import itertools
import re
import socket
import ssl
import struct
import time
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Any

import messages
import wire

# A request's fields by name, at any depth (see `messages.Message.encode`), or a decoded response.
Values = dict[str, Any]

APIS = messages.load_apis()
_ERRORS = re.findall(r"(?m)^error (-?\d+) (\w+)( retriable)?", (messages.SCHEMAS.parent / "errors.schema").read_text())
ERROR_NAMES = {int(code): name for code, name, _ in _ERRORS}
RETRIABLE = {name for _, name, retriable in _ERRORS if retriable} | {"CONCURRENT_TRANSACTIONS"}
TIMEOUT_SECONDS = 120
# The requests that `pipeline` has in flight on each connection.
WINDOW = 100


class Failure(Exception):
    """A request or a command did not do its work."""


def require(condition: object, problem: str) -> None:
    if not condition:
        raise Failure(problem)


def structs(response: Values) -> Iterator[Values]:
    """Returns a response and all structs in it."""
    pending = [response]
    while pending:
        yield (current := pending.pop())
        for value in current.values():
            if isinstance(value, dict):
                pending.append(value)
            elif isinstance(value, list) and value and isinstance(value[0], dict):
                pending += value


def find(response: Values, field: str) -> list[Any]:
    """Returns the values of a field, at any depth and in no particular order."""
    return [one[field] for one in structs(response) if field in one]


def errors(response: Values) -> dict[str, str]:
    """Returns the names of a response's errors, each with one of its messages."""
    return {ERROR_NAMES[code]: one.get("errorMessage") or "" for one in structs(response)
            for field in ("errorCode", "partitionErrorCode", "acknowledgeErrorCode") if (code := one.get(field))}


def check(api: str, response: Values, allowed: Collection[str] = ()) -> Values:
    """Returns the response, or raises `Failure` if it has an error that is not allowed."""
    found = [f"{name} {message}".strip() for name, message in errors(response).items() if name not in allowed]
    require(not found, f"{api} returned {'; '.join(found)}")
    return response


class Session:
    """One connection. With a user, it authenticates by SASL/PLAIN with the password `USER-secret`."""

    def __init__(self, port: int, user: str | None = None, tls: ssl.SSLContext | None = None) -> None:
        self.socket: socket.socket = wire.connect(port, TIMEOUT_SECONDS)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.input = self.socket.makefile("rb")
        ranges = struct.iter_unpack(">hhh", self.exchange(wire.request(18, 0, 1, b""))[10:])
        # The newest version of each advertised API, by key.
        self.versions: dict[int, int] = {key: newest for key, _, newest in ranges}
        if user:
            self.call("SaslHandshake", {"mechanism": "PLAIN"})
            self.call("SaslAuthenticate", {"authBytes": f"\0{user}\0{user}-secret"})

    def version(self, api: str) -> int:
        require(APIS[api].key in self.versions, f"{api} is not advertised")
        return self.versions[APIS[api].key]

    def encode(self, api: str, values: Values, client: str = "bench") -> bytes:
        """Returns a framed request. Its timeout, if it has one, defaults to a minute."""
        request, version = APIS[api].request, self.version(api)
        body = request.encode(version, {"timeoutMs": 60_000} | values)
        flexible = messages.contains(request.flexible, version)
        return bytes(wire.request(APIS[api].key, version, 1, body, client.encode(), flexible))

    def decode(self, api: str, frame: bytes) -> Values:
        response, version, cursor = APIS[api].response, self.version(api), wire.Cursor(frame)
        cursor.take("i")
        if api != "ApiVersions" and messages.contains(response.flexible, version):
            messages.skip_tags(cursor)
        return response.decode(version, cursor)

    def receive(self) -> bytes:
        size = int.from_bytes(self.input.read(4))
        frame = self.input.read(size)
        if not frame or len(frame) < size:
            raise ConnectionError("the node closed the connection")
        return frame

    def exchange(self, frame: bytes) -> bytes:
        self.socket.sendall(frame)
        return self.receive()

    def call(self, api: str, values: Values, allowed: Collection[str] = (), client: str = "bench") -> Values:
        """Returns the checked response. Repeats the request for up to a minute while its errors are retriable."""
        frame, deadline = self.encode(api, values, client), time.monotonic() + 60
        while True:
            response = self.decode(api, self.exchange(frame))
            found = errors(response).keys() - set(allowed)
            if not found or found - RETRIABLE or time.monotonic() > deadline:
                return check(api, response, allowed)
            time.sleep(0.02)

    def close(self) -> None:
        self.input.close()
        self.socket.close()


def pipeline(queues: Sequence[tuple[Session, Iterable[bytes]]]) -> Iterator[tuple[Session, bytes, bytes]]:
    """Sends the frames of all sessions concurrently. Returns each request with its session and its response."""
    remaining = [(session, iter(frames)) for session, frames in queues]
    while windows := [(session, window) for session, frames in remaining
                      if (window := list(itertools.islice(frames, WINDOW)))]:
        for session, window in windows:
            session.socket.sendall(b"".join(window))
        for session, window in windows:
            yield from [(session, frame, session.receive()) for frame in window]
