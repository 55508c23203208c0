"""A seeded topic with evolving schemas, and the model of its table."""

import collections
import copy
import dataclasses
import io
import itertools
import json
import random
from collections.abc import Iterator
from typing import Any

import fastavro

from random_types import AVRO, TYPES, Type, binary, string, tagged

# The registry's schema types, and None for plain JSON.
FORMATS = ["AVRO", "PROTOBUF", "JSON", None, "AVRO"]
PROTOBUF_HEADER = """syntax = "proto3";
import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
import "google/type/date.proto"; import "google/type/timeofday.proto";
"""
VERSIONS, ROWS_PER_ROUND = 3, 3
Path = tuple[str, ...]


@dataclasses.dataclass
class Node:
    """A leaf, struct, list, map or union. The child of a list is `element`, and that of a map `value`."""

    number: int
    shape: str
    nullable: bool
    type: Any = None
    children: dict[str, "Node"] = dataclasses.field(default_factory=dict)

    @property
    def item(self) -> "Node":
        return next(iter(self.children.values()))

    def walk(self, path: Path = (), into: Any = ("struct", "union", "list", "map")) -> Iterator[tuple[Path, "Node"]]:
        yield path, self
        for name, child in self.children.items() if self.shape in into else ():
            yield from child.walk((*path, name), into)

    def columns(self) -> dict[Path, Type]:
        """Returns the leaves outside lists and maps, on which a table can be filtered and partitioned."""
        return {path: node.type for path, node in self.walk(into=("struct", "union")) if node.type}


def avro_schema(node: Node) -> Any:
    name = {"name": f"T{node.number}"}
    if node.shape == "union":
        return ["null"] * node.nullable + [*node.children]
    if node.shape == "leaf":
        own = node.type.declared
        own = own | name if isinstance(own, dict) and own["type"] in ("fixed", "enum") else own
    elif node.shape == "struct":
        own = {"type": "record", "fields": [
            {"name": key, "type": avro_schema(child)} for key, child in node.children.items()]} | name
    else:
        kind, key = ("array", "items") if node.shape == "list" else ("map", "values")
        own = {"type": kind, key: avro_schema(node.item)}
    return own if not node.nullable else ["null", own] if node.number % 2 else [own, "null"]


def json_schema(node: Node) -> Any:
    if node.shape == "leaf":
        own = node.type.declared
    elif node.shape == "struct":
        own = {"type": "object", "properties": {key: json_schema(child) for key, child in node.children.items()}}
    else:
        kind, key = ("array", "items") if node.shape == "list" else ("object", "additionalProperties")
        own = {"type": kind, key: json_schema(node.item)}
    return {"oneOf": [{"type": "null"}, own]} if node.nullable else own


def protobuf_schema(root: Node) -> str:
    def name(node: Node) -> str:
        if node.shape in ("list", "map"):
            return f"repeated {name(node.item)}" if node.shape == "list" else f"map<string, {name(node.item)}>"
        return "optional " * node.nullable + (node.type.declared if node.type else f"T{node.number}")

    messages = [
        f"message T{node.number} {{ "
        + "".join(f"{name(child)} {key} = {child.number}; " for key, child in node.children.items()) + "}\n"
        for _, node in root.walk() if node.shape == "struct"]
    return PROTOBUF_HEADER + "".join(messages) + "enum Color { RED = 0; GREEN = 1; BLUE = 2; }\n"


def encoded(node: Node, value: Any) -> Any:
    """Returns a value as the encoders of Avro and JSON take it."""
    if value is None or node.shape == "leaf":
        return value if value is None else node.type.encode(value)
    if node.shape == "list":
        return [encoded(node.item, one) for one in value]
    if node.shape == "union":
        return next(iter(value.items()))
    if node.shape == "map":
        return {key: encoded(node.item, one) for key, one in value}
    return {key: encoded(node.children[key], one) for key, one in value.items()}


def protobuf(node: Node, value: Any) -> tuple[int, bytes]:
    if node.shape == "leaf":
        return node.type.encode(value)
    data = b""
    for key, one in value.items():
        child = node.children[key]
        if child.shape == "map":
            parts = [(2, tagged(1, 2, name.encode()) + tagged(2, *protobuf(child.item, item)))
                     for name, item in one]
        elif child.shape == "list":
            parts = [protobuf(child.item, item) for item in one]
            if parts and parts[0][0] != 2 and child.number % 2:
                parts = [(2, b"".join(part for _, part in parts))]
        else:
            parts = [] if one is None else [protobuf(child, one)]
            # A field without presence omits its default.
            if child.type and not child.nullable and "." not in child.type.declared:
                parts = [(kind, part) for kind, part in parts if part and (kind == 2 or any(part))]
        data += b"".join(tagged(child.number, *part) for part in parts)
    return 2, data


def transforms(iceberg: str, is_nested: bool) -> list[str]:
    """Returns the transforms that a column allows. With these widths, no truncated value leaves the type's range."""
    kind = iceberg.split("(")[0].split("[")[0]
    if kind in ("uuid", "float", "double"):
        return []
    width = {"int": 64, "long": 1 << 30, "decimal": 9, "string": 2, "binary": 2}.get(kind)
    units = ["year", "month", "day", "hour"][:{"date": 3, "timestamp": 4, "timestamptz": 4}.get(kind, 0)]
    return [*["{}"] * (kind != "fixed" and not is_nested), *(f"{unit}({{}})" for unit in units),
            *[f"truncate({{}},{width})"] * bool(width), *["bucket({},3)"] * (kind != "boolean")]


class RandomTable:
    def __init__(self, seed: int) -> None:
        self.seed, self.topic, self.random = seed, f"random_{seed}", random.Random(seed)
        self.format = FORMATS[seed % len(FORMATS)]
        self.mode = "upsert" if seed % 3 == 1 else "append"
        self.partitions = self.random.randint(1, 3)
        self.numbers = itertools.count(1)
        # Spark cannot load a table with a column of type `time`, so only every seventh table may have one.
        self.types = [one for one in TYPES[self.format] if one.iceberg != "time" or seed % 7 == 0]
        self.unused: list[Type] = []
        self.versions = [self.new_node(0, "struct", nullable=False)]
        while len(self.versions) < VERSIONS:
            self.versions.append(self.evolved(self.versions[-1]))
        self.configs = {"retention.ms": -1} | self.partitioning()
        self.prefixes = [b""] * VERSIONS
        self.ends: collections.Counter[int] = collections.Counter()
        self.introduced = [0] * self.partitions
        # By key for upserts, and otherwise by position.
        self.rows: dict[Any, dict[str, Any]] = {}

    def __str__(self) -> str:
        return f"seed {self.seed} ({self.format or 'plain JSON'}, {self.mode}, {self.configs})"

    def new_node(self, depth: int, shape: str | None = None, nullable: bool = True) -> Node:
        r, is_protobuf = self.random, self.format == "PROTOBUF"
        shapes = ["struct", "list", *["map"] * bool(self.format), *["union"] * (self.format == "AVRO")]
        shape = shape or (r.choice(shapes) if depth < 4 and r.random() < 0.3 else "leaf")
        nullable = nullable and r.random() < 0.6 and not (is_protobuf and shape in ("list", "map"))
        node = Node(next(self.numbers), shape, nullable)
        if shape == "leaf":
            self.unused = self.unused or r.sample(self.types, len(self.types))
            node.type = self.unused.pop()
        elif shape == "struct":
            for _ in range(r.randint(1, 3) if depth else r.randint(6, 12)):
                self.add_field(node, depth)
        elif shape == "union":
            for one in r.sample([one for one in AVRO if isinstance(one.declared, str)], r.randint(2, 3)):
                node.children[one.declared] = Node(0, "leaf", False, dataclasses.replace(one, wider=None))
        else:
            inner = r.choice(["leaf", "leaf", "struct"]) if is_protobuf else None
            node.children["element" if shape == "list" else "value"] = self.new_node(depth + 1, inner, not is_protobuf)
        return node

    def add_field(self, struct: Node, depth: int) -> None:
        child = self.new_node(depth + 1)
        stems = ["f", "Field_"] + ["größe ", "9-鳥"] * (self.format in ("JSON", None))
        struct.children[f"{self.random.choice(stems)}{child.number}"] = child

    def evolved(self, root: Node) -> Node:
        """Returns a schema with added, removed, reordered and widened fields."""
        r, root = self.random, copy.deepcopy(root)
        for path, node in [*root.walk()]:
            if node.type and node.type.wider and r.random() < 0.5:
                node.type = node.type.wider
            if node.shape == "struct" and (node is root or r.random() < 0.5):
                fields = r.sample([*node.children.items()], len(node.children))
                node.children = dict(fields[r.randint(0, 1):])
                self.add_field(node, len(path))
        return root

    def partitioning(self) -> dict[str, str]:
        r, columns = self.random, [*self.versions[0].columns().items()]
        if r.random() < 0.2:
            return {}
        chosen = r.sample(columns, min(len(columns), r.choice([0, 1, 1, 1, 2])))
        allowed = {".".join(path): transforms(one.iceberg, len(path) > 1) for path, one in chosen}
        return {"partition_by": ",".join(r.choice(terms).format(name) for name, terms in allowed.items() if terms)}

    def register(self, lake: Any) -> None:
        for index, root in enumerate(self.versions if self.format else ()):
            is_protobuf = self.format == "PROTOBUF"
            declare = avro_schema if self.format == "AVRO" else json_schema
            text = protobuf_schema(root) if is_protobuf else json.dumps(declare(root))
            # Each has its own subject, because not every version is compatible by the registry's rules.
            self.prefixes[index] = lake.register(f"{self.topic}-{index}", text, self.format) + b"\0" * is_protobuf

    def draw(self, node: Node, is_full: bool) -> Any:
        r = self.random
        if node.nullable and not is_full and r.random() < 0.25:
            return None
        if node.shape == "leaf":
            return node.type.draw(r)
        if node.shape in ("struct", "union"):
            names = [*node.children] if node.shape == "struct" else [r.choice([*node.children])]
            return {name: self.draw(node.children[name], is_full) for name in names}
        items = [self.draw(node.item, is_full) for _ in range(r.randint(is_full, 3))]
        return items if node.shape == "list" else [*{string(r): item for item in items}.items()]

    def serialize(self, version: int, value: Any) -> bytes:
        root, data = self.versions[version], io.BytesIO()
        if self.format == "PROTOBUF":
            data.write(protobuf(root, value)[1])
        elif self.format == "AVRO":
            fastavro.schemaless_writer(data, avro_schema(root), encoded(root, value))
        else:
            data.write(json.dumps(encoded(root, value), ensure_ascii=self.random.random() < 0.5).encode())
        return self.prefixes[version] + data.getvalue()

    def records(self, round_number: int) -> Iterator[dict[str, Any]]:
        """Yields the records of a round, and applies them to the model. Each early round adds a version.

        In each partition, the first record of a version has no null and no empty container. The columns of plain JSON
        therefore do not depend on the order in which the partitions are read.
        """
        r, newest = self.random, min(round_number, VERSIONS - 1)
        for index in range(ROWS_PER_ROUND):
            number = index if round_number < VERSIONS else r.randrange(12)
            partition = number % self.partitions
            is_full = self.introduced[partition] <= newest
            version, self.introduced[partition] = newest if is_full else r.randint(0, newest), newest + 1
            value = self.draw(self.versions[version], is_full) if is_full or r.random() < 0.85 else None
            key = b"\xff%d" % number if self.mode == "upsert" else r.choice([None, binary(r)])
            headers = [(r.choice(["a", "é"]), r.choice([None, binary(r)])) for _ in range(r.randint(0, 2))]
            timestamp = 1_700_000_000_000 + r.randrange(86_400_000)
            yield {"topic": self.topic, "partition": partition, "key": key, "timestamp": timestamp, "headers": headers,
                   "value": value and self.serialize(version, value)}
            identity = key if self.mode == "upsert" else (partition, self.ends[partition])
            self.rows.pop(identity, None)
            if value:
                self.rows[identity] = value | {
                    "_kafka_partition": partition, "_kafka_offset": self.ends[partition], "_kafka_key": key,
                    "_kafka_timestamp": timestamp * 1000,
                    "_kafka_headers": [{"key": name, "value": data} for name, data in headers]}
            self.ends[partition] += 1

    def leaf_types(self) -> dict[Path, str]:
        """Returns the Iceberg type of each leaf of the value. Later versions only widen types."""
        return {path: node.type.iceberg for root in self.versions for path, node in root.walk() if node.type}

    def columns(self) -> dict[Path, Type]:
        return {path: one for root in self.versions for path, one in root.columns().items()}
