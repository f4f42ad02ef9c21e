"""The operator for session windows. This module forms the sessions, and `sessionresults` reports them."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable
from itertools import takewhile
from typing import Any

from holdfast.engine.provisional.inputs import Input
from holdfast.engine.provisional.lifetime import CLOSED, IN_LATENESS, OPEN
from holdfast.engine.provisional.results import ALLOWED, DUE, EARLY
from holdfast.engine.provisional.timer import revision_timer
from holdfast.timers import BEGIN_OF_TIME
from holdfast.timewindows import SessionWindows

from .parts import FEW_PARTS, SESSION, Parts
from .sessionresults import Session, SessionResults, overlap

Merged = tuple[Session, list[Session]]


def merge_sessions(sessions: Iterable[Session], start: int, end: int) -> Merged:
    """Merges a new session with the sessions that it overlaps or touches. Returns the merged session, and the sessions that it
    absorbed.
    """
    joined = sorted([session for session in sessions if session[0] <= end and start <= session[1]])
    return (min(start, joined[0][0]), max(end, joined[-1][1])) if joined else (start, end), joined


def _merge_parts(held: Parts, start: int, end: int) -> Merged:
    """Like `merge_sessions`, for the stored sessions."""
    joined = []
    for part in held.around(start, end):
        if part <= end and start <= (until := held[part][0]):
            joined.append((part, until))
    if not joined:
        return (start, end), joined
    joined.sort()
    return (min(start, joined[0][0]), max(end, joined[-1][1])), joined


class Sessions(SessionResults):
    """Windows that end when a key has received no value for the length of the gap. A session's timer is not moved when the
    session grows. Instead, when the timer fires before the session's end, the operator sets a new timer.

    The stored parts are the sessions that the final values alone would form. A provisional input may bridge several parts, so
    results are computed from the parts and the provisional inputs together."""

    _windows: SessionWindows
    _fields = SESSION

    def _sessions(self, held: Parts, times: Iterable[int] | None = None) -> list[Session]:
        """Returns, in order, the sessions that the parts form with the provisional inputs, or with values at other times."""
        sessions = [(start, end) for start, (end, _) in held.items()]
        if times is None and self._inputs.exist:
            times = self._inputs.times()
        if not times and len(sessions) == 1:
            return sessions
        for time in times or ():
            whole, joined = merge_sessions(sessions, time, time + self._windows.gap)
            sessions = [session for session in sessions if session not in joined] + [whole]
        return sorted(sessions)

    def _ascending(self, held: Parts) -> Iterable[Session]:
        """Like `_sessions`, for a caller that needs only the earliest sessions. The caller may drop each session that it gets."""
        if self._inputs.exist and self._inputs.first_time() is not None or len(held) <= FEW_PARTS:
            return self._sessions(held)
        return ((start, held[start][0]) for start in held.ascending())

    def _add_value(self, value: Any, time: int) -> None:
        lifetime, held = self._lifetime, self._state.to_change()
        reached = lifetime.now()
        part, absorbed_parts = _merge_parts(held, time, time + self._windows.gap)
        session, absorbed = part, absorbed_parts
        if self._inputs.exist and self._inputs.first_time() is not None:
            session, absorbed = merge_sessions(self._sessions(held), time, time + self._windows.gap)
        start, last = part[0], session[1] - 1
        if lifetime.is_late(last, reached):
            return self._add_late(value, time)
        if time <= reached and self._may_belong_to_expired(held, time, absorbed, reached):
            return self._add_late(value, time)
        all_open = absorbed and absorbed[0][1] - 1 > reached
        if self._plan.early or absorbed and not all_open:
            self._outdate_all(held, absorbed, reached)
        if absorbed_parts:
            accumulator = self._contents.add(value, time, self._merged(held, absorbed_parts))
            self._replace_parts(held, absorbed_parts, part, accumulator, reached)
        else:
            accumulator = self._contents.add(value, time, None)
            held[start] = part[1], accumulator
        if not absorbed or not (all_open or self._has_timer_for(last, absorbed, reached)):
            lifetime.watch(last, reached)
        phase = lifetime.phase(last, reached)
        if phase is OPEN and self._plan.early:
            self._schedule_early(held, start)
        elif phase is CLOSED:
            held.unreported |= {start}
            revision_timer().set(self._operator)
            self._limit_closed(held, self._count_closed(held, reached), accumulator)
        self._save(held, accumulator)
        if phase is IN_LATENESS:
            self._report_session(held, session, ALLOWED, revision=True)

    def _may_belong_to_expired(self, held: Parts, time: int, absorbed: list[Session], reached: int) -> bool:
        """Reports whether a record could be part of an expired session. Such a session is remembered only until the session
        that the record would form alone has expired too. An older record is in time only if it lies within a live session."""
        if not self._lifetime.remembers_sessions or absorbed and absorbed[0][0] <= time:
            return False
        return held.expired is not None and time <= held.expired[1] or self._lifetime.is_late(self._last_window_of(time), reached)

    def _has_timer_for(self, last: int, absorbed: list[Session], reached: int) -> bool:
        """Reports whether one of the absorbed sessions has a timer that fires early enough for the merged session."""
        phase_end = self._lifetime.phase_end
        return any(reached < phase_end(end - 1, reached) <= phase_end(last, reached) for _, end in absorbed)

    def _count_closed(self, held: Parts, reached: int) -> int:
        return bisect_right(held.starts(), reached, key=lambda start: self._lifetime.expiry(held[start][0] - 1))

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
        if held.unreported:
            changed = any(part in held.unreported and until - 1 > reached for part, until in joined)
            held.unreported = held.unreported - {part for part, _ in joined} | ({start} if changed else set())

    def _last_window_of(self, time: int) -> int:
        return time + self._windows.gap - 1

    def _inputs_changed(self, time: int, existed: bool) -> None:
        held, reached, times = self._state.to_change(), self._lifetime.now(), self._inputs.times()
        before = self._sessions(held, [other for other in times if other != time] + [time] * existed)
        whole, joined = merge_sessions(before, time, time + self._windows.gap)
        self._outdate_all(held, joined, reached)
        for session in self._sessions(held, times):  # a withdrawal may leave several sessions, or none
            if overlap(session, whole):
                self._schedule_result(held, session, reached)
        if any(overlap(bounds, whole) for bounds in held.outdated):
            revision_timer().set(self._operator)
        self._state.put(held)

    def _fold(self, kept: Input) -> None:
        held = self._state.to_change()
        whole, joined = _merge_parts(held, kept.time, kept.time + self._windows.gap)
        accumulator = self._contents.fold(kept, self._merged(held, joined))
        self._replace_parts(held, joined, whole, accumulator, BEGIN_OF_TIME)
        self._save(held, accumulator)

    def _advance(self, held: Parts, reached: int, closes: bool) -> None:
        if closes:
            for session in self._ascending(held):
                if session[0] > reached:
                    break
                if session[1] - 1 == reached:
                    self._report_closing(held, session)
        elif held.outdated and self._results.can_withdraw:
            self._report_interim(held, self._sessions(held), reached)
        self._expire(held, reached)

    def _expire(self, held: Parts, reached: int) -> None:
        """Discards the expired sessions, and sets the next timers of the others."""
        lifetime = self._lifetime
        phase_ends, closed, sample = [], 0, None
        for session in self._ascending(held):
            start, last = session[0], session[1] - 1
            phase = lifetime.phase(last, reached)
            if phase is OPEN:
                phase_ends.append(last)
                break  # later sessions end even later
            if phase is IN_LATENESS:
                phase_ends.append(lifetime.expiry(last))
            elif phase is CLOSED:
                if not closed or lifetime.expiry(last) == reached:
                    lifetime.wake_at_expiry(last)
                closed += 1
                sample = held[start][1] if start in held else sample
            else:
                self._discard(held, session)
        if phase_ends:
            lifetime.wake_after(min(phase_ends))
        if closed:
            self._limit_closed(held, closed, sample)
        self._watch_expired(held)

    def _watch_expired(self, held: Parts) -> None:
        """Forgets the expired session once a record at its end would be late anyway. Until then the key needs a timer, which it
        has if it has other parts."""
        if held.expired is None:
            return
        last = self._last_window_of(held.expired[1])
        if not self._lifetime.remembers_sessions or self._lifetime.is_late(last, self._time.reached):
            held.expired = None
        elif not held:
            self._lifetime.wake_at_expiry(last)

    def _discard(self, held: Parts, session: Session) -> None:
        start, end = session
        held.pop(start, None)  # its inputs are final, so it is one part
        held.expired = session
        if held.unreported or held.outdated:
            held.unreported -= {start}
            held.outdated = tuple(bounds for bounds in held.outdated if not overlap(bounds, session))
        self._contents.discard(start, end)

    def _revise(self, held: Parts, subject: int | None) -> None:
        reached = self._time.reached
        last = max([reached, *(end for _, end in held.outdated)])
        sessions = list(takewhile(lambda session: session[0] <= last, self._ascending(held)))
        for session in sessions:
            pending = self._lifetime.expiry(session[1] - 1) <= reached and self._has_unreported(held, session)
            if pending or self._inputs.exist and session[1] - 1 <= reached and session in held.outdated:
                self._report_session(held, session, DUE, revision=True)
        emptied = [bounds for bounds in held.outdated if not any(overlap(bounds, session) for session in sessions)]
        self._withdraw_outdated(held, emptied)

    def _report_early(self, held: Parts, reached: int, subject: int | None) -> None:
        for session in self._sessions(held):
            if session[1] - 1 > reached and self._owes_result(held, session):
                self._report_session(held, session, EARLY)

    def _add_former_parts(self, held: Parts, parts: dict[int, Any], timer: int) -> None:
        for start, (end, part) in parts.items():
            held[start] = end, self._accumulators.of_former(part)
            self._lifetime.wake_after(max(self._lifetime.phase_end(end - 1, timer - 1), timer))
        held.unreported = frozenset(start for start in held.unreported if held[start][0] > timer)
