"""The rules for keys that have several parts."""

from __future__ import annotations

import dataclasses
from decimal import Decimal
from fractions import Fraction
from math import isfinite
from types import NoneType
from typing import Any

FRACTIONAL = frozenset((float, Decimal, Fraction))
PLAIN = FRACTIONAL | {int, str, bytes, bool, NoneType}


class MixedNumbers(TypeError):
    """Two keys have numbers that could be equal, but have different types."""


class NumberTypes:
    """Checks the numbers in the keys of one stream or map. Equal numbers of different types are stored differently."""

    def __init__(self) -> None:
        self._previous: list[type] = []  # the types of the last key, if it has no parts that must be checked each time
        # the first type for each size of key, position in it, and whether the number is whole
        self._first: dict[tuple[int, int, bool], type] = {}

    def check(self, key: object) -> None:
        """Raises MixedNumbers if a key has a number that could equal one of another type in an earlier key."""
        leaves = leaves_of(key)
        types = list(map(type, leaves))
        if types == self._previous:
            return
        for position, (leaf, type_) in enumerate(zip(leaves, types)):
            if type_ is int or type_ in FRACTIONAL and isfinite(leaf):
                first = self._first.setdefault((len(types), position, leaf == int(leaf)), type_)
                if first is not type_:
                    raise MixedNumbers(
                        f"keys have {first.__name__} and {type_.__name__} in the same part, which would count as different keys "
                        "even if they are equal. Convert them to one type"
                    )
        if FRACTIONAL.isdisjoint(types):
            self._previous = types


def leaves_of(key: Any) -> tuple[Any, ...]:
    """Returns the parts of a key that have no parts themselves."""
    if isinstance(key, tuple | frozenset):
        return tuple(key) if PLAIN.issuperset(map(type, key)) else tuple(leaf for part in key for leaf in leaves_of(part))
    if dataclasses.is_dataclass(key):
        return leaves_of(tuple(getattr(key, field.name) for field in dataclasses.fields(key)))
    if hasattr(type(key), "model_fields"):  # of pydantic
        return leaves_of(tuple(vars(key).values()))
    if hasattr(key, "__attrs_attrs__"):
        return leaves_of(tuple(getattr(key, field.name) for field in key.__attrs_attrs__))
    return (key,)
