"""The operators behind tumbling and sliding windows, sessions, and windows by count."""

from __future__ import annotations

import dataclasses
import itertools
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Sequence
from functools import cache, lru_cache, reduce
from math import gcd
from typing import Any

from ._proto import job_pb2 as job
from .functions import RuntimeContext
from .timers import EVENT_TIME
from .timewindows import SessionWindows, TimeWindow, TimeWindows
from .windowoperators import FARTHEST, SMALL, Plan, Span, WindowOperator
from .windowstate import BLOCK, SESSION, SLICE, Parts
from .workingcopy import Entry

NO_PARTS = Parts()  # is only read
REMEMBERED = 256  # answers about the bounds of windows


def _grouped(column: Iterable[Any], items: Iterable[int]) -> dict[Any, list[int]]:
    """Returns, for each value of a column, the items of the rows that have it."""
    groups = defaultdict(list)
    for value, item in zip(column, items):
        groups[value].append(item)
    return groups


def _rows_by(column: Iterable[Any]) -> dict[Any, list[int]]:
    """Returns the indexes at which each value of a column stands."""
    return _grouped(column, itertools.count())


class SlicedWindows(WindowOperator):
    """Tumbling and sliding windows. A value is added to one slice, and a window adds up its slices.

    A slice sets a timer for the end of its first window when it begins. Each timer sets the one for the next end."""

    _windows: TimeWindows
    _fields = SLICE

    def open(self, runtime_context: RuntimeContext) -> None:
        super().open(runtime_context)
        # The timers of a moment ask the same for every key.
        self._next_end, self._ending_at = lru_cache(REMEMBERED)(self._windows.next_end), lru_cache(REMEMBERED)(self._window_to)

    def _window_to(self, last: int) -> TimeWindow | None:
        """Returns the window with this last ms, if there is one."""
        start = self._windows.ending_at(last + 1)
        return None if start is None else TimeWindow(start, last + 1)

    def _quick(self, take: Callable[[Any], None]) -> Callable[[Any], None]:
        """Handles values that are ahead of the watermark with as few calls as possible, and leaves the others to `take`."""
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
            if entry.generation != table.generation:  # Table.put, without a call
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
        group: Callable[[Iterable[Any]], dict[Any, Any]] = Counter if only_counts else _rows_by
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
        return self._sweep if self._event and len(self._operator.tables) == 1 else None

    def _sweep(self, at: int, entries: list[Entry]) -> tuple[int, dict[int, list[Any]]]:
        """Does what `_over` does, for many keys, if no window that ends now has to be kept for late values."""
        window, waking = self._ending_at(at), defaultdict[int, list[Any]](list)
        if window is None or at >= FARTHEST - self._windows.span or not self._given_up(at, at):
            return 0, waking
        (start, end), table, events, done = window, self._table, self._task.time.events, 0
        next_end, emit = cache(lambda part: self._windows.next_end(part, end)), self._emitter(window)
        for done, entry in enumerate(entries, 1):  # noqa: B007 - it is returned
            if (held := entry.value) is None:
                continue
            table.current = entry
            if len(held) == 1:
                (part,) = slices = [*held]
                if start <= part < end:
                    emit([held[part]])
            else:
                slices, parts = sorted(held), []
                for part in slices:
                    if start <= part < end:
                        parts.append(held[part])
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
            if self._task.strict and self._event and time + self._lateness <= reached:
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
                self._note_kept(held, sum(self._next_of(other, reached) <= reached for other in held), part)
        self._mark_changed(held, slice_)
        self._keep(held, part)
        for start in starts:
            last = windows.end(start) - 1
            if last > reached:
                break
            if self._given_up(last, reached):
                continue
            if last + self._lateness > reached:
                self._put_window(held, TimeWindow(start, last + 1))
            else:
                self._revise_later(str(start))

    def _next_of(self, part: int, reached: int) -> int:
        """Returns the last ms of the next window that has a slice, or else the ms at which the last one is closed."""
        end = self._windows.next_end(part, reached + 1)
        return self._windows.last_end(part) - 1 + self._lateness if end is None else end - 1

    def _put_window(self, held: Parts, window: TimeWindow, revised: bool = False) -> None:
        """Emits the result of a window, if it has a value."""
        (start, end), parts = window, []
        for part in sorted(held):
            if start <= part < end:
                parts.append(held[part])
        if parts and revised:
            self._revision(window, parts)
        elif parts:
            self._result(window, parts, start, end)

    def _over(self, held: Parts, at: int) -> None:
        if (window := self._ending_at(at)) is not None:
            self._put_window(held, window)
        self._tidy(held, at)

    def _tidy(self, held: Parts, reached: int) -> None:
        windows, closed, next_, like = self._windows, 0, None, None
        for part in sorted(held):
            if (end := self._next_end(part, reached + 1)) is not None:
                next_ = end - 1 if next_ is None else min(next_, end - 1)
                break  # the windows of later slices do not end before
            last = windows.last_end(part) - 1
            if self._given_up(last, reached):
                del held[part]
                if part in held.changed:
                    held.changed -= {part}
                if self._lists:
                    self._values.remove(part, windows.slice_end(part))
            elif (closing := last + self._lateness) > reached:
                next_ = closing if next_ is None else next_
            else:
                if not closed or closing == reached:
                    self._wake(closing, reached)
                closed, like = closed + 1, held[part]
        if next_ is not None:
            self._wake(next_, reached)
        if closed:
            self._note_kept(held, closed, like)

    def _revise(self, held: Parts, name: str) -> None:
        self._put_window(held, TimeWindow(int(name), self._windows.end(int(name))), revised=True)

    def _early(self, held: Parts, reached: int) -> None:
        starts = {start for part in held.changed for start in self._windows.starts(part)}
        held.changed = frozenset()
        for start in sorted(starts):
            if (end := self._windows.end(start)) - 1 > reached:
                self._put_window(held, TimeWindow(start, end))

    def _adopt(self, held: Parts, parts: dict[int, Any], timer: int) -> None:
        for start, part in parts.items():
            held[start] = self._accumulators.of_former(part)
            self._wake(max(self._next_of(start, timer - 1), timer), timer - 1)


class Sessions(WindowOperator):
    """Windows that end when nothing comes for a while. A session that grows keeps its timer, which then sets another one."""

    _windows: SessionWindows
    _fields = SESSION

    def _quick(self, take: Callable[[Any], None]) -> Callable[[Any], None]:
        """Handles values that fall into the only session of their key while it is open, and leaves the others to `take`."""
        table, gap, clock = self._table, self._windows.gap, self._time

        def handle(value: Any) -> None:
            time, held = self._next_time(), table.current.value
            if held is not None and len(held) == 1:
                ((start, (end, part)),) = held.items()
                if start <= time <= end and end - 1 > clock.reached:
                    part = self._add(value, part)
                    if table.undo is not None:
                        table.undo.steps.append((held.__setitem__, (start, held[start])))
                    held[start] = max(end, time + gap), part
                    return self._keep(held, part)
            take(value)

        return handle

    def _add_all(self, entries: Sequence[Entry], values: list[Any], times: Sequence[int], span: Span) -> bool:
        """Counting cannot fail, so counts change in one pass. Times within one gap begin at most one session of a key."""
        table, gap, reached = self._table, self._windows.gap, self._time.reached
        if not self._accumulators.only_counts or span[1] - span[0] > gap:
            return super()._add_all(entries, values, times, span)
        if not self._has_room(groups := _grouped(entries, times), 1):
            return False
        for entry, own in groups.items():
            table.current, held, ordered = entry, entry.value, own if len(own) == 1 else sorted(own)
            first, last = ordered[0], ordered[-1]
            if not held:
                table.put(entry, Parts({first: (last + gap, len(own))}))
                self._wake(last + gap - 1, reached)
                continue
            if len(held) == 1:
                (start,) = held
                end, count = held[start]
                if start - gap <= first and last <= end and end - 1 > reached:
                    if first < start:
                        del held[start]
                        start = first
                    held[start] = end if end > last + gap else last + gap, count + len(own)
                    table.put(entry, held)
                    continue
            for time in own:
                self._take(None, time)
        return True

    def _changes(self, entries: Sequence[Entry], values: list[Any], times: Sequence[int], span: Span) -> list[Any] | None:
        """Returns, for each key, its rows and the one session that they all fall into: its former start, its start, its end and
        its accumulator. Where they may make or merge several sessions, there is None in its place."""
        gap, reached, groups = self._windows.gap, self._time.reached, _rows_by(entries)
        if not self._has_room(groups, min((span[1] - span[0]) // gap + 1, max(map(len, groups.values())))):
            return None
        add, changes = self._accumulators.adder(values), []
        for entry, rows in groups.items():
            first = last = times[rows[0]]
            if len(rows) > 1:
                own = [times[row] for row in rows]
                first, last = min(own), max(own)
            session, held = None, entry.value
            if not held:
                session = (None, first, last + gap, add(rows, None)) if last - first <= gap else None
            elif len(held) == 1:
                ((start, (end, part)),) = held.items()
                if start - gap <= first and last <= end and end - 1 > reached:
                    session = start, start if start < first else first, end if end > last + gap else last + gap, add(rows, part)
            if session is None:
                add(rows, reduce(self._accumulators.merge, [part for _, part in held.values()]) if held else None)  # it may fail
            changes.append((entry, rows, session))
        return changes

    def _apply(self, changes: list[Any], values: list[Any], times: Sequence[int]) -> None:
        table, reached = self._table, self._time.reached
        for entry, rows, session in changes:
            table.current = entry
            if session is None:
                for row in rows:
                    self._take(values[row], times[row])
                continue
            (former, start, end, part), held = session, entry.value or Parts()
            if former is None:
                self._wake(end - 1, reached)
            elif former != start:
                del held[former]
            held[start] = end, part
            table.put(entry, held)

    def _take(self, value: Any, time: int) -> None:
        reached, lateness, held = self._reached(), self._lateness, self._state.to_change()
        start, end, whole = time, time + self._windows.gap, None
        merged = sorted([(part, until) for part, (until, _) in held.items() if part <= end and time <= until])
        if merged:
            start, end = min(start, merged[0][0]), max(end, merged[-1][1])
        if self._given_up(end - 1, reached):
            return self._too_late(value, time)
        if self._revises and merged and merged[0][1] - 1 + lateness <= reached:  # the first one closes first
            pending = [part for part, until in merged if until - 1 + lateness <= reached and part in held.changed]
            held.notes += tuple((part, until) for part, until in merged if until - 1 <= reached and part not in pending)
        for part, _ in merged:
            _, of = held.pop(part)
            whole = of if whole is None else self._accumulators.merge(whole, of)
        if held.changed:
            held.changed -= {part for part, _ in merged}
        held[start] = end, (whole := self._added(value, time, whole))
        next_ = self._next_of(end, reached)
        if not any(reached < self._next_of(until, reached) <= next_ for _, until in merged):
            self._wake(next_, reached)
        if end - 1 > reached:
            self._mark_changed(held, start)
        elif next_ <= reached:
            held.changed |= {start}
            self._revise_later("")
            self._note_kept(held, sum(until - 1 + lateness <= reached for until, _ in held.values()), whole)
        self._keep(held, whole)
        if end - 1 <= reached < next_:
            self._put_session(held, start, False)

    def _next_of(self, end: int, reached: int) -> int:
        """Returns the last ms of a session, or if that is over the ms at which it is closed."""
        return end - 1 if end - 1 > reached else end - 1 + self._lateness

    def _put_session(self, held: Parts, start: int, revised: bool) -> None:
        """Emits a session that is complete. One that replaces others is a revision."""
        end, part = held[start]
        if start in held.changed:
            held.changed -= {start}
        if replaces := held.notes and sorted(note for note in held.notes if start <= note[0] < end):
            held.notes = tuple(note for note in held.notes if note not in replaces)
        if revised or replaces:
            self._revision(TimeWindow(start, end), [part], replaces)
        else:
            self._result(TimeWindow(start, end), [part], start, end)

    def on_timer(self, timestamp: int, domain: Any, name: str) -> None:
        """Takes a short path for a key with one session that has grown, or that ends now and need not be kept."""
        entry = self._table.current
        held, plain = entry.value, domain is EVENT_TIME and self._former is None and not self._lists
        if plain and held is not None and len(held) == 1 and not (held.changed or held.notes):
            ((start, (end, part)),) = held.items()
            if end - 1 > timestamp:
                return self._time.set_timer(EVENT_TIME, end - 1, "")
            if end - 1 == timestamp and self._given_up(timestamp, timestamp):
                self._result(TimeWindow(start, end), [part], start, end)
                return self._table.put(entry, None)
        super().on_timer(timestamp, domain, name)

    def _over(self, held: Parts, at: int) -> None:
        for start, (end, _) in held.items():
            if end - 1 == at:
                self._put_session(held, start, False)
        self._tidy(held, at)

    def _tidy(self, held: Parts, reached: int) -> None:
        nexts, closed, like = [], 0, None
        for start, (end, part) in sorted(held.items()):
            if end - 1 <= reached and self._given_up(end - 1, reached):
                del held[start]
                if held.changed or held.notes:
                    held.changed -= {start}
                    held.notes = tuple(note for note in held.notes if not start <= note[0] < end)
                if self._lists:
                    self._values.remove(start, end)
            elif (next_ := self._next_of(end, reached)) > reached:
                nexts.append(next_)
            else:
                if not closed or next_ == reached:
                    self._wake(next_, reached)
                closed, like = closed + 1, part
        if nexts:
            self._wake(min(nexts), reached)
        if closed:
            self._note_kept(held, closed, like)

    def _revise(self, held: Parts, name: str) -> None:
        for start in sorted(held.changed):
            if held[start][0] - 1 + self._lateness <= self._time.reached:
                self._put_session(held, start, True)

    def _early(self, held: Parts, reached: int) -> None:
        for start in sorted(held.changed):
            end, part = held[start]
            if end - 1 > reached:
                held.changed -= {start}
                self._result(TimeWindow(start, end), [part], start, end)

    def _adopt(self, held: Parts, parts: dict[int, Any], timer: int) -> None:
        for start, (end, part) in parts.items():
            held[start] = end, self._accumulators.of_former(part)
            self._wake(max(self._next_of(end, timer - 1), timer), timer - 1)
        held.changed = frozenset(start for start in held.changed if held[start][0] > timer)


@dataclasses.dataclass(frozen=True)
class CountWindows:
    """Windows of as many values of a key. Another one begins after each `slide`."""

    size: int
    slide: int
    event_time = False
    span = 0

    def definition(self) -> job.WindowDefinition:
        return job.WindowDefinition(count=self.size, count_slide=self.slide)


class Counted(WindowOperator):
    """Windows by count. Blocks of values take the place of slices, and the numbers of the values take the place of times."""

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
