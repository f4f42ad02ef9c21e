"""The stored windows of a key, as one value. All clients use this format (docs/internals/protocol.md, 16)."""

from __future__ import annotations

import dataclasses
import struct
import weakref
from bisect import bisect_left, bisect_right, insort
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from msgspec.msgpack import decode

from holdfast.descriptors import StateDescriptor
from holdfast.engine.state.undo import MISSING, Undo
from holdfast.engine.state.workingcopy import Table, WorkingCopy
from holdfast.engine.statecodec.codec import Codec
from holdfast.engine.statecodec.typewalk import same
from holdfast.errors import StateError

FEW_PARTS = 32  # up to this many parts of a key are sorted or copied whenever that is needed
SLICE, SESSION, BLOCK = 1, 2, 4  # the kinds of parts, by the count of numbers before their accumulators
NUMBERS = {"int64": "q", "float64": "d"}  # accumulators that need no length, as struct names them


class Parts(dict[int, Any]):
    """The open windows of a key, keyed by the start of each part. A slice is its accumulator, a session is (end, accumulator),
    and a block of counted values is (end, first time, last time, accumulator)."""

    unreported: frozenset[int] = frozenset()
    """The starts of the parts that have values for which a result is scheduled, but has not been reported yet."""
    outdated: tuple[tuple[int, int], ...] = ()
    """The sessions whose emitted results are outdated. The next result of the enclosing session will replace those results."""
    expired: tuple[int, int] | None = None
    """The newest session that has expired, for as long as only these bounds show that one of its records is late."""

    def copy(self) -> Parts:
        made = Parts(self)
        if self.unreported or self.outdated or self.expired:
            made.unreported, made.outdated, made.expired = self.unreported, self.outdated, self.expired
        return made

    def starts(self) -> list[int]:
        """Returns the starts of the parts in order. The list must not be changed, nor used after the parts have changed."""
        return sorted(self)

    def ascending(self) -> Iterator[int]:
        """Yields the starts in order. The caller may remove the part that was just yielded."""
        return iter(sorted(self))

    def between(self, first: int, end: int) -> list[int]:
        """Returns the starts in a half-open range, in order."""
        starts = self.starts()
        return starts[bisect_left(starts, first) : bisect_left(starts, end)]

    def around(self, first: int, last: int) -> Iterable[int]:
        """Returns at least the starts in an inclusive range and the start before that range, in any order."""
        return self


class ManyParts(Parts):
    """The parts of a key that has many. Their starts stay sorted, and an undo log gets each change instead of a copy of all
    parts. Only setting, deleting and `pop` maintain the order, and windows use nothing else."""

    def __init__(self, parts: Parts) -> None:
        super().__init__(parts)
        self.unreported, self.outdated, self.expired = parts.unreported, parts.outdated, parts.expired
        self._starts = sorted(parts)
        self._undo: Callable[[], Undo | None] = lambda: None

    def log_to(self, undo: Undo) -> None:
        """Records all further changes, so that they can be undone."""
        self._undo = weakref.ref(undo)  # the log refers to the entry, which the garbage collector does not visit
        undo.field(self, "unreported")
        undo.field(self, "outdated")
        undo.field(self, "expired")

    def __setitem__(self, start: int, part: Any) -> None:
        if (undo := self._undo()) is not None:
            undo.steps.append((self._set, (start, self.get(start, MISSING))))
        self._set(start, part)

    def __delitem__(self, start: int) -> None:
        self[start] = MISSING

    def pop(self, start: int, default: Any = None) -> Any:
        part = self.get(start, default)
        del self[start]
        return part

    def _set(self, start: int, part: Any) -> None:
        if part is not MISSING:
            if start not in self:
                insort(self._starts, start)
            dict.__setitem__(self, start, part)
        elif start in self:
            del self._starts[bisect_left(self._starts, start)]
            dict.__delitem__(self, start)

    def starts(self) -> list[int]:
        return self._starts

    def ascending(self) -> Iterator[int]:
        starts, index = self._starts, 0
        while index < len(starts):
            start = starts[index]
            yield start
            index = bisect_right(starts, start)

    def around(self, first: int, last: int) -> Iterable[int]:
        return self._starts[max(bisect_left(self._starts, first) - 1, 0) : bisect_right(self._starts, last)]


class PartFormat:
    """Writes the parts of a key consecutively, in little-endian order:

        start * 2 + unreported | end, not of slices | first and last time, of blocks | accumulator

    An accumulator that is not a number is preceded by its length, in 4 bytes. Outdated bounds are stored as a session with its
    start and end swapped. Expired bounds are stored likewise, with the bit `unreported`."""

    def __init__(self, fields: int, accumulators: Codec) -> None:
        self._fields, self._codec, self._number = fields, accumulators, accumulators.name in NUMBERS
        self._head = struct.Struct(f"<{fields}q{NUMBERS.get(accumulators.name, 'I')}")
        self.head_bytes = self._head.size

    def encode(self, parts: Parts) -> bytes:
        pack, unreported = self._head.pack, parts.unreported
        if self._number and not unreported and not parts.outdated and not parts.expired:
            if self._fields == SLICE:
                return b"".join([pack(2 * start, parts[start]) for start in sorted(parts)])
            return b"".join([pack(2 * start, *parts[start]) for start in sorted(parts)])
        rows: list[tuple[Any, ...]]
        if self._fields == SLICE:
            rows = [(2 * start + (start in unreported), parts[start]) for start in sorted(parts)]
        else:
            rows = [(2 * start + (start in unreported), *parts[start]) for start in sorted(parts)]
        if self._number:
            data = b"".join([pack(*row) for row in rows])
        else:
            cells = [self._codec.encode(row[-1]) for row in rows]
            data = b"".join([pack(*row[:-1], len(cell)) + cell for row, cell in zip(rows, cells)])
        for start, end in parts.outdated:
            data += pack(2 * end, start, 0)
        return data + pack(2 * parts.expired[1] + 1, parts.expired[0], 0) if parts.expired else data

    def decode(self, data: bytes) -> Parts:
        parts, at = Parts(), 0
        try:
            while at < len(data):
                place, *fields, held = self._head.unpack_from(data, at)
                at, start = at + self._head.size, place >> 1
                if not self._number:
                    length: Any = held
                    held, at = data[at : at + length], at + length
                if self._fields == SESSION and fields[0] < start:
                    if place & 1:
                        parts.expired = fields[0], start
                    else:
                        parts.outdated += ((fields[0], start),)
                    continue
                held = held if self._number else self._codec.decode(held)
                parts[start] = (*fields, held) if fields else held
                if place & 1:
                    parts.unreported |= {start}
        except struct.error:
            at = -1
        if at != len(data):
            raise StateError("the stored windows of a key are damaged, or were made by another kind of window")
        return parts


@dataclasses.dataclass(frozen=True)
class OpenWindows(StateDescriptor):
    """Declares the state of the open windows."""

    type: Any = bytes
    encode: Callable[[Any], bytes] = same
    decode: Callable[[bytes], Any] = same

    def codec(self) -> Codec:
        return Codec("bytes", self.encode, self.decode)

    def open(self, table: Table, copy: WorkingCopy) -> WindowState:
        return WindowState(table)


class WindowState:
    """The open windows of the current key. They may be changed in place, as long as nothing has to be undone."""

    def __init__(self, table: Table) -> None:
        self.table = table

    def get(self) -> dict[int, Any]:
        """Returns the current parts, by the starts of their slices or sessions."""
        return dict(self.table.current.value or ())

    def to_change(self) -> Parts:
        """Returns the current parts in a form whose changes can be undone, if that may become necessary."""
        held, undo = self.table.current.value, self.table.undo
        if held is None:
            return Parts()
        if type(held) is Parts:
            if len(held) <= FEW_PARTS:
                return held if undo is None else held.copy()
            held = self.table.current.value = ManyParts(held)
        if undo is not None:
            held.log_to(undo)
        return held

    def put(self, held: Parts | None) -> None:
        self.table.put(self.table.current, held if held or held is not None and (held.outdated or held.expired) else None)


def former_windows(data: bytes) -> tuple[int | None, dict[int, Any], list[int]]:
    """Decodes a value of the state `windows`, which earlier releases wrote as msgpack. Returns three things: the last ms for
    which the key's only timer was set (for count windows, the number of values), the parts, and the parts that have changed since
    the last early results."""
    held = decode(data)
    if len(held) == 3:
        timer, start, part = held
        return timer, {start: part}, []
    timer, parts, changed, _ = held
    return timer, parts, changed or []
