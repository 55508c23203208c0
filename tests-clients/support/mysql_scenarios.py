"""Seeded random scenarios for the MySQL source. Their SQL is valid in both MySQL and MariaDB."""

import dataclasses
import json
import random
import re
from collections.abc import Callable

from differential import START, STOP, Scenario

# Characters that each character set can represent.
ALPHABETS = {
    "utf8mb4": "aZ9 é€漢🙂'\\\"\n", "utf8mb3": "aZ é€漢", "latin1": "aZ éß€œ", "latin2": "aZ łčő", "ascii": "aZ09~",
    "cp1251": "aZ жЯё", "greek": "aZ λΩ", "hebrew": "aZשל", "koi8r": "aZжЯ", "cp1250": "aZšŁ", "gbk": "aZ汉字丂",
    "big5": "aZ漢字", "sjis": "aZ漢かｶ", "ujis": "aZ漢かｶ", "euckr": "aZ한글", "utf16": "aZé漢🙂", "utf32": "aZé漢🙂",
    "ucs2": "aZé漢"}
INTEGERS = {"TINYINT": 8, "SMALLINT": 16, "MEDIUMINT": 24, "INT": 32, "INTEGER": 32, "BIGINT": 64}
SHAPES = {
    "POINT": "POINT({} {})", "GEOMETRY": "POINT({} {})", "LINESTRING": "LINESTRING(0 0, {} {})",
    "POLYGON": "POLYGON((0 0, 0 99, {} {}, 0 0))", "MULTIPOINT": "MULTIPOINT(1 1, {} {})",
    "GEOMETRYCOLLECTION": "GEOMETRYCOLLECTION(POINT({} {}))"}
OPTIONS = {
    "decimal.handling.mode": ["double", "string"], "binary.handling.mode": ["base64", "hex", "base64-url-safe"],
    "time.precision.mode": ["connect", "isostring", "microseconds", "nanoseconds"],
    "bigint.unsigned.handling.mode": ["precise"], "enable.time.adjuster": ["false"], "tombstones.on.delete": ["false"],
    "skipped.operations": ["none", "none", "u", "c,d"], "snapshot.mode": ["no_data", "when_needed"],
    "snapshot.locking.mode": ["extended"], "include.schema.changes": ["false"], "include.schema.comments": ["true"],
    "column.exclude.list": [r".*\.c\d*3"], "column.propagate.source.type": [".*"], "include.query": ["true"],
    "column.truncate.to.3.chars": [r".*\.c\d*1"], "column.mask.with.4.chars": [r".*\.c\d*2"],
    "column.mask.hash.v2.SHA-256.with.salt.pepper": [r".*\.c\d*4"], "message.key.columns": [r"shop.t1:n"],
    "table.exclude.list": [r".*\.t2"], "database.include.list": ["shop"], "skip.messages.without.change": ["true"],
    "provide.transaction.metadata": ["true"], "gtid.ignore.on.recovery": ["true"],
    "schema.name.adjustment.mode": ["avro"], "value.converter.replace.null.with.default": ["false"],
    "schema.history.internal.store.only.captured.databases.ddl": ["true"]}


def quoted(text):
    return "'" + text.replace("\\", "\\\\").replace("'", "''").replace("\n", "\\n") + "'"


@dataclasses.dataclass
class Column:
    name: str
    type: str
    value: Callable[[], str]
    # Returns a literal that is valid as a default; None if the type has none.
    default: Callable[[], str] | None = None
    is_required: bool = False


class Generator:
    """Generates statements, and tracks the tables that they create. Each table has the unique column `n`."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.config = {
            key: self.random.choice(values) for key, values in OPTIONS.items() if self.random.random() < 0.15}
        self.tables: dict[str, list[Column]] = {}
        self.numbers = dict.fromkeys("tcn", 0)

    def next(self, kind):
        self.numbers[kind] += 1
        return self.numbers[kind]

    def chance(self, probability):
        return self.random.random() < probability

    def numeric(self):
        pick, number = self.random.choice, self.random.randint
        kind = pick(["integer", "integer", "integer", "decimal", "decimal", "real", "bit", "boolean"])
        if kind == "integer":
            name, sign = pick(list(INTEGERS)), pick(["", "", " UNSIGNED", " UNSIGNED ZEROFILL"])
            low = 0 if sign else -2 ** (INTEGERS[name] - 1)
            high = low + 2 ** INTEGERS[name] - 1
            return name + sign, lambda: str(pick([low, high, 0, number(low, high)])), lambda: str(number(0, 99))
        if kind == "decimal":
            precision = pick([1, 5, 10, 18, 19, 30, 65])
            scale = number(0, min(precision, 30))

            def value():
                digits = str(number(0, 10 ** number(1, precision) - 1)).zfill(scale + 1)
                return pick(["", "-"]) + (f"{digits[:-scale]}.{digits[-scale:]}" if scale else digits)
            return f"{pick(['DECIMAL', 'NUMERIC'])}({precision},{scale})", value, value
        if kind == "real":
            name = pick(["FLOAT", "DOUBLE", "REAL", "FLOAT(9,2)", "DOUBLE PRECISION", "FLOAT(30)"])
            return name, lambda: str(number(-99_999, 99_999) / 100), lambda: pick(["1.5", "-2", "0"])
        if kind == "bit":
            size = pick([1, 2, 8, 9, 33, 64])
            return f"BIT({size})", *[lambda: f"b'{self.random.getrandbits(size):b}'"] * 2
        return pick(["BOOLEAN", "TINYINT(1)"]), lambda: pick(["0", "1"]), lambda: pick(["TRUE", "0"])

    def temporal(self):
        pick, number = self.random.choice, self.random.randint
        mode, digits = self.config.get("time.precision.mode"), pick([0, 0, 1, 2, 3, 4, 5, 6])
        size = f"({digits})" if digits else ""

        def day(first, last):
            return f"{number(first, last):04}-{number(1, 12):02}-{number(1, 28):02}"

        def clock(hours=23):
            fraction = f".{number(0, 10 ** digits - 1):0{digits}}" if digits else ""
            return f"{number(0, hours):02}:{number(0, 59):02}:{number(0, 59):02}{fraction}"

        def sometimes_zero(value):
            return lambda: "'0000-00-00'" if self.chance(0.1) else value()

        kind = pick(["DATE", "TIME", "DATETIME", "TIMESTAMP", "YEAR"])
        if kind == "DATE":
            value = sometimes_zero(lambda: quoted(day(*pick([(1600, 9999), (1960, 2040), (1600, 2040)]))))
            return kind, value, lambda: quoted(day(1900, 2100))
        if kind == "TIME":
            is_clock = mode in ("connect", "isostring")
            return (kind + size, lambda: quoted(clock() if is_clock else pick(["", "-"]) + clock(837)),
                    lambda: quoted(clock()))
        if kind == "YEAR":
            return kind, *[lambda: str(number(1901, 2155))] * 2
        years = (1971, 2037) if kind == "TIMESTAMP" else (1700, 2200) if mode == "nanoseconds" else (1600, 9999)

        def moment():
            return quoted(f"{day(*years)} {clock()}")
        return kind + size, sometimes_zero(moment), lambda: pick([moment(), f"CURRENT_TIMESTAMP{size}"])

    def textual(self):
        pick, number = self.random.choice, self.random.randint
        kind = pick(["CHAR", "VARCHAR", "VARCHAR", "TEXT", "binary", "ENUM", "SET"])
        if kind in ("ENUM", "SET"):
            members = [pick(["m", "é", "Two words "]) + str(index) for index in range(pick([1, 3, 9, 64]))]

            def member():
                return quoted(",".join(members[index] for index in sorted(
                    self.random.sample(range(len(members)), 1 if kind == "ENUM" else number(0, min(4, len(members)))))))
            return f"{kind}({','.join(map(quoted, members))})", member, member
        if kind == "binary":
            name = pick(["BINARY(6)", "VARBINARY(300)", "TINYBLOB", "BLOB", "MEDIUMBLOB", "LONGBLOB"])
            return (name, lambda: f"x'{self.random.randbytes(number(0, 5)).hex()}{pick(['', '00'])}'",
                    (lambda: "'abc'") if name.startswith("VAR") else None)
        charset = pick([None, None, pick(list(ALPHABETS))])
        alphabet = ALPHABETS[charset or "utf8mb4"]
        length = pick([8, 70, 255] if kind == "CHAR" else [8, 70, 300])
        name = pick(["TINYTEXT", "TEXT", "MEDIUMTEXT", "LONGTEXT"]) if kind == "TEXT" else f"{kind}({length})"
        name += pick([f" CHARACTER SET {charset}", f" COLLATE {charset}_bin"]) if charset else ""
        return (name, lambda: quoted("".join(self.random.choices(alphabet, k=number(0, 8)))),
                None if kind == "TEXT" else lambda: quoted(pick(["", "none", "a b"])))

    def document(self, depth=0):
        kind = self.random.randrange(3 if depth < 3 else 1)
        if kind == 1:
            return [self.document(depth + 1) for _ in range(self.random.randrange(4))]
        if kind == 2:
            return {key: self.document(depth + 1) for key in self.random.sample(["a", "key", "é", ""], 2)}
        return self.random.choice(
            [None, True, False, -7, 70_000, -2 ** 40, 2 ** 63 + 5, 1.5, 1e20, 2.5e-5, 1e-9, "", 'q"\\\n\x01', "漢🙂"])

    def column(self):
        number, kind = self.next("c"), self.random.random()
        if kind < 0.06:
            return Column(f"json{number}", "JSON", lambda: quoted(json.dumps(self.document(), ensure_ascii=False)))
        if kind < 0.11:
            name, pick = self.random.choice(list(SHAPES)), self.random.choice
            return Column(f"c{number}", name, lambda: (
                f"ST_GeomFromText('{SHAPES[name].format(pick([1, 2.5]), pick([3, -4.25]))}', {pick([0, 3857])})"))
        return Column(f"c{number}", *self.random.choice([self.numeric, self.temporal, self.textual])())

    def declaration(self, column, may_be_required=True):
        column.is_required = may_be_required and self.chance(0.3)
        text = f"{column.name} {column.type} {'NOT NULL' if column.is_required else 'NULL'}"
        if column.default and self.chance(0.3):
            text += f" DEFAULT {column.default()}"
        # Debezium fails on the comment of a spatial column if schemas include comments.
        may_have_comment = column.type not in SHAPES or "include.schema.comments" not in self.config
        return text + (" COMMENT 'a note'" if self.chance(0.1) and may_have_comment else "")

    def table_name(self):
        return f"{self.random.choice(['shop', 'shop', '`crm-eu`'])}.t{self.next('t')}"

    def create(self):
        name = self.table_name()
        columns = self.tables[name] = [self.column() for _ in range(self.random.randint(2, 7))]
        first, *last = self.random.choice([
            ["n INT PRIMARY KEY"], ["n BIGINT UNSIGNED NOT NULL AUTO_INCREMENT", "PRIMARY KEY (n)"], ["n INT"],
            ["n INT NOT NULL", "UNIQUE KEY (n)"], ["n INT", "part CHAR(2) DEFAULT 'eu'", "PRIMARY KEY (part, n)"],
            ["n INT PRIMARY KEY", "successor BIGINT AS (n + 1) STORED"]])
        elements = ", ".join([first, *map(self.declaration, columns), *last])
        options = self.random.choice(["", "", " ENGINE=InnoDB DEFAULT CHARSET=latin1", " COMMENT='orders'"])
        return f"CREATE TABLE {name} ({elements}){options};" + self.insert(name)

    def value(self, column):
        return "NULL" if not column.is_required and self.chance(0.15) else column.value()

    def insert(self, name):
        columns = self.tables[name]
        rows = [", ".join([str(self.next("n")), *map(self.value, columns)]) for _ in range(self.random.randint(1, 3))]
        return f"INSERT INTO {name} ({', '.join(['n'] + [one.name for one in columns])}) VALUES ({'), ('.join(rows)});"

    def change(self):
        name = self.random.choice(list(self.tables))
        column, limit = self.random.choice(self.tables[name]), f"ORDER BY n LIMIT {self.random.randint(1, 2)}"
        return self.random.choice([
            self.insert(name), f"UPDATE {name} SET {column.name} = {self.value(column)} {limit};",
            f"UPDATE {name} SET n = {self.next('n')} ORDER BY n LIMIT 1;", f"DELETE FROM {name} {limit};"])

    def alter(self):
        name = self.random.choice(list(self.tables))
        columns = self.tables[name]
        column, kind = self.random.choice(columns), self.random.randrange(8)
        position = self.random.choice(["", " FIRST", " AFTER n"])
        if kind == 0 and len(columns) > 1:
            columns.remove(column)
            clause = f"DROP COLUMN {column.name}"
        elif kind in (1, 2):
            old, column.name = column.name, column.name.rstrip("0123456789") + str(self.next("c"))
            clause = (f"CHANGE {old} {self.declaration(column, False)}{position}" if kind == 1
                      else f"RENAME COLUMN {old} TO {column.name}")
        elif kind == 3:
            clause = f"MODIFY COLUMN {self.declaration(column, False)}{position}"
        elif kind == 4 and column.default and "CURRENT" not in (default := column.default()) and "b'" not in default:
            clause = f"ALTER COLUMN {column.name} SET DEFAULT {default}"
        else:
            added = [self.column() for _ in range(1 + (kind == 5))]
            columns += added
            clause = ", ".join(f"ADD COLUMN {self.declaration(one, False)}{position}" for one in added)
        return f"ALTER TABLE {name} {clause};" + self.insert(name)

    def restructure(self):
        name, kind = self.random.choice(list(self.tables)), self.random.randrange(7)
        if kind == 0:
            return self.create()
        if kind == 1 and len(self.tables) > 1:
            del self.tables[name]
            return f"DROP TABLE {name};"
        if kind == 2:
            return f"TRUNCATE TABLE {name};"
        if kind == 3:
            return f"CREATE INDEX i{self.next('c')} ON {name} (n);"
        new = self.table_name()
        self.tables[new] = [dataclasses.replace(column) for column in self.tables[name]]
        if kind == 4:
            return f"CREATE TABLE {new} LIKE {name};" + self.insert(new)
        del self.tables[name]
        statement = f"RENAME TABLE {name} TO {new};" if kind == 5 else f"ALTER TABLE {name} RENAME TO {new};"
        return statement + self.insert(new)

    def step(self):
        def transaction():
            return f"BEGIN; {self.change()} {self.change()} {self.random.choice(['COMMIT', 'COMMIT', 'ROLLBACK'])};"
        kinds = [self.change, self.change, transaction, self.alter, self.alter, self.restructure]
        return f"SET time_zone = '{self.zone()}';\n" + "\n".join(self.random.choice(kinds)() for _ in range(3))

    def zone(self):
        return self.random.choice(["+00:00", "+05:30", "-08:00"])


def scenario(seed):
    """Returns a scenario. Statements in /*!80000 comments */ run only in MySQL."""
    generator = Generator(seed)
    config = generator.config
    # The first rows are written in the zone of another scenario, which usually differs from the server's.
    session_zone = Generator(seed - 1).zone() if seed else "+00:00"
    setup = [f"SET time_zone = '{session_zone}';", f"SET GLOBAL time_zone = '{generator.zone()}';"]
    if generator.chance(0.5):
        setup += [f"/*!80000 SET GLOBAL gtid_mode = {mode} */;" for mode in ("OFF_PERMISSIVE", "ON_PERMISSIVE", "ON")]
    for probability, setting in [(0.2, "binlog_row_metadata = FULL"), (0.1, "binlog_checksum = NONE")]:
        setup += [f"SET GLOBAL {setting};"] * generator.chance(probability)
    if "include.query" in config:
        setup.append("/*!80000 SET GLOBAL binlog_rows_query_log_events = ON */;")
    setup += [generator.create() for _ in range(2)]
    steps = [generator.step() for _ in range(3)]
    # After a restart, Debezium repeats the BEGIN record of the last transaction.
    if generator.chance(0.4) and "provide.transaction.metadata" not in config:
        steps[1:2] = [STOP, steps[1] + "FLUSH BINARY LOGS;" * generator.chance(0.5), START]
        # Debezium cannot read its own history after it has dropped the GTIDs from its offset.
        if any("gtid_mode" in statement for statement in setup):
            config.pop("gtid.ignore.on.recovery", None)
        # After a restart, Debezium emits the DDL of a table that has moved to a database that it should omit.
        if "database.include.list" in config and "TO `crm-eu`" in steps[0]:
            config.pop("schema.history.internal.store.only.captured.databases.ddl", None)
    # Avoid two intended differences: Debezium lets type propagation cancel a hash, and does not know the character set
    # of a database that had no tables at the snapshot.
    if "column.propagate.source.type" in config:
        config.pop("column.mask.hash.v2.SHA-256.with.salt.pepper", None)
    if "`crm-eu`" not in "".join(setup) and re.search(r"CREATE TABLE `crm-eu`\.t\d+ \(", "".join(steps)):
        setup.append("CREATE TABLE `crm-eu`.unused (n INT);")
    if "c" in config.get("skipped.operations", "").split(","):
        # The markers are inserts.
        config["skipped.operations"] = "d"
    return Scenario(f"mysql{seed}", "\n".join(setup), config, steps)
