"""Speed shortcuts of tumbling and sliding windows. They have the effect of the rules in `sliced`."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Sequence
from functools import cache
from typing import Any

from holdfast.engine.chain.builtin import Each
from holdfast.engine.chain.shortcuts import Sweep
from holdfast.engine.state.workingcopy import Entry
from holdfast.errors import USER_CODE
from holdfast.timewindows import TimeWindow

from .contents import FARTHEST
from .operator import SMALL
from .parts import FEW_PARTS, Parts
from .shortcuts import Span, WindowShortcuts, rows_by
from .sliced import SlicedWindows

NO_PARTS = Parts()  # is only read


def _raise(error: BaseException) -> None:
    raise error


class FastSlicedWindows(SlicedWindows, WindowShortcuts):
    def _in_place_handler(self, take: Each) -> Each:
        """Handles values that are ahead of the watermark with as few calls as possible, and passes other values to `take`."""
        if self._windows.size < self._windows.slide:
            return take
        table, add, slice_of, clock = self._table, self._accumulators.add, self._windows.slice_of, self._time
        closed_through = self._lifetime.discarded_through

        def handle(value: Any) -> None:
            time = self._next_time()
            if time <= clock.reached or time <= closed_through:
                return take(value)
            entry, start = table.current, slice_of(time)
            held = entry.value
            if held is None or (part := held.get(start)) is None:
                held = self._state.to_change()
                held[start] = part = self._contents.add(value, time, None)
                self._lifetime.wake_after(self._windows.next_end(start, time) - 1)  # type: ignore[operator]
                return self._save(held, part)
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
        first_ends = {start: self._next_window_of(start, reached) for start in {start for _, start, _ in changes}}
        waking = defaultdict(list)
        for entry, start, part in changes:
            held = entry.value or Parts()
            if start not in held:
                waking[first_ends[start]].append(entry.key)
            held[start] = part
            table.put(entry, held)
        for at, keys in waking.items():
            self._time.set_timers(at, keys)

    def sweeper(self) -> Sweep | None:
        emits_once = not (self._plan.early or self._plan.lateness)
        return self._sweep if self._in_event_time and len(self._operator.tables) == 1 and emits_once else None

    def _sweep(self, at: int, entries: Sequence[Entry]) -> tuple[int, dict[int, list[Any]]]:
        """Like `_advance` for many keys, provided that no window that ends now has to be kept for late values."""
        window, waking = self._ending_at(at), defaultdict[int, list[Any]](list)
        if window is None or at >= FARTHEST - self._windows.span:
            return 0, waking
        if not self._lifetime.is_late(at, at) or self._results.may_change(at):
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
                if held.unreported:
                    held.unreported -= {part}
                table.put(entry, held or None)
            if events:
                break
        return done, waking

    def _emitter(self, window: TimeWindow) -> Callable[[list[Any]], None]:
        """Returns a faster `_report` for a window whose timers fire, in a program that never undoes a unit."""
        if self._function is not None or not self._accumulators.combines or self._plan.names:
            return lambda parts: self._run_unit(self._operator, self._describe, self._compute, window, parts, *window)
        whole: Any = sum if self._accumulators.only_counts else self._accumulators.whole
        counts, emitted, out = self._counts, self._emitted, self._out

        def emit(parts: list[Any]) -> None:
            try:
                if type(value := whole(parts)) not in SMALL:
                    return self._emit_values((value,))
                counts[emitted] += 1
                out(value)
            except USER_CODE as error:
                self._run_unit(self._operator, lambda _: self._describe(window, parts, *window), _raise, error)

        return emit
