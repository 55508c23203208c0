"""Column types of each format: their declarations, extreme and random values, encodings and Iceberg types.

A value is kept as the table must return it: times as numbers since 1970, and UUIDs as text. This module restates the
manual's type mapping, and shares no code with Martlet.
"""

import dataclasses
import datetime
import decimal
import math
import random
import struct
import uuid
from collections.abc import Callable
from typing import Any

EPOCH = datetime.datetime(1970, 1, 1)
DAY = 86_400_000_000
# The years 1 to 9999, with a day to spare for time zones.
FIRST_DAY, LAST_DAY = -719_161, 2_932_895
EXACT = decimal.Context(prec=50)
SYMBOLS = ["RED", "GREEN", "BLUE"]
# Bounds are cut at 16 characters or bytes, and an upper bound must then be incremented.
STRINGS = [
    "", " ", "null", "a'b\"c\\", "größe", "\uffff", "\U00010000", "\U0010ffff" * 20, "a" * 15 + "\ud7ffz",
    "a" * 15 + "\x7fz", "a" * 16, "a" * 17, "鳥" * 400, "a/b=c%20+", "line\nbreak"]
BINARIES = [b"", b"\0", b"\x7f", b"\x80", b"\xff" * 20, b"a" * 15 + b"\xff\xff", bytes(range(256))]
Draw = Callable[[random.Random], Any]


@dataclasses.dataclass(frozen=True)
class Type:
    declared: Any
    iceberg: str
    draw: Draw
    # Returns what the format's encoder takes for a value. For Protobuf, that is the wire type and the bytes.
    encode: Callable[[Any], Any] = lambda value: value
    wider: "Type | None" = None


def between(low: int, high: int, unit: int = 1) -> Draw:
    return lambda r: unit * r.choice(
        [low, high, 0, max(low, -1), r.randint(low, high), r.randint(low, high), r.randint(max(low, -300), 300)])


def signed(bits: int) -> Draw:
    return between(-(1 << bits - 1), (1 << bits - 1) - 1)


def instants(unit: int) -> Draw:
    return between(FIRST_DAY * DAY // unit, LAST_DAY * DAY // unit, unit)


def floats(form: str, finite: bool = False) -> Draw:
    largest, smallest = (3.4028234663852886e38, 1e-45) if form == "f" else (1.7976931348623157e308, 5e-324)
    special = [0.0, -0.0, largest, -largest, smallest] + ([] if finite else [math.nan, math.nan, math.inf, -math.inf])
    return lambda r: struct.unpack(form, struct.pack(form, r.choice([r.choice(special), r.uniform(-99, 99)])))[0]


def decimals(low: int, high: int, scale: int) -> Draw:
    return lambda r: decimal.Decimal(between(low, high)(r)).scaleb(-scale, EXACT)


def boolean(r: random.Random) -> bool:
    return r.random() < 0.5


def string(r: random.Random) -> str:
    return r.choice([r.choice(STRINGS), "".join(r.choices("abzé鳥🐦", k=r.randint(1, 24)))])


def binary(r: random.Random) -> bytes:
    return r.choice([r.choice(BINARIES), r.randbytes(r.randint(1, 24))])


def symbol(r: random.Random) -> str:
    return r.choice(SYMBOLS)


def identifier(r: random.Random) -> str:
    return str(uuid.UUID(int=between(0, (1 << 128) - 1)(r)))


def moment(micros: int) -> datetime.datetime:
    return EPOCH + datetime.timedelta(microseconds=micros)


def day(days: int) -> datetime.date:
    return moment(days * DAY).date()


days = between(FIRST_DAY, LAST_DAY)


def logical(base: str, name: str, iceberg: str, draw: Draw, unit: int = 1) -> Type:
    return Type({"type": base, "logicalType": name}, iceberg, draw, lambda value: value // unit)


def avro_decimal(precision: int, scale: int, base: dict[str, Any], wider: Type | None = None) -> Type:
    limit = 10 ** precision - 1
    return Type(
        base | {"logicalType": "decimal", "precision": precision, "scale": scale}, f"decimal({precision}, {scale})",
        decimals(-limit, limit, scale),
        lambda value: int(value.scaleb(scale, EXACT)).to_bytes(base.get("size", 17), "big", signed=True), wider)


BYTES = {"type": "bytes"}
LONG, DOUBLE = Type("long", "long", signed(64)), Type("double", "double", floats("d"))
AVRO = [
    Type("boolean", "boolean", boolean), Type("int", "int", signed(32), wider=LONG), LONG,
    Type("float", "float", floats("f"), wider=DOUBLE), DOUBLE, Type("string", "string", string),
    Type("bytes", "binary", binary), Type({"type": "enum", "symbols": SYMBOLS}, "string", symbol),
    Type({"type": "fixed", "size": 20}, "fixed[20]", lambda r: r.choice([b"\xff" * 20, bytes(20), r.randbytes(20)])),
    Type({"type": "string", "logicalType": "uuid"}, "uuid", identifier),
    Type({"type": "fixed", "size": 16, "logicalType": "uuid"}, "uuid", identifier, lambda text: uuid.UUID(text).bytes),
    logical("int", "date", "date", days), logical("long", "timestamp-nanos", "long", signed(64)),
    logical("int", "time-millis", "time", between(0, DAY // 1000 - 1, 1000), 1000),
    logical("long", "time-micros", "time", between(0, DAY - 1)),
    *(logical("long", f"{prefix}timestamp-{name}", iceberg, instants(unit), unit)
      for prefix, iceberg in [("", "timestamptz"), ("local-", "timestamp")]
      for name, unit in [("millis", 1000), ("micros", 1)]),
    avro_decimal(9, 2, BYTES, avro_decimal(18, 2, BYTES, avro_decimal(30, 2, BYTES))), avro_decimal(3, 3, BYTES),
    avro_decimal(18, 0, {"type": "fixed", "size": 8}), avro_decimal(19, 4, BYTES), avro_decimal(38, 10, BYTES),
]


def varint(number: int) -> bytes:
    number %= 1 << 64
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def tagged(number: int, wire_type: int, data: bytes) -> bytes:
    return varint(number << 3 | wire_type) + (varint(len(data)) if wire_type == 2 else b"") + data


def plain(number: Any) -> tuple[int, bytes]:
    return 0, varint(int(number))


def zigzag(number: int) -> tuple[int, bytes]:
    return plain(number << 1 ^ number >> 63)


def packed(form: str, convert: Callable[[Any], Any] = int) -> Callable[[Any], tuple[int, bytes]]:
    return lambda value: (5 if struct.calcsize(form) == 4 else 1, struct.pack(f"<{form}", convert(value)))


def numbers(*values: int) -> tuple[int, bytes]:
    """Returns a message of integer fields."""
    return 2, b"".join(tagged(number, *plain(value)) for number, value in enumerate(values, 1) if value)


INT64, UINT64 = Type("int64", "long", signed(64), plain), decimals(0, (1 << 64) - 1, 0)
PROTOBUF = [
    Type("bool", "boolean", boolean, plain), Type("int32", "int", signed(32), plain, INT64), INT64,
    Type("sint32", "int", signed(32), zigzag), Type("sint64", "long", signed(64), zigzag),
    Type("sfixed32", "int", signed(32), packed("i")), Type("sfixed64", "long", signed(64), packed("q")),
    Type("uint32", "long", between(0, (1 << 32) - 1), plain),
    Type("fixed32", "long", between(0, (1 << 32) - 1), packed("I")),
    Type("uint64", "decimal(20, 0)", UINT64, plain), Type("fixed64", "decimal(20, 0)", UINT64, packed("Q")),
    Type("float", "float", floats("f"), packed("f", float)), Type("double", "double", floats("d"), packed("d", float)),
    Type("string", "string", string, lambda text: (2, text.encode())),
    Type("bytes", "binary", binary, lambda data: (2, data)),
    Type("Color", "string", symbol, lambda name: plain(SYMBOLS.index(name))),
    Type("google.protobuf.Timestamp", "timestamptz", instants(1),
         lambda micros: numbers(micros // 10**6, micros % 10**6 * 1000 + 999)),
    Type("google.protobuf.Int64Value", "long", signed(64), numbers),
    Type("google.type.Date", "date", days, lambda count: numbers(*day(count).timetuple()[:3])),
    Type("google.type.TimeOfDay", "time", between(0, DAY - 1),
         lambda micros: numbers(*moment(micros).timetuple()[3:6], micros % 10**6 * 1000)),
]

JSON = [
    Type({"type": "boolean"}, "boolean", boolean), Type({"type": "integer"}, "long", signed(64)),
    Type({"type": "number"}, "double", floats("d", finite=True)), Type({"type": "string"}, "string", string),
]
JSON_SCHEMA = [
    *JSON, Type({"enum": SYMBOLS}, "string", symbol), Type({"type": "string", "format": "uuid"}, "uuid", identifier),
    Type({"type": "string", "format": "date"}, "date", days, lambda count: day(count).isoformat()),
    Type({"type": "string", "format": "date-time"}, "timestamptz", instants(1),
         lambda micros: moment(micros - 19_800 * 10**6).isoformat() + "-05:30"),
]
TYPES = {"AVRO": AVRO, "PROTOBUF": PROTOBUF, "JSON": JSON_SCHEMA, None: JSON}
