"""A mock of an Amazon MSK listener with IAM, in front of a plaintext node."""

import base64
import contextlib
import json
import socket
import socketserver
import ssl
import struct
import threading
import urllib.parse
from typing import NamedTuple

import botocore.auth
import botocore.awsrequest
import botocore.credentials

import wire

HANDSHAKE, API_VERSIONS, AUTHENTICATE = 17, 18, 36
REGION = "eu-north-1"
QUERY = ["Action", "X-Amz-Algorithm", "X-Amz-Credential", "X-Amz-Date", "X-Amz-Expires", "X-Amz-Security-Token",
         "X-Amz-SignedHeaders", "X-Amz-Signature"]


class Authentication(NamedTuple):
    """One attempt. `access_key` is None if its signature is wrong."""

    mechanism: str
    access_key: str | None
    client_id: str
    is_repeated: bool


class MSKBroker:
    """Forwards the requests of connections that have authenticated with one of `secrets`."""

    def __init__(self, port: int, backend: int, store: str, secrets: dict[str, tuple[str, str | None]]) -> None:
        self.backend, self.secrets = backend, secrets
        self.attempts: list[Authentication] = []
        self.session_ms = 0
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(store)
        outer = self

        class Handler(socketserver.BaseRequestHandler):
            def handle(self) -> None:
                # Clients close their connections at any time.
                with contextlib.suppress(OSError), context.wrap_socket(self.request, server_side=True) as client:
                    outer.serve(client)

        self.server = socketserver.ThreadingTCPServer(("127.0.0.1", port), Handler)
        self.server.daemon_threads = True
        self.server.socket.listen(128)
        threading.Thread(target=self.server.serve_forever, args=[0.05], daemon=True).start()

    def close(self) -> None:
        self.server.shutdown()
        self.server.server_close()

    def serve(self, client: socket.socket) -> None:
        mechanism, access_key = "", None
        with wire.connect(self.backend, 120) as node:
            while True:
                request = wire.read_frame(client)
                key, version, _, length = struct.unpack_from(">hhih", request)
                client_id, body = request[10:10 + length].decode(), request[10 + length:]
                if key == HANDSHAKE:
                    mechanism = body[2:].decode()
                    response = request[4:8] + struct.pack(">hi", 0, 1) + body
                elif key == AUTHENTICATE:
                    assert version == 2
                    signer = self.signer(mechanism, compact_bytes(body[1:]).decode())
                    self.attempts.append(Authentication(mechanism, signer, client_id, access_key is not None))
                    access_key = signer
                    response = request[4:8] + self.outcome(mechanism, signer)
                elif key == API_VERSIONS or access_key:
                    node.sendall(wire.frame(request))
                    response = wire.read_frame(node)
                else:
                    return
                client.sendall(wire.frame(response))

    def outcome(self, mechanism: str, signer: str | None) -> bytes:
        """Returns a SaslAuthenticate response after its correlation ID."""
        error = b"" if signer else b"Access denied"
        data = b'{"version":"2020_10_22","request-id":"1"}' if signer and mechanism == "AWS_MSK_IAM" else b""
        fields = b"".join(wire.varint(len(one) + 1) + one for one in (error, data))
        return b"\0" + struct.pack(">h", 0 if signer else 58) + fields + struct.pack(">q", self.session_ms) + b"\0"

    def signer(self, mechanism: str, message: str) -> str | None:
        """Returns the access key of a message if botocore computes the same signature."""
        if mechanism == "AWS_MSK_IAM":
            fields = json.loads(message)
            host, query = fields["host"], {name: fields[name.lower()] for name in QUERY if name.lower() in fields}
            is_valid = fields["version"] == "2020_10_22" and host == "127.0.0.1" and fields["user-agent"]
        else:
            token = message.split("\x01")[1].removeprefix("auth=Bearer ")
            url = urllib.parse.urlsplit(base64.urlsafe_b64decode(token + "==").decode())
            host, query = url.netloc, dict(urllib.parse.parse_qsl(url.query))
            is_valid = "=" not in token and host == f"kafka.{REGION}.amazonaws.com" and query.pop("User-Agent")
        key, signature = query["X-Amz-Credential"].split("/")[0], query.pop("X-Amz-Signature")
        if not is_valid or key not in self.secrets:
            return None
        # Only the time is taken from the message.
        request = botocore.awsrequest.AWSRequest("GET", f"https://{host}/", params={"Action": "kafka-cluster:Connect"})
        request.context["timestamp"] = query["X-Amz-Date"]
        credentials = botocore.credentials.Credentials(key, *self.secrets[key])
        auth = botocore.auth.SigV4QueryAuth(credentials, "kafka-cluster", REGION, expires=900)
        auth._modify_request_before_signing(request)
        expected = auth.signature(auth.string_to_sign(request, auth.canonical_request(request)), request)
        is_same_query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(request.url).query)) == query
        return key if is_same_query and signature == expected else None


def compact_bytes(data: bytes) -> bytes:
    length = position = 0
    while True:
        length |= (data[position] & 0x7F) << 7 * position
        position += 1
        if data[position - 1] < 0x80:
            return data[position:position + length - 1]
