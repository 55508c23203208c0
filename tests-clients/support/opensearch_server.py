"""A real OpenSearch node, and a proxy that records its responses. `make soak` installs it."""

import http.client
import http.server
import json
import os
import pathlib
import pwd
import re
import shutil
import subprocess
import tempfile
import threading
from typing import Any

from martlet_server import ROOT, free_port, wait_for
from search_server import call

INSTALLATION = (ROOT / ".build/opensearch").resolve()
RECORDINGS = pathlib.Path(__file__).parents[1] / "golden/opensearch"


def summary(status: int, content: Any) -> Any:
    """Returns the parts of a response on which the sink acts."""
    if not isinstance(content, dict):
        return {"status": status}
    if "items" in content:
        items = [answer for item in content["items"] for answer in item.values()]
        return {"status": status, "items": [summary(item["status"], item) for item in items]}
    if "error" in content:
        return {"status": status, "error": content["error"]["type"]}
    mappings = [one["mappings"] for one in content.values() if "mappings" in str(one)[:20]]
    return {"status": status} | ({"mappings": mappings} if mappings else {})


def abbreviated(text: str) -> str:
    """Replaces each long run of one character, which `expanded` restores."""
    return re.sub(r"(\w)\1{99,}", lambda run: f"<{run[1]}*{len(run[0])}>", text)


def expanded(text: str) -> str:
    return re.sub(r"<(\w)\*(\d+)>", lambda run: run[1] * int(run[2]), text)


class OpenSearch:
    """One node on loopback, without the security plug-in. It does not run as root."""

    def __init__(self) -> None:
        # The node's user cannot reach the checkout, which may be under /root.
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="opensearch"))
        self.port = free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        home, java = self.folder / "home", self.folder / "java"
        shutil.copytree(INSTALLATION / "libexec/opensearch", home)
        shutil.copytree(INSTALLATION / "lib", java, ignore_dangling_symlinks=True, symlinks=True)
        (home / "plugins").mkdir(exist_ok=True)
        user = pwd.getpwnam("nobody") if os.getuid() == 0 else None
        if user:
            subprocess.run(["chown", "-hR", str(user.pw_uid), self.folder], check=True)
        settings = {
            "discovery.type": "single-node",
            "network.host": "127.0.0.1",
            "http.port": self.port,
            "transport.port": free_port(),
            "cluster.routing.allocation.disk.threshold_enabled": "false",
        }
        environment = {
            "PATH": os.environ["PATH"],
            "OPENSEARCH_JAVA_HOME": str(java / "jvm"),
            "OPENSEARCH_TMPDIR": str(self.folder),
            "OPENSEARCH_JAVA_OPTS": "-Xms384m -Xmx384m -XX:TieredStopAtLevel=1",
        }
        with open(self.folder / "out", "wb") as output:
            self.process = subprocess.Popen(
                [home / "bin/opensearch", *(f"-E{key}={value}" for key, value in settings.items())],
                cwd=home,
                env=environment,
                user=user and user.pw_uid,
                stdout=output,
                stderr=output,
            )

    def wait(self) -> None:
        wait_for(self.is_ready, "response of OpenSearch", 400, interval=0.5)

    def is_ready(self) -> bool:
        assert self.process.poll() is None, (self.folder / "out").read_text()[-3000:]
        try:
            return bool(call(self.url, "GET", "/_cluster/health")[0] == 200)
        except OSError:
            return False

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.folder)


class RecordingProxy:
    """Forwards requests to a node, and has the interface of `SearchServer`."""

    def __init__(self, node: OpenSearch) -> None:
        self.node = node
        self.exchanges: list[dict[str, Any]] = []
        self.indices: set[str] = set()
        self.sizes: list[int] = []
        self.lock = threading.Lock()
        outer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def forward(self) -> None:
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                with outer.lock:
                    status, content = outer.forward(self.command, self.path, body, self.headers)
                self.send_response(status)
                self.send_header("Content-Length", str(len(content)))
                self.end_headers()
                self.wfile.write(content)

            do_GET = do_HEAD = do_POST = do_PUT = forward

            def log_message(self, *_: object) -> None:
                """Tests print what they need."""

        self.http = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.http.server_port}"
        threading.Thread(target=self.http.serve_forever, daemon=True).start()

    def forward(self, method: str, path: str, body: bytes, headers: Any) -> tuple[int, bytes]:
        connection = http.client.HTTPConnection("127.0.0.1", self.node.port, timeout=120)
        connection.request(method, path, body, dict(headers))
        response = connection.getresponse()
        content = response.read()
        connection.close()
        found = summary(response.status, json.loads(content) if content else None)
        self.exchanges.append({"request": [method, path, body.decode()], "response": found})
        if "items" in found:
            self.sizes.append(len(found["items"]))
        return response.status, content

    def found(self, index: str) -> dict[str, Any]:
        self.indices.add(index)
        call(self.node.url, "POST", f"/{index}/_refresh")
        status, content = call(self.node.url, "GET", f"/{index}/_search?size=10000")
        hits = content["hits"]["hits"] if status == 200 else []
        return {hit["_id"]: hit["_source"] for hit in hits}

    def close(self) -> None:
        self.http.shutdown()
        self.http.server_close()

    def save(self, name: str) -> None:
        """Writes the exchanges, and the documents that they have left."""
        documents = {index: self.found(index) for index in sorted(self.indices)}
        lines = [json.dumps(line) + "\n" for line in [*self.exchanges, documents]]
        RECORDINGS.mkdir(exist_ok=True)
        (RECORDINGS / f"{name}.jsonl").write_text(abbreviated("".join(lines)))
