"""Turns rows into user values. A row is JSON in which decimals, NaN and the infinities are text."""

from __future__ import annotations

import logging
import typing
from contextlib import suppress
from datetime import datetime
from typing import Any, Optional

import msgspec

from holdfast.changes import ABSENT, Change, changed_type
from holdfast.engine.statecodec.typewalk import Known, fields_of, parts
from holdfast.errors import JobProgramError, UnreadableError
from holdfast.schemas import NO_VALUE, ROW_STAYS, WithGaps

from .columns import columns_of
from .defaults import has_class_defaults, runs_user_code, set_defaults
from .models import is_model
from .rowforms import RowDecoder
from .rowshape import NULL, Fields, RowShape, members

log = logging.getLogger("holdfast")


class RowReader:
    """Converts rows into values of one type."""

    def __init__(self, type_: Any, feeds_rows: bool = False) -> None:
        self._feeds_rows = feeds_rows
        self._kind, self._name = parts(type_)[0], getattr(type_, "__name__", str(type_))
        self._columns = columns_of(type_)
        self._is_tuple = bool(self._columns) and issubclass(self._kind, tuple)  # msgspec would expect an array
        declared = type_
        if self._is_tuple:
            type_ = typing.TypedDict("type_", {c.name: c.hint for c in self._columns}, total=False)  # type: ignore
        try:
            self._decode, info = RowDecoder(type_), msgspec.inspect.type_info(type_)
            if isinstance(info, msgspec.inspect.CustomType) and not is_model(info.cls):
                raise TypeError("expected a dataclass, a NamedTuple, a TypedDict, a pydantic model or dict")
        except (TypeError, NameError) as error:
            raise JobProgramError(f"rows cannot be read as {self._name}: {error}") from None
        self._has_defaults = has_class_defaults(info)
        self.repeatable = not self._is_tuple and not runs_user_code(info)  # a row is quickly read again, with an equal result
        self.shape = RowShape(declared)
        self._of_columns: dict[str, RowDecoder] = {}
        self._has_warned = False

    def read_all(self, rows: list[Any]) -> list[Any]:
        """Reads a batch. Null values, which are Kafka's tombstones, are left out, or fail if the reader feeds rows."""
        self.shape.watch(rows)
        with suppress(msgspec.DecodeError, ValueError, TypeError):
            if not self._is_tuple and not self.shape.may_be_respelled(rows):
                values = list(map(self._decode.strict, rows))
                if self._has_defaults:
                    set_defaults(values)
                return values
        self.shape.search_closely(len(rows))
        if not self._has_warned and any(self.shape.is_tombstone(row or None) for row in rows):
            if self._feeds_rows:
                raise UnreadableError(ROW_STAYS)
            self._has_warned = True
            log.warning("a source with a format leaves out tombstones; to get them, read the topic with a deserializer")
        return WithGaps([NO_VALUE if self.shape.is_tombstone(row or None) else self.read(row) for row in rows])

    def read(self, row: Any) -> Any:
        """Reads one row. Raises UnreadableError with the cause."""
        try:
            value = self._read(row)
        except (msgspec.DecodeError, TypeError) as error:
            raise UnreadableError(f"the row does not match the type {self._name}: {error}") from None
        if self._has_defaults:
            set_defaults([value])
        return value

    def _read(self, row: Any) -> Any:
        if self._is_tuple:
            return self._kind(**self._decode(self.shape.conform(row)))
        if not self.shape.may_be_respelled([row]):
            with suppress(msgspec.ValidationError):
                return self._decode.strict(row)
        return self._decode(self.shape.conform(row))

    def _members(self, row: Any) -> dict[str, msgspec.Raw]:
        """Returns the columns that are present in a row, by the names of the type."""
        try:
            return self.shape.root.respelled(members(row)) if isinstance(self.shape.root, Fields) else members(row)
        except msgspec.ValidationError as error:
            raise UnreadableError(f"the row does not match the type {self._name}: {error}") from None

    def read_columns(self, row: Any) -> dict[str, Any]:
        """Reads the columns that are present in a row, converting each to its field's type. Any column may be null."""
        found = {}
        for name, raw in self._members(row).items():
            if name not in self._of_columns:
                hint = next((column.hint for column in self._columns if column.name == name), Any)
                self._of_columns[name] = RowDecoder(Optional[hint])  # noqa: UP045 - not every hint has the operator
            try:
                found[name] = self._of_columns[name](self.shape.conform_field(name, raw))
            except msgspec.DecodeError as error:
                raise UnreadableError(f"the column {name!r} does not match the type {self._name}: {error}") from None
        return found

    def read_partial(self, row: Any, nulls: bool) -> Any:
        """Reads a row whose missing fields stay absent. With `nulls`, any field may be None."""
        present = self._members(row)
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
            self._rows.shape.watch([found.after])
            change.after = self._rows.read_partial(found.after, nulls=False) if found.op == "u" else self._rows.read(found.after)
        return change


def reader_of(type_: Any, feeds_rows: bool = False) -> RowReader | ChangeReader:
    """Returns the reader for a type. With None, rows become dicts."""
    return ChangeReader(changed_type(type_) or Any) if parts(type_)[0] is Change else RowReader(type_ or Any, feeds_rows)
