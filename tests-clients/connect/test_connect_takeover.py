"""Apache Kafka's Java worker and Martlet's take over each other's config, offset and status topics."""

import collections
import json
import shutil
import subprocess

import pytest
import readers
from connect_worker import DistributedWorker, source
from java_programs import OPTIONS
from martlet_server import wait_for
from postgres_server import PASSWORD, PostgresServer
from suites import ROOT

pytestmark = pytest.mark.slow
JARS = f"{ROOT}/.build/java/*:{ROOT}/.build/java/connect/*"
TIMEOUT = 180


class JavaWorker:
    """A Java worker with the group and the internal topics of a Martlet worker."""

    def __init__(self, ours):
        self.ours = ours
        self.process = None
        self.output = ours.folder / "java.out"

    def start(self):
        properties = self.ours.properties | {"plugin.discovery": "service_load"}
        del properties["offset.storage.file.filename"]
        command = ["java", *OPTIONS, "-cp", JARS, ROOT / "tests-clients/java/connect/JavaWorker.java"]
        with open(self.output, "ab") as output:
            self.process = subprocess.Popen(
                [*command, self.ours.write("java.properties", properties)], stdin=subprocess.PIPE,
                stdout=subprocess.PIPE, stderr=output, text=True, cwd=self.ours.folder)

    def run(self, command):
        print(command, file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        assert line, self.output.read_text()[-3000:]
        return line.split()

    def create(self, config):
        assert self.run(f"create {self.ours.write('connector.properties', config)}") == [config["name"]]

    def states(self, name):
        return self.run(f"states {name}")

    def stop(self):
        self.process.stdin.close()
        assert self.process.wait(TIMEOUT) == 0, self.output.read_text()[-3000:]


@pytest.fixture
def workers(tmp_path, server, new_topic):
    ours = DistributedWorker(tmp_path / "workers", server.bootstrap, new_topic())
    java = JavaWorker(ours)
    yield java, ours
    ours.kill()
    if java.process is not None:
        java.process.kill()
        java.process.wait()


@pytest.fixture
def postgres():
    server = PostgresServer()
    yield server
    server.stop()
    shutil.rmtree(server.folder)


def sink(name, topic, file):
    return {"name": name, "connector.class": "FileStreamSink", "topics": topic, "file": file}


def lines(file):
    return file.read_text().splitlines() if file.exists() else []


def wait_for_states(worker, name, state):
    wait_for(lambda: worker.states(name) == [state, state], f"{state} {name}", TIMEOUT, interval=0.1)


def test_files_continue_in_both_directions(workers, worker, new_topic, tmp_path):
    java, ours = workers
    topic, written = new_topic(), []
    given, copy, held, beside = (tmp_path / name for name in ["given", "copy", "held", "beside"])

    def write():
        new = [f"line {len(written) + number}" for number in range(100)]
        with open(given, "a") as file:
            file.write("".join(f"{line}\n" for line in new))
        written.extend(new)

    def wait_for_copy(file):
        wait_for(lambda: written[-1] in lines(file), f"last line:\n{ours.tail()}", TIMEOUT)
        assert lines(file) == written

    java.start()
    java.create(sink(f"held-{topic}", topic, held))
    wait_for_states(java, f"held-{topic}", "RUNNING")
    java.run(f"pause held-{topic}")
    wait_for_states(java, f"held-{topic}", "PAUSED")
    write()
    java.create(source("source", topic, given))
    java.create(sink(f"copy-{topic}", topic, copy))
    wait_for_copy(copy)
    # A Martlet worker runs beside the Java one, and reads its records.
    worker.start(sink(f"beside-{topic}", topic, beside))
    wait_for_copy(beside)
    for old, new in [(java, ours), (ours, java)]:
        old.stop()
        write()
        new.start()
        write()
        wait_for_copy(copy)
        wait_for_states(new, "source", "RUNNING")
        wait_for_states(new, f"held-{topic}", "PAUSED")
    java.stop()
    assert (lines(copy), lines(held)) == (written, [])


def test_change_capture_continues_in_both_directions(workers, postgres, server, new_topic):
    java, ours = workers
    prefix, count = new_topic(), 0
    postgres.sql("postgres", "CREATE TABLE rows (id int PRIMARY KEY)")

    def insert():
        nonlocal count
        postgres.sql("postgres", f"INSERT INTO rows SELECT generate_series({count}, {count + 49})")
        count += 50

    def events():
        records = readers.with_confluent(server.bootstrap, prefix, 1)
        return [(event["op"], event["after"]["id"]) for event in (json.loads(one.value)["payload"] for one in records)]

    def wait_for_rows():
        wait_for(lambda: {row for _, row in events()} == set(range(count)), f"rows:\n{ours.tail()}", TIMEOUT, 0.5)

    insert()
    java.start()
    java.create({
        "name": "rows", "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
        "database.hostname": "127.0.0.1", "database.port": postgres.port, "database.user": "postgres",
        "database.password": PASSWORD, "database.dbname": "postgres", "topic.prefix": prefix,
        "plugin.name": "pgoutput", "transforms": "route",
        "transforms.route.type": "io.debezium.transforms.ByLogicalTableRouter",
        "transforms.route.topic.regex": ".*", "transforms.route.topic.replacement": prefix})
    wait_for_rows()
    insert()
    wait_for_rows()
    for old, new in [(java, ours), (ours, java)]:
        old.stop()
        insert()
        new.start()
        wait_for_rows()
        insert()
        wait_for_rows()
        repeats = sorted(row for row, times in collections.Counter(row for _, row in events()).items() if times > 1)
        print(f"repeated after the handover to {type(new).__name__}: {repeats}")
    java.stop()
    # Neither worker repeats the snapshot.
    assert sorted(row for op, row in events() if op == "r") == list(range(50))
    print(f"{len(events()) - count} of {count} rows were repeated")
