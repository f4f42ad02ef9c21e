"""The rules for the keys of a join that have several parts."""

from __future__ import annotations

import dataclasses
import logging
from decimal import Decimal
from fractions import Fraction
from types import NoneType

NUMBERS = frozenset((int, float, Decimal, Fraction))
PLAIN = NUMBERS | {str, bytes, bool, NoneType}

log = logging.getLogger("holdfast")


class CompositeKeys:
    """Checks the keys of one join."""

    def __init__(self) -> None:
        self._previous: list[type] = []  # the types of the parts of the last key
        self._warned = False

    def can_match(self, key: object) -> bool:
        """Reports whether a key can have partners. As in SQL, it cannot if one of its parts is None."""
        types = _part_types(key)
        if types != self._previous:
            if NoneType in types:
                return False
            self._compare_numbers(types)
            self._previous = types
        return True

    def _compare_numbers(self, types: list[type]) -> None:
        """Warns about numbers of different types, which are stored differently even if they are equal."""
        for before, now in zip(self._previous, types):
            if before is not now and {before, now} <= NUMBERS and not self._warned:
                self._warned = True
                log.warning(
                    "the keys of a join have %s and %s in the same part, which never match, even if they are equal. Convert them "
                    "to one type in key_by", before.__name__, now.__name__,
                )


def _part_types(key: object) -> list[type]:
    """Returns the types of the parts of a key that have no parts themselves."""
    if isinstance(key, tuple | frozenset):
        types: list[type] = list(map(type, key))
        return types if PLAIN.issuperset(types) else [type_ for part in key for type_ in _part_types(part)]
    if dataclasses.is_dataclass(key):
        return _part_types(tuple(getattr(key, field.name) for field in dataclasses.fields(key)))
    if hasattr(type(key), "model_fields"):  # of pydantic
        return _part_types(tuple(vars(key).values()))
    if hasattr(key, "__attrs_attrs__"):
        return _part_types(tuple(getattr(key, field.name) for field in key.__attrs_attrs__))
    return [type(key)]
