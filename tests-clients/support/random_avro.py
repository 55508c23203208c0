"""Seeded random Avro schemas, and records for them."""

import datetime
import decimal
import random
from typing import Any

PRIMITIVES = ["boolean", "int", "long", "float", "double", "string", "bytes"]
LOGICAL = [
    {"type": "int", "logicalType": "date"},
    {"type": "int", "logicalType": "time-millis"},
    {"type": "long", "logicalType": "timestamp-millis"},
    {"type": "bytes", "logicalType": "decimal", "precision": 12, "scale": 3},
]
DEFAULTS = {"boolean": True, "int": -7, "long": 2**40, "double": 0.5, "string": "none"}
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)


class RandomAvro:
    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.names = 0
        self.schema = self.record(3)

    def name(self, prefix: str) -> str:
        self.names += 1
        return f"{prefix}{self.names}"

    def record(self, depth: int) -> dict[str, Any]:
        fields = [self.field(depth) for _ in range(self.random.randint(1, 2 * depth + 1))]
        namespace = self.random.choice(["shop", "shop.orders"])
        return {"type": "record", "name": self.name("R"), "namespace": namespace, "fields": fields}

    def field(self, depth: int) -> dict[str, Any]:
        kind = self.nullable(depth)
        field = {"name": self.name("f"), "type": kind}
        if self.random.random() < 0.2:
            field["doc"] = "A field."
        if self.random.random() < 0.5:
            if isinstance(kind, list) and kind[0] == "null":
                field["default"] = None
            elif isinstance(kind, str) and kind in DEFAULTS:
                field["default"] = DEFAULTS[kind]
        return field

    def nullable(self, depth: int) -> Any:
        choice = self.random.random()
        if choice < 0.15:
            branches: list[Any] = self.random.sample(["boolean", "long", "string"], 2)
            if depth and self.random.random() < 0.5:
                branches.append(self.record(depth - 1))
            return ["null", *branches] if self.random.random() < 0.5 else branches
        return ["null", self.required(depth)] if choice < 0.45 else self.required(depth)

    def required(self, depth: int) -> Any:
        match self.random.randrange(10 if depth else 7):
            case 0 | 1:
                return self.random.choice(LOGICAL)
            case 2:
                return {"type": "enum", "name": self.name("E"), "symbols": ["OPEN", "PAID", "GONE"]}
            case 7:
                return {"type": "array", "items": self.nullable(depth - 1)}
            case 8:
                return {"type": "map", "values": self.nullable(depth - 1)}
            case 9:
                return self.record(depth - 1)
            case _:
                return self.random.choice(PRIMITIVES)

    def value(self, schema: Any) -> Any:
        if isinstance(schema, list):
            return self.value(self.random.choice(schema))
        if isinstance(schema, str):
            return self.primitive(schema)
        size, number = self.random.randrange(4), self.random.randint(-(10**11), 10**11)
        match schema.get("logicalType", schema["type"]):
            case "record":
                return {field["name"]: self.value(field["type"]) for field in schema["fields"]}
            case "array":
                return [self.value(schema["items"]) for _ in range(size)]
            case "map":
                return {f"k{key}": self.value(schema["values"]) for key in range(size)}
            case "enum":
                return self.random.choice(schema["symbols"])
            case "decimal":
                return decimal.Decimal(number).scaleb(-3)
            case kind:
                time = EPOCH + datetime.timedelta(milliseconds=number)
                return {"date": time.date(), "time-millis": time.time()}.get(kind, time)

    def primitive(self, name: str) -> Any:
        return {
            "null": None,
            "boolean": self.random.random() < 0.5,
            "int": self.random.choice([0, -(2**31), 2**31 - 1, self.random.randrange(999)]),
            "long": self.random.choice([-(2**63), 2**63 - 1, self.random.randrange(999)]),
            "float": self.random.randint(-999, 999) / 8,
            "double": self.random.uniform(-1e9, 1e9),
            "string": "".join(self.random.choices("aä€😀\n\0", k=self.random.randrange(5))),
            "bytes": self.random.randbytes(self.random.randrange(5)),
        }[name]
