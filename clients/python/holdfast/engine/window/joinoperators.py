"""The operators for joins without windows: functions of two keyed streams, with state and timers."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from types import NoneType
from typing import Any

from holdfast._proto import job_pb2 as job
from holdfast.changes import Change, applied
from holdfast.descriptors import MapStateDescriptor, ValueStateDescriptor
from holdfast.engine.chain.builtin import Each
from holdfast.engine.chain.stages import Stage
from holdfast.engine.probe.totals import moment
from holdfast.engine.provisional.inputs import FINAL, Admission, Input, is_input_timer
from holdfast.engine.records.origins import NOWHERE, UNTIMED, Came
from holdfast.engine.records.stamps import PLAIN, REVISION, Label, Place, Stamp
from holdfast.engine.state.workingcopy import Entry
from holdfast.engine.statecodec.codec import UNTYPED, same
from holdfast.errors import USER_CODE
from holdfast.functions import RuntimeContext
from holdfast.timers import BEGIN_OF_TIME, DATA_TIME, END_OF_TIME, PENDING, TimeDomain

from .joining import LEFT_SIDE, NOT_ONE_VALUE, RIGHT_SIDE, Join, Joining, place_of, stored_at
from .windowstate import SIDES, SIGN, Values, wrapped_sides

FIRST, (LEFT, RIGHT) = BEGIN_OF_TIME, SIDES
FLAGGED = SIGN  # marks a revision in a table join, or a joined value in an as-of join
IS_REVISION, IS_REQUESTED = 1, 2  # flags in the second byte of a provisional value that waits for a table
REVISE, JOIN = "revise:", "join:"  # prefixes of timer names
STEPS = 8  # expired values are discarded this many times per interval length
REMEMBERED_MISSES = 4096
REMEMBERED_ROWS = 1024


class IntervalJoin(Joining):
    """Joins values of a key whose timestamps are within an interval of each other. Each value is stored until data time shows
    that no partner can arrive. A left value without a partner is emitted when the watermark passes the end of the value's
    interval, and is withdrawn if a partner arrives after all.

    A provisional value is stored together with the other values. If the value is withdrawn, it is removed, and the pairs that
    contain it are withdrawn too."""

    def __init__(self, join: Join, lower: int, upper: int) -> None:
        super().__init__(join)
        self._bounds = (lower, upper), (-upper, -lower)  # for each side, the range of its partners' times

    def definition(self) -> job.OperatorDefinition:
        (lower, upper), join = self._bounds[0], self._join
        return job.OperatorDefinition(
            kind=job.OPERATOR_KIND_INTERVAL_JOIN, lower_ms=lower, upper_ms=upper, left_outer=join.left,
            late_output=join.late is not None, wrapped_states=wrapped_sides(join.types),
        )

    def _open_states(self, runtime_context: RuntimeContext) -> None:
        declare, (lower, upper) = runtime_context.get_map_state, self._bounds[0]
        self._kept = [Values(declare, type_, name) for type_, name in zip(self._join.types, SIDES)]
        self._alone = Values(declare, bool, "unmatched") if self._join.left else None  # the left values without a partner
        self._declare_packs()
        self._strict = self._task is not None and self._task.strict
        self._step = 1 if self._join.left or self._strict else max((upper - lower) // STEPS, 1)

    def open(self, runtime_context: RuntimeContext) -> None:
        super().open(runtime_context)
        until_final = self._strict or self._inputs.expected
        # how long after its time a value expires
        self._spans = [max(upper, 0) if until_final else upper for _, upper in self._bounds]
        self._lives = self._spans[:]  # how long they are kept
        if self._inputs.expected and self._join.left:  # a left value may have to find out whether it has another partner
            self._lives[1] += self._spans[0]

    def process_element1(self, value: Any) -> None:
        self._take(0, value)

    def process_element2(self, value: Any) -> None:
        if self._operator.keys.has_null and self._operator.current_key() is None:  # it matches nothing
            return
        self._take(1, value)

    def _take(self, side: int, value: Any) -> None:
        clock, (lower, upper), results = self._time, self._bounds[side], self._results
        time, reached, label = clock.timestamp(), clock.reached, self._label(side + 1)
        admitted = FINAL if label is None else self._inputs.admit(label, time)
        if admitted.outdated:
            return
        if (time < clock.data_time if self._strict else max(time, time + upper) <= clock.data_time) or admitted.late:
            return self._late(value, time, "its interval has ended")
        if results.stale:
            results.stale.clear()
        if admitted.replaced:
            self._take_back(admitted.replaced)
        others = self._kept[1 - side].items(time + lower, time + upper + 1)
        unmatched, number = self._alone is not None and side == 0 and not others, 0
        replacing: Sequence[tuple[int, int]] = ()  # the left values whose unmatched results are withdrawn
        if side and others and self._alone is not None:
            replacing = [(at, left) for at, left, _ in others if self._take_unmatched(at, left)]
        if self._strict or time + self._spans[side] > clock.data_time or admitted.provisional:  # others may come
            number, due = self._kept[side].append(time, value), self._due(side, time)
            self._wake(due, due - 1 if self._strict and clock.data_time >= reached else reached)
            if admitted.provisional:
                self._inputs.keep(admitted, stored_at(side, number))
            if unmatched and due > reached:  # its timer is set
                self._alone.add(time, number, True)  # type: ignore[union-attr]
            elif unmatched:
                self._leave_alone(time, number, promptly=admitted.provisional is not None)
        elif unmatched:
            self._joined_with(PLAIN, value, None, time)
        elif replacing:  # its pairs get stamps, whose origins must differ from others of that time
            number = self._task.copy.arrival()
        if self._alone is not None and max(time, time + upper) <= reached and not self._strict:
            self._note_behind(time, "left values that were emitted without a partner")
        labeled = label is not None or replacing or self._inputs.exist and results.stamps
        for at, other_number, other in others:
            mine = self._fresh(value) if len(others) > 1 else value  # the others are copies already
            left, right = (mine, other) if side == 0 else (other, mine)
            if not labeled:
                self._joined(left, right, max(time, at))
                continue
            place = (time, number, at, other_number) if side == 0 else (at, other_number, time, number)
            own = self._label_of(place, label is not None and label.revision, (at, other_number) in replacing)
            self._joined_with(own, left, right, max(time, at))
        if results.stale:
            results.end()

    def _label_of(self, pair: Place, revision: bool, replaces: bool) -> Label:
        """A pair that replaces a withdrawn result has a stamp too, so that a sink can put the two in order."""
        if not self._results.stamps:
            return REVISION if revision else PLAIN
        may_change = max(pair[0], pair[2]) > self._time.data_time and self._inputs.first_time() is not None
        return self._results.label(pair, revision) if replaces or may_change else PLAIN

    def _leave_alone(self, time: int, number: int, promptly: bool) -> None:
        """Notes that a left value has no partner. If the watermark has already passed the value and `promptly` is set, the value
        is emitted at the end of the batch. Without `promptly`, the partner is probably in the same backlog, so the value waits as
        if its time were the current watermark."""
        reached = self._time.reached
        self._alone.add(time, number, True)  # type: ignore[union-attr]
        if time + self._spans[0] > reached:
            self._wake(time + self._spans[0], reached)
        elif promptly:
            self._time.set_timer(DATA_TIME, PENDING, REVISE)
        elif not self._strict:
            self._wake(reached + max(self._bounds[0][1], 1), reached)

    def _take_unmatched(self, time: int, number: int) -> bool:
        """Removes a left value's status as unmatched, and reports whether an emitted result had to be withdrawn."""
        alone: Any = self._alone
        fired = self._results.stamps and time + self._spans[0] <= self._time.reached
        if not fired or (at := self._unmatched_at(time)) <= self._time.passed or alone.contains(time, number):
            alone.remove_one(time, number)
            return False
        lower, upper = self._bounds[0]
        if self._kept[1].has(time + lower, time + upper + 1):
            return False
        self._results.withdraw((time, number, 0, -1), at)
        return True

    def _unmatched_at(self, time: int) -> int:
        """Returns the timestamp of the result for a left value without a partner."""
        return time + max(self._bounds[0][1], 0)

    def _take_back(self, inputs: Sequence[Input]) -> None:
        """Removes withdrawn values, and withdraws the results derived from those values."""
        for kept in inputs:
            (side, number), time = place_of(kept), kept.time
            lower, upper = self._bounds[side]
            if side == LEFT_SIDE and self._alone is not None:
                self._take_unmatched(time, number)
            self._kept[side].remove_one(time, number)
            for at, other in self._kept[1 - side].places(time + lower, time + upper + 1):
                pair = (time, number, at, other) if side == LEFT_SIDE else (at, other, time, number)
                self._results.withdraw(pair, max(time, at))
                if side == RIGHT_SIDE and self._alone is not None and not self._kept[1].has(at - upper, at - lower + 1):
                    self._leave_alone(at, other, promptly=True)

    def _due(self, side: int, time: int) -> int:
        """Returns the time at which a value is discarded. The time is rounded to a multiple of the step, so that values can share
        timers.
        """
        return -(-(time + self._lives[side]) // self._step) * self._step

    def on_timer(self, timestamp: int, domain: Any, name: str) -> None:
        """Emits the left values whose wait has ended, discards expired values, and sets the timers for the earliest remaining
        values. Because each timer sets the next one, all values are discarded even if a new program version changes the
        bounds."""
        if self._inputs.exist:
            self._results.stale.clear()
            self._take_back(self._inputs.take_withdrawn(name))
            self._inputs.take_final(timestamp)
            self._results.end()
        if name and is_input_timer(domain, name):
            return
        reached = self._time.reached if domain is DATA_TIME else timestamp
        if self._alone is not None:
            self._put_unmatched(self._alone, reached if name == REVISE else timestamp, domain)
            if (first := self._alone.first_time()) is not None:
                self._wake(self._due(0, first), reached)
        for side, kept in enumerate(self._kept):
            kept.remove(FIRST, min(timestamp, self._time.data_time) - self._lives[side] + 1)
            if (first := kept.first_time()) is not None:
                self._wake(self._due(side, first), reached)

    def _put_unmatched(self, alone: Values, through: int, domain: Any) -> None:
        for time, number in alone.places(FIRST, through - self._spans[0] + 1):
            alone.remove_one(time, number)
            at, value = self._unmatched_at(time), self._kept[0].get(time, number)
            if domain is not DATA_TIME and at <= self._time.passed:
                at = max(at, through)  # with a shorter interval, the value's own time would be late downstream
            if self._results.may_change(at):
                self._joined_with(self._results.label((time, number, 0, -1), False), value, None, at)
            else:
                self._joined(value, None, at)


class TableJoin(Joining):
    """Joins each value with the newest row for the value's key. While the table is read, at the start of each attempt, the values
    wait.

    The result for a provisional value carries that value's stamp, so the value's withdrawal simply passes through. A provisional
    row stays among the provisional inputs until another row replaces it, because the table does not hold back data time."""

    waits_for_tables = True

    def definition(self) -> job.OperatorDefinition:
        return _table_definition(job.OPERATOR_KIND_TABLE_JOIN, self._join)

    def _open_states(self, runtime_context: RuntimeContext) -> None:
        value_type, row_type = self._join.types
        self._waiting = Values(runtime_context.get_map_state, value_type, LEFT)
        self._row = runtime_context.get_map_state(MapStateDescriptor(RIGHT, row_type, key_type=bool))  # with the one entry True
        self._misses: set[Any] = set()  # recent keys whose values found no row, used only for a warning
        self._former_waiting = Values(self._operator.former_state, value_type, "waiting")
        self._former_row = self._operator.former_state(ValueStateDescriptor("row", row_type))
        self._has_former = self._former_row is not None or self._former_waiting.exists()

    def process_element1(self, value: Any) -> None:
        if self._has_former:
            self._convert()
        if self._time.loading:
            self._wait(value, self._time.timestamp(), self._label(1))
            self._time.set_timer(TimeDomain.EVENT_TIME, PENDING, "")
        elif (row := self._row.get(True)) is not None or self._takes_miss():
            self._pair(value, row, self._time.timestamp())  # the record has only this pair, so it fails as a record

    def quick(self, take: Each, argument: int = 0) -> Each:
        """Joins a value whose key has a row with as few calls as possible, and passes other values to `take`."""
        if argument != 1 or self._has_former:
            return take
        clock, function, own, counts, emitted = self._time, self._join.function, self._own, self._counts, self._emitted
        row_of_key = self._row._reader(True)

        def handle(value: Any) -> None:
            if clock.loading or (row := row_of_key()) is None:
                return take(value)
            result = function(value, row)
            if type(result) in NOT_ONE_VALUE:
                return self._put_result(result, clock.timestamp())
            counts[emitted] += 1
            self._out(result if own is same else own(result))

        return handle

    def runner(self, argument: int = 0) -> Callable[..., int] | None:
        return self._join_many if argument == 1 and not self._has_former else None

    def _join_many(self, stage: Stage, first: int, end: int, inbox: Any) -> int:
        if self._time.loading or (outlet := self._outlet()) is None:
            return 0
        table, row_of_key, function = self._row._table, self._row._reader(True), self._join.function
        entries = stage.entries[stage.tables.index(table)][first:end]

        def results() -> Iterator[Any]:
            for table.current, value in zip(entries, stage.values[first:end]):
                if (row := row_of_key()) is not None:
                    yield function(value, row)
                else:
                    self._turn_to(table.current)
                    yield function(value, None) if self._takes_miss() else None

        records = stage.records[first:end]
        return self._emit_many(outlet, results(), records, self._task.origins.came(records), inbox)

    def combiner(self, argument: int = 0) -> Callable[..., bool] | None:
        return self._wait_all if argument == 1 and not self._has_former else None

    def _wait_all(self, entries: Sequence[Entry], values: list[Any], times: Sequence[int]) -> bool:
        """Stores values without labels while the table is read. The values of one key share a timer."""
        if not self._time.loading or min(times) == UNTIMED or (held := self._hold_all(self._waiting, values)) is None:
            return False
        for entry, runs in _runs(entries, times, held).items():
            self._turn_to(entry)
            self._waiting.extend_all(runs)
            self._time.set_timer(TimeDomain.EVENT_TIME, PENDING, "")
        return True

    def _wait(self, value: Any, time: int, label: Label | None) -> None:
        admitted, revision = self._inputs.admit(label, time), label is not None and label.revision
        if admitted.outdated:
            return
        if admitted.provisional and label is not None and label.stamp is not None:
            flags = revision * IS_REVISION | label.stamp.requested * IS_REQUESTED
            if self._inputs.keep(admitted, bytes([LEFT_SIDE, flags]) + self._waiting.encode(value)):
                return
        self._waiting.append(time, value, FLAGGED if revision else 0)

    def _note_origin(self, label: Label | None) -> bool:
        """Records the origin of the current row, so that a withdrawal of that origin deletes the row. The origin of the previous
        row is forgotten. Returns False if the row is outdated.
        """
        stamp, former = label and label.stamp, self._inputs.between(END_OF_TIME, END_OF_TIME)
        if stamp and former and former[0].origin == stamp.origin and former[0].version > stamp.version:
            return False
        self._inputs.forget(former)
        if (admitted := self._inputs.admit(label, END_OF_TIME)).provisional:
            self._inputs.keep(admitted, bytes([RIGHT_SIDE]))
        return True

    def process_element2(self, value: Any) -> None:
        if self._operator.keys.has_null and self._operator.current_key() is None:  # it matches nothing
            return
        self._convert()
        if self._inputs.exist and not self._note_origin(self._label(2)):
            return
        row = applied(value, self._row.get(True)) if type(value) is Change else self._join.row(value)
        if self._join.from_files and self._time.loading and row is not None:
            self._note_repeated_key()
        self._row.put(True, row)
        if self._misses and row is not None and self._operator.held_key() in self._misses:
            self._note_row_after_value()

    def _takes_miss(self) -> bool:
        """Remembers that a value of the current key has found no row. Returns whether the value is emitted anyway."""
        if len(self._misses) == REMEMBERED_MISSES:
            self._misses.clear()
        self._misses.add(self._operator.held_key())
        return self._join.left

    def _note_repeated_key(self) -> None:
        if "repeated-key" not in self._tally.notices and self._row.get(True) is not None:
            self._tally.notice("repeated-key", (
                f"the table's files have several rows with the key {self._operator.current_key()!r:.60}. Unlike a join in SQL, a "
                "table join keeps only the last of them. If you need them all, make the other stream the table"
            ))

    def _note_row_after_value(self) -> None:
        if "row-after-value" not in self._tally.notices:
            self._tally.notice("row-after-value", (
                f"a row of the key {self._operator.current_key()!r:.60} came after a value of that key had found no row. A table "
                "join does not join such a value again. An as-of join waits for the rows up to a value's time, and an interval "
                "join also for later ones"
            ))

    def on_timer(self, timestamp: int, domain: Any, name: str) -> None:
        self._convert()
        if is_input_timer(domain, name):
            self._inputs.take_final(timestamp)
            if (withdrawn := self._inputs.take_withdrawn(name)) and withdrawn[0].data[0] == RIGHT_SIDE:
                self._inputs.forget(withdrawn)
                self._row.remove(True)
            return
        for time, number, value in self._waiting.take_some():
            self._release(REVISION if number >= FLAGGED else PLAIN, value, time)
        if self._waiting.first_time() is not None:  # between two timers the output can leave, and a checkpoint can be cut
            self._time.set_timer(TimeDomain.EVENT_TIME, PENDING, "")
            return
        waiting = self._inputs.between(FIRST, END_OF_TIME - 1)
        self._inputs.forget(waiting)
        for kept in waiting:
            flags = kept.data[1]
            label = Label(Stamp(kept.origin, kept.version, bool(flags & IS_REQUESTED)), bool(flags & IS_REVISION))
            self._release(label, self._waiting.decode(kept.data[2:]), kept.time)

    def _release(self, label: Label, value: Any, time: int) -> None:
        """Joins a value that has waited."""
        if (row := self._row.get(True)) is not None or self._takes_miss():
            self._joined_with(label, value, row, time)

    def _convert(self) -> None:
        """Moves the key's data from the states of earlier releases to the current states."""
        if self._former_row is not None and (row := self._former_row.value()) is not None:
            self._row.put(True, row)
            self._former_row.clear()
        _move(self._former_waiting, self._waiting)


class TableJoinAsOf(Joining):
    """Joins each value with the row that was current for the value's key at the value's timestamp, once the watermark has reached
    that time. If data time has not reached that time yet, the value stays in state with a flag, and is joined again if the
    matching row changes.

    Once the table has ended, a value waits only so that results leave in the order of time. If nothing downstream depends on that
    order, the value is joined at once."""

    def definition(self) -> job.OperatorDefinition:
        return _table_definition(job.OPERATOR_KIND_TABLE_JOIN_AS_OF, self._join)

    def _open_states(self, runtime_context: RuntimeContext) -> None:
        (value_type, row_type), declare, former = self._join.types, runtime_context.get_map_state, self._operator.former_state
        self._waiting = Values(declare, value_type, LEFT)
        versions = list if row_type in UNTYPED else list[row_type]  # type: ignore[valid-type]
        self._rows = Values(declare, versions, RIGHT, optional=True)  # the versions of the row; a deletion has no row
        self._former_waiting = Values(former, value_type, "waiting")
        self._former_rows, self._former_deleted = Values(former, row_type, "rows"), Values(former, bool, "deleted")
        self._declare_packs()
        self._makers: dict[tuple[Entry, int], Callable[[], Any]] = {}  # of the final rows for recent keys and times
        self._has_former = any(values.exists() for values in (self._former_waiting, self._former_rows, self._former_deleted))

    def process_element1(self, value: Any) -> None:
        self._convert()
        time, reached, label = self._time.timestamp(), self._time.reached, self._label(1)
        admitted = FINAL if label is None else self._admit(label, time)
        if admitted.outdated:
            return
        if time <= self._time.data_time or admitted.late:
            return self._late(value, time, "the table row for its time may already be discarded")
        number = self._waiting.append(time, value)
        if admitted.provisional:
            self._inputs.keep(admitted, stored_at(LEFT_SIDE, number))
        self._wake(time, reached)
        if time <= reached and admitted.provisional:
            self._join_one(time, number, value, label is not None and label.revision)
        elif time <= reached:  # its row may be in the same backlog, so wait for either time to advance
            self._time.set_timer(TimeDomain.EVENT_TIME, min(reached + 1, END_OF_TIME), f"{JOIN}{time}")
            self._note_behind(time, "results that were made with older rows")
        if self._results.stale:
            self._results.end()

    def _may_join_at_once(self) -> bool:
        """Reports whether values need not wait once the table has ended."""
        operator = self._operator
        return operator.flow.any_order and operator.uid == self._task.uid and not (self._has_former or self._inputs.exist)

    def take_times(self, times: Sequence[int]) -> None:
        """Receives the timestamps of the next values, for `quick`. A value with a label has the lowest possible timestamp."""
        self._next_time = iter(times).__next__

    def quick(self, take: Each, argument: int = 0) -> Each:
        """Joins a value at once if the table has ended, and passes other values to `take`."""
        if argument != 1 or not self._may_join_at_once():
            return take
        task, clock, keeper, table = self._task, self._time, self._task.time, self._operator.tables[0]
        function, own, counts, emitted = self._join.function, self._own, self._counts, self._emitted
        makers = self._makers

        def handle(value: Any) -> None:
            time = self._next_time()
            if not keeper.tables_ended or time <= clock.reached or value is None:
                return take(value)
            make = makers.get((table.current, time)) or self._maker(table.current, time)
            if (row := make()) is None and not self._join.left:
                return
            task.at, task.label, task.several = time, PLAIN, True  # like a result that has waited, this one names no record
            try:
                if task.tolerance is not None:
                    return self._joined(value, row, time)
                result = function(value, row)
                if type(result) in NOT_ONE_VALUE:
                    return self._put_result(result, time)
                counts[emitted] += 1
                self._out(result if own is same else own(result))
            finally:
                task.at, task.label, task.several = None, None, False

        return handle

    def _maker(self, entry: Entry, time: int) -> Callable[[], Any]:
        """Returns and remembers a function that makes copies of the row for a key and a time. The table must have ended."""
        if len(self._makers) == REMEMBERED_ROWS:
            self._makers.clear()
        self._turn_to(entry)
        return self._makers.setdefault((entry, time), self._rows.latest_maker(time + 1))

    def runner(self, argument: int = 0) -> Callable[..., int] | None:
        return self._join_many if argument == 1 and self._may_join_at_once() else None

    def _join_many(self, stage: Stage, first: int, end: int, inbox: Any) -> int:
        if not self._task.time.tables_ended or (outlet := self._outlet()) is None:
            return 0
        values, records = stage.values[first:end], stage.records[first:end]
        times = self._task.origins.times(records)
        if min(times) <= self._time.reached or NoneType in map(type, values):
            return 0
        makers, function, is_left = self._makers, self._join.function, self._join.left

        def results() -> Iterator[Any]:
            for place, value in zip(zip(stage.entries[0][first:end], times), values):
                row = (makers.get(place) or self._maker(*place))()
                yield function(value, row) if row is not None or is_left else None

        return self._emit_many(outlet, results(), records, Came(times, [NOWHERE] * len(times), [0] * len(times)), inbox)

    def combiner(self, argument: int = 0) -> Callable[..., bool] | None:
        return None if self._has_former else self._take_many if argument == 1 else self._take_rows

    def _take_many(self, entries: Sequence[Entry], values: list[Any], times: Sequence[int]) -> bool:
        """Stores values that are all ahead of the watermark. The values of one key and time share a search and a timer."""
        if self._task.time.tables_ended and self._may_join_at_once():
            return False
        if min(times) <= self._time.reached or (held := self._hold_all(self._waiting, values)) is None:
            return False
        for entry, runs in _runs(entries, times, held).items():
            self._turn_to(entry)
            self._waiting.extend_all(runs)
            self._time.set_event_timers(runs)
        return True

    def _take_rows(self, entries: Sequence[Entry], values: list[Any], times: Sequence[int]) -> bool:
        """Stores versions of rows that are all ahead of the watermark, unless one of them builds on the previous version."""
        if min(times) <= self._time.reached or self._operator.keys.has_null or Change in set(map(type, values)):
            return False
        try:
            rows = list(map(self._join.row, values))
        except USER_CODE:
            return False  # the error recurs later, with the record that causes it
        if (held := self._hold_all(self._rows, [[] if row is None else [row] for row in rows])) is None:
            return False
        for entry, runs in _runs(entries, times, held).items():
            self._turn_to(entry)
            for time, cells in runs.items():
                self._rows.add_held(time, 0, cells[-1])
            self._time.set_event_timers([max(runs)])  # one timer discards all previous rows
        return True

    def _admit(self, label: Label, time: int) -> Admission:
        """Classifies the current value, and withdraws its earlier versions."""
        self._results.stale.clear()
        admitted = self._inputs.admit(label, time)
        self._take_back(admitted.replaced)
        return admitted

    def process_element2(self, value: Any) -> None:
        if self._operator.keys.has_null and self._operator.current_key() is None:  # it matches nothing
            return
        self._convert()
        time, label = self._time.timestamp(), self._label(2)
        admitted = FINAL if label is None else self._admit(label, time)
        if admitted.outdated:
            return
        row = applied(value, self._row_at(time)) if type(value) is Change else self._join.row(value)
        if admitted.late:
            return self._late(value, time, "")
        number = self._task.copy.arrival() if admitted.provisional else 0
        if admitted.provisional:
            self._inputs.keep(admitted, stored_at(RIGHT_SIDE, number))
        self._rows.add(time, number, [] if row is None else [row])
        self._row_changed(time)
        if time <= self._time.data_time:
            self._note_late_row(time)
            self._give_up(self._time.data_time)
        else:
            self._wake(time, self._time.reached)  # to discard the previous row
        if self._results.stale:
            self._results.end()

    def _note_late_row(self, time: int) -> None:
        if "late-row" not in self._tally.notices:
            self._tally.notice("late-row", (
                f"a row of {moment(time)} arrived after the results up to {moment(self._time.data_time)} had become final. "
                "The later values of its key were joined without it, and are not revised. To wait for such rows, raise the "
                "out-of-orderness of the table's source"
            ))

    def _row_changed(self, time: int) -> None:
        """Schedules a revision of the values that are joined with the row version at a time."""
        end = self._time.reached + 1
        if time >= end or not self._task.withdraws:
            return
        next_ = self._rows.first_time(time + 1)
        for at, number in self._waiting.places(time, end if next_ is None else min(end, next_)):
            if number >= FLAGGED:
                self._time.set_timer(DATA_TIME, PENDING, f"{REVISE}{at}")

    def _take_back(self, inputs: Sequence[Input]) -> None:
        """Removes withdrawn values and rows."""
        for kept in inputs:
            (side, number), time = place_of(kept), kept.time
            if side == RIGHT_SIDE:
                self._rows.remove_one(time, number)
                self._row_changed(time)
                continue
            if self._waiting.contains(time, number + FLAGGED):
                self._results.withdraw((time, number, 0, 0), time)
            self._waiting.remove_one(time, number)
            self._waiting.remove_one(time, number + FLAGGED)

    def on_timer(self, timestamp: int, domain: Any, name: str) -> None:
        self._convert()
        self._results.stale.clear()
        if self._inputs.exist:
            self._take_back(self._inputs.take_withdrawn(name))
            self._inputs.take_final(timestamp)
        if not name:
            self._reach(timestamp)
        elif not is_input_timer(domain, name):
            time = int(name.partition(":")[2])
            self._join_all(time, again=name.startswith(REVISE))
        if self._results.stale:
            self._results.end()

    def _reach(self, time: int) -> None:
        """Joins the values with one timestamp. If data time has passed that timestamp, discards everything that later values do
        not need.
        """
        if time > self._time.data_time:
            self._join_all(time)
            self._time.set_timer(DATA_TIME, time, "")
        else:
            self._join_finally(FIRST, time)
            self._discard(time)

    def _join_finally(self, start: int, last: int) -> None:
        """Emits the first results of the values in an inclusive range that data time has passed. The values stay in state."""
        for time, held in self._waiting.runs(start, last + 1):
            if self._results.may_change(time):
                for _, number, value in self._waiting.items(time, time + 1)[: len(held)]:
                    self._put(time, number, value, False)
            elif (rows := self._rows.latest(time + 1, len(held)))[0] is not None or self._join.left:
                self._joined_all(self._waiting.give_all(held), rows, time)

    def _discard(self, last: int) -> None:
        """Discards the values up to a time, and the rows that later values do not need."""
        self._waiting.remove(FIRST, last + 1)
        self._give_up(last)

    def series(self) -> Callable[..., int] | None:
        return None if self._has_former else self._reach_all

    def _reach_all(self, timers: Iterable[tuple[int, Any]]) -> int:
        """Like `_reach` for consecutive timers that data time has passed, but discards only once for each key."""
        operator, task, events = self._operator, self._task, self._task.time.events
        lasts: dict[Any, int] = {}
        done = 0
        for time, key in timers if self._inputs.is_empty() else ():
            operator.hand(key, task)
            task.at = time
            self._join_finally(lasts[key] + 1 if key in lasts else FIRST, time)
            lasts[key], done = time, done + 1
            if events:
                break
        for key, time in lasts.items():
            operator.hand(key, task)
            self._discard(time)
        return done

    def _join_all(self, time: int, again: bool = False) -> None:
        """Joins the waiting values with the given timestamp. With `again`, values that have already been joined are joined again.
        """
        for _, number, value in self._waiting.items(time, time + 1):
            if number < FLAGGED:
                self._join_one(time, number, value, again)
                continue
            if time <= self._time.data_time:
                self._waiting.remove_one(time, number)
            if again:
                self._results.withdraw((time, number - FLAGGED, 0, 0), time)
                self._counts[self._tally.revised] += self._put(time, number - FLAGGED, value, True)

    def _join_one(self, time: int, number: int, value: Any, revises: bool) -> None:
        """Joins a value for the first time. The value stays in state for as long as the matching row may change."""
        self._waiting.remove_one(time, number)
        if time > self._time.data_time and self._task.withdraws:
            self._waiting.add(time, number + FLAGGED, value)
            self._time.set_timer(DATA_TIME, time, "")
        self._put(time, number, value, revises)

    def _put(self, time: int, number: int, value: Any, revises: bool) -> bool:
        """Emits the result of a value, and reports whether there was a result."""
        if (row := self._row_at(time)) is None and not self._join.left:
            return False
        label = REVISION if revises else PLAIN
        if self._results.may_change(time) or revises and self._results.stamps:
            label = self._results.label((time, number, 0, 0), revises)
        self._joined_with(label, value, row, time)
        return True

    def _row_at(self, time: int) -> Any:
        return self._rows.latest(time + 1)[0]

    def _give_up(self, horizon: int) -> None:
        """Discards all versions of the row up to a time, except the newest. It discards the newest too if that is a deletion."""
        if (newest := self._rows.last_place(horizon + 1)) is not None:
            self._rows.remove(FIRST, newest[0] + 1 if self._rows.get(*newest) is None else newest[0])

    def _convert(self) -> None:
        """Moves the key's data from the states of earlier releases to the current states."""
        if not self._has_former:
            return
        _move(self._former_waiting, self._waiting)
        for former, deleted in (self._former_rows, False), (self._former_deleted, True):
            for time, _, row in former.take_all() if former.exists() else ():
                self._rows.add(time, 0, [] if deleted else [row])


def _runs(entries: Sequence[Entry], times: Sequence[int], held: list[Any]) -> dict[Entry, dict[int, list[Any]]]:
    """Groups the held values of a batch by key, and then by time."""
    runs: defaultdict[Entry, defaultdict[int, list[Any]]] = defaultdict(partial(defaultdict, list))
    for entry, time, cell in zip(entries, times, held):
        runs[entry][time].append(cell)
    return dict(runs)


def _table_definition(kind: Any, join: Join) -> job.OperatorDefinition:
    wrapped = [LEFT] if join.types[0] is None else []
    return job.OperatorDefinition(kind=kind, left_outer=join.left, late_output=join.late is not None, wrapped_states=wrapped)


def _move(former: Values, values: Values) -> None:
    for time, number, value in former.take_all() if former.exists() else ():
        values.add(time, number, value)
