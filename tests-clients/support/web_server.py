"""A server that takes requests, and answers as a test says."""

import base64
import http.server
import json
import threading
import urllib.parse
from typing import NamedTuple


class Taken(NamedTuple):
    method: str
    path: str
    headers: dict
    body: bytes


class WebServer:
    """`taken` has the requests that were answered with 200; `POST /token` gives tokens for OAuth 2."""

    def __init__(self):
        self.taken = []
        # Statuses of the next answers, or None to hang up without an answer.
        self.troubles = []
        # Bodies with this text are never taken.
        self.refused = None
        # A value of `Authorization` that all requests need.
        self.login = None
        self.tokens = []
        self.lock = threading.Lock()
        outer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def handle_any(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                with outer.lock:
                    answer = outer.answer(Taken(self.command, self.path, dict(self.headers), body))
                if answer is None:
                    self.close_connection = True
                    return
                status, text = answer
                self.send_response(status)
                self.send_header("Content-Length", str(len(text)))
                self.end_headers()
                self.wfile.write(text)

            do_POST = do_PUT = do_DELETE = do_PATCH = handle_any

            def log_message(self, *_):
                """Tests print what they need."""

        self.http = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.http.daemon_threads = True
        self.url = f"http://127.0.0.1:{self.http.server_port}"
        threading.Thread(target=self.http.serve_forever, daemon=True).start()

    def close(self):
        self.http.shutdown()
        self.http.server_close()

    def answer(self, request):
        if request.path == "/token":
            return self.token(request)
        if self.troubles:
            trouble = self.troubles.pop(0)
            return trouble and (trouble, b"trouble")
        if self.login and request.headers.get("Authorization") != self.login:
            return 401, b"who is it?"
        if self.refused and self.refused in request.body:
            return 422, b"not this one"
        self.taken.append(request)
        return 200, f"taken {len(self.taken)}".encode()

    def token(self, request):
        fields = dict(urllib.parse.parse_qsl(request.body.decode()))
        login = "Basic " + base64.b64encode(b"client:secret").decode()
        if fields.get("grant_type") != "client_credentials" or request.headers.get("Authorization") != login:
            return 401, b"{}"
        self.tokens.append(f"token-{len(self.tokens)}")
        self.login = f"Bearer {self.tokens[-1]}"
        return 200, json.dumps({"access_token": self.tokens[-1], "expires_in": 3600}).encode()

    def bodies(self):
        with self.lock:
            return [one.body for one in self.taken]
