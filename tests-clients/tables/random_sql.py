"""Seeded random DML and DDL for one table of PostgreSQL or MariaDB.

Each generator has its own table, so that many seeds can run side by side in one database. Its statements do not depend
on the session, and are valid if all earlier ones have run.
"""

import dataclasses
import datetime
import decimal
import random

# Each type's name in PostgreSQL and in MariaDB.
TYPES = {
    "int": ("int", "int"), "bigint": ("bigint", "bigint"), "decimal": ("numeric(9,2)", "decimal(9,2)"),
    "wide decimal": ("numeric(12,2)", "decimal(12,2)"), "fine decimal": ("numeric(16,4)", "decimal(16,4)"),
    "varchar": ("varchar(30)", "varchar(30)"), "wide varchar": ("varchar(60)", "varchar(60)"), "text": ("text", "text"),
    "bytes": ("bytea", "blob"), "date": ("date", "date"), "timestamp": ("timestamp", "datetime(6)"),
    "array": ("int[]", None)}
WIDER = {"int": "bigint", "decimal": "wide decimal", "varchar": "wide varchar", "wide varchar": "text"}
RETYPED = {
    "int": "varchar", "bigint": "text", "decimal": "fine decimal", "wide decimal": "fine decimal",
    "fine decimal": "varchar", "date": "timestamp", "timestamp": "text"}
WORDS = ["", "a", "it's", "größe", "😀", "NULL", "two words"]
DATES = ["2024-02-29", "1970-01-01", "1969-12-31", "1900-03-01"]
# The kinds of steps, with their weights.
KINDS = {
    "insert": 14, "update": 10, "change key": 5, "shift keys": 3, "delete": 5, "transaction": 6, "set null": 3,
    "large value": 6, "truncate": 1, "add column": 4, "add column with default": 2, "drop column": 3, "drop and add": 2,
    "rename column": 1, "swap columns": 1, "widen": 3, "retype": 2, "generated column": 1, "set default": 1,
    "add index": 1, "rename key": 0.5, "widen key": 0.5, "replace key": 2, "drop key": 0.5, "recreate": 1,
    "drop table": 0.5}


@dataclasses.dataclass
class Column:
    name: str
    type: str
    is_generated: bool = False


@dataclasses.dataclass
class Step:
    kind: str
    # Without semicolons.
    statements: list[str]
    # A word of the reason why the table cannot be followed after this step ("key" or "dropped"), or None.
    problem: str | None

    @property
    def script(self) -> str:
        return "".join(f"{statement};\n" for statement in self.statements)


class RandomTable:
    """`dialect` is "postgres" or "mariadb". `name` may be qualified, and must not need quotes."""

    def __init__(self, dialect: str, name: str, seed: int) -> None:
        self.is_postgres, self.name, self.random = dialect == "postgres", name, random.Random(seed)
        self.exists, self.counter = False, 0
        # "simple", "composite", "deferrable" or "none".
        self.key = "simple"
        self.id = Column("id", "int")
        self.ids: list[int] = []
        # The columns beside the key's, and beside n, from which the generated ones are computed.
        self.others: list[Column] = []

    @property
    def columns(self) -> list[Column]:
        return [self.id, Column("part", "int"), Column("n", "int"), *self.others]

    @property
    def problem(self) -> str | None:
        return "dropped" if not self.exists else "key" if self.key == "none" else None

    def create(self) -> Step:
        self.exists, self.key, self.id, self.ids, self.others = True, "simple", Column("id", "int"), [], []
        parts = [self.new_column(self.random.random() < 0.4) for _ in range(self.random.randint(1, 4))]
        parts = ["id int PRIMARY KEY", "part int NOT NULL", "n int", self.new_column(False, "text"), *parts]
        return Step("create", [f"CREATE TABLE {self.name} ({', '.join(parts)})", *self.insert()], None)

    def step(self) -> Step:
        if not self.exists:
            return self.create()
        while True:
            kind = self.random.choices(list(KINDS), list(KINDS.values()))[0]
            if self.key == "none" and self.random.random() < 0.3:
                kind = "replace key"
            if statements := getattr(self, kind.replace(" ", "_"))():
                return Step(kind, statements, self.problem)

    # Values and columns

    def next(self) -> int:
        self.counter += 1
        return self.counter

    def sql_type(self, type_: str) -> str:
        return TYPES[type_][not self.is_postgres]

    def literal(self, type_: str, is_large: bool = False) -> str:
        number = self.random.randint(-99999, 99999)
        if type_ == "bytes":
            digits = self.random.randbytes(4000 if is_large else self.random.randrange(4)).hex()
            return f"'\\x{digits}'" if self.is_postgres else f"x'{digits}'"
        if type_ == "array":
            items = (self.random.getrandbits(31) for _ in range(1000 if is_large else self.random.randrange(4)))
            return "'{" + ",".join(map(str, items)) + "}'"
        if type_ in ("date", "timestamp"):
            return f"'{self.random.choice(DATES)}{f' 12:34:56.{abs(number):06}' * (type_ == 'timestamp')}'"
        if "int" in type_:
            return str(number << 20 * (type_ == "bigint"))
        if "decimal" in type_:
            return str(decimal.Decimal(number).scaleb(-4 if type_ == "fine decimal" else -2))
        text = self.random.randbytes(3000).hex() if is_large else self.random.choice(WORDS)
        return "'" + text.replace("'", "''") + "'"

    def value(self, column: Column) -> str:
        return self.random.choices([self.literal(column.type), "NULL", "DEFAULT"], [6, 2, 1])[0]

    def new_column(self, has_default: bool, type_: str | None = None, name: str | None = None) -> str:
        """Adds a column, often with the name of a dropped one, and returns its declaration."""
        type_ = type_ or self.random.choice([one for one in TYPES if self.sql_type(one)])
        used = {column.name for column in self.others}
        name = name or next(f"c{index}" for index in range(len(used) + 1) if f"c{index}" not in used)
        self.others.append(Column(name, type_))
        return f"{name} {self.sql_type(type_)}" + f" DEFAULT {self.literal(type_)}" * has_default

    def pick(self, types=TYPES) -> Column | None:
        """Returns a column that is not generated, if there is one."""
        found = [column for column in self.others if not column.is_generated and column.type in types]
        return self.random.choice(found) if found else None

    def some_rows(self) -> str:
        chosen = self.random.sample(self.ids, min(len(self.ids), self.random.randint(1, 3)))
        return f"WHERE {self.id.name} IN ({', '.join(map(str, chosen or [0]))})"

    def alter(self, *clauses: str) -> list[str]:
        return [f"ALTER TABLE {self.name} {', '.join(clauses)}"]

    # DML. Like the DDL below, each method returns no statement if the table does not allow its step.

    def insert(self) -> list[str]:
        plain, rows = [column for column in self.others if not column.is_generated], []
        for _ in range(self.random.randint(1, 4)):
            self.ids.append(self.next())
            rows.append(", ".join([str(self.ids[-1]), "0", self.literal("int"), *map(self.value, plain)]))
        names = [self.id.name, "part", "n", *(column.name for column in plain)]
        return [f"INSERT INTO {self.name} ({', '.join(names)}) VALUES ({'), ('.join(rows)})"]

    def update(self) -> list[str]:
        column = self.pick()
        more = f", {column.name} = {self.value(column)}" if column else ""
        return [f"UPDATE {self.name} SET n = {self.literal('int')}{more} {self.some_rows()}"]

    def set_null(self) -> list[str]:
        column = self.pick()
        return [f"UPDATE {self.name} SET {column.name} = NULL {self.some_rows()}"] if column else []

    def large_value(self) -> list[str]:
        """Stores a large value, and then updates its rows without changing it."""
        column, rows = self.pick(["text", "bytes", "array"]), self.some_rows()
        if not column:
            return []
        return [
            f"UPDATE {self.name} SET {column.name} = {self.literal(column.type, is_large=True)} {rows}",
            f"UPDATE {self.name} SET n = n + 1 {rows}"]

    def change_key(self) -> list[str]:
        if not self.ids:
            return []
        old = self.ids.pop(self.random.randrange(len(self.ids)))
        self.ids.append(self.next())
        name = self.id.name
        return [f"UPDATE {self.name} SET {name} = {self.ids[-1]}, part = part + 1 WHERE {name} = {old}"]

    def shift_keys(self) -> list[str]:
        """Gives each row the key of the next one."""
        if self.is_postgres and self.key != "deferrable":
            return []
        self.ids, name = [one + 1 for one in self.ids], self.id.name
        self.next()
        return [f"UPDATE {self.name} SET {name} = {name} + 1" + f" ORDER BY {name} DESC" * (not self.is_postgres)]

    def delete(self) -> list[str]:
        if not self.ids:
            return []
        return [f"DELETE FROM {self.name} WHERE {self.id.name} = {self.ids.pop(self.random.randrange(len(self.ids)))}"]

    def transaction(self) -> list[str]:
        kinds = [self.insert, self.update, self.delete, self.change_key, self.large_value, self.shift_keys]
        if self.is_postgres:
            kinds += [self.add_column, self.drop_column]
        return ["BEGIN", *(one for _ in range(4) for one in self.random.choice(kinds)()), "COMMIT"]

    # DDL

    def truncate(self) -> list[str]:
        self.ids = []
        return [f"TRUNCATE TABLE {self.name}"]

    def add_column(self) -> list[str]:
        position = "" if self.is_postgres else self.random.choice(["", " FIRST", " AFTER n"])
        return self.alter(f"ADD COLUMN {self.new_column(False)}{position}")

    def add_column_with_default(self) -> list[str]:
        return self.alter(f"ADD COLUMN {self.new_column(True)}")

    def drop_column(self) -> list[str]:
        if not self.others:
            return []
        return self.alter(f"DROP COLUMN {self.others.pop(self.random.randrange(len(self.others))).name}")

    def drop_and_add(self) -> list[str]:
        if not (column := self.pick()):
            return []
        self.others.remove(column)
        clauses = f"DROP COLUMN {column.name}", f"ADD COLUMN {self.new_column(False, column.type, column.name)}"
        return self.alter(*clauses) if self.random.random() < 0.5 else self.alter(clauses[0]) + self.alter(clauses[1])

    def rename_column(self) -> list[str]:
        if not (column := self.pick()):
            return []
        old, column.name = column.name, f"r{self.next()}"
        return self.alter(f"RENAME COLUMN {old} TO {column.name}")

    def swap_columns(self) -> list[str]:
        first, second = self.pick(), self.pick()
        if first is second:
            return []
        second.name, first.name = a, b = first.name, second.name
        if not self.is_postgres:
            return self.alter(f"RENAME COLUMN {a} TO {b}", f"RENAME COLUMN {b} TO {a}")
        return [self.alter(f"RENAME {old} TO {new}")[0] for old, new in [(a, "spare"), (b, a), ("spare", b)]]

    def convert(self, column: Column, type_: str, attributes: str = "") -> list[str]:
        column.type, name, declared = type_, column.name, self.sql_type(type_)
        if self.is_postgres:
            return self.alter(f"ALTER {name} DROP DEFAULT", f"ALTER {name} TYPE {declared}")
        return self.alter(f"MODIFY {name} {declared}{attributes}")

    def widen(self) -> list[str]:
        column = self.pick(WIDER)
        return self.convert(column, WIDER[column.type]) if column else []

    def retype(self) -> list[str]:
        if self.is_postgres and self.random.random() < 0.3 and (column := self.pick(["int"])):
            return self.alter(f"ALTER {column.name} TYPE int USING {column.name} + 1")
        column = self.pick(RETYPED)
        return self.convert(column, RETYPED[column.type]) if column else []

    def generated_column(self) -> list[str]:
        storage = "STORED" if self.is_postgres else self.random.choice(["STORED", "VIRTUAL"])
        declaration = self.new_column(False, "int")
        self.others[-1].is_generated = True
        return self.alter(f"ADD COLUMN {declaration} GENERATED ALWAYS AS (n * 2) {storage}")

    def set_default(self) -> list[str]:
        column = self.pick(set(TYPES) - {"text", "bytes"})
        return self.alter(f"ALTER {column.name} SET DEFAULT {self.literal(column.type)}") if column else []

    def add_index(self) -> list[str]:
        return [f"CREATE INDEX {self.name.split('.')[-1]}_{self.next()} ON {self.name} (part)"]

    def rename_key(self) -> list[str]:
        old, self.id.name = self.id.name, "ident" if self.id.name == "id" else "id"
        return self.alter(f"RENAME COLUMN {old} TO {self.id.name}")

    def widen_key(self) -> list[str]:
        return self.convert(self.id, "bigint", " NOT NULL") if self.id.type == "int" else []

    def set_key(self, key: str) -> list[str]:
        clauses = []
        if self.key != "none":
            constraint = f"CONSTRAINT {self.name.split('.')[-1]}_pkey"
            clauses.append(f"DROP {constraint if self.is_postgres else 'PRIMARY KEY'}")
        if key != "none":
            columns = f"part, {self.id.name}" if key == "composite" else self.id.name
            clauses.append(f"ADD PRIMARY KEY ({columns})" + " DEFERRABLE" * (key == "deferrable"))
        if self.is_postgres:
            # Without a usable key, PostgreSQL rejects updates of a published table.
            clauses.append(f"REPLICA IDENTITY {'FULL' if key in ('none', 'deferrable') else 'DEFAULT'}")
        self.key = key
        return self.alter(*clauses)

    def replace_key(self) -> list[str]:
        return self.set_key(self.random.choice(["simple", "composite", *["deferrable"] * self.is_postgres]))

    def drop_key(self) -> list[str]:
        return self.set_key("none") if self.key != "none" else []

    def drop_table(self) -> list[str]:
        self.exists = False
        return [f"DROP TABLE {self.name}"]

    def recreate(self) -> list[str]:
        return self.drop_table() + self.create().statements


def parse(type_: str, digits: str) -> object:
    """Converts the hexadecimal digits of a value's text, or of a binary value. "N" is NULL."""
    if digits == "N":
        return None
    if type_ == "bytes":
        return bytes.fromhex(digits)
    text = bytes.fromhex(digits).decode()
    if type_ == "array":
        return [int(item) for item in text[1:-1].split(",") if item]
    parsers = {
        "int": int, "bigint": int, "decimal": decimal.Decimal, "date": datetime.date.fromisoformat,
        "timestamp": datetime.datetime.fromisoformat}
    return parsers.get(type_.split()[-1], str)(text)


def database_rows(sql, tables: list[RandomTable]) -> dict[str, list[dict[str, object]]]:
    """Returns the rows of each table that exists by its name, in the order of `table.id`.

    `sql` runs statements in one session, and returns their rows as lines.
    """
    def digits(table, column):
        if not table.is_postgres:
            return f"HEX({column.name})" if column.type == "bytes" else f"HEX(CAST({column.name} AS CHAR))"
        value = column.name if column.type == "bytes" else f"convert_to({column.name}::text, 'UTF8')"
        return f"encode({value}, 'hex')"

    def query(table):
        values = ", ".join(f"coalesce({digits(table, column)}, 'N')" for column in table.columns)
        return f"SELECT concat_ws(',', '{table.name}', {values}) FROM {table.name} ORDER BY {table.id.name};\n"

    existing = {table.name: table for table in tables if table.exists}
    rows = {name: [] for name in existing}
    for line in sql("".join(map(query, existing.values()))).splitlines():
        name, *values = line.split(",")
        pairs = zip(existing[name].columns, values, strict=True)
        rows[name].append({column.name: parse(column.type, value) for column, value in pairs})
    return rows
