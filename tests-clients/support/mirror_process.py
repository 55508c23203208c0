"""`connect-mirror-maker` with short intervals and its health endpoints, and the nodes that it mirrors."""

import json
import subprocess
import urllib.error
import urllib.request

import confluent_kafka
import readers
from confluent_kafka.admin import AdminClient, ConfigResource, NewPartitions, NewTopic
from martlet_server import BINARY, free_port, wait_for

AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
              "allow.everyone.if.no.acl.found": "true"}
IDENTITY = {"replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy"}
SOURCE, CHECKPOINTS, HEARTBEATS = (f"Mirror{kind}Connector" for kind in ("Source", "Checkpoint", "Heartbeat"))


def numbers(first, end):
    return [b"%d" % number for number in range(first, end)]


class Site:
    """A running node with an authorizer, which allows everything that `deny` has not denied."""

    def __init__(self, server):
        self.server, self.bootstrap = server, server.bootstrap
        server.overrides |= AUTHORIZER | {"martlet.admin.listener": f"127.0.0.1:{free_port()}"}
        self.start()
        server.acls("--add --allow-principal User:* --operation All --topic * --group * --cluster")

    def start(self):
        self.server.start()
        self.admin = AdminClient({"bootstrap.servers": self.bootstrap, "log_level": 0})

    def deny(self, operation, resource):
        self.server.acls(f"--add --deny-principal User:* --operation {operation} {resource}")

    def allow(self, operation, resource):
        self.server.acls(f"--remove --force --deny-principal User:* --operation {operation} {resource}")

    def topics(self):
        """The partition counts by topic."""
        return {name: len(topic.partitions) for name, topic in self.admin.list_topics(timeout=30).topics.items()}

    def create(self, topic, values=(), **configs):
        config = {key.replace("_", "."): value for key, value in configs.items()}
        self.admin.create_topics([NewTopic(topic, 1, 1, config=config)])[topic].result(30)
        self.write(topic, values)

    def grow(self, topic, partitions):
        self.admin.create_partitions([NewPartitions(topic, partitions)])[topic].result(30)
        wait_for(lambda: self.topics()[topic] == partitions, "new partitions")

    def write(self, topic, values, partition=0):
        producer, errors = confluent_kafka.Producer({"bootstrap.servers": self.bootstrap}), []
        for value in values:
            producer.produce(topic, value, value, partition, on_delivery=lambda error, _: errors.append(error))
        assert producer.flush(30) == 0 and not any(errors), errors

    def read(self, topic):
        count = self.topics().get(topic, 0)
        return [one.value for one in readers.with_confluent(self.bootstrap, topic, count)] if count else []

    def config(self, topic, name):
        resource = ConfigResource("topic", topic)
        return self.admin.describe_configs([resource])[resource].result(30)[name].value

    def set_config(self, topic, setting):
        subprocess.run([BINARY, "configs", "--bootstrap-server", self.bootstrap, "--alter", "--topic", topic,
                        "--add-config", setting], check=True, capture_output=True)

    def consumer(self, group):
        return confluent_kafka.Consumer({"bootstrap.servers": self.bootstrap, "group.id": group})

    def commit(self, group, topic, offset):
        consumer = self.consumer(group)
        consumer.committed([confluent_kafka.TopicPartition(topic, 0)], 30)
        consumer.commit(offsets=[confluent_kafka.TopicPartition(topic, 0, offset)], asynchronous=False)
        consumer.close()

    def committed(self, group, topic):
        consumer = self.consumer(group)
        offset = consumer.committed([confluent_kafka.TopicPartition(topic, 0)], 30)[0].offset
        consumer.close()
        return offset


class MirrorProcess:
    """Mirrors from east to west, unless `properties` override that. A value of None removes a key."""

    def __init__(self, folder, sites, properties):
        self.port = free_port()
        factors = ("", "checkpoints.topic.", "heartbeats.topic.", "offset-syncs.topic.", "offset.storage.",
                   "status.storage.", "config.storage.")
        intervals = ("refresh.topics", "refresh.groups", "emit.checkpoints", "sync.group.offsets")
        settings = {
            "clusters": ", ".join(sites), "east->west.enabled": "true", "emit.heartbeats.enabled": "false",
            "sync.group.offsets.enabled": "true", "sync.topic.acls.enabled": "false", "offset.lag.max": 0,
            "offset.flush.interval.ms": 200, "offset.storage.partitions": 1, "status.storage.partitions": 1,
            "dedicated.mode.enable.internal.rest": "true", "listeners": f"http://127.0.0.1:{self.port}",
        } | {f"{alias}.bootstrap.servers": site.bootstrap for alias, site in sites.items()} | {
            f"{name}replication.factor": 1 for name in factors
        } | {f"{name}.interval.seconds": 1 for name in intervals} | properties
        file, self.output = folder / f"mm2-{self.port}.properties", folder / f"mm2-{self.port}.out"
        file.write_text("".join(f"{key}={value}\n" for key, value in settings.items() if value is not None))
        with open(self.output, "ab") as log:
            self.process = subprocess.Popen(
                [BINARY, "connect-mirror-maker", file], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def log(self):
        return self.output.read_text(errors="replace")

    def request(self, path, method="GET"):
        """Returns the status and the body, or (0, "") if the process is not listening."""
        assert self.process.poll() is None, self.log()[-3000:]
        try:
            request = urllib.request.Request(f"http://127.0.0.1:{self.port}{path}", method=method)
            with urllib.request.urlopen(request, timeout=60) as response:
                return response.status, response.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()
        except OSError:
            return 0, ""

    def status(self, connector=SOURCE, flow="east->west"):
        code, body = self.request(f"/connectors/{flow.replace('>', '%3E')}.{connector}/status")
        return json.loads(body) if code == 200 else {"connector": {"state": None}, "tasks": []}

    def trace(self, connector=SOURCE, flow="east->west"):
        """The errors of a connector's discovery."""
        return self.status(connector, flow)["connector"].get("trace") or ""

    def until(self, condition, what, seconds=90):
        try:
            return wait_for(condition, what, seconds, interval=0.1)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.log()[-4000:]}") from None

    def reports(self, *texts, connector=SOURCE, flow="east->west"):
        self.until(lambda: all(text in self.trace(connector, flow) for text in texts), f"trace with {texts}")
        assert self.status(connector, flow)["connector"]["state"] == "RUNNING"

    def recovers(self, connector=SOURCE, flow="east->west"):
        def is_healthy():
            status = self.status(connector, flow)
            return all(part["state"] == "RUNNING" and not part.get("trace")
                       for part in [status["connector"], *status["tasks"]])

        self.until(is_healthy, f"healthy {connector}")

    def copies(self, site, topic, values):
        """Waits until a topic has exactly these values. A task that restarts may repeat some."""
        self.until(lambda: set(site.read(topic)) == set(values), f"records in {topic}")

    def kill(self):
        self.process.kill()
        self.process.wait()
