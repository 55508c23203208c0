"""Filters in each reader's language and in the model, and the comparison of rows."""

import dataclasses
import decimal
import math
import operator
import uuid
from typing import Any

import pyarrow

from random_types import day, moment

OPERATORS = {
    "=": (operator.eq, "EqualTo"), "<": (operator.lt, "LessThan"), "<=": (operator.le, "LessThanOrEqual"),
    ">": (operator.gt, "GreaterThan"), ">=": (operator.ge, "GreaterThanOrEqual"),
    "IS NULL": (None, "IsNull"), "IS NOT NULL": (None, "NotNull"), "IS NAN": (None, "IsNaN")}


def as_numbers(kind: Any) -> Any:
    """Returns an Arrow type with numbers for times, whose Python types have a smaller range."""
    types = pyarrow.types
    if types.is_struct(kind):
        return pyarrow.struct([(field.name, as_numbers(field.type)) for field in kind])
    if types.is_map(kind):
        return pyarrow.map_(kind.key_type, as_numbers(kind.item_type))
    if types.is_list(kind) or types.is_large_list(kind):
        return pyarrow.large_list(as_numbers(kind.value_type))
    if types.is_temporal(kind):
        assert types.is_date32(kind) or kind.unit == "us", kind
        return pyarrow.int32() if types.is_date32(kind) else pyarrow.int64()
    return kind


def canonical(value: Any) -> Any:
    """Returns a value in a form in which NaN equals itself, -0.0 differs from 0.0, and absent fields are null."""
    if isinstance(value, dict):
        return {key: canonical(one) for key, one in value.items() if one is not None}
    if isinstance(value, list | tuple):
        return [canonical(one) for one in value]
    if isinstance(value, float | bool):
        return type(value).__name__, repr(value)
    return str(value) if isinstance(value, uuid.UUID) else value


def rows_of(table: Any) -> list[dict[str, Any]]:
    schema = pyarrow.schema([(field.name, as_numbers(field.type)) for field in table.schema])
    return list(table.cast(schema).to_pylist())


def blurred(value: Any, kind: Any) -> Any:
    """Returns a value of a pyiceberg type, with null for each empty list or map of structs.

    pyiceberg 0.12 rebuilds such containers without their null mask (`ArrowProjectionVisitor.list` and `.map`), so it
    returns null as empty. The other readers check the difference.
    """
    if value is None or kind.is_primitive:
        return value
    if kind.is_struct:
        return value | {one.name: blurred(value.get(one.name), one.field_type) for one in kind.fields}
    is_list = hasattr(kind, "element_type")
    inner = kind.element_type if is_list else kind.value_type
    items = [blurred(one, inner) if is_list else (one[0], blurred(one[1], inner)) for one in value]
    return None if inner.is_struct and not items else items


def position(row: dict[str, Any]) -> tuple[int, int]:
    return row["_kafka_partition"], row["_kafka_offset"]


def differences(found: list[dict[str, Any]], expected: list[dict[str, Any]]) -> list[str]:
    found, expected = ([canonical(row) for row in sorted(rows, key=position)] for rows in (found, expected))
    if [*map(position, found)] != [*map(position, expected)]:
        return [f"rows {[*map(position, found)]}, expected {[*map(position, expected)]}"]
    return [
        f"{position(ours)} {name}: {theirs.get(name)!r:.200}, expected {ours.get(name)!r:.200}"
        for theirs, ours in zip(found, expected, strict=True) for name in ours | theirs
        if theirs.get(name) != ours.get(name)]


def cell(row: Any, path: tuple[str, ...]) -> Any:
    for name in path:
        row = row and row.get(name)
    return row


@dataclasses.dataclass
class Filter:
    """Engines disagree on how NaN is ordered, so comparisons of floating-point columns exclude it."""

    path: tuple[str, ...]
    iceberg: str
    operator: str
    value: Any = None

    @property
    def excludes_nan(self) -> bool:
        return self.iceberg in ("float", "double") and self.value is not None

    def matches(self, row: dict[str, Any]) -> bool:
        found = cell(row, self.path)
        if found is None or self.value is None:
            return {"IS NULL": found is None, "IS NOT NULL": found is not None}.get(
                self.operator, isinstance(found, float) and math.isnan(found))
        return bool(OPERATORS[self.operator][0](found, self.value))

    def expression(self) -> Any:
        from pyiceberg import expressions

        value = uuid.UUID(self.value) if self.iceberg == "uuid" and self.value else self.value
        return getattr(expressions, OPERATORS[self.operator][1])(".".join(self.path), *[value] * (value is not None))

    def sql(self, is_spark: bool) -> str:
        column = ".".join(f"`{name}`" if is_spark else f'"{name}"' for name in self.path)
        if self.value is None:
            return f"isnan({column})" if self.operator == "IS NAN" else f"{column} {self.operator}"
        return f"{column} {self.operator} {self.literal(is_spark)}" + f" AND NOT isnan({column})" * self.excludes_nan

    def literal(self, is_spark: bool) -> str:
        value, kind = self.value, self.iceberg
        if kind == "string" or isinstance(value, bytes):
            digits = (value.encode() if kind == "string" else value).hex()
            data = f"X'{digits}'" if is_spark else f"unhex('{digits}')"
            return data if kind != "string" else f"CAST({data} AS STRING)" if is_spark else f"decode({data})"
        if kind == "date":
            value = day(value)
        elif kind.startswith("time"):
            value = moment(value).time() if kind == "time" else moment(value)
        elif isinstance(value, decimal.Decimal):
            value = f"{value:f}"
        spark = {"timestamptz": "timestamp", "timestamp": "timestamp_ntz", "uuid": "string"}
        return f"CAST('{value}' AS {spark.get(kind, kind) if is_spark else kind.replace('long', 'bigint')})"
