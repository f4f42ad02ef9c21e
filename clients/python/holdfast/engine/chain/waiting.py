"""Keeps a record from overtaking the event timers of the same key (rule 15.12 of docs/internals/protocol.md).

Records can be far ahead of the watermark. A function that got such a record at once could move or delete a timer that was due
before the record."""

from __future__ import annotations

import struct
from collections.abc import Callable
from time import time_ns
from typing import TYPE_CHECKING, Any

from holdfast.descriptors import MapStateDescriptor
from holdfast.engine.edgecodec.crossing import Pickled
from holdfast.engine.probe.totals import moment
from holdfast.engine.records.failures import Unit
from holdfast.engine.records.stamps import PLAIN, REVISION
from holdfast.errors import StateError
from holdfast.timers import END_OF_TIME, PENDING

if TYPE_CHECKING:
    from .operators import Operator

WAITING = "waiting-for-timers"
"""The map that holds the event timers of a key and the records that wait for those timers. The map's entries are, in big endian:

    timer:  0 | time with its sign bit flipped | name               -> nothing
    record: 1 | time with its sign bit flipped | number of arrival  -> flags | value"""
RELEASE = "$release"
"""The name of the event timer at PENDING that passes waiting records to the function once no timer blocks those records."""
TIMERS, RECORDS = b"\0", b"\1"
SECOND_ARGUMENT, IS_REVISION = 1, 2  # the flags of a record
SIGN = 1 << 63
FAR_AHEAD = 86_400_000  # a timestamp this many ms ahead of the clock counts as wrong: its record could wait forever
RELEASED_AT_ONCE = 256  # records released per timer, so that checkpoints can be cut in between

_HEAD = struct.Struct(">BQ")
_RECORD = struct.Struct(">BQQ")

Each = Callable[[Any], None]


def _time_of(key: bytes) -> int:
    return int(_HEAD.unpack_from(key)[1]) - SIGN


def _is_far_ahead(time: int) -> bool:
    """Reports whether a timestamp is far in the future. It uses the real clock, because a test's clock may begin in 1970."""
    return time > time_ns() // 1_000_000 + FAR_AHEAD


class Waiting:
    """Tracks the event timers of a user's function, and stores the records that wait for those timers. The methods apply to the
    current key."""

    def __init__(self, operator: Operator, entries: Any) -> None:
        self._operator, self._task, self._time = operator, operator.task, operator.time
        self._entries = entries
        self._codec = Pickled(operator.uid)
        self._handlers: dict[int, Each] = {}  # keyed by the SECOND_ARGUMENT flag
        self._released: int | None = None  # the current record's timestamp, if the record has waited

    @staticmethod
    def open(operator: Operator) -> Waiting | None:
        """Declares the state. Returns None while the job is planned, and if the job does not have the state."""
        task = operator.task
        if task is not None and (operator.uid, WAITING) not in task.state_ids:
            return None
        entries = operator.keyed_state(MapStateDescriptor(WAITING, bytes, key_type=bytes))
        return None if task is None else Waiting(operator, entries)

    def add_timer(self, time: int, name: str) -> None:
        """Notes that an event timer is set."""
        if self._task.strict:
            return
        key = _HEAD.pack(0, time + SIGN) + name.encode()
        if key not in self._entries._ordered():
            self._entries.put(key, b"")

    def remove_timer(self, time: int, name: str) -> None:
        """Notes that an event timer fires or is deleted."""
        key = _HEAD.pack(0, time + SIGN) + name.encode()
        held = self._entries._ordered()
        if key in held:
            has_others = len(held) > 1
            self._entries.remove(key)
            if has_others:
                self._wake()

    def watermark(self, reached: int) -> int:
        """Returns the watermark that the function sees. That watermark never passes an unprocessed record of the current key.
        Otherwise the function would consider that record late."""
        if self._released is not None:
            return min(reached, self._released - 1)
        if not self._operator.has_key() or (first := self._entries._ordered().first(RECORDS)) is None:
            return reached
        return min(reached, _time_of(first) - 1)

    def guard(self, argument: int, handle: Each) -> Each:
        """Returns a handler that holds back the values of one input while a timer blocks them. For the second of two streams, the
        argument number is 2."""
        side = SECOND_ARGUMENT if argument == 2 else 0
        self._handlers[side] = handle
        operator, task = self._operator, self._task

        def take(value: Any) -> None:
            time = task.timestamp()
            if operator.keyless or time is None or not self._blocks(time):
                handle(value)
            else:
                self._hold(value, time, side)

        return take

    def _blocks(self, time: int) -> bool:
        """Reports whether a record that has just arrived must wait."""
        held = self._entries._ordered()
        reached = self._time.reached
        if not held or time <= reached:
            return False
        first = held.first(_HEAD.pack(0, reached + 1 + SIGN))
        if first is None:
            return False
        blocked = first < _HEAD.pack(0, time + SIGN)
        if not blocked and (record := first if first >= RECORDS else held.first(RECORDS)) is not None:
            blocked = _time_of(record) <= time
        return blocked and not _is_far_ahead(time)

    def _hold(self, value: Any, time: int, side: int) -> None:
        try:
            data = self._codec.pack([self._codec.hold(value)])[1]
        except Exception as error:
            raise StateError(
                f"the record must wait for an earlier timer of its key, but pickle does not take a {type(value).__name__}: "
                f"{error.__cause__ or error}"
            ) from error
        # These timers are about to fire, or someone has deleted them from a savepoint.
        self._entries._remove_between(TIMERS, _HEAD.pack(0, self._time.reached + 1 + SIGN))
        flags = side | (IS_REVISION if self._task.revised() else 0)
        self._entries.put(_RECORD.pack(1, time + SIGN, self._task.copy.arrival()), bytes([flags]) + data)
        self._wake()

    def _next(self) -> bytes | None:
        """Returns the key of the first record, if that record may be released."""
        held = self._entries._ordered()
        record: bytes | None = held.first(RECORDS)
        if record is None:
            return None
        first, time = held.first(TIMERS), _time_of(record)
        return record if first == record or time <= _time_of(first) or _is_far_ahead(time) else None

    def _wake(self) -> None:
        if self._next() is not None:
            self._time.set_release_timer(PENDING, RELEASE)

    def release(self) -> None:
        """Passes to the function the records that are no longer blocked by a timer. Each record is a separate unit."""
        operator, task = self._operator, self._task
        held_key = operator.held_key()
        try:
            for _ in range(RELEASED_AT_ONCE):
                key = self._next()
                if key is None:
                    return
                data = self._entries.get(key)
                self._entries.remove(key)
                self._released = _time_of(key)
                label = REVISION if data[0] & IS_REVISION else PLAIN
                task.send((self._released, label), task.units.run, operator, self._describe, self._deliver, data)
                operator.use_key(held_key)
            self._wake()
        finally:
            self._released = None

    def _decode(self, data: bytes) -> Any:
        return self._codec.give_all(self._codec.unpack([len(data) - 1], data[1:]))[0]

    def _deliver(self, data: bytes) -> None:
        handle = self._handlers.get(data[0] & SECOND_ARGUMENT)
        if handle is None:
            raise StateError("a stored record waits for a timer on a second keyed input, which the function does not have")
        handle(self._decode(data))

    def _describe(self, data: bytes) -> Unit:
        try:
            value = self._decode(data)
        except Exception:  # its class has changed
            value = repr(data[1:])
        time = END_OF_TIME if self._released is None else self._released
        what = f"a record of {moment(time)} that had waited for a timer"
        return Unit("value", self._operator.uid, self._operator.current_key(), what, {"value": value}, time)
