"""How windows and joins withdraw their results, and store provisional inputs separately
(rules U1 to U3 of docs/internals/model/README.md).
"""

from __future__ import annotations

import struct
from collections import Counter
from collections.abc import Sequence
from typing import Any, NamedTuple

from holdfast.descriptors import MapStateDescriptor
from holdfast.engine.records.stamps import ORIGIN_BYTES, Label, Place, Stamp, Withdrawal, origin_of
from holdfast.errors import StateError
from holdfast.timers import BEGIN_OF_TIME, DATA_TIME, END_OF_TIME, PENDING

INPUTS = "provisional-inputs"
"""The map in which an operator keeps the provisional inputs of a key. Its entries are, in big endian:

    key:   time with its sign bit flipped | origin | number among the inputs of the origin
    value: version | with number 0, how many inputs the origin has | data

The OVERFLOW entry holds the latest timestamp of any input for which there was no room."""
OVERFLOW = b"\0"
INPUT_TIMERS, DROP_TIMERS = "input:", "drop:"
"""Prefixes of timer names. INPUT_TIMERS is followed by an origin. Such a timer fires when that origin's inputs are final.
DROP_TIMERS is followed by TIME:ORIGIN:VERSION. Such a timer removes withdrawn inputs at the end of the batch."""
FIRST_PURGE = 1024  # origins in an index
ENTRY_BYTES = 128  # the overhead of an input or its timer in state
SIGN = 1 << 63

_KEY = struct.Struct(f">Q{ORIGIN_BYTES}sI")
_HEAD = struct.Struct(">QI")
_TIME = struct.Struct(">q")


class Results:
    """Stamps and withdraws the results of an operator. This class stores nothing: a result's origin is derived from the result's
    key and place, and versions only increase. Withdrawing a result that was never emitted is harmless."""

    def __init__(self, operator: Any) -> None:
        self._operator, self._task = operator, operator.task
        self.stamps: bool = self._task is not None and self._task.withdraws and operator.flow.stamps
        """Whether any operator downstream needs stamps."""
        self._unstamped_through = self._task.unstamped_through.get(operator.uid, BEGIN_OF_TIME) if self.stamps else END_OF_TIME
        self.stale: list[Withdrawal] = []
        """The withdrawals that `end` will emit. Each record or timer first clears this list, in case the previous record or timer
        has failed.
        """

    def may_change(self, time: int) -> bool:
        """Reports whether a first result with the given timestamp needs a stamp, because the operator may still change the
        result.
        """
        return self.stamps and min(time + self._operator.flow.own_lag, END_OF_TIME) > self._operator.time.final_through

    def can_stamp(self, time: int) -> bool:
        """Reports whether a result can get a stamp. A result cannot get a stamp if an earlier version of the program has emitted
        that result unstamped.
        """
        return time > self._unstamped_through

    def label(self, place: Place, revision: bool, requested: bool = False) -> Label:
        """Returns the label for the next version of a result of the current key."""
        return Label(Stamp(self._origin(place), self._task.copy.arrival(), requested), revision)

    def withdraw(self, place: Place, time: int) -> None:
        """Withdraws all results that the current key has emitted for a place, such as a window. The withdrawal is emitted by
        `end`, so it follows any replacement result.
        """
        if self.can_stamp(time):
            self.stale.append(Withdrawal(Stamp(self._origin(place), self._task.copy.arrival(), withdrawal=True), time))

    def _origin(self, place: Place) -> bytes:
        return origin_of(self._operator.uid, self._operator.encoded_key(), place)

    def end(self) -> None:
        """Emits the withdrawals of the current record or timer."""
        task, uid = self._task, self._operator.uid
        tally = task.totals.of(uid)
        tap = task.samples.tap(tally.output())
        stale, self.stale = self.stale, []
        for withdrawal in stale:
            task.totals.counts[tally.withdrawn] += 1
            if tap.is_open:
                tap.add(f"(the earlier result of {self._operator.current_key()!r:.60} is withdrawn)", withdrawal.time)
            task.withdrawals.pass_on(uid, withdrawal)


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


class Index:
    """Maps each origin to the subtask's keys that hold inputs from that origin. The index is needed because a withdrawal has no
    key. The index is not stored: each attempt rebuilds it from the timers of the inputs, so it is correct even after a rescale.
    The index may list keys whose inputs are already gone."""

    def __init__(self, operator: Any) -> None:
        self._operator, self._time = operator, operator.time
        self._holders: dict[bytes, list[tuple[Any, int]]] = {}  # keys in the working copy's form, with the times of the inputs
        self._loaded, self._latest, self._purge_at = False, BEGIN_OF_TIME, FIRST_PURGE
        self._bytes: Counter[int] = Counter()  # the approximate stored size of the inputs, by timestamp
        self._used, self._freed_through = 0, BEGIN_OF_TIME

    def load(self) -> None:
        if self._loaded:
            return
        for time, name, key in self._operator.task.time.stored_timers(self._operator, DATA_TIME):
            if name.startswith(INPUT_TIMERS):
                self._note(bytes.fromhex(name.removeprefix(INPUT_TIMERS)), key, time)
                self.count(time, ENTRY_BYTES)
        self._loaded = True

    def count(self, time: int, size: int) -> None:
        """Adjusts the recorded size of the inputs at the given timestamp. The number of bytes may be negative."""
        self._bytes[time] += size
        self._used += size

    def has_room(self) -> bool:
        """Reports whether there is room for more provisional inputs. Those inputs may use only half of a state's size limit,
        because after a burst of results the node's warning could come too late.
        """
        task, passed = self._operator.task, self._time.passed
        if passed > self._freed_through:
            self._freed_through = passed
            self._used -= sum(self._bytes.pop(time) for time in list(self._bytes) if time <= passed)
        return bool(task.time.has_room and (not task.max_state_bytes or self._used < task.max_state_bytes // 2))

    def is_empty(self) -> bool:
        """Reports whether no key has provisional inputs left."""
        self.load()
        return bool(self._latest <= self._time.passed)

    def add(self, origin: bytes, time: int) -> None:
        """Notes that the current key has inputs of an origin, and sets the timer for those inputs."""
        if len(self._holders) >= self._purge_at:
            self._purge()
        self._note(origin, self._operator.held_key(), time)
        self._time.set_timer(DATA_TIME, time, INPUT_TIMERS + origin.hex())

    def remove(self, origin: bytes, time: int) -> None:
        """Undoes `add`."""
        key = self._operator.held_key()
        if (undo := self._operator.task.undo) is not None:
            undo.steps.append((self._note, (origin, key, time)))
        if others := [holder for holder in self._holders.pop(origin, ()) if holder != (key, time)]:
            self._holders[origin] = others
        self._time.delete_timer(DATA_TIME, time, INPUT_TIMERS + origin.hex())

    def _note(self, origin: bytes, key: Any, time: int) -> None:
        self._holders.setdefault(origin, []).append((key, time))
        self._latest = max(self._latest, time)

    def _purge(self) -> None:
        passed = self._time.passed
        self._holders = {origin: holders for origin, holders in self._holders.items() if max(at for _, at in holders) > passed}
        self._purge_at = max(FIRST_PURGE, 2 * len(self._holders))

    def withdraw(self, withdrawal: Withdrawal) -> None:
        """Sets a timer for each key that has inputs of the origin. The timers carry out the withdrawal. Timers are used because
        the state for all the timers' keys is fetched in one request, and because checkpoints include timers."""
        self.load()
        origin, version = withdrawal.stamp[:2]
        for key, time in self._holders.get(origin, ()):
            if time > self._time.passed:
                self._time.set_pending_timer(key, f"{DROP_TIMERS}{time}:{origin.hex()}:{version}")


def is_input_timer(domain: Any, name: str) -> bool:
    """Reports whether a timer exists only to manage provisional inputs."""
    return domain is DATA_TIME and name.startswith((INPUT_TIMERS, DROP_TIMERS))


class Inputs:
    """Stores the provisional inputs of an operator separately until those inputs are final. The methods apply to the current key.
    """

    def __init__(self, operator: Any, declares: bool = True) -> None:
        """An operator that receives no provisional values declares this state only if an earlier version of the program declared
        it.
        """
        self._operator, self._task, self._time = operator, operator.task, operator.time
        declare = operator.keyed_state if operator.flow.provisional else operator.former_state
        self._map: Any = declare(MapStateDescriptor(INPUTS, bytes, key_type=bytes)) if declares else None
        self.exist: bool = self._map is not None and self._task is not None
        self.expected: bool = self.exist and self._task.withdraws and bool(operator.flow.provisional)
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

    def keep(self, admitted: Admission, data: bytes | None) -> bool:
        """Stores a provisional value. If there is no room, or no data, it returns False, and the value counts as final."""
        new: Any = admitted.provisional
        if data is None or not self._has_room(len(data) + ENTRY_BYTES) or not (admitted.replaced or self._index.has_room()):
            self._overflow(new.time)
            return False
        self.replace(new, data)
        self._index.count(new.time, 0 if admitted.replaced else len(data) + ENTRY_BYTES)
        if admitted.first is not None:
            self.replace(admitted.first._replace(total=admitted.first.total + 1), admitted.first.data)
        elif not admitted.replaced:  # otherwise the index already has the key
            self._index.add(new.origin, new.time)
        return True

    def _has_room(self, size: int) -> bool:
        table = self._map._table
        if not table.copy.divides:
            size = 2 * (size + table.kind.size(table.current.value or {}))
        return bool(size <= table.most())

    def _overflow(self, time: int) -> None:
        """Notes that an input was treated as final, so that its later versions are not counted as well."""
        self._task.totals.of(self._operator.uid).notice("no-room-for-provisional", (
            "provisional results from upstream cannot be stored, so they are taken as final, and their later changes count as "
            "late. Either pickle does not take them, or the state is near a limit: use a state backend with more room "
            "(state.backend.type: rocksdb), or less lateness and fewer early results"
        ))
        if time > self._overflow_time():
            self._map.put(OVERFLOW, _TIME.pack(time))
            self._index.add(bytes(ORIGIN_BYTES), time)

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
            self._index.count(kept.time, -len(kept.data) - ENTRY_BYTES)
            self._index.remove(kept.origin, kept.time)

    def take_withdrawn(self, name: str) -> list[Input]:
        """If the given timer is a withdrawal timer, removes and returns the inputs that the timer withdraws."""
        if not (self.exist and name.startswith(DROP_TIMERS)):
            return []
        time, origin, version = name.removeprefix(DROP_TIMERS).split(":")
        first = self._get(_KEY.pack(int(time) + SIGN, bytes.fromhex(origin), 0))
        return [] if first is None or first.version > int(version) else self._take_origin(first)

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
