"""Speed shortcuts of table joins. They have the effect of the rules in `tablejoin` and `asofjoin`."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence, Sized
from functools import partial
from types import GeneratorType, NoneType
from typing import Any

from holdfast.changes import Change
from holdfast.engine.chain.builtin import Each
from holdfast.engine.chain.envelope import OF_RECORD
from holdfast.engine.chain.firing import timer_unit
from holdfast.engine.chain.outlets import Encoded, Outlet
from holdfast.engine.chain.shortcuts import Combine, RunMany, Series, Shortcuts
from holdfast.engine.chain.stages import Stage
from holdfast.engine.chain.units import fatal
from holdfast.engine.provisional.timer import PHASE_NAME
from holdfast.engine.records.origins import NOWHERE, UNTIMED, Came
from holdfast.engine.records.stamps import PLAIN
from holdfast.engine.state.workingcopy import Entry
from holdfast.engine.statecodec.copies import UNCHANGING
from holdfast.engine.statecodec.typewalk import same
from holdfast.errors import USER_CODE, Failure, blame
from holdfast.functions import RuntimeContext
from holdfast.timers import BEGIN_OF_TIME, EVENT_TIME, PENDING

from .asofjoin import TableJoinAsOf
from .join import JoinOperator
from .tablejoin import TableJoin

NOT_ONE_VALUE = frozenset((NoneType, GeneratorType, tuple))  # a tuple may be meant for a side output
REMEMBERED_ROWS = 1024


class JoinShortcuts(JoinOperator, Shortcuts):
    """What the shortcuts of both table joins share."""

    def _use_entry(self, entry: Entry) -> None:
        """Makes a key current while a batch is combined. The entry belongs to the operator's first state."""
        operator = self._operator
        operator.key = entry.key
        for table in operator.tables:
            table.current = table.entries[entry.key]

    def _outlet(self) -> Outlet | None:
        """Returns the edge or sink that can take the results of the current batch together, if there is one."""
        outlet = self._task.outlets.get(self._out)
        return outlet if outlet is not None and not self._task.origins.has_labels and outlet.room() > 0 else None

    def _emit_many(self, outlet: Outlet, results: Iterator[Any], records: Sequence[int], came: Came, inbox: Sized) -> int:
        """Emits the leading results, of which there is one or None for each record. Returns the number of those records."""
        task, encoded = self._task, Encoded()
        try:
            encoded.fill(results, outlet, inbox)
            self._counts[self._emitted] += len(encoded.cells)
            if encoded.cells:
                outlet.put_all(encoded.cells, encoded.keys, encoded.select(records), Came._make(map(encoded.select, came)))
            done = encoded.count()
            if encoded.left_over is None:
                return done
            task.hand, task.several = (records, (), done + 1), came.splits[done] == NOWHERE
            task.send((came.times[done], None), self._emit_result, encoded.left_over)
            return done + 1
        except USER_CODE as error:
            blame(error, self._operator.uid)
            if task.failing is None:
                task.failing = records[encoded.count()]
            raise
        finally:
            task.several = False

    def _emit_result(self, result: Any) -> None:
        if result is not None:
            self._emit_values(result if type(result) is GeneratorType else (result,))


class FastTableJoin(TableJoin, JoinShortcuts):
    def _has_shortcuts(self, argument: int) -> bool:
        return argument == 1 and not self._has_former and not self._waits

    def value_handler(self, take: Each, argument: int) -> Each:
        """Joins a value whose key has a row with as few calls as possible, and passes other values to `take`."""
        if not self._has_shortcuts(argument):
            return take
        clock, function, own, counts, emitted = self._time, self._join.function, self._own, self._counts, self._emitted
        row_of_key = self._row._reader(True)

        def handle(value: Any) -> None:
            if clock.loading or (row := row_of_key()) is None:
                return take(value)
            result = function(value, row)
            if type(result) in NOT_ONE_VALUE:
                return self._emit_result(result)
            counts[emitted] += 1
            self._out(result if own is same or type(result) in UNCHANGING else own(result))

        return handle

    def runner(self, argument: int) -> RunMany | None:
        return self._join_many if self._has_shortcuts(argument) else None

    def _join_many(self, stage: Stage, first: int, end: int, inbox: Sized) -> int:
        if self._time.loading or (outlet := self._outlet()) is None:
            return 0
        table, row_of_key, function = self._row._table, self._row._reader(True), self._join.function
        entries = stage.entries[stage.tables.index(table)][first:end]

        def results() -> Iterator[Any]:
            for table.current, value in zip(entries, stage.values[first:end]):
                if (row := row_of_key()) is not None:
                    yield function(value, row)
                else:
                    self._use_entry(table.current)
                    yield function(value, None) if self._record_miss() else None

        records = stage.records[first:end]
        return self._emit_many(outlet, results(), records, self._task.origins.came(records), inbox)

    def combiner(self, argument: int) -> Combine | None:
        return self._wait_all if self._has_shortcuts(argument) else None

    def _wait_all(self, entries: Sequence[Entry], values: list[Any], times: Sequence[int]) -> bool:
        """Stores values without labels while the table is read. The values of one key share a timer."""
        if not self._time.loading or min(times) == UNTIMED or (held := self._waiting.hold_all(values)) is None:
            return False
        for entry, runs in _group_by_key_and_time(entries, times, held).items():
            self._use_entry(entry)
            self._waiting.extend_all(runs)
            self._time.set_timer(EVENT_TIME, PENDING, PHASE_NAME)
        return True


class FastTableJoinAsOf(TableJoinAsOf, JoinShortcuts):
    """Once the table has ended, a value waits only so that results leave in the order of time. If nothing downstream depends on
    that order, the value is joined at once."""

    def open(self, runtime_context: RuntimeContext) -> None:
        super().open(runtime_context)
        self._makers: dict[tuple[Entry, int], Callable[[], Any]] = {}  # of the final rows for recent keys and times

    def _may_join_at_once(self) -> bool:
        """Reports whether values need not wait once the table has ended."""
        operator = self._operator
        return operator.flow.any_order and operator.uid == self._task.uid and not (self._has_former or self._inputs.exist)

    def take_times(self, times: Sequence[int]) -> None:
        """Receives the timestamps of the next values, for `value_handler`. A value with a label has the lowest one."""
        self._next_time = iter(times).__next__

    def value_handler(self, take: Each, argument: int) -> Each:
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
            task.envelope = time, PLAIN  # `send`, inlined: the head of a chain has no outer envelope
            task.several = True  # like a result that has waited, this one names no record
            try:
                if task.tolerance is not None:
                    return self._join_pair(value, row, task.envelope)
                result = function(value, row)
                if type(result) in NOT_ONE_VALUE:
                    return self._emit_result(result)
                counts[emitted] += 1
                self._out(result if own is same or type(result) in UNCHANGING else own(result))
            finally:
                task.envelope, task.several = OF_RECORD, False

        return handle

    def _maker(self, entry: Entry, time: int) -> Callable[[], Any]:
        """Returns and remembers a function that makes copies of the row for a key and a time. The table must have ended."""
        if len(self._makers) == REMEMBERED_ROWS:
            self._makers.clear()
        self._use_entry(entry)
        return self._makers.setdefault((entry, time), self._rows.latest_maker(time + 1))

    def runner(self, argument: int) -> RunMany | None:
        return self._join_many if argument == 1 and self._may_join_at_once() else None

    def _join_many(self, stage: Stage, first: int, end: int, inbox: Sized) -> int:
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

    def combiner(self, argument: int) -> Combine | None:
        return None if self._has_former else self._take_many if argument == 1 else self._take_rows

    def _take_many(self, entries: Sequence[Entry], values: list[Any], times: Sequence[int]) -> bool:
        """Stores values that are all ahead of the watermark. The values of one key and time share a search and a timer."""
        if self._task.time.tables_ended and self._may_join_at_once():
            return False
        if min(times) <= self._time.reached or (held := self._waiting.hold_all(values)) is None:
            return False
        for entry, runs in _group_by_key_and_time(entries, times, held).items():
            self._use_entry(entry)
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
        if (held := self._rows.hold_all([[] if row is None else [row] for row in rows])) is None:
            return False
        for entry, runs in _group_by_key_and_time(entries, times, held).items():
            self._use_entry(entry)
            for time, cells in runs.items():
                self._rows.add_held(time, 0, cells[-1])
            self._time.set_event_timers([max(runs)])  # one timer discards all previous rows
        return True

    def series(self) -> Series | None:
        return None if self._has_former else self._advance_all

    def _advance_all(self, timers: Iterable[tuple[int, Any]]) -> int:
        """Like `_advance` for consecutive timers that data time has passed, but discards only once for each key."""
        operator, events = self._operator, self._task.time.events
        lasts: dict[Any, int] = {}
        done = 0
        if not self._inputs.is_empty():
            return 0
        try:
            for time, key in timers:
                operator.use_key(key)
                self._join_finally(lasts[key] + 1 if key in lasts else BEGIN_OF_TIME, time)
                lasts[key] = time
                done += 1
                if events:
                    break
            for key, time in lasts.items():
                operator.use_key(key)
                self._discard(time)
        except Failure:
            raise
        except USER_CODE as error:  # outside of any unit: a stored value cannot be read
            raise fatal(error, timer_unit(operator, time, EVENT_TIME, PHASE_NAME)) from error
        return done

    def _join_finally(self, start: int, last: int) -> None:
        """Decodes the values of one time together, and looks up their row once."""
        task = self._task
        if not task.takes_shortcuts:
            return super()._join_finally(start, last)
        for time, held in self._waiting.runs(start, last + 1):
            if self._results.may_change(time):
                super()._join_finally(time, time)
            elif (rows := self._rows.latest(time + 1, len(held)))[0] is not None or self._join.left:
                join = self._join_without_undo if task.tolerance is None else self._join_as_units
                task.send((time, PLAIN), join, self._waiting.give_all(held), rows)

    def _join_as_units(self, lefts: Iterable[Any], rights: Iterable[Any]) -> None:
        for left, right in zip(lefts, rights):
            self._run_unit(self._operator, self._describe, self._pair_of_copies, left, right)

    def _join_without_undo(self, lefts: Iterable[Any], rights: Iterable[Any]) -> None:
        """Joins pairs in a program that any failure ends, where a pair needs to be a unit only once it has failed."""
        function, counts, emitted, own, out = self._join.function, self._counts, self._emitted, self._own, self._out
        for left, right in zip(lefts, rights):
            try:
                result = function(left, right)
                if type(result) in NOT_ONE_VALUE:
                    self._emit_result(result)
                else:
                    counts[emitted] += 1
                    out(result if own is same or type(result) in UNCHANGING else own(result))
            except USER_CODE as error:
                self._task.units.fail(error, self._operator, self._describe(left, right))


def _group_by_key_and_time(entries: Sequence[Entry], times: Sequence[int], held: list[Any]) -> dict[Entry, dict[int, list[Any]]]:
    """Groups the held values of a batch by key, and then by time."""
    runs: defaultdict[Entry, defaultdict[int, list[Any]]] = defaultdict(partial(defaultdict, list))
    for entry, time, cell in zip(entries, times, held):
        runs[entry][time].append(cell)
    return dict(runs)
