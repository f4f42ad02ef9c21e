"""The operator for session windows."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterable, Sequence
from functools import reduce
from itertools import takewhile
from typing import Any

from holdfast.engine.provisional.inputs import Input
from holdfast.engine.state.workingcopy import Entry
from holdfast.timers import BEGIN_OF_TIME, EVENT_TIME
from holdfast.timewindows import SessionWindows, TimeWindow

from .operator import EARLY, Occasion, Span, WindowOperator
from .windowkinds import grouped, rows_by
from .windowstate import FEW_PARTS, SESSION, Parts

Session = tuple[int, int]
"""A session's start and end."""
Merged = tuple[Session, list[Session]]


def _overlap(one: Session, other: Session) -> bool:
    return one[0] < other[1] and other[0] < one[1]


def _merge(sessions: Iterable[Session], start: int, end: int) -> Merged:
    """Merges a new session with the sessions that it overlaps or touches. Returns the merged session, and the sessions that it
    absorbed.
    """
    joined = sorted([session for session in sessions if session[0] <= end and start <= session[1]])
    return (min(start, joined[0][0]), max(end, joined[-1][1])) if joined else (start, end), joined


def _merge_parts(held: Parts, start: int, end: int) -> Merged:
    """Like `_merge`, for the stored sessions."""
    joined = []
    for part in held.around(start, end):
        if part <= end and start <= (until := held[part][0]):
            joined.append((part, until))
    if not joined:
        return (start, end), joined
    joined.sort()
    return (min(start, joined[0][0]), max(end, joined[-1][1])), joined


class Sessions(WindowOperator):
    """Windows that end when a key has received no value for the length of the gap. A session's timer is not moved when the
    session grows. Instead, when the timer fires before the session's end, the operator sets a new timer.

    The stored parts are the sessions that the final values alone would form. A provisional input may bridge several parts, so
    results are computed from the parts and the provisional inputs together. If a session changes after emitting a result, a note
    of the session's former bounds stays in state until a new result replaces the old result."""

    _windows: SessionWindows
    _fields = SESSION

    def _quick(self, take: Callable[[Any], None]) -> Callable[[Any], None]:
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
                    part = self._add(value, part)
                    if table.undo is not None:
                        table.undo.steps.append((held.__setitem__, (start, held[start])))
                    held[start] = max(end, time + gap), part
                    return self._keep(held, part)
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

    def _sessions(self, held: Parts, times: Iterable[int] | None = None) -> list[Session]:
        """Returns, in order, the sessions that the parts form with the provisional inputs, or with values at other times."""
        sessions = [(start, end) for start, (end, _) in held.items()]
        if times is None and self._inputs.exist:
            times = self._inputs.times()
        if not times and len(sessions) == 1:
            return sessions
        for time in times or ():
            whole, joined = _merge(sessions, time, time + self._windows.gap)
            sessions = [session for session in sessions if session not in joined] + [whole]
        return sorted(sessions)

    def _ascending(self, held: Parts) -> Iterable[Session]:
        """Like `_sessions`, for a caller that needs only the earliest sessions. The caller may drop each session that it gets."""
        if self._inputs.exist and self._inputs.first_time() is not None or len(held) <= FEW_PARTS:
            return self._sessions(held)
        return ((start, held[start][0]) for start in held.ascending())

    def _take(self, value: Any, time: int) -> None:
        reached, held = self._reached(), self._state.to_change()
        part, parts = whole, joined = _merge_parts(held, time, time + self._windows.gap)
        if self._inputs.exist and self._inputs.first_time() is not None:
            whole, joined = _merge(self._sessions(held), time, time + self._windows.gap)
        start, last, next_ = part[0], whole[1] - 1, self._next_of(whole[1], reached)
        if self._given_up(last, reached):
            return self._too_late(value, time)
        all_open = joined and joined[0][1] - 1 > reached  # then they already have a usable timer
        if self._plan.early or joined and not all_open:
            self._supersede(held, joined, reached)
        if parts:
            self._replace_parts(held, parts, part, self._added(value, time, self._merged(held, parts)), reached)
        else:
            held[start] = part[1], self._added(value, time, None)
        if not joined or not (all_open or any(reached < self._next_of(end, reached) <= next_ for _, end in joined)):
            self._wake(next_, reached)
        if last > reached:
            if self._plan.early:
                self._mark_changed(held, start)
        elif next_ <= reached:
            held.changed |= {start}
            self._revise_later("")
            closed = bisect_left(held.starts(), True, key=lambda other: held[other][0] - 1 + self._lateness > reached)
            self._note_kept(held, closed, held[start][1])
        self._keep(held, held[start][1])
        if last <= reached < next_:
            self._put_session(held, whole, Occasion(revision=True, optional=True))

    def _merged(self, held: Parts, parts: list[Session]) -> Any:
        """Returns the merged accumulator of the given parts, or None."""
        whole = None
        for part, _ in parts:
            whole = held[part][1] if whole is None else self._accumulators.merge(whole, held[part][1])
        return whole

    def _replace_parts(self, held: Parts, joined: list[Session], whole: Session, accumulator: Any, reached: int) -> None:
        """Replaces the parts that a value has joined with a single part."""
        start, end = whole
        for part, _ in joined:
            del held[part]
        held[start] = end, accumulator
        if held.changed:
            changed = any(part in held.changed and until - 1 > reached for part, until in joined)
            held.changed = held.changed - {part for part, _ in joined} | ({start} if changed else set())

    def _supersede(self, held: Parts, sessions: list[Session], reached: int) -> None:
        """Marks the results of the given sessions as needing replacement, if the sessions may already have emitted results."""
        for session in sessions:
            if (session[1] - 1 <= reached or self._plan.early) and not self._is_stale(held, session):
                self._note(held, session)

    def _is_stale(self, held: Parts, session: Session) -> bool:
        """Reports whether a session has changed since its last result."""
        return self._has_changed(held, session) or any(_overlap(note, session) for note in held.notes)

    def _has_changed(self, held: Parts, session: Session) -> bool:
        return any(session[0] <= start < session[1] for start in held.changed)

    def _note(self, held: Parts, was: Session) -> None:
        """Records that the result of the session `was` must be replaced. Also sets a timer, so that the result is replaced before
        downstream operators treat it as final.
        """
        if was not in held.notes:
            held.notes += (was,)
        if self._results.stamps:
            closing = was[1] - 1 + self._lateness
            self._wake(closing, closing)

    def _next_of(self, end: int, reached: int) -> int:
        """Returns the last ms of a session or, if that has passed, the ms at which the session is closed."""
        return end - 1 if end - 1 > reached else end - 1 + self._lateness

    def _admits(self, time: int) -> bool:
        return not self._given_up(time + self._windows.gap - 1, self._reached())

    def _has_inputs(self, time: int) -> bool:
        return self._inputs.has(time, time)

    def _inputs_changed(self, time: int, had: bool) -> None:
        held, reached, times = self._state.to_change(), self._reached(), self._inputs.times()
        before = self._sessions(held, [other for other in times if other != time] + [time] * had)
        whole, joined = _merge(before, time, time + self._windows.gap)
        self._supersede(held, joined, reached)
        for session in self._sessions(held, times):  # a withdrawal may leave several sessions, or none
            if _overlap(session, whole):
                self._renew(held, session, reached)
        if any(_overlap(note, whole) for note in held.notes):
            self._revise_later("")
        self._state.put(held)

    def _renew(self, held: Parts, session: Session, reached: int) -> None:
        """Schedules the next result of a session whose provisional inputs have changed. The session is marked as stale by a note
        that holds the session's own bounds."""
        if session[1] - 1 <= reached:
            self._note(held, session)
        elif self._plan.early:
            self._note(held, session)
            self._wake_early(EARLY)
        self._wake(self._next_of(session[1], reached), reached)

    def _fold(self, kept: Input) -> None:
        held = self._state.to_change()
        whole, joined = _merge_parts(held, kept.time, kept.time + self._windows.gap)
        accumulator = self._included(kept, self._merged(held, joined))
        self._replace_parts(held, joined, whole, accumulator, BEGIN_OF_TIME)
        self._keep(held, accumulator)

    def _put_session(self, held: Parts, session: Session, why: Occasion) -> None:
        """Emits the result of a session. If the result replaces earlier results, it is emitted as a revision, and the earlier
        results are withdrawn.
        """
        start, end = session
        own = [start] if not self._inputs.exist else held.between(start, end)
        if held.changed:
            held.changed -= set(own)
        if held.notes and (replaces := sorted(note for note in held.notes if _overlap(note, session))):
            self._drop_notes(held, replaces)
            why = why._replace(revision=True, replaces=replaces)
        self._give(TimeWindow(start, end), [held[part][1] for part in own], why)

    def _drop_notes(self, held: Parts, notes: list[Session]) -> None:
        held.notes = tuple(note for note in held.notes if note not in notes)
        for note in notes:
            self._withdraw(*note)

    def on_timer(self, timestamp: int, domain: Any, name: str) -> None:
        """Uses a fast path for a key with one session that has grown, or that ends now and need not be kept."""
        entry = self._table.current
        held, plain = entry.value, domain is EVENT_TIME and len(self._operator.tables) == 1 and not self._plan.early
        if plain and held is not None and len(held) == 1 and not (held.changed or held.notes):
            ((start, (end, part)),) = held.items()
            if end - 1 > timestamp:
                return self._time.set_timer(EVENT_TIME, end - 1, "")
            if end - 1 == timestamp and self._given_up(timestamp, timestamp) and not self._results.may_change(timestamp):
                self._result(TimeWindow(start, end), [part], start, end)
                return self._table.put(entry, None)
        super().on_timer(timestamp, domain, name)

    def _over(self, held: Parts, at: int) -> None:
        for session in self._ascending(held):
            if session[0] > at:
                break
            if session[1] - 1 != at:
                continue
            if self._plan.early and not self._is_stale(held, session):
                held.notes += (session,)
            self._put_session(held, session, Occasion(optional=bool(self._plan.early or self._lateness)))
        self._tidy(held, at)

    def _passed(self, held: Parts) -> None:
        """Handles a data-time timer. If an earlier result is about to become final while the session that replaces it is still
        open, the open session emits its result so far. That way, no table is left without a row for the session."""
        reached, early = self._time.reached, bool(self._plan.early)
        expired = [note for note in held.notes if note[1] - 1 + self._lateness <= self._time.data_time]
        for session in self._sessions(held) if expired and self._results.stamps else ():
            if session[1] - 1 > reached and any(_overlap(note, session) for note in expired):
                self._put_session(held, session, Occasion(optional=early, early=early))
                if not early:
                    self._note(held, session)
        self._tidy(held, reached)

    def _tidy(self, held: Parts, reached: int) -> None:
        nexts, closed, like = [], 0, None
        for session in self._ascending(held):
            start, end = session
            if end - 1 <= reached and self._given_up(end - 1, reached):
                self._drop(held, session)
            elif (next_ := self._next_of(end, reached)) > reached:
                nexts.append(next_)
                if end - 1 > reached:
                    break  # later sessions end even later
            else:
                if not closed or next_ == reached:
                    self._wake(next_, reached)
                closed, like = closed + 1, held[start][1] if start in held else like
        if nexts:
            self._wake(min(nexts), reached)
        if closed:
            self._note_kept(held, closed, like)

    def _drop(self, held: Parts, session: Session) -> None:
        start, end = session
        held.pop(start, None)  # its inputs are final, so it is one part
        if held.changed or held.notes:
            held.changed -= {start}
            held.notes = tuple(note for note in held.notes if not _overlap(note, session))
        if self._lists:
            self._values.remove(start, end)

    def _revise(self, held: Parts, name: str) -> None:
        reached = self._time.reached
        last = max([reached, *(end for _, end in held.notes)])
        sessions = list(takewhile(lambda session: session[0] <= last, self._ascending(held)))
        for session in sessions:
            pending = session[1] - 1 + self._lateness <= reached and self._has_changed(held, session)
            if pending or self._inputs.exist and session[1] - 1 <= reached and session in held.notes:
                self._put_session(held, session, Occasion(revision=True))
        self._drop_notes(held, [note for note in held.notes if not any(_overlap(note, session) for session in sessions)])

    def _early(self, held: Parts, reached: int, name: str) -> None:
        for session in self._sessions(held):
            if session[1] - 1 > reached and self._is_stale(held, session):
                self._put_session(held, session, Occasion(optional=True, early=True))

    def _adopt(self, held: Parts, parts: dict[int, Any], timer: int) -> None:
        for start, (end, part) in parts.items():
            held[start] = end, self._accumulators.of_former(part)
            self._wake(max(self._next_of(end, timer - 1), timer), timer - 1)
        held.changed = frozenset(start for start in held.changed if held[start][0] > timer)
