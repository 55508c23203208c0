"""A cluster under load while its nodes are killed, paused, cut off, wiped and moved about, and
while their disks hang, fill up or are damaged.

SEED=7 ROUNDS=200 NODES=5 make chaos draws two hundred faults by that seed. With TLS=1 nodes show each other
certificates, and renewing them is one of the faults. FAULTS=hang_disk,damage runs the named faults in turn.
"""

import json
import os
import random
import subprocess
import time

import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from certificates import Authority
from fault_proxy import FaultProxy
from file_damage import batches, flip_record, log_bytes, segments
from martlet_server import BINARY, free_port, wait_for
from numbered_load import Follower, JavaProgram, Load, ProgramLoad, SwiftProgram, check

SEED = os.environ.get("SEED", "chaos")
ROUNDS = int(os.environ.get("ROUNDS", "6"))
NODES = int(os.environ.get("NODES", "3"))
LONGEST_PAUSE = float(os.environ.get("LONGEST_PAUSE", "5"))
TLS = os.environ.get("TLS") == "1"
FAULTS = os.environ.get("FAULTS", "").replace(",", " ").split()
PARTITIONS = 6
UP_SECONDS = 60
# The longest pause of writes after a leader's disk hangs.
HAND_OVER_SECONDS = 15
MIN_FREE_BYTES = 512 << 20
CLUSTER = {"proxied": True, "gray": True, "martlet.disk.min.free.bytes": MIN_FREE_BYTES}


class Faults:
    """Each method is one fault and its end; healing is waited for by the caller."""

    def __init__(self, cluster, chance, authority, loads):
        self.cluster, self.chance, self.authority, self.loads = cluster, chance, authority, loads
        # A node that no fault kills or stops.
        self.spared = None

    def all(self):
        return [self.kill, self.kill_the_controller, self.pause, self.cut_off, self.wipe,
                self.rolling_restart, self.move_leaders, self.reassign, self.hang_disk, self.slow_disk,
                self.fill_disks, self.cut_one_way, self.refuse_connections, self.damage,
                self.kill_all] + [self.renew_certificates] * TLS

    def any_node(self):
        return self.chance.choice(self.cluster.nodes)

    def unspared(self):
        return self.others(self.spared)

    def tool(self, name, *arguments):
        """Returns a tool's output."""
        command = [BINARY, name, "--bootstrap-server", self.cluster.bootstrap, *self.cluster.tool_options, *arguments]
        done = subprocess.run(command, check=False, capture_output=True, text=True, timeout=60)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def any_leader(self):
        return self.cluster.node(self.cluster.leader("load", self.chance.randrange(PARTITIONS)))

    def others(self, node):
        return [other for other in self.cluster.nodes if other is not node]

    def await_writes(self, seconds=UP_SECONDS):
        """Waits until each partition has acknowledged a record that is produced from now on."""
        produced = [(load, load.count) for load in self.loads]
        wait_for(lambda: all(load.acknowledged_count() > count for load, count in produced),
                 "writes to all partitions", seconds, interval=0.05)

    def end_gray_faults(self):
        for node in self.cluster.nodes:
            node.faults.end()

    def rest(self, longest=2.0):
        time.sleep(self.chance.uniform(0.1, longest))  # the fault's own time, not a wait for a state

    def kill(self, node=None):
        node = node if node in self.unspared() else self.chance.choice(self.unspared())
        node.kill()
        self.rest()
        node.spawn_again()

    def kill_the_controller(self):
        # Ask a broker, because the controllers' listeners may require a certificate.
        status = self.tool("metadata-quorum", "describe", "--status").split()
        self.kill(self.cluster.node(int(status[status.index("LeaderId:") + 1])))

    def pause(self):
        node = self.any_node()
        node.pause()
        self.rest(LONGEST_PAUSE)
        node.resume()

    def cut_off(self):
        node = self.any_node()
        node.cut_off()
        self.rest(LONGEST_PAUSE)
        node.heal()

    def wipe(self):
        node = self.chance.choice(self.unspared())
        node.kill()
        node.wipe()
        node.spawn_again()

    def rolling_restart(self):
        for node in self.unspared():
            node.stop()
            node.spawn_again()
            self.cluster.healed()

    def move_leaders(self):
        self.tool("leader-election", "--election-type", "preferred", "--all-topic-partitions")

    def reassign(self):
        """Each partition to three nodes drawn anew, in a new order."""
        numbers = [node.number for node in self.cluster.nodes]
        plan = {"version": 1, "partitions": [
            {"topic": "load", "partition": p, "replicas": self.chance.sample(numbers, 3)}
            for p in range(PARTITIONS)]}
        path = self.cluster.folder / "plan.json"
        path.write_text(json.dumps(plan))
        command = ["reassign-partitions", "--reassignment-json-file", path]
        self.tool(*command, "--execute")
        wait_for(lambda: "still in progress" not in self.tool(*command, "--verify"), "end of the reassignment", 60)

    def hang_disk(self):
        self.any_leader().faults.hang_disk(writes=self.chance.random() < 0.3)
        self.await_writes(HAND_OVER_SECONDS)
        self.rest()
        self.end_gray_faults()

    def slow_disk(self):
        self.any_leader().faults.slow_disk(self.chance.uniform(0.05, 1))
        self.rest(LONGEST_PAUSE)
        self.await_writes()
        self.end_gray_faults()

    def fill_disks(self):
        """Writes continue with one full disk. With all disks full, no node exits."""
        nodes = self.cluster.nodes if self.chance.random() < 0.3 else [self.any_leader()]
        logged = [(node, node.output.stat().st_size) for node in nodes]
        for node in nodes:
            node.faults.fill_disk(free=MIN_FREE_BYTES * 3 // 4)
        wait_for(lambda: all(b"the disk is full" in node.output.read_bytes()[size:] for node, size in logged),
                 "report of the full disk", UP_SECONDS, interval=0.1)
        if len(nodes) == 1:
            self.await_writes()
        self.rest()
        self.end_gray_faults()

    def cut_one_way(self):
        """Silently drops the connections to a leader from the other nodes, or those from it."""
        node, is_inbound = self.any_leader(), self.chance.random() < 0.5
        for other in self.others(node):
            source, target = (other, node) if is_inbound else (node, other)
            source.faults.drop(*target.proxies)
        self.await_writes()
        self.end_gray_faults()

    def refuse_connections(self):
        node = self.any_node()
        for other in self.others(node):
            node.faults.refuse(*other.proxies)
            other.faults.refuse(*node.proxies)
        self.rest(LONGEST_PAUSE)
        self.end_gray_faults()

    def damage(self):
        """Damages a different batch on up to three replicas, and waits for their original bytes.

        It uses a topic without consumers, because a fetch may fail until the repair."""
        nodes = [node for node in self.cluster.nodes if segments(node, "archive")]
        intact = log_bytes(nodes[0], "archive")
        offsets = [batch.offset for path in segments(nodes[0], "archive") for batch in batches(path)]
        count = self.chance.randint(1, len(nodes))
        for node, offset in zip(self.chance.sample(nodes, count), self.chance.sample(offsets, count), strict=True):
            path = [path for path in segments(node, "archive") if int(path.stem) <= offset][-1]
            flip_record(path, [batch.offset for batch in batches(path)].index(offset))
        self.tool("scrub", "start", "--topic", "archive")

        def is_repaired():
            try:
                return all(log_bytes(node, "archive") == intact for node in nodes)
            except FileNotFoundError:  # a repair is replacing the segment
                return False

        wait_for(is_repaired, "repair", UP_SECONDS, interval=0.2)

    def kill_all(self):
        """Writes resume before the last node returns."""
        last = self.chance.choice(self.unspared())
        for node in self.unspared():
            node.kill()
        for node in self.unspared():
            if node is not last:
                self.rest(1)
                node.spawn_again()
        self.await_writes()
        last.spawn_again()

    def renew_certificates(self):
        self.authority.sign("node")


def encrypted(new_cluster, authority):
    """A cluster whose nodes reach each other by listeners with TLS, and need certificates for it."""
    authority.sign("node")
    cluster = new_cluster(NODES, **CLUSTER, **{
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:SSL,CONTROLLER:SSL",
        "inter.broker.listener.name": "INTERNAL", "ssl.client.auth": "required",
        "ssl.keystore.location": authority.path("node.store.pem"),
        "ssl.truststore.location": authority.path("ca.pem")})
    for node in cluster.nodes:
        port = free_port()
        node.proxies.append(FaultProxy(port))
        own = {"listeners": port, "advertised.listeners": node.proxies[-1].port}
        node.write_config({
            key: f"{node.overrides[key]},INTERNAL://127.0.0.1:{port}" for key, port in own.items()})
    return cluster


def fill_archive(cluster):
    """Writes the topic that `damage` uses, and returns its load."""
    archive = Load(cluster, "archive", 0, pause=0.01, burst=50)
    archive.start()
    wait_for(lambda: archive.count > 7000, "three segments", UP_SECONDS)
    archive.ending.set()
    archive.join()
    return archive


@pytest.mark.slow
@pytest.mark.soak_only
def test_nothing_acknowledged_is_lost_doubled_or_reordered(new_cluster, java, request, tmp_path):
    chance = random.Random(SEED)
    authority = Authority(tmp_path / "certificates")
    cluster = encrypted(new_cluster, authority) if TLS else new_cluster(NODES, **CLUSTER)
    cluster.start()
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    topics = {"load": PARTITIONS, "java": 1, "swift": 1}
    for name, partitions in (topics | {"archive": 1}).items():
        wanted = NewTopic(name, partitions, 3, config={"segment.bytes": "1048576"})
        admin.create_topics([wanted])[name].result(30)
    cluster.healed()
    archive = fill_archive(cluster)
    # A wiped node copies all of it through the proxies, also in the last round.
    loads = [Load(cluster, "load", partition, pause=0.2, burst=5) for partition in range(PARTITIONS)]
    follower = Follower(cluster, "load", PARTITIONS)
    for thread in (*loads, follower):
        thread.start()
    writers = [
        ProgramLoad(
            JavaProgram(java, "NumberedLoad", cluster.bootstrap, "java", 0), "java", 0),
        ProgramLoad(SwiftProgram("load", cluster.bootstrap, "swift", 0), "swift", 0)]
    followers = [
        (topic, program) for topic, partitions in topics.items() for program in (
            JavaProgram(java, "FollowTopic", cluster.bootstrap, topic, partitions),
            SwiftProgram("follow", cluster.bootstrap, topic, partitions))]
    for program in (*(load.program for load in writers), *(program for _, program in followers)):
        request.addfinalizer(program.close)
    faults = Faults(cluster, chance, authority, loads)
    faults.await_writes()
    for number in range(ROUNDS):
        fault = getattr(faults, FAULTS[number % len(FAULTS)]) if FAULTS else chance.choice(faults.all())
        begun = time.monotonic()
        print(f"{number + 1}: {fault.__name__}", end="", flush=True)
        fault()
        cluster.healed(UP_SECONDS)
        faults.await_writes()
        print(f", healed after {time.monotonic() - begun:.1f} s, "
              f"longest pause {max(load.take_longest_pause() for load in loads):.2f} s", flush=True)
    for load in loads:
        load.ending.set()
    for load in (*loads, *writers):
        load.join()
    follower.ending.set()
    follower.join()
    assert [*follower.failed, *(failure for load in loads for failure in load.failed)] == []
    followed = {topic: [] for topic in topics}
    for topic, program in followers:
        followed[topic].append([tuple(map(int, line)) for line in program.lines()])
    check(cluster, loads, [follower.lines, *followed["load"]])
    check(cluster, [archive])
    for load in writers:
        check(cluster, [load], followed[load.topic])
    print(f"{ROUNDS} rounds, {sum(load.count for load in (*loads, *writers))} records")
    cluster.stop()
