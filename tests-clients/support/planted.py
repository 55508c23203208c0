"""What goes wrong in clusters, planted for `martlet doctor` to find."""

import asyncio
import contextlib
import http.server
import json
import os
import re
import resource
import ssl
import struct
import subprocess
import threading
import time
import urllib.request

import confluent_kafka
import wire
from confluent_kafka import TopicPartition
from confluent_kafka.admin import (
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewTopic,
)
from martlet_server import BINARY, wait_for


class Doctor:
    """`martlet doctor` on one cluster."""

    def __init__(self, folder, bootstrap, *options):
        self.bootstrap, self.options = bootstrap, options
        # Commands of remedies are run as they are printed.
        (folder / "bin").mkdir(parents=True, exist_ok=True)
        link = folder / "bin" / "martlet"
        if not link.exists():
            link.symlink_to(BINARY)
        self.environment = os.environ | {"PATH": f"{link.parent}:{os.environ['PATH']}"}

    def look(self, *options):
        """All that it prints with --json."""
        done = subprocess.run(
            [BINARY, "doctor", "--bootstrap-server", self.bootstrap, "--seconds", "1", "--json",
             *self.options, *options], check=False, capture_output=True, text=True, timeout=120)
        assert done.returncode in (0, 1, 3), done.stderr
        seen = json.loads(done.stdout)
        assert seen["healthy"] == (done.returncode == 0) and (done.returncode == 1) == bool(seen["findings"])
        return seen

    def finds(self, *expected, options=(), seconds=30):
        """Waits until it finds what is expected, (check, subject) each, and nothing else."""
        deadline = time.monotonic() + seconds
        while True:
            findings = self.look(*options)["findings"]
            found = {(one["check"], one["subject"]) for one in findings}
            if found == set(expected):
                return findings
            assert time.monotonic() < deadline, (expected, findings)

    def mends(self, check, subject, **patience):
        """Expects one finding, runs its command, and expects none."""
        finding, = self.finds((check, subject), **patience)
        done = subprocess.run(
            finding["command"], shell=True, check=False, capture_output=True, text=True,
            timeout=120,
            env=self.environment)
        assert done.returncode == 0, f"{finding['command']}: {done.stdout}{done.stderr}"
        self.finds(**patience)


class Clients:
    """What applications do."""

    def __init__(self, bootstrap):
        self.bootstrap = bootstrap
        self.admin = AdminClient({"bootstrap.servers": bootstrap})
        self.producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap, "acks": "all"})

    def create(self, topic, partitions=1, replicas=3, assignment=None, **configs):
        configs = {key.replace("_", "."): str(value) for key, value in configs.items()}
        places = {"replica_assignment": assignment} if assignment else {
            "replication_factor": replicas}
        wanted = NewTopic(topic, len(assignment or []) or partitions, config=configs, **places)
        self.admin.create_topics([wanted])[topic].result(30)

    def delete(self, *topics):
        for future in self.admin.delete_topics(list(topics)).values():
            future.result(30)

    def produce(self, topic, count, partitions=1, size=20, age=0, key=None):
        """As many records in turn to the partitions, `age` seconds old."""
        now = int(1000 * (time.time() - age))
        for number in range(count):
            self.producer.produce(
                topic, b"." * size, key, partition=number % partitions, timestamp=now)
            self.producer.poll(0)
        assert self.producer.flush(60) == 0

    def consumer(self, group):
        return confluent_kafka.Consumer({
            "bootstrap.servers": self.bootstrap, "group.id": group, "enable.auto.commit": False,
            "auto.offset.reset": "earliest"})

    def commit(self, group, topic, offset, partition=0):
        consumer = self.consumer(group)
        consumer.commit(offsets=[TopicPartition(topic, partition, offset)], asynchronous=False)
        consumer.close()

    def delete_records(self, topic, before):
        place = TopicPartition(topic, 0, before)
        self.admin.delete_records([place])[place].result(30)

    def set_broker(self, number, key, value):
        entry = ConfigEntry(key, str(value), incremental_operation=AlterConfigOpType.SET)
        resource = ConfigResource("broker", str(number), incremental_configs=[entry])
        self.admin.incremental_alter_configs([resource])[resource].result(30)

    def forget(self, group):
        self.admin.delete_consumer_groups([group])[group].result(30)

    @contextlib.contextmanager
    def traffic(self, topic, reader=None):
        """Records that come all the time, and a consumer that reads them and commits nothing."""
        done = threading.Event()

        def run():
            while not done.is_set():
                self.producer.produce(topic, b"more", partition=0)
                self.producer.poll(0)
                if reader:
                    reader.poll(0.05)
                else:
                    done.wait(0.05)

        if reader:
            reader.subscribe([topic])
            wait_for(lambda: (reader.poll(0.1), reader.assignment())[1], "assignment")
        thread = threading.Thread(target=run)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()
            assert self.producer.flush(30) == 0
            if reader:
                reader.close()


def hanging_transaction(clients, port, topic):
    """A record of a transaction that has ended already: it was under way for too long, and no
    coordinator will write a marker after it."""
    identifier = "late"
    producer = confluent_kafka.Producer({
        "bootstrap.servers": clients.bootstrap, "transactional.id": identifier,
        "transaction.timeout.ms": 5000})
    producer.init_transactions(30)
    producer.begin_transaction()
    producer.produce(topic, b"in time", partition=0)
    producer.commit_transaction(30)

    def described():
        out = subprocess.run(
            [BINARY, "transactions", "describe", "--transactional-id", identifier, "--json",
             "--bootstrap-server", clients.bootstrap], capture_output=True, text=True, check=True)
        found, = json.loads(out.stdout)
        return found if found["state"] == "CompleteCommit" else None

    state = wait_for(described, "complete transaction")
    batch = wire.record_batch(
        [b"too late"], attributes=0x10, producer=state["producerId"],
        epoch=state["producerEpoch"], sequence=1)
    name, transaction = topic.encode(), identifier.encode()
    body = struct.pack(">h", len(transaction)) + transaction
    body += struct.pack(">hiih", -1, 30_000, 1, len(name)) + name
    body += struct.pack(">iii", 1, 0, len(batch)) + batch
    with wire.connect(port) as connection:
        connection.sendall(wire.request(0, 7, 1, body))
        error, _ = wire.produce_result(wire.read_frame(connection))
    assert error == 0, error


@contextlib.contextmanager
def few_files(process):
    """The process may open hardly more files than it has open."""
    limits = resource.prlimit(process.pid, resource.RLIMIT_NOFILE)
    few = len(os.listdir(f"/proc/{process.pid}/fd")) * 5 // 4
    resource.prlimit(process.pid, resource.RLIMIT_NOFILE, (few, limits[1]))
    yield
    resource.prlimit(process.pid, resource.RLIMIT_NOFILE, limits)


@contextlib.contextmanager
def wrong_clock(port, seconds):
    """Relays a node's metrics as if its clock were ahead; the port to ask instead."""

    class Relay(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            with urllib.request.urlopen(f"http://127.0.0.1:{port}{self.path}") as answer:
                text = answer.read().decode()
            text = re.sub(
                r"^martlet_time_seconds (\S+)",
                lambda found: f"martlet_time_seconds {float(found[1]) + seconds}", text, flags=re.MULTILINE)
            self.send_response(200)
            self.end_headers()
            self.wfile.write(text.encode())

        def log_message(self, *_):
            pass

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Relay)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield server.server_port
    server.shutdown()
    server.server_close()


@contextlib.contextmanager
def full_disk(folder):
    """A file that leaves a twelfth of the disk free, which is above martlet.disk.min.free.bytes."""
    space = os.statvfs(folder)
    path = folder / "filler"
    with open(path, "wb") as file:
        os.posix_fallocate(
            file.fileno(), 0, space.f_bavail * space.f_frsize - space.f_blocks * space.f_frsize // 12)
    yield
    path.unlink()


class EncryptedListener:
    """Puts TLS before a node: decrypts what comes to `port` and hands it on."""

    def __init__(self, folder, port, target, days):
        self.certificate = folder / "certificate.pem"
        key = folder / "key.pem"
        subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", str(days),
             "-subj", "/CN=node", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key,
             "-out", self.certificate], check=True, capture_output=True)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.certificate, key)
        self.target = target
        self.loop = asyncio.new_event_loop()
        self.server = self.loop.run_until_complete(
            asyncio.start_server(self.relay, "127.0.0.1", port, ssl=context))
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)
        self.thread.start()

    async def relay(self, reader, writer):
        with contextlib.suppress(OSError):
            node_reader, node_writer = await asyncio.open_connection("127.0.0.1", self.target)
            await asyncio.gather(copy(reader, node_writer), copy(node_reader, writer))

    def close(self):
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        self.server.close()


async def copy(reader, writer):
    with contextlib.suppress(OSError):
        while data := await reader.read(1 << 16):
            writer.write(data)
            await writer.drain()
    writer.close()
