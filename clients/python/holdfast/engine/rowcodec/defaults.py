"""Fills in the defaults of dataclasses that msgspec has decoded. If the JSON lacks a field, msgspec relies on the class attribute
for the default. The field is then missing from `vars`, and from the JSON that msgspec writes for the object."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterable, Iterator
from functools import lru_cache
from itertools import chain
from typing import Any, get_origin

import msgspec

from holdfast.engine.statecodec.exactjson import ATOMS
from holdfast.engine.statecodec.typewalk import hints_of, simple_types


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


def has_class_defaults(info: Any) -> bool:
    """Reports whether a type, as described by `msgspec.inspect`, contains a dataclass with such defaults at any depth."""
    classes = [part.cls for part in _described(info, set()) if isinstance(part, msgspec.inspect.DataclassType)]
    return any(_fields_of(get_origin(kind) or kind)[0] for kind in classes)


def runs_user_code(info: Any) -> bool:
    """Reports whether decoding such a type calls the program's code, which may give another result each time."""
    for part in _described(info, set()):
        if isinstance(part, msgspec.inspect.CustomType) or hasattr(getattr(part, "cls", None), "__post_init__"):
            return True
        if isinstance(part, msgspec.inspect.Field) and part.default_factory not in (msgspec.NODEFAULT, list, dict, set):
            return True
    return False


def _described(info: Any, seen: set[int]) -> Iterator[Any]:
    """Yields the description of a type, and those of its fields and parts at any depth."""
    if id(info) not in seen and isinstance(info, (msgspec.inspect.Type, msgspec.inspect.Field, tuple)):
        seen.add(id(info))
        yield info
        for part in info if isinstance(info, tuple) else msgspec.structs.astuple(info):
            yield from _described(part, seen)


@lru_cache(1024)
def _fields_of(kind: Any) -> tuple[dict[str, Any], list[str]]:
    """Returns the defaults that may exist only as class attributes, and the fields that may hold more than a number or a string.
    """
    fields = dataclasses.fields(kind) if dataclasses.is_dataclass(kind) else ()
    names = [field.name for field in fields] or list(getattr(kind, "__struct_fields__", ()))
    hints = hints_of(kind)[0] if names else {}
    left = [field for field in fields if kind.__dictoffset__ and getattr(kind, field.name, fields) is field.default]
    return {field.name: field.default for field in left}, [name for name in names if not simple_types(hints.get(name, Any))]
