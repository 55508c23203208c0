"""Seeded random schemas, records and options for Confluent's JDBC sink and source.

`python jdbc_cases.py CLASSPATH COUNT FILE` records the results of the original connectors, which must be on the class
path with Kafka Connect and PostgreSQL's driver. `jdbc/confluent.json` was recorded in this way."""

import base64
import datetime
import json
import pathlib
import random
import shutil
import subprocess
import sys

from postgres_server import PASSWORD, PostgresServer

LOGICAL = "org.apache.kafka.connect.data."
ZONES = ["UTC", "UTC", "Asia/Tokyo", "America/New_York", "Asia/Kolkata"]
WORDS = ["", "plain", 'quo"te', "it's", "back\\slash", "{a,b}", "NULL", "żółć 🐦", " line\n"]
ROWS = 6


def connection(postgres, name, kind, options=""):
    return {
        "name": name, "connector.class": f"io.confluent.connect.jdbc.Jdbc{kind}Connector",
        "connection.url": f"jdbc:postgresql://127.0.0.1:{postgres.port}/postgres{options}",
        "connection.user": "postgres", "connection.password": PASSWORD}


def calendar(rng, config):
    """Sets the time zone and the calendar, and returns the earliest time for values in seconds."""
    config["db.timezone"] = rng.choice(ZONES)
    if config["db.timezone"] == "UTC" and rng.random() < 0.6:
        config["date.calendar.system"] = rng.choice(["LEGACY", "PROLEPTIC_GREGORIAN"])
        return -62_000_000_000
    return -500_000_000


# Sink


def sink_types(rng, earliest):
    """Returns schemas, each with a generator of values and the other column types that accept them."""
    def decimal():
        return base64.b64encode(rng.randint(-10**7, 10**7).to_bytes(4, signed=True)).decode()

    def logical(kind, name, **more):
        return {"type": kind, "name": LOGICAL + name, "version": 1} | more

    def array(kind, value):
        schema = {"type": "array", "items": {"type": kind, "optional": True}}
        return schema, lambda: [rng.choice([None, value(), value()]) for _ in range(rng.randrange(4))], []

    numbers = ["bigint", "numeric", "float8", "text", "smallint"]
    return [
        ({"type": "int8"}, lambda: rng.randint(-128, 127), numbers),
        ({"type": "int16"}, lambda: rng.randint(-32768, 32767), numbers),
        ({"type": "int32"}, lambda: rng.randint(-50_000, 50_000), numbers),
        ({"type": "int64"}, lambda: rng.randint(-2**63, 2**63 - 1), numbers[:4]),
        ({"type": "float"}, lambda: round(rng.uniform(-99, 99), 2), numbers),
        ({"type": "double"}, lambda: rng.uniform(-1, 1) * 10**rng.randint(-9, 6), numbers),
        ({"type": "boolean"}, lambda: rng.random() < 0.5, ["text"]),
        ({"type": "string"}, lambda: rng.choice(WORDS), ["varchar(6)", "char(12)"]),
        ({"type": "bytes"}, lambda: base64.b64encode(rng.randbytes(rng.randrange(5))).decode(), []),
        (logical("bytes", "Decimal", parameters={"scale": str(rng.choice([0, 2, 12, -1]))}), decimal, numbers),
        (logical("int32", "Date"), lambda: rng.randint(earliest // 86400, 40_000), ["timestamp"]),
        (logical("int32", "Time"), lambda: rng.randrange(86_400_000), ["timetz"]),
        (logical("int64", "Timestamp"), lambda: rng.randint(earliest * 1000, 2 * 10**12),
         ["timestamptz", "date", "text", "timestamp(0)"]),
        array("string", lambda: rng.choice(WORDS)), array("int32", lambda: rng.randrange(99)),
        array("double", rng.random), array("boolean", lambda: rng.random() < 0.5)]


def sink_fields(rng, config):
    """Returns the fields of the value. The last one is optional, and is only in later records."""
    types = sink_types(rng, calendar(rng, config))
    fields = []
    for number in range(6):
        schema, value, columns = rng.choice(types)
        schema = schema | {"field": f"{rng.choice('fF')}{number}", "optional": number == 5 or rng.random() < 0.5}
        # The original creates invalid SQL for defaults of bytes, for some of arrays, and for quotes.
        if rng.random() < 0.3 and schema["type"] != "array" and (schema["type"] != "bytes" or "name" in schema):
            schema["default"] = "none" if schema["type"] == "string" else value()
            if schema.get("name", "").endswith(("Date", "Timestamp")):
                schema["default"] = abs(schema["default"]) % 20_000
        fields.append((schema, value, columns))
    if rng.random() < 0.3:
        config |= {"timestamp.fields.list": "at",
                   "timestamp.precision.mode": rng.choice(["microseconds", "NANOSECONDS"])}
        kind, convert = rng.choice([("int64", int), ("string", str)])
        fields.insert(0, ({"type": kind, "field": "at"}, lambda: convert(rng.randrange(2 * 10**15)), []))
    return fields


def sink_case(seed, postgres):
    rng, name = random.Random(seed), f"sink{seed}"
    keys = rng.choice(["none", "kafka", "record_key", "record_key", "record_value"])
    config = connection(postgres, name, "Sink", f"?currentSchema={name}") | {
        "topics": name, "table.name.format": rng.choice(["t", "T_${topic}", f"{name}.t"]), "pk.mode": keys,
        "insert.mode": "INSERT" if keys == "none" else rng.choice(["insert", "upsert", "UPSERT", "update"]),
        "auto.create": "true", "auto.evolve": "true", "max.retries": "0", "errors.tolerance": "all",
        "batch.size": rng.choice(["1", "4", "3000"]), "quote.sql.identifiers": rng.choice(["ALWAYS", "never"]),
        "replace.null.with.default": rng.choice(["true", "false"]), "date.timezone": rng.choice(["UTC", "db_timezone"]),
        "value.converter": "org.apache.kafka.connect.json.JsonConverter",
        "value.converter.replace.null.with.default": "false"}
    fields = sink_fields(rng, config)
    primitive = keys == "record_key" and rng.random() < 0.4
    if primitive or keys == "record_value":
        config["pk.fields"] = "id"
    elif keys == "kafka" and rng.random() < 0.5:
        config["pk.fields"] = "t,p,o"
    if keys == "record_key":
        config["delete.enabled"] = "true"
    if rng.random() < 0.2:
        config["fields.whitelist"] = ",".join(schema["field"] for schema, _, _ in fields[::2])
    position = rng.randrange(len(fields) - 1)
    fields.insert(position, ({"type": "int32", "field": "id"}, None, []))
    sql = f"CREATE SCHEMA {name};"
    if config["insert.mode"] == "update" or rng.random() < 0.4:
        sql += existing_table(rng, config, fields, primitive)
    return {"config": config, "sql": sql, "records": sink_records(rng, config, fields, primitive)}


def existing_table(rng, config, fields, primitive):
    """Returns SQL for a table with two rows, whose column types differ from those of the fields."""
    config |= {"table.name.format": "t", "pk.mode": "record_key" if primitive else "record_value", "pk.fields": "id"}
    if not primitive:
        config.pop("delete.enabled", None)
    quote = '"' if config["quote.sql.identifiers"] == "ALWAYS" else ""
    columns = ["id bigint PRIMARY KEY CHECK (id <> 3)"]
    for schema, _, kinds in fields:
        if kinds:
            columns.append(f"{quote}{schema['field']}{quote} {rng.choice(kinds)}")
        elif schema["field"] != "id":
            # The original adds only columns that may be null.
            schema["optional"] = True
    table = f"{config['name']}.t"
    return f"CREATE TABLE {table} ({', '.join(columns)}); INSERT INTO {table} (id) VALUES (1), (2);"


def sink_records(rng, config, fields, primitive):
    key_schema = {"type": "struct", "fields": [{"type": "string", "field": "zone"}, {"type": "int32", "field": "id"}]}
    records = []
    for number in range(2 * ROWS):
        key = rng.randrange(ROWS)
        present = fields if number >= ROWS else fields[:-1]
        row = {schema["field"]: None if schema.get("optional") and rng.random() < 0.3 else value()
               for schema, value, _ in present if value} | {"id": key}
        value = {"schema": {"type": "struct", "fields": [schema for schema, _, _ in present]}, "payload": row}
        deletes = "delete.enabled" in config and number not in (0, ROWS) and rng.random() < 0.25
        records.append([
            {"schema": {"type": "int32"}, "payload": key} if primitive
            else {"schema": key_schema, "payload": {"zone": "north", "id": key}}, None if deletes else value])
    return records


def tables(postgres, schema):
    """Returns the table name, columns, primary key and rows of a schema's only table, as lines."""
    return postgres.sql("postgres", f"""
        SET TIME ZONE 'UTC';
        SELECT oid::regclass AS t FROM pg_class WHERE relnamespace = '{schema}'::regnamespace AND relkind = 'r' \\gset
        SELECT :'t';
        SELECT attname, format_type(atttypid, atttypmod), attnotnull, atthasdef FROM pg_attribute
        WHERE attrelid = :'t'::regclass AND attnum > 0 ORDER BY attnum;
        SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = :'t'::regclass AND contype = 'p';
        SELECT to_jsonb(r) FROM :t r ORDER BY 1;""").splitlines()


# Source


def source_types(rng, config, earliest):
    """Returns column types, each with a generator of values."""
    def moment(start):
        time = datetime.datetime(1970, 1, 1) + datetime.timedelta(
            seconds=rng.randint(start, 2 * 10**9), microseconds=rng.randrange(10**6))
        return time.isoformat(" ")

    def numeric(precision, scale):
        return f"numeric({precision},{scale})", lambda: f"{rng.randint(1 - 10**precision, 10**precision - 1)}e-{scale}"

    # The original's other timestamp formats are wrong by a second before 1970.
    start = earliest if config["timestamp.granularity"] == "connect_logical" else 0
    types = [
        ("smallint", lambda: rng.randint(-32768, 32767)), ("int", lambda: rng.randint(-2**31, 2**31 - 1)),
        ("bigint", lambda: rng.randint(-2**63, 2**63 - 1)), ("oid", lambda: rng.randrange(2**32)),
        ("real", lambda: rng.uniform(-9, 9)), ("float8", lambda: rng.random() * 10**rng.randint(-30, 30)),
        ("boolean", lambda: rng.choice("tf")), ("bit", lambda: rng.choice("01")),
        ("bit(9)", lambda: f"{rng.randrange(512):09b}"), ("money", lambda: rng.randrange(99_999) / 100),
        *((kind, lambda: rng.choice(WORDS)) for kind in ("text", "varchar(20)", "char(12)", "name")),
        ("bytea", lambda: "\\x" + rng.randbytes(3).hex()), ("uuid", lambda: rng.randbytes(16).hex()),
        *((kind, lambda: json.dumps({"b": rng.choice(WORDS), "a": 1})) for kind in ("json", "jsonb")),
        ("xml", lambda: "<a>b</a>"), ("inet", lambda: "::1"), ("int[]", lambda: "{1}"), ("interval", lambda: "1 day"),
        ("mood", lambda: rng.choice(["calm", "wild"])), ("positive", lambda: rng.randrange(1, 99)),
        ("date", lambda: moment(earliest)[:10]), ("timestamp", lambda: moment(start)),
        ("timestamptz", lambda: moment(start) + "+02"), ("timestamp(3)", lambda: moment(start)),
        numeric(2, 0), numeric(4, 0), numeric(9, 0), numeric(18, 0), numeric(25, 0), numeric(10, 3), numeric(30, 8)]
    if config["db.timezone"] == "UTC":
        types.append(("time", lambda: moment(0)[11:]))
    if config["numeric.mapping"] == "none":
        types += [("numeric", lambda: f"{rng.randint(-10**12, 10**12)}e{rng.randint(-20, 3)}")] * 5
    return types


def source_case(seed, postgres):
    rng, name = random.Random(seed), f"source{seed}"
    mode = rng.choice(["bulk", "incrementing", "timestamp", "timestamp+incrementing"])
    config = connection(postgres, name, "Source") | {
        "mode": mode, "topic.prefix": f"{name}.", "poll.interval.ms": "600000", "poll.linger.ms": "10",
        "batch.max.rows": rng.choice(["1", "4", "100"]), "quote.sql.identifiers": rng.choice(["ALWAYS", "never"]),
        "numeric.mapping": rng.choice(["none", "none", "precision_only", "BEST_FIT", "best_fit_eager_double"]),
        "transaction.isolation.mode": rng.choice(["DEFAULT", "REPEATABLE_READ", "SERIALIZABLE"]),
        "timestamp.granularity": rng.choice(["connect_logical"] * 4 + [
            f"{unit}_{form}" for unit in ("micros", "nanos") for form in ("long", "string", "iso_datetime_string")])}
    earliest = calendar(rng, config)
    # With this calendar, the original drops the microseconds of timestamps and of offsets.
    if config.get("date.calendar.system") == "PROLEPTIC_GREGORIAN" and "timestamp" in mode:
        del config["date.calendar.system"]
        earliest = 0
    elif config.get("date.calendar.system") == "PROLEPTIC_GREGORIAN":
        config["timestamp.granularity"] = "connect_logical"
    selection = rng.choice(["table.whitelist", "table.include.list", "query"])
    config[selection] = {"table.whitelist": f"{name}.t", "table.include.list": f"{name}\\.t.*",
                         "query": f"SELECT *, id + 1 AS next FROM {name}.t"}[selection]
    mapped = selection == "table.include.list"
    if "incrementing" in mode:
        config |= {"incrementing.column.mapping": ".*:id"} if mapped else {"incrementing.column.name": "id"}
    if "timestamp" in mode:
        config |= ({"timestamp.columns.mapping": ".*:[changed|at]"} if mapped
                   else {"timestamp.column.name": "changed,at"})
    columns = [(*one, rng.random() < 0.4) for one in rng.sample(source_types(rng, config, earliest), 8)]
    return {"config": config, "sql": source_table(rng, name, columns), "count": ROWS}


def source_table(rng, name, columns):
    def literal(value, required):
        return "NULL" if not required and rng.random() < 0.2 else "'" + str(value()).replace("'", "''") + "'"

    definitions = ", ".join(f"c{n} {kind}{' NOT NULL' * required}" for n, (kind, _, required) in enumerate(columns))
    rows = []
    for number in rng.sample(range(ROWS), ROWS):
        times = f"'2020-06-0{number + 1} 12:00:00.{rng.randrange(10**6):06}'"
        values = [str(rng.randrange(99) * ROWS + number), times, rng.choice(["NULL", times.replace("2020", "2021")])]
        rows.append(f"({', '.join(values + [literal(value, required) for _, value, required in columns])})")
    moment = rng.choice(["timestamp", "timestamptz"])
    return f"""
        CREATE SCHEMA {name}; SET search_path = {name}; SET TIME ZONE 'UTC';
        CREATE TYPE mood AS ENUM ('calm', 'wild'); CREATE DOMAIN positive AS int CHECK (VALUE > 0);
        CREATE TABLE t (id int PRIMARY KEY, at {moment} NOT NULL, changed {moment}, {definitions});
        INSERT INTO t VALUES {', '.join(rows)};"""


def record(classpath, count, file):
    postgres = PostgresServer()
    try:
        cases = [case(seed, postgres) for case in (sink_case, source_case) for seed in range(count)]
        postgres.sql("postgres", "".join(case["sql"] for case in cases))
        program = pathlib.Path(__file__).parents[1] / "databases/jdbc/RunOriginal.java"
        results = json.loads(subprocess.run(
            ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Duser.timezone=UTC", "-cp", classpath, program],
            input=json.dumps(cases).encode(), stdout=subprocess.PIPE, check=True).stdout)
        results |= {name: tables(postgres, name) for name, result in results.items() if not result}
        lines = [f"{json.dumps(name)}: {json.dumps(result, sort_keys=True)}" for name, result in results.items()]
        pathlib.Path(file).write_text("{\n" + ",\n".join(lines) + "\n}\n")
    finally:
        postgres.stop()
        shutil.rmtree(postgres.folder)


if __name__ == "__main__":
    record(sys.argv[1], int(sys.argv[2]), sys.argv[3])
