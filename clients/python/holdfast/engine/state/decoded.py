"""A cache of decoded state values that are read repeatedly."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from math import isfinite
from typing import Any

import msgspec

from holdfast.engine.statecodec.copies import shallow_copier
from holdfast.engine.statecodec.exactjson import EXACT, MARK, decode, encode

MOST_VALUES = 2048  # cached values per state; at this limit the cache is cleared
MOST_BYTES = 2048  # of a value that is kept


class Decoded:
    """Decodes the values of one state. Each reader gets its own copy, since a reader may change the value.

    A value without mutable parts is cached when it is read for the second time, and later readers get copies of the cached value.
    Any other value is decoded each time, because decoding is the quickest way to copy such a value. Values are found by their
    bytes, so updates, undos and evictions from the working copy never make the cache stale."""

    __slots__ = ("_give", "_untyped", "makers")

    def __init__(self, give: Callable[[bytes], Any], untyped: bool = False) -> None:
        self._give, self._untyped = give, untyped
        self.makers: dict[bytes, Callable[[], Any] | None] = {}  # None: it was read once

    def holder(self, hold: Callable[[Any], bytes], most: int, keeps: bool) -> Callable[[Any], bytes]:
        """Returns a faster `hold` for a state without a type. Most records are dicts of numbers and strings, and such a dict goes
        straight to the encoder if the dict's size is within `most` bytes. With `keeps`, the dict also stays cached for the next
        reader.
        """
        makers, most = self.makers, min(most, MOST_BYTES) if keeps else most

        def hold_flat(value: Any) -> bytes:
            if type(value) is not dict:
                return hold(value)
            for key, part in value.items():
                if type(key) is not str or type(part) not in EXACT and not (type(part) is float and isfinite(part)):
                    return hold(value)
            try:
                held = encode(value)
            except (ValueError, ArithmeticError):  # such as half a surrogate pair
                return hold(value)
            if len(held) > most:
                return hold(value)
            if keeps:
                if len(makers) >= MOST_VALUES:
                    makers.clear()
                makers[held] = value.copy().copy
            return held

        return hold_flat

    def give_all(self, cells: list[bytes]) -> list[Any]:
        """Decodes the elements of a list. Many lists are read only once, so the first read remembers only the first element."""
        if not self._untyped or cells[0] in self.makers:
            return list(map(self.give, cells))
        try:
            return [self.give(cells[0])] + [self._give(held) if held[:1] == MARK else decode(held) for held in cells[1:]]
        except (ValueError, msgspec.DecodeError):  # `give` takes more, and words the error
            return list(map(self.give, cells))

    def give(self, held: bytes) -> Any:
        makers = self.makers
        if (make := makers.get(held)) is not None:
            return make()
        if held in makers:
            value = self._give(held)
            if (make := shallow_copier(value)) is None:
                makers[held] = partial(self._give, held)
                return value
            makers[held] = make
            return make()
        if len(held) <= MOST_BYTES:
            if len(makers) == MOST_VALUES:
                makers.clear()
            makers[held] = None
        return self._give(held)
