"""Values of state that are read again and again, kept decoded beside their bytes."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from .copies import shallow_copier

MOST_VALUES = 2048  # of one state; then all are forgotten
MOST_BYTES = 2048  # of a value that is kept


class Decoded:
    """Gives the values of one state. Each reader gets a value of its own, since it may change it.

    A value without mutable parts is decoded when it is read for the second time, and copied from then on. Any other value is
    decoded each time, which is the quickest way to copy it. Values are found by their bytes, so nothing here has to be told of
    an update, of an undo, or of a key that leaves the working copy."""

    __slots__ = ("_give", "_makers")

    def __init__(self, give: Callable[[bytes], Any]) -> None:
        self._give = give
        self._makers: dict[bytes, Callable[[], Any] | None] = {}  # None: it was read once

    def give(self, held: bytes) -> Any:
        makers = self._makers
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
