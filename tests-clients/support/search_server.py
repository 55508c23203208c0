"""Indices with the part of Elasticsearch's API that a sink uses. It keeps versions as the real one does, and fails
when a test says so. test_elasticsearch.py compares it with the recorded responses of OpenSearch."""

import collections
import gzip
import http.server
import json
import threading
import urllib.error
import urllib.parse
import urllib.request

# What OpenSearch 3.5 returns for every action on an index in these states.
INDEX_ERRORS = {
    "closed": (400, "index_closed_exception", "closed"),
    "write block": (403, "cluster_block_exception", "index [i] blocked by: [FORBIDDEN/8/index write (api)];"),
    "missing": (404, "index_not_found_exception", "no such index [i]"),
    "missing pipeline": (400, "illegal_argument_exception", "pipeline with id [p] does not exist"),
}

TEXT = {"type": "text", "fields": {"keyword": {"type": "keyword", "ignore_above": 256}}}
DYNAMIC_TYPES = {bool: {"type": "boolean"}, int: {"type": "long"}, float: {"type": "float"}, str: TEXT}
INTEGER_BITS = {"byte": 8, "short": 16, "integer": 32, "long": 64}


def call(url, method, path, body=None):
    """Returns the status and the JSON of a response."""
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(url + path, data, {"Content-Type": "application/json"}, method=method)
    try:
        with urllib.request.urlopen(request, timeout=120) as response:
            return response.status, json.load(response)
    except urllib.error.HTTPError as error:
        return error.code, json.load(error)


def failure(status, kind, reason=""):
    return {"status": status, "error": {"type": kind, "reason": reason}}


def fits(mapping, value):
    """Whether a value can be indexed. Adds the mappings of its new fields."""
    if isinstance(value, list):
        return all(fits(mapping, item) for item in value)
    if value is None:
        return True
    if not mapping:
        mapping |= DYNAMIC_TYPES.get(type(value), {})
    kind = mapping.get("type", "object")
    if isinstance(value, dict) or kind == "object":
        return isinstance(value, dict) and kind == "object" and all(
            name and fits(mapping.setdefault("properties", {}).setdefault(name, {}), item)
            for name, item in value.items() if item not in (None, []))
    if kind in INTEGER_BITS:
        limit = 2 ** (INTEGER_BITS[kind] - 1)
        return str(value).lstrip("-").replace(".", "", 1).isdigit() and -limit <= int(str(value).split(".")[0]) < limit
    return True


class SearchServer:
    """`documents[index][id]` is a pair of version and document."""

    def __init__(self, largest_body=None, login=None, port=0):
        self.documents = collections.defaultdict(dict)
        self.mappings = {}
        self.streams = set()
        self.version = {"distribution": "opensearch", "number": "3.5.0"}
        self.lock = threading.Lock()
        self.largest_body = largest_body
        self.login = login
        # Answers to the next `_bulk` requests: a status, or None to hang up without an answer.
        self.troubles = []
        # By id: errors of the next actions with the document.
        self.item_troubles = collections.defaultdict(list)
        # By index: status, type and reason of the error that all its actions get. See `INDEX_ERRORS`.
        self.index_errors = {}
        self.sizes = []
        outer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def handle_any(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                if self.headers.get("Content-Encoding") == "gzip":
                    body = gzip.decompress(body)
                with outer.lock:
                    answer = outer.answer(self.command, urllib.parse.urlparse(self.path).path, body, self.headers)
                if answer is None:
                    self.close_connection = True
                    return
                status, content = answer
                text = b"" if self.command == "HEAD" else json.dumps(content).encode()
                self.send_response(status)
                self.send_header("Content-Type", "application/json")
                self.send_header("Content-Length", str(len(text)))
                self.end_headers()
                self.wfile.write(text)

            do_GET = do_HEAD = do_POST = do_PUT = handle_any

            def log_message(self, *_):
                """Tests print what they need."""

        self.http = http.server.ThreadingHTTPServer(("127.0.0.1", port), Handler)
        self.http.daemon_threads = True
        self.url = f"http://127.0.0.1:{self.http.server_port}"
        threading.Thread(target=self.http.serve_forever, daemon=True).start()

    def close(self):
        self.http.shutdown()
        self.http.server_close()

    def found(self, index):
        """The documents of an index by their ids."""
        with self.lock:
            return {key: document for key, (_, document) in self.documents[index].items() if document is not None}

    def answer(self, method, path, body, headers):
        if self.login and headers.get("Authorization") != self.login:
            return 401, {"error": {"type": "security_exception"}}
        if path == "/":
            return 200, {"version": self.version}
        if path.startswith("/_index_template/"):
            return 200, {"acknowledged": True}
        if path == "/_bulk":
            return self.bulk(body)
        if path.startswith("/_data_stream/"):
            self.streams.add(path.split("/")[2])
            return 200, {"acknowledged": True}
        index = path.split("/")[1]
        exists = index in self.mappings or index in self.streams
        if method == "HEAD":
            return (200 if exists else 404), {}
        if path.endswith("/_close"):
            self.index_errors[index] = INDEX_ERRORS["closed"]
            return 200, {"acknowledged": True}
        if path.endswith("/_open"):
            del self.index_errors[index]
            return 200, {"acknowledged": True}
        if path.endswith("/_mapping"):
            if method == "PUT":
                self.mappings[index] = json.loads(body)
                return 200, {"acknowledged": True}
            return 200, {index: {"mappings": self.mappings[index]}}
        if exists:
            return 400, {"error": {"type": "resource_already_exists_exception"}}
        self.mappings[index] = {}
        return 200, {"acknowledged": True}

    def bulk(self, body):
        if self.troubles:
            status = self.troubles.pop(0)
            return status and (status, {"error": {"reason": "too much to do"}})
        if self.largest_body and len(body) > self.largest_body:
            return 413, {}
        assert body.endswith(b"\n")
        lines = iter(body.splitlines())
        actions = []
        for line in lines:
            (action, target), = json.loads(line).items()
            document = None if action == "delete" else json.loads(next(lines))
            actions.append((action, target, document))
        for action, target, _ in actions:
            size, invalid = len(target.get("_id", "").encode()), "action_request_validation_exception"
            if size > 512 and action != "delete":
                return 400, failure(400, invalid, f"id [{target['_id']}] is too long, must be no longer than 512 bytes")
            if target.get("version", 0) < 0:
                return 400, failure(400, invalid, f"illegal version value [{target['version']}]")
        items = [{action: self.act(action, target, document)} for action, target, document in actions]
        self.sizes.append(len(items))
        return 200, {"errors": any("error" in answer for item in items for answer in item.values()), "items": items}

    def act(self, action, target, document):
        if target["_index"] in self.index_errors:
            status, kind, reason = self.index_errors[target["_index"]]
            return {"status": status, "error": {"type": kind, "reason": reason}}
        index = self.documents[target["_index"]]
        key = target.get("_id") or f"made-{len(index)}"
        if self.item_troubles[key]:
            status, kind = self.item_troubles[key].pop(0)
            return {"status": status, "error": {"type": kind, "reason": f"{key} is in trouble"}}
        fields = document["doc"] if action == "update" else document or {}
        if "_id" in fields or not fits(self.mappings.setdefault(target["_index"], {}), fields):
            return failure(400, "mapper_parsing_exception", "failed to parse")
        version, old = index.get(key, (-1, None))
        if target.get("version_type") == "external":
            if target["version"] <= version:
                return {"status": 409, "error": {"type": "version_conflict_engine_exception"}}
            version = target["version"]
        elif action == "create" and old is not None:
            return {"status": 409, "error": {"type": "version_conflict_engine_exception"}}
        else:
            version += 1
        if action == "update":
            assert document["doc_as_upsert"]
            document = (old or {}) | document["doc"]
        index[key] = (version, document)
        if action == "delete" and old is None:
            return {"status": 404, "result": "not_found"}
        return {"status": 200 if old else 201}
