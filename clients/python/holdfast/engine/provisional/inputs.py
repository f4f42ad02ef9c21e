"""Keeps the provisional inputs of an operator apart from its final state."""

from __future__ import annotations

import struct
from collections.abc import Sequence
from typing import NamedTuple, cast

from holdfast.descriptors import MapStateDescriptor
from holdfast.engine.chain.operators import Operator
from holdfast.engine.records.stamps import ORIGIN_BYTES, Label
from holdfast.errors import StateError
from holdfast.state import MapState
from holdfast.timers import BEGIN_OF_TIME, END_OF_TIME, PENDING

from .index import Index
from .timer import DROP_TIMER, Timer

INPUTS = "provisional-inputs"
"""The map in which an operator keeps the provisional inputs of a key. Its entries are, in big endian:

    key:   time with its sign bit flipped | origin | number among the inputs of the origin
    value: version | with number 0, how many inputs the origin has | data

Releases up to 0.6.0 took inputs as final if there was no room, and stored the latest timestamp of those in the entry OVERFLOW."""
OVERFLOW = b"\0"
SIGN = 1 << 63

_KEY = struct.Struct(f">Q{ORIGIN_BYTES}sI")
_HEAD = struct.Struct(">QI")
_TIME = struct.Struct(">q")


class Input(NamedTuple):
    """A provisional value that is stored separately from the operator's final state."""

    time: int
    origin: bytes
    number: int
    version: int
    total: int  # the origin's input count; set only on input number 0
    data: bytes = b""  # the data that the operator needs to withdraw the value, or to fold it in

    def key(self) -> bytes:
        return _KEY.pack(self.time + SIGN, self.origin, self.number)


class Admission(NamedTuple):
    """How an operator must treat the current value."""

    outdated: bool = False  # a newer version has already arrived, so the value is ignored
    late: bool = False  # it revises a result that cannot be withdrawn
    provisional: Input | None = None  # it is to be kept apart
    replaced: Sequence[Input] = ()  # the inputs of older versions, which have been removed
    first: Input | None = None  # the input with the number 0, if the value is not the first of its version


FINAL, LATE, OUTDATED = Admission(), Admission(late=True), Admission(outdated=True)


class Inputs:
    """Stores the provisional inputs of an operator separately until those inputs are final. The methods apply to the current key.
    """

    def __init__(self, operator: Operator, declares: bool = True) -> None:
        """An operator that receives no provisional values declares this state only if an earlier version of the program declared
        it.
        """
        self._operator, self._task, self._time = operator, operator.task, operator.time
        declare = operator.keyed_state if operator.flow.provisional else operator.former_state
        state = declare(MapStateDescriptor(INPUTS, bytes, key_type=bytes)) if declares else None
        self._map = cast("MapState[bytes, bytes]", state)
        self.exist = state is not None and operator.running
        """Whether the job has the state. If not, every value is final or late."""
        self.expected = self.exist and bool(operator.flow.provisional)
        """Whether new provisional values can arrive."""
        self._index = Index(operator)
        if self.exist:
            self._task.withdrawals.takers[operator.uid] = self._index.withdraw

    def is_empty(self) -> bool:
        """Reports whether no key has provisional inputs."""
        return not self.exist or self._index.is_empty()

    def admit(self, label: Label | None, time: int) -> Admission:
        """Decides how to treat the current value, based on the value's label. The value is final once data time has reached
        `time`.
        """
        if label is None:
            return FINAL
        stamp = label.stamp
        if stamp is None or not self.exist or time <= self._time.data_time:
            return LATE if label.revision else FINAL
        self._index.load()
        new = Input(time, stamp.origin, 0, stamp.version, 1)
        first = self._get(new.key())
        if first is None:
            return LATE if label.revision and time <= self._overflow_time() else Admission(provisional=new)
        if first.version > stamp.version:
            return OUTDATED
        if first.version == stamp.version:
            return Admission(provisional=new._replace(number=first.total), first=first)
        return Admission(provisional=new, replaced=self._take_origin(first))

    def admit_final(self, time: int) -> Admission:
        """Admits a final value that has to wait. Its origin sorts after all others, in the order of arrival."""
        origin = b"\xff" * 8 + self._task.copy.arrival().to_bytes(8, "big")
        return Admission(provisional=Input(time, origin, 0, 0, 1))

    def keep(self, admitted: Admission, data: bytes) -> None:
        """Stores a provisional value."""
        new = admitted.provisional
        assert new is not None
        self.replace(new, data)
        if admitted.first is not None:
            self.replace(admitted.first._replace(total=admitted.first.total + 1), admitted.first.data)
        elif not admitted.replaced:  # otherwise the index already has the key
            self._index.add(new.origin, new.time)

    def _overflow_time(self) -> int:
        data = self._map.get(OVERFLOW)
        return BEGIN_OF_TIME if data is None else int(_TIME.unpack(data)[0])

    def _get(self, key: bytes) -> Input | None:
        if (cell := self._map._ordered().get(key)) is None:
            return None
        _, value = cell
        try:
            time, origin, number = _KEY.unpack(key)
            version, total = _HEAD.unpack_from(value)
        except struct.error:
            raise StateError("the stored provisional inputs are damaged") from None
        return Input(time - SIGN, origin, number, version, total, value[_HEAD.size :])

    def _take_origin(self, first: Input) -> list[Input]:
        """Removes and returns all inputs of an origin, starting with the first. It avoids reading a range, which would need
        sorted keys.
        """
        inputs = [first, *filter(None, (self._get(first._replace(number=number).key()) for number in range(1, first.total)))]
        for kept in inputs:
            self._map.remove(kept.key())
        return inputs

    def _take(self, keys: list[bytes]) -> list[Input]:
        inputs = list(filter(None, map(self._get, keys)))
        if keys:
            self._map._remove_between(keys[0], keys[-1] + b"\0")
        return inputs

    def _keys(self, first: int, last: int) -> list[bytes]:
        if not self.exist or self._index.is_empty():
            return []
        return list(self._map._ordered().between(_key_before(first), _key_after(last)))

    def between(self, first: int, last: int) -> list[Input]:
        """Returns the inputs in an inclusive time range, ordered by time."""
        return list(filter(None, map(self._get, self._keys(first, last))))

    def first_time(self, start: int = BEGIN_OF_TIME) -> int | None:
        """Returns the earliest timestamp with inputs at or after the given time."""
        if not self.exist or start > END_OF_TIME or self._index.is_empty():
            return None
        key = self._map._ordered().first(_key_before(start))
        return None if key is None else int(_KEY.unpack(key)[0]) - SIGN

    def last_through(self, time: int) -> Input | None:
        """Returns the last input that is not later than the given time."""
        if self.is_empty() or time < BEGIN_OF_TIME:
            return None
        key = self._map._ordered().last(_key_before(BEGIN_OF_TIME), _key_after(time))
        return None if key is None else self._get(key)

    def has(self, first: int, last: int) -> bool:
        """Reports whether there are any inputs in an inclusive time range."""
        found = self.first_time(first)
        return found is not None and found <= last

    def count(self) -> int:
        """Returns the approximate number of inputs."""
        return len(self._map._ordered()) if self.exist else 0

    def times(self) -> list[int]:
        """Returns the times that have inputs, in order."""
        times: list[int] = []
        while (time := self.first_time(times[-1] + 1 if times else BEGIN_OF_TIME)) is not None:
            times.append(time)
        return times

    def replace(self, kept: Input, data: bytes) -> None:
        """Changes the data of an input."""
        self._map.put(kept.key(), _HEAD.pack(kept.version, kept.total) + data)

    def forget(self, inputs: Sequence[Input]) -> None:
        """Removes inputs before they are final. Later withdrawals do not find those inputs."""
        for kept in inputs:
            self._map.remove(kept.key())
            self._index.remove(kept.origin, kept.time)

    def take_withdrawn(self, timer: Timer) -> list[Input]:
        """Removes and returns the inputs that a timer withdraws, if it is a DROP timer."""
        if not self.exist or timer.kind is not DROP_TIMER or timer.subject is None:
            return []
        first = self._get(_KEY.pack(timer.subject + SIGN, timer.origin, 0))
        if first is None or first.version > timer.version:
            return []
        return self._take_origin(first)

    def take_final(self, timestamp: int) -> list[Input]:
        """Removes and returns the inputs that are final as of the timer's timestamp."""
        if not self.exist or timestamp == PENDING or self._index.is_empty():  # withdrawals may be pending too
            return []
        through = min(timestamp, self._time.data_time)
        if BEGIN_OF_TIME < self._overflow_time() <= through:
            self._map.remove(OVERFLOW)
        return self._take(self._keys(BEGIN_OF_TIME, through))


def _key_before(time: int) -> bytes:
    return _KEY.pack(max(time + SIGN, 0), b"", 0)


def _key_after(time: int) -> bytes:
    return _KEY.pack(min(time, END_OF_TIME) + SIGN, b"\xff" * ORIGIN_BYTES, 0xFFFFFFFF)
