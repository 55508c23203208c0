"""`martlet doctor` on real clusters: nothing on a healthy one, and each point alone once planted."""

import subprocess

import confluent_kafka
import linking
import planted
import pytest
from gray_faults import GrayFaults
from martlet_server import free_port, wait_for
from planted import Clients, Doctor

SETTINGS = {
    # Compaction that stands for 10 s is a finding, and a transaction that is open for longer.
    "log.cleaner.backoff.ms": 40, "transaction.max.timeout.ms": 5000,
    "transaction.partition.verification.enable": "false",
    "replica.lag.time.max.ms": 5000, "leader.imbalance.check.interval.seconds": 1,
}


@pytest.fixture
def small_disk(tmp_path):
    folder = tmp_path / "small"
    folder.mkdir()
    mount = ["mount", "-t", "tmpfs", "-o", "size=400m", "tmpfs", str(folder)]
    if subprocess.run(mount, check=False, capture_output=True).returncode != 0:
        pytest.skip("may not mount a tmpfs here")
    yield folder
    subprocess.run(["umount", "-l", str(folder)], check=True)


def started(new_cluster, size=3, own=lambda node: {}, **settings):
    """A cluster whose nodes answer HTTP; `own` gives settings of a node."""
    cluster = new_cluster(size, gray=True, **settings)
    for node in cluster.nodes:
        node.faults.empty_disk()
        node.metrics = free_port()
        node.write_config(
            SETTINGS | {"martlet.admin.listener": f"127.0.0.1:{node.metrics}"}
            | own(node))
    cluster.start()
    return cluster


@pytest.fixture
def cluster(new_cluster, small_disk):
    """Three nodes, the third on a small disk, with a topic that a group has read."""
    cluster = started(
        new_cluster,
        own=lambda node: {"log.dirs": small_disk / "data"} if node.number == 3 else {})
    clients = Clients(cluster.bootstrap)
    clients.create("orders", 6)
    clients.produce("orders", 600, partitions=6)
    for partition in range(6):
        clients.commit("readers", "orders", 100, partition)
    cluster.healed()
    return cluster


@pytest.fixture
def clients(cluster):
    return Clients(cluster.bootstrap)


@pytest.fixture
def doctor(cluster, tmp_path):
    return Doctor(tmp_path, cluster.bootstrap)


def test_points_of_a_running_cluster(cluster, clients, doctor, small_disk, tmp_path):
    healthy = doctor.look()
    assert healthy == {"healthy": True, "status": "healthy", "findings": [], "notChecked": []}
    topics(clients, doctor)
    groups(cluster, clients, doctor)
    machines(cluster, clients, doctor, small_disk)
    skew(clients, doctor)
    # The last one, for it takes a while to heal.
    cluster.nodes[2].kill()
    doctor.finds(("broker-away", "broker 3"), ("voter-away", "controller 3"))


def topics(clients, doctor):
    clients.create("strict", min_insync_replicas=4)
    doctor.mends("min-insync-replicas", "topic strict")
    clients.create("alone", replicas=1, min_insync_replicas=1)
    doctor.mends("one-replica", "topic alone")
    clients.create("unclean", unclean_leader_election_enable="true")
    doctor.mends("unclean-elections", "topic unclean")
    clients.create("hot", 3)
    clients.produce("hot", 10_000)
    doctor.finds(("hot-partition", "topic hot"))
    clients.delete("strict", "alone", "unclean", "hot")


def groups(cluster, clients, doctor):
    clients.create("events")
    with clients.traffic("events", clients.consumer("careless")):
        doctor.finds(("never-commits", "group careless"))
    clients.delete("events")
    clients.create("old")
    clients.produce("old", 10, age=120)
    clients.commit("slow", "old", 0)
    with clients.traffic("old"):
        doctor.finds(("lag-grows", "group slow"))
    clients.forget("slow")
    clients.create("short", retention_ms=3_600_000)
    clients.produce("short", 10, age=3_300)
    clients.commit("late", "short", 0)
    doctor.mends("losing-records", "group late")
    clients.delete_records("short", 5)
    doctor.mends("offset-out-of-range", "group late")
    planted.hanging_transaction(clients, cluster.node(cluster.leader("old")).port, "old")
    doctor.mends("hanging-transaction", "partition old-0")
    clients.forget("late")
    clients.delete("old", "short")


def machines(cluster, clients, doctor, small_disk):
    with planted.wrong_clock(cluster.nodes[1].metrics, 90) as port:
        # The clocks of brokers 1 and 3 agree, so the faster response decides which one is named.
        pairs = [[("clocks-apart", "brokers 1 and 2")], [("clocks-apart", "brokers 2 and 3")]]
        wait_for(
            lambda: [(one["check"], one["subject"])
                     for one in doctor.look("--metrics", f"2=127.0.0.1:{port}")["findings"]] in pairs,
            "finding about the clock of broker 2", 30)
    with planted.few_files(cluster.nodes[1].process):
        doctor.finds(("file-descriptors", "broker 2"))
    with planted.full_disk(small_disk):
        doctor.finds(("disk-nearly-full", "broker 3"))
    # Compaction may read and write next to nothing, and has something to do.
    clients.set_broker(2, "log.cleaner.io.max.bytes.per.second", 1)
    clients.create(
        "compacted", cleanup_policy="compact", segment_bytes=1 << 20, min_cleanable_dirty_ratio=0)
    clients.produce("compacted", 30, size=100_000, key="same")
    doctor.mends("cleaner", "broker 2")
    clients.delete("compacted")
    # A throttle is left behind, and a broker has much to catch up with.
    clients.create(
        "throttled", assignment=[[1, 2, 3]], follower_replication_throttled_replicas="*")
    clients.set_broker(2, "follower.replication.throttled.rate", 1)
    cluster.nodes[1].stop()
    for _ in range(2):
        clients.produce("throttled", 100, size=10_000)
    cluster.nodes[1].start()
    wait_for(lambda: cluster.lagging() == {("throttled", 0)}, "one replica out of sync")
    doctor.mends("out-of-sync", "broker 2")
    clients.delete("throttled")


def skew(clients, doctor):
    clients.create("heavy", assignment=[[3, 1]])
    clients.produce("heavy", 300, size=100_000)
    doctor.finds(("byte-skew", "broker 3"))
    clients.delete("heavy")
    clients.create("led", assignment=[[1, 2, 3]] * 12)
    doctor.mends("leader-skew", "broker 1")


def test_points_of_configurations(new_cluster, tmp_path):
    """One node of three is set up badly, in ways that do not disturb each other."""
    outside = [free_port() for _ in range(3)]

    def listeners(node, advertised):
        """One more listener, for clients alone."""
        key, name = "listener.security.protocol.map", "OUTSIDE://127.0.0.1"
        return {
            key: node.overrides[key] + ",OUTSIDE:PLAINTEXT",
            "listeners": f"{node.overrides['listeners']},{name}:{outside[node.number - 1]}",
            "advertised.listeners":
                f"{node.overrides['advertised.listeners']},{name}:{outside[advertised - 1]}"}

    cluster = started(new_cluster, own=lambda node: listeners(node, node.number))
    doctor = Doctor(tmp_path, f"127.0.0.1:{outside[0]}")
    doctor.finds()
    node = cluster.nodes[2]
    good = node.overrides

    def restart(settings):
        node.stop()
        node.write_config(good | settings)
        node.start()
        cluster.healed()

    restart({
        "log.dirs": f"{node.folder}/data,{node.folder}/more", "log.cleaner.enable": "false",
        "unclean.leader.election.enable": "true", "background.threads": 5, "log.retenton.ms": 1000,
        "listeners": good["listeners"].replace(
            f"PLAINTEXT://127.0.0.1:{node.port}", f"PLAINTEXT://0.0.0.0:{node.port}")})
    findings = {one["check"]: one for one in doctor.finds(
        ("shared-disk", "broker 3"), ("cleaner", "broker 3"), ("unclean-elections", "cluster"),
        ("ignored-setting", "broker 3"), ("open-listener", "broker 3"))}
    cause = findings["ignored-setting"]["cause"]
    assert "log.retenton.ms" in cause and "background.threads" not in cause
    # Clients are told the address of another broker, or a name that nobody knows.
    address = f"127.0.0.1:{outside[2]}"
    for wrong, cause in [
            (f"127.0.0.1:{outside[1]}", "another broker"), ("nowhere.invalid:9092", "resolve")]:
        restart({"advertised.listeners": good["advertised.listeners"].replace(address, wrong)})
        finding, = doctor.finds(("advertised-address", "broker 3"))
        assert cause in finding["cause"]


def test_points_of_a_quorum_of_two(new_cluster, tmp_path):
    cluster = started(
        new_cluster, 2, default_replication_factor=2, min_insync_replicas=1,
        offsets_topic_replication_factor=1, transaction_state_log_replication_factor=1)
    clients = Clients(cluster.bootstrap)
    clients.create("orders", replicas=2)
    doctor = Doctor(tmp_path, cluster.bootstrap)
    doctor.finds(("even-voters", "quorum"))
    clients.commit("readers", "orders", 0)
    doctor.finds(("even-voters", "quorum"), ("one-replica", "topic __consumer_offsets"))
    confluent_kafka.Producer({
        "bootstrap.servers": cluster.bootstrap, "transactional.id": "one",
        "transaction.timeout.ms": 5000}).init_transactions(30)
    doctor.finds(
        ("even-voters", "quorum"), ("one-replica", "topic __consumer_offsets"),
        ("one-replica", "topic __transaction_state"))


def test_a_certificate_near_its_end(new_server, tmp_path):
    port = free_port()
    server = new_server(
        advertised_listeners=f"PLAINTEXT://127.0.0.1:{port}",
        martlet_admin_listener=f"127.0.0.1:{free_port()}")
    GrayFaults(server).empty_disk()
    server.start()
    config = tmp_path / "client.properties"
    for days, expected in [(29, [("certificate", f"127.0.0.1:{port}")]), (31, [])]:
        listener = planted.EncryptedListener(tmp_path, port, server.port, days)
        config.write_text(
            f"security.protocol=SSL\nssl.truststore.type=PEM\n"
            f"ssl.truststore.location={listener.certificate}\n")
        Doctor(tmp_path, f"127.0.0.1:{port}", "--command-config", config).finds(*expected)
        listener.close()


def test_unknown_is_not_reported_as_healthy(new_server, tmp_path):
    server = new_server(martlet_admin_listener="")
    GrayFaults(server).empty_disk()
    server.start()

    def run(*options):
        command = [planted.BINARY, "doctor", "--bootstrap-server", server.bootstrap, *options]
        done = subprocess.run(command, check=False, capture_output=True, text=True, timeout=60)
        return done.returncode, done.stdout.splitlines()[-1].split(":")[0]

    assert run() == (0, "Health unknown")
    assert Doctor(tmp_path, server.bootstrap).look()["status"] == "unknown"
    assert run("--metrics", f"1=127.0.0.1:{free_port()}") == (3, "Health unknown")
    closed = f"http://127.0.0.1:{free_port()}"
    Doctor(tmp_path, server.bootstrap, "--connect", closed).finds(("worker-unreachable", f"worker {closed}"))


def test_a_minimum_above_the_replicas_accepts_writes(new_server, tmp_path):
    server = new_server(martlet_admin_listener="")
    GrayFaults(server).empty_disk()
    server.start()
    linking.create_topic(server, "strict", config={"min.insync.replicas": 2})
    assert not linking.write(server, "strict", ["accepted"], settings={"acks": "all"})
    finding, = Doctor(tmp_path, server.bootstrap).finds(("min-insync-replicas", "topic strict"))
    assert "writes with acks=all are accepted" in finding["effect"]


def test_who_cannot_look_says_so(tmp_path):
    done = subprocess.run(
        [planted.BINARY, "doctor", "--bootstrap-server", f"127.0.0.1:{free_port()}"],
        check=False, capture_output=True, text=True, timeout=60)
    assert done.returncode == 2 and "a Kafka node is running" in done.stderr and not done.stdout
