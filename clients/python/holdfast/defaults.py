"""Fills in the defaults of dataclasses that msgspec has decoded. If the JSON lacks a field, msgspec relies on the class attribute
for the default. The field is then missing from `vars`, and from the JSON that msgspec writes for the object."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterable
from functools import lru_cache
from itertools import chain
from typing import Any, get_origin

import msgspec

from .exactjson import ATOMS
from .typewalk import hints_of, simple_types


def set_defaults(values: list[Any]) -> None:
    """Sets the missing default fields of all dataclasses in the values, at any depth."""
    kinds: set[Any] = set(map(type, values))
    for kind in kinds - ATOMS:
        some = values if len(kinds) == 1 else [value for value in values if type(value) is kind]
        parts: Iterable[Any]
        if issubclass(kind, dict):
            parts = chain.from_iterable(map(dict.values, some))
        elif issubclass(kind, (list, tuple, set, frozenset)):
            parts = chain.from_iterable(some)
        else:
            defaults, nested = _fields_of(kind)
            for value in some if defaults else ():
                if not defaults.keys() <= (own := value.__dict__).keys():
                    own.update(defaults | own)
            parts = [getattr(value, name, None) for name in nested for value in some]
        if not ATOMS.issuperset(map(type, parts := list(parts))):
            set_defaults(parts)


def has_class_defaults(info: Any, seen: set[int] | None = None) -> bool:
    """Reports whether a type, as described by `msgspec.inspect`, contains a dataclass with such defaults at any depth."""
    seen = set() if seen is None else seen
    if id(info) in seen or not isinstance(info, (msgspec.inspect.Type, msgspec.inspect.Field, tuple)):
        return False
    seen.add(id(info))
    if isinstance(info, msgspec.inspect.DataclassType) and _fields_of(get_origin(info.cls) or info.cls)[0]:
        return True
    return any(has_class_defaults(part, seen) for part in (info if isinstance(info, tuple) else msgspec.structs.astuple(info)))


@lru_cache(1024)
def _fields_of(kind: Any) -> tuple[dict[str, Any], list[str]]:
    """Returns the defaults that may exist only as class attributes, and the fields that may hold more than a number or a string.
    """
    fields = dataclasses.fields(kind) if dataclasses.is_dataclass(kind) else ()
    names = [field.name for field in fields] or list(getattr(kind, "__struct_fields__", ()))
    hints = hints_of(kind)[0] if names else {}
    left = [field for field in fields if kind.__dictoffset__ and getattr(kind, field.name, fields) is field.default]
    return {field.name: field.default for field in left}, [name for name in names if not simple_types(hints.get(name, Any))]
