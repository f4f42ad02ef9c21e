"""Adapts row representations that msgspec and pydantic cannot read by themselves, such as Avro unions and whole-number floats."""

from __future__ import annotations

import base64
import re
from collections.abc import Callable, Mapping
from datetime import timedelta
from decimal import Decimal
from functools import lru_cache
from types import NoneType
from typing import Any, Literal

import msgspec

from holdfast.changes import Absent
from holdfast.engine.statecodec.typewalk import UNIONS, parts

from .columns import columns_of
from .models import is_model, make_model

INTEGER_DIGITS = 38
DAYS_AND_CLOCK = re.compile(r"^(?:(\d+) days?,? )?(\d+):(\d\d):(\d\d(?:\.\d+)?)$")  # from Python, pandas and PostgreSQL
SECONDS = re.compile(r"^(-?)([\d.]+)s$")
NUMBER_AS_TEXT = re.compile(r"Expected `(int|float)\b[^`]*`, got `str`")
OTHER_SPELLING = re.compile(r"Expected `[^`]*\bint\b[^`]*`, got `float`|Invalid ISO8601 duration")
UNION_AS_OBJECT = re.compile(r"Expected `[^`]* \| [^`]*`, got `object`")
NO_TIME = re.compile(r"Invalid RFC3339|ISO8601 duration|Duration is out of range")
NULL_ELEMENT = re.compile(r"Expected `[^`]*`, got `null` - at `[^`]*\]`")

_parse = msgspec.json.Decoder(float_hook=Decimal).decode
_print = msgspec.json.Encoder(decimal_format="number").encode


@lru_cache(1024)
def _hints_by_name(kind: Any) -> dict[str, Any]:
    """Returns the type of each column of a class, except for fields of a model that decode base64 themselves."""
    if not is_model(kind):
        return {column.name: column.hint for column in columns_of(kind)}
    return {
        field.alias or name: field.annotation
        for name, field in kind.model_fields.items() if not any(hasattr(marker, "encoder") for marker in field.metadata)
    }


def branches_of(hint: Any) -> list[Any]:
    kind, args = parts(hint)
    return [arg for arg in args if arg not in (NoneType, Absent)] if kind in UNIONS else [hint]


def _adapted(value: Any, hint: Any, adapt: Callable[[Any, list[Any]], Any]) -> Any:
    """Calls `adapt` with each part of parsed JSON and the types that the part may have."""
    branches = branches_of(hint)
    value = adapt(value, branches)
    if len(branches) != 1 or not isinstance(value, (list, dict)):
        return value
    kind, args = parts(branches[0])
    if isinstance(value, list):
        return [_adapted(element, args[0], adapt) for element in value] if args and kind is not tuple else value
    hints = _hints_by_name(kind) if isinstance(kind, type) else {}
    others = args[-1] if args and not hints else Any
    return {name: _adapted(field, hints.get(name, others), adapt) for name, field in value.items()}


def _takes_objects(hint: Any) -> bool:
    kind: Any = parts(hint)[0]
    return kind is Any or isinstance(kind, type) and (bool(columns_of(kind)) or issubclass(kind, Mapping))


def _untagged(value: Any, branches: list[Any]) -> Any:
    if len(branches) > 1 and isinstance(value, dict) and len(value) == 1 and not any(map(_takes_objects, branches)):
        return next(iter(value.values()))
    return value


def without_union_tags(row: Any, type_: Any) -> bytes:
    """Replaces `{"long": 7}` by `7` wherever the type has a union, such as `int | str`, that accepts no object."""
    return _print(_adapted(_parse(row), type_, _untagged))


def _respelled(value: Any, branches: list[Any]) -> Any:
    if branches == [timedelta] and isinstance(value, str):
        return DAYS_AND_CLOCK.sub(lambda m: f"P{m[1] or 0}DT{m[2]}H{m[3]}M{m[4]}S", SECONDS.sub(r"\1PT\2S", value))
    is_whole = isinstance(value, Decimal) and value.adjusted() < INTEGER_DIGITS and value == value.to_integral_value()
    takes_fractions = float in branches or Decimal in branches
    return int(value) if is_whole and not takes_fractions and any(map(_is_integer, branches)) else value


def _is_integer(hint: Any) -> bool:
    kind, args = parts(hint)
    return isinstance(args[0], int) if kind is Literal else isinstance(kind, type) and issubclass(kind, int)


def respelled(row: Any, type_: Any) -> bytes:
    """Replaces `4.0` by `4` where the type has an integer, and `"90s"` or `"0:01:30"` by ISO 8601 where the type has a timedelta.
    """
    return _print(_adapted(_parse(row), type_, _respelled))


def make_row_model(kind: Any, found: Any) -> Any:
    """Builds a pydantic model from a row. By itself, pydantic would not decode the base64 of bytes."""
    if not is_model(kind) or not _has_bytes(kind):
        return make_model(kind, found)
    return kind.model_validate(_adapted(found, kind, _decoded), strict=False)


def _decoded(value: Any, branches: list[Any]) -> Any:
    return base64.b64decode(value, validate=True) if branches == [bytes] and isinstance(value, str) else value


@lru_cache(1024)
def _has_bytes(model: Any) -> bool:
    seen, waiting = [], [model]
    while waiting:
        if (hint := waiting.pop()) not in seen:
            seen.append(hint)
            kind, args = parts(hint)
            waiting += [*args, *(_hints_by_name(kind).values() if isinstance(kind, type) else ())]
    return bytes in seen


def _with_advice(error: msgspec.ValidationError) -> msgspec.ValidationError:
    """Names a type for the values that a database may have and the field's type cannot, such as an infinite date."""
    if NO_TIME.search(str(error)):
        return msgspec.ValidationError(f"{error}; a field of the type str takes any value")
    if NULL_ELEMENT.match(str(error)):
        return msgspec.ValidationError(f"{error}; to take nulls, the elements need a type as in list[int | None]")
    return error


class RowDecoder:
    """Decodes JSON into a type, and also accepts numbers as strings and Avro's unions. msgspec's lax mode alone would guess the
    unit of a numeric time."""

    def __init__(self, type_: Any, make: Callable[[Any, Any], Any] = make_row_model) -> None:
        self._type = type_
        self.strict = msgspec.json.Decoder(type_, dec_hook=make).decode
        self._lax = msgspec.json.Decoder(type_, dec_hook=make, strict=False).decode

    def __call__(self, data: Any) -> Any:
        try:
            return self.strict(data)
        except msgspec.ValidationError as error:
            if UNION_AS_OBJECT.match(str(error)) and (plain := without_union_tags(data, self._type)) != data:
                return self(plain)
            if OTHER_SPELLING.match(str(error)) and (plain := respelled(data, self._type)) != data:
                return self(plain)
            if not NUMBER_AS_TEXT.match(str(error)):
                raise _with_advice(error) from None
        try:
            return self._lax(data)
        except msgspec.ValidationError as error:
            raise _with_advice(error) from None
