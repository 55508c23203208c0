"""Seeded random scenarios for the PostgreSQL source: schemas, changes, DDL, restarts and config options.

They avoid the intended differences from Debezium, which the connector's guide lists.
"""

import dataclasses
import random
import re

from differential import START, STOP, Scenario

# What all scenarios share. Text types stand in for those of PostGIS and pgvector, which Debezium knows by name.
TYPES = """
    CREATE EXTENSION hstore; CREATE EXTENSION citext; CREATE EXTENSION ltree; CREATE EXTENSION isn;
    CREATE TYPE mood AS ENUM ('calm', 'so so', 'Ärger');
    CREATE TYPE pair AS (a int, b text);
    CREATE DOMAIN positive AS int CHECK (VALUE >= 0);
    CREATE DOMAIN code AS varchar(12);
    CREATE DOMAIN price AS numeric(9,3);
    CREATE DOMAIN moment AS timestamp(3);
    CREATE DOMAIN short_code AS code;
""" + "".join(f"""
    CREATE TYPE {name};
    CREATE FUNCTION {name}_in(cstring) RETURNS {name} LANGUAGE internal IMMUTABLE STRICT AS 'textin';
    CREATE FUNCTION {name}_out({name}) RETURNS cstring LANGUAGE internal IMMUTABLE STRICT AS 'textout';
    CREATE TYPE {name} (INPUT = {name}_in, OUTPUT = {name}_out, LIKE = text);
""" for name in ("geometry", "geography", "vector", "halfvec"))

WORDS = ["", "a", "it's", 'say "x"', "back\\slash", "naïve 😀", "{a,b}", "NULL", " pad ", "two\nlines", "ab\tc"]
DATES = ["2024-02-29", "1970-01-01", "1969-12-31", "1900-03-01", "2200-12-31"]
TIMES = ["00:00:00", "12:34:56.789", "23:59:59.123456", "01:02:03.5", "07:08:09.00001"]
STAMPS = [f"{date} {time}" for date in DATES for time in TIMES]
DECIMALS = ["0", "1.5", "-273.15", "100", "0.001", "99999.99", "-0.05"]
FLOATS = ["0", "-0", "1.5", "-1e-7", "1e10", "123456.789", "NaN", "Infinity", "-Infinity", "0.1"]
JSONS = ['{}', '{"b": [1, 2.50], "a": null}', '"é"', "[ ]", "null"]
SHAPES = ["0101000000000000000000F03F0000000000000040", "0101000020E6100000000000000000F03F0000000000000040"]
# Each type with its values, and whether Debezium supports arrays of it.
VALUES: dict[str, tuple[list[str], bool]] = {
    "boolean": (["t", "f"], True),
    "smallint": (["0", "-32768", "32767", "7"], True),
    "integer": (["0", "-2147483648", "2147483647", "42"], True),
    "bigint": (["0", "-9223372036854775808", "9223372036854775807", "-5"], True),
    "oid": (["0", "4294967295", "16"], True),
    "real": (FLOATS, True),
    "double precision": ([*FLOATS, "1.7976931348623157e308", "5e-300"], True),
    "numeric": ([*DECIMALS, "1.500", "123456789012345678901234567890.0123456789", "1e20", "1e-12"], True),
    "numeric(7,2)": (DECIMALS, True),
    "numeric(12)": (DECIMALS, True),
    "numeric(38,18)": (DECIMALS, True),
    "money": (["0", "1234.56", "-0.99", "-1000000"], False),
    "text": (WORDS, True),
    "varchar": (WORDS, True),
    "varchar(20)": (WORDS, True),
    "char(12)": (WORDS, True),
    '"char"': (["a", "Z"], True),
    "citext": (WORDS, True),
    "bytea": (["\\x", "\\x00ff10", "\\xfbfffe", "\\x68656c6c6f"], True),
    "bit(1)": (["0", "1"], False),
    "bit(11)": (["00000000000", "10100000001", "00000000110"], False),
    "varbit(20)": (["1", "0", "1000000001", "0011"], False),
    "varbit": (["1", "1000000001", "0011"], False),
    "date": ([*DATES, "0001-01-01", "9999-12-31"], True),
    "time": ([*TIMES, "24:00:00"], False),
    "time(0)": (TIMES, True),
    "time(3)": (TIMES, True),
    "timetz": ([time + zone for time in TIMES for zone in ("+00", "-08", "+05:30")], False),
    "timestamp": ([*STAMPS, "infinity", "-infinity"], True),
    "timestamp(0)": (STAMPS, True),
    "timestamp(3)": ([*STAMPS, "infinity"], True),
    "timestamp(4)": (STAMPS, True),
    "timestamptz": ([*(stamp + "+02" for stamp in STAMPS), "infinity", "-infinity"], True),
    "timestamptz(0)": ([stamp + "-07" for stamp in STAMPS], True),
    "timestamptz(2)": ([stamp + "+00" for stamp in STAMPS], True),
    "interval": (["0", "1 year 2 mons 3 days 04:05:06.78", "-3 days", "-00:00:01.5", "100 hours", "1 mon -1 day"],
                 False),
    "uuid": (["00000000-0000-0000-0000-000000000000", "A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11"], True),
    "json": (JSONS, True),
    "jsonb": (JSONS, True),
    "xml": (["<a/>", '<a b="c">é</a>'], False),
    "hstore": (["", "a=>1", 'zeta=>NULL, "k y"=>"v\\"", b=>2, abc=>é, q=>""'], True),
    "ltree": (["a", "Top.Science.Stars"], False),
    "isbn": (["0-393-04002-X"], False),
    "inet": (["10.1.2.3", "10.1.0.0/16", "2001:db8::1"], True),
    "cidr": (["192.168.0.0/24"], True),
    "macaddr": (["08:00:2b:01:02:03"], True),
    "macaddr8": (["08:00:2b:01:02:03:04:05"], True),
    "int4range": (["empty", "[1,5]", "(,3)"], True),
    "int8range": (["[1,50000000000)"], True),
    "numrange": (["[1.50,2)", "(,)"], True),
    "daterange": (["[2020-01-01,2020-02-01)"], True),
    "tsrange": (["[2020-01-01 10:00,2020-01-01 11:00:00.5)"], True),
    "tstzrange": (["[2020-01-01 10:00+02,)"], True),
    "tsvector": (["a fat cat", "b:1A c:2"], False),
    "point": (["(0,0)", "(1.5,-2e10)"], False),
    "geometry": (SHAPES, True),
    "geography": (SHAPES, False),
    "vector": (["[1,2.5,-0.1]"], False),
    "halfvec": (["[1,2.5]"], False),
    "mood": (["calm", "so so", "Ärger"], True),
    "positive": (["0", "12"], False),
    "code": (WORDS, False),
    "short_code": (WORDS, False),
    "price": (DECIMALS, False),
    "moment": (STAMPS, False),
    "pair": (["(1,a)", '(,"b c")'], False),
    "pg_lsn": (["16/B374D848"], False),
    "tsquery": (["a & b"], False),
    "int4multirange": (["{[1,3),[7,9)}"], False),
}
COMMON = ["integer", "bigint", "text", "varchar(20)", "numeric(7,2)", "numeric", "boolean", "timestamp", "timestamptz"]
COMPUTED = {
    "timestamp": ["now()", "CURRENT_TIMESTAMP", "LOCALTIMESTAMP"], "timestamptz": ["now()", "CURRENT_TIMESTAMP"],
    "timestamptz(2)": ["now()"], "timestamp(3)": ["(now() AT TIME ZONE 'utc')"], "date": ["CURRENT_DATE"],
    "time": ["LOCALTIME"], "uuid": ["gen_random_uuid()"], "text": ["md5('a')"], "integer": ["abs(-1)"],
    "numeric": ["round(1.55, 1)"], "numeric(7,2)": ["round(1.55, 1)"], "double precision": ["random()"],
    "jsonb": ["jsonb_build_object()"], "boolean": ["isfinite(now())"]}
# Expressions for values that are too large to be stored in the row.
LETTERS = "(SELECT string_agg(md5(g::text), '') FROM generate_series(1, 120) g)"
SERIES = "(SELECT array_agg({}) FROM generate_series(1, {}) g)"
LARGE = {
    "text": LETTERS, "varchar": LETTERS, "citext": LETTERS, "jsonb": f"to_jsonb({LETTERS})",
    "json": f"to_json({LETTERS})", "hstore": f"hstore('k', {LETTERS})", "bytea": f"{LETTERS}::bytea",
    "text[]": f"ARRAY[{LETTERS}]", "jsonb[]": f"ARRAY[to_jsonb({LETTERS})]", "integer[]": SERIES.format("g", 600),
    "bigint[]": SERIES.format("g", 300), "uuid[]": SERIES.format("md5(g::text)::uuid", 150)}
KEYS = {"integer": "{}", "bigint": "{}", "serial": "{}", "text": "'key {}'", "numeric(7,2)": "{}.5",
        "uuid": "md5('{}')::uuid", "date": "'2020-01-01'::date + {}"}
TABLE_NAMES = ["orders", "Order Items", "a-b", "größe", "select", "t_1", "Upper", "9lives"]
COLUMN_NAMES = ["v", "note", "Mixed", "two words", "größe", "order", "x-y", "_n", "1st", "a$b", "amount", "at", "f.g"]
OPTIONS = {
    "decimal.handling.mode": ["double", "string", "STRING"],
    "time.precision.mode": ["adaptive_time_microseconds", "connect", "isostring", "microseconds", "nanoseconds"],
    "binary.handling.mode": ["base64", "base64-url-safe", "hex"],
    "interval.handling.mode": ["string"],
    "hstore.handling.mode": ["map"],
    "include.unknown.datatypes": ["true"],
    "tombstones.on.delete": ["false"],
    "skipped.operations": ["none", "none", "u", "d,t"],
    "skip.messages.without.change": ["true"],
    "provide.transaction.metadata": ["true"],
    "snapshot.mode": ["no_data", "when_needed", "always"],
    "snapshot.fetch.size": ["1", "2"],
    "snapshot.locking.mode": ["shared"],
    "schema.name.adjustment.mode": ["avro", "avro_unicode"],
    "field.name.adjustment.mode": ["avro", "avro_unicode"],
    "topic.delimiter": ["_", "-"],
    "topic.naming.strategy": [f"io.debezium.schema.{name}TopicNamingStrategy" for name in ("SchemaUnicode", "Default")],
    "unavailable.value.placeholder": ["n/a"],
    "extended.headers.enabled": ["false"],
    "column.propagate.source.type": [".*", "public\\..*"],
    "datatype.propagate.source.type": [".+\\.numeric,.+\\.varchar", ".*\\.int.*"],
    "message.prefix.exclude.list": ["audit.*"],
    "value.converter.replace.null.with.default": ["false"],
}


def quoted(name: str) -> str:
    return f'"{name}"'


def literal(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


def pattern(*names: str) -> str:
    """Returns a regular expression for a qualified name."""
    return "\\.".join(re.sub("([$.])", r"\\\1", name) for name in names)


@dataclasses.dataclass
class Column:
    name: str
    type: str
    is_required: bool = False


@dataclasses.dataclass
class Table:
    schema: str
    name: str
    key_type: str
    columns: list[Column]
    # "primary", "composite", "unique" or "none".
    key: str
    is_partitioned: bool
    ids: list[int] = dataclasses.field(default_factory=list)

    def __str__(self) -> str:
        return f"{quoted(self.schema)}.{quoted(self.name)}"

    def id(self, number: int) -> str:
        return KEYS[self.key_type].format(number)


class Generator:
    """Builds the scenario of one seed."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.name = f"pg{seed}"
        self.config = {"topic.prefix": self.name + self.random.choice(["", "", "-shop", ".x_y"])}
        self.config |= {key: self.random.choice(values) for key, values in OPTIONS.items() if self.chance(0.2)}
        if self.config.get("skipped.operations", "none") != "none":
            self.config.pop("provide.transaction.metadata", None)
        self.tables: list[Table] = []
        self.last_id = 0

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def mode(self, name: str) -> str:
        return self.config.get(f"{name}.mode", "").lower()

    # Values

    def text(self, type_: str) -> str:
        """Returns the text of a value that is not an array."""
        values = VALUES[type_][0]
        if type_.startswith("numeric") and self.mode("decimal.handling") and self.chance(0.2):
            values = ["NaN", "Infinity", "-Infinity"] if type_ == "numeric" else ["NaN"]
        return self.random.choice(values)

    def value(self, column: Column) -> str:
        if not column.is_required and self.chance(0.2):
            return "NULL"
        is_base64 = column.type == "bytea" and self.mode("binary.handling").startswith("base64")
        if column.type in LARGE and not is_base64 and self.chance(0.15):
            return f"({LARGE[column.type]})::{column.type}"
        if not column.type.endswith("[]"):
            return literal(self.text(column.type))
        element = column.type[:-2]
        texts = [self.random.choice([one for one in VALUES[element][0] if not one.endswith("infinity")])
                 for _ in range(self.random.randrange(4))]
        items = ["NULL" if element != "mood" and self.chance(0.15) else literal(text) for text in texts]
        return f"ARRAY[{', '.join(items)}]::{column.type}"

    # Schemas

    def column(self, table: Table, may_be_required: bool = True) -> str:
        """Adds a column to the table, and returns its definition."""
        type_ = self.random.choice(COMMON if self.chance(0.25) else list(VALUES))
        if VALUES[type_][1] and self.chance(0.2):
            type_ += "[]"
        elif self.chance(0.08):
            type_ = self.random.choice(list(LARGE))
        used = [column.name for column in table.columns]
        name = self.random.choice(COLUMN_NAMES)
        name = name if name not in used else f"{name}{self.next_id()}"
        column = Column(name, type_, may_be_required and self.chance(0.3))
        table.columns.append(column)
        definition = f"{quoted(column.name)} {type_}{' NOT NULL' * column.is_required}"
        if may_be_required and type_ in COMPUTED and self.chance(0.25):
            return f"{definition} DEFAULT {self.random.choice(COMPUTED[type_])}"
        if type_ in VALUES and self.chance(0.25):
            text = self.random.choice(VALUES[type_][0])
            if not re.search("['\n]|infinity|^24:", text):
                return f"{definition} DEFAULT {literal(text)}"
        return definition

    def next_id(self) -> int:
        self.last_id += 1
        return self.last_id

    def create_table(self) -> str:
        name = self.random.choice([one for one in TABLE_NAMES if one not in [table.name for table in self.tables]])
        key = self.random.choice(["primary"] * 5 + ["composite", "unique", "none"])
        is_partitioned = key in ("primary", "composite") and self.chance(0.15)
        schema = self.random.choice(["public", "public", "Sales-EU"])
        table = Table(schema, name, self.random.choice(list(KEYS)), [], key, is_partitioned)
        self.tables.append(table)
        parts = [self.column(table) for _ in range(self.random.randint(1, 8))]
        parts.insert(self.random.choice([0, 0, len(parts)]), f"id {table.key_type} NOT NULL")
        parts += {"primary": ["PRIMARY KEY (id)"],
                  "composite": ["region text DEFAULT 'eu'", "PRIMARY KEY (region, id)"],
                  "unique": [f"CONSTRAINT {quoted(name + ' id')} UNIQUE (id)"], "none": []}[key]
        sql = f"CREATE TABLE {table} ({', '.join(parts)}){' PARTITION BY HASH (id)' * is_partitioned};\n"
        sql += "".join(f"ALTER TABLE {table} ALTER {quoted(column.name)} SET STORAGE EXTERNAL;\n"
                       for column in table.columns if column.type in LARGE)
        identity = {"unique": f"USING INDEX {quoted(name + ' id')}", "none": "FULL"}.get(key, "DEFAULT")
        identity = "FULL" if self.chance(0.4) else identity
        sql += f"ALTER TABLE {table} REPLICA IDENTITY {identity};\n"
        for remainder in range(2 * is_partitioned):
            partition = f"{quoted(table.schema)}.{quoted(f'{name}_p{remainder}')}"
            sql += (f"CREATE TABLE {partition} PARTITION OF {table} FOR VALUES WITH (MODULUS 2, REMAINDER {remainder});"
                    f"ALTER TABLE {partition} REPLICA IDENTITY {identity};\n")
        return sql

    def alter_table(self, protected: set[str]) -> str:
        table = self.random.choice(self.tables)
        columns = [column for column in table.columns if column.name not in protected]
        kind = self.random.choice(["add", "add", "drop", "rename", "type", "nullable", "default"]) if columns else "add"
        if kind == "add":
            return f"ALTER TABLE {table} ADD {self.column(table, may_be_required=False)};\n"
        column = self.random.choice(columns)
        name = quoted(column.name)
        if kind == "drop" and len(table.columns) > 1:
            table.columns.remove(column)
            return f"ALTER TABLE {table} DROP {name};\n"
        if kind == "rename":
            column.name = f"renamed{self.next_id()}"
            return f"ALTER TABLE {table} RENAME {name} TO {column.name};\n"
        if kind == "type":
            column.type = "text"
            return f"ALTER TABLE {table} ALTER {name} DROP DEFAULT, ALTER {name} TYPE text USING 'converted';\n"
        if kind == "nullable":
            column.is_required = False
            return f"ALTER TABLE {table} ALTER {name} DROP NOT NULL;\n"
        return f"ALTER TABLE {table} ALTER {name} DROP DEFAULT;\n"

    # Changes

    def insert(self, table: Table) -> str:
        rows = []
        for _ in range(self.random.randint(1, 2)):
            table.ids.append(self.next_id())
            rows.append(f"({', '.join([table.id(table.ids[-1]), *map(self.value, table.columns)])})")
        names = ", ".join(["id", *(quoted(column.name) for column in table.columns)])
        return f"INSERT INTO {table} ({names}) VALUES {', '.join(rows)};\n"

    def change(self) -> str:
        table = self.random.choice(self.tables)
        kinds = ["insert"] * 4 + ["update"] * 5 + ["delete"] * 2 + ["key", "same", "truncate", "message"]
        kind = self.random.choice(kinds) if table.ids else "insert"
        if kind == "message" and "provide.transaction.metadata" not in self.config:
            prefix = self.random.choice(["audit.log", "outbox"])
            return f"SELECT pg_logical_emit_message(true, '{prefix}', {literal(self.text('text'))});\n"
        if kind in ("insert", "message"):
            return self.insert(table)
        if kind == "truncate":
            table.ids.clear()
            return f"TRUNCATE {table};\n"
        number = self.random.choice(table.ids)
        row = f"WHERE id = {table.id(number)};\n"
        if kind == "same":
            return f"UPDATE {table} SET id = id {row}"
        if kind == "update":
            columns = self.random.sample(table.columns, self.random.randint(1, min(3, len(table.columns))))
            return f"UPDATE {table} SET {', '.join(f'{quoted(one.name)} = {self.value(one)}' for one in columns)} {row}"
        table.ids.remove(number)
        if kind == "delete":
            return f"DELETE FROM {table} {row}"
        table.ids.append(self.next_id())
        return f"UPDATE {table} SET id = {table.id(table.ids[-1])} {row}"

    def changes(self) -> str:
        transactions = ["".join(self.change() for _ in range(self.random.randint(1, 3)))
                        for _ in range(self.random.randint(1, 3))]
        return "".join(f"BEGIN;\n{statements}COMMIT;\n" for statements in transactions)

    # Options that name tables and columns

    def select(self) -> set[str]:
        """Adds filters and masks to the config. Returns the columns that must keep their names and types."""
        plain = [table for table in self.tables if not table.is_partitioned]
        has_partitions = len(plain) < len(self.tables)
        if has_partitions and self.chance(0.5):
            self.config["publish.via.partition.root"] = "true"
        if not plain:
            return set()
        table = self.random.choice(plain)
        name = pattern(table.schema, table.name)
        if not has_partitions and self.chance(0.3):
            chosen = self.random.sample(plain, self.random.randint(1, len(plain)))
            names = [pattern(one.schema, one.name) for one in chosen] + ["public.markers"]
            self.config["table.include.list"] = ",".join(self.random.sample(names, len(names)))
            if self.chance(0.5):
                self.config["publication.autocreate.mode"] = "filtered"
        elif self.chance(0.15):
            self.config["table.exclude.list"] = name
        elif self.chance(0.1):
            self.config["schema.exclude.list"] = "sales.*"
        if self.chance(0.1):
            self.config["snapshot.include.collection.list"] = name
        if table.name.isalpha() and self.chance(0.2):
            key = f"snapshot.select.statement.overrides.{table.schema}.{table.name}"
            self.config |= {"snapshot.select.statement.overrides": f"{table.schema}.{table.name}",
                            key: f"SELECT * FROM {table} ORDER BY id DESC LIMIT 2"}
        is_plain = table.schema == "public" and re.fullmatch("[a-z_1]+", table.name)
        if table.key != "unique" and self.chance(0.1) and is_plain:
            self.config["replica.identity.autoset.values"] = f"{name}:FULL"
        return self.select_column(table)

    def select_column(self, table: Table) -> set[str]:
        column = self.random.choice(table.columns)
        name = pattern(table.schema, table.name, column.name)
        keys = ["column.exclude.list", "column.truncate.to.3.chars", "message.key.columns", "column.mask.with.4.chars",
                "column.mask.hash.SHA-256.with.salt.pepper", "column.mask.hash.v2.MD5.with.salt.pepper"]
        key = self.random.choice(keys)
        if self.chance(0.4) or column.type == "citext" or (key == "message.key.columns" and column.type not in COMMON):
            return set()
        if ".hash." in key and any(".propagate." in option for option in self.config):
            return set()
        self.config[key] = f"{pattern(table.schema, table.name)}:{pattern(column.name)},id" if "key" in key else name
        return {column.name}

    def scenario(self) -> Scenario:
        setup = "".join(self.create_table() for _ in range(self.random.randint(1, 3)))
        setup += "".join(self.insert(table) for table in self.tables for _ in range(self.random.randrange(3)))
        protected = self.select()
        steps = [self.changes()]
        for _ in range(self.random.randint(1, 3)):
            kind = self.random.choice(["changes", "alter", "alter", "create", "restart"])
            if kind == "restart" and STOP not in steps:
                alteration = self.alter_table(protected) if self.chance(0.3) else ""
                steps += [STOP, alteration + self.changes(), START]
            elif kind == "create" and "table.include.list" not in self.config:
                steps.append(self.create_table() + self.insert(self.tables[-1]) + self.changes())
            else:
                steps.append((self.alter_table(protected) if kind == "alter" else "") + self.changes())
        if "value.converter.replace.null.with.default" in self.config:
            self.config["value.converter"] = "org.apache.kafka.connect.json.JsonConverter"
        return Scenario(self.name, setup, self.config, steps)


def scenario(seed: int) -> Scenario:
    return Generator(seed).scenario()
