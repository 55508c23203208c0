"""Measures a release server and prints a Markdown table (docs/reference/performance.md).

Sizes by environment: GB=10 of 1 KiB messages, TOPIC_PARTITIONS=10000, ROUNDS=3 (medians of so many),
SECONDS=10 of each round trip, RESTORED=10000000 keys of a state, ONLY="cold_start throughput" (all parts without it).
`GB=1 TOPIC_PARTITIONS=1000 ROUNDS=1 SECONDS=3 make bench` is a quick run.
"""

import contextlib
import os
import pathlib
import shutil
import statistics
import subprocess
import sys
import tempfile
import threading
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests-clients/support"))

from confluent_kafka import Producer  # noqa: E402
from confluent_kafka.admin import (  # noqa: E402
    AclBinding, AclOperation, AclPermissionType, AdminClient, ResourcePatternType, ResourceType)

import clusters  # noqa: E402
import connect_load  # noqa: E402
import consumer_group  # noqa: E402
import crowd  # noqa: E402
import floors  # noqa: E402
import gateway as http_gateway  # noqa: E402
import group_load  # noqa: E402
import live  # noqa: E402
import quiet  # noqa: E402
import streams_load  # noqa: E402
import wire  # noqa: E402
from certificates import Authority  # noqa: E402
from martlet_server import Server, free_port  # noqa: E402
from prometheus import get  # noqa: E402
from topics import acknowledged, create  # noqa: E402

GB = float(os.environ.get("GB", "10"))
PARTITIONS = int(os.environ.get("TOPIC_PARTITIONS", "10000"))
ROUNDS = int(os.environ.get("ROUNDS", "3"))
SECONDS = int(os.environ.get("SECONDS", "10"))
RESTORED = int(os.environ.get("RESTORED", "10000000"))
SIZE, RATE = 1024, 1000
COUNT = int(GB * 1e9 / SIZE)
LOAD = ROOT / ".build/bench/load"
LEAST = ROOT / ".build/bench/least"
TRANSACTIONS = ROOT / ".build/bench/transactions"
LIBRDKAFKA = ROOT / ".build/bench/client"
SWIFT = ROOT / ".build/release/client-load"
rows = []


def row(what, unit, target, values):
    values = [value for value in values if value is not None]
    line = (what, f"{statistics.median(values):.3g} {unit}", target,
            f"{min(values):.3g}-{max(values):.3g}")
    rows.append(line)
    print("  ", *line, file=sys.stderr, flush=True)


def load(*arguments, **options):
    done = subprocess.run([LOAD, *map(str, arguments)], check=True, stdout=subprocess.PIPE, **options)
    return [float(word) for word in done.stdout.split()]


def cold_start(folder):
    first, again, idle = [], [], []
    for number in range(5 * ROUNDS):
        server = Server(folder / f"cold-{number}")
        first.append(server.start() * 1000)
        server.stop()
        again.append(server.start() * 1000)
        if number < ROUNDS:
            time.sleep(2)  # what is idle is measured after a while of nothing
            idle.append(server.resident_bytes() / 1e6)
        server.stop()
    row("cold start to first ApiVersions answer, formatted directory", "ms", "< 50", again)
    row("cold start to first ApiVersions answer, empty directory", "ms", "", first)
    row("idle resident memory", "MB", "< 30", idle)


def produce_cpu(folder):
    """Server CPU seconds per GB taken in with martlet.durability=replicated."""
    server = Server(folder, **{"martlet.durability": "replicated"})
    server.start()
    create(server.bootstrap, ["flood"], 4)
    before = server.cpu_seconds()
    load("produce", server.bootstrap, "flood", 4, COUNT, SIZE, 1)
    spent = (server.cpu_seconds() - before) / GB
    server.stop()
    shutil.rmtree(server.folder)
    return spent


def throughput(folder):
    figures = {name: [] for name in (
        "in", "replicated", "floor", "out", "rate in", "rate out", "memory", "restart", "record")}
    for number in range(ROUNDS):
        figures["floor"] += load("floor", folder / "floor", int(GB * 1000))
        (folder / "floor").unlink()
        figures["replicated"].append(produce_cpu(folder / f"replicated-{number}"))
        server = Server(folder / f"load-{number}")
        server.start()
        create(server.bootstrap, ["flood"], 4)
        for mode, extra in (("in", ["produce", SIZE, 1]), ("out", ["consume"])):
            before = server.cpu_seconds()
            seconds, = load(extra[0], server.bootstrap, "flood", 4, COUNT, *extra[1:])
            figures[mode].append((server.cpu_seconds() - before) / GB)
            figures["rate " + mode].append(GB * 1000 / seconds)
            if mode == "in":
                figures["memory"].append(server.resident_bytes() / 1e6)
        server.kill()
        figures["restart"].append(server.start() * 1000)
        figures["record"].append(figures["restart"][-1] + acknowledged(server.port, "flood", 0) * 1000)
        server.stop()
        shutil.rmtree(server.folder)
    row("CPU of the least server in C: socket to page cache", "s/GB", "", figures["floor"])
    row("server CPU, produce of 1 KiB messages, acks=1, flushed", "s/GB", "<= 0.7", figures["in"])
    row("the same, replicated", "s/GB", "<= 0.7", figures["replicated"])
    row("server CPU, fetch", "s/GB", "<= 0.3", figures["out"])
    row("produce, client on the same cores", "MB/s", "", figures["rate in"])
    row("fetch, client on the same cores", "MB/s", "", figures["rate out"])
    row(f"resident memory after {GB:g} GB produced", "MB", "< 150", figures["memory"])
    row(f"restart with {GB:g} GB of log after kill -9, to first answer", "ms", "< 1000",
        figures["restart"])
    row("the same, to first acknowledged record", "ms", "", figures["record"])


def tls(folder):
    """What encryption costs the server for each GB, beside plaintext and the machine's own AES-GCM."""
    authority = Authority(folder / "certificates")
    authority.sign("node")
    trusting = os.environ | {"LOAD_CA": authority.path("ca.pem")}
    costs = {}
    for number in range(ROUNDS):
        plain, encrypted = free_port(), free_port()
        server = Server(folder / f"tls-{number}", plain, **{
            "listeners": f"PLAINTEXT://127.0.0.1:{plain},SSL://127.0.0.1:{encrypted}",
            "ssl.keystore.location": authority.path("node.store.pem"),
            "martlet.durability": "replicated"})
        server.start()
        ways = [(plain, os.environ), (encrypted, trusting)]
        # By turns: the page cache serves the first one better.
        for port, environment in ways if number % 2 else reversed(ways):
            topic = f"flood-{port}"
            create(server.bootstrap, [topic], 4)
            for mode, extra in (("produce", [SIZE, 1]), ("consume", [])):
                before = server.cpu_seconds()
                load(mode, f"127.0.0.1:{port}", topic, 4, COUNT, *extra, env=environment)
                costs.setdefault((mode, port == encrypted), []).append(
                    (server.cpu_seconds() - before) / GB)
        server.stop()
        shutil.rmtree(server.folder)
    speed = subprocess.run(
        ["openssl", "speed", "-elapsed", "-seconds", "2", "-bytes", "16384", "-evp", "aes-256-gcm"],
        check=True, capture_output=True, text=True).stdout.split()[-1]
    row("AES-256-GCM of OpenSSL on one core", "s/GB", "", [1e6 / float(speed.rstrip("k"))])
    for (mode, is_encrypted), found in sorted(costs.items()):
        row(f"server CPU, {mode}, {'TLS' if is_encrypted else 'plaintext'}", "s/GB", "", found)


def access_rules(folder):
    """What rules cost small requests: two nodes by turns, of which one has them."""
    request, count = wire.produce("trip", 0, wire.record_batch([b"x" * 100])), 200_000
    servers, costs = [], ([], [])
    for number, settings in enumerate(({}, {
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "allow.everyone.if.no.acl.found": "true"})):
        server = Server(folder / f"rules-{number}", **{"martlet.durability": "replicated"} | settings)
        server.start()
        create(server.bootstrap, ["trip"], 1)
        acknowledged(server.port, "trip", 0)
        servers.append(server)
    rule = AclBinding(ResourceType.TOPIC, "trip", ResourcePatternType.LITERAL, "User:ANONYMOUS", "*",
                      AclOperation.WRITE, AclPermissionType.ALLOW)
    admin = AdminClient({"bootstrap.servers": servers[1].bootstrap})
    admin.create_acls([rule])[rule].result(30)
    for _ in range(10 * ROUNDS):
        for server, found in zip(servers, costs):
            before = server.cpu_seconds()
            load("flood", server.port, 4, 16, count, input=request)
            found.append((server.cpu_seconds() - before) / count * 1e6)
    for server in servers:
        server.stop()
    row("server CPU, small produce request", "us", "", costs[0])
    row("the same with access rules, by pairs", "%", "< 102",
        [100 * ruled / free for free, ruled in zip(*costs)])


def idle_connections(folder):
    """Memory of connections that have sent a small request."""
    server, count = Server(folder / "connections"), 3000
    server.start()
    with contextlib.ExitStack() as stack:
        before = server.resident_bytes()
        for _ in range(count):
            connection = stack.enter_context(wire.connect(server.port))
            connection.sendall(wire.request(18, 0, 1, b""))
            wire.read_frame(connection)
        row("memory of an idle connection", "KB", "< 16", [(server.resident_bytes() - before) / count / 1e3])
    server.stop()


def strangers(folder):
    """What a client notices of others who connect and never log in, beside the same at a bare listener."""
    bare, plain, secured = free_port(), free_port(), free_port()
    server = Server(folder / "strangers", plain, **{
        "listeners": f"PLAINTEXT://127.0.0.1:{plain},SASL_PLAINTEXT://127.0.0.1:{secured}",
        "sasl.enabled.mechanisms": "SCRAM-SHA-256", "martlet.durability": "replicated"})
    server.start()
    create(server.bootstrap, ["trip"], 1)
    acknowledged(server.port, "trip", 0)
    request = wire.produce("trip", 0, wire.record_batch([b"x" * 100]))
    with subprocess.Popen([LOAD, "listen", str(bare)]) as listener:
        for what, command in (("as many connections as the machine opens", ["storm", SECONDS + 2]),
                              ("10000 connections of a byte a second", ["drip", 10_000, SECONDS + 2])):
            seen = {bare: [], secured: []}
            for port in [bare, secured] * ROUNDS:
                others = subprocess.Popen(
                    [LOAD, command[0], str(port), *map(str, command[1:])], stdout=subprocess.DEVNULL)
                time.sleep(1)  # Until all have come.
                seen[port].append(load("roundtrip", plain, RATE, RATE * SECONDS, input=request)[1])
                others.wait()
            row(f"p99 of a client beside {what}, at a bare listener", "us", "", seen[bare])
            row("the same, at the node", "us", f"< {2 * statistics.median(seen[bare]):.0f} (twice)", seen[secured])
        listener.kill()
    row("most memory of that node", "MB", "", [server.peak_resident_bytes() / 1e6])
    server.stop()


def round_trips(folder):
    file = folder / "fdatasync"
    samples = [load("fdatasync", file, RATE, RATE * SECONDS, SIZE) for _ in range(ROUNDS)]
    file.unlink()
    disk = statistics.median(p99 for _, p99 in samples)
    row("fdatasync of a 1 KiB append, p50", "us", "", [p50 for p50, _ in samples])
    row("fdatasync of a 1 KiB append, p99", "us", "", [p99 for _, p99 in samples])
    request = wire.produce("trip", 0, wire.record_batch([b"x" * SIZE]))
    for durability, target in (("replicated", "< 300"), ("flushed", f"< {2 * disk:.0f} (2 x fdatasync)")):
        server = Server(folder / durability, **{"martlet.durability": durability})
        server.start()
        create(server.bootstrap, ["trip"], 1)
        acknowledged(server.port, "trip", 0)
        bare = [load("roundtrip", server.port, RATE, RATE * SECONDS, input=request)
                for _ in range(ROUNDS)]
        through = [load("latency", server.bootstrap, "trip", RATE, RATE * SECONDS, SIZE)
                   for _ in range(ROUNDS)]
        server.stop()
        for name, figures in (("bare socket", bare), ("librdkafka", through)):
            row(f"produce round trip, {durability}, {name}, p50", "us", "", [p50 for p50, _ in figures])
            row(f"produce round trip, {durability}, {name}, p99", "us", target,
                [p99 for _, p99 in figures])


def requests(folder):
    """What kinds of requests cost, beside the least server and a peer."""
    for line in floors.compare(folder, LEAST, load, ROUNDS):
        row(*line)


def many_producers(folder):
    for durability in ("replicated", "flushed"):
        for line in crowd.measure(folder, durability, ROUNDS):
            row(*line)


def idle(folder):
    for line in quiet.idle(folder, 3 * SECONDS):
        row(*line)


def live_records(folder):
    for line in live.relayed(folder, load, ROUNDS, SECONDS):
        row(*line)


def quiet_partitions(folder):
    for line in clusters.quiet_partitions(folder, load, PARTITIONS, ROUNDS, SECONDS):
        row(*line)


def cold_reader(folder):
    for line in quiet.cold_reader(folder, LOAD, LEAST, load, GB, ROUNDS):
        row(*line)


def many_segments(folder):
    for line in quiet.many_segments(folder, ROUNDS):
        row(*line)


def compaction(folder):
    for line in quiet.compaction(folder, load, GB):
        row(*line)


def gateway(folder):
    for line in http_gateway.measure(folder, load, ROUNDS, SECONDS):
        row(*line)


def transactions(folder):
    for durability, target in (("replicated", "> 5000"), ("flushed", "")):
        server = Server(folder / f"transactions-{durability}", **{"martlet.durability": durability})
        server.start()
        create(server.bootstrap, ["small"], 12)
        # Has the coordinator's topic made.
        Producer({"bootstrap.servers": server.bootstrap, "transactional.id": "first"}
                 ).init_transactions(60)
        figures, cores = [], []
        for _ in range(ROUNDS):
            cpu = server.cpu_seconds()
            done = subprocess.run(
                [TRANSACTIONS, str(server.port), "small", "12", "64", str(SECONDS)], check=True,
                stdout=subprocess.PIPE)
            cores.append((server.cpu_seconds() - cpu) / SECONDS)
            figures.append([float(word) for word in done.stdout.split()])
        server.stop()
        what = f"transactions of one record, 64 producers, {durability}"
        row(what, "/s", target, [rate for rate, _, _ in figures])
        row(f"{what}, p99", "ms", "", [p99 for _, _, p99 in figures])
        row(f"{what}, server", "cores", "", cores)


def offset_commits(folder):
    for durability in ("replicated", "flushed"):
        server = Server(folder / f"commits-{durability}", **{"martlet.durability": durability})
        server.start()
        create(server.bootstrap, ["commits"], 1)
        group_load.found_coordinator(server.port, "commits")
        request = group_load.commit_request("commits", "commits", 0, 1)
        load("flood", server.port, 8, 32, 20_000, input=request)
        rates, costs = [], []
        for _ in range(ROUNDS):
            before, count = server.cpu_seconds(), 50_000 * SECONDS // 5
            seconds, _ = load("flood", server.port, 8, 32, count, input=request)
            rates.append(count / seconds)
            costs.append(count / (server.cpu_seconds() - before))
        server.stop()
        row(f"offset commits of one partition, {durability}, client on the same cores", "/s", "", rates)
        row(f"offset commits for each second of server CPU, {durability}", "/s", ">= 50000", costs)


def heartbeats(folder):
    server = Server(folder / "beats", **{"group.initial.rebalance.delay.ms": 1000})
    server.start()
    frames = group_load.form_groups(server.port, 1000, 10)
    shares = []
    for _ in range(ROUNDS):
        beat = subprocess.Popen(
            [LOAD, "beat", str(server.port), "3000", str(SECONDS)], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE)
        beat.stdin.write(b"".join(frames))
        beat.stdin.close()
        assert beat.stdout.readline() == b"connected\n"
        before = server.cpu_seconds()
        answers, errors = map(int, beat.stdout.readline().split())
        shares.append(100 * (server.cpu_seconds() - before) / SECONDS)
        assert beat.wait() == 0
        assert errors == 0 and answers > 0.9 * len(frames) * SECONDS / 3, (answers, errors)
    server.stop()
    row("1000 groups of 10 members, a heartbeat each in 3 s, 10000 connections", "% of a core", "< 15", shares)


def many_partitions(folder):
    server = Server(folder / "many")
    server.start()
    idle = server.resident_bytes() / 1e6
    per_topic = min(1000, PARTITIONS)
    topics = [f"many-{number}" for number in range(PARTITIONS // per_topic)]
    for topic in topics:
        create(server.bootstrap, [topic], per_topic)
    server.stop()
    starts, ready, memory, files = [], [], [], []
    for _ in range(ROUNDS):
        starts.append(server.start(120) * 1000)
        ready.append(starts[-1] + acknowledged(server.port, topics[-1], per_topic - 1) * 1000)
        memory.append((server.resident_bytes() / 1e6 - idle) * 1000 / PARTITIONS)
        files.append(server.open_files())
        server.stop(120)
    row(f"{PARTITIONS} partitions: start to first answer", "ms", "< 2000", starts)
    row(f"{PARTITIONS} partitions: start to first acknowledged record", "ms", "", ready)
    row(f"{PARTITIONS} partitions: resident memory of each", "KB", "< 20", memory)
    row(f"{PARTITIONS} partitions: open files", "", "", files)


def scrapes(folder):
    """What a scrape of PARTITIONS partitions and PARTITIONS / 10 groups takes, and takes from others."""
    admin = free_port()
    server = Server(folder / "scraped", martlet_admin_listener=f"127.0.0.1:{admin}")
    server.start()
    per_topic = min(1000, PARTITIONS)
    topics = [f"many-{number}" for number in range(PARTITIONS // per_topic)]
    for topic in topics:
        create(server.bootstrap, [topic], per_topic)
    create(server.bootstrap, ["trip"], 1)
    acknowledged(server.port, "trip", 0)
    groups = [f"group-{number}" for number in range(PARTITIONS // 10)]
    for number in range(min(len(groups), 200)):
        group_load.found_coordinator(server.port, groups[number])
    with wire.connect(server.port, 60) as connection:
        for number in range(PARTITIONS):
            connection.sendall(group_load.commit_request(
                groups[number // 10], topics[number // per_topic], number % per_topic, 0))
            wire.read_frame(connection)
    request = wire.produce("trip", 0, wire.record_batch([b"x" * SIZE]))

    def scrape():
        begun = time.monotonic()
        status, _, text = get(admin, "/metrics")
        assert status == 200 and text.count("kafka_consumergroup_lag{") == PARTITIONS
        return 1000 * (time.monotonic() - begun)

    def slowest():
        return load("roundtrip", server.port, RATE, RATE * SECONDS, input=request)[1]

    def scrape_each_second(ended):
        while not ended.wait(1):
            scrape()

    scrape()
    took = [scrape() for _ in range(5 * ROUNDS)]
    alone, watched = [], []
    for _ in range(ROUNDS):
        alone.append(slowest())
        ended = threading.Event()
        watcher = threading.Thread(target=scrape_each_second, args=[ended])
        watcher.start()
        watched.append(slowest())
        ended.set()
        watcher.join()
    server.stop()
    what = f"{PARTITIONS} partitions, {len(groups)} groups"
    row(f"{what}: a scrape", "ms", "< 200", took)
    row(f"{what}: produce round trip, bare socket, p99", "us", "", alone)
    row("the same, with a scrape each second", "us", "", watched)


def consumer_groups(folder):
    settled = []
    for number in range(ROUNDS):
        server = Server(folder / f"groups-{number}", **consumer_group.SETTINGS)
        server.start()
        create(server.bootstrap, ["group"], 1000)
        settled.append(
            consumer_group.settle_after_losing_half(server.port, "group", 1000, 100) * 1000)
        server.stop()
    row("KIP-848 group of 100 over 1000 partitions: settled after 50 are lost", "ms", "< 5000",
        settled)


def streams(_):
    for line in streams_load.in_the_driver(ROUNDS, 2_000_000, 100_000):
        row(*line)


def streams_on_disk(folder):
    for line in streams_load.in_the_driver(ROUNDS, 2 * RESTORED, RESTORED, folder / "states-of-jobs"):
        row(*line)


def streams_on_a_node(folder):
    for line in streams_load.on_a_node(folder, ROUNDS, int(GB * 1e6)):
        row(*line)


def restore(folder):
    for line in streams_load.restore(folder, RESTORED):
        row(*line)


def connectors(folder):
    """A Connect worker between a node, PostgreSQL and a bucket."""
    for line in connect_load.rows_of_postgres(folder, ROUNDS, SECONDS, int(GB * 1e5)):
        row(*line)
    for line in connect_load.files_for_s3(folder, ROUNDS, int(GB * 1e5)):
        row(*line)


def image_scale(folder):
    """One controller's image of large clusters, 1000 brokers, replication factor 3."""
    tool = ROOT / ".build/release/imagescale"
    for partitions in (10_000, 100_000, 1_000_000):
        runs = [subprocess.run([tool, str(partitions)], check=True, stdout=subprocess.PIPE)
                for _ in range(ROUNDS)]
        memory, reading, deciding, replaying, writing, _ = zip(
            *([float(word) for word in run.stdout.split()] for run in runs))
        what = f"image of {partitions} partitions on 1000 brokers"
        row(f"{what}: memory of each", "bytes", "", memory)
        row(f"{what}: load from a snapshot", "ms", "< 10000", reading)
        row(f"{what}: decide over the loss of a broker", "ms", "", deciding)
        row(f"{what}: replay that decision", "ms", "", replaying)
        row(f"{what}: write a snapshot", "ms", "", writing)


def replication(folder):
    for line in clusters.replication(folder, load, ROUNDS, GB):
        row(*line)


def many_replicas(folder):
    for line in clusters.many_replicas(folder, 2 * PARTITIONS, SECONDS):
        row(*line)


def swift_client(folder):
    """MartletClient and librdkafka by turns: the same records, to and from the same node."""
    server = Server(folder / "client", **{"martlet.durability": "replicated"})
    server.start()
    clients = {"Swift": SWIFT, "librdkafka": LIBRDKAFKA}
    figures = {}

    def run(name, mode, *arguments):
        done = subprocess.run([clients[name], mode, server.bootstrap, *map(str, arguments)],
                              check=True, stdout=subprocess.PIPE)
        first, second = map(float, done.stdout.split())
        figures.setdefault((mode, *arguments[2:], name), []).append((first, second))

    counts = {100: int(GB * 2e6), 1024: int(GB * 4e5)}
    for number in range(ROUNDS):
        for size, count in counts.items():
            for name in clients:
                topic = f"{name}-{size}-{number}"
                create(server.bootstrap, [topic], 1)
                run(name, "produce", topic, count, size)
                run(name, "consume", topic, count, size)
        for name in clients:
            create(server.bootstrap, [f"trip-{name}-{number}"], 1)
            run(name, "latency", f"trip-{name}-{number}", 1000 * SECONDS, 100)
    server.stop()
    for mode in ("produce", "consume"):
        for size in counts:
            for name in clients:
                found = figures[mode, size, name]
                row(f"{mode}, {size} B records, {name}", "/s", "", [rate for rate, _ in found])
                row("the same, CPU of the client", "ns/record", "", [cost for _, cost in found])
    for name in clients:
        found = figures["latency", 100, name]
        row(f"round trip with linger 0, {name}, p50", "us", "", [p50 for p50, _ in found])


PARTS = (cold_start, idle, round_trips, requests, many_producers, live_records, cold_reader, many_segments, compaction,
         gateway, tls, access_rules, idle_connections, strangers, transactions, offset_commits, heartbeats,
         many_partitions, scrapes, consumer_groups, swift_client, streams, streams_on_disk, streams_on_a_node, restore,
         connectors, image_scale, replication, quiet_partitions, many_replicas, throughput)


def chosen():
    names = os.environ.get("ONLY", "").split()
    unknown = set(names) - {part.__name__ for part in PARTS}
    if unknown:
        sys.exit(f"ONLY names {' '.join(sorted(unknown))}: there are {' '.join(p.__name__ for p in PARTS)}")
    return [part for part in PARTS if not names or part.__name__ in names]


def main():
    LOAD.parent.mkdir(parents=True, exist_ok=True)
    for program in (LOAD, LEAST, TRANSACTIONS, LIBRDKAFKA):
        source = ROOT / f"bench/{program.name}.c"
        subprocess.run(["gcc", "-O2", "-Wall", "-o", program, source, "-lrdkafka"], check=True)
    with tempfile.TemporaryDirectory(dir=LOAD.parent) as name:
        folder = pathlib.Path(name)
        for part in chosen():
            part(folder)
    print("| what | median | target | range |\n|---|---|---|---|")
    for line in rows:
        print("| " + " | ".join(line) + " |")


main()
