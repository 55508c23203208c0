"""The MQTT source against a real Mosquitto, with the configs that people have for Confluent's."""

import collections
import concurrent.futures
import pathlib
import signal
import subprocess
import uuid

import confluent_kafka
import pytest
import readers
import suites
from certificates import Authority
from martlet_server import free_port, wait_for

USER, PASSWORD = "martlet", "secret"
COUNT = 6_000


class Mosquitto:
    """It keeps all messages for who is away, and its sessions while it runs or, if persistent, as last saved."""

    def __init__(self, folder, is_persistent=False, settings=""):
        self.folder = pathlib.Path(folder)
        self.port, self.tls_port = free_port(), free_port()
        authority = Authority(self.folder / "tls")
        authority.sign("server")
        self.trusted = authority.path("ca.pem")
        passwords = self.folder / "passwords"
        self.environment = suites.environment(suites.tree("mosquitto"))
        subprocess.run(["mosquitto_passwd", "-b", "-c", passwords, USER, PASSWORD], check=True, env=self.environment)
        self.config = self.folder / "mosquitto.conf"
        self.config.write_text(
            f"user root\nmax_queued_messages 0\nallow_anonymous false\npassword_file {passwords}\n"
            f"persistence {str(is_persistent).lower()}\npersistence_location {self.folder}/\n"
            f"listener {self.port} 127.0.0.1\n{settings}"
            f"listener {self.tls_port} 127.0.0.1\ncertfile {authority.path('server.pem')}\n"
            f"keyfile {authority.path('server.key')}\n")
        self.process = None

    def start(self):
        with open(self.folder / "mosquitto.out", "ab") as output:
            self.process = subprocess.Popen(
                ["mosquitto", "-c", self.config], stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                env=self.environment)
        wait_for(lambda: self.publish("test", "", check=False).returncode == 0, "answer of Mosquitto")
        return self

    def publish(self, topic, *lines, qos=1, check=True):
        """Sends a message for each line."""
        command = ["mosquitto_pub", "-h", "127.0.0.1", "-p", str(self.port), "-u", USER, "-P", PASSWORD]
        command += ["-i", f"publisher-{uuid.uuid4().hex}"]
        return subprocess.run(
            [*command, "-t", topic, "-q", str(qos), "-l"], input="".join(f"{line}\n" for line in lines),
            text=True, capture_output=True, check=check, timeout=60, env=self.environment)

    def save(self):
        """Has it write its sessions and their messages to a new file."""
        saved = self.folder / "mosquitto.db"
        saved.unlink(missing_ok=True)
        self.process.send_signal(signal.SIGUSR1)
        wait_for(saved.exists, "database of Mosquitto", 120)

    def kill(self):
        if self.process is not None and self.process.poll() is None:
            self.process.kill()
            self.process.wait()


@pytest.fixture(scope="module")
def mosquitto(tmp_path_factory):
    server = Mosquitto(tmp_path_factory.mktemp("mosquitto")).start()
    yield server
    server.kill()


def source(name, mosquitto, topics, topic, **more):
    return {
        "name": name, "connector.class": "io.confluent.connect.mqtt.MqttSourceConnector", "tasks.max": "1",
        "mqtt.server.uri": f"tcp://127.0.0.1:{mosquitto.port}", "mqtt.topics": topics, "kafka.topic": topic,
        "mqtt.username": USER, "mqtt.password": PASSWORD, "mqtt.qos": "1",
        "key.converter": "org.apache.kafka.connect.storage.StringConverter",
        "value.converter": "org.apache.kafka.connect.converters.ByteArrayConverter",
        "confluent.topic.bootstrap.servers": "localhost:9092", "confluent.license": "",
    } | {name.replace("_", "."): value for name, value in more.items()}


def size(server, topic):
    consumer = confluent_kafka.Consumer({"bootstrap.servers": server.bootstrap, "group.id": "size"})
    try:
        return consumer.get_watermark_offsets(confluent_kafka.TopicPartition(topic, 0), timeout=20)[1]
    finally:
        consumer.close()


def wait_for_subscription(mosquitto, mqtt_topic, server, topic, worker):
    """Sends messages until one arrives."""
    def arrives():
        mosquitto.publish(mqtt_topic, "probe")
        return size(server, topic)
    wait_for(arrives, f"first record:\n{worker.tail()}")


def records(server, topic):
    return [one for one in readers.with_confluent(server.bootstrap, topic, 1) if one.value != b"probe"]


@pytest.mark.parametrize("qos", [0, 1, 2])
def test_messages_become_records(mosquitto, worker, server, new_topic, qos):
    topic = new_topic()
    tls = {
        "mqtt.server.uri": f"ssl://localhost:{mosquitto.tls_port}", "mqtt.ssl.trust.store.path": mosquitto.trusted}
    name = f"qos{qos}"
    worker.start(source(name, mosquitto, f"{name}/+/load", topic, mqtt_qos=str(qos), **(tls if qos == 2 else {})))
    wait_for_subscription(mosquitto, f"{name}/x/load", server, topic, worker)
    mosquitto.publish(f"{name}/one/load", "hä", "llo", qos=2)
    wait_for(lambda: len(records(server, topic)) == 2, f"two records:\n{worker.tail()}")
    first, second = records(server, topic)
    assert (first.key.decode(), first.value.decode(), second.value) == (f"{name}/one/load", "hä", b"llo")
    headers = dict(first.headers)
    assert headers["mqtt.qos"] == str(qos).encode() and headers["mqtt.retained"] == b"false"


@pytest.mark.parametrize("qos", [1, 2])
def test_nothing_is_lost_when_the_worker_is_killed(mosquitto, worker, server, new_topic, qos):
    topic = new_topic()
    name = f"numbers{qos}"
    config = source(name, mosquitto, f"{name}/#", topic, mqtt_qos=str(qos), mqtt_clean_session_enabled="false")
    worker.start(config)
    wait_for_subscription(mosquitto, name, server, topic, worker)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        publisher = pool.submit(mosquitto.publish, name, *range(COUNT), qos=qos)
        for least in [COUNT // 4, COUNT // 2]:
            wait_for(lambda least=least: size(server, topic) > least, f"some records:\n{worker.tail()}")
            worker.kill()
            worker.start(config)
        publisher.result()

    def numbers():
        return [int(one.value) for one in records(server, topic)]

    def send_last(number):
        """It comes behind all that Mosquitto has for the worker."""
        mosquitto.publish(name, number, qos=qos)
        wait_for(lambda: number in numbers(), f"record {number}:\n{worker.tail()}", 60)
        worker.stop()
        return numbers()

    before = send_last(COUNT)
    assert set(before) == set(range(COUNT + 1))
    seen = collections.defaultdict(list)
    for one in records(server, topic):
        seen[one.value].append(dict(one.headers)["mqtt.duplicate"])
    # Twice came only what Mosquitto sent again. How much is up to it: it has thousands in flight, and a kill costs the
    # acknowledgements that it has yet to read.
    assert all(flag == b"true" for flags in seen.values() for flag in flags[1:])
    # By now it has read one for each message.
    worker.start(config)
    assert send_last(COUNT + 1) == [*before, COUNT + 1]


def test_tasks_share_a_subscription(mosquitto, worker, server, new_topic):
    topic = new_topic()
    worker.start(source("shared", mosquitto, "$share/group/work", topic, tasks_max="2"))
    wait_for_subscription(mosquitto, "work", server, topic, worker)
    mosquitto.publish("work", *range(100))
    wait_for(lambda: len(records(server, topic)) >= 100, "all records")
    assert sorted(int(one.value) for one in records(server, topic)) == list(range(100))
    assert worker.states("shared") == ["RUNNING"] * 3


@pytest.mark.mosquitto
def test_task_outlives_its_server(tmp_path, worker, server, new_topic):
    topic = new_topic()
    mosquitto = Mosquitto(tmp_path).start()
    try:
        worker.start(source("restart", mosquitto, "t", topic, errors_retry_delay_max_ms="500"))
        wait_for_subscription(mosquitto, "t", server, topic, worker)
        mosquitto.kill()
        wait_for(lambda: "retriable error" in worker.tail(), "retry")
        wait_for(lambda: "retrying" in str(worker.get("/connectors/restart/status")), "error in the status", 60)
        before = size(server, topic)
        mosquitto.start()

        def arrives():
            mosquitto.publish("t", "probe")
            return size(server, topic) > before

        wait_for(arrives, f"record after the restart:\n{worker.tail()}")
        wait_for(lambda: "retrying" not in str(worker.get("/connectors/restart/status")), "clean status", 60)
        assert worker.states("restart") == ["RUNNING", "RUNNING"]
    finally:
        mosquitto.kill()


@pytest.mark.mosquitto
def test_a_strict_server_gets_a_client_id_and_lowers_the_qos(tmp_path, worker, server, new_topic):
    topic = new_topic()
    mosquitto = Mosquitto(tmp_path, settings="allow_zero_length_clientid false\nmax_qos 1\n").start()
    try:
        worker.start(source("strict", mosquitto, "t", topic, mqtt_qos="2"))
        wait_for_subscription(mosquitto, "t", server, topic, worker)
        assert "granted QoS 1 instead of mqtt.qos=2 for t" in worker.tail()
    finally:
        mosquitto.kill()


def test_mistakes_name_the_key(mosquitto, worker, server):
    worker.start(source("password", mosquitto, "t", "t", mqtt_password="wrong"))
    worker.wait_for_trace("password", "mqtt.username=martlet")
    for change, texts in [
            ({"mqtt.topics": "a#"}, ["mqtt.topics", "a#", "last level"]),
            ({"mqtt.server.uri": "ws://host"}, ["mqtt.server.uri", "ws://host", "tcp://host:1883"])]:
        config = source("wrong", mosquitto, "t", "t") | change
        message = worker.call("POST", "/connectors", {"name": "wrong", "config": config}, 400)["message"]
        assert all(text in message for text in texts), message
