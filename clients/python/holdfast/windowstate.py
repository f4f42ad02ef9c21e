"""What an operator keeps of the windows of a key: one value with all that are open, and their values one by one where a function
wants to see them."""

from __future__ import annotations

import dataclasses
import struct
from collections.abc import Callable
from typing import Any

from msgspec.msgpack import Encoder, decode

from .codec import Codec
from .descriptors import MapStateDescriptor, StateDescriptor
from .errors import StateError
from .state import MapState
from .workingcopy import Table, WorkingCopy

FORMAT = 1
_PLACE = struct.Struct(">QQ")
SIGN = 1 << 63


class Open:
    """The open windows of a key."""

    __slots__ = ("timer", "parts", "changed")

    def __init__(self, timer: int | None = None, parts: dict[int, Any] | None = None, changed: set[int] | None = None) -> None:
        self.timer = timer  # for when one is set; of count windows the number of values
        self.parts = {} if parts is None else parts  # slices or sessions by their starts
        self.changed = changed  # those since the last early results; None: there are none to come

    def copy(self) -> Open:
        return Open(self.timer, dict(self.parts), self.changed and set(self.changed))


One = tuple[int | None, int, Any]
"""The same for a key with only one part, as most have: the timer, where the part begins, and what is held of it. It takes less
memory and time."""


def _parts(held: Open) -> tuple[Any, ...]:
    return held.timer, held.parts, held.changed and sorted(held.changed), FORMAT


encode = Encoder(enc_hook=_parts).encode
"""Without a call of Python for a key with one part."""


def _decode(data: bytes) -> Open | One:
    held = decode(data)
    if len(held) == 3:
        return tuple(held)
    timer, parts, changed, _ = held
    return Open(timer, parts, changed and set(changed))


def opened(held: Open | One | None) -> Open:
    """What is held, with all its parts."""
    if type(held) is tuple:
        timer, start, part = held
        return Open(timer, {start: part})
    return Open() if held is None else held  # type: ignore[return-value]


@dataclasses.dataclass(frozen=True)
class OpenWindows(StateDescriptor):
    """Declares the state of the open windows."""

    type: Any = bytes

    def codec(self) -> Codec:
        return Codec("bytes", encode, _decode)

    def open(self, table: Table, copy: WorkingCopy) -> WindowState:
        return WindowState(table)


class WindowState:
    """The open windows of the current key. They may be changed in place, as long as nothing has to be undone."""

    def __init__(self, table: Table) -> None:
        self.table = table

    def get(self) -> dict[int, Any]:
        """What is held by now, by the starts of slices or sessions."""
        return dict(opened(self.table.current.value).parts)

    def to_change(self) -> Open:
        held = opened(self.table.current.value)
        return held if self.table.undo is None else held.copy()

    def put(self, held: Open) -> None:
        value: Any = held if held.parts else None
        if len(held.parts) == 1 and held.changed is None:
            ((start, part),) = held.parts.items()
            value = held.timer, start, part
        self.table.put(self.table.current, value)


Declare = Callable[[MapStateDescriptor], MapState[bytes, Any]]


class Values:
    """Values of a key by their times, and then as they came, as entries of a map."""

    def __init__(self, declare: Declare, type_: Any, name: str = "window-values") -> None:
        self._map = declare(MapStateDescriptor(name, type_, key_type=bytes))
        self._typed = type_ is not None

    def append(self, time: int, value: Any) -> int:
        """Adds one behind those of the same time, and returns its number."""
        last = self._map._ordered().last(_place(time), _place(time, 2 * SIGN - 1))
        number = 0 if last is None else _time_and_number(last)[1] + 1
        self.add(time, number, value)
        return number

    def add(self, time: int, number: int, value: Any) -> None:
        """`number` tells it from others of the same time."""
        if self._typed:
            self._map.put(_place(time, number), value)
            return
        kind = type(value).__name__
        hint = f"say which type the values have: returns({kind}) on the stream, before key_by"
        if hasattr(value, "_fields"):
            raise StateError(f"a {kind} would come back as a tuple; {hint}")
        try:
            self._map.put(_place(time, number), [value])  # None would be no entry
        except StateError as error:
            raise StateError(f"{error}; {hint}") from None

    def items(self, start: int, end: int) -> list[tuple[int, int, Any]]:
        """Those of some time, without its end, with their times and numbers."""
        found = self._map.between(_place(start), _place(end))
        return [(*_time_and_number(key), value if self._typed else value[0]) for key, value in found]

    def between(self, start: int, end: int) -> list[Any]:
        return [value for _, _, value in self.items(start, end)]

    def remove(self, start: int, end: int) -> None:
        """Removes those of some time."""
        for key, _ in self._map.between(_place(start), _place(end)):
            self._map.remove(key)

    def remove_one(self, time: int, number: int) -> None:
        self._map.remove(_place(time, number))


def _place(time: int, number: int = 0) -> bytes:
    return _PLACE.pack(min(max(time, -SIGN), SIGN - 1) + SIGN, number)


def _time_and_number(key: bytes) -> tuple[int, int]:
    time, number = _PLACE.unpack(key)
    return time - SIGN, number


class BothSides:
    """The values of two streams in the same windows. Each is a pair of its stream, 0 or 1, and itself."""

    def __init__(self, declare: Declare, types: tuple[Any, Any]) -> None:
        self._sides = [Values(declare, type_, name) for type_, name in zip(types, ("left-values", "right-values"))]

    def add(self, time: int, number: int, value: tuple[int, Any]) -> None:
        side, value = value
        self._sides[side].add(time, number, value)

    def between(self, start: int, end: int) -> list[list[Any]]:
        return [side.between(start, end) for side in self._sides]

    def remove(self, start: int, end: int) -> None:
        for side in self._sides:
            side.remove(start, end)
