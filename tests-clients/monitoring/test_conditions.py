"""Real faults appear in `doctor`, the console's headline, the metrics, the alerts and the log, and clear again."""

import contextlib
import os
import shlex
import shutil
import signal
import socket
import subprocess

import confluent_kafka
import pytest

import java_plugins
import planted
import tiered
from connect_worker import DistributedWorker
from file_damage import flip_record, segments
from gray_faults import GrayFaults
from health_watch import TIMEOUT, HealthWatch, observable
from lake import child
from linking import ALONE, Link, create_topic, write
from martlet_server import BINARY, children, free_port, wait_for
from planted import Clients, Doctor

pytestmark = pytest.mark.slow


def run(node, *arguments):
    command = [BINARY, *arguments, "--bootstrap-server", node.bootstrap]
    return subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)


@pytest.fixture
def new_node(new_server):
    """Starts a single node whose disk can fail."""

    def start(settings=None):
        node = new_server(**ALONE | observable() | (settings or {}))
        node.faults = GrayFaults(node)
        node.faults.empty_disk()
        node.start(TIMEOUT)
        return node

    return start


@pytest.fixture
def new_watch(tmp_path, new_prometheus):
    return lambda *nodes, **more: HealthWatch(tmp_path, new_prometheus, list(nodes), **more)


@pytest.fixture
def cluster(new_cluster):
    cluster = new_cluster(3, gray=True, replica_lag_time_max_ms=5000, leader_imbalance_check_interval_seconds=1)
    for node in cluster.nodes:
        node.faults.empty_disk()
        node.write_config(observable())
    cluster.start(TIMEOUT)
    return cluster


def test_a_broker_dies(cluster, new_watch):
    clients = Clients(cluster.bootstrap)
    clients.create("pair", assignment=[[1, 3]])
    watch = new_watch(*cluster.nodes)
    clients.create("alone", assignment=[[3]], min_insync_replicas=1)
    cluster.node(3).kill()
    found = watch.shows("broker-away", "voter-away", "under-min-isr", "no-leader")
    assert (found["under-min-isr"]["subject"], found["no-leader"]["subject"]) == ("topic pair", "topic alone")
    cluster.node(3).start(TIMEOUT)
    clients.delete("alone")
    watch.clears()


def test_a_follower_falls_behind(cluster, new_watch):
    clients = Clients(cluster.bootstrap)
    clients.create("orders", assignment=[[1, 2, 3]], follower_replication_throttled_replicas="*")
    clients.set_broker(2, "follower.replication.throttled.rate", 1)
    watch = new_watch(*cluster.nodes)
    cluster.node(2).stop()
    for _ in range(2):
        clients.produce("orders", 100, size=10_000)
    cluster.node(2).start(TIMEOUT)
    watch.shows("out-of-sync")
    watch.doctor.mends("out-of-sync", "broker 2")
    watch.clears()


def test_a_machine_runs_out_of_space_and_descriptors(new_node, new_watch):
    node = new_node()
    create_topic(node, "orders")
    assert not write(node, "orders", range(10))
    watch = new_watch(node)
    node.faults.end()
    node.faults.fill_disk()
    watch.shows("disk-full", "disk-nearly-full")
    node.faults.end()
    node.faults.empty_disk()
    watch.clears()
    with planted.few_files(node.process):
        watch.shows("file-descriptors")
    watch.clears()


def test_a_disk_hangs(new_node, new_watch, tmp_path):
    node = new_node({"metadata.log.dir": tmp_path / "node/metadata", "martlet.disk.stall.ms": 2000})
    clients = Clients(node.bootstrap)
    clients.create("orders", replicas=1)
    clients.produce("orders", 1)
    watch = new_watch(node)
    node.faults.hang_disk("/data/")
    clients.producer.produce("orders", b"waits")
    watch.shows("disk-stalled")
    node.faults.end()
    node.faults.empty_disk()
    watch.clears()


def test_records_are_unreadable(new_node, new_watch):
    node = new_node()
    create_topic(node, "orders", config={"internal.segment.bytes": 16384})
    tiered.write(node, "orders", range(60))
    watch = new_watch(node)
    flip_record(segments(node, "orders")[1])
    run(node, "scrub", "start", "--wait")
    watch.shows("damaged-replica", "repair-blocked")
    accept_loss = shlex.split(run(node, "scrub", "status").stdout.splitlines()[-1])
    subprocess.run([BINARY, *accept_loss[1:]], check=True, timeout=120)
    wait_for(lambda: run(node, "scrub", "status").returncode == 0, "repair", TIMEOUT, 0.3)
    for directory in segments(node, "orders", pattern="set-aside-*"):
        shutil.rmtree(directory)
    watch.clears()


@pytest.fixture
def tiered_node(new_node, tmp_path):
    """Its store is the symbolic link `mount`, and has most of the topic `events`."""
    (tmp_path / "store").mkdir()
    (tmp_path / "mount").symlink_to(tmp_path / "store")
    node = new_node(tiered.in_directory(tmp_path / "mount"))
    create_topic(node, "events", config=tiered.SMALL_SEGMENTS)
    tiered.write(node, "events", range(60))
    tiered.await_offsets(node, "events", tiered.EARLIEST_LOCAL, 44)
    return node


def test_the_remote_store_is_not_mounted(tiered_node, new_watch, tmp_path):
    def mount(name):
        (tmp_path / name).mkdir(exist_ok=True)
        (tmp_path / "next").symlink_to(tmp_path / name)
        (tmp_path / "next").replace(tmp_path / "mount")

    watch = new_watch(tiered_node)
    mount("empty")
    tiered.write(tiered_node, "events", range(60, 120))
    watch.shows("remote-store")
    mount("store")
    watch.clears()


def test_remote_records_are_unreadable(tiered_node, new_watch, tmp_path):
    watch = new_watch(tiered_node)
    first = min((tmp_path / "store").glob("**/*.log"), key=lambda path: path.name)
    flip_record(first)
    with contextlib.closing(Clients(tiered_node.bootstrap).consumer("readers")) as consumer:
        consumer.assign([confluent_kafka.TopicPartition("events", 0, 0)])
        assert watch.shows("remote-read")["remote-read"]["subject"] == "topic events"
    watch.clears()


def test_a_link_fails_and_stops(new_node, new_server, new_watch):
    source, node = new_server("source", **ALONE), new_node()
    source.start(TIMEOUT)
    for cluster in (source, node):
        create_topic(cluster, "orders")
    assert not write(source, "orders", range(10))
    watch, link, clients = new_watch(node), Link(node), Clients(node.bootstrap)
    link.create(source.bootstrap, "--force")
    watch.shows("link-failing")
    clients.delete("orders")
    link.reach("orders", [10])
    watch.clears()

    Clients(source.bootstrap).delete("orders")
    create_topic(source, "orders")
    watch.shows("link-stopped")
    clients.delete("orders")
    watch.clears()


@pytest.fixture
def lake(new_lake):
    """Starts a node with a warehouse, which keeps its own gateway listener."""
    settings = observable()
    del settings["martlet.gateway.listener"]
    lake = new_lake(settings)
    GrayFaults(lake.node).empty_disk()
    return lake.start()


def test_a_table_stops_and_then_drops_records(lake, new_watch):
    lake.create("orders", errors="stop")
    lake.write("orders", [{"n": 1}])
    lake.catch_up("orders")
    watch = new_watch(lake.node)
    lake.write("orders", [b"not JSON"] * 99)
    watch.shows("table-stopped")

    lake.configure("orders", errors="table")
    lake.catch_up("orders")
    assert "99 records" in watch.shows("table-bad-records")["table-bad-records"]["cause"]
    # The next writer has seen no bad record itself.
    os.kill(child(lake.node), signal.SIGKILL)
    lake.write("orders", [{"n": 2}])
    lake.catch_up("orders")
    assert "99 records" in watch.shows("table-bad-records")["table-bad-records"]["cause"]
    lake.catalog.drop_table("kafka_errors.orders")
    watch.clears()


def test_a_cherry_pick_duplicates_a_tables_rows(lake, new_watch):
    lake.create("orders")
    watch = new_watch(lake.node)

    def add(number, expected):
        lake.write("orders", [{"n": number}])
        lake.catch_up("orders")
        wait_for(lambda: lake.column("orders", "n") == expected, f"the rows {expected}", TIMEOUT, 0.5)
        return lake.table("orders")

    first = add(1, [1]).current_snapshot()
    second = add(2, [1, 2])
    files = [task.file for task in second.scan(row_filter="n = 2").plan_files()]
    original = {"source-snapshot-id": str(second.current_snapshot().snapshot_id)}
    second.manage_snapshots().rollback_to_snapshot(first.snapshot_id).commit()
    with add(3, [1, 2, 3]).transaction() as change, change.update_snapshot(original).fast_append() as picked:
        for file in files:
            picked.append_data_file(file)
    add(4, [1, 2, 2, 3, 4])
    assert "cherry-pick" in watch.shows("table-doubt")["table-doubt"]["cause"]

    os.kill(child(lake.node), signal.SIGKILL)
    add(5, [1, 2, 2, 3, 4, 5])
    watch.shows("table-doubt")
    assert "Rows in doubt" in lake.tool("tables", "--describe", code=1)

    lake.tool("tables", "rebuild", "--topic", "orders")
    assert lake.column("orders", "n") == [1, 2, 3, 4, 5]
    watch.clears()


@pytest.fixture
def new_worker(new_node, new_watch, tmp_path):
    """Returns a node's own Connect worker, and the watch of both."""

    def start(settings):
        api = DistributedWorker(tmp_path / "api", "", "unused")
        own = {"enabled": "true", "listeners": f"http://127.0.0.1:{api.port}", "offset.storage.partitions": 1,
               "status.storage.partitions": 1, "scheduled.rebalance.max.delay.ms": 0, "session.timeout.ms": 6000,
               "heartbeat.interval.ms": 500} | settings
        node = new_node({"martlet.connect." + key.removeprefix("martlet.connect."): one for key, one in own.items()})
        api.process, api.output = node.process, node.output
        wait_for(api.is_healthy, "healthy worker", TIMEOUT)
        return api, new_watch(node, workers=(api.port,))

    return start


def restart_worker(watch):
    os.kill(child(watch.nodes[0], "node-connect"), signal.SIGKILL)


def test_connectors_make_no_progress(new_worker, tmp_path):
    api, watch = new_worker({"offset.flush.interval.ms": 100})
    node = watch.nodes[0]
    create_topic(node, "orders")
    assert not write(node, "orders", ["one"])
    with socket.create_server(("127.0.0.1", 0)) as silent:
        sink = {"connector.class": "io.confluent.connect.http.HttpSinkConnector", "topics": "orders",
                "value.converter": java_plugins.STRING, "http.request.timeout.ms": 3_600_000,
                "http.api.url": f"http://127.0.0.1:{silent.getsockname()[1]}/"}
        api.call("PUT", "/connectors/http/config", sink, 201)
        assert "committed nothing" in watch.shows("task-stalled")["task-stalled"]["cause"]
        api.call("DELETE", "/connectors/http", status=204)

    mirror = {"connector.class": "MirrorSourceConnector", "source.cluster.alias": "east",
              "target.cluster.alias": "west", "source.cluster.bootstrap.servers": f"127.0.0.1:{free_port()}",
              "target.cluster.bootstrap.servers": node.bootstrap,
              "admin.default.api.timeout.ms": 1000, "admin.request.timeout.ms": 1000}
    api.call("PUT", "/connectors/mirror/config", mirror, 201)
    watch.shows("connector-retrying")
    api.call("DELETE", "/connectors/mirror", status=204)
    watch.clears()


def test_connectors_fail(new_worker, tmp_path):
    api, watch = new_worker({})
    node = watch.nodes[0]
    create_topic(node, "orders")
    assert not write(node, "orders", ["not JSON"])
    sink = {"connector.class": "FileStreamSink", "topics": "orders", "file": str(tmp_path / "out")}
    api.call("PUT", "/connectors/sink/config", sink, 201)
    restart = watch.shows("task-failed")["task-failed"]["command"]
    for count in (2, 3):
        subprocess.run(shlex.split(restart), check=True, capture_output=True)
        wait_for(lambda count=count: node.output.read_text().count('"task-failed"') >= count, "another failure")
    watch.shows("task-restarts")

    unreachable = {"connector.class": "io.confluent.connect.http.HttpSinkConnector", "topics": "orders",
                   "value.converter": java_plugins.STRING, "http.api.url": f"http://127.0.0.1:{free_port()}/"}
    api.call("PUT", "/connectors/http/config", unreachable, 201)
    watch.shows("task-retrying")
    for name in ("sink", "http"):
        api.call("DELETE", f"/connectors/{name}", status=204)
    watch.clears()


def test_the_jvm_keeps_exiting(new_worker, tmp_path):
    api, watch = new_worker(java_plugins.install(tmp_path / "java"))
    java_plugins.replace(tmp_path / "limit", 3)
    config = {"connector.class": "example.Numbers", "topic": "numbers", "folder": str(tmp_path)}
    api.call("PUT", "/connectors/numbers/config", config, 201)
    worker, killed = child(watch.nodes[0], "node-connect"), []
    for _ in range(3):
        killed.extend(wait_for(lambda: set(children(worker)) - set(killed), "a JVM", TIMEOUT, 0.1))
        os.kill(killed[-1], signal.SIGKILL)
    watch.shows("jvm-restarts")
    # Otherwise it would clear after ten minutes.
    restart_worker(watch)
    watch.clears()


def test_a_replaced_voter_is_reported(new_cluster, tmp_path):
    cluster = new_cluster(3, dynamic=True, gray=True)
    for node in cluster.nodes:
        node.faults.empty_disk()
    cluster.start(TIMEOUT)
    for node in cluster.nodes[1:]:
        add = ["metadata-quorum", "--command-config", node.config, "add-controller"]
        wait_for(lambda add=add: run(cluster, *add).returncode == 0, "another voter", TIMEOUT, 0.3)
    doctor = Doctor(tmp_path, cluster.node(1).bootstrap)
    doctor.finds()
    node.stop()
    node.wipe()
    node.start(TIMEOUT)
    cluster.healed()
    finding, = doctor.look()["findings"]
    assert (finding["check"], finding["subject"]) == ("voter-away", "controller 3")
    assert "only observes" in finding["cause"]
    subprocess.run(finding["command"], shell=True, check=True, env=doctor.environment, timeout=120)
    assert run(cluster, *add).returncode == 0
    doctor.finds()
