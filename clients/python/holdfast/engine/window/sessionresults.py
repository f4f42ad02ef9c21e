"""Which results a session owes, and which earlier results they replace."""

from __future__ import annotations

from holdfast.engine.provisional.results import ALLOWED, DUE, EARLY, Reason
from holdfast.timewindows import TimeWindow

from .kind import TimeKind
from .parts import Parts

Session = tuple[int, int]
"""A session's start and end."""


def overlap(one: Session, other: Session) -> bool:
    return one[0] < other[1] and other[0] < one[1]


class SessionResults(TimeKind):
    """The bounds of a session are its origin, and they change as it grows, merges or splits. A key therefore lists the bounds
    whose results are out of date in `Parts.outdated`. The next result that overlaps such bounds withdraws and names them."""

    def _outdate(self, held: Parts, bounds: Session) -> None:
        """Records that the result under the given bounds, if there is one, is out of date. A timer sees to it that the result is
        replaced before downstream operators take it as final."""
        if bounds not in held.outdated:
            held.outdated += (bounds,)
        if self._results.can_withdraw:
            self._lifetime.wake_at_expiry(bounds[1] - 1)

    def _outdate_all(self, held: Parts, sessions: list[Session], reached: int) -> None:
        """Marks the results of the given sessions as needing replacement, if the sessions may already have emitted results."""
        for session in sessions:
            if (session[1] - 1 <= reached or self._plan.early) and not self._owes_result(held, session):
                self._outdate(held, session)

    def _owes_result(self, held: Parts, session: Session) -> bool:
        """Reports whether a session has changed since its last result."""
        return self._has_unreported(held, session) or any(overlap(bounds, session) for bounds in held.outdated)

    def _has_unreported(self, held: Parts, session: Session) -> bool:
        return any(session[0] <= start < session[1] for start in held.unreported)

    def _schedule_result(self, held: Parts, session: Session, reached: int) -> None:
        """Schedules the next result of a session whose provisional inputs have changed."""
        if session[1] - 1 <= reached:
            self._outdate(held, session)
        elif self._plan.early:
            self._outdate(held, session)
            self._lifetime.next_early().set(self._operator)
        self._lifetime.watch(session[1] - 1, reached)

    def _report_session(self, held: Parts, session: Session, reason: Reason, revision: bool = False) -> None:
        """Emits the result of a session. If the result replaces earlier results, it is emitted as a revision, and the earlier
        results are withdrawn.
        """
        start, end = session
        own = [start] if not self._inputs.exist else held.between(start, end)
        if held.unreported:
            held.unreported -= set(own)
        replaces = sorted(bounds for bounds in held.outdated if overlap(bounds, session)) if held.outdated else []
        if replaces:
            self._withdraw_outdated(held, replaces)
        self._report(TimeWindow(start, end), [held[part][1] for part in own], reason, revision or bool(replaces), replaces)

    def _withdraw_outdated(self, held: Parts, replaced: list[Session]) -> None:
        held.outdated = tuple(bounds for bounds in held.outdated if bounds not in replaced)
        for bounds in replaced:
            self._withdraw(*bounds)

    def _report_closing(self, held: Parts, session: Session) -> None:
        """Reports a session that the watermark has just reached."""
        if self._plan.early and not self._owes_result(held, session):
            held.outdated += (session,)  # its last early result
        self._report_session(held, session, ALLOWED if self._plan.early or self._plan.lateness else DUE)

    def _report_interim(self, held: Parts, sessions: list[Session], reached: int) -> None:
        """Reports the result so far of each open session that replaces a result which is about to become final. That way, no
        table is left without a row for the session."""
        expiring = [bounds for bounds in held.outdated if self._lifetime.expiry(bounds[1] - 1) <= self._time.data_time]
        for session in sessions:
            if session[1] - 1 > reached and any(overlap(bounds, session) for bounds in expiring):
                self._report_session(held, session, EARLY if self._plan.early else DUE)
                if not self._plan.early:
                    self._outdate(held, session)
