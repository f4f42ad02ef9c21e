"""The operator for tumbling and sliding windows."""

from __future__ import annotations

from bisect import bisect_right
from functools import lru_cache
from typing import Any

from holdfast.engine.provisional.inputs import Input
from holdfast.engine.provisional.lifetime import CLOSED, EXPIRED, IN_LATENESS, OPEN
from holdfast.engine.provisional.results import ALLOWED, DUE, EARLY, Reason
from holdfast.engine.provisional.timer import revision_timer
from holdfast.functions import RuntimeContext
from holdfast.timewindows import TimeWindow, TimeWindows

from .kind import TimeKind
from .parts import SLICE, Parts

REMEMBERED = 256  # how many window bounds are cached


class SlicedWindows(TimeKind):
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

    def _add_value(self, value: Any, time: int) -> None:
        windows, lifetime = self._windows, self._lifetime
        slice_, reached = windows.slice_of(time), lifetime.now()
        if not (starts := windows.starts(slice_)):  # it is between two windows
            if self._task.strict and self._in_event_time and lifetime.expiry(time) <= self._time.data_time:
                self._add_late(value, time)
            return
        if lifetime.is_late(windows.end(starts[-1]) - 1, reached):
            return self._add_late(value, time)
        held = self._state.to_change()
        before = held.get(slice_)
        held[slice_] = part = self._contents.add(value, time, before)
        if before is None:
            last = self._next_window_of(slice_, reached)
            lifetime.watch(last, reached)
            if lifetime.phase(last, reached) is CLOSED:
                self._limit_closed(held, self._count_closed(held, reached), part)
        self._schedule_early(held, slice_)
        self._save(held, part)
        for start in starts:
            end = windows.end(start)
            phase = lifetime.phase(end - 1, reached)
            if phase is OPEN:
                break
            if phase is IN_LATENESS:
                self._report_window(held, TimeWindow(start, end), ALLOWED, revision=True)
            elif phase is CLOSED:
                revision_timer(start).set(self._operator)

    def _count_closed(self, held: Parts, reached: int) -> int:
        return bisect_right(held.starts(), reached, key=lambda part: self._lifetime.expiry(self._windows.last_end(part) - 1))

    def _next_window_of(self, slice_: int, reached: int) -> int:
        """Returns the last ms of the first open window that contains a slice, or else that of the slice's last window."""
        end = self._windows.next_end(slice_, reached + 1)
        return (self._windows.last_end(slice_) if end is None else end) - 1

    def _last_window_of(self, time: int) -> int | None:
        starts = self._windows.starts(self._windows.slice_of(time))
        return self._windows.end(starts[-1]) - 1 if starts else None

    def _has_inputs(self, time: int) -> bool:
        return False  # `_inputs_changed` does not ask, which saves sorting the inputs

    def _inputs_changed(self, time: int, existed: bool) -> None:
        slice_, reached = self._windows.slice_of(time), self._lifetime.now()
        self._lifetime.watch(self._next_window_of(slice_, reached), reached)
        for start in self._windows.starts(slice_):
            last = self._windows.end(start) - 1
            if self._lifetime.discarded_through < last <= reached:
                revision_timer(start).set(self._operator)
            elif last > reached and self._plan.early:
                self._lifetime.next_early(start).set(self._operator)

    def _fold(self, kept: Input) -> None:
        """Adds a final input to its slice. No timer is set, because the slice has had its timers since the input arrived."""
        held, slice_ = self._state.to_change(), self._windows.slice_of(kept.time)
        held[slice_] = part = self._contents.fold(kept, held.get(slice_))
        self._save(held, part)

    def _report_window(self, held: Parts, window: TimeWindow, reason: Reason, revision: bool = False) -> None:
        start, end = window
        if revision:
            self._withdraw(start, end)
        self._report(window, [held[part] for part in held.between(start, end)], reason, revision)

    def _advance(self, held: Parts, reached: int, closes: bool) -> None:
        if closes and (window := self._ending_at(reached)) is not None:
            if self._plan.early:  # the state does not record whether the window has had an early result
                self._report_window(held, window, ALLOWED, revision=True)
            else:
                self._report_window(held, window, DUE)
        self._expire(held, reached)

    def _expire(self, held: Parts, reached: int) -> None:
        """Discards the slices whose last window has expired, and sets the next timers of the others."""
        windows, lifetime = self._windows, self._lifetime
        closed, sample, wake_at = 0, None, None
        times = self._inputs.times() if self._inputs.exist else ()
        for part in sorted({*held, *map(windows.slice_of, times)}) if times else held.ascending():
            if (end := self._next_end(part, reached + 1)) is not None:
                wake_at = end - 1 if wake_at is None else min(wake_at, end - 1)
                break  # the windows of later slices end even later
            last = windows.last_end(part) - 1
            phase = lifetime.phase(last, reached)
            if phase is EXPIRED:
                held.pop(part, None)
                if part in held.unreported:
                    held.unreported -= {part}
                if self._contents.keeps_values:
                    self._contents.discard(part, windows.slice_end(part))
            elif phase is CLOSED:
                if not closed or lifetime.expiry(last) == reached:
                    lifetime.wake_at_expiry(last)
                closed += 1
                sample = held.get(part, sample)
            elif wake_at is None:
                wake_at = lifetime.expiry(last)
        if wake_at is not None:
            lifetime.wake_after(wake_at)
        if closed:
            self._limit_closed(held, closed, sample)

    def _revise(self, held: Parts, subject: int | None) -> None:
        if subject is not None:
            self._report_window(held, TimeWindow(subject, self._windows.end(subject)), DUE, revision=True)

    def _report_early(self, held: Parts, reached: int, subject: int | None) -> None:
        if subject is not None:  # only provisional inputs of this window have changed
            starts = {subject}
        else:
            starts = {start for part in held.unreported for start in self._windows.starts(part)}
            held.unreported = frozenset()
        for start in sorted(starts):
            if (end := self._windows.end(start)) - 1 > reached:
                self._report_window(held, TimeWindow(start, end), EARLY, revision=True)

    def _add_former_parts(self, held: Parts, parts: dict[int, Any], timer: int) -> None:
        for start, part in parts.items():
            held[start] = self._accumulators.of_former(part)
            self._lifetime.wake_after(max(self._lifetime.phase_end(self._next_window_of(start, timer - 1), timer - 1), timer))
