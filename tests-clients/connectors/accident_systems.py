"""The external systems of test_connector_accidents.py, each with one connector.

The connector reaches its system through a proxy and as a user of its own, so that the load and the checks continue
while the connector is denied or cut off. The configs keep the default timeouts and retry limits.
"""

import json
import shutil
import signal
import subprocess
import urllib.request

import activemq_server
import test_mqtt
from fault_proxy import FaultProxy
from martlet_server import free_port, wait_for
from mysql_server import USER as MYSQL_USER
from mysql_server import MySQLServer
from object_store import SeaweedFS
from opensearch_server import OpenSearch
from postgres_server import PostgresServer
from rabbitmq_server import RabbitMQ
from search_server import call
from web_server import WebServer

USER, PASSWORD = "connect", "first-password"
# The topic that a sink reads, and the only one that a source writes numbers to.
TOPIC = "numbers"
# The load arrives in batches of this many consecutive numbers.
BATCH = 20
STRINGS = "org.apache.kafka.connect.storage.StringConverter"


class System:
    """A source's system has `feed(numbers)` and `decode(value)`; a sink's has `found()`.

    `deny()` and `allow()` change the connector's access, and `denial` is a part of the error that results.
    """

    is_sink = False
    # A part of the error with which the task may fail, at a documented limit of retries.
    limit = None

    def __init__(self, port, cleanup):
        self.proxy = FaultProxy(port)
        self.address = f"127.0.0.1:{self.proxy.port}"
        cleanup.callback(self.proxy.close)

    @staticmethod
    def encode(number):
        """Returns the value of a sink's record."""
        return json.dumps({"schema": {"type": "struct", "fields": [{"field": "n", "type": "int64"}]},
                           "payload": {"n": number}})

    def prepare(self):
        """Waits until the running connector will receive all of the load."""

    def disconnect(self):
        """Ends the connections that were authenticated with an earlier password."""
        self.proxy.cut()
        wait_for(lambda: not self.proxy.links, "closed connections")
        self.proxy.heal()


def routed(config):
    """Sends a source's records to TOPIC."""
    return config | {
        "transforms": "route", "transforms.route.type": "org.apache.kafka.connect.transforms.RegexRouter",
        "transforms.route.regex": f".*{TOPIC}", "transforms.route.replacement": TOPIC}


class Postgres(System):
    denial = "permission denied"

    def __init__(self, folder, bootstrap, cleanup):
        self.server = PostgresServer()
        cleanup.callback(shutil.rmtree, self.server.folder)
        cleanup.callback(self.server.stop, "immediate")
        super().__init__(self.server.port, cleanup)
        self.sql(f"""CREATE ROLE {USER} LOGIN REPLICATION PASSWORD '{PASSWORD}';
            CREATE TABLE {TOPIC} (n bigint NOT NULL); GRANT ALL ON {TOPIC} TO {USER};
            CREATE PUBLICATION dbz_publication FOR ALL TABLES""")
        self.login = {
            "connection.url": f"jdbc:postgresql://{self.address}/postgres?user={USER}", "connection.password": PASSWORD}

    def sql(self, text):
        return self.server.sql("postgres", text)

    def feed(self, numbers):
        self.sql(f"INSERT INTO {TOPIC} SELECT generate_series({numbers[0]}, {numbers[-1]})")

    def found(self):
        return map(int, self.sql(f"SELECT n FROM {TOPIC}").split())

    def deny(self):
        self.sql(f"REVOKE ALL ON {TOPIC} FROM {USER}")

    def allow(self):
        self.sql(f"GRANT ALL ON {TOPIC} TO {USER}")


class PostgresPassword(Postgres):
    denial = "password authentication failed"

    def deny(self):
        self.sql(f"ALTER ROLE {USER} PASSWORD 'another'")
        self.disconnect()

    def allow(self):
        self.sql(f"ALTER ROLE {USER} PASSWORD '{PASSWORD}'")


class PostgresCapture(PostgresPassword):
    def config(self):
        return routed({
            "connector.class": "io.debezium.connector.postgresql.PostgresConnector", "database.hostname": "127.0.0.1",
            "database.port": self.proxy.port, "database.user": USER, "database.password": PASSWORD,
            "database.dbname": "postgres", "topic.prefix": "db", "plugin.name": "pgoutput"})

    def decode(self, value):
        return json.loads(value)["payload"]["after"]["n"]


class JDBCSource(Postgres):
    def config(self):
        return routed(self.login | {
            "connector.class": "io.confluent.connect.jdbc.JdbcSourceConnector", "mode": "incrementing",
            "incrementing.column.name": "n", "topic.prefix": "db."})

    def decode(self, value):
        return json.loads(value)["payload"]["n"]


class JDBCSink(Postgres):
    is_sink = True

    def config(self):
        return self.login | {"connector.class": "io.confluent.connect.jdbc.JdbcSinkConnector"}


class DebeziumSink(PostgresPassword):
    is_sink = True

    def config(self):
        return self.login | {"connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector",
                             "connection.username": USER}


class MySQLCapture(System):
    flavor, denial = "mysql", "Account is locked"
    statements = "ALTER USER {} ACCOUNT LOCK", "ALTER USER {} ACCOUNT UNLOCK"

    def __init__(self, folder, bootstrap, cleanup):
        self.server, self.bootstrap = MySQLServer(self.flavor), bootstrap
        cleanup.callback(self.server.close)
        super().__init__(self.server.port, cleanup)
        self.server.sql(f"CREATE DATABASE shop; CREATE TABLE shop.{TOPIC} (n BIGINT PRIMARY KEY)")

    def config(self):
        return routed(self.server.config(
            "db", database_port=self.proxy.port, database_include_list="shop",
            schema_history_internal_kafka_topic="history",
            schema_history_internal_kafka_bootstrap_servers=self.bootstrap))

    def feed(self, numbers):
        self.server.sql(f"INSERT INTO shop.{TOPIC} VALUES " + ",".join(f"({number})" for number in numbers))

    decode = PostgresCapture.decode

    def deny(self):
        self.server.sql(self.statements[0].format(f"{MYSQL_USER}@'127.0.0.1'"))
        self.disconnect()

    def allow(self):
        self.server.sql(self.statements[1].format(f"{MYSQL_USER}@'127.0.0.1'"))


class MariaDBCapture(MySQLCapture):
    flavor, denial = "mariadb", "REPLICATION SLAVE"
    statements = "REVOKE REPLICATION SLAVE ON *.* FROM {}", "GRANT REPLICATION SLAVE ON *.* TO {}"


class S3(System):
    denial = "AccessDenied"

    def __init__(self, folder, bootstrap, cleanup):
        self.server = SeaweedFS(folder)
        cleanup.callback(self.server.close)
        super().__init__(int(self.server.url.rpartition(":")[2]), cleanup)
        self.allow()
        self.login = {
            "store.url": f"http://{self.address}", "s3.bucket.name": self.server.bucket, "s3.region": "us-east-1",
            "aws.access.key.id": USER, "aws.secret.access.key": self.server.password,
            "format.class": "io.confluent.connect.s3.format.json.JsonFormat"}

    def deny(self):
        self.server.set_users(**{USER: ["Tagging"]})

    def allow(self):
        self.server.set_users(**{USER: ["Read", "Write", "List"]})


class S3Sink(S3):
    is_sink = True

    def config(self):
        # Each batch completes one file in each of the two partitions.
        return self.login | {"connector.class": "io.confluent.connect.s3.S3SinkConnector", "flush.size": BATCH // 2}

    def found(self):
        return [json.loads(line)["n"] for body in self.server.objects("topics/").values() for line in body.splitlines()]


class S3Source(S3):
    def config(self):
        return self.login | {
            "connector.class": "io.confluent.connect.s3.source.S3SourceConnector", "s3.poll.interval.ms": 2000}

    def feed(self, numbers):
        self.server.client.put_object(
            Bucket=self.server.bucket, Key=f"topics/{TOPIC}/partition=0/{TOPIC}+0+{numbers[0]:010}.json",
            Body="".join(f'{{"n":{number}}}\n' for number in numbers))

    decode = JDBCSource.decode


class SearchSink(System):
    """This build of OpenSearch has no security plug-in, so the denial is a write block."""

    is_sink, denial = True, "403 cluster_block_exception"

    def __init__(self, folder, bootstrap, cleanup):
        self.server = OpenSearch()
        cleanup.callback(self.server.close)
        self.server.wait()
        super().__init__(self.server.port, cleanup)

    def config(self):
        return {"connector.class": "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector",
                "connection.url": f"http://{self.address}", "key.ignore": "true"}

    def found(self):
        call(self.server.url, "POST", f"/{TOPIC}/_refresh")
        hits = call(self.server.url, "GET", f"/{TOPIC}/_search?size=10000")[1]["hits"]["hits"]
        return [hit["_source"]["n"] for hit in hits]

    def deny(self, is_blocked=True):
        assert call(self.server.url, "PUT", f"/{TOPIC}/_settings", {"index.blocks.write": is_blocked})[0] == 200

    def allow(self):
        self.deny(is_blocked=False)


class JMS(System):
    encode = staticmethod(str)

    def config(self):
        login = {
            "activemq.url": f"{self.scheme}://{self.address}", "activemq.username": USER, "activemq.password": PASSWORD,
            "jms.destination.name": TOPIC, "jms.destination.type": "queue"}
        if self.is_sink:
            return login | {
                "connector.class": "io.confluent.connect.jms.ActiveMqSinkConnector", "value.converter": STRINGS}
        return login | {
            "connector.class": "io.confluent.connect.activemq.ActiveMQSourceConnector", "kafka.topic": TOPIC}

    def decode(self, value):
        return int(json.loads(value)["payload"]["text"])


class StompSource(JMS):
    scheme, denial = "tcp", "password is invalid"

    def __init__(self, folder, bootstrap, cleanup):
        self.server = activemq_server.ActiveMQ(folder)
        cleanup.callback(self.server.kill)
        self.allow()
        super().__init__(self.server.start().port, cleanup)
        self.client = activemq_server.Stomp(self.server.port)
        cleanup.callback(self.client.close)

    def feed(self, numbers):
        self.client.store(f"/queue/{TOPIC}", *map(str, numbers))

    def found(self):
        self.feed(["end"])
        self.client.write("SUBSCRIBE", {"id": "0", "destination": f"/queue/{TOPIC}", "ack": "auto"})
        return map(int, iter(lambda: self.client.read()[2], b"end"))

    def deny(self):
        self.server.set_users(**{USER: "another"})
        self.disconnect()

    def allow(self):
        self.server.set_users(**{USER: PASSWORD})


class StompSink(StompSource):
    is_sink = True


class AMQPSource(JMS):
    scheme, denial = "amqp", "rejected the username"

    def __init__(self, folder, bootstrap, cleanup):
        self.server = RabbitMQ(folder)
        cleanup.callback(self.server.stop)
        super().__init__(self.server.start().port, cleanup)
        self.queue = self.server.new_queue(TOPIC)
        self.server.control("add_user", USER, PASSWORD)
        self.server.control("set_permissions", USER, ".*", ".*", ".*")

    def feed(self, numbers):
        client = self.server.client()
        client.send_all(self.queue, map(str, numbers))
        client.close()

    def found(self):
        self.feed(["end"])
        receiver = self.server.client().connection.create_receiver(self.queue, credit=1000)
        while (body := receiver.receive().body) != "end":
            receiver.accept()
            yield int(body)

    def deny(self):
        self.server.control("change_password", USER, "another")
        self.disconnect()

    def allow(self):
        self.server.control("change_password", USER, PASSWORD)


class AMQPSink(AMQPSource):
    is_sink, denial = True, "not authorized"

    def deny(self):
        self.server.control("set_permissions", USER, "^$", "^$", "^$")
        self.disconnect()

    def allow(self):
        self.server.control("set_permissions", USER, ".*", ".*", ".*")


class MQTTSource(System):
    denial = "rejected the username"
    decode = staticmethod(int)

    def __init__(self, folder, bootstrap, cleanup):
        self.server = test_mqtt.Mosquitto(folder, settings="log_type subscribe\n")
        cleanup.callback(self.server.kill)
        super().__init__(self.server.start().port, cleanup)
        self.allow()

    def config(self):
        # With the default keep-alive of 60 s, a silent server is noticed only after two minutes.
        return {
            "connector.class": "io.confluent.connect.mqtt.MqttSourceConnector", "mqtt.server.uri": f"tcp://{self.address}",
            "mqtt.topics": TOPIC, "kafka.topic": TOPIC, "mqtt.username": USER, "mqtt.password": PASSWORD, "mqtt.qos": 1,
            "mqtt.clean.session.enabled": "false", "mqtt.keepalive.interval.seconds": 30,
            "value.converter": "org.apache.kafka.connect.converters.ByteArrayConverter"}

    def prepare(self):
        wait_for(lambda: f" 1 {TOPIC}" in (self.server.folder / "mosquitto.out").read_text(), "subscription", 120)

    def feed(self, numbers):
        self.server.publish(TOPIC, *numbers)

    def allow(self, password=PASSWORD):
        subprocess.run(["mosquitto_passwd", "-b", self.server.folder / "passwords", USER, password], check=True,
                       env=self.server.environment)
        self.server.process.send_signal(signal.SIGHUP)

    def deny(self):
        self.allow("another")


class HTTPSink(System):
    is_sink, denial, limit = True, "401", "raise max.retries"

    def __init__(self, folder, bootstrap, cleanup):
        self.server = WebServer()
        cleanup.callback(self.server.close)
        super().__init__(self.server.http.server_port, cleanup)

    def config(self):
        return {"connector.class": "io.confluent.connect.http.HttpSinkConnector", "request.body.format": "json",
                "http.api.url": f"http://{self.address}/numbers"}

    def found(self):
        return [one["n"] for body in self.server.bodies() for one in json.loads(body)]

    def deny(self):
        self.server.login = "Bearer another"

    def allow(self):
        self.server.login = None


class Webhook(System):
    """The faults hit the sender, which retries until it gets 200. The task has no error to report."""

    denial = None

    def __init__(self, folder, bootstrap, cleanup):
        super().__init__(free_port(), cleanup)
        self.token = PASSWORD

    def config(self):
        return {
            "connector.class": "com.platformatory.kafka.connect.WebhookSourceConnector", "host": "127.0.0.1",
            "port": self.proxy.target, "topic.default": TOPIC, "auth.token": PASSWORD,
            "value.converter.schemas.enable": "false", "value.converter": "org.apache.kafka.connect.json.JsonConverter"}

    def feed(self, numbers):
        for number in numbers:
            wait_for(lambda number=number: self.post(number), f"response to the request {number}", 600, interval=0.2)

    def post(self, number):
        request = urllib.request.Request(
            f"http://{self.address}/", json.dumps({"n": number}).encode(), {"Authorization": f"Bearer {self.token}"})
        try:
            with urllib.request.urlopen(request, timeout=60) as response:
                return response.status == 200
        except OSError:
            return False

    def decode(self, value):
        return json.loads(value)["n"]

    def deny(self):
        self.token = "another"

    def allow(self):
        self.token = PASSWORD
