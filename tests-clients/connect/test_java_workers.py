"""Java plugins in distributed workers, with real databases, and with kills of the JVM, the workers and the node."""

import json
import os
import shutil
import signal
import subprocess
import threading
import time

import java_plugins
import pytest
import readers
from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition
from connect_worker import JSON, ConnectWorker, DistributedWorker
from console_browser import Gateway, User
from console_fixtures import shared_browser  # noqa: F401
from java_plugins import has_ended, jvm, replace
from martlet_server import children, free_port, wait_for
from playwright.sync_api import expect
from postgres_server import PASSWORD, PostgresServer
from secured_cluster import SecuredCluster
from suites import ROOT

pytestmark = pytest.mark.slow
TIMEOUT = 600
CHANGES = int(os.environ.get("CHANGES", "100000"))
MONGODB = os.environ.get("MONGODB_HOME", ROOT / ".build/mongodb")
DEBEZIUM = "debezium-(api|config|connect-plugins|connector-common|openlineage-api|util)|sketches"
PLAIN = {f"{part}.converter{key}": value for part in ("key", "value")
         for key, value in (("", JSON), (".schemas.enable", "false"))}


@pytest.fixture(scope="module")
def installed(tmp_path_factory):
    properties = java_plugins.install(tmp_path_factory.mktemp("java"))
    java_plugins.unpack_wheel(properties["martlet.connect.java.libs"], "log4j-")
    java_plugins.link(properties["plugin.path"] / "postgres", f"{DEBEZIUM}|debezium-connector-postgres|postgresql")
    mongodb = java_plugins.link(properties["plugin.path"] / "mongodb", DEBEZIUM)
    java_plugins.unpack_wheel(mongodb, "debezium-connector-mongodb|mongodb-driver|bson")
    properties["martlet.connect.java.options"] += " -Xmx512m"
    return properties


@pytest.fixture
def new_workers(tmp_path, installed):
    workers = []

    def start(server, count, **more):
        for number in range(count):
            folder = tmp_path / f"worker-{number}"
            worker = DistributedWorker(folder, server.bootstrap, tmp_path.name, **installed | more)
            worker.timeout = TIMEOUT
            workers.append(worker.start())
            wait_for(worker.has_joined, "group", TIMEOUT)
        return workers

    yield start
    for worker in workers:
        worker.kill()


class Follower:
    """Collects one field of each record of a topic."""

    def __init__(self, server, topic, field):
        self.consumer = Consumer({
            "bootstrap.servers": server.bootstrap, "group.id": "unused", "enable.auto.commit": False,
            "topic.metadata.refresh.interval.ms": 1000, "log_level": 0})
        self.consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
        self.field, self.seen = field, []

    def wait_for(self, count, workers):
        def has_all():
            found = self.consumer.consume(10_000, 0.5)
            self.seen += [self.field(one.value()) for one in found if not one.error() and one.value()]
            return len(set(self.seen)) >= count

        wait_for(has_all, f"{count} records; see {[str(worker.output) for worker in workers]}", TIMEOUT)


def owner(workers, name):
    """The worker that runs the connector's task."""
    def running():
        tasks = workers[0].get(f"/connectors/{name}/status", None).get("tasks", [])
        return [worker for worker in workers for task in tasks
                if (task["worker_id"], task["state"]) == (worker.id, "RUNNING") and jvm(worker)]

    return wait_for(running, f"running task:\n{workers[0].tail()}", TIMEOUT, 0.5)[0]


def kill_and_restart(worker):
    pid = jvm(worker)
    worker.kill()
    wait_for(lambda: pid is None or has_ended(pid), "exit of the killed worker's JVM")
    worker.start()


@pytest.fixture
def mongodb(tmp_path):
    """A replica set of one. Returns its port and a function that starts a Python script with `db` defined."""
    port = free_port()
    (tmp_path / "mongodb").mkdir()
    server = subprocess.Popen(
        [f"{MONGODB}/bin/mongod", "--dbpath", tmp_path / "mongodb", "--bind_ip", "127.0.0.1", "--port", str(port),
         "--replSet", "rs0", "--nounixsocket", "--logpath", tmp_path / "mongodb.out"])
    scripts = []

    def run(script):
        client = f"pymongo.MongoClient('127.0.0.1', {port}, directConnection=True, serverSelectionTimeoutMS=600000)"
        program = f"import pymongo, sys, time\nclient = {client}\ndb = client.inventory\n{script}"
        scripts.append(subprocess.Popen([f"{MONGODB}/bin/python", "-c", program]))
        return scripts[-1]

    members = {"_id": "rs0", "members": [{"_id": 0, "host": f"127.0.0.1:{port}"}]}
    try:
        assert run(
            f"client.admin.command('replSetInitiate', {members})\n"
            "while not client.admin.command('hello')['isWritablePrimary']: time.sleep(0.2)").wait(TIMEOUT) == 0
        yield port, run
    finally:
        for process in [*scripts, server]:
            process.kill()
            process.wait()


@pytest.mark.soak_only
def test_mongodb_capture_loses_no_change_across_kills(new_server, new_workers, mongodb):
    port, run = mongodb
    node = new_server()
    node.start(TIMEOUT)
    workers = new_workers(node, 2, **PLAIN, offset_flush_interval_ms=1000)
    assert run("db.orders.insert_one({'_id': -1, 'change': -1})").wait(TIMEOUT) == 0
    # The example of Debezium's documentation, with this server's address.
    workers[1].call("POST", "/connectors", {"name": "inventory-connector", "config": {
        "connector.class": "io.debezium.connector.mongodb.MongoDbConnector",
        "mongodb.connection.string": f"mongodb://127.0.0.1:{port}/?replicaSet=rs0",
        "topic.prefix": "fullfillment", "collection.include.list": "inventory[.].*"}}, 201)

    def change(value):
        event = json.loads(value)
        updated = event["op"] == "u" and event["updateDescription"]["updatedFields"]
        return json.loads(updated or event["after"])["change"]

    follower = Follower(node, "fullfillment.inventory.orders", change)
    follower.wait_for(1, workers)

    def restart_node():
        node.kill()
        node.start(TIMEOUT)

    def restart_workers():
        for worker in workers:
            kill_and_restart(worker)

    def fail_over():
        lost = owner(workers, "inventory-connector")
        pid, (other,) = jvm(lost), set(workers) - {lost}
        lost.kill()
        wait_for(lambda: has_ended(pid), "exit of the killed worker's JVM")
        owner([other], "inventory-connector")
        lost.start()

    faults = [
        lambda: os.kill(jvm(owner(workers, "inventory-connector")), signal.SIGKILL), fail_over, restart_node,
        restart_workers]
    part = CHANGES // len(faults)
    for first, fault in zip(range(0, CHANGES, part), faults, strict=True):
        # Of each 100 changes, 90 are inserts and 10 are updates.
        writer = run(
            f"for at in range({first}, {first + part}, 100):\n"
            "    db.orders.insert_many([{'_id': n, 'change': n} for n in range(at, at + 90)])\n"
            "    db.orders.bulk_write([pymongo.UpdateOne({'_id': n - 90}, {'$set': {'change': n}})\n"
            "                          for n in range(at + 90, at + 100)])")
        follower.wait_for(1 + first + part // 10, workers)
        print(f"a fault after {len(set(follower.seen)) - 1} changes", flush=True)
        fault()
        assert writer.wait(TIMEOUT) == 0
    follower.wait_for(1 + CHANGES, workers)
    assert set(follower.seen) == set(range(-1, CHANGES))
    assert workers[0].get("/connectors/inventory-connector/status")["runtime"] == "java"
    print(f"{CHANGES} changes, none lost, {len(follower.seen) - CHANGES - 1} repeated")


@pytest.fixture
def postgres():
    server = PostgresServer()
    yield server
    server.stop()
    shutil.rmtree(server.folder)


def test_postgres_capture_moves_between_the_runtimes_without_a_gap(server, new_workers, postgres, new_topic):
    (worker,) = new_workers(server, 1, **PLAIN)
    prefix, written, done = new_topic(), [100], threading.Event()
    postgres.sql("postgres", "CREATE TABLE rows (id int PRIMARY KEY); INSERT INTO rows SELECT generate_series(0, 99)")
    config = {
        "connector.class": "io.debezium.connector.postgresql.PostgresConnector", "plugin.name": "pgoutput",
        "database.hostname": "127.0.0.1", "database.port": postgres.port, "database.user": "postgres",
        "database.password": PASSWORD, "database.dbname": "postgres", "topic.prefix": prefix}

    def shown():
        return worker.get("/connectors/rows/status", None).get("runtime")

    def write():
        while not done.wait(0.3):
            postgres.sql("postgres", f"INSERT INTO rows SELECT generate_series({written[0]}, {written[0] + 19})")
            written[0] += 20

    follower = Follower(server, f"{prefix}.public.rows", lambda value: json.loads(value)["after"]["id"])
    writer = threading.Thread(target=write)
    try:
        for step, runtime in enumerate(["java", "native", "java"]):
            worker.call("PUT", "/connectors/rows/config", config | {"martlet.runtime": runtime}, 200 if step else 201)
            if step == 0:
                follower.wait_for(100, [worker])
                writer.start()
            wait_for(lambda runtime=runtime: shown() == runtime, f"runtime {runtime}", TIMEOUT, 0.2)
            follower.wait_for(written[0] + 200, [worker])
            # Debezium names its connections, so this shows which implementation has the slot.
            streaming = postgres.sql("postgres", "SELECT application_name FROM pg_stat_replication")
            assert ("Debezium" in streaming) == (runtime == "java"), streaming
    finally:
        done.set()
        if writer.is_alive():
            writer.join()
    follower.wait_for(written[0], [worker])
    assert list(dict.fromkeys(follower.seen)) == list(range(written[0]))
    events = readers.with_confluent(server.bootstrap, f"{prefix}.public.rows", 1)
    assert sum(json.loads(event.value)["op"] == "r" for event in events) == 100
    print(f"{written[0]} rows, none lost, {len(follower.seen) - written[0]} repeated")


def test_an_exactly_once_source_survives_a_kill_and_a_frozen_worker(server, new_workers, new_topic, tmp_path):
    workers = new_workers(server, 2, exactly_once_source_support="enabled")
    topic = new_topic()
    replace(tmp_path / "limit", 100_000)
    workers[0].call("PUT", "/connectors/numbers/config", {
        "connector.class": "Numbers", "topic": topic, "folder": str(tmp_path), "exactly.once.support": "required",
        "offsets.storage.topic": f"{topic}-offsets", "fault": "spawn"}, 201)
    follower = Follower(server, topic, int)
    follower.wait_for(1, workers)
    os.kill(jvm(owner(workers, "numbers")), signal.SIGKILL)
    follower.wait_for(100_000, workers)

    frozen = owner(workers, "numbers")
    pid, (other,) = jvm(frozen), set(workers) - {frozen}
    spawned = int((tmp_path / "numbers.pid").read_text())
    frozen.process.send_signal(signal.SIGSTOP)
    wait_for(lambda: has_ended(pid), "exit of the frozen worker's JVM", TIMEOUT)
    wait_for(lambda: has_ended(spawned), "exit of the plugin's process", TIMEOUT)
    replace(tmp_path / "limit", 110_000)
    follower.wait_for(110_000, workers)
    assert follower.seen == list(range(110_000))
    assert "overlap" not in (tmp_path / "numbers.log").read_text()

    other.call("PUT", "/connectors/numbers/stop", status=204)
    offsets = [{"partition": {"counter": "only"}, "offset": {"next": 110_000}}]
    assert other.get("/connectors/numbers/offsets") == {"offsets": offsets}
    wait_for(lambda: other.request("DELETE", "/connectors/numbers/offsets")[0] == 200, "reset", TIMEOUT, 0.5)
    assert other.get("/connectors/numbers/offsets") == {"offsets": []}
    pid = jvm(other)
    other.stop()
    assert has_ended(pid)


def test_a_node_runs_plugins_and_interrupts_one_that_sleeps(new_server, installed, tmp_path):
    api = ConnectWorker(tmp_path, "")
    api.timeout = TIMEOUT
    settings = installed | {"enabled": "true", "listeners": f"http://127.0.0.1:{api.port}"}
    node = new_server()
    node.overrides |= {
        "martlet.connect." + key.removeprefix("martlet.connect."): str(value) for key, value in settings.items()}
    node.start(TIMEOUT)
    api.process = node.process
    wait_for(api.is_healthy, "worker", TIMEOUT)
    replace(tmp_path / "limit", 3)
    api.call("PUT", "/connectors/numbers/config", {
        "connector.class": "Numbers", "topic": "numbers", "folder": str(tmp_path), "fault": "sleep"}, 201)
    Follower(node, "numbers", int).wait_for(3, [api])
    (worker,) = children(node.process.pid)
    (pid,) = children(worker)
    begun = time.monotonic()
    api.call("POST", "/connectors/numbers/tasks/0/restart", status=204)
    assert children(worker) == [pid], f"the JVM was killed after {time.monotonic() - begun} s"
    node.kill()
    wait_for(lambda: has_ended(pid), "exit of the killed node's JVM")


def test_the_console_has_a_form_for_a_java_connector(browser, server, installed, new_topic, tmp_path):
    worker = ConnectWorker(tmp_path / "worker", server.bootstrap, **installed)
    worker.timeout = TIMEOUT
    gateway = Gateway(tmp_path, server.bootstrap, "--connect", f"http://127.0.0.1:{worker.port}")
    replace(tmp_path / "limit", 1)
    try:
        worker.start().get("/connector-plugins")
        user = User(browser, gateway, reduced_motion="reduce")
        page = user.open("connectors", "Connectors")
        user.button("Add a connector")
        user.choose("Connector class", "Numbers (source)")
        user.fill("name", "numbers")
        user.fill("topic", new_topic())
        expect(page.get_by_text("Missing or invalid: folder")).to_be_visible()
        user.fill("folder", tmp_path)
        expect(page.get_by_text("The configuration is valid.")).to_be_visible()
        user.confirm("Add")
        expect(page.locator(".facts")).to_contain_text("JVM")
        user.leave()
    finally:
        gateway.stop()
        worker.kill()


def test_a_broken_plugin_is_named(server, installed, tmp_path):
    java_plugins.write_jar(tmp_path / "plugins/broken/broken.jar", {}, {java_plugins.SOURCE: "example.Absent"})
    worker = ConnectWorker(tmp_path / "worker", server.bootstrap, **installed | {"plugin.path": tmp_path / "plugins"})
    worker.timeout = TIMEOUT
    try:
        worker.start()
        error = worker.call("PUT", "/connectors/absent/config", {"connector.class": "example.Absent"}, None)["message"]
        assert "example.Absent" in error and "plugin.path" in error
        wait_for(lambda: "JVM: Failed to discover" in worker.output.read_text(), f"log:\n{worker.tail()}")
    finally:
        worker.kill()


def test_a_worker_without_java_names_the_missing_key(server, new_workers, new_topic, tmp_path):
    (worker,) = new_workers(server, 1)
    replace(tmp_path / "limit", 0)
    worker.call("PUT", "/connectors/numbers/config", {
        "connector.class": "Numbers", "topic": new_topic(), "folder": str(tmp_path)}, 201)
    owner([worker], "numbers")
    worker.stop()
    del worker.properties["martlet.connect.java.libs"]
    worker.start()
    wait_for(lambda: worker.states("numbers") == ["FAILED", "FAILED"], "failure", TIMEOUT, 0.2)
    status = worker.get("/connectors/numbers/status")
    for part in [status["connector"], *status["tasks"]]:
        assert "does not set martlet.connect.java.libs" in part["trace"]


@pytest.mark.parametrize("store", ["PEM", "PKCS12"])
def test_java_clients_use_the_tls_and_scram_settings_of_the_worker(store, new_workers, tmp_path):
    """The source, the sink and the dead letter queue use a producer, a consumer and an admin client."""
    cluster = SecuredCluster(tmp_path / "cluster", 1, default_replication_factor=1, min_insync_replicas=1)
    path = cluster.authority.path
    security = dict(setting.split("=", 1) for setting in cluster.java_settings)
    if store == "PKCS12":
        subprocess.run(
            ["keytool", "-importcert", "-noprompt", "-file", path("ca.pem"), "-keystore", path("trust.p12"),
             "-storetype", "PKCS12", "-storepass", "sesame"], check=True, capture_output=True)
        for kind, file in [("keystore", "client.p12"), ("truststore", "trust.p12")]:
            security |= {
                f"ssl.{kind}.type": store, f"ssl.{kind}.location": path(file), f"ssl.{kind}.password": "sesame"}
    copy = tmp_path / "copy"
    replace(tmp_path / "limit", 3)
    try:
        cluster.start(TIMEOUT)
        (worker,) = new_workers(cluster, 1, **security, exactly_once_source_support="enabled")
        worker.call("PUT", "/connectors/numbers/config", {
            "connector.class": "Numbers", "topic": "numbers", "folder": str(tmp_path)}, 201)
        worker.call("PUT", "/connectors/copy/config", {
            "connector.class": "FileStreamSink", "martlet.runtime": "java", "topics": "numbers", "file": str(copy),
            "errors.tolerance": "all", "errors.deadletterqueue.topic.name": "letters",
            "errors.deadletterqueue.topic.replication.factor": 1}, 201)
        wait_for(lambda: copy.exists() and copy.read_text().split() == list("012"), "copied numbers", TIMEOUT)
        assert worker.get("/connectors/numbers/offsets")["offsets"][0]["offset"] == {"next": 3}
        assert "letters" in cluster.admin("node").list_topics(timeout=TIMEOUT).topics
        worker.stop()
        assert [secret for secret in ["sesame", "app-secret"] if secret in worker.output.read_text()] == []
    finally:
        cluster.close()
