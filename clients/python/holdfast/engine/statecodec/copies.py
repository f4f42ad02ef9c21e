"""Copies of values, so that a change that one function makes to a value never reaches another function."""

from __future__ import annotations

import copy
import copyreg
import dataclasses
import logging
import types
from collections.abc import Callable, Iterable, Iterator
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from fractions import Fraction
from functools import partial
from operator import attrgetter
from typing import Any
from uuid import UUID

import msgspec

Copy = Callable[[Any], Any]

HOOKS = ("__reduce_ex__", "__reduce__", "__getstate__", "__setstate__", "__getnewargs__", "__getnewargs_ex__")
"""The methods with which a class decides how it is pickled and copied."""

UNCHANGING: set[type] = {
    str, bytes, int, float, bool, type(None), complex, Decimal, Fraction, UUID, date, datetime, time, timedelta, range, frozenset,
    object, types.FunctionType, types.BuiltinFunctionType, types.MethodType, types.ModuleType,
}
"""The types whose values are passed on without being copied. Enums, and classes that cannot be copied, are added when they are
first seen. Code that runs for each value checks this set before it calls `copied`."""

log = logging.getLogger("holdfast")
_unchanging = UNCHANGING.issuperset
_PLAIN = frozenset(UNCHANGING)  # none of them owns a resource


def copied(value: Any) -> Any:
    """Returns an equal value that shares no mutable part with this one."""
    try:
        return _copy(value)
    except RecursionError:  # the value contains itself
        return _deep(value)


def copied_all(values: list[Any]) -> list[Any]:
    """Returns copies of the values, or the same list if none of them can be changed."""
    return values if _unchanging(map(type, values)) else list(map(copied, values))


def copied_each(results: Iterable[Any]) -> Iterator[Any]:
    """Copies each result before the next one is computed. Most results are flat dicts or tuples, which cost no call."""
    for result in results:
        kind = type(result)
        if kind in UNCHANGING or kind is tuple and _unchanging(map(type, result)):
            yield result
        elif kind is dict and _unchanging(map(type, result.values())):
            yield result.copy()
        else:
            yield copied(result)


def listed(results: Iterable[Any] | None) -> list[Any]:
    """Returns the values that a function yields, each as it was when it was yielded."""
    return [result if type(result) in UNCHANGING else copied(result) for result in results or ()]


def shallow_copier(value: Any) -> Callable[[], Any] | None:
    """Returns a function that makes copies of a value whose parts are immutable, or None for any other value."""
    kind = type(value)
    copier = _COPIERS.get(kind) or _COPIERS.setdefault(kind, _copier(value))
    if kind is dict or kind is list:
        return value.copy if _fixed(value.values() if kind is dict else value) else None
    if kind in UNCHANGING and _fixed([value]) or copier is _tuple and _fixed(value):
        return partial(_same, value)
    if copier is _fields and _fixed(value.__dict__.values()):
        return _maker(kind, value.__dict__)
    if isinstance(copier, _Slots) and _fixed(parts := copier.parts(value)):
        return partial(copier.make, parts)
    return None


def _fixed(values: Iterable[Any]) -> bool:
    """Reports whether all the values are immutable. UNCHANGING is not enough for this check, because it also contains classes
    that own a resource.
    """
    kinds = set(map(type, values)) - _PLAIN
    return not kinds or all(kind in UNCHANGING and not hasattr(kind, "__del__") for kind in kinds)


def repeats(values: list[Any]) -> bool:
    """Reports whether any mutable object is in the list more than once."""
    if len(values) < 2 or type(values[0]) in UNCHANGING and type(values[-1]) in UNCHANGING:
        return False
    if len(set(map(id, values))) == len(values):
        return False
    seen: set[int] = set()
    for value in values:
        if id(value) in seen and copied(value) is not value:
            return True
        seen.add(id(value))
    return False


def only_fields(value: Any) -> bool:
    """Reports whether an object consists of its class and its `__dict__`, and of nothing else."""
    kind = type(value)
    hooks = any(getattr(kind, name, None) is not getattr(object, name, None) for name in HOOKS)
    slots = any("__slots__" in vars(base) for base in kind.__mro__)
    if hooks or slots or kind in copyreg.dispatch_table or isinstance(value, type) or not hasattr(value, "__dict__"):
        return False
    make, given, _, *items = value.__reduce_ex__(5)
    return make is copyreg.__newobj__ and given == (kind,) and not any(items)  # type: ignore[attr-defined]


def _copy(value: Any) -> Any:
    kind = type(value)
    return (_COPIERS.get(kind) or _COPIERS.setdefault(kind, _copier(value)))(value)


def _dict(value: dict[Any, Any]) -> dict[Any, Any]:
    if _unchanging(map(type, value.values())):
        return value.copy()
    return {key: part if type(part) in UNCHANGING else _copy(part) for key, part in value.items()}


def _list(value: Any) -> list[Any]:
    return [part if type(part) in UNCHANGING else _copy(part) for part in value]


def _tuple(value: tuple[Any, ...]) -> tuple[Any, ...]:
    return value if _unchanging(map(type, value)) else tuple.__new__(type(value), _list(value))


def _fields(value: Any) -> Any:
    if not value.__dict__:
        return value  # a marker, which programs compare with `is`
    return _with_fields(type(value), _dict(value.__dict__))


def _with_fields(kind: type, fields: dict[str, Any]) -> Any:
    made: Any = object.__new__(kind)
    made.__dict__.update(fields)
    return made


def _maker(kind: Any, fields: dict[str, Any]) -> Callable[[], Any]:
    """Returns a function that calls `_with_fields`, or has the same result in less time."""
    if kind.__setattr__ is not object.__setattr__:  # such as a frozen dataclass
        return partial(_with_fields, kind, fields)
    new, copy_fields = object.__new__, fields.copy

    def make() -> Any:
        made = new(kind)
        made.__dict__ = copy_fields()
        return made

    return make


def _struct(value: Any) -> Any:
    return value.__copy__() if _unchanging(map(type, msgspec.structs.astuple(value))) else _deep(value)


class _Slots:
    """Copies instances of a dataclass that stores its fields in slots. Like `deepcopy`, it does not call the constructor."""

    def __init__(self, kind: type, names: list[str]) -> None:
        self._kind, self._setters = kind, [getattr(kind, name).__set__ for name in names]
        self.parts: Callable[[Any], Any] = attrgetter(*names) if len(names) > 1 else lambda value: (getattr(value, names[0]),)

    def make(self, parts: Iterable[Any]) -> Any:
        made: Any = object.__new__(self._kind)
        for setter, part in zip(self._setters, parts):
            setter(made, part)
        return made

    def __call__(self, value: Any) -> Any:
        try:
            parts = self.parts(value)
        except AttributeError:  # a field is not set
            return _deep(value)
        return self.make(parts if _unchanging(map(type, parts)) else _list(parts))


def _slots_of(value: Any) -> list[str]:
    """Returns the fields of a dataclass whose objects consist of nothing but those fields, in slots. For other classes it returns
    no fields.
    """
    kind = type(value)
    if not dataclasses.is_dataclass(kind) or hasattr(value, "__dict__") or kind in copyreg.dispatch_table:
        return []
    hooks = [getattr(kind, name) for name in HOOKS if getattr(kind, name, None) is not getattr(object, name, None)]
    names = [field.name for field in dataclasses.fields(kind)]
    slots = {name for base in kind.__mro__ for name in vars(base).get("__slots__", ())} - {"__weakref__"}
    plain = all(getattr(hook, "__module__", "") == "dataclasses" for hook in hooks) and kind.__new__ is object.__new__
    return names if plain and slots == set(names) else []


def _deep(value: Any) -> Any:
    try:
        return copy.deepcopy(value)
    except Exception as error:  # a lock, a connection, a generator
        if type(value) not in _shared:
            _shared.add(type(value))
            log.info("a %s cannot be copied (%s), so the functions that get it share it", type(value).__name__, error)
        return value


def _same(value: Any) -> Any:
    return value


def _copier(value: Any) -> Copy:
    """Chooses how the values of a class are copied."""
    kind = type(value)
    owns_resource = hasattr(kind, "__del__")  # a copy would release a resource that the original still uses
    if kind in UNCHANGING or isinstance(value, (Enum, type)) or owns_resource or kind.__module__.startswith("pyarrow"):
        UNCHANGING.add(kind)
        return _same
    if isinstance(value, tuple) and hasattr(kind, "_fields") and not hasattr(value, "__dict__"):
        return _tuple
    if hasattr(kind, "__deepcopy__"):
        return _deep
    if isinstance(value, msgspec.Struct) and not hasattr(value, "__dict__"):
        return _struct
    if names := _slots_of(value):
        return _Slots(kind, names)
    try:
        return _fields if only_fields(value) else _deep
    except TypeError:  # a class written in C that pickle does not support
        return _deep


_COPIERS: dict[type, Copy] = {dict: _dict, list: _list, tuple: _tuple, set: set.copy, bytearray: bytearray.copy}
_shared: set[type] = set()
