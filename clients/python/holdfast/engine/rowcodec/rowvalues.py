"""Writes values in the JSON representation of rows. This module recognizes NumPy, pandas, pyarrow and pydantic types without
importing those packages.
"""

from __future__ import annotations

import base64
import dataclasses
import math
import os
from collections.abc import Callable, Collection, Mapping, Sequence, Set
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from functools import lru_cache
from operator import attrgetter
from types import NoneType
from typing import Any
from uuid import UUID

import msgspec

from holdfast.changes import ABSENT
from holdfast.schemas import may_have_nan

from .defaults import set_defaults
from .models import is_model

BYTES = bytes, bytearray, memoryview
SCALARS = frozenset((str, int, float, bool, NoneType, Decimal, UUID, datetime, date, time, timedelta, type(ABSENT)))
SECOND_DIGITS = {"s": 0, "ms": 3, "us": 6, "ns": 9, "ps": 12, "fs": 15, "as": 18}


def _duration(count: int, unit: str) -> str:
    """Formats a duration, given in one of NumPy's units, as ISO 8601."""
    sign = "-" if count < 0 else ""
    if unit in SECOND_DIGITS:
        return f"{sign}PT{Decimal(f'{abs(count)}e-{SECOND_DIGITS[unit]}'):f}S"
    if unit in ("Y", "M", "W", "D"):
        return f"{sign}P{abs(count)}{unit}"
    raise TypeError(f"a row cannot contain a timedelta64 with the unit {unit!r}")


def _from_array_library(value: Any) -> Any:
    """Converts an array or a scalar that has a `tolist` method. Calling `tolist` alone would turn high-precision times into bare
    numbers.
    """
    dtype = getattr(value, "dtype", None)
    kind, names = getattr(dtype, "kind", ""), getattr(dtype, "names", None)
    if (names or kind in ("M", "m")) and value.ndim:
        return list(value)
    if names:
        return {name: value[name] for name in names}
    found = value.tolist()
    if kind == "M" and isinstance(found, int):
        return str(value)
    if kind == "m" and isinstance(found, int):
        return _duration(found, str(dtype).partition("[")[2].rstrip("]"))
    if type(found) is not type(value):
        return found
    if kind != "f":
        raise TypeError(f"a row cannot contain a {type(value).__name__}")
    return str(value) if math.isfinite(value) else float(value)  # a longdouble has more digits than a float


def _from_arrow(scalar: Any) -> Any:
    try:
        return scalar.as_py(maps_as_pydicts="strict")
    except TypeError:  # before pyarrow 20
        return scalar.as_py()


def _from_timedelta(value: Any) -> str:
    microseconds = (value.days * 86_400 + value.seconds) * 10**6 + value.microseconds
    return _duration(microseconds * 1000 + getattr(value, "nanoseconds", 0), "ns")


SUBCLASSES: list[tuple[Any, Callable[[Any], Any]]] = [
    ((date, time), lambda value: value.isoformat()), (timedelta, _from_timedelta), (str, str.__str__), (int, int), (float, float),
    (Decimal, Decimal), (BYTES, bytes), (os.PathLike, os.fspath), (Mapping, dict), ((Sequence, Set), list),
]


def _converted(value: Any) -> Any:
    """Converts a value for which msgspec has no writer."""
    kind = type(value)
    if is_model(kind):
        return value.model_dump(by_alias=True, exclude={name for name, field in value if field is ABSENT})
    if kind.__name__ in ("NAType", "NaTType"):
        return None
    if hasattr(value, "as_py"):
        return _from_arrow(value)
    if hasattr(value, "tolist"):
        return _from_array_library(value)
    if hasattr(value, "to_pylist"):
        return value.to_pylist()
    if kind.__module__ == "ipaddress" or hasattr(value, "unicode_string"):  # the URLs of pydantic
        return str(value)
    for base, convert in SUBCLASSES:
        if isinstance(value, base):
            return convert(value)
    raise TypeError(f"a row cannot contain a {kind.__name__}")


_encode, _pack = msgspec.json.Encoder().encode, msgspec.msgpack.Encoder().encode


@lru_cache(1024)
def _members_getter(kind: Any) -> Callable[[Any], Collection[Any]] | None:
    """Returns the function that gives the members of a container, or None for other classes."""
    if kind is dict:
        return dict.values
    if kind in (list, tuple, set, frozenset):
        return tuple
    if issubclass(kind, Enum):
        return lambda member: (member.value,)
    fields = dataclasses.fields(kind) if dataclasses.is_dataclass(kind) else ()
    names = [field.name for field in fields] or getattr(kind, "__struct_fields__", [])
    return attrgetter(names[0], *names) if names else None  # with one name, attrgetter would not return a tuple


def _is_plain(value: Any) -> bool:
    """Reports whether a value contains no bytes and nothing else that needs conversion."""
    kind: Any = type(value)
    getter = _members_getter(kind)
    if getter is None:
        return kind in SCALARS
    members = getter(value)
    return SCALARS.issuperset(map(type, members)) or all(map(_is_plain, members))


def to_json(value: Any, *, marks: bool = True) -> bytes:
    """Returns any value in the JSON representation of rows. With `marks`, bytes are marked so that a sink can tell them from text
    (docs/internals/simple-mode.md, S25).
    """
    if isinstance(value, tuple) and hasattr(value, "_asdict"):
        value = value._asdict()
    elif len(getattr(value, "__dataclass_fields__", ())) > len(getattr(value, "__dict__", ())) > 0:
        set_defaults([value])
    try:
        if _is_plain(value):
            text = _encode(value)
            if b"null" not in text or not may_have_nan(_pack, value):
                return text
    except (TypeError, AttributeError):  # an unusual key, an absent member of a dict, or a field that is not set
        pass
    if isinstance(value, dict):
        value = {name: field for name, field in value.items() if field is not ABSENT}
    plain = msgspec.to_builtins(value, str_keys=True, builtin_types=BYTES if marks else (), enc_hook=_converted)
    return _encode(_in_notation(plain))


def to_row(value: Any) -> bytes:
    """Returns the row of a value that has named fields."""
    row = to_json(value)
    if row.startswith(b"{"):
        return row
    if hasattr(value, "iloc") and all(isinstance(name, str) for name in value.index):  # a row of a DataFrame
        return to_json(dict(value.items()))
    hint = "; for several rows, use `yield` in a window's function or in flat_map" if isinstance(value, list) else ""
    raise TypeError(f"a row needs named fields, which a {type(value).__name__} does not have: emit a dataclass or a dict{hint}")


def _in_notation(value: Any) -> Any:
    """Replaces NaN and the infinities with their names, and marks bytes."""
    if isinstance(value, dict):
        return {name: _in_notation(field) for name, field in value.items()}
    if isinstance(value, (list, tuple)):
        return list(map(_in_notation, value))
    if isinstance(value, float) and not math.isfinite(value):
        return "NaN" if math.isnan(value) else "Infinity" if value > 0 else "-Infinity"
    if isinstance(value, BYTES) and (text := base64.b64encode(value)):
        return msgspec.Raw(b'"\\u%04x%s"' % (text[0], text[1:]))
    return value
