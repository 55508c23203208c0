"""Independent readers return exactly the rows of a model, for random schemas that evolve, with and without filters.

SCHEMAS sets the number of tables in the slow test, and FIRST_SEED the first seed.
"""

import collections
import math
import os

import pytest

from comparison import Filter, blurred, cell, differences, position, rows_of
from random_tables import RandomTable

SCHEMAS, FIRST_SEED = int(os.environ.get("SCHEMAS", "200")), int(os.environ.get("FIRST_SEED", "0"))
# Eight small files in a partition are compacted.
ROUNDS, AT_ONCE = 10, 25
KINDS = {"boolean", "int", "long", "float", "double", "decimal", "date", "time", "timestamp", "timestamptz", "string",
         "uuid", "fixed", "binary"}


def kind_of(iceberg):
    return iceberg.split("(")[0].split("[")[0]


def fill(lake, tables):
    for table in tables:
        table.register(lake)
        lake.create(table.topic, table.mode, table.partitions, **table.configs)
    for number in range(ROUNDS):
        lake.produce(record for table in tables for record in table.records(number))
        lake.catch_up(*(table.topic for table in tables))


def filters(table, count, used):
    """Returns filters on the columns whose types have had the fewest so far."""
    r, columns, chosen = table.random, table.columns(), []
    for _ in range(min(count, len(columns))):
        path = min(columns, key=lambda one: used[kind_of(columns[one].iceberg)] + 3 * r.random())
        iceberg = columns.pop(path).iceberg
        used[kind_of(iceberg)] += 1
        values = [one for row in table.rows.values() if (one := cell(row, path)) is not None]
        is_float = iceberg in ("float", "double")
        # Engines disagree on whether -0.0 is less than 0.0.
        values = sorted(one for one in values if not is_float or (one and math.isfinite(one)))
        if not values or r.random() < 0.2:
            chosen.append(Filter(path, iceberg, r.choice(["IS NULL", "IS NOT NULL", *["IS NAN"] * 2 * is_float])))
        else:
            # A bound that is too tight loses the least or the greatest value.
            operator, value = r.choice([
                ("<=", values[0]), (">=", values[-1]), *((one, r.choice(values)) for one in "==<>")])
            chosen.append(Filter(path, iceberg, "=" if iceberg in ("uuid", "boolean") else operator, value))
    return chosen


def with_pyiceberg(lake, table, chosen):
    loaded = lake.table(table.topic)
    yield rows_of(loaded.scan().to_arrow())
    for one in chosen:
        yield loaded.scan(one.expression(), ("_kafka_partition", "_kafka_offset")).to_arrow().to_pylist()


def with_sql(engine, table, chosen, is_spark):
    name = f"m.kafka.{table.topic}"
    yield rows_of(engine.query(f"SELECT * FROM {name}"))
    found = engine.query(" UNION ALL ".join(
        f"SELECT {index} AS filter, _kafka_partition, _kafka_offset FROM {name} WHERE {one.sql(is_spark)}"
        for index, one in enumerate(chosen))).to_pylist()
    for index in range(len(chosen)):
        yield [row for row in found if row["filter"] == index]


READERS = {
    "pyiceberg": with_pyiceberg,
    "DuckDB": lambda lake, *rest: with_sql(lake.duckdb, *rest, is_spark=False),
    "Spark": lambda lake, *rest: with_sql(lake.spark, *rest, is_spark=True),
}


def leaf_types(kind, path=()):
    """Returns the types of a pyiceberg schema's leaves by path."""
    if hasattr(kind, "fields"):
        inner = [(one.name, one.field_type) for one in kind.fields if not one.name.startswith("_kafka_")]
    else:
        inner = [(key, getattr(kind, f"{key}_type")) for key in ("element", "value") if hasattr(kind, f"{key}_type")]
    found = {leaf: text for name, one in inner for leaf, text in leaf_types(one, (*path, name)).items()}
    return found if inner else {path: str(kind)}


def problems_of(lake, table, schema, reader, chosen):
    try:
        whole, *filtered = READERS[reader](lake, table, chosen)
    except Exception as failure:  # reported with the other tables' problems
        yield f"{type(failure).__name__}: {str(failure)[:600]}"
        return
    model = [*table.rows.values()]
    if reader == "pyiceberg":
        whole, model = ([blurred(row, schema.as_struct()) for row in rows] for rows in (whole, model))
    yield from differences(whole, model)[:2]
    for one, rows in zip(chosen, filtered, strict=True):
        found, expected = sorted(map(position, rows)), sorted(map(position, filter(one.matches, table.rows.values())))
        if found != expected:
            yield f"{one!r:.200} returned {found}, expected {expected}"


def check(lake, seeds, readers, filter_count):
    """Returns how often each type was filtered on, and the number of tables with each kind of snapshot."""
    problems, used, operations = [], collections.Counter(), collections.Counter()
    for start in range(0, len(seeds), AT_ONCE):
        tables = [RandomTable(seed) for seed in seeds[start:start + AT_ONCE]]
        fill(lake, tables)
        for table in tables:
            loaded, chosen = lake.table(table.topic), filters(table, filter_count, used)
            assert leaf_types(loaded.schema()) == table.leaf_types(), str(table)
            operations.update({one.summary.operation.value for one in loaded.snapshots()})
            for reader in readers:
                if reader != "Spark" or "time" not in table.leaf_types().values():
                    operations[reader] += 1
                    found = problems_of(lake, table, loaded.schema(), reader, chosen)
                    problems += [f"{table}, {reader}: {text}" for text in found]
            lake.configure(table.topic, mode="none")
    print(f"Filters: {dict(used)}\nTables: {dict(operations)}")
    if problems:
        pytest.fail("\n".join(problems), pytrace=False)
    return used, operations


def test_a_table_of_each_format(new_lake):
    check(new_lake().start(), range(4), ["pyiceberg", "DuckDB"], 3)


@pytest.mark.slow
@pytest.mark.soak_only
def test_many_tables_also_with_spark(new_lake):
    used, operations = check(new_lake().start(), range(FIRST_SEED, FIRST_SEED + SCHEMAS), READERS, 5)
    if SCHEMAS >= 50:
        assert set(used) == KINDS
        assert operations["replace"] >= SCHEMAS // 10, "too few tables were compacted"
