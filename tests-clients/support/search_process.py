"""The search server as a process that can be killed: what it has answered for is in a journal.

search_process.py PORT JOURNAL
"""

import json
import pathlib
import subprocess
import sys
import threading
import urllib.request

from martlet_server import free_port, wait_for
from search_server import SearchServer


class SearchProcess:
    def __init__(self, journal):
        self.journal, self.port = journal, free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        self.start()

    def start(self):
        self.process = subprocess.Popen([sys.executable, __file__, str(self.port), self.journal])
        wait_for(self.answers, "answer of the search server", 120)

    def answers(self):
        assert self.process.poll() is None, "the search server has ended"
        try:
            return self.get("any/_count")
        except OSError:
            return False

    def get(self, path):
        with urllib.request.urlopen(f"{self.url}/{path}", timeout=120) as answer:
            return json.load(answer)

    def kill(self):
        self.process.kill()
        self.process.wait()


class JournaledServer(SearchServer):
    """Carries out the requests of its journal again before it answers new ones."""

    def __init__(self, port, journal):
        self.is_ready = threading.Event()
        super().__init__(port=port)
        # Whoever is killed hangs up.
        self.http.handle_error = lambda *_: None
        self.journal = journal.open("a+b")
        # A line without its end was not answered for.
        whole = journal.read_bytes().rfind(b"\n") + 1
        self.journal.truncate(whole)
        self.journal.seek(0)
        for method, path, body in map(json.loads, self.journal):
            super().answer(method, path, body.encode(), {})
        self.is_ready.set()

    def answer(self, method, path, body, headers):
        self.is_ready.wait()
        if path.endswith("/_count"):
            return 200, {"count": len(self.documents[path.split("/")[1]])}
        if path.endswith("/_search"):
            documents = self.documents[path.split("/")[1]].values()
            return 200, {"hits": {"hits": [{"_source": document} for _, document in documents]}}
        self.journal.write(json.dumps([method, path, body.decode()]).encode() + b"\n")
        self.journal.flush()
        return super().answer(method, path, body, headers)


if __name__ == "__main__":
    JournaledServer(int(sys.argv[1]), pathlib.Path(sys.argv[2]))
    threading.Event().wait()
