"""Turns rows into user values. A row is JSON in which decimals, NaN and the infinities are text."""

from __future__ import annotations

import logging
import re
import typing
from datetime import datetime
from typing import Any, Optional

import msgspec

from .changes import ABSENT, Change, changed_type
from .columns import columns_of
from .defaults import has_class_defaults, runs_user_code, set_defaults
from .errors import JobProgramError, UnreadableError
from .rowforms import make_row_model, respelled, without_union_tags
from .schemas import NO_VALUE, WithGaps, is_model
from .typewalk import Known, fields_of, parts

NUMBER_AS_TEXT = re.compile(r"Expected `(int|float)\b[^`]*`, got `str`")
OTHER_SPELLING = re.compile(r"Expected `[^`]*\bint\b[^`]*`, got `float`|Invalid ISO8601 duration")
UNION_AS_OBJECT = re.compile(r"Expected `[^`]* \| [^`]*`, got `object`")
NULL = msgspec.Raw(b"null")

log = logging.getLogger("holdfast")

_members = msgspec.json.Decoder(dict[str, msgspec.Raw]).decode


class _Decoder:
    """Decodes JSON into a type, and also accepts numbers as strings and Avro's unions. msgspec's lax mode alone would guess the
    unit of a numeric time."""

    def __init__(self, type_: Any) -> None:
        self._type = type_
        self.strict = msgspec.json.Decoder(type_, dec_hook=make_row_model).decode
        self._lax = msgspec.json.Decoder(type_, dec_hook=make_row_model, strict=False).decode

    def __call__(self, data: Any) -> Any:
        try:
            return self.strict(data)
        except msgspec.ValidationError as error:
            if UNION_AS_OBJECT.match(str(error)) and (plain := without_union_tags(data, self._type)) != data:
                return self(plain)
            if OTHER_SPELLING.match(str(error)) and (plain := respelled(data, self._type)) != data:
                return self(plain)
            if not NUMBER_AS_TEXT.match(str(error)):
                raise
        return self._lax(data)


class RowReader:
    """Converts rows into values of one type."""

    def __init__(self, type_: Any) -> None:
        self._kind, self._name = parts(type_)[0], getattr(type_, "__name__", str(type_))
        self._columns = columns_of(type_)
        self._is_tuple = bool(self._columns) and issubclass(self._kind, tuple)  # msgspec would expect an array
        if self._is_tuple:
            type_ = typing.TypedDict("type_", {c.name: c.hint for c in self._columns}, total=False)  # type: ignore
        try:
            self._decode, info = _Decoder(type_), msgspec.inspect.type_info(type_)
            if isinstance(info, msgspec.inspect.CustomType) and not is_model(info.cls):
                raise TypeError("expected a dataclass, a NamedTuple, a TypedDict, a pydantic model or dict")
        except (TypeError, NameError) as error:
            raise JobProgramError(f"rows cannot be read as {self._name}: {error}") from None
        self._has_defaults = has_class_defaults(info)
        self.repeatable = not self._is_tuple and not runs_user_code(info)  # a row is quickly read again, with an equal result
        self._null_if_absent = {c.name: NULL for c in self._columns if c.nullable() and not c.has_default}
        self._default_if_null = {c.name for c in self._columns if c.has_default and not c.nullable()}
        self._of_columns: dict[str, _Decoder] = {}
        self._has_warned = False

    def read_all(self, rows: list[Any]) -> list[Any]:
        """Reads a batch. Null values, which are Kafka's tombstones, are left out."""
        try:
            values = list(map(self.read if self._is_tuple else self._decode.strict, rows))
        except (msgspec.DecodeError, ValueError, TypeError):
            if not self._has_warned and not all(rows):
                self._has_warned = True
                log.warning("a source with a format leaves out tombstones; to get them, read the topic with a deserializer")
            return WithGaps([self.read(row) if row else NO_VALUE for row in rows])
        if self._has_defaults:
            set_defaults(values)
        return values

    def read(self, row: Any) -> Any:
        """Reads one row. Raises UnreadableError with the cause."""
        try:
            if self._null_if_absent or self._default_if_null:
                kept = {name: raw for name, raw in _members(row).items() if raw != NULL or name not in self._default_if_null}
                row = msgspec.json.encode(self._null_if_absent | kept)
            value = self._kind(**self._decode(row)) if self._is_tuple else self._decode(row)
        except (msgspec.DecodeError, TypeError) as error:
            raise UnreadableError(f"the row does not match the type {self._name}: {error}") from None
        if self._has_defaults:
            set_defaults([value])
        return value

    def read_columns(self, row: Any) -> dict[str, Any]:
        """Reads the columns that are present in a row, converting each to its field's type. Any column may be null."""
        found = {}
        for name, raw in _members(row).items():
            if name not in self._of_columns:
                hint = next((column.hint for column in self._columns if column.name == name), Any)
                self._of_columns[name] = _Decoder(Optional[hint])  # noqa: UP045 - not every hint has the operator
            try:
                found[name] = self._of_columns[name](raw)
            except msgspec.DecodeError as error:
                raise UnreadableError(f"the column {name!r} does not match the type {self._name}: {error}") from None
        return found

    def read_partial(self, row: Any, nulls: bool) -> Any:
        """Reads a row whose missing fields stay absent. With `nulls`, any field may be None."""
        present = _members(row)
        if all(c.name in present and not (nulls and present[c.name] == NULL) for c in self._columns):
            return self.read(row)
        found = self.read_columns(row)
        if typing.is_typeddict(self._kind):
            return {column.name: found[column.name] for column in self._columns if column.name in found}
        return Known(self._kind, fields_of(self._kind) or {}).make({c.field: found.get(c.name, ABSENT) for c in self._columns})


class _Envelope(msgspec.Struct):
    op: str
    key: msgspec.Raw = NULL
    before: msgspec.Raw = NULL
    after: msgspec.Raw = NULL
    time: datetime | None = None


class ChangeReader:
    """Converts rows into changes whose rows have one type."""

    def __init__(self, type_: Any) -> None:
        self._rows, self._decode = RowReader(type_), msgspec.json.Decoder(_Envelope).decode

    def read_all(self, rows: list[Any]) -> list[Any]:
        return WithGaps([self.read(row) if row else NO_VALUE for row in rows])

    def read(self, row: bytes) -> Change[Any]:
        found = self._decode(row)
        change: Change[Any] = Change(found.op, time=found.time)
        if found.key != NULL:
            change.key = self._rows.read_columns(found.key)
        if found.before != NULL:
            change.before = self._rows.read_partial(found.before, nulls=True)
        if found.after != NULL:
            change.after = self._rows.read_partial(found.after, nulls=False) if found.op == "u" else self._rows.read(found.after)
        return change


def reader_of(type_: Any) -> RowReader | ChangeReader:
    """Returns the reader for a type. With None, rows become dicts."""
    return ChangeReader(changed_type(type_) or Any) if parts(type_)[0] is Change else RowReader(type_ or Any)
