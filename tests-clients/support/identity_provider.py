"""An OAuth provider on loopback, which is also an HTTP proxy for itself."""

import base64
import http.server
import json
import pathlib
import select
import socket
import ssl
import subprocess
import threading
import time
import urllib.parse

ISSUER = "https://provider.example"


def encode(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def decode(text: str) -> bytes:
    return base64.urlsafe_b64decode(text + "==")


class Handler(http.server.BaseHTTPRequestHandler):
    """Serves /keys, /token, and /redirect/N, which reaches /keys after N redirects."""

    def do_GET(self) -> None:
        provider = self.server.provider
        provider.requests.append(f"GET {self.path}")
        path = urllib.parse.urlsplit(self.path).path
        if path.startswith("/redirect/"):
            left = int(path.removeprefix("/redirect/")) - 1
            self.respond(302, {}, Location=str(left) if left else "/keys")
        elif path == "/downgrade":
            self.respond(302, {}, Location=f"http://localhost:{self.server.server_port}/keys")
        else:
            self.respond(provider.status, provider.keys())

    def do_POST(self) -> None:
        provider = self.server.provider
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        form = dict(urllib.parse.parse_qsl(body))
        if basic := self.headers["Authorization"]:
            form["basic"] = base64.b64decode(basic.removeprefix("Basic ")).decode()
        provider.forms.append(form)
        if provider.failures:
            self.respond(provider.failures.pop(), {"error": "invalid_client"})
        else:
            user = form.get("basic", "asserted").partition(":")[0]
            self.respond(200, {"access_token": provider.token(user)})

    def do_CONNECT(self) -> None:
        self.server.provider.requests.append(f"CONNECT {self.path}")
        with socket.create_connection(("127.0.0.1", int(self.path.rpartition(":")[2]))) as server:
            self.wfile.write(b"HTTP/1.1 200 Connection established\r\n\r\n")
            peers = {server: self.connection, self.connection: server}
            while data := (source := select.select(peers, [], [])[0][0]).recv(65536):
                peers[source].sendall(data)

    def respond(self, status: int, value: dict, **headers: str) -> None:
        body = json.dumps(value).encode()
        self.send_response(status)
        for name, text in (headers | {"Content-Length": str(len(body))}).items():
            self.send_header(name, text)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


class Provider:
    """Signs tokens and records the requests that it receives."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.key = folder / "provider.key"
        self.openssl("genrsa", "-out", self.key, "2048")
        modulus = self.openssl("rsa", "-in", self.key, "-noout", "-modulus").decode()
        self.modulus = bytes.fromhex(modulus.removeprefix("Modulus="))
        self.requests: list[str] = []
        self.forms: list[dict[str, str]] = []
        self.status = 200
        # The statuses of the next token requests, from the end.
        self.failures: list[int] = []
        self.lifetime = 300
        self.servers: list[http.server.HTTPServer] = []
        self.address = f"http://127.0.0.1:{self.listen()}"

    def listen(self, store: str | None = None) -> int:
        """Opens another port, with TLS if a PEM key store is given."""
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.provider = self
        if store:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(store)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        self.servers.append(server)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        return server.server_port

    def close(self) -> None:
        for server in self.servers:
            server.shutdown()
            server.server_close()

    @staticmethod
    def openssl(*arguments: object, data: bytes = b"") -> bytes:
        command = ["openssl", *map(str, arguments)]
        return subprocess.run(command, input=data, check=True, capture_output=True).stdout

    def keys(self) -> dict:
        key = {"kty": "RSA", "use": "sig", "kid": "one", "e": "AQAB", "n": encode(self.modulus)}
        return {"keys": [key]}

    def token(self, user: str, **claims: object) -> str:
        now = int(time.time())
        usual = {"sub": user, "iss": ISSUER, "aud": "martlet", "iat": now, "exp": now + self.lifetime}
        parts = ({"alg": "RS256", "kid": "one", "typ": "JWT"}, usual | claims)
        text = ".".join(encode(json.dumps(part).encode()) for part in parts)
        signature = self.openssl("dgst", "-sha256", "-sign", self.key, data=text.encode())
        return f"{text}.{encode(signature)}"
