"""Speed shortcuts of session windows. They have the effect of the rules in `sessions`."""

from __future__ import annotations

from collections.abc import Sequence
from functools import reduce
from typing import Any

from holdfast.engine.chain.builtin import Each, OnTimer
from holdfast.engine.provisional.timer import PHASE_NAME
from holdfast.engine.state.workingcopy import Entry
from holdfast.timers import EVENT_TIME, Domain
from holdfast.timewindows import TimeWindow

from .parts import Parts
from .sessions import Sessions
from .shortcuts import Span, WindowShortcuts, grouped, rows_by


class FastSessions(Sessions, WindowShortcuts):
    def _in_place_handler(self, take: Each) -> Each:
        """Handles a value that falls into the only session of the value's key, if that session is open. Passes other values to
        `take`.
        """
        if self._inputs.exist:
            return take
        table, gap, clock = self._table, self._windows.gap, self._time

        def handle(value: Any) -> None:
            time, held = self._next_time(), table.current.value
            if held is not None and len(held) == 1:
                ((start, (end, part)),) = held.items()
                if start <= time <= end and end - 1 > clock.reached:
                    part = self._accumulators.add(value, part)
                    if table.undo is not None:
                        table.undo.steps.append((held.__setitem__, (start, held[start])))
                    held[start] = max(end, time + gap), part
                    return self._save(held, part)
            take(value)

        return handle

    def _add_all(self, entries: Sequence[Entry], values: list[Any], times: Sequence[int], span: Span) -> bool:
        """Adds a batch of values. Counting cannot fail, so counts are updated in one pass. Values whose times lie within one gap
        can begin at most one session for each key.
        """
        table, gap, reached = self._table, self._windows.gap, self._time.reached
        if not self._accumulators.only_counts or span[1] - span[0] > gap:
            return super()._add_all(entries, values, times, span)
        if not self._has_room(groups := grouped(entries, times), 1):
            return False
        for entry, own in groups.items():
            table.current, held, ordered = entry, entry.value, own if len(own) == 1 else sorted(own)
            first, last = ordered[0], ordered[-1]
            if not held:
                held = Parts() if held is None else held
                held[first] = last + gap, len(own)
                table.put(entry, held)
                self._lifetime.wake_after(last + gap - 1)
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
                self._add_value(None, time)
        return True

    def _changes(self, entries: Sequence[Entry], values: list[Any], times: Sequence[int], span: Span) -> list[Any] | None:
        """Returns, for each key, the key's rows and the single session that all those rows fall into. A session consists of its
        former start, its start, its end and its accumulator. The session is None if the rows may create or merge several
        sessions."""
        gap, reached, groups = self._windows.gap, self._time.reached, rows_by(entries)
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
        table = self._table
        for entry, rows, session in changes:
            table.current = entry
            if session is None:
                for row in rows:
                    self._add_value(values[row], times[row])
                continue
            (former, start, end, part), held = session, Parts() if entry.value is None else entry.value
            if former is None:
                self._lifetime.wake_after(end - 1)
            elif former != start:
                del held[former]
            held[start] = end, part
            table.put(entry, held)

    def timer_handler(self, on_timer: OnTimer) -> OnTimer:
        """Handles a key with one session that has grown, or that ends now and expires."""
        if len(self._operator.tables) > 1 or self._plan.early:
            return on_timer
        table, lifetime = self._table, self._lifetime

        def handle(timestamp: int, domain: Domain, name: str) -> None:
            entry = table.current
            held = entry.value
            if domain is EVENT_TIME and held is not None and len(held) == 1 and not (held.unreported or held.outdated):
                ((start, (end, part)),) = held.items()
                if end - 1 > timestamp:
                    return self._time.set_timer(EVENT_TIME, end - 1, PHASE_NAME)
                if end - 1 == timestamp and lifetime.is_late(timestamp, timestamp) and not self._results.may_change(timestamp):
                    self._run_unit(self._operator, self._describe, self._compute, TimeWindow(start, end), [part], start, end)
                    held = Parts()
                    held.expired = start, end
                    self._watch_expired(held)
                    return table.put(entry, held if held.expired else None)
            on_timer(timestamp, domain, name)

        return handle
