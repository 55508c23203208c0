"""The built-in table catalog: its REST API, racing and failing writers, and its security; and an external catalog."""

import base64
import concurrent.futures
import contextlib
import http.client
import http.server
import json
import os
import re
import signal
import subprocess
import threading
import time
import urllib.error
import urllib.request

import pytest

from accidents import numbers
from iceberg_readers import DuckDB, Spark, rest_catalog
from lake import TIMEOUT
from martlet_server import BINARY, free_port, wait_for

SCHEMA = {"type": "struct", "fields": [{"id": 1, "name": "n", "type": "long", "required": False}]}
TABLES = "namespaces/shop/tables"


def call(uri, line, body=None, **headers):
    """Returns the status and the JSON body. A string is sent as it is."""
    method, path = line.split()
    data = body if body is None else (body if isinstance(body, str) else json.dumps(body)).encode()
    headers = {"Content-Type": "application/json"} | {name.replace("_", "-"): value for name, value in headers.items()}
    request = urllib.request.Request(f"{uri}/v1/{path}", data, headers, method=method)
    try:
        response = urllib.request.urlopen(request, timeout=TIMEOUT)
    except urllib.error.HTTPError as error:
        response = error
    with response:
        return response.status, json.loads(response.read() or "null")


def create(uri, name, properties=None, **headers):
    assert call(uri, "POST namespaces", {"namespace": ["shop"]}, **headers)[0] in (200, 409)
    request = {"name": name, "schema": SCHEMA, "properties": properties or {}}
    status, body = call(uri, f"POST {TABLES}", request, **headers)
    assert status == 200, body
    return body


def set_properties(properties):
    return {"requirements": [], "updates": [{"action": "set-properties", "updates": properties}]}


def append(uri, table, snapshot):
    """Adds a snapshot to the current one. Returns the status."""
    status, body = call(uri, f"GET {TABLES}/{table}")
    if status != 200:
        return status
    metadata = body["metadata"]
    parent = metadata.get("refs", {}).get("main", {}).get("snapshot-id")
    added = {"snapshot-id": snapshot, "sequence-number": metadata["last-sequence-number"] + 1, "manifest-list": "none",
             "timestamp-ms": int(time.time() * 1000), "summary": {"operation": "append"}}
    return call(uri, f"POST {TABLES}/{table}", {
        "requirements": [{"type": "assert-ref-snapshot-id", "ref": "main", "snapshot-id": parent}],
        "updates": [{"action": "add-snapshot", "snapshot": added | ({"parent-snapshot-id": parent} if parent else {})},
                    {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": snapshot}]})[0]


def snapshots(uri, table):
    return [one["snapshot-id"] for one in call(uri, f"GET {TABLES}/{table}")[1]["metadata"]["snapshots"]]


def gateway(lake, *options, warehouse=None, prefix=""):
    """Starts `martlet gateway`. Returns the catalog's URI and the process."""
    port = free_port()
    config = lake.folder / f"tables-{port}.properties"
    config.write_text(f"martlet.table.warehouse={warehouse or lake.warehouse}\n")
    process = lake.enter_context(subprocess.Popen(
        [BINARY, "gateway", "--bootstrap-server", lake.cluster.bootstrap, "--listener", f"http://127.0.0.1:{port}",
         "--table-config", config, "--path-prefix", prefix, *options], stdout=subprocess.PIPE, text=True))
    lake.callback(process.kill)
    assert "is ready" in process.stdout.readline()
    return f"http://127.0.0.1:{port}{prefix}/iceberg", process


def test_the_rest_api(new_lake):
    lake = new_lake().start()
    uri, table = lake.uri, f"{TABLES}/a+b%2Fc"
    assert call(uri, "GET namespaces") == (200, {"namespaces": []}) and call(uri, f"GET {table}")[0] == 404
    assert "_martlet_tables" not in lake.admin.list_topics(timeout=TIMEOUT).topics and not any(lake.warehouse.iterdir())
    first = create(uri, "a b/c")
    assert first["metadata-location"].startswith(f"file://{lake.warehouse}/shop/a_b_c-{first['metadata']['table-uuid']}/")
    rename = {"source": {"namespace": ["shop"], "name": "a b/c"}, "destination": {"namespace": ["shop"], "name": "t"}}
    stale = {"requirements": [{"type": "assert-current-schema-id", "current-schema-id": 7}], "updates": []}
    for line, body, status, expected in [
        ("GET config", None, 200, "POST /v1/{prefix}/tables/rename"),
        ("POST namespaces", {"namespace": ["shop"]}, 409, "AlreadyExistsException"),
        ("POST namespaces", {"namespace": ["shop", "eu"], "properties": {"a": "1"}}, 200, "eu"),
        ("GET namespaces?parent=shop", None, 200, '[["shop", "eu"]]'),
        ("POST namespaces/shop%1Feu/properties", {"removals": ["a", "x"], "updates": {"b": "2"}}, 200,
         '"missing": ["x"]'),
        ("GET namespaces/shop%1Feu", None, 200, '"properties": {"b": "2"}'),
        ("DELETE namespaces/shop%1Feu", None, 204, ""),
        ("HEAD namespaces/shop%1Feu", None, 404, ""),
        ("DELETE namespaces/shop", None, 409, "NamespaceNotEmptyException"),
        ("POST namespaces/other/tables", {"name": "t", "schema": SCHEMA}, 404, "NoSuchNamespaceException"),
        (f"POST {TABLES}", {"name": "a b/c", "schema": SCHEMA}, 409, "AlreadyExistsException"),
        (f"POST {TABLES}", {"name": "t", "schema": SCHEMA, "location": str(lake.folder)}, 400, "inside the warehouse"),
        (f"POST {TABLES}", {"name": "t", "schema": SCHEMA, "stage-create": True}, 200, "table-uuid"),
        (f"POST {TABLES}", "{", 400, "BadRequestException"),
        (f"GET {TABLES}", None, 200, '[{"namespace": ["shop"], "name": "a b/c"}]'),
        (f"HEAD {table}", None, 204, ""),
        (f"POST {table}", set_properties({"k": "v"}), 200, "/metadata/00001-"),
        (f"POST {table}", stale, 409, "CommitFailedException"),
        (f"POST {table}/metrics", {}, 204, ""),
        ("POST tables/rename", rename, 204, ""),
        (f"GET {table}", None, 404, "NoSuchTableException"),
        (f"DELETE {TABLES}/t?purgeRequested=maybe", None, 400, "true or false"),
        (f"DELETE {TABLES}/t", None, 204, ""),
        ("POST namespaces/shop/register", {"name": "t", "metadata-location": first["metadata-location"]}, 200,
         "00000-"),
        ("GET namespaces/shop/views", None, 404, "lists its endpoints"),
    ]:
        found = call(uri, line, body)
        assert found[0] == status and expected in json.dumps(found[1]), (line, found)
    assert call(uri, f"DELETE {TABLES}/t", Origin="http://example.com")[0] == 403
    assert call(uri, f"GET {TABLES}/t", Host="example.com")[0] == 403
    assert call(uri, f"POST {TABLES}/t", "{}", Content_Type="text/plain")[0] == 415
    assert call(uri, f"POST {TABLES}/t", "{}", Content_Length=str(17 << 20))[0] == 413

    reader, _ = gateway(lake, "--read-only", prefix="/kafka")
    assert call(reader, f"GET {TABLES}/t")[1]["metadata"] == first["metadata"]
    assert [call(reader, f"POST {TABLES}/t{path}", set_properties({}))[0] for path in ("", "/metrics")] == [403, 204]


@pytest.mark.slow
def test_other_engines_create_and_change_tables(new_lake, tmp_path):
    import pyarrow

    lake = new_lake({"martlet.table.warehouse": tmp_path / "my tables"}).start()
    rows = pyarrow.table({"n": [1, 2]})
    lake.catalog.create_namespace("shop")
    lake.catalog.create_table("shop.plain", rows.schema).append(rows)
    with lake.catalog.create_table_transaction("shop.staged", rows.schema) as staged:
        staged.append(rows)
    lake.duckdb.run("INSERT INTO m.shop.plain SELECT n + 2 FROM m.shop.staged")
    lake.duckdb.run("CREATE TABLE m.shop.total AS SELECT sum(n)::BIGINT AS n FROM m.shop.plain")
    lake.duckdb.run("DROP TABLE m.shop.staged")
    assert lake.catalog.list_tables("shop") == [("shop", "plain"), ("shop", "total")]
    assert lake.table("shop.total").scan().to_arrow()["n"].to_pylist() == [10]


@pytest.mark.slow
def test_racing_frozen_and_killed_processes(new_lake):
    lake = new_lake().start()
    gateways = [gateway(lake) for _ in range(3)]
    uris = [uri for uri, _ in gateways]
    for table in ("shared", "0", "1", "2"):
        create(lake.uri, table)

    def commit_in_turn(number):
        for snapshot in range(1, 21):
            assert append(uris[number], number, snapshot) == 200
            assert snapshots(uris[number - 1], number)[-1] == snapshot

    statuses, is_done = {}, threading.Event()

    def race(number):
        for snapshot in range(number + 1, 10**6, 3):
            if is_done.is_set():
                return
            statuses[snapshot] = None
            try:
                statuses[snapshot] = append(uris[number], "shared", snapshot)
            except (OSError, http.client.HTTPException):
                return

    def await_progress():
        before = [*statuses.values()].count(200)
        wait_for(lambda: [*statuses.values()].count(200) > before + 1, "commits", TIMEOUT)

    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        list(pool.map(commit_in_turn, range(3)))
        racers = [pool.submit(race, number) for number in range(3)]
        try:
            for _, process in gateways * 4:
                process.send_signal(signal.SIGSTOP)
                try:
                    await_progress()
                finally:
                    process.send_signal(signal.SIGCONT)
                await_progress()
            gateways[0][1].kill()
            await_progress()
            lake.node.kill()
            lake.start()
            await_progress()
        finally:
            is_done.set()
        for racer in racers:
            racer.result()
    stored = snapshots(lake.uri, "shared")
    assert stored == snapshots(uris[1], "shared") and 409 in statuses.values()
    assert {one for one, status in statuses.items() if status == 200} <= set(stored)
    assert {statuses[one] for one in stored} <= {200, 500, None}


@pytest.mark.slow
def test_the_wrong_warehouse_or_record_is_an_error(new_lake):
    lake = new_lake().start()
    create(lake.uri, "t")
    other = new_lake({"martlet.table.warehouse": lake.warehouse}, "other").start()
    assert call(other.uri, "POST namespaces", {"namespace": ["shop"]})[0] == 200
    elsewhere, _ = gateway(lake, warehouse=lake.folder / "x")
    for uri, expected in [(other.uri, "belongs to cluster"), (elsewhere, "same location")]:
        status, body = call(uri, f"POST {TABLES}", {"name": "u", "schema": SCHEMA})
        assert status == 503 and expected in body["error"]["message"]
    assert not (lake.folder / "x").exists()
    for value, status in [('{"version":2}', 503), (None, 200)]:
        lake.produce([{"topic": "_martlet_tables", "key": '{"type":"view"}', "value": value}])
        assert call(lake.uri, f"GET {TABLES}/t")[0] == append(lake.uri, "t", 1) == status
    lake.admin.delete_topics(["_martlet_tables"])["_martlet_tables"].result(TIMEOUT)
    wait_for(lambda: call(lake.uri, f"GET {TABLES}/t")[0] == 404, "an empty catalog")
    next(lake.warehouse.glob(".martlet/catalog/*")).unlink()
    create(lake.uri, "t")


@pytest.mark.slow
@pytest.mark.soak_only
def test_users_tokens_and_acls(new_lake):
    lake, users = new_lake(), f"127.0.0.1:{free_port()}"
    passwords = " ".join(f'user_{name}="{name}-secret"' for name in ("admin", "reader", "viewer"))
    lake.node.overrides |= {
        "listeners": f"PLAINTEXT://{lake.node.bootstrap},USERS://{users}", "sasl.enabled.mechanisms": "PLAIN",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "listener.name.users.plain.sasl.jaas.config":
            f"org.apache.kafka.common.security.plain.PlainLoginModule required {passwords};",
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS"}
    uri = lake.start().uri
    lake.create("orders", mode=None)
    for user, *rest in map(str.split, [
            "admin Alter --cluster", "reader Read --topic=orders --topic=deleted",
            "viewer Describe --topic=orders --topic=deleted"]):
        lake.tool("acls", "--add", f"--allow-principal=User:{user}", "--operation", *rest)
    basic = {name: {"Authorization": "Basic " + base64.b64encode(f"{name}:{name}-secret".encode()).decode()}
             for name in ("admin", "reader", "viewer", "unknown")}
    for topic in ("orders", "deleted", "salaries"):
        create(uri, topic, {f"martlet.offsets.{topic}": "{}"}, **basic["admin"])
    create(uri, "plain", **basic["admin"])

    for user, allowed in {"admin": ["plain"], "reader": ["deleted", "orders"], "viewer": []}.items():
        for table in ("orders", "deleted", "salaries", "plain"):
            status, _ = call(uri, f"GET {TABLES}/{table}", **basic[user])
            assert status == (200 if table in allowed else 403), (user, table)
        assert [one["name"] for one in call(uri, f"GET {TABLES}", **basic[user])[1].get("identifiers", [])] == allowed
        assert call(uri, "GET namespaces", **basic[user])[1] == {"namespaces": [["shop"]] if allowed else []}
    for line in (f"POST {TABLES}/orders", f"POST {TABLES}/plain", f"DELETE {TABLES}/orders", "POST tables/rename"):
        assert call(uri, line, set_properties({"martlet.offsets.orders": "{}"}), **basic["reader"])[0] == 403
    for headers in ({}, basic["unknown"], {"Authorization": "Bearer 00"}):
        assert call(uri, "GET config", **headers)[0] == 401

    def token(form, **headers):
        return call(uri, "POST oauth/tokens", form, Content_Type="application/x-www-form-urlencoded", **headers)

    grant = "grant_type=client_credentials"
    assert token(f"{grant}&client_id=reader&client_secret=wrong")[1]["error"] == "invalid_client"
    assert token("grant_type=password", **basic["reader"])[1]["error"] == "unsupported_grant_type"
    first = token(grant, **basic["reader"])[1]["access_token"]
    exchange = "grant_type=urn:ietf:params:oauth:grant-type:token-exchange"
    renewed = token(f"{exchange}&subject_token={first}")[1]["access_token"]
    bearer = {"Authorization": f"Bearer {renewed}"}
    assert [call(uri, f"GET {TABLES}/{table}", **bearer)[0] for table in ("orders", "plain")] == [200, 403]
    client = rest_catalog(uri, credential="reader:reader-secret", **{"oauth2-server-uri": f"{uri}/v1/oauth/tokens"})
    duckdb = lake.enter_context(contextlib.closing(DuckDB(lake.folder)))
    duckdb.attach(uri, f"CLIENT_ID 'reader', CLIENT_SECRET 'reader-secret', OAUTH2_SERVER_URI '{uri}/v1/oauth/tokens'")
    spark = lake.enter_context(contextlib.closing(Spark(lake.folder, uri, **{
        "rest.auth.type": "basic", "rest.auth.basic.username": "reader", "rest.auth.basic.password": "reader-secret"})))
    assert spark.session.sql("SHOW TABLES IN m.shop").count() == 2
    lake.node.stop()
    lake.start()
    assert call(uri, "GET config", **bearer)[0] == 401
    assert spark.session.table("m.shop.orders").columns == ["n"]
    assert duckdb.run("SELECT count(*) FROM m.shop.orders") == "0\n"
    assert client.load_table("shop.orders").name() == ("shop", "orders")


@pytest.mark.slow
def test_an_external_catalog_with_sigv4_and_vended_credentials(new_lake, monkeypatch):
    """The catalog is another cluster's, behind a proxy. The writer has no valid key of its own for the bucket."""
    import botocore.auth
    import botocore.awsrequest
    import botocore.credentials
    from object_store import ObjectStore

    for name, value in {"ACCESS_KEY_ID": "none", "SECRET_ACCESS_KEY": "none", "EC2_METADATA_DISABLED": "true"}.items():
        monkeypatch.setenv(f"AWS_{name}", value)
    expiries = {"a": float("inf")}

    def signer(method, path, headers, body):
        key = re.search("Credential=(.+?)/", headers["Authorization"])[1]
        has_token = key == "a" or headers["x-amz-security-token"] == key
        return key if has_token and time.time() < expiries.get(key, 0) else None

    class Proxy(http.server.BaseHTTPRequestHandler):
        def respond(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            names, signature = re.search("SignedHeaders=(.+), Signature=(.+)", self.headers["Authorization"]).groups()
            request = botocore.awsrequest.AWSRequest(
                self.command, f"http://host{self.path}", {name: self.headers[name] for name in names.split(";")}, body)
            request.context["timestamp"] = self.headers["x-amz-date"]
            auth = botocore.auth.SigV4Auth(botocore.credentials.Credentials("id", "secret"), "glue", "eu-west-1")
            if signature != auth.signature(auth.string_to_sign(request, auth.canonical_request(request)), request):
                status, found = 403, {}
            elif self.path == "/v1/config?warehouse=a%3Ab":
                status, found = 200, {"overrides": {"prefix": "catalogs/a%3Ab"}}
            else:
                path = self.path.partition("/v1/catalogs/a%3Ab/")[2]
                status, found = call(owner.uri, f"{self.command} {path}", body.decode() or None)
            if "metadata" in found and self.headers["X-Iceberg-Access-Delegation"] == "vended-credentials":
                key = os.urandom(8).hex()
                expiries[key] = time.time() + 10
                found["storage-credentials"] = [{"prefix": "s3://lake", "config": {
                    "s3.access-key-id": key, "s3.secret-access-key": "b", "s3.session-token": key,
                    "s3.session-token-expires-at-ms": str(int(expiries[key] * 1000))}}]
            self.send_response(status)
            self.end_headers()
            self.wfile.write(json.dumps(found).encode())

        do_GET = do_POST = respond

        def log_message(self, *_):
            """Tests print what they need."""

    def settings(catalog):
        own = {f"martlet.table.catalog.{key}": value for key, value in catalog.items()}
        return own | {"martlet.table.warehouse": "s3://lake/t"}

    proxy = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy)
    with proxy, contextlib.closing(ObjectStore(signer)) as store:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        access = {"s3.endpoint": store.url, "s3.access-key-id": "a", "s3.secret-access-key": "b",
                  "s3.region": "us-east-1"}
        owner = new_lake(settings(access), "owner").start()
        owner.callback(proxy.shutdown)
        # pyiceberg takes the sizes of files from HEAD responses, which the store's proxy does not keep.
        owner.reader_properties = access | {"s3.endpoint": f"http://127.0.0.1:{store.moto.get_host_and_port()[1]}"}
        lake = new_lake(settings({
            "uri": f"http://127.0.0.1:{proxy.server_port}", "warehouse": "a:b", "rest.sigv4-enabled": "true",
            "rest.signing-name": "glue", "rest.signing-region": "eu-west-1", "rest.access-key-id": "id",
            "rest.secret-access-key": "secret", "s3.endpoint": store.url}))
        lake.node.start()
        lake.create("orders")
        # The second file is too large to be buffered in memory.
        large = [{"n": n, "text": os.urandom(50_000).hex()} for n in range(5, 35)]
        for values in (numbers(5), large):
            wait_for(lambda: sorted(expiries.values())[-2:][0] < time.time() or len(expiries) == 1, "expiry", 30, 0.1)
            lake.write("orders", values)
            lake.catch_up("orders")
        assert lake.statuses()["orders"]["lastError"] is None
        assert owner.column("orders", "text") == [None] * 5 + [one["text"] for one in large]
        status, body = call(lake.uri, "GET config")
        assert status == 404 and str(proxy.server_port) in body["error"]["message"]
