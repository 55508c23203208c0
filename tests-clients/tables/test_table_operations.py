"""What an operator sees and does: the writer's process, its reports, stopped tables, security and S3."""

import contextlib
import json
import re

import confluent_kafka
import pytest
from confluent_kafka.admin import NewPartitions

import linking
import prometheus
from accidents import Load, numbers
from iceberg_readers import DuckDB, rest_catalog
from lake import TIMEOUT, child
from martlet_server import free_port, wait_for


def transact(lake, topic, values):
    """Returns a producer whose open transaction has written the values."""
    producer = confluent_kafka.Producer(
        linking.client(lake.cluster) | {"transactional.id": "shop", "transaction.timeout.ms": 900_000})
    producer.init_transactions(TIMEOUT)
    producer.begin_transaction()
    for value in values:
        producer.produce(topic, json.dumps(value))
    assert producer.flush(TIMEOUT) == 0
    return producer


def test_a_topic_becomes_a_table_from_its_first_record(new_lake):
    port = free_port()
    lake = new_lake({"martlet.admin.listener": f"127.0.0.1:{port}"}).start()
    lake.create("orders", mode=None)
    lake.write("orders", [*numbers(2), b'{"n": 1.5', b"\0\0\0\0\7unknown schema", None])
    transact(lake, "orders", numbers(100, 103)).abort_transaction(TIMEOUT)
    pending = transact(lake, "orders", numbers(2, 4))
    assert "No topic is a table" in lake.tool("tables", "--list")
    assert child(lake.node) is None and not any(lake.warehouse.iterdir())

    lake.configure("orders", mode="append", commit_interval_ms=100)
    lake.catch_up("orders")
    assert child(lake.node)
    assert lake.duckdb.run("SELECT n FROM m.kafka.orders ORDER BY n") == "0\n1\n"
    errors = lake.duckdb.query("SELECT * FROM m.kafka_errors.orders ORDER BY _kafka_offset").to_pylist()
    assert [row["value"] for row in errors] == [b'{"n": 1.5', b"\0\0\0\0\7unknown schema"]
    assert "JSON" in errors[0]["error"] and "7" in errors[1]["error"]

    pending.commit_transaction(TIMEOUT)
    wait_for(lambda: lake.duckdb.run("SELECT n FROM m.kafka.orders ORDER BY n") == "0\n1\n2\n3\n", "rows", TIMEOUT, 0.3)
    lake.catch_up("orders")
    assert re.search(r"orders kafka.orders append running 1 0 .* 2$", " ".join(lake.tool("tables", "--list").split()))
    for line in [r"martlet_table_bad_records_total\{.*\} 2\b", r"martlet_table_lag_records\{.*\} 0\b"]:
        wait_for(lambda line=line: re.search(line, prometheus.get(port, "/metrics")[2]), line, TIMEOUT, 0.3)

    lake.configure("orders", mode="none")
    wait_for(lambda: child(lake.node) is None, "end of the writer", TIMEOUT, 0.1)
    assert lake.duckdb.run("SELECT count(*) FROM m.kafka.orders") == "4\n"
    lake.node.stop()


@pytest.fixture
def lake(new_lake):
    """Its topic `orders` and the table have the numbers 0 to 4."""
    lake = new_lake().start()
    lake.create("orders")
    lake.write("orders", numbers(5))
    lake.catch_up("orders")
    return lake


def accept_gap(lake):
    """Follows the remedy of a stopped table."""
    error = lake.await_state("orders", "stopped", "martlet.accept.gap")["lastError"]
    assert "table-stopped" in lake.tool("doctor", "--seconds", "1", "--json", code=1)
    assert lake.column("orders", "n") == [*range(5)]
    number = re.findall(r"martlet\.accept\.gap\D+(\d+)", error)[0]
    lake.set_properties("orders", {"martlet.accept.gap": number})
    lake.await_state("orders", "running")
    lake.catch_up("orders")
    return error


@pytest.mark.slow
def test_retention_passes_the_writer(lake):
    lake.configure("orders", mode="none")
    wait_for(lambda: child(lake.node) is None, "end of the writer", TIMEOUT, 0.1)
    lake.write("orders", numbers(5, 20))
    for deleted in lake.admin.delete_records([confluent_kafka.TopicPartition("orders", 0, 17)]).values():
        deleted.result(TIMEOUT)
    lake.configure("orders", mode="append")
    assert re.search(r"\b5\b.*\b1[67]\b", accept_gap(lake)), "the error names the range"
    assert lake.column("orders", "n") == [*range(5), 17, 18, 19]


@pytest.mark.slow
def test_a_topic_is_created_again(lake):
    lake.admin.delete_topics(["orders"])["orders"].result(TIMEOUT)
    lake.create("orders")
    linking.write(lake.cluster, "orders", map(json.dumps, numbers(100, 110)))
    accept_gap(lake)
    assert sorted(lake.column("orders", "n")) == [*range(5), *range(100, 110)]


@pytest.mark.slow
def test_a_bad_record_stops_a_table_that_requires_it(lake):
    lake.configure("orders", errors="stop")
    lake.node.stop()
    lake.start()
    lake.write("orders", [{"n": 5}, b"six", {"n": 7}])
    error = lake.await_state("orders", "stopped", "martlet.table.errors")["lastError"]
    assert "Offset 6" in error and "JSON" in error and "six" not in error + lake.tails()
    assert lake.column("orders", "n") == [*range(6)] and not lake.catalog.table_exists("kafka_errors.orders")
    lake.configure("orders", errors="table")
    lake.catch_up("orders")
    assert lake.column("orders", "n") == [*range(6), 7]
    assert lake.column("kafka_errors.orders", "value") == [b"six"]


@pytest.mark.slow
def test_an_empty_table_decides_the_types_of_json(lake):
    lake.write("orders", [{"n": 1.5, "likes": {f"user{n}": n for n in range(1001)}}, {"n": 2.5}])
    lake.catch_up("orders")
    assert lake.values("orders")[5]["_kafka_overflow"] == {"likes": {"user999": 999, "user1000": 1000}}
    lake.duckdb.run("CREATE TABLE m.kafka.typed (n DECIMAL(9, 2), likes MAP(VARCHAR, BIGINT))")
    lake.configure("orders", name="kafka.typed")
    query = "SELECT sum(n), max(likes['user1000']) FROM m.kafka.typed"
    wait_for(lambda: lake.duckdb.run(query) == "14.00|1000\n", "rows", TIMEOUT, 0.5)


@pytest.mark.slow
def test_added_partitions_are_read_from_their_start(lake):
    lake.admin.create_partitions([NewPartitions("orders", 3)])["orders"].result(TIMEOUT)
    assert not linking.write(lake.cluster, "orders", map(json.dumps, numbers(5, 9)), partition=2)
    lake.catch_up("orders")
    assert lake.column("orders", "n") == [*range(9)]


@pytest.mark.slow
@pytest.mark.parametrize("restarts", [False, True])
def test_nothing_is_written_in_place_of_a_missing_mount(lake, restarts):
    if restarts:
        lake.node.stop()
    mounted = lake.warehouse.rename(lake.folder / "unmounted")
    lake.warehouse.mkdir()
    if restarts:
        lake.start()
    lake.create("new")
    for topic in ("orders", "new"):
        lake.write(topic, numbers(5, 9))
    for topic in ("orders", "new"):
        lake.await_state(topic, "failing", str(lake.warehouse))
    assert [*lake.warehouse.iterdir()] == []
    mounted.rename(lake.warehouse)
    lake.catch_up("orders", "new")
    assert lake.column("orders", "n") == [*range(9)] and lake.column("new", "n") == [*range(5, 9)]


@pytest.mark.slow
def test_a_secured_cluster(new_lake, tmp_path):
    """The writer has only the ACLs that the manual lists."""
    lake, users = new_lake(), f"127.0.0.1:{free_port()}"
    module = "org.apache.kafka.common.security.plain.PlainLoginModule required"
    lake.node.overrides |= {
        "listeners": f"PLAINTEXT://{lake.node.bootstrap},USERS://{users}", "sasl.enabled.mechanisms": "PLAIN",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "listener.name.users.plain.sasl.jaas.config": f'{module} user_writer="secret" user_guest="guest-secret";',
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS", "martlet.table.client.bootstrap.servers": users,
        "martlet.table.client.security.protocol": "SASL_PLAINTEXT", "martlet.table.client.sasl.mechanism": "PLAIN",
        "martlet.table.client.sasl.jaas.config": f'{module} username="writer" password="secret";'}
    lake.start()
    for user, *rest in map(str.split, [
            "writer Read --topic=orders --topic=salaries --topic=_schemas --group=martlet-tables",
            "writer Create --operation=Read --operation=Write --topic=_martlet_tables",
            "writer Write --transactional-id=martlet-tables", "guest Read --topic=orders"]):
        lake.tool("acls", "--add", f"--allow-principal=User:{user}", "--operation", *rest)
    for topic in ("orders", "salaries"):
        lake.create(topic)
        lake.write(topic, numbers(5))
    lake.catch_up("orders", "salaries")

    assert lake.request("GET", "/iceberg/v1/namespaces/kafka/tables/orders")[0] == 401
    lake.catalog = rest_catalog(lake.uri, credential="guest:guest-secret")
    assert lake.catalog.list_tables("kafka") == [("kafka", "orders")]
    assert lake.column("orders", "n") == [*range(5)]
    with pytest.raises(Exception, match="Forbidden|READ"):
        lake.table("salaries")
    duckdb = lake.enter_context(contextlib.closing(DuckDB(tmp_path)))
    duckdb.attach(lake.uri, "CLIENT_ID 'guest', CLIENT_SECRET 'guest-secret'")
    assert duckdb.run("SELECT sum(n) FROM m.kafka.orders") == "10\n"


@pytest.mark.slow
@pytest.mark.soak_only
def test_a_warehouse_in_s3(new_lake, tmp_path):
    from aws_services import MinIO

    store = MinIO(tmp_path / "minio")
    with contextlib.closing(store):
        store.wait()
        access = {"s3.endpoint": store.url, "s3.access-key-id": store.user, "s3.secret-access-key": store.password}
        lake = new_lake({"martlet.table.warehouse": f"s3://{store.bucket}/tables"} | {
            f"martlet.table.catalog.{key}": value for key, value in (access | {"client.region": "us-east-1"}).items()})
        lake.reader_properties = access | {"s3.region": "us-east-1"}
        with Load(lake.start(), ["append_0", "upsert_0"]) as load:
            store.close()
            lake.await_state("upsert_0", "failing")
            store.start()
            load.await_commits()
        load.check()
        lake.duckdb.run(f"""CREATE SECRET (TYPE s3, KEY_ID '{store.user}', SECRET '{store.password}',
            ENDPOINT '{store.address}', URL_STYLE 'path', USE_SSL false, REGION 'us-east-1')""")
        found = lake.duckdb.query("SELECT n FROM m.kafka.upsert_0 ORDER BY _kafka_partition, _kafka_offset")
        assert found["n"].to_pylist() == lake.column("upsert_0", "n")
        assert any(key.endswith(".parquet") for key in store.objects("tables/")) and not any(lake.warehouse.iterdir())
