"""The single values that a window or a join stores for a key, in the format of all clients (docs/internals/protocol.md, 16)."""

from __future__ import annotations

import struct
from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import repeat
from operator import itemgetter
from types import NoneType
from typing import Any

from holdfast.descriptors import MapStateDescriptor
from holdfast.engine.state.decoded import Decoded
from holdfast.engine.statecodec.codec import Codec
from holdfast.engine.statecodec.copies import shallow_copier
from holdfast.errors import USER_CODE, StateError
from holdfast.state import MapState

_PLACE = struct.Struct(">QQ")
_HELD = itemgetter(1)  # of a map's cell
SIGN = 1 << 63
FEWEST_TOGETHER = 4  # fewer values are decoded one by one, through the cache
Declare = Callable[[MapStateDescriptor], MapState[bytes, Any]]


class Values:
    """Stores the values of a key as entries of a map, ordered by time and then by number. Without a type, each value is wrapped
    in a list, because None would mean no entry."""

    def __init__(self, declare: Declare, type_: Any, name: str = "window-values", optional: bool = False) -> None:
        """With `optional`, a value is written as a list of one element or of none, and is read as that element or as None."""
        self._map = declare(MapStateDescriptor(name, type_, key_type=bytes))
        self._typed = type_ is not None
        if self._map is None:
            return
        self._codec: Codec = self._map._table.kind.codec
        self._give: Callable[[Any], Any] = self._map._give
        self._in_list, give = optional or not self._typed, self._codec.give
        if self._in_list:
            self._give = Decoded(lambda held: (give(held) or (None,))[0]).give

    def exists(self) -> bool:
        """Reports whether the job has this state. A state that only earlier releases wrote may be missing."""
        return self._map is not None

    def hold(self, value: Any) -> Any:
        """Returns a value in the form in which the state holds it. A typed value must not be None."""
        return self._map._hold(value) if self._typed else _wrapped(self._map._hold, value)

    def hold_all(self, values: list[Any]) -> list[Any] | None:
        """Returns the held forms of many values, or None if one of them cannot be stored."""
        if self._typed and NoneType in set(map(type, values)):
            return None
        held = self._codec.hold_together(values if self._typed else [[value] for value in values])
        if held and max(map(len, held)) <= self._map._short:
            return held
        try:
            return list(map(self._map._hold if self._typed else self.hold, values))
        except USER_CODE:
            return None

    def append(self, time: int, value: Any, flag: int = 0) -> int:
        """Adds a value after the others with the same time, and returns the value's number. `flag` is 0 or SIGN, and is added to
        that number.
        """
        number = self._next_number(time) + flag
        if value is not None or not self._typed:
            self._map._insert_run([_place(time, number)], [self.hold(value)])
        return number

    def extend(self, time: int, held: list[Any]) -> None:
        """Like `append`, for many held values of one time."""
        first = self._next_number(time)
        self._map._insert_run(list(map(_PLACE.pack, repeat(time + SIGN), range(first, first + len(held)))), held)

    def extend_all(self, runs: Mapping[int, list[Any]]) -> None:
        """Like `extend`, for several times."""
        for time, held in runs.items():
            self.extend(time, held)

    def add_held(self, time: int, number: int, held: Any) -> None:
        """Like `add`, for a held value."""
        self._map._put(_place(time, number), held)

    def _next_number(self, time: int) -> int:
        """Returns a number above those of all values of a time, with or without SIGN."""
        ordered, start = self._map._ordered(), _place(time)
        if (last := ordered.last(start, _place(time + 1))) is None:
            return 0
        number: int = _PLACE.unpack(last)[1]
        if number >= SIGN and (last := ordered.last(start, _place(time, SIGN))) is not None:
            number = max(number - SIGN, _PLACE.unpack(last)[1])
        return number % SIGN + 1

    def add(self, time: int, number: int, value: Any) -> None:
        """Adds a value. `number` distinguishes the value from other values with the same time."""
        if self._typed:
            self._map.put(_place(time, number), value)
        else:
            _wrapped(self._map.put, value, _place(time, number))

    def encode(self, value: Any) -> bytes:
        """Encodes a value as the state would store it."""
        return self._map._to_bytes(value) if self._typed else _wrapped(self._map._to_bytes, value)  # type: ignore[no-any-return]

    def decode(self, data: bytes) -> Any:
        value = self._map._of_bytes(data)
        return value if self._typed else value[0]

    def contains(self, time: int, number: int) -> bool:
        return _place(time, number) in self._map._ordered()

    def has(self, start: int, end: int) -> bool:
        """Reports whether there is a value in a half-open range of time."""
        first = self.first_time(start)
        return first is not None and first < end

    def places(self, start: int, end: int) -> list[tuple[int, int]]:
        """Returns the times and numbers of the values in a half-open range of time."""
        return list(map(_time_and_number, self._map._ordered().between(_place(start), _place(end))))

    def get(self, time: int, number: int) -> Any:
        cell = self._map._ordered().get(_place(time, number))
        return None if cell is None else self._decoded([cell])[0]

    def _decoded(self, cells: Iterable[tuple[int, Any]]) -> list[Any]:
        return self.give_all(list(map(_HELD, cells)))

    def give_all(self, held: list[Any]) -> list[Any]:
        """Decodes held values. A value that is listed several times becomes several objects."""
        if len(held) >= FEWEST_TOGETHER and (values := self._codec.give_together(held)) is not None:
            return [value[0] if value else None for value in values] if self._in_list else values
        try:
            return list(map(self._give, held))
        except StateError as error:
            raise self._map._at_key(error) from error.__cause__

    def _items(self, keys: list[bytes], cells: Iterable[tuple[int, Any]]) -> list[tuple[int, int, Any]]:
        return [(time - SIGN, number, value) for (time, number), value in zip(map(_PLACE.unpack, keys), self._decoded(cells))]

    def items(self, start: int, end: int) -> list[tuple[int, int, Any]]:
        """Returns the values in a half-open range of time, with their times and numbers."""
        ordered = self._map._ordered()
        keys = ordered.between(_place(start), _place(end))
        return self._items(keys, map(ordered.__getitem__, keys)) if keys else []

    def runs(self, start: int, end: int) -> Iterator[tuple[int, list[Any]]]:
        """Yields each time in a half-open range with its held values, except for the values whose numbers have SIGN."""
        ordered = self._map._ordered()
        keys, first = ordered.between(_place(start), _place(end)), 0
        while first < len(keys):
            time = _PLACE.unpack(keys[first])[0]
            flagged = bisect_left(keys, _PLACE.pack(time, SIGN), first)
            if flagged > first:
                yield time - SIGN, list(map(_HELD, map(ordered.__getitem__, keys[first:flagged])))
            first = flagged if flagged == len(keys) else bisect_left(keys, _place(time - SIGN + 1), flagged)

    def take(self, start: int, end: int) -> list[tuple[int, int, Any]]:
        """Like `items`, but also removes the values."""
        return self._items(*self._map._remove_between(_place(start), _place(end)))

    def take_some(self) -> list[tuple[int, int, Any]]:
        """Like `take`, for a bounded number of the earliest values."""
        end = self._map._ordered().end_of_first_block()
        return self._items(*self._map._remove_between(b"", end or _place(SIGN)))

    def take_at(self, places: Sequence[tuple[int, int]]) -> list[tuple[int, int, Any]]:
        """Like `take`, for the values with these times and numbers, in their order."""
        ordered, keys = self._map._ordered(), [_place(*place) for place in places]
        items = self._items(keys, map(ordered.__getitem__, keys))
        if len(keys) == len(ordered):
            self.remove(-SIGN, SIGN)
            return items
        for key in keys:
            self._map._remove_between(key, key + b"\0")
        return items

    def latest(self, end: int, count: int = 1) -> list[Any]:
        """Returns `count` copies of the latest value before some time, or Nones if there is no such value."""
        ordered = self._map._ordered()
        key = ordered.last(b"", _place(end))
        return [None] * count if key is None else self.give_all([ordered[key][1]] * count)

    def latest_maker(self, end: int) -> Callable[[], Any]:
        """Returns a function that makes copies of the latest value before some time, or Nones if there is no such value."""
        ordered = self._map._ordered()
        if (key := ordered.last(b"", _place(end))) is None:
            return NoneType
        held = [ordered[key][1]]
        return shallow_copier(self.give_all(held)[0]) or (lambda: self.give_all(held)[0])

    def between(self, start: int, end: int, by_number: bool = False, aside: Sequence[tuple[int, Any]] = ()) -> list[Any]:
        """Returns the values in a half-open range of time, without their times and numbers. The values are ordered by time or by
        number. `aside` holds further values with their times.
        """
        if not (by_number or aside):
            ordered = self._map._ordered()
            return self._decoded(map(ordered.__getitem__, ordered.between(_place(start), _place(end))))
        places = self.places(start, end)
        if by_number:
            places.sort(key=lambda place: place[1])
        values = [self.get(*place) for place in places]
        if by_number:
            return values + [value for _, value in aside]
        timed = [*zip((time for time, _ in places), values), *aside]
        return [value for _, value in sorted(timed, key=lambda pair: pair[0])]

    def first_time(self, start: int | None = None) -> int | None:
        """Returns the time of the earliest value, optionally at or after a given time."""
        found = self._map._ordered().first(b"" if start is None else _place(start))
        return None if found is None else _PLACE.unpack(found)[0] - SIGN

    def last_place(self, end: int) -> tuple[int, int] | None:
        """Returns the time and number of the latest value before the given time."""
        found = self._map._ordered().last(b"", _place(end))
        return None if found is None else _time_and_number(found)

    def remove(self, start: int, end: int) -> None:
        """Removes the values in a half-open range of time."""
        self._map._remove_between(_place(start), _place(end))

    def remove_one(self, time: int, number: int) -> None:
        if (place := _place(time, number)) in self._map._ordered():
            self._map._remove_between(place, place + b"\0")

    def take_all(self) -> list[tuple[int, int, Any]]:
        """Removes all values, and returns them with their times and numbers."""
        return self.take(-SIGN, SIGN)


def _wrapped(call: Callable[..., Any], value: Any, *before: Any) -> Any:
    """Wraps a value without a declared type in a list, and passes the list to a method of the state."""
    if hasattr(value, "_fields"):
        raise StateError(f"a {type(value).__name__} would be read back from state as a tuple; {_hint(value)}")
    try:
        return call(*before, [value])
    except StateError as error:
        if type(error) is not StateError:
            raise  # it is too large
        raise StateError(f"{error}; {_hint(value)}") from None


def _hint(value: Any) -> str:
    return f"declare the type of the values: returns({type(value).__name__}) on the stream, before key_by"


def _place(time: int, number: int = 0) -> bytes:
    if time >= SIGN:
        return b"\xff" * _PLACE.size
    return _PLACE.pack(time + SIGN if time > -SIGN else 0, number)


def _time_and_number(key: bytes) -> tuple[int, int]:
    time, number = _PLACE.unpack(key)
    return time - SIGN, number


SIDES = "left-values", "right-values"


def wrapped_sides(types: tuple[Any, Any]) -> list[str]:
    """Returns the names of a join's states in which values are wrapped in a list."""
    return [name for name, type_ in zip(SIDES, types) if type_ is None]


class BothSides:
    """The values of two streams in the same windows. Each element is a pair of a side (0 or 1) and the value."""

    def __init__(self, declare: Declare, types: tuple[Any, Any]) -> None:
        self._sides = [Values(declare, type_, name) for type_, name in zip(types, SIDES)]

    def add(self, time: int, number: int, value: tuple[int, Any]) -> None:
        side, value = value
        self._sides[side].add(time, number, value)

    def encode(self, value: tuple[int, Any]) -> bytes:
        side, value = value
        return bytes([side]) + self._sides[side].encode(value)

    def decode(self, data: bytes) -> tuple[int, Any]:
        return data[0], self._sides[data[0]].decode(data[1:])

    def between(self, start: int, end: int, by_number: bool = False, aside: Sequence[tuple[int, Any]] = ()) -> list[list[Any]]:
        return [
            values.between(start, end, by_number, [(time, value) for time, (of, value) in aside if of == side])
            for side, values in enumerate(self._sides)
        ]

    def remove(self, start: int, end: int) -> None:
        for side in self._sides:
            side.remove(start, end)
