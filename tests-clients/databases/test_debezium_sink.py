"""Debezium's JDBC sink copies tables from the change events of the PostgreSQL source."""

import pytest
from martlet_server import wait_for
from test_jdbc_sink import DEBEZIUM, new_sink, postgres, row, server, trace, worker  # noqa: F401
from test_postgres import source

# The source column's type, the type that the sink creates for it, and values.
TYPES = [
    ("boolean", "boolean", "t", "f"), ("smallint", "smallint", "-32768", "1"), ("int", "integer", "2147483647", "0"),
    ("bigint", "bigint", "-9223372036854775808", "7"), ("oid", "bigint", "4294967295", "1"),
    ("real", "real", "0.1", "-3e38"), ("float8", "double precision", "0.30000000000000004", "1e-300"),
    ("numeric(50,4)", "numeric(50,4)", "-" + "9" * 46 + ".0001", "0"),
    ("numeric", "double precision", "-12.125", "100"),
    ("money", "numeric(38,2)", "1234.56", "0.01"), ("text", "text", "it''s \\ \"żółć\"", ""),
    ("varchar(9)", "text", "nine", " "), ("char(3)", "text", "a", "abc"), ("bytea", "bytea", "\\x00ff", "\\x"),
    ("bit", "boolean", "1", "0"), ("bit(10)", "bit(10)", "0000000101", "1000000000"),
    ("varbit", "bit varying", "101", "1"), ("date", "date", "0044-03-15 BC", "infinity"),
    ("time", "time(6) without time zone", "24:00:00", "01:02:03.000004"),
    ("time(3)", "time(6) without time zone", "23:59:59.999", "00:00"),
    ("timetz", "time(6) with time zone", "10:00:00.5+00", "00:00+00"),
    ("timestamp", "timestamp(6) without time zone", "1969-12-31 23:59:59.999999", "-infinity"),
    ("timestamp(3)", "timestamp(6) without time zone", "0001-01-01 00:00:00.001", "12345-01-01"),
    ("timestamptz", "timestamp(6) with time zone", "2024-02-29 12:00:00.000001+05:30", "infinity"),
    ("interval", "interval", "100:00:00.000001", "-00:00:01.5"),
    ("uuid", "uuid", "00000000-0000-0000-0000-00000000000a", "ffffffff-ffff-ffff-ffff-ffffffffffff"),
    ("json", "json", '{"b": 1,  "a": [null]}', "1"), ("jsonb", "json", '{"a": "ü"}', "null"),
    ("xml", "xml", "<a>b</a>", "c"), ("mood", "text", "calm", "wild"), ("point", "point", "(1.5,-2)", "(0,0)"),
    ("inet", "text", "::1", "10.0.0.1/8"), ("cidr", "text", "10.0.0.0/8", "::/0"),
    ("macaddr", "text", "08:00:2b:01:02:03", "00:00:00:00:00:00"), ("int4range", "text", "[1,5)", "empty"),
    ("tsrange", "text", "[2020-01-01,2020-01-02)", "(,)"), ("ltree", "ltree", "a.b", "c"),
    ("citext", "text", "Case", "c"), ("tsvector", "tsvector", "a fat cat", "b:1"),
    ("int[]", "integer[]", "{1,NULL}", "{}"), ("text[]", "text[]", '{"a,b","NULL",NULL,"\\\\\\""}', '{""}'),
    ("numeric[]", "numeric[]", "{1.5,NULL}", "{-2}"), ("date[]", "date[]", "{2020-01-01}", "{NULL}"),
    ("uuid[]", "uuid[]", "{00000000-0000-0000-0000-00000000000a}", "{}")]
NAMES = [f"c{number}" for number in range(len(TYPES))]
SETUP = f"""
    CREATE EXTENSION IF NOT EXISTS ltree SCHEMA public; CREATE EXTENSION IF NOT EXISTS citext SCHEMA public;
    CREATE TYPE mood AS ENUM ('calm', 'wild');
    CREATE TABLE goods (id int PRIMARY KEY, {", ".join(f"c{n} {one[0]}" for n, one in enumerate(TYPES))});"""
FLATTEN = {"transforms": "flatten", "transforms.flatten.type": "io.debezium.transforms.ExtractNewRecordState"}


def insert(key, choice):
    return f"""INSERT INTO goods VALUES ({key}, {", ".join(f"'{one[2 + choice]}'" for one in TYPES)});"""


def config(sink, **more):
    return sink.config() | {
        "connector.class": DEBEZIUM, "connection.username": sink.name, "insert.mode": "upsert",
        "primary.key.mode": "record_key", "delete.enabled": "true", "truncate.enabled": "true"} | more


@pytest.mark.parametrize("kind", ["created", "existing", "flattened"])
def test_all_column_types_survive_a_round_trip(new_sink, worker, postgres, kind):  # noqa: F811
    sink, capture = new_sink(SETUP + insert(1, 0) + insert(2, 1)), new_sink("")
    if kind == "existing":
        sink.sql("CREATE TABLE goods_copy (LIKE goods INCLUDING ALL); "
                 "ALTER TABLE goods_copy ALTER id ADD GENERATED ALWAYS AS IDENTITY")
    worker.call("PUT", f"{capture.path}/config", source(postgres, capture.name, capture.name) | {
        "name": capture.name, "database.dbname": "postgres", "table.include.list": f"{sink.name}.goods",
        "publication.autocreate.mode": "filtered", "skipped.operations": "none"}, 201)
    worker.call("PUT", f"{sink.path}/config", config(sink, **{
        "topics": f"{capture.name}.{sink.name}.goods", "schema.evolution": "basic",
        "table.name.format": "Goods_copy" if kind == "flattened" else "${source.table}_copy",
        "consumer.override.metadata.max.age.ms": "500"}) | (FLATTEN if kind == "flattened" else {}), 201)
    # Compare the values in the source column's type. There is no cast from boolean to bit.
    casts = ", ".join(
        f"{name}::int" if one[0] == "bit" else f"{name}::{one[0]}" for name, one in zip(NAMES, TYPES, strict=True))

    def wait_for_copy(columns):
        def is_equal():
            assert trace(worker, sink.name) + trace(worker, capture.name) == ""
            return sink.sql("SELECT to_regclass('goods_copy') IS NOT NULL") == "t" and sink.sql(
                f"SELECT {columns} FROM goods_copy g ORDER BY id") == expected

        expected = sink.sql(f"SELECT {columns} FROM goods g ORDER BY id")
        wait_for(is_equal, f"copy of {expected}", 90, 0.1)

    wait_for_copy("id")
    assert sink.sql(f"SELECT {casts} FROM goods_copy ORDER BY id") == sink.sql(f"SELECT {casts} FROM goods ORDER BY id")
    if kind != "existing":
        created = sink.sql("SELECT format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = "
                           "'goods_copy'::regclass AND attnum > 1 ORDER BY attnum")
        assert created.splitlines() == [one[1] for one in TYPES]
    sink.sql(insert(3, 0) + insert(4, 1) + """
        INSERT INTO goods (id) VALUES (5); UPDATE goods SET c2 = 5 WHERE id = 1; UPDATE goods SET id = 6 WHERE id = 2;
        DELETE FROM goods WHERE id = 1;""")
    wait_for_copy(f"id, {casts}")
    sink.sql("ALTER TABLE goods ADD more int NOT NULL DEFAULT 4;" + "TRUNCATE goods;" * (kind != "flattened")
             + "INSERT INTO goods (id, more) VALUES (7, 8)")
    wait_for_copy("id, to_jsonb(g)->'more'")


def test_validate_only_fails_the_task_before_any_record(new_sink, worker):  # noqa: F811
    sink = new_sink("")
    worker.call("PUT", f"{sink.path}/config", config(sink, **{"schema.evolution": "validate-only"}), 201)
    assert "orders does not exist" in sink.failure()


def test_a_table_with_deferred_constraints_can_be_truncated(new_sink):  # noqa: F811
    def event(operation, key):
        _, after = row(id=key, parent=key)
        fields = [after["schema"] | {"field": "after", "optional": True}, {"field": "op", "type": "string"}]
        return None, {"schema": {"type": "struct", "name": "orders.Envelope", "fields": fields},
                      "payload": {"after": after["payload"] if key else None, "op": operation}}

    sink = new_sink("CREATE TABLE orders (id int PRIMARY KEY, parent int REFERENCES orders INITIALLY DEFERRED)")
    sink.start([event("c", 1), event("t", 0), event("c", 2)], config(
        sink, **{"primary.key.mode": "record_value", "primary.key.fields": "id"}))
    assert sink.rows() == ["2"]
