"""Writes continue while a broker is hung, slow or unreachable, and the broker returns by itself."""

import pathlib
import resource
import socket
import statistics
import time
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

import readers
import wire
from martlet_server import free_port, wait_for
from planted import Doctor

RING = [[1, 2, 3], [2, 3, 1], [3, 1, 2]]


def get(node, path):
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{node.http}{path}", timeout=30) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def scrape(node):
    lines = [line for line in get(node, "/metrics")[1].splitlines() if line and line[0] != "#"]
    return {name: float(value) for name, value in (line.rsplit(" ", 1) for line in lines)}


class Writer:
    """Starts the cluster, and writes numbered records to each partition of a new topic."""

    def __init__(self, cluster, assignment, directories=("data",)):
        for node in cluster.nodes:
            node.http = free_port()
            paths = ",".join(str(node.folder / name) for name in directories)
            node.write_config({"martlet.admin.listener": f"127.0.0.1:{node.http}", "log.dirs": paths})
        cluster.start(60)
        self.cluster, self.partitions, self.written = cluster, len(assignment), []
        settings = {"bootstrap.servers": cluster.bootstrap, "log_level": 0}
        admin = AdminClient(settings)
        topic = NewTopic("t", self.partitions, replica_assignment=assignment)
        admin.create_topics([topic])["t"].result(60)
        settings |= {"enable.idempotence": True}
        self.producer = Producer(settings)
        self.write()

    def write(self, seconds=60):
        """Returns the seconds until all partitions have acknowledged a record."""
        started, errors = time.monotonic(), []
        for partition in range(self.partitions):
            self.written.append(b"%d" % len(self.written))
            self.producer.produce(
                "t", self.written[-1], partition=partition, on_delivery=lambda e, _: errors.append(e)
            )
        assert self.producer.flush(seconds) == 0 and not any(errors), self.cluster.tails()
        return time.monotonic() - started

    def check_recovery(self):
        for node in self.cluster.nodes:
            node.faults.end()
        self.cluster.healed()
        wait_for(lambda: all(get(one, "/ready")[0] == 200 for one in self.cluster.nodes), "/ready")
        self.write()
        records = readers.with_confluent(self.cluster.bootstrap, "t", self.partitions, log_level=0)
        assert sorted(record.value for record in records) == sorted(self.written)


def test_syncs_are_timed(new_cluster):
    cluster = new_cluster(1)
    Writer(cluster, [[1]])
    node, count = cluster.node(1), "kafka_log_logflushstats_logflushrateandtimems_count"
    age = f'martlet_log_sync_age_seconds{{logDirectory="{node.folder / "data"}"}}'
    wait_for(lambda: scrape(node)[count] > 0 and scrape(node)[age] == 0, "a completed sync")


@pytest.mark.slow
def test_only_the_replicas_of_the_hung_directory_withdraw(new_cluster):
    cluster = new_cluster(gray=True, martlet_disk_stall_ms=4000)
    writer = Writer(cluster, [RING[0]] * 2 + [RING[1]] * 2, ("data", "data2"))
    victim = cluster.node(2)
    hung = {("t", int(path.name[2:])) for path in (victim.folder / "data2").glob("t-*")}
    assert len(hung) == 2
    victim.faults.hang_disk("/data2")
    writer.write()
    writer.write()
    wait_for(lambda: wire.lagging_partitions(victim.port) == hung, "the withdrawal")
    assert get(victim, "/ready") == (503, '{"status":"disk-stalled"}\n')
    metrics = scrape(victim)
    label = f'{{logDirectory="{victim.folder / "data2"}"}}'
    assert metrics["martlet_log_sync_age_seconds" + label] >= 4
    assert metrics["martlet_log_directory_stalled" + label] == 1
    assert metrics['martlet_withdrawn_replicas{reason="disk-stalled"}'] == 2
    assert "data2 has stalled" in victim.output.read_text()
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    admin.create_topics([NewTopic("new", 2, 3)])["new"].result(60)
    wait_for(lambda: len(list(victim.folder.glob("data/new-*"))) == 2, "replicas on the healthy disk")
    writer.check_recovery()


@pytest.mark.slow
@pytest.mark.parametrize("layout", ["broker", "voter", "active", "two-directories"])
def test_writes_resume_within_15_seconds_of_a_hung_disk(new_cluster, layout):
    roles = ["broker,controller", "broker", "broker"] if layout == "broker" else None
    cluster = new_cluster(gray=True, roles=roles)
    writer = Writer(cluster, RING * 2, ("data", "more") if layout == "two-directories" else ("data",))
    active = wait_for(cluster.controller, "a controller")
    victim = cluster.node(active if layout == "active" else active % 3 + 1)
    victim.faults.hang_disk("/data")
    seconds = writer.write() + writer.write()
    assert seconds < 15, cluster.tails()
    wait_for(lambda: get(victim, "/ready")[0] == 503, "/ready to fail")
    writer.check_recovery()


@pytest.mark.slow
def test_an_unreachable_leader_hands_over(new_cluster):
    cluster = new_cluster(gray=True, proxied=True)
    writer = Writer(cluster, RING)
    victim, *followers = cluster.nodes
    for node in followers:
        node.faults.drop(victim.broker_proxy)
    assert writer.write() + writer.write() < 15, cluster.tails()
    assert cluster.leader("t") == 2
    writer.check_recovery()


@pytest.mark.slow
def test_a_fenced_leader_does_not_withdraw_after_the_network_heals(new_cluster):
    cluster = new_cluster(gray=True, proxied=True)
    writer = Writer(cluster, RING)
    victim = cluster.node(wait_for(cluster.controller, "a controller") % 3 + 1)
    for node in set(cluster.nodes) - {victim}:
        node.faults.refuse(*victim.proxies)
        victim.faults.refuse(*node.proxies)
    writer.written.append(b"unreplicated")
    writer.producer.produce("t", writer.written[-1], partition=victim.number - 1)
    time.sleep(12)  # The victim decides to withdraw, which nothing shows until a controller agrees.
    writer.check_recovery()
    assert "withdrew" not in victim.output.read_text()


@pytest.mark.slow
@pytest.mark.parametrize("role, loops, part, settings", [
    ("voter", 1, "/data", {}),
    ("voter", 8, "/data/t-", {}),
    ("voter", 3, "/data", {"martlet_durability": "replicated"}),
    ("active", 1, "/data", {}),
    ("active", 8, "/data", {}),
    ("active", 8, "/data/t-", {"martlet_durability": "replicated"}),
])
def test_writes_resume_within_15_seconds_of_blocked_loops(new_cluster, role, loops, part, settings):
    cluster = new_cluster(gray=True, num_network_threads=loops, **settings)
    writer = Writer(cluster, RING)
    active = wait_for(cluster.controller, "a controller")
    victim = cluster.node(active if role == "active" else active % 3 + 1)
    victim.faults.hang_disk(part, writes=True)
    seconds = writer.write() + writer.write()
    print(f"writes resumed after {seconds:.1f} s")
    assert seconds < 15, cluster.tails()
    wait_for(lambda: "has stalled" in victim.output.read_text(), "the event")
    assert get(victim, "/ready") == (503, '{"status":"disk-stalled"}\n')
    writer.check_recovery()


@pytest.mark.slow
def test_nothing_moves_if_the_writes_of_all_brokers_hang(new_cluster):
    cluster = new_cluster(
        4, gray=True, roles=["broker"] * 3 + ["controller"], broker_session_timeout_ms=60_000)
    writer, brokers = Writer(cluster, RING), cluster.nodes[:3]
    with socket.create_connection(("127.0.0.1", brokers[0].port), timeout=2) as client:
        for node in brokers:
            node.faults.hang_disk("/data/t-", writes=True)
        with ThreadPoolExecutor() as pool:
            write = pool.submit(writer.write)
            wait_for(lambda: all(get(one, "/ready")[0] == 503 for one in brokers), "stalls", 30, 0.2)
            with pytest.raises(TimeoutError):
                client.recv(1)
            for node in brokers:
                node.faults.end()
            write.result()
    assert [cluster.leader("t", partition) for partition in range(3)] == [1, 2, 3]
    writer.check_recovery()


@pytest.mark.slow
def test_a_pause_during_a_write_is_not_a_blocked_loop(new_cluster):
    cluster = new_cluster(gray=True, martlet_durability="replicated")
    writer, victim = Writer(cluster, RING), cluster.node(1)
    victim.faults.hang_disk("/data/t-", writes=True)
    with ThreadPoolExecutor() as pool:
        write = pool.submit(writer.write)
        time.sleep(3.5)
        victim.pause()
        time.sleep(11)
        victim.resume()
        time.sleep(1)
        victim.faults.end()
        write.result()
    writer.check_recovery()
    assert "has stalled" not in victim.output.read_text()


@pytest.mark.slow
def test_the_watchdog_of_an_idle_node_sleeps(new_cluster):
    def switches(node):
        """Returns the counters of the accepting thread, which runs the checks."""
        threads = pathlib.Path(f"/proc/{node.process.pid}/task").iterdir()
        [thread] = [one for one in threads if (one / "comm").read_text() == "NIO-ELT-2-#1\n"]
        return [line for line in (thread / "status").read_text().splitlines() if "switches" in line]

    def is_quiet():
        before = [switches(node) for node in cluster.nodes]
        time.sleep(7)
        return before == [switches(node) for node in cluster.nodes]

    cluster = new_cluster()
    Writer(cluster, RING)
    wait_for(is_quiet, "two periods without a check")


def median_write(writer, seconds):
    times, end = [], time.monotonic() + seconds
    while time.monotonic() < end:
        times.append(writer.write())
        time.sleep(0.02)
    return statistics.median(times)


@pytest.mark.slow
@pytest.mark.parametrize("role", ["voter", "active"])
def test_writes_are_fast_again_within_20_seconds_of_a_slow_disk(new_cluster, tmp_path, role):
    cluster = new_cluster(gray=True)
    writer = Writer(cluster, RING)
    active = wait_for(cluster.controller, "a controller")
    victim = cluster.node(active if role == "active" else active % 3 + 1)
    before = median_write(writer, 2)
    victim.faults.slow_disk(1.5, "/data")
    median_write(writer, 17)
    after = median_write(writer, 3)
    print(f"the median write took {before:.3f} s before, and {after:.3f} s after")
    # The allowance is for other load on the machine.
    assert after < 2 * before + 0.05, cluster.tails()
    # The broker learns of its withdrawal from the metadata log, which is on the slow disk.
    wait_for(lambda: scrape(victim)['martlet_withdrawn_replicas{reason="disk-slow"}'] == 3, "the metric", 60, 0.5)
    assert "far slower than its peers" in victim.output.read_text()
    wait_for(lambda: cluster.controller() not in (None, victim.number), "another controller")
    findings = Doctor(tmp_path, cluster.bootstrap).look()["findings"]
    assert [one["subject"] for one in findings if one["check"] == "disk-slow"] == [f"broker {victim.number}"]
    writer.check_recovery()


@pytest.mark.slow
def test_a_slow_voter_elects_a_controller_and_returns_if_it_is_needed(new_cluster):
    cluster = new_cluster(gray=True)
    writer = Writer(cluster, RING)
    slow = cluster.node(wait_for(cluster.controller, "a controller") % 3 + 1)
    slow.faults.slow_disk(1.5, "/data")
    wait_for(lambda: writer.write() and "(disk-slow)" in slow.output.read_text(), "the withdrawal")
    stopped = cluster.node(wait_for(cluster.controller, "a controller"))
    stopped.stop()
    print(f"writes resumed after {writer.write(180):.1f} s")
    stopped.start()
    writer.check_recovery()


@pytest.mark.slow
def test_nothing_withdraws_if_all_disks_are_slow(new_cluster):
    cluster = new_cluster(gray=True)
    writer = Writer(cluster, RING)
    for node in cluster.nodes:
        node.faults.slow_disk(1.5, "/data")
    median_write(writer, 25)
    for node in cluster.nodes:
        assert "keep taking" in node.output.read_text()
        assert "far slower" not in node.output.read_text()
    writer.check_recovery()


@pytest.mark.slow
def test_producers_leave_a_leader_that_is_cut_off(new_cluster):
    cluster = new_cluster(gray=True, proxied=True)
    writer = Writer(cluster, RING)
    victim = cluster.node(wait_for(cluster.controller, "a controller") % 3 + 1)
    # This producer knows the other brokers, but has no connection to them.
    producer = Producer(
        {"bootstrap.servers": f"127.0.0.1:{victim.advertised}", "enable.idempotence": True, "log_level": 0})
    for value in [b"before", b"after"]:
        writer.written.append(value)
        producer.produce("t", value, partition=victim.number - 1)
        assert producer.flush(20) == 0, cluster.tails()
        for node in set(cluster.nodes) - {victim}:
            node.faults.drop(*victim.proxies)
            victim.faults.drop(*node.proxies)
    writer.check_recovery()


@pytest.mark.slow
def test_a_broker_without_descriptors_hands_over(new_cluster, tmp_path):
    cluster = new_cluster(gray=True)
    writer = Writer(cluster, RING)
    victim = cluster.node(wait_for(cluster.controller, "a controller") % 3 + 1)
    limits = resource.prlimit(victim.process.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(victim.process.pid, resource.RLIMIT_NOFILE, (10, limits[1]))
    wait_for(lambda: writer.write() and "(no-descriptors)" in victim.output.read_text(), "the withdrawal", 20, 0.1)
    writer.write()
    other = cluster.node(victim.number % 3 + 1)
    checks = {one["check"] for one in Doctor(tmp_path, f"127.0.0.1:{other.port}").look()["findings"]}
    assert "broker-unresponsive" in checks and "advertised-address" not in checks
    resource.prlimit(victim.process.pid, resource.RLIMIT_NOFILE, limits)
    writer.check_recovery()


@pytest.mark.slow
def test_the_last_broker_keeps_its_clients(new_cluster):
    cluster = new_cluster()
    writer = Writer(cluster, RING)
    for node in cluster.nodes[1:]:
        node.kill()
    writer.producer.produce("t", b"unreplicated", partition=0)
    with socket.create_connection(("127.0.0.1", cluster.node(1).port), timeout=16) as client:
        with pytest.raises(TimeoutError):
            client.recv(1)
