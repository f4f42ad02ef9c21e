"""The operators for tumbling, sliding and count windows."""

from __future__ import annotations

import dataclasses
import itertools
from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Sequence
from functools import cache, lru_cache
from math import gcd
from typing import Any

from holdfast._proto import job_pb2 as job
from holdfast.engine.provisional.inputs import Input
from holdfast.engine.state.workingcopy import Entry
from holdfast.functions import RuntimeContext
from holdfast.timewindows import TimeWindow, TimeWindows

from .operator import EARLY, FARTHEST, FIRST, SMALL, Occasion, Plan, Span, WindowOperator
from .windowstate import BLOCK, FEW_PARTS, SLICE, Parts

NO_PARTS = Parts()  # is only read
REMEMBERED = 256  # how many window bounds are cached
REVISED, REQUESTED, SO_FAR = Occasion(True), Occasion(True, optional=True), Occasion(True, optional=True, early=True)


def grouped(column: Iterable[Any], items: Iterable[int]) -> dict[Any, list[int]]:
    """Groups the items by their rows' values in the given column."""
    groups = defaultdict(list)
    for value, item in zip(column, items):
        groups[value].append(item)
    return groups


def rows_by(column: Iterable[Any]) -> dict[Any, list[int]]:
    """Returns the indexes at which each value of a column occurs."""
    return grouped(column, itertools.count())


class SlicedWindows(WindowOperator):
    """Tumbling and sliding windows. A value is added to one slice, and a window's result combines its slices.

    A new slice sets a timer for the end of the first window that contains the slice. Each such timer sets the timer for the end
    of the next window."""

    _windows: TimeWindows
    _fields = SLICE

    def open(self, runtime_context: RuntimeContext) -> None:
        super().open(runtime_context)
        # All timers of one moment need the same bounds, so cache them.
        self._next_end, self._ending_at = lru_cache(REMEMBERED)(self._windows.next_end), lru_cache(REMEMBERED)(self._window_to)

    def _window_to(self, last: int) -> TimeWindow | None:
        """Returns the window whose last millisecond is `last`, if there is one."""
        start = self._windows.ending_at(last + 1)
        return None if start is None else TimeWindow(start, last + 1)

    def _quick(self, take: Callable[[Any], None]) -> Callable[[Any], None]:
        """Handles values that are ahead of the watermark with as few calls as possible, and passes other values to `take`."""
        if self._windows.size < self._windows.slide:
            return take
        table, add, slice_of, clock = self._table, self._add, self._windows.slice_of, self._time
        closed_through = self._closed_through

        def handle(value: Any) -> None:
            time = self._next_time()
            if time <= clock.reached or time <= closed_through:
                return take(value)
            entry, start = table.current, slice_of(time)
            held = entry.value
            if held is None or (part := held.get(start)) is None:
                held = self._state.to_change()
                held[start] = part = self._added(value, time, None)
                self._wake(self._windows.next_end(start, time) - 1, clock.reached)  # type: ignore[operator]
                return self._keep(held, part)
            if table.undo is not None:
                table.undo.steps.append((held.__setitem__, (start, part)))
            held[start] = part = add(value, part)
            if entry.generation != table.generation:  # Table.put, inlined to save a call
                entry.generation = table.generation
                table.dirty.append(entry)
            if type(part) not in SMALL:
                self._check_size(held, part)

        return handle

    def _changes(self, entries: Sequence[Entry], values: list[Any], times: Sequence[int], span: Span) -> list[Any] | None:
        """Returns the new accumulator of each key and slice."""
        windows, only_counts = self._windows, self._accumulators.only_counts
        if windows.size < windows.slide:
            return None
        group: Callable[[Iterable[Any]], dict[Any, Any]] = Counter if only_counts else rows_by
        if (first := windows.slice_of(span[0])) == windows.slice_of(span[1]):
            groups = [(entry, first, rows) for entry, rows in group(entries).items()]
        else:
            groups = [(entry, start, rows) for (entry, start), rows in group(zip(entries, windows.slices_of(times))).items()]
        if not self._has_room([entry for entry, _, _ in groups], len({start for _, start, _ in groups})):
            return None
        if only_counts:
            return [(entry, start, count + (entry.value or NO_PARTS).get(start, 0)) for entry, start, count in groups]
        add = self._accumulators.adder(values)
        return [(entry, start, add(rows, (entry.value or NO_PARTS).get(start))) for entry, start, rows in groups]

    def _apply(self, changes: list[Any], values: list[Any], times: Sequence[int]) -> None:
        table, reached = self._table, self._time.reached
        first_ends = {start: self._next_of(start, reached) for start in {start for _, start, _ in changes}}
        waking = defaultdict(list)
        for entry, start, part in changes:
            held = entry.value or Parts()
            if start not in held:
                waking[first_ends[start]].append(entry.key)
            held[start] = part
            table.put(entry, held)
        for at, keys in waking.items():
            self._time.set_timers(at, keys)

    def sweeper(self) -> Callable[..., Any] | None:
        return self._sweep if self._event and len(self._operator.tables) == 1 and not self._plan.early else None

    def _sweep(self, at: int, entries: list[Entry]) -> tuple[int, dict[int, list[Any]]]:
        """Like `_over` for many keys, provided that no window that ends now has to be kept for late values."""
        window, waking = self._ending_at(at), defaultdict[int, list[Any]](list)
        if window is None or at >= FARTHEST - self._windows.span or not self._given_up(at, at) or self._results.may_change(at):
            return 0, waking
        (start, end), table, events, done = window, self._table, self._task.time.events, 0
        next_end, emit = cache(lambda part: self._windows.next_end(part, end)), self._emitter(window)
        slices: Iterable[int]
        for done, entry in enumerate(entries, 1):  # noqa: B007 - it is returned
            if (held := entry.value) is None:
                continue
            table.current = entry
            if len(held) == 1:
                (part,) = slices = [*held]
                if start <= part < end:
                    emit([held[part]])
            else:
                if len(held) > FEW_PARTS:
                    held = self._state.to_change()
                slices, parts = held.ascending(), [held[part] for part in held.between(start, end)]
                if parts:
                    emit(parts)
            for part in slices:
                if (later := next_end(part)) is not None:
                    waking[later - 1].append(entry.key)
                    break
                del held[part]
                if held.changed:
                    held.changed -= {part}
                table.put(entry, held or None)
            if events:
                break
        return done, waking

    def _take(self, value: Any, time: int) -> None:
        windows, reached = self._windows, self._reached()
        slice_ = windows.slice_of(time)
        if not (starts := windows.starts(slice_)):  # it is between two windows
            if self._task.strict and self._event and time + self._lateness <= self._time.data_time:
                self._too_late(value, time)
            return
        if self._given_up(windows.end(starts[-1]) - 1, reached):
            return self._too_late(value, time)
        held = self._state.to_change()
        before = held.get(slice_)
        held[slice_] = part = self._added(value, time, before)
        if before is None:
            self._wake(next_ := self._next_of(slice_, reached), reached)
            if next_ <= reached:
                closed = bisect_left(held.starts(), True, key=lambda other: self._next_of(other, reached) > reached)
                self._note_kept(held, closed, part)
        self._mark_changed(held, slice_)
        self._keep(held, part)
        for start in starts:
            last = windows.end(start) - 1
            if last > reached:
                break
            if self._given_up(last, reached):
                continue
            if last + self._lateness > reached:
                self._put_window(held, TimeWindow(start, last + 1), REQUESTED)
            else:
                self._revise_later(str(start))

    def _next_of(self, part: int, reached: int) -> int:
        """Returns the last ms of the next window that contains a slice, or else the ms at which the slice's last window is
        closed.
        """
        end = self._windows.next_end(part, reached + 1)
        return self._windows.last_end(part) - 1 + self._lateness if end is None else end - 1

    def _skips(self, time: int) -> bool:
        return not self._windows.starts(self._windows.slice_of(time))

    def _admits(self, time: int) -> bool:
        starts = self._windows.starts(self._windows.slice_of(time))
        return bool(starts) and not self._given_up(self._windows.end(starts[-1]) - 1, self._reached())

    def _inputs_changed(self, time: int, had: bool) -> None:
        slice_, reached = self._windows.slice_of(time), self._reached()
        self._wake(self._next_of(slice_, reached), reached)
        for start in self._windows.starts(slice_):
            last = self._windows.end(start) - 1
            if self._closed_through < last <= reached:
                self._revise_later(str(start))
            elif last > reached and self._plan.early:
                self._wake_early(f"{EARLY}:{start}")

    def _fold(self, kept: Input) -> None:
        """Adds a final input to its slice. No timer is set, because the slice has had its timers since the input arrived."""
        held, slice_ = self._state.to_change(), self._windows.slice_of(kept.time)
        held[slice_] = part = self._included(kept, held.get(slice_))
        self._keep(held, part)

    def _put_window(self, held: Parts, window: TimeWindow, why: Occasion) -> None:
        """Emits the result of a window, if it has a value. A revision always withdraws the earlier results."""
        parts = [held[part] for part in held.between(*window)]
        if why.revision:
            self._withdraw(*window)
        self._give(window, parts, why)

    def _over(self, held: Parts, at: int) -> None:
        if (window := self._ending_at(at)) is not None:  # the state does not record whether the window has had an early result
            self._put_window(held, window, REQUESTED if self._plan.early else FIRST)
        self._tidy(held, at)

    def _tidy(self, held: Parts, reached: int) -> None:
        windows, closed, next_, like = self._windows, 0, None, None
        times = self._inputs.times() if self._inputs.exist else ()
        for part in sorted({*held, *map(windows.slice_of, times)}) if times else held.ascending():
            if (end := self._next_end(part, reached + 1)) is not None:
                next_ = end - 1 if next_ is None else min(next_, end - 1)
                break  # the windows of later slices end even later
            last = windows.last_end(part) - 1
            if self._given_up(last, reached):
                held.pop(part, None)
                if part in held.changed:
                    held.changed -= {part}
                if self._lists:
                    self._values.remove(part, windows.slice_end(part))
            elif (closing := last + self._lateness) > reached:
                next_ = closing if next_ is None else next_
            else:
                if not closed or closing == reached:
                    self._wake(closing, reached)
                closed, like = closed + 1, held.get(part, like)
        if next_ is not None:
            self._wake(next_, reached)
        if closed:
            self._note_kept(held, closed, like)

    def _revise(self, held: Parts, name: str) -> None:
        self._put_window(held, TimeWindow(int(name), self._windows.end(int(name))), REVISED)

    def _early(self, held: Parts, reached: int, name: str) -> None:
        if name:
            starts = {int(name)}
        else:
            starts = {start for part in held.changed for start in self._windows.starts(part)}
            held.changed = frozenset()
        for start in sorted(starts):
            if (end := self._windows.end(start)) - 1 > reached:
                self._put_window(held, TimeWindow(start, end), SO_FAR)

    def _adopt(self, held: Parts, parts: dict[int, Any], timer: int) -> None:
        for start, part in parts.items():
            held[start] = self._accumulators.of_former(part)
            self._wake(max(self._next_of(start, timer - 1), timer), timer - 1)


@dataclasses.dataclass(frozen=True)
class CountWindows:
    """Windows of a fixed number of values of a key. A new window starts after every `slide` values."""

    size: int
    slide: int
    event_time = False
    span = 0

    def definition(self) -> job.WindowDefinition:
        return job.WindowDefinition(count=self.size, count_slide=self.slide)


class Counted(WindowOperator):
    """Count windows. Blocks of values take the place of slices, and the values' sequence numbers take the place of timestamps."""

    _windows: CountWindows
    _fields = BLOCK

    def __init__(self, plan: Plan) -> None:
        super().__init__(plan)
        self.time_domains, self._block = (), gcd(plan.windows.size, plan.windows.slide)

    def open(self, runtime_context: RuntimeContext) -> None:
        super().open(runtime_context)
        self._by_arrival = False  # the places are in that order

    def _now(self) -> int:
        return self._time.timestamp() or 0

    def _take(self, value: Any, time: int) -> None:
        size, slide, held = self._windows.size, self._windows.slide, self._state.to_change()
        number = held[max(held)][0] if held else 0
        start = number - number % self._block
        _, first, last, part = held.get(start, (0, time, time, None))
        part, number = self._added(value, number, part), number + 1
        held[start] = number, min(first, time), max(last, time), part
        self._keep(held, part)
        if number % slide == 0:
            blocks = [held[start] for start in sorted(held) if start >= number - size]
            window = TimeWindow(min(block[1] for block in blocks), max(block[2] for block in blocks) + 1)
            self._result(window, [block[3] for block in blocks], number - size, number)
            for start in [start for start in held if start < number + slide - size]:
                del held[start]
                if self._lists:
                    self._values.remove(start, start + self._block)
            self._state.put(held)

    def _adopt(self, held: Parts, parts: dict[int, Any], timer: int) -> None:
        for start, (first, last, part) in parts.items():
            held[start] = min(start + self._block, timer), first, last, self._accumulators.of_former(part)
