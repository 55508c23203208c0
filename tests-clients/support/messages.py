"""Encodes requests and decodes responses of any API and version, from the files in Schemas/."""

import dataclasses
import functools
import pathlib
import re
import struct

import wire

SCHEMAS = pathlib.Path(__file__).resolve().parents[2] / "Schemas" / "api"
FIXED = {"bool": "?", "int8": "b", "int16": "h", "uint16": "H", "int32": "i", "uint32": "I",
         "int64": "q", "float64": "d", "uuid": "16s"}  # fmt: skip
FIELD = re.compile(r"(\w+): (\[\])?(\w+)\??(?: (\d\S*))?(.*)")


@functools.cache
def contains(versions: str | None, version: int) -> bool:
    """Returns whether a range such as `3`, `3+` or `3-5` has the version."""
    if versions is None:
        return True
    low, _, high = versions.rstrip("+").partition("-")
    return int(low) <= version and (versions.endswith("+") or version <= int(high or low))


@dataclasses.dataclass
class Field:
    name: str
    is_array: bool
    kind: str
    versions: str | None
    is_tagged: bool
    default: str | None


class Message:
    """A request or a response. Tagged fields are neither written nor returned."""

    def __init__(self, text: str) -> None:
        head, *lines = (line.partition("//")[0].strip() for line in text.splitlines())
        flexible = re.search(r"flexible (\S+)", head)
        self.flexible = flexible[1] if flexible else "32767"
        self.structs: dict[str, list[Field]] = {"": []}
        self.fields = functools.cache(self._fields)
        path = [""]
        for line in filter(None, lines):
            if line == "}":
                path.pop()
                continue
            kind = line.split()[1]
            if match := FIELD.match(line):
                name, array, kind, versions, rest = match.groups()
                default = re.search(r"default (\S+)", rest)
                self.structs[path[-1]].append(
                    Field(name, bool(array), kind, versions, " tag " in rest, default and default[1])
                )
            if line.endswith("{"):
                path.append(kind)
                self.structs[kind] = []

    def _fields(self, kind: str, version: int) -> list[Field]:
        return [f for f in self.structs[kind] if contains(f.versions, version) and not f.is_tagged]

    def encode(self, version: int, values: dict, kind: str = "") -> bytes:
        """Takes each field's value from `values` by its name, at any depth. Without one, a field has
        its default, except that an array of structs has one element."""
        compact = contains(self.flexible, version)

        def length(count: int, form: str) -> bytes:
            return wire.varint(count + 1) if compact else struct.pack(form, count)

        def item(kind: str, value: object) -> bytes:
            if kind in self.structs:
                return self.encode(version, values | value, kind)
            if kind in FIXED:
                return struct.pack(">" + FIXED[kind], value)
            data = value.encode() if isinstance(value, str) else value
            form = ">h" if kind == "string" else ">i"
            return length(-1, form) if data is None else length(len(data), form) + data

        out = b""
        for field in self.fields(kind, version):
            value = values.get(field.name, self.default(field))
            if field.is_array:
                out += length(-1 if value is None else len(value), ">i")
                out += b"".join(item(field.kind, element) for element in value or [])
            elif field.kind in self.structs and field.default == "null":
                out += b"\xff" if value is None else b"\1" + item(field.kind, value)
            else:
                out += item(field.kind, value)
        return out + (b"\0" if compact else b"")

    def default(self, field: Field) -> object:
        if field.default == "null":
            return None
        if field.kind in self.structs:
            return [{}] if field.is_array else {}
        if field.is_array:
            return []
        if field.kind == "uuid" or field.kind not in FIXED:
            return b""
        return int({"true": "1", "false": "0", None: "0"}.get(field.default, field.default), 0)

    def decode(self, version: int, cursor: wire.Cursor, kind: str = "") -> dict:
        compact = contains(self.flexible, version)

        def length(form: str) -> int:
            return read_varint(cursor) - 1 if compact else cursor.take(form)

        def item(kind: str) -> object:
            if kind in self.structs:
                return self.decode(version, cursor, kind)
            if kind in FIXED:
                return cursor.take(FIXED[kind])
            size = length("h" if kind == "string" else "i")
            data = None if size < 0 else cursor.take(f"{size}s")
            return data.decode() if kind == "string" and data is not None else data

        result: dict = {}
        for field in self.fields(kind, version):
            if field.is_array:
                count = length("i")
                result[field.name] = None if count < 0 else [item(field.kind) for _ in range(count)]
            elif field.kind in self.structs and field.default == "null" and cursor.take("b") < 0:
                result[field.name] = None
            else:
                result[field.name] = item(field.kind)
        if compact:
            skip_tags(cursor)
        return result


def read_varint(cursor: wire.Cursor) -> int:
    byte = cursor.take("B")
    return byte if byte < 0x80 else byte & 0x7F | read_varint(cursor) << 7


def skip_tags(cursor: wire.Cursor) -> None:
    for _ in range(read_varint(cursor)):
        read_varint(cursor)
        cursor.take(f"{read_varint(cursor)}s")


class API:
    def __init__(self, path: pathlib.Path) -> None:
        text = path.read_text()
        self.name, key = re.search(r"(?m)^api (\w+) (\d+)", text).groups()
        self.key = int(key)
        self.parts = dict(re.findall(r"(?ms)^(request|response) (.*?^\})", text))
        self.request, self.response = (Message(self.parts[k]) for k in ("request", "response"))


def load_apis() -> dict[str, API]:
    """Returns the APIs by name, without those whose messages have been removed."""
    paths = [path for path in sorted(SCHEMAS.glob("*.schema")) if "{\n" in path.read_text()]
    return {api.name: api for api in map(API, paths)}


class Connection:
    """Sends one request at a time."""

    def __init__(self, port: int, apis: dict[str, API]) -> None:
        self.socket, self.apis = wire.connect(port), apis

    def call(self, name: str, version: int, values: dict) -> dict:
        """Returns the response, which must fill its frame exactly."""
        api = self.apis[name]
        flexible = contains(api.request.flexible, version)
        body = api.request.encode(version, values)
        self.socket.sendall(wire.request(api.key, version, 1, body, flexible=flexible))
        cursor = wire.Cursor(wire.read_frame(self.socket))
        assert cursor.take("i") == 1
        if flexible and name != "ApiVersions":
            skip_tags(cursor)
        response = api.response.decode(version, cursor)
        assert cursor.at == len(cursor.data), f"{name} v{version} has trailing bytes"
        return response
