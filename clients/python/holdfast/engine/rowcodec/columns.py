"""The columns that correspond to the fields of a class."""

from __future__ import annotations

import re
import typing
from collections.abc import Mapping, Sequence, Set
from datetime import date, datetime, time
from decimal import Decimal
from enum import Enum
from types import NoneType
from typing import Any, Literal, NamedTuple
from uuid import UUID

import msgspec

from holdfast.changes import Absent
from holdfast.engine.statecodec.typewalk import UNIONS, fields_of, hints_of, parts

ANY_TIMESTAMP = "TIMESTAMP WITH OPTIONAL TIME ZONE"
NAME_OR_ANY_TIMESTAMP = re.compile(f"(`[^`]*`)|{ANY_TIMESTAMP}")
SQL_TYPES = {
    bool: "BOOLEAN", int: "BIGINT", float: "DOUBLE", Decimal: "DECIMAL", str: "STRING", bytes: "BYTES", bytearray: "BYTES",
    UUID: "UUID", datetime: ANY_TIMESTAMP, date: "DATE", time: "TIME(6)",
}


class Column(NamedTuple):
    """A field of a class, with the `name` that it has in a row."""

    name: str
    field: str
    hint: Any
    has_default: bool

    def nullable(self) -> bool:
        kind, args = parts(self.hint)
        return kind is Any or kind in UNIONS and NoneType in args


def columns_of(type_: Any) -> list[Column]:
    """Returns the columns of a dataclass, NamedTuple, TypedDict, Struct or pydantic model. Other types have no columns."""
    kind: Any = parts(type_)[0]
    if typing.is_typeddict(kind):
        return [Column(name, name, hint, name in kind.__optional_keys__) for name, hint in typing.get_type_hints(kind).items()]
    fields = fields_of(kind) if isinstance(kind, type) else None
    if not fields:
        return []
    hints, names = hints_of(kind)[0], _aliases(kind)
    return [Column(names.get(name) or name, name, hints.get(name, Any), default is not None) for name, default in fields.items()]


def _aliases(kind: type) -> dict[str, str | None]:
    if issubclass(kind, msgspec.Struct):
        return {field.name: field.encode_name for field in msgspec.structs.fields(kind)}
    return {name: field.alias for name, field in getattr(kind, "model_fields", {}).items()}


def declaration(type_: Any) -> str:
    """Returns the columns of a class in the notation of Flink SQL, where a datetime is an instant."""
    return NAME_OR_ANY_TIMESTAMP.sub(lambda found: found[1] or "TIMESTAMP_LTZ", row_type_of(type_))


def row_type_of(type_: Any, within: tuple[Any, ...] = ()) -> str:
    """Returns the fields of a class as a source's `row_type`. `within` lists the classes that contain this one."""
    declared = []
    for column in columns_of(type_):
        constraint = "" if column.has_default or column.nullable() else " NOT NULL"
        declared.append(f"`{column.name.replace('`', '``')}` {_sql_type(column.hint, (*within, type_))}{constraint}")
    return ", ".join(declared)


def _sql_type(hint: Any, within: tuple[Any, ...]) -> str:
    kind, args = parts(hint)
    if kind in UNIONS:
        return _common_type(args, within)
    if kind is Literal:
        return _common_type(list(map(type, args)), within)
    if kind is Any or not isinstance(kind, type):
        return "STRING" if len(within) == 1 else "JSON"
    if kind in SQL_TYPES or kind in within:
        return SQL_TYPES.get(kind, "JSON")
    if issubclass(kind, Enum):
        return _common_type([type(member.value) for member in kind], within)
    if not issubclass(kind, tuple) and (nested := row_type_of(kind, within)):
        return f"ROW<{nested}>"
    if not issubclass(kind, (Mapping, Sequence, Set)):
        return "STRING"
    if not args or issubclass(kind, tuple):
        return "JSON"
    element = _sql_type(args[-1], (*within, hint))
    return f"MAP<STRING, {element}>" if issubclass(kind, Mapping) else f"ARRAY<{element}>"


def _common_type(hints: Sequence[Any], within: tuple[Any, ...]) -> str:
    found = {_sql_type(hint, within) for hint in hints if hint not in (NoneType, Absent)}
    if found == {"BIGINT", "DOUBLE"}:
        return "DOUBLE"
    return found.pop() if len(found) == 1 else _sql_type(Any, within)
